/* Counts how much of a quota each user and client id uses. Clients choose their ids, so only the
 * heaviest are kept (heavy_hitters.h), and one user can fill at most half of a table. Event loop
 * only. Source: the sensors of Kafka's ClientQuotaManager. */
#pragma once

#include "broker/metrics/counters.h"
#include "broker/metrics/samples.h"

enum { QUOTA_USAGE_ENTRIES = 256 }; /* For each kind of quota. */

struct quota_amounts {
    double tokens; /* In the unit of the quota, multiplied by seconds. */
    int64_t throttled_requests;
    int64_t throttled_ms;
};

struct quota_usage {
    struct heavy_hitter base;
    char user[SAMPLES_LABEL_BYTES];
    char client_id[SAMPLES_LABEL_BYTES];
    double limit;
    struct quota_amounts amounts;
};

/* The clients that share a quota. A name is "" if the quota does not distinguish by it. */
struct quota_holder {
    int kind; /* An enum quota_kind. */
    const char *user;
    const char *client_id;
    double limit; /* Tokens per second. */
};

/* Does nothing unless counters_are_detailed(). The names are copied. */
void quota_usage_add(struct counters *counters, const struct quota_holder *holder,
                     struct quota_amounts amounts, int64_t now_ms);
