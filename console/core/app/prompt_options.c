#include "console/core/app/prompt_options.h"

#include "console/core/ui/commands.h"

bool prompt_options_parse(struct ui *ui, const struct command_call *call, struct arena *arena,
                          struct options *out)
{
    struct err_text why;
    bool is_valid = options_parse_prompt(call, arena, out, &why) == ERR_NONE;
    if (!is_valid) {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
    }
    return is_valid;
}

void prompt_options_run_action(struct ui *ui, const struct command_call *call)
{
    LOCAL_ARENA(arena);
    struct options o;
    bool has_option = ARRAY_ANY(word, call->words, call->count, command_word_is_option(*word));
    if (!has_option) { /* The selected row may supply an argument. */
        action_dialog_run_command(ui, call->command,
                                  (struct action_arguments){call->words, .count = call->count});
    } else if (prompt_options_parse(ui, call, &arena, &o)) {
        action_dialog_run_command(ui, o.command,
                                  (struct action_arguments){o.words, o.word_count, o.own, o.copy});
    }
}
