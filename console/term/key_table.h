/* keys: one table of keys, from which dispatch, the hint bar, `?` and the manual are made.
 *
 * A key is a code of our own: a Unicode character, KEY_CTRL(letter), or one of the names below.
 * screen.c translates from the terminal. */
#ifndef CONSOLE_TERM_KEY_TABLE_H
#define CONSOLE_TERM_KEY_TABLE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    KEY_CODE_ESCAPE = 27,
    KEY_CODE_TAB = '\t',
    KEY_CODE_ENTER = '\n',
    KEY_CODE_BACKSPACE = 127,
    KEY_CODE_FIRST_NAMED = 0x110000, /* after the last Unicode character */
    KEY_CODE_UP = KEY_CODE_FIRST_NAMED,
    KEY_CODE_DOWN,
    KEY_CODE_LEFT,
    KEY_CODE_RIGHT,
    KEY_CODE_PAGE_UP,
    KEY_CODE_PAGE_DOWN,
    KEY_CODE_HOME,
    KEY_CODE_END,
    KEY_CODE_DELETE,
    KEY_CODE_BACKTAB,
    KEY_CODE_F1,
    KEY_CODE_UNKNOWN
};
#define KEY_CTRL(letter) ((letter)&0x1f)

enum request {
    REQUEST_NONE,
    REQUEST_UP,
    REQUEST_DOWN,
    REQUEST_PAGE_UP,
    REQUEST_PAGE_DOWN,
    REQUEST_HALF_UP,
    REQUEST_HALF_DOWN,
    REQUEST_FIRST,
    REQUEST_LAST,
    REQUEST_OPEN,
    REQUEST_BACK,
    REQUEST_PREVIOUS,
    REQUEST_VIEW_1, /* the screens in the order of enum view_id */
    REQUEST_VIEW_2,
    REQUEST_VIEW_3,
    REQUEST_VIEW_4,
    REQUEST_VIEW_5,
    REQUEST_VIEW_6,
    REQUEST_VIEW_7,
    REQUEST_VIEW_8,
    REQUEST_VIEW_9,
    REQUEST_DESCRIBE,
    REQUEST_FORMAT,
    REQUEST_FROM,
    REQUEST_COMMAND,
    REQUEST_FILTER,
    REQUEST_WRONG,
    REQUEST_INTERNAL,
    REQUEST_SORT,
    REQUEST_SORT_BACK,
    REQUEST_SORT_INVERT,
    REQUEST_MARK,
    REQUEST_MARK_RANGE,
    REQUEST_UNMARK,
    REQUEST_NEXT_MATCH,
    REQUEST_MATCH_BEFORE,
    REQUEST_COPY,
    REQUEST_WRITE,
    REQUEST_ELECT,
    REQUEST_MOVE,
    REQUEST_CANCEL,
    REQUEST_RESET,
    REQUEST_EVACUATE,
    REQUEST_DELETE,
    REQUEST_REFRESH,
    REQUEST_PAUSE,
    REQUEST_EARLIER,
    REQUEST_LATER,
    REQUEST_MINUTE_EARLIER,
    REQUEST_MINUTE_LATER,
    REQUEST_INTERVAL,
    REQUEST_REPAINT,
    REQUEST_OTHERS,
    REQUEST_BARE,
    REQUEST_HELP,
    REQUEST_QUIT
};

enum { KEYS_HINT_ALWAYS = 90 };

struct key_binding {
    enum request request;
    const char *label; /* a word or two, for the hint bar; never empty */
    const char *help;  /* a sentence, for `?` and the manual; never empty */
    int keys[4];       /* the first is the one shown in the hint bar; 0 ends the list */
    int hint; /* order in the hint bar, 0 = not there; KEYS_HINT_ALWAYS and more: at its end,
                 however short it is */
};

/* Every binding, in the order of the help. */
const struct key_binding *keys_table(int *count);
enum request keys_lookup(int key);
/* "Ctrl+L", "Enter", "j". `out` holds at least 16 bytes. */
char *keys_name(int key, char out[16]);
/* The key of that name; 0: there is none. */
int keys_named(const char *name);

#endif
