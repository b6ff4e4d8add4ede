/* Reads the files of a cluster's directory, and writes a set of them as one change. */
#pragma once

#include "console/features/provision/cluster_dir.h"

enum { NO_NODE = -1 };

/* The state of one call of cluster_dir_prepare(). */
struct preparation {
    struct cluster_dir *dir;
    const struct cluster_dir_request *request;
    struct err_text *text;
    const char *old_truststore; /* NULL, like the next, for a new cluster */
    const char *old_peer_truststore;
    const char *peer_truststore; /* the CAs of the listeners between nodes */
    const char *ca_key;          /* NULL unless the directory has it */
    const char *next_ca_key;     /* NULL except in the first stage of the CA's rotation */
    bool has_replaced_keystore;
};

const char *cluster_files_path(struct cluster_dir *dir, const char *parent, const char *name);
/* Sets *out to NULL if the file does not exist. */
enum err cluster_files_read(const struct preparation *p, const char *path, const char **out);
/* Adds to dir->files. Without a `node`, the file is at the top. Without a `name`, it is the node's
 * directory. Without `contents`, it is removed. */
void cluster_files_add(struct cluster_dir *dir, const struct layout_node *node, const char *name,
                       const char *contents);
/* Writes dir->files. The directory must be locked, as for the next function. */
enum err cluster_files_write(struct cluster_dir *dir, struct err_text *text);
/* Completes a cluster_files_write() that was interrupted, if there is one. */
enum err cluster_files_recover(struct cluster_dir *dir, struct err_text *text);
