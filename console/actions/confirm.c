/* How an operator agrees to a change: all of it on the screen, then `y`, then the names that are
 * asked for. */
#include <string.h>

#include "common/base/assert.h"
#include "console/actions/action_ops.h"
#include "console/term/key_table.h"

static bool close_action(struct action *a)
{
    a->state = ACTION_CLOSED;
    return false;
}

/* True when the key is one that shows other rows. Each press counts, however many come before the
 * next drawing. */
static bool scroll(struct action *a, int key)
{
    int page = a->page > 1 ? a->page : 1;
    int last = action_row_count(a) - page;
    int top = a->row_top;
    switch ((int)keys_lookup(key)) {
    case REQUEST_DOWN:
        top++;
        break;
    case REQUEST_UP:
        top--;
        break;
    case REQUEST_PAGE_DOWN:
        top += page;
        break;
    case REQUEST_PAGE_UP:
        top -= page;
        break;
    case REQUEST_FIRST:
        top = 0;
        break;
    case REQUEST_LAST:
        top = last;
        break;
    default:
        return false;
    }
    top = top > last ? last : top;
    a->row_top = top < 0 ? 0 : top;
    return true;
}

const char *action_asked_name(const struct action *a)
{
    const char *names[2];
    int count = 0;
    if (a->protect != NULL) {
        names[count++] = a->protect;
    }
    if (a->plan.type_name[0] != '\0') {
        names[count++] = a->plan.type_name;
    }
    return a->typed_count < count ? names[a->typed_count] : NULL;
}

/* On to the next name, or to the check. */
static void agree(struct action *a, int64_t now_ms)
{
    if (action_asked_name(a) != NULL) {
        a->state = ACTION_TYPING;
        prompt_open(&a->prompt, ' ', "", NULL);
    } else {
        a->state = ACTION_CHECKING;
        a->agreed_ms = now_ms;
        a->late = false;
    }
}

static bool preview_key(struct action *a, int key, int64_t now_ms)
{
    int rows = action_row_count(a);
    a->early = false;
    if (rows > 0 && scroll(a, key)) {
        return true;
    }
    if (key != 'y' || !a->drawn || !a->plan.possible) {
        return close_action(a);
    }
    if (a->rows_seen < rows) {
        a->early = true;
        return true;
    }
    a->typed_count = 0;
    a->mistyped = false;
    agree(a, now_ms);
    return true;
}

bool action_type(struct action *a, const char *name, int64_t now_ms)
{
    const char *asked = action_asked_name(a);
    ASSERT(a->state == ACTION_TYPING && asked != NULL);
    a->mistyped = strcmp(asked, name) != 0;
    a->typed_count += !a->mistyped;
    agree(a, now_ms);
    return !a->mistyped;
}

static bool typing_key(struct action *a, int key, int64_t now_ms)
{
    switch (prompt_key(&a->prompt, key)) {
    case PROMPT_ACCEPTED:
        action_type(a, a->prompt.text, now_ms);
        return true;
    case PROMPT_CANCELLED:
        return close_action(a);
    case PROMPT_EDITED:
    case PROMPT_IGNORED:
        break;
    }
    return true;
}

bool action_key(struct action *a, int key, int64_t now_ms)
{
    ASSERT(action_is_open(a));
    switch (a->state) {
    case ACTION_PREVIEW:
        return preview_key(a, key, now_ms);
    case ACTION_TYPING:
        return typing_key(a, key, now_ms);
    case ACTION_CHECKING:
        return key == 'y' ? true : close_action(a); /* nothing was sent yet */
    case ACTION_READY:
    case ACTION_UNDER_WAY:
    case ACTION_SETTLING:
        a->stop = a->stop || (key == 's' && !stage_is_last(a));
        a->hidden = key == KEY_CODE_ESCAPE || key == 'q' || key == KEY_CTRL('c');
        return !a->hidden;
    case ACTION_OFFER: /* see action_choose */
    case ACTION_OUTCOME:
    case ACTION_CLOSED:
        break;
    }
    return close_action(a);
}

void action_drawn(struct action *a, bool whole, int rows)
{
    int count = action_row_count(a);
    a->drawn = whole;
    if (!whole || count == 0) {
        return;
    }
    int last = count > rows ? count - rows : 0;
    a->page = rows;
    a->row_top = a->row_top > last ? last : a->row_top; /* the window has grown */
    int seen = a->row_top + rows < count ? a->row_top + rows : count;
    a->rows_seen = seen > a->rows_seen ? seen : a->rows_seen;
}
