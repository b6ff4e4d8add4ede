/* Limits the rate of one recurring warning. */
#pragma once

#include "broker/env/env.h"
#include "common/base/logger_limit.h"

struct warning_limit {
    struct logger_limit rate;
    int16_t error;
};

/* Returns the log level for a recurring failure: WARN every 30 seconds and whenever the Kafka
 * error code changes, otherwise DEBUG. */
static inline enum logger_level warning_limit_level(const struct env *env,
                                                    struct warning_limit *limit, int16_t error)
{
    enum { INTERVAL_MS = 30000 };
    if (error != limit->error) {
        *limit = (struct warning_limit){.error = error};
    }
    bool is_first = logger_limit_is_first(&limit->rate, env_now_ms(env), INTERVAL_MS);
    return is_first ? LOGGER_WARN : LOGGER_DEBUG;
}
