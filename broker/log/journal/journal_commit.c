/* Decides which commits go through the journal, and writes them.
 *
 * Happy path: a log's first commit syncs its segment and creates its tag file. Later small ones
 * join the journal's own sync group, whose rounds end with one write to the journal. They therefore
 * never wait for the syncs of bulk data. journal_policy.h says what is small.
 *
 * Failure modes: whatever the journal cannot take is committed by syncing the segments: large
 * appends, new segment files, and everything while the ring or the file cache is full.
 *
 * A commit also syncs its segments if it has more than 128 KiB for one log (more on a slow
 * disk), or more than 4 KiB while bandwidth is the limit. So does one for the metadata log,
 * which offline tools read, and one for a follower that is catching up, for which no producer
 * waits. */
#include "broker/log/log_internal.h"
#include "broker/log/write/group_write.h"

enum {
    COMMIT_MEMORY_SHARE = 8, /* A commit has at most this fraction of journal.memory_bytes. */
    LATENCY_SAMPLE_MAX_BYTES = 32 << 10
};

static int64_t commit_max_bytes(const struct journal *journal)
{
    int64_t bytes = MIN(journal->ring_bytes / 4, journal->memory_bytes / COMMIT_MEMORY_SHARE);
    return bytes - bytes % ENV_BLOCK_BYTES;
}

/* A commit does not wrap, so the ring's end stays unused if the largest one would not fit there. */
static int64_t next_commit_start(const struct journal *journal)
{
    int64_t left = journal->ring_bytes - journal->head % journal->ring_bytes;
    return journal->head + (left < commit_max_bytes(journal) ? left : 0);
}

int64_t journal_free_bytes(const struct journal *journal)
{
    const struct journal_erasure *erasure = &journal->erasure;
    int64_t used_from = erasure->next < erasure->end ? erasure->next : journal->tail;
    return used_from + journal->ring_bytes - next_commit_start(journal) - commit_max_bytes(journal);
}

static bool ring_has_room(const struct journal *journal)
{
    return journal_free_bytes(journal) >= 0;
}

/* A log that is truncating, closing or moving waits until its entries are released, so it must not
 * add more. The same holds for all logs while a write waits for a slot in the file cache, because a
 * file with entries cannot be closed. */
static bool may_use_journal(const struct log *log)
{
    const struct log_dir *dir = log->dir;
    return dir->journal.configured_bytes > 0 && log->config->flush_messages == 1 &&
           log->commit_worker == ENV_WORKER_COMMIT && arbiter_admits(log, ACCESS_STATE, NULL) &&
           !dir->shutting_down && list_empty(&dir->files.waiting_logs);
}

static bool is_small(const struct log *log, int64_t added_bytes)
{
    return (int64_t)log->activity->journal.waiting_entry.size + added_bytes <=
           journal_policy_max_bytes(&log->dir->journal.policy, env_now_ms(log->env));
}

/* Returns true if the waiting batches are exactly the records that are written and not durable. */
static bool has_all_batches(const struct log *log)
{
    const struct journal_member *member = &log->activity->journal;
    return member->waiting_entry.size == 0 ? log->written == log->durable
                                           : member->waiting_start_offset == log->durable &&
                                                 member->waiting_entry.end_offset == log->written;
}

/* A log has one entry in a commit, and an entry is for one segment. */
static bool continues_entry(const struct log *log, const struct segment *segment)
{
    const struct journal_entry *entry = &log->activity->journal.waiting_entry;
    return entry->size == 0 || entry->base_offset == segment->base_offset;
}

static bool suits_journal(const struct log *log, int64_t queued_bytes)
{
    return may_use_journal(log) && has_all_batches(log) && is_small(log, queued_bytes);
}

/* Replay does not create files, so a segment's name must be durable before it has entries. */
static bool has_new_segment_file(const struct log *log)
{
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        if (log->segments[i]->name_dirty) {
            return true;
        }
    }
    return false;
}

/* A log with entries keeps its file open. If such logs filled the file cache, every write would
 * have to wait for a journal checkpoint. */
static bool may_keep_file(const struct log *log)
{
    return !list_empty(&log->activity->journal.node) ||
           log->dir->journal.log_count < log->dir->files.limit / 2;
}

bool journal_accepts(const struct log *log, int64_t queued_bytes)
{
    const struct journal *journal = &log->dir->journal;
    return journal->state == JOURNAL_OPEN && log->journal_tag != 0 &&
           suits_journal(log, queued_bytes) && may_keep_file(log) && !has_new_segment_file(log) &&
           ring_has_room(journal) &&
           (queued_bytes == 0 || continues_entry(log, write_queue_first(log)->segment));
}

bool journal_round_has_room(const struct sync_round *round, const struct log *log,
                            int64_t queued_bytes)
{
    size_t bytes = round->commit.size + JOURNAL_COMMIT_HEADER_BYTES + JOURNAL_ENTRY_HEADER_BYTES +
                   LOG_NAME_MAX + log->activity->journal.waiting_entry.size;
    return (int64_t)bytes + queued_bytes <= commit_max_bytes(&log->dir->journal);
}

static void extend_entry(struct journal_entry *entry, const struct segment_write *write)
{
    if (entry->size == 0) {
        entry->base_offset = write->base_offset;
        entry->position = write->position;
    }
    ASSERT(entry->base_offset == write->base_offset &&
           entry->position + (int64_t)entry->size == write->position);
    entry->size += (size_t)write->bytes;
    entry->end_offset = write->end_offset;
}

void journal_drop_batches(struct log *log)
{
    if (!list_empty(&log->activity->journal.waiting)) {
        struct journal_member *member = &log_activate(log)->journal;
        journal_batches_free(&log->dir->journal, &member->waiting);
        member->waiting_entry.size = 0;
    }
}

void journal_on_write(struct log *log, struct segment_write *write, bool committed)
{
    struct journal_member *member = &log_activate(log)->journal;
    if (committed || !continues_entry(log, write->segment) || !may_use_journal(log) ||
        !is_small(log, write->bytes) ||
        !journal_batches_take(log->dir, &member->waiting, &write->batches)) {
        journal_drop_batches(log);
        return;
    }
    if (member->waiting_entry.size == 0) {
        member->waiting_start_offset = log->written;
    }
    extend_entry(&member->waiting_entry, write);
}

static void add_entry(struct log *log, struct sync_item *item)
{
    struct journal_member *member = &log_activate(log)->journal;
    struct journal_commit *commit = &item->round->commit;
    struct journal_entry entry = member->waiting_entry;
    if (item->write.segment != NULL) {
        extend_entry(&entry, &item->write);
    }
    if (entry.size == 0) {
        return;
    }
    entry.partition = log->name;
    entry.topic_id = log->topic_id;
    entry.tag = log->journal_tag;
    size_t header_start = commit->headers.size;
    journal_commit_add(&commit->headers, &entry);
    commit->size += commit->headers.size - header_start + entry.size;
    item->journal.header_end = commit->headers.size;
    list_init(&item->journal.batches);
    list_splice(&item->journal.batches, &member->waiting);
    member->waiting_entry.size = 0;
}

void journal_add_item(struct log *log, struct sync_item *item)
{
    struct journal_member *member = &log_activate(log)->journal;
    ASSERT(log->journal_tag != 0 && has_all_batches(log) && item->path == NULL);
    add_entry(log, item);
    member->unsynced_bytes += item->commit_bytes;
    member->first_offset = MIN(member->first_offset, log->durable);
    member->next_first_offset = MIN(member->next_first_offset, log->durable);
    if (list_empty(&member->node)) {
        list_push(&log->dir->journal.logs, &member->node);
        log->dir->journal.log_count++;
    }
    journal_check_rolled_segments(log);
}

void journal_prepare_log(struct log *log, struct sync_item *item)
{
    bool suits = suits_journal(log, item->write.bytes);
    journal_drop_batches(log);
    if (suits && !may_keep_file(log)) {
        log->dir->journal.needs.lacks_files = true;
        env_post(log->env, &log->dir->journal.checkpoint_post);
    }
    if (suits) {
        journal_create(log->dir);
    }
    if (log->journal_tag == 0 && !log_is_truncating(log)) {
        item->journal_tag = (uint32_t)env_random(log->env) | 1;
        item->path = item->path != NULL ? item->path : mem_strdup(log->path);
    }
}

enum err journal_create_tag(struct env_fs *fs, const char *log_path, uint32_t *tag,
                            struct err_text *text)
{
    struct err_text cause;
    AUTO_FREE char *path = journal_tag_path(log_path, *tag);
    enum err e = env_fs_touch(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &cause);
    if (e == ERR_NO_SPACE) {
        *tag = 0;
        return ERR_NONE;
    }
    *text = e == ERR_NONE ? *text : cause;
    return e;
}

enum err journal_remove_tag(struct env_fs *fs, const char *log_path, uint32_t tag,
                            struct err_text *text)
{
    if (tag == 0) {
        return ERR_NONE;
    }
    AUTO_FREE char *path = journal_tag_path(log_path, tag);
    return file_remove(fs, path, text);
}

void journal_round_start(struct sync_round *round)
{
    const struct journal *journal = &round->group->dir->journal;
    struct journal_commit *commit = &round->commit;
    if (commit->size == 0) {
        return;
    }
    ASSERT(journal->state == JOURNAL_OPEN && ring_has_room(journal));
    ASSERT((int64_t)commit->size <= commit_max_bytes(journal));
    commit->file = env_file_ref(journal->file);
    commit->id = journal->id;
    commit->sequence = journal->next_sequence;
    commit->position = JOURNAL_RING_POSITION + next_commit_start(journal) % journal->ring_bytes;
}

static void append_batches(struct bytes *out, const struct list *batches)
{
    LIST_FOREACH_ENTRY(pending, batches, const struct pending_batch, node) {
        bytes_append(out, pending->buf->data + pending->at, pending->batch.size);
    }
}

/* Makes the only copy of the batches. It is aligned, so that env can write it directly. */
static struct slice assemble_commit(const struct sync_round *round)
{
    const struct journal_commit *commit = &round->commit;
    struct buf *space = buf_new(commit->size + 2 * ENV_BLOCK_BYTES);
    struct bytes content = {.data = space->data + -(uintptr_t)space->data % ENV_BLOCK_BYTES,
                            .capacity = commit->size + ENV_BLOCK_BYTES};
    size_t at = 0;
    FOR_EACH(item, round->items, round->item_count) {
        if (item->journal.header_end > 0) {
            bytes_append(&content, commit->headers.data + at, item->journal.header_end - at);
            append_batches(&content, &item->journal.batches);
            at = item->journal.header_end;
        }
        if (item->write.segment != NULL) {
            append_batches(&content, &item->write.batches);
        }
    }
    ASSERT(content.size == commit->size);
    journal_commit_seal(&content, commit->id, commit->sequence);
    return (struct slice){space, content.data, content.size};
}

enum err journal_commit_write(struct sync_round *round, struct env_fs *fs, struct err_text *text)
{
    struct journal_commit *commit = &round->commit;
    struct slice content = assemble_commit(round);
    struct env_iov iov = {content.data, content.size};
    commit->size = content.size;
    int64_t start_us = env_stopwatch_us(round->task.dir->env);
    enum err e = env_fs_write(fs, commit->file, &iov, 1, commit->position, text);
    round->measured.journal_us = env_stopwatch_us(round->task.dir->env) - start_us;
    slice_unref(content);
    commit->is_file_removed = env_fs_is_removed(fs, commit->file);
    if (iov.size <= LATENCY_SAMPLE_MAX_BYTES) {
        round->measured.latency_us = round->measured.journal_us;
    }
    if (e == ERR_NONE || e == ERR_NO_SPACE) {
        commit->result = e == ERR_NONE ? JOURNAL_WRITTEN : JOURNAL_NO_SPACE;
        return ERR_NONE;
    }
    return e;
}

void journal_round_finish(struct sync_round *round)
{
    struct log_dir *dir = round->group->dir;
    struct journal *journal = &dir->journal;
    const struct journal_commit *commit = &round->commit;
    FOR_EACH(item, round->items, round->item_count) {
        log_activate(item->member->log)->journal.end_offset =
            item->write.succeeded ? item->write.end_offset : item->end_offset;
    }
    if (commit->result == JOURNAL_WRITTEN) {
        journal->head = next_commit_start(journal) + (int64_t)commit->size;
        journal->next_sequence++;
        journal->stats.commits++;
        journal->stats.written_bytes += (int64_t)commit->size;
        ASSERT(journal->head - journal->tail <= journal->ring_bytes);
    } else if (commit->result == JOURNAL_NO_SPACE) {
        journal->state = JOURNAL_RETIRING;
    }
    if (commit->is_file_removed) {
        journal_request_checkpoint(dir);
    }
    journal_schedule_checkpoint(dir);
}

void journal_round_release(struct sync_round *round)
{
    FOR_EACH_MUTABLE(item, round->items, round->item_count) {
        if (item->journal.header_end > 0) {
            journal_batches_free(&round->task.dir->journal, &item->journal.batches);
        }
    }
    env_file_unref(round->commit.file);
    bytes_free(&round->commit.headers);
}
