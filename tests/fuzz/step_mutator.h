/* Linking step_mutator.c makes libFuzzer treat an input as a series of steps of one size. Its own
 * mutations shift bytes, which changes the meaning of all later steps. */
#pragma once

#include <stddef.h>

enum { STEP_BYTES = 16, STEP_HEADER_BYTES = 4, STEPS_MAX = 128 };

struct step_limits {
    size_t steps;     /* A longer input is cut to a random part of this length. */
    size_t mutations; /* For one input. */
};

/* A target may define this function, to get inputs of fewer than STEPS_MAX steps. */
struct step_limits step_mutator_limits(void);
