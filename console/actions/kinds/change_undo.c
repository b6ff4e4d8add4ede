/* `change undo` and `change resume`, which become an action of the journal entry's kind. */
#include <string.h>

#include "console/actions/engine/action_ops.h"
#include "console/actions/journal/journal.h"

static enum err load_entry(struct action_spec *spec, const char *const args[], int count, bool undo,
                           struct err_text *text)
{
    struct journal_entry *entry = NULL;
    (void)count;
    const char *id =
        undo ? args[0] : journal_resolve_unfinished(spec->journal, args[0], TEXT_BUFFER);
    enum err e = journal_load(spec->journal, id, &entry, text);
    /* Repeating the command must neither apply the change again nor undo an older one unasked. */
    if (e == ERR_NONE && undo && strcmp(id, "last") == 0 && entry->undoes[0] != '\0') {
        err_set(text,
                "the last change is itself an undo; to choose an earlier one, see: barnabas change "
                "list; to reverse the undo, run: barnabas change undo %s",
                entry->id);
        journal_entry_free(entry);
        return ERR_UNSUPPORTED;
    }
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
