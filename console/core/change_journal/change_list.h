/* The list of past changes, and the details of one, as read from the change journal and the
 * cluster. */
#pragma once

#include <jansson.h>

#include "console/core/change_journal/cluster_changes.h"
#include "console/core/engine/change_entry.h"

enum { CHANGE_LIST_MAX_LISTED = 100, CHANGE_LIST_MAX_DIRECT = 20 };

struct change {
    struct change_entry *entry; /* Without rows and omissions, unless one id was requested. */
    int object_count;           /* The number of objects that it was to change. */
    int64_t file_bytes;         /* -1 for a remote one. */
    int64_t edition;            /* Of a file or a requested change; see cluster_changes.h. */
    bool running;
    bool listed; /* False for the steps of a procedure, and for changes of other clusters. */
};

/* Starts zeroed. */
struct change_list {
    struct cluster_changes *cluster; /* The caller may set it, to add the cluster's changes. */
    struct change *changes;          /* Newest first. */
    int count;
    bool has_remote;
    int older_count;       /* The entries that were not read, because the list is full. */
    struct err_text error; /* Why the journal or an entry could not be read, or empty. */
};

/* Reads the files that have changed since the last call. If `id` is not NULL, reads only that
 * entry, in full. Otherwise lists the changes of `cluster_id`, or all if it is NULL. Invalidates
 * all pointers into `h`. */
void change_list_update(struct change_list *h, const char *cluster_id, const char *id);
void change_list_free(struct change_list *h);

/* Returns "running", "interrupted" or the final status, such as "done" or "partly undone". */
const char *change_status(const struct change *c);
/* Returns how far an unfinished change is, if the cluster knows, or NULL. */
const char *change_progress(const struct change *c);
/* Returns why the change cannot be undone now, or NULL if an undo can be planned. */
const char *change_undo_obstacle(const struct change *c, char out[TEXT_MAX]);
/* Returns the listed changes as an array or, with `details`, the first one with its objects. */
json_t *change_list_json(const struct change_list *h, bool details);
