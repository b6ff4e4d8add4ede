/* Checks that the logs in test_log_random_ops finish their background work when idle. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/log/random_ops_fixture.h"

bool all_idle(void *ctx)
{
    struct scenario *s = ctx;
    release_readers(s, false);
    for (int i = 0; i < LOGS; i++) {
        const struct partition *p = &s->logs[i];
        if (p->closing || (p->log != NULL && (!p->open || log_is_truncating(p->log) ||
                                              log_end(p->log) != log_assigned_end(p->log)))) {
            return false;
        }
    }
    return true;
}

static void apply_retention(struct scenario *s)
{
    assert_true(fixture_run(s->fx, 10000));
    for (int i = 0; i < LOGS; i++) {
        struct partition *p = &s->logs[i];
        if (p->log != NULL && p->log->state == LOG_OPEN && !p->log->failed &&
            !log_is_truncating(p->log)) {
            int64_t durable = log_durable_end(p->log);
            log_set_high_watermark(p->log, durable);
            p->high_watermark = p->high_watermark > durable ? p->high_watermark : durable;
            log_apply_retention(p->log, durable);
        }
    }
}

void check_idle_state(struct scenario *s)
{
    assert_true(sim_run_until(s->fx->sim, all_idle, s, TIMEOUT_MS, 0));
    /* A segment without a producer snapshot is deleted by the check after the one that takes it. */
    apply_retention(s);
    apply_retention(s);
    assert_true(fixture_run(s->fx, 150000));
    for (int i = 0; i < LOGS; i++) {
        const struct log *log = s->logs[i].log;
        if (log == NULL || log->state != LOG_OPEN || log->failed) {
            continue;
        }
        for (size_t k = 0; k + 1 < log->segment_count; k++) {
            assert_true(log->segments[k]->flushed && log->segments[k]->access == ACCESS_NONE);
        }
        bool due = log->segment_count > 1 && log->segments[1]->base_offset <= log->start;
        /* Every segment below the log start offset must be deleted by now, unless a compaction is
         * running. */
        assert_false(due && log->activity->cleaning.compaction == NULL);
        /* A new log keeps its recovery point at 0 while it defers its leader epochs
     * (broker/log/FORMAT.md). */
        bool defers = log->epoch_file.is_new && log->epoch_file.is_deferred;
        assert_true(!log->created || log->entry->checkpointed_recovery_point ==
                                         (defers ? 0 : log_recoverable_end(log)));
        assert_true(!log->created || log->entry->submitted_start == log->start);
        /* A synced log needs no working state. The cleaner may have just visited a compacted one.
         */
        assert_true(log->activity == &log_no_activity || log->durable < log->written ||
                    log->config->compacted);
    }
}
