/* The exchange of compaction progress between the replicas of a partition. */
#pragma once

#include "broker/replica/replica.h"
#include "common/wire/messages/fetch.h"

struct follower;

/* Fills in the private tags of a Fetch response for another replica. Call it before the read, and
 * take the removed offset again afterwards if the tags were set: a compaction may run meanwhile.
 * The end of the last damaged range is reported for any log. */
void compaction_describe(const struct log *log, struct fetch_response_partition *part);

/* The rest is private to the replica module. */

/* Gives a leader's log the lowest clean offsets of the replicas. */
void compaction_update_leader(struct replica *replica);
/* Returns true if this leader holds tombstones or markers that a follower has not compacted. */
bool compaction_is_waiting(const struct replica *replica);
void compaction_warn_if_waiting(struct replica *replica);
void compaction_on_fetch(struct replica *replica, struct follower *follower,
                         const struct replica_fetch *fetch);
/* Returns true if the partition can do without a follower that has asked for a new copy. */
bool compaction_can_spare(const struct replica *replica, const struct follower *follower);
/* Returns true if this leader lets the follower discard its log and copy the partition again. */
bool compaction_allows_copy(const struct replica *replica, const struct follower *follower);
/* Returns the follower that the pending ISR change removes for such a copy, or -1. */
int32_t compaction_discarding_follower(const struct replica *replica);
/* Returns the lowest clean offsets that compaction_describe() reports, which are 0 if it reports
 * none. */
struct replica_clean_offsets compaction_lowest_offsets(const struct log *log);
