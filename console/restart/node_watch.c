#include "console/restart/node_watch.h"

#include <stdio.h>
#include <sys/param.h>
#include <uv.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/version.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages.h"
#include "common/wire/statistics.h"
#include "console/cluster/admin_client.h"
#include "console/cluster/poller.h"
#include "console/model/outage.h"

enum { PROBE_EVERY_MS = 200, MAX_VERSION_BYTES = 64 };

struct node_watch {
    uv_loop_t loop;
    uv_timer_t timer;
    struct poll *poll;
    bool poll_ended;
    const struct model *model; /* The latest snapshot, or NULL. */
    const struct target *target;
    const struct restart_node *node;
    int64_t request_ms;
    /* Knows only the node's address. NULL between a failure and the next attempt. */
    struct admin_client *client;
    bool is_probing;
    bool has_failed;
    struct api_versions_request versions;
    struct describe_statistics_request statistics;
    struct node_observation seen;
    char poll_error[TEXT_MAX];
    char node_error[TEXT_MAX];
    char version[MAX_VERSION_BYTES + 1];
};

static void end_probe(struct node_watch *w, const struct client_result *result)
{
    w->is_probing = false;
    w->has_failed = result->error != ERR_NONE;
    w->seen.is_probed = true;
    w->seen.responds = !w->has_failed;
    w->seen.was_refused |= result->error == ERR_REFUSED;
    w->seen.was_closed |= admin_client_has_lost_connection(w->client);
    snprintf(w->node_error, sizeof w->node_error, "%s", result->error_message);
}

static void on_statistics(void *ctx, const struct client_result *result)
{
    struct node_watch *w = ctx;
    const struct describe_statistics_response *r = result->response;
    w->seen.has_incarnation = r != NULL && r->error_code == KAFKA_NONE;
    if (w->seen.has_incarnation) {
        w->seen.incarnation = r->incarnation;
    }
    if (w->seen.has_incarnation && r->broker != NULL) {
        snprintf(w->version, sizeof w->version, "%.*s", (int)r->broker->version.size,
                 r->broker->version.data);
    }
    end_probe(w, result);
}

static void send_probe(struct node_watch *w, int16_t api_key, const void *body,
                       void (*done)(void *ctx, const struct client_result *result))
{
    struct client_request request = client_request_of(api_key, body, w->request_ms, done, w);
    w->is_probing = true;
    admin_client_send(w->client, cluster_any(), &request);
}

static void on_versions(void *ctx, const struct client_result *result)
{
    struct node_watch *w = ctx;
    const struct api_versions_response *r = result->response;
    for (int32_t i = 0; r != NULL && !w->target->standard_apis && i < r->api_keys.count; i++) {
        if (r->api_keys.items[i].api_key == WIRE_DESCRIBE_STATISTICS) {
            send_probe(w, WIRE_DESCRIBE_STATISTICS, &w->statistics, on_statistics);
            return;
        }
    }
    /* Kafka's APIs do not name the release. This level is the closest: it rises with each one. */
    for (int32_t i = 0; r != NULL && i < r->supported_features.count; i++) {
        if (wire_str_is(r->supported_features.items[i].name, "metadata.version")) {
            snprintf(w->version, sizeof w->version, "with metadata.version up to %d",
                     (int)r->supported_features.items[i].max_version);
        }
    }
    w->seen.has_incarnation = false;
    end_probe(w, result);
}

static void connect_to_node(struct node_watch *w)
{
    const struct model_broker *b =
        w->model == NULL ? NULL : model_find_broker(w->model, w->node->id);
    bool is_listed = b != NULL && b->host != NULL; /* A restart may change the address. */
    const char *host = is_listed ? b->host : w->node->host;
    w->client = host == NULL ? NULL
                             : admin_client_new_for_address(&w->loop, w->target->connection, host,
                                                            is_listed ? b->port : w->node->port);
    if (w->client == NULL) {
        w->seen.is_probed = true;
        snprintf(w->node_error, sizeof w->node_error, "the cluster reports no valid address");
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct node_watch *w = timer->data;
    if (w->is_probing) {
        return;
    }
    if (w->client != NULL && (w->has_failed || admin_client_has_lost_connection(w->client))) {
        w->seen.was_closed |= !w->has_failed;
        w->seen.responds = false;
        admin_client_free(w->client);
        w->client = NULL;
    }
    if (w->client == NULL) {
        connect_to_node(w);
    }
    if (w->client != NULL) {
        send_probe(w, WIRE_API_VERSIONS, &w->versions, on_versions);
    }
}

static void on_snapshot(void *ctx, const struct model *m)
{
    struct node_watch *w = ctx;
    model_unref(w->model);
    w->model = model_ref(m);
}

static void on_poll_ended(void *ctx, const char *why)
{
    struct node_watch *w = ctx;
    snprintf(w->poll_error, sizeof w->poll_error, "%s", why);
    w->poll_ended = true;
}

enum err node_watch_new(const struct target *target, const struct restart_node *node,
                        int64_t request_ms, struct node_watch **out, struct err_text *text)
{
    static const struct poll_events events = {on_snapshot, on_poll_ended};
    struct node_watch *w = mem_zalloc(sizeof *w);
    uv_loop_init(&w->loop);
    enum err e = poll_new(&w->loop, target->bootstrap, target->connection, POLL_STAGE_MS,
                          request_ms, &events, w, &w->poll, text);
    if (e != ERR_NONE) {
        uv_loop_close(&w->loop);
        mem_free(w);
        return e;
    }
    w->target = target;
    w->node = node;
    w->request_ms = MIN(request_ms, POLL_REQUEST_MS);
    w->seen = (struct node_observation){
        .poll_error = w->poll_error, .node_error = w->node_error, .version = w->version};
    wire_defaults(&wire_api_versions_request, &w->versions);
    w->versions.client_software_name = wire_str("barnabas");
    w->versions.client_software_version = wire_str(version_release());
    wire_defaults(&wire_describe_statistics_request, &w->statistics);
    w->statistics.sections = STATISTICS_BROKER;
    uv_timer_init(&w->loop, &w->timer);
    w->timer.data = w;
    if (node != NULL) {
        uv_timer_start(&w->timer, on_timer, 0, PROBE_EVERY_MS);
    }
    /* The log directories show whether ACLs hide partitions. */
    struct poll_scope scope = {.parts = OUTAGE_PARTS | 1u << MODEL_LOG_DIRS,
                               .restart_safety = true,
                               .standard_apis = true,
                               .ignore_certificates = true};
    poll_set_paused(w->poll, true);
    poll_set_scope(w->poll, &scope);
    *out = w;
    return ERR_NONE;
}

void node_watch_free(struct node_watch *w)
{
    poll_free(w->poll);
    if (w->client != NULL) {
        admin_client_free(w->client);
    }
    uv_close((uv_handle_t *)&w->timer, NULL);
    uv_run(&w->loop, UV_RUN_DEFAULT);
    uv_loop_close(&w->loop);
    model_unref(w->model);
    mem_free(w);
}

const struct node_observation *node_watch_next(struct node_watch *w)
{
    w->poll_ended = false;
    poll_now(w->poll);
    while (!w->poll_ended) {
        uv_run(&w->loop, UV_RUN_ONCE);
    }
    w->seen.model = w->poll_error[0] == '\0' ? w->model : NULL;
    w->seen.is_denied = w->seen.model == NULL && poll_auth_failed(w->poll);
    return &w->seen;
}

void node_watch_forget_closes(struct node_watch *w)
{
    w->seen.was_closed = w->seen.was_refused = false;
}
