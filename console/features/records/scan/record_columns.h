/* The columns that an operator chooses for records, in the console and in the shell. Besides the
 * parts of a record, a column can be a header, or a field of a key or value that is JSON. */
#pragma once

#include "console/features/records/formats/format.h"

enum { RECORD_MAX_COLUMNS = 24, RECORD_COLUMN_NAME_BYTES = 128 };

enum record_column_kind {
    RECORD_COLUMN_TOPIC,
    RECORD_COLUMN_PARTITION,
    RECORD_COLUMN_OFFSET,
    RECORD_COLUMN_TIME,
    RECORD_COLUMN_TIMESTAMP,
    RECORD_COLUMN_SIZE,
    RECORD_COLUMN_TRANSACTION,
    RECORD_COLUMN_KEY,
    RECORD_COLUMN_KEY_TYPE,
    RECORD_COLUMN_VALUE,
    RECORD_COLUMN_VALUE_TYPE,
    RECORD_COLUMN_HEADERS,
    RECORD_COLUMN_KEY_FIELD,
    RECORD_COLUMN_VALUE_FIELD,
    RECORD_COLUMN_HEADER
};

struct record_column {
    enum record_column_kind kind;
    char name[RECORD_COLUMN_NAME_BYTES]; /* As it was typed, such as "value.total". Printable. */
};

/* It has no pointers, so it can be copied. With no columns, the caller shows its usual ones. */
struct record_columns {
    int count;
    struct record_column items[RECORD_MAX_COLUMNS];
};

enum record_cell_form {
    RECORD_CELL_ABSENT, /* The record has no such field or header, or that part is null. */
    RECORD_CELL_BYTES,  /* Text or binary data. */
    RECORD_CELL_JSON    /* A number of the record, or a field that is not a string. */
};

struct record_cell {
    enum record_cell_form form;
    struct wire_bytes data; /* Empty if the cell is absent. */
};

/* Parses names that are separated by commas or spaces. Returns false, with the names that exist, if
 * one is invalid; `out` is then undefined. */
bool record_columns_parse(const char *list, struct record_columns *out, struct err_text *error);
/* Appends the names, separated by commas. */
void record_columns_spell(const struct record_columns *columns, struct bytes *out);
/* Returns columns for the top-level fields and the headers of `m`, whose names take at most
 * `max_bytes` when they are spelled. */
struct record_columns record_columns_suggest(const struct message *m, size_t max_bytes);
/* Returns the name without "value.", unless another column could then have the same heading. */
const char *record_columns_heading(const struct record_column *column);
bool record_columns_include(const struct record_columns *columns, enum record_column_kind kind);

/* Returns the event in {"shop.Paid": EVENT} if `type` is shop.Paid, and any other content as it is.
 * That way, value.order_id suits all events of a topic. */
struct wire_bytes record_columns_remove_branch(struct wire_bytes content, struct wire_bytes type);
/* Reads one cell. The value is the result of jq if there is one, and a repeated header has all its
 * values. The result borrows from `m`, `topic` or `buffer`, whose contents it replaces. */
struct record_cell record_columns_read(const struct record_column *column, const char *topic,
                                       const struct message *m, struct bytes *buffer);
