#include "console/app/change_commands.h"

#include "console/app/run_action.h"

int change_commands_list(const struct options *o)
{
    struct journal *journal = journal_new();
    journal_print(journal, o->format == FORMAT_JSON, stdout);
    journal_free(journal);
    return fflush(stdout) == 0 ? RUN_ACTION_DONE : RUN_ACTION_UNKNOWN;
}

int change_commands_forget(const struct options *o)
{
    struct err_text text;
    struct journal *journal = journal_new();
    enum err e = journal_forget(journal, o->words[0], &text);
    journal_free(journal);
    return e == ERR_NONE ? RUN_ACTION_DONE : run_action_fail(o, RUN_ACTION_FAILED, text.text);
}
