/* Limits of the fault model:
 * - The backup history is 0, up to 30 s, or a week. It is measured by the nodes' clocks, so
 *   after a jump of minutes only the week is still checked. The operator finally purges the
 *   points that cannot expire within 35 s. A deleted topic's points all expire, also those
 *   before a loss. Descriptions and archives are not damaged, and a damaged segment that only
 *   earlier points need is not repaired. */
#include "tests/sim/checkers/restore_points.h"

#include "broker/backup/backup_internal.h"
#include "broker/metadata/held_topics.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/stored_values.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/stored_points.h"
#include "tests/sim/workloads/disaster.h"

enum { POLL_US = 20000, EXPIRY_WAIT_MAX_MS = 35000 };

enum record_state {
    RECORD_NEWEST,     /* In the newest point. */
    RECORD_REPLACED,   /* Retention, DeleteRecords or compaction has removed it from the log. */
    RECORD_SUPERSEDED, /* Compaction has removed it in favour of a later value. */
    RECORD_LOST        /* A leader lacked it. */
};

struct reported_record {
    struct stored_record record;
    enum record_state state;
    int64_t left_ms; /* The time of the first point without it. */
    /* A leader has reported such a point. Until then, another one may take that point's place. */
    bool is_confirmed;
    /* Of the last reported point with the record. */
    int64_t point_ms;
    int64_t metadata_offset;
};

struct point_digest {
    int64_t time_ms;
    int64_t start_offset;
    int64_t end_offset;
    uint64_t digest;
};

/* Where a leader epoch began, and the epoch of the record before that, or -1. */
struct epoch_origin {
    int32_t epoch;
    int32_t parent;
    int64_t start_offset;
};

struct backed_up_partition {
    struct uuid topic_id;
    int32_t index;
    char name[48];
    char folder[192];
    struct stored_points points; /* As they are in the bucket. */
    bool is_reported;            /* The newest of them has been. */
    bool has_late_put;
    bool has_target;
    int64_t history_ms;
    bool is_deleted;
    bool is_topic_purged;
    int64_t deleted_ms; /* While the topic exists, the earliest time that a deletion could have. */
    struct {
        struct reported_record *items; /* By offset. */
        size_t count;
        size_t capacity;
    } records;
    struct {
        struct point_digest *items;
        size_t count;
        size_t capacity;
    } digests;
    struct {
        struct epoch_origin *items;
        size_t count;
        size_t capacity;
    } origins;
    struct {
        struct stored_purge_request *items;
        size_t count;
        size_t capacity;
    } purges;
};

struct restore_points {
    struct stored_segments segments;
    struct backed_up_partition *items;
    size_t count;
    size_t capacity;
    int64_t max_expiry_ms; /* The latest time by which any node has expired data. */
    int64_t next_poll_us;
};

struct restore_points *restore_points_new(void)
{
    return mem_zalloc(sizeof(struct restore_points));
}

void restore_points_free(struct restore_points *self)
{
    FOR_EACH_MUTABLE(partition, self->items, self->count) {
        stored_points_free(&partition->points);
        mem_free(partition->records.items);
        mem_free(partition->digests.items);
        mem_free(partition->origins.items);
        mem_free(partition->purges.items);
    }
    stored_segments_free(&self->segments);
    mem_free(self->items);
    mem_free(self);
}

static bool read_row(const struct simulation *run, enum stored_table table,
                     const struct backed_up_partition *partition, void *out)
{
    LOCAL_ARENA(arena); /* The callers use only numbers. */
    const struct image *image = checker_committed_image(run->checker);
    return stored_table_count(image, table) > 0 &&
           stored_row_read(stored_table_find(image, table, UUID_TEXT(&partition->topic_id)), &arena,
                           out);
}

static int64_t earliest_clock_ms(const struct simulation *run)
{
    int64_t time_ms = env_wall_ms(run->actors[0]->env);
    FOR_EACH(server, run->servers, run->server_count) {
        if (server->broker != NULL) {
            time_ms = MIN(time_ms, env_retention_start_ms(server->broker->env));
        }
    }
    return time_ms;
}

static void note_deletion(const struct simulation *run, struct backed_up_partition *partition)
{
    struct stored_deleted_backup deleted;
    if (read_row(run, STORED_DELETED_BACKUPS, partition, &deleted)) {
        partition->deleted_ms = MIN(partition->deleted_ms, deleted.deleted_ms); /* A slow commit. */
    }
}

void restore_points_on_commit(struct simulation *run)
{
    for (size_t i = 0; run->tiering != NULL && i < run->tiering->points->count; i++) {
        note_deletion(run, &run->tiering->points->items[i]);
    }
}

static void add_purge(struct backed_up_partition *partition, struct stored_purge_request purge)
{
    __typeof__(partition->purges) *purges = &partition->purges;
    if (!ARRAY_ANY(known, purges->items, purges->count,
                   known->metadata_offset == purge.metadata_offset)) {
        *MEM_PUSH(purges->items, purges->count, purges->capacity) = purge;
    }
}

/* Several purges can be committed between two polls. */
static void note_purges(const struct simulation *run, struct backed_up_partition *partition)
{
    LOCAL_ARENA(arena);
    struct stored_purge row;
    const struct image *image = checker_committed_image(run->checker);
    if (stored_table_count(image, STORED_BACKUP_PURGES) > 0 &&
        stored_row_read(
            stored_table_find(image, STORED_BACKUP_PURGES, UUID_TEXT(&partition->topic_id)), &arena,
            &row)) {
        FOR_EACH_ITEM(earlier, row.earlier) {
            add_purge(partition, *earlier);
        }
        add_purge(partition, (struct stored_purge_request){row.metadata_offset, row.before_ms});
    }
}

static void note_metadata(struct simulation *run, struct backed_up_partition *partition)
{
    const struct image_topic *topic =
        image_topic_by_id(checker_committed_image(run->checker), &partition->topic_id);
    partition->is_deleted = topic == NULL;
    if (topic != NULL) {
        /* A restored topic has its source's backup history. */
        const char *own =
            image_config_value(checker_committed_image(run->checker), IMAGE_RESOURCE_TOPIC,
                               topic->name, "remote.backup.history.ms");
        partition->history_ms = own != NULL ? strtoll(own, NULL, 10) : run->tiering->history_ms;
        partition->has_target = backup_history_has_target(run, topic->name);
        partition->deleted_ms = earliest_clock_ms(run);
    } else {
        note_deletion(run, partition);
    }
    if (partition->records.count > 0 && exempt(EXEMPT_REMOVED_TARGET, !partition->has_target)) {
        partition->records.count = 0;
    }
    note_purges(run, partition);
}

static struct reported_record *find_or_add_record(struct simulation *run,
                                                  struct backed_up_partition *partition,
                                                  const struct stored_record *record)
{
    __typeof__(partition->records) *all = &partition->records;
    size_t at = BISECT(i, all->count, all->items[i].record.offset < record->offset);
    for (; at < all->count && all->items[at].record.offset == record->offset; at++) {
        if (all->items[at].record.hash == record->hash) {
            return &all->items[at];
        }
    }
    (void)MEM_PUSH(all->items, all->count, all->capacity);
    memmove(&all->items[at + 1], &all->items[at], (all->count - 1 - at) * sizeof *all->items);
    run->stats->tiering.reported_records++;
    return &all->items[at];
}

static void note_report(struct simulation *run, struct backed_up_partition *partition,
                        const struct replica *leader)
{
    const struct backup_partition *stored = &partition->points.description;
    const struct description_state *description = description_of_leader(leader->remote);
    /* The bucket may have a later point, whose put has not returned. */
    if (partition->is_reported || partition->points.count == 0 ||
        stored->leader_epoch != leader->leader_epoch ||
        backup_status(leader->remote).end_offset != stored->end_offset ||
        description->content.time_ms != stored->time_ms ||
        description->content.metadata_offset != stored->metadata_offset) {
        return;
    }
    partition->is_reported = true;
    FOR_EACH_MUTABLE(reported, partition->records.items, partition->records.count) {
        reported->is_confirmed = true;
    }
    const struct stored_point *newest = partition->points.items;
    FOR_EACH(record, newest->records, newest->record_count) {
        *find_or_add_record(run, partition, record) =
            (struct reported_record){.record = *record,
                                     .left_ms = INT64_MAX,
                                     .point_ms = stored->time_ms,
                                     .metadata_offset = stored->metadata_offset};
    }
}

static void note_origin(struct backed_up_partition *partition, const struct replica *leader)
{
    __typeof__(partition->origins) *all = &partition->origins;
    const struct log *log = leader->log;
    int64_t start = log_end(log);
    if (all->count > 0 && all->items[all->count - 1].epoch >= leader->leader_epoch) {
        return;
    }
    while (start > log_start(log) && log_epoch_at(log, start - 1) >= leader->leader_epoch) {
        start--;
    }
    if (start < log_end(log)) {
        *MEM_PUSH(all->items, all->count, all->capacity) = (struct epoch_origin){
            leader->leader_epoch, start > log_start(log) ? log_epoch_at(log, start - 1) : -1,
            start};
    }
}

/* A replaced leader's report does not count, because its successor may not have seen that point. */
static void poll_partition(struct simulation *run, struct backed_up_partition *partition)
{
    const struct image_partition *state = image_partition_of(
        checker_committed_image(run->checker), &partition->topic_id, partition->index);
    note_metadata(run, partition);
    if (!partition->has_target || state == NULL || state->leader < 0 ||
        !run->servers[state->leader - 1].ready) {
        return;
    }
    const struct replica *leader = replicas_find(run->servers[state->leader - 1].broker->replicas,
                                                 &partition->topic_id, partition->index);
    if (leader != NULL && leader->role == REPLICA_LEADER &&
        leader->leader_epoch == state->leader_epoch && replica_log(leader) != NULL &&
        leader->remote != NULL) {
        note_origin(partition, leader);
        note_report(run, partition, leader);
    }
}

void restore_points_step(struct simulation *run)
{
    struct restore_points *self = run->tiering->points;
    FOR_EACH(server, run->servers, run->server_count) {
        if (server->broker != NULL && server->broker->quorum != NULL) {
            self->max_expiry_ms = MAX(self->max_expiry_ms, env_expiry_ms(server->broker->env));
        }
    }
    if (sim_now_us(run->sim) >= self->next_poll_us) {
        self->next_poll_us = sim_now_us(run->sim) + POLL_US;
        FOR_EACH_MUTABLE(partition, self->items, self->count) {
            poll_partition(run, partition);
        }
    }
}

/* Tombstones and aborted transactions also remove values from TXN_TABLE_TOPIC, and may never reach
 * the bucket. workloads/restore_consumer.c checks that topic's compaction. */
static bool is_superseded(const struct backed_up_partition *partition,
                          const struct stored_record *record)
{
    const struct stored_point *newest = partition->points.items;
    return strstr(partition->name, TXN_TABLE_TOPIC) != NULL ||
           (record->has_key &&
            ARRAY_ANY(later, newest->records, newest->record_count,
                      later->offset > record->offset && later->key_hash == record->key_hash));
}

static enum record_state find_state(const struct backed_up_partition *partition,
                                    const struct stored_record *record)
{
    const struct stored_point *newest = partition->points.items;
    const struct stored_record *current = stored_point_find(newest, record->offset);
    if (current != NULL) {
        return current->hash == record->hash ? RECORD_NEWEST : RECORD_LOST;
    }
    if (record->offset >= newest->end_offset) {
        return RECORD_LOST;
    }
    return record->offset >= newest->start_offset && is_superseded(partition, record)
               ? RECORD_SUPERSEDED
               : RECORD_REPLACED;
}

static void note_departures(struct simulation *run, struct backed_up_partition *partition)
{
    /* A put may be slow, and its writer's clock may be ahead. */
    int64_t now_ms = MIN(partition->points.description.time_ms, earliest_clock_ms(run));
    FOR_EACH_MUTABLE(reported, partition->records.items, partition->records.count) {
        if (reported->state != RECORD_NEWEST && reported->is_confirmed) {
            continue;
        }
        enum record_state state = find_state(partition, &reported->record);
        if (state != RECORD_NEWEST) {
            run->stats->tiering.lost_records += state == RECORD_LOST && state != reported->state;
            run->stats->tiering.replaced_records +=
                state == RECORD_REPLACED && state != reported->state;
            reported->state = reported->state == RECORD_NEWEST || reported->state == RECORD_LOST
                                  ? state
                                  : reported->state;
            reported->is_confirmed = false;
            reported->left_ms = MIN(reported->left_ms, now_ms);
        }
    }
}

static bool is_restorable(const struct stored_points *points, const struct stored_record *record)
{
    FOR_EACH_ITEM(point, *points) {
        const struct stored_record *found =
            !point->lacks_segment ? stored_point_find(point, record->offset) : NULL;
        if (found != NULL && found->hash == record->hash) {
            return true;
        }
    }
    return false;
}

static bool is_past_history(const struct simulation *run,
                            const struct backed_up_partition *partition, int64_t since_ms)
{
    return partition->history_ms == 0 ||
           run->tiering->points->max_expiry_ms - since_ms >= partition->history_ms;
}

static bool is_backup_released(const struct simulation *run,
                               const struct backed_up_partition *partition)
{
    return partition->is_deleted &&
           !held_topic_exists(checker_committed_image(run->checker), &partition->topic_id) &&
           (is_past_history(run, partition, partition->deleted_ms) ||
            exempt(EXEMPT_PURGED_POINT, partition->is_topic_purged));
}

static bool is_record_released(const struct simulation *run,
                               const struct backed_up_partition *partition,
                               const struct reported_record *reported)
{
    if (reported->state == RECORD_NEWEST) {
        return false;
    }
    return (reported->state != RECORD_LOST && is_past_history(run, partition, reported->left_ms)) ||
           exempt(EXEMPT_SUPERSEDED_VALUE, reported->state == RECORD_SUPERSEDED) ||
           exempt(EXEMPT_PURGED_POINT,
                  ARRAY_ANY(purge, partition->purges.items, partition->purges.count,
                            reported->metadata_offset < purge->metadata_offset &&
                                reported->point_ms < purge->before_ms));
}

static void check_records(struct simulation *run, struct backed_up_partition *partition)
{
    static const char *const reasons[] = {[RECORD_NEWEST] = "it was in the newest point",
                                          [RECORD_REPLACED] =
                                              "remote.backup.history.ms has not passed",
                                          [RECORD_LOST] = "it was in the last point before a loss"};
    size_t count = 0;
    FOR_EACH_ITEM(reported, partition->records) {
        if (is_restorable(&partition->points, &reported->record)) {
            partition->records.items[count++] = *reported;
        } else if (!is_record_released(run, partition, reported)) {
            report_violation(&run->status,
                             "data loss: offset %" PRId64
                             " of %s (epoch %d) was reported as backed up, "
                             "and no complete restore point has it, although %s",
                             reported->record.offset, partition->name, reported->record.epoch,
                             reasons[reported->state]);
        }
    }
    partition->records.count = count;
}

/* Returns false if the log with `later` is known to have had another record in place of `record`.
 */
static bool may_precede(const struct backed_up_partition *partition,
                        const struct stored_record *record, const struct stored_record *later)
{
    for (int32_t epoch = later->epoch; epoch != record->epoch;) {
        const struct epoch_origin *origin = ARRAY_FIND(
            item, partition->origins.items, partition->origins.count, item->epoch == epoch);
        if (origin == NULL || origin->start_offset <= record->offset) {
            return origin == NULL && (epoch < 0 || epoch > record->epoch);
        }
        epoch = origin->parent;
    }
    return true;
}

/* Returns what is wrong with a complete point, or NULL. */
static const char *check_content(struct backed_up_partition *partition,
                                 const struct stored_point *point)
{
    struct point_digest now = {point->time_ms, point->start_offset, point->end_offset, 0};
    FOR_EACH(record, point->records, point->record_count) {
        now.digest += record->hash * (uint64_t)(record->offset + 1);
        if (record > point->records && !may_precede(partition, record - 1, record)) {
            return "joins diverged logs";
        }
    }
    __typeof__(partition->digests) *all = &partition->digests;
    const struct point_digest *known =
        ARRAY_FIND(item, all->items, all->count,
                   item->time_ms == now.time_ms && item->start_offset == now.start_offset &&
                       item->end_offset == now.end_offset);
    if (known != NULL) {
        return known->digest != now.digest ? "has changed its records" : NULL;
    }
    *MEM_PUSH(all->items, all->count, all->capacity) = now;
    return point != partition->points.items ? "was never the newest point" : NULL;
}

static void check_points(struct simulation *run, struct backed_up_partition *partition)
{
    if (partition->points.missing_archive != NULL) {
        report_violation(&run->status, "the description of %s names the missing archive %s",
                         partition->name, partition->points.missing_archive);
    }
    FOR_EACH_ITEM(point, partition->points) {
        const char *problem = check_content(partition, point);
        if (point->lacks_segment) {
            problem = "lacks a segment";
        }
        if (problem != NULL) {
            report_violation(&run->status,
                             "the restore point of %s at %" PRId64 " with the offsets [%" PRId64
                             ", %" PRId64 ") %s",
                             partition->name, point->time_ms, point->start_offset,
                             point->end_offset, problem);
        }
    }
}

static void check_partition(struct simulation *run, struct backed_up_partition *partition)
{
    const struct backup_partition *stored = &partition->points.description;
    poll_partition(run, partition);
    stored_points_free(&partition->points);
    partition->points = stored_points_read(run, &run->tiering->points->segments, partition->folder,
                                           partition->index);
    if (partition->points.count > 0) {
        snprintf(partition->name, sizeof partition->name, "%.*s-%d", stored->topic.size,
                 stored->topic.data, partition->index);
        note_departures(run, partition);
        /* This remembers the point, even if its topic has no target yet or is held. */
        (void)check_content(partition, partition->points.items);
    }
    if (partition->has_target && !is_backup_released(run, partition)) {
        check_records(run, partition);
        check_points(run, partition);
    }
}

/* A description's key ends in TOPICID/PARTITION/NAME. Returns NULL for any other key. */
static struct backed_up_partition *find_or_add_partition(struct restore_points *self,
                                                         const char *key)
{
    struct backed_up_partition added = {0};
    if (strstr(key, BACKUP_FOLDER) == NULL ||
        !remote_history_parse_folder(key, &added.topic_id, &added.index)) {
        return NULL;
    }
    FOR_EACH_MUTABLE(partition, self->items, self->count) {
        if (partition->index == added.index && uuid_equal(&partition->topic_id, &added.topic_id)) {
            return partition;
        }
    }
    snprintf(added.folder, sizeof added.folder, "%.*s/", (int)(strrchr(key, '/') - key), key);
    *MEM_PUSH(self->items, self->count, self->capacity) = added;
    return &self->items[self->count - 1];
}

static bool names_segment(const struct stored_points *points, const struct uuid *id)
{
    return ARRAY_ANY(named, points->segment_ids, points->segment_count, uuid_equal(named, id));
}

bool restore_points_name_segment(const struct simulation *run, const struct uuid *id)
{
    const struct restore_points *self = run->tiering->points;
    return ARRAY_ANY(partition, self->items, self->count, names_segment(&partition->points, id));
}

void restore_points_on_object(struct simulation *run, enum sim_store_op op, const char *key,
                              bool is_late)
{
    struct restore_points *self = run->tiering->points;
    struct segment_key parts;
    if (remote_history_parse_key(key, &parts)) {
        stored_segments_on_object(&self->segments, run->sim, op, key);
        FOR_EACH_MUTABLE(partition, self->items, op == SIM_STORE_DELETE ? self->count : 0) {
            if (names_segment(&partition->points, &parts.id)) {
                check_partition(run, partition);
            }
        }
        return;
    }
    struct backed_up_partition *partition = find_or_add_partition(self, key);
    if (partition != NULL) {
        const struct backup_partition *stored = &partition->points.description;
        check_partition(run, partition);
        partition->is_reported = false;
        partition->has_late_put |= is_late && op == SIM_STORE_PUT;
        sim_note(run->sim,
                 "backup of %s: offsets [%" PRId64 ", %" PRId64 ") at %" PRId64
                 " in epoch %d, %zu points, %d archives",
                 partition->name, stored->log_start_offset, stored->end_offset, stored->time_ms,
                 stored->leader_epoch, partition->points.count, stored->archives.count);
    }
}

void restore_points_on_source_object(struct simulation *run, enum sim_store_op op, const char *key)
{
    if (remote_history_parse_key(key, &(struct segment_key){0})) {
        restore_points_on_object(run, op, key, false);
    }
}

void restore_points_on_topic_purge(struct simulation *run, const struct uuid *topic_id)
{
    for (size_t i = 0; run->tiering != NULL && i < run->tiering->points->count; i++) {
        struct backed_up_partition *partition = &run->tiering->points->items[i];
        partition->is_topic_purged |= uuid_equal(&partition->topic_id, topic_id);
    }
}

void restore_points_check_final_upload(struct simulation *run, const struct uuid *topic_id,
                                       int32_t index, int64_t end_offset)
{
    struct stored_deleted_backup deleted;
    if (run->tiering == NULL ||
        !read_row(run, STORED_DELETED_BACKUPS, &(struct backed_up_partition){.topic_id = *topic_id},
                  &deleted) ||
        deleted.incomplete_partition_count > 0) {
        return;
    }
    const struct restore_points *self = run->tiering->points;
    if (!ARRAY_ANY(item, self->items, self->count,
                   item->index == index && uuid_equal(&item->topic_id, topic_id) &&
                       item->points.description.end_offset >= end_offset)) {
        report_violation(&run->status,
                         "data loss: the final upload of topic id %s was confirmed, but the backup "
                         "of partition %d lacks the acknowledged offset %" PRId64,
                         UUID_TEXT(topic_id), index, end_offset - 1);
    }
}

/* Returns when the earlier points cease to keep objects, INT64_MAX for never, or -1 if they keep
 * none. A clock that was ahead may have set that time. */
static int64_t history_end_ms(const struct simulation *run,
                              const struct backed_up_partition *partition)
{
    const struct backup_partition *stored = &partition->points.description;
    int64_t history_ms = partition->history_ms;
    struct stored_deleted_backup deleted;
    if (partition->is_deleted) {
        return read_row(run, STORED_DELETED_BACKUPS, partition, &deleted)
                   ? deleted.deleted_ms + history_ms
                   : -1;
    }
    if (stored->unread_since_ms > 0 && stored->unread_records == UNREAD_LOST) {
        return INT64_MAX; /* Only a purge removes records that the log has lost. */
    }
    int64_t end_ms = stored->unread_since_ms > 0 ? stored->unread_since_ms + history_ms : -1;
    int64_t replaced_ms = 0; /* Points expire in their order. */
    FOR_EACH_ITEM(point, stored->points) {
        replaced_ms = MAX(replaced_ms, point->replaced_ms);
        if (point->log_start_offset < stored->log_start_offset) {
            end_ms = MAX(end_ms, replaced_ms + history_ms);
        }
    }
    FOR_EACH_ITEM(archive, stored->archives) {
        end_ms =
            MAX(end_ms, archive->precedes_loss ? INT64_MAX : archive->serves_until_ms + history_ms);
    }
    return end_ms;
}

struct uuid restore_points_choose_topic(struct simulation *run, bool only_lasting)
{
    struct uuid chosen = {0};
    int count = 0;
    int64_t horizon_ms = env_wall_ms(run->actors[0]->env) + EXPIRY_WAIT_MAX_MS;
    /* A deleted topic may have segments without a description. */
    FOR_EACH_ROW(row, checker_committed_image(run->checker), STORED_DELETED_BACKUPS, "") {
        if ((!only_lasting || row->number > horizon_ms) && random_below(run, ++count) == 0) {
            chosen = row->parts.topic_id;
        }
    }
    FOR_EACH_ITEM(partition, *run->tiering->points) {
        bool lasts = history_end_ms(run, partition) > horizon_ms;
        if (!partition->is_deleted && (only_lasting ? lasts : partition->has_target) &&
            random_below(run, ++count) == 0) {
            chosen = partition->topic_id;
        }
    }
    return chosen;
}

static const struct backed_up_partition *find_first_partition(const struct simulation *run,
                                                              const struct uuid *topic_id)
{
    const struct restore_points *self = run->tiering->points;
    return ARRAY_FIND(item, self->items, self->count,
                      item->index == 0 && uuid_equal(&item->topic_id, topic_id));
}

int64_t restore_points_choose_time(struct simulation *run, const struct uuid *topic_id)
{
    const struct backed_up_partition *partition = find_first_partition(run, topic_id);
    if (partition == NULL || partition->points.count == 0) {
        return -1;
    }
    return partition->points.items[random_below(run, (int64_t)partition->points.count)].time_ms;
}

bool restore_points_had_range(const struct simulation *run, const struct uuid *topic_id,
                              int64_t at_ms, int64_t start_offset, int64_t end_offset)
{
    const struct backed_up_partition *partition = find_first_partition(run, topic_id);
    return ARRAY_ANY(point, partition->digests.items, partition->digests.count,
                     point->time_ms <= at_ms && point->start_offset == start_offset &&
                         point->end_offset == end_offset);
}

struct leftover_search {
    const struct backed_up_partition *partition;
    struct err_text *why;
};

static void find_leftover(void *ctx, const char *key, UNUSED struct bytes *content)
{
    const struct leftover_search *search = ctx;
    const struct backed_up_partition *partition = search->partition;
    bool is_archive = backup_archive_epoch(key + strlen(partition->folder)) >= 0;
    if ((is_archive || partition->is_deleted) &&
        !exempt(EXEMPT_LATE_OBJECT, partition->has_late_put) &&
        !exempt(EXEMPT_EMPTY_DESCRIPTION, !is_archive && partition->points.segment_count == 0)) {
        err_set(search->why, "the object %s of %s is left over", key, partition->name);
    }
}

bool restore_points_are_settled(struct simulation *run, struct err_text *why)
{
    why->text[0] = '\0';
    FOR_EACH_ITEM(partition, *run->tiering->points) {
        if (history_end_ms(run, partition) >= 0) {
            err_set(why, "the earlier restore points of %s are left over", partition->name);
            return false;
        }
        sim_store_walk_prefix(run->sim, partition->folder, find_leftover,
                              &(struct leftover_search){partition, why});
    }
    return why->text[0] == '\0';
}
