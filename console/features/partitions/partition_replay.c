/* Resumes or undoes a change of partitions' replicas or leaders.
 *
 * The remaining work is derived from the cluster's current state, not from recorded responses. A
 * partition is changed only if it has an assignment that the change journal expects. If another
 * client has reassigned it, it is left out. */
#include "console/features/partitions/partition_replay.h"

#include "console/core/engine/broker_load.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/replica_dirs.h"
#include "console/core/engine/replica_loss.h"
#include "console/core/engine/selection.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/healing.h"
#include "console/features/partitions/kinds.h"

enum { MOVES = 1 << ACTION_PHASE_REPLICAS, REORDERS = 1 << ACTION_PHASE_ORDER };

/* Returns the assignment with which `leader` can be elected, or an empty one if `order` will do. */
static struct action_brokers interim_for(struct action_plan *plan, struct action_brokers order,
                                         int64_t leader)
{
    if (!action_brokers_contain(order, (int32_t)leader) || order.ids[0] == leader) {
        return (struct action_brokers){0};
    }
    return action_reordered(plan, order, (int32_t)leader, MODEL_NO_BROKER);
}

/* Returns the leader that the partition of `row` should end up with. An undo restores the old
 * leader if the change replaced it: by electing another, or by removing its replica. */
static int64_t target_leader(const struct action_spec *spec, const struct action_row *original,
                             const struct action_row *row)
{
    struct action_brokers set = original->to_replicas;
    bool elected = original->before != original->after;
    if (!spec->undo) {
        return elected ? original->after : row->before;
    }
    bool replaced = elected || !action_brokers_contain(set, (int32_t)original->before) ||
                    !action_brokers_contain(row->to_replicas, (int32_t)row->before);
    return replaced && model_known(original->before) ? original->before : row->before;
}

/* Returns true if the partition has the assignment from before, during or after the change. A
 * reassignment in progress must be that of the change itself. */
static bool has_expected_replicas(struct action_plan *plan, const struct change_entry *entry,
                                  const struct action_row *original,
                                  const struct model_partition *p)
{
    if ((entry->phases & MOVES) == 0) {
        return !model_is_reassigning(p);
    }
    bool interrupted = (entry->phases & REORDERS) != 0 && entry->status[0] == '\0' &&
                       original->before != original->after;
    return action_has_target_replicas(p, original->to_replicas) ||
           (interrupted && action_has_target_replicas(
                               p, interim_for(plan, original->to_replicas, original->after))) ||
           (!model_is_reassigning(p) && action_has_target_replicas(p, original->replicas));
}

/* Explains in `why` if the leader of `p` must not or cannot be changed as `row` says. */
static void check_leader(const struct action_spec *spec, const struct action_row *original,
                         const struct action_row *row, const struct model_partition *p,
                         char why[TEXT_MAX])
{
    const struct model_replica *target = model_find_replica(p, (int32_t)row->after);
    bool moves = (spec->entry->phases & MOVES) != 0;
    bool is_preferred = row->to_replicas.ids[0] == row->after;
    if (row->before == row->after) {
        return;
    }
    if (!action_brokers_contain(row->to_replicas, (int32_t)row->after) ||
        (!moves && !spec->undo && !is_preferred)) {
        text_add(why, "the replicas have changed since the original action");
    } else if (!is_preferred && action_brokers_equal(row->replicas, row->to_replicas) &&
               row->before != original->before && row->before != original->after) {
        text_add(why, "the leader has changed since the original action");
    } else if (target != NULL && !target->adding && !target->in_sync) {
        /* A new replica is in sync by the time that it is elected. */
        text_add(why, "the target leader is not in the ISR (broker %d)", (int)row->after);
    }
}

/* Plans one partition in `row`, or explains in `why` that it must be left out. */
static void plan_row(struct action_plan *plan, const struct action_spec *spec,
                     const struct action_row *original, const struct model_partition *p,
                     struct action_row *row, char why[TEXT_MAX])
{
    bool moves = (spec->entry->phases & MOVES) != 0;
    row->replicas = action_target_replicas(plan, p);
    row->to_replicas = !moves       ? row->replicas
                       : spec->undo ? original->replicas
                                    : original->to_replicas;
    row->cancel_first = model_is_reassigning(p);
    if (row->to_replicas.count == 0) {
        text_add(why, "a cancelled reassignment has no target; cancel it again if necessary");
    } else if (!has_expected_replicas(plan, spec->entry, original, p)) {
        text_add(why, "%s",
                 row->cancel_first ? "a reassignment is in progress, to "
                                   : "the replicas have changed since the original action, to ");
        action_brokers_list(why, row->replicas);
    } else if (spec->undo && !model_known(original->before) && model_known(original->after)) {
        text_add(why, "the partition had no leader before the original action");
    } else {
        row->after = target_leader(spec, original, row);
        check_leader(spec, original, row, p, why);
    }
    if (row->before != row->after) {
        row->interim = interim_for(plan, row->to_replicas, row->after);
    }
    /* A resumed action takes over its own reassignment. Requesting the same target again does not
     * restart the copy. */
    if (!spec->undo && row->cancel_first) {
        row->cancel_first = false;
        row->replicas = original->replicas;
    }
    if (why[0] == '\0' && !row->cancel_first && action_row_copies(row) > 0 &&
        !model_known(row->before)) {
        text_add(why, "the partition is offline");
    }
}

/* Returns true if the broker that the change made the preferred leader was elected only later, by
 * an operator or by automatic rebalancing. An undo then restores the replicas, but not the leader.
 */
static bool was_elected_since(const struct action_row *original, const struct action_row *row)
{
    return row->before == row->after && row->before != original->before &&
           row->before == original->to_replicas.ids[0] && row->before != row->to_replicas.ids[0];
}

static bool has_dirs(const struct change_entry *entry)
{
    return ARRAY_ANY(row, entry->rows, entry->row_count, row->dir_count > 0);
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    scope->parts |= 1u << MODEL_LOG_DIRS;
    scope->all_dir_contents = has_dirs(spec->entry);
    replica_loss_poll_topic(scope, spec->topic);
}

static void plan_dirs(struct action_plan *plan, bool undo, const struct model *m,
                      const struct action_row *original, struct action_row *row)
{
    FOR_EACH(move, original->dirs, original->dir_count) {
        struct err_text why;
        struct replica_location at = replica_dirs_locate(row, m, move->broker);
        const struct model_dir *now = at.future != NULL ? at.future_dir : at.dir;
        const char *path = undo ? move->from : move->to;
        if (path != NULL && move->from != NULL && now != NULL &&
            !str_equal(now->path, move->from) && !str_equal(now->path, move->to)) {
            action_leave_out(plan, row->topic, row->partition,
                             "its log directory, because broker %d has since moved it to %s",
                             (int)move->broker, now->path);
        } else if (!replica_dirs_add(plan, row, m, move->broker, path, &why)) {
            action_leave_out(plan, row->topic, row->partition, "its log directory, because %s",
                             why.text);
        }
    }
}

/* A plan from a file also lists the partitions that it leaves as they are. */
static bool is_change(const struct action_row *row)
{
    return row->before != row->after || row->dir_count > 0 ||
           !action_brokers_equal(row->replicas, row->to_replicas);
}

/* Returns true if the drain in `spec`, or the new order after a cancelled move, explains how `p`
 * differs from the assignment `before`. */
static bool has_replaced_only(const struct model_partition *p, struct action_brokers before,
                              const struct action_spec *spec)
{
    return p->replica_count == before.count &&
           ARRAY_ALL(id, before.ids, before.count,
                     selection_has_broker(spec, *id) || model_find_replica(p, *id) != NULL);
}

static void add_row(struct action_plan *plan, const struct action_spec *spec, const struct model *m,
                    const struct action_row *original)
{
    char why[TEXT_MAX] = "";
    const struct model_partition *p = model_find_partition(m, original->topic, original->partition);
    if (p == NULL || !uuid_equal(&p->topic->id, &original->topic_id)) {
        action_leave_out(plan, original->topic, original->partition, "%s",
                         p == NULL ? "the partition was deleted"
                                   : "the topic was deleted and recreated");
        return;
    }
    struct action_row *row = action_add_partition(plan, p);
    struct action_row actual = *original;
    if (spec->entry->is_forecast && has_replaced_only(p, original->replicas, spec)) {
        actual.to_replicas = action_replicas_of(plan, p);
        actual.after = actual.before;
        original = &actual;
    }
    plan_row(plan, spec, original, p, row, why);
    if (why[0] != '\0') {
        plan->row_count--;
        action_leave_out(plan, original->topic, original->partition, "%s", why);
        return;
    }
    broker_load_size_row(row, m, p);
    plan_dirs(plan, spec->undo, m, original, row);
    if (spec->undo && original->to_replicas.count > 0 && was_elected_since(original, row)) {
        action_leave_out(plan, original->topic, original->partition,
                         "its leader, because broker %d has been elected since", (int)row->before);
    }
    if (!action_row_changes(plan, row)) {
        row->skip_reason = "already done";
    } else {
        plan->listed[plan->listed_count++] = plan->row_count - 1;
        plan->change_count++;
        plan->copies_data |= model_is_reassigning(p) || action_row_copies(row) > 0;
    }
}

static void validate(struct action_plan *plan, int total)
{
    int reordered = ARRAY_SUM(int, row, plan->rows, plan->row_count, row->interim.count > 0);
    PLAN_DETAIL(plan, "partitions", "%d in total: %d to change, %d already done, %d left out",
                total, plan->change_count, plan->row_count - plan->change_count,
                plan->omission_count);
    plan->possible = plan->change_count > 0;
    if (!plan->possible) {
        PLAN_NOTHING_TO_DO(plan, "all partitions already match the plan.");
    } else if (reordered > 0) {
        text_add(plan->notice,
                 "%d partition%s will not be led by the preferred replica. Automatic leader "
                 "rebalancing, if enabled, changes that later.",
                 reordered, text_plural(reordered));
    }
}

static bool is_under_way(const struct model_goal *g)
{
    return g != NULL && g->requested && g->state != HEALING_GOAL_DONE;
}

static void undo_intent(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m)
{
    const struct change_entry *entry = spec->entry;
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    const struct model_goal *g = NULL;
    for (int i = 0; i < brokers.count && !is_under_way(g); i++) {
        const struct model_goal *own = model_find_goal(m, entry->healing.trigger, brokers.ids[i]);
        g = own != NULL ? own : g;
    }
    if (is_under_way(g)) {
        plan->possible = plan->already_applied = false;
        text_format(
            plan->notice,
            "Cannot undo a change that the cluster is working on. Cancel it first: %s",
            model_goal_command("barnabas healing cancel", g->trigger, g->broker, TEXT_BUFFER));
    } else if (g != NULL && g->trigger == HEALING_DRAIN) {
        intent_add_request(
            plan, (struct action_healing){HEALING_CANCEL, g->trigger, .broker = spec->broker});
        PLAN_DETAIL(plan, "healing", "the broker%s may receive replicas again",
                    text_plural(brokers.count));
    } else if (entry->is_forecast && entry->healing.trigger != HEALING_DRAIN) {
        action_leave_out(
            plan, "other partitions", -1,
            "the change was not followed to its end, so moves outside its preview are unknown");
    }
}

/* Repeats or reverses what the change has stored in the cluster. */
static void replay_healing(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m)
{
    const struct change_entry *entry = spec->entry;
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    const int32_t *down =
        ARRAY_FIND(id, brokers.ids, brokers.count, !model_broker_is_alive(m, *id));
    enum healing_operation operation = entry->healing.operation;
    bool marks = (operation == HEALING_BEGIN_MAINTENANCE) != spec->undo;
    if (operation == HEALING_START) {
        undo_intent(plan, spec, m);
    } else if (operation == HEALING_CANCEL || !selection_check_brokers(spec, m, NULL)) {
        return;
    } else if (marks || down == NULL) {
        intent_set_maintenance(plan, m, spec, marks);
    } else if (model_is_in_maintenance(m, *down)) {
        action_leave_out(plan, "maintenance mark", -1, "broker %d is down", (int)*down);
    }
}

bool partition_replay_plan(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, UNUSED struct err_text *text)
{
    const struct change_entry *entry = spec->entry;
    text_add(plan->title, "%s", TEXT_SAFE(entry->title));
    const struct model_part *moves = &m->parts[MODEL_REASSIGNMENTS];
    if (moves->state == MODEL_UNREAD && moves->error == NULL) {
        PLAN_WAIT(plan, "Waiting for the reassignments in progress.");
        return true;
    }
    if (intent_awaits_controller(plan, m) || (has_dirs(entry) && replica_dirs_await(plan, m))) {
        return true;
    }
    /* Only a reassignment file has this phase. */
    unsigned dirs_phase = entry->phases & 1u << ACTION_PHASE_DIRS;
    plan->exact_replicas = dirs_phase != 0;
    plan->phases = dirs_phase | MOVES | 1u << ACTION_PHASE_LEADERS | REORDERS;
    plan->needs_verification = true;
    if (!entry->is_remote) { /* The engine names the author of a remote one. */
        PLAN_DETAIL(
            plan, "action", "%s, by %s%s%s", entry->id, TEXT_SAFE(entry->author),
            entry->status[0] == '\0' ? ", unfinished" : ", status: ", TEXT_SAFE(entry->status));
    }
    int total = 0;
    plan->listed = arena_array(&plan->arena, (size_t)entry->row_count + 1, sizeof *plan->listed);
    plan->rows = arena_array(&plan->arena, (size_t)entry->row_count + 1, sizeof *plan->rows);
    for (int i = 0; i < entry->row_count; i++) {
        if (entry->is_forecast ||
            (entry->rows[i].skip_reason == NULL && is_change(&entry->rows[i]))) {
            add_row(plan, spec, m, &entry->rows[i]);
            total++;
        }
    }
    plan->batch_rows = plan->copies_data ? ACTION_BATCH_COPIES : 0;
    validate(plan, total);
    if (entry->has_healing) {
        replay_healing(plan, spec, m);
    }
    if (plan->copies_data) {
        broker_load_project(plan, m);
    } else if (!plan->possible && m->counted[MODEL_REASON_THROTTLED] > 0) {
        text_add(plan->notice,
                 " Some replicas are still throttled; see `barnabas cluster throttle off`.");
    }
    return true;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "%s: %d partition%s.", a->spec.undo ? "Undone" : "Completed",
             action_progress(a).done, text_plural(action_progress(a).done));
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        matching += row->skip_reason == NULL && p != NULL && !model_is_reassigning(p) &&
                    action_has_target_replicas(p, row->to_replicas) &&
                    (p->leader == row->after || row->before == row->after);
    }
    text_add(now, "%s%d of %d partition%s the plan.",
             matching == a->plan.change_count ? "Verified: " : "", matching, a->plan.change_count,
             a->plan.change_count == 1 ? " matches" : "s match");
    return matching == a->plan.change_count;
}

const struct action_ops action_partition_replay = {
    .name = "replay",
    .sharing = SHARES_PLAN,
    .reads.poll_scope = poll_scope,
    .plan = partition_replay_plan,
    .preview.row = action_format_leader_row,
    .verify = verify,
    .outcome.state_label = "partitions",
    .outcome.done = format_success,
    .replay.checks_topic_ids = true,
    PARTITION_REPLAY_OPS,
};

enum err partition_replay_begin(struct action_spec *spec, UNUSED struct err_text *text)
{
    if (!spec->undo && spec->entry->has_healing &&
        spec->entry->healing.operation == HEALING_START) {
        /* To continue an intent is to repeat its command, which attaches to the controller's work.
         */
        return ERR_NONE;
    }
    action_spec_set_kind(spec, &action_partition_replay);
    return ERR_NONE;
}
