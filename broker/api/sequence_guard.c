/* Of a producer that a log does not know any sequence is taken: the log may have forgotten it. So
 * when the first of several batches on their way is refused with an error that invites to repeat it
 * (this broker does not lead yet, too few replicas) and the second is taken, the first, repeated,
 * is out of order for good, which ends the producer: nothing of it was acknowledged yet. Hence it
 * is remembered for a while which sequence was refused, and until that one comes a later one of the
 * same producer is told OUT_OF_ORDER_SEQUENCE_NUMBER, as one behind a known gap is; clients repeat
 * it. (Kafka has the same in VerificationStateEntry.lowestSequence, for transactions only.)
 *
 * A short memory is enough, and losing an entry costs what Kafka does. */
#include "broker/api/handlers.h"
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"

enum { REMEMBER_MS = 300000 };

/* FNV-1a over the topic as the client names it (its name, or its id from version 13 on): a topic
 * that was refused need not be known here yet. Two that meet cost a repeated request. */
uint64_t refused_topic(struct wire_str name, const struct uuid *id)
{
    uint64_t hash = UINT64_C(14695981039346656037);
    const uint8_t *bytes = name.size > 0 ? (const uint8_t *)name.data : id->bytes;
    size_t size = name.size > 0 ? (size_t)name.size : sizeof id->bytes;
    for (size_t i = 0; i < size; i++) {
        hash = (hash ^ bytes[i]) * UINT64_C(1099511628211);
    }
    return hash;
}

static struct refused_entry *find(struct refused *refused, const struct refused_key *key)
{
    ASSERT(refused->next < REFUSED_MAX && key->producer_id >= 0);
    ASSERT(refused->used >= 0 && refused->used <= REFUSED_MAX);
    for (int i = 0; refused->used > 0 && i < REFUSED_MAX; i++) {
        struct refused_entry *entry = &refused->entries[i];
        if (entry->used && entry->key.topic == key->topic &&
            entry->key.partition == key->partition && entry->key.producer_id == key->producer_id &&
            entry->key.producer_epoch == key->producer_epoch) {
            return entry;
        }
    }
    return NULL;
}

static void drop(struct refused *refused, struct refused_entry *entry)
{
    ASSERT(entry->used && refused->used > 0);
    entry->used = false;
    refused->used--;
}

void refused_note(struct refused *refused, const struct refused_key *key, int32_t sequence,
                  int64_t now_ms)
{
    struct refused_entry *entry = find(refused, key);
    if (entry == NULL) {
        entry = &refused->entries[refused->next];
        refused->used += !entry->used;
        refused->next = (refused->next + 1) % REFUSED_MAX;
        *entry = (struct refused_entry){.used = true, .key = *key, .lowest_sequence = sequence};
    }
    if (sequence < entry->lowest_sequence) {
        entry->lowest_sequence = sequence;
    }
    entry->until_ms = now_ms + REMEMBER_MS;
}

bool refused_before(struct refused *refused, const struct refused_key *key, int32_t sequence,
                    int64_t now_ms)
{
    struct refused_entry *entry = find(refused, key);
    if (entry != NULL && now_ms >= entry->until_ms) {
        drop(refused, entry);
        entry = NULL;
    }
    return entry != NULL && sequence > entry->lowest_sequence;
}

void refused_forget(struct refused *refused, const struct refused_key *key)
{
    struct refused_entry *entry = find(refused, key);
    if (entry != NULL) {
        drop(refused, entry);
    }
}
