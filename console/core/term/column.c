#include "console/core/term/column.h"

#include "console/base/time_format.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/security.h"

struct column column_bind(struct column column)
{
    if (column.key == NULL) {
        return column;
    }
    const char *dot = strchr(column.key, '.');
    if (dot == NULL) {
        column.field = field_find(column.of, column.key);
    } else {
        char *outer_key = TEXT_FORMAT("%.*s", (int)(dot - column.key), column.key);
        column.outer = field_find(column.of, outer_key);
        column.field =
            field_find(column.outer->of, column.outer->unit == UNIT_SECTION ? column.key : dot + 1);
    }
    column.title = column.title != NULL ? column.title : column.field->heading;
    ASSERT(column.title != NULL);
    return column;
}

static struct field_value read_field(const struct column *column, struct field_source at)
{
    if (column->outer != NULL) {
        struct field_value object = field_read(column->outer, &at);
        if (!model_known(object.number)) {
            return object;
        }
        at.parent = at.item;
        at.item = object.items;
    }
    return field_read(column->field, &at);
}

void column_fill(const struct column *column, const struct model *m, const struct row *row,
                 struct cell *c)
{
    if (column->field != NULL) {
        LOCAL_ARENA(arena);
        const void *item = column->item != NULL ? column->item(row) : row->item;
        struct field_source at = {m, row->owner, item, &arena};
        cell_value(c, column->field->unit, read_field(column, at));
    }
    if (column->value != NULL) {
        column->value(row, c);
    } else if (column->defined_value != NULL) {
        column->defined_value(column->definition, row, c);
    }
    if (c->stale_ms > 0) {
        CELL_ADD(c, STYLE_WARNING, " (%s ago)", TEXT_AGE(c->stale_ms));
    }
}

bool column_reads_field(const struct column *column)
{
    /* A function may reword a state, but it only decorates a name or a number. */
    return column->field != NULL && (column->value == NULL || column->align == TEXT_NAME ||
                                     column->field->unit >= UNIT_DECIMAL);
}

struct field_value column_read(const struct column *column, const struct model *m,
                               const struct row *row, struct arena *arena, enum field_unit *unit)
{
    if (column_reads_field(column)) {
        const void *item = column->item != NULL ? column->item(row) : row->item;
        struct field_value value =
            read_field(column, (struct field_source){m, row->owner, item, arena});
        *unit = column->field->unit;
        bool is_none = (*unit == UNIT_TEXT_OR_NONE && value.text == NULL) ||
                       (*unit == UNIT_TIME_OR_0 && value.number == 0);
        return is_none ? value_number(MODEL_NONE) : value;
    }
    struct cell c = {0};
    column_fill(column, m, row, &c);
    *unit = c.unit;
    if (c.unit != UNIT_TEXT) {
        return (struct field_value){c.number, .stale_ms = c.stale_ms,
                                    .is_lower_bound = c.is_lower_bound};
    }
    if (str_equal(c.text, glyph(GLYPH_MISSING)) || str_equal(c.text, glyph(GLYPH_DENIED))) {
        return value_number(MODEL_UNKNOWN);
    }
    return c.text[0] == '\0' ? value_number(MODEL_NONE) : value_text(arena_strdup(arena, c.text));
}

/* Shows a list as "1,2", and a map as "cleanup.policy=compact, retention.ms=3600000". */
static void show_entries(struct cell *c, bool is_map, struct field_value value)
{
    if (!model_known(value.number) || (value.number == 0 && !is_map)) {
        cell_styled(c, STYLE_DIM, value.number == 0 ? glyph(GLYPH_NONE) : NULL);
        return;
    }
    for (int64_t i = 0; i < value.number; i++) {
        const struct field_entry *e = &value.entries[i];
        const char *text = e->text != NULL          ? e->text
                           : model_known(e->number) ? TEXT_NUMBER(e->number)
                                                    : "";
        if (is_map) {
            text_add(c->text, "%s%s=%s", i == 0 ? "" : ", ", e->name, text);
        } else {
            text_add(c->text, "%s%s", i == 0 ? "" : ",", text);
        }
    }
    c->number = value.number;
    c->numeric = is_map;
}

static void show_number(struct cell *c, enum field_unit unit, int64_t number)
{
    bool is_known = model_known(number);
    switch (unit) {
    case UNIT_FLAG:
        cell_text(c, !is_known ? NULL : number != 0 ? "yes" : "no");
        break;
    case UNIT_ID:
    case UNIT_BROKER:
        cell_id(c, number);
        break;
    case UNIT_BYTES:
        cell_size(c, number);
        break;
    case UNIT_BYTE_RATE:
    case UNIT_MILLI_BYTE_RATE:
        cell_size(c, is_known && unit == UNIT_MILLI_BYTE_RATE ? number / 1000 : number);
        text_add(c->text, "%s", is_known ? "/s" : "");
        c->style = unit == UNIT_MILLI_BYTE_RATE && number == 0 ? STYLE_DIM : c->style;
        break;
    case UNIT_RECORD_RATE:
    case UNIT_MILLI:
        cell_number(c, number);
        text_rate(number, c->text);
        break;
    case UNIT_MICROSECONDS:
        cell_number(c, number);
        broker_latency_text(number, c->text);
        break;
    case UNIT_DURATION:
        cell_number(c, number);
        if (is_known) {
            text_age(number, c->text);
        }
        break;
    case UNIT_ESTIMATE:
        cell_estimate(c, number);
        break;
    case UNIT_TIME:
    case UNIT_TIME_OR_0:
        c->number = number;
        if (is_known) {
            time_format_utc(number, c->text);
            c->text[strlen("YYYY-MM-DD hh:mm")] = '\0';
        }
        break;
    default:
        cell_number(c, number);
    }
}

void cell_value(struct cell *c, enum field_unit unit, struct field_value value)
{
    if (unit == UNIT_TEXT_OR_NONE && value.text == NULL) {
        cell_text(c, glyph(GLYPH_NONE));
    } else if (unit == UNIT_PRINCIPAL && value.text != NULL) {
        cell_text(c, security_user_name(value.text));
    } else if (unit < UNIT_FLAG) {
        cell_text(c, value.text);
    } else if (unit == UNIT_VALUES || unit == UNIT_MAP) {
        show_entries(c, unit == UNIT_MAP, value);
    } else {
        show_number(c, unit, value.number);
        c->number = value.number;
        c->unit = unit;
    }
    if (model_known(value.number) && (value.is_lower_bound || value.is_estimate)) {
        text_format(
            c->text, "%s",
            TEXT_FORMAT("%s%s", value.is_lower_bound ? ">=" : "~", c->text + (c->text[0] == '~')));
    }
    c->is_lower_bound = value.is_lower_bound;
    c->stale_ms = value.stale_ms;
}

void cell_styled(struct cell *c, enum style style, const char *text)
{
    cell_text(c, text);
    c->style = style;
}

void cell_sort_by(struct cell *c, int64_t number)
{
    c->number = number;
    c->numeric = true;
}

void cell_text(struct cell *c, const char *text)
{
    text = text == NULL ? glyph(GLYPH_MISSING) : text;
    size_t size = strnlen(text, sizeof c->text - 1);
    memcpy(c->text, text, size);
    c->text[size] = '\0';
}

void cell_number(struct cell *c, int64_t number)
{
    text_number(number, c->text);
    cell_sort_by(c, number);
    c->unit = UNIT_COUNT;
    if (!model_known(number)) {
        c->style = STYLE_DIM;
    }
}

void cell_id(struct cell *c, int64_t id)
{
    cell_number(c, id);
    c->unit = UNIT_ID;
    c->names = true;
}

void cell_size(struct cell *c, int64_t bytes)
{
    cell_number(c, bytes);
    c->unit = UNIT_BYTES;
    text_size(bytes, c->text);
}

void cell_meter(struct cell *c, int64_t value, int64_t total)
{
    cell_sort_by(c, value);
    c->meter_total = total > 0 ? total : 1;
}

void cell_sparkline(struct cell *c, const struct sparkline *s, int64_t least_scale)
{
    cell_sort_by(c, sparkline_format(s, least_scale, c->text));
    c->style = STYLE_METER;
}

void cell_group_digits(struct cell *c)
{
    if (c->numeric && !c->names) {
        text_group_digits(c->text);
    }
}

void cell_estimate(struct cell *c, int64_t time_ms)
{
    cell_number(c, time_ms);
    c->unit = UNIT_ESTIMATE;
    if (model_known(time_ms)) {
        text_format(c->text, "%s%s", time_ms == 0 ? "" : "~", TEXT_AGE(time_ms));
    }
}
