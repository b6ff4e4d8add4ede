#include "console/term/key_table.h"

#include <stdio.h>
#include <string.h>
#include <wchar.h>

#include "common/base/assert.h"

static const struct key_binding table[] = {
    {REQUEST_OPEN, "open", "open what the cursor is on", {KEY_CODE_ENTER, KEY_CODE_RIGHT}, 1},
    {REQUEST_BACK,
     "back",
     "clear the filter, else back to the screen before",
     {KEY_CODE_ESCAPE, KEY_CODE_LEFT},
     2},
    {REQUEST_PREVIOUS, "previous", "go back to the screen before, filter or not", {'-'}, 0},
    {REQUEST_DOWN, "down", "one row down", {'j', KEY_CODE_DOWN}, 0},
    {REQUEST_UP, "up", "one row up", {'k', KEY_CODE_UP}, 0},
    {REQUEST_PAGE_DOWN, "page down", "one page down", {KEY_CODE_PAGE_DOWN, KEY_CTRL('f')}, 0},
    {REQUEST_PAGE_UP, "page up", "one page up", {KEY_CODE_PAGE_UP, KEY_CTRL('b')}, 0},
    {REQUEST_HALF_DOWN, "half down", "half a page down", {'J'}, 0},
    {REQUEST_HALF_UP, "half up", "half a page up", {'K'}, 0},
    {REQUEST_FIRST, "first", "the first row", {'g', KEY_CODE_HOME}, 0},
    {REQUEST_LAST, "last", "the last row", {'G', KEY_CODE_END}, 0},
    {REQUEST_VIEW_1, "overview", "screen: the cluster as a whole", {'1'}, 0},
    {REQUEST_VIEW_2, "brokers", "screen: brokers", {'2'}, 0},
    {REQUEST_VIEW_3, "topics", "screen: topics", {'3'}, 0},
    {REQUEST_VIEW_4, "partitions", "screen: partitions with leader, ISR, follower lag", {'4'}, 0},
    {REQUEST_VIEW_5, "groups", "screen: consumer groups with members and lag", {'5'}, 0},
    {REQUEST_VIEW_6, "quorum", "screen: the metadata quorum", {'6'}, 0},
    {REQUEST_VIEW_7, "events", "screen: what has changed since the console looks", {'7'}, 0},
    {REQUEST_VIEW_8, "reassignments", "screen: replicas on their way to other brokers", {'8'}, 0},
    {REQUEST_VIEW_9, "configs", "screen: settings of all brokers, where they differ", {'9'}, 0},
    {REQUEST_DESCRIBE,
     "settings",
     "settings of the topic or broker; ! keeps those that were set",
     {'d'},
     8},
    {REQUEST_FROM, "from where", "of messages: choose where to begin", {'a'}, 9},
    {REQUEST_FORMAT, "format", "of messages: as text, JSON or hex", {'f'}, 10},
    {REQUEST_COMMAND,
     "command",
     "type a command (all below) or a screen's name; Tab completes",
     {':'},
     12},
    {REQUEST_FILTER,
     "filter",
     "keep rows that match a regular expression, or !RE do not",
     {'/'},
     11},
    {REQUEST_NEXT_MATCH, "next", "the next row that matches the last filter", {'n'}, 0},
    {REQUEST_MATCH_BEFORE, "match before", "the row before that matches it", {'N'}, 0},
    {REQUEST_WRONG, "only wrong", "keep only rows with something wrong, or all again", {'!'}, 13},
    {REQUEST_INTERNAL,
     "internal",
     "show or hide internal topics (names beginning with __)",
     {'i'},
     0},
    {REQUEST_SORT, "sort", "sort by the next column shown", {'s', '>'}, 14},
    {REQUEST_SORT_BACK, "sort back", "sort by the column before", {'<'}, 0},
    {REQUEST_SORT_INVERT, "invert", "turn the order of the sort round", {'S'}, 0},
    {REQUEST_MARK, "mark", "mark the row, or no longer, and go to the next", {' '}, 0},
    {REQUEST_MARK_RANGE, "range", "mark all from the last marked row to the cursor", {'v'}, 0},
    {REQUEST_UNMARK, "unmark", "mark nothing any more", {'U'}, 0},
    {REQUEST_COPY, "copy", "copy the names of the marked rows, or of this one", {'c'}, 0},
    {REQUEST_WRITE, "write", "write the rows into a file: as text, .csv or .json", {'w'}, 0},
    {REQUEST_ELECT, "elect", "elect the preferred leaders, of this or the marked rows", {'e'}, 3},
    {REQUEST_MOVE, "move", "move the partition's replicas to other brokers", {'m'}, 5},
    {REQUEST_CANCEL, "call off", "call off the move of the partition's replicas", {'x'}, 6},
    {REQUEST_RESET, "reset offsets", "reset the group's committed offsets", {'o'}, 7},
    {REQUEST_EVACUATE,
     "evacuate",
     "take the broker's leaders away for maintenance, or back",
     {'E'},
     4},
    {REQUEST_DELETE, "delete", "delete the topic or group, forget the broker", {KEY_CTRL('d')}, 0},
    {REQUEST_REFRESH, "refresh", "ask the cluster now", {'r'}, 0},
    {REQUEST_PAUSE, "pause", "stop asking the cluster, or go on", {'Z'}, 15},
    {REQUEST_EARLIER, "earlier", "step back in time: what was recorded in the last hour", {'['}, 0},
    {REQUEST_LATER, "later", "step forward in time, in the end to what is now", {']'}, 0},
    {REQUEST_MINUTE_EARLIER,
     "minute earlier",
     "a minute back in time; :at goes anywhere",
     {'{'},
     0},
    {REQUEST_MINUTE_LATER, "minute later", "a minute forward in time", {'}'}, 0},
    {REQUEST_INTERVAL, "interval", "choose how often the cluster is asked", {KEY_CTRL('r')}, 0},
    {REQUEST_REPAINT, "repaint", "draw the whole screen again", {KEY_CTRL('l')}, 0},
    {REQUEST_OTHERS,
     "columns",
     "the columns that do not fit, or the usual ones again",
     {KEY_CTRL('w')},
     0},
    {REQUEST_BARE,
     "bare",
     "leave out the line with the names of screen and cluster",
     {KEY_CTRL('e')},
     0},
    {REQUEST_HELP, "help", "this help, or back from it", {'?', KEY_CODE_F1}, KEYS_HINT_ALWAYS},
    {REQUEST_QUIT, "quit", "leave", {'q', KEY_CTRL('c')}, KEYS_HINT_ALWAYS + 1},
};

const struct key_binding *keys_table(int *count)
{
    *count = (int)(sizeof table / sizeof *table);
    return table;
}

enum request keys_lookup(int key)
{
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        for (int k = 0; k < 4 && table[i].keys[k] != 0; k++) {
            if (table[i].keys[k] == key) {
                return table[i].request;
            }
        }
    }
    return REQUEST_NONE;
}

static const struct {
    int key;
    const char *name;
} named[] = {
    {KEY_CODE_ESCAPE, "Esc"},
    {KEY_CODE_TAB, "Tab"},
    {KEY_CODE_ENTER, "Enter"},
    {KEY_CODE_UP, "Up"},
    {KEY_CODE_DOWN, "Down"},
    {KEY_CODE_LEFT, "Left"},
    {KEY_CODE_RIGHT, "Right"},
    {KEY_CODE_PAGE_UP, "PgUp"},
    {KEY_CODE_PAGE_DOWN, "PgDn"},
    {KEY_CODE_HOME, "Home"},
    {KEY_CODE_END, "End"},
    {KEY_CODE_DELETE, "Del"},
    {KEY_CODE_BACKTAB, "Shift+Tab"},
    {KEY_CODE_F1, "F1"},
    {KEY_CODE_BACKSPACE, "Backspace"},
    {' ', "Space"},
};

char *keys_name(int key, char out[16])
{
    for (size_t i = 0; i < sizeof named / sizeof *named; i++) {
        if (named[i].key == key) {
            snprintf(out, 16, "%s", named[i].name);
            return out;
        }
    }
    ASSERT(key > 0 && key < 127); /* the table binds nothing else */
    if (key < ' ') {
        snprintf(out, 16, "Ctrl+%c", key + 'A' - 1);
    } else {
        snprintf(out, 16, "%c", key);
    }
    return out;
}

int keys_named(const char *name)
{
    for (size_t i = 0; i < sizeof named / sizeof *named; i++) {
        if (strcmp(named[i].name, name) == 0) {
            return named[i].key;
        }
    }
    if (strncmp(name, "Ctrl+", 5) == 0 && name[5] >= 'A' && name[5] <= '_' && name[6] == '\0') {
        return KEY_CTRL(name[5]);
    }
    return name[0] > ' ' && name[0] < 127 && name[1] == '\0' ? name[0] : 0;
}
