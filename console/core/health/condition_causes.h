/* A cause is one line of the health panel: what is wrong, its symptoms and a remedy. This header
 * declares the functions that count and describe the core's conditions. The rows of
 * health_conditions.c name them, and struct health_condition says what each kind must do.
 *
 * The texts contain names from the cluster and must be sanitized before they are displayed. */
#pragma once

#include "console/base/advice.h"
#include "console/core/health/health.h"
#include "console/core/snapshot/clients.h"

enum cause_object_kind {
    CAUSE_NO_OBJECT,
    CAUSE_BROKER,
    CAUSE_GROUP,
    CAUSE_LINK,
    CAUSE_PARTITION,
    CAUSE_TOPIC
};
enum { CAUSE_MAX_OBJECTS = 64 };

/* The name and the number are the id of the object's row. The snapshot owns the name. */
struct cause_object {
    enum cause_object_kind kind;
    const char *name;
    int64_t number;
};

struct model_cause {
    enum model_reason_id reason; /* The condition that selects the affected objects in a view. */
    enum model_health severity;  /* That of the worst symptom. OK means a notice. */
    int64_t since_ms;            /* When it began or the console first saw it, or 0. */
    const char *group;           /* The affected group, owned by the snapshot, or NULL. */
    const char *topic;           /* The same for a topic whose traffic is the problem, */
    const char *client_id;       /* and for the client at fault. */
    char what[TEXT_MAX];         /* For example "broker 2 is down". */
    char symptoms[TEXT_MAX];     /* For example "56 partitions under-replicated", or "". */
    char remedy[TEXT_MAX];       /* May be "". */
    /* The affected object if it belongs to a feature: the name of the view that shows it, and its
     * own name, which the snapshot owns. Otherwise both are NULL. */
    struct cause_subject {
        const char *view;
        const char *name;
    } subject;
    const char *diagnosis;       /* The group_diagnosis_name() of the affected groups, or NULL. */
    bool is_reported;            /* A node reports it, and no view lists its objects. */
    bool is_restart_step;        /* It is one of the lines from a broker's stop to its return. */
    struct advice_action action; /* Final once model_causes() has checked its preconditions. */
    /* 0, unless this is a harm of the cause that stands this many entries before it. */
    int cause_distance;
    /* The objects that the texts name. The views list them as problems. */
    struct cause_object objects[CAUSE_MAX_OBJECTS];
    int object_count;
};

enum {
    MODEL_MAX_GROUP_CAUSES = 8,
    MODEL_MAX_DAMAGE_CAUSES = 6, /* For each of the two conditions that damage raises. */
    MODEL_MAX_HEALING_CAUSES = 4,
    MODEL_MAX_CAUSES_EACH = 16, /* For any one condition. */
    /* Every condition can have one cause. Broker faults, reports and further causes share the rest.
     */
    MODEL_MAX_CAUSES = MODEL_MAX_REASONS + 40
};

/* Returns true if `report` is of the condition `key`, and has not expired. */
static inline bool health_report_is_current(const struct model *m,
                                            const struct health_report *report, const char *key)
{
    return strcmp(report->key, key) == 0 &&
           m->taken_ms - report->read_ms <= HEALTH_REPORT_LIFETIME_MS;
}

/* cause_objects.c */

/* Calls advice_propose() for the cause's action and remedy. */
void cause_propose(struct model_cause *c, enum advice_action_kind kind, const char *purpose,
                   const char *command);
bool cause_names(const struct model_cause *c, enum cause_object_kind kind, const char *name,
                 int64_t number);

/* Call one of these for each object that a text names, unless the condition's predicate selects it.
 * A NULL name, and objects beyond the limit, are ignored. */
void cause_add_object(struct model_cause *c, enum cause_object_kind kind, const char *name,
                      int64_t number);
void cause_add_broker(struct model_cause *c, int32_t id);
/* These also add the partition's topic, and the link's ends. */
void cause_add_partition(struct model_cause *c, const char *topic, int64_t partition);
struct model_link;
void cause_add_link(struct model_cause *c, const struct model_link *link);
/* Adds each "TOPIC-PARTITION" and "broker ID" in a text that a node has written. */
void cause_add_quoted(struct model_cause *c, const struct model *m, const char *text);
struct cause_object cause_object_of_link(const struct model_link *link);

/* acks_one_causes.c */

/* Appends the remedy for a topic with has_acks_one_at_risk. */
void acks_one_advise(const struct model_topic *t, char out[TEXT_MAX]);
void acks_one_describe_cause(const struct model *m, struct model_cause *out);

/* flood_causes.c */

/* Appends "client crawler (alice at 10.0.0.7)". */
void client_flood_name(const struct client_flood *flood, char out[TEXT_MAX]);
/* Formats client_quota_command() and returns `out`, or NULL if it is not safe to paste. */
const char *client_flood_quota_command(const char *user, const char *client_id,
                                       enum client_measure measure, char out[TEXT_MAX]);
/* The cause names the flood with the largest share. */
int64_t clients_count_floods(const struct model *m);
void clients_describe_floods(const struct model *m, struct model_cause *out);

/* damage_causes.c */

/* Describes the ranges that raise `reason`, and returns the number of causes. A range that is the
 * same on several brokers is one cause. The last cause counts the ranges that do not fit. */
int damage_causes(const struct model *m, const struct model_reason *reason,
                  struct model_cause out[MODEL_MAX_DAMAGE_CAUSES]);
/* Returns the number of followers on live brokers that keep records which their leader lacks. */
int64_t damage_count_conflicts(const struct model *m);
/* Names the first of those followers in `cause`. */
void damage_describe_conflicts(const struct model *m, struct model_cause *cause);

/* healing_causes.c */

struct model_goal;
/* Describes the goal's state and the operator's next step. */
struct model_cause model_goal_cause(const struct model_goal *g);
int64_t model_count_healing(const struct model *m);
int model_healing_causes(const struct model *m, const struct model_reason *r,
                         struct model_cause *out);

/* link_causes.c */

/* Formats "node 1 cannot reach broker 3 at HOST:PORT (silent)", sanitized, and returns `out`. */
char *links_text(const struct model_link *link, char out[TEXT_MAX]);
int64_t links_count_broken(const struct model *m);
void links_describe_broken(const struct model *m, struct model_cause *out);
/* If the broker lags behind a leader that it cannot reach, says so and replaces the remedy. */
void links_explain_lag(const struct model *m, int32_t broker, struct model_cause *cause);

/* loop_causes.c */

/* Returns true if the node reports that its event loop stays nearly full. */
bool loop_is_full(const struct model *m, int32_t node);
/* The nodes that the same clients fill share a cause. */
int loop_describe_causes(const struct model *m, const struct model_reason *r,
                         struct model_cause *out);

/* tiering_causes.c */

/* Counts the failing partitions, except those whose leader fails as a whole. */
int64_t tiering_count_failing_partitions(const struct model *m);
void tiering_describe_brokers(const struct model *m, struct model_cause *cause);
void tiering_describe_partitions(const struct model *m, struct model_cause *cause);

/* transaction_causes.c */

/* Fills in `what` and `symptoms` for the snapshot's hanging transactions. */
void transactions_describe_hanging(const struct model *m, struct model_cause *out);
