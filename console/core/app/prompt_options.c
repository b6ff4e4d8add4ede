#include "console/core/app/commands.h"
#include "console/core/app/options.h"
#include "console/core/ui/commands.h"

void prompt_options_run_action(struct ui *ui, const struct command_call *call)
{
    LOCAL_ARENA(arena);
    struct options o;
    struct err_text why;
    if (options_parse_prompt(call, &arena, &o, &why) == ERR_NONE) {
        action_dialog_run_command(ui, o.command,
                                  (struct action_arguments){o.words, o.word_count, o.own, o.copy});
    } else {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
    }
}
