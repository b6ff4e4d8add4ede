#include "common/base/assert.h"
#include "console/actions/engine/admin_request.h"

enum {
    /* The last OffsetCommit version that identifies topics by name rather than by id. */
    BY_NAME_MAX = 9,
    NO_GENERATION = -1
};

static void add_result(struct admin_request *r, struct wire_str topic, int32_t partition,
                       int16_t code)
{
    code = action_map_coordinator_error(code);
    r->result_count++;
    r->result.done += code == KAFKA_NONE;
    if (action_error_takes_priority(code, r->result.code)) {
        r->result.code = code;
        err_set(&r->message, "%.*s-%d", topic.size > 0 ? (int)topic.size : 0,
                topic.size > 0 ? topic.data : "", (int)partition);
    }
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

static void add_row(struct admin_request *r, struct offset_commit_request *q,
                    const struct action_plan *plan, int i)
{
    const struct action_row *row = &plan->rows[i];
    struct offset_commit_request_topic *t = q->topics.items;
    struct offset_commit_request_topic *last =
        q->topics.count == 0 ? NULL : &t[q->topics.count - 1];
    if (last == NULL || !wire_str_is(last->name, row->topic)) {
        last = &t[q->topics.count++];
        last->name = wire_str(arena_strdup(&r->arena, row->topic));
        last->partitions.items = arena_array(&r->arena, (size_t)action_rows_of_topic(plan, i),
                                             sizeof *last->partitions.items);
    }
    struct offset_commit_request_partition *p = &last->partitions.items[last->partitions.count++];
    p->partition_index = row->partition;
    p->committed_offset = row->after;
    p->committed_leader_epoch = -1;
    p->committed_metadata = wire_str("");
    r->partition_count++;
}

static void send_commit(struct admin_request *r, struct admin_client *a, const char *group,
                        const struct action_plan *plan)
{
    struct offset_commit_request *q = arena_alloc(&r->arena, sizeof *q);
    wire_defaults(&wire_offset_commit_request, q);
    q->group_id = wire_str(arena_strdup(&r->arena, group));
    q->generation_id_or_member_epoch = NO_GENERATION;
    q->member_id = wire_str("");
    q->topics.items = arena_array(&r->arena, (size_t)plan->row_count, sizeof *q->topics.items);
    for (int i = 0; i < plan->row_count; i++) {
        if (plan->rows[i].before != plan->rows[i].after) {
            add_row(r, q, plan, i);
        }
    }
    struct client_request request = admin_request_prepare(r, WIRE_OFFSET_COMMIT, q);
    r->read_response = read_commit_response;
    request.timeout_ms = ADMIN_TIMEOUT_MS;
    request.min_version = 2;
    request.max_version = BY_NAME_MAX;
    admin_client_send(a, cluster_coordinator(group), &request);
}

static void send_delete(struct admin_request *r, struct admin_client *a, const char *group,
                        const struct action_plan *plan)
{
    struct offset_delete_request *q = arena_alloc(&r->arena, sizeof *q);
    wire_defaults(&wire_offset_delete_request, q);
    q->group_id = wire_str(arena_strdup(&r->arena, group));
    q->topics.items = arena_array(&r->arena, (size_t)plan->row_count, sizeof *q->topics.items);
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        struct offset_delete_request_topic *t =
            q->topics.count == 0 ? NULL : &q->topics.items[q->topics.count - 1];
        if (row->before == row->after) {
            continue;
        }
        if (t == NULL || !wire_str_is(t->name, row->topic)) {
            t = &q->topics.items[q->topics.count++];
            t->name = wire_str(arena_strdup(&r->arena, row->topic));
            t->partitions.items = arena_array(&r->arena, (size_t)action_rows_of_topic(plan, i),
                                              sizeof *t->partitions.items);
        }
        t->partitions.items[t->partitions.count++].partition_index = row->partition;
        r->partition_count++;
    }
    struct client_request request = admin_request_prepare(r, WIRE_OFFSET_DELETE, q);
    r->read_response = read_delete_response;
    request.timeout_ms = ADMIN_TIMEOUT_MS;
    admin_client_send(a, cluster_coordinator(group), &request);
}

void admin_send_offsets(struct admin_request *r, struct admin_client *a, const char *group,
                        const struct action_plan *plan, admin_request_done_fn *done, void *ctx)
{
    ASSERT(plan->possible && plan->change_count > 0);
    *r = (struct admin_request){.done = done, .ctx = ctx};
    /* An offset reset either deletes all of its offsets or commits all of them, so the first
     * partition determines which API to use. */
    if (plan->rows[0].after == MODEL_NONE) {
        send_delete(r, a, group, plan);
    } else {
        send_commit(r, a, group, plan);
    }
}
