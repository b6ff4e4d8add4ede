/* Happy path: the controller accepts each request. For an intent, each poll reports the goal's
 * progress until it is done. The plan's rows, which were a forecast, then become the actual moves.
 *
 * Failure modes: the goal is cancelled or stays blocked, and the action ends without success. A
 * failover of the controller only delays the reports. */
#include "console/core/engine/intent.h"

#include "console/client/admin/private_apis.h"
#include "console/core/engine/selection.h"
#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/healing.h"

bool intent_awaits_controller(struct action_plan *plan, const struct model *m)
{
    if (m->awaits_healing) {
        plan->pending = true;
        text_format(plan->notice, "Waiting for an active controller.");
    }
    return m->awaits_healing;
}

void intent_add_request(struct action_plan *plan, struct action_healing request)
{
    struct action_healing **last = &plan->healing;
    while (*last != NULL) {
        last = &(*last)->next;
    }
    *last = arena_dup(&plan->arena, &request, sizeof request);
    if (plan->already_applied) {
        plan->notice[0] = '\0';
    }
    plan->already_applied = false;
    plan->possible = true;
}

void intent_set_maintenance(struct action_plan *plan, const struct model *m,
                            const struct action_spec *spec, bool is_set)
{
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    bool changes_mark = ARRAY_ANY(
        id, brokers.ids, brokers.count,
        (model_is_in_maintenance(m, *id) || (!is_set && model_is_evacuated(m, *id))) != is_set);
    if (model_stores_intents(m) && changes_mark) {
        intent_add_request(plan, (struct action_healing){is_set ? HEALING_BEGIN_MAINTENANCE
                                                                : HEALING_END_MAINTENANCE,
                                                         .broker = spec->broker});
        PLAN_DETAIL(plan, "healing",
                    is_set ? "marks %s as in maintenance: elected last, and not rebuilt"
                           : "ends the maintenance of %s",
                    selection_describe_brokers(spec, TEXT_BUFFER));
    }
}

static char *describe_goal(enum healing_trigger trigger, const struct action_spec *spec,
                           char out[TEXT_MAX])
{
    return selection_has_several_brokers(spec)
               ? text_format(out, "the %s of %s", healing_trigger_name((int)trigger),
                             selection_describe_brokers(spec, TEXT_BUFFER))
               : text_format(out, "%s", healing_goal_name(trigger, spec->broker).text);
}

char *intent_request_text(const struct action_healing *request, const struct action_spec *spec,
                          char out[TEXT_MAX])
{
    static const char *const phrases[HEALING_OPERATION_COUNT] = {
        [HEALING_START] = "Start",
        [HEALING_CANCEL] = "Cancel",
        [HEALING_PAUSE] = "Pause self-healing",
        [HEALING_RESUME] = "Resume self-healing",
        [HEALING_BEGIN_MAINTENANCE] = "Begin the maintenance of",
        [HEALING_END_MAINTENANCE] = "End the maintenance of",
        [HEALING_EVACUATE] = "Evacuate the leaders of",
        [HEALING_RETURN_LEADERS] = "Return the leaders of",
        [HEALING_EVACUATE_LEADERS_ONLY] = "Evacuate the leaders of"};
    text_format(out, "%s", phrases[request->operation]);
    if (request->operation <= HEALING_CANCEL) {
        text_add(out, " %s", describe_goal(request->trigger, spec, TEXT_BUFFER));
    } else if (request->operation > HEALING_RESUME) {
        text_add(out, " %s", selection_describe_brokers(spec, TEXT_BUFFER));
    }
    return out;
}

int64_t intent_own_rate(const struct model *m, const struct model_goal *g)
{
    return g->max_bytes_per_s == m->healing->max_bytes_per_s ? 0 : MAX(g->max_bytes_per_s, 0);
}

void intent_send(struct admin_request *r, const struct action *a)
{
    const struct action_healing *request = a->plan.healing;
    int32_t ids[SELECTION_MAX_BROKERS];
    int count = selection_brokers(&a->spec, ids).count;
    count = ids[0] == MODEL_NO_BROKER ? 0 : count;
    admin_alter_self_healing(
        admin_request_admin(r, NULL),
        (struct alter_self_healing_request){.operation = (int8_t)request->operation,
                                            .trigger = (int8_t)request->trigger,
                                            .broker_ids = {ids, count},
                                            .max_bytes_per_second = request->rate,
                                            .validate_only = r->validate_only});
}

char *intent_advice(const struct action *a, char out[TEXT_MAX])
{
    return text_format(
        out, "The cluster continues by itself; %s to follow it. To cancel it, run: %s%s",
        a->plan.copies_data ? "repeat the command" : "use `barnabas healing describe`",
        model_goal_command("barnabas healing cancel", a->plan.healing->trigger,
                           SELECTED_BROKERS(&a->spec).ids[0], TEXT_BUFFER),
        selection_has_several_brokers(&a->spec) ? ", and likewise for each other broker" : "");
}

static void read_progress(struct action *a, const struct model_goal *g)
{
    struct action_moves *c = &a->moves;
    c->wait_reason[0] = '\0';
    if (g->state == HEALING_GOAL_BLOCKED) {
        struct model_cause cause = model_goal_cause(g);
        text_sanitize(TEXT_FORMAT("%s; %s", cause.symptoms, cause.remedy), c->wait_reason);
    }
    a->throttle.rate = g->max_bytes_per_s;
    if (!model_known(g->bytes_left)) {
        return; /* The controller is planning. */
    }
    int64_t left = g->moves_running + g->moves_waiting;
    for (int i = 0; i < g->obstacle_count && g->moves_running == 0; i++) {
        left += g->obstacles[i].partition_count;
    }
    a->intent.done = (int)g->moves_done;
    a->intent.left = (int)MIN(left, INT32_MAX / 2);
    c->moving = (int)g->moves_running;
    c->copied_bytes = MAX(g->bytes_done, 0);
    c->total_bytes = c->copied_bytes + g->bytes_left;
    c->bytes_per_s = g->bytes_per_s;
    c->eta_ms = model_known(g->time_left_ms) ? g->time_left_ms
                                             : g->bytes_left * 1000 / MAX(g->max_bytes_per_s, 1);
}

static bool has_moved(struct action_brokers from, struct action_brokers to, int32_t broker)
{
    return broker == MODEL_NO_BROKER
               ? !action_brokers_equal(from, to)
               : action_brokers_contain(from, broker) != action_brokers_contain(to, broker);
}

/* Replaces the forecast with the moves that took place, which an undo reverses. */
static void collect_moves(struct action *a, const struct model *m)
{
    struct action_plan *plan = &a->plan;
    const struct model *before = a->intent.before;
    struct action_brokers brokers = SELECTED_BROKERS(&a->spec);
    action_reserve_rows(plan, before);
    plan->row_count = 0;
    FOR_EACH(t, before->topics, before->topic_count) {
        FOR_EACH(old, t->partitions, t->partition_count) {
            const struct model_partition *p = model_find_partition(m, t->name, old->partition);
            if (p == NULL || !uuid_equal(&p->topic->id, &t->id) ||
                (a->intent.is_cancelled && model_is_reassigning(p))) {
                continue;
            }
            struct action_brokers from = action_target_replicas(plan, old);
            struct action_brokers to = action_target_replicas(plan, p);
            if (ARRAY_ANY(id, brokers.ids, brokers.count, has_moved(from, to, *id))) {
                struct action_row *row = action_add_partition(plan, old);
                row->replicas = from;
                row->to_replicas = to;
                row->after = p->leader == MODEL_NO_BROKER ? row->before : p->leader;
                row->state = ACTION_ROW_DONE;
            }
        }
    }
    plan->change_count = plan->row_count;
    a->intent.done = MAX(a->intent.done, plan->row_count);
}

/* Returns true if the goal cannot finish without an operator. A pause is deliberate, and a running
 * move may recover. What the preview has already shown as impossible is not waited for. */
static bool is_stuck(const struct action *a, const struct model *m, const struct model_goal *g)
{
    bool is_foreseen = a->intent.left > 0 && g->moves_waiting == 0 &&
                       a->intent.left <= a->plan.row_count - a->plan.change_count;
    return g->state == HEALING_GOAL_BLOCKED && g->moves_running == 0 &&
           m->healing->state != HEALING_PAUSED &&
           (is_foreseen || m->taken_ms - a->intent.state_ms > INTENT_BLOCKED_MS);
}

/* Of several brokers, the action follows one whose goal still moves replicas. Without such a goal,
 * one that is stuck or cancelled decides the outcome. */
static int32_t find_followed_broker(const struct action *a, const struct model *m)
{
    struct action_brokers brokers = SELECTED_BROKERS(&a->spec);
    int32_t followed = brokers.ids[0];
    FOR_EACH(id, brokers.ids, brokers.count) {
        const struct model_goal *g = model_find_goal(m, a->plan.healing->trigger, *id);
        const struct model_broker *b = model_find_broker(m, *id);
        bool is_requested = g != NULL && g->requested;
        if (is_requested && g->state < HEALING_GOAL_BLOCKED) {
            return *id;
        }
        if (b != NULL && (!is_requested || g->state != HEALING_GOAL_DONE || b->replicas > 0)) {
            followed = *id;
        }
    }
    return followed;
}

/* Returns `followed` with the progress of the goals of the other selected brokers added. */
static struct model_goal sum_progress(const struct action *a, const struct model *m,
                                      const struct model_goal *followed)
{
    struct model_goal sum = *followed;
    FOR_EACH(g, m->healing->goals, m->healing->goal_count) {
        if (g != followed && g->trigger == sum.trigger &&
            selection_has_broker(&a->spec, g->broker)) {
            sum.moves_done += g->moves_done;
            sum.moves_running += g->moves_running;
            sum.moves_waiting += g->moves_waiting;
            sum.bytes_done = model_sum(sum.bytes_done, g->bytes_done);
            sum.bytes_left = model_sum(sum.bytes_left, g->bytes_left);
            sum.bytes_per_s = model_sum(sum.bytes_per_s, g->bytes_per_s);
            sum.time_left_ms = MAX(sum.time_left_ms, g->time_left_ms);
        }
    }
    return sum;
}

static enum batch_step follow(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    enum healing_trigger trigger = a->plan.healing->trigger;
    int32_t broker = find_followed_broker(a, m);
    const struct model_goal *g = model_find_goal(m, trigger, broker);
    const struct model_broker *b = model_find_broker(m, broker);
    struct err_text name = healing_goal_name(trigger, broker);
    bool is_empty = b == NULL || b->replicas == 0;
    /* The controller forgets the drain of an unregistered broker as soon as it is complete. */
    bool is_removed = g == NULL && trigger == HEALING_DRAIN && b == NULL;
    enum healing_goal_state state = g != NULL && g->requested ? g->state : HEALING_GOAL_PROPOSED;
    if (a->intent.state_ms == 0 || state != a->intent.state) {
        a->intent.state = state;
        a->intent.state_ms = m->taken_ms;
    }
    /* The metadata of a poll is older than its report, so the last moves appear one poll later. */
    bool is_visible = m->parts[MODEL_CLUSTER].read_ms > a->intent.state_ms;
    if (g != NULL) {
        struct model_goal sum = sum_progress(a, m, g);
        read_progress(a, &sum);
    }
    if (is_removed ||
        (is_visible && state == HEALING_GOAL_DONE && (trigger != HEALING_DRAIN || is_empty))) {
        collect_moves(a, m);
        a->intent.left = 0;
        return BATCH_STEP_END;
    }
    if (g == NULL || !g->requested) {
        if (!is_visible) {
            return BATCH_STEP_WAIT;
        }
        a->intent.is_cancelled = true;
        collect_moves(a, m);
        text_add(why, "%s was cancelled", name.text);
        return BATCH_STEP_STOP;
    }
    if (is_stuck(a, m, g)) {
        text_add(why, "%s is blocked: %s", name.text, a->moves.wait_reason);
        return BATCH_STEP_STOP;
    }
    if (state != HEALING_GOAL_DONE && a->plan.healing->operation == HEALING_START &&
        (a->stop || a->throttle.change_requested)) {
        a->plan.healing->operation = a->stop ? HEALING_CANCEL : HEALING_START;
        a->plan.healing->rate = a->throttle.requested_rate;
        a->throttle.change_requested = false;
        return BATCH_STEP_SEND;
    }
    return BATCH_STEP_WAIT;
}

enum batch_step intent_advance(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    if (a->plan.healing->next != NULL) {
        a->plan.healing = a->plan.healing->next;
        return BATCH_STEP_SEND;
    }
    if (a->plan.is_intent) {
        return follow(a, m, why);
    }
    return (a->spec.ops->advance != NULL ? a->spec.ops->advance : batch_advance)(a, m, why);
}
