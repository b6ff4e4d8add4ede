/* Polls the list of groups, their members and their committed offsets with Kafka's APIs.
 *
 * Happy path: a poll lists the groups, and reads those on screen and a share of the others. A group
 * that its coordinator reports with DescribeStatistics is read only when its members have changed.
 * Failure modes: the groups of a broker that does not respond keep their last values. A coordinator
 * that cannot confirm its leadership returns the offsets with a mark. A broker before Kafka 3.0
 * needs one OffsetFetch for each group, so fewer of its groups get a turn in each poll. */

#include "common/wire/kafka_error.h"
#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/share_group_describe.h"
#include "common/wire/messages/streams_group_describe.h"
#include "common/wire/statistics.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/health/group_restore.h"
#include "console/core/poller/poll_rotation.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/snapshot/groups/group_type.h"

enum { GROUPS_PER_REQUEST = 100 };
/* In the units of poll_budget(), a group costs one fifth of a partition for each committed offset,
 * and two partitions for its members. */
enum { OFFSETS_PER_PARTITION = 5, MEMBERS_COST = 2 };
/* The versions of OffsetFetch that return all offsets of one group, and of several (KIP-709). */
enum { FIRST_FETCH_OF_ALL_TOPICS = 2, FIRST_FETCH_OF_MANY_GROUPS = 8 };
/* Requests for single groups may use this share of a broker's POLL_MAX_REQUESTS_PER_S. */
enum { SINGLE_FETCHES_PER_S = POLL_MAX_REQUESTS_PER_S / 2 };

static bool needs_single_fetches(const struct poll *p, int32_t broker)
{
    int16_t version = admin_client_max_version(p->client, broker, WIRE_OFFSET_FETCH);
    return version >= 0 && version < FIRST_FETCH_OF_MANY_GROUPS;
}

/* Returns an OffsetFetch for all offsets of one group, in a version that has no list of groups.
 *
 * Kafka 2.8, Redpanda 24.3 and MSK Serverless have only such versions. With more than about 40
 * groups, those that are not on screen are then refreshed in turns. */
static struct call *new_single_fetch(struct poll *p, int32_t broker, const char *group,
                                     void (*handler)(struct call *c, const void *response))
{
    struct call *c = poll_call_new(p, broker, WIRE_OFFSET_FETCH, MODEL_MEMBERS, handler);
    struct offset_fetch_request *r = c->request;
    const char **groups = arena_array(&c->arena, 2, sizeof *groups);
    groups[0] = arena_strdup(&c->arena, group);
    c->groups = groups;
    c->max_version = FIRST_FETCH_OF_MANY_GROUPS - 1;
    r->group_id = wire_str(groups[0]);
    r->topics.count = -1; /* A null array requests all committed offsets. */
    return c;
}

static void on_unlisted_group(struct call *c, const void *response)
{
    const struct offset_fetch_response *r = response;
    struct list_groups_response_group group = {.group_id = wire_str(c->groups[0])};
    if (poll_call_is_current(c) && r->error_code == KAFKA_NONE && r->topics.count > 0) {
        group_listing_add(&c->poll->listing, c->broker,
                          &(struct list_groups_response){.groups = {&group, 1}});
    }
}

/* Azure Event Hubs lists a group only while it has members, but keeps its offsets. It appears as a
 * single broker without an offsets topic, which is then asked for the groups that the user names.
 */
static void find_unlisted_groups(struct poll *p, int32_t broker,
                                 const struct list_groups_response *listed)
{
    if (p->draft->broker_count != 1 || model_find_topic(p->draft, "__consumer_offsets") != NULL ||
        admin_client_max_version(p->client, broker, WIRE_DESCRIBE_STATISTICS) >= 0) {
        return;
    }
    FOR_EACH(named, p->scope.groups, p->scope.group_count) {
        if (!ARRAY_ANY(g, listed->groups.items, listed->groups.count,
                       wire_str_is(g->group_id, named->name))) {
            struct call *c = new_single_fetch(p, broker, named->name, on_unlisted_group);
            c->optional = true;
            poll_call_send(c, FIRST_FETCH_OF_ALL_TOPICS);
        }
    }
}

static void on_listing(struct call *c, const void *response)
{
    const struct list_groups_response *r = response;
    struct poll *p = c->poll;
    if (!poll_call_is_current(c)) {
        return; /* Ignore a ListGroups response that arrives after the group list has been built. */
    }
    if (r->error_code == KAFKA_NONE) {
        group_listing_add(&p->listing, c->broker, r);
        *ARENA_PUSH(&p->round_arena, p->listed, p->listed_count) = c->broker;
        find_unlisted_groups(p, c->broker, r);
    } else {
        apply_part_status(p->draft, MODEL_GROUPS, "ListGroups", r->error_code, clock_ms());
        poll_keep_error(c);
    }
}

/* Returns true if DescribeStatistics has shown in this poll that the list of groups is complete. */
static bool listing_is_current(const struct poll *p)
{
    return p->statistics.groups_confirmed && !p->is_refresh &&
           p->round_began_ms - p->groups_listed_ms < POLL_LISTING_EVERY_MS &&
           p->draft->parts[MODEL_GROUPS].state == MODEL_READ &&
           ARRAY_ALL(g, p->draft->groups, p->draft->group_count, g->reporter == g->coordinator);
}

void poll_request_group_list(struct poll *p)
{
    if (listing_is_current(p)) {
        apply_part_status(p->draft, MODEL_GROUPS, "", KAFKA_NONE, clock_ms());
        return;
    }
    p->groups_listed_ms = p->round_began_ms;
    p->listing_round = p->round;
    FOR_EACH(b, p->draft->brokers, p->draft->broker_count) {
        if (poll_can_call(p, b->id)) {
            poll_call_send(poll_call_new(p, b->id, WIRE_LIST_GROUPS, MODEL_GROUPS, on_listing), 0);
        }
    }
}

static bool has_listed(void *ctx, int32_t broker)
{
    const struct poll *p = ctx;
    const struct model_broker *b = model_find_broker(p->draft, broker);
    /* Do not expect a ListGroups response from a broker that has left the cluster. */
    return b == NULL || ARRAY_CONTAINS(p->listed, p->listed_count, broker);
}

/* Reports that the group list may be incomplete because a broker did not respond or a
 * __consumer_offsets partition is offline. */
static void check_listing_complete(struct poll *p)
{
    const struct model_topic *t = model_find_topic(p->draft, "__consumer_offsets");
    for (int i = 0; t != NULL && i < t->partition_count; i++) {
        if (t->partitions[i].leader == MODEL_NO_BROKER) {
            poll_note_failure(
                p, MODEL_GROUPS,
                TEXT_FORMAT("ListGroups: %s-%d is offline; its groups are unavailable", t->name,
                            (int)t->partitions[i].partition));
        }
    }
    FOR_EACH(b, p->draft->brokers, p->draft->broker_count) {
        if (p->listing_round == p->round && b->alive && !has_listed(p, b->id)) {
            poll_note_failure(p, MODEL_GROUPS,
                              TEXT_FORMAT("ListGroups, broker %d: request timed out", (int)b->id));
        }
    }
}

static void on_members(struct call *c, const void *response)
{
    struct model *m = c->poll->draft;
    if (c->api->key == WIRE_DESCRIBE_GROUPS) {
        apply_classic_groups(m, response, clock_ms());
    } else if (c->api->key == WIRE_CONSUMER_GROUP_DESCRIBE) {
        apply_consumer_groups(m, response, clock_ms());
    } else if (c->api->key == WIRE_SHARE_GROUP_DESCRIBE) {
        apply_share_groups(m, response, clock_ms());
    } else {
        apply_streams_groups(m, response, clock_ms());
    }
    apply_part_status(m, MODEL_MEMBERS, c->api->name, KAFKA_NONE, clock_ms());
}

static void on_committed(struct call *c, const void *response)
{
    apply_committed_offsets(c->poll->draft, response, clock_ms());
}

static void on_single_committed(struct call *c, const void *response)
{
    const struct offset_fetch_response *r = response;
    struct offset_fetch_response_group group = {.group_id = wire_str(c->groups[0]),
                                                .error_code = r->error_code};
    FOR_EACH_ITEM(from, r->topics) {
        struct offset_fetch_response_group_topic *to = PUSH_ITEM(&c->arena, group.topics);
        to->name = from->name;
        FOR_EACH_ITEM(in, from->partitions) {
            *PUSH_ITEM(&c->arena, to->partitions) = (struct offset_fetch_response_group_partition){
                .partition_index = in->partition_index,
                .committed_offset = in->committed_offset,
                .error_code = in->error_code};
        }
    }
    on_committed(c, &(struct offset_fetch_response){.groups = {&group, 1}});
}

struct names {
    const char *items[GROUPS_PER_REQUEST];
    int count;
};

/* Returns a copy of the group ids for use in a request. They are also saved in c->groups, so that a
 * failure of the request can be reported for each group. */
static struct wire_str *copy_names(struct call *c, const struct names *names)
{
    const char **copy = arena_array(&c->arena, (size_t)names->count + 1, sizeof *copy);
    struct wire_str *texts = arena_array(&c->arena, (size_t)names->count + 1, sizeof *texts);
    for (int i = 0; i < names->count; i++) {
        copy[i] = arena_strdup(&c->arena, names->items[i]);
        texts[i] = wire_str(copy[i]);
    }
    c->groups = copy;
    return texts;
}

/* Each type of group has its own API for members, whose request lists the group ids. */
static void send_members(struct poll *p, int32_t broker, int type, const struct names *names)
{
    static const struct {
        int16_t key;
        size_t ids_offset;
    } apis[GROUP_TYPE_COUNT] = {
        [GROUP_CLASSIC] = {WIRE_DESCRIBE_GROUPS, offsetof(struct describe_groups_request, groups)},
        [GROUP_CONSUMER] = {WIRE_CONSUMER_GROUP_DESCRIBE,
                            offsetof(struct consumer_group_describe_request, group_ids)},
        [GROUP_SHARE] = {WIRE_SHARE_GROUP_DESCRIBE,
                         offsetof(struct share_group_describe_request, group_ids)},
        [GROUP_STREAMS] = {WIRE_STREAMS_GROUP_DESCRIBE,
                           offsetof(struct streams_group_describe_request, group_ids)}};
    struct call *c = poll_call_new(p, broker, apis[type].key, MODEL_MEMBERS, on_members);
    struct describe_groups_request ids = {.groups = {copy_names(c, names), names->count}};
    memcpy((char *)c->request + apis[type].ids_offset, &ids.groups, sizeof ids.groups);
    poll_call_send(c, type == GROUP_SHARE ? 1 : 0);
}

static void send_committed(struct poll *p, int32_t broker, const struct names *names)
{
    if (needs_single_fetches(p, broker)) {
        FOR_EACH(name, names->items, names->count) {
            poll_call_send(new_single_fetch(p, broker, *name, on_single_committed),
                           FIRST_FETCH_OF_ALL_TOPICS);
        }
        return;
    }
    struct call *c = poll_call_new(p, broker, WIRE_OFFSET_FETCH, MODEL_MEMBERS, on_committed);
    struct offset_fetch_request *r = c->request;
    const struct wire_str *texts = copy_names(c, names);
    r->confirmation = OFFSET_CONFIRMATION_OPTIONAL;
    ITEMS_NEW(&c->arena, r->groups, names->count);
    for (int i = 0; i < names->count; i++) {
        r->groups.items[i].group_id = texts[i];
        r->groups.items[i].member_id = WIRE_STR_NULL;
        r->groups.items[i].member_epoch = -1;
        r->groups.items[i].topics.count = -1; /* A null array requests all committed offsets. */
    }
    poll_call_send(c, FIRST_FETCH_OF_MANY_GROUPS);
}

static void on_share_offsets(struct call *c, const void *response)
{
    apply_share_offsets(c->poll->draft, response, clock_ms());
}

static void send_share_offsets(struct poll *p, int32_t broker, const struct names *names)
{
    struct call *c = poll_call_new(p, broker, WIRE_DESCRIBE_SHARE_GROUP_OFFSETS, MODEL_MEMBERS,
                                   on_share_offsets);
    struct describe_share_group_offsets_request *offsets = c->request;
    const struct wire_str *ids = copy_names(c, names);
    ITEMS_NEW(&c->arena, offsets->groups, names->count);
    for (int i = 0; i < names->count; i++) {
        offsets->groups.items[i].group_id = ids[i];
        offsets->groups.items[i].topics.count = -1; /* A null array requests all partitions. */
    }
    poll_call_send(c, 0);
}

bool poll_group_has_priority(const struct poll *p, const struct model_group *g)
{
    return ARRAY_ANY(group, p->scope.groups, p->scope.group_count,
                     strcmp(group->name, g->group) == 0);
}

bool poll_samples_only_named_groups(const struct poll *p)
{
    return !p->scope.everything && !poll_part_in_scope(p, MODEL_OFFSETS);
}

static uint32_t cost_of(const struct poll *p, const struct model_group *g)
{
    uint32_t cost = MEMBERS_COST + (uint32_t)g->offset_count / OFFSETS_PER_PARTITION;
    return needs_single_fetches(p, g->coordinator)
               ? MAX(cost, (uint32_t)POLL_BUDGET_PER_BROKER_S / SINGLE_FETCHES_PER_S)
               : cost;
}

/* Returns one flag for each group, which is set if this poll reads it. The caller frees them. */
static uint8_t *select_groups(struct poll *p)
{
    size_t count = (size_t)p->draft->group_count;
    uint8_t *due = mem_zalloc(count + 1);
    AUTO_FREE uint32_t *costs = mem_array(count + 1, sizeof *costs);
    for (size_t i = 0; i < count; i++) {
        const struct model_group *g = &p->draft->groups[i];
        bool needed = !model_group_is_current(g) || group_restore_needs_samples(g);
        /* The changelog offsets of tasks change while the members do not. */
        bool shows_tasks = g->topology != NULL && p->scope.group_count == 1;
        due[i] = (needed || shows_tasks) && poll_group_has_priority(p, g);
        costs[i] = needed && !poll_samples_only_named_groups(p) ? cost_of(p, g) : 0;
    }
    rotation_select(&p->group_rotation, costs, count, poll_budget(p), due, 1);
    return due;
}

struct group_batch {
    struct names of_type[GROUP_TYPE_COUNT];
    struct names committing; /* The groups that have committed offsets. */
    int count;
};

static void send_batch(struct poll *p, int32_t broker, struct group_batch *batch)
{
    for (int type = 0; type < GROUP_TYPE_COUNT; type++) {
        if (batch->of_type[type].count > 0) {
            send_members(p, broker, type, &batch->of_type[type]);
        }
    }
    if (batch->of_type[GROUP_SHARE].count > 0) {
        send_share_offsets(p, broker, &batch->of_type[GROUP_SHARE]);
    }
    if (batch->committing.count > 0) {
        send_committed(p, broker, &batch->committing);
    }
    memset(batch, 0, sizeof *batch);
}

/* Requests members and offsets from one coordinator. */
static void request_from_coordinator(struct poll *p, int32_t broker, const uint8_t *selected)
{
    struct group_batch batch = {.count = 0};
    for (int i = 0; i < p->draft->group_count; i++) {
        const struct model_group *g = &p->draft->groups[i];
        if (g->coordinator != broker || !selected[i]) {
            continue;
        }
        const struct group_type *type = group_type_of(g);
        struct names *same = &batch.of_type[type->id];
        same->items[same->count++] = g->group;
        /* An isolated coordinator reports its offsets, but refuses OffsetFetch. */
        bool is_only_reported = g->offsets_unconfirmed && g->reporter == broker;
        if (!type->has_share_state && !is_only_reported) {
            batch.committing.items[batch.committing.count++] = g->group;
        }
        if (++batch.count == GROUPS_PER_REQUEST) {
            send_batch(p, broker, &batch);
        }
    }
    send_batch(p, broker, &batch);
}

void poll_request_groups(struct poll *p)
{
    if (poll_part_in_scope(p, MODEL_GROUPS) && p->listed_count > 0) {
        apply_group_listing(p->draft, &p->listing, has_listed, p, clock_ms());
    }
    if (poll_part_in_scope(p, MODEL_GROUPS)) {
        check_listing_complete(p);
    }
    if (poll_part_in_scope(p, MODEL_MEMBERS)) {
        AUTO_FREE uint8_t *selected = select_groups(p);
        FOR_EACH(b, p->draft->brokers, p->draft->broker_count) {
            if (poll_can_call(p, b->id)) {
                request_from_coordinator(p, b->id, selected);
            }
        }
    }
}
