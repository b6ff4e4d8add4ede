/* Predicts what a topic will do with records that bring their own timestamps and partitions. */
#pragma once

#include "console/app/options.h"
#include "console/cluster/session.h"
#include "console/records/partitioner.h"
#include "console/records/topic_limits.h"

struct record_producer;

struct destination {
    const struct record_options *options;
    const struct topic_client *client;
    struct topic_limits limits;
    int64_t expired; /* The accepted records that are older than retention_ms. */
};

/* Reads the settings of the producer's topic with session->client, which must not exist yet. The
 * producer must have the topic's metadata. Warnings go to standard error. */
void destination_init(struct destination *d, struct session *session, const struct options *o,
                      struct record_producer *producer);
/* Returns false, with the reason and the remedy, if the topic would reject `m`. Prints a warning
 * for the first record that would expire at once. */
bool destination_accepts(struct destination *d, const struct message *m, struct err_text *error);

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
