#include "console/core/engine/leader_moves.h"

#include "common/wire/kafka_error.h"
#include "console/core/prediction/leader_choice.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/links.h"

/* One broker as the new leader of the plan's partitions. */
struct successor {
    enum leader_rank rank; /* The worst of its replicas. */
    int64_t missing_records;
};

static bool replaces_leader(const struct action_plan *plan, const struct action_row *row)
{
    return row->partition >= 0 && model_known(row->before) &&
           (action_row_needs(plan, row, ACTION_PHASE_LEADERS) ||
            (action_row_needs(plan, row, ACTION_PHASE_REPLICAS) && row->to_replicas.count > 0 &&
             !action_brokers_contain(row->to_replicas, (int32_t)row->before)));
}

/* Returns false if the cluster has handovers, or if that is unknown. */
static bool explain_no_handover(const struct model *m, char why[TEXT_MAX])
{
    const struct link_report *kafka =
        ARRAY_FIND(it, m->link_reports, m->link_report_count, it->state == LINKS_UNSUPPORTED);
    if (m->healing != NULL && m->healing->has_handovers) {
        return false;
    }
    if (kafka != NULL) {
        text_add(why, "node %d runs Apache Kafka", (int)kafka->node);
    } else if (m->healing != NULL) {
        text_add(why, "node %d runs Apache Kafka, or has not registered yet",
                 (int)m->healing->older_node);
    } else if (m->parts[MODEL_HEALING].is_unsupported) {
        text_add(why, "a node runs Apache Kafka");
    }
    return why[0] != '\0';
}

/* Returns true unless both the leader and the topic are known to answer acks=1 after the commit.
 * No broker does so while a node runs 0.13.0. */
static bool may_respond_early(const struct action_row *row, const struct model *m)
{
    const struct model_topic *t = model_find_topic(m, row->topic);
    const struct model_broker *leader = model_find_broker(m, (int32_t)row->before);
    bool has_configs = t != NULL && model_known(t->min_insync);
    return !has_configs || t->responds_early || leader == NULL || !leader->reports_statistics ||
           !broker_status_of(leader)->commits_acks_one;
}

static void describe_method(struct action_plan *plan, const struct model *m, char out[TEXT_MAX])
{
    char why[TEXT_MAX] = "";
    bool has_kafka = explain_no_handover(m, why);
    plan->may_hand_over = !plan->skips_handover && !has_kafka;
    plan->has_early_acks =
        has_kafka || ARRAY_ANY(row, plan->rows, plan->row_count,
                               replaces_leader(plan, row) && may_respond_early(row, m));
    if (plan->skips_handover) {
        text_add(out,
                 "ordinary election (forced): loses the acks=%d records that the new leader lacks, "
                 "and retries may duplicate records",
                 plan->has_early_acks ? 1 : 0);
    } else if (!plan->may_hand_over) {
        text_add(out, "ordinary election (%s): may lose acks=1 records", why);
    } else {
        text_add(out, m->healing != NULL ? "handover: the new leader first gets every record"
                                         : "handover if all nodes support it, else election");
    }
}

/* Adds the row to `successors`, which is in the order of m->brokers. Returns the id of a slow
 * follower other than the new leader, or `slow_id`. */
static int32_t review_row(const struct action_plan *plan, const struct action_row *row,
                          const struct model *m, struct successor *successors, int32_t slow_id)
{
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    if (p == NULL || !action_row_needs(plan, row, ACTION_PHASE_LEADERS)) {
        return slow_id;
    }
    const struct action_healing *request = plan->healing;
    bool ends_mark = request != NULL && request->broker == row->after &&
                     (request->operation == HEALING_END_MAINTENANCE ||
                      request->operation == HEALING_RETURN_LEADERS);
    FOR_EACH(r, p->replicas, p->replica_count) {
        struct leader_candidate facts = leader_choice_facts(m, p, r);
        facts.is_evacuated &= !ends_mark;
        if (facts.is_eligible && r->broker == row->after) {
            struct successor *s = &successors[model_find_broker(m, r->broker) - m->brokers];
            s->rank = MAX(s->rank, leader_rank_of(facts));
            s->missing_records = model_sum(s->missing_records, leader_choice_missing_records(p, r));
        } else if (facts.is_eligible && facts.is_lagging) {
            slow_id = r->broker;
        }
    }
    return slow_id;
}

static void describe_successor(int32_t id, struct successor s, char out[TEXT_MAX])
{
    if (s.rank != LEADER_HEALTHY) {
        text_add(out, "%sbroker %d %s", out[0] == '\0' ? "" : "; ", (int)id,
                 leader_rank_text(s.rank));
    }
    if (s.missing_records > 0) {
        text_add(out, "%sbroker %d lacks %s record%s", out[0] == '\0' ? "" : "; ", (int)id,
                 TEXT_COUNT(s.missing_records), text_plural(s.missing_records));
    }
}

struct leader_moves_text leader_moves_review(struct action_plan *plan,
                                             const struct action_spec *spec, const struct model *m)
{
    struct leader_moves_text text = {0};
    if (plan->unclean || !ARRAY_ANY(row, plan->rows, plan->row_count, replaces_leader(plan, row))) {
        return text;
    }
    plan->skips_handover = spec->copy.skips_handover;
    describe_method(plan, m, text.method);
    struct successor *successors = mem_array((size_t)m->broker_count + 1, sizeof *successors);
    int32_t slow_id = MODEL_NO_BROKER;
    FOR_EACH(row, plan->rows, plan->row_count) {
        slow_id = review_row(plan, row, m, successors, slow_id);
    }
    for (int i = 0; i < m->broker_count; i++) {
        describe_successor(m->brokers[i].id, successors[i], text.warning);
    }
    mem_free(successors);
    plan->may_shrink_isr = plan->may_hand_over && !plan->copies_data && slow_id != MODEL_NO_BROKER;
    if (plan->may_shrink_isr) {
        text_add(text.method, "; broker %d is a slow follower, and may leave the ISR",
                 (int)slow_id);
    }
    text.is_routine = plan->may_hand_over && m->healing != NULL && !plan->may_shrink_isr;
    return text;
}

void leader_moves_advise(struct action *a)
{
    if (a->batch.phase != ACTION_PHASE_LEADERS ||
        a->last_error != KAFKA_PREFERRED_LEADER_NOT_AVAILABLE) {
        return;
    }
    const struct action_row *row = ARRAY_FIND(
        it, a->plan.rows, a->batch.to,
        it->state == ACTION_ROW_FAILED && action_row_needs(&a->plan, it, ACTION_PHASE_LEADERS));
    bool is_reordered = row != NULL && action_row_needs(&a->plan, row, ACTION_PHASE_REPLICAS);
    if (row == NULL || !(is_reordered || a->plan.may_hand_over)) {
        return;
    }
    char *name = TEXT_FORMAT("%s-%d", TEXT_SAFE(row->topic), (int)row->partition);
    text_format(a->advice, "Broker %d does not lead %s%s.", (int)row->after, name,
                is_reordered ? ", but is now its first replica, so the cluster may elect it later "
                               "unless you undo the change"
                             : "");
    if (a->plan.may_hand_over) {
        text_add(a->advice,
                 " If it is in the ISR, `barnabas partition elect %s --force` elects it at once, "
                 "which may lose acks=%d records.",
                 name, a->plan.has_early_acks ? 1 : 0);
    }
}
