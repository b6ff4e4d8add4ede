/* The settings of client metrics subscriptions (KIP-714; Kafka's ClientMetricsConfigs). These
 * functions read only constant data, so they may run on any thread. */
#pragma once

#include "broker/config/broker_config.h"

enum { SUBSCRIPTION_DEFAULT_INTERVAL_MS = 300000 };

/* What a pattern in `match` can refer to. */
enum client_selector {
    CLIENT_SELECTOR_INSTANCE_ID,
    CLIENT_SELECTOR_CLIENT_ID,
    CLIENT_SELECTOR_SOFTWARE_NAME,
    CLIENT_SELECTOR_SOFTWARE_VERSION,
    CLIENT_SELECTOR_SOURCE_ADDRESS,
    CLIENT_SELECTOR_SOURCE_PORT,
    CLIENT_SELECTORS
};

struct subscription_settings {
    struct setting_list metrics; /* Prefixes of metric names, or "*". */
    int32_t interval_ms;
};

/* Returns true if the subscription applies to the client whose attributes are in `client`, and then
 * fills `out` from `arena`. An attribute that is NULL or longer than REGEX_TEXT_MAX_BYTES matches
 * no pattern. A subscription with an invalid setting applies to no client. */
bool subscription_settings_resolve(config_override_of override_of, void *ctx,
                                   const char *const client[CLIENT_SELECTORS], struct arena *arena,
                                   struct subscription_settings *out);
/* Validates the items of `match`. Returns ERR_INVALID with a message. */
enum err subscription_match_check(struct setting_list match, struct err_text *text);
