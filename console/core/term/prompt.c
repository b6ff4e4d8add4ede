#include "console/core/term/prompt.h"

#include <wchar.h>

#include "console/core/term/key_bindings.h"

static void set_text(struct prompt *p, const char *text)
{
    snprintf(p->text, sizeof p->text, "%s", text);
    p->cursor = strlen(p->text);
    p->kept_bytes = 0;
    p->last_key = 0;
}

void prompt_open(struct prompt *p, char lead, const char *text, prompt_completer *completer,
                 const void *ctx)
{
    p->open = true;
    p->lead = lead;
    p->completer = completer;
    p->completer_ctx = ctx;
    p->choice = -1;
    p->recalled = -1;
    set_text(p, text);
    prompt_refresh_choices(p);
}

void prompt_free(struct prompt *p)
{
    for (int i = 0; i < PROMPT_HISTORY_LINES; i++) {
        mem_free(p->history[i]);
    }
    arena_free(&p->choices.arena);
}

/* Replaces the bytes [from, to) and puts the cursor after the new text. Returns false if the result
 * would not fit. */
static bool replace(struct prompt *p, size_t from, size_t to, const char *with)
{
    size_t size = strlen(with);
    size_t tail = strlen(p->text + to);
    if (from + size + tail > PROMPT_MAX_BYTES) {
        return false;
    }
    memmove(p->text + from + size, p->text + to, tail + 1);
    memcpy(p->text + from, with, size);
    p->cursor = from + size;
    p->kept_bytes = from < p->kept_bytes ? 0 : p->kept_bytes;
    return true;
}

static bool is_continuation(char byte)
{
    return ((unsigned char)byte & 0xc0) == 0x80;
}

static size_t previous_char(const struct prompt *p)
{
    size_t at = p->cursor;
    while (at > 0 && is_continuation(p->text[--at])) {
    }
    return at;
}

static size_t next_char(const struct prompt *p)
{
    size_t at = p->cursor;
    while (p->text[at] != '\0' && is_continuation(p->text[++at])) {
    }
    return at;
}

static size_t word_start(const struct prompt *p, size_t at)
{
    while (at > 0 && p->text[at - 1] != ' ') {
        at--;
    }
    return at;
}

void prompt_keep_command(struct prompt *p)
{
    p->kept_bytes = word_start(p, strlen(p->text));
}

static size_t previous_word(const struct prompt *p)
{
    size_t at = p->cursor;
    while (at > 0 && p->text[at - 1] == ' ') {
        at--;
    }
    return word_start(p, at);
}

static bool insert_char(struct prompt *p, int key)
{
    char bytes[32] = "";
    mbstate_t state = {0};
    return key >= ' ' && key < KEY_CODE_FIRST_NAMED &&
           wcrtomb(bytes, (wchar_t)key, &state) != (size_t)-1 &&
           replace(p, p->cursor, p->cursor, bytes);
}

bool prompt_admit(struct prompt_choices *choices, int rank)
{
    choices->truncated = choices->count == PROMPT_MAX_CHOICES;
    return !choices->truncated || rank < choices->items[choices->count - 1].rank;
}

void prompt_offer(struct prompt_choices *choices, struct prompt_choice item)
{
    size_t kept_bytes = choices->is_search ? 0 : strlen(choices->input) - strlen(choices->word);
    if (kept_bytes + strlen(item.text) > PROMPT_MAX_BYTES || !prompt_admit(choices, item.rank)) {
        return;
    }
    choices->count = MIN(choices->count + 1, PROMPT_MAX_CHOICES);
    int at = choices->count - 1;
    for (; at > 0 && choices->items[at - 1].rank > item.rank; at--) {
        choices->items[at] = choices->items[at - 1];
    }
    item.text = arena_strdup(&choices->arena, item.text);
    item.name = arena_strdup(&choices->arena, item.name);
    item.help = arena_strdup(&choices->arena, item.help);
    choices->items[at] = item;
}

int prompt_selected(const struct prompt *p)
{
    return p->choice < 0 && p->choices.has_default && p->choices.count > 0 ? 0 : p->choice;
}

void prompt_refresh_choices(struct prompt *p)
{
    if (!p->open || p->choice >= 0) {
        return;
    }
    size_t start = word_start(p, p->cursor);
    arena_free(&p->choices.arena);
    memset(&p->choices, 0, sizeof p->choices);
    memcpy(p->choices.line, p->text, start);
    memcpy(p->choices.word, p->text + start, p->cursor - start);
    memcpy(p->choices.input, p->text, sizeof p->text);
    if (p->completer != NULL) {
        p->completer(p->completer_ctx, &p->choices);
    }
}

/* Puts a choice into the input. Index -1 restores what was typed. */
static void select_choice(struct prompt *p, int index)
{
    const struct prompt_choices *c = &p->choices;
    ASSERT(index >= -1 && index < c->count);
    p->choice = index;
    if (c->is_search) {
        set_text(p, index < 0 ? c->input : c->items[index].text);
    } else {
        replace(p, strlen(c->line), p->cursor, index < 0 ? c->word : c->items[index].text);
    }
}

/* Tab cycles through the choices and back to the typed text. The arrows treat the prompt history as
 * lying above that text, and the choices below it. Returns false if the key selects nothing. */
static bool move_selection(struct prompt *p, int key)
{
    int last = p->choices.count - 1;
    if (key == KEY_CODE_TAB) {
        select_choice(p, p->choice == last ? -1 : p->choice + 1);
    } else if (key == KEY_CODE_BACKTAB || (key == KEY_CODE_UP && p->choice >= 0)) {
        select_choice(p, p->choice < 0 ? last : p->choice - 1);
    } else if (key == KEY_CODE_DOWN && (p->recalled < 0 || p->choice >= 0)) {
        select_choice(p, MIN(prompt_selected(p) + 1, last));
    } else {
        return false;
    }
    return true;
}

/* Moves the input to the front of the history, dropping its earlier copy or the oldest line. */
static void add_to_history(struct prompt *p)
{
    char line[PROMPT_MAX_BYTES + 2];
    size_t at = 0;
    snprintf(line, sizeof line, "%c%s", p->lead, p->text);
    while (at < PROMPT_HISTORY_LINES - 1 && p->history[at] != NULL &&
           strcmp(p->history[at], line) != 0) {
        at++;
    }
    mem_free(p->history[at]);
    memmove(p->history + 1, p->history, at * sizeof *p->history);
    p->history[0] = mem_strdup(line);
}

void prompt_forget(struct prompt *p)
{
    if (p->history[0] != NULL && strcmp(p->history[0] + 1, p->text) == 0) {
        mem_free(p->history[0]);
        memmove(p->history, p->history + 1, sizeof p->history - sizeof *p->history);
        p->history[PROMPT_HISTORY_LINES - 1] = NULL;
    }
    set_text(p, "");
}

/* Shows the next older (step 1) or newer (step -1) line that was entered at this kind of prompt. */
static bool recall(struct prompt *p, int step)
{
    if (p->recalled < 0) {
        memcpy(p->draft, p->text, sizeof p->draft);
    }
    for (int at = p->recalled + step; at >= -1 && at < PROMPT_HISTORY_LINES; at += step) {
        if (at < 0 || (p->history[at] != NULL && p->history[at][0] == p->lead)) {
            set_text(p, at < 0 ? p->draft : p->history[at] + 1);
            p->recalled = at;
            return true;
        }
    }
    return false;
}

/* Handles an editing key. Returns false if the text is certainly unchanged. */
static bool edit(struct prompt *p, int key)
{
    switch (key) {
    case KEY_CODE_LEFT:
    case KEY_CTRL('b'):
        p->cursor = previous_char(p);
        return false;
    case KEY_CODE_RIGHT:
    case KEY_CTRL('f'):
        p->cursor = next_char(p);
        return false;
    case KEY_CODE_HOME:
    case KEY_CTRL('a'):
        p->cursor = 0;
        return false;
    case KEY_CODE_END:
    case KEY_CTRL('e'):
        p->cursor = strlen(p->text);
        return false;
    case KEY_CODE_UP:
    case KEY_CTRL('p'):
        return recall(p, 1);
    case KEY_CODE_DOWN:
    case KEY_CTRL('n'):
        return recall(p, -1);
    case KEY_CODE_BACKSPACE:
    case KEY_CTRL('h'):
        return replace(p, previous_char(p), p->cursor, "");
    case KEY_CODE_DELETE:
    case KEY_CTRL('d'):
        return replace(p, p->cursor, next_char(p), "");
    case KEY_CTRL('w'):
        return replace(p, previous_word(p), p->cursor, "");
    case KEY_CTRL('u'):
        return replace(p, p->cursor < p->kept_bytes || p->last_key == key ? 0 : p->kept_bytes,
                       p->cursor, "");
    case KEY_CTRL('k'):
        return replace(p, p->cursor, strlen(p->text), "");
    default:
        return insert_char(p, key);
    }
}

enum prompt_event prompt_key(struct prompt *p, int key)
{
    ASSERT(p->open);
    bool empty = p->text[0] == '\0';
    bool erases = key == KEY_CODE_BACKSPACE || key == KEY_CTRL('h');
    if (p->choices.count > 0 && move_selection(p, key)) {
        p->last_key = key;
        return PROMPT_EDITED;
    }
    if (key == KEY_CODE_ENTER && prompt_selected(p) >= 0) {
        select_choice(p, prompt_selected(p));
        key = p->choices.items[p->choice].is_final ? KEY_CODE_ENTER : ' ';
    }
    if (key == KEY_CODE_ESCAPE || key == KEY_CTRL('c') || (erases && empty)) {
        p->open = false;
        return PROMPT_CANCELLED;
    }
    if (key == KEY_CODE_ENTER) {
        if (!empty) {
            add_to_history(p);
        }
        p->open = false;
        return PROMPT_ACCEPTED;
    }
    bool edited = edit(p, key);
    p->last_key = key;
    p->choice = -1;
    prompt_refresh_choices(p);
    return edited ? PROMPT_EDITED : PROMPT_IGNORED;
}
