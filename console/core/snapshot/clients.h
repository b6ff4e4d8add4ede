/* The cluster's clients and their traffic, merged across brokers. Only barnabasd reports them.
 *
 * A client is a user, a host and a client id. Clients choose their client ids and software names,
 * so these say nothing reliable about a client, and must be sanitized before they are displayed. */
#pragma once

#include "common/wire/client_failure.h"
#include "common/wire/statistics.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/field_value.h"

enum {
    /* A snapshot and a recording keep the busiest clients and rows of client_partition. */
    CLIENTS_MAX = 1000,
    CLIENT_PARTITIONS_MAX = 10000,
    CLIENTS_RECORDED_MAX = 100,
    CLIENT_PARTITIONS_RECORDED_MAX = 500,
    /* A flood is at least this share of a broker's requests or bytes, and at least this rate. */
    CLIENT_FLOOD_PERCENT = 75,
    CLIENT_FLOOD_REQUESTS_PER_S = 1000,
    CLIENT_FLOOD_BYTES_PER_S = 20 << 20
};

enum client_kind {
    CLIENT_APPLICATION,
    CLIENT_CONSOLE, /* The client says that it is this program. */
    CLIENT_NODE,    /* Another broker: replication and other internal traffic. */
    CLIENT_KINDS
};

enum client_measure {
    CLIENT_REQUESTS,
    CLIENT_BYTES_IN, /* Towards the brokers. */
    CLIENT_BYTES_OUT,
    CLIENT_RECORDS_IN,
    CLIENT_RECORDS_OUT,
    CLIENT_ERRORS,
    CLIENT_THROTTLE_MS,
    CLIENT_CONNECTIONS_OPENED,
    CLIENT_MEASURES
};

/* Amounts per second, times 1000. They are MODEL_UNKNOWN until a broker has been polled twice. */
struct client_rates {
    int64_t milli[CLIENT_MEASURES] ROW(1);
};

/* The latest time that a client fetched records of a partition again. */
struct client_jump {
    int64_t to_offset;
    int64_t first_ms; /* Of the first of several jumps in close succession, or 0 without a jump. */
    int64_t last_ms;
    bool is_new_connection; /* The client has restarted, or another has the same id and host. */
};

/* A client's traffic on one partition. Only the bytes, of record batches, and the records are set.
 */
struct client_partition {
    const char *topic ROW(1, FIELD_NAME, TOPIC);
    int32_t partition ROW(2, FIELD_BOUNDED, .max = INT32_MAX);
    struct client_rates rates ROW(3);
    bool has_written ROW(4); /* At any time since the broker began to count. */
    bool has_read ROW(5);
    /* These three are not recorded, and may be 0. */
    int64_t next_offset; /* The offset after those that it last fetched. */
    int64_t active_ms;   /* When it last wrote or read a record. */
    int64_t first_ms;    /* When it first did so. */
    struct client_jump jump; /* It is not recorded either. */
};

struct model_client {
    const char *key;  /* Identifies the client across snapshots. Set by clients_name(). */
    /* NULL for a group member (client_groups.h), which alone has `group`. */
    const char *user ROW(1, FIELD_NAME, HASHED("user"));
    const char *group;
    const char *host ROW(2, FIELD_NAME, HASHED("host"));
    /* NULL for the clients of this user and host that the brokers do not count separately. */
    const char *client_id ROW(3, HASHED("client"));
    /* From the OAuth token, for example "billing, sre", or NULL. */
    const char *user_groups ROW(17, HASHED("groups"));
    const char *software ROW(4, HASHED("library")); /* For example "librdkafka 2.3.0", or NULL. */
    enum client_kind kind ROW(5, FIELD_BOUNDED, .max = CLIENT_KINDS - 1);
    bool is_truncated ROW(6); /* The user or the client id is incomplete. */
    int64_t connections ROW(7);
    int64_t active_ms ROW(8, FIELD_TIME);
    /* The name of the latest error, or NULL, with its API and time. */
    const char *error ROW(9, PUBLIC);
    const char *error_api ROW(10, FIELD_NAME, PUBLIC);
    int64_t error_ms ROW(11, FIELD_TIME);
    struct client_rates rates ROW(12); /* The bytes are those of whole requests and responses. */
    int64_t totals[CLIENT_MEASURES] ROW(13); /* Since each broker began to count the client. */
    /* What the client has measured itself (KIP-714), in thousandths. Valid unless reported_ms is 0.
     */
    int64_t reported_milli[CLIENT_REPORTED_COUNT] ROW(15);
    int64_t reported_ms ROW(16, FIELD_TIME);
    struct client_partition *partitions ROW(14); /* The busiest first. */
    int partition_count;
};

/* A client, or several of one user and host, that dominates a busy broker. */
struct client_flood {
    int32_t broker ROW(1);
    const char *user ROW(2, FIELD_NAME, HASHED("user"));
    const char *host ROW(3, FIELD_NAME, HASHED("host"));
    const char *client_id ROW(4, HASHED("client")); /* NULL for several clients. */
    /* Requests, bytes in or bytes out. */
    enum client_measure measure ROW(5, FIELD_BOUNDED, .max = CLIENT_BYTES_OUT);
    int64_t rate_milli ROW(6);
    /* Of the broker's traffic, without that of other brokers. */
    int percent ROW(7, FIELD_BOUNDED, .max = 100);
};

struct model_clients {
    struct model_client *items ROW(1); /* By client_load(), the busiest first. */
    int count;
    /* The number of brokers whose clients are included. */
    int32_t brokers ROW(2, FIELD_BOUNDED, .max = INT32_MAX);
    bool denied ROW(3); /* A broker requires DESCRIBE on the cluster. */
    /* The traffic that no item includes, and the number of clients that the console left out. */
    struct client_rates omitted ROW(4);
    int64_t omitted_count ROW(5);
    struct client_flood *floods ROW(6); /* At most one for each broker. */
    int flood_count;
};

/* A part of a full event loop's time, as common/wire/schema/describe_statistics.msg defines it. No
 * string is NULL; `topic` is empty unless the share is a topic's, and `name` is the client id. */
struct health_share {
    enum loop_share_kind kind ROW(1, FIELD_BOUNDED, .max = LOOP_SHARE_KINDS - 1);
    int percent ROW(2, FIELD_BOUNDED, .max = 100);
    const char *topic ROW(3, FIELD_NAME, TOPIC);
    const char *name ROW(4, FIELD_NAME, HASHED("client"));
    const char *user ROW(5, FIELD_NAME, HASHED("user"));
    const char *host ROW(6, FIELD_NAME, HASHED("host"));
    int client_count ROW(7, FIELD_BOUNDED, .max = INT16_MAX);
    bool is_node ROW(8);
    int api_key ROW(9, FIELD_BOUNDED, .max = INT16_MAX);
    int64_t per_second ROW(10);
    int64_t mean_bytes ROW(11);
};

enum { BROKER_MAX_CLIENT_FAILURES = 256 };

/* A recent failure of clients, as one broker reports it. The snapshot owns the strings, which are
 * NULL if unknown. Times are by the console's clock. */
struct model_client_failure {
    int32_t broker ROW(1);
    enum client_failure_kind kind ROW(2, FIELD_BOUNDED, .max = CLIENT_FAILURE_KINDS - 1);
    enum client_failure_state state ROW(3, FIELD_BOUNDED, .max = CLIENT_FAILURE_STATES - 1);
    const char *user ROW(5, HASHED("user"));
    const char *host ROW(6, HASHED("host"));
    const char *client_id ROW(4, HASHED("client"));
    const char *object ROW(7, HASHED("object"));
    const char *error ROW(8, PUBLIC);
    const char *detail ROW(9);
    /* The strings describe only the latest of several different failures. */
    bool is_shared ROW(10);
    int64_t count ROW(11, FIELD_QUANTITY);
    int64_t first_ms ROW(12, FIELD_TIME);
    int64_t last_ms ROW(13, FIELD_TIME);
};

/* Returns m->clients, or an empty list. Never returns NULL. */
const struct model_clients *clients_of(const struct model *m);
/* Returns a deep copy with the busiest clients and partitions, or NULL if `from` is NULL. */
struct model_clients *clients_copy(struct arena *arena, const struct model_clients *from,
                                   int max_clients, int max_partitions);
/* Sets client->key from the user, the host and the client id. */
void clients_name(struct arena *arena, struct model_client *client);
/* These return NULL if there is no match. A negative partition matches any of the topic. */
const struct model_client *clients_find(const struct model_clients *all, const char *key);
const struct client_partition *client_find_partition(const struct model_client *client,
                                                     const char *topic, int32_t partition);
/* Returns a sum over the brokers, which is a lower bound if only some of them report clients. */
struct field_value clients_total(const struct model *m, int64_t sum);
/* If some brokers' clients are unknown, appends the reason and returns true. */
bool clients_describe_gap(const struct model *m, char out[TEXT_MAX]);
/* Returns the records per second that the client's partitions do not account for, because they are
 * too many or hidden by ACLs. The other rates are unknown. */
struct client_rates client_unlisted_rates(const struct model_client *client);

/* Adds with model_sum(). */
void client_rates_add(struct client_rates *to, const struct client_rates *from);
struct client_rates client_rates_unknown(void);
/* Combines bytes and requests into one measure for sorting. Unknown rates count as 0. */
int64_t client_load(const struct client_rates *rates);
const char *client_kind_name(enum client_kind kind);
/* Formats the client id for display, with a placeholder in parentheses if it is empty or NULL. An
 * id that could pass for a placeholder is quoted. Returns `out`. */
char *client_label(const char *client_id, char out[TEXT_MAX]);

/* Looks for a flood among one broker's clients, in which those of a user and host are neighbours.
 * `total` is all of the broker's traffic. An application that has the broker to itself floods
 * nothing. Sets all of *out but `broker`, and borrows its strings. */
bool clients_find_flood(const struct model_client *clients, int count, struct client_rates total,
                        struct client_flood *out);
/* Returns the flood on a broker, or NULL. */
const struct client_flood *clients_flooding(const struct model *m, int32_t broker);
/* Returns a flood in which the client takes part, or NULL. */
const struct client_flood *client_flood_of(const struct model *m,
                                           const struct model_client *client);
bool client_is_flooding(const struct model *m, const struct model_client *client);
/* Returns the start of the command that limits a client, such as "barnabas quota alter user=a
 * client=b produce=". It leaves out a NULL user, and a NULL or empty client id. */
const char *client_quota_command(struct arena *arena, const char *user, const char *client_id,
                                 enum client_measure measure);
