/* Counts traffic by client, and by client and partition, in bounded memory. Event-loop thread only.
 *
 * A client is a user, a host and a client id; a tenant is a user and a host. Both tables keep their
 * heaviest entries (heavy_hitters.h), with the tenant as the owner. A client without an entry
 * counts towards its tenant's shared entry, so a tenant that invents client ids is still named.
 * Traffic without even that, and that of replaced entries, remains in client_table_total(). */
#pragma once

#include "broker/metrics/heavy_hitters.h"
#include "common/wire/statistics.h"
#include "common/wire/wire.h"

enum {
    CLIENT_TABLE_CLIENTS = 2048,
    CLIENT_TABLE_PARTITIONS = 8192,
    /* The sizes of the stored strings, with the terminator. Longer ones are truncated. */
    CLIENT_NAME_BYTES = 256,
    CLIENT_ADDRESS_BYTES = 64,
    CLIENT_SOFTWARE_BYTES = 48
};

/* Cumulative counters. The bytes are those of whole requests and responses. */
struct client_counters {
    int64_t requests;
    int64_t bytes_in;
    int64_t bytes_out;
    int64_t records_in;
    int64_t records_out;
    int64_t errors; /* Responses with at least one error code. */
    int64_t throttle_ms;
    int64_t connections_opened;
};

/* What a client has stated in ApiVersions (KIP-511), or empty strings. */
struct client_software {
    char name[CLIENT_SOFTWARE_BYTES];
    char version[CLIENT_SOFTWARE_BYTES];
};

/* The worst values that the client's instances have sent in one push interval. */
struct client_report {
    double values[CLIENT_REPORTED_COUNT]; /* Negative if unknown. */
    int64_t received_ms;                  /* Of the interval's first push. */
    int64_t expires_ms;                   /* 0 if there is no report. */
};

struct client_entry {
    struct heavy_hitter base;
    struct client_counters counters;
    struct client_counters earlier[2]; /* At client_table.earlier_ms. */
    int32_t connections;
    bool is_shared;         /* The entry counts the tenant's clients that have none of their own. */
    bool is_node;           /* The client has sent a request that only another node may send. */
    bool is_truncated;      /* `user` or `client_id` is incomplete. */
    enum kafka_error error; /* The latest error code, or 0, with its API key and time. */
    int16_t error_api_key;
    int64_t error_ms;
    int32_t client_id_size; /* Before truncation. */
    char client_id[CLIENT_NAME_BYTES];
    char user[CLIENT_NAME_BYTES];
    char host[CLIENT_ADDRESS_BYTES];
    struct client_software software; /* That of the latest connection. */
    struct client_report report;
    char user_groups[CLIENT_NAME_BYTES]; /* Those of the latest login, as in acl_groups.names. */
};

/* Record batches that a client has written to a partition or read from it. */
struct client_transfer {
    int64_t bytes_in;
    int64_t bytes_out;
    int64_t records_in;
    int64_t records_out;
    int64_t next_offset; /* The offset after those that the latest Fetch returned, or 0. */
    int64_t fetch_offset; /* The offset that this Fetch asked for. */
    int64_t connected_ms; /* Tells its connection from the client's others. */
};

/* The latest time that a client fetched records of a partition again. */
struct fetch_jump {
    int64_t from_offset; /* The offset that it would have fetched next, or 0 without a jump. */
    int64_t to_offset;
    int64_t first_ms; /* Of the first of several jumps in close succession. */
    int64_t last_ms;
    bool is_new_connection; /* The client has restarted, or another has the same names. */
};

struct client_partition {
    struct heavy_hitter base;
    const struct client_entry *client; /* It has been replaced unless its id is client_entry_id. */
    int64_t client_entry_id;
    struct uuid topic_id;
    int32_t partition;
    struct client_transfer counters;
    struct client_transfer earlier[2]; /* At client_table.earlier_ms. */
    struct fetch_jump jump;
};

struct client_table {
    struct heavy_hitters clients;    /* Of struct client_entry. */
    struct heavy_hitters partitions; /* Of struct client_partition. */
    struct client_entry unlisted;
    /* The last two times at which the counters were copied, the older first. Both are 0 at first,
     * as are the copies. */
    int64_t earlier_ms[2];
    struct client_counters earlier_totals[2];
};

/* Says where a client's traffic is counted. It owns nothing, and may be copied and kept as long as
 * the table exists. A zeroed reference counts nothing. */
struct client_ref {
    struct client_table *table;
    struct client_entry *entry;
    int64_t entry_id;
    uint64_t key; /* The client's own, even if `entry` is shared. */
};

/* The state of one connection. It starts zeroed. */
struct client_binding {
    struct client_ref ref;
    bool is_counted; /* It has been counted in connections_opened. */
    struct client_software software;
    const char *user_groups; /* NULL if there are none. The owner sets it while unbound. */
};

struct client_table *client_table_new(void);
void client_table_free(struct client_table *table); /* Accepts NULL. */
/* Returns the counters of all traffic since the table was created. */
struct client_counters client_table_total(const struct client_table *table);

/* Copies the counters if CLIENT_WINDOW_MS have passed since the last time. */
void client_table_advance_window(struct client_table *table, int64_t now_ms);

/* Makes binding->ref refer to a client. This only compares the client id, unless that has changed
 * or has no entry. Unbind the connection before its user changes. */
void client_bind(struct client_table *table, struct client_binding *binding, const char *user,
                 const char *host, struct wire_str client_id, int64_t now_ms);
void client_unbind(struct client_binding *binding, int64_t now_ms);
/* Returns true if ref->entry still has the names of the client, or of its tenant. */
bool client_is_listed(const struct client_ref *ref);
void client_set_software(struct client_binding *binding, struct wire_str name,
                         struct wire_str version);

void client_count_request(const struct client_ref *ref, int64_t bytes, bool is_from_node,
                          int64_t now_ms);
void client_count_response(const struct client_ref *ref, int64_t bytes, int64_t now_ms);
void client_count_error(const struct client_ref *ref, int16_t api_key, enum kafka_error error,
                        int64_t now_ms);
void client_count_throttle(const struct client_ref *ref, int64_t throttle_ms, int64_t now_ms);
struct client_report client_report_unknown(void);
/* Adds the values of one push. A client without an entry of its own has no report. */
void client_set_report(const struct client_ref *ref, const struct client_report *report,
                       int32_t interval_ms, int64_t now_ms);
/* Another node's partitions are not listed, because it replicates all of them. */
void client_count_transfer(const struct client_ref *ref, const struct uuid *topic_id,
                           int32_t partition, struct client_transfer transfer, int64_t now_ms);
