/* A producer with acks=0, whose batches checkers/acks_zero.c follows. */
#pragma once

#include "tests/sim/simulation.h"

/* Writes to partition 0 of `topic`, which is borrowed, and which another workload creates. */
struct actor *acks_zero_producer_new(struct simulation *run, const char *topic);
