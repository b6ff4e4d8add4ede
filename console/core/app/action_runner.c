/* Happy path: poll the cluster, build the plan, check it again against fresh metadata, send the
 * admin requests, and poll until the result is visible.
 *
 * Failure modes: the plan cannot be applied, no longer matches the cluster or is rejected
 * (RUN_ACTION_FAILED); the cluster does not respond in time, before or after the request is sent
 * (RUN_ACTION_UNKNOWN). */
#include "console/core/app/action_runner.h"

#include <signal.h>

#include "common/wire/kafka_error.h"
#include "common/wire/topic_name.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/app/output/print_action.h"
#include "console/core/app/plan_files.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/action_query.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/throttle_batches.h"
#include "console/core/engine/undo.h"
#include "console/core/executor/action_executor.h"
#include "console/core/poller/identify_contexts.h"
#include "console/core/poller/session.h"

struct runner {
    struct action_run *run;
    const struct options *options;
    struct action *action;
    struct action_spec *spec; /* NULL once the action has taken it. */
    const char *only_topic;   /* See struct poll_scope. */
    struct session session;   /* Its deadline ends the run if a poll takes too long. */
    uint64_t transfer_mark;   /* See admin_client_has_transferred_since(). */
    int64_t timeout_ms;
    bool finished; /* The result is final, and nothing more is sent. */
    struct executor executor;
    struct progress_printer progress;
    char poll_error[TEXT_MAX];
    bool access_denied; /* The cluster rejected the console's connections. */
    bool planned;       /* The plan is complete. */
    bool awaits_rights; /* Only the check of the user's rights keeps it from starting. */
    bool validating;    /* A dry run has not received the result of the broker's validation. */
    bool validated;
    struct err_text start_error; /* The reason why the action could not start, or empty. */
};

/* Returns the value for poll_scope.only_topic. */
static const char *choose_only_topic(const struct action_spec *spec, struct arena *arena)
{
    enum action_topics topics = spec->ops->reads.topics;
    bool names_one = spec->marks == NULL && topic_name_valid(wire_str(spec->topic), NULL);
    return topics == READS_NO_TOPICS                 ? ""
           : topics != READS_ALL_TOPICS && names_one ? arena_strdup(arena, spec->topic)
                                                     : NULL;
}

static void set_poll_scope(struct runner *p)
{
    /* A change needs few objects, and the first pass of DescribeStatistics lists all. */
    struct poll_scope scope = {.parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS,
                               .standard_apis = true};
    scope.parts |= p->options->target.standard_apis ? 0 : 1u << MODEL_HEALING;
    if (p->spec != NULL) {
        action_spec_poll_scope(p->spec, &scope);
    } else {
        action_poll_scope(p->action, &scope);
    }
    scope.only_topic = arena_strdup_or_null(&scope.arena, p->only_topic);
    scope.services = (scope.parts & services_parts()) != 0 ? p->options->target.settings : NULL;
    scope.standard_apis = (scope.standard_apis && scope.history == NULL && scope.survey_id == 0) ||
                          p->options->target.standard_apis;
    scope.broken_links &= !p->options->target.standard_apis;
    poll_set_scope(p->session.poll, &scope);
}

static void finish(struct runner *p)
{
    p->finished = true;
    executor_stop(&p->executor);
    /* The current loop iteration finishes, so callbacks must check p->finished. */
    session_stop(&p->session);
}

/* A waiting step that could not be continued later, such as the pause of a group for a reset, is
 * asked to stop instead, so that it cleans up and has an outcome. A second signal does not wait. */
static void on_interrupt(void *ctx, int number)
{
    struct runner *p = ctx;
    (void)number;
    if (p->executor.request.progress[0] != '\0' && p->action->spec.ops->replay.resume == NULL &&
        !p->action->stop) {
        p->action->stop = true;
        return;
    }
    p->run->interrupted = true;
    finish(p);
}

static int64_t poll_timeout_ms(const struct runner *p)
{
    bool runs_in_cluster = p->action->intent.is_stored || p->action->spec.ops->reads.store;
    return MAX(p->timeout_ms, runs_in_cluster ? INTENT_SILENCE_MS : 0);
}

/* Between batches of partitions, a problem must have the time to show. At the end of an intent, the
 * brokers must have the time to learn its last moves. */
static bool needs_usual_pace(const struct action *a)
{
    return a->plan.is_intent || (action_has_more(a) && a->batch.phase != ACTION_PHASE_RESOURCE);
}

static void on_response(void *ctx, const struct action_response *response)
{
    struct runner *p = ctx;
    if (p->finished) { /* The loop also runs for the journal's last write. */
        return;
    }
    action_on_response(p->action, response, clock_ms());
    executor_advance(&p->executor);
    if (action_wants_snapshot(p->action, clock_ms())) {
        bool ended = p->action->state == ACTION_OUTCOME;
        session_set_deadline(&p->session, ended ? ACTION_WATCH_MS + p->action->spec.extra_timeout_ms
                                                : poll_timeout_ms(p));
        poll_set_hurried(p->session.poll, !needs_usual_pace(p->action));
        poll_now(p->session.poll);
    } else if (p->action->state != ACTION_IN_FLIGHT) {
        finish(p);
    }
}

/* Names every --confirm option, in the order and the form in which a shell command needs them. */
static void explain_confirmation(struct runner *p)
{
    LOCAL_BYTES(options);
    if (p->action->protected_name != NULL) {
        kafka_command_option(&options, "--confirm", p->action->protected_name);
    }
    if (p->action->plan.confirm_name[0] != '\0') {
        kafka_command_option(&options, "--confirm", p->action->plan.confirm_name);
    }
    ASSERT(options.data != NULL);
    err_set(&p->start_error, "nothing was changed: this action requires%.400s",
            (const char *)options.data);
}

/* Checks the --confirm values against the cluster or resource names that the action requires as
 * confirmation. Returns false if one is missing or wrong. */
static bool submit_names(struct runner *p)
{
    for (int i = 0; p->action->state == ACTION_TYPING; i++) {
        const char *required = action_required_name(p->action);
        const char *typed = i < OPTIONS_MAX_CONFIRM ? p->options->confirm[i] : NULL;
        typed = p->run->confirmed ? required : typed;
        if (typed == NULL || !action_submit_name(p->action, typed, clock_ms())) {
            explain_confirmation(p);
            return false;
        }
    }
    return true;
}

static void on_validated(void *ctx, const struct action_response *response)
{
    struct runner *p = ctx;
    p->validating = response->error != ERR_NONE || action_error_is_ambiguous(response->code);
    p->validated = !p->validating && response->code == KAFKA_NONE;
    if (response->error != ERR_NONE) {
        err_set(&p->start_error, "cannot validate the change: %s", response->why);
    } else if (!p->validated) {
        err_set(&p->start_error, "the change did not pass the broker's validation: %s: %s",
                kafka_error_name(response->code), text_or(response->message, ""));
    }
    finish(p);
}

/* Starts the complete plan, unless it is impossible or this is a dry run. */
static void start(struct runner *p)
{
    struct action *a = p->action;
    p->planned = true;
    /* A user who may not run a plan may still write it down for one who may. */
    if ((a->plan.possible || a->plan.already_applied || a->plan.is_unauthorized) &&
        (!plan_files_save(a, true, p->options->rollback_path, &p->start_error) ||
         !plan_files_save(a, false, p->options->plan_path, &p->start_error))) {
        finish(p);
        return;
    }
    if (!p->options->dry_run) {
        executor_advance(&p->executor);
    } else if (a->plan.possible && executor_validate(&p->executor, on_validated)) {
        p->validating = true;
        return;
    }
    if (!a->plan.possible || p->options->dry_run) {
        finish(p);
        return;
    }
    action_confirm(a, clock_ms());
    if (!submit_names(p)) {
        finish(p);
        return;
    }
    if (a->state == ACTION_PASSWORD) {
        action_submit_password(a, p->run->password, clock_ms());
    }
    /* Print the plan before executing it, because a reassignment may take hours. */
    if (p->run->plan_to != NULL) {
        print_plan(a, p->options, p->run->plan_to);
        fflush(p->run->plan_to);
        p->run->plan_printed = true;
    }
    poll_set_hurried(p->session.poll, true);
    poll_now(p->session.poll);
}

/* The check of the rights has a timeout of its own. */
static void start_if_authorized(struct runner *p)
{
    p->awaits_rights = rights_are_awaited(p->action);
    if (p->awaits_rights) {
        session_clear_deadline(&p->session);
        executor_query(&p->executor);
    } else {
        start(p);
    }
}

static void on_rights(void *ctx)
{
    struct runner *p = ctx;
    if (p->awaits_rights) {
        session_set_deadline(&p->session,
                             2 * p->timeout_ms + action_spec_planning_ms(&p->action->spec));
        start_if_authorized(p);
    }
}

/* A survey that is too slow leaves the figures unknown, but does not prevent the change. */
static void on_timeout(void *ctx)
{
    struct runner *p = ctx;
    if (!p->finished && admin_client_has_transferred_since(&p->transfer_mark)) {
        session_set_deadline(&p->session,
                             p->timeout_ms + action_spec_planning_ms(&p->action->spec));
        return;
    }
    if (p->finished || p->planned || p->action->plan.survey == NULL) {
        finish(p);
        return;
    }
    p->action->plan.survey = NULL;
    set_poll_scope(p);
    /* The survey's poll must end before the one that checks the plan can start. */
    session_set_deadline(&p->session,
                         2 * p->timeout_ms + action_spec_planning_ms(&p->action->spec));
    start_if_authorized(p);
}

static bool open_action(struct runner *p, const struct model *m)
{
    struct target target = target_for_cluster(&p->options->target, m->cluster_id);
    struct action_spec *spec = p->spec;
    identify_contexts_remember(&target, m->cluster_id);
    if (target.read_only && !p->options->dry_run) {
        return ERR_FAIL(&p->start_error, false,
                        "this console is read-only, because read.only is set for cluster %.60s in "
                        "console.ini; use --dry-run to preview the action",
                        m->cluster_id);
    }
    p->spec = NULL;
    if (action_open(p->action, m, p->options->target.bootstrap, spec, &p->start_error) !=
        ERR_NONE) {
        return false;
    }
    p->start_error.text[0] = '\0';
    if (action_spec_planning_ms(&p->action->spec) > action_spec_planning_ms(spec)) {
        /* Opening the action has added a query, which takes time. */
        session_set_deadline(&p->session,
                             p->options->timeout_ms + action_spec_planning_ms(&p->action->spec));
    }
    p->action->awaits_survey = true;
    p->action->command_config = p->options->target.command_config;
    p->action->protected_name = target.is_protected ? target.context : NULL;
    return true;
}

/* Plans the action from a complete poll. A plan may need several, until its data has arrived. The
 * duration of a copy also depends on the throttle. */
static void plan(struct runner *p, const struct model *m)
{
    bool was_surveying = p->action->plan.survey != NULL;
    if (p->spec == NULL) {
        action_on_snapshot(p->action, m);
    } else if (p->spec->ops->reads.topics == READS_NAMED_TOPIC &&
               model_find_topic(m, p->spec->topic) == NULL &&
               poll_read_all_topics(p->session.poll)) {
        return;
    } else if (open_action(p, m)) {
        poll_set_hurried(p->session.poll, true); /* The plan may need more data. */
    } else {
        finish(p);
        return;
    }
    set_poll_scope(p);
    if (p->action->plan.survey != NULL) {
        (void)poll_read_all_topics(p->session.poll);
    }
    if (was_surveying ? m->survey_id != 0 : p->action->plan.survey != NULL) {
        /* A broker that is slow to answer the survey must not use up the time of the change. */
        session_set_deadline(&p->session,
                             p->timeout_ms + action_spec_planning_ms(&p->action->spec));
    }
    if (p->action->state == ACTION_OUTCOME) {
        err_set(&p->start_error, "%s", p->action->headline);
        action_free(p->action);
        finish(p);
    } else if (p->action->plan.pending || throttle_awaits_rates(p->action, m, 1)) {
        executor_query(&p->executor);
    } else if (p->action->plan.survey == NULL) {
        start_if_authorized(p);
    }
}

static void report_progress(struct runner *p)
{
    if (!p->run->quiet) {
        p->progress.target = &p->options->target;
        p->progress.prints_title = !p->run->plan_printed;
        print_progress(&p->progress, p->action, clock_ms());
    }
}

static void advance(struct runner *p)
{
    struct action *a = p->action;
    report_progress(p);
    if (a->plan.copies_data) {
        set_poll_scope(p);
    }
    if (a->state == ACTION_READY) {
        /* Stop the polling timeout; the admin request about to be sent has its own. */
        session_clear_deadline(&p->session);
    }
    executor_advance(&p->executor);
    /* A new preview means that the cluster changed after the plan was printed. */
    if (a->state == ACTION_PREVIEW ||
        (a->state == ACTION_OUTCOME && !action_wants_snapshot(a, clock_ms()))) {
        finish(p);
    }
}

static void on_snapshot(void *ctx, const struct model *m)
{
    struct runner *p = ctx;
    bool is_reading = p->validating || (p->action->running_query != NULL && !p->action->query);
    if (action_query_progress(p->action, clock_ms())[0] != '\0') {
        is_reading = true; /* The query takes just as long again after the confirmation. */
        report_progress(p);
    }
    if (is_reading && p->action->spec.ops->reads.store && m->unreachable_ms == 0) {
        session_set_deadline(&p->session, p->timeout_ms);
    }
    if (p->finished || p->validating) {
        return;
    }
    if (p->planned && m->unreachable_ms == 0) {
        /* Restart the timeout after each successful poll, so that a long reassignment can
         * finish. */
        if (p->action->state == ACTION_VERIFYING) {
            session_set_deadline(&p->session, poll_timeout_ms(p));
        }
        action_on_snapshot(p->action, m);
        advance(p);
    }
}

static void on_poll_end(void *ctx, const char *why)
{
    struct runner *p = ctx;
    change_journal_keep_alive(p->run->journal);
    if (p->run->on_poll != NULL) {
        p->run->on_poll(p->run->ctx);
    }
    if (p->finished) {
        return;
    }
    snprintf(p->poll_error, sizeof p->poll_error, "%s", why);
    const struct model *m = p->session.model;
    const struct model_part *cluster = m != NULL ? &m->parts[MODEL_CLUSTER] : NULL;
    if (why[0] == '\0' && cluster != NULL && cluster->read_ms == 0 && cluster->error != NULL) {
        /* The node responded but provided no metadata, as happens when the bootstrap address is a
         * controller. Retrying would not help. */
        snprintf(p->poll_error, sizeof p->poll_error, "%s", cluster->error);
        finish(p);
    } else if (why[0] != '\0' && !p->planned && poll_auth_failed(p->session.poll)) {
        p->access_denied = true;
        finish(p);
    } else if (why[0] == '\0' && m != NULL && !p->planned && !p->awaits_rights) {
        plan(p, m);
    } else if (p->planned && action_wants_snapshot(p->action, clock_ms())) {
        poll_now(p->session.poll);
    }
}

/* A declared state is reached only once a poll has shown it. Accepted requests do not suffice,
 * because a client may create a deleted topic again. */
static void report_remaining_drift(struct action *a)
{
    if (a->plan.is_declared && a->state == ACTION_OUTCOME && a->result == ACTION_DONE &&
        !a->verified) {
        a->result = a->observed[0] != '\0' ? ACTION_PARTIAL : ACTION_UNKNOWN;
        text_format(a->headline,
                    "The changes were made, but the cluster was not seen to match the file.");
        text_format(a->advice,
                    "A client may have reverted some. Use --dry-run to list the differences.");
    }
}

/* A dry run that exports its plan as a file is useful to a user who may not run that plan. */
static bool is_unauthorized_export(const struct runner *p)
{
    const struct options *o = p->options;
    return p->action->plan.is_unauthorized && o->dry_run && p->start_error.text[0] == '\0' &&
           (o->format == FORMAT_CSV || o->plan_path != NULL || o->rollback_path != NULL);
}

/* The moves of an interrupted change go on, and may end while its continuation is being checked. */
static bool needs_new_review(const struct action *a)
{
    return a->replanned && !(a->spec.entry != NULL && !a->spec.undo && a->plan.already_applied);
}

static int status_of(const struct runner *p)
{
    const struct action *a = p->action;
    if ((!p->planned && p->start_error.text[0] == '\0') || p->validating) {
        return RUN_ACTION_UNKNOWN;
    }
    if (p->start_error.text[0] != '\0' || (!a->plan.possible && !a->plan.already_applied) ||
        needs_new_review(a)) {
        return RUN_ACTION_FAILED;
    }
    if (p->options->dry_run && a->plan.is_declared && a->plan.possible) {
        return RUN_ACTION_DRIFT;
    }
    if (p->options->dry_run || a->plan.already_applied) {
        return a->plan.possible && (action_left_out_count(a) > 0 || a->plan.expects_refusal)
                   ? RUN_ACTION_FAILED
                   : RUN_ACTION_DONE;
    }
    if (a->state != ACTION_OUTCOME || a->result == ACTION_UNKNOWN) {
        return RUN_ACTION_UNKNOWN;
    }
    return a->result == ACTION_DONE ? RUN_ACTION_DONE : RUN_ACTION_FAILED;
}

/* Returns the message to print when the command ends without a result from the cluster, as in a dry
 * run. */
static const char *final_message(const struct runner *p)
{
    const struct action *a = p->action;
    if (p->start_error.text[0] != '\0') {
        return p->start_error.text;
    }
    if (needs_new_review(a)) {
        return "Nothing was sent: the cluster changed while the plan was being checked. Review the "
               "updated plan and run the command again.";
    }
    if (!a->plan.possible) {
        return "Nothing was changed.";
    }
    if (p->options->dry_run) {
        return p->validated    ? "Dry run: nothing was changed. The broker validated the request."
               : p->validating ? "Dry run: nothing was changed. The broker did not validate the "
                                 "request in time."
                               : "Dry run: nothing was changed.";
    }
    if (p->run->interrupted) {
        return a->sent_count == 0 ? "Interrupted: nothing was sent."
                                  : "Interrupted: requests already sent still take effect.";
    }
    if (a->state == ACTION_VERIFYING) {
        return "The action started, but its progress could not be read from the cluster.";
    }
    return a->state == ACTION_OUTCOME ? ""
                                      : "Nothing was sent: timed out while checking the plan "
                                        "against the cluster. If it is "
                                        "only busy, raise --timeout.";
}

/* Sets the message of a run that ended before it had a complete plan. */
static void explain_missing_plan(const struct runner *p, char out[TEXT_MAX])
{
    if (p->access_denied) {
        text_add(out, "nothing was sent: %s", p->poll_error);
    } else if (p->run->interrupted) {
        text_add(out, "interrupted: nothing was sent");
    } else {
        text_add(out, "timed out after %g s, nothing was sent: %s", (double)p->timeout_ms / 1000.0,
                 p->action->plan.pending    ? p->action->plan.notice
                 : p->poll_error[0] != '\0' ? p->poll_error
                                            : "no complete response from the cluster");
    }
}

static void run_loop(struct runner *p)
{
    session_set_deadline(&p->session, p->timeout_ms + action_spec_planning_ms(p->spec));
    session_catch_signal(&p->session, SIGINT);
    session_catch_signal(&p->session, SIGTERM);
    executor_init(&p->executor, p->run->journal, p->session.client, p->action, on_response, p);
    p->executor.timeout_ms = p->timeout_ms;
    p->executor.on_rights = on_rights;
    p->executor.host = (struct action_host){&p->session.loop, &p->options->target,
                                            p->options->target.read_only || p->options->dry_run,
                                            p->options->has_timeout ? p->options->timeout_ms : 0};
    poll_set_interval(p->session.poll, POLL_MIN_GAP_MS);
    set_poll_scope(p);
    if (!p->options->target.standard_apis) {
        change_journal_begin_sharing(p->run->journal, p->session.client);
    }
    session_run(&p->session);
    poll_set_paused(p->session.poll, true);
    change_journal_end_sharing(p->run->journal);
    executor_free(&p->executor);
}

void action_runner_print_notice(struct change_journal *journal)
{
    const char *notice = change_journal_take_notice(journal, TEXT_BUFFER);
    if (notice != NULL) {
        PRINT_ERROR("%s", notice);
    }
}

int action_runner_run(struct action_run *run, struct action_spec *spec)
{
    static const struct session_events events = {on_snapshot, on_poll_end, on_timeout,
                                                 on_interrupt};
    const struct options *o = run->options;
    struct runner p = {.run = run, .options = o, .action = &run->action, .spec = spec};
    int status = RUN_ACTION_USAGE;
    LOCAL_ARENA(arena);
    p.only_topic = choose_only_topic(spec, &arena);
    p.timeout_ms = o->timeout_ms + spec->extra_timeout_ms;
    memset(&run->action, 0, sizeof run->action);
    run->plan_printed = run->interrupted = false;
    run->message[0] = '\0';
    session_open(&p.session, &events, &p);
    if (session_start_poller(&p.session, &o->target, MAX(POLL_STAGE_MS, options_stage_ms(o)),
                             o->timeout_ms, &p.start_error) == ERR_NONE &&
        session_connect(&p.session, &o->target, &p.start_error) == ERR_NONE) {
        if (o->target.read_only || o->dry_run) {
            admin_client_set_read_only(p.session.client);
        }
        run_loop(&p);
        print_progress_end(&p.progress);
        report_remaining_drift(p.action);
        status = is_unauthorized_export(&p) && action_left_out_count(p.action) == 0
                     ? RUN_ACTION_DONE
                     : status_of(&p);
        if (status == RUN_ACTION_DONE && !o->dry_run && p.action->plan.is_declared) {
            change_journal_supersede(run->journal, p.action);
        }
        action_runner_print_notice(run->journal);
    }
    run->refused = !p.planned || p.start_error.text[0] != '\0';
    if (!p.planned && p.start_error.text[0] == '\0') {
        explain_missing_plan(&p, run->message);
        action_free(p.action);
    } else {
        text_add(run->message, "%s", final_message(&p));
    }
    if (p.spec != NULL) {
        action_spec_free(p.spec);
    }
    session_close(&p.session);
    return status;
}
