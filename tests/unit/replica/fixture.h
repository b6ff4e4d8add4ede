/* A test fixture with one broker's replica manager on a simulated disk, driven by metadata
 * records. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/replica/replica.h"
#include "common/wire/batch.h"
#include "common/wire/kafka_error.h"
#include "tests/sim/env/sim.h"
#include "tests/unit/metadata/record_builders.h"

struct groups;

struct fixture {
    struct sim *sim;
    struct sim_node *node;
    struct env *env;
    struct log_dir *dir;
    struct image *image;
    struct replica_manager *replicas;
    /* An optional group coordinator, which is notified of leadership changes of
     * __consumer_offsets. */
    struct groups *groups;
    int64_t next_record;
    /* The transport that the next fixture_open gives to the replica manager, or NULL. */
    struct rpc *links;
    int32_t min_isr;
    int32_t leader_recovery_timeout_ms; /* Takes effect at the next fixture_open. */
    bool unclean_election;
    /* The flush.messages config of test topics whose names start with "any". */
    int64_t flush_messages;
    bool completed;
    /* How often the became_leader and lost_leadership callbacks have run. */
    int elected;
    int lost;
};

enum { LOCAL_BROKER = 1 };

struct fixture *fixture_new(uint64_t seed);
void fixture_free(struct fixture *f);
void fixture_run(struct fixture *f, int64_t for_ms);
/* Runs the simulation until *flag is set. Fails after a minute of simulated time. */
void fixture_wait(struct fixture *f, const bool *flag);
/* Opens the log directory and an empty replica manager. The disk persists across fixture_close. */
void fixture_open(struct fixture *f);
/* Closes the replica manager and the log directory cleanly. The metadata image is kept. */
void fixture_close(struct fixture *f);
/* Applies and publishes the metadata records, then empties the list. */
void fixture_apply(struct fixture *f, struct record_list *list);
/* Publishes the whole metadata image, as at startup. */
void fixture_apply_all(struct fixture *f);
/* Creates a topic led by replicas[0] and waits until its logs are open. Topics whose names start
 * with "soft" do not fsync on append. */
struct uuid fixture_topic(struct fixture *f, const char *name, int32_t partitions,
                          const int32_t *replicas, int32_t replica_count);
struct replica *fixture_replica(struct fixture *f, struct uuid id, int32_t partition);

/* Builds a batch with one record. A negative `producer_id` makes it non-idempotent. */
struct buf *fixture_batch(int64_t producer_id, int32_t sequence, const char *value);
