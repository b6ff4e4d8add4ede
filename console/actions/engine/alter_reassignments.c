#include "common/base/assert.h"
#include "console/actions/engine/admin_request.h"

enum { CANCEL = -1 }; /* A null replica list cancels the reassignment. */

static void read_response(struct admin_request *r, const void *body)
{
    const struct alter_partition_reassignments_response *response = body;
    admin_request_set_error(r, response->error_code, response->error_message);
    if (response->error_code != KAFKA_NONE) {
        return;
    }
    r->result.failed = r->failed;
    for (int32_t i = 0; i < response->responses.count; i++) {
        const struct alter_partition_reassignments_response_response *t =
            &response->responses.items[i];
        for (int32_t j = 0; j < t->partitions.count; j++) {
            const struct alter_partition_reassignments_response_partition *p =
                &t->partitions.items[j];
            admin_request_add_result(r, t->name, p->partition_index, p->error_code,
                                     p->error_message);
        }
    }
}

static void add_row(struct admin_request *r, struct alter_partition_reassignments_request *body,
                    int index)
{
    const struct action_row *row = &r->plan->rows[index];
    struct alter_partition_reassignments_request_topic *topics = body->topics.items;
    struct alter_partition_reassignments_request_topic *last =
        body->topics.count == 0 ? NULL : &topics[body->topics.count - 1];
    if (last == NULL || !wire_str_is(last->name, row->topic)) {
        last = &topics[body->topics.count++];
        last->name = wire_str(row->topic);
        last->partitions.items =
            arena_array(&r->arena, (size_t)(r->batch.to - index), sizeof *last->partitions.items);
    }
    struct alter_partition_reassignments_request_partition *p =
        &last->partitions.items[last->partitions.count++];
    p->partition_index = row->partition;
    p->replicas.items = arena_dup(&r->arena, row->to_replicas.ids,
                                  (size_t)row->to_replicas.count * sizeof *p->replicas.items);
    /* If cancel_first is set, this request only cancels the ongoing reassignment. Otherwise Apache
     * Kafka would make the new reassignment wait for the replicas that the old one added. */
    p->replicas.count =
        row->to_replicas.count > 0 && !row->cancel_first ? row->to_replicas.count : CANCEL;
}

void admin_send_reassignments(struct admin_request *r, struct admin_client *a,
                              const struct action_plan *plan, struct action_batch batch,
                              admin_request_done_fn *done, void *ctx)
{
    ASSERT(batch.from < batch.to && batch.to <= plan->row_count);
    admin_request_init(r, a, plan, batch, done, ctx);
    r->read_response = read_response;
    struct alter_partition_reassignments_request *body = arena_alloc(&r->arena, sizeof *body);
    wire_defaults(&wire_alter_partition_reassignments_request, body);
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    body->topics.items =
        arena_array(&r->arena, (size_t)(batch.to - batch.from), sizeof *body->topics.items);
    for (int i = batch.from; i < batch.to; i++) {
        if (action_row_needs(plan, &plan->rows[i], batch.phase)) {
            add_row(r, body, i);
        }
    }
    ASSERT(r->partition_count > 0);
    struct client_request request =
        admin_request_prepare(r, WIRE_ALTER_PARTITION_REASSIGNMENTS, body);
    admin_client_send(a, cluster_any(), &request);
}
