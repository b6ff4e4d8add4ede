#include "console/base/text_format.h"

#include <langinfo.h>
#include <wchar.h>

#include "common/base/quantity.h"
#include "console/base/sentinels.h"
#include "common/base/utf8.h"

static bool utf8;

void text_init(void)
{
    const char *codeset = nl_langinfo(CODESET);
    utf8 = strcmp(codeset, "UTF-8") == 0;
}

bool text_is_utf8(void)
{
    return utf8;
}

const char *glyph(enum glyph g)
{
    static const struct {
        const char *ascii;
        const char *unicode;
    } table[GLYPH_COUNT] = {
        [GLYPH_MISSING] = {"?", "\u2014"},
        [GLYPH_DENIED] = {"denied", "\u2298"},
        [GLYPH_NONE] = {"none", "none"},
        [GLYPH_ELLIPSIS] = {"~", "\u2026"},
        [GLYPH_UP] = {"^", "\u25b2"},
        [GLYPH_DOWN] = {"v", "\u25bc"},
        [GLYPH_MARK] = {"*", "*"},
        [GLYPH_BAR] = {"-", "\u2500"},
        [GLYPH_DOT] = {"|", "\u00b7"},
        [GLYPH_GROWING] = {"^", "\u2191"},
        [GLYPH_SHRINKING] = {"v", "\u2193"},
        [GLYPH_BRANCH] = {"-", "\u251c"},
        [GLYPH_LAST_BRANCH] = {"-", "\u2514"},
    };
    ASSERT((int)g >= 0 && g < GLYPH_COUNT);
    return utf8 ? table[g].unicode : table[g].ascii;
}

/* Writes the first character of `s`, sanitized, to `out` and its width to *cells. Returns the
 * number of bytes consumed, or 0 at the end of the string. */
static size_t next_char(const char *s, mbstate_t *state, char out[8], int *cells)
{
    if (*s == '\0') {
        return 0;
    }
    if (*s >= ' ' && *s <= '~') { /* The locale's functions would take most of a frame's time. */
        out[0] = *s;
        out[1] = '\0';
        *cells = 1;
        return 1;
    }
    wchar_t wide = 0;
    size_t used = mbrtowc(&wide, s, strnlen(s, 8), state);
    if (used == (size_t)-1 || used == (size_t)-2 || used == 0 || used > 7) {
        memset(state, 0, sizeof *state);
        used = strncmp(s, UTF8_INTERNAL_NUL, 2) == 0 ? 2 : 1;
        wide = 0;
    }
    int width = wide == 0 ? -1 : wcwidth(wide);
    if (width <= 0) {
        memcpy(out, "?", 2);
        *cells = 1;
        return used;
    }
    memcpy(out, s, used);
    out[used] = '\0';
    *cells = width;
    return used;
}

int text_cells(const char *s)
{
    mbstate_t state = {0};
    char character[8];
    int cells = 0;
    int total = 0;
    for (size_t used = 0; (used = next_char(s, &state, character, &cells)) > 0; s += used) {
        total += cells;
    }
    return total;
}

/* Copies as much of `s` as fits in `limit` cells and in the buffer. Returns the width copied, and
 * sets *whole if nothing was truncated. */
static int copy_cells(const char *s, int limit, char *out, size_t size, bool *whole)
{
    mbstate_t state = {0};
    char character[8];
    int cells = 0;
    int total = 0;
    size_t at = 0;
    size_t used = 0;
    while ((used = next_char(s, &state, character, &cells)) > 0) {
        size_t bytes = strlen(character);
        if (total + cells > limit || at + bytes + 1 > size) {
            break;
        }
        memcpy(out + at, character, bytes);
        at += bytes;
        total += cells;
        s += used;
    }
    out[at] = '\0';
    *whole = used == 0;
    return total;
}

/* Copies the start and the end of `s` with an ellipsis between them. Returns the width. */
static int copy_ends(const char *s, int cells, char *out, size_t size)
{
    bool whole = true;
    int taken = copy_cells(s, (cells - 1) / 2, out, size / 2, &whole);
    strcat(out, glyph(GLYPH_ELLIPSIS));
    size_t at = strlen(out);
    const char *end = text_suffix(TEXT_SAFE(s), cells / 2);
    return taken + 1 + copy_cells(end, cells / 2, out + at, size - at, &whole);
}

enum { RESERVED_BYTES = 8 };

char *text_fit(const char *s, int cells, enum text_align align, char out[TEXT_MAX])
{
    ASSERT(cells >= 0);
    cells = MIN(cells, TEXT_MAX - RESERVED_BYTES);
    char body[TEXT_MAX];
    bool whole = true;
    int taken = copy_cells(s, cells, body, sizeof body - RESERVED_BYTES, &whole);
    if (!whole && cells > 0 && align == TEXT_NAME) {
        taken = copy_ends(s, cells, body, sizeof body - RESERVED_BYTES);
    } else if (!whole && cells > 0) {
        taken = copy_cells(s, cells - 1, body, sizeof body - RESERVED_BYTES, &whole);
        strcat(body, glyph(GLYPH_ELLIPSIS));
        taken++;
    }
    size_t bytes = strlen(body);
    size_t pad = MIN((size_t)(cells - taken), TEXT_MAX - 1 - bytes);
    memset(out, ' ', bytes + pad);
    memcpy(out + (align == TEXT_RIGHT ? pad : 0), body, bytes);
    out[bytes + pad] = '\0';
    return out;
}

char *text_sanitize(const char *s, char out[TEXT_MAX])
{
    bool whole = true;
    copy_cells(s, TEXT_MAX, out, TEXT_MAX, &whole);
    return out;
}

const char *text_suffix(const char *s, int cells)
{
    mbstate_t state = {0};
    char character[8];
    int width = 0;
    for (int excess = text_cells(s) - cells; excess > 0; excess -= width) {
        s += next_char(s, &state, character, &width);
    }
    return s;
}

size_t text_line(const char *safe, int cells)
{
    mbstate_t state = {0};
    char character[8];
    int width = 0;
    int total = 0;
    size_t at = 0;
    size_t blank = 0;
    size_t used = 0;
    while ((used = next_char(safe + at, &state, character, &width)) > 0) {
        if (total + width > cells && at > 0) {
            return blank > 0 ? blank : at;
        }
        at += used;
        total += width;
        blank = character[0] == ' ' ? at : blank;
    }
    return at;
}

static const char *placeholder_text(int64_t value)
{
    if (value == MODEL_DENIED) {
        return glyph(GLYPH_DENIED);
    }
    return glyph(value == MODEL_NONE ? GLYPH_NONE : GLYPH_MISSING);
}

char *text_number(int64_t value, char out[TEXT_MAX])
{
    if (value < 0) {
        return model_known(value) ? text_format(out, "%" PRId64, value)
                                  : strncpy(out, placeholder_text(value), TEXT_MAX - 1);
    }
    /* A filter formats several numbers of every row, for which printf is too slow. */
    char digits[sizeof "9223372036854775807"] = "";
    size_t start = sizeof digits - 1;
    do {
        digits[--start] = (char)('0' + value % 10);
        value /= 10;
    } while (value > 0);
    return memcpy(out, digits + start, sizeof digits - start);
}

char *text_group_digits(char text[TEXT_MAX])
{
    char *digits = text + (strncmp(text, "up to ", 6) == 0 ? 6 : strspn(text, "<>=~+-"));
    size_t count = strspn(digits, "0123456789");
    if (digits[count] == '-' || digits[count] == ':' || strlen(text) + count / 3 >= TEXT_MAX) {
        return text;
    }
    for (; count > 3; count -= 3) {
        memmove(digits + count - 2, digits + count - 3, strlen(digits + count - 3) + 1);
        digits[count - 3] = ',';
    }
    return text;
}

char *text_count(int64_t value, char out[TEXT_MAX])
{
    return text_group_digits(text_number(value, out));
}

char *text_size(int64_t bytes, char out[TEXT_MAX])
{
    return model_known(bytes) ? text_format(out, "%s", quantity_size(bytes).text)
                              : text_number(bytes, out);
}

char *text_age(int64_t age_ms, char out[TEXT_MAX])
{
    int64_t s = age_ms < 0 ? 0 : age_ms / 1000;
    return s < 120         ? text_format(out, "%" PRId64 "s", s)
           : s < 120 * 60  ? text_format(out, "%" PRId64 "m", s / 60)
           : s < 48 * 3600 ? text_format(out, "%" PRId64 "h", s / 3600)
                           : text_format(out, "%" PRId64 "d", s / 86400);
}

char *text_rate(int64_t rate_milli, char out[TEXT_MAX])
{
    if (!model_known(rate_milli)) {
        return text_number(rate_milli, out);
    }
    double per_second = (double)rate_milli / 1000;
    return rate_milli == 0       ? text_format(out, "0")
           : per_second < 9.95   ? text_format(out, "%.1f", per_second)
           : per_second < 9999.5 ? text_format(out, "%.0f", per_second)
           : per_second < 999950 ? text_format(out, "%.1fk", per_second / 1e3)
                                 : text_format(out, "%.1fM", per_second / 1e6);
}

bool text_parse_partition(const char *word, char *topic, size_t size, int32_t *partition)
{
    /* A topic name can contain dashes, but no colon or slash. */
    const char *separator = strpbrk(word, ":/");
    separator = separator != NULL ? separator : strrchr(word, '-');
    char *end = NULL;
    if (separator == NULL || separator == word || (size_t)(separator - word) >= size ||
        separator[1] < '0' || separator[1] > '9') {
        return false;
    }
    long long number = strtoll(separator + 1, &end, 10);
    snprintf(topic, size, "%.*s", (int)(separator - word), word);
    *partition = (int32_t)number;
    return *end == '\0' && number <= INT32_MAX;
}

/* Removes an incomplete UTF-8 sequence from the end of truncated text. */
static void drop_partial_char(char *text)
{
    size_t end = strlen(text);
    size_t lead = end;
    while (lead > 0 && end - lead < 3 && ((unsigned char)text[lead - 1] & 0xc0) == 0x80) {
        lead--;
    }
    unsigned char first = lead > 0 ? (unsigned char)text[lead - 1] : 0;
    size_t size = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc0 ? 2 : 0;
    if (size > end - lead + 1) {
        text[lead - 1] = '\0';
    }
}

__attribute__((format(printf, 2, 0))) static void append(char *out, const char *fmt, va_list args)
{
    size_t at = strlen(out);
    ASSERT(at < TEXT_MAX);
    if (vsnprintf(out + at, TEXT_MAX - at, fmt, args) >= (int)(TEXT_MAX - at)) {
        drop_partial_char(out + at);
    }
}

void text_add(char out[TEXT_MAX], const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    append(out, fmt, args);
    va_end(args);
}

char *text_format(char out[TEXT_MAX], const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    out[0] = '\0';
    append(out, fmt, args);
    va_end(args);
    return out;
}

const char *text_plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

void text_append_sanitized(struct bytes *out, const char *s)
{
    while (*s != '\0') {
        size_t size = utf8_prefix_size(s, strnlen(s, TEXT_MAX), TEXT_MAX / 2);
        bytes_printf(out, "%s", TEXT_SAFE(TEXT_FORMAT("%.*s", (int)size, s)));
        s += MAX(size, 1);
    }
}
