/* New partitions fit the memory of their brokers, whichever controller creates them. */
#pragma once

#include "broker/metadata/image.h"
#include "tests/sim/simulation.h"

/* Returns the id of the broker that has a memory limit in this run, or -1. */
int32_t capacity_small_broker(const struct simulation *run);
/* Checks the image after a committed batch that has changed the number of partitions. */
void capacity_check_metadata(const struct image *image, struct run_status *status);

enum { SMALL_BROKER_BYTES = 64 << 20, OVERSIZED_PARTITIONS = 2100 };
