/* Recovers the leader epochs of remote records from the remote log metadata.
 *
 * A log that has lost its leader-epoch-checkpoint rebuilds only the epochs of its local segments.
 * Without the earlier ones, no remote segment belongs to its lineage, and none can be read.
 *
 * An epoch starts at the same offset in every log that has it, so only the choice of the previous
 * epoch is open. The highest one is right unless an unclean election has discarded its records. */
#include "broker/log/log.h"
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

void tier_recover_epochs(struct tiered_partition *partition)
{
    struct log *log = partition->log;
    for (int i = 0; i < EPOCHS_PER_REVIEW; i++) {
        const struct epochs *known = log_leader_epochs(log);
        struct epoch_entry first = {INT32_MAX, log_local_start(log)};
        first = known->count > 0 ? known->entries[0] : first;
        if (first.start_offset <= log_start(log) || first.start_offset > log_local_start(log)) {
            return;
        }
        const struct remote_segment *segment =
            tier_guess_segment(partition->remote, first.start_offset - 1, first.epoch);
        int32_t epoch = segment != NULL ? epoch_at(segment, first.start_offset - 1) : -1;
        int64_t start_offset = start_of_epoch(partition->remote, epoch);
        if (epoch < 0 || start_offset >= first.start_offset ||
            !log_insert_epoch(log, epoch, start_offset)) {
            return;
        }
        tier_log_line(partition, i == 0 ? LOGGER_WARN : LOGGER_DEBUG,
                      "recovering the leader epochs below offset %lld, which "
                      "leader-epoch-checkpoint lacked, from the remote log metadata",
                      (long long)first.start_offset);
    }
    tiered_partition_wake(partition);
}
