/* A consumer whose topic gets more partitions, and is deleted and created again. */
#pragma once

#include "tests/sim/simulation.h"

struct actor *newborn_workload_new(struct simulation *run);
