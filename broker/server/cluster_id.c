/* Obtains the cluster id for an unformatted node from the other quorum voters.
 *
 * Happy path: the node repeatedly sends DescribeCluster to the voters until one of these holds:
 *   - A voter reports the cluster id that this node would derive from its own voter list.
 *   - A majority of the voters are registered controllers of the same cluster.
 *   - Every voter responds and none has metadata, so the cluster is new. The node adopts a voter's
 *     cluster id if there is one; otherwise the voter with the lowest node id generates it.
 *
 * Failure modes: the node logs a warning and keeps trying. It has not formatted anything, so it can
 * be restarted with a corrected controller.quorum.voters. A minority of addresses that lead to
 * another cluster cannot make the node join that cluster. */

#include "broker/server/cluster_id.h"

#include "broker/rpc/query_all_voters.h"
#include "broker/rpc/quorum_client.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"

enum { RETRY_MIN_MS = 10, RETRY_MAX_MS = 320 };

enum voter_state {
    VOTER_UNKNOWN, /* The voter gave no usable response to the latest DescribeCluster request. */
    VOTER_UNFORMATTED, /* The voter has no cluster id. */
    VOTER_FORMATTED,   /* The voter has a cluster id but no metadata. */
    VOTER_REGISTERED   /* The voter is a registered controller of its cluster. */
};

struct voter_report {
    enum voter_state state;
    char cluster_id[64]; /* Empty unless the voter is formatted or registered. */
    struct peer_outage outage;
};

struct cluster_id_resolver {
    struct broker *broker;
    void (*then)(struct broker *broker);
    char derived_id[UUID_TEXT_BYTES];
    struct describe_cluster_request request;
    struct voter_query *query;
    struct env_timer retry;
    int64_t retry_ms;
    struct logger_limit warning;
    struct voter_report reports[]; /* One report per entry of settings->voters. */
};

/* Derives a new cluster id by hashing the voter list. The id is not random, so that a voter that
 * crashes after announcing the id but before storing it generates the same id again. */
static struct uuid hash_voters(const struct voter_list *voters)
{
    uint64_t hash[2] = {0xCBF29CE484222325ULL, 0x9AE16A3B2F90404FULL};
    for (size_t i = 0; i < voters->count; i++) {
        char text[320];
        int n = snprintf(text, sizeof text, "%d@%s:%u,", voters->items[i].id, voters->items[i].host,
                         voters->items[i].port);
        for (int j = 0; j < n && j < (int)sizeof text; j++) {
            hash[0] = (hash[0] ^ (uint8_t)text[j]) * 0x100000001B3ULL;
            hash[1] = (hash[1] ^ (uint8_t)text[j]) * 0x100000001B3ULL + 1;
        }
    }
    return uuid_from_random(hash[0], hash[1]);
}

static const char *existing_cluster_id(const struct cluster_id_resolver *resolver)
{
    size_t count = resolver->broker->settings->voters.count;
    for (size_t i = 0; i < count; i++) {
        const char *id = resolver->reports[i].cluster_id;
        size_t members =
            ARRAY_SUM(size_t, other, resolver->reports, count,
                      other->state == VOTER_REGISTERED && strcmp(other->cluster_id, id) == 0);
        if (members > count / 2 || strcmp(id, resolver->derived_id) == 0) {
            return id;
        }
    }
    return NULL;
}

static const char *new_cluster_id(const struct cluster_id_resolver *resolver)
{
    const struct voter_list *voters = &resolver->broker->settings->voters;
    const char *id = NULL;
    FOR_EACH(report, resolver->reports, voters->count) {
        if (report->state == VOTER_UNFORMATTED) {
            continue;
        }
        if (report->state != VOTER_FORMATTED ||
            (id != NULL && strcmp(id, report->cluster_id) != 0)) {
            return NULL;
        }
        id = report->cluster_id;
    }
    bool lowest = voters->items[0].id == resolver->broker->node_id;
    return id == NULL && lowest ? resolver->derived_id : id;
}

static bool lists_node(const struct describe_cluster_response *response, int32_t id)
{
    return ARRAY_ANY(broker, response->brokers.items, response->brokers.count,
                     broker->broker_id == id);
}

/* Returns true if the response lists the same voter ids as this node's configuration. With
 * different lists, several voters could each believe that they have the lowest node id and generate
 * a cluster id. */
static bool lists_same_voters(const struct describe_cluster_response *response,
                              const struct voter_list *voters)
{
    return (size_t)response->brokers.count == voters->count &&
           ARRAY_ALL(voter, voters->items, voters->count, lists_node(response, voter->id));
}

/* Returns true if a cluster id received from another node is safe to write to meta.properties. */
static bool is_storable(struct wire_str id, size_t capacity)
{
    return id.size > 0 && (size_t)id.size < capacity &&
           ARRAY_ALL(item, id.data, id.size, (unsigned char)*item > ' ' && *item != '\\');
}

/* Stores a voter's state and cluster id from its DescribeCluster response in `report`. Returns NULL
 * on success, or a message that explains why the response is unusable. */
static const char *read_response(const struct voter_list *voters, int32_t voter_id,
                                 const struct describe_cluster_response *response,
                                 struct voter_report *report)
{
    struct wire_str id = response->cluster_id;
    /* An unformatted Barnabas node responds with this error; see api/admin/describe_cluster.c. */
    if (response->error_code == KAFKA_BROKER_NOT_AVAILABLE) {
        if (response->controller_id != voter_id) {
            return "the node at this address has a node.id that differs from the configured voter "
                   "id";
        }
        if (!lists_same_voters(response, voters)) {
            return "the node at this address has different voter ids in controller.quorum.voters";
        }
        report->state = VOTER_UNFORMATTED;
        return NULL;
    }
    if (response->error_code == KAFKA_MISMATCHED_ENDPOINT_TYPE) {
        return "the voter's address points to a broker listener, not a controller listener";
    }
    if (response->error_code != KAFKA_NONE) {
        return kafka_error_name(response->error_code);
    }
    if (!is_storable(id, sizeof report->cluster_id)) {
        return "the node at this address reported an invalid cluster id";
    }
    if (response->brokers.count > 0 && !lists_node(response, voter_id)) {
        return "the voter's address points to a cluster that has no registered controller with "
               "this id";
    }
    report->state = response->brokers.count > 0 ? VOTER_REGISTERED : VOTER_FORMATTED;
    snprintf(report->cluster_id, sizeof report->cluster_id, "%.*s", (int)id.size, id.data);
    return NULL;
}

static bool on_response(void *ctx, const struct voter *voter, const struct client_result *reply)
{
    struct cluster_id_resolver *resolver = ctx;
    const struct voter_list *voters = &resolver->broker->settings->voters;
    struct voter_report *report =
        &resolver->reports[voters_find(voters, voter->id) - voters->items];
    const char *problem = reply->response == NULL
                              ? reply->error_message
                              : read_response(voters, voter->id, reply->response, report);
    if (problem != NULL) {
        quorum_client_log_unreachable(resolver->broker->env, &report->outage, voter->id,
                                      voter->host, voter->port, problem,
                                      "controller.quorum.voters");
    }
    return existing_cluster_id(resolver) != NULL;
}

static void warn_waiting(struct cluster_id_resolver *resolver)
{
    struct env *env = resolver->broker->env;
    const struct voter_list *voters = &resolver->broker->settings->voters;
    if (!logger_limit_is_first(&resolver->warning, env_now_ms(env), PEERS_WARNING_INTERVAL_MS)) {
        return;
    }
    char list[600] = "";
    for (size_t i = 0; i < voters->count; i++) {
        const struct voter_report *report = &resolver->reports[i];
        size_t used = strlen(list);
        snprintf(list + used, sizeof list - used, "%svoter %d: %s", i > 0 ? ", " : "",
                 voters->items[i].id,
                 report->state == VOTER_UNKNOWN       ? "not reached"
                 : report->state == VOTER_UNFORMATTED ? "no cluster id yet"
                                                      : report->cluster_id);
    }
    env_warn(env,
             "waiting for the cluster id (%s). All voters must be running to create a new "
             "cluster, and a majority must be running to join an existing one. Start the "
             "missing voters, correct controller.quorum.voters, or set cluster.id",
             list);
}

static void on_round_done(void *ctx)
{
    struct cluster_id_resolver *resolver = ctx;
    struct broker *broker = resolver->broker;
    RELEASE_AND_NULL(voter_query_free, resolver->query);
    const char *id = existing_cluster_id(resolver);
    id = id != NULL ? id : new_cluster_id(resolver);
    if (id == NULL) {
        warn_waiting(resolver);
        env_timer_after(broker->env, &resolver->retry, resolver->retry_ms);
        resolver->retry_ms *= resolver->retry_ms < RETRY_MAX_MS ? 2 : 1;
    } else if (broker->phase == BROKER_STARTING) {
        void (*then)(struct broker *) = resolver->then;
        snprintf(broker->cluster_id, sizeof broker->cluster_id, "%s", id);
        cluster_id_cancel(broker);
        then(broker);
    }
}

static void begin_round(struct env_timer *timer)
{
    static const struct voter_query_events events = {.response = on_response,
                                                     .done = on_round_done};
    struct cluster_id_resolver *resolver = CONTAINER_OF(timer, struct cluster_id_resolver, retry);
    struct broker *broker = resolver->broker;
    for (size_t i = 0; i < broker->settings->voters.count; i++) {
        bool self = broker->settings->voters.items[i].id == broker->node_id;
        resolver->reports[i].state = self ? VOTER_UNFORMATTED : VOTER_UNKNOWN;
        resolver->reports[i].cluster_id[0] = '\0';
    }
    resolver->query = voter_query_new(broker->env, broker->settings, WIRE_DESCRIBE_CLUSTER,
                                      &resolver->request, &events, resolver);
}

static void query_voters(struct broker *broker, void (*then)(struct broker *broker))
{
    const struct voter_list *voters = &broker->settings->voters;
    struct cluster_id_resolver *resolver =
        mem_zalloc(sizeof *resolver + voters->count * sizeof resolver->reports[0]);
    struct uuid derived_id = hash_voters(voters);
    uuid_format(&derived_id, resolver->derived_id);
    if (resolver->derived_id[0] == '-') {
        resolver->derived_id[0] = 'A'; /* Kafka's tools would take the id for an option. */
    }
    resolver->broker = broker;
    resolver->then = then;
    resolver->request.endpoint_type = ENDPOINT_CONTROLLERS;
    resolver->retry.fire = begin_round;
    resolver->retry_ms = RETRY_MIN_MS;
    resolver->warning.window_end_ms = env_now_ms(broker->env) + PEERS_WARNING_DELAY_MS;
    broker->cluster_id_resolver = resolver;
    begin_round(&resolver->retry);
}

bool cluster_id_needs_voters(const struct broker *broker)
{
    const struct broker_settings *settings = broker->settings;
    bool only_voter =
        (settings->voters.count == 1 && settings->voters.items[0].id == broker->node_id) ||
        broker->format_options.voters == BROKER_FORMAT_STANDALONE;
    return broker->cluster_id[0] == '\0' && !only_voter;
}

void cluster_id_resolve(struct broker *broker, void (*then)(struct broker *broker))
{
    if (broker->cluster_id[0] != '\0') {
        then(broker);
    } else if (!cluster_id_needs_voters(broker)) {
        struct uuid id = env_random_uuid(broker->env);
        uuid_format(&id, broker->cluster_id);
        then(broker);
    } else if (broker->format_only) {
        server_fail(broker, BROKER_EXIT_USAGE,
                    "format: all nodes of a cluster need the same cluster id: add --cluster-id ID, "
                    "or start without `format` to get the id from the voters");
    } else {
        query_voters(broker, then);
    }
}

void cluster_id_cancel(struct broker *broker)
{
    struct cluster_id_resolver *resolver = broker->cluster_id_resolver;
    if (resolver != NULL) {
        voter_query_free(resolver->query);
        env_timer_cancel(broker->env, &resolver->retry);
        mem_free(resolver);
        broker->cluster_id_resolver = NULL;
    }
}
