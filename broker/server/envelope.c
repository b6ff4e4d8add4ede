/* Builds Envelope requests and decodes their responses, like Kafka's ForwardingManager. An Envelope
 * request carries the client's request bytes unchanged. Its response carries the header and body of
 * the response for the client. */
#include "broker/server/envelope.h"

#include <arpa/inet.h>
#include <string.h>

#include "common/base/assert.h"

/* Returns the address as 4 or 16 bytes in network order, or zeros if `host` is not an IP
 * address. */
static struct wire_bytes address_of(const char *host, struct arena *arena)
{
    uint8_t *bytes = arena_alloc(arena, 16);
    memset(bytes, 0, 16);
    bool v6 = inet_pton(AF_INET6, host, bytes) == 1;
    if (!v6) {
        inet_pton(AF_INET, host, bytes);
    }
    return (struct wire_bytes){bytes, v6 ? 16 : 4};
}

struct envelope_request *envelope_wrap(const struct api_call *call, struct arena *arena)
{
    const struct request *client = call->client;
    ASSERT(client != NULL && client->frame != NULL);
    struct envelope_request *envelope = arena_alloc(arena, sizeof *envelope);
    wire_defaults(&wire_envelope_request, envelope);
    envelope->request_data = (struct wire_bytes){client->frame->data, (int32_t)client->frame->size};
    envelope->request_principal = principal_serialize(client->context.principal, arena);
    envelope->client_host_address = address_of(client->context.peer.host, arena);
    return envelope;
}

int16_t envelope_unwrap(const struct api_call *call, const struct envelope_response *response)
{
    if (response->error_code != KAFKA_NONE) {
        return response->error_code;
    }
    const struct wire_message *message = wire_api_of(call->api_key)->response;
    int32_t size = response->response_data.size > 0 ? response->response_data.size : 0;
    /* The response frame is about to be freed, so decode a copy in the caller's arena. */
    uint8_t *bytes = arena_alloc(call->arena, (size_t)size + 1);
    if (size > 0) {
        memcpy(bytes, response->response_data.data, (size_t)size);
    }
    struct wire_in in = wire_in_of(bytes, (size_t)size);
    int32_t correlation_id = 0;
    enum err error = wire_get_response_header(&in, call->api_key, call->version, &correlation_id);
    if (error == ERR_NONE && correlation_id == call->client->header.correlation_id) {
        error = wire_decode(message, call->version, &in, call->response, call->arena);
    } else {
        error = ERR_INVALID;
    }
    return error == ERR_NONE ? KAFKA_NONE : KAFKA_UNKNOWN_SERVER_ERROR;
}
