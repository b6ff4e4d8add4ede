/* The mirrors section of DescribeStatistics: a summary of each mirror topic's reports.
 *
 * It lists 10,000 topics, and as many again that have a problem. The groups section omits the
 * reports themselves. */
#include "broker/api/handlers.h"
#include "broker/api/statistics/sections.h"

/* Topics with a problem may take as many entries again, so that healthy ones cannot hide them. */
enum { MAX_MIRROR_TOPICS = 10000 };

void statistics_begin_mirrors(struct statistics_call *call)
{
    call->response->mirrors = arena_alloc(&call->request->arena, sizeof *call->response->mirrors);
}

static void describe_topic(struct request *request, const struct mirror_scan *scan,
                           struct describe_statistics_response_mirror_section *section)
{
    const struct mirror_summary *summary = &scan->summary;
    if (section->topics.count >=
        MAX_MIRROR_TOPICS * (1 + (summary->status >= MIRROR_STATUS_BEHIND))) {
        section->omitted_count++;
        return;
    }
    *API_APPEND(request, section->topics) = (struct describe_statistics_response_mirror_topic){
        .name = wire_str(arena_strdup(&request->arena, scan->topic->name)),
        .topic_id = scan->topic->id,
        .source = wire_str(arena_strdup(&request->arena, scan->source)),
        .status = (int8_t)summary->status,
        .status_partitions = summary->status_partitions,
        .unknown_partitions = summary->unknown_partitions,
        .lag_records = summary->lag_records,
        .lag_ms = summary->lag_ms,
        .report_age_ms = summary->report_age_ms,
        .first_copy_records = summary->first_copy_records,
        .text = wire_str(arena_strdup(&request->arena, summary->text)),
        .text_partition = summary->text_partition};
}

bool statistics_step_mirrors(struct statistics_call *call)
{
    struct request *request = call->request;
    /* Only the last response of a pass has the section. */
    enum mirror_scan_step step =
        call->response->has_more || request->context.listener == API_CONTROLLER
            ? MIRROR_SCAN_ELSEWHERE
            : mirror_reports_scan(request->api->groups, &call->mirrors);
    if (step == MIRROR_SCAN_ELSEWHERE) {
        call->response->mirrors = NULL;
    } else if (step == MIRROR_SCAN_TOPIC && api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC,
                                                           wire_str(call->mirrors.topic->name))) {
        describe_topic(request, &call->mirrors, call->response->mirrors);
    }
    return step > MIRROR_SCAN_END;
}
