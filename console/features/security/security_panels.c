/* The panels below the table of the Security tab. */

#include "console/core/term/column.h"
#include "console/core/term/panel.h"
#include "console/core/views/pane.h"
#include "console/core/views/short_names.h"
#include "console/features/security/screens.h"

enum { SIDE_BY_SIDE_COLUMNS = 130 };

/* Draws the entries that apply to a principal or, if that is NULL, to the resource of an ACL. */
static void draw_entries(const struct model *m, enum security_kind kind, const char *principal,
                         const struct acl *resource, struct screen *s, struct area area, bool boxed)
{
    bool is_acl = kind == SECURITY_ACL;
    struct security_list list = m->security.entries[kind];
    LOCAL_ARENA(arena);
    struct table table;
    char text[TEXT_MAX] = "";
    table_init(&table, is_acl ? view_acls.columns : section_quotas.columns,
               is_acl ? view_acls.column_count : section_quotas.column_count);
    table_begin(&table);
    FOR_EACH_ITEM(e, list) {
        if (principal == NULL ? acl_covers_resource(&e->acl, resource)
                              : strcmp(e->principal, principal) == 0 ||
                                    strcmp(e->principal, SECURITY_EVERYONE) == 0) {
            table_add(&table, (struct row){{e->name, 0}, e, NULL});
        }
    }
    table_end(&table);
    int visible = panel_inside(area, boxed).rows - 1;
    if ((int)table.row_count > visible) {
        text_add(text, "first %d of %s", visible, TEXT_COUNT(table.row_count));
    }
    const char *title =
        arena_printf(&arena, "%ss for %s", security_kinds[kind].noun,
                     principal != NULL ? principal : security_resource_word(&arena, resource));
    struct area inside =
        short_names_draw_panel(m, s, area, (struct panel_frame){title, text, STYLE_DIM, boxed});
    if (table.row_count > 0) {
        table_draw_in(&table, s, inside, TABLE_PLAIN_TITLES);
    } else {
        panel_draw_text(s, inside, STYLE_DIM, security_unavailable(m, kind, text) ? text : "none");
    }
    table_free(&table);
}

static void draw_details(const struct view *v, const struct row *row, struct screen *s,
                         struct area area, bool boxed)
{
    if (v->ops->rows == &object_acl) {
        const struct security_entry *e = row->item;
        draw_entries(v->model, SECURITY_ACL, NULL, &e->acl, s, area, boxed);
        return;
    }
    if (boxed && area.columns >= SIDE_BY_SIDE_COLUMNS) {
        struct area right = {area.row, area.columns * 11 / 20, area.rows, 0};
        right.columns = area.columns - right.column;
        area.columns = right.column;
        draw_entries(v->model, SECURITY_QUOTA, row->id.name, NULL, s, right, boxed);
    }
    draw_entries(v->model, SECURITY_ACL, row->id.name, NULL, s, area, boxed);
}

int security_pane(const struct view *v, const struct row *row, struct screen *s, struct area body)
{
    bool is_plain_list =
        security_view_explanation(v) == NULL && v->scope.topic == NULL && v->scope.group == NULL;
    int rows = row != NULL && is_plain_list ? pane_spare_rows(v, body) : 0;
    if (rows > 0) {
        draw_details(v, row, s, pane_bottom_rows(body, rows), body.rows >= VIEW_BOXED_ROWS);
    }
    return rows;
}
