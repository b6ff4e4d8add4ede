/* Visits all replicas in slices, so that the pass does not block the event loop. */
#pragma once

#include "broker/env/env.h"
#include "common/base/prelude.h"

struct replica;

/* A pass over the replicas in slices of metadata.slice.max.items. Zero-initialise it. */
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
