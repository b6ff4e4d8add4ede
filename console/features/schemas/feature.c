#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/row_actions.h"
#include "console/features/schemas/kinds.h"
#include "console/features/schemas/registry.h"
#include "console/features/schemas/registry_session.h"
#include "console/features/schemas/screens.h"

#define SCHEMA_SYNOPSIS "SUBJECT FILE [avro|json|protobuf] [NAME=SUBJECT:VERSION]..."

static const struct command commands[] = {
    {"schema list", "[TOPIC]", "list the registry's subjects, or those named after a topic",
     .view = &view_subjects, .run = registry_session_run, .example = "orders"},
    {"schema describe", "SUBJECT", "list a subject's versions and references",
     .view = &view_versions, .run = registry_session_run, .example = "orders-value"},
    {"schema describe --text", "SUBJECT [VERSION]", "print a schema, by default the latest",
     .view = &view_schema, .formats = "raw", .run = registry_session_run,
     .example = "orders-value 2"},
    {"schema describe --diff", "SUBJECT [OLD [NEW]]",
     "compare two versions, by default the last two", .view = &view_schema_diff,
     .run = registry_session_run, .example = "orders-value 1 3"},
    {"schema create", SCHEMA_SYNOPSIS, "register a schema as the subject's next version",
     .action = &action_schema_register, .example = "orders-value order.proto money.proto=money:1"},
    {"schema check", SCHEMA_SYNOPSIS,
     "test a schema, with its references; exits with 0 (compatible), 1 (not) or 3 (unknown)",
     .view = &view_schema_check, .run = registry_session_run, .example = "orders-value order.avsc"},
    {"schema alter", "SUBJECT LEVEL",
     "set a subject's compatibility level, such as BACKWARD or FULL_TRANSITIVE; global removes it",
     .action = &action_schema_level, .example = "orders-value FULL"},
    {.name = nullptr},
};

static const struct parameter options[] = {
    {"schema-registry", 0, "URL", .setting = "schema.registry.url", .is_general = true,
     .position = 70},
    {.name = nullptr},
};

static const struct row_action menu[] = {
    {KINDS(&object_topic, &object_partition), "list the topic's schemas",
     .line = "schema list {name}", .position = 410},

    {KINDS(&object_cluster), "list all schemas", .line = "schema list", .position = 1060},

    {KINDS(&object_subject), "register a schema", "schema create ", .input = INPUT_CREATE,
     .position = 1240},
    {KINDS(&object_subject), "check a new schema", .line = "schema check {id} "},
    {KINDS(&object_subject), "set the compatibility level", "schema alter {id} ",
     .input = INPUT_EDIT},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"schema list", "An array of subjects, by name.", .view = &view_subjects},
    {"schema describe",
     "An array of versions, newest first. For `schema describe --text`, it has one element.",
     .fields = &registry_version_fields},
    {"schema describe --diff", "An array of the changed lines, with three lines of context.",
     .fields = &registry_diff_fields},
    {"schema check", "An array with one element.", .fields = &registry_check_fields},
    {},
};

const struct feature feature_schemas = {
    .nouns = NOUNS({"schema", "the schema registry", .position = 110}),
    .commands = commands,
    .aliases = ALIASES({"schemas", "schema list", .position = 220}),
    .options = options,
    .actions = ACTIONS(&action_schema_level, &action_schema_register),
    .views = VIEWS(&view_subjects, &view_schema),
    .menu = menu,
    .task = &registry_session_task,
    .json_sections = json_sections,
};
