/* Happy path: plan and check every node, take the lock, record the plan, and then for each node:
 * wait until it is safe to stop, mark it in the cluster, move its leaders away, replace its
 * process, wait until it has caught up, restore its leaders, and remove the mark.
 *
 * Failure modes: any failure ends the run at the current node, and leaves the change entry
 * unfinished and the node marked. The same holds if the console is interrupted or killed. This
 * machine continues from the change journal. Any other starts a new run from the mark or, between
 * two nodes, from the ids in the stored change. It takes hosts from the cluster and the command
 * from its own operator, so that a forged change can neither run a program nor name an address. */

#include <unistd.h>

#include "console/base/json_strings.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/action_steps.h"
#include "console/core/app/commands.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/app/output/print_action.h"
#include "console/core/app/output/sampling.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/rights.h"
#include "console/core/engine/undo.h"
#include "console/core/health/voters.h"
#include "console/core/prediction/outage.h"
#include "console/features/restart/abandoned_outage.h"
#include "console/features/restart/commands.h"
#include "console/features/restart/restart_command.h"
#include "console/features/restart/restart_entry.h"
#include "console/features/restart/restart_leaders.h"

enum { MAX_OBSTACLES = 10 };

enum err cluster_restart_prepare(struct options *o, struct err_text *text)
{
    return restart_options_of(o)->command == NULL
               ? ERR_NONE
               : restart_command_check(restart_options_of(o)->command, text);
}

static void print_restart_plan(const struct restart_run *run, const char *title)
{
    const struct restart_plan *plan = &run->plan;
    int rack_cells = 4;
    for (int i = 0; i < plan->node_count; i++) {
        rack_cells =
            MAX(rack_cells, plan->nodes[i].rack == NULL ? 0 : text_cells(plan->nodes[i].rack));
    }
    puts(title);
    printf("command  %s\n\n", plan->command == NULL
                                  ? "none; you restart each node when asked (see --exec)"
                                  : TEXT_SAFE(plan->command));
    printf("%6s  %-10s  %s  %-10s  host\n", "node", "role",
           text_fit("rack", rack_cells, TEXT_LEFT, TEXT_BUFFER), "state");
    FOR_EACH(node, plan->nodes, plan->node_count) {
        printf("%6d  %-10s  %s  %-10s  %s%s\n", (int)node->id, restart_node_role(node),
               text_fit(text_or(node->rack, glyph(GLYPH_NONE)), rack_cells, TEXT_LEFT, TEXT_BUFFER),
               restart_step_name(node->step),
               node->host == NULL ? glyph(GLYPH_MISSING) : TEXT_SAFE(node->host),
               node->id == run->active_controller ? " (active controller)" : "");
    }
    putchar('\n');
    fflush(stdout);
}

static void print_acks_one_topics(const struct restart_plan *plan, const struct target *target)
{
    if (plan->acks_one_topic_count == 0) {
        return;
    }
    puts("These topics receive acks=1 writes, and would refuse them while a replica restarts,\n"
         "because min.insync.replicas equals their number of replicas:");
    FOR_EACH(t, plan->acks_one_topics, plan->acks_one_topic_count) {
        printf("  %s: ", TEXT_SAFE(t->name));
        print_advice(t->remedy, target, stdout);
    }
    putchar('\n');
    fflush(stdout);
}

static json_t *json_acks_one_topics(const struct restart_plan *plan)
{
    return JSON_ARRAY_OF(t, plan->acks_one_topics, plan->acks_one_topic_count,
                         json_text_encode(t->name));
}

static json_t *json_nodes(const struct restart_plan *plan)
{
    return JSON_ARRAY_OF(
        node, plan->nodes, plan->node_count,
        json_pack("{si ss so so ss so so so si}", "node", (int)node->id, "role",
                  restart_node_role(node), "rack", json_text_encode(node->rack), "host",
                  json_text_encode(node->host), "state", restart_step_name(node->step),
                  "old_version", json_text_encode(node->old_version), "new_version",
                  json_text_encode(node->new_version), "verified",
                  node->step < RESTART_REJOINING ? json_null() : json_boolean(!node->is_unverified),
                  "unrestored_partitions", node->unrestored));
}

/* Names the broker whose leaders the restart `id` has left on other brokers, if there is one.
 * `broker return-leaders` would undo only the newest of its evacuations, so this lists them all. */
static void report_evacuations(const struct restart_run *run, const char *id,
                               const struct options *o, bool can_resume)
{
    const struct restart_node *node = restart_plan_next(&run->plan, MODEL_NO_BROKER);
    char step[ACTION_ENTRY_ID_BYTES] = "";
    if (node == NULL ||
        !change_journal_previous_step(run->journal, id, "evacuate", node->id, step)) {
        return;
    }
    PRINT_ERROR("broker %d is still evacuated; %s", (int)node->id,
                can_resume ? "resuming the restart restores its leaders"
                           : "when it is up and in sync, restore its leaders as follows");
    if (!can_resume) {
        do {
            print_change_command("To undo: barnabas change undo", step, &o->target, stderr);
        } while (change_journal_previous_step(run->journal, id, "evacuate", node->id, step));
    }
}

/* Prints the result, and returns `status`. */
static int finish(const struct restart_run *run, const struct options *o, int status,
                  const char *message)
{
    static const char *const results[] = {"done", "refused", "invalid", "unknown"};
    const char *id = change_journal_procedure_id(run->journal);
    bool is_unfinished = id != NULL && restart_plan_count_done(&run->plan) < run->plan.node_count;
    const char *result = is_unfinished                             ? "stopped"
                         : id != NULL && status != RUN_ACTION_DONE ? "partial"
                                                                   : results[status];
    action_runner_print_notice(run->journal);
    if (status != RUN_ACTION_DONE) {
        PRINT_ERROR("%s", TEXT_SAFE(message));
    }
    if (is_unfinished) {
        report_evacuations(run, id, o, true);
        print_change_command("To continue: barnabas change continue", id, &o->target, stderr);
    }
    if (o->format == FORMAT_JSON) {
        json_auto_t *document =
            json_pack("{ss so so so so}", "result", result, "message", json_text_encode(message),
                      "id", json_text_encode(id), "nodes", json_nodes(&run->plan),
                      "acks_one_topics", json_acks_one_topics(&run->plan));
        json_text_print(document, stdout);
    } else if (status == RUN_ACTION_DONE) {
        puts(TEXT_SAFE(message));
    }
    return fflush(stdout) == 0 ? status : RUN_ACTION_UNKNOWN;
}

static bool run_steps(struct restart_run *run, struct restart_node *node, const struct options *o)
{
    if ((node->step == RESTART_RESTARTING || node->step == RESTART_FAILED) &&
        !restart_recover(run, node)) {
        return false;
    }
    if (node->step <= RESTART_EVACUATING &&
        !(restart_wait_until_safe(run, node) && restart_record(run, node, RESTART_EVACUATING) &&
          (!node->is_broker || restart_leaders_evacuate(run, node, o)) &&
          restart_replace_process(run, node))) {
        return false;
    }
    if (!restart_wait_until_rejoined(run, node)) {
        return false;
    }
    restart_report(run, node, "caught up");
    return (!node->is_broker || restart_leaders_restore(run, node, o)) &&
           outage_hold_release(run->hold, run->error) && restart_record(run, node, RESTART_DONE);
}

static struct outage_hold *new_hold(const struct restart_run *run, const struct restart_node *node)
{
    LOCAL_ARENA(arena);
    return outage_hold_new(
        run->target, run->request_ms,
        (struct outage_wish){.node = node->id,
                             .run_id = run->plan.run_id,
                             .next_nodes = restart_plan_list_next(&run->plan, node, &arena),
                             .allows_outage = run->plan.allows_outage,
                             .journal = run->journal});
}

static bool restart_node(struct restart_run *run, struct restart_node *node,
                         const struct options *o)
{
    run->hold = run->hold != NULL ? run->hold : new_hold(run, node);
    bool is_done = run_steps(run, node, o);
    if (node->step == RESTART_PENDING) {
        (void)outage_hold_release(run->hold, run->error); /* Nothing has touched the node. */
    }
    RELEASE_AND_NULL(outage_hold_free, run->hold);
    return is_done;
}

static int finish_complete_run(const struct restart_run *run, const struct options *o)
{
    int unverified = ARRAY_SUM(int, n, run->plan.nodes, run->plan.node_count, n->is_unverified);
    int unrestored = ARRAY_SUM(int, n, run->plan.nodes, run->plan.node_count, n->unrestored);
    char *message = TEXT_FORMAT("Restarted %d node%s.", run->plan.node_count,
                                text_plural(run->plan.node_count));
    if (unverified > 0) {
        text_add(message, " The restart of %d controller%s could not be verified.", unverified,
                 text_plural(unverified));
    }
    if (unrestored > 0) {
        text_add(message,
                 " The leadership of %s partition%s was not restored; see `barnabas cluster "
                 "balance-leaders`.",
                 TEXT_COUNT(unrestored), text_plural(unrestored));
    }
    return finish(run, o, unrestored > 0 ? RUN_ACTION_FAILED : RUN_ACTION_DONE, message);
}

static int restart_nodes(struct restart_run *run, const struct options *o)
{
    struct err_text text;
    char message[TEXT_MAX] = "";
    struct restart_node *node;
    print_change_command("To continue: barnabas change continue",
                         change_journal_procedure_id(run->journal), &o->target, stderr);
    while ((node = restart_plan_next(&run->plan, run->active_controller)) != NULL) {
        if (!restart_node(run, node, o)) {
            text_add(message, "stopped at %s %d, with %d of %d nodes done: %s",
                     restart_node_role(node), (int)node->id, restart_plan_count_done(&run->plan),
                     run->plan.node_count, run->error);
            return finish(run, o, RUN_ACTION_FAILED, message);
        }
    }
    return change_journal_end_procedure(run->journal, "done", &text) == ERR_NONE
               ? finish_complete_run(run, o)
               : finish(run, o, RUN_ACTION_FAILED, text.text);
}

/* Takes the cluster's lock. A new restart must also wait for an interrupted one to be finished,
 * which may have left a broker evacuated or stopped. */
static bool claim_cluster(struct restart_run *run, bool is_new, struct err_text *text)
{
    enum err e = restart_entry_lock(run->plan.cluster_id, RESTART_LOCK_RUN, &run->lock_fd, text);
    if (e == ERR_BUSY) {
        err_set(text,
                "another barnabas process is restarting this cluster; see `barnabas change list`");
    }
    struct change_entry *earlier = e == ERR_NONE && is_new
                                       ? change_journal_find_unfinished_procedure(
                                             run->journal, run->plan.cluster_id, RESTART_ENTRY_KIND)
                                       : NULL;
    if (earlier != NULL) {
        err_set(text,
                "rolling restart %s of this cluster is unfinished; run `barnabas change continue "
                "%s`, or dismiss it with `barnabas change forget %s`",
                earlier->id, earlier->id, earlier->id);
        change_entry_free(earlier);
        return false;
    }
    return e == ERR_NONE;
}

/* Prints why nodes cannot be restarted, and the outages that --allow-outage accepts. Returns false,
 * and sets `text`, if a node cannot be restarted. */
static bool check_nodes(const struct restart_plan *plan, const struct model *m,
                        const struct target *target, struct err_text *text)
{
    if (rights_lack_on_cluster(m, ACL_ALTER)) {
        char refusal[TEXT_MAX];
        rights_format_refusal(&(struct right){ACL_CLUSTER, .operation = ACL_ALTER}, 0, refusal);
        return ERR_FAIL(text, false, "%.400s", refusal);
    }
    int count = 0;
    FOR_EACH(node, plan->nodes, plan->node_count) {
        char why[TEXT_MAX] = "";
        bool is_refused = restart_is_refused(plan, node, m, why) ||
                          restart_command_rejects(plan->command, node, why);
        struct outage_conflict conflict = restart_find_conflict(plan, node, m);
        if (!is_refused && conflict.exists) {
            text_add(why, "it must wait, because ");
            outage_conflict_explain(m, conflict, why);
        } else if (!is_refused && restart_causes_outage(node, m, why)) {
            text_add(why, " while it restarts (--allow-outage)");
        }
        if (is_refused ? ++count <= MAX_OBSTACLES : why[0] != '\0') {
            fprintf(stderr, "barnabas: %s %d: ", restart_node_role(node), (int)node->id);
            print_advice(why, target, stderr);
        }
    }
    err_set(text, "nothing was changed: %d of %d nodes cannot be restarted", count,
            plan->node_count);
    return count == 0;
}

static void apply_options(struct restart_plan *plan, const struct options *o)
{
    const struct restart_options *given = o->own;
    plan->command = given->command != NULL ? given->command : plan->command;
    plan->timeout_ms = given->timeout_ms != 0 ? given->timeout_ms : plan->timeout_ms;
    plan->allows_outage = plan->allows_outage || given->allows_outage;
}

/* If another operator is faster, this run has changed nothing, and there is nothing to continue. */
static bool take_over(struct restart_run *run, const struct planned_outage *abandoned)
{
    run->hold = new_hold(run, run->plan.nodes);
    outage_hold_allow_takeover(run->hold, abandoned);
    if (abandoned_outage_take_over(run->target, run->request_ms, run->hold, run->error)) {
        restart_entry_close_abandoned(run->journal, abandoned, CONTINUED_STATUS);
        return true;
    }
    struct err_text text;
    (void)outage_hold_release(run->hold, run->error);
    if (change_journal_end_procedure(run->journal, "failed", &text) != ERR_NONE) {
        text_add(run->error, "; %s", text.text);
    }
    RELEASE_AND_NULL(outage_hold_free, run->hold);
    RELEASE_AND_NULL(change_journal_free, run->journal);
    run->journal = change_journal_new();
    return false;
}

/* Where the plan of a run comes from. Exactly one of the first three members is not NULL. */
struct origin {
    const struct model *model;              /* A new restart. */
    const struct change_entry *resumed;     /* This user's change journal. */
    const struct planned_outage *abandoned; /* The mark of a run whose console has died. */
    const struct change_entry *remote;      /* With `model`: the run that it continues, or NULL. */
};

static int begin(struct restart_run *run, const struct options *o, const char *title,
                 struct origin origin)
{
    struct restart_plan *plan = &run->plan;
    struct err_text text;
    const char *bootstrap = o->target.bootstrap;
    struct unplanned_change change = {RESTART_ENTRY_KIND, title, "a restart cannot be reversed",
                                      plan->cluster_id, .bootstrap = bootstrap};
    if (origin.remote != NULL && change_journal_close(run->journal, origin.remote, CONTINUED_STATUS,
                                                      false, &text) != ERR_NONE) {
        return finish(run, o, RUN_ACTION_FAILED, text.text);
    }
    enum err e =
        origin.resumed == NULL
            ? change_journal_begin_procedure(run->journal, &change, &text)
            : change_journal_resume_procedure(run->journal, origin.resumed, bootstrap, &text);
    if (e == ERR_NONE && plan->run_id == NULL) {
        plan->run_id =
            outage_hold_new_run_id(&plan->arena, change_journal_procedure_id(run->journal));
    }
    if (e != ERR_NONE || restart_entry_write_plan(run->journal, plan, &text) != ERR_NONE ||
        restart_entry_share(run->journal, plan, &text) != ERR_NONE) {
        return finish(run, o, RUN_ACTION_FAILED, text.text);
    }
    return origin.abandoned == NULL || take_over(run, origin.abandoned)
               ? restart_nodes(run, o)
               : finish(run, o, RUN_ACTION_FAILED, run->error);
}

static int execute(struct restart_run *run, const struct options *o, struct origin origin)
{
    struct restart_plan *plan = &run->plan;
    struct err_text text;
    apply_options(plan, o);
    char *title = TEXT_FORMAT("Rolling restart of %d node%s", plan->node_count,
                              text_plural(plan->node_count));
    if (o->format == FORMAT_TABLE) {
        print_restart_plan(run, title);
        print_acks_one_topics(plan, &o->target);
    }
    if ((!o->dry_run && (!action_steps_are_permitted(o, plan->cluster_id, NULL, &text) ||
                         !claim_cluster(run, origin.resumed == NULL, &text))) ||
        (origin.model != NULL && !check_nodes(plan, origin.model, &o->target, &text))) {
        return finish(run, o, RUN_ACTION_FAILED, text.text);
    }
    if (o->dry_run) {
        return finish(run, o, RUN_ACTION_DONE, "Dry run: nothing was changed.");
    }
    return begin(run, o, title, origin);
}

/* DescribeQuorum gives no address for an observer, nor does it tell a controller from a broker. */
static void report_observers(const struct model *m)
{
    char ids[TEXT_MAX] = "";
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (!v->voter && model_voter_is_active(m, v) && model_find_broker(m, v->node) == NULL) {
            text_add(ids, "%s%d", ids[0] == '\0' ? "" : ",", (int)v->node);
        }
    }
    if (ids[0] != '\0') {
        PRINT_ERROR("left out, because they are neither brokers nor voters: nodes %s", ids);
    }
}

static int plan_and_execute(struct restart_run *run, const struct options *o, const struct model *m)
{
    const struct restart_options *given = o->own;
    struct err_text text;
    run->active_controller = m->quorum.leader;
    run->plan.timeout_ms = DEFAULT_NODE_TIMEOUT_MS;
    if (given->rack == NULL && given->brokers == NULL) {
        report_observers(m);
    }
    enum err e = restart_plan_select(&run->plan, m, given->rack, given->brokers, &text);
    return e == ERR_NONE ? execute(run, o, (struct origin){.model = m})
                         : finish(run, o,
                                  e == ERR_INVALID     ? RUN_ACTION_USAGE
                                  : e == ERR_NOT_FOUND ? RUN_ACTION_FAILED
                                                       : RUN_ACTION_UNKNOWN,
                                  text.text);
}

static struct restart_run new_run(const struct options *o)
{
    struct change_journal *journal = change_journal_new();
    change_journal_connect(journal, &o->target, o->timeout_ms);
    return (struct restart_run){.target = &o->target,
                                .request_ms = o->timeout_ms,
                                .journal = journal,
                                .lock_fd = -1,
                                .active_controller = MODEL_NO_BROKER};
}

static void free_run(struct restart_run *run)
{
    outage_hold_free(run->hold);
    restart_plan_free(&run->plan);
    change_journal_free(run->journal);
    if (run->lock_fd >= 0) {
        close(run->lock_fd);
    }
}

/* Returns true if the mark is of a run that this user has dismissed with `change forget`. */
static bool is_forgotten(struct change_journal *journal, const struct planned_outage *mark)
{
    struct change_entry *entry = restart_entry_of_mark(journal, mark);
    struct restart_plan plan = {0};
    bool has_ended = entry != NULL && entry->status[0] != '\0' &&
                     strcmp(entry->kind, RESTART_ENTRY_KIND) == 0 &&
                     restart_entry_read(entry, &plan, NULL) == ERR_NONE && plan.run_id != NULL &&
                     strcmp(plan.run_id, mark->run_id) == 0;
    restart_plan_free(&plan);
    change_entry_free(entry);
    return has_ended;
}

/* `change forget` may not reach the cluster, so the next restart removes the run's mark.
 * Returns true if it has removed one. */
static bool remove_forgotten_marks(const struct restart_run *run, const struct options *o,
                                   const struct model *m)
{
    const struct model_planned_outages *all = planned_outages_of(m);
    struct err_text text;
    bool has_removed = false;
    if (o->dry_run || !action_steps_are_permitted(o, text_or(m->cluster_id, ""), NULL, &text)) {
        return false;
    }
    FOR_EACH(mark, all->items, all->count) {
        char why[TEXT_MAX] = "";
        if (is_forgotten(run->journal, mark) &&
            abandoned_outage_remove(run->target, run->request_ms, m, mark, why)) {
            has_removed = true;
        } else if (why[0] != '\0') {
            PRINT_ERROR("node %d: %s", (int)mark->node, TEXT_SAFE(why));
        }
    }
    return has_removed;
}

static bool poll_cluster(const struct options *o, const struct model **m,
                         char why[ONCE_ERROR_BYTES])
{
    struct poll_scope scope = {.parts = RESTART_PARTS, .restart_safety = true};
    RELEASE_AND_NULL(model_unref, *m);
    return poll_snapshot_once(o, &scope, once_quorum_wait_ms, m, why) == 0;
}

int cluster_restart_run(const struct options *o)
{
    const struct model *m = NULL;
    char why[ONCE_ERROR_BYTES];
    struct restart_run run = new_run(o);
    bool is_valid = poll_cluster(o, &m, why);
    if (is_valid && m != NULL && remove_forgotten_marks(&run, o, m)) {
        is_valid = poll_cluster(o, &m, why);
    }
    int status = !is_valid   ? RUN_ACTION_USAGE
                 : m == NULL ? finish(&run, o, RUN_ACTION_UNKNOWN, why)
                             : plan_and_execute(&run, o, m);
    model_unref(m);
    free_run(&run);
    return status;
}

/* Ending a run needs a command only to start a node that the run has left stopped. */
static int continue_or_end(struct restart_run *run, const struct options *o, const struct model *m,
                           bool continues)
{
    const struct planned_outage *mark = planned_outage_find(m, restart_options_of(o)->node);
    int id = (int)mark->node;
    bool has_plan = !mark->is_retirement && restart_plan_take_over(&run->plan, m, mark, continues);
    if (!continues &&
        !(has_plan && run->plan.nodes->has_stopped && restart_options_of(o)->command != NULL)) {
        return end_outage_run(o, m, mark);
    }
    if (!has_plan) {
        return finish(run, o, RUN_ACTION_FAILED,
                      mark->is_retirement
                          ? TEXT_FORMAT("node %d is marked for a retirement; to continue that, run "
                                        "`barnabas broker retire %d --confirm %d`",
                                        id, id, id)
                          : TEXT_FORMAT("node %d has left the cluster; run `barnabas cluster "
                                        "end-outage %d`",
                                        id, id));
    }
    if (!continues && mark->next_nodes[0] != '\0') {
        PRINT_ERROR("the run ends with node %d; not restarted: %.200s", id, mark->next_nodes);
    }
    run->active_controller = m->quorum.leader;
    run->plan.timeout_ms = DEFAULT_NODE_TIMEOUT_MS;
    return execute(run, o, (struct origin){.abandoned = mark});
}

static int run_takeover(const struct options *o, bool continues)
{
    const struct model *m = NULL;
    struct err_text text;
    struct restart_run run = new_run(o);
    enum err e =
        abandoned_outage_await(&o->target, o->timeout_ms, restart_options_of(o)->node, &m, &text);
    int status = e == ERR_NONE ? continue_or_end(&run, o, m, continues)
                               : finish(&run, o,
                                        e == ERR_INVALID       ? RUN_ACTION_USAGE
                                        : e == ERR_UNREACHABLE ? RUN_ACTION_UNKNOWN
                                                               : RUN_ACTION_FAILED,
                                        text.text);
    model_unref(m);
    free_run(&run);
    return status;
}

int cluster_restart_continue(const struct options *o)
{
    return run_takeover(o, true);
}

int cluster_restart_end_outage(const struct options *o)
{
    return run_takeover(o, false);
}

/* Between two nodes, a run has no mark, and has left nothing half done. */
static int restart_rest(struct restart_run *run, const struct options *o, const struct model *m,
                        const struct change_entry *entry)
{
    struct err_text text;
    struct action_brokers left = entry->stored.nodes_left;
    const char *ids = planned_outage_join_nodes(&run->plan.arena, left.ids, left.count);
    if (left.count == 0) {
        err_set(&text,
                "rolling restart %s lists no node that is left; run `barnabas change forget %s`",
                entry->id, entry->id);
    }
    if (left.count == 0 || restart_plan_select(&run->plan, m, NULL, ids, &text) != ERR_NONE) {
        return finish(run, o, RUN_ACTION_FAILED, text.text);
    }
    run->active_controller = m->quorum.leader;
    run->plan.timeout_ms = DEFAULT_NODE_TIMEOUT_MS;
    return execute(run, o, (struct origin){.model = m, .remote = entry});
}

static int resume_remote(struct restart_run *run, const struct options *o,
                         const struct change_entry *entry)
{
    const struct model *m = NULL;
    char why[ONCE_ERROR_BYTES];
    if (restart_options_of(o)->command == NULL) {
        PRINT_ERROR("the cluster does not store the --exec of %s; pass your own, or restart each "
                    "node when you are asked",
                    TEXT_SAFE(entry->author));
    }
    if (!poll_cluster(o, &m, why) || m == NULL) {
        return finish(run, o, RUN_ACTION_UNKNOWN, why);
    }
    const struct model_planned_outages *all = planned_outages_of(m);
    const struct planned_outage *mark = ARRAY_FIND(
        it, all->items, all->count, starts_with(it->run_id, TEXT_FORMAT("%s ", entry->id)));
    struct restart_options given = *restart_options_of(o);
    struct options for_node = *o;
    given.node = mark != NULL ? mark->node : MODEL_NO_BROKER;
    for_node.own = &given;
    int status = mark != NULL ? run_takeover(&for_node, true) : restart_rest(run, o, m, entry);
    model_unref(m);
    return status;
}

static int resume_retirement(const struct options *o, const struct change_entry *entry)
{
    struct restart_options given = *restart_options_of(o);
    struct options for_node = *o;
    given.node = entry->broker;
    for_node.own = &given;
    if (given.command == NULL) {
        PRINT_ERROR("a retirement does not keep its --exec; pass your own, or stop the node when "
                    "you are asked");
    }
    return broker_retire_run(&for_node);
}

static int resume(struct restart_run *run, const struct options *o,
                  const struct change_entry *entry)
{
    struct err_text text;
    bool is_retirement = str_equal(entry->kind, RETIREMENT_ENTRY_KIND);
    const char *obstacle = undo_find_shared_obstacle(entry, TEXT_BUFFER);
    if (is_retirement && (entry->status[0] != '\0' || entry->broker == MODEL_NO_BROKER)) {
        obstacle = "it has ended";
    }
    if (obstacle != NULL) {
        err_set(&text, "action %s cannot be continued: %.400s", entry->id, obstacle);
        return finish(run, o, RUN_ACTION_FAILED, text.text);
    }
    if (is_retirement) {
        return resume_retirement(o, entry);
    }
    if (entry->status[0] != '\0') {
        err_set(
            &text,
            "rolling restart %s has ended (%.40s); start another with `barnabas cluster restart`",
            entry->id, entry->status);
        return finish(run, o, RUN_ACTION_FAILED, text.text);
    }
    if (entry->is_remote) {
        return resume_remote(run, o, entry);
    }
    if (restart_entry_read(entry, &run->plan, &text) != ERR_NONE) {
        return finish(run, o, RUN_ACTION_FAILED, text.text);
    }
    return execute(run, o, (struct origin){.resumed = entry});
}

void cluster_restart_report_forgotten(const struct options *o, struct change_journal *journal,
                                      const char *id)
{
    struct restart_run run = {.journal = journal};
    struct change_entry *entry = NULL;
    if (change_journal_load(run.journal, id, &entry, NULL) == ERR_NONE &&
        strcmp(entry->kind, RESTART_ENTRY_KIND) == 0 &&
        restart_entry_read(entry, &run.plan, NULL) == ERR_NONE) {
        const struct restart_node *node = restart_plan_next(&run.plan, MODEL_NO_BROKER);
        bool was_marked = node != NULL && node->step != RESTART_PENDING && run.plan.run_id != NULL;
        if (was_marked) {
            fputs("Unless the run has since been continued or ended with another command:\n",
                  stderr);
        }
        report_evacuations(&run, entry->id, o, false);
        if (was_marked) {
            print_advice(TEXT_FORMAT("Other operators' restarts wait for node %d until your next "
                                     "restart, or until you run: barnabas cluster end-outage %d",
                                     (int)node->id, (int)node->id),
                         &o->target, stderr);
        }
    }
    change_entry_free(entry);
    restart_plan_free(&run.plan);
}

const struct parameter cluster_restart_resume_parameters[] = {
    {OPTION_EXEC, STORED_IN(struct restart_options, command)},
    {OPTION_NODE_TIMEOUT, STORED_IN(struct restart_options, timeout_ms)},
    {OPTION_ALLOW_OUTAGE, STORED_IN(struct restart_options, allows_outage)},
    {.name = nullptr},
};

int cluster_restart_resume(const struct options *o)
{
    const struct restart_options *given = o->own;
    struct restart_run run = new_run(o);
    struct change_entry *entry = NULL;
    int status;
    const char *id = change_journal_resolve_unfinished(run.journal, o->words[0], TEXT_BUFFER);
    if (change_journal_load(run.journal, id, &entry, NULL) == ERR_NONE && entry->is_procedure &&
        (str_equal(entry->kind, RESTART_ENTRY_KIND) ||
         str_equal(entry->kind, RETIREMENT_ENTRY_KIND))) {
        status = resume(&run, o, entry);
    } else if (entry != NULL &&
               (given->command != NULL || given->timeout_ms != 0 || given->allows_outage)) {
        status = run_action_fail(
            o, RUN_ACTION_USAGE,
            "--exec, --node-timeout and --allow-outage apply only to a rolling restart");
    } else {
        status = run_action_with_journal(o, run.journal);
    }
    change_entry_free(entry);
    free_run(&run);
    return status;
}
