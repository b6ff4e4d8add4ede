#include "console/core/app/action_steps.h"

#include <unistd.h>

#include "console/base/clock.h"
#include "console/base/json_strings.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/output/print_action.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/action_ops.h"

/* An action sends nothing if the cluster changes while its plan is checked, as a busy one may. */
enum { MAX_REPLANS = 5, RETRY_DELAY_MS = 500, MIN_TIMEOUT_MS = 30000 };

bool action_steps_are_permitted(const struct options *o, const char *cluster_id, const char *name,
                                struct err_text *text)
{
    struct target target = target_for_cluster(&o->target, cluster_id);
    const char *required[OPTIONS_MAX_CONFIRM] = {target.is_protected ? target.context : name,
                                                 target.is_protected ? name : NULL};
    char options[TEXT_MAX] = "";
    bool is_confirmed = true;
    for (int i = 0; i < OPTIONS_MAX_CONFIRM && required[i] != NULL; i++) {
        text_add(options, " --confirm %s", required[i]);
        is_confirmed &= str_equal(o->confirm[i], required[i]);
    }
    if (target.read_only) {
        err_set(text, "this console is read-only (--read-only, or read.only in console.ini); use "
                      "--dry-run to preview the command");
    } else {
        err_set(text, "nothing was changed: this command requires%.400s", options);
    }
    return o->dry_run || (!target.read_only && is_confirmed);
}

FILE *action_steps_output(const struct options *o)
{
    return o->format == FORMAT_JSON ? stderr : stdout;
}

static void print_step(const struct action_run *run, const char *title, int status)
{
    const struct action *a = &run->action;
    const struct target *target = &run->options->target;
    FILE *to = action_steps_output(run->options);
    bool has_outcome = a->state == ACTION_OUTCOME && !run->interrupted;
    if (has_outcome && status == RUN_ACTION_DONE && title != NULL) {
        fprintf(to, "Done: %s.\n", TEXT_SAFE(title));
    } else if (has_outcome) {
        /* The headline of a success may advise the command that is the next step. */
        const char *advice = status == RUN_ACTION_DONE ? strstr(a->headline, ". ") : NULL;
        bool is_plain = advice != NULL && strstr(advice, ": barnabas ") != NULL;
        print_advice(
            TEXT_FORMAT("%.*s", is_plain ? (int)(advice + 1 - a->headline) : TEXT_MAX, a->headline),
            target, to);
        if (status != RUN_ACTION_DONE && a->advice[0] != '\0') {
            print_advice(a->advice, target, to);
        }
    } else if (status == RUN_ACTION_DONE && !run->options->dry_run) {
        fprintf(to, "%s: nothing to do.\n", TEXT_SAFE(title != NULL ? title : a->plan.title));
    } else {
        if (a->state != ACTION_CLOSED) {
            print_plan(a, run->options, to);
        }
        fprintf(to, "%s\n", status == RUN_ACTION_DONE ? "" : TEXT_SAFE(run->message));
    }
    fflush(to);
}

static int attempt_step(const struct action_step *step, struct action_run *run)
{
    struct action_spec spec = {0};
    struct err_text text;
    int count = FIND_INDEX(i, OPTIONS_MAX_WORDS, step->words[i] == NULL);
    ASSERT(count >= 0);
    struct action_arguments arguments = {step->words, count, step->options, run->options->copy};
    if (action_parse_command(&spec, step->action, &arguments, clock_ms(), run->journal, &text) !=
        ERR_NONE) {
        text_format(run->message, "%s", text.text);
        return RUN_ACTION_USAGE;
    }
    return action_runner_run(run, &spec);
}

int action_steps_run(const struct options *o, const struct action_step *step)
{
    struct options patient = *o;
    patient.timeout_ms = o->has_timeout ? o->timeout_ms : MIN_TIMEOUT_MS;
    int64_t retry_until_ms = clock_ms() + step->retry_ms;
    for (int attempt = 1;; attempt++) {
        struct action_run run = {.options = &patient,
                                 .journal = change_journal_new(),
                                 .confirmed = true,
                                 .password = step->password,
                                 .on_poll = step->on_poll,
                                 .ctx = step->ctx};
        int status = attempt_step(step, &run);
        enum kafka_error error = run.action.last_error;
        bool is_harmless =
            error != KAFKA_NONE &&
            ARRAY_CONTAINS(step->harmless_errors, ARRAY_LENGTH(step->harmless_errors), error);
        bool is_refused = status == RUN_ACTION_FAILED && run.action.sent_count == 0;
        bool repeats =
            is_refused && !run.interrupted &&
            ((run.action.replanned && attempt < MAX_REPLANS) || clock_ms() < retry_until_ms);
        if (!repeats && !is_harmless) {
            print_step(&run, step->title, status);
        }
        action_free(&run.action);
        change_journal_free(run.journal);
        if (!repeats) {
            return is_harmless ? RUN_ACTION_DONE : status;
        }
        usleep(RETRY_DELAY_MS * 1000);
    }
}

int action_steps_finish(const struct options *o, int status, const char *message)
{
    static const char *const results[] = {"done", "refused", "invalid", "unknown"};
    ASSERT(status >= 0 && status < (int)ARRAY_LENGTH(results));
    fflush(stdout);
    if (status != RUN_ACTION_DONE) {
        PRINT_ERROR("%s", TEXT_SAFE(message));
    }
    if (o->format == FORMAT_JSON) {
        json_text_print_new(
            json_pack("{ss so}", "result", results[status], "message", json_text_encode(message)),
            stdout);
    } else if (status == RUN_ACTION_DONE) {
        puts(TEXT_SAFE(message));
    }
    return fflush(stdout) == 0 ? status : RUN_ACTION_UNKNOWN;
}
