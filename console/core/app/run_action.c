#include <unistd.h>

#include "common/secrets/read_file.h"
#include "common/secrets/secrets.h"
#include "console/base/clock.h"
#include "console/client/config/password_source.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/commands.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/list_options.h"
#include "console/core/app/output/listing.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/app/output/print_action.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/marked.h"

static void print_outcome(const struct action_run *run, FILE *to)
{
    const struct action *a = &run->action;
    if (a->state == ACTION_OUTCOME) {
        print_advice(a->headline, &run->options->target, to);
        for (int i = 0; action_lists_results(a) && i < action_listed_count(a); i++) {
            fprintf(to, "  %s\n", action_row_text(a, i, TEXT_BUFFER));
        }
        if (a->advice[0] != '\0') {
            print_advice(a->advice, &run->options->target, to);
        }
        fprintf(to, "%s%s%s", a->observed[0] == '\0' ? "" : "Current state: ", a->observed,
                a->observed[0] == '\0' ? "" : "\n");
    } else {
        fprintf(to, "%s\n", run->message);
    }
    print_next_commands(a, run->options, to);
}

int run_action_fail(const struct options *o, int status, const char *message)
{
    static const struct action none = {.state = ACTION_CLOSED};
    PRINT_ERROR("%s", TEXT_SAFE(message));
    if (o->format == FORMAT_JSON) {
        json_print_action(&none, status, message, stdout);
    }
    return status;
}

static void print_csv(const struct action *a)
{
    AUTO_FREE char *csv = action_kafka_file(a, false);
    /* A file needs the exact group ids, but a terminal must not get their control characters. */
    bool is_terminal = isatty(STDOUT_FILENO);
    for (char *rest = csv; rest != NULL && *rest != '\0';) {
        const char *line = strsep(&rest, "\n");
        puts(is_terminal ? TEXT_SAFE(line) : line);
    }
    for (int i = a->plan.row_count; i < action_listed_count(a); i++) {
        PRINT_ERROR("%s", action_row_text(a, i, TEXT_BUFFER));
    }
    if (a->plan.is_unauthorized) {
        PRINT_ERROR("%s", a->plan.notice);
    }
}

static int report(const struct action_run *run, int status)
{
    const struct options *o = run->options;
    const struct action *a = &run->action;
    if (a->state == ACTION_CLOSED) {
        return run_action_fail(o, status, run->message);
    }
    if (o->format == FORMAT_CSV &&
        (status == RUN_ACTION_DONE || (a->plan.omission_count > 0 && !run->refused))) {
        print_csv(a);
    } else if (o->format == FORMAT_JSON) {
        json_print_action(a, status, run->message, stdout);
        if (action_resumable(a) || action_is_running(a)) {
            print_next_commands(a, o, stderr);
        }
    } else if (run->refused) {
        print_plan(a, o, stdout);
        fflush(stdout); /* In a log of both streams, the reason must follow the plan. */
        PRINT_ERROR("%s", TEXT_SAFE(run->message));
    } else {
        if (!run->plan_printed || a->replanned) {
            print_plan(a, o, stdout);
        }
        print_outcome(run, stdout);
    }
    return fflush(stdout) == 0 && !ferror(stdout) ? status : RUN_ACTION_UNKNOWN;
}

/* Reads the password before connecting, so that typing it does not count against the timeout. */
static bool read_password(const char *file, char **password, struct err_text *text)
{
    if (file != NULL && secrets_file_is_exposed(file)) {
        PRINT_ERROR(SECRETS_EXPOSED_FORMAT, file, "a password");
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

static int run_spec(const struct options *o, struct change_journal *journal,
                    struct action_spec *spec)
{
    struct err_text text;
    char *password = NULL;
    int status = RUN_ACTION_USAGE;
    if (spec->needs_password && !o->dry_run &&
        !read_password(o->new_password_file, &password, &text)) {
        action_spec_free(spec);
        run_action_fail(o, status, text.text);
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

DEFINE_ORDER(by_name, struct action_mark, strcmp(a->topic, b->topic),
             COMPARE(a->number, b->number))

/* Gives `spec` the rows of `v` that pass --filter as its marks. Returns an exit status. */
static int mark_shown_rows(const struct options *o, struct view *v, struct action_spec *spec)
{
    const struct table *t = &v->table;
    if (!list_options_filter(&v->table, text_or(o->list.filter, ""))) {
        return RUN_ACTION_USAGE;
    }
    bool has_partitions = v->ops->rows == &object_partition;
    int max_count = has_partitions ? ACTION_MAX_PARTITIONS : MARKED_MAX_OBJECTS;
    if (t->shown_count == 0 || t->shown_count > (size_t)max_count) {
        return run_action_fail(o, RUN_ACTION_FAILED,
                               TEXT_FORMAT("the filter selects %zu %s, but must select 1 to %d",
                                           t->shown_count, v->ops->name, max_count));
    }
    spec->marks = arena_array(&spec->arena, t->shown_count, sizeof *spec->marks);
    FOR_EACH(index, t->shown, t->shown_count) {
        struct row_id id = t->rows[*index].id;
        spec->marks[spec->mark_count++] = (struct action_mark){
            arena_strdup(&spec->arena, id.name), has_partitions ? (int32_t)id.number : -1};
    }
    /* The table ranks by recent activity, so a dry run and the change could differ in order. */
    ARRAY_SORT(spec->marks, spec->mark_count, by_name);
    return RUN_ACTION_DONE;
}

static int64_t explicit_sample_ms(const struct options *o, UNUSED const struct model *m)
{
    return o->has_default_sample ? 0 : o->sample_ms;
}

/* A topic's name cannot contain these characters, but a group's can. */
static bool selects_by_pattern(const struct options *o)
{
    return o->list.filter == NULL && options_is_list(o->command) &&
           str_equal(o->command->synopsis, "TOPIC") && strpbrk(o->words[0], "*?[") != NULL;
}

/* The filter is evaluated once, so that no object can join the selection after the preview. */
static int select_objects(const struct options *o, struct action_spec *spec)
{
    struct view_target target =
        VIEW_TARGET(view_named(spec->group[0] != '\0'                   ? "groups"
                               : command_selects_partitions(o->command) ? "partitions"
                                                                        : "topics"));
    struct poll_scope scope = {.parts = target.ops->parts, .everything = true};
    const struct model *m = NULL;
    char why[ONCE_ERROR_BYTES];
    target.words = o->words;
    target.word_count = selects_by_pattern(o) ? 1 : 0;
    listing_add_to_scope(
        &(struct view_poll){&target, .shell = o, .connection = &o->target, .scope = &scope});
    if (poll_snapshot_once(o, &scope, explicit_sample_ms, &m, why) != 0) {
        return RUN_ACTION_USAGE;
    }
    if (m == NULL) {
        return run_action_fail(o, RUN_ACTION_UNKNOWN, why);
    }
    struct view *v = view_new(&target);
    view_show(v, m);
    int status = mark_shown_rows(o, v, spec);
    view_free(v);
    model_unref(m);
    return status;
}

int run_action_with_journal(const struct options *o, struct change_journal *journal)
{
    struct action_spec spec = {0};
    struct err_text text;
    if (o->target.read_only && !o->dry_run) {
        return run_action_fail(o, RUN_ACTION_FAILED,
                               "this console is read-only (--read-only, or read.only in "
                               "console.ini); use --dry-run to preview the action");
    }
    const struct command *c = o->command;
    const char *const *words =
        selects_by_pattern(o) ? (const char *const[]){MARKED_ARGUMENT} : o->words;
    struct action_arguments arguments = {words, o->word_count, o->own, o->copy};
    arguments.copy.is_exact = o->plan_path != NULL || o->rollback_path != NULL;
    enum err e = action_parse_command(&spec, command_for_arguments(c, words, o->word_count).action,
                                      &arguments, clock_ms(), journal, &text);
    if (e != ERR_NONE) {
        return run_action_fail(o,
                               e == ERR_INVALID       ? RUN_ACTION_USAGE
                               : e == ERR_UNREACHABLE ? RUN_ACTION_UNKNOWN
                                                      : RUN_ACTION_FAILED,
                               text.text);
    }
    int status = o->list.filter != NULL || selects_by_pattern(o) ? select_objects(o, &spec)
                                                                 : RUN_ACTION_DONE;
    if (status != RUN_ACTION_DONE) {
        action_spec_free(&spec);
        return status;
    }
    return run_spec(o, journal, &spec);
}

int run_action(const struct options *o)
{
    struct change_journal *journal = change_journal_new();
    change_journal_connect(journal, &o->target, o->timeout_ms);
    int status = run_action_with_journal(o, journal);
    change_journal_free(journal);
    return status;
}
