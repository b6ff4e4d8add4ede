/* A view is one screen of the console: a table over part of a cluster snapshot.
 *
 * struct view_ops defines each kind of view. struct view is an open instance with its own cursor,
 * filter and sort order, which are preserved while another view covers it. Views do no I/O. */
#ifndef CONSOLE_UI_VIEWS_VIEW_H
#define CONSOLE_UI_VIEWS_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "console/model/clients.h"
#include "console/model/throughput.h"
#include "console/records/format.h"
#include "console/records/key_sample.h"
#include "console/records/record_list.h"
#include "console/term/table.h"

enum view_id {
    VIEW_OVERVIEW, /* The views up to VIEW_LOG_DIRS are cluster-wide and have a tab. */
    VIEW_BROKERS,
    VIEW_TOPICS,
    VIEW_PARTITIONS,
    VIEW_GROUPS,
    VIEW_QUORUM,
    VIEW_EVENTS, /* Changes observed since the console started. */
    VIEW_REASSIGNMENTS,
    VIEW_CLIENTS,
    VIEW_TRANSACTIONS,
    VIEW_USERS, /* The Security tab's lists, starting in the order of enum security_kind. */
    VIEW_ACLS,
    VIEW_QUOTAS,
    VIEW_TOKENS,
    VIEW_CERTIFICATES,
    VIEW_CONFIGS,
    VIEW_LOG_DIRS,
    VIEW_GROUP, /* One group's partitions and offsets. The next three show other parts. */
    VIEW_GROUP_MEMBERS,
    VIEW_GROUP_TASKS,
    VIEW_GROUP_TOPOLOGY,
    VIEW_MESSAGES,     /* The records of a topic or partition that match a query. */
    VIEW_MESSAGE,      /* One record in full. */
    VIEW_DRAFT,        /* The preview of a record to produce. */
    VIEW_SCHEMA,       /* The schemas of one record's key and value. */
    VIEW_CONTEXTS,     /* The clusters defined in console.ini. */
    VIEW_EXPLAIN,      /* How the ACLs decide one request. */
    VIEW_TRANSACTION,  /* The partitions of one transaction. */
    VIEW_DIR_REPLICAS, /* The replicas in one log directory. */
    VIEW_DAMAGE,       /* The damaged ranges of all replicas. */
    VIEW_CLIENT,       /* One client's traffic by topic and partition. */
    VIEW_PARTITION,    /* One partition's writers, readers, keys and replicas. */
    VIEW_WHAT_IF,      /* What the loss of a rack or of some nodes would affect. */
    VIEW_CHANGES,      /* The past changes in the journal. */
    VIEW_CHANGE,       /* The objects of one of them. */
    VIEW_LOGGERS,      /* One broker's log levels. */
    VIEW_FEATURES,
    VIEW_HELP,
    VIEW_COUNT,
    VIEW_NAMED_COUNT = VIEW_LOG_DIRS + 1
};

/* Restricts a view to part of the cluster. */
struct view_scope {
    char *topic;       /* Show only this topic, or all topics if NULL. The view owns the string. */
    int32_t partition; /* Used only by VIEW_PARTITION and the message views. */
    char *group;
    char *transaction;
    char *directory;
    char *change; /* The id of a journal entry. */
    char *client; /* A model_client.key. */
    char *rack;   /* The nodes of VIEW_WHAT_IF; see outage_select(). */
    char *nodes;
    char *command;  /* The list or explain command whose result is shown, or NULL. */
    int32_t broker; /* Show only this broker, or all brokers if MODEL_NO_BROKER. */
    /* Show only objects with this health problem; MODEL_REASON_NONE shows all. */
    enum model_reason_id reason;
};

/* The last known state of one cluster from console.ini. */
struct view_context {
    const char *name;
    const char *bootstrap;
    const char *problem; /* The connection error or the worst health problem, or "". */
    enum model_health health;
    int64_t age_ms;   /* Age of the data; MODEL_UNKNOWN before the first response. */
    bool unreachable; /* The cluster is currently unreachable. */
};
struct view_contexts {
    const struct view_context *items;
    int count;
};

struct change_history;

struct view {
    enum view_id id;
    const struct view_ops *ops;
    struct view_scope scope;
    struct table table;
    /* The cluster state that the view displays (reference-counted), or NULL. */
    const struct model *model;
    bool hide_internal;
    bool problems_only;
    /* The type of the previous view, or NULL. The help screen lists that view's shortcuts first. */
    const struct view_ops *opened_from;
    /* Memory that the view's load() function allocates for its table rows; freed on every
     * reload. */
    void *extra;
    struct arena arena;  /* Likewise, for several allocations. */
    const void *summary; /* What load() has prepared in `arena` for head(), or NULL. */
    /* The latest sample of VIEW_PARTITION, or NULL. key_session.h sets it; the view owns it. */
    struct key_summary *keys;
    /* VIEW_MESSAGES holds a reference to a list that record_session.h fills. */
    struct record_list *records;
    struct message *message; /* The record that a view of one record shows and owns. */
    /* For VIEW_SCHEMA. schema_session.h appends the text of one part after the other. */
    struct {
        bool is_requested;
        enum message_part next_part;
        struct bytes text;
    } schema;
    enum record_format format;
    /* The health of each configured cluster, for the cluster list. Not owned; NULL until loaded. */
    const struct view_contexts *contexts;
    struct change_history *history; /* Owned; NULL until view_read_changes() has run. */
    const struct grammar *grammar;  /* The commands that the help view lists; borrowed. */
};

/* Identifies a view to open and the topic, group or broker to show in it. Does not own its
 * strings. */
struct view_target {
    enum view_id id;
    const char *topic;
    int32_t partition;
    /* The list for VIEW_MESSAGES, or NULL for a new one that starts at `from`. */
    struct record_list *records;
    struct position from;
    const struct message *message;
    const char *group;
    const char *transaction;
    const char *directory;
    const char *change;
    const char *client;
    const char *rack;
    const char *nodes;
    const char *command;
    int32_t broker;
    enum model_reason_id reason;
};

/* Which partitions get a preferred leader election when the user presses `e` on a table row. */
enum view_elects {
    VIEW_ELECTS_NONE,
    /* Elect a leader for the selected partition only. Views with this value also support the
     * reassign key (`m`). */
    VIEW_ELECTS_PARTITION,
    VIEW_ELECTS_TOPIC,  /* All partitions of the selected topic. */
    VIEW_ELECTS_BROKER, /* All partitions whose preferred leader is the selected broker. */
    VIEW_ELECTS_ALL
};

/* The client that the quota key limits, or NULL, and the traffic to limit. */
struct view_quota {
    const struct model_client *client;
    enum client_measure measure;
};

struct view_ops {
    const char *name;
    const struct column *columns;
    int column_count;
    /* The table of the rows' items if the view's JSON is an array of them, or NULL. */
    const struct field_table *fields;
    /* The kinds of cluster data to poll for this view, with one bit per enum model_part_id
     * value. */
    unsigned parts;
    /* The kind of cluster data (such as groups or log directories) that the table lists. */
    enum model_part_id rows_from;
    /* True if each table row is a partition, identified by topic name and partition number. */
    bool row_partitions;
    bool row_groups; /* True if each table row is a consumer group, identified by its group id. */
    enum view_elects elects;
    bool has_settings; /* The `d` key shows the settings of the row's topic, group or broker. */
    /* True if the user can delete the selected topic or group, or unregister the selected
     * broker. */
    bool deletes;
    const char *add_command; /* The text with which `+` opens the prompt, or NULL. */
    bool shows_changes;      /* The view displays the journal. */
    bool shows_records;      /* The view displays records. */
    bool resets;             /* The `o` key resets the offsets of the row's group. */
    /* Fills the view's table by calling table_add() for each row. The cluster state v->model is
     * non-NULL, except in views that need no cluster data. */
    void (*load)(struct view *v);
    /* Returns true if the row should be shown in "problems only" mode (the `!` key). May be
     * NULL. */
    bool (*has_problem)(const struct row *row);
    /* Called when the user presses Enter on `row`. Stores the detail view to open in `to`, or
     * returns false if the row has none. This callback may be NULL. */
    bool (*open)(const struct view *v, const struct row *row, struct view_target *to);
    /* Returns the group offset whose status the row shows, or NULL. This callback may be NULL. */
    const struct model_offset *(*group_offset)(const struct view *v, const struct row *row);
    /* Writes line number `index` of the text above the table to `line`, or returns false if there
     * is no such line. This callback may be NULL. */
    bool (*head)(const struct view *v, int index, struct cell *line);
    /* Returns what the quota key limits. `row` is NULL if none is selected. May be NULL. */
    struct view_quota (*quota)(const struct view *v, const struct row *row);
    /* Appends the command with which the reassign key opens the prompt, or returns false if the row
     * has none. May be NULL. */
    bool (*suggest_move)(const struct row *row, char out[TEXT_MAX]);
    /* Draws the view in `area`, in place of the header lines and the table. May be NULL. */
    void (*draw)(struct view *v, struct screen *s, struct area area);
};

#define VIEW_COLUMNS(array) .columns = (array), .column_count = sizeof(array) / sizeof *(array)

/* A view with at least this many rows has space for borders on all sides of its panels. */
enum { VIEW_BOXED_ROWS = 32 };

extern const struct view_ops view_overview;
extern const struct view_ops view_brokers;
extern const struct view_ops view_topics;
extern const struct view_ops view_partitions;
extern const struct view_ops view_groups;
extern const struct view_ops view_quorum;
extern const struct view_ops view_events;
extern const struct view_ops view_reassignments;
extern const struct view_ops view_configs;
extern const struct view_ops view_loggers;
extern const struct view_ops view_features;
extern const struct view_ops view_log_dirs;
extern const struct view_ops view_dir_replicas;
extern const struct view_ops view_damage;
extern const struct view_ops view_group;
extern const struct view_ops view_group_members;
extern const struct view_ops view_group_tasks;
extern const struct view_ops view_group_topology;
extern const struct view_ops view_messages;
extern const struct view_ops view_message;
extern const struct view_ops view_draft;
extern const struct view_ops view_schema;
extern const struct view_ops view_contexts;
extern const struct view_ops view_users;
extern const struct view_ops view_acls;
extern const struct view_ops view_quotas;
extern const struct view_ops view_tokens;
extern const struct view_ops view_certificates;
extern const struct view_ops view_explain;
extern const struct view_ops view_transactions;
extern const struct view_ops view_transaction;
extern const struct view_ops view_clients;
extern const struct view_ops view_client;
extern const struct view_ops view_partition;
extern const struct view_ops view_what_if;
extern const struct view_ops view_changes;
extern const struct view_ops view_change;
extern const struct view_ops view_help;

const struct view_ops *view_ops_of(enum view_id id);
/* Returns true if the key's operation is available in this view. */
bool view_supports_key(const struct view_ops *ops, enum input input);
/* Returns true if the keyboard shortcut `input` works only in some views, rather than
 * everywhere. */
bool view_is_specific_key(enum input input);
/* Returns text for the manual page that names the Kafka APIs and ACLs needed to fetch one kind of
 * cluster data. */
const char *view_required_acls(enum model_part_id part);
/* Returns true for the views of one group, from VIEW_GROUP to VIEW_GROUP_TOPOLOGY. */
bool view_is_of_group(enum view_id id);
/* Finds a cluster-wide view, such as "brokers", by name. Returns false if there is none. */
bool view_by_name(const char *name, enum view_id *id);
enum view_id view_id_of(const struct view_ops *ops);

/* Creates the view described by `to`, copying its strings. Free it with view_free. */
struct view *view_new(const struct view_target *to);
void view_free(struct view *v); /* Accepts NULL. */
/* Refills the view from cluster state `m`, keeping the cursor, filter and sort order. The view
 * takes its own reference to `m`. */
void view_show(struct view *v, const struct model *m);
/* Releases a view's cluster data and table rows while another view is open on top of it. The next
 * view_show() reloads them. */
void view_release_snapshot(struct view *v);
/* Reloads the rows after a change to hide_internal, problems_only or format. */
void view_reload(struct view *v);
/* Refills a view of changes from the journal. Only the application calls it, since it reads files.
 */
void view_read_changes(struct view *v);
/* Returns the open transaction that blocks the selected row, or NULL. */
const struct model_transaction *view_blocking_transaction(const struct view *v);
/* Returns the view's key sample, or NULL if there is none or the view shows a recording. */
const struct key_summary *view_key_summary(const struct view *v);
/* Formats the view's title, such as "partitions of orders", and returns `out`. */
char *view_title(const struct view *v, char out[TEXT_MAX]);

/* Appends the age of a stale value, such as " (53s ago)", to its table cell and returns true. A
 * value is stale if it was fetched (at `read_ms`) more than MODEL_UNRESPONSIVE_MS ago. */
bool view_add_age(struct cell *c, int64_t read_ms, const struct model *m);
/* Functions for the columns of several views. */
void view_warn_if_positive(const struct row *row, struct cell *c);
void view_dim_zero(const struct row *row, struct cell *c);
const void *view_row_owner(const struct row *row);
/* Returns a compact copy of a view's column with another rank, so that a panel shows a value
 * exactly as that view does. The column must exist. */
struct column view_column(const struct view_ops *ops, const char *title, int rank);
/* Inserts `count` columns after the one with the title `after`, unless it has done so before. */
void view_insert_columns(struct view *v, const char *after, const struct column *added, int count);
/* Returns an up or down arrow for a growing or shrinking value, or "" for a steady one. */
const char *view_trend_arrow(enum model_trend trend);
/* The problem of a group is a notice in the cluster's health, and has that colour everywhere. */
enum style view_progress_style(enum model_progress progress);
enum style view_severity_style(enum model_health severity);
/* Like view_severity_style, for a cause, whose severity OK means a notice. */
enum style view_cause_style(enum model_health severity);
enum style view_fault_style(enum model_fault fault);
/* Handles Enter on a table row that names a topic, by opening the list of that topic's
 * partitions. */
bool view_open_topic(const struct view *v, const struct row *row, struct view_target *to);
/* Returns the settings that a configs or loggers view shows, or NULL. v->model must be set. */
const struct model_settings *view_find_settings(const struct view *v);

#endif
