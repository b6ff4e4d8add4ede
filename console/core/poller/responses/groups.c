/* Applies responses about consumer groups, their members and their committed offsets.
 *
 * Any client can choose what its group contains, so a group that is too large gets an error in
 * place of its members or offsets, and the other groups stay visible. */

#include "console/core/poller/responses/groups.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/share_group_describe.h"
#include "common/wire/mirror.h"
#include "common/wire/reflection.h"
#include "common/wire/topic_name.h"
#include "console/base/text_format.h"
#include "console/core/poller/responses/reported_activity.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_type.h"

enum {
    SUBSCRIPTIONS_MAX = 1 << 18, /* Of all members of a group together. */
    ALLOCATION_OVERHEAD_BYTES = 16,
    /* These divide the snapshot's budget. Only small groups may use its second half. */
    SMALL_GROUP_DIVISOR = 4096,
    LARGE_GROUP_DIVISOR = 64
};

static const char *text_or_null(struct arena *a, struct wire_str s)
{
    return s.size > 0 ? wire_str_dup(a, s) : NULL;
}

/* The group that holds the reports of mirrors is no application. `mirror list` shows its content.
 */
static bool is_listed(struct wire_str group_id)
{
    return group_id.size >= 0 && !wire_str_is(group_id, MIRROR_REPORT_GROUP);
}

void group_listing_add(struct group_listing *l, int32_t broker,
                       const struct list_groups_response *r)
{
    FOR_EACH(from, r->groups.items, r->error_code == KAFKA_NONE ? r->groups.count : 0) {
        if (is_listed(from->group_id)) {
            struct listed_group *g = MEM_PUSH(l->groups, l->group_count, l->group_capacity);
            g->group = wire_str_dup(&l->arena, from->group_id);
            g->state = text_or_null(&l->arena, from->group_state);
            g->type = text_or_null(&l->arena, from->group_type);
            g->coordinator = broker;
            g->carried_over = false;
        }
    }
}

void group_listing_free(struct group_listing *l)
{
    arena_free(&l->arena);
    mem_free(l->groups);
    memset(l, 0, sizeof *l);
}

DEFINE_ORDER(by_name, struct listed_group, strcmp(a->group, b->group),
             COMPARE(a->carried_over, b->carried_over));

void apply_group_listing(struct model *draft, struct group_listing *l,
                         bool (*responded)(void *ctx, int32_t broker), void *ctx, int64_t now_ms)
{
    const struct model old = *draft;
    FOR_EACH(previous, old.groups, old.group_count) {
        if (previous->coordinator != MODEL_NO_BROKER && !responded(ctx, previous->coordinator)) {
            struct listed_group *g = MEM_PUSH(l->groups, l->group_count, l->group_capacity);
            g->group = arena_strdup(&l->arena, previous->group);
            g->state = arena_strdup_or_null(&l->arena, previous->state);
            g->type = arena_strdup_or_null(&l->arena, previous->type);
            g->coordinator = previous->coordinator;
            g->carried_over = true;
        }
    }
    ARRAY_SORT(l->groups, l->group_count, by_name);
    struct model_group *groups = model_set_groups(draft, (int)l->group_count);
    int count = 0;
    FOR_EACH(from, l->groups, l->group_count) {
        if (count > 0 && strcmp(groups[count - 1].group, from->group) == 0) {
            continue; /* Two brokers can list a group while its coordinator moves. */
        }
        const struct model_group *previous = model_find_group(&old, from->group);
        struct model_group *g = &groups[count++];
        if (previous != NULL) {
            *g = *previous;
        }
        g->group = arena_strdup(&draft->arena, from->group);
        g->state = arena_strdup_or_null(&draft->arena, from->state);
        g->type = arena_strdup_or_null(&draft->arena, from->type);
        g->coordinator = from->coordinator;
    }
    draft->group_count = count;
    group_listing_free(l);
    apply_part_status(draft, MODEL_GROUPS, "ListGroups", KAFKA_NONE, now_ms);
}

static struct model_group *group_named(const struct model *draft, struct wire_str name)
{
    LOCAL_ARENA(scratch);
    const char *text = wire_str_dup(&scratch, name);
    return text == NULL ? NULL : model_find_group(draft, text);
}

static void set_error(struct model *draft, struct model_group *g, const char *what,
                      enum kafka_error error_code)
{
    g->error =
        arena_printf(&draft->arena, "%s %s: %s", what, g->group, kafka_error_name(error_code));
}

DEFINE_ORDER(by_topic, struct model_subscription, strcmp(a->topic, b->topic));

static void flag_unsubscribed(struct model_group *g)
{
    /* The offsets of a share group cannot be deleted while it has members. */
    bool is_known = g->subscription_count > 0 && !group_type_of(g)->has_share_state;
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        o->is_unsubscribed =
            is_known && o->member < 0 &&
            bsearch(&(struct model_subscription){o->topic}, g->subscriptions,
                    (size_t)g->subscription_count, sizeof *g->subscriptions, by_topic) == NULL;
    }
}

void group_update_merge(struct model *draft, struct model_group *g)
{
    int assigned = ARRAY_SUM(int, member, g->members, g->member_count, member->partition_count);
    struct model_group next = *g;
    next.offsets =
        arena_array(&draft->arena, (size_t)(g->offset_count + assigned) + 1, sizeof *g->offsets);
    next.offset_count = 0;
    for (int i = 0; i < g->offset_count; i++) {
        if (g->offsets[i].committed != MODEL_NONE) {
            next.offsets[next.offset_count] = g->offsets[i];
            next.offsets[next.offset_count++].member = -1;
        }
    }
    model_sort_offsets(&next);
    int committed = next.offset_count;
    for (int i = 0; i < g->member_count; i++) {
        FOR_EACH(a, g->members[i].partitions, g->members[i].partition_count) {
            struct model_offset *o = model_find_offset(&next, committed, a->topic, a->partition);
            if (o == NULL) {
                o = &next.offsets[next.offset_count++];
                *o = model_offset_of(a->topic, a->partition);
                o->committed = model_if_read(g->offsets_state, MODEL_NONE);
            }
            o->member = i;
        }
    }
    g->offsets = next.offsets;
    g->offset_count = 0;
    model_sort_offsets(&next);
    /* A share group assigns one partition to several members, which must not repeat its entry. */
    for (int i = 0; i < next.offset_count; i++) {
        const struct model_offset *o = &next.offsets[i];
        if (i == 0 || o->partition != o[-1].partition || strcmp(o->topic, o[-1].topic) != 0) {
            g->offsets[g->offset_count++] = *o;
        }
    }
    flag_unsubscribed(g);
    reported_activity_flag_members(g);
}

/* Returns true if one group may add `size` bytes. A group may always consume the whole cluster,
 * unless the snapshot is full. */
static bool has_room(const struct model *draft, size_t size)
{
    bool is_small = size <= draft->max_bytes / SMALL_GROUP_DIVISOR;
    if (draft->arena.used_bytes + size > draft->max_bytes / (is_small ? 1 : 2)) {
        return false;
    }
    size_t allowed = draft->max_bytes / LARGE_GROUP_DIVISOR;
    for (int i = 0; size > allowed && i < draft->topic_count; i++) {
        allowed += ((size_t)draft->topics[i].partition_count + 1) * 2 * GROUP_PARTITION_BYTES;
    }
    return size <= allowed;
}

size_t group_update_estimate(const struct wire_message *message, const void *response,
                             int32_t index)
{
    struct wire_value body =
        wire_value_of(message, wire_message_max(message), (void *)(uintptr_t)response);
    struct wire_value group = wire_value_item(wire_value_field(body, "groups"), index);
    return (size_t)wire_value_count_nested(group, INT32_MAX) * GROUP_PARTITION_BYTES;
}

static void set_too_large(struct model *draft, struct model_group *g, const char *what)
{
    g->error = arena_printf(
        &draft->arena, "the %s of group %.100s exceed the console's memory limit", what, g->group);
    group_update_merge(draft, g);
}

static void forget_members(struct model_group *g)
{
    g->member_count = g->members_behind = g->subscription_count = 0;
    g->topology = NULL;
}

bool group_update_admit(struct model *draft, struct model_group *g, size_t size)
{
    bool admitted = has_room(draft, size);
    if (!admitted) {
        g->members_state = MODEL_FAILED;
        forget_members(g);
        set_too_large(draft, g, "members and assignments");
    }
    return admitted;
}

static bool admit_offsets(struct model *draft, struct model_group *g, size_t size)
{
    bool admitted = has_room(draft, size);
    if (!admitted) {
        g->offsets_state = MODEL_FAILED;
        g->offset_count = 0;
        set_too_large(draft, g, "offsets");
    }
    return admitted;
}

const char *group_update_topic(struct model *draft, struct wire_str name)
{
    char text[TOPIC_NAME_MAX_BYTES + 1];
    if (name.size <= 0 || name.size > TOPIC_NAME_MAX_BYTES) {
        return NULL;
    }
    memcpy(text, name.data, (size_t)name.size);
    text[name.size] = '\0';
    const struct model_topic *topic = model_find_topic(draft, text);
    if (topic != NULL) {
        return topic->name;
    }
    return topic_name_has_legal_form(name) ? arena_strdup(&draft->arena, text) : NULL;
}

/* The topics of a group's members, with repetitions. The names refer to the response. */
struct topic_names {
    struct wire_str *items;
    size_t count;
    size_t capacity;
    bool is_incomplete;
};

static void add_name(struct topic_names *names, struct wire_str name)
{
    names->is_incomplete |= names->count == SUBSCRIPTIONS_MAX;
    if (!names->is_incomplete && name.size > 0) {
        *MEM_PUSH(names->items, names->count, names->capacity) = name;
    }
}

DEFINE_ORDER(by_text, struct wire_str, memcmp(a->data, b->data, (size_t)MIN(a->size, b->size)),
             COMPARE(a->size, b->size));

/* Lists each topic once, or none if some are unknown or they are too large. Frees the names. */
static void set_subscriptions(struct model *draft, struct model_group *g, struct topic_names *names)
{
    size_t count = 0;
    size_t size = 0;
    ARRAY_SORT(names->items, names->count, by_text);
    FOR_EACH_ITEM(name, *names) {
        if (count == 0 || !wire_str_equal(*name, names->items[count - 1])) {
            size += sizeof *g->subscriptions + (size_t)name->size + ALLOCATION_OVERHEAD_BYTES;
            names->items[count++] = *name;
        }
    }
    count = !names->is_incomplete && has_room(draft, size) ? count : 0;
    g->subscriptions = arena_array(&draft->arena, count + 1, sizeof *g->subscriptions);
    g->subscription_count = 0;
    FOR_EACH(name, names->items, count) {
        const char *topic = group_update_topic(draft, *name);
        g->subscriptions[g->subscription_count].topic = topic;
        g->subscription_count += topic != NULL;
    }
    mem_free(names->items);
}

/* Every version of a ConsumerProtocolSubscription starts with the version and the topics. A
 * rebalancing group does not report them, so it keeps its previous subscriptions. */
static void read_classic_subscriptions(struct model *draft, struct model_group *g,
                                       const struct describe_groups_response_group *from)
{
    if (model_group_is_rebalancing(g) && g->member_count > 0) {
        return;
    }
    struct topic_names names = {.is_incomplete = !wire_str_is(from->protocol_type, "consumer")};
    FOR_EACH_ITEM(m, from->members) {
        struct wire_in in =
            wire_in_of(m->member_metadata.data, (size_t)MAX(m->member_metadata.size, 0));
        wire_get_i16(&in);
        for (int32_t left = wire_get_i32(&in); left > 0 && in.error == ERR_NONE; left--) {
            uint16_t size = (uint16_t)wire_get_i16(&in);
            const char *name = (const char *)wire_get_raw(&in, size);
            add_name(&names, (struct wire_str){name, name != NULL ? size : 0});
        }
        names.is_incomplete |= in.error != ERR_NONE;
    }
    set_subscriptions(draft, g, &names);
}

/* The matches of a regular expression are known only from the target assignment, and only once the
 * coordinator has resolved it. A member that has partitions by that expression alone proves this.
 */
static void read_consumer_subscriptions(struct model *draft, struct model_group *g,
                                        const struct consumer_group_describe_response_group *from)
{
    const struct consumer_group_describe_response_member *resolved =
        ARRAY_FIND(m, from->members.items, from->members.count,
                   m->subscribed_topic_regex.size > 0 && m->subscribed_topic_names.count <= 0 &&
                       m->target_assignment.topic_partitions.count > 0);
    if (from->group_epoch != from->assignment_epoch &&
        ARRAY_ANY(m, from->members.items, from->members.count,
                  m->subscribed_topic_regex.size > 0)) {
        return; /* The target is outdated, so the previous subscriptions stay. */
    }
    struct topic_names names = {0};
    FOR_EACH_ITEM(m, from->members) {
        FOR_EACH_ITEM(name, m->subscribed_topic_names) {
            add_name(&names, *name);
        }
        FOR_EACH_ITEM(t, m->target_assignment.topic_partitions) {
            add_name(&names, t->topic_name);
        }
        names.is_incomplete |=
            m->subscribed_topic_regex.size > 0 &&
            (resolved == NULL ||
             !wire_str_equal(m->subscribed_topic_regex, resolved->subscribed_topic_regex));
    }
    set_subscriptions(draft, g, &names);
}

/* Decodes a ConsumerProtocolAssignment: an int16 version, then the body. Newer versions only append
 * fields, so they are decoded as the latest known version. A malformed assignment is empty. Returns
 * the memory that its partitions would take in the snapshot. */
static size_t decode_assignment(struct wire_bytes bytes, struct consumer_protocol_assignment *out,
                                struct arena *arena, size_t max_bytes)
{
    struct wire_in in = wire_in_of(bytes.data, bytes.size > 0 ? (size_t)bytes.size : 0);
    int16_t version = wire_get_i16(&in);
    int16_t max = wire_message_max(&wire_consumer_protocol_assignment);
    enum err error = version < 0 || in.error != ERR_NONE
                         ? ERR_CORRUPT
                         : wire_decode_within(&wire_consumer_protocol_assignment, MIN(version, max),
                                              &in, out, arena, max_bytes);
    if (error != ERR_NONE) {
        *out = (struct consumer_protocol_assignment){0};
        return error == ERR_TOO_LARGE ? max_bytes : 0;
    }
    return ARRAY_SUM(size_t, t, out->assigned_partitions.items, out->assigned_partitions.count,
                     (size_t)t->topic.size + (size_t)t->partitions.count * GROUP_PARTITION_BYTES);
}

/* The member must have room for the partitions. An impossible topic name is ignored. */
static void assign(struct model *draft, struct model_member *m, struct wire_str name,
                   const int32_t *partitions, int32_t count)
{
    const char *topic = group_update_topic(draft, name);
    for (int32_t i = 0; topic != NULL && i < count; i++) {
        m->partitions[m->partition_count++] = (struct model_assigned){topic, partitions[i]};
    }
}

static void read_assignment(struct model *draft, struct model_member *m,
                            const struct consumer_protocol_assignment *a)
{
    size_t count = COUNT_NESTED(a->assigned_partitions, partitions);
    m->partitions = arena_array(&draft->arena, count + 1, sizeof *m->partitions);
    FOR_EACH_ITEM(t, a->assigned_partitions) {
        assign(draft, m, t->topic, t->partitions.items, t->partitions.count);
    }
}

const char *group_update_text(struct model *draft, struct wire_str s)
{
    return text_or(wire_str_dup(&draft->arena, s), "");
}

static void read_members(struct model *draft, struct model_group *g,
                         const struct describe_groups_response_group *from)
{
    int count = MAX(from->members.count, 0);
    /* Other protocol types, such as Connect, have different assignment formats. */
    bool consumers = wire_str_is(from->protocol_type, "consumer");
    g->is_simple = from->protocol_type.size <= 0;
    LOCAL_ARENA(scratch);
    struct consumer_protocol_assignment *assignments =
        arena_array(&scratch, (size_t)count + 1, sizeof *assignments);
    size_t size = 0;
    for (int i = 0; i < count && size < draft->max_bytes; i++) {
        const struct describe_groups_response_member *m = &from->members.items[i];
        size += sizeof *g->members + (size_t)m->member_id.size + (size_t)m->client_id.size +
                (size_t)(m->group_instance_id.size + 1);
        if (consumers) {
            size += decode_assignment(m->member_assignment, &assignments[i], &scratch,
                                      draft->max_bytes);
        }
        size = MAX(scratch.used_bytes, size);
    }
    if (group_update_admit(draft, g, size)) {
        g->members = arena_array(&draft->arena, (size_t)count + 1, sizeof *g->members);
        g->member_count = count;
        for (int i = 0; i < count; i++) {
            const struct describe_groups_response_member *m = &from->members.items[i];
            g->members[i].member_id = group_update_text(draft, m->member_id);
            g->members[i].instance_id = wire_str_dup(&draft->arena, m->group_instance_id);
            g->members[i].client_id = group_update_text(draft, m->client_id);
            g->members[i].host = group_update_text(draft, m->client_host);
            read_assignment(draft, &g->members[i], &assignments[i]);
        }
        read_classic_subscriptions(draft, g, from);
        group_update_merge(draft, g);
    }
}

struct model_group *group_update_begin(struct model *draft, const char *api, struct wire_str name,
                                       enum kafka_error error_code, int64_t now_ms)
{
    struct model_group *g = group_named(draft, name);
    if (g != NULL && error_code != KAFKA_NONE) {
        g->members_state = is_authorization_error(error_code) ? MODEL_UNAUTHORIZED : MODEL_FAILED;
        forget_members(g);
        set_error(draft, g, api, error_code);
        group_update_merge(draft, g);
        return NULL;
    }
    if (g != NULL) {
        g->members_state = MODEL_READ;
        g->members_read_ms = now_ms;
        g->members_changed = false;
        g->error = NULL;
        g->epoch = g->assigned_epoch = 0;
        int subscription_count = group_type_of(g)->has_topology ? 0 : g->subscription_count;
        forget_members(g);
        g->subscription_count = subscription_count; /* A response in a rebalance may lack them. */
        if (g->reporter != g->coordinator) {
            reported_activity_forget(g);
        }
    }
    return g;
}

void apply_classic_groups(struct model *draft, const struct describe_groups_response *r,
                          int64_t now_ms)
{
    FOR_EACH_ITEM(from, r->groups) {
        struct model_group *g =
            group_update_begin(draft, "DescribeGroups", from->group_id, from->error_code, now_ms);
        if (g != NULL) {
            g->state = group_update_text(draft, from->group_state);
            g->protocol = group_update_text(draft, from->protocol_data);
            read_members(draft, g, from);
        }
    }
}

/* Returns true if the member has yet to revoke or receive partitions of its target assignment. */
static bool is_behind(const struct consumer_group_describe_response_member *m, int32_t epoch)
{
    return m->member_epoch != epoch ||
           COUNT_NESTED(m->assignment.topic_partitions, partitions) !=
               COUNT_NESTED(m->target_assignment.topic_partitions, partitions);
}

static void read_consumer(struct model *draft, struct model_member *to,
                          const struct consumer_group_describe_response_member *from)
{
    size_t count = COUNT_NESTED(from->assignment.topic_partitions, partitions);
    *to = (struct model_member){.member_id = group_update_text(draft, from->member_id),
                                .instance_id = wire_str_dup(&draft->arena, from->instance_id),
                                .client_id = group_update_text(draft, from->client_id),
                                .host = group_update_text(draft, from->client_host),
                                .epoch = from->member_epoch,
                                .partitions =
                                    arena_array(&draft->arena, count + 1, sizeof *to->partitions)};
    FOR_EACH_ITEM(t, from->assignment.topic_partitions) {
        assign(draft, to, t->topic_name, t->partitions.items, t->partitions.count);
    }
}

void apply_consumer_groups(struct model *draft, const struct consumer_group_describe_response *r,
                           int64_t now_ms)
{
    for (int32_t i = 0; i < r->groups.count; i++) {
        const struct consumer_group_describe_response_group *from = &r->groups.items[i];
        struct model_group *g = group_update_begin(draft, "ConsumerGroupDescribe", from->group_id,
                                                   from->error_code, now_ms);
        if (g == NULL ||
            !group_update_admit(
                draft, g, group_update_estimate(&wire_consumer_group_describe_response, r, i))) {
            continue;
        }
        g->state = group_update_text(draft, from->group_state);
        g->protocol = group_update_text(draft, from->assignor_name);
        g->member_count = from->members.count;
        g->members =
            arena_array(&draft->arena, (size_t)from->members.count + 1, sizeof *g->members);
        g->epoch = from->group_epoch;
        g->assigned_epoch = from->assignment_epoch;
        for (int32_t j = 0; j < from->members.count; j++) {
            read_consumer(draft, &g->members[j], &from->members.items[j]);
            g->members[j].reconciling = is_behind(&from->members.items[j], from->assignment_epoch);
            g->members_behind += g->members[j].reconciling;
        }
        read_consumer_subscriptions(draft, g, from);
        group_update_merge(draft, g);
    }
}

static const char *topic_of(struct model *draft,
                            const struct offset_fetch_response_group_topic *from)
{
    if (from->name.size > 0) {
        return group_update_topic(draft, from->name);
    }
    /* OffsetFetch v10+ uses topic ids. */
    const struct model_topic *topic =
        ARRAY_FIND(t, draft->topics, draft->topic_count, uuid_equal(&t->id, &from->topic_id));
    return topic != NULL ? topic->name : NULL;
}

/* Copies a partition's consume rate, time lag and consumer status from the previous poll, so that
 * they stay on display until they are recomputed. */
static void keep_trends(struct model_offset *o, const struct model_group *old)
{
    const struct model_offset *previous =
        model_find_offset(old, old->offset_count, o->topic, o->partition);
    if (previous != NULL) {
        o->rate_milli = previous->rate_milli;
        o->write_milli = previous->write_milli;
        o->lag_ms = previous->lag_ms;
        o->progress = previous->progress;
        o->lag_read = previous->lag_read;
        o->history = previous->history;
        o->deliveries = previous->deliveries;
        o->is_restoring = previous->is_restoring;
        o->is_mirrored = previous->is_mirrored && old->reporter == old->coordinator;
        if (o->committed == previous->committed) {
            o->backlog = previous->backlog;
            o->in_order_offset = previous->in_order_offset;
            o->commit_ms = previous->commit_ms;
            o->commit_interval_ms = previous->commit_interval_ms;
            o->unchanged_ms = previous->unchanged_ms;
        }
    }
}

static int64_t committed_of(enum kafka_error error_code, int64_t offset)
{
    if (error_code != KAFKA_NONE) {
        return is_authorization_error(error_code) ? MODEL_DENIED : MODEL_UNKNOWN;
    }
    return offset < 0 ? MODEL_NONE : offset;
}

/* A coordinator with a slow replica answers OffsetFetch late, with the offset of the time when the
 * request arrived. DescribeStatistics may have reported a later commit meanwhile, and the group
 * would seem rewound. That API reports a real rewind too. */
static void keep_reported_commit(struct model_offset *o, const struct model_group *old)
{
    const struct model_offset *previous =
        model_find_offset(old, old->offset_count, o->topic, o->partition);
    if (old->reporter == old->coordinator && previous != NULL && model_known(previous->commit_ms) &&
        model_known(o->committed)) {
        o->committed = MAX(o->committed, previous->committed);
    }
}

static void read_committed(struct model *draft, struct model_group *g,
                           const struct offset_fetch_response_group *from)
{
    const struct model_group old = *g;
    size_t count = COUNT_NESTED(from->topics, partitions);
    g->offsets = arena_array(&draft->arena, count + 1, sizeof *g->offsets);
    g->offset_count = 0;
    FOR_EACH_ITEM(t, from->topics) {
        const char *topic = topic_of(draft, t);
        FOR_EACH(p, t->partitions.items, topic == NULL ? 0 : t->partitions.count) {
            struct model_offset *o = &g->offsets[g->offset_count++];
            *o = model_offset_of(topic, p->partition_index);
            o->committed = committed_of(p->error_code, p->committed_offset);
            keep_reported_commit(o, &old);
            keep_trends(o, &old);
        }
    }
}

/* Records the outcome of reading a group's offsets. Returns the group, or NULL if it is unknown or
 * the response has an error. */
static struct model_group *begin_offsets_update(struct model *draft, const char *api,
                                                struct wire_str name, enum kafka_error error_code,
                                                int64_t now_ms)
{
    struct model_group *g = group_named(draft, name);
    if (g != NULL && error_code != KAFKA_NONE) {
        g->offsets_state = is_authorization_error(error_code) ? MODEL_UNAUTHORIZED : MODEL_FAILED;
        g->offset_count = 0;
        g->offsets_unconfirmed = false;
        set_error(draft, g, api, error_code);
        group_update_merge(draft, g);
        return NULL;
    }
    if (g != NULL) {
        g->offsets_state = MODEL_READ;
        g->offsets_read_ms = now_ms;
    }
    return g;
}

void apply_committed_offsets(struct model *draft, const struct offset_fetch_response *r,
                             int64_t now_ms)
{
    for (int32_t i = 0; i < r->groups.count; i++) {
        const struct offset_fetch_response_group *from = &r->groups.items[i];
        struct model_group *g =
            begin_offsets_update(draft, "OffsetFetch", from->group_id, from->error_code, now_ms);
        if (g != NULL &&
            admit_offsets(draft, g, group_update_estimate(&wire_offset_fetch_response, r, i))) {
            g->offsets_unconfirmed = from->is_unconfirmed;
            read_committed(draft, g, from);
            group_update_merge(draft, g);
        }
    }
}

static struct model_member share_member_of(struct model *draft,
                                           const struct share_group_describe_response_member *from)
{
    struct model_member to = {.member_id = group_update_text(draft, from->member_id),
                              .client_id = group_update_text(draft, from->client_id),
                              .host = group_update_text(draft, from->client_host),
                              .epoch = from->member_epoch};
    size_t count = COUNT_NESTED(from->assignment.topic_partitions, partitions);
    to.partitions = arena_array(&draft->arena, count + 1, sizeof *to.partitions);
    FOR_EACH_ITEM(t, from->assignment.topic_partitions) {
        assign(draft, &to, t->topic_name, t->partitions.items, t->partitions.count);
    }
    return to;
}

void apply_share_groups(struct model *draft, const struct share_group_describe_response *r,
                        int64_t now_ms)
{
    for (int32_t i = 0; i < r->groups.count; i++) {
        const struct share_group_describe_response_group *from = &r->groups.items[i];
        struct model_group *g = group_update_begin(draft, "ShareGroupDescribe", from->group_id,
                                                   from->error_code, now_ms);
        if (g != NULL &&
            group_update_admit(draft, g,
                               group_update_estimate(&wire_share_group_describe_response, r, i))) {
            g->state = group_update_text(draft, from->group_state);
            g->protocol = group_update_text(draft, from->assignor_name);
            g->member_count = from->members.count;
            g->members =
                arena_array(&draft->arena, (size_t)g->member_count + 1, sizeof *g->members);
            struct topic_names names = {0};
            for (int j = 0; j < g->member_count; j++) {
                g->members[j] = share_member_of(draft, &from->members.items[j]);
                FOR_EACH_ITEM(name, from->members.items[j].subscribed_topic_names) {
                    add_name(&names, *name);
                }
            }
            g->epoch = from->group_epoch;
            g->assigned_epoch = from->assignment_epoch;
            set_subscriptions(draft, g, &names);
            group_update_merge(draft, g);
        }
    }
}

static void read_share_offsets(struct model *draft, struct model_group *g,
                               const struct describe_share_group_offsets_response_group *from)
{
    const struct model_group old = *g;
    size_t count = COUNT_NESTED(from->topics, partitions);
    g->offsets = arena_array(&draft->arena, count + 1, sizeof *g->offsets);
    g->offset_count = 0;
    FOR_EACH_ITEM(t, from->topics) {
        const char *topic = group_update_topic(draft, t->topic_name);
        FOR_EACH(p, t->partitions.items, topic == NULL ? 0 : t->partitions.count) {
            struct model_offset *o = &g->offsets[g->offset_count++];
            *o = model_offset_of(topic, p->partition_index);
            o->committed = committed_of(p->error_code, p->start_offset);
            o->lag = model_known(o->committed) ? model_or_unknown(p->lag) : o->committed;
            keep_trends(o, &old);
        }
    }
}

void apply_share_offsets(struct model *draft, const struct describe_share_group_offsets_response *r,
                         int64_t now_ms)
{
    for (int32_t i = 0; i < r->groups.count; i++) {
        const struct describe_share_group_offsets_response_group *from = &r->groups.items[i];
        struct model_group *g = begin_offsets_update(draft, "DescribeShareGroupOffsets",
                                                     from->group_id, from->error_code, now_ms);
        if (g != NULL && admit_offsets(draft, g,
                                       group_update_estimate(
                                           &wire_describe_share_group_offsets_response, r, i))) {
            read_share_offsets(draft, g, from);
            group_update_merge(draft, g);
        }
    }
}

static void read_commit(struct model_offset *o,
                        const struct describe_statistics_response_offset *from,
                        const struct describe_statistics_response *r, int64_t now_ms)
{
    int64_t committed = committed_of(KAFKA_NONE, from->committed_offset);
    o->backlog = committed == o->committed ? o->backlog : NULL;
    o->committed = committed;
    /* The commit's age is applied to the console's clock, which may differ from the broker's. */
    bool has_time = from->commit_time_ms > 0 && from->commit_time_ms <= r->now_ms &&
                    r->now_ms - from->commit_time_ms < now_ms;
    o->commit_ms = has_time ? now_ms - (r->now_ms - from->commit_time_ms) : MODEL_UNKNOWN;
    o->commit_interval_ms = MAX(from->commit_interval_ms, 0);
    o->unchanged_ms = MAX(from->unchanged_ms, 0);
    o->is_mirrored = from->is_mirrored;
}

/* Updates the offsets in place. Returns false if the group lacks an entry for one of them. */
static bool update_commits(struct model *draft, const struct model_group *g,
                           const struct describe_statistics_response_group *from,
                           const struct describe_statistics_response *r, int64_t now_ms)
{
    bool complete = true;
    FOR_EACH_ITEM(t, from->topics) {
        const char *topic = group_update_topic(draft, t->name);
        for (int32_t j = 0; topic != NULL && j < t->offsets.count; j++) {
            struct model_offset *o =
                model_find_offset(g, g->offset_count, topic, t->offsets.items[j].partition);
            if (o != NULL) {
                read_commit(o, &t->offsets.items[j], r, now_ms);
            }
            complete = complete && o != NULL;
        }
    }
    return complete;
}

/* Adds the offsets that the group lacks. With has_all_offsets, drops those that are not listed. */
static void replace_commits(struct model *draft, struct model_group *g,
                            const struct describe_statistics_response_group *from,
                            const struct describe_statistics_response *r, int64_t now_ms)
{
    const struct model_group old = *g;
    int kept = from->has_all_offsets ? 0 : old.offset_count;
    size_t count = (size_t)kept + COUNT_NESTED(from->topics, offsets);
    if (!admit_offsets(draft, g, count * GROUP_PARTITION_BYTES)) {
        return;
    }
    DRAFT_RESERVE(draft, g->offsets, kept, count + 1);
    g->offset_count = kept;
    FOR_EACH_ITEM(t, from->topics) {
        const char *topic = group_update_topic(draft, t->name);
        for (int32_t j = 0; topic != NULL && j < t->offsets.count; j++) {
            int32_t partition = t->offsets.items[j].partition;
            const struct model_offset *known =
                model_find_offset(&old, old.offset_count, topic, partition);
            if (known == NULL || from->has_all_offsets) {
                struct model_offset *o = &g->offsets[g->offset_count++];
                *o = known != NULL ? *known : model_offset_of(topic, partition);
                read_commit(o, &t->offsets.items[j], r, now_ms);
            }
        }
    }
    g->offsets_state = from->has_all_offsets ? MODEL_READ : g->offsets_state;
    group_update_merge(draft, g);
}

static void add_reported_groups(struct model *draft, const struct describe_statistics_response *r)
{
    const struct model old = *draft;
    int count = old.group_count;
    FOR_EACH_ITEM(from, r->groups) {
        if (from->error_code == KAFKA_GROUP_ID_NOT_FOUND || !is_listed(from->group_id) ||
            group_named(&old, from->group_id) != NULL) {
            continue;
        }
        if (count == old.group_count) {
            model_set_groups(draft, old.group_count + r->groups.count);
            for (int j = 0; j < old.group_count; j++) {
                draft->groups[j] = old.groups[j];
            }
        }
        draft->groups[count++].group = wire_str_dup(&draft->arena, from->group_id);
    }
    draft->group_count = count;
    if (count > old.group_count) {
        model_sort(draft);
    }
}

void apply_group_statistics(struct model *draft, int32_t broker,
                            const struct describe_statistics_response *r, int64_t now_ms)
{
    add_reported_groups(draft, r);
    FOR_EACH_ITEM(from, r->groups) {
        struct model_group *g = group_named(draft, from->group_id);
        if (g == NULL) {
            continue;
        }
        if (from->error_code == KAFKA_GROUP_ID_NOT_FOUND) {
            g->reporter = MODEL_NO_BROKER;
            continue;
        }
        g->members_changed = g->members_changed || g->reporter != broker ||
                             g->membership_version != from->membership_version ||
                             from->error_code != KAFKA_NONE;
        if (g->reporter != broker || from->error_code != KAFKA_NONE) {
            reported_activity_forget(g);
        }
        g->offsets_unconfirmed &= g->reporter == broker; /* 0.13.0 would never clear the mark. */
        g->membership_version = from->membership_version;
        g->offsets_partition = from->offsets_partition;
        g->reporter = g->coordinator = broker;
        g->state = text_or_null(&draft->arena, from->state);
        g->type = text_or_null(&draft->arena, from->group_type);
        if (from->activity != NULL) {
            reported_activity_apply(draft, g, from->activity, now_ms);
        }
        if (from->error_code == KAFKA_NONE && !group_type_of(g)->has_share_state &&
            (from->has_all_offsets || !update_commits(draft, g, from, r, now_ms))) {
            replace_commits(draft, g, from, r, now_ms);
        }
    }
}

void apply_group_error(struct model *draft, const char *group, const char *why)
{
    struct model_group *g = model_find_group(draft, group);
    if (g != NULL) {
        g->error = arena_printf(&draft->arena, "group %s: %s", group, why);
        g->members_state = g->members_state == MODEL_UNREAD ? MODEL_FAILED : g->members_state;
        g->offsets_state = g->offsets_state == MODEL_UNREAD ? MODEL_FAILED : g->offsets_state;
    }
}
