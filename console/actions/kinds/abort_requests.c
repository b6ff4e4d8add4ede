/* Sends the steps of a transaction's abort in order, and stops at the first failure. A marker is
 * therefore never written unless the fence before it has succeeded. */
#include "console/actions/engine/admin_request.h"

enum { FENCE_RETRY_MS = 100, FENCE_ATTEMPTS = ADMIN_TIMEOUT_MS / FENCE_RETRY_MS };

struct abort_run {
    struct admin_request *request;
    struct admin_client *client;
    int fence_attempts;
};

static void send_step(void *ctx);

static int16_t marker_error(const struct write_txn_markers_response *r)
{
    if (r->markers.count != 1 || r->markers.items->topics.count != 1 ||
        r->markers.items->topics.items->partitions.count != 1) {
        return KAFKA_UNKNOWN_SERVER_ERROR;
    }
    int16_t code = r->markers.items->topics.items->partitions.items->error_code;
    /* These errors can also follow the append, so the marker may still be committed. */
    return code == KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND || code == KAFKA_NOT_LEADER_OR_FOLLOWER
               ? KAFKA_REQUEST_TIMED_OUT
               : code;
}

static void on_response(void *ctx, const struct client_result *from)
{
    struct abort_run *run = ctx;
    struct admin_request *r = run->request;
    const struct action_row *row = &r->plan->rows[r->result.done];
    const struct init_producer_id_response *fence = from->response;
    int16_t code = from->not_sent ? KAFKA_BROKER_NOT_AVAILABLE : KAFKA_NETWORK_EXCEPTION;
    if (from->error == ERR_NONE) {
        code = row->abort->topic == NULL ? action_map_coordinator_error(fence->error_code)
                                         : marker_error(from->response);
    }
    /* The coordinator responds with this error until it has written its markers. */
    if (code == KAFKA_CONCURRENT_TRANSACTIONS && ++run->fence_attempts < FENCE_ATTEMPTS) {
        admin_client_defer(run->client, FENCE_RETRY_MS, send_step, run);
        return;
    }
    if (code == KAFKA_NONE) {
        r->failed[r->result.done++] = false;
    } else if (row->abort->topic == NULL && run->fence_attempts > 0) {
        r->result.code = KAFKA_REQUEST_TIMED_OUT;
        err_set(&r->message, "the coordinator has not finished the transaction (%s)",
                kafka_error_name(code));
    } else {
        admin_request_set_error(
            r, code, wire_str(from->error == ERR_NONE ? row->topic : from->error_message));
    }
    if (code == KAFKA_NONE && r->result.done < r->plan->row_count) {
        send_step(run);
    } else {
        admin_request_complete(r);
    }
}

static const void *build_marker(struct arena *arena, const struct abort_step *step)
{
    struct write_txn_markers_request_topic topic = {
        .name = wire_str(step->topic),
        .partition_indexes = {arena_dup(arena, &step->partition, sizeof step->partition), 1}};
    struct write_txn_markers_request_marker marker = {
        .producer_id = step->producer_id,
        .producer_epoch = step->producer_epoch,
        .transaction_result = false,
        .topics = {arena_dup(arena, &topic, sizeof topic), 1},
        .coordinator_epoch = step->coordinator_epoch};
    struct write_txn_markers_request body = {
        .markers = {arena_dup(arena, &marker, sizeof marker), 1}};
    return arena_dup(arena, &body, sizeof body);
}

static const void *build_fence(struct arena *arena, const struct action_row *row)
{
    struct init_producer_id_request body = {.transactional_id = wire_str(row->topic),
                                            .transaction_timeout_ms = row->abort->timeout_ms,
                                            .producer_id = -1,
                                            .producer_epoch = -1};
    return arena_dup(arena, &body, sizeof body);
}

static void send_step(void *ctx)
{
    struct abort_run *run = ctx;
    struct admin_request *r = run->request;
    const struct action_row *row = &r->plan->rows[r->result.done];
    bool fence = row->abort->topic == NULL;
    struct client_request request =
        client_request_of(fence ? WIRE_INIT_PRODUCER_ID : WIRE_WRITE_TXN_MARKERS,
                          fence ? build_fence(&r->arena, row) : build_marker(&r->arena, row->abort),
                          ADMIN_CLIENT_TIMEOUT_MS, on_response, run);
    request.max_version = fence ? 4 : 1;
    admin_client_send(run->client, cluster_broker(row->abort->broker), &request);
}

void admin_send_abort(struct admin_request *r, struct admin_client *client,
                      const struct action_plan *plan, admin_request_done_fn *done, void *ctx)
{
    struct abort_run run = {.request = r, .client = client};
    *r = (struct admin_request){.plan = plan, .done = done, .ctx = ctx};
    r->failed = arena_array(&r->arena, (size_t)plan->row_count, sizeof *r->failed);
    for (int i = 0; i < plan->row_count; i++) {
        r->failed[i] = true;
    }
    r->result =
        (struct action_response){.why = "", .message = r->message.text, .failed = r->failed};
    send_step(arena_dup(&r->arena, &run, sizeof run));
}
