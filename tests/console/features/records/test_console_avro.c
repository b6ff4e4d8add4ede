/* Tests the parsing of Avro schemas and the conversion of Avro data to JSON. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/features/records/formats/avro_schema.h"

#include "console/features/records/formats/avro_json.h"
#include "tests/support/test_main.h"

/* The texts of these tests have ' for ". */
static const char *quoted(struct arena *arena, const char *text)
{
    char *copy = arena_strdup(arena, text);
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    return copy;
}

/* `reference` is a schema that `text` may refer to. `expected` is the JSON or the error. */
static void assert_decoded_with(const char *reference, const char *text, const char *hex,
                                const char *expected)
{
    struct arena arena = {0};
    struct err_text error;
    struct bytes out = {0};
    const char *texts[] = {quoted(&arena, reference), quoted(&arena, text)};
    size_t size = strlen(hex) / 2;
    uint8_t *data = arena_alloc(&arena, size + 1);
    for (size_t i = 0; i < size; i++) {
        data[i] = (uint8_t)strtol((char[]){hex[2 * i], hex[2 * i + 1], '\0'}, NULL, 16);
    }
    struct avro_schema *schema = avro_schema_parse(texts, 2, &error);
    bool decoded =
        schema != NULL && avro_json_decode(schema, (struct wire_bytes){data, (int32_t)size}, &out,
                                           &error) == ERR_NONE;
    bytes_append(&out, "", 1);
    assert_string_equal(decoded ? (char *)out.data : error.text, quoted(&arena, expected));
    avro_schema_free(schema);
    bytes_free(&out);
    arena_free(&arena);
}

static void assert_decoded(const char *text, const char *hex, const char *expected)
{
    assert_decoded_with("'null'", text, hex, expected);
}

#define LOGICAL(type, name) "{'type':'" type "','logicalType':'" name "'}"
#define DECIMAL(rest)       "{'type':'bytes','logicalType':'decimal'," rest "}"
#define FIXED(size, rest)   "{'type':'fixed','name':'F','size':" #size ",'logicalType':" rest "}"

static void test_logical_types(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {DECIMAL("'precision':9,'scale':2"), "0407c6", "'0x0407c6'"},
        {"[" DECIMAL("'precision':9,'scale':2") "]", "000407c6", "19.90"},
        {DECIMAL("'precision':9,'scale':2"), "07c6", "19.90"},
        {DECIMAL("'precision':9,'scale':2"), "ff", "-0.01"},
        {DECIMAL("'precision':9,'scale':2"), "00", "0.00"},
        {DECIMAL("'precision':9,'scale':2"), "63", "0.99"},
        {DECIMAL("'precision':9"), "80", "-128"},
        {DECIMAL("'precision':500,'scale':400"), "07", "7e-400"},
        {FIXED(16, "'decimal','precision':38,'scale':10"), "b4c4b357a5793b85f675ddc000000001",
         "-9999999999999999999999999999.9999999999"},
        {LOGICAL("bytes", "big-decimal"), "080404d206", "1.234"},
        {LOGICAL("bytes", "big-decimal"), "06020c05", "12e3"},
        {FIXED(16, "'uuid'"), "550e8400e29b41d4a716446655440000",
         "'550e8400-e29b-41d4-a716-446655440000'"},
        {FIXED(12, "'duration'"), "0100000002000000ffffffff",
         "{'months':1,'days':2,'milliseconds':4294967295}"},
        {LOGICAL("int", "date"), "01", "'1969-12-31'"},
        {LOGICAL("int", "date"), "feffffff0f", "'+5881580-07-11'"},
        {LOGICAL("int", "time-millis"), "feefb252", "'23:59:59.999'"},
        {LOGICAL("long", "time-micros"), "02", "'00:00:00.000001'"},
        {LOGICAL("long", "timestamp-millis"), "01", "'1969-12-31T23:59:59.999Z'"},
        {LOGICAL("long", "timestamp-millis"), "ffffffffffffffffff01",
         "'-292275055-05-16T16:47:04.192Z'"},
        {LOGICAL("long", "timestamp-micros"), "02", "'1970-01-01T00:00:00.000001Z'"},
        {LOGICAL("long", "timestamp-nanos"), "feffffffffffffffff01",
         "'2262-04-11T23:47:16.854775807Z'"},
        {LOGICAL("long", "local-timestamp-millis"), "02", "'1970-01-01T00:00:00.001'"},
        {LOGICAL("long", "local-timestamp-micros"), "02", "'1970-01-01T00:00:00.000001'"},
        {LOGICAL("long", "local-timestamp-nanos"), "02", "'1970-01-01T00:00:00.000000001'"},
        /* An unknown or invalid logical type or value appears as the underlying type. */
        {LOGICAL("long", "date"), "02", "1"},
        {LOGICAL("long", "money"), "02", "1"},
        {LOGICAL("int", "time-millis"), "80f0b252", "86400000"},
        {LOGICAL("bytes", "big-decimal"), "020c", "'0x020c'"},
        {DECIMAL("'precision':2,'scale':3"), "07", "'0x07'"},
        {DECIMAL("'scale':1"), "07", "'0x07'"},
        {FIXED(1, "'decimal','precision':3"), "07", "'0x07'"},
        {FIXED(1, "'uuid'"), "07", "'0x07'"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_decoded(cases[i][0], cases[i][1], cases[i][2]);
    }
}

static void test_named_types_keep_their_logical_type(void **state)
{
    (void)state;
    assert_decoded_with(
        "{'type':'fixed','name':'pay.Money','size':1,'logicalType':'decimal','precision':2,"
        "'scale':1}",
        "{'type':'record','name':'R','namespace':'shop','fields':["
        "{'name':'a','type':{'type':'fixed','name':'Money','size':1},'default':'\\u0000'},"
        "{'name':'b','type':['null','Money']},"
        "{'name':'c','type':{'type':'array','items':['null','pay.Money']}},"
        "{'name':'d','type':{'type':'record','name':'pay.S','fields':["
        "{'name':'e','type':{'type':'map','values':{'type':'Money'}}}]}}]}",
        "01"
        "0202"
        "0402030000"
        "02026b0400",
        "{'a':'0x01','b':'0x02','c':[0.3,null],'d':{'e':{'k':0.4}}}");
}

/* The names are those of Avro 1.12's "JSON Encoding". */
static void test_unions_name_their_branch(void **state)
{
    (void)state;
    static const char maps[] = "['null',{'type':'map','values':{'type':'map','values':'int'}}]";
    assert_decoded("['null','long','double']", "00", "null");
    assert_decoded("['null','long','double']", "0202", "{'long':1}");
    assert_decoded("['null','long','double']", "040000000000000080", "{'double':-0}");
    assert_decoded("['string',{'type':'enum','name':'a.E','symbols':['A']}]", "0200",
                   "{'a.E':'A'}");
    assert_decoded("['string'," LOGICAL("int", "date") "]", "0200", "{'int':'1970-01-01'}");
    assert_decoded(maps, "020202610000", "{'a':{}}");
    assert_decoded(maps, "0202066d61700000", "{'map':{'map':{}}}");
    assert_decoded(maps, "02010a066d61700000", "{'map':{'map':{}}}");
}

/* confluent-kafka 2.16.2 registers and reads such schemas. */
static void test_defaults_are_ignored(void **state)
{
    (void)state;
    assert_decoded("{'type':'record','name':'R','doc':'\\'NaN','fields':["
                   "{'name':'NaN','type':'float','default':NaN},"
                   "{'name':'b','type':'float','default':-Infinity},"
                   "{'name':'c','type':'float','default':100000000000000000000}]}",
                   "0000c07f000080ff0000803f", "{'NaN':'NaN','b':'-Infinity','c':1}");
}

static void test_errors_name_their_cause(void **state)
{
    (void)state;
    static const char record[] =
        "{'type':'record','name':'R','fields':[{'name':'n','type':'int'}]}";
    assert_decoded(record, "", "field n: unexpected end of input");
    assert_decoded(record, "0202", "data follows the end of the datum");
    assert_decoded("'boolean'", "02", "a boolean is neither 0 nor 1");
    assert_decoded("'string'", "02ff", "a string is not UTF-8");
    assert_decoded("'string'", "0461", "a length exceeds the rest of the data");
    assert_decoded("['null','shop.Money']", "", "type shop.Money is not defined");
    assert_decoded("{'type':'array'}", "",
                   "a type is missing, or is not a name, an object or a list");
    assert_decoded("{'type':'enum','name':'E'}", "", "the list of symbols is missing");
    assert_decoded("{'type':'fixed','name':'F','size':-1}", "", "fixed F has no valid size");
}

static void test_limits(void **state)
{
    (void)state;
    static const char linked_list[] =
        "{'type':'record','name':'L','fields':[{'name':'n','type':['null','L']}]}";
    char nodes[301] = "";
    for (size_t i = 0; i < sizeof nodes - 1; i++) {
        nodes[i] = i % 2 == 1 && i < sizeof nodes - 2 ? '2' : '0';
    }
    assert_decoded(linked_list, nodes + 296, "{'n':{'n':null}}");
    assert_decoded(linked_list, nodes, "field n: values are nested too deeply");
    assert_decoded(linked_list, "04",
                   "field n: the schema has no such enum symbol or union branch");
    /* An array of 262,144 nulls is valid, but its JSON is out of proportion to its four bytes. */
    assert_decoded("{'type':'array','items':'null'}", "80802000", "the decoded data is too large");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_logical_types),
        cmocka_unit_test(test_named_types_keep_their_logical_type),
        cmocka_unit_test(test_unions_name_their_branch),
        cmocka_unit_test(test_defaults_are_ignored),
        cmocka_unit_test(test_errors_name_their_cause),
        cmocka_unit_test(test_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
