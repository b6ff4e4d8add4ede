/* Private to DescribeStatistics: the state of a request, and the functions of each section. To add
 * a section, add its bit to common/wire/statistics.h and a row to describe_statistics.c. */
#pragma once

#include "broker/api/api.h"
#include "broker/coordinator/group/group_statistics.h"
#include "broker/coordinator/group/mirror_reports.h"
#include "broker/coordinator/group/offset_confirmation.h"
#include "broker/tier/tier.h"
#include "common/wire/messages/describe_statistics.h"

/* The content of the opaque cursor. */
struct statistics_cursor {
    int32_t finished_sections; /* The paged sections that the current pass has completed. */
    struct change_cursor partitions;
    struct change_cursor groups;
    struct change_cursor deliveries;
};

/* The response may be encoded on a worker, so it refers only to the arena and to static data. */
struct statistics_call {
    struct request *request;
    struct describe_statistics_response *response;
    struct statistics_cursor cursor;
    bool may_describe_cluster;
    int32_t entry_count; /* A step adds the entries that it has reported. */
    bool is_in_entry;    /* The last entry is incomplete, so the response must not end yet. */
    int section_index;
    bool has_begun_section;
    struct uuid denied_topic_id; /* The last topic that the partitions section has omitted. */
    struct offset_confirmation_round confirmation;
    struct group_reader groups;
    struct mirror_scan mirrors;
};

/* A `begin` function runs once per response. A `step` function does a few microseconds of work, and
 * returns false when its section is complete. */
void statistics_begin_broker(struct statistics_call *call);
void statistics_begin_partitions(struct statistics_call *call);
bool statistics_step_partitions(struct statistics_call *call);
void statistics_begin_groups(struct statistics_call *call);
bool statistics_step_groups(struct statistics_call *call);
void statistics_begin_deliveries(struct statistics_call *call);
bool statistics_step_deliveries(struct statistics_call *call);
void statistics_begin_clients(struct statistics_call *call);
void statistics_begin_mirrors(struct statistics_call *call);
bool statistics_step_mirrors(struct statistics_call *call);

/* Selects the samples that the request has asked for. */
static inline struct sample_query statistics_sample_query(struct statistics_call *call)
{
    const struct describe_statistics_request *body = call->request->body;
    const struct api_context *api = call->request->api;
    return (struct sample_query){env_now_ms(api->env), body->recent_ms, api->statistics.started_ms,
                                 &call->request->arena};
}

/* These convert a failure of tiered storage. The message may name buckets and hosts, so it is null
 * unless the caller may describe the cluster. */
int64_t statistics_failing_since_ms(const struct api_context *api, struct tier_failure failure);
struct wire_str statistics_failure_message(struct statistics_call *call,
                                           struct tier_failure failure);
