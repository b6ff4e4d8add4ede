/* A change entry in memory: one action's planned changes, with old and new values, and its
 * status. */
#pragma once

#include "console/core/engine/action.h"

/* The final status stored in the change journal for an action that was rejected or never sent. */
#define CHANGE_HAD_NO_EFFECT "nothing was changed"

/* An object of a change that the cluster stores. The broker has checked that the author may perform
 * these operations on it. */
struct checked_object {
    int type;           /* An enum acl_resource_type. */
    const char *name;   /* Empty for the cluster. */
    int32_t operations; /* One bit for each enum acl_operation. */
};

/* What the cluster has stored about a change. All is zero if it has not. */
struct stored_change {
    int64_t version;
    int64_t updated_ms;
    const char *short_author; /* The name of the principal or, without one, the login name. */
    const char *editor;       /* Its last writer, in the form of change_entry.author. */
    const char *title;        /* Without local paths. */
    bool is_own;              /* The author has this console's principal and login name. */
    bool has_other_principal;
    bool is_running; /* A console that does not hold this machine's file runs it, or undoes it. */
    bool is_being_undone;
    bool is_from_file; /* The editor held the file of the entry, and has stored its status. */
    int object_count;
    const char *progress;             /* Such as "2 of 4 nodes", or empty. */
    struct action_brokers nodes_left; /* Those of a procedure. */
    const char *withheld;             /* Why the cluster lacks its plan, or empty. */
    /* The rest is set only once the plan has been read. The objects are in the order of
     * change_entry_compare_objects(). */
    bool has_plan;
    struct checked_object *objects;
    int checked_count;
};

struct change_entry {
    struct arena arena;     /* Owns the entry's strings. */
    struct arena row_arena; /* Owns `rows` and `omissions`. */
    char id[ACTION_ENTRY_ID_BYTES];
    const char *kind; /* The action's type, from action_ops.name. */
    const char *title;
    const char *cluster_id; /* Empty if the cluster had no id. */
    const char *server;     /* The URLs of the REST service that it changed, or empty. */
    const char *user;       /* The login name. */
    const char *author; /* The same, with the host and the principal if the cluster stores it. */
    /* It comes from the cluster, and this machine has no file of it. A user with the rights in
     * stored.objects may have made up all other members. */
    bool is_remote;
    struct stored_change stored;
    int64_t run_id;    /* Under which this machine writes it to the cluster, or 0 if it does not. */
    int run_count;     /* How often a console has begun to do so. */
    const char *group; /* The target group, or empty. */
    const char *topic; /* The target topic, or empty. */
    const char *status; /* The final status; empty if the action was interrupted or is running. */
    const char *undone_by; /* The id of the entry that undid this one, or empty. */
    const char *undoes;    /* The id of the entry that this one undoes, or empty. */
    const char *parent;    /* The id of the procedure of which this is a step, or empty. */
    bool is_procedure;     /* See change_journal_begin_procedure(). */
    struct json_t *notes;  /* An array of a procedure's notes, oldest first, or NULL; owned. */
    int64_t started_ms;
    int32_t broker;                /* The target broker, or MODEL_NO_BROKER. */
    struct action_brokers brokers; /* Instead of `broker`, if there are several. */
    bool reversible;
    const char *irreversible; /* Why it is not; empty if the entry does not say. */
    bool shortens_retention;
    int64_t estimated_records; /* What its preview expected to be deleted, or MODEL_NONE. */
    unsigned phases;
    /* Its last AlterSelfHealing request, if `has_healing`; only the operation and the trigger. */
    bool has_healing;
    struct action_healing healing;
    bool is_forecast; /* The controller may have made other moves than those in `rows`. */
    struct action_row *rows;
    int row_count;
    struct action_omission *omissions; /* What its first run left out. */
    int omission_count;
};

/* The marker stored in the change journal when the operator undoes an action whose changes were
 * already reverted by someone else. */
#define CHANGE_UNDONE_EXTERNALLY "another change"

struct change_entry *change_entry_new(void);
void change_entry_free(struct change_entry *r);      /* Accepts NULL. */
void change_entry_drop_rows(struct change_entry *r); /* Also drops the omissions. */
/* Returns true if a topic in the entry has since been deleted and recreated with a new topic id. */
bool change_entry_has_recreated_topic(const struct change_entry *r, const struct model *m);

/* Orders objects by their types and names. The cluster precedes topics and groups, so that a
 * listing, which has only the first objects, shows it. */
int change_entry_compare_objects(const struct checked_object *a, const struct checked_object *b);
/* Returns true if the entry has changed the REST service at `url`. */
bool change_entry_is_for_server(const struct change_entry *r, const char *url);
/* Writes what the cluster stores in place of a server's URL, and returns `out`. */
char *change_entry_digest_server(const char *url, char out[TEXT_MAX]);

/* Writes how many of the entry's partitions have their planned replicas or leader, as in "30 of 199
 * partitions", or "" for other kinds of change. Returns `out`. */
char *change_entry_format_progress(const struct change_entry *r, const struct model *m,
                                   char out[TEXT_MAX]);
