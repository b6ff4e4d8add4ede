/* A table's rows, columns and cells. A column fills its cells from a field or with a function. */
#pragma once

#include "common/base/prelude.h"
#include "console/base/sparkline.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/field_value.h"
#include "console/core/term/json_colours.h"

struct row_id {
    /* The name of the row's topic, group or other object. Never NULL, and not copied. */
    const char *name;
    int64_t number;
};

struct row {
    struct row_id id;
    const void *item; /* The object that the row displays. */
    /* The parent object of `item`, such as the cluster state, for columns that need more
     * context. */
    const void *owner;
};

struct cell {
    /* The text to display. It may come from the cluster, so it is sanitized when drawn. */
    char text[TEXT_MAX];
    int64_t number; /* The sort key if `numeric` is set. */
    bool numeric;   /* Unless `names` is set, a number in `text` is drawn with separators. */
    /* True if `number` is an identifier, such as a broker id, rather than a quantity. */
    bool names;
    enum field_unit unit; /* Of `number`, or UNIT_TEXT if that is at most a sort key. */
    bool is_lower_bound;
    bool
        lists_keys; /* The text is ASCII, and has pairs of a key and its label, two spaces apart. */
    bool is_json;   /* The text is coloured as JSON, unless the cell has a style of its own. */
    struct json_position json_start; /* For a line that continues an earlier one. */
    int64_t stale_ms;                /* The age of an out-of-date value, or 0. */
    /* If positive, the cell is a meter of `number` out of this total, as wide as its column. */
    int64_t meter_total;
    size_t brief_bytes; /* If not 0, text that does not fit is cut to this length instead. */
    enum style style;
};

/* When a terminal shows a column. Filters, exports and pipes have all columns. */
enum column_use {
    COLUMN_ALWAYS,
    COLUMN_BARNABAS,  /* Unless the cluster has only Kafka's APIs, which cannot supply it. */
    COLUMN_ON_REQUEST /* If sorted or filtered by, or among the columns that do not fit. */
};

struct column {
    const char *title;
    int min_cells;
    int max_cells; /* Width limit, exceeded only if there is spare space. 0 means no limit. */
    enum text_align align;
    /* The order in which columns are hidden on a narrow screen, highest first. 0 means never
     * hidden. A rank of 7 or more goes before names lose their prefix, and of 4 or more before any
     * text is cut. */
    int rank;
    /* Fills the cell or, if the column has a field, styles or rewords the filled cell. */
    void (*value)(const struct row *row, struct cell *cell);
    /* Returns the struct that has the field, if that is not row->item. row->owner is its parent. */
    const void *(*item)(const struct row *row);
    const struct field_table *of;
    const char *key;           /* Such as "size_bytes" or "tiering.remote_bytes", or NULL. */
    const struct field *outer; /* column_bind() sets these two from the parts of the key. */
    const struct field *field;
    bool is_graph; /* Only the screen has the column, and only while a visible row fills it. */
    enum column_use use;
    /* Replaces `value` for a column that the operator has defined, which `definition` describes. */
    void (*defined_value)(const void *definition, const struct row *row, struct cell *cell);
    const void *definition;
};

/* These start a column that shows a field, as in {FIELD(dir, "size_bytes"), 9, 0, TEXT_RIGHT}. */
#define FIELD(table, name)             FIELD_AS(NULL, table, name)
#define FIELD_AS(heading, table, name) .of = &table##_fields, .key = (name), .title = (heading)
/* A column whose function calls cell_sparkline(). */
#define TREND_COLUMN(rank, function)                                                               \
    {                                                                                              \
        "trend", 0, 0, TEXT_RIGHT, rank, function, .is_graph = true                                \
    }
/* Ends a column that shows a member of a struct that has no field table. */
#define SHOW(type, member, unit_)                                                                  \
    .field = &(const struct field)                                                                 \
    {                                                                                              \
        .offset = offsetof(struct type, member), .size = sizeof(((struct type *)NULL)->member),    \
        .unit = UNIT_##unit_                                                                       \
    }

/* These define the functions of a column or view from one expression, which may use `row` and its
 * item `it` of the given type. DEFINE_CELL fills the cell `c`, and DEFINE_STYLE yields its style.
 */
#define DEFINE_CELL(name, type, expression)                                                        \
    static void name(const struct row *row, struct cell *c)                                        \
    {                                                                                              \
        UNUSED const type *it = row->item;                                                         \
        expression;                                                                                \
    }
#define DEFINE_STYLE(name, type, expression)    DEFINE_CELL(name, type, c->style = (expression))
#define DEFINE_ROW_TEST(name, type, expression) ROW_FUNCTION(bool, name, type, expression)
#define DEFINE_ROW_ITEM(name, type, expression) ROW_FUNCTION(const void *, name, type, expression)
#define ROW_FUNCTION(result, name, type, expression)                                               \
    static result name(const struct row *row)                                                      \
    {                                                                                              \
        UNUSED const type *it = row->item;                                                         \
        return expression;                                                                         \
    }

/* Looks up the column's field and heading. */
struct column column_bind(struct column column);
/* Fills an empty cell of a bound column. `m` is the snapshot of the row. */
void column_fill(const struct column *column, const struct model *m, const struct row *row,
                 struct cell *c);
/* Returns the value behind a cell, for filters and scripts, and stores its unit. The value borrows
 * from the row and from `arena`. */
struct field_value column_read(const struct column *column, const struct model *m,
                               const struct row *row, struct arena *arena, enum field_unit *unit);
/* Returns true if that value is the field's, and false if it is what the cell shows. */
bool column_reads_field(const struct column *column);

/* Helpers with which a column's value function fills its cell. */
void cell_value(struct cell *c, enum field_unit unit, struct field_value value);
void cell_styled(struct cell *c, enum style style, const char *text);
/* Appends printf-style text, and sets the style of the whole cell. */
#define CELL_ADD(c, style_, ...) (text_add((c)->text, __VA_ARGS__), (void)((c)->style = (style_)))
void cell_sort_by(struct cell *c, int64_t number); /* Leaves the text as it is. */
void cell_text(struct cell *c, const char *text);  /* NULL is shown as unknown. */
void cell_number(struct cell *c, int64_t number);
void cell_id(struct cell *c, int64_t id); /* For identifiers such as a broker id. */
void cell_size(struct cell *c, int64_t bytes);
/* Makes the cell a meter, whose preferred width is its column's max_cells. */
void cell_meter(struct cell *c, int64_t value, int64_t total);
/* The cell sorts by how far the newest value is above the mean. See sparkline_format(). */
void cell_sparkline(struct cell *c, const struct sparkline *s, int64_t least_scale);
/* Adds thousands separators to the text of a quantity, as the screen shows it. */
void cell_group_digits(struct cell *c);
/* Formats an estimated duration, such as "~12s". */
void cell_estimate(struct cell *c, int64_t time_ms);
