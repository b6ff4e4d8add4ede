#include "console/core/poller/responses/links.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_links.h"
#include "console/base/clock.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/fields.h"

enum { MAX_LINKS = 4096, MAX_TEXT_BYTES = 300 };

struct link_report *apply_link_state(struct model *draft, int32_t node,
                                     enum link_report_state state)
{
    struct link_report *report = links_find_report(draft, node);
    if (report != NULL) {
        *report = (struct link_report){.node = node, .state = state};
    }
    return report;
}

DEFINE_ORDER(compare_links, struct model_link, COMPARE(a->to, b->to),
             COMPARE(a->is_controller, b->is_controller));

void apply_links(struct model *draft, int32_t node, const struct describe_links_response *r)
{
    if (r->error_code != KAFKA_NONE || r->node_id != node || r->links.count > MAX_LINKS) {
        bool is_denied = r->error_code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
        apply_link_state(draft, node, is_denied ? LINKS_DENIED : LINKS_FAILED);
        return;
    }
    struct link_report *report = apply_link_state(draft, node, LINKS_READ);
    int64_t now_ms = clock_ms();
    if (report == NULL) {
        return;
    }
    int working = ARRAY_SUM(int, in, r->links.items, r->links.count, in->state == LINK_OK);
    report->started_ms = untrusted_time_ms(r->uptime_ms, now_ms);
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
            .address = untrusted_text(&draft->arena, in->address, MAX_TEXT_BYTES),
            .message = untrusted_text_or_null(&draft->arena, in->message, MAX_TEXT_BYTES),
            .probed_ms = untrusted_time_ms(in->age_ms, now_ms),
            .round_trip_us = model_or_unknown(in->round_trip_us),
            .clock_offset_ms = in->round_trip_us >= 0 ? in->clock_offset_ms : MODEL_UNKNOWN};
    }
    ARRAY_SORT(report->problems, report->problem_count, compare_links);
}

DEFINE_ORDER(compare_reports, struct link_report, COMPARE(a->node, b->node));

static void keep_report(const struct model *m, int32_t node, struct link_report *out, int *count)
{
    const struct link_report *old = links_find_report(m, node);
    out[(*count)++] = old != NULL ? *old : (struct link_report){.node = node};
}

void apply_link_nodes(struct model *m, const int32_t *controller_ids, int controller_count)
{
    int count = 0;
    struct link_report *reports = fields_new(
        &m->arena, &link_report_fields, m->broker_count + m->quorum.node_count + controller_count);
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (b->alive || broker_status_of(b)->contact == CONTACT_WHILE_FENCED) {
            keep_report(m, b->id, reports, &count);
        }
    }
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (v->voter && model_find_broker(m, v->node) == NULL) {
            keep_report(m, v->node, reports, &count);
        }
    }
    /* Without a quorum, only the brokers' statistics name the voters. */
    FOR_EACH(id, controller_ids, controller_count) {
        if (model_find_voter(m, *id) == NULL && model_find_broker(m, *id) == NULL) {
            keep_report(m, *id, reports, &count);
        }
    }
    ARRAY_SORT(reports, count, compare_reports);
    m->link_reports = reports;
    m->link_report_count = count;
}
