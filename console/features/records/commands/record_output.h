/* Prints records one at a time and in full. `barnabas --help=json` documents the fields. */
#pragma once

#include "console/core/app/options.h"
#include "console/features/records/scan/record_columns.h"

struct record_output {
    /* The caller sets these fields and zeroes the rest. */
    FILE *to;
    enum output_format format;
    bool json_array;   /* Print one JSON array instead of one object per line. */
    bool is_terminal;  /* Escape even FORMAT_RAW. */
    const char *topic; /* Printed with each record unless it is NULL. */
    int topic_cells;   /* The width of the longest topic. */
    /* If not NULL, these replace the usual columns, and markers are left out. */
    const struct record_columns *columns;
    const char *separator;    /* Between the `columns` of FORMAT_RAW. */
    const char *source_topic; /* For the column `topic`. */

    int64_t count;
    int key_cells;
    int type_cells;
    struct bytes text; /* One key, value or cell. */
    struct bytes line; /* A table's row or a JSON item, which the stream receives in one call. */
    int64_t time_s;    /* The last timestamp of a table, and its text or "". */
    char time_text[TEXT_MAX];
    /* A table of `columns` is printed in blocks, so that the widths suit more than one row. */
    struct bytes held_cells; /* Each ends in a NUL. A row ends with one more, for its status. */
    int column_cells[RECORD_MAX_COLUMNS];
    bool has_appeared[RECORD_MAX_COLUMNS]; /* A record had data for the column. */
};

/* Returns true if the output says of each record whether it is aborted or uncommitted. Otherwise
 * the caller must omit such records, unless the user has asked for them. `has_jq` says that the
 * records can have the results of an expression. */
bool record_output_marks_transactions(const struct record_output *out, bool has_jq);
void record_output_print(struct record_output *out, const struct message *m);
/* Passes the rows that are held back to the stream. */
void record_output_flush(struct record_output *out);
/* Completes the output and releases the memory. */
void record_output_finish(struct record_output *out);
