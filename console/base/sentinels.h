/* Any int64_t count, size or offset that the console shows may be one of three sentinels instead of
 * a number. Test it with model_known() before any arithmetic. */
#pragma once

#include "common/base/prelude.h"

#define MODEL_UNKNOWN INT64_MIN       /* Not read yet, or the request failed. */
#define MODEL_DENIED  (INT64_MIN + 1) /* The console is not authorized to read the value. */
#define MODEL_NONE    (INT64_MIN + 2) /* No value exists, e.g. no committed offset. */

enum { ANY_PARTITION = -1 }; /* In place of a partition's index: the whole topic. */

static inline bool model_known(int64_t value)
{
    return value > MODEL_NONE;
}

/* Converts the negative values that Kafka uses for "not available" to MODEL_UNKNOWN. */
static inline int64_t model_or_unknown(int64_t value)
{
    return value < 0 ? MODEL_UNKNOWN : value;
}

/* Adds two values, saturating on overflow. An unavailable value (such as MODEL_UNKNOWN) is ignored,
 * unless both are unavailable. */
static inline int64_t model_sum(int64_t a, int64_t b)
{
    int64_t sum = 0;
    if (!model_known(a) || !model_known(b)) {
        return model_known(a) ? a : model_known(b) ? b : a > b ? a : b;
    }
    return __builtin_add_overflow(a, b, &sum) ? (a < 0 ? -INT64_MAX / 2 : INT64_MAX) : sum;
}

/* Converts an estimate, saturating at a magnitude that leaves room for arithmetic. */
static inline int64_t model_from_double(double value)
{
    const double limit = 1e18;
    return value < -limit ? (int64_t)-limit : value < limit ? (int64_t)value : (int64_t)limit;
}
