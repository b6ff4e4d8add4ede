/* Sets and deletes the rules for the topics of a prefix. The preview names their violators. */
#include "console/core/engine/change_entry.h"
#include "console/features/security/facts.h"
#include "console/features/security/kinds.h"
#include "console/features/security/policy_preview.h"
#include "console/features/security/policy_syntax.h"
#include "console/features/security/security_internal.h"

static void add_title(struct action_plan *plan, enum security_verb verb,
                      const struct security_entry *e)
{
    text_add(plan->title, "%s rules for topics %s*", verb == SECURITY_SET ? "Set" : "Delete",
             TEXT_SAFE(e->prefix));
}

static void add_value(const struct action_row *row, const char *value, char out[TEXT_MAX])
{
    LOCAL_ARENA(arena);
    text_add(out, "%s",
             value == NULL
                 ? "not set"
                 : TEXT_SAFE(policy_format(&arena, alter_security_entry(row)->quota, value)));
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (alter_security_format_skipped(row, out)) {
        return;
    }
    add_value(row, row->from_text, out);
    text_add(out, " -> ");
    add_value(row, row->to_text, out);
}

static void review_policies(struct action_plan *plan, const struct model *m)
{
    if (security_facts_of(m)->policy_warning != NULL) {
        PLAN_NOTE(plan, "Note: %s.", TEXT_SAFE(security_facts_of(m)->policy_warning));
    }
}

static void query_policies(struct action_query *q, const struct action_spec *spec,
                           const struct model *m)
{
    struct security_list rules = ((const struct security_spec *)spec->data)->command.entries;
    for (int i = 0; spec->undo && i < spec->entry->row_count; i++) {
        struct security_entry rule;
        if (security_parse_name(&q->arena, spec->entry->rows[i].topic, &rule)) {
            rule.value = spec->entry->rows[i].from_text;
            *PUSH_ITEM(&q->arena, rules) = rule;
        }
    }
    q->data = arena_alloc(&q->arena, sizeof(struct policy_preview));
    policy_preview_query(q, m, rules, q->data);
}

static bool plan_policies(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, UNUSED struct err_text *text)
{
    const struct policy_preview *preview = spec->queried;
    bool has_entries = alter_security_begin(plan, spec, m);
    if (has_entries && !preview->is_requested) {
        PLAN_WAIT(plan, "Waiting for the list of %ss.", security_kinds[SECURITY_POLICY].noun);
    } else if (has_entries && preview->error != NULL) {
        text_add(plan->notice, "Cannot continue: %s.", TEXT_SAFE(preview->error));
        return true;
    } else if (has_entries) {
        alter_security_add_rows(plan, spec, m);
    }
    policy_preview_show(plan, preview);
    return true;
}

static const struct action_ops alter_policies = {
    .reads.needs.parts = 1u << MODEL_POLICIES,
    .reads.query = query_policies,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_policies,
    .can_validate = true,
    .preview.row = format_row,
    ALTER_SECURITY_OPS,
};

const struct security_planner alter_policies_planner = {
    .kind = SECURITY_POLICY,
    .ops = &alter_policies,
    .title = add_title,
    .review = review_policies,
};

ALTER_SECURITY_COMMAND(policy_set, alter_policies_planner, SECURITY_SET, ACL_ALTER);
ALTER_SECURITY_COMMAND(policy_delete, alter_policies_planner, SECURITY_DELETE, ACL_ALTER);
