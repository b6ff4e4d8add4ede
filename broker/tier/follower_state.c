/* Happy path: the broker verifies the remote segments of the local records that the follower is
 * about to discard. It already knows a suitable segment. A job downloads its manifest, leader epoch
 * checkpoint and producer snapshot, and checks them.
 *
 * Failure modes: if no segment is known, the broker catches up with the remote log metadata and
 * looks once more. Any other failure ends the load, and the follower tries again. */
#include "broker/tier/follower_state.h"

#include "broker/metrics/counters.h"
#include "broker/tier/tier_internal.h"

struct follower_state_load {
    struct tier *tier;
    struct remote_log *remote;
    int64_t offset;
    int32_t max_leader_epoch;
    follower_state_done *done;
    void *ctx;
    struct env_timer timer;
    struct remote_request sync;
    struct state_download *download; /* NULL unless the job is pending. */
};

struct state_download {
    struct env_task task;
    struct follower_state_load *load; /* NULL once the load is cancelled. */
    struct tier *tier;
    _Atomic bool cancelled;
    char *topic;
    struct remote_segment *segment;
    struct remote_location location;
    struct log_remote_state state;
    enum err error;
    struct err_text text;
};

void follower_state_cancel(struct follower_state_load *load)
{
    if (load == NULL) {
        return;
    }
    if (load->download != NULL) {
        load->download->load = NULL;
        load->download->cancelled = true;
    }
    env_timer_cancel(load->tier->env, &load->timer);
    remote_request_cancel(&load->sync);
    remote_log_close(load->remote);
    mem_free(load);
}

static void finish(struct follower_state_load *load, struct log_remote_state *state,
                   const char *why)
{
    follower_state_done *done = load->done;
    void *ctx = load->ctx;
    if (state == NULL) {
        counters_add_topic(load->tier->env->counters, &load->remote->topic_id,
                           METRIC_REMOTE_BUILD_STATE_ERRORS, 1);
    }
    follower_state_cancel(load);
    done(ctx, state, why);
}

static enum err download_state(const struct remote_call *call, const struct remote_location *at,
                               int32_t segment_bytes, struct log_remote_state *state,
                               struct remote_manifest **manifest, struct bytes *epochs,
                               struct err_text *text)
{
    RETURN_IF_ERROR(remote_objects_read_manifest(call, at, segment_bytes, manifest, text));
    RETURN_IF_ERROR(
        remote_objects_read_index(call, at, *manifest, REMOTE_INDEX_LEADER_EPOCH, epochs, text));
    return remote_objects_read_index(call, at, *manifest, REMOTE_INDEX_PRODUCER_SNAPSHOT,
                                     &state->producer_snapshot, text);
}

enum err follower_state_read(const struct remote_call *call, const struct remote_location *at,
                             int32_t segment_bytes, struct log_remote_state *state,
                             struct err_text *text)
{
    struct remote_manifest *manifest = NULL;
    LOCAL_BYTES(epochs);
    char key[OBJECT_KEY_MAX_BYTES + 1];
    enum err e = download_state(call, at, segment_bytes, state, &manifest, &epochs, text);
    if (e == ERR_NONE && (e = log_remote_state_parse(state, &epochs, text)) != ERR_NONE &&
        remote_objects_key(call->config, at, REMOTE_OBJECT_INDEXES, key, NULL) == ERR_NONE) {
        err_wrap(text, "object %s is damaged", key);
    }
    remote_manifest_free(manifest);
    return e;
}

static void download_run(void *task, struct env_fs *fs)
{
    struct state_download *d = task;
    struct remote_call call = {{d->tier->store, fs, .cancelled = &d->cancelled}, &d->tier->storage};
    d->error =
        follower_state_read(&call, &d->location, d->segment->size_bytes, &d->state, &d->text);
}

static void download_finished(void *task)
{
    struct state_download *d = task;
    if (d->load == NULL) {
        return;
    }
    if (d->error == ERR_NOT_FOUND || d->error == ERR_CORRUPT) {
        remote_damage_record(d->tier, &d->location, REMOTE_MISSING, d->text.text);
    } else if (d->error != ERR_NONE) {
        tier_note_store_error(d->tier);
    }
    const struct tiered_partition *partition =
        tier_find_partition(d->tier, &d->location.topic_id, d->location.partition);
    d->state.sets_aside = partition != NULL && remote_damage_has_local_records(partition);
    finish(d->load, d->error == ERR_NONE ? &d->state : NULL, d->text.text);
}

static void download_release(void *task)
{
    struct state_download *d = task;
    if (d->load != NULL) {
        d->load->download = NULL;
    }
    log_remote_state_free(&d->state);
    mem_free(d->segment);
    mem_free(d->topic);
}

/* Returns false if no suitable segment is known. */
static bool start_download(struct follower_state_load *load)
{
    static const struct env_task_ops ops = {download_run, download_finished, download_release};
    const struct remote_segment *segment =
        tier_guess_segment(load->remote, load->offset, load->max_leader_epoch);
    if (segment == NULL) {
        return false;
    }
    struct state_download *d = env_task_new(sizeof *d, &load->tier->tasks, &ops);
    load->download = d;
    d->load = load;
    d->tier = load->tier;
    d->topic = mem_strdup(load->remote->topic);
    d->segment = remote_segment_clone(segment);
    d->state.end_offset = segment->end_offset + 1;
    d->location = tier_locate(load->remote, d->segment);
    d->location.topic = d->topic;
    tier_submit(load->tier, ENV_WORKER_REMOTE_READ, &d->task);
    return true;
}

static void on_synced(struct remote_request *request, enum err error, const char *why)
{
    struct follower_state_load *load = CONTAINER_OF(request, struct follower_state_load, sync);
    struct err_text text;
    if (error != ERR_NONE) {
        finish(load, NULL, why);
    } else if (!start_download(load)) {
        err_set(&text, "the remote log metadata lists no segment with offset %lld",
                (long long)load->offset);
        finish(load, NULL, text.text);
    }
}

static void start_when_verified(struct env_timer *timer)
{
    enum { POLL_MS = 50 };
    struct follower_state_load *load = CONTAINER_OF(timer, struct follower_state_load, timer);
    struct tiered_partition *partition =
        tier_find_partition(load->tier, &load->remote->topic_id, load->remote->partition);
    if (load->tier->is_stopping) {
        return;
    }
    if (partition != NULL && !verification_may_discard(partition)) {
        env_timer_after(load->tier->env, timer, POLL_MS);
    } else if (!remote_log_is_loaded(load->remote) || !start_download(load)) {
        remote_log_sync(load->remote, &load->sync);
    }
}

struct follower_state_load *follower_state_load(const struct tiered_partition *partition,
                                                int64_t offset, int32_t max_leader_epoch,
                                                follower_state_done *done, void *ctx)
{
    const struct remote_log *remote = partition->remote;
    struct tier *tier = partition->tier;
    struct follower_state_load *load = mem_alloc(sizeof *load);
    *load = (struct follower_state_load){
        .tier = tier,
        .remote =
            remote_log_open(tier->metadata, remote->topic, &remote->topic_id, remote->partition),
        .offset = offset,
        .max_leader_epoch = max_leader_epoch,
        .done = done,
        .ctx = ctx,
        .timer.fire = start_when_verified,
        .sync.done = on_synced};
    counters_add_topic(tier->env->counters, &remote->topic_id, METRIC_REMOTE_BUILD_STATE_REQUESTS,
                       1);
    start_when_verified(&load->timer);
    return load;
}

bool follower_state_skips_tiered(const struct tiered_partition *partition)
{
    return settings_bool(partition->tier->config.settings->values,
                         "follower.fetch.last.tiered.offset.enable");
}
