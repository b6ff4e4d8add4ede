/* Handles the batches that an idempotent producer has in flight behind one that failed with a
 * retriable error, as when this broker learns of its election just after the producer.
 *
 * - A log accepts any sequence number from an unknown producer. If it accepted the second batch,
 * the retry of the first would be permanently out of order. Kafka prevents this for transactions
 * only (VerificationStateEntry.lowestSequence).
 * - Kafka answers the later batches with OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka then bumps its
 *   epoch and renumbers its unacknowledged batches, so those that an earlier leader has stored are
 *   stored again (librdkafka issue 4953). They therefore get the error of the first batch.
 *
 * The table has a fixed size, because losing an entry only falls back to Kafka's behaviour. */
#include "broker/api/handlers.h"
#include "common/wire/kafka_error.h"

enum {
    REMEMBER_MS = 300000,
    /* A producer that has given up the first batch must learn of the gap. */
    REPEAT_ERROR_MS = 10000
};

/* Hashes the topic name or id from the request, because the topic may not be in this
 * broker's metadata yet. A collision costs only a retry. */
uint64_t sequence_guard_hash_topic(struct wire_str name, const struct uuid *id)
{
    return name.size > 0 ? hash_bytes(name.data, (size_t)name.size)
                         : hash_bytes(id->bytes, sizeof id->bytes);
}

static struct sequence_guard_entry *bucket_of(struct sequence_guard *guard,
                                              const struct sequence_guard_key *key)
{
    ASSERT(key->producer_id >= 0);
    uint64_t fields[] = {key->topic, (uint64_t)key->partition, (uint64_t)key->producer_id};
    return guard->buckets[hash_bytes(fields, sizeof fields) % SEQUENCE_GUARD_BUCKETS];
}

static struct sequence_guard_entry *find(struct sequence_guard *guard,
                                         const struct sequence_guard_key *key, int64_t now_ms)
{
    struct sequence_guard_entry *bucket = now_ms < guard->until_ms ? bucket_of(guard, key) : NULL;
    for (int i = 0; bucket != NULL && i < SEQUENCE_GUARD_BUCKET_SIZE; i++) {
        struct sequence_guard_entry *entry = &bucket[i];
        if (now_ms < entry->until_ms && entry->key.topic == key->topic &&
            entry->key.partition == key->partition && entry->key.producer_id == key->producer_id &&
            entry->key.producer_epoch == key->producer_epoch) {
            return entry;
        }
    }
    return NULL;
}

static struct sequence_guard_entry *replace_oldest(struct sequence_guard *guard,
                                                   const struct sequence_guard_key *key)
{
    struct sequence_guard_entry *bucket = bucket_of(guard, key);
    struct sequence_guard_entry *oldest = bucket;
    for (int i = 1; i < SEQUENCE_GUARD_BUCKET_SIZE; i++) {
        oldest = bucket[i].until_ms < oldest->until_ms ? &bucket[i] : oldest;
    }
    *oldest = (struct sequence_guard_entry){.key = *key, .lowest_sequence = INT32_MAX};
    return oldest;
}

bool sequence_guard_blocks(struct sequence_guard *guard, const struct sequence_guard_key *key,
                           int32_t sequence, int64_t now_ms)
{
    const struct sequence_guard_entry *entry = find(guard, key, now_ms);
    return entry != NULL && sequence > entry->lowest_sequence;
}

enum kafka_error sequence_guard_record(struct sequence_guard *guard,
                                       const struct sequence_guard_key *key, int32_t sequence,
                                       enum kafka_error error, int64_t now_ms)
{
    struct sequence_guard_entry *entry = find(guard, key, now_ms);
    if (error != KAFKA_NONE && kafka_error_retriable(error)) {
        entry = entry != NULL ? entry : replace_oldest(guard, key);
        entry->lowest_sequence = MIN(sequence, entry->lowest_sequence);
        entry->error = error;
        entry->until_ms = guard->until_ms = now_ms + REMEMBER_MS;
    }
    if (entry == NULL) {
        return error;
    }
    if (error == KAFKA_NONE) {
        entry->lowest_sequence = INT32_MAX;
        entry->until_ms = sequence < entry->highest_sequence ? entry->until_ms : 0;
        return error;
    }
    if (sequence > entry->highest_sequence &&
        (error == entry->error || error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER)) {
        entry->highest_sequence = sequence;
    }
    /* CORRUPT_MESSAGE describes only the first batch, and not every producer retries it. */
    bool repeats = error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER &&
                   entry->error != KAFKA_CORRUPT_MESSAGE &&
                   now_ms < entry->until_ms - REMEMBER_MS + REPEAT_ERROR_MS;
    return repeats ? entry->error : error;
}
