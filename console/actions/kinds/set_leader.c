/* Makes a given broker the leader of a partition. Kafka can only elect the preferred leader, so the
 * broker is first moved to the front of the replica list. */
#include <stdio.h>
#include <string.h>

#include "console/actions/engine/action_ops.h"

enum err action_spec_set_leader(struct action_spec *spec, const char *topic, int32_t partition,
                                int32_t broker, struct err_text *text)
{
    *spec = (struct action_spec){.id = ACTION_SET_LEADER, .partition = partition, .broker = broker};
    return action_spec_set_topic(spec, topic, text);
}

static void validate(struct action_plan *plan, const struct action_spec *spec,
                     const struct model *m, const struct model_partition *p)
{
    const struct model_replica *r = model_find_replica(p, spec->broker);
    const struct model_broker *b = model_find_broker(m, spec->broker);
    char *notice = plan->notice;
    int id = (int)spec->broker;
    if (r == NULL) {
        text_add(notice, "Cannot change the leader: broker %d has no replica of this partition.",
                 id);
    } else if (b == NULL || !b->alive) {
        text_add(notice, "Cannot change the leader: broker %d is down.", id);
    } else if (!r->in_sync) {
        text_add(notice, "Cannot change the leader: broker %d is not in the ISR.", id);
    } else if (model_is_reassigning(p)) {
        text_add(notice, "Cannot change the leader during a reassignment. Wait for it to finish.");
    } else if (p->leader == spec->broker && p->replicas[0].broker == spec->broker) {
        text_add(notice, "Nothing to do: the broker is already the current and preferred leader.");
        plan->already_applied = true;
    } else {
        plan->possible = true;
        text_add(notice, "%s",
                 p->replicas[0].broker == spec->broker
                     ? ""
                     : "The broker also becomes the preferred "
                       "leader (first replica). No data is copied.");
    }
}

static bool plan_lead(struct action_plan *plan, const struct action_spec *spec,
                      const struct model *m, const struct action_plan *previewed,
                      struct err_text *text)
{
    char safe[TEXT_MAX];
    char word[TEXT_MAX];
    const struct model_partition *p = model_find_partition(m, spec->topic, spec->partition);
    (void)previewed;
    text_add(plan->title, "Make broker %d the leader of %s-%d", (int)spec->broker,
             text_sanitize(spec->topic, safe), (int)spec->partition);
    if (p == NULL) {
        err_set(text, "partition %.249s-%d does not exist", safe, (int)spec->partition);
        return false;
    }
    plan->phases = 1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_LEADERS;
    plan->needs_verification = true;
    plan->new_leader = spec->broker;
    validate(plan, spec, m, p);
    struct action_row *row = action_add_single_row(plan, p, spec->broker);
    row->replicas = action_replicas_of(plan, p);
    row->to_replicas =
        plan->possible ? action_reordered(plan, p, spec->broker, MODEL_NO_BROKER) : row->replicas;
    action_leader_text(m, p, action_add_detail(plan, "from"));
    action_broker_text(m, spec->broker, word);
    text_add(action_add_detail(plan, "to"), "%s", word);
    char *order = action_add_detail(plan, "replicas");
    action_brokers_list(order, row->replicas);
    if (!action_brokers_equal(row->replicas, row->to_replicas)) {
        text_add(order, " -> ");
        action_brokers_list(order, row->to_replicas);
    }
    return true;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    char safe[TEXT_MAX];
    text_add(headline, "Broker %d leads %s-%d.", (int)a->spec.broker,
             text_sanitize(a->spec.topic, safe), (int)a->spec.partition);
}

static const char unknown_advice[] =
    "The request may have succeeded and will not be retried. Check the "
    "partition's replicas and leader.";

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_partition *p = model_find_partition(m, a->spec.topic, a->spec.partition);
    if (p == NULL) {
        return false;
    }
    action_leader_text(m, p, now);
    return p->leader == a->spec.broker;
}

const struct action_ops action_set_leader = {
    .name = "lead",
    .reversible = true,
    .plan = plan_lead,
    .is_fresh = action_reassignments_fresh,
    .confirm_hint = "y: change leader",
    .failed = "Request failed",
    .api = "AlterPartitionReassignments",
    .state_label = "leader",
    .done = format_success,
    .unknown = unknown_advice,
    .advice = action_reassign_advice,
    .verify = verify,
};
