#include "console/features/groups/running_group.h"

#include "common/wire/reset_step.h"
#include "console/base/advice.h"
#include "console/client/admin/private_apis.h"
#include "console/client/config/cluster_context.h"
#include "console/core/engine/rights.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/features/groups/committed_offsets.h"
#include "console/features/groups/reset_offsets.h"

/* The data of the query. */
struct answer {
    bool has_group;                    /* The snapshot had the group when the query began. */
    const struct admin_result *result; /* NULL if the coordinator was not asked. */
};

/* The lookup of a missing group's coordinator could create __consumer_offsets. */
void running_group_query(struct action_query *q, const struct action_spec *spec,
                         const struct model *m)
{
    const struct model_group *g = model_find_group(m, spec->group);
    struct answer *answer = q->data = arena_alloc(&q->arena, sizeof *answer);
    q->is_optional = true;
    answer->has_group = g != NULL;
    if (g != NULL && !group_type_of(g)->has_share_state && q->action->sent_count == 0 &&
        !q->action->host->target->standard_apis) {
        struct admin admin = action_query_admin(q, NULL, NULL);
        admin.validate_only = true;
        admin.retries = true;
        answer->result = admin_reset_offsets(
            admin, (struct reset_offsets_request){.group_id = wire_str(spec->group)});
    }
}

bool running_group_awaits_answer(const struct action_spec *spec, const struct model_group *g)
{
    const struct answer *answer = spec->queried;
    return answer != NULL && !answer->has_group && g->group != NULL;
}

static const struct admin_result *result_of(const struct action_spec *spec)
{
    const struct answer *answer = spec->queried;
    return answer != NULL ? answer->result : NULL;
}

bool running_group_must_stop(const struct action_spec *spec)
{
    const struct admin_result *result = result_of(spec);
    return result != NULL && !admin_failed(result) &&
           ((const struct reset_offsets_response *)result->response)->state ==
               RESET_STATE_MUST_STOP;
}

bool running_group_can_pause(const struct action_spec *spec)
{
    const struct admin_result *result = result_of(spec);
    return result != NULL && !admin_failed(result) && !running_group_must_stop(spec);
}

const char *running_group_find_uncommitted(const struct action_plan *plan, const struct model *m,
                                           const struct model_group *g)
{
    for (int i = 0; i < plan->row_count; i += action_rows_of_topic(plan, i)) {
        const struct model_topic *t = model_find_topic(m, plan->rows[i].topic);
        if (t == NULL) {
            continue;
        }
        int count = 0;
        FOR_EACH(p, t->partitions, t->partition_count) {
            count += committed_offsets_find(g, t->name, p->partition) == MODEL_NONE;
        }
        int row_count = action_rows_of_topic(plan, i);
        FOR_EACH(row, &plan->rows[i], row_count) {
            count -= committed_offsets_find(g, t->name, row->partition) == MODEL_NONE;
        }
        if (count > 0) {
            return t->name;
        }
    }
    return NULL;
}

void running_group_refuse(struct action_plan *plan, const struct action_spec *spec,
                          const struct model_group *g)
{
    const struct admin_result *result = result_of(spec);
    const struct group_type *type = group_type_of(g);
    const struct reset *reset = spec->data;
    if (result != NULL && result->code == KAFKA_GROUP_AUTHORIZATION_FAILED) {
        /* To stop the consumers would not help. */
        rights_format_refusal(&(struct right){ACL_GROUP, g->group, ACL_READ}, 0, plan->notice);
        return;
    }
    if (result != NULL && running_group_must_stop(spec)) {
        text_add(plan->notice, "Cannot reset: %s.", TEXT_SAFE(result->message));
    } else {
        text_add(plan->notice, "Cannot reset: the group has %d active member%s", g->member_count,
                 text_plural(g->member_count));
        if (result != NULL && result->error == ERR_UNSUPPORTED) {
            text_add(plan->notice, ", which its coordinator's software cannot pause");
        } else if (result != NULL && admin_failed(result)) {
            text_add(plan->notice, ", and pausing fails with %.100s", TEXT_SAFE(admin_why(result)));
        }
        text_add(plan->notice, ".");
    }
    text_add(plan->notice, " Stop its consumers first%s.",
             reset->groups != NULL                 ? ", or reset this group alone"
             : type->has_share_state || spec->undo ? ""
                                                   : ", or add --when-stopped to wait for that");
    if (g->member_count > 0 && type->accepts_leave_group && g->group[0] != '-') {
        advice_add(plan->notice,
                   " If they were killed, wait, or run: barnabas group remove-member %s all "
                   "--confirm %s",
                   ADVICE_NAME(g->group), ADVICE_NAME(g->group));
    }
}
