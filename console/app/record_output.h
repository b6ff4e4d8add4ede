/* Prints records one at a time and in full. console/docs/json.md documents the JSON fields. */
#pragma once

#include "console/app/options.h"

struct record_output {
    /* The caller sets these fields and zeroes the rest. */
    FILE *to;
    enum output_format format;
    bool json_array;  /* Print one JSON array instead of one object per line. */
    bool is_terminal; /* Escape even FORMAT_RAW. */

    int64_t count;
    int key_cells;
    struct bytes text;
};

void record_output_print(struct record_output *out, const struct message *m);
/* Completes the output and releases the memory. */
void record_output_finish(struct record_output *out);

/* Parses the JSON records that record_output.h prints. */

/* Finds out whether `input` starts with such a record. Returns false if that needs more input. */
bool record_input_detect(struct wire_bytes input, bool *is_json);
/* Parses one line of `topic consume` or `topic tail` into `out`, whose data goes into `arena`. Only
 * the value is required: the partition defaults to ANY_PARTITION, and the timestamp to now.
 *
 * Returns ERR_NOT_FOUND for a blank line, a bracket or a transaction marker. Returns ERR_INVALID,
 * with the reason, if the line is malformed, was decoded with a schema, or was not committed. */
enum err record_input_parse(struct wire_bytes line, struct arena *arena, struct message *out,
                            struct err_text *error);
