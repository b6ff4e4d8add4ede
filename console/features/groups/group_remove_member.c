/* Removes members from a consumer group without waiting for their sessions to expire (KIP-345,
 * KIP-571). A row's `topic` is the member id, and its detail the instance id of a static member. */

#include "common/wire/kafka_error.h"
#include "console/base/advice.h"
#include "console/client/admin/groups.h"
#include "console/core/engine/action_ops.h"
#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/features/groups/kinds.h"

/* The spec's data is a member id, an instance id, or "all". */
static enum err set_member(struct action_spec *spec, const char *word, UNUSED struct err_text *text)
{
    spec->data = arena_strdup(&spec->arena, word);
    return ERR_NONE;
}

static void add_members(struct action_plan *plan, const struct model_group *g, const char *name)
{
    FOR_EACH(member, g->members, g->member_count) {
        if (name == NULL || strcmp(member->member_id, name) == 0 ||
            str_equal(member->instance_id, name)) {
            const char *client = arena_printf(&plan->arena, "client %s on %s", member->client_id,
                                              client_host_text(member->host));
            action_resource_row(plan, member->member_id, client, NULL)->detail =
                arena_strdup_or_null(&plan->arena, member->instance_id);
        }
    }
}

static bool plan_removal(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, struct err_text *text)
{
    const char *name = spec->data;
    const struct model_group *g = model_find_group(m, spec->group);
    if (g == NULL) {
        action_set_missing_group_error(m, spec->group, text);
        return false;
    }
    text_add(plan->title, "Remove members from group %s", TEXT_SAFE(spec->group));
    if (g->members_state != MODEL_READ) {
        plan->pending = g->members_state == MODEL_UNREAD;
        text_add(plan->notice, "%s the members of the group%s%s.",
                 plan->pending ? "Waiting for" : "Cannot read", g->error == NULL ? "" : ": ",
                 TEXT_SAFE(text_or(g->error, "")));
        return true;
    }
    action_resource_begin(plan, g->member_count + 1);
    add_members(plan, g, name);
    bool removes_all = plan->row_count == 0 && strcmp(name, "all") == 0;
    if (removes_all) {
        add_members(plan, g, NULL);
    }
    if (plan->row_count == 0) {
        plan->already_applied = removes_all;
        text_add(plan->notice, "%s",
                 removes_all ? "Nothing to do: the group has no members."
                             : "Cannot remove the member: none has this member id or instance id.");
        if (!removes_all) {
            advice_add(plan->notice, " See `barnabas group describe --members %s`.",
                       ADVICE_NAME(g->group));
        }
    } else if (!group_type_of(g)->accepts_leave_group) {
        text_add(plan->notice, "Cannot remove members: Kafka has no such request for %s groups.",
                 group_type_of(g)->name);
    } else {
        PLAN_ALLOW(plan, "The group will rebalance. A consumer that is still running joins "
                         "again, and may process its uncommitted records twice.");
        text_format(plan->confirm_name, "%s", removes_all ? spec->group : "");
    }
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s", TEXT_SAFE(row->from_text));
    if (row->detail != NULL) {
        text_add(out, ", instance %s", TEXT_SAFE(row->detail));
    }
}

static void send_request(struct admin_request *r, const struct action *a)
{
    struct admin_member *members =
        arena_array(&r->arena, (size_t)a->plan.row_count, sizeof *members);
    for (int i = 0; i < a->plan.row_count; i++) {
        members[i] = (struct admin_member){a->plan.rows[i].topic, a->plan.rows[i].detail};
    }
    admin_remove_members(admin_request_admin(r, admin_request_read_rows), a->spec.group, members,
                         a->plan.row_count);
}

/* A KIP-848 consumer keeps its member id when it joins again, so the removal may never be seen. */
static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_group *g = model_find_group(m, a->spec.group);
    int count = g == NULL ? 0 : g->member_count;
    text_add(now, "%d member%s", count, text_plural(count));
    return a->result == ACTION_DONE;
}

static const char *advise(enum kafka_error code)
{
    switch (code) {
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
        return "Removing a member requires Read on the group.";
    case KAFKA_UNKNOWN_MEMBER_ID:
    case KAFKA_FENCED_INSTANCE_ID:
        return "The member has left or has been replaced.";
    default:
        return action_common_advice(code);
    }
}

const struct action_ops action_group_remove_member = {
    .name = "group-remove-member",
    .sharing = SHARES_TITLE,
    .arguments = {action_spec_set_group, set_member},
    .reads.poll_scope = action_poll_group,
    ACTION_READS_GROUP,
    .rights.on_groups = ACL_READ,
    .plan = plan_removal,
    .preview.row = format_row,
    .preview.confirm_hint = "y: remove",
    .send = send_request,
    .verify = verify,
    .outcome.state_label = "group",
    .outcome.failed = "Removal failed",
    .outcome.api = "LeaveGroup version 3",
    .outcome.advice = advise,
    .replay.irreversible = "only a consumer can join its group",
};
