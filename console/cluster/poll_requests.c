/* Builds the Kafka requests with which the console polls the cluster, and handles their responses.
 * poller.h describes the order in which they are sent. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "console/model/clock.h"
#include "console/cluster/poller_internal.h"
#include "common/wire/acl_operations.h"

enum { GROUPS_PER_REQUEST = 100 };
/* Special values of the ReplicaId field in a ListOffsets request. */
enum { CONSUMER_REPLICA_ID = -1, DEBUGGING_REPLICA_ID = -2 };
/* Special values of the Timestamp field in a ListOffsets request. */
enum { LATEST_TIMESTAMP = -1, EARLIEST_TIMESTAMP = -2 };
enum { READ_COMMITTED = 1 }; /* A value of the IsolationLevel field in a ListOffsets request. */

/* Handles the response that begins each poll: Metadata from a broker, or DescribeCluster from a
 * controller. */
static void on_metadata(struct call *c, const void *response)
{
    struct poll *p = c->poll;
    if (!poll_call_is_current(c)) {
        return; /* Ignore a late response, which could overwrite newer metadata. */
    }
    mem_free(p->part_errors[MODEL_CLUSTER]);
    p->part_errors[MODEL_CLUSTER] = NULL;
    p->round_error[0] = '\0';
    if (c->api->key == WIRE_METADATA) {
        apply_metadata(p->draft, response, clock_ms());
    } else {
        apply_controllers(p->draft, response, clock_ms());
    }
}

static void on_cluster(struct call *c, const void *response)
{
    const struct describe_cluster_response *r = response;
    int32_t allowed = r->cluster_authorized_operations; /* Negative if it is not reported. */
    c->poll->draft->security.restricted =
        allowed >= 0 && (~allowed & KAFKA_CLUSTER_OPERATIONS) != 0;
    apply_fenced_brokers(c->poll->draft, r);
}

void poll_request_controllers(struct poll *p)
{
    enum { CONTROLLERS = 2 };
    struct call *c =
        poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_CLUSTER, MODEL_CLUSTER, on_metadata);
    struct describe_cluster_request *r = c->request;
    r->endpoint_type = CONTROLLERS;
    poll_call_send(c, 1);
}

static void request_cluster(struct poll *p)
{
    int32_t active;
    if (admin_client_uses_controllers(p->client, &active)) {
        poll_request_controllers(p);
        return;
    }
    struct call *c = poll_call_new(p, ANY_BROKER, WIRE_METADATA, MODEL_CLUSTER, on_metadata);
    struct metadata_request *m = c->request;
    m->topics.count = -1; /* A null array requests all topics. */
    m->allow_auto_topic_creation = false;
    poll_call_send(c, 7);
}

/* DescribeCluster lists fenced brokers only from v2 (KIP-1073). */
static void request_fenced(struct poll *p)
{
    struct call *c = poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_CLUSTER, MODEL_CLUSTER, on_cluster);
    struct describe_cluster_request *r = c->request;
    r->include_fenced_brokers = true;
    r->include_cluster_authorized_operations = true;
    c->optional = true;
    poll_call_send(c, 2);
}

static void on_offsets(struct call *c, const void *response)
{
    apply_list_offsets(c->poll->draft, c->kind, c->broker, response, clock_ms());
}

static void request_offsets(struct poll *p, const struct list_offsets_builder *b,
                            enum offset_kind kind)
{
    for (size_t i = 0; i < b->count; i++) {
        const struct model_broker *broker = model_find_broker(p->draft, b->requests[i].broker);
        if (broker == NULL || !broker->alive || poll_has_overdue_call(p, broker->id)) {
            /* Skip an unavailable broker; the offsets last read from it stay on display. */
            continue;
        }
        struct call *c = poll_call_new(p, broker->id, WIRE_LIST_OFFSETS, MODEL_OFFSETS, on_offsets);
        c->kind = kind;
        int32_t replica_id =
            kind == OFFSET_REPLICA_END ? DEBUGGING_REPLICA_ID : CONSUMER_REPLICA_ID;
        int64_t at = kind == OFFSET_LOG_START ? EARLIEST_TIMESTAMP : LATEST_TIMESTAMP;
        struct list_offsets_request *r = list_offsets_build(b, i, replica_id, at, &c->arena);
        r->isolation_level = kind == OFFSET_STABLE ? READ_COMMITTED : 0;
        c->request = r;
        poll_call_send(c, kind == OFFSET_STABLE ? 2 : 1);
    }
}

static void on_offsets_for_time(struct call *c, const void *response)
{
    apply_offsets_for_time(c->poll->draft, c->at_ms, response);
}

/* Sends ListOffsets by timestamp if the user is resetting a group's offsets to a point in time
 * (scope.at_ms). */
static void request_offsets_for_time(struct poll *p, const struct list_offsets_builder *b)
{
    for (size_t i = 0; p->scope.at_ms != 0 && i < b->count; i++) {
        struct call *c = poll_call_new(p, b->requests[i].broker, WIRE_LIST_OFFSETS, MODEL_OFFSETS,
                                       on_offsets_for_time);
        c->at_ms = p->scope.at_ms;
        c->request = list_offsets_build(b, i, CONSUMER_REPLICA_ID, c->at_ms, &c->arena);
        poll_call_send(c, 1);
    }
}

static int by_name(const void *a, const void *b)
{
    const struct poll_name *x = a;
    const struct poll_name *y = b;
    int names = strcmp(x->name, y->name);
    return names != 0 ? names : (x->number > y->number) - (x->number < y->number);
}

static void add_replicas(struct list_offsets_builder *b, const struct model_partition *part,
                         bool leaders)
{
    for (int i = 0; i < part->replica_count; i++) {
        if ((part->replicas[i].broker == part->leader) == leaders) {
            list_offsets_builder_add(b, part->replicas[i].broker, part->topic->name,
                                     part->partition);
        }
    }
}

/* Adds the partitions being polled to ListOffsets requests for their leaders if `leaders` is true,
 * and for their followers otherwise. */
static void collect_replicas(struct poll *p, struct list_offsets_builder *b, bool leaders)
{
    if (p->scope.everything) {
        for (int i = 0; i < p->draft->topic_count; i++) {
            for (int j = 0; j < p->draft->topics[i].partition_count; j++) {
                add_replicas(b, &p->draft->topics[i].partitions[j], leaders);
            }
        }
        return;
    }
    if (p->scope.partition_count > 1) {
        qsort(p->scope.partitions, (size_t)p->scope.partition_count, sizeof *p->scope.partitions,
              by_name);
    }
    for (int i = 0; i < p->scope.partition_count; i++) {
        const struct poll_name *n = &p->scope.partitions[i];
        if (i > 0 && by_name(n, n - 1) == 0) {
            continue;
        }
        const struct model_partition *part =
            model_find_partition(p->draft, n->name, (int32_t)n->number);
        if (part != NULL) {
            add_replicas(b, part, leaders);
        }
    }
}

static void request_followers(struct poll *p)
{
    struct list_offsets_builder b = {0};
    collect_replicas(p, &b, false);
    request_offsets(p, &b, OFFSET_REPLICA_END);
    list_offsets_builder_free(&b);
}

/* Returns true if the UI has requested data for this partition. collect_replicas() must run first,
 * because it sorts the list for this binary search. */
static bool partition_in_scope(const struct poll *p, const struct model_partition *part)
{
    union {
        const char *borrowed;
        char *name; /* Drops const for the search key, which is never modified. */
    } u = {.borrowed = part->topic->name};
    struct poll_name key = {u.name, part->partition};
    return p->scope.partition_count > 0 &&
           bsearch(&key, p->scope.partitions, (size_t)p->scope.partition_count, sizeof key,
                   by_name) != NULL;
}

/* Requests high watermarks for partitions that are not on screen. Each poll covers the next
 * POLL_ROTATION_PARTITIONS of them, round-robin. */
static void request_background_offsets(struct poll *p)
{
    struct list_offsets_builder b = {0};
    struct list_offsets_builder unsized = {0};
    size_t total = (size_t)poll_partition_count(p);
    size_t at = 0;
    size_t from = p->partition_cursor < total ? p->partition_cursor : 0;
    size_t to = from + POLL_ROTATION_PARTITIONS;
    for (int i = 0; i < p->draft->topic_count; i++) {
        const struct model_topic *t = &p->draft->topics[i];
        for (int j = 0; j < t->partition_count; j++, at++) {
            if (at >= from && at < to && !partition_in_scope(p, &t->partitions[j])) {
                add_replicas(&b, &t->partitions[j], true);
                /* The first estimate of a partition's record size needs its log start offset. */
                if (t->partitions[j].rate_milli > 0 &&
                    t->partitions[j].log_start_offset == MODEL_UNKNOWN) {
                    add_replicas(&unsized, &t->partitions[j], true);
                }
            }
        }
    }
    p->partition_cursor = to < total ? to : 0;
    request_offsets(p, &unsized, OFFSET_LOG_START);
    list_offsets_builder_free(&unsized);
    request_offsets(p, &b, OFFSET_HIGH_WATERMARK);
    list_offsets_builder_free(&b);
}

static void request_leaders(struct poll *p)
{
    struct list_offsets_builder b = {0};
    collect_replicas(p, &b, true);
    request_offsets(p, &b, OFFSET_REPLICA_END);
    request_offsets(p, &b, OFFSET_HIGH_WATERMARK);
    request_offsets(p, &b, OFFSET_STABLE);
    request_offsets(p, &b, OFFSET_LOG_START);
    list_offsets_builder_free(&b);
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
        *MEM_PUSH(p->listed, p->listed_count, p->listed_capacity) = c->broker;
    } else {
        apply_part_status(p->draft, MODEL_GROUPS, "ListGroups", r->error_code, clock_ms());
        poll_keep_error(c);
    }
}

static void request_listings(struct poll *p)
{
    for (int i = 0; i < p->draft->broker_count; i++) {
        int32_t id = p->draft->brokers[i].id;
        if (p->draft->brokers[i].alive && !poll_has_overdue_call(p, id)) {
            struct call *c = poll_call_new(p, id, WIRE_LIST_GROUPS, MODEL_GROUPS, on_listing);

            poll_call_send(c, 0);
        }
    }
}

static bool has_listed(void *ctx, int32_t broker)
{
    const struct poll *p = ctx;
    const struct model_broker *b = model_find_broker(p->draft, broker);
    for (size_t i = 0; i < p->listed_count; i++) {
        if (p->listed[i] == broker) {
            return true;
        }
    }
    /* Do not expect a ListGroups response from a broker that has left the cluster. */
    return b == NULL;
}

/* Reports that the group list may be incomplete because a broker did not respond or a
 * __consumer_offsets partition is offline. */
static void check_listing_complete(struct poll *p)
{
    const struct model_topic *t = model_find_topic(p->draft, "__consumer_offsets");
    char text[96] = "";
    for (int i = 0; t != NULL && i < t->partition_count && text[0] == '\0'; i++) {
        if (t->partitions[i].leader == MODEL_NO_BROKER) {
            snprintf(text, sizeof text, "ListGroups: %s-%d is offline; its groups are unavailable",
                     t->name, (int)t->partitions[i].partition);
        }
    }
    for (int i = 0; i < p->draft->broker_count && text[0] == '\0'; i++) {
        const struct model_broker *b = &p->draft->brokers[i];
        if (b->alive && !has_listed(p, b->id)) {
            snprintf(text, sizeof text, "ListGroups, broker %d: request timed out", (int)b->id);
        }
    }
    if (text[0] != '\0' && p->part_errors[MODEL_GROUPS] == NULL) {
        p->part_errors[MODEL_GROUPS] = mem_strdup(text);
    }
}

static void on_members(struct call *c, const void *response)
{
    apply_classic_groups(c->poll->draft, response, clock_ms());
    apply_part_status(c->poll->draft, MODEL_MEMBERS, "DescribeGroups", KAFKA_NONE, clock_ms());
}

static void on_consumers(struct call *c, const void *response)
{
    apply_consumer_groups(c->poll->draft, response, clock_ms());
    apply_part_status(c->poll->draft, MODEL_MEMBERS, "ConsumerGroupDescribe", KAFKA_NONE,
                      clock_ms());
}

static void on_committed(struct call *c, const void *response)
{
    apply_committed_offsets(c->poll->draft, response, clock_ms());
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

static void send_members(struct poll *p, int32_t broker, const struct names *names)
{
    struct call *c = poll_call_new(p, broker, WIRE_DESCRIBE_GROUPS, MODEL_MEMBERS, on_members);
    struct describe_groups_request *r = c->request;
    r->groups.items = copy_names(c, names);
    r->groups.count = names->count;
    poll_call_send(c, 0);
}

static void send_consumers(struct poll *p, int32_t broker, const struct names *names)
{
    struct call *c =
        poll_call_new(p, broker, WIRE_CONSUMER_GROUP_DESCRIBE, MODEL_MEMBERS, on_consumers);
    struct consumer_group_describe_request *r = c->request;
    r->group_ids.items = copy_names(c, names);
    r->group_ids.count = names->count;
    poll_call_send(c, 0);
}

static void send_committed(struct poll *p, int32_t broker, const struct names *names)
{
    struct call *c = poll_call_new(p, broker, WIRE_OFFSET_FETCH, MODEL_MEMBERS, on_committed);
    struct offset_fetch_request *r = c->request;
    const struct wire_str *texts = copy_names(c, names);
    r->groups.items = arena_array(&c->arena, (size_t)names->count, sizeof *r->groups.items);
    r->groups.count = names->count;
    for (int i = 0; i < names->count; i++) {
        r->groups.items[i].group_id = texts[i];
        r->groups.items[i].member_id = WIRE_STR_NULL;
        r->groups.items[i].member_epoch = -1;
        r->groups.items[i].topics.count = -1; /* A null array requests all committed offsets. */
    }
    poll_call_send(c, 8);
}

static void on_share_members(struct call *c, const void *response)
{
    apply_share_groups(c->poll->draft, response, clock_ms());
    apply_part_status(c->poll->draft, MODEL_MEMBERS, "ShareGroupDescribe", KAFKA_NONE, clock_ms());
}

static void on_share_offsets(struct call *c, const void *response)
{
    apply_share_offsets(c->poll->draft, response, clock_ms());
}

static void send_share_groups(struct poll *p, int32_t broker, const struct names *names)
{
    struct call *c =
        poll_call_new(p, broker, WIRE_SHARE_GROUP_DESCRIBE, MODEL_MEMBERS, on_share_members);
    struct share_group_describe_request *members = c->request;
    members->group_ids.items = copy_names(c, names);
    members->group_ids.count = names->count;
    poll_call_send(c, 1);

    c = poll_call_new(p, broker, WIRE_DESCRIBE_SHARE_GROUP_OFFSETS, MODEL_MEMBERS,
                      on_share_offsets);
    struct describe_share_group_offsets_request *offsets = c->request;
    const struct wire_str *ids = copy_names(c, names);
    offsets->groups.items =
        arena_array(&c->arena, (size_t)names->count, sizeof *offsets->groups.items);
    offsets->groups.count = names->count;
    for (int i = 0; i < names->count; i++) {
        offsets->groups.items[i].group_id = ids[i];
        offsets->groups.items[i].topics.count = -1; /* A null array requests all partitions. */
    }
    poll_call_send(c, 0);
}

static void rotate_groups(struct poll *p)
{
    size_t count = (size_t)p->draft->group_count;
    p->group_cursor = p->group_cursor_end < count ? p->group_cursor_end : 0;
    size_t share = (count + POLL_ROTATION_ROUNDS - 1) / POLL_ROTATION_ROUNDS;
    p->group_cursor_end =
        p->group_cursor + (share > POLL_ROTATION_MIN_GROUPS ? share : POLL_ROTATION_MIN_GROUPS);
}

/* Returns true if this poll should refresh the consumer group. Groups on screen are refreshed in
 * every poll, and the others take turns. */
static bool group_is_due(const struct poll *p, const struct model_group *g)
{
    size_t place = (size_t)(g - p->draft->groups);
    if (p->scope.everything || (place >= p->group_cursor && place < p->group_cursor_end)) {
        return true;
    }
    for (int i = 0; i < p->scope.group_count; i++) {
        if (strcmp(p->scope.groups[i].name, g->group) == 0) {
            return true;
        }
    }
    return false;
}

static void send_names(struct poll *p, int32_t broker, struct names *all,
                       void (*send)(struct poll *p, int32_t broker, const struct names *names))
{
    if (all->count > 0) {
        send(p, broker, all);
    }
    all->count = 0;
}

/* Requests members and committed offsets from one coordinator. Classic, KIP-848 and share groups
 * each have their own API. */
static void request_from_coordinator(struct poll *p, int32_t broker)
{
    struct names all = {.count = 0};
    struct names classic = {.count = 0};
    struct names consumers = {.count = 0};
    struct names shares = {.count = 0};
    for (int i = 0; i < p->draft->group_count; i++) {
        const struct model_group *g = &p->draft->groups[i];
        bool due = g->coordinator == broker && group_is_due(p, g);
        if (due && model_group_is_share(g)) {
            shares.items[shares.count++] = g->group;
        } else if (due) {
            struct names *batch = model_group_is_consumer(g) ? &consumers : &classic;
            batch->items[batch->count++] = g->group;
            all.items[all.count++] = g->group;
        }
        if (all.count + shares.count == GROUPS_PER_REQUEST || i + 1 == p->draft->group_count) {
            send_names(p, broker, &classic, send_members);
            send_names(p, broker, &consumers, send_consumers);
            send_names(p, broker, &all, send_committed);
            send_names(p, broker, &shares, send_share_groups);
        }
    }
}

static void request_groups(struct poll *p)
{
    for (int i = 0; i < p->draft->broker_count; i++) {
        if (p->draft->brokers[i].alive && !poll_has_overdue_call(p, p->draft->brokers[i].id)) {
            request_from_coordinator(p, p->draft->brokers[i].id);
        }
    }
}

/* Requests the offsets of each partition that the polled groups consume: the high watermark for
 * lag, and the log start offset as the lower bound for an offset reset. */
static void request_group_ends(struct poll *p)
{
    struct poll_name *names = NULL;
    size_t count = 0;
    size_t capacity = 0;
    struct list_offsets_builder b = {0};
    for (int i = 0; i < p->draft->group_count; i++) {
        const struct model_group *g = &p->draft->groups[i];
        for (int j = 0; group_is_due(p, g) && j < g->offset_count; j++) {
            const struct model_partition *part =
                model_find_partition(p->draft, g->offsets[j].topic, g->offsets[j].partition);
            if (part != NULL && part->leader != MODEL_NO_BROKER) {
                struct poll_name *n = MEM_PUSH(names, count, capacity);
                *n = (struct poll_name){mem_strdup(part->topic->name), part->partition};
            }
        }
    }
    if (count > 1) {
        qsort(names, count, sizeof *names, by_name);
    }
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || by_name(&names[i], &names[i - 1]) != 0) {
            const struct model_partition *part =
                model_find_partition(p->draft, names[i].name, (int32_t)names[i].number);
            list_offsets_builder_add(&b, part->leader, part->topic->name, part->partition);
        }
    }
    request_offsets(p, &b, OFFSET_LOG_START);
    request_offsets_for_time(p, &b);
    /* In this order, only an open transaction leaves the last stable offset the lower of the two.
     */
    request_offsets(p, &b, OFFSET_HIGH_WATERMARK);
    request_offsets(p, &b, OFFSET_STABLE);
    list_offsets_builder_free(&b);
    for (size_t i = 0; i < count; i++) {
        mem_free(names[i].name);
    }
    mem_free(names);
}

static void begin_followers(struct poll *p)
{
    int32_t active;
    if (poll_part_in_scope(p, MODEL_CLUSTER) &&
        !admin_client_uses_controllers(p->client, &active)) {
        request_fenced(p);
    }
    poll_request_from_controller(p);
    poll_request_security(p);
    if (poll_part_in_scope(p, MODEL_OFFSETS)) {
        request_followers(p);
        poll_request_eligible(p);
    }
    if (poll_part_in_scope(p, MODEL_CONFIGS)) {
        poll_request_configs(p);
    }
    if (poll_part_in_scope(p, MODEL_SETTINGS)) {
        poll_request_settings(p);
    }
    if (poll_part_in_scope(p, MODEL_LOG_DIRS)) {
        poll_request_log_dirs(p);
        poll_request_reassignment_sizes(p);
    }
    if (poll_part_in_scope(p, MODEL_GROUPS)) {
        request_listings(p);
    }
}

static void begin_leaders(struct poll *p)
{
    if (poll_part_in_scope(p, MODEL_GROUPS) && p->listed_count > 0) {
        apply_group_listing(p->draft, &p->listing, has_listed, p, clock_ms());
    }
    if (poll_part_in_scope(p, MODEL_GROUPS)) {
        check_listing_complete(p);
    }
    if (poll_part_in_scope(p, MODEL_OFFSETS)) {
        request_leaders(p);
    }
    if (poll_part_in_scope(p, MODEL_OFFSETS) && !p->scope.everything) {
        request_background_offsets(p);
    }
    if (poll_part_in_scope(p, MODEL_MEMBERS)) {
        p->groups_sent_ms = clock_ms();
        rotate_groups(p);
        request_groups(p);
    }
}

void poll_stage_begin(struct poll *p, enum stage stage)
{
    switch (stage) {
    case STAGE_CLUSTER:
        request_cluster(p);
        break;
    case STAGE_FOLLOWERS:
        begin_followers(p);
        break;
    case STAGE_LEADERS:
        begin_leaders(p);
        break;
    case STAGE_GROUP_ENDS:
        if (poll_part_in_scope(p, MODEL_MEMBERS)) {
            request_group_ends(p);
        }
        break;
    case STAGE_BACKLOGS:
        if (poll_part_in_scope(p, MODEL_MEMBERS)) {
            poll_request_backlogs(p);
        }
        break;
    case STAGE_IDLE:
    case STAGE_COUNT:
        UNREACHABLE("invalid poll stage");
    }
    poll_request_transactions(p, stage);
}
