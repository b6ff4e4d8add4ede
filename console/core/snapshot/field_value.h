/* The value of a field. Columns, CSV and JSON all get it from field_read(), so what is known about
 * a value belongs in struct field_value. cell_value() and json_output.c present it. */
#pragma once

#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/model.h"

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
    int64_t stale_ms;    /* The value's age if it is out of date, or 0. */
    bool is_lower_bound; /* A cell has the prefix ">=", and JSON lists it in `lower_bounds`. */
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
/* These give a value its age if model_is_stale() or model_sample_is_stale() holds for `read_ms`. */
struct field_value value_read_at(struct field_value value, const struct model *m, int64_t read_ms);
struct field_value value_sampled_at(int64_t number, const struct model *m, int64_t read_ms);

/* These combine a part with a sum or a maximum, which starts as MODEL_NONE. The result is unknown
 * while no part is known, and a lower bound if a part is unknown, denied or a lower bound. It is as
 * old as its oldest part, and an estimate if a part is one. */
void value_add(struct field_value *total, struct field_value part);
void value_raise(struct field_value *maximum, struct field_value part);
bool value_is_complete(struct field_value value); /* It is known, and no lower bound. */
/* Returns the number for a reader that cannot mark a lower bound, to which "at least 0" is
 * MODEL_UNKNOWN. */
int64_t value_unmarked(struct field_value value);

/* Adds an entry without a value to `list`, which starts as zero. */
struct field_entry *value_append(struct arena *arena, struct field_value *list);
