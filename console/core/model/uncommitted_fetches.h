/* Finds the partitions of which a group's consumers keep fetching records without any commit.
 *
 * A new consumer that fails on offset 3 of orders-0 leaves no trace of that partition in its group:
 * it never commits it, and has it assigned for less than a poll of the console. That the partition
 * has records proves nothing, because the group may have started at its end, or may not want it.
 * The evidence is that the brokers have sent its records to the client id and host of a member.
 * health/group_progress.h then judges it like a partition whose committed offset does not move.
 *
 * Another program may have the same client id and host, as kcat has beside a librdkafka job. One
 * fetch of such a partition between two memberships shows that, and voids the evidence for a while.
 *
 * Apache Kafka does not report the fetches of clients, so nothing is found there. */
#pragma once

#include "console/core/snapshot/model.h"

/* Sets first_fetch_ms and last_fetch_ms of each offset in `g`. Adds an offset for each such
 * partition that no member has, and removes those that it added earlier and that lack evidence now.
 * `previous` is the same group in the previous snapshot, or NULL. */
void uncommitted_fetches_update(struct model *draft, struct model_group *g,
                                const struct model_group *previous);
