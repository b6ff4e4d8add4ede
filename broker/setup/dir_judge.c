#include "broker/setup/dir_judge.h"

static enum dir_verdict judge_formatted(const struct dir_facts *dir,
                                        const struct log_dir_meta *node, struct err_text *why)
{
    if (strcmp(dir->meta.cluster_id, node->cluster_id) != 0) {
        return ERR_FAIL(why, DIR_FOREIGN,
                        "%s holds the data of cluster %s, not of %s, as after a start with the "
                        "default settings. If you do not need that data here, stop barnabasd, move "
                        "the directory's contents away, and repeat this command with --new-disk %s",
                        dir->path, dir->meta.cluster_id, node->cluster_id, dir->path);
    }
    if (dir->meta.node_id != node->node_id) {
        return ERR_FAIL(why, DIR_FOREIGN,
                        "%s holds the data of node %d, but these are the files of node %d: use the "
                        "files of node %d, or mount this node's disk",
                        dir->path, dir->meta.node_id, node->node_id, dir->meta.node_id);
    }
    return DIR_KEEP;
}

static enum dir_verdict judge_empty(const struct dir_facts *dir, struct err_text *why)
{
    enum dir_verdict absent = dir->was_in_use && !dir->is_new_disk ? DIR_MISSING : DIR_NOT_READY;
    if (dir->unmounted != NULL) {
        return ERR_FAIL(why, absent, "%s is on %s, which is not mounted: run `mount %s`", dir->path,
                        dir->unmounted, dir->unmounted);
    }
    if (dir->lacks_parent) {
        return ERR_FAIL(why, absent,
                        "the parent directory of %s does not exist: mount its disk, create it, or "
                        "correct the path",
                        dir->path);
    }
    if (absent == DIR_MISSING) {
        return ERR_FAIL(why, DIR_MISSING,
                        "%s is empty, although this host has run a node: mount its disk. If its "
                        "data is gone for good, repeat this command with --new-disk %s",
                        dir->path, dir->path);
    }
    return DIR_FORMAT;
}

enum dir_verdict dir_judge(const struct dir_facts *dir, const struct log_dir_meta *node,
                           struct err_text *why)
{
    switch (dir->content) {
    case DIR_CONTENT_FORMATTED:
        return judge_formatted(dir, node, why);
    case DIR_CONTENT_OTHER:
        return ERR_FAIL(why, DIR_FOREIGN,
                        "%s has no meta.properties, but other files, such as %.100s: a new log "
                        "directory must be empty, so choose a subdirectory",
                        dir->path, dir->detail.text);
    case DIR_CONTENT_UNREADABLE:
        return ERR_FAIL(why, dir->was_in_use ? DIR_MISSING : DIR_NOT_READY,
                        "cannot read %s: %.300s; repair or replace its disk", dir->path,
                        dir->detail.text);
    case DIR_CONTENT_NONE:
        break;
    }
    return judge_empty(dir, why);
}
