/* The recent values of a counter or an offset, as the `samples` fields of DescribeStatistics carry
 * them. The newest sample comes first. Each has three varints: its time, its span, and its value.
 * The time and the value of the first one are absolute. The others count back from the first_ms
 * and the value of the sample before. */
#pragma once

#include "common/wire/wire.h"

enum {
    VALUE_SAMPLES_WINDOW_MS = 240000, /* A broker keeps offsets for up to this time. */
    VALUE_SAMPLES_MAX = 128
};

/* The value changed at first_ms, perhaps several times more, and last at last_ms. It then stayed at
 * `value` until the next sample's first_ms. Nothing is known before the oldest sample's last_ms. */
struct value_sample {
    int64_t first_ms;
    int64_t last_ms;
    int64_t value;
};

/* Encodes samples that are ordered newest first. The result is in `arena`. */
struct wire_bytes value_samples_encode(const struct value_sample *samples, int count,
                                       struct arena *arena);
/* Decodes untrusted bytes, newest first, and returns the number of samples. That is 0 if they are
 * malformed. No time is further than 2^48 from zero, and no value is negative. */
int value_samples_decode(struct wire_bytes bytes, struct value_sample out[VALUE_SAMPLES_MAX]);
