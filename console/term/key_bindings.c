#include "console/term/key_bindings.h"

#include <wchar.h>

static const struct key_binding table[] = {
    {INPUT_OPEN, "open", "open the selected row", {KEY_CODE_ENTER, KEY_CODE_RIGHT}, 1},
    {INPUT_BACK,
     "back",
     "clear the filter, or return to the previous screen",
     {KEY_CODE_ESCAPE, KEY_CODE_LEFT},
     2},
    {INPUT_PREVIOUS,
     "previous",
     "return to the previous screen, even if a filter is set",
     {'-'},
     0},
    {INPUT_DOWN, "down", "move the cursor down one row", {'j', KEY_CODE_DOWN}, 0},
    {INPUT_UP, "up", "move the cursor up one row", {'k', KEY_CODE_UP}, 0},
    {INPUT_PAGE_DOWN, "page down", "scroll down one page", {KEY_CODE_PAGE_DOWN, KEY_CTRL('f')}, 0},
    {INPUT_PAGE_UP, "page up", "scroll up one page", {KEY_CODE_PAGE_UP, KEY_CTRL('b')}, 0},
    {INPUT_HALF_DOWN, "half down", "scroll down half a page", {'J'}, 0},
    {INPUT_HALF_UP, "half up", "scroll up half a page", {'K'}, 0},
    {INPUT_FIRST, "first", "go to the first row", {'g', KEY_CODE_HOME}, 0},
    {INPUT_LAST, "last", "go to the last row", {'G', KEY_CODE_END}, 0},
    {INPUT_VIEW_1, "overview", "show the cluster overview", {'1'}, 0},
    {INPUT_VIEW_2, "brokers", "list the brokers", {'2'}, 0},
    {INPUT_VIEW_3, "topics", "list the topics", {'3'}, 0},
    {INPUT_VIEW_4,
     "partitions",
     "list partitions with their leader, ISR and follower lag",
     {'4'},
     0},
    {INPUT_VIEW_5, "groups", "list consumer groups with their members and lag", {'5'}, 0},
    {INPUT_VIEW_6, "quorum", "show the metadata quorum", {'6'}, 0},
    {INPUT_VIEW_7, "events", "list all events, or those of the broker, topic or group", {'7'}, 4},
    {INPUT_VIEW_8, "reassignments", "list partition reassignments in progress", {'8'}, 0},
    {INPUT_VIEW_9, "configs", "compare configs across all brokers", {'9'}, 0},
    {INPUT_VIEW_0, "log dirs", "list the brokers' log directories and free space", {'0'}, 0},
    {INPUT_CLIENTS, "clients", "list the clients, the busiest first", {'W'}, 0},
    {INPUT_TRANSACTIONS,
     "transaction",
     "list transactions, or open the one that blocks the row",
     {'T'},
     3},
    {INPUT_SECURITY,
     "security",
     "step through users, ACLs, quotas, policies, tokens, certificates",
     {'u'},
     0},
    {INPUT_CONNECTORS, "connectors", "list the connectors of Kafka Connect", {'l'}, 0},
    {INPUT_HEALING, "healing", "show what the cluster moves by itself, and why", {'h'}, 0},
    {INPUT_NEXT_TAB, "next screen", "go to the next screen in the tab bar", {KEY_CODE_TAB}, 0},
    {INPUT_PREVIOUS_TAB,
     "previous screen",
     "go to the previous screen in the tab bar",
     {KEY_CODE_BACKTAB},
     0},
    {INPUT_DESCRIBE,
     "configs",
     "show topic, group or broker configs (! for overrides only)",
     {'d'},
     8},
    {INPUT_TAIL, "tail", "follow the records of the topic, or of the open partition", {'t'}, 7},
    {INPUT_PRODUCE, "produce", "produce a record to the topic", {'p'}, 13},
    {INPUT_REPUBLISH, "republish", "produce a copy of the selected record", {'R'}, 9},
    {INPUT_REPLAY, "replay", "copy all records, or all matches, to another topic", {'P'}, 0},
    {INPUT_SEEK, "seek", "choose where to start reading messages", {'a'}, 9},
    {INPUT_FORMAT, "format", "show messages as text, JSON or hex", {'f'}, 10},
    {INPUT_SCHEMA,
     "schema",
     "show the schemas of the record or topic, or else all subjects",
     {'I'},
     13},
    {INPUT_FILTER,
     "filter",
     "filter rows by a regular expression; a leading ! inverts it",
     {'/'},
     11},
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
    {INPUT_SORT_NEXT, "sort next", "sort by the next column shown", {'>'}, 0},
    {INPUT_SORT_BACK, "sort back", "sort by the previous column", {'<'}, 0},
    {INPUT_SORT_INVERT, "invert", "reverse the sort order", {'S'}, 0},
    {INPUT_MARK, "mark", "mark or unmark the row and move down", {' '}, 0},
    {INPUT_MARK_RANGE,
     "range",
     "mark all rows from the nearest marked row to the cursor",
     {'v'},
     0},
    {INPUT_UNMARK, "unmark", "unmark all rows", {'U'}, 0},
    {INPUT_COPY, "copy", "copy the names of the selected or marked rows", {'c'}, 0},
    {INPUT_WRITE, "write", "export the rows to a text, .csv or .json file", {'w'}, 0},
    {INPUT_PICK_LEADER, "leader", "choose a new leader for the partition", {'L'}, 3},
    {INPUT_ELECT, "elect", "elect preferred leaders for the selected or marked rows", {'e'}, 3},
    {INPUT_MOVE, "reassign", "reassign the partition's replicas to other brokers", {'m'}, 5},
    {INPUT_CANCEL,
     "cancel",
     "cancel the selected reassignment, move or goal, or a search",
     {'x'},
     6},
    {INPUT_RESET, "reset offsets", "reset the offsets of the group or connector", {'o'}, 7},
    {INPUT_MEMBERS, "members", "step through the group's members, tasks and topology", {'V'}, 7},
    {INPUT_MUTE, "mute", "stop or resume reporting the group's problems", {'z'}, 13},
    {INPUT_ABORT, "abort", "abort the transaction", {'A'}, 3},
    {INPUT_EVACUATE, "evacuate", "move leadership off the broker, or restore it", {'E'}, 4},
    {INPUT_DRAIN, "drain", "move all replicas off the broker, or fill an empty one", {'O'}, 4},
    {INPUT_WHAT_IF,
     "what if",
     "show what would happen if the selected or marked brokers failed",
     {'F'},
     5},
    {INPUT_MOVE_DIR,
     "move out",
     "move the replica, or all replicas, out of the log directory",
     {'M'},
     4},
    {INPUT_CORDON, "cordon", "cordon or uncordon the log directory", {'C'}, 5},
    {INPUT_DAMAGE, "damage", "list damaged ranges, or skip the selected one", {'X'}, 6},
    {INPUT_ACCEPT, "accept", "accept the selected proposal of self-healing", {'Y'}, 3},
    {INPUT_PAUSE_HEALING,
     "pause/resume",
     "pause or resume self-healing or the connector",
     {KEY_CTRL('p')},
     7},
    {INPUT_RESTART,
     "restart",
     "restart the connector, or only what has failed",
     {KEY_CTRL('t')},
     3},
    {INPUT_STOP, "stop", "stop the connector", {KEY_CTRL('x')}, 8},
    {INPUT_EDIT, "edit", "edit the connector's selected setting or offset", {'='}, 4},
    {INPUT_QUOTA, "quota", "set a quota for the client", {'Q'}, 3},
    {INPUT_ADD, "add", "add a user, an ACL, a quota or a connector", {'+'}, 0},
    {INPUT_BLOCK, "block", "block the user, and close its connections", {KEY_CTRL('k')}, 7},
    {INPUT_DELETE,
     "delete",
     "delete the selected object, or unregister the broker",
     {KEY_CTRL('d')},
     0},
    {INPUT_CHANGES, "changes", "list the past changes made from this machine", {'H'}, 0},
    {INPUT_UNDO, "undo", "undo the selected change", {'b'}, 3},
    {INPUT_RESUME, "resume", "resume the selected change, if it was interrupted", {'B'}, 4},
    {INPUT_REFRESH, "refresh", "refresh now", {'r'}, 0},
    {INPUT_PAUSE, "pause", "pause or resume automatic refresh", {'Z'}, 15},
    {INPUT_EARLIER, "earlier", "step back through the last hour of cluster history", {'['}, 0},
    {INPUT_LATER, "later", "step forward through cluster history, up to live data", {']'}, 0},
    {INPUT_MINUTE_EARLIER,
     "minute earlier",
     "go back one minute in history (or jump with :at TIME)",
     {'{'},
     0},
    {INPUT_MINUTE_LATER, "minute later", "go forward one minute in history", {'}'}, 0},
    {INPUT_INTERVAL, "interval", "choose the refresh interval", {KEY_CTRL('r')}, 0},
    {INPUT_REPAINT, "repaint", "redraw the screen", {KEY_CTRL('l')}, 0},
    {INPUT_SWAP_COLUMNS,
     "columns",
     "show the columns that do not fit on the screen",
     {KEY_CTRL('w')},
     0},
    {INPUT_TOGGLE_TITLE, "bare", "show or hide the title line and the tab bar", {KEY_CTRL('e')}, 0},
    {INPUT_TOGGLE_DETAILS, "details", "show or hide the detail pane below the table", {'D'}, 0},
    {INPUT_COMMAND,
     "command",
     "enter a command; Tab completes, Up recalls earlier ones",
     {':'},
     12},
    {INPUT_HELP, "help", "show or hide this help", {'?', KEY_CODE_F1}, KEYS_HINT_ALWAYS},
    {INPUT_QUIT, "quit", "quit the console", {'q', KEY_CTRL('c')}, KEYS_HINT_ALWAYS + 1},
};

/* Each section extends from the binding of its input to the start of the next section. */
static const struct {
    enum input first;
    const char *title;
} sections[] = {
    {INPUT_OPEN, "Navigation"}, {INPUT_VIEW_1, "Screens"},      {INPUT_TAIL, "Records"},
    {INPUT_FILTER, "Rows"},     {INPUT_PICK_LEADER, "Changes"}, {INPUT_REFRESH, "Time"},
    {INPUT_REPAINT, "Display"}, {INPUT_COMMAND, "General"},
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
