/* Chooses the remote segments that a partition's description names.
 *
 * Happy path: the chain of a tiered log has the segments that reads use. The chain of an untiered
 * log grows by copies of its closed segments. After a compaction the leader copies the segments
 * that have changed, and then replaces the whole chain at once.
 *
 * Failure modes: copies from before and after a compaction do not always fit together.
 * - An old copy may have a record whose tombstone or marker a new copy lacks. A chain that ends
 *   below the log's removed offset is therefore replaced, and not extended.
 * - A new copy lacks the records that later ones have replaced. A chain is therefore described only
 *   if it reaches the offset up to which compaction has read the keys.
 * - Reads of a tiered log use any copy. When a compacted log becomes tiered, its replicas therefore
 *   keep their local segments until the leader has replaced the chain and deleted the old copies.
 */
#include "broker/tier/plan/plan.h"

enum {
    /* Copies also overlap for harmless reasons, which a follower cannot recognize. */
    OVERLAP_WAIT_MAX_MS = 86400000,
    /* Tiering may have begun just before a restart. The leader gets this long to upload its first
       new copies. */
    OVERLAP_WAIT_MIN_MS = 3600000
};

static void add_link(struct chain *chain, const struct remote_segment *segment, int64_t valid_end)
{
    ASSERT(segment->state == REMOTE_COPY_FINISHED);
    ASSERT(valid_end > chain->end_offset && valid_end <= segment->end_offset + 1);
    *MEM_PUSH(chain->items, chain->count, chain->capacity) =
        (struct chain_link){segment->id, segment->start_offset, valid_end};
    chain->end_offset = valid_end;
}

const struct remote_segment *chain_segment(const struct remote_log *remote,
                                           const struct chain_link *link)
{
    for (size_t i = remote_log_count_up_to(remote, link->start_offset);
         i > 0 && remote->segments[i - 1]->start_offset == link->start_offset; i--) {
        if (uuid_equal(&remote->segments[i - 1]->id, &link->id)) {
            return remote->segments[i - 1];
        }
    }
    return NULL;
}

/* Returns the end of the segment's records that a restore can rely on, or -1. Accepts NULL. */
static int64_t reliable_end(const struct tier_view *view, const struct remote_segment *segment)
{
    return segment != NULL && segment->is_recorded && !remote_segment_is_damaged(segment)
               ? remote_segment_valid_end(segment, view->log.lineage)
               : -1;
}

static bool chain_contains(const struct chain *chain, const struct remote_segment *segment)
{
    size_t low = BISECT(i, chain->count, chain->items[i].valid_end <= segment->start_offset);
    for (; low < chain->count && chain->items[low].valid_end - 1 <= segment->end_offset; low++) {
        if (uuid_equal(&chain->items[low].id, &segment->id)) {
            return true;
        }
    }
    return false;
}

static bool has_same_extent(const struct tier_view *view, const struct remote_segment *segment,
                            const struct log_segment_info *local)
{
    return segment->end_offset + 1 == local->end_offset &&
           (uuid_equal(&segment->id, &view->description.partial_upload_id)
                ? local->bytes == view->description.partial_upload_bytes
                : segment->start_offset == local->base_offset &&
                      segment->size_bytes == local->bytes);
}

/* Returns a copy of the local segment as it is now, or NULL. The leader epochs reveal a truncation.
 * The size may not reveal a compaction, which also enlarges batches, so the clean offset must. An
 * earlier leader may still be deleting the copies that it has not described. */
static const struct remote_segment *find_remote_segment(const struct tier_view *view,
                                                        const struct log_segment_info *local)
{
    const struct remote_log *remote = view->remote;
    int64_t clean_offset = view->log.clean_offset;
    bool is_compacted = clean_offset > MAX(MAX(local->base_offset, view->log.start), 1);
    int64_t required = is_compacted ? clean_offset : 0;
    for (size_t i = remote_log_count_up_to(remote, local->base_offset - 1);
         i < remote->segment_count && remote->segments[i]->start_offset < local->end_offset; i++) {
        const struct remote_segment *segment = remote->segments[i];
        bool is_current = (segment->upload_epoch == view->leader_epoch &&
                           segment->upload_clean_offset >= required) ||
                          (chain_contains(&view->description.stored, segment) &&
                           view->description.stored.clean_offset >= required);
        if (is_current && has_same_extent(view, segment, local) &&
            reliable_end(view, segment) == local->end_offset) {
            return segment;
        }
    }
    return NULL;
}

/* Appends the copies of the next local segments. Returns true if a closed one lacks a copy. */
static bool extend_chain(const struct tier_view *view, struct chain *chain)
{
    struct log_segment_info local;
    while (view_find_local(view, chain->end_offset, &local) && local.is_closed) {
        const struct remote_segment *segment = find_remote_segment(view, &local);
        if (segment == NULL) {
            return true;
        }
        if (chain->count == 0) {
            chain->start_offset = MAX(chain->start_offset, segment->start_offset);
        }
        add_link(chain, segment, local.end_offset);
        chain->mapped_offset = MAX(chain->mapped_offset, view->log.inherited_mapped_offset);
    }
    return false;
}

/* Appends the stored links up to the first one that is lost, or is no longer in the log. */
static void keep_stored_links(const struct tier_view *view, struct chain *chain)
{
    FOR_EACH_ITEM(link, view->description.stored) {
        if (link->valid_end <= chain->end_offset) {
            continue;
        }
        const struct remote_segment *segment = chain_segment(view->remote, link);
        int64_t end = MIN(link->valid_end, reliable_end(view, segment));
        if (end <= chain->end_offset || link->start_offset > chain->end_offset) {
            break;
        }
        add_link(chain, segment, end);
        chain->mapped_offset = view->description.stored.mapped_offset;
        chain->clean_offset = view->description.stored.clean_offset;
    }
}

/* Returns true while the leader may still be replacing the copies of the compacted records.
 * Enabling tiering attaches the replica again, so a follower that sees that waits for a whole day.
 * After a restart, the day counts from the last change of the copies. Otherwise a follower that
 * restarts every night would keep its local segments until its disk is full. */
static bool may_await_new_copies(const struct tier_view *view)
{
    int64_t waited_ms = view->now_ms - view->attached_ms;
    if (view->log.is_disk_full || waited_ms >= OVERLAP_WAIT_MAX_MS) {
        return false;
    }
    size_t count = remote_log_count_up_to(view->remote, view->log.mapped_offset - 1);
    return tier_mode_began_untiered(view->reviewed_mode) || waited_ms < OVERLAP_WAIT_MIN_MS ||
           ARRAY_ANY(segment, view->remote->segments, count,
                     (*segment)->event_timestamp_ms > view->expiry_ms - OVERLAP_WAIT_MAX_MS);
}

static bool must_mirror_log(const struct tier_view *view)
{
    int64_t mapped_offset = view->log.mapped_offset;
    if (view->log.local_start > view->log.start || mapped_offset <= view->log.start) {
        return false;
    }
    /* Old and new copies overlap. Without an overlap the copies fit together, and only a leader
     * that has seen tiering begin compares them with its segments, which differ between replicas.
     */
    bool is_leader = view->description.is_tracked;
    bool may_wait = is_leader || may_await_new_copies(view);
    int64_t previous_end = -1;
    for (size_t i = 0, count = remote_log_count_up_to(view->remote, mapped_offset - 1);
         may_wait && i < count; i++) {
        const struct remote_segment *segment = view->remote->segments[i];
        int64_t end = reliable_end(view, segment);
        struct log_segment_info local;
        if (end <= MAX(segment->start_offset, view->log.start)) {
            continue;
        }
        if (segment->start_offset < previous_end ||
            (is_leader && tier_mode_began_untiered(view->reviewed_mode) &&
             view_find_local(view, end - 1, &local) && !has_same_extent(view, segment, &local))) {
            return true;
        }
        previous_end = end;
    }
    return view->summary.covered_end < mapped_offset;
}

enum tier_mode chain_choose_mode(const struct tier_view *view)
{
    if (!view->log.config->tiered) {
        return TIER_MODE_MIRROR_ONLY;
    }
    if (!must_mirror_log(view)) {
        return TIER_MODE_TIERED;
    }
    return tier_mode_began_untiered(view->reviewed_mode) ? TIER_MODE_BECOMING_TIERED
                                                         : TIER_MODE_OVERLAPPING;
}

static void plan_mirror(const struct tier_view *view, struct chain_plan *plan)
{
    const struct local_facts *log = &view->log;
    struct chain *chain = &plan->chain;
    chain->clean_offset = log->clean_offset > MAX(log->start, 1) ? log->clean_offset : 0;
    struct chain fresh = *chain;
    keep_stored_links(view, chain);
    struct chain kept = *chain;
    bool may_extend = view->mode == TIER_MODE_MIRROR_ONLY &&
                      kept.end_offset >= MAX(kept.mapped_offset, log->removed_offset);
    if (may_extend && extend_chain(view, chain)) {
        plan->upload_offset = chain->end_offset;
    }
    if (chain->end_offset < chain->mapped_offset) {
        kept.items = chain->items;
        *chain = kept;
    }
    if (!may_extend || fresh.clean_offset > kept.clean_offset) {
        if (extend_chain(view, &fresh) && plan->upload_offset < 0) {
            plan->upload_offset = fresh.end_offset;
        }
        if (fresh.end_offset >= MAX(fresh.mapped_offset, chain->end_offset)) {
            mem_free(chain->items);
            *chain = fresh;
        } else {
            mem_free(fresh.items);
        }
    }
    /* The new chain of a tiered log must reach that offset, and the topic may have no target. */
    struct log_segment_info last;
    plan->rolls_log =
        view->mode != TIER_MODE_MIRROR_ONLY &&
        view_find_local(view, MAX(view->summary.end_offset, log->mapped_offset) - 1, &last) &&
        last.later_segments == 0;
    plan->delays_compaction = plan->upload_offset >= 0 &&
                              plan->upload_offset < log->inherited_mapped_offset && view->may_write;
    plan->is_describable =
        chain->end_offset >= MAX(chain->mapped_offset, view->description.min_end_offset);
}

/* A gap that the next copy will fill ends the chain. A restore reports any other. */
static void plan_tiered_chain(const struct tier_view *view, struct chain *chain)
{
    int64_t offset = chain->start_offset;
    const struct remote_segment *segment;
    while ((segment = remote_log_find_next(view->remote, view->log.lineage, &offset)) != NULL &&
           segment->start_offset <= MAX(chain->end_offset, view->log.local_start)) {
        add_link(chain, segment, offset);
    }
}

/* A new leader may not have learnt the log start offset, and then copies the released records
 * again. Until then its chain ends before the stored one begins, and must not replace it. */
static bool is_behind_stored_start(const struct tier_view *view, const struct chain *chain)
{
    const struct chain *stored = &view->description.stored;
    return view->description.has_target && stored->count > 0 &&
           chain->end_offset < MIN(stored->items[0].start_offset, view->description.min_end_offset);
}

struct chain_plan chain_plan(const struct tier_view *view)
{
    ASSERT(view->role == TIER_ROLE_LEADER && view->description.is_tracked);
    ASSERT(view->mode != TIER_MODE_ATTACHED);
    int64_t offset = view->log.start;
    struct chain_plan plan = {.chain = {.start_offset = offset, .end_offset = offset},
                              .is_describable = true,
                              .upload_offset = -1};
    if (tier_mode_mirrors_log(view->mode)) {
        plan_mirror(view, &plan);
    } else {
        plan_tiered_chain(view, &plan.chain);
        plan.is_describable = !is_behind_stored_start(view, &plan.chain);
    }
    const struct chain *chain = &plan.chain;
    ASSERT(view->log.start <= chain->start_offset && chain->start_offset <= chain->end_offset);
    ASSERT(chain->count == 0 || (chain->end_offset == chain->items[chain->count - 1].valid_end &&
                                 chain->end_offset <= view->log.lineage.end_offset));
    return plan;
}

bool chain_protects(const struct tier_view *view, const struct remote_segment *segment)
{
    if (view->description.is_tracked && segment->end_offset < view->log.start &&
        view->now_ms - view->description.current_ms >= TIER_PROTECTION_MAX_MS) {
        return false;
    }
    return !view->description.is_tracked || !view->description.is_written ||
           (view->description.is_in_doubt &&
            segment->end_offset >= view->description.stored.start_offset) ||
           chain_contains(&view->description.stored, segment);
}

bool chain_is_outdated_segment(const struct tier_view *view, const struct remote_segment *segment)
{
    if (!tier_mode_mirrors_log(view->mode) || !view->description.is_tracked) {
        return false;
    }
    struct log_segment_info local;
    const struct remote_segment *current = view_find_local(view, segment->end_offset, &local)
                                               ? find_remote_segment(view, &local)
                                               : NULL;
    /* Tiering may begin while the deletion is in transit, and local retention then relies on the
     * copy. Others must therefore have its records first. After a loss, it may have none. */
    bool is_replaced = remote_segment_valid_end(segment, view->log.lineage) <=
                           MAX(view->description.stored.end_offset, segment->start_offset) ||
                       (view->mode == TIER_MODE_MIRROR_ONLY && current != NULL &&
                        current->start_offset <= segment->start_offset);
    return is_replaced && current != segment;
}
