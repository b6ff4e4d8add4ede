#include "tests/unit/console/command_fixture.h"

#include <stdio.h>
#include <string.h>

#include "console/core/app/command_table.h"

enum err parse_command(struct action_spec *spec, const char *line, int64_t now_ms,
                       struct err_text *why)
{
    char copy[1000];
    const char *words[COMMANDS_MAX_WORDS];
    char *rest = NULL;
    int count = 0;
    struct command_call call;
    snprintf(copy, sizeof copy, "%s", line);
    for (char *w = strtok_r(copy, " ", &rest); w != NULL; w = strtok_r(NULL, " ", &rest)) {
        words[count++] = w;
    }
    if (!command_resolve(command_table(), words, count, &call) || call.command->action == NULL ||
        !command_check_count(call.command, call.count, why)) {
        return ERR_INVALID;
    }
    return action_parse(spec, call.command->action, call.words, call.count, now_ms, NULL, why);
}
