/* Keeps a log's list of damaged ranges, and schedules the work that depends on it.
 *
 * Damage is rare, so whatever has to wait for another job polls with one timer. The other parts of
 * the log then need not know that anything is waiting. */
#include "broker/log/repair/damage_list.h"

enum { LOGGED_RANGES_MAX = 3 };
/* The default delivery timeout of librdkafka. That of the Java producer is shorter. */
enum { PRODUCER_RETRY_MS = 300000 };

void damage_findings_add(struct damage_findings *findings, int64_t segment_base_offset,
                         const struct damaged_range *range, const struct err_text *cause)
{
    ASSERT(range->first_offset >= segment_base_offset && range->size >= 0);
    if (findings->cause == NULL) {
        findings->cause = mem_alloc(sizeof *findings->cause);
        *findings->cause = *cause;
    }
    *MEM_PUSH(findings->entries, findings->count, findings->capacity) = (struct damage_entry){
        .range = {.first_offset = range->first_offset,
                  .next_offset = range->next_offset,
                  .segment_base_offset = segment_base_offset,
                  .position = range->position,
                  .size = range->size,
                  .missing = range->position == 0 && range->size == BATCH_HEADER_BYTES &&
                             !range->single_batch},
        .header_only = range->header_only,
        .unreadable = range->unreadable};
}

void damage_findings_free(struct damage_findings *findings)
{
    mem_free(findings->entries);
    mem_free(findings->cause);
    *findings = (struct damage_findings){0};
}

size_t log_damage_count(const struct log *log)
{
    return log->damage != NULL ? log->damage->count : 0;
}

const struct log_damage *log_damage_at(const struct log *log, size_t index)
{
    ASSERT(index < log_damage_count(log));
    return &log->damage->entries[index].range;
}

/* Returns the index of the first range that ends above `offset`. */
static size_t index_from(const struct log *log, int64_t offset)
{
    return BISECT(i, log_damage_count(log), log->damage->entries[i].range.next_offset <= offset);
}

const struct log_damage *log_damage_from(const struct log *log, int64_t offset)
{
    size_t index = index_from(log, offset);
    return index < log_damage_count(log) ? log_damage_at(log, index) : NULL;
}

struct damage_entry *damage_list_find(const struct log *log, int64_t offset)
{
    const struct log_damage *range = log_damage_from(log, offset);
    return range != NULL && range->first_offset <= offset
               ? &log->damage->entries[index_from(log, offset)]
               : NULL;
}

bool log_damage_hides_epochs(const struct log *log, int64_t end_offset)
{
    const struct damage_entry *entry = damage_list_find(log, end_offset - 1);
    return entry != NULL && entry->unindexed;
}

bool log_damage_has_unknown_epoch(const struct log *log, int64_t offset)
{
    const struct damage_entry *entry = damage_list_find(log, offset);
    return entry != NULL && entry->header_only && entry->may_lack_epochs &&
           epochs_at(&log->epochs, offset) != epochs_at(&log->epochs, entry->range.next_offset);
}

bool log_damage_refutes_epoch(const struct log *log, int64_t offset, int32_t epoch)
{
    int32_t cached = epochs_at(&log->epochs, offset);
    return log->damage != NULL && !log->damage->may_lack_epochs && cached >= 0 && epoch > cached;
}

struct log_damage_stats log_dir_damage_stats(const struct log_dir *dir)
{
    return dir->damage_stats;
}

bool damage_is_repairing_above(const struct log *log, int64_t offset)
{
    for (size_t i = index_from(log, offset); i < log_damage_count(log); i++) {
        if (log_damage_at(log, i)->state == LOG_DAMAGE_REPAIRING) {
            return true;
        }
    }
    return false;
}

bool damage_hides_timestamps(const struct log *log, const struct segment *segment)
{
    for (size_t i = index_from(log, segment->base_offset);
         i < log_damage_count(log) &&
         log_damage_at(log, i)->segment_base_offset == segment->base_offset;
         i++) {
        if (log->damage->entries[i].unindexed &&
            log_damage_at(log, i)->state != LOG_DAMAGE_NO_COPY) {
            return true;
        }
    }
    return false;
}

bool damage_blocks_producers(const struct log *log)
{
    const struct producers_damage *damage = &log->producers->damage;
    return damage->found &&
           (damage->lacks_snapshot || log_damage_from(log, damage->first_offset) == NULL ||
            log->damage->producers_outdated ||
            damage_is_repairing_above(log, damage->first_offset));
}

bool damage_hides_sequences(const struct log *log, int64_t producer_id, bool is_in_order)
{
    const struct producers_damage *damage = &log->producers->damage;
    for (size_t i = index_from(log, damage->first_offset);
         damage->found && i < log_damage_count(log); i++) {
        const struct log_damage *range = log_damage_at(log, i);
        const struct producer *known = producer_table_find(&log->producers->table, producer_id);
        bool may_be_retry = env_timestamp_ms(log->env) - range->found_ms < PRODUCER_RETRY_MS &&
                            (known == NULL || known->count == 0 ||
                             known->batches[known->count - 1].last_offset < range->first_offset);
        if (range->state == LOG_DAMAGE_SOURCE_UNAVAILABLE && (!is_in_order || may_be_retry)) {
            return true;
        }
        /* The records are intact, so a repair that failed for a read error can still succeed. */
        if (log->damage->entries[i].header_only && may_be_retry) {
            return true;
        }
    }
    return false;
}

/* Returns true until the producer state includes the batches that have been repaired. */
static bool awaits_producers(const struct log *log)
{
    return log->producers->damage.found &&
           (log->damage->producers_outdated || !log->producers_loaded);
}

void damage_list_on_patch(struct log *log, int64_t first_offset, int64_t next_offset)
{
    struct damage_list *list = damage_list_of(log);
    if (!log->producers->damage.found || next_offset <= log->producers->damage.first_offset) {
        return;
    }
    bool extends = awaits_producers(log);
    list->repaired_from =
        extends && list->repaired_from < first_offset ? list->repaired_from : first_offset;
    list->repaired_to =
        extends && list->repaired_to > next_offset ? list->repaired_to : next_offset;
    list->producers_outdated = true;
}

void damage_list_on_replay(struct log *log)
{
    const struct producers_damage *damage = &log->producers->damage;
    /* The truncation has just checked the active segment. */
    for (size_t i = log_segment_index(log, damage->first_offset);
         damage->found && i + 1 < log->segment_count &&
         log->segments[i]->base_offset <= damage->last_offset;
         i++) {
        log_check_segment(log, log->segments[i]->base_offset);
        damage_list_of(log)->awaits_checks = true;
    }
}

int64_t log_reported_stable_offset(const struct log *log, int64_t high_watermark)
{
    int64_t current = log_last_stable_offset(log, high_watermark);
    int64_t saved = log->damage != NULL ? log->damage->stable_offset : 0;
    return saved > current && saved <= high_watermark ? saved : current;
}

void damage_save_stable_offset(struct log *log)
{
    int64_t offset = log_reported_stable_offset(log, log->high_watermark);
    damage_list_of(log)->stable_offset = offset;
}

struct damage_list *damage_list_of(struct log *log)
{
    if (log->damage == NULL) {
        log->damage = mem_zalloc(sizeof *log->damage);
        log->damage->log = log;
        log->damage->timer.fire = log->dir->hooks->repair_step;
        list_init(&log->damage->delayed_tasks);
    }
    return log->damage;
}

void damage_list_free(struct log *log)
{
    if (log->damage != NULL) {
        env_timer_cancel(log->env, &log->damage->timer);
        mem_free(log->damage->check);
        mem_free(log->damage->repeated.items);
        mem_free(log->damage->entries);
        mem_free(log->damage->check_offsets);
        mem_free(log->damage);
    }
}

void damage_schedule(struct log *log)
{
    env_timer_after(log->env, &damage_list_of(log)->timer, 0);
}

void log_check_segment(struct log *log, int64_t offset)
{
    size_t at = log_segment_index(log, offset);
    if (at == log->segment_count) {
        return;
    }
    struct damage_list *list = damage_list_of(log);
    for (size_t i = 0; i < list->check_count; i++) {
        if (log_segment_index(log, list->check_offsets[i]) == at) {
            return;
        }
    }
    *MEM_PUSH(list->check_offsets, list->check_count, list->check_capacity) = offset;
    damage_schedule(log);
}

bool log_check_repeated_batches(struct log *log, const uint8_t *records, size_t size,
                                int64_t *checked_end)
{
    struct damage_list *list = log->damage;
    if (list != NULL &&
        (list->repeated.count > 0 ||
         ARRAY_ANY(entry, list->entries, list->count,
                   entry->range.is_repeated && entry->range.state == LOG_DAMAGE_REPAIRING))) {
        return true;
    }
    size_t found = 0;
    struct batch batch;
    for (size_t at = 0; producers_count(log->producers) > 0 && found < LOG_DAMAGE_MAX &&
                        batch_parse(records + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        const struct producer_batch *original = NULL;
        if (batch.producer_id >= 0 && batch.base_sequence >= 0 && batch.records_count > 0 &&
            batch.base_offset >= MAX(*checked_end, log->assigned)) {
            struct producer_append append = producer_append_of(&batch, NULL);
            (void)producers_check(log->producers, &append, &original);
        }
        if (original != NULL && original->first_offset >= log->local_start &&
            log_segment_index(log, original->first_offset) < log->segment_count) {
            struct offset_list *repeated = &damage_list_of(log)->repeated;
            *MEM_PUSH(repeated->items, repeated->count, repeated->capacity) =
                original->first_offset;
            log_check_segment(log, original->first_offset);
            *checked_end = batch_next_offset(&batch);
            found++;
        }
    }
    return found > 0;
}

void damage_list_delay(struct log *log, struct task *task)
{
    struct damage_list *list = damage_list_of(log);
    list_push(&list->delayed_tasks, &task->delay_node);
    if (!env_timer_armed(&list->timer)) {
        env_timer_after(log->env, &list->timer, DAMAGE_POLL_MS);
    }
}

/* Replaces `removed` entries at `index` with `count` others. */
static void splice_entries(struct damage_list *list, size_t index, size_t removed,
                           const struct damage_entry *entries, size_t count)
{
    size_t tail = list->count - index - removed;
    for (size_t i = removed; i < count; i++) {
        (void)MEM_PUSH(list->entries, list->count, list->capacity);
    }
    list->count = index + count + tail;
    memmove(list->entries + index + count, list->entries + index + removed,
            tail * sizeof *list->entries);
    for (size_t i = 0; i < count; i++) {
        ASSERT(entries[i].range.first_offset < entries[i].range.next_offset);
        list->entries[index + i] = entries[i];
    }
}

static void describe_range(const struct log *log, const struct log_damage *range,
                           struct err_text *text)
{
    if (log_damage_is_unconfirmed(range)) {
        err_set(text,
                "%s has no records with the offsets %" PRId64 " to %" PRId64
                ", and no file shows that compaction removed them",
                log->path, range->first_offset, range->next_offset - 1);
        return;
    }
    if (range->is_repeated) {
        err_set(text,
                "the leader of %s has stored a retry of the batch at offset %" PRId64
                ", and may have skipped the original",
                log->name, range->first_offset);
        return;
    }
    if (range->missing) {
        err_set(text,
                "the segment files of %s with the offsets %" PRId64 " to %" PRId64
                " are missing or incomplete",
                log->path, range->first_offset, range->next_offset - 1);
        return;
    }
    err_set(text,
            "%s/%020" PRId64 ".log is corrupt at offset %" PRId64 ": %" PRId64
            " bytes at position %" PRId64 " should hold the offsets up to %" PRId64,
            log->path, range->segment_base_offset, range->first_offset, range->size,
            range->position, range->next_offset - 1);
}

static bool is_new(const struct log *log, const struct log_damage *range)
{
    const struct log_damage *listed = log_damage_from(log, range->first_offset);
    return range->next_offset > range->first_offset && range->next_offset > log->local_start &&
           (listed == NULL || listed->first_offset >= range->next_offset);
}

/* Deleted records need no repair, but the quorum can delete the rest of their segment. */
static void note_deleted_damage(struct log *log, const struct log_damage *range)
{
    if (log->commit_worker == ENV_WORKER_META && log->owner.events->damaged != NULL &&
        range->next_offset <= log->local_start) {
        damage_list_of(log)->deleted_end = range->next_offset;
        log_notify_owner(log, LOG_EVENT_DAMAGED);
    }
}

bool log_has_deleted_damage(const struct log *log)
{
    return log->damage != NULL && log->segment_count > 0 &&
           log->segments[0]->base_offset < log->damage->deleted_end;
}

static bool may_be_intact(const struct log_damage *range)
{
    return log_damage_is_unconfirmed(range) || range->is_repeated;
}

static void add_entry(struct log *log, const struct damage_entry *found)
{
    struct damage_entry entry = *found;
    entry.range.state = LOG_DAMAGE_REPAIRING;
    entry.range.precedes_segment =
        log_segment_by_base(log, entry.range.next_offset) < log->segment_count;
    entry.range.found_ms = env_timestamp_ms(log->env);
    splice_entries(damage_list_of(log), index_from(log, entry.range.first_offset), 0, &entry, 1);
    log->dir->damage_stats.found += !may_be_intact(&entry.range);
    /* Nothing else in this segment may be served without a check either. */
    size_t at = log_segment_index(log, entry.range.first_offset);
    ASSERT(at < log->segment_count);
    position_cache_drop_before(&log->positions, log->segments[at]->end_offset);
    checked_spans_clear(&log->segments[at]->checked);
    arbiter_cancel_yielding(log, ACCESS_PATCH); /* A compaction must not read the range. */
    log_notify_owner(log, LOG_EVENT_DAMAGED);
}

enum err damage_list_report(struct log *log, const struct damage_findings *findings,
                            struct err_text *text)
{
    int added = 0;
    for (size_t i = 0; i < findings->count; i++) {
        struct err_text description;
        note_deleted_damage(log, &findings->entries[i].range);
        if (!is_new(log, &findings->entries[i].range)) {
            continue;
        }
        describe_range(log, &findings->entries[i].range, &description);
        bool is_unconfirmed = may_be_intact(&findings->entries[i].range);
        bool has_cause = i == 0 && !findings->entries[i].range.missing && !is_unconfirmed;
        err_set(text, "%s%s%s", description.text, has_cause ? "; " : "",
                has_cause ? findings->cause->text : "");
        if (log->owner.events->damaged == NULL) {
            log_fail(log, ERR_CORRUPT, text);
            return ERR_CORRUPT;
        }
        if (log_damage_count(log) >= LOG_DAMAGE_MAX) {
            return ERR_IO;
        }
        add_entry(log, &findings->entries[i]);
        if (++added <= LOGGED_RANGES_MAX) {
            log_report(log, is_unconfirmed ? LOGGER_INFO : LOGGER_WARN, "%s. %s", text->text,
                       is_unconfirmed ? "Asking the other replicas"
                                      : "The other offsets stay available. Check the disk");
        }
    }
    return ERR_NONE;
}

/* Keeps retention from judging a segment by its intact batches alone, which may be the older ones.
 */
static void mark_unindexed_segments(struct log *log)
{
    for (size_t i = 0; i < log->segment_count; i++) {
        log->segments[i]->lacks_timestamps = log->segments[i]->has_unlisted_damage;
    }
    for (size_t i = 0; i < log_damage_count(log); i++) {
        size_t at = log_segment_index(log, log_damage_at(log, i)->first_offset);
        if (log->damage->entries[i].unindexed && at < log->segment_count) {
            log->segments[at]->lacks_timestamps = true;
        }
    }
}

void damage_list_adopt(struct log *log, const struct damage_findings *findings)
{
    struct err_text text;
    (void)damage_list_report(log, findings, &text); /* A read finds a range that did not fit. */
    for (size_t i = 0; i < findings->count; i++) {
        const struct log_damage *found = &findings->entries[i].range;
        size_t at = log_segment_index(log, found->first_offset);
        if (is_new(log, found) && at < log->segment_count) {
            log->segments[at]->has_unlisted_damage = true;
        }
        for (size_t k = index_from(log, found->first_offset);
             k < log_damage_count(log) && log_damage_at(log, k)->first_offset < found->next_offset;
             k++) {
            log->damage->entries[k].unindexed = true;
            log->damage->may_lack_epochs |= findings->may_lack_epochs;
            log->damage->entries[k].may_lack_epochs = log->damage->may_lack_epochs;
        }
    }
    mark_unindexed_segments(log);
    const struct producers_damage *replayed = &log->producers->damage;
    if (replayed->found && damage_list_find(log, replayed->first_offset) == NULL) {
        log_check_segment(log, replayed->first_offset);
    }
}

void damage_list_replace(struct log *log, const struct log_damage *range,
                         const struct damage_entry *rest, size_t count, int64_t shift_bytes)
{
    struct damage_list *list = log->damage;
    size_t index = index_from(log, range->first_offset);
    for (size_t i = index; i < list->count; i++) {
        struct log_damage *later = &list->entries[i].range;
        later->position +=
            later->segment_base_offset == range->segment_base_offset ? shift_bytes : 0;
    }
    const struct damage_entry *listed = damage_list_find(log, range->first_offset);
    if (listed == NULL) {
        return;
    }
    /* A truncation may have shortened the range during the repair. */
    int64_t end_offset = listed->range.next_offset;
    while (count > 0 && rest[count - 1].range.first_offset >= end_offset) {
        count--;
    }
    splice_entries(list, index, 1, rest, count);
    mark_unindexed_segments(log);
    log_report_change(log);
    if (count > 0 && list->entries[index + count - 1].range.next_offset > end_offset) {
        list->entries[index + count - 1].range.next_offset = end_offset;
    }
}

void damage_list_remove(struct log *log, int64_t from, int64_t to)
{
    size_t first = index_from(log, from);
    if (first == log_damage_count(log)) {
        return;
    }
    struct log_damage *range = &log->damage->entries[first].range;
    if (range->first_offset < from && range->next_offset <= to) {
        range->next_offset = from;
        first++;
    }
    size_t end = index_from(log, to);
    splice_entries(log->damage, first, end > first ? end - first : 0, NULL, 0);
    mark_unindexed_segments(log);
    log_report_change(log);
    damage_schedule(log);
}

void log_damage_accept_gap(struct log *log, int64_t offset)
{
    const struct damage_entry *entry = damage_list_find(log, offset);
    ASSERT(entry != NULL && log_damage_is_unconfirmed(&entry->range));
    damage_list_remove(log, entry->range.first_offset, entry->range.next_offset);
}

bool damage_has_unconfirmed_gap(const struct log *log)
{
    return log->damage != NULL && ARRAY_ANY(entry, log->damage->entries, log->damage->count,
                                            log_damage_is_unconfirmed(&entry->range));
}

struct damage_file_task {
    struct task task;
    int64_t base_offset;
};

static void damage_file_run(struct task *task, struct env_fs *fs)
{
    struct damage_file_task *t = CONTAINER_OF(task, struct damage_file_task, task);
    AUTO_FREE char *path = segment_path(task->path, t->base_offset, DAMAGE_FILE_SUFFIX);
    task->error = file_put(fs, path, NULL, 0, false, &task->text);
    if (task->error == ERR_NONE) {
        task->error = env_fs_sync_dir(fs, task->path, &task->text);
    }
}

static void damage_file_finished(struct task *task)
{
    if (task->error == ERR_IO) {
        log_fail(task->log, task->error, &task->text);
    } else if (task->error != ERR_NONE) {
        log_report(task->log, LOGGER_WARN,
                   "after a restart, the damage in %s is listed only when it is next read: %s",
                   task->log->name, task->text.text);
    }
}

void log_damage_set_state(struct log *log, int64_t offset, enum log_damage_state state)
{
    static const struct task_ops damage_file_ops = {damage_file_run, damage_file_finished, NULL};
    struct damage_entry *entry = damage_list_find(log, offset);
    if (entry == NULL || entry->range.state == state) {
        return;
    }
    if (entry->range.state == LOG_DAMAGE_REPAIRING && !log_damage_is_unconfirmed(&entry->range) &&
        arbiter_admits(log, ACCESS_SMALL_FILE, NULL)) {
        struct damage_file_task *task = task_new(sizeof *task, log->dir, log, &damage_file_ops);
        task->base_offset = entry->range.segment_base_offset;
        arbiter_submit(&task->task, ACCESS_SMALL_FILE, NULL, log_queue(log, LOG_QUEUE_BULK));
    }
    entry->range.state = state;
    damage_schedule(log);
}

enum err damage_read_error(const struct log *log, const struct log_damage *range,
                           struct err_text *text)
{
    static const enum err errors[] = {[LOG_DAMAGE_REPAIRING] = ERR_BUSY,
                                      [LOG_DAMAGE_SOURCE_UNAVAILABLE] = ERR_IO,
                                      [LOG_DAMAGE_NO_COPY] = ERR_CORRUPT};
    describe_range(log, range, text);
    /* As in Kafka, a failed read is a storage error, which clients retry. */
    bool unreadable = log->damage->entries[index_from(log, range->first_offset)].unreadable;
    return unreadable && range->state == LOG_DAMAGE_NO_COPY ? ERR_IO : errors[range->state];
}

enum err damage_list_check_read(const struct log *log, const struct segment *segment,
                                struct log_read *read, int64_t *limit_offset)
{
    const struct producers_damage *replayed = &log->producers->damage;
    bool is_unchecked = log->damage != NULL && log->damage->awaits_checks && read->for_consumer &&
                        segment->end_offset > replayed->first_offset &&
                        segment->base_offset <= replayed->last_offset;
    if (segment->access == ACCESS_REWRITE || is_unchecked) {
        return ERR_FAIL(&read->text, ERR_BUSY, "segment %" PRId64 " of %s is being repaired",
                        segment->base_offset, log->name);
    }
    /* The offset may lie in a gap before the segment. */
    int64_t offset = MAX(read->offset, segment->base_offset);
    if (log->damage != NULL && read->for_consumer && awaits_producers(log) &&
        offset < log->damage->repaired_to) {
        if (offset >= log->damage->repaired_from) {
            return ERR_FAIL(&read->text, ERR_BUSY, "the transactions of %s are being rebuilt",
                            log->name);
        }
        *limit_offset = MIN(*limit_offset, log->damage->repaired_from);
    }
    const struct log_damage *range = log_damage_from(log, offset);
    if (range != NULL && range->first_offset <= offset) {
        read->damage_end_offset = range->next_offset;
        return damage_read_error(log, range, &read->text);
    }
    if (range != NULL && range->segment_base_offset == segment->base_offset &&
        range->first_offset < *limit_offset) {
        *limit_offset = range->first_offset;
    }
    return ERR_NONE;
}
