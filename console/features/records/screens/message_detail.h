/* Lays out one record as lines of text, for the record views and the detail pane. */
#pragma once

#include "common/base/prelude.h"
#include "console/base/text_format.h"
#include "console/core/term/json_colours.h"
#include "console/features/records/formats/format.h"

enum { MESSAGE_LINE_CELLS = 78 };

#define MESSAGE_REST_TEXT "(the rest is not shown)"

struct message_lines {
    size_t limit; /* The caller sets the maximum number of lines. */
    size_t count;
    size_t capacity;
    size_t value_index; /* The line of the value's title. */
    struct message_line {
        char text[MESSAGE_LINE_CELLS * 4 + 1];
        enum style style;
        bool is_json;
        struct json_position json_start;
    } * items; /* The caller releases this with mem_free(). */
};

/* Appends the projection, key, headers and value. The lines say so if anything is left out. */
void message_lines_add(struct message_lines *lines, const struct message *m,
                       enum record_format format);
/* Appends the offset, time, compression and transaction status. */
void message_describe(const struct message *m, char out[TEXT_MAX]);
