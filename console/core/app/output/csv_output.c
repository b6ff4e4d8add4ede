#include "console/core/app/output/csv_output.h"

#include "common/base/printable.h"
#include "console/base/csv_field.h"
#include "console/base/json_strings.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/term/column.h"

json_t *json_of_view(const struct view *v)
{
    const char *const *lists = listing_of(v->ops)->csv_lists;
    json_t *rows = json_array();
    if (v->table.fields != NULL || v->table.exports_columns) {
        for (size_t i = 0; i < v->table.shown_count; i++) {
            const struct row *row = &v->table.rows[v->table.shown[i]];
            if (v->table.exports_columns) {
                json_array_append_new(rows, json_of_columns(&v->table, row));
            } else if (row->item != NULL) { /* A row of wrapped text has none. */
                json_array_append_new(
                    rows, json_of_struct(v->table.fields, v->model, row->owner, row->item));
            }
        }
        return rows;
    }
    json_auto_t *document = json_of_whole_view(v);
    json_t *object = json_is_array(document) ? json_array_get(document, 0) : document;
    if (lists[0] == NULL) {
        (json_is_array(document) ? json_array_extend : json_array_append)(rows, document);
    }
    for (int i = 0; i < 2 && lists[i] != NULL; i++) {
        json_array_extend(rows, json_object_get(object, lists[i]));
    }
    return rows;
}

/* `columns` maps each title to the keys of its value: one, or two for a field of a field. */
static void add_column(json_t *columns, const char *key, const char *inner)
{
    json_object_set_new(columns, inner == NULL ? key : TEXT_FORMAT("%s.%s", key, inner),
                        json_pack("[ss?]", key, inner));
}

/* Returns true for the short lists whose elements have no listing of their own. */
static bool has_element_columns(const struct field *f)
{
    return f->of == &replica_fields || f->of == &topology_topic_fields ||
           strcmp(f->key, "causes") == 0 || strcmp(f->key, "credentials") == 0;
}

static void add_field_columns(json_t *columns, const struct field_table *t)
{
    for (const struct field *f = t->rows; f->kind != FIELD_END; f++) {
        const char *key = field_json_key(f, NULL);
        bool is_object = f->unit == UNIT_OBJECT || f->unit == UNIT_SECTION;
        if (key != NULL && !is_object) {
            add_column(columns, key, NULL);
        }
        if (key == NULL || !(is_object || (f->unit == UNIT_LIST && has_element_columns(f)))) {
            continue;
        }
        for (const struct field *inner = f->of->rows; inner->kind != FIELD_END; inner++) {
            if (field_json_key(inner, f) != NULL) {
                add_column(columns, key, field_json_key(inner, f));
            }
        }
    }
}

/* Adds the keys that no field table declares, such as those of `lower_bounds`. */
static void add_row_columns(json_t *columns, json_t *row, bool adds_nulls)
{
    JSON_FOR_EACH_KEY(key, row) {
        json_t *value = json_object_get(row, key);
        if (json_object_get(columns, key) != NULL || (json_is_null(value) && !adds_nulls)) {
            continue;
        }
        if (!json_is_object(value)) {
            add_column(columns, key, NULL);
        }
        JSON_FOR_EACH_KEY(member, value) {
            add_column(columns, key, member);
        }
    }
}

/* Appends `value` or, if `inner` is not NULL, that field of it or of each of its elements. */
static void append_value(struct bytes *out, json_t *value, const char *inner)
{
    if (json_is_array(value)) {
        for (size_t i = 0; i < json_array_size(value); i++) {
            bytes_printf(out, "%s", i == 0 ? "" : "|");
            append_value(out, json_array_get(value, i), inner);
        }
    } else if (inner != NULL) {
        append_value(out, json_object_get(value, inner), NULL);
    } else if (json_is_object(value)) {
        for (void *at = json_object_iter(value); at != NULL;
             at = json_object_iter_next(value, at)) {
            bytes_printf(out, "%s%s=", at == json_object_iter(value) ? "" : "|",
                         json_object_iter_key(at));
            append_value(out, json_object_iter_value(at), NULL);
        }
    } else if (json_is_string(value)) {
        LOCAL_ARENA(arena);
        bytes_printf(out, "%s", json_text_decode(&arena, value));
    } else if (json_is_integer(value)) {
        bytes_printf(out, "%lld", json_integer_value(value));
    } else if (json_is_real(value)) {
        bytes_printf(out, "%.15g", json_real_value(value));
    } else if (json_is_boolean(value)) {
        bytes_printf(out, "%s", json_is_true(value) ? "true" : "false");
    }
}

/* Prints the titles if `row` is NULL. null is an empty cell, and an array of objects becomes its
 * length. Control characters, such as the line breaks of a schema, become "?". */
static void print_line(json_t *columns, const struct field_table *t, const json_t *row, FILE *to)
{
    for (void *at = json_object_iter(columns); at != NULL;
         at = json_object_iter_next(columns, at)) {
        const json_t *keys = json_object_iter_value(at);
        const char *key = json_string_value(json_array_get(keys, 0));
        const char *inner = json_string_value(json_array_get(keys, 1));
        json_t *value = json_object_get(row, key);
        LOCAL_BYTES(cell);
        if (row == NULL) {
            bytes_printf(&cell, "%s", json_object_iter_key(at));
        } else if (json_is_array(value) && inner == NULL && t != NULL &&
                   field_find(t, key)->unit == UNIT_LIST) {
            bytes_printf(&cell, "%zu", json_array_size(value));
        } else {
            append_value(&cell, value, inner);
        }
        bytes_append(&cell, "", 1);
        printable_replace((char *)cell.data);
        fputs(at == json_object_iter(columns) ? "" : ",", to);
        csv_field_print(to, (char *)cell.data);
    }
    fputs("\r\n", to);
}

/* `cluster describe` is one row. A group, a transaction or the quorum has a row for each partition,
 * member, task, subtopology or node. */
void csv_print(const struct view *v, const struct gaps *gaps, FILE *to)
{
    const struct field_table *t =
        v->table.fields != NULL ? v->table.fields : view_target_section(&v->scope).fields;
    t = t != NULL ? t : listing_of(v->ops)->csv_fields;
    bool is_incomplete = gaps->counts[GAP_INCOMPLETE] > 0;
    json_auto_t *rows = json_of_view(v);
    json_auto_t *columns = json_object();
    if (v->table.exports_columns) {
        json_auto_t *header = json_of_columns(&v->table, NULL);
        add_row_columns(columns, header, true);
        t = NULL;
    } else if (t != NULL) {
        add_field_columns(columns, t);
    }
    if (is_incomplete && json_array_size(rows) == 0) {
        json_array_append_new(rows, json_object());
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        add_row_columns(columns, json_array_get(rows, i), t == NULL);
        json_add_gaps(json_array_get(rows, i), gaps);
    }
    if (gaps->counts[GAP_NOT_CHECKED] > 0) {
        add_column(columns, "not_checked", NULL);
    }
    if (is_incomplete) {
        add_column(columns, "incomplete", NULL);
    }
    print_line(columns, t, NULL, to);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        print_line(columns, t, json_array_get(rows, i), to);
    }
}
