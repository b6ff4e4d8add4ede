/* Turns a journal entry into the action that undoes or resumes it. */
#include <string.h>

#include "console/actions/engine/action_ops.h"

/* An undo of partition changes skips this check, because it is computed from the metadata. */
static bool changed_nothing(const struct journal_entry *entry)
{
    return (entry->phases & (1u << ACTION_PHASE_RESOURCE | 1u << ACTION_PHASE_OFFSETS)) != 0 &&
           strcmp(entry->status, JOURNAL_CHANGED_NOTHING) == 0;
}

enum err action_spec_replay(struct action_spec *spec, struct journal_entry *entry, bool undo,
                            struct err_text *text)
{
    const struct action_ops *ops = action_kind_named(entry->kind);
    if (undo && (!entry->reversible || ops == NULL || ops->undo == NULL)) {
        err_set(text, "action %s (%s) cannot be undone", entry->id, entry->title);
    } else if (undo && entry->undone_by[0] != '\0') {
        err_set(text, "action %s was already undone by %s", entry->id, entry->undone_by);
    } else if (undo && changed_nothing(entry)) {
        err_set(text, "action %s (%s) changed nothing, so there is nothing to undo", entry->id,
                entry->title);
    } else if (!undo && (ops == NULL || ops->resume == NULL)) {
        err_set(text,
                "action %s was a single request and cannot be resumed; check its result and rerun "
                "it if needed",
                entry->id);
    } else {
        action_spec_init(spec, ops);
        snprintf(spec->topic, sizeof spec->topic, "%s", entry->topic);
        snprintf(spec->group, sizeof spec->group, "%s", entry->group);
        spec->broker = entry->broker;
        spec->entry = entry;
        spec->undo = undo;
        enum err e = (undo ? ops->undo : ops->resume)(spec, text);
        if (e != ERR_NONE) {
            spec->entry = NULL;
            action_spec_free(spec);
        }
        return e;
    }
    return ERR_UNSUPPORTED;
}
