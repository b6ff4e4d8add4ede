/* Produces records to one topic with acks=all. Each partition keeps the order of its records.
 *
 * The producer is idempotent (KIP-98), so retrying after a leader change or a lost response writes
 * no duplicates. Nothing is sent until the change journal and the audit log record it. They receive
 * counts and offsets, never contents. */
#pragma once

#include "console/features/records/scan/partitioner.h"

struct record_producer;
struct target;
struct topic_client;
struct uv_loop_s;

/* Starts zeroed. The owner may change it between two sends. */
struct produce_settings {
    enum partitioner partitioner; /* The hash for keys. */
    bool keeps_timestamps;        /* Otherwise the records get the current time. */
    /* The producer is a step of an action, which the change journal has recorded, so it writes no
     * entry of its own. It also waits for the topic, which the action may just have created. */
    bool is_in_action;
    char source[TEXT_MAX]; /* For the audit log: the origin of copied records, or "". */
    bool is_partial;       /* For the audit log: the owner has stopped early. */
};

/* Totals over the producer's lifetime. */
struct produce_result {
    int64_t produced;
    int64_t unknown;   /* Records that were sent but neither acknowledged nor rejected. */
    int32_t partition; /* The position of the last record produced. */
    int64_t offset;
    struct err_text error; /* Why producing stopped, or "". */
    bool timed_out;
};

/* `target` must outlive the producer. Returns NULL and sets `error` if its addresses are invalid.
 */
struct record_producer *record_producer_new(struct uv_loop_s *loop, const struct target *target,
                                            const char *topic, int64_t timeout_ms,
                                            struct err_text *error);
/* Writes the outcome to the change journal. The loop must run afterwards. Accepts NULL. */
void record_producer_free(struct record_producer *p);
/* Produces the keys, values and headers of `messages`, which must stay valid until `done` runs.
 * ANY_PARTITION is replaced with the key's partition, and `offset` is left negative for each record
 * that was not acknowledged. With `count` 0, only checks that the topic exists.
 *
 * Further sends may follow at once. Their `done` callbacks run once each, later and in order, and
 * may free the producer. After an error, nothing more is sent. */
void record_producer_send(struct record_producer *p, struct message *messages, size_t count,
                          void (*done)(void *ctx), void *ctx);
const struct produce_result *record_producer_result(const struct record_producer *p);
struct produce_settings *record_producer_settings(struct record_producer *p);
/* The client has the topic's metadata once a record_producer_send() has succeeded. */
const struct topic_client *record_producer_client(const struct record_producer *p);
/* Writes a sanitized statement of the result, and returns `out`. */
char *record_producer_describe(const struct record_producer *p, char out[TEXT_MAX]);
