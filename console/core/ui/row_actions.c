#include "console/core/ui/row_actions.h"

#include "console/core/engine/marked.h"
#include "console/core/feature.h"
#include "console/core/position.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/ui_internal.h"

/* This session ends, and main() starts one for the other cluster. */
static void switch_cluster(struct ui *ui, const struct object *o)
{
    snprintf(ui->switch_to, sizeof ui->switch_to, "%s", o->name);
    action_dialog_quit(ui);
}

/* Earlier marks are dropped, so that the selection is exactly what the filter shows. */
static void mark_shown(struct ui *ui, UNUSED const struct object *o)
{
    struct table *t = &ui_view(ui)->table;
    row_selection_clear(&t->marks);
    FOR_EACH(index, t->shown, t->shown_count) {
        row_selection_set(&t->marks, t->rows[*index].id.name, t->rows[*index].id.number, true);
    }
    UI_INFORM(ui, "press a for the actions on the marked rows%s, or U to unmark",
              object_is_changed_in_bulk(ui_view(ui)->ops->rows) ? ", Ctrl+D to delete"
              : ui_view(ui)->ops->rows == &object_partition     ? ", L to move leaders"
                                                                : "");
}

static void mark_range(struct ui *ui, UNUSED const struct object *o)
{
    table_mark_range(&ui_view(ui)->table);
}

static void toggle_details(struct ui *ui, UNUSED const struct object *o)
{
    ui->hide_details = !ui->hide_details;
}

static void toggle_title(struct ui *ui, UNUSED const struct object *o)
{
    ui->hide_title = !ui->hide_title;
}

static void choose_interval(struct ui *ui, UNUSED const struct object *o)
{
    ui->interval_menu_open = true;
}

static const struct row_action menu[] = {
    {KINDS(&object_cluster), "switch to another cluster", .line = "cluster list", .position = 1090},
    {KINDS(&object_context), "connect", .input = INPUT_OPEN, .run = switch_cluster,
     .hint = "connect"},

    {KINDS(&object_screen), "mark the rows from the last mark", .run = mark_range,
     .position = 1520},
    {KINDS(&object_screen), "mark all rows that pass the filter", .input = INPUT_MARK_ALL,
     .run = mark_shown},
    {KINDS(&object_screen), "pause or resume refreshing", .line = "refresh --pause",
     .is_general = true},
    {KINDS(&object_screen), "choose the refresh interval", .run = choose_interval,
     .is_general = true},
    {KINDS(&object_screen), "show or hide the detail pane", .run = toggle_details,
     .is_general = true},
    {KINDS(&object_screen), "show or hide the title and tabs", .run = toggle_title,
     .is_general = true},
    {.label = nullptr},
};

const struct row_action *row_actions_all()
{
    enum { MAX_ROWS = 512 };
    static struct row_action all[MAX_ROWS];
    if (all[0].label == NULL) {
        POSITION_MERGE(all, menu);
        FEATURES_EACH(rows, menu) {
            POSITION_MERGE(all, rows);
        }
    }
    return all;
}

const char *row_actions_format_id(struct arena *arena, const struct object *o)
{
    if (o->name == NULL) {
        return MARKED_ARGUMENT;
    }
    if (o->kind->format_argument != NULL) {
        return o->kind->format_argument(arena, o->name);
    }
    const char *word = object_spell(arena, o);
    return word[0] == '\0' ? "''" : command_quote(arena, word);
}

const char *row_actions_append_value(struct arena *arena, const char *line, const char *value)
{
    const char *whole = arena_printf(arena, "%s%s", line, command_quote(arena, value));
    return strlen(whole) < PROMPT_MAX_BYTES ? whole : line;
}
