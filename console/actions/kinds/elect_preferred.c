/* Preferred leader election for one partition. */
#include <stdio.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/engine/action_ops.h"

enum err action_spec_elect(struct action_spec *spec, const char *topic, int32_t partition,
                           struct err_text *text)
{
    *spec = (struct action_spec){.id = ACTION_ELECT, .partition = partition};
    return action_spec_set_topic(spec, topic, text);
}

static void validate(struct action_plan *plan, const struct model *m,
                     const struct model_partition *p)
{
    char *notice = plan->notice;
    int to = (int)plan->new_leader;
    const struct model_broker *b = model_find_broker(m, plan->new_leader);
    if (plan->new_leader == MODEL_NO_BROKER) {
        text_add(notice, "Cannot elect: the partition has no replicas.");
    } else if (model_leader_is_preferred(p)) {
        text_add(notice, "Nothing to do: broker %d is the preferred leader and already leads.", to);
        plan->already_applied = true;
    } else if (b == NULL || !b->alive) {
        text_add(
            notice,
            "Cannot elect: broker %d is down. Start it, and retry when it has rejoined the ISR.",
            to);
    } else if (!p->replicas[0].in_sync) {
        text_add(notice,
                 "Cannot elect: broker %d is not in the ISR. Check its follower lag, and retry "
                 "when it has caught up.",
                 to);
    } else {
        plan->possible = true;
    }
}

static void add_replicas(char text[TEXT_MAX], const struct model_partition *p, bool in_sync)
{
    bool any = false;
    for (int i = 0; i < p->replica_count; i++) {
        if (!in_sync || p->replicas[i].in_sync) {
            text_add(text, "%s%d", any ? "," : "", (int)p->replicas[i].broker);
            any = true;
        }
    }
    text_add(text, "%s", any || !in_sync ? "" : "empty");
}

static bool plan_election(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, const struct action_plan *previewed,
                          struct err_text *text)
{
    char safe[TEXT_MAX];
    char word[TEXT_MAX];
    (void)previewed;
    text_add(plan->title, "Elect the preferred leader of %s-%d", text_sanitize(spec->topic, safe),
             (int)spec->partition);
    const struct model_partition *p = model_find_partition(m, spec->topic, spec->partition);
    if (p == NULL) {
        err_set(text, "partition %.249s-%d does not exist", safe, (int)spec->partition);
        return false;
    }
    bool any = p->replica_count > 0 && p->replicas[0].broker >= 0;
    plan->new_leader = any ? p->replicas[0].broker : MODEL_NO_BROKER;
    char id[UUID_TEXT_BYTES];
    text_add(plan->fingerprint, "%s", uuid_format(&p->topic->id, id));
    char *object = action_add_detail(plan, "partition");
    text_add(object, "%s-%d, epoch %s, replicas ", safe, (int)p->partition,
             text_number(p->leader_epoch, word));
    add_replicas(object, p, false);
    text_add(object, ", ISR ");
    add_replicas(object, p, true);
    char *from = action_add_detail(plan, "from");
    action_leader_text(m, p, from);
    text_add(from, "%s", p->leader == MODEL_NO_BROKER ? "" : ", the current leader");
    action_broker_text(m, plan->new_leader, word);
    text_add(action_add_detail(plan, "to"), "%s%s", any ? word : "none",
             any ? ", the preferred leader (first replica)" : "");
    validate(plan, m, p);
    plan->phases = 1u << ACTION_PHASE_LEADERS;
    action_add_single_row(plan, p, plan->new_leader);
    return true;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    char safe[TEXT_MAX];
    text_add(headline, "Elected: broker %d leads %s-%d.", (int)a->plan.new_leader,
             text_sanitize(a->spec.topic, safe), (int)a->spec.partition);
}

static const char unknown_advice[] =
    "The election may have succeeded and will not be retried. Check the current leader.";

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    char word[TEXT_MAX];
    const struct model_partition *p = model_find_partition(m, a->spec.topic, a->spec.partition);
    if (p == NULL) {
        return false;
    }
    action_leader_text(m, p, now);
    text_add(now, ", epoch %s", text_number(p->leader_epoch, word));
    return p->leader == a->plan.new_leader;
}

const struct action_ops action_elect = {
    .name = "elect",
    .reversible = false,
    .plan = plan_election,
    .is_fresh = action_cluster_fresh,
    .confirm_hint = "y: elect",
    .failed = "Election failed",
    .api = "ElectLeaders",
    .state_label = "leader",
    .done = format_success,
    .unknown = unknown_advice,
    .advice = action_elect_advice,
    .verify = verify,
};
