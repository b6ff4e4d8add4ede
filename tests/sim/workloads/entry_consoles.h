#pragma once

#include "tests/sim/simulation.h"

/* Returns the consoles that compete for a few shared changes. */
struct actor *entry_consoles_new(struct simulation *run);
