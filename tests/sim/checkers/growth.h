/* The run of --growth: brokers join a cluster that has no replication settings, under traffic. */
#pragma once

#include "tests/sim/simulation.h"

/* Creates run->growth, which the returned actor owns. */
struct actor *growth_operator_new(struct simulation *run);
/* Is the fault phase. With odd seeds, it crashes servers. */
void growth_run(struct simulation *run, bool (*check_invariants)(void *run));

/* The following functions do nothing in other runs. */
/* May make a broker join later. Returns true if it does. */
bool growth_withhold(struct server *server);
/* Call it after every committed metadata batch. */
void growth_on_commit(struct simulation *run);
