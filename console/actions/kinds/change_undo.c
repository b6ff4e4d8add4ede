/* `change undo` and `change resume`, which become an action of the journal entry's kind. */
#include "console/actions/engine/action_ops.h"
#include "console/actions/journal/journal.h"

static enum err load_entry(struct action_spec *spec, const char *const args[], int count, bool undo,
                           struct err_text *text)
{
    struct journal_entry *entry = NULL;
    (void)count;
    enum err e = journal_load(spec->journal, args[0], &entry, text);
    if (e == ERR_NONE && (e = action_spec_replay(spec, entry, undo, text)) != ERR_NONE) {
        journal_entry_free(entry);
    }
    return e;
}

static enum err parse_undo(struct action_spec *spec, const char *const args[], int count,
                           struct err_text *text)
{
    return load_entry(spec, args, count, true, text);
}

static enum err parse_resume(struct action_spec *spec, const char *const args[], int count,
                             struct err_text *text)
{
    return load_entry(spec, args, count, false, text);
}

const struct action_ops action_undo = {.parse = parse_undo};
const struct action_ops action_resume = {.parse = parse_resume};
