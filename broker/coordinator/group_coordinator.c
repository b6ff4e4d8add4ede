/* Routes group requests to shards, and loads and unloads shards as leadership changes.
 *
 * Happy path: this broker leads and has loaded the group's __consumer_offsets partition. The API
 * handler responds at once, or when a rebalance or a write completes.
 *
 * Failure modes: NOT_COORDINATOR if another broker leads the partition, also for requests pending
 * when leadership is lost; COORDINATOR_LOAD_IN_PROGRESS while loading; COORDINATOR_NOT_AVAILABLE if
 * the topic does not exist yet. */
#include <string.h>

#include "broker/coordinator/group_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/utf8.h"

struct groups_config groups_config_default(void)
{
    return (struct groups_config){.min_session_timeout_ms = 6000,
                                  .max_session_timeout_ms = 1800000,
                                  .initial_rebalance_delay_ms = 3000,
                                  .max_size = INT32_MAX,
                                  .offset_metadata_max_bytes = 4096,
                                  .offsets_retention_ms = INT64_C(10080) * 60000,
                                  .offsets_check_interval_ms = 600000,
                                  .commit_timeout_ms = 5000,
                                  .load_buffer_bytes = 5242880};
}

static void on_expiry(struct env_timer *timer)
{
    struct groups *service = CONTAINER_OF(timer, struct groups, expiry);
    groups_expire(service);
    env_timer_after(service->env, timer, service->config.offsets_check_interval_ms);
}

struct groups *groups_new(struct env *env, const struct groups_config *config)
{
    struct groups *service = mem_zalloc(sizeof *service);
    service->env = env;
    service->config = *config;
    service->expiry.fire = on_expiry;
    env_timer_after(env, &service->expiry, config->offsets_check_interval_ms);
    return service;
}

void groups_set_partition_count(struct groups *groups, int32_t count)
{
    groups->partition_count = count;
}

void groups_set_image(struct groups *groups, const struct image *image)
{
    groups->image = image;
}

const char *group_state_name(enum group_state state)
{
    static const char *const names[] = {"Empty", "PreparingRebalance", "CompletingRebalance",
                                        "Stable", "Dead"};
    ASSERT((unsigned)state < sizeof names / sizeof names[0]);
    return names[state];
}

char *group_strdup(struct wire_str text)
{
    size_t size = text.size > 0 ? (size_t)text.size : 0;
    char *copy = mem_zalloc(size + 1);
    if (size > 0) {
        memcpy(copy, text.data, size);
    }
    return copy;
}

struct group *group_find(struct group_shard *shard, struct wire_str id)
{
    struct group *group = NULL;
    if (shard != NULL) {
        HASH_FIND(hh, shard->groups, id.data, (unsigned)id.size, group);
    }
    return group;
}

struct group *group_get_or_create(struct group_shard *shard, struct wire_str id)
{
    struct group *group = group_find(shard, id);
    if (group != NULL) {
        return group;
    }
    group = mem_zalloc(sizeof *group);
    group->id = group_strdup(id);
    group->shard = shard;
    group->state = GROUP_EMPTY;
    group->state_timestamp_ms = env_wall_ms(shard->service->env);
    list_init(&group->members);
    list_init(&group->pending_members);
    HASH_ADD_KEYPTR(hh, shard->groups, group->id, (unsigned)id.size, group);
    return group;
}

void group_free(struct group *group)
{
    while (!list_empty(&group->members)) {
        member_free(CONTAINER_OF(group->members.next, struct member, node));
    }
    while (!list_empty(&group->pending_members)) {
        pending_free(CONTAINER_OF(group->pending_members.next, struct pending_member, node));
    }
    struct committed_offset *offset;
    struct committed_offset *next;
    HASH_ITER(hh, group->offsets, offset, next)
    {
        offset_free(group, offset);
    }
    env_timer_cancel(group->shard->service->env, &group->rebalance);
    HASH_DEL(group->shard->groups, group);
    mem_free(group->protocol_type);
    mem_free(group->protocol_name);
    mem_free(group->leader_id);
    mem_free(group->id);
    mem_free(group);
}

bool group_mark_visited(struct group *group, uint64_t serial)
{
    bool before = group->visited_by == serial;
    group->visited_by = serial;
    return before;
}

void group_free_if_unused(struct group *group)
{
    bool stored = group->generation > 0 || group->protocol_type != NULL;
    if (!stored && group->state == GROUP_EMPTY && group->offsets == NULL &&
        list_empty(&group->pending_members)) {
        group_free(group);
    }
}

void group_call_delay(struct group_call *call, struct group_call **slot)
{
    ASSERT(call->state == NULL && *slot == NULL);
    *slot = call;
    call->state = slot;
}

static void clear_slot(struct group_call *call)
{
    struct group_call **slot = call->state;
    if (slot != NULL) {
        ASSERT(*slot == call);
        *slot = NULL;
        call->state = NULL;
    }
}

struct wire_str group_call_str(struct group_call *call, const char *text)
{
    return text != NULL ? wire_str(arena_strdup(call->arena, text)) : WIRE_STR_NULL;
}

void group_call_done(struct group_call *call)
{
    clear_slot(call);
    call->done(call);
}

void groups_cancel(struct groups *groups, struct group_call *call)
{
    (void)groups;
    clear_slot(call);
}

int32_t groups_partition_for(struct wire_str group_id, int32_t count)
{
    ASSERT(count > 0);
    /* Java hashes UTF-16 code units, so the UTF-8 group ID must be decoded. */
    uint32_t hash = 0;
    for (int32_t i = 0; i < group_id.size;) {
        uint32_t c;
        i += (int32_t)utf8_next(UTF8_INTERNAL, group_id.data + i, (size_t)(group_id.size - i), &c);
        if (c >= 0x10000) {
            c -= 0x10000;
            hash = 31 * hash + (0xD800 + (c >> 10));
            c = 0xDC00 + (c & 0x3FF);
        }
        hash = 31 * hash + c;
    }
    /* Kafka's Utils.abs: the absolute value, or 0 for INT32_MIN. */
    uint32_t magnitude = hash <= INT32_MAX ? hash : hash == 0x80000000U ? 0 : 0U - hash;
    return (int32_t)(magnitude % (uint32_t)count);
}

struct group_shard *groups_find_shard(struct groups *service, struct wire_str group_id,
                                      int16_t *error)
{
    struct group_shard *shard = NULL;
    *error = KAFKA_NONE;
    if (group_id.size < 0) {
        *error = KAFKA_INVALID_GROUP_ID;
    } else if (service->partition_count == 0) {
        *error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    } else {
        int32_t partition = groups_partition_for(group_id, service->partition_count);
        HASH_FIND(hh, service->shards, &partition, sizeof partition, shard);
        if (shard == NULL) {
            *error = KAFKA_NOT_COORDINATOR;
        } else if (shard->state == SHARD_LOADING) {
            *error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        }
    }
    return *error == KAFKA_NONE ? shard : NULL;
}

struct group_shard *groups_find_shard_strict(struct groups *service, struct wire_str group_id,
                                             int16_t *error)
{
    if (group_id.size == 0) {
        *error = KAFKA_INVALID_GROUP_ID;
        return NULL;
    }
    return groups_find_shard(service, group_id, error);
}

void groups_submit(struct groups *groups, struct group_call *call)
{
    static const struct {
        int16_t key;
        void (*handle)(struct groups *groups, struct group_call *call);
    } table[] = {
        {WIRE_JOIN_GROUP, group_join},
        {WIRE_SYNC_GROUP, group_sync},
        {WIRE_HEARTBEAT, group_heartbeat},
        {WIRE_LEAVE_GROUP, group_leave},
        {WIRE_OFFSET_COMMIT, group_offset_commit},
        {WIRE_OFFSET_FETCH, group_offset_fetch},
        {WIRE_OFFSET_DELETE, group_offset_delete},
        {WIRE_LIST_GROUPS, group_list},
        {WIRE_DESCRIBE_GROUPS, group_describe},
        {WIRE_DELETE_GROUPS, group_delete},
    };
    ASSERT(call->done != NULL && call->arena != NULL);
    call->state = NULL;
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++) {
        if (table[i].key == call->api_key) {
            table[i].handle(groups, call);
            return;
        }
    }
    UNREACHABLE("the group coordinator does not handle this API key");
}

/* Unloads one __consumer_offsets partition: frees its groups and fails their pending requests with
 * `error`. */
static void shard_free(struct group_shard *shard, int16_t error)
{
    group_load_free(shard);
    group_cancel_writes(shard, error);
    struct group *group;
    struct group *next;
    HASH_ITER(hh, shard->groups, group, next)
    {
        group->state = GROUP_DEAD;
        LIST_FOREACH(node, &group->members) {
            struct member *member = CONTAINER_OF(node, struct member, node);
            group_respond_join(member, error);
            group_respond_sync(member, error);
        }
        group_free(group);
    }
    HASH_DEL(shard->service->shards, shard);
    mem_free(shard);
}

void groups_resign(struct groups *groups, int32_t partition)
{
    struct group_shard *shard = NULL;
    HASH_FIND(hh, groups->shards, &partition, sizeof partition, shard);
    if (shard != NULL) {
        logger_debug(env_logger(groups->env),
                     "resigning as the group coordinator for __consumer_offsets-%d", partition);
        shard_free(shard, KAFKA_NOT_COORDINATOR);
    }
}

void groups_lead(struct groups *groups, struct replica *replica)
{
    int32_t partition = replica_partition(replica);
    /* Drop any groups already loaded from this partition and reload them, because another broker
     * may have been their coordinator in between. */
    groups_resign(groups, partition);
    struct group_shard *shard = mem_zalloc(sizeof *shard);
    shard->service = groups;
    shard->partition = partition;
    shard->replica = replica;
    shard->state = SHARD_LOADING;
    list_init(&shard->writes);
    HASH_ADD(hh, groups->shards, partition, sizeof shard->partition, shard);
    group_load_start(shard);
}

void groups_free(struct groups *groups)
{
    struct group_shard *shard;
    struct group_shard *next;
    HASH_ITER(hh, groups->shards, shard, next)
    {
        shard_free(shard, KAFKA_COORDINATOR_NOT_AVAILABLE);
    }
    env_timer_cancel(groups->env, &groups->expiry);
    mem_free(groups);
}
