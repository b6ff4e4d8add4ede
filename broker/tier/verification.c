/* Checks that a broker can read a remote segment, before it deletes the local copy.
 *
 * The metadata only says that some broker has copied the segment to the store in its own settings.
 * That broker may have another bucket or key prefix, or a directory that is not shared.
 *
 * Happy path: when local retention asks for a deletion, the replica downloads the manifest of each
 * remote segment that covers it. The manifest is written last and deleted first.
 *
 * Failure modes: after any error the local segment stays, and the check is repeated. A segment
 * whose manifest is missing or damaged no longer counts as a copy on this broker, so a leader
 * copies it again. It is not deleted early, because the other brokers may be able to read it. */
#include "broker/tier/tier_internal.h"

struct verification {
    struct list node;         /* In tier->verifications, while it waits or runs. */
    struct list failure_node; /* In tier->failed_verifications, while it has a failure. */
    struct tiered_partition *partition;
    struct remote_segment *segment;
    bool is_running;
    struct backoff backoff;
};

struct verify_task {
    struct env_task task;
    struct verification *verification;
    struct remote_call call;
    struct remote_location location;
    int32_t size_bytes;
    enum err error;
    struct err_text text;
};

void verification_free(struct tiered_partition *partition)
{
    struct verification *verification = partition->verification;
    if (verification != NULL) {
        partition->verification = NULL;
        list_remove(&verification->node);
        list_remove(&verification->failure_node);
        tier_reset_backoff(&verification->backoff);
        mem_free(verification->segment);
        mem_free(verification);
    }
}

void verification_cancel(struct tiered_partition *partition)
{
    if (partition->verification != NULL && !partition->verification->is_running) {
        verification_free(partition);
    }
}

struct tier_failure verification_failure(const struct tier *tier)
{
    const struct list *failed = &tier->failed_verifications;
    return list_empty(failed)
               ? (struct tier_failure){.since_ms = -1}
               : tier_failure_of(
                     &CONTAINER_OF(failed->next, struct verification, failure_node)->backoff);
}

static void verify_run(void *ctx, struct env_fs *fs)
{
    struct verify_task *task = ctx;
    struct remote_manifest *manifest = NULL;
    task->call.objects.fs = fs;
    task->error = remote_objects_read_manifest(&task->call, &task->location, task->size_bytes,
                                               &manifest, &task->text);
    remote_manifest_free(manifest);
}

static void verify_finished(void *ctx)
{
    struct verify_task *task = ctx;
    struct verification *verification = task->verification;
    struct tiered_partition *partition = verification->partition;
    const struct remote_segment *segment = verification->segment;
    struct tier *tier = partition->tier;
    verification->is_running = false;
    list_remove(&verification->node);
    tier->verifications.running_count--;
    tiered_partition_wake(partition);
    if (task->error == ERR_NONE) {
        remote_log_set_presence(partition->remote, &segment->id, REMOTE_PRESENT);
        verification_free(partition);
        return;
    }
    /* Retention may have deleted the segment meanwhile. */
    if (partition->log == NULL || segment->end_offset < log_local_start(partition->log)) {
        verification_free(partition);
        return;
    }
    bool is_missing = task->error == ERR_NOT_FOUND || task->error == ERR_CORRUPT;
    if (is_missing) {
        remote_log_set_presence(partition->remote, &segment->id, REMOTE_MISSING);
    } else {
        tier_note_store_error(tier);
    }
    err_wrap(&task->text, "local segments are kept, because a remote copy is unreadable%s",
             is_missing ? " (all brokers need the same store and rsm.config.key.prefix)" : "");
    tiered_partition_fail(partition, &verification->backoff, &task->text);
    if (list_empty(&verification->failure_node)) {
        list_push(&tier->failed_verifications, &verification->failure_node);
    }
}

static void verify_release(void *ctx)
{
    (void)ctx;
}

void verification_dispatch(struct tier *tier)
{
    static const struct env_task_ops ops = {verify_run, verify_finished, verify_release};
    struct job_slots *slots = &tier->verifications;
    while (slots->running_count < slots->limit && !list_empty(&slots->waiting)) {
        struct verification *verification =
            CONTAINER_OF(list_pop(&slots->waiting), struct verification, node);
        list_push(&slots->running, &verification->node);
        slots->running_count++;
        verification->is_running = true;
        struct verify_task *task = env_task_new(sizeof *task, &tier->tasks, &ops);
        task->verification = verification;
        task->call = (struct remote_call){{.store = tier->store}, &tier->storage};
        task->location = tier_locate(verification->partition->remote, verification->segment);
        task->size_bytes = verification->segment->size_bytes;
        tier_submit(tier, ENV_WORKER_REMOTE_DELETE, &task->task);
    }
}

int64_t verification_end(const struct tiered_partition *partition)
{
    int64_t offset = log_local_start(partition->log);
    while (partition->is_synced) {
        const struct remote_segment *segment =
            remote_log_find_safe_copy(partition->remote, tier_lineage(partition), offset);
        if (segment == NULL || segment->presence != REMOTE_PRESENT) {
            break;
        }
        offset = segment->end_offset + 1;
    }
    return offset;
}

/* Returns the segment on which the deletion of the local records at `offset` depends, or NULL. */
static const struct remote_segment *segment_to_verify(const struct tiered_partition *partition,
                                                      int64_t offset)
{
    struct remote_lineage lineage = tier_lineage(partition);
    const struct remote_segment *segment =
        remote_log_find_safe_copy(partition->remote, lineage, offset);
    if (segment != NULL) {
        return segment;
    }
    int64_t valid_end = 0;
    segment = remote_log_find(partition->remote, lineage, offset, &valid_end);
    return segment != NULL && segment->presence == REMOTE_MISSING ? segment : NULL;
}

void verification_review(struct tiered_partition *partition, int64_t expired_end)
{
    int64_t offset = verification_end(partition);
    const struct remote_segment *segment =
        partition->is_synced && offset < expired_end ? segment_to_verify(partition, offset) : NULL;
    if (segment == NULL) {
        verification_cancel(partition);
        return;
    }
    if (partition->verification == NULL) {
        partition->verification = mem_zalloc(sizeof *partition->verification);
        partition->verification->partition = partition;
        list_init(&partition->verification->node);
        list_init(&partition->verification->failure_node);
    }
    struct verification *verification = partition->verification;
    if (verification->backoff.due_ms > env_now_ms(partition->tier->env)) {
        tiered_partition_wake_at(partition, verification->backoff.due_ms);
    } else if (list_empty(&verification->node)) {
        mem_free(verification->segment);
        verification->segment = remote_segment_clone(segment);
        list_push(&partition->tier->verifications.waiting, &verification->node);
    }
}
