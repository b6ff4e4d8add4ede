/* Share groups (KIP-932) and streams groups (KIP-1071) that Apache Kafka left in
 * __consumer_offsets. Their records stay in the log, and clients see an empty group that never
 * expires. Kafka cannot load a partition in which two group types have records for one group id, so
 * these records must be deleted before the id is reused. */
#ifndef BROKER_COORDINATOR_GROUP_IMPORTED_GROUP_H
#define BROKER_COORDINATOR_GROUP_IMPORTED_GROUP_H

#include "broker/coordinator/group/group_internal.h"

/* Replays the group record or a member record of either type. Returns false for a malformed key. */
bool imported_group_replay(struct group_shard *shard, struct coordinator_record *record);

/* Prepares a group id for a joining consumer. A streams group is deleted except for its offsets,
 * from which the consumer continues. A share group's progress cannot be converted, so the result is
 * INCONSISTENT_GROUP_PROTOCOL. Other groups are unaffected. Also fails like coordinator_append. */
int16_t imported_group_release(struct group_shard *shard, struct wire_str group_id);

#endif
