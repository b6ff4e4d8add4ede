#include "common/wire/adoption.h"
#include "common/wire/codec_table.h"
#include "common/wire/messages/held_topic.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/restore.h"
#include "common/wire/self_healing.h"
#include "common/wire/shared_entries.h"
#include "common/wire/store_lease.h"
#include "common/wire/stored_rows.h"
#include "common/wire/stored_text.h"

/* Sums and differences of two such numbers do not overflow. */
static bool is_amount(int64_t number)
{
    return number >= 0 && number <= INT64_MAX / 2;
}

static bool is_goal(int64_t trigger, int64_t broker_id)
{
    return trigger >= 0 && trigger < HEALING_TRIGGER_COUNT &&
           (healing_trigger_has_broker((int)trigger) ? broker_id >= 0 : broker_id == -1);
}

static bool is_valid_fact(const void *value)
{
    return is_amount(((const struct stored_fact *)value)->number);
}

static bool is_valid_amount(const void *value)
{
    return is_amount(((const struct stored_number *)value)->number);
}

static bool is_valid_count(const void *value)
{
    return (uint64_t)((const struct stored_number *)value)->number <= INT32_MAX;
}

static bool is_valid_evacuation(const void *value)
{
    int64_t state = ((const struct stored_number *)value)->number;
    return state > EVACUATION_NONE && state <= EVACUATION_RETURNING;
}

static bool is_valid_planned_outage(const void *value)
{
    const struct stored_planned_outage *outage = value;
    return is_amount(outage->since_ms) &&
           ARRAY_ALL(id, outage->next_node_ids.items, outage->next_node_ids.count, *id >= 0);
}

static bool is_valid_move(const void *value)
{
    const struct stored_move *move = value;
    return is_goal(move->trigger, move->broker_id) && move->bytes_per_second >= 0 &&
           is_amount(move->started_ms) && move->target.count > 0 &&
           move->target.count <= STORED_MOVE_REPLICAS_MAX &&
           ARRAY_ALL(id, move->target.items, move->target.count, *id >= 0);
}

static bool is_valid_goal(const void *value)
{
    const struct stored_goal *goal = value;
    return (uint8_t)goal->status <= GOAL_DONE && (uint8_t)goal->cause <= CAUSE_PLACEMENT &&
           is_amount(goal->since_ms) && is_amount(goal->updated_ms) &&
           goal->bytes_per_second >= 0 && is_amount(goal->absent_ms) &&
           is_amount(goal->moves_done) && is_amount(goal->bytes_done);
}

static bool is_valid_cancelled(const void *value)
{
    const struct stored_cancelled_move *move = value;
    return is_goal(move->trigger, move->broker_id) && move->earlier.count < HEALING_TRIGGER_COUNT &&
           ARRAY_ALL(goal, move->earlier.items, move->earlier.count,
                     is_goal(goal->trigger, goal->broker_id));
}

static bool is_valid_held(const void *value)
{
    const struct held_topic *topic = value;
    return (uint32_t)topic->part_count <= STORED_PARTS_MAX && is_amount(topic->deleted_ms) &&
           is_amount(topic->retention_ms);
}

static bool is_valid_restore(const void *value)
{
    const struct stored_restore *restore = value;
    return (uint8_t)restore->state <= RESTORE_DONE && restore->partition_count > 0 &&
           (uint8_t)restore->on_gap <= RESTORE_GAP_KEEP_AFTER;
}

static bool is_valid_deleted_backup(const void *value)
{
    const struct stored_deleted_backup *backup = value;
    return is_amount(backup->expires_ms) && is_amount(backup->deleted_ms) &&
           backup->partition_count > 0;
}

static bool is_valid_replication_defaults(const void *value)
{
    const struct stored_replication_defaults *defaults = value;
    return defaults->replication_factor >= 0 && defaults->min_insync_replicas >= 0;
}

/* The folder becomes a part of keys that are deleted. */
static bool is_valid_lease(const void *value)
{
    const struct stored_lease *lease = value;
    const struct wire_str *folder = &lease->fork_folder;
    return is_amount(lease->sequence) && (uint8_t)lease->status <= STORE_LEASE_UNCLAIMED &&
           lease->period_ms > 0 && lease->period_ms <= STORE_LEASE_PERIOD_MAX_MS &&
           folder->size % FORK_NAME_BYTES == 0 && folder->size <= FORK_FOLDER_MAX_BYTES &&
           ARRAY_ALL(c, folder->data, folder->size,
                     *c != 0 && strchr("0123456789abcdefork-/", *c) != NULL);
}

static bool is_valid_shared_entry(const void *value)
{
    const struct stored_shared_entry *entry = value;
    return (uint32_t)entry->size_bytes <= SHARED_STORE_MAX_BYTES &&
           (uint8_t)entry->kind < SHARED_KIND_COUNT &&
           (uint8_t)entry->lease <= SHARED_LEASE_LAPSED && is_amount(entry->version) &&
           is_amount(entry->author.time_ms) && is_amount(entry->editor.time_ms) &&
           is_amount(entry->expires_ms) && entry->object_count > 0 &&
           entry->object_part_count > 0 && entry->part_count >= entry->object_part_count &&
           entry->part_count <= STORED_PARTS_MAX;
}

/* The types are those of enum acl_resource_type. */
static bool is_valid_shared_part(const void *value)
{
    enum { FIRST_TYPE = 2, LAST_TYPE = 7 };
    const struct stored_shared_part *part = value;
    return ARRAY_ALL(object, part->objects.items, part->objects.count,
                     object->resource_type >= FIRST_TYPE && object->resource_type <= LAST_TYPE);
}

/* The resources are part of the metadata log's format. Kafka requires that they fit an int32. */
const struct stored_table_def stored_table_defs[STORED_TABLE_COUNT] = {
    [STORED_CLUSTER] = {"cluster", "-1000", 64, STORED_BY_NAME, &wire_stored_fact,
                        .is_valid = is_valid_fact},
    [STORED_MOVES] = {"moves", "-1001", 4096, STORED_BY_PARTITION, &wire_stored_move,
                      .is_valid = is_valid_move},
    [STORED_DRAINS] = {"drains", "-1002", 4096, STORED_BY_BROKER, &wire_stored_goal,
                       .is_valid = is_valid_goal},
    [STORED_INTENTS] = {"intents", "-1003", 4096, STORED_BY_GOAL, &wire_stored_goal,
                        .is_valid = is_valid_goal},
    [STORED_MAINTENANCE] = {"maintenance", "-1004", 4096, STORED_BY_BROKER, &wire_stored_number,
                            .is_valid = is_valid_amount},
    [STORED_CANCELLED_MOVES] = {"cancelled-moves", "-1006", 16384, STORED_BY_PARTITION,
                                &wire_stored_cancelled_move, .is_valid = is_valid_cancelled},
    [STORED_EVACUATIONS] = {"evacuations", "-1007", 4096, STORED_BY_BROKER, &wire_stored_number,
                            .is_valid = is_valid_evacuation},
    [STORED_REPLICATION_DEFAULTS] = {"replication-defaults", "-1008", 1000000, STORED_BY_TOPIC,
                                     &wire_stored_replication_defaults,
                                     .is_valid = is_valid_replication_defaults},
    [STORED_PLANNED_OUTAGES] = {"planned-outages", "-1009", 1024, STORED_BY_BROKER,
                                &wire_stored_planned_outage, .is_valid = is_valid_planned_outage},
    [STORED_POLICIES] = {"policies", "-1030", 8192, STORED_BY_RULE, &wire_stored_text,
                         .is_backed_up = true, .is_exported = true},
    [STORED_BLOCKED_PRINCIPALS] = {"blocked-principals", "-1040", 4096, STORED_BY_NAME,
                                   &wire_stored_block, .is_backed_up = true},
    [STORED_NODE_PRINCIPALS] = {"node-principals", "-1041", 16384, STORED_BY_NODE_SLOT,
                                .schema = &wire_stored_text},
    [STORED_HELD_TOPICS] = {"held-topics", "-1020", 8192, STORED_BY_TOPIC, &wire_held_topic,
                            .is_valid = is_valid_held},
    [STORED_HELD_PARTS] = {"held-parts", "-1021", 32768, STORED_BY_PART,
                           .schema = &wire_stored_part},
    [STORED_UNDELETED] = {"undeleted-topics", "-1022", 65536, STORED_BY_TOPIC, &wire_stored_number,
                          .is_valid = is_valid_count},
    [STORED_UNCLEAN_RESTARTS] = {"unclean-restarts", "-1023", 4096, STORED_BY_BROKER,
                                 &wire_stored_number, .is_valid = is_valid_amount},
    [STORED_FORMER_NAMES] = {"former-names", "-1024", 4096, STORED_BY_PART, &wire_held_topic,
                             .is_valid = is_valid_held},
    [STORED_RESTORES] = {"restores", "-1010", 16384, STORED_BY_TOPIC, &wire_stored_restore,
                         .is_valid = is_valid_restore},
    [STORED_RESTORED_PARTITIONS] = {"restored-partitions", "-1011", 200000, STORED_BY_PARTITION,
                                    .schema = &wire_stored_restore_progress},
    [STORED_GROUP_CONFIG_RESERVE] = {"group-config-reserve", "-1050", 4096, STORED_BY_NAME,
                                     &wire_stored_number, .is_valid = is_valid_count},
    [STORED_DELETED_BACKUPS] = {"deleted-backups", "-1060", 65536, STORED_BY_TOPIC,
                                &wire_stored_deleted_backup, .is_valid = is_valid_deleted_backup},
    [STORED_BACKUP_PURGES] = {"backup-purges", "-1061", 200000, STORED_BY_TOPIC,
                              .schema = &wire_stored_purge},
    [STORED_FINAL_UPLOADS] = {"final-uploads", "-1062", 16384, STORED_BY_TOPIC, &wire_stored_number,
                              .is_valid = is_valid_amount},
    [STORED_TOPIC_PURGES] = {"topic-purges", "-1070", 4096, STORED_BY_TOPIC,
                             .schema = &wire_stored_topic_purge},
    [STORED_DELETED_BORROWERS] = {"deleted-borrowers", "-1071", 8192, STORED_BY_TOPIC,
                                  .schema = &wire_stored_deleted_borrower},
    [STORED_ADOPTED_TRANSACTIONS] = {"adopted-transactions", "-1080", ADOPTION_TRANSACTIONS_MAX,
                                     STORED_BY_PART, .schema = &wire_stored_adopted_transaction},
    [STORED_NAME_EPOCHS] = {"name-epochs", "-1025", STORED_NAME_HASHES + 1, STORED_BY_NAME,
                            &wire_stored_number, .is_valid = is_valid_count},
    [STORED_STORE_LEASE] = {"store-lease", "-1090", 1, STORED_BY_NAME, &wire_stored_lease,
                            .is_valid = is_valid_lease},
    [STORED_SHARED_ENTRIES] = {"shared-entries", "-1100", SHARED_ENTRIES_MAX, STORED_BY_ENTRY,
                               &wire_stored_shared_entry, .is_valid = is_valid_shared_entry},
    [STORED_SHARED_PARTS] = {"shared-parts", "-1101", 2 * SHARED_ENTRIES_MAX, STORED_BY_ENTRY_PART,
                             &wire_stored_shared_part, .is_valid = is_valid_shared_part},
};

static struct stored_key join_key(const char *start, const char *separator, int32_t number)
{
    struct stored_key key;
    snprintf(key.text, sizeof key.text, "%s%s%" PRId32, start, separator, number);
    return key;
}

struct stored_key stored_key_of_broker(int32_t broker_id)
{
    return join_key("", "", broker_id);
}

struct stored_key stored_key_of_partition(const struct uuid *topic_id, int32_t partition)
{
    return join_key(UUID_TEXT(topic_id), ":", partition);
}

struct stored_key stored_key_of_part(const struct uuid *topic_id, int32_t index)
{
    return join_key(UUID_TEXT(topic_id), "/", index);
}

struct stored_key stored_key_of_entry_part(const char *id, int32_t index)
{
    static_assert(sizeof(struct stored_key) >= SHARED_ID_MAX_BYTES + sizeof "/2147483647");
    return join_key(id, "/", index);
}

struct stored_key stored_key_of_goal(int trigger, int32_t broker_id)
{
    return join_key(healing_trigger_name(trigger), ":", broker_id);
}

struct stored_key stored_key_of_node_slot(int32_t node_id, int32_t index)
{
    struct stored_key key;
    snprintf(key.text, sizeof key.text, "%" PRId32 " %" PRId32, node_id, index);
    return key;
}

static bool get_topic_id(const char **at, struct uuid *id)
{
    char text[UUID_TEXT_BYTES];
    snprintf(text, sizeof text, "%.*s", (int)sizeof text - 1, *at);
    *at += strlen(text);
    return uuid_parse(text, id) && strcmp(text, UUID_TEXT(id)) == 0;
}

static bool get_entry_id(const char **at)
{
    struct wire_str id = {*at, (int32_t)MIN(strcspn(*at, "/"), (size_t)SHARED_ID_MAX_BYTES + 1)};
    *at += id.size;
    return shared_entry_is_valid_id(id);
}

static bool get_index(const char **at, char separator, int64_t *index)
{
    return *(*at)++ == separator && stored_get_number(at, 0, INT32_MAX, index);
}

/* Accepts only what the stored_key_of functions produce, so that no two keys name the same thing.
 */
static bool parse_key(enum stored_key_kind kind, const char *key, struct stored_key_parts *parts)
{
    const char *at = key;
    int64_t node_id = 0;
    int64_t index = 0;
    char separator = kind == STORED_BY_PART ? '/' : ':';
    bool is_valid = false;
    switch (kind) {
    case STORED_BY_NAME:
        return true;
    case STORED_BY_RULE:
        return strchr(key, ' ') != NULL;
    case STORED_BY_TOPIC:
        is_valid = get_topic_id(&at, &parts->topic_id);
        break;
    case STORED_BY_BROKER:
        is_valid = stored_get_number(&at, 0, INT32_MAX, &node_id);
        break;
    case STORED_BY_PARTITION:
    case STORED_BY_PART:
        is_valid = get_topic_id(&at, &parts->topic_id) && get_index(&at, separator, &index);
        break;
    case STORED_BY_ENTRY:
        is_valid = get_entry_id(&at);
        break;
    case STORED_BY_ENTRY_PART:
        is_valid = get_entry_id(&at) && get_index(&at, '/', &index);
        break;
    case STORED_BY_GOAL:
        is_valid = stored_get_trigger(&at, &index) && *at++ == ':' &&
                   stored_get_number(&at, -1, INT32_MAX, &node_id) && is_goal(index, node_id);
        break;
    case STORED_BY_NODE_SLOT:
        is_valid = stored_get_number(&at, 0, INT32_MAX, &node_id) && get_index(&at, ' ', &index);
        break;
    }
    parts->node_id = (int32_t)node_id;
    parts->index = (int32_t)index;
    return is_valid && *at == '\0';
}

static enum stored_status decode_value(const struct stored_row *row, struct arena *arena,
                                       void *value)
{
    const struct stored_table_def *def = &stored_table_defs[row->table];
    if (!starts_with(row->text, STORED_VERSION_PREFIX)) {
        return STORED_MALFORMED_VALUE;
    }
    const char *at = row->text + strlen(STORED_VERSION_PREFIX);
    int64_t version = 0;
    if (!stored_get_number(&at, def->schema->min, INT16_MAX, &version) || *at++ != ':') {
        return STORED_MALFORMED_VALUE;
    }
    if (version > def->schema->max) {
        return STORED_LATER_VERSION;
    }
    bool is_decoded = stored_get_message(at, def->schema, (int16_t)version, arena, value);
    return is_decoded && (def->is_valid == NULL || def->is_valid(value)) ? STORED_READABLE
                                                                         : STORED_MALFORMED_VALUE;
}

struct stored_row stored_row_parse(enum stored_table table, const char *key, const char *text)
{
    const struct stored_table_def *def = &stored_table_defs[table];
    struct stored_row row = {key, text, table, STORED_MALFORMED_KEY, .number = -1};
    if (!parse_key(def->key_kind, key, &row.parts)) {
        return row;
    }
    LOCAL_ARENA(arena);
    void *value = arena_alloc(&arena, wire_message_size(def->schema));
    row.status = decode_value(&row, &arena, value);
    const struct wire_field *first = def->schema->body.fields;
    if (row.status == STORED_READABLE && wire_field_is_integer(first)) {
        row.number = wire_field_integer(first, (const uint8_t *)value + first->offset);
    }
    return row;
}

bool stored_row_read(const struct stored_row *row, struct arena *arena, void *value)
{
    if (row == NULL || row->status != STORED_READABLE) {
        return false;
    }
    enum stored_status status = decode_value(row, arena, value);
    ASSERT(status == STORED_READABLE);
    return true;
}

const char *stored_row_encode(enum stored_table table, const void *value, struct arena *arena)
{
    const struct wire_message *schema = stored_table_defs[table].schema;
    LOCAL_BYTES(text);
    bytes_printf(&text, STORED_VERSION_PREFIX "%d:", schema->max);
    stored_put_message(&text, schema, value);
    bytes_append(&text, "", 1);
    return arena_dup(arena, text.data, text.size);
}

enum stored_table stored_table_of(struct wire_str resource)
{
    int at =
        FIND_INDEX(i, STORED_TABLE_COUNT, wire_str_is(resource, stored_table_defs[i].resource));
    return at >= 0 ? (enum stored_table)at : STORED_TABLE_COUNT;
}
