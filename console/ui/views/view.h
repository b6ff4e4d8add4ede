/* view: a screen of the console: a table of some part of the model, with a way to what lies behind
 * a row.
 *
 * One table of operations per screen (view_ops); an open screen is a struct view, with its own
 * cursor, filter and sort, so that going back finds all as it was. A view knows nothing of the
 * cluster but the snapshot it was last shown, and nothing of the terminal beyond its table. */
#ifndef CONSOLE_UI_VIEWS_VIEW_H
#define CONSOLE_UI_VIEWS_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "console/model/model.h"
#include "console/cluster/record_page.h"
#include "console/term/table.h"

enum view_id {
    VIEW_OVERVIEW, /* the first are the screens with a digit and a name */
    VIEW_BROKERS,
    VIEW_TOPICS,
    VIEW_PARTITIONS,
    VIEW_GROUPS,
    VIEW_QUORUM,
    VIEW_EVENTS, /* what has changed since the console began to look */
    VIEW_MOVES,
    VIEW_CONFIGS,
    VIEW_LOG_DIRS, /* from here on without a digit */
    VIEW_GROUP,    /* one group's members and offsets; opened from groups */
    VIEW_MESSAGES, /* some records of one partition; opened from partitions */
    VIEW_MESSAGE,  /* one of them, whole */
    VIEW_CONTEXTS, /* other clusters, in no snapshot either */
    VIEW_HELP,
    VIEW_COUNT,
    VIEW_NAMED_COUNT = VIEW_LOG_DIRS + 1
};

/* What part of the cluster a view is about. */
struct view_scope {
    char *topic;       /* NULL = all; owned by the view */
    int32_t partition; /* of messages */
    int64_t offset;    /* of one message */
    char *group;
    int32_t broker;              /* MODEL_NO_BROKER = all */
    enum model_reason_id reason; /* only what it counts; MODEL_REASON_NONE = all */
};

/* One cluster of console.ini, as it was found last. */
struct view_context {
    const char *name;
    const char *where;
    const char *why; /* "" */
    enum model_verdict verdict;
    int64_t age_ms; /* MODEL_UNKNOWN: it has told nothing yet */
    bool silent;    /* it does not answer at present */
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
    const struct model *model; /* a reference; NULL before the first snapshot */
    bool hide_internal;
    bool only_wrong;
    const struct view_ops *of; /* of the help: the screen it was asked for on; else NULL */
    void *extra; /* rows that are not in the model; one block, renewed at every load */
    /* Of messages, which are in no snapshot: whoever drives the ui reads them (peek.h). */
    const struct messages *messages; /* a reference; NULL before they are read */
    struct messages_from from;
    bool wants_messages; /* to be read, from there on */
    enum messages_format format;
    const struct view_contexts *contexts; /* borrowed; NULL before they are looked at */
};

/* Where Enter leads. The names are borrowed. */
struct view_target {
    enum view_id id;
    const char *topic;
    int32_t partition;
    int64_t offset;
    const struct messages *messages; /* borrowed; NULL = to be read */
    struct messages_from from;
    const char *group;
    int32_t broker;
    enum model_reason_id reason;
};

/* Whose preferred leaders `e` elects. */
enum view_elects {
    VIEW_ELECTS_NONE,
    VIEW_ELECTS_PARTITION, /* the row's, {topic, partition}; whose replicas `m` moves, too */
    VIEW_ELECTS_TOPIC,     /* {topic, 0} */
    VIEW_ELECTS_BROKER,    /* {"", broker}: where it is the first replica */
    VIEW_ELECTS_ALL
};

struct view_ops {
    const char *name;
    const struct column *columns;
    int column_count;
    unsigned parts;               /* 1u << model_part_id of each part it shows */
    enum model_part_id rows_from; /* the part that tells which rows there are */
    bool row_partitions;          /* its rows' ids are {topic, partition} */
    bool row_groups;              /* its rows' ids are {group, 0} */
    enum view_elects elects;
    bool describes; /* its rows are topics, or partitions, or brokers, whose settings `d` shows */
    bool deletes;   /* what the row is about may be deleted, or forgotten */
    bool peeks;     /* it shows records, as text, JSON or hex */
    bool resets;    /* its rows are groups, or of one group, whose offsets may be reset */
    /* Adds the rows between table_begin and table_end. v->model is not NULL unless the view has no
     * parts. */
    void (*load)(struct view *v);
    bool (*wrong)(const struct row *row); /* NULL = nothing ever is */
    /* False: nothing lies behind the row. May be NULL. */
    bool (*open)(const struct view *v, const struct row *row, struct view_target *to);
    /* Lines above the table: fills `line` number `index`, false when there is none. May be NULL. */
    bool (*head)(const struct view *v, int index, struct cell *line);
};

extern const struct view_ops view_overview;
extern const struct view_ops view_brokers;
extern const struct view_ops view_topics;
extern const struct view_ops view_partitions;
extern const struct view_ops view_groups;
extern const struct view_ops view_quorum;
extern const struct view_ops view_events;
extern const struct view_ops view_moves;
extern const struct view_ops view_configs;
extern const struct view_ops view_log_dirs;
extern const struct view_ops view_group;
extern const struct view_ops view_messages;
extern const struct view_ops view_message;
extern const struct view_ops view_contexts;
extern const struct view_ops view_help;

const struct view_ops *view_ops_of(enum view_id id);
/* What the key asks for can be done on this screen. */
bool view_takes(const struct view_ops *ops, enum request request);
/* ... and not on every other. */
bool view_is_special(enum request request);
/* "ListOffsets (DESCRIBE of topics)": what is asked for a part, and the rights that takes. */
const char *view_part_needs(enum model_part_id part);
/* "overview", "brokers", ...; false when no named screen has that name. */
bool view_by_name(const char *name, enum view_id *id);
/* "group", "messages", which are of one object that must be named too, and "contexts". */
bool view_of_one(const char *name, enum view_id *id);

/* `to` says which screen and of what; its names are copied. */
struct view *view_new(const struct view_target *to);
void view_free(struct view *v); /* NULL is allowed */
/* Shows another snapshot (takes its own reference), keeping cursor, filter and sort. */
void view_show(struct view *v, const struct model *m);
/* Another screen covers it: lets go of the snapshot, and keeps the rest, until view_show. */
void view_rest(struct view *v);
/* Loads the rows anew, after a change of hide_internal, only_wrong or format. */
void view_reload(struct view *v);
/* Takes its own reference, if they are what the view is about; else does nothing. */
void view_take_messages(struct view *v, const struct messages *m);
/* "partitions of orders". */
char *view_title(const struct view *v, char out[TEXT_MAX]);

/* Appends "@53s" to what was read that long before the newest answer: who told it has stopped
 * answering. False: it is as new as the rest, and nothing is appended. */
bool view_add_age(struct cell *c, int64_t read_ms, const struct model *m);
/* For value functions of partitions and for partitions elsewhere. */
const char *view_trend_mark(enum model_trend trend); /* "" when steady */
enum style view_progress_style(enum model_progress progress);
enum style view_severity_style(enum model_verdict severity);
const char *view_fault_name(enum model_fault fault);
enum style view_fault_style(enum model_fault fault);
/* A view_ops.open function that opens the partitions of the topic named by the row id. */
bool view_open_topic(const struct view *v, const struct row *row, struct view_target *to);

#endif
