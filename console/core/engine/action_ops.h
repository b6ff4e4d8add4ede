/* The interface that each kind of action implements, and the helpers that the kinds share. A kind
 * is one file in its feature's folder; console/features/topics/topic_add_partitions.c is a small
 * example. */
#pragma once

#include "console/core/engine/action.h"
#include "console/core/engine/action_query.h"
#include "console/core/engine/admin_request.h"
#include "console/core/engine/rights.h"
#include "console/core/poller/poller.h"
#include "console/core/text/parameter.h"

enum batch_step { BATCH_STEP_WAIT, BATCH_STEP_SEND, BATCH_STEP_STOP, BATCH_STEP_END };

#define DIR_MOVE_THROTTLE_CONFIG "replica.alter.log.dirs.io.max.bytes.per.second"

/* In all these tables, a member whose comment names a default may be left out. */

/* The topics that a shell command has to read. It reads all of them for a pattern, for a survey of
 * the consequences, and to suggest a name if the topic is missing. */
enum action_topics {
    READS_ALL_TOPICS,
    READS_NO_TOPICS,
    READS_NAMED_TOPIC, /* spec->topic */
    READS_NEW_TOPIC    /* The same, but it is expected to be missing. */
};

/* What a kind's plans depend on. By default that is the metadata, the reassignments and the topics'
 * main configs, which are always polled. */
struct action_reads {
    /* What every plan needs: only `parts`, `everything`, `broker_settings`, `features`,
     * `broken_links` and `current_damage`. */
    struct poll_scope needs;
    enum action_topics topics;
    /* Adds the data that only this spec needs to `scope`. */
    void (*poll_scope)(const struct action_spec *spec, struct poll_scope *scope);
    /* Reads data that snapshots lack; see action_query.h. */
    action_query_fn *query;
    /* Returns true if all data that the plan depends on was read at or after `since_ms`. Sets `why`
     * if the data cannot be read. Default: action_cluster_fresh(). */
    bool (*is_fresh)(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX]);
    /* The node that is_fresh() waits for, as in "the broker". Default: "all brokers". */
    const char *awaited_node;
    bool reassignments; /* "Nothing to do" is true only if they could be listed. */
    bool store; /* Each request of its query or validation may take ADMIN_STORE_TIMEOUT_MS. */
    int64_t extra_timeout_ms; /* How long planning takes even on a cluster without delays. */
};

/* The members of a kind that plans from the reassignments in progress, a group or the quorum. */
#define ACTION_READS_REASSIGNMENTS                                                                 \
    .reads.is_fresh = action_reassignments_fresh, .reads.awaited_node = "the active controller",   \
    .reads.reassignments = true
#define ACTION_READS_GROUP                                                                         \
    .reads.is_fresh = action_group_fresh, .reads.awaited_node = "the group coordinator"
#define ACTION_READS_QUORUM                                                                        \
    .reads.is_fresh = action_quorum_fresh, .reads.awaited_node = "the active controller"

/* What a preview shows besides the plan's title, details and notice. */
struct action_preview {
    /* Appends a description of one planned change to `out`. Default: the preview lists no rows. */
    void (*row)(const struct action_row *row, char out[TEXT_MAX]);
    /* Returns a new object with the JSON fields of a partition's row. Default: `before` and
     * `after`. */
    struct json_t *(*row_json)(const struct action_row *row);
    bool rows_have_results; /* The rows change as the action runs, so its outcome lists them too. */
    /* Appends the equivalent command of Kafka's tools; see kafka_command.h. Default: the plan's
     * reassignments and elections, or "(none)". */
    void (*kafka_command)(const struct action *a, struct bytes *out);
    /* Appends the plan, or else the state before it, as a file of Kafka's tools. Default: its
     * reassignments or elections, unless the kind has send(). */
    void (*kafka_file)(const struct action_plan *plan, bool rollback, struct bytes *out);
    const char *confirm_hint; /* Such as "y: elect". Default: "y: apply". */
};

/* A REST service that kinds change instead of the Kafka cluster; see action_rest.h. */
struct action_service {
    /* Sets the service's name and the prefixes of its settings; o->settings is given. */
    enum err (*select)(const struct action_spec *spec, struct rest_options *o,
                       struct err_text *text);
    /* Returns the remedy for an HTTP status, which may be 0. Default: say that nothing changed. */
    const char *(*advice)(int16_t http_status);
    /* Its values may hold secrets that were not recognized, so the audit log omits them, and also
     * the server's messages, which may quote them. */
    bool has_sensitive_values;
};

/* The words of a kind's outcomes. */
struct action_outcome {
    /* Writes the headline of a success. Default: "Done: TITLE." */
    void (*done)(const struct action *a, char headline[TEXT_MAX]);
    const char *state_label; /* The label of what verify() describes. Default: "now". */
    const char *failed;      /* The prefix of an error. Default: "Request failed". */
    const char *api;         /* What an old broker lacks. Default: the API of the request. */
    const char *unknown; /* The advice for an unknown outcome. Default: check the current state. */
    /* Returns the remedy for a Kafka error code. Default: action_resource_advice(). */
    const char *(*advice)(enum kafka_error code);
};

/* How a change that the change journal has recorded is undone or continued.
 *
 * The journal keeps the spec's topic, broker and group, and the fields of each row that
 * action_plan.h marks as recorded. The engine makes a spec of the entry's kind with these targets,
 * `entry` and `undo`. The function below then fills in spec->data or changes the kind, and plan()
 * builds the plan from spec->entry. Use action_replan() if there is nothing to fill in, and see
 * undo.h. */
struct action_replay {
    /* Default: not possible. */
    enum err (*undo)(struct action_spec *spec, struct err_text *text);
    enum err (*resume)(struct action_spec *spec, struct err_text *text);
    const char *irreversible; /* Without `undo`: why, as in "deleted records cannot be restored". */
    const char *lasting_effect; /* With `undo`: what it does not reverse. Default: nothing. */
    /* plan() skips the rows of recreated topics. Otherwise such an entry is refused as a whole. */
    bool checks_topic_ids;
    bool empties_broker; /* Afterwards, spec->broker is ready to be removed. */
    /* If the undo needs more rights than the change: those of the change, for the rows of the undo.
     * See rights.h. Default: the rights of the undo. */
    const struct action_rights *author_rights;
};

/* What the cluster stores of a change, for everybody who may describe its objects. Choose the most
 * that can never hold a secret, a record or a local path. Colleagues need SHARES_PLAN to undo or
 * continue the change. Their console then plans from rows that anybody with the change's rights may
 * have made up, so `rights` must cover all that a row can make it change, and a row must never
 * choose a local file, a program or an address to connect to. */
enum action_sharing {
    SHARES_NAME,  /* The kind's name, the author and the status. */
    SHARES_TITLE, /* Also the title. */
    SHARES_PLAN   /* Also the rows, unless one of them looks like a secret. */
};

/* All the behaviour of one kind of action, in the order in which the engine uses it. A simple kind
 * has `name`, `plan`, `send`, `verify`, and `replay.undo` or `replay.irreversible`. Its feature
 * lists it in `actions`, so that the change journal's entries lead back to it.
 *
 * A command that is only another way to specify an existing kind has a table with nothing but
 * `parse`, which calls action_spec_set_kind(). */
struct action_ops {
    const char *name; /* The name in the change journal, such as "elect". It must never change. */
    enum action_sharing sharing; /* That of the listed kind applies to all with its name. */
    /* The size of spec->data, which starts zeroed. Default: that of the struct of `parameters`. */
    size_t data_size;

    /* These three read the command, in this order. Each may be NULL. The command's synopsis has
     * checked the number of arguments. Each of `arguments` reads one, if it is given.
     * `parameters` store the next ones, and the kind's own options, in spec->data. parse() checks
     * that they go together. On failure, the functions set `text` and return ERR_INVALID for a
     * usage error, or another error. */
    enum err (*arguments[3])(struct action_spec *spec, const char *word, struct err_text *text);
    const struct parameter *parameters;
    enum err (*parse)(struct action_spec *spec, struct err_text *text);
    /* Completes a spec whose meaning depends on the cluster; may change its kind. Runs once, before
     * the first plan, when only the metadata is sure to have been read. Default: nothing. */
    enum err (*resolve)(struct action_spec *spec, const struct model *m, struct err_text *text);
    /* resolve() also runs before each further plan for as long as the plan is pending, so that it
     * can wait for the controller's report. It must not fail then. */
    bool repeats_resolve;
    struct action_reads reads;
    struct action_rights rights;

    /* Computes the action's changes from cluster state `m` and stores them in `plan`. Returns
     * false, with an error in `text`, if the topic, group or broker does not exist. Sets
     * plan->pending if data from reads.poll_scope() has not arrived.
     *
     * The plan is computed again after confirmation to detect cluster changes. plan->previewed is
     * then the plan that the operator saw; otherwise it is NULL. Fast-changing values such as log
     * end offsets must be copied from it, or the two plans would never match. */
    bool (*plan)(struct action_plan *plan, const struct action_spec *spec, const struct model *m,
                 struct err_text *text);
    /* Applies `spec` to an action that is already running, instead of starting a second one.
     * Returns false if it does not apply to that action. Default: it never does. */
    bool (*amend)(struct action *running, const struct action_spec *spec);
    struct action_preview preview;

    const struct action_service *service; /* Default: the kind changes the Kafka cluster. */
    /* Sends the rows of r->batch in one or more requests; see admin_request.h. Default:
     * AlterPartitionReassignments or ElectLeaders, according to the batch's phase. */
    void (*send)(struct admin_request *r, const struct action *a);
    bool can_validate; /* send() honours r->validate_only, which --dry-run sets. */
    /* Replaces batch_advance() for a change that is not visible in the metadata, or that the
     * controller makes after the plan's AlterSelfHealing requests. */
    enum batch_step (*advance)(struct action *a, const struct model *m, char why[TEXT_MAX]);
    /* Set only if a broker copies the rows by itself, between its log directories. Returns its
     * limit in bytes per second, MODEL_NONE or MODEL_UNKNOWN. */
    int64_t (*local_copy_rate)(const struct action_spec *spec, const struct model *m);
    /* Returns true if cluster state `m`, polled after the request, shows that the action took
     * effect. Also describes the target's current state in `now`, if `m` contains the target. */
    bool (*verify)(const struct action *a, const struct model *m, char now[TEXT_MAX]);
    struct action_outcome outcome;

    struct action_replay replay;
};

/* Returns the kind that a feature lists under this name, or NULL. Kinds may share a name if they
 * are undone and resumed in the same way; only one of them is listed. */
const struct action_ops *action_kind_named(const char *name);
/* Changes the kind of `spec`, and returns its new, zeroed spec->data. The targets stay. */
void *action_spec_set_kind(struct action_spec *spec, const struct action_ops *ops);
/* An `undo` or `resume` operation that leaves all the work to plan(). */
enum err action_replan(struct action_spec *spec, struct err_text *text);
/* These store one argument in `spec`, or return ERR_INVALID and set `text`. */
enum err action_spec_set_topic(struct action_spec *spec, const char *topic, struct err_text *text);
enum err action_spec_set_partition(struct action_spec *spec, const char *topic_partition,
                                   struct err_text *text);
/* A word that could name a topic is stored as one, until action_spec_split_topic() decides. */
enum err action_spec_set_topic_or_partition(struct action_spec *spec, const char *word,
                                            struct err_text *text);
enum err action_spec_set_broker(struct action_spec *spec, const char *id, struct err_text *text);
enum err action_spec_set_group(struct action_spec *spec, const char *group, struct err_text *text);
/* Parses a decimal number in [min, max]. `what` names it in the error, as in "a partition count".
 */
enum err action_parse_number(const char *word, const char *what, int32_t min, int32_t max,
                             int32_t *out, struct err_text *text);
/* Copies the path of a log directory to spec->arena, without its final slashes. */
char *action_spec_copy_dir(struct action_spec *spec, const char *word);
/* Parses distinct broker ids, such as "2,3,1", into spec->arena. */
bool action_parse_brokers(struct action_spec *spec, const char *word, struct action_brokers *out);
/* Reads a spec->topic such as "orders-3" as a partition, unless the cluster has a topic of that
 * name. Returns true if the spec now names a partition. */
bool action_spec_split_topic(struct action_spec *spec, const struct model *m);
/* Returns the spec's topic and adds its identity to the plan's fingerprint, or returns NULL with an
 * error in `text`. */
const struct model_topic *action_find_topic(struct action_plan *plan,
                                            const struct action_spec *spec, const struct model *m,
                                            struct err_text *text);
/* These return the spec's partition or broker, or NULL with an error in `text`. */
const struct model_partition *action_find_partition(const struct action_spec *spec,
                                                    const struct model *m, struct err_text *text);
const struct model_broker *action_find_broker(const struct action_spec *spec, const struct model *m,
                                              struct err_text *text);
/* These state the verdict on a plan, and append its printf-style explanation to the notice. */
#define PLAN_WAIT(plan, ...)  ((plan)->pending = true, text_add((plan)->notice, __VA_ARGS__))
#define PLAN_ALLOW(plan, ...) ((plan)->possible = true, text_add((plan)->notice, __VA_ARGS__))
#define PLAN_NOTHING_TO_DO(plan, ...)                                                              \
    ((plan)->already_applied = true, text_add((plan)->notice, "Nothing to do: " __VA_ARGS__))
/* Appends the path of a local file to the title. The cluster stores the title without it. */
void action_add_path(struct action_plan *plan, const char *path);
/* Returns plan->notice, ready for another sentence. */
char *action_add_notice(struct action_plan *plan);
#define PLAN_NOTE(plan, ...) text_add(action_add_notice(plan), __VA_ARGS__)
/* Warns that a plan for all partitions of a broker lacks those that the user may not describe. */
void action_warn_hidden_topics(struct action_plan *plan, const struct model *m);
/* Adds a line to the preview with the number of leaderships that each broker will take over. */
void action_describe_new_leaders(struct action_plan *plan, const struct model *m);
/* Describes the topic in `now`. Returns true if it has `count` partitions, or any if that is -1. */
bool action_verify_partition_count(const struct model *m, const char *topic, int32_t count,
                                   char now[TEXT_MAX]);
/* A poll_scope operation: the members and offsets of spec->group, with the log offsets of the
 * marked and recorded partitions. */
void action_poll_group(const struct action_spec *spec, struct poll_scope *scope);

/* Changes the state, which nothing else does. action_state.c lists the legal transitions. */
void action_enter(struct action *a, enum action_state next);
/* For advance(): returns true if ACTION_VERIFY_TIMEOUT_MS have passed since both the last response
 * and a->progress_ms. */
bool action_is_stalled(const struct action *a, const struct model *m);
/* Returns the name to display for the node that the action is waiting on, such as "the active
 * controller". */
const char *action_awaited_node(const struct action *a);
/* Adds a labelled line to the preview and returns its empty text buffer. */
char *action_add_detail(struct action_plan *plan, const char *label);
#define PLAN_DETAIL(plan, label, ...) text_add(action_add_detail(plan, label), __VA_ARGS__)
/* Formats a broker as "3@host:9092", sanitized for display. */
void action_broker_text(const struct model *m, int32_t id, char out[TEXT_MAX]);
/* Appends the partition's leader, or a note that the partition is offline. */
void action_leader_text(const struct model *m, const struct model_partition *p, char out[TEXT_MAX]);
/* Allocates plan->rows with enough capacity to change every partition in the cluster. */
void action_reserve_rows(struct action_plan *plan, const struct model *m);
/* Appends an entry for partition `p` to the plan and returns it. The entry's old and new leader
 * both start as the current leader. */
struct action_row *action_add_partition(struct action_plan *plan, const struct model_partition *p);
/* A preview.row operation that shows only the row's from_text. */
void action_format_old_value(const struct action_row *r, char out[TEXT_MAX]);
/* Appends to `out` a partition's planned leader and replica changes, or why they will be
 * skipped. */
void action_format_leader_row(const struct action_row *r, char out[TEXT_MAX]);
/* Appends the row's moves to log directories, each after a semicolon. */
void action_format_dirs(const struct action_row *r, char out[TEXT_MAX]);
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
/* Returns true if the quorum's description was read, without an error, at or after `since_ms`. */
bool action_quorum_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                         char why[TEXT_MAX]);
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
/* The unknown-outcome and error messages of topic, group, broker and config actions. */
extern const char action_resource_unknown[];
const char *action_resource_advice(enum kafka_error code);
/* Returns the remedy for an AlterPartitionReassignments error. */
const char *action_reassign_advice(enum kafka_error code);
/* Returns the partition's current assignment, allocated in the plan's arena. */
struct action_brokers action_replicas_of(struct action_plan *plan, const struct model_partition *p);
/* Returns the assignment without the replicas that an ongoing reassignment adds. */
struct action_brokers action_original_replicas(struct action_plan *plan,
                                               const struct model_partition *p);
/* Returns the assignment that the partition will have once any ongoing reassignment completes. */
struct action_brokers action_target_replicas(struct action_plan *plan,
                                             const struct model_partition *p);
/* Returns true if the partition's replica list equals `order`, or will once its ongoing
 * reassignment completes. */
bool action_has_target_replicas(const struct model_partition *p, struct action_brokers order);
/* Returns a copy of the assignment with broker `first` moved to the front and broker `last`, if it
 * is a replica, moved to the end. */
struct action_brokers action_reordered(struct action_plan *plan, struct action_brokers order,
                                       int32_t first, int32_t last);
/* Writes the error message for a topic that was not found, with a similar name if there is one. */
void action_set_missing_topic_error(const struct model *m, const char *topic,
                                    struct err_text *text);
/* Writes the error message for a consumer group that was not found. The message distinguishes a
 * group that does not exist from a ListGroups failure on some broker. */
void action_set_missing_group_error(const struct model *m, const char *group,
                                    struct err_text *text);
/* Returns true if the target group's members and offsets were fetched at or after `since_ms`. */
bool action_group_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                        char why[TEXT_MAX]);
/* Appends the replicas, with those that a reassignment adds and removes, as in "2,+4,-1". */
void action_format_replicas(char text[TEXT_MAX], const struct model_partition *p);
void action_format_isr(char text[TEXT_MAX], const struct model_partition *p, const char *if_empty);
/* Appends the broker ids, as in "1,2,3". */
void action_brokers_list(char text[TEXT_MAX], struct action_brokers b);

/* Notes the cluster's health, and selects the first batch. The plan must contain a change. */
void batch_begin(struct action *a, const struct model *m);
/* Selects the next batch of rows to change. Returns false if the plan has no changes left. */
bool batch_select_next(struct action *a);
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
const char *action_elect_advice(enum kafka_error code);
/* Returns the remedy for errors that any admin API can return. */
const char *action_common_advice(enum kafka_error code);
