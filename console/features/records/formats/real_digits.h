/* Prints a floating-point number with no more digits than identify it. */
#pragma once

#include "common/base/prelude.h"

enum { REAL_DIGITS_TEXT_BYTES = 32 };

/* Writes the finite `value` as "%.Ng" does, and returns the length. N is the first precision from
 * 15 on that reads back as `value`. If `is_single`, N starts at 6, and the text reads back as a
 * float. */
size_t real_digits_format(double value, bool is_single, char out[REAL_DIGITS_TEXT_BYTES]);
