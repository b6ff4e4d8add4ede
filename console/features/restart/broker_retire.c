/* `broker retire`: drain -> mark and stop the node -> remove its vote -> remove both
 * registrations.
 *
 * The node stops before its vote is removed, because with auto-join it would become a voter again.
 *
 * Failure modes: the first step that fails ends the command. Each step depends only on what the
 * cluster shows, so the same command continues, also for another operator. The mark stays if the
 * node may be about to stop, and that command takes it over. */
#include "common/wire/statistics.h"
#include "console/base/advice.h"
#include "console/base/clock.h"
#include "console/client/admin/private_apis.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/action_steps.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/change_journal/change_list.h"
#include "console/core/health/voters.h"
#include "console/core/poller/responses/numbers.h"
#include "console/features/brokers/brokers.h"
#include "console/features/quorum/quorum.h"
#include "console/features/restart/commands.h"
#include "console/features/restart/node_watch.h"
#include "console/features/restart/restart_command.h"
#include "console/features/restart/restart_entry.h"
#include "console/features/topics/topics.h"

enum { ELECTION_MS = 30000, REPORT_INTERVAL_MS = 30000 };

struct retirement {
    const struct options *options;
    const struct restart_options *given;
    struct restart_plan plan; /* It has no nodes, only `allows_outage`. */
    struct arena arena;
    struct restart_node node;
    const char *id;
    const char *cluster_id;
    bool is_voter;
    bool is_running;
    struct change_journal
        *journal;             /* Its procedure shows the progress; the steps have their own. */
    struct outage_hold *hold; /* NULL until the procedure has begun. */
    bool is_hopeless;         /* Waiting cannot change `message`. */
    char message[TEXT_MAX];   /* why the command ends, or a wait goes on */
};

/* Every running node fetches the metadata log, even if it is fenced. */
static bool is_running(const struct model *m, int32_t id)
{
    return model_broker_is_alive(m, id) || ARRAY_ANY(v, m->quorum.nodes, m->quorum.node_count,
                                                     v->node == id && model_voter_is_active(m, v));
}

/* Polls until `is_reached` holds. Otherwise returns false, with the reason in r->message. */
static bool await(struct retirement *r, int64_t timeout_ms,
                  bool (*is_reached)(struct retirement *r, const struct model *m))
{
    const struct options *o = r->options;
    struct node_watch *watch = NULL;
    struct err_text text;
    if (node_watch_new(&o->target, NULL, o->timeout_ms, &watch, &text) != ERR_NONE) {
        text_format(r->message, "%s", text.text);
        return false;
    }
    int64_t began_ms = clock_ms();
    int64_t reported_ms = began_ms;
    const struct node_observation *seen = NULL;
    bool is_done = false;
    do {
        seen = node_watch_next(watch);
        const struct model_part *quorum =
            seen->model != NULL ? &seen->model->parts[MODEL_QUORUM] : NULL;
        r->message[0] = '\0';
        if (r->hold != NULL) {
            outage_hold_renew(r->hold);
        }
        if (quorum == NULL || quorum->state != MODEL_READ || seen->model->quorum.leader < 0) {
            text_add(r->message, "cannot read the quorum: %s",
                     quorum == NULL ? seen->poll_error
                                    : text_or(quorum->error, "it has no leader"));
        } else {
            is_done = is_reached(r, seen->model);
        }
        if (!is_done && clock_ms() - reported_ms >= REPORT_INTERVAL_MS) {
            PRINT_ERROR("waiting: %s", TEXT_SAFE(r->message));
            reported_ms = clock_ms();
        }
    } while (!is_done && !seen->is_denied && !r->is_hopeless && clock_ms() - began_ms < timeout_ms);
    node_watch_free(watch);
    return is_done;
}

static bool read_node(struct retirement *r, const struct model *m)
{
    const struct model_broker *broker = model_find_broker(m, r->node.id);
    const struct model_voter *voter = model_find_voter(m, r->node.id);
    const char *host = broker != NULL && broker->host != NULL ? broker->host
                       : voter != NULL                        ? voter->host
                                                              : NULL;
    r->node.is_broker = broker != NULL;
    r->node.host = arena_strdup_or_null(&r->arena, host);
    r->cluster_id = arena_strdup(&r->arena, text_or(m->cluster_id, ""));
    r->is_voter = voter != NULL;
    r->is_running = is_running(m, r->node.id);
    return true;
}

/* The other voters must commit the removal without this node. */
static bool can_remove_voter(struct retirement *r, const struct model *m)
{
    const struct model_voter *own = model_find_voter(m, r->node.id);
    int all = model_count_voters(m).all;
    int others = ARRAY_SUM(int, v, m->quorum.nodes, m->quorum.node_count,
                           v->node != r->node.id && model_voter_is_dependable(m, v));
    if (own != NULL && uuid_is_zero(&own->directory_id)) {
        text_add(r->message,
                 "node %s is a voter of a static quorum; first run `barnabas cluster "
                 "alter --upgrade-feature kraft.version=1`",
                 r->id);
    } else if (own != NULL && others <= all / 2) {
        text_add(r->message,
                 "without node %s, only %d of the %d voters would run, which is no "
                 "majority; start the others, or add a controller first",
                 r->id, others, all);
    } else if (model_voter_is_one_of_three(m, r->node.id) && !r->given->allows_two_voters) {
        text_add(r->message, "without node %s, " VOTERS_TWO_REFUSAL, r->id);
    }
    return r->message[0] == '\0';
}

/* A drain moves no replica of a deleted topic, so the broker may keep the only copy of one that can
 * still be undeleted. */
static bool strands_held_topics(struct retirement *r)
{
    const struct options *o = r->options;
    struct list_deleted_topics_request body = {.name = WIRE_STR_NULL,
                                               .leaving_broker_id = r->node.id};
    if (!r->node.is_broker || o->target.standard_apis) {
        return false;
    }
    /* A cluster that does not answer is asked again before the broker is unregistered. */
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    (void)held_topics_explain_stranded(admin_list_deleted_topics(admin, body)->response, r->node.id,
                                       r->message);
    return r->message[0] != '\0';
}

/* A node that has stopped needs no mark, but an earlier run may have left one. */
static bool acquire_mark(struct retirement *r, const struct model *m)
{
    const struct planned_outage *mark = planned_outage_find(m, r->node.id);
    struct outage_conflict conflict = restart_find_conflict(&r->plan, &r->node, m);
    bool is_needed = is_running(m, r->node.id) && (r->node.is_broker || r->is_voter);
    if (is_needed && conflict.exists) {
        outage_conflict_explain(m, conflict, r->message);
        text_add(r->message, "; --allow-outage accepts that");
        r->is_hopeless = outage_conflict_is_lasting(conflict);
        outage_hold_withdraw(r->hold);
        return false;
    }
    if (mark != NULL && planned_outage_is_abandoned(mark)) {
        outage_hold_allow_takeover(r->hold, mark);
    }
    enum hold_result result =
        is_needed || mark != NULL ? outage_hold_acquire(r->hold, m, r->message) : HOLD_GRANTED;
    r->is_hopeless = result == HOLD_FAILED;
    return result == HOLD_GRANTED;
}

static bool can_stop(struct retirement *r, const struct model *m)
{
    const struct model_broker *broker = model_find_broker(m, r->node.id);
    r->is_running = is_running(m, r->node.id);
    if (broker != NULL && broker->replicas > 0) {
        text_add(r->message, "broker %s still has %" PRId64 " replica%s", r->id, broker->replicas,
                 text_plural(broker->replicas));
        return false;
    }
    return can_remove_voter(r, m) &&
           !(r->is_running && (r->node.is_broker || r->is_voter) &&
             restart_must_wait(&r->plan, &r->node, m, r->message)) &&
           acquire_mark(r, m);
}

static bool has_stopped(struct retirement *r, const struct model *m)
{
    text_add(r->message, "node %s is still running", r->id);
    return !is_running(m, r->node.id);
}

static bool run_stop_command(struct retirement *r)
{
    const char *command = r->given->command;
    struct err_text text;
    char shown[TEXT_MAX] = "";
    restart_command_text(command, &r->node, shown);
    fprintf(action_steps_output(r->options), "Running: %s\n", TEXT_SAFE(shown));
    fflush(stdout);
    if (restart_command_run(command, &r->node, r->cluster_id, INT64_MAX, r->hold, &text) !=
        ERR_NONE) {
        text_format(r->message, "%s", text.text);
        return false;
    }
    return true;
}

static bool stop_node(struct retirement *r)
{
    const struct options *o = r->options;
    FILE *out = action_steps_output(o);
    int64_t timeout_ms = r->given->timeout_ms != 0 ? r->given->timeout_ms : DEFAULT_NODE_TIMEOUT_MS;
    if (!await(r, timeout_ms, acquire_mark) || !await(r, ELECTION_MS, can_stop)) {
        (void)outage_hold_release(r->hold, r->message);
        return false;
    }
    if (!r->is_running) {
        return true;
    }
    if (r->given->command == NULL) {
        fprintf(out, "Stop node %s now. On %s, run: sudo systemctl disable --now barnabasd\n",
                r->id, TEXT_SAFE(text_or(r->node.host, "its host")));
        fflush(out);
    } else if (!run_stop_command(r)) {
        return false;
    }
    return await(r, timeout_ms, has_stopped);
}

static int remove_node(const struct retirement *r)
{
    struct voter_change removal = {.allows_two_voters = r->given->allows_two_voters};
    struct action_step steps[] = {
        {r->is_voter ? &action_remove_voter : NULL, {r->id}, &removal, .retry_ms = ELECTION_MS},
        /* A cluster that is too old for this request matters only if the node was a controller. */
        {&action_unregister_controller,
         {r->id},
         .retry_ms = ELECTION_MS,
         .harmless_errors = {KAFKA_CONTROLLER_ID_NOT_REGISTERED,
                             r->is_voter ? KAFKA_NONE : KAFKA_UNSUPPORTED_VERSION}},
        {r->node.is_broker ? &action_unregister : NULL, {r->id}, .retry_ms = ELECTION_MS}};
    int status = RUN_ACTION_DONE;
    for (size_t i = 0; status == RUN_ACTION_DONE && i < ARRAY_LENGTH(steps); i++) {
        steps[i].on_poll = outage_hold_renew;
        steps[i].ctx = r->hold;
        status = steps[i].action != NULL ? action_steps_run(r->options, &steps[i]) : status;
    }
    return status;
}

static void print_steps(const struct retirement *r)
{
    char steps[TEXT_MAX] = "";
    text_add(steps, "%s%s%s", r->node.is_broker ? "move its replicas away, " : "",
             r->is_running ? "have it stopped, " : "", r->is_voter ? "remove its vote, " : "");
    fprintf(action_steps_output(r->options), "Retire node %s%s%s: %sremove its registrations.\n",
            r->id, r->node.host != NULL ? " on " : "", TEXT_SAFE(text_or(r->node.host, "")), steps);
    fflush(stdout);
}

/* Appends to `message` how to revoke the files of the retired node `id`, if the cluster is from
 * `cluster init` and may still accept them. `host` is its advertised host, or NULL. */
static void advise_removal(const struct target *target, int32_t id, const char *host,
                           char message[TEXT_MAX])
{
    enum { REQUEST_TIMEOUT_MS = 20000 };
    if (target->standard_apis) {
        return;
    }
    LOCAL_ADMIN(admin, target, REQUEST_TIMEOUT_MS);
    const struct describe_statistics_response *response =
        admin_describe_statistics(admin, STATISTICS_BROKER)->response;
    if (response->broker == NULL ||
        numbers_find(response->broker->numbers, NUMBERS_CREDENTIALS_VERSION) <= 0) {
        return; /* The node is not from `cluster init`. */
    }
    struct credentials_summary summary =
        numbers_read_credentials(response->broker->numbers, admin.arena);
    const struct credentials_host *listed =
        ARRAY_FIND(each, summary.hosts, summary.host_count, each->node_id == id);
    if (listed != NULL || id >= summary.next_node_id) {
        const char *name = ADVICE_NAME(listed != NULL ? listed->name : text_or(host, "HOST"));
        text_add(message, " Its files still log in as a super user");
        advice_add(message,
                   ", until you set up the other hosts after: barnabas cluster init --remove-host "
                   "%s --confirm %s --out DIR",
                   name, name);
    }
}

/* Each run has an entry of its own, because the steps depend only on the cluster. Once the node is
 * retired, no earlier run can be alive, even if its lease has yet to lapse. Returns false if
 * another operator has just continued one. */
static bool close_earlier_runs(const struct retirement *r, bool is_retired, struct err_text *text)
{
    struct change_list list = {.cluster = change_journal_cluster(r->journal)};
    const char *own = change_journal_procedure_id(r->journal);
    enum err e = ERR_NONE;
    change_list_update(&list, r->cluster_id, NULL);
    FOR_EACH(c, list.changes, list.count) {
        const struct change_entry *entry = c->entry;
        if (e == ERR_NONE && c->listed && c->running == is_retired && entry->status[0] == '\0' &&
            entry->broker == r->node.id && str_equal(entry->kind, RETIREMENT_ENTRY_KIND) &&
            !str_equal(entry->id, own)) {
            e = change_journal_close(r->journal, entry, CONTINUED_STATUS, is_retired, text);
        }
    }
    change_list_free(&list);
    return e == ERR_NONE;
}

static bool begin_procedure(struct retirement *r)
{
    const struct options *o = r->options;
    struct err_text text;
    struct unplanned_change change = {RETIREMENT_ENTRY_KIND,
                                      TEXT_FORMAT("Retire node %s", r->id),
                                      "start the node again, and it joins the cluster",
                                      r->cluster_id,
                                      o->target.bootstrap,
                                      &r->node.id};
    if (!close_earlier_runs(r, false, &text) ||
        change_journal_begin_procedure(r->journal, &change, &text) != ERR_NONE ||
        change_journal_write_note(r->journal, json_null(), &text) != ERR_NONE) {
        text_format(r->message, "%s", text.text);
        return false;
    }
    const char *run_id = outage_hold_new_run_id(&r->arena, change_journal_procedure_id(r->journal));
    r->hold = outage_hold_new(&o->target, o->timeout_ms,
                              (struct outage_wish){.node = r->node.id,
                                                   .run_id = run_id,
                                                   .is_retirement = true,
                                                   .allows_outage = r->given->allows_outage,
                                                   .journal = r->journal});
    return true;
}

/* Returns false if another operator has taken the retirement over. */
static bool share_step(struct retirement *r, const char *step)
{
    struct err_text text;
    if (change_journal_share_progress(r->journal, step, (struct action_brokers){0}, &text) !=
        ERR_NONE) {
        text_format(r->message, "%s", text.text);
        return false;
    }
    return true;
}

static void end_procedure(const struct retirement *r, const char *status)
{
    struct err_text text;
    if (change_journal_end_procedure(r->journal, status, &text) != ERR_NONE) {
        PRINT_ERROR("%s", TEXT_SAFE(text.text));
    }
}

static int drain_node(const struct retirement *r)
{
    struct action_step drain = {.action = &action_drain,
                                .words = {r->id},
                                .on_poll = r->hold != NULL ? outage_hold_renew : NULL,
                                .ctx = r->hold};
    int status = r->node.is_broker ? action_steps_run(r->options, &drain) : RUN_ACTION_DONE;
    if (status == RUN_ACTION_FAILED && r->hold != NULL) {
        end_procedure(r, "failed");
    }
    return status;
}

static int conclude(struct retirement *r, int status)
{
    r->message[0] = '\0';
    if (r->hold != NULL && !outage_hold_release(r->hold, r->message)) {
        return RUN_ACTION_FAILED;
    }
    text_format(r->message,
                status == RUN_ACTION_DONE
                    ? "Node %s is retired. It would join again if it were started."
                    : "node %s is not retired; correct the cause above, and repeat the command",
                r->id);
    if (status == RUN_ACTION_DONE) {
        end_procedure(r, "done");
        (void)close_earlier_runs(r, true, NULL); /* One that is still running ends by itself. */
        advise_removal(&r->options->target, r->node.id, r->node.host, r->message);
    }
    return status;
}

static int run_steps(struct retirement *r)
{
    bool is_dry_run = r->options->dry_run;
    if (!is_dry_run && !(begin_procedure(r) && share_step(r, "step 1 of 3, moving its replicas"))) {
        return RUN_ACTION_FAILED;
    }
    int status = drain_node(r);
    if (status != RUN_ACTION_DONE) {
        return conclude(r, status);
    }
    if (is_dry_run) {
        text_format(r->message, "Dry run: nothing was changed.");
        return status;
    }
    if (!share_step(r, "step 2 of 3, stopping it") || !stop_node(r) ||
        !share_step(r, "step 3 of 3, unregistering it")) {
        text_add(r->message, "; repeat the command to continue");
        return RUN_ACTION_FAILED;
    }
    return conclude(r, remove_node(r));
}

static int retire(struct retirement *r)
{
    const struct options *o = r->options;
    struct err_text text;
    if (!await(r, o->timeout_ms, read_node)) {
        return RUN_ACTION_UNKNOWN;
    }
    if (!r->node.is_broker && !r->is_voter && !r->is_running) {
        text_format(r->message,
                    "node %s is neither a broker nor a voter; to remove a controller's "
                    "registration, run `barnabas broker unregister --controller %s`",
                    r->id, r->id);
        return RUN_ACTION_FAILED;
    }
    print_steps(r);
    if ((r->is_running && restart_command_rejects(r->given->command, &r->node, r->message)) ||
        !await(r, o->timeout_ms, can_remove_voter) || strands_held_topics(r)) {
        return RUN_ACTION_FAILED;
    }
    if (!action_steps_are_permitted(o, r->cluster_id, r->id, &text)) {
        text_format(r->message, "%s", text.text);
        return RUN_ACTION_FAILED;
    }
    return run_steps(r);
}

int broker_retire_run(const struct options *o)
{
    const struct restart_options *given = o->own;
    struct retirement r = {o, given, .plan.allows_outage = given->allows_outage,
                           .node.id = given->node};
    r.id = arena_printf(&r.arena, "%d", (int)r.node.id);
    r.journal = change_journal_new();
    change_journal_connect(r.journal, &o->target, o->timeout_ms);
    int status = retire(&r);
    action_runner_print_notice(r.journal);
    outage_hold_free(r.hold);
    change_journal_free(r.journal);
    arena_free(&r.arena);
    return action_steps_finish(o, status, r.message);
}
