#include "console/core/app/commands.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/commands.h"
#include "console/core/views/view.h"
#include "console/features/records/commands.h"
#include "console/features/records/commands/record_options.h"

static const struct command commands[] = {
    {"topic describe --schema", "TOPIC[-PARTITION] [OFFSET]",
     "show the schemas of a record's key and value; by default, of the newest record",
     .run = topic_schema_run, .shared_parameters = record_options_parameters,
     .options = RECORD_PROTO_OPTIONS, .example = "orders-0 1042", .position = 70},
    {"topic consume", "TOPIC[-PARTITION]...",
     "print or search the records of topics, or of a pattern such as 'orders.*'; exits with 1 if "
     "part of the range was not read",
     .run = topic_consume_run, .shared_parameters = record_options_parameters,
     .prompt = prompt_options_consume,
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
     .prompt = record_commands_tail, .prompt_view = &view_messages, .prepare = topic_tail_prepare,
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
     .prompt = record_commands_produce, .prompt_view = &view_message, .access = COMMAND_WRITES},
    {"republish", "[TOPIC[-PARTITION]]", "preview and produce a copy of the selected record",
     .prompt = record_commands_republish, .access = COMMAND_WRITES},
    {"confirm", "CLUSTER", "produce the previewed record to a protected cluster",
     .prompt = record_commands_confirm},
    {"from", "FROM", "show messages starting at this offset or time",
     .prompt = record_commands_seek},
    {"columns", "[COLUMN]...",
     "choose the columns of records, such as offset,value.total,headers.trace-id",
     .prompt = record_commands_choose_columns},
    {"open --schema", "", "show the schemas of a record in :messages",
     .prompt = record_commands_show_schema, .prompt_view = &view_message, .position = 120},
    {.name = nullptr},
};

static const struct command_alias aliases[] = {
    {"messages", "topic tail", .position = 120},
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

static const struct feature_grammar grammar = {
    .commands = commands, .aliases = aliases, .options = options};

const struct feature feature_records = {
    .name = "records",
    .grammar = &grammar,
};
