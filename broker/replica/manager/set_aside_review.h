/* Compares the items that the log directories have set aside with the metadata, and applies the
 * verdicts of set_aside_judge.h. Event-loop thread only. */
#pragma once

#include "broker/env/env.h"

struct log_dir;
struct replica_manager;

/* Makes `manager` the reviewer of `dirs`, which include the metadata log's, so that a lack of space
 * in any of them reclaims items. Call this again with a NULL `manager` before freeing it. */
void set_aside_review_attach(struct replica_manager *manager, struct log_dir **dirs, int count);

/* The rest is private to the replica module. */

/* Zero-initialise it. */
struct set_aside_review {
    struct env_timer timer; /* armed while there are items */
    bool is_stopped;
    int dir_index;      /* where the current pass continues */
    int64_t item_count; /* reviewed in the current pass */
    int64_t next_warning_ms;
    struct stray_query *queries; /* a hash table by leader */
};

/* Starts or continues a pass over all items now. */
void set_aside_review_run(struct replica_manager *manager);
void set_aside_review_stop(struct replica_manager *manager);
