/* DescribeTransactions and ListTransactions (KIP-664, KIP-994, KIP-1152). They report the latest
 * state without waiting for its replication, so they also work while replication is stalled. */
#include <stdlib.h>

#include "broker/coordinator/transaction/transaction_internal.h"
#include "broker/regex/regex.h"

/* Indexed by enum txn_status. The last two are valid filters, but are never stored. */
static const char *const status_names[] = {"Empty",        "Ongoing",          "PrepareCommit",
                                           "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                           "Dead",         "PrepareEpochFence"};

static int16_t describe_one(struct transactions *service, struct arena *arena,
                            struct describe_transactions_response_transaction_state *out)
{
    int16_t error;
    struct txn_shard *shard = txn_find_shard(service, out->transactional_id, &error);
    struct transaction *txn = txn_find(shard, out->transactional_id);
    if (txn == NULL) {
        return shard != NULL ? KAFKA_TRANSACTIONAL_ID_NOT_FOUND : error;
    }
    if (txn->described_by == service->last_describe_serial) {
        return KAFKA_INVALID_REQUEST; /* Repeating an ID must not inflate the response. */
    }
    txn->described_by = service->last_describe_serial;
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
    return KAFKA_NONE;
}

void txn_describe(struct transactions *service, struct coordinator_call *call)
{
    const struct describe_transactions_request *request = call->request;
    struct describe_transactions_response *response = call->response;
    service->last_describe_serial++;
    ALLOC_ITEMS(call->arena, response->transaction_states, request->transactional_ids.count);
    for (int32_t i = 0; i < request->transactional_ids.count; i++) {
        struct describe_transactions_response_transaction_state *out =
            &response->transaction_states.items[i];
        out->transactional_id = request->transactional_ids.items[i];
        out->error_code = describe_one(service, call->arena, out);
    }
    coordinator_call_done(call);
}

/* Returns the requested states as a bit mask, and reports unknown names in the response. */
static unsigned parse_states(struct coordinator_call *call)
{
    const struct list_transactions_request *request = call->request;
    struct list_transactions_response *response = call->response;
    unsigned states = request->state_filters.count > 0 ? 0 : ~0U;
    ALLOC_ITEMS(call->arena, response->unknown_state_filters, request->state_filters.count);
    response->unknown_state_filters.count = 0;
    for (int32_t i = 0; i < request->state_filters.count; i++) {
        struct wire_str name = request->state_filters.items[i];
        unsigned bit = 0;
        for (size_t j = 0; j < sizeof status_names / sizeof status_names[0]; j++) {
            bit |= wire_str_is(name, status_names[j]) ? 1U << j : 0;
        }
        if (bit == 0) {
            response->unknown_state_filters.items[response->unknown_state_filters.count++] = name;
        }
        states |= bit;
    }
    return states;
}

static int compare_ids(const void *a, const void *b)
{
    const int64_t *x = a;
    const int64_t *y = b;
    return (*x > *y) - (*x < *y);
}

static int16_t filter_by_pattern(struct transactions *service, struct coordinator_call *call,
                                 const struct regex *regex)
{
    struct list_transactions_response *response = call->response;
    struct list_transactions_response_transaction_state *items = response->transaction_states.items;
    int64_t deadline_us = env_thread_cpu_us(service->env) + REGEX_CPU_MAX_US;
    int32_t kept = 0;
    for (int32_t i = 0; i < response->transaction_states.count; i++) {
        struct wire_str id = items[i].transactional_id;
        if (id.size > REGEX_TEXT_MAX_BYTES || env_thread_cpu_us(service->env) > deadline_us) {
            logger_line(env_logger(service->env), txn_warning_level(service),
                        "rejected the ListTransactions pattern from %s, because %s; list the "
                        "transactions without a pattern",
                        call->client_host,
                        id.size > REGEX_TEXT_MAX_BYTES ? "a transactional ID is too long to match"
                                                       : "matching takes too long");
            response->transaction_states.count = 0;
            return KAFKA_INVALID_REGULAR_EXPRESSION;
        }
        if (regex_matches(regex, id.data, (size_t)id.size)) {
            items[kept++] = items[i];
        }
    }
    response->transaction_states.count = kept;
    return KAFKA_NONE;
}

static int16_t list_matching(struct transactions *service, struct coordinator_call *call)
{
    const struct list_transactions_request *request = call->request;
    struct list_transactions_response *response = call->response;
    size_t total = 0;
    for (struct coordinator_shard *s = service->coordinator.shards; s != NULL; s = s->hh.next) {
        if (s->state != SHARD_ACTIVE) {
            return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        }
        total += HASH_COUNT(txn_shard_of(s)->txns);
    }
    struct wire_str pattern = request->transactional_id_pattern;
    struct regex *regex =
        pattern.size > 0 ? regex_compile(pattern.data, (size_t)pattern.size, NULL, 0) : NULL;
    if (pattern.size > 0 && regex == NULL) {
        return KAFKA_INVALID_REGULAR_EXPRESSION;
    }
    unsigned states = parse_states(call);
    size_t id_count = (size_t)request->producer_id_filters.count;
    int64_t *ids =
        arena_dup(call->arena, request->producer_id_filters.items, id_count * sizeof *ids);
    qsort(ids, id_count, sizeof *ids, compare_ids);
    int64_t started_before_ms = request->duration_filter >= 0
                                    ? env_wall_ms(service->env) - request->duration_filter
                                    : INT64_MAX;
    struct list_transactions_response_transaction_state *out =
        arena_array(call->arena, total, sizeof *out);
    response->transaction_states.items = out;
    for (struct coordinator_shard *s = service->coordinator.shards; s != NULL; s = s->hh.next) {
        for (const struct transaction *txn = txn_shard_of(s)->txns; txn != NULL;
             txn = txn->hh.next) {
            const struct transaction_log_value *state = &txn->state;
            if ((states & (1U << state->transaction_status)) &&
                state->transaction_start_timestamp_ms < started_before_ms &&
                (id_count == 0 ||
                 bsearch(&state->producer_id, ids, id_count, sizeof *ids, compare_ids) != NULL) &&
                call->may_describe_transaction(call, wire_str(txn->id))) {
                out->transactional_id = coordinator_call_str(call, txn->id);
                out->producer_id = state->producer_id;
                out->transaction_state = wire_str(status_names[state->transaction_status]);
                out++;
                response->transaction_states.count++;
            }
        }
    }
    int16_t error = regex != NULL ? filter_by_pattern(service, call, regex) : KAFKA_NONE;
    regex_free(regex);
    return error;
}

void txn_list(struct transactions *service, struct coordinator_call *call)
{
    struct list_transactions_response *response = call->response;
    response->error_code = list_matching(service, call);
    coordinator_call_done(call);
}
