/* Test fixture: a simulated cluster of combined broker and controller nodes with ids 1 to 3. Each
 * has the log directories /data/a, which holds the metadata log, and /data/b. Functions that take a
 * topic operate on its partition 0. */
#pragma once

#include "tests/broker/single_broker_fixture.h"

enum { ONE_BROKER = 1, THREE_BROKERS = 3, TEST_TOPIC_NAME_BYTES = 240 };

struct three_brokers {
    struct sim *sim;
    struct sim_node *client;
    int count;
    struct one_broker servers[3];
};

/* Starts `count` brokers (1 or 3) and waits until they are ready. */
struct three_brokers *three_brokers_new(uint64_t seed, int count);
/* `overrides` is NULL or a NULL-terminated list of "KEY=VALUE" settings for every broker. */
struct three_brokers *three_brokers_new_with(uint64_t seed, int count,
                                             const char *const *overrides);
void three_brokers_free(struct three_brokers *t);
struct one_broker *brokers_get(struct three_brokers *t, int32_t id);
/* Restarts a broker and waits until it is ready or has failed. */
void brokers_start(struct three_brokers *t, int32_t id);
/* Restarts a broker without waiting. */
void brokers_start_async(struct three_brokers *t, int32_t id);
/* Shuts a broker down cleanly. */
void brokers_stop(struct three_brokers *t, int32_t id);
void brokers_kill(struct three_brokers *t, int32_t id);
/* Cuts the power of all brokers at once, restarts them and waits until they are ready. */
void brokers_cycle_power(struct three_brokers *t);
void brokers_run(struct three_brokers *t, int64_t for_ms);

/* Creates a topic with one partition that is replicated on every broker. Returns the topic id. */
struct uuid brokers_create_topic(struct three_brokers *t, const char *name);
void brokers_set_config(struct three_brokers *t, enum image_resource type,
                        const char *resource_name, const char *name, const char *value);
void brokers_set_topic_config(struct three_brokers *t, const char *topic, const char *name,
                              const char *value);
void brokers_set_min_isr(struct three_brokers *t, const char *topic, const char *value);
/* Lets acks=1 return before the followers have the record, so that a test can get ahead of them. */
void brokers_respond_early(struct three_brokers *t, const char *topic);
void brokers_delete_topic(struct three_brokers *t, const char *name);
/* Produces `count` records to the leader, one at a time with acks=all. Each must succeed. */
void brokers_produce(struct three_brokers *t, const char *topic, int count);
/* Produces one record to broker `id` with acks=all and returns the error code. */
int16_t brokers_produce_at(struct three_brokers *t, int32_t id, const char *topic);
int16_t brokers_produce_acks(struct three_brokers *t, int32_t id, const char *topic, int16_t acks);
/* Produces a record of `size` bytes with acks=1 and returns the error code. */
int16_t brokers_produce_bytes(struct three_brokers *t, int32_t id, const char *topic, size_t size);
/* Starts a reassignment through broker ids[0]. */
void brokers_reassign(struct three_brokers *t, const char *topic, int32_t *ids, int32_t count);
int16_t brokers_elect_unclean(struct three_brokers *t, int32_t via_id, const char *topic);
/* Consumes from `offset` to the high watermark on broker `id`. Returns the number of records, or a
 * negated Kafka error code. */
int64_t brokers_read(struct three_brokers *t, int32_t id, const char *topic, int64_t offset);

/* Returns the partition from broker `id`'s metadata image, or NULL if the topic is unknown. */
const struct image_partition *brokers_partition(struct three_brokers *t, int32_t id,
                                                const char *topic);
/* Returns the leader according to the first running broker. */
int32_t brokers_leader(struct three_brokers *t, const char *topic);
/* Runs until broker `id` sees a leader and an ISR of `count` replicas. */
void brokers_await_isr(struct three_brokers *t, int32_t id, const char *topic, int32_t count);
void brokers_await_leader(struct three_brokers *t, int32_t id, const char *topic, bool has_leader);
struct replica *brokers_replica(struct three_brokers *t, int32_t id, const char *topic);

/* A partition's leader, ISR size and offline status, as reported in a Metadata response. */
struct partition_view {
    int32_t leader;
    int32_t isr;
    /* True if the broker passed to brokers_metadata as `id` is listed among the offline
     * replicas. */
    bool offline;
};
struct partition_view brokers_metadata(struct three_brokers *t, int32_t via_id, const char *topic,
                                       int32_t id);

/* Returns true if broker `id` keeps its replica in /data/b. */
bool brokers_in_second_dir(struct three_brokers *t, int32_t id, const char *topic);
/* Makes the disk operations in the bit mask `ops` fail with an I/O error in /data/b. */
void brokers_fail_second_dir(struct three_brokers *t, int32_t id, unsigned ops);

/* Finds the path of the partition's first segment on broker `id`. Returns false if it is absent. */
bool brokers_segment(struct three_brokers *t, int32_t id, const char *topic, char *path,
                     size_t size);
/* Counts the files in the partition's -stray directories on broker `id`. */
int brokers_stray_files(struct three_brokers *t, int32_t id, const char *topic);

/* Writes a 1 MiB filler file and limits the broker's disk so that `bytes` remain free. */
void brokers_set_free_space(struct three_brokers *t, int32_t id, int64_t bytes);
/* Fills the disk of broker `id`. First creates `count` topics with one record each, and stores
 * their names, which are `digits` characters long, in `names`. Then limits the free space to
 * `bytes` and produces to one topic until that fails. Returns that topic's name. */
const char *brokers_fill_disk(struct three_brokers *t, int32_t id,
                              char (*names)[TEST_TOPIC_NAME_BYTES], int count, int digits,
                              int64_t bytes);
/* Returns the seconds until the leader known to broker `via_id` accepts a record, or -1 after 20
 * minutes. */
int brokers_seconds_until_writable(struct three_brokers *t, int32_t via_id, const char *topic);
/* Returns the node id of the active controller, or 0 if there is none. */
int32_t brokers_active_controller(struct three_brokers *t);
/* Removes all files but partition.metadata from a segment's directory. The log then does not open.
 */
void brokers_empty_partition(struct three_brokers *t, int32_t id, const char *segment_path);
