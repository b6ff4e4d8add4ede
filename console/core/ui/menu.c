/* The menu stores only its filter and its cursor. Its entries are derived again for each key and
 * frame, because each poll replaces the objects. */
#include "console/core/ui/menu.h"

#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/action_ops.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/term/panel.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/series.h"
#include "console/core/ui/ui_internal.h"

enum { MAX_ENTRIES = 64 };

struct entry {
    const struct row_action *action;
    struct object object;
    enum object_role role;
    enum input input; /* INPUT_NONE if another entry has the action's key. */
};

struct entries {
    struct entry items[MAX_ENTRIES];
    int count;
};

static bool applies_to(const struct row_action *a, const struct object_kind *kind)
{
    for (; kind != NULL; kind = kind->base) {
        if (ARRAY_CONTAINS(a->kinds, ARRAY_LENGTH(a->kinds), kind)) {
            return true;
        }
    }
    return false;
}

static bool opens_prompt(const struct row_action *a)
{
    return a->line != NULL && (ends_with(a->line, " ") || ends_with(a->line, "="));
}

static bool needs_row(const struct row_action *a)
{
    return a->line == NULL || a->takes_marks || strchr(a->line, '{') != NULL;
}

/* Returns true if `row` is one of the entry's marked rows, and then sets its object. */
static bool is_marked_object(const struct entry *e, const struct row *row, struct object *out)
{
    if (!object_includes_row(&e->object, row)) {
        return false;
    }
    *out = object_of_row(e->object.view, row);
    return out->kind == e->object.kind;
}

/* Returns why the state of the entry's objects leaves it nothing to do, or NULL. */
static const char *find_state_obstacle(const struct entry *e)
{
    const struct row_action *a = e->action;
    const struct object *o = &e->object;
    if (o->kind != &object_screen && o->view->model == NULL && o->view->ops->parts != 0) {
        return "the cluster has not responded yet";
    }
    if (needs_row(a) && o->mark_count <= 1 && o->name == NULL) {
        return "no row is selected";
    }
    if (a->find_obstacle == NULL || o->mark_count <= 1 || !needs_row(a)) {
        return a->find_obstacle != NULL ? a->find_obstacle(o) : NULL;
    }
    const char *obstacle = "no row is selected";
    const struct table *t = &o->view->table;
    for (size_t i = 0; i < t->row_count && obstacle != NULL; i++) {
        struct object one;
        obstacle = is_marked_object(e, &t->rows[i], &one) ? a->find_obstacle(&one) : obstacle;
    }
    return obstacle;
}

/* `holders` has the entry that has each key so far, or NULL. */
static void assign_key(struct entry *e, struct entry *holders[INPUT_COUNT])
{
    struct entry **holder = &holders[e->action->input];
    if (e->action->input == INPUT_NONE) {
        return;
    }
    if (*holder != NULL && (*holder)->role == e->role && find_state_obstacle(*holder) != NULL &&
        find_state_obstacle(e) == NULL) {
        (*holder)->input = INPUT_NONE;
        *holder = NULL;
    }
    if (*holder == NULL) {
        e->input = e->action->input;
        *holder = e;
    }
}

/* Lists the entries that the key may run, or all of them if it is INPUT_NONE. */
static void list_entries(const struct view *v, enum input key, struct entries *out)
{
    struct entry *holders[INPUT_COUNT] = {};
    out->count = 0;
    for (enum object_role role = 0; role < OBJECT_ROLE_COUNT; role++) {
        struct object o = object_selected(v, role);
        for (const struct row_action *a = row_actions_all(); a->label != NULL; a++) {
            bool is_wanted = key == INPUT_NONE || a->input == key ||
                             (key == INPUT_OPEN && a->input == INPUT_EDIT);
            if (is_wanted && applies_to(a, o.kind) &&
                !ARRAY_ANY(e, out->items, out->count, e->action == a) &&
                !(a->needs_barnabas && model_has_only_kafka_apis(v->model))) {
                ASSERT(out->count < MAX_ENTRIES);
                out->items[out->count] = (struct entry){a, o, role, INPUT_NONE};
                assign_key(&out->items[out->count++], holders);
            }
        }
    }
}

/* Returns true if the entry's command can be applied to each marked row in turn. A prompt can stand
 * for the rows only by {id}. */
static bool suits_series(const struct row_action *a, const struct command *c)
{
    return c != NULL && command_is_action(c) && a->run == NULL &&
           (!opens_prompt(a) || (a->format == NULL && strstr(a->line, "{n") == NULL));
}

static const char *find_missing_right(const struct model *m, const struct command *c)
{
    enum acl_operation needed = c != NULL && c->action != NULL ? c->action->rights.on_cluster : 0;
    if (m == NULL || !rights_lack_on_cluster(m, needed)) {
        return NULL;
    }
    return needed == ACL_ALTER ? "needs Alter on the cluster" : "needs AlterConfigs on the cluster";
}

/* Returns why the entry is unavailable, or NULL. */
static const char *find_obstacle(const struct ui *ui, const struct entry *e)
{
    const struct row_action *a = e->action;
    const struct command *c = command_of_line(ui, a->line);
    bool writes = c != NULL && (command_is_action(c) || c->access == COMMAND_WRITES);
    if (writes && action_dialog_find_obstacle(ui) != NULL) {
        return action_dialog_find_obstacle(ui);
    }
    if (find_missing_right(ui->model, c) != NULL) {
        return find_missing_right(ui->model, c);
    }
    if (needs_row(a) && e->object.mark_count > 1 && !a->takes_marks && !suits_series(a, c)) {
        return "takes one row; U unmarks the rows";
    }
    return find_state_obstacle(e);
}

/* Several rows may stand for one object, as the leader map's do for their leader. */
static const char *list_numbers(struct arena *arena, const struct entry *e)
{
    const struct table *t = &e->object.view->table;
    const char *list = ",";
    FOR_EACH(row, t->rows, t->row_count) {
        struct entry one = *e;
        if (is_marked_object(e, row, &one.object) && find_state_obstacle(&one) == NULL &&
            strstr(list, TEXT_FORMAT(",%d,", (int)one.object.number)) == NULL) {
            list = arena_printf(arena, "%s%d,", list, (int)one.object.number);
        }
    }
    return arena_printf(arena, "%.*s", MAX((int)strlen(list) - 2, 0), list + 1);
}

static const char *fill_placeholder(struct arena *arena, const char *at, const struct entry *e)
{
    const struct object *o = &e->object;
    if (o->mark_count > 1 && starts_with(at, "{numbers}")) {
        return list_numbers(arena, e);
    }
    if (starts_with(at, "{number")) {
        return o->number < 0 ? "" : arena_printf(arena, "%d", (int)o->number);
    }
    if (o->name == NULL && starts_with(at, "{names}")) {
        const char *names = "";
        FOR_EACH(row, o->view->table.rows, o->view->table.row_count) {
            if (object_includes_row(o, row) && strlen(names) < PROMPT_MAX_BYTES) {
                names = arena_printf(arena, "%s %s", names, command_quote(arena, row->id.name));
            }
        }
        return names;
    }
    ASSERT(starts_with(at, "{id}") || starts_with(at, "{name"));
    if (o->name == NULL || starts_with(at, "{id}") || o->kind->format_argument != NULL) {
        return row_actions_format_id(arena, o);
    }
    return o->name[0] == '\0' ? "''" : command_quote(arena, o->name);
}

static const char *fill_line(struct arena *arena, const struct entry *e)
{
    const char *line = "";
    const char *rest = e->action->line;
    for (const char *at; (at = strchr(rest, '{')) != NULL; rest = at + strcspn(at, "}") + 1) {
        line = arena_printf(arena, "%s%.*s%s", line, (int)(at - rest), rest,
                            fill_placeholder(arena, at, e));
    }
    return arena_printf(arena, "%s%s", line, rest);
}

/* Only the entry selects a form. A group that is named --members must not. */
static const struct command *find_entry_command(const struct ui *ui, const struct row_action *a,
                                                const char *line)
{
    struct command_words w;
    struct command_call call;
    const struct command *c = command_of_line(ui, a->line);
    command_split(line, &w);
    bool is_command = command_resolve_name(ui->grammar, w.words, w.count, &call);
    ASSERT(c != NULL && is_command);
    return command_form_option(c) != NULL ? c : call.command;
}

/* Returns `line` without its noun, its verb and the option of its form. */
static const char *remove_name(struct arena *arena, const struct command *c, const char *line)
{
    const char *option = command_form_option(c);
    size_t size = option == NULL ? strlen(c->name) : (size_t)(option - c->name) - 1;
    ASSERT(strncmp(line, c->name, size) == 0);
    line += size;
    if (option == NULL) {
        return line;
    }
    const char *at = strstr(line, TEXT_FORMAT(" %s ", option));
    at = at != NULL ? at : strrchr(line, ' ');
    return arena_printf(arena, "%.*s%s", (int)(at - line), line, at + 1 + strlen(option));
}

/* Returns the entry's command line, or NULL after a warning. */
static const char *format_line(struct ui *ui, const struct entry *e, struct arena *arena)
{
    const struct row_action *a = e->action;
    const char *line = a->format != NULL ? a->format(arena, &e->object) : fill_line(arena, e);
    const struct command *c = find_entry_command(ui, a, line);
    const char *arguments = remove_name(arena, c, line);
    /* Clients choose names, and a name must not pass for an option. */
    bool takes_options = command_is_action(c) || command_next_form(c) != NULL;
    if (takes_options && (strstr(arguments, " -") != NULL || strstr(arguments, " '-") != NULL)) {
        line = arena_printf(arena, "%s --%s", c->name, arguments);
    }
    if (strlen(line) >= PROMPT_MAX_BYTES) {
        /* A shortened name could match another object. */
        UI_WARN(ui, "the command would be too long; run barnabas %s in a shell", c->name);
        return NULL;
    }
    return line;
}

/* Leaves out the marked rows for which the entry has nothing to do. */
static void run_for_each_row(struct ui *ui, const struct entry *e)
{
    LOCAL_ARENA(arena);
    const char **lines = NULL;
    int count = 0;
    const struct table *t = &e->object.view->table;
    FOR_EACH(row, t->rows, t->row_count) {
        struct entry one = *e;
        if (is_marked_object(e, row, &one.object) && find_state_obstacle(&one) == NULL) {
            const char *line = format_line(ui, &one, &arena);
            if (line == NULL) {
                return;
            }
            *ARENA_PUSH(&arena, lines, count) = line;
        }
    }
    series_start(ui, lines, count);
}

static void run_line(struct ui *ui, const struct entry *e)
{
    LOCAL_ARENA(arena);
    const struct row_action *a = e->action;
    if (e->object.mark_count > 1 && needs_row(a) && !a->takes_marks && !opens_prompt(a)) {
        run_for_each_row(ui, e);
        return;
    }
    const char *line = format_line(ui, e, &arena);
    if (line != NULL) {
        (opens_prompt(a) ? command_open_prompt : command_run)(ui, line);
    }
}

static void run_entry(struct ui *ui, const struct entry *e)
{
    const char *obstacle = find_obstacle(ui, e);
    ui->menu.open = false;
    if (obstacle != NULL) {
        UI_WARN(ui, "cannot %.*s: %s", (int)strcspn(e->action->label, ":"), e->action->label,
                obstacle);
    } else if (e->action->run != NULL) {
        e->action->run(ui, &e->object);
    } else {
        run_line(ui, e);
    }
}

/* Returns the entry that has the key, or one without an action. On a row that has nothing to open,
 * Enter edits. */
static struct entry find_key(const struct view *v, enum input input)
{
    struct entries all;
    list_entries(v, input, &all);
    FOR_EACH(e, all.items, input != INPUT_NONE ? all.count : 0) {
        if (e->input == input || (input == INPUT_OPEN && e->input == INPUT_EDIT &&
                                  e->object.kind == v->ops->rows && !view_opens_rows(v))) {
            return *e;
        }
    }
    return (struct entry){.action = NULL};
}

bool menu_run_key(struct ui *ui, enum input input)
{
    struct entry e = find_key(ui_view(ui), input);
    if (e.action != NULL) {
        run_entry(ui, &e);
    }
    return e.action != NULL;
}

bool menu_key_applies(const struct ui *ui, enum input input)
{
    const struct view *v = ui_view(ui);
    struct entry e = find_key(v, input);
    if (e.action != NULL) {
        return find_obstacle(ui, &e) == NULL;
    }
    if (input == INPUT_OPEN || input == INPUT_DESCRIBE) {
        return view_opens_rows(v);
    }
    return input == INPUT_PROBLEM_FILTER ? v->ops->has_problem != NULL
                                         : input < INPUT_FIRST_OF_OBJECT;
}

const char *menu_key_hint(const struct ui *ui, const struct key_binding *key)
{
    const struct view *v = ui_view(ui);
    struct entry e = find_key(v, key->input);
    bool repeats_key = e.action != NULL ? e.input != key->input : key->input == INPUT_DESCRIBE;
    /* The overview's problems name their own remedies, which these two keys would contradict. */
    bool distracts = v->ops->object == &object_cluster &&
                     (key->input == INPUT_ELECT || key->input == INPUT_DELETE);
    /* The key also undoes a change of another console, but only the journal's files show that. */
    bool lacks_undo = key->input == INPUT_UNDO && e.object.kind == &object_screen &&
                      !change_journal_has_undo(ui->journal);
    if (repeats_key || distracts || lacks_undo || !menu_key_applies(ui, key->input) ||
        (key->input == INPUT_SORT && v->table.column_count < 2)) {
        return NULL;
    }
    if (key->input == INPUT_FILTER && v->ops->filter_hint != NULL) {
        return v->ops->filter_hint;
    }
    const char *hint = e.action != NULL ? text_or(e.action->hint, key->label) : key->label;
    return hint[0] != '\0' ? hint : NULL;
}

static bool is_shortcut(const struct entry *e, const char *filter)
{
    return e->input != INPUT_NONE && filter[0] == keys_first(e->input) && filter[1] == '\0';
}

/* Returns true if each word of the filter starts a word of the label or of the command. */
static bool matches(const struct row_action *a, const char *filter)
{
    char *text = TEXT_FORMAT(" %s %s", a->label, text_or(a->line, ""));
    char *rest = TEXT_FORMAT("%s", filter);
    for (const char *word; (word = strsep(&rest, " ")) != NULL;) {
        if (strcasestr(text, TEXT_FORMAT(" %s", word)) == NULL &&
            strcasestr(text, TEXT_FORMAT("-%s", word)) == NULL) {
            return false;
        }
    }
    return true;
}

/* Lists the entries that pass the filter, the available ones first, so that they fit on the first
 * page. Returns the index of the cursor, or -1. */
static int list_matches(const struct ui *ui, struct entries *out)
{
    struct entries all;
    list_entries(ui_view(ui), INPUT_NONE, &all);
    struct entries unavailable = {};
    out->count = 0;
    bool lists_general = ui->menu.filter[0] != '\0' || ui_view(ui)->ops->object == &object_cluster;
    FOR_EACH_ITEM(e, all) {
        if (e->action->is_general && !lists_general) {
            continue;
        }
        if (is_shortcut(e, ui->menu.filter) || matches(e->action, ui->menu.filter)) {
            struct entries *list = find_obstacle(ui, e) == NULL ? out : &unavailable;
            list->items[list->count++] = *e;
        }
    }
    FOR_EACH_ITEM(e, unavailable) {
        out->items[out->count++] = *e;
    }
    return FIND_INDEX(i, out->count, out->items[i].action == ui->menu.selected);
}

/* Selects the entry whose key was typed, or else the first. */
static void select_best_match(struct ui *ui)
{
    struct entries shown;
    list_matches(ui, &shown);
    int at = FIND_INDEX(i, shown.count, is_shortcut(&shown.items[i], ui->menu.filter));
    ui->menu.selected = shown.count > 0 ? shown.items[MAX(at, 0)].action : NULL;
}

void menu_open(struct ui *ui)
{
    ui_view(ui)->table.moved = true; /* The cursor must stay on its object during a refresh. */
    ui->menu = (struct menu){.open = true};
    select_best_match(ui);
}

void menu_choose(struct ui *ui, size_t index)
{
    struct entries shown;
    ui->menu.selected = &row_actions_all()[index];
    int at = list_matches(ui, &shown);
    if (at >= 0) {
        run_entry(ui, &shown.items[at]);
    }
}

/* Lower-case letters narrow the menu. Any other shortcut works at once, unless it follows them. */
static void type_key(struct ui *ui, int key)
{
    char *filter = ui->menu.filter;
    size_t size = strlen(filter);
    if (size == 0 && (key < 'a' || key > 'z') && menu_run_key(ui, keys_lookup(key))) {
        return;
    }
    if (keys_lookup(key) == INPUT_UNMARK && row_selection_count(&ui_view(ui)->table.marks) > 0) {
        table_mark(&ui_view(ui)->table, INPUT_UNMARK); /* Unavailable entries name this key. */
        return;
    }
    if (key == KEY_CODE_BACKSPACE && size > 0) {
        filter[size - 1] = '\0';
    } else if (key >= ' ' && key < KEY_CODE_BACKSPACE && key != '/' &&
               size + 1 < sizeof ui->menu.filter) {
        filter[size] = (char)key;
    }
    select_best_match(ui);
}

void menu_handle_key(struct ui *ui, int key)
{
    struct entries shown;
    int at = list_matches(ui, &shown);
    const int steps[INPUT_COUNT] = {[INPUT_DOWN] = 1,
                                    [INPUT_UP] = -1,
                                    [INPUT_PAGE_DOWN] = ui->menu.page_rows,
                                    [INPUT_PAGE_UP] = -ui->menu.page_rows,
                                    [INPUT_LAST] = MAX_ENTRIES,
                                    [INPUT_FIRST] = -MAX_ENTRIES};
    enum input input = key >= ' ' && key <= KEY_CODE_BACKSPACE ? INPUT_NONE : keys_lookup(key);
    if (input == INPUT_BACK || input == INPUT_QUIT) {
        ui->menu.open = false;
    } else if (input == INPUT_OPEN && at >= 0) {
        run_entry(ui, &shown.items[at]);
    } else if (steps[input] != 0 && shown.count > 0) {
        ui->menu.selected = shown.items[MAX(MIN(at + steps[input], shown.count - 1), 0)].action;
    } else if (input != INPUT_OPEN) {
        type_key(ui, key);
    }
}

/* Draws the key, the label, and either the obstacle or the command that does the same. */
static void draw_entry(const struct ui *ui, const struct entry *e, struct screen *s, int row)
{
    enum { LABEL_COLUMN = 8, MIN_LABEL_CELLS = 12, NOTE_COLUMN = 46 };
    const struct row_action *a = e->action;
    const char *obstacle = find_obstacle(ui, e);
    const struct command *c = a->has_several_commands ? NULL : command_of_line(ui, a->line);
    int columns = screen_columns(s);
    const char *note = obstacle != NULL            ? TEXT_FORMAT("(%s)", obstacle)
                       : c == NULL || columns < 80 ? ""
                       : command_is_available(c, COMMAND_AT_PROMPT)
                           ? TEXT_FORMAT(":%s", c->name)
                           : TEXT_FORMAT("in a shell: %s", c->name);
    if (e->input != INPUT_NONE) {
        screen_put(s, row, 1, obstacle != NULL ? STYLE_DIM : STYLE_KEY,
                   keys_name(keys_first(e->input), TEXT_BUFFER));
    }
    int at = MAX(MIN(NOTE_COLUMN, columns - text_cells(note)), LABEL_COLUMN + MIN_LABEL_CELLS);
    const char *label = TEXT_FORMAT("%s%s", a->label, opens_prompt(a) ? "..." : "");
    screen_put(s, row, LABEL_COLUMN, obstacle != NULL ? STYLE_DIM : STYLE_NORMAL,
               text_fit(label, at - LABEL_COLUMN - 1, TEXT_LEFT, TEXT_BUFFER));
    screen_put(s, row, at, STYLE_DIM, text_fit(note, columns - at, TEXT_LEFT, TEXT_BUFFER));
    if (a == ui->menu.selected) {
        screen_restyle(s, row, 0, columns, STYLE_SELECTED);
    }
    screen_add_target(s, (struct area){row, 0, 1, columns}, TARGET_ACTION,
                      (size_t)(a - row_actions_all()));
}

static const char *format_title(struct arena *arena, const struct view *v)
{
    struct object o = object_selected(v, OBJECT_OF_ROW);
    o = o.kind != NULL ? o : object_selected(v, OBJECT_OF_VIEW);
    const char *name = o.mark_count > 1 ? arena_printf(arena, "%zu marked rows", o.mark_count)
                       : o.name != NULL ? object_spell(arena, &o)
                                        : "";
    return name[0] == '\0' ? "Actions"
                           : arena_printf(arena, "Actions for %s%s",
                                          o.name != NULL && o.name[0] == '\0' ? "node " : "", name);
}

int menu_draw(struct ui *ui, struct screen *s, int top, int row)
{
    enum { VIEW_ROWS = 3 }; /* These keep the selected row in sight. */
    LOCAL_ARENA(arena);
    struct menu *m = &ui->menu;
    struct entries shown;
    int at = list_matches(ui, &shown);
    int rows = m->page_rows = MIN(MAX(shown.count, 1), row - top - VIEW_ROWS - 1);
    m->top = MAX(MIN(m->top, MIN(at, shown.count - rows)), MAX(at - rows + 1, 0));
    struct panel_frame frame = {
        format_title(&arena, ui_view(ui)),
        shown.count == 0 ? "none matches"
                         : TEXT_FORMAT("%d-%d of %d", m->top + 1, m->top + rows, shown.count),
        .note_style = STYLE_DIM};
    panel_draw(s, (struct area){row - rows - 1, 0, rows + 1, screen_columns(s)}, frame);
    for (int i = 0; i < MIN(rows, shown.count); i++) {
        draw_entry(ui, &shown.items[m->top + i], s, row - rows + i);
    }
    int column = screen_put(s, row, 0, STYLE_DIM, "Type to narrow the list: ");
    screen_cursor(s, row, screen_put(s, row, column, STYLE_NORMAL, m->filter));
    return row - rows - 1;
}
