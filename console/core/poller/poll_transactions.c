/* Sends the requests of transaction_scan.h, one step in each stage of a poll.
 *
 * Every scan covers the partitions that block a group or had an open transaction, and a sweep
 * covers the others in turn. All transactional ids are listed only if MODEL_TRANSACTIONS is in
 * scope. Late responses are ignored, because the scan's conclusions depend on their order. */
#include "common/acl/acl.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_acls.h"
#include "common/wire/messages/describe_producers.h"
#include "common/wire/messages/describe_transactions.h"
#include "common/wire/messages/list_transactions.h"
#include "console/base/clock.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/list_offsets_builder.h"

enum { SWEEP_PARTITIONS = 1000, SWEEP_EVERY_MS = 5000, MAX_IDS_PER_BROKER = 1000 };

struct partition_set {
    const struct model_partition **items;
    size_t count;
    size_t capacity;
};

static void select_partition(struct partition_set *set, const struct model_partition *partition)
{
    if (partition != NULL) {
        *MEM_PUSH(set->items, set->count, set->capacity) = partition;
    }
}

static int by_position(const void *a, const void *b)
{
    const struct model_partition *x = *(const struct model_partition *const *)a;
    const struct model_partition *y = *(const struct model_partition *const *)b;
    return x->topic != y->topic ? strcmp(x->topic->name, y->topic->name) : (int)(x - y);
}

static struct call *new_call(struct poll *p, int32_t broker, int16_t api_key,
                             void (*handler)(struct call *c, const void *response))
{
    struct call *c = poll_call_new(p, broker, api_key, MODEL_TRANSACTIONS, handler);
    c->optional = !poll_part_in_scope(p, MODEL_TRANSACTIONS);
    return c;
}

static void on_producers(struct call *c, const void *response)
{
    if (poll_call_is_current(c)) {
        transaction_scan_add_producers(&c->poll->transactions.scan, response,
                                       c->stage != STAGE_LEADERS);
    }
}

static void send_producers(struct poll *p, const struct list_offsets_batch *batch)
{
    struct call *c = new_call(p, batch->broker, WIRE_DESCRIBE_PRODUCERS, on_producers);
    struct describe_producers_request *r = c->request;
    FOR_EACH_ITEM(from, batch->request.topics) {
        struct describe_producers_request_topic *to = PUSH_ITEM(&c->arena, r->topics);
        to->name = wire_str(arena_strdup(&c->arena, from->name.data));
        FOR_EACH_ITEM(partition, from->partitions) {
            *PUSH_ITEM(&c->arena, to->partition_indexes) = partition->partition_index;
        }
    }
    poll_call_send(c, 0);
}

/* Frees the set, and returns the number of distinct partitions in it. */
static int request_producers(struct poll *p, struct partition_set *set)
{
    struct list_offsets_builder by_leader = {0};
    int count = 0;
    ARRAY_SORT(set->items, set->count, by_position);
    for (size_t i = 0; i < set->count; i++) {
        const struct model_partition *part = set->items[i];
        if (i == 0 || part != set->items[i - 1]) {
            list_offsets_builder_add(&by_leader, part->leader, part->topic->name, part->partition);
            count++;
        }
    }
    FOR_EACH(batch, by_leader.requests, by_leader.count) {
        if (poll_can_call(p, batch->broker)) {
            send_producers(p, batch);
        }
    }
    list_offsets_builder_free(&by_leader);
    mem_free(set->items);
    return count;
}

/* An open transaction keeps the last stable offset below the log end. */
static bool may_have_transaction(const struct model_partition *part)
{
    const struct model_replica *leader = model_find_replica(part, part->leader);
    return !model_partition_is_reported(part) || leader == NULL ||
           part->stable_offset != leader->end_offset;
}

/* Kafka 2.8 and Event Hubs list no transactional ids. Redpanda and Confluent Cloud hide
 * __transaction_state, so hanging transactions cannot be searched for there. */
static void select_sweep(struct poll *p, struct partition_set *set)
{
    struct transaction_poll *state = &p->transactions;
    const struct model *m = p->draft;
    const struct model_topic *log = model_find_topic(m, TRANSACTION_STATE_TOPIC);
    bool due = poll_part_in_scope(p, MODEL_TRANSACTIONS) ||
               (poll_part_in_scope(p, MODEL_MEMBERS) && p->round_began_ms >= state->next_sweep_ms);
    if (log == NULL || !due) {
        return;
    }
    size_t end = p->scope.everything && p->round == 1 ? SIZE_MAX : state->cursor + SWEEP_PARTITIONS;
    size_t at = 0;
    for (int i = 0; i < m->topic_count; i++) {
        for (int j = 0; &m->topics[i] != log && j < model_active_count(&m->topics[i]); j++) {
            if (!may_have_transaction(&m->topics[i].partitions[j])) {
                continue;
            }
            if (at >= state->cursor && at < end) {
                select_partition(set, &m->topics[i].partitions[j]);
            }
            at++;
        }
    }
    state->cursor = end < at ? end : 0;
    state->next_sweep_ms = p->round_began_ms + SWEEP_EVERY_MS;
}

static void begin_scan(struct poll *p)
{
    const struct model *m = p->draft;
    struct transaction_scan *s = &p->transactions.scan;
    struct partition_set set = {0};
    select_sweep(p, &set);
    FOR_EACH_ITEM(t, m->transactions) {
        bool wanted = t->status > TRANSACTION_OWNED || poll_part_in_scope(p, MODEL_TRANSACTIONS);
        for (int j = 0; wanted && j < t->partition_count; j++) {
            select_partition(
                &set, model_find_partition(m, t->partitions[j].topic, t->partitions[j].partition));
        }
    }
    for (int i = 0; poll_part_in_scope(p, MODEL_MEMBERS) && i < m->group_count; i++) {
        FOR_EACH(o, m->groups[i].offsets, m->groups[i].offset_count) {
            if (model_at_open_transaction(o)) {
                select_partition(&set, model_find_partition(m, o->topic, o->partition));
            }
        }
    }
    s->began_ms = clock_ms();
    s->omit_idle = m->transactions.idle_omitted;
    s->unchecked = request_producers(p, &set);
}

static void on_listing(struct call *c, const void *response)
{
    const struct list_transactions_request *request = c->request;
    const struct list_transactions_response *r = response;
    struct transaction_poll *state = &c->poll->transactions;
    if (!poll_call_is_current(c)) {
        return;
    }
    state->scan.omit_idle |=
        r->transaction_states.count > MAX_IDS_PER_BROKER && !c->poll->scope.everything;
    transaction_scan_add_listing(&state->scan, c->broker, r,
                                 request->state_filters.count == 0 || !state->any_open);
    if (r->error_code != KAFKA_NONE && !c->optional) {
        apply_part_status(c->poll->draft, MODEL_TRANSACTIONS, c->api->name, r->error_code,
                          clock_ms());
        poll_keep_error(c);
    }
}

static void request_listing(struct poll *p, int32_t broker)
{
    const struct transaction_scan *s = &p->transactions.scan;
    bool shown = poll_part_in_scope(p, MODEL_TRANSACTIONS);
    p->transactions.any_open = s->count > 0;
    if (shown) {
        const struct wire_str active[] = {wire_str("Ongoing"), wire_str("PrepareCommit"),
                                          wire_str("PrepareAbort")};
        struct call *c = new_call(p, broker, WIRE_LIST_TRANSACTIONS, on_listing);
        struct list_transactions_request *r = c->request;
        r->state_filters.items = arena_dup(&c->arena, active, sizeof active);
        r->state_filters.count = s->omit_idle ? ARRAY_LENGTH(active) : 0;
        poll_call_send(c, 0);
    }
    if (s->count > 0 && (!shown || s->omit_idle)) {
        struct call *c = new_call(p, broker, WIRE_LIST_TRANSACTIONS, on_listing);
        struct list_transactions_request *r = c->request;
        FOR_EACH(producer, s->producers, s->count) {
            *PUSH_ITEM(&c->arena, r->producer_id_filters) = (*producer)->value.producer_id;
        }
        poll_call_send(c, 0);
    }
}

static void on_descriptions(struct call *c, const void *response)
{
    if (poll_call_is_current(c)) {
        transaction_scan_add_descriptions(&c->poll->transactions.scan, response);
    }
}

static void request_descriptions(struct poll *p, int32_t broker)
{
    const struct transaction_scan *s = &p->transactions.scan;
    struct call *c = NULL;
    for (size_t i = 0; i < s->count; i++) {
        const struct model_transaction *t = &s->producers[i]->value;
        if (t->coordinator == broker) {
            c = c != NULL ? c : new_call(p, broker, WIRE_DESCRIBE_TRANSACTIONS, on_descriptions);
            struct describe_transactions_request *r = c->request;
            *PUSH_ITEM(&c->arena, r->transactional_ids) =
                wire_str(arena_strdup(&c->arena, t->name));
        }
    }
    if (c != NULL) {
        poll_call_send(c, 0);
    }
}

static void on_probe(struct call *c, const void *response)
{
    const struct describe_transactions_request *request = c->request;
    const struct describe_transactions_response *r = response;
    bool allowed = r->transaction_states.count == request->transactional_ids.count &&
                   ARRAY_ALL(state, r->transaction_states.items, r->transaction_states.count,
                             !is_authorization_error(state->error_code));
    if (poll_call_is_current(c)) {
        c->poll->transactions.scan.sees_all_ids = allowed;
    }
}

/* ListTransactions silently omits the ids that the user may not describe, but DescribeTransactions
 * reports the denial. One id for each ACL pattern, and one that matches none, cover all cases. */
static void on_acls(struct call *c, const void *response)
{
    static const char unused_id[] = "\x01"
                                    "barnabas-probe";
    const struct describe_acls_response *acls = response;
    if (!poll_call_is_current(c)) {
        return;
    }
    if (acls->error_code != KAFKA_NONE) {
        c->poll->transactions.scan.sees_all_ids = acls->error_code == KAFKA_SECURITY_DISABLED;
        return;
    }
    struct call *probe = new_call(c->poll, ANY_BROKER, WIRE_DESCRIBE_TRANSACTIONS, on_probe);
    struct describe_transactions_request *r = probe->request;
    *PUSH_ITEM(&probe->arena, r->transactional_ids) = wire_str(unused_id);
    FOR_EACH_ITEM(pattern, acls->resources) {
        const char *id = arena_printf(&probe->arena, "%.*s%s", (int)pattern->resource_name.size,
                                      pattern->resource_name.data,
                                      pattern->pattern_type == ACL_PREFIXED ? unused_id : "");
        *PUSH_ITEM(&probe->arena, r->transactional_ids) = wire_str(id);
    }
    poll_call_send(probe, 0);
}

static void recheck_unowned(struct poll *p)
{
    const struct transaction_scan *s = &p->transactions.scan;
    struct partition_set set = {0};
    bool any_unlisted = false;
    for (size_t i = 0; i < s->count; i++) {
        any_unlisted = any_unlisted || s->producers[i]->value.coordinator == MODEL_NO_BROKER;
        FOR_EACH(part, s->producers[i]->partitions, s->producers[i]->count) {
            if (!part->owned) {
                select_partition(
                    &set, model_find_partition(p->draft, part->value.topic, part->value.partition));
            }
        }
    }
    request_producers(p, &set);
    if (any_unlisted) {
        struct call *c = new_call(p, ANY_BROKER, WIRE_DESCRIBE_ACLS, on_acls);
        struct describe_acls_request *r = c->request;
        *r = poll_all_acls;
        r->resource_type_filter = ACL_TRANSACTIONAL_ID;
        poll_call_send(c, 1);
    }
}

void poll_request_transactions(struct poll *p, enum stage stage)
{
    if (stage == STAGE_LEADERS) {
        begin_scan(p);
    } else if (stage == STAGE_FOLLOWERS) {
        poll_each_broker(p, request_listing);
    } else if (stage == STAGE_WATERMARKS) {
        poll_each_broker(p, request_descriptions);
    } else if (stage == STAGE_BACKLOGS) {
        recheck_unowned(p);
    }
}

void poll_finish_transactions(struct poll *p)
{
    struct transaction_scan *s = &p->transactions.scan;
    transaction_scan_finish(s, p->draft);
    p->draft->parts[MODEL_TRANSACTIONS] = (struct model_part){0};
    if (poll_part_in_scope(p, MODEL_TRANSACTIONS)) {
        bool complete = model_find_topic(p->draft, TRANSACTION_STATE_TOPIC) == NULL
                            ? s->listed_count > 0
                            : transaction_scan_is_complete(s, p->draft);
        apply_part_status(p->draft, MODEL_TRANSACTIONS, "", KAFKA_NONE, clock_ms());
        if (!complete) {
            poll_note_failure(p, MODEL_TRANSACTIONS,
                              "ListTransactions: a transaction coordinator is unavailable");
        }
    }
    transaction_scan_free(s);
}
