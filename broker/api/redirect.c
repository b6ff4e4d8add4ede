#include "broker/api/redirect.h"

#include "broker/api/api.h"
#include "broker/replica/replica.h"
#include "common/base/hash.h"

/* Longer than the pause between a producer's error and its Metadata request. kafka-go takes the
 * longest, up to six seconds. */
enum { REMEMBER_MS = 8000 };

static uint64_t hash_client(const struct request *request)
{
    struct wire_str id = request->header.client_id;
    const char *host = request->context.peer.host;
    return hash_bytes(host, strlen(host)) * 31 + hash_bytes(id.data, (size_t)MAX(id.size, 0));
}

void redirect_note_writer(const struct request *request)
{
    uint64_t hash = hash_client(request);
    request->api->redirected_writers.slots[hash % REDIRECT_WRITERS_MAX] =
        (struct redirected_writer){hash, env_now_ms(request->api->env) + REMEMBER_MS};
}

static bool is_refused_writer(const struct request *request)
{
    uint64_t hash = hash_client(request);
    const struct redirected_writer *slot =
        &request->api->redirected_writers.slots[hash % REDIRECT_WRITERS_MAX];
    return slot->hash == hash && env_now_ms(request->api->env) < slot->until_ms;
}

bool redirect_applies(const struct request *request, const struct uuid *topic_id, int32_t partition)
{
    struct replica_manager *replicas = request->api->replicas;
    return replicas_should_redirect(replicas, topic_id, partition) ||
           (replicas_leader_is_isolated(replicas, topic_id, partition) &&
            is_refused_writer(request));
}
