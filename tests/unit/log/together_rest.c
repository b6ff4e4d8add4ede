/* Checks that the logs in test_log_multi_log finish their background work when idle. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/log/together.h"

bool at_rest(void *ctx)
{
    struct world *w = ctx;
    end_readings(w, false);
    for (int i = 0; i < LOGS; i++) {
        const struct one *o = &w->logs[i];
        if (o->going || (o->log != NULL && (!o->open || log_is_truncating(o->log) ||
                                            log_end(o->log) != log_assigned_end(o->log)))) {
            return false;
        }
    }
    return true;
}

void check_rest(struct world *w)
{
    assert_true(sim_run_until(w->r->sim, at_rest, w, PATIENCE_MS, 0));
    assert_true(rig_run(w->r, 10000));
    for (int i = 0; i < LOGS; i++) {
        struct one *o = &w->logs[i];
        if (o->log != NULL && o->log->state == LOG_OPEN && !o->log->failed &&
            !log_is_truncating(o->log)) {
            int64_t durable = log_durable_end(o->log);
            log_note_high_watermark(o->log, durable);
            o->mark = o->mark > durable ? o->mark : durable;
            log_tend(o->log, durable);
        }
    }
    assert_true(rig_run(w->r, 150000));
    for (int i = 0; i < LOGS; i++) {
        const struct log *log = w->logs[i].log;
        if (log == NULL || log->state != LOG_OPEN || log->failed) {
            continue;
        }
        for (size_t k = 0; k + 1 < log->segment_count; k++) {
            assert_true(log->segments[k]->settled && !log->segments[k]->working);
        }
        bool due = log->segment_count > 1 && log->segments[1]->base_offset <= log->start;
        assert_false(due && log->cleaning.compaction == NULL); /* No deletion is overdue. */
        assert_true(!log->creation.done || log->entry->kept_recovery_point == log_shown_end(log));
    }
}
