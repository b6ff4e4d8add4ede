/* What the active controller reports about self-healing. The members are those of
 * common/wire/schema/describe_self_healing.msg, with MODEL_UNKNOWN in place of -1. Texts come from
 * the cluster, and must be sanitized for display. */
#pragma once

#include "common/wire/self_healing.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

enum { MODEL_MAX_HEALING_ITEMS = 1024 }; /* The limit of each list below. */
enum { MODEL_MAX_SLOW_FOLLOWERS = 16 };

struct model_obstacle {
    const char *cause
        ROW(1, FIELD_NAME, PUBLIC, JSON("cause", TEXT, "Why moves cannot start or finish"));
    const char *remedy ROW(2, FIELD_NAME, PUBLIC, JSON("remedy", TEXT, "A suggested action"));
    int64_t partition_count
        ROW(3, FIELD_BOUNDED, COUNTER,
            JSON("partitions", COUNT, "The partitions affected, or 0 for the whole goal"));
    /* With `partition`, one of those partitions; or NULL. */
    const char *topic ROW(4, TOPIC, JSON("topic", TEXT, "The topic of one of them"));
    int64_t partition ROW(5, FIELD_QUANTITY, MODEL_UNKNOWN, JSON("partition", ID, "Its number"));
};

struct model_move {
    const char *topic ROW(1, FIELD_NAME, TOPIC);
    int32_t partition ROW(2);
    bool running ROW(3);
    const char *original ROW(4, FIELD_NAME, PUBLIC); /* Broker ids, such as "1,2,3". */
    const char *target ROW(5, FIELD_NAME, PUBLIC);
    int64_t size_bytes ROW(6, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t copied_bytes ROW(7, FIELD_QUANTITY, MODEL_UNKNOWN);
};

/* An intent, a proposal, or work that the controller does unasked. */
struct model_goal {
    enum healing_trigger trigger ROW(1, FIELD_BOUNDED, .max = HEALING_TRIGGER_COUNT);
    int32_t broker ROW(2); /* MODEL_NO_BROKER for the whole cluster. */
    enum healing_goal_state state ROW(3, FIELD_BOUNDED, .max = HEALING_GOAL_DONE + 1);
    bool requested ROW(4);
    const char *reason ROW(5, FIELD_NAME, PUBLIC);
    int64_t since_ms ROW(6, FIELD_TIME);
    int64_t starts_in_ms ROW(7, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t moves_done ROW(8, FIELD_BOUNDED, COUNTER);
    int64_t moves_running ROW(9, FIELD_BOUNDED, COUNTER);
    int64_t moves_waiting ROW(10, FIELD_BOUNDED, COUNTER);
    int64_t bytes_done ROW(11, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t bytes_left ROW(12, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t bytes_per_s ROW(13, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t max_bytes_per_s ROW(14, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t time_left_ms ROW(15, FIELD_QUANTITY, MODEL_UNKNOWN);
    struct model_obstacle *obstacles ROW(16);
    int obstacle_count;
    struct model_move *moves ROW(17);
    int move_count;
};

struct model_maintenance {
    int32_t broker ROW(1, JSON("broker", BROKER, "The broker"));
    int64_t since_ms ROW(2, FIELD_TIME, JSON("since_ms", TIME, "When it was marked"));
};

/* A broker whose leaders the controller hands off or back. */
struct model_evacuation {
    int32_t broker ROW(1);
    enum evacuation_state state ROW(2, FIELD_BOUNDED, .max = EVACUATION_RETURNING);
};

struct model_decision {
    int64_t at_ms ROW(1, FIELD_TIME, JSON("at_ms", TIME, "The time of the decision"));
    const char *text ROW(2, FIELD_NAME, JSON("description", TEXT, "The decision and its reason"));
};

struct model_healing {
    int64_t requested_ms; /* The report includes every change that was acknowledged by then. */
    enum healing_state state ROW(1, FIELD_BOUNDED, HEALING_UNSUPPORTED, .max = HEALING_UNSUPPORTED);
    const char *state_reason ROW(2, FIELD_NAME, PUBLIC);
    enum healing_mode modes[HEALING_TRIGGER_COUNT]
        ROW(3, FIELD_BOUNDED, .max = HEALING_MODE_AUTO + 1);
    int64_t rebuild_delay_ms ROW(4, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t disk_threshold_percent ROW(5, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t max_bytes_per_s ROW(6, FIELD_QUANTITY, MODEL_UNKNOWN);
    int64_t max_moves_per_broker ROW(7, FIELD_QUANTITY, MODEL_UNKNOWN);
    struct model_goal *goals ROW(8);
    int goal_count;
    struct model_maintenance *marks ROW(9);
    int mark_count;
    struct model_evacuation *evacuations ROW(11);
    int evacuation_count;
    struct model_decision *decisions ROW(10); /* Newest first. */
    int decision_count;
    /* Replicas that are being added do not count for the cap of min.insync.replicas. They do in
     * Apache Kafka and in 0.13.0. */
    bool ignores_adding_replicas ROW(12);
    bool has_evacuations; /* Every node supports HEALING_EVACUATE. Not recorded. */
    bool has_handovers; /* Planned changes of leader are handovers. Not recorded, like the next. */
    /* A node that prevents them, or MODEL_NO_BROKER if none is known. */
    int32_t older_node ROW(0, MODEL_NO_BROKER);
    /* The brokers that have lagged behind some leader in the last seconds. Not recorded. */
    int32_t slow_followers[MODEL_MAX_SLOW_FOLLOWERS];
    int slow_follower_count ROW(0, FIELD_BOUNDED, .max = MODEL_MAX_SLOW_FOLLOWERS);
};

/* Returns the snapshot's report, or else an empty one in the state HEALING_UNSUPPORTED. */
const struct model_healing *model_healing_of(const struct model *m);
bool model_stores_intents(const struct model *m);
bool model_is_in_maintenance(const struct model *m, int32_t broker);
enum evacuation_state model_evacuation_of(const struct model *m, int32_t broker);
/* Returns true if the controller hands the broker's leaders off. */
bool model_is_evacuated(const struct model *m, int32_t broker);
/* Returns NULL if the controller does not list the goal. */
const struct model_goal *model_find_goal(const struct model *m, enum healing_trigger trigger,
                                         int32_t broker);

/* These write to `out` and return it: "COMMAND drain 4"; "3 of 40 moves done, 1.2 GiB
 * left"; and an obstacle's cause, with the partitions that it affects. */
char *model_goal_command(const char *command, enum healing_trigger trigger, int32_t broker,
                         char out[TEXT_MAX]);
char *model_goal_progress(const struct model_goal *g, char out[TEXT_MAX]);
char *model_obstacle_text(const struct model_obstacle *o, char out[TEXT_MAX]);
