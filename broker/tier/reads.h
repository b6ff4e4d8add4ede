/* Connects the remote reader to the settings and to tiered partitions. */
#pragma once

#include "broker/tier/reader/remote_reader.h"

struct tier;
struct tiered_partition;

struct tier_reads {
    struct remote_reader *reader;
    int64_t lookup_timeout_ms; /* remote.list.offsets.request.timeout.ms */
    /* Receives the reader's `ready` callback. The replica manager sets both fields. */
    void (*ready)(void *ctx, const struct uuid *topic_id, int32_t partition);
    void *ctx;
};

struct tier_reads *tier_reads(struct tier *tier);
/* The result is valid until the caller returns to the event loop. */
struct remote_range tiered_partition_range(const struct tiered_partition *partition);

/* For the rest of the module. These create the reader, and apply dynamic settings to it. */
void tier_reads_start(struct tier *tier);
void tier_reads_configure(struct tier *tier);

/* How far the copies of an untiered log were compacted (broker/log/cleaner/removal.h). */
struct remote_compaction {
    int64_t clean_offset;  /* At least 1. */
    int64_t mapped_offset; /* An upper bound of their removed offset. */
};

/* Returns false unless the replica leads, and its stored description names the segment. */
bool tiered_partition_describe_compaction(const struct tiered_partition *partition,
                                          const struct remote_segment *segment,
                                          struct remote_compaction *out);
/* Returns the log start offset in the stored description. Returns -1 unless this replica leads, and
 * has read a description that fits its log. */
int64_t tiered_partition_described_start(const struct tiered_partition *partition);
