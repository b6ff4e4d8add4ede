#include "console/features/groups/committed_offsets.h"

#include "common/wire/kafka_error.h"
#include "console/client/admin/groups.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/admin_request.h"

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

bool committed_offsets_are_known(struct action_plan *plan, const struct model_group *g,
                                 const char *verb)
{
    if (g->offsets_unconfirmed) {
        committed_offsets_await_confirmation(plan, g);
    } else if (g->members_state == MODEL_UNREAD || g->offsets_state == MODEL_UNREAD) {
        PLAN_WAIT(plan, "Waiting for the group's members and offsets.");
    } else if (g->members_state != MODEL_READ || g->offsets_state != MODEL_READ) {
        text_add(plan->notice, "Cannot %s: failed to read the group's members or offsets%s%s.",
                 verb, g->error == NULL ? "" : ": ", TEXT_SAFE(text_or(g->error, "")));
    } else {
        return true;
    }
    return false;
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

static struct admin_partitions select_rows(struct admin_request *r,
                                           bool (*selects)(const struct action_row *row))
{
    struct admin_partitions partitions = {0};
    FOR_EACH(row, r->plan->rows, r->plan->row_count) {
        if (selects(row)) {
            ADMIN_ADD_PARTITION(&r->arena, partitions, row->topic, row->partition,
                                .offset = row->after == MODEL_NONE ? -1 : row->after);
        }
    }
    return partitions;
}

static void send_delete(struct admin_request *r, const char *group)
{
    admin_delete_offsets(admin_request_admin(r, admin_request_read_rows), group,
                         select_rows(r, committed_offsets_deletes));
}

static void read_commit(struct admin_request *r, const struct admin_result *result)
{
    admin_request_read_rows(r, result);
    /* An undo may also have to delete the offsets that the reset created. */
    if (r->result.code == KAFKA_NONE && committed_offsets_any(r->plan, committed_offsets_deletes)) {
        send_delete(r, r->data);
    }
}

void committed_offsets_send(struct admin_request *r, const char *group)
{
    r->data = arena_strdup(&r->arena, group);
    if (committed_offsets_any(r->plan, committed_offsets_sets)) {
        admin_commit_offsets(admin_request_admin(r, read_commit), group,
                             select_rows(r, committed_offsets_sets), NULL);
    } else {
        send_delete(r, group);
    }
}

static bool changes_offset(const struct action_row *row)
{
    return committed_offsets_sets(row) || committed_offsets_deletes(row);
}

static void read_deleted_topics(struct admin_request *r, const struct admin_result *result)
{
    if (result->code != KAFKA_NONE) {
        admin_request_read_rows(r, result);
        return;
    }
    FOR_EACH_ITEM(topic, result->entries) {
        for (int i = 0; i < r->plan->row_count; i++) {
            if (changes_offset(&r->plan->rows[i]) &&
                str_equal(topic->name, r->plan->rows[i].topic)) {
                admin_request_add_row_result(r, i, action_map_coordinator_error(topic->code),
                                             topic->message);
            }
        }
    }
}

void committed_offsets_send_share(struct admin_request *r, const char *group, bool deletes_topics)
{
    struct admin_partitions partitions = select_rows(r, changes_offset);
    if (deletes_topics) {
        admin_delete_share_offsets(admin_request_admin(r, read_deleted_topics), group, partitions);
    } else {
        admin_alter_share_offsets(admin_request_admin(r, admin_request_read_rows), group,
                                  partitions);
    }
}

const char *committed_offsets_advice(enum kafka_error code)
{
    switch (code) {
    case KAFKA_UNKNOWN_MEMBER_ID:
    case KAFKA_REBALANCE_IN_PROGRESS:
    case KAFKA_ILLEGAL_GENERATION:
    case KAFKA_NON_EMPTY_GROUP:
        return "A consumer has joined the group. Nothing was changed; stop the consumer and retry.";
    case KAFKA_GROUP_SUBSCRIBED_TO_TOPIC:
        return "A member has subscribed to the topic. Stop that consumer and retry.";
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        return "Resetting offsets requires the READ permission on the group and its topics, and "
               "deleting them requires DELETE on the group.";
    case KAFKA_COORDINATOR_NOT_AVAILABLE:
    case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
    case KAFKA_NOT_COORDINATOR:
        return "The group coordinator is unavailable or loading. Nothing was changed; try again in "
               "a few seconds.";
    default:
        return action_common_advice(code);
    }
}
