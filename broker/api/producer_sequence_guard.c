/* Keeps the first batches of an idempotent producer in order.
 *
 * A log accepts any sequence number from an unknown producer. Suppose that the first of several
 * in-flight batches fails with a retriable error, such as NOT_ENOUGH_REPLICAS, and the second is
 * accepted. The retry of the first is then permanently out of order, which is fatal for the
 * producer. The guard therefore remembers the rejected sequence, and later sequences get
 * OUT_OF_ORDER_SEQUENCE_NUMBER until it is retried. Kafka does this for transactions only
 * (VerificationStateEntry.lowestSequence).
 *
 * The table is small, because losing an entry only falls back to Kafka's behaviour. */
#include "broker/api/handlers.h"
#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/wire/kafka_error.h"

enum { REMEMBER_MS = 300000 };

/* Hashes the topic name or id from the request, because the topic may not be in this
 * broker's metadata yet. A collision costs only a retry. */
uint64_t sequence_guard_hash_topic(struct wire_str name, const struct uuid *id)
{
    return name.size > 0 ? hash_bytes(name.data, (size_t)name.size)
                         : hash_bytes(id->bytes, sizeof id->bytes);
}

static struct sequence_guard_entry *find(struct sequence_guard *guard,
                                         const struct sequence_guard_key *key)
{
    ASSERT(guard->next < SEQUENCE_GUARD_MAX && key->producer_id >= 0);
    ASSERT(guard->used >= 0 && guard->used <= SEQUENCE_GUARD_MAX);
    for (int i = 0; guard->used > 0 && i < SEQUENCE_GUARD_MAX; i++) {
        struct sequence_guard_entry *entry = &guard->entries[i];
        if (entry->used && entry->key.topic == key->topic &&
            entry->key.partition == key->partition && entry->key.producer_id == key->producer_id &&
            entry->key.producer_epoch == key->producer_epoch) {
            return entry;
        }
    }
    return NULL;
}

static void drop(struct sequence_guard *guard, struct sequence_guard_entry *entry)
{
    ASSERT(entry->used && guard->used > 0);
    entry->used = false;
    guard->used--;
}

void sequence_guard_add(struct sequence_guard *guard, const struct sequence_guard_key *key,
                        int32_t sequence, int64_t now_ms)
{
    struct sequence_guard_entry *entry = find(guard, key);
    if (entry == NULL) {
        entry = &guard->entries[guard->next];
        guard->used += !entry->used;
        guard->next = (guard->next + 1) % SEQUENCE_GUARD_MAX;
        *entry =
            (struct sequence_guard_entry){.used = true, .key = *key, .lowest_sequence = sequence};
    }
    if (sequence < entry->lowest_sequence) {
        entry->lowest_sequence = sequence;
    }
    entry->until_ms = now_ms + REMEMBER_MS;
}

bool sequence_guard_blocks(struct sequence_guard *guard, const struct sequence_guard_key *key,
                           int32_t sequence, int64_t now_ms)
{
    struct sequence_guard_entry *entry = find(guard, key);
    if (entry != NULL && now_ms >= entry->until_ms) {
        drop(guard, entry);
        entry = NULL;
    }
    return entry != NULL && sequence > entry->lowest_sequence;
}

void sequence_guard_remove(struct sequence_guard *guard, const struct sequence_guard_key *key)
{
    struct sequence_guard_entry *entry = find(guard, key);
    if (entry != NULL) {
        drop(guard, entry);
    }
}
