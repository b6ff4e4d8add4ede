#include "console/features/restart/node_watch.h"

#include "common/wire/kafka_error.h"
#include "common/wire/statistics.h"
#include "console/client/admin/cluster.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin_client.h"
#include "console/core/poller/poller.h"
#include "console/core/poller/session.h"
#include "console/core/prediction/outage.h"

enum { PROBE_EVERY_MS = 200, MAX_VERSION_BYTES = 64 };

struct node_watch {
    struct session session; /* It stops after each poll. */
    uv_timer_t timer;
    const struct target *target;
    const struct restart_node *node;
    int64_t request_ms;
    /* Knows only the node's address. NULL between a failure and the next attempt. */
    struct admin_client *client;
    bool is_probing;
    bool has_failed;
    struct arena arena; /* Holds the latest probe. */
    struct node_observation seen;
    char node_error[TEXT_MAX];
    char version[MAX_VERSION_BYTES + 1];
};

static void end_probe(struct node_watch *w, const struct admin_result *result)
{
    w->is_probing = false;
    w->has_failed = result->error != ERR_NONE;
    w->seen.is_probed = true;
    w->seen.responds = !w->has_failed;
    w->seen.was_refused |= result->error == ERR_REFUSED;
    w->seen.was_closed |= admin_client_has_lost_connection(w->client);
    snprintf(w->node_error, sizeof w->node_error, "%s", result->message);
}

static void on_statistics(void *ctx, const struct admin_result *result)
{
    struct node_watch *w = ctx;
    const struct describe_statistics_response *r = result->response;
    w->seen.has_incarnation = !admin_failed(result);
    if (w->seen.has_incarnation) {
        w->seen.incarnation = r->incarnation;
    }
    if (w->seen.has_incarnation && r->broker != NULL) {
        snprintf(w->version, sizeof w->version, "%.*s", (int)r->broker->version.size,
                 r->broker->version.data);
    }
    end_probe(w, result);
}

static struct admin begin_probe(struct node_watch *w,
                                void (*done)(void *ctx, const struct admin_result *result))
{
    w->is_probing = true;
    return (struct admin){w->client, &w->arena, w->request_ms, .done = done, .ctx = w};
}

static void on_versions(void *ctx, const struct admin_result *result)
{
    struct node_watch *w = ctx;
    const struct admin_versions *versions = (const struct admin_versions *)result;
    if (!w->target->standard_apis && admin_versions_offer(versions, WIRE_DESCRIBE_STATISTICS, 0)) {
        admin_describe_statistics(begin_probe(w, on_statistics), STATISTICS_BROKER);
        return;
    }
    /* Kafka's APIs do not name the release. This level is the closest: it rises with each one. */
    FOR_EACH_ITEM(feature, versions->supported) {
        if (str_equal(feature->name, "metadata.version")) {
            snprintf(w->version, sizeof w->version, "with metadata.version up to %d",
                     (int)feature->level);
        }
    }
    w->seen.has_incarnation = false;
    end_probe(w, result);
}

static void connect_to_node(struct node_watch *w)
{
    const struct model_broker *b =
        w->session.model == NULL ? NULL : model_find_broker(w->session.model, w->node->id);
    bool is_listed = b != NULL && b->host != NULL; /* A restart may change the address. */
    const char *host = is_listed ? b->host : w->node->host;
    w->client = host == NULL
                    ? NULL
                    : admin_client_new_for_address(&w->session.loop, w->target->connection, host,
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
        RELEASE_AND_NULL(admin_client_free, w->client);
    }
    if (w->client == NULL) {
        connect_to_node(w);
    }
    if (w->client != NULL) {
        arena_free(&w->arena);
        admin_describe_versions(begin_probe(w, on_versions));
    }
}

enum err node_watch_new(const struct target *target, const struct restart_node *node,
                        int64_t request_ms, struct node_watch **out, struct err_text *text)
{
    struct node_watch *w = mem_zalloc(sizeof *w);
    session_open(&w->session, NULL, NULL);
    enum err e = session_start_poller(&w->session, target, POLL_STAGE_MS, request_ms, text);
    if (e != ERR_NONE) {
        session_close(&w->session);
        mem_free(w);
        return e;
    }
    w->target = target;
    w->node = node;
    w->request_ms = MIN(request_ms, POLL_REQUEST_MS);
    w->seen = (struct node_observation){
        .poll_error = w->session.poll_error, .node_error = w->node_error, .version = w->version};
    uv_timer_init(&w->session.loop, &w->timer);
    w->timer.data = w;
    if (node != NULL) {
        uv_timer_start(&w->timer, on_timer, 0, PROBE_EVERY_MS);
    }
    struct poll_scope scope = {.parts = RESTART_PARTS,
                               .restart_safety = true,
                               .broken_links = !target->standard_apis,
                               .standard_apis = true,
                               .ignore_certificates = true};
    poll_set_paused(w->session.poll, true);
    poll_set_scope(w->session.poll, &scope);
    *out = w;
    return ERR_NONE;
}

void node_watch_free(struct node_watch *w)
{
    admin_client_free(w->client);
    arena_free(&w->arena);
    session_close(&w->session);
    mem_free(w);
}

const struct node_observation *node_watch_next(struct node_watch *w)
{
    poll_now(w->session.poll);
    session_run(&w->session);
    w->seen.model = w->session.poll_error[0] == '\0' ? w->session.model : NULL;
    w->seen.is_denied = w->seen.model == NULL && poll_auth_failed(w->session.poll);
    return &w->seen;
}

void node_watch_forget_closes(struct node_watch *w)
{
    w->seen.was_closed = w->seen.was_refused = false;
}

int64_t node_watch_now_ms(void)
{
    return (int64_t)(uv_hrtime() / 1000000);
}
