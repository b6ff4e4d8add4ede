/* What a view needs from the poller, and how a shell command or an export prints it. */
#pragma once

#include "console/core/app/options.h"
#include "console/core/poller/poller.h"
#include "console/core/text/gaps.h"
#include "console/core/views/view.h"

/* The argument of the `poll` operations, which add to `scope`. */
struct view_poll {
    const struct view_target *target;
    const struct view *screen;       /* The open view, or NULL in a shell command. */
    const struct options *shell;     /* NULL on the screen. */
    const struct target *connection; /* NULL if the console has none. */
    struct poll_scope *scope;
    struct err_text error; /* Any text ends a shell command as a usage error. */
};

/* The type of view_ops.listing. Each operation may be NULL. */
struct listing {
    unsigned needs;       /* Of enum gap_need: what else a complete listing needs, besides parts. */
    unsigned shell_parts; /* A shell command polls these too, but does not fail without them. */
    bool polls_topic_settings;
    bool polls_broker_settings;
    bool polls_restart_safety; /* Only on the screen. */
    bool shows_group_status;   /* A shell command samples until each group has one. */
    bool polls_only_topic;     /* If a shell command names a topic, it needs no others. */
    bool works_without_brokers;
    void (*poll)(struct view_poll *p);
    /* Removes from `scope` what the view does not need of this snapshot. */
    void (*narrow_gaps)(const struct model *m, struct gap_scope *scope);

    /* In a shell command: reads what no snapshot has into the view, before it is loaded. */
    void (*read)(struct view *v, const struct options *o);
    /* Replaces print_view_table() as the text that a shell command prints. */
    void (*print)(struct view *v, FILE *to);

    /* Returns the view's JSON, if that is not the array of its rows. The rows may not be loaded. */
    struct json_t *(*json)(const struct view *v);
    /* With `json`, a row of CSV has these fields, or if NULL, whatever keys the rows have. */
    const struct field_table *csv_fields;
    /* The keys of the arrays in that JSON, or in its only element, that are the rows of CSV. */
    const char *csv_lists[2];
    /* Replaces the export of the screen. Returns a remark on what it has written, or "". */
    const char *(*export)(struct view *v, enum output_format format, FILE *to);
};

#define LISTING(...) .listing = (&(const struct listing){__VA_ARGS__})

/* The remark on an export that has more than the screen shows. */
#define LISTING_UNFILTERED " (all fields, unfiltered)"

/* Never returns NULL. */
const struct listing *listing_of(const struct view_ops *ops);
/* Adds what the view and its extensions need, besides their parts, to p->scope. */
void listing_add_to_scope(struct view_poll *p);
/* Returns what the view lacks. `more_parts` are the categories that are printed along with it. */
struct gaps listing_find_gaps(const struct model *m, const struct view_target *target,
                              unsigned more_parts);
/* Prints the line that ends an incomplete table, or nothing. */
void listing_print_footer(const struct gaps *gaps, FILE *to);
