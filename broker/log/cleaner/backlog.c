#include "broker/log/cleaner/backlog.h"

#include "broker/log/log_internal.h"

/* A compaction may wait an hour for the upload of the log (log_delay_compaction()). */
enum { STALL_MS = 2 * 3600 * 1000, STALL_MIN_BYTES = 1 << 20, SURVEY_INTERVAL_MS = 15000 };

static const char *explain_stall(const struct log *log, const struct cleanable_range *range)
{
    int64_t stable = log_last_stable_offset(log, log->high_watermark);
    if (!log->dir->cleaner.config.enabled) {
        return "log.cleaner.enable is false";
    }
    if (log->dir->space.full) {
        return "the disk is full";
    }
    if (log_damage_count(log) > 0) {
        return "the log is damaged";
    }
    if (stable < log->segments[range->segments - 1]->end_offset) {
        return stable < log->high_watermark ? "a transaction is open" : "they are not replicated";
    }
    return "the cleaner has been busy or failing for hours";
}

static void survey_log(struct log *log, struct compaction_backlog *backlog)
{
    const struct log_cleaner_config *config = &log->dir->cleaner.config;
    struct dir_entry *entry = log->entry;
    struct log_view view = log_view_of(log);
    struct cleanable_range range = policy_cleanable(&view, entry->first_dirty_offset, INT64_MAX);
    double ratio =
        (double)range.dirty_bytes / (double)MAX(range.dirty_bytes + range.clean_bytes, 1);
    backlog->dirty_bytes += range.dirty_bytes;
    backlog->max_dirty_percent = MAX(backlog->max_dirty_percent, (int)(100 * ratio));
    if (log->activity->cleaning.compaction != NULL) {
        return; /* The wait ends only if this compaction makes progress. */
    }
    /* Another job, such as a move between directories, may rightly exclude the cleaner for long. */
    if (range.dirty_bytes < STALL_MIN_BYTES || ratio <= log->config->min_cleanable_dirty_ratio ||
        !arbiter_admits(log, ACCESS_COMPACT, NULL)) {
        entry->stalls_at_ms = 0;
        return;
    }
    if (entry->stalls_at_ms == 0) {
        entry->stalls_at_ms = env_now_ms(log->env) + STALL_MS;
    }
    if (config->enabled && env_now_ms(log->env) - entry->stalls_at_ms < config->backoff_ms) {
        return;
    }
    backlog->stalled_count++;
    if (range.dirty_bytes > backlog->largest_stalled.dirty_bytes) {
        snprintf(backlog->largest_stalled.name, sizeof backlog->largest_stalled.name, "%s",
                 log->name);
        backlog->largest_stalled.dirty_bytes = range.dirty_bytes;
        backlog->largest_stalled.cause = explain_stall(log, &range);
    }
}

const struct compaction_backlog *backlog_survey(struct log_dir *dir)
{
    struct compaction_backlog *backlog = &dir->cleaner.backlog;
    int64_t now_ms = env_now_ms(dir->env);
    if (now_ms < dir->cleaner.next_survey_ms) {
        return backlog;
    }
    dir->cleaner.next_survey_ms = now_ms + MIN(dir->cleaner.config.backoff_ms, SURVEY_INTERVAL_MS);
    *backlog = (struct compaction_backlog){.searched_ms = backlog->searched_ms,
                                           .completed_ms = backlog->completed_ms};
    for (size_t i = 0; dir->ready && i < dir->stored_count; i++) {
        struct log *log = dir->stored[i]->log;
        if (log != NULL && log->state == LOG_OPEN && !log->failed && log->config->compacted) {
            survey_log(log, backlog);
        } else {
            dir->stored[i]->stalls_at_ms = 0;
        }
    }
    return backlog;
}
