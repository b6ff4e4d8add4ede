/* Checks what becomes of the batches of workloads/acks_zero_producer.c when their leader moves. */
#pragma once

#include "tests/sim/simulation.h"

/* Starts to check partition 0 of `topic`, which is borrowed. A `run` of NULL ends that. */
void acks_zero_checker_observe(struct simulation *run, const char *topic);
/* Call after every simulator event. */
void acks_zero_checker_step(struct simulation *run);
/* Appends the next batch for the server to `out`. `is_first` is true on a new connection. */
void acks_zero_checker_build_batch(const struct server *server, bool is_first, struct bytes *out);
