/* Recovers the leader epochs of remote records from the remote log metadata.
 *
 * A log that has lost its leader-epoch-checkpoint rebuilds only the epochs of its local segments.
 * Without the earlier ones, no remote segment belongs to its lineage, and none can be read. It also
 * misses the epochs that begin in damaged batches, whose repair may need a remote segment.
 *
 * An epoch starts at the same offset in every log that has it, so only the choice of the previous
 * epoch is open. The highest one is right unless an unclean election has discarded its records. */
#include "broker/log/log.h"
#include "broker/log/repair/damage.h"
#include "broker/tier/tier_internal.h"

enum { EPOCHS_PER_REVIEW = 100 };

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

static bool has_epoch_at(const struct remote_log *remote, int32_t epoch, int64_t offset)
{
    const struct remote_segment *segment = tier_guess_segment(remote, offset, epoch);
    return segment != NULL && epoch_at(segment, offset) == epoch;
}

/* Returns the first offset from `offset` on that is in no damaged range. */
static int64_t skip_damaged_ranges(const struct log *log, int64_t offset)
{
    const struct log_damage *range = log_damage_from(log, offset);
    while (range != NULL && range->first_offset <= offset) {
        offset = range->next_offset;
        range = log_damage_from(log, offset);
    }
    return offset;
}

enum err tiered_partition_recover_epoch(struct tiered_partition *partition, int64_t offset,
                                        bool may_guess)
{
    struct log *log = partition->log;
    const struct remote_log *remote = partition->remote;
    int64_t intact_offset = skip_damaged_ranges(log, offset);
    int32_t previous_epoch = log_epoch_at(log, offset);
    int32_t next_epoch = log_epoch_at(log, intact_offset);
    const struct remote_segment *segment = tier_guess_segment(remote, offset, next_epoch);
    int32_t epoch = segment != NULL ? epoch_at(segment, offset) : -1;
    /* An epoch that also has the offset of an intact neighbour belongs to another lineage. */
    bool is_plausible = !log_damage_refutes_epoch(log, offset, epoch) &&
                        !has_epoch_at(remote, epoch, intact_offset) &&
                        (previous_epoch < 0 || !has_epoch_at(remote, epoch, offset - 1));
    if (epoch <= previous_epoch || (epoch < next_epoch && !(may_guess && is_plausible))) {
        return ERR_NOT_FOUND;
    }
    if (!partition->is_synced || !log_insert_epoch(log, epoch, offset)) {
        return ERR_BUSY;
    }
    tier_log_line(partition, LOGGER_WARN,
                  "recovered leader epoch %d of the damaged offset %lld, which "
                  "leader-epoch-checkpoint lacked, from the remote log metadata",
                  epoch, (long long)offset);
    tiered_partition_wake(partition);
    return ERR_NONE;
}

/* Returns true if a repair may yet show an epoch below `offset`, which would narrow the choice. */
static bool awaits_repair_below(const struct log *log, int64_t offset)
{
    const struct log_damage *range = log_damage_from(log, log_local_start(log));
    return offset > log_local_start(log) && range != NULL && range->first_offset < offset &&
           range->state == LOG_DAMAGE_REPAIRING;
}

void tier_recover_epochs(struct tiered_partition *partition)
{
    struct log *log = partition->log;
    for (int i = 0; i < EPOCHS_PER_REVIEW; i++) {
        const struct epochs *known = log_leader_epochs(log);
        struct epoch_entry first = {INT32_MAX, log_local_start(log)};
        first = known->count > 0 ? known->entries[0] : first;
        int64_t end_offset = MIN(first.start_offset, log_local_start(log));
        if (end_offset <= log_start(log) || awaits_repair_below(log, first.start_offset)) {
            return;
        }
        const struct remote_segment *segment =
            tier_guess_segment(partition->remote, end_offset - 1, first.epoch);
        int32_t epoch = segment != NULL ? epoch_at(segment, end_offset - 1) : -1;
        int64_t start_offset = start_of_epoch(partition->remote, epoch);
        if (epoch < 0 || start_offset >= end_offset ||
            !log_insert_epoch(log, epoch, start_offset)) {
            return;
        }
        tier_log_line(partition, i == 0 ? LOGGER_WARN : LOGGER_DEBUG,
                      "recovering the leader epochs below offset %lld, which "
                      "leader-epoch-checkpoint lacked, from the remote log metadata",
                      (long long)end_offset);
    }
    tiered_partition_wake(partition);
}
