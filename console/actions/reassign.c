/* Moving a partition's replicas to other brokers (KIP-455), in another order, or to more or fewer
 * of them; and calling a move off.
 *
 * The brokers that are added copy the partition first; those that are removed delete theirs only
 * when the copies are in the ISR. Calling it off before that brings everything back. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/action_ops.h"

/* ---- the wish --------------------------------------------------------------------------------
 */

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
    if (strlen(topic) >= sizeof w->topic) {
        err_set(text, "this is no name that Kafka allows (more than 249 bytes)");
        return ERR_INVALID;
    }
    snprintf(w->topic, sizeof w->topic, "%s", topic);
    if (strcmp(words, "cancel") != 0 && !take_replicas(w, words)) {
        err_set(text, "say which brokers, the preferred leader first, each once, as in: reassign "
                      "2,3,1; or: reassign cancel");
        return ERR_INVALID;
    }
    return ERR_NONE;
}

/* ---- the plan --------------------------------------------------------------------------------
 */

static bool wishes(const struct action_wish *w, int32_t broker)
{
    for (int i = 0; i < w->replica_count; i++) {
        if (w->replicas[i] == broker) {
            return true;
        }
    }
    return false;
}

/* "1,2,+4,-3" as the screen of partitions has it. */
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
        text_add(text, ", led by %d", (int)p->leader);
    }
}

/* As the partition has it already, or will when the move under way has ended. */
static bool is_so(const struct action_wish *w, const struct model_partition *p)
{
    return action_heads_for(p, (struct action_brokers){w->replicas, w->replica_count});
}

/* Apache Kafka lets a move take another's place; but one that adds nobody ends only when whatever
 * the other one added is whole, wanted or not. */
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

/* Once it begins, and what may have to be called off is. */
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
        text_add(to, "the replicas from before the move");
        return;
    }
    for (int i = 0; i < w->replica_count; i++) {
        text_add(to, "%s%d", i == 0 ? "" : ",", (int)w->replicas[i]);
    }
    if (p->leader != MODEL_NO_BROKER && !wishes(w, p->leader)) {
        text_add(to, ", and another leader");
    }
}

/* What is copied and what is deleted. Returns how many replicas are new. */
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
    text_add(adds, "%s", added == 0 ? "nobody: nothing is copied" : "");
    if (added > 0 && model_known(bytes)) {
        text_add(adds, ", %s copied in all", text_size(bytes * added, size));
    } else if (added > 0) {
        text_add(adds, ", each copies the whole partition");
    }
    char *removes = action_add_object(plan, "removes");
    for (int i = 0; i < p->replica_count; i++) {
        int32_t broker = p->replicas[i].broker;
        if (!wishes(w, broker) && is_there(w, p, broker)) {
            text_add(removes, "%s%d", removed++ == 0 ? "" : ",", (int)broker);
        }
    }
    text_add(removes, "%s", removed == 0 ? "nobody" : ", once those that stay are in the ISR");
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
        text_add(verdict, "One replica alone: should its broker be lost, so are the records.");
    } else if (count < was && model_known(need) && need > count) {
        text_add(verdict,
                 "min.insync.replicas of the topic is %" PRId64
                 ": while one of these is not in sync, nobody can write with acks=all.",
                 need);
    }
}

/* What one may agree to, and should know; `adds` replicas are new. */
static void warn(char verdict[TEXT_MAX], const struct action_wish *w,
                 const struct model_partition *p, int adds)
{
    if (w->replica_count == 0) {
        return;
    }
    action_warn_replicas(verdict, w->replica_count, p->replica_count, p->topic->min_insync);
    if (adds > 0 && action_copy_blocks(p)) {
        text_add(verdict,
                 "%sUntil it is copied nobody can write to it with acks=all: min.insync.replicas "
                 "is %" PRId64 ".",
                 verdict[0] == '\0' ? "" : " ", p->topic->min_insync);
    }
    if (adds > 0 && p->leader == MODEL_NO_BROKER) {
        text_add(verdict, "%sIt is offline: nothing is copied before it has a leader again.",
                 verdict[0] == '\0' ? "" : " ");
    }
    if (model_is_moving(p)) {
        text_add(verdict, "%sA move is under way already: %s.", verdict[0] == '\0' ? "" : " ",
                 calls_off(w, p) ? "it is called off first" : "this takes its place");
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
            text_add(verdict, "It cannot be moved: the cluster has no broker %d.",
                     (int)w->replicas[i]);
            return;
        }
        if (!b->alive && !is_there(w, p, w->replicas[i])) {
            text_add(verdict, "It cannot be moved: broker %d is down and could not copy it.",
                     (int)w->replicas[i]);
            return;
        }
        if (leader != NULL && !is_there(w, p, b->id) && action_lacks_room(b, leader->size_bytes)) {
            text_add(verdict, "It cannot be moved: the disks of broker %d have no room for it.",
                     (int)b->id);
            return;
        }
    }
    if (w->replica_count == 0 && !model_is_moving(p)) {
        text_add(verdict, "Nothing to do: no move of this partition is under way.");
        plan->already = true;
    } else if (is_so(w, p)) {
        text_add(verdict, "Nothing to do: %s.",
                 model_is_moving(p) ? "it is on its way there already" : "these are its replicas");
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
             wish->replica_count == 0 ? "Call off the move" : "Move the replicas",
             text_safe(wish->topic, safe), (int)wish->partition);
    const struct model_partition *p = model_find_partition(m, wish->topic, wish->partition);
    if (p == NULL) {
        err_set(text, "the cluster lists no partition %.249s-%d", safe, (int)wish->partition);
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

/* ---- outcomes --------------------------------------------------------------------------------
 */

static void done(const struct action *a, char headline[TEXT_MAX])
{
    char safe[TEXT_MAX];
    text_add(headline, "%s: %s-%d. The screen of partitions shows how far it is.",
             a->wish.replica_count == 0 ? "Called off" : "Under way",
             text_safe(a->wish.topic, safe), (int)a->wish.partition);
}

static void unknown(const struct action *a, char advice[TEXT_MAX])
{
    (void)a;
    text_add(advice, "The cluster may have begun or not, and nothing is sent again. What counts is "
                     "what the cluster shows, below and in the row.");
}

const char *action_move_advice(int16_t code)
{
    switch (code) {
    case KAFKA_INVALID_REPLICA_ASSIGNMENT:
        return "The cluster does not take these brokers. Nothing was changed.";
    case KAFKA_INVALID_REPLICATION_FACTOR:
        return "The cluster does not allow another number of replicas this way.";
    case KAFKA_NO_REASSIGNMENT_IN_PROGRESS:
        return "It had ended already.";
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        return "To move replicas this user needs the right ALTER on the cluster.";
    case KAFKA_NOT_CONTROLLER:
    case KAFKA_BROKER_NOT_AVAILABLE:
        return "The quorum is choosing another controller. Try again in a few seconds.";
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
    text_add(now, "%s", model_is_moving(p) ? "; on its way" : "");
    return !model_is_moving(p) && (a->wish.replica_count == 0 || is_so(&a->wish, p));
}

const struct action_kind action_move = {
    .name = "move",
    .reversible = true,
    .plan = plan_move,
    .fresh = action_moves_fresh,
    .agree = "y does it",
    .failed = "Not moved",
    .api = "AlterPartitionReassignments",
    .watch = "replicas",
    .done = done,
    .unknown = unknown,
    .advice = action_move_advice,
    .look = look,
};
