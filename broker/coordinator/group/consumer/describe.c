/* ConsumerGroupDescribe (KIP-848, KIP-1099). */
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "common/wire/messages/consumer_group_describe.h"

static void fill_group(struct coordinator_call *call UNUSED, struct wire_value entry,
                       const struct modern_group *group)
{
    struct consumer_group_describe_response_group *out = entry.at;
    out->assignor_name = wire_str(consumer_group_assignor(group, WIRE_STR_NULL, WIRE_STR_NULL));
}

static bool fill_member(struct coordinator_call *call, struct wire_value entry,
                        const struct modern_member *member)
{
    const struct image *image = member->group->service->image;
    struct consumer_group_describe_response_member *out = entry.at;
    out->member_type = member->profile.is_classic ? 0 : 1;
    return modern_describe_partitions(call, image, &member->current.assigned,
                                      &member->current.revoking,
                                      wire_value_field(entry, "assignment")) &&
           modern_describe_partitions(call, image, &member->target, NULL,
                                      wire_value_field(entry, "target_assignment"));
}

void consumer_group_describe(struct groups *service, struct coordinator_call *call)
{
    static const struct modern_describer describer = {
        .protocol = &consumer_protocol,
        .disabled_reason = consumer_protocol_disabled_reason,
        .member_bytes = sizeof(struct consumer_group_describe_response_member),
        .fill_group = fill_group,
        .fill_member = fill_member};
    modern_describe(service, call, &describer);
}
