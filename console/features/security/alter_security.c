/* Plans changes of SCRAM credentials, ACLs, quotas and the rules of policies, each of which has a
 * file for what is its own.
 *
 * A command or an undo yields the wanted value of each entry, and the plan is the difference from
 * the snapshot. A deletion therefore names exactly the previewed entries, never a broader filter.
 */
#include "console/features/security/alter_security.h"

#include "console/core/engine/change_entry.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/fields.h"
#include "console/features/security/facts.h"
#include "console/features/security/security_internal.h"

const struct parameter alter_security_parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct security_spec, words)},
    {.name = nullptr},
};

enum err alter_security_parse(struct action_spec *spec, const struct security_planner *planner,
                              enum security_verb verb, struct err_text *text)
{
    struct security_spec *s = spec->data;
    s->planner = planner;
    spec->ops = planner->ops;
    spec->needs_password = planner->kind == SECURITY_USER && verb != SECURITY_DELETE;
    return security_parse_arguments(&spec->arena, planner->kind, verb, s->words.items,
                                    s->words.count, &s->command, text)
               ? ERR_NONE
               : ERR_INVALID;
}

struct action_row *alter_security_add_row(struct action_plan *plan, const struct model *m,
                                          const struct security_entry *e, const char *value)
{
    const struct security_entry *now = security_find(m->security.entries[e->kind], e);
    struct action_row *row =
        action_resource_row(plan, e->name, now == NULL ? NULL : now->value, value);
    struct security_entry *copy = arena_dup(&plan->arena, e, sizeof *e);
    fields_copy(&plan->arena, &security_entry_fields, copy);
    row->data = copy;
    bool sets_password = e->kind == SECURITY_USER && value != NULL;
    if (!sets_password && str_equal(row->from_text, value)) {
        row->skip_reason = "unchanged";
        plan->change_count--;
    }
    return row;
}

static bool add_undo_rows(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    action_resource_begin(plan, spec->entry->row_count);
    FOR_EACH(original, spec->entry->rows, spec->entry->row_count) {
        struct security_entry e;
        if (!security_parse_name(&plan->arena, original->topic, &e) ||
            (e.kind == SECURITY_USER && original->from_text != NULL) ||
            e.kind != alter_security_kind(spec)) {
            err_set(text, "the change entry for %.300s cannot be restored", original->topic);
            return false;
        }
        const struct security_entry *now = security_find(m->security.entries[e.kind], &e);
        if (undo_restores_text(plan, original, now == NULL ? NULL : now->value)) {
            alter_security_add_row(plan, m, &e, original->from_text);
        }
    }
    return true;
}

static bool add_command_rows(struct action_plan *plan, const struct security_command *c,
                             const struct model *m, struct err_text *text)
{
    struct security_list now = m->security.entries[c->kind];
    action_resource_begin(plan, c->verb == SECURITY_SET ? c->entries.count : now.count);
    if (c->verb == SECURITY_SET) {
        struct security_list sorted = c->entries;
        sorted.items =
            arena_dup(&plan->arena, sorted.items, (size_t)sorted.count * sizeof *sorted.items);
        security_sort(&sorted);
        FOR_EACH_ITEM(e, sorted) {
            if (alter_security_add_row(plan, m, e, e->value)->from_text != NULL &&
                c->kind == SECURITY_USER) {
                err_set(text, "%.300s already exists; use `user alter` to change it", e->name);
                return false;
            }
        }
        return true;
    }
    const char *iterations = c->entries.items[0].value;
    for (int i = 0; i < now.count; i++) {
        if (security_command_selects(c, &now.items[i])) {
            alter_security_add_row(plan, m, &now.items[i],
                                   c->verb == SECURITY_DELETE ? NULL
                                   : iterations != NULL       ? iterations
                                                              : now.items[i].value);
        }
    }
    for (int i = 0; c->kind >= SECURITY_QUOTA && i < c->entries.count; i++) {
        const struct security_entry *wanted = &c->entries.items[i];
        bool exists = wanted->quota == NULL ||
                      ARRAY_ANY(row, plan->rows, plan->row_count,
                                str_equal(alter_security_entry(row)->quota, wanted->quota));
        if (!exists) {
            PLAN_NOTE(plan, "%s is not set.", wanted->quota);
        }
    }
    /* A mistyped revocation must not look like a success. */
    if (plan->row_count == 0) {
        static const char *const listings[SECURITY_KINDS] = {[SECURITY_USER] = "`user list`",
                                                             [SECURITY_ACL] = "`acl list`",
                                                             [SECURITY_QUOTA] = "`quota list`",
                                                             [SECURITY_POLICY] = "`policy list`"};
        err_set(text, "no %s matches; see %s", security_kinds[c->kind].noun, listings[c->kind]);
    }
    return plan->row_count > 0;
}

void alter_security_warn(struct action_plan *plan, const char *sentence)
{
    if (strstr(plan->notice, sentence) == NULL) {
        PLAN_NOTE(plan, "%s", sentence);
    }
}

static void add_title(struct action_plan *plan, const struct security_spec *s)
{
    const struct security_command *c = &s->command;
    const struct security_entry *e = &c->entries.items[0];
    s->planner->title(plan, c->verb, e);
    if (c->verb == SECURITY_SET) { /* The list of users has a row for each principal. */
        plan->created = c->kind == SECURITY_USER ? e->principal : e->name;
    }
}

bool alter_security_begin(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m)
{
    if (spec->undo) {
        text_add(plan->title, "%s", TEXT_SAFE(spec->entry->title));
    } else {
        add_title(plan, spec->data);
    }
    char why[TEXT_MAX];
    const struct security_kind_info *info = &security_kinds[alter_security_kind(spec)];
    if (security_unavailable(m, alter_security_kind(spec), why) != NULL) {
        text_add(plan->notice, "Cannot continue: %s.", TEXT_SAFE(why));
        return false;
    }
    if (m->parts[info->part].state != MODEL_READ) {
        PLAN_WAIT(plan, "Waiting for the list of %ss.", info->noun);
    }
    return !plan->pending;
}

void alter_security_add_rows(struct action_plan *plan, const struct action_spec *spec,
                             const struct model *m)
{
    const struct security_spec *s = spec->data;
    const struct security_planner *planner = s->planner;
    struct err_text error;
    if (!(spec->undo ? add_undo_rows(plan, spec, m, &error)
                     : add_command_rows(plan, &s->command, m, &error))) {
        plan->row_count = plan->change_count = 0;
        text_add(plan->notice, "Cannot continue: %s.", TEXT_SAFE(error.text));
    } else if (plan->change_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "the %ss are already as requested.",
                           security_kinds[planner->kind].noun);
    } else {
        plan->possible = true;
        planner->review(plan, m);
    }
}

bool alter_security_plan(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, UNUSED struct err_text *text)
{
    if (alter_security_begin(plan, spec, m)) {
        alter_security_add_rows(plan, spec, m);
    }
    return true;
}

bool alter_security_format_skipped(const struct action_row *row, char out[TEXT_MAX])
{
    if (row->skip_reason != NULL) {
        text_add(out, "(%s)", row->skip_reason);
    }
    return row->skip_reason != NULL;
}

bool alter_security_is_fresh(const struct action_spec *spec, const struct model *m,
                             int64_t since_ms, char why[TEXT_MAX])
{
    return security_unavailable(m, alter_security_kind(spec), why) == NULL &&
           m->parts[security_kinds[alter_security_kind(spec)].part].read_ms >= since_ms;
}

bool alter_security_verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct security_entry *e = security_find(
            m->security.entries[alter_security_kind(&a->spec)], alter_security_entry(row));
        matching += str_equal(e == NULL ? NULL : e->value, row->to_text);
    }
    if (a->spec.needs_password && a->plan.irreversible != NULL) {
        text_add(now, "a password can be verified only by logging in");
    } else {
        text_add(now, "%d of %d %s%s as planned", matching, a->plan.row_count,
                 security_kinds[alter_security_kind(&a->spec)].noun,
                 text_plural(a->plan.row_count));
    }
    return matching == a->plan.row_count;
}

const char *alter_security_advice(enum kafka_error code)
{
    return code == KAFKA_CLUSTER_AUTHORIZATION_FAILED
               ? "Users and ACLs require Alter on the cluster, and quotas require AlterConfigs."
               : action_resource_advice(code);
}
