/* Preferred leader election for a topic, a broker, the marked rows or the whole cluster. Partitions
 * whose preferred leader is unavailable are listed and skipped. */
#include <stdio.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/action_ops.h"
#include "console/actions/journal_entry.h"

enum err action_wish_elect_many(struct action_wish *w, const char *topic, int32_t broker,
                                struct err_text *text)
{
    *w = (struct action_wish){.id = ACTION_ELECT_MANY, .partition = -1, .broker = broker};
    return action_wish_set_topic(w, topic, text);
}

/* Returns the reason why the preferred leader cannot be elected, or NULL. */
static const char *obstacle(const struct model *m, const struct model_partition *p)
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
    const char *why = obstacle(m, p);
    struct action_row *row = action_add_partition(plan, p);
    row->after = why == NULL ? p->replicas[0].broker : row->before;
    row->end = p->replicas[0].broker;
    row->note = why;
    plan->change_count += why == NULL;
}

static bool is_chosen(const struct action_record *chosen, const struct model_partition *p)
{
    for (int i = 0; chosen != NULL && i < chosen->row_count; i++) {
        const struct action_row *row = &chosen->rows[i];
        bool broker = row->topic[0] == '\0';
        if (broker ? row->partition == p->replicas[0].broker
                   : (row->partition < 0 || row->partition == p->partition) &&
                         strcmp(row->topic, p->topic->name) == 0) {
            return true;
        }
    }
    return chosen == NULL;
}

static bool meant(const struct action_wish *w, const struct model_partition *p)
{
    return p->replica_count > 0 && !model_leader_is_preferred(p) &&
           (w->topic[0] == '\0' || strcmp(w->topic, p->topic->name) == 0) &&
           (w->broker == MODEL_NO_BROKER || w->broker == p->replicas[0].broker) &&
           is_chosen(w->chosen, p);
}

static void add_rows(struct action_plan *plan, const struct action_wish *w, const struct model *m)
{
    action_reserve_rows(plan, m);
    for (int i = 0; i < m->topic_count; i++) {
        for (int j = 0; j < m->topics[i].partition_count; j++) {
            const struct model_partition *p = &m->topics[i].partitions[j];
            if (meant(w, p)) {
                add_row(plan, m, p);
            }
        }
    }
}

/* Names the first few marked items, because the rows list only partitions that need an election. */
static void add_chosen(struct action_plan *plan, const struct action_record *chosen)
{
    enum { NAMED = 5 };
    char safe[TEXT_MAX];
    char *text = action_add_object(plan, "marked");
    const struct action_row *rows = chosen->rows;
    for (int i = 0; i < chosen->row_count && i < NAMED; i++) {
        text_add(text, "%s%s", i == 0 ? "" : ", ",
                 rows[i].topic[0] == '\0' ? "broker " : text_safe(rows[i].topic, safe));
        if (rows[i].partition >= 0) {
            text_add(text, "%s%d", rows[i].topic[0] == '\0' ? "" : "-", (int)rows[i].partition);
        }
    }
    if (chosen->row_count > NAMED) {
        text_add(text, " and %d more", chosen->row_count - NAMED);
    }
}

static bool plan_elections(struct action_plan *plan, const struct action_wish *wish,
                           const struct model *m, const struct action_plan *said,
                           struct err_text *text)
{
    char safe[TEXT_MAX];
    (void)said;
    if (wish->chosen != NULL) {
        text_add(plan->title, "Elect the preferred leaders of the marked rows");
        add_chosen(plan, wish->chosen);
    } else if (wish->topic[0] != '\0') {
        text_add(plan->title, "Elect the preferred leaders of topic %s",
                 text_safe(wish->topic, safe));
        if (model_find_topic(m, wish->topic) == NULL) {
            err_set(text, "topic %.249s does not exist", safe);
            return false;
        }
    } else if (wish->broker != MODEL_NO_BROKER) {
        text_add(plan->title, "Elect broker %d wherever it is the preferred leader",
                 (int)wish->broker);
        if (model_find_broker(m, wish->broker) == NULL) {
            err_set(text, "broker %d does not exist", (int)wish->broker);
            return false;
        }
    } else {
        text_add(plan->title, "Elect the preferred leaders");
    }
    plan->phases = 1u << ACTION_PHASE_LEADERS;
    add_rows(plan, wish, m);
    text_add(action_add_object(plan, "partitions"),
             "%d not on the preferred leader, %d eligible for election", plan->row_count,
             plan->change_count);
    if (plan->row_count == 0) {
        text_add(plan->verdict, "Nothing to do: every partition is on its preferred leader.");
        plan->already = true;
    } else if (plan->change_count == 0) {
        text_add(plan->verdict, "Cannot elect: wait for the preferred leaders to rejoin the ISR.");
    }
    plan->possible = plan->change_count > 0;
    return true;
}

static void row_text(const struct action_row *r, char out[TEXT_MAX])
{
    char number[TEXT_MAX];
    text_add(out, "leader %s", text_number(r->before, number));
    if (r->note == NULL) {
        text_add(out, " -> %d", (int)r->after);
    } else {
        text_add(out, ", skipped: broker %d %s", (int)r->end, r->note);
    }
}

static void done(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Elected: %d leader%s.", a->plan.change_count,
             action_plural(a->plan.change_count));
}

static const char unknown_advice[] =
    "The elections may have succeeded and will not be retried. Check the current leaders.";

static bool look(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int there = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        there += row->note == NULL && p != NULL && p->leader == row->after;
    }
    text_add(now, "%d of %d partition%s on the preferred leader", there, a->plan.change_count,
             action_plural(a->plan.change_count));
    return there == a->plan.change_count;
}

const struct action_kind action_elect_many = {
    .name = "elect-many",
    .reversible = false,
    .plan = plan_elections,
    .fresh = action_cluster_fresh,
    .agree = "y: elect",
    .failed = "Election failed",
    .api = "ElectLeaders",
    .watch = "leaders",
    .row = row_text,
    .done = done,
    .unknown = unknown_advice,
    .advice = action_elect_advice,
    .look = look,
};
