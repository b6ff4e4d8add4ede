/* The fault that sends controllers pre-votes with a higher epoch, and the check of their epochs. */
#pragma once

#include "tests/sim/simulation.h"

/* Sends such requests until the fault phase ends. */
void epoch_jumps_begin(struct simulation *run);
/* Checks that no node has adopted an implausible epoch. Call after every event. */
void epoch_jumps_check(struct simulation *run);
