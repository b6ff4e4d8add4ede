/* Tests offset resets to a timestamp, from a file and from the change journal, and offset deletion.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/offset_delete.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/admin_request.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/partition_requests.h"
#include "console/core/ui/ui_internal.h"
#include "console/features/groups/offsets_csv.h"
#include "tests/console/fixtures/group_fixture.h"
#include "tests/support/test_main.h"

/* The reset cannot be confirmed until the offsets for the timestamp have been fetched. */
static void test_reset_to_timestamp(void **state)
{
    (void)state;
    struct action a = {0};
    struct cluster_state s = defaults;
    open_with(&a, defaults, "2h");
    assert_true(panel_contains(&a, "Waiting for the log start and end"));
    assert_false(a.plan.possible);
    action_mark_drawn(&a, true, a.plan.row_count);
    /* A ListOffsets result for a different timestamp must not be used for the reset. */
    s.found_for_ms = 5;
    deliver_snapshot(&a, s);
    assert_false(a.plan.possible);
    s.found_for_ms = NOW_MS - TWO_HOURS_MS;
    deliver_snapshot(&a, s);
    assert_true(a.plan.possible);
    assert_false(panel_of(&a)->drawn);
    assert_true(panel_contains(&a, "a-0  offset 50 -> 60, new lag 40"));
    /* Partition a-1 has no record after the timestamp, so it is reset to its high watermark. */
    assert_true(panel_contains(&a, "a-1  offset 51 -> 101, new lag 0"));
    confirm(&a);
    s.read_ms = AFTER_MS;
    deliver_snapshot(&a, s);
    assert_int_equal(a.state, ACTION_READY);
    action_free(&a);
}

static void test_reset_from_file(void **state)
{
    (void)state;
    char path[] = "/tmp/reset.XXXXXX";
    char words[64];
    struct action a = {0};
    struct action_spec spec;
    struct err_text why;
    int fd = mkstemp(path);
    FILE *to = fdopen(fd, "w");
    fputs("a,1,20\n\n\"b\",0,100\n", to);
    fclose(to);
    snprintf(words, sizeof words, "@%s", path);
    open_with(&a, defaults, words);
    assert_int_equal(a.plan.row_count, 2);
    assert_false(panel_contains(&a, "all committed offsets"));
    assert_true(panel_contains(&a, "a-1  offset 51 -> 20, new lag 81"));
    assert_true(panel_contains(&a, "b-0  offset 50 -> 100, new lag 0"));
    struct bytes text = {0};
    offsets_csv_write(&a.plan, false, &text);
    assert_string_equal((char *)text.data, "a,1,20\nb,0,100\n");
    bytes_free(&text);
    action_free(&a);
    to = fopen(path, "we");
    fputs("a,1,20\nb,0,101\n", to);
    fclose(to);
    open_with(&a, defaults, words);
    assert_false(a.plan.possible);
    assert_non_null(strstr(a.plan.notice, ":2: offset 101 is beyond the end of b-0"));
    action_free(&a);
    to = fopen(path, "we");
    fputs("a,1,20\na,1\n", to);
    fclose(to);
    assert_int_equal(parse_reset(&spec, words, &why), ERR_INVALID);
    assert_non_null(strstr(why.text, ":2: the number of fields differs"));
    unlink(path);
    assert_int_equal(parse_reset(&spec, words, &why), ERR_INVALID);
    assert_non_null(strstr(why.text, "No such file"));
}

static void test_target_beyond_every_end_is_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"102", "offset 102 is beyond the end of a-0, which is at 100. To skip all records, use"},
        {"101 a:0", "offset 101 is beyond the end of a-0"},
        {"9223372036854775807", "is beyond the end of a-0"},
        {"2999-01-01T00:00Z a:1", "in the future; check its date and time zone"},
    };
    FOR_EACH(one, cases, ARRAY_LENGTH(cases)) {
        struct action a = {0};
        struct cluster_state s = defaults;
        s.found_for_ms = INT64_C(32472144000000);
        open_with(&a, s, (*one)[0]);
        assert_false(a.plan.possible);
        assert_non_null(strstr(a.plan.notice, (*one)[1]));
        action_free(&a);
    }
}

static void test_list_may_have_spaces(void **state)
{
    (void)state;
    struct command_words w;
    struct action_spec spec = {0};
    struct action_brokers brokers;
    command_split("partition reassign a-0 3, 2,  1 --dry-run", &w);
    assert_string_equal(w.words[3], "3,2,1");
    assert_string_equal(w.words[4], "--dry-run");
    assert_true(action_parse_brokers(&spec, "3, 2 , 1", &brokers));
    assert_memory_equal(brokers.ids, ((int32_t[]){3, 2, 1}), 3 * sizeof *brokers.ids);
    assert_false(action_parse_brokers(&spec, "3 2", &brokers));
    arena_free(&spec.arena);
}

static void test_shift_from_the_largest_offset(void **state)
{
    (void)state;
    struct action a = {0};
    struct cluster_state s = defaults;
    s.moved = INT64_MAX - 50 - s.partitions;
    open_with(&a, s, "+100");
    assert_int_equal(a.plan.rows[0].after, 100);
    action_free(&a);
}

static void test_offset_deletion(void **state)
{
    (void)state;
    struct action a = {0};
    struct admin_request r = {0};
    open_with(&a, defaults, "none a");
    assert_true(panel_contains(&a, "a-0  offset 50 -> none"));
    a.batch = (struct action_batch){ACTION_PHASE_OFFSETS, 0, a.plan.row_count};
    admin_request_start(&r, NULL, &a, false, save_response, &last_response);
    assert_int_equal(sent.api_key, WIRE_OFFSET_DELETE);
    const struct offset_delete_request *q = sent.body;
    assert_int_equal(q->topics.count, 1);
    assert_int_equal(q->topics.items[0].partitions.count, 2);
    struct offset_delete_response_partition p[] = {{0, 0}, {1, KAFKA_GROUP_SUBSCRIBED_TO_TOPIC}};
    struct offset_delete_response_topic t = {.name = wire_str("a")};
    t.partitions.items = p;
    t.partitions.count = 2;
    struct offset_delete_response response = {0};
    response.topics.items = &t;
    response.topics.count = 1;
    sent.done(sent.ctx, &(struct client_result){.error_message = "", .response = &response});
    assert_int_equal(last_response.code, KAFKA_GROUP_SUBSCRIBED_TO_TOPIC);
    assert_int_equal(last_response.done, 1);
    action_free(&a);
}

/* A reset can be undone but not resumed. */
static void test_reset_cannot_be_resumed(void **state)
{
    (void)state;
    struct action_spec spec;
    struct err_text why;
    struct change_entry *r = change_entry_new();
    r->kind = "reset";
    r->group = "readers";
    r->reversible = true;
    r->phases = 1u << ACTION_PHASE_OFFSETS;
    assert_int_equal(action_spec_replay(&spec, r, false, &why), ERR_UNSUPPORTED);
    assert_non_null(strstr(why.text, "cannot be continued"));
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_NONE);
    action_spec_free(&spec);
}

static void open_undo(struct action *a, uint64_t topic_id, int64_t old_offset)
{
    struct action_spec spec;
    struct err_text why;
    const struct model *m = model_of(defaults);
    struct change_entry *r = change_entry_new();
    r->kind = "reset";
    r->group = "readers";
    r->cluster_id = "5L6g3nShT-eMCtK--X86sw";
    r->reversible = true;
    r->phases = 1u << ACTION_PHASE_OFFSETS;
    r->rows = arena_array(&r->arena, 2, sizeof *r->rows);
    r->row_count = 2;
    r->rows[0] =
        (struct action_row){"a", 0, uuid_from_number(topic_id), .before = old_offset, .after = 50};
    r->rows[1] =
        (struct action_row){"a", 1, uuid_from_number(topic_id), .before = MODEL_NONE, .after = 51};
    action_free(a);
    assert_int_equal(action_spec_replay(&spec, r, true, &why), ERR_NONE);
    assert_int_equal(action_open(a, m, "x", &spec, &why), ERR_NONE);
    skip_coordinator_query(a, m);
    model_unref(m);
}

static void test_undo_restores_and_deletes_offsets(void **state)
{
    (void)state;
    struct action a = {0};
    open_undo(&a, 1, 70);
    assert_true(panel_contains(&a, "a-0  offset 50 -> 70"));
    assert_true(panel_contains(&a, "a-1  offset 51 -> none"));
    assert_true(a.plan.possible);
    open_undo(&a, 1, 5);
    assert_true(panel_contains(&a, "a-0  left out: its old offset, 5, is outside the log"));
    open_undo(&a, 9, 70);
    assert_true(panel_contains(&a, "deleted and recreated"));
    assert_false(a.plan.possible);
    action_free(&a);
}

/* The group's own view passes its marks even if there are none. */
static void test_whole_group_reset_mentions_marks(void **state)
{
    (void)state;
    struct action a = {0};
    struct action_spec spec;
    struct err_text why;
    const struct model *m = model_of(defaults);
    assert_int_equal(parse_reset(&spec, "latest", &why), ERR_NONE);
    spec.marks = arena_alloc(&spec.arena, sizeof *spec.marks);
    assert_int_equal(action_open(&a, m, "x", &spec, &why), ERR_NONE);
    skip_coordinator_query(&a, m);
    assert_true(panel_contains(&a, "all committed offsets (to reset fewer, mark rows with Space)"));
    assert_int_equal(a.plan.row_count, 4);
    model_unref(m);
    action_free(&a);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reset_to_timestamp),
        cmocka_unit_test(test_reset_from_file),
        cmocka_unit_test(test_target_beyond_every_end_is_refused),
        cmocka_unit_test(test_list_may_have_spaces),
        cmocka_unit_test(test_offset_deletion),
        cmocka_unit_test(test_shift_from_the_largest_offset),
        cmocka_unit_test(test_reset_cannot_be_resumed),
        cmocka_unit_test(test_undo_restores_and_deletes_offsets),
        cmocka_unit_test(test_whole_group_reset_mentions_marks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
