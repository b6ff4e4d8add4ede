/* The server-side partition assignors of KIP-848. They are pure functions, in which members are
 * numbered from 0. */
#pragma once

#include "common/base/prelude.h"

enum { NO_OWNER = -1 };

struct assignor_topic {
    int32_t *subscribers; /* In ascending order. A topic without subscribers is not assigned. */
    int32_t subscriber_count;
    /* For each partition, on entry its previous owner, which is a subscriber or NO_OWNER, and on
     * return its new owner. */
    int32_t *owners;
    int32_t partition_count;
};

/* Gives each subscriber a contiguous range of every topic. Topics with the same subscribers and
 * partition count are therefore co-partitioned. */
void assign_range(struct assignor_topic *topics, size_t topic_count);
/* Evens out the members' partition counts, and otherwise keeps the previous owners. With equal
 * subscriptions, the counts differ by at most one and as few partitions as possible move. With
 * unequal ones, partitions move while a subscriber has at least two fewer than the owner. A
 * member keeps its lowest partitions.
 *
 * The result is that of Kafka's UniformAssignor when it visits the members, the topics and the
 * partitions in the order of their numbers here. Kafka visits them in the order of hash tables. */
void assign_uniform(struct assignor_topic *topics, size_t topic_count, int32_t member_count,
                    bool subscriptions_are_equal);
