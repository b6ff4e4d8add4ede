#include "console/features/groups/share_offsets.h"

#include "common/wire/kafka_error.h"
#include "console/client/admin/groups.h"
#include "console/core/engine/admin_request.h"

enum { NO_START_OFFSET = -1 };

static struct admin_partitions changed_partitions(struct admin_request *r)
{
    struct admin_partitions partitions = {0};
    FOR_EACH(row, r->plan->rows, r->plan->row_count) {
        if (action_row_changes(r->plan, row)) {
            ADMIN_ADD_PARTITION(&r->arena, partitions, row->topic, row->partition,
                                .offset = row->after == MODEL_NONE ? NO_START_OFFSET : row->after);
        }
    }
    return partitions;
}

void share_offsets_alter(struct admin_request *r, const char *group)
{
    admin_alter_share_offsets(admin_request_admin(r, admin_request_read_rows), group,
                              changed_partitions(r));
}

static void read_deletions(struct admin_request *r, const struct admin_result *result)
{
    if (result->code != KAFKA_NONE) {
        admin_request_set_result(r, action_map_coordinator_error(result->code), result->message);
        return;
    }
    FOR_EACH_ITEM(topic, result->entries) {
        for (int row = 0; row < r->plan->row_count; row++) {
            if (action_row_changes(r->plan, &r->plan->rows[row]) &&
                str_equal(topic->name, r->plan->rows[row].topic)) {
                admin_request_add_row_result(r, row, action_map_coordinator_error(topic->code),
                                             topic->message);
            }
        }
    }
}

void share_offsets_delete(struct admin_request *r, const char *group)
{
    admin_delete_share_offsets(admin_request_admin(r, read_deletions), group,
                               changed_partitions(r));
}
