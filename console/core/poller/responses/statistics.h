/* Applies DescribeStatistics responses, which are untrusted, to a draft snapshot.
 *
 * A response lists only what changed. Each partition and group therefore remembers its `reporter`,
 * and stays current for as long as that broker's passes complete. */
#pragma once

#include "common/wire/messages/describe_statistics.h"
#include "console/core/snapshot/model.h"

/* Applies the partitions of one page. Returns false if it names a topic, partition or replica that
 * the snapshot's metadata lacks; that entry must then be requested again. */
bool apply_partition_statistics(struct model *draft, struct model_broker *broker,
                                const struct describe_statistics_response *r, int64_t now_ms);
/* Updates the space and numbers of the broker's log directories, and sums their damage events.
 * Returns false if DescribeLogDirs is needed, because they differ in other ways or have damaged
 * ranges. */
bool apply_log_dir_statistics(struct model *draft, struct model_broker *broker,
                              const struct describe_statistics_response_broker *from,
                              int64_t *damage_events);
/* Marks each partition as current at its reporter's confirmed_ms, and resets those times. One call
 * serves all brokers. */
void confirm_partitions(struct model *draft);
/* Ends a pass: all else that the broker has reported in `sections` is current at `now_ms`. */
void confirm_statistics(struct model *draft, int32_t broker, int32_t sections, int64_t now_ms);
/* Marks the offsets of the broker's groups as unconfirmed, except in the sorted `partitions` of
 * __consumer_offsets. */
void apply_offset_confirmation(struct model *draft, int32_t broker, const int32_t *partitions,
                               size_t count);
/* Notes the topics that the broker lists for their acks=1 writes. */
void apply_acks_one_topics(struct model *draft,
                           const struct describe_statistics_response_broker *from, int64_t now_ms);
/* Makes the broker no longer the reporter of anything in `sections`. The values stay. */
void forget_statistics(struct model *draft, int32_t broker, int32_t sections);
