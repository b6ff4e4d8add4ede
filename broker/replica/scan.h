/* Visits a broker's replicas in slices of metadata.slice.max.items. Private to the replica module.
 */
#ifndef BROKER_REPLICA_SCAN_H
#define BROKER_REPLICA_SCAN_H

#include "broker/env/env.h"

struct replica;
struct replica_manager;

/* Zero-initialise it. */
struct replica_scan {
    struct replica_manager *manager; /* NULL unless the scan is running. */
    void (*visit)(struct replica *replica);
    void (*done)(struct replica_manager *manager);
    int32_t next_slot;
    struct env_post resume;
};

/* Calls `visit` once for each replica that exists throughout the scan, and then `done`. The first
 * slice runs at once. The scan must not be running. */
void replica_scan_start(struct replica_scan *scan, struct replica_manager *manager,
                        void (*visit)(struct replica *replica),
                        void (*done)(struct replica_manager *manager));
void replica_scan_cancel(struct replica_scan *scan);

#endif
