/* Undo and resume for the kinds that change the replicas or leaders of partitions. */
#pragma once

#include "console/core/engine/action_ops.h"

/* The `undo` and `resume` operation of these kinds. */
enum err partition_replay_begin(struct action_spec *spec, struct err_text *text);
/* Their `plan` operation. It ignores the rows of spec->entry that are not partitions. */
bool partition_replay_plan(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, struct err_text *text);

/* The operations of every kind that sends AlterPartitionReassignments. */
#define PARTITION_REQUEST_OPS                                                                      \
    .rights.on_cluster = ACL_ALTER, .reads.needs.broken_links = true, ACTION_READS_REASSIGNMENTS,  \
    .outcome.api = "AlterPartitionReassignments",                                                  \
    .outcome.unknown =                                                                             \
        "The last request may have succeeded and will not be retried. Resuming is safe: "          \
        "completed partitions are skipped.",                                                       \
    .outcome.advice = action_reassign_advice
#define PARTITION_REPLAY_OPS                                                                       \
    PARTITION_REQUEST_OPS, .replay.undo = partition_replay_begin,                                  \
                           .replay.resume = partition_replay_begin
