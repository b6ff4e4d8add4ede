/* Colours JSON text that has been drawn. The text may be cut short or wrapped, and need not be
 * valid: a mistake only gives it the wrong colours. */
#pragma once

#include "console/core/term/screen.h"

/* What precedes a piece of JSON. It is zeroed for the start of a value. */
struct json_position {
    uint64_t objects; /* A bit for each open container, innermost lowest; 1 for an object. */
    bool is_in_key;   /* The next string, or the current one, is a member's name. */
    bool is_quoted;
    bool is_escaped;
};

/* Moves `at` past `text`. */
void json_colours_skip(struct json_position *at, const char *text);
/* Colours the sanitized `text`, which starts at `at` and was drawn at `row` and `column`. */
void json_colours_apply(struct screen *s, int row, int column, const char *text,
                        struct json_position at);
