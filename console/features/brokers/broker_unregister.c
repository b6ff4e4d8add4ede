/* Removes the registration of a stopped broker (KIP-631). */

#include "console/client/admin/cluster.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/features/brokers/kinds.h"
#include "console/features/topics/topics.h"

static bool plan_unregister(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m, struct err_text *text)
{
    const struct model_broker *b = action_find_broker(spec, m, text);
    if (b == NULL) {
        return false;
    }
    action_resource_begin(plan, 1);
    char *id = TEXT_FORMAT("%d", (int)spec->broker);
    action_resource_row(plan, id, "registered", NULL);
    text_add(plan->title, "Unregister broker %d", (int)spec->broker);
    action_broker_text(m, spec->broker, action_add_detail(plan, "broker"));
    PLAN_DETAIL(plan, "replicas", "%" PRId64, b->replicas);
    char stranded[TEXT_MAX] = "";
    if (b->alive) {
        text_add(plan->notice, "Cannot unregister a running broker. Stop it first.");
    } else if (b->replicas > 0) {
        text_add(plan->notice,
                 "Cannot unregister a broker that still has replicas. Drain it first: barnabas "
                 "broker drain %s",
                 id);
    } else if (held_topics_warn_stranded(spec, stranded)) {
        text_add(plan->notice, "Cannot unregister the broker. %s", stranded);
    } else {
        PLAN_ALLOW(plan, "The broker will register again if it is restarted.");
        PLAN_EFFECT(plan, EFFECT_REMOVES_BROKER);
        text_format(plan->confirm_name, "%s", id);
    }
    return true;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    kafka_command_begin(out, a, "kafka-cluster.sh unregister");
    bytes_printf(out, " --id %d", (int)a->spec.broker);
}

static void send_request(struct admin_request *r, const struct action *a)
{
    admin_unregister_broker(admin_request_admin(r, NULL), a->spec.broker);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    bool exists = model_find_broker(m, a->spec.broker) != NULL;
    text_add(now, "%s", exists ? "the broker is still registered" : "the broker is not registered");
    return !exists;
}

/* A cluster that reports self-healing to this user also answers ListDeletedTopics. */
static enum err resolve(struct action_spec *spec, const struct model *m,
                        UNUSED struct err_text *text)
{
    if (m->healing != NULL) {
        spec->query = held_topics_query;
    }
    return ERR_NONE;
}

const struct action_ops action_unregister = {
    .name = "unregister",
    .sharing = SHARES_PLAN,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_unregister,
    .preview.kafka_command = kafka_command,
    .preview.confirm_hint = "y: unregister",
    .send = send_request,
    .verify = verify,
    .outcome.state_label = "broker",
    .outcome.failed = "Unregistration failed",
    .replay.irreversible = "only the broker can register itself; start it again",
    .arguments = {action_spec_set_broker},
    .resolve = resolve,
};
