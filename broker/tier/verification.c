/* Checks that a broker can read a remote segment, before it deletes the local copy.
 *
 * The metadata only says that some broker has copied the segment to the store in its own settings.
 * That broker may have another bucket or key prefix, or a directory that is not shared.
 *
 * Happy path: when local retention asks for a deletion, the replica checks each remote segment that
 * covers it (object_check.c). The result is used at once, and then forgotten.
 *
 * Failure modes: after any error the local segment stays. Damaged segments are checked again until
 * they are replaced, because an operator may restore their objects. */
#include "broker/log/log.h"
#include "broker/log/repair/damage.h"
#include "broker/tier/tier_internal.h"

enum {
    RESULT_EXPIRY_MS = 1000,
    /* A returning replica learns what has expired only as it catches up. */
    CATCH_UP_MS = 600000,
    EXPORT_TIMEOUT_MS = 30000,
    /* A read before a deletion can still save the records, so it takes precedence over the
       scrubber. */
    BUDGET_ADVANCE_MS = 3600000
};

struct verification {
    struct list node;         /* In tier->verifications, while it waits or runs. */
    struct list failure_node; /* In tier->failed_verifications, while it has a failure. */
    struct tiered_partition *partition;
    struct remote_segment *segment;
    bool permits_deletion;          /* The check extends partition->verified_end. */
    size_t recheck_index;           /* Damaged segments take turns, from this one on. */
    struct backoff recheck_backoff; /* A lost segment must not delay local retention. */
    enum check_depth depth;
    bool is_running;
    struct backoff backoff;
};

void verification_free(struct tiered_partition *partition)
{
    struct verification *verification = partition->verification;
    if (verification != NULL) {
        partition->verification = NULL;
        list_remove(&verification->node);
        list_remove(&verification->failure_node);
        tier_reset_backoff(&verification->backoff);
        tier_reset_backoff(&verification->recheck_backoff);
        mem_free(verification->segment);
        mem_free(verification);
    }
}

void verification_cancel(struct tiered_partition *partition)
{
    if (partition->verification != NULL && !partition->verification->is_running) {
        verification_free(partition);
    }
}

struct tier_failure verification_failure(const struct tier *tier)
{
    const struct list *failed = &tier->failed_verifications;
    return list_empty(failed)
               ? (struct tier_failure){.since_ms = -1}
               : tier_failure_of(
                     &CONTAINER_OF(failed->next, struct verification, failure_node)->backoff);
}

static int64_t checked_end(const struct tiered_partition *partition)
{
    const struct verification *pending = partition->verification;
    bool continues = pending != NULL && pending->permits_deletion && !list_empty(&pending->node);
    bool is_recent = env_now_ms(partition->tier->env) - partition->verified_ms < RESULT_EXPIRY_MS;
    return MAX(is_recent || continues ? partition->verified_end : 0,
               log_local_start(partition->log));
}

int64_t verification_end(const struct tiered_partition *partition)
{
    return MIN(checked_end(partition), partition->summary.covered_end);
}

static void on_checked(void *ctx, enum err error, bool is_damage, struct err_text *text)
{
    struct verification *verification = ctx;
    struct tiered_partition *partition = verification->partition;
    const struct remote_segment *segment = verification->segment;
    struct tier *tier = partition->tier;
    verification->is_running = false;
    list_remove(&verification->node);
    tier->verifications.running_count--;
    tiered_partition_wake(partition);
    if (partition->log == NULL) {
        verification_free(partition);
    } else if (!verification->permits_deletion) {
        if (error != ERR_NONE) {
            tier_back_off(tier, &verification->recheck_backoff, text->text);
        }
    } else if (error == ERR_NONE) {
        if (partition->verified_end >= segment->start_offset) {
            partition->verified_end = remote_segment_valid_end(segment, tier_lineage(partition));
            partition->verified_ms = env_now_ms(tier->env);
            if (verification->depth >= CHECK_UNCONFIRMED) {
                partition->overdue.confirmed_end =
                    MAX(partition->overdue.confirmed_end, partition->verified_end);
            }
        }
        list_remove(&verification->failure_node);
        tier_reset_backoff(&verification->backoff);
    } else if (segment->end_offset >= log_local_start(partition->log)) {
        err_wrap(text, "local segments are kept, because a remote copy is unreadable%s",
                 is_damage ? " (all brokers need the same store and rsm.config.key.prefix)" : "");
        tiered_partition_fail(partition, &verification->backoff, text);
        if (list_empty(&verification->failure_node)) {
            list_push(&tier->failed_verifications, &verification->failure_node);
        }
    }
}

static bool needs_reading(const struct remote_segment *segment)
{
    return segment->presence == REMOTE_SUSPECT || segment->presence == REMOTE_CORRUPT;
}

/* Returns true if the check may permit the deletion of the last local copy of the records. */
static bool guards_last_copy(const struct verification *verification)
{
    const struct tiered_partition *partition = verification->partition;
    return verification->permits_deletion &&
           partition->verified_end >= partition->overdue.confirmed_end &&
           (tiered_partition_is_discarding(partition) ||
            partition->verified_end < partition->overdue.end_offset);
}

void verification_dispatch(struct tier *tier)
{
    struct job_slots *slots = &tier->verifications;
    while (slots->running_count < slots->limit && !list_empty(&slots->waiting)) {
        struct verification *verification =
            CONTAINER_OF(list_pop(&slots->waiting), struct verification, node);
        const struct remote_segment *segment = verification->segment;
        list_push(&slots->running, &verification->node);
        slots->running_count++;
        verification->is_running = true;
        bool reads = needs_reading(segment) ||
                     (segment->presence == REMOTE_PRESENT &&
                      remote_scrubber_charge(tier, segment->size_bytes, BUDGET_ADVANCE_MS));
        enum check_depth least =
            guards_last_copy(verification) ? CHECK_UNCONFIRMED : CHECK_REWRITTEN;
        verification->depth = reads ? CHECK_CONTENT : least;
        object_check_start(verification->partition, segment, verification->depth, on_checked,
                           verification);
    }
}

/* Damage can also prevent the export of intact segments, whose producer state depends on it. A
 * repair may be impossible, so the follower waits for one only for a limited time. */
void verification_note_export(struct tiered_partition *partition, int64_t base_offset,
                              bool succeeded)
{
    struct log_discard_wait *discard = &partition->discard;
    int64_t now_ms = env_now_ms(partition->tier->env);
    struct log_segment_info local;
    if (succeeded || !tiered_partition_is_discarding(partition) ||
        log_damage_count(partition->log) == 0) {
        discard->export_deadline_ms = 0;
    } else if (discard->export_deadline_ms == 0 || discard->failed_offset != base_offset) {
        discard->failed_offset = base_offset;
        discard->export_deadline_ms = now_ms + EXPORT_TIMEOUT_MS;
    } else if (now_ms >= discard->export_deadline_ms &&
               log_describe_segment(partition->log, base_offset, &local)) {
        discard->abandoned_end = local.end_offset;
        tier_log_line(partition, LOGGER_WARN,
                      "offsets %lld to %lld are set aside without a new remote copy, because the "
                      "local log is damaged; restore their objects from a copy of the bucket",
                      (long long)base_offset, (long long)local.end_offset - 1);
    }
}

/* Returns the next segment to check before the log is discarded, or NULL. Passes over the damaged
 * segments that this replica cannot replace. */
static const struct remote_segment *segment_before_discard(const struct tiered_partition *partition)
{
    int64_t repair_offset = partition->damage.repair_offset;
    int64_t offset = checked_end(partition);
    const struct remote_segment *segment = tier_next_segment(partition, &offset);
    while (segment != NULL && remote_segment_is_damaged(segment) &&
           (repair_offset < 0 || repair_offset >= offset)) {
        segment = tier_next_segment(partition, &offset);
    }
    return segment;
}

bool verification_may_discard(struct tiered_partition *partition)
{
    const struct log *log = partition->log;
    if (log == NULL || log_local_start(log) >= log_end(log) ||
        log_configuration(log)->remote_copy_disabled) {
        return true; /* The follower could not make a copy. */
    }
    if (!tiered_partition_is_discarding(partition)) {
        partition->discard = (struct log_discard_wait){0};
        tiered_partition_wake(partition);
    }
    partition->discard.until_ms = env_now_ms(partition->tier->env) + RESULT_EXPIRY_MS;
    /* repair_offset may be outdated while a review is due. */
    return partition->is_synced && list_empty(&partition->review_node) &&
           partition->damage.repair_offset < 0 && segment_before_discard(partition) == NULL;
}

/* Returns the next segment on which a deletion of local records depends, or NULL. */
static const struct remote_segment *segment_to_verify(const struct tiered_partition *partition,
                                                      int64_t expired_end)
{
    int64_t offset = checked_end(partition);
    if (tiered_partition_is_discarding(partition)) {
        return segment_before_discard(partition);
    }
    struct log_segment_info local;
    if (offset >= expired_end || !log_describe_segment(partition->log, offset, &local)) {
        return NULL;
    }
    struct remote_lineage lineage = tier_lineage(partition);
    int64_t covered_end = partition->summary.covered_end;
    if (local.end_offset <= covered_end) {
        return remote_log_find_safe_segment(partition->remote, lineage, offset);
    }
    const struct remote_segment *segment =
        remote_log_find(partition->remote, lineage, covered_end, &offset);
    return segment != NULL && segment->presence == REMOTE_MISSING ? segment : NULL;
}

/* Returns the next damaged or suspect segment from index *next on that may be checked now, or NULL.
 */
static const struct remote_segment *segment_to_recheck(const struct tiered_partition *partition,
                                                       size_t *next)
{
    const struct remote_log *remote = partition->remote;
    bool may_read = env_now_ms(partition->tier->env) >= partition->tier->reread_after_ms;
    for (size_t i = 0; i < remote->segment_count; i++) {
        size_t index = (*next + i) % remote->segment_count;
        const struct remote_segment *segment = remote->segments[index];
        if (segment->state == REMOTE_COPY_FINISHED && (may_read || !needs_reading(segment)) &&
            (segment->presence == REMOTE_SUSPECT ||
             (remote_segment_is_damaged(segment) && remote_damage_overlaps(partition, segment)))) {
            *next = index + 1;
            return segment;
        }
    }
    return NULL;
}

static struct verification *verification_of(struct tiered_partition *partition)
{
    if (partition->verification == NULL) {
        partition->verification = mem_zalloc(sizeof *partition->verification);
        partition->verification->partition = partition;
        list_init(&partition->verification->node);
        list_init(&partition->verification->failure_node);
    }
    return partition->verification;
}

/* Returns false if the check has to wait for a backoff. */
static bool queue_check(struct tiered_partition *partition, const struct remote_segment *segment,
                        bool permits_deletion)
{
    struct verification *verification = verification_of(partition);
    int64_t due_ms =
        permits_deletion ? verification->backoff.due_ms : verification->recheck_backoff.due_ms;
    if (due_ms > env_now_ms(partition->tier->env)) {
        tiered_partition_wake_at(partition, due_ms);
        return false;
    }
    partition->verified_end = checked_end(partition);
    if (permits_deletion &&
        tiered_partition_is_discarding(partition)) { /* The segments before it have expired. */
        partition->verified_end = MAX(partition->verified_end, segment->start_offset);
    }
    mem_free(verification->segment);
    verification->segment = remote_segment_clone(segment);
    verification->permits_deletion = permits_deletion;
    list_push(&partition->tier->verifications.waiting, &verification->node);
    return true;
}

static void track_overdue(struct tiered_partition *partition, int64_t expired_end)
{
    struct overdue_records *overdue = &partition->overdue;
    int64_t now_ms = env_now_ms(partition->tier->env);
    if (overdue->until_ms == 0) {
        overdue->until_ms = now_ms + CATCH_UP_MS;
    }
    if (now_ms < overdue->until_ms) {
        overdue->end_offset = MAX(overdue->end_offset, MIN(expired_end, overdue->attached_end));
    }
}

void verification_review(struct tiered_partition *partition, int64_t expired_end)
{
    struct tier *tier = partition->tier;
    struct verification *verification = partition->verification;
    if (!partition->is_synced || (verification != NULL && !list_empty(&verification->node))) {
        return;
    }
    track_overdue(partition, expired_end);
    const struct remote_segment *needed = segment_to_verify(partition, expired_end);
    if (needed != NULL && needed->presence != REMOTE_CORRUPT &&
        queue_check(partition, needed, true)) {
        return;
    }
    if (needed == NULL && verification != NULL) {
        list_remove(&verification->failure_node);
    }
    size_t next = verification != NULL ? verification->recheck_index : 0;
    const struct remote_segment *segment = segment_to_recheck(partition, &next);
    if (partition->damage.checks_last_remote) {
        const struct remote_segment *last =
            remote_log_find(partition->remote, tier_lineage(partition),
                            log_local_start(partition->log) - 1, &(int64_t){0});
        segment = last != NULL && last->presence == REMOTE_PRESENT ? last : segment;
    }
    if (segment != NULL && queue_check(partition, segment, false)) {
        partition->verification->recheck_index = next;
        partition->damage.checks_last_remote = false;
        if (needs_reading(segment)) {
            tier->reread_after_ms =
                env_now_ms(tier->env) + segment->size_bytes / TIER_REREAD_BYTES_PER_MS;
        }
    } else if (segment == NULL && needed == NULL && partition->damage.count == 0) {
        verification_free(partition);
    }
}
