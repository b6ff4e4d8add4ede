/* The defaults that the controller has chosen for a topic: STORED_REPLICATION_DEFAULTS.
 *
 * A topic without a row, such as one that 0.13.0 or Kafka created, keeps its replicas and its
 * minimum ISR. controller/topics/default_replication.h has the rules. Threading is as in image.h.
 */
#pragma once

#include "broker/metadata/stored_tables.h"

#define MIN_ISR_CONFIG "min.insync.replicas"

enum { DEFAULT_REPLICATION_FACTOR = 3, DEFAULT_MIN_ISR = 2 };

struct replication_defaults {
    /* The factor to which self-healing may raise the topic's, or 0 if it must leave it alone. */
    int32_t replication_factor;
    /* The value that the controller has stored as the topic's min.insync.replicas, or 0. */
    int32_t min_isr;
};

/* Returns false, and zeroes *out, if the topic has no row or an unreadable one. The minimum is 0
 * unless the topic's config still has that value, because other software may have changed it. */
bool replication_defaults_find(const struct image *image, const struct image_topic *topic,
                               struct replication_defaults *out);
/* Adds the record that stores the row, unless the image has the same. Returns false, and adds
 * nothing, if the table is full. */
bool replication_defaults_put(const struct image *image, const struct uuid *topic_id,
                              struct replication_defaults defaults, struct record_list *records);
/* Returns true if an operator has set the cluster-wide min.insync.replicas. */
bool replication_defaults_is_cluster_min_isr_chosen(const struct image *image);
