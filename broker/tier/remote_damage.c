/* Lists the offsets of a replica that should be in remote storage, but have no intact copy there.
 *
 * Happy path: a damaged segment no longer counts as a copy, so the leader copies its records again,
 * under a new segment id. If the leader does not, a follower that has the records does.
 *
 * Failure modes: each broker relies only on its own checks, because it may have another store than
 * the others. For the same reason, a damaged segment stays until retention passes it. Only a read
 * finds corruption, so the broker that finds it asks the others to read the segment too.
 *
 * Known limits:
 * - Only a read finds a flipped bit in an object, and after a restart the broker may not know of
 *   the damage until the next read.
 * - topic truncate stops at the high watermark. If the first segments were lost before they were
 *   committed, skip them with kafka-delete-records.sh.
 * - If an operator puts lost segments back after a replica has started beyond them, their
 *   aborted records can become visible. */
#include "broker/log/log.h"
#include "broker/log/repair/damage.h"
#include "broker/tier/tier_internal.h"

enum {
    RANGES_MAX = 100,
    WARNINGS_PER_INTERVAL = 10,
    /* In task intervals. A follower with a wrong store must be reported for long enough to be
       noticed. */
    FOLLOWER_WAIT_INTERVALS = 10
};

void remote_damage_record(struct tier *tier, const struct remote_location *location,
                          enum remote_presence presence, const char *cause)
{
    struct tiered_partition *partition =
        tier_find_partition(tier, &location->topic_id, location->partition);
    const struct remote_segment *segment =
        partition != NULL ? remote_log_segment(partition->remote, &location->segment_id) : NULL;
    if (segment == NULL || segment->state != REMOTE_COPY_FINISHED ||
        segment->presence == presence ||
        (presence == REMOTE_SUSPECT && remote_segment_is_damaged(segment))) {
        return;
    }
    if (presence == REMOTE_CORRUPT && segment->presence == REMOTE_PRESENT) {
        remote_log_report_corruption(partition->remote, &segment->id);
    }
    bool was_damaged = remote_segment_is_damaged(segment);
    remote_log_set_presence(partition->remote, &segment->id, presence);
    tiered_partition_wake(partition);
    if (was_damaged != remote_segment_is_damaged(segment)) {
        (void)logger_limit_is_first(&tier->damage_warning, env_now_ms(tier->env),
                                    TIER_WARNING_INTERVAL_MS);
        enum logger_level level = was_damaged ? LOGGER_INFO : LOGGER_WARN;
        tier_log_line(
            partition, tier->damage_warning.count <= WARNINGS_PER_INTERVAL ? level : LOGGER_DEBUG,
            "remote segment %s with offsets %lld to %lld is %s%s", UUID_TEXT(&segment->id),
            (long long)segment->start_offset, (long long)segment->end_offset,
            was_damaged ? "intact again" : "damaged, and is copied again if a replica has it: ",
            was_damaged ? "" : cause);
    }
}

void tiered_partition_serve_leader(struct tiered_partition *partition)
{
    enum { SOURCE_MS = 30000 };
    partition->damage.source_until_ms = env_now_ms(partition->tier->env) + SOURCE_MS;
    partition->damage.checks_last_remote = true;
    tiered_partition_wake(partition);
}

static int64_t first_watched_offset(const struct tiered_partition *partition)
{
    return partition->was_leader ? log_start(partition->log) : log_local_start(partition->log);
}

const struct remote_segment *tier_next_segment(const struct tiered_partition *partition,
                                               int64_t *offset)
{
    *offset = MAX(*offset, first_watched_offset(partition));
    return remote_log_find_next(partition->remote, tier_lineage(partition), offset);
}

/* Returns the first offset from `offset` on that no intact segment has. *index keeps the position
 * among the segments, so that a whole log takes linear time. */
static int64_t skip_intact(const struct tiered_partition *partition, int64_t offset, size_t *index)
{
    const struct remote_log *remote = partition->remote;
    for (; *index < remote->segment_count && remote->segments[*index]->start_offset <= offset;
         ++*index) {
        const struct remote_segment *segment = remote->segments[*index];
        if (segment->end_offset >= offset && segment->state == REMOTE_COPY_FINISHED &&
            !remote_segment_is_damaged(segment)) {
            int64_t valid_end = remote_segment_valid_end(segment, tier_lineage(partition));
            offset = MAX(offset, valid_end);
        }
    }
    return offset;
}

/* Adds the ranges within [offset, end_offset), and returns the new count. */
static size_t find_ranges(const struct tiered_partition *partition, int64_t offset,
                          int64_t end_offset, enum log_damage_state state,
                          struct log_damage *ranges, size_t count)
{
    const struct remote_log *remote = partition->remote;
    struct remote_lineage lineage = tier_lineage(partition);
    /* Only the leader knows the log start offset well enough to judge a gap below the local log. */
    int64_t deleted_end =
        MAX(remote_log_deleted_end(remote, lineage), first_watched_offset(partition));
    size_t first = count;
    size_t index = 0;
    for (int64_t next = 0; (offset = skip_intact(partition, offset, &index)) < end_offset &&
                           count - first < RANGES_MAX;
         offset = next) {
        const struct remote_segment *segment = remote_log_find(remote, lineage, offset, &next);
        next = MIN(segment != NULL ? next : INT64_MAX, remote_log_next_start(remote, offset));
        next = MIN(next, end_offset);
        if (segment == NULL && offset < deleted_end) {
            next = MIN(next, deleted_end);
            continue;
        }
        if (count == first || ranges[count - 1].next_offset < offset) {
            ranges[count++] = (struct log_damage){
                .first_offset = offset, .segment_base_offset = -1, .state = state};
        }
        ranges[count - 1].next_offset = next;
        ranges[count - 1].size += segment != NULL ? segment->size_bytes : 0;
    }
    return count;
}

static void set_ranges(struct tiered_partition *partition, struct log_damage *ranges, size_t count)
{
    struct remote_damage *damage = &partition->damage;
    bool has_changed = count != damage->count;
    for (size_t i = 0, k = 0; i < count; i++) {
        while (k < damage->count && damage->ranges[k].first_offset < ranges[i].first_offset) {
            k++;
        }
        const struct log_damage *old = k < damage->count ? &damage->ranges[k] : NULL;
        bool is_known = old != NULL && old->first_offset == ranges[i].first_offset &&
                        old->next_offset == ranges[i].next_offset && old->state == ranges[i].state;
        ranges[i].found_ms = is_known ? old->found_ms : env_timestamp_ms(partition->tier->env);
        has_changed |= !is_known;
    }
    if (has_changed) {
        mem_free(damage->ranges);
        damage->ranges = count > 0 ? mem_dup(ranges, count * sizeof *ranges) : NULL;
        damage->count = count;
        partition->tier->damage_events++;
        if (partition->log != NULL) {
            partition->ops->status_changed(partition->replica);
        }
    }
}

/* Returns the first local offset that lacks an intact remote segment, and whose segment can be
 * exported, or -1. */
static int64_t first_exportable_offset(const struct tiered_partition *partition)
{
    struct log_damage ranges[RANGES_MAX];
    struct log_segment_info local;
    int64_t offset = MAX(log_local_start(partition->log), partition->discard.abandoned_end);
    while (find_ranges(partition, offset, partition->summary.end_offset, LOG_DAMAGE_REPAIRING,
                       ranges, 0) > 0) {
        offset = ranges[0].first_offset;
        if (!log_describe_segment(partition->log, offset, &local)) {
            return offset;
        }
        const struct log_damage *damage = log_damage_from(partition->log, local.base_offset);
        if (damage == NULL || damage->first_offset >= local.end_offset) {
            return offset;
        }
        offset = MAX(local.end_offset, offset + 1);
    }
    return -1;
}

void remote_damage_review(struct tiered_partition *partition)
{
    struct tier *tier = partition->tier;
    struct log_damage ranges[2 * RANGES_MAX];
    size_t lost = 0;
    size_t count = 0;
    if (partition->log != NULL && partition->is_synced && remote_log_is_loaded(partition->remote)) {
        int64_t local_start = log_local_start(partition->log);
        lost = find_ranges(partition, log_start(partition->log), local_start, LOG_DAMAGE_NO_COPY,
                           ranges, 0);
        count = find_ranges(partition, local_start, partition->summary.end_offset,
                            LOG_DAMAGE_REPAIRING, ranges, lost);
    }
    if (count > lost && partition->damage.repair_offset < 0) {
        /* The random part keeps the followers from all making a copy. */
        int64_t interval_ms = MIN(INT32_MAX, settings_long(tier->config.settings->values,
                                                           "remote.log.manager.task.interval.ms"));
        int64_t intervals =
            FOLLOWER_WAIT_INTERVALS + (int64_t)(env_random(tier->env) % FOLLOWER_WAIT_INTERVALS);
        partition->damage.repair_after_ms = env_now_ms(tier->env) + intervals * interval_ms;
    }
    partition->damage.repair_offset = count > lost ? ranges[lost].first_offset : -1;
    if (count > lost && tiered_partition_is_discarding(partition)) {
        partition->damage.repair_offset = first_exportable_offset(partition);
    }
    set_ranges(partition, ranges, count);
}

bool remote_damage_has_local_records(const struct tiered_partition *partition)
{
    const struct remote_damage *damage = &partition->damage;
    return ARRAY_ANY(range, damage->ranges, damage->count,
                     range->state == LOG_DAMAGE_REPAIRING &&
                         range->first_offset < log_end(partition->log));
}

bool remote_damage_overlaps(const struct tiered_partition *partition,
                            const struct remote_segment *segment)
{
    return ARRAY_ANY(range, partition->damage.ranges, partition->damage.count,
                     range->first_offset <= segment->end_offset &&
                         range->next_offset > segment->start_offset);
}

size_t tiered_partition_damage(const struct tiered_partition *partition,
                               const struct log_damage **ranges)
{
    *ranges = partition != NULL ? partition->damage.ranges : NULL;
    return partition != NULL ? partition->damage.count : 0;
}
