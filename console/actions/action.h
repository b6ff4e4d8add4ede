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
 * Requests are never retried. If a request may or may not have been applied, the outcome is
 * reported as unknown.
 *
 * Large plans run in batches, with health checks in between; see run_plan_in_batches.c. */
#ifndef CONSOLE_ACTIONS_ACTION_H
#define CONSOLE_ACTIONS_ACTION_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/err.h"
#include "console/model/model.h"
#include "console/model/command_table.h"
#include "console/model/text_format.h"

enum {
    ACTION_TOPIC_BYTES = 250, /* Kafka limits topic names to 249 bytes. */
    ACTION_GROUP_BYTES = 512,
    ACTION_MAX_DETAILS = 8,
    ACTION_MAX_REPLICAS = 32,
    ACTION_BATCH_ROWS = 50,   /* Partitions changed between two health checks. */
    ACTION_BATCH_COPIES = 10, /* Partitions per batch if the batch copies data. */
    /* How long an accepted batch may take to appear in the cluster metadata. */
    ACTION_VERIFY_TIMEOUT_MS = 30000,
    ACTION_WATCH_MS = 10000, /* How long to poll for the result after the last response. */
    ACTION_LATE_MS = 3000,   /* Delay before the panel names the node that it is waiting for. */
    ACTION_CONFIGS_BYTES = 1024,
    ACTION_CLUSTER_BYTES = 64,
    ACTION_ENTRY_ID_BYTES = 32
};

struct journal_entry;

enum action_id {
    ACTION_ELECT,
    ACTION_ELECT_MANY,
    ACTION_REASSIGN,
    ACTION_RESET,
    ACTION_EVACUATE,
    ACTION_REPLAY,
    ACTION_SET_LEADER,
    ACTION_TOPIC_CREATE,
    ACTION_TOPIC_GROW,
    ACTION_TOPIC_DELETE,
    ACTION_CONFIG,
    ACTION_GROUP_DELETE,
    ACTION_UNREGISTER,
    ACTION_DRAIN, /* rebalance.c relies on the order of this value and the next four. */
    ACTION_SPREAD,
    ACTION_BALANCE_LEADERS,
    ACTION_BALANCE_BYTES,
    ACTION_TOPIC_REPLICAS,
    ACTION_UNCLEAN,
    ACTION_THROTTLE
};

enum action_reset_target {
    ACTION_TO_EARLIEST,
    ACTION_TO_LATEST,
    ACTION_TO_OFFSET,
    ACTION_TO_SHIFT,
    ACTION_TO_TIME,    /* The first record at or after a timestamp. */
    ACTION_TO_FILE,    /* The offsets in a CSV file. */
    ACTION_TO_NOTHING, /* Delete the committed offsets. */
    ACTION_TO_JOURNAL  /* The previous offsets in a journal entry (undo). */
};

/* The parameters of a requested action. Which fields apply depends on `id`. */
struct action_spec {
    enum action_id id;
    /* For an offset reset, empty means all of the group's topics. */
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition; /* For an offset reset, -1 means all partitions of the topic. */
    /* The target broker. A bulk election covers the partitions whose preferred leader is this
     * broker, or all partitions for MODEL_NO_BROKER. */
    int32_t broker;
    char group[ACTION_GROUP_BYTES]; /* The consumer group to reset or delete. */
    enum action_reset_target reset_target;
    /* For an offset reset: the target offset, the shift, or a Unix time in milliseconds. For a
     * throttle: bytes per second, or 0 to remove it. */
    int64_t offset;
    int32_t replicas[ACTION_MAX_REPLICAS]; /* The new assignment, preferred leader first. */
    int replica_count;                     /* 0 cancels the ongoing reassignment. */
    /* The journal entry to resume or undo. The action owns it after action_open() succeeds. */
    struct journal_entry *entry;
    /* Limits a bulk election or an offset reset to these rows; NULL means no limit. A row names a
     * partition, a topic (partition -1) or a preferred leader (empty topic, broker id in
     * `partition`). The action owns it after action_open() succeeds. */
    struct journal_entry *selection;
    bool undo;     /* True to undo the journal entry, false to resume it. */
    int32_t count; /* The partition count; for ACTION_TOPIC_REPLICAS, the replication factor. */
    int32_t replication_factor; /* For a new topic; -1 uses the cluster's default. */
    /* Config changes, one per line: KEY=VALUE sets a config and KEY deletes it. */
    char configs[ACTION_CONFIGS_BYTES];
};

/* Parses any action command except undo and resume. words[0] is the command name. Like the
 * constructors below, returns ERR_INVALID and sets `text` if the arguments are invalid. */
enum err action_spec_parse(struct action_spec *spec, const struct command *c,
                           const char *const words[], int count, int64_t now_ms,
                           struct err_text *text);
/* Specifies a preferred leader election for one partition. */
enum err action_spec_elect(struct action_spec *spec, const char *topic, int32_t partition,
                           struct err_text *text);
/* Specifies an unclean leader election for one partition. */
enum err action_spec_unclean(struct action_spec *spec, const char *topic, int32_t partition,
                             struct err_text *text);
/* Specifies a preferred leader election for the partitions of `topic` (empty for all topics) whose
 * preferred leader is `broker` (MODEL_NO_BROKER for any). */
enum err action_spec_elect_many(struct action_spec *spec, const char *topic, int32_t broker,
                                struct err_text *text);
/* Specifies a reassignment. `words` is a comma-separated replica list, or "cancel". */
enum err action_spec_reassign(struct action_spec *spec, const char *topic, int32_t partition,
                              const char *words, struct err_text *text);
/* Specifies an offset reset. `words` is a target (earliest, latest, OFFSET, +N, -N, a time, @FILE
 * or none), optionally followed by TOPIC or TOPIC:PARTITION. */
enum err action_spec_reset(struct action_spec *spec, const char *group, const char *words,
                           int64_t now_ms, struct err_text *text);

/* Parses a topic, config, group or unregister command. */
enum err action_spec_resource(struct action_spec *spec, const char *const words[], int count,
                              struct err_text *text);
/* Specifies the inverse of a journaled config change. Returns ERR_TOO_LARGE if the previous values
 * do not fit in one request. */
enum err action_spec_undo_config(struct action_spec *spec, const struct journal_entry *entry,
                                 struct err_text *text);
/* Specifies making `broker` the current and preferred leader of a partition. */
enum err action_spec_set_leader(struct action_spec *spec, const char *topic, int32_t partition,
                                int32_t broker, struct err_text *text);
/* Parses "drain ID", "spread ID", "balance leaders" or "balance bytes". */
enum err action_spec_rebalance(struct action_spec *spec, const char *const words[], int count,
                               struct err_text *text);
/* Parses a replication throttle: a rate per second such as "20MB", or "off". */
enum err action_spec_throttle(struct action_spec *spec, const char *word, struct err_text *text);
/* Specifies moving all current and preferred leaderships off `broker`. */
void action_spec_evacuate(struct action_spec *spec, int32_t broker);
/* Specifies resuming or undoing a journal entry, and takes ownership of the entry. Returns
 * ERR_UNSUPPORTED if the entry does not allow that; on error the caller keeps the entry. */
enum err action_spec_replay(struct action_spec *spec, struct journal_entry *entry, bool undo,
                            struct err_text *text);

enum action_state {
    ACTION_CLOSED,
    ACTION_RESUME_PROMPT, /* Prompting to resume, undo or forget an interrupted action. */
    ACTION_PREVIEW,
    ACTION_TYPING,    /* Waiting for the operator to type a confirmation name. */
    ACTION_CHECKING,  /* Confirmed; waiting for a newer snapshot to revalidate the plan. */
    ACTION_READY,     /* The caller must send the current batch and call action_sent(). */
    ACTION_IN_FLIGHT, /* Waiting for the response. */
    ACTION_VERIFYING, /* Waiting for the accepted batch to appear in a snapshot. */
    ACTION_OUTCOME
};

/* A labelled line of the preview. The label is also its key in JSON output. */
struct action_detail {
    const char *label;
    char text[TEXT_MAX];
};

/* The requests that a batch can need, in the order in which they are sent. */
enum action_phase {
    ACTION_PHASE_REPLICAS, /* AlterPartitionReassignments */
    ACTION_PHASE_LEADERS,  /* ElectLeaders */
    ACTION_PHASE_OFFSETS,  /* OffsetCommit or OffsetDelete */
    ACTION_PHASE_RESOURCE, /* A topic, config, group or broker request; see
                              admin_send_resource_change(). */
    ACTION_PHASE_COUNT
};

enum action_row_state { ACTION_ROW_PENDING, ACTION_ROW_DONE, ACTION_ROW_FAILED };

struct action_brokers {
    const int32_t *ids; /* Valid for the lifetime of the plan. */
    int count;
};

/* One planned change. `before` and `after` are committed offsets in an offset reset, and leader ids
 * otherwise. In a config or resource change, `topic` is the config or resource name. */
struct action_row {
    const char *topic; /* Valid for the lifetime of the plan. */
    int32_t partition;
    int64_t before;
    int64_t after;
    /* Depends on the action: the high watermark (offset reset), the preferred leader (bulk
     * election), the partition size in bytes (rebalance), 1 for a broker row (throttle), or 1 if
     * already applied (resume and undo). */
    int64_t end;
    const char *skip_reason; /* The reason why the row is skipped, or NULL. */
    const char *from_text;   /* The old value of a config or resource; NULL if it has none. */
    const char *to_text;
    const char *from_inherited; /* The inherited config value and its source, or NULL. */
    const char *to_inherited;
    struct uuid topic_id;
    struct action_brokers replicas;    /* The current assignment. */
    struct action_brokers to_replicas; /* The target assignment; empty to cancel a reassignment. */
    bool cancel_first;                 /* An ongoing reassignment must be cancelled first. */
    enum action_row_state state;
};

/* The changes that the preview shows. The plan is rebuilt and compared before anything is sent. */
struct action_plan {
    bool possible;
    bool already_applied; /* The cluster is already in the requested state. */
    bool obsolete;        /* Later changes have made the plan permanently inapplicable. */
    bool pending;         /* The plan needs cluster data that is still being fetched. */
    char title[TEXT_MAX];
    struct action_detail details[ACTION_MAX_DETAILS];
    int detail_count;
    char fingerprint[TEXT_MAX]; /* Compared during revalidation, but not displayed. */
    char notice[TEXT_MAX]; /* A warning, or the reason why the plan cannot run; may be empty. */
    int32_t new_leader;    /* The broker to elect. */
    /* The name to type to confirm a destructive action, or empty. */
    char confirm_name[ACTION_GROUP_BYTES];
    unsigned phases;         /* A bit mask of 1u << enum action_phase. */
    struct action_row *rows; /* Allocated in `arena`. */
    int row_count;
    int change_count;        /* The number of rows that change something. */
    bool needs_verification; /* The action completes only when a snapshot shows the change. */
    bool unclean;            /* The election type is UNCLEAN. */
    bool copies_data;        /* The plan adds replicas, so a batch can take a long time. */
    int batch_rows;          /* The batch size; 0 means ACTION_BATCH_ROWS. */
    struct arena arena;
};

/* Returns true if the row must be included in the request for `phase`. */
bool action_row_needs(const struct action_plan *plan, const struct action_row *row,
                      enum action_phase phase);
/* Returns true if the row must be included in any request. */
bool action_row_changes(const struct action_plan *plan, const struct action_row *row);
bool action_brokers_equal(struct action_brokers a, struct action_brokers b);

/* Counts the consecutive rows, starting at `first`, that have the same topic. */
int action_rows_of_topic(const struct action_plan *plan, int first);

/* The contents of one request: the rows in [from, to) that need `phase`. */
struct action_batch {
    enum action_phase phase;
    int from;
    int to;
};
struct wire_str;
/* Returns the index of the partition's row in the plan, or -1 if the batch does not include it. */
int action_batch_find(const struct action_plan *plan, struct action_batch batch,
                      struct wire_str topic, int32_t partition);

/* The result of an admin request. Its pointers are valid only during the callback. */
struct action_response {
    enum err error;      /* A transport error, or ERR_NONE if a response arrived. */
    const char *why;     /* A complete description of `error`. */
    bool not_sent;       /* After `error`: nothing was sent. Otherwise the outcome is unknown. */
    int16_t code;        /* The top-level Kafka error code, or that of a failed partition. */
    const char *message; /* The broker's error message, or NULL. */
    int done;            /* The number of partitions or resources that succeeded despite `code`. */
    const bool *failed;  /* Indexed by plan row; NULL if there are no per-row results. */
};

/* Returns true if a request that failed with `code` may still have been applied. */
bool action_error_is_ambiguous(int16_t code);
/* Returns true if `code` should be reported instead of `so_far`. The first error wins, except that
 * an ambiguous error such as a timeout replaces a definite one. */
bool action_error_takes_priority(int16_t code, int16_t so_far);
/* Maps COORDINATOR_NOT_AVAILABLE to REQUEST_TIMED_OUT. A group coordinator also returns the former
 * when a write was not replicated in time, and that write may still commit. */
int16_t action_map_coordinator_error(int16_t code);

enum action_result {
    ACTION_DONE,
    ACTION_PARTIAL,
    ACTION_REJECTED, /* The cluster rejected the request; nothing changed. */
    ACTION_NOT_SENT, /* The request was never sent; nothing changed. */
    ACTION_UNKNOWN   /* The request was sent and may have been applied. */
};

struct action {
    enum action_state state;
    const char *bootstrap; /* The bootstrap servers; borrowed. */
    /* The --command-config path for the equivalent Kafka command, or NULL. Borrowed; the caller
     * sets it after action_open(). */
    const char *command_config;
    struct action_spec spec;
    struct action_plan plan;
    struct action_batch batch;             /* The current batch; valid from ACTION_READY on. */
    struct model_counts health;            /* Partition health before the first batch. */
    enum model_health health_status;       /* Cluster health before the first batch. */
    char cluster_id[ACTION_CLUSTER_BYTES]; /* The previewed cluster; empty if it has no id. */
    char entry_id[ACTION_ENTRY_ID_BYTES];  /* The journal entry's id; empty until written. */
    int sent_count;                        /* The number of requests sent. */
    bool touched;                          /* The cluster has applied at least part of the plan. */
    bool stop; /* The operator requested a stop after the current batch. */
    /* The name of a protected cluster, which the operator must type to confirm any action;
     * otherwise NULL. The caller sets it after action_open(). */
    const char *protected_name;
    char typed[ACTION_GROUP_BYTES + 1]; /* The confirmation name typed so far. */
    int typed_count;                    /* The number of confirmation names typed correctly. */
    bool mistyped;                      /* The last name typed did not match. */
    bool drawn;                         /* The whole preview has been drawn. */
    int row_top;                        /* The index of the first visible row. */
    int page;                           /* The number of visible rows. */
    int rows_seen;                      /* One past the last row that has been displayed. */
    bool confirmed_early;               /* `y` was pressed before the last row was displayed. */
    bool outdated;                      /* The latest snapshot no longer matches the preview. */
    bool replanned;       /* Revalidation failed, and this preview replaced the confirmed one. */
    bool hidden;          /* The action is running in the background. */
    int64_t confirmed_ms; /* When the operator confirmed the preview. */
    bool late;            /* Revalidation has waited ACTION_LATE_MS for fresh data. */
    int64_t response_ms;
    int64_t unreadable_since_ms; /* When the batch's progress became unreadable; 0 while it is
                                    readable. */
    int64_t copied_ms;           /* When the batch was last seen copying data. */
    enum action_result result;
    char headline[TEXT_MAX]; /* A one-line summary of the outcome. */
    char advice[TEXT_MAX];
    char observed[TEXT_MAX]; /* The cluster state after the response; empty until it is read. */
    bool verified;           /* The observed state matches the plan. */
};

/* Confirms the preview of a possible plan. The action then waits for any required names, and for a
 * newer snapshot. */
void action_confirm(struct action *a, int64_t now_ms);
/* Returns the next name that the operator must type to confirm, or NULL. The name of a protected
 * cluster comes first, then the target of a destructive action. */
const char *action_required_name(const struct action *a);
/* Submits a confirmation name in ACTION_TYPING. Returns false if the name does not match. */
bool action_submit_name(struct action *a, const char *name, int64_t now_ms);
/* Builds a plan from the snapshot and opens its preview. `a` must be zeroed before its first use.
 * Returns ERR_BUSY if another action is open, or ERR_NOT_FOUND if the target does not exist, and
 * sets `text`. */
enum err action_open(struct action *a, const struct model *m, const char *where,
                     const struct action_spec *spec, struct err_text *text);
/* Opens the prompt about an interrupted action, unless another action is open. Always takes
 * ownership of the journal entry. */
void action_offer_resume(struct action *a, struct journal_entry *entry);
/* Releases the action's memory and closes it. Valid in any state. */
void action_free(struct action *a);
/* Returns true while the action's panel is visible and receives all keys. */
bool action_is_open(const struct action *a);
/* Returns true if the action needs a fresh snapshot, to revalidate the plan or verify its
 * result. */
bool action_wants_snapshot(const struct action *a, int64_t now_ms);
/* Advances the action with a new snapshot. The return value is that of action_on_response(). */
bool action_on_snapshot(struct action *a, const struct model *m);
/* Reports that polling the cluster failed; `why` must not be empty. The return value is that of
 * action_on_response(). */
bool action_on_poll_error(struct action *a, const char *why, int64_t now_ms);
void action_sent(struct action *a); /* Valid only in ACTION_READY. */
/* Ends an action in ACTION_READY without sending its batch. */
void action_abort(struct action *a, const char *why);
/* Returns the action's type as written to the journal, such as "elect" or "evacuate". */
const char *action_name(const struct action *a);
/* Returns true if the action can be undone. */
bool action_reversible(const struct action *a);
struct action_progress {
    int done;
    int failed;
    int left; /* Rows that have not been attempted. */
};
struct action_progress action_progress(const struct action *a);
/* Returns true if requests remain to be sent, so that quitting would leave the action
 * unfinished. */
bool action_has_more(const struct action *a);
/* Handles the response in ACTION_IN_FLIGHT. Returns false if the action finished in the background,
 * in which case the caller must display a->headline. */
bool action_on_response(struct action *a, const struct action_response *response, int64_t now_ms);

/* Writes the equivalent Apache Kafka command line to `out`. */
void action_format_kafka_cli(const struct action *a, char out[TEXT_MAX]);
/* Returns true if this type of action lists its rows in the preview. */
bool action_has_rows(const struct action *a);
/* Returns the plural suffix for `count`: "s", or "" for 1. */
const char *action_plural(int64_t count);
/* Formats one row of the plan and returns `out`. */
char *action_row_text(const struct action *a, int row, char out[TEXT_MAX]);

#endif
