/* The table of key bindings. It drives key dispatch, the hint bar, the help screen and the manual.
 *
 * A key code is a Unicode character, KEY_CTRL(letter) or a KEY_CODE constant. screen.c translates
 * curses input into these codes. */
#ifndef CONSOLE_TERM_KEY_TABLE_H
#define CONSOLE_TERM_KEY_TABLE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    KEY_CODE_ESCAPE = 27,
    KEY_CODE_TAB = '\t',
    KEY_CODE_ENTER = '\n',
    KEY_CODE_BACKSPACE = 127,
    KEY_CODE_FIRST_NAMED = 0x110000, /* The first value beyond Unicode. */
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
    REQUEST_VIEW_1, /* These nine follow the order of enum view_id. */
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
    REQUEST_SEEK,
    REQUEST_COMMAND,
    REQUEST_FILTER,
    REQUEST_PROBLEM_FILTER,
    REQUEST_INTERNAL,
    REQUEST_SORT,
    REQUEST_SORT_BACK,
    REQUEST_SORT_INVERT,
    REQUEST_MARK,
    REQUEST_MARK_RANGE,
    REQUEST_UNMARK,
    REQUEST_NEXT_MATCH,
    REQUEST_PREVIOUS_MATCH,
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
    REQUEST_SWAP_COLUMNS,
    REQUEST_TOGGLE_TITLE,
    REQUEST_HELP,
    REQUEST_QUIT
};

enum { KEYS_HINT_ALWAYS = 90 };

struct key_binding {
    enum request request;
    const char *label; /* Short label for the hint bar; never empty. */
    const char *help;  /* Description for the help screen and the manual; never empty. */
    int keys[4];       /* Zero-terminated. The hint bar shows the first key. */
    /* Position in the hint bar, or 0 to omit the key. Positions from KEYS_HINT_ALWAYS up are shown
     * even on a narrow screen. */
    int hint;
};

/* Returns all bindings in the order that the help lists them. */
const struct key_binding *keys_table(int *count);
enum request keys_lookup(int key);
/* Writes a key's name, such as "Ctrl+L", "Enter" or "j", and returns `out`. */
char *keys_name(int key, char out[16]);
/* Returns the key code for a name, or 0 if the name is unknown. */
int keys_parse_name(const char *name);

#endif
