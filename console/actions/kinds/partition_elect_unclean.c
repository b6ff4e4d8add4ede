/* Unclean leader election for an offline partition. This is a last resort: records that the new
 * leader lacks are lost, and their offsets are reused. */
#include <stdio.h>

#include "console/actions/engine/action_ops.h"

static enum err parse(struct action_spec *spec, const char *const args[], int count,
                      struct err_text *text)
{
    (void)count;
    return action_spec_set_partition(spec, args[0], text);
}

/* Appends the ids of the replicas on live brokers and returns their count. */
static int add_alive(char text[TEXT_MAX], const struct model *m, const struct model_partition *p)
{
    int count = 0;
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_broker *b = model_find_broker(m, p->replicas[i].broker);
        if (b != NULL && b->alive) {
            text_add(text, "%s%d", count++ == 0 ? "" : ",", (int)p->replicas[i].broker);
        }
    }
    text_add(text, "%s", count == 0 ? "none" : "");
    return count;
}

static bool plan_unclean(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, const struct action_plan *previewed,
                         struct err_text *text)
{
    char safe[TEXT_MAX];
    const struct model_partition *p = action_find_partition(spec, m, text);
    (void)previewed;
    text_add(plan->title, "Unclean leader election for %s-%d", text_sanitize(spec->topic, safe),
             (int)spec->partition);
    if (p == NULL) {
        return false;
    }
    plan->phases = 1u << ACTION_PHASE_LEADERS;
    plan->unclean = true;
    char *replicas = action_add_detail(plan, "replicas");
    action_brokers_list(replicas, action_replicas_of(plan, p));
    text_add(replicas, "; live: ");
    int up = add_alive(replicas, m, p);
    if (p->leader != MODEL_NO_BROKER) {
        text_add(plan->notice, "Cannot elect: the partition already has a leader (broker %d).",
                 (int)p->leader);
    } else if (up == 0) {
        text_add(plan->notice, "Cannot elect: all replicas are down. Start one of their brokers.");
    } else {
        plan->possible = true;
        if (up > 1) {
            text_add(action_add_detail(plan, "leader"),
                     "Barnabas after 0.9.0 elects the most complete log. Apache Kafka may choose "
                     "an empty one, so first stop any broker that must not lead.");
        }
        text_add(plan->notice, "Records that the new leader lacks will be lost permanently. If "
                               "possible, restart an in-sync replica instead.");
        snprintf(plan->confirm_name, sizeof plan->confirm_name, "%s-%d", spec->topic,
                 (int)spec->partition);
    }
    /* The new leader is recorded as unknown, because the controller chooses it. */
    action_add_single_row(plan, p, MODEL_UNKNOWN);
    return true;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    char safe[TEXT_MAX];
    text_add(headline, "Elected: %s-%d has a leader.", text_sanitize(a->spec.topic, safe),
             (int)a->spec.partition);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_partition *p = model_find_partition(m, a->spec.topic, a->spec.partition);
    if (p == NULL) {
        return false;
    }
    action_leader_text(m, p, now);
    return p->leader != MODEL_NO_BROKER;
}

const struct action_ops action_unclean = {
    .name = "unclean-elect",
    .parse = parse,
    .plan = plan_unclean,
    .confirm_hint = "y: elect",
    .failed = "Election failed",
    .api = "ElectLeaders version 1",
    .state_label = "leader",
    .done = format_success,
    .unknown = "The election may have succeeded and will not be retried. Check the current leader.",
    .advice = action_elect_advice,
    .verify = verify,
    .irreversible = "the records that the new leader lacks are lost",
};
ACTION_REGISTER(action_unclean);
