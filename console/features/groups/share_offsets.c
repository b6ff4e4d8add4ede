#include "console/features/groups/share_offsets.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/delete_share_group_offsets.h"
#include "console/core/engine/admin_request.h"

enum { NO_START_OFFSET = -1 };

static void read_alter_response(struct admin_request *r, const void *body)
{
    const struct alter_share_group_offsets_response *from = body;
    if (from->error_code != KAFKA_NONE) {
        admin_request_set_result(r, action_map_coordinator_error(from->error_code),
                                 from->error_message);
        return;
    }
    FOR_EACH_ITEM(t, from->responses) {
        FOR_EACH_ITEM(p, t->partitions) {
            admin_request_add_result(r, t->topic_name, p->partition_index,
                                     action_map_coordinator_error(p->error_code), p->error_message);
        }
    }
}

void share_offsets_alter(struct admin_request *r, const char *group)
{
    const struct action_plan *plan = r->plan;
    struct alter_share_group_offsets_request *q = arena_alloc(&r->arena, sizeof *q);
    q->group_id = wire_str(group);
    ITEMS_RESERVE(&r->arena, q->topics, plan->row_count);
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        struct alter_share_group_offsets_request_partition p = {
            row->partition, row->after == MODEL_NONE ? NO_START_OFFSET : row->after};
        if (action_row_changes(plan, row)) {
            ADMIN_ADD_PARTITION(r, q->topics, topic_name, row->topic, action_rows_of_topic(plan, i),
                                p);
        }
    }
    r->read_response = read_alter_response;
    admin_request_send(r, cluster_coordinator(group), WIRE_ALTER_SHARE_GROUP_OFFSETS, INT16_MAX, q);
}

static void read_delete_response(struct admin_request *r, const void *body)
{
    const struct delete_share_group_offsets_response *from = body;
    if (from->error_code != KAFKA_NONE) {
        admin_request_set_result(r, action_map_coordinator_error(from->error_code),
                                 from->error_message);
        return;
    }
    FOR_EACH_ITEM(t, from->responses) {
        for (int row = 0; row < r->plan->row_count; row++) {
            if (action_row_changes(r->plan, &r->plan->rows[row]) &&
                wire_str_is(t->topic_name, r->plan->rows[row].topic)) {
                admin_request_add_row_result(r, row, action_map_coordinator_error(t->error_code),
                                             t->error_message);
            }
        }
    }
}

void share_offsets_delete(struct admin_request *r, const char *group)
{
    const struct action_plan *plan = r->plan;
    struct delete_share_group_offsets_request *q = arena_alloc(&r->arena, sizeof *q);
    const char *last = "";
    q->group_id = wire_str(group);
    ITEMS_RESERVE(&r->arena, q->topics, plan->row_count);
    for (int i = 0; i < plan->row_count; i++) {
        if (action_row_changes(plan, &plan->rows[i]) && strcmp(plan->rows[i].topic, last) != 0) {
            last = plan->rows[i].topic;
            q->topics.items[q->topics.count++].topic_name = wire_str(last);
        }
    }
    r->read_response = read_delete_response;
    admin_request_send(r, cluster_coordinator(group), WIRE_DELETE_SHARE_GROUP_OFFSETS, INT16_MAX,
                       q);
}
