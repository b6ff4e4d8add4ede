/* The codec of the stored tables. Clusters hold rows like these samples, so never change one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/wire/json.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/stored_rows.h"
#include "tests/support/test_main.h"

#define ID "AAAAAAAAAAAAAAAAAAAABw"

static const struct sample {
    enum stored_table table;
    const char *resource;
    const char *key;
    const char *version_0;
    const char *json; /* with ' for ", and with the size of a field of bytes */
} samples[] = {
    {STORED_CLUSTER, "-1000", "created.with.self.healing",
     "@v0:00000000000000000000000000000000000000000000000700",
     "{'number':0,'id':'AAAAAAAAAAAAAAAAAAAABw'}"},
    {STORED_CLUSTER, "-1000", "min.producer.id",
     "@v0:00000000000023280000000000000000000000000000000000",
     "{'number':9000,'id':'AAAAAAAAAAAAAAAAAAAAAA'}"},
    {STORED_MOVES, "-1001", ID ":3",
     "@v0:010000000400000000000013880000019b76daa8000400000001000000020000000500",
     "{'trigger':1,'brokerId':4,'bytesPerSecond':5000,'startedMs':1767225600"
     "000,'target':[1,2,5]}"},
    {STORED_DRAINS, "-1002", "4",
     "@v0:010200000000000000030000000000000004000000000000000500000000000000060000000000000007"
     "000000000000000800",
     "{'status':1,'cause':2,'sinceMs':3,'updatedMs':4,'bytesPerSecond':5,'ab"
     "sentMs':6,'movesDone':7,'bytesDone':8}"},
    {STORED_INTENTS, "-1003", "rebalance:-1",
     "@v0:010200000000000000030000000000000004000000000000000500000000000000060000000000000007"
     "000000000000000800",
     "{'status':1,'cause':2,'sinceMs':3,'updatedMs':4,'bytesPerSecond':5,'ab"
     "sentMs':6,'movesDone':7,'bytesDone':8}"},
    {STORED_MAINTENANCE, "-1004", "4", "@v0:0000019b76daa80000", "{'number':1767225600000}"},
    {STORED_CANCELLED_MOVES, "-1006", ID ":3", "@v0:040000000400", "{'trigger':4,'brokerId':4}"},
    {STORED_REPLICATION_DEFAULTS, "-1008", ID, "@v0:00030000000200",
     "{'replicationFactor':3,'minInsyncReplicas':2}"},
    {STORED_EVACUATIONS, "-1007", "4", "@v0:000000000000000300", "{'number':3}"},
    {STORED_PLANNED_OUTAGES, "-1009", "4", "@v0:0000019b76daa8000272046140620001020000000500",
     "{'sinceMs':1767225600000,'runId':'r','owner':'a@b','isRetirement':false,"
     "'keepsEvacuation':true,'nextNodeIds':[5]}"},
    {STORED_SHARED_ENTRIES, "-1100", "20260101-000000-01",
     "@v0:0000040002000000000000032c00000000000000000700000001"
     "07557365723a610268026c000000000000000500"
     "07557365723a620269026d000000000000000600"
     "000000000000000903686900000001000000010000000100",
     "{'sizeBytes':1024,'kind':2,'version':812,'lease':0,'runId':7,'sequence':1,'author':{"
     "'principal':'User:a','host':'h','login':'l','timeMs':5},'editor':{'principal':'User:b',"
     "'host':'i','login':'m','timeMs':6},'expiresMs':9,'summary':'hi','objectCount':1,"
     "'objectPartCount':1,'partCount':1}"},
    {STORED_SHARED_PARTS, "-1101", "20260101-000000-01/0", "@v0:0202026f000000800003010200",
     "{'objects':[{'resourceType':2,'name':'o','operations':128}],'body':2}"},
    {STORED_POLICIES, "-1030", "team-a. partitions", "@v0:06312e2e323400", "{'text':'1..24'}"},
    {STORED_BLOCKED_PRINCIPALS, "-1040", "User:eve",
     "@v0:0000019b76daa8000c557365723a434e3d61206200",
     "{'blockedMs':1767225600000,'blockedBy':'User:CN=a b'}"},
    {STORED_NODE_PRINCIPALS, "-1041", "4 2", "@v0:0c557365723a62726f6b657200",
     "{'text':'User:broker'}"},
    {STORED_HELD_TOPICS, "-1020", ID,
     "@v0:076f726465727300000000000000000000000000000007000000010000000009557365723a616e6e0000"
     "019b76daa800000000000000032c0000000005265c00010000000100",
     "{'name':'orders','topicId':'AAAAAAAAAAAAAAAAAAAABw','partitionCount':1"
     ",'lostPartitionCount':0,'deletedBy':'User:ann','deletedMs':17672256000"
     "00,'deletedOffset':812,'retentionMs':86400000,'hasRemoteData':true,'pa"
     "rtCount':1}"},
    {STORED_FORMER_NAMES, "-1024", ID "/0",
     "@v0:076f726465727300000000000000000000000000000007000000010000000009557365723a616e6e0000"
     "019b76daa800000000000000032c0000000005265c00010000000100",
     "{'name':'orders','topicId':'AAAAAAAAAAAAAAAAAAAABw','partitionCount':1,"
     "'lostPartitionCount':0,'deletedBy':'User:ann','deletedMs':1767225600000,"
     "'deletedOffset':812,'retentionMs':86400000,'hasRemoteData':true,'partCount':1}"},
    {STORED_HELD_PARTS, "-1021", ID "/0",
     "@v0:3100000006020d726574656e74696f6e2e6d730235000200000004000000020300000001000000020200"
     "0000010101000000",
     "{'data':48}"},
    {STORED_UNDELETED, "-1022", ID, "@v0:000000000000000600", "{'number':6}"},
    {STORED_UNCLEAN_RESTARTS, "-1023", "4", "@v0:000000000000032c00", "{'number':812}"},
    {STORED_RESTORES, "-1010", ID,
     "@v0:01076f72646572730000000000000000000000000000000703702f0263046f6c64000000000000000000"
     "000000000000080000019b76daa80002010100000003000000090000000a0000000b0000000c026500",
     "{'state':1,'name':'orders','topicId':'AAAAAAAAAAAAAAAAAAAABw','keyPref"
     "ix':'p/','clusterId':'c','sourceName':'old','sourceTopicId':'AAAAAAAAA"
     "AAAAAAAAAAACA','startedMs':1767225600000,'onGap':2,'skipGroups':true,'"
     "isTakingOver':true,'partitionCount':3,'firstLeaderEpoch':9,'offsetCoun"
     "t':10,'clampedOffsetCount':11,'keptOffsetCount':12,'errorMessage':'e'}"},
    {STORED_RESTORED_PARTITIONS, "-1011", ID ":3",
     "@v0:0000000301000000000000000500000000000003840000000000000fa00000000000000bb80000000200"
     "000001020000000000000046000000000000004700026f026500",
     "{'partition':3,'isDone':true,'startOffset':5,'endOffset':900,'totalByt"
     "es':4000,'restoredBytes':3000,'borrowedSegmentCount':2,'abortedCount':"
     "1,'aborted':[{'producerId':70,'firstOffset':71}],'omission':'o','error"
     "Message':'e'}"},
    {STORED_GROUP_CONFIG_RESERVE, "-1050", "User:ann", "@v0:000000000000012c00", "{'number':300}"},
    {STORED_NAME_EPOCHS, "-1025", "77", "@v0:000000000000012c00", "{'number':300}"},
    {STORED_STORE_LEASE, "-1090", "lease",
     "@v0:0000000000000008000102030405060708090a0b0c0d0e0f020100007d000f666f726b2d3061316232633364"
     "2f0204683a39000102030405060708090a0b0c0d0e0f00",
     "{'sequence':8,'token':'AAECAwQFBgcICQoLDA0ODw','status':2,'isStored':true,'periodMs':32000,"
     "'forkFolder':'fork-0a1b2c3d/','addresses':['h:9'],'claimId':'AAECAwQFBgcICQoLDA0ODw'}"},
    {STORED_ADOPTED_TRANSACTIONS, "-1080", ID "/0",
     "@v0:00000003000000000000000700000000000000050100",
     "{'partition':3,'producerId':7,'firstOffset':5,'commits':true}"},
    {STORED_DELETED_BORROWERS, "-1071", ID, "@v0:000000000000032c026f027300",
     "{'metadataOffset':812,'name':'o','source':'s'}"},
    {STORED_DELETED_BACKUPS, "-1060", ID, "@v0:00000000000000090000000000000005026f0000000300",
     "{'expiresMs':9,'deletedMs':5,'name':'o','partitionCount':3}"},
    {STORED_BACKUP_PURGES, "-1061", ID, "@v0:000000000000032c000000000000000500",
     "{'metadataOffset':812,'beforeMs':5}"},
    {STORED_FINAL_UPLOADS, "-1062", ID, "@v0:000000000000032c00", "{'number':812}"},
    {STORED_TOPIC_PURGES, "-1070", ID,
     "@v0:0000000000000000000000000000032c026f010000000301010200000004010000",
     "{'finishedOffset':0,'requestOffset':812,'name':'o','firstName':'','partitionCount':3,'"
     "coversName':true,'source':'','pending':[{'id':4,'remains':''}]}"},
};

struct raw_row {
    const char *key;
    const char *text;
    enum stored_table table;
};

static void append_size(const char *name UNUSED, struct wire_bytes value, struct bytes *out)
{
    bytes_printf(out, "%d", (int)value.size);
}

static void check_sample(const struct sample *sample)
{
    LOCAL_ARENA(arena);
    LOCAL_BYTES(json);
    const struct wire_message *schema = stored_table_defs[sample->table].schema;
    void *value = arena_alloc(&arena, wire_message_size(schema));
    struct stored_row row = stored_row_parse(sample->table, sample->key, sample->version_0);
    assert_true(stored_row_read(&row, &arena, value));
    wire_json_append(schema, 0, value, append_size, &json);
    bytes_append(&json, "", 1);
    FOR_EACH_MUTABLE(c, json.data, json.size) {
        *c = *c == '"' ? '\'' : *c;
    }
    assert_string_equal((const char *)json.data, sample->json);
    assert_string_equal(stored_row_encode(row.table, value, &arena), sample->version_0);
    assert_string_equal(stored_table_defs[row.table].resource, sample->resource);
}

static void test_samples_are_read_and_written(void **state UNUSED)
{
    FOR_EACH(sample, samples, ARRAY_LENGTH(samples)) {
        check_sample(sample);
    }
}

static void test_every_table_has_a_sample_and_its_own_resource(void **state UNUSED)
{
    for (enum stored_table table = 0; table < STORED_TABLE_COUNT; table++) {
        assert_true(ARRAY_ANY(sample, samples, ARRAY_LENGTH(samples), sample->table == table));
        assert_int_equal(stored_table_of(wire_str(stored_table_defs[table].resource)), table);
    }
}

static void test_cut_extended_and_later_values_are_unreadable(void **state UNUSED)
{
    LOCAL_ARENA(arena);
    FOR_EACH(sample, samples, ARRAY_LENGTH(samples)) {
        const char *text = sample->version_0;
        for (int size = 0; size < (int)strlen(text); size++) {
            assert_int_equal(stored_row_parse(sample->table, sample->key,
                                              arena_printf(&arena, "%.*s", size, text))
                                 .status,
                             STORED_MALFORMED_VALUE);
        }
        assert_int_equal(
            stored_row_parse(sample->table, sample->key, arena_printf(&arena, "%s00", text)).status,
            STORED_MALFORMED_VALUE);
        assert_int_equal(
            stored_row_parse(sample->table, sample->key, arena_printf(&arena, "@v9%s", text + 3))
                .status,
            STORED_LATER_VERSION);
    }
}

static enum stored_status status_of(enum stored_table table, const char *key, const void *value)
{
    LOCAL_ARENA(arena);
    return stored_row_parse(table, key, stored_row_encode(table, value, &arena)).status;
}

static void test_a_bad_field_makes_the_row_unreadable(void **state UNUSED)
{
    static const struct raw_row rows[] = {
        {"4", "12", STORED_MAINTENANCE},
        {"4", "@v0:ffffffffffffffff00", STORED_UNCLEAN_RESTARTS},
        {"User:a", "@v0:000000008000000000", STORED_GROUP_CONFIG_RESERVE},
        {ID ":3", "@v0:04ffffffff00", STORED_CANCELLED_MOVES},
        {ID "/0", "@v0:020g00", STORED_HELD_PARTS}};
    FOR_EACH(row, rows, ARRAY_LENGTH(rows)) {
        struct stored_row parsed = stored_row_parse(row->table, row->key, row->text);
        assert_int_equal(parsed.status, STORED_MALFORMED_VALUE);
        assert_int_equal(parsed.number, -1);
    }
    const struct stored_goal goals[] = {{.status = 4}, {.bytes_per_second = -1}, {.since_ms = -1}};
    FOR_EACH(goal, goals, ARRAY_LENGTH(goals)) {
        assert_int_equal(status_of(STORED_DRAINS, "4", goal), STORED_MALFORMED_VALUE);
    }
    int32_t ids[STORED_MOVE_REPLICAS_MAX + 1] = {0};
    struct stored_move move = {.trigger = 1, .broker_id = 4, .target.items = ids};
    assert_int_equal(status_of(STORED_MOVES, ID ":3", &move), STORED_MALFORMED_VALUE);
    move.target.count = ARRAY_LENGTH(ids);
    assert_int_equal(status_of(STORED_MOVES, ID ":3", &move), STORED_MALFORMED_VALUE);
    move.target.count--;
    assert_int_equal(status_of(STORED_MOVES, ID ":3", &move), STORED_READABLE);
    ids[0] = -1;
    assert_int_equal(status_of(STORED_MOVES, ID ":3", &move), STORED_MALFORMED_VALUE);
}

static void test_the_document_lists_every_table(void **state UNUSED)
{
    LOCAL_ARENA(arena);
    enum { DOCUMENT_BYTES = 1 << 16 };
    char *document = arena_alloc(&arena, DOCUMENT_BYTES);
    FILE *file = fopen(STORED_TABLES_DOCUMENT, "r");
    assert_non_null(file);
    assert_true(fread(document, 1, DOCUMENT_BYTES - 1, file) > 0);
    fclose(file);
    FOR_EACH(def, stored_table_defs, STORED_TABLE_COUNT) {
        const char *at =
            strstr(document, arena_printf(&arena, "| `%s` | %s |", def->name, def->resource));
        assert_non_null(at);
        const char *line = arena_printf(&arena, "%.*s", (int)strcspn(at, "\n") + 1, at);
        assert_non_null(strstr(line, arena_printf(&arena, "`%s`", wire_message_name(def->schema))));
        assert_non_null(
            strstr(line, arena_printf(&arena, "| %s | %s |\n", def->is_backed_up ? "yes" : "no",
                                      def->is_exported ? "yes" : "no")));
    }
}

static void test_keys(void **state UNUSED)
{
    static const struct raw_row malformed[] = {
        {"", "", STORED_DRAINS},        {"04", "", STORED_DRAINS},
        {"-1", "", STORED_DRAINS},      {"4", "", STORED_UNDELETED},
        {ID "A", "", STORED_UNDELETED}, {ID, "", STORED_UNCLEAN_RESTARTS},
        {ID, "", STORED_MOVES},         {ID "/3", "", STORED_MOVES},
        {ID ":3x", "", STORED_MOVES},   {"fill:-1", "", STORED_INTENTS},
        {"rack:3", "", STORED_INTENTS}, {"4", "", STORED_NODE_PRINCIPALS},
        {"x", "", STORED_POLICIES}};
    FOR_EACH(row, malformed, ARRAY_LENGTH(malformed)) {
        assert_int_equal(stored_row_parse(row->table, row->key, "").status, STORED_MALFORMED_KEY);
    }
    struct stored_key_parts parts = stored_row_parse(STORED_MOVES, ID ":3", "").parts;
    assert_string_equal(stored_key_of_partition(&parts.topic_id, parts.index).text, ID ":3");
    parts = stored_row_parse(STORED_INTENTS, "fill:7", "").parts;
    assert_string_equal(stored_key_of_goal(parts.index, parts.node_id).text, "fill:7");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_samples_are_read_and_written),
        cmocka_unit_test(test_every_table_has_a_sample_and_its_own_resource),
        cmocka_unit_test(test_cut_extended_and_later_values_are_unreadable),
        cmocka_unit_test(test_a_bad_field_makes_the_row_unreadable),
        cmocka_unit_test(test_the_document_lists_every_table),
        cmocka_unit_test(test_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
