/* Cuts the input of `topic produce` into items as it arrives. No I/O.
 *
 * An item is a line without its LF or CRLF. In JSON, it is an object, which may span lines; the
 * white space, commas and array brackets between objects are skipped. Malformed JSON ends with its
 * line or with the input, and is left for the parser to reject. */
#pragma once

#include "console/features/records/formats/message.h"

/* Starts zeroed, apart from `is_json`. */
struct input_splitter {
    bool is_json;
    struct bytes buffer; /* The caller appends to it, and frees it. */
    int64_t item_line;   /* The line on which the last item began, counted from 1. */

    size_t start;    /* Where the next item begins in `buffer`. */
    size_t searched; /* The item does not end before this position. */
    int64_t line_count;
    int depth;
    bool is_quoted;
    bool is_escaped;
};

/* Returns false if the buffer has no further complete item. `is_whole` says that no more input
 * follows. `item` points into the buffer. */
bool input_splitter_next(struct input_splitter *s, bool is_whole, struct wire_bytes *item);
/* Removes the items that have been returned from the buffer. */
void input_splitter_discard(struct input_splitter *s);
