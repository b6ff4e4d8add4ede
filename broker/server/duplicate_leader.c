/* Detects that another process with this node's id leads the metadata quorum. A node never follows
 * a leader with its own id, so it would never reach the controller that rejects duplicates.
 *
 * Happy path: a starting node finds no leader -> it sends DescribeQuorum to all controllers,
 * including the address of its own id -> none responds as the leader with that id.
 *
 * Failure modes: if one does, the node exits with code 3. The claims of followers prove nothing,
 * because they also name a leader that has just restarted. */
#include "broker/rpc/query_all_voters.h"
#include "broker/server/server_internal.h"
#include "common/base/runbooks.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_quorum.h"

static bool on_response(void *ctx, const struct voter *voter, const struct client_result *reply)
{
    struct broker *broker = ctx;
    const struct describe_quorum_response *response = reply->response;
    if (response == NULL || response->error_code != KAFKA_NONE || response->topics.count != 1 ||
        response->topics.items[0].partitions.count != 1) {
        return false;
    }
    const struct describe_quorum_response_partition *log =
        response->topics.items[0].partitions.items;
    if (log->error_code != KAFKA_NONE) {
        return false;
    }
    if (log->leader_id == broker->node_id && quorum_leader(broker->quorum) < 0) {
        server_fail(
            broker, BROKER_EXIT_REFUSED,
            "node.id %d is in use by another node, which leads the metadata quorum according "
            "to %s:%u. Give this node an unused node.id and empty log directories, or stop "
            "the other node first if this one replaces it; see " RUNBOOK_DUPLICATE_NODE,
            broker->node_id, voter->host, voter->port);
    }
    return true;
}

static void on_done(void *ctx)
{
    duplicate_leader_cancel(ctx);
}

void duplicate_leader_check(struct broker *broker)
{
    static const struct voter_query_events events = {
        .response = on_response, .done = on_done, .includes_own_id = true};
    static struct describe_quorum_request_partition partition = {.partition_index = 0};
    static struct describe_quorum_request_topic topic = {
        .topic_name = {QUORUM_TOPIC, sizeof QUORUM_TOPIC - 1},
        .partitions = {.items = &partition, .count = 1}};
    static const struct describe_quorum_request request = {.topics = {.items = &topic, .count = 1}};
    if (broker->phase == BROKER_STARTING && broker->leader_query == NULL) {
        broker->leader_query = voter_query_new(broker->env, broker->settings, WIRE_DESCRIBE_QUORUM,
                                               &request, &events, broker);
    }
}

void duplicate_leader_cancel(struct broker *broker)
{
    RELEASE_AND_NULL(voter_query_free, broker->leader_query);
}
