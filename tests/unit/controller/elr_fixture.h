/* The fixture for eligible leader replica (ELR) tests: four brokers, and topic "a" with one
 * partition on brokers 1, 2 and 3. */
#pragma once

#include "tests/unit/controller/fixture.h"

enum { TOPIC_RESOURCE = 2, BROKER_RESOURCE = 4 };
#define MIN_ISR "min.insync.replicas"

struct cluster {
    struct fixture fixture;
    int64_t epochs[5]; /* broker epochs, indexed by broker id */
    uint64_t restart_count;
};

/* Starts the cluster and sets the topic's min.insync.replicas to `min_isr`. */
void cluster_start(struct cluster *cluster, const char *min_isr);
const struct image_partition *partition_state(const struct cluster *cluster);
/* Formats broker ids as "1 2 3". Only the three most recent results stay valid. */
const char *format_ids(struct image_ids ids);

#define ASSERT_PARTITION(cluster, leader_, isr_, elr_, last)                                       \
    do {                                                                                           \
        assert_int_equal(partition_state(cluster)->leader, leader_);                               \
        assert_string_equal(format_ids(partition_state(cluster)->isr), isr_);                      \
        assert_string_equal(format_ids(partition_state(cluster)->elr), elr_);                      \
        assert_string_equal(format_ids(partition_state(cluster)->last_known_elr), last);           \
    } while (0)

void fence(struct cluster *cluster, int32_t id);
void unfence(struct cluster *cluster, int32_t id);
/* Registers a new, still fenced incarnation of the broker. If `clean`, it reports its previous
 * broker epoch. */
void restart(struct cluster *cluster, int32_t id, bool clean);
/* Sends AlterPartition as the leader and returns the error code. `isr` is terminated by 0. */
int16_t alter_isr(struct cluster *cluster, const int32_t *isr);
/* Sets min.insync.replicas on a resource, or deletes it if `value` is NULL. */
int16_t configure(struct fixture *fixture, int8_t type, const char *name, const char *value);
