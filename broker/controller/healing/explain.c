/* The texts with which self-healing explains itself, in the audit log and in DescribeSelfHealing.
 */
#include "broker/controller/healing/healing_internal.h"

static const struct {
    const char *cause; /* NULL if the planner's text applies */
    const char *remedy;
} obstacles[OBSTACLE_COUNT] = {
    [PLACEMENT_CAUSE_REASSIGNING] = {NULL, "wait for that reassignment, or cancel it"},
    [PLACEMENT_CAUSE_OFFLINE] = {NULL, "start a broker that has the partition's data"},
    [PLACEMENT_CAUSE_PINNED] = {NULL,
                                "request or accept the work again, or reassign the partition"},
    [PLACEMENT_CAUSE_INVALID] = {NULL, "reassign the partition"},
    [PLACEMENT_CAUSE_NO_BROKER] =
        {"no other broker can take the replica",
         "add a broker, or bring back a broker or disk that is out of service"},
    [PLACEMENT_CAUSE_RACK] = {NULL, "add a broker to the same rack"},
    [PLACEMENT_CAUSE_NO_SPACE] = {NULL, "add disks or brokers, shorten the retention, or raise "
                                        "self.healing.disk.threshold.percent"},
    [PLACEMENT_CAUSE_NO_DATA] = {NULL, "remove the other files, or enlarge the disk"},
    [OBSTACLE_MAINTENANCE] = {"the broker is marked as in maintenance",
                              "start the broker, or end its maintenance"},
    [OBSTACLE_UNUSABLE_BROKER] = {"the broker is down or cordoned",
                                  "start the broker, or check its cordoned.log.dirs"},
    [OBSTACLE_RACK_DOWN] =
        {"the broker that would keep the spread over racks is out of service",
         "start that broker and end its maintenance, or wait for self.healing.rebuild.delay.ms"},
    [OBSTACLE_TOO_MANY_REPLICAS] = {"the partition has over 32 replicas", "reassign the partition"},
    [OBSTACLE_RATE_TOO_LOW] = {"the partition is written faster than it is copied",
                               "raise the throttle or self.healing.max.bytes.per.second"},
    [OBSTACLE_NO_PROGRESS] = {"the new replica receives no data",
                              "check its broker's log and `barnabas partition list --damage`"},
    [OBSTACLE_WAITING_LEADER] = {"the leader may have lost records that a stopped broker has",
                                 "start that broker, or set the topic's "
                                 "unclean.leader.election.enable=true to accept their loss"},
    [OBSTACLE_REMOTE_METADATA] =
        {"the metadata of the partition's remote segments is offline",
         "start the stopped brokers that have replicas of __remote_log_metadata, or look for that "
         "topic in the leader's log"},

};

static const char *const state_remedies[] = {
    [HEALING_ACTIVE] = "",
    [HEALING_PAUSED] = "run `barnabas healing resume`",
    [HEALING_HALTED] = "start the brokers, or accept the rebuilds of those that are lost for good",
    [HEALING_UNSUPPORTED] = "upgrade that node, or unregister it if it is gone",
};

const char *explain_obstacle(const struct healing *healing, enum obstacle obstacle)
{
    if (obstacle == OBSTACLE_STATE) {
        return healing->state_reason.text;
    }
    const char *cause = obstacles[obstacle].cause;
    return cause != NULL ? cause : placement_cause_text((enum placement_cause)obstacle);
}

const char *explain_remedy(const struct healing *healing, enum obstacle obstacle)
{
    const char *remedy =
        obstacle == OBSTACLE_STATE ? state_remedies[healing->state] : obstacles[obstacle].remedy;
    ASSERT(remedy != NULL);
    return remedy;
}

struct err_text explain_goal(struct goal_id id)
{
    return healing_goal_name(id.trigger, id.broker_id);
}

struct err_text explain_reason(const struct goal *goal)
{
    struct err_text text;
    const char *reason = trigger_of(goal->id.trigger)->reason;
    if (goal->row.cause == CAUSE_BROKER_DOWN) {
        err_set(&text, "broker %" PRId32 " is down", goal->id.broker_id);
    } else if (goal->row.cause == CAUSE_DIRECTORY_FAILED) {
        err_set(&text, "a log directory of broker %" PRId32 " has failed", goal->id.broker_id);
    } else if (goal->row.status == GOAL_REQUESTED || goal->row.status == GOAL_DONE) {
        err_set(&text, "an operator requested it");
    } else {
        err_set(&text, "%s", reason != NULL ? reason : "its last moves are ending");
    }
    return text;
}

void explain_audit(struct healing *healing, const char *topic, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    const char *name = topic != NULL ? topic : "";
    audit_about(&healing->audit, HISTORY_HEALING,
                topic != NULL ? HISTORY_OBJECT_TOPIC : HISTORY_OBJECT_NONE, name, strlen(name));
    audit_vadd(&healing->audit, "self-healing", fmt, args);
    va_end(args);
}

void explain_decision(struct healing *healing, const char *fmt, ...)
{
    struct decision *decision =
        &healing->decisions[healing->decision_count++ % HEALING_MAX_DECISIONS];
    decision->time_ms = env_timestamp_ms(healing->controller->env);
    va_list args;
    va_start(args, fmt);
    vsnprintf(decision->text.text, sizeof decision->text.text, fmt, args);
    va_end(args);
    explain_audit(healing, NULL, "%s", decision->text.text);
}
