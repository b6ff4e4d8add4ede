/* Probes each broker, apart from the stages of a poll.
 *
 * Happy path: a poll starts with an ApiVersions request to each broker. That request costs
 * a broker nothing, and the connection is idle unless the broker is late with the previous poll. So
 * its round trip measures the broker and not the size of the cluster. A fenced
 * broker is missing from the metadata, so it is asked for its log directories at its last address:
 * a full or hung disk is a common reason for being fenced. Polls can fall into step with a broker's
 * pauses and miss them all, so a broker that does not report them is also probed between polls.
 * Each response also has the broker's metadata offset, which shows whether its metadata is old.
 * Failure modes: a failed probe is ignored, because the poll's own requests report the error. */

#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_links.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/statistics.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/health/broker_pauses.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/broker_statistics.h"
#include "console/core/poller/responses/links.h"
#include "console/core/snapshot/broker_status.h"

enum { FENCED_EVERY_MS = 5000, BUSY_NS = 20000000 };
/* Between polls, a broker is probed at every tick while it is new or has recently been late. */
enum { TICK_MS = 200, QUIET_TICKS = 3, LATE_MS = 100 };

enum probe_kind {
    PROBE_OF_POLL,
    PROBE_OF_TICK,
    PROBE_REPEATED /* After a slow response. A paused broker is fast now, and a distant one is not.
                    */
};

struct probe {
    struct list link;
    struct poll *poll;
    int32_t broker;
    int64_t sent_ms; /* When the pending ApiVersions request was sent, or 0. */
    uint64_t sent_ns;
    uint64_t idle_ns;
    enum probe_kind kind;
    int64_t watched_until_ms; /* Until then, the broker is probed at every tick. */
    int skipped_ticks;
    int64_t timed_out_ms; /* When the last probe timed out, or 0 if it got a response. */
    /* A metadata offset that the cluster had at expected_ms. That time is 0 once the broker has it.
     */
    int64_t expected_offset;
    int64_t expected_ms;
    int64_t expected_age_ms; /* The age of that offset when the latest request was sent. */
    struct api_versions_request versions;
    struct admin_client *fenced_client; /* NULL unless the broker is fenced. */
    bool awaits_fenced;                 /* That client has an ApiVersions request in flight. */
    int64_t dirs_sent_ms;
    struct describe_log_dirs_request dirs;
};

static void probe_free(struct probe *probe)
{
    admin_client_free(probe->fenced_client);
    list_remove(&probe->link);
    mem_free(probe);
}

static struct probe *find_probe(const struct poll *p, int32_t broker)
{
    return LIST_FIND(probe, &p->probes, struct probe, link, probe->broker == broker);
}

static struct probe *get_probe(struct poll *p, int32_t broker)
{
    struct probe *probe = find_probe(p, broker);
    if (probe == NULL) {
        probe = MEM_NEW(struct probe, .poll = p, .broker = broker);
        list_push(&p->probes, &probe->link);
    }
    return probe;
}

static void send_versions(struct probe *probe, enum probe_kind kind);

/* Only an offset that was known before the request is expected, so neither a slow response nor a
 * busy metadata log looks like lag. */
static void expect_newest_metadata(struct probe *probe)
{
    const struct model *m = probe->poll->draft;
    int64_t newest = admin_client_newest_metadata_offset(probe->poll->client);
    if (m->parts[MODEL_QUORUM].state == MODEL_READ && model_known(m->quorum.high_watermark)) {
        newest = MAX(newest, m->quorum.high_watermark - 1);
    }
    int64_t now_ms = (int64_t)uv_now(probe->poll->loop);
    if (probe->expected_ms == 0 || newest < probe->expected_offset) {
        probe->expected_offset = newest;
        probe->expected_ms = now_ms;
    }
    probe->expected_age_ms = MAX(now_ms - probe->expected_ms, 1);
}

static void measure_metadata_lag(struct probe *probe, struct model_broker *b,
                                 const struct api_versions_response *r)
{
    struct poll *p = probe->poll;
    struct broker_status *s = broker_status_set(p->draft, b);
    bool is_behind = r != NULL && r->finalized_features_epoch > 0 &&
                     r->finalized_features_epoch < probe->expected_offset;
    if (is_behind && s->metadata_lag_ms == 0) {
        /* This broker may have supplied the snapshot, and it will report no change. */
        p->statistics.changed_parts |= 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS;
    }
    s->metadata_lag_ms = is_behind ? probe->expected_age_ms : 0;
    probe->expected_ms = is_behind ? probe->expected_ms : 0;
}

static int32_t find_kafka_metadata_version(const struct api_versions_response *r)
{
    int at = FIND_INDEX(i, r->finalized_features.count,
                        wire_str_is(r->finalized_features.items[i].name, "metadata.version"));
    bool is_barnabas = FIND_INDEX(i, r->api_keys.count,
                                  r->api_keys.items[i].api_key == WIRE_DESCRIBE_STATISTICS) >= 0;
    return at < 0 || is_barnabas ? 0 : MAX(r->finalized_features.items[at].max_version_level, 0);
}

static void measure_pause(struct probe *probe, struct model_broker *b, int64_t elapsed_us)
{
    struct broker_status *s = broker_status_set(probe->poll->draft, b);
    struct broker_pauses *pauses = broker_pauses_set(probe->poll->draft, b);
    s->fastest_us = MIN(s->fastest_us, elapsed_us);
    int64_t late_ms = (elapsed_us - s->fastest_us) / 1000;
    /* No probe can be sent while the console reconnects to a broker that is still paused. */
    late_ms = probe->timed_out_ms != 0 ? clock_ms() - probe->timed_out_ms : late_ms;
    if (late_ms >= LATE_MS || pauses->known_since_ms == 0) {
        probe->watched_until_ms = clock_ms() + PAUSE_WINDOW_MS;
    }
    if (pauses->known_since_ms == 0) {
        pauses->known_since_ms = clock_ms();
    }
    if (late_ms >= PAUSE_LONG_MS) {
        broker_pauses_add(pauses, clock_ms(), late_ms);
    }
}

static void on_versions(void *ctx, const struct client_result *result)
{
    struct probe *probe = ctx;
    struct poll *p = probe->poll;
    struct model_broker *b = model_find_broker(p->draft, probe->broker);
    uint64_t elapsed_ns = uv_hrtime() - probe->sent_ns;
    uint64_t idle_ns = uv_metrics_idle_time(p->loop) - probe->idle_ns;
    /* The time that the console spent on other work is not the broker's. */
    int64_t elapsed_us = (int64_t)((elapsed_ns > idle_ns + BUSY_NS ? idle_ns : elapsed_ns) / 1000);
    bool has_responded = result->error == ERR_NONE;
    probe->sent_ms = 0;
    if (b != NULL) {
        measure_metadata_lag(probe, b, result->response);
    }
    /* The timeout of any request closes the connection, and so fails the probe behind it. */
    if (b == NULL || (!has_responded && elapsed_us < PAUSE_LONG_MS * 1000)) {
        return;
    }
    if (result->was_throttled) {
        return; /* The time is that of the console's quota, and says nothing about the broker. */
    }
    if (has_responded && probe->kind == PROBE_OF_POLL) {
        broker_status_set(p->draft, b)->metadata_version =
            find_kafka_metadata_version(result->response);
        broker_add_response_time(p->draft, b, elapsed_us, clock_ms());
    }
    if (broker_pauses_of(b)->is_self_reported) {
        return;
    }
    measure_pause(probe, b, elapsed_us);
    probe->timed_out_ms = has_responded ? 0 : clock_ms();
    if (has_responded && probe->kind != PROBE_REPEATED && !p->paused &&
        broker_status_of(b)->fastest_us >= LATE_MS * 1000 &&
        clock_ms() - broker_pauses_of(b)->known_since_ms < PAUSE_QUIET_MS) {
        send_versions(probe, PROBE_REPEATED);
    }
}

static struct client_request
prepare_versions(struct probe *probe, void (*done)(void *ctx, const struct client_result *result))
{
    expect_newest_metadata(probe);
    probe->versions = poll_versions_request();
    return client_request_of(WIRE_API_VERSIONS, &probe->versions, probe->poll->request_ms, done,
                             probe);
}

static void send_versions(struct probe *probe, enum probe_kind kind)
{
    struct poll *p = probe->poll;
    struct client_request r = prepare_versions(probe, on_versions);
    probe->kind = kind;
    probe->skipped_ticks = 0;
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

/* A separate metadata directory is not among the log directories, but has a condition. */
static void on_fenced_statistics(void *ctx, const struct client_result *result)
{
    const struct probe *probe = ctx;
    const struct describe_statistics_response *r = result->response;
    struct model *draft = probe->poll->draft;
    struct model_broker *b = model_find_broker(draft, probe->broker);
    if (b != NULL && b->fenced && result->error == ERR_NONE && r->broker != NULL) {
        apply_blocked_dirs(draft, b, r);
        apply_node_conditions(draft, b->id, r, 0, clock_ms());
        broker_status_set(draft, b)->fenced_read_ms = clock_ms();
    }
}

static void set_contact(struct model *draft, struct model_broker *b, enum err error,
                        const char *why)
{
    struct broker_status *s = broker_status_set(draft, b);
    s->contact = error == ERR_REFUSED                              ? CONTACT_REFUSED
                 : error == ERR_ACCESS || error == ERR_UNSUPPORTED ? CONTACT_DENIED
                 : error == ERR_STALE                              ? CONTACT_MISROUTED
                 : !b->fenced                                      ? CONTACT_UNKNOWN
                 : error == ERR_NONE                               ? CONTACT_WHILE_FENCED
                                                                   : CONTACT_SILENT;
    s->connect_error = error == ERR_NONE ? NULL : arena_strdup(&draft->arena, why);
}

static void on_fenced_versions(void *ctx, const struct client_result *result)
{
    struct probe *probe = ctx;
    struct model_broker *b = model_find_broker(probe->poll->draft, probe->broker);
    probe->awaits_fenced = false;
    if (b != NULL && b->fenced) {
        set_contact(probe->poll->draft, b, result->error, result->error_message);
        measure_metadata_lag(probe, b, result->response);
    }
}

static void on_fenced_links(void *ctx, const struct client_result *result)
{
    struct probe *probe = ctx;
    struct poll *p = probe->poll;
    /* The response before this one may be the first sign that the broker is running. */
    apply_link_nodes(p->draft, p->controller_only_ids, p->controller_only_count);
    if (result->response != NULL) {
        apply_links(p->draft, probe->broker, result->response);
    } else {
        apply_link_state(p->draft, probe->broker,
                         result->error == ERR_UNSUPPORTED ? LINKS_UNSUPPORTED : LINKS_FAILED);
    }
}

/* A replacement with another id may have taken the address of a fenced broker. */
static bool has_own_address(const struct model *m, const struct model_broker *b)
{
    return b->host != NULL && !ARRAY_ANY(other, m->brokers, m->broker_count,
                                         other->alive && other->port == b->port &&
                                             strcmp(text_or(other->host, ""), b->host) == 0);
}

static void request_fenced_state(struct probe *probe)
{
    static const struct describe_links_request links = {.includes_working = true, .max_age_ms = -1};
    static const struct describe_statistics_request statistics = {.sections = STATISTICS_BROKER};
    struct poll *p = probe->poll;
    struct client_request r;
    if (poll_wants_links(p)) {
        r = client_request_of(WIRE_DESCRIBE_LINKS, &links, p->request_ms, on_fenced_links, probe);
        admin_client_send(probe->fenced_client, cluster_any(), &r);
    }
    if (!poll_part_in_scope(p, MODEL_LOG_DIRS)) {
        return;
    }
    if (!p->scope.standard_apis) {
        r = client_request_of(WIRE_DESCRIBE_STATISTICS, &statistics, p->request_ms,
                              on_fenced_statistics, probe);
        admin_client_send(probe->fenced_client, cluster_any(), &r);
    }
    wire_defaults(&wire_describe_log_dirs_request, &probe->dirs);
    probe->dirs.topics.count = -1; /* A null array requests all entries. */
    r = client_request_of(WIRE_DESCRIBE_LOG_DIRS, &probe->dirs, p->request_ms, on_dirs, probe);
    admin_client_send(probe->fenced_client, cluster_any(), &r);
}

/* The client never learns of other brokers, and is replaced in case the address has changed. */
static void probe_fenced(struct probe *probe, struct model_broker *b)
{
    struct poll *p = probe->poll;
    bool is_wanted = b->fenced && has_own_address(p->draft, b);
    bool is_due = is_wanted && clock_ms() - probe->dirs_sent_ms >= FENCED_EVERY_MS;
    if (probe->fenced_client != NULL && (is_due || !is_wanted)) {
        RELEASE_AND_NULL(admin_client_free, probe->fenced_client);
        if (probe->awaits_fenced || !is_wanted) {
            on_fenced_versions(probe, &(struct client_result){.error = ERR_TIMEOUT,
                                                              .error_message = "no response"});
        }
    }
    if (is_due) {
        probe->dirs_sent_ms = clock_ms();
        probe->fenced_client = admin_client_new_at(p->client, b->host, b->port);
        if (broker_status_of(b)->contact == CONTACT_UNKNOWN) {
            broker_status_set(p->draft, b)->contact = CONTACT_SILENT;
        }
    }
    if (probe->fenced_client == NULL || probe->awaits_fenced) {
        return;
    }
    if (is_due || broker_status_of(b)->contact == CONTACT_WHILE_FENCED) {
        struct client_request r = prepare_versions(probe, on_fenced_versions);
        probe->awaits_fenced = true;
        admin_client_send(probe->fenced_client, cluster_any(), &r);
    }
    if (is_due) {
        request_fenced_state(probe);
    }
}

void poll_probe_fenced_brokers(struct poll *p)
{
    FOR_EACH_MUTABLE(b, p->draft->brokers, p->on_demand ? 0 : p->draft->broker_count) {
        probe_fenced(get_probe(p, b->id), b);
    }
}

/* Returns when the oldest unanswered request to the broker was sent, or 0. */
static int64_t oldest_request_ms(const struct poll *p, int32_t broker)
{
    const struct probe *probe = find_probe(p, broker);
    int64_t oldest_ms = probe == NULL ? 0 : probe->sent_ms;
    /* A poll may end just after a tick has sent a probe. */
    if (probe != NULL && probe->kind != PROBE_OF_POLL && clock_ms() - oldest_ms < PAUSE_LONG_MS) {
        oldest_ms = 0;
    }
    LIST_FOREACH_ENTRY(c, &p->calls, const struct call, link) {
        /* This request waits for the share coordinator, on a connection of its own. */
        if (c->broker == broker && c->api->key != WIRE_DESCRIBE_SHARE_GROUP_OFFSETS) {
            oldest_ms = oldest_ms == 0 ? c->sent_ms : MIN(oldest_ms, c->sent_ms);
        }
    }
    return oldest_ms;
}

/* A probe must not queue behind an expensive request: a Fetch, which may read remote storage, or
 * any request to a large cluster. Metadata may have gone to any broker. */
static bool has_expensive_request(const struct poll *p, int32_t broker)
{
    return LIST_FIND(c, &p->calls, const struct call, link,
                     (c->broker == broker || c->api->key == WIRE_METADATA) &&
                         (c->api->key == WIRE_FETCH ||
                          poll_partition_count(p) > POLL_MIN_BUDGET)) != NULL;
}

static void on_tick(uv_timer_t *timer)
{
    struct poll *p = timer->data;
    LIST_FOREACH_ENTRY(probe, &p->probes, struct probe, link) {
        const struct model_broker *b = model_find_broker(p->draft, probe->broker);
        if (p->paused || b == NULL || !b->alive || broker_pauses_of(b)->is_self_reported ||
            probe->sent_ms != 0 || !admin_client_is_connected(p->client, b->id)) {
            continue;
        }
        bool is_due = ++probe->skipped_ticks >= QUIET_TICKS || clock_ms() < probe->watched_until_ms;
        if (is_due && !has_expensive_request(p, b->id)) {
            send_versions(probe, PROBE_OF_TICK);
        }
    }
}

/* Only the users of the cluster's health need the ticks. */
static void schedule_ticks(struct poll *p)
{
    bool is_needed = ARRAY_ANY(broker, p->draft->brokers, p->draft->broker_count,
                               !broker_pauses_of(broker)->is_self_reported);
    if (is_needed && !p->on_demand && (p->scope.parts & MODEL_HEALTH_PARTS) == MODEL_HEALTH_PARTS) {
        uv_timer_start(&p->probe_timer, on_tick, TICK_MS, TICK_MS);
    } else {
        uv_timer_stop(&p->probe_timer);
    }
}

void poll_send_probes(struct poll *p)
{
    schedule_ticks(p);
    LIST_FOREACH_ENTRY(probe, &p->probes, struct probe, link) {
        if (probe->sent_ms == 0 && model_find_broker(p->draft, probe->broker) == NULL) {
            probe_free(probe);
        }
    }
    for (int i = 0; !p->on_demand && i < p->draft->broker_count; i++) {
        const struct model_broker *b = &p->draft->brokers[i];
        struct probe *probe = get_probe(p, b->id);
        if (broker_status_of(b)->contact == CONTACT_REFUSED) {
            probe->timed_out_ms = 0; /* The broker has stopped, and is not in a pause. */
        }
        if (probe->sent_ms != 0) {
            probe->kind = PROBE_OF_POLL;
        } else if (b->alive && admin_client_is_connected(p->client, b->id)) {
            send_versions(probe, PROBE_OF_POLL);
        }
    }
}

/* The first poll starts without connections, so its probes come later. A command that reads
 * everything waits for a second poll instead, if it shows response times. */
void poll_send_first_probes(struct poll *p)
{
    if (p->draft->first_ms == 0 && !p->scope.everything &&
        (p->scope.parts & MODEL_HEALTH_PARTS) == MODEL_HEALTH_PARTS) {
        poll_send_probes(p);
    }
}

void poll_note_overdue_requests(struct poll *p)
{
    FOR_EACH_MUTABLE(b, p->draft->brokers, p->draft->broker_count) {
        int64_t sent_ms = oldest_request_ms(p, b->id);
        broker_status_set(p->draft, b)->waiting_ms =
            sent_ms == 0 ? 0 : MAX(clock_ms() - sent_ms, 1);
    }
}

void poll_note_connect_errors(struct poll *p)
{
    FOR_EACH_MUTABLE(b, p->draft->brokers, p->draft->broker_count) {
        if (b->alive) {
            struct err_text why;
            enum err error = admin_client_connect_error(p->client, b->id, &why);
            set_contact(p->draft, b, error, why.text);
        }
    }
}

void poll_free_probes(struct poll *p)
{
    LIST_FOREACH_ENTRY(probe, &p->probes, struct probe, link) {
        probe_free(probe);
    }
}
