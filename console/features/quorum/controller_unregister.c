/* Removes the registration of a stopped controller, whose feature ranges limit upgrades.
 *
 * Brokers do not list the registered controllers, so only the response shows whether there was one.
 * Source: Kafka 4.4.0's Admin.unregisterController. */

#include "console/client/admin/cluster.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/kafka_command.h"
#include "console/features/quorum/kinds.h"

static bool plan_unregister(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m, UNUSED struct err_text *text)
{
    const struct model_part *part = &m->parts[MODEL_QUORUM];
    int id = (int)spec->broker;
    text_add(plan->title, "Unregister controller %d", id);
    action_resource_begin(plan, 1);
    if (part->state != MODEL_READ && part->error == NULL) {
        PLAN_WAIT(plan, "Waiting for the quorum.");
    } else if (part->state != MODEL_READ) {
        text_add(plan->notice, "Cannot read the quorum: %s.", TEXT_SAFE(part->error));
    } else if (model_find_voter(m, spec->broker) != NULL) {
        text_add(plan->notice,
                 "Cannot unregister a voter. Stop it, and remove it first: barnabas quorum "
                 "remove-voter %d --confirm %d",
                 id, id);
    } else {
        action_resource_row(plan, TEXT_FORMAT("%d", id), "registered", NULL);
        PLAN_ALLOW(plan, "A controller that is running, or is started again, will register again.");
        text_format(plan->confirm_name, "%d", id);
    }
    return true;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    kafka_command_begin(out, a, "kafka-cluster.sh unregister-controller");
    bytes_printf(out, " --id %d", (int)a->spec.broker);
}

static void send_request(struct admin_request *r, const struct action *a)
{
    admin_unregister_controller(admin_request_admin(r, NULL), a->spec.broker);
}

/* The controller responds only after the record has been committed. */
static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    bool is_voter = model_find_voter(m, a->spec.broker) != NULL;
    text_add(now, "%s", is_voter ? "the node has become a voter again" : "the node is not a voter");
    return !is_voter;
}

const struct action_ops action_unregister_controller = {
    .name = "unregister-controller",
    .sharing = SHARES_PLAN,
    .arguments = {quorum_voters_set_node},
    .reads.needs = {.parts = 1u << MODEL_QUORUM},
    ACTION_READS_QUORUM,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_unregister,
    .preview.kafka_command = kafka_command,
    .preview.confirm_hint = "y: unregister",
    .send = send_request,
    .verify = verify,
    .outcome.state_label = "quorum",
    .outcome.failed = "Unregistration failed",
    .replay.irreversible = "only the controller can register itself; start it again",
};
