/* `cluster end-outage` without a node to start: removes the mark of a run whose console has died,
 * and gives the broker its leaders back if that run has moved them away. */
#include "console/core/app/action_runner.h"
#include "console/core/app/action_steps.h"
#include "console/core/change_journal/change_journal.h"
#include "console/features/brokers/brokers.h"
#include "console/features/restart/abandoned_outage.h"
#include "console/features/restart/commands.h"
#include "console/features/restart/restart_entry.h"

static bool remove_mark(const struct options *o, const struct model *m,
                        const struct planned_outage *mark, char why[TEXT_MAX])
{
    struct err_text text;
    struct unplanned_change change = {
        "end-outage",
        TEXT_FORMAT("End the %s of node %d", planned_outage_purpose(mark), (int)mark->node),
        "start another restart or retirement instead", text_or(m->cluster_id, ""),
        .bootstrap = o->target.bootstrap};
    struct change_journal *journal = change_journal_begin_direct(&change, &text);
    if (journal == NULL) {
        text_add(why, "%s", text.text);
        return false;
    }
    bool is_removed = abandoned_outage_remove(&o->target, o->timeout_ms, m, mark, why);
    change_journal_end_direct(journal, is_removed ? ACTION_DONE : ACTION_UNKNOWN,
                              is_removed ? "the mark is removed" : why);
    if (is_removed) {
        journal = change_journal_new();
        change_journal_connect(journal, &o->target, o->timeout_ms);
        restart_entry_close_abandoned(journal, mark, "ended early");
        change_journal_free(journal);
    }
    return is_removed;
}

int end_outage_run(const struct options *o, const struct model *m,
                   const struct planned_outage *mark)
{
    struct err_text text;
    char message[TEXT_MAX] = "";
    int id = (int)mark->node;
    bool is_evacuated =
        !mark->is_retirement && !mark->keeps_evacuation && model_find_broker(m, mark->node) != NULL;
    bool returns_leaders = is_evacuated && model_broker_is_alive(m, mark->node);
    fprintf(action_steps_output(o), "End the %s: %s.\n", planned_outage_purpose(mark),
            TEXT_SAFE(planned_outage_text(m, mark, TEXT_BUFFER)));
    if (!action_steps_are_permitted(o, text_or(m->cluster_id, ""), NULL, &text)) {
        return action_steps_finish(o, RUN_ACTION_FAILED, text.text);
    }
    if (o->dry_run) {
        return action_steps_finish(o, RUN_ACTION_DONE, "Dry run: nothing was changed.");
    }
    if (!remove_mark(o, m, mark, message)) {
        return action_steps_finish(o, RUN_ACTION_FAILED, message);
    }
    text_add(message, "Node %d is no longer marked.", id);
    struct action_step step = {.action = &action_restore, .words = {TEXT_FORMAT("%d", id)}};
    int status = returns_leaders ? action_steps_run(o, &step) : RUN_ACTION_DONE;
    if (is_evacuated && (!returns_leaders || status != RUN_ACTION_DONE)) {
        text_add(message,
                 " It is still evacuated; when it is up and in sync, run `barnabas broker "
                 "return-leaders %d`.",
                 id);
    }
    if (mark->next_nodes[0] != '\0') {
        text_add(message, " Not restarted: %.200s.", mark->next_nodes);
    }
    return action_steps_finish(o, status, message);
}
