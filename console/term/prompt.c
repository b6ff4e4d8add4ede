#include "console/term/prompt.h"

#include <stdio.h>
#include <string.h>
#include <wchar.h>

#include "common/base/assert.h"
#include "console/term/key_bindings.h"

void prompt_open(struct prompt *p, char lead, const char *text, const char *(*word)(int index))
{
    memset(p, 0, sizeof *p);
    p->open = true;
    p->lead = lead;
    p->word = word;
    p->completion = -1;
    snprintf(p->text, sizeof p->text, "%s", text);
}

static void erase_char(struct prompt *p)
{
    size_t at = strlen(p->text);
    while (at > 0 && ((unsigned char)p->text[at - 1] & 0xc0) == 0x80) {
        at--;
    }
    p->text[at > 0 ? at - 1 : 0] = '\0';
}

static void erase_word(struct prompt *p)
{
    size_t at = strlen(p->text);
    while (at > 0 && p->text[at - 1] == ' ') {
        at--;
    }
    while (at > 0 && p->text[at - 1] != ' ') {
        at--;
    }
    p->text[at] = '\0';
}

static bool insert_char(struct prompt *p, int key)
{
    char bytes[16];
    mbstate_t state = {0};
    size_t at = strlen(p->text);
    if (key < ' ' || key == KEY_CODE_BACKSPACE || key >= KEY_CODE_FIRST_NAMED) {
        return false;
    }
    size_t size = wcrtomb(bytes, (wchar_t)key, &state);
    if (size == (size_t)-1 || at + size > PROMPT_MAX_BYTES) {
        return false;
    }
    memcpy(p->text + at, bytes, size);
    p->text[at + size] = '\0';
    return true;
}

enum { MAX_MATCHES = 64 };

/* Collects the commands that start with the typed text for Tab completion, and returns their
 * count. */
static int match_lines(const struct prompt *p, const char *matches[MAX_MATCHES])
{
    int count = 0;
    size_t size = strlen(p->stem);
    const char *word = NULL;
    for (int i = 0; p->word != NULL && count < MAX_MATCHES && (word = p->word(i)) != NULL; i++) {
        if (strncmp(word, p->stem, size) == 0 && word[size] != '\0') {
            matches[count++] = word;
        }
    }
    return count;
}

static int match_names(const struct prompt *p, const char *prefix, const char *matches[MAX_MATCHES])
{
    int count = 0;
    const char *name = NULL;
    for (int i = 0; count < MAX_MATCHES && (name = p->name(p->names, i)) != NULL; i++) {
        if (name[0] != '\0' && strncmp(name, prefix, strlen(prefix)) == 0) {
            matches[count++] = name;
        }
    }
    return count;
}

/* Cycles forwards or backwards through the completions and back to the typed text. */
static bool complete(struct prompt *p, int step)
{
    const char *matches[MAX_MATCHES];
    if (p->completion < 0) {
        memcpy(p->stem, p->text, sizeof p->stem);
    }
    int kept = 0; /* Length of the text before the word being completed. */
    int count = match_lines(p, matches);
    const char *blank = strrchr(p->stem, ' ');
    if (count == 0 && blank != NULL && p->name != NULL) {
        kept = (int)(blank - p->stem) + 1;
        count = match_names(p, blank + 1, matches);
    }
    if (count == 0) {
        return false;
    }
    int next = p->completion < 0 && step < 0 ? count - 1 : p->completion + step;
    p->completion = next >= count || next < 0 ? -1 : next;
    if (p->completion < 0) {
        memcpy(p->text, p->stem, sizeof p->text);
    } else {
        snprintf(p->text, sizeof p->text, "%.*s%s", kept, p->stem, matches[p->completion]);
    }
    return true;
}

enum prompt_event prompt_key(struct prompt *p, int key)
{
    ASSERT(p->open);
    if (key == KEY_CODE_TAB || key == KEY_CODE_BACKTAB) {
        return complete(p, key == KEY_CODE_TAB ? 1 : -1) ? PROMPT_EDITED : PROMPT_IGNORED;
    }
    p->completion = -1;
    switch (key) {
    case KEY_CODE_ENTER:
        p->open = false;
        return PROMPT_ACCEPTED;
    case KEY_CODE_ESCAPE:
    case KEY_CTRL('c'):
        p->open = false;
        return PROMPT_CANCELLED;
    case KEY_CODE_BACKSPACE:
    case KEY_CTRL('h'):
        if (p->text[0] == '\0') {
            p->open = false;
            return PROMPT_CANCELLED;
        }
        erase_char(p);
        return PROMPT_EDITED;
    case KEY_CTRL('w'):
        erase_word(p);
        return PROMPT_EDITED;
    case KEY_CTRL('u'):
        p->text[0] = '\0';
        return PROMPT_EDITED;
    default:
        return insert_char(p, key) ? PROMPT_EDITED : PROMPT_IGNORED;
    }
}
