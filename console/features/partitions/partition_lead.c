/* Makes a given broker the leader of a partition. Kafka can only elect the preferred leader, so the
 * broker is first moved to the front of the replica list. */
#include "console/core/prediction/leader_choice.h"
#include "console/core/snapshot/healing.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/partition_replay.h"

static void validate(struct action_plan *plan, const struct action_spec *spec,
                     const struct model *m, const struct model_partition *p)
{
    const struct model_replica *r = model_find_replica(p, spec->broker);
    char *notice = plan->notice;
    int id = (int)spec->broker;
    if (r == NULL) {
        text_add(notice, "Cannot change the leader: broker %d has no replica of this partition.",
                 id);
    } else if (leader_choice_rank(m, p, r) == LEADER_INELIGIBLE) {
        text_add(notice, "Cannot change the leader: broker %d %s.", id,
                 !model_broker_is_alive(m, spec->broker) ? "is down or fenced"
                 : !r->in_sync                           ? "is not in the ISR"
                                                         : "has an offline log directory");
    } else if (model_is_evacuated(m, spec->broker) && p->leader != spec->broker) {
        text_add(notice,
                 "Cannot change the leader: broker %d is evacuated. To end that, run: "
                 "barnabas broker return-leaders %d",
                 id, id);
    } else if (model_is_reassigning(p) && r != p->replicas) {
        text_add(notice,
                 "Cannot change the leader during a reassignment, except to its first replica, "
                 "broker %d.",
                 (int)p->replicas[0].broker);
    } else if (p->leader == spec->broker && p->replicas[0].broker == spec->broker) {
        PLAN_NOTHING_TO_DO(plan, "the broker is already the current and preferred leader.");
    } else {
        PLAN_ALLOW(plan, "%s",
                   p->replicas[0].broker == spec->broker
                       ? ""
                       : "The broker also becomes the preferred "
                         "leader (first replica). No data is copied.");
    }
}

static bool plan_lead(struct action_plan *plan, const struct action_spec *spec,
                      const struct model *m, struct err_text *text)
{
    const struct model_partition *p = action_find_partition(spec, m, text);
    text_add(plan->title, "Make broker %d the leader of %s-%d", (int)spec->broker,
             TEXT_SAFE(spec->topic), (int)spec->partition);
    if (p == NULL) {
        return false;
    }
    plan->phases =
        (model_is_reassigning(p) ? 0 : 1u << ACTION_PHASE_REPLICAS) | 1u << ACTION_PHASE_LEADERS;
    plan->needs_verification = true;
    validate(plan, spec, m, p);
    struct action_row *row = action_add_single_row(plan, p, spec->broker);
    row->replicas = action_replicas_of(plan, p);
    row->to_replicas = plan->possible
                           ? action_reordered(plan, row->replicas, spec->broker, MODEL_NO_BROKER)
                           : row->replicas;
    action_leader_text(m, p, action_add_detail(plan, "from"));
    action_broker_text(m, spec->broker, action_add_detail(plan, "to"));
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
    text_add(headline, "Broker %d leads %s-%d.", (int)a->spec.broker, TEXT_SAFE(a->spec.topic),
             (int)a->spec.partition);
}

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
    .sharing = SHARES_PLAN,
    .arguments = {action_spec_set_partition, action_spec_set_broker},
    .plan = plan_lead,
    .preview.confirm_hint = "y: change leader",
    .verify = verify,
    .outcome.state_label = "leader",
    .outcome.done = format_success,
    PARTITION_REPLAY_OPS,
};
