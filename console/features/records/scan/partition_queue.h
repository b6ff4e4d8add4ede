/* The records of one partition that a producer has not had acknowledged, and their batches. No I/O.
 *
 * Up to five batches are in flight, because a broker recognizes the retries of that many (KIP-98).
 * The broker refuses a batch whose predecessor is missing, so a failure reorders nothing. After a
 * failure, the batches are sent again one at a time.
 *
 * A broker that does not know the producer accepts any sequence number (KIP-360). If batches 0 to 9
 * and 10 to 19 were in flight and the first failed, record 10 would be stored before record 0. A
 * batch therefore travels alone, unless the partition has acknowledged one recently. */
#pragma once

#include "console/features/records/formats/message.h"

enum { PARTITION_QUEUE_BATCHES_MAX = 5, PARTITION_QUEUE_RECENT_MS = 5000 };

/* The caller owns it, and keeps it at the same address until its batch has left the queue. */
struct queued_record {
    struct queued_record *next;
    struct message *message;
    void *owner; /* For the caller. */
};

enum queued_batch_state {
    QUEUED_BATCH_IN_FLIGHT,
    QUEUED_BATCH_FAILED,
    QUEUED_BATCH_TOO_LARGE /* Its records and all later ones need new batches. */
};

struct queued_batch {
    enum queued_batch_state state;
    struct queued_record *first;
    int32_t record_count;
    int32_t sequence;
    struct bytes bytes; /* They stay the same for every retry. */
    size_t uncompressed_bytes;
    bool maybe_written; /* An attempt that failed may have appended the batch. */
};

/* Starts zeroed. */
struct partition_queue {
    struct queued_batch *batches[PARTITION_QUEUE_BATCHES_MAX]; /* The oldest comes first. */
    int batch_count;
    struct queued_record *unbatched; /* The first record that is in no batch, or nullptr. */
    struct queued_record *last;
    int32_t sequence; /* That of `unbatched`. */
    int32_t leader;   /* The destination of the batches in flight. */
    int64_t pipelines_until_ms;
};

struct batch_options {
    int64_t producer_id;
    int16_t producer_epoch;
    int64_t timestamp_ms; /* Negative if the records keep their own. */
    size_t max_bytes;     /* Before compression. A larger record gets a batch of its own. */
};

void partition_queue_free(struct partition_queue *queue);
void partition_queue_add(struct partition_queue *queue, struct queued_record *record);
/* Returns true if partition_queue_take() has a batch for this leader. */
bool partition_queue_is_ready(const struct partition_queue *queue, int32_t leader, int64_t now_ms);
/* Returns the batch to send, which is then in flight. The queue must be ready. */
struct queued_batch *partition_queue_take(struct partition_queue *queue, int32_t leader,
                                          const struct batch_options *options);
/* Frees the oldest batch, which has been acknowledged. For a failure, the caller sets the state. */
void partition_queue_acknowledge(struct partition_queue *queue, int64_t now_ms);
/* Returns the number of records that were sent, and neither acknowledged nor rejected. */
int64_t partition_queue_count_unknown(const struct partition_queue *queue);
