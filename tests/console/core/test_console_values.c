/* Tests that lower bounds, ages and gaps reach totals, every format and recordings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/app/output/csv_output.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/model/derive.h"
#include "console/core/recording/codec.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/totals.h"
#include "console/features/clients/screens.h"
#include "console/features/groups/screens.h"
#include "console/features/partitions/screens.h"
#include "console/features/transactions/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/support/test_main.h"

static void test_totals_inherit_from_their_parts(void **state)
{
    (void)state;
    static const struct {
        int64_t parts[2];
        int64_t sum;
        int64_t maximum;
        bool is_complete;
    } cases[] = {
        {{2, 3}, 5, 3, true},
        {{2, MODEL_NONE}, 2, 2, true},
        {{2, MODEL_UNKNOWN}, 2, 2, false},
        {{2, MODEL_DENIED}, 2, 2, false},
        {{0, MODEL_UNKNOWN}, MODEL_UNKNOWN, MODEL_UNKNOWN, false},
        {{MODEL_NONE, MODEL_UNKNOWN}, MODEL_UNKNOWN, MODEL_UNKNOWN, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        for (int first = 0; first < 2; first++) {
            struct field_value sum = value_number(cases[i].parts[first]);
            struct field_value maximum = sum;
            value_add(&sum, value_number(cases[i].parts[1 - first]));
            value_raise(&maximum, value_number(cases[i].parts[1 - first]));
            assert_int_equal(value_unmarked(sum), cases[i].sum);
            assert_int_equal(value_unmarked(maximum), cases[i].maximum);
            assert_int_equal(value_is_complete(sum), cases[i].is_complete);
            assert_int_equal(value_is_complete(maximum), cases[i].is_complete);
        }
    }
    struct field_value total = {1, .stale_ms = 5000};
    value_add(&total, (struct field_value){1, .stale_ms = 9000, .is_estimate = true});
    value_add(&total, value_number(1));
    assert_true(total.stale_ms == 9000 && total.is_estimate);
}

/* Checks that the view's table, CSV or JSON has each text, after the snapshot was recorded. */
static void assert_replay_has(const struct model *live, const struct view_ops *ops,
                              const char *const *texts)
{
    const struct model *m = NULL;
    struct bytes encoded = {0};
    recording_encode(live, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &m), ERR_NONE);
    struct view_target target = {.ops = ops, .group = "workers", .broker = MODEL_NO_BROKER};
    struct gaps gaps = listing_find_gaps(m, &target, 0);
    char *output = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&output, &size);
    struct view *v = view_new(&target);
    view_show(v, m);
    table_print(&v->table, to);
    csv_print(v, &gaps, to);
    json_print(m, &target, &gaps, to);
    fclose(to);
    for (; *texts != NULL; texts++) {
        if (strstr(output, *texts) == NULL) {
            fail_msg("%s is not in:\n%s", *texts, output);
        }
    }
    free(output);
    view_free(v);
    model_unref(m);
    bytes_free(&encoded);
}

static struct model *fixture_draft(void)
{
    const struct model *m = fixture_model();
    struct model *draft = model_copy(m);
    model_unref(m);
    return draft;
}

static void test_partition_without_a_commit(void **state)
{
    (void)state;
    struct model *m = fixture_draft();
    struct model_group *g = model_find_group(m, "workers");
    struct model_partition *uncommitted = model_find_partition(m, "orders", 1);
    g->offset_count = 2;
    model_find_partition(m, "orders", 2)->high_watermark = 0;
    g->offsets[0].committed = g->offsets[0].end_offset;
    uncommitted->log_start_offset = uncommitted->high_watermark = 70;
    model_update_lag(m, g);
    assert_int_equal(model_group_lag(g), 0); /* An empty log hides no lag. */
    uncommitted->high_watermark += 500;
    model_update_lag(m, g);
    model_freeze(m);
    assert_int_equal(model_group_lag(g), MODEL_UNKNOWN);
    assert_replay_has(m, &view_groups,
                      (const char *[]){" >=0 ", " 500\n", ",lower_bounds.lag", "\"lower_bounds\"",
                                       "\"unread_records\": 500", NULL});
    assert_replay_has(m, &view_group, (const char *[]){" <=500 ", ",500,", NULL});
    model_unref(m);
}

static void test_stale_lower_bound(void **state)
{
    (void)state;
    struct model *m = fixture_draft();
    model_find_group(m, "workers")->offsets_read_ms = m->taken_ms - 12000;
    model_freeze(m);
    assert_replay_has(m, &view_groups,
                      (const char *[]){"(12s ago)", ",40,", ",stale_ms.lag,", ",12000,",
                                       ",orders-2 has no leader\r", "\"lag\": 12000", NULL});
    model_unref(m);
}

static void test_limits_of_the_snapshot_are_gaps(void **state)
{
    (void)state;
    struct model *m = fixture_draft();
    model_find_group(m, "workers")->offsets_state = MODEL_FAILED;
    model_find_group(m, "workers")->error = "too large";
    m->transactions.idle_omitted = true;
    model_freeze(m);
    assert_replay_has(m, &view_groups, (const char *[]){"\"incomplete\": \"too large\"", NULL});
    assert_replay_has(m, &view_transactions, (const char *[]){"ids to list\"", NULL});
    model_unref(m);
}

static void test_sums_that_lack_a_broker(void **state)
{
    (void)state;
    struct model *m = fixture_draft();
    struct model_client client = {
        .user = "alice", .host = "host", .connections = 7, .rates.milli[CLIENT_BYTES_IN] = 300000};
    struct model_clients clients = {.items = &client, .count = 1, .brokers = 1};
    m->clients = &clients;
    struct model_replica *replicas = model_find_partition(m, "orders", 0)->replicas;
    replicas[1].adding = replicas[2].adding = true;
    replicas[1].size_bytes = 100;
    replicas[2].size_bytes = MODEL_UNKNOWN;
    model_freeze(m);
    assert_replay_has(m, &view_clients,
                      (const char *[]){">=300 B/s", " >=7 ", "\"lower_bounds\"", NULL});
    assert_replay_has(m, &view_reassignments, (const char *[]){">=100 B", NULL});
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_totals_inherit_from_their_parts),
        cmocka_unit_test(test_partition_without_a_commit),
        cmocka_unit_test(test_stale_lower_bound),
        cmocka_unit_test(test_limits_of_the_snapshot_are_gaps),
        cmocka_unit_test(test_sums_that_lack_a_broker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
