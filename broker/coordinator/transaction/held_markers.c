/* Keeps the markers of deleted topics that may be undeleted (metadata/held_topics.h).
 *
 * Happy path: a transaction completes without waiting for a deleted topic, as in Kafka. The record
 * that completes it, and every later record of the transactional ID, has the topic's marker in a
 * tagged field. The marker is sent after an undelete, and dropped after a purge.
 *
 * Failure modes:
 * - A marker ends whichever transaction is open. The transactional ID therefore cannot write to a
 *   partition until the removal of its held marker is committed.
 * - A transaction lists its topics by name. Every topic of that name that was deleted during the
 *   transaction gets a marker, which is harmless where the transaction has no records. This
 *   includes a topic that has since been undeleted under another name.
 *
 * Known limit: an open transaction hangs after an undelete if the markers that its transactional
 * id keeps for held topics exceed half of max.message.bytes of __transaction_state. */
#include "broker/coordinator/transaction/transaction_internal.h"
#include "broker/metadata/held_topics.h"
#include "broker/rpc/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/held_topic.h"
#include "common/wire/messages/transaction_log_value.h"
#include "common/wire/messages/write_txn_markers.h"

enum { POLL_MS = 500, RESEND_MS = 2 * TXN_COMMIT_TIMEOUT_MS };

/* Owns the array in txn->state.held_markers. The bitmaps follow the items. */
struct held_markers {
    struct transaction *txn;
    struct transaction_log_value_held_marker *items;
    struct coordinator_timer timer;
    struct list requests;
    bool is_dirty; /* The log still lists a marker that was written, or whose topic was purged. */
};

static const struct txn_deletions *list_deletions(struct transactions *service)
{
    struct txn_deletions *all = &service->deletions;
    size_t row_count = stored_table_count(service->image, STORED_HELD_TOPICS) +
                       stored_table_count(service->image, STORED_FORMER_NAMES);
    if (all->is_stale || all->row_count != row_count) {
        arena_free(&all->arena);
        *all = (struct txn_deletions){.row_count = row_count};
        ITEMS_RESERVE(&all->arena, *all, row_count);
        FOR_EACH_ROW(row, service->image, STORED_HELD_TOPICS, "") {
            all->count += stored_row_read(row, &all->arena, &all->items[all->count]);
        }
        FOR_EACH_ROW(row, service->image, STORED_FORMER_NAMES, "") {
            all->count += stored_row_read(row, &all->arena, &all->items[all->count]);
        }
        ARRAY_SORT(all->items, all->count, held_topic_compare_age);
    }
    return all;
}

int64_t held_markers_newest_deletion(struct transactions *service)
{
    const struct txn_deletions *all = list_deletions(service);
    return all->count > 0 ? all->items[0].deleted_offset : 0;
}

/* Returns the bitmap of the held marker that includes the partition, or NULL. */
static uint8_t *find_bitmap(const struct transaction *txn, const struct uuid *topic_id,
                            int32_t partition)
{
    FOR_EACH_ITEM(held, txn->state.held_markers) {
        if (uuid_equal(&held->topic_id, topic_id) && partition >= 0 &&
            partition / NBBY < held->partitions.size && isset(held->partitions.data, partition)) {
            return (uint8_t *)(uintptr_t)held->partitions.data;
        }
    }
    return NULL;
}

bool held_markers_include(const struct transaction *txn, const struct uuid *topic_id,
                          int32_t partition)
{
    return txn->held != NULL && held_topic_was_undeleted(txn->shard->service->image, topic_id) &&
           find_bitmap(txn, topic_id, partition) != NULL;
}

int64_t held_markers_bytes(const struct transaction_log_value *state)
{
    return ARRAY_SUM(int64_t, held, state->held_markers.items, state->held_markers.count,
                     (int64_t)sizeof *held + held->partitions.size);
}

/* Returns the transaction's partitions in a deleted topic. It has not written to those that still
 * have an earlier marker. */
static struct wire_bytes build_bitmap(const struct transaction *txn, const struct held_topic *topic,
                                      struct arena *arena)
{
    if (!txn_partitions_have_topic(txn->partitions, topic->name)) {
        return (struct wire_bytes){0};
    }
    uint8_t *bits = arena_alloc(arena, (size_t)MAX(topic->partition_count, 0) / NBBY + 1);
    int32_t size = 0;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        if (txn_partitions_find(txn->partitions, topic->name, i) != NULL &&
            find_bitmap(txn, &topic->topic_id, i) == NULL) {
            bits[i / NBBY] |= (uint8_t)(1 << i % NBBY);
            size = i / NBBY + 1;
        }
    }
    return (struct wire_bytes){bits, size};
}

static bool is_marker_needed(const struct image *image,
                             const struct transaction_log_value_held_marker *held)
{
    return ARRAY_FIND(bits, held->partitions.data, held->partitions.size, *bits != 0) != NULL &&
           (held_topic_exists(image, &held->topic_id) ||
            image_topic_by_id(image, &held->topic_id) != NULL);
}

void held_markers_fill(const struct transaction *txn, struct transaction_log_value *next,
                       struct arena *arena)
{
    struct transactions *service = txn->shard->service;
    next->held_markers.count = 0;
    FOR_EACH_ITEM(held, txn->state.held_markers) {
        if (is_marker_needed(service->image, held)) {
            *PUSH_ITEM(arena, next->held_markers) = *held;
        }
    }
    if (!txn_is_prepared(txn)) {
        return;
    }
    const struct txn_deletions *deletions = list_deletions(service);
    int64_t room_bytes =
        (int64_t)coordinator_max_batch_bytes(&txn->shard->base) / 2 - held_markers_bytes(next);
    next->known_deletion_offset = 0;
    FOR_EACH_ITEM(topic, *deletions) {
        if (topic->deleted_offset <= txn->state.known_deletion_offset) {
            break;
        }
        struct transaction_log_value_held_marker held = {
            .topic_id = topic->topic_id,
            .partitions = build_bitmap(txn, topic, arena),
            .producer_id = txn->state.producer_id,
            .producer_epoch = txn->state.producer_epoch,
            .commits = txn->state.transaction_status == TXN_PREPARE_COMMIT,
            .transaction_version = (int8_t)txn->state.client_transaction_version};
        if (held.partitions.size == 0) {
            continue;
        }
        room_bytes -= (int64_t)sizeof held + held.partitions.size;
        if (room_bytes >= 0) {
            *PUSH_ITEM(arena, next->held_markers) = held;
        } else {
            env_warn(service->env,
                     "transaction %s: cannot keep its %s marker for deleted topic %.*s, because "
                     "it has too many; after an undelete, check for a hanging transaction",
                     txn->id, held.commits ? "commit" : "abort", topic->name.size,
                     topic->name.data);
        }
    }
}

enum kafka_error held_markers_save(struct transaction *txn)
{
    /* A new record would reset the progress of a prepared transaction's markers. The record that
     * completes that transaction saves the held markers instead. */
    return txn->held != NULL && txn->held->is_dirty && !txn_is_prepared(txn)
               ? txn_store(txn->shard, wire_str(txn->id), txn->state, txn->partitions)
               : KAFKA_NONE;
}

void held_markers_on_response(struct transaction *txn, const struct uuid *topic_id,
                              const struct write_txn_markers_response_marker *result)
{
    for (int32_t i = 0; result != NULL && i < result->topics.count; i++) {
        FOR_EACH_ITEM(partition, result->topics.items[i].partitions) {
            int32_t index = partition->partition_index;
            uint8_t *bits = find_bitmap(txn, topic_id, index);
            /* No retry can succeed once the producer has a newer epoch there. */
            if (bits != NULL && (partition->error_code == KAFKA_NONE ||
                                 partition->error_code == KAFKA_INVALID_PRODUCER_EPOCH)) {
                bits[index / NBBY] &= (uint8_t) ~(1 << index % NBBY);
                txn->held->is_dirty = true;
            }
        }
    }
    held_markers_schedule(txn);
}

static void send_held_marker(struct transaction *txn, const struct image_topic *topic,
                             const struct transaction_log_value_held_marker *held)
{
    int32_t count = MIN(topic->partition_count, held->partitions.size * NBBY);
    struct txn_partitions due = {mem_array((size_t)count + 1, sizeof *due.items), 0};
    for (int32_t i = 0; i < count; i++) {
        if (isset(held->partitions.data, i)) {
            due.items[due.count++] =
                (struct txn_partition){.topic = wire_str(topic->name), .partition = i};
        }
    }
    txn_send_held_marker(txn, held, due, &txn->held->requests);
    mem_free(due.items);
}

static bool on_held_timer(struct coordinator_timer *timer)
{
    struct held_markers *self = CONTAINER_OF(timer, struct held_markers, timer);
    struct transaction *txn = self->txn;
    const struct image *image = txn->shard->service->image;
    rpc_cancel_entries(&self->requests);
    FOR_EACH_ITEM(held, txn->state.held_markers) {
        const struct image_topic *topic = image_topic_by_id(image, &held->topic_id);
        self->is_dirty |= !is_marker_needed(image, held);
        if (topic != NULL) {
            send_held_marker(txn, topic, held);
        }
    }
    coordinator_timer_after(&txn->shard->base, timer, RESEND_MS);
    held_markers_schedule(txn);
    (void)held_markers_save(txn); /* A failure is logged and retried. This may free `self`. */
    return true;
}

void held_markers_schedule(struct transaction *txn)
{
    if (txn->held != NULL && list_empty(&txn->held->requests)) {
        coordinator_timer_after(&txn->shard->base, &txn->held->timer, POLL_MS);
    }
}

void held_markers_replay(struct transaction *txn)
{
    int32_t count = txn->state.held_markers.count;
    if (count == 0) {
        held_markers_free(txn);
        return;
    }
    if (txn->held == NULL) {
        txn->held = mem_alloc(sizeof *txn->held);
        *txn->held = (struct held_markers){.txn = txn, .timer.fire = on_held_timer};
        list_init(&txn->held->requests);
        held_markers_schedule(txn);
    }
    struct held_markers *self = txn->held;
    self->is_dirty = false;
    self->items = mem_realloc(self->items, (size_t)held_markers_bytes(&txn->state));
    txn->state.held_markers.items =
        memcpy(self->items, txn->state.held_markers.items, (size_t)count * sizeof *self->items);
    uint8_t *bits = (uint8_t *)(self->items + count);
    FOR_EACH_MUTABLE(held, self->items, count) {
        held->partitions.data = memcpy(bits, held->partitions.data, (size_t)held->partitions.size);
        bits += held->partitions.size;
    }
}

void held_markers_free(struct transaction *txn)
{
    if (txn->held != NULL) {
        rpc_cancel_entries(&txn->held->requests);
        coordinator_timer_cancel(&txn->held->timer);
        mem_free(txn->held->items);
        MEM_FREE_AND_NULL(txn->held);
    }
}
