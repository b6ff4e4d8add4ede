/* The connection handshake.
 *
 * Happy path: the client sends ApiVersions, which needs no authentication. If SASL is configured,
 * SaslHandshake selects the mechanism and SaslAuthenticate requests carry its messages.
 *
 * Failure modes: any unexpected response fails the connection. Where possible, the error message
 * names the setting to check. */
#include "common/client/handshake.h"

#include "common/base/version.h"
#include "common/client/conn_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/sasl_authenticate.h"
#include "common/wire/messages/sasl_handshake.h"

enum { VERSIONS_MAX_BYTES = 1 << 20 }; /* The decoded list is kept for each connection. */
/* A busy mechanism is polled, so that the connection's owner needs no way to be woken by a thread.
 */
enum { SASL_POLL_MS = 2 };

static void send_request(struct client_conn *c, int16_t api_key, int16_t version, const void *body,
                         int64_t now_ms)
{
    struct call *call = mem_zalloc(sizeof *call);
    call->api = wire_api_of(api_key);
    call->version = version;
    call->is_handshake = true;
    enum err e = client_call_send(c, call, body, c->handshake_deadline_ms, now_ms);
    ASSERT(e == ERR_NONE);
}

static enum err finish_handshake(struct client_conn *c)
{
    if (c->state == CLIENT_READY) { /* This was a re-authentication. */
        client_conn_send_pending(c);
        return ERR_NONE;
    }
    c->state = CLIENT_READY;
    if (c->events->ready != NULL) {
        c->events->ready(c->ctx);
    }
    return ERR_NONE;
}

static void send_api_versions(struct client_conn *c, int16_t version, int64_t now_ms)
{
    WIRE_MESSAGE(api_versions_request, body);
    body.client_software_name = wire_str("barnabas");
    body.client_software_version = wire_str(version_release());
    send_request(c, WIRE_API_VERSIONS, version, &body, now_ms);
}

void client_handshake_start(struct client_conn *c, int64_t now_ms)
{
    /* Later versions add nothing that the handshake uses. They would cost an extra round trip with
     * older brokers, and Azure Event Hubs closes the connection instead of rejecting them. */
    send_api_versions(c, 3, now_ms);
}

/* Chooses the ApiVersions request version to retry with after the broker rejected version `tried`.
 * The broker's error response may list the versions that it supports. */
static int16_t fallback_version(struct wire_in in, int16_t tried)
{
    LOCAL_ARENA(arena);
    struct api_versions_response r;
    int16_t version = 0;
    if (wire_decode(&wire_api_versions_response, 0, &in, &r, &arena) == ERR_NONE) {
        FOR_EACH_ITEM(key, r.api_keys) {
            if (key->api_key == WIRE_API_VERSIONS && key->max_version > 0 &&
                key->max_version < tried) {
                version = key->max_version;
            }
        }
    }
    return version;
}

static enum err send_sasl_handshake(struct client_conn *c, int64_t now_ms, struct err_text *text);

static enum err handle_api_versions(struct client_conn *c, struct buf *frame, struct wire_in in,
                                    int16_t tried, int64_t now_ms, struct err_text *text)
{
    /* Peek at the error code, which is the first field of every ApiVersions response. An
     * UNSUPPORTED_VERSION response is encoded as version 0, whichever version was requested. */
    struct wire_in peek = in;
    enum kafka_error code = wire_get_i16(&peek);
    if (peek.error == ERR_NONE && code == KAFKA_UNSUPPORTED_VERSION && tried > 0) {
        send_api_versions(c, fallback_version(in, tried), now_ms);
        return ERR_NONE;
    }
    struct err_text why;
    if (peek.error == ERR_NONE && code != KAFKA_NONE) {
        err_set(&why, "ApiVersions: %s", kafka_error_name(code));
        return client_conn_fail(c, ERR_UNSUPPORTED, why.text, text);
    }
    enum err e = wire_decode_within(&wire_api_versions_response, tried, &in, &c->versions,
                                    &c->versions_arena, VERSIONS_MAX_BYTES);
    if (e != ERR_NONE || wire_in_left(&in) != 0) {
        err_set(&why, "malformed response to ApiVersions version %d: is this a Kafka broker?",
                tried);
        return client_conn_fail(c, ERR_CORRUPT, why.text, text);
    }
    c->versions_frame = buf_ref(frame);
    return c->create_sasl != NULL ? send_sasl_handshake(c, now_ms, text) : finish_handshake(c);
}

void client_handshake_authenticate(struct client_conn *c, int64_t now_ms)
{
    c->sasl = c->create_sasl(c->sasl_ctx, c->sasl_host);
    c->session_end_ms = INT64_MAX;
    struct sasl_handshake_request body = {.mechanism = wire_str(c->sasl->mechanism)};
    send_request(c, WIRE_SASL_HANDSHAKE, 1, &body, now_ms);
}

static const char sasl_not_enabled[] =
    "the listener does not use SASL: set security.protocol to PLAINTEXT or SSL";

static enum err send_sasl_handshake(struct client_conn *c, int64_t now_ms, struct err_text *text)
{
    int16_t min, max;
    if (!client_conn_range(c, WIRE_SASL_HANDSHAKE, &min, &max) || min > 1 || max < 1) {
        return client_conn_fail(c, ERR_UNSUPPORTED, sasl_not_enabled, text);
    }
    client_handshake_authenticate(c, now_ms);
    return ERR_NONE;
}

enum err client_handshake_continue_sasl(struct client_conn *c, struct slice challenge,
                                        int64_t now_ms, struct err_text *text)
{
    LOCAL_BYTES(reply);
    struct err_text why;
    int16_t version = 0;
    enum client_sasl_step step = c->sasl->step(c->sasl, challenge, &reply, &why);
    enum err e = ERR_NONE;
    c->sasl_poll_ms = INT64_MAX;
    if (step == CLIENT_SASL_BUSY && now_ms < c->handshake_deadline_ms) {
        c->sasl_poll_ms = now_ms + SASL_POLL_MS;
    } else if (step == CLIENT_SASL_BUSY) {
        e = client_conn_fail(c, ERR_TIMEOUT, why.text, text);
    } else if (step == CLIENT_SASL_FAILED || step == CLIENT_SASL_UNAVAILABLE) {
        e = client_conn_fail(c, step == CLIENT_SASL_FAILED ? ERR_ACCESS : ERR_UNREACHABLE, why.text,
                             text);
    } else if (step == CLIENT_SASL_DONE) {
        c->sasl->free(c->sasl);
        c->sasl = NULL;
        e = finish_handshake(c);
    } else if (client_conn_version(c, WIRE_SASL_AUTHENTICATE, 0, INT16_MAX, &version, &why) !=
               ERR_NONE) {
        e = client_conn_fail(c, ERR_UNSUPPORTED, why.text, text);
    } else {
        struct sasl_authenticate_request body = {
            .auth_bytes = {.data = reply.data, .size = (int32_t)reply.size}};
        send_request(c, WIRE_SASL_AUTHENTICATE, version, &body, now_ms);
    }
    if (reply.size > 0) {
        explicit_bzero(reply.data, reply.size);
    }
    return e;
}

static enum err handle_sasl_handshake(struct client_conn *c,
                                      const struct sasl_handshake_response *r, int64_t now_ms,
                                      struct err_text *text)
{
    if (r->error_code == KAFKA_NONE) {
        return client_handshake_continue_sasl(c, (struct slice){.data = NULL}, now_ms, text);
    }
    if (r->error_code == KAFKA_ILLEGAL_SASL_STATE) {
        return client_conn_fail(c, ERR_UNSUPPORTED, sasl_not_enabled, text);
    }
    struct err_text why;
    err_set(&why, "sasl.mechanism %s was rejected (%s); the broker supports", c->sasl->mechanism,
            kafka_error_name(r->error_code));
    for (int32_t i = 0; i < r->mechanisms.count; i++) {
        size_t used = strlen(why.text);
        snprintf(why.text + used, sizeof why.text - used, "%s %.*s", i > 0 ? "," : "",
                 (int)r->mechanisms.items[i].size, r->mechanisms.items[i].data);
    }
    return client_conn_fail(c, ERR_UNSUPPORTED, why.text, text);
}

static enum err handle_sasl_authenticate(struct client_conn *c,
                                         const struct sasl_authenticate_response *r, int64_t now_ms,
                                         struct err_text *text)
{
    if (r->error_code != KAFKA_NONE) {
        struct err_text why;
        err_set(&why, "authentication failed for user %s: %s%s%.*s", c->sasl->user,
                kafka_error_name(r->error_code), r->error_message.size > 0 ? ": " : "",
                r->error_message.size > 0 ? (int)r->error_message.size : 0,
                r->error_message.size > 0 ? r->error_message.data : "");
        return client_conn_fail(c, ERR_ACCESS, why.text, text);
    }
    if (r->session_lifetime_ms > 0) {
        /* The margin covers requests that wait at the broker behind a long poll. Kafka refuses to
         * renew a session more than once per second. */
        int64_t renew_after_ms = r->session_lifetime_ms / 4 * 3;
        c->session_end_ms = now_ms + (renew_after_ms > 1000 ? renew_after_ms : 1001);
    }
    struct slice challenge = {.data = r->auth_bytes.data,
                              .size = r->auth_bytes.size > 0 ? (size_t)r->auth_bytes.size : 0};
    return client_handshake_continue_sasl(c, challenge, now_ms, text);
}

static enum err handle_sasl_response(struct client_conn *c, const struct call *call,
                                     struct wire_in in, int64_t now_ms, struct err_text *text)
{
    union {
        struct sasl_handshake_response handshake;
        struct sasl_authenticate_response authenticate;
    } r;
    LOCAL_ARENA(arena);
    enum err e = wire_decode(call->api->response, call->version, &in, &r, &arena);
    if (e != ERR_NONE || wire_in_left(&in) != 0) {
        struct err_text why;
        err_set(&why, "malformed response to %s", call->api->name);
        e = client_conn_fail(c, ERR_CORRUPT, why.text, text);
    } else if (call->api->key == WIRE_SASL_HANDSHAKE) {
        e = handle_sasl_handshake(c, &r.handshake, now_ms, text);
    } else {
        e = handle_sasl_authenticate(c, &r.authenticate, now_ms, text);
    }
    return e;
}

enum err client_handshake_on_response(struct client_conn *c, const struct call *call,
                                      struct buf *frame, struct wire_in in, int64_t now_ms,
                                      struct err_text *text)
{
    return call->api->key == WIRE_API_VERSIONS
               ? handle_api_versions(c, frame, in, call->version, now_ms, text)
               : handle_sasl_response(c, call, in, now_ms, text);
}
