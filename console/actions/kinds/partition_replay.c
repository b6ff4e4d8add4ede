/* Resumes or undoes an action that was recorded in the action journal.
 *
 * The remaining work is derived from the cluster's current state, not from recorded responses. A
 * partition is changed only if it still has the expected starting assignment. It is skipped if it
 * already has the desired assignment, or if another client has reassigned it. */
#include "console/actions/kinds/partition_replay.h"

#include "console/actions/engine/broker_load.h"
#include "console/actions/kinds/placement.h"

enum { MOVES = 1 << ACTION_PHASE_REPLICAS };

static const char skip_unchanged[] = "not changed by the original action";
static const char skip_done[] = "already done";
static const char skip_deleted[] = "the partition was deleted";
static const char skip_recreated[] = "the topic was deleted and recreated";
static const char skip_modified[] = "the replicas have changed since the original action";

/* Returns the leader that the partition will end up with. A preferred election can elect only the
 * first replica, so this is `wanted` if it is first in the replica list `order`. Otherwise it is
 * the current leader, `now`. */
static int64_t target_leader(struct action_brokers order, int64_t wanted, int64_t now)
{
    return order.count > 0 && order.ids[0] == wanted ? wanted : now;
}

static bool in_sync(const struct model_partition *p, int64_t broker)
{
    const struct model_replica *r = model_find_replica(p, (int32_t)broker);
    return r != NULL && r->in_sync;
}

/* Checks whether partition `p` can be moved from replica list `source` to replica list `order` with
 * the given leader. Returns NULL if so, otherwise the reason. An ongoing reassignment prevents the
 * move, unless it is the very reassignment that is being resumed or undone. */
static const char *blocker(const struct model_partition *p, const struct action_spec *spec,
                           const struct action_row *original, struct action_brokers source,
                           struct action_brokers order, int64_t leader)
{
    const struct journal_entry *entry = spec->entry;
    if (p == NULL) {
        return skip_deleted;
    }
    if (!uuid_equal(&p->topic->id, &original->topic_id)) {
        return skip_recreated;
    }
    if ((entry->phases & MOVES) != 0 && (order.count == 0 || source.count == 0)) {
        return "cancelling a reassignment cannot be undone";
    }
    if (model_is_reassigning(p) && !action_has_target_replicas(p, original->to_replicas)) {
        return "a reassignment is in progress";
    }
    bool expected = (entry->phases & MOVES) != 0 ? action_has_target_replicas(p, source) ||
                                                       action_has_target_replicas(p, order)
                                                 : leader == p->leader || leader == order.ids[0];
    if (!expected) {
        return skip_modified;
    }
    /* A new replica is in sync by the time that it is elected. */
    const struct model_replica *target = model_find_replica(p, (int32_t)leader);
    bool is_new = target == NULL ? action_brokers_contain(order, (int32_t)leader) : target->adding;
    if (leader != p->leader && !is_new && !in_sync(p, leader)) {
        return "the target leader is not in the ISR";
    }
    return NULL;
}

/* Returns true if replica list `order` includes a broker that has no replica of `p` yet. */
static bool adds_replica(const struct model_partition *p, struct action_brokers order)
{
    bool any = false;
    for (int i = 0; i < order.count; i++) {
        any = any || model_find_replica(p, order.ids[i]) == NULL;
    }
    return any;
}

static void add_row(struct action_plan *plan, const struct action_spec *spec, const struct model *m,
                    const struct action_row *original)
{
    const struct journal_entry *entry = spec->entry;
    const struct model_partition *p = model_find_partition(m, original->topic, original->partition);
    struct action_brokers source = spec->undo ? original->to_replicas : original->replicas;
    struct action_brokers order = spec->undo ? original->replicas : original->to_replicas;
    int64_t leader = p == NULL || p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader;
    bool elects = (entry->phases >> ACTION_PHASE_LEADERS & 1) != 0;
    int64_t wanted = spec->undo ? original->before : original->after;
    int64_t to = elects ? target_leader(order, wanted, leader) : leader;
    if ((entry->phases & MOVES) == 0 && p != NULL && p->replica_count > 0) {
        /* The original action was only a leader election, so keep the current replicas. */
        order = action_replicas_of(plan, p);
        to = wanted;
    }
    struct action_row *row = &plan->rows[plan->row_count++];
    *row = (struct action_row){
        .topic = original->topic,
        .topic_id = original->topic_id,
        .partition = original->partition,
        .before = leader,
        .after = to,
        .replicas = p == NULL ? source : action_target_replicas(plan, p),
        .to_replicas = order,
        .cancel_first = p != NULL && model_is_reassigning(p),
        .skip_reason = blocker(p, spec, original, source, order, to),
    };
    row->size_bytes = p == NULL ? MODEL_UNKNOWN : broker_load_partition_bytes(p);
    /* A resumed action takes over its own reassignment. Requesting the same target again does not
     * restart the copy. */
    bool continues = !spec->undo && row->cancel_first && row->skip_reason == NULL;
    if (continues) {
        row->cancel_first = false;
        row->replicas = source;
    }
    if (original->skip_reason != NULL) {
        row->skip_reason = skip_unchanged;
    } else if (row->skip_reason == NULL && !action_row_changes(plan, row)) {
        row->skip_reason = skip_done;
    }
    bool copied =
        row->skip_reason == NULL && (row->cancel_first || continues || adds_replica(p, order));
    if (copied && !row->cancel_first && leader == MODEL_NONE) {
        row->skip_reason = "the partition is offline";
    }
    plan->change_count += row->skip_reason == NULL;
    plan->copies_data = plan->copies_data || copied;
}

static void validate(struct action_plan *plan, int matching)
{
    int skipped = plan->row_count - plan->change_count - matching;
    text_add(action_add_detail(plan, "partitions"),
             "%d in total: %d to change, %d already done, %d skipped", plan->row_count,
             plan->change_count, matching, skipped);
    plan->possible = plan->change_count > 0;
    plan->already_applied = plan->change_count == 0 && skipped == 0;
    if (plan->already_applied) {
        text_add(plan->notice, "Nothing to do: all partitions already match the plan.");
    } else if (plan->change_count == 0) {
        text_add(plan->notice, "Cannot change any partition; see the reasons above.");
    } else if (skipped > 0) {
        text_add(plan->notice, "%d partition%s will be skipped; see the reasons above.", skipped,
                 action_plural(skipped));
    }
}

static bool plan_replay(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, const struct action_plan *previewed,
                        struct err_text *text)
{
    char safe[TEXT_MAX];
    const struct journal_entry *entry = spec->entry;
    (void)previewed;
    (void)text;
    text_add(plan->title, "%s", text_sanitize(entry->title, safe));
    const struct model_part *moves = &m->parts[MODEL_REASSIGNMENTS];
    if (moves->state == MODEL_UNREAD && moves->error == NULL) {
        plan->pending = true;
        text_add(plan->notice, "Waiting for the reassignments in progress.");
        return true;
    }
    plan->phases = entry->phases;
    plan->needs_verification = true;
    text_add(action_add_detail(plan, "action"), "%s, by %s%s%s", entry->id,
             text_sanitize(entry->user, safe),
             entry->status[0] == '\0' ? ", unfinished" : ", status: ", entry->status);
    plan->rows = arena_array(&plan->arena, (size_t)entry->row_count + 1, sizeof *plan->rows);
    int matching = 0;
    for (int i = 0; i < entry->row_count; i++) {
        add_row(plan, spec, m, &entry->rows[i]);
        matching += plan->rows[i].skip_reason == skip_done;
    }
    plan->batch_rows = plan->copies_data ? ACTION_BATCH_COPIES : 0;
    validate(plan, matching);
    if (plan->copies_data) {
        broker_load_project(plan, m);
    } else if (!plan->possible && m->counted[MODEL_REASON_THROTTLED] > 0) {
        text_add(plan->notice, " Some replicas are still throttled; see `cluster throttle off`.");
    }
    return true;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "%s: %d partition%s.", a->spec.undo ? "Undone" : "Completed",
             action_progress(a).done, action_plural(action_progress(a).done));
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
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

static const struct action_ops replay = {
    .name = "replay",
    .poll_scope = action_poll_replica_sizes,
    .plan = plan_replay,
    .row = action_format_leader_row,
    .verify = verify,
    .state_label = "partitions",
    .done = format_success,
    .failed = "Request failed",
    .checks_topic_ids = true,
    PARTITION_REPLAY_OPS,
};
ACTION_REGISTER(replay);

enum err partition_replay_begin(struct action_spec *spec, struct err_text *text)
{
    (void)text;
    action_spec_set_kind(spec, &replay);
    return ERR_NONE;
}
