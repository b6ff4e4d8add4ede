#include "console/core/engine/partition_requests.h"

#include "common/wire/kafka_error.h"
#include "console/client/admin/partitions.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/replica_dirs.h"

/* The controller gives up on a silent leader 8 s after the last other handover has ended. */
enum { HANDOVER_EXTRA_MS = 10000 };

/* In a bulk election, or after reordering replicas, ELECTION_NOT_NEEDED counts as success: the
 * controller's automatic leader rebalancing may have run first. */
static void read_elections(struct admin_request *r, const struct admin_result *result)
{
    bool may_be_elected = r->partition_count > 1 || r->plan->needs_verification;
    FOR_EACH_MUTABLE(entry, result->entries.items, result->entries.count) {
        if (may_be_elected && entry->code == KAFKA_ELECTION_NOT_NEEDED) {
            entry->code = KAFKA_NONE;
        }
    }
    admin_request_read_rows(r, result);
}

void admin_request_send_partitions(struct admin_request *r)
{
    ASSERT(r->partition_count > 0 && r->batch.to <= r->plan->row_count);
    struct admin_partitions partitions = {0};
    FOR_EACH_BATCH_ROW(row, r->plan, r->batch) {
        struct action_brokers target = action_row_assignment(row, r->batch.phase);
        /* If cancel_first is set, this request only cancels the ongoing reassignment. Otherwise
         * Apache Kafka would make the new one wait for the replicas that the old one added. */
        if (action_row_needs(r->plan, row, r->batch.phase)) {
            ADMIN_ADD_PARTITION(&r->arena, partitions, row->topic, row->partition,
                                .replicas = target.ids,
                                .replica_count = row->cancel_first ? 0 : target.count);
        }
    }
    if (r->batch.phase != ACTION_PHASE_LEADERS) {
        admin_reassign(admin_request_admin(r, admin_request_read_rows), partitions);
        return;
    }
    admin_elect_leaders(admin_request_admin(r, read_elections), partitions,
                        (struct admin_election){r->plan->unclean, r->plan->skips_handover,
                                                r->plan->may_hand_over ? HANDOVER_EXTRA_MS : 0});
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
        ops->send(r, a);
    } else if (a->batch.phase == ACTION_PHASE_DIRS) {
        replica_dirs_send(r);
    } else {
        admin_request_send_partitions(r);
    }
}
