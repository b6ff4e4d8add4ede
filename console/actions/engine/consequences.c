#include "console/actions/engine/consequences.h"

#include "console/actions/engine/action_ops.h"

void consequences_declare(struct action_plan *plan, struct effect effect)
{
    const char **strings[] = {&effect.topic, &effect.name, &effect.key, &effect.old_value,
                              &effect.new_value};
    for (size_t i = 0; i < ARRAY_LENGTH(strings); i++) {
        *strings[i] = arena_strdup_or_null(&plan->arena, *strings[i]);
    }
    effect.next = plan->effects;
    plan->effects = arena_dup(&plan->arena, &effect, sizeof effect);
}

char *consequences_add_line(struct action_plan *plan, const char *label)
{
    ASSERT(plan->consequence_count < ACTION_MAX_CONSEQUENCES);
    struct action_detail *line = &plan->consequences[plan->consequence_count++];
    line->label = label;
    return line->text;
}

void consequences_add_figure(struct action_plan *plan, const char *name, int64_t value)
{
    ASSERT(plan->figure_count < ACTION_MAX_FIGURES);
    plan->figures[plan->figure_count++] = (struct action_figure){name, value};
}

void consequences_require_confirmation(struct action_plan *plan, const struct action_spec *spec)
{
    if (plan->confirm_name[0] == '\0') {
        text_format(plan->confirm_name, "%s",
                    spec->topic[0] != '\0'            ? spec->topic
                    : spec->group[0] != '\0'          ? spec->group
                    : spec->broker != MODEL_NO_BROKER ? TEXT_NUMBER(spec->broker)
                                                      : "cluster");
    }
}

static void describe_undo(struct action_plan *plan, const struct action_ops *ops)
{
    const char *reason = text_or(plan->irreversible, ops->undo == NULL ? ops->irreversible : NULL);
    if (reason != NULL) {
        text_add(consequences_add_line(plan, "undo"), "cannot be undone: %s", reason);
    }
}

void consequences_review(struct action_plan *plan, const struct action *a,
                         UNUSED const struct model *m)
{
    ASSERT(plan->possible);
    describe_undo(plan, a->spec.ops);
}
