/* Describes the goals of self-healing. */
#include "console/core/health/condition_causes.h"

#include "console/core/snapshot/healing.h"

struct model_cause model_goal_cause(const struct model_goal *g)
{
    struct model_cause c = {.reason = MODEL_REASON_HEALING, .severity = MODEL_HEALTH_OK};
    const char *accept =
        model_goal_command("barnabas healing accept", g->trigger, g->broker, TEXT_BUFFER);
    text_add(c.what, "%s is %s", healing_goal_name(g->trigger, g->broker).text,
             g->state == HEALING_GOAL_PLANNING ? "being planned"
                                               : healing_goal_state_name((int)g->state));
    cause_add_broker(&c, g->broker);
    if (g->state == HEALING_GOAL_WAITING) {
        text_add(c.symptoms, "it is due in %s",
                 TEXT_AGE(g->starts_in_ms > 0 ? g->starts_in_ms : 0));
        text_add(c.remedy, "to start it now: %s", accept);
    } else if (g->state == HEALING_GOAL_PROPOSED) {
        text_add(c.symptoms, "%s", g->reason);
        text_add(c.remedy, "to start it: %s", accept);
    } else if (g->state == HEALING_GOAL_BLOCKED && g->obstacle_count > 0) {
        model_obstacle_text(g->obstacles, c.symptoms);
        cause_add_partition(&c, g->obstacles->topic, g->obstacles->partition);
        text_add(c.remedy, "%s", g->obstacles->remedy);
    } else if (g->state == HEALING_GOAL_DONE && g->trigger == HEALING_DRAIN) {
        text_add(c.remedy,
                 "before you switch it off, check for held topics: barnabas broker drain %d "
                 "--dry-run; to use it again: barnabas broker fill %d",
                 (int)g->broker, (int)g->broker);
    } else if (g->state == HEALING_GOAL_RUNNING) {
        model_goal_progress(g, c.symptoms);
    }
    return c;
}

/* The advice for a broker that is down announces its rebuild, and that for an empty one a fill. */
static bool is_noteworthy(const struct model *m, const struct model_goal *g)
{
    const struct model_broker *b = model_find_broker(m, g->broker);
    return g->state != HEALING_GOAL_DONE &&
           !(g->state == HEALING_GOAL_WAITING && b != NULL && !b->alive) &&
           !(g->state == HEALING_GOAL_PROPOSED && b != NULL && b->replicas == 0);
}

static bool is_stopped(const struct model_healing *h)
{
    return h->state == HEALING_PAUSED || h->state == HEALING_HALTED;
}

int64_t model_count_healing(const struct model *m)
{
    const struct model_healing *h = model_healing_of(m);
    int64_t count = is_stopped(h) + ARRAY_SUM(int, g, h->goals, h->goal_count, is_noteworthy(m, g));
    return m->quorum.lost ? 0 : count;
}

int model_healing_causes(const struct model *m, const struct model_reason *r,
                         struct model_cause *out)
{
    const struct model_healing *h = model_healing_of(m);
    int count = 0;
    if (is_stopped(h)) {
        out[count++] = (struct model_cause){.reason = r->id, .severity = r->severity};
        text_add(out->what, "self-healing is %s", healing_state_name((int)h->state));
        text_add(out->remedy, "%s", h->state_reason);
    }
    FOR_EACH(g, h->goals, h->goal_count) {
        if (is_noteworthy(m, g) && count < MODEL_MAX_HEALING_CAUSES) {
            out[count] = model_goal_cause(g);
            text_add(out[count].remedy, "%s", out[count].remedy[0] == '\0' ? r->advice : "");
            count++;
        }
    }
    return count;
}
