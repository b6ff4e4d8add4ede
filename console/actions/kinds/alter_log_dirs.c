#include "console/actions/engine/admin_request.h"

static void read_response(struct admin_request *r, const void *body)
{
    const struct alter_replica_log_dirs_response *response = body;
    r->result.failed = r->failed;
    for (int32_t i = 0; i < response->results.count; i++) {
        const struct alter_replica_log_dirs_response_result *t = &response->results.items[i];
        for (int32_t k = 0; k < t->partitions.count; k++) {
            admin_request_add_result(r, t->topic_name, t->partitions.items[k].partition_index,
                                     t->partitions.items[k].error_code, WIRE_STR_NULL);
        }
    }
}

/* Directories and topics are keys in Kafka's request, so each must appear only once. The rows of a
 * topic are adjacent. */
static void add_row(struct admin_request *r, struct alter_replica_log_dirs_request *body, int index)
{
    const struct action_row *row = &r->plan->rows[index];
    struct alter_replica_log_dirs_request_dir *dir = body->dirs.items;
    while (dir->topics.count > 0 && !wire_str_is(dir->path, row->to_text)) {
        dir++;
    }
    if (dir->topics.count == 0) {
        body->dirs.count++;
        dir->path = wire_str(row->to_text);
        dir->topics.items =
            arena_array(&r->arena, (size_t)r->plan->row_count, sizeof *dir->topics.items);
    }
    if (dir->topics.count == 0 ||
        !wire_str_is(dir->topics.items[dir->topics.count - 1].name, row->topic)) {
        size_t capacity = (size_t)action_rows_of_topic(r->plan, index);
        dir->topics.items[dir->topics.count++] = (struct alter_replica_log_dirs_request_topic){
            .name = wire_str(row->topic),
            .partitions = {arena_array(&r->arena, capacity, sizeof(int32_t)), 0}};
    }
    struct alter_replica_log_dirs_request_topic *topic = &dir->topics.items[dir->topics.count - 1];
    topic->partitions.items[topic->partitions.count++] = row->partition;
    r->partition_count++;
}

void admin_send_dir_moves(struct admin_request *r, struct admin_client *client,
                          const struct action *a, admin_request_done_fn *done, void *ctx)
{
    size_t rows = (size_t)a->plan.row_count;
    *r = (struct admin_request){.plan = &a->plan,
                                .batch = a->batch,
                                .read_response = read_response,
                                .done = done,
                                .ctx = ctx};
    r->failed = arena_array(&r->arena, rows, sizeof *r->failed);
    struct alter_replica_log_dirs_request *body = arena_alloc(&r->arena, sizeof *body);
    body->dirs.items = arena_array(&r->arena, rows, sizeof *body->dirs.items);
    for (int i = 0; i < a->plan.row_count; i++) {
        if (a->plan.rows[i].skip_reason == NULL) {
            add_row(r, body, i);
        }
    }
    struct client_request request = admin_request_prepare(r, WIRE_ALTER_REPLICA_LOG_DIRS, body);
    admin_client_send(client, cluster_broker(a->spec.broker), &request);
}
