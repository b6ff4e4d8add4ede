/* Happy path: a read sends every broker the same query, follows the pages, and merges the answers
 * into a new result. Nothing is kept for a broker, so no restart or failure can leave a stale part.
 *
 * Failure modes: a broker that fails or is late counts as silent in that result. If no broker
 * answers, the previous result stays, with its time. */
#include "console/core/poller/poll_past.h"

#include "common/wire/statistics.h"
#include "console/base/clock.h"
#include "console/core/poller/past_reads.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/snapshot/broker_status.h"

enum {
    MAX_PAGES = 32,     /* Of all brokers, for each of them. */
    BUDGET_DIVISOR = 8, /* Of the snapshot's. */
    ALL_SERIES = (1 << ACTIVITY_SERIES_COUNT) - 1
};

static bool is_by_name(const struct describe_statistics_request_past *query)
{
    return query->topic_ids.count > 0 || query->group_ids.count > 0;
}

static struct describe_statistics_request_past
copy_query(const struct describe_statistics_request_past *from, struct arena *arena)
{
    struct describe_statistics_request_past query = {.series = from->series};
    FOR_EACH_ITEM(id, from->topic_ids) {
        *PUSH_ITEM(arena, query.topic_ids) = *id;
    }
    FOR_EACH_ITEM(name, from->group_ids) {
        *PUSH_ITEM(arena, query.group_ids) = wire_str(wire_str_dup(arena, *name));
    }
    return query;
}

static void on_page(struct call *c, const void *response);

static struct call *new_call(struct poll *p, int32_t broker, const struct past_read *read,
                             int32_t first_slot)
{
    struct call *c = poll_call_new(p, broker, WIRE_DESCRIBE_STATISTICS, MODEL_OFFSETS, on_page);
    struct describe_statistics_request *request = c->request;
    request->sections = STATISTICS_PAST;
    request->past = arena_alloc(&c->arena, sizeof *request->past);
    *request->past = copy_query(&read->query, &c->arena);
    request->past->first_slot = first_slot;
    c->optional = true;
    return c;
}

static void on_page(struct call *c, const void *response)
{
    struct poll *p = c->poll;
    const struct describe_statistics_request *request = c->request;
    const struct describe_statistics_response_past *page =
        ((const struct describe_statistics_response *)response)->past;
    struct past_read *read = is_by_name(request->past) ? &p->past->details : &p->past->overview;
    if (page == nullptr || read->merge == nullptr || c->round != read->round) {
        return;
    }
    read->bytes += page->records.size;
    if (past_merge_add(read->merge, c->broker, page, c->sent_ms, clock_ms()) &&
        page->next_slot > request->past->first_slot && poll_call_is_current(c) &&
        read->pages_left-- > 0) {
        poll_extend_stage(p);
        poll_call_send(new_call(p, c->broker, read, page->next_slot), 0);
    }
}

static void begin_read(struct poll *p, struct past_read *read,
                       const struct describe_statistics_request_past *query)
{
    past_merge_free(read->merge);
    arena_free(&read->arena);
    read->query = copy_query(query, &read->arena);
    read->merge = past_merge_new(&read->query, clock_ms(), p->draft->max_bytes / BUDGET_DIVISOR);
    read->round = p->round;
    read->began_ms = uv_now(p->loop);
    read->bytes = 0;
    read->pages_left = MAX_PAGES * p->draft->broker_count;
    FOR_EACH(b, p->draft->brokers, p->draft->broker_count) {
        if (poll_can_call(p, b->id) && !broker_status_of(b)->has_only_kafka_apis) {
            poll_call_send(new_call(p, b->id, read, 0), 0);
        }
    }
}

static bool is_due(const struct poll *p, const struct past_read *read)
{
    return read->round == 0 || p->on_demand || p->is_refresh ||
           (int64_t)(uv_now(p->loop) - read->began_ms) >= read->pause_ms;
}

static bool has_topic(const struct describe_statistics_request_past *query, const struct uuid *id)
{
    return ARRAY_ANY(known, query->topic_ids.items, query->topic_ids.count, uuid_equal(known, id));
}

static bool has_group(const struct describe_statistics_request_past *query, const char *group)
{
    return query->group_ids.count > 0 && wire_str_is(query->group_ids.items[0], group);
}

void poll_past_want_topic(struct poll *p, const struct model_topic *t)
{
    struct past_poll *past = p->past;
    if (past == nullptr || past->wanted_count == ACTIVITY_NAMES_MAX || uuid_is_zero(&t->id)) {
        return;
    }
    bool is_wanted = ARRAY_ANY(id, past->wanted, past->wanted_count, uuid_equal(id, &t->id));
    if (!is_wanted) {
        past->wanted[past->wanted_count++] = t->id;
    }
}

static void request_details(struct poll *p)
{
    struct past_poll *past = p->past;
    const char *group = p->scope.past_group;
    struct describe_statistics_request_past query = {
        .series = ALL_SERIES,
        .topic_ids = {past->wanted, past->wanted_count},
        .group_ids = {(struct wire_str[]){wire_str(group)}, group != nullptr}};
    bool has_all =
        ARRAY_ALL(id, past->wanted, past->wanted_count, has_topic(&past->details.query, id));
    has_all = has_all && (group == nullptr || has_group(&past->details.query, group));
    if (is_by_name(&query) && (!has_all || is_due(p, &past->details))) {
        begin_read(p, &past->details, &query);
    }
}

void poll_past_request(struct poll *p, enum stage stage)
{
    const struct poll_scope *scope = &p->scope;
    bool wants_overview =
        scope->past || (scope->parts & POLL_MONITORED_PARTS) == POLL_MONITORED_PARTS;
    if (scope->standard_apis ||
        (!wants_overview && scope->past_topic == nullptr && scope->past_group == nullptr)) {
        return;
    }
    p->past = p->past != nullptr ? p->past : MEM_NEW(struct past_poll);
    if (stage == STAGE_STATISTICS) {
        const struct model_topic *shown =
            scope->past_topic != nullptr ? model_find_topic(p->draft, scope->past_topic) : nullptr;
        p->past->wanted_count = 0;
        if (shown != nullptr) {
            poll_past_want_topic(p, shown);
        }
        if (wants_overview && is_due(p, &p->past->overview)) {
            struct describe_statistics_request_past query = {.series = 1
                                                                       << ACTIVITY_RECORDS_RECENT};
            begin_read(p, &p->past->overview, &query);
        }
    } else if (stage == STAGE_FOLLOWERS) {
        request_details(p);
    }
}
