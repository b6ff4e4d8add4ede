/* Starts or cancels the reassignment of one partition (KIP-455).
 *
 * Removed replicas are deleted only after the added ones have joined the ISR. Until then,
 * cancelling restores the original replicas. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/engine/action_ops.h"

static bool parse_replicas(struct action_spec *spec, const char *words)
{
    while (spec->replica_count < ACTION_MAX_REPLICAS && words[0] >= '0' && words[0] <= '9') {
        char *end = NULL;
        long long id = strtoll(words, &end, 10);
        for (int i = 0; i < spec->replica_count; i++) {
            if (spec->replicas[i] == id) {
                return false;
            }
        }
        if (id > INT32_MAX) {
            return false;
        }
        spec->replicas[spec->replica_count++] = (int32_t)id;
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

enum err action_spec_reassign(struct action_spec *spec, const char *topic, int32_t partition,
                              const char *words, struct err_text *text)
{
    *spec = (struct action_spec){.id = ACTION_REASSIGN, .partition = partition};
    if (action_spec_set_topic(spec, topic, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    if (strcmp(words, "cancel") != 0 && !parse_replicas(spec, words)) {
        err_set(
            text,
            "expected distinct broker ids with the preferred leader first (2,3,1), or 'cancel'");
        return ERR_INVALID;
    }
    return ERR_NONE;
}

static bool is_requested(const struct action_spec *spec, int32_t broker)
{
    for (int i = 0; i < spec->replica_count; i++) {
        if (spec->replicas[i] == broker) {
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
static bool matches_spec(const struct action_spec *spec, const struct model_partition *p)
{
    return action_has_target_replicas(p,
                                      (struct action_brokers){spec->replicas, spec->replica_count});
}

/* Returns true if the ongoing reassignment must be cancelled before the new one is submitted. This
 * works around Apache Kafka's behaviour when the new assignment adds no replica: the controller
 * keeps waiting for the replicas that the old reassignment was adding. */
static bool needs_cancellation(const struct action_spec *spec, const struct model_partition *p)
{
    bool unwanted = false;
    for (int i = 0; i < p->replica_count; i++) {
        unwanted =
            unwanted || (p->replicas[i].adding && !is_requested(spec, p->replicas[i].broker));
    }
    for (int i = 0; i < spec->replica_count; i++) {
        unwanted = unwanted && model_find_replica(p, spec->replicas[i]) != NULL;
    }
    return unwanted && spec->replica_count > 0;
}

/* Returns true if `broker` has a replica of `p`. A replica that is still being added does not count
 * if its reassignment is about to be cancelled. */
static bool has_replica(const struct action_spec *spec, const struct model_partition *p,
                        int32_t broker)
{
    const struct model_replica *r = model_find_replica(p, broker);
    return r != NULL && !(r->adding && needs_cancellation(spec, p));
}

static void add_target(struct action_plan *plan, const struct action_spec *spec,
                       const struct model_partition *p)
{
    char *to = action_add_detail(plan, "to");
    if (spec->replica_count == 0) {
        text_add(to, "the original replicas");
        return;
    }
    for (int i = 0; i < spec->replica_count; i++) {
        text_add(to, "%s%d", i == 0 ? "" : ",", (int)spec->replicas[i]);
    }
    if (p->leader != MODEL_NO_BROKER && !is_requested(spec, p->leader)) {
        text_add(to, " (the leader will change)");
    }
}

/* Describes the added and removed replicas, and returns the number added. */
static int describe_changes(struct action_plan *plan, const struct action_spec *spec,
                            const struct model_partition *p)
{
    char size[TEXT_MAX];
    int added = 0;
    int removed = 0;
    char *adds = action_add_detail(plan, "adds");
    for (int i = 0; i < spec->replica_count; i++) {
        if (!has_replica(spec, p, spec->replicas[i])) {
            text_add(adds, "%s%d", added++ == 0 ? "" : ",", (int)spec->replicas[i]);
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
    char *removes = action_add_detail(plan, "removes");
    for (int i = 0; i < p->replica_count; i++) {
        int32_t broker = p->replicas[i].broker;
        if (!is_requested(spec, broker) && has_replica(spec, p, broker)) {
            text_add(removes, "%s%d", removed++ == 0 ? "" : ",", (int)broker);
        }
    }
    text_add(removes, "%s", removed == 0 ? "none" : ", once the target replicas are in the ISR");
    return added;
}

bool action_copy_blocks_writes(const struct model_partition *p)
{
    return model_known(p->topic->min_insync) && p->topic->min_insync > p->replica_count &&
           model_partition_fault(p) < MODEL_UNDER_MIN_ISR;
}

void action_warn_replicas(char notice[TEXT_MAX], int count, int old_count, int64_t min_isr)
{
    if (count == 1 && old_count > 1) {
        text_add(notice, "With replication factor 1, losing the broker loses the data.");
    } else if (count < old_count && model_known(min_isr) && min_isr > count) {
        text_add(notice,
                 "The topic has min.insync.replicas=%" PRId64
                 ": acks=all writes will fail whenever a replica is out of sync.",
                 min_isr);
    }
}

/* Appends warnings that do not block the reassignment. `adds` is the number of new replicas. */
static void add_warnings(char notice[TEXT_MAX], const struct action_spec *spec,
                         const struct model_partition *p, int adds)
{
    if (spec->replica_count == 0) {
        return;
    }
    action_warn_replicas(notice, spec->replica_count, p->replica_count, p->topic->min_insync);
    if (adds > 0 && action_copy_blocks_writes(p)) {
        text_add(notice,
                 "%sWrites with acks=all will fail until the new replicas catch up, because "
                 "min.insync.replicas=%" PRId64 ".",
                 notice[0] == '\0' ? "" : " ", p->topic->min_insync);
    }
    if (adds > 0 && p->leader == MODEL_NO_BROKER) {
        text_add(notice, "%sThe partition is offline; copying starts when it has a leader.",
                 notice[0] == '\0' ? "" : " ");
    }
    if (model_is_reassigning(p)) {
        text_add(notice, "%sA reassignment is already in progress and will be %s.",
                 notice[0] == '\0' ? "" : " ",
                 needs_cancellation(spec, p) ? "cancelled first" : "replaced");
    }
}

static void validate(struct action_plan *plan, const struct action_spec *spec,
                     const struct model *m, const struct model_partition *p, int adds)
{
    char *notice = plan->notice;
    const struct model_replica *leader = model_find_replica(p, p->leader);
    for (int i = 0; i < spec->replica_count; i++) {
        const struct model_broker *b = model_find_broker(m, spec->replicas[i]);
        if (b == NULL || b->host == NULL) {
            text_add(notice, "Cannot reassign: broker %d does not exist.", (int)spec->replicas[i]);
            return;
        }
        if (!b->alive && !has_replica(spec, p, spec->replicas[i])) {
            text_add(notice, "Cannot reassign: broker %d is down.", (int)spec->replicas[i]);
            return;
        }
        if (leader != NULL && !has_replica(spec, p, b->id) &&
            action_lacks_disk_space(b, leader->size_bytes)) {
            text_add(notice, "Cannot reassign: broker %d does not have enough free disk space.",
                     (int)b->id);
            return;
        }
    }
    if (spec->replica_count == 0 && !model_is_reassigning(p)) {
        text_add(notice, "Nothing to do: the partition is not being reassigned.");
        plan->already_applied = true;
    } else if (matches_spec(spec, p)) {
        text_add(notice, "Nothing to do: %s.",
                 model_is_reassigning(p) ? "this reassignment is already in progress"
                                         : "the partition already has these replicas");
        plan->already_applied = true;
    } else {
        plan->possible = true;
        add_warnings(notice, spec, p, adds);
    }
}

static void add_row(struct action_plan *plan, const struct action_spec *spec,
                    const struct model_partition *p)
{
    struct action_row *row =
        action_add_single_row(plan, p, p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader);
    plan->phases = 1u << ACTION_PHASE_REPLICAS;
    row->replicas = action_target_replicas(plan, p);
    row->to_replicas =
        (struct action_brokers){arena_dup(&plan->arena, spec->replicas,
                                          (size_t)spec->replica_count * sizeof *spec->replicas),
                                spec->replica_count};
    row->cancel_first = needs_cancellation(spec, p);
}

static bool plan_reassignment(struct action_plan *plan, const struct action_spec *spec,
                              const struct model *m, const struct action_plan *previewed,
                              struct err_text *text)
{
    char safe[TEXT_MAX];
    char id[UUID_TEXT_BYTES];
    (void)previewed;
    text_add(plan->title, "%s of %s-%d",
             spec->replica_count == 0 ? "Cancel the reassignment" : "Reassign the replicas",
             text_sanitize(spec->topic, safe), (int)spec->partition);
    const struct model_partition *p = model_find_partition(m, spec->topic, spec->partition);
    if (p == NULL) {
        err_set(text, "partition %.249s-%d does not exist", safe, (int)spec->partition);
        return false;
    }
    text_add(plan->fingerprint, "%s", uuid_format(&p->topic->id, id));
    text_add(action_add_detail(plan, "partition"), "%s-%d", safe, (int)p->partition);
    char *from = action_add_detail(plan, "from");
    add_replicas(from, p);
    add_leader(from, p);
    add_target(plan, spec, p);
    int adds = spec->replica_count > 0 ? describe_changes(plan, spec, p) : 0;
    validate(plan, spec, m, p, adds);
    add_row(plan, spec, p);
    plan->copies_data = adds > 0;
    return true;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    char safe[TEXT_MAX];
    text_add(headline, "%s: %s-%d. The partitions view shows its state.",
             a->spec.replica_count == 0 ? "Reassignment cancelled" : "Reassignment started",
             text_sanitize(a->spec.topic, safe), (int)a->spec.partition);
}

static const char unknown_advice[] =
    "The request may have succeeded and will not be retried. Check the "
    "partition's replicas and leader.";

const char *action_reassign_advice(int16_t code)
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

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_partition *p = model_find_partition(m, a->spec.topic, a->spec.partition);
    if (p == NULL) {
        return false;
    }
    add_replicas(now, p);
    add_leader(now, p);
    text_add(now, "%s", model_is_reassigning(p) ? "; reassignment in progress" : "");
    return !model_is_reassigning(p) && (a->spec.replica_count == 0 || matches_spec(&a->spec, p));
}

const struct action_ops action_reassign = {
    .name = "move",
    .reversible = true,
    .plan = plan_reassignment,
    .is_fresh = action_reassignments_fresh,
    .confirm_hint = "y: apply",
    .failed = "Reassignment failed",
    .api = "AlterPartitionReassignments",
    .state_label = "replicas",
    .done = format_success,
    .unknown = unknown_advice,
    .advice = action_reassign_advice,
    .verify = verify,
};
