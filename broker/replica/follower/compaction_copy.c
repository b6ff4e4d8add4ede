/* Replaces a log that has missed a compaction with a new copy. That is needed in two cases:
 *
 * - A follower whose log ends below the leader's removed offset may keep records that the leader
 *   can no longer cancel. It renames its directory and copies the partition again. The old
 *   directory is deleted once the follower is in the ISR. No copy starts from a damaged leader. If
 *   the leader fails or finds damage during the copy, the follower returns to its old log.
 * - A damaged log that has missed a compaction cannot be repaired, because the other replicas lack
 *   the tombstones of the damaged range. If it leads, it hands leadership over. As a follower it
 *   asks for a new copy. The leader takes it out of the ISR once min.insync.replicas permits that,
 *   and then answers INELIGIBLE_REPLICA, which shows that it cannot be elected while it is empty.
 *   If that setting needs every replica, all the others must be in sync, and writes with acks=all
 *   fail during the copy. An older or Apache Kafka controller then puts the follower in the ELR
 *   (KIP-966), so it keeps its log and rejoins the ISR.
 *   The repair also asks for such a copy if the log start offset is inside a batch of a lost
 * segment. */
#include "broker/replica/follower/compaction_copy.h"

#include "broker/log/cleaner/removal.h"
#include "broker/log/repair/damage.h"
#include "broker/log/set_aside/held_logs.h"
#include "broker/replica/follower/fetcher.h"
#include "broker/replica/follower/follower.h"
#include "broker/replica/replica_internal.h"

/* A partition directory that is kept until the copy that replaces it is in sync. */
struct replaced_log {
    struct log_dir *dir;
    /* The path is NULL if there is none. The end offset is 0 if the log must not be put back. */
    struct outdated_log old;
    bool is_abandoned;        /* The old log is being put back. */
    const char *renaming_to;  /* The path that the running rename will give the current log. */
    int64_t committed_offset; /* The new copy is incomplete below this offset. */
    bool is_incomplete;       /* The current log is itself an unfinished copy. */
};

bool compaction_needs_copy(const struct replica *replica)
{
    return replica->is_repair_by_copy && log_damage_count(replica->log) > 0;
}

int64_t compaction_reported_offset(const struct replica *replica)
{
    return replica->settings->log.compacted ? log_clean_offset(replica->log) : 0;
}

int64_t compaction_committed_offset(const struct replica *replica)
{
    int64_t removed = log_removed_offset(replica->log);
    const struct replaced_log *outdated = replica->replaced_log;
    return outdated != NULL && outdated->committed_offset > removed ? outdated->committed_offset
                                                                    : removed;
}

void compaction_forget_outdated_log(struct replica *replica)
{
    if (replica->replaced_log != NULL) {
        mem_free(replica->replaced_log->old.path);
        MEM_FREE_AND_NULL(replica->replaced_log);
    }
}

void compaction_on_log_opened(struct replica *replica)
{
    const struct replica_manager *manager = replica->manager;
    const struct log *log = replica->log;
    struct outdated_log old;
    for (int i = 0; i < manager->dir_count && replica->replaced_log == NULL; i++) {
        if (log_dir_take_outdated(manager->dirs[i], &replica->key.topic_id, replica->key.partition,
                                  &old)) {
            bool is_unfinished =
                log_end(log) == log_start(log) || log_end(log) < log_removed_offset(log);
            old.end_offset = is_unfinished ? old.end_offset : 0;
            replica->replaced_log = mem_zalloc(sizeof *replica->replaced_log);
            replica->replaced_log->dir = manager->dirs[i];
            replica->replaced_log->old = old;
        }
    }
}

void compaction_on_replica_dropped(struct replica *replica)
{
    const struct replaced_log *outdated = replica->replaced_log;
    if (outdated != NULL && outdated->old.path != NULL) {
        log_dir_remove_stray(outdated->dir, outdated->old.path);
    }
}

static void delete_outdated_log(struct replica *replica)
{
    const struct replaced_log *outdated = replica->replaced_log;
    ASSERT(isr_has(replica, replica->manager->config.broker_id) &&
           replica->high_watermark >= outdated->committed_offset);
    if (outdated->old.path != NULL) {
        replica_log_line(replica, LOGGER_INFO, "%s-%d: the new copy is in sync; deleting %s",
                         replica->topic, replica->key.partition, outdated->old.path);
        log_dir_remove_stray(outdated->dir, outdated->old.path);
    }
    compaction_forget_outdated_log(replica);
}

/* No other replica will confirm the new copy, so the old log is treated like any other stray. */
static void list_outdated_log(struct replica *replica)
{
    (void)held_logs_list(replica->replaced_log->dir, replica->replaced_log->old.path);
    compaction_forget_outdated_log(replica);
}

void compaction_advance(struct replica *replica)
{
    struct following *following = replica->following;
    if (following != NULL &&
        following->last_sent.clean_offset != compaction_reported_offset(replica)) {
        fetcher_mark_changed(replica);
    }
    if (replica->replaced_log != NULL &&
        (replica->role == REPLICA_LEADER ||
         (following != NULL && following->leader_high_watermark >= 0 &&
          log_assigned_end(replica->log) >= following->leader_high_watermark))) {
        replica->replaced_log->old.end_offset = 0; /* The ISR may now count on the copy. */
    }
    if (replica->replaced_log != NULL && replica->isr.count > 1 &&
        isr_has(replica, replica->manager->config.broker_id) &&
        replica->high_watermark >= replica->replaced_log->committed_offset) {
        delete_outdated_log(replica);
    } else if (replica->replaced_log != NULL && replica->replaced_log->old.path != NULL &&
               replica->role == REPLICA_LEADER && replica->replica_count == 1) {
        list_outdated_log(replica);
    }
}

/* Returns true if the leader may have removed a tombstone or marker that this log needs. Suppose
 * that this log has k=v at offset 0 and ends at 1, and the leader has removed both that record and
 * its tombstone at offset 1. Fetching from offset 1 would leave k=v in this log for ever. */
static bool is_outdated(const struct replica *replica, int64_t removed_offset)
{
    const struct log *log = replica->log;
    int64_t end = log_assigned_end(log);
    return end > log_local_start(log) && removed_offset > end &&
           removed_offset > log_clean_offset(log) &&
           removed_offset > replica->following->accepted_removed_offset;
}

void compaction_set_aside(struct replica *replica,
                          void (*done)(void *ctx, enum err error, const struct err_text *text))
{
    if (replica->replaced_log->is_abandoned) {
        log_dir_put_back(replica->dir, replica->topic, replica->key.partition,
                         &replica->replaced_log->old, done, replica);
        return;
    }
    struct replaced_log *outdated = replica->replaced_log;
    bool keeps = !outdated->is_incomplete && outdated->old.path == NULL;
    outdated->renaming_to =
        log_dir_rename_outdated(replica->dir, replica->topic, replica->key.partition,
                                keeps ? &outdated->old : NULL, done, replica);
}

void compaction_on_set_aside(struct replica *replica)
{
    struct replaced_log *outdated = replica->replaced_log;
    const char *path = outdated->renaming_to;
    if (outdated->is_abandoned) {
        if (replica->deleting) {
            log_dir_rename_stray(replica->dir, replica->topic, replica->key.partition,
                                 "the replica was removed while its former log was being put back",
                                 NULL, NULL);
        }
        mem_free(outdated->old.path);
        *outdated = (struct replaced_log){.committed_offset = outdated->committed_offset};
    } else if (replica->deleting || outdated->is_incomplete || outdated->old.path != NULL) {
        /* An interrupted copy is worth less than the directory that it was meant to replace. */
        log_dir_remove_stray(replica->dir, path);
    } else {
        outdated->dir = replica->dir;
        outdated->old.path = mem_strdup(path);
    }
}

/* Returns true if the log may be replaced now. A recovering leader stays in the ISR, and serves no
 * client until it has its copy. */
static bool prepare_copy(struct replica *replica)
{
    /* A move waits for the repair of damage, which an outdated log cannot get. */
    if (log_damage_count(replica->log) > 0) {
        replica->manager->callbacks->abandon_dir_move(
            replica, "the log is damaged, and must be copied from the leader");
    }
    return replica->move == NULL &&
           (replica->recovery != NULL || !isr_has(replica, replica->manager->config.broker_id));
}

static void copy_again(struct replica *replica, int64_t committed_offset)
{
    if (replica->replaced_log == NULL) {
        replica->replaced_log = mem_zalloc(sizeof *replica->replaced_log);
    }
    if (replica->replaced_log->old.path == NULL) {
        replica->replaced_log->old.start_offset = log_start(replica->log);
        replica->replaced_log->old.high_watermark = replica->high_watermark;
        replica->replaced_log->old.end_offset = log_end(replica->log);
    }
    replica->replaced_log->committed_offset = committed_offset;
    replica->replaced_log->is_incomplete =
        log_assigned_end(replica->log) < log_removed_offset(replica->log);
    replica->manager->callbacks->replace_log(replica);
}

bool compaction_has_set_aside(const struct replica *replica, int64_t offset)
{
    const struct replaced_log *outdated = replica->replaced_log;
    return outdated != NULL && outdated->old.path != NULL && outdated->dir == replica->dir &&
           offset >= log_assigned_end(replica->log) && offset < outdated->old.end_offset;
}

bool compaction_abandon_copy(struct replica *replica, const char *cause)
{
    if (replica->state != REPLICA_ONLINE || replica->manager->closed != NULL ||
        !compaction_has_set_aside(replica, log_assigned_end(replica->log)) ||
        ids_contain(replica_metadata(replica)->elr, replica->manager->config.broker_id) ||
        !prepare_copy(replica)) {
        return false;
    }
    replica_log_line(
        replica, LOGGER_WARN,
        "%s-%d: the new copy stops at offset %lld, because %s; returning to the log in %s",
        replica->topic, replica->key.partition, (long long)log_assigned_end(replica->log), cause,
        replica->replaced_log->old.path);
    replica->replaced_log->is_abandoned = true;
    replica->manager->callbacks->replace_log(replica);
    return true;
}

bool compaction_on_copy_allowed(struct replica *replica)
{
    if (!replica->following->last_sent.needs_copy || !compaction_needs_copy(replica) ||
        !prepare_copy(replica)) {
        return false;
    }
    replica_log_line(replica, LOGGER_WARN,
                     "%s-%d: the log is damaged, and the other replicas' batches do not fit into "
                     "it; copying the partition again",
                     replica->topic, replica->key.partition);
    copy_again(replica, replica->high_watermark);
    return true;
}

enum compaction_verdict compaction_check_response(struct replica *replica,
                                                  const struct fetch_response_partition *part)
{
    ASSERT(replica->following != NULL);
    if (is_outdated(replica, part->removed_offset)) {
        /* The leader soon removes this follower from the ISR, because it stops fetching. */
        if (part->damage_end_offset >= 0 || !prepare_copy(replica)) {
            return COMPACTION_OUTDATED;
        }
        replica_log_line(replica, LOGGER_WARN,
                         "%s-%d: the log ends at offset %lld, but broker %d has removed tombstones "
                         "or transaction markers up to offset %lld; copying the partition again",
                         replica->topic, replica->key.partition,
                         (long long)log_assigned_end(replica->log), replica->following->source,
                         (long long)part->removed_offset);
        copy_again(replica, part->removed_offset);
        return COMPACTION_COPYING_AGAIN;
    }
    log_set_replica_clean_offsets(
        replica->log, (struct replica_clean_offsets){part->lowest_clean_offset,
                                                     part->lowest_in_sync_clean_offset});
    replica->following->accepted_removed_offset = part->removed_offset;
    return COMPACTION_UP_TO_DATE;
}
