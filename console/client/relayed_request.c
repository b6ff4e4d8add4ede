#include "console/client/relayed_request.h"

#include "common/wire/messages/relay.h"
#include "console/client/response_limits.h"

enum { DECODED_MAX_BYTES = 256 << 20 };

static int16_t version_of(const struct client_request *request)
{
    return MIN(request->max_version, wire_api_advertised_max(wire_api_of(request->api_key)));
}

struct wire_bytes relayed_request_encode(const struct client_request *request, struct arena *arena)
{
    ASSERT(request->body != NULL);
    LOCAL_WIRE_OUT(out);
    struct wire_request_header header = {.api_key = request->api_key,
                                         .api_version = version_of(request),
                                         .client_id = wire_str("barnabas")};
    wire_put_request_header(&out, &header);
    enum err error =
        wire_encode(wire_api_of(header.api_key)->request, header.api_version, request->body, &out);
    ASSERT(error == ERR_NONE);
    return (struct wire_bytes){arena_dup(arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
}

static enum err error_of(enum kafka_error code)
{
    return code == KAFKA_UNSUPPORTED_VERSION || code == KAFKA_INVALID_REQUEST ? ERR_UNSUPPORTED
           : code == KAFKA_CLUSTER_AUTHORIZATION_FAILED                       ? ERR_ACCESS
           : code == KAFKA_VOTER_NOT_FOUND                                    ? ERR_NOT_FOUND
           : code == KAFKA_REQUEST_TIMED_OUT                                  ? ERR_TIMEOUT
           : code == KAFKA_NETWORK_EXCEPTION                                  ? ERR_UNREACHABLE
                                                                              : ERR_BUSY;
}

struct client_result relayed_request_decode(const struct client_request *request,
                                            const struct client_result *relay, struct arena *arena)
{
    const struct relay_response *outer = relay->response;
    if (outer == NULL) {
        return *relay;
    }
    if (outer->error_code != KAFKA_NONE) {
        return (struct client_result){.error = error_of(outer->error_code),
                                      .kafka_error = outer->error_code,
                                      .error_message =
                                          outer->error_message.size > 0
                                              ? wire_str_dup(arena, outer->error_message)
                                              : kafka_error_name(outer->error_code)};
    }
    const struct wire_api *api = wire_api_of(request->api_key);
    int16_t version = version_of(request);
    void *response = arena_alloc(arena, wire_message_size(api->response));
    struct wire_in in = wire_in_of(outer->response_data.data, (size_t)outer->response_data.size);
    int32_t correlation_id = 0;
    bool is_valid = wire_get_response_header(&in, api->key, version, &correlation_id) == ERR_NONE &&
                    wire_decode_within(api->response, version, &in, response, arena,
                                       DECODED_MAX_BYTES) == ERR_NONE;
    const char *problem =
        is_valid ? response_limits_check(&response_limits_default, api->key, version, response)
                 : "the response is malformed";
    if (problem != NULL) {
        return (struct client_result){.error = ERR_CORRUPT, .error_message = problem};
    }
    return (struct client_result){
        .error_message = "", .version = version, .response = response, .frame = relay->frame};
}
