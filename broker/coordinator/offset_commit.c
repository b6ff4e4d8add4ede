/* Committed offsets: OffsetCommit, OffsetDelete and expiry.
 *
 * Happy path: a commit is validated against the group and appended. OffsetFetch returns it once the
 * high watermark has passed its record.
 *
 * Failure modes: errors are reported per partition. If the write fails, the previous offsets stay
 * in effect.
 *
 * Source: Kafka's OffsetMetadataManager; KIP-211. */
#include <stdlib.h>
#include <string.h>

#include "broker/coordinator/group_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/utf8.h"

static unsigned make_key(char *to, struct wire_str topic, int32_t partition)
{
    memcpy(to, topic.data, (size_t)topic.size);
    to[topic.size] = '\0';
    memcpy(to + topic.size + 1, &partition, sizeof partition);
    return (unsigned)((size_t)topic.size + 1 + sizeof partition);
}

struct committed_offset *offset_find(struct group *group, struct wire_str topic, int32_t partition)
{
    char small[300];
    char *key = (size_t)topic.size + 8 <= sizeof small ? small : mem_alloc((size_t)topic.size + 8);
    unsigned size = make_key(key, topic, partition);
    struct committed_offset *offset = NULL;
    HASH_FIND(hh, group->offsets, key, size, offset);
    if (key != small) {
        mem_free(key);
    }
    return offset;
}

struct committed_offset *offset_get_or_create(struct group *group, struct wire_str topic,
                                              int32_t partition)
{
    struct committed_offset *offset = offset_find(group, topic, partition);
    if (offset != NULL) {
        return offset;
    }
    offset = mem_zalloc(sizeof *offset);
    offset->key = mem_alloc((size_t)topic.size + 8);
    offset->key_size = make_key(offset->key, topic, partition);
    offset->topic = offset->key;
    offset->partition = partition;
    offset->value.offset = -1;
    offset->value.leader_epoch = -1;
    offset->value.metadata = mem_strdup("");
    list_init(&offset->txn_commits);
    offset->serial = ++group->shard->service->last_serial;
    HASH_ADD_KEYPTR(hh, group->offsets, offset->key, offset->key_size, offset);
    return offset;
}

bool offset_mark_visited(struct committed_offset *offset, uint64_t serial)
{
    bool before = offset->visited_by == serial;
    offset->visited_by = serial;
    return before;
}

void offset_free(struct group *group, struct committed_offset *offset)
{
    txn_offsets_discard(offset);
    HASH_DEL(group->offsets, offset);
    mem_free(offset->value.metadata);
    mem_free(offset->key);
    mem_free(offset);
}

bool offset_is_unstable(const struct committed_offset *offset)
{
    return offset->pending > 0 || !list_empty(&offset->txn_commits);
}

void offset_free_if_unused(struct group *group, struct committed_offset *offset)
{
    if (!offset->has_value && !offset->maybe_in_log && !offset_is_unstable(offset)) {
        offset_free(group, offset);
    }
}

void offset_value_copy(struct offset_value *to, const struct offset_value *from)
{
    mem_free(to->metadata);
    *to = *from;
    to->metadata = mem_strdup(from->metadata);
}

void offset_set(struct committed_offset *offset, const struct offset_value *value)
{
    txn_offsets_discard(offset);
    offset_value_copy(&offset->value, value);
    offset->has_value = true;
}

/* One partition of an in-flight offset commit. */
struct commit_entry {
    char *topic;
    int32_t partition;
    struct offset_value value;
    uint64_t serial; /* The unique ID of the committed_offset entry that this commit updates. */
    /* The partition's error code in the OffsetCommit response; invalid once the request is
     * cancelled. */
    int16_t *error;
};

struct commit {
    /* The OffsetCommit request, or NULL once its client has disconnected. */
    struct group_call *call;
    struct commit_entry *entries;
    int count;
};

static void free_records(struct group_record *records, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        group_record_free(&records[i]);
    }
    mem_free(records);
}

static void commit_free(void *extra)
{
    struct commit *commit = extra;
    for (int i = 0; i < commit->count; i++) {
        mem_free(commit->entries[i].topic);
        mem_free(commit->entries[i].value.metadata);
    }
    mem_free(commit->entries);
    mem_free(commit);
}

/* Maps an append error to the OffsetCommit error, as Kafka does. */
static int16_t commit_error(int16_t error)
{
    switch (error) {
    case KAFKA_MESSAGE_TOO_LARGE:
    case KAFKA_RECORD_LIST_TOO_LARGE:
    case KAFKA_INVALID_FETCH_SIZE:
        return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
    default:
        return group_store_error(error);
    }
}

static void on_commit_stored(struct group_write *write, int16_t error)
{
    struct commit *commit = write->extra;
    struct group *group = group_find(write->shard, wire_str(write->group_id));
    for (int i = 0; i < commit->count; i++) {
        struct commit_entry *entry = &commit->entries[i];
        if (commit->call != NULL) {
            *entry->error = commit_error(error);
        }
        if (group == NULL) {
            continue; /* The group was deleted while this commit was being written. */
        }
        struct committed_offset *offset =
            offset_find(group, wire_str(entry->topic), entry->partition);
        if (offset == NULL || offset->serial != entry->serial) {
            continue; /* A later tombstone deleted the offset, so this commit is obsolete. */
        }
        ASSERT(offset->pending > 0);
        offset->pending--;
        if (error == KAFKA_NONE) {
            offset_set(offset, &entry->value);
            continue;
        }
        offset->maybe_in_log = offset->maybe_in_log || !write->rejected;
        offset_free_if_unused(group, offset);
    }
    if (group != NULL) {
        group_free_if_unused(group);
    }
    if (commit->call != NULL) {
        group_call_done(commit->call);
    }
}

/* Checks the member ID and generation of an OffsetCommit request and returns a Kafka error code.
 * Source: Kafka's ClassicGroup.validateOffsetCommit. */
static int16_t check_commit(struct group *group, const struct group_call *call)
{
    const struct offset_commit_request *request = call->request;
    int32_t generation = request->generation_id_or_member_epoch;
    if (group == NULL) {
        int16_t missing =
            call->api_version >= 9 ? KAFKA_GROUP_ID_NOT_FOUND : KAFKA_ILLEGAL_GENERATION;
        return generation < 0 ? KAFKA_NONE : missing;
    }
    if (generation < 0 && group->state == GROUP_EMPTY) {
        return KAFKA_NONE; /* The consumer uses manual partition assignment. */
    }
    if (generation < 0 && request->member_id.size <= 0 && request->group_instance_id.size < 0) {
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    struct member *member = NULL;
    int16_t error = group_check_member(group, request->member_id, request->group_instance_id,
                                       generation, &member);
    if (error != KAFKA_NONE) {
        return error;
    }
    if (group->state == GROUP_COMPLETING_REBALANCE) {
        return KAFKA_REBALANCE_IN_PROGRESS;
    }
    member_renew_session(member);
    return KAFKA_NONE;
}

/* Builds the response with every partition's error set to `error`. */
static void fill_commit_response(struct group_call *call, int16_t error)
{
    const struct offset_commit_request *request = call->request;
    struct offset_commit_response *response = call->response;
    wire_defaults(&wire_offset_commit_response, response);
    int32_t topics = request->topics.count > 0 ? request->topics.count : 0;
    response->topics.count = topics;
    response->topics.items =
        arena_array(call->arena, (size_t)topics, sizeof *response->topics.items);
    for (int32_t i = 0; i < topics; i++) {
        int32_t count = request->topics.items[i].partitions.count;
        count = count > 0 ? count : 0;
        response->topics.items[i].name = request->topics.items[i].name;
        response->topics.items[i].topic_id = request->topics.items[i].topic_id;
        response->topics.items[i].partitions.count = count;
        response->topics.items[i].partitions.items = arena_array(
            call->arena, (size_t)count, sizeof *response->topics.items[i].partitions.items);
        for (int32_t j = 0; j < count; j++) {
            response->topics.items[i].partitions.items[j].partition_index =
                request->topics.items[i].partitions.items[j].partition_index;
            response->topics.items[i].partitions.items[j].error_code = error;
        }
    }
}

static bool has_partition(const struct image_topic *topic, int32_t partition)
{
    return topic != NULL && partition >= 0 && partition < topic->partition_count;
}

static const struct image_topic *find_topic(const struct groups *service, struct wire_str name)
{
    return service->image != NULL && name.size > 0
               ? image_topic_by_text(service->image, name.data, (size_t)name.size)
               : NULL;
}

/* Looks up the topic by name, or by ID from version 10. Returns NULL for an unknown topic, whose
 * offsets must not be stored. */
static const struct image_topic *commit_topic(struct groups *service, struct group_call *call,
                                              int32_t topic)
{
    const struct offset_commit_request *request = call->request;
    if (service->image != NULL && call->api_version >= 10) {
        return image_topic_by_id(service->image, &request->topics.items[topic].topic_id);
    }
    return find_topic(service, request->topics.items[topic].name);
}

static void add_entry(struct groups *service, struct commit *commit,
                      const struct image_topic *topic,
                      const struct offset_commit_request_partition *requested, int64_t retention_ms,
                      int16_t *error)
{
    int32_t metadata_size =
        requested->committed_metadata.size > 0 ? requested->committed_metadata.size : 0;
    /* Despite its name, Kafka applies offset.metadata.max.bytes to UTF-16 code units. */
    int32_t length =
        (int32_t)utf8_utf16_length(requested->committed_metadata.data, (size_t)metadata_size);
    if (length > service->config.offset_metadata_max_bytes) {
        *error = KAFKA_OFFSET_METADATA_TOO_LARGE;
        return;
    }
    struct commit_entry *entry = &commit->entries[commit->count++];
    entry->topic = mem_strdup(topic->name);
    entry->partition = requested->partition_index;
    entry->error = error;
    entry->value = (struct offset_value){.offset = requested->committed_offset,
                                         .leader_epoch = requested->committed_leader_epoch,
                                         .metadata = group_strdup(requested->committed_metadata),
                                         .commit_timestamp_ms = env_wall_ms(service->env)};
    int64_t max_ms = INT64_MAX - entry->value.commit_timestamp_ms;
    if (retention_ms >= 0) {
        entry->value.expires_ms =
            entry->value.commit_timestamp_ms + (retention_ms < max_ms ? retention_ms : max_ms);
    }
    entry->value.topic_id = topic->id;
}

/* Collects the valid offsets of an OffsetCommit request. An unknown topic or partition gets its own
 * error code, even if the request also failed at group level. */
static struct commit *collect_commit(struct groups *service, struct group_call *call)
{
    const struct offset_commit_request *request = call->request;
    struct offset_commit_response *response = call->response;
    size_t total = 0;
    for (int32_t i = 0; i < response->topics.count; i++) {
        total += (size_t)response->topics.items[i].partitions.count;
    }
    struct commit *commit = mem_zalloc(sizeof *commit);
    commit->entries = mem_array(total, sizeof *commit->entries);
    for (int32_t i = 0; i < response->topics.count; i++) {
        const struct image_topic *topic = commit_topic(service, call, i);
        for (int32_t j = 0; j < response->topics.items[i].partitions.count; j++) {
            const struct offset_commit_request_partition *requested =
                &request->topics.items[i].partitions.items[j];
            int16_t *error = &response->topics.items[i].partitions.items[j].error_code;
            if (!has_partition(topic, requested->partition_index)) {
                *error = topic == NULL && call->api_version >= 10
                             ? KAFKA_UNKNOWN_TOPIC_ID
                             : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
            } else if (*error == KAFKA_NONE) {
                add_entry(service, commit, topic, requested, request->retention_time_ms, error);
            }
        }
    }
    return commit;
}

void group_offset_commit(struct groups *service, struct group_call *call)
{
    const struct offset_commit_request *request = call->request;
    int16_t error = KAFKA_NONE;
    struct group_shard *shard = groups_find_shard(service, request->group_id, &error);
    struct group *group = group_find(shard, request->group_id);
    if (shard != NULL) {
        error = check_commit(group, call);
    }
    fill_commit_response(call, error);
    if (shard == NULL) {
        group_call_done(call);
        return;
    }
    struct commit *commit = collect_commit(service, call);
    if (commit->count == 0) {
        commit_free(commit);
        group_call_done(call);
        return;
    }
    group = group_get_or_create(shard, request->group_id);
    struct group_record *records = mem_array((size_t)commit->count, sizeof *records);
    for (int i = 0; i < commit->count; i++) {
        struct commit_entry *entry = &commit->entries[i];
        struct committed_offset *offset =
            offset_get_or_create(group, wire_str(entry->topic), entry->partition);
        offset->pending++;
        entry->serial = offset->serial;
        group_record_of_offset(group->id, entry->topic, entry->partition, &entry->value,
                               &records[i]);
    }
    int count = commit->count;
    group_call_delay(call, &commit->call);
    group_store(shard, group->id, records, count, on_commit_stored, commit, commit_free);
    free_records(records, (size_t)count);
}

/* A group's offsets to delete and their tombstones, optionally followed by the group's
 * tombstone. */
struct removal {
    struct group_record *records;
    size_t count;
    size_t capacity;
    struct committed_offset **offsets;
    size_t offset_count;
    size_t offset_capacity;
};

static struct group_record *add_record(struct removal *removal)
{
    struct group_record *record = MEM_PUSH(removal->records, removal->count, removal->capacity);
    *record = (struct group_record){0};
    return record;
}

static void add_offset(struct removal *removal, const struct group *group,
                       struct committed_offset *offset)
{
    group_record_offset_tombstone(group->id, offset->topic, offset->partition, add_record(removal));
    *MEM_PUSH(removal->offsets, removal->offset_count, removal->offset_capacity) = offset;
}

/* Deletes the offsets in `removal`: writes their tombstones to __consumer_offsets and removes them
 * from memory. Returns false if the write is rejected. The offsets then stay in memory, unless
 * `force` is set. */
static bool apply_removal(struct removal *removal, struct group *group, bool force,
                          struct group_removals *removals, int16_t *error)
{
    bool stored = group_store_removal(group->shard, group->id, removal->records, removal->count,
                                      removals, error);
    for (size_t i = 0; i < removal->offset_count && (stored || force); i++) {
        offset_free(group, removal->offsets[i]);
    }
    free_records(removal->records, removal->count);
    mem_free(removal->offsets);
    return stored;
}

void group_remove(struct group *group, struct group_removals *removals, int16_t *error)
{
    struct removal removal = {0};
    for (struct committed_offset *offset = group->offsets; offset != NULL;
         offset = offset->hh.next) {
        add_offset(&removal, group, offset);
    }
    group_record_tombstone(group->id, add_record(&removal));
    ASSERT(removal.count == HASH_COUNT(group->offsets) + 1);
    logger_info(env_logger(group->shard->service->env),
                "group %s: deleting the group for a DeleteGroups request (committed offsets: %zu)",
                group->id, removal.offset_count);
    if (apply_removal(&removal, group, false, removals, error)) {
        group_free(group);
    }
}

void group_offset_delete(struct groups *service, struct group_call *call)
{
    const struct offset_delete_request *request = call->request;
    struct offset_delete_response *response = call->response;
    wire_defaults(&wire_offset_delete_response, response);
    struct group_shard *shard =
        groups_find_shard_strict(service, request->group_id, &response->error_code);
    struct group *group = group_find(shard, request->group_id);
    if (shard != NULL && group == NULL) {
        response->error_code = KAFKA_GROUP_ID_NOT_FOUND;
        struct group_removals *removals = group_removals_begin(call);
        group_await_writes(shard, removals, &response->error_code);
        group_removals_end(removals);
        return;
    }
    if (group != NULL && group->state != GROUP_EMPTY &&
        (group->protocol_type == NULL || strcmp(group->protocol_type, "consumer") != 0)) {
        response->error_code = KAFKA_NON_EMPTY_GROUP;
    }
    if (response->error_code != KAFKA_NONE) {
        group_call_done(call);
        return;
    }
    struct removal removal = {0};
    struct subscriptions subscribed = {0};
    uint64_t serial = ++service->last_serial;
    int32_t topics = request->topics.count > 0 ? request->topics.count : 0;
    response->topics.count = topics;
    response->topics.items =
        arena_array(call->arena, (size_t)topics, sizeof *response->topics.items);
    for (int32_t i = 0; i < topics; i++) {
        struct wire_str topic = request->topics.items[i].name;
        bool in_use = subscriptions_may_have(&subscribed, group, topic.data,
                                             topic.size > 0 ? (size_t)topic.size : 0);
        const struct image_topic *known = find_topic(service, topic);
        int32_t count = request->topics.items[i].partitions.count;
        count = count > 0 ? count : 0;
        response->topics.items[i].name = topic;
        response->topics.items[i].partitions.count = count;
        response->topics.items[i].partitions.items = arena_array(
            call->arena, (size_t)count, sizeof *response->topics.items[i].partitions.items);
        for (int32_t j = 0; j < count; j++) {
            int32_t partition = request->topics.items[i].partitions.items[j].partition_index;
            response->topics.items[i].partitions.items[j].partition_index = partition;
            struct committed_offset *offset = in_use ? NULL : offset_find(group, topic, partition);
            bool exists = offset != NULL || has_partition(known, partition);
            response->topics.items[i].partitions.items[j].error_code =
                !exists  ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                : in_use ? KAFKA_GROUP_SUBSCRIBED_TO_TOPIC
                         : KAFKA_NONE;
            if (offset != NULL && !offset_mark_visited(offset, serial)) {
                add_offset(&removal, group, offset);
            }
        }
    }
    subscriptions_free(&subscribed);
    struct group_removals *removals = group_removals_begin(call);
    if (removal.count == 0) {
        group_await_writes(shard, removals, &response->error_code);
    }
    apply_removal(&removal, group, false, removals, &response->error_code);
    group_removals_end(removals);
}

/* Deletes offsets past their retention: any offset of an empty group, and those of a stable group's
 * unsubscribed topics. An empty group is deleted with its last offset. */
static void expire_group(struct group *group)
{
    struct groups *service = group->shard->service;
    int64_t now_ms = env_wall_ms(service->env);
    int64_t cutoff_ms = now_ms - service->config.offsets_retention_ms;
    bool empty = group->state == GROUP_EMPTY;
    bool had_members = group->protocol_type != NULL;
    bool past_retention = !empty || !had_members || group->state_timestamp_ms <= cutoff_ms;
    if (!empty && group->state != GROUP_STABLE) {
        return;
    }
    struct removal removal = {0};
    struct subscriptions subscribed = {0};
    for (struct committed_offset *offset = group->offsets; offset != NULL;
         offset = offset->hh.next) {
        bool expired = offset->value.expires_ms > 0
                           ? offset->value.expires_ms <= now_ms
                           : past_retention && offset->value.commit_timestamp_ms <= cutoff_ms;
        if (expired && !offset_is_unstable(offset) &&
            !subscriptions_may_have(&subscribed, group, offset->topic, strlen(offset->topic))) {
            add_offset(&removal, group, offset);
        }
    }
    subscriptions_free(&subscribed);
    bool delete_group = empty && removal.offset_count == HASH_COUNT(group->offsets) &&
                        list_empty(&group->pending_members);
    if (delete_group) {
        group_record_tombstone(group->id, add_record(&removal));
    }
    if (removal.count > 0) {
        logger_info(env_logger(service->env),
                    "group %s: deleting expired offsets or group metadata (records: %zu)",
                    group->id, removal.count);
    }
    if (apply_removal(&removal, group, false, NULL, NULL) && delete_group) {
        group_free(group);
    }
}

void groups_expire(struct groups *service)
{
    for (struct group_shard *shard = service->shards; shard != NULL; shard = shard->hh.next) {
        struct group *group;
        struct group *next;
        HASH_ITER(hh, shard->groups, group, next)
        {
            if (shard->state == SHARD_ACTIVE) {
                expire_group(group);
            }
        }
    }
}

static int compare_strings(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Deletes the group's offsets for `topics`, which must be sorted. */
static void remove_topics(struct group *group, const char *const *topics, int count)
{
    struct removal removal = {0};
    for (struct committed_offset *offset = group->offsets; offset != NULL;
         offset = offset->hh.next) {
        const char *topic = offset->topic;
        if (bsearch(&topic, topics, (size_t)count, sizeof *topics, compare_strings) != NULL) {
            add_offset(&removal, group, offset);
        }
    }
    apply_removal(&removal, group, true, NULL, NULL);
}

void groups_topics_deleted(struct groups *groups, const char *const *topics, int count)
{
    const char **sorted = mem_dup(topics, (size_t)count * sizeof *sorted);
    qsort(sorted, (size_t)count, sizeof *sorted, compare_strings);
    for (struct group_shard *shard = groups->shards; shard != NULL; shard = shard->hh.next) {
        for (struct group *group = shard->groups; group != NULL; group = group->hh.next) {
            if (shard->state == SHARD_ACTIVE) {
                remove_topics(group, sorted, count);
            }
        }
    }
    mem_free(sorted);
}

/* After a group is loaded, deletes its offsets for topics that were deleted or recreated. A topic
 * cannot be missing merely because this broker's metadata lags: the metadata that made it the
 * coordinator is newer than all loaded offset commits. */
static void remove_unknown(struct group *group)
{
    const struct image *image = group->shard->service->image;
    struct removal removal = {0};
    for (struct committed_offset *offset = group->offsets; offset != NULL;
         offset = offset->hh.next) {
        const struct image_topic *topic = image_topic_by_name(image, offset->topic);
        bool same = topic != NULL && (uuid_is_zero(&offset->value.topic_id) ||
                                      uuid_equal(&offset->value.topic_id, &topic->id));
        if (!same) {
            add_offset(&removal, group, offset);
        }
    }
    apply_removal(&removal, group, true, NULL, NULL);
}

void group_remove_stale_offsets(struct group_shard *shard)
{
    for (struct group *group = shard->groups; group != NULL; group = group->hh.next) {
        remove_unknown(group);
    }
}
