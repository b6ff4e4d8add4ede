/* Aborts a transaction.
 *
 * A transaction that its coordinator owns is aborted by fencing its producer, because a marker in
 * one partition would not stop the others from committing. Only a hanging transaction gets abort
 * markers (KIP-664). If its producer's epoch is still valid, the producer could join the partition
 * just before the marker and lose new records, so it is fenced first. */

#include "common/wire/kafka_error.h"
#include "console/client/admin/partitions.h"
#include "console/client/admin_client.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/snapshot/transactions.h"
#include "console/features/transactions/kinds.h"

enum { FENCE_RETRY_MS = 100, FENCE_ATTEMPTS = ADMIN_TIMEOUT_MS / FENCE_RETRY_MS };

/* The data of a row: a marker or, if `topic` is NULL, fencing the producer. */
struct abort_step {
    int32_t broker;     /* The partition's leader, or the coordinator. */
    int32_t timeout_ms; /* The transaction timeout, which fencing preserves. */
    const char *topic;
    int32_t partition;
    int64_t first_offset;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t coordinator_epoch;
};

/* The spec's data is the name of the transaction: a transactional id or "producer:ID". */
static enum err set_transaction(struct action_spec *spec, const char *word, struct err_text *text)
{
    if (word[0] == '\0' || strlen(word) >= ACTION_GROUP_BYTES) {
        return ERR_FAIL(text, ERR_INVALID,
                        "expected a transactional id of 1 to %d bytes, or producer:ID",
                        ACTION_GROUP_BYTES - 1);
    }
    spec->data = arena_strdup(&spec->arena, word);
    return ERR_NONE;
}

static void add_fence(struct action_plan *plan, const struct model_transaction *t)
{
    struct abort_step step = {.broker = t->coordinator, .timeout_ms = (int32_t)t->timeout_ms};
    struct action_row *row = action_resource_row(plan, t->name, NULL, "fence the producer");
    row->data = arena_dup(&plan->arena, &step, sizeof step);
    text_add(plan->fingerprint, "coordinator %d", (int)t->coordinator);
}

static void plan_markers(struct action_plan *plan, const struct model *m,
                         const struct model_transaction *t)
{
    bool fence = t->coordinator != MODEL_NO_BROKER &&
                 ARRAY_ANY(partition, t->partitions, t->partition_count,
                           partition->status == TRANSACTION_HANGING &&
                               partition->producer_epoch >= t->producer_epoch);
    if (fence) {
        add_fence(plan, t);
    }
    FOR_EACH(p, t->partitions, t->partition_count) {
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
                                  .coordinator_epoch = MAX(p->coordinator_epoch, 0)};
        struct action_row *row = action_resource_row(
            plan, arena_printf(&plan->arena, "%s-%d", p->topic, (int)p->partition), NULL,
            arena_printf(&plan->arena, "abort marker for offset %lld, epoch %d, on broker %d",
                         (long long)p->first_offset, (int)p->producer_epoch, (int)part->leader));
        row->topic_id = part->topic->id;
        row->data = arena_dup(&plan->arena, &step, sizeof step);
    }
    PLAN_DETAIL(plan, "status", "hanging: %s",
                t->coordinator == MODEL_NO_BROKER
                    ? "no coordinator knows this producer"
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
    PLAN_DETAIL(plan, "status", "open, not hanging: coordinator %d owns it", (int)t->coordinator);
    transaction_list_partitions(t, partitions);
    text_sanitize(partitions, action_add_detail(plan, "partitions"));
    text_add(plan->notice,
             "The console writes no marker. It fences the producer instead, and the coordinator "
             "aborts the transaction in all partitions. The producer must restart.");
}

static bool plan_abort(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    char safe[TEXT_MAX];
    const char *name = spec->data;
    const struct model_part *part = &m->parts[MODEL_TRANSACTIONS];
    const struct model_transaction *t = transaction_find(m, name);
    text_add(plan->title, "Abort transaction %s", text_sanitize(name, safe));
    if (part->read_ms == 0 ||
        (t != NULL && transaction_count_partitions(t, TRANSACTION_SUSPECT) > 0)) {
        PLAN_WAIT(plan, "Checking whether the transaction is hanging.");
        return true;
    }
    if (t == NULL) {
        return ERR_FAIL(text, false, "transaction %.200s: %s", safe,
                        text_or(part->error, "not found"));
    }
    action_resource_begin(plan, t->partition_count + 1);
    PLAN_DETAIL(plan, "producer", "%lld", (long long)t->producer_id);
    if (t->status == TRANSACTION_HANGING) {
        plan_markers(plan, m, t);
    } else if (t->doubt != NULL || !model_known(t->producer_epoch)) {
        text_add(plan->notice, "Cannot abort: the transaction may still commit, and %s.",
                 text_or(t->doubt, "its coordinator did not describe it"));
    } else if (strcmp(t->state, "Ongoing") == 0) {
        plan_fence(plan, t);
    } else {
        text_add(
            plan->notice, "Cannot abort: the state is %s, so %s.", text_sanitize(t->state, safe),
            t->status == TRANSACTION_IDLE ? "no transaction is open"
                                          : "the outcome is already decided. The coordinator "
                                            "finishes it once all its partitions are writable");
    }
    FOR_EACH(p, t->partitions, t->partition_count) {
        if (t->status != TRANSACTION_HANGING || p->status == TRANSACTION_HANGING) {
            PLAN_EFFECT(plan, EFFECT_HIDES_RECORDS, p->topic, p->partition, .from = p->first_offset,
                        .to = MODEL_NONE);
        }
    }
    plan->possible = plan->row_count > 0;
    if (plan->possible) {
        text_format(plan->confirm_name, "%s", name);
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

static void kafka_command(const struct action *a, struct bytes *out)
{
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct abort_step *step = a->plan.rows[i].data;
        kafka_command_begin(out, a, "kafka-transactions.sh");
        if (step->topic == NULL) {
            kafka_command_option(out, "forceTerminateTransaction --transactionalId",
                                 a->plan.rows[i].topic);
        } else {
            kafka_command_option(out, "abort --topic", step->topic);
            bytes_printf(out, " --partition %d --start-offset %lld", (int)step->partition,
                         (long long)step->first_offset);
        }
    }
}

static void send_step(void *ctx);

static enum kafka_error marker_error(const struct admin_result *result)
{
    enum kafka_error code = admin_entry_at(result, 0).code;
    /* These errors can also follow the append, so the marker may still be committed. */
    return code == KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND || code == KAFKA_NOT_LEADER_OR_FOLLOWER
               ? KAFKA_REQUEST_TIMED_OUT
               : code;
}

static void on_response(void *ctx, const struct admin_result *from)
{
    struct admin_request *r = ctx;
    const struct action_row *row = &r->plan->rows[r->result.done];
    const struct abort_step *step = row->data;
    int *fence_attempts = r->data;
    enum kafka_error code = from->not_sent ? KAFKA_BROKER_NOT_AVAILABLE : KAFKA_NETWORK_EXCEPTION;
    if (from->error == ERR_NONE) {
        code = step->topic == NULL ? action_map_coordinator_error(from->code) : marker_error(from);
    }
    /* The coordinator responds with this error until it has written its markers. */
    if (code == KAFKA_CONCURRENT_TRANSACTIONS && ++*fence_attempts < FENCE_ATTEMPTS) {
        admin_client_defer(r->client, FENCE_RETRY_MS, send_step, r);
        return;
    }
    if (code == KAFKA_NONE) {
        r->failed[r->result.done++] = false;
    } else if (step->topic == NULL && *fence_attempts > 0) {
        r->result.code = KAFKA_REQUEST_TIMED_OUT;
        err_set(&r->message, "the coordinator has not finished the transaction (%s)",
                kafka_error_name(code));
    } else {
        admin_request_set_error(r, code, from->error == ERR_NONE ? row->topic : from->message);
    }
    if (code == KAFKA_NONE && r->result.done < r->plan->row_count) {
        send_step(r);
    } else {
        admin_request_complete(r);
    }
}

static void send_step(void *ctx)
{
    struct admin_request *r = ctx;
    const struct action_row *row = &r->plan->rows[r->result.done];
    const struct abort_step *step = row->data;
    struct admin admin = admin_request_admin_with(r, on_response, r);
    if (step->topic == NULL) {
        admin_fence_producer(admin, step->broker, row->topic, step->timeout_ms);
    } else {
        admin_abort_transaction(
            admin, step->broker,
            (struct admin_partition){.topic = step->topic, .partition = step->partition},
            (struct admin_transaction){step->producer_id, step->producer_epoch,
                                       step->coordinator_epoch});
    }
}

/* Sends the steps in order, and stops at the first failure. A marker is therefore never written
 * unless the fence before it has succeeded. */
static void send_steps(struct admin_request *r, UNUSED const struct action *a)
{
    r->data = arena_alloc(&r->arena, sizeof(int));
    r->result.failed = r->failed;
    send_step(r);
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    const struct abort_step *first = a->plan.rows[0].data;
    bool fenced = first->topic == NULL;
    int markers = a->plan.row_count - fenced;
    if (markers == 0) {
        text_add(
            headline,
            "Fenced the producer. Its transaction is aborted, unless it committed just before.");
    } else {
        text_add(headline, "Aborted: %swrote %d abort marker%s.",
                 fenced ? "fenced the producer and " : "", markers, text_plural(markers));
    }
}

static const char *advise(enum kafka_error code)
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
    const struct model_transaction *t = transaction_find(m, a->spec.data);
    if (m->parts[MODEL_TRANSACTIONS].state != MODEL_READ) {
        return false;
    }
    text_add(now, "%s", t == NULL ? "ended" : transaction_status_name(t->status));
    return t == NULL || t->status == TRANSACTION_IDLE ||
           (t->status == TRANSACTION_OWNED && a->result == ACTION_DONE);
}

static void list_rights(struct right_list *out, const struct action_plan *plan,
                        UNUSED const struct action_spec *spec)
{
    FOR_EACH(row, plan->rows, plan->row_count) {
        bool fences = ((const struct abort_step *)row->data)->topic == NULL;
        if (fences) {
            rights_add(out, ACL_TRANSACTIONAL_ID, row->topic, ACL_WRITE);
        } else if (rights_lack_on_cluster(out->model, ACL_CLUSTER_ACTION)) {
            rights_add(out, ACL_CLUSTER, NULL, ACL_ALTER); /* Either one allows a marker. */
        }
    }
}

const struct action_ops action_abort_transaction = {
    .name = "abort-transaction",
    .sharing = SHARES_PLAN,
    .reads.extra_timeout_ms = 2 * TRANSACTION_CONFIRM_MS,
    .arguments = {set_transaction},
    .reads.needs = {.parts = 1u << MODEL_TRANSACTIONS | 1u << MODEL_QUORUM | 1u << MODEL_ACLS,
                    .everything = true},
    .rights.list = list_rights,
    .plan = plan_abort,
    .preview.kafka_command = kafka_command,
    .send = send_steps,
    .reads.is_fresh = is_fresh,
    .preview.confirm_hint = "y: abort",
    .outcome.failed = "Abort failed",
    .outcome.api = "InitProducerId and WriteTxnMarkers version 1",
    .outcome.state_label = "status",
    .preview.row = format_row,
    .outcome.done = format_success,
    .outcome.unknown =
        "The abort may still take effect. Check the transaction before you try again.",
    .outcome.advice = advise,
    .verify = verify,
    .replay.irreversible = "an aborted transaction cannot be committed",
};
