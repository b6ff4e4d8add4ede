/* Tests encoding with schemas. The expected bytes follow the Avro 1.12 specification and Protobuf's
 * encoding guide, and the verdicts JSON Schema's drafts. In the tables, ' stands for ". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>
#include <cmocka.h>

#include "console/features/records/formats/format.h"
#include "console/features/records/formats/json_input.h"
#include "console/features/records/formats/message.h"
#include "console/features/records/formats/schema_format.h"
#include "tests/support/test_main.h"

#define LOGICAL(type, name) "{'type':'" type "','logicalType':'" name "'}"
#define RECORD(type)        "{'type':'record','name':'a.R','fields':[{'name':'f','type':" type "}]}"
#define DECIMAL                                                                                    \
    "{'type':'fixed','name':'D','size':3,"                                                         \
    "'logicalType':'decimal','precision':4,'scale':2}"
#define WELL_KNOWN(file, type)                                                                     \
    "syntax = 'proto3'; import 'google/protobuf/" file                                             \
    ".proto'; message M { google.protobuf." type " a = 1; }"
#define PROTO3(fields) "syntax = 'proto3'; message M { " fields " }"

static const char *with_quotes(struct arena *arena, const char *text)
{
    char *copy = arena_strdup(arena, text);
    for (char *at = copy; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    return copy;
}

/* `expected` is the bytes in hexadecimal, "!" and a part of the error, or NULL for any success. */
static void check(const char *type, const char *schema, const char *json, const char *expected)
{
    LOCAL_ARENA(arena);
    LOCAL_WIRE_OUT(out);
    LOCAL_BYTES(hex);
    const struct schema_format *format = schema_format_find(type);
    struct schema_file file = {"", with_quotes(&arena, schema)};
    struct schema_source source = {.files = &file, .file_count = 1};
    struct schema_data data = {{(const uint8_t *)"", 1}, {NULL, -1}, .has_id = true};
    struct err_text error = {""};
    void *state = NULL;
    enum err e;
    while ((e = format->compile(&state, &source, 0, &error)) == ERR_BUSY) {
        usleep(1000);
    }
    assert_int_equal(e, ERR_NONE);
    bool valid =
        format->encode(state, &data, message_text_bytes(with_quotes(&arena, json)), &out, &error);
    format->free(state);
    bytes_printf(&hex, "%s", "");
    record_format_line((struct wire_bytes){out.bytes.data, (int32_t)out.bytes.size}, INT32_MAX,
                       RECORD_FORMAT_HEX, &hex);
    bool is_right = expected == NULL     ? valid
                    : expected[0] == '!' ? !valid && strstr(error.text, expected + 1) != NULL
                                         : valid && str_equal((char *)hex.data, expected);
    if (!is_right) {
        fail_msg("%s with %s gave %s", json, schema, valid ? (char *)hex.data : error.text);
    }
}

static void test_avro(UNUSED void **state)
{
    static const char *const cases[][3] = {
        {"'long'", "-9223372036854775808", "ffffffffffffffffff01"},
        {"'long'", "9223372036854775808", "!64 bits"},
        {"'int'", "2147483648", "!32 bits"},
        {"'int'", "1.5", "!integer"},
        {"'int'", "1.5e1", "1e"},
        {"'float'", "1e39", "!fits a float"},
        {"'float'", "'-Infinity'", "000080ff"},
        {"'string'", "'\\'1\\u0000'", "06223100"},
        {"'bytes'", "'0x1f00'", "1f00"},
        {"['bytes']", "'0x'", "0000"},
        {"'bytes'", "'0x1'", "!bytes such as"},
        {DECIMAL, "-1.28", "ffff80"},
        {DECIMAL, "19.9", "0007c6"},
        {DECIMAL, "-0", "000000"},
        {DECIMAL, "0.001", "!2 after"},
        {DECIMAL, "100", "!2 digits before"},
        {DECIMAL, "'0x00'", "!3 bytes"},
        {"[" LOGICAL("bytes", "big-decimal") "]", "1.28", "000804008004"},
        {LOGICAL("int", "date"), "'1969-12-31'", "01"},
        {LOGICAL("int", "date"), "'2023-02-29'", "!valid date"},
        {LOGICAL("int", "time-millis"), "'00:00:00.01'", "14"},
        {LOGICAL("int", "time-millis"), "'00:00:00.0001'", "!valid date"},
        {LOGICAL("long", "timestamp-millis"), "'1970-01-01T00:00:00'", "!000Z"},
        {LOGICAL("long", "timestamp-nanos"), "'1677-09-21T00:12:43.145224192Z'",
         "ffffffffffffffffff01"},
        {LOGICAL("long", "timestamp-nanos"), "'2300-01-01T00:00:00Z'", "!range"},
        {"{'type':'fixed','name':'U','size':16,'logicalType':'uuid'}",
         "'550e8400-e29b-41d4-a716-446655440000'", "550e8400e29b41d4a716446655440000"},
        {"{'type':'fixed','name':'D','size':12,'logicalType':'duration'}",
         "{'months':1,'days':2,'milliseconds':3}", "010000000200000003000000"},
        {"{'type':'enum','name':'E','symbols':['A']}", "'B'", "!no symbol"},
        {"{'type':'map','values':'int'}", "{'a':1}", "0202610200"},
        {"['null','string']", "'a'", "020261"},
        {"['int','long']", "1",
         "!several branches of the union; write {\"BRANCH\": VALUE} with one of int, long"},
        {"['int','long']", "{'long':1}", "0202"},
        {"[" RECORD("['int','long']") ",{'type':'map','values':'int'}]", "{'f':1}",
         "!several branches"},
        {"[" RECORD("'int'") ",'null']", "{'g':1}", "!a.R has no field"},
        {"[" RECORD("'int'") ",'null']", "{'a.R':{'f':1}}", "0002"},
        {RECORD("'int'"), "{'f':1,'f':2}", "!duplicate"},
        {RECORD("['null','int']"), "{}", "!field f: it is missing"},
        {RECORD("['int','long'],'default':3"), "{}", "0006"},
        {RECORD("'bytes','default':'\\u00ff\\u0000'"), "{}", "04ff00"},
        {RECORD("'long','default':9007199254740993"), "{}", "8280808080808020"},
        {RECORD("'long','default':9007199254740993,'x':99999999999999999999"), "{}",
         "!default cannot be used"},
        {RECORD("'R','default':{}"), "{}", "!too deeply"},
    };
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        check("AVRO", cases[i][0], cases[i][1], cases[i][2]);
    }
}

#define UUID    LOGICAL("string", "uuid")
#define MILLIS  LOGICAL("long", "timestamp-millis")
#define STRINGS "{'type':'map','values':'string'}"
#define EVENT(name, type)                                                                          \
    "{'type':'record','name':'" name "','fields':[{'name':'id','type':" type "}]}"

static void test_avro_unions(UNUSED void **state)
{
    static const char *const cases[][3] = {
        {"['string','long']", "1", "0202"},
        {"['string','long']", "true",
         "!fits no branch of the union; write {\"BRANCH\": VALUE} with one of string, long"},
        {"['string','long']", "{'long':'1'}", "!branch long: expected an integer"},
        {"[" STRINGS ",'string']", "{'string':'a'}", "020261"},
        {"[" STRINGS ",'string']", "{'a':''}", "000202610000"},
        {"[" STRINGS "," UUID "]", "{'string':'a'}", "!branch string: expected a UUID"},
        {"['null'," STRINGS "]", "{'map':''}", "0202066d61700000"},
        {"['null'," STRINGS "]", "{'map':{}}", "0200"},
        {"['null'," STRINGS "]", "{'null':''}", "0202086e756c6c0000"},
        {"[" MILLIS ",'long']", "{'long':1}", "!several branches named long"},
        {"[" EVENT("Paid", UUID) "," EVENT("Cancelled", "'string'") "]", "{'id':'a'}",
         "!one of Paid, Cancelled"},
        {"[" UUID ",'long']", "'a'", "!expected a UUID"},
        {RECORD("[" UUID ",'bytes'],'default':''"), "{}",
         "!default cannot be used: expected a UUID"},
        {"[]", "null", "!no branches"},
    };
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        check("AVRO", cases[i][0], cases[i][1], cases[i][2]);
    }
}

/* The limits of the years are those of Python's datetime, which confluent-kafka 2.16.2 returns. */
static void test_avro_logical_values(UNUSED void **state)
{
    /* A schema, a valid value and an invalid one. */
    static const char *const cases[][3] = {
        {UUID, "'550E8400-e29b-41d4-a716-446655440000'", "'order-1'"},
        {UUID, "'00000000-0000-0000-0000-000000000000'", "'550e8400-e29b-41d4-a716-44665544000g'"},
        {LOGICAL("int", "time-millis"), "86399999", "86400000"},
        {LOGICAL("long", "time-micros"), "0", "-1"},
        {LOGICAL("int", "date"), "2932896", "2932897"},
        {LOGICAL("int", "date"), "-719162", "-719163"},
        {MILLIS, "253402300799999", "253402300800000"},
        {MILLIS, "'+292278994-08-17T07:12:55.807Z'", "9223372036854775807"},
        {LOGICAL("long", "local-timestamp-micros"), "-62135596800000000", "-62135596800000001"},
        {DECIMAL, "-99.99", "-100"},
        {DECIMAL, "'0x00270f'", "'0x002710'"},
        {DECIMAL, "'0xffd8f1'", "'0xffd8f0'"},
        {"[{'type':'bytes','logicalType':'decimal','precision':1}]", "'0x0000'", "'0x'"},
        {"[" LOGICAL("bytes", "big-decimal") "]", "'0x020c00'", "'0x020c'"},
    };
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        check("AVRO", cases[i][0], cases[i][1], NULL);
        check("AVRO", cases[i][0], cases[i][2], "!" SCHEMA_SKIP_VALIDATION_HINT);
    }
    check("AVRO", RECORD(MILLIS ",'default':9223372036854775807"), "{}", "feffffffffffffffff01");
    check("AVRO", LOGICAL("bytes", "big-decimal"), "1.234", "080404d206");
}

/* Source: RFC 3339, section 5.6. */
static void test_times_with_an_offset(UNUSED void **state)
{
    check("AVRO", MILLIS, "'1970-01-01T05:30:00.001+05:30'", "02");
    check("AVRO", MILLIS, "'1969-12-31T23:00:00.001000-01:00'", "02");
    check("AVRO", MILLIS, "'1970-01-01T00:00:00+00:00'", "00");
    check("AVRO", MILLIS, "'1970-01-01T00:00:00.0001Z'", "!valid date");
    check("AVRO", MILLIS, "'1970-01-01T00:00:000Z'", "!valid date");
    check("AVRO", MILLIS, "'1970-01-01T00:00:00+24:00'", "!valid date");
    check("AVRO", MILLIS, "'1970-01-01T00:00:00+01'", "!valid date");
    check("AVRO", LOGICAL("long", "local-timestamp-millis"), "'1970-01-01T00:00:00+01:00'",
          "!valid date");
}

static void test_protobuf(UNUSED void **state)
{
    static const char *const cases[][3] = {
        {PROTO3("uint64 a = 1; int32 b = 2;"), "{'b':0,'a':18446744073709551615}",
         "08ffffffffffffffffff01"},
        {PROTO3("fixed32 a = 1;"), "{'a':-1}", "!unsigned"},
        {PROTO3("repeated sint32 a = 1; float b = 2;"), "{'a':[-1,'1'],'b':-0}",
         "0a0201021500000080"},
        {PROTO3("map<bool, bytes> a = 1;"), "{'a':{'true':'/w=='}}", "0a0508011201ff"},
        {PROTO3("M a = 1;"), "{'a':{'b':1}}", "!field a: M has no field"},
        {PROTO3("M a = 1;"), "{'a':1}", "!an object"},
        {PROTO3("oneof o { int32 a = 1; int32 b = 2; }"), "{'a':0,'b':0}", "!same oneof"},
        {PROTO3("enum E { A = 0; } E a = 1;"), "{'a':'B'}", "!has no value"},
        {"message M { required int32 a = 1; }", "{'a':null}", "!required"},
        {"message M { repeated group G = 1 { optional int32 a = 2; } }", "{'g':[{'a':1},{}]}",
         "0b10010c0b0c"},
        {PROTO3("repeated int32 a = 1 [packed = false];"), "{'a':[1,2]}", "08010802"},
        /* Protobuf's JSON mapping. */
        {PROTO3("int32 a_b = 1; int32 c = 2 [json_name = 'x y'];"), "{'aB':1,'x y':2}", "08011002"},
        {PROTO3("int32 a_b = 1;"), "{'aB':1,'a_b':1}", "!the same field"},
        {PROTO3("int32 a = 1 [json_name = 'b']; int32 b = 2 [json_name = 'a'];"), "{'a':1}",
         "1001"},
        {PROTO3("repeated bytes a = 1;"), "{'a':['','+/8=','-_8','0x12']}",
         "0a000a02fbff0a02fbff0a03d31d76"},
        {PROTO3("bytes a = 1;"), "{'a':'AQIDB'}", "!base64"},
        {PROTO3("bytes a = 1;"), "{'a':'AQ='}", "!base64"},
        {PROTO3("int64 a = 1; float b = 2;"), "{'a':'1e2','b':'-1.5'}", "0864150000c0bf"},
        {PROTO3("int64 a = 1;"), "{'a':'1.5'}", "!integer"},
        {PROTO3("int64 a = 1;"), "{'a':'1-2'}", "!integer"},
        {PROTO3("float a = 1;"), "{'a':'1e39'}", "!fits a float"},
        {PROTO3("enum E { option allow_alias = true; Z = 0; A = 1; B = 1; } repeated E a = 1;"),
         "{'a':['B',1,'7']}", "0a03010107"},
        {"syntax = 'proto3'; import 'google/protobuf/struct.proto'; message M { repeated "
         "google.protobuf.Value a = 1; }",
         "{'a':null}", ""},
        {WELL_KNOWN("field_mask", "FieldMask"), "{'a':'a.bC,d'}", "0a0a0a05612e625f630a0164"},
        {WELL_KNOWN("field_mask", "FieldMask"), "{'a':'b_c'}", "!lowerCamelCase"},
        {WELL_KNOWN("any", "Any"), "{'a':{'@type':'/google.protobuf.Duration','value':'1s'}}",
         NULL},
        {WELL_KNOWN("any", "Any"), "{'a':{'@type':'/google.protobuf.Empty','value':{}}}", NULL},
        {WELL_KNOWN("timestamp", "Timestamp"), "{'a':'1970-01-01T01:00:01+01:00'}", "0a020801"},
        {WELL_KNOWN("timestamp", "Timestamp"), "{'a':'+10000-01-01T00:00:00Z'}", "!1 to 9999"},
        {WELL_KNOWN("timestamp", "Timestamp"), "{'a':'0001-01-01T00:00:00+00:01'}", "!1 to 9999"},
        {WELL_KNOWN("timestamp", "Timestamp"), "{'a':{'seconds':1700000000000}}", "!--no-validate"},
        {WELL_KNOWN("duration", "Duration"), "{'a':'315576000001s'}", "!10,000 years"},
        {WELL_KNOWN("duration", "Duration"), "{'a':{'seconds':1,'nanos':-1}}", "!same sign"},
        {PROTO3(""), "{'@unknown':[]}", "!does not declare"},
    };
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        check("PROTOBUF", cases[i][0], cases[i][1], cases[i][2]);
    }
}

static void test_json_schema(UNUSED void **state)
{
    /* A schema, a valid value and an invalid one. */
    static const char *const cases[][3] = {
        {"{'type':['integer','null']}", "1.0", "1.5"},
        {"{'enum':[1,{}]}", "{}", "[]"},
        {"{'minimum':1,'exclusiveMaximum':2}", "1", "2"},
        {"{'minimum':1,'exclusiveMinimum':true}", "2", "1"},
        {"{'multipleOf':0.01}", "19.9", "19.901"},
        {"{'maxLength':1}", "'\\u00e9'", "'ab'"},
        {"{'pattern':'^a|b'}", "'cbc'", "'ca'"},
        {"{'uniqueItems':true}", "[1,2]", "[1,2,1.0]"},
        {"{'contains':{'const':1},'maxContains':1}", "[2,1]", "[1,1]"},
        {"{'items':[{}],'additionalItems':false}", "[1]", "[1,2]"},
        {"{'prefixItems':[{}],'items':{'const':2}}", "[1,2]", "[2,1]"},
        {"{'properties':{'a':{}},'patternProperties':{'x':{}},'additionalProperties':false}",
         "{'a':1,'bx':1}", "{'b':1}"},
        {"{'propertyNames':{'minLength':2}}", "{'ab':1}", "{'a':1}"},
        {"{'dependencies':{'a':['b']}}", "{'b':1}", "{'a':1}"},
        {"{'oneOf':[{'minimum':1},{'minimum':2}]}", "1", "2"},
        {"{'anyOf':[{'minimum':1},{'minimum':2}]}", "2", "0"},
        {"{'allOf':[{},{'not':{'required':['a']}}]}", "{}", "{'a':1}"},
        {"{'if':{'const':1},'else':false}", "1", "2"},
        {"{'$ref':'#/$defs/a~1%20','$defs':{'a/ ':{'const':1}}}", "1", "2"},
        /* Numbers are exact. */
        {"{'uniqueItems':true}", "[18446744073709551615,18446744073709551614]",
         "[{'a':10,'b':0},{'b':-0,'a':1e1}]"},
        {"{'const':9007199254740993}", "9007199254740993.0", "9007199254740992"},
        {"{'enum':[[0.05]]}", "[5e-2]", "['0.05']"},
        {"{'maximum':9223372036854775807}", "9223372036854775807", "9223372036854775808"},
        {"{'minimum':-0.5}", "-0.49", "-0.51"},
        {"{'multipleOf':1024}", "1e300", "1e9"},
        {"{'type':'integer'}", "1.5e1", "9007199254740992.5"},
        /* Patterns are those of ECMA-262. */
        {"{'pattern':'^(?=.{1,2048}$)a\\\\u0020b$'}", "'a b'", "'a b\\n'"},
        /* Only the valid subschemas for the same value evaluate its parts. */
        {"{'allOf':[{'$ref':'#/$defs/"
         "a'}],'unevaluatedProperties':false,'$defs':{'a':{'properties':{'a':{}}}}}",
         "{'a':1}", "{'a':1,'b':1}"},
        {"{'anyOf':[{},{'properties':{'a':{'const':1}}}],'unevaluatedProperties':false}", "{'a':1}",
         "{'a':2}"},
        {"{'properties':{'a':{}},'allOf':[{'unevaluatedProperties':false}]}", "{}", "{'a':1}"},
        {"{'if':{'patternProperties':{'a':{}}},'unevaluatedProperties':{'const':2}}",
         "{'a':1,'b':2}", "{'b':1}"},
        {"{'prefixItems':[{}],'contains':{'const':1},'unevaluatedItems':false}", "[0,1,1]",
         "[0,1,2]"},
        /* Drafts. */
        {"{'$schema':'http://json-schema.org/draft-07/schema#','$ref':'#/"
         "d','maximum':1,'d':{'maximum':2}}",
         "2", "3"},
        {"{'$ref':'#/d','maximum':1,'d':{'maximum':2}}", "1", "2"},
        /* References. */
        {"{'$id':'http://h/a/b','$ref':'../c#x','$defs':{'c':{'$id':'/"
         "c','$defs':{'x':{'$anchor':'x','const':1}}}}}",
         "1", "2"},
        {"{'$ref':'l','$defs':{'i':{'$dynamicAnchor':'i','const':1},"
         "'l':{'$id':'l','items':{'$dynamicRef':'#i'},'$defs':{'i':{'$dynamicAnchor':'i'}}}}}",
         "[1]", "[2]"},
    };
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        check("JSON", cases[i][0], cases[i][1], NULL);
        check("JSON", cases[i][0], cases[i][2], "!the ");
    }
    check("JSON", "{'not':{'pattern':'('}}", "''", "!cannot be used");
    check("JSON", "{'not':{'minimum':0}}", "1e-9999999999", "!too many digits");
    check("JSON", "{'not':{'$ref':'#absent'}}", "1", "!not found");
    check("JSON", "{'not':{'$ref':'#'}}", "1", "!too deeply");
}

static void test_text_after_a_zero_is_not_ignored(UNUSED void **state)
{
    check("AVRO", "{'type':'enum','name':'E','symbols':['A']}", "'A\\u0000B'", "!a symbol");
    check("AVRO", "'bytes'", "'0x01\\u000002'", "!bytes such as");
    check("AVRO", LOGICAL("int", "date"), "'1970-01-01\\u0000'", "!expected");
    check("PROTOBUF", PROTO3("bytes a = 1;"), "{'a':'AQID\\u0000AQID'}", "!base64");
}

static void test_zero_byte_after_a_number(UNUSED void **state)
{
    assert_false(json_input_check((struct wire_bytes){(const uint8_t *)"[1\0]", 4}, NULL));
}

static void test_reference_to_own_id(UNUSED void **state)
{
    check("JSON", "{'$id':'urn:a','$ref':'urn:a#/d','d':{'const':1}}", "2", "!violates");
}

/* Each schema doubles the work at each level of the value, and makes every step expensive. */
static void test_expensive_schemas(UNUSED void **state)
{
    const char *value = "[[[[[[[[[[[[[[[[[[[[[[[[[[[[[['a']]]]]]]]]]]]]]]]]]]]]]]]]]]]]]";
    check("JSON", "{'pattern':'(a?){200}','items':{'allOf':[{'$ref':'#'},{'$ref':'#'}]}}", value,
          "!too complex");
    check("JSON", "{'not':{'pattern':'(a+)+$'}}",
          "'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab'", "!cannot validate");
    LOCAL_BYTES(nested);
    for (int i = 0; i <= 60; i++) {
        bytes_printf(&nested, "%s", i < 30 ? "{'f':" : i == 30 ? "1" : "}");
    }
    check("AVRO",
          RECORD("['R','R',{'type':'fixed','name':'D','size':2000000000,"
                 "'logicalType':'decimal','precision':1}]"),
          (char *)nested.data, "!too complex");
}

/* Comparing each key with each field would exceed the encoder's limit on processor time. */
static void test_avro_record_with_many_fields(UNUSED void **state)
{
    LOCAL_BYTES(schema);
    LOCAL_BYTES(value);
    bytes_printf(&schema, "{'type':'record','name':'R','fields':[");
    for (int i = 0; i < 40000; i++) {
        bytes_printf(&schema, "%s{'name':'f%d','type':'int'}", i > 0 ? "," : "", i);
        bytes_printf(&value, "%s'f%d':1", i > 0 ? "," : "{", i);
    }
    bytes_printf(&schema, "]}");
    bytes_printf(&value, "}");
    check("AVRO", (const char *)schema.data, (const char *)value.data, NULL);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_avro),
        cmocka_unit_test(test_avro_unions),
        cmocka_unit_test(test_avro_logical_values),
        cmocka_unit_test(test_times_with_an_offset),
        cmocka_unit_test(test_protobuf),
        cmocka_unit_test(test_json_schema),
        cmocka_unit_test(test_text_after_a_zero_is_not_ignored),
        cmocka_unit_test(test_zero_byte_after_a_number),
        cmocka_unit_test(test_reference_to_own_id),
        SLOW_TEST(cmocka_unit_test(test_avro_record_with_many_fields)),
        SLOW_TEST(cmocka_unit_test(test_expensive_schemas))};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
