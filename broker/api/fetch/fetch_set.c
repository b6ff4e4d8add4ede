#include "broker/api/fetch/fetch_set.h"

#include "broker/api/long_poll.h"
#include "broker/memory/account.h"
#include "common/base/cpu_cache.h"
#include "common/base/hash.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"

void fetch_part_queue(struct fetch_part *part)
{
    part->awaits_window = false;
    if (list_empty(&part->due)) {
        list_push(&part->set->due, &part->due);
    }
}

void fetch_part_hold(struct fetch_part *part)
{
    if (list_empty(&part->held)) {
        list_push(&part->set->held, &part->held);
    }
}

void fetch_part_release(struct fetch_part *part)
{
    list_remove(&part->held);
    if (part->result != NULL) {
        part->result->counted_offset = 0;
        part->result->counted_bytes = 0;
    }
}

void fetch_set_queue_held(struct fetch_set *set)
{
    struct list first;
    list_init(&first);
    LIST_FOREACH_ENTRY(part, &set->held, struct fetch_part, held) {
        fetch_part_release(part);
        list_remove(&part->due);
        list_push(&first, &part->due);
    }
    list_splice(&first, &set->due);
    list_splice(&set->due, &first);
}

void fetch_set_sort_due(struct fetch_set *set)
{
    FOR_EACH(listed, set->listed, set->listed_count) {
        if (!list_empty(&(*listed)->due)) {
            list_remove(&(*listed)->due);
            list_push(&set->due, &(*listed)->due);
        }
    }
}

static void drop_result(struct fetch_part *part)
{
    if (part->result != NULL) {
        list_remove(&part->touched);
        fetch_part_drop_records(part);
        MEM_FREE_AND_NULL(part->result);
    }
}

static void on_watch(struct replica_watch *watch)
{
    struct fetch_part *part = CONTAINER_OF(watch, struct fetch_part, watch);
    part->changed = true;
    if (fetch_progress_is_paused(&part->progress)) {
        return; /* The request that ends the pause queues the partition. */
    }
    fetch_part_queue(part);
    if (part->set->poll != NULL) {
        long_poll_wake(part->set->poll);
    }
}

void fetch_set_init(struct fetch_set *set, bool by_id)
{
    *set = (struct fetch_set){.by_id = by_id, .lookup_generation = 1};
    list_init(&set->due);
    list_init(&set->held);
    list_init(&set->touched);
    list_init(&set->queued);
    list_init(&set->unapplied);
    list_init(&set->outside_isr);
}

/* The hash key of a partition. The partitions of a topic share most of the work of building it. */
struct part_key {
    struct bytes *bytes; /* As in fetch_part.key. */
    uint64_t topic_hash; /* 0 until a lookup needs it. */
};

/* Begins a key in `buffer`. It is complete after set_key_index(). */
static struct part_key key_of_topic(const struct fetch_set *set, struct bytes *buffer,
                                    struct wire_str topic, const struct uuid *topic_id)
{
    buffer->size = 0;
    bytes_append(buffer, &(int32_t){0}, sizeof(int32_t));
    if (set->by_id) {
        bytes_append(buffer, topic_id, sizeof *topic_id);
    } else if (topic.size > 0) {
        bytes_append(buffer, topic.data, (size_t)topic.size);
    }
    return (struct part_key){.bytes = buffer};
}

static void set_key_index(struct part_key *key, int32_t partition)
{
    memcpy(key->bytes->data, &partition, sizeof partition);
}

/* Mixes the index into the topic's keyed hash, with the finalizer of SplitMix64. */
static unsigned hash_key(struct part_key *key)
{
    uint32_t index = 0;
    memcpy(&index, key->bytes->data, sizeof index);
    if (key->topic_hash == 0) {
        key->topic_hash =
            hash_bytes(key->bytes->data + sizeof index, key->bytes->size - sizeof index);
    }
    uint64_t hash = key->topic_hash + index;
    hash = (hash ^ hash >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    hash = (hash ^ hash >> 27) * UINT64_C(0x94d049bb133111eb);
    return (unsigned)(hash ^ hash >> 31);
}

static struct fetch_part *find_part(const struct fetch_set *set, struct part_key *key)
{
    unsigned hash = hash_key(key);
    struct fetch_part *part;
    HASH_FIND_BYHASHVALUE(hh, set->parts, key->bytes->data, key->bytes->size, hash, part);
    return part;
}

static int64_t part_bytes(size_t key_size)
{
    return memory_block_bytes(sizeof(struct fetch_part) + key_size) +
           memory_block_bytes(sizeof(struct fetch_result)) + MEMORY_HASH_ITEM_BYTES;
}

int32_t fetch_count_partitions(const struct fetch_request *body)
{
    int64_t count =
        ARRAY_SUM(int64_t, topic, body->topics.items, body->topics.count, topic->partitions.count);
    return count < INT32_MAX ? (int32_t)count : INT32_MAX;
}

int64_t fetch_set_bytes_for(const struct fetch_request *body, bool by_id)
{
    int64_t bytes = 0;
    FOR_EACH_ITEM(topic, body->topics) {
        size_t name_size = topic->topic.size > 0 ? (size_t)topic->topic.size : 0;
        bytes += topic->partitions.count *
                 part_bytes(sizeof(int32_t) + (by_id ? sizeof topic->topic_id : name_size));
    }
    return bytes;
}

static struct fetch_part *find_or_add_part(struct fetch_set *set, struct part_key *key)
{
    struct fetch_part *part = find_part(set, key);
    if (part != NULL) {
        return part;
    }
    size_t size = key->bytes->size;
    unsigned hash = hash_key(key);
    part = mem_zalloc(sizeof *part + size);
    part->set = set;
    set->bytes += part_bytes(size);
    list_init(&part->due);
    list_init(&part->outside_isr);
    list_init(&part->held);
    list_init(&part->touched);
    list_init(&part->watch.node);
    part->watch.fire = on_watch;
    part->sent_high_watermark = -1;
    part->sent_log_start = -1;
    part->key_size = (uint32_t)size;
    memcpy(part->key, key->bytes->data, size);
    HASH_ADD_KEYPTR_BYHASHVALUE(hh, set->parts, part->key, size, hash, part);
    return part;
}

static void part_free(struct fetch_part *part)
{
    drop_result(part);
    replica_watch_cancel(&part->watch);
    fetch_progress_reset(&part->progress, &part->set->window, 0);
    list_remove(&part->due);
    list_remove(&part->held);
    list_remove(&part->outside_isr);
    part->set->bytes -= part_bytes(part->key_size);
    HASH_DEL(part->set->parts, part);
    mem_free(part);
}

void fetch_set_free(struct fetch_set *set)
{
    ASSERT(set->fetch == NULL);
    HASH_FOREACH(part, set->parts) {
        part_free(part);
    }
    MEM_FREE_AND_NULL(set->listed);
    RELEASE_AND_NULL(session_clock_unref, set->pulse);
}

bool fetch_set_free_slice(struct fetch_set *set, struct env *env)
{
    enum { PARTS_PER_CLOCK_READ = 16 };
    struct fetch_part *part = set->parts;
    for (int i = 1; part != NULL && (i % PARTS_PER_CLOCK_READ != 0 || !scheduler_turn_is_over(env));
         i++) {
        struct fetch_part *next = part->hh.next;
        part_free(part);
        part = next;
    }
    return part == NULL;
}

int32_t fetch_set_count(const struct fetch_set *set)
{
    return (int32_t)HASH_COUNT(set->parts);
}

int64_t fetch_set_bytes(const struct fetch_set *set)
{
    int64_t buckets = set->parts != NULL ? set->parts->hh.tbl->num_buckets : 0;
    int64_t spare = buckets - HASH_INITIAL_NUM_BUCKETS - fetch_set_count(set);
    return set->bytes + MAX(spare, 0) * (int64_t)sizeof(UT_hash_bucket);
}

/* Begins to read at the fetch offset, and repeats the offsets that the client may have missed. */
static void reposition(struct fetch_part *part, const struct fetch_request_partition *requested)
{
    int32_t epoch = requested->current_leader_epoch;
    int32_t previous_epoch = part->requested.current_leader_epoch;
    if (epoch >= 0 && previous_epoch >= 0 && epoch != previous_epoch) {
        /* Send the high watermark and log start offset again, because the client may have discarded
         * the response from the previous leader epoch. */
        part->sent_high_watermark = -1;
        part->sent_log_start = -1;
    }
    bool reported = requested->high_watermark != INT64_MAX;
    if (reported && requested->high_watermark < part->sent_high_watermark) {
        /* The follower reports an older high watermark than the one last sent to it, so it has
         * missed that update. Include the offsets in the next response again. */
        part->sent_high_watermark = -1;
        part->sent_log_start = -1;
    }
    if (requested->log_start_offset >= 0 && requested->log_start_offset < part->sent_log_start &&
        requested->fetch_offset == part->requested.fetch_offset) {
        /* An idle follower that has discarded a response would never learn the new offset. */
        part->sent_log_start = requested->log_start_offset;
    }
    part->known_high_watermark = reported || part->sent_high_watermark < 0
                                     ? requested->high_watermark
                                     : part->sent_high_watermark;
    if (part->set->is_pipelined) {
        part->sent_high_watermark = -1; /* The follower ignores the responses in flight. */
    }
    part->is_probe_recorded = false;
    fetch_progress_reset(&part->progress, &part->set->window, requested->fetch_offset);
}

static void update_part(struct fetch_part *part, const struct fetch_request_partition *requested)
{
    drop_result(part); /* In a pipelined session, an earlier request may have checked it. */
    if (part->set->is_pipelined && requested->is_replicating) {
        fetch_progress_acknowledge(&part->progress, &part->set->window, requested->fetch_offset);
    } else {
        reposition(part, requested);
    }
    part->requested = *requested;
    /* Fetch, unlike other APIs, treats any negative leader epoch as "not provided". */
    part->requested.current_leader_epoch = MAX(requested->current_leader_epoch, -1);
    fetch_part_queue(part);
}

void fetch_set_update(struct fetch_set *set, const struct fetch_request *body)
{
    LOCAL_BYTES(buffer);
    ASSERT(set->fetch == NULL || set->is_pipelined);
    FOR_EACH_ITEM(topic, body->topics) {
        struct part_key key = key_of_topic(set, &buffer, topic->topic, &topic->topic_id);
        FOR_EACH_ITEM(requested, topic->partitions) {
            set_key_index(&key, requested->partition);
            update_part(find_or_add_part(set, &key), requested);
        }
    }
}

/* Compares the fields that the check of a consumer's partition reads. */
static bool is_same_request(const struct fetch_request_partition *old,
                            const struct fetch_request_partition *requested)
{
    return old->fetch_offset == requested->fetch_offset &&
           old->current_leader_epoch == requested->current_leader_epoch &&
           old->last_fetched_epoch == requested->last_fetched_epoch &&
           old->partition_max_bytes == requested->partition_max_bytes;
}

/* Clients repeat or rotate the order of their partitions, so trying the successor of the previous
 * partition in the last request saves most hash lookups. `next` is that successor's index. */
static struct fetch_part *find_or_add_listed(struct fetch_set *set, struct part_key *key,
                                             int32_t *next)
{
    struct fetch_part *part =
        set->listed_count > 0 ? set->listed[*next < set->listed_count ? *next : 0] : NULL;
    if (part == NULL || part->key_size != key->bytes->size ||
        memcmp(part->key, key->bytes->data, key->bytes->size) != 0) {
        part = find_or_add_part(set, key);
    }
    *next = part->position + 1;
    return part;
}

static bool is_listed(const struct fetch_part *part, struct fetch_part **listed, int32_t count)
{
    return part->position < count && listed[part->position] == part;
}

void fetch_set_replace(struct fetch_set *set, const struct fetch_request *body)
{
    ASSERT(set->session == NULL && set->fetch == NULL);
    LOCAL_BYTES(buffer);
    int32_t capacity = fetch_count_partitions(body);
    struct fetch_part **listed = mem_array((size_t)capacity, sizeof(struct fetch_part *));
    int32_t count = 0;
    int32_t next = 0;
    FOR_EACH_ITEM(topic, body->topics) {
        struct part_key key = key_of_topic(set, &buffer, topic->topic, &topic->topic_id);
        FOR_EACH_ITEM(requested, topic->partitions) {
            set_key_index(&key, requested->partition);
            struct fetch_part *part = find_or_add_listed(set, &key, &next);
            if (!is_listed(part, listed, count)) {
                part->position = count;
                listed[count++] = part;
            }
            if (!part->is_at_end || !is_same_request(&part->requested, requested)) {
                update_part(part, requested);
            }
        }
    }
    for (int32_t i = 0; i < set->listed_count; i++) {
        if (!is_listed(set->listed[i], listed, count)) {
            part_free(set->listed[i]);
        }
    }
    mem_free(set->listed);
    set->listed = listed;
    set->listed_count = count;
}

void fetch_set_prefetch(const struct fetch_set *set, size_t field_offset)
{
    enum { PARTS_MAX = 64 };
    for (int32_t i = 0; i < MIN(set->listed_count, PARTS_MAX); i++) {
        cpu_cache_load((const char *)set->listed[i] + field_offset,
                       sizeof(struct fetch_part) + sizeof(struct uuid) - field_offset);
    }
}

void fetch_set_recheck_all(struct fetch_set *set)
{
    for (struct fetch_part *part = set->parts; part != NULL; part = part->hh.next) {
        fetch_part_queue(part);
    }
}

static void forget(struct fetch_part *part, struct replica_manager *replicas)
{
    struct uuid id = part->set->by_id ? fetch_part_topic_id(part) : part->topic_id;
    struct replica *replica = replicas_find(replicas, &id, part->requested.partition);
    if (replica != NULL && part->set->pulse != NULL) {
        replica_detach_session(replica, part->set->pulse);
    }
    part_free(part);
}

void fetch_set_forget(struct fetch_set *set, const struct fetch_request *body,
                      struct replica_manager *replicas)
{
    LOCAL_BYTES(buffer);
    ASSERT(set->fetch == NULL || set->is_pipelined);
    FOR_EACH_ITEM(topic, body->forgotten_topics_data) {
        struct part_key key = key_of_topic(set, &buffer, topic->topic, &topic->topic_id);
        for (int32_t k = 0; k < topic->partitions.count; k++) {
            set_key_index(&key, topic->partitions.items[k]);
            struct fetch_part *part = find_part(set, &key);
            if (part != NULL) {
                forget(part, replicas);
            }
        }
    }
}

bool fetch_part_same_topic(const struct fetch_part *a, const struct fetch_part *b)
{
    size_t index_size = sizeof a->requested.partition;
    return a->key_size == b->key_size &&
           memcmp(a->key + index_size, b->key + index_size, a->key_size - index_size) == 0;
}

struct wire_str fetch_part_topic_name(const struct fetch_part *part)
{
    size_t index_size = sizeof part->requested.partition;
    struct wire_str name = wire_str("");
    if (!part->set->by_id) {
        name.data = (const char *)part->key + index_size;
        name.size = (int32_t)(part->key_size - index_size);
    }
    return name;
}

struct uuid fetch_part_topic_id(const struct fetch_part *part)
{
    struct uuid id = uuid_zero();
    if (part->set->by_id) {
        ASSERT(part->key_size == sizeof part->requested.partition + sizeof id);
        memcpy(&id, part->key + sizeof part->requested.partition, sizeof id);
    }
    return id;
}

int32_t fetch_part_index(const struct fetch_part *part)
{
    int32_t index = 0;
    memcpy(&index, part->key, sizeof index);
    return index;
}

void fetch_entry_init(struct fetch_response_partition *out, int32_t partition, bool reads_committed)
{
    *out = (struct fetch_response_partition){.partition_index = partition};
    out->aborted_transactions.count = reads_committed ? 0 : -1;
    out->preferred_read_replica = -1;
    out->damage_end_offset = -1;
    out->diverging_epoch.epoch = -1;
    out->diverging_epoch.end_offset = -1;
    out->current_leader.leader_id = -1;
    out->current_leader.leader_epoch = -1;
    out->snapshot_id.end_offset = -1;
    out->snapshot_id.epoch = -1;
}

void fetch_part_reset_result(struct fetch_part *part, bool reads_committed)
{
    if (part->result == NULL) {
        list_push(&part->set->touched, &part->touched);
        part->result = mem_zalloc(sizeof *part->result);
    }
    struct fetch_result *result = part->result;
    fetch_entry_init(&result->out, part->requested.partition, reads_committed);
    result->is_urgent = false;
    result->is_unknown = false;
    result->max_delay_ms = 0;
}

void fetch_part_fail(struct fetch_part *part, enum kafka_error error)
{
    struct fetch_result *result = part->result;
    result->out.error_code = error;
    result->out.high_watermark = -1;
    result->out.last_stable_offset = -1;
    result->out.log_start_offset = -1;
    result->is_urgent = true;
    part->needs_recheck = true;
}

void fetch_part_drop_records(struct fetch_part *part)
{
    env_file_unref(part->result->range.file);
    buf_unref(part->result->range.bytes);
    part->result->range = (struct api_range){0};
}

void fetch_set_drop_results(struct fetch_set *set, bool were_sent)
{
    LIST_FOREACH_ENTRY(part, &set->touched, struct fetch_part, touched) {
        if (!were_sent && fetch_part_changed(part)) {
            fetch_part_queue(part);
        }
        drop_result(part);
    }
}

bool fetch_part_changed(const struct fetch_part *part)
{
    const struct fetch_response_partition *out = &part->result->out;
    return out->error_code != KAFKA_NONE || part->result->range.size > 0 ||
           out->diverging_epoch.epoch >= 0 || out->preferred_read_replica >= 0 ||
           out->high_watermark != part->sent_high_watermark ||
           out->log_start_offset != part->sent_log_start ||
           out->lowest_clean_offset != part->sent_lowest_clean ||
           out->lowest_in_sync_clean_offset != part->sent_lowest_in_sync_clean;
}

static void advance_progress(struct fetch_part *part)
{
    struct fetch_result *result = part->result;
    struct fetch_progress *progress = &part->progress;
    if (result->out.error_code != KAFKA_NONE || result->out.diverging_epoch.epoch >= 0) {
        fetch_progress_reject(progress);
    } else if (result->range.size > 0) {
        result->out.start_offset = progress->next_offset;
        result->out.previous_epoch = result->previous_epoch;
        fetch_progress_send(progress, &part->set->window,
                            progress->next_offset + result->record_count, result->range.size);
        if (progress->next_offset >= result->limit_offset && !part->changed) {
            list_remove(&part->due); /* The next append or acknowledgement queues it again. */
            fetch_part_release(part);
        }
    }
}

void fetch_part_mark_sent(struct fetch_part *part)
{
    if (part->set->is_pipelined) {
        advance_progress(part);
    }
    /* A follower that must truncate ignores the other fields, so the next response repeats them. If
     * the partition is idle, the follower would otherwise never learn that the log starts at 6. It
     * would keep its records 3 to 5, and isr_maybe_expand() would never let it join the ISR. */
    bool is_ignored = part->result->out.error_code != KAFKA_NONE ||
                      (part->set->pulse != NULL && part->result->out.diverging_epoch.epoch >= 0);
    part->sent_high_watermark = is_ignored ? -1 : part->result->out.high_watermark;
    part->sent_log_start = is_ignored ? -1 : part->result->out.log_start_offset;
    part->is_at_end = !is_ignored && part->requested.fetch_offset == part->sent_high_watermark &&
                      part->result->out.last_stable_offset == part->sent_high_watermark;
    part->sent_lowest_clean = part->result->out.lowest_clean_offset;
    part->sent_lowest_in_sync_clean = part->result->out.lowest_in_sync_clean_offset;
    if (!is_ignored) {
        part->known_high_watermark = part->result->out.high_watermark;
    }
}
