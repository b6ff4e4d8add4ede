/* Ends the brokers' reports of lost records. The preview lists the reports, and each request names
 * the last of them, so that it covers no later loss. */

#include "console/base/time_format.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/poller/responses/history.h"
#include "console/core/text/timeline_text.h"
#include "console/features/partitions/kinds.h"

enum { MAX_LISTED = 6 };

struct report {
    int32_t broker;
    struct acknowledge_losses_request acknowledgement;
    int64_t count;
    const char *listed[MAX_LISTED];
    int listed_count;
};

struct reports {
    struct report *items;
    int count;
    bool is_early; /* The snapshot did not yet tell which brokers keep a history. */
};

static void read_report(struct action_query *q, const struct admin_result *result, void *item)
{
    static const struct model no_nodes;
    const struct describe_history_response *r = result->response;
    struct report *report = item;
    if (r->error_code != KAFKA_NONE) {
        err_set(&q->error, "broker %d refused DescribeHistory: %s", (int)report->broker,
                kafka_error_name(r->error_code));
        return;
    }
    report->acknowledgement = (struct acknowledge_losses_request){.incarnation = r->incarnation,
                                                                  .last_loss = r->last_loss};
    report->count = MIN(r->unacknowledged_losses, INT32_MAX);
    FOR_EACH(listed, r->events.items, MIN(r->events.count, MAX_LISTED)) {
        struct model_event e = history_event_of(listed, report->broker, &no_nodes, &q->arena);
        report->listed[report->listed_count++] = arena_printf(
            &q->arena, "%s %s: %s", time_format_local(e.at_ms, TEXT_BUFFER), e.object, e.what);
    }
}

static void poll_history(UNUSED const struct action_spec *spec, struct poll_scope *scope)
{
    poll_scope_add_history(scope);
}

static void query(struct action_query *q, UNUSED const struct action_spec *spec,
                  const struct model *m)
{
    struct reports *all = q->data = arena_alloc(&q->arena, sizeof *all);
    all->is_early = m->history_source_count == 0 || timeline_count_sources(m, HISTORY_UNREAD) > 0;
    ITEMS_RESERVE(&q->arena, *all, m->broker_count);
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct history_source *s = timeline_find_source(m, b->id);
        if (s != NULL && s->state == HISTORY_READ) {
            struct report *r = &all->items[all->count++];
            r->broker = b->id;
            struct describe_history_request body = {
                .max_events = MAX_LISTED, .object_name = wire_str(""), .only_unacknowledged = true};
            admin_describe_history(action_query_admin(q, read_report, r), b->id, body);
        }
    }
}

static void add_report(struct action_plan *plan, const struct report *r)
{
    struct action_row *row = action_resource_row(
        plan, TEXT_FORMAT("broker %d", (int)r->broker),
        TEXT_FORMAT("%s report%s", TEXT_COUNT(r->count), text_plural(r->count)), NULL);
    row->before = r->acknowledgement.last_loss;
    row->data = arena_dup(
        &plan->arena, &(struct report){.broker = r->broker, .acknowledgement = r->acknowledgement},
        sizeof *r);
    FOR_EACH(text, r->listed, r->listed_count) {
        const char *safe = TEXT_SAFE(*text);
        if (plan->detail_count < MAX_LISTED &&
            !ARRAY_ANY(d, plan->details, plan->detail_count, str_equal(d->text, safe))) {
            PLAN_DETAIL(plan, "loss", "%s", safe);
        }
    }
}

static bool plan_acknowledgement(struct action_plan *plan, const struct action_spec *spec,
                                 const struct model *m, UNUSED struct err_text *text)
{
    const struct reports *all = spec->queried;
    text_add(plan->title, "Acknowledge the lost records");
    if (all->is_early) {
        PLAN_WAIT(plan, "Waiting for the brokers' reports.");
        return true;
    }
    action_resource_begin(plan, all->count);
    FOR_EACH_ITEM(r, *all) {
        if (r->count > 0) {
            add_report(plan, r);
        }
    }
    if (plan->row_count > 0) {
        PLAN_ALLOW(plan, "The health check will stop reporting these losses. Their events and the "
                         "records that are set aside stay.");
    } else if (all->count > 0) {
        PLAN_NOTHING_TO_DO(plan, "no broker reports a loss.");
    } else if (timeline_count_sources(m, HISTORY_NOT_OFFERED) > 0) {
        PLAN_NOTE(plan, "Cannot read the losses: %s.",
                  timeline_describe_sources(m, HISTORY_NOT_OFFERED, TEXT_BUFFER));
    }
    if (plan->detail_count == MAX_LISTED) {
        PLAN_NOTE(plan, "There may be more; see `barnabas cluster describe --events`.");
    }
    if (timeline_count_sources(m, HISTORY_MISSING) > 0) {
        PLAN_NOTE(plan, "Other losses may be reported later, because %s.",
                  timeline_describe_sources(m, HISTORY_MISSING, TEXT_BUFFER));
    }
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s: %s", row->topic, row->from_text);
}

static void send_requests(struct admin_request *r, UNUSED const struct action *a)
{
    FOR_EACH_BATCH_ROW(row, r->plan, r->batch) {
        const struct report *report = row->data;
        admin_acknowledge_losses(admin_request_admin(r, NULL), report->broker,
                                 report->acknowledgement);
    }
}

static bool verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    const struct reports *all = a->spec.queried;
    int count = ARRAY_SUM(int, r, all->items, all->count, r->count > 0);
    text_add(now, "reported by %d broker%s", count, text_plural(count));
    return count == 0;
}

const struct action_ops action_acknowledge_losses = {
    .name = "acknowledge-losses",
    .sharing = SHARES_PLAN,
    .reads.poll_scope = poll_history,
    .reads.query = query,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_acknowledgement,
    .preview.row = format_row,
    .preview.confirm_hint = "y: acknowledge",
    .send = send_requests,
    .verify = verify,
    .outcome.state_label = "losses",
    .outcome.failed = "Acknowledgement failed",
    .replay.irreversible =
        "a broker reports a loss only once; see `barnabas cluster describe --events`",
};
