/* Stores the data from Kafka responses in `draft`, the cluster snapshot that the poller is
 * building. These functions do no I/O.
 *
 * Responses are untrusted, and entries for unknown topics or groups are skipped. A value becomes
 * MODEL_DENIED after an authorization error and MODEL_UNKNOWN after any other error. However, log
 * offsets keep their last known value after those other errors, so an unavailable replica still
 * shows its last position. */
#pragma once

#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/describe_self_healing.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/describe_topic_partitions.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/list_partition_reassignments.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/share_group_describe.h"
#include "common/wire/messages/streams_group_describe.h"
#include "console/core/snapshot/model.h"

/* Returns true for Kafka's authorization errors (codes 29, 30, 31 and 53). */
bool is_authorization_error(enum kafka_error error_code);

/* Records whether one category of cluster data (metadata, offsets, groups, ...) was fetched
 * successfully. `what` is the API name to use in the error message. */
void apply_part_status(struct model *draft, enum model_part_id part, const char *what,
                       enum kafka_error error_code, int64_t now_ms);

/* Updates the brokers, topics and partitions from a Metadata response (v7+). Existing partitions
 * keep their last known offsets. */
void apply_metadata(struct model *draft, const struct metadata_response *r, int64_t now_ms);
/* Marks a broker as unresponsive after a network error, and as responsive after any other
 * outcome. */
void apply_reachability(struct model *draft, int32_t broker, enum err error, int64_t now_ms);
/* Applies the fenced brokers in a DescribeCluster response. */
void apply_fenced_brokers(struct model *draft, const struct describe_cluster_response *r);

/* Applies DescribeCluster from a controller, which provides the cluster id but no brokers or
 * topics. */
void apply_controllers(struct model *draft, const struct describe_cluster_response *r,
                       int64_t now_ms);

enum offset_kind { OFFSET_REPLICA_END, OFFSET_HIGH_WATERMARK, OFFSET_STABLE, OFFSET_LOG_START };
/* Applies a ListOffsets response from `broker` to a request that was sent at `sent_ms`. */
void apply_list_offsets(struct model *draft, enum offset_kind kind, int32_t broker,
                        const struct list_offsets_response *r, int64_t sent_ms, int64_t now_ms);
/* Infers the log end of an in-sync follower that did not respond in this poll: if it alone can be
 * holding back the high watermark, its log ends there. */
void apply_high_watermark_holders(struct model *draft);
/* Applies a ListOffsets response for the timestamp `at_ms`. */
void apply_offsets_for_time(struct model *draft, int64_t at_ms,
                            const struct list_offsets_response *r);
/* Returns MODEL_UNKNOWN unless the setting's value is a number of at least 0. */
int64_t configs_parse_number(struct wire_str text);
/* Applies the topic configs that every view needs, such as min.insync.replicas and throttles. */
void apply_health_configs(struct model *draft, const struct describe_configs_response *r,
                          int64_t now_ms);
/* Stores the configs that are set on each topic. The request must have asked for all configs. */
void apply_topic_overrides(struct model *draft, const struct describe_configs_response *r,
                           int64_t now_ms);
/* Takes the voters from a broker's controller.quorum.voters, unless they are already known. */
void apply_static_voters(struct model *draft, const struct describe_configs_response *r);
/* Applies a full DescribeConfigs listing of topics or brokers. */
void apply_all_configs(struct model *draft, const struct describe_configs_response *r,
                       int64_t now_ms);
/* Copies one resource's configs or error to `s`, without a snapshot. `broker`, which may be NULL,
 * supplies the inherited values that a topic's synonyms omit. */
void read_resource_configs(struct arena *arena, const struct describe_configs_response_result *from,
                           const struct model_settings *broker, int64_t now_ms,
                           struct model_settings *s);
/* Applies a broker's configs that were requested only for the topics' fallback values. Errors are
 * ignored, because a user may be allowed to describe a topic but not the cluster. */
void apply_inherited_configs(struct model *draft, const struct describe_configs_response *r,
                             int64_t now_ms);
void apply_log_dirs(struct model *draft, int32_t broker, const struct describe_log_dirs_response *r,
                    int64_t now_ms);
/* Also stores the replicas of each directory. Call it after apply_log_dirs, with the same response.
 */
void apply_dir_contents(struct model *draft, int32_t broker,
                        const struct describe_log_dirs_response *r);
/* Applies DescribeLogDirs for a subset of partitions. Updates replica sizes but not broker
 * totals. */
void apply_replica_sizes(struct model *draft, int32_t broker,
                         const struct describe_log_dirs_response *r, int64_t now_ms);
/* Applies the eligible leader replicas (KIP-966) from DescribeTopicPartitions. */
void apply_eligible_leaders(struct model *draft,
                            const struct describe_topic_partitions_response *r);
/* Finds the next consumable record of each group whose position a read_committed Fetch has read. */
void apply_committed_records(struct model *draft, const struct fetch_request *request,
                             const struct fetch_response *r);
/* Applies a ListPartitionReassignments response that covers all topics. */
void apply_reassignments(struct model *draft, const struct list_partition_reassignments_response *r,
                         int64_t now_ms);
void apply_features(struct model *draft, const struct api_versions_response *r, int64_t sent_ms);
void apply_quorum(struct model *draft, const struct describe_quorum_response *r, int64_t now_ms);

/* Accumulates the ListGroups responses of all brokers. Zero-initialize it. */
struct group_listing {
    struct arena arena;
    struct listed_group {
        const char *group;
        const char *state;
        const char *type;
        int32_t coordinator;
        bool carried_over; /* From an earlier poll; a current entry for the group takes precedence.
                            */
    } * groups;
    size_t group_count;
    size_t group_capacity;
};
void group_listing_add(struct group_listing *l, int32_t broker,
                       const struct list_groups_response *r);
/* Replaces the list of consumer groups with the ListGroups results in `l`, and empties `l`. Groups
 * that were already known keep their members and offsets. A group is not removed if its coordinator
 * failed to respond, as reported by the `responded` callback. */
void apply_group_listing(struct model *draft, struct group_listing *l,
                         bool (*responded)(void *ctx, int32_t broker), void *ctx, int64_t now_ms);
void group_listing_free(struct group_listing *l);

/* These apply DescribeGroups, ConsumerGroupDescribe and OffsetFetch (v8+), respectively. */
void apply_classic_groups(struct model *draft, const struct describe_groups_response *r,
                          int64_t now_ms);
void apply_consumer_groups(struct model *draft, const struct consumer_group_describe_response *r,
                           int64_t now_ms);
void apply_committed_offsets(struct model *draft, const struct offset_fetch_response *r,
                             int64_t now_ms);
/* These apply ShareGroupDescribe and DescribeShareGroupOffsets (KIP-932). */
void apply_share_groups(struct model *draft, const struct share_group_describe_response *r,
                        int64_t now_ms);
void apply_share_offsets(struct model *draft, const struct describe_share_group_offsets_response *r,
                         int64_t now_ms);
/* Applies StreamsGroupDescribe (KIP-1071). */
void apply_streams_groups(struct model *draft, const struct streams_group_describe_response *r,
                          int64_t now_ms);
/* Records that a request to the group's coordinator failed. */
void apply_group_error(struct model *draft, const char *group, const char *why);

/* Returns the total length of the arrays `member` in all items of `array`. */
#define COUNT_NESTED(array, member)                                                                \
    ARRAY_SUM(size_t, nested, (array).items, (array).count, (size_t)MAX(nested->member.count, 0))

/* `r` has no error, and answers a request that was sent at `requested_ms`. */
void apply_healing(struct model *draft, const struct describe_self_healing_response *r,
                   int64_t requested_ms);
