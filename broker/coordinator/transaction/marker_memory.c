/* Charges a transactional ID for the producer state that its markers can create.
 *
 * A marker creates producer state even in a partition to which the transaction wrote no record. The
 * partition's leader can neither refuse the marker nor tell which client caused it. The coordinator
 * therefore charges for each partition when it is added, until the leader may expire that state. */
#include "broker/coordinator/transaction/transaction_internal.h"
#include "broker/log/format/producer_table.h"

struct marker_target {
    int64_t producer_id;
    struct uuid topic_id;
    int32_t partition;
    int64_t added_ms; /* When a transaction last added the partition (monotonic). */
};

DEFINE_ORDER(compare_targets, struct marker_target, COMPARE(a->producer_id, b->producer_id),
             memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id),
             COMPARE(a->partition, b->partition))

int64_t marker_memory_bytes(const struct marker_targets *targets)
{
    return (int64_t)(targets->count * (sizeof(struct marker_target) + sizeof(struct producer)));
}

static struct marker_target *find_target(const struct marker_targets *targets,
                                         const struct marker_target *key)
{
    return ARRAY_SEARCH(key, targets->items, targets->count, compare_targets);
}

struct marker_targets marker_memory_prepare(struct transaction *txn,
                                            struct txn_partitions partitions)
{
    const struct transactions *service = txn->shard->service;
    struct marker_targets added = {0};
    size_t capacity = 0;
    struct marker_target key = {.producer_id = txn->state.producer_id,
                                .added_ms = env_now_ms(service->env)};
    int32_t present = 0;
    FOR_EACH_ITEM(item, partitions) {
        if (present < txn->partitions.count &&
            txn->partitions.items[present].partition == item->partition &&
            wire_str_equal(txn->partitions.items[present].topic, item->topic)) {
            present++;
            continue;
        }
        const struct image_topic *topic = txn_find_topic(service, item->topic, item->partition);
        key.topic_id = topic != NULL ? topic->id : uuid_zero();
        key.partition = item->partition;
        struct marker_target *known = find_target(&txn->marker_targets, &key);
        if (known != NULL) {
            known->added_ms = key.added_ms;
        } else {
            *MEM_PUSH(added.items, added.count, capacity) = key;
        }
    }
    return added;
}

void marker_memory_add(struct transaction *txn, struct marker_targets *added)
{
    if (added->count == 0) {
        return;
    }
    struct marker_targets *all = &txn->marker_targets;
    ARRAY_SORT(added->items, added->count, compare_targets);
    size_t old_left = all->count;
    all->count += added->count;
    all->items = mem_realloc(all->items, all->count * sizeof *all->items);
    for (size_t new_left = added->count; new_left > 0;) {
        struct marker_target *to = &all->items[old_left + new_left - 1];
        bool old_is_last = old_left > 0 && compare_targets(&all->items[old_left - 1],
                                                           &added->items[new_left - 1]) > 0;
        *to = old_is_last ? all->items[--old_left] : added->items[--new_left];
    }
    coordinator_charge_add(&txn->charge, marker_memory_bytes(added));
}

void marker_memory_expire(struct transaction *txn)
{
    const struct transactions *service = txn->shard->service;
    struct marker_targets *all = &txn->marker_targets;
    /* A marker can follow the addition of its partition by a whole transaction timeout. */
    int64_t cutoff_ms =
        env_now_ms(service->env) - service->producer_expiration_ms - service->config.max_timeout_ms;
    size_t kept = 0;
    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].added_ms > cutoff_ms) {
            all->items[kept++] = all->items[i];
        }
    }
    if (kept == 0) {
        marker_memory_free(txn);
    } else if (kept < all->count) {
        int64_t old_bytes = marker_memory_bytes(all);
        *all = (struct marker_targets){mem_realloc(all->items, kept * sizeof *all->items), kept};
        coordinator_charge_add(&txn->charge, marker_memory_bytes(all) - old_bytes);
    }
}

void marker_memory_free(struct transaction *txn)
{
    coordinator_charge_add(&txn->charge, -marker_memory_bytes(&txn->marker_targets));
    mem_free(txn->marker_targets.items);
    txn->marker_targets = (struct marker_targets){0};
}
