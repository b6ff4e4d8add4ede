/* Aborts a transaction.
 *
 * A transaction that its coordinator owns is aborted by fencing its producer, because a marker in
 * one partition would not stop the others from committing. Only a hanging transaction gets abort
 * markers (KIP-664). If its producer's epoch is still valid, the producer could join the partition
 * just before the marker and lose new records, so it is fenced first. */
#include <stdio.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/engine/action_ops.h"
#include "console/model/transactions.h"

enum err action_spec_abort(struct action_spec *spec, const char *name, struct err_text *text)
{
    *spec = (struct action_spec){
        .id = ACTION_ABORT_TRANSACTION, .partition = -1, .broker = MODEL_NO_BROKER};
    if (name[0] == '\0' || strlen(name) >= sizeof spec->transaction) {
        err_set(text, "expected a transactional id of 1 to %zu bytes, or producer:ID",
                sizeof spec->transaction - 1);
        return ERR_INVALID;
    }
    snprintf(spec->transaction, sizeof spec->transaction, "%s", name);
    return ERR_NONE;
}

static void add_fence(struct action_plan *plan, const struct model_transaction *t)
{
    struct abort_step step = {.broker = t->coordinator, .timeout_ms = (int32_t)t->timeout_ms};
    struct action_row *row = action_resource_row(plan, t->name, NULL, "fence the producer");
    row->abort = arena_dup(&plan->arena, &step, sizeof step);
    text_add(plan->fingerprint, "coordinator %d", (int)t->coordinator);
}

static void plan_markers(struct action_plan *plan, const struct model *m,
                         const struct model_transaction *t)
{
    bool fence = false;
    for (int i = 0; t->coordinator != MODEL_NO_BROKER && i < t->partition_count; i++) {
        fence = fence || (t->partitions[i].status == TRANSACTION_HANGING &&
                          t->partitions[i].producer_epoch >= t->producer_epoch);
    }
    if (fence) {
        add_fence(plan, t);
    }
    for (int i = 0; i < t->partition_count; i++) {
        const struct transaction_partition *p = &t->partitions[i];
        const struct model_partition *part = model_find_partition(m, p->topic, p->partition);
        if (p->status != TRANSACTION_HANGING || part == NULL) {
            continue;
        }
        /* The coordinator epoch is -1 until the producer's first marker in the partition. */
        struct abort_step step = {.broker = part->leader,
                                  .topic = arena_strdup(&plan->arena, p->topic),
                                  .partition = p->partition,
                                  .first_offset = p->first_offset,
                                  .producer_id = t->producer_id,
                                  .producer_epoch = (int16_t)p->producer_epoch,
                                  .coordinator_epoch =
                                      p->coordinator_epoch < 0 ? 0 : p->coordinator_epoch};
        struct action_row *row = action_resource_row(
            plan, arena_printf(&plan->arena, "%s-%d", p->topic, (int)p->partition), NULL,
            arena_printf(&plan->arena, "abort marker for offset %lld, epoch %d, on broker %d",
                         (long long)p->first_offset, (int)p->producer_epoch, (int)part->leader));
        row->topic_id = part->topic->id;
        row->abort = arena_dup(&plan->arena, &step, sizeof step);
    }
    text_add(action_add_detail(plan, "status"), "hanging: %s",
             t->coordinator == MODEL_NO_BROKER ? "no coordinator knows this producer"
                                               : "its coordinator does not own these partitions");
    text_add(plan->notice, "read_committed consumers will never receive its records.%s",
             fence ? " The producer could still write to it, so it is fenced first: it loses any "
                     "current transaction and must restart."
                   : "");
}

static void plan_fence(struct action_plan *plan, const struct model_transaction *t)
{
    char partitions[TEXT_MAX] = "";
    add_fence(plan, t);
    text_add(plan->fingerprint, ", epoch %lld, start %lld", (long long)t->producer_epoch,
             (long long)t->started_ms);
    text_add(action_add_detail(plan, "status"), "open, not hanging: coordinator %d owns it",
             (int)t->coordinator);
    transaction_list_partitions(t, partitions);
    text_sanitize(partitions, action_add_detail(plan, "partitions"));
    text_add(plan->notice,
             "The console writes no marker. It fences the producer instead, and the coordinator "
             "aborts the transaction in all partitions. The producer must restart.");
}

static bool plan_abort(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, const struct action_plan *previewed,
                       struct err_text *text)
{
    char safe[TEXT_MAX];
    const struct model_part *part = &m->parts[MODEL_TRANSACTIONS];
    const struct model_transaction *t = transaction_find(m, spec->transaction);
    (void)previewed;
    text_add(plan->title, "Abort transaction %s", text_sanitize(spec->transaction, safe));
    if (part->read_ms == 0 ||
        (t != NULL && transaction_count_partitions(t, TRANSACTION_SUSPECT) > 0)) {
        plan->pending = true;
        text_add(plan->notice, "Checking whether the transaction is hanging.");
        return true;
    }
    if (t == NULL) {
        err_set(text, "transaction %.200s: %s", safe,
                part->error != NULL ? part->error : "not found");
        return false;
    }
    action_resource_begin(plan, t->partition_count + 1);
    text_add(action_add_detail(plan, "producer"), "%lld", (long long)t->producer_id);
    if (t->status == TRANSACTION_HANGING) {
        plan_markers(plan, m, t);
    } else if (t->doubt != NULL || !model_known(t->producer_epoch)) {
        text_add(plan->notice, "Cannot abort: the transaction may still commit, and %s.",
                 t->doubt != NULL ? t->doubt : "its coordinator did not describe it");
    } else if (strcmp(t->state, "Ongoing") == 0) {
        plan_fence(plan, t);
    } else {
        text_add(
            plan->notice, "Cannot abort: the state is %s, so %s.", text_sanitize(t->state, safe),
            t->status == TRANSACTION_IDLE ? "no transaction is open"
                                          : "the outcome is already decided. The coordinator "
                                            "finishes it once all its partitions are writable");
    }
    plan->possible = plan->row_count > 0;
    if (plan->possible) {
        snprintf(plan->confirm_name, sizeof plan->confirm_name, "%s", spec->transaction);
    }
    return true;
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    return action_cluster_fresh(spec, m, since_ms, why) &&
           m->parts[MODEL_TRANSACTIONS].read_ms != 0 && m->transactions.scanned_ms >= since_ms;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s", row->to_text);
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    bool fenced = a->plan.rows[0].abort->topic == NULL;
    int markers = a->plan.row_count - fenced;
    if (markers == 0) {
        text_add(
            headline,
            "Fenced the producer. Its transaction is aborted, unless it committed just before.");
    } else {
        text_add(headline, "Aborted: %swrote %d abort marker%s.",
                 fenced ? "fenced the producer and " : "", markers, action_plural(markers));
    }
}

static const char *advise(int16_t code)
{
    switch (code) {
    case KAFKA_CLUSTER_AUTHORIZATION_FAILED:
        return "Writing a marker requires Alter or ClusterAction on the cluster.";
    case KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
        return "Fencing a producer requires Write on its transactional id.";
    default:
        return action_common_advice(code);
    }
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_transaction *t = transaction_find(m, a->spec.transaction);
    if (m->parts[MODEL_TRANSACTIONS].state != MODEL_READ) {
        return false;
    }
    text_add(now, "%s", t == NULL ? "ended" : transaction_status_name(t->status));
    return t == NULL || t->status == TRANSACTION_IDLE ||
           (t->status == TRANSACTION_OWNED && a->result == ACTION_DONE);
}

const struct action_ops action_abort_transaction = {
    .name = "abort-transaction",
    .extra_timeout_ms = 2 * TRANSACTION_CONFIRM_MS,
    .plan = plan_abort,
    .is_fresh = is_fresh,
    .confirm_hint = "y: abort",
    .failed = "Abort failed",
    .api = "InitProducerId and WriteTxnMarkers version 1",
    .state_label = "status",
    .row = format_row,
    .done = format_success,
    .unknown = "The abort may still take effect. Check the transaction before you try again.",
    .advice = advise,
    .verify = verify,
};
