/* Starts or cancels the reassignment of one partition (KIP-455).
 *
 * Removed replicas are deleted only after the added ones have joined the ISR. Until then,
 * cancelling restores the original replicas. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/action_ops.h"

static bool take_replicas(struct action_wish *w, const char *words)
{
    while (w->replica_count < ACTION_MAX_REPLICAS && words[0] >= '0' && words[0] <= '9') {
        char *end = NULL;
        long long id = strtoll(words, &end, 10);
        for (int i = 0; i < w->replica_count; i++) {
            if (w->replicas[i] == id) {
                return false;
            }
        }
        if (id > INT32_MAX) {
            return false;
        }
        w->replicas[w->replica_count++] = (int32_t)id;
        if (*end == '\0') {
            return true;
        }
        if (*end != ',') {
            return false;
        }
        words = end + 1;
    }
    return false;
}

enum err action_wish_move(struct action_wish *w, const char *topic, int32_t partition,
                          const char *words, struct err_text *text)
{
    *w = (struct action_wish){.id = ACTION_MOVE, .partition = partition};
    if (action_wish_set_topic(w, topic, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    if (strcmp(words, "cancel") != 0 && !take_replicas(w, words)) {
        err_set(text,
                "expected distinct broker ids, preferred leader first (reassign 2,3,1), or cancel");
        return ERR_INVALID;
    }
    return ERR_NONE;
}

static bool wishes(const struct action_wish *w, int32_t broker)
{
    for (int i = 0; i < w->replica_count; i++) {
        if (w->replicas[i] == broker) {
            return true;
        }
    }
    return false;
}

/* Appends the replicas with adding and removing ones marked, as in "1,2,+4,-3". */
static void add_replicas(char text[TEXT_MAX], const struct model_partition *p)
{
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        text_add(text, "%s%s%d", i == 0 ? "" : ",",
                 r->adding     ? "+"
                 : r->removing ? "-"
                               : "",
                 (int)r->broker);
    }
}

static void add_leader(char text[TEXT_MAX], const struct model_partition *p)
{
    if (p->leader == MODEL_NO_BROKER) {
        text_add(text, ", offline");
    } else {
        text_add(text, ", leader %d", (int)p->leader);
    }
}

/* Returns true if the partition has the requested replicas or is being reassigned to them. */
static bool is_so(const struct action_wish *w, const struct model_partition *p)
{
    return action_heads_for(p, (struct action_brokers){w->replicas, w->replica_count});
}

/* Returns true if the ongoing reassignment must be cancelled first. In Apache Kafka, a replacement
 * that adds no replica would wait for the previous reassignment's unwanted replicas to catch up. */
static bool calls_off(const struct action_wish *w, const struct model_partition *p)
{
    bool unwanted = false;
    for (int i = 0; i < p->replica_count; i++) {
        unwanted = unwanted || (p->replicas[i].adding && !wishes(w, p->replicas[i].broker));
    }
    for (int i = 0; i < w->replica_count; i++) {
        unwanted = unwanted && model_find_replica(p, w->replicas[i]) != NULL;
    }
    return unwanted && w->replica_count > 0;
}

/* Returns true if the broker will still have a replica after any required cancellation. */
static bool is_there(const struct action_wish *w, const struct model_partition *p, int32_t broker)
{
    const struct model_replica *r = model_find_replica(p, broker);
    return r != NULL && !(r->adding && calls_off(w, p));
}

static void add_target(struct action_plan *plan, const struct action_wish *w,
                       const struct model_partition *p)
{
    char *to = action_add_object(plan, "to");
    if (w->replica_count == 0) {
        text_add(to, "the original replicas");
        return;
    }
    for (int i = 0; i < w->replica_count; i++) {
        text_add(to, "%s%d", i == 0 ? "" : ",", (int)w->replicas[i]);
    }
    if (p->leader != MODEL_NO_BROKER && !wishes(w, p->leader)) {
        text_add(to, " (the leader will change)");
    }
}

/* Describes the added and removed replicas, and returns the number added. */
static int add_work(struct action_plan *plan, const struct action_wish *w,
                    const struct model_partition *p)
{
    char size[TEXT_MAX];
    int added = 0;
    int removed = 0;
    char *adds = action_add_object(plan, "adds");
    for (int i = 0; i < w->replica_count; i++) {
        if (!is_there(w, p, w->replicas[i])) {
            text_add(adds, "%s%d", added++ == 0 ? "" : ",", (int)w->replicas[i]);
        }
    }
    const struct model_replica *leader = model_find_replica(p, p->leader);
    int64_t bytes = leader == NULL ? MODEL_UNKNOWN : leader->size_bytes;
    text_add(adds, "%s", added == 0 ? "none; no data is copied" : "");
    if (added > 0 && model_known(bytes)) {
        text_add(adds, " (%s to copy)", text_size(bytes * added, size));
    } else if (added > 0) {
        text_add(adds, " (size to copy unknown)");
    }
    char *removes = action_add_object(plan, "removes");
    for (int i = 0; i < p->replica_count; i++) {
        int32_t broker = p->replicas[i].broker;
        if (!wishes(w, broker) && is_there(w, p, broker)) {
            text_add(removes, "%s%d", removed++ == 0 ? "" : ",", (int)broker);
        }
    }
    text_add(removes, "%s", removed == 0 ? "none" : ", once the target replicas are in the ISR");
    return added;
}

bool action_copy_blocks(const struct model_partition *p)
{
    return model_known(p->topic->min_insync) && p->topic->min_insync > p->replica_count &&
           model_partition_fault(p) < MODEL_UNDER_MIN_ISR;
}

void action_warn_replicas(char verdict[TEXT_MAX], int count, int was, int64_t need)
{
    if (count == 1 && was > 1) {
        text_add(verdict, "With replication factor 1, losing the broker loses the data.");
    } else if (count < was && model_known(need) && need > count) {
        text_add(verdict,
                 "The topic has min.insync.replicas=%" PRId64
                 ": acks=all writes will fail whenever a replica is out of sync.",
                 need);
    }
}

/* Appends warnings that do not block the reassignment. `adds` is the number of new replicas. */
static void warn(char verdict[TEXT_MAX], const struct action_wish *w,
                 const struct model_partition *p, int adds)
{
    if (w->replica_count == 0) {
        return;
    }
    action_warn_replicas(verdict, w->replica_count, p->replica_count, p->topic->min_insync);
    if (adds > 0 && action_copy_blocks(p)) {
        text_add(verdict,
                 "%sWrites with acks=all will fail until the new replicas catch up, because "
                 "min.insync.replicas=%" PRId64 ".",
                 verdict[0] == '\0' ? "" : " ", p->topic->min_insync);
    }
    if (adds > 0 && p->leader == MODEL_NO_BROKER) {
        text_add(verdict, "%sThe partition is offline; copying starts when it has a leader.",
                 verdict[0] == '\0' ? "" : " ");
    }
    if (model_is_moving(p)) {
        text_add(verdict, "%sA reassignment is already in progress and will be %s.",
                 verdict[0] == '\0' ? "" : " ", calls_off(w, p) ? "cancelled first" : "replaced");
    }
}

static void judge(struct action_plan *plan, const struct action_wish *w, const struct model *m,
                  const struct model_partition *p, int adds)
{
    char *verdict = plan->verdict;
    const struct model_replica *leader = model_find_replica(p, p->leader);
    for (int i = 0; i < w->replica_count; i++) {
        const struct model_broker *b = model_find_broker(m, w->replicas[i]);
        if (b == NULL || b->host == NULL) {
            text_add(verdict, "Cannot reassign: broker %d does not exist.", (int)w->replicas[i]);
            return;
        }
        if (!b->alive && !is_there(w, p, w->replicas[i])) {
            text_add(verdict, "Cannot reassign: broker %d is down.", (int)w->replicas[i]);
            return;
        }
        if (leader != NULL && !is_there(w, p, b->id) && action_lacks_room(b, leader->size_bytes)) {
            text_add(verdict, "Cannot reassign: broker %d does not have enough free disk space.",
                     (int)b->id);
            return;
        }
    }
    if (w->replica_count == 0 && !model_is_moving(p)) {
        text_add(verdict, "Nothing to do: the partition is not being reassigned.");
        plan->already = true;
    } else if (is_so(w, p)) {
        text_add(verdict, "Nothing to do: %s.",
                 model_is_moving(p) ? "this reassignment is already in progress"
                                    : "the partition already has these replicas");
        plan->already = true;
    } else {
        plan->possible = true;
        warn(verdict, w, p, adds);
    }
}

static void add_row(struct action_plan *plan, const struct action_wish *w,
                    const struct model_partition *p)
{
    struct action_row *row =
        action_only_row(plan, p, p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader);
    plan->phases = 1u << ACTION_PHASE_REPLICAS;
    row->replicas = action_replicas_to_be(plan, p);
    row->to_replicas = (struct action_brokers){
        arena_dup(&plan->arena, w->replicas, (size_t)w->replica_count * sizeof *w->replicas),
        w->replica_count};
    row->moving = calls_off(w, p);
}

static bool plan_move(struct action_plan *plan, const struct action_wish *wish,
                      const struct model *m, const struct action_plan *said, struct err_text *text)
{
    char safe[TEXT_MAX];
    char id[UUID_TEXT_BYTES];
    (void)said;
    text_add(plan->title, "%s of %s-%d",
             wish->replica_count == 0 ? "Cancel the reassignment" : "Reassign the replicas",
             text_safe(wish->topic, safe), (int)wish->partition);
    const struct model_partition *p = model_find_partition(m, wish->topic, wish->partition);
    if (p == NULL) {
        err_set(text, "partition %.249s-%d does not exist", safe, (int)wish->partition);
        return false;
    }
    text_add(plan->premises, "%s", uuid_format(&p->topic->id, id));
    text_add(action_add_object(plan, "partition"), "%s-%d", safe, (int)p->partition);
    char *from = action_add_object(plan, "from");
    add_replicas(from, p);
    add_leader(from, p);
    add_target(plan, wish, p);
    int adds = wish->replica_count > 0 ? add_work(plan, wish, p) : 0;
    judge(plan, wish, m, p, adds);
    add_row(plan, wish, p);
    return true;
}

static void done(const struct action *a, char headline[TEXT_MAX])
{
    char safe[TEXT_MAX];
    text_add(headline, "%s: %s-%d. The partitions view shows its state.",
             a->wish.replica_count == 0 ? "Reassignment cancelled" : "Reassignment started",
             text_safe(a->wish.topic, safe), (int)a->wish.partition);
}

static const char unknown_advice[] =
    "The request may have succeeded and will not be retried. Check the "
    "partition's replicas and leader.";

const char *action_move_advice(int16_t code)
{
    switch (code) {
    case KAFKA_INVALID_REPLICA_ASSIGNMENT:
        return "The controller rejected the replica list. Nothing was changed.";
    case KAFKA_INVALID_REPLICATION_FACTOR:
        return "The controller does not allow this change of replication factor.";
    case KAFKA_NO_REASSIGNMENT_IN_PROGRESS:
        return "The reassignment had already finished.";
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        return "Reassigning partitions requires the ALTER permission on the cluster.";
    case KAFKA_NOT_CONTROLLER:
    case KAFKA_BROKER_NOT_AVAILABLE:
        return "The active controller may be changing. Try again in a few seconds.";
    default:
        return action_common_advice(code);
    }
}

static bool look(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_partition *p = model_find_partition(m, a->wish.topic, a->wish.partition);
    if (p == NULL) {
        return false;
    }
    add_replicas(now, p);
    add_leader(now, p);
    text_add(now, "%s", model_is_moving(p) ? "; reassignment in progress" : "");
    return !model_is_moving(p) && (a->wish.replica_count == 0 || is_so(&a->wish, p));
}

const struct action_kind action_move = {
    .name = "move",
    .reversible = true,
    .plan = plan_move,
    .fresh = action_moves_fresh,
    .agree = "y: apply",
    .failed = "Reassignment failed",
    .api = "AlterPartitionReassignments",
    .watch = "replicas",
    .done = done,
    .unknown = unknown_advice,
    .advice = action_move_advice,
    .look = look,
};
