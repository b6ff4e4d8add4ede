/* The write-ahead journal of a log directory. Private to the log module; event loop only.
 *
 * Syncing a file that grows makes ext4 and XFS commit their own journal, which takes several times
 * as long as overwriting a preallocated block. A small append is therefore written to its segment
 * in the page cache as usual, and made durable by a copy in the journal. A checkpoint later syncs
 * the segments and makes those entries obsolete, which "releases" them. Only recovery reads the
 * journal (load/journal_replay.h).
 *
 * Invariants:
 *  1. A record below log->durable is synced in its segment, or is in an unreleased entry.
 *  2. Recovery points stay below unreleased entries, so they never rely on the journal, and
 *     compaction, which stays below the recovery point, never rewrites a segment that has any.
 *  3. The arbiter admits any other change of a segment's size or name only after journal_release().
 *  4. A log with unreleased entries keeps its files open, so that the checkpoint sees every
 *     write-back error.
 *  5. A log has entries only while its tag file is durable (format/journal_file.h). */
#pragma once

#include "broker/log/dir/dir_statistics.h"
#include "broker/log/format/journal_file.h"
#include "broker/log/journal/journal_policy.h"

struct log;
struct segment_write;
struct sync_item;
struct sync_round;

enum journal_state {
    JOURNAL_ABSENT, /* The first small commit creates the file. */
    JOURNAL_CREATING,
    JOURNAL_OPEN,
    /* An overwrite has run out of space, as it can on a copy-on-write file system. The journal
     * takes no more entries, and the next checkpoint removes the file. */
    JOURNAL_RETIRING
};

/* The overwriting of released entries. The counts are values of journal.stats.commits. */
struct journal_erasure {
    /* The bytes [next, end) of the ring, counted like `tail`, have yet to be overwritten. */
    int64_t next;
    int64_t end;
    int64_t end_commits;
    int64_t erased_commits;
    int64_t wanted_commits;
    int64_t removed_commits; /* when a partition last left the directory */
    bool is_writing;
    struct env_timer timer;
};

struct journal {
    int64_t configured_bytes; /* log.journal.bytes; 0 disables the journal */
    enum journal_state state;
    int64_t create_after_ms; /* The file is not created again before this monotonic time. */
    struct env_file *file;
    uint64_t id;
    int64_t ring_bytes;
    /* Unreleased commits occupy the bytes [tail, head) of the ring, counted without wrapping. */
    int64_t tail;
    int64_t head;
    int64_t next_sequence;
    struct list logs; /* the logs that have unreleased entries */
    int log_count;
    bool has_abandoned_entries; /* A log was freed without being closed, so the file must stay. */
    struct journal_buffer
        *buffers;          /* a hash table of the buffers of the batches that it has taken */
    int64_t charged_bytes; /* for those batches and buffers */
    int64_t memory_bytes;  /* the limit for that and the running commit */
    struct journal_policy policy;

    struct journal_checkpoint_needs needs;
    int64_t waiting_since_ms; /* when checkpoint_timer was armed for the next checkpoint */
    bool checkpoint_requested;
    bool checkpoint_running;
    int64_t checkpoint_head; /* `head` when the running checkpoint started */
    int64_t checkpoint_start_ms;
    /* The checkpoint's job reads these two. */
    _Atomic bool checkpoint_is_urgent;
    _Atomic int checkpoint_due_percent;
    struct env_timer checkpoint_timer;
    struct env_post checkpoint_post;
    struct env_queue *queue; /* for creation and checkpoints; opened on first use */
    struct journal_erasure erasure;
    struct log_journal_stats stats;
};

/* A log's part in the journal, in its struct log_activity. */
struct journal_member {
    struct list node; /* links the log into journal.logs */
    /* The first offset with an unreleased entry, and the first one that the running checkpoint will
     * not release. Both are INT64_MAX if there is none. */
    int64_t first_offset;
    int64_t next_first_offset;
    /* The end of the last entry. A checkpoint may start before log->durable has reached it. */
    int64_t end_offset;
    int64_t unsynced_bytes; /* the size of the entries since the last checkpoint started */
    /* The batches that are written and wait for a commit, as struct pending_batch. They begin at
     * waiting_start_offset, and waiting_entry locates them; its size is 0 if there are none. */
    struct list waiting;
    int64_t waiting_start_offset;
    struct journal_entry waiting_entry;
};

/* A log's entry in a commit: its encoded header, `batches`, and then those of the item's write. */
struct journal_item {
    size_t header_end; /* in journal_commit.headers; 0 if the item has no entry */
    struct list batches;
};

/* The journal's part of a group commit. The round's job owns it. */
struct journal_commit {
    struct bytes headers; /* the content without the batches */
    size_t size;          /* with the batches; the job adds the padding */
    struct env_file *file;
    uint64_t id;
    int64_t sequence;
    int64_t position;
    enum { JOURNAL_NOT_WRITTEN, JOURNAL_WRITTEN, JOURNAL_NO_SPACE } result;
    bool is_file_removed;
};

/* journal_batches.c */

/* Moves written batches (struct pending_batch) to the end of `to`, and charges them to the
 * journal's memory. Returns false if that has run out; the remaining ones then stay in `from`. */
bool journal_batches_take(struct log_dir *dir, struct list *to, struct list *from);
void journal_batches_free(struct journal *journal, struct list *batches);

/* journal_commit.c */

/* Accounts for a finished segment write, before the log end offset advances. Unless the write is
 * `committed`, it takes the batches of a small one for the log's next commit. */
void journal_on_write(struct log *log, struct segment_write *write, bool committed);
void journal_drop_batches(struct log *log);
/* Returns true if the log's next commit, including `queued_bytes` that it would write first, can go
 * through the journal now. */
bool journal_accepts(const struct log *log, int64_t queued_bytes);
/* Returns the bytes that commits can add before the ring is full; negative if it is. */
int64_t journal_free_bytes(const struct journal *journal);
/* Returns true if the log's next commit fits into the round that is being prepared. */
bool journal_round_has_room(const struct sync_round *round, const struct log *log,
                            int64_t queued_bytes);
/* Adds the log's waiting batches and item->write to the round's commit. */
void journal_add_item(struct log *log, struct sync_item *item);
/* Called for a commit that syncs the segments. Sets item->journal_tag for a log without a
 * tag. A small commit starts creating the journal, so that later ones can use it. */
void journal_prepare_log(struct log *log, struct sync_item *item);
/* Creates a tag file, or clears *tag if the disk is full. Worker threads only. */
enum err journal_create_tag(struct env_fs *fs, const char *log_path, uint32_t *tag,
                            struct err_text *text);
/* Removes a log's tag file, if `tag` is not 0. The caller syncs the directory. Worker threads
 * only. */
enum err journal_remove_tag(struct env_fs *fs, const char *log_path, uint32_t tag,
                            struct err_text *text);
void journal_round_start(struct sync_round *round);
/* Writes the commit in the round's job. A full disk is not an error, and sets its `result`. */
enum err journal_commit_write(struct sync_round *round, struct env_fs *fs, struct err_text *text);
void journal_round_finish(struct sync_round *round);
void journal_round_release(struct sync_round *round);

/* journal_checkpoint.c */

void journal_init(struct log_dir *dir);
/* Starts creating the file, if it is absent and the disk has room. */
void journal_create(struct log_dir *dir);
/* Removes a log from journal.logs. */
void journal_remove_log(struct log *log);
/* Brings the next checkpoint forward if a rolled segment of the log has entries. */
void journal_check_rolled_segments(struct log *log);
/* Starts a checkpoint that is due, and otherwise arms the timer for the next one. */
void journal_schedule_checkpoint(struct log_dir *dir);
/* Erases the entries of all partitions that have left the directory. They are durably gone once
 * journal_is_erasing() returns false. */
void journal_erase_removed_logs(struct log_dir *dir);
bool journal_is_erasing(const struct log_dir *dir);
/* Cancels the checkpoints and closes the file. */
void journal_stop(struct log_dir *dir);
void journal_fini(struct log_dir *dir);
