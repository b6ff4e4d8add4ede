#include "common/base/assert.h"
#include "console/actions/engine/admin_request.h"

enum { PREFERRED = 0, UNCLEAN = 1 };

static void read_response(struct admin_request *r, const void *body)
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
    for (int32_t i = 0; i < response->replica_election_results.count; i++) {
        const struct elect_leaders_response_replica_election_result *t =
            &response->replica_election_results.items[i];
        for (int32_t j = 0; j < t->partition_result.count; j++) {
            const struct elect_leaders_response_partition_result *p = &t->partition_result.items[j];
            bool elected = may_be_elected && p->error_code == KAFKA_ELECTION_NOT_NEEDED;
            admin_request_add_result(r, t->topic, p->partition_id,
                                     elected ? KAFKA_NONE : p->error_code, p->error_message);
        }
    }
}

static void add_row(struct admin_request *r, struct elect_leaders_request *body, int index)
{
    const struct action_row *row = &r->plan->rows[index];
    struct elect_leaders_request_topic_partition *last =
        body->topic_partitions.count == 0
            ? NULL
            : &body->topic_partitions.items[body->topic_partitions.count - 1];
    if (last == NULL || !wire_str_is(last->topic, row->topic)) {
        last = &body->topic_partitions.items[body->topic_partitions.count++];
        last->topic = wire_str(row->topic);
        last->partitions.items =
            arena_array(&r->arena, (size_t)(r->batch.to - index), sizeof *last->partitions.items);
    }
    last->partitions.items[last->partitions.count++] = row->partition;
}

void admin_send_elections(struct admin_request *r, struct admin_client *a,
                          const struct action_plan *plan, struct action_batch batch,
                          admin_request_done_fn *done, void *ctx)
{
    ASSERT(batch.from < batch.to && batch.to <= plan->row_count);
    admin_request_init(r, a, plan, batch, done, ctx);
    r->read_response = read_response;
    struct elect_leaders_request *body = arena_alloc(&r->arena, sizeof *body);
    wire_defaults(&wire_elect_leaders_request, body);
    body->election_type = plan->unclean ? UNCLEAN : PREFERRED;
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    body->topic_partitions.items = arena_array(&r->arena, (size_t)(batch.to - batch.from),
                                               sizeof *body->topic_partitions.items);
    for (int i = batch.from; i < batch.to; i++) {
        if (action_row_needs(plan, &plan->rows[i], batch.phase)) {
            add_row(r, body, i);
        }
    }
    ASSERT(r->partition_count > 0);
    struct client_request request = admin_request_prepare(r, WIRE_ELECT_LEADERS, body);
    request.min_version = plan->unclean ? 1 : 0; /* Version 0 has only preferred elections. */
    admin_client_send(a, cluster_any(), &request);
}
