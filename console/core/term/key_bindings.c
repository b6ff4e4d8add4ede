#include "console/core/term/key_bindings.h"

#include <wchar.h>

#include "console/core/feature.h"

static const struct key_binding table[] = {
    {INPUT_MENU,
     "menu",
     "list the actions for the selected or marked rows",
     {'a'},
     KEYS_HINT_ALWAYS},
    {INPUT_COMMAND,
     "find",
     "find a view, an object or a command by name; Tab completes",
     {':'},
     KEYS_HINT_ALWAYS},
    {INPUT_HELP, "help", "show or hide this help", {'?', KEY_CODE_F1}, KEYS_HINT_ALWAYS},
    {INPUT_QUIT, "quit", "quit the console", {'q', KEY_CTRL('c')}, KEYS_HINT_ALWAYS + 1},
    {INPUT_OPEN, "open", "open the selected row", {KEY_CODE_ENTER, KEY_CODE_RIGHT}, 1},
    {INPUT_BACK,
     "back",
     "clear the filter, or return to the previous screen",
     {KEY_CODE_ESCAPE, KEY_CODE_LEFT},
     2},
    {INPUT_DOWN, "down", "move the cursor down one row", {'j', KEY_CODE_DOWN}, 0},
    {INPUT_UP, "up", "move the cursor up one row", {'k', KEY_CODE_UP}, 0},
    {INPUT_FIRST, "first", "go to the first row", {'g', KEY_CODE_HOME}, 0},
    {INPUT_LAST, "last", "go to the last row", {'G', KEY_CODE_END}, 0},
    {INPUT_PAGE_DOWN, "page down", "scroll down one page", {KEY_CODE_PAGE_DOWN, KEY_CTRL('f')}, 0},
    {INPUT_PAGE_UP, "page up", "scroll up one page", {KEY_CODE_PAGE_UP, KEY_CTRL('b')}, 0},
    {INPUT_PREVIOUS,
     "previous",
     "return to the previous screen, even if a filter is set",
     {'-'},
     0},
    {INPUT_CREATE, "create", "create an object of the kind that the screen lists", {'+'}, 6},
    {INPUT_EDIT, "edit", "edit a setting; in the leader map, balance by traffic", {'='}, 6},
    {INPUT_DELETE, "delete", "delete the selected object", {KEY_CTRL('d')}, 9},
    {INPUT_DESCRIBE, "describe", "show the object's settings, or else its details", {'d'}, 7},
    {INPUT_EVENTS, "events", "list the events of the broker, topic, partition or group", {'E'}, 8},
    {INPUT_NOTE, "note", "leave a note on the group, topic, broker or cluster", {'#'}, 0},
    {INPUT_UNDO, "undo", "preview the undo of the selected change, or of the last one", {'u'}, 10},
    {INPUT_PICK_LEADER,
     "leader",
     "move leaders; evacuate a broker, return its leaders or fill it",
     {'L'},
     3},
    {INPUT_REMEDY, "remedy", "preview the problem's safe remedy, or show its evidence", {'*'}, 1},
    {INPUT_ELECT, "elect", "elect preferred leaders for the selected or marked rows", {'e'}, 3},
    {INPUT_MOVE, "move", "move replicas, or the leaders of a cell of the leader map", {'m'}, 3},
    {INPUT_OFFSET, "offsets", "reset the offsets of a group, or seek in records", {'o'}, 3},
    {INPUT_CANCEL, "cancel", "cancel the move, goal, transaction or search", {'x'}, 4},
    {INPUT_TAIL, "tail", "follow the records of the topic or partition", {'t'}, 5},
    {INPUT_PRODUCE, "produce", "produce a record to the topic", {'p'}, 13},
    {INPUT_FORMAT, "format", "show records as text, JSON or hex; enlarge the chart", {'f'}, 5},
    {INPUT_FILTER, "filter", "filter rows (v2$, size>1GB, !test), or search records", {'/'}, 4},
    {INPUT_NEXT_MATCH, "next", "go to the next match of the last filter", {'n'}, 0},
    {INPUT_PREVIOUS_MATCH,
     "previous match",
     "go to the previous match of the last filter",
     {'N'},
     0},
    {INPUT_PROBLEM_FILTER, "problems", "toggle showing only rows with problems", {'!'}, 13},
    {INPUT_INTERNAL,
     "internal",
     "show or hide internal topics, such as __consumer_offsets",
     {'i'},
     0},
    {INPUT_SORT, "sort", "choose the column to sort by", {'s'}, 14},
    {INPUT_SORT_NEXT, "sort next", "sort by the next column shown; chart a shorter time", {'>'}, 0},
    {INPUT_SORT_BACK, "sort back", "sort by the previous column; chart a longer time", {'<'}, 0},
    {INPUT_MARK, "mark", "mark or unmark the row and move down", {' '}, 0},
    {INPUT_MARK_ALL, "mark all", "mark all rows that pass the filter", {KEY_CTRL('a')}, 0},
    {INPUT_UNMARK, "unmark", "unmark all rows", {'U'}, 0},
    {INPUT_COPY, "copy", "copy the names of the selected or marked rows", {'c'}, 0},
    {INPUT_WRITE, "write", "export the rows to a text, .csv or .json file", {'w'}, 0},
    {INPUT_REFRESH, "refresh", "refresh now", {'r'}, 0},
    {INPUT_EARLIER, "earlier", "step back through the recording of the last hour", {'['}, 0},
    {INPUT_LATER, "later", "step forward through the recording, up to live data", {']'}, 0},
    {INPUT_MINUTE_EARLIER,
     "minute earlier",
     "go back one minute in the recording (or jump with :at TIME)",
     {'{'},
     0},
    {INPUT_MINUTE_LATER, "minute later", "go forward one minute in the recording", {'}'}, 0},
    {INPUT_VIEW_1, "overview", "show the cluster overview", {'1'}, 0},
    {INPUT_VIEW_2, "brokers", "list the brokers", {'2'}, 0},
    {INPUT_VIEW_3, "topics", "list the topics", {'3'}, 0},
    {INPUT_VIEW_4,
     "partitions",
     "list partitions with their leader, ISR and follower lag",
     {'4'},
     0},
    {INPUT_VIEW_5, "groups", "list consumer groups with their members and lag", {'5'}, 0},
    {INPUT_VIEW_6, "leaders", "show the map of leaders and their followers", {'6'}, 0},
    {INPUT_VIEW_7, "events", "list all events", {'7'}, 0},
    {INPUT_VIEW_8, "clients", "list the clients with their traffic", {'8'}, 0},
    {INPUT_VIEW_9, "cluster", "show the quorum, moves, disks, settings and changes", {'9'}, 0},
    {INPUT_VIEW_0, "security", "list the users, ACLs, quotas and tokens", {'0'}, 0},
    {INPUT_NEXT_TAB,
     "next tab",
     "go to the next tab of the page or the tab bar",
     {KEY_CODE_TAB},
     15},
    {INPUT_PREVIOUS_TAB, "previous tab", "go to the previous tab", {KEY_CODE_BACKTAB}, 0},
    {INPUT_REPAINT, "repaint", "redraw the screen", {KEY_CTRL('l')}, 0},
    {INPUT_SWAP_COLUMNS,
     "columns",
     "show the hidden columns, or choose those of records",
     {KEY_CTRL('w')},
     0},
};

/* Each section extends from the binding of its input to the start of the next section. */
static const struct {
    enum input first;
    const char *title;
} sections[] = {
    {INPUT_MENU, "General"},        {INPUT_OPEN, "Navigation"}, {INPUT_CREATE, "Any object"},
    {INPUT_PICK_LEADER, "Changes"}, {INPUT_TAIL, "Records"},    {INPUT_FILTER, "Rows"},
    {INPUT_REFRESH, "Time"},        {INPUT_VIEW_1, "Screens"},  {INPUT_REPAINT, "Display"},
};

const char *keys_section_title(const struct key_binding *b)
{
    int at = FIND_INDEX(i, ARRAY_LENGTH(sections), sections[i].first == b->input);
    return at >= 0 ? sections[at].title : NULL;
}

const struct key_binding *keys_table(int *count)
{
    *count = (int)(sizeof table / sizeof *table);
    return table;
}

const char *keys_help(const struct key_binding *b)
{
    FEATURES_EACH(help, key_help) {
        if (help->input == b->input) {
            return help->text;
        }
    }
    return b->help;
}

enum input keys_lookup(int key)
{
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        for (int k = 0; k < 4 && table[i].keys[k] != 0; k++) {
            if (table[i].keys[k] == key) {
                return table[i].input;
            }
        }
    }
    return INPUT_NONE;
}

int keys_first(enum input input)
{
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        if (table[i].input == input) {
            return table[i].keys[0];
        }
    }
    UNREACHABLE("the input has no key binding");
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
    ASSERT(key > 0 && key < 127); /* Every bound key without an entry in `named` is ASCII. */
    if (key < ' ') {
        snprintf(out, 16, "Ctrl+%c", key + 'A' - 1);
    } else {
        snprintf(out, 16, "%c", key);
    }
    return out;
}
