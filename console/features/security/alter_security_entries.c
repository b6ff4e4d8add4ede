/* Chooses among users, ACLs, quotas and policy rules, where only an entry shows the kind. */
#include "console/core/engine/change_entry.h"
#include "console/features/security/kinds.h"
#include "console/features/security/security_internal.h"

static const struct security_planner *const planners[SECURITY_KINDS] = {
    [SECURITY_USER] = &alter_users_planner,
    [SECURITY_ACL] = &alter_acls_planner,
    [SECURITY_QUOTA] = &alter_quotas_planner,
    [SECURITY_POLICY] = &alter_policies_planner,
};

void alter_security_format_row(const struct action_row *row, char out[TEXT_MAX])
{
    planners[alter_security_entry(row)->kind]->ops->preview.row(row, out);
}

/* A row's name starts with its kind. The plan refuses a name that does not. */
static enum err undo(struct action_spec *spec, UNUSED struct err_text *text)
{
    const char *name = spec->entry->row_count > 0 ? spec->entry->rows[0].topic : "";
    int kind = FIND_INDEX(i, SECURITY_KINDS, starts_with(name, security_kinds[i].command));
    const struct security_planner *planner = planners[kind >= 0 ? kind : SECURITY_USER];
    ((struct security_spec *)action_spec_set_kind(spec, planner->ops))->planner = planner;
    return ERR_NONE;
}

const struct action_ops action_security = {
    .name = "security",
    .sharing = SHARES_PLAN,
    .replay.undo = undo,
    .replay.lasting_effect = "what clients were allowed or denied in the meantime",
};
