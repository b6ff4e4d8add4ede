/* Runs one admin action from the command line.
 *
 * Happy path: poll the cluster, build and print the plan, check it again against fresh metadata,
 * send the admin requests, and poll until the result is visible.
 *
 * Failure modes: the plan cannot be applied, no longer matches the cluster or is rejected
 * (RUN_ACTION_FAILED); the cluster does not respond in time, before or after the request is sent
 * (RUN_ACTION_UNKNOWN). */
#include "console/app/run_action.h"

#include <signal.h>
#include <string.h>
#include <uv.h>

#include "common/base/assert.h"
#include "common/secrets/secrets.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/kinds/offsets_csv.h"
#include "console/model/clock.h"
#include "console/actions/action_executor.h"
#include "console/cluster/admin_client.h"
#include "console/cluster/poller.h"
#include "console/app/json_output.h"
#include "console/app/poll_priorities.h"
#include "console/app/print_action.h"
#include "console/actions/engine/replication_throttle.h"
#include "console/cluster/config/password_source.h"
#include "console/model/transactions.h"

struct action_run {
    const struct options *options;
    uv_loop_t loop;
    uv_timer_t timeout; /* Ends the command if a poll of the cluster takes too long. */
    uv_signal_t interrupt;
    uv_signal_t terminate;
    bool interrupted; /* SIGINT or SIGTERM was received. */
    bool finished;    /* The result is final, and nothing more is sent. */
    struct poll *poll;
    struct admin_client *client;
    struct journal *journal;
    struct executor executor;
    struct action action;
    struct action_spec spec;
    char *password; /* The password to set, or NULL. */
    struct progress_printer progress;
    const struct model *model; /* The cluster state from the latest poll. */
    /* The reason to print on a timeout: the last poll error, or which cluster data is missing. */
    char why[512];
    bool pending;       /* Planning needs cluster data that has not been fetched yet. */
    bool access_denied; /* The cluster rejected the console's connections. */
    bool opened;
    bool validating; /* A dry run has not received the result of the broker's validation. */
    bool validated;
    bool printed;                /* The confirmed plan has been printed. */
    struct err_text start_error; /* The reason why the action could not start, or empty. */
};

/* Returns true if the command takes the id of a past action as its argument. */
static bool takes_entry_id(enum command_id command)
{
    return command == COMMAND_UNDO || command == COMMAND_RESUME;
}

static enum err parse_spec(const struct options *o, struct action_spec *spec, struct err_text *text)
{
    if (takes_entry_id(o->command->id)) {
        /* Undo and resume have no arguments to parse here; their parameters come from the action
         * journal. */
        return ERR_NONE;
    }
    return action_spec_parse(spec, o->command, o->words, o->word_count, clock_ms(), text);
}

static void build_poll_scope(const struct action_run *p, struct poll_scope *want)
{
    const struct options *o = p->options;
    const struct action_spec *spec = &p->spec;
    /* A change needs few objects, and the first pass of DescribeStatistics lists all. */
    *want = (struct poll_scope){.parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS,
                                .standard_apis = true};
    if (spec->ops != NULL) {
        action_poll_scope(p->opened ? &p->action : &(struct action){.spec = *spec}, want);
        return;
    }
    poll_scope_add_log_dirs(spec, want);
    if (o->command->id == COMMAND_RESET) {
        want->parts |= 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS;
        poll_scope_add_group(want, o->words[0]);
        poll_scope_add_entry(spec->selection, want);
        want->at_ms = spec->reset_target == ACTION_TO_TIME ? spec->offset : 0;
    } else if (spec->id == ACTION_THROTTLE) {
        want->parts |= 1u << MODEL_SETTINGS;
        want->broker_settings = true;
    } else if (spec->id == ACTION_SECURITY) {
        want->parts |= MODEL_SECURITY_PARTS;
    } else if (spec->id == ACTION_ABORT_TRANSACTION) {
        want->parts |= 1u << MODEL_TRANSACTIONS | 1u << MODEL_QUORUM;
        want->everything = true;
    } else if (spec->id == ACTION_CONFIG) {
        want->parts |= 1u << MODEL_SETTINGS;
        poll_scope_add_settings(want, spec->topic, spec->broker);
    } else if (spec->id == ACTION_GROUP_DELETE ||
               (o->command->id == COMMAND_UNDO && spec->id == ACTION_RESET)) {
        want->parts |= 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS;
        poll_scope_add_group(want, spec->group);
        poll_scope_add_entry(spec->entry, want);
    } else if (o->command->id == COMMAND_REASSIGN || o->command->id == COMMAND_REBALANCE ||
               spec->id == ACTION_TOPIC_REPLICAS || spec->id == ACTION_REPLAY) {
        want->broker_settings = !p->opened || throttle_wants_rates(&p->action);
        want->parts |= 1u << MODEL_LOG_DIRS | (want->broker_settings ? 1u << MODEL_SETTINGS : 0);
    }
}

/* Loads the journal entry to undo or resume. */
static enum err load_entry(struct action_run *p, struct err_text *text)
{
    struct journal_entry *entry = NULL;
    enum err e = journal_load(p->journal, p->options->words[0], &entry, text);
    if (e == ERR_NONE) {
        e = action_spec_replay(&p->spec, entry, p->options->command->id == COMMAND_UNDO, text);
        if (e != ERR_NONE) {
            journal_entry_free(entry);
        }
    }
    return e;
}

/* `restore` moves leaderships back to a broker by undoing an earlier `evacuate` command. This finds
 * that command in the action journal. It needs the cluster id, so it must run after the first
 * poll. */
static enum err find_evacuation(struct action_run *p, struct err_text *text)
{
    const char *id = p->model->cluster_id == NULL ? "" : p->model->cluster_id;
    int32_t broker = p->spec.broker;
    struct journal_entry *entry = journal_find_evacuation(p->journal, id, broker);
    if (entry == NULL) {
        action_spec_restore(&p->spec, broker);
        return ERR_NONE;
    }
    enum err e = action_spec_replay(&p->spec, entry, true, text);
    if (e != ERR_NONE) {
        journal_entry_free(entry);
    }
    return e;
}

static void finish(struct action_run *p)
{
    p->finished = true;
    executor_stop(&p->executor);
    /* uv_stop() lets the current loop iteration finish, so callbacks must check p->finished. */
    uv_stop(&p->loop);
}

static void on_timeout(uv_timer_t *timer)
{
    finish(timer->data);
}

static void on_interrupt(uv_signal_t *signal, int number)
{
    struct action_run *p = signal->data;
    (void)number;
    p->interrupted = true;
    finish(p);
}

static void on_response(void *ctx, const struct action_response *response)
{
    struct action_run *p = ctx;
    action_on_response(&p->action, response, clock_ms());
    executor_advance(&p->executor);
    if (action_wants_snapshot(&p->action, clock_ms())) {
        bool ended = p->action.state == ACTION_OUTCOME;
        uv_timer_start(&p->timeout, on_timeout,
                       ended ? ACTION_WATCH_MS : (uint64_t)p->options->timeout_ms, 0);
        poll_now(p->poll);
    } else if (p->action.state != ACTION_IN_FLIGHT) {
        finish(p);
    }
}

/* Checks the --confirm values against the cluster or resource names that the action requires as
 * confirmation. Returns false if one is missing or wrong. */
static bool submit_names(struct action_run *p)
{
    for (int i = 0; p->action.state == ACTION_TYPING; i++) {
        const char *required = action_required_name(&p->action);
        const char *typed = i < OPTIONS_MAX_CONFIRM ? p->options->confirm[i] : NULL;
        if (typed == NULL || !action_submit_name(&p->action, typed, clock_ms())) {
            err_set(&p->start_error, "nothing was changed: this action requires --confirm %.300s",
                    required);
            return false;
        }
    }
    return true;
}

/* Discards a plan that is still waiting for cluster data, so that it is rebuilt after the next
 * poll. */
static void close_pending(struct action_run *p)
{
    snprintf(p->why, sizeof p->why, "%s", p->action.plan.notice);
    p->pending = true;
    p->spec = p->action.spec;
    p->action.spec = (struct action_spec){0};
    action_free(&p->action);
    p->opened = false;
}

static void on_validated(void *ctx, const struct action_response *response)
{
    struct action_run *p = ctx;
    p->validating = response->error != ERR_NONE || action_error_is_ambiguous(response->code);
    p->validated = !p->validating && response->code == KAFKA_NONE;
    if (response->error != ERR_NONE) {
        err_set(&p->start_error, "cannot validate the change: %s", response->why);
    } else if (!p->validated) {
        err_set(&p->start_error, "the change did not pass the broker's validation: %s: %s",
                kafka_error_name(response->code),
                response->message == NULL ? "" : response->message);
    }
    finish(p);
}

/* Plans the action once the cluster has been polled, and starts it unless this is a dry run. */
static void open_action(struct action_run *p)
{
    bool finds = p->options->command->id == COMMAND_RESTORE && p->spec.entry == NULL;
    struct target target = target_for_cluster(&p->options->target, p->model->cluster_id);
    p->opened = true;
    if (target.read_only && !p->options->dry_run) {
        err_set(&p->start_error,
                "this console is read-only, because read.only is set for cluster %.60s in "
                "console.ini; use --dry-run to preview the action",
                p->model->cluster_id);
        action_spec_free(&p->spec);
        finish(p);
        return;
    }
    if (finds && find_evacuation(p, &p->start_error) != ERR_NONE) {
        finish(p);
        return;
    }
    if (action_open(&p->action, p->model, p->options->target.bootstrap, &p->spec,
                    &p->start_error) != ERR_NONE) {
        finish(p);
        return;
    }
    if (p->action.plan.pending) {
        close_pending(p);
        return;
    }
    p->action.command_config = p->options->target.command_config;
    p->action.protected_name = target.is_protected ? target.context : NULL;
    if (!p->options->dry_run) {
        executor_advance(&p->executor);
    } else if (p->action.plan.possible && executor_validate(&p->executor, on_validated)) {
        p->validating = true;
        return;
    }
    if (!p->action.plan.possible || p->options->dry_run) {
        finish(p);
        return;
    }
    snprintf(p->action.password, sizeof p->action.password, "%s",
             p->password == NULL ? "" : p->password);
    /* On the command line there is no "press y" prompt, so confirm the plan automatically. */
    action_confirm(&p->action, clock_ms());
    if (!submit_names(p)) {
        finish(p);
        return;
    }
    /* Print the plan before executing it, because a reassignment may take hours. */
    if (p->options->format == FORMAT_TABLE) {
        print_plan(&p->action, stdout);
        fflush(stdout);
        p->printed = true;
    }
    poll_now(p->poll);
}

static void advance(struct action_run *p)
{
    print_progress(&p->progress, &p->action, clock_ms());
    if (p->action.plan.copies_data) {
        struct poll_scope want;
        build_poll_scope(p, &want);
        poll_set_scope(p->poll, &want);
    }
    if (p->action.state == ACTION_READY) {
        /* Stop the polling timeout; the admin request about to be sent has its own. */
        uv_timer_stop(&p->timeout);
    }
    executor_advance(&p->executor);
    switch (p->action.state) {
    case ACTION_READY:
    case ACTION_VERIFYING:
        break;
    case ACTION_OUTCOME:
        if (!action_wants_snapshot(&p->action, clock_ms())) {
            finish(p);
        }
        break;
    /* The cluster changed after the plan was printed, so exit without applying it. */
    case ACTION_PREVIEW:
        finish(p);
        break;
    case ACTION_RESUME_PROMPT:
    case ACTION_TYPING:
    case ACTION_PASSWORD:
    case ACTION_CHECKING:
    case ACTION_IN_FLIGHT:
    case ACTION_CLOSED:
        break;
    }
}

static void on_snapshot(void *ctx, const struct model *m)
{
    struct action_run *p = ctx;
    if (p->finished || p->validating) {
        return;
    }
    model_unref(p->model);
    p->model = model_ref(m);
    if (p->opened && m->unreachable_ms == 0) {
        /* Restart the timeout after each successful poll, so that a long reassignment can
         * finish. */
        if (p->action.state == ACTION_VERIFYING) {
            uv_timer_start(&p->timeout, on_timeout, (uint64_t)p->options->timeout_ms, 0);
        }
        action_on_snapshot(&p->action, m);
        advance(p);
    }
}

static void on_poll_end(void *ctx, const char *why)
{
    struct action_run *p = ctx;
    if (p->finished) {
        return;
    }
    if (!p->pending) {
        snprintf(p->why, sizeof p->why, "%s", why);
    }
    const struct model_part *cluster = p->model != NULL ? &p->model->parts[MODEL_CLUSTER] : NULL;
    if (why[0] == '\0' && cluster != NULL && cluster->read_ms == 0 && cluster->error != NULL) {
        /* The node responded but provided no metadata, as happens when the bootstrap address is a
         * controller. Retrying would not help. */
        snprintf(p->why, sizeof p->why, "%s", cluster->error);
        finish(p);
    } else if (why[0] != '\0' && !p->opened && poll_auth_failed(p->poll)) {
        p->access_denied = true;
        finish(p);
    } else if (why[0] == '\0' && p->model != NULL && !p->opened) {
        open_action(p);
    } else if (p->opened && action_wants_snapshot(&p->action, clock_ms())) {
        poll_now(p->poll);
    }
}

static int status_of(const struct action_run *p)
{
    const struct action *a = &p->action;
    if (!p->opened || p->validating) {
        return RUN_ACTION_UNKNOWN;
    }
    if (p->start_error.text[0] != '\0' || (!a->plan.possible && !a->plan.already_applied) ||
        a->replanned) {
        return RUN_ACTION_FAILED;
    }
    if (p->options->dry_run || a->plan.already_applied) {
        return RUN_ACTION_DONE;
    }
    if (a->state != ACTION_OUTCOME || a->result == ACTION_UNKNOWN) {
        return RUN_ACTION_UNKNOWN;
    }
    return a->result == ACTION_DONE ? RUN_ACTION_DONE : RUN_ACTION_FAILED;
}

/* Returns the message to print when the command ends without a result from the cluster, as in a dry
 * run. */
static const char *final_message(const struct action_run *p)
{
    const struct action *a = &p->action;
    if (p->start_error.text[0] != '\0') {
        return p->start_error.text;
    }
    if (a->replanned) {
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
    if (p->interrupted) {
        return a->sent_count == 0 ? "Interrupted: nothing was sent."
                                  : "Interrupted: requests already sent still take effect.";
    }
    if (a->state == ACTION_VERIFYING) {
        return "The action started, but its progress could not be read from the cluster.";
    }
    return a->state == ACTION_OUTCOME
               ? ""
               : "Nothing was sent: timed out while checking the plan against the cluster.";
}

static void print_outcome(const struct action_run *p, FILE *to)
{
    const struct action *a = &p->action;
    if (a->state == ACTION_OUTCOME) {
        fprintf(to, "%s\n", a->headline);
        fprintf(to, "%s%s", a->advice, a->advice[0] == '\0' ? "" : "\n");
        fprintf(to, "%s%s%s", a->observed[0] == '\0' ? "" : "Current state: ", a->observed,
                a->observed[0] == '\0' ? "" : "\n");
    } else {
        fprintf(to, "%s\n", final_message(p));
    }
    print_next_commands(a, p->options, to);
}

/* Reports a failure that occurred before there was a plan, and returns `status`. */
static int report_failure(const struct options *o, int status, const char *message)
{
    static const struct action none = {.state = ACTION_CLOSED};
    char safe[TEXT_MAX];
    fprintf(stderr, "barnabas: %s\n", text_sanitize(message, safe));
    if (o->format == FORMAT_JSON) {
        json_print_action(&none, status, message, stdout);
    }
    return status;
}

static int report(const struct action_run *p)
{
    char safe[TEXT_MAX];
    int status = status_of(p);
    if (!p->opened) {
        char message[TEXT_MAX] = "";
        if (p->access_denied) {
            text_add(message, "nothing was sent: %s", p->why);
        } else if (p->interrupted) {
            text_add(message, "interrupted: nothing was sent");
        } else {
            text_add(message, "timed out after %g s, nothing was sent: %s",
                     (double)p->options->timeout_ms / 1000.0,
                     p->why[0] == '\0' ? "no complete response from the cluster" : p->why);
        }
        return report_failure(p->options, status, message);
    }
    if (p->options->format == FORMAT_CSV && status == RUN_ACTION_DONE) {
        offsets_csv_write(&p->action.plan, stdout);
    } else if (p->options->format == FORMAT_JSON) {
        json_print_action(&p->action, status, final_message(p), stdout);
        if (action_resumable(&p->action)) {
            print_next_commands(&p->action, p->options, stderr);
        }
    } else if (p->start_error.text[0] != '\0') {
        if (p->action.state != ACTION_CLOSED) {
            print_plan(&p->action, stdout);
        }
        fprintf(stderr, "barnabas: %s\n", text_sanitize(p->start_error.text, safe));
    } else {
        if (!p->printed || p->action.replanned) {
            print_plan(&p->action, stdout);
        }
        print_outcome(p, stdout);
    }
    return fflush(stdout) == 0 ? status : RUN_ACTION_UNKNOWN;
}

/* Runs `barnabas plans` or `barnabas forget`, which use only the local action journal. */
static int run_journal_command(const struct options *o, struct journal *journal)
{
    struct err_text text;
    if (o->command->id == COMMAND_PLANS) {
        journal_print(journal, o->format == FORMAT_JSON, stdout);
        return fflush(stdout) == 0 ? RUN_ACTION_DONE : RUN_ACTION_UNKNOWN;
    }
    if (journal_forget(journal, o->words[0], &text) != ERR_NONE) {
        return report_failure(o, RUN_ACTION_FAILED, text.text);
    }
    return RUN_ACTION_DONE;
}

static void run_loop(struct action_run *p)
{
    struct poll_scope want;
    uv_timer_init(&p->loop, &p->timeout);
    p->timeout.data = p;
    /* The time that it takes to confirm a hanging transaction does not count as a delay. */
    int64_t extra_ms = p->spec.id == ACTION_ABORT_TRANSACTION ? 2 * TRANSACTION_CONFIRM_MS : 0;
    uv_timer_start(&p->timeout, on_timeout, (uint64_t)(p->options->timeout_ms + extra_ms), 0);
    uv_signal_init(&p->loop, &p->interrupt);
    p->interrupt.data = p;
    uv_signal_start(&p->interrupt, on_interrupt, SIGINT);
    uv_signal_init(&p->loop, &p->terminate);
    p->terminate.data = p;
    uv_signal_start(&p->terminate, on_interrupt, SIGTERM);
    executor_init(&p->executor, p->journal, p->client, &p->action, on_response, p);
    build_poll_scope(p, &want);
    poll_set_interval(p->poll, POLL_MIN_GAP_MS);
    poll_set_scope(p->poll, &want);
    uv_run(&p->loop, UV_RUN_DEFAULT);
    poll_free(p->poll);
    admin_client_free(p->client);
    executor_free(&p->executor);
    uv_close((uv_handle_t *)&p->timeout, NULL);
    uv_close((uv_handle_t *)&p->interrupt, NULL);
    uv_close((uv_handle_t *)&p->terminate, NULL);
    uv_run(&p->loop, UV_RUN_DEFAULT);
}

/* Reads the password before connecting, so that typing it does not count against the timeout. */
static bool read_password(struct action_run *p, struct err_text *text)
{
    if (!p->spec.needs_password || p->options->dry_run) {
        return true;
    }
    const char *file = p->options->new_password_file;
    if (file != NULL && secrets_file_is_exposed(file)) {
        fprintf(stderr, "barnabas: " SECRETS_EXPOSED_FORMAT "\n", file, "a password");
    }
    if (password_get_new(file, &p->password, text) != ERR_NONE) {
        return false;
    }
    err_set(text,
            "the new password must have 1 to %d bytes; type it at the prompt, or pass it on "
            "standard input or with --new-password-file",
            ACTION_PASSWORD_BYTES - 1);
    return p->password[0] != '\0' && strlen(p->password) < ACTION_PASSWORD_BYTES;
}

static int run(struct action_run *p)
{
    static const struct poll_events events = {on_snapshot, on_poll_end};
    const struct options *o = p->options;
    struct err_text text;
    if (o->target.read_only && !o->dry_run) {
        return report_failure(o, RUN_ACTION_FAILED,
                              "this console is read-only (--read-only, or read.only in "
                              "console.ini); use --dry-run to preview the action");
    }
    if (parse_spec(o, &p->spec, &text) != ERR_NONE || !read_password(p, &text)) {
        return report_failure(o, RUN_ACTION_USAGE, text.text);
    }
    if (takes_entry_id(o->command->id) && load_entry(p, &text) != ERR_NONE) {
        return report_failure(o, RUN_ACTION_FAILED, text.text);
    }
    uv_loop_init(&p->loop);
    if (poll_new(&p->loop, o->target.bootstrap, o->target.connection, POLL_STAGE_MS, o->timeout_ms,
                 &events, p, &p->poll, &text) != ERR_NONE) {
        action_spec_free(&p->spec);
        uv_loop_close(&p->loop);
        return report_failure(o, RUN_ACTION_USAGE, text.text);
    }
    enum err e =
        admin_client_new(&p->loop, o->target.bootstrap, o->target.connection, &p->client, &text);
    /* This cannot fail, because poll_new() accepted the same bootstrap addresses. */
    ASSERT(e == ERR_NONE);
    if (o->target.read_only || o->dry_run) {
        admin_client_set_read_only(p->client);
    }
    run_loop(p);
    print_progress_end(&p->progress);
    int status = report(p);
    if (!p->opened) {
        action_spec_free(&p->spec);
    }
    action_free(&p->action);
    model_unref(p->model);
    uv_loop_close(&p->loop);
    return status;
}

int run_action(const struct options *o)
{
    struct action_run p;
    memset(&p, 0, sizeof p);
    p.options = o;
    p.journal = journal_new();
    bool offline = o->command->id == COMMAND_PLANS || o->command->id == COMMAND_FORGET;
    int status = offline ? run_journal_command(o, p.journal) : run(&p);
    password_free(p.password);
    journal_free(p.journal);
    return status;
}
