/* Happy path: the controller accepts the request, and each poll shows fewer partitions that are
 * left to move. The plan's rows are a forecast until they are done.
 *
 * Failure modes: a partition cannot move now, no partition moves for ACTION_VERIFY_TIMEOUT_MS, or
 * another operator reverses the mark. The action then ends without success. The controller needs
 * no console, and moves the remaining partitions when it can. */
#include "console/features/brokers/evacuation.h"

#include "console/core/engine/change_entry.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/selection.h"
#include "console/core/engine/undo.h"
#include "console/core/prediction/leader_choice.h"
#include "console/core/snapshot/healing.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/partitions.h"

static enum healing_operation operation_of(const struct action_spec *spec)
{
    return *(const enum healing_operation *)spec->data;
}

static bool is_return(const struct action_spec *spec)
{
    return operation_of(spec) == HEALING_RETURN_LEADERS;
}

static bool needs_move(const struct action_spec *spec, const struct model_partition *p)
{
    return is_return(spec) ? p->replica_count > 0 && p->leader != p->replicas[0].broker &&
                                 selection_has_broker(spec, p->replicas[0].broker)
                           : selection_has_broker(spec, p->leader);
}

/* The partition's next leader, or the reason why it keeps its current one. */
struct outlook {
    int32_t leader;
    const char *obstacle;
};

/* A replica that is catching up is worth waiting for. */
static struct outlook predict_return(const struct model *m, const struct model_partition *p)
{
    struct leader_candidate facts = leader_choice_facts(m, p, p->replicas);
    return (struct outlook){p->replicas[0].broker,
                            !model_broker_is_alive(m, p->replicas[0].broker) ? "the broker is down"
                            : p->leader == MODEL_NO_BROKER ? "the partition is offline"
                            : p->replicas[0].offline || facts.has_failing_disk
                                ? "the broker's disk is full, hung or offline"
                            : facts.has_broken_link ? "a follower cannot reach the broker"
                                                    : NULL};
}

/* The controller counts a broker as slow in all partitions of a leader that has reported it. */
static enum leader_rank rank_follower(const struct action_spec *spec, const struct model *m,
                                      const struct model_partition *p,
                                      const struct model_replica *r)
{
    const struct model_healing *h = model_healing_of(m);
    struct leader_candidate facts = leader_choice_facts(m, p, r);
    facts.is_eligible &= r->broker != p->leader;
    facts.is_evacuated |= selection_has_broker(spec, r->broker);
    facts.is_lagging |= ARRAY_ANY(id, h->slow_followers, h->slow_follower_count, *id == r->broker);
    return leader_rank_of(facts);
}

/* `inherited_counts` is in the order of m->brokers. */
static struct outlook predict_handoff(const struct action_spec *spec, const struct model *m,
                                      const struct model_partition *p, int64_t *inherited_counts)
{
    AUTO_FREE struct leader_successor *successors =
        mem_array((size_t)p->replica_count + 1, sizeof *successors);
    enum leader_rank best = LEADER_INELIGIBLE;
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        const struct model_broker *b = model_find_broker(m, r->broker);
        successors[i] = (struct leader_successor){rank_follower(spec, m, p, r), i == 0,
                                                  r->removing,
                                                  b != NULL ? inherited_counts[b - m->brokers] : 0};
        best = MIN(best, successors[i].rank);
    }
    int index = leader_rank_choose_successor(successors, p->replica_count);
    if (index < 0) {
        return (struct outlook){
            .obstacle = p->replica_count == 1       ? "the replication factor is 1"
                        : best == LEADER_INELIGIBLE ? "no other replica is in sync"
                        : best == LEADER_EVACUATED  ? "the other in-sync replicas are evacuated too"
                                                    : "no other in-sync replica is healthy"};
    }
    inherited_counts[model_find_broker(m, p->replicas[index].broker) - m->brokers]++;
    return (struct outlook){p->replicas[index].broker, NULL};
}

static struct outlook predict(const struct action_spec *spec, const struct model *m,
                              const struct model_partition *p, int64_t *inherited_counts)
{
    return is_return(spec) ? predict_return(m, p) : predict_handoff(spec, m, p, inherited_counts);
}

static void add_rows(struct action_plan *plan, const struct action_spec *spec,
                     const struct model *m)
{
    AUTO_FREE int64_t *counts = mem_array((size_t)m->broker_count, sizeof *counts);
    action_reserve_rows(plan, m);
    FOR_EACH_PARTITION(p, m) {
        if (!needs_move(spec, p)) {
            continue;
        }
        struct outlook next = predict(spec, m, p, counts);
        if (next.obstacle == NULL) {
            action_add_partition(plan, p)->after = next.leader;
            plan->change_count++;
        } else if (spec->entry != NULL) {
            /* The skipped rows of an undo or a continuation would count as already done. */
            action_leave_out(plan, p->topic->name, p->partition, "%s", next.obstacle);
        } else {
            action_add_partition(plan, p)->skip_reason = next.obstacle;
        }
    }
}

static bool has_own_mark(const struct action_spec *spec, const struct model *m, int32_t broker)
{
    bool is_in_maintenance = model_is_in_maintenance(m, broker);
    bool is_evacuated = model_is_evacuated(m, broker);
    return is_return(spec)
               ? !is_in_maintenance && !is_evacuated
               : is_evacuated && (is_in_maintenance || operation_of(spec) != HEALING_EVACUATE);
}

static bool has_wanted_mark(const struct action_spec *spec, const struct model *m)
{
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    return ARRAY_ALL(id, brokers.ids, brokers.count, has_own_mark(spec, m, *id));
}

static void describe_mark(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m)
{
    int id = (int)spec->broker;
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    const char *names = selection_describe_brokers(spec, TEXT_BUFFER);
    if (has_wanted_mark(spec, m)) {
        return;
    }
    if (is_return(spec) && brokers.count > 1) {
        bool is_down = ARRAY_ANY(b, brokers.ids, brokers.count, !model_broker_is_alive(m, *b));
        PLAN_DETAIL(plan, "mark", "ends the evacuation of %s%s", names,
                    is_down ? "; a broker that is down may be rebuilt" : "");
    } else if (is_return(spec)) {
        bool may_rebuild = model_is_in_maintenance(m, id) && !model_broker_is_alive(m, id);
        PLAN_DETAIL(plan, "mark", "ends the %s of broker %d%s",
                    model_is_in_maintenance(m, id) ? "maintenance" : "evacuation", id,
                    may_rebuild ? "; it is down, so it may be rebuilt" : "");
    } else if (model_is_in_maintenance(m, id)) {
        PLAN_DETAIL(plan, "mark", "broker %d stays in maintenance, and hands its leaders off", id);
    } else if (operation_of(spec) == HEALING_EVACUATE) {
        PLAN_DETAIL(plan, "mark", "marks %s as in maintenance: elected last, and not rebuilt",
                    names);
    } else {
        PLAN_DETAIL(plan, "mark", "broker %d is elected last, but still rebuilt if it fails", id);
    }
}

void evacuation_limit_undo(struct action_plan *plan, const struct model *m,
                           struct action_healing request)
{
    if (request.operation == HEALING_RETURN_LEADERS ||
        request.operation == HEALING_END_MAINTENANCE) {
        if (model_evacuation_of(m, request.broker) != EVACUATION_MAINTENANCE) {
            plan->irreversible = "evacuate the broker again instead";
        }
    } else if (model_is_in_maintenance(m, request.broker) ||
               model_is_evacuated(m, request.broker)) {
        plan->irreversible = "the broker had a mark before; `broker return-leaders` ends both";
    }
}

void evacuation_describe_brokers(struct action_plan *plan, const struct action_spec *spec,
                                 const struct model *m, const char *label)
{
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    char *line = action_add_detail(plan, label);
    FOR_EACH(id, brokers.ids, brokers.count) {
        char *one = TEXT_FORMAT("%s", "");
        action_broker_text(m, *id, one);
        text_add(line, "%s%s", id == brokers.ids ? "" : ", ", one);
    }
}

int64_t evacuation_count_leaders(const struct action_spec *spec, const struct model *m,
                                 char now[TEXT_MAX])
{
    int64_t leads = ARRAY_SUM(int64_t, b, m->brokers, m->broker_count,
                              selection_has_broker(spec, b->id) ? b->leaders : 0);
    text_add(now, "%s lead%s %" PRId64 " partition%s",
             selection_describe_brokers(spec, TEXT_BUFFER),
             selection_has_several_brokers(spec) ? "" : "s", leads, text_plural(leads));
    return leads;
}

static bool plan_evacuation(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m, struct err_text *text)
{
    struct action_healing request = {operation_of(spec), .broker = spec->broker};
    text_add(plan->title, "%s", intent_request_text(&request, spec, TEXT_BUFFER));
    if (!selection_check_brokers(spec, m, text)) {
        return false;
    }
    if (intent_awaits_controller(plan, m)) {
        return true;
    }
    plan->phases = 1u << ACTION_PHASE_LEADERS;
    plan->needs_verification = plan->volatile_rows = true;
    add_rows(plan, spec, m);
    int skipped = plan->row_count - plan->change_count;
    evacuation_describe_brokers(plan, spec, m, is_return(spec) ? "to" : "from");
    if (!is_return(spec)) {
        action_describe_new_leaders(plan, m);
    }
    PLAN_DETAIL(plan, "partitions", "%d to change leader, %d skipped; no replica is changed",
                plan->change_count, skipped + plan->omission_count);
    describe_mark(plan, spec, m);
    if (!has_wanted_mark(spec, m) || plan->change_count > 0) {
        intent_add_request(plan, request);
    } else if (skipped == 0) {
        PLAN_NOTHING_TO_DO(plan, "%s broker is %s.",
                           selection_has_several_brokers(spec) ? "each" : "the",
                           is_return(spec) ? "not evacuated, and leads all its preferred partitions"
                                           : "evacuated, and leads no partition");
    }
    if (skipped > 0) {
        text_add(plan->notice, "%d partition%s cannot move now; see the reasons above.", skipped,
                 text_plural(skipped));
    }
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    /* A continuation finds its own mark. */
    FOR_EACH(id, brokers.ids, spec->entry == NULL || spec->undo ? brokers.count : 0) {
        request.broker = *id;
        evacuation_limit_undo(plan, m, request);
    }
    action_warn_hidden_topics(plan, m);
    return true;
}

static const struct model_partition *partition_of(const struct action_row *row,
                                                  const struct model *m)
{
    return model_find_partition(m, row->topic, row->partition);
}

/* Returns true if another row is done. */
static bool mark_moved_rows(struct action *a, const struct model *m)
{
    bool has_progress = false;
    FOR_EACH_MUTABLE(row, a->plan.rows, a->plan.row_count) {
        const struct model_partition *p = partition_of(row, m);
        if (row->skip_reason == NULL && row->state == ACTION_ROW_PENDING && p != NULL &&
            !needs_move(&a->spec, p) && p->leader != MODEL_NO_BROKER) {
            row->state = ACTION_ROW_DONE;
            row->after = p->leader != row->before ? p->leader : row->after;
            has_progress = true;
        }
    }
    return has_progress;
}

/* The partitions that have yet to move, including those created since the preview. */
struct remainder {
    int blocked_count;
    const struct model_partition *movable; /* One that can move now, or NULL. */
};

static struct remainder find_remainder(const struct action_spec *spec, const struct model *m)
{
    AUTO_FREE int64_t *counts = mem_array((size_t)m->broker_count + 1, sizeof *counts);
    struct remainder left = {0};
    FOR_EACH_PARTITION(p, m) {
        if (needs_move(spec, p) && predict(spec, m, p, counts).obstacle == NULL) {
            left.movable = p;
        } else {
            left.blocked_count += needs_move(spec, p);
        }
    }
    return left;
}

/* Reports the partitions whose obstacle the preview did not show. */
static void leave_out_blocked(struct action *a, const struct model *m, int blocked_count)
{
    AUTO_FREE int64_t *counts = mem_array((size_t)m->broker_count + 1, sizeof *counts);
    FOR_EACH_MUTABLE(row, a->plan.rows, a->plan.row_count) {
        const struct model_partition *p = partition_of(row, m);
        if (row->skip_reason == NULL && row->state == ACTION_ROW_PENDING && p != NULL) {
            row->state = ACTION_ROW_FAILED;
            action_leave_out(&a->plan, row->topic, row->partition, "%s",
                             needs_move(&a->spec, p) ? predict(&a->spec, m, p, counts).obstacle
                                                     : "the partition is offline");
        }
    }
    if (blocked_count > action_left_out_count(a)) {
        action_leave_out(&a->plan, "other partitions", -1,
                         "they are not in the preview, and cannot move; repeat the command to "
                         "list them");
    }
}

static enum batch_step advance(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    a->batch.to = a->plan.row_count; /* No row needs a request. */
    if (mark_moved_rows(a, m)) {
        a->progress_ms = m->taken_ms;
    }
    if (!has_wanted_mark(&a->spec, m)) {
        text_add(why, "another request has changed the mark of %s",
                 selection_describe_brokers(&a->spec, TEXT_BUFFER));
        return BATCH_STEP_STOP;
    }
    struct remainder left = find_remainder(&a->spec, m);
    if (left.movable == NULL) {
        leave_out_blocked(a, m, left.blocked_count);
        return BATCH_STEP_END;
    }
    if (!action_is_stalled(a, m)) {
        return BATCH_STEP_WAIT;
    }
    bool lags = is_return(&a->spec) && !left.movable->replicas[0].in_sync;
    text_add(why, "no leader has moved for %d s; %s %s-%d. The controller keeps trying",
             ACTION_VERIFY_TIMEOUT_MS / 1000,
             lags ? "the broker is not in the ISR of"
                  : "the controller's log explains the delay of",
             TEXT_SAFE(left.movable->topic->name), (int)left.movable->partition);
    batch_mark_rows(a, ACTION_ROW_FAILED);
    return BATCH_STEP_STOP;
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_broker *b = model_find_broker(m, a->spec.broker);
    int64_t leads = evacuation_count_leaders(&a->spec, m, now);
    struct remainder left = find_remainder(&a->spec, m);
    if (left.blocked_count > 0) {
        text_add(now, "; the controller moves %s as soon as it can",
                 is_return(&a->spec)       ? "the others back"
                 : left.blocked_count == 1 ? "it"
                                           : "them");
    } else if (is_return(&a->spec) && left.movable == NULL && leads == 0 && b != NULL &&
               b->replicas > 0) {
        /* For example, an earlier evacuation on another machine has reordered the replicas. */
        text_add(now,
                 "; it is no partition's preferred replica, so run `barnabas broker "
                 "return-leaders %d` again to give it an even share",
                 (int)b->id);
    }
    return has_wanted_mark(&a->spec, m) && left.movable == NULL;
}

void evacuation_format_success(const struct action *a, char headline[TEXT_MAX])
{
    int done = action_progress(a).done;
    text_add(headline,
             "Evacuated: %d partition%s. When %s %s back, run: barnabas broker return-leaders %s",
             done, text_plural(done), selection_describe_brokers(&a->spec, TEXT_BUFFER),
             selection_has_several_brokers(&a->spec) ? "are" : "is",
             selection_spell_brokers(&a->spec, TEXT_BUFFER));
}

static void format_returned(const struct action *a, char headline[TEXT_MAX])
{
    int done = action_progress(a).done;
    text_add(headline, "%s: %d partition%s.", a->spec.undo ? "Undone" : "Restored", done,
             text_plural(done));
}

/* Kafka's tools cannot move a leader without reordering replicas. */
static void omit_kafka_command(UNUSED const struct action *a, UNUSED struct bytes *out)
{
}

/* hand_off shares its name with the kind that reorders replicas, so that a rolling restart can
 * undo the evacuations of both methods. */
#define EVACUATION_OPS                                                                             \
    .data_size = sizeof(enum healing_operation), .reads.needs.broken_links = true,                 \
    .plan = plan_evacuation, .preview.row = action_format_leader_row, .advance = advance,          \
    .verify = verify, .outcome.state_label = "leaders",                                            \
    .outcome.unknown = "The request may have succeeded. Repeating the command is safe.",           \
    .replay.undo = evacuation_replay, .replay.resume = evacuation_replay,                          \
    .replay.checks_topic_ids = true

static const struct action_ops hand_off = {
    .name = "evacuate",
    .preview.kafka_command = omit_kafka_command,
    .preview.confirm_hint = "y: evacuate",
    .outcome.done = evacuation_format_success,
    .outcome.failed = "Evacuation failed",
    EVACUATION_OPS,
    .rights.on_cluster = ACL_ALTER,
};

const struct action_ops action_return_leaders = {
    .name = "return-leaders",
    .sharing = SHARES_PLAN,
    .preview.confirm_hint = "y: return leaders",
    .outcome.done = format_returned,
    .outcome.failed = "Returning the leaders failed",
    EVACUATION_OPS,
    .rights.on_cluster = ACL_ALTER,
};

bool evacuation_is_possible(const struct action_spec *spec, const struct model *m)
{
    return model_healing_of(m)->has_evacuations && !spec->copy.skips_handover &&
           !spec->copy.is_exact;
}

void evacuation_select(struct action_spec *spec, enum healing_operation operation)
{
    enum healing_operation *data = action_spec_set_kind(
        spec, operation == HEALING_RETURN_LEADERS ? &action_return_leaders : &hand_off);
    *data = operation;
}

enum err evacuation_replay(struct action_spec *spec, struct err_text *text)
{
    enum healing_operation operation = spec->entry->healing.operation;
    if (!spec->entry->has_healing || operation < HEALING_EVACUATE ||
        operation >= HEALING_OPERATION_COUNT) {
        return partition_replay_begin(spec, text);
    }
    enum healing_operation opposite =
        operation == HEALING_RETURN_LEADERS ? HEALING_EVACUATE : HEALING_RETURN_LEADERS;
    evacuation_select(spec, spec->undo ? opposite : operation);
    return ERR_NONE;
}
