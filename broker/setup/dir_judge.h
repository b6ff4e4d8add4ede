/* Decides what `barnabasd setup` does with one log directory. The function does no I/O. */
#pragma once

#include "broker/log/format/meta_properties.h"

enum dir_content {
    DIR_CONTENT_NONE,      /* It is absent, empty, or has the remains of an interrupted format. */
    DIR_CONTENT_FORMATTED, /* `meta` is valid. */
    DIR_CONTENT_OTHER,     /* It has other files, but no meta.properties. */
    DIR_CONTENT_UNREADABLE
};

struct dir_facts {
    const char *path;
    enum dir_content content;
    struct log_dir_meta meta;
    struct err_text detail; /* a file's name for DIR_CONTENT_OTHER, or why it is unreadable */
    const char *unmounted;  /* a mount point of /etc/fstab above it that is not mounted, or NULL */
    bool lacks_parent;
    bool is_locked;   /* A node is using it. */
    bool was_in_use;  /* This host has, or may have, formatted it before. */
    bool is_new_disk; /* The operator has named it with --new-disk. */
};

enum dir_verdict {
    DIR_KEEP,
    DIR_FORMAT,
    DIR_MISSING,   /* It stays untouched, and the node may be able to start without it. */
    DIR_NOT_READY, /* It has never been used, and cannot be formatted yet. */
    DIR_FOREIGN    /* It has data that is not this node's. */
};

/* `node` has the ids from broker.ini. Sets `why`, with the remedy, for the last three verdicts. */
enum dir_verdict dir_judge(const struct dir_facts *dir, const struct log_dir_meta *node,
                           struct err_text *why);
