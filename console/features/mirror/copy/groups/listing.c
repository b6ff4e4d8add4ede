/* Finds the groups whose offsets a sample reads.
 *
 * The source's list is not enough: Azure Event Hubs lists only groups that have members, and a
 * coordinator that is down lists none. A group is therefore kept for as long as it has offsets on
 * the source, and the destination's list tells a new process which groups an earlier one has
 * copied. */
#include "common/wire/message_keys.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/list_groups.h"
#include "console/features/mirror/copy/groups/groups_internal.h"

enum { DESTINATION_CHECK_MS = 30000 };

static enum group_activity activity_of(struct wire_str state)
{
    if (state.size <= 0) {
        return GROUP_ACTIVITY_UNKNOWN;
    }
    return wire_str_is(state, "Empty") || wire_str_is(state, "Dead") ? GROUP_EMPTY : GROUP_ACTIVE;
}

static void take_listed_group(struct call *call, const struct list_groups_response_group *in)
{
    struct mirror *m = call->mirror;
    struct sampler *s = m->sampler;
    bool is_share = wire_str_is(in->protocol_type, "share");
    if (in->group_id.size <= 0 || wire_str_is(in->group_id, MIRROR_REPORT_GROUP)) {
        return;
    }
    struct sampled_group *group = HASH_GET(s->groups, in->group_id.data, in->group_id.size);
    if (group != NULL && group->is_share != is_share) {
        if (call->side == DESTINATION) {
            return; /* The next commit reports the conflict. */
        }
        groups_remove(s, group);
        group = NULL;
    }
    group = group != NULL ? group : groups_add(m, in->group_id, is_share);
    group->sides[call->side].listed_sample = s->number;
    group->sides[call->side].coordinator = call->broker;
    if (call->side == SOURCE) {
        group->activity = activity_of(in->group_state);
    } else {
        group->has_had_members = in->protocol_type.size > 0;
    }
}

static void on_groups_listed(struct call *call, const struct client_result *result)
{
    struct sampler *s = call->mirror->sampler;
    const struct list_groups_response *response = result->response;
    enum kafka_error error = response != NULL ? response->error_code : KAFKA_NONE;
    if (response == NULL || error != KAFKA_NONE) {
        s->has_listed[call->side] = false;
        (call->side == SOURCE ? groups_note_failure : groups_note_delay)(
            s, TEXT_FORMAT("broker %d of the %s cannot list its groups: %s", call->broker,
                           mirror_side_name(call->side), MIRROR_ERROR_TEXT(result, error)));
    }
    for (int32_t i = 0; response != NULL && i < response->groups.count; i++) {
        take_listed_group(call, &response->groups.items[i]);
    }
}

static void list_groups(struct mirror *m, enum side side)
{
    m->sampler->has_listed[side] = true;
    FOR_EACH(broker, m->clusters[side].brokers, m->clusters[side].broker_count) {
        struct call *call = mirror_call_new(m, side, &m->offset_job, on_groups_listed);
        (void)MIRROR_CALL_BODY(call, list_groups_request);
        call->broker = *broker;
        mirror_call_send(call, m->clusters[side].control, cluster_broker(*broker), WIRE_LIST_GROUPS,
                         ANY_VERSION);
    }
}

enum step_result groups_list(struct mirror *m)
{
    struct sampler *s = m->sampler;
    list_groups(m, SOURCE);
    if (!s->has_listed[DESTINATION] || m->options.is_for_promotion ||
        s->began_ms - s->checked_ms >= DESTINATION_CHECK_MS) {
        s->checked_sample = s->number;
        s->checked_ms = s->began_ms;
        list_groups(m, DESTINATION);
    }
    return STEP_NEXT;
}

enum step_result groups_forget_unknown(struct mirror *m)
{
    struct sampler *s = m->sampler;
    HASH_FOREACH(group, s->groups) {
        bool is_listed = group->sides[SOURCE].listed_sample == s->number;
        bool is_absent = s->checked_sample == s->number && s->has_listed[DESTINATION] &&
                         group->sides[DESTINATION].listed_sample != s->number;
        if (is_absent) {
            group->has_stored_copy = false;
        }
        if (is_absent && group->copied.count > 0) {
            groups_forget_copy(m, group);
        }
        if (!is_listed) {
            group->activity = GROUP_EMPTY;
        }
        /* Nothing can be done about a group that neither cluster shows to the mirror. */
        bool is_gone =
            group->read == READ_DENIED || (group->read != READ_FAILED && !group->has_any_offset);
        if (is_absent && !is_listed && !group->was_listed && is_gone) {
            groups_remove(s, group);
        }
    }
    return STEP_NEXT;
}

static void on_group_described(struct call *call, const struct client_result *result)
{
    const struct describe_groups_response *response = result->response;
    if (response != NULL && response->groups.count == 1 &&
        response->groups.items->error_code == KAFKA_NONE) {
        ((struct sampled_group *)call->ctx)->activity =
            response->groups.items->members.count > 0 ? GROUP_ACTIVE : GROUP_EMPTY;
    }
}

/* Before Kafka 2.6, ListGroups has no states. */
static void send_describe_group(struct mirror *m, struct sampled_group *group)
{
    if (group->activity == GROUP_ACTIVITY_UNKNOWN && group->latest.count > 0) {
        struct call *call = mirror_call_new(m, SOURCE, &m->offset_job, on_group_described);
        struct describe_groups_request *body = MIRROR_CALL_BODY(call, describe_groups_request);
        *PUSH_ITEM(&call->arena, body->groups) = wire_str(group->name);
        call->ctx = group;
        mirror_call_send(call, m->clusters[SOURCE].control,
                         cluster_broker(group->sides[SOURCE].coordinator), WIRE_DESCRIBE_GROUPS,
                         ANY_VERSION);
    }
}

enum step_result groups_read_activity(struct mirror *m)
{
    return m->options.is_for_promotion ? groups_visit(m, send_describe_group) : STEP_NEXT;
}
