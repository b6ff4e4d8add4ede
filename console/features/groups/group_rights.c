#include "console/features/groups/group_rights.h"

void group_rights_list_offsets(struct right_list *out, const struct action_plan *plan,
                               const struct action_spec *spec)
{
    FOR_EACH(row, plan->rows, plan->row_count) {
        if (action_row_changes(plan, row)) {
            rights_add(out, ACL_GROUP, text_or(row->group, spec->group),
                       model_known(row->after) ? ACL_READ : ACL_DELETE);
            rights_add(out, ACL_TOPIC, row->topic, ACL_READ);
        }
    }
}
