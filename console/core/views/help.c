/* The help view, generated from the key and command tables. Its first page has every key, and one
 * row for each other section. A filter searches all sections. */

#include "console/core/term/column.h"
#include "console/core/text/command.h"
#include "console/core/views/pane.h"
#include "console/core/views/view.h"

/* What a line of the help table shows; stored in row_id.number. */
enum {
    IS_HEADING,
    IS_SECTION, /* Its item lists the first entries, and its owner is the title of its page. */
    IS_KEY,
    IS_KEY_OF_OTHER_SCREENS,
    IS_COMMAND,
    IS_ALIAS,
    IS_TERM,
    IS_KEY_LIST /* Like IS_SECTION, with a line of its keys. Further lines have higher numbers. */
};

/* The item of an IS_TERM row, whose id names the term. */
struct term {
    const char *meaning;
    enum style style;
};

static void keys_value(const struct row *row, struct cell *c)
{
    if (row->id.number == IS_HEADING) {
        cell_styled(c, STYLE_TITLE, row->id.name);
    } else if (row->id.number > IS_KEY_LIST) {
        cell_text(c, "");
    } else if (row->owner != NULL) {
        text_add(c->text, "  %s", row->id.name);
    } else if (row->id.number == IS_TERM) {
        text_add(c->text, "  %s", row->id.name);
        c->style = ((const struct term *)row->item)->style;
    } else if (row->id.number == IS_COMMAND || row->id.number == IS_ALIAS) {
        CELL_ADD(c, STYLE_KEY, "  :%s", row->id.name);
    } else {
        const struct key_binding *b = row->item;
        for (int i = 0; i < 4 && b->keys[i] != 0; i++) {
            text_add(c->text, "  %s", keys_name(b->keys[i], TEXT_BUFFER));
        }
        c->style = STYLE_KEY;
    }
}

static void help_value(const struct row *row, struct cell *c)
{
    if (row->id.number == IS_COMMAND) {
        const struct command *command = row->item;
        text_add(c->text, "%s%s%s", command->synopsis, command->synopsis[0] == '\0' ? "" : ": ",
                 command->help);
        command_append_forms(command, COMMAND_AT_PROMPT, c->text);
    } else if (row->id.number == IS_ALIAS) {
        cell_text(c, ((const struct command_alias *)row->item)->command);
    } else if (row->id.number == IS_TERM) {
        cell_text(c, ((const struct term *)row->item)->meaning);
    } else if (row->id.number >= IS_KEY_LIST) {
        cell_text(c, row->item);
        c->lists_keys = true;
    } else if (row->id.number <= IS_SECTION) {
        cell_styled(c, STYLE_DIM, text_or(row->item, ""));
    } else {
        cell_text(c, keys_help(row->item));
        c->style = row->id.number == IS_KEY_OF_OTHER_SCREENS ? STYLE_DIM : STYLE_NORMAL;
    }
}

static const struct column columns[] = {
    {"key", 14, 0, TEXT_LEFT, 0, .value = keys_value},
    {"what it does", 20, 0, TEXT_LEFT, 0, .value = help_value},
};

static void add_heading(struct table *t, const char *title)
{
    table_add(t, (struct row){{title, IS_HEADING}, NULL, NULL});
}

static void add_keys(struct view *v)
{
    int count = 0;
    struct table *t = &v->table;
    const struct key_binding *table = keys_table(&count);
    FOR_EACH(b, table, count) {
        bool applies = !v->is_key_dimmed[b->input];
        if (keys_section_title(b) != NULL) {
            add_heading(t, keys_section_title(b));
        }
        table_add(t, (struct row){{b->label, applies ? IS_KEY : IS_KEY_OF_OTHER_SCREENS}, b, NULL});
    }
}

static void add_terms(struct table *t)
{
    static const struct {
        const char *heading; /* Starts a section, if not NULL. */
        const char *name;    /* NULL for `symbol`. */
        enum glyph symbol;
        struct term term;
    } terms[] = {
        {"Mouse", "click", .term = {"select a row or a tab, or sort by a column title", STYLE_KEY}},
        {.name = "click again", .term = {"open the selected row", STYLE_KEY}},
        {.name = "wheel", .term = {"scroll", STYLE_KEY}},
        {.name = "Shift+drag",
         .term = {"select text in most terminals; or use :mouse off", STYLE_KEY}},
        {"Colours", "ok", .term = {"checked, and healthy", STYLE_GOOD}},
        {.name = "notice", .term = {"worth a look, but the cluster is healthy", STYLE_NOTICE}},
        {.name = "warning", .term = {"the cluster works, but is at risk", STYLE_WARNING}},
        {.name = "critical", .term = {"data is unavailable, or writes fail", STYLE_CRITICAL}},
        {"Symbols", .symbol = GLYPH_MISSING, .term.meaning = "the value is not known"},
        {.symbol = GLYPH_DENIED, .term.meaning = "you are not authorized to read the value"},
        {.symbol = GLYPH_ELLIPSIS, .term.meaning = "text was left out; c copies the full name"},
        {.name = "(12s ago)", .term.meaning = "the console last read the value 12 seconds ago"},
        {.name = ">=5", .term.meaning = "at least 5, because some of the data is missing"},
        {.name = "~2m", .term.meaning = "an estimate"},
        {.name = "up to 8", .term.meaning = "follower lag that may be only measurement error"},
        {.symbol = GLYPH_GROWING, .term.meaning = "the lag is growing"},
        {.symbol = GLYPH_SHRINKING, .term.meaning = "the lag is shrinking"},
        {.name = "+4,-1", .term.meaning = "a reassignment adds replica 4 and removes replica 1"},
        {.name = "eligible", .term.meaning = "outside the ISR, but can lead without data loss"},
        {.name = "HW, LSO", .term.meaning = "high watermark, last stable offset"},
    };
    for (size_t i = 0; i < sizeof terms / sizeof *terms; i++) {
        if (terms[i].heading != NULL) {
            add_heading(t, terms[i].heading);
        }
        const char *name = terms[i].name != NULL ? terms[i].name : glyph(terms[i].symbol);
        table_add(t, (struct row){{name, IS_TERM}, &terms[i].term, NULL});
    }
}

enum command_section { SECTION_COMMON, SECTION_CLUSTER, SECTION_CONSOLE };

static void add_commands(struct view *v, const char *heading, enum command_section section)
{
    add_heading(&v->table, heading);
    for (const struct command *c = v->grammar->commands; c->name != NULL; c++) {
        enum command_section own = c->common != NULL              ? SECTION_COMMON
                                   : strchr(c->name, ' ') != NULL ? SECTION_CLUSTER
                                                                  : SECTION_CONSOLE;
        if (own == section && command_form_option(c) == NULL &&
            command_is_available(c, COMMAND_AT_PROMPT)) {
            table_add(&v->table, (struct row){{c->name, IS_COMMAND}, c, NULL});
        }
    }
}

/* Lists the names of the first rows of a section, as in "open, back, previous and 8 more". */
static const char *summarize(struct arena *arena, const struct row *rows, size_t count)
{
    enum { MAX_CELLS = 40 };
    char *text = arena_alloc(arena, TEXT_MAX);
    size_t i = 0;
    for (; i < count && text_cells(text) + text_cells(rows[i].id.name) < MAX_CELLS; i++) {
        text_add(text, "%s%s", i == 0 ? "" : ", ", rows[i].id.name);
    }
    if (i < count) {
        text_add(text, " and %zu more", count - i);
    }
    return text;
}

/* Adds the keys of a section with their labels, in lines that fit in 80 columns. */
static void add_key_list(struct view *v, struct row line, const struct row *keys, size_t count)
{
    enum { MAX_CELLS = 58 };
    char *text = NULL;
    FOR_EACH(key, keys, count) {
        const struct key_binding *b = key->item;
        const char *entry = TEXT_FORMAT("%s %s", keys_name(b->keys[0], TEXT_BUFFER), b->label);
        if (text == NULL || text_cells(text) + 2 + text_cells(entry) > MAX_CELLS) {
            line.item = text = arena_alloc(&v->arena, TEXT_MAX);
            table_add(&v->table, line);
            line.id.number++;
        }
        text_add(text, "%s%s", text[0] == '\0' ? "" : "  ", entry);
    }
}

/* Reduces the whole help to the section that the view names, or else to the first page. */
static void select_page(struct view *v)
{
    struct table *t = &v->table;
    size_t count = t->row_count;
    const struct row *all = arena_dup(&v->arena, t->rows, count * sizeof *all);
    table_begin(t);
    if (v->scope.command == NULL) {
        table_add(t, (struct row){{"Sections", IS_HEADING},
                                  "Enter opens a section, and / searches all of them",
                                  NULL});
    }
    for (size_t first = 0, end = 1; first < count; first = end++) {
        while (end < count && all[end].id.number != IS_HEADING) {
            end++;
        }
        const char *title = arena_printf(&v->arena, "help: %s", all[first].id.name);
        const char *name = all[first].id.name;
        const struct row *rows = &all[first + 1];
        if (v->scope.command != NULL) {
            for (size_t i = first; i < end && strcmp(v->scope.command, title) == 0; i++) {
                table_add(t, all[i]);
            }
        } else if (rows->id.number == IS_KEY || rows->id.number == IS_KEY_OF_OTHER_SCREENS) {
            add_key_list(v, (struct row){{name, IS_KEY_LIST}, NULL, title}, rows, end - first - 1);
        } else {
            table_add(t, (struct row){{name, IS_SECTION},
                                      summarize(&v->arena, rows, end - first - 1),
                                      title});
        }
    }
}

static bool open_section(const struct view *v, const struct row *row, struct view_target *to)
{
    to->ops = v->ops;
    to->command = row->owner;
    return row->owner != NULL;
}

static void load(struct view *v)
{
    add_commands(v, "Common commands", SECTION_COMMON);
    add_keys(v);
    add_commands(v, "More commands", SECTION_CLUSTER);
    add_commands(v, "Console commands", SECTION_CONSOLE);
    add_heading(&v->table, "Short forms");
    for (const struct command_alias *a = v->grammar->aliases; a->name != NULL; a++) {
        table_add(&v->table, (struct row){{a->name, IS_ALIAS}, a, NULL});
    }
    add_terms(&v->table);
    if (v->table.filter[0] == '\0' || v->scope.command != NULL) {
        select_page(v);
    }
}

const struct view_ops view_help = {
    .name = "help",
    .pane = pane_full_value,
    .source = SOURCE_GRAMMAR,
    VIEW_COLUMNS(columns),
    .load = load,
    .open = open_section,
};
