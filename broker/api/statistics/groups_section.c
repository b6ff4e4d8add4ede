/* The groups section of DescribeStatistics, which the group coordinator fills.
 *
 * Before a pass, the coordinator waits for at most a second for the followers to confirm its
 * leadership. The groups of unconfirmed partitions are reported too, and the console marks them.
 *
 * A group's activity is sent when it or the membership has changed, and not with each commit. It
 * has the last 8 departures, 8 other triggers of rebalances, and up to 256 awaited members. A
 * new coordinator reads from the log when the group got its first member and lost its last one.
 * It reports each such run of the last four hours as a departure without a member, so that the
 * console still recognizes a periodic job. */
#include "broker/api/access.h"
#include "broker/api/api.h"
#include "broker/api/statistics/sections.h"
#include "common/wire/statistics.h"

static bool may_describe_group(void *ctx, struct wire_str id)
{
    return api_is_allowed(ctx, ACL_DESCRIBE, ACL_GROUP, id);
}

static bool may_describe_topic(void *ctx, struct wire_str name)
{
    return api_is_allowed(ctx, ACL_DESCRIBE, ACL_TOPIC, name);
}

static void take_progress(struct statistics_call *call)
{
    call->entry_count += call->groups.entry_count;
    call->groups.entry_count = 0;
    call->is_in_entry = call->groups.is_in_group;
}

void statistics_begin_groups(struct statistics_call *call)
{
    call->groups = (struct group_reader){.groups = call->request->api->groups,
                                         .cursor = &call->cursor.groups,
                                         .response = call->response,
                                         .arena = &call->request->arena,
                                         .samples = statistics_sample_query(call),
                                         .may_list_groups = call->may_describe_cluster,
                                         .may_describe_group = may_describe_group,
                                         .may_describe_topic = may_describe_topic,
                                         .ctx = call->request};
    if (group_reader_begin(&call->groups)) {
        call->response->reset_sections |= STATISTICS_GROUPS;
    }
    take_progress(call);
}

bool statistics_step_groups(struct statistics_call *call)
{
    bool has_more = group_reader_step(&call->groups);
    take_progress(call);
    return has_more;
}
