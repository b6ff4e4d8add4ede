/* The rows of self-healing, apart from those of owned_moves.h. A goal has a row in STORED_DRAINS or
 * STORED_INTENTS. */
#include "broker/controller/healing/healing_internal.h"
#include "broker/metadata/held_topics.h"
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
        stored_table_put(records, table_of(id), key_of(id).text, &value);
    }
}

bool row_has_maintenance(const struct image *image, int32_t broker_id)
{
    return stored_table_has(image, STORED_MAINTENANCE, stored_key_of_broker(broker_id).text);
}

/* The goals whose moves of one partition were cancelled, the latest first. */
struct cancellations {
    struct goal_id goals[HEALING_TRIGGER_COUNT];
    int count;
};

static void add_cancellation(struct cancellations *list, struct goal_id id)
{
    if (!ARRAY_ANY(goal, list->goals, list->count, goal->trigger == id.trigger)) {
        list->goals[list->count++] = id;
    }
}

/* A missing or unreadable row adds nothing. */
static void read_cancellations(const struct stored_row *row, struct cancellations *list)
{
    LOCAL_ARENA(arena);
    struct stored_cancelled_move value;
    if (!stored_row_read(row, &arena, &value)) {
        return;
    }
    add_cancellation(list, (struct goal_id){(enum healing_trigger)value.trigger, value.broker_id});
    FOR_EACH_ITEM(goal, value.earlier) {
        add_cancellation(list,
                         (struct goal_id){(enum healing_trigger)goal->trigger, goal->broker_id});
    }
}

static void write_cancellations(const char *key, const struct cancellations *list,
                                struct record_list *records)
{
    if (list->count == 0) {
        stored_table_delete(records, STORED_CANCELLED_MOVES, key);
        return;
    }
    struct stored_cancelled_move_goal goals[HEALING_TRIGGER_COUNT] = {0};
    for (int i = 0; i < list->count; i++) {
        goals[i].trigger = (int8_t)list->goals[i].trigger;
        goals[i].broker_id = list->goals[i].broker_id;
    }
    struct stored_cancelled_move value = {
        goals[0].trigger, goals[0].broker_id, {goals + 1, list->count - 1}};
    stored_table_put(records, STORED_CANCELLED_MOVES, key, &value);
}

void row_add_cancellation(const struct image *image, struct partition_id partition,
                          struct goal_id id, struct record_list *records)
{
    struct stored_key key = stored_key_of_partition(&partition.topic_id, partition.index);
    struct cancellations list = {{id}, 1};
    read_cancellations(stored_table_find(image, STORED_CANCELLED_MOVES, key.text), &list);
    write_cancellations(key.text, &list, records);
}

/* A cancellation yields if it could block the requested goal, even if the move was that of a
 * similar one. */
static bool yields_to_request(const struct image_partition *partition, struct goal_id id,
                              enum healing_trigger trigger, struct image_ids brokers)
{
    if (partition == NULL) {
        return false;
    }
    bool is_obstacle =
        !trigger_vacates(trigger) &&
        (!trigger_vacates(id.trigger) || !ids_contain(partition->replicas, id.broker_id));
    for (int32_t i = 0; id.trigger == trigger && i < partition->replicas.count; i++) {
        is_obstacle |= ids_contain(brokers, partition->replicas.ids[i]);
    }
    return is_obstacle;
}

bool row_pins_partition(const struct image *image, struct partition_id partition,
                        enum healing_trigger trigger, const struct goal_id *previewed)
{
    if (stored_table_count(image, STORED_CANCELLED_MOVES) == 0) {
        return false;
    }
    const struct stored_row *row =
        stored_table_find(image, STORED_CANCELLED_MOVES,
                          stored_key_of_partition(&partition.topic_id, partition.index).text);
    struct cancellations list = {0};
    read_cancellations(row, &list);
    FOR_EACH(goal, list.goals, list.count) {
        bool yields = previewed != NULL &&
                      yields_to_request(
                          image_partition_of(image, &partition.topic_id, partition.index), *goal,
                          previewed->trigger, (struct image_ids){&previewed->broker_id, 1});
        /* Cancelling a move of a rebalance must not prevent a rebuild a month later. */
        if (!yields && (!trigger_vacates(trigger) || goal->trigger == trigger)) {
            return true;
        }
    }
    return row != NULL && row->status != STORED_READABLE && !trigger_vacates(trigger);
}

void rows_forget_cancellations(const struct image *image, enum healing_trigger trigger,
                               struct image_ids brokers, struct record_list *records)
{
    FOR_EACH_ROW(row, image, STORED_CANCELLED_MOVES, "") {
        const struct image_partition *partition =
            image_partition_of(image, &row->parts.topic_id, row->parts.index);
        struct cancellations list = {0};
        struct cancellations kept = {0};
        read_cancellations(row, &list);
        FOR_EACH(goal, list.goals, list.count) {
            if (!yields_to_request(partition, *goal, trigger, brokers)) {
                add_cancellation(&kept, *goal);
            }
        }
        if (kept.count < list.count) {
            write_cancellations(row->key, &kept, records);
        }
    }
}

static bool is_goal_over(const struct image *image, struct goal_id id)
{
    struct goal_row row;
    return row_read_goal(image, id, &row) ? row.status == GOAL_DONE
                                          : !row_is_goal_unreadable(image, id);
}

static void sweep_cancellations(struct healing *healing, const struct stored_row *row)
{
    const struct image *image = healing->controller->image;
    /* A held topic may be undeleted, and the operator's cancellation still applies then. */
    bool exists = image_partition_of(image, &row->parts.topic_id, row->parts.index) != NULL ||
                  held_topic_exists(image, &row->parts.topic_id);
    struct cancellations list = {0};
    struct cancellations kept = {0};
    read_cancellations(row, &list);
    FOR_EACH(goal, list.goals, list.count) {
        if (exists && !(trigger_vacates(goal->trigger) && is_goal_over(image, *goal))) {
            add_cancellation(&kept, *goal);
        }
    }
    if (kept.count < list.count) {
        write_cancellations(row->key, &kept, &healing->records);
        healing->plan.is_outdated = true;
    }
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
        sweep_cancellations(healing, row);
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
