/* Moves leaderships off a broker without copying data: all of them before maintenance, or those of
 * one cell of the leader map.
 *
 * Where the controller can evacuate the broker, evacuation.c does the work. Otherwise, and for a
 * cell, each partition's replicas are reordered so that another in-sync replica comes first, and
 * that replica is elected. The evacuated broker goes last, so automatic leader rebalancing does not
 * move leadership back. Of the candidates with the best rank, the new leader is the one that leads
 * the fewest partitions. */

#include "console/core/engine/intent.h"
#include "console/core/engine/selection.h"
#include "console/core/prediction/leader_choice.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/leader_map.h"
#include "console/features/brokers/evacuation.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/partitions.h"

struct leader_counts {
    const struct model *m;
    /* The number of partitions that each broker will lead, in the order of m->brokers. */
    int64_t *leaders;
};

static int64_t *leaders_of(struct leader_counts *s, int32_t broker)
{
    const struct model_broker *b = model_find_broker(s->m, broker);
    ASSERT(b != NULL); /* The broker of an eligible replica exists. */
    return &s->leaders[b - s->m->brokers];
}

/* Returns the replica that the preview chose for the plan's next row, or NULL. */
static const struct model_replica *find_previewed(const struct action_plan *plan,
                                                  const struct model_partition *p)
{
    if (plan->previewed == NULL || plan->row_count >= plan->previewed->row_count) {
        return NULL;
    }
    const struct action_row *row = &plan->previewed->rows[plan->row_count];
    return row->before != row->after && row->partition == p->partition &&
                   str_equal(row->topic, p->topic->name)
               ? model_find_replica(p, (int32_t)row->after)
               : NULL;
}

/* Chooses the replica that should lead `p` instead of the brokers `away_from`, or returns NULL if
 * none is eligible. If another broker already leads the partition, it remains the leader. */
static const struct model_replica *choose_leader(const struct action_plan *plan,
                                                 struct leader_counts *s,
                                                 const struct model_partition *p,
                                                 struct action_brokers away_from)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    if (leader != NULL && !action_brokers_contain(away_from, p->leader) &&
        leader_choice_rank(s->m, p, leader) != LEADER_INELIGIBLE) {
        return leader;
    }
    /* Lag varies from poll to poll, and a plan that followed it could never be confirmed. */
    const struct model_replica *previewed = find_previewed(plan, p);
    return previewed != NULL && leader_choice_rank(s->m, p, previewed) <= LEADER_LAGGING
               ? previewed
               : leader_choice_find_best_outside(s->m, p, away_from.ids, away_from.count,
                                                 s->leaders);
}

static bool is_selected(const struct model_partition *p, struct action_brokers brokers)
{
    return p->replica_count > 0 && (action_brokers_contain(brokers, p->leader) ||
                                    action_brokers_contain(brokers, p->replicas[0].broker));
}

static void add_row(struct action_plan *plan, struct leader_counts *s,
                    const struct model_partition *p, struct action_brokers brokers)
{
    const struct model_replica *to = choose_leader(plan, s, p, brokers);
    struct action_row *row = action_add_partition(plan, p);
    row->replicas = action_replicas_of(plan, p);
    row->to_replicas = row->replicas;
    if (model_is_reassigning(p)) {
        row->skip_reason = "a reassignment is in progress";
    } else if (p->replica_count == 1) {
        row->skip_reason = "the replication factor is 1";
    } else if (to == NULL) {
        row->skip_reason = leader_choice_find_best(s->m, p, p->leader, NULL) != NULL &&
                                   brokers.count > 1
                               ? "the other in-sync replicas are evacuated too"
                               : "no other replica is in sync";
    } else {
        row->after = to->broker;
        FOR_EACH(id, brokers.ids, brokers.count) {
            row->to_replicas = action_reordered(plan, row->to_replicas, to->broker, *id);
        }
        plan->change_count++;
        if (row->before != row->after) {
            (*leaders_of(s, to->broker))++;
        }
    }
}

/* Without `only`, this includes the partitions that merely prefer the broker. */
static void add_rows(struct action_plan *plan, const struct model *m, struct action_brokers brokers,
                     const struct broker_pair *only)
{
    struct leader_counts s = {m, mem_array((size_t)m->broker_count, sizeof *s.leaders)};
    for (int i = 0; i < m->broker_count; i++) {
        /* If the follower led instead, the same link would carry the partitions. */
        bool is_last_choice = only != NULL && m->brokers[i].id == only->follower;
        s.leaders[i] = is_last_choice ? INT32_MAX : m->brokers[i].leaders;
    }
    action_reserve_rows(plan, m);
    FOR_EACH_PARTITION(p, m) {
        if (only != NULL ? leader_map_selects(*only, p) : is_selected(p, brokers)) {
            add_row(plan, &s, p, brokers);
        }
    }
    mem_free(s.leaders);
}

static void describe_changes(struct action_plan *plan)
{
    int led = 0;
    int ordered = 0;
    for (int i = 0; i < plan->row_count; i++) {
        led += plan->rows[i].before != plan->rows[i].after;
        ordered += action_row_needs(plan, &plan->rows[i], ACTION_PHASE_REPLICAS);
    }
    PLAN_DETAIL(plan, "partitions",
                "%d to reorder, %d to change leader, %d skipped; no data is copied", ordered, led,
                plan->row_count - plan->change_count);
}

static void plan_moves(struct action_plan *plan, const struct model *m,
                       const struct action_spec *spec, const struct broker_pair *only)
{
    plan->phases = 1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_LEADERS;
    plan->needs_verification = true;
    evacuation_describe_brokers(plan, spec, m, "from");
    add_rows(plan, m, SELECTED_BROKERS(spec), only);
    action_describe_new_leaders(plan, m);
    describe_changes(plan);
    plan->possible = plan->change_count > 0;
}

static bool plan_evacuation(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m, struct err_text *text)
{
    text_add(plan->title, "Evacuate the leaders of %s",
             selection_describe_brokers(spec, TEXT_BUFFER));
    if (!selection_check_brokers(spec, m, text)) {
        return false;
    }
    if (intent_awaits_controller(plan, m)) {
        return true;
    }
    plan_moves(plan, m, spec, NULL);
    if (plan->row_count == 0) {
        PLAN_NOTHING_TO_DO(plan,
                           "the broker is not the current or preferred leader of any partition.");
    } else if (plan->change_count == 0) {
        text_add(plan->notice, "Cannot evacuate any partition; see the reasons above.");
    } else if (plan->change_count < plan->row_count) {
        text_add(plan->notice, "%d partition%s cannot be evacuated; see the reasons above.",
                 plan->row_count - plan->change_count,
                 text_plural(plan->row_count - plan->change_count));
    }
    intent_set_maintenance(plan, m, spec, true);
    action_warn_hidden_topics(plan, m);
    return true;
}

static enum err resolve_evacuation(struct action_spec *spec, const struct model *m,
                                   UNUSED struct err_text *text)
{
    if (evacuation_is_possible(spec, m)) {
        evacuation_select(spec, HEALING_EVACUATE);
    }
    return ERR_NONE;
}

/* The controller returns no leader to a broker in maintenance. To keep a maintenance mark of
 * release 0.12.0, which hands no leader off, the replicas are therefore reordered. */
static enum err resolve_keeping_mark(struct action_spec *spec, const struct model *m,
                                     struct err_text *text)
{
    if (evacuation_is_possible(spec, m) && model_is_evacuated(m, spec->broker)) {
        evacuation_select(spec, HEALING_EVACUATE_LEADERS_ONLY); /* It ends no maintenance. */
        return ERR_NONE;
    }
    return model_is_in_maintenance(m, spec->broker) ? ERR_NONE : resolve_evacuation(spec, m, text);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    return evacuation_count_leaders(&a->spec, m, now) == a->plan.row_count - a->plan.change_count;
}

#define REORDERING_OPS                                                                             \
    .name = "evacuate", .sharing = SHARES_PLAN, .arguments = {selection_parse_brokers},            \
    .repeats_resolve = true, .plan = plan_evacuation, .preview.row = action_format_leader_row,     \
    .preview.confirm_hint = "y: evacuate", .verify = verify, .outcome.state_label = "leaders",     \
    .outcome.done = evacuation_format_success, .outcome.failed = "Evacuation failed",              \
    .replay.undo = evacuation_replay, .replay.resume = evacuation_replay, PARTITION_REQUEST_OPS

const struct action_ops action_evacuate = {.resolve = resolve_evacuation, REORDERING_OPS};
const struct action_ops action_evacuate_keeping_mark = {.resolve = resolve_keeping_mark,
                                                        REORDERING_OPS};

static enum err set_leader(struct action_spec *spec, const char *word, struct err_text *text)
{
    RETURN_IF_ERROR(action_spec_set_broker(spec, word, text));
    *(struct broker_pair *)spec->data = (struct broker_pair){spec->broker, MODEL_NO_BROKER};
    return ERR_NONE;
}

static const struct parameter pair_parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct broker_pair, follower), .parse = parameter_parse_broker},
    {.name = nullptr},
};

static enum err resolve_pair(struct action_spec *spec, const struct model *m,
                             UNUSED struct err_text *text)
{
    const struct broker_pair *pair = spec->data;
    if (pair->follower == MODEL_NO_BROKER && evacuation_is_possible(spec, m)) {
        evacuation_select(spec, HEALING_EVACUATE_LEADERS_ONLY);
    }
    return ERR_NONE;
}

static bool plan_pair(struct action_plan *plan, const struct action_spec *spec,
                      const struct model *m, struct err_text *text)
{
    const struct broker_pair *pair = spec->data;
    text_add(plan->title, "Move the leaders of broker %d", (int)pair->leader);
    if (action_find_broker(spec, m, text) == NULL) {
        return false;
    }
    if (pair->follower == MODEL_NO_BROKER && intent_awaits_controller(plan, m)) {
        return true;
    }
    if (pair->follower != MODEL_NO_BROKER) {
        text_add(plan->title, " that broker %d follows", (int)pair->follower);
        if (pair->follower == pair->leader || model_find_broker(m, pair->follower) == NULL) {
            return ERR_FAIL(text, false, "follower %d: expected another broker of the cluster",
                            (int)pair->follower);
        }
    }
    plan_moves(plan, m, spec, pair);
    if (plan->row_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "the broker leads no such partition.");
    } else if (!plan->possible) {
        text_add(plan->notice, "Cannot move any leader; see the reasons above.");
    }
    action_warn_hidden_topics(plan, m);
    return true;
}

static void format_moved(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Moved %d leader%s off broker %d.", action_progress(a).done,
             text_plural(action_progress(a).done), (int)a->spec.broker);
}

static bool verify_pair(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct broker_pair *pair = a->spec.data;
    int count = 0;
    FOR_EACH_PARTITION(p, m) {
        count += leader_map_selects(*pair, p);
    }
    text_add(now, "broker %d leads %d of these partitions", (int)pair->leader, count);
    return count == a->plan.row_count - a->plan.change_count;
}

const struct action_ops action_transfer_leaders = {
    .name = "transfer-leaders",
    .sharing = SHARES_PLAN,
    .arguments = {set_leader},
    .parameters = pair_parameters,
    .resolve = resolve_pair,
    .repeats_resolve = true,
    .plan = plan_pair,
    .preview.row = action_format_leader_row,
    .preview.confirm_hint = "y: move leaders",
    .verify = verify_pair,
    .outcome.state_label = "leaders",
    .outcome.done = format_moved,
    .outcome.failed = "Moving the leaders failed",
    PARTITION_REPLAY_OPS,
};
