/* Collects the lines of text above a view's table or in its details. */
#include "console/core/views/view.h"

char *view_head_line(struct view_head *h, enum style style)
{
    ASSERT(h->count < VIEW_MAX_HEAD_LINES);
    h->lines[h->count].style = style;
    return h->lines[h->count++].text;
}

void view_head_text(struct view_head *h, enum style style, const char *text)
{
    if (text != NULL && text[0] != '\0') {
        HEAD_LINE(h, style, "%s", text);
    }
}
