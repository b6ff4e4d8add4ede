#include "console/features/partitions/rebalance.h"

#include "console/core/engine/broker_load.h"
#include "console/core/engine/intent.h"
#include "console/core/prediction/leader_choice.h"
#include "console/core/prediction/planning.h"
#include "console/core/snapshot/healing.h"
#include "console/features/topics/topics.h"

/* The detail of a row that copies nothing, although its new assignment has other brokers. */
static const char cancellation[] = "cancels its reassignment";
/* That of a replica which a drain removes, but which the controller's first plan does not list. */
static const char postponement[] = "planned later";
static const char continuation[] = "continues its reassignment";
static const char extension[] = "extends its reassignment";

/* Makes `row` cancel the partition's reassignment and keep its original replicas. */
static void cancel_move(struct action_plan *plan, const struct model_partition *p,
                        struct action_row *row)
{
    row->replicas = action_target_replicas(plan, p);
    row->to_replicas = action_original_replicas(plan, p);
    row->cancel_first = true;
    row->detail = cancellation;
    row->skip_reason = NULL;
    row->size_bytes = row->skipped_bytes = 0;
}

/* Returns the replication factor that the goal asks for the partition, or 0. */
static int wanted_factor(const struct model *m, struct rebalance_goal goal,
                         const struct model_partition *p)
{
    if (goal.kind != PLACEMENT_REPLICATION_FACTOR) {
        return 0;
    }
    const struct model_topic *topic = model_find_topic(m, p->topic->name);
    if (goal.factors != NULL) {
        return goal.factors[topic - m->topics];
    }
    return topic == goal.topic ? goal.replication_factor : 0;
}

/* Returns true if a reassignment in progress only adds replicas, and fewer than the goal asks
 * for. Self-healing starts such a move as soon as a broker joins a small cluster. */
static bool is_growing_toward(const struct model *m, struct rebalance_goal goal,
                              const struct model_partition *p)
{
    return model_is_reassigning(p) && p->replica_count < wanted_factor(m, goal, p) &&
           !ARRAY_ANY(r, p->replicas, p->replica_count, r->removing);
}

static void add_row(struct action_plan *plan, const struct model *m, struct rebalance_goal goal,
                    const struct model_partition *p, struct planning_outcome outcome)
{
    const struct placement_change *change = outcome.change;
    struct action_row *row = action_add_partition(plan, p);
    row->replicas = row->to_replicas = action_replicas_of(plan, p);
    if (change != NULL) {
        row->to_replicas = (struct action_brokers){change->replicas, change->replica_count};
    }
    if (change != NULL && is_growing_toward(m, goal, p)) {
        row->replicas = action_original_replicas(plan, p);
        row->detail = extension;
    } else if (model_is_reassigning(p) &&
               action_target_replicas(plan, p).count == wanted_factor(m, goal, p)) {
        /* Requesting the same target again does not restart the copy. */
        row->replicas = action_original_replicas(plan, p);
        row->to_replicas = action_target_replicas(plan, p);
        row->detail = continuation;
        outcome = (struct planning_outcome){0};
    }
    broker_load_size_row(row, m, p);
    if (outcome.cause == PLACEMENT_CAUSE_NO_BROKER && goal.kind == PLACEMENT_REPLICATION_FACTOR) {
        row->skip_reason = "not enough live brokers";
    } else {
        row->skip_reason = arena_strdup_or_null(&plan->arena, outcome.obstacle);
    }
    if (outcome.cancels) {
        cancel_move(plan, p, row);
    } else if (goal.kind == PLACEMENT_VACATE && change == NULL && outcome.obstacle == NULL) {
        row->detail = postponement;
    }
    if (row->skip_reason == NULL) {
        row->after = change != NULL ? change->leader : p->leader;
        plan->change_count += action_row_changes(plan, row);
    }
}

/* Gives the planner the rank of each replica. The goal's own broker is about to lose its mark. A
 * growth that the goal extends counts as complete, because the planner skips moving partitions. */
static void rank_replicas(struct action_plan *plan, const struct model *m,
                          struct rebalance_goal goal, struct placement_partition *to,
                          struct arena *arena)
{
    bool explains = goal.kind == PLACEMENT_LEADERS;
    FOR_EACH_PARTITION(p, m) {
        struct placement_replica *replicas =
            arena_dup(arena, to->replicas, (size_t)p->replica_count * sizeof *replicas);
        for (int i = 0; i < p->replica_count; i++) {
            struct leader_candidate facts = leader_choice_facts(m, p, &p->replicas[i]);
            facts.is_evacuated &= replicas[i].broker != goal.broker &&
                                  (goal.kind != PLACEMENT_LEADERS ||
                                   !action_brokers_contain(goal.brokers, replicas[i].broker));
            replicas[i].rank = leader_rank_of(facts);
            replicas[i].adding &= !is_growing_toward(m, goal, p);
            if (explains && facts.is_eligible && replicas[i].rank != LEADER_HEALTHY) {
                PLAN_DETAIL(plan, "avoided", "broker %d %s", (int)replicas[i].broker,
                            leader_rank_text(replicas[i].rank));
                explains = false;
            }
        }
        (to++)->replicas = replicas;
    }
}

static void select_partitions(const struct model *m, struct rebalance_goal goal,
                              struct planning input)
{
    FOR_EACH_MUTABLE(p, input.partitions, input.cluster.partition_count) {
        p->selected =
            goal.topics != NULL ? goal.topics[p->topic] : &m->topics[p->topic] == goal.topic;
        p->replication_factor = goal.factors != NULL ? goal.factors[p->topic] : 0;
        p->selected |= p->replication_factor > 0;
    }
    for (int i = 0; goal.selection != NULL && i < goal.selection->partition_count; i++) {
        const struct model_partition *p = goal.selection->partitions[i];
        const struct model_topic *t = model_find_topic(m, p->topic->name);
        input.partitions[input.first_of_topic[t - m->topics] + (p - t->partitions)].selected = true;
    }
}

static struct placement plan_locally(struct action_plan *plan, const struct model *m,
                                     struct rebalance_goal goal, struct planning input)
{
    input.cluster.threshold_percent =
        goal.delegated != NULL ? (int)MIN(m->healing->disk_threshold_percent, 100) : 0;
    for (int i = 0; i < m->broker_count && goal.kind != PLACEMENT_LEADERS; i++) {
        /* A broker that has replicas but leads none may have been evacuated for maintenance. */
        const struct model_broker *b = &m->brokers[i];
        bool seems_evacuated = b->alive && b->replicas > 0 && b->leaders == 0;
        input.brokers[i].evacuated =
            (model_is_evacuated(m, b->id) || seems_evacuated) && b->id != goal.broker;
        if (goal.kind == PLACEMENT_FILL && b->id == goal.broker) {
            input.brokers[i].cordoned =
                false; /* The fill ends the broker's drain, or is refused. */
        } else if (goal.topic == NULL && goal.topics == NULL && goal.factors == NULL &&
                   goal.selection == NULL) {
            input.brokers[i].cordoned |= model_is_in_maintenance(m, b->id) ||
                                         model_find_goal(m, HEALING_DRAIN, b->id) != NULL;
        }
    }
    select_partitions(m, goal, input);
    struct action_brokers named =
        goal.broker == MODEL_NO_BROKER ? goal.brokers : (struct action_brokers){&goal.broker, 1};
    return placement_plan(&input.cluster,
                          (struct placement_goal){goal.kind, named.ids, named.count,
                                                  .replication_factor = goal.replication_factor},
                          &plan->arena);
}

static bool needs_row(const struct model *m, struct rebalance_goal goal,
                      const struct model_partition *p, struct planning_outcome outcome)
{
    return outcome.change != NULL || outcome.obstacle != NULL || outcome.cancels ||
           (goal.topics != NULL && goal.topics[model_find_topic(m, p->topic->name) - m->topics] &&
            !model_is_reassigning(p)) ||
           (goal.kind == PLACEMENT_VACATE && model_find_replica(p, goal.broker) != NULL);
}

struct plan_limits {
    bool lacks_space;
    int fewer_racks;
};

/* Adds the rows of the controller's plan, or else of the console's, in the order of the snapshot.
 */
static struct plan_limits add_rows(struct action_plan *plan, const struct model *m,
                                   struct rebalance_goal goal)
{
    LOCAL_ARENA(scratch);
    struct planning input = planning_of(m, &scratch);
    const struct planning_outcome *outcomes;
    struct plan_limits limits;
    if (goal.delegated != NULL && goal.delegated->preview != NULL) {
        outcomes = controller_plan_outcomes(goal.delegated, &input, m, &scratch);
        limits = (struct plan_limits){goal.delegated->preview->lacks_space,
                                      goal.delegated->preview->fewer_racks_count};
    } else {
        rank_replicas(plan, m, goal, input.partitions, &scratch);
        struct placement placement = plan_locally(plan, m, goal, input);
        outcomes = planning_outcomes(&input, &placement, &scratch);
        limits = (struct plan_limits){ARRAY_ANY(b, placement.blocked, placement.blocked_count,
                                                b->cause == PLACEMENT_CAUSE_NO_SPACE),
                                      placement.fewer_racks};
    }
    size_t capacity = 1;
    const struct planning_outcome *next = outcomes;
    FOR_EACH_PARTITION(p, m) {
        capacity += needs_row(m, goal, p, *next++);
    }
    plan->rows = arena_array(&plan->arena, capacity, sizeof *plan->rows);
    FOR_EACH_PARTITION(p, m) {
        if (needs_row(m, goal, p, *outcomes)) {
            add_row(plan, m, goal, p, *outcomes);
        }
        outcomes++;
    }
    return limits;
}

static void describe_changes(struct action_plan *plan)
{
    struct broker_totals copies = {0};
    int64_t skipped_bytes = 0;
    const char *bound = "";
    bool sets_dirs = false;
    FOR_EACH(row, plan->rows, plan->row_count) {
        sets_dirs |= row->sets_dirs;
        copies.replicas += row->detail == cancellation ? 0 : action_row_copies(row);
        copies.bytes = model_sum(copies.bytes, action_row_copy_bytes(row));
        for (int k = 0; k < action_row_copies(row); k++) {
            skipped_bytes = model_sum(skipped_bytes, row->skipped_bytes);
        }
        bound = row->skip_reason == NULL && !model_known(row->size_bytes) ? "more than " : bound;
    }
    char *text = action_add_detail(plan, "copies");
    if (copies.replicas == 0) {
        text_add(text, "%s",
                 sets_dirs ? "only between log directories" : "none; no data is copied");
    } else {
        text_add(text, "%d replica%s, %s%s in total", copies.replicas, text_plural(copies.replicas),
                 bound, TEXT_SIZE(copies.bytes));
        if (plan->batch_rows > 0) {
            text_add(text, ", %d partitions per batch", plan->batch_rows);
        }
    }
    if (skipped_bytes > 0) {
        PLAN_DETAIL(plan, "skips", "%s of local data that is in remote storage",
                    TEXT_SIZE(skipped_bytes));
    }
}

/* Returns true, and sets an error in plan->notice, if a broker lacks the disk space for the
 * replicas that it would receive. */
static bool fills_disk(struct action_plan *plan, const struct model *m)
{
    for (int i = 0; i < m->broker_count && plan->copies_data; i++) {
        const struct model_broker *b = &m->brokers[i];
        int64_t bytes = plan->loads[i].incoming_bytes;
        if (action_lacks_disk_space(b, bytes)) {
            text_add(plan->notice,
                     "Cannot reassign: %s would be copied to broker %d, which does not have enough "
                     "free disk space.",
                     TEXT_SIZE(bytes), (int)b->id);
            return true;
        }
    }
    return false;
}

bool rebalance_refuses_broker(struct action_plan *plan, const struct model_broker *b)
{
    bool unavailable = !b->alive || b->unresponsive_since_ms != 0;
    if (unavailable) {
        text_add(plan->notice, "Cannot reassign: broker %d is %s.", (int)b->id,
                 b->alive ? "not responding" : "down");
    }
    return unavailable;
}

static void validate(struct action_plan *plan)
{
    plan->possible = plan->change_count > 0;
    int skipped = ARRAY_SUM(int, row, plan->rows, plan->row_count, row->skip_reason != NULL);
    if (plan->change_count + skipped == 0) {
        PLAN_NOTHING_TO_DO(plan, "no partition needs to be reassigned.");
    } else if (plan->change_count == 0) {
        text_add(plan->notice, "Cannot reassign any partition; see the reasons above.");
    } else if (skipped > 0) {
        text_add(plan->notice, "%d partition%s will be skipped; see the reasons above.", skipped,
                 text_plural(skipped));
    }
}

/* Returns true if the partition still has the assignment from which `row` starts. */
static bool has_previewed_start(const struct action_row *row, const struct model_partition *p)
{
    if (row->detail == extension) {
        return !ARRAY_ANY(r, p->replicas, p->replica_count,
                          r->removing || !action_brokers_contain(row->to_replicas, r->broker));
    }
    return !model_is_reassigning(p) && action_has_target_replicas(p, row->replicas);
}

static bool is_applicable(const struct action_plan *previewed, const struct action_row *row,
                          const struct model *m)
{
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    if (p == NULL) {
        return false;
    }
    if (row->detail == cancellation) {
        return model_is_reassigning(p) && action_has_target_replicas(p, row->replicas);
    }
    if (row->detail == continuation) {
        return action_has_target_replicas(p, row->to_replicas);
    }
    bool valid = uuid_equal(&p->topic->id, &row->topic_id) && p->leader != MODEL_NO_BROKER &&
                 has_previewed_start(row, p);
    for (int i = 0; valid && i < row->to_replicas.count; i++) {
        const struct model_broker *to = model_find_broker(m, row->to_replicas.ids[i]);
        valid = to != NULL && (to->alive || action_brokers_contain(row->replicas, to->id));
    }
    const struct model_replica *r = valid ? model_find_replica(p, (int32_t)row->after) : NULL;
    bool elects = action_row_needs(previewed, row, ACTION_PHASE_LEADERS);
    return valid && !batch_removes_needed_replica(row, p) &&
           (!elects ||
            ((previewed->copies_data || p->leader == row->before) && (r == NULL || r->in_sync)));
}

bool rebalance_reuse(struct action_plan *plan, const struct model *m)
{
    const struct action_plan *previewed = plan->previewed;
    if (previewed == NULL || previewed->row_count == 0 || previewed->pending ||
        previewed->is_unauthorized) {
        return false;
    }
    if (ARRAY_ANY(row, previewed->rows, previewed->row_count,
                  action_row_changes(previewed, row) && !is_applicable(previewed, row, m))) {
        return false;
    }
    struct arena own = plan->arena;
    struct action_detail cluster = plan->details[0];
    *plan = *previewed;
    plan->arena = own;
    plan->details[0] = cluster;
    /* The consequence step runs again. */
    plan->survey = NULL;
    plan->unknown_rights = NULL;
    plan->unknown_right_count = 0;
    plan->consequence_count = plan->figure_count = 0;
    memset(plan->consequences, 0, sizeof plan->consequences);
    plan->rows =
        arena_dup(&plan->arena, previewed->rows, (size_t)previewed->row_count * sizeof *plan->rows);
    return true;
}

void rebalance_review(struct action_plan *plan, const struct model *m, bool refused)
{
    describe_changes(plan);
    broker_load_project(plan, m);
    if (!refused && !fills_disk(plan, m)) {
        validate(plan);
    }
}

/* A plan that copies data changes only the leaders of the partitions that it moves. */
static void warn_uneven_leaders(struct action_plan *plan, const struct model *m)
{
    enum { TOLERATED_GAP = 2 };
    int fewest = INT_MAX;
    int most = 0;
    for (int i = 0; i < plan->load_count; i++) {
        const struct broker_load *load = &plan->loads[i];
        bool is_evacuated = load->before.replicas > 0 && load->before.leaders == 0;
        if (m->brokers[i].alive && load->after.replicas > 0 && !is_evacuated) {
            fewest = MIN(fewest, load->after.leaders);
            most = MAX(most, load->after.leaders);
        }
    }
    if (most - fewest > MAX(TOLERATED_GAP, most / 4)) {
        PLAN_NOTE(plan,
                  "Brokers will lead %d to %d partitions; afterwards, run `barnabas cluster "
                  "balance-leaders`, by count or by traffic.",
                  fewest, most);
    }
}

/* MSK Serverless, Confluent Cloud and Event Hubs report no sizes, so `cluster rebalance` refuses
 * there. */
void rebalance_plan(struct action_plan *plan, const struct model *m, struct rebalance_goal goal,
                    bool refused)
{
    bool resizes = goal.kind == PLACEMENT_REPLICATION_FACTOR;
    plan->phases = 1u << ACTION_PHASE_REPLICAS | (resizes ? 0 : 1u << ACTION_PHASE_LEADERS);
    plan->needs_verification = true;
    plan->copies_data = goal.kind != PLACEMENT_LEADERS;
    plan->batch_rows = plan->copies_data && goal.delegated == NULL ? ACTION_BATCH_COPIES : 0;
    if (goal.delegated != NULL && goal.delegated->is_pending && !refused) {
        PLAN_WAIT(plan, "Waiting for the controller's plan.");
        return;
    }
    struct plan_limits limits = add_rows(plan, m, goal);
    /* To run the rest of the plan would fill the disks and still not reach the goal. */
    if (limits.lacks_space && !refused) {
        text_add(plan->notice,
                 "Cannot reassign: the destination brokers do not have enough "
                 "free disk space. Free some space%s or add a broker.",
                 goal.delegated != NULL ? ", raise self.healing.disk.threshold.percent" : "");
        refused = true;
    }
    rebalance_review(plan, m, refused);
    if (plan->possible && goal.delegated != NULL && goal.delegated->refusal != NULL) {
        plan->possible = false;
        text_format(plan->notice, "Cannot reassign: %s.", TEXT_SAFE(goal.delegated->refusal));
    }
    if (plan->possible && plan->copies_data && !resizes) {
        warn_uneven_leaders(plan, m);
    }
    if (limits.fewer_racks > 0) {
        PLAN_NOTE(plan,
                  "%d partition%s will span fewer racks, because no unused rack has an available "
                  "broker.",
                  limits.fewer_racks, text_plural(limits.fewer_racks));
    }
}

void rebalance_forecast(struct action_plan *plan, const struct model *m,
                        const struct controller_plan *from)
{
    ASSERT(from->preview != NULL);
    plan->phases = 1u << ACTION_PHASE_REPLICAS;
    plan->is_intent = true;
    add_rows(plan, m, (struct rebalance_goal){.broker = MODEL_NO_BROKER, .delegated = from});
    controller_plan_describe(plan, from);
}

bool rebalance_is_delegated(const struct action_spec *spec, const struct model *m)
{
    return model_stores_intents(m) && !spec->copy.is_exact;
}

/* Returns what the controller has answered, or NULL if the spec is not delegated. */
static const struct controller_plan *find_delegated_plan(const struct action_spec *spec,
                                                         const struct model *m)
{
    static const struct controller_plan unasked;
    return !rebalance_is_delegated(spec, m) ? NULL : spec->query != NULL ? spec->data : &unasked;
}

/* Replaces the forecast with the progress of the work that the controller already has. */
static void attach(struct action_plan *plan, const struct model_goal *g)
{
    plan->row_count = plan->change_count = plan->load_count = 0;
    plan->detail_count = 1; /* Only the cluster's name remains. */
    plan->irreversible = "the work began before this command";
    model_goal_progress(g, action_add_detail(plan, "progress"));
    text_format(plan->notice, "The cluster is already working on %s.",
                healing_goal_name(g->trigger, g->broker).text);
}

/* Returns a goal of the spec's brokers that is under way, unless one of them has yet to start. */
static const struct model_goal *find_running_goal(const struct action_spec *spec,
                                                  const struct model *m,
                                                  enum healing_trigger trigger)
{
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    const struct model_goal *running = NULL;
    FOR_EACH(id, brokers.ids, brokers.count) {
        const struct model_goal *g = model_find_goal(m, trigger, *id);
        if (g == NULL || (!g->requested && g->moves_running == 0)) {
            return NULL;
        }
        running = g->state != HEALING_GOAL_DONE ? g : running;
    }
    return running;
}

/* Turns the plan into an intent if the controller is to run it. */
static void delegate(struct action_plan *plan, const struct action_spec *spec,
                     const struct model *m, enum healing_trigger trigger)
{
    const struct model_goal *g = find_running_goal(spec, m, trigger);
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    int drained_count = ARRAY_SUM(int, id, brokers.ids, brokers.count,
                                  model_find_goal(m, HEALING_DRAIN, *id) != NULL);
    bool is_drained = drained_count == brokers.count;
    struct action_healing start = {HEALING_START, trigger, spec->broker, .rate = spec->copy.rate};
    if (plan->pending || intent_awaits_controller(plan, m)) {
        plan->possible = plan->already_applied = false;
        return;
    }
    if (!rebalance_is_delegated(spec, m)) {
        if (spec->copy.no_wait) {
            plan->possible = plan->already_applied = false;
            text_format(plan->notice,
                        "Cannot use --no-wait: the console must run this plan itself, because %s.",
                        spec->copy.is_exact  ? "the plan is saved to a file"
                        : m->healing != NULL ? TEXT_SAFE(m->healing->state_reason)
                                             : "self-healing is not available");
        }
        return;
    }
    /* Even without a move, a drain must cordon the broker, and a fill must lift that cordon. */
    bool changes_cordon = trigger == (is_drained ? HEALING_FILL : HEALING_DRAIN);
    if (g != NULL) {
        attach(plan, g);
        start.rate = start.rate > 0 ? start.rate : intent_own_rate(m, g);
    } else if (plan->possible || (plan->already_applied && changes_cordon)) {
        controller_plan_describe(plan, find_delegated_plan(spec, m));
    } else {
        return;
    }
    if (drained_count > 0 && brokers.count > 1) {
        plan->irreversible = "the drain of one of these brokers began before this command";
    }
    if (trigger == HEALING_FILL && is_drained) {
        intent_add_request(
            plan, (struct action_healing){HEALING_CANCEL, HEALING_DRAIN, .broker = spec->broker});
        PLAN_NOTE(plan, "This ends the drain of broker %d.", (int)spec->broker);
    }
    intent_add_request(plan, start);
    plan->is_intent = plan->volatile_rows = true;
    plan->needs_verification = !spec->copy.no_wait;
    if (m->healing->state != HEALING_ACTIVE) {
        PLAN_NOTE(plan, "Moves may have to wait: %s.", TEXT_SAFE(m->healing->state_reason));
    }
}

void rebalance_plan_goal(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, enum healing_trigger trigger, bool refused)
{
    static const enum placement_kind kinds[HEALING_TRIGGER_COUNT] = {
        [HEALING_DRAIN] = PLACEMENT_VACATE,
        [HEALING_FILL] = PLACEMENT_FILL,
        [HEALING_REBALANCE] = PLACEMENT_BYTES};
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    brokers.count = selection_has_several_brokers(spec) ? brokers.count : 0;
    struct rebalance_goal goal = {kinds[trigger], spec->broker, .brokers = brokers,
                                  .delegated = find_delegated_plan(spec, m)};
    rebalance_plan(plan, m, goal, refused);
    delegate(plan, spec, m, trigger);
}

void rebalance_format_row(const struct action_row *r, char out[TEXT_MAX])
{
    action_brokers_list(out, r->replicas);
    if (r->skip_reason != NULL) {
        text_add(out, ", skipped: %s", r->skip_reason);
        return;
    }
    if (r->detail == postponement) {
        text_add(out, "; %s", postponement);
        return;
    }
    if (r->before == r->after && action_brokers_equal(r->replicas, r->to_replicas)) {
        text_add(out, "%s", r->sets_dirs ? "" : " (unchanged)");
        action_format_dirs(r, out);
        return;
    }
    if (r->to_replicas.count == 0) {
        text_add(out, " -> the original replicas");
        return;
    }
    text_add(out, " -> ");
    action_brokers_list(out, r->to_replicas);
    if (r->detail == cancellation) {
        text_add(out, "; %s", cancellation);
    } else if (action_row_copies(r) > 0 || r->to_replicas.count != r->replicas.count) {
        text_add(out, "; %s", TEXT_SIZE(r->size_bytes - r->skipped_bytes));
    }
    if (r->before != r->after) {
        text_add(out, "; leader %d -> %d", (int)r->before, (int)r->after);
    }
    action_format_dirs(r, out);
}

void rebalance_done(const struct action *a, char headline[TEXT_MAX])
{
    if (a->plan.is_intent && !a->plan.needs_verification) {
        text_add(headline, "The cluster has stored the request.");
        return;
    }
    text_add(headline,
             a->plan.is_intent || (a->plan.needs_verification && a->plan.irreversible == NULL)
                 ? "Done: %d partition%s reassigned."
                 : "The cluster accepted the request for %d partition%s.",
             action_progress(a).done, text_plural(action_progress(a).done));
    if (a->spec.ops->replay.empties_broker && !held_topics_warn_stranded(&a->spec, headline)) {
        int first = (int)SELECTED_BROKERS(&a->spec).ids[0];
        bool is_one = !selection_has_several_brokers(&a->spec);
        text_add(headline,
                 " The %s can be switched off. To remove %s once it has stopped, run: barnabas "
                 "broker unregister %d --confirm %d",
                 is_one ? "broker" : "brokers", is_one ? "it" : "the first", first, first);
    }
}

bool rebalance_verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int moving = 0;
    int awaited = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        moving += p != NULL && model_is_reassigning(p);
        /* An action that does not wait for its copies only needs to see that they have started. */
        bool only_starts = !a->plan.needs_verification && row->to_replicas.count > 0;
        awaited += p != NULL && (only_starts ? !action_has_target_replicas(p, row->to_replicas)
                                             : model_is_reassigning(p));
    }
    text_add(now, "%d reassignment%s in progress", moving, text_plural(moving));
    return awaited == 0;
}
