/* Plans bulk reassignments: drain a broker, spread replicas onto a new broker, balance bytes or
 * leaders, and change a topic's replication factor.
 *
 * placement.c chooses the assignments. This file turns them into a plan and validates it. */
#include <stdlib.h>
#include <string.h>

#include "console/actions/engine/action_ops.h"
#include "console/actions/engine/broker_load.h"
#include "console/actions/kinds/placement.h"
#include "console/model/dir_contents.h"

enum err action_spec_rebalance(struct action_spec *spec, const char *const words[], int count,
                               struct err_text *text)
{
    char *end = NULL;
    long long id = count == 2 ? strtoll(words[1], &end, 10) : -1;
    bool number =
        count == 2 && words[1][0] >= '0' && words[1][0] <= '9' && *end == '\0' && id <= INT32_MAX;
    *spec = (struct action_spec){.partition = -1, .broker = number ? (int32_t)id : MODEL_NO_BROKER};
    if (strcmp(words[0], "balance") == 0 && count == 2 &&
        (strcmp(words[1], "leaders") == 0 || strcmp(words[1], "bytes") == 0)) {
        spec->id = words[1][0] == 'l' ? ACTION_BALANCE_LEADERS : ACTION_BALANCE_BYTES;
        return ERR_NONE;
    }
    if (strcmp(words[0], "balance") == 0 || !number) {
        err_set(text, "%.300s: expected a broker id", words[1]);
        return ERR_INVALID;
    }
    spec->id = strcmp(words[0], "drain") == 0 ? ACTION_DRAIN : ACTION_SPREAD;
    return ERR_NONE;
}

void action_spec_restore(struct action_spec *spec, int32_t broker)
{
    *spec = (struct action_spec){.id = ACTION_BALANCE_LEADERS, .partition = -1, .broker = broker};
}

static void add_rows(struct action_plan *plan, const struct placement *placement)
{
    plan->rows = arena_array(&plan->arena, (size_t)placement->count + 1, sizeof *plan->rows);
    for (int i = 0; i < placement->count; i++) {
        const struct placement_change *change = &placement->changes[i];
        struct action_row *row = action_add_partition(plan, change->partition);
        row->replicas = action_replicas_of(plan, change->partition);
        row->to_replicas = (struct action_brokers){change->replicas, change->replica_count};
        row->size_bytes = placement_partition_bytes(change->partition);
        row->skip_reason = change->skip_reason;
        if (row->skip_reason == NULL) {
            row->after = change->leader;
            plan->change_count++;
        }
    }
}

static void describe_changes(struct action_plan *plan)
{
    char size[TEXT_MAX];
    struct broker_totals copies = {0};
    struct broker_totals deletes = {0};
    const char *bound = "";
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        copies.replicas += action_row_copies(row);
        copies.bytes = model_sum(copies.bytes, action_row_copy_bytes(row));
        for (int k = row->to_replicas.count; k < row->replicas.count; k++) {
            deletes.replicas++;
            deletes.bytes = model_sum(deletes.bytes, row->size_bytes);
        }
        bound = row->skip_reason == NULL && !model_known(row->size_bytes) ? "more than " : bound;
    }
    if (deletes.replicas > 0) {
        text_add(action_add_detail(plan, "deletes"),
                 "%d replica%s, %s%s in total, once the remaining replicas are in sync",
                 deletes.replicas, action_plural(deletes.replicas), bound,
                 text_size(deletes.bytes, size));
    }
    char *text = action_add_detail(plan, "copies");
    if (copies.replicas == 0) {
        text_add(text, "none; no data is copied");
    } else {
        text_add(text, "%d replica%s, %s%s in total, %d partitions per batch", copies.replicas,
                 action_plural(copies.replicas), bound, text_size(copies.bytes, size),
                 ACTION_BATCH_COPIES);
    }
}

/* Returns true, and explains why in plan->notice, if a live broker has not reported its disk usage.
 * Balancing cannot proceed then, because that broker would appear to be empty. */
static bool await_sizes(struct action_plan *plan, const struct model *m)
{
    for (int i = 0; i < m->broker_count; i++) {
        const struct model_broker *b = &m->brokers[i];
        if (b->alive && !model_known(b->size_bytes)) {
            plan->pending = b->size_bytes != MODEL_DENIED;
            text_add(plan->notice,
                     plan->pending ? "Waiting for broker %d to report its replica sizes."
                                   : "Cannot balance: not authorized to describe the log "
                                     "directories of broker %d.",
                     (int)b->id);
            return true;
        }
    }
    return false;
}

/* Warns about partitions that will reject acks=all writes during the reassignment. */
static void warn_blocked(struct action_plan *plan, const struct model *m)
{
    int blocked = 0;
    for (int i = 0; i < plan->row_count && plan->copies_data; i++) {
        const struct action_row *row = &plan->rows[i];
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        blocked += row->to_replicas.count >= row->replicas.count && action_row_changes(plan, row) &&
                   action_copy_blocks_writes(p);
    }
    if (blocked > 0) {
        text_add(plan->notice,
                 "%s%d partition%s will reject acks=all writes until the new replicas catch up, "
                 "because min.insync.replicas exceeds the current replica count.",
                 plan->notice[0] == '\0' ? "" : " ", blocked, action_plural(blocked));
    }
}

/* Returns true, and sets an error in plan->notice, if a broker lacks the disk space for the
 * replicas that it would receive. */
static bool fills_disk(struct action_plan *plan, const struct model *m)
{
    char size[TEXT_MAX];
    for (int i = 0; i < m->broker_count && plan->copies_data; i++) {
        const struct model_broker *b = &m->brokers[i];
        int64_t bytes = plan->loads[i].incoming_bytes;
        if (action_lacks_disk_space(b, bytes)) {
            text_add(plan->notice,
                     "Cannot reassign: %s would be copied to broker %d, which does not have enough "
                     "free disk space.",
                     text_size(bytes, size), (int)b->id);
            return true;
        }
    }
    return false;
}

static void validate(struct action_plan *plan, const struct action_spec *spec,
                     const struct model *m)
{
    const struct model_broker *b = model_find_broker(m, spec->broker);
    bool cordoned = b != NULL && spec->id == ACTION_SPREAD && model_broker_is_cordoned(b);
    if (b != NULL && spec->id != ACTION_DRAIN &&
        (!b->alive || b->unresponsive_since_ms != 0 || cordoned)) {
        text_add(plan->notice, "Cannot reassign: broker %d is %s.", (int)b->id,
                 cordoned   ? "cordoned"
                 : b->alive ? "not responding"
                            : "down");
        return;
    }
    if (b != NULL && spec->id == ACTION_BALANCE_LEADERS && b->out_of_sync > 0) {
        text_add(plan->notice, "Cannot restore broker %d until all its replicas are in sync.",
                 (int)b->id);
        return;
    }
    if ((spec->id == ACTION_BALANCE_BYTES && await_sizes(plan, m)) || fills_disk(plan, m)) {
        return;
    }
    plan->possible = plan->change_count > 0;
    if (spec->id == ACTION_TOPIC_REPLICAS && plan->possible) {
        const struct model_topic *t = model_find_topic(m, spec->topic);
        action_warn_replicas(plan->notice, spec->count, spec->count + 1, t->min_insync);
    }
    if (plan->row_count == 0) {
        text_add(plan->notice, "Nothing to do: no partition needs to be reassigned.");
        plan->already_applied = true;
    } else if (plan->change_count == 0) {
        text_add(plan->notice, "Cannot reassign any partition; see the reasons above.");
    } else if (plan->change_count < plan->row_count) {
        text_add(plan->notice, "%s%d partition%s will be skipped; see the reasons above.",
                 plan->notice[0] == '\0' ? "" : " ", plan->row_count - plan->change_count,
                 action_plural(plan->row_count - plan->change_count));
    }
    warn_blocked(plan, m);
}

static bool is_applicable(const struct action_plan *previewed, const struct action_row *row,
                          const struct model *m)
{
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    bool valid = p != NULL && uuid_equal(&p->topic->id, &row->topic_id) &&
                 placement_obstacle(p) == NULL && p->replica_count == row->replicas.count;
    for (int i = 0; valid && i < row->replicas.count; i++) {
        valid = p->replicas[i].broker == row->replicas.ids[i];
    }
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

/* Reuses the reassignments that the operator previewed, if they are all still valid. Returns true
 * if they were copied into `plan`. They are not recomputed because partition sizes change
 * constantly, so the result would never match the preview. */
static bool reuse_previewed(struct action_plan *plan, const struct model *m,
                            const struct action_plan *previewed)
{
    for (int i = 0; i < previewed->row_count; i++) {
        if (action_row_changes(previewed, &previewed->rows[i]) &&
            !is_applicable(previewed, &previewed->rows[i], m)) {
            return false;
        }
    }
    struct arena own = plan->arena;
    struct action_detail cluster = plan->details[0];
    *plan = *previewed;
    plan->arena = own;
    plan->details[0] = cluster;
    plan->rows =
        arena_dup(&plan->arena, previewed->rows, (size_t)previewed->row_count * sizeof *plan->rows);
    return true;
}

/* Translates the command into the planner's goal, and gives the plan its title. */
static struct placement_goal choose_goal(struct action_plan *plan, const struct action_spec *spec,
                                         const struct model *m)
{
    char safe[TEXT_MAX];
    struct placement_goal goal = {.kind = PLACEMENT_LEADERS, .broker = spec->broker};
    if (spec->id == ACTION_DRAIN) {
        goal.kind = PLACEMENT_DRAIN;
        text_add(plan->title, "Drain broker %d of all replicas", (int)spec->broker);
    } else if (spec->id == ACTION_SPREAD) {
        goal.kind = PLACEMENT_SPREAD;
        text_add(plan->title, "Move an even share of replicas to broker %d", (int)spec->broker);
    } else if (spec->id == ACTION_BALANCE_BYTES) {
        goal.kind = PLACEMENT_BYTES;
        text_add(plan->title, "Balance the brokers by bytes");
    } else if (spec->id == ACTION_TOPIC_REPLICAS) {
        goal.kind = PLACEMENT_REPLICATION_FACTOR;
        goal.topic = model_find_topic(m, spec->topic);
        goal.replication_factor = spec->count;
        text_add(plan->title, "Set the replication factor of topic %s to %d",
                 text_sanitize(spec->topic, safe), (int)spec->count);
    } else if (spec->broker == MODEL_NO_BROKER) {
        text_add(plan->title, "Balance the brokers by leaders");
    } else {
        text_add(plan->title, "Restore an even share of leaders to broker %d", (int)spec->broker);
        text_add(action_add_detail(plan, "note"),
                 "No active evacuation of broker %d is recorded on this machine, so its earlier "
                 "leaderships are not known. To even out all brokers, use: cluster balance-leaders",
                 (int)spec->broker);
    }
    return goal;
}

static bool plan_rebalance(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, const struct action_plan *previewed,
                           struct err_text *text)
{
    if (previewed != NULL && previewed->row_count > 0 && !previewed->pending &&
        reuse_previewed(plan, m, previewed)) {
        return true;
    }
    struct placement_goal goal = choose_goal(plan, spec, m);
    bool resizes = goal.kind == PLACEMENT_REPLICATION_FACTOR;
    if (spec->broker != MODEL_NO_BROKER && model_find_broker(m, spec->broker) == NULL) {
        err_set(text, "broker %d does not exist", (int)spec->broker);
        return false;
    }
    if (resizes && goal.topic == NULL) {
        err_set(text, "topic %.249s does not exist", spec->topic);
        return false;
    }
    plan->phases = 1u << ACTION_PHASE_REPLICAS | (resizes ? 0 : 1u << ACTION_PHASE_LEADERS);
    plan->needs_verification = true;
    plan->copies_data = goal.kind != PLACEMENT_LEADERS;
    plan->batch_rows = plan->copies_data ? ACTION_BATCH_COPIES : 0;
    struct placement placement = placement_plan(m, goal, &plan->arena);
    add_rows(plan, &placement);
    describe_changes(plan);
    broker_load_project(plan, m);
    validate(plan, spec, m);
    if (placement.fewer_racks > 0) {
        text_add(plan->notice,
                 "%s%d partition%s will span fewer racks, because no unused rack has an available "
                 "broker.",
                 plan->notice[0] == '\0' ? "" : " ", placement.fewer_racks,
                 action_plural(placement.fewer_racks));
    }
    return true;
}

static void format_row(const struct action_row *r, char out[TEXT_MAX])
{
    char size[TEXT_MAX];
    action_brokers_list(out, r->replicas);
    if (r->skip_reason != NULL) {
        text_add(out, ", skipped: %s", r->skip_reason);
        return;
    }
    text_add(out, " -> ");
    action_brokers_list(out, r->to_replicas);
    if (action_row_copies(r) > 0 || r->to_replicas.count != r->replicas.count) {
        text_add(out, "; %s", text_size(r->size_bytes, size));
    }
    if (r->before != r->after) {
        text_add(out, "; leader %d -> %d", (int)r->before, (int)r->after);
    }
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Done: %d partition%s reassigned.", action_progress(a).done,
             action_plural(action_progress(a).done));
}

static const char unknown_advice[] = "The last request may have succeeded and will not be retried. "
                                     "Resuming is safe: completed partitions are skipped.";

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int moving = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        moving += p != NULL && model_is_reassigning(p);
    }
    text_add(now, "%d reassignment%s in progress", moving, action_plural(moving));
    return moving == 0;
}

#define REBALANCE_OPS(word)                                                                        \
    {                                                                                              \
        .name = word, .reversible = true, .plan = plan_rebalance,                                  \
        .is_fresh = action_reassignments_fresh, .confirm_hint = "y: start",                        \
        .failed = "Reassignment failed", .api = "AlterPartitionReassignments",                     \
        .state_label = "partitions", .row = format_row, .done = format_success,                    \
        .unknown = unknown_advice, .advice = action_reassign_advice, .verify = verify,             \
    }

const struct action_ops action_drain = REBALANCE_OPS("drain");
const struct action_ops action_spread = REBALANCE_OPS("spread");
const struct action_ops action_balance_leaders = REBALANCE_OPS("balance-leaders");
const struct action_ops action_balance_bytes = REBALANCE_OPS("balance-bytes");
const struct action_ops action_topic_replicas = REBALANCE_OPS("topic-replicas");
