#include "broker/coordinator/group/offset_store.h"
#include "broker/coordinator/group/group_internal.h"
#include "common/base/cpu_cache.h"

enum {
    EXPIRING_OFFSET_VERSION = 1, /* The only OffsetCommitValue version with an expiry timestamp. */
    /* OffsetCommitValue v4 carries the topic ID. Kafka 3.5 and later can read it. */
    OFFSET_VALUE_VERSION = 4,
};

struct open_txn {
    int64_t producer_id;
    struct list commits; /* In log order. */
    UT_hash_handle hh;
};

struct pending_commit {
    struct list node; /* Entry in open_txn.commits or a list of pending_offsets. */
    /* The neighbouring pending commits of the same partition. */
    struct pending_commit *older;
    struct pending_commit *newer;
    struct group_offsets *offsets;
    struct topic_offsets *topic;
    struct committed_offset *offset;
    int64_t log_offset; /* The record or marker that the high watermark must pass. */
    bool superseded;    /* A newer commit has already taken effect. */
    bool transactional; /* Other commits are pending too briefly to be charged. */
    struct offset_value value;
};

/* An array of pointers is three quarters full on average, and its smallest block has 32 bytes. */
enum { SLOT_BYTES = 12, ARRAY_BYTES = 24 };

static int64_t topic_bytes(int32_t name_size)
{
    return memory_block_bytes(sizeof(struct topic_offsets) + (size_t)name_size + 1) + SLOT_BYTES +
           ARRAY_BYTES;
}

static int64_t partition_bytes(void)
{
    return memory_block_bytes(sizeof(struct committed_offset)) + SLOT_BYTES;
}

static int64_t pending_bytes(void)
{
    return memory_block_bytes(sizeof(struct pending_commit));
}

static void free_metadata(struct group_offsets *offsets, char *metadata)
{
    if (metadata != NULL) {
        coordinator_charge_add(&offsets->charge, -coordinator_string_bytes(metadata));
        mem_free(metadata);
    }
}

/* Inserts into an array of pointers whose capacity is at least the next power of two. */
static void *insert_at(void *array, int32_t *count, int32_t index, void *item)
{
    void **items = array;
    ASSERT(index >= 0 && index <= *count);
    if ((*count & (*count - 1)) == 0) {
        items = mem_realloc(items, (*count > 0 ? 2 * (size_t)*count : 1) * sizeof *items);
    }
    memmove(items + index + 1, items + index, (size_t)(*count - index) * sizeof *items);
    items[index] = item;
    ++*count;
    return items;
}

/* Sets *index to the topic's position, or to the position at which to insert it. */
static struct topic_offsets *find_topic(const struct group_offsets *offsets, struct wire_str name,
                                        int32_t *index)
{
    int32_t low = 0;
    for (int32_t high = offsets->count; low < high;) {
        *index = low + (high - low) / 2;
        struct topic_offsets *topic = offsets->topics[*index];
        int order = wire_str_order((struct wire_str){topic->name, topic->name_size}, name);
        if (order == 0) {
            return topic;
        }
        if (order < 0) {
            low = *index + 1;
        } else {
            high = *index;
        }
    }
    *index = low;
    return NULL;
}

static struct committed_offset *find_partition(const struct topic_offsets *topic, int32_t partition,
                                               int32_t *index)
{
    int32_t low = 0;
    int32_t high = topic->count;
    /* Most groups have offsets for all partitions, so the first probe usually ends the search. */
    for (*index = partition >= 0 && partition < high ? partition : high - 1; low < high;
         *index = low + (high - low) / 2) {
        struct committed_offset *offset = topic->partitions[*index];
        if (offset->partition == partition) {
            return offset;
        }
        if (offset->partition < partition) {
            low = *index + 1;
        } else {
            high = *index;
        }
    }
    *index = low;
    return NULL;
}

struct committed_offset *offsets_find(const struct group_offsets *offsets, struct wire_str topic,
                                      int32_t partition)
{
    int32_t index;
    const struct topic_offsets *found = find_topic(offsets, topic, &index);
    return found != NULL ? find_partition(found, partition, &index) : NULL;
}

int64_t offsets_commit_bytes(const struct committed_offset *offset, struct wire_str metadata,
                             bool transactional)
{
    int64_t bytes = (offset == NULL ? partition_bytes() : 0) +
                    (metadata.size > 0 ? memory_block_bytes((size_t)metadata.size + 1) : 0);
    if (transactional) {
        return bytes + pending_bytes();
    }
    return bytes > 0 && offset != NULL ? bytes - coordinator_string_bytes(offset->value.metadata)
                                       : bytes;
}

int64_t offsets_new_topic_bytes(const struct group_offsets *offsets, struct wire_str topic)
{
    int32_t index;
    bool exists = offsets != NULL && find_topic(offsets, topic, &index) != NULL;
    return exists ? 0 : topic_bytes(topic.size);
}

const struct committed_offset *offsets_after(const struct group_offsets *offsets,
                                             struct wire_str *topic, int32_t partition)
{
    int32_t topic_index;
    int32_t index = 0;
    const struct topic_offsets *found = find_topic(offsets, *topic, &topic_index);
    if (found != NULL && find_partition(found, partition, &index) != NULL) {
        index++;
    }
    if (found != NULL && index == found->count) {
        topic_index++;
        index = 0;
    }
    if (topic_index == offsets->count) {
        return NULL;
    }
    found = offsets->topics[topic_index];
    ASSERT(index < found->count);
    *topic = (struct wire_str){found->name, found->name_size};
    return found->partitions[index];
}

void offsets_seek(const struct group_offsets *offsets, struct wire_str topic, int32_t partition,
                  int32_t *topic_index, int32_t *index)
{
    const struct topic_offsets *found = find_topic(offsets, topic, topic_index);
    if (found == NULL) {
        --*topic_index;
        *index = INT32_MAX;
    } else if (find_partition(found, partition, index) == NULL) {
        --*index;
    }
}

bool offset_has_topic_id(const struct committed_offset *offset, const struct uuid *topic_id)
{
    bool found = offset->has_value && uuid_equal(&offset->value.topic_id, topic_id);
    for (const struct pending_commit *c = offset->pending; c != NULL && !found; c = c->older) {
        found = uuid_equal(&c->value.topic_id, topic_id);
    }
    return found;
}

const struct uuid *offset_newest_topic_id(const struct committed_offset *offset)
{
    return offset->pending != NULL ? &offset->pending->value.topic_id : &offset->value.topic_id;
}

bool offset_awaits_transaction(const struct committed_offset *offset)
{
    const struct pending_commit *commit = offset->pending;
    while (commit != NULL && !commit->transactional) {
        commit = commit->older;
    }
    return commit != NULL;
}

const struct offset_value *offset_latest_value(const struct committed_offset *offset)
{
    const struct pending_commit *commit = offset->pending;
    while (commit != NULL && (commit->transactional || commit->superseded)) {
        commit = commit->older;
    }
    return commit != NULL ? &commit->value : &offset->value;
}

static struct topic_offsets *get_or_create_topic(struct group_offsets *offsets,
                                                 struct wire_str name)
{
    int32_t index;
    struct topic_offsets *topic = find_topic(offsets, name, &index);
    if (topic == NULL) {
        topic = mem_zalloc(sizeof *topic + (size_t)name.size + 1);
        topic->name_size = name.size;
        memcpy(topic->name, name.data, (size_t)name.size);
        offsets->topics = insert_at(offsets->topics, &offsets->count, index, topic);
        coordinator_charge_add(&offsets->charge, topic_bytes(name.size));
    }
    return topic;
}

static struct committed_offset *get_or_create_partition(struct group_offsets *offsets,
                                                        struct topic_offsets *topic,
                                                        int32_t partition)
{
    int32_t index;
    struct committed_offset *offset = find_partition(topic, partition, &index);
    if (offset == NULL) {
        offset = mem_alloc(sizeof *offset);
        *offset = (struct committed_offset){.partition = partition,
                                            .value = {.offset = -1, .leader_epoch = -1}};
        topic->partitions = insert_at(topic->partitions, &topic->count, index, offset);
        coordinator_charge_add(&offsets->charge, partition_bytes());
    }
    return offset;
}

static struct offset_value copy_value(struct group_offsets *offsets,
                                      const struct offset_commit_value *from)
{
    char *metadata = NULL;
    if (from->metadata.size > 0) {
        metadata = coordinator_strdup(from->metadata);
        coordinator_charge_add(&offsets->charge, coordinator_string_bytes(metadata));
    }
    return (struct offset_value){.offset = from->offset,
                                 .commit_timestamp_ms = from->commit_timestamp,
                                 .expires_ms = from->expire_timestamp,
                                 .metadata = metadata,
                                 .topic_id = from->topic_id,
                                 .leader_epoch = from->leader_epoch,
                                 .is_mirrored = from->is_mirrored};
}

/* The timestamps come from several brokers' clocks, and from records of any origin. */
static int32_t interval_ms(int64_t earlier_ms, int64_t later_ms)
{
    bool is_valid = earlier_ms >= 0 && later_ms >= earlier_ms && later_ms - earlier_ms <= INT32_MAX;
    return is_valid ? (int32_t)(later_ms - earlier_ms) : -1;
}

int32_t offset_unchanged_ms(const struct committed_offset *offset)
{
    int32_t unchanged_ms = interval_ms(offset->advanced_ms, offset->value.commit_timestamp_ms);
    bool is_later = offset->value.commit_timestamp_ms > offset->advanced_ms;
    return unchanged_ms >= 0 ? unchanged_ms : is_later ? INT32_MAX : 0;
}

/* A commit becomes visible some time after it was made, and much later while a shard loads. */
static void note_commit(struct commit_samples *samples, struct committed_offset *offset,
                        int64_t timestamp_ms)
{
    int64_t now_ms = env_now_ms(samples->env);
    int64_t age_ms = MAX(env_timestamp_ms(samples->env) - MAX(timestamp_ms, 0), 0);
    sample_log_note(&samples->log, &offset->trail, offset->has_value ? offset->value.offset : -1,
                    now_ms - MIN(age_ms, INT32_MAX), now_ms);
}

/* Takes ownership of `value`, which supersedes `older` and all pending commits before it. */
static void set_value(struct group_offsets *offsets, struct topic_offsets *topic,
                      struct committed_offset *offset, struct offset_value value,
                      struct pending_commit *older)
{
    for (; older != NULL && !older->superseded; older = older->older) {
        older->superseded = true;
    }
    free_metadata(offsets, offset->value.metadata);
    value.commit_interval_ms = offset->has_value ? interval_ms(offset->value.commit_timestamp_ms,
                                                               value.commit_timestamp_ms)
                                                 : -1;
    if (!offset->has_value || offset->value.offset != value.offset) {
        offset->advanced_ms = value.commit_timestamp_ms;
        note_commit(offsets->samples, offset, value.commit_timestamp_ms);
    }
    offset->value = value;
    offset->has_value = true;
    offset->changed_at = offsets->changes->clock;
    topic->changed_at = offsets->changes->clock;
    change_table_mark(offsets->changes, offsets->change_slot);
}

void offsets_set(struct group_offsets *offsets, const struct offset_commit_key *key,
                 const struct offset_commit_value *value)
{
    struct topic_offsets *topic = get_or_create_topic(offsets, key->topic);
    struct committed_offset *offset = get_or_create_partition(offsets, topic, key->partition);
    set_value(offsets, topic, offset, copy_value(offsets, value), offset->pending);
}

static struct open_txn *find_txn(struct pending_offsets *pending, int64_t producer_id)
{
    return HASH_GET(pending->open_txns, &producer_id, sizeof producer_id);
}

void offsets_add_pending(struct pending_offsets *pending, struct group_offsets *offsets,
                         const struct offset_commit_key *key,
                         const struct offset_commit_value *value, int64_t producer_id,
                         int64_t log_offset)
{
    struct topic_offsets *topic = get_or_create_topic(offsets, key->topic);
    struct committed_offset *offset = get_or_create_partition(offsets, topic, key->partition);
    struct pending_commit *commit = mem_alloc(sizeof *commit);
    *commit = (struct pending_commit){.older = offset->pending,
                                      .offsets = offsets,
                                      .topic = topic,
                                      .offset = offset,
                                      .log_offset = log_offset,
                                      .transactional = producer_id >= 0,
                                      .value = copy_value(offsets, value)};
    if (commit->older != NULL) {
        ASSERT(commit->older->newer == NULL && commit->older->offset == offset);
        commit->older->newer = commit;
    }
    offset->pending = commit;
    if (producer_id < 0) {
        list_push(log_offset >= 0 ? &pending->replicating : &pending->lingering, &commit->node);
        return;
    }
    coordinator_charge_add(&offsets->charge, pending_bytes());
    struct open_txn *txn = find_txn(pending, producer_id);
    if (txn == NULL) {
        txn = mem_zalloc(sizeof *txn);
        txn->producer_id = producer_id;
        list_init(&txn->commits);
        HASH_ADD(hh, pending->open_txns, producer_id, sizeof producer_id, txn);
    }
    list_push(&txn->commits, &commit->node);
}

static void free_commit(struct pending_commit *commit)
{
    ASSERT(commit->older == NULL || commit->older->newer == commit);
    ASSERT(commit == (commit->newer != NULL ? commit->newer->older : commit->offset->pending));
    if (commit->older != NULL) {
        commit->older->newer = commit->newer;
    }
    *(commit->newer != NULL ? &commit->newer->older : &commit->offset->pending) = commit->older;
    list_remove(&commit->node);
    free_metadata(commit->offsets, commit->value.metadata);
    if (commit->transactional) {
        coordinator_charge_add(&commit->offsets->charge, -pending_bytes());
    }
    mem_free(commit);
}

static void remove_offset(struct group_offsets *offsets, int32_t topic_index, int32_t index)
{
    ASSERT(topic_index >= 0 && topic_index < offsets->count);
    struct topic_offsets *topic = offsets->topics[topic_index];
    ASSERT(index >= 0 && index < topic->count);
    struct committed_offset *offset = topic->partitions[index];
    for (struct pending_commit *commit = offset->pending, *older; commit != NULL; commit = older) {
        older = commit->older;
        free_commit(commit);
    }
    ASSERT(offset->pending == NULL);
    offsets->removed_at = offsets->changes->clock;
    change_table_mark(offsets->changes, offsets->change_slot);
    free_metadata(offsets, offset->value.metadata);
    coordinator_charge_add(&offsets->charge, -partition_bytes());
    mem_free(offset);
    ARRAY_REMOVE(topic->partitions, topic->count, index, 1);
    if (topic->count == 0) {
        coordinator_charge_add(&offsets->charge, -topic_bytes(topic->name_size));
        mem_free(topic->partitions);
        mem_free(topic);
        ARRAY_REMOVE(offsets->topics, offsets->count, topic_index, 1);
    }
}

void offsets_remove(struct group_offsets *offsets, struct wire_str topic, int32_t partition)
{
    int32_t topic_index;
    int32_t index;
    const struct topic_offsets *found = find_topic(offsets, topic, &topic_index);
    if (found != NULL && find_partition(found, partition, &index) != NULL) {
        remove_offset(offsets, topic_index, index);
    }
}

void offsets_remove_last(struct group_offsets *offsets, int64_t count)
{
    for (; offsets->count > 0 && count > 0; count--) {
        remove_offset(offsets, offsets->count - 1, offsets->topics[offsets->count - 1]->count - 1);
    }
}

void offsets_free(struct group_offsets *offsets)
{
    offsets_remove_last(offsets, INT64_MAX);
    mem_free(offsets->topics);
    coordinator_charge_end(&offsets->charge);
}

void pending_offsets_end_txn(struct pending_offsets *pending, int64_t producer_id, bool committed,
                             int64_t log_offset)
{
    struct open_txn *txn = find_txn(pending, producer_id);
    if (txn == NULL) {
        return;
    }
    LIST_FOREACH_ENTRY(commit, &txn->commits, struct pending_commit, node) {
        if (committed) {
            commit->log_offset = log_offset;
        } else if (commit->offset->has_value || commit->older != NULL || commit->newer != NULL) {
            free_commit(commit);
        } else {
            offsets_remove(commit->offsets, wire_str(commit->topic->name),
                           commit->offset->partition);
        }
    }
    ASSERT(committed || list_empty(&txn->commits));
    list_splice(&pending->replicating, &txn->commits);
    HASH_DEL(pending->open_txns, txn);
    mem_free(txn);
}

void pending_offsets_end_linger(struct pending_offsets *pending, int64_t last_offset)
{
    LIST_FOREACH_ENTRY(commit, &pending->lingering, struct pending_commit, node) {
        commit->log_offset = last_offset;
    }
    list_splice(&pending->replicating, &pending->lingering);
}

struct group_offsets *pending_offsets_discard_lingering(struct pending_offsets *pending)
{
    if (list_empty(&pending->lingering)) {
        return NULL;
    }
    struct pending_commit *commit =
        CONTAINER_OF(pending->lingering.next, struct pending_commit, node);
    struct group_offsets *offsets = commit->offsets;
    ASSERT(commit->offset->has_value);
    free_commit(commit);
    return offsets;
}

void pending_offsets_advance(struct pending_offsets *pending, int64_t high_watermark)
{
    LIST_FOREACH_ENTRY(commit, &pending->replicating, struct pending_commit, node) {
        if (commit->log_offset >= high_watermark) {
            break;
        }
        if (commit->node.next != &pending->replicating) {
            const struct pending_commit *next =
                CONTAINER_OF(commit->node.next, struct pending_commit, node);
            cpu_cache_load(next->node.next, sizeof *next);
            cpu_cache_load(next->offset, sizeof *next->offset);
            __builtin_prefetch(next->topic);
            __builtin_prefetch(next->offsets);
        }
        if (!commit->superseded) {
            set_value(commit->offsets, commit->topic, commit->offset, commit->value, commit->older);
            commit->value.metadata = NULL;
        }
        ASSERT(commit->offset->has_value);
        free_commit(commit);
    }
}

void pending_offsets_free(struct pending_offsets *pending)
{
    ASSERT(list_empty(&pending->replicating) && list_empty(&pending->lingering));
    while (pending->open_txns != NULL) {
        pending_offsets_end_txn(pending, pending->open_txns->producer_id, false, 0);
    }
}

void offset_record_add(struct coordinator_batch *batch, const struct offset_commit_key *key,
                       const struct offset_commit_value *value)
{
    bool expires = value != NULL && value->expire_timestamp > 0;
    coordinator_batch_add(batch, RECORD_OFFSET_COMMIT, &wire_offset_commit_key, key,
                          &wire_offset_commit_value,
                          expires ? EXPIRING_OFFSET_VERSION : OFFSET_VALUE_VERSION, value);
}
