/* `change undo` and `change continue`, which become an action of the change entry's kind. */

#include "console/core/change_journal/change_journal.h"
#include "console/core/change_journal/cluster_changes.h"
#include "console/core/engine/action_ops.h"
#include "console/features/changes/kinds.h"

static enum err load_entry(struct action_spec *spec, const char *word, struct err_text *text)
{
    bool undo = spec->ops == &action_undo;
    const struct cluster_changes *cluster = change_journal_cluster(spec->journal);
    struct change_entry *entry = NULL;
    const char *id =
        undo ? word : change_journal_resolve_unfinished(spec->journal, word, TEXT_BUFFER);
    enum err e = change_journal_load(spec->journal, id, &entry, text);
    bool undoes_last = undo && strcmp(id, "last") == 0;
    /* Repeating the command must neither apply the change again nor undo an older one unasked. */
    if (e == ERR_NONE && undoes_last && entry->undoes[0] != '\0') {
        e = ERR_FAIL(
            text, ERR_UNSUPPORTED,
            "the last change is itself an undo; to reverse it, run: barnabas change undo %s",
            entry->id);
    } else if (e == ERR_NONE && str_equal(word, "last") && cluster->error.text[0] != '\0') {
        change_entry_free(entry);
        return ERR_FAIL(text, ERR_UNREACHABLE,
                        "nothing was sent: your last change may be from another machine, and the "
                        "cluster cannot be asked: %.300s",
                        cluster->error.text);
    } else if (e == ERR_NONE) {
        e = action_spec_replay(spec, entry, undo, text);
    }
    if (e != ERR_NONE) {
        change_entry_free(entry);
    }
    if (e != ERR_NONE && e != ERR_NOT_FOUND && undoes_last) {
        text_add(text->text,
                 "; to undo an earlier change, give its id from `barnabas change list`");
    }
    return e;
}

const struct action_ops action_undo = {.arguments = {load_entry}};
const struct action_ops action_resume = {.arguments = {load_entry}};
