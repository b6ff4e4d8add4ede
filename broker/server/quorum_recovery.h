/* Implements `barnabasd recover-quorum`, which restarts a metadata quorum whose majority is
 * permanently lost. Apache Kafka has no equivalent. */
#pragma once

#include "broker/config/broker_config.h"
#include "broker/env/env.h"

/* How far a recovery advances every epoch. */
enum { QUORUM_RECOVERY_EPOCH_GAP = 100000 };

struct quorum_recovery_options {
    const char *lost; /* The comma-separated ids of the lost nodes, or NULL. */
    /* A directory with one subdirectory for each other surviving node, which holds a copy of its
     * meta.properties and __cluster_metadata-0. NULL if this node is the only survivor. */
    const char *survivors;
    const char *copy_dir; /* A new directory for a copy of the old log. `execute` requires it. */
    bool execute;         /* If false, the plan is only described. */
};

/* Makes the stopped controller with these settings the only voter, with the newest metadata of any
 * survivor. Blocks until it is done. Appends the plan and the result to `report`, also on failure.
 * The metadata changes in one atomic rename, so an interrupted recovery can be repeated. */
enum err quorum_recover(struct env_fs *fs, const struct broker_settings *settings,
                        const struct quorum_recovery_options *options, int64_t wall_ms,
                        struct bytes *report, struct err_text *text);
