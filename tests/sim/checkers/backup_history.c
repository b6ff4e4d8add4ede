/* Limits of the fault model:
 * - Once a topic's tiering has been turned off, its backup is checked only after the last fault.
 *   A deleted topic's description may be left over if it has no segment or arrives late.
 *   Exposure times are checked only for the current leader's records, once it has reported an
 *   end offset. */
#include "tests/sim/checkers/backup_history.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "broker/backup/backup_internal.h"
#include "broker/coordinator/group/group_internal.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/disaster.h"

enum { POLL_US = 20000, BATCH_MAX_BYTES = 1 << 22 };
/* A broker's clock can be a tenth too slow. */
enum { SLOWEST_CLOCK_PERCENT = 89, ROUNDING_MS = 2 };

struct known_topic *backup_history_add_topic(struct backup_history *history, const char *name,
                                             bool is_compacted)
{
    ASSERT(history->topic_count < BACKUP_TOPICS_MAX);
    struct known_topic *topic = &history->topics[history->topic_count++];
    snprintf(topic->name, sizeof topic->name, "%s", name);
    topic->is_compacted = is_compacted;
    return topic;
}

void backup_history_free(struct backup_history *history)
{
    FOR_EACH(topic, history->topics, history->topic_count) {
        FOR_EACH(partition, topic->partitions, ROUTE_PARTITIONS_MAX) {
            mem_free(partition->items);
        }
    }
    arena_free(&history->arena);
}

static size_t count_below(const struct known_partition *partition, int64_t offset)
{
    return BISECT(i, partition->count, partition->items[i].offset < offset);
}

struct known_record *known_record_find(const struct known_partition *partition, int64_t offset,
                                       int32_t epoch)
{
    for (size_t i = count_below(partition, offset);
         i < partition->count && partition->items[i].offset == offset; i++) {
        if (epoch < 0 || partition->items[i].epoch == epoch) {
            return &partition->items[i];
        }
    }
    return NULL;
}

uint32_t known_record_hash(const struct record *record)
{
    int64_t fields[] = {
        record->timestamp, record->key.size, record->value.size,
        record->key.size > 0 ? crc32c(record->key.data, (size_t)record->key.size) : 0,
        record->value.size > 0 ? crc32c(record->value.data, (size_t)record->value.size) : 0};
    return crc32c(fields, sizeof fields);
}

/* Returns true if an offset of the partition may have had several committed records. */
static bool is_unclean(const struct simulation *run, const struct known_topic *topic, int32_t index)
{
    return strcmp(topic->name, UNCLEAN_TOPIC) == 0 ||
           excused_losses_divergence(run, topic->name, index) < INT64_MAX;
}

struct scan {
    struct known_partition *partition;
    const struct log *log;
    bool is_unclean;
    int64_t from;
    int64_t below;
    int64_t now_us;
};

/* A later batch replaces an earlier one, which can only be at that offset by a flipped bit. */
static void note_record(const struct scan *scan, const struct batch *batch,
                        const struct record *record)
{
    struct known_partition *partition = scan->partition;
    struct known_record *known = known_record_find(
        partition, record->offset, scan->is_unclean ? batch->partition_leader_epoch : -1);
    /* The records after one that was damaged before any scan are scanned again and again. */
    bool was_read = known != NULL && known->was_read && known->hash == known_record_hash(record);
    if (known == NULL) {
        size_t at = count_below(partition, record->offset);
        (void)MEM_PUSH(partition->items, partition->count, partition->capacity);
        known = &partition->items[at];
        memmove(known + 1, known, (partition->count - 1 - at) * sizeof *known);
    }
    bool is_marker = (batch->attributes & BATCH_CONTROL) != 0;
    /* The CRC does not cover the epoch in the file, so it may have a flipped bit. */
    int32_t cached_epoch = scan->is_unclean ? -1 : log_epoch_at(scan->log, record->offset);
    *known = (struct known_record){
        .offset = record->offset,
        .epoch = cached_epoch >= 0 ? cached_epoch : batch->partition_leader_epoch,
        .previous_epoch = record->offset > log_start(scan->log)
                              ? log_epoch_at(scan->log, record->offset - 1)
                              : -1,
        .hash = known_record_hash(record),
        .key = txn_decode_int(record->key),
        .value = txn_decode_int(record->value),
        .marker = (int16_t)(is_marker ? record_control_type(record->key) : -1),
        .producer_id = batch->producer_id,
        .is_transactional = (batch->attributes & BATCH_TRANSACTIONAL) != 0,
        .is_tombstone = record->value.size < 0,
        .is_visible = !is_marker,
        .was_read = was_read,
        .seen_us = scan->now_us};
}

static void scan_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    const struct scan *scan = ctx;
    const char *suffix = strrchr(path, '.');
    for (size_t at = 0; suffix != NULL && strcmp(suffix, ".log") == 0 && at < size;) {
        struct batch batch;
        struct record_iterator iterator;
        struct record record;
        if (batch_parse(data + at, size - at, &batch, NULL) != ERR_NONE ||
            !batch_crc_ok(data + at, &batch)) {
            at++;
            continue;
        }
        if (batch_next_offset(&batch) > scan->from && batch_next_offset(&batch) <= scan->below &&
            record_iterator_init(&iterator, data + at, batch.size, BATCH_MAX_BYTES, NULL) ==
                ERR_NONE) {
            while (record_iterator_next(&iterator, &record)) {
                note_record(scan, &batch, &record);
            }
            record_iterator_free(&iterator);
        }
        at += batch.size;
    }
}

static void note_records(const struct server *server, struct known_topic *topic,
                         const struct replica *replica)
{
    int32_t index = replica_partition(replica);
    struct known_partition *known = &topic->partitions[index];
    const struct log *log = replica_log(replica);
    struct scan scan = {known,
                        log,
                        is_unclean(server->simulation, topic, index),
                        known->seen_end,
                        replica_high_watermark(replica),
                        sim_now_us(server->simulation->sim)};
    known->max_start = MAX(known->max_start, log_start(log));
    if (scan.is_unclean) {
        for (scan.from = scan.below;
             scan.from > log_local_start(log) &&
             known_record_find(known, scan.from - 1, log_epoch_at(log, scan.from - 1)) == NULL;) {
            scan.from--;
        }
    }
    if (scan.from < scan.below) {
        char path[256];
        snprintf(path, sizeof path, "%s/%s-%d", server_replica_dir(server, replica), topic->name,
                 index);
        sim_disk_walk(server->node, path, scan_file, &scan);
        /* Another replica supplies the records of a file that has been removed. */
        known->seen_end = MAX(known->seen_end, known->max_start);
        while (known_record_find(known, known->seen_end, -1) != NULL) {
            known->seen_end++;
        }
    }
}

static void note_holder(const struct server *server, struct known_partition *known,
                        const struct replica *replica)
{
    const struct log *log = replica_log(replica);
    struct holder now = {replica->remote->start.attached_ms, sim_now_us(server->simulation->sim)};
    for (size_t i = known->count; i-- > 0;) {
        const struct known_record *record = &known->items[i];
        struct holder *holder = &known->items[i].holders[server->id - 1];
        if (record->offset >= log_end(log) || record->epoch != log_epoch_at(log, record->offset)) {
            holder->since_us = 0;
        } else if (holder->since_us == 0 || holder->attached_ms != now.attached_ms) {
            *holder = now;
        } else {
            break;
        }
    }
}

static struct backup_location locate(const struct simulation *run, struct uuid id, int32_t index)
{
    const struct backup_history *history = &run->disaster->history;
    return (struct backup_location){history->key_prefix, history->cluster_id, id, index};
}

struct version_search {
    const struct wire_message *type;
    struct arena *arena;
    struct backup_header newest;
    void *description;
};

struct backup_header backup_history_decode(const struct bytes *content,
                                           const struct wire_message *type, void *out,
                                           struct arena *arena)
{
    struct backup_header header;
    struct slice copy = {.data = arena_dup(arena, content->data, content->size),
                         .size = content->size};
    enum err error = backup_decode(copy, type, &header, out, arena);
    ASSERT(error == ERR_NONE);
    return header;
}

static void consider_version(void *ctx, const char *key, struct bytes *content)
{
    struct version_search *search = ctx;
    if (backup_version_epoch(strrchr(key, '/') + 1) < 0) {
        return;
    }
    size_t size = wire_message_size(search->type);
    void *description = arena_alloc(search->arena, size);
    struct backup_header header =
        backup_history_decode(content, search->type, description, search->arena);
    int order = header.epoch != search->newest.epoch
                    ? COMPARE(header.epoch, search->newest.epoch)
                    : COMPARE(header.slot / 2, search->newest.slot / 2);
    if (order > 0 || (order == 0 && header.sequence > search->newest.sequence)) {
        search->newest = header;
        memcpy(search->description, description, size);
    }
}

bool backup_history_read(struct sim *sim, const char *folder, const struct wire_message *type,
                         void *out, struct arena *arena)
{
    struct version_search search = {type, arena, {.epoch = -1}, out};
    memset(out, 0, wire_message_size(type));
    sim_store_walk_prefix(sim, folder, consider_version, &search);
    return search.newest.epoch >= 0;
}

static bool read_newest(struct simulation *run, struct backup_location location,
                        const struct wire_message *type, void *out, struct arena *arena)
{
    return backup_history_read(run->sim, backup_folder(&location, BACKUP_OF_DESCRIPTION, arena),
                               type, out, arena);
}

bool backup_history_describe(struct simulation *run, const struct known_topic *topic, int32_t index,
                             struct backup_partition *out, struct arena *arena)
{
    bool exists =
        read_newest(run, locate(run, topic->id, index), &wire_backup_partition, out, arena);
    while (out->segments.count > 0 && out->segments.items->valid_end <= out->log_start_offset) {
        out->segments.items++;
        out->segments.count--;
    }
    return exists;
}

const char *backup_history_segment_key(struct simulation *run, const struct known_topic *topic,
                                       int32_t index,
                                       const struct backup_partition_segment *segment,
                                       struct arena *arena)
{
    static const char *const suffixes[] = {".rsm-manifest", ".indexes", ".log"};
    char topic_id[UUID_TEXT_BYTES];
    char id[UUID_TEXT_BYTES];
    const char *stem = disaster_borrowed_key(run, segment->custom_metadata);
    const char *key = NULL;
    if (stem == NULL) {
        stem = arena_printf(arena, "%s%s-%s/%d/%020lld-%s", run->disaster->history.key_prefix,
                            topic->name, uuid_format(&topic->id, topic_id), index,
                            (long long)segment->start_offset, uuid_format(&segment->id, id));
    }
    for (size_t i = 0; i < ARRAY_LENGTH(suffixes); i++) {
        key = arena_printf(arena, "%s%s", stem, suffixes[i]);
        if (sim_store_peek(run->sim, key) == NULL &&
            !exempt(EXEMPT_OBJECT_REMOVED_BY_FAULT,
                    ARRAY_ANY(object, run->tiering->damage.objects, run->tiering->damage.count,
                              strcmp(object->key, key) == 0))) {
            return NULL;
        }
    }
    return key;
}

static const struct known_record *find_marker(const struct known_partition *partition,
                                              int64_t producer_id, int64_t from)
{
    for (size_t i = count_below(partition, from); i < partition->count; i++) {
        if (partition->items[i].marker >= 0 && partition->items[i].producer_id == producer_id) {
            return &partition->items[i];
        }
    }
    return NULL;
}

static void check_outcomes(struct simulation *run, const struct known_topic *topic, int32_t index,
                           const struct backup_partition *description)
{
    const struct known_partition *known = &topic->partitions[index];
    if (description->open_transactions.count > 0 &&
        exempt(EXEMPT_LOST_TXN_RECORDS, excused_losses_affect(run, topic->name, index))) {
        return;
    }
    FOR_EACH_ITEM(open, description->open_transactions) {
        const struct known_record *first = known_record_find(known, open->first_offset, -1);
        const struct known_record *marker =
            find_marker(known, open->producer_id, open->first_offset);
        bool commits = open->outcome == BACKUP_OUTCOME_COMMIT;
        if (first != NULL && commits && run->transactions != NULL) {
            txn_history_backed_up_commit(run->transactions, first->value);
        }
        if (first != NULL && ((commits && !first->is_visible) ||
                              (marker != NULL && open->outcome != BACKUP_OUTCOME_UNKNOWN &&
                               commits != (marker->marker == CONTROL_COMMIT)))) {
            report_violation(
                &run->status, "the description of %s-%d wrongly %s the transaction at offset %lld",
                topic->name, index, commits ? "commits" : "aborts", (long long)open->first_offset);
        }
    }
}

/* The backup goes with a deleted topic, and with tiering if that is turned off. */
static bool may_be_discarded(const struct simulation *run, const struct known_topic *topic)
{
    return image_topic_by_id(checker_committed_image(run->checker), &topic->id) == NULL ||
           (strcmp(topic->name, EXPIRING_TOPIC) == 0 && run->tiering->retention.was_disabled);
}

static void check_description(struct simulation *run, const struct known_topic *topic,
                              int32_t index)
{
    const struct known_partition *known = &topic->partitions[index];
    struct arena arena = {0};
    struct backup_partition stored;
    (void)backup_history_describe(run, topic, index, &stored, &arena);
    /* The reported range is empty once retention has passed its end. */
    if (MAX(stored.end_offset, known->max_start) < known->reported_end ||
        stored.log_start_offset > known->max_start) {
        report_violation(&run->status,
                         "data loss: the backup of %s-%d has the offsets [%lld, %lld), but "
                         "[%lld, %lld) were reported",
                         topic->name, index, (long long)stored.log_start_offset,
                         (long long)stored.end_offset, (long long)known->max_start,
                         (long long)known->reported_end);
    }
    int64_t offset = stored.log_start_offset;
    FOR_EACH_ITEM(segment, stored.segments) {
        bool has_gap =
            segment->start_offset > offset &&
            !excused_losses_explain_gap(run, topic->name, index, offset, segment->start_offset);
        if (has_gap || backup_history_segment_key(run, topic, index, segment, &arena) == NULL) {
            report_violation(&run->status, "data loss: the backup of %s-%d has a %s at offset %lld",
                             topic->name, index, has_gap ? "gap" : "deleted segment",
                             (long long)offset);
        }
        offset = segment->valid_end;
    }
    check_outcomes(run, topic, index, &stored);
    arena_free(&arena);
}

static void check_report(const struct server *server, struct known_topic *topic,
                         const struct replica *leader)
{
    struct simulation *run = server->simulation;
    int32_t index = replica_partition(leader);
    struct known_partition *known = &topic->partitions[index];
    const struct log *log = replica_log(leader);
    struct backup_status status = backup_status(leader->remote);
    if (is_unclean(run, topic, index) && leader->leader_epoch > known->reported_leader_epoch &&
        (log_end(log) < known->reported_end ||
         log_epoch_at(log, known->reported_end - 1) != known->reported_record_epoch)) {
        if (known->reported_end > 0) {
            exemption_count(EXEMPT_BACKUP_UNCLEAN_ELECTION);
        }
        known->reported_end = 0; /* The election has discarded reported records. */
    }
    known->reported_leader_epoch = leader->leader_epoch;
    if (status.end_offset > known->reported_end) {
        known->reported_end = status.end_offset;
        known->reported_record_epoch = log_epoch_at(log, status.end_offset - 1);
        check_description(run, topic, index);
    }
    int64_t offset = MAX(status.end_offset, log_start(log));
    const struct known_record *oldest = known_record_find(known, offset, leader->leader_epoch);
    bool is_from_restore = oldest != NULL && oldest->marker >= 0 && disaster_has_struck(run);
    int64_t age_ms = oldest != NULL &&
                             !exempt(EXEMPT_EXPOSURE_OF_RESTORE_MARKER, is_from_restore) &&
                             status.end_offset >= 0
                         ? (sim_now_us(run->sim) - oldest->seen_us) / 1000
                         : 0;
    /* Any other record counts from when this process had it, because only its timestamp can show an
     * earlier time. A leader that has not confirmed an end offset answers for the uncopied records.
     */
    int64_t first =
        status.end_offset >= 0 ? offset : MAX(offset, leader->remote->summary.end_offset);
    const struct known_record *held = known_record_find(known, first, log_epoch_at(log, first));
    struct holder holder = held != NULL ? held->holders[server->id - 1] : (struct holder){0};
    if (holder.since_us > 0 && holder.attached_ms == leader->remote->start.attached_ms) {
        age_ms = MAX(age_ms, (sim_now_us(run->sim) - holder.since_us) / 1000);
    }
    int64_t exposure_ms = sim_node_now_ms(server->node) - status.exposed_since_ms;
    bool is_understated = exposure_ms + ROUNDING_MS < age_ms;
    bool is_within_drift = exposure_ms + ROUNDING_MS >= age_ms * SLOWEST_CLOCK_PERCENT / 100;
    if (offset < replica_high_watermark(leader) &&
        (!status.is_exposed || (is_understated && !exempt(EXEMPT_CLOCK_DRIFT, is_within_drift)))) {
        report_violation(&run->status,
                         "server %d reports an exposure of %lld ms for %s-%d, but offset %lld "
                         "was committed %lld ms ago",
                         server->id, (long long)(status.is_exposed ? exposure_ms : 0), topic->name,
                         index, (long long)offset, (long long)age_ms);
    }
}

static const struct replica *find_replica(const struct server *server,
                                          const struct known_topic *topic, int32_t index)
{
    const struct replica *replica = server->broker != NULL && server->broker->replicas != NULL
                                        ? replicas_find(server->broker->replicas, &topic->id, index)
                                        : NULL;
    return replica != NULL && replica_log(replica) != NULL ? replica : NULL;
}

static void poll_topic(struct simulation *run, struct known_topic *topic)
{
    const struct image_topic *current =
        image_topic_by_name(checker_committed_image(run->checker), topic->name);
    if (current == NULL || !(uuid_is_zero(&topic->id) || uuid_equal(&topic->id, &current->id))) {
        return;
    }
    topic->id = current->id;
    topic->partition_count = current->partition_count;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        if (may_be_discarded(run, topic)) {
            topic->partitions[i].reported_end = 0; /* The operator has deleted that backup. */
        }
        FOR_EACH(server, run->servers, run->broker_count) {
            const struct replica *replica = find_replica(server, topic, i);
            if (replica == NULL) {
                continue;
            }
            note_records(server, topic, replica);
            if (replica->remote != NULL) {
                note_holder(server, &topic->partitions[i], replica);
            }
            if (replica->role == REPLICA_LEADER && replica->remote != NULL &&
                !exempt(EXEMPT_DISCARDED_BACKUP, may_be_discarded(run, topic)) &&
                replica->leader_epoch >= topic->partitions[i].reported_leader_epoch) {
                check_report(server, topic, replica);
            }
        }
    }
}

void backup_history_poll(struct simulation *run)
{
    struct backup_history *history = &run->disaster->history;
    history->next_poll_us = sim_now_us(run->sim) + POLL_US;
    FOR_EACH(server, run->servers, run->broker_count) {
        if (history->cluster_id[0] == '\0' && server->ready && server->broker->tier != NULL) {
            snprintf(history->cluster_id, sizeof history->cluster_id, "%s",
                     server->broker->tier->backup->cluster_id);
        }
    }
    FOR_EACH_MUTABLE(topic, history->topics, history->topic_count) {
        poll_topic(run, topic);
    }
}

static int64_t described_offset(const struct backup_cluster *cluster, struct wire_str group_id,
                                const struct uuid *topic_id, int32_t partition)
{
    FOR_EACH_ITEM(group, cluster->groups) {
        FOR_EACH_ITEM(offset, group->offsets) {
            if (wire_str_equal(group->group_id, group_id) && offset->partition == partition &&
                uuid_equal(&offset->topic_id, topic_id)) {
                return offset->offset;
            }
        }
    }
    return -1;
}

/* A restore from such a description reports that it may lack groups, and exits with an error. */
static bool is_provisional(const struct backup_cluster *cluster)
{
    LOCAL_ARENA(arena);
    return cluster->omission.size > 0 &&
           strstr(wire_str_dup(&arena, cluster->omission), "previous writer") != NULL;
}

/* The next description that is not provisional must have the groups of both. */
static void add_earlier_groups(struct backup_cluster *newest, const struct backup_cluster *earlier,
                               struct arena *arena)
{
    __typeof__(newest->groups) own = newest->groups;
    ITEMS_RESERVE(arena, newest->groups, own.count + earlier->groups.count);
    newest->groups.count = 0;
    FOR_EACH_ITEM(group, own) {
        newest->groups.items[newest->groups.count++] = *group;
    }
    FOR_EACH_ITEM(group, earlier->groups) {
        newest->groups.items[newest->groups.count++] = *group;
    }
}

/* An offset ends with its topic. Offset 0 may be the group's start in a newborn partition, which
 * also ends when the topic is undeleted and so loses its birth. The undelete workload never commits
 * that offset. */
static bool has_ended(const struct simulation *run, const struct backup_cluster_offset *offset)
{
    const struct image *image = checker_committed_image(run->checker);
    const struct image_partition *partition =
        image_partition_of(image, &offset->topic_id, offset->partition);
    return image_topic_by_id(image, &offset->topic_id) == NULL ||
           (offset->offset == 0 && partition != NULL && partition->birth_ms == 0);
}

static void check_cluster_description(struct simulation *run)
{
    struct backup_history *history = &run->disaster->history;
    LOCAL_ARENA(arena);
    struct backup_cluster newest;
    (void)read_newest(run, locate(run, (struct uuid){0}, 0), &wire_backup_cluster, &newest,
                      &history->arena);
    if (is_provisional(&newest)) {
        add_earlier_groups(&newest, &history->cluster, &history->arena);
    }
    FOR_EACH_ITEM(group, history->cluster.groups) {
        FOR_EACH_ITEM(offset, group->offsets) {
            if (!has_ended(run, offset) &&
                described_offset(&newest, group->group_id, &offset->topic_id, offset->partition) <
                    0 &&
                !exempt(EXEMPT_LOST_GROUP_STATE,
                        excused_losses_affect_group(run, wire_str_dup(&arena, group->group_id)))) {
                report_violation(&run->status,
                                 "the cluster's description has lost an offset of group %.*s",
                                 group->group_id.size, group->group_id.data);
            }
        }
    }
    FOR_EACH_ITEM(group, newest.groups) {
        for (int id = 0; run->transactions != NULL && id < TXN_IDS; id++) {
            if (wire_str_is(group->group_id, txn_ids[id]) && group->offsets.count > 0) {
                txn_history_offset_fetched(run->transactions, id, group->offsets.items->offset, 0);
            }
        }
    }
    history->cluster = newest;
}

void backup_history_on_object(struct simulation *run, const char *key, bool is_deleted)
{
    struct backup_history *history = &run->disaster->history;
    if (strstr(key, "/cluster/") != NULL) {
        check_cluster_description(run);
    }
    FOR_EACH_MUTABLE(topic, history->topics, history->topic_count) {
        char id[UUID_TEXT_BYTES];
        const char *at = strstr(key, uuid_format(&topic->id, id));
        if (at == NULL || (!is_deleted && strstr(key, BACKUP_FOLDER) == NULL)) {
            continue;
        }
        poll_topic(run, topic); /* The final check may come before the next periodic poll. */
        if (!exempt(EXEMPT_DISCARDED_BACKUP, may_be_discarded(run, topic))) {
            check_description(run, topic, at[UUID_TEXT_BYTES] - '0');
        }
    }
}

bool backup_history_has_target(const struct simulation *run, const char *topic)
{
    const char *value = image_config_value(checker_committed_image(run->checker),
                                           IMAGE_RESOURCE_TOPIC, topic, BACKUP_TARGET);
    return value != NULL && strcmp(value, "-1") != 0;
}

static void find_outdated_partition(struct simulation *run, const struct known_topic *topic,
                                    int32_t index, struct err_text *why)
{
    const struct image *image = checker_committed_image(run->checker);
    const struct image_partition *state = image_partition_of(image, &topic->id, index);
    const struct replica *leader =
        state != NULL && state->leader > 0
            ? find_replica(&run->servers[state->leader - 1], topic, index)
            : NULL;
    const struct log *log = leader != NULL ? replica_log(leader) : NULL;
    struct arena arena = {0};
    struct backup_partition stored;
    bool exists = backup_history_describe(run, topic, index, &stored, &arena);
    bool has_target = backup_history_has_target(run, topic->name);
    if (state == NULL || (log != NULL && !has_target && !log_configuration(log)->tiered)) {
        /* Brokers find a description by its segments, or by the description of the cluster. */
        if (stored.segments.count > 0 && !exempt(EXEMPT_LATE_OBJECT, run->disaster->has_late_put)) {
            err_set(why, "the description of %s-%d is left over", topic->name, index);
        }
    } else if (log == NULL || leader->remote == NULL || !exists ||
               stored.log_start_offset != log_start(log) ||
               stored.end_offset < log_local_start(log) || stored.end_offset > log_end(log) ||
               (has_target &&
                (stored.end_offset < log_end(log) || backup_status(leader->remote).is_exposed))) {
        err_set(why, "the backup of %s-%d has the offsets [%lld, %lld), and the log [%lld, %lld)",
                topic->name, index, (long long)stored.log_start_offset,
                (long long)(exists ? stored.end_offset : -1),
                (long long)(log != NULL ? log_start(log) : -1),
                (long long)(log != NULL ? log_end(log) : -1));
    } else {
        check_description(run, topic, index);
    }
    arena_free(&arena);
}

static void find_outdated_offset(const struct backup_history *history, const struct group *group,
                                 struct err_text *why)
{
    for (int32_t i = 0; i < group->offsets.count; i++) {
        const struct topic_offsets *offsets = group->offsets.topics[i];
        const struct known_topic *topic = ARRAY_FIND(item, history->topics, history->topic_count,
                                                     strcmp(item->name, offsets->name) == 0);
        for (int32_t k = 0; topic != NULL && k < offsets->count; k++) {
            const struct committed_offset *offset = offsets->partitions[k];
            if (offset->has_value && topic->partitions[offset->partition].reported_end > 0 &&
                offset->value.offset != described_offset(&history->cluster, wire_str(group->id),
                                                         &topic->id, offset->partition)) {
                err_set(why, "the offset of group %s for %s-%d is not backed up", group->id,
                        topic->name, offset->partition);
            }
        }
    }
}

bool backup_history_is_settled(struct simulation *run, struct err_text *why)
{
    const struct backup_history *history = &run->disaster->history;
    why->text[0] = '\0';
    if (is_provisional(&history->cluster)) {
        err_set(why, "the cluster's description is provisional");
    }
    FOR_EACH(topic, history->topics, history->topic_count) {
        for (int32_t i = 0; i < topic->partition_count && why->text[0] == '\0'; i++) {
            find_outdated_partition(run, topic, i, why);
        }
    }
    FOR_EACH(server, run->servers, run->broker_count) {
        struct change_table *table =
            server->ready && !server->stopping ? &server->broker->groups->changes.table : NULL;
        for (int32_t slot = 0; table != NULL && slot < table->count; slot++) {
            const struct group *group = change_table_at(table, slot);
            if (group != NULL) {
                find_outdated_offset(history, group, why);
            }
        }
    }
    return why->text[0] == '\0';
}

static int32_t described_epoch(const struct backup_partition *description, int64_t offset)
{
    const struct backup_partition_segment *segments = description->segments.items;
    int32_t at = BISECT(i, description->segments.count - 1, segments[i].valid_end <= offset);
    int32_t epoch = -1;
    FOR_EACH_ITEM(entry, segments[at].epochs) {
        epoch = entry->offset <= offset ? entry->leader_epoch : epoch;
    }
    return epoch;
}

static bool is_committed(const struct known_partition *known, const struct known_record *record,
                         const struct backup_partition *description)
{
    const struct known_record *marker = find_marker(known, record->producer_id, record->offset);
    if (marker != NULL && marker->offset < description->end_offset) {
        return marker->marker == CONTROL_COMMIT;
    }
    return ARRAY_ANY(
        open, description->open_transactions.items, description->open_transactions.count,
        open->producer_id == record->producer_id && open->first_offset <= record->offset &&
            open->outcome == BACKUP_OUTCOME_COMMIT);
}

void backup_history_select(struct simulation *run, const struct known_topic *topic, int32_t index,
                           const struct backup_partition *description, struct known_partition *out)
{
    const struct known_partition *known = &topic->partitions[index];
    int32_t previous_epoch = -1;
    check_outcomes(run, topic, index, description);
    for (int64_t offset = description->log_start_offset; offset < description->end_offset;
         offset++) {
        const struct known_record *record = known_record_find(
            known, offset,
            is_unclean(run, topic, index) ? described_epoch(description, offset) : -1);
        if (record == NULL ||
            (is_unclean(run, topic, index) && previous_epoch >= 0 && record->previous_epoch >= 0 &&
             record->previous_epoch != previous_epoch)) {
            report_violation(&run->status, "the backup of %s-%d has offset %lld, which %s",
                             topic->name, index, (long long)offset,
                             record == NULL ? "was never committed" : "followed another record");
            return;
        }
        struct known_record *copy = MEM_PUSH(out->items, out->count, out->capacity);
        *copy = *record;
        memset(copy->holders, 0, sizeof copy->holders);
        copy->is_visible &= !record->is_transactional || is_committed(known, record, description);
        previous_epoch = record->epoch;
    }
    out->seen_end = description->end_offset;
}
