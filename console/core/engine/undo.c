#include "console/core/engine/undo.h"

#include "common/base/runbooks.h"
#include "console/base/config_value.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/selection.h"

void action_leave_out(struct action_plan *plan, const char *name, int32_t partition,
                      const char *format, ...)
{
    char reason[TEXT_MAX];
    va_list values;
    va_start(values, format);
    vsnprintf(reason, sizeof reason, format, values);
    va_end(values);
    *ARENA_PUSH(&plan->arena, plan->omissions, plan->omission_count) = (struct action_omission){
        arena_strdup(&plan->arena, name), partition, arena_strdup(&plan->arena, reason)};
}

static bool restores(struct action_plan *plan, const struct action_row *original, const char *old,
                     const char *set, const char *current)
{
    if (original->skip_reason != NULL || original->state == ACTION_ROW_FAILED ||
        config_value_equal(old, set) || config_value_equal(current, old)) {
        return false;
    }
    bool untouched = config_value_equal(current, set);
    if (!untouched) {
        action_leave_out(plan, original->topic, original->partition,
                         "it has changed since, from %.150s to %.150s", text_or(set, "not set"),
                         text_or(current, "not set"));
    }
    return untouched;
}

bool undo_restores_text(struct action_plan *plan, const struct action_row *original,
                        const char *current)
{
    return restores(plan, original, original->from_text, original->to_text, current);
}

static const char *number_text(struct action_plan *plan, int64_t n)
{
    return model_known(n) ? arena_printf(&plan->arena, "%lld", (long long)n) : NULL;
}

bool undo_restores_number(struct action_plan *plan, const struct action_row *original,
                          int64_t current)
{
    return restores(plan, original, number_text(plan, original->before),
                    number_text(plan, original->after), number_text(plan, current));
}

/* Returns what an undo does not reverse, or NULL if there is nothing or `spec` is not an undo. */
static const char *describe_lasting_effect(const struct action_spec *spec, char out[TEXT_MAX])
{
    const struct action_ops *ops = spec->undo ? action_kind_named(spec->entry->kind) : NULL;
    if (ops == NULL || !spec->entry->shortens_retention) {
        return ops == NULL ? NULL : ops->replay.lasting_effect;
    }
    text_format(out, "any deletion or compaction of data under these settings");
    if (spec->entry->estimated_records > 0) {
        text_add(out, "; the change's preview counted %s records",
                 TEXT_COUNT(spec->entry->estimated_records));
    }
    text_add(out, "; see " RUNBOOK_WRONG_RETENTION);
    return out;
}

void undo_review_plan(struct action_plan *plan, const struct action_spec *spec)
{
    int count = plan->omission_count;
    if (spec->undo) {
        text_format(plan->title, "Undo: %s", TEXT_SAFE(spec->entry->title));
    }
    if (spec->undo && plan->row_count == 0 && plan->healing == NULL && !plan->pending &&
        plan->notice[0] == '\0') {
        PLAN_NOTHING_TO_DO(plan, "everything already has its old value.");
    }
    const char *lasting = describe_lasting_effect(spec, TEXT_BUFFER);
    if (lasting != NULL) {
        PLAN_DETAIL(plan, "not undone", "%s", lasting);
    }
    if (count == 0 || plan->pending) {
        return;
    }
    if (plan->already_applied) {
        plan->already_applied = false;
        text_format(plan->notice, "Cannot %s %d object%s; see the reason%s above.",
                    spec->undo ? "restore" : "change", count, text_plural(count),
                    text_plural(count));
    } else if (plan->possible) {
        PLAN_NOTE(plan, "%d object%s will be left out; see the reason%s above.", count,
                  text_plural(count), text_plural(count));
    }
}

int action_left_out_count(const struct action *a)
{
    const struct action_plan *plan = &a->plan;
    int count = plan->omission_count;
    /* Such a plan has a row for each partition that the command should change. */
    if (a->spec.entry == NULL && !a->intent.is_stored &&
        (plan->phases & (1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_LEADERS)) != 0) {
        for (int i = 0; i < plan->row_count; i++) {
            count += plan->rows[i].skip_reason != NULL && plan->rows[i].partition >= 0;
        }
    }
    return count;
}

static void report_left_out(struct action *a)
{
    const struct action_plan *plan = &a->plan;
    int named = 0;
    int left_out = action_left_out_count(a);
    int skipped = left_out - plan->omission_count;
    if (skipped > 0) {
        text_add(a->advice,
                 "Skipped: %d partition%s. The preview and `barnabas change describe %s` list the "
                 "reasons.",
                 skipped, text_plural(skipped), a->entry_id);
    }
    if (left_out == 0) {
        return;
    }
    a->result = ACTION_PARTIAL;
    a->plan_completed = true;
    text_format(a->headline, "Partly %s: %d %s, %d left out.", a->spec.undo ? "undone" : "done",
                action_progress(a).done, a->spec.undo ? "restored" : "changed", left_out);
    while (named < plan->omission_count && named < 3 && strlen(a->advice) < TEXT_MAX / 3) {
        action_format_omission(&plan->omissions[named++], a->advice);
        text_add(a->advice, "%s", named < plan->omission_count ? ". " : ".");
    }
    if (named < plan->omission_count) {
        text_add(a->advice, "For the other %d, run: barnabas change describe %s",
                 plan->omission_count - named, a->entry_id);
    }
}

void undo_review_outcome(struct action *a)
{
    report_left_out(a);
    const char *lasting = describe_lasting_effect(&a->spec, TEXT_BUFFER);
    if (lasting != NULL) {
        text_add(a->advice, "%sNot undone: %s.", a->advice[0] == '\0' ? "" : " ", lasting);
    }
}

const char *action_irreversible_reason(const struct action *a)
{
    const struct action_ops *ops = a->spec.ops;
    return a->plan.irreversible != NULL ? a->plan.irreversible
           : ops->replay.undo == NULL   ? ops->replay.irreversible
                                        : NULL;
}

const char *undo_irreversible_reason(const struct change_entry *entry)
{
    const struct action_ops *ops = action_kind_named(entry->kind);
    return entry->irreversible[0] != '\0' ? entry->irreversible
           : ops != NULL && ops->replay.irreversible != NULL
               ? ops->replay.irreversible
               : "the change journal does not have an earlier state to restore";
}

bool undo_changed_nothing(const struct change_entry *entry)
{
    return (entry->phases & (1u << ACTION_PHASE_RESOURCE | 1u << ACTION_PHASE_OFFSETS)) != 0 &&
           strcmp(entry->status, CHANGE_HAD_NO_EFFECT) == 0;
}

const char *undo_find_shared_obstacle(const struct change_entry *entry, char out[TEXT_MAX])
{
    const struct stored_change *stored = &entry->stored;
    if (stored->is_running) {
        return text_format(out, "%.200s is %s it now", stored->editor,
                           stored->is_being_undone ? "undoing" : "running");
    }
    return entry->is_remote && stored->withheld[0] != '\0'
               ? text_format(out, "only the machine of %.200s has its plan, because %.200s",
                             entry->author, stored->withheld)
               : NULL;
}

/* Returns why this console cannot use the plan that the cluster stores, or NULL. */
static const char *find_plan_obstacle(const struct change_entry *entry, char out[TEXT_MAX])
{
    const char *obstacle = undo_find_shared_obstacle(entry, out);
    bool is_unread = entry->is_remote && !entry->stored.has_plan;
    return obstacle == NULL && is_unread ? "its plan has not been read" : obstacle;
}

enum err action_spec_replay(struct action_spec *spec, struct change_entry *entry, bool undo,
                            struct err_text *text)
{
    const struct action_ops *ops = action_kind_named(entry->kind);
    const char *obstacle = find_plan_obstacle(entry, TEXT_BUFFER);
    if (undo && (!entry->reversible || ops == NULL || ops->replay.undo == NULL)) {
        err_set(text, "action %s (%.200s) cannot be undone: %s", entry->id, entry->title,
                undo_irreversible_reason(entry));
    } else if (undo && entry->undone_by[0] != '\0') {
        err_set(text, "action %s (%.200s) was already undone by %s", entry->id, entry->title,
                entry->undone_by);
    } else if (undo && undo_changed_nothing(entry)) {
        err_set(text, "action %s (%s) changed nothing, so there is nothing to undo", entry->id,
                entry->title);
    } else if (!undo && entry->is_procedure) {
        err_set(text, "run this command in a shell: barnabas change continue %s", entry->id);
    } else if (!undo && (ops == NULL || ops->replay.resume == NULL)) {
        err_set(text,
                "action %s (%.200s) cannot be continued from the change journal; check its result",
                entry->id, entry->title);
    } else if (obstacle != NULL) {
        err_set(text, "action %s (%.150s) cannot be %s: %s", entry->id, entry->title,
                undo ? "undone" : "continued", obstacle);
    } else {
        action_spec_init(spec, ops);
        snprintf(spec->topic, sizeof spec->topic, "%s", entry->topic);
        snprintf(spec->group, sizeof spec->group, "%s", entry->group);
        spec->broker = entry->broker;
        if (entry->brokers.count > 0) {
            selection_set_brokers(spec, entry->brokers);
        }
        spec->entry = entry;
        spec->undo = undo;
        enum err e = (undo ? ops->replay.undo : ops->replay.resume)(spec, text);
        if (e != ERR_NONE) {
            spec->entry = NULL;
            action_spec_free(spec);
        }
        return e;
    }
    return ERR_UNSUPPORTED;
}
