/* The objects that views show. A view declares their kinds, and a row of the menu the kinds that it
 * applies to (console/core/ui/row_actions.h), so neither names the other. */
#pragma once

#include "console/core/term/table.h"

struct view;
struct view_target;

/* The members of a view_target that hold an object's name and its number. */
enum object_name { NAME_NOWHERE, NAME_TOPIC, NAME_GROUP, NAME_CLIENT, NAME_DIRECTORY, NAME_OWN };
enum object_number { NUMBER_NOWHERE, NUMBER_BROKER, NUMBER_PARTITION };

/* A kind is identified by its address. A feature defines the kinds that only it shows. */
struct object_kind {
    enum object_name name;
    enum object_number number;
    const struct object_kind *base; /* The menu rows of this kind apply too. May be NULL. */
    const char *placeholder;        /* With NAME_OWN: its word in the synopses of commands. */
    /* Returns the name as an argument of a command, if quoting it is not enough. May be NULL. */
    const char *(*format_argument)(struct arena *arena, const char *name);
};

/* Every view has an object_screen. A context is a cluster of console.ini. */
extern const struct object_kind object_screen, object_context;
/* Kafka's data model. A directory is a path and a broker; a replica, a topic and a partition. */
extern const struct object_kind object_cluster, object_broker, object_directory, object_replica,
    object_partition, object_topic, object_group, object_client;
/* Bases of other kinds. An object with settings also has events. */
extern const struct object_kind object_with_settings, object_with_events;

/* An object borrows from its view, and is valid until the view is reloaded. */
struct object {
    const struct object_kind *kind; /* NULL if there is no object. */
    const char *name;               /* NULL if no row is selected, or if several are marked. */
    int64_t number;
    const struct view *view;
    const struct row *row; /* NULL for the view's own object, and if `name` is. */
    size_t mark_count;     /* The number of marked rows; 0 for the view's own object. */
};

/* The objects to which keys and the menu apply, in the order of their precedence. */
enum object_role { OBJECT_OF_ROW, OBJECT_OF_VIEW, OBJECT_OF_SCREEN, OBJECT_ROLE_COUNT };

/* The object of the row is that of the one marked row, or else of the row under the cursor, unless
 * that row has disappeared since the last key press. */
struct object object_selected(const struct view *v, enum object_role role);
/* Returns the object of one row of the view, as if no row were marked. */
struct object object_of_row(const struct view *v, const struct row *row);
/* Returns the row's object if it is of this kind, else the view's, else one without a kind. */
struct object object_find(const struct view *v, const struct object_kind *kind);
/* Returns true for topics and groups, whose marked rows one command can change or delete. */
bool object_is_changed_in_bulk(const struct object_kind *kind);
/* Returns true if `row` is the object's row, or is marked. */
bool object_includes_row(const struct object *o, const struct row *row);
/* Limits `to` to the object, if a target can name one of its kind. */
void object_limit_target(const struct object *o, struct view_target *to);
/* Returns the object as commands spell it, such as "2", "orders" or "orders-3", without quotes. */
const char *object_spell(struct arena *arena, const struct object *o);
