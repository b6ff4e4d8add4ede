/* A view is one screen of the console: a table over part of a cluster snapshot.
 *
 * struct view_ops defines each kind of view. struct view is an open instance with its own cursor,
 * filter and sort order, which are preserved while another view covers it. Views do no I/O.
 *
 * A feature lists its views in feature.views. It links to the view of another feature by that
 * view's name, as an operator does at the prompt, and adds to it with a struct view_extension. */
#pragma once

#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/leader_map.h"
#include "console/core/term/column.h"
#include "console/core/term/table.h"
#include "console/core/views/object.h"

struct json_t;
struct ui;
struct view_poll;

enum event_rows { EVENT_ROWS_INCIDENTS, EVENT_ROWS_EVENTS, EVENT_ROWS_BOTH };

/* One kind of row in a view that shows several together, such as the quotas among the limits. A
 * command names it to see only these rows, and a shell then prints them with columns of their own.
 * The members are as in struct view_ops. */
struct view_section {
    const char *name;
    const struct object_kind *rows;
    const struct column *columns;
    int column_count;
    const struct field_table *fields;
    unsigned parts;
    enum model_part_id rows_from;
    unsigned needs; /* As in struct listing. */
};

/* Identifies a view and the part of the cluster that it shows. Does not own its strings. */
struct view_target {
    const struct view_ops *ops;
    const char *topic; /* Show only this topic, or all topics if NULL. */
    int32_t partition; /* Ignored unless view_target_has_partition(). */
    const char *group;
    const char *directory;
    const char *client;  /* A model_client.key. */
    const char *name;    /* An object of a feature's own kind (NAME_OWN), or NULL. */
    int64_t number;      /* A part of that object, as the view defines it. */
    const char *command; /* The list or explain command whose result is shown, or NULL. */
    int32_t broker;      /* Show only this broker, or all brokers if MODEL_NO_BROKER. */
    const struct view_section *section; /* Show only these rows, or all if NULL. */
    bool is_leader_only; /* Of its partitions, show only those that the broker leads. */
    /* Show only objects with this health problem; MODEL_REASON_NONE shows all. */
    enum model_reason_id reason;
    bool has_pair; /* Show only the partitions of `pair`. */
    struct broker_pair pair;
    bool has_offset; /* A view of records starts at `offset`, and not near the end. */
    int64_t offset;
    bool shows_details;       /* A shell command describes the rows, and does not just list them. */
    const void *arguments;    /* For view_ops.create, or NULL. The view does not keep it. */
    const char *const *words; /* Arguments of the command, such as a pattern. */
    int word_count;
    struct {
        int64_t from_ms; /* These Unix times are inclusive. 0 means no limit. */
        int64_t to_ms;
        const char *user; /* A name, a principal or "*", or NULL for the cluster's events. */
        enum event_rows rows;
        int64_t id; /* An event, for the view of its incident. */
    } events;
};

/* A target that is not limited to one broker: the view, and any other members by name. */
#define VIEW_TARGET(...) ((struct view_target){.broker = MODEL_NO_BROKER, .ops = __VA_ARGS__})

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

struct view {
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
    void *state;         /* The view's own data, which outlasts reloads; see view_ops.create. */
    /* The health of each configured cluster, for the cluster list. Not owned; NULL until loaded. */
    const struct view_contexts *contexts;
    const struct grammar *grammar; /* The commands that the help view lists; borrowed. */
};

/* Where the rows of a view come from. The application supplies each source. */
enum view_source {
    SOURCE_SNAPSHOT,
    SOURCE_HISTORY,  /* The snapshot's events, for the range in view_target.events. */
    SOURCE_EXTERNAL, /* A service beside the cluster. A new snapshot does not change the rows. */
    SOURCE_CONTEXTS, /* view.contexts */
    SOURCE_GRAMMAR   /* view.grammar and the key table; the rows depend on the filter. */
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

/* Draws below the table, at the bottom of `body`, and returns the number of rows used. `row` is the
 * selected one, or NULL. pane.h has the common panes. */
typedef int view_pane(const struct view *v, const struct row *row, struct screen *s,
                      struct area body);

struct view_hint {
    const char *key; /* NULL ends a list of hints. */
    const char *label;
};

/* Only `name`, the columns and `load` are required. A *variant* of a view has the same name, and is
 * not listed in feature.views. */
struct view_ops {
    const char *name;
    int position; /* The order in the manual page, where the views without one come last. */
    bool is_kept; /* Its name opens it at the prompt, and it keeps its cursor and filter. */
    const struct column *columns;
    int column_count;
    /* The table of the rows' items if the view's JSON is an array of them, or NULL. */
    const struct field_table *fields;

    /* Its data. */
    enum view_source source;
    /* The kinds of cluster data to poll for this view, with one bit per enum model_part_id
     * value. */
    unsigned parts;
    /* Those of a section that many clusters lack. Only the view itself reports their absence. */
    unsigned optional_parts;
    /* The kind of cluster data (such as groups or log directories) that the table lists. */
    enum model_part_id rows_from;
    const struct listing *listing; /* Its other needs, and its output: app/output/listing.h. */
    const char *playback_refusal;  /* Why it cannot be opened during playback, or NULL. */
    /* Fills the view's table by calling table_add() for each row. The cluster state v->model is
     * non-NULL, except in views that need no cluster data. */
    void (*load)(struct view *v);
    size_t state_size; /* If this is set, view.state starts as so many zero bytes. */
    /* These set view.state up from view_target.arguments, and release what it refers to. */
    void (*create)(struct view *v, const void *arguments);
    void (*destroy)(struct view *v);

    /* Its objects. */
    const struct object_kind *rows;   /* The kind of object that the id of each row names. */
    const struct object_kind *object; /* The kind of the one object that the view describes. */
    /* Corrects the kind, name and number of o->row's object where rows are mixed. */
    void (*identify_row)(struct object *o);
    /* Returns true if the row should be shown in "problems only" mode (the `!` key). */
    bool (*has_problem)(const struct row *row);
    /* That mode also shows every object of this kind that a health line names. */
    enum cause_object_kind cause_kind;
    row_rank_function *rank; /* Orders the rows if view.is_on_screen is set. */
    /* Returns the group offset whose status the row shows, or NULL. */
    const struct model_offset *(*group_offset)(const struct view *v, const struct row *row);
    /* Returns what a new quota would limit. A view needs it if it has an object_client. */
    struct view_quota (*quota)(const struct view *v, const struct row *row);
    /* Appends the brokers to which the row's partition should move, or returns false. */
    bool (*suggest_replicas)(const struct row *row, char out[TEXT_MAX]);

    /* Its links, which are the names of other views. */
    const char *tab;   /* It belongs under that view's tab, and not where it was opened. */
    const char *opens; /* Enter opens that view for the object that the row's id names. */
    /* Replaces `opens` if the view depends on the row; see view_open_row(). */
    bool (*open)(const struct view *v, const struct row *row, struct view_target *to);

    /* Its command. By default, the first argument names an object. */
    /* Reads the arguments after the first, or returns false and sets `text`. */
    bool (*parse)(struct view_target *to, const char *const words[], int count,
                  struct err_text *text);
    /* Validates the words of the view's command and joins them into `line`, of SECURITY_LINE_BYTES,
     * or returns false and sets `text`. */
    bool (*join_command)(const char *const words[], int count, char *line, struct err_text *text);
    /* Fails like command_target_check() if `m` lacks the target's own object. */
    enum err (*check_target)(const struct view_target *t, const struct model *m,
                             struct err_text *text);
    bool is_read_on_demand; /* The screen cannot tell that before the view is open. */
    bool allows_missing_topic;
    bool allows_missing_group;
    /* Returns the exit status of a command that has printed the loaded view. */
    int (*exit_status)(const struct view *v);

    /* Its screen. */
    const char *title;       /* Replaces `name` in the title. */
    const char *name_prefix; /* Precedes view_target.name there, as "of " does. */
    /* Adds the lines above the table to `h`. */
    void (*head)(const struct view *v, struct view_head *h);
    int head_rows; /* The rows that each of them may take, if more than two. */
    /* Returns what to say in place of the rows if there are none, or NULL for the usual text. */
    const char *(*explain_empty)(const struct view *v);
    view_pane *pane;
    /* Replaces `pane`. Adds a title and lines about a row or, if that is NULL, the whole view. */
    void (*details)(const struct view *v, const struct row *row, struct view_head *h);
    int detail_rows; /* If set, only the screen shows details: those of a row, in this height. */
    const char *below_details; /* The view that takes the rows that `details` leaves. */
    /* Draws the view in `area`, in place of the header lines and the table. */
    void (*draw)(struct view *v, struct screen *s, struct area area);
    const struct view_hint *hints; /* These replace the hints of the keys. */
    const char *filter_hint;       /* Replaces the label of the filter key. */
    /* Returns true if it has handled the key, which then does not have its usual effect. */
    bool (*handle_key)(struct ui *ui, struct view *v, int key);
    /* Called before the view is shown, and again when the operator returns to it. */
    void (*enter)(struct ui *ui, struct view *v);
    /* Called after a new snapshot, unless a dialog is about to act on the selected row. */
    void (*select_news)(struct view *v);
};

/* What a feature adds to the view of another. Each operation may be NULL. */
struct view_extension {
    const char *view; /* Its name, or NULL for every view. */
    int position;     /* The extensions of a view are called in this order. */
    /* Called before each load(), to insert columns with view_insert_columns(), unless the table
     * has other columns than the view's own. */
    void (*add_columns)(struct view *v);
    bool (*hides_row)(const struct view *v, const struct row *row);
    void (*head)(const struct view *v, struct view_head *h); /* Follows the view's own lines. */
    view_pane *pane; /* Replaces the view's own pane, unless it uses no rows. */
    /* For a view that calls view_find_problem(): appends the state of the row's object to `out` and
     * returns true, if it has a problem. `out` may be NULL. */
    bool (*find_problem)(const struct row *row, char *out);
    bool affects_idle_rows; /* That problem also occurs in idle objects, which ranking skips. */
    void (*poll)(struct view_poll *p); /* As in struct listing, whose own `poll` follows. */
    void (*extend_json)(const struct view *v, struct json_t *rows);
    int (*exit_status)(const struct view *v);
};

#define VIEW_COLUMNS(array) .columns = (array), .column_count = sizeof(array) / sizeof *(array)

/* A view with at least this many rows has space for borders on all sides of its panels. */
enum { VIEW_BOXED_ROWS = 32 };

extern const struct view_ops view_contexts, view_help; /* The core's own views. */

/* Returns the views of all features in the order of their positions, followed by NULL. The
 * console starts on the first. */
const struct view_ops *const *view_all();
#define FOR_EACH_VIEW(each)                                                                        \
    for (const struct view_ops *const *each##_at = view_all(), *each; (each = *each##_at) != NULL; \
         each##_at++)
/* The view must exist. */
const struct view_ops *view_named(const char *name);
/* Finds a view with `is_kept`, such as "brokers". Returns NULL if there is none. */
const struct view_ops *view_find_kept(const char *name);

/* Returns the view's extensions, followed by NULL. */
const struct view_extension *const *view_extensions_of(const struct view_ops *ops);
/* Loops over those that have `operation`. */
#define FOR_EACH_EXTENSION(x, ops, operation)                                                      \
    for (const struct view_extension *const *x = view_extensions_of(ops); *x != NULL; x++)         \
        if ((*x)->operation != NULL)
/* Returns true if an extension finds a problem with the row. `out` may be NULL; otherwise it
 * receives the state that the last such extension gives. */
bool view_find_problem(const struct view_ops *ops, const struct row *row, bool is_idle, char *out);

/* Returns the target's section, or else the same members of its whole view. */
struct view_section view_target_section(const struct view_target *t);
/* Returns true if the view shows the rows of this section. */
bool view_shows_section(const struct view *v, const struct view_section *section);
/* Returns true if the target is limited to one partition of its topic. */
bool view_target_has_partition(const struct view_target *t);

/* Creates the view described by `to`, copying its strings. Free it with view_free. */
struct view *view_new(const struct view_target *to);
/* Creates and loads a view for one frame below `parent`, which keeps the order of its rows. */
struct view *view_new_pane(const struct view *parent, const struct view_target *to);
void view_free(struct view *v); /* Accepts NULL. */
/* Refills the view from cluster state `m`, keeping the cursor, filter and sort order. The view
 * takes its own reference to `m`. */
void view_show(struct view *v, const struct model *m);
/* Releases a view's cluster data and table rows while another view is open on top of it. The next
 * view_show() reloads them. */
void view_release_snapshot(struct view *v);
/* Reloads the rows after a change to hide_internal, problems_only or state. */
void view_reload(struct view *v);
/* Like table_filter(), and reloads the help, whose rows depend on its filter. */
enum err view_filter(struct view *v, const char *expression, struct err_text *text);
/* Formats the view's title, such as "partitions of orders", and returns `out`. */
char *view_title(const struct view *v, char out[TEXT_MAX]);

struct view_head view_head_of(const struct view *v);
/* Adds the lines that the extensions of the view `ops` would put above `v`. */
void view_extend_head(const struct view_ops *ops, const struct view *v, struct view_head *h);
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
