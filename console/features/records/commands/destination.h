/* Predicts what a topic will do with records that bring their own timestamps and partitions. */
#pragma once

#include "console/core/app/options.h"
#include "console/core/poller/session.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/records/scan/partitioner.h"
#include "console/features/records/scan/topic_limits.h"

struct record_producer;

struct destination {
    const struct record_options *options;
    const struct topic_client *client;
    struct topic_limits limits;
    enum kafka_error limits_error; /* Why the limits are unknown, or KAFKA_NONE. */
    int32_t partition_count; /* The partitions that receive the records. */
    /* Retention is judged as of this time. Otherwise the oldest record of "--from 7d" would be
     * refused by a topic that keeps seven days. */
    int64_t started_ms;
    int64_t expired;      /* The accepted records that are older than retention_ms. */
    int64_t stored_bytes; /* What the accepted records take at least. */
};

/* Reads the settings of the producer's topic with session->client, which must not exist yet. The
 * producer must have the topic's metadata. `partition` is the one that was named, or ANY_PARTITION.
 * `started_ms` is the Unix time at which the command began. Warnings go to standard error. */
void destination_init(struct destination *d, struct session *session, const struct options *o,
                      struct record_producer *producer, int32_t partition, int64_t started_ms);
/* Returns false, with the reason and the remedy, if the topic would reject `m`, or if its retention
 * would delete records at once. */
bool destination_accepts(struct destination *d, const struct message *m, struct err_text *error);
/* Returns true if destination_accepts() refuses records from some age on. */
bool destination_limits_age(const struct destination *d);

/* Applies --partitioner and --keep-partitions to the zeroed `choice`, whose text stays empty
 * without them. Returns false with a message if they are invalid for the destination's `partition`.
 */
bool destination_parse_partitioner(const struct record_options *r, int32_t partition,
                                   struct partitioner_choice *choice, struct err_text *error);
/* Runs the session until the topic's keys are sampled. Free the result with key_scan_free(). */
struct key_scan *destination_scan_keys(struct session *session, const struct options *o,
                                       const char *topic);
/* Prints a doubtful choice as a warning, and in a dry run any other too, on standard error. */
void destination_print_partitioner(const struct options *o,
                                   const struct partitioner_choice *choice);
