/* Sends the requests of the partition phases, or calls the kind's own send(). */
#include "common/base/assert.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/engine/intent.h"
#include "console/actions/engine/replica_dirs.h"

enum { CANCEL = -1 }; /* A null replica list cancels the reassignment. */
enum { PREFERRED = 0, UNCLEAN = 1 };

static void read_reassignments(struct admin_request *r, const void *body)
{
    const struct alter_partition_reassignments_response *response = body;
    admin_request_set_error(r, response->error_code, response->error_message);
    if (response->error_code != KAFKA_NONE) {
        return;
    }
    r->result.failed = r->failed;
    FOR_EACH_ITEM(t, response->responses) {
        FOR_EACH_ITEM(p, t->partitions) {
            admin_request_add_result(r, t->name, p->partition_index, p->error_code,
                                     p->error_message);
        }
    }
}

static void add_reassignment(struct admin_request *r,
                             struct alter_partition_reassignments_request *body, int index)
{
    const struct action_row *row = &r->plan->rows[index];
    struct action_brokers target = action_row_assignment(row, r->batch.phase);
    struct alter_partition_reassignments_request_partition p = {.partition_index = row->partition};
    p.replicas.items = arena_dup(&r->arena, target.ids, (size_t)target.count * sizeof *target.ids);
    /* If cancel_first is set, this request only cancels the ongoing reassignment. Otherwise Apache
     * Kafka would make the new reassignment wait for the replicas that the old one added. */
    p.replicas.count = target.count > 0 && !row->cancel_first ? target.count : CANCEL;
    ADMIN_ADD_PARTITION(r, body->topics, name, row->topic, action_rows_of_topic(r->plan, index), p);
}

void admin_send_reassignments(struct admin_request *r, struct admin_client *a,
                              const struct action_plan *plan, struct action_batch batch,
                              admin_request_done_fn *done, void *ctx)
{
    ASSERT(batch.from < batch.to && batch.to <= plan->row_count);
    admin_request_init(r, a, plan, batch, done, ctx);
    r->read_response = read_reassignments;
    struct alter_partition_reassignments_request *body = arena_alloc(&r->arena, sizeof *body);
    wire_defaults(&wire_alter_partition_reassignments_request, body);
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    ITEMS_RESERVE(&r->arena, body->topics, batch.to - batch.from);
    for (int i = batch.from; i < batch.to; i++) {
        if (action_row_needs(plan, &plan->rows[i], batch.phase)) {
            add_reassignment(r, body, i);
        }
    }
    ASSERT(r->partition_count > 0);
    admin_request_send(r, cluster_any(), WIRE_ALTER_PARTITION_REASSIGNMENTS, INT16_MAX, body);
}

static void read_elections(struct admin_request *r, const void *body)
{
    const struct elect_leaders_response *response = body;
    /* In a bulk election, or after reordering replicas, ELECTION_NOT_NEEDED counts as success: the
     * controller's automatic leader rebalancing may have run first. */
    bool may_be_elected = r->partition_count > 1 || r->plan->needs_verification;
    r->result.code = response->error_code;
    if (response->error_code != KAFKA_NONE) {
        return;
    }
    r->result.failed = r->failed;
    FOR_EACH_ITEM(t, response->replica_election_results) {
        FOR_EACH_ITEM(p, t->partition_result) {
            bool elected = may_be_elected && p->error_code == KAFKA_ELECTION_NOT_NEEDED;
            admin_request_add_result(r, t->topic, p->partition_id,
                                     elected ? KAFKA_NONE : p->error_code, p->error_message);
        }
    }
}

void admin_send_elections(struct admin_request *r, struct admin_client *a,
                          const struct action_plan *plan, struct action_batch batch,
                          admin_request_done_fn *done, void *ctx)
{
    ASSERT(batch.from < batch.to && batch.to <= plan->row_count);
    admin_request_init(r, a, plan, batch, done, ctx);
    r->read_response = read_elections;
    struct elect_leaders_request *body = arena_alloc(&r->arena, sizeof *body);
    wire_defaults(&wire_elect_leaders_request, body);
    body->election_type = plan->unclean ? UNCLEAN : PREFERRED;
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    ITEMS_RESERVE(&r->arena, body->topic_partitions, batch.to - batch.from);
    for (int i = batch.from; i < batch.to; i++) {
        if (action_row_needs(plan, &plan->rows[i], batch.phase)) {
            ADMIN_ADD_PARTITION(r, body->topic_partitions, topic, plan->rows[i].topic, batch.to - i,
                                plan->rows[i].partition);
        }
    }
    ASSERT(r->partition_count > 0);
    struct client_request request = admin_request_prepare(r, WIRE_ELECT_LEADERS, body);
    request.min_version = plan->unclean ? 1 : 0; /* Version 0 has only preferred elections. */
    admin_client_send(a, cluster_any(), &request);
}

void admin_request_start(struct admin_request *r, struct admin_client *client,
                         const struct action *a, bool validate_only, admin_request_done_fn *done,
                         void *ctx)
{
    const struct action_ops *ops = action_ops_of(a);
    struct action_batch whole = {ACTION_PHASE_RESOURCE, 0, a->plan.row_count};
    if (a->batch.phase == ACTION_PHASE_HEALING || (validate_only && a->plan.healing != NULL)) {
        admin_request_init(r, client, &a->plan, a->batch, done, ctx);
        r->validate_only = validate_only;
        intent_send(r, a);
        return;
    }
    if (ops->send == NULL && a->batch.phase == ACTION_PHASE_DIRS) {
        admin_request_init(r, client, &a->plan, a->batch, done, ctx);
        replica_dirs_send(r);
        return;
    }
    if (ops->send == NULL) {
        (a->batch.phase != ACTION_PHASE_LEADERS ? admin_send_reassignments : admin_send_elections)(
            r, client, &a->plan, a->batch, done, ctx);
        return;
    }
    admin_request_init(r, client, &a->plan, validate_only ? whole : a->batch, done, ctx);
    r->validate_only = validate_only;
    r->read_response = ops->read_response;
    ops->send(r, a);
}
