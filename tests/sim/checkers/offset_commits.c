/* Checks that OffsetFetch never returns a stale committed offset. Commit A is stale if commit B was
 * sent after A had completed, and B was acknowledged before the OffsetFetch was sent. Of commits
 * that overlap in time, any may be returned. */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/client_history_internal.h"

enum { REQUEST_MAX_US = 120 * 1000000 };

uint64_t client_history_commit_sent(struct client_history *history, int part, int64_t offset,
                                    int64_t now_us)
{
    struct client_history_part *p = &history->parts[part];
    struct client_history_commit *commit =
        MEM_PUSH(p->commits, p->commit_count, p->commit_capacity);
    *commit = (struct client_history_commit){.attempt = ++history->attempts,
                                             .offset = offset,
                                             .sent_us = now_us,
                                             .end_us = INT64_MAX,
                                             .superseded_us = INT64_MAX};
    return commit->attempt;
}

static void drop(struct client_history_part *p, size_t at)
{
    p->commits[at] = p->commits[--p->commit_count];
}

/* Marks the offset commits that completed before sent_us as overwritten by a newer commit. They are
 * kept for a while, because an OffsetFetch that is already in flight may still return them. */
static void supersede(struct client_history_part *p, int64_t sent_us, int64_t now_us)
{
    for (size_t i = p->commit_count; i-- > 0;) {
        struct client_history_commit *old = &p->commits[i];
        if (old->superseded_us < now_us - REQUEST_MAX_US) {
            drop(p, i);
        } else if (old->superseded_us == INT64_MAX && old->end_us < sent_us) {
            old->superseded_us = now_us;
        }
    }
}

void client_history_commit_ended(struct client_history *history, int part, uint64_t attempt,
                                 enum commit_outcome outcome, int64_t now_us)
{
    struct client_history_part *p = &history->parts[part];
    size_t at = 0;
    while (at < p->commit_count && p->commits[at].attempt != attempt) {
        at++;
    }
    ASSERT(at < p->commit_count);
    if (outcome == COMMIT_REJECTED) {
        drop(p, at);
    } else if (outcome == COMMIT_ACKED) {
        p->commits[at].acked = true;
        p->commits[at].end_us = now_us;
        supersede(p, p->commits[at].sent_us, now_us);
    }
}

void client_history_end_pending_commits(struct client_history *history, int64_t now_us)
{
    for (int i = 0; i < history->part_count; i++) {
        for (size_t k = 0; k < history->parts[i].commit_count; k++) {
            struct client_history_commit *commit = &history->parts[i].commits[k];
            commit->end_us = commit->end_us > now_us ? now_us : commit->end_us;
        }
    }
}

void client_history_check_fetched_offset(struct client_history *history, int part, int64_t offset,
                                         int64_t sent_us)
{
    const struct client_history_part *p = &history->parts[part];
    int64_t acked = -1;
    for (size_t i = 0; i < p->commit_count; i++) {
        const struct client_history_commit *commit = &p->commits[i];
        bool visible = commit->superseded_us >= sent_us;
        if (commit->offset == offset && visible) {
            return;
        }
        acked = visible && commit->acked ? commit->offset : acked;
    }
    report_violation(history->status,
                     "OffsetFetch for %s returned %lld, which is stale or was never committed; "
                     "%lld was acknowledged",
                     p->name, (long long)offset, (long long)acked);
}
