/* A view is one screen of the console: a table over part of a cluster snapshot.
 *
 * struct view_ops defines each kind of view. struct view is an open instance with its own cursor,
 * filter and sort order, which are preserved while another view covers it. Views do no I/O. */
#ifndef CONSOLE_UI_VIEWS_VIEW_H
#define CONSOLE_UI_VIEWS_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "console/model/model.h"
#include "console/cluster/record_page.h"
#include "console/term/table.h"

enum view_id {
    VIEW_OVERVIEW, /* The first nine views are opened by the keys 1 to 9, or by name. */
    VIEW_BROKERS,
    VIEW_TOPICS,
    VIEW_PARTITIONS,
    VIEW_GROUPS,
    VIEW_QUORUM,
    VIEW_EVENTS, /* Changes observed since the console started. */
    VIEW_REASSIGNMENTS,
    VIEW_CONFIGS,
    VIEW_LOG_DIRS, /* This and the following views have no digit key. */
    VIEW_GROUP,    /* One group's members and offsets. */
    VIEW_MESSAGES, /* A page of records from one partition. */
    VIEW_MESSAGE,  /* One record in full. */
    VIEW_CONTEXTS, /* The clusters defined in console.ini. */
    VIEW_HELP,
    VIEW_COUNT,
    VIEW_NAMED_COUNT = VIEW_LOG_DIRS + 1
};

/* Restricts a view to part of the cluster. */
struct view_scope {
    char *topic;       /* NULL for all topics. Owned by the view. */
    int32_t partition; /* The partition, in the message views. */
    int64_t offset;    /* The record's offset, in VIEW_MESSAGE. */
    char *group;
    int32_t broker; /* MODEL_NO_BROKER for all brokers. */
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

struct view {
    enum view_id id;
    const struct view_ops *ops;
    struct view_scope scope;
    struct table table;
    const struct model *model; /* Reference to the displayed snapshot, or NULL. */
    bool hide_internal;
    bool problems_only;
    /* The view that this one was opened from, whose keys the help lists first. May be NULL. */
    const struct view_ops *opened_from;
    void *extra; /* Storage for rows that are not model objects; freed on every reload. */
    /* Records are not part of a snapshot. The application fetches them (record_loader.h). */
    const struct record_page *messages; /* A reference; NULL until the records arrive. */
    struct record_page_start from;
    bool wants_messages; /* The application should fetch records starting at `from`. */
    enum record_page_format format;
    const struct view_contexts *contexts; /* Borrowed; NULL until the contexts are loaded. */
};

/* Identifies a view to open and its scope. The strings are borrowed. */
struct view_target {
    enum view_id id;
    const char *topic;
    int32_t partition;
    int64_t offset;
    const struct record_page *messages; /* Borrowed; NULL if they must be fetched. */
    struct record_page_start from;
    const char *group;
    int32_t broker;
    enum model_reason_id reason;
};

/* The scope of the preferred leader election that the `e` key starts on a row. */
enum view_elects {
    VIEW_ELECTS_NONE,
    VIEW_ELECTS_PARTITION, /* One partition; row ids are {topic, partition}. Also enables `m`. */
    VIEW_ELECTS_TOPIC,     /* One topic; row ids are {topic, 0}. */
    VIEW_ELECTS_BROKER,    /* Partitions that prefer the broker; row ids are {"", broker}. */
    VIEW_ELECTS_ALL
};

struct view_ops {
    const char *name;
    const struct column *columns;
    int column_count;
    unsigned parts; /* Bit mask (1u << model_part_id) of the data that the view needs. */
    enum model_part_id rows_from; /* The snapshot part that supplies the rows. */
    bool row_partitions;          /* Row ids are {topic, partition}. */
    bool row_groups;              /* Row ids are {group, 0}. */
    enum view_elects elects;
    bool has_settings;  /* The `d` key shows the settings of the row's topic or broker. */
    bool deletes;       /* The row's object can be deleted or unregistered. */
    bool shows_records; /* The view displays records. */
    bool resets;        /* The `o` key resets the offsets of the row's group. */
    /* Adds the rows with table_add. v->model is non-NULL unless `parts` is 0. */
    void (*load)(struct view *v);
    bool (*has_problem)(
        const struct row *row); /* Predicate of the problem filter (`!`); may be NULL. */
    /* Sets `to` to the view that Enter opens, or returns false if there is none. May be NULL. */
    bool (*open)(const struct view *v, const struct row *row, struct view_target *to);
    /* Fills in header line `index`, shown above the table. Returns false after the last. May be
     * NULL. */
    bool (*head)(const struct view *v, int index, struct cell *line);
};

extern const struct view_ops view_overview;
extern const struct view_ops view_brokers;
extern const struct view_ops view_topics;
extern const struct view_ops view_partitions;
extern const struct view_ops view_groups;
extern const struct view_ops view_quorum;
extern const struct view_ops view_events;
extern const struct view_ops view_reassignments;
extern const struct view_ops view_configs;
extern const struct view_ops view_log_dirs;
extern const struct view_ops view_group;
extern const struct view_ops view_messages;
extern const struct view_ops view_message;
extern const struct view_ops view_contexts;
extern const struct view_ops view_help;

const struct view_ops *view_ops_of(enum view_id id);
/* Returns true if the key's operation is available in this view. */
bool view_supports_key(const struct view_ops *ops, enum input input);
/* Returns true if the key's operation is specific to certain views. */
bool view_is_specific_key(enum input input);
/* Names the APIs and ACLs needed to read a snapshot part, for the manual page. */
const char *view_required_acls(enum model_part_id part);
/* Finds a cluster-wide view, such as "brokers", by name. Returns false if there is none. */
bool view_by_name(const char *name, enum view_id *id);
/* Finds the other views that --once accepts: "group", "messages" and "contexts". */
bool view_extra_by_name(const char *name, enum view_id *id);

/* Creates the view described by `to`, copying its strings. Free it with view_free. */
struct view *view_new(const struct view_target *to);
void view_free(struct view *v); /* Accepts NULL. */
/* Displays a snapshot, keeping the cursor, filter and sort order. The view takes its own
 * reference. */
void view_show(struct view *v, const struct model *m);
/* Releases the snapshot and rows of a covered view. The next view_show reloads them. */
void view_release_snapshot(struct view *v);
/* Reloads the rows after a change to hide_internal, problems_only or format. */
void view_reload(struct view *v);
/* Displays fetched records and takes a reference. Ignores them if the view now shows a different
 * partition or start position. */
void view_set_messages(struct view *v, const struct record_page *m);
/* Formats the view's title, such as "partitions of orders", and returns `out`. */
char *view_title(const struct view *v, char out[TEXT_MAX]);

/* If a value read at `read_ms` is stale compared with the snapshot, appends its age ("@53s") to the
 * cell and returns true. */
bool view_add_age(struct cell *c, int64_t read_ms, const struct model *m);
/* Formatting helpers shared by several views. */
const char *view_trend_arrow(enum model_trend trend); /* An arrow, or "" if steady. */
enum style view_progress_style(enum model_progress progress);
enum style view_severity_style(enum model_health severity);
const char *view_fault_name(enum model_fault fault);
enum style view_fault_style(enum model_fault fault);
/* A view_ops.open function that opens the partitions of the topic named by the row id. */
bool view_open_topic(const struct view *v, const struct row *row, struct view_target *to);

#endif
