/* Shared by the room's files only: the opening of a log, which is one job. load.c tidies the
 * directory and learns which segments there are, recover.c what they hold, segment_manifest.c what
 * a clean stop left to be believed. */
#ifndef BROKER_LOG_LOAD_H
#define BROKER_LOG_LOAD_H

#include "broker/log/log_internal.h"

struct load {
    struct task task;
    /* in */
    char *path;
    char *dir_path;
    char *name;
    struct uuid topic_id;
    bool fresh; /* there is no directory yet, and none is made */
    bool clean;
    bool old_time_indexes; /* see struct log_dir */
    bool doubt;            /* what is read may not be on the disk: DIR_DOUBT_FILE */
    bool verify;           /* all of it */
    bool compacted;
    int32_t index_interval_bytes;
    int64_t recovery_point; /* -1 unknown */
    int64_t high_watermark;
    int64_t start_offset;
    struct known_segment *known;
    size_t known_count;
    /* out */
    struct log_opened opened;
    struct segment_facts *segments;
    size_t segment_count;
    size_t segment_capacity;
    struct epochs epochs;
    bool epochs_kept; /* they are what the file says */
    struct producers producers;
    /* while it runs */
    int64_t *bases;
    size_t base_count;
    size_t base_capacity;
    int64_t *snapshots;
    size_t snapshot_count;
    size_t snapshot_capacity;
    char **leftovers; /* names to remove */
    size_t leftover_count;
    size_t leftover_capacity;
    char **swaps;
    size_t swap_count;
    size_t swap_capacity;
    bool found_metadata;
    bool txns;             /* there are .txnindex files */
    bool no_producers;     /* the newest snapshot is empty, if it is of the log's end */
    int64_t best_snapshot; /* -1 none */
    size_t index_count;
    size_t time_index_count;
};

void load_run(struct task *task, struct env_fs *fs);
void load_release(struct task *task);
/* All its files but the snapshot, which is judged by its offset; and the .txnindex where a
 * compaction has written that anew. */
enum err load_remove_segment(struct load *load, struct env_fs *fs, int64_t base_offset,
                             bool keep_txns);
/* recover.c: segments, producers and epochs, once the directory is tidy. */
enum err load_segments(struct load *load, struct env_fs *fs);

#endif
