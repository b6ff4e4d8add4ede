/* The value of a field. Columns, CSV and JSON all get it from field_read(), so what is known about
 * a value belongs in struct field_value. cell_value() and json_output.c present it. */
#ifndef CONSOLE_MODEL_FIELD_VALUE_H
#define CONSOLE_MODEL_FIELD_VALUE_H

#include "console/model/fields.h"
#include "console/model/throughput.h"

struct field_source {
    const struct model *model;
    const void *parent;  /* The object that contains `item`, if the item's table names one. */
    const void *item;    /* A struct of the field's table. If NULL, every value is MODEL_NONE. */
    struct arena *arena; /* Holds computed texts and lists. */
};

/* It borrows from the source's item and arena. */
struct field_value {
    int64_t number;    /* A number, a flag, or the length of a list; or a sentinel. */
    const char *text;  /* NULL unless the unit is a text and the value is known. */
    const void *items; /* The structs of a list, an object or a section. */
    struct field_entry *entries;
    bool is_lower_bound; /* A cell has the prefix ">=", and JSON has null. */
    bool is_estimate;    /* A cell has the prefix "~". */
};

/* An item of UNIT_VALUES or UNIT_MAP: a text or, if that is NULL, a number. */
struct field_entry {
    const char *name; /* Only in a map. */
    const char *text;
    int64_t number;
};

struct field_value field_read(const struct field *f, const struct field_source *at);
/* Returns the row with this key, which must exist. */
const struct field *field_find(const struct field_table *t, const char *key);
/* Returns the key of `f` within the JSON object of the row `outer`, or NULL if it is not part of
 * that object. `outer` is NULL at the top of a document. */
const char *field_json_key(const struct field *f, const struct field *outer);

/* Constructors for the values that field getters return. */
struct field_value value_number(int64_t number);
struct field_value value_text(const char *text);
struct field_value value_sum(int64_t sum, bool is_complete);
struct field_value value_object(const void *item);               /* NULL is MODEL_NONE. */
struct field_value value_list(const void *items, int64_t count); /* `count` may be a sentinel. */
struct field_value value_record_rate(struct model_throughput t);
struct field_value value_bytes_in(struct model_throughput t);
struct field_value value_bytes_out(struct model_throughput t);
/* Adds an entry without a value to `list`, which starts as zero. */
struct field_entry *value_append(struct arena *arena, struct field_value *list);

#endif
