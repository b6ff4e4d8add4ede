/* Scripted runs. Each injects one rare sequence of faults in place of the random ones, and ends
 * without the recovery phase. It fails if an invariant is violated, or if the cluster does not
 * reach a state that the script waits for. Unlike a seed, a script thus keeps its meaning when the
 * broker changes. */
#pragma once

#include "tests/sim/simulation.h"

enum { SCRIPT_CONFIGS_MAX = 3 };

struct script {
    const char *name;
    int servers; /* As in --servers. */
    bool has_producer;
    int64_t segment_ms;
    const char *topic_configs[SCRIPT_CONFIGS_MAX][2]; /* Names and values, for every topic. */
    void (*run)(struct simulation *run);
};

/* Returns NULL for an unknown name. */
const struct script *script_find(const char *name);
/* Call this when the topics are planned, and before the servers are configured. */
void script_prepare(struct simulation *run);
/* Runs run->script, and calls `check_invariants` after every event. */
void script_run(struct simulation *run, bool (*check_invariants)(void *run));
