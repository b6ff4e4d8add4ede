/* Snapshot support for the cluster fixture. */
#ifndef TESTS_UNIT_QUORUM_CLUSTER_FIXTURE_SNAPSHOTS_H
#define TESTS_UNIT_QUORUM_CLUSTER_FIXTURE_SNAPSHOTS_H

#include "tests/unit/quorum/cluster_fixture.h"

/* The snapshot_due and snapshot callbacks of struct quorum_events. */
void member_on_snapshot_due(void *ctx);
void member_on_snapshot(void *ctx, const struct quorum_snapshot_chunk *part);

#endif
