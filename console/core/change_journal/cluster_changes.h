/* The changes that the cluster stores, as one console has read them. The interactive console takes
 * the list from its snapshots, and reads a plan in the background. A shell command asks the cluster
 * when it needs either, and waits. Every function accepts NULL, which has no changes. */
#pragma once

#include "console/client/admin/admin.h"
#include "console/core/engine/change_entry.h"
#include "console/core/snapshot/shared_entries.h"

/* Starts zeroed. */
struct cluster_changes {
    /* From the snapshot, which must outlive its use here, or else from `admin`. May be NULL. */
    const struct shared_entries *listing;
    struct admin admin;    /* Without a client, nothing is asked. Its arena has the results. */
    struct err_text error; /* Why a question has failed, or empty. */
    bool is_unsupported;   /* The cluster runs Apache Kafka or 0.13.0. */
    struct arena arena;    /* Owns `plan`. */
    const struct list_shared_entries_response *plan; /* The last entry that was read, or NULL. */
    char plan_id[ACTION_ENTRY_ID_BYTES];
    int64_t plan_version; /* What the listing showed when it was read. */
};

/* Makes `c` ask the cluster, unless the target has --standard-apis. It sends nothing yet. */
void cluster_changes_connect(struct cluster_changes *c, const struct target *target,
                             int64_t timeout_ms);
void cluster_changes_free(struct cluster_changes *c);

/* Returns the changes without their rows, the newest first, in a list that ends with NULL. The
 * caller releases it with cluster_changes_free_list(). */
struct change_entry **cluster_changes_list(struct cluster_changes *c);
void cluster_changes_free_list(struct change_entry **list);
/* Reads the entry's file in `root` and merges it, or else returns the remote entry. That has no
 * plan if cluster_changes_lack_plan(). It fails like change_file_read(). */
enum err cluster_changes_read(struct cluster_changes *c, const char *root, const char *id,
                              struct change_entry **out, struct err_text *text);
/* Applies shared_change_merge() to an entry of this machine, if the cluster has it. */
void cluster_changes_merge(struct cluster_changes *c, struct change_entry *local);

/* Returns a number that changes whenever `c` learns something new about the change. */
int64_t cluster_changes_edition(const struct cluster_changes *c, const char *id);
/* Returns true if the cluster stores changes, and this one has not been read in its listed version.
 */
bool cluster_changes_lack_plan(const struct cluster_changes *c, const char *id);
/* Keeps the result of admin_read_shared_entry(), or sets c->error. */
void cluster_changes_accept_plan(struct cluster_changes *c, const char *id,
                                 const struct admin_result *result);
