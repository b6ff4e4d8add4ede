#include "console/features/records/commands/input_splitter.h"

/* These advance s->searched, and return true if it has reached the end of an item. */

static bool find_line_end(struct input_splitter *s)
{
    const uint8_t *end = memchr(s->buffer.data + s->searched, '\n', s->buffer.size - s->searched);
    s->searched = end == NULL ? s->buffer.size : (size_t)(end + 1 - s->buffer.data);
    s->item_line = s->line_count + 1;
    s->line_count += end != NULL;
    return end != NULL;
}

static bool ends_object(struct input_splitter *s, uint8_t c)
{
    if (c == '\n') {
        return s->is_quoted || s->depth == 0;
    }
    if (s->is_quoted) {
        s->is_quoted = s->is_escaped || c != '"';
        s->is_escaped = !s->is_escaped && c == '\\';
        return false;
    }
    s->is_quoted = c == '"';
    s->depth += (c == '{') - (c == '}');
    return c == '}' && s->depth <= 0;
}

static bool find_object_end(struct input_splitter *s)
{
    static const char skipped[] = " \t\r\n,[]";
    while (s->searched < s->buffer.size) {
        bool is_between_items = s->searched == s->start;
        uint8_t c = s->buffer.data[s->searched++];
        s->item_line = is_between_items ? s->line_count + 1 : s->item_line;
        s->line_count += c == '\n';
        if (is_between_items && memchr(skipped, c, strlen(skipped)) != NULL) {
            s->start++;
        } else if (ends_object(s, c)) {
            s->depth = 0;
            s->is_quoted = s->is_escaped = false;
            return true;
        }
    }
    return false;
}

bool input_splitter_next(struct input_splitter *s, bool is_whole, struct wire_bytes *item)
{
    if (s->start == s->buffer.size) {
        return false;
    }
    bool has_end = s->is_json ? find_object_end(s) : find_line_end(s);
    if (!has_end && (!is_whole || s->start == s->buffer.size)) {
        return false;
    }
    *item = (struct wire_bytes){s->buffer.data + s->start, (int32_t)(s->searched - s->start)};
    s->start = s->searched;
    if (item->data[item->size - 1] == '\n') {
        item->size--;
        item->size -= item->size > 0 && item->data[item->size - 1] == '\r';
    }
    return true;
}

void input_splitter_discard(struct input_splitter *s)
{
    if (s->start > 0) {
        s->buffer.size -= s->start;
        s->searched -= s->start;
        memmove(s->buffer.data, s->buffer.data + s->start, s->buffer.size);
        s->start = 0;
    }
}
