/* The nodes of a rolling restart, their order, and the conditions for stopping one and for moving
 * on to the next. This file does no I/O. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/prediction/outage.h"
#include "console/core/prediction/outage_conflicts.h"

/* The data that a restart reads. The log directories show whether ACLs hide partitions, and the
 * marks of other restarts are needed even with --standard-apis. */
enum { RESTART_PARTS = OUTAGE_PARTS | 1u << MODEL_LOG_DIRS | 1u << MODEL_HEALING };

/* The step that a node has reached. The change journal records each one before it begins. */
enum restart_step {
    RESTART_PENDING,
    RESTART_EVACUATING,
    RESTART_RESTARTING, /* The command runs, or the operator has been asked. */
    RESTART_FAILED,     /* The command failed or had no effect, or the node did not return. */
    RESTART_REJOINING,  /* A new process runs. */
    RESTART_DONE,
    RESTART_STEP_COUNT
};

/* Strings are owned by the plan, and are unsanitized. */
struct restart_node {
    int32_t id;
    bool is_broker;   /* False for a dedicated controller. */
    const char *host; /* NULL if a controller's address is unknown. */
    int32_t port;
    const char *rack; /* May be NULL. */
    enum restart_step step;
    /* From RESTART_RESTARTING on: the old process's incarnation, if it reported one, and whether
     * the console has seen that process end. */
    bool has_incarnation;
    int64_t incarnation;
    bool has_stopped;
    const char *old_version; /* NULL if unknown. */
    const char *new_version;
    bool is_unverified; /* Only the command's exit status says that the node has restarted. */
    bool was_taken_over; /* Another operator's run has evacuated it, so the journal has no undo. */
    int unrestored;     /* The partitions whose leadership could not be moved back. */
};

struct restart_plan {
    struct arena arena;
    const char *cluster_id; /* Empty if the cluster reports none. */
    const char *run_id;     /* Identifies the run in the marks of its nodes. */
    const char *command;    /* See restart_command.h. NULL if the operator restarts each node. */
    /* Restart a node although partitions or the quorum have too few replicas to do without it. */
    bool allows_outage;
    int64_t timeout_ms; /* The limit of each wait. */
    struct restart_node *nodes;
    int node_count;
    /* The topics that refuse their acks=1 writes while one of the nodes restarts. The change
     * journal does not keep them. */
    struct restart_topic {
        const char *name;
        const char *remedy; /* In the syntax of advice.h. */
    } *acks_one_topics;
    int acks_one_topic_count;
};

/* Sets the cluster id, the topics and the nodes: those that `rack` and `ids` select
 * (outage_select()), or all if both are NULL. Brokers come first, rack by rack. The active
 * controller comes last, and so does its rack. Fails, and sets `text`, if the selection is invalid
 * or the quorum cannot be read. */
enum err restart_plan_select(struct restart_plan *plan, const struct model *m, const char *rack,
                             const char *ids, struct err_text *text);
/* Sets the cluster id and the nodes of the run that has left `mark`: its node, at the step that `m`
 * shows, and with `has_next_nodes` those that were to follow and still exist. Returns false if the
 * marked node has left the cluster. */
bool restart_plan_take_over(struct restart_plan *plan, const struct model *m,
                            const struct planned_outage *mark, bool has_next_nodes);
/* Returns the other nodes that are not done, as in struct planned_outage. */
const char *restart_plan_list_next(const struct restart_plan *plan, const struct restart_node *node,
                                   struct arena *arena);
void restart_plan_free(struct restart_plan *plan);

/* Returns the node to work on, or NULL if all are done. The active controller may have changed
 * since the plan was made. */
struct restart_node *restart_plan_next(const struct restart_plan *plan, int32_t active_controller);
int restart_plan_count_done(const struct restart_plan *plan);

/* Returns the mark of another run, or the maintenance of a broker outside the plan, that keeps the
 * node from stopping. There is none with plan->allows_outage. */
struct outage_conflict restart_find_conflict(const struct restart_plan *plan,
                                             const struct restart_node *node,
                                             const struct model *m);

/* The next four return true, and append the reason to `why`, if the condition holds. */

/* The node is down, lacks redundancy even at full strength, cannot be assessed, or is held up by a
 * mark that only an operator can end. */
bool restart_is_refused(const struct restart_plan *plan, const struct restart_node *node,
                        const struct model *m, char why[TEXT_MAX]);
/* Stopping the node causes an outage that no waiting can prevent. */
bool restart_causes_outage(const struct restart_node *node, const struct model *m,
                           char why[TEXT_MAX]);
/* The node must not stop at present. */
bool restart_must_wait(const struct restart_plan *plan, const struct restart_node *node,
                       const struct model *m, char why[TEXT_MAX]);
/* The restarted node is not back in its ISRs and the quorum. A voter must have caught up after
 * `fetch_ms`, a time on the quorum leader's clock. */
bool restart_is_rejoining(const struct restart_node *node, const struct model *m, int64_t fetch_ms,
                          char why[TEXT_MAX]);
/* Counts the broker's replicas that are outside the ISR of a partition with a leader. */
int restart_count_lagging(const struct model *m, int32_t broker);

/* Returns "broker" or "controller". */
const char *restart_node_role(const struct restart_node *node);
/* Returns the name of a step in the change journal and in JSON, such as "evacuating". */
const char *restart_step_name(enum restart_step step);
