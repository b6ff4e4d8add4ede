#include "console/core/engine/partition_requests.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/elect_leaders.h"
#include "console/client/admin_client.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/replica_dirs.h"

enum { CANCEL = -1 }; /* A null replica list cancels the reassignment. */
enum { PREFERRED = 0, UNCLEAN = 1 };
/* The controller gives up on a silent leader 8 s after the last other handover has ended. */
enum { HANDOVER_EXTRA_MS = 10000 };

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

static void send_reassignments(struct admin_request *r)
{
    r->read_response = read_reassignments;
    ADMIN_BODY(r, alter_partition_reassignments_request, body);
    body->timeout_ms = ADMIN_TIMEOUT_MS;
    ITEMS_RESERVE(&r->arena, body->topics, r->batch.to - r->batch.from);
    for (int i = r->batch.from; i < r->batch.to; i++) {
        if (action_row_needs(r->plan, &r->plan->rows[i], r->batch.phase)) {
            add_reassignment(r, body, i);
        }
    }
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

static void send_elections(struct admin_request *r)
{
    r->read_response = read_elections;
    ADMIN_BODY(r, elect_leaders_request, body);
    body->election_type = r->plan->unclean ? UNCLEAN : PREFERRED;
    body->skips_handover = r->plan->skips_handover;
    int32_t extra_ms = r->plan->may_hand_over ? HANDOVER_EXTRA_MS : 0;
    body->timeout_ms = ADMIN_TIMEOUT_MS + extra_ms;
    ITEMS_RESERVE(&r->arena, body->topic_partitions, r->batch.to - r->batch.from);
    for (int i = r->batch.from; i < r->batch.to; i++) {
        if (action_row_needs(r->plan, &r->plan->rows[i], r->batch.phase)) {
            ADMIN_ADD_PARTITION(r, body->topic_partitions, topic, r->plan->rows[i].topic,
                                r->batch.to - i, r->plan->rows[i].partition);
        }
    }
    struct client_request request = admin_request_prepare(r, WIRE_ELECT_LEADERS, body);
    request.timeout_ms += extra_ms;
    request.min_version = r->plan->unclean ? 1 : 0; /* Version 0 has only preferred elections. */
    admin_client_send(r->client, cluster_any(), &request);
}

void admin_request_send_partitions(struct admin_request *r)
{
    ASSERT(r->partition_count > 0 && r->batch.to <= r->plan->row_count);
    (r->batch.phase == ACTION_PHASE_LEADERS ? send_elections : send_reassignments)(r);
}

void admin_request_start(struct admin_request *r, struct admin_client *client,
                         const struct action *a, bool validate_only, admin_request_done_fn *done,
                         void *ctx)
{
    const struct action_ops *ops = a->spec.ops;
    bool is_healing =
        a->batch.phase == ACTION_PHASE_HEALING || (validate_only && a->plan.healing != NULL);
    struct action_batch whole = {ACTION_PHASE_RESOURCE, 0, a->plan.row_count};
    admin_request_init(r, client, &a->plan, validate_only && !is_healing ? whole : a->batch, done,
                       ctx);
    r->validate_only = validate_only;
    if (is_healing) {
        intent_send(r, a);
    } else if (ops->send != NULL) {
        r->read_response = ops->read_response;
        ops->send(r, a);
    } else if (a->batch.phase == ACTION_PHASE_DIRS) {
        replica_dirs_send(r);
    } else {
        admin_request_send_partitions(r);
    }
}
