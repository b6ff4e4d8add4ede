/* The warning of every preview that makes leaders answer acks=1 before the commit. */
#pragma once

#include "console/base/config_value.h"

#define EARLY_RESPONSE_WARNING                                                                     \
    "With the early response, a failover can lose acknowledged acks=1 records."

/* `key` is a config of a topic or of brokers. `value` may be NULL. */
static inline bool early_response_is_enabled_by(const char *key, const char *value)
{
    return (str_equal(key, "acks.one.early.response") ||
            str_equal(key, "log.acks.one.early.response")) &&
           config_value_equal(value, "true");
}
