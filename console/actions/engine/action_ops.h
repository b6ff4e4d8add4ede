/* The interface that each type of action implements, and the helpers that the types share. */
#ifndef CONSOLE_ACTIONS_ENGINE_ACTION_OPS_H
#define CONSOLE_ACTIONS_ENGINE_ACTION_OPS_H

#include "console/actions/engine/action.h"

enum batch_step { BATCH_STEP_WAIT, BATCH_STEP_SEND, BATCH_STEP_STOP, BATCH_STEP_END };

#define DIR_MOVE_THROTTLE_CONFIG "replica.alter.log.dirs.io.max.bytes.per.second"

struct action_ops {
    const char *name; /* The name of this action type in the action journal, such as "elect". */
    bool reversible;
    /* Computes the action's changes from cluster state `m` and stores them in `plan`. Returns
     * false, with an error in `text`, if the topic, group or broker does not exist.
     *
     * The plan is computed again after confirmation to detect cluster changes. `previewed` is then
     * the plan that the operator saw; otherwise it is NULL. Fast-changing values such as log end
     * offsets must be copied from it, or the two plans would never match. */
    bool (*plan)(struct action_plan *plan, const struct action_spec *spec, const struct model *m,
                 const struct action_plan *previewed, struct err_text *text);
    /* Returns true if all data that the plan depends on was read at or after `since_ms`. Sets `why`
     * if the data cannot be read. */
    bool (*is_fresh)(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX]);
    /* Tells the operator which key confirms the action, such as "y: elect". */
    const char *confirm_hint;
    const char *failed; /* The prefix of an error, such as "Election failed". */
    const char *api;    /* The Kafka API that the broker must support. */
    /* The UI label for the state that is displayed after the action, such as "leader". */
    const char *state_label;
    /* Appends a description of one planned change to `out`. NULL for action types whose preview
     * does not list individual changes. */
    void (*row)(const struct action_row *row, char out[TEXT_MAX]);
    void (*done)(const struct action *a, char headline[TEXT_MAX]);
    /* The advice to display when it is unknown whether the cluster applied the request. */
    const char *unknown;
    const char *(*advice)(int16_t code);
    /* Returns true if cluster state `m`, polled after the request, shows that the action took
     * effect. Also describes the target's current state in `now`, if `m` contains the target. */
    bool (*verify)(const struct action *a, const struct model *m, char now[TEXT_MAX]);
    /* Replaces batch_advance() for a change that is not visible in the metadata. May be NULL. */
    enum batch_step (*advance)(struct action *a, const struct model *m, char why[TEXT_MAX]);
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
extern const struct action_ops action_security;
extern const struct action_ops action_group_delete;
extern const struct action_ops action_unregister;
extern const struct action_ops action_drain;
extern const struct action_ops action_spread;
extern const struct action_ops action_balance_leaders;
extern const struct action_ops action_balance_bytes;
extern const struct action_ops action_topic_replicas;
extern const struct action_ops action_abort_transaction;
extern const struct action_ops action_unclean;
extern const struct action_ops action_throttle;
extern const struct action_ops action_move_dir;
extern const struct action_ops action_skip_damage;

const struct action_ops *action_ops_of(const struct action *a);
/* Returns the name to display for the node that the action is waiting on, such as "the active
 * controller". */
const char *action_awaited_node(const struct action *a);
/* Compares two strings, either of which may be NULL. */
bool action_same_text(const char *a, const char *b);
/* Makes `spec`, which already refers to `entry`, restore users, ACLs or quotas. */
void action_spec_undo_security(struct action_spec *spec, const struct journal_entry *entry);
/* Adds a labelled line to the preview and returns its empty text buffer. */
char *action_add_detail(struct action_plan *plan, const char *label);
/* Formats a broker as "3@host:9092", sanitized for display. */
void action_broker_text(const struct model *m, int32_t id, char out[TEXT_MAX]);
/* Appends the partition's leader, or a note that the partition is offline. */
void action_leader_text(const struct model *m, const struct model_partition *p, char out[TEXT_MAX]);
/* Stores the topic name. Returns ERR_INVALID and sets `text` if the name is too long. */
enum err action_spec_set_topic(struct action_spec *spec, const char *topic, struct err_text *text);
/* For commands that accept a topic or a partition, reads a name such as "orders-3" as a partition,
 * unless the cluster has a topic of that name. */
void action_spec_resolve_partition(struct action_spec *spec, const struct model *m);
/* Appends KEY=VALUE or KEY to spec->configs, converting a duration or size with a unit to a plain
 * number. Returns ERR_INVALID and sets `text` if `word` is malformed or does not fit. */
enum err action_spec_add_config(struct action_spec *spec, const char *word, struct err_text *text);
/* Appends a warning if spec->configs sets min.insync.replicas so high that a topic with `replicas`
 * replicas cannot tolerate the loss of one. */
void action_warn_min_isr(char notice[TEXT_MAX], const struct action_spec *spec, int replicas);
/* Allocates plan->rows with enough capacity to change every partition in the cluster. */
void action_reserve_rows(struct action_plan *plan, const struct model *m);
/* Appends an entry for partition `p` to the plan and returns it. The entry's old and new leader
 * both start as the current leader. */
struct action_row *action_add_partition(struct action_plan *plan, const struct model_partition *p);
/* Appends to `out` a partition's planned leader and replica changes, or why they will be
 * skipped. */
void action_format_leader_row(const struct action_row *r, char out[TEXT_MAX]);
/* Fills in a single-partition plan, which changes the leader of `p` to broker `after`. The caller
 * must set plan->possible first. */
struct action_row *action_add_single_row(struct action_plan *plan, const struct model_partition *p,
                                         int64_t after);
/* Returns true if the brokers, leaders and ISRs in `m` were fetched at or after `since_ms`. */
bool action_cluster_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                          char why[TEXT_MAX]);
/* Returns true if both the metadata and the list of ongoing reassignments in `m` were fetched at or
 * after `since_ms`. */
bool action_reassignments_fresh(const struct action_spec *spec, const struct model *m,
                                int64_t since_ms, char why[TEXT_MAX]);
/* Appends a warning if changing the replication factor from `old_count` to `count` puts durability
 * or acks=all writes at risk. */
void action_warn_replicas(char notice[TEXT_MAX], int count, int old_count, int64_t min_isr);
/* Returns true if adding a replica to `p` would block acks=all writes until that replica catches
 * up. Kafka caps min.insync.replicas at the replica count. Adding a replica therefore can raise the
 * effective minimum before the ISR has grown. */
bool action_copy_blocks_writes(const struct model_partition *p);
/* Returns true if the broker is known to have less than `bytes` of free disk space. */
bool action_lacks_disk_space(const struct model_broker *b, int64_t bytes);
/* Marks the plan as waiting for the DescribeConfigs response for `resource` (such as "broker 2").
 * If that request has failed, stores its error in the plan instead. */
void action_await_settings(struct action_plan *plan, const struct model_settings *s,
                           const char *resource);
/* Returns true if the plan must wait for the broker's log directories or cannot read them, and then
 * sets its notice. */
bool action_awaits_dirs(struct action_plan *plan, const struct model *m,
                        const struct model_broker *b);
/* Returns the broker's log directory, or NULL with an error in `text` that lists the valid paths.
 */
const struct model_dir *action_find_dir(const struct model_broker *b, const char *path,
                                        struct err_text *text);
/* Initializes a plan that alters a topic, group, broker or config, with space for `rows`
 * changes. */
void action_resource_begin(struct action_plan *plan, int rows);
/* Adds a change of the resource or config `name` to the plan. `from` is the old value, or NULL if
 * it is being created. `to` is the new value, or NULL if it is being deleted. */
struct action_row *action_resource_row(struct action_plan *plan, const char *name, const char *from,
                                       const char *to);
/* The success, unknown-outcome and error messages of topic, group, broker and config actions. */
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
/* Returns true if the partition's replica list equals `order`, or will once its ongoing
 * reassignment completes. */
bool action_has_target_replicas(const struct model_partition *p, struct action_brokers order);
/* Returns a copy of the partition's replica list with broker `first` moved to the front and broker
 * `last`, if it is a replica, moved to the end. */
struct action_brokers action_reordered(struct action_plan *plan, const struct model_partition *p,
                                       int32_t first, int32_t last);
/* Writes the error message for a consumer group that was not found. The message distinguishes a
 * group that does not exist from a ListGroups failure on some broker. */
void action_set_missing_group_error(const struct model *m, const char *group,
                                    struct err_text *text);
/* Returns true if the target group's members and offsets were fetched at or after `since_ms`. */
bool action_group_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                        char why[TEXT_MAX]);
/* Appends the broker ids, as in "1,2,3". */
void action_brokers_list(char text[TEXT_MAX], struct action_brokers b);

/* Starts executing the plan: selects the first batch of partitions and sets the state to
 * ACTION_READY. The plan must contain at least one change. */
void batch_begin(struct action *a, const struct model *m);
/* Returns true if the current admin request is the last one that the action needs to send. */
bool batch_is_last_request(const struct action *a);
/* Marks every unfinished partition in the current batch as done or failed, according to `state`. */
void batch_mark_rows(struct action *a, enum action_row_state state);
/* Records which partitions in the current request succeeded. failed[i] is true if the change in
 * a->plan.rows[i] failed. */
void batch_apply_results(struct action *a, const bool *failed);

/* Abandons the current batch of partitions. If the cluster has applied part of the batch, its
 * unfinished partitions are reported as failed; otherwise as not attempted. `touched` is true if
 * the latest request changed anything. */
void batch_abort(struct action *a, bool touched);

/* Decides whether the action should keep waiting, send its next request, stop early or finish. `m`
 * is the cluster state polled after the last response. For BATCH_STEP_STOP, `why` receives the
 * reason. */
enum batch_step batch_advance(struct action *a, const struct model *m, char why[TEXT_MAX]);

/* Returns true if the planned change `row` lowers the replication factor unsafely: it removes the
 * current leader, or removes an in-sync replica while keeping a lagging one. */
bool batch_removes_needed_replica(const struct action_row *row, const struct model_partition *p);

/* Returns the remedy for an ElectLeaders error. */
const char *action_elect_advice(int16_t code);
/* Returns the remedy for errors that any admin API can return. */
const char *action_common_advice(int16_t code);

#endif
