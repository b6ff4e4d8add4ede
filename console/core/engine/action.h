/* Actions: the changes that an operator makes from the console, such as leader elections, partition
 * reassignments, offset resets and config changes.
 *
 * An action is a state machine that does no I/O. Its inputs are confirmations, cluster snapshots
 * and responses. Its outputs are a preview, batches to send and an outcome. The caller supplies all
 * times, as Unix time in milliseconds.
 *
 * Only the previewed plan is ever executed. After confirmation, the plan is rebuilt from a newer
 * snapshot. If the two plans differ, nothing is sent and the new preview is shown.
 *
 * If a request may or may not have been applied, the outcome is reported as unknown. Only an
 * election is ever sent again; see election_retry.h.
 *
 * action.c has these steps in order. Large plans run in batches, with health checks in between; see
 * run_plan_in_batches.c. */
#pragma once

#include "common/wire/kafka_error.h"
#include "common/wire/self_healing.h"
#include "console/base/text_format.h"
#include "console/core/engine/action_plan.h"
#include "console/core/snapshot/model.h"

enum {
    ACTION_TOPIC_BYTES = 250, /* Kafka limits topic names to 249 bytes. */
    ACTION_GROUP_BYTES = 512,
    ACTION_MAX_REPLICAS = 32,
    ACTION_MAX_PARTITIONS = 1000000,
    /* The default number of partitions to change at a time. Cluster health is checked in
     * between. */
    ACTION_BATCH_ROWS = 50,
    /* The number of partitions to reassign at a time when replica data must be copied. */
    ACTION_BATCH_COPIES = 10,
    /* How long to wait for a change that the controller accepted to appear in cluster metadata. */
    ACTION_VERIFY_TIMEOUT_MS = 30000,
    /* How long a reassignment pauses between batches for a new health warning to clear. */
    ACTION_PAUSE_MS = 60000,
    /* The same for a critical condition. A leader that a reassignment has just removed can report
     * its partition as leaderless until it receives the metadata update. */
    ACTION_CRITICAL_PAUSE_MS = 5000,
    /* How long to keep polling after an action's final response, to show the operator its
     * effect. */
    ACTION_WATCH_MS = 10000,
    /* After the operator confirms an action, the console fetches fresh metadata. If that takes
     * longer than this, the UI shows which node it is waiting for. */
    ACTION_LATE_MS = 3000,
    ACTION_PASSWORD_BYTES = 512,
    ACTION_CLUSTER_BYTES = 64,
    ACTION_ENTRY_ID_BYTES = 32
};

struct action_ops;
struct action_query;
struct change_journal;
struct poll_scope;
struct rest_options;
struct change_entry;
struct target;

/* A table row that the operator marked: a partition; a whole topic (`number` is -1); or a broker
 * (`topic` is empty and `number` is its id). */
struct action_mark {
    const char *topic;
    int32_t number;
};

/* The options of a command that moves replicas or leaders. Rates are in bytes per second; 0 changes
 * none. */
struct action_copy_options {
    int64_t rate;
    int64_t dir_rate; /* For moves between the log directories of a broker. */
    bool no_wait;     /* Submit all the work at once, and leave it to the cluster. */
    bool is_exact; /* The plan is saved to a file, so the controller must not choose other moves. */
    bool skips_handover;    /* Elect at once, without waiting for the current leader. */
    bool keeps_factor;      /* Refuse to change a replication factor. */
    bool keeps_throttles;   /* Do not remove the throttles after a verification or cancellation. */
};

struct action_spec;
typedef void action_query_fn(struct action_query *q, const struct action_spec *spec,
                             const struct model *m);

/* The parameters of a requested action. Release it with action_spec_free(), or pass it to
 * action_open(). */
struct action_spec {
    const struct action_ops *ops;
    struct arena arena;      /* Owns `data`, `marks` and whatever they point to. */
    void *data;              /* The kind's own parameters. */
    /* The target. Unused names are empty, `partition` is -1 and `broker` is MODEL_NO_BROKER. */
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition;
    int32_t broker;
    char group[ACTION_GROUP_BYTES];
    /* The rows that the operator marked in a view; NULL if the command names its target. */
    struct action_mark *marks;
    int mark_count;
    struct action_copy_options copy;
    struct change_entry *entry;     /* The earlier action to resume or undo, or NULL; owned. */
    bool undo;                      /* True to undo `entry`, false to resume it. */
    bool needs_password;            /* The operator must supply action.password. */
    int64_t now_ms;                 /* When the command was given; the base of relative times. */
    int64_t extra_timeout_ms;       /* Added to each wait for the cluster, for a large input. */
    struct change_journal *journal; /* For kinds that look up earlier actions; borrowed. */
    /* A kind that needs a query only for some arguments or clusters sets these in resolve(),
     * instead of its reads.query and reads.extra_timeout_ms. */
    action_query_fn *query;
    int64_t planning_ms;
    /* The `data` of the latest query, if the kind has one. Set before plan() and verify() run. */
    const void *queried;
};

/* What follows NOUN VERB in the command of an action. */
struct action_arguments {
    const char *const *words;
    int count;
    /* A struct of the type of the kind's data, with the values of its options. May be NULL. */
    const void *options;
    struct action_copy_options copy;
};

/* Makes a spec of kind `ops` without a target. */
void action_spec_init(struct action_spec *spec, const struct action_ops *ops);
/* Makes a spec from the arguments after NOUN VERB. `journal` may be NULL if the kind does not use
 * it. On failure, sets `text` and leaves nothing to free; ERR_INVALID is a usage error. */
enum err action_parse(struct action_spec *spec, const struct action_ops *ops,
                      const char *const args[], int count, int64_t now_ms,
                      struct change_journal *journal, struct err_text *text);
/* Like action_parse(), with options. */
enum err action_parse_command(struct action_spec *spec, const struct action_ops *ops,
                              const struct action_arguments *arguments, int64_t now_ms,
                              struct change_journal *journal, struct err_text *text);
void action_spec_free(struct action_spec *spec);
/* Returns the spec's own query, or else that of its kind, or NULL. */
action_query_fn *action_spec_query(const struct action_spec *spec);
/* Returns how long planning takes even on a cluster without delays. */
int64_t action_spec_planning_ms(const struct action_spec *spec);

/* Fills in `spec` to resume or undo the earlier action recorded in `entry`. On success, `spec` owns
 * `entry`. Returns ERR_UNSUPPORTED if that action cannot be resumed or undone; the caller then
 * still owns `entry`. */
enum err action_spec_replay(struct action_spec *spec, struct change_entry *entry, bool undo,
                            struct err_text *text);

enum action_state {
    ACTION_CLOSED,
    ACTION_RESUME_PROMPT, /* Prompting to resume, undo or forget an interrupted action. */
    ACTION_PREVIEW,
    ACTION_TYPING, /* Waiting for the operator to confirm by typing the cluster or resource name. */
    ACTION_PASSWORD, /* Waiting for the operator to type a new password. */
    /* The operator has confirmed. Waiting for fresh metadata to check that the plan is still
     * valid. */
    ACTION_CHECKING,
    /* The next admin request is ready; the caller must send it and call action_sent(). */
    ACTION_READY,
    ACTION_IN_FLIGHT, /* Waiting for the response to an admin request. */
    /* The request succeeded. Waiting for its effect to appear in the cluster metadata. */
    ACTION_VERIFYING,
    ACTION_OUTCOME
};

struct action_row_error {
    enum kafka_error code;
    const char *message; /* The broker's, or NULL. */
};

/* The result of an admin request. Its pointers are valid only during the callback. */
struct action_response {
    enum err error;  /* A transport error, or ERR_NONE if a response arrived. */
    const char *why; /* A human-readable description of the transport error. */
    /* True if the transport error occurred before the request was sent. If false, the broker may
     * have applied the request despite the error. */
    bool not_sent;
    const char *api;       /* With such an error, the name of the request's API; may be NULL. */
    enum kafka_error code; /* The top-level Kafka error code, or that of a failed partition. */
    int16_t http_status;   /* From a REST service, whose refusals have the code INVALID_REQUEST. */
    const char *message;   /* The broker's error message, or NULL. */
    int done; /* The number of partitions or resources that succeeded, even if others failed. */
    /* One flag per planned change, set if that change failed. NULL if the response has no
     * per-partition results. */
    const bool *failed;
    const struct action_row_error *row_errors; /* Likewise, with the error of each. May be NULL. */
    /* Not NULL if the kind has given up a step; see admin_request_give_up(). */
    const char *advice;
};

/* Returns true if a request that failed with `code` may still have been applied. */
bool action_error_is_ambiguous(enum kafka_error code);
/* Chooses which error to report when several partitions fail. Returns true if `code` should replace
 * the error chosen so far. The first error is normally kept, but an error with an unknown outcome
 * (such as a timeout) takes priority. */
bool action_error_takes_priority(enum kafka_error code, enum kafka_error so_far);
/* Maps COORDINATOR_NOT_AVAILABLE to REQUEST_TIMED_OUT, so that the outcome is reported as unknown.
 * A group coordinator returns COORDINATOR_NOT_AVAILABLE when replicating a write times out, and
 * that write may still commit. */
enum kafka_error action_map_coordinator_error(enum kafka_error code);

enum action_result {
    ACTION_DONE,
    ACTION_PARTIAL,
    ACTION_REJECTED, /* The cluster rejected the request; nothing changed. */
    ACTION_NOT_SENT, /* The request was never sent; nothing changed. */
    ACTION_UNKNOWN   /* The request was sent and may have been applied. */
};

/* Returns what one response says about its own request. */
enum action_result action_result_of(const struct action_response *response);

/* The progress of an action that copies replicas; see copy_progress.h. */
struct action_moves {
    int64_t total_bytes;
    int64_t copied_bytes;
    int64_t bytes_per_s; /* The measured rate, or MODEL_UNKNOWN. */
    int64_t eta_ms;      /* The estimated time left. */
    int moving;          /* The partitions of the current batch that are being reassigned. */
    /* The rate is measured from the start of the action or the last change of the throttle. */
    int64_t baseline_ms;
    int64_t baseline_bytes;
    int64_t baseline_throttle;
    int64_t paused_ms; /* When the next batch began to wait for the cluster's health, or 0. */
    char pause_reason[TEXT_MAX];
    char wait_reason[TEXT_MAX]; /* Why the current batch cannot finish, or empty. */
};

/* The throttle of an action that copies replicas; see replication_throttle.h. */
struct action_throttle {
    int64_t rate;   /* The lowest result of throttle_rate_of() that is a number, if there is one. */
    bool enabled;   /* A live broker has a rate. */
    bool rates_due; /* The rates should be read again. */
    bool listed;    /* The topics of plan.rows[from, to) may list throttled replicas. */
    int from;
    int to;
    bool change_requested; /* The operator has asked for `requested_rate`. */
    int64_t requested_rate;
    int64_t requested_dir_rate; /* The rate to set for moves between log directories, or 0. */
    int64_t changed_ms;         /* When this action last changed the rate, or 0. */
    int64_t visible_ms;         /* When all brokers should report the last update. */
    bool updating; /* The current request is `update`, after which `suspended` resumes. */
    enum action_state suspended;
    struct action_plan update;
    int64_t update_rate;          /* The rate that `update` sets, or MODEL_NONE. */
    bool update_lists;            /* `update` leaves some replicas listed. */
    const struct model *snapshot; /* A reference to the snapshot that `update` was built from. */
    char error[TEXT_MAX];         /* Why the last update failed, or empty. */
};

/* The progress of a plan that the controller runs. */
struct action_intent {
    const struct model *before; /* A reference to the snapshot from which the action started. */
    bool is_stored;
    bool is_cancelled;
    int done; /* In moves. */
    int left;
    enum healing_goal_state state;
    int64_t state_ms; /* When a poll first showed that state. */
};

/* What an action needs for connections of its own: to a REST service, or for records. */
struct action_host {
    struct uv_loop_s *loop;
    const struct target *target;
    bool is_read_only;
    int64_t wait_ms; /* The value of --timeout, or 0 if it was not given. */
};

struct action {
    enum action_state state;
    const char *bootstrap; /* The bootstrap servers; borrowed. */
    /* The --command-config path to include when displaying the equivalent kafka-*.sh command, or
     * NULL. The caller owns the string and sets this field after action_open(). */
    const char *command_config;
    const struct action_host *host; /* Set by the executor. */
    struct action_spec spec;
    struct action_plan plan;
    /* The partitions currently being changed. Set once the state reaches ACTION_READY. */
    struct action_batch batch;
    struct action_query *query;         /* The latest finished query, or NULL; owned. */
    struct action_query *running_query; /* Owned by the executor until it finishes. */
    const struct model *snapshot;       /* For a kind with a query: the latest snapshot. */
    struct action_moves moves;
    struct action_throttle throttle;
    struct action_intent intent;
    /* The counts of offline and under-min-ISR partitions when the action started. */
    struct model_counts health;
    /* Cluster health when the action started. The action stops if health gets worse. */
    enum model_health health_status;
    /* The id of the cluster that the plan was built for; empty if it reports no id. */
    char cluster_id[ACTION_CLUSTER_BYTES];
    /* The id of this action in the on-disk change journal; empty until it is recorded there. */
    char entry_id[ACTION_ENTRY_ID_BYTES];
    /* The step in flight has more requests to send, and moves.wait_reason has its progress. */
    bool is_in_long_step;
    int sent_count; /* The number of requests sent. */
    bool touched;   /* The cluster has applied at least part of the plan. */
    bool stop;      /* The operator asked to stop once the current batch of partitions is done. */
    /* If console.ini marks the cluster as protected, the cluster name that the operator must type
     * to confirm the action; otherwise NULL. The caller sets it after action_open(). */
    const char *protected_name;
    /* The password to set. Only the request builder reads it, and it is erased afterwards. */
    char password[ACTION_PASSWORD_BYTES];
    /* How many of the required names (cluster, then resource) the operator has typed correctly. */
    int typed_count;
    unsigned preview_id; /* Changes with each new preview; unique within the process. */
    int64_t survey_id;   /* Identifies the action's survey; see consequences.h. */
    int64_t opened_ms;
    /* For one of several marked rows that are changed in turn, its number from 1; otherwise 0. */
    int series_number;
    int series_count;
    bool has_rights_report;        /* The executor has asked for plan.unknown_rights. */
    char rights_refusal[TEXT_MAX]; /* Not empty if the user lacks one of them. */
    bool awaits_survey; /* The caller shows no plan before the survey. Set after action_open(). */
    bool outdated;      /* The cluster has changed since the preview was built. */
    /* The confirmed plan no longer matched the cluster, so a new plan is shown for confirmation. */
    bool replanned;
    int64_t confirmed_ms; /* When the operator confirmed the preview. */
    /* Fresh metadata has still not arrived ACTION_LATE_MS after the operator confirmed. */
    bool late;
    int64_t response_ms;
    /* When polls began failing to read the action's progress, or 0 if the last poll succeeded. */
    int64_t unreadable_since_ms;
    /* When a poll last showed the cluster at work on the rows, as in a copy of replicas. */
    int64_t progress_ms;
    enum action_result result;
    enum kafka_error last_error; /* Of the latest response. */
    bool plan_completed;         /* The result is partial only because of what the plan left out. */
    char headline[TEXT_MAX];     /* A one-line summary of the outcome. */
    char advice[TEXT_MAX];
    /* Display text for the state after the change, such as the new leader. It is empty until the
     * cluster has been polled again. */
    char observed[TEXT_MAX];
    bool verified; /* A poll has confirmed that the cluster is in the planned state. */
};

/* Plans the action `spec` against cluster state `m` and opens its preview. `a` must be zeroed
 * before its first use. Always takes ownership of the contents of `spec`. Returns ERR_BUSY if
 * another action is open, or ERR_NOT_FOUND if the target does not exist, with an error message in
 * `text`. */
enum err action_open(struct action *a, const struct model *m, const char *where,
                     const struct action_spec *spec, struct err_text *text);
/* Asks the operator whether to resume the interrupted action recorded in `entry`, unless another
 * action is open. Always takes ownership of `entry`. */
void action_offer_resume(struct action *a, struct change_entry *entry, const struct model *m);
/* Records that the operator confirmed the previewed plan; plan.possible must be true. Before
 * sending anything, the action may prompt for the cluster or resource name, and then rechecks the
 * plan against fresh metadata. */
void action_confirm(struct action *a, int64_t now_ms);
/* Returns the next name that the operator must type as confirmation, or NULL if none remains. The
 * cluster name is required first if the cluster is marked as protected. A destructive action then
 * requires the name of its topic, group or broker. */
const char *action_required_name(const struct action *a);
/* Checks the cluster or resource name that the operator typed as confirmation, and returns false if
 * it is wrong. The state must be ACTION_TYPING. */
bool action_submit_name(struct action *a, const char *name, int64_t now_ms);
/* Copies the new password, which must fit a->password. The state must be ACTION_PASSWORD. */
void action_submit_password(struct action *a, const char *password, int64_t now_ms);
/* Closes the action, but keeps its result readable until action_free(). It must not be running. */
void action_close(struct action *a);
/* Releases the action's memory and closes it. Valid in any state. */
void action_free(struct action *a);
/* Returns true from the time that the first request is ready until the outcome is known. */
bool action_is_running(const struct action *a);
/* Returns true if `resume` could continue the plan after an interruption. */
bool action_supports_resume(const struct action *a);
/* Returns true if the action has started but not completed, and `resume` can continue it. */
bool action_resumable(const struct action *a);
/* Returns true if the caller should poll the cluster now, because the action needs fresh metadata
 * to recheck its plan or to verify its result. */
bool action_wants_snapshot(const struct action *a, int64_t now_ms);
/* These add the data that an action needs to `scope`, before and after it is opened. */
void action_spec_poll_scope(const struct action_spec *spec, struct poll_scope *scope);
void action_poll_scope(const struct action *a, struct poll_scope *scope);
void action_on_snapshot(struct action *a, const struct model *m);
/* Notifies the action that polling the cluster failed with the non-empty error `why`. */
void action_on_poll_error(struct action *a, const char *why, int64_t now_ms);
/* Records that the caller has sent the next admin request. The state must be ACTION_READY. */
void action_sent(struct action *a);
/* Ends the action with error `why` instead of sending its next admin request. The state must be
 * ACTION_READY. */
void action_abort(struct action *a, const char *why);
/* Handles the response to the action's in-flight admin request. */
void action_on_response(struct action *a, const struct action_response *response, int64_t now_ms);

/* Returns true if a broker copies the rows between its own log directories. */
bool action_copies_locally(const struct action *a);
/* See struct action_service. */
bool action_has_sensitive_values(const struct action *a);
/* Returns true if the action can be undone. */
bool action_reversible(const struct action *a);
struct action_progress {
    int done;
    int failed;
    int left; /* The number of planned changes that have not been attempted yet. */
};
struct action_progress action_progress(const struct action *a);
/* Returns true if requests remain to be sent, so that quitting would leave the action
 * unfinished. */
bool action_has_more(const struct action *a);
/* Returns the length of the preview's list: the rows, if the kind lists them, and the omissions. */
int action_listed_count(const struct action *a);
/* Returns true if the action has ended, and its outcome includes that list. */
bool action_lists_results(const struct action *a);
/* Formats entry `row` of that list, such as "orders-3  leader 1 -> 2", and returns
 * `out`. */
char *action_row_text(const struct action *a, int row, char out[TEXT_MAX]);

/* Appends "NAME  left out: REASON", sanitized for display. */
void action_format_omission(const struct action_omission *o, char out[TEXT_MAX]);
