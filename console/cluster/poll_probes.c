/* Probes each broker, apart from the stages of a poll.
 *
 * Happy path: a poll starts with an ApiVersions request to each broker. That request costs
 * a broker nothing, and the connection is idle unless the broker is late with the previous poll. So
 * its round trip measures the broker and not the size of the cluster. A fenced
 * broker is missing from the metadata, so it is asked for its log directories at its last address:
 * a full disk is a common reason for being fenced.
 * Failure modes: a failed probe is ignored, because the poll's own requests report the error. */
#include <sys/param.h>

#include "common/base/mem.h"
#include "common/base/version.h"
#include "console/cluster/poller_internal.h"
#include "console/model/broker_status.h"
#include "console/model/clock.h"

enum { FENCED_EVERY_MS = 5000, BUSY_NS = 20000000 };

struct probe {
    struct list link;
    struct poll *poll;
    int32_t broker;
    int64_t sent_ms; /* When the pending ApiVersions request was sent, or 0. */
    uint64_t sent_ns;
    uint64_t idle_ns;
    struct api_versions_request versions;
    struct admin_client *fenced_client; /* NULL unless the broker is fenced. */
    int64_t dirs_sent_ms;
    struct describe_log_dirs_request dirs;
};

static void probe_free(struct probe *probe)
{
    if (probe->fenced_client != NULL) {
        admin_client_free(probe->fenced_client);
    }
    list_remove(&probe->link);
    mem_free(probe);
}

static struct probe *find_probe(const struct poll *p, int32_t broker)
{
    LIST_FOREACH(node, &p->probes) {
        struct probe *probe = CONTAINER_OF(node, struct probe, link);
        if (probe->broker == broker) {
            return probe;
        }
    }
    return NULL;
}

static void on_versions(void *ctx, const struct client_result *result)
{
    struct probe *probe = ctx;
    struct poll *p = probe->poll;
    struct model_broker *b = model_find_broker(p->draft, probe->broker);
    uint64_t elapsed_ns = uv_hrtime() - probe->sent_ns;
    uint64_t idle_ns = uv_metrics_idle_time(p->loop) - probe->idle_ns;
    probe->sent_ms = 0;
    if (b != NULL && result->error == ERR_NONE) {
        /* The time that the console spent on other work is not the broker's. */
        elapsed_ns = elapsed_ns > idle_ns + BUSY_NS ? idle_ns : elapsed_ns;
        broker_add_response_time(p->draft, b, (int64_t)(elapsed_ns / 1000), clock_ms());
    }
}

static void send_versions(struct probe *probe)
{
    struct poll *p = probe->poll;
    wire_defaults(&wire_api_versions_request, &probe->versions);
    /* A broker remembers the name that the latest request on a connection gave. */
    probe->versions.client_software_name = wire_str("barnabas");
    probe->versions.client_software_version = wire_str(version_release());
    struct client_request r =
        client_request_of(WIRE_API_VERSIONS, &probe->versions, p->request_ms, on_versions, probe);
    probe->sent_ms = clock_ms();
    probe->sent_ns = uv_hrtime();
    probe->idle_ns = uv_metrics_idle_time(p->loop);
    poll_count_request(p, probe->broker);
    admin_client_send(p->client, cluster_broker(probe->broker), &r);
}

static void on_dirs(void *ctx, const struct client_result *result)
{
    const struct probe *probe = ctx;
    const struct describe_log_dirs_response *r = result->response;
    struct model *draft = probe->poll->draft;
    if (result->error == ERR_NONE && r->error_code == 0) {
        const struct model_part part = draft->parts[MODEL_LOG_DIRS];
        apply_log_dirs(draft, probe->broker, r, clock_ms());
        draft->parts[MODEL_LOG_DIRS] = part; /* It describes the unfenced brokers. */
    }
}

/* Each request has a new client, which cannot have learned of other brokers to send it to. */
static void probe_fenced(struct probe *probe, const struct model_broker *b)
{
    struct poll *p = probe->poll;
    bool is_due = b->fenced && b->host != NULL && poll_part_in_scope(p, MODEL_LOG_DIRS) &&
                  clock_ms() - probe->dirs_sent_ms >= FENCED_EVERY_MS;
    if (probe->fenced_client != NULL && (is_due || !b->fenced)) {
        admin_client_free(probe->fenced_client);
        probe->fenced_client = NULL;
    }
    if (!is_due) {
        return;
    }
    probe->dirs_sent_ms = clock_ms();
    probe->fenced_client = admin_client_new_at(p->client, b->host, b->port);
    if (probe->fenced_client != NULL) {
        wire_defaults(&wire_describe_log_dirs_request, &probe->dirs);
        probe->dirs.topics.count = -1; /* A null array requests all entries. */
        struct client_request r =
            client_request_of(WIRE_DESCRIBE_LOG_DIRS, &probe->dirs, p->request_ms, on_dirs, probe);
        admin_client_send(probe->fenced_client, cluster_any(), &r);
    }
}

/* Returns when the oldest unanswered request to the broker was sent, or 0. */
static int64_t oldest_request_ms(const struct poll *p, int32_t broker)
{
    const struct probe *probe = find_probe(p, broker);
    int64_t oldest_ms = probe == NULL ? 0 : probe->sent_ms;
    LIST_FOREACH(node, &p->calls) {
        const struct call *c = CONTAINER_OF(node, struct call, link);
        /* This request waits for the share coordinator, on a connection of its own. */
        if (c->broker == broker && c->api->key != WIRE_DESCRIBE_SHARE_GROUP_OFFSETS) {
            oldest_ms = oldest_ms == 0 ? c->sent_ms : MIN(oldest_ms, c->sent_ms);
        }
    }
    return oldest_ms;
}

void poll_send_probes(struct poll *p)
{
    LIST_FOREACH(node, &p->probes) {
        struct probe *probe = CONTAINER_OF(node, struct probe, link);
        if (probe->sent_ms == 0 && model_find_broker(p->draft, probe->broker) == NULL) {
            probe_free(probe);
        }
    }
    for (int i = 0; !p->on_demand && i < p->draft->broker_count; i++) {
        const struct model_broker *b = &p->draft->brokers[i];
        struct probe *probe = find_probe(p, b->id);
        if (probe == NULL) {
            probe = mem_zalloc(sizeof *probe);
            probe->poll = p;
            probe->broker = b->id;
            list_push(&p->probes, &probe->link);
        }
        probe_fenced(probe, b);
        if (b->alive && admin_client_is_connected(p->client, b->id) && probe->sent_ms == 0) {
            send_versions(probe);
        }
    }
}

void poll_note_overdue_requests(struct poll *p)
{
    for (int i = 0; i < p->draft->broker_count; i++) {
        struct model_broker *b = &p->draft->brokers[i];
        int64_t sent_ms = oldest_request_ms(p, b->id);
        broker_status_set(p->draft, b)->waiting_ms =
            sent_ms == 0 ? 0 : MAX(clock_ms() - sent_ms, 1);
    }
}

void poll_free_probes(struct poll *p)
{
    LIST_FOREACH(node, &p->probes) {
        probe_free(CONTAINER_OF(node, struct probe, link));
    }
}
