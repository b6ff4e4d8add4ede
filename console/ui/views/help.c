/* The help view, generated from the key and command tables. */
#include "console/model/command_table.h"
#include "console/term/key_bindings.h"
#include "console/ui/views/view.h"

/* Whether a line of the help table describes a key, a command or a symbol; stored in row_id.number.
 */
enum { IS_KEY, IS_COMMAND, IS_LEGEND };

static void add_legend(struct table *t)
{
    const char *const legend[][2] = {
        {glyph(GLYPH_MISSING), "the value is not known"},
        {glyph(GLYPH_DENIED), "you are not authorized to read the value"},
        {"(12s ago)", "the console last read the value 12 seconds ago"},
        {">=5", "at least 5, because some of the data is missing"},
        {"~2m", "an estimate"},
        {"up to 8", "follower lag that may be only measurement error"},
        {glyph(GLYPH_GROWING), "the lag is growing"},
        {glyph(GLYPH_SHRINKING), "the lag is shrinking"},
        {"+4,-1", "a reassignment adds replica 4 and removes replica 1"},
        {"eligible", "outside the ISR, but can lead without data loss"},
        {"HW, LSO", "high watermark, last stable offset"},
    };
    for (size_t i = 0; i < sizeof legend / sizeof *legend; i++) {
        table_add(t, (struct row){{legend[i][0], IS_LEGEND}, legend[i][1], NULL});
    }
}

static void keys_value(const struct row *row, struct cell *c)
{
    char name[16];
    c->style = STYLE_KEY;
    if (row->id.number != IS_KEY) {
        text_add(c->text, "%s%s", row->id.number == IS_COMMAND ? ":" : "", row->id.name);
        return;
    }
    const struct key_binding *b = row->item;
    for (int i = 0; i < 4 && b->keys[i] != 0; i++) {
        text_add(c->text, "%s%s", i == 0 ? "" : "  ", keys_name(b->keys[i], name));
    }
}

static void help_value(const struct row *row, struct cell *c)
{
    if (row->id.number == IS_COMMAND) {
        const struct command *command = row->item;
        text_add(c->text, "%s%s%s", command->synopsis, command->synopsis[0] == '\0' ? "" : ": ",
                 command->help);
        return;
    }
    if (row->id.number == IS_LEGEND) {
        text_add(c->text, "legend: %s", (const char *)row->item);
        return;
    }
    const struct key_binding *b = row->item;
    cell_text(c, b->help);
    c->style = row->owner == NULL ? STYLE_NORMAL : STYLE_DIM;
}

static const struct column columns[] = {
    {"key", 12, 0, TEXT_LEFT, 0, keys_value},
    {"what it does", 20, 0, TEXT_LEFT, 0, help_value},
};

/* Fills the help table. It starts with the shortcuts of the screen from which help was opened.
 * Global shortcuts, other screens' shortcuts (dimmed), the legend and commands follow. */
static void load(struct view *v)
{
    int count = 0;
    const struct key_binding *table = keys_table(&count);
    for (int group = 0; group < 3; group++) {
        for (int i = 0; i < count; i++) {
            enum input input = table[i].input;
            bool special = view_is_specific_key(input);
            bool supported = v->opened_from != NULL && view_supports_key(v->opened_from, input);
            if (group == (!special ? 1 : supported ? 0 : 2)) {
                const void *elsewhere = group == 2 ? table : NULL;
                table_add(&v->table, (struct row){{table[i].label, IS_KEY}, &table[i], elsewhere});
            }
        }
    }
    add_legend(&v->table);
    const struct command *commands = commands_table(&count);
    for (int i = 0; i < count; i++) {
        if (commands_in_prompt(&commands[i])) {
            table_add(&v->table, (struct row){{commands[i].name, IS_COMMAND}, &commands[i], NULL});
        }
    }
}

const struct view_ops view_help = {
    .name = "help",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 0,
    .load = load,
};
