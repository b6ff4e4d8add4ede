/* Plans a partition's uploads and deletions.
 *
 * Happy path: a leader uploads the first closed and stable segment that is not safely stored, once
 * it has reached the copy lag. For a mirrored log, chain.c names that segment. With nothing else to
 * upload, the leader takes over borrowed segments. It deletes the segments that retention.c finds
 * obsolete.
 *
 * Failure modes: records whose remote segment is damaged are uploaded again at once, and after a
 * delay also by a follower. If they are no longer local, their segment is rebuilt from its log
 * object. Uploads do not wait for a transaction whose marker the partition cannot store.
 *
 * Source: KIP-405, KIP-1241; Kafka's RLMCopyTask and RLMExpirationTask. */
#include "broker/tier/plan/plan.h"

/* A timestamp in the future says nothing about a segment's age, and must not keep it local. */
static bool has_reached_lag(const struct topic_settings *settings,
                            const struct log_segment_info *segment, int64_t now_ms)
{
    int64_t age_ms = now_ms - segment->largest_timestamp_ms;
    return (settings->copy_lag_ms >= 0 && (age_ms >= settings->copy_lag_ms || age_ms < 0)) ||
           (settings->copy_lag_bytes >= 0 && segment->later_bytes >= settings->copy_lag_bytes);
}

static void plan_follower_upload(const struct tier_view *view, struct upload_plan *plan)
{
    const struct remote_damage *damage = &view->damage;
    struct log_segment_info *segment = &plan->local;
    if (damage->repair_offset < 0 ||
        (view->now_ms < damage->repair_after_ms && !view->log.is_discarding) ||
        !view_describe_local(view, damage->repair_offset, segment)) {
        return;
    }
    plan->rolls_log = segment->later_segments == 0;
    /* Records that a leader has copied are committed, even if this follower has not learnt that. */
    if (segment->is_closed &&
        segment->end_offset <= MAX(view->log.stable_offset, view->summary.end_offset)) {
        plan->kind = UPLOAD_LOCAL;
    }
}

/* Returns an offset in the leader's next segment to upload, or -1. */
static int64_t next_upload_offset(const struct tier_view *view)
{
    if (tier_mode_mirrors_log(view->mode)) {
        return view->description.is_tracked ? view->description.upload_offset : -1;
    }
    return remote_log_covered_end(view->remote, view->log.lineage, view->log.local_start);
}

/* Such an upload is safe, because the segment's producer snapshot lists the open transactions, and
 * readers look for abort markers in later segments. */
static bool uploads_open_transactions(const struct tier_view *view)
{
    const struct local_facts *log = &view->log;
    /* A deletion stops the producers, so their transactions may never end. The description lists
     * them as open, and they must not keep other records out of the store. */
    if (log->awaits_final_upload) {
        return true;
    }
    /* A marker needs the space that only uploads free. Full followers leave the ISR. The uploads
     * continue until the transaction ends, because its coordinator may need more space. A disk
     * counts as full only after a failed write, which an idle leader never makes, while the
     * coordinator on an equally full disk cannot abort the transaction. */
    return log->config->tiered && log->knows_transactions &&
           (log->is_disk_full || log->is_disk_nearly_full || log->is_under_min_isr ||
            view->summary.end_offset > log->stable_offset);
}

static void plan_leader_upload(const struct tier_view *view, struct upload_plan *plan)
{
    struct log_segment_info *segment = &plan->local;
    int64_t offset = next_upload_offset(view);
    if (offset < 0 || !view_describe_local(view, offset, segment)) {
        return;
    }
    bool replaces = offset == view->damage.repair_offset;
    plan->rolls_log = replaces && segment->later_segments == 0;
    int64_t limit =
        uploads_open_transactions(view) ? view->log.high_watermark : view->log.stable_offset;
    if (segment->is_closed && segment->end_offset <= limit &&
        (replaces || view->description.has_target ||
         has_reached_lag(&view->settings, segment, view->timestamp_ms))) {
        plan->kind = UPLOAD_LOCAL;
    }
}

static void plan_take_over(const struct tier_view *view, struct upload_plan *plan)
{
    const struct remote_log *remote = view->remote;
    for (size_t i = 0; i < remote->segment_count && plan->kind == UPLOAD_NONE; i++) {
        const struct remote_segment *segment = remote->segments[i];
        if (borrowing_is_borrowed(remote, segment) && !remote_segment_is_damaged(segment) &&
            segment->end_offset >= view->log.start && !borrowing_has_own_segment(remote, segment)) {
            plan->kind = UPLOAD_TAKE_OVER;
            plan->borrowed = segment;
        }
    }
}

/* Returns the first damaged segment from *offset on whose records are not local, and advances
 * *offset past it. After the last one, returns NULL and resets *offset. */
static const struct remote_segment *next_lost_segment(const struct tier_view *view, int64_t *offset)
{
    FOR_EACH(range, view->damage.ranges, view->damage.count) {
        for (int64_t at = MAX(*offset, range->first_offset);
             range->state == LOG_DAMAGE_NO_COPY && at < range->next_offset;
             at = remote_log_next_start(view->remote, at)) {
            int64_t end = 0;
            const struct remote_segment *segment =
                remote_log_find(view->remote, view->log.lineage, at, &end);
            if (segment != NULL && remote_segment_is_damaged(segment)) {
                *offset = end;
                return segment;
            }
        }
    }
    *offset = 0;
    return NULL;
}

/* The damaged segments take turns. */
static void plan_rebuild(const struct tier_view *view, struct upload_plan *plan)
{
    const struct remote_damage *damage = &view->damage;
    if (!view->is_uploading && damage->count > 0 &&
        (view->role == TIER_ROLE_LEADER || view->now_ms < damage->source_until_ms) &&
        view->now_ms >= damage->rebuild_after_ms && !view->has_too_many_segments) {
        plan->rebuilt = next_lost_segment(view, &plan->rebuild_offset);
    }
}

static enum upload_obstacle find_obstacle(const struct tier_view *view)
{
    /* A copy beyond lost segments would let the replicas skip or delete what their repair needs. */
    if (view->mode != TIER_MODE_MIRROR_ONLY && view->log.may_lack_segments &&
        !view->log.is_disk_full) {
        return OBSTACLE_LOST_START;
    }
    return view->has_too_many_segments ? OBSTACLE_TOO_MANY_SEGMENTS : OBSTACLE_NONE;
}

static void plan_uploads(const struct tier_view *view, struct upload_plan *plan)
{
    plan_rebuild(view, plan);
    if (view->role == TIER_ROLE_FOLLOWER) {
        plan_follower_upload(view, plan);
    } else if (view->role == TIER_ROLE_LEADER) {
        plan_leader_upload(view, plan);
    }
    if (plan->kind == UPLOAD_LOCAL) {
        ASSERT(plan->local.is_closed && !plan->rolls_log);
        plan->obstacle = find_obstacle(view);
    } else if (view->role == TIER_ROLE_LEADER && view->is_taking_over) {
        plan_take_over(view, plan);
    }
}

static void plan_deletions(const struct tier_view *view, struct deletion_plan *plan)
{
    FOR_EACH(segment, view->remote->segments, view->remote->segment_count) {
        if (!retention_is_obsolete(view, *segment)) {
            continue;
        }
        bool is_referenced = retention_is_referenced(view, *segment);
        if (is_referenced && (*segment)->state == REMOTE_DELETE_STARTED) {
            continue;
        }
        plan->obsolete_segments++;
        plan->obsolete_bytes += (*segment)->size_bytes;
        if (plan->count < TIER_BATCH_SEGMENTS) {
            plan->keeps_objects[plan->count] = is_referenced;
            plan->segments[plan->count++] = *segment;
        }
    }
}

struct tier_plan tier_plan(const struct tier_view *view)
{
    /* Until its first review, a replica has no metadata on which it could act as a leader. */
    ASSERT(view->mode != TIER_MODE_ATTACHED || view->role != TIER_ROLE_LEADER);
    ASSERT(!view->may_delete || !tier_mode_has_replica(view->mode) ||
           view->role == TIER_ROLE_LEADER);
    struct tier_plan plan = {.upload.rebuild_offset = view->damage.rebuild_offset};
    if (tier_mode_has_replica(view->mode) && !view->log.config->remote_copy_disabled) {
        plan_uploads(view, &plan.upload);
    }
    if (view->may_delete) {
        plan_deletions(view, &plan.deletion);
    }
    return plan;
}
