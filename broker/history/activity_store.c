#include "broker/history/activity_store.h"

#include "broker/history/activity_points.h"
#include "broker/history/group_stalls.h"
#include "broker/history/topic_writers.h"
#include "common/base/hash.h"
#include "common/base/list.h"
#include "common/wire/topic_name.h"

enum {
    SLOTS_MAX = ACTIVITY_FILE_SLOTS * ACTIVITY_FILES_MAX,
    REPLACEABLE_MS = 3600 * 1000,
    MALLOC_BYTES = 16,
    /* The allocator's headers, the slot, the hash bucket, and an owner for every few records. */
    OVERHEAD_BYTES = 96
};

struct owner {
    UT_hash_handle hh;
    int64_t id;
    size_t bytes;
    struct list entries; /* The least recently active first. */
};

struct read_topic {
    char *name;          /* NULL in the one that sums up all beyond ACTIVITY_NAMES_MAX. */
    uint64_t offset_sum; /* These three describe the last sample that had the topic. */
    int64_t sampled_ms;
    int32_t partition_count;
};

struct group_state {
    struct group_stalls stalls;
    struct read_topic *topics;
    int32_t topic_count;
    char id[];
};

struct entry {
    UT_hash_handle hh;
    struct list node; /* In owner->entries. */
    struct owner *owner;
    int32_t slot;
    uint32_t bytes;
    int64_t complete_from_ms;
    int64_t first_ms;
    int64_t active_ms;
    struct activity_points points;
    struct group_state *group; /* NULL for a topic, which has the next three fields. */
    struct uuid topic_id;
    int64_t steady_since_ms;
    struct topic_writers writers;
    uint16_t rings[];
};

struct activity_store {
    size_t max_bytes;
    size_t bytes;
    int64_t now_ms; /* The latest time that it has seen. */
    int64_t begins_ms;
    int64_t dropped_until_ms;
    int64_t saved_until_ms;
    int64_t broker_epoch;
    struct activity_coverage_gap gaps[ACTIVITY_GAPS_MAX];
    int32_t gap_count;
    struct entry *topics;
    struct entry *groups;
    struct owner *owners;
    struct owner *largest; /* NULL if it must be searched for. */
    struct entry **slots;
    size_t slot_count;
    size_t slot_capacity;
    size_t first_free_slot; /* No lower slot is free. */
    uint32_t changed_files;
};

static_assert(ACTIVITY_FILES_MAX <= 32);

struct activity_store *activity_store_new(size_t max_bytes, int64_t now_ms)
{
    return MEM_NEW(struct activity_store, .max_bytes = max_bytes, .now_ms = now_ms,
                   .begins_ms = now_ms, .saved_until_ms = now_ms);
}

void activity_store_free(struct activity_store *store)
{
    if (store == nullptr) {
        return;
    }
    for (int32_t slot = 0; slot < activity_store_slot_count(store); slot++) {
        activity_store_erase(store, slot);
    }
    ASSERT(store->bytes == 0 && store->owners == nullptr);
    mem_free((void *)store->slots);
    mem_free(store);
}

size_t activity_store_bytes(const struct activity_store *store)
{
    return store->bytes;
}

int32_t activity_store_slot_count(const struct activity_store *store)
{
    return (int32_t)store->slot_count;
}

static struct entry *entry_at(const struct activity_store *store, int32_t slot)
{
    return slot >= 0 && (size_t)slot < store->slot_count ? store->slots[slot] : nullptr;
}

static struct entry *find_topic(const struct activity_store *store, const struct uuid *topic_id)
{
    return HASH_GET(store->topics, topic_id, sizeof *topic_id);
}

static struct entry *find_group(const struct activity_store *store, struct wire_str group_id)
{
    return group_id.size > 0 ? HASH_GET(store->groups, group_id.data, group_id.size) : nullptr;
}

int32_t activity_store_find_topic(const struct activity_store *store, const struct uuid *topic_id)
{
    const struct entry *entry = find_topic(store, topic_id);
    return entry != nullptr ? entry->slot : -1;
}

int32_t activity_store_find_group(const struct activity_store *store, struct wire_str group_id)
{
    const struct entry *entry = find_group(store, group_id);
    return entry != nullptr ? entry->slot : -1;
}

const struct uuid *activity_store_topic_at(const struct activity_store *store, int32_t slot)
{
    const struct entry *entry = entry_at(store, slot);
    return entry != nullptr && entry->group == nullptr ? &entry->topic_id : nullptr;
}

static void mark_changed(struct activity_store *store, const struct entry *entry)
{
    store->changed_files |= 1U << (entry->slot / ACTIVITY_FILE_SLOTS);
}

bool activity_store_take_change(struct activity_store *store, int32_t file)
{
    bool has_changed = (store->changed_files >> file & 1) != 0;
    store->changed_files &= ~(1U << file);
    return has_changed;
}

void activity_store_set_saved(struct activity_store *store, int64_t until_ms, int64_t broker_epoch)
{
    store->saved_until_ms = until_ms;
    store->broker_epoch = broker_epoch;
}

void activity_store_mark_dropped(struct activity_store *store)
{
    store->dropped_until_ms = MAX(store->dropped_until_ms, store->now_ms);
}

/* The budget. */

static size_t measure_new(bool is_group, size_t id_size)
{
    return sizeof(struct entry) + OVERHEAD_BYTES + activity_points_bytes(is_group) +
           (is_group ? sizeof(struct group_state) + id_size : 0);
}

static size_t measure(const struct entry *entry)
{
    const struct group_state *group = entry->group;
    if (group == nullptr) {
        return measure_new(false, 0) + (size_t)entry->writers.bytes;
    }
    size_t bytes = measure_new(true, strlen(group->id)) +
                   ((size_t)group->stalls.count * sizeof *group->stalls.items);
    FOR_EACH(topic, group->topics, group->topic_count) {
        bytes += sizeof *topic + (topic->name != nullptr ? strlen(topic->name) + MALLOC_BYTES : 0);
    }
    return bytes;
}

/* Forgets the topics whose last sample was before `from_ms`. */
static void expire_read_topics(struct group_state *group, int64_t from_ms)
{
    int32_t kept = 0;
    FOR_EACH(topic, group->topics, group->topic_count) {
        if (topic->sampled_ms >= from_ms) {
            group->topics[kept++] = *topic;
        } else {
            mem_free(topic->name);
        }
    }
    group->topic_count = kept;
}

static void charge(struct activity_store *store, struct entry *entry, size_t bytes)
{
    struct owner *owner = entry->owner;
    if (store->largest == owner && bytes < entry->bytes) {
        store->largest = nullptr;
    }
    store->bytes = store->bytes - entry->bytes + bytes;
    owner->bytes = owner->bytes - entry->bytes + bytes;
    entry->bytes = (uint32_t)bytes;
    if (store->largest != nullptr && owner->bytes > store->largest->bytes) {
        store->largest = owner;
    }
}

void activity_store_erase(struct activity_store *store, int32_t slot)
{
    struct entry *entry = entry_at(store, slot);
    if (entry == nullptr) {
        return;
    }
    mark_changed(store, entry);
    charge(store, entry, 0);
    list_remove(&entry->node);
    if (list_empty(&entry->owner->entries)) {
        HASH_DEL(store->owners, entry->owner);
        mem_free(entry->owner);
    }
    store->slots[slot] = nullptr;
    store->first_free_slot = MIN(store->first_free_slot, (size_t)slot);
    struct entry **table = entry->group != nullptr ? &store->groups : &store->topics;
    HASH_DEL(*table, entry);
    if (entry->group != nullptr) {
        expire_read_topics(entry->group, INT64_MAX);
        mem_free(entry->group->stalls.items);
        mem_free(entry->group->topics);
        mem_free(entry->group);
    }
    topic_writers_expire(&entry->writers, INT64_MAX);
    mem_free(entry);
}

/* Returns the least recently active record of the largest owner, or NULL if the store is empty. */
static struct entry *find_victim(struct activity_store *store)
{
    if (store->largest == nullptr) {
        HASH_FOREACH(owner, store->owners) {
            bool is_larger = store->largest == nullptr || owner->bytes > store->largest->bytes;
            store->largest = is_larger ? owner : store->largest;
        }
    }
    return store->largest != nullptr
               ? CONTAINER_OF(store->largest->entries.next, struct entry, node)
               : nullptr;
}

static void drop(struct activity_store *store, const struct entry *entry)
{
    store->dropped_until_ms = MAX(store->dropped_until_ms, entry->active_ms);
    activity_store_erase(store, entry->slot);
}

/* Returns false if a new record must be refused. */
static bool evict_for(struct activity_store *store, int64_t owner_id, size_t bytes)
{
    while (store->bytes + bytes > store->max_bytes ||
           HASH_COUNT(store->topics) + HASH_COUNT(store->groups) == SLOTS_MAX) {
        const struct owner *owner = HASH_GET(store->owners, &owner_id, sizeof owner_id);
        const struct entry *victim = find_victim(store);
        /* Two owners of about the same size would replace each other's records in turns, too. */
        if (victim == nullptr ||
            (victim->owner->bytes <= (owner != nullptr ? owner->bytes : 0) + (2 * bytes) &&
             store->now_ms - victim->active_ms < REPLACEABLE_MS)) {
            activity_store_mark_dropped(store);
            return false;
        }
        drop(store, victim);
    }
    return true;
}

/* Charges the record's new size. That may drop any record, including this one. */
static void resize(struct activity_store *store, struct entry *entry)
{
    charge(store, entry, measure(entry));
    while (store->bytes > store->max_bytes) {
        drop(store, find_victim(store));
    }
}

/* Returns the lowest free slot from `from` on. If there is none, it returns the lowest of all. */
static int32_t take_slot(struct activity_store *store, size_t from)
{
    size_t slot = MAX(from, store->first_free_slot);
    while (slot < store->slot_count && store->slots[slot] != nullptr) {
        slot = slot + 1 < SLOTS_MAX ? slot + 1 : 0;
    }
    while (store->slot_count <= slot) {
        *MEM_PUSH(store->slots, store->slot_count, store->slot_capacity) = nullptr;
    }
    store->first_free_slot = from <= store->first_free_slot ? slot + 1 : store->first_free_slot;
    return (int32_t)slot;
}

static void join_owner(struct activity_store *store, struct entry *entry, int64_t owner_id)
{
    struct owner *owner = HASH_GET(store->owners, &owner_id, sizeof owner_id);
    if (owner == nullptr) {
        owner = MEM_NEW(struct owner, .id = owner_id);
        list_init(&owner->entries);
        HASH_ADD(hh, store->owners, id, sizeof owner->id, owner);
    }
    entry->owner = owner;
    list_push(&owner->entries, &entry->node);
}

/* Creates the record with the key and the owner of `key`, or returns NULL if it is refused. */
static struct entry *add_entry(struct activity_store *store, const struct activity_record *key,
                               size_t first_slot, int64_t now_ms)
{
    bool is_group = uuid_is_zero(&key->topic_id);
    size_t id_size = (size_t)MAX(key->group_id.size, 0);
    if (is_group && (id_size == 0 || id_size > ACTIVITY_GROUP_ID_BYTES_MAX)) {
        return nullptr;
    }
    int64_t complete_from_ms = store->dropped_until_ms;
    if (!evict_for(store, key->owner, measure_new(is_group, id_size))) {
        return nullptr;
    }
    struct entry *entry = mem_zalloc(sizeof *entry + activity_points_bytes(is_group));
    entry->slot = take_slot(store, first_slot);
    entry->complete_from_ms = complete_from_ms;
    entry->first_ms = entry->active_ms = entry->steady_since_ms = now_ms;
    entry->topic_id = key->topic_id;
    activity_points_init(&entry->points, is_group, entry->rings, now_ms);
    if (is_group) {
        entry->group = mem_zalloc(sizeof *entry->group + id_size + 1);
        memcpy(entry->group->id, key->group_id.data, id_size);
        HASH_ADD_KEYPTR(hh, store->groups, entry->group->id, (unsigned)id_size, entry);
    } else {
        HASH_ADD(hh, store->topics, topic_id, sizeof entry->topic_id, entry);
    }
    store->slots[entry->slot] = entry;
    join_owner(store, entry, key->owner);
    charge(store, entry, measure(entry));
    return entry;
}

static void mark_active(struct entry *entry, int64_t now_ms)
{
    entry->active_ms = now_ms;
    list_remove(&entry->node);
    list_push(&entry->owner->entries, &entry->node);
}

void activity_store_expire(struct activity_store *store, int32_t slot, int64_t now_ms)
{
    struct entry *entry = entry_at(store, slot);
    int64_t from_ms = now_ms - ACTIVITY_KEPT_MS;
    if (entry == nullptr || entry->active_ms < from_ms) {
        activity_store_erase(store, slot);
        return;
    }
    topic_writers_expire(&entry->writers, from_ms);
    if (entry->group != nullptr) {
        const struct activity_series_info *week = activity_series_info(ACTIVITY_LAG_WEEK);
        group_stalls_expire(&entry->group->stalls, from_ms);
        expire_read_topics(entry->group, now_ms - (week->count * week->interval_ms));
    }
    if (measure(entry) != entry->bytes) {
        mark_changed(store, entry);
        resize(store, entry);
    }
}

/* Topics. */

static int64_t advance_clock(struct activity_store *store, int64_t now_ms)
{
    store->now_ms = MAX(store->now_ms, activity_clamp(now_ms));
    return store->now_ms;
}

/* Returns the time since `from_ms` in which the store has recorded. */
static int64_t recorded_since(const struct activity_store *store, int64_t from_ms)
{
    int64_t recorded_ms = store->now_ms - from_ms;
    for (int32_t i = store->gap_count - 1; i >= 0 && store->gaps[i].until_ms > from_ms; i--) {
        recorded_ms -= store->gaps[i].until_ms - MAX(store->gaps[i].from_ms, from_ms);
    }
    return MAX(recorded_ms, 0);
}

void activity_store_add_write(struct activity_store *store, const struct activity_write *write,
                              int64_t now_ms)
{
    now_ms = advance_clock(store, now_ms);
    struct entry *entry = find_topic(store, &write->topic_id);
    int64_t pause_ms = entry != nullptr ? MAX(recorded_since(store, entry->active_ms), 1) : 0;
    if (entry == nullptr) {
        struct activity_record key = {.topic_id = write->topic_id, .owner = write->owner};
        entry = add_entry(store, &key, 0, now_ms);
    }
    if (entry == nullptr) {
        return;
    }
    /* All other intervals are multiples of this one, so most batches skip the next step. */
    int64_t interval_ms = activity_series_info(ACTIVITY_RECORDS_RECENT)->interval_ms;
    int64_t passed = (now_ms / interval_ms) - (entry->points.updated_ms / interval_ms);
    if (passed > 0) {
        activity_points_advance(&entry->points, now_ms);
        topic_writers_decay(&entry->writers, passed);
        mark_active(entry, now_ms);
    }
    for (enum activity_series id = ACTIVITY_RECORDS_RECENT; id <= ACTIVITY_RECORDS_WEEK; id++) {
        activity_points_add(&entry->points, id, write->records);
    }
    activity_points_add(&entry->points, ACTIVITY_BYTES_WEEK, write->bytes);
    activity_points_add(&entry->points, ACTIVITY_PAUSE_WEEK, pause_ms);
    entry->steady_since_ms = pause_ms > ACTIVITY_STEADY_PAUSE_MS ? now_ms : entry->steady_since_ms;
    entry->active_ms = now_ms;
    mark_changed(store, entry);
    int32_t writer_bytes = entry->writers.bytes;
    if (write->user != nullptr) {
        topic_writers_add(&entry->writers, write, now_ms);
    }
    if (entry->writers.bytes != writer_bytes) {
        resize(store, entry);
    }
}

/* Groups. */

static struct read_topic *find_read_topic(const struct group_state *group, struct wire_str name)
{
    int index = FIND_INDEX(i, group->topic_count, wire_str_is(name, group->topics[i].name));
    return index >= 0 ? &group->topics[index] : nullptr;
}

static struct read_topic *read_topic_of(struct group_state *group, struct wire_str name)
{
    struct read_topic *topic = find_read_topic(group, name);
    if (topic == nullptr &&
        (group->topic_count >= ACTIVITY_NAMES_MAX || name.size > TOPIC_NAME_MAX_BYTES)) {
        name = WIRE_STR_NULL;
        topic = find_read_topic(group, name);
    }
    if (topic == nullptr) {
        group->topics =
            mem_realloc(group->topics, (size_t)(group->topic_count + 1) * sizeof *topic);
        topic = &group->topics[group->topic_count++];
        *topic = (struct read_topic){.name = name.size >= 0 ? mem_zalloc((size_t)name.size + 1)
                                                            : nullptr};
        if (name.size > 0) {
            memcpy(topic->name, name.data, (size_t)name.size);
        }
    }
    return topic;
}

/* Returns by how many offsets the group has advanced since the sample at `previous_ms`, or -1. A
 * topic counts only if both samples have the same number of its partitions, because a partition's
 * first commit, at offset 9,000, is no progress of 9,000. */
static int64_t measure_reads(struct group_state *group, const struct activity_group_sample *sample,
                             int64_t previous_ms, int64_t now_ms)
{
    struct read_topic sums[ACTIVITY_NAMES_MAX + 1] = {};
    const struct uuid *id = nullptr;
    ptrdiff_t index = 0;
    FOR_EACH(position, sample->positions, sample->position_count) {
        if (id == nullptr || !uuid_equal(id, &position->topic_id)) {
            id = &position->topic_id;
            const struct read_topic *topic = read_topic_of(group, position->topic);
            index = topic - group->topics;
        }
        sums[index].offset_sum += (uint64_t)position->offset;
        sums[index].partition_count++;
    }
    int64_t reads = -1;
    for (int32_t i = 0; i < group->topic_count; i++) {
        struct read_topic *topic = &group->topics[i];
        if (sums[i].partition_count == 0) {
            continue;
        }
        if (topic->sampled_ms == previous_ms && topic->partition_count == sums[i].partition_count) {
            reads =
                MAX(reads, 0) + activity_clamp((int64_t)(sums[i].offset_sum - topic->offset_sum));
        }
        *topic =
            (struct read_topic){topic->name, sums[i].offset_sum, now_ms, sums[i].partition_count};
    }
    return reads;
}

/* Returns -1 if some high watermark is unknown. */
static int64_t measure_lag(const struct activity_group_sample *sample)
{
    int64_t lag = 0;
    FOR_EACH(position, sample->positions, sample->position_count) {
        if (position->end_offset < 0) {
            return -1;
        }
        lag = activity_clamp(lag + activity_clamp(position->end_offset - position->offset));
    }
    return lag;
}

/* A consumer of an idle topic gets no record. */
static bool needs_record(const struct activity_group_sample *sample)
{
    return ARRAY_ANY(position, sample->positions, sample->position_count,
                     position->end_offset > position->offset ||
                         position->unmoved_ms < 2L * ACTIVITY_SAMPLE_MS);
}

void activity_store_add_sample(struct activity_store *store,
                               const struct activity_group_sample *sample, int64_t now_ms)
{
    now_ms = advance_clock(store, now_ms);
    struct activity_record key = {.group_id = wire_str(sample->group_id), .owner = sample->owner};
    struct entry *entry = find_group(store, key.group_id);
    if (entry == nullptr && needs_record(sample)) {
        entry = add_entry(store, &key, 0, now_ms);
    }
    if (entry == nullptr) {
        return;
    }
    struct group_stalls *stalls = &entry->group->stalls;
    int64_t previous_ms =
        group_stalls_is_continued(stalls, sample, now_ms) ? stalls->sampled_ms : -1;
    int64_t reads = measure_reads(entry->group, sample, previous_ms, now_ms);
    int64_t lag = measure_lag(sample);
    activity_points_advance(&entry->points, now_ms);
    for (enum activity_series id = ACTIVITY_FIRST_GROUP_SERIES; id < ACTIVITY_SERIES_COUNT; id++) {
        activity_points_add(&entry->points, id, id < ACTIVITY_LAG_RECENT ? reads : lag);
    }
    group_stalls_add_sample(stalls, sample, reads > 0, now_ms);
    if (reads > 0 || group_stalls_is_ongoing(stalls, now_ms)) {
        mark_active(entry, now_ms);
    }
    mark_changed(store, entry);
    resize(store, entry);
}

bool activity_store_follows_group(const struct activity_store *store, const char *group_id,
                                  int64_t now_ms)
{
    const struct entry *entry = find_group(store, wire_str(group_id));
    return entry != nullptr && now_ms - entry->active_ms < ACTIVITY_DAY_MS;
}

/* Gaps. */

void activity_store_add_gap(struct activity_store *store, struct activity_coverage_gap gap)
{
    int64_t last_ms = store->gap_count > 0 ? store->gaps[store->gap_count - 1].until_ms : 0;
    gap.from_ms = MAX(activity_clamp(gap.from_ms), last_ms);
    gap.until_ms = MAX(activity_clamp(gap.until_ms), gap.from_ms);
    advance_clock(store, gap.until_ms);
    while (store->gap_count > 0 && store->gaps[0].until_ms < store->now_ms - ACTIVITY_KEPT_MS) {
        ARRAY_REMOVE(store->gaps, store->gap_count, 0, 1);
    }
    /* The two closest become one, which also covers the time between them. */
    if (store->gap_count == ACTIVITY_GAPS_MAX) {
        struct activity_coverage_gap *gaps = store->gaps;
        int32_t closest = 0;
        for (int32_t i = 1; i + 1 < store->gap_count; i++) {
            bool is_closer = gaps[i + 1].until_ms - gaps[i].from_ms <
                             gaps[closest + 1].until_ms - gaps[closest].from_ms;
            closest = is_closer ? i : closest;
        }
        gaps[closest + 1].from_ms = gaps[closest].from_ms;
        gaps[closest + 1].is_stop = false;
        ARRAY_REMOVE(store->gaps, store->gap_count, closest, 1);
    }
    store->gaps[store->gap_count++] = gap;
}

void activity_store_mark_last_gap_lost(struct activity_store *store)
{
    if (store->gap_count > 0) {
        store->gaps[store->gap_count - 1].is_stop = false;
        store->changed_files |= 1U;
    }
}

void activity_store_mark_topics_incomplete(struct activity_store *store, int64_t now_ms)
{
    store->dropped_until_ms = advance_clock(store, now_ms);
    store->changed_files |= 1U;
    HASH_FOREACH(entry, store->topics) {
        entry->complete_from_ms = store->dropped_until_ms;
        mark_changed(store, entry);
    }
}

struct activity_coverage activity_store_coverage(const struct activity_store *store, int64_t now_ms)
{
    return (struct activity_coverage){
        .now_ms = MAX(now_ms, store->now_ms),
        .begins_ms = store->begins_ms,
        .dropped_until_ms = store->dropped_until_ms,
        .gaps = {(struct activity_coverage_gap *)(uintptr_t)store->gaps, store->gap_count},
        .saved_until_ms = store->saved_until_ms,
        .broker_epoch = store->broker_epoch};
}

void activity_store_restore_coverage(struct activity_store *store,
                                     const struct activity_coverage *coverage)
{
    advance_clock(store, coverage->now_ms);
    store->begins_ms = activity_clamp(coverage->begins_ms);
    store->saved_until_ms = activity_clamp(coverage->saved_until_ms);
    store->dropped_until_ms =
        MAX(store->dropped_until_ms, activity_clamp(coverage->dropped_until_ms));
    store->gap_count = 0;
    FOR_EACH(gap, coverage->gaps.items, MIN(coverage->gaps.count, ACTIVITY_GAPS_MAX)) {
        activity_store_add_gap(store, *gap);
    }
}

/* Records. */

static void describe_group(const struct group_state *group, int64_t now_ms, struct arena *arena,
                           struct activity_record *out)
{
    out->group_id = wire_str(group->id);
    ITEMS_NEW_EXACT(arena, out->stalls, group->stalls.count);
    for (int32_t i = 0; i < group->stalls.count; i++) {
        out->stalls.items[i] = group->stalls.items[i];
        out->stalls.items[i].is_ongoing &= group_stalls_is_ongoing(&group->stalls, now_ms);
    }
    ITEMS_NEW_EXACT(arena, out->read_topics, group->topic_count);
    for (int32_t i = 0; i < group->topic_count; i++) {
        out->read_topics.items[i] = (struct activity_record_read_topic){
            wire_str(group->topics[i].name), group->topics[i].sampled_ms};
    }
}

bool activity_store_describe(const struct activity_store *store, int32_t slot, int32_t series,
                             int64_t now_ms, struct arena *arena, struct activity_record *out)
{
    const struct entry *entry = entry_at(store, slot);
    if (entry == nullptr) {
        return false;
    }
    *out = (struct activity_record){.topic_id = entry->topic_id,
                                    .group_id = wire_str(""),
                                    .owner = entry->owner->id,
                                    .complete_from_ms = entry->complete_from_ms,
                                    .first_ms = entry->first_ms,
                                    .active_ms = entry->active_ms};
    activity_points_describe(&entry->points, series, now_ms, arena, out);
    if (entry->group != nullptr) {
        describe_group(entry->group, now_ms, arena, out);
    } else {
        out->steady_since_ms = entry->steady_since_ms;
        out->week_ago_records = activity_points_value_at(&entry->points, ACTIVITY_RECORDS_WEEK,
                                                         now_ms - (7L * ACTIVITY_DAY_MS));
        topic_writers_describe(&entry->writers, arena, out);
    }
    return true;
}

static void restore_group(struct group_state *group, const struct activity_record *record)
{
    FOR_EACH(stall, record->stalls.items, MIN(record->stalls.count, ACTIVITY_STALLS_MAX)) {
        struct activity_record_stall ended = *stall;
        ended.is_ongoing = false;
        group_stalls_push(&group->stalls, ended);
    }
    FOR_EACH_ITEM(stored, record->read_topics) {
        struct read_topic *topic = read_topic_of(group, stored->name);
        topic->sampled_ms = MAX(topic->sampled_ms, activity_clamp(stored->sampled_ms));
    }
}

void activity_store_restore(struct activity_store *store, const struct activity_record *record,
                            int32_t file)
{
    int64_t updated_ms = activity_points_find_time(record);
    advance_clock(store, updated_ms);
    /* An object that was dropped can return in another file before its old one is written again. */
    const struct entry *twin = uuid_is_zero(&record->topic_id)
                                   ? find_group(store, record->group_id)
                                   : find_topic(store, &record->topic_id);
    if (twin != nullptr && twin->points.updated_ms >= updated_ms) {
        store->changed_files |= 1U << file;
        return;
    }
    activity_store_erase(store, twin != nullptr ? twin->slot : -1);
    struct entry *entry = add_entry(store, record, (size_t)file * ACTIVITY_FILE_SLOTS, updated_ms);
    if (entry == nullptr || entry->slot / ACTIVITY_FILE_SLOTS != file) {
        store->changed_files |= 1U << file;
    }
    if (entry == nullptr) {
        return;
    }
    entry->complete_from_ms = activity_clamp(record->complete_from_ms);
    entry->first_ms = activity_clamp(record->first_ms);
    entry->active_ms = activity_clamp(record->active_ms);
    entry->steady_since_ms = activity_clamp(record->steady_since_ms);
    activity_points_restore(&entry->points, record);
    if (entry->group != nullptr) {
        restore_group(entry->group, record);
    } else {
        topic_writers_restore(&entry->writers, record);
    }
    resize(store, entry);
}
