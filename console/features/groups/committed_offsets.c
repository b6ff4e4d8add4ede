#include "console/features/groups/committed_offsets.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_delete.h"
#include "console/client/admin_client.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/admin_request.h"

enum {
    BY_NAME_MAX = 9, /* The last OffsetCommit version that identifies topics by name. */
    NO_GENERATION = -1
};

int64_t committed_offsets_find(const struct model_group *g, const char *topic, int32_t partition)
{
    const struct model_offset *o =
        g == NULL ? NULL : model_find_offset(g, g->offset_count, topic, partition);
    return o == NULL || !model_known(o->committed) ? MODEL_NONE : o->committed;
}

void committed_offsets_await_confirmation(struct action_plan *plan, const struct model_group *g)
{
    PLAN_WAIT(plan,
              "The offsets of group %.200s are unconfirmed. Waiting until its coordinator, broker "
              "%d, reaches its followers.",
              TEXT_SAFE(g->group), (int)g->coordinator);
}

bool committed_offsets_sets(const struct action_row *row)
{
    return (row->after != row->before || row->rewrites) && row->after != MODEL_NONE;
}

bool committed_offsets_deletes(const struct action_row *row)
{
    return row->after != row->before && row->after == MODEL_NONE;
}

bool committed_offsets_any(const struct action_plan *plan,
                           bool (*selects)(const struct action_row *row))
{
    return ARRAY_ANY(item, plan->rows, plan->row_count, selects(item));
}

static void add_result(struct admin_request *r, struct wire_str topic, int32_t partition,
                       enum kafka_error code)
{
    admin_request_add_result(r, topic, partition, action_map_coordinator_error(code), wire_str(""));
}

static void read_delete_response(struct admin_request *r, const void *body)
{
    const struct offset_delete_response *from = body;
    r->result.code = action_map_coordinator_error(from->error_code);
    FOR_EACH_ITEM(t, from->topics) {
        FOR_EACH_ITEM(p, t->partitions) {
            add_result(r, t->name, p->partition_index, p->error_code);
        }
    }
}

static void send_delete(struct admin_request *r, const char *group, const struct action_plan *plan)
{
    ADMIN_BODY(r, offset_delete_request, q);
    q->group_id = wire_str(group);
    ITEMS_RESERVE(&r->arena, q->topics, plan->row_count);
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        struct offset_delete_request_partition p = {row->partition};
        if (committed_offsets_deletes(row)) {
            ADMIN_ADD_PARTITION(r, q->topics, name, row->topic, action_rows_of_topic(plan, i), p);
        }
    }
    r->read_response = read_delete_response;
    admin_request_send(r, cluster_coordinator(group), WIRE_OFFSET_DELETE, INT16_MAX, q);
}

static void read_commit_response(struct admin_request *r, const void *body)
{
    const struct offset_commit_response *from = body;
    FOR_EACH_ITEM(t, from->topics) {
        FOR_EACH_ITEM(p, t->partitions) {
            add_result(r, t->name, p->partition_index, p->error_code);
        }
    }
    /* An undo may also have to delete the offsets that the reset created. */
    if (r->result.code == KAFKA_NONE && committed_offsets_any(r->plan, committed_offsets_deletes)) {
        send_delete(r, r->data, r->plan);
    }
}

static void send_commit(struct admin_request *r, const char *group, const struct action_plan *plan)
{
    ADMIN_BODY(r, offset_commit_request, q);
    q->group_id = wire_str(group);
    q->generation_id_or_member_epoch = NO_GENERATION;
    q->member_id = wire_str("");
    ITEMS_RESERVE(&r->arena, q->topics, plan->row_count);
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        struct offset_commit_request_partition p = {row->partition, row->after,
                                                    .committed_leader_epoch = -1,
                                                    .committed_metadata = wire_str("")};
        if (committed_offsets_sets(row)) {
            ADMIN_ADD_PARTITION(r, q->topics, name, row->topic, action_rows_of_topic(plan, i), p);
        }
    }
    struct client_request request = admin_request_prepare(r, WIRE_OFFSET_COMMIT, q);
    r->read_response = read_commit_response;
    request.timeout_ms = ADMIN_TIMEOUT_MS;
    request.min_version = 2;
    request.max_version = BY_NAME_MAX;
    admin_client_send(r->client, cluster_coordinator(group), &request);
}

void committed_offsets_send(struct admin_request *r, const char *group)
{
    r->data = arena_strdup(&r->arena, group);
    (committed_offsets_any(r->plan, committed_offsets_sets) ? send_commit : send_delete)(r, group,
                                                                                         r->plan);
}
