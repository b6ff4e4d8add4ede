/* The state behind removal.h. Private to the log module. */
#pragma once

#include "broker/log/cleaner/removal.h"

struct env_fs;

#define REMOVAL_FILE ".barnabas-compaction"
/* Has removal_record.needed_ms, because 0.12.0 rejects a longer REMOVAL_FILE. */
#define REMOVAL_NEEDED_FILE ".barnabas-compaction-needed"

struct batch;
struct compaction;

/* The tombstones and markers below end_offset whose delete horizon is at most time_ms (Unix time).
 * The set is empty if end_offset is 0. */
struct expired_set {
    int64_t end_offset;
    int64_t time_ms;
};

/* The content of those files. */
struct removal_record {
    int64_t removed_offset;
    int64_t mapped_offset;  /* the highest offset that any pass, even an interrupted one, mapped */
    int64_t cleaned_offset; /* the highest offset that a complete pass mapped */
    struct expired_set retained; /* what the last pass kept only for other replicas */
    /* What the earliest unsatisfied pass retained. A log whose clean offset has reached end_offset
     * needs none of it. The timeout counts from time_ms. */
    struct expired_set waiting;
    /* The Unix time at which an in-sync replica last needed the retained batches. It is INT64_MAX
     * while one does, and 0 if none has. */
    int64_t needed_ms;
};

struct removal_state {
    struct removal_record record;
    int64_t visible_until_ms; /* Consumers see the retained batches until this monotonic time. */
    int64_t keyless_end;      /* See log_keyless_end(). It is not saved. */
    int64_t saved_needed_ms;  /* What the last save was given, or -1 if that save failed. */
    int32_t running_saves;
    bool changed; /* `record` differs from what the last save was given. */
};

struct log_removal {
    struct removal_state *state; /* NULL while all its fields are zero, as without compaction. */
    struct replica_clean_offsets replicas;
    /* The clean offset of the logs that this log was copied from. It is not saved, because a crash
     * could lose a decrease. */
    int64_t copied_clean_offset;
    int64_t delayed_until_ms; /* See log_delay_compaction(). */
};

/* What one compaction pass may remove. */
struct removal_rule {
    struct expired_set tombstones;
    struct expired_set markers;
    int64_t removed_offset; /* the log's removed offset, if the pass removes any of them */
    bool ends_wait;         /* The rule covers removal_record.waiting. */
    bool timed_out;         /* It does so although a replica has not compacted that far. */
};

bool expired_set_contains(struct expired_set set, const struct batch *batch);

/* Reads the record. Sets removed_offset to -1 if REMOVAL_FILE is invalid. Worker threads only. */
enum err removal_read(struct env_fs *fs, const char *log_path, struct removal_record *record,
                      struct err_text *text);
/* Initializes the state of a log that has just been loaded. `record` is zero without a file. */
void removal_init(struct log *log, const struct removal_record *record);
void removal_destroy(struct log *log);
/* Returns the rule for a pass that starts now, at the first dirty offset `dirty_offset`. */
struct removal_rule removal_rule_for(const struct log *log, int64_t dirty_offset);
/* Records what the pass has done so far, and saves it ahead of the pass's next step. */
void removal_on_step(struct log *log, const struct compaction *c);
/* A compacted segment must not replace the old ones unless this is true. */
bool removal_is_saved(const struct log *log);
void removal_on_truncate(struct log *log, int64_t offset);
/* Returns the retained batches that consumers must not see now. */
struct expired_set removal_hidden_set(const struct log *log);
