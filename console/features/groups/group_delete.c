/* Deletes a group that has no members, with its offsets (KIP-229). The plan's data is its type. */
#include "console/base/advice.h"
#include "console/client/admin/groups.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/topology.h"
#include "console/features/groups/committed_offsets.h"
#include "console/features/groups/kinds.h"
#include "console/features/topics/topics.h"

static enum err resolve_deletion(struct action_spec *spec, UNUSED const struct model *m,
                                 UNUSED struct err_text *text)
{
    if (spec->marks != NULL) {
        spec->group[0] = '\0';
        action_spec_set_kind(spec, &bulk_delete_groups);
    }
    return ERR_NONE;
}

static bool has_internal_topics(const struct model_topology *t)
{
    return ARRAY_ANY(s, t->subtopologies, t->subtopology_count,
                     s->topic_count > 0 && s->topics[s->topic_count - 1].role != TOPIC_SOURCE);
}

static bool plan_deletion(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    const struct model_group *g = model_find_group(m, spec->group);
    if (g == NULL) {
        action_set_missing_group_error(m, spec->group, text);
        return false;
    }
    const struct group_type *type = plan->data = group_type_of(g);
    action_resource_begin(plan, 1);
    char *before =
        TEXT_FORMAT("%d %s%s", g->offset_count, type->offset_name, text_plural(g->offset_count));
    action_resource_row(plan, g->group, before, NULL);
    text_add(plan->title, "Delete group %s", TEXT_SAFE(spec->group));
    PLAN_DETAIL(plan, "state", "%s, %d member%s", TEXT_SAFE(text_or(g->state, "unknown")),
                g->member_count, text_plural(g->member_count));
    PLAN_DETAIL(plan, "with", "%s", before);
    if (g->offsets_unconfirmed) {
        committed_offsets_await_confirmation(plan, g);
    } else if (g->members_state == MODEL_UNREAD) {
        PLAN_WAIT(plan, "Waiting for the members of the group.");
    } else if (g->members_state != MODEL_READ) {
        text_add(plan->notice, "Cannot delete the group: failed to read its members%s%s.",
                 g->error == NULL ? "" : ": ", TEXT_SAFE(text_or(g->error, "")));
    } else if (g->member_count > 0) {
        text_add(plan->notice,
                 "Cannot delete the group: it has active members. Stop its consumers first.");
    } else {
        PLAN_ALLOW(plan, "The group's %ss will be deleted permanently.", type->offset_name);
        FOR_EACH(o, g->offsets, g->offset_count) {
            PLAN_EFFECT(plan, EFFECT_MOVES_OFFSET, o->topic, o->partition, .from = o->committed,
                        .to = MODEL_NONE);
        }
        if (has_internal_topics(topology_of(g))) {
            PLAN_NOTE(plan, "Its internal topics stay.");
            advice_add(plan->notice,
                       " List them first with `barnabas group describe --topology %s`.",
                       ADVICE_NAME(g->group));
        }
        text_format(plan->confirm_name, "%s", spec->group);
    }
    return true;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    const struct group_type *type = a->plan.data != NULL ? a->plan.data : group_types;
    kafka_command_begin(out, a, type->tool);
    kafka_command_option(out, "--delete --group", a->spec.group);
}

static void send_request(struct admin_request *r, const struct action *a)
{
    admin_delete_group(admin_request_admin(r, NULL), a->spec.group);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    bool exists = model_find_group(m, a->spec.group) != NULL;
    text_add(now, "%s", exists ? "the group still exists" : "the group no longer exists");
    return !exists;
}

const struct action_ops action_group_delete = {
    .name = "group-delete",
    .sharing = SHARES_PLAN,
    .arguments = {action_spec_set_group},
    .resolve = resolve_deletion,
    .reads.poll_scope = action_poll_group,
    ACTION_READS_GROUP,
    .rights.on_groups = ACL_DELETE,
    .plan = plan_deletion,
    .preview.kafka_command = kafka_command,
    .preview.confirm_hint = "y: delete",
    .send = send_request,
    .verify = verify,
    .outcome.state_label = "group",
    .outcome.failed = "Deletion failed",
    .replay.irreversible = "the change journal does not keep the offsets",
};
