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
#include "console/actions/action_ops.h"
#include "console/actions/broker_load.h"

enum { ASSUMED_BYTES_PER_S = 50 << 20 };

enum err action_wish_place(struct action_wish *w, const char *const words[], int count,
                           struct err_text *text)
{
    char *end = NULL;
    long long id = count == 2 ? strtoll(words[1], &end, 10) : -1;
    bool number =
        count == 2 && words[1][0] >= '0' && words[1][0] <= '9' && *end == '\0' && id <= INT32_MAX;
    *w = (struct action_wish){.partition = -1, .broker = number ? (int32_t)id : MODEL_NO_BROKER};
    if (strcmp(words[0], "balance") == 0 && count == 2 &&
        (strcmp(words[1], "leaders") == 0 || strcmp(words[1], "bytes") == 0)) {
        w->id = words[1][0] == 'l' ? ACTION_BALANCE_LEADERS : ACTION_BALANCE_BYTES;
        return ERR_NONE;
    }
    if (strcmp(words[0], "balance") == 0 || !number) {
        commands_usage(words[0], "", text);
        return ERR_INVALID;
    }
    w->id = strcmp(words[0], "drain") == 0 ? ACTION_DRAIN : ACTION_SPREAD;
    return ERR_NONE;
}

static struct action_row *row_for(struct loads *l, const struct model_partition *p)
{
    struct action_row *row = action_add_partition(l->plan, p);
    row->replicas = action_replicas_of(l->plan, p);
    row->end = loads_size(p);
    row->to_replicas = row->replicas;
    return row;
}

static void replace(struct loads *l, struct action_row *row, int32_t from, int to)
{
    int32_t *ids =
        arena_dup(&l->plan->arena, row->replicas.ids, (size_t)row->replicas.count * sizeof *ids);
    for (int i = 0; i < row->replicas.count; i++) {
        ids[i] = ids[i] == from ? l->m->brokers[to].id : ids[i];
    }
    row->to_replicas = (struct action_brokers){ids, row->replicas.count};
    l->plan->change_count++;
    loads_copy(l, to, row->end);
    loads_lose(l, loads_index(l, from), row->end);
}

/* Returns the reason why the partition cannot be reassigned now, or NULL. */
static const char *held_back(const struct model_partition *p)
{
    return model_is_moving(p)             ? "a reassignment is in progress"
           : p->leader == MODEL_NO_BROKER ? "the partition is offline"
                                          : NULL;
}

static void take_away(struct loads *l, const struct model_partition *p, int32_t broker)
{
    struct action_row *row = row_for(l, p);
    int to = loads_heir(l, row->replicas, broker);
    row->note = held_back(p);
    if (row->note != NULL) {
        return;
    }
    if (to < 0) {
        row->note = "every live broker already has a replica";
    } else {
        replace(l, row, broker, to);
    }
}

static void each(struct loads *l, int32_t broker,
                 void (*fn)(struct loads *l, const struct model_partition *p, int32_t broker))
{
    for (int i = 0; i < l->m->topic_count; i++) {
        for (int j = 0; j < l->m->topics[i].partition_count; j++) {
            fn(l, &l->m->topics[i].partitions[j], broker);
        }
    }
}

static void drain_one(struct loads *l, const struct model_partition *p, int32_t broker)
{
    if (model_find_replica(p, broker) != NULL) {
        take_away(l, p, broker);
    }
}

static int64_t fair_share(const struct loads *l)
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
static void spread_one(struct loads *l, const struct model_partition *p, int32_t broker)
{
    int to = loads_index(l, broker);
    int64_t share = fair_share(l);
    int most = -1;
    if (l->replicas[to] >= share || model_find_replica(p, broker) != NULL || held_back(p) != NULL) {
        return;
    }
    for (int i = 0; i < p->replica_count; i++) {
        /* Rotate the starting position, or the new broker would become the preferred leader of
         * every partition that it receives. */
        int k = (i + l->plan->row_count) % p->replica_count;
        int at = loads_index(l, p->replicas[k].broker);
        bool above = at >= 0 && l->replicas[at] > share;
        most = above && (most < 0 || l->replicas[at] > l->replicas[most]) ? at : most;
    }
    if (most >= 0) {
        replace(l, row_for(l, p), l->m->brokers[most].id, to);
    }
}

/* Moves a replica off the partition's fullest broker, unless that would make the destination fuller
 * than the source. */
static void balance_one(struct loads *l, const struct model_partition *p, int32_t broker)
{
    int64_t size = loads_size(p);
    int most = -1;
    (void)broker;
    for (int i = 0; i < p->replica_count; i++) {
        int at = loads_index(l, p->replicas[i].broker);
        most = at >= 0 && (most < 0 || l->bytes[at] > l->bytes[most]) ? at : most;
    }
    if (most < 0 || !model_known(size) || size == 0 || model_is_moving(p)) {
        return;
    }
    struct action_brokers now = {NULL, 0};
    int32_t ids[ACTION_MAX_REPLICAS];
    for (int i = 0; i < p->replica_count && i < ACTION_MAX_REPLICAS; i++) {
        ids[i] = p->replicas[i].broker;
        now.count++;
    }
    now.ids = ids;
    int to = loads_heir(l, now, l->m->brokers[most].id);
    if (to >= 0 && l->bytes[to] + size <= l->bytes[most] - size) {
        replace(l, row_for(l, p), l->m->brokers[most].id, to);
    }
}

/* Moves leadership to the in-sync replica with the fewest leaderships, if it has at least two fewer
 * than the current leader. */
static void lead_one(struct loads *l, const struct model_partition *p, int32_t broker)
{
    int from = p->leader == MODEL_NO_BROKER ? -1 : loads_index(l, p->leader);
    int to = from;
    (void)broker;
    for (int i = 0; from >= 0 && i < p->replica_count; i++) {
        int at = loads_index(l, p->replicas[i].broker);
        bool can = at >= 0 && p->replicas[i].in_sync && l->m->brokers[at].alive;
        to = can && l->leaders[at] < l->leaders[to] ? at : to;
    }
    if (from < 0 || model_is_moving(p) || l->leaders[from] - l->leaders[to] < 2) {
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
static int least_needed(const struct loads *l, const struct model_partition *p,
                        struct action_brokers b)
{
    int best = -1;
    int best_rank = -1;
    for (int i = 0; i < b.count; i++) {
        const struct model_replica *r = model_find_replica(p, b.ids[i]);
        int at = loads_index(l, b.ids[i]);
        int rank =
            (r->in_sync ? 0 : 4) + (i == 0 ? 0 : 2) + !loads_new_rack(l, b, b.ids[i], b.ids[i]);
        bool fuller = rank == best_rank && at >= 0 && loads_index(l, b.ids[best]) >= 0 &&
                      loads_less(l, loads_index(l, b.ids[best]), at);
        if (b.ids[i] != p->leader && (rank > best_rank || fuller)) {
            best = i;
            best_rank = rank;
        }
    }
    ASSERT(best >= 0);
    return best;
}

/* Counts the live brokers that are not in `b`. */
static int free_brokers(const struct loads *l, struct action_brokers b)
{
    int count = 0;
    for (int i = 0; i < l->m->broker_count; i++) {
        count += l->m->brokers[i].alive && !loads_has(b, l->m->brokers[i].id);
    }
    return count;
}

static void resize_one(struct loads *l, const struct model_partition *p, int32_t broker)
{
    int count = l->wish->count;
    (void)broker;
    if (strcmp(p->topic->name, l->wish->topic) != 0 ||
        (p->replica_count == count && !model_is_moving(p))) {
        return;
    }
    struct action_row *row = row_for(l, p);
    row->note = held_back(p);
    if (row->note != NULL) {
        return;
    }
    if (count - p->replica_count > free_brokers(l, row->replicas)) {
        row->note = "not enough live brokers";
        return;
    }
    int32_t *ids = arena_array(&l->plan->arena, (size_t)(p->replica_count + count), sizeof *ids);
    memcpy(ids, row->replicas.ids, (size_t)p->replica_count * sizeof *ids);
    struct action_brokers to = {ids, p->replica_count};
    for (; to.count > count; to.count--) {
        int gone = least_needed(l, p, to);
        loads_lose(l, loads_index(l, ids[gone]), row->end);
        l->deletes++;
        l->deleted_bytes += model_known(row->end) ? row->end : 0;
        l->unknown = l->unknown || !model_known(row->end);
        memmove(ids + gone, ids + gone + 1, (size_t)(to.count - gone - 1) * sizeof *ids);
    }
    for (; to.count < count; to.count++) {
        int at = loads_heir(l, to, MODEL_NO_BROKER);
        ids[to.count] = l->m->brokers[at].id;
        loads_copy(l, at, row->end);
    }
    row->to_replicas = to;
    l->plan->change_count++;
}

static void add_rows(struct loads *l, const struct action_wish *w)
{
    static void (*const how[])(struct loads *, const struct model_partition *, int32_t) = {
        drain_one, spread_one, lead_one, balance_one, resize_one};
    action_reserve_rows(l->plan, l->m);
    loads_read(l);
    each(l, w->broker, how[w->id - ACTION_DRAIN]);
}

static void add_work(struct action_plan *plan, const struct loads *l)
{
    char size[TEXT_MAX];
    char age[TEXT_MAX];
    if (l->deletes > 0) {
        text_add(action_add_object(plan, "deletes"),
                 "%d replica%s, %s%s in total, once the others are in sync", l->deletes,
                 action_plural(l->deletes), l->unknown ? "more than " : "",
                 text_size(l->deleted_bytes, size));
    }
    char *text = action_add_object(plan, "copies");
    if (l->copies == 0) {
        text_add(text, "none; no data is copied");
        return;
    }
    text_add(text, "%d replica%s, %s%s in total, %d partitions per batch", l->copies,
             action_plural(l->copies), l->unknown ? "more than " : "",
             text_size(l->copied_bytes, size), ACTION_BATCH_COPIES);
    text_add(action_add_object(plan, "time"),
             "about %s at 50 MiB/s; keep the console open until it finishes",
             text_age(l->copied_bytes / ASSUMED_BYTES_PER_S * 1000, age));
}

static void add_after(struct action_plan *plan, const struct loads *l, bool leaders)
{
    char size[TEXT_MAX];
    char *text = action_add_object(plan, "then");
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

/* Blocks the plan and returns true if a live broker's disk usage is unknown, because that broker
 * would appear empty. */
static bool await_sizes(struct action_plan *plan, const struct model *m)
{
    for (int i = 0; i < m->broker_count; i++) {
        const struct model_broker *b = &m->brokers[i];
        if (b->alive && !model_known(b->size_bytes)) {
            plan->pending = b->size_bytes != MODEL_DENIED;
            text_add(plan->verdict,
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
    for (int i = 0; i < plan->row_count && plan->copies; i++) {
        const struct action_row *row = &plan->rows[i];
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        blocked += row->to_replicas.count >= row->replicas.count && action_row_changes(plan, row) &&
                   action_copy_blocks(p);
    }
    if (blocked > 0) {
        text_add(plan->verdict,
                 "%s%d partition%s will reject acks=all writes until copied, because "
                 "min.insync.replicas exceeds the current replica count.",
                 plan->verdict[0] == '\0' ? "" : " ", blocked, action_plural(blocked));
    }
}

/* Blocks the plan and returns true if it would fill a broker's disks. */
static bool fills_disk(struct action_plan *plan, const struct model *m)
{
    char size[TEXT_MAX];
    for (int i = 0; i < m->broker_count && plan->copies; i++) {
        const struct model_broker *b = &m->brokers[i];
        int64_t bytes = 0;
        for (int k = 0; k < plan->row_count; k++) {
            const struct action_row *row = &plan->rows[k];
            bool comes = loads_has(row->to_replicas, b->id) && !loads_has(row->replicas, b->id);
            bytes += comes && model_known(row->end) ? row->end : 0;
        }
        if (action_lacks_room(b, bytes)) {
            text_add(plan->verdict,
                     "Cannot reassign: %s would be copied to broker %d, which does not have enough "
                     "free disk space.",
                     text_size(bytes, size), (int)b->id);
            return true;
        }
    }
    return false;
}

static void judge(struct action_plan *plan, const struct action_wish *w, const struct model *m)
{
    const struct model_broker *b = model_find_broker(m, w->broker);
    int64_t moved = m->counted[MODEL_REASON_NOT_PREFERRED];
    if (w->id == ACTION_BALANCE_LEADERS && plan->change_count > 0 && moved > 0) {
        text_add(plan->verdict,
                 "%" PRId64 " partition%s not on the preferred leader: run elect first, or "
                 "automatic leader rebalancing will upset the balance.",
                 moved, action_plural(moved));
        plan->possible = true;
        return;
    }
    if (w->id == ACTION_SPREAD && !b->alive) {
        text_add(plan->verdict, "Cannot reassign: broker %d is down.", (int)w->broker);
        return;
    }
    if ((w->id == ACTION_BALANCE_BYTES && await_sizes(plan, m)) || fills_disk(plan, m)) {
        return;
    }
    plan->possible = plan->change_count > 0;
    if (w->id == ACTION_TOPIC_REPLICAS && plan->possible) {
        const struct model_topic *t = model_find_topic(m, w->topic);
        action_warn_replicas(plan->verdict, w->count, w->count + 1, t->min_insync);
    }
    if (plan->row_count == 0) {
        text_add(plan->verdict, "Nothing to do: no partition needs to be reassigned.");
        plan->already = true;
    } else if (plan->change_count == 0) {
        text_add(plan->verdict, "Cannot reassign any partition; see the reasons above.");
    } else if (plan->change_count < plan->row_count) {
        text_add(plan->verdict, "%s%d partition%s will be skipped; see the reasons above.",
                 plan->verdict[0] == '\0' ? "" : " ", plan->row_count - plan->change_count,
                 action_plural(plan->row_count - plan->change_count));
    }
    warn_blocked(plan, m);
}

static bool still_holds(const struct action_plan *said, const struct action_row *row,
                        const struct model *m)
{
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    bool so = p != NULL && uuid_equal(&p->topic->id, &row->topic_id) && held_back(p) == NULL &&
              p->replica_count == row->replicas.count;
    for (int i = 0; so && i < row->replicas.count; i++) {
        so = p->replicas[i].broker == row->replicas.ids[i];
    }
    for (int i = 0; so && i < row->to_replicas.count; i++) {
        const struct model_broker *to = model_find_broker(m, row->to_replicas.ids[i]);
        so = to != NULL && (to->alive || loads_has(row->replicas, to->id));
    }
    const struct model_replica *r = so ? model_find_replica(p, (int32_t)row->after) : NULL;
    bool elects = action_row_needs(said, row, ACTION_PHASE_LEADERS);
    return so && !stage_loses_the_better(row, p) &&
           (!elects || (p->leader == row->before && r != NULL && r->in_sync));
}

/* Partition sizes change constantly, and so would the placement. The previewed plan is therefore
 * kept as long as all of its rows can still be applied. */
static bool keep_said(struct action_plan *plan, const struct model *m,
                      const struct action_plan *said)
{
    for (int i = 0; i < said->row_count; i++) {
        if (action_row_changes(said, &said->rows[i]) && !still_holds(said, &said->rows[i], m)) {
            return false;
        }
    }
    struct arena own = plan->arena;
    struct action_detail cluster = plan->objects[0];
    *plan = *said;
    plan->arena = own;
    plan->objects[0] = cluster;
    plan->rows = arena_dup(&plan->arena, said->rows, (size_t)said->row_count * sizeof *plan->rows);
    return true;
}

static bool plan_place(struct action_plan *plan, const struct action_wish *w, const struct model *m,
                       const struct action_plan *said, struct err_text *text)
{
    bool leaders = w->id == ACTION_BALANCE_LEADERS;
    char safe[TEXT_MAX];
    struct loads l = {.m = m, .plan = plan, .wish = w};
    if (said != NULL && said->row_count > 0 && keep_said(plan, m, said)) {
        return true;
    }
    if (w->broker != MODEL_NO_BROKER) {
        text_add(plan->title,
                 w->id == ACTION_DRAIN ? "Drain broker %d of all replicas"
                                       : "Spread replicas to broker %d",
                 (int)w->broker);
        if (model_find_broker(m, w->broker) == NULL) {
            err_set(text, "broker %d does not exist", (int)w->broker);
            return false;
        }
    } else if (w->id == ACTION_TOPIC_REPLICAS) {
        text_add(plan->title, "Set the replication factor of topic %s to %d",
                 text_safe(w->topic, safe), (int)w->count);
        if (model_find_topic(m, w->topic) == NULL) {
            err_set(text, "topic %.249s does not exist", w->topic);
            return false;
        }
    } else {
        text_add(plan->title, "Balance the brokers by %s", leaders ? "leaders" : "bytes");
    }
    plan->phases = 1u << ACTION_PHASE_REPLICAS | (leaders ? 1u << ACTION_PHASE_LEADERS : 0);
    plan->follows = true;
    plan->copies = !leaders;
    plan->batch_rows = leaders ? 0 : ACTION_BATCH_COPIES;
    add_rows(&l, w);
    add_work(plan, &l);
    add_after(plan, &l, leaders);
    loads_free(&l);
    judge(plan, w, m);
    return true;
}

static void row_text(const struct action_row *r, char out[TEXT_MAX])
{
    char size[TEXT_MAX];
    action_brokers_list(out, r->replicas);
    if (r->note != NULL) {
        text_add(out, ", skipped: %s", r->note);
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

static void done(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Done: %d partition%s reassigned. Run elect to restore preferred leaders.",
             action_tally(a).done, action_plural(action_tally(a).done));
}

static const char unknown_advice[] =
    "The batch may have started and will not be retried. Resuming is safe: "
    "completed partitions are skipped.";

static bool look(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int moving = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        moving += p != NULL && model_is_moving(p);
    }
    text_add(now, "%d reassignment%s in progress", moving, action_plural(moving));
    return moving == 0;
}

#define PLACE(word)                                                                                \
    {                                                                                              \
        .name = word, .reversible = true, .plan = plan_place, .fresh = action_moves_fresh,         \
        .agree = "y: start", .failed = "Reassignment failed",                                      \
        .api = "AlterPartitionReassignments", .watch = "partitions", .row = row_text,              \
        .done = done, .unknown = unknown_advice, .advice = action_move_advice, .look = look,       \
    }

const struct action_kind action_drain = PLACE("drain");
const struct action_kind action_spread = PLACE("spread");
const struct action_kind action_balance_leaders = PLACE("balance-leaders");
const struct action_kind action_balance_bytes = PLACE("balance-bytes");
const struct action_kind action_topic_replicas = PLACE("topic-replicas");
