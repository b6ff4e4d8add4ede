/* The table of what the operator can do with an object. The menu, the keys of objects, their hints
 * and the help all follow from it. */
#pragma once

#include "console/core/ui/ui.h"

struct row_action {
    unsigned kinds; /* The enum object_kind values that it applies to. */
    const char *label;
    /* A line for the `:` prompt, or NULL. {id} is the object as commands spell it, {name} and
     * {number} are its parts, {names} lists the marked rows or else the object, and {user} is its
     * name in the syntax of the security commands. A line without these needs no selected row. A
     * line that ends in a space or "=" opens the prompt, and any other runs at once. The command's
     * row says whether it changes the cluster. */
    const char *line;
    enum input input; /* Its key, or INPUT_NONE. The row's object gets a key before the view's. */
    bool takes_marks; /* It applies to several marked rows. */
    /* Returns why the action is unavailable, or NULL. May be NULL. */
    const char *(*find_obstacle)(const struct object *o);
    /* Returns the line for this object, of which `line` is then only an example. May be NULL. */
    const char *(*format)(struct arena *arena, const struct object *o);
    void (*run)(struct ui *ui, const struct object *o); /* Replaces running `line`. May be NULL. */
    const char *hint;    /* Replaces the key's label in the bottom line. May be NULL. */
    bool needs_barnabas; /* It is absent from a cluster that has only Kafka's APIs. */
    bool
        is_general; /* Only the overview's menu lists it at once; in the others, typing finds it. */
};

/* The menu lists the actions in this order. The last row has no label. */
extern const struct row_action row_actions[];
