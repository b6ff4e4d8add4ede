/* The path of every request, whether it arrives directly or inside an Envelope (KIP-590):
 *
 *   authenticate  connections/client_connection.c, between the header and the body
 *   decode        request_decode_header() and request_decode_body()
 *   quota         throttling_admit() in the server, and request_respond() after the handler
 *   authorize     request_dispatch(), with the checks of access.h
 *   handler       the API's row in api_table.c
 *   metrics       complete_request() in request.c, which every finished request passes through
 *
 * Failure modes: decoding reports an unsupported API or version, or a malformed request, to its
 * caller. Only ApiVersions reaches its handler with an unknown version (KIP-511). */
#include "broker/api/handlers.h"
#include "broker/quorum/quorum.h"
#include "broker/security/authorizer.h"
#include "common/wire/decoded_frame.h"
#include "common/wire/kafka_error.h"
#include "common/wire/message_keys.h"
#include "common/wire/reflection.h"
#include "common/wire/string_codec.h"

enum {
    ENTRIES_MAX = 1 << 20,
    /* A reassignment lists each partition with its replicas, and a Fetch may list it twice. */
    ENTRIES_PER_PARTITION = 8,
    /* MirrorMaker 2 sets or deletes every config of every topic in one request. */
    CONFIGS_PER_TOPIC = 48,
    OTHER_ENTRIES_FACTOR = 5,
    LONG_NAME_BYTES = 256,
    FRAME_BYTES_PER_ENTRY = 1024,
    DECODED_BYTES_PER_ENTRY = 256
};

enum kafka_error request_decode_header(struct request *request, struct wire_in *in,
                                       struct err_text *why)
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
    int route =
        request->envelope != NULL ? API_IN_ENVELOPE | API_IN_RELAY : (int)request->context.listener;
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

/* Most handlers treat all entries of a request in one turn. An honest client names partitions that
 * exist, so the limit follows the size of the cluster. This node cannot tell how many groups or
 * transactions there are, and the requests of other nodes combine those of many clients. */
static int64_t entry_limit(const struct request *request)
{
    int64_t limit = request->api->max_request_entries;
    switch (request->header.api_key) {
    case WIRE_ADD_PARTITIONS_TO_TXN:
    case WIRE_WRITE_TXN_MARKERS:
    case WIRE_WRITE_SHARE_GROUP_STATE:
        if (api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
            return ENTRIES_MAX;
        }
        break;
    case WIRE_PRODUCE:
    case WIRE_FETCH:
    case WIRE_LIST_OFFSETS:
    case WIRE_METADATA:
    case WIRE_OFFSET_COMMIT:
    case WIRE_TXN_OFFSET_COMMIT:
    case WIRE_OFFSET_DELETE:
    case WIRE_SHARE_GROUP_HEARTBEAT:
    case WIRE_ALTER_SHARE_GROUP_OFFSETS:
    case WIRE_DELETE_SHARE_GROUP_OFFSETS:
    case WIRE_DELETE_RECORDS:
    case WIRE_OFFSET_FOR_LEADER_EPOCH:
    case WIRE_DESCRIBE_LOG_DIRS:
    case WIRE_ALTER_REPLICA_LOG_DIRS:
    case WIRE_DESCRIBE_PRODUCERS:
    case WIRE_DESCRIBE_TOPIC_PARTITIONS:
    case WIRE_CONSUMER_GROUP_HEARTBEAT:
    case WIRE_STREAMS_GROUP_HEARTBEAT:
        break;
    case WIRE_INCREMENTAL_ALTER_CONFIGS:
        limit = limit * OTHER_ENTRIES_FACTOR +
                CONFIGS_PER_TOPIC * (int64_t)image_topic_count(request->api->image);
        break;
    default:
        limit *= OTHER_ENTRIES_FACTOR;
    }
    limit += ENTRIES_PER_PARTITION * (int64_t)image_partition_count(request->api->image);
    return limit < ENTRIES_MAX ? limit : ENTRIES_MAX;
}

/* An array element can take a single byte in a request, but hundreds in a handler's state and in
 * the response. Handlers also copy or hash a topic's or group's name for each of its partitions. */
static bool has_too_many_entries(const struct request *request, const struct wire_api *api,
                                 int64_t limit)
{
    struct wire_value body =
        wire_value_of(api->request, request->header.api_version, request->body);
    /* Counting is skipped if even a frame that is half name and half elements is within the limit.
     */
    int64_t size = (int64_t)request->frame->size;
    return size * (2 + size / (4 * (int64_t)LONG_NAME_BYTES)) > limit &&
           wire_value_count_nested(body, LONG_NAME_BYTES) > limit;
}

static enum kafka_error reject_large_request(const struct wire_api *api, int64_t limit,
                                             struct err_text *why)
{
    err_set(why,
            "the %s request has too many entries (the limit is %lld, or fewer with long names); "
            "send several smaller requests, or raise max.request.entries",
            api->name, (long long)limit);
    return KAFKA_INVALID_REQUEST;
}

static enum err read_body(struct request *request, const struct wire_message *message,
                          struct wire_in *in, int64_t limit)
{
    int16_t version = request->header.api_version;
    request->body = decoded_frame_read(request->decoded, message, version, in);
    if (request->body != NULL) {
        return ERR_NONE;
    }
    size_t max_bytes = API_DECODED_MIN_BYTES + (size_t)limit * DECODED_BYTES_PER_ENTRY;
    request->body = arena_alloc(&request->arena, wire_message_size(message));
    return wire_decode_within(message, version, in, request->body, &request->arena,
                              MIN(max_bytes, API_DECODED_MAX_BYTES));
}

enum kafka_error request_decode_body(struct request *request, struct wire_in *in,
                                     struct err_text *why)
{
    const struct wire_api *api = wire_api_of(request->header.api_key);
    if (request->unsupported_version) {
        request->body = arena_alloc(&request->arena, wire_message_size(api->request));
        wire_defaults(api->request, request->body);
        return KAFKA_NONE;
    }
    int64_t limit = entry_limit(request);
    /* Decoding checks every byte of a string, but does not look at records. */
    if (api->key != WIRE_PRODUCE && (int64_t)request->frame->size / FRAME_BYTES_PER_ENTRY > limit) {
        return reject_large_request(api, limit, why);
    }
    enum err error = read_body(request, api->request, in, limit);
    if (error == ERR_TOO_LARGE ||
        (error == ERR_NONE && has_too_many_entries(request, api, limit))) {
        return reject_large_request(api, limit, why);
    }
    if (error != ERR_NONE) {
        return ERR_FAIL(why, KAFKA_INVALID_REQUEST, "cannot decode %s request version %d: %s",
                        api->name, request->header.api_version, err_name(error));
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
 * current. If that controller is on this node, forwarding/controller_client.c runs the checks. */
static bool is_authorized_by_controller(const struct request *request)
{
    void (*handle)(struct request *) = request->row->handle;
    return request->context.listener == API_BROKER &&
           (handle == api_controller_call || handle == api_voter_call ||
            handle == api_incremental_alter_configs);
}

void request_dispatch(struct request *request)
{
    request->dispatched_us = request->api->env->callback_start_us;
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
