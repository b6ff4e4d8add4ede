/* Starts or cancels the reassignment of one partition (KIP-455).
 *
 * Removed replicas are deleted only after the added ones have joined the ISR. Until then,
 * cancelling restores the original replicas. */

#include "console/core/engine/replica_loss.h"
#include "console/core/engine/selection.h"
#include "console/core/snapshot/storage/tiering.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/partition_replay.h"

/* Returns the new assignment, preferred leader first. An empty one cancels the reassignment. */
static struct action_brokers target_of(const struct action_spec *spec)
{
    return *(const struct action_brokers *)spec->data;
}

static enum err set_replicas(struct action_spec *spec, const char *word, struct err_text *text)
{
    struct action_brokers *target = spec->data;
    if (strcmp(word, "cancel") != 0 &&
        (!action_parse_brokers(spec, word, target) || target->count > ACTION_MAX_REPLICAS)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "expected distinct broker ids with the preferred leader first (2,3,1), "
                        "or 'cancel'");
    }
    return ERR_NONE;
}

static void add_leader(char text[TEXT_MAX], const struct model_partition *p)
{
    if (p->leader == MODEL_NO_BROKER) {
        text_add(text, ", offline");
    } else {
        text_add(text, ", leader %d", (int)p->leader);
    }
}

/* Returns true if the ongoing reassignment must be cancelled before the new one is submitted. This
 * works around Apache Kafka's behaviour when the new assignment adds no replica: the controller
 * keeps waiting for the replicas that the old reassignment was adding. */
static bool needs_cancellation(struct action_brokers target, const struct model_partition *p)
{
    bool unwanted = ARRAY_ANY(replica, p->replicas, p->replica_count,
                              replica->adding && !action_brokers_contain(target, replica->broker));
    for (int i = 0; i < target.count; i++) {
        unwanted = unwanted && model_find_replica(p, target.ids[i]) != NULL;
    }
    return unwanted && target.count > 0;
}

/* Returns true if `broker` has a replica of `p`. A replica that is still being added does not count
 * if its reassignment is about to be cancelled. */
static bool has_replica(struct action_brokers target, const struct model_partition *p,
                        int32_t broker)
{
    const struct model_replica *r = model_find_replica(p, broker);
    return r != NULL && !(r->adding && needs_cancellation(target, p));
}

static void add_target(struct action_plan *plan, struct action_brokers target,
                       const struct model_partition *p)
{
    char *to = action_add_detail(plan, "to");
    if (target.count == 0) {
        text_add(to, "the original replicas");
        return;
    }
    action_brokers_list(to, target);
    if (p->leader != MODEL_NO_BROKER && !action_brokers_contain(target, p->leader)) {
        text_add(to, " (the leader will change)");
    }
}

/* The size of an active partition changes between the preview and its confirmation. */
static int64_t bytes_to_copy(struct action_plan *plan, struct action_brokers target,
                             const struct model *m, const struct model_partition *p)
{
    int64_t bytes = MODEL_UNKNOWN;
    for (int i = 0; i < target.count; i++) {
        if (!has_replica(target, p, target.ids[i])) {
            bytes = model_sum(bytes, tiering_bytes_to_copy(m, p, target.ids[i]));
        }
    }
    if (plan->previewed != NULL && plan->previewed->data != NULL) {
        bytes = *(const int64_t *)plan->previewed->data;
    }
    plan->data = arena_dup(&plan->arena, &bytes, sizeof bytes);
    return bytes;
}

/* Describes the added and removed replicas, and returns the number added. */
static int describe_changes(struct action_plan *plan, struct action_brokers target,
                            const struct model_partition *p, int64_t bytes)
{
    int added = 0;
    int removed = 0;
    char *adds = action_add_detail(plan, "adds");
    for (int i = 0; i < target.count; i++) {
        if (!has_replica(target, p, target.ids[i])) {
            text_add(adds, "%s%d", added++ == 0 ? "" : ",", (int)target.ids[i]);
        }
    }
    text_add(adds, "%s", added == 0 ? "none; no data is copied" : "");
    if (added > 0 && model_known(bytes)) {
        text_add(adds, " (%s to copy)", TEXT_SIZE(bytes));
    } else if (added > 0) {
        text_add(adds, " (size to copy unknown)");
    }
    char *removes = action_add_detail(plan, "removes");
    for (int i = 0; i < p->replica_count; i++) {
        int32_t broker = p->replicas[i].broker;
        if (!action_brokers_contain(target, broker) && has_replica(target, p, broker)) {
            text_add(removes, "%s%d", removed++ == 0 ? "" : ",", (int)broker);
        }
    }
    text_add(removes, "%s", removed == 0 ? "none" : ", once the target replicas are in the ISR");
    return added;
}

/* Appends warnings that do not block the reassignment. `adds` is the number of new replicas. */
static void add_warnings(struct action_plan *plan, struct action_brokers target,
                         const struct model_partition *p, int adds)
{
    if (target.count == 0) {
        return;
    }
    if (adds > 0 && p->leader == MODEL_NO_BROKER) {
        PLAN_NOTE(plan, "The partition is offline; copying starts when it has a leader.");
    }
    if (model_is_reassigning(p)) {
        PLAN_NOTE(plan, "A reassignment is already in progress and will be %s.",
                  needs_cancellation(target, p) ? "cancelled first" : "replaced");
    }
}

static void validate(struct action_plan *plan, struct action_brokers target, const struct model *m,
                     const struct model_partition *p, int adds)
{
    char *notice = plan->notice;
    const struct model_replica *leader = model_find_replica(p, p->leader);
    for (int i = 0; i < target.count; i++) {
        const struct model_broker *b = model_find_broker(m, target.ids[i]);
        if (b == NULL || b->host == NULL) {
            text_add(notice, "Cannot reassign: broker %d does not exist.", (int)target.ids[i]);
            return;
        }
        if (!b->alive && !has_replica(target, p, target.ids[i])) {
            text_add(notice, "Cannot reassign: broker %d is down or fenced.", (int)target.ids[i]);
            return;
        }
        if (leader != NULL && !has_replica(target, p, b->id) &&
            action_lacks_disk_space(b, leader->size_bytes)) {
            text_add(notice, "Cannot reassign: broker %d does not have enough free disk space.",
                     (int)b->id);
            return;
        }
    }
    if (target.count == 0 && !model_is_reassigning(p)) {
        PLAN_NOTHING_TO_DO(plan, "the partition is not being reassigned.");
    } else if (action_has_target_replicas(p, target)) {
        PLAN_NOTHING_TO_DO(plan, "%s.",
                           model_is_reassigning(p) ? "this reassignment is already in progress"
                                                   : "the partition already has these replicas");
    } else {
        plan->possible = true;
        add_warnings(plan, target, p, adds);
    }
}

static void add_row(struct action_plan *plan, struct action_brokers target,
                    const struct model_partition *p)
{
    struct action_row *row =
        action_add_single_row(plan, p, p->leader == MODEL_NO_BROKER ? MODEL_NONE : p->leader);
    plan->phases = 1u << ACTION_PHASE_REPLICAS;
    row->replicas = action_target_replicas(plan, p);
    row->to_replicas = target;
    row->cancel_first = needs_cancellation(target, p);
}

static bool plan_reassignment(struct action_plan *plan, const struct action_spec *spec,
                              const struct model *m, struct err_text *text)
{
    char safe[TEXT_MAX];
    struct action_brokers target = target_of(spec);
    text_add(plan->title, "%s of %s-%d",
             target.count == 0 ? "Cancel the reassignment" : "Reassign the replicas",
             text_sanitize(spec->topic, safe), (int)spec->partition);
    const struct model_partition *p = action_find_partition(spec, m, text);
    if (p == NULL) {
        return false;
    }
    PLAN_DETAIL(plan, "partition", "%s-%d", safe, (int)p->partition);
    char *from = action_add_detail(plan, "from");
    action_format_replicas(from, p);
    add_leader(from, p);
    add_target(plan, target, p);
    int64_t bytes = bytes_to_copy(plan, target, m, p);
    int adds = target.count > 0 ? describe_changes(plan, target, p, bytes) : 0;
    validate(plan, target, m, p, adds);
    add_row(plan, target, p);
    if (spec->copy.keeps_factor && target.count > 0 && target.count != plan->rows->replicas.count) {
        return ERR_FAIL(text, false, "the replication factor would change from %d to %d",
                        plan->rows->replicas.count, target.count);
    }
    plan->copies_data = adds > 0;
    plan->irreversible = target.count == 0 ? "the copied data is discarded; reassign again" : NULL;
    return true;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "%s: %s-%d. The partitions view shows its state.",
             target_of(&a->spec).count == 0 ? "Reassignment cancelled" : "Reassignment started",
             TEXT_SAFE(a->spec.topic), (int)a->spec.partition);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_partition *p = model_find_partition(m, a->spec.topic, a->spec.partition);
    if (p == NULL) {
        return false;
    }
    action_format_replicas(now, p);
    add_leader(now, p);
    text_add(now, "%s", model_is_reassigning(p) ? "; reassignment in progress" : "");
    return !model_is_reassigning(p) &&
           (target_of(&a->spec).count == 0 || action_has_target_replicas(p, target_of(&a->spec)));
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    if (spec->partition >= 0) {
        replica_loss_poll_topic(scope, spec->topic);
    }
}

/* "orders-3" is a partition until resolve() has seen the cluster. */
static enum err set_scope(struct action_spec *spec, const char *word, struct err_text *text)
{
    return strchr(word, ':') != NULL || action_spec_set_partition(spec, word, NULL) != ERR_NONE
               ? action_spec_set_topic_or_partition(spec, word, text)
               : ERR_NONE;
}

static enum err resolve(struct action_spec *spec, const struct model *m,
                        UNUSED struct err_text *text)
{
    const char *whole = TEXT_FORMAT("%s-%d", spec->topic, (int)spec->partition);
    if (spec->partition >= 0 && model_find_partition(m, spec->topic, spec->partition) == NULL &&
        model_find_topic(m, whole) != NULL) {
        snprintf(spec->topic, sizeof spec->topic, "%.249s", whole);
        spec->partition = -1;
    }
    if (spec->entry == NULL && (spec->partition < 0 || selection_is_many(spec))) {
        spec->ops =
            target_of(spec).count > 0 ? &action_reassign_selection : &action_cancel_selection;
    }
    return ERR_NONE;
}

const struct action_ops action_reassign = {
    .name = "move",
    .sharing = SHARES_PLAN,
    .data_size = sizeof(struct action_brokers),
    .arguments = {set_scope, set_replicas},
    .resolve = resolve,
    .reads.needs.parts = 1u << MODEL_LOG_DIRS,
    .reads.poll_scope = poll_scope,
    .plan = plan_reassignment,
    .verify = verify,
    .outcome.state_label = "replicas",
    .outcome.done = format_success,
    .outcome.failed = "Reassignment failed",
    PARTITION_REPLAY_OPS,
};
