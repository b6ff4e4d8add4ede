#include "broker/coordinator/group/classic_member.h"

#include "broker/coordinator/group/classic_group.h"
#include "broker/coordinator/group/classic_join.h"
#include "broker/coordinator/group/classic_leave.h"
#include "broker/coordinator/group/withdrawal.h"
#include "common/wire/messages/join_group.h"

static void charge_group(struct classic_group *group, int64_t bytes)
{
    group->member_bytes += bytes;
    classic_group_recharge(group);
}

static int64_t text_bytes(struct wire_str text)
{
    return memory_block_bytes(text.size > 0 ? (size_t)text.size + 1 : 1);
}

static int64_t data_bytes(int32_t size)
{
    return memory_block_bytes(size > 0 ? (size_t)size : 0);
}

/* Returns the memory of the fields that each JoinGroup request replaces. */
static int64_t join_field_bytes(const struct member *member)
{
    int64_t bytes = coordinator_string_bytes(member->client_id) +
                    coordinator_string_bytes(member->client_host) +
                    memory_block_bytes((size_t)member->protocol_count * sizeof *member->protocols);
    FOR_EACH(protocol, member->protocols, member->protocol_count) {
        bytes += coordinator_string_bytes(protocol->name) + data_bytes(protocol->metadata_size);
    }
    return bytes;
}

static void recharge_member(struct member *member)
{
    int64_t bytes = coordinator_item_bytes(sizeof *member) + coordinator_string_bytes(member->id) +
                    coordinator_string_bytes(member->instance_id) + join_field_bytes(member) +
                    data_bytes(member->assignment_size);
    charge_group(member->group, bytes - member->charged_bytes);
    member->charged_bytes = bytes;
}

struct member *member_find(struct classic_group *group, struct wire_str id)
{
    return id.size >= 0 ? HASH_GET(group->members_by_id, id.data, id.size) : NULL;
}

static void set_id(struct member *member, const char *id)
{
    member->id = mem_strdup(id);
    HASH_ADD_KEYPTR(hh, member->group->members_by_id, member->id, (unsigned)strlen(member->id),
                    member);
}

static void unset_id(struct member *member)
{
    HASH_DELETE(hh, member->group->members_by_id, member);
    mem_free(member->id);
}

void member_rename(struct member *member, const char *id)
{
    unset_id(member);
    set_id(member, id);
}

struct member *member_find_instance(struct classic_group *group, struct wire_str instance_id)
{
    struct member *member = NULL;
    if (instance_id.size >= 0) {
        HASH_FIND(hh_instance, group->members_by_instance, instance_id.data,
                  (unsigned)instance_id.size, member);
    }
    return member;
}

void member_add_trigger(const struct member *member, enum rebalance_trigger_kind kind,
                        struct wire_str reason)
{
    struct group_trigger trigger = {.kind = kind,
                                    .member_id = wire_str(member->id),
                                    .client_id = wire_str(member->client_id),
                                    .host = wire_str(member->client_host),
                                    .reason = reason,
                                    .port = member->client_port,
                                    .rebalance_timeout_ms = member->rebalance_timeout_ms,
                                    .joined_ms = member->joined_ms};
    group_events_add(member->group->base, trigger);
}

static bool on_session_expired(struct coordinator_timer *timer)
{
    struct member *member = CONTAINER_OF(timer, struct member, session);
    struct classic_group *group = member->group;
    ASSERT(group->state != GROUP_EMPTY && group->state != GROUP_DEAD);
    if ((member->join != NULL && !member->is_new) || member->sync != NULL) {
        /* Keep the member, because it cannot heartbeat while it waits for a JoinGroup or SyncGroup
         * response. */
        member_renew_session(member);
        return true;
    }
    env_info(
        group->shard->service->env,
        "group %s: removing member %s, which sent no heartbeat within its session timeout of %d ms",
        group->id, member->id, member->session_timeout_ms);
    member_add_trigger(member, TRIGGER_SESSION_EXPIRED, WIRE_STR_NULL);
    group_remove_member(group, member, "a member's session expired");
    return true;
}

struct member *member_add(struct classic_group *group, const char *id, const char *instance_id)
{
    struct member *member = MEM_NEW(struct member, .group = group);
    set_id(member, id);
    if (instance_id != NULL) {
        member->instance_id = mem_strdup(instance_id);
        HASH_ADD_KEYPTR(hh_instance, group->members_by_instance, member->instance_id,
                        (unsigned)strlen(instance_id), member);
    }
    member->client_id = mem_strdup("");
    member->client_host = mem_strdup("");
    member->is_new = true;
    member->session.fire = on_session_expired;
    list_push(&group->members, &member->node);
    group->member_count++;
    ASSERT(HASH_COUNT(group->members_by_id) == (unsigned)group->member_count);
    return member;
}

/* Counts the members that support a protocol, so that protocol selection in a large group does not
 * take quadratic time. */
struct protocol_count {
    char *name;
    int32_t members;
    int32_t votes;
    UT_hash_handle hh;
};

static struct protocol_count *find_protocol_count(const struct classic_group *group,
                                                  const char *name, size_t size)
{
    return HASH_GET(group->protocols, name, size);
}

static int64_t protocol_count_bytes(struct wire_str name)
{
    return coordinator_item_bytes(sizeof(struct protocol_count)) + text_bytes(name);
}

/* Returns false if the protocol's name also appears earlier in the member's list. */
static bool is_first_occurrence(const struct member *member, int32_t i)
{
    return member_protocol(member, member->protocols[i].name) == &member->protocols[i];
}

static void count_protocols(struct member *member)
{
    struct classic_group *group = member->group;
    for (int32_t i = 0; i < member->protocol_count; i++) {
        const char *name = member->protocols[i].name;
        struct protocol_count *count = find_protocol_count(group, name, strlen(name));
        if (!is_first_occurrence(member, i)) {
            continue;
        }
        if (count == NULL) {
            count = MEM_NEW(struct protocol_count, .name = mem_strdup(name));
            HASH_ADD_KEYPTR(hh, group->protocols, count->name, (unsigned)strlen(name), count);
            group->member_bytes += protocol_count_bytes(wire_str(name));
        }
        count->members++;
        ASSERT(count->members <= group->member_count);
    }
}

static void discount_protocols(const struct member *member)
{
    struct classic_group *group = member->group;
    for (int32_t i = 0; i < member->protocol_count; i++) {
        const char *name = member->protocols[i].name;
        struct protocol_count *count = find_protocol_count(group, name, strlen(name));
        if (!is_first_occurrence(member, i)) {
            continue;
        }
        ASSERT(count != NULL && count->members > 0);
        if (--count->members == 0) {
            HASH_DEL(group->protocols, count);
            group->member_bytes -= protocol_count_bytes(wire_str(name));
            mem_free(count->name);
            mem_free(count);
        }
    }
}

static void free_protocols(struct member *member)
{
    discount_protocols(member);
    for (int32_t i = 0; i < member->protocol_count; i++) {
        mem_free(member->protocols[i].name);
        mem_free(member->protocols[i].metadata);
    }
    MEM_FREE_AND_NULL(member->protocols);
    member->protocol_count = 0;
}

void member_free(struct member *member)
{
    ASSERT(member->join == NULL && member->sync == NULL);
    ASSERT(member->group->member_count > 0);
    list_remove(&member->node);
    member->group->member_count--;
    member->group->joining_count -= member->joining;
    coordinator_timer_cancel(&member->session);
    free_protocols(member);
    mem_free(member->assignment);
    mem_free(member->client_host);
    mem_free(member->client_id);
    if (member->instance_id != NULL) {
        HASH_DELETE(hh_instance, member->group->members_by_instance, member);
        mem_free(member->instance_id);
    }
    unset_id(member);
    charge_group(member->group, -member->charged_bytes);
    mem_free(member);
}

void member_set_protocols(struct member *member, const struct join_group_request *request)
{
    free_protocols(member);
    int32_t count = request->protocols.count > 0 ? request->protocols.count : 0;
    member->protocols = mem_array((size_t)count, sizeof *member->protocols);
    member->protocol_count = count;
    for (int32_t i = 0; i < count; i++) {
        struct wire_bytes metadata = request->protocols.items[i].metadata;
        int32_t size = metadata.size > 0 ? metadata.size : 0;
        member->protocols[i].name = coordinator_strdup(request->protocols.items[i].name);
        member->protocols[i].metadata = mem_dup(metadata.data, (size_t)size);
        member->protocols[i].metadata_size = size;
    }
    count_protocols(member);
    recharge_member(member);
}

static int64_t new_member_bytes(const struct classic_group *group,
                                const struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    struct wire_str instance_id = request->group_instance_id;
    int32_t prefix = instance_id.size >= 0 ? instance_id.size : call->client_id.size;
    prefix = prefix < MEMBER_ID_PREFIX_MAX_BYTES ? prefix : MEMBER_ID_PREFIX_MAX_BYTES;
    int64_t id_bytes = data_bytes(prefix + MEMBER_ID_SUFFIX_BYTES + 1);
    int64_t bytes = coordinator_item_bytes(sizeof(struct member)) + id_bytes +
                    text_bytes(instance_id) + data_bytes(0);
    if (group == NULL || group->member_count == 0) {
        bytes += memory_block_bytes(sizeof *group) + INT64_C(3) * MEMORY_HASH_TABLE_BYTES +
                 text_bytes(request->protocol_type) + id_bytes;
    }
    return bytes;
}

int64_t member_join_bytes(const struct classic_group *group, const struct member *member,
                          const struct coordinator_call *call)
{
    const struct join_group_request *request = call->request;
    int64_t bytes =
        text_bytes(call->client_id) + memory_block_bytes(strlen(call->client_host) + 2) +
        memory_block_bytes((size_t)request->protocols.count * sizeof(struct member_protocol));
    for (int32_t i = 0; i < request->protocols.count; i++) {
        struct wire_str name = request->protocols.items[i].name;
        bytes += text_bytes(name) + data_bytes(request->protocols.items[i].metadata.size);
        if (group == NULL || name.size <= 0 ||
            find_protocol_count(group, name.data, (size_t)name.size) == NULL) {
            bytes += protocol_count_bytes(name);
        }
    }
    return bytes + (member != NULL ? -join_field_bytes(member) : new_member_bytes(group, call));
}

bool member_protocols_equal(const struct member *member, const struct join_group_request *request)
{
    if (request->protocols.count != member->protocol_count) {
        return false;
    }
    for (int32_t i = 0; i < member->protocol_count; i++) {
        const struct member_protocol *current = &member->protocols[i];
        struct wire_bytes requested = request->protocols.items[i].metadata;
        if (!wire_str_is(request->protocols.items[i].name, current->name) ||
            requested.size != current->metadata_size ||
            (requested.size > 0 &&
             memcmp(requested.data, current->metadata, (size_t)requested.size) != 0)) {
            return false;
        }
    }
    return true;
}

const struct member_protocol *member_protocol(const struct member *member, const char *name)
{
    return ARRAY_FIND(protocol, member->protocols, member->protocol_count,
                      strcmp(protocol->name, name) == 0);
}

void member_set_assignment(struct member *member, const uint8_t *data, int32_t size)
{
    mem_free(member->assignment);
    member->assignment_size = size > 0 ? size : 0;
    member->assignment = mem_dup(data, (size_t)member->assignment_size);
    recharge_member(member);
}

void member_renew_session(struct member *member)
{
    coordinator_timer_after(&member->group->shard->base, &member->session,
                            member->session_timeout_ms);
}

struct pending_member *pending_find(struct classic_group *group, struct wire_str id)
{
    return id.size > 0 ? HASH_GET(group->pending_members, id.data, id.size) : NULL;
}

static size_t pending_size(const char *id)
{
    return sizeof(struct pending_member) + strlen(id) + 1;
}

static bool on_pending_expired(struct coordinator_timer *timer)
{
    struct pending_member *pending = CONTAINER_OF(timer, struct pending_member, expiry);
    struct classic_group *group = pending->group;
    pending_free(pending);
    group_try_complete_join(group);
    classic_group_free_if_unused(group);
    return true;
}

void pending_add(struct classic_group *group, const char *id, int32_t timeout_ms)
{
    struct pending_member *pending = mem_zalloc(pending_size(id));
    pending->group = group;
    memcpy(pending->id, id, strlen(id) + 1);
    pending->expiry.fire = on_pending_expired;
    HASH_ADD_KEYPTR(hh, group->pending_members, pending->id, (unsigned)strlen(id), pending);
    charge_group(group, coordinator_item_bytes(pending_size(id)));
    coordinator_timer_after(&group->shard->base, &pending->expiry, timeout_ms);
}

void pending_free(struct pending_member *pending)
{
    HASH_DEL(pending->group->pending_members, pending);
    charge_group(pending->group, -coordinator_item_bytes(pending_size(pending->id)));
    coordinator_timer_cancel(&pending->expiry);
    mem_free(pending);
}

bool group_supports_protocols(const struct classic_group *group,
                              const struct join_group_request *request)
{
    if (group->state == GROUP_EMPTY) {
        return true;
    }
    if (group->protocol_type == NULL ||
        !wire_str_is(request->protocol_type, group->protocol_type)) {
        return false;
    }
    for (int32_t i = 0; i < request->protocols.count; i++) {
        AUTO_FREE char *name = coordinator_strdup(request->protocols.items[i].name);
        const struct protocol_count *count = find_protocol_count(group, name, strlen(name));
        int32_t supporters = count != NULL ? count->members : 0;
        if (supporters == group->member_count) {
            return true;
        }
    }
    return false;
}

/* Returns the member's first protocol that all members support. */
static struct protocol_count *vote_of(const struct classic_group *group,
                                      const struct member *member)
{
    for (int32_t i = 0; i < member->protocol_count; i++) {
        const char *name = member->protocols[i].name;
        struct protocol_count *count = find_protocol_count(group, name, strlen(name));
        ASSERT(count != NULL);
        if (count->members == group->member_count) {
            return count;
        }
    }
    UNREACHABLE("JoinGroup guarantees that all members share a protocol");
}

const char *group_choose_protocol(const struct classic_group *group)
{
    ASSERT(group->member_count > 0);
    /* The protocol with the most votes wins. The first member's preference breaks ties. */
    const struct member *first = CONTAINER_OF(group->members.next, struct member, node);
    struct protocol_count *best = NULL;
    HASH_FOREACH(count, group->protocols) {
        count->votes = 0;
    }
    LIST_FOREACH(node, &group->members) {
        vote_of(group, CONTAINER_OF(node, struct member, node))->votes++;
    }
    for (int32_t i = 0; i < first->protocol_count; i++) {
        const char *name = first->protocols[i].name;
        struct protocol_count *count = find_protocol_count(group, name, strlen(name));
        best = best == NULL || count->votes > best->votes ? count : best;
    }
    ASSERT(best != NULL && best->votes > 0);
    return best->name;
}

enum kafka_error group_check_member(struct classic_group *group, struct wire_str member_id,
                                    struct wire_str instance_id, int32_t generation,
                                    struct member **out)
{
    struct member *member = instance_id.size >= 0 ? member_find_instance(group, instance_id)
                                                  : member_find(group, member_id);
    if (member == NULL) {
        withdrawal_note_removed_member(group->base);
        return KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (instance_id.size >= 0 && !wire_str_is(member_id, member->id)) {
        /* The static member's ID does not match, which normally fences it. After a coordinator
         * failover, however, the stored ID may be the outdated one, because new IDs are written
         * only when a rebalance completes. In that case make the member rejoin. */
        return member->unconfirmed ? KAFKA_UNKNOWN_MEMBER_ID : KAFKA_FENCED_INSTANCE_ID;
    }
    member->unconfirmed = false;
    if (generation != group->generation) {
        return KAFKA_ILLEGAL_GENERATION;
    }
    *out = member;
    return KAFKA_NONE;
}
