/* Happy path: a round reads the log start offsets and lists the groups, fetches each group's
 * offsets, and then reads the log end offsets. In this order, the groups need no record below the
 * starts, and all that they have produced from consumed records lies below the ends.
 *
 * Failure modes: a group keeps its saved offsets until its coordinator answers. A partition whose
 * leader does not answer is unknown for the round, which matters only to a restore of its topic.
 *
 * Known limit: saved group offsets may take 48 MiB. Beyond that, the principal with the most
 * loses groups first. Saved offsets expire after remote.backup.history.ms, even if their restore
 * point is kept because of a loss. */
#include "broker/backup/backup_offsets.h"

#include "broker/backup/backup_internal.h"
#include "broker/backup/format/backup_checkpoints.h"
#include "broker/metadata/remote_data.h"
#include "broker/metadata/security_entries.h"
#include "broker/rpc/batch.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/statistics.h"

enum {
    FETCH_WINDOW = 32,
    SHARE_FETCH_WINDOW = 256,
    SHARE_FETCH_TIMEOUT_MS = 20000, /* The coordinator waits 15 s for a share coordinator. */
    ABSENT_ROUNDS_MAX = 2,
    GROUPS_MAX_BYTES = BACKUP_OBJECT_MAX_BYTES / 4 * 3,
    COORDINATOR_FAILOVER_MS = 60000, /* A longer failure counts as an omission. */
};

struct offset_list {
    struct backup_cluster_offset *items;
    size_t count;
    size_t capacity;
};

struct ranges_entry {
    struct rpc_entry entry;
    struct list_offsets_request request;
};

DEFINE_ORDER(compare_saved_offsets, struct backup_cluster_offset,
             memcmp(&a->topic_id, &b->topic_id, sizeof a->topic_id),
             COMPARE(a->partition, b->partition))

/* Saves and frees `current`, and keeps the `old` offsets that it lacks for some rounds. OffsetFetch
 * hides a held topic, and the coordinator may learn of a deletion earlier, or of an undelete later,
 * than this broker. */
static void merge_offsets(struct backup_offsets *offsets, const struct image *image,
                          struct saved_group *group, struct offset_list current,
                          const struct backup_cluster_offset *old, int32_t old_count)
{
    size_t sorted_count = current.count;
    bool has_absent = false;
    ARRAY_SORT(current.items, current.count, compare_saved_offsets);
    FOR_EACH(offset, old, old_count) {
        bool may_return = group->absent_rounds < ABSENT_ROUNDS_MAX &&
                          image_topic_by_id(image, &offset->topic_id) != NULL;
        if ((may_return || remote_data_is_kept(image, &offset->topic_id)) &&
            ARRAY_SEARCH(offset, current.items, sorted_count, compare_saved_offsets) == NULL) {
            *MEM_PUSH(current.items, current.count, current.capacity) = *offset;
            has_absent |= may_return;
        }
    }
    group->absent_rounds = has_absent ? group->absent_rounds + 1 : 0;
    group->is_current &= !has_absent;
    saved_groups_set(&offsets->groups, group, current.items, current.count);
    mem_free(current.items);
}

static void continue_round(struct backup_offsets *offsets);

/* Returns true, and notes the problem, if a coordinator has not answered fully. */
static bool note_failure(struct rpc_entry *entry, const struct client_result *result,
                         enum kafka_error code)
{
    struct backup_offsets *offsets = entry->ctx;
    if (result->response == NULL || code != KAFKA_NONE) {
        err_set(
            &offsets->problem,
            "the offsets of some groups are outdated, because broker %d has not supplied them: %s",
            entry->broker_id, code != KAFKA_NONE ? kafka_error_name(code) : result->error_message);
    }
    return result->response == NULL || code != KAFKA_NONE;
}

/* Returns NULL unless the groups' offsets in the topic are saved. */
static const struct image_topic *find_saved_topic(const struct backup_offsets *offsets,
                                                  struct wire_str name)
{
    const struct image *image = offsets->tier->config.image;
    const struct image_topic *topic = image_topic_by_text(image, name.data, (size_t)name.size);
    return topic != NULL && backup_describes_topic(topic) &&
                   tier_stores_topic(offsets->tier,
                                     image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name))
               ? topic
               : NULL;
}

static void on_offsets_fetched(struct rpc_entry *entry, const struct client_result *result)
{
    struct backup_offsets *offsets = entry->ctx;
    const struct image *image = offsets->tier->config.image;
    const struct offset_fetch_response *response = result->response;
    struct saved_group *group =
        HASH_GET(offsets->groups.by_id, entry->key.data, (size_t)entry->key.size);
    if (group != NULL &&
        !note_failure(entry, result, response != NULL ? response->error_code : KAFKA_NONE)) {
        struct offset_list fetched = {0};
        FOR_EACH_ITEM(named, response->topics) {
            const struct image_topic *topic = find_saved_topic(offsets, named->name);
            if (topic == NULL) {
                continue;
            }
            FOR_EACH_ITEM(partition, named->partitions) {
                *MEM_PUSH(fetched.items, fetched.count,
                          fetched.capacity) = (struct backup_cluster_offset){
                    .topic_id = topic->id,
                    .partition = partition->partition_index,
                    .offset = partition->committed_offset,
                    .metadata = partition->metadata.size > 0 ? partition->metadata : wire_str("")};
                fetched.count -= partition->committed_offset < 0;
            }
        }
        group->is_current = true;
        merge_offsets(offsets, image, group, fetched, group->offsets, group->offset_count);
    }
    continue_round(offsets);
}

/* Adds the start offsets of a share group to `out`, and returns the first error. */
static enum kafka_error
collect_start_offsets(const struct backup_offsets *offsets,
                      const struct describe_share_group_offsets_response *response,
                      struct wire_str group_id, struct offset_list *out)
{
    const struct describe_share_group_offsets_response_group *group = ARRAY_FIND(
        in, response->groups.items, response->groups.count, wire_str_equal(in->group_id, group_id));
    if (group == NULL || group->error_code != KAFKA_NONE) {
        return group != NULL ? group->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
    }
    FOR_EACH_ITEM(named, group->topics) {
        const struct image_topic *topic = find_saved_topic(offsets, named->topic_name);
        FOR_EACH(in, named->partitions.items, topic != NULL ? named->partitions.count : 0) {
            RETURN_IF_ERROR(in->error_code);
            if (in->start_offset >= 0) {
                *MEM_PUSH(out->items, out->count, out->capacity) = (struct backup_cluster_offset){
                    topic->id, in->partition_index, in->start_offset, wire_str("")};
            }
        }
    }
    return KAFKA_NONE;
}

static void on_start_offsets_fetched(struct rpc_entry *entry, const struct client_result *result)
{
    struct backup_offsets *offsets = entry->ctx;
    struct saved_group *group =
        HASH_GET(offsets->groups.by_id, entry->key.data, (size_t)entry->key.size);
    struct offset_list fetched = {0};
    enum kafka_error error = KAFKA_NONE;
    if (result->response != NULL) {
        error = collect_start_offsets(offsets, result->response, entry->key, &fetched);
    }
    if (group != NULL && !note_failure(entry, result, error)) {
        group->is_current = true;
        merge_offsets(offsets, offsets->tier->config.image, group, fetched, group->offsets,
                      group->offset_count);
    } else {
        mem_free(fetched.items);
    }
    continue_round(offsets);
}

static bool always_share(UNUSED const struct rpc_entry *a, UNUSED const struct rpc_entry *b)
{
    return true;
}

static const void *build_share_request(struct rpc_entry *const *entries, int32_t count,
                                       struct arena *arena)
{
    struct describe_share_group_offsets_request *request = arena_alloc(arena, sizeof *request);
    ITEMS_NEW(arena, request->groups, count);
    for (int32_t i = 0; i < count; i++) {
        request->groups.items[i].group_id = entries[i]->key;
        request->groups.items[i].topics.count = -1;
    }
    return request;
}

static const void *build_group_request(struct rpc_entry *const *entries, int32_t count,
                                       struct arena *arena)
{
    static const struct list_groups_request list = {.include_owners = true};
    /* A replaced coordinator returns what an earlier round would have saved. To wait for a dead
     * follower, once for each group, would instead stop the backup of all offsets. */
    struct offset_fetch_request fetch = {.group_id = entries[count - 1]->key,
                                         .topics.count = -1,
                                         .confirmation = OFFSET_CONFIRMATION_SKIPPED};
    return entries[0]->coordinator != NULL ? arena_dup(arena, &fetch, sizeof fetch) : &list;
}

static void fetch_next_groups(struct backup_offsets *offsets)
{
    static const struct rpc_entry_type type = {WIRE_OFFSET_FETCH,
                                               2,
                                               7,
                                               RPC_CHANNEL_METRICS,
                                               sizeof(struct rpc_entry),
                                               .build_request = build_group_request,
                                               .done = on_offsets_fetched};
    /* Version 1 asks the leaders for the lag, on the connection that this request would block. */
    static const struct rpc_entry_type share_type = {.api_key = WIRE_DESCRIBE_SHARE_GROUP_OFFSETS,
                                                     .channel = RPC_CHANNEL_METRICS,
                                                     .entry_bytes = sizeof(struct rpc_entry),
                                                     .may_share = always_share,
                                                     .build_request = build_share_request,
                                                     .done = on_start_offsets_fetched,
                                                     .timeout_ms = SHARE_FETCH_TIMEOUT_MS};
    struct tier *tier = offsets->tier;
    bool is_share_step = offsets->step == OFFSETS_SHARE_GROUPS;
    int room = is_share_step ? SHARE_FETCH_WINDOW : FETCH_WINDOW;
    while (room > 0 && offsets->groups.cursor != NULL) {
        struct saved_group *group = offsets->groups.cursor;
        offsets->groups.cursor = group->hh.next;
        if (group->is_share_group != is_share_step) {
            continue;
        }
        struct rpc_entry *entry =
            rpc_enqueue(tier->config.batcher, is_share_step ? &share_type : &type,
                        &tier->backup->group_requests);
        entry->coordinator = &internal_topics[COORDINATOR_GROUP];
        entry->key = (struct wire_str){arena_dup(&entry->arena, group->id, group->hh.keylen),
                                       (int32_t)group->hh.keylen};
        entry->ctx = offsets;
        group->is_current = false;
        room--;
    }
}

static void on_groups_listed(struct rpc_entry *entry, const struct client_result *result)
{
    struct backup_offsets *offsets = entry->ctx;
    const struct list_groups_response *response = result->response;
    if (!note_failure(entry, result, response != NULL ? response->error_code : KAFKA_NONE)) {
        FOR_EACH_ITEM(group, response->groups) {
            bool is_share_group = wire_str_is(group->protocol_type, "share");
            struct saved_group *saved =
                saved_groups_get(&offsets->groups, group->group_id, group->owner_id);
            if (saved != NULL && saved->is_share_group != is_share_group) {
                saved->is_share_group = is_share_group;
                saved->offset_count = 0; /* They were those of a deleted group with this id. */
            }
        }
    }
    continue_round(offsets);
}

static void list_groups_of(struct backup_offsets *offsets, int32_t broker_id)
{
    static const struct rpc_entry_type type = {WIRE_LIST_GROUPS,
                                               0,
                                               3,
                                               RPC_CHANNEL_METRICS,
                                               sizeof(struct rpc_entry),
                                               .build_request = build_group_request,
                                               .done = on_groups_listed};
    struct tier *tier = offsets->tier;
    struct rpc_entry *entry =
        rpc_enqueue(tier->config.batcher, &type, &tier->backup->group_requests);
    entry->broker_id = broker_id;
    entry->ctx = offsets;
}

static void note_log_offset(struct backup_offsets *offsets, struct uuid topic_id,
                            const struct list_offsets_response_partition *in)
{
    struct backup_cluster_range key = {.topic_id = topic_id, .partition = in->partition_index};
    struct backup_cluster_range *range =
        ARRAY_SEARCH(&key, offsets->ranges, offsets->range_count, backup_compare_ranges);
    if (range == NULL || in->error_code != KAFKA_NONE) {
        return;
    }
    if (offsets->step == OFFSETS_LOG_STARTS) {
        range->start_offset = in->offset;
        return;
    }
    ASSERT(offsets->step == OFFSETS_LOG_ENDS);
    range->end_offset = in->offset;
    range->leader_epoch = in->leader_epoch;
    offsets->exposure_count += in->exposure_ms >= 0;
    offsets->max_exposure_ms = MAX(offsets->max_exposure_ms, in->exposure_ms);
}

static void on_log_offsets(struct rpc_entry *entry, const struct client_result *result)
{
    struct backup_offsets *offsets = entry->ctx;
    const struct list_offsets_response *response = result->response;
    for (int32_t i = 0; response != NULL && i < response->topics.count; i++) {
        const struct list_offsets_response_topic *named = &response->topics.items[i];
        const struct image_topic *topic = image_topic_by_text(
            offsets->tier->config.image, named->name.data, (size_t)named->name.size);
        for (int32_t k = 0; topic != NULL && k < named->partitions.count; k++) {
            note_log_offset(offsets, topic->id, &named->partitions.items[k]);
        }
    }
    continue_round(offsets);
}

static const void *build_ranges_request(struct rpc_entry *const *entries, UNUSED int32_t count,
                                        UNUSED struct arena *arena)
{
    return &CONTAINER_OF(entries[0], struct ranges_entry, entry)->request;
}

/* Returns the unsent request for a leader, which it adds if necessary. */
static struct ranges_entry *get_ranges_entry(struct backup_offsets *offsets, int32_t leader)
{
    static const struct rpc_entry_type type = {WIRE_LIST_OFFSETS,
                                               6,
                                               6,
                                               RPC_CHANNEL_METRICS,
                                               sizeof(struct ranges_entry),
                                               .build_request = build_ranges_request,
                                               .done = on_log_offsets};
    struct tier *tier = offsets->tier;
    LIST_FOREACH_ENTRY(entry, &tier->backup->group_requests, struct rpc_entry, owner_node) {
        if (entry->broker_id == leader) {
            return CONTAINER_OF(entry, struct ranges_entry, entry);
        }
    }
    struct ranges_entry *e =
        rpc_enqueue(tier->config.batcher, &type, &tier->backup->group_requests);
    e->entry.broker_id = leader;
    e->entry.ctx = offsets;
    /* A broker gets the log end offset, which includes the output of producers with acks=1. */
    e->request.replica_id = tier->config.settings->node_id;
    e->request.include_exposure = true;
    ITEMS_RESERVE(&e->entry.arena, e->request.topics, image_topic_count(tier->config.image));
    return e;
}

static void fetch_log_offsets(struct backup_offsets *offsets, enum offsets_step step)
{
    const struct image *image = offsets->tier->config.image;
    ASSERT(list_empty(&offsets->tier->backup->group_requests));
    offsets->step = step;
    FOR_EACH(range, offsets->ranges, offsets->range_count) {
        const struct image_partition *state =
            image_partition_of(image, &range->topic_id, range->partition);
        if (state == NULL || state->leader < 0 ||
            (step == OFFSETS_LOG_ENDS && range->start_offset < 0)) {
            continue;
        }
        struct ranges_entry *e = get_ranges_entry(offsets, state->leader);
        struct arena *arena = &e->entry.arena;
        __typeof__(e->request.topics) *topics = &e->request.topics;
        const struct image_topic *topic = image_topic_by_id(image, &range->topic_id);
        if (topics->count == 0 ||
            !wire_str_is(topics->items[topics->count - 1].name, topic->name)) {
            ITEMS_RESERVE(arena, topics->items[topics->count].partitions, topic->partition_count);
            topics->items[topics->count++].name = wire_str(arena_strdup(arena, topic->name));
        }
        struct list_offsets_request_topic *last = &topics->items[topics->count - 1];
        last->partitions.items[last->partitions.count++] = (struct list_offsets_request_partition){
            .partition_index = range->partition,
            .current_leader_epoch = state->leader_epoch,
            .timestamp = step == OFFSETS_LOG_ENDS ? TIMESTAMP_LATEST : TIMESTAMP_EARLIEST};
    }
}

static void continue_round(struct backup_offsets *offsets)
{
    ASSERT(offsets->step != OFFSETS_IDLE);
    while (list_empty(&offsets->tier->backup->group_requests)) {
        if (offsets->step == OFFSETS_LOG_STARTS) {
            offsets->step = OFFSETS_GROUPS;
            offsets->groups.cursor = offsets->groups.by_id;
        } else if (offsets->groups.cursor != NULL) {
            fetch_next_groups(offsets);
        } else if (offsets->step == OFFSETS_GROUPS) {
            offsets->step = OFFSETS_SHARE_GROUPS;
            offsets->groups.cursor = offsets->groups.by_id;
        } else if (offsets->step == OFFSETS_SHARE_GROUPS) {
            fetch_log_offsets(offsets, OFFSETS_LOG_ENDS);
        } else {
            offsets->step = OFFSETS_IDLE;
            offsets->done(offsets);
            return;
        }
    }
}

bool backup_describes_topic(const struct image_topic *topic)
{
    return internal_topic_by_name(topic->name) == NULL && topic->partition_count > 0 &&
           strcmp(topic->name, REMOTE_LOG_METADATA_TOPIC) != 0;
}

static void reset_ranges(struct backup_offsets *offsets, const struct image *image)
{
    offsets->range_count = offsets->exposure_count = 0;
    offsets->max_exposure_ms = 0;
    FOR_EACH_TOPIC(topic, image) {
        bool is_backed_up =
            backup_describes_topic(topic) &&
            tier_stores_topic(offsets->tier,
                              image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name));
        for (int32_t i = 0; is_backed_up && i < topic->partition_count; i++) {
            *MEM_PUSH(offsets->ranges, offsets->range_count, offsets->range_capacity) =
                (struct backup_cluster_range){
                    .topic_id = topic->id, .partition = i, .start_offset = -1, .end_offset = -1};
        }
    }
    ARRAY_SORT(offsets->ranges, offsets->range_count, backup_compare_ranges);
}

void backup_offsets_fetch(struct backup_offsets *offsets)
{
    struct tier *tier = offsets->tier;
    const struct image *image = tier->config.image;
    ASSERT(offsets->step == OFFSETS_IDLE);
    offsets->started_ms = env_now_ms(tier->env);
    if (offsets->problem.text[0] == '\0') {
        offsets->failing_since_ms = offsets->started_ms;
    }
    offsets->problem.text[0] = '\0';
    offsets->groups.max_bytes = GROUPS_MAX_BYTES;
    offsets->groups.has_overflowed = false;
    if (image_entry_count(image, IMAGE_ACL) > 0 &&
        image_topic_by_name(image, internal_topics[COORDINATOR_GROUP].name) != NULL) {
        /* Apache Kafka applies the groups' ACLs to a broker. ListGroups then omits
         * groups silently, but OffsetFetch fails. */
        struct uuid probe = env_random_uuid(tier->env);
        (void)saved_groups_get(&offsets->groups, wire_str(UUID_TEXT(&probe)), 0);
    }
    reset_ranges(offsets, image);
    fetch_log_offsets(offsets, OFFSETS_LOG_STARTS);
    FOR_EACH_BROKER(broker, image) {
        if (!broker->fenced) {
            list_groups_of(offsets, broker->id);
        }
    }
    continue_round(offsets);
}

void backup_offsets_adopt(struct backup_offsets *offsets, const struct image *image,
                          const struct backup_cluster *old)
{
    FOR_EACH_ITEM(stored, old->groups) {
        struct backup_group_offsets adopted = backup_offsets_of(stored);
        const struct saved_group *known =
            HASH_GET(offsets->groups.by_id, stored->group_id.data, (size_t)stored->group_id.size);
        if (known != NULL && known->is_share_group != adopted.is_share_group) {
            continue;
        }
        struct saved_group *group =
            saved_groups_get(&offsets->groups, stored->group_id, stored->owner_id);
        struct offset_list current = {0};
        if (group != NULL) {
            FOR_EACH(offset, group->offsets, group->offset_count) {
                *MEM_PUSH(current.items, current.count, current.capacity) = *offset;
            }
            group->absent_rounds = 0;
            group->is_share_group = adopted.is_share_group;
            merge_offsets(offsets, image, group, current, adopted.items, adopted.count);
        }
    }
}

void backup_offsets_describe(struct backup_offsets *offsets, struct backup_cluster *out,
                             struct arena *arena)
{
    ASSERT(offsets->step == OFFSETS_IDLE);
    ITEMS_RESERVE(arena, out->groups, HASH_COUNT(offsets->groups.by_id));
    HASH_FOREACH(group, offsets->groups.by_id) {
        if (group->offset_count == 0) { /* Its first fetch has failed, or has found no space. */
            saved_groups_set(&offsets->groups, group, NULL, 0);
            continue;
        }
        out->groups.items[out->groups.count++] = (struct backup_cluster_group){
            .group_id = {group->id, (int32_t)group->hh.keylen},
            .offsets = {group->offsets, group->is_share_group ? 0 : group->offset_count},
            .start_offsets = {group->offsets, group->is_share_group ? group->offset_count : 0},
            .owner_id = group->owner->id,
            .is_outdated = !group->is_current};
    }
    out->ranges.items = offsets->ranges;
    out->ranges.count = (int32_t)offsets->range_count;
    if (offsets->groups.has_overflowed) {
        err_set(&offsets->problem,
                "the committed offsets exceed %d bytes, so the principals with the most have "
                "groups that are not saved; delete unused groups",
                GROUPS_MAX_BYTES);
    }
    if (offsets->groups.has_overflowed ||
        offsets->started_ms - offsets->failing_since_ms >= COORDINATOR_FAILOVER_MS) {
        out->omission = wire_str(offsets->problem.text);
    }
}

void backup_offsets_free(struct backup_offsets *offsets)
{
    saved_groups_free(&offsets->groups);
    mem_free(offsets->ranges);
}
