/* The in-memory state of one log segment. Event loop only. */
#ifndef BROKER_LOG_SEGMENT_H
#define BROKER_LOG_SEGMENT_H

#include "broker/log/format/segment_file.h"

struct segment {
    int64_t base_offset;
    int64_t end_offset;    /* one past the last record placed; base_offset when empty */
    int64_t size;          /* bytes placed in it, written or queued */
    int64_t written;       /* of which the first so many are in the file */
    int64_t max_timestamp; /* -1 when empty */
    int64_t max_timestamp_offset;
    int64_t first_timestamp; /* of its first batch: segment.ms counts from there; -1 when empty */
    int64_t created_ms;      /* wall clock */
    int64_t modified_ms;     /* wall clock; stands for timestamps where there are none */
    int64_t confirmed_timestamp; /* found by timestamp_check.c; 0 if not checked */
    int64_t jitter_ms;           /* taken off segment.ms */
    int32_t unindexed_bytes;     /* since the last index entry */
    bool age_unconfirmed;        /* max_timestamp was loaded from disk and may be too low */
    bool exists;                 /* the .log file is there */
    bool dirty;                  /* written since the last sync began */
    bool name_dirty;             /* its directory was not synced since the file was made */
    bool sealed;                 /* no longer the active one */
    bool settled;                /* sealed, synced, indexes on disk: `index` is empty then */
    bool working;                /* a roll job is under way */
    bool idle;                   /* its file was at rest at the last look, and still is */
    struct segment_index index;
    struct bytes snapshot;    /* producers at end_offset, for the roll job; empty: none */
    struct env_file *file;    /* NULL until someone needs it */
    struct list lru;          /* of the directory's open files at rest */
    struct log_dir *files_of; /* while `file` is there */
    struct list lent;         /* in the directory's lent files: someone may be sending from it */
    struct log *lender;       /* while it is lent */
};

struct segment *segment_new(int64_t base_offset, int64_t created_ms);
struct segment *segment_of_facts(struct segment_facts *facts, int64_t now_ms); /* takes the index */
/* The largest timestamp or, without any, when it was last written (Kafka: LogSegment). */
int64_t segment_age_from(const struct segment *segment);
void segment_place(struct segment *segment, const struct batch *batch,
                   int32_t index_interval_bytes);
/* Adds the last time entry, as a roll or close does. */
void segment_seal_times(struct segment *segment);

#endif
