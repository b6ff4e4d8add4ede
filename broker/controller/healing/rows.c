/* The rows of self-healing, apart from those of owned_moves.h:
 *
 *   STORED_INTENTS          "fill:4" or "rack:-1"  the fields of struct goal_row, as NAME=NUMBER
 *   STORED_DRAINS           "4"                    the same
 *   STORED_MAINTENANCE      "4"                    the Unix time of the mark
 *   STORED_CANCELLED_MOVES  "TOPIC_ID:PARTITION"   the key of the move's goal, such as "drain:4" */
#include "broker/controller/healing/healing_internal.h"

enum { SWEEP_ROWS_MAX = 100 };

struct row_key row_key_of_broker(int32_t broker_id)
{
    struct row_key key;
    snprintf(key.text, sizeof key.text, "%" PRId32, broker_id);
    return key;
}

struct row_key row_key_of_goal(struct goal_id id)
{
    struct row_key key;
    snprintf(key.text, sizeof key.text, "%s:%" PRId32, healing_trigger_name((int)id.trigger),
             id.broker_id);
    return key;
}

int32_t row_parse_broker_key(const char *text)
{
    int32_t id = (int32_t)strtol(text, NULL, 10);
    return id >= 0 && strcmp(text, row_key_of_broker(id).text) == 0 ? id : NO_BROKER;
}

bool row_parse_goal_key(const char *text, struct goal_id *id)
{
    const char *colon = strchr(text, ':');
    id->broker_id = colon != NULL ? row_parse_broker_key(colon + 1) : NO_BROKER;
    for (id->trigger = 0; id->trigger < HEALING_TRIGGER_COUNT; id->trigger++) {
        if (strcmp(text, row_key_of_goal(*id).text) == 0) {
            return healing_trigger_has_broker((int)id->trigger) == (id->broker_id != NO_BROKER);
        }
    }
    return false;
}

static enum stored_table row_table_of(enum healing_trigger trigger)
{
    return trigger == HEALING_DRAIN ? STORED_DRAINS : STORED_INTENTS;
}

static struct row_key stored_key(struct goal_id id)
{
    return id.trigger == HEALING_DRAIN ? row_key_of_broker(id.broker_id) : row_key_of_goal(id);
}

/* Returns 0 for a field that is missing or out of range. */
static int64_t read_field(const char *value, const char *prefix, int64_t max)
{
    const char *at = strstr(value, prefix);
    int64_t number = at != NULL ? strtoll(at + strlen(prefix), NULL, 10) : 0;
    return number >= 0 && number <= max ? number : 0;
}

bool row_read_goal(const struct image *image, struct goal_id id, struct goal_row *row)
{
    const char *value = stored_table_get(image, row_table_of(id.trigger), stored_key(id).text);
    if (value != NULL) {
        *row =
            (struct goal_row){.status = (enum goal_status)read_field(value, "status=", GOAL_DONE),
                              .cause = (enum cause)read_field(value, " cause=", CAUSE_PLACEMENT),
                              .since_ms = read_field(value, " since=", INT64_MAX / 2),
                              .updated_ms = read_field(value, " updated=", INT64_MAX / 2),
                              .bytes_per_second = read_field(value, " rate=", INT64_MAX),
                              .absent_ms = read_field(value, " absent=", INT64_MAX / 2),
                              .moves_done = read_field(value, " moves=", INT32_MAX),
                              .bytes_done = read_field(value, " bytes=", INT64_MAX / 2)};
    }
    return value != NULL;
}

void row_write_goal(const struct image *image, struct goal_id id, const struct goal_row *row,
                    struct record_list *records)
{
    enum stored_table table = row_table_of(id.trigger);
    const char *stored = stored_table_get(image, table, stored_key(id).text);
    if (row == NULL) {
        if (stored != NULL) {
            stored_table_put(records, table, stored_key(id).text, NULL);
        }
        return;
    }
    char value[256];
    snprintf(value, sizeof value,
             "status=%d cause=%d since=%" PRId64 " updated=%" PRId64 " rate=%" PRId64
             " absent=%" PRId64 " moves=%" PRId64 " bytes=%" PRId64,
             (int)row->status, (int)row->cause, row->since_ms, row->updated_ms,
             row->bytes_per_second, row->absent_ms, row->moves_done, row->bytes_done);
    if (stored == NULL || strcmp(stored, value) != 0) {
        stored_table_put(records, table, stored_key(id).text, value);
    }
}

bool row_has_maintenance(const struct image *image, int32_t broker_id)
{
    return stored_table_get(image, STORED_MAINTENANCE, row_key_of_broker(broker_id).text) != NULL;
}

bool row_pins_partition(const struct image *image, struct partition_id partition,
                        enum healing_trigger trigger)
{
    if (stored_table_count(image, STORED_CANCELLED_MOVES) == 0) {
        return false;
    }
    const char *value = stored_table_get(image, STORED_CANCELLED_MOVES,
                                         owned_move_key(&partition.topic_id, partition.index).text);
    /* Cancelling a move of a rebalance must not prevent the partition's rebuild a month later. */
    struct goal_id cancelled;
    return value != NULL && row_parse_goal_key(value, &cancelled) &&
           (cancelled.trigger == trigger || !trigger_vacates(trigger));
}

const struct image_partition *row_find_partition(const struct image *image, const char *key)
{
    size_t id_size = strcspn(key, ":");
    char id_text[UUID_TEXT_BYTES];
    snprintf(id_text, sizeof id_text, "%.*s", (int)id_size, key);
    struct uuid topic_id;
    return key[id_size] == ':' && uuid_parse(id_text, &topic_id)
               ? image_partition_of(image, &topic_id, (int32_t)strtol(key + id_size + 1, NULL, 10))
               : NULL;
}

void rows_sweep(struct healing *healing)
{
    const struct image *image = healing->controller->image;
    int rows_left = SWEEP_ROWS_MAX;
    struct owned_move_key from = healing->sweep_from;
    healing->sweep_from.text[0] = '\0';
    FOR_EACH_ROW(row, image, STORED_CANCELLED_MOVES, from.text) {
        if (rows_left-- == 0) {
            snprintf(healing->sweep_from.text, sizeof healing->sweep_from.text, "%s", row->key);
            break;
        }
        struct goal_id goal;
        struct goal_row goal_row;
        if (row_find_partition(image, row->key) == NULL || !row_parse_goal_key(row->value, &goal) ||
            (trigger_vacates(goal.trigger) &&
             (!row_read_goal(image, goal, &goal_row) || goal_row.status == GOAL_DONE))) {
            stored_table_put(&healing->records, STORED_CANCELLED_MOVES, row->key, NULL);
        }
    }
    FOR_EACH_ROW(row, image, STORED_MAINTENANCE, "") {
        if (image_broker(image, row_parse_broker_key(row->key)) == NULL) {
            stored_table_put(&healing->records, STORED_MAINTENANCE, row->key, NULL);
        }
        if (healing->records.count >= STEP_RECORDS_MAX) {
            break;
        }
    }
}
