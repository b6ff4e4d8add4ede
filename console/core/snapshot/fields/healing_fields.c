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

#define OWNER struct model_move
GETTER(get_move_original, list_ids(at, it->original))
GETTER(get_move_target, list_ids(at, it->target))
static struct field_table move_fields = STORED_TABLE(
    {AT(topic), JSON("topic", TEXT, "The topic")},
    {AT(partition), JSON("partition", ID, "The partition")},
    {AT(running), JSON("running", FLAG, "False if the move has not started")},
    {AT(original), .get = get_move_original,
        JSON("replicas_before", VALUES, "The brokers before the move")},
    {AT(target), .get = get_move_target, JSON("replicas_after", VALUES, "The brokers after it")},
    {AT(size_bytes), JSON("size_bytes", BYTES, "The data to copy")},
    {AT(copied_bytes), JSON("copied_bytes", BYTES, "The data copied so far")},
);
#undef OWNER

#define OWNER struct model_goal
GETTER(get_goal_trigger, healing_trigger_name((int)it->trigger))
GETTER(get_goal_broker, it->broker == MODEL_NO_BROKER ? MODEL_NONE : it->broker)
GETTER(get_goal_state, healing_goal_state_name((int)it->state))
struct field_table goal_fields = STORED_TABLE(
    {AT(trigger), .get = get_goal_trigger,
        OUTPUT("goal", TEXT, "goal",
            "`rebuild`, `drain`, `rack`, `disk`, `fill`, `rebalance` or `grow`")},
    {AT(broker), .get = get_goal_broker,
        OUTPUT("broker", ID, "broker", "`null` for the whole cluster")},
    {AT(state), .get = get_goal_state,
        OUTPUT("state", TEXT, "state",
        "`waiting`, `planning`, `proposed`, `running`, `blocked` or `done`")},
    {AT(requested), JSON("requested", FLAG, "An operator requested or accepted it")},
    {AT(reason), JSON("reason", TEXT, "Why replicas should move")},
    {AT(since_ms), JSON("since_ms", TIME, "When that began")},
    {AT(starts_in_ms), JSON("starts_in_ms", DURATION, "The rest of the delay")},
    {AT(moves_done), OUTPUT("moves_done", COUNT, "done", "Completed moves")},
    {AT(moves_running), OUTPUT("moves_running", COUNT, "moving", "Running moves")},
    {AT(moves_waiting), OUTPUT("moves_waiting", COUNT, "to do", "Planned moves")},
    {AT(bytes_done), OUTPUT("copied_bytes", BYTES, "copied", "The data copied")},
    {AT(bytes_left), OUTPUT("left_bytes", BYTES, "to copy", "The data to copy")},
    {AT(bytes_per_s),
        OUTPUT("bytes_per_second", BYTE_RATE, "rate", "The rate of all brokers together")},
    {AT(max_bytes_per_s),
        OUTPUT("max_bytes_per_second", BYTE_RATE, "limit", "The limit for each broker")},
    {AT(time_left_ms), OUTPUT("eta_ms", ESTIMATE, "ETA", "The time left")},
    {AT(obstacles), JSON("blocked", LIST, "What is blocked, by cause")},
    {AT(moves), JSON("moves", LIST, "The running moves, and up to 100 planned ones")},
);
#undef OWNER

#define OWNER struct model_evacuation
GETTER(get_evacuation_state, evacuation_hands_off(it->state) ? "evacuated" : "returning")
static struct field_table evacuation_fields = STORED_TABLE(
    {AT(broker), JSON("broker", BROKER, "The broker")},
    {AT(state), .get = get_evacuation_state,
        JSON("state", TEXT, "`evacuated`, or `returning` until it has all its leaders back")},
);
#undef OWNER

#define OWNER struct model_healing
GETTER(get_healing_state, healing_state_name((int)it->state))
struct field_table healing_fields = STORED_TABLE(
    {AT(state),
        .get = get_healing_state, JSON("state", TEXT,
        "`active`, `paused`, `halted` (too many brokers are down) or `unsupported`")},
    {AT(state_reason), JSON("state_reason", TEXT, "Why it is not active, and the remedy")},
    {AT(modes), .get = list_modes,
        JSON("modes", MAP, "`off`, `propose` or `auto` for each goal that has a mode")},
    {AT(rebuild_delay_ms), JSON("rebuild_delay_ms", DURATION, "`self.healing.rebuild.delay.ms`")},
    {AT(disk_threshold_percent),
        JSON("disk_threshold_percent", COUNT, "`self.healing.disk.threshold.percent`")},
    {AT(max_bytes_per_s),
        JSON("max_bytes_per_second", BYTE_RATE, "`self.healing.max.bytes.per.second`")},
    {AT(max_moves_per_broker),
        JSON("max_moves_per_broker", COUNT, "`self.healing.max.moves.per.broker`")},
    {AT(goals),
        JSON("goals", LIST, "Requested, proposed and automatic work, the most urgent first")},
    {AT(marks), JSON("maintenance", LIST, "The brokers in maintenance")},
    {AT(evacuations),
        JSON("evacuations", LIST, "The brokers whose leaders the controller hands off or back")},
    {AT(decisions),
        JSON("decisions", LIST, "The active controller's last 50 decisions, newest first")},
);
#undef OWNER
/* clang-format on */
