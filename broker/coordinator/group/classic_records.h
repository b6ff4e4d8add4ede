/* Writes and replays the GroupMetadata record of a classic group. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/wire.h"

struct classic_group;
struct coordinator_batch;
struct coordinator_record;
struct group_metadata_value;
struct group_shard;
struct group_write;

void classic_record_add(struct coordinator_batch *batch, struct wire_str group_id,
                        const struct group_metadata_value *value);
bool classic_record_replay(struct group_shard *shard, struct coordinator_record *record);

/* Writes the group's metadata record to __consumer_offsets and then calls `done`. `extra` is
 * context for `done` and is freed afterwards. */
void group_store_state(struct classic_group *group, void (*done)(struct group_write *, int16_t),
                       void *extra);
