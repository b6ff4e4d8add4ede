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
 * The failed batch may also have been stored by another leader, and the broker cannot tell. It
 * therefore blocks a batch only once: a producer that sends it again has settled the earlier ones.
 *
 * The table has a fixed size, because losing an entry only falls back to Kafka's behaviour. */
#include "broker/api/producer_sequence_guard.h"

#include "common/base/hash.h"

enum {
    REMEMBER_MS = 300000,
    /* A producer that has given up the first batch must learn of the gap. */
    REPEAT_ERROR_MS = 10000
};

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
    struct sequence_guard_entry *bucket =
        sequence_guard_is_empty(guard, now_ms) ? NULL : bucket_of(guard, key);
    for (int i = 0; bucket != NULL && i < SEQUENCE_GUARD_BUCKET_SIZE; i++) {
        struct sequence_guard_entry *entry = &bucket[i];
        const struct sequence_guard_key *other = &entry->rejected.key;
        if (now_ms < entry->until_ms && other->topic == key->topic &&
            other->partition == key->partition && other->producer_id == key->producer_id &&
            other->producer_epoch == key->producer_epoch) {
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
    *oldest = (struct sequence_guard_entry){.rejected = {.key = *key, .sequence = INT32_MAX}};
    return oldest;
}

/* CORRUPT_MESSAGE describes only the first batch, and not every producer retries it. */
static enum kafka_error error_behind(const struct sequence_guard_entry *entry)
{
    return entry->error != KAFKA_CORRUPT_MESSAGE ? entry->error
                                                 : KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
}

/* Returns true if the failure concerned an earlier topic of this name, or an earlier replica. */
static bool is_outdated(const struct sequence_guard_batch *rejected, const struct uuid *topic_id,
                        int32_t initial_epoch)
{
    return (!uuid_is_zero(&rejected->topic_id) && !uuid_equal(&rejected->topic_id, topic_id)) ||
           (rejected->leader_epoch >= 0 && rejected->leader_epoch < initial_epoch);
}

enum kafka_error sequence_guard_admit(struct sequence_guard *guard,
                                      const struct sequence_guard_batch *batch,
                                      int32_t initial_epoch, int64_t now_ms)
{
    struct sequence_guard_entry *entry = find(guard, &batch->key, now_ms);
    if (entry == NULL || batch->sequence <= entry->rejected.sequence) {
        return KAFKA_NONE;
    }
    if (is_outdated(&entry->rejected, &batch->topic_id, initial_epoch) ||
        batch->sequence > entry->rejected.next_sequence ||
        entry->blocked_count == SEQUENCE_GUARD_MAX_BEHIND ||
        ARRAY_ANY(sequence, entry->blocked, entry->blocked_count, *sequence == batch->sequence)) {
        entry->until_ms = 0;
        return KAFKA_NONE;
    }
    entry->blocked[entry->blocked_count++] = batch->sequence;
    entry->rejected.next_sequence = MAX(entry->rejected.next_sequence, batch->next_sequence);
    return error_behind(entry);
}

static void record_failure(struct sequence_guard_entry *entry,
                           const struct sequence_guard_batch *batch, enum kafka_error error)
{
    struct sequence_guard_batch earlier = entry->rejected;
    entry->rejected = *batch;
    entry->rejected.sequence = MIN(earlier.sequence, batch->sequence);
    entry->rejected.next_sequence = MAX(earlier.next_sequence, batch->next_sequence);
    entry->error = error;
    entry->blocked_count = 0;
}

enum kafka_error sequence_guard_record(struct sequence_guard *guard,
                                       const struct sequence_guard_batch *batch,
                                       enum kafka_error error, int64_t now_ms)
{
    struct sequence_guard_entry *entry = find(guard, &batch->key, now_ms);
    if (error != KAFKA_NONE && kafka_error_retriable(error)) {
        entry = entry != NULL ? entry : replace_oldest(guard, &batch->key);
        record_failure(entry, batch, error);
        entry->until_ms = guard->until_ms = now_ms + REMEMBER_MS;
        return error;
    }
    if (entry != NULL && error == KAFKA_NONE) {
        entry->rejected.sequence = INT32_MAX;
        entry->until_ms =
            batch->next_sequence < entry->rejected.next_sequence ? entry->until_ms : 0;
    }
    if (entry == NULL || error != KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER) {
        return error;
    }
    entry->rejected.next_sequence = MAX(entry->rejected.next_sequence, batch->next_sequence);
    return now_ms < entry->until_ms - REMEMBER_MS + REPEAT_ERROR_MS ? error_behind(entry) : error;
}
