/* Mirrors each broker's tables of clients (section 8 of DescribeStatistics), and derives the
 * snapshot's clients and their rates from them. It does no I/O.
 *
 * A rate covers the last CLIENT_WINDOW_MS or somewhat more, on the broker's own clock. A broker's
 * tables take at most the two numbers of slots below; the traffic of other entries is `omitted`. */
#pragma once

#include "common/wire/messages/describe_statistics.h"
#include "common/wire/statistics.h"

struct model;

enum {
    CLIENT_TRACKER_CLIENT_SLOTS = 2048,
    CLIENT_TRACKER_PARTITION_SLOTS = 8192,
    /* A client without connections, and a client's idle partition, stay listed for this long. */
    CLIENT_LINGER_MS = 60000
};

/* A zeroed tracker is empty. */
struct client_tracker {
    struct tracked_broker *brokers;
    size_t count;
    size_t capacity;
    bool denied; /* By the latest response. */
};

void client_tracker_free(struct client_tracker *t);
/* Returns the clients_since_ms for the next request to a broker. */
int64_t client_tracker_since_ms(const struct client_tracker *t, int32_t broker);
/* Applies the response to a request for clients. `now_ms` is the console's Unix time. */
void client_tracker_apply(struct client_tracker *t, int32_t broker,
                          const struct describe_statistics_response *response, int64_t now_ms);
/* Replaces draft->clients. It leaves out the brokers that are down or do not respond. */
void client_tracker_publish(struct client_tracker *t, struct model *draft);
