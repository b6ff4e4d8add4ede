/* The fault that restores a broker's disks from an old copy. */
#pragma once

#include "tests/sim/simulation.h"

/* Copies and restores one broker after another until the fault phase ends. The run must have
 * several brokers. Call after faults_begin. */
void faults_restores_begin(struct simulation *run);
void faults_restores_free(struct simulation *run);
