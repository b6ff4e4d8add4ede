/* `barnabasd setup`: makes this host the node that a directory of `barnabas cluster init`
 * describes.
 *
 * Happy path: read the node's files -> check the host -> install the files -> format the new log
 * directories -> configure, enable and start the unit. Each step changes only what differs.
 *
 * Failure modes: a failed check changes nothing. After any later failure, the command can be
 * repeated. It never deletes data, and formats a directory that it has formatted before only if the
 * operator names it. */
#pragma once

#include "broker/server/exit_code.h"

struct env_fs;

struct setup_options {
    const char *source;    /* the node's directory */
    const char *prefix;    /* NULL to install the systemd service */
    const char *new_disks; /* log directories, separated by commas, or NULL */
    bool skips_host_check;
};

/* Blocks until the setup has ended, but does not wait for a quorum. Prints each change to standard
 * output, and problems to standard error. */
enum broker_exit setup_run(struct env_fs *fs, const struct setup_options *options);
