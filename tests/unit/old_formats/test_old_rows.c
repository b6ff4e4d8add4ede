/* Source: the old texts are in the formats of release 0.10.0 (commit 2d7334c5), whose encoders
 * produced those of moves, held topics and restores. Release 0.11.0 converted them as shown. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/old_formats/old_rows.h"
#include "tests/support/test_main.h"

#define ID   "AAAAAAAAAAAAAAAAAAAABw"
#define MOVE "trigger=drain broker=4 rate=5 started=6 target="

static const struct sample {
    enum stored_table host;
    enum stored_table table;
    const char *key;
    const char *old_text;
    const char *text;
} samples[] = {
    {STORED_CLUSTER, STORED_CLUSTER, "created.with.self.healing", ID,
     "@v0:00000000000000000000000000000000000000000000000700"},
    {STORED_CLUSTER, STORED_CLUSTER, "min.producer.id", "9000",
     "@v0:00000000000023280000000000000000000000000000000000"},
    {STORED_MOVES, STORED_MOVES, ID ":3",
     "trigger=drain broker=4 rate=5000 started=1767225600000 target=1,2,5",
     "@v0:010000000400000000000013880000019b76daa8000400000001000000020000000500"},
    {STORED_DRAINS, STORED_DRAINS, "4",
     "status=1 cause=2 since=3 updated=4 rate=5 absent=6 moves=7 bytes=8",
     "@v0:010200000000000000030000000000000004000000000000000500000000000000060000000000000007"
     "000000000000000800"},
    {STORED_INTENTS, STORED_INTENTS, "rebalance:-1",
     "status=1 cause=2 since=3 updated=4 rate=5 absent=6 moves=7 bytes=8",
     "@v0:010200000000000000030000000000000004000000000000000500000000000000060000000000000007"
     "000000000000000800"},
    {STORED_MAINTENANCE, STORED_MAINTENANCE, "4", "1767225600000", "@v0:0000019b76daa80000"},
    {STORED_CANCELLED_MOVES, STORED_CANCELLED_MOVES, ID ":3", "fill:4", "@v0:040000000400"},
    {STORED_POLICIES, STORED_POLICIES, "team-a. partitions", "1..24", "@v0:06312e2e323400"},
    {STORED_BLOCKED_PRINCIPALS, STORED_BLOCKED_PRINCIPALS, "User:eve", "1767225600000 User:CN=a b",
     "@v0:0000019b76daa8000c557365723a434e3d61206200"},
    {STORED_NODE_PRINCIPALS, STORED_NODE_PRINCIPALS, "4 2", "User:broker",
     "@v0:0c557365723a62726f6b657200"},
    {STORED_HELD_TOPICS, STORED_HELD_TOPICS, ID,
     "076f726465727300000000000000000000000000000007000000010000000009557365723a616e6e0000019b"
     "76daa800000000000000032c0000000005265c00010000000100",
     "@v0:076f726465727300000000000000000000000000000007000000010000000009557365723a616e6e0000"
     "019b76daa800000000000000032c0000000005265c00010000000100"},
    {STORED_HELD_PARTS, STORED_HELD_PARTS, ID "/0",
     "00000006020d726574656e74696f6e2e6d730235000200000004000000020300000001000000020200000001"
     "01010000",
     "@v0:3100000006020d726574656e74696f6e2e6d730235000200000004000000020300000001000000020200"
     "0000010101000000"},
    {STORED_UNDELETED, STORED_UNDELETED, ID, "6", "@v0:000000000000000600"},
    {STORED_UNDELETED, STORED_UNCLEAN_RESTARTS, "4", "812", "@v0:000000000000032c00"},
    {STORED_RESTORES, STORED_RESTORES, ID,
     "1aaaaaaaaaaaaacahgphcgegfhchdaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaahadhacpacgdaegpgmgeaaaaaaaaa"
     "aaaaaaaaaaaaaaaaaaaaaaiaaaaabjlhgnkkiaaabacababaaaaaaadaaaaaaajaaaaaaakaaaaaaalaaaaaaama"
     "cgfabaaaa",
     "@v0:01076f72646572730000000000000000000000000000000703702f0263046f6c64000000000000000000"
     "000000000000080000019b76daa80002010100000003000000090000000a0000000b0000000c026500"},
    {STORED_RESTORED_PARTITIONS, STORED_RESTORED_PARTITIONS, ID ":3",
     "0aaaaaaaaaaaaacabaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaabababaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
     "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaabacaaaaaaadabaaaaaaaaaaa"
     "aaaafaaaaaaaaaaaaadieaaaaaaaaaaaaapkaaaaaaaaaaaaaalliaaaaaaacaaaaaaabacaaaaaaaaaaaaaaega"
     "aaaaaaaaaaaaaehaaacgpacgfaaaaaa",
     "@v0:0000000301000000000000000500000000000003840000000000000fa00000000000000bb80000000200"
     "000001020000000000000046000000000000004700026f026500"},
    {STORED_GROUP_CONFIG_RESERVE, STORED_GROUP_CONFIG_RESERVE, "User:ann", "300",
     "@v0:000000000000012c00"},
    /* Self-healing stored no time if it had paused itself. */
    {STORED_CLUSTER, STORED_CLUSTER, STORED_KEY_PAUSED, "",
     "@v0:00000000000000000000000000000000000000000000000000"}};

static void test_old_rows_are_converted_once(void **state UNUSED)
{
    LOCAL_ARENA(arena);
    FOR_EACH(sample, samples, ARRAY_LENGTH(samples)) {
        enum stored_table table = sample->host;
        const char *text = old_rows_convert(&table, sample->key, sample->old_text, &arena);
        assert_string_equal(text, sample->text);
        assert_int_equal(table, sample->table);
        assert_ptr_equal(old_rows_convert(&table, sample->key, text, &arena), text);
        assert_int_equal(table, sample->table);
    }
}

static void test_each_table_with_old_rows_has_a_sample(void **state UNUSED)
{
    for (enum stored_table table = 0; table < STORED_TABLE_COUNT; table++) {
        const struct sample *sample =
            ARRAY_FIND(item, samples, ARRAY_LENGTH(samples), item->table == table);
        assert_int_equal(old_rows_host_of(table),
                         sample != nullptr ? sample->host : STORED_TABLE_COUNT);
    }
}

/* A conversion stores the row in its own table, and then deletes the old one. */
static void test_a_deletion_stays_in_the_table_of_its_resource(void **state UNUSED)
{
    LOCAL_ARENA(arena);
    enum stored_table table = STORED_UNDELETED;
    assert_null(old_rows_convert(&table, "4", nullptr, &arena));
    assert_int_equal(table, STORED_UNDELETED);
}

static void test_a_malformed_row_keeps_its_text(void **state UNUSED)
{
    static const struct {
        const char *key;
        const char *text;
        enum stored_table table;
    } rows[] = {
        {"4", "", STORED_DRAINS},
        {"4", "status=3", STORED_DRAINS},
        {"4", "status=4 cause=0 since=0 updated=0 rate=0 absent=0 moves=0 bytes=0", STORED_DRAINS},
        {"4", "status=256 cause=0 since=0 updated=0 rate=0 absent=0 moves=0 bytes=0",
         STORED_DRAINS},
        {"4", "status=1 cause=0 since=0 updated=0 rate=-1 absent=0 moves=0 bytes=0", STORED_DRAINS},
        {"4", "status=1 cause=0 since=x updated=0 rate=0 absent=0 moves=0 bytes=0", STORED_DRAINS},
        {"4", "12x", STORED_MAINTENANCE},
        {"4", "9223372036854775808", STORED_UNCLEAN_RESTARTS},
        {"User:a", "2147483648", STORED_GROUP_CONFIG_RESERVE},
        {STORED_KEY_MIN_PRODUCER_ID, "", STORED_CLUSTER},
        {ID ":3", MOVE, STORED_MOVES},
        {ID ":3", MOVE "1,", STORED_MOVES},
        {ID ":3", MOVE "-1", STORED_MOVES},
        {ID ":3", MOVE "1,2,3,4,5,6,7,8,9,0,1,2,3,4,5,6,7,8,9,0,1,2,3,4,5,6,7,8,9,0,1,2,3",
         STORED_MOVES},
        {ID ":3", "rack:4", STORED_CANCELLED_MOVES},
        {ID "/0", "0g", STORED_HELD_PARTS},
        {ID, "2", STORED_RESTORES}};
    LOCAL_ARENA(arena);
    FOR_EACH(row, rows, ARRAY_LENGTH(rows)) {
        enum stored_table table = row->table;
        assert_ptr_equal(old_rows_convert(&table, row->key, row->text, &arena), row->text);
        assert_int_equal(stored_row_parse(table, row->key, row->text).status,
                         STORED_MALFORMED_VALUE);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_old_rows_are_converted_once),
        cmocka_unit_test(test_each_table_with_old_rows_has_a_sample),
        cmocka_unit_test(test_a_deletion_stays_in_the_table_of_its_resource),
        cmocka_unit_test(test_a_malformed_row_keeps_its_text),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
