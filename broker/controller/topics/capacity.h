/* Refuses new topics, partitions and replicas that do not fit a node's memory. The capacities and
 * their use are both in the image (metadata/topic_memory.h), so a new controller knows them at
 * once.
 *
 * Brokers count also while they are fenced, and controllers while they are voters. Moves that keep
 * the replication factor are not checked, so that a rebuild or a drain is never blocked.
 * Event-loop thread only. */
#pragma once

#include "broker/controller/controller_internal.h"

enum capacity_class {
    CAPACITY_ORDINARY,
    CAPACITY_RECOVERY, /* An undelete, adoption or restore may use the reserve. */
    /* A full node must not prevent these changes of an existing topic, so they are refused only if
       the metadata alone is twice the capacity. */
    CAPACITY_SHORT_CONFIGS
};

struct node_capacities {
    struct node_capacity {
        int32_t id;
        int64_t bytes; /* 0 if the node reports no capacity */
    } * items;
    int32_t count;
};

/* Returns the brokers and voters, in `arena`. */
struct node_capacities capacity_list_nodes(const struct controller *controller,
                                           struct arena *arena);

/* Forgets what a request was admitted, once its records are in the image or discarded. */
void capacity_reset(struct controller *controller);
/* Checks the records from index `first` on, which create or extend `topic`, on top of what the
 * request was already admitted. Returns 0, or an error with a message in `text`: POLICY_VIOLATION,
 * or THROTTLING_QUOTA_EXCEEDED while a broker has too many deleted replicas to erase. */
enum kafka_error capacity_admit_records(struct controller *controller, const char *topic,
                                        enum capacity_class class,
                                        const struct record_list *records, size_t first,
                                        struct err_text *text);
/* Does the same for a reassignment that raises a partition's replication factor. */
enum kafka_error capacity_admit_replicas(struct controller *controller, const char *topic,
                                         struct image_ids current, struct image_ids target,
                                         struct err_text *text);
/* Returns how many replicas surely fit a broker, besides the metadata of the new partitions. */
int64_t capacity_spare_replicas(const struct controller *controller,
                                const struct image_broker *broker, int32_t partition_count,
                                int32_t replication_factor);
