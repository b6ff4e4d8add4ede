/* Keeps the description of a partition in the object store current.
 *
 * Happy path: the leader first reads the old description, which has the backup history, and says
 * which copies of an untiered log fit together. It writes a new restore point whenever its chain
 * has changed. The open transactions come from the last upload.
 *
 * Failure modes: a new leader downloads the producer state at the end of the chain. A failed put
 * may still take effect, so it is repeated before any segment that it names is deleted. If the
 * log lacks records that the old description has, that description is kept as an archive. */
#include "broker/backup/backup_internal.h"
#include "broker/backup/format/backup_points.h"
#include "broker/backup/format/backup_settings.h"
#include "broker/log/cleaner/removal.h"
#include "broker/log/log.h"
#include "broker/log/repair/damage.h"
#include "common/wire/messages/backup_description.h"

/* A restore issues producer ids above the description's highest one. The log may have ids that the
 * image has not seen allocated yet, so those count too, but only up to this margin: a client can
 * put any id into a batch, and must not exhaust the ids of the restored cluster. */
enum { PRODUCER_ID_MARGIN = 1000000 };
enum { COMPACTION_DELAY_MAX_MS = 3600000 };

enum description_step { STEP_NONE, STEP_LOAD, STEP_REPLAY, STEP_WRITE, STEP_DELETE };

struct description_task {
    struct env_task task;
    struct description_state *description;
    enum description_step step;
    bool is_load_optional; /* Tiering must work without the right to list objects. */
    struct chain chain;
    bool was_denied;
    bool is_stored; /* The put has succeeded, even if the deletion of archives has failed. */
    struct backup_history_policy policy;
    struct backup_partition content;
    struct needed_segments needed;
    struct arena content_arena; /* Has only `content`, once it is read or stored. */
    struct arena arena;
    enum err error;
    struct err_text text;
};

void description_free(struct tiered_partition *partition)
{
    struct description_state *description = partition->backup->description;
    if (description != NULL) {
        partition->backup->description = NULL;
        list_remove(&description->node);
        list_remove(&description->check.node);
        divergence_end_doubt(&description->doubt);
        tier_reset_backoff(&description->check.backoff);
        mem_free(description->check.problem);
        tier_reset_backoff(&partition->description_backoff);
        mem_free(description->stored.items);
        mem_free(description->needed.items);
        arena_free(&description->content_arena);
        mem_free(description->at_end.items);
        mem_free(description->uploaded.items);
        mem_free(description);
    }
}

static void parse_snapshot(const struct bytes *snapshot, int64_t offset,
                           struct open_transactions *out)
{
    struct producers producers = {0};
    struct producer_iterator iterator = {0};
    enum err error = producers_restore(&producers, snapshot->data, snapshot->size, NULL);
    ASSERT(error == ERR_NONE); /* This process has encoded the snapshot. */
    out->offset = offset;
    for (size_t i = 0; i < producers.table.count; i++) {
        const struct producer *producer = producer_table_next(&producers.table, &iterator);
        out->max_producer_id = producer->id;
        if (producer->txn_first_offset >= 0) {
            *MEM_PUSH(out->items, out->count, out->capacity) =
                (struct backup_partition_transaction){.producer_id = producer->id,
                                                      .producer_epoch = producer->epoch,
                                                      .first_offset = producer->txn_first_offset};
        }
    }
    producers_free(&producers);
}

static void move_transactions(struct open_transactions *to, struct open_transactions *from)
{
    mem_free(to->items);
    *to = *from;
    *from = (struct open_transactions){0};
}

void description_read_upload(const struct tiered_partition *partition, const struct bytes *snapshot,
                             int64_t end_offset)
{
    struct open_transactions open = {0};
    parse_snapshot(snapshot, end_offset, &open);
    move_transactions(&partition->backup->uploading, &open);
}

void description_note_upload(struct tiered_partition *partition, const struct uuid *segment_id,
                             int64_t clean_offset, const struct log_export *files)
{
    struct open_transactions *open = &partition->backup->uploading;
    struct description_state *description = description_of_leader(partition);
    if (description == NULL) {
        return;
    }
    remote_log_note_upload(partition->remote, segment_id, description->leader_epoch, clean_offset);
    if (open->offset > description->uploaded.offset) {
        move_transactions(&description->uploaded, open);
    }
    if (files->position > 0) {
        description->partial_upload_id = *segment_id;
        description->partial_upload_bytes = (int64_t)files->position + files->size;
    }
}

static int compare_producer(const void *id, const void *transaction)
{
    return COMPARE(*(const int64_t *)id,
                   ((const struct backup_partition_transaction *)transaction)->producer_id);
}

static void mark_aborted(void *ctx, int64_t producer_id, int64_t first_offset UNUSED)
{
    const struct open_transactions *open = ctx;
    struct backup_partition_transaction *transaction =
        ARRAY_SEARCH(&producer_id, open->items, open->count, compare_producer);
    if (transaction != NULL) {
        transaction->outcome = BACKUP_OUTCOME_ABORT;
    }
}

/* The stored description may be the only proof of an outcome. For example, it ends at offset 35
 * within a committed transaction, the put of a longer chain fails, and compaction passes the
 * marker. The leader then describes the chain up to 35 again, and must not forget the commit. */
static void keep_stored_outcomes(struct description_state *description)
{
    const struct open_transactions *open = &description->at_end;
    /* After a loss, another transaction may begin at the same offset. If only the marker was lost,
     * the producer's next transaction continues the stored one beyond the stored end. */
    if (open->count == 0 || description->has_loss || description->may_have_loss ||
        open->offset > description->content.end_offset) {
        return;
    }
    FOR_EACH_ITEM(stored, description->content.open_transactions) {
        struct backup_partition_transaction *transaction =
            ARRAY_SEARCH(&stored->producer_id, open->items, open->count, compare_producer);
        if (transaction != NULL && transaction->first_offset == stored->first_offset &&
            transaction->outcome == BACKUP_OUTCOME_UNKNOWN) {
            transaction->outcome = stored->outcome;
        }
    }
}

/* A transaction that has ended was committed, unless the log has its abort marker. That proves
 * nothing if the marker may have been deleted or compacted away, or if damage hides the batches. */
static void find_outcomes(struct description_state *description)
{
    const struct log *log = description->partition->log;
    struct open_transactions *open = &description->at_end;
    int64_t stable_offset = log_last_stable_offset(log, log_end(log));
    if (open->count == 0 || !log_knows_transactions(log) ||
        open->offset < MAX(log_local_start(log), log_mapped_offset(log))) {
        return;
    }
    FOR_EACH_MUTABLE(transaction, open->items, open->count) {
        if (transaction->outcome == BACKUP_OUTCOME_UNKNOWN &&
            MAX(transaction->first_offset, log_start(log)) < stable_offset) {
            transaction->outcome = BACKUP_OUTCOME_COMMIT;
            description->has_new_outcome = true;
        }
    }
    (void)log_each_aborted_txn(log, open->offset, open->offset, mark_aborted, open);
}

/* Returns true if `chain` is the stored one, except for its start. */
static bool is_suffix(const struct chain *chain, const struct chain *stored)
{
    return chain->count == 0 ||
           (chain->count <= stored->count &&
            memcmp(chain->items, stored->items + (stored->count - chain->count),
                   chain->count * sizeof *chain->items) == 0);
}

/* Returns the monotonic time at which `chain` is to be written, or INT64_MAX. */
static int64_t write_due_ms(const struct description_state *description, const struct chain *chain)
{
    const struct tiered_partition *partition = description->partition;
    struct backup_history_policy policy = references_backup_history_policy(partition);
    if (!description->is_written || description->is_in_doubt || description->has_new_outcome ||
        description->has_raised_limits || !is_suffix(chain, &description->stored) ||
        backup_history_is_due(&description->content, &policy)) {
        return 0;
    }
    if (chain->start_offset != description->stored.start_offset) {
        return env_deadline_ms(description->written_ms,
                               settings_long(partition->tier->config.settings->values,
                                             "remote.log.manager.task.interval.ms"));
    }
    /* If tiering was turned off and on again, another broker may still be deleting this partition's
     * description, including the version that this leader has just written. The leader therefore
     * writes it once more when that deletion must have ended. */
    int64_t settled_ms = partition->start.attached_ms + 6 * TIER_TRANSIT_MS;
    return log_configuration(partition->log)->remote_delete_on_disable &&
                   description->written_ms < settled_ms
               ? settled_ms
               : INT64_MAX;
}

/* Returns true if the stored description names a segment of the log that __remote_log_metadata has
 * lost. A new description would omit that segment, and nothing could then locate its objects. */
static bool is_last_trace(const struct description_state *description)
{
    const struct tiered_partition *partition = description->partition;
    FOR_EACH_ITEM(link, description->stored) {
        if (link->valid_end > log_start(partition->log) &&
            chain_segment(partition->remote, link) == NULL &&
            remote_damage_overlaps(partition,
                                   &(struct remote_segment){.start_offset = link->start_offset,
                                                            .end_offset = link->valid_end - 1})) {
            return true;
        }
    }
    return false;
}

static bool may_describe(const struct tiered_partition *partition)
{
    return description_of_leader(partition) != NULL && tiered_partition_may_delete(partition) &&
           log_last_stable_known(partition->log) &&
           image_partition_of(partition->tier->config.image, &partition->key.topic_id,
                              partition->key.partition) != NULL;
}

/* After a revert, the comparison with the backup needs batches that compaction could remove. */
static void delay_compaction(struct tiered_partition *partition, bool is_needed)
{
    bool delays = is_needed || partition->tier->backup->ownership.watch.state == WATCH_QUIET;
    log_delay_compaction(partition->log, delays ? COMPACTION_DELAY_MAX_MS : 0);
}

/* Plans the chain, and does what its completion needs. Returns true if it may be described. */
static bool prepare_chain(struct description_state *description, struct chain *chain)
{
    struct tiered_partition *partition = description->partition;
    struct tier_view view = tiered_partition_view(partition);
    struct chain_plan plan = chain_plan(&view);
    *chain = plan.chain;
    description->upload_offset = plan.upload_offset;
    /* The comparison with a diverged log needs this log's copy of the same offsets. */
    if (description->may_have_loss && chain->end_offset < description->min_end_offset &&
        !log_configuration(partition->log)->remote_copy_disabled) {
        struct log_segment_info last;
        plan.is_describable = false;
        plan.rolls_log |= view_find_local(&view, description->min_end_offset - 1, &last) &&
                          last.later_segments == 0;
    }
    if (plan.rolls_log) {
        log_roll(partition->log);
    }
    if (tier_mode_mirrors_log(partition->mode)) {
        delay_compaction(partition, plan.delays_compaction || description->may_have_loss);
    }
    return plan.is_describable;
}

/* Returns STEP_WRITE if the transactions at the end of the chain are known, or else STEP_REPLAY.
 * Returns STEP_NONE if compaction has read a transaction whose outcome the log cannot prove. A
 * restore would abort it, and also lack the values that it has superseded. The stored description
 * then stays until the chain includes the marker. */
static enum description_step prepare_transactions(struct description_state *description,
                                                  const struct chain *chain)
{
    if (description->at_end.offset != chain->end_offset &&
        description->uploaded.offset == chain->end_offset) {
        move_transactions(&description->at_end, &description->uploaded);
    }
    keep_stored_outcomes(description);
    find_outcomes(description);
    const struct open_transactions *open = &description->at_end;
    if (chain->count == 0) {
        return STEP_WRITE;
    }
    if (open->offset != chain->end_offset) {
        return STEP_REPLAY;
    }
    bool lacks_outcome = ARRAY_ANY(transaction, open->items, open->count,
                                   transaction->outcome == BACKUP_OUTCOME_UNKNOWN &&
                                       transaction->first_offset < chain->mapped_offset);
    return lacks_outcome ? STEP_NONE : STEP_WRITE;
}

static void note_limits(struct description_state *description)
{
    struct retention_limits limits = references_retention_limits(description->partition);
    description->has_raised_limits |=
        backup_history_compare_limits(description->limits, limits) != 0;
    description->limits = limits;
}

/* Returns the step that is due. The caller zeroes `chain`, and frees its items. */
static enum description_step prepare_step(struct description_state *description,
                                          struct chain *chain)
{
    struct tiered_partition *partition = description->partition;
    description->upload_offset = -1;
    if (description->is_retired) {
        return description->is_to_be_deleted ? STEP_DELETE : STEP_NONE;
    }
    if (!may_describe(partition)) {
        return STEP_NONE;
    }
    int64_t now_ms = env_now_ms(partition->tier->env);
    int64_t due_ms = partition->description_backoff.due_ms;
    enum description_step step = STEP_LOAD;
    if (description->is_written && description->stored.start_offset >= log_start(partition->log)) {
        description->current_ms = now_ms;
    }
    bool has_gap = !description->is_written && partition->damage.count > 0 &&
                   partition->damage.ranges[0].state == LOG_DAMAGE_NO_COPY;
    if (has_gap && is_last_trace(description)) {
        tier_back_off(
            partition->tier, &partition->description_backoff,
            "the backup is not updated, because it has segments that the remote log metadata has "
            "lost. Restore the topic under another name, or delete those records");
        return STEP_NONE;
    }
    if (description->is_loaded) {
        if (!prepare_chain(description, chain)) {
            return STEP_NONE;
        }
        note_limits(description);
        step = prepare_transactions(description, chain);
        due_ms = MAX(due_ms, write_due_ms(description, chain));
    }
    if (due_ms > now_ms && due_ms < INT64_MAX) {
        tiered_partition_wake_at(partition, due_ms);
    }
    return due_ms > now_ms ? STEP_NONE : step;
}

void description_review(struct tiered_partition *partition)
{
    struct description_state *description = partition->backup->description;
    struct chain chain = {0};
    if (partition->log != NULL && partition->tier->backup->ownership.watch.state == WATCH_QUIET) {
        delay_compaction(partition, true);
    }
    if (description != NULL && prepare_step(description, &chain) != STEP_NONE &&
        !description->is_running && list_empty(&description->node)) {
        list_push(&partition->tier->backup->descriptions.waiting, &description->node);
    }
    mem_free(chain.items);
}

void description_update_role(struct tiered_partition *partition)
{
    struct description_state *description = partition->backup->description;
    int32_t stale_epoch =
        description != NULL && description->has_stale_memory ? description->leader_epoch : -1;
    if (description != NULL && description_of_leader(partition) == NULL) {
        description->is_retired = true;
        description->is_to_be_deleted &= partition->log == NULL;
        if (description->is_running || description->is_to_be_deleted) {
            description_review(partition);
            return;
        }
        description_free(partition);
    }
    if (partition->log == NULL || partition->backup->description != NULL) {
        return;
    }
    struct tiered_replica_state state = partition->ops->state(partition->replica);
    delay_compaction(partition, false);
    if (state.is_leader) {
        description = partition->backup->description = mem_zalloc(sizeof *description);
        description->partition = partition;
        description->leader_epoch = state.leader_epoch;
        description->cursor = backup_new_cursor(partition->tier);
        description->has_stale_memory = stale_epoch == state.leader_epoch;
        description->current_ms = env_now_ms(partition->tier->env);
        description->upload_offset = -1;
        list_init(&description->node);
        description->check =
            (struct description_check){.confirmed_ms = description->current_ms, .complete_ms = -1};
        list_init(&description->check.node);
        partition->backup->roll_ms = 0; /* The previous leader's last records may be due already. */
    }
}

static void end_step(struct description_state *description, enum err error, struct err_text *text)
{
    struct tiered_partition *partition = description->partition;
    ASSERT(description->is_running && partition->tier->backup->descriptions.running_count > 0);
    description->is_running = false;
    partition->tier->backup->descriptions.running_count--;
    tiered_partition_wake(partition);
    if (error != ERR_NONE) {
        err_wrap(text, "cannot update the description of the backup");
        tiered_partition_fail(partition, &partition->description_backoff, text);
    } else {
        tier_reset_backoff(&partition->description_backoff);
    }
}

static void on_producers_replayed(struct remote_replay *replay)
{
    struct description_state *description = replay->partition->backup->description;
    if (replay->files.error == ERR_NONE) {
        description->at_end.count = 0;
        parse_snapshot(&replay->files.producer_snapshot, replay->offset, &description->at_end);
    }
    end_step(description, replay->files.error, &replay->files.text);
}

enum err description_delete(const struct tier *tier, struct env_fs *fs, struct tiered_key key,
                            struct err_text *text)
{
    struct backup_location location = description_locate(tier, key);
    struct remote_call call = backup_call(tier, fs);
    enum err error = backup_delete(&call, &location, INT64_MAX, text);
    return object_store_forbids_listing(tier->store, error) ? ERR_NONE : error;
}

/* Nothing is deleted before the store has a description that no longer names it. */
static enum err write_point(struct description_task *task, const struct remote_call *call,
                            const struct backup_location *location)
{
    struct backup_partition *old =
        arena_dup(&task->arena, &task->description->content, sizeof *old);
    struct backup_cursor *cursor = &task->description->cursor;
    struct backup_partition *next = &task->content;
    bool is_shared = !task->description->has_loss;
    /* Compare the last backed-up batch with this log's, unless compaction has reached it and both
     * branches are known to share its leader epoch. One branch may have compacted that batch and
     * the other not, and the difference would be reported as a loss. */
    bool is_compacted = MAX(old->mapped_offset, next->mapped_offset) >= old->end_offset;
    if (task->description->may_have_loss &&
        !(is_compacted && task->description->shares_last_epoch)) {
        RETURN_IF_ERROR(divergence_compare_end(call, location, old, next, &is_shared, &task->text));
        old->has_target |= !is_shared; /* As in adopt_content(). */
    }
    const struct backup_partition *archive =
        backup_history_advance(old, !is_shared, &task->policy, next, &task->arena);
    task->needed = backup_history_segments(next, &task->arena);
    bool has_unread =
        next->unread_since_ms > 0 ||
        (next->archives.count > 0 && next->archives.items->generation == BACKUP_UNREAD_GENERATION);
    cursor->is_settled &= has_unread || cursor->unread_epoch == 0;
    cursor->unread_epoch =
        has_unread ? backup_branch_epoch(next->branch, MAX(next->first_epoch, 0)) : 0;
    cursor->epoch = backup_branch_epoch(next->branch, next->leader_epoch);
    bool lists = !cursor->is_settled || (old->archives.count > 0 && next->archives.count == 0);
    if (archive != NULL) {
        RETURN_IF_ERROR(backup_write_archive(call, location, archive, &task->text));
    }
    RETURN_IF_ERROR(backup_write(call, location, cursor, next, &task->text));
    task->is_stored = true;
    backup_copy_description(next, &task->content_arena);
    return backup_delete_archives(call, location, old, next,
                                  lists && (next->has_target || next->generation > 0), &task->text);
}

static enum err load_history(struct description_task *task, const struct remote_call *call,
                             const struct backup_location *location)
{
    struct backup_partition *content = &task->content;
    enum err error = backup_read_history(call, location, content, &(struct backup_problems){0},
                                         &task->arena, &task->text);
    task->was_denied = error == ERR_ACCESS && task->is_load_optional;
    if (error == ERR_NOT_FOUND || error == ERR_CORRUPT || task->was_denied) {
        *content = (struct backup_partition){.branch = content->branch};
    } else {
        RETURN_IF_ERROR(error);
    }
    backup_copy_description(content, &task->content_arena);
    task->needed = backup_history_segments(content, &task->arena);
    return ERR_NONE;
}

static void description_run(void *ctx, struct env_fs *fs)
{
    struct description_task *task = ctx;
    const struct tiered_partition *partition = task->description->partition;
    struct remote_call call = backup_call(partition->tier, fs);
    struct backup_location location = description_locate(partition->tier, partition->key);
    if (task->step == STEP_DELETE) {
        task->error = description_delete(partition->tier, fs, partition->key, &task->text);
    } else if (task->step == STEP_WRITE) {
        task->error = write_point(task, &call, &location);
    } else {
        task->error = load_history(task, &call, &location);
    }
}

static bool has_backup_target(const struct tiered_partition *partition)
{
    return partition->ops->state(partition->replica).settings->backup_target_ms > 0;
}

/* Logs with the same leader epoch at an offset are equal up to that offset (KIP-101). If the log no
 * longer has the offset, only an unclean election can have changed it. */
static bool lacks_described_records(const struct tiered_partition *partition,
                                    const struct backup_partition *content)
{
    if (content->segments.count == 0) {
        return false;
    }
    int64_t last = content->segments.items[content->segments.count - 1].valid_end - 1;
    if (last >= log_end(partition->log)) {
        return true;
    }
    int32_t epoch = last >= log_start(partition->log) ? log_epoch_at(partition->log, last) : -1;
    const struct image_partition *state = image_partition_of(
        partition->tier->config.image, &partition->key.topic_id, partition->key.partition);
    return epoch >= 0 ? epoch != backup_history_last_epoch(content)
                      : state == NULL || state->clean_since_epoch > content->leader_epoch;
}

static int8_t classify_unread(const struct tiered_partition *partition,
                              const struct remote_segment *segment)
{
    if (segment->state == REMOTE_DELETE_STARTED) {
        return UNREAD_RELEASED;
    }
    return segment->end_offset >= log_start(partition->log) &&
                   remote_segment_valid_end(segment, tier_lineage(partition)) <= segment->end_offset
               ? UNREAD_LOST
               : UNREAD_IN_LOG;
}

/* Starts a backup history where the store has no readable description. A lost description may have
 * had restore points that name the segments of earlier leaders, so those segments are kept as if a
 * point needed them. */
static void begin_history(struct description_task *task)
{
    const struct tiered_partition *partition = task->description->partition;
    struct backup_partition *content = &task->content;
    struct backup_partition known = {0};
    content->first_epoch = task->description->leader_epoch;
    content->metadata_offset = image_offset(partition->tier->config.image);
    ITEMS_RESERVE(&task->arena, known.archived_segments, partition->remote->segment_count);
    FOR_EACH(segment, partition->remote->segments, partition->remote->segment_count) {
        if ((*segment)->state != REMOTE_COPY_STARTED &&
            (*segment)->upload_epoch != content->first_epoch &&
            !borrowing_is_borrowed(partition->remote, *segment) &&
            !fork_has_inherited(partition->tier, *segment)) {
            content->unread_records =
                MAX(content->unread_records, classify_unread(partition, *segment));
            known.archived_segments.items[known.archived_segments.count++] =
                (struct backup_partition_reference){(*segment)->id,
                                                    .size_bytes = (*segment)->size_bytes};
        }
    }
    if (known.archived_segments.count > 0 && has_backup_target(partition)) {
        content->unread_since_ms = env_retention_start_ms(partition->tier->env);
        backup_history_keep_unread(content, backup_history_segments(&known, &task->arena),
                                   &task->content_arena);
        task->needed = backup_history_segments(content, &task->arena);
    }
}

static void set_needed(struct description_state *description, struct needed_segments needed)
{
    mem_free(description->needed.items);
    description->needed.items =
        mem_dup(needed.items, ((size_t)needed.count + 1) * sizeof *needed.items);
    description->needed.count = needed.count;
}

static void set_content(struct description_state *description, struct description_task *task)
{
    arena_free(&description->content_arena);
    description->content = task->content;
    description->content_arena = task->content_arena;
    task->content_arena = (struct arena){0};
    description->is_loaded = true;
    description->is_unlisted = task->was_denied;
    if (!task->was_denied) {
        set_needed(description, task->needed);
        description->partition->backup->exposure.described_end = description->stored.end_offset;
        description->partition->backup->exposure.described_epoch = description->leader_epoch;
    }
}

/* Returns true if this cluster does not know the last segment of the stored chain. After a revert,
 * both branches can have offsets 100 to 199 in epoch 4 with different records, so leader epochs
 * prove nothing. Segment ids are random, so a known segment is older than the revert. */
static bool has_unknown_end(const struct tiered_partition *partition, const struct chain *chain)
{
    return chain->count > 0 &&
           chain_segment(partition->remote, &chain->items[chain->count - 1]) == NULL;
}

/* Recognizes a revert during which the cluster's metadata did not change. The lost branch may have
 * backed up offsets 100 to 199 under a stamp that this cluster still has. The only sign is then
 * that __remote_log_metadata has neither the last segment nor a record of its deletion. */
static bool has_unrecorded_end(const struct tiered_partition *partition, const struct chain *chain)
{
    struct remote_lineage none = {.epochs = &(struct epochs){0}};
    return has_unknown_end(partition, chain) && remote_log_is_complete(partition->remote) &&
           remote_log_deleted_end(partition->remote, none) < chain->end_offset;
}

static void revert_limits(const struct tiered_partition *partition,
                          struct backup_partition *content)
{
    backup_history_revert_limits(content, references_retention_limits(partition));
    if (content->reverted_cleanup != 0) {
        tier_log_line(partition, LOGGER_WARN, "%s",
                      "the cluster has lost a newer retention or cleanup.policy, which kept more "
                      "records; set it again");
    }
}

/* Returns true if the last backed-up record has a leader epoch that began before the revert. A
 * segment that both branches know is older than the revert, so its epoch is too. The restart has
 * ended that epoch, so every record of it in this log was also in the lost branch. An epoch that
 * began later proves nothing, because both branches may have issued its number. */
static bool shares_last_epoch(const struct tiered_partition *partition,
                              const struct description_task *task)
{
    int32_t epoch = backup_history_last_epoch(&task->content);
    return log_epoch_at(partition->log, task->content.end_offset - 1) == epoch &&
           ARRAY_ANY(segment, partition->remote->segments, partition->remote->segment_count,
                     backup_history_find(task->needed, &(*segment)->id) != NULL &&
                         (*segment)->epoch_count > 0 &&
                         (*segment)->epochs[(*segment)->epoch_count - 1].epoch == epoch);
}

static void adopt_content(struct description_state *description, struct description_task *task,
                          bool is_foreign)
{
    struct backup_partition *content = &task->content;
    struct chain *chain = &description->stored;
    struct open_transactions *open = &description->at_end;
    ASSERT(!description->is_loaded && chain->count == 0); /* A write is newer than any read. */
    if (content->partition_count == 0) {
        begin_history(task);
    }
    *chain = (struct chain){.end_offset = content->end_offset,
                            .mapped_offset = content->mapped_offset,
                            .clean_offset = content->clean_offset};
    FOR_EACH_ITEM(segment, content->segments) {
        if (segment->valid_end > content->log_start_offset) {
            *MEM_PUSH(chain->items, chain->count, chain->capacity) =
                (struct chain_link){segment->id, segment->start_offset, segment->valid_end};
        }
    }
    description->has_loss = lacks_described_records(description->partition, content);
    if (is_foreign) {
        description->may_have_loss =
            !description->has_loss && has_unknown_end(description->partition, chain);
        description->shares_last_epoch = description->may_have_loss &&
                                         !description->has_stale_memory &&
                                         shares_last_epoch(description->partition, task);
        /* Keep the old restore point even if the topic is only tiered and has no backup target,
         * because nothing else names the lost segments. */
        content->has_target |= description->has_loss;
        backup_history_start_branch(content, description->leader_epoch,
                                    image_offset(description->partition->tier->config.image));
        revert_limits(description->partition, content);
    } else if (content->has_target && !description->has_loss) {
        description->may_have_loss = has_unrecorded_end(description->partition, chain);
        description->shares_last_epoch =
            content->end_offset > log_start(description->partition->log);
    }
    /* Reuse the stored open transactions only if the log has the stored records. After a loss, the
     * log can reach the same end offset with other transactions open. */
    if (chain->count > 0 && !description->has_loss && !description->may_have_loss) {
        open->count = 0;
        FOR_EACH_ITEM(transaction, content->open_transactions) {
            *MEM_PUSH(open->items, open->count, open->capacity) = *transaction;
        }
        open->offset = content->end_offset;
        open->max_producer_id = content->max_producer_id;
    }
    description->min_end_offset = MIN(content->end_offset, log_end(description->partition->log));
    set_content(description, task);
}

static enum stamp_verdict judge_content(struct description_state *description,
                                        const struct backup_partition *content)
{
    struct tiered_partition *partition = description->partition;
    const struct image_partition *state = image_partition_of(
        partition->tier->config.image, &partition->key.topic_id, partition->key.partition);
    enum stamp_verdict verdict =
        divergence_judge(partition->tier, STAMP_OF(content), &description->doubt);
    /* With an own stamp, the image has everything that the writer's had. If the description still
     * has leader epoch 6 while the image has 5, the writer was in another branch. So it was if this
     * leader was resumed from a snapshot, and has found a later version of its own epoch. */
    return verdict == STAMP_OWN && state != NULL &&
                   (content->leader_epoch > state->leader_epoch ||
                    (description->has_stale_memory &&
                     state->leader_epoch == description->leader_epoch))
               ? STAMP_FOREIGN
               : verdict;
}

static void finish_load(struct description_state *description, struct description_task *task)
{
    enum stamp_verdict verdict = judge_content(description, &task->content);
    if (verdict == STAMP_AHEAD ||
        (verdict == STAMP_OWN && task->content.leader_epoch > description->leader_epoch)) {
        task->error = ERR_FAIL(&task->text, ERR_IN_USE,
                               "it is newer than this broker's metadata; wait until the broker has "
                               "heard from the controller");
    } else {
        adopt_content(description, task, verdict == STAMP_FOREIGN);
    }
}

static void warn_of_loss(const struct description_state *description, struct description_task *task)
{
    const struct backup_partition *old = &description->content;
    if (ARRAY_ANY(archive, task->content.archives.items, task->content.archives.count,
                  archive->precedes_loss && archive->generation == old->generation)) {
        tier_log_line(description->partition, LOGGER_WARN,
                      "the log lacks records that were backed up. The restore point with offsets "
                      "%lld to %lld is kept until it is purged; "
                      "restore it with `barnabas backup restore %s --at %s --as NAME`",
                      (long long)old->log_start_offset, (long long)old->end_offset - 1,
                      tiered_partition_topic(description->partition),
                      backup_format_time(old->time_ms, &task->arena));
    }
}

static void finish_write(struct description_state *description, struct description_task *task)
{
    int64_t now_ms = env_now_ms(description->partition->tier->env);
    ASSERT(description->is_in_doubt); /* That has protected the segments during the write. */
    description->is_in_doubt = task->error != ERR_NONE;
    description->cursor.is_settled &= task->error == ERR_NONE;
    if (task->is_stored) {
        warn_of_loss(description, task);
        mem_free(description->stored.items);
        description->stored = task->chain;
        task->chain.items = NULL;
        description->min_end_offset = task->chain.end_offset;
        description->is_written = true;
        description->has_stale_memory = false;
        description->has_loss = false;
        description->may_have_loss = false;
        description->written_ms = now_ms;
        set_content(description, task);
    } else if (task->error == ERR_STALE || (task->error == ERR_IN_USE && description->is_written)) {
        description->has_stale_memory = task->error == ERR_STALE;
        description->is_retired = true; /* The next review starts as a new leader does. */
    } else if (description->is_unlisted && task->error == ERR_ACCESS) {
        description->is_loaded = false; /* The store denies everything, so it may have points. */
    } else if (description->partition->description_backoff.message != NULL &&
               now_ms - description->partition->description_backoff.since_ms >=
                   TIER_PROTECTION_MAX_MS) {
        set_needed(description, task->needed);
    }
}

static void description_finished(void *ctx)
{
    struct description_task *task = ctx;
    struct description_state *description = task->description;
    if (task->error != ERR_NONE) {
        tier_note_store_error(description->partition->tier);
    }
    if (task->step == STEP_WRITE) {
        divergence_note_error(description->partition->tier, task->error);
        finish_write(description, task);
    } else if (task->error == ERR_NONE && !description->is_retired) {
        finish_load(description, task);
    }
    /* The writer of the cluster's description makes up for a deletion that has failed. */
    description->is_to_be_deleted &= task->step != STEP_DELETE;
    end_step(description, task->error, &task->text);
}

static void description_release(void *ctx)
{
    struct description_task *task = ctx;
    mem_free(task->chain.items);
    arena_free(&task->content_arena);
    arena_free(&task->arena);
}

/* A restore looks for a segment under the prefix of its description, unless that has its key. */
static struct wire_bytes describe_key(const struct tiered_partition *partition,
                                      const struct remote_segment *segment, struct arena *arena)
{
    const struct tier *tier = partition->tier;
    struct remote_location location = tier_locate(partition->remote, segment);
    struct wire_bytes custom = segment->custom_metadata;
    char key[OBJECT_KEY_MAX_BYTES + 1];
    if (fork_has_inherited(tier, segment) &&
        remote_objects_key(&tier->storage, &location, REMOTE_OBJECT_LOG, key, NULL) == ERR_NONE) {
        struct slice borrowed = remote_objects_borrow(tier->storage.key_prefix, &location, arena);
        return (struct wire_bytes){borrowed.data, (int32_t)borrowed.size};
    }
    custom.data = custom.size > 0 ? arena_dup(arena, custom.data, (size_t)custom.size) : NULL;
    return custom;
}

static void describe_segment(const struct tiered_partition *partition,
                             const struct chain_link *link, struct backup_partition_segment *out,
                             struct arena *arena)
{
    const struct remote_segment *segment = chain_segment(partition->remote, link);
    struct wire_bytes custom = describe_key(partition, segment, arena);
    ASSERT(segment->state == REMOTE_COPY_FINISHED && segment->epoch_count > 0);
    *out = (struct backup_partition_segment){.id = segment->id,
                                             .start_offset = segment->start_offset,
                                             .end_offset = segment->end_offset,
                                             .valid_end = link->valid_end,
                                             .max_timestamp_ms = segment->max_timestamp_ms,
                                             .size_bytes = segment->size_bytes,
                                             .txn_index_is_empty = segment->txn_index_is_empty,
                                             .custom_metadata = custom};
    ITEMS_RESERVE(arena, out->epochs, segment->epoch_count);
    FOR_EACH(entry, segment->epochs, segment->epoch_count) {
        out->epochs.items[out->epochs.count++] = (struct backup_partition_epoch){
            .leader_epoch = entry->epoch, .offset = entry->start_offset};
    }
}

static void describe_partition(struct description_task *task)
{
    const struct tiered_partition *partition = task->description->partition;
    const struct open_transactions *open = &task->description->at_end;
    const struct image *image = partition->tier->config.image;
    const struct image_topic *topic = image_topic_by_id(image, &partition->key.topic_id);
    const struct image_partition *state = topic->partitions[partition->key.partition];
    const struct image_configs *configs = image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name);
    int64_t last_id = image_next_producer_id(image) - 1;
    struct metadata_stamp stamp = divergence_own_stamp(partition->tier);
    struct arena *arena = &task->arena;
    struct backup_partition *out = &task->content;
    ASSERT(partition->synced_epoch == task->description->leader_epoch);
    ASSERT(task->chain.count == 0 || open->offset == task->chain.end_offset);
    ASSERT(!tier_mode_mirrors_log(partition->mode) ||
           task->chain.end_offset >=
               MAX(task->chain.mapped_offset, task->description->min_end_offset));
    *out = (struct backup_partition){
        /* Use the latest time that it may be. If a point of 10:00 were dated 09:00, a restore to
         * 09:30 would choose it instead of its predecessor. */
        .time_ms = env_retention_start_ms(partition->tier->env),
        .topic = wire_str(partition->remote->topic),
        .new_name = wire_str(str_equal(topic->name, partition->remote->topic)
                                 ? ""
                                 : arena_strdup(arena, topic->name)),
        .partition_count = topic->partition_count,
        .replication_factor = (int16_t)(state->replicas.count - state->adding.count),
        .is_tiered = log_configuration(partition->log)->tiered,
        .has_target = has_backup_target(partition),
        .metadata_offset = stamp.offset,
        .metadata_epoch = stamp.epoch,
        .epoch_checksum = stamp.epoch_checksum,
        .leader_epoch = partition->synced_epoch,
        .log_start_offset = task->chain.start_offset,
        .end_offset = task->chain.end_offset,
        .mapped_offset = task->chain.mapped_offset,
        .clean_offset = task->chain.clean_offset,
        .max_producer_id = MAX(last_id, MIN(open->max_producer_id, last_id + PRODUCER_ID_MARGIN))};
    ITEMS_NEW(arena, out->configs, configs != NULL ? configs->count : 0);
    for (int32_t i = 0; configs != NULL && i < configs->count; i++) {
        out->configs.items[i].name = wire_str(arena_strdup(arena, configs->items[i].key));
        out->configs.items[i].value = wire_str(arena_strdup(arena, configs->items[i].value));
    }
    struct backup_settings settings = backup_settings_copy(partition->tier->config.settings, arena);
    backup_settings_save_partition(&settings, out, arena);
    if (task->chain.count > 0 && open->count > 0) {
        out->open_transactions.items =
            arena_dup(arena, open->items, open->count * sizeof *open->items);
        out->open_transactions.count = (int32_t)open->count;
    }
    ITEMS_RESERVE(arena, out->segments, task->chain.count);
    FOR_EACH_ITEM(link, task->chain) {
        describe_segment(partition, link, &out->segments.items[out->segments.count++], arena);
    }
}

static void start_step(struct description_state *description)
{
    static const struct env_task_ops ops = {description_run, description_finished,
                                            description_release};
    struct tier *tier = description->partition->tier;
    struct chain chain = {0};
    enum description_step step = prepare_step(description, &chain);
    ASSERT(!description->is_running);
    ASSERT(step == STEP_NONE || description->is_retired == (step == STEP_DELETE));
    description->is_running = step != STEP_NONE;
    tier->backup->descriptions.running_count += description->is_running;
    if (step == STEP_REPLAY) {
        remote_replay_start(&(struct remote_replay){.partition = description->partition,
                                                    .offset = chain.end_offset,
                                                    .skips_gaps = true,
                                                    .done = on_producers_replayed});
    }
    if (step == STEP_NONE || step == STEP_REPLAY) {
        mem_free(chain.items);
        return;
    }
    struct description_task *task = env_task_new(sizeof *task, &tier->tasks, &ops);
    task->description = description;
    task->step = step;
    task->chain = chain;
    task->is_load_optional = step == STEP_LOAD && !has_backup_target(description->partition) &&
                             description->partition->damage.count == 0;
    if (step == STEP_WRITE) {
        describe_partition(task);
        task->policy = references_backup_history_policy(description->partition);
        task->policy.keyless_end = log_keyless_end(description->partition->log);
        description->is_in_doubt = true;
        description->has_new_outcome = false;
        description->has_raised_limits = false;
    }
    /* A thread for copies may be busy for minutes. */
    tier_submit(tier, ENV_WORKER_REMOTE_DELETE, &task->task);
}

void description_dispatch(struct tier *tier)
{
    struct job_slots *slots = &tier->backup->descriptions;
    int32_t limit = tier->check.backoff.message != NULL ? 1 : tier->verifications.limit;
    while (slots->running_count < limit && !list_empty(&slots->waiting) &&
           permission_is_valid(tier)) {
        start_step(CONTAINER_OF(list_pop(&slots->waiting), struct description_state, node));
    }
}
