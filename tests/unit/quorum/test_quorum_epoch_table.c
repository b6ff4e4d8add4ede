/* Compares every pair of short metadata logs by epoch tables (broker/quorum/state/epoch_table.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/quorum/state/epoch_table.h"
#include "tests/support/test_main.h"

enum { LENGTH = 4, CHOICES = 4, LOGS = CHOICES * CHOICES * CHOICES * CHOICES };

struct sample_log {
    int32_t epochs[LENGTH];
    uint32_t ids[LENGTH]; /* Equal for two logs only if they are equal up to this record. */
    struct epoch_start starts[LENGTH];
    struct epoch_table table;
};

/* Each record continues its epoch, begins the next one in either of two ways, or skips one. */
static void build(struct sample_log *log, unsigned number)
{
    *log = (struct sample_log){.table.items = log->starts};
    for (int i = 0; i < LENGTH; i++, number /= CHOICES) {
        unsigned choice = i == 0 && number % CHOICES == 0 ? 1 : number % CHOICES;
        int32_t previous = i > 0 ? log->epochs[i - 1] : 0;
        log->epochs[i] = previous + (choice == 0 ? 0 : choice == 3 ? 2 : 1);
        log->ids[i] = (i > 0 ? log->ids[i - 1] : 1) * CHOICES + choice;
        if (choice != 0) {
            log->starts[log->table.count++] = (struct epoch_start){
                log->epochs[i], previous, i, log->ids[i], .has_records = false};
        }
    }
}

static bool conflicts(const struct sample_log *a, int a_end, const struct sample_log *b, int b_end)
{
    struct epoch_table a_table = a->table;
    struct epoch_table b_table = b->table;
    epoch_table_truncate(&a_table, a_end);
    epoch_table_truncate(&b_table, b_end);
    struct commit_mark a_mark = epoch_table_mark(&a_table, a_end, a->epochs[a_end - 1]);
    struct commit_mark b_mark = epoch_table_mark(&b_table, b_end, b->epochs[b_end - 1]);
    return epoch_table_contradicts(&a_table, a_mark, b_mark) ||
           epoch_table_contradicts(&b_table, b_mark, a_mark);
}

static void logs_conflict_exactly_if_neither_is_a_prefix(void **state)
{
    (void)state;
    struct sample_log a;
    struct sample_log b;
    for (unsigned pair = 0; pair < LOGS * LOGS; pair++) {
        build(&a, pair % LOGS);
        build(&b, pair / LOGS);
        for (int a_end = 1; a_end <= LENGTH; a_end++) {
            bool differs = a.ids[a_end - 1] != b.ids[a_end - 1];
            if (conflicts(&a, a_end, &b, LENGTH) != differs) {
                fail_msg("logs %u and %u, committed to %d", pair % LOGS, pair / LOGS, a_end);
            }
        }
    }
}

static void missing_entries_cause_no_conflict(void **state)
{
    (void)state;
    struct sample_log whole;
    struct sample_log partial;
    for (unsigned i = 0; i < LOGS << LENGTH; i++) {
        build(&whole, i % LOGS);
        build(&partial, i % LOGS);
        partial.table.count = 0;
        for (size_t k = 0; k < whole.table.count; k++) {
            if ((i / LOGS >> k) & 1) {
                partial.starts[partial.table.count++] = whole.starts[k];
            }
        }
        for (int ends = 0; ends < LENGTH * LENGTH; ends++) {
            assert_false(conflicts(&whole, 1 + ends % LENGTH, &partial, 1 + ends / LENGTH));
        }
    }
}

static void a_snapshot_header_keeps_the_newest_entries(void **state)
{
    (void)state;
    struct epoch_table table = {0};
    struct epoch_table read = {0};
    LOCAL_WIRE_OUT(value);
    for (int32_t i = 1; i <= EPOCH_TABLE_MAX + 5; i++) {
        *MEM_PUSH(table.items, table.count, table.capacity) =
            (struct epoch_start){i, i - 1, 10 * i, (uint32_t)-i, false, 10 * i + 1, (uint32_t)i};
    }
    epoch_table_put_header(&table, 0, &value);
    epoch_table_read_header(&read,
                            (struct wire_bytes){value.bytes.data, (int32_t)value.bytes.size});
    assert_int_equal(read.count, EPOCH_TABLE_MAX);
    assert_int_equal(read.items[0].epoch, 6);
    assert_int_equal(read.items[0].previous_epoch, 5);
    assert_int_equal(read.items[0].offset, 60);
    assert_int_equal(read.items[0].crc, (uint32_t)-6);
    mem_free(table.items);
    mem_free(read.items);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(logs_conflict_exactly_if_neither_is_a_prefix),
        cmocka_unit_test(missing_entries_cause_no_conflict),
        cmocka_unit_test(a_snapshot_header_keeps_the_newest_entries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
