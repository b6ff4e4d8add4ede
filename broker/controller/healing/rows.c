/* The rows of self-healing, apart from those of owned_moves.h. A goal has a row in STORED_DRAINS or
 * STORED_INTENTS. */
#include "broker/controller/healing/healing_internal.h"
#include "common/wire/messages/stored_values.h"

enum { SWEEP_ROWS_MAX = 100 };

static enum stored_table table_of(struct goal_id id)
{
    return id.trigger == HEALING_DRAIN ? STORED_DRAINS : STORED_INTENTS;
}

static struct stored_key key_of(struct goal_id id)
{
    return id.trigger == HEALING_DRAIN ? stored_key_of_broker(id.broker_id)
                                       : stored_key_of_goal((int)id.trigger, id.broker_id);
}

bool row_read_goal(const struct image *image, struct goal_id id, struct goal_row *row)
{
    LOCAL_ARENA(arena);
    struct stored_goal value;
    if (!stored_row_read(stored_table_find(image, table_of(id), key_of(id).text), &arena, &value)) {
        return false;
    }
    *row = (struct goal_row){(enum goal_status)value.status,
                             (enum cause)value.cause,
                             value.since_ms,
                             value.updated_ms,
                             value.bytes_per_second,
                             value.absent_ms,
                             value.moves_done,
                             value.bytes_done};
    return true;
}

bool row_is_goal_unreadable(const struct image *image, struct goal_id id)
{
    const struct stored_row *row = stored_table_find(image, table_of(id), key_of(id).text);
    return row != NULL && row->status != STORED_READABLE;
}

void row_write_goal(const struct image *image, struct goal_id id, const struct goal_row *row,
                    struct record_list *records)
{
    if (row == NULL) {
        if (stored_table_has(image, table_of(id), key_of(id).text)) {
            stored_table_delete(records, table_of(id), key_of(id).text);
        }
        return;
    }
    struct stored_goal value = {(int8_t)row->status, (int8_t)row->cause,    row->since_ms,
                                row->updated_ms,     row->bytes_per_second, row->absent_ms,
                                row->moves_done,     row->bytes_done};
    if (!stored_table_holds(image, table_of(id), key_of(id).text, &value)) {
        stored_table_put(records, image, table_of(id), key_of(id).text, &value);
    }
}

bool row_has_maintenance(const struct image *image, int32_t broker_id)
{
    return stored_table_has(image, STORED_MAINTENANCE, stored_key_of_broker(broker_id).text);
}

/* Returns the goal of a row of STORED_CANCELLED_MOVES, which must be readable. */
static struct goal_id row_cancelled_goal(const struct stored_row *row)
{
    LOCAL_ARENA(arena);
    struct stored_cancelled_move value;
    bool is_read = stored_row_read(row, &arena, &value);
    ASSERT(is_read);
    return (struct goal_id){(enum healing_trigger)value.trigger, value.broker_id};
}

bool row_pins_partition(const struct image *image, struct partition_id partition,
                        enum healing_trigger trigger)
{
    if (stored_table_count(image, STORED_CANCELLED_MOVES) == 0) {
        return false;
    }
    const struct stored_row *row =
        stored_table_find(image, STORED_CANCELLED_MOVES,
                          stored_key_of_partition(&partition.topic_id, partition.index).text);
    /* Cancelling a move of a rebalance must not prevent the partition's rebuild a month later. */
    return row != NULL &&
           (!trigger_vacates(trigger) ||
            (row->status == STORED_READABLE && row_cancelled_goal(row).trigger == trigger));
}

/* A row yields if it could block the requested goal, even if the move was that of a similar one. */
bool row_yields_to_request(const struct image *image, const struct stored_row *row,
                           enum healing_trigger trigger, struct image_ids brokers)
{
    const struct image_partition *partition =
        row != NULL && row->status == STORED_READABLE
            ? image_partition_of(image, &row->parts.topic_id, row->parts.index)
            : NULL;
    if (partition == NULL) {
        return false;
    }
    struct goal_id id = row_cancelled_goal(row);
    bool is_obstacle =
        !trigger_vacates(trigger) &&
        (!trigger_vacates(id.trigger) || !ids_contain(partition->replicas, id.broker_id));
    for (int32_t i = 0; id.trigger == trigger && i < partition->replicas.count; i++) {
        is_obstacle |= ids_contain(brokers, partition->replicas.ids[i]);
    }
    return is_obstacle;
}

static bool is_goal_over(const struct image *image, struct goal_id id)
{
    struct goal_row row;
    return row_read_goal(image, id, &row) ? row.status == GOAL_DONE
                                          : !row_is_goal_unreadable(image, id);
}

void rows_sweep(struct healing *healing)
{
    const struct image *image = healing->controller->image;
    int rows_left = SWEEP_ROWS_MAX;
    struct stored_key from = healing->sweep_from;
    healing->sweep_from.text[0] = '\0';
    FOR_EACH_ROW(row, image, STORED_CANCELLED_MOVES, from.text) {
        if (rows_left-- == 0) {
            snprintf(healing->sweep_from.text, sizeof healing->sweep_from.text, "%s", row->key);
            break;
        }
        struct goal_id goal = row_cancelled_goal(row);
        if (image_partition_of(image, &row->parts.topic_id, row->parts.index) == NULL ||
            (trigger_vacates(goal.trigger) && is_goal_over(image, goal))) {
            stored_table_delete(&healing->records, STORED_CANCELLED_MOVES, row->key);
        }
    }
    FOR_EACH_ROW(row, image, STORED_MAINTENANCE, "") {
        if (image_broker(image, row->parts.node_id) == NULL) {
            stored_table_delete(&healing->records, STORED_MAINTENANCE, row->key);
        }
        if (healing->records.count >= STEP_RECORDS_MAX) {
            break;
        }
    }
}
