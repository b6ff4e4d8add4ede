/* Which records an uncleanly elected leader takes from the object store. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/backup/restore/comparison.h"
#include "broker/log/format/format.h"
#include "common/wire/messages/backup_description.h"
#include "tests/support/test_main.h"

/* Each character is the leader epoch of one offset, or '.' below the log start offset. Epoch 5 has
 * written the description. */
static const struct {
    const char *log;
    const char *stored;
    struct comparison expected;
    struct {
        int64_t log_clean, log_mapped, stored_mapped;
    } compaction;
} CASES[] = {
    {"", "", {COMPARISON_KEEP, 0}, {0}},
    {"11", "", {COMPARISON_KEEP, 2}, {0}},
    {"", "1122", {COMPARISON_REPLACE, 0}, {0}},
    {"1", "1122", {COMPARISON_EXTEND, 1}, {0}},
    {"1122", "1122", {COMPARISON_EQUAL, 4}, {0}},
    {"11223", "1122", {COMPARISON_KEEP, 5}, {0}},
    /* Diverged logs. */
    {"11111", "1122", {COMPARISON_EXTEND, 2}, {0}},
    {"113", "1122", {COMPARISON_EXTEND, 2}, {0}},
    {"116", "1122", {COMPARISON_KEEP, 3}, {0}},
    {".00", "1122", {COMPARISON_REPLACE, 0}, {0}},
    /* Deleted records. */
    {"1", "..22", {COMPARISON_REPLACE, 2}, {0}},
    {"1", "....", {COMPARISON_REPLACE, 4}, {0}},
    {"..", "1122", {COMPARISON_REPLACE, 2}, {0}},
    {"..2", "1122", {COMPARISON_EXTEND, 3}, {0}},
    {"....", "1122", {COMPARISON_KEEP, 4}, {0}},
    /* Compaction. */
    {"11", "1122", {COMPARISON_EXTEND, 2}, {2, 2, 2}},
    {"11", "1122", {COMPARISON_REPLACE, 0}, {2, 2, 3}},
    {".1", "1122", {COMPARISON_REPLACE, 1}, {2, 2, 3}},
    {"11", "1122", {COMPARISON_EXTEND, 2}, {4, 2, 4}}, /* An interrupted load continues. */
    {"111", "1122", {COMPARISON_REPLACE, 0}, {3, 3, 0}},
    {"11", "1122", {COMPARISON_KEEP, 2}, {0, 0, 9}},
    {"", "1122", {COMPARISON_REPLACE, 0}, {0, 0, 9}},
};

static void every_case_has_its_verdict(void **state UNUSED)
{
    FOR_EACH(c, CASES, ARRAY_LENGTH(CASES)) {
        struct epochs epochs = {0};
        struct compared_log log = {&epochs,
                                   (int64_t)strspn(c->log, "."),
                                   (int64_t)strlen(c->log),
                                   c->compaction.log_clean,
                                   c->compaction.log_mapped,
                                   .leader_epoch = 7};
        for (int64_t at = log.start_offset; at < log.end_offset; at++) {
            (void)epochs_assign(&epochs, c->log[at] - '0', at);
        }
        struct backup_partition_epoch entries[8];
        struct backup_partition_segment segments[8];
        struct backup_partition stored = {.leader_epoch = 5,
                                          .log_start_offset = (int64_t)strspn(c->stored, "."),
                                          .end_offset = (int64_t)strlen(c->stored),
                                          .mapped_offset = c->compaction.stored_mapped,
                                          .segments.items = segments};
        for (int64_t at = stored.log_start_offset; at < stored.end_offset; at++) {
            entries[at] =
                (struct backup_partition_epoch){.leader_epoch = c->stored[at] - '0', .offset = at};
            segments[stored.segments.count++] = (struct backup_partition_segment){
                .start_offset = at, .valid_end = at + 1, .epochs = {&entries[at], 1}};
        }
        struct comparison result = comparison_judge(&log, &stored);
        log.leader_epoch = 4;
        assert_int_equal(comparison_judge(&log, &stored).verdict, COMPARISON_KEEP);
        epochs_free(&epochs);
        if (result.verdict != c->expected.verdict ||
            result.from_offset != c->expected.from_offset) {
            fail_msg("'%s' and '%s' give verdict %d from offset %lld", c->log, c->stored,
                     result.verdict, (long long)result.from_offset);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_case_has_its_verdict)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
