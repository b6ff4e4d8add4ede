/* The table of key bindings. It drives key dispatch, the hint bar, the help screen and the manual.
 *
 * A key code is a Unicode character, KEY_CTRL(letter) or a KEY_CODE constant. input_decoder.h
 * translates the terminal's input into these codes. */
#pragma once

#include "common/base/prelude.h"

enum {
    KEY_CODE_ESCAPE = 27,
    KEY_CODE_TAB = '\t',
    KEY_CODE_ENTER = '\n',
    KEY_CODE_BACKSPACE = 127,
    /* Special keys are numbered above the last Unicode code point, so they cannot clash with
     * characters. */
    KEY_CODE_FIRST_NAMED = 0x110000,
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

/* The operations that keys are bound to. */
enum input {
    INPUT_NONE,
    INPUT_UP,
    INPUT_DOWN,
    INPUT_PAGE_UP,
    INPUT_PAGE_DOWN,
    INPUT_FIRST,
    INPUT_LAST,
    INPUT_OPEN,
    INPUT_BACK,
    INPUT_PREVIOUS,
    INPUT_VIEW_1,
    INPUT_VIEW_2,
    INPUT_VIEW_3,
    INPUT_VIEW_4,
    INPUT_VIEW_5,
    INPUT_VIEW_6,
    INPUT_VIEW_7,
    INPUT_VIEW_8,
    INPUT_VIEW_9,
    INPUT_VIEW_0,
    INPUT_NEXT_TAB,
    INPUT_PREVIOUS_TAB,
    INPUT_MENU,
    INPUT_COMMAND,
    INPUT_FILTER,
    INPUT_PROBLEM_FILTER,
    INPUT_INTERNAL,
    INPUT_SORT,
    INPUT_SORT_NEXT,
    INPUT_SORT_BACK,
    INPUT_MARK,
    INPUT_MARK_ALL,
    INPUT_UNMARK,
    INPUT_NEXT_MATCH,
    INPUT_PREVIOUS_MATCH,
    INPUT_COPY,
    INPUT_WRITE,
    INPUT_REFRESH,
    INPUT_EARLIER,
    INPUT_LATER,
    INPUT_MINUTE_EARLIER,
    INPUT_MINUTE_LATER,
    INPUT_REPAINT,
    INPUT_SWAP_COLUMNS,
    INPUT_HELP,
    INPUT_QUIT,
    /* The rows of the menu (ui/row_actions.h) give the effect of these on each kind of object. */
    INPUT_FIRST_OF_OBJECT,
    INPUT_CREATE = INPUT_FIRST_OF_OBJECT,
    INPUT_EDIT,
    INPUT_DELETE,
    INPUT_DESCRIBE,
    INPUT_EVENTS,
    INPUT_NOTE,
    INPUT_UNDO,
    INPUT_REMEDY,
    INPUT_PICK_LEADER,
    INPUT_ELECT,
    INPUT_MOVE,
    INPUT_CANCEL,
    INPUT_OFFSET,
    INPUT_TAIL,
    INPUT_PRODUCE,
    INPUT_FORMAT,
    INPUT_COUNT
};

enum { KEYS_HINT_ALWAYS = 90 };

struct key_binding {
    enum input input;
    const char *label; /* Short label for the hint bar; never empty. */
    const char *help;  /* Never empty. See keys_help(). */
    /* The key codes that trigger this operation, terminated by 0. On-screen hints show the
     * first. */
    int keys[4];
    /* The key's position in the hint bar at the bottom of the screen, or 0 to omit it. Equal
     * positions keep the order of the table. A hint whose position is KEYS_HINT_ALWAYS or higher is
     * never dropped for lack of space. */
    int hint;
};

/* A feature's replacement for the help of a key to which it gives another use. */
struct key_help {
    enum input input;
    const char *text;
};

/* Returns all bindings in the order that the help lists them. */
const struct key_binding *keys_table(int *count);
/* Returns the title of the section of the help that starts with `b`, or NULL. */
const char *keys_section_title(const struct key_binding *b);
/* Returns the description for the help screen and the manual. */
const char *keys_help(const struct key_binding *b);
enum input keys_lookup(int key);
/* Returns the key code that hints show for `input`. */
int keys_first(enum input input);
/* Writes a key's name, such as "Ctrl+L", "Enter" or "j", and returns `out`. */
char *keys_name(int key, char out[16]);
