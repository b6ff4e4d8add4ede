#include "console/actions/kinds/committed_offsets.h"

enum {
    BY_NAME_MAX = 9, /* The last OffsetCommit version that identifies topics by name. */
    NO_GENERATION = -1
};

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
    bool found = false;
    for (int i = 0; i < plan->row_count && !found; i++) {
        found = selects(&plan->rows[i]);
    }
    return found;
}

static void add_result(struct admin_request *r, struct wire_str topic, int32_t partition,
                       int16_t code)
{
    admin_request_add_result(r, topic, partition, action_map_coordinator_error(code), wire_str(""));
}

static void read_delete_response(struct admin_request *r, const void *body)
{
    const struct offset_delete_response *from = body;
    r->result.code = action_map_coordinator_error(from->error_code);
    for (int32_t i = 0; i < from->topics.count; i++) {
        const struct offset_delete_response_topic *t = &from->topics.items[i];
        for (int32_t j = 0; j < t->partitions.count; j++) {
            add_result(r, t->name, t->partitions.items[j].partition_index,
                       t->partitions.items[j].error_code);
        }
    }
}

static void send_delete(struct admin_request *r, const char *group, const struct action_plan *plan)
{
    struct offset_delete_request *q = arena_alloc(&r->arena, sizeof *q);
    wire_defaults(&wire_offset_delete_request, q);
    q->group_id = wire_str(group);
    ITEMS_RESERVE(&r->arena, q->topics, plan->row_count);
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        struct offset_delete_request_topic *t =
            q->topics.count == 0 ? NULL : &q->topics.items[q->topics.count - 1];
        if (!committed_offsets_deletes(row)) {
            continue;
        }
        if (t == NULL || !wire_str_is(t->name, row->topic)) {
            t = &q->topics.items[q->topics.count++];
            t->name = wire_str(row->topic);
            ITEMS_RESERVE(&r->arena, t->partitions, action_rows_of_topic(plan, i));
        }
        t->partitions.items[t->partitions.count++].partition_index = row->partition;
    }
    r->read_response = read_delete_response;
    admin_request_send(r, cluster_coordinator(group), WIRE_OFFSET_DELETE, INT16_MAX, q);
}

static void read_commit_response(struct admin_request *r, const void *body)
{
    const struct offset_commit_response *from = body;
    for (int32_t i = 0; i < from->topics.count; i++) {
        const struct offset_commit_response_topic *t = &from->topics.items[i];
        for (int32_t j = 0; j < t->partitions.count; j++) {
            add_result(r, t->name, t->partitions.items[j].partition_index,
                       t->partitions.items[j].error_code);
        }
    }
    /* An undo may also have to delete the offsets that the reset created. */
    if (r->result.code == KAFKA_NONE && committed_offsets_any(r->plan, committed_offsets_deletes)) {
        send_delete(r, r->data, r->plan);
    }
}

static void add_commit(struct admin_request *r, struct offset_commit_request *q,
                       const struct action_plan *plan, int i)
{
    const struct action_row *row = &plan->rows[i];
    struct offset_commit_request_topic *t = q->topics.items;
    struct offset_commit_request_topic *last =
        q->topics.count == 0 ? NULL : &t[q->topics.count - 1];
    if (last == NULL || !wire_str_is(last->name, row->topic)) {
        last = &t[q->topics.count++];
        last->name = wire_str(row->topic);
        ITEMS_RESERVE(&r->arena, last->partitions, action_rows_of_topic(plan, i));
    }
    struct offset_commit_request_partition *p = &last->partitions.items[last->partitions.count++];
    p->partition_index = row->partition;
    p->committed_offset = row->after;
    p->committed_leader_epoch = -1;
    p->committed_metadata = wire_str("");
}

static void send_commit(struct admin_request *r, const char *group, const struct action_plan *plan)
{
    struct offset_commit_request *q = arena_alloc(&r->arena, sizeof *q);
    wire_defaults(&wire_offset_commit_request, q);
    q->group_id = wire_str(group);
    q->generation_id_or_member_epoch = NO_GENERATION;
    q->member_id = wire_str("");
    ITEMS_RESERVE(&r->arena, q->topics, plan->row_count);
    for (int i = 0; i < plan->row_count; i++) {
        if (committed_offsets_sets(&plan->rows[i])) {
            add_commit(r, q, plan, i);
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
