/* The mock cluster's state, loaded from a JSON file (see mock.h) and changed by admin requests. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/err.h"
#include "common/base/uuid.h"

enum { MOCK_MAX_REPLICAS = 8, MOCK_NO_COMMIT = -2 };

struct mock_broker {
    int32_t id;
    const char *rack; /* May be NULL. */
    bool fenced;
    bool dead;
    uint16_t port;
    int64_t lag; /* Lag of the follower replicas on this broker, in records. */
    bool out_of_sync;
    int64_t back_after_ms; /* How long a lagging broker stays out of the ISR; 0 means forever. */
    bool growing;
};

struct mock_partition {
    int32_t leader; /* -1 if the partition is offline. */
    int32_t leader_epoch;
    int32_t replicas[MOCK_MAX_REPLICAS]; /* Broker ids, preferred leader first. */
    int replica_count;
    int64_t appended; /* Offsets in addition to those that the topic's rate gives. */
};

struct mock_topic {
    char *name;
    struct uuid id;
    struct mock_partition *partitions;
    int partition_count;
    int min_insync;
    double rate; /* Records per second per partition. */
    int64_t start;
    int64_t end; /* The log end offset when the mock started. */
    int16_t error;
};

struct mock_group {
    char *name;
    const char *state;
    const char *type;
    const struct mock_topic *topic; /* May be NULL. */
    int members;
    int64_t lag;
    int64_t *committed; /* Offsets by partition (-1 if unset, or MOCK_NO_COMMIT). May be NULL. */
    int16_t error;
    bool is_simple; /* Its consumers assign partitions themselves. */
};

struct mock_fault {
    int16_t api_key; /* The API to inject the fault into, or -1 for all APIs. */
    int32_t broker;  /* The broker to inject the fault into, or -1 for all brokers. */
    int64_t delay_ms;
    int16_t error;
    bool mute;
    bool cut;
    bool garbage;
    bool absent;
    bool broker_configs;
};

struct mock_cluster {
    struct arena arena;
    const char *cluster_id;
    struct mock_broker *brokers;
    int broker_count;
    struct mock_topic *topics; /* Sorted by name. */
    int topic_count;
    struct mock_group *groups; /* Sorted by name. */
    int group_count;
    struct mock_fault *faults;
    int fault_count;
    bool has_entries;
    struct mock_entry *entries; /* The last written first. */
    int64_t entries_version;
    int64_t lease_ms;
    int64_t began_ms;
    int64_t now_ms; /* The current time, updated before each request is handled. */
};

/* Loads the JSON file. On ERR_INVALID, `text` names the file, the entry and the expected value. */
enum err mock_cluster_read(struct mock_cluster *c, const char *path, struct err_text *text);
void mock_cluster_free(struct mock_cluster *c);

struct mock_broker *mock_broker_of(const struct mock_cluster *c, int32_t id);
/* These lookups return NULL for an unknown name. `name` need not be NUL-terminated. */
struct mock_topic *mock_topic_of(const struct mock_cluster *c, const char *name, int32_t size);
struct mock_group *mock_group_of(const struct mock_cluster *c, const char *name, int32_t size);

bool mock_in_sync(const struct mock_cluster *c, const struct mock_partition *p, int32_t broker);
/* Returns the log end offset of the replica on `broker`. */
int64_t mock_replica_end(const struct mock_cluster *c, const struct mock_topic *t,
                         const struct mock_partition *p, int32_t broker);
int64_t mock_high_watermark(const struct mock_cluster *c, const struct mock_topic *t,
                            const struct mock_partition *p);
int64_t mock_committed(const struct mock_cluster *c, const struct mock_group *g, int partition);
/* Returns the id of the group's coordinator, or -1 if no broker is live. */
int32_t mock_coordinator(const struct mock_cluster *c, const struct mock_group *g);
