#include "console/app/run_action.h"

#include <string.h>

#include "common/secrets/secrets.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/kinds/offsets_csv.h"
#include "console/app/json_output.h"
#include "console/app/print_action.h"
#include "console/cluster/config/password_source.h"
#include "console/model/clock.h"

/* Returns true if the command takes the id of a past action as its argument. */
static bool takes_entry_id(enum command_id command)
{
    return command == COMMAND_UNDO || command == COMMAND_RESUME;
}

/* Makes `spec` undo or resume `entry`, which it takes. */
static enum err replay(struct action_spec *spec, struct journal_entry *entry, bool undo,
                       struct err_text *text)
{
    enum err e = action_spec_replay(spec, entry, undo, text);
    if (e != ERR_NONE) {
        journal_entry_free(entry);
        *spec = (struct action_spec){0};
    }
    return e;
}

/* `restore` undoes the broker's evacuation, if the journal has one for this cluster. */
static enum err find_evacuation(struct action_spec *spec, const struct model *m,
                                struct err_text *text)
{
    struct journal_entry *entry = journal_find_evacuation(
        spec->journal, m->cluster_id == NULL ? "" : m->cluster_id, spec->broker);
    if (entry == NULL) {
        action_spec_restore(spec, spec->broker);
        return ERR_NONE;
    }
    return replay(spec, entry, true, text);
}

static void print_outcome(const struct action_run *run, FILE *to)
{
    const struct action *a = &run->action;
    if (a->state == ACTION_OUTCOME) {
        fprintf(to, "%s\n", a->headline);
        fprintf(to, "%s%s", a->advice, a->advice[0] == '\0' ? "" : "\n");
        fprintf(to, "%s%s%s", a->observed[0] == '\0' ? "" : "Current state: ", a->observed,
                a->observed[0] == '\0' ? "" : "\n");
    } else {
        fprintf(to, "%s\n", run->message);
    }
    print_next_commands(a, run->options, to);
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

static int report(const struct action_run *run, int status)
{
    const struct options *o = run->options;
    const struct action *a = &run->action;
    char safe[TEXT_MAX];
    if (a->state == ACTION_CLOSED) {
        return report_failure(o, status, run->message);
    }
    if (o->format == FORMAT_CSV && status == RUN_ACTION_DONE) {
        (action_ops_of(a)->print_csv != NULL ? action_ops_of(a)->print_csv
                                             : offsets_csv_write)(&a->plan, stdout);
    } else if (o->format == FORMAT_JSON) {
        json_print_action(a, status, run->message, stdout);
        if (action_resumable(a)) {
            print_next_commands(a, o, stderr);
        }
    } else if (run->refused) {
        print_plan(a, stdout);
        fprintf(stderr, "barnabas: %s\n", text_sanitize(run->message, safe));
    } else {
        if (!run->plan_printed || a->replanned) {
            print_plan(a, stdout);
        }
        print_outcome(run, stdout);
    }
    return fflush(stdout) == 0 ? status : RUN_ACTION_UNKNOWN;
}

/* Runs `barnabas change list` or `barnabas change forget`, which use only the local action journal.
 */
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

/* Reads the password before connecting, so that typing it does not count against the timeout. */
static bool read_password(const char *file, char **password, struct err_text *text)
{
    if (file != NULL && secrets_file_is_exposed(file)) {
        fprintf(stderr, "barnabas: " SECRETS_EXPOSED_FORMAT "\n", file, "a password");
    }
    if (password_get_new(file, password, text) != ERR_NONE) {
        return false;
    }
    err_set(text,
            "the new password must have 1 to %d bytes; type it at the prompt, or pass it on "
            "standard input or with --new-password-file",
            ACTION_PASSWORD_BYTES - 1);
    return (*password)[0] != '\0' && strlen(*password) < ACTION_PASSWORD_BYTES;
}

static int run_spec(const struct options *o, struct journal *journal, struct action_spec *spec)
{
    struct err_text text;
    char *password = NULL;
    int status = RUN_ACTION_USAGE;
    if (spec->needs_password && !o->dry_run &&
        !read_password(o->new_password_file, &password, &text)) {
        action_spec_free(spec);
        report_failure(o, status, text.text);
    } else {
        struct action_run run = {.options = o,
                                 .journal = journal,
                                 .password = password,
                                 .plan_to = o->format == FORMAT_TABLE ? stdout : NULL};
        status = report(&run, action_runner_run(&run, spec));
        action_free(&run.action);
    }
    password_free(password);
    return status;
}

static int run_command(const struct options *o, struct journal *journal)
{
    static const struct action_ops restore = {.resolve = find_evacuation};
    struct action_spec spec = {0};
    struct journal_entry *entry = NULL;
    struct err_text text;
    if (o->target.read_only && !o->dry_run) {
        return report_failure(o, RUN_ACTION_FAILED,
                              "this console is read-only (--read-only, or read.only in "
                              "console.ini); use --dry-run to preview the action");
    }
    const struct command *c = o->command;
    enum err e = c->action != NULL ? action_parse(&spec, c->action, o->words, o->word_count,
                                                  clock_ms(), journal, &text)
                 : takes_entry_id(c->id)
                     ? ERR_NONE
                     : action_spec_parse(&spec, c, o->words, o->word_count, clock_ms(), &text);
    if (e != ERR_NONE) {
        return report_failure(o, e == ERR_INVALID ? RUN_ACTION_USAGE : RUN_ACTION_FAILED,
                              text.text);
    }
    if (takes_entry_id(o->command->id) &&
        (journal_load(journal, o->words[0], &entry, &text) != ERR_NONE ||
         replay(&spec, entry, o->command->id == COMMAND_UNDO, &text) != ERR_NONE)) {
        return report_failure(o, RUN_ACTION_FAILED, text.text);
    }
    if (o->command->id == COMMAND_RESTORE) {
        action_spec_set_kind(&spec, &restore);
    }
    spec.journal = journal;
    return run_spec(o, journal, &spec);
}

int run_action(const struct options *o)
{
    struct journal *journal = journal_new();
    bool offline = o->command->id == COMMAND_PLANS || o->command->id == COMMAND_FORGET;
    int status = offline ? run_journal_command(o, journal) : run_command(o, journal);
    journal_free(journal);
    return status;
}
