/* Happy path: a log only grows at its end and shrinks at its start, so a restore point is a range
 * of offsets in one chain of segments. The replaced point joins the description's earlier points,
 * and expires remote.backup.history.ms later.
 *
 * Failure modes: after a compaction or a loss, the new chain has other records at the old offsets.
 * The old description then becomes an archive, and a new generation of points begins. An archive
 * from before a loss never expires. Each compaction leaves a whole copy of the log, so those
 * archives are thinned out as they age.
 *
 * Known limits:
 * - After remote.backup.history.ms is lowered, its previous value does not protect restore
 *   points from the removal of the backup target. Nor does it protect them from a topic's
 *   deletion, if the default was lowered in the controller's file. A policy can require a
 *   target.
 * - One request lowers the default backup history for at most 10,000 backed-up topics. The
 *   previous value applies only under a controller and leaders that run Barnabas.
 *
 * Size: besides the live log, the store has the segments that left the log within the history,
 * and within a further eighth of it (at least 16 points). A compacted topic has at most 30
 * versions of its log, for a week of history and a compaction every 150 s. Halving that interval
 * adds two versions, and so does each retention period in the history. */
#include "broker/backup/format/backup_history.h"

#include "broker/backup/format/backup_objects.h"
#include "broker/tier/format/remote_objects.h"

enum {
    GENERATIONS_PER_HISTORY = 8,
    /* An archive costs two requests and repeats the chain, so it must hold enough points. */
    GENERATION_POINTS_MIN = 16,
    GENERATION_POINTS_MAX = 1024,
    GAPS_PER_HISTORY = 4
};

DEFINE_ORDER(by_segment_id, struct backup_partition_reference, memcmp(&a->id, &b->id, sizeof a->id))

struct needed_segments backup_history_segments(const struct backup_partition *description,
                                               struct arena *arena)
{
    struct needed_segments all = {0};
    ITEMS_RESERVE(arena, all, description->segments.count + description->archived_segments.count);
    FOR_EACH_ITEM(segment, description->segments) {
        all.items[all.count++] = (struct backup_partition_reference){
            segment->id, segment->size_bytes, segment->first_generation, description->generation};
    }
    FOR_EACH_ITEM(reference, description->archived_segments) {
        all.items[all.count++] = *reference;
    }
    ARRAY_SORT(all.items, all.count, by_segment_id);
    int32_t count = 0;
    FOR_EACH_ITEM(reference, all) {
        if (count == 0 || !uuid_equal(&reference->id, &all.items[count - 1].id)) {
            all.items[count++] = *reference;
        }
    }
    all.count = count;
    return all;
}

const struct backup_partition_reference *backup_history_find(struct needed_segments segments,
                                                             const struct uuid *id)
{
    struct backup_partition_reference key = {.id = *id};
    return ARRAY_SEARCH(&key, segments.items, segments.count, by_segment_id);
}

void backup_history_keep_unread(struct backup_partition *description,
                                struct needed_segments segments, struct arena *arena)
{
    __typeof__(description->archived_segments) all = {0};
    ITEMS_RESERVE(arena, all, description->archived_segments.count + segments.count);
    FOR_EACH_ITEM(reference, description->archived_segments) {
        if (reference->first_generation != BACKUP_UNREAD_GENERATION ||
            backup_history_find(segments, &reference->id) == NULL) {
            all.items[all.count++] = *reference;
        }
    }
    FOR_EACH_ITEM(segment, segments) {
        all.items[all.count++] = (struct backup_partition_reference){
            segment->id, segment->size_bytes, BACKUP_UNREAD_GENERATION, BACKUP_UNREAD_GENERATION};
    }
    description->archived_segments = all;
}

struct backup_partition_point backup_history_point(const struct backup_partition *description,
                                                   int32_t index)
{
    ASSERT(index >= 0 && index <= description->points.count);
    if (index < description->points.count) {
        return description->points.items[index];
    }
    return (struct backup_partition_point){
        .time_ms = description->time_ms,
        .metadata_offset = description->metadata_offset,
        .log_start_offset = description->log_start_offset,
        .end_offset = description->end_offset,
        .is_tiered = description->is_tiered,
        .open_transactions = {description->open_transactions.items,
                              description->open_transactions.count},
        .configs = {description->configs.items, description->configs.count}};
}

/* A new leader may have a lower log start offset than its predecessor. */
static int64_t lowest_start(const struct backup_partition *description)
{
    int64_t start = description->log_start_offset;
    FOR_EACH_ITEM(point, description->points) {
        start = MIN(start, point->log_start_offset);
    }
    return start;
}

struct backup_partition_archive backup_history_summarize(const struct backup_partition *description)
{
    return (struct backup_partition_archive){.generation = description->generation,
                                             .point_count = description->points.count + 1,
                                             .first_ms =
                                                 backup_history_point(description, 0).time_ms,
                                             .time_ms = description->time_ms,
                                             .metadata_offset = description->metadata_offset,
                                             .log_start_offset = lowest_start(description),
                                             .end_offset = description->end_offset};
}

int32_t backup_history_last_epoch(const struct backup_partition *description)
{
    int32_t epoch = -1;
    if (description->segments.count > 0) {
        const struct backup_partition_segment *last =
            &description->segments.items[description->segments.count - 1];
        FOR_EACH_ITEM(entry, last->epochs) {
            epoch = entry->offset < last->valid_end ? entry->leader_epoch : epoch;
        }
    }
    return epoch;
}

static bool has_compacted_records(const struct backup_partition *description)
{
    return description->mapped_offset > lowest_start(description);
}

static void append_epoch(struct backup_partition_epoch *all, int32_t *count, int32_t epoch,
                         int64_t offset)
{
    if (*count == 0 || (epoch > all[*count - 1].leader_epoch && offset >= all[*count - 1].offset)) {
        all[(*count)++] = (struct backup_partition_epoch){.leader_epoch = epoch, .offset = offset};
    }
}

/* A repair's copy has no leader epochs below the log start offset of its time, and a restored log
 * cannot read remote records without them. */
static void inherit_epochs(struct backup_partition_segment *copy,
                           const struct backup_partition *older, struct arena *arena)
{
    __typeof__(copy->epochs) own = copy->epochs;
    if (own.items->offset <= copy->start_offset) {
        return;
    }
    struct backup_partition_epoch *all =
        ITEMS_RESERVE(arena, copy->epochs,
                      own.count + ARRAY_SUM(int32_t, s, older->segments.items,
                                            older->segments.count, s->epochs.count));
    int32_t count = 0;
    FOR_EACH_ITEM(segment, older->segments) {
        FOR_EACH_ITEM(entry, segment->epochs) {
            if (segment->valid_end > copy->start_offset &&
                entry->offset < MIN(segment->valid_end, own.items->offset) &&
                entry->leader_epoch <= own.items->leader_epoch) {
                append_epoch(all, &count, entry->leader_epoch,
                             MAX(entry->offset, copy->start_offset));
            }
        }
    }
    FOR_EACH_ITEM(entry, own) {
        append_epoch(all, &count, entry->leader_epoch, entry->offset);
    }
    copy->epochs.count = count;
}

void backup_history_prepend(struct backup_partition *to, const struct backup_partition *older,
                            int64_t from_offset, struct arena *arena)
{
    int64_t start = to->log_start_offset;
    int64_t supplied_from = to->segments.count > 0 ? to->segments.items[0].start_offset : start;
    __typeof__(to->segments) all = {0};
    ITEMS_RESERVE(arena, all, older->segments.count + to->segments.count);
    FOR_EACH_ITEM(segment, older->segments) {
        int64_t first = MAX(from_offset, segment->start_offset);
        int64_t end = MIN(segment->valid_end, start);
        if (first < end && (segment->valid_end <= start || first < supplied_from)) {
            all.items[all.count] = *segment;
            all.items[all.count++].valid_end = from_offset = end;
        }
    }
    FOR_EACH_ITEM(segment, to->segments) {
        ASSERT(segment->valid_end > start);
        all.items[all.count++] = *segment;
    }
    if (to->segments.count > 0 && from_offset < start) {
        inherit_epochs(&all.items[all.count - to->segments.count], older, arena);
    }
    to->segments = all;
}

static bool is_purged(const struct backup_history_policy *policy, int64_t metadata_offset,
                      int64_t time_ms)
{
    return (metadata_offset < policy->purge_offset && time_ms < policy->purge_before_ms) ||
           ARRAY_ANY(purge, policy->earlier_purges, BACKUP_EARLIER_PURGES_MAX,
                     metadata_offset < purge->metadata_offset && time_ms < purge->before_ms);
}

struct backup_history_setting backup_history_next_setting(struct backup_history_setting old,
                                                          int64_t configured_ms, int64_t expiry_ms,
                                                          int64_t start_ms)
{
    struct backup_history_setting next =
        old.former_until_ms > expiry_ms ? old : (struct backup_history_setting){0};
    if (old.configured_ms > configured_ms) {
        next.former_ms = MAX(next.former_ms, old.configured_ms);
        next.former_until_ms =
            MAX(next.former_until_ms, start_ms + MIN(old.configured_ms, INT64_MAX / 2));
    }
    next.configured_ms = configured_ms;
    next.former_ms = MIN(next.former_ms, INT64_MAX / 2);
    return next;
}

void backup_history_delay_reduction(const struct backup_partition *description,
                                    struct backup_history_policy *policy)
{
    bool has_points = (description->has_target || description->points.count > 0 ||
                       description->archives.count > 0) &&
                      !is_purged(policy, description->metadata_offset, policy->replaced_ms);
    policy->setting = backup_history_next_setting(
        has_points ? BACKUP_HISTORY_SETTING_OF(description) : (struct backup_history_setting){0},
        policy->history_ms, policy->expiry_ms, policy->replaced_ms);
    policy->history_ms = MAX(policy->history_ms, policy->setting.former_ms);
}

static bool is_past_history(const struct backup_history_policy *policy, int64_t replaced_ms)
{
    return policy->history_ms == 0 || replaced_ms <= policy->expiry_ms - policy->history_ms;
}

static bool keeps_point(const struct backup_history_policy *policy,
                        const struct backup_partition_point *point)
{
    return policy->is_being_restored ||
           !(is_purged(policy, point->metadata_offset, point->time_ms) ||
             is_past_history(policy, point->replaced_ms));
}

static bool keeps_archive(const struct backup_history_policy *policy,
                          const struct backup_partition_archive *archive)
{
    return policy->is_being_restored ||
           (!is_purged(policy, archive->metadata_offset, archive->time_ms) &&
            (archive->precedes_loss || !is_past_history(policy, archive->serves_until_ms)));
}

static bool keeps_unread(const struct backup_history_policy *policy,
                         const struct backup_partition *description)
{
    struct backup_partition_archive unread = {.precedes_loss =
                                                  description->unread_records == UNREAD_LOST,
                                              .time_ms = description->unread_since_ms,
                                              .serves_until_ms = description->unread_since_ms,
                                              .metadata_offset = description->metadata_offset};
    return description->unread_since_ms > 0 && keeps_archive(policy, &unread);
}

/* Stamps all points with the current metadata offset. A purge covers the points with a lower offset
 * than its own, and a revert uses offsets again. After a revert to offset 500, a purge at 510 would
 * miss a point of the lost branch from 900, and a purge at 490 must cover none that the lost branch
 * has kept. */
void backup_history_start_branch(struct backup_partition *description, int32_t leader_epoch,
                                 int64_t metadata_offset)
{
    description->branch++;
    description->first_epoch = MIN(description->first_epoch, leader_epoch);
    description->metadata_offset = metadata_offset;
    FOR_EACH_MUTABLE(point, description->points.items, description->points.count) {
        point->metadata_offset = metadata_offset;
    }
    FOR_EACH_MUTABLE(archive, description->archives.items, description->archives.count) {
        archive->metadata_offset = metadata_offset;
    }
}

int8_t backup_history_compare_limits(struct retention_limits limits, struct retention_limits other)
{
    return (int8_t)((limits.ms < other.ms || limits.bytes < other.bytes ? STRICTER_RETENTION : 0) |
                    (other.is_uncompacted && !limits.is_uncompacted ? STRICTER_COMPACTION : 0));
}

static struct retention_limits limits_of(const struct backup_partition *description)
{
    return (struct retention_limits){description->retention_ms, description->retention_bytes,
                                     description->is_uncompacted};
}

static void set_limits(struct backup_partition *description, struct retention_limits limits)
{
    description->retention_ms = limits.ms;
    description->retention_bytes = limits.bytes;
    description->is_uncompacted = limits.is_uncompacted;
}

void backup_history_revert_limits(struct backup_partition *description,
                                  struct retention_limits limits)
{
    description->reverted_cleanup =
        (int8_t)(description->reverted_cleanup |
                 backup_history_compare_limits(limits, limits_of(description)));
    set_limits(description, limits);
}

/* Sets the limits of `next`. Returns true if reverted settings have removed records of `old`. */
static bool advance_limits(const struct backup_partition *old, struct retention_limits limits,
                           struct backup_partition *next)
{
    int applied = (next->log_start_offset > old->log_start_offset ? STRICTER_RETENTION : 0) |
                  (next->mapped_offset > old->mapped_offset ? STRICTER_COMPACTION : 0);
    int raised = (uint8_t)backup_history_compare_limits(limits_of(old), limits);
    set_limits(next, limits);
    next->reverted_cleanup = (int8_t)(old->reverted_cleanup & ~(applied | raised));
    return (old->reverted_cleanup & applied) != 0;
}

bool backup_history_is_due(const struct backup_partition *description,
                           const struct backup_history_policy *policy)
{
    if (description->history_ms != policy->setting.configured_ms) {
        return true;
    }
    /* Write once after each purge, so that the newest point gets a later metadata offset. The purge
     * would otherwise also cover that point, as soon as another one replaces it. */
    if (description->metadata_offset < policy->purge_offset ||
        (description->unread_since_ms > 0 && !keeps_unread(policy, description))) {
        return true;
    }
    /* An idle partition gives up its points in a few steps, and only if they keep records. */
    struct backup_history_policy late = *policy;
    late.expiry_ms = lowest_start(description) < description->log_start_offset
                         ? policy->expiry_ms - policy->history_ms / GENERATIONS_PER_HISTORY
                         : 0;
    return (description->points.count > 0 && !keeps_point(&late, description->points.items)) ||
           !ARRAY_ALL(archive, description->archives.items, description->archives.count,
                      keeps_archive(policy, archive));
}

static bool has_same_configs(const struct backup_partition *a, const struct backup_partition *b)
{
    return a->configs.count == b->configs.count &&
           FIND_INDEX(i, a->configs.count,
                      !wire_str_equal(a->configs.items[i].name, b->configs.items[i].name) ||
                          a->configs.items[i].origin != b->configs.items[i].origin ||
                          !wire_str_equal(a->configs.items[i].value, b->configs.items[i].value)) <
               0;
}

/* Returns true if `next` has every offset of `old` from its own log start offset on. */
static bool has_all_offsets(const struct backup_partition *old, const struct backup_partition *next)
{
    const struct backup_partition_segment *known = old->segments.items;
    int64_t offset = next->log_start_offset;
    FOR_EACH_ITEM(segment, next->segments) {
        int32_t at = BISECT(i, old->segments.count, known[i].valid_end <= offset);
        if (at < old->segments.count &&
            MAX(known[at].start_offset, offset) < segment->start_offset) {
            return false;
        }
        offset = segment->valid_end;
    }
    return offset >= old->end_offset;
}

static bool has_same_segments(const struct backup_partition *old,
                              const struct backup_partition *next)
{
    const struct backup_partition_segment *known = old->segments.items;
    int32_t first = BISECT(i, old->segments.count, known[i].valid_end <= next->log_start_offset);
    return old->segments.count - first <= next->segments.count &&
           FIND_INDEX(i, old->segments.count - first,
                      !uuid_equal(&known[first + i].id, &next->segments.items[i].id)) < 0;
}

static bool is_borrowed_segment(const struct backup_partition_segment *segment)
{
    struct wire_bytes key = segment->custom_metadata;
    return key.size > 0 &&
           remote_objects_is_borrowed((struct slice){.data = key.data, .size = (size_t)key.size});
}

static bool is_generation_full(const struct backup_partition *old,
                               const struct backup_history_policy *policy)
{
    int32_t count = old->points.count;
    if (count < GENERATION_POINTS_MIN) {
        return false;
    }
    /* A take-over can replace the borrowed segments of a description, but not of an archive. */
    return count >= MAX(GENERATION_POINTS_MAX, old->segments.count) ||
           (old->points.items[0].replaced_ms <=
                policy->expiry_ms - policy->history_ms / GENERATIONS_PER_HISTORY &&
            !ARRAY_ANY(segment, old->segments.items, old->segments.count,
                       is_borrowed_segment(segment)));
}

/* Returns why the old points cannot share the new chain, or ARCHIVE_NONE if they can. Other
 * segments alone are no reason: a new upload of offsets 0 to 99, as after a repair, has the same
 * records as the old one unless the log was compacted. */
static enum backup_archive_cause find_archive_cause(const struct backup_partition *old,
                                                    bool has_loss,
                                                    const struct backup_history_policy *policy,
                                                    const struct backup_partition *next)
{
    if (has_loss || !has_all_offsets(old, next)) {
        return ARCHIVE_DIVERGED;
    }
    bool was_compacted = has_compacted_records(old);
    if ((was_compacted || has_compacted_records(next)) && !has_same_segments(old, next)) {
        bool is_routine =
            was_compacted && has_same_configs(old, next) &&
            policy->keyless_end <= MAX(old->clean_offset, old->log_start_offset) &&
            ARRAY_ALL(point, old->points.items, old->points.count, point->configs.count < 0);
        return is_routine ? ARCHIVE_COMPACTED_AGAIN : ARCHIVE_COMPACTED;
    }
    return is_generation_full(old, policy) ? ARCHIVE_FULL : ARCHIVE_NONE;
}

/* Drops expired points from the oldest on. A point stores its configs only if they differ from
 * those of the next point, so removing one from the middle could change an earlier point's. */
static void drop_points(struct backup_partition *description,
                        const struct backup_history_policy *policy)
{
    while (description->points.count > 0 && !keeps_point(policy, description->points.items)) {
        description->points.items++;
        description->points.count--;
    }
}

static void continue_generation(const struct backup_partition *old,
                                const struct backup_history_policy *policy,
                                struct backup_partition *next, struct arena *arena)
{
    struct backup_partition_point replaced = backup_history_point(old, old->points.count);
    bool keeps_configs = has_same_configs(old, next);
    ITEMS_RESERVE(arena, next->points, old->points.count + 1);
    FOR_EACH_ITEM(point, old->points) {
        next->points.items[next->points.count++] = *point;
    }
    if (keeps_configs && old->log_start_offset == next->log_start_offset &&
        old->end_offset == next->end_offset) {
        next->time_ms = MIN(old->time_ms, next->time_ms);
        next->has_target |= old->has_target;
    } else if (old->has_target || next->has_target) {
        replaced.replaced_ms = policy->replaced_ms;
        replaced.configs.count = keeps_configs && next->has_target ? -1 : replaced.configs.count;
        next->points.items[next->points.count++] = replaced;
    }
    drop_points(next, policy);
    /* Once a tiered topic has no target, its later segments belong to no earlier point. */
    struct backup_partition needed = *old;
    int64_t end =
        next->points.count > 0 ? next->points.items[next->points.count - 1].end_offset : 0;
    int32_t last = BISECT(i, old->segments.count, old->segments.items[i].valid_end < end);
    needed.segments.count = MIN(last + 1, old->segments.count);
    backup_history_prepend(next, &needed, lowest_start(next), arena);
}

/* Returns the archive of `old`, or NULL if none of its points is to be kept. */
static struct backup_partition *end_generation(const struct backup_partition *old, bool has_loss,
                                               enum backup_archive_cause cause,
                                               const struct backup_history_policy *policy,
                                               struct backup_partition *next, struct arena *arena)
{
    struct backup_partition *archive = arena_dup(arena, old, sizeof *old);
    drop_points(archive, policy);
    struct backup_partition_archive entry = backup_history_summarize(archive);
    entry.object =
        wire_str(backup_archive_name(next->leader_epoch, old->generation, old->time_ms, arena));
    entry.cause = (int8_t)cause;
    bool has_target =
        old->has_target || next->has_target || (has_loss && old->reverted_cleanup != 0);
    entry.precedes_loss = has_target && has_loss && old->end_offset > old->log_start_offset;
    entry.replaced_ms = entry.serves_until_ms = policy->replaced_ms;
    if (entry.precedes_loss) { /* An operator who purged earlier cannot have meant this point. */
        entry.metadata_offset = next->metadata_offset;
    }
    next->generation++;
    if ((!has_target && archive->points.count == 0) || !keeps_archive(policy, &entry)) {
        return NULL;
    }
    next->archives.items[next->archives.count++] = entry;
    archive->archives.items = arena_dup(arena, &entry, sizeof entry);
    archive->archives.count = 1;
    archive->archived_segments.count = 0;
    return archive;
}

/* Returns true if the neighbours have every record of `archive` that compaction has not superseded,
 * and if a restore would then go back at most twice as far as it was asked to. */
static bool may_thin(const struct backup_partition_archive *previous,
                     const struct backup_partition_archive *archive, int64_t next_start,
                     const struct backup_history_policy *policy)
{
    int64_t gap_ms = archive->serves_until_ms - previous->replaced_ms;
    return archive->cause == ARCHIVE_COMPACTED_AGAIN && !policy->is_being_restored &&
           previous->cause != ARCHIVE_DIVERGED &&
           previous->generation != BACKUP_UNREAD_GENERATION &&
           previous->log_start_offset <= archive->log_start_offset &&
           next_start <= MAX(archive->log_start_offset, previous->end_offset) &&
           MAX(gap_ms, 1) <= policy->expiry_ms - archive->serves_until_ms &&
           gap_ms <= policy->history_ms / GAPS_PER_HISTORY;
}

static void thin_archives(struct backup_partition *next, const struct backup_history_policy *policy)
{
    struct backup_partition_archive *all = next->archives.items;
    for (int32_t i = next->archives.count - 1; i > 0; i--) {
        int64_t next_start =
            i + 1 < next->archives.count ? all[i + 1].log_start_offset : lowest_start(next);
        if (may_thin(&all[i - 1], &all[i], next_start, policy)) {
            ASSERT(!all[i].precedes_loss);
            all[i - 1].serves_until_ms = MAX(all[i - 1].serves_until_ms, all[i].serves_until_ms);
            ARRAY_REMOVE(all, next->archives.count, i, 1);
        }
    }
}

static void add_if_archived(struct backup_partition *next,
                            struct backup_partition_reference reference)
{
    const struct backup_partition_archive *all = next->archives.items;
    int32_t at = BISECT(i, next->archives.count, all[i].generation < reference.first_generation);
    if ((at < next->archives.count && all[at].generation <= reference.last_generation) ||
        (reference.first_generation == BACKUP_UNREAD_GENERATION && next->unread_since_ms > 0)) {
        next->archived_segments.items[next->archived_segments.count++] = reference;
    }
}

static void update_references(const struct backup_partition *old, struct backup_partition *next,
                              struct arena *arena)
{
    struct needed_segments before =
        backup_history_segments(&(struct backup_partition){.segments = old->segments}, arena);
    struct needed_segments after = backup_history_segments(next, arena);
    FOR_EACH_MUTABLE(segment, next->segments.items, next->segments.count) {
        const struct backup_partition_reference *known = backup_history_find(before, &segment->id);
        segment->first_generation = known != NULL ? known->first_generation : next->generation;
    }
    ITEMS_RESERVE(arena, next->archived_segments,
                  old->archived_segments.count + old->segments.count);
    FOR_EACH_ITEM(reference, old->archived_segments) {
        add_if_archived(next, *reference);
    }
    FOR_EACH_ITEM(segment, old->segments) {
        if (backup_history_find(after, &segment->id) == NULL) {
            add_if_archived(next, (struct backup_partition_reference){
                                      segment->id, segment->size_bytes, segment->first_generation,
                                      next->generation - 1});
        }
    }
}

struct backup_partition *backup_history_advance(const struct backup_partition *old, bool has_loss,
                                                const struct backup_history_policy *policy,
                                                struct backup_partition *next, struct arena *arena)
{
    ASSERT(next->points.count == 0 && next->archives.count == 0);
    ASSERT(next->archived_segments.count == 0);
    struct backup_partition *archive = NULL;
    next->generation = old->generation;
    next->first_epoch = old->first_epoch;
    next->branch = old->branch;
    next->history_ms = policy->setting.configured_ms;
    next->former_history_ms = policy->setting.former_ms;
    next->former_until_ms = policy->setting.former_until_ms;
    next->file_history_ms = policy->file_history_ms;
    next->unread_since_ms = keeps_unread(policy, old) ? old->unread_since_ms : 0;
    next->unread_records =
        (int8_t)(next->unread_since_ms > 0 ? old->unread_records : UNREAD_IN_LOG);
    ITEMS_RESERVE(arena, next->archives, old->archives.count + 1);
    FOR_EACH_ITEM(entry, old->archives) {
        if (keeps_archive(policy, entry)) {
            next->archives.items[next->archives.count++] = *entry;
        }
    }
    has_loss |= advance_limits(old, policy->limits, next);
    if (old->partition_count > 0) {
        enum backup_archive_cause cause = find_archive_cause(old, has_loss, policy, next);
        if (cause == ARCHIVE_NONE) {
            continue_generation(old, policy, next, arena);
        } else {
            archive = end_generation(old, has_loss, cause, policy, next, arena);
        }
    }
    thin_archives(next, policy);
    update_references(old, next, arena);
    return archive;
}
