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
    const char *cause;
    const char *remedy;
    int64_t partition_count;
    const char *topic; /* With `partition`, one of those partitions; or NULL. */
    int64_t partition;
};

struct model_move {
    const char *topic;
    int32_t partition;
    bool running;
    const char *original; /* Broker ids, such as "1,2,3". */
    const char *target;
    int64_t size_bytes;
    int64_t copied_bytes;
};

/* An intent, a proposal, or work that the controller does unasked. */
struct model_goal {
    enum healing_trigger trigger;
    int32_t broker; /* MODEL_NO_BROKER for the whole cluster. */
    enum healing_goal_state state;
    bool requested;
    const char *reason;
    int64_t since_ms;
    int64_t starts_in_ms;
    int64_t moves_done;
    int64_t moves_running;
    int64_t moves_waiting;
    int64_t bytes_done;
    int64_t bytes_left;
    int64_t bytes_per_s;
    int64_t max_bytes_per_s;
    int64_t time_left_ms;
    struct model_obstacle *obstacles;
    int obstacle_count;
    struct model_move *moves;
    int move_count;
};

struct model_maintenance {
    int32_t broker;
    int64_t since_ms;
};

/* A broker whose leaders the controller hands off or back. */
struct model_evacuation {
    int32_t broker;
    enum evacuation_state state;
};

struct model_decision {
    int64_t at_ms;
    const char *text;
};

struct model_healing {
    int64_t requested_ms; /* The report includes every change that was acknowledged by then. */
    enum healing_state state;
    const char *state_reason;
    enum healing_mode modes[HEALING_TRIGGER_COUNT];
    int64_t rebuild_delay_ms;
    int64_t disk_threshold_percent;
    int64_t max_bytes_per_s;
    int64_t max_moves_per_broker;
    struct model_goal *goals;
    int goal_count;
    struct model_maintenance *marks;
    int mark_count;
    struct model_evacuation *evacuations;
    int evacuation_count;
    struct model_decision *decisions; /* Newest first. */
    int decision_count;
    /* Replicas that are being added do not count for the cap of min.insync.replicas. They do in
     * Apache Kafka and in 0.13.0. */
    bool ignores_adding_replicas;
    bool has_evacuations; /* Every node supports HEALING_EVACUATE. Not recorded. */
    bool has_handovers; /* Planned changes of leader are handovers. Not recorded, like the next. */
    int32_t older_node; /* A node that prevents them, or MODEL_NO_BROKER if none is known. */
    /* The brokers that have lagged behind some leader in the last seconds. Not recorded. */
    int32_t slow_followers[MODEL_MAX_SLOW_FOLLOWERS];
    int slow_follower_count;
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
