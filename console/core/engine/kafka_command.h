/* Formats the command of Apache Kafka's tools that is equivalent to an action. The command is never
 * shortened, and can be pasted into bash. */
#pragma once

#include "console/core/engine/action.h"

#define KAFKA_COMMAND_NONE "(none)"

/* Returns the command for the action's plan. The caller releases it with mem_free(). */
char *action_kafka_command(const struct action *a);
/* Returns the plan, or else the state before it, as the file that Kafka's tool would read. Returns
 * NULL if there is no such format. The caller releases it with mem_free(). */
char *action_kafka_file(const struct action *a, bool rollback);

/* Appends `tool`, such as "kafka-topics.sh", with --bootstrap-server and --command-config. If `out`
 * already holds a command, the two are joined by "&&". */
void kafka_command_begin(struct bytes *out, const struct action *a, const char *tool);
/* Appends " OPTION VALUE", quoting the value for the shell if necessary. An empty `option` appends
 * only the value. */
void kafka_command_option(struct bytes *out, const char *option, const char *value);
/* Appends " OPTION <(echo CONTENTS)", for a tool that reads its input from a file. */
void kafka_command_file(struct bytes *out, const char *option, const char *contents);
/* Appends the commands for the plan's reassignments and elections. This is the default. */
void kafka_command_partitions(const struct action *a, struct bytes *out);
