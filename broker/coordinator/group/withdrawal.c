#include "broker/coordinator/group/withdrawal.h"

bool withdrawal_is_possible(const struct group *group)
{
    const struct withdrawal_protocol *protocol = group->type->withdrawal;
    return protocol != NULL && (protocol->is_supported == NULL || protocol->is_supported(group)) &&
           !group->type->summarize(group).empty;
}

void withdrawal_begin(struct group *group, const struct string_set *topics, int64_t cause_ms,
                      enum kafka_error (*finish)(struct group *group,
                                                 const struct string_set *topics))
{
    ASSERT(withdrawal_is_possible(group));
    withdrawal_free(group);
    group->withdrawal = MEM_NEW(struct withdrawal, .serial = ++group->shard->service->last_serial,
                                .cause_ms = cause_ms, .finish = finish);
    struct string_set *copies = &group->withdrawal->topics;
    for (const struct string_set_entry *next = topics->entries; next != NULL;) {
        string_set_add(copies, wire_str(wire_str_dup(&copies->arena, string_set_next(&next))));
    }
    if (group->type->withdrawal->begin != NULL) {
        group->type->withdrawal->begin(group);
    }
}

bool withdrawal_covers(const struct group *group, struct wire_str topic)
{
    return group->withdrawal != NULL && string_set_contains(&group->withdrawal->topics, topic);
}

enum kafka_error withdrawal_advance(struct group *group)
{
    const struct withdrawal_protocol *protocol = group->type->withdrawal;
    if (group->withdrawal != NULL && !withdrawal_is_possible(group)) {
        withdrawal_free(group); /* Members of another kind have taken over the group. */
    }
    if (group->withdrawal == NULL || !protocol->is_released(group)) {
        return KAFKA_NONE;
    }
    if (protocol->reassign != NULL) {
        RETURN_IF_ERROR(protocol->reassign(group));
    }
    RETURN_IF_ERROR(group->withdrawal->finish(group, &group->withdrawal->topics));
    withdrawal_free(group);
    return KAFKA_NONE;
}

void withdrawal_free(struct group *group)
{
    if (group->withdrawal != NULL) {
        string_set_free(&group->withdrawal->topics);
        MEM_FREE_AND_NULL(group->withdrawal);
    }
}
