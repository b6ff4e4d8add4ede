#include "tests/sim/checkers/kept_backups.h"

#include "broker/backup/backup_internal.h"
#include "broker/metadata/remote_data.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "tests/sim/checkers/remote_segments.h"
#include "tests/sim/checkers/stored_points.h"

enum { POLL_US = 20000 };

struct kept_partition {
    struct uuid topic_id;
    int32_t index;
    char name[48];
    char folder[192];
    struct stored_points points; /* As they are in the bucket. */
    /* The end of the lost branch's newest point, or 0 if that has no record, and its last record.
     */
    int64_t lost_end_offset;
    uint32_t lost_hash;
    bool may_be_lost_topic; /* The lost branch has described it, and no snapshot has its deletion.
                             */
    struct stored_record *items; /* The records that must stay. */
    size_t count;
    size_t capacity;
};

struct kept_backups {
    const struct lost_branch *lost; /* NULL until the revert. */
    struct stored_segments segments;
    struct kept_partition *items;
    size_t count;
    size_t capacity;
    size_t sent_count; /* At the time of the revert. */
    int64_t next_poll_us;
};

struct kept_backups *kept_backups_new(void)
{
    return mem_zalloc(sizeof(struct kept_backups));
}

void kept_backups_free(struct kept_backups *self)
{
    FOR_EACH_MUTABLE(partition, self->items, self->count) {
        stored_points_free(&partition->points);
        mem_free(partition->items);
    }
    stored_segments_free(&self->segments);
    mem_free(self->items);
    mem_free(self);
}

/* Returns the partition of a segment or description, or NULL if it has never had a description. */
static struct kept_partition *partition_of(struct kept_backups *self, const char *key)
{
    struct kept_partition added = {0};
    if (!remote_history_parse_folder(key, &added.topic_id, &added.index)) {
        return NULL;
    }
    FOR_EACH_MUTABLE(partition, self->items, self->count) {
        if (partition->index == added.index && uuid_equal(&partition->topic_id, &added.topic_id)) {
            return partition;
        }
    }
    if (strstr(key, BACKUP_FOLDER) == NULL) {
        return NULL;
    }
    snprintf(added.folder, sizeof added.folder, "%.*s/", (int)(strrchr(key, '/') - key), key);
    *MEM_PUSH(self->items, self->count, self->capacity) = added;
    return &self->items[self->count - 1];
}

static void check_record(struct simulation *run, const struct kept_partition *partition,
                         const struct stored_record *record)
{
    FOR_EACH_ITEM(point, partition->points) {
        const struct stored_record *found = stored_point_find(point, record->offset);
        if (found != NULL && found->hash == record->hash && !point->lacks_segment) {
            return;
        }
    }
    report_violation(&run->status,
                     "data loss: offset %" PRId64
                     " of %s was backed up, and no complete restore point has it",
                     record->offset, partition->name);
}

static bool reports_loss(const struct kept_partition *partition)
{
    const struct backup_partition *stored = &partition->points.description;
    return ARRAY_ANY(archive, stored->archives.items, stored->archives.count,
                     archive->precedes_loss);
}

/* Returns false if this branch has acknowledged the last record that the other has backed up. */
static bool may_have_loss(const struct store_scenario *scenario,
                          const struct kept_partition *partition)
{
    return partition->lost_end_offset > 0 &&
           !ARRAY_ANY(sent, scenario->sent.items, scenario->sent.count,
                      sent->hash == partition->lost_hash &&
                          sent->offset == partition->lost_end_offset - 1);
}

/* Returns true if a new record has taken a backed-up offset. That need not happen, because an
 * unclean leader loads the missing records from the store. */
static bool has_loss(const struct store_scenario *scenario, const struct kept_partition *partition)
{
    size_t first = scenario->backups->sent_count;
    return ARRAY_ANY(sent, scenario->sent.items + first, scenario->sent.count - first,
                     sent->offset >= 0 && sent->offset < partition->lost_end_offset &&
                         sent->partition == partition->index &&
                         uuid_equal(&sent->topic_id, &partition->topic_id));
}

static void check_partition(struct simulation *run, struct kept_partition *partition)
{
    const struct backup_partition *stored = &partition->points.description;
    stored_points_free(&partition->points);
    partition->points = stored_points_read(run, &run->scenario->backups->segments,
                                           partition->folder, partition->index);
    if (partition->points.count > 0) {
        snprintf(partition->name, sizeof partition->name, "%.*s-%d", stored->topic.size,
                 stored->topic.data, partition->index);
    }
    sim_note(run->sim,
             "backup of %s: offsets [%" PRId64 ", %" PRId64
             ") in epoch %d of branch %d at metadata offset %" PRId64 ", %d archives",
             partition->name, stored->log_start_offset, stored->end_offset, stored->leader_epoch,
             stored->branch, stored->metadata_offset, stored->archives.count);
    FOR_EACH_ITEM(record, *partition) {
        check_record(run, partition, record);
    }
    if (reports_loss(partition) && !may_have_loss(run->scenario, partition)) {
        report_violation(&run->status,
                         "false alarm: %s reports a loss, but has lost no backed-up record",
                         partition->name);
    }
}

static bool is_lost_topic(const struct simulation *run, const struct uuid *id)
{
    const struct image *image = checker_committed_image(run->checker);
    return image_topic_by_id(image, id) == NULL && !remote_data_shows_deletion(image, id);
}

static int compare_key(const void *key, const void *object)
{
    return strcmp(key, ((const struct lost_object *)object)->key);
}

/* A description's next version replaces it, and a segment may give way to another copy of its
 * records. check_record() judges those changes. */
static void check_lost_object(struct simulation *run, enum sim_store_op op, const char *key)
{
    const struct lost_branch *lost = run->scenario->backups->lost;
    struct uuid id;
    if (lost == NULL || ARRAY_SEARCH(key, lost->items, lost->count, compare_key) == NULL ||
        !remote_history_parse_folder(key, &id, &(int32_t){0})) {
        return;
    }
    bool is_version =
        strstr(key, BACKUP_FOLDER) != NULL && backup_version_epoch(strrchr(key, '/') + 1) >= 0;
    if (is_lost_topic(run, &id) || (op == SIM_STORE_PUT && !is_version)) {
        report_violation(&run->status, "a broker has %s the lost branch's object %s",
                         op == SIM_STORE_PUT ? "overwritten" : "deleted", key);
    }
}

void kept_backups_on_object(struct simulation *run, enum sim_store_op op, const char *key)
{
    struct kept_backups *self = run->scenario->backups;
    struct kept_partition *partition = partition_of(self, key);
    check_lost_object(run, op, key);
    stored_segments_on_object(&self->segments, run->sim, op, key);
    if (partition != NULL && (op == SIM_STORE_DELETE || strstr(key, BACKUP_FOLDER) != NULL)) {
        check_partition(run, partition);
    }
}

static void keep_record(struct kept_partition *partition, struct stored_record record)
{
    if (!ARRAY_ANY(kept, partition->items, partition->count,
                   kept->offset == record.offset && kept->hash == record.hash)) {
        *MEM_PUSH(partition->items, partition->count, partition->capacity) = record;
    }
}

void kept_backups_on_revert(struct simulation *run, const struct lost_branch *lost)
{
    struct kept_backups *self = run->scenario->backups;
    self->lost = lost;
    self->sent_count = run->scenario->sent.count;
    stored_segments_free(&self->segments);
    self->segments = (struct stored_segments){0};
    FOR_EACH_ITEM(object, *lost) {
        stored_segments_on_object(&self->segments, run->sim, SIM_STORE_PUT, object->key);
        (void)partition_of(self, object->key);
    }
    FOR_EACH_MUTABLE(partition, self->items, self->count) {
        check_partition(run, partition);
        if (partition->points.count == 0) {
            continue;
        }
        const struct stored_point *newest = partition->points.items;
        if (newest->record_count > 0) {
            partition->lost_end_offset = newest->end_offset;
            partition->lost_hash = newest->records[newest->record_count - 1].hash;
        }
        partition->may_be_lost_topic = !remote_data_shows_deletion(
            checker_committed_image(run->checker), &partition->topic_id);
        run->stats->tiering.reverted_partitions += may_have_loss(run->scenario, partition);
        run->stats->tiering.reverted_topics +=
            partition->index == 0 && is_lost_topic(run, &partition->topic_id);
        FOR_EACH_ITEM(point, partition->points) {
            FOR_EACH(record, point->records, point->record_count) {
                keep_record(partition, *record);
            }
        }
    }
}

/* Returns the leader of the committed epoch if it has a backup, or NULL. */
static const struct replica *find_leader(const struct simulation *run, const struct uuid *topic_id,
                                         int32_t index)
{
    const struct image_partition *state =
        image_partition_of(checker_committed_image(run->checker), topic_id, index);
    if (state == NULL || state->leader < 0 || !run->servers[state->leader - 1].ready) {
        return NULL;
    }
    const struct replica *leader =
        replicas_find(run->servers[state->leader - 1].broker->replicas, topic_id, index);
    bool leads = leader != NULL && leader->role == REPLICA_LEADER &&
                 leader->leader_epoch == state->leader_epoch;
    return leads && replica_log(leader) != NULL && leader->remote != NULL ? leader : NULL;
}

static void note_report(struct simulation *run, struct kept_partition *partition)
{
    const struct replica *leader = find_leader(run, &partition->topic_id, partition->index);
    if (leader == NULL) {
        return;
    }
    int64_t start_offset = log_start(leader->log);
    int64_t end_offset = backup_status(leader->remote).end_offset;
    FOR_EACH_MUTABLE(sent, run->scenario->sent.items, run->scenario->sent.count) {
        if (!sent->is_reported && sent->offset >= start_offset && sent->offset < end_offset &&
            sent->partition == partition->index &&
            uuid_equal(&sent->topic_id, &partition->topic_id)) {
            struct stored_record record = {.offset = sent->offset, .hash = sent->hash};
            sent->is_reported = true;
            run->stats->tiering.reported_records++;
            keep_record(partition, record);
            check_record(run, partition, &record);
        }
    }
}

void kept_backups_step(struct simulation *run)
{
    struct kept_backups *self = run->scenario != NULL ? run->scenario->backups : NULL;
    if (self == NULL || sim_now_us(run->sim) < self->next_poll_us) {
        return;
    }
    self->next_poll_us = sim_now_us(run->sim) + POLL_US;
    FOR_EACH_MUTABLE(partition, self->items, self->count) {
        note_report(run, partition);
    }
    FOR_EACH(server, run->servers, run->broker_count) {
        const struct tier *tier = server->ready ? server->broker->tier : NULL;
        if (tier != NULL && tier->backup->ownership.watch.state >=
                                (self->lost != NULL ? WATCH_SECOND_WRITER : WATCH_QUIET)) {
            report_violation(&run->status, "false alarm: server %d reports that %s", server->id,
                             divergence_failure(tier).message);
        }
    }
    FOR_EACH_ROW(row, checker_committed_image(run->checker), STORED_DELETED_BACKUPS, "") {
        if (row->number == BACKUP_LOST_EXPIRY_MS &&
            !ARRAY_ANY(partition, self->items, self->count,
                       partition->may_be_lost_topic &&
                           uuid_equal(&partition->topic_id, &row->parts.topic_id))) {
            report_violation(&run->status, "false alarm: topic id %s is reported as lost",
                             row->key);
        }
    }
}

static bool is_backup_current(const struct simulation *run, const struct image_topic *topic,
                              int32_t index, struct err_text *why)
{
    const struct replica *leader = find_leader(run, &topic->id, index);
    if (leader == NULL) {
        return ERR_FAIL(why, false, "%s-%d has no leader", topic->name, index);
    }
    const char *failure = tiered_partition_status(leader->remote).failure.message;
    int64_t end_offset = backup_status(leader->remote).end_offset;
    if (failure != NULL ||
        (leader->settings->log.backup_target_ms > 0 && end_offset != log_end(leader->log))) {
        return ERR_FAIL(why, false, "the backup of %s-%d ends at %" PRId64 " of %" PRId64 ": %s",
                        topic->name, index, end_offset, log_end(leader->log),
                        failure != NULL ? failure : "no failure is reported");
    }
    return true;
}

static bool is_cluster_described(const struct simulation *run, struct err_text *why)
{
    FOR_EACH(server, run->servers, run->broker_count) {
        struct tier *tier = server->ready ? server->broker->tier : NULL;
        const char *failure = tier != NULL ? tier_status(tier).store.message : "it is not ready";
        failure = failure != NULL ? failure : tier_status(tier).description.message;
        if (failure != NULL) {
            return ERR_FAIL(why, false, "server %d does not back up: %s", server->id, failure);
        }
    }
    return true;
}

static bool is_loss_reported(const struct simulation *run, const struct kept_partition *partition,
                             struct err_text *why)
{
    const struct image *image = checker_committed_image(run->checker);
    if (image_topic_by_id(image, &partition->topic_id) != NULL) {
        return !has_loss(run->scenario, partition) || reports_loss(partition) ||
               ERR_FAIL(why, false, "the loss of records in %s is not reported", partition->name);
    }
    return !partition->may_be_lost_topic || remote_data_is_kept(image, &partition->topic_id) ||
           ERR_FAIL(why, false, "the loss of the topic of %s is not reported", partition->name);
}

bool kept_backups_are_settled(struct simulation *run, struct err_text *why)
{
    const struct image *image = checker_committed_image(run->checker);
    FOR_EACH_TOPIC(topic, image) {
        for (int32_t i = 0; topic->name[0] != '_' && i < topic->partition_count; i++) {
            if (!is_backup_current(run, topic, i, why)) {
                return false;
            }
        }
    }
    FOR_EACH_MUTABLE(partition, run->scenario->backups->items, run->scenario->backups->count) {
        note_report(run, partition);
        if (!is_loss_reported(run, partition, why)) {
            return false;
        }
    }
    return is_cluster_described(run, why);
}
