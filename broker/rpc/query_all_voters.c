#include "broker/rpc/query_all_voters.h"

#include "broker/rpc/node_client.h"
#include "broker/quorum/quorum.h"

enum { QUERY_TIMEOUT_MS = 5000 };

struct target {
    struct voter_query *query;
    struct voter voter;
    struct node_client *client;
    bool reported;
};

struct voter_query {
    struct env *env;
    const struct channel_config *channel;
    const struct voter_query_events *events;
    void *ctx;
    struct env_timer timer; /* Ends the query and runs the `done` callback. */
    int pending;            /* The number of responses that the caller still needs. */
    int target_count;
    struct target targets[QUORUM_VOTERS_MAX];
};

static void report(struct target *target, const struct client_result *reply)
{
    struct voter_query *query = target->query;
    if (query->pending > 0 && !target->reported) {
        target->reported = true;
        bool enough = query->events->response(query->ctx, &target->voter, reply);
        query->pending = enough ? 0 : query->pending - 1;
    }
}

static void on_response(void *ctx, const struct client_result *reply)
{
    struct target *target = ctx;
    report(target, reply);
    if (target->query->pending == 0) {
        env_timer_after(target->query->env, &target->query->timer, 0);
    }
}

static void on_timer(struct env_timer *timer)
{
    struct voter_query *query = CONTAINER_OF(timer, struct voter_query, timer);
    struct client_result timeout = {.error = ERR_TIMEOUT, .error_message = "timed out"};
    for (int i = 0; i < query->target_count; i++) {
        node_client_cancel(query->targets[i].client, &query->targets[i]);
        report(&query->targets[i], &timeout);
    }
    query->events->done(query->ctx);
}

static void add_target(struct voter_query *query, int32_t id, const char *host, uint16_t port)
{
    if (query->target_count < QUORUM_VOTERS_MAX) {
        struct target *target = &query->targets[query->target_count++];
        *target = (struct target){.query = query, .voter = {.id = id, .port = port}};
        snprintf(target->voter.host, sizeof target->voter.host, "%s", host);
        target->client = node_client_new(query->env, query->channel, host, host, port);
    }
}

struct voter_query *voter_query_new(struct env *env, const struct broker_settings *settings,
                                    int16_t api_key, const void *body,
                                    const struct voter_query_events *events, void *ctx)
{
    struct voter_query *query = mem_zalloc(sizeof *query);
    query->env = env;
    query->channel = &settings->controller_channel;
    query->events = events;
    query->ctx = ctx;
    FOR_EACH_ITEM(voter, settings->voters) {
        if (voter->id != settings->node_id || events->includes_own_id) {
            add_target(query, voter->id, voter->host, voter->port);
        }
    }
    for (size_t i = 0; settings->voters.count == 0 && i < settings->bootstrap_servers.count; i++) {
        add_target(query, -1, settings->bootstrap_servers.items[i].host,
                   settings->bootstrap_servers.items[i].port);
    }
    for (int i = 0; i < query->target_count; i++) {
        struct client_request request =
            client_request_of(api_key, body, QUERY_TIMEOUT_MS, on_response, &query->targets[i]);
        node_client_send(query->targets[i].client, &request);
    }
    query->pending = query->target_count;
    query->timer.fire = on_timer;
    env_timer_after(env, &query->timer, query->pending > 0 ? QUERY_TIMEOUT_MS : 0);
    return query;
}

void voter_query_free(struct voter_query *query)
{
    if (query == NULL) {
        return;
    }
    for (int i = 0; i < query->target_count; i++) {
        node_client_free(query->targets[i].client);
    }
    env_timer_cancel(query->env, &query->timer);
    mem_free(query);
}
