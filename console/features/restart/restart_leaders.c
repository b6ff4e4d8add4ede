#include "console/features/restart/restart_leaders.h"

#include "console/base/clock.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/command_table.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/action_ops.h"
#include "console/features/brokers/brokers.h"

/* An action sends nothing if the cluster changes while its plan is checked, as a busy one may. */
enum { MAX_ATTEMPTS = 5, MIN_TIMEOUT_MS = 30000 };

struct move {
    const struct action_ops *action;
    const char *argument;
    const char *goal;
    /* Waits until the next attempt can succeed. */
    bool (*wait)(struct restart_run *run, struct restart_node *node);
    int changed;  /* Out: partitions, in all attempts. */
    int skipped;  /* Out: partitions that the last plan could not change. */
    int left_out; /* Out: partitions that the last undo could not restore. */
};

enum attempt { ATTEMPT_DONE, ATTEMPT_FAILED, ATTEMPT_FINAL };

static enum attempt attempt_move(struct restart_run *run, const struct options *o,
                                 struct move *move, char why[TEXT_MAX])
{
    struct options patient = *o;
    struct action_spec spec = {0};
    struct err_text text;
    patient.timeout_ms = MAX(o->timeout_ms, MIN_TIMEOUT_MS);
    if (action_parse(&spec, move->action, &move->argument, 1, clock_ms(), run->journal, &text) !=
        ERR_NONE) {
        text_add(why, "%s", text.text);
        return ATTEMPT_FINAL;
    }
    struct action_run step = {.options = &patient,
                              .journal = run->journal,
                              .confirmed = true,
                              .on_poll = outage_hold_renew,
                              .ctx = run->hold};
    int status = action_runner_run(&step, &spec);
    const struct action *a = &step.action;
    bool has_outcome = a->state == ACTION_OUTCOME;
    bool is_done = status == RUN_ACTION_DONE || (has_outcome && a->plan_completed) ||
                   (!step.refused && !has_outcome && !a->plan.possible);
    move->changed += has_outcome ? action_progress(a).done : 0;
    move->skipped = a->plan.row_count - a->plan.change_count + a->plan.omission_count;
    move->left_out = a->plan.omission_count;
    text_add(why, "%s", has_outcome && !step.interrupted ? a->headline : step.message);
    action_free(&step.action);
    return step.interrupted ? ATTEMPT_FINAL : is_done ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

static bool run_move(struct restart_run *run, struct restart_node *node, const struct options *o,
                     struct move *move)
{
    for (int i = 1;; i++) {
        char why[TEXT_MAX] = "";
        enum attempt result = attempt_move(run, o, move, why);
        if (result == ATTEMPT_DONE) {
            return true;
        }
        if (result == ATTEMPT_FINAL || i == MAX_ATTEMPTS) {
            text_add(run->error, "cannot %s: %s", move->goal, why);
            return false;
        }
        restart_report(run, node, "trying again to %s: %s", move->goal, why);
        if (!move->wait(run, node)) {
            return false;
        }
    }
}

bool restart_leaders_evacuate(struct restart_run *run, struct restart_node *node,
                              const struct options *o)
{
    char *id = TEXT_FORMAT("%d", (int)node->id);
    /* An operator's evacuation outlasts the restart. */
    struct move move = {&action_evacuate_keeping_mark, id, "move its leaders away",
                        .wait = restart_wait_until_safe};
    if (!run_move(run, node, o, &move)) {
        return false;
    }
    restart_report(run, node, "moved the leadership of %s partition%s away",
                   TEXT_COUNT(move.changed), text_plural(move.changed));
    if (move.skipped > 0) {
        restart_report(
            run, node,
            "%s partition%s cannot move, for lack of another replica or because of a reassignment",
            TEXT_COUNT(move.skipped), text_plural(move.skipped));
    }
    return true;
}

/* An interruption can leave several evacuations of one broker. The newest is undone first. */
bool restart_leaders_restore(struct restart_run *run, struct restart_node *node,
                             const struct options *o)
{
    char id[ACTION_ENTRY_ID_BYTES] = "";
    struct move move = {command_named(command_table(), "change undo")->action, id,
                        "restore its leaders", .wait = restart_wait_until_rejoined};
    node->unrestored = 0;
    while (change_journal_previous_step(run->journal, change_journal_procedure_id(run->journal),
                                        "evacuate", node->id, id)) {
        if (!run_move(run, node, o, &move)) {
            return false;
        }
        node->unrestored += move.left_out;
        if (move.left_out > 0) {
            restart_report(
                run, node,
                "%s partition%s could not be restored; see `barnabas change undo %s --dry-run`",
                TEXT_COUNT(move.left_out), text_plural(move.left_out), id);
        }
    }
    if (node->was_taken_over) {
        move.action = &action_restore;
        move.argument = TEXT_FORMAT("%d", (int)node->id);
        if (!run_move(run, node, o, &move)) {
            return false;
        }
    }
    restart_report(run, node, "restored the leadership of %s partition%s", TEXT_COUNT(move.changed),
                   text_plural(move.changed));
    return true;
}
