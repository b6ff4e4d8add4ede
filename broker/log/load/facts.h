/* Everything that is known about a log before it is opened. The survey (survey.h) gathers these
 * facts, and the judge (judge.h) decides from them alone.
 *
 * A source that is absent or fails its checksum is represented as one that says nothing. */
#pragma once

#include "broker/log/format/checked_file.h"
#include "broker/log/format/commit_point.h"
#include "broker/log/format/segment_checkpoint.h"

/* What the log's owner knows. */
struct log_traits {
    bool is_metadata_log;
    bool is_compacted;      /* The log is or once was compacted, so it may have offset gaps. */
    bool is_only_compacted; /* cleanup.policy lacks "delete". */
    bool is_tiered;
    bool may_lack_start; /* Local retention may have deleted the first segments. */
    bool keeps_damage;   /* The owner repairs damage, so the log opens in spite of it. */
    bool sets_aside;     /* log.set.aside.retention.ms is positive. */
    int32_t epoch_limit; /* as in struct segment_context */
    int32_t index_interval_bytes;
};

/* What the files at the top of the log directory say about the log. */
struct checkpointed_offsets {
    bool is_clean;          /* The last shutdown was clean, so every file was synced. */
    int64_t recovery_point; /* -1 if unknown */
    int64_t high_watermark; /* 0 if unknown */
    int64_t start_offset;   /* 0 if unknown */
    /* Zero if unknown. The survey zeroes it unless its tag file exists. */
    struct commit_point commit;
    const struct manifest_entry *manifest; /* borrowed; the segments at the last clean shutdown */
    size_t manifest_count;
};

struct name_list {
    char **items;
    size_t count;
    size_t capacity;
};

/* The names in the partition directory. The lists hold the offsets in those names. */
struct log_files {
    bool is_missing; /* The directory does not exist. */
    struct offset_list segments;
    struct offset_list indexes;
    struct offset_list time_indexes;
    struct offset_list txn_indexes;
    struct offset_list txn_sums;
    struct offset_list gap_indexes;
    struct offset_list snapshots;
    struct offset_list checkpoints;
    struct offset_list damage_files;
    struct offset_list swaps;   /* the .log.swap files of an interrupted compaction */
    struct name_list leftovers; /* temporary files */
    bool has_set_aside;
    bool has_removal_file;
    bool has_append_times;
    int64_t local_start; /* the base offset in LOCAL_START_FILE, or -1 */
    uint64_t name_checksum;
};

/* leader-epoch-checkpoint. */
struct epoch_file_facts {
    enum checked_state state;
    struct bytes content;
    bool is_valid;        /* `content` is usable. */
    bool is_deferred;     /* The commit point takes the place of the file. */
    const char *damage;   /* static; what is wrong with the file, or NULL */
    struct epochs epochs; /* empty if they must be rebuilt from the segments */
};

/* Bytes of a segment that are not intact batches. */
struct invalid_bytes {
    struct damaged_range range;
    bool is_bit_flip;       /* They are a completely written batch in which one bit has changed. */
    bool may_hide_segments; /* They end the file, and the next files may be missing. */
    char *cause;            /* owned */
};

/* How much of a segment the survey has read. */
enum segment_reading {
    SEGMENT_FROM_MANIFEST,
    SEGMENT_FROM_INDEXES, /* only the batches after the last index entries */
    SEGMENT_REINDEXED,    /* all batches, because the indexes were unusable */
    SEGMENT_RECOVERED     /* all batches after its segment checkpoint, because they are in doubt */
};

struct segment_facts {
    /* Describes the file up to the invalid bytes at which the log ends, or else all of it. */
    struct segment_summary summary;
    int64_t file_size;
    enum segment_reading reading;
    bool lacks_index; /* summary.index was dropped, to bound the survey's memory. */
    bool is_cut;      /* The survey stopped inside this segment, where the log ends. */
    /* Where the log continues after this segment, by its gap index; -1 if unknown. */
    int64_t continuation;
    struct invalid_bytes *invalid; /* in file order */
    size_t invalid_count;
    size_t invalid_capacity;
};

/* Set `traits` and `checkpoints`, and zero the rest. */
struct log_facts {
    int64_t last_modified_ms; /* The Unix time of the last segment file, or 0 if it was not read. */
    struct log_traits traits;
    struct checkpointed_offsets checkpoints;
    struct log_files files;
    struct epoch_file_facts epoch_file;
    /* The segment checkpoints that the recovered segments confirm, in ascending order. */
    struct {
        struct segment_checkpoint *items;
        size_t count;
        size_t capacity;
    } segment_checkpoints;
    /* segments[i] describes files.segments.items[i]. The survey stops where the log ends. */
    struct segment_facts *segments;
    size_t segment_count;
    size_t segment_capacity;
    struct epochs epochs;     /* those of the file, completed from the recovered segments */
    int64_t saved_epochs_end; /* The file and the commit point confirm the epochs below this. */
    bool may_lack_epochs;     /* A leader epoch may begin unnoticed within invalid bytes. */
    int64_t scanned_bytes;    /* bytes whose CRC was checked */
};
