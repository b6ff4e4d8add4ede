/* Decides what has become of each offset of a log, and what opening the log must do about it. All
 * functions are pure.
 *
 * Records are given up only on positive evidence. Where the evidence is missing, the verdict is
 * RANGE_UNKNOWN, and another replica settles it. */
#pragma once

#include "broker/log/load/facts.h"

enum range_verdict {
    RANGE_INTACT,
    RANGE_REMOVED, /* Retention, DeleteRecords or compaction removed the records on purpose. */
    RANGE_TORN,    /* The bytes are an incomplete write, which was never acknowledged. */
    RANGE_LOST,    /* The records were synced, and are now damaged or missing. */
    RANGE_UNKNOWN  /* The files do not show whether there were records. */
};

/* The source on which a verdict rests. */
enum range_evidence {
    EVIDENCE_NONE,
    EVIDENCE_BATCHES,
    EVIDENCE_BIT_FLIP,
    EVIDENCE_READ_ERROR,
    EVIDENCE_OFFSET_CHECKPOINTS, /* the recovery point or the high watermark */
    EVIDENCE_COMMIT_POINT,
    EVIDENCE_SEGMENT_CHECKPOINT,
    EVIDENCE_CLEAN_SHUTDOWN,
    EVIDENCE_MANIFEST,
    EVIDENCE_LOG_START,
    EVIDENCE_LOCAL_START,
    EVIDENCE_LEADER_EPOCHS,
    EVIDENCE_INDEX,
    EVIDENCE_GAP_INDEX,
    EVIDENCE_PRODUCER_SNAPSHOT,
    EVIDENCE_METADATA_SNAPSHOT,
    EVIDENCE_DAMAGE_FILE,
    EVIDENCE_SWAP_FILE,
    EVIDENCE_NO_COMPACTION,
    RANGE_EVIDENCES
};

enum range_action {
    /* Also for an unknown range that replication or broker/tier compares with other copies. */
    ACTION_NONE,
    ACTION_REPORT,       /* Log a warning, because the range cannot be listed for repair. */
    ACTION_REPAIR,       /* Keep the invalid bytes, and list them as damage. */
    ACTION_PLACEHOLDER,  /* Write a segment of invalid bytes, which is then repaired. */
    ACTION_ASK_REPLICAS, /* List the range until another replica has confirmed or filled it. */
    ACTION_TRUNCATE,     /* End the log here. */
    ACTION_SET_ASIDE,    /* End the log here, and keep the later bytes in .discarded files. */
    ACTION_REFUSE        /* Change nothing, and do not open the log. */
};

/* The offsets [first_offset, next_offset). The range is empty for invalid bytes without offsets. */
struct log_range {
    int64_t first_offset;
    int64_t next_offset; /* INT64_MAX for what may follow the end of the log */
    enum range_verdict verdict;
    enum range_evidence evidence;
    enum range_action action;
    const struct segment_facts *segment; /* holds or precedes the range; NULL before the first */
    const struct invalid_bytes *invalid; /* NULL unless the range has invalid bytes */
};

struct log_plan {
    struct log_range *ranges; /* owned; ascending and without holes. They point into the facts. */
    size_t count;
    size_t capacity;
    int64_t end_offset; /* where the surveyed segments end, or 0 if there are none */
};

/* Judges a surveyed log. The caller frees the ranges. */
struct log_plan judge_log(const struct log_facts *facts);
/* Returns the first range with this action, or NULL. */
const struct log_range *judge_find(const struct log_plan *plan, enum range_action action);
/* Returns a static clause that gives the reason for the range's verdict. */
const char *judge_explain(const struct log_range *range);

/* The survey uses the remaining functions, so that it reads nothing beyond the end of the log. */

/* Returns the offset below which all records are known to have been synced. */
int64_t judge_synced_end(const struct log_facts *facts);
/* Judges invalid bytes of a segment whose file_size and reading are set. */
struct log_range judge_invalid_bytes(const struct log_facts *facts,
                                     const struct segment_facts *segment,
                                     const struct invalid_bytes *invalid);
/* Judges the offsets between the end of segment `i` and a next segment that begins above it. */
struct log_range judge_gap(const struct log_facts *facts, size_t i);
/* Returns true if the log does not continue after the range. */
bool judge_ends_log(const struct log_range *range);
