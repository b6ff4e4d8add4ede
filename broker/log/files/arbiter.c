/* The table of conflicts between the jobs of a log, and the claims that enforce it.
 *
 * Happy path: a log has no claim, so admitting a job tests one word.
 *
 * Failure modes: a claim may stay granted for as long as the disk is full. If the log then closes
 * or fails, its waiting reads end. */
#include "broker/log/files/arbiter.h"

#include "broker/log/log_internal.h"

#define BIT(name) (1U << ACCESS_##name)

enum {
    /* These conflict only within their segments, and a segment has at most one of them. */
    ON_SEGMENT = BIT(INDEX) | BIT(SNAPSHOT) | BIT(REMOVE) | BIT(PATCH) | BIT(REWRITE) | BIT(SWAP),
    ON_LOG = BIT(TRUNCATE) | BIT(SWITCH),
    CHANGES = ON_SEGMENT | ON_LOG
};

enum {
    NEEDS_OPEN = 1,    /* The log must be open, and must not have failed. */
    NEEDS_JOURNAL = 2, /* The journal must have released the batches (journal.h, invariant 3). */
    NEEDS_SYNCED = 4,  /* The same, unless the segment is flushed. */
    NEEDS_IDLE = 8,    /* No other task or write of the log may be running. */
    NEEDS_TAG = 16,    /* No commit may be creating the tag file (format/journal_file.h). */
    REPLACES = 32      /* The results of concurrent readers are stale. */
};

struct access_rule {
    uint32_t waits_for;
    uint32_t cancels;
    int flags;
};

/* clang-format off */
static const struct access_rule rules[ACCESS_KINDS] = {
    /*                     waits for                      cancels       flags */
    [ACCESS_LOAD]       = {0,                             0,            0},
    [ACCESS_READ]       = {BIT(REWRITE) | BIT(SWAP) | BIT(SWITCH), 0,   0},
    [ACCESS_SCAN]       = {CHANGES,                       0,            NEEDS_OPEN},
    [ACCESS_APPEND]     = {BIT(SWITCH),                   0,            0},
    [ACCESS_STATE]      = {ON_LOG,                        0,            NEEDS_OPEN},
    [ACCESS_SMALL_FILE] = {BIT(SWITCH),                   0,            NEEDS_OPEN},
    [ACCESS_EPOCHS]     = {ON_LOG | BIT(EPOCHS),          0,            0},
    [ACCESS_START]      = {ON_LOG | BIT(START) | BIT(REMOVE), 0,        NEEDS_OPEN},
    [ACCESS_INDEX]      = {CHANGES,                       0,            0},
    [ACCESS_SNAPSHOT]   = {CHANGES | BIT(MOVE),           0,            NEEDS_OPEN},
    [ACCESS_REMOVE]     = {CHANGES | BIT(START),          0,            NEEDS_OPEN | NEEDS_SYNCED},
    [ACCESS_PATCH]      = {CHANGES | BIT(COMPACT),        BIT(COMPACT), REPLACES},
    [ACCESS_REWRITE]    = {CHANGES | BIT(COMPACT),        BIT(COMPACT), REPLACES | NEEDS_JOURNAL},
    [ACCESS_COMPACT]    = {ON_LOG | BIT(COMPACT) | BIT(COPY), 0,        NEEDS_OPEN},
    [ACCESS_SWAP]       = {CHANGES,                       0,            REPLACES | NEEDS_JOURNAL},
    [ACCESS_TRUNCATE]   = {ON_SEGMENT | BIT(EPOCHS) | BIT(START) | BIT(SWITCH), BIT(COMPACT),
                           NEEDS_JOURNAL | NEEDS_TAG},
    [ACCESS_MOVE]       = {BIT(MOVE),                     0,            0},
    [ACCESS_COPY]       = {BIT(TRUNCATE) | BIT(SWAP),     BIT(COMPACT), 0},
    [ACCESS_SWITCH]     = {BIT(TRUNCATE),                 0,            NEEDS_IDLE | NEEDS_JOURNAL},
    [ACCESS_CLOSE]      = {BIT(MOVE),         BIT(MOVE) | BIT(COMPACT), NEEDS_IDLE | NEEDS_JOURNAL},
};
/* clang-format on */

static bool has_running_job(const struct log_activity *activity)
{
    LIST_FOREACH(node, &activity->tasks) {
        if (list_empty(&CONTAINER_OF(node, struct task, base.node)->delay_node)) {
            return true;
        }
    }
    return activity->writer.busy || activity->commit.sync.state == SYNC_RUNNING ||
           activity->creation.state == SYNC_RUNNING || activity->epoch_write.state == SYNC_RUNNING;
}

bool arbiter_admits(const struct log *log, enum log_access access, const struct segment *segment)
{
    const struct access_rule *rule = &rules[access];
    uint32_t granted = log->activity->arbiter.granted;
    if (segment != NULL) {
        granted = (granted & ~(uint32_t)ON_SEGMENT) | 1U << segment->access;
    }
    return (granted & rule->waits_for) == 0 &&
           (!(rule->flags & NEEDS_OPEN) || (log->state == LOG_OPEN && !log->failed)) &&
           (!(rule->flags & NEEDS_TAG) || log->journal_tag != 0 ||
            log->activity->commit.sync.state != SYNC_RUNNING) &&
           (!(rule->flags & NEEDS_IDLE) || !has_running_job(log->activity));
}

void arbiter_cancel_yielding(struct log *log, enum log_access access)
{
    LIST_FOREACH_ENTRY(claim, &log->activity->arbiter.claims, struct log_claim, node) {
        if (rules[access].cancels & 1U << claim->access) {
            claim->cancel(log, claim);
        }
    }
}

bool arbiter_request(struct log *log, enum log_access access, const struct segment *segment)
{
    int flags = rules[access].flags;
    bool needs_journal = (flags & NEEDS_JOURNAL) ||
                         ((flags & NEEDS_SYNCED) && (segment == NULL || !segment->flushed));
    arbiter_cancel_yielding(log, access);
    return (!needs_journal ||
            journal_release(log, segment != NULL ? segment->end_offset : INT64_MAX)) &&
           arbiter_admits(log, access, segment);
}

void arbiter_report_change(struct log *log, int64_t base_offset)
{
    log->files_version++;
    LIST_FOREACH_ENTRY(claim, &log->activity->arbiter.claims, struct log_claim, node) {
        claim->changed_from = base_offset < claim->changed_from ? base_offset : claim->changed_from;
    }
}

static void mark_segments(struct log *log, const struct log_claim *claim, enum log_access access)
{
    if (claim->first == NULL) {
        return;
    }
    size_t at = log_segment_by_base(log, claim->first->base_offset);
    size_t end = at + (claim->segment_count > 0 ? claim->segment_count : 1);
    ASSERT(end <= log->segment_count && log->segments[at] == claim->first);
    for (; at < end; at++) {
        ASSERT(access == ACCESS_NONE || arbiter_admits(log, access, log->segments[at]));
        log->segments[at]->access = access;
    }
    if (rules[claim->access].flags & REPLACES) {
        arbiter_report_change(log, claim->first->base_offset);
    }
}

void arbiter_claim(struct log *log, struct log_claim *claim, enum log_access access,
                   const struct segment *first)
{
    struct log_arbiter *arbiter = &log_activate(log)->arbiter;
    ASSERT(claim->access == ACCESS_NONE && access >= ACCESS_EPOCHS);
    ASSERT((first != NULL) == ((ON_SEGMENT & 1U << access) != 0));
    arbiter_cancel_yielding(log, access);
    claim->access = access;
    claim->first = first;
    claim->changed_from = INT64_MAX;
    mark_segments(log, claim, access);
    list_push(&arbiter->claims, &claim->node);
    arbiter->granted |= 1U << access;
}

static void end_claim(struct log *log, struct log_claim *claim)
{
    struct log_arbiter *arbiter = &log_activate(log)->arbiter;
    list_remove(&claim->node);
    mark_segments(log, claim, ACCESS_NONE);
    claim->access = ACCESS_NONE;
    arbiter->granted = 0;
    LIST_FOREACH(node, &arbiter->claims) {
        arbiter->granted |= 1U << CONTAINER_OF(node, struct log_claim, node)->access;
    }
}

/* A read's callback may free the log, so each read gets a call of its own. */
static void resume_read(struct env_post *post)
{
    struct list *node = list_pop(&CONTAINER_OF(post, struct log_arbiter, post)->woken);
    if (node != NULL) {
        struct task *task = CONTAINER_OF(node, struct task, delay_node);
        env_post(task->log->env, post);
        task->dir = task->log->dir; /* The log may have moved. */
        task_cancel(task);
    }
}

void arbiter_init(struct log_arbiter *arbiter)
{
    list_init(&arbiter->claims);
    list_init(&arbiter->waiting);
    list_init(&arbiter->woken);
    env_post_init(&arbiter->post, resume_read);
}

static void wake_reads(struct log *log)
{
    struct log_arbiter *arbiter = &log_activate(log)->arbiter;
    arbiter->reads_wait = false;
    if (!list_empty(&arbiter->waiting)) {
        list_splice(&arbiter->woken, &arbiter->waiting);
        env_post(log->env, &arbiter->post);
    }
}

void arbiter_wake(struct log *log)
{
    wake_reads(log);
    write_queue_schedule(log);
    log_schedule_close_step(log);
}

void arbiter_release(struct log *log, struct log_claim *claim)
{
    if (claim->access != ACCESS_NONE) {
        end_claim(log, claim);
        arbiter_wake(log);
    }
}

bool arbiter_submit(struct task *task, enum log_access access, const struct segment *segment,
                    struct env_queue *queue)
{
    struct log *log = task->log;
    bool admitted = arbiter_admits(log, access, segment);
    ASSERT(admitted || access == ACCESS_READ);
    /* The claims of a log that has failed or is closing may never be released. */
    bool may_wait = log->state == LOG_OPEN && !log->failed;
    if (access == ACCESS_READ && (log->activity->arbiter.reads_wait || (!admitted && may_wait))) {
        list_push(&log_activate(log)->arbiter.waiting, &task->delay_node);
        return false;
    }
    if (access >= ACCESS_EPOCHS) {
        arbiter_claim(log, &task->claim, access, segment);
    }
    task->access = access;
    env_job_submit(log->env, queue, &task->base.job);
    return true;
}

void arbiter_continue(struct task *task, const struct log_claim *claim, struct env_queue *queue)
{
    ASSERT(claim->access != ACCESS_NONE);
    task->access = claim->access;
    env_job_submit(task->log->env, queue, &task->base.job);
}

void arbiter_on_task_done(struct task *task)
{
    struct log *log = task->log;
    bool reads = task->access == ACCESS_READ || task->access == ACCESS_NONE;
    if (reads && task->error != ERR_NONE && log->truncation->running) {
        log_activate(log)->arbiter.reads_wait = true;
    } else if (task->access == ACCESS_TRUNCATE) {
        log->files_version++;
        wake_reads(log);
    } else if (task->claim.access != ACCESS_NONE) {
        end_claim(log, &task->claim);
        wake_reads(log);
        /* The job would fail again at once. The poll of the free space resumes the log. */
        if (task->error != ERR_NO_SPACE || !log->dir->space.full) {
            write_queue_schedule(log);
        }
    }
    log_schedule_close_step(log);
}
