/* Creates and stops a broker's tiered storage, and schedules the reviews of its partitions.
 *
 * Happy path: every remote.log.manager.task.interval.ms, a sweep makes a review due for each tiered
 * replica, and for each partition whose segments this broker must clean up. Both run in slices.
 *
 * Failure modes: the object store is checked at startup and after any failed call, until a check
 * passes. The broker keeps running meanwhile, and reports the failure in its status.
 *
 * A broker with another store or prefix uploads to its own store, keeps its local segments, and
 * reports the store as failing. One without remote.log.storage.system.enable warns, deletes no
 * local records, and fails remote reads. Remote reads fail with UNKNOWN_SERVER_ERROR while the
 * store is unavailable. */
#include "broker/tier/tier.h"

#include "broker/config/memory_plan.h"
#include "broker/metadata/remote_data.h"
#include "broker/tier/tier_internal.h"

enum {
    /* A slice's budget. Each remote segment costs 1. */
    SLICE_COST = 10000,
    PARTITION_COST = 40,
    STOP_POLL_MS = 5,
    STOP_WAIT_MS = 10000,
    /* A larger step between two images is what `barnabasd recover-quorum` leaves. */
    IMAGE_STEP_MAX = 10000000
};

static const struct settings *settings_of(const struct tier *tier)
{
    return tier->config.settings->values;
}

struct check_task {
    struct env_task task;
    struct tier *tier;
    char key[OBJECT_KEY_MAX_BYTES + 2];
    enum err error;
    struct err_text text;
};

static void check_run(void *ctx, struct env_fs *fs)
{
    struct check_task *task = ctx;
    struct remote_call call = {{.store = task->tier->store, .fs = fs}, &task->tier->storage};
    task->error = object_store_check(&call.objects, task->key, &task->text);
    if (task->error == ERR_NONE) {
        task->error = remote_objects_check_keys(&call, &task->text);
    }
}

static void check_finished(void *ctx)
{
    struct check_task *task = ctx;
    struct tier *tier = task->tier;
    struct store_check *check = &tier->check;
    bool was_failing = check->backoff.message != NULL;
    check->is_running = false;
    if (tier->is_stopping) {
        return;
    }
    check->finished_ms = env_now_ms(tier->env);
    if (task->error != ERR_NONE) {
        env_log(tier->env, was_failing ? LOGGER_DEBUG : LOGGER_ERROR,
                "tiered storage: the object store is not usable, so segments stay on the local "
                "disks: %s",
                task->text.text);
        tier_back_off(tier, &check->backoff, task->text.text);
        env_timer_set(tier->env, &check->timer, check->backoff.due_ms);
        return;
    }
    if (was_failing) {
        env_info(tier->env, "tiered storage: %s is usable again", tier->store->location);
    }
    tier_reset_backoff(&check->backoff);
    /* The failed uploads had causes of their own, which must not delay other partitions. */
    tier_reset_backoff(&tier->copier.backoff);
    upload_dispatch(tier);
}

static void start_check(struct env_timer *timer)
{
    static const struct env_task_ops ops = {check_run, check_finished, NULL};
    struct tier *tier = CONTAINER_OF(timer, struct tier, check.timer);
    struct check_task *task = env_task_new(sizeof *task, &tier->tasks, &ops);
    task->tier = tier;
    snprintf(task->key, sizeof task->key, "%sbarnabas-check-%s-%d", tier->own_prefix,
             tier->config.cluster_id, tier->config.settings->node_id);
    tier->check.is_running = true;
    tier_submit(tier, ENV_WORKER_REMOTE_DELETE, &task->task);
}

static void sweep_log(struct tier *tier, const struct remote_log *log)
{
    struct tiered_partition *partition = tier_find_partition(tier, &log->topic_id, log->partition);
    if (partition == NULL && log->segment_count > 0 && remote_log_leads_metadata(log) &&
        tier_is_orphan(tier, log)) {
        partition = tier_get_partition(tier, log->topic, &log->topic_id, log->partition);
    }
    if (partition != NULL) {
        tiered_partition_wake(partition);
    }
}

static void run_slice(struct env_post *post)
{
    struct tier *tier = CONTAINER_OF(post, struct tier, review_post);
    int64_t cost = 0;
    for (; cost < SLICE_COST / 2 && tier->sweep_next != NULL; cost += PARTITION_COST) {
        sweep_log(tier, tier->sweep_next);
        tier->sweep_next = remote_log_next(tier->metadata, tier->sweep_next);
    }
    while (cost < SLICE_COST && !list_empty(&tier->reviews)) {
        struct tiered_partition *partition =
            CONTAINER_OF(list_pop(&tier->reviews), struct tiered_partition, review_node);
        cost += PARTITION_COST + (int64_t)partition->remote->segment_count;
        tiered_partition_review(partition);
    }
    upload_dispatch(tier);
    deletion_dispatch(tier);
    tier->hooks->dispatch(tier);
    verification_dispatch(tier);
    if (tier->sweep_next != NULL || !list_empty(&tier->reviews)) {
        env_post(tier->env, post);
    }
}

static void start_sweep(struct env_timer *timer)
{
    struct tier *tier = CONTAINER_OF(timer, struct tier, sweep_timer);
    if (remote_metadata_status(tier->metadata).problem == NULL) {
        tier->metadata_problem_ms = -1;
    } else if (tier->metadata_problem_ms < 0) {
        tier->metadata_problem_ms = env_now_ms(tier->env);
    }
    if (tier->sweep_next == NULL) {
        tier->sweep_next = remote_log_next(tier->metadata, NULL);
    }
    if (tier->sweep_next != NULL) {
        env_post(tier->env, &tier->review_post);
    }
    env_timer_after(tier->env, timer,
                    settings_long(settings_of(tier), "remote.log.manager.task.interval.ms"));
}

static void on_remote_log_changed(void *ctx, const struct remote_log *log)
{
    struct tiered_partition *partition = tier_find_partition(ctx, &log->topic_id, log->partition);
    if (partition != NULL) {
        tiered_partition_wake(partition);
    }
}

static void apply_dynamic_settings(struct tier *tier)
{
    const struct settings *values = settings_of(tier);
    tier->default_target_ms = remote_data_default_target_ms(tier->config.image);
    tier->copier.slots.limit =
        (int32_t)memory_plan_value(tier->config.settings, PLANNED_COPIER_THREADS);
    tier->deletions.limit =
        (int32_t)memory_plan_value(tier->config.settings, PLANNED_EXPIRATION_THREADS);
    tier->verifications.limit = (tier->deletions.limit + 1) / 2; /* They share the threads. */
    env_set_threads(tier->env, ENV_WORKER_REMOTE_COPY, tier->copier.slots.limit);
    env_set_threads(tier->env, ENV_WORKER_REMOTE_DELETE, tier->deletions.limit);
    tier_reads_configure(tier);
    int64_t copy_rate = settings_long(values, "remote.log.manager.copy.max.bytes.per.second");
    token_bucket_set_rate(&tier->copier.quota, (double)copy_rate, 0, env_now_ms(tier->env));
}

struct tier *tier_new(struct env *env, const struct tier_config *config,
                      const struct tier_hooks *hooks)
{
    const struct broker_settings *settings = config->settings;
    if (!(settings->roles & BROKER_ROLE_BROKER) ||
        !settings_bool(settings->values, "remote.log.storage.system.enable")) {
        return NULL;
    }
    struct tier *tier = mem_zalloc(sizeof *tier);
    tier->env = env;
    tier->config = *config;
    tier->hooks = hooks;
    tier->storage = remote_storage_config_get(settings);
    tier->store = object_store_open(env, &tier->storage.store);
    struct remote_metadata_config metadata = {.settings = settings,
                                              .image = config->image,
                                              .batcher = config->batcher,
                                              .creator = config->topic_creator,
                                              .snapshot_dir = settings->metadata_dir,
                                              .cluster_id = config->cluster_id,
                                              .changed = on_remote_log_changed,
                                              .ctx = tier};
    tier->metadata = remote_metadata_new(env, &metadata);
    list_init(&tier->tasks);
    list_init(&tier->reviews);
    list_init(&tier->copier.slots.waiting);
    list_init(&tier->copier.slots.running);
    list_init(&tier->deletions.waiting);
    list_init(&tier->deletions.running);
    list_init(&tier->verifications.waiting);
    list_init(&tier->verifications.running);
    list_init(&tier->failed_verifications);
    list_init(&tier->image_sync.waiting);
    list_init(&tier->image_sync.sent);
    fork_begin(tier, wire_str(""));
    tier->image_sync.producer_id = -1;
    tier->metadata_problem_ms = -1;
    env_post_init(&tier->review_post, run_slice);
    tier->sweep_timer.fire = start_sweep;
    tier->check.timer.fire = start_check;
    tier_reads_start(tier);
    apply_dynamic_settings(tier);
    env_info(env, "tiered storage: using %s", tier->store->location);
    start_check(&tier->check.timer);
    remote_scrubber_start(tier);
    return tier;
}

void tier_apply(struct tier *tier, const struct image_delta *delta)
{
    if (tier == NULL || tier->is_stopping) {
        return;
    }
    int64_t offset = image_offset(tier->config.image);
    tier->was_image_replaced =
        offset - tier->image_offset > IMAGE_STEP_MAX || offset < tier->image_offset;
    tier->image_offset = offset;
    if (delta->topic_count > 0 || delta->broker_count > 0) {
        remote_metadata_image_changed(tier->metadata);
    }
    if (delta->topic_count > 0 || delta->released_topics) {
        restores_index_sources(&tier->restore_sources, tier->config.image);
    }
    if (delta->configs_count > 0) {
        apply_dynamic_settings(tier);
        deletion_apply_image(tier);
        env_post(tier->env, &tier->review_post);
    }
    image_sync_advance(tier);
    bool sweeps = delta->released_topics || !env_timer_armed(&tier->sweep_timer);
    if (sweeps) {
        start_sweep(&tier->sweep_timer);
    }
    tier->hooks->apply(tier, sweeps);
}

static bool is_idle(struct tier *tier)
{
    return remote_reader_is_idle(tier->reads.reader) && list_empty(&tier->tasks) &&
           remote_metadata_is_idle(tier->metadata);
}

static void poll_stop(struct env_timer *timer)
{
    struct tier *tier = CONTAINER_OF(timer, struct tier, stop_timer);
    if (is_idle(tier)) {
        tier->stopped(tier->stopped_ctx);
    } else if (env_now_ms(tier->env) >= tier->stop_deadline_ms) {
        env_error(tier->env,
                  "tiered storage: a file operation has not completed for %d ms, so the broker "
                  "stops without it. Check %s",
                  STOP_WAIT_MS, tier->store->location);
        tier->config.abandon_jobs(tier->config.ctx);
    } else {
        env_timer_after(tier->env, timer, STOP_POLL_MS);
    }
}

bool tier_stop(struct tier *tier, void (*done)(void *ctx), void *ctx)
{
    if (tier == NULL) {
        return true;
    }
    if (!tier->is_stopping) {
        tier->is_stopping = true;
        remote_reader_stop(tier->reads.reader);
        object_store_cancel(tier->store);
        remote_metadata_stop(tier->metadata);
        controller_request_cancel(&tier->image_sync.request, tier->env);
        env_post_cancel(tier->env, &tier->review_post);
        env_timer_cancel(tier->env, &tier->sweep_timer);
        tier->hooks->stop(tier);
        env_timer_cancel(tier->env, &tier->check.timer);
        env_timer_cancel(tier->env, &tier->copier.timer);
        for (int i = 0; i < TIER_SCRUBBERS; i++) {
            env_timer_cancel(tier->env, &tier->scrubbers[i].timer);
        }
    }
    if (is_idle(tier)) {
        return true;
    }
    if (done != NULL) {
        tier->stopped = done;
        tier->stopped_ctx = ctx;
        tier->stop_deadline_ms = env_now_ms(tier->env) + STOP_WAIT_MS;
        tier->stop_timer.fire = poll_stop;
        env_timer_after(tier->env, &tier->stop_timer, STOP_POLL_MS);
    }
    return false;
}

void tier_free(struct tier *tier)
{
    if (tier == NULL) {
        return;
    }
    (void)tier_stop(tier, NULL, NULL);
    env_timer_cancel(tier->env, &tier->stop_timer);
    env_tasks_free(&tier->tasks);
    tier_purge_free(tier);
    while (tier->by_key != NULL) {
        tiered_partition_free(tier->by_key);
    }
    remote_log_close(tier->sweep_next);
    for (int i = 0; i < TIER_SCRUBBERS; i++) {
        remote_log_close(tier->scrubbers[i].log);
    }
    remote_metadata_free(tier->metadata);
    remote_reader_free(tier->reads.reader);
    object_store_close(tier->store);
    tier_reset_backoff(&tier->check.backoff);
    tier_reset_backoff(&tier->copier.backoff);
    tier->hooks->free_state(tier);
    mem_free(tier->restore_sources.items);
    arena_free(&tier->fork_arena);
    mem_free(tier);
}

struct tier_status tier_status(const struct tier *tier)
{
    struct tier_status status = {tier_failure_of(&tier->check.backoff),
                                 {.since_ms = -1},
                                 .damage_events = tier->damage_events};
    tier->hooks->add_status(tier, &status);
    if (status.store.message == NULL) {
        status.store = verification_failure(tier);
    }
    const char *problem = remote_metadata_status(tier->metadata).problem;
    if (problem != NULL && tier->metadata_problem_ms >= 0) {
        status.metadata = (struct tier_failure){tier->metadata_problem_ms, problem};
    }
    return status;
}
