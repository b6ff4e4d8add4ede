/* The groups section of DescribeStatistics: the groups and committed offsets that have changed.
 *
 * Deletions are remembered up to a limit. A reader that has missed a forgotten one, or the loading
 * or unloading of a shard, gets a full listing instead. */
#pragma once

#include "broker/metrics/change_table.h"
#include "broker/metrics/sample_log.h"
#include "common/wire/messages/describe_statistics.h"

enum { DELETED_GROUPS_MAX = 1000, DELETED_GROUPS_MAX_BYTES = 256 << 10 };

/* Fills one response. The caller sets the fields up to `ctx` and zeroes the rest. The reader holds
 * no reference to a group, so it may be abandoned at any time. */
struct group_reader {
    struct groups *groups;
    struct change_cursor *cursor;
    struct describe_statistics_response *response;
    struct arena *arena; /* Receives everything that the response refers to. */
    struct sample_query samples;
    bool may_list_groups;
    bool (*may_describe_group)(void *ctx, struct wire_str id);
    bool (*may_describe_topic)(void *ctx, struct wire_str name);
    void *ctx;
    int32_t entry_count; /* The groups and offsets added so far. */
    bool is_in_group;    /* The last group still lacks offsets, so the response must not end. */
    /* The remaining fields are private. */
    int32_t slot;
    int64_t created_version;
    struct wire_str topic;  /* Null before the group's first topic. */
    int32_t last_partition; /* Valid if is_in_topic. */
    bool is_in_topic;
};

/* Begins or resumes the cursor's pass. Returns true if it begins a full listing. */
bool group_reader_begin(struct group_reader *reader);
/* Adds a group or some of its offsets. Returns false at the end of the pass. */
bool group_reader_step(struct group_reader *reader);

/* Makes every reader's next pass a full listing. */
void groups_invalidate_changes(struct groups *groups);
