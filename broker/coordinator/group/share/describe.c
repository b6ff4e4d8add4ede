/* ShareGroupDescribe (KIP-932). */
#include "broker/coordinator/group/share/share_group.h"
#include "common/wire/messages/share_group_describe.h"

static void fill_group(struct coordinator_call *call UNUSED, struct wire_value entry,
                       const struct modern_group *group UNUSED)
{
    ((struct share_group_describe_response_group *)entry.at)->assignor_name = wire_str("simple");
}

static bool fill_member(struct coordinator_call *call, struct wire_value entry,
                        const struct modern_member *member)
{
    return modern_describe_partitions(call, member->group->service->image,
                                      &member->current.assigned, NULL,
                                      wire_value_field(entry, "assignment"));
}

void share_group_describe(struct groups *service, struct coordinator_call *call)
{
    static const struct modern_describer describer = {
        .protocol = &share_protocol,
        .disabled_reason = share_protocol_disabled_reason,
        .member_bytes = sizeof(struct share_group_describe_response_member),
        .fill_group = fill_group,
        .fill_member = fill_member};
    modern_describe(service, call, &describer);
}
