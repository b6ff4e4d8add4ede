/* The commands that consist of one AlterSelfHealing request. */

#include "console/core/engine/intent.h"
#include "console/core/snapshot/healing.h"
#include "console/features/brokers/brokers.h"
#include "console/features/healing/kinds.h"
#include "console/features/partitions/partitions.h"

static const struct action_ops *const kinds[HEALING_OPERATION_COUNT];

/* The data of every kind. Only those that start or cancel a goal fill it in. */
struct goal {
    struct controller_plan plan; /* First, because controller_plan_query() reads spec->data. */
    const char *trigger;
    const char *broker; /* May be NULL. */
};

static const struct parameter goal_parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct goal, trigger)},
    {PARAMETER_ARGUMENT, STORED_IN(struct goal, broker)},
    {.name = nullptr},
};

static struct action_healing request_of(const struct action_spec *spec)
{
    enum healing_operation operation = HEALING_START;
    while (kinds[operation] != spec->ops) {
        operation++;
    }
    return (struct action_healing){operation, ((const struct controller_plan *)spec->data)->trigger,
                                   spec->broker, .rate = spec->copy.rate};
}

static enum err parse_goal(struct action_spec *spec, struct err_text *text)
{
    struct goal *goal = spec->data;
    int trigger =
        FIND_INDEX(i, HEALING_TRIGGER_COUNT, str_equal(goal->trigger, healing_trigger_name(i)));
    if (trigger < 0 || healing_trigger_has_broker(trigger) != (goal->broker != NULL)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "expected rebuild, drain or fill with a broker id, or rack, disk, grow or "
                        "rebalance alone");
    }
    goal->plan.trigger = (enum healing_trigger)trigger;
    return goal->broker == NULL ? ERR_NONE : action_spec_set_broker(spec, goal->broker, text);
}

static bool is_in_effect(struct action_healing request, const struct model *m)
{
    const struct model_goal *g = model_find_goal(m, request.trigger, request.broker);
    switch ((int)request.operation) {
    case HEALING_START:
        return g != NULL && g->requested;
    case HEALING_CANCEL:
        return g == NULL || (!g->requested && g->moves_running == 0);
    case HEALING_PAUSE:
    case HEALING_RESUME:
        return (model_healing_of(m)->state == HEALING_PAUSED) ==
               (request.operation == HEALING_PAUSE);
    case HEALING_BEGIN_MAINTENANCE:
        return model_is_in_maintenance(m, request.broker);
    case HEALING_EVACUATE:
        return model_is_in_maintenance(m, request.broker) && model_is_evacuated(m, request.broker);
    default:
        return !model_is_in_maintenance(m, request.broker) &&
               !model_is_evacuated(m, request.broker);
    }
}

static bool plan_request(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, struct err_text *text)
{
    static const char *const effects[HEALING_OPERATION_COUNT] = {
        [HEALING_START] = "the cluster moves the replicas by itself",
        [HEALING_CANCEL] = "running moves are cancelled, and completed moves stay",
        [HEALING_PAUSE] = "running moves finish, and no move starts, not even for a lost broker",
        [HEALING_RESUME] = "requested and automatic moves start again",
        [HEALING_BEGIN_MAINTENANCE] =
            "the broker is not rebuilt, no replica is moved to it, and it is elected last",
        [HEALING_END_MAINTENANCE] =
            "the broker can be rebuilt, and can receive replicas and leaders",
        [HEALING_EVACUATE] =
            "the broker is not rebuilt, no replica is moved to it, and its leaders are handed off"};
    struct action_healing request = request_of(spec);
    const struct model_goal *g = model_find_goal(m, request.trigger, request.broker);
    intent_request_text(&request, spec, plan->title);
    if (request.operation >= HEALING_BEGIN_MAINTENANCE && model_healing_of(m)->has_evacuations) {
        evacuation_limit_undo(plan, m, request);
        if (request.operation == HEALING_BEGIN_MAINTENANCE) {
            request.operation = HEALING_EVACUATE;
        }
    }
    if (intent_awaits_controller(plan, m)) {
        return true;
    }
    if (m->healing == NULL) {
        const char *why = m->parts[MODEL_HEALING].error;
        return ERR_FAIL(text, false, "self-healing is not available: %.300s",
                        text_or(why, "--standard-apis is set"));
    }
    if (request.operation <= HEALING_CANCEL && g == NULL) {
        return ERR_FAIL(text, false,
                        "%.100s is neither proposed nor requested; see `barnabas healing describe`",
                        healing_goal_name(request.trigger, request.broker).text);
    }
    if (request.operation <= HEALING_CANCEL) {
        text_sanitize(g->reason, action_add_detail(plan, "reason"));
        model_goal_progress(g, action_add_detail(plan, "progress"));
        request.rate = request.rate > 0 ? request.rate : intent_own_rate(m, g);
    }
    const struct controller_plan *planned = spec->data;
    if (planned->is_pending) {
        PLAN_WAIT(plan, "Waiting for the controller's plan.");
        return true;
    }
    if (planned->preview != NULL) {
        rebalance_forecast(plan, m, planned);
    }
    PLAN_DETAIL(plan, "effect", "%s", effects[request.operation]);
    plan->volatile_rows = true;
    /* Another state can hide a pause. */
    if (request.operation > HEALING_CANCEL && m->healing->state <= HEALING_PAUSED &&
        is_in_effect(request, m)) {
        PLAN_NOTHING_TO_DO(plan, "this is already in effect.");
    } else {
        intent_add_request(plan, request);
    }
    return request.operation <= HEALING_RESUME || action_find_broker(spec, m, text) != NULL;
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    text_add(now, "self-healing is %s", healing_state_name((int)model_healing_of(m)->state));
    return is_in_effect(request_of(&a->spec), m);
}

/* The operations are numbered in pairs of opposites. */
static enum err undo(struct action_spec *spec, UNUSED struct err_text *text)
{
    action_spec_set_kind(spec, kinds[request_of(spec).operation ^ 1]);
    return ERR_NONE;
}

#define KIND(ops, ...)                                                                             \
    const struct action_ops ops = {                                                                \
        __VA_ARGS__,           .data_size = sizeof(struct goal), .plan = plan_request,             \
        .verify = verify,      .rights.on_cluster = ACL_ALTER,   .outcome.state_label = "state",   \
        .sharing = SHARES_PLAN}

KIND(action_healing_accept, .name = "healing-accept", .parameters = goal_parameters,
     .parse = parse_goal, .reads.query = controller_plan_query,
     .reads.extra_timeout_ms = CONTROLLER_PLAN_TIMEOUT_MS,
     .reads.needs.parts = 1u << MODEL_LOG_DIRS, .preview.row = rebalance_format_row,
     .replay.irreversible = "completed moves stay; `healing cancel` stops the others");
KIND(action_healing_cancel, .name = "healing-cancel", .parameters = goal_parameters,
     .parse = parse_goal, .replay.irreversible = "request or accept the work again instead");
KIND(action_healing_pause, .name = "healing-pause", .replay.undo = undo);
KIND(action_healing_resume, .name = "healing-resume", .replay.undo = undo);
KIND(action_begin_maintenance, .name = "begin-maintenance", .arguments = {action_spec_set_broker},
     .replay.undo = undo);
KIND(action_end_maintenance, .name = "end-maintenance", .arguments = {action_spec_set_broker},
     .replay.undo = undo);

static const struct action_ops *const kinds[HEALING_OPERATION_COUNT] = {
    &action_healing_accept, &action_healing_cancel,    &action_healing_pause,
    &action_healing_resume, &action_begin_maintenance, &action_end_maintenance};
