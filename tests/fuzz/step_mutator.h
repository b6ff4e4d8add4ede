/* Linking step_mutator.c makes libFuzzer treat an input as a series of steps of one size. Its own
 * mutations shift bytes, which changes the meaning of all later steps. */
#pragma once

enum { STEP_BYTES = 16, STEP_HEADER_BYTES = 4, STEPS_MAX = 128 };
