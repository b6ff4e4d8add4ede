/* Decides where a tiered log starts, and which remote segments are obsolete.
 *
 * Happy path: retention.ms and retention.bytes advance the leader's log start offset past whole
 * remote segments. A segment below that offset is obsolete, as is every segment of a topic that was
 * deleted or is no longer tiered (an orphan). Its objects stay until no restore point and no
 * borrower needs them either.
 *
 * Failure modes:
 * - A predecessor has deleted segments above this leader's log start offset, which moves past them.
 *   That needs a record of the deletion. A gap alone proves nothing, and reads of it fail.
 * - Segments of another lineage remain until they expire or the log start offset passes them, as in
 *   Kafka, because another unclean election may need them. A leader never judges later epochs.
 * - An unfinished upload may still be running on a replaced leader. It is deleted once that broker
 *   must have noticed, and other segments hold its records: if it finished just before the
 *   deletion, replicas could otherwise rely on it.
 *
 * Source: KIP-405, KIP-950; Kafka's RLMExpirationTask. */
#include "broker/tier/plan/plan.h"

/* Returns the offset after the segment's last record in the replica's lineage, or -1 if the segment
 * has none at or above the log start offset. Where the log has lost its leader epochs, all segments
 * count. */
static int64_t useful_end(const struct tier_view *view, const struct remote_segment *segment)
{
    struct remote_lineage lineage = view->log.lineage;
    int64_t known_from =
        lineage.epochs->count > 0 ? lineage.epochs->entries[0].start_offset : lineage.end_offset;
    int64_t end = segment->end_offset < known_from ? segment->end_offset + 1
                                                   : remote_segment_valid_end(segment, lineage);
    return end > segment->start_offset && end > view->log.start ? end : -1;
}

/* Visits the finished segments that each add records to the replica's log, in offset order. */
struct segment_walk {
    const struct tier_view *view;
    size_t next;
    const struct remote_segment *segment;
    int64_t end; /* The useful_end() of `segment`; -1 before the first. */
    /* Its size, or 0 if it overlaps the previous one, so that no record counts twice. */
    int64_t counted_bytes;
};

static bool walk_next(struct segment_walk *walk)
{
    const struct remote_log *remote = walk->view->remote;
    while (walk->next < remote->segment_count) {
        const struct remote_segment *segment = remote->segments[walk->next++];
        int64_t end = segment->state == REMOTE_COPY_FINISHED ? useful_end(walk->view, segment) : -1;
        if (end > walk->end) {
            bool is_whole = segment->start_offset >= walk->end && end > segment->end_offset;
            walk->counted_bytes = is_whole ? segment->size_bytes : 0;
            walk->segment = segment;
            walk->end = end;
            return true;
        }
    }
    return false;
}

struct remote_summary retention_summarize(const struct tier_view *view)
{
    struct remote_summary summary = view->summary;
    struct segment_walk walk = {.view = view, .end = -1};
    summary.bytes = 0;
    summary.segments = 0;
    while (walk_next(&walk)) {
        summary.bytes += walk.segment->size_bytes;
        summary.segments++;
    }
    summary.end_offset = walk.end;
    summary.covered_end =
        remote_log_covered_end(view->remote, view->log.lineage, view->log.local_start);
    return summary;
}

/* A gap between stored records is an error that an operator must look into, unless disabling can
 * explain it: a replica that was down at the time lacks the records between its own local log and
 * the leader's. */
int64_t retention_deleted_end(const struct tier_view *view)
{
    if (view->log.config->tiered && view->log.may_lack_segments) {
        return 0; /* The gap may be a loss that the other replicas can repair. */
    }
    bool skips_gaps = view->log.config->remote_delete_on_disable;
    int64_t deleted_end = remote_log_deleted_end(view->remote, view->log.lineage);
    int64_t local_start = view->log.local_start;
    int64_t result = 0;
    int64_t stored_end = -1;
    struct segment_walk walk = {.view = view, .end = -1};
    for (bool is_remote = true; is_remote; stored_end = walk.end) {
        is_remote = walk_next(&walk) && walk.segment->start_offset < local_start;
        int64_t gap_end = is_remote ? walk.segment->start_offset : local_start;
        if (stored_end < 0) {
            result = gap_end < deleted_end ? gap_end : deleted_end;
        } else if (skips_gaps && gap_end > stored_end && gap_end <= deleted_end) {
            result = gap_end;
        }
        skips_gaps &= !is_remote || walk.segment->is_recorded;
    }
    return result;
}

static bool has_expired(const struct tier_view *view, const struct remote_segment *segment)
{
    const struct log_config *config = view->log.config;
    int64_t now_ms = view->expiry_ms;
    return config->cleanup_delete && config->retention_ms >= 0 && config->retention_ms < now_ms &&
           segment->max_timestamp_ms < now_ms - config->retention_ms;
}

/* Returns by how much the remote and the local segments together exceed retention.bytes. */
static int64_t excess_bytes(const struct tier_view *view)
{
    const struct log_config *config = view->log.config;
    if (!config->cleanup_delete || config->retention_bytes < 0) {
        return 0;
    }
    int64_t bytes = 0;
    struct segment_walk walk = {.view = view, .end = -1};
    while (walk_next(&walk)) {
        bytes += walk.counted_bytes;
    }
    struct log_segment_info local;
    if (view_describe_local(view, walk.end, &local)) {
        bytes += local.later_bytes + (local.base_offset >= walk.end ? local.bytes : 0);
    }
    return bytes - config->retention_bytes;
}

int64_t retention_plan_start(const struct tier_view *view, int64_t local_expired_end)
{
    int64_t deleted_end = retention_deleted_end(view);
    int64_t unexpired = MAX(view->log.start, deleted_end);
    int64_t local_start = view->log.local_start;
    int64_t excess = excess_bytes(view);
    struct segment_walk walk = {.view = view, .end = -1};
    while (walk_next(&walk) && walk.end <= view->log.high_watermark) {
        bool skips_local_records =
            walk.segment->start_offset > unexpired && walk.segment->start_offset > local_start;
        bool exceeds_size = excess > 0 && excess >= walk.counted_bytes;
        if (skips_local_records || !(exceeds_size || has_expired(view, walk.segment))) {
            break;
        }
        excess -= walk.counted_bytes;
        unexpired = walk.end > unexpired ? walk.end : unexpired;
    }
    /* Expired records need no copy, so an outage of the store does not keep them (KAFKA-19952). */
    if (unexpired >= local_start) {
        unexpired = MAX(unexpired, local_expired_end);
    }
    return unexpired;
}

static const struct unfinished_upload *find_unfinished(const struct tier_view *view,
                                                       const struct uuid *id)
{
    return ARRAY_FIND(item, view->unfinished, view->unfinished_count, uuid_equal(&item->id, id));
}

bool retention_is_obsolete(const struct tier_view *view, const struct remote_segment *segment)
{
    ASSERT(view->may_delete);
    if (segment->state == REMOTE_DELETE_STARTED) {
        return true;
    }
    bool may_still_finish = true;
    if (segment->state == REMOTE_COPY_STARTED) {
        const struct unfinished_upload *upload = find_unfinished(view, &segment->id);
        if (upload == NULL || view->now_ms - upload->since_ms < TIER_TRANSIT_MS) {
            return false;
        }
        /* A COPY_SEGMENT_FINISHED whose write timed out may yet be committed, and local retention
         * would then act on it. Only the commit of a later record rules that out. */
        may_still_finish = segment->broker_id != view->broker_id ||
                           view->committed_write_ms - upload->since_ms < TIER_TRANSIT_MS;
    }
    if (!tier_mode_has_replica(view->mode)) {
        return true;
    }
    if (segment->epochs[segment->epoch_count - 1].epoch > view->leader_epoch) {
        return false;
    }
    int64_t start = view->log.start;
    if (segment->state == REMOTE_COPY_FINISHED && chain_protects(view, segment)) {
        return false;
    }
    if (segment->state == REMOTE_COPY_FINISHED) {
        return segment->end_offset < start || chain_is_outdated_segment(view, segment) ||
               borrowing_has_own_segment(view->remote, segment) ||
               (has_expired(view, segment) && useful_end(view, segment) < 0);
    }
    /* The local log counts if no other copy is going to be made, or if this one cannot finish
     * any more. Failed attempts must not pile up. */
    bool counts_local = view->log.config->remote_copy_disabled || !may_still_finish;
    return remote_segment_is_redundant(view->remote, segment, view->log.lineage, start,
                                       counts_local ? view->log.local_start : INT64_MAX);
}

bool retention_is_referenced(const struct tier_view *view, const struct remote_segment *segment)
{
    /* A point names an unfinished upload only if the metadata has lost the record of its end, as
     * after a revert to a snapshot. Failed uploads must not pile up where no point can be read. */
    bool is_needed = view->description.is_tracked &&
                     view->description.needs(view->description.points, &segment->id);
    bool is_lent = borrowing_is_lent(view->lent, segment);
    bool is_unknown = tier_mode_has_replica(view->mode) && !view->description.knows_needed;
    bool is_exempt = segment->state == REMOTE_COPY_STARTED && view->description.is_unlisted;
    return is_needed || is_lent || (is_unknown && !is_exempt);
}
