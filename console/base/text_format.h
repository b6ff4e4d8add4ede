/* Sanitizes, measures and formats text for display. Widths are in terminal cells (columns).
 *
 * Every string from a cluster must be sanitized before it is drawn or printed. Control characters,
 * invalid bytes and zero-width characters (bidirectional and combining marks) become '?', so that a
 * name cannot move the cursor, change colours or shift a column. Functions that take `out` and
 * return a string return `out`. */
#pragma once

#include "common/base/prelude.h"

enum { TEXT_MAX = 512 }; /* Size of a text buffer in bytes, including the NUL. */

/* Detects UTF-8 from the current locale; call it after setlocale. The default is ASCII. */
void text_init(void);
bool text_is_utf8(void);

enum glyph {
    GLYPH_MISSING,  /* The value is unknown. */
    GLYPH_DENIED,   /* The user is not authorized to read the value. */
    GLYPH_NONE,     /* The value is known not to exist. */
    GLYPH_ELLIPSIS, /* Marks truncated text; one cell wide. */
    GLYPH_UP,       /* Indicates ascending sort order. */
    GLYPH_DOWN,
    GLYPH_MARK, /* Drawn beside a table row that the user has marked for a bulk action. */
    GLYPH_BAR,  /* One cell of a horizontal line. */
    GLYPH_DOT,  /* Separates the items of a status line. */
    GLYPH_GROWING,
    GLYPH_SHRINKING,
    GLYPH_BRANCH, /* Precedes an item of a tree. */
    GLYPH_LAST_BRANCH,
    GLYPH_COUNT
};
const char *glyph(enum glyph g);

/* Returns the display width of `s` after sanitizing. */
int text_cells(const char *s);

enum text_align {
    TEXT_LEFT,
    TEXT_RIGHT,
    /* Left-aligned and truncated in the middle. A table first removes the shared prefix. */
    TEXT_NAME
};
/* Sanitizes `s` and fits it to exactly `cells` cells, by truncating it with an ellipsis or padding
 * it with spaces. The result is narrower only if it would overflow `out`. */
char *text_fit(const char *s, int cells, enum text_align align, char out[TEXT_MAX]);
/* Sanitizes `s` without padding it. The result is truncated to fit `out`. */
char *text_sanitize(const char *s, char out[TEXT_MAX]);
/* Sanitizes a text of any length, and appends it without a NUL. */
void text_append_sanitized(struct bytes *out, const char *s);
/* Returns the longest suffix of `s` that fits in `cells` cells. */
const char *text_suffix(const char *s, int cells);

/* Word-wraps sanitized text: returns the length in bytes of the first line that fits in `cells`
 * cells, or 0 for empty text. A line has at least one character, so a loop always makes
 * progress. */
size_t text_line(const char *safe, int cells);

/* Formats a number, or the placeholder for MODEL_UNKNOWN, MODEL_DENIED or MODEL_NONE. */
char *text_number(int64_t value, char out[TEXT_MAX]);
/* Like text_number, with thousands separators: "152,769". For the screen, not for JSON or CSV. */
char *text_count(int64_t value, char out[TEXT_MAX]);
/* Adds thousands separators to the number with which `text` starts, possibly after a sign, ">=",
 * "~" or "up to ". Does not change a date or a name that starts with digits. Returns `text`. */
char *text_group_digits(char text[TEXT_MAX]);
/* Formats a size as "1023 B" or "4.2 GiB", or a placeholder if it is unknown. */
char *text_size(int64_t bytes, char out[TEXT_MAX]);
/* Formats a duration as "59s", "12m", "3h" or "9d". */
char *text_age(int64_t age_ms, char out[TEXT_MAX]);

/* Formats a per-second rate, such as "0.5", "1234" or "45.6k". `rate_milli` is the rate times
 * 1000. */
char *text_rate(int64_t rate_milli, char out[TEXT_MAX]);

/* Returns `text`, or `otherwise` if that is NULL. */
static inline const char *text_or(const char *text, const char *otherwise)
{
    return text != NULL ? text : otherwise;
}
/* Returns the plural suffix for `count`: "s", or "" for 1. */
const char *text_plural(int64_t count);

/* Parses "orders-3", "orders:3" or "orders/3". Returns false if it is malformed or the topic does
 * not fit in `size` bytes. */
bool text_parse_partition(const char *word, char *topic, size_t size, int32_t *partition);

/* Appends printf-style text to `out`. On overflow, truncates at a character boundary. */
void text_add(char out[TEXT_MAX], const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* Like text_add, but replaces the contents of `out`, and returns it. */
char *text_format(char out[TEXT_MAX], const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* An empty buffer, and texts in such a buffer, for use as arguments. The buffer lasts only to the
 * end of the enclosing block. */
#define TEXT_BUFFER           ((char[TEXT_MAX]){0})
#define TEXT_FORMAT(...)      text_format(TEXT_BUFFER, __VA_ARGS__)
#define TEXT_SAFE(s)          text_sanitize(s, TEXT_BUFFER)
#define TEXT_SIZE(bytes)      text_size(bytes, TEXT_BUFFER)
#define TEXT_AGE(age_ms)      text_age(age_ms, TEXT_BUFFER)
#define TEXT_RATE(rate_milli) text_rate(rate_milli, TEXT_BUFFER)
/* Offsets and ids get no separators in a sentence, so that they can be pasted into a command. */
#define TEXT_NUMBER(value) text_number(value, TEXT_BUFFER)
#define TEXT_COUNT(value)  text_count((int64_t)(value), TEXT_BUFFER)
