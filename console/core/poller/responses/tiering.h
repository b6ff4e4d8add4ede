/* Applies what responses say about tiered storage (console/core/snapshot/storage/tiering.h). */
#pragma once

#include "common/wire/kafka_constants.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/list_offsets.h"
#include "console/core/snapshot/model.h"

#define SKIPS_TIERED_SEGMENTS_SETTING "follower.fetch.last.tiered.offset.enable"

/* Applies a topic's remote.storage.enable. */
void apply_topic_tiering(struct model_topic *t, bool is_tiered);
/* Applies a ListOffsets response for one of the special timestamps. */
void apply_tiered_offsets(struct model *draft, int64_t timestamp,
                          const struct list_offsets_response *r);
/* Applies a DescribeConfigs response for the broker's SKIPS_TIERED_SEGMENTS_SETTING. */
void apply_follower_setting(struct model *draft, int32_t broker,
                            const struct describe_configs_response *r);

/* These apply parts of a DescribeStatistics response, which arrived at `now_ms` and has the
 * broker's `uptime_ms`. `from` is NULL without tiered storage. */
void apply_remote_log(struct model *draft, struct model_partition *p,
                      const struct describe_statistics_response_remote_log *from, int64_t uptime_ms,
                      int64_t now_ms);
void apply_remote_storage(struct model *draft, struct model_broker *b,
                          const struct describe_statistics_response_remote_storage *from,
                          int64_t uptime_ms, int64_t now_ms);
