#include "broker/server/bootstrap_check.h"

#include "broker/rpc/query_all_voters.h"
#include "broker/server/server_internal.h"
#include "common/base/printable.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"

enum { INTERVAL_MS = 30000, CONFIRM_MS = 5000 };

static bool is_voter_address(const struct broker *broker, const char *host, uint16_t port)
{
    const struct quorum_voter_set *set = quorum_voters(broker->quorum);
    return ARRAY_ANY(voter, set->voters, set->count,
                     voter->port == port && (strcasecmp(voter->host, host) == 0 ||
                                             strcasecmp(host, "localhost") == 0));
}

static bool on_response(void *ctx, const struct voter *server, const struct client_result *reply)
{
    struct bootstrap_check *check = ctx;
    const struct describe_cluster_response *response = reply->response;
    const struct quorum_voter_set *set = quorum_voters(check->broker->quorum);
    if (is_voter_address(check->broker, server->host, server->port)) {
        return false;
    }
    if (response == NULL || response->error_code != KAFKA_NONE || response->cluster_id.size <= 0) {
        err_set(&check->next.absent,
                "it is the only voter, and the controller at %s:%u has not joined", server->host,
                server->port);
    } else if (!wire_str_is(response->cluster_id, check->broker->cluster_id)) {
        err_set(&check->next.foreign, "the controller at %s:%u belongs to cluster %.*s",
                server->host, server->port, (int)response->cluster_id.size,
                response->cluster_id.data);
        printable_replace(check->next.foreign.text);
    } else if (response->controller_id >= 0 &&
               !ARRAY_ANY(voter, set->voters, set->count, voter->id == response->controller_id)) {
        err_set(&check->next.foreign, "the controller at %s:%u has another leader, node %d",
                server->host, server->port, response->controller_id);
    }
    return false;
}

static void on_done(void *ctx)
{
    struct bootstrap_check *check = ctx;
    RELEASE_AND_NULL(voter_query_free, check->query);
    /* A leader that has just left the quorum names itself until it has found its successor. */
    bool is_foreign = check->next.foreign.text[0] != '\0';
    check->is_foreign_confirmed = is_foreign && check->latest.foreign.text[0] != '\0';
    check->latest = check->next;
    check->next = (struct bootstrap_findings){0};
    check->due_ms = env_now_ms(check->broker->env) +
                    (is_foreign && !check->is_foreign_confirmed ? CONFIRM_MS : INTERVAL_MS);
}

/* A quorum that has shrunk, or was recovered from one survivor, still lists its former hosts. */
static bool knows_other_controller(const struct broker *broker)
{
    FOR_EACH_CONTROLLER(controller, broker->image) {
        if (controller->id != broker->node_id) {
            return true;
        }
    }
    return quorum_voters(broker->quorum)->count > 1;
}

static bool is_needed(const struct broker *broker)
{
    const struct broker_settings *settings = broker->settings;
    return quorum_leader(broker->quorum) == broker->node_id && settings->voters.count == 0 &&
           ARRAY_ANY(server, settings->bootstrap_servers.items, settings->bootstrap_servers.count,
                     !is_voter_address(broker, server->host, server->port));
}

const char *bootstrap_check_poll(struct bootstrap_check *check)
{
    static const struct voter_query_events events = {.response = on_response, .done = on_done};
    static const struct describe_cluster_request request = {.endpoint_type = ENDPOINT_CONTROLLERS};
    const struct broker *broker = check->broker;
    if (!is_needed(broker)) {
        bootstrap_check_reset(check);
    } else if (check->query == NULL && env_now_ms(broker->env) >= check->due_ms) {
        check->query = voter_query_new(broker->env, broker->settings, WIRE_DESCRIBE_CLUSTER,
                                       &request, &events, check);
    }
    const struct bootstrap_findings *found = &check->latest;
    if (check->is_foreign_confirmed) {
        return found->foreign.text;
    }
    /* A single address may be another name for this node, such as a Kubernetes Service. */
    bool awaits_controller =
        broker->settings->bootstrap_servers.count > 1 && !knows_other_controller(broker);
    return awaits_controller && found->absent.text[0] != '\0' ? found->absent.text : NULL;
}

void bootstrap_check_reset(struct bootstrap_check *check)
{
    voter_query_free(check->query);
    *check = (struct bootstrap_check){.broker = check->broker};
}
