/* The objects that views show. A view declares their kinds, and an action the kinds that it applies
 * to (console/core/ui/row_actions.h), so neither names the other. */
#pragma once

#include "console/core/term/table.h"

struct view;
struct view_target;

/* Each kind is one bit, so that an action can list several. The comments give the object's name and
 * number where they are not simply its name. */
enum object_kind {
    OBJECT_NONE = 0,
    OBJECT_SCREEN = 1 << 0, /* Every view has this object. */
    OBJECT_CLUSTER = 1 << 1,
    OBJECT_CONTEXT = 1 << 2,
    OBJECT_BROKER = 1 << 3,        /* "", id */
    OBJECT_QUORUM_NODE = 1 << 4,   /* "", id */
    OBJECT_DIRECTORY = 1 << 5,     /* path, broker */
    OBJECT_REPLICA = 1 << 6,       /* topic, partition */
    OBJECT_PARTITION = 1 << 7,     /* topic, partition */
    OBJECT_RECORD = 1 << 8,        /* topic, partition */
    OBJECT_RECORD_LIST = 1 << 9,   /* topic, partition or ANY_PARTITION */
    OBJECT_DRAFT_RECORD = 1 << 10, /* Likewise. */
    OBJECT_GOAL = 1 << 11,         /* trigger, broker or MODEL_NO_BROKER */
    OBJECT_TOPIC = 1 << 12,
    OBJECT_BACKUP = 1 << 13,
    OBJECT_DAMAGE = 1 << 14,
    OBJECT_SET_ASIDE = 1 << 15,
    OBJECT_GROUP = 1 << 16,
    OBJECT_MEMBER = 1 << 17,
    OBJECT_CLIENT = 1 << 18,
    OBJECT_TRANSACTION = 1 << 19,
    OBJECT_SETTING = 1 << 20,
    OBJECT_LOGGER = 1 << 21,
    OBJECT_FEATURE = 1 << 22,
    OBJECT_USER = 1 << 23,
    OBJECT_ACL = 1 << 24,
    OBJECT_QUOTA = 1 << 25,
    OBJECT_POLICY = 1 << 26,
    OBJECT_TOKEN = 1 << 27,
    OBJECT_CONNECTOR = 1 << 28,
    OBJECT_SUBJECT = 1 << 29,
    OBJECT_CHANGE = 1 << 30,
    OBJECT_BROKER_PAIR = 1u << 31 /* description, leader; the row has its pair_totals */
};

/* An object borrows from its view, and is valid until the view is reloaded. */
struct object {
    enum object_kind kind;
    const char *name; /* NULL if no row is selected, or if several are marked. */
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
/* Returns the row's object if it is of this kind, else the view's, else one of OBJECT_NONE. */
struct object object_find(const struct view *v, enum object_kind kind);
/* Returns true if `row` is the object's row, or is marked. */
bool object_includes_row(const struct object *o, const struct row *row);
/* Limits `to` to the object, if a target can name one of its kind. */
void object_limit_target(const struct object *o, struct view_target *to);
/* Returns the object as commands spell it, such as "2", "orders" or "orders-3", without quotes. */
const char *object_spell(struct arena *arena, const struct object *o);
