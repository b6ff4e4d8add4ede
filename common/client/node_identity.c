/* Verifies that a connection leads to the broker that advertises its address (KIP-1242).
 *
 * Happy path: an ApiVersions request names the cluster and the broker, and requests for that broker
 * wait for the response. This follows the handshake, because a bootstrap connection is opened
 * before the ids are known, and must stay usable wherever it leads.
 *
 * Failure modes: after REBOOTSTRAP_REQUIRED, requests for that broker fail. The connection is then
 * replaced from time to time, to notice a repaired route. A node before Kafka 4.4 cannot be asked,
 * so only an address that several brokers advertise is refused. */
#include "common/base/version.h"
#include "common/client/cluster_internal.h"
#include "common/wire/messages/api_versions.h"

enum { FIRST_VERSION = 5, RECONNECT_MS = 10000 };

void identity_forget(struct cluster_link *link)
{
    mem_free(link->identity.refuted_ids);
    link->identity = (struct link_identity){.is_asking = link->identity.is_asking,
                                            .asked_id = -1,
                                            .broker_id = -1,
                                            .reconnect_ms = INT64_MAX};
}

enum identity_verdict identity_judge(const struct cluster_link *link, int32_t broker_id)
{
    const struct cluster *c = link->cluster;
    const struct link_identity *identity = &link->identity;
    int16_t min, max;
    if (!c->options.verifies_brokers || link->state != LINK_READY || c->at_controllers ||
        c->id == NULL) {
        return IDENTITY_ACCEPTED;
    }
    if (!client_conn_range(link->conn, WIRE_API_VERSIONS, &min, &max) || max < FIRST_VERSION) {
        bool is_shared = FIND_INDEX(i, c->node_count,
                                    c->node_links[i] == link && c->nodes[i].id != broker_id) >= 0;
        return is_shared ? IDENTITY_MISROUTED : IDENTITY_ACCEPTED;
    }
    if (identity->broker_id == broker_id) {
        return IDENTITY_ACCEPTED;
    }
    return ARRAY_CONTAINS(identity->refuted_ids, identity->refuted_count, broker_id)
               ? IDENTITY_MISROUTED
               : IDENTITY_UNKNOWN;
}

enum err identity_describe_error(const struct cluster_link *link, int32_t broker_id,
                                 struct err_text *text)
{
    char other[32] = "another node";
    if (link->identity.broker_id >= 0) {
        snprintf(other, sizeof other, "broker %d", (int)link->identity.broker_id);
    }
    return ERR_FAIL(text, ERR_STALE, "the address of broker %d, %s, %s %s", (int)broker_id,
                    link->name, link->identity.refuted_count > 0 ? "leads to" : "is also that of",
                    other);
}

bool identity_is_doubtful(const struct cluster_link *link)
{
    const struct link_identity *identity = &link->identity;
    return !link->bootstrap && identity->broker_id < 0 &&
           (identity->is_asking || identity->refuted_count > 0);
}

static void on_response(void *ctx, const struct client_result *result)
{
    struct cluster_link *link = ctx;
    struct link_identity *identity = &link->identity;
    const struct api_versions_response *response = result->response;
    identity->is_asking = false;
    if (response == NULL || identity->asked_id < 0) {
        return;
    }
    /* A gateway may accept any id, but one connection serves only one broker. */
    if (response->error_code == KAFKA_REBOOTSTRAP_REQUIRED || identity->broker_id >= 0) {
        *MEM_PUSH(identity->refuted_ids, identity->refuted_count, identity->refuted_capacity) =
            identity->asked_id;
        identity->reconnect_ms = MIN(identity->reconnect_ms, link->cluster->now_ms + RECONNECT_MS);
    } else {
        identity->broker_id = identity->asked_id;
    }
}

static void ask(struct cluster_link *link, int32_t broker_id, int64_t now_ms)
{
    WIRE_MESSAGE(api_versions_request, body);
    body.client_software_name = wire_str("barnabas");
    body.client_software_version = wire_str(version_release());
    body.cluster_id = wire_str(link->cluster->id);
    body.node_id = broker_id;
    struct client_request request = client_request_of(
        WIRE_API_VERSIONS, &body, link->cluster->options.connect_ms, on_response, link);
    link->identity.asked_id = broker_id;
    /* After an error, the waiting requests time out with link->why. */
    link->identity.is_asking =
        client_conn_send(link->conn, &request, now_ms, &link->why) == ERR_NONE;
}

void identity_verify_all(struct cluster *c, int64_t now_ms)
{
    for (size_t i = 0; i < c->node_count; i++) {
        struct cluster_link *link = c->node_links[i];
        if (!link->identity.is_asking && identity_judge(link, c->nodes[i].id) == IDENTITY_UNKNOWN) {
            ask(link, c->nodes[i].id, now_ms);
        }
    }
}
