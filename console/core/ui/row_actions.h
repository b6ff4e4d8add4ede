/* What the operator can do with an object. Each feature lists its rows in feature.menu. The menu,
 * the keys of objects and their hints all follow from them. */
#pragma once

#include "console/core/ui/ui.h"

struct row_action {
    const struct object_kind *kinds[4]; /* Those that it applies to. */
    const char *label;
    /* A line for the `:` prompt, or NULL. {id} is the object as commands spell it, {name} and
     * {number} are its parts, and {names} lists the marked rows or else the object. {numbers} does
     * that with commas, for the rows without an obstacle. A line without these needs no selected
     * row. A line that ends in a space or "=" opens the prompt, and any other runs at once. The
     * command's row says whether it changes the cluster. */
    const char *line;
    /* Its key, or INPUT_NONE. The row's object gets a key before the view's. If several actions of
     * one object share a key, the first without an obstacle has it. */
    enum input input;
    /* `line`, `format` and `run` handle several marked rows. Without this, a line that changes the
     * cluster is applied to each of them in turn (series.h). */
    bool takes_marks;
    /* Returns why the action is unavailable or would change nothing, or NULL. It receives one row
     * at a time, and the action applies to marked rows if it applies to any of them. May be NULL.
     */
    const char *(*find_obstacle)(const struct object *o);
    /* Returns the line for this object, of which `line` is then only an example. May be NULL. */
    const char *(*format)(struct arena *arena, const struct object *o);
    void (*run)(struct ui *ui, const struct object *o); /* Replaces running `line`. May be NULL. */
    const char *hint;    /* Replaces the key's label in the bottom line; "" omits it. Or NULL. */
    bool needs_barnabas; /* It is absent from a cluster that has only Kafka's APIs. */
    /* Only the overview's menu lists it at once; in the others, typing finds it. */
    bool is_general;
    bool has_several_commands; /* `format` chooses the command, so the menu names none. */
    int position;              /* Among the rows of all features; see console/core/position.h. */
};

#define KINDS(...) {__VA_ARGS__}

/* Returns the rows of all features in the order of the menu. The last row has no label. */
const struct row_action *row_actions_all();
/* Returns what {id} stands for: the object's quoted name, or MARKED_ARGUMENT for several rows. */
const char *row_actions_format_id(struct arena *arena, const struct object *o);
/* Appends a quoted value to a line, unless it does not fit in the prompt, since a part of it could
 * be applied unnoticed. */
const char *row_actions_append_value(struct arena *arena, const char *line, const char *value);
