/* Test fixture: the cluster of three_broker_fixture.h with tiered storage on the simulated object
 * store. The brokers look for work every 500 ms. */
#pragma once

#include "tests/broker/three_broker_fixture.h"
#include "tests/sim/env/sim_object_store.h"

/* A segment of a tiered topic holds this many of the records of brokers_produce(). */
enum { TIERED_SEGMENT_RECORDS = 5, OBJECTS_PER_SEGMENT = 3 };

/* With default settings, a cluster that has restarted changes no object for less than this. */
enum { TIERED_LEASE_WATCH_MS = 70000 };

/* Starts `count` brokers (1 or 3). `overrides` is NULL or a NULL-terminated list of "KEY=VALUE"
 * settings. Free the result with three_brokers_free(). */
struct three_brokers *tiered_brokers_new(uint64_t seed, int count, const char *const *overrides);
/* Creates a tiered topic with one partition on every broker, small segments, no total retention
 * and local.retention.bytes=1, so that only the active segment stays local. Returns the topic id.
 */
struct uuid tiered_create_topic(struct three_brokers *t, const char *name);
/* Runs until broker `id`'s local log starts at `offset` or later. Fails after two minutes,
 * which include the watch of the lease after a restart. */
void tiered_await_local_start(struct three_brokers *t, int32_t id, const char *topic,
                              int64_t offset);
/* Counts the objects of segments, and not the descriptions. */
size_t tiered_object_count(struct three_brokers *t);
/* Runs until the store has exactly `count` such objects and no unfinished upload. Fails after two
 * minutes. */
void tiered_await_objects(struct three_brokers *t, size_t count);
/* Makes every call to the store fail, or ends the outage. */
void tiered_set_outage(struct three_brokers *t, bool is_down);
/* Returns the key of the first object whose key contains `part` and ends with `suffix`, or NULL.
 * The key is valid until the next event. */
const char *tiered_find_object(struct three_brokers *t, const char *part, const char *suffix);
/* Returns the number of the lease's token in the metadata of broker 1, or -1. */
int64_t tiered_lease_sequence(struct three_brokers *t);
