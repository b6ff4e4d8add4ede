/* The operator who follows the guides after an excused loss, so that the workloads can finish. */
#pragma once

#include "tests/sim/simulation.h"

struct actor *loss_operator_new(struct simulation *run);
