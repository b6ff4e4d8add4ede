/* Recovers the leader epochs of remote records from the remote log metadata.
 *
 * A log that has lost its leader-epoch-checkpoint rebuilds only the epochs of its local segments.
 * Without the earlier ones, no remote segment belongs to its lineage, and none can be read. The log
 * also lacks the epochs that begin in damaged batches, whose repair may need a remote segment.
 *
 * An epoch starts at the same offset in every log that has it, so only the choice of the previous
 * epoch is open. The highest one is right unless an unclean election has discarded its records.
 *
 * Known limit: an epoch that begins and ends within the damage is such a guess. The broker warns
 * of it, and may not make it after a second restart. */
#include "broker/log/log.h"
#include "broker/log/repair/damage.h"
#include "broker/tier/tier_internal.h"

enum { EPOCHS_PER_REVIEW = 100, RETRY_MS = 1000 };

static int32_t epoch_at(const struct remote_segment *segment, int64_t offset)
{
    int32_t i = segment->epoch_count - 1;
    while (i > 0 && segment->epochs[i].start_offset > offset) {
        i--;
    }
    return segment->epochs[i].epoch;
}

static bool is_better(const struct remote_segment *segment, const struct remote_segment *best)
{
    return remote_segment_is_damaged(segment) == remote_segment_is_damaged(best)
               ? segment->end_offset < best->end_offset
               : remote_segment_is_damaged(best);
}

const struct remote_segment *tier_guess_segment(const struct remote_log *remote, int64_t offset,
                                                int32_t max_epoch)
{
    const struct remote_segment *best = NULL;
    int32_t best_epoch = -1;
    for (size_t i = 0; i < remote->segment_count; i++) {
        const struct remote_segment *segment = remote->segments[i];
        if (segment->state != REMOTE_COPY_FINISHED || segment->start_offset > offset ||
            segment->end_offset < offset) {
            continue;
        }
        int32_t epoch = epoch_at(segment, offset);
        if (epoch <= max_epoch && (best == NULL || epoch > best_epoch ||
                                   (epoch == best_epoch && is_better(segment, best)))) {
            best = segment;
            best_epoch = epoch;
        }
    }
    return best;
}

/* Returns the first remote offset of the epoch. */
static int64_t start_of_epoch(const struct remote_log *remote, int32_t epoch)
{
    int64_t start_offset = INT64_MAX;
    for (size_t i = 0; i < remote->segment_count; i++) {
        const struct remote_segment *segment = remote->segments[i];
        for (int32_t k = 0; k < segment->epoch_count; k++) {
            if (segment->epochs[k].epoch == epoch &&
                segment->epochs[k].start_offset < start_offset) {
                start_offset = segment->epochs[k].start_offset;
            }
        }
    }
    return start_offset;
}

/* Returns the highest epoch up to `max_epoch` that a finished segment has at `offset`, or -1. */
static int32_t highest_epoch_at(const struct remote_log *remote, int64_t offset, int32_t max_epoch)
{
    const struct remote_segment *segment = tier_guess_segment(remote, offset, max_epoch);
    return segment != NULL ? epoch_at(segment, offset) : -1;
}

/* Returns the first intact offset from `offset` on, or the start of the next epoch if that is
 * lower. */
static int64_t next_known_offset(const struct log *log, int64_t offset)
{
    const struct epochs *known = log_leader_epochs(log);
    size_t next = BISECT(i, known->count, known->entries[i].start_offset <= offset);
    const struct log_damage *range = log_damage_from(log, offset);
    while (range != NULL && range->first_offset <= offset) {
        offset = range->next_offset;
        range = log_damage_from(log, offset);
    }
    return next < known->count ? MIN(offset, known->entries[next].start_offset) : offset;
}

/* Returns the highest remote epoch that may begin at `offset` and end by `known_offset`, or -1. An
 * epoch that also covers an adjacent offset belongs to another lineage. */
static int32_t guess_enclosed_epoch(const struct tiered_partition *partition, int64_t offset,
                                    int64_t known_offset)
{
    const struct log *log = partition->log;
    const struct remote_log *remote = partition->remote;
    int32_t previous_epoch = log_epoch_at(log, offset);
    for (int32_t epoch = highest_epoch_at(remote, offset, log_epoch_at(log, known_offset));
         epoch > previous_epoch; epoch = highest_epoch_at(remote, offset, epoch - 1)) {
        if (!log_damage_refutes_epoch(log, offset, epoch) &&
            highest_epoch_at(remote, known_offset, epoch) != epoch &&
            (previous_epoch < 0 || highest_epoch_at(remote, offset - 1, epoch) != epoch)) {
            return epoch;
        }
    }
    return -1;
}

enum err tiered_partition_recover_epoch(struct tiered_partition *partition, int64_t offset,
                                        bool may_guess)
{
    struct log *log = partition->log;
    int64_t known_offset = next_known_offset(log, offset);
    int32_t epoch = log_epoch_at(log, known_offset);
    bool is_certain = highest_epoch_at(partition->remote, offset, epoch) == epoch;
    if (!is_certain) {
        epoch = may_guess ? guess_enclosed_epoch(partition, offset, known_offset) : -1;
    }
    if (offset < log_local_start(log) || epoch <= log_epoch_at(log, offset)) {
        return ERR_NOT_FOUND;
    }
    if (!partition->is_synced || !log_insert_epoch(log, epoch, offset)) {
        return ERR_BUSY;
    }
    tier_log_line(
        partition, LOGGER_WARN,
        "leader-epoch-checkpoint lacked the leader epoch of the damaged offset %lld; using epoch "
        "%d from the remote log metadata%s",
        (long long)offset, epoch,
        is_certain ? ""
                   : ". If an unclean election discarded that epoch, check the repaired records");
    tiered_partition_wake(partition);
    return ERR_NONE;
}

/* Returns true if a repair may still reveal an epoch below `offset`, which would limit the earlier
 * epochs. */
static bool awaits_repair_below(const struct log *log, int64_t offset)
{
    const struct log_damage *range = log_damage_from(log, log_local_start(log));
    return offset > log_local_start(log) && range != NULL && range->first_offset < offset &&
           range->state != LOG_DAMAGE_NO_COPY;
}

bool tier_recover_epochs(struct tiered_partition *partition)
{
    struct log *log = partition->log;
    for (int i = 0; i < EPOCHS_PER_REVIEW; i++) {
        const struct epochs *known = log_leader_epochs(log);
        struct epoch_entry first = {INT32_MAX, log_local_start(log)};
        first = known->count > 0 ? known->entries[0] : first;
        int64_t end_offset = MIN(first.start_offset, log_local_start(log));
        if (end_offset <= log_start(log)) {
            return true;
        }
        int32_t epoch = highest_epoch_at(partition->remote, end_offset - 1, first.epoch);
        int64_t start_offset = start_of_epoch(partition->remote, epoch);
        if (epoch < 0 || start_offset >= end_offset) {
            return true;
        }
        if (awaits_repair_below(log, first.start_offset) ||
            !log_insert_epoch(log, epoch, start_offset)) {
            tiered_partition_wake_at(partition, env_now_ms(partition->tier->env) + RETRY_MS);
            return false;
        }
        tier_log_line(partition, i == 0 ? LOGGER_WARN : LOGGER_DEBUG,
                      "recovering the leader epochs below offset %lld, which "
                      "leader-epoch-checkpoint lacked, from the remote log metadata",
                      (long long)end_offset);
    }
    tiered_partition_wake(partition);
    return false;
}

bool tiered_partition_ensure_epochs(struct tiered_partition *partition)
{
    const struct log *log = partition->log;
    if (log_start(log) >= log_local_start(log) || log_epoch_at(log, log_start(log)) >= 0) {
        return true;
    }
    return partition->is_synced && remote_log_is_loaded(partition->remote) &&
           tier_recover_epochs(partition);
}
