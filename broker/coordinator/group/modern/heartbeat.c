/* The steps and fields that the heartbeats of all protocols share. */
#include "broker/coordinator/group/modern/modern_group.h"
#include "common/wire/reflection.h"

enum { JOB_POLL_INTERVAL_MS = 500 };

enum kafka_error modern_heartbeat_reject(struct modern_heartbeat *h, enum kafka_error error,
                                         const char *message)
{
    h->message = message;
    return error;
}

bool modern_field_is_blank(struct wire_str text)
{
    return text.size >= 0 && ARRAY_ALL(c, text.data, text.size, (unsigned char)*c <= ' ');
}

/* Sets h->member to the member that the sender continues or replaces, or to NULL for a new one. */
static enum kafka_error admit(struct modern_heartbeat *h, const struct modern_group *group)
{
    struct modern_member *same_id = modern_member_find(group, h->member_id);
    /* If damage has destroyed the member's own record, the group still shows its predecessor with
     * the instance ID. The member then takes the ID back, instead of being refused. */
    struct modern_member *same_instance = modern_member_lacks_metadata(same_id)
                                              ? NULL
                                              : modern_member_find_static(group, h->instance_id);
    h->member = same_instance != NULL ? same_instance : same_id;
    if (h->member == NULL && group != NULL && (int64_t)HASH_COUNT(group->members) >= h->max_size) {
        return modern_heartbeat_reject(
            h, KAFKA_GROUP_MAX_SIZE_REACHED,
            arena_printf(h->call->arena, "the group has reached the broker's group.%s.max.size",
                         h->protocol->type.name));
    }
    if (same_instance == NULL || same_instance == same_id) {
        return KAFKA_NONE;
    }
    /* A classic static member does not announce that it leaves. */
    if (same_instance->current.epoch != EPOCH_STATIC_LEAVE && !same_instance->profile.is_classic) {
        return modern_heartbeat_reject(
            h, KAFKA_UNRELEASED_INSTANCE_ID,
            "another member has this group.instance.id; stop it, or wait until its "
            "session expires");
    }
    return same_id == NULL ? KAFKA_NONE
                           : modern_heartbeat_reject(
                                 h, KAFKA_INVALID_REQUEST,
                                 "the member id and the instance id belong to different members");
}

/* Returns true if the sender has replaced the static member `holder`, in records that damage
 * destroyed before the load. For example, member A left, B took over its instance ID, and the
 * loaded group shows only A. B must rejoin, not stop with FENCED_INSTANCE_ID. A predecessor that
 * still runs is not mistaken for B: it was removed from the group, and so has an older epoch. */
static bool is_lost_successor(const struct modern_heartbeat *h, const struct modern_member *holder)
{
    return holder->joined_ms == 0 && holder->current.epoch == EPOCH_STATIC_LEAVE &&
           h->member_epoch >= holder->group->assignment_epoch;
}

static enum kafka_error identify(struct modern_heartbeat *h, const struct modern_group *group)
{
    if (group == NULL) {
        return modern_heartbeat_reject(
            h, KAFKA_GROUP_ID_NOT_FOUND,
            arena_printf(h->call->arena,
                         "the group does not exist, or does not use the %s protocol",
                         h->protocol->type.name));
    }
    enum kafka_error error =
        modern_member_identify(group, h->member_id, h->instance_id, &h->member);
    if (error == KAFKA_FENCED_INSTANCE_ID && is_lost_successor(h, h->member)) {
        error = KAFKA_UNKNOWN_MEMBER_ID;
    }
    if (error != KAFKA_NONE) {
        return modern_heartbeat_reject(
            h, error,
            error == KAFKA_UNKNOWN_MEMBER_ID
                ? "the member is not in the group, and must rejoin"
                : "another member has taken over this group.instance.id");
    }
    const struct current_assignment *current = &h->member->current;
    int32_t epoch = h->member_epoch;
    bool missed_response = epoch < current->epoch && epoch == current->previous_epoch &&
                           h->owned != NULL &&
                           partition_set_overlap(h->owned, &current->assigned) == h->owned->count;
    if (epoch < 0 || epoch == current->epoch || missed_response) {
        return KAFKA_NONE;
    }
    return modern_heartbeat_reject(
        h, KAFKA_FENCED_MEMBER_EPOCH,
        arena_printf(h->call->arena,
                     "the member is at epoch %d, not %d; it must give up its partitions and rejoin",
                     current->epoch, epoch));
}

/* A static member's partitions stay reserved until its session expires. Its successor has another
 * member ID, so their assignment epochs no longer fence anything. */
static enum kafka_error leave_temporarily(struct modern_member *member)
{
    struct current_assignment next = {.epoch = EPOCH_STATIC_LEAVE,
                                      .previous_epoch = member->current.previous_epoch,
                                      .state = member->current.state};
    for (size_t i = 0; i < member->current.assigned.count; i++) {
        partition_set_add(&next.assigned, member->current.assigned.items[i].id, 0);
    }
    struct modern_batch batch = modern_batch_of(member->group);
    modern_write_current(&batch, member->id, &next);
    current_assignment_free(&next);
    enum kafka_error error = modern_append(&batch);
    if (error == KAFKA_NONE) {
        coordinator_timer_cancel(&member->rebalance);
        LOCAL_ARENA(arena);
        group_events_add(member->group->base, modern_member_trigger(member, TRIGGER_LEFT, &arena));
    }
    return error;
}

struct wire_str modern_field_updated(struct wire_str stored, struct wire_str sent)
{
    return sent.size >= 0 ? sent : stored;
}

enum kafka_error modern_heartbeat_identify(struct modern_heartbeat *h)
{
    const struct modern_group *group = modern_group_find(h->protocol, h->shard, h->group_id);
    if (group != NULL) {
        group_finish_load(group->base);
    }
    return h->member_epoch == EPOCH_JOIN ? admit(h, group) : identify(h, group);
}

enum kafka_error modern_heartbeat_leave(struct modern_heartbeat *h)
{
    return h->member_epoch == EPOCH_LEAVE
               ? modern_member_remove(h->member, TRIGGER_LEFT, "left the group")
               : leave_temporarily(h->member);
}

struct wire_str *modern_heartbeat_names(struct coordinator_call *call, const struct wire_str *names,
                                        int32_t *count)
{
    struct wire_str *sorted = arena_dup(call->arena, names, (size_t)*count * sizeof *names);
    *count = topic_names_sort(sorted, *count);
    return sorted;
}

/* Turns the response into an error response, and returns it. */
static struct wire_value reset_response(struct coordinator_call *call, enum kafka_error error)
{
    const struct wire_message *schema = wire_api_of(call->api_key)->response;
    struct wire_value response = wire_value_of(schema, call->api_version, call->response);
    wire_defaults(schema, call->response);
    *(enum kafka_error *)wire_value_field(response, "error_code").at = error;
    return response;
}

static void fail(struct coordinator_call *call, enum kafka_error error)
{
    reset_response(call, error);
}

void modern_heartbeat_respond(const struct modern_heartbeat *h, enum kafka_error error)
{
    if (error != KAFKA_NONE) {
        bool lacks_memory =
            h->message == NULL && h->shard != NULL && error == GROUP_NO_MEMORY_FOR_MEMBER;
        *(struct wire_str *)wire_value_field(reset_response(h->call, error), "error_message").at =
            wire_str(lacks_memory ? GROUP_NO_MEMORY_MESSAGE : h->message);
    }
    if (h->shard != NULL) {
        coordinator_respond(h->call, &h->shard->base, fail);
    } else {
        coordinator_call_done(h->call);
    }
}

int32_t modern_heartbeat_interval_ms(const struct modern_group *group)
{
    int32_t interval_ms = modern_group_timing(group).heartbeat_interval_ms;
    bool is_imminent = (group->job != NULL && group->assignment_epoch < group->epoch) ||
                       group->base->withdrawal != NULL;
    return is_imminent && interval_ms > JOB_POLL_INTERVAL_MS ? JOB_POLL_INTERVAL_MS : interval_ms;
}

struct wire_str modern_client_id(const struct coordinator_call *call)
{
    return call->client_id.size > 0 ? call->client_id : wire_str("");
}

struct wire_str modern_client_host(struct coordinator_call *call)
{
    return wire_str(arena_printf(call->arena, "/%s", call->client_host));
}
