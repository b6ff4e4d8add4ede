/* Tests the readers of the files of Kafka's tools (ReassignPartitionsCommand, CsvUtils). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "console/core/engine/json_file.h"
#include "console/features/groups/offsets_csv.h"
#include "tests/support/test_main.h"

enum { CSV = -1 };

/* Reads `contents`. `expected` is part of the error, or of a listing of the entries. */
static void check(int type, const char *contents, const char *expected)
{
    char path[] = "/tmp/barnabas-file.XXXXXX";
    struct arena arena = {0};
    struct json_file json = {0};
    struct offset_list csv = {0};
    struct err_text why = {""};
    char listing[TEXT_MAX] = "";
    FILE *file = fdopen(mkstemp(path), "w");
    fputs(contents, file);
    fclose(file);
    enum err e = type == CSV ? offsets_csv_read(path, &arena, &csv, &why)
                             : json_file_read(path, (enum json_file_type)type, &arena, &json, &why);
    unlink(path);
    for (int i = 0; e == ERR_NONE && i < json.count; i++) {
        text_add(listing, "<%s line %d>", json.entries[i].topic, json.entries[i].line);
    }
    FOR_EACH(o, csv.items, csv.count) {
        text_add(listing, "<%s|%s|%d|%d>", o->group == NULL ? "" : o->group, o->topic,
                 (int)o->partition, (int)o->offset);
    }
    arena_free(&arena);
    if (strstr(e == ERR_NONE ? listing : why.text, expected) == NULL) {
        fail_msg("%s: expected %s, got %s%s", contents, expected, listing, why.text);
    }
}

#define ENTRY(members) "{\"partitions\":[\n{\"topic\":\"a\",\"partition\":0" members "}]}"

static void json_entries_keep_their_lines(void **state)
{
    (void)state;
    check(JSON_FILE_TOPICS,
          "{\"x\":[1,\"\\\"[{\"],\"y\":{\"topics\":[2]},\n\"topics\":[{\"topic\":\"b\"},\r\n\n{"
          "\"topic\":\"a\"}],\n\"z\":[3]}\nSave this",
          "<a line 4><b line 2>");
    check(JSON_FILE_OFFSETS, ENTRY(",\"offset\":-1"), "<a line 2>");
}

static void json_errors_have_a_line_and_a_reason(void **state)
{
    (void)state;
    check(JSON_FILE_ELECTION, "", ":1: ");
    check(JSON_FILE_ELECTION, "[]", ":1: expected an object with a list of \"partitions\"");
    check(JSON_FILE_ELECTION, ENTRY(",\n,"), ":3: ");
    check(JSON_FILE_ELECTION, ENTRY("") "\n" ENTRY(""), ":3: end of file expected");
    check(JSON_FILE_ELECTION, ENTRY(".5"), ":2: a: \"partition\" must be an integer");
    check(JSON_FILE_ELECTION, ENTRY("},\n7,{"), ":3: expected an object");
    check(JSON_FILE_ELECTION, ENTRY("},\n{\"topic\":\"a\",\"partition\":0"),
          ":3: a-0: duplicate of the entry on line 2");
    check(JSON_FILE_OFFSETS, "{\n\"version\":2}", ":2: \"version\" must be 1");
    check(JSON_FILE_OFFSETS, ENTRY(""), ":2: a-0: \"offset\" must be");
    check(JSON_FILE_OFFSETS, ENTRY(",\"offset\":-2"), ":2: a-0: \"offset\" must be");
    check(JSON_FILE_REASSIGNMENT, ENTRY(",\"replicas\":[]"), "must list 1 to 32 brokers");
    check(JSON_FILE_REASSIGNMENT, ENTRY(",\"replicas\":[1,1]"), "broker 1 is listed twice");
    check(JSON_FILE_REASSIGNMENT, ENTRY(",\"replicas\":[4294967297]"), "must be a broker id");
    check(JSON_FILE_REASSIGNMENT, ENTRY(",\"replicas\":[1],\"log_dirs\":[]"),
          "one element for each");
}

static void csv_has_two_forms(void **state)
{
    (void)state;
    check(CSV, "b,0,1\r\n\r\n\"a\",\"1\", 2 ,\nb,0,+3", "<|a|1|2><|b|0|3>");
    check(CSV, "\xef\xbb\xbfh,a,0,1\n\"g,\"\"\n\",a,0,2\n\n", "<g,\"\n|a|0|2><h|a|0|1>");
    check(CSV, "a,0,1\ng,a,0,1", ":2: the number of fields differs");
    check(CSV, "a,0,1\n\"a,0,1\n", ":2: a quoted field must end");
    check(CSV, "a,0,", ":1: expected topic,partition,offset");
    check(CSV, "g,a,0,1,,2", ":1: expected topic,partition,offset");
    check(CSV, "a,4294967296,1", ":1: the partition must be");
    check(CSV, "a,0,99999999999999999999", ":1: the offset must be");
    check(CSV, "\n", "contains no offsets");
}

static void csv_may_come_from_a_spreadsheet(void **state)
{
    (void)state;
    check(CSV, "Offset;Topic;Partition\r\n5;a;1\r\n;;\r\n", "<|a|1|5>");
    check(CSV, ",group,topic,partition,offset,note\n0,g,a,1,5\n1,g,b,0,2,x", "<g|a|1|5><g|b|0|2>");
    check(CSV, "sep=;\na;1;5\n", "<|a|1|5>");
    check(CSV, "g\ta\t1\t5\rg\tb\t0\t2\r", "<g|a|1|5><g|b|0|2>");
    check(CSV, "# topic,partition,offset\npartition, 1, 5", "<|partition|1|5>");
    check(CSV, "g;h;i;j;k,a,1,5", "<g;h;i;j;k|a|1|5>");
    check(CSV, "'=g,'-a,1,5\n'h,a,1,5", "<'h|a|1|5><=g|-a|1|5>");
    check(CSV, "topic,partition\na,1", ":1: the header must have");
    check(CSV, "topic,partition,offset\ng,a,1,5", ":2: the number of fields differs");
    check(CSV, "a,1,5\ngroup,topic,partition,offset\ng,a,1,5", ":3: only some lines name a group");
    check(CSV, "a;1;1,79918E+12", ":1: the offset must be an integer of 0 or more, in plain");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(json_entries_keep_their_lines),
        cmocka_unit_test(json_errors_have_a_line_and_a_reason),
        cmocka_unit_test(csv_has_two_forms),
        cmocka_unit_test(csv_may_come_from_a_spreadsheet),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
