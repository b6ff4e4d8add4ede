/* One log's write in a round of its log directory. Private to the log module. */
#pragma once

#include "common/base/list.h"

struct env_fs;
struct log;
struct sync_item;
struct sync_part;

/* Consecutive batches for one segment. The write owns `batches`, `file` and both paths. */
struct segment_write {
    struct segment *segment; /* NULL if there is no write. The job must not dereference it. */
    struct list batches;     /* of struct pending_batch */
    struct env_file *file;
    char *path;     /* set if the job must open the file */
    char *log_path; /* set with writes_gap_index or has_aborted_txns */
    int64_t base_offset;
    int64_t position;
    int64_t bytes;
    int64_t preallocate_bytes; /* counted from `position`; usually 0 */
    int64_t end_offset;
    bool was_relinked; /* The job has restored a file that another program removed. */
    bool has_gaps;
    bool writes_gap_index;
    bool has_aborted_txns; /* The segment needs a .txnindex. */
    bool create;
    bool succeeded;
    int reserve_quarters;   /* The part of the reserved space that the write may use. */
    bool is_space_in_doubt; /* The last measurement is old or low. Implies checks_space. */
    bool checks_space;      /* The job first measures the next two fields. */
    int64_t free_bytes;
    int64_t total_bytes;
};

/* Moves the log's next batches to item->write. Returns false if the log cannot write now. */
bool segment_write_prepare(struct log *log, struct sync_item *item);
/* Performs the part's writes, on a worker thread. A full disk is not an error of the round: it
 * sets `text`, and the remaining writes do not succeed. */
enum err segment_writes_run(const struct sync_part *part, struct env_fs *fs, struct err_text *text);
/* Applies the result on the event loop. `synced` means that the round synced the file after the
 * write. Returns true if the batches are now in the log. */
bool segment_write_finish(struct log *log, struct sync_item *item, bool synced);
