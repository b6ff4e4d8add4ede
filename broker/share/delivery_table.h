/* Counts what becomes of the records that this broker delivers to share groups, for the metrics and
 * DescribeStatistics. It does no I/O. Times are monotonic, in ms. Event-loop thread only.
 *
 * A share partition is freed whenever its last member disconnects, which a worker that keeps
 * crashing does every few seconds. Its entry therefore stays for DELIVERY_KEPT_MS, and also after
 * the leadership has moved. The oldest of those closed entries are dropped early if they exceed
 * DELIVERY_KEPT_BYTES. An open entry is part of its share partition's memory charge. */
#pragma once

#include "broker/metrics/change_table.h"
#include "common/base/hash.h"
#include "common/base/list.h"
#include "common/base/uuid.h"
#include "common/wire/delivery_events.h"

enum { DELIVERY_KEPT_MS = 3600000, DELIVERY_KEPT_BYTES = 4 << 20 };

struct share_partition_key {
    struct uuid topic_id;
    int32_t partition;
};

/* The present state of a share partition. It is zero unless the partition is loaded. */
struct delivery_backlog {
    int64_t acquired_count;
    /* The oldest record that was delivered and is not finished. It is valid if delivery_count > 0.
     */
    int64_t offset;
    int64_t delivered_ms; /* Its first delivery by this leader, or 0 if there was none yet. */
    int16_t delivery_count;
    enum delivery_lock lock;
};

/* The group's settings at the time of the entry's last event. */
struct delivery_settings {
    int32_t count_limit;
    int32_t lock_ms;
    bool has_dead_letters;
};

struct delivery_period {
    int64_t start_ms;
    int64_t counts[DELIVERY_EVENTS];
};

/* One pair of a group and a partition. All counts are of records. */
struct delivery_entry {
    struct share_partition_key key;
    struct delivery_group *group;
    int64_t totals[DELIVERY_EVENTS];
    int64_t last_ms[DELIVERY_EVENTS]; /* Valid if the total is positive. */
    int64_t discarded_offset;         /* The last one, if there is any. */
    struct delivery_period previous;  /* The recent counts are the sums of both periods. */
    struct delivery_period current;
    struct delivery_backlog backlog;
    struct delivery_settings settings;
    /* Private. */
    UT_hash_handle hh;
    int32_t slot;
    int64_t active_ms;
    int64_t closed_ms;
    struct list closed_node;
};

/* A group exists while it has an entry. */
struct delivery_group {
    UT_hash_handle hh;
    struct delivery_entry *entries;  /* A hash table. */
    int64_t totals[DELIVERY_EVENTS]; /* They include the entries that were dropped. */
    int64_t created_ms;
    int32_t slot;
    char id[];
};

struct delivery_table {
    struct change_table entries;     /* An entry is marked whenever its public fields change. */
    struct change_table group_slots; /* Lets a reader that pauses visit the groups by number. */
    /* Private. */
    struct delivery_group *groups;
    struct list closed; /* Oldest first. */
    int64_t closed_bytes;
};

void delivery_table_init(struct delivery_table *table);
/* All entries must be closed. */
void delivery_table_free(struct delivery_table *table);

/* Returns the entry of a share partition, which continues a closed one if that still exists. It is
 * valid until delivery_table_close(), and must not be open already. */
struct delivery_entry *delivery_table_open(struct delivery_table *table, const char *group_id,
                                           const struct share_partition_key *key, int64_t now_ms);
void delivery_table_close(struct delivery_table *table, struct delivery_entry *entry,
                          int64_t now_ms);
/* Drops the closed entries that are too old. The table has no timer for this. */
void delivery_table_expire(struct delivery_table *table, int64_t now_ms);

/* Adds a positive `count` to one of the entry's counts. */
void delivery_table_count(struct delivery_table *table, struct delivery_entry *entry,
                          enum delivery_event event, int64_t count, int64_t now_ms);
void delivery_table_set_backlog(struct delivery_table *table, struct delivery_entry *entry,
                                struct delivery_backlog backlog);
