#include "console/core/app/commands.h"
#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/records/commands.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/records/screens.h"
#include "console/features/records/screens/messages.h"
#include "console/features/records/screens/record_commands.h"
#include "console/features/records/screens/record_editor.h"
#include "console/features/records/screens/record_session.h"

static const struct command commands[] = {
    {"topic describe --schema", "TOPIC[-PARTITION] [OFFSET]",
     "show the schemas of a record's key and value; by default, of the newest record",
     .run = topic_schema_run, .shared_parameters = record_options_parameters,
     .options = RECORD_PROTO_OPTIONS, .example = "orders-0 1042", .position = 70},
    {"topic consume", "TOPIC[-PARTITION]...",
     "print or search the records of topics, or of a pattern such as 'orders.*'; exits with 1 if "
     "part of the range was not read",
     .run = topic_consume_run, .shared_parameters = record_options_parameters,
     .prompt = record_commands_consume,
     .options =
         "from to partition key value header text jq columns follow limit committed uncommitted "
         "idle-timeout as-group confirm auto-create key-separator no-decode " RECORD_PROTO_OPTIONS,
     .formats = "csv raw", .example = "orders --from 2h --key 1042",
     .common = "print, follow or search records"},
    {"topic produce", "TOPIC[-PARTITION] [VALUE]...",
     "produce one record per argument, or else per line of standard input",
     .run = topic_produce_run, .shared_parameters = record_options_parameters,
     .prompt = record_commands_produce, .access = COMMAND_WRITES,
     .options = "partition key value header key-separator tombstone input-format keep-partitions "
                "partitioner new-timestamps dry-run confirm key-schema value-schema allow-expiry "
                "auto-create no-validate " RECORD_PROTO_OPTIONS,
     .example = "orders --key 1042 paid"},
    {"topic tail", "TOPIC[-PARTITION] [FROM]",
     "show the latest records and transaction markers. FROM is earliest, latest, an offset, -N for "
     "the last N records alone, or a time such as 14:30 or 2h (ago)",
     .run = topic_consume_run, .shared_parameters = record_options_parameters,
     .prompt = record_commands_tail, .prompt_view = &view_messages,
     .options = "jq columns uncommitted " RECORD_PROTO_OPTIONS, .formats = "csv",
     .example = "orders-0 -5", .position = 150},
    {"topic copy", "TOPIC[-PARTITION] DESTINATION",
     "copy committed records, such as those of a dead-letter topic, into the topic DESTINATION, "
     "with their keys, headers and timestamps",
     .run = topic_copy_run, .shared_parameters = record_options_parameters,
     .prompt = copy_advice_show, .prepare = topic_copy_prepare, .access = COMMAND_WRITES,
     .options = "from to partition key value header text jq limit to-context no-validate "
                "keep-partitions partitioner new-timestamps allow-expiry rate continue dry-run "
                "confirm " RECORD_PROTO_OPTIONS,
     .example = "orders.dlq orders --from 2h --rate 500 --dry-run"},

    {"search", "TEXT|key=|value=|header=|from=|to=|partition=|jq=...",
     "search the whole topic for records that meet every condition",
     .prompt = record_commands_search, .position = 30},
    {"produce", "TOPIC[-PARTITION] [key=K] [header=H=V]... VALUE",
     "preview and produce a record; the rest of the line is its value",
     .prompt = record_commands_produce, .prompt_view = &view_draft, .access = COMMAND_WRITES},
    {"republish", "[TOPIC[-PARTITION]]", "preview and produce a copy of the selected record",
     .prompt = record_commands_republish, .access = COMMAND_WRITES},
    {"confirm", "CLUSTER", "produce the previewed record to a protected cluster",
     .prompt = record_keys_confirm},
    {"from", "FROM", "show messages starting at this offset or time",
     .prompt = record_commands_seek},
    {"columns", "[COLUMN]...",
     "choose the columns of records, such as offset,value.total,headers.trace-id",
     .prompt = record_commands_choose_columns},
    {"open --schema", "", "show the schemas of a record in :messages",
     .prompt = record_commands_show_schema, .prompt_view = &view_message, .position = 120},
    {.name = nullptr},
};

static const struct parameter options[] = {
    {"proto-file", 0, "FILE[,...]", .setting = "protobuf.files", .in_console = true,
     .position = 90},
    {"proto-path", 0, "DIR[,...]", .setting = "protobuf.import.paths", .in_console = true},
    {"key-message", 0, "NAME|TOPIC=NAME[,...]", .setting = "protobuf.key.message",
     .in_console = true},
    {"value-message", 0, "NAME|TOPIC=NAME[,...]", .setting = "protobuf.value.message",
     .in_console = true},
    {.name = nullptr},
};

/* Ends with the destination, so that Ctrl+U erases it. */
static const char *format_republish(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "republish %s", object_spell(arena, o));
}

static const char *require_waiting_group(const struct object *o)
{
    return messages_find_group(o->view) == NULL ? "open it from a consumer group's page"
                                                : record_commands_find_obstacle(o);
}

static const char *format_skip_record(struct arena *arena, const struct object *o)
{
    const struct message *m = o->row->item;
    return arena_printf(arena, "group skip %s %s:%d %" PRId64,
                        command_quote(arena, messages_find_group(o->view)->group),
                        command_quote(arena, o->name), (int)m->partition, m->offset);
}

static bool is_live(const struct view *v)
{
    return !v->model->is_recorded;
}

static const struct row_action menu[] = {
    {KINDS(&object_record), "republish", "republish {id} ", .format = format_republish,
     .find_obstacle = record_commands_find_obstacle, .position = 140},
    {KINDS(&object_record), "edit as a new record", .input = INPUT_EDIT,
     .find_obstacle = record_commands_find_obstacle, .run = record_editor_edit_copy},
    {KINDS(&object_record), "skip it for the group", "group skip {id}", INPUT_DELETE,
     .format = format_skip_record, .find_obstacle = require_waiting_group, .hint = "skip"},
    {KINDS(&object_record), "show the record's schemas", "open --schema",
     .find_obstacle = record_commands_find_obstacle},
    {KINDS(&object_record_list), "seek to an offset or time", "from ", .input = INPUT_OFFSET,
     .hint = "seek"},
    {KINDS(&object_record_list), "show fields and headers as columns", "columns ",
     INPUT_SWAP_COLUMNS, .format = record_commands_format_columns},
    {KINDS(&object_record_list), "cancel the search", .input = INPUT_CANCEL,
     .run = record_commands_cancel, .hint = "stop"},
    {KINDS(&object_record_list), "copy the records to another topic", .line = "topic copy {name} "},
    {KINDS(&object_record, &object_draft_record), "switch between text, JSON and hex",
     .input = INPUT_FORMAT, .takes_marks = true, .run = record_commands_switch_format},
    {KINDS(&object_topic, &object_partition), "tail the records", "topic tail {id}",
     .input = INPUT_TAIL},
    {KINDS(&object_record_list), "tail the whole topic", "topic tail {name}", .input = INPUT_TAIL},
    {KINDS(&object_topic, &object_partition, &object_record_list), "produce a record",
     "produce {id} ", .input = INPUT_PRODUCE, .run = record_editor_edit_new},
    {KINDS(&object_topic, &object_partition, &object_record_list), "search the records",
     .line = "search "},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"topic tail and topic consume",
     .text =
         "`topic tail TOPIC[-PARTITION] [earliest|latest|OFFSET|-N|TIME]` prints an array of all "
         "records from that position; the default is the last 100 records. `topic consume` prints "
         "the same objects one per line, without markers. Both exit with 1, and list the gaps on "
         "standard error, if part of the range was not read.\n\n"
         "| Field | Meaning |\n"
         "|---|---|\n"
         "| `partition`, `offset`, `timestamp_ms`, `compression` | The record's position and "
         "timestamp, and its batch's codec |\n"
         "| `topic` | Present if several topics or a pattern were given; `topic produce` ignores "
         "it |\n"
         "| `transaction` | `committed`, `aborted`, `uncommitted`, or `null` outside a transaction "
         "|\n"
         "| `key`, `value` | Text. For binary data the field is `null`, and `key_hex` or "
         "`value_hex` holds the bytes |\n"
         "| `key_decoded`, `value_decoded` | Present and `true` if the text was decoded with a "
         "schema, which `--no-decode` prevents |\n"
         "| `key_schema_id`, `value_schema_id` | Present if the text is JSON that was decoded and "
         "the record names its schema; for a GUID, `key_schema_guid` or `value_schema_guid` |\n"
         "| `key_approximate`, `value_approximate` | Present and `true` if encoding the text would "
         "give another value. The record's JSON has a bare `NaN` or `Infinity`, or its Protobuf "
         "has a string that is not UTF-8, a `Decimal` with a precision, a `Value` that is empty or "
         "not finite, or undeclared fields in a map entry or a well-known type. |\n"
         "| `key_original_hex`, `value_original_hex` | Present if the text is approximate: the "
         "record's bytes, which `topic produce` writes instead. It refuses an edited text, or "
         "another schema, unless `key_approximate` or `value_approximate` is removed |\n"
         "| `key_type`, `value_type` | Present if the decoded data has a named type: the full name "
         "of an Avro record or of the branch of a top-level union, a Protobuf message, or the "
         "`title` of a JSON Schema |\n"
         "| `key_prefix_hex`, `value_prefix_hex` | Present if the text was decoded: the bytes "
         "before the data, with which `topic produce` encodes it again. In its input, `key_schema` "
         "and `value_schema` override them, like the options |\n"
         "| `value_bytes` | Size of the value |\n"
         "| `headers` | An array of `{key, value}` |\n"
         "| `marker` | A description, if the entry is a transaction marker |\n\n"
         "`--jq` gets [an object with other fields](records.md#the-input-of-jq)."},
    {"topic describe --schema",
     .text = "`topic describe --schema` prints `partition`, `offset`, `key` and `value`. The last "
             "two are `null` without a schema, or else have `id`, `guid`, `type` (`AVRO`, `JSON` "
             "or `PROTOBUF`), `message`, `schema` (text), `references` (an array of `{name, "
             "schema}`), `rules` (an array of texts) and `error`."},
    {"topic produce",
     .text = "`topic produce` prints `produced` (acknowledged records), `unknown` (records that "
             "may have been written), `input_completed` (records before the first unacknowledged "
             "one), the last record's `partition` and `offset`, and `error`."},
    {"topic copy",
     .text =
         "`topic copy` prints the numbers of records `selected`, `copied`, `unknown`, `aborted` "
         "(omitted) and `expired` (older than the destination's retention, and copied because of "
         "`--allow-expiry`), the `state_file` for `--continue` if records remain, and `error`."},
    {},
};

const struct feature feature_records = {
    .commands = commands,
    .aliases = ALIASES({"messages", "topic tail", .position = 120}),
    .options = options,
    .views = VIEWS(&view_messages, &view_message),
    .subtabs = SUBTABS({"Topics", 30, "Records", &view_messages, .is_available = is_live}),
    .menu = menu,
    .task = &record_session_task,
    .json_sections = json_sections,
};
