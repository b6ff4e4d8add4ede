/* Request and response handling for one broker connection. handshake.c sets up the connection.
 *
 * Happy path: each request is appended to the in-flight list (`calls`). Each received frame is the
 * response to the oldest request, and is decoded and passed to its `done` callback.
 *
 * Failure modes: the connection and all of its requests fail on an out-of-order or malformed
 * response, or if the broker stays silent after the oldest request has timed out. A request that
 * times out on a healthy connection stays in the list, so that its late response can be
 * discarded. */
#include "common/client/conn.h"

#include "common/base/printable.h"
#include "common/client/cluster_internal.h"
#include "common/client/conn_internal.h"
#include "common/wire/decoded_frame.h"
#include "common/client/handshake.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/produce.h"
#include "common/wire/reflection.h"

/* A link may become this many times slower from one request to the next. */
enum { SEND_RATE_MARGIN = 8 };

struct client_request client_request_of(int16_t api_key, const void *body, int64_t timeout_ms,
                                        void (*done)(void *ctx, const struct client_result *result),
                                        void *ctx)
{
    return (struct client_request){.api_key = api_key,
                                   .min_version = 0,
                                   .max_version = INT16_MAX,
                                   .body = body,
                                   .timeout_ms = timeout_ms,
                                   .done = done,
                                   .ctx = ctx};
}

void client_err_of_peer(struct err_text *text, const char *peer, const char *why)
{
    err_set(text, "%s", why);
    if (strstr(why, peer) == NULL) {
        err_wrap(text, "%s", peer);
    }
}

struct client_conn *client_conn_new(const char *peer, const char *client_id,
                                    const struct client_conn_events *events, void *ctx)
{
    ASSERT(peer != NULL && events != NULL && events->send != NULL);
    ASSERT(client_id == NULL || strlen(client_id) <= INT16_MAX);
    struct client_conn *c = MEM_NEW(struct client_conn, .peer = mem_strdup(peer),
                                    .client_id = client_id != NULL ? mem_strdup(client_id) : NULL,
                                    .events = events, .ctx = ctx);
    list_init(&c->calls);
    list_init(&c->acks_zero_calls);
    list_init(&c->pending_calls);
    c->last_receive_ms = INT64_MIN;
    c->throttled_until_ms = INT64_MIN;
    c->send_rate = CLIENT_MIN_SEND_RATE;
    c->session_end_ms = INT64_MAX;
    c->sasl_poll_ms = INT64_MAX;
    return c;
}

void client_conn_set_sasl(struct client_conn *c, const char *host, client_sasl_create *create,
                          void *ctx)
{
    ASSERT(c->state == CLIENT_NEW);
    c->create_sasl = create;
    c->sasl_ctx = ctx;
    c->sasl_host = mem_strdup(host);
    c->auth_satisfied = true;
}

void client_conn_wait_out_throttles(struct client_conn *c)
{
    c->waits_out_throttles = true;
}

int64_t client_conn_throttled_until(const struct client_conn *c)
{
    return c->throttled_until_ms;
}

void client_conn_start(struct client_conn *c, int64_t now_ms, int64_t timeout_ms)
{
    ASSERT(c->state == CLIENT_NEW && timeout_ms > 0);
    c->state = CLIENT_HANDSHAKING;
    c->handshake_timeout_ms = timeout_ms;
    c->handshake_deadline_ms = now_ms + timeout_ms;
    client_handshake_start(c, now_ms);
}

void client_conn_free(struct client_conn *c)
{
    if (c == NULL) {
        return;
    }
    list_splice(&c->calls, &c->pending_calls);
    list_splice(&c->calls, &c->acks_zero_calls);
    LIST_DRAIN(call, &c->calls, struct call, node) {
        if (heap_node_linked(&call->due)) {
            heap_remove(&c->due, &call->due);
        }
        buf_unref(call->frame);
        mem_free(call);
    }
    heap_free(&c->due);
    if (c->sasl != NULL) {
        c->sasl->free(c->sasl);
    }
    arena_free(&c->versions_arena);
    buf_unref(c->versions_frame);
    mem_free(c->sasl_host);
    mem_free(c->peer);
    mem_free(c->client_id);
    mem_free(c);
}

const struct api_versions_response *client_conn_versions(const struct client_conn *c)
{
    ASSERT(c->state == CLIENT_READY);
    return &c->versions;
}

bool client_conn_ready(const struct client_conn *c)
{
    return c->state == CLIENT_READY;
}

bool client_conn_sasl_is_busy(const struct client_conn *c)
{
    return c->sasl_poll_ms != INT64_MAX;
}

bool client_conn_may_need_sasl(const struct client_conn *c)
{
    return c->state == CLIENT_READY && !c->auth_satisfied;
}

uint32_t client_conn_outstanding(const struct client_conn *c)
{
    return c->outstanding;
}

/* Runs the completion callback of a request. Its timeout must already have been cancelled. */
static void complete_call(struct call *call, const struct client_result *result)
{
    ASSERT(!heap_node_linked(&call->due));
    if (call->request.done != NULL) {
        call->request.done(call->request.ctx, result);
    }
}

static void complete_acks_zero(struct client_conn *c)
{
    struct list now;
    list_init(&now);
    /* Detach the list first, because the callbacks below may send more acks=0 requests.
     * Those are completed on the next tick. */
    list_splice(&now, &c->acks_zero_calls);
    LIST_DRAIN(call, &now, struct call, node) {
        struct client_result result = {.error_message = "", .version = call->version};
        complete_call(call, &result);
        mem_free(call);
    }
}

static void fail_all(struct client_conn *c, enum err error, const char *why)
{
    ASSERT(error != ERR_NONE);
    c->state = CLIENT_BROKEN;
    complete_acks_zero(c);
    list_splice(&c->calls, &c->pending_calls);
    LIST_DRAIN(call, &c->calls, struct call, node) {
        c->outstanding--;
        if (heap_node_linked(&call->due)) {
            heap_remove(&c->due, &call->due);
            struct client_result result = {.error = error,
                                           .error_message = why,
                                           .not_sent = call->frame != NULL,
                                           .version = call->version};
            complete_call(call, &result);
        }
        buf_unref(call->frame);
        mem_free(call);
    }
    ASSERT(c->outstanding == 0);
}

void client_conn_closed(struct client_conn *c, enum err reason, const char *why)
{
    struct err_text text;
    client_err_of_peer(&text, c->peer, why);
    if (c->state != CLIENT_BROKEN) {
        fail_all(c, reason != ERR_NONE ? reason : ERR_CLOSED, text.text);
    }
}

enum err client_conn_fail(struct client_conn *c, enum err error, const char *why,
                          struct err_text *text)
{
    struct err_text message;
    client_err_of_peer(&message, c->peer, why);
    printable_replace(message.text); /* It can quote the broker. */
    err_set(text, "%s", message.text);
    fail_all(c, error, message.text);
    return error;
}

static enum err encode(struct client_conn *c, const struct call *call, const void *body,
                       struct wire_out *out)
{
    struct wire_request_header header = {.api_key = call->api->key,
                                         .api_version = call->version,
                                         .correlation_id = call->correlation_id,
                                         .client_id = wire_str(c->client_id)};
    wire_put_i32(out, 0);
    wire_put_request_header(out, &header);
    RETURN_IF_ERROR(wire_encode(call->api->request, call->version, body, out));
    ASSERT(out->splice_count == 0); /* requests never use zero-copy file data */
    if (out->bytes.size > INT32_MAX) {
        return ERR_TOO_LARGE;
    }
    wire_patch_i32(out, 0, (int32_t)(out->bytes.size - 4));
    return ERR_NONE;
}

static bool is_acks_zero(int16_t api_key, const void *body)
{
    return api_key == WIRE_PRODUCE && ((const struct produce_request *)body)->acks == 0;
}

static int64_t record_bytes_of(const struct call *call)
{
    return call->request.moves_records && !call->is_acks_zero ? call->request_bytes : 0;
}

static void transmit(struct client_conn *c, struct call *call)
{
    struct buf *frame = call->frame;
    call->frame = NULL;
    if (call->is_acks_zero) {
        heap_remove(&c->due, &call->due);
        c->outstanding--;
    }
    list_push(call->is_acks_zero ? &c->acks_zero_calls : &c->calls, &call->node);
    c->events->send(c->ctx, frame);
}

void client_conn_send_pending(struct client_conn *c)
{
    LIST_DRAIN(call, &c->pending_calls, struct call, node) {
        if (heap_node_linked(&call->due)) {
            transmit(c, call);
        } else { /* The request has timed out, and was reported as not sent. */
            c->outstanding--;
            c->unanswered_record_bytes -= record_bytes_of(call);
            buf_unref(call->frame);
            mem_free(call);
        }
    }
}

/* The broker responds in order, so the timeout starts after that of the requests in flight. */
static void reauthenticate(struct client_conn *c, int64_t now_ms)
{
    int64_t start_ms = MAX(now_ms, c->throttled_until_ms);
    LIST_FOREACH_ENTRY(call, &c->calls, struct call, node) {
        start_ms = MAX(start_ms, call->due.key);
    }
    c->handshake_deadline_ms = start_ms + c->handshake_timeout_ms;
    client_handshake_authenticate(c, now_ms);
}

enum err client_call_send(struct client_conn *c, struct call *call, const void *body,
                          int64_t deadline_ms, int64_t now_ms)
{
    call->correlation_id = c->correlation_id;
    LOCAL_WIRE_OUT(out);
    RETURN_IF_ERROR(encode(c, call, body, &out));
    /* Correlation IDs wrap to 0 instead of becoming negative, as in Kafka. */
    c->correlation_id = c->correlation_id == INT32_MAX ? 0 : c->correlation_id + 1;
    call->sent_ms = now_ms;
    call->is_acks_zero = is_acks_zero(call->api->key, body);
    call->frame = buf_copy(out.bytes.data, out.bytes.size);
    call->request_bytes = (int64_t)out.bytes.size;
    c->unanswered_record_bytes += record_bytes_of(call);
    deadline_ms += c->unanswered_record_bytes * 1000 / c->send_rate;
    heap_push(&c->due, &call->due, deadline_ms);
    c->outstanding++;
    if (c->sasl != NULL && !call->is_handshake) {
        list_push(&c->pending_calls, &call->node);
    } else {
        transmit(c, call);
    }
    return ERR_NONE;
}

enum err client_conn_version(const struct client_conn *c, int16_t api_key, int16_t min, int16_t max,
                             int16_t *version, struct err_text *text)
{
    const struct wire_api *api = wire_api_of(api_key);
    ASSERT(api != NULL && c->versions_frame != NULL);
    int16_t broker_min, broker_max;
    if (!client_conn_range(c, api_key, &broker_min, &broker_max)) {
        return ERR_FAIL(text, ERR_UNSUPPORTED, "%s: %s: not supported by this broker", c->peer,
                        api->name);
    }
    int16_t client_min = MAX(min, wire_message_min(api->request));
    int16_t client_max = MIN(max, wire_api_advertised_max(api));
    int16_t low = broker_min > client_min ? broker_min : client_min;
    int16_t high = broker_max < client_max ? broker_max : client_max;
    if (low > high) {
        return ERR_FAIL(text, ERR_UNSUPPORTED,
                        "%s: %s: this broker supports versions %d to %d, but %d to %d is required",
                        c->peer, api->name, broker_min, broker_max, client_min, client_max);
    }
    *version = high;
    return ERR_NONE;
}

enum err client_conn_send(struct client_conn *c, const struct client_request *request,
                          int64_t now_ms, struct err_text *text)
{
    ASSERT(request->timeout_ms > 0);
    ASSERT(request->body != NULL || request->build_body != NULL);
    if (c->state == CLIENT_BROKEN) {
        return ERR_FAIL(text, ERR_CLOSED, "%s: the connection is closed", c->peer);
    }
    ASSERT(c->state == CLIENT_READY);
    int16_t version = 0;
    RETURN_IF_ERROR(client_conn_version(c, request->api_key, request->min_version,
                                        request->max_version, &version, text));
    if (c->sasl == NULL && now_ms >= c->session_end_ms) {
        reauthenticate(c, now_ms);
    }
    struct call *call = MEM_NEW(struct call, .request = *request,
                                .api = wire_api_of(request->api_key), .version = version);
    const void *body =
        request->build_body != NULL ? request->build_body(request->ctx, version) : request->body;
    int64_t deadline_ms = MAX(now_ms, c->throttled_until_ms) + request->timeout_ms;
    enum err e = client_call_send(c, call, body, deadline_ms, now_ms);
    if (e != ERR_NONE) {
        err_set(text, "%s: %s version %d cannot encode this request: %s", c->peer, call->api->name,
                version, err_name(e));
        mem_free(call);
    }
    return e;
}

static void postpone_list(struct client_conn *c, struct list *calls, int64_t delay_ms)
{
    LIST_FOREACH_ENTRY(call, calls, struct call, node) {
        if (heap_node_linked(&call->due)) {
            int64_t deadline_ms = call->due.key + delay_ms;
            heap_remove(&c->due, &call->due);
            heap_push(&c->due, &call->due, deadline_ms);
        }
    }
}

/* Postpones every request, and a re-authentication. */
static void postpone_calls(struct client_conn *c, int64_t delay_ms)
{
    postpone_list(c, &c->calls, delay_ms);
    postpone_list(c, &c->pending_calls, delay_ms);
    c->handshake_deadline_ms += delay_ms;
}

/* Starts the throttle that a response announces, if any. */
static void start_throttle(struct client_conn *c, const struct call *call, const void *response)
{
    const int32_t *throttle_ms =
        wire_value_field(wire_value_view(call->api->response, call->version, response),
                         "throttle_time_ms")
            .at;
    if (throttle_ms == NULL || *throttle_ms <= 0) {
        return;
    }
    int64_t until_ms = c->last_receive_ms + MIN(*throttle_ms, CLIENT_MAX_THROTTLE_MS);
    if (until_ms > c->throttled_until_ms) {
        postpone_calls(c, until_ms - MAX(c->last_receive_ms, c->throttled_until_ms));
        c->throttled_until_ms = until_ms;
    }
}

/* A decoded response can be many times the size of its frame. Record bytes are not copied. */
enum { DECODED_MAX_BYTES = 512 << 20 };

static enum err handle_response(struct client_conn *c, struct call *call, struct buf *frame,
                                struct wire_in *in, struct err_text *text)
{
    LOCAL_ARENA(arena);
    const struct wire_message *message = call->api->response;
    void *response = decoded_frame_read(decoded_frame_of(frame), message, call->version, in);
    enum err e = ERR_NONE;
    if (response == NULL) {
        response = arena_alloc(&arena, wire_message_size(message));
        e = wire_decode_within(message, call->version, in, response, &arena, DECODED_MAX_BYTES);
    }
    struct client_result result = {.error_message = "",
                                   .version = call->version,
                                   .was_throttled = call->sent_ms < c->throttled_until_ms,
                                   .response = response,
                                   .frame = frame};
    if (e == ERR_NONE && wire_in_left(in) == 0) {
        if (c->waits_out_throttles) {
            start_throttle(c, call, response);
        }
        complete_call(call, &result);
        return ERR_NONE;
    }
    struct err_text why;
    err_set(&why, "%s: malformed response to %s version %d", c->peer, call->api->name,
            call->version);
    result = (struct client_result){
        .error = ERR_CORRUPT, .error_message = why.text, .version = call->version};
    complete_call(call, &result);
    return client_conn_fail(c, ERR_CORRUPT, why.text, text);
}

/* The time includes the broker's work, so the link is at least this fast. Without the estimate, a
 * request of 1 MiB would wait over a minute for a frozen broker, even on a local network. */
static void update_send_rate(struct client_conn *c, const struct call *call, int64_t now_ms)
{
    if (call->request_bytes >= CLIENT_MIN_SEND_RATE) {
        int64_t rate = call->request_bytes * 1000 / MAX(now_ms - call->sent_ms, 1);
        c->send_rate = MAX(rate / SEND_RATE_MARGIN, CLIENT_MIN_SEND_RATE);
    }
}

/* Handles a received frame as the response to the oldest in-flight request. A wrong correlation ID
 * fails the connection. */
static enum err handle_frame(struct client_conn *c, struct buf *frame, int64_t now_ms,
                             struct err_text *text)
{
    struct wire_in in = wire_in_of(frame->data, frame->size);
    struct wire_in peek = in;
    int32_t id = wire_get_i32(&peek);
    struct err_text why;
    if (list_empty(&c->calls)) {
        return client_conn_fail(c, ERR_CORRUPT, "received a response with no request in flight",
                                text);
    }
    struct call *call = CONTAINER_OF(c->calls.next, struct call, node);
    if (peek.error != ERR_NONE || id != call->correlation_id) {
        err_set(&why, "response has correlation id %d, expected %d", (int)id,
                (int)call->correlation_id);
        return client_conn_fail(c, ERR_CORRUPT, why.text, text);
    }
    enum err e = wire_get_response_header(&in, call->api->key, call->version, &id);
    if (e != ERR_NONE) {
        err_set(&why, "malformed header in the response to %s", call->api->name);
        return client_conn_fail(c, ERR_CORRUPT, why.text, text);
    }
    list_remove(&call->node);
    c->outstanding--;
    c->unanswered_record_bytes -= record_bytes_of(call);
    update_send_rate(c, call, now_ms);
    bool awaited = heap_node_linked(&call->due);
    if (awaited) {
        heap_remove(&c->due, &call->due);
    }
    if (call->is_handshake) {
        e = client_handshake_on_response(c, call, frame, in, now_ms, text);
    } else if (awaited) {
        c->auth_satisfied = true;
        e = handle_response(c, call, frame, &in, text);
    }
    mem_free(call);
    return e;
}

enum err client_conn_frame(struct client_conn *c, struct buf *frame, int64_t now_ms,
                           struct err_text *text)
{
    enum err e = ERR_CLOSED;
    if (c->state == CLIENT_BROKEN) {
        err_set(text, "%s: the connection is closed", c->peer);
    } else {
        c->last_receive_ms = now_ms;
        e = handle_frame(c, frame, now_ms, text);
    }
    buf_unref(frame);
    return e;
}

bool client_conn_partial_frame(struct client_conn *c, size_t received_bytes, int64_t now_ms)
{
    struct call *oldest =
        list_empty(&c->calls) ? NULL : CONTAINER_OF(c->calls.next, struct call, node);
    if (oldest == NULL || !oldest->request.moves_records || !heap_node_linked(&oldest->due)) {
        return false;
    }
    int64_t transfer_ms = (int64_t)received_bytes * 1000 / CLIENT_MIN_RECEIVE_RATE;
    int64_t delay_ms = MIN(transfer_ms - oldest->transfer_ms,
                           now_ms + oldest->request.timeout_ms - oldest->due.key);
    oldest->transfer_ms = transfer_ms;
    if (delay_ms <= 0) {
        return false;
    }
    postpone_calls(c, delay_ms); /* The later responses wait behind this one. */
    return true;
}

static void expire_call(struct client_conn *c, struct call *call)
{
    int64_t waited_ms = call->due.key - call->sent_ms;
    heap_remove(&c->due, &call->due);
    struct err_text why;
    if (call->transfer_ms > 0) {
        err_set(&why,
                "%s: the response to %s stalled, or arrived at less than %d KiB/s, after %" PRId64
                " ms",
                c->peer, call->api->name, CLIENT_MIN_RECEIVE_RATE >> 10, waited_ms);
    } else {
        err_set(&why, "%s: no response to %s within %" PRId64 " ms", c->peer, call->api->name,
                waited_ms);
    }
    struct client_result result = {.error = ERR_TIMEOUT,
                                   .error_message = why.text,
                                   .not_sent = call->frame != NULL,
                                   .version = call->version};
    complete_call(call, &result);
}

/* Returns the time at which to give up on a broker that sends nothing. The connection is never
 * failed before its oldest request has timed out, because the broker may still be processing that
 * request. */
static int64_t silence_deadline(const struct client_conn *c)
{
    if (list_empty(&c->calls)) {
        return INT64_MAX;
    }
    const struct call *oldest = CONTAINER_OF(c->calls.next, struct call, node);
    if (heap_node_linked(&oldest->due)) {
        return INT64_MAX;
    }
    int64_t silent_since_ms = MAX(c->last_receive_ms, oldest->sent_ms);
    return MAX(silent_since_ms, c->throttled_until_ms) + CLIENT_SILENCE_TIMEOUT_MS;
}

enum err client_conn_tick(struct client_conn *c, int64_t now_ms, struct err_text *text)
{
    if (c->state == CLIENT_BROKEN) {
        return ERR_FAIL(text, ERR_CLOSED, "%s: the connection is closed", c->peer);
    }
    complete_acks_zero(c);
    struct heap_node *first;
    while ((first = heap_first(&c->due)) != NULL && first->key <= now_ms) {
        struct call *call = CONTAINER_OF(first, struct call, due);
        expire_call(c, call);
        if (call->is_handshake) {
            struct err_text why;
            err_set(&why, "no response to %s%s", call->api->name,
                    c->state == CLIENT_HANDSHAKING ? ": is this a Kafka broker?" : "");
            return client_conn_fail(c, ERR_TIMEOUT, why.text, text);
        }
    }
    if (now_ms >= silence_deadline(c)) {
        struct err_text why;
        err_set(&why, "request timed out and no data was received for %d ms",
                CLIENT_SILENCE_TIMEOUT_MS);
        return client_conn_fail(c, ERR_TIMEOUT, why.text, text);
    }
    return now_ms >= c->sasl_poll_ms
               ? client_handshake_continue_sasl(c, (struct slice){.data = NULL}, now_ms, text)
               : ERR_NONE;
}

int64_t client_conn_next_deadline(const struct client_conn *c)
{
    if (!list_empty(&c->acks_zero_calls)) {
        return INT64_MIN;
    }
    const struct heap_node *first = heap_first(&c->due);
    int64_t due_ms = MIN(c->sasl_poll_ms, silence_deadline(c));
    return first != NULL && first->key < due_ms ? first->key : due_ms;
}

bool client_conn_range(const struct client_conn *c, int16_t api_key, int16_t *min, int16_t *max)
{
    for (int32_t i = 0; c->versions_frame != NULL && i < c->versions.api_keys.count; i++) {
        const struct api_versions_response_api_key *key = &c->versions.api_keys.items[i];
        if (key->api_key == api_key) {
            *min = key->min_version;
            *max = key->max_version;
            return true;
        }
    }
    return false;
}
