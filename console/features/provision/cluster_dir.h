/* The directory of `cluster init` (common/docs/setup.md lists its files).
 *
 * Happy path: lock the directory -> read cluster.json -> apply the request -> prepare every file in
 * memory -> write them all into .unfinished.json -> write those that differ -> remove that file.
 *
 * Failure modes: an error before the writing changes nothing. The next command completes an
 * interrupted one from that file, so no host gets a secret that cluster.json lacks. */
#pragma once

#include "console/features/provision/cluster_layout.h"

#define CLUSTER_DIR_ADMIN_FILE    "admin.properties"
#define CLUSTER_DIR_RECOVERY_FILE "node.properties"
#define CLUSTER_DIR_SCRAPE_FILE   "prometheus.yml"

struct cluster_dir_request {
    const char *path;
    struct layout_request layout;
    const char *certificates; /* a directory with the operator's certificates, or NULL */
    bool renews;
    /* The caller sets up the hosts, and then calls cluster_dir_end_rollout(). Until then, the same
     * request does not remove or replace its host a second time. */
    bool rolls_out;
};

struct cluster_dir_file {
    const char *path;
    const char *contents; /* NULL to remove the file, or the directory if it is empty */
    bool is_secret;
    int32_t node_id; /* of the node whose directory has it, or -1 */
    bool is_changed;
};

/* Start with a zeroed struct. All strings are in `arena`. */
struct cluster_dir {
    struct arena arena;
    const char *path; /* absolute */
    struct cluster_layout before;
    struct cluster_layout after;
    struct cluster_dir_file *files;
    size_t file_count;
    size_t file_capacity;
    struct bytes warnings;  /* lines for the operator */
    const char *truststore; /* the text of ca.pem after the change */
    bool was_interrupted;   /* The files of an earlier command have been completed. */
    bool resumes_rollout;   /* An earlier command has already removed or replaced the host. */
    bool is_locked;
    int lock_fd;
};

/* Prepares the files, and changes nothing, except to complete an interrupted command. Returns
 * ERR_INVALID for a wrong request. */
enum err cluster_dir_prepare(struct cluster_dir *dir, const struct cluster_dir_request *request,
                             struct err_text *text);
/* Writes the prepared files, and sets their `is_changed`. */
enum err cluster_dir_write(struct cluster_dir *dir, struct err_text *text);
/* Records that every node uses its current files. */
enum err cluster_dir_end_rollout(struct cluster_dir *dir, struct err_text *text);
/* Writes the directory of `request` as far as the copies of the hosts' files in `source` determine
 * it (cluster_recovery.h), unless an earlier call has done so. Sets the warnings. A rotation of all
 * credentials must follow. Returns ERR_INVALID if the directory has other files. */
enum err cluster_dir_recover(struct cluster_dir *dir, const struct cluster_dir_request *request,
                             const char *source, bool accepts_missing_hosts, struct err_text *text);
void cluster_dir_free(struct cluster_dir *dir);
