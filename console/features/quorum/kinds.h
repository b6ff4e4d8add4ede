/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* controller_unregister.c */
extern const struct action_ops action_unregister_controller;

/* quorum_voters.c */
extern const struct action_ops action_add_voter;
extern const struct action_ops action_remove_voter;
/* Stores the argument NODE in spec->broker. */
enum err quorum_voters_set_node(struct action_spec *spec, const char *word, struct err_text *text);

/* The data of action_add_voter and action_remove_voter. */
struct voter_change {
    const char *endpoints; /* NULL to remove the voter. */
    /* The directory that an undo must add, or NULL for that of the observer that fetched last. */
    const char *directory_id;
    bool allows_two_voters; /* One of three voters may be removed. */
};
