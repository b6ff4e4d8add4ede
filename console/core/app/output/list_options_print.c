/* Prints a table that shows no snapshot, in any format. */
#include "console/core/app/output/list_options.h"

#include "console/base/json_strings.h"
#include "console/core/app/output/csv_output.h"
#include "console/core/term/column.h"
#include "console/core/text/gaps.h"

void list_options_begin_table(struct table *t, const struct field_table *fields,
                              struct arena *arena)
{
    struct column *columns = arena_array(arena, TABLE_MAX_COLUMNS, sizeof *columns);
    int count = 0;
    for (const struct field *f = fields->rows; f->kind != FIELD_END; f++) {
        columns[count] = (struct column){
            .of = fields, .key = f->key, .align = f->unit <= UNIT_FLAG ? TEXT_LEFT : TEXT_RIGHT};
        count += f->heading != NULL;
    }
    table_init(t, columns, count);
    t->fields = fields;
    table_begin(t);
}

bool list_options_print_view(const struct options *o, struct view *v)
{
    if (!list_options_apply(o, &v->table)) {
        return false;
    }
    if (o->format == FORMAT_JSON) {
        json_text_print_new(json_of_view(v), stdout);
    } else if (o->format == FORMAT_CSV) {
        csv_print(v, &(struct gaps){0}, stdout);
    } else {
        table_print(&v->table, stdout);
    }
    return true;
}

bool list_options_print(const struct options *o, struct table *t)
{
    table_end(t);
    t->exports_columns |= t->fields == NULL;
    const struct view_ops ops = {.fields = t->fields};
    struct view view = {.ops = &ops, .scope.ops = &ops, .table = *t};
    bool is_valid = list_options_print_view(o, &view);
    *t = view.table;
    table_free(t);
    return is_valid;
}
