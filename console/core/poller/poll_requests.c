/* Requests the cluster's metadata, and begins each stage of a poll. poller.h describes their order.
 */
#include "common/wire/acl_operations.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_links.h"
#include "common/wire/messages/metadata.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/feature.h"
#include "console/core/poller/past_reads.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/links.h"

/* A request for one topic gets an error where a listing would leave that topic out. */
static void apply_listed_topics(struct call *c, struct metadata_response response)
{
    const struct metadata_request *request = c->request;
    if (request->topics.count == 1 && response.topics.count == 1) {
        enum kafka_error error = response.topics.items[0].error_code;
        response.topics.count =
            error != KAFKA_UNKNOWN_TOPIC_OR_PARTITION && error != KAFKA_TOPIC_AUTHORIZATION_FAILED;
    }
    apply_metadata(c->poll->draft, &response, clock_ms());
}

/* Handles the response that begins each poll: Metadata from a broker, or DescribeCluster from a
 * controller. */
static void on_metadata(struct call *c, const void *response)
{
    struct poll *p = c->poll;
    if (!poll_call_is_current(c)) {
        return; /* Ignore a late response, which could overwrite newer metadata. */
    }
    p->failures[MODEL_CLUSTER].error = NULL;
    p->round_error[0] = '\0';
    p->metadata_round = p->round;
    if (c->api->key == WIRE_METADATA) {
        apply_listed_topics(c, *(const struct metadata_response *)response);
    } else {
        apply_controllers(p->draft, response, clock_ms());
    }
}

static void on_cluster(struct call *c, const void *response)
{
    const struct describe_cluster_response *r = response;
    int32_t allowed = r->cluster_authorized_operations; /* Negative if it is not reported. */
    c->poll->draft->security.restricted =
        allowed >= 0 && (~allowed & KAFKA_CLUSTER_OPERATIONS) != 0;
    c->poll->draft->security.allowed_operations = MAX(allowed, 0);
    c->poll->draft->security.describes_all = r->describes_all;
    c->poll->draft->security.reads_nothing = r->reads_nothing;
    apply_fenced_brokers(c->poll->draft, r);
}

bool poll_can_call(const struct poll *p, int32_t broker)
{
    return model_broker_is_alive(p->draft, broker) && !poll_has_overdue_call(p, broker);
}

void poll_each_broker(struct poll *p, void (*request)(struct poll *p, int32_t broker))
{
    FOR_EACH(b, p->draft->brokers, p->draft->broker_count) {
        if (poll_can_call(p, b->id)) {
            request(p, b->id);
        }
    }
}

void poll_request_controllers(struct poll *p)
{
    struct call *c =
        poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_CLUSTER, MODEL_CLUSTER, on_metadata);
    struct describe_cluster_request *r = c->request;
    r->endpoint_type = ENDPOINT_CONTROLLERS;
    poll_call_send(c, 1);
}

static void request_cluster(struct poll *p)
{
    int32_t active;
    p->statistics.changed_parts &= ~(1u << MODEL_CLUSTER);
    if (admin_client_uses_controllers(p->client, &active)) {
        poll_request_controllers(p);
        return;
    }
    struct call *c = poll_call_new(p, ANY_BROKER, WIRE_METADATA, MODEL_CLUSTER, on_metadata);
    struct metadata_request *m = c->request;
    const char *only = poll_only_topic(p);
    m->topics.count = only == NULL ? -1 : 0; /* A null array requests all topics. */
    if (only != NULL && only[0] != '\0') {
        PUSH_ITEM(&c->arena, m->topics)->name = wire_str(arena_strdup(&c->arena, only));
    }
    m->allow_auto_topic_creation = false;
    poll_call_send(c, 4); /* Earlier versions cannot forbid the creation of topics. */
}

/* DescribeCluster lists fenced brokers only from v2 (KIP-1073). */
static void request_fenced(struct poll *p)
{
    struct call *c = poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_CLUSTER, MODEL_CLUSTER, on_cluster);
    struct describe_cluster_request *r = c->request;
    r->include_fenced_brokers = true;
    r->include_cluster_authorized_operations = true;
    c->optional = true;
    poll_call_send(c, 2);
}

bool poll_wants_links(const struct poll *p)
{
    return poll_part_in_scope(p, MODEL_LINKS) || p->scope.broken_links ||
           (poll_part_in_scope(p, MODEL_QUORUM) && !p->scope.standard_apis);
}

static void on_links(struct call *c, const void *response)
{
    apply_links(c->poll->draft, c->broker, response);
}

static void on_links_failed(struct call *c, enum err error)
{
    apply_link_state(c->poll->draft, c->broker,
                     error == ERR_UNSUPPORTED ? LINKS_UNSUPPORTED : LINKS_FAILED);
}

/* Brokers take turns, except in a refresh and in a shell command. */
static bool are_links_due(const struct poll *p, const struct link_report *report)
{
    enum { BROKERS_PER_POLL = 32, REFUSAL_RETRY_POLLS = 15 };
    const struct model *m = p->draft;
    if (report->state == LINKS_UNSUPPORTED || report->state == LINKS_DENIED) {
        return p->round % REFUSAL_RETRY_POLLS == 0;
    }
    uint64_t polls = (uint64_t)m->link_report_count / BROKERS_PER_POLL + 1;
    return report->state != LINKS_READ || p->is_refresh || p->scope.everything ||
           model_find_voter(m, report->node) != NULL ||
           (p->round + (uint64_t)(report - m->link_reports)) % polls == 0;
}

/* A verdict on a restart must not rest on probes from well before the command began. */
static int64_t choose_max_age_ms(struct poll *p)
{
    enum { TOLERANCE_MS = 500 };
    uint64_t now_ms = uv_now(p->loop);
    p->links_first_asked_ms = p->links_first_asked_ms != 0 ? p->links_first_asked_ms : now_ms;
    return p->scope.restart_safety ? (int64_t)(now_ms - p->links_first_asked_ms) + TOLERANCE_MS
                                   : -1;
}

/* A node that does not respond loses its report, so that old links are not trusted. */
static void request_links(struct poll *p)
{
    struct model *m = p->draft;
    if (!poll_wants_links(p)) {
        m->link_report_count = 0;
        return;
    }
    apply_link_nodes(m, p->controller_only_ids, p->controller_only_count);
    /* Each report has its own state, so one node's failure is not one of the whole category. */
    m->parts[MODEL_LINKS] = (struct model_part){.state = MODEL_READ, .read_ms = clock_ms()};
    FOR_EACH(report, m->link_reports, m->link_report_count) {
        const struct model_broker *b = model_find_broker(m, report->node);
        if (b != NULL && !b->alive) {
            continue; /* poll_probes.c has the connection to a fenced broker. */
        }
        if (poll_has_overdue_call(p, report->node)) {
            apply_link_state(m, report->node, LINKS_FAILED);
        } else if (are_links_due(p, report)) {
            struct call *c =
                poll_call_new(p, report->node, WIRE_DESCRIBE_LINKS, MODEL_LINKS, on_links);
            struct describe_links_request *request = c->request;
            request->includes_working = poll_part_in_scope(p, MODEL_LINKS);
            request->max_age_ms = choose_max_age_ms(p);
            c->optional = true;
            c->failed = on_links_failed;
            poll_call_send(c, 0);
        }
    }
}

static void begin_leaders(struct poll *p)
{
    int32_t active;
    past_reads_publish(p);
    poll_statistics_confirm(p);
    bool brokers_known =
        !p->is_refresh && p->metadata_round != p->round && poll_is_unchanged(p, MODEL_CLUSTER);
    if (poll_part_in_scope(p, MODEL_CLUSTER) && !brokers_known &&
        !admin_client_uses_controllers(p->client, &active)) {
        request_fenced(p);
    }
    poll_request_from_controller(p);
    poll_request_security(p);
    poll_select_partitions(p);
    poll_request_log_ends(p, true);
    if ((poll_part_in_scope(p, MODEL_OFFSETS) || p->scope.restart_safety) &&
        p->metadata_round == p->round) {
        poll_request_eligible(p);
    }
    if (poll_part_in_scope(p, MODEL_CONFIGS)) {
        poll_request_configs(p);
    }
    if (poll_part_in_scope(p, MODEL_SETTINGS)) {
        poll_request_settings(p);
    }
    if (poll_part_in_scope(p, MODEL_LOG_DIRS)) {
        poll_request_log_dirs(p);
        poll_request_reassignment_sizes(p);
    }
    if (poll_part_in_scope(p, MODEL_GROUPS)) {
        poll_request_group_list(p);
    }
}

void poll_stage_begin(struct poll *p, enum stage stage)
{
    switch (stage) {
    case STAGE_CLUSTER:
        request_cluster(p);
        break;
    case STAGE_STATISTICS:
        p->groups_sent_ms = clock_ms();
        poll_request_statistics(p);
        break;
    case STAGE_LEADERS:
        begin_leaders(p);
        poll_request_controller_conditions(p);
        break;
    case STAGE_FOLLOWERS:
        poll_send_first_probes(p);
        poll_probe_fenced_brokers(p);
        poll_request_log_ends(p, false);
        poll_request_groups(p);
        if (p->scope.history != NULL) {
            p->scope.history(p);
        }
        poll_request_tiering(p);
        request_links(p);
        poll_request_set_aside(p); /* It follows the stage that sets set_aside_round. */
        break;
    case STAGE_WATERMARKS:
        past_reads_publish(p); /* The details may lead to further requests in this poll. */
        poll_request_watermarks(p);
        break;
    case STAGE_BACKLOGS:
        if (poll_part_in_scope(p, MODEL_MEMBERS)) {
            poll_request_backlogs(p);
        }
        if (p->scope.topic_settings) {
            poll_request_newest_records(p, NULL);
        }
        break;
    case STAGE_IDLE:
    case STAGE_COUNT:
        UNREACHABLE("invalid poll stage");
    }
    poll_request_transactions(p, stage);
    FEATURES_EACH(polling, polling) {
        if (polling->request != NULL) {
            polling->request(p, stage);
        }
    }
}
