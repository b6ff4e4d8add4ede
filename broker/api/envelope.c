/* Envelope (KIP-590) carries a client request, and the client's identity, from a broker to the
 * active controller. Only controller listeners serve it.
 *
 * Happy path: the embedded request is decoded and submitted to the local controller. The response
 * header and body are returned as bytes.
 *
 * Failure modes: the Envelope itself fails if the embedded request is malformed or not forwardable.
 * It fails with NOT_CONTROLLER if this controller is inactive, which makes the broker retry. */
#include <arpa/inet.h>

#include "broker/api/handlers.h"
#include "common/base/assert.h"

struct envelope {
    struct request *request;
    struct wire_request_header header; /* The header of the embedded request. */
    struct api_call call;
    char client_host[INET6_ADDRSTRLEN];
};

static void respond_error(struct request *request, int16_t error)
{
    struct envelope_response *response = api_response(request);
    response->error_code = error;
    response->response_data = (struct wire_bytes){NULL, -1};
    request_respond(request, response);
}

static void respond(struct envelope *envelope)
{
    struct request *request = envelope->request;
    const struct wire_api *api = wire_api_of(envelope->header.api_key);
    struct wire_out out = {0};
    wire_put_response_header(&out, envelope->header.api_key, envelope->header.api_version,
                             envelope->header.correlation_id);
    enum err error =
        wire_encode(api->response, envelope->header.api_version, envelope->call.response, &out);
    ASSERT(error == ERR_NONE && out.splice_count == 0);
    struct envelope_response *response = api_response(request);
    response->response_data = (struct wire_bytes){out.bytes.data, (int32_t)out.bytes.size};
    request_respond(request, response);
    wire_out_free(&out);
}

static void on_done(struct api_call *call)
{
    struct envelope *envelope = call->ctx;
    if (call->error_code == KAFKA_NOT_CONTROLLER) {
        respond_error(envelope->request, KAFKA_NOT_CONTROLLER);
    } else {
        respond(envelope);
    }
}

static void on_cancel(struct request *request)
{
    struct envelope *envelope = request->state;
    request->api->controller_cancel(request->api->ctx, &envelope->call);
}

/* Returns true if `bytes` is a valid serialized principal: an int16 version followed by
 * DefaultPrincipalData (Kafka's DefaultKafkaPrincipalBuilder). */
static bool is_principal_valid(struct request *request, struct wire_bytes bytes)
{
    struct default_principal_data principal;
    struct wire_in in = wire_in_of(bytes.data, bytes.size > 0 ? (size_t)bytes.size : 0);
    int16_t version = wire_get_i16(&in);
    return version == 0 && wire_decode(&wire_default_principal_data, version, &in, &principal,
                                       &request->arena) == ERR_NONE;
}

/* Returns true for the APIs that brokers forward to the controller. */
static bool is_forwarded(const struct api_row *row)
{
    return (row->handle == api_controller_call || row->handle == api_incremental_alter_configs ||
            row->handle == api_describe_quorum || row->handle == api_voter_call) &&
           (row->listeners & API_BROKER) && (row->listeners & API_CONTROLLER);
}

/* Decodes the embedded request. Returns 0 or the error code for the Envelope response. */
static int16_t open_envelope(struct envelope *envelope, void **body)
{
    struct request *request = envelope->request;
    const struct envelope_request *outer = request->body;
    struct wire_request_header *header = &envelope->header;
    struct wire_in in = wire_in_of(outer->request_data.data, (size_t)outer->request_data.size);
    int32_t address = outer->client_host_address.size;
    if (address != 4 && address != 16) {
        return KAFKA_INVALID_REQUEST;
    }
    envelope->call.principal =
        inet_ntop(address == 4 ? AF_INET : AF_INET6, outer->client_host_address.data,
                  envelope->client_host, sizeof envelope->client_host);
    if (!is_principal_valid(request, outer->request_principal)) {
        return KAFKA_PRINCIPAL_DESERIALIZATION_FAILURE;
    }
    enum err error = wire_get_request_header(&in, header);
    const struct api_row *row = api_row_of(header->api_key);
    if (row == NULL && wire_api_of(header->api_key) != NULL) {
        /* This error makes the forwarding broker fetch this controller's API versions again. */
        return KAFKA_UNSUPPORTED_VERSION;
    }
    if (row == NULL || !is_forwarded(row)) {
        return KAFKA_INVALID_REQUEST;
    }
    if (error != ERR_NONE) {
        return error == ERR_UNSUPPORTED ? KAFKA_UNSUPPORTED_VERSION : KAFKA_INVALID_REQUEST;
    }
    const struct wire_message *message = wire_api_of(header->api_key)->request;
    *body = arena_alloc(&request->arena, wire_message_size(message));
    error = wire_decode_within(message, header->api_version, &in, *body, &request->arena,
                               API_DECODED_MAX_BYTES);
    return error == ERR_NONE ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
}

void api_envelope(struct request *request)
{
    struct envelope *envelope = arena_alloc(&request->arena, sizeof *envelope);
    void *body = NULL;
    envelope->request = request;
    int16_t error = open_envelope(envelope, &body);
    if (error != KAFKA_NONE) {
        respond_error(request, error);
        return;
    }
    const struct wire_message *message = wire_api_of(envelope->header.api_key)->response;
    struct api_call *call = &envelope->call;
    call->api_key = envelope->header.api_key;
    call->version = envelope->header.api_version;
    call->request = body;
    call->response = arena_alloc(&request->arena, wire_message_size(message));
    wire_defaults(message, call->response);
    call->arena = &request->arena;
    call->done = on_done;
    call->ctx = envelope;
    call->local_only = true;
    request->state = envelope;
    request->cancel = on_cancel;
    request->api->controller_submit(request->api->ctx, call);
}
