/* Replays the write-ahead journal that a crash has left in a log directory. */
#pragma once

#include "broker/log/format/format.h"

struct journal_replay {
    /* Inputs, which are borrowed. */
    const char *dir_path;
    const struct offset_checkpoint *recovery_points;
    struct env_file *lock;       /* the descriptor for syncfs; NULL to sync each file */
    bool follows_clean_shutdown; /* Another broker has used the directory since the crash. */
    /* Results. */
    int64_t restored_bytes; /* The segments lacked these bytes. */
    size_t restored_segments;
    /* Segments whose entries were not replayed, because another program has opened or changed their
     * partition, and the partition of the first one. */
    size_t skipped_segments;
    char skipped_partition[LOG_NAME_MAX];
    bool damaged; /* Entries are missing from the journal. */
    /* A journal that this or an earlier start has set aside, or "". The caller may preset it. */
    char set_aside_name[LOG_NAME_MAX];
};

/* Writes the journal's entries to their segments, syncs those and removes the journal. Does nothing
 * if there is no journal. It must run before any log of the directory is opened, and may be
 * repeated after a crash or an error. If entries are missing or skipped, it removes the
 * durability file and sets the journal aside instead. Worker threads only.
 *
 * Errors: ERR_UNSUPPORTED for a journal from a later version, or the error of a file operation.
 * `text` then gives the remedy. */
enum err journal_replay_run(struct journal_replay *replay, struct env_fs *fs,
                            struct err_text *text);
/* Logs the results. Returns false if acknowledged records may be missing from the directory. */
bool journal_replay_report(const struct journal_replay *replay, const struct logger *logger);
