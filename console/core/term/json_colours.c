#include "console/core/term/json_colours.h"

#include "console/base/text_format.h"

/* Moves `at` past one byte, and returns the style of that byte. */
static enum style advance(struct json_position *at, char c)
{
    if (at->is_quoted || c == '"') {
        at->is_quoted = at->is_escaped || at->is_quoted != (c == '"');
        at->is_escaped = !at->is_escaped && c == '\\';
        return at->is_in_key ? STYLE_JSON_KEY : STYLE_JSON_STRING;
    }
    if (c == '{' || c == '[') {
        at->objects = at->objects << 1 | (c == '{');
    } else if (c == '}' || c == ']') {
        at->objects >>= 1;
    } else if (c != ',' && c != ':') {
        return isalnum((unsigned char)c) || strchr("+-.", c) != NULL ? STYLE_JSON_LITERAL
                                                                     : STYLE_NORMAL;
    }
    at->is_in_key = c != ':' && (at->objects & 1) != 0;
    return STYLE_NORMAL;
}

void json_colours_skip(struct json_position *at, const char *text)
{
    while (*text != '\0') {
        advance(at, *text++);
    }
}

void json_colours_apply(struct screen *s, int row, int column, const char *text,
                        struct json_position at)
{
    while (*text != '\0') {
        char token[TEXT_MAX];
        size_t size = 1;
        enum style style = advance(&at, text[0]);
        for (struct json_position next = at;
             text[size] != '\0' && size < sizeof token - 1 && advance(&next, text[size]) == style;
             size++) {
            at = next;
        }
        memcpy(token, text, size);
        token[size] = '\0';
        int cells = text_cells(token);
        if (style != STYLE_NORMAL && cells > 0) {
            screen_restyle(s, row, column, cells, style);
        }
        column += cells;
        text += size;
    }
}
