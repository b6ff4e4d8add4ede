#include "tests/sim/checkers/remote_segments.h"

#include <stdio.h>
#include <string.h>

#include "broker/log/repair/damage.h"
#include "broker/log/repair/local_start.h"
#include "broker/log/trim/tiering.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/restores.h"
#include "broker/replica/partition/read.h"
#include "broker/server/server_internal.h"
#include "broker/tier/metadata/record.h"
#include "common/base/mem.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/remote_log_segment_metadata_record.h"
#include "common/wire/messages/remote_log_segment_metadata_update_record.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/lost_records.h"
#include "tests/sim/workloads/disaster.h"
#include "tests/sim/workloads/operator_mistakes.h"
#include "tests/support/replica_access.h"

enum { RECORD_ADD = 0, RECORD_UPDATE = 1, RECORD_HEADER_BYTES = 3, BATCH_MAX_BYTES = 1 << 22 };
enum { OVERLAPS_MAX_BYTES = 8000 };
enum { UNANNOUNCED = -1, OBJECTS = 3, ALL_OBJECTS = (1 << OBJECTS) - 1 };

static const char *const suffixes[OBJECTS] = {".log", ".indexes", ".rsm-manifest"};
static const char *const state_names[] = {"COPY_SEGMENT_STARTED", "COPY_SEGMENT_FINISHED",
                                          "DELETE_SEGMENT_STARTED", "DELETE_SEGMENT_FINISHED"};

struct known_segment {
    struct uuid id;
    struct uuid topic_id; /* A borrowed segment has the id of its source. */
    int state;            /* An enum remote_segment_state, or UNANNOUNCED. */
    bool was_finished;
    bool is_borrowed;
    bool was_diverged;     /* A replica has had other records at some of its offsets. */
    unsigned objects;      /* Those in the store, as a bit mask of indexes into `suffixes`. */
    unsigned late_objects; /* Those that arrived after their put had failed. */
    enum object_state damage;
    /* If the segment was damaged from the start, the replica that must notice it. */
    const struct server *uploader;
    int32_t uploader_epoch;
    struct remote_log_segment_metadata_record record;
};

/* The highest log start offset of one incarnation of DELETED_TOPIC, or of a mishandled topic. */
struct known_start {
    struct uuid topic_id;
    int64_t offset;
};

struct remote_history {
    struct known_start *starts;
    size_t start_count;
    size_t start_capacity;
    struct arena arena; /* Holds the records. */
    struct known_segment *segments;
    size_t count;
    size_t capacity;
    int64_t disturbed_us; /* The last time at which faults were active, or a broker was down. */
};

struct remote_history *remote_history_new(void)
{
    return mem_zalloc(sizeof(struct remote_history));
}

void remote_history_free(struct remote_history *history, struct run_stats *stats)
{
    for (size_t i = 0; i < history->count; i++) {
        const struct known_segment *segment = &history->segments[i];
        bool is_deleted = segment->state == REMOTE_DELETE_FINISHED;
        stats->tiering.copied += segment->was_finished;
        stats->tiering.deleted += is_deleted && segment->was_finished;
        stats->tiering.abandoned += is_deleted && !segment->was_finished;
        stats->tiering.diverged += segment->was_diverged;
    }
    arena_free(&history->arena);
    mem_free(history->segments);
    mem_free(history->starts);
    mem_free(history);
}

static struct known_segment *find_or_add(struct remote_history *history,
                                         const struct uuid *topic_id, const struct uuid *id)
{
    for (size_t i = history->count; i-- > 0;) {
        if (uuid_equal(&history->segments[i].id, id) &&
            uuid_equal(&history->segments[i].topic_id, topic_id)) {
            return &history->segments[i];
        }
    }
    struct known_segment *segment = MEM_PUSH(history->segments, history->count, history->capacity);
    *segment = (struct known_segment){.id = *id, .topic_id = *topic_id, .state = UNANNOUNCED};
    return segment;
}

struct segment_text {
    char text[160];
};

static struct segment_text segment_text(const struct known_segment *segment)
{
    const struct remote_log_segment_metadata_record *record = &segment->record;
    struct wire_str topic = record->remote_log_segment_id.topic_id_partition.name;
    struct segment_text out;
    char id[UUID_TEXT_BYTES];
    snprintf(out.text, sizeof out.text, "remote segment %s of %.*s-%d (offsets %lld to %lld, %s)",
             uuid_format(&segment->id, id), topic.size, topic.data,
             record->remote_log_segment_id.topic_id_partition.partition,
             (long long)record->start_offset, (long long)record->end_offset,
             state_names[segment->state]);
    return out;
}

/* Applies the valid transitions of Kafka's RemoteLogSegmentState, and drops the others. */
static void change_state(struct simulation *run, struct known_segment *segment, int state)
{
    bool is_unknown = segment->state == UNANNOUNCED || segment->state == REMOTE_DELETE_FINISHED;
    bool is_valid = is_unknown ? state == REMOTE_COPY_STARTED
                               : state == segment->state + 1 ||
                                     (state == REMOTE_DELETE_STARTED && segment->state < state);
    if (is_valid) {
        segment->state = state;
        segment->was_finished |= state == REMOTE_COPY_FINISHED;
        sim_note(run->sim, "committed: %s", segment_text(segment).text);
    }
}

static enum err replay_record(struct simulation *run, struct wire_bytes value)
{
    struct remote_history *history = run->tiering->remote;
    if (value.size < RECORD_HEADER_BYTES || value.data[1] > RECORD_UPDATE) {
        return ERR_UNSUPPORTED;
    }
    const uint8_t *copy = arena_dup(&history->arena, value.data, (size_t)value.size);
    struct wire_in in =
        wire_in_of(copy + RECORD_HEADER_BYTES, (size_t)value.size - RECORD_HEADER_BYTES);
    struct remote_log_segment_metadata_record add;
    struct remote_log_segment_metadata_update_record update;
    bool adds = value.data[1] == RECORD_ADD;
    enum err error =
        adds ? wire_decode(&wire_remote_log_segment_metadata_record, 0, &in, &add, &history->arena)
             : wire_decode(&wire_remote_log_segment_metadata_update_record, 0, &in, &update,
                           &history->arena);
    if (error != ERR_NONE) {
        return error;
    }
    struct known_segment *segment =
        find_or_add(history,
                    adds ? &add.remote_log_segment_id.topic_id_partition.id
                         : &update.remote_log_segment_id.topic_id_partition.id,
                    adds ? &add.remote_log_segment_id.id : &update.remote_log_segment_id.id);
    if (adds) {
        segment->record = add;
        segment->is_borrowed =
            disaster_borrowed_key(run, add.custom_metadata) != NULL ||
            (wire_str_is(add.remote_log_segment_id.topic_id_partition.name, BORROWING_TOPIC) &&
             add.custom_metadata.size > 0);
    }
    change_state(run, segment,
                 adds ? add.remote_log_segment_state : update.remote_log_segment_state);
    return ERR_NONE;
}

void remote_history_on_metadata(struct simulation *run, const uint8_t *data,
                                const struct batch *batch)
{
    struct record_iterator iterator;
    struct record record;
    enum err error = record_iterator_init(&iterator, data, batch->size, BATCH_MAX_BYTES, NULL);
    if (error == ERR_NONE) {
        while (error == ERR_NONE && record_iterator_next(&iterator, &record)) {
            error = replay_record(run, record.value);
        }
        record_iterator_free(&iterator);
    }
    if (error != ERR_NONE) {
        report_violation(&run->status, "the batch at offset %lld of %s cannot be decoded: %s",
                         (long long)batch->base_offset, REMOTE_LOG_METADATA_TOPIC, err_name(error));
    }
}

static bool parse_id_before(const char *key, const char *end, struct uuid *id)
{
    char text[UUID_TEXT_BYTES] = "";
    if (end - key >= UUID_TEXT_BYTES) {
        memcpy(text, end - (UUID_TEXT_BYTES - 1), UUID_TEXT_BYTES - 1);
    }
    return uuid_parse(text, id);
}

/* No topic has more than ten partitions. */
bool remote_history_parse_folder(const char *key, struct uuid *topic_id, int32_t *partition)
{
    const char *name = strrchr(key, '/');
    if (name == NULL || name - key < 2 || name[-2] != '/') {
        return false;
    }
    *partition = name[-1] - '0';
    return parse_id_before(key, name - 2, topic_id);
}

bool remote_history_parse_key(const char *key, struct segment_key *out)
{
    const char *suffix = strrchr(key, '.');
    for (int i = 0; i < OBJECTS && suffix != NULL; i++) {
        if (strcmp(suffix, suffixes[i]) == 0) {
            out->object = 1U << i;
            return parse_id_before(key, suffix, &out->id) &&
                   remote_history_parse_folder(key, &out->topic_id, &out->partition);
        }
    }
    return false;
}

/* Returns the key's segment and sets *object to its bit, or returns NULL for another key. */
static struct known_segment *segment_of_key(struct remote_history *history, const char *key,
                                            unsigned *object)
{
    struct segment_key parts;
    if (!remote_history_parse_key(key, &parts)) {
        return NULL;
    }
    *object = parts.object;
    return find_or_add(history, &parts.topic_id, &parts.id);
}

/* The checkers ignore high watermarks while a restore is pending, and replicas may crash and forget
 * theirs before the topic opens. The records that it opens with are committed nevertheless. */
static int64_t restored_end(const struct simulation *run, const struct replica *replica)
{
    const struct image *image = checker_committed_image(run->checker);
    LOCAL_ARENA(arena);
    restored_partition row = restores_get_partition(image, replica_topic_id(replica),
                                                    replica_partition(replica), &arena);
    return row.is_done && !restores_is_pending(image, replica_topic_id(replica)) ? row.end_offset
                                                                                 : 0;
}

static void check_upload(struct simulation *run, const struct server *server, const char *key)
{
    const char *name = key + strlen(disaster_key_prefix(run));
    const char *slash = strchr(name, '/');
    char topic[64];
    snprintf(topic, sizeof topic, "%.*s", (int)(slash - name) - UUID_TEXT_BYTES, name);
    int tracked = checker_find_log(run->checker, topic, slash[1] - '0');
    const struct bytes *content = sim_store_peek(run->sim, key);
    struct batch batch = {0};
    for (size_t at = 0; at < content->size; at += batch.size) {
        if (batch_parse(content->data + at, content->size - at, &batch, NULL) != ERR_NONE ||
            !batch_crc_ok(content->data + at, &batch)) {
            report_violation(&run->status, "server %d uploaded %s with damage at byte %zu",
                             server->id, key, at);
            return;
        }
    }
    if (exempt(EXEMPT_UNTRACKED_UPLOAD, tracked < 0)) {
        return;
    }
    const struct replica *replica = server_find_replica(server, topic, slash[1] - '0');
    int64_t end_offset = batch_next_offset(&batch);
    if (replica != NULL && end_offset > replica_high_watermark(replica) &&
        end_offset > checker_high_watermark(run->checker, tracked) &&
        end_offset > restored_end(run, replica) &&
        !excused_losses_overlap(run, topic, slash[1] - '0', end_offset - 1, end_offset)) {
        report_violation(&run->status, "server %d uploaded %s, but offset %lld is not committed",
                         server->id, key, (long long)end_offset - 1);
    }
    checker_compare_batches(run->checker, tracked, server, content->data, content->size);
}

void remote_history_on_object(struct simulation *run, const struct server *server,
                              enum sim_store_op op, const char *key)
{
    unsigned object = 0;
    struct known_segment *segment = segment_of_key(run->tiering->remote, key, &object);
    if (segment != NULL) {
        segment->objects =
            op == SIM_STORE_PUT ? segment->objects | object : segment->objects & ~object;
        segment->late_objects |= op == SIM_STORE_PUT && server == NULL ? object : 0;
    }
    if (op == SIM_STORE_PUT && object == 1U && server != NULL) {
        check_upload(run, server, key);
    }
}

/* Returns the replica that leads the partition in its latest committed epoch, or NULL. */
static struct replica *find_leader(const struct simulation *run, const struct image_topic *topic,
                                   int32_t partition)
{
    const struct image_partition *committed = topic->partitions[partition];
    struct replica *replica =
        committed->leader > 0
            ? server_find_replica(&run->servers[committed->leader - 1], topic->name, partition)
            : NULL;
    bool leads = replica != NULL && uuid_equal(replica_topic_id(replica), &topic->id) &&
                 replica_check(replica, committed->leader_epoch, true) == KAFKA_NONE &&
                 replica_high_watermark_known(replica);
    return leads ? replica : NULL;
}

/* Returns true if no broker can have read a record that the history lacks. */
static bool is_up_to_date(const struct simulation *run)
{
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), REMOTE_LOG_METADATA_TOPIC);
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        const struct replica *leader = find_leader(run, topic, i);
        int tracked = checker_find_log(run->checker, topic->name, i);
        if (leader == NULL ||
            replica_high_watermark(leader) > checker_verified_offset(run->checker, tracked)) {
            return false;
        }
    }
    return true;
}

static bool reports_offset(const struct replica *replica, int64_t offset)
{
    const struct log_damage *ranges = NULL;
    size_t count = tiered_partition_damage(replica_tiered(replica), &ranges);
    for (size_t i = 0; i < count; i++) {
        if (ranges[i].first_offset <= offset && offset < ranges[i].next_offset) {
            return true;
        }
    }
    return false;
}

/* Returns true if the replica's partition of the metadata topic has reported irreparable damage. */
static bool has_lost_metadata(const struct simulation *run, const struct replica *replica)
{
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), REMOTE_LOG_METADATA_TOPIC);
    if (topic == NULL) {
        return false;
    }
    int32_t home = remote_record_partition(replica_topic_id(replica), replica_partition(replica),
                                           topic->partition_count);
    int32_t id = topic->partitions[home]->leader;
    const struct replica *source =
        id > 0 ? server_find_replica(&run->servers[id - 1], topic->name, home) : NULL;
    const struct log_damage *range = source != NULL && replica_log(source) != NULL
                                         ? log_damage_from(replica_log(source), 0)
                                         : NULL;
    return (range != NULL && range->state == LOG_DAMAGE_NO_COPY) ||
           lost_records_block_leader(run, source);
}

bool remote_history_blocks_restore(const struct simulation *run, const struct replica *replica)
{
    return restores_is_pending(checker_committed_image(run->checker), replica_topic_id(replica)) &&
           has_lost_metadata(run, replica);
}

bool remote_history_blocks_leader(const struct simulation *run, const struct replica *replica)
{
    return replica->store_recovery == STORE_RECOVERY_STARTED && replica->role == REPLICA_LOADING &&
           has_lost_metadata(run, replica);
}

bool remote_history_blocks_follower(const struct simulation *run, const struct replica *follower,
                                    const struct replica *leader)
{
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), REMOTE_LOG_METADATA_TOPIC);
    if (topic == NULL || replica_tiered(follower) == NULL ||
        log_end(replica_log(follower)) >= log_local_start(replica_log(leader))) {
        return false;
    }
    int64_t last_remote = log_local_start(replica_log(leader)) - 1;
    if (reports_offset(leader, last_remote) &&
        replica_highest_remote_offset(leader) <= last_remote) {
        return true;
    }
    return has_lost_metadata(run, follower);
}

static bool is_of_replica(const struct known_segment *segment, const struct replica *replica)
{
    const struct remote_log_segment_metadata_record *record = &segment->record;
    return segment->was_finished &&
           record->remote_log_segment_id.topic_id_partition.partition ==
               replica_partition(replica) &&
           uuid_equal(&record->remote_log_segment_id.topic_id_partition.id,
                      replica_topic_id(replica));
}

/* Returns the offset after the segment's last record that the log has or had too, or 0. An offset
 * and its leader epoch identify a record and all earlier ones. */
static int64_t matching_end(const struct known_segment *segment, const struct log *log)
{
    const struct remote_log_segment_metadata_record *record = &segment->record;
    int64_t end_offset = record->end_offset + 1;
    for (int32_t i = record->segment_leader_epochs.count; i-- > 0;) {
        int32_t epoch = record->segment_leader_epochs.items[i].leader_epoch;
        int64_t start_offset = record->segment_leader_epochs.items[i].offset;
        int32_t found_epoch = -1;
        int64_t epoch_end = -1;
        log_end_of_epoch(log, epoch, &found_epoch, &epoch_end);
        end_offset = epoch_end < end_offset ? epoch_end : end_offset;
        if (end_offset > start_offset && log_epoch_at(log, end_offset - 1) == epoch) {
            return end_offset;
        }
        end_offset = start_offset;
    }
    return 0;
}

enum { COUNTS_DELETED = 1, SKIPS_DAMAGED = 2, SKIPS_BAD_UPLOADS = 4, SKIPS_EVIDENT_DAMAGE = 8 };

/* Returns the first offset from `offset` on that no finished segment holds for the replica. */
static int64_t covered_end(struct remote_history *history, const struct replica *replica,
                           int64_t offset, int flags)
{
    const struct log *log = replica_log(replica);
    for (int64_t before = -1; before != offset;) {
        before = offset;
        for (size_t i = 0; i < history->count; i++) {
            struct known_segment *segment = &history->segments[i];
            if (segment->record.start_offset <= offset && offset <= segment->record.end_offset &&
                !((flags & SKIPS_DAMAGED) && segment->damage != OBJECT_INTACT) &&
                !((flags & SKIPS_EVIDENT_DAMAGE) && segment->damage == OBJECT_DAMAGED) &&
                !((flags & SKIPS_BAD_UPLOADS) && segment->uploader != NULL) &&
                ((flags & COUNTS_DELETED) || segment->state == REMOTE_COPY_FINISHED) &&
                is_of_replica(segment, replica)) {
                int64_t end = matching_end(segment, log);
                segment->was_diverged |= end <= segment->record.end_offset && end < log_end(log) &&
                                         offset < log_end(log);
                offset = end > offset ? end : offset;
            }
        }
    }
    return offset;
}

struct visit {
    struct simulation *run;
    const struct server *server;
    char *why; /* For remote_history_is_settled. */
    size_t size;
};

/* Retention deletes expired records without a copy, and a replica whose offset checkpoint is
 * damaged forgets that. tiered_retention.c checks retention itself, on EXPIRING_TOPIC. */
static int64_t track_log_start(struct remote_history *history, const struct replica *replica)
{
    size_t i = 0;
    while (i < history->start_count &&
           !uuid_equal(&history->starts[i].topic_id, replica_topic_id(replica))) {
        i++;
    }
    if (i == history->start_count) {
        *MEM_PUSH(history->starts, history->start_count, history->start_capacity) =
            (struct known_start){*replica_topic_id(replica), 0};
    }
    if (log_start(replica_log(replica)) > history->starts[i].offset) {
        history->starts[i].offset = log_start(replica_log(replica));
    }
    return history->starts[i].offset;
}

int64_t remote_history_missing_offset(struct simulation *run, const struct replica *replica)
{
    const struct log *log = replica_log(replica);
    if (log == NULL || log_failed(log)) {
        return -1;
    }
    const char *topic = replica_topic(replica);
    int32_t partition = replica_partition(replica);
    int64_t offset =
        strcmp(topic, DELETED_TOPIC) == 0 || strstr(topic, MISTAKE_TOPIC_PREFIX) != NULL
            ? track_log_start(run->tiering->remote, replica)
            : retention_history_first_offset(run, topic, partition);
    if (log_local_start(log) == log_start(log)) {
        return -1;
    }
    offset = log_start(log) > offset ? log_start(log) : offset;
    /* The other topics lose segments when they are deleted, or after an unclean election. */
    bool is_tracked = checker_find_log(run->checker, topic, partition) >= 0 &&
                      excused_losses_divergence(run, topic, partition) == INT64_MAX;
    const struct epochs *epochs = log_leader_epochs(log);
    if (!is_tracked) {
        /* A crash may undo an advance of the log start offset, but not that of the first epoch. */
        int64_t first = epochs->count > 0 ? epochs->entries[0].start_offset : log_end(log);
        offset = first > offset ? first : offset;
    }
    offset = covered_end(run->tiering->remote, replica, offset, is_tracked ? 0 : COUNTS_DELETED);
    return offset < log_local_start(log) ? offset : -1;
}

bool remote_history_lacks_start(struct simulation *run, const struct replica *replica)
{
    const struct log *log = replica_log(replica);
    return covered_end(run->tiering->remote, replica, log_start(log), COUNTS_DELETED) <
           log_local_start(log);
}

/* A replica whose first local segment was removed has to restore it after the last fault. */
static void check_coverage(void *ctx, struct replica *replica)
{
    enum { EPOCH_RECOVERY_US = 30000000 };
    const struct visit *visit = ctx;
    struct simulation *run = visit->run;
    const struct log *log = replica_log(replica);
    const char *topic = replica_topic(replica);
    int32_t partition = replica_partition(replica);
    int64_t offset = remote_history_missing_offset(run, replica);
    if (offset >= 0 && log_epoch_at(log, offset) < 0 &&
        (run->fault_kinds & (1U << FAULT_DERIVED_FILE)) &&
        (sim_now_us(run->sim) - run->tiering->remote->disturbed_us < EPOCH_RECOVERY_US ||
         has_lost_metadata(run, replica))) {
        exemption_count(EXEMPT_LOST_LEADER_EPOCHS);
        return; /* The replica has yet to recover its lost leader epochs from the remote metadata.
                 */
    }
    if (offset >= 0 &&
        !exempt(EXEMPT_LOST_FIRST_LOCAL_SEGMENT,
                faults_has_lost_segment(visit->server,
                                        checker_find_log(run->checker, topic, partition)))) {
        report_violation(&run->status,
                         "data loss: the local log of %s-%d on server %d starts at offset %lld, "
                         "but no finished remote segment holds offset %lld in epoch %d",
                         topic, partition, visit->server->id, (long long)log_local_start(log),
                         (long long)offset, log_epoch_at(log, offset));
    }
}

static void each_replica(struct visit *visit, void (*each)(void *ctx, struct replica *replica))
{
    for (int i = 0; i < visit->run->broker_count; i++) {
        visit->server = &visit->run->servers[i];
        if (visit->server->ready) {
            replicas_each(visit->server->broker->replicas, each, visit);
        }
    }
}

static struct replica *replica_of(const struct known_segment *segment, const struct server *server)
{
    const struct remote_log_segment_metadata_record *record = &segment->record;
    struct replica *replica =
        server->ready ? replicas_find(server->broker->replicas,
                                      &record->remote_log_segment_id.topic_id_partition.id,
                                      record->remote_log_segment_id.topic_id_partition.partition)
                      : NULL;
    return replica != NULL && replica_tiered(replica) != NULL ? replica : NULL;
}

/* Returns the first offset of the segment that the replica needs and no other segment has, or -1.
 */
static int64_t first_exposed_offset(struct simulation *run, const struct known_segment *segment,
                                    const struct replica *replica, int flags)
{
    const struct log *log = replica_log(replica);
    int64_t offset = segment->record.start_offset > log_start(log) ? segment->record.start_offset
                                                                   : log_start(log);
    offset = covered_end(run->tiering->remote, replica, offset, flags);
    return offset < matching_end(segment, log) ? offset : -1;
}

static bool is_rebuilt(const struct remote_history *history, const struct known_segment *segment,
                       const struct replica *replica)
{
    const struct remote_log_segment_metadata_record *record = &segment->record;
    for (const struct known_segment *old = history->segments; old < segment; old++) {
        if (is_of_replica(old, replica) && old->record.start_offset == record->start_offset &&
            old->record.end_offset == record->end_offset) {
            return record->start_offset < log_local_start(replica_log(replica));
        }
    }
    return false;
}

bool remote_history_set_state(struct simulation *run, const char *key, enum object_state state,
                              const struct server *uploader)
{
    unsigned object = 0;
    struct known_segment *segment = segment_of_key(run->tiering->remote, key, &object);
    if (state != OBJECT_INTACT && segment->damage != OBJECT_INTACT) {
        return false;
    }
    const struct replica *replica =
        state == OBJECT_DAMAGED && uploader != NULL ? replica_of(segment, uploader) : NULL;
    segment->damage = state;
    segment->uploader = NULL;
    /* A segment that is rebuilt from its log object has no local records to keep. */
    if (replica != NULL && replica_check(replica, -1, true) == KAFKA_NONE &&
        !is_rebuilt(run->tiering->remote, segment, replica)) {
        segment->uploader = uploader;
        segment->uploader_epoch = replica_leader_epoch(replica);
    }
    return true;
}

static void check_bad_upload(struct simulation *run, struct known_segment *segment)
{
    const struct replica *replica = replica_of(segment, segment->uploader);
    if (replica == NULL || replica_leader_epoch(replica) != segment->uploader_epoch) {
        exemption_count(EXEMPT_REPLACED_UPLOADER);
        segment->uploader = NULL; /* It may lose its disk, or skip the records as a follower. */
        return;
    }
    int64_t offset =
        first_exposed_offset(run, segment, replica, COUNTS_DELETED | SKIPS_BAD_UPLOADS);
    if (offset >= 0 && offset < log_local_start(replica_log(replica))) {
        report_violation(
            &run->status,
            "data loss: server %d has deleted offset %lld, although %s was never intact",
            segment->uploader->id, (long long)offset, segment_text(segment).text);
    }
}

static struct loss_replica describe_replica(const struct known_segment *segment,
                                            const struct replica *replica, bool is_leader)
{
    const struct log *log = replica_log(replica);
    bool can_upload = log_damage_count(log) == 0 && !log_lacks_first_snapshot(log) &&
                      !log_configuration(log)->remote_copy_disabled;
    struct loss_replica out = {.is_leader = is_leader,
                               .upload_start = log_local_start(log),
                               .upload_end = can_upload ? matching_end(segment, log) : 0};
    out.report_count = tiered_partition_damage(replica_tiered(replica), &out.reports);
    return out;
}

enum remote_loss remote_history_loss(struct simulation *run, const char *key)
{
    unsigned object = 0;
    const struct known_segment *segment = segment_of_key(run->tiering->remote, key, &object);
    const struct replica *leader = NULL;
    for (int i = 0; i < run->broker_count; i++) {
        const struct replica *replica = replica_of(segment, &run->servers[i]);
        if (replica != NULL && replica_leader_id(replica) == run->servers[i].id) {
            leader = replica;
        }
    }
    int64_t offset =
        leader != NULL && segment->damage != OBJECT_INTACT && segment->state == REMOTE_COPY_FINISHED
            ? first_exposed_offset(run, segment, leader, SKIPS_DAMAGED)
            : -1;
    if (offset < 0) {
        return LOSS_NONE;
    }
    struct loss_replica replicas[SERVERS_MAX];
    struct loss_facts facts = {.is_silent = segment->damage == OBJECT_SILENTLY_DAMAGED,
                               .first_offset = offset,
                               .evident_offset =
                                   first_exposed_offset(run, segment, leader, SKIPS_EVIDENT_DAMAGE),
                               .replicas = replicas};
    for (int i = 0; i < run->broker_count; i++) {
        const struct replica *replica = replica_of(segment, &run->servers[i]);
        if (replica != NULL) {
            replicas[facts.replica_count++] = describe_replica(segment, replica, replica == leader);
        }
    }
    enum remote_loss loss = remote_loss_judge(&facts);
    if (loss == LOSS_UNREPORTED && exempt(EXEMPT_SILENT_OBJECT_DAMAGE, facts.evident_offset < 0)) {
        return LOSS_NONE;
    }
    return loss == LOSS_REPORTED && !is_up_to_date(run) ? LOSS_UNREPORTED : loss;
}

void remote_history_check(struct simulation *run)
{
    struct remote_history *history = run->tiering->remote;
    for (int i = 0; i < run->broker_count; i++) {
        if (!run->recovering || (!run->servers[i].ready && !server_is_absent(&run->servers[i]))) {
            history->disturbed_us = sim_now_us(run->sim);
        }
    }
    if (exempt(EXEMPT_UNSEEN_REMOTE_METADATA, !is_up_to_date(run))) {
        return;
    }
    for (size_t i = 0; i < history->count; i++) {
        const struct known_segment *segment = &history->segments[i];
        char id[UUID_TEXT_BYTES];
        if (segment->uploader != NULL && segment->state == REMOTE_COPY_FINISHED) {
            check_bad_upload(run, &history->segments[i]);
        }
        if (segment->state == UNANNOUNCED && segment->objects != 0) {
            report_violation(&run->status, "remote segment %s has an object, but no metadata",
                             uuid_format(&segment->id, id));
        }
        if (segment->state == REMOTE_COPY_FINISHED && segment->objects != ALL_OBJECTS &&
            !exempt(EXEMPT_BORROWED_SEGMENT, segment->is_borrowed)) {
            report_violation(&run->status, "data loss: %s lacks its %s object",
                             segment_text(segment).text,
                             suffixes[__builtin_ctz(~segment->objects)]);
        }
    }
    each_replica(&(struct visit){.run = run}, check_coverage);
}

/* Retention by time stops at the first segment that is too young, as in Kafka. A later one can have
 * older timestamps, such as a transaction marker that was written while all clocks were behind. */
static bool follows_younger_segment(const struct simulation *run,
                                    const struct known_segment *segment, int64_t log_start_offset,
                                    int64_t cutoff_ms)
{
    const struct remote_history *history = run->tiering->remote;
    int32_t partition = segment->record.remote_log_segment_id.topic_id_partition.partition;
    return ARRAY_ANY(
        other, history->segments, history->count,
        other->state == REMOTE_COPY_FINISHED && uuid_equal(&other->topic_id, &segment->topic_id) &&
            other->record.remote_log_segment_id.topic_id_partition.partition == partition &&
            other->record.end_offset >= log_start_offset &&
            other->record.start_offset < segment->record.start_offset &&
            other->record.max_timestamp_ms >= cutoff_ms);
}

static bool has_expired(const struct simulation *run, const struct known_segment *segment,
                        const struct replica *leader)
{
    const struct log_config *config = log_configuration(replica_log(leader));
    int64_t now_ms = env_wall_ms(run->actors[0]->env);
    int64_t later_bytes = (log_end(replica_log(leader)) - segment->record.end_offset - 1) /
                          EXPIRING_BATCH_RECORDS * EXPIRING_BATCH_BYTES;
    if (strstr(replica_topic(leader), MISTAKE_TOPIC_PREFIX) != NULL) {
        later_bytes = (log_end(replica_log(leader)) - segment->record.end_offset - 1) *
                      MISTAKE_RECORD_MIN_BYTES;
    }
    /* The offsets of a discarded log say nothing about the size of this log. Such a segment
     * must go once the log start offset has passed it. */
    if (matching_end(segment, replica_log(leader)) <= segment->record.start_offset) {
        later_bytes = 0;
    }
    /* Retention does not count a segment that overlaps one of another leader. */
    int64_t uncounted_bytes = run->broker_count > 1 ? OVERLAPS_MAX_BYTES : 0;
    return (config->retention_ms >= 0 &&
            now_ms - segment->record.max_timestamp_ms > config->retention_ms &&
            !follows_younger_segment(run, segment, log_start(replica_log(leader)),
                                     now_ms - config->retention_ms)) ||
           (config->retention_bytes >= 0 && later_bytes > config->retention_bytes &&
            !exempt(EXEMPT_OVERLAPPING_SEGMENTS,
                    later_bytes <= config->retention_bytes + uncounted_bytes));
}

/* For ten minutes, a dead broker counts as one that is paused and may continue its upload. */
static bool is_dead_upload(const struct simulation *run, const struct known_segment *segment)
{
    return segment->state == REMOTE_COPY_STARTED &&
           server_is_absent(&run->servers[segment->record.broker_id - 1]);
}

bool remote_history_has_dead_upload(const struct simulation *run, const struct uuid *topic_id)
{
    const struct remote_history *history = run->tiering != NULL ? run->tiering->remote : NULL;
    return history != NULL &&
           ARRAY_ANY(segment, history->segments, history->count,
                     uuid_equal(&segment->topic_id, topic_id) && is_dead_upload(run, segment));
}

/* Returns why the segment should not exist any more, or NULL if it is needed. */
static const char *reason_to_delete(struct simulation *run, const struct known_segment *segment)
{
    const struct remote_log_segment_metadata_record *record = &segment->record;
    if (exempt(EXEMPT_UPLOAD_OF_DEAD_BROKER, is_dead_upload(run, segment))) {
        return NULL;
    }
    const struct image_topic *topic =
        image_topic_by_id(checker_committed_image(run->checker),
                          &record->remote_log_segment_id.topic_id_partition.id);
    if (topic == NULL) {
        return "belongs to a deleted topic";
    }
    const struct replica *leader =
        find_leader(run, topic, record->remote_log_segment_id.topic_id_partition.partition);
    if (leader == NULL) {
        return "has no leader";
    }
    const struct log *log = replica_log(leader);
    bool may_finish =
        segment->state == REMOTE_COPY_STARTED && backup_history_has_target(run, topic->name);
    if (!log_configuration(log)->tiered && !may_finish) {
        bool is_needed = backup_history_has_target(run, topic->name) &&
                         restore_points_name_segment(run, &segment->id);
        return is_needed ? NULL : "belongs to a topic that is not tiered";
    }
    /* As in Kafka, records that an unclean election discarded stay until retention passes them. */
    if (record->end_offset < log_start(log)) {
        return "is below the log start offset";
    }
    if (segment->state == REMOTE_COPY_FINISHED) {
        return has_expired(run, segment, leader) ? "is outside retention" : NULL;
    }
    /* A delayed record could still finish the copy, so it stays until another one replaces it. */
    bool is_replaced = covered_end(run->tiering->remote, leader, log_local_start(log),
                                   SKIPS_DAMAGED) >= matching_end(segment, log);
    return exempt(EXEMPT_UNFINISHED_UPLOAD, segment->state == REMOTE_COPY_STARTED && !is_replaced)
               ? NULL
               : "has not been cleaned up";
}

static void find_leftover(void *ctx, const char *key, struct bytes *content)
{
    const struct visit *visit = ctx;
    unsigned object = 0;
    const struct known_segment *segment = segment_of_key(visit->run->tiering->remote, key, &object);
    /* Each broker has a key for its check of the store, which its next start uses again. No broker
     * can know of an object that has arrived after its deletion. */
    if (segment != NULL && !disaster_is_source_key(visit->run, key) &&
        segment->state != REMOTE_COPY_STARTED &&
        (content == NULL || segment->state != REMOTE_COPY_FINISHED) &&
        !exempt(EXEMPT_LATE_OBJECT, (segment->late_objects & object) != 0)) {
        snprintf(visit->why, visit->size, "the %s %s is left over",
                 content == NULL ? "unfinished upload" : "object", key);
    }
}

/* A leader must copy its oldest segment in time, but a follower can only wait for that. */
static void find_overdue_segment(void *ctx, struct replica *replica)
{
    const struct visit *visit = ctx;
    const struct log *log = replica_log(replica);
    const struct log_config *config = log != NULL ? log_configuration(log) : NULL;
    struct log_segment_info first;
    if (config == NULL || !config->tiered || config->remote_copy_disabled ||
        !log_describe_segment(log, 0, &first) || first.bytes == 0) {
        return;
    }
    int64_t age_ms = env_wall_ms(visit->server->broker->env) - first.largest_timestamp_ms;
    bool is_due =
        (config->local_retention_ms >= 0 && age_ms > config->local_retention_ms) ||
        (config->local_retention_bytes > 0 && first.later_bytes > config->local_retention_bytes);
    if (is_due && (replica_leader_id(replica) == visit->server->id ||
                   covered_end(visit->run->tiering->remote, replica, log_local_start(log), 0) >=
                       first.end_offset)) {
        snprintf(visit->why, visit->size,
                 "segment %lld of %s-%d on server %d is outside local retention",
                 (long long)first.base_offset, replica_topic(replica), replica_partition(replica),
                 visit->server->id);
    }
}

bool remote_history_is_settled(struct simulation *run, char *why, size_t size)
{
    const struct remote_history *history = run->tiering->remote;
    struct visit visit = {.run = run, .why = why, .size = size};
    why[0] = '\0';
    if (!is_up_to_date(run)) {
        snprintf(why, size, "%s has no leader, or is still growing", REMOTE_LOG_METADATA_TOPIC);
        return false;
    }
    for (size_t i = 0; i < history->count; i++) {
        const struct known_segment *segment = &history->segments[i];
        bool exists = segment->state != UNANNOUNCED && segment->state != REMOTE_DELETE_FINISHED;
        const char *reason = exists ? reason_to_delete(run, segment) : NULL;
        if (reason != NULL) {
            snprintf(why, size, "%s %s", segment_text(segment).text, reason);
            return false;
        }
    }
    each_replica(&visit, find_overdue_segment);
    if (why[0] == '\0') {
        sim_store_walk(run->sim, find_leftover, &visit);
    }
    return why[0] == '\0';
}
