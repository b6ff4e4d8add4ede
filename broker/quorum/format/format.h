/* Encodes control records. snapshot.h and offline.h declare the rest of this layer. */
#pragma once

#include "broker/quorum/state/state.h"

/* Adds one control record to the batch, and resets `value`. */
void quorum_batch_add_control(struct batch_builder *batch, int64_t timestamp_ms,
                              enum control_type type, struct wire_out *value);
void quorum_batch_add_leader_change(struct batch_builder *batch, int64_t timestamp_ms,
                                    const struct quorum *quorum);
/* Adds a VotersRecord, preceded by a KRaftVersionRecord unless `version` is 0. */
void quorum_batch_add_voters(struct batch_builder *batch, int64_t timestamp_ms, int16_t version,
                             const struct quorum_voter_set *voters);
