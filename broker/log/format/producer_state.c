/* Tracks the last five batches of each idempotent producer, to detect duplicates and sequence gaps
 * (KIP-98; Kafka's ProducerStateEntry and ProducerAppendInfo).
 *
 * The state includes queued batches, so a retry is detected before the original is written. A
 * truncation or failed write removes entries. If that empties a producer that has older batches in
 * the log, the caller must rebuild the state. */

#include "broker/log/format/format.h"
#include "common/wire/kafka_error.h"
#include "broker/memory/budget.h"
#include "common/wire/record_iterator.h"

/* A truncation that affects more pages leaves the work to the job that rebuilds the state. */
enum { TRUNCATE_PAGES_MAX = 256 };
/* The most aborted transactions that the check of one duplicate visits. */
enum { ABORT_SEARCH_MAX = 4096 };
/* A retry of an evicted producer would be stored twice. By default, the Java client retries for two
 * minutes, and librdkafka for five. */
enum { EVICTION_IDLE_MS = 15 * 60000 };

/* Returns the number of open transactions that begin before `offset`. */
static size_t count_open_before(const struct producers *p, int64_t offset)
{
    return BISECT(i, p->open.count, p->open.first_offsets[i] < offset);
}

/* Sets the first offset of the producer's open transaction. A negative offset means none. */
static void set_txn(struct producers *p, struct producer *producer, int64_t first_offset)
{
    if (producer->txn_first_offset >= 0) {
        size_t index = count_open_before(p, producer->txn_first_offset);
        ASSERT(index < p->open.count);
        int64_t *entry = &p->open.first_offsets[index];
        p->open.count--;
        memmove(entry, entry + 1, (p->open.count - index) * sizeof *entry);
    }
    if (first_offset >= 0) {
        size_t index = count_open_before(p, first_offset);
        (void)MEM_PUSH(p->open.first_offsets, p->open.count, p->open.capacity);
        int64_t *entry = &p->open.first_offsets[index];
        memmove(entry + 1, entry, (p->open.count - 1 - index) * sizeof *entry);
        *entry = first_offset;
    }
    producer->txn_first_offset = first_offset;
}

/* Call before the producer is removed from the table. */
static void forget(struct producers *p, struct producer *producer)
{
    set_txn(p, producer, -1);
    if (producer->owner != 0) {
        p->owners[producer->owner - 1].producers--;
    }
}

void producers_free(struct producers *p)
{
    producer_table_free(&p->table);
    for (size_t i = 0; i < p->owner_count; i++) {
        memory_charge_release(&p->owners[i].charge);
    }
    mem_free(p->owners);
    memory_charge_release(&p->unowned);
    mem_free(p->open.first_offsets);
    txns_free(&p->aborted);
    txns_free(&p->ended);
    *p = (struct producers){0};
}

bool producers_contain(const struct producers *p, int64_t id)
{
    return producer_table_find(&p->table, id) != NULL;
}

size_t producers_count(const struct producers *p)
{
    return p->table.count;
}

void producers_swap(struct producers *a, struct producers *b)
{
    struct producers old = *a;
    *a = *b;
    *b = old;
}

/* Sequences run 0..INT32_MAX and wrap to 0. */
static int32_t sequence_add(int32_t sequence, int32_t count)
{
    int64_t sum = (int64_t)sequence + count;
    return (int32_t)(sum > INT32_MAX ? sum - INT32_MAX - 1 : sum);
}

static int32_t last_sequence_of(const struct producer_append *append)
{
    ASSERT(append->record_count > 0);
    if (append->first_sequence < 0) {
        return -1; /* Control batches have no sequence number. */
    }
    return sequence_add(append->first_sequence, append->record_count - 1);
}

enum kafka_error producers_check(const struct producers *p, const struct producer_append *append,
                                 const struct producer_batch **duplicate)
{
    *duplicate = NULL;
    ASSERT(append->id >= 0);
    const struct producer *known = producer_table_find(&p->table, append->id);
    if (append->control || append->from_coordinator) {
        return known != NULL && append->epoch < known->epoch ? KAFKA_INVALID_PRODUCER_EPOCH
                                                             : KAFKA_NONE;
    }
    if (known == NULL) {
        return KAFKA_NONE; /* A new or expired producer may start at any sequence. */
    }
    if (append->epoch < known->epoch) {
        return KAFKA_INVALID_PRODUCER_EPOCH;
    }
    /* A producer cannot write outside its own open transaction. */
    enum kafka_error in_order = known->txn_first_offset >= 0 && !append->transactional
                                    ? KAFKA_INVALID_TXN_STATE
                                    : KAFKA_NONE;
    if (append->epoch > known->epoch) {
        return append->first_sequence == 0 ? in_order : KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    int32_t last_sequence = last_sequence_of(append);
    FOR_EACH(batch, known->batches, known->count) {
        if (batch->epoch == append->epoch && batch->first_sequence == append->first_sequence &&
            batch->last_sequence == last_sequence) {
            *duplicate = batch;
            return KAFKA_NONE;
        }
    }
    /* After a marker has bumped the producer epoch, the sequence restarts at 0. */
    int32_t expected =
        known->count == 0 ? 0 : sequence_add(known->batches[known->count - 1].last_sequence, 1);
    return append->first_sequence == expected ? in_order : KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER;
}

bool producers_may_have_aborted(const struct producers *p, int64_t id,
                                const struct producer_batch *batch, int64_t local_start)
{
    const struct producer *producer = producer_table_find(&p->table, id);
    ASSERT(producer != NULL);
    bool is_in_open_txn =
        producer->txn_first_offset >= 0 && producer->txn_first_offset <= batch->first_offset;
    if (is_in_open_txn || producer->marker_offset < batch->first_offset) {
        return false;
    }
    /* The batch's transaction has ended, so no producer waits for the response to a true retry.
     * In doubt, a rejection therefore does no harm. */
    size_t first = txns_count_below(&p->aborted, batch->first_offset);
    size_t count = p->aborted.count - first;
    return batch->first_offset < local_start || p->damage.found || count > ABORT_SEARCH_MAX ||
           FIND_INDEX(i, count, p->aborted.items[first + (size_t)i].producer_id == id) >= 0;
}

static int64_t first_open(const struct producers *p, int64_t limit)
{
    return p->open.count > 0 && p->open.first_offsets[0] < limit ? p->open.first_offsets[0] : limit;
}

int64_t producers_stable_offset(const struct producers *p, int64_t high_watermark)
{
    int64_t limit = first_open(p, high_watermark);
    FOR_EACH_ITEM(txn, p->ended) {
        if (txn->last_offset >= high_watermark && txn->first_offset < limit) {
            limit = txn->first_offset;
        }
    }
    return p->damage.found && p->damage.stable_limit < limit ? p->damage.stable_limit : limit;
}

void producers_limit_stable_offset(struct producers *p, int64_t offset)
{
    ASSERT(p->damage.found);
    p->damage.stable_limit = offset < p->damage.stable_limit ? offset : p->damage.stable_limit;
}

void producers_mark_damage(struct producers *p, int64_t offset, bool may_hold_marker)
{
    if (!p->damage.found) {
        p->damage = (struct producers_damage){
            .found = true, .first_offset = offset, .stable_limit = INT64_MAX};
    }
    p->damage.first_offset = offset < p->damage.first_offset ? offset : p->damage.first_offset;
    p->damage.last_offset = offset > p->damage.last_offset ? offset : p->damage.last_offset;
    if (may_hold_marker) {
        producers_limit_stable_offset(p, first_open(p, INT64_MAX));
    }
}

void producers_on_high_watermark(struct producers *p, int64_t high_watermark)
{
    txns_keep(&p->ended, high_watermark, INT64_MAX);
}

static void end_txn(struct producers *p, struct producer *producer,
                    const struct producer_append *marker)
{
    struct txn txn = {.producer_id = producer->id,
                      .first_offset = producer->txn_first_offset,
                      .last_offset = marker->last_offset};
    bool was_open =
        producer->txn_first_offset >= 0 && producer->txn_first_offset <= marker->last_offset;
    set_txn(p, producer, -1);
    producer->marker_offset = marker->last_offset;
    producer->coordinator_epoch = marker->coordinator_epoch;
    /* The `batches` array does not store transaction markers, so it no longer holds everything that
     * this producer has written to the log. */
    producer->has_older_batches = true;
    if (was_open) {
        txn.stable_offset = first_open(p, marker->last_offset + 1);
        txns_add(&p->ended, &txn);
    }
    if (was_open && marker->aborts) {
        txns_add(&p->aborted, &txn);
    }
}

static bool survives_reset(void *ctx, struct producer *producer)
{
    if (producer->txn_first_offset < 0) {
        forget(ctx, producer);
    }
    return producer->txn_first_offset >= 0;
}

struct producer *producers_update(struct producers *p, const struct producer_append *append)
{
    ASSERT(append->id >= 0);
    bool resets = append->control && append->id == PRODUCER_RESET_ID;
    for (size_t i = 0; resets && i < p->table.page_count;) {
        i = producer_table_filter_page(&p->table, i, survives_reset, p);
    }
    /* A marker can leave its producer without batches, and any truncation then affects it. */
    struct producer *producer = producer_table_edit(
        &p->table, append->id, append->control ? INT64_MAX : append->last_offset);
    producer->active = true;
    if (producer->count > 0 &&
        producer->batches[producer->count - 1].last_offset >= append->last_offset) {
        return producer;
    }
    if (append->epoch != producer->epoch) {
        producer->has_older_batches = producer->has_older_batches || producer->count > 0;
        producer->epoch = append->epoch;
        producer->count = 0;
    }
    producer->last_timestamp = append->timestamp;
    if (append->control) {
        end_txn(p, producer, append);
        return producer;
    }
    if (append->transactional && producer->txn_first_offset < 0) {
        set_txn(p, producer, append->first_offset);
    }
    if (producer->count == PRODUCER_BATCHES) {
        ARRAY_REMOVE(producer->batches, producer->count, 0, 1);
        producer->has_older_batches = true;
    }
    producer->batches[producer->count++] =
        (struct producer_batch){.epoch = append->epoch,
                                .first_sequence = append->first_sequence,
                                .last_sequence = last_sequence_of(append),
                                .first_offset = append->first_offset,
                                .last_offset = append->last_offset,
                                .timestamp = append->timestamp};
    return producer;
}

struct truncation {
    struct producers *producers;
    int64_t end_offset;
    bool complete;
};

static bool truncate_producer(void *ctx, struct producer *producer)
{
    struct truncation *t = ctx;
    int16_t before = producer->count;
    while (producer->count > 0 &&
           producer->batches[producer->count - 1].last_offset >= t->end_offset) {
        producer->count--;
    }
    if (producer->txn_first_offset >= t->end_offset) {
        set_txn(t->producers, producer, -1);
    }
    /* Truncating a transaction marker reopens its transaction, so the producer state must then be
     * rebuilt from the log. */
    t->complete = t->complete && producer->marker_offset < t->end_offset;
    if (producer->count == before && (before > 0 || !producer->has_older_batches)) {
        return true;
    }
    if (producer->count == 0) {
        t->complete = t->complete && !producer->has_older_batches;
        forget(t->producers, producer);
        return false;
    }
    const struct producer_batch *last = &producer->batches[producer->count - 1];
    producer->epoch = last->epoch;
    producer->last_timestamp = last->timestamp;
    return true;
}

bool producers_truncate(struct producers *p, int64_t end_offset)
{
    struct truncation t = {.producers = p, .end_offset = end_offset, .complete = true};
    txns_keep(&p->aborted, 0, end_offset);
    txns_keep(&p->ended, 0, end_offset);
    int visited = 0;
    for (size_t i = 0; t.complete && i < p->table.page_count;) {
        if (p->table.pages[i].max_offset < end_offset) {
            i++;
        } else if (++visited > TRUNCATE_PAGES_MAX) {
            return false;
        } else {
            i = producer_table_filter_page(&p->table, i, truncate_producer, &t);
        }
    }
    return t.complete;
}

static int64_t last_offset_of(const struct producer *producer)
{
    int64_t last = producer->count > 0 ? producer->batches[producer->count - 1].last_offset : -1;
    return MAX(last, producer->marker_offset);
}

struct expiry_pass {
    struct producers *producers;
    struct producer_expiry *expiry;
};

/* Returns true, and reduces the owner's charge, if the producer must be removed before it expires.
 */
static bool claim_eviction(const struct expiry_pass *pass, const struct producer *producer)
{
    const struct producer_expiry *expiry = pass->expiry;
    if (producer->owner == 0 || expiry->now_ms - producer->last_active_ms < EVICTION_IDLE_MS) {
        return false;
    }
    struct memory_charge *charge = &pass->producers->owners[producer->owner - 1].charge;
    if (!memory_claim_eviction(charge->account, PRODUCER_BYTES, expiry->keep_ms)) {
        return false;
    }
    memory_charge_add(charge, -PRODUCER_BYTES);
    pass->producers->owned_bytes -= PRODUCER_BYTES;
    return true;
}

static bool is_unexpired(void *ctx, struct producer *producer)
{
    const struct expiry_pass *pass = ctx;
    struct producer_expiry *expiry = pass->expiry;
    producer->last_active_ms = producer->active ? expiry->now_ms : producer->last_active_ms;
    /* Kafka Connect and Streams can retry an unacknowledged batch throughout an outage. */
    producer->active = producer->owner != 0 && producer->count > 0 &&
                       producer->batches[producer->count - 1].last_offset >= expiry->high_watermark;
    if (producer->txn_first_offset >= 0) {
        return true;
    }
    int64_t last_offset = last_offset_of(producer);
    if (expiry->now_ms - producer->last_active_ms >= expiry->keep_ms) {
        /* If this producer last wrote offset 899, all records below 900 are at least as old.
         * Raising the expired offset to 900 keeps a replay or a copy of the log from reviving it.
         */
        if (last_offset < expiry->high_watermark) {
            expiry->expired_offset = MAX(expiry->expired_offset, last_offset + 1);
        }
    } else if (last_offset >= expiry->expired_offset && !claim_eviction(pass, producer)) {
        return true;
    }
    forget(pass->producers, producer);
    return false;
}

bool producers_expire(struct producers *p, struct producer_expiry *expiry, int64_t *next_id,
                      size_t *pages)
{
    struct expiry_pass pass = {p, expiry};
    size_t i = producer_table_page_of(&p->table, *next_id);
    for (; i<p->table.page_count && * pages> 0; (*pages)--) {
        i = producer_table_filter_page(&p->table, i, is_unexpired, &pass);
    }
    if (i < p->table.page_count) {
        *next_id = p->table.pages[i].first_id;
    }
    return i == p->table.page_count;
}

struct rebuilt_log {
    int64_t expired_offset;
    int64_t end_offset;
};

static bool survives_rebuild(void *ctx, struct producer *producer)
{
    const struct rebuilt_log *log = ctx;
    ASSERT(producer->owner == 0);
    producer->marker_offset = MIN(producer->marker_offset, log->end_offset - 1);
    return producer->txn_first_offset >= 0 || last_offset_of(producer) >= log->expired_offset;
}

void producers_remove_expired(struct producers *p, int64_t expired_offset, int64_t end_offset)
{
    struct rebuilt_log log = {expired_offset, end_offset};
    for (size_t i = 0; i < p->table.page_count;) {
        i = producer_table_filter_page(&p->table, i, survives_rebuild, &log);
    }
}

static bool has_other_id(void *id, struct producer *producer)
{
    return producer->id != *(const int64_t *)id;
}

void producers_remove_unless_open(struct producers *p, int64_t id)
{
    struct producer *producer = producer_table_edit(&p->table, id, -1);
    if (producer->txn_first_offset < 0) {
        forget(p, producer);
        (void)producer_table_filter_page(&p->table, producer_table_page_of(&p->table, id),
                                         has_other_id, &id);
    }
}

struct marker {
    bool aborts;
    int32_t coordinator_epoch;
};

static const struct marker no_marker = {.coordinator_epoch = -1};

/* Parses an EndTransactionMarker. The key holds the type (commit or abort); the value holds an
 * int16 version and the int32 coordinator epoch. */
static struct marker read_marker(const struct batch *batch, const uint8_t *data)
{
    struct marker marker = no_marker;
    struct record_iterator walk;
    struct record record;
    if (record_iterator_init(&walk, data, batch->size, INLINE_DECOMPRESS_MAX_BYTES, NULL) !=
        ERR_NONE) {
        return marker;
    }
    if (record_iterator_next(&walk, &record)) {
        marker.aborts = record_control_type(record.key) == CONTROL_ABORT;
        if (record.value.size >= 6) {
            uint32_t be = 0;
            memcpy(&be, record.value.data + 2, sizeof be);
            marker.coordinator_epoch = (int32_t)be32toh(be);
        }
    }
    record_iterator_free(&walk);
    return marker;
}

struct producer_append producer_append_of(const struct batch *batch, const uint8_t *data)
{
    /* Only compaction empties a batch, and only after its transaction has ended. Another replica
     * may have dropped both the batch and the marker, so the batch must not open a transaction. */
    bool transactional = (batch->attributes & BATCH_TRANSACTIONAL) && batch->records_count > 0;
    bool control = (batch->attributes & BATCH_CONTROL) != 0;
    struct marker marker = control && data != NULL ? read_marker(batch, data) : no_marker;
    return (struct producer_append){.id = batch->producer_id,
                                    .epoch = batch->producer_epoch,
                                    .first_sequence = batch->base_sequence,
                                    .record_count = batch->last_offset_delta + 1,
                                    .first_offset = batch->base_offset,
                                    .last_offset = batch_last_offset(batch),
                                    .timestamp = batch->max_timestamp,
                                    .transactional = transactional,
                                    .control = control,
                                    .aborts = marker.aborts,
                                    .coordinator_epoch = marker.coordinator_epoch};
}
