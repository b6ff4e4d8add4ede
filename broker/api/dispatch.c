/* The path of every request, whether it arrives directly or inside an Envelope (KIP-590):
 *
 *   authenticate  server/client_connection.c, between the header and the body
 *   decode        request_decode_header() and request_decode_body()
 *   authorize     request_dispatch(), with the checks of access.h
 *   quota         request_dispatch() before the handler, and request_respond() after it
 *   handler       the API's row in api_table.c
 *   metrics       complete_request() in request.c, which every finished request passes through
 *
 * Failure modes: decoding reports an unsupported API or version, or a malformed request, to its
 * caller. Only ApiVersions reaches its handler with an unknown version (KIP-511). */
#include "broker/api/throttling.h"
#include "broker/api/handlers.h"
#include "common/wire/string_codec.h"

/* A request of at most UNCOUNTED_MAX_BYTES is too small to reach ELEMENTS_MAX. */
enum { ELEMENTS_MAX = 1 << 20, LONG_NAME_BYTES = 256, UNCOUNTED_MAX_BYTES = 8 << 10 };

int16_t request_decode_header(struct request *request, struct wire_in *in, struct err_text *why)
{
    struct wire_request_header *header = &request->header;
    enum err error = wire_get_request_header(in, header);
    const struct api_row *row = api_row_of(header->api_key);
    request->row = row;
    request->unsupported_version = error == ERR_UNSUPPORTED && header->api_key == WIRE_API_VERSIONS;
    request->encode_version = request->unsupported_version ? 0 : header->api_version;
    if (error != ERR_NONE && !request->unsupported_version) {
        err_set(why, "invalid request header for API key %d version %d: %s", header->api_key,
                header->api_version, err_name(error));
        bool is_unsupported = error == ERR_UNSUPPORTED && wire_api_of(header->api_key) != NULL;
        return is_unsupported ? KAFKA_UNSUPPORTED_VERSION : KAFKA_INVALID_REQUEST;
    }
    int route = request->envelope != NULL ? API_IN_ENVELOPE : (int)request->context.listener;
    if (row == NULL || !(row->listeners & route)) {
        err_set(why, "API key %d is not served on listener %s", header->api_key,
                request->context.listener_name);
        /* UNSUPPORTED_VERSION makes a forwarding broker fetch this node's API versions again. */
        return row == NULL ? KAFKA_UNSUPPORTED_VERSION : KAFKA_INVALID_REQUEST;
    }
    header->client_id = wire_str_import(&request->arena, header->client_id);
    if (wire_str_encoded_size(header->client_id) > INT16_MAX) {
        err_set(why, "the client id exceeds %d bytes after replacing malformed UTF-8", INT16_MAX);
        return KAFKA_INVALID_REQUEST;
    }
    return KAFKA_NONE;
}

/* An array element can take a single byte in a request, but hundreds in a handler's state and in
 * the response. Handlers also copy or hash a topic's or group's name for each of its partitions. */
static bool has_too_many_elements(const struct request *request, const struct wire_api *api)
{
    struct wire_value body =
        wire_value_of(api->request, request->header.api_version, request->body);
    return request->frame->size > UNCOUNTED_MAX_BYTES &&
           wire_value_count_nested(body, LONG_NAME_BYTES) > ELEMENTS_MAX;
}

int16_t request_decode_body(struct request *request, struct wire_in *in, struct err_text *why)
{
    const struct wire_api *api = wire_api_of(request->header.api_key);
    request->body = arena_alloc(&request->arena, wire_message_size(api->request));
    if (request->unsupported_version) {
        wire_defaults(api->request, request->body);
        return KAFKA_NONE;
    }
    enum err error = wire_decode_within(api->request, request->header.api_version, in,
                                        request->body, &request->arena, API_DECODED_MAX_BYTES);
    if (error != ERR_NONE) {
        err_set(why, "cannot decode %s request version %d: %s", api->name,
                request->header.api_version, err_name(error));
        return KAFKA_INVALID_REQUEST;
    }
    if (has_too_many_elements(request, api)) {
        err_set(why,
                "the %s request has too many entries (the limit is %d, or fewer with long names); "
                "send several smaller requests",
                api->name, ELEMENTS_MAX);
        return KAFKA_INVALID_REQUEST;
    }
    return KAFKA_NONE;
}

/* Returns true if the request must not be served because the ACLs may be incomplete. Only super
 * users are served then, so that the quorum can form. Broker listeners read no requests until
 * later. */
static bool precedes_acls(struct request *request)
{
    struct api_context *api = request->api;
    const struct request_context *context = &request->context;
    if (api->authorizer == NULL || api->acls_loaded) {
        return false;
    }
    api->acls_loaded = api->quorum != NULL && quorum_caught_up(api->quorum);
    return !api->acls_loaded && request->row->access[0].kind != ACCESS_PUBLIC &&
           !(broker_settings_starts_early(api->settings, context->listener_name) &&
             authorizer_is_super_user(api->authorizer, context->principal->text));
}

static void reject_early_request(struct request *request)
{
    if (request->envelope != NULL) {
        api_reject_envelope(request, KAFKA_NOT_CONTROLLER);
        return;
    }
    struct err_text why;
    err_set(&why,
            "%.200s cannot be served until the ACLs are loaded; if it is a controller, it must be "
            "in super.users, and listener %s must be in early.start.listeners (the default)",
            request->context.principal->text, request->context.listener_name);
    request_close_connection(request, why.text);
}

/* As in Kafka, the active controller authorizes what a broker merely forwards, because its ACLs are
 * current. If that controller is on this node, server/controller_client.c runs the checks. */
static bool is_authorized_by_controller(const struct request *request)
{
    void (*handle)(struct request *) = request->row->handle;
    return request->context.listener == API_BROKER &&
           (handle == api_controller_call || handle == api_voter_call ||
            handle == api_incremental_alter_configs);
}

static void authorize_and_handle(struct request *request)
{
    if (precedes_acls(request)) {
        reject_early_request(request);
        return;
    }
    void *denial = is_authorized_by_controller(request) ? NULL : request_authorize(request);
    if (denial != NULL) {
        request_respond(request, denial);
        return;
    }
    request->row->handle(request);
}

void request_dispatch(struct request *request)
{
    request->dispatched_us = request->api->env->callback_start_us;
    throttling_begin(request);
    authorize_and_handle(request);
}
