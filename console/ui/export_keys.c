#include "console/ui/export_keys.h"

#include <stdio.h>
#include <string.h>

#include "common/base/buf.h"
#include "common/base/mem.h"
#include "console/ui/action_dialog.h"
#include "console/ui/command_line.h"

enum { MAX_COPY_BYTES = 48 << 10 }; /* xterm takes no more than some 100 kB, coded */

/* As one would type it: orders, orders-3, or a broker's id. */
static void add_name(struct bytes *to, const struct view *v, const struct row *row)
{
    char safe[TEXT_MAX];
    const char *name = text_safe(row->id.name, safe);
    const char *line = to->size == 0 ? "" : "\n";
    if (name[0] == '\0') {
        bytes_printf(to, "%s%lld", line, (long long)row->id.number);
    } else if (v->ops->row_partitions) {
        bytes_printf(to, "%s%s-%lld", line, name, (long long)row->id.number);
    } else {
        bytes_printf(to, "%s%s", line, name);
    }
}

void take_names(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct table *t = &v->table;
    const struct row *selected = table_selected(t);
    struct bytes names = {0};
    size_t count = marks_count(&t->marks);
    for (size_t i = 0; count > 0 && i < t->row_count; i++) {
        if (marks_has(&t->marks, t->rows[i].id.name, t->rows[i].id.number)) {
            add_name(&names, v, &t->rows[i]);
        }
    }
    if (count == 0 && selected != NULL) {
        add_name(&names, v, selected);
        count = 1;
    }
    if (names.size == 0) {
        ui_say(ui, STYLE_NORMAL, "there is nothing to copy");
    } else if (names.size > MAX_COPY_BYTES) {
        ui_say(ui, STYLE_WARNING, "too much for a clipboard: w writes it into a file");
    } else {
        bytes_append(&names, "", 1);
        mem_free(ui->copy);
        ui->copy = mem_strdup((const char *)names.data);
        if (count == 1) {
            ui_say(ui, STYLE_NORMAL, "copied: %s", ui->copy);
        } else {
            ui_say(ui, STYLE_NORMAL, "copied %zu names, a line each", count);
        }
    }
    bytes_free(&names);
}

void take_rows(struct ui *ui)
{
    char command[PROMPT_MAX_BYTES];
    snprintf(command, sizeof command, "write %s.txt", ui_view(ui)->ops->name);
    command_ask(ui, command);
}
