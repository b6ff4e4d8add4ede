/* Checks that a confirmed purge has left no record in any file or object. */
#pragma once

#include "tests/sim/simulation.h"

/* The state for one topic. Set `marker` to a text that only its records contain. */
struct erasure_check {
    char marker[16];
    uint64_t awaited_brokers;   /* a bit for each index of a server */
    uint64_t confirmed_brokers; /* those whose disks have been searched */
    bool is_finished;
};

/* Searches the disk of each broker that has confirmed since the last call, as it is and as a power
 * failure could leave it. Searches the object store once all have confirmed. */
void erasure_check_step(struct simulation *run, const struct uuid *id, struct erasure_check *check);
/* Does the same for the disks of one server, and for nothing else. */
void erasure_check_broker(const struct server *server, const struct uuid *id,
                          struct erasure_check *check);
/* Returns why the purge is unfinished although no operator is needed, or NULL. A broker that has
 * confirmed it, and has since been restored from an older copy, must erase the records again. */
const char *erasure_check_pending(struct simulation *run, const struct uuid *id,
                                  const struct erasure_check *check);
