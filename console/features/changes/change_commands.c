#include <unistd.h>

#include "console/base/json_strings.h"
#include "console/client/config/connection_options.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/commands.h"
#include "console/core/app/output/csv_output.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/list_options.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/change_journal/change_list.h"
#include "console/features/changes/commands.h"
#include "console/features/changes/screens.h"
#include "console/features/restart/restart.h"

/* A list that takes longer is printed without the changes of colleagues. */
enum { DEFAULT_TIMEOUT_MS = 3000 };

/* Runs a command with the journal. Without a cluster's name or address, or without the credentials
 * for it, the command has only this machine's changes. */
static int run_with_journal(const struct options *o,
                            int (*run)(const struct options *o, struct change_journal *journal))
{
    struct change_journal *journal = change_journal_new();
    struct target target = o->target;
    struct err_text why;
    if (!target.is_default && !target.standard_apis && o->replay == NULL) {
        if (connection_options_new(target.settings, &target.connection, &why) == ERR_NONE) {
            change_journal_connect(journal, &target,
                                   o->has_timeout ? o->timeout_ms : DEFAULT_TIMEOUT_MS);
        } else {
            change_journal_cluster(journal)->error = why;
        }
    }
    int status = run(o, journal);
    change_journal_free(journal);
    connection_options_free(target.connection);
    return status;
}

static void print_list(const struct change_list *h)
{
    char status[TEXT_MAX];
    for (const struct change *c = h->changes; c < h->changes + h->count; c++) {
        const struct change_entry *r = c->entry;
        bool undone = r->undone_by[0] != '\0';
        const char *advice = strcmp(change_status(c), "interrupted") != 0 ? ""
                             : r->reversible
                                 ? " (use `change continue`, `change undo` or `change forget`)"
                                 : " (use `change continue` or `change forget`)";
        text_format(status, "%s%s", undone ? "undone by " : "",
                    undone ? r->undone_by : change_status(c));
        if (change_progress(c) != NULL) {
            text_add(status, ", %s", change_progress(c));
        }
        if (c->listed) {
            printf("%s  %s, by %s: %s%s\n", r->id, TEXT_SAFE(r->title), TEXT_SAFE(r->author),
                   TEXT_SAFE(status), advice);
        }
    }
}

/* A script that reads only this machine's changes is told of no more than an error. */
static void report_scope(const struct options *o, const struct cluster_changes *cluster)
{
    if (cluster->error.text[0] != '\0') {
        PRINT_ERROR(
            "the changes of colleagues are missing, because the cluster cannot be asked: %s",
            TEXT_SAFE(cluster->error.text));
    } else if (isatty(STDERR_FILENO) && o->target.is_default) {
        PRINT_ERROR("for the changes of colleagues too, name the cluster with -b or -c");
    } else if (isatty(STDERR_FILENO) && (cluster->listing == NULL || cluster->listing->is_off)) {
        PRINT_ERROR("%s", CHANGES_NOT_STORED);
    }
}

/* Prints one change, or the list if `id` is NULL. */
static int print_changes(const struct options *o, struct change_journal *journal, const char *id)
{
    struct view *v = view_new(&VIEW_TARGET(id == NULL ? &view_changes : &view_change, .name = id));
    const struct change_list *list = changes_read(v, change_journal_cluster(journal));
    bool complete = list->error.text[0] == '\0';
    bool has_options = list_options_are_given(o);
    if (has_options && !list_options_apply(o, &v->table)) {
        view_free(v);
        return 2;
    }
    if (has_options && o->format == FORMAT_JSON) {
        json_text_print_new(json_of_view(v), stdout);
    } else if (o->format == FORMAT_JSON) {
        json_text_print_new(json_of_whole_view(v), stdout);
    } else if (id == NULL && !has_options) {
        print_list(list);
    } else {
        print_view_table(v, stdout);
    }
    if (!complete) {
        PRINT_ERROR("%s", TEXT_SAFE(list->error.text));
    } else if (list->older_count > 0) {
        PRINT_ERROR("%d older entries are not listed", list->older_count);
    }
    if (id == NULL) {
        report_scope(o, list->cluster);
    }
    view_free(v);
    return fflush(stdout) != 0 ? RUN_ACTION_UNKNOWN
           : complete          ? RUN_ACTION_DONE
                               : RUN_ACTION_FAILED;
}

static int list_changes(const struct options *o, struct change_journal *journal)
{
    return print_changes(o, journal, NULL);
}

int change_commands_list(const struct options *o)
{
    return run_with_journal(o, list_changes);
}

static int describe_change(const struct options *o, struct change_journal *journal)
{
    struct change_entry *entry = NULL;
    struct err_text text;
    int status = change_journal_load(journal, o->words[0], &entry, &text) == ERR_NONE
                     ? print_changes(o, journal, entry->id)
                     : run_action_fail(o, RUN_ACTION_FAILED, text.text);
    change_entry_free(entry);
    return status;
}

int change_commands_describe(const struct options *o)
{
    return run_with_journal(o, describe_change);
}

static int forget_change(const struct options *o, struct change_journal *journal)
{
    struct err_text text;
    const char *id = change_journal_resolve_unfinished(journal, o->words[0], TEXT_BUFFER);
    enum err e = change_journal_forget(journal, id, &text);
    action_runner_print_notice(journal);
    if (e == ERR_NONE) {
        cluster_restart_report_forgotten(o, journal, id);
    }
    return e == ERR_NONE ? RUN_ACTION_DONE : run_action_fail(o, RUN_ACTION_FAILED, text.text);
}

int change_commands_forget(const struct options *o)
{
    return run_with_journal(o, forget_change);
}
