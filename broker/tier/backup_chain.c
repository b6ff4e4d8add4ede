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
#include "broker/log/cleaner/removal.h"
#include "broker/log/log.h"
#include "broker/metadata/restores.h"
#include "broker/tier/backup.h"

enum {
    /* A full store accepts no description until something is deleted. */
    PROTECTION_MAX_MS = 600000,
    COMPACTION_DELAY_MAX_MS = 3600000,
    /* Copies also overlap for harmless reasons, which a follower cannot recognize. */
    OVERLAP_WAIT_MAX_MS = 86400000
};

static void add_link(struct chain *chain, const struct remote_segment *segment, int64_t valid_end)
{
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

/* Returns the end of the segment's records that a backup can rely on, or -1. Accepts NULL. */
static int64_t reliable_end(const struct tiered_partition *partition,
                            const struct remote_segment *segment)
{
    return segment != NULL && segment->is_recorded && !remote_segment_is_damaged(segment)
               ? remote_segment_valid_end(segment, tier_lineage(partition))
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

static bool has_same_extent(const struct description *description,
                            const struct remote_segment *segment,
                            const struct log_segment_info *local)
{
    return segment->end_offset + 1 == local->end_offset &&
           (uuid_equal(&segment->id, &description->partial_copy_id)
                ? local->bytes == description->partial_copy_bytes
                : segment->start_offset == local->base_offset &&
                      segment->size_bytes == local->bytes);
}

/* Returns a copy of the local segment as it is now, or NULL. The leader epochs reveal a truncation.
 * The size may not reveal a compaction, which also enlarges batches, so the clean offset must. An
 * earlier leader may still be deleting the copies that it has not described. */
static const struct remote_segment *find_copy(const struct description *description,
                                              const struct log_segment_info *local)
{
    const struct remote_log *remote = description->partition->remote;
    const struct log *log = description->partition->log;
    int64_t clean_offset = log_highest_clean_offset(log);
    bool is_compacted = clean_offset > MAX(MAX(local->base_offset, log_start(log)), 1);
    int64_t required = is_compacted ? clean_offset : 0;
    for (size_t i = remote_log_count_up_to(remote, local->base_offset - 1);
         i < remote->segment_count && remote->segments[i]->start_offset < local->end_offset; i++) {
        const struct remote_segment *segment = remote->segments[i];
        bool is_current = (segment->upload_epoch == description->cursor.epoch &&
                           segment->upload_clean_offset >= required) ||
                          (chain_contains(&description->stored, segment) &&
                           description->stored.clean_offset >= required);
        if (is_current && has_same_extent(description, segment, local) &&
            reliable_end(description->partition, segment) == local->end_offset) {
            return segment;
        }
    }
    return NULL;
}

/* Like log_mapped_offset(), but includes the compactions in the source of a restore. */
static int64_t mapped_offset_of(const struct tiered_partition *partition)
{
    const struct image *image = partition->tier->config.image;
    const struct log *log = partition->log;
    if (!log_configuration(log)->compacted || restores_state(image, &partition->key.topic_id) < 0) {
        return log_mapped_offset(log);
    }
    LOCAL_ARENA(arena);
    restored_partition row =
        restores_get_partition(image, &partition->key.topic_id, partition->key.partition, &arena);
    return row.is_done ? MAX(log_mapped_offset(log), MIN(row.end_offset, log_end(log))) : INT64_MAX;
}

/* Appends the copies of the next local segments. Returns true if a closed one lacks a copy. */
static bool extend_chain(const struct description *description, struct chain *chain)
{
    const struct log *log = description->partition->log;
    int64_t mapped_offset = mapped_offset_of(description->partition);
    struct log_segment_info local;
    while (log_find_segment(log, chain->end_offset, &local) && local.is_closed) {
        const struct remote_segment *segment = find_copy(description, &local);
        if (segment == NULL) {
            return true;
        }
        if (chain->count == 0) {
            chain->start_offset = MAX(chain->start_offset, segment->start_offset);
        }
        add_link(chain, segment, local.end_offset);
        chain->mapped_offset = MAX(chain->mapped_offset, mapped_offset);
    }
    return false;
}

/* Appends the stored links up to the first one that is lost, or is no longer in the log. */
static void keep_stored_links(const struct description *description, struct chain *chain)
{
    FOR_EACH_ITEM(link, description->stored) {
        if (link->valid_end <= chain->end_offset) {
            continue;
        }
        const struct remote_segment *segment = chain_segment(description->partition->remote, link);
        int64_t end = MIN(link->valid_end, reliable_end(description->partition, segment));
        if (end <= chain->end_offset || link->start_offset > chain->end_offset) {
            break;
        }
        add_link(chain, segment, end);
        chain->mapped_offset = description->stored.mapped_offset;
        chain->clean_offset = description->stored.clean_offset;
    }
}

bool chain_must_mirror_log(const struct tiered_partition *partition)
{
    const struct log *log = partition->log;
    int64_t mapped_offset = log_mapped_offset(log);
    if (!log_configuration(log)->tiered || log_local_start(log) > log_start(log) ||
        mapped_offset <= log_start(log)) {
        return !log_configuration(log)->tiered;
    }
    /* Old and new copies overlap. Without an overlap the copies fit together, and only a leader
     * that has seen tiering begin compares them with its segments, which differ between replicas.
     */
    const struct description *leader = tiered_partition_description(partition);
    bool may_wait =
        leader != NULL ||
        (!log_disk_is_full(log) &&
         env_now_ms(partition->tier->env) - partition->start.attached_ms < OVERLAP_WAIT_MAX_MS);
    int64_t previous_end = -1;
    for (size_t i = 0, count = remote_log_count_up_to(partition->remote, mapped_offset - 1);
         may_wait && i < count; i++) {
        const struct remote_segment *segment = partition->remote->segments[i];
        int64_t end = reliable_end(partition, segment);
        struct log_segment_info local;
        if (end <= MAX(segment->start_offset, log_start(log))) {
            continue;
        }
        if (segment->start_offset < previous_end ||
            (leader != NULL && tier_mode_began_untiered(partition->reviewed_mode) &&
             log_find_segment(log, end - 1, &local) && !has_same_extent(leader, segment, &local))) {
            return true;
        }
        previous_end = end;
    }
    return partition->summary.covered_end < mapped_offset;
}

static bool plan_mirror(struct description *description, struct chain *chain)
{
    struct log *log = description->partition->log;
    int64_t clean_offset = log_highest_clean_offset(log);
    chain->clean_offset = clean_offset > MAX(log_start(log), 1) ? clean_offset : 0;
    struct chain fresh = *chain;
    keep_stored_links(description, chain);
    struct chain kept = *chain;
    bool may_extend = !log_configuration(log)->tiered &&
                      kept.end_offset >= MAX(kept.mapped_offset, log_removed_offset(log));
    if (may_extend && extend_chain(description, chain)) {
        description->copy_offset = chain->end_offset;
    }
    if (chain->end_offset < chain->mapped_offset) {
        kept.items = chain->items;
        *chain = kept;
    }
    if (!may_extend || fresh.clean_offset > kept.clean_offset) {
        if (extend_chain(description, &fresh) && description->copy_offset < 0) {
            description->copy_offset = fresh.end_offset;
        }
        if (fresh.end_offset >= MAX(fresh.mapped_offset, chain->end_offset)) {
            mem_free(chain->items);
            *chain = fresh;
        } else {
            mem_free(fresh.items);
        }
    }
    struct log_segment_info last;
    if (log_configuration(log)->tiered &&
        log_find_segment(
            log, MAX(description->partition->summary.end_offset, log_mapped_offset(log)) - 1,
            &last) &&
        last.later_segments == 0) {
        log_roll(log); /* The new chain must reach that offset, and the topic may have no target. */
    }
    /* The next compaction would outdate the copies before they form a chain. */
    bool is_copying = description->copy_offset >= 0 &&
                      description->copy_offset < mapped_offset_of(description->partition) &&
                      ownership_permits(description->partition->tier);
    log_delay_compaction(log, is_copying ? COMPACTION_DELAY_MAX_MS : 0);
    return chain->end_offset >= MAX(chain->mapped_offset, description->min_end_offset);
}

bool chain_plan(struct description *description, struct chain *chain)
{
    const struct tiered_partition *partition = description->partition;
    int64_t offset = log_start(partition->log);
    *chain = (struct chain){.start_offset = offset, .end_offset = offset};
    if (tier_mode_mirrors_log(partition->mode)) {
        return plan_mirror(description, chain);
    }
    /* A gap that the next copy will fill ends the chain. A restore reports any other. */
    const struct remote_segment *segment;
    while ((segment = tier_next_segment(partition, &offset)) != NULL &&
           segment->start_offset <= MAX(chain->end_offset, log_local_start(partition->log))) {
        add_link(chain, segment, offset);
    }
    return true;
}

bool chain_protects(const struct tiered_partition *partition, const struct remote_segment *segment)
{
    const struct description *description = tiered_partition_description(partition);
    if (description != NULL && segment->end_offset < log_start(partition->log) &&
        env_now_ms(partition->tier->env) - description->current_ms >= PROTECTION_MAX_MS) {
        return false;
    }
    return description == NULL || !description->is_written ||
           (description->is_in_doubt && segment->end_offset >= description->stored.start_offset) ||
           chain_contains(&description->stored, segment);
}

bool chain_is_outdated_copy(const struct tiered_partition *partition,
                            const struct remote_segment *segment)
{
    const struct description *description = tiered_partition_description(partition);
    if (!tier_mode_mirrors_log(partition->mode) || description == NULL) {
        return false;
    }
    struct log_segment_info local;
    const struct remote_segment *current =
        log_find_segment(partition->log, segment->end_offset, &local)
            ? find_copy(description, &local)
            : NULL;
    /* Tiering may begin while the deletion is in transit, and local retention then relies on the
     * copy. Others must therefore have its records first. */
    bool is_replaced = remote_segment_valid_end(segment, tier_lineage(partition)) <=
                           description->stored.end_offset ||
                       (!log_configuration(partition->log)->tiered && current != NULL &&
                        current->start_offset <= segment->start_offset);
    return is_replaced && current != segment;
}
