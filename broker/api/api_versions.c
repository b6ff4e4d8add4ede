/* ApiVersions (KIP-35, KIP-511, KIP-584) returns the listener's APIs and the feature levels.
 *
 * A request of an unknown version gets a version 0 response with UNSUPPORTED_VERSION and the
 * supported range, so that a newer client can retry with a lower version. Features with a minimum
 * level of 0 are omitted before version 4, because older clients reject them (KAFKA-17011).
 * Private APIs are listed only for our own client library, so that other tools see Kafka's. */
#include "broker/api/handlers.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/metadata/topic_memory.h"
#include "broker/quorum/quorum.h"
#include "broker/telemetry/subscription.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"

/* Clients send telemetry requests for as long as they are advertised, even without a subscription.
 * Kafka advertises them only if it has a plug-in that receives the metrics. */
static bool is_advertised(const struct request *request, int16_t key)
{
    const struct api_versions_request *body = request->body;
    if (key == WIRE_GET_TELEMETRY_SUBSCRIPTIONS || key == WIRE_PUSH_TELEMETRY) {
        return telemetry_subscriptions_exist(request->api->image);
    }
    return key < WIRE_FIRST_PRIVATE_KEY || wire_str_is(body->client_software_name, "barnabas");
}

static void add_range(struct api_versions_response *response, int16_t key)
{
    const struct wire_api *api = wire_api_of(key);
    ASSERT(api != NULL);
    __auto_type range = &response->api_keys.items[response->api_keys.count++];
    range->api_key = api->key;
    range->min_version = wire_api_advertised_min(api);
    range->max_version = wire_api_advertised_max(api);
}

static void fill_ranges(struct request *request, struct api_versions_response *response)
{
    int count = 0;
    const struct api_row *rows = api_table(&count);
    API_RESERVE(request, response->api_keys, count);
    for (int i = 0; i < count; i++) {
        if ((rows[i].listeners & (int)request->context.listener) &&
            is_advertised(request, rows[i].key)) {
            add_range(response, rows[i].key);
        }
    }
}

enum { FEATURES_MAX = 16 };

static void add_finalized(struct request *request, struct api_versions_response *response,
                          const struct image_feature *feature)
{
    if (response->finalized_features.count == FEATURES_MAX) {
        return;
    }
    int32_t n = response->finalized_features.count++;
    response->finalized_features.items[n].name =
        wire_str(arena_strdup(&request->arena, feature->name));
    response->finalized_features.items[n].max_version_level = feature->level;
    response->finalized_features.items[n].min_version_level = feature->level;
}

/* Returns the feature ranges in this broker's registration or, without one, those of this build. */
static const struct image_feature_range *own_features(struct request *request, int32_t *count)
{
    const struct image *image = request->api->image;
    const struct image_broker *broker = image_broker(image, request->api->broker_id);
    if (broker != NULL) {
        *count = broker->feature_count;
        return broker->features;
    }
    *count = request->api->feature_count;
    return request->api->features;
}

static void fill_features(struct request *request, struct api_versions_response *response)
{
    int32_t known = 0;
    const struct image_feature_range *own = own_features(request, &known);
    API_RESERVE(request, response->supported_features, known);
    for (int32_t i = 0; i < known; i++) {
        /* Tools would offer to upgrade the private features, which are never finalized. */
        if (strcmp(own[i].name, BARNABAS_FEATURE) == 0 ||
            strcmp(own[i].name, TOPIC_MEMORY_FEATURE) == 0 ||
            (own[i].min == 0 && request->header.api_version < 4)) {
            continue;
        }
        int32_t n = response->supported_features.count++;
        response->supported_features.items[n].name =
            wire_str(arena_strdup(&request->arena, own[i].name));
        response->supported_features.items[n].min_version = own[i].min;
        response->supported_features.items[n].max_version = own[i].max;
    }
    API_RESERVE(request, response->finalized_features, FEATURES_MAX);
    FOR_EACH_FEATURE(feature, request->api->image) {
        add_finalized(request, response, feature);
    }
    /* kraft.version comes from the quorum, not from a FeatureLevelRecord. */
    const struct quorum *quorum = request->api->quorum;
    struct image_feature kraft = {.name = "kraft.version",
                                  .level = quorum != NULL ? quorum_kraft_version(quorum) : 0};
    if (kraft.level > 0) {
        add_finalized(request, response, &kraft);
    }
    response->finalized_features_epoch = image_offset(request->api->image);
}

/* KIP-511: letters and digits, with '-' and '.' allowed between them. */
static bool software_label_is_valid(struct wire_str label)
{
    for (int32_t i = 0; i < label.size; i++) {
        unsigned char c = (unsigned char)label.data[i];
        bool is_inner = i > 0 && i < label.size - 1;
        if (!isalnum(c) && !(is_inner && (c == '-' || c == '.'))) {
            return false;
        }
    }
    return label.size > 0;
}

/* From version 5, a client may name the cluster and the broker that it expects at this address. */
static enum kafka_error check_target(const struct request *request)
{
    const struct api_versions_request *body = request->body;
    bool names_cluster = body->cluster_id.size >= 0;
    if (names_cluster != (body->node_id != -1)) {
        return KAFKA_INVALID_REQUEST;
    }
    bool is_misrouted = names_cluster && request->context.listener == API_BROKER &&
                        (!wire_str_is(body->cluster_id, request->api->cluster_id) ||
                         body->node_id != request->api->broker_id);
    return is_misrouted ? KAFKA_REBOOTSTRAP_REQUIRED : KAFKA_NONE;
}

void api_api_versions(struct request *request)
{
    const struct api_versions_request *body = request->body;
    struct api_versions_response *response = api_response(request);
    if (request->unsupported_version) {
        response->error_code = KAFKA_UNSUPPORTED_VERSION;
        API_RESERVE(request, response->api_keys, 1);
        add_range(response, WIRE_API_VERSIONS);
    } else if (request->header.api_version >= 3 &&
               !(software_label_is_valid(body->client_software_name) &&
                 software_label_is_valid(body->client_software_version))) {
        response->error_code = KAFKA_INVALID_REQUEST;
    } else {
        response->error_code = check_target(request);
    }
    if (response->error_code == KAFKA_NONE) {
        fill_ranges(request, response);
        fill_features(request, response);
    }
    request_respond(request, response);
}
