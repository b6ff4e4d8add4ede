/* Store recovery: after an unclean election, the leader loads the records that only the object
 * store has, before it leads. It uses the attempts of partition.c and the steps of load.c.
 *
 * Happy path: a first attempt reads the partition's description and compares it with the log. If
 * the store is ahead, a second one checks the objects, sets a diverged tail aside and loads the
 * rest. Markers then end the transactions whose own markers were lost.
 *
 * Failure modes:
 * - The store fails or does not answer. The leader retries, and gives up after the timeout only if
 *   the topic accepts losses. Leader recovery treats a broker in the same way.
 * - The description is from a cluster with diverged metadata (divergence.c). Its leader epochs
 *   say nothing about this log, so the leader loads nothing.
 * - An object is missing or damaged. The load ends before it.
 * - The load replaces local records. The leader first reads their replacements once, so that a
 *   failure leaves the log as it was. After the truncation it retries even if the topic accepts
 *   losses.
 * - The broker crashes. The partition is still RECOVERING, so the next leader compares again. A
 *   removed offset beyond the log's end tells it that a compacted copy is incomplete. */
#include "broker/backup/backup_internal.h"
#include "broker/backup/format/backup_check.h"
#include "broker/backup/restore/comparison.h"
#include "broker/backup/restore/restore_internal.h"
#include "broker/log/cleaner/removal.h"
#include "common/wire/restore.h"

/* The phases follow each other in this order. Any of them may lead to the last. */
enum recovery_phase { PHASE_COMPARING, PHASE_LOADING, PHASE_ENDED };

struct store_recovery {
    enum recovery_phase phase;
    int64_t timeout_ms;
    int64_t progress_ms;
    int64_t log_end;     /* The log's assigned end offset at that time. */
    int64_t from_offset; /* The first offset to load, as of the last comparison. */
    int64_t stored_end;
    int64_t required_end;   /* A log that ends below this offset may have less than it once had. */
    int64_t verified_end;   /* The needed segments below this offset were read and are intact. */
    int32_t verified_bytes; /* The most that any attempt has read of the next one. */
    bool is_stored_prefix;  /* The log has no record that the stored copy lacks. */
    bool is_stamp_ahead;    /* The description is newer than the metadata; see check_stamp(). */
    struct backup_partition at_end; /* Only its open transactions are set. */
};

#define recovery_log_line(r, level, format, ...)                                                   \
    logger_partition(env_logger((r)->tier->env), (level), (r)->topic.name.data,                    \
                     (r)->target.partition, "%s-%d: " format, (r)->topic.name.data,                \
                     (r)->target.partition, __VA_ARGS__)

static restore_step apply_plan;

static int64_t configured_timeout_ms(const struct tier *tier)
{
    return settings_int(tier->config.settings->values, "remote.backup.election.timeout.ms");
}

static void note_progress(struct partition_restore *r)
{
    r->recovery->log_end = log_assigned_end(r->target.log);
    r->recovery->progress_ms = r->tier->backup->recovery_progress_ms = env_now_ms(r->tier->env);
}

static void end_recovery(struct partition_restore *r)
{
    ASSERT(r->recovery->phase != PHASE_ENDED);
    r->recovery->phase = PHASE_ENDED;
    r->recovery->log_end = log_assigned_end(r->target.log);
    r->step = r->retry_step = restore_free_attempt;
}

static void report_loss(const struct partition_restore *r, const char *cause)
{
    recovery_log_line(r, LOGGER_ERROR,
                      "leading from offset %lld, although the object store has records up to "
                      "offset %lld: %s. To save them, see \"barnabas backup list %s\"",
                      (long long)log_assigned_end(r->target.log),
                      (long long)r->recovery->stored_end - 1, cause, r->topic.name.data);
}

static void finish_loading(struct partition_restore *r)
{
    struct log *log = r->target.log;
    if (restore_has_pending_writes(log) || !log_last_stable_known(log)) {
        return;
    }
    r->recovery->is_stored_prefix = true;
    log_advance_start(log, MIN(r->status.start_offset, log_end(log)));
    if (r->status.end_offset < r->recovery->stored_end) {
        report_loss(r, r->attempt.plan.omission);
    } else if (r->recovery->phase == PHASE_LOADING) {
        recovery_log_line(r, LOGGER_WARN,
                          "loaded the records below offset %lld from the object store; any later "
                          "ones are lost unless a running replica has them",
                          (long long)log_end(log));
    }
    end_recovery(r);
}

/* Followers that have missed the stored copy's compactions learn of them by the removed offset. */
static void adopt_compaction(struct partition_restore *r)
{
    if (!restore_has_pending_writes(r->target.log) &&
        log_copy_from(r->target.log, 0, r->attempt.plan.description.mapped_offset)) {
        restore_continue(r, restore_download_segments);
    }
}

static struct comparison compare_log(struct partition_restore *r)
{
    const struct log *log = r->target.log;
    const struct backup_partition *stored = &r->attempt.plan.description;
    struct compared_log facts = {log_leader_epochs(log), log_start(log),
                                 log_assigned_end(log),  log_highest_clean_offset(log),
                                 log_mapped_offset(log), r->target.leader_epoch};
    struct comparison result = comparison_judge(&facts, stored);
    r->recovery->from_offset = result.from_offset;
    r->status.end_offset = stored->end_offset;
    r->status.start_offset = result.verdict == COMPARISON_REPLACE
                                 ? result.from_offset
                                 : MAX(stored->log_start_offset, facts.start_offset);
    return result;
}

static void truncate_log(struct partition_restore *r, struct comparison result)
{
    struct log *log = r->target.log;
    if (result.verdict == COMPARISON_EXTEND) {
        log_discard(log, result.from_offset);
    } else {
        if (log_assigned_end(log) > result.from_offset) {
            log_discard(log, log_local_start(log));
        }
        log_truncate_fully(log, result.from_offset);
    }
    r->target.log_changed(r->target.replica, false);
}

/* A compacted copy may have the value of any key as late as its mapped offset. */
static int64_t replacement_end(const struct partition_restore *r)
{
    const struct backup_partition *stored = &r->attempt.plan.description;
    return MIN(MAX(log_assigned_end(r->target.log), stored->mapped_offset), stored->end_offset);
}

static void on_block_verified(struct partition_restore *r)
{
    struct store_recovery *recovery = r->recovery;
    struct restore_attempt *a = &r->attempt;
    struct backup_partition *stored = &a->plan.description;
    const struct backup_partition_segment *segment = &stored->segments.items[a->next_index];
    bool is_finished = a->found_damage || a->scan.downloaded_bytes == segment->size_bytes;
    (void)remote_reader_charge(r->tier->reads.reader, (int64_t)a->batches.size);
    if (a->scan.downloaded_bytes > recovery->verified_bytes) {
        recovery->verified_bytes = a->scan.downloaded_bytes;
        note_progress(r);
        tier_reset_backoff(&r->backoff);
    }
    if (a->found_damage) {
        a->plan.omission = arena_strdup(&a->arena, a->text.text);
        restore_cut_description(stored, stored->log_start_offset,
                                a->next_index > 0 ? segment[-1].valid_end
                                                  : stored->log_start_offset);
    } else if (is_finished) {
        recovery->verified_end = segment->valid_end;
        recovery->verified_bytes = 0;
    }
    if (is_finished) {
        object_scan_free(&a->scan);
        a->scan = (struct object_scan){0};
    }
    restore_continue(r, apply_plan);
}

/* Returns true once the segments that replace the local records from `offset` on have been read. */
static bool verify_replacement(struct partition_restore *r, int64_t offset)
{
    struct restore_attempt *a = &r->attempt;
    const struct backup_partition *stored = &a->plan.description;
    offset = MAX(offset, r->recovery->verified_end);
    while (a->next_index < stored->segments.count &&
           stored->segments.items[a->next_index].valid_end <= offset) {
        a->next_index++;
    }
    if (a->next_index == stored->segments.count || offset >= replacement_end(r)) {
        return true;
    }
    restore_download_block(r, on_block_verified);
    return false;
}

static void change_log(struct partition_restore *r, struct comparison result)
{
    struct restore_attempt *a = &r->attempt;
    const struct log *log = r->target.log;
    bool uses_remote = a->borrowed_count > 0 && a->state.end_offset > result.from_offset;
    int64_t download_start = uses_remote ? a->state.end_offset : result.from_offset;
    if (log_assigned_end(log) > MAX(download_start, log_start(log))) {
        if (!verify_replacement(r, download_start)) {
            return;
        }
        r->recovery->required_end = MAX(r->recovery->required_end, replacement_end(r));
    }
    a->next_index = 0;
    object_scan_free(&a->scan);
    a->scan = (struct object_scan){0};
    if (uses_remote) {
        /* No broker has read the remote segments of the local records just now. */
        a->replaces_log = a->state.sets_aside = true;
        restore_record_segments(r);
    } else {
        a->borrowed_count = 0;
        truncate_log(r, result);
        restore_continue(r, adopt_compaction);
    }
}

static void apply_plan(struct partition_restore *r)
{
    struct restore_attempt *a = &r->attempt;
    struct comparison result = compare_log(r);
    if (result.verdict == COMPARISON_KEEP) {
        report_loss(r, a->plan.omission[0] != '\0' ? a->plan.omission : "its copy has changed");
        end_recovery(r);
    } else if (result.verdict == COMPARISON_EQUAL) {
        restore_continue(r, finish_loading);
    } else {
        change_log(r, result);
    }
}

static enum err read_description(struct partition_restore *r, const struct remote_call *call)
{
    struct restore_attempt *a = &r->attempt;
    struct backup_partition *stored = &a->plan.description;
    struct backup_problems problems = {0};
    a->plan.source =
        description_locate(r->tier, (struct tiered_key){r->target.topic_id, r->target.partition});
    enum err e = backup_read(call, &a->plan.source, stored, &problems, &a->arena, &a->text);
    a->plan.omission = problems.count > 0 ? problems.items[0].message.data : "";
    if (e == ERR_NOT_FOUND || e == ERR_CORRUPT) {
        *stored = (struct backup_partition){0};
        return ERR_NONE;
    }
    RETURN_IF_ERROR(e);
    restore_cut_description(stored, stored->log_start_offset, stored->end_offset);
    return ERR_NONE;
}

/* Ends the description before the first missing object that the leader would have to download. */
static enum err cut_at_gap(struct partition_restore *r, const struct remote_call *call)
{
    struct restore_attempt *a = &r->attempt;
    struct backup_partition *stored = &a->plan.description;
    struct backup_partition needed = *stored;
    struct backup_problems problems = {0};
    struct backup_extent extent;
    int64_t remote_end = a->borrowed_count > 0 ? a->state.end_offset : stored->log_start_offset;
    needed.log_start_offset = MAX(r->recovery->from_offset, remote_end);
    RETURN_IF_ERROR(backup_check_segments(call, &a->plan.source, &needed, BACKUP_CHECK_LISTING,
                                          &extent, &problems, &a->arena, &a->text));
    if (problems.count > 0) {
        a->plan.omission = problems.items[0].message.data;
        restore_cut_description(stored, stored->log_start_offset, extent.prefix_end);
    }
    return ERR_NONE;
}

static enum err read_plan(struct partition_restore *r, const struct remote_call *call)
{
    RETURN_IF_ERROR(read_description(r, call));
    return cut_at_gap(r, call);
}

/* Copies of a compacted log are downloaded, because remote reads could mix old and new ones. */
static enum err read_tiered_plan(struct partition_restore *r, const struct remote_call *call)
{
    const struct backup_partition *stored = &r->attempt.plan.description;
    RETURN_IF_ERROR(read_description(r, call));
    enum err e = stored->mapped_offset <= stored->log_start_offset
                     ? restore_read_remote_state(r, call)
                     : ERR_NONE;
    return e == ERR_NONE || backup_classify_error(e, &(int8_t){0}) ? cut_at_gap(r, call) : e;
}

static void begin_loading(struct partition_restore *r)
{
    bool is_tiered = log_configuration(r->target.log)->tiered;
    if (!restore_has_pending_writes(r->target.log) &&
        restore_take_slot(r, is_tiered ? RESTORE_SLOT_ATTEMPT : RESTORE_SLOT_DOWNLOAD)) {
        restore_run_job(r, is_tiered ? read_tiered_plan : read_plan, apply_plan);
    }
}

static void apply_comparison(struct partition_restore *r)
{
    struct store_recovery *recovery = r->recovery;
    const struct restore_plan *plan = &r->attempt.plan;
    struct comparison result = compare_log(r);
    note_progress(r);
    tier_reset_backoff(&r->backoff);
    recovery->stored_end = plan->description.end_offset;
    ITEMS_RESERVE(&r->arena, recovery->at_end.open_transactions,
                  plan->description.open_transactions.count);
    FOR_EACH_ITEM(txn, plan->description.open_transactions) {
        recovery->at_end.open_transactions.items[recovery->at_end.open_transactions.count++] = *txn;
    }
    if (plan->omission[0] != '\0') {
        recovery_log_line(r, LOGGER_WARN,
                          "the object store may have more records than this leader can find: %s",
                          plan->omission);
    }
    if (result.verdict == COMPARISON_KEEP) {
        end_recovery(r);
    } else if (result.verdict == COMPARISON_EQUAL) { /* A crash may have prevented the markers. */
        restore_continue(r, finish_loading);
    } else {
        recovery_log_line(r, LOGGER_WARN,
                          "the log ends at offset %lld, but in the object store at offset %lld; "
                          "loading the records from offset %lld before leading",
                          (long long)recovery->log_end, (long long)recovery->stored_end,
                          (long long)result.from_offset);
        recovery->phase = PHASE_LOADING;
        restore_free_attempt(r);
        r->retry_step = begin_loading;
        restore_continue(r, begin_loading);
    }
}

/* A stamp that stays ahead of the image until the timeout is from a diverged cluster too. */
static void check_stamp(struct partition_restore *r)
{
    const struct backup_partition *stored = &r->attempt.plan.description;
    enum stamp_verdict verdict =
        divergence_judge(r->tier, STAMP_OF(stored), &(struct stamp_doubt){0});
    r->recovery->is_stamp_ahead =
        verdict == STAMP_AHEAD && stored->leader_epoch <= r->target.leader_epoch;
    if (verdict == STAMP_FOREIGN) {
        note_progress(r);
        end_recovery(r);
    } else if (!r->recovery->is_stamp_ahead) {
        apply_comparison(r);
    }
}

static void begin_comparing(struct partition_restore *r)
{
    if (r->tier->backup->cluster_id[0] != '\0' && restore_take_slot(r, RESTORE_SLOT_COMPARISON)) {
        restore_run_job(r, read_description, check_stamp);
    }
}

/* The timeout is for a store that does not work, and not for a long queue of partitions. */
static void check_timeout(struct partition_restore *r)
{
    struct store_recovery *recovery = r->recovery;
    const char *cause = r->backoff.message != NULL ? r->backoff.message : "no response";
    if (log_assigned_end(r->target.log) != recovery->log_end) {
        recovery->is_stored_prefix |= recovery->phase == PHASE_LOADING;
        note_progress(r);
    } else if (r->step == r->retry_step && r->backoff.message == NULL) {
        recovery->progress_ms = MAX(recovery->progress_ms, r->tier->backup->recovery_progress_ms);
    }
    if (env_now_ms(r->tier->env) - recovery->progress_ms < recovery->timeout_ms) {
        return;
    }
    bool is_incomplete = recovery->log_end < recovery->required_end;
    bool may_end =
        configured_timeout_ms(r->tier) == 0 ||
        (!is_incomplete && (recovery->is_stamp_ahead || r->target.accepts_loss(r->target.replica)));
    if (may_end && recovery->phase == PHASE_COMPARING) {
        recovery_log_line(
            r, LOGGER_WARN,
            "leading from offset %lld without a comparison with the object store "
            "(%s). If it has more records, \"barnabas backup list %s\" will show them",
            (long long)recovery->log_end, cause, r->topic.name.data);
        end_recovery(r);
    } else if (may_end) {
        report_loss(r, cause);
        end_recovery(r);
    } else if (logger_limit_is_first(&r->tier->recovery_warning, env_now_ms(r->tier->env),
                                     TIER_WARNING_INTERVAL_MS)) {
        recovery_log_line(
            r, LOGGER_WARN,
            "the partition is unavailable until its leader has loaded any stored records "
            "from offset %lld on (%s); check the object store and __remote_log_metadata, "
            "or set %s to accept their loss",
            (long long)recovery->log_end, cause,
            is_incomplete ? "the cluster's remote.backup.election.timeout.ms=0"
                          : "the topic's unclean.leader.election.enable=true");
    }
}

static void supervise(struct partition_restore *r)
{
    if (r->recovery->phase != PHASE_ENDED) {
        check_timeout(r);
    }
    if (r->recovery->phase == PHASE_ENDED && !r->status.is_done) {
        r->status.is_done = true;
        r->target.log_changed(r->target.replica, true); /* This may free `r`. */
    }
}

struct partition_restore *store_recovery_start(struct tier *tier, const char *topic,
                                               const struct restore_target *target)
{
    static const struct restore_ops ops = {finish_loading, supervise, .is_in_place = true};
    int64_t timeout_ms = configured_timeout_ms(tier);
    if (timeout_ms == 0) {
        return NULL;
    }
    struct store_recovery recovery = {.timeout_ms = timeout_ms,
                                      .progress_ms = env_now_ms(tier->env),
                                      .log_end = log_assigned_end(target->log),
                                      .required_end = log_removed_offset(target->log)};
    struct partition_restore *r = restore_new(tier, target, &ops, begin_comparing);
    r->recovery = arena_dup(&r->arena, &recovery, sizeof recovery);
    r->topic.name = wire_str(arena_strdup(&r->arena, topic));
    r->topic.on_gap = RESTORE_GAP_KEEP_BEFORE; /* The unclean election has accepted a loss. */
    return r;
}

/* An uploaded transaction has usually had its marker, which no coordinator will send again. A
 * transaction that was uploaded while open (plan/plan.c) stays open, because its coordinator
 * may still commit it. */
void store_recovery_finish(struct partition_restore *restore)
{
    struct store_recovery *recovery = restore->recovery;
    ASSERT(recovery->phase == PHASE_ENDED);
    if (recovery->log_end != recovery->stored_end) {
        recovery->at_end.open_transactions.count = 0;
    }
    restore->status.end_offset = recovery->log_end;
    struct err_text text;
    if (recovery->is_stored_prefix && log_assigned_end(restore->target.log) == recovery->log_end &&
        restore_end_transactions(restore, &recovery->at_end, &text) != ERR_NONE) {
        recovery_log_line(restore, LOGGER_ERROR,
                          "cannot end the transactions whose markers were lost: %s; abort them "
                          "with \"barnabas transaction abort\"",
                          text.text);
    }
    partition_restore_stop(restore);
}
