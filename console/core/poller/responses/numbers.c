#include "console/core/poller/responses/numbers.h"

#include "console/core/snapshot/fields.h"

double numbers_find(struct wire_bytes text, const char *series)
{
    const char *name = TEXT_FORMAT("%s ", series);
    const uint8_t *line =
        text.size > 0 ? memmem(text.data, (size_t)text.size, name, strlen(name)) : NULL;
    if (line == NULL) {
        return -1;
    }
    const uint8_t *start = line + strlen(name);
    char digits[32] = "";
    char *end = NULL;
    memcpy(digits, start, MIN((size_t)(text.data + text.size - start), sizeof digits - 1));
    double value = strtod(digits, &end);
    return end != digits && *end == '\n' ? value : -1;
}

struct credentials_summary numbers_read_credentials(struct wire_bytes text, struct arena *arena)
{
    static const char prefix[] = "barnabas_credentials_summary{item=\"";
    LOCAL_BYTES(items);
    AUTO_FREE char *lines =
        str_from_bytes(text.size > 0 ? (const char *)text.data : "", (size_t)MAX(text.size, 0));
    for (char *rest = lines; rest != NULL;) {
        const char *line = strsep(&rest, "\n");
        if (starts_with(line, prefix)) {
            const char *item = line + strlen(prefix);
            bytes_printf(&items, "%.*s;", (int)strcspn(item, "\""), item);
        }
    }
    return credentials_summary_parse((const char *)items.data, arena);
}

/* Returns the value of the field's series in the field's unit, or a negative number. */
static double find_series(const struct field *f, struct wire_bytes text)
{
    double value = numbers_find(text, f->metric);
    if (strstr(f->metric, "_seconds") != NULL) {
        value *= f->unit == UNIT_MICROSECONDS ? 1e6 : 1000;
    }
    return value;
}

/* Sets every field that names a metric, and returns true if the broker has sent a valid value for
 * any. */
static bool read_fields(struct field_table *t, void *object, struct wire_bytes text)
{
    bool has_value = false;
    for (const struct field *f = t->rows; f->kind != FIELD_END; f++) {
        if (f->metric == NULL) {
            continue;
        }
        ASSERT(f->kind == FIELD_FLAG || f->kind == FIELD_BOUNDED || f->size == sizeof(int64_t));
        int64_t max = f->kind == FIELD_FLAG      ? 1
                      : f->kind == FIELD_BOUNDED ? f->max
                                                 : FIELD_MAX_QUANTITY;
        double value = find_series(f, text);
        bool is_valid = value >= 0 && value <= (double)max;
        field_set_number(f, (char *)object + f->offset,
                         is_valid ? (int64_t)(value + 0.5) : f->initial);
        has_value |= is_valid;
    }
    return has_value;
}

void apply_broker_numbers(struct broker_status *s, struct wire_bytes text)
{
    read_fields(&broker_status_fields, s, text);
}

/* Returns NULL if the directory has none of the table's numbers. */
static void *read_optional(struct model *draft, struct field_table *t, struct wire_bytes text)
{
    void *object = fields_new(&draft->arena, t, 1);
    return read_fields(t, object, text) ? object : NULL;
}

void apply_dir_numbers(struct model *draft, struct model_dir *d, struct wire_bytes text)
{
    read_fields(&dir_fields, d, text);
    d->account = read_optional(draft, &account_fields, text);
    d->load = read_optional(draft, &load_fields, text);
    if (d->integrity != NULL && text.size > 0) { /* An offline directory sends no numbers. */
        read_fields(&integrity_fields, d->integrity, text);
    }
}
