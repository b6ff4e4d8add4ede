/* Mutes, unmutes, adds a note or deletes one, for the shell and for the screen. Event-loop thread
 * only. */
#pragma once

#include "console/client/admin/admin.h"
#include "console/client/config/cluster_context.h"
#include "console/core/snapshot/shared_entries.h"

enum note_edit_kind { EDIT_MUTE, EDIT_UNMUTE, EDIT_ADD_NOTE, EDIT_DELETE };

/* The exit statuses. */
enum { EDIT_DONE = 0, EDIT_FAILED = 1, EDIT_NOT_FOUND = 3 };

/* A zeroed edit is empty. The caller sets the members up to `done`, and keeps it at the same
 * address until it frees it. */
struct note_edit {
    enum note_edit_kind kind;
    struct arena arena; /* For all its strings and lists. */
    struct {
        struct shared_object *items;
        int32_t count;
    } objects;               /* The edit stops at the first that fails. A deletion has none. */
    const char *text;        /* The note to add, or the id of the entry to delete. */
    void (*done)(void *ctx); /* Runs once, perhaps before note_edit_start() returns. */
    void *ctx;

    /* The results. */
    bool is_done;
    int status;
    char message[TEXT_MAX];           /* Not sanitized. */
    char id[SHARED_ID_MAX_BYTES + 1]; /* Of the last entry that was written. */
    int local_count;                  /* The objects that were muted on this machine only. */

    struct note_edit_progress *progress;
};

/* Takes a reference to `m`, in which the objects must exist. `target` must outlive the edit. */
void note_edit_start(struct note_edit *edit, const struct model *m, const struct target *target,
                     struct admin_client *client, int64_t timeout_ms);
/* If the edit is running, its admin client must have been freed. Leaves the edit empty. */
void note_edit_free(struct note_edit *edit);

/* Parses "cluster", "broker=2", "topic=orders" or "group=billing", and borrows from `word`. */
bool note_edit_parse_object(const char *word, struct shared_object *out, struct err_text *why);
