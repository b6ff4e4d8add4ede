/* Tracks clients' usage against the quotas in the metadata log (KIP-13, KIP-55, KIP-124, KIP-599
 * and KIP-612; Kafka's ClientQuotaManager). Each node enforces quotas on its own traffic.
 *
 * Clients that share a quota share a token bucket. The bucket holds one quota window of usage and
 * can be overdrawn; its clients are then throttled until it is back at zero. Times are monotonic
 * milliseconds. Event-loop thread only. */
#pragma once

#include "broker/metadata/security_entries.h"
#include "common/base/token_bucket.h"

struct settings;

struct quota_bucket {
    struct token_bucket tokens;
    /* The earliest ticket among the requests that wait for the debt to be paid. It is void after
     * reserved_until_ms, because that request's connection may have closed. */
    uint64_t first_ticket;
    int64_t reserved_until_ms;
    /* Set by client_quotas_bucket(): the names that share the bucket, or "" for any name. */
    const char *names[IMAGE_QUOTA_TYPES];
};

struct client_quotas;

/* `settings` supplies the quota windows. Beyond `max_bytes`, the oldest buckets are dropped. */
struct client_quotas *client_quotas_new(const struct settings *settings, size_t max_bytes);
void client_quotas_free(struct client_quotas *quotas); /* Accepts NULL. */
/* Must be called for every change of the image that is passed to the lookups. Accepts NULL. */
void client_quotas_apply(struct client_quotas *quotas, const struct image_delta *delta);

/* Returns the refilled bucket of the most specific quota that applies to a client, or NULL if none
 * does. `names` holds the client's user and client id or, for QUOTA_CONNECTIONS, its IP address. A
 * token is a byte, a partition, a connection, or one percent of a second of CPU time. The bucket is
 * valid until a call with a later `now_ms`. */
struct quota_bucket *client_quotas_bucket(struct client_quotas *quotas, const struct image *image,
                                          enum quota_kind kind,
                                          const char *const names[IMAGE_QUOTA_TYPES],
                                          int64_t now_ms);
