/* The linker passes the calls through this file.
 *
 * Invariants:
 * - A Metadata response matches the broker's image, and redirects the clients of a leader that
 *   may have been replaced. */
#include "tests/sim/checkers/metadata_responses.h"

#include "broker/api/handlers.h"
#include "broker/api/metadata_cache.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/metadata.h"
#include "tests/sim/checkers/link_faults.h"

#define IDS(array) ((struct image_ids){(array).items, (array).count})

__typeof__(request_respond) __real_request_respond, __wrap_request_respond;
__typeof__(metadata_cache_get) __real_metadata_cache_get, __wrap_metadata_cache_get;

static struct simulation *observed;

/* The last client whose write an isolated leader has refused. */
static struct refused_writer {
    const struct api_context *api;
    int64_t detected_ms; /* Tells this isolation from a later one. */
    char host[sizeof((struct env_peer){}).host];
    int64_t refused_ms;
} refused;

void metadata_responses_observe(struct simulation *run)
{
    observed = run;
    refused = (struct refused_writer){};
}

static void note_refused_writer(const struct request *request)
{
    refused = (struct refused_writer){.api = request->api,
                                      .detected_ms = request->api->replicas->isolation.detected_ms,
                                      .refused_ms = env_now_ms(request->api->env)};
    memcpy(refused.host, request->context.peer.host, sizeof refused.host);
}

/* An isolation may begin between the turns of a request, so this checks only a lasting one. */
static bool must_redirect(const struct request *request, const struct uuid *topic_id, int32_t index)
{
    enum { REDIRECT_MS = 5000 };
    struct replica_manager *replicas = request->api->replicas;
    return request->api == refused.api &&
           link_faults_isolated_broker(observed) == request->api->broker_id &&
           refused.detected_ms >= 0 &&
           request->arrived_ms > MAX(refused.refused_ms, refused.detected_ms + REDIRECT_MS) &&
           replicas->isolation.detected_ms == refused.detected_ms &&
           request->arrived_ms < refused.refused_ms + REDIRECT_MS &&
           strcmp(request->context.peer.host, refused.host) == 0 &&
           replicas_leader_is_isolated(replicas, topic_id, index);
}

/* Returns the name of a wrong field, or NULL. The workloads use the latest version. */
static const char *find_difference(const struct request *request,
                                   const struct image_partition *partition,
                                   const struct metadata_response_partition *sent)
{
    int32_t leader = api_endpoint(request, partition->leader) != NULL ? partition->leader : -1;
    if (leader == request->api->broker_id && request->close_after_response && sent->leader_id < 0) {
        leader = -1; /* The broker redirects the client. */
    }
    if (sent->leader_id != leader || sent->leader_epoch != partition->leader_epoch ||
        (sent->error_code == KAFKA_NONE) != (leader >= 0)) {
        return "leader";
    }
    if (!ids_equal(IDS(sent->replica_nodes), partition->replicas) ||
        !ids_equal(IDS(sent->isr_nodes), partition->isr)) {
        return "replicas or ISR";
    }
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        bool is_online = api_endpoint(request, id) != NULL &&
                         image_has_directory(image_broker(request_image(request), id),
                                             &partition->directories[i]);
        if (is_online == ids_contain(IDS(sent->offline_replicas), id)) {
            return "offline replicas";
        }
    }
    return NULL;
}

static void check_response(const struct request *request, const void *response)
{
    LOCAL_ARENA(arena);
    LOCAL_WIRE_OUT(out);
    struct metadata_response decoded;
    enum err error = wire_encode(&wire_metadata_response, request->encode_version, response, &out);
    ASSERT(error == ERR_NONE);
    struct wire_in in = wire_in_of(out.bytes.data, out.bytes.size);
    error = wire_decode(&wire_metadata_response, request->encode_version, &in, &decoded, &arena);
    ASSERT(error == ERR_NONE);
    FOR_EACH(sent, decoded.topics.items, decoded.topics.count) {
        if (sent->error_code != KAFKA_NONE) {
            continue;
        }
        const struct image_topic *topic =
            image_topic_by_id(request_image(request), &sent->topic_id);
        const char *field =
            sent->partitions.count != topic->partition_count ? "partition count" : NULL;
        for (int32_t i = 0; field == NULL && i < topic->partition_count; i++) {
            field = find_difference(request, topic->partitions[i], &sent->partitions.items[i]);
            if (sent->partitions.items[i].leader_id == request->api->broker_id &&
                must_redirect(request, &topic->id, i)) {
                field = "leader, itself, to a writer that it has refused as an isolated leader,";
            }
        }
        if (field != NULL) {
            report_violation(&observed->status,
                             "server %d sends Metadata with the wrong %s for topic %s",
                             request->api->broker_id, field, topic->name);
        }
    }
}

void __wrap_request_respond(struct request *request, const void *response)
{
    if (observed != NULL && request->header.api_key == WIRE_METADATA) {
        check_response(request, response);
    }
    if (observed != NULL && request->header.api_key == WIRE_PRODUCE &&
        request->close_after_response) {
        note_refused_writer(request);
    }
    __real_request_respond(request, response);
}

static void check_not_redirected(const struct api_context *api, struct metadata_block_id block)
{
    for (int32_t i = 0; i < METADATA_BLOCK_PARTITIONS; i++) {
        int32_t index = block.index * METADATA_BLOCK_PARTITIONS + i;
        const struct image_partition *partition =
            image_partition_of(api->image, &block.topic_id, index);
        if (partition == NULL) {
            return;
        }
        if (partition->leader == api->broker_id &&
            replicas_should_redirect(api->replicas, &block.topic_id, index)) {
            report_violation(&observed->status,
                             "server %d uses cached Metadata while it must redirect clients",
                             api->broker_id);
        }
    }
}

/* A redirection may begin or end between the turns of a request, so the response cannot show this.
 */
const struct wire_encoded_items *__wrap_metadata_cache_get(struct metadata_cache *cache,
                                                           const struct metadata_cache_key *key,
                                                           int64_t now_ms)
{
    for (int i = 0; observed != NULL && i < observed->server_count; i++) {
        const struct broker *broker = observed->servers[i].broker;
        if (broker != NULL && broker->api.metadata_cache == cache) {
            check_not_redirected(&broker->api, key->block);
        }
    }
    return __real_metadata_cache_get(cache, key, now_ms);
}
