/* Plans bulk reassignments: drain a broker, spread replicas onto a new broker, balance bytes or
 * leaders, and change a topic's replication factor.
 *
 * Placement is greedy. A replica moves to the least loaded broker, preferably in a rack that the
 * partition does not use, and keeps its position in the replica list. Each batch finishes copying
 * before the next one starts. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "console/actions/action_type_interface.h"
#include "console/actions/broker_load.h"

enum { ASSUMED_BYTES_PER_S = 50 << 20 };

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
        commands_usage(words[0], "", text);
        return ERR_INVALID;
    }
    spec->id = strcmp(words[0], "drain") == 0 ? ACTION_DRAIN : ACTION_SPREAD;
    return ERR_NONE;
}

static struct action_row *row_for(struct broker_load *l, const struct model_partition *p)
{
    struct action_row *row = action_add_partition(l->plan, p);
    row->replicas = action_replicas_of(l->plan, p);
    row->end = broker_load_partition_bytes(p);
    row->to_replicas = row->replicas;
    return row;
}

static void replace(struct broker_load *l, struct action_row *row, int32_t from, int to)
{
    int32_t *ids =
        arena_dup(&l->plan->arena, row->replicas.ids, (size_t)row->replicas.count * sizeof *ids);
    for (int i = 0; i < row->replicas.count; i++) {
        ids[i] = ids[i] == from ? l->m->brokers[to].id : ids[i];
    }
    row->to_replicas = (struct action_brokers){ids, row->replicas.count};
    l->plan->change_count++;
    broker_load_add_replica(l, to, row->end);
    broker_load_remove_replica(l, broker_load_index(l, from), row->end);
}

/* Returns the reason why the partition cannot be reassigned now, or NULL. */
static const char *skip_reason(const struct model_partition *p)
{
    return model_is_reassigning(p)        ? "a reassignment is in progress"
           : p->leader == MODEL_NO_BROKER ? "the partition is offline"
                                          : NULL;
}

static void move_replica_off(struct broker_load *l, const struct model_partition *p, int32_t broker)
{
    struct action_row *row = row_for(l, p);
    int to = broker_load_choose_target(l, row->replicas, broker);
    row->skip_reason = skip_reason(p);
    if (row->skip_reason != NULL) {
        return;
    }
    if (to < 0) {
        row->skip_reason = "every live broker already has a replica";
    } else {
        replace(l, row, broker, to);
    }
}

static void for_each_partition(struct broker_load *l, int32_t broker,
                               void (*fn)(struct broker_load *l, const struct model_partition *p,
                                          int32_t broker))
{
    for (int i = 0; i < l->m->topic_count; i++) {
        for (int j = 0; j < l->m->topics[i].partition_count; j++) {
            fn(l, &l->m->topics[i].partitions[j], broker);
        }
    }
}

static void drain_one(struct broker_load *l, const struct model_partition *p, int32_t broker)
{
    if (model_find_replica(p, broker) != NULL) {
        move_replica_off(l, p, broker);
    }
}

static int64_t fair_share(const struct broker_load *l)
{
    int64_t all = 0;
    int64_t brokers = 0;
    for (int i = 0; i < l->m->broker_count; i++) {
        all += l->replicas[i];
        brokers += l->m->brokers[i].alive;
    }
    return brokers == 0 ? 0 : all / brokers;
}

/* Moves a replica to `broker` from the broker that is furthest above the average replica count. */
static void spread_one(struct broker_load *l, const struct model_partition *p, int32_t broker)
{
    int to = broker_load_index(l, broker);
    int64_t share = fair_share(l);
    int fullest = -1;
    if (l->replicas[to] >= share || model_find_replica(p, broker) != NULL ||
        skip_reason(p) != NULL) {
        return;
    }
    for (int i = 0; i < p->replica_count; i++) {
        /* Start the search for a replica to move at a different list position for each partition.
         * Always moving the first replica would make the new broker the preferred leader of all its
         * partitions. */
        int k = (i + l->plan->row_count) % p->replica_count;
        int at = broker_load_index(l, p->replicas[k].broker);
        bool above = at >= 0 && l->replicas[at] > share;
        fullest = above && (fullest < 0 || l->replicas[at] > l->replicas[fullest]) ? at : fullest;
    }
    if (fullest >= 0) {
        replace(l, row_for(l, p), l->m->brokers[fullest].id, to);
    }
}

/* Moves a replica off the partition's fullest broker, unless that would make the destination fuller
 * than the source. */
static void balance_one(struct broker_load *l, const struct model_partition *p, int32_t broker)
{
    int64_t size = broker_load_partition_bytes(p);
    int fullest = -1;
    (void)broker;
    for (int i = 0; i < p->replica_count; i++) {
        int at = broker_load_index(l, p->replicas[i].broker);
        fullest = at >= 0 && (fullest < 0 || l->bytes[at] > l->bytes[fullest]) ? at : fullest;
    }
    if (fullest < 0 || !model_known(size) || size == 0 || model_is_reassigning(p)) {
        return;
    }
    struct action_brokers now = {NULL, 0};
    int32_t ids[ACTION_MAX_REPLICAS];
    for (int i = 0; i < p->replica_count && i < ACTION_MAX_REPLICAS; i++) {
        ids[i] = p->replicas[i].broker;
        now.count++;
    }
    now.ids = ids;
    int to = broker_load_choose_target(l, now, l->m->brokers[fullest].id);
    if (to >= 0 && l->bytes[to] + size <= l->bytes[fullest] - size) {
        replace(l, row_for(l, p), l->m->brokers[fullest].id, to);
    }
}

/* Plans moving the partition's leadership to the in-sync broker that leads the fewest partitions.
 * Does nothing unless that broker leads at least two fewer partitions than the current leader. */
static void balance_leader(struct broker_load *l, const struct model_partition *p, int32_t broker)
{
    int from = p->leader == MODEL_NO_BROKER ? -1 : broker_load_index(l, p->leader);
    int to = from;
    (void)broker;
    for (int i = 0; from >= 0 && i < p->replica_count; i++) {
        int at = broker_load_index(l, p->replicas[i].broker);
        bool can = at >= 0 && p->replicas[i].in_sync && l->m->brokers[at].alive;
        to = can && l->leaders[at] < l->leaders[to] ? at : to;
    }
    if (from < 0 || model_is_reassigning(p) || l->leaders[from] - l->leaders[to] < 2) {
        return;
    }
    struct action_row *row = row_for(l, p);
    row->after = l->m->brokers[to].id;
    row->to_replicas = action_reordered(l->plan, p, l->m->brokers[to].id, MODEL_NO_BROKER);
    l->plan->change_count++;
    l->leaders[to]++;
    l->leaders[from]--;
}

/* Returns the index of the replica to remove, which is never the leader. In order of priority,
 * prefers a replica that is out of sync, is not the preferred leader, shares its rack with another
 * replica, or is on the fullest broker. */
static int least_needed(const struct broker_load *l, const struct model_partition *p,
                        struct action_brokers b)
{
    int best = -1;
    int best_rank = -1;
    for (int i = 0; i < b.count; i++) {
        const struct model_replica *r = model_find_replica(p, b.ids[i]);
        int at = broker_load_index(l, b.ids[i]);
        int rank = (r->in_sync ? 0 : 4) + (i == 0 ? 0 : 2) +
                   !broker_load_is_new_rack(l, b, b.ids[i], b.ids[i]);
        bool fuller = rank == best_rank && at >= 0 && broker_load_index(l, b.ids[best]) >= 0 &&
                      broker_load_less(l, broker_load_index(l, b.ids[best]), at);
        if (b.ids[i] != p->leader && (rank > best_rank || fuller)) {
            best = i;
            best_rank = rank;
        }
    }
    ASSERT(best >= 0);
    return best;
}

/* Counts the live brokers that are not in replica list `b`. */
static int free_brokers(const struct broker_load *l, struct action_brokers b)
{
    int count = 0;
    for (int i = 0; i < l->m->broker_count; i++) {
        count += l->m->brokers[i].alive && !action_brokers_contain(b, l->m->brokers[i].id);
    }
    return count;
}

static void resize_one(struct broker_load *l, const struct model_partition *p, int32_t broker)
{
    int count = l->spec->count;
    (void)broker;
    if (strcmp(p->topic->name, l->spec->topic) != 0 ||
        (p->replica_count == count && !model_is_reassigning(p))) {
        return;
    }
    struct action_row *row = row_for(l, p);
    row->skip_reason = skip_reason(p);
    if (row->skip_reason != NULL) {
        return;
    }
    if (count - p->replica_count > free_brokers(l, row->replicas)) {
        row->skip_reason = "not enough live brokers";
        return;
    }
    int32_t *ids = arena_array(&l->plan->arena, (size_t)(p->replica_count + count), sizeof *ids);
    memcpy(ids, row->replicas.ids, (size_t)p->replica_count * sizeof *ids);
    struct action_brokers to = {ids, p->replica_count};
    for (; to.count > count; to.count--) {
        int gone = least_needed(l, p, to);
        broker_load_remove_replica(l, broker_load_index(l, ids[gone]), row->end);
        l->deletes++;
        l->deleted_bytes += model_known(row->end) ? row->end : 0;
        l->unknown = l->unknown || !model_known(row->end);
        memmove(ids + gone, ids + gone + 1, (size_t)(to.count - gone - 1) * sizeof *ids);
    }
    for (; to.count < count; to.count++) {
        int at = broker_load_choose_target(l, to, MODEL_NO_BROKER);
        ids[to.count] = l->m->brokers[at].id;
        broker_load_add_replica(l, at, row->end);
    }
    row->to_replicas = to;
    l->plan->change_count++;
}

static void add_rows(struct broker_load *l, const struct action_spec *spec)
{
    static void (*const planners[])(struct broker_load *, const struct model_partition *,
                                    int32_t) = {drain_one, spread_one, balance_leader, balance_one,
                                                resize_one};
    action_reserve_rows(l->plan, l->m);
    broker_load_init(l);
    for_each_partition(l, spec->broker, planners[spec->id - ACTION_DRAIN]);
}

static void describe_changes(struct action_plan *plan, const struct broker_load *l)
{
    char size[TEXT_MAX];
    char age[TEXT_MAX];
    if (l->deletes > 0) {
        text_add(action_add_detail(plan, "deletes"),
                 "%d replica%s, %s%s in total, once the remaining replicas are in sync", l->deletes,
                 action_plural(l->deletes), l->unknown ? "more than " : "",
                 text_size(l->deleted_bytes, size));
    }
    char *text = action_add_detail(plan, "copies");
    if (l->copies == 0) {
        text_add(text, "none; no data is copied");
        return;
    }
    text_add(text, "%d replica%s, %s%s in total, %d partitions per batch", l->copies,
             action_plural(l->copies), l->unknown ? "more than " : "",
             text_size(l->copied_bytes, size), ACTION_BATCH_COPIES);
    text_add(action_add_detail(plan, "time"),
             "about %s at 50 MiB/s; keep the console open until it finishes",
             text_age(l->copied_bytes / ASSUMED_BYTES_PER_S * 1000, age));
}

static void describe_final_load(struct action_plan *plan, const struct broker_load *l, bool leaders)
{
    char size[TEXT_MAX];
    char *text = action_add_detail(plan, "then");
    for (int i = 0; i < l->m->broker_count; i++) {
        if (leaders) {
            text_add(text, "%sbroker %d leads %" PRId64, i == 0 ? "" : ", ",
                     (int)l->m->brokers[i].id, l->leaders[i]);
        } else {
            text_add(text, "%sbroker %d: %" PRId64 " replica%s (%s)", i == 0 ? "" : ", ",
                     (int)l->m->brokers[i].id, l->replicas[i], action_plural(l->replicas[i]),
                     text_size(l->bytes[i], size));
        }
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
        int64_t bytes = 0;
        for (int k = 0; k < plan->row_count; k++) {
            const struct action_row *row = &plan->rows[k];
            bool comes = action_brokers_contain(row->to_replicas, b->id) &&
                         !action_brokers_contain(row->replicas, b->id);
            bytes += comes && model_known(row->end) ? row->end : 0;
        }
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
    int64_t moved = m->counted[MODEL_REASON_NOT_PREFERRED];
    if (spec->id == ACTION_BALANCE_LEADERS && plan->change_count > 0 && moved > 0) {
        text_add(plan->notice,
                 "%" PRId64
                 " partition%s not on the preferred leader. Run `elect` first, or automatic leader "
                 "rebalancing will later make the leaders uneven again.",
                 moved, action_plural(moved));
        plan->possible = true;
        return;
    }
    if (spec->id == ACTION_SPREAD && !b->alive) {
        text_add(plan->notice, "Cannot reassign: broker %d is down.", (int)spec->broker);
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
    bool valid = p != NULL && uuid_equal(&p->topic->id, &row->topic_id) && skip_reason(p) == NULL &&
                 p->replica_count == row->replicas.count;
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
           (!elects || (p->leader == row->before && r != NULL && r->in_sync));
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

static bool plan_rebalance(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, const struct action_plan *previewed,
                           struct err_text *text)
{
    bool leaders = spec->id == ACTION_BALANCE_LEADERS;
    char safe[TEXT_MAX];
    struct broker_load l = {.m = m, .plan = plan, .spec = spec};
    if (previewed != NULL && previewed->row_count > 0 && reuse_previewed(plan, m, previewed)) {
        return true;
    }
    if (spec->broker != MODEL_NO_BROKER) {
        text_add(plan->title,
                 spec->id == ACTION_DRAIN ? "Drain broker %d of all replicas"
                                          : "Move an even share of replicas to broker %d",
                 (int)spec->broker);
        if (model_find_broker(m, spec->broker) == NULL) {
            err_set(text, "broker %d does not exist", (int)spec->broker);
            return false;
        }
    } else if (spec->id == ACTION_TOPIC_REPLICAS) {
        text_add(plan->title, "Set the replication factor of topic %s to %d",
                 text_sanitize(spec->topic, safe), (int)spec->count);
        if (model_find_topic(m, spec->topic) == NULL) {
            err_set(text, "topic %.249s does not exist", spec->topic);
            return false;
        }
    } else {
        text_add(plan->title, "Balance the brokers by %s", leaders ? "leaders" : "bytes");
    }
    plan->phases = 1u << ACTION_PHASE_REPLICAS | (leaders ? 1u << ACTION_PHASE_LEADERS : 0);
    plan->needs_verification = true;
    plan->copies_data = !leaders;
    plan->batch_rows = leaders ? 0 : ACTION_BATCH_COPIES;
    add_rows(&l, spec);
    describe_changes(plan, &l);
    describe_final_load(plan, &l, leaders);
    broker_load_free(&l);
    validate(plan, spec, m);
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
    if (r->before != r->after) {
        text_add(out, ", leader %d", (int)r->after);
    } else {
        text_add(out, "; %s", text_size(r->end, size));
    }
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Done: %d partition%s reassigned. Run `elect` to restore preferred leaders.",
             action_progress(a).done, action_plural(action_progress(a).done));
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
