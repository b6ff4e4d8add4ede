/* A view is one screen of the console: a table over part of a cluster snapshot.
 *
 * struct view_ops defines each kind of view. struct view is an open instance with its own cursor,
 * filter and sort order, which are preserved while another view covers it. Views do no I/O. */
#pragma once

#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/leader_map.h"
#include "console/core/term/column.h"
#include "console/core/term/table.h"
#include "console/core/views/object.h"
#include "console/features/records/formats/format.h"
#include "console/features/records/scan/key_sample.h"
#include "console/features/records/scan/record_list.h"

/* The id and the operations of each view. */
/* clang-format off */
#define VIEW_TABLE(X) \
    /* The views up to VIEW_LOG_DIRS are cluster-wide and have a tab. */ \
    X(VIEW_OVERVIEW, view_overview) \
    X(VIEW_BROKERS, view_brokers) \
    X(VIEW_TOPICS, view_topics) \
    X(VIEW_PARTITIONS, view_partitions) \
    X(VIEW_GROUPS, view_groups) \
    X(VIEW_QUORUM, view_quorum) \
    X(VIEW_EVENTS, view_events) \
    X(VIEW_REASSIGNMENTS, view_reassignments) \
    X(VIEW_CLIENTS, view_clients) \
    X(VIEW_TRANSACTIONS, view_transactions) \
    /* The Security tab's lists. */ \
    X(VIEW_USERS, view_users) \
    X(VIEW_ACLS, view_acls) \
    X(VIEW_LIMITS, view_limits) /* Quotas and policy rules. */ \
    X(VIEW_EXPIRY, view_expiry) /* Certificates and delegation tokens. */ \
    X(VIEW_CONNECTORS, view_connectors) \
    X(VIEW_CONFIGS, view_configs) /* Settings, with log levels or feature levels. */ \
    X(VIEW_LOG_DIRS, view_log_dirs) \
    /* One group's partitions and offsets. The next three show other parts. */ \
    X(VIEW_GROUP, view_group) \
    X(VIEW_GROUP_MEMBERS, view_group_members) \
    X(VIEW_GROUP_TASKS, view_group_tasks) \
    X(VIEW_GROUP_TOPOLOGY, view_group_topology) \
    X(VIEW_MESSAGES, view_messages) /* The records of a topic or partition that match a query. */ \
    X(VIEW_MESSAGE, view_message) /* One record in full, which may be a draft. */ \
    X(VIEW_SUBJECTS, view_subjects) /* The registry's subjects, or the versions of one. */ \
    X(VIEW_SCHEMA, view_schema) /* A version's text, its changes, or a verdict on a file. */ \
    X(VIEW_CONTEXTS, view_contexts) /* The clusters defined in console.ini. */ \
    X(VIEW_TRANSACTION, view_transaction) /* The partitions of one transaction. */ \
    X(VIEW_DIR_REPLICAS, view_dir_replicas) /* The replicas in one log directory. */ \
    X(VIEW_DAMAGE, view_damage) /* The damaged ranges of all replicas. */ \
    X(VIEW_CLIENT, view_client) /* One client's traffic by topic and partition. */ \
    X(VIEW_CLIENT_FAILURES, view_client_failures) \
    X(VIEW_PARTITION, view_partition) /* The writers and readers of a topic or partition. */ \
    X(VIEW_WHAT_IF, view_what_if) /* What the loss of a rack or of some nodes would affect. */ \
    X(VIEW_CHANGES, view_changes) /* The past changes in the change journal. */ \
    X(VIEW_CHANGE, view_change) /* The objects of one of them. */ \
    X(VIEW_INCIDENT, view_incident) /* The events of one row of VIEW_EVENTS. */ \
    X(VIEW_CONNECTOR, view_connector) \
    X(VIEW_CONNECTOR_OFFSETS, view_connector_offsets) \
    X(VIEW_CONNECTOR_PLUGINS, view_connector_plugins) \
    X(VIEW_LEADERS, view_leaders) \
    X(VIEW_LINKS, view_links) \
    X(VIEW_HEALING, view_healing) \
    X(VIEW_SET_ASIDE, view_set_aside) \
    X(VIEW_BACKUPS, view_backups) \
    X(VIEW_HELP, view_help)

enum view_id {
#define X(id, ops) id,
    VIEW_TABLE(X)
#undef X
    VIEW_COUNT,
    VIEW_NAMED_COUNT = VIEW_LOG_DIRS + 1
};
/* clang-format on */

enum event_rows { EVENT_ROWS_INCIDENTS, EVENT_ROWS_EVENTS, EVENT_ROWS_BOTH };

/* One kind of row in a view that shows several together, such as the quotas among the limits. A
 * command names it to see only these rows, and a shell then prints them with columns of their own.
 * The members are as in struct view_ops. */
struct view_section {
    const char *name;
    enum object_kind rows;
    const struct column *columns;
    int column_count;
    const struct field_table *fields;
    unsigned parts;
    enum model_part_id rows_from;
};

extern const struct view_section section_quotas, section_policies, section_tokens,
    section_certificates, section_loggers, section_features, section_mirrors;

/* Identifies a view and the part of the cluster that it shows. Does not own its strings. */
struct view_target {
    enum view_id id;
    const char *topic; /* Show only this topic, or all topics if NULL. */
    int32_t partition; /* Used only by VIEW_PARTITION, VIEW_EVENTS and the message views. */
    const char *group;
    const char *transaction;
    const char *connector;
    const char *directory;
    const char *change; /* The id of a change entry. */
    const char *client; /* A model_client.key. */
    const char *rack;   /* The nodes of VIEW_WHAT_IF; see outage_select(). */
    const char *nodes;
    const char *command; /* The list or explain command whose result is shown, or NULL. */
    int32_t broker;      /* Show only this broker, or all brokers if MODEL_NO_BROKER. */
    const struct view_section *section; /* Show only these rows, or all if NULL. */
    bool is_leader_only; /* Of its partitions, show only those that the broker leads. */
    /* Show only objects with this health problem; MODEL_REASON_NONE shows all. */
    enum model_reason_id reason;
    bool has_pair; /* Show only the partitions of `pair`. */
    struct broker_pair pair;
    /* The list for VIEW_MESSAGES, or NULL for a new one that starts at `from`. */
    struct record_list *records;
    struct position from;
    const struct message *message;
    bool shows_schemas; /* VIEW_MESSAGE starts with the schemas of the key and the value. */
    bool is_draft;      /* VIEW_MESSAGE previews a record to produce. */
    const char *subject;
    bool shows_diff;      /* VIEW_SCHEMA shows what the version has changed. */
    int64_t version;      /* Of the subject; 0 is the latest. */
    int64_t base_version; /* With `has_base`, a diff starts here, and not one version earlier. */
    bool has_base;
    const char *const *words; /* The pattern of topic list, or the files of schema check. */
    int word_count;
    struct {
        int64_t from_ms; /* These Unix times are inclusive. 0 means no limit. */
        int64_t to_ms;
        const char *user; /* A name, a principal or "*", or NULL for the cluster's events. */
        enum event_rows rows;
        int64_t id; /* VIEW_INCIDENT shows the incident of this event. */
    } events;
};

/* A target that is not limited to one broker: the view, and any other members by name. */
#define VIEW_TARGET(...) ((struct view_target){.broker = MODEL_NO_BROKER, .id = __VA_ARGS__})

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

struct change_list;

struct view {
    enum view_id id;
    const struct view_ops *ops;
    struct view_target scope;
    struct arena scope_arena; /* Holds the strings of `scope`. */
    struct table table;
    struct row_order *pane_order; /* Owned. Drawing updates it; see view_new_pane(). */
    /* The cluster state that the view displays (reference-counted), or NULL. */
    const struct model *model;
    bool hide_internal;
    bool problems_only;
    bool is_on_screen; /* False if a shell command prints the view. */
    /* For the help: the keys that do not apply to the view from which it was opened. */
    bool is_key_dimmed[INPUT_COUNT];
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
    /* The hash for the key of a draft, or NULL. record_session.h sets it; the view owns it. */
    struct partitioner_choice *partitioner;
    /* For scope.shows_schemas. schema_session.h appends the text of one part after the other. */
    struct {
        bool is_requested;
        enum message_part next_part;
        struct bytes text;
    } schema;
    struct {
        bool is_enlarged; /* The chart shows one series in place of the strip. */
        int series;       /* An enum series_kind. */
        int64_t span_ms;  /* The chart's time; 0 until the operator chooses one. */
        int64_t from_ms;  /* The chart and the events omit what precedes this Unix time. */
        struct marks known_problems;
    } overview; /* Of VIEW_OVERVIEW. */
    enum record_format format;
    struct registry_reader *registry; /* Borrowed; NULL until registry_session.h sets it. */
    /* The health of each configured cluster, for the cluster list. Not owned; NULL until loaded. */
    const struct view_contexts *contexts;
    struct change_list *changes;   /* Owned; NULL until view_read_changes() has run. */
    const struct grammar *grammar; /* The commands that the help view lists; borrowed. */
};

/* Where the rows of a view come from. The application supplies each source. */
enum view_source {
    SOURCE_SNAPSHOT,
    SOURCE_HISTORY,  /* The snapshot's events, for the range in view_target.events. */
    SOURCE_RECORDS,  /* view.records or view.message */
    SOURCE_REGISTRY, /* view.registry */
    SOURCE_CHANGES,  /* view.changes */
    SOURCE_CONTEXTS, /* view.contexts */
    SOURCE_GRAMMAR   /* view.grammar and the key table; the rows depend on the filter. */
};

/* What the pane below the table shows. */
enum view_pane {
    PANE_NONE,
    PANE_OPENED_VIEW, /* The view that Enter opens. It needs only data that is polled already. */
    PANE_FULL_VALUE,  /* The second column, if the table truncates it. */
    PANE_BROKER_LIST, /* It takes the rows that `details` leaves. */
    PANE_BROKER,
    PANE_GROUP,
    PANE_RECORD,
    PANE_REPLICAS,
    PANE_ACCESS,
    PANE_PARTITION /* The keys and replicas of the view's own partition. */
};

/* A value of a connector that a row shows, and the verb of the command that sets it. */
struct view_assignment {
    const char *verb;
    const char *name;
    const char *value;
};

/* The client that a new quota would limit, or NULL, and the traffic to limit. */
struct view_quota {
    const struct model_client *client;
    enum client_measure measure;
};

/* The lines of text above a view's table. */
enum { VIEW_MAX_HEAD_LINES = 16 };
struct view_head {
    struct cell lines[VIEW_MAX_HEAD_LINES];
    int count;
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
    /* Those of a section that many clusters lack. Only the view itself reports their absence. */
    unsigned optional_parts;
    /* The kind of cluster data (such as groups or log directories) that the table lists. */
    enum model_part_id rows_from;
    enum view_source source;
    enum object_kind rows;   /* The kind of object that the id of each row names. */
    enum object_kind object; /* The kind of the one object that the whole view describes. */
    /* Corrects the kind, name and number of o->row's object where rows are mixed. May be NULL. */
    void (*identify_row)(struct object *o);
    /* The tab to which the view belongs. By default it is that from which the view was opened. */
    enum view_id tab;
    enum view_pane pane;
    /* Fills the view's table by calling table_add() for each row. The cluster state v->model is
     * non-NULL, except in views that need no cluster data. */
    void (*load)(struct view *v);
    /* Asks v->registry for the details of a visible row. May be NULL. */
    void (*request_row)(struct view *v, const struct row *row);
    /* Returns true if the row should be shown in "problems only" mode (the `!` key). May be
     * NULL. */
    bool (*has_problem)(const struct row *row);
    /* That mode also shows every object of this kind that a health line names. */
    enum cause_object_kind cause_kind;
    row_rank_function *rank; /* Orders the rows if view.is_on_screen is set. May be NULL. */
    /* The view that Enter opens for the object that the row's id names. The default is none. */
    enum view_id opens;
    /* Replaces `opens` if the view depends on the row; see view_open_row(). May be NULL. */
    bool (*open)(const struct view *v, const struct row *row, struct view_target *to);
    /* Returns the group offset whose status the row shows, or NULL. This callback may be NULL. */
    const struct model_offset *(*group_offset)(const struct view *v, const struct row *row);
    /* Adds the lines above the table to `h`. May be NULL. */
    void (*head)(const struct view *v, struct view_head *h);
    /* Adds a title and lines about a row or, if that is NULL, about the whole view. May be NULL. */
    void (*details)(const struct view *v, const struct row *row, struct view_head *h);
    int detail_rows; /* If set, only the screen shows details: those of a row, in this height. */
    /* Returns what a new quota would limit. A view needs it if it has an OBJECT_CLIENT. */
    struct view_quota (*quota)(const struct view *v, const struct row *row);
    /* Appends the brokers to which the row's partition should move, or returns false. May be NULL.
     */
    bool (*suggest_replicas)(const struct row *row, char out[TEXT_MAX]);
    /* Fills `out` if the row shows a value that can be edited. May be NULL. */
    void (*find_assignment)(const struct view *v, const struct row *row,
                            struct view_assignment *out);
    /* Validates the words of the view's command and joins them into `line`, of SECURITY_LINE_BYTES,
     * or returns false and sets `text`. If it is NULL, the first argument names an object. */
    bool (*join_command)(const char *const words[], int count, char *line, struct err_text *text);
    /* Returns the exit status of a command that has printed the loaded view. May be NULL. */
    int (*exit_status)(const struct view *v);
    /* Returns true if it has handled a key that moves the cursor. May be NULL. */
    bool (*move_cursor)(struct view *v, int key);
    /* Draws the view in `area`, in place of the header lines and the table. May be NULL. */
    void (*draw)(struct view *v, struct screen *s, struct area area);
};

#define VIEW_COLUMNS(array) .columns = (array), .column_count = sizeof(array) / sizeof *(array)

/* A view with at least this many rows has space for borders on all sides of its panels. */
enum { VIEW_BOXED_ROWS = 32 };

#define X(id, ops) extern const struct view_ops ops;
VIEW_TABLE(X)
#undef X

const struct view_ops *view_ops_of(enum view_id id);
/* Finds a cluster-wide view, such as "brokers", by name. Returns false if there is none. */
bool view_by_name(const char *name, enum view_id *id);
enum view_id view_id_of(const struct view_ops *ops);

/* These return the target's section, or else the same members of its whole view. */
struct view_section view_find_section(const struct view_ops *ops, const struct view_target *t);
struct view_section view_target_section(const struct view_target *t);
/* Returns true if the view shows the rows of this section. */
bool view_shows_section(const struct view *v, const struct view_section *section);
/* Returns true if the target is limited to one partition of its topic. */
bool view_target_has_partition(const struct view_ops *ops, const struct view_target *t);

/* Creates the view described by `to`, copying its strings. Free it with view_free. */
struct view *view_new(const struct view_target *to);
/* Here and below, `ops` are those of to->id. */
struct view *view_new_with_ops(const struct view_ops *ops, const struct view_target *to);
/* Creates and loads a view for one frame below `parent`, which keeps the order of its rows. */
struct view *view_new_pane(const struct view *parent, const struct view_ops *ops,
                           const struct view_target *to);
void view_free(struct view *v); /* Accepts NULL. */
/* Refills the view from cluster state `m`, keeping the cursor, filter and sort order. The view
 * takes its own reference to `m`. */
void view_show(struct view *v, const struct model *m);
/* Releases a view's cluster data and table rows while another view is open on top of it. The next
 * view_show() reloads them. */
void view_release_snapshot(struct view *v);
/* Reloads the rows after a change to hide_internal, problems_only or format. */
void view_reload(struct view *v);
/* Like table_filter(), and reloads the help, whose rows depend on its filter. */
enum err view_filter(struct view *v, const char *expression, struct err_text *text);
/* Refills a view of changes from the change journal. Only the application calls it, since it reads
 * files. */
void view_read_changes(struct view *v);
/* Returns the open transaction that blocks the selected row, or NULL. */
const struct model_transaction *view_blocking_transaction(const struct view *v);
/* Returns the view's key sample, or NULL if there is none or the view shows a recording. */
const struct key_summary *view_key_summary(const struct view *v);
/* Formats the view's title, such as "partitions of orders", and returns `out`. */
char *view_title(const struct view *v, char out[TEXT_MAX]);

struct view_head view_head_of(const struct view *v);
struct view_head view_details_of(const struct view *v, const struct row *row);
/* Adds a line and returns its empty text, which has TEXT_MAX bytes. */
char *view_head_line(struct view_head *h, enum style style);
#define HEAD_LINE(h, style, ...) text_add(view_head_line(h, style), __VA_ARGS__)
/* Adds a line, unless `text` is NULL or empty. */
void view_head_text(struct view_head *h, enum style style, const char *text);

/* Appends the age of a stale value, such as " (53s ago)", to its table cell and returns true. A
 * value is stale if it was fetched (at `read_ms`) more than MODEL_UNRESPONSIVE_MS ago. */
bool view_add_age(struct cell *c, int64_t read_ms, const struct model *m);
/* Makes `c` the sparkline of the group's backlog (totals_group_backlog), unless it is idle. */
void view_show_backlog_trend(struct cell *c, const struct model_group *g);
/* Functions for the columns of several views. */
void view_warn_if_positive(const struct row *row, struct cell *c);
void view_dim_zero(const struct row *row, struct cell *c);
void view_show_name(const struct row *row, struct cell *c); /* The name in the row's id. */
const void *view_row_owner(const struct row *row);
/* Returns a compact copy of a view's column with another rank, so that a panel shows a value
 * exactly as that view does. The column must exist. */
struct column view_column(const struct view_ops *ops, const char *title, int rank);
/* Inserts `count` columns after the title `after`, or first if that is NULL, unless the view has
 * them. */
void view_insert_columns(struct view *v, const char *after, const struct column *added, int count);
/* Returns an up or down arrow for a growing or shrinking value, or "" for a steady one. */
const char *view_trend_arrow(enum model_trend trend);
/* The problem of a group is a notice in the cluster's health, and has that colour everywhere. */
enum style view_progress_style(enum model_progress progress);
enum style view_severity_style(enum model_health severity);
/* Like view_severity_style, for a cause, whose severity OK means a notice. */
enum style view_cause_style(enum model_health severity);
enum style view_fault_style(enum model_fault fault);
bool view_opens_rows(const struct view *v);
/* Stores the view that Enter opens on `row` in `to`, or returns false if the row has none. */
bool view_open_row(const struct view *v, const struct row *row, struct view_target *to);
/* Returns the settings that a configs or loggers view shows, or NULL. v->model must be set. */
const struct model_settings *view_find_settings(const struct view *v);
