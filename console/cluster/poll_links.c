/* Polls DescribeLinks.
 *
 * Happy path: each poll asks the voters and BROKERS_PER_POLL brokers, in turn, for the links that
 * do not work. The first poll, a refresh and a shell command ask every node. Failure modes: a node
 * that does not respond loses its report, so that old links are not trusted. */
#include "common/wire/messages/describe_links.h"
#include "console/cluster/poller_internal.h"
#include "console/model/broker_status.h"
#include "console/model/clock.h"
#include "console/model/freshness.h"
#include "console/model/links.h"

enum { BROKERS_PER_POLL = 32, REFUSAL_RETRY_POLLS = 15, MAX_LINKS = 4096, MAX_TEXT_BYTES = 300 };

bool poll_wants_links(const struct poll *p)
{
    return poll_part_in_scope(p, MODEL_LINKS) || p->scope.broken_links ||
           (poll_part_in_scope(p, MODEL_QUORUM) && !p->scope.standard_apis);
}

static const char *copy_text(struct model *draft, struct wire_str text)
{
    text.size = MIN(text.size, MAX_TEXT_BYTES);
    return wire_str_dup(&draft->arena, text);
}

static int64_t time_before_ms(int64_t now_ms, int64_t age_ms)
{
    return age_ms >= 0 && age_ms < now_ms ? now_ms - age_ms : 0;
}

static struct link_report *reset_report(struct model *draft, int32_t node,
                                        enum link_report_state state)
{
    struct link_report *report = links_find_report(draft, node);
    if (report != NULL) {
        *report = (struct link_report){.node = node, .state = state};
    }
    return report;
}

void poll_apply_links(struct model *draft, int32_t node, const void *response)
{
    const struct describe_links_response *r = response;
    if (r->error_code != KAFKA_NONE || r->node_id != node || r->links.count > MAX_LINKS) {
        bool is_denied = r->error_code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
        reset_report(draft, node, is_denied ? LINKS_DENIED : LINKS_FAILED);
        return;
    }
    struct link_report *report = reset_report(draft, node, LINKS_READ);
    int64_t now_ms = clock_ms();
    if (report == NULL) {
        return;
    }
    int working = ARRAY_SUM(int, in, r->links.items, r->links.count, in->state == LINK_OK);
    report->started_ms = time_before_ms(now_ms, r->uptime_ms);
    report->working = fields_new(&draft->arena, &link_fields, working);
    report->problems = fields_new(&draft->arena, &link_fields, r->links.count - working);
    FOR_EACH_ITEM(in, r->links) {
        struct model_link *out = in->state == LINK_OK ? &report->working[report->working_count++]
                                                      : &report->problems[report->problem_count++];
        *out = (struct model_link){
            .from = node,
            .to = in->peer_id,
            .is_controller = in->is_controller,
            .state = (uint8_t)in->state < LINK_STATES ? (enum link_state)in->state : LINK_UNKNOWN,
            .address = copy_text(draft, in->address),
            .message = in->message.size > 0 ? copy_text(draft, in->message) : NULL,
            .probed_ms = time_before_ms(now_ms, in->age_ms),
            .round_trip_us = model_or_unknown(in->round_trip_us),
            .clock_offset_ms = in->round_trip_us >= 0 ? in->clock_offset_ms : MODEL_UNKNOWN};
    }
}

static void on_links(struct call *c, const void *response)
{
    poll_apply_links(c->poll->draft, c->broker, response);
}

static void on_links_failed(struct call *c, enum err error)
{
    reset_report(c->poll->draft, c->broker,
                 error == ERR_UNSUPPORTED ? LINKS_UNSUPPORTED : LINKS_FAILED);
}

DEFINE_ORDER(compare_reports, struct link_report, COMPARE(a->node, b->node));

static void keep_report(const struct model *m, int32_t node, struct link_report *out, int *count)
{
    const struct link_report *old = links_find_report(m, node);
    out[(*count)++] = old != NULL ? *old : (struct link_report){.node = node};
}

/* Gives a report to each running broker and each dedicated controller. */
static void list_nodes(struct poll *p)
{
    struct model *m = p->draft;
    int count = 0;
    struct link_report *reports =
        fields_new(&m->arena, &link_report_fields,
                   m->broker_count + m->quorum.node_count + p->controller_only_count);
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (b->alive) {
            keep_report(m, b->id, reports, &count);
        }
    }
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (v->voter && model_find_broker(m, v->node) == NULL) {
            keep_report(m, v->node, reports, &count);
        }
    }
    /* Without a quorum, only the brokers' statistics name the voters. */
    FOR_EACH(id, p->controller_only_ids, p->controller_only_count) {
        if (model_find_voter(m, *id) == NULL && model_find_broker(m, *id) == NULL) {
            keep_report(m, *id, reports, &count);
        }
    }
    ARRAY_SORT(reports, count, compare_reports);
    m->link_reports = reports;
    m->link_report_count = count;
}

static bool is_due(const struct poll *p, const struct link_report *report)
{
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

void poll_request_links(struct poll *p)
{
    struct model *m = p->draft;
    if (!poll_wants_links(p)) {
        m->link_report_count = 0;
        return;
    }
    list_nodes(p);
    /* Each report has its own state, so one node's failure is not one of the whole category. */
    m->parts[MODEL_LINKS] = (struct model_part){.state = MODEL_READ, .read_ms = clock_ms()};
    FOR_EACH(report, m->link_reports, m->link_report_count) {
        const struct model_broker *b = model_find_broker(m, report->node);
        if (b != NULL && !b->alive) {
            continue; /* poll_probes.c has the connection to a fenced broker. */
        }
        if (poll_has_overdue_call(p, report->node)) {
            reset_report(m, report->node, LINKS_FAILED);
        } else if (is_due(p, report)) {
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
