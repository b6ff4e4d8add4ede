/* The store has only committed records, so it ranks like a replica whose high watermark is its end
 * offset (KIP-966; controller/partitions/unclean_recovery.c).
 *
 * Happy path: the log is a prefix of the stored copy, and is extended.
 *
 * Failure modes:
 * - A leader has appended without the stored records, because the store was down. That loss is
 *   final, because clients have seen the new records.
 * - The leader has already been replaced. Its log must not get later epochs than its own.
 * - The logs have diverged. The leader epochs give their common prefix (KIP-279).
 * - One of them was compacted beyond that prefix. The store may then lack the tombstones for the
 *   log's records, or the log may lack records that its own tail had replaced. */
#include "broker/backup/restore/comparison.h"

#include "broker/log/format/format.h"
#include "common/wire/messages/backup_description.h"

struct stored_lineage {
    int32_t last_epoch; /* -1 without records. */
    int64_t shared_end; /* The offset after the last record that the log also has, or -1. */
};

static struct stored_lineage trace_lineage(const struct compared_log *log,
                                           const struct backup_partition *stored)
{
    struct stored_lineage lineage = {-1, -1};
    FOR_EACH_ITEM(segment, stored->segments) {
        int64_t end = segment->valid_end;
        for (int32_t i = segment->epochs.count; i-- > 0;) {
            const struct backup_partition_epoch *entry = &segment->epochs.items[i];
            if (entry->offset >= end) {
                continue;
            }
            int64_t shared_end = -1;
            epochs_end_of(log->epochs, entry->leader_epoch, log->end_offset, &(int32_t){0},
                          &shared_end);
            shared_end = MIN(shared_end, end);
            if (shared_end > MAX(entry->offset, log->start_offset) &&
                epochs_at(log->epochs, shared_end - 1) == entry->leader_epoch) {
                lineage.shared_end = MAX(lineage.shared_end, shared_end);
            }
            lineage.last_epoch = MAX(lineage.last_epoch, entry->leader_epoch);
            end = entry->offset;
        }
    }
    return lineage;
}

static bool is_store_better(const struct compared_log *log, const struct backup_partition *stored,
                            int32_t stored_epoch)
{
    int32_t last_epoch =
        log->end_offset > log->start_offset ? epochs_at(log->epochs, log->end_offset - 1) : -1;
    if (stored->end_offset <= log->start_offset || last_epoch > stored->leader_epoch) {
        return false;
    }
    return stored->end_offset > log->end_offset || (last_epoch >= 0 && stored_epoch > last_epoch);
}

struct comparison comparison_judge(const struct compared_log *log,
                                   const struct backup_partition *stored)
{
    ASSERT(log->start_offset <= log->end_offset);
    if (stored->leader_epoch > log->leader_epoch) {
        return (struct comparison){COMPARISON_KEEP, log->end_offset};
    }
    struct stored_lineage lineage = trace_lineage(log, stored);
    int64_t shared_end = lineage.shared_end;
    ASSERT(shared_end <= log->end_offset);
    if (!is_store_better(log, stored, lineage.last_epoch)) {
        bool is_equal = shared_end == log->end_offset && shared_end == stored->end_offset;
        return (struct comparison){is_equal ? COMPARISON_EQUAL : COMPARISON_KEEP, log->end_offset};
    }
    bool has_missed_compaction = stored->mapped_offset > MAX(shared_end, log->clean_offset);
    if (shared_end > stored->log_start_offset && shared_end >= log->mapped_offset &&
        !has_missed_compaction) {
        return (struct comparison){COMPARISON_EXTEND, shared_end};
    }
    /* A compacted copy that ends early lacks keys for which the log has at least an old value. */
    bool is_empty = log->start_offset == log->end_offset;
    if (stored->end_offset < stored->mapped_offset && !is_empty) {
        return (struct comparison){COMPARISON_KEEP, log->end_offset};
    }
    /* Deleted records must not return, but an unrelated log's start offset means nothing. */
    int64_t deleted_end = is_empty || shared_end >= 0 ? log->start_offset : 0;
    return (struct comparison){COMPARISON_REPLACE, MAX(deleted_end, stored->log_start_offset)};
}
