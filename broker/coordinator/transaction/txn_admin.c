/* DescribeTransactions and ListTransactions (KIP-664, KIP-994, KIP-1152). They report the latest
 * state without waiting for its replication, so they also work while replication is stalled. Both
 * run in slices, so their entries can be from different moments. */
#include "broker/coordinator/runtime/string_set.h"
#include "broker/coordinator/transaction/transaction_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_transactions.h"
#include "common/wire/messages/list_transactions.h"
#include "common/wire/messages/transaction_log_value.h"

/* Indexed by enum txn_status. The last two are valid filters, but are never stored. */
static const char *const status_names[] = {"Empty",        "Ongoing",          "PrepareCommit",
                                           "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                           "Dead",         "PrepareEpochFence"};

struct describe_operation {
    struct transactions *service;
    int32_t next;
    struct string_set described;
};

static enum kafka_error describe_one(struct describe_operation *d, struct coordinator_call *call,
                                     struct describe_transactions_response_transaction_state *out)
{
    struct arena *arena = call->arena;
    enum kafka_error error;
    struct txn_shard *shard = txn_find_shard(d->service, out->transactional_id, &error);
    struct transaction *txn = txn_find(shard, out->transactional_id);
    if (txn == NULL) {
        return shard != NULL ? KAFKA_TRANSACTIONAL_ID_NOT_FOUND : error;
    }
    if (!string_set_add(&d->described, out->transactional_id)) {
        return KAFKA_INVALID_REQUEST; /* Repeating an ID must not inflate the response. */
    }
    out->transaction_state = wire_str(status_names[txn->state.transaction_status]);
    out->transaction_timeout_ms = txn->state.transaction_timeout_ms;
    out->transaction_start_time_ms = txn->state.transaction_start_timestamp_ms;
    out->producer_id = txn->state.producer_id;
    out->producer_epoch = txn->state.producer_epoch;
    struct txn_partitions open = {
        arena_array(arena, (size_t)txn->partitions.count, sizeof *open.items), 0};
    for (int32_t i = 0; i < txn->partitions.count; i++) {
        if (!txn->partitions.items[i].marker_written) {
            open.items[open.count++] = txn->partitions.items[i];
        }
    }
    TXN_FILL_TOPICS(arena, out->topics, topic, partitions, open);
    int32_t visible = 0;
    for (int32_t i = 0; i < out->topics.count; i++) {
        if (call->may_describe_topic(call, out->topics.items[i].topic)) {
            out->topics.items[visible++] = out->topics.items[i];
        }
    }
    out->topics.count = visible;
    return KAFKA_NONE;
}

static void free_describe(struct coordinator_call *call)
{
    struct describe_operation *d = call->state;
    string_set_free(&d->described);
}

static void continue_describe(struct coordinator_call *call)
{
    const struct describe_transactions_request *request = call->request;
    struct describe_transactions_response *response = call->response;
    struct describe_operation *d = call->state;
    while (d->next < request->transactional_ids.count) {
        struct describe_transactions_response_transaction_state *out =
            &response->transaction_states.items[d->next];
        out->transactional_id = request->transactional_ids.items[d->next++];
        out->error_code = describe_one(d, call, out);
        if (d->next < request->transactional_ids.count && scheduler_turn_is_over(d->service->env)) {
            coordinator_call_yield(call, d->service->env, continue_describe);
            return;
        }
    }
    free_describe(call);
    coordinator_call_done(call);
}

void txn_describe(struct transactions *service, struct coordinator_call *call)
{
    const struct describe_transactions_request *request = call->request;
    struct describe_transactions_response *response = call->response;
    struct describe_operation *d = arena_alloc(call->arena, sizeof *d);
    d->service = service;
    call->state = d;
    call->cancel = free_describe;
    ALLOC_ITEMS(call->arena, response->transaction_states, request->transactional_ids.count);
    continue_describe(call);
}

struct txn_listing {
    struct transactions *service;
    /* The filters, and the number of their entries that have been read. */
    int32_t states_read;
    unsigned states; /* A bit for each enum txn_status. */
    int32_t ids_read;
    int32_t *id_slots; /* A hash table, of 1 + an index into the producer ID filter, or 0. */
    int64_t started_before_ms;
    struct pattern_match *match; /* NULL without a pattern. */
    struct coordinator_listing position;
};

static void add_state_filter(struct coordinator_call *call, struct wire_str name)
{
    struct list_transactions_response *response = call->response;
    struct txn_listing *listing = call->state;
    for (size_t i = 0; i < ARRAY_LENGTH(status_names); i++) {
        if (wire_str_is(name, status_names[i])) {
            listing->states |= 1U << i;
            return;
        }
    }
    *PUSH_ITEM(call->arena, response->unknown_state_filters) = name;
}

/* Returns the slot that holds the producer ID, or the free one in which it belongs. */
static int32_t *find_id_slot(const struct coordinator_call *call, int64_t producer_id)
{
    const struct list_transactions_request *request = call->request;
    const struct txn_listing *listing = call->state;
    size_t size = 2 * (size_t)request->producer_id_filters.count;
    size_t i = hash_bytes(&producer_id, sizeof producer_id) % size;
    while (listing->id_slots[i] != 0 &&
           request->producer_id_filters.items[listing->id_slots[i] - 1] != producer_id) {
        i = (i + 1) % size;
    }
    return &listing->id_slots[i];
}

static void list_if_selected(struct coordinator_call *call, const struct transaction *txn)
{
    const struct list_transactions_request *request = call->request;
    struct list_transactions_response *response = call->response;
    struct txn_listing *listing = call->state;
    const struct transaction_log_value *state = &txn->state;
    if ((listing->states & (1U << state->transaction_status)) &&
        state->transaction_start_timestamp_ms < listing->started_before_ms &&
        (request->producer_id_filters.count <= 0 || *find_id_slot(call, state->producer_id) != 0) &&
        call->may_describe_transaction(call, wire_str(txn->id))) {
        struct list_transactions_response_transaction_state *out =
            PUSH_ITEM(call->arena, response->transaction_states);
        out->transactional_id = coordinator_call_str(call, txn->id);
        out->producer_id = state->producer_id;
        out->transaction_state = wire_str(status_names[state->transaction_status]);
        if (listing->match != NULL) {
            pattern_match_add(listing->match, out->transactional_id);
        }
    }
}

/* Reads one filter entry or visits one transactional ID. Returns false at the end. */
static bool advance_listing(struct coordinator_call *call)
{
    const struct list_transactions_request *request = call->request;
    struct txn_listing *listing = call->state;
    if (listing->states_read < request->state_filters.count) {
        add_state_filter(call, request->state_filters.items[listing->states_read++]);
        return true;
    }
    if (listing->ids_read < request->producer_id_filters.count) {
        int32_t *slot = find_id_slot(call, request->producer_id_filters.items[listing->ids_read]);
        *slot = ++listing->ids_read;
        return true;
    }
    const struct transaction *txn =
        coordinator_listing_next(&listing->service->coordinator, &listing->position);
    if (txn != NULL) {
        list_if_selected(call, txn);
    }
    return txn != NULL && !listing->position.incomplete;
}

static void free_listing(struct coordinator_call *call)
{
    struct txn_listing *listing = call->state;
    shard_scan_end(&listing->position.scan);
    pattern_match_free(listing->match);
}

static void finish_listing(struct coordinator_call *call, enum kafka_error error)
{
    struct list_transactions_response *response = call->response;
    response->error_code = error;
    if (error != KAFKA_NONE) {
        response->transaction_states.count = 0;
        response->unknown_state_filters.count = 0;
    }
    free_listing(call);
    coordinator_call_done(call);
}

static void on_matched(struct coordinator_call *call, const struct pattern_match *match)
{
    struct list_transactions_response *response = call->response;
    const struct txn_listing *listing = call->state;
    struct list_transactions_response_transaction_state *items = response->transaction_states.items;
    response->transaction_states.count = 0;
    for (size_t i = 0; i < match->count; i++) {
        if (match->names[i].matches) {
            items[response->transaction_states.count++] = items[i];
        }
    }
    bool failed = match->failure[0] != '\0';
    if (failed) { /* The response has no field for the reason. */
        env_log(listing->service->env, txn_warning_level(listing->service),
                "rejected the ListTransactions request from %s, because its pattern %s",
                call->client_host, match->failure);
    }
    finish_listing(call, failed ? KAFKA_INVALID_REGULAR_EXPRESSION : KAFKA_NONE);
}

static void continue_listing(struct coordinator_call *call)
{
    struct txn_listing *listing = call->state;
    struct transactions *service = listing->service;
    while (advance_listing(call)) {
        if (scheduler_turn_is_over(service->env)) {
            coordinator_call_yield(call, service->env, continue_listing);
            return;
        }
    }
    if (listing->position.incomplete) {
        finish_listing(call, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
    } else if (listing->match != NULL) {
        pattern_match_start(&service->patterns, call, listing->match, on_matched);
        listing->match = NULL;
    } else {
        finish_listing(call, KAFKA_NONE);
    }
}

void txn_list(struct transactions *service, struct coordinator_call *call)
{
    const struct list_transactions_request *request = call->request;
    struct wire_str pattern = request->transactional_id_pattern;
    struct txn_listing *listing = arena_alloc(call->arena, sizeof *listing);
    listing->service = service;
    listing->states = request->state_filters.count > 0 ? 0 : ~0U;
    listing->id_slots = arena_array(call->arena, 2 * (size_t)request->producer_id_filters.count,
                                    sizeof *listing->id_slots);
    listing->started_before_ms = request->duration_filter >= 0
                                     ? env_timestamp_ms(service->env) - request->duration_filter
                                     : INT64_MAX;
    call->state = listing;
    call->cancel = free_listing;
    if (pattern.size > 0 && pattern_matcher_check(&service->patterns, call, pattern) != NULL) {
        finish_listing(call, KAFKA_INVALID_REGULAR_EXPRESSION);
        return;
    }
    listing->match = pattern.size > 0 ? pattern_match_new(pattern) : NULL;
    continue_listing(call);
}
