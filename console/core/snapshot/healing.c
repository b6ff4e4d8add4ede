#include "console/core/snapshot/healing.h"

#include "console/core/snapshot/fields.h"

const struct model_healing *model_healing_of(const struct model *m)
{
    return m->healing != NULL ? m->healing : fields_initial(&healing_fields);
}

bool model_stores_intents(const struct model *m)
{
    return model_healing_of(m)->state != HEALING_UNSUPPORTED;
}

bool model_is_in_maintenance(const struct model *m, int32_t broker)
{
    const struct model_healing *h = model_healing_of(m);
    return ARRAY_ANY(mark, h->marks, h->mark_count, mark->broker == broker);
}

enum evacuation_state model_evacuation_of(const struct model *m, int32_t broker)
{
    const struct model_healing *h = model_healing_of(m);
    const struct model_evacuation *found =
        ARRAY_FIND(it, h->evacuations, h->evacuation_count, it->broker == broker);
    return found != NULL ? found->state : EVACUATION_NONE;
}

bool model_is_evacuated(const struct model *m, int32_t broker)
{
    return evacuation_hands_off(model_evacuation_of(m, broker));
}

const struct model_goal *model_find_goal(const struct model *m, enum healing_trigger trigger,
                                         int32_t broker)
{
    const struct model_healing *h = model_healing_of(m);
    return ARRAY_FIND(g, h->goals, h->goal_count, g->trigger == trigger && g->broker == broker);
}

char *model_goal_command(const char *command, enum healing_trigger trigger, int32_t broker,
                         char out[TEXT_MAX])
{
    return text_format(out, "%s %s%s", command, healing_trigger_name((int)trigger),
                       broker == MODEL_NO_BROKER ? "" : TEXT_FORMAT(" %d", (int)broker));
}

char *model_goal_progress(const struct model_goal *g, char out[TEXT_MAX])
{
    text_format(out, "%s of %s moves done", TEXT_COUNT(g->moves_done),
                TEXT_COUNT(g->moves_done + g->moves_running + g->moves_waiting));
    if (g->bytes_left > 0) {
        text_add(out, ", %s to copy", TEXT_SIZE(g->bytes_left));
    }
    if (g->time_left_ms > 0) {
        text_add(out, ", about %s left at %s/s", TEXT_AGE(g->time_left_ms),
                 TEXT_SIZE(g->bytes_per_s));
    }
    return out;
}

char *model_obstacle_text(const struct model_obstacle *o, char out[TEXT_MAX])
{
    text_format(out, "%s", o->cause);
    if (o->topic != NULL) {
        text_add(out, " (%s-%s%s)", o->topic, TEXT_NUMBER(o->partition),
                 o->partition_count > 1
                     ? TEXT_FORMAT(" and %s more", TEXT_COUNT(o->partition_count - 1))
                     : "");
    }
    return out;
}
