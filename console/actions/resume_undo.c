/* Resumes or undoes a journaled action.
 *
 * The plan depends on the cluster's current state, not on the journaled results. A partition in the
 * source state is changed. A partition in the target state is skipped, and so is one in any other
 * state, because another client has changed it. */
#include <stdio.h>
#include <string.h>

#include "console/actions/action_ops.h"
#include "console/actions/journal_entry.h"

enum { MOVES = 1 << ACTION_PHASE_REPLICAS };

/* Permanent reasons to skip a row. They are compared by address. */
static const char was_left[] = "not changed by the original action";
static const char is_gone[] = "the partition was deleted";
static const char is_another[] = "the topic was deleted and recreated";
static const char is_theirs[] = "the replicas have changed since the action";

/* These actions cannot be resumed: the cluster's state does not show whether an offset or resource
 * change was applied, and an unclean election must never be repeated implicitly. */
static bool is_one_request(const struct action_record *r)
{
    return (r->phases & (1u << ACTION_PHASE_OBJECT | 1u << ACTION_PHASE_OFFSETS)) != 0 ||
           strcmp(r->kind, action_unclean.name) == 0;
}

enum err action_wish_replay(struct action_wish *w, struct action_record *record, bool back,
                            struct err_text *text)
{
    if (back && !record->reversible) {
        err_set(text, "action %s (%s) cannot be undone", record->id, record->title);
        return ERR_UNSUPPORTED;
    }
    if (back && record->undone_by[0] != '\0') {
        err_set(text, "action %s was already undone by %s", record->id,
                record_status_text(record->undone_by));
        return ERR_UNSUPPORTED;
    }
    /* Batched actions need no such check, because the cluster's state shows what was applied. */
    if (back && is_one_request(record) && strcmp(record->ending, RECORD_CHANGED_NOTHING) == 0) {
        err_set(text, "action %s (%s) changed nothing, so there is nothing to undo", record->id,
                record->title);
        return ERR_UNSUPPORTED;
    }
    *w = (struct action_wish){.id = ACTION_REPLAY, .partition = -1, .broker = record->broker};
    w->record = record;
    w->back = back;
    if (back && strcmp(record->kind, "config") == 0) {
        enum err e = action_wish_config_back(w, record, text);
        w->record = e == ERR_NONE ? record : NULL;
        w->back = true;
        return e;
    }
    if (!back && is_one_request(record)) {
        err_set(text,
                "action %s was a single request and cannot be resumed; check its result and rerun "
                "it if needed",
                record->id);
        return ERR_UNSUPPORTED;
    }
    if ((record->phases & MOVES) == 0 && record->group[0] != '\0') {
        w->id = ACTION_RESET;
        w->to = ACTION_TO_RECORD;
        snprintf(w->group, sizeof w->group, "%s", record->group);
    }
    return ERR_NONE;
}

/* A preferred election can only elect the first replica; otherwise the current leader stays. */
static int64_t leader_to_be(struct action_brokers order, int64_t wanted, int64_t now)
{
    return order.count > 0 && order.ids[0] == wanted ? wanted : now;
}

static bool in_sync(const struct model_partition *p, int64_t broker)
{
    const struct model_replica *r = model_find_replica(p, (int32_t)broker);
    return r != NULL && r->in_sync;
}

/* Returns the reason why the partition cannot be given replicas `order` and `leader`, or NULL. An
 * undo cancels the action's own ongoing reassignment instead of waiting for it. */
static const char *obstacle(const struct model_partition *p, const struct action_wish *wish,
                            const struct action_row *was, struct action_brokers source,
                            struct action_brokers order, int64_t leader)
{
    const struct action_record *record = wish->record;
    if (p == NULL) {
        return is_gone;
    }
    if (!uuid_equal(&p->topic->id, &was->topic_id)) {
        return is_another;
    }
    if ((record->phases & MOVES) != 0 && (order.count == 0 || source.count == 0)) {
        return "a cancelled reassignment cannot be restored";
    }
    if (model_is_moving(p) && !(wish->back && action_heads_for(p, source))) {
        return "a reassignment is in progress";
    }
    bool whose = (record->phases & MOVES) != 0
                     ? action_heads_for(p, source) || action_heads_for(p, order)
                     : leader == p->leader || leader == order.ids[0];
    if (!whose) {
        return is_theirs;
    }
    if (leader != p->leader && !in_sync(p, leader)) {
        return "the target leader is not in the ISR";
    }
    return NULL;
}

/* Returns true if `order` includes a broker that has no replica yet. */
static bool adds(const struct model_partition *p, struct action_brokers order)
{
    bool any = false;
    for (int i = 0; i < order.count; i++) {
        any = any || model_find_replica(p, order.ids[i]) == NULL;
    }
    return any;
}

static void add_row(struct action_plan *plan, const struct action_wish *wish, const struct model *m,
                    const struct action_row *was)
{
    const struct action_record *record = wish->record;
    const struct model_partition *p = model_find_partition(m, was->topic, was->partition);
    struct action_brokers source = wish->back ? was->to_replicas : was->replicas;
    struct action_brokers order = wish->back ? was->replicas : was->to_replicas;
    int64_t leader = p == NULL || p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader;
    bool elects = (record->phases >> ACTION_PHASE_LEADERS & 1) != 0;
    int64_t wanted = wish->back ? was->before : was->after;
    int64_t to = elects ? leader_to_be(order, wanted, leader) : leader;
    if ((record->phases & MOVES) == 0 && p != NULL && p->replica_count > 0) {
        order = action_replicas_of(plan, p); /* An election leaves the replicas unchanged. */
        to = wanted;
    }
    struct action_row *row = &plan->rows[plan->row_count++];
    *row = (struct action_row){
        .topic = was->topic,
        .topic_id = was->topic_id,
        .partition = was->partition,
        .before = leader,
        .after = to,
        .replicas = p == NULL ? source : action_replicas_to_be(plan, p),
        .to_replicas = order,
        .moving = p != NULL && model_is_moving(p),
        .note = obstacle(p, wish, was, source, order, to),
    };
    if (was->note != NULL) {
        row->note = was_left;
    } else if (row->note == NULL && !action_row_changes(plan, row)) {
        row->note = "already done";
        row->end = 1;
    }
    bool copied = row->note == NULL && adds(p, order);
    if (copied && leader == MODEL_NONE) {
        row->note = "the partition is offline";
    }
    plan->change_count += row->note == NULL;
    plan->copies = plan->copies || copied;
}

/* Returns true if every row is either already applied or permanently skipped. */
static bool stays_for_ever(const struct action_plan *plan)
{
    bool all = true;
    for (int i = 0; i < plan->row_count; i++) {
        const char *note = plan->rows[i].note;
        all = all && note != NULL &&
              (plan->rows[i].end == 1 || note == was_left || note == is_gone ||
               note == is_another || note == is_theirs);
    }
    return all;
}

static void judge(struct action_plan *plan, int there)
{
    int stay = plan->row_count - plan->change_count - there;
    text_add(action_add_object(plan, "partitions"), "%d: %d to change, %d already done, %d skipped",
             plan->row_count, plan->change_count, there, stay);
    plan->possible = plan->change_count > 0;
    plan->already = plan->change_count == 0 && stay == 0;
    plan->futile = !plan->already && stays_for_ever(plan);
    if (plan->already) {
        text_add(plan->verdict, "Nothing to do: all partitions already match the plan.");
    } else if (plan->change_count == 0) {
        text_add(plan->verdict, "Cannot change any partition; see the reasons above.");
    } else if (stay > 0) {
        text_add(plan->verdict, "%d partition%s will be skipped; see the reasons above.", stay,
                 action_plural(stay));
    }
}

static bool plan_replay(struct action_plan *plan, const struct action_wish *wish,
                        const struct model *m, const struct action_plan *said,
                        struct err_text *text)
{
    char safe[TEXT_MAX];
    const struct action_record *record = wish->record;
    (void)said;
    (void)text;
    text_add(plan->title, "%s: %s", wish->back ? "Undo" : "Resume", text_safe(record->title, safe));
    plan->phases = record->phases;
    plan->follows = true;
    text_add(action_add_object(plan, "written"), "%s, by %s%s%s", record->id,
             text_safe(record->user, safe),
             record->ending[0] == '\0' ? ", unfinished" : ", status: ",
             record_status_text(record->ending));
    plan->rows = arena_array(&plan->arena, (size_t)record->row_count + 1, sizeof *plan->rows);
    int there = 0;
    for (int i = 0; i < record->row_count; i++) {
        add_row(plan, wish, m, &record->rows[i]);
        there += plan->rows[i].note != NULL && plan->rows[i].end == 1;
    }
    plan->batch_rows = plan->copies ? ACTION_BATCH_COPIES : 0;
    judge(plan, there);
    return true;
}

static void done(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "%s: %d partition%s.", a->wish.back ? "Undone" : "Completed",
             action_tally(a).done, action_plural(action_tally(a).done));
}

static const char unknown_advice[] =
    "The batch may have started and will not be retried. Repeating the command is "
    "safe: completed partitions are skipped.";

static bool look(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int there = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        there += row->note == NULL && p != NULL && !model_is_moving(p) &&
                 action_heads_for(p, row->to_replicas) &&
                 (p->leader == row->after || row->before == row->after);
    }
    text_add(now, "%d of %d partition%s as planned", there, a->plan.change_count,
             action_plural(a->plan.change_count));
    return there == a->plan.change_count;
}

const struct action_kind action_replay = {
    .name = "replay",
    .reversible = true,
    .plan = plan_replay,
    .fresh = action_moves_fresh,
    .agree = "y: apply",
    .failed = "Request failed",
    .api = "AlterPartitionReassignments",
    .watch = "partitions",
    .row = action_format_leader_row,
    .done = done,
    .unknown = unknown_advice,
    .advice = action_move_advice,
    .look = look,
};
