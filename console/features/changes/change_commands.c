#include "console/base/json_strings.h"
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

static void print_list(const struct change_list *h)
{
    char status[TEXT_MAX];
    for (const struct change *c = h->changes; c < h->changes + h->count; c++) {
        const struct change_entry *r = c->entry;
        bool undone = r->undone_by[0] != '\0';
        text_sanitize(undone ? r->undone_by : change_status(c), status);
        if (c->listed) {
            printf("%s  %s, by %s: %s%s%s\n", r->id, TEXT_SAFE(r->title), TEXT_SAFE(r->user),
                   undone ? "undone by " : "", status,
                   strcmp(status, "interrupted") != 0 ? ""
                   : r->reversible ? " (use `change continue`, `change undo` or `change forget`)"
                                   : " (use `change continue` or `change forget`)");
        }
    }
}

/* Prints one change, or the list if `id` is NULL. */
static int print_changes(const struct options *o, const char *id)
{
    struct view *v = view_new(&VIEW_TARGET(id == NULL ? &view_changes : &view_change, .name = id));
    const struct change_list *list = changes_read(v);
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
    view_free(v);
    return fflush(stdout) != 0 ? RUN_ACTION_UNKNOWN
           : complete          ? RUN_ACTION_DONE
                               : RUN_ACTION_FAILED;
}

int change_commands_list(const struct options *o)
{
    return print_changes(o, NULL);
}

int change_commands_describe(const struct options *o)
{
    struct change_entry *entry = NULL;
    struct err_text text;
    struct change_journal *journal = change_journal_new();
    int status = change_journal_load(journal, o->words[0], &entry, &text) == ERR_NONE
                     ? print_changes(o, entry->id)
                     : run_action_fail(o, RUN_ACTION_FAILED, text.text);
    change_entry_free(entry);
    change_journal_free(journal);
    return status;
}

int change_commands_forget(const struct options *o)
{
    struct err_text text;
    struct change_journal *journal = change_journal_new();
    const char *id = change_journal_resolve_unfinished(journal, o->words[0], TEXT_BUFFER);
    enum err e = change_journal_forget(journal, id, &text);
    change_journal_free(journal);
    if (e == ERR_NONE) {
        cluster_restart_report_forgotten(o, id);
    }
    return e == ERR_NONE ? RUN_ACTION_DONE : run_action_fail(o, RUN_ACTION_FAILED, text.text);
}
