/* The interface that each type of action implements, and the helpers that the types share. */
#ifndef CONSOLE_ACTIONS_ACTION_TYPE_INTERFACE_H
#define CONSOLE_ACTIONS_ACTION_TYPE_INTERFACE_H

#include "console/actions/action.h"

struct action_ops {
    const char *name; /* The type name in the journal. */
    bool reversible;
    /* Builds the plan from a snapshot. During revalidation, `previewed` is the confirmed plan, and
     * targets derived from changing values such as log end offsets are kept from it. Returns false
     * and sets `text` if the action's target does not exist. */
    bool (*plan)(struct action_plan *plan, const struct action_spec *spec, const struct model *m,
                 const struct action_plan *previewed, struct err_text *text);
    /* Returns true if all data that the plan depends on was read at or after `since_ms`. Sets `why`
     * if the data cannot be read. */
    bool (*is_fresh)(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX]);
    const char *confirm_hint; /* The key hint, such as "y: elect". */
    const char *failed;       /* The prefix of an error, such as "Election failed". */
    const char *api;          /* The Kafka API that the broker must support. */
    const char *state_label;  /* The label of the observed state, such as "leader". */
    /* Appends a description of the row's change. NULL if the preview lists no rows. */
    void (*row)(const struct action_row *row, char out[TEXT_MAX]);
    void (*done)(const struct action *a, char headline[TEXT_MAX]);
    const char *unknown; /* The advice shown if the outcome is unknown. */
    const char *(*advice)(int16_t code);
    /* Describes the state in a snapshot taken after the response, and returns true if it matches
     * the plan. Writes nothing if the snapshot lacks the data. */
    bool (*verify)(const struct action *a, const struct model *m, char now[TEXT_MAX]);
};

extern const struct action_ops action_elect;
extern const struct action_ops action_elect_many;
extern const struct action_ops action_reassign;
extern const struct action_ops action_reset;
extern const struct action_ops action_evacuate;
extern const struct action_ops action_replay;
extern const struct action_ops action_set_leader;
extern const struct action_ops action_topic_create;
extern const struct action_ops action_topic_grow;
extern const struct action_ops action_topic_delete;
extern const struct action_ops action_config;
extern const struct action_ops action_group_delete;
extern const struct action_ops action_unregister;
extern const struct action_ops action_drain;
extern const struct action_ops action_spread;
extern const struct action_ops action_balance_leaders;
extern const struct action_ops action_balance_bytes;
extern const struct action_ops action_topic_replicas;
extern const struct action_ops action_unclean;
extern const struct action_ops action_throttle;

const struct action_ops *action_ops_of(const struct action *a);
/* Names the node whose data the action needs, such as "the active controller". */
const char *action_awaited_node(const struct action *a);
/* Adds a labelled line to the preview and returns its empty text buffer. */
char *action_add_detail(struct action_plan *plan, const char *label);
/* Formats a broker as "3@host:9092", sanitized for display. */
void action_broker_text(const struct model *m, int32_t id, char out[TEXT_MAX]);
/* Appends the partition's leader, or a note that the partition is offline. */
void action_leader_text(const struct model *m, const struct model_partition *p, char out[TEXT_MAX]);
/* Stores the topic name. Returns ERR_INVALID and sets `text` if the name is too long. */
enum err action_spec_set_topic(struct action_spec *spec, const char *topic, struct err_text *text);
/* Allocates enough rows for every partition in the cluster. */
void action_reserve_rows(struct action_plan *plan, const struct model *m);
/* Adds a row for the partition, initially with an unchanged leader. */
struct action_row *action_add_partition(struct action_plan *plan, const struct model_partition *p);
/* Appends the row's leader and replica changes, or the reason why it is skipped. */
void action_format_leader_row(const struct action_row *r, char out[TEXT_MAX]);
/* Adds the only row of a single-partition plan. plan->possible must already be set. */
struct action_row *action_add_single_row(struct action_plan *plan, const struct model_partition *p,
                                         int64_t after);
/* The freshness check for plans that depend only on brokers, leaders and ISRs. */
bool action_cluster_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                          char why[TEXT_MAX]);
/* The freshness check for plans that also depend on ongoing reassignments. */
bool action_reassignments_fresh(const struct action_spec *spec, const struct model *m,
                                int64_t since_ms, char why[TEXT_MAX]);
/* Appends a warning if changing the replication factor from `old_count` to `count` puts durability
 * or acks=all writes at risk. */
void action_warn_replicas(char notice[TEXT_MAX], int count, int old_count, int64_t min_isr);
/* Returns true if adding a replica would block acks=all writes until it catches up. The effective
 * min ISR is capped by the replica count, which includes a new replica at once. */
bool action_copy_blocks_writes(const struct model_partition *p);
/* Returns true if the broker is known to have less than `bytes` of free disk space. */
bool action_lacks_disk_space(const struct model_broker *b, int64_t bytes);
/* Marks the plan as waiting for the configs of `resource` (such as "broker 2"), or as impossible if
 * reading them failed. */
void action_await_settings(struct action_plan *plan, const struct model_settings *s,
                           const char *resource);
/* Starts a plan that changes a resource, with capacity for `rows` rows. */
void action_resource_begin(struct action_plan *plan, int rows);
/* Adds a row with a resource's old and new values; NULL means absent. */
struct action_row *action_resource_row(struct action_plan *plan, const char *name, const char *from,
                                       const char *to);
/* Outcome messages shared by all resource changes. */
void action_resource_done(const struct action *a, char headline[TEXT_MAX]);
extern const char action_resource_unknown[];
const char *action_resource_advice(int16_t code);
/* Returns the remedy for an AlterPartitionReassignments error. */
const char *action_reassign_advice(int16_t code);
/* Returns the partition's current assignment, allocated in the plan's arena. */
struct action_brokers action_replicas_of(struct action_plan *plan, const struct model_partition *p);
/* Returns the assignment that the partition will have once any ongoing reassignment completes. */
struct action_brokers action_target_replicas(struct action_plan *plan,
                                             const struct model_partition *p);
/* Returns true if the partition has replicas `order`, or is being reassigned to them. */
bool action_has_target_replicas(const struct model_partition *p, struct action_brokers order);
/* Returns the assignment with `first` moved to the front and `last`, if present, to the end. */
struct action_brokers action_reordered(struct action_plan *plan, const struct model_partition *p,
                                       int32_t first, int32_t last);
/* Sets the error for a group that is missing from the snapshot: either the group does not exist, or
 * ListGroups failed on some broker. */
void action_set_missing_group_error(const struct model *m, const char *group,
                                    struct err_text *text);
/* The freshness check for plans that depend on a group's members and offsets. */
bool action_group_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                        char why[TEXT_MAX]);
/* Appends the broker ids, as in "1,2,3". */
void action_brokers_list(char text[TEXT_MAX], struct action_brokers b);

/* Selects the first batch and enters ACTION_READY. The plan must contain a change. */
void batch_begin(struct action *a, const struct model *m);
/* Returns true if no request follows the current one. */
bool batch_is_last_request(const struct action *a);
/* Sets the state of the current batch's pending rows. */
void batch_mark_rows(struct action *a, enum action_row_state state);
/* Applies per-row results to the current batch. `failed` is indexed by plan row. */
void batch_apply_results(struct action *a, const bool *failed);

/* Abandons the current batch. Its pending rows count as failed if part of the batch was applied, by
 * this request (`touched`) or an earlier phase. Otherwise they count as not attempted. */
void batch_abort(struct action *a, bool touched);

enum batch_step { BATCH_STEP_WAIT, BATCH_STEP_SEND, BATCH_STEP_STOP, BATCH_STEP_END };
/* Decides the next step in ACTION_VERIFYING, from a snapshot taken after the response. Sets `why`
 * when it returns BATCH_STEP_STOP. */
enum batch_step batch_advance(struct action *a, const struct model *m, char why[TEXT_MAX]);

/* Returns true if the row lowers the replication factor by removing the current leader, or by
 * removing an in-sync replica while keeping a lagging one. */
bool batch_removes_needed_replica(const struct action_row *row, const struct model_partition *p);

/* Returns the remedy for an ElectLeaders error. */
const char *action_elect_advice(int16_t code);
/* Returns the remedy for errors that any admin API can return. */
const char *action_common_advice(int16_t code);

#endif
