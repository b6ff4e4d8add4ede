#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/text/shared_options.h"
#include "console/core/ui/row_actions.h"
#include "console/features/mirror/commands.h"
#include "console/features/mirror/facts.h"
#include "console/features/mirror/kinds.h"
#include "console/features/mirror/screens.h"
#include "console/features/topics/topics.h"

#define OPTION_SOURCE_CONFIG                                                                       \
    "source-config", 0, "FILE", "Kafka client properties for the source, such as its login",       \
        .position = 1090
#define OPTION_EXCLUDE                                                                             \
    "exclude", 0, "TOPIC,...", "leave these topics out; each may be a pattern", .position = 1100

static const struct parameter run_parameters[] = {
    {OPTION_SOURCE, STORED_IN(struct mirror_command_options, source)},
    {OPTION_SOURCE_CONFIG, STORED_IN(struct mirror_command_options, source_config)},
    {OPTION_EXCLUDE, STORED_IN(struct mirror_command_options, excluded)},
    {OPTION_REPLICATION_FACTOR, STORED_IN(struct mirror_command_options, replicas)},
    {OPTION_CONFIG, STORED_IN(struct mirror_command_options, configs)},
    {.name = nullptr},
};

static const struct parameter promote_parameters[] = {
    {OPTION_SOURCE, STORED_IN(struct mirror_command_options, source)},
    {OPTION_SOURCE_CONFIG, STORED_IN(struct mirror_command_options, source_config)},
    {OPTION_EXCLUDE, STORED_IN(struct mirror_command_options, excluded)},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"mirror list", "[PATTERN]", "list the mirror topics, with their source, state and lag",
     .view = &view_topics, .section = &section_mirrors},
    {"mirror run", "[TOPIC]...",
     "copy topics from any Kafka cluster to this one, with their offsets, settings and groups' "
     "offsets, and follow them until it is stopped. TOPIC may be a pattern; the default is all",
     .run = mirror_run_run, .parameters = run_parameters, .prepare = mirror_command_prepare,
     .access = COMMAND_WRITES, .options = "throttle dry-run confirm",
     .example = "--source old-kafka:9092 'shop.*'"},
    {"mirror promote", "TOPIC...",
     "switch to this cluster as planned: check that the source is no longer used, copy its last "
     "records and offsets, and make the mirror topics writable",
     .run = mirror_promote_run, .parameters = promote_parameters, .prepare = mirror_command_prepare,
     .access = COMMAND_WRITES, .options = "dry-run confirm",
     .confirm = "TOPIC, or cluster for several",
     .example = "--source old-kafka:9092 'shop.*' --dry-run"},
    {"mirror failover", "TOPIC...",
     "make mirror topics writable at once, without their source, and print the offsets from which "
     "records may be missing. TOPIC may be a pattern such as '*'",
     .action = &action_mirror_failover, .confirm = "TOPIC, or cluster for several",
     .example = "'*' --dry-run"},
    {.name = nullptr},
};

/* A failover must not depend on the summary, whose coordinator may be down. */
static const char *require_mirror(const struct object *o)
{
    const struct model *m = o->view->model;
    const struct model_topic *t = model_find_topic(m, o->name);
    bool is_known = t != NULL && mirrors_are_current(m) && mirrors_summary(m)->omitted_count <= 0;
    return is_known && mirror_of(t) == NULL ? "not a mirror topic" : NULL;
}

static const struct row_action menu[] = {
    {KINDS(&object_topic), "fail over: make the mirror writable", "mirror failover {id}",
     .needs_barnabas = true, .find_obstacle = require_mirror, .position = 360},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"mirror list",
     "An array with one object for each mirror topic. The exit status is 3 if no broker has "
     "reported their states.",
     .section = &section_mirrors},
    {},
};

const struct feature feature_mirror = {
    .nouns = NOUNS({"mirror", "copies of other clusters", .position = 150}),
    .commands = commands,
    .actions = ACTIONS(&action_mirror_failover, &action_mirror_promote),
    .facts = &mirror_facts,
    .polling = &mirror_polling,
    .conditions = mirror_conditions,
    .menu = menu,
    .extensions = VIEW_EXTENSIONS(&mirror_in_topics, &mirror_in_partitions),
    .json_sections = json_sections,
};
