/* Finds the nodes that have the newest metadata, for requests that any node can handle. A broker
 * that is cut off from the controller keeps serving what it last received.
 *
 * Happy path: the client reads the list of nodes, and sends ApiVersions to a sample of them. In
 * KRaft, its FinalizedFeaturesEpoch is the offset of the last metadata record that the node has
 * applied (Kafka's KRaftMetadataCache.features). links_choose_any() prefers the highest offset.
 * Failure modes: requests wait only briefly for a silent node, and a late response still counts. */
#include "common/base/version.h"
#include "common/client/cluster_internal.h"
#include "common/wire/messages/api_versions.h"

enum {
    MAX_SAMPLED_NODES = 8,
    VALID_MS = 2500,
    WAIT_MS = 300,          /* In addition to twice the duration of a handshake. */
    MINORITY_WAIT_MS = 1000 /* A further wait while most of the sample is not even connected. */
};

void survey_note_versions(struct cluster_link *link, const struct api_versions_response *r)
{
    link->metadata_offset = r->finalized_features_epoch;
    link->metadata_read_ms = link->cluster->now_ms;
    link->is_surveyed = false;
}

static void on_versions(void *ctx, const struct client_result *result)
{
    struct cluster_link *link = ctx;
    link->is_surveyed = false;
    if (result->response != NULL) {
        survey_note_versions(link, result->response);
    }
}

/* Returns true if a new offset will come, from a handshake or from a request. */
static bool request_offset(struct cluster_link *link, int64_t now_ms)
{
    if (link->state != LINK_READY) {
        return now_ms >= link->retry_ms; /* cluster_tick() connects the surveyed links. */
    }
    WIRE_MESSAGE(api_versions_request, body);
    body.client_software_name = wire_str("barnabas");
    body.client_software_version = wire_str(version_release());
    struct client_request request = client_request_of(
        WIRE_API_VERSIONS, &body, link->cluster->options.connect_ms, on_versions, link);
    struct err_text why;
    /* A node that fails here keeps its earlier offset, which is a lower bound. */
    return now_ms - link->metadata_read_ms >= VALID_MS &&
           client_conn_send(link->conn, &request, now_ms, &why) == ERR_NONE;
}

static void start_survey(struct cluster *c, int64_t now_ms)
{
    size_t count = MIN(c->node_count, (size_t)MAX_SAMPLED_NODES);
    c->survey_began_ms = now_ms;
    c->next_survey_ms = now_ms + VALID_MS;
    for (size_t i = 0; i < count; i++) {
        /* The sample is spread, because nodes with adjacent ids often share a network. */
        struct cluster_link *link = c->node_links[i * c->node_count / count];
        if (!link->is_surveyed && request_offset(link, now_ms)) {
            link->is_surveyed = true;
            link->surveyed_ms = now_ms;
        }
    }
}

/* Returns until when requests wait for the current survey, or INT64_MIN if it is complete. */
static int64_t survey_deadline_ms(const struct cluster *c, int64_t handshake_ms)
{
    int connected = 0;
    int awaited = 0;
    int untried = 0;
    for (size_t i = 0; i < c->node_count; i++) {
        const struct cluster_link *link = c->node_links[i];
        bool is_awaited = (link->is_surveyed || link->identity.is_asking) &&
                          link->surveyed_ms == c->survey_began_ms;
        connected += link->state == LINK_READY;
        awaited += is_awaited;
        untried += is_awaited && link->state != LINK_READY && link->error == ERR_NONE;
    }
    int64_t wait_ms = WAIT_MS + 2 * handshake_ms + (untried >= connected ? MINORITY_WAIT_MS : 0);
    return awaited == 0 ? INT64_MIN : c->survey_began_ms + wait_ms;
}

bool survey_delays_request(struct pending_request *pending, const struct cluster_link *best,
                           int64_t now_ms)
{
    struct cluster *c = pending->cluster;
    if (!c->options.prefers_newest_metadata || best->metadata_offset <= 0 || c->node_count == 1) {
        return false;
    }
    if (c->lookups == 0) {
        pending->needs_metadata = c->needs_metadata = true;
        return true;
    }
    if (pending->created_ms >= c->next_survey_ms) {
        start_survey(c, now_ms);
    }
    int64_t until_ms = survey_deadline_ms(c, best->handshake_ms);
    until_ms = MIN(until_ms, pending->created_ms + pending->request.timeout_ms / 2);
    if (now_ms < until_ms) {
        c->survey_wake_ms = MIN(c->survey_wake_ms, until_ms);
    }
    return now_ms < until_ms;
}
