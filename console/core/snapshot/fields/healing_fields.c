/* The fields of self-healing. See rows.h for the notation. */

#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/healing.h"

static struct field_value list_ids(const struct field_source *at, const char *ids)
{
    struct field_value list = {0};
    for (char *rest = arena_strdup(at->arena, ids); rest != NULL && *rest != '\0';) {
        value_append(at->arena, &list)->number = strtoll(strsep(&rest, ","), NULL, 10);
    }
    return list;
}

static struct field_value list_modes(const struct field_source *at)
{
    const struct model_healing *h = at->item;
    struct field_value modes = {0};
    for (int i = 0; i < HEALING_TRIGGER_COUNT; i++) {
        if (i != HEALING_DRAIN && i != HEALING_REBALANCE) {
            *value_append(at->arena, &modes) = (struct field_entry){
                .name = healing_trigger_name(i), .text = healing_mode_name((int)h->modes[i])};
        }
    }
    return modes;
}

/* clang-format off */
#define COUNTER .max = INT32_MAX / 4

#define OWNER struct model_obstacle
static struct field_table obstacle_fields = TABLE(
    {1, AT(cause), FIELD_NAME, PUBLIC, JSON("cause", TEXT, "Why moves cannot start or finish")},
    {2, AT(remedy), FIELD_NAME, PUBLIC, JSON("remedy", TEXT, "A suggested action")},
    {3, AT(partition_count), FIELD_BOUNDED, COUNTER,
        JSON("partitions", COUNT, "The partitions affected, or 0 for the whole goal")},
    {4, AT(topic), FIELD_TEXT, TOPIC, JSON("topic", TEXT, "The topic of one of them")},
    {5, AT(partition), FIELD_QUANTITY, MODEL_UNKNOWN, JSON("partition", ID, "Its number")},
);
#undef OWNER

#define OWNER struct model_move
GETTER(get_move_original, list_ids(at, it->original))
GETTER(get_move_target, list_ids(at, it->target))
static struct field_table move_fields = TABLE(
    {1, AT(topic), FIELD_NAME, TOPIC, JSON("topic", TEXT, "The topic")},
    {2, AT(partition), FIELD_NUMBER, JSON("partition", ID, "The partition")},
    {3, AT(running), FIELD_FLAG, JSON("running", FLAG, "False if the move has not started")},
    {4, AT(original), FIELD_NAME, PUBLIC, .get = get_move_original,
        JSON("replicas_before", VALUES, "The brokers before the move")},
    {5, AT(target), FIELD_NAME, PUBLIC, .get = get_move_target,
        JSON("replicas_after", VALUES, "The brokers after it")},
    {6, AT(size_bytes), FIELD_QUANTITY, MODEL_UNKNOWN,
        JSON("size_bytes", BYTES, "The data to copy")},
    {7, AT(copied_bytes), FIELD_QUANTITY, MODEL_UNKNOWN,
        JSON("copied_bytes", BYTES, "The data copied so far")},
);
#undef OWNER

#define OWNER struct model_goal
GETTER(get_goal_trigger, healing_trigger_name((int)it->trigger))
GETTER(get_goal_broker, it->broker == MODEL_NO_BROKER ? MODEL_NONE : it->broker)
GETTER(get_goal_state, healing_goal_state_name((int)it->state))
struct field_table goal_fields = TABLE(
    {1, AT(trigger), FIELD_BOUNDED, .max = HEALING_TRIGGER_COUNT, .get = get_goal_trigger,
        OUTPUT("goal", TEXT, "goal",
            "`rebuild`, `drain`, `rack`, `disk`, `fill`, `rebalance` or `grow`")},
    {2, AT(broker), FIELD_NUMBER, .get = get_goal_broker,
        OUTPUT("broker", ID, "broker", "`null` for the whole cluster")},
    {3, AT(state), FIELD_BOUNDED, .max = HEALING_GOAL_DONE + 1, .get = get_goal_state,
        OUTPUT("state", TEXT, "state",
        "`waiting`, `planning`, `proposed`, `running`, `blocked` or `done`")},
    {4, AT(requested), FIELD_FLAG, JSON("requested", FLAG, "An operator requested or accepted it")},
    {5, AT(reason), FIELD_NAME, PUBLIC, JSON("reason", TEXT, "Why replicas should move")},
    {6, AT(since_ms), FIELD_TIME, JSON("since_ms", TIME, "When that began")},
    {7, AT(starts_in_ms), FIELD_QUANTITY, MODEL_UNKNOWN,
        JSON("starts_in_ms", DURATION, "The rest of the delay")},
    {8, AT(moves_done), FIELD_BOUNDED, COUNTER,
        OUTPUT("moves_done", COUNT, "done", "Completed moves")},
    {9, AT(moves_running), FIELD_BOUNDED, COUNTER,
        OUTPUT("moves_running", COUNT, "moving", "Running moves")},
    {10, AT(moves_waiting), FIELD_BOUNDED, COUNTER,
        OUTPUT("moves_waiting", COUNT, "to do", "Planned moves")},
    {11, AT(bytes_done), FIELD_QUANTITY, MODEL_UNKNOWN,
        OUTPUT("copied_bytes", BYTES, "copied", "The data copied")},
    {12, AT(bytes_left), FIELD_QUANTITY, MODEL_UNKNOWN,
        OUTPUT("left_bytes", BYTES, "to copy", "The data to copy")},
    {13, AT(bytes_per_s), FIELD_QUANTITY, MODEL_UNKNOWN,
        OUTPUT("bytes_per_second", BYTE_RATE, "rate", "The rate of all brokers together")},
    {14, AT(max_bytes_per_s), FIELD_QUANTITY, MODEL_UNKNOWN,
        OUTPUT("max_bytes_per_second", BYTE_RATE, "limit", "The limit for each broker")},
    {15, AT(time_left_ms), FIELD_QUANTITY, MODEL_UNKNOWN,
        OUTPUT("eta_ms", ESTIMATE, "ETA", "The time left")},
    {16, LIST(obstacles, obstacle_count), .of = &obstacle_fields,
        JSON("blocked", LIST, "What is blocked, by cause")},
    {17, LIST(moves, move_count), .of = &move_fields,
        JSON("moves", LIST, "The running moves, and up to 100 planned ones")},
);
#undef OWNER

#define OWNER struct model_maintenance
static struct field_table maintenance_fields = TABLE(
    {1, AT(broker), FIELD_NUMBER, JSON("broker", BROKER, "The broker")},
    {2, AT(since_ms), FIELD_TIME, JSON("since_ms", TIME, "When it was marked")},
);
#undef OWNER

#define OWNER struct model_evacuation
GETTER(get_evacuation_state, evacuation_hands_off(it->state) ? "evacuated" : "returning")
static struct field_table evacuation_fields = TABLE(
    {1, AT(broker), FIELD_NUMBER, JSON("broker", BROKER, "The broker")},
    {2, AT(state), FIELD_BOUNDED, .max = EVACUATION_RETURNING, .get = get_evacuation_state,
        JSON("state", TEXT, "`evacuated`, or `returning` until it has all its leaders back")},
);
#undef OWNER

#define OWNER struct model_decision
static struct field_table decision_fields = TABLE(
    {1, AT(at_ms), FIELD_TIME, JSON("at_ms", TIME, "The time of the decision")},
    {2, AT(text), FIELD_NAME, JSON("description", TEXT, "The decision and its reason")},
);
#undef OWNER

#define OWNER struct model_healing
GETTER(get_healing_state, healing_state_name((int)it->state))
struct field_table healing_fields = TABLE(
    {0, AT(requested_ms), FIELD_TIME},
    {1, AT(state), FIELD_BOUNDED, HEALING_UNSUPPORTED, .max = HEALING_UNSUPPORTED,
        .get = get_healing_state, JSON("state", TEXT,
        "`active`, `paused`, `halted` (too many brokers are down) or `unsupported`")},
    {2, AT(state_reason), FIELD_NAME, PUBLIC,
        JSON("state_reason", TEXT, "Why it is not active, and the remedy")},
    {3, ARRAY(modes), FIELD_BOUNDED, .max = HEALING_MODE_AUTO + 1, .get = list_modes,
        JSON("modes", MAP, "`off`, `propose` or `auto` for each goal that has a mode")},
    {4, AT(rebuild_delay_ms), FIELD_QUANTITY, MODEL_UNKNOWN,
        JSON("rebuild_delay_ms", DURATION, "`self.healing.rebuild.delay.ms`")},
    {5, AT(disk_threshold_percent), FIELD_QUANTITY, MODEL_UNKNOWN,
        JSON("disk_threshold_percent", COUNT, "`self.healing.disk.threshold.percent`")},
    {6, AT(max_bytes_per_s), FIELD_QUANTITY, MODEL_UNKNOWN,
        JSON("max_bytes_per_second", BYTE_RATE, "`self.healing.max.bytes.per.second`")},
    {7, AT(max_moves_per_broker), FIELD_QUANTITY, MODEL_UNKNOWN,
        JSON("max_moves_per_broker", COUNT, "`self.healing.max.moves.per.broker`")},
    {8, LIST(goals, goal_count), .of = &goal_fields,
        JSON("goals", LIST, "Requested, proposed and automatic work, the most urgent first")},
    {9, LIST(marks, mark_count), .of = &maintenance_fields,
        JSON("maintenance", LIST, "The brokers in maintenance")},
    {11, LIST(evacuations, evacuation_count), .of = &evacuation_fields,
        JSON("evacuations", LIST, "The brokers whose leaders the controller hands off or back")},
    {10, LIST(decisions, decision_count), .of = &decision_fields,
        JSON("decisions", LIST, "The active controller's last 50 decisions, newest first")},
    {12, AT(ignores_adding_replicas), FIELD_FLAG},
    {0, AT(has_evacuations), FIELD_FLAG},
    {0, AT(has_handovers), FIELD_FLAG},
    {0, AT(older_node), FIELD_NUMBER, MODEL_NO_BROKER},
    {0, ARRAY(slow_followers), FIELD_NUMBER},
    {0, AT(slow_follower_count), FIELD_BOUNDED, .max = MODEL_MAX_SLOW_FOLLOWERS},
);
#undef OWNER
/* clang-format on */
