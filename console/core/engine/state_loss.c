#include "console/core/engine/state_loss.h"

#include "console/core/engine/consequences.h"
#include "console/core/engine/record_loss.h"
#include "console/core/snapshot/state_topics.h"

/* A topic needs values of its own, because each broker can have other defaults. */
static void review_override(struct action_plan *plan, const struct effect *e,
                            enum cleanup_setting id)
{
    const struct state_topic *topic = state_topic_find(e->topic);
    if (topic != NULL &&
        state_topic_is_unsafe(topic, id, e->removes_override ? NULL : e->new_value)) {
        plan->possible = false;
        text_format(plan->notice, "Cannot alter %s: %s %s could delete %s. The topic needs %s=%s.",
                    topic->name, e->removes_override ? "a broker's default" : "this", e->key,
                    topic->contents, e->key, topic->safe_values[id]);
    }
}

static void review_default(struct action_plan *plan, const struct model *m, const struct effect *e,
                           enum cleanup_setting id)
{
    FOR_EACH(t, m->topics, m->topic_count) {
        const struct state_topic *topic = state_topic_find(t->name);
        if (topic != NULL && (t->inherited_cleanup >> id & 1) != 0 &&
            state_topic_is_unsafe(topic, id, e->new_value)) {
            plan->possible = false;
            text_format(plan->notice,
                        "Cannot alter %s: %s inherits it, and could lose %s. First run `barnabas "
                        "topic alter %s %s=%s`.",
                        e->key, t->name, topic->contents, t->name, cleanup_setting_names[id],
                        topic->safe_values[id]);
        }
    }
}

void state_loss_review(struct action_plan *plan, const struct model *m)
{
    static const enum retention_setting defaults[CLEANUP_SETTINGS] = {
        RETENTION_POLICY, RETENTION_MS, RETENTION_BYTES};
    for (const struct effect *e = plan->effects; e != NULL && plan->possible; e = e->next) {
        for (enum cleanup_setting id = 0;
             e->type == EFFECT_CHANGES_SETTING && id < CLEANUP_SETTINGS; id++) {
            if (e->topic != NULL && str_equal(e->key, cleanup_setting_names[id])) {
                review_override(plan, e, id);
            } else if (e->topic == NULL &&
                       record_loss_classify(e->key, e->old_value, e->new_value) == defaults[id]) {
                review_default(plan, m, e, id);
            }
        }
    }
}
