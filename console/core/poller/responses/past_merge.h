/* Adds up the brokers' answers to STATISTICS_PAST, for one part of the snapshot's past (past.h).
 *
 * A value is complete only if every broker that could have contributed has answered, and was
 * recording. For a topic, those are the brokers of its replicas and any that have a record of it.
 * A broker that fails between two pages counts as silent, and its pages stay as lower bounds. */
#pragma once

#include "common/wire/messages/describe_statistics.h"
#include "console/core/snapshot/past.h"

struct past_merge;

/* `query` is what each broker is asked. The objects that it names get an entry even if no broker
 * has a record of them. A page that would exceed `max_bytes` counts as malformed. */
struct past_merge *past_merge_new(const struct describe_statistics_request_past *query,
                                  int64_t now_ms, size_t max_bytes);
void past_merge_free(struct past_merge *merge); /* Accepts NULL. */
/* Adds one untrusted page, which was requested at `sent_ms` and arrived at `now_ms`. Returns false
 * if it is malformed, after which the broker's further pages must not be added. */
bool past_merge_add(struct past_merge *merge, int32_t broker,
                    const struct describe_statistics_response_past *page, int64_t sent_ms,
                    int64_t now_ms);
/* Frees the merge. Returns the result with one reference, or NULL if no broker has answered. `m`
 * gives the topics and their replicas. */
struct cluster_past *past_merge_finish(struct past_merge *merge, const struct model *m);
