/* Limits on the shape of a response, which the admin client applies before any parser runs. They
 * are far above what a real cluster sends, and let the parsers use counts as sizes. */
#pragma once

#include "common/base/prelude.h"

struct response_limits {
    /* Array elements at all depths. A name is often repeated for each element below it, so an
     * element counts once more for every 256 bytes in the names that enclose it. */
    int64_t entries;
    int32_t nodes;    /* Brokers, quorum members, or log directories of one broker. */
    int32_t replicas; /* Of one partition. */
};

extern const struct response_limits response_limits_default;

/* Returns NULL if the decoded response is within the limits, and otherwise a static reason. */
const char *response_limits_check(const struct response_limits *limits, int16_t api_key,
                                  int16_t version, const void *response);
