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
    ITEMS_RESERVE(&c->arena, r->topics, batch->count);
    FOR_EACH(from, batch->topics, batch->count) {
        int32_t *indexes = arena_array(&c->arena, from->count, sizeof *indexes);
        for (size_t j = 0; j < from->count; j++) {
            indexes[j] = from->partitions[j].partition_index;
        }
        r->topics.items[r->topics.count++] = (struct describe_producers_request_topic){
            .name = wire_str(arena_strdup(&c->arena, from->name)),
            .partition_indexes = {indexes, (int32_t)from->count}};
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
    for (size_t i = 0; i < by_leader.count; i++) {
        if (poll_can_call(p, by_leader.requests[i].broker)) {
            send_producers(p, &by_leader.requests[i]);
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
        r->producer_id_filters.items = arena_array(&c->arena, s->count, sizeof(int64_t));
        for (size_t i = 0; i < s->count; i++) {
            r->producer_id_filters.items[r->producer_id_filters.count++] =
                s->producers[i]->value.producer_id;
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
    struct describe_transactions_request *r = NULL;
    for (size_t i = 0; i < s->count; i++) {
        const struct model_transaction *t = &s->producers[i]->value;
        if (t->coordinator != broker) {
            continue;
        }
        if (r == NULL) {
            c = new_call(p, broker, WIRE_DESCRIBE_TRANSACTIONS, on_descriptions);
            r = c->request;
            r->transactional_ids.items = arena_array(&c->arena, s->count, sizeof(struct wire_str));
        }
        r->transactional_ids.items[r->transactional_ids.count++] =
            wire_str(arena_strdup(&c->arena, t->name));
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
    struct wire_str *ids =
        arena_array(&probe->arena, (size_t)acls->resources.count + 1, sizeof *ids);
    ids[0] = wire_str(unused_id);
    for (int32_t i = 0; i < acls->resources.count; i++) {
        struct wire_str name = acls->resources.items[i].resource_name;
        ids[i + 1] = wire_str(
            arena_printf(&probe->arena, "%.*s%s", (int)name.size, name.data,
                         acls->resources.items[i].pattern_type == ACL_PREFIXED ? unused_id : ""));
    }
    r->transactional_ids.items = ids;
    r->transactional_ids.count = acls->resources.count + 1;
    poll_call_send(probe, 0);
}

static void recheck_unowned(struct poll *p)
{
    enum { ANY = 1 }; /* The wildcard of each enumeration in an ACL filter. */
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
        *(struct describe_acls_request *)c->request =
            (struct describe_acls_request){.resource_type_filter = ACL_TRANSACTIONAL_ID,
                                           .resource_name_filter = WIRE_STR_NULL,
                                           .pattern_type_filter = ANY,
                                           .principal_filter = WIRE_STR_NULL,
                                           .host_filter = WIRE_STR_NULL,
                                           .operation = ANY,
                                           .permission_type = ANY};
        poll_call_send(c, 1);
    }
}

static void request_from_each_broker(struct poll *p,
                                     void (*request)(struct poll *p, int32_t broker))
{
    for (int i = 0; i < p->draft->broker_count; i++) {
        if (poll_can_call(p, p->draft->brokers[i].id)) {
            request(p, p->draft->brokers[i].id);
        }
    }
}

void poll_request_transactions(struct poll *p, enum stage stage)
{
    if (stage == STAGE_LEADERS) {
        begin_scan(p);
    } else if (stage == STAGE_FOLLOWERS) {
        request_from_each_broker(p, request_listing);
    } else if (stage == STAGE_WATERMARKS) {
        request_from_each_broker(p, request_descriptions);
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
        if (!complete && p->part_errors[MODEL_TRANSACTIONS] == NULL) {
            p->part_errors[MODEL_TRANSACTIONS] =
                mem_strdup("ListTransactions: a transaction coordinator is unavailable");
        }
    }
    transaction_scan_free(s);
}
