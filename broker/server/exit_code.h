/* Process exit codes. The systemd unit depends on these values. */
#pragma once

#include "common/base/prelude.h"

enum broker_exit {
    BROKER_EXIT_OK = 0,
    /* The cause may pass without an operator, so systemd starts the node again. A check that leads
     * here must give the same result after that restart, unless its cause has passed. */
    BROKER_EXIT_FAILED = 1,
    BROKER_EXIT_USAGE = 2, /* The arguments or settings are invalid. */
    /* Another process has a port or directory, access is denied, the data belongs to another
     * cluster or node, the metadata is corrupt or unsupported, or the controllers have lost some.
     */
    BROKER_EXIT_REFUSED = 3,
};

/* Returns the exit code for an error of a file or socket that prevents the start. */
enum broker_exit exit_code_for(enum err error);
