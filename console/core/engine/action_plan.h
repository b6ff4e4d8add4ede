/* The plan of an action: the changes that the operator previews, and their batches. */
#pragma once

#include "common/wire/self_healing.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

enum { ACTION_MAX_DETAILS = 16, ACTION_MAX_CONSEQUENCES = 12, ACTION_MAX_FIGURES = 24 };

/* The detail that every plan starts with. It has the cluster's id, so that a plan differs if the
 * address leads to another cluster by the time of the confirmation. Only JSON shows it. */
#define ACTION_CLUSTER_LABEL "cluster"

struct broker_load;
struct right;

/* One "label: value" line in the preview of an admin action. JSON output uses the label as the
 * key. */
struct action_detail {
    const char *label;
    char text[TEXT_MAX];
    bool is_routine; /* It says what nearly every plan would say, so only JSON shows it. */
};

/* A number in the preview's consequences. */
struct action_figure {
    const char *name;
    int64_t value; /* May be MODEL_UNKNOWN. */
};

/* The types of admin request that an action can send, in the order in which they are sent. For
 * example, a reassignment precedes the leader election that depends on it. */
enum action_phase {
    ACTION_PHASE_DIRS,     /* Sends AlterReplicaLogDirs; see replica_dirs.h. */
    ACTION_PHASE_REPLICAS, /* Sends AlterPartitionReassignments. */
    ACTION_PHASE_LEADERS,  /* Sends ElectLeaders. */
    ACTION_PHASE_ORDER,    /* Sends AlterPartitionReassignments again; see action_row.interim. */
    ACTION_PHASE_RECORDS,  /* Sends Produce, with copies of records that an offset passes over. */
    ACTION_PHASE_OFFSETS,  /* Sends a request such as OffsetCommit or OffsetDelete. */
    /* Sends a request such as CreateTopics, DeleteGroups or IncrementalAlterConfigs. */
    ACTION_PHASE_RESOURCE,
    ACTION_PHASE_HEALING, /* Has no rows, and precedes the first batch; see intent.h. */
    ACTION_PHASE_COUNT
};

enum action_row_state { ACTION_ROW_PENDING, ACTION_ROW_DONE, ACTION_ROW_FAILED };

struct action_brokers {
    /* The memory is owned by the action's plan, or outlives it. */
    const int32_t *ids;
    int count;
};

/* The log directory of one replica before and after a reassignment. */
struct action_dir_move {
    int32_t broker;
    const char *from; /* NULL for a new replica. */
    const char *to;   /* NULL for a replica that is removed. */
};

/* One planned change of a partition or, if `partition` is -1, of the object that `topic` names.
 * Pointers refer to the plan's arena, or to memory that outlives it. */
struct action_row {
    /* These fields are recorded, and compared when the plan is checked again. */
    const char *topic;
    int32_t partition;
    struct uuid topic_id;
    int64_t before; /* The old number, such as an offset; the leader in the partition phases. */
    int64_t after;
    const char *from_text; /* The old value of an object; NULL if it has none. */
    const char *to_text;
    struct action_brokers replicas;    /* The partition's current replica assignment. */
    struct action_brokers to_replicas; /* The target assignment; empty to cancel a reassignment. */
    const char *detail;      /* Anything else that the kind compares or needs for undo, or NULL. */
    const char *skip_reason; /* Why this change will be skipped, or NULL if it will be applied. */
    const char *group; /* The group of an offset, in a plan for several groups; otherwise NULL. */
    const struct action_dir_move *dirs;
    int dir_count;

    const void *data;        /* The kind's own values; neither recorded nor compared. */
    const char *consequence; /* Its own part of the consequences, fit to show, or NULL. */
    /* Kafka elects only the first replica. To elect another, the partition gets this assignment
     * for the election, and to_replicas afterwards. Otherwise it is empty. */
    struct action_brokers interim;
    bool cancel_first;     /* An ongoing reassignment must be cancelled first. */
    bool joins_previous;   /* It must be in the same batch as the row before it. */
    bool sets_dirs;        /* One of `dirs` has a destination. */
    bool is_reverted;      /* The move was given up, so the two assignments have been swapped. */
    bool rewrites;         /* `after` is sent even if it equals `before`. */
    bool copies_to_dir;    /* The replica is copied from log directory from_text to to_text. */
    int64_t rate_milli;    /* For the preview, the partition's produce rate; 0 if it is unknown. */
    int64_t size_bytes;    /* For a copy, the partition's size; may be MODEL_UNKNOWN. */
    int64_t skipped_bytes; /* The part of that size which new replicas leave in remote storage. */
    int64_t copied_bytes;  /* The bytes that its new replicas have copied so far. */
    enum action_row_state state;
    /* How often its election was refused, and when and why the last time; see election_retry.h. */
    int refusal_count;
    int64_t refused_ms;
    const char *refusal;
};

/* An object that an action should change, but cannot; see undo.h. */
struct action_omission {
    const char *name;
    int32_t partition; /* -1 unless `name` is a topic. */
    const char *reason;
};

/* One AlterSelfHealing request. */
struct action_healing {
    enum healing_operation operation;
    enum healing_trigger trigger;
    int32_t broker; /* May be MODEL_NO_BROKER. */
    int64_t rate;   /* In bytes per second and broker; 0 selects the cluster's default. */
    struct action_healing *next;
};

/* The list of changes that an action will make, which the operator previews and confirms. Before
 * anything is sent, the plan is rebuilt from fresh metadata to check that it has not changed. */
struct action_plan {
    const struct action_plan *previewed; /* Valid only while action_ops.plan runs; see there. */
    bool possible;
    bool already_applied; /* The cluster is already in the requested state. */
    bool expects_refusal; /* It is sent only for the server's reasons, so a dry run fails. */
    bool is_declared; /* Its goal is a declared state, from which a dry run reports any drift. */
    /* Why this plan cannot be resumed or undone although its kind can, or NULL. */
    const char *irreversible;
    bool shortens_retention; /* Data that it deletes does not return with an undo. */
    bool lacks_controller;   /* No active controller has responded lately. */
    bool pending;            /* The plan needs cluster data that is still being fetched. */
    /* The operator confirms a rule instead of a list of rows, because the rows change from one poll
     * to the next. The latest plan runs without another preview. */
    bool volatile_rows;
    struct action_healing *healing; /* The current request and those after it, or NULL. */
    /* The last of them hands the work to the controller, so the rows are only a forecast. */
    bool is_intent;
    const void *data; /* The kind's own values, in `arena`; neither recorded nor compared. */
    char title[TEXT_MAX];
    int path_start; /* title[path_start, path_end) is a local path; see action_add_path(). */
    int path_end;
    /* The name of the object that the plan creates, as its list names it, or NULL. The plan or the
     * spec owns it. It is neither recorded nor compared. */
    const char *created;
    struct action_detail details[ACTION_MAX_DETAILS];
    int detail_count;
    /* See consequences.h. These members are neither recorded nor compared. */
    struct effect *effects; /* A list in `arena`, the latest first. */
    struct action_detail consequences[ACTION_MAX_CONSEQUENCES];
    int consequence_count;
    struct action_figure figures[ACTION_MAX_FIGURES];
    int figure_count;
    const struct survey_needs *survey; /* Not NULL while the figures await their poll. */
    const char *undo_limit;            /* Follows "possible", as in "for 1 day"; or NULL. */
    /* See rights.h. These members are neither recorded nor compared. */
    struct right *rights; /* All that a possible plan needs, in `arena`. */
    int right_count;
    struct right *unknown_rights; /* In `arena`. Only a request can tell if the user has them. */
    int unknown_right_count;
    bool may_lack_rights; /* The user is known to lack some other right. */
    bool is_unauthorized; /* Only a missing right makes the plan impossible. */
    /* Identifies the target (for example by topic id), to detect that it was recreated between the
     * preview and execution. It is not displayed. */
    char fingerprint[TEXT_MAX];
    char notice[TEXT_MAX]; /* A warning, or the reason why the plan cannot run; may be empty. */
    /* The topic name, group id or broker id that the operator must type to confirm a destructive
     * action. Empty for other actions. */
    char confirm_name[TEXT_MAX];
    /* The request types that the plan needs, with one bit per enum action_phase value. */
    unsigned phases;
    /* The planned changes, one per partition or resource; allocated in `arena`. */
    struct action_row *rows;
    int row_count;
    /* The indexes of the rows that the preview lists, in its order, or NULL for all rows in theirs.
     * The engine sorts the rows that move replicas or leaders, the busiest first. */
    int *listed;
    int listed_count;
    struct action_omission *omissions; /* Allocated in `arena`. */
    int omission_count;
    /* The number of planned changes that still need to be sent to the cluster. */
    int change_count;
    /* If true, a successful response is not enough: the action completes only once the change
     * appears in the cluster metadata. */
    bool needs_verification;
    bool exact_replicas; /* The operator chose the replicas, so in-sync ones may be removed. */
    bool unclean;        /* The election type is UNCLEAN. */
    bool skips_handover; /* leader_moves_review() sets this and the next two. */
    bool may_hand_over;
    bool has_early_acks; /* A leader that it replaces may answer acks=1 before the commit. */
    bool may_shrink_isr; /* A handover is expected to remove a slow follower from the ISR. */
    bool copies_data;    /* The plan adds replicas, whose data can take a long time to copy. */
    int batch_rows; /* The number of partitions to change at a time; 0 selects ACTION_BATCH_ROWS. */
    struct broker_load *loads; /* The data of the preview's chart, or NULL; allocated in `arena`. */
    int load_count;
    bool has_traffic; /* The loads include bytes per second, and the chart shows those. */
    struct arena arena;
};

/* Returns true if the plan both reassigns partitions and changes other objects. Each of its batches
 * has only one of the two types of row. */
bool action_plan_is_mixed(const struct action_plan *plan);
/* Returns true if applying the planned change `row` requires an admin request of type `phase`. */
bool action_row_needs(const struct action_plan *plan, const struct action_row *row,
                      enum action_phase phase);
/* Returns true if the planned change `row` has any effect: it is neither skipped nor a no-op. */
bool action_row_changes(const struct action_plan *plan, const struct action_row *row);
/* Returns the assignment that the row has after the request of type `phase`. */
struct action_brokers action_row_assignment(const struct action_row *row, enum action_phase phase);
bool action_brokers_equal(struct action_brokers a, struct action_brokers b);
bool action_brokers_contain(struct action_brokers b, int32_t broker);
/* Returns true if the planned change `row` creates a replica on `broker`. */
bool action_row_adds(const struct action_row *row, int32_t broker);
/* These return the number of replicas that `row` creates, and their total size as far as known. */
int action_row_copies(const struct action_row *row);
int64_t action_row_copy_bytes(const struct action_row *row);

/* Counts the consecutive entries of plan->rows, from index `first`, that belong to the same
 * topic. */
int action_rows_of_topic(const struct action_plan *plan, int first);

/* The subset of an action's partitions that is sent in one admin request. `phase` is the request
 * type. The partitions are plan.rows[from] up to, but excluding, plan.rows[to]. */
struct action_batch {
    enum action_phase phase;
    int from;
    int to;
};
/* Declares `row` as a pointer to each row of the batch in turn. */
#define FOR_EACH_BATCH_ROW(row, plan, batch)                                                       \
    FOR_EACH_MUTABLE(row, (plan)->rows + (batch).from, (batch).to - (batch).from)
