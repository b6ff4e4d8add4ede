/* Prints records one at a time and in full. console/docs/json.md documents the JSON fields. */
#pragma once

#include <jansson.h>

#include "console/app/options.h"

struct record_output {
    /* The caller sets these fields and zeroes the rest. */
    FILE *to;
    enum output_format format;
    bool json_array;   /* Print one JSON array instead of one object per line. */
    bool is_terminal;  /* Escape even FORMAT_RAW. */
    const char *topic; /* Printed with each record unless it is NULL. */
    int topic_cells;   /* The width of the longest topic. */

    int64_t count;
    int key_cells;
    struct bytes text;
};

void record_output_print(struct record_output *out, const struct message *m);
/* Completes the output and releases the memory. */
void record_output_finish(struct record_output *out);
/* Returns the object that FORMAT_JSON prints. The caller owns it. */
json_t *record_output_to_json(const struct message *m);
