/* Preferred leader election for many partitions: those of a topic, a broker, the operator's
 * selection or the whole cluster. Partitions whose preferred leader is unavailable are skipped. */
#include <stdio.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/engine/journal_entry.h"

enum err action_spec_elect_many(struct action_spec *spec, const char *topic, int32_t broker,
                                struct err_text *text)
{
    *spec = (struct action_spec){.id = ACTION_ELECT_MANY, .partition = -1, .broker = broker};
    return topic[0] == '\0' ? ERR_NONE : action_spec_set_topic(spec, topic, text);
}

/* Returns the reason why the preferred leader cannot be elected, or NULL. */
static const char *blocker(const struct model *m, const struct model_partition *p)
{
    const struct model_broker *b = model_find_broker(m, p->replicas[0].broker);
    if (b == NULL || !b->alive) {
        return "is down";
    }
    return p->replicas[0].in_sync ? NULL : "is not in the ISR";
}

static void add_row(struct action_plan *plan, const struct model *m,
                    const struct model_partition *p)
{
    const char *why = blocker(m, p);
    struct action_row *row = action_add_partition(plan, p);
    row->after = why == NULL ? p->replicas[0].broker : row->before;
    row->end = p->replicas[0].broker;
    row->skip_reason = why;
    plan->change_count += why == NULL;
}

static bool is_in_selection(const struct journal_entry *selection, const struct model_partition *p)
{
    for (int i = 0; selection != NULL && i < selection->row_count; i++) {
        const struct action_row *row = &selection->rows[i];
        bool broker = row->topic[0] == '\0';
        if (broker ? row->partition == p->replicas[0].broker
                   : (row->partition < 0 || row->partition == p->partition) &&
                         strcmp(row->topic, p->topic->name) == 0) {
            return true;
        }
    }
    return selection == NULL;
}

static bool is_selected(const struct action_spec *spec, const struct model_partition *p)
{
    return p->replica_count > 0 && !model_leader_is_preferred(p) &&
           (spec->topic[0] == '\0' || strcmp(spec->topic, p->topic->name) == 0) &&
           (spec->broker == MODEL_NO_BROKER || spec->broker == p->replicas[0].broker) &&
           is_in_selection(spec->selection, p);
}

static void add_rows(struct action_plan *plan, const struct action_spec *spec,
                     const struct model *m)
{
    action_reserve_rows(plan, m);
    for (int i = 0; i < m->topic_count; i++) {
        for (int j = 0; j < m->topics[i].partition_count; j++) {
            const struct model_partition *p = &m->topics[i].partitions[j];
            if (is_selected(spec, p)) {
                add_row(plan, m, p);
            }
        }
    }
}

/* Adds a preview line that names the first few topics, partitions or brokers that the operator
 * selected. The rest of the preview lists only the partitions that need an election. */
static void describe_selection(struct action_plan *plan, const struct journal_entry *selection)
{
    enum { NAMED = 5 };
    char safe[TEXT_MAX];
    char *text = action_add_detail(plan, "marked");
    const struct action_row *rows = selection->rows;
    for (int i = 0; i < selection->row_count && i < NAMED; i++) {
        text_add(text, "%s%s", i == 0 ? "" : ", ",
                 rows[i].topic[0] == '\0' ? "broker " : text_sanitize(rows[i].topic, safe));
        if (rows[i].partition >= 0) {
            text_add(text, "%s%d", rows[i].topic[0] == '\0' ? "" : "-", (int)rows[i].partition);
        }
    }
    if (selection->row_count > NAMED) {
        text_add(text, " and %d more", selection->row_count - NAMED);
    }
}

static bool plan_elections(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, const struct action_plan *previewed,
                           struct err_text *text)
{
    char safe[TEXT_MAX];
    (void)previewed;
    if (spec->selection != NULL) {
        text_add(plan->title, "Elect the preferred leaders of the marked rows");
        describe_selection(plan, spec->selection);
    } else if (spec->topic[0] != '\0') {
        text_add(plan->title, "Elect the preferred leaders of topic %s",
                 text_sanitize(spec->topic, safe));
        if (model_find_topic(m, spec->topic) == NULL) {
            err_set(text, "topic %.249s does not exist", safe);
            return false;
        }
    } else if (spec->broker != MODEL_NO_BROKER) {
        text_add(plan->title, "Elect broker %d wherever it is the preferred leader",
                 (int)spec->broker);
        if (model_find_broker(m, spec->broker) == NULL) {
            err_set(text, "broker %d does not exist", (int)spec->broker);
            return false;
        }
    } else {
        text_add(plan->title, "Elect the preferred leaders");
    }
    plan->phases = 1u << ACTION_PHASE_LEADERS;
    add_rows(plan, spec, m);
    text_add(action_add_detail(plan, "partitions"),
             "%d not on the preferred leader, %d eligible for election", plan->row_count,
             plan->change_count);
    if (plan->row_count == 0) {
        text_add(plan->notice, "Nothing to do: every partition is on its preferred leader.");
        plan->already_applied = true;
    } else if (plan->change_count == 0) {
        text_add(plan->notice, "Cannot elect: wait for the preferred leaders to rejoin the ISR.");
    }
    plan->possible = plan->change_count > 0;
    return true;
}

static void format_row(const struct action_row *r, char out[TEXT_MAX])
{
    char number[TEXT_MAX];
    text_add(out, "leader %s", text_number(r->before, number));
    if (r->skip_reason == NULL) {
        text_add(out, " -> %d", (int)r->after);
    } else {
        text_add(out, ", skipped: broker %d %s", (int)r->end, r->skip_reason);
    }
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Elected: %d leader%s.", a->plan.change_count,
             action_plural(a->plan.change_count));
}

static const char unknown_advice[] =
    "The elections may have succeeded and will not be retried. Check the current leaders.";

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        matching += row->skip_reason == NULL && p != NULL && p->leader == row->after;
    }
    text_add(now, "%d of %d partition%s on the preferred leader", matching, a->plan.change_count,
             action_plural(a->plan.change_count));
    return matching == a->plan.change_count;
}

const struct action_ops action_elect_many = {
    .name = "elect-many",
    .reversible = false,
    .plan = plan_elections,
    .is_fresh = action_cluster_fresh,
    .confirm_hint = "y: elect",
    .failed = "Election failed",
    .api = "ElectLeaders",
    .state_label = "leaders",
    .row = format_row,
    .done = format_success,
    .unknown = unknown_advice,
    .advice = action_elect_advice,
    .verify = verify,
};
