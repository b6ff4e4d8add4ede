/* How a feature reads its facts (snapshot/facts.h): from responses that the core requests anyway,
 * with requests of its own, or from a service beside the cluster. All responses are untrusted. */
#pragma once

#include "console/core/snapshot/model.h"

struct describe_configs_response_result;
struct describe_statistics_response;
struct describe_statistics_response_partition;
struct poll;
struct service_ops;

/* poller.h describes the stages of a poll. */
enum stage {
    STAGE_IDLE,
    STAGE_CLUSTER,
    STAGE_STATISTICS,
    STAGE_LEADERS,
    STAGE_FOLLOWERS,
    STAGE_WATERMARKS,
    STAGE_BACKLOGS,
    STAGE_COUNT
};

/* One page of a broker's response to DescribeStatistics. */
struct statistics_page {
    struct model *draft;
    struct model_broker *broker;
    int64_t uptime_ms; /* The broker's, which the times in the response count from. */
    int64_t now_ms;    /* The Unix time of its arrival. */
};

/* Each member may be NULL. */
struct feature_polling {
    /* Sends the feature's requests of a stage, after those of the core (poller/extension.h). */
    void (*request)(struct poll *p, enum stage stage);

    /* Returns the sections of DescribeStatistics that it needs besides the core's `sections`. */
    int32_t (*choose_sections)(const struct poll *p, int32_t sections);
    void (*read_statistics)(const struct statistics_page *page,
                            const struct describe_statistics_response *r);
    /* Reads a leader's report, which it repeats only after a change. May set p->needs_attention. */
    void (*read_partition)(const struct statistics_page *page, struct model_partition *p,
                           const struct describe_statistics_response_partition *from);

    /* The settings that it needs of every topic, followed by NULL. `from` may have others too. */
    const char *const *topic_settings;
    void (*read_topic_settings)(struct model_topic *t,
                                const struct describe_configs_response_result *from);

    const struct service_ops *service; /* See poller/services.h. */
};
