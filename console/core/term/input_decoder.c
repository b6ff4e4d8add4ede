#include "console/core/term/input_decoder.h"

#include <wchar.h>

#include "console/core/term/key_bindings.h"

#define DIGITS "0123456789"

enum { ESC = KEY_CODE_ESCAPE, X10_MOUSE_BYTES = 6, X10_MOUSE_BIAS = 32, MAX_PARAMETER = 100000 };

/* What the pending bytes start with. */
struct match {
    enum {
        COMPLETE,  /* `size` bytes stand for `event`, which may be none. */
        AMBIGUOUS, /* The start of a sequence, or keys that the user has typed. */
        UNFINISHED /* The start of a sequence or a character. */
    } state;
    size_t size;
    struct input_event event;
};

/* The keys that a final letter names, after CSI or SS3. rxvt uses lower case with modifiers. */
static const struct {
    char final;
    int key;
} letter_keys[] = {{'A', KEY_CODE_UP},    {'B', KEY_CODE_DOWN}, {'C', KEY_CODE_RIGHT},
                   {'D', KEY_CODE_LEFT},  {'a', KEY_CODE_UP},   {'b', KEY_CODE_DOWN},
                   {'c', KEY_CODE_RIGHT}, {'d', KEY_CODE_LEFT}, {'H', KEY_CODE_HOME},
                   {'F', KEY_CODE_END},   {'P', KEY_CODE_F1},   {'Z', KEY_CODE_BACKTAB}};

/* The keys that the number in a sequence such as CSI 1 ~ names. */
static const int numbered_keys[] = {
    [1] = KEY_CODE_HOME,      [3] = KEY_CODE_DELETE, [4] = KEY_CODE_END, [5] = KEY_CODE_PAGE_UP,
    [6] = KEY_CODE_PAGE_DOWN, [7] = KEY_CODE_HOME,   [8] = KEY_CODE_END, [11] = KEY_CODE_F1};

static struct match match_event(size_t size, enum input_event_kind kind)
{
    return (struct match){COMPLETE, size, {.kind = kind}};
}

/* The key 0 stands for a sequence that is dropped. */
static struct match match_key(size_t size, int key)
{
    return (struct match){
        COMPLETE, size, {.kind = key != 0 ? INPUT_EVENT_KEY : INPUT_EVENT_NONE, .key = key}};
}

static struct match match_prefix(bool could_be_typed)
{
    return (struct match){.state = could_be_typed ? AMBIGUOUS : UNFINISHED};
}

static bool is_one_of(uint8_t byte, const char *set)
{
    return byte != '\0' && strchr(set, byte) != NULL;
}

static size_t skip(const uint8_t *bytes, size_t size, size_t at, const char *set)
{
    while (at < size && is_one_of(bytes[at], set)) {
        at++;
    }
    return at;
}

static bool is_final(uint8_t byte)
{
    return byte >= '@' && byte <= '~';
}

static int find_letter_key(uint8_t final)
{
    int at = FIND_INDEX(i, ARRAY_LENGTH(letter_keys), letter_keys[i].final == (char) final);
    return at >= 0 ? letter_keys[at].key : 0;
}

/* Reads a decimal parameter, and moves past the byte after it. */
static int take_parameter(const uint8_t **at, const uint8_t *end)
{
    int value = 0;
    for (; *at < end && is_one_of(**at, DIGITS); (*at)++) {
        value = MIN(value * 10 + (**at - '0'), MAX_PARAMETER);
    }
    *at += *at < end;
    return value;
}

/* `x` and `y` count from 1. Releases, motion and other buttons are dropped. */
static struct match match_mouse(size_t size, int button, int x, int y)
{
    enum { MODIFIERS = 4 | 8 | 16, LEFT = 0, WHEEL_UP = 64, WHEEL_DOWN = 65 };
    button &= ~MODIFIERS;
    if ((button != LEFT && button != WHEEL_UP && button != WHEEL_DOWN) || x < 1 || y < 1) {
        return match_key(size, 0);
    }
    struct match m = match_event(size, INPUT_EVENT_MOUSE);
    m.event.mouse = (struct mouse_event){button == LEFT       ? MOUSE_CLICK
                                         : button == WHEEL_UP ? MOUSE_WHEEL_UP
                                                              : MOUSE_WHEEL_DOWN,
                                         y - 1, x - 1};
    return m;
}

/* CSI M is followed by three bytes, none of which is Esc. Pasted text can end in CSI M too, and the
 * paste would never end if the sequence that follows it were taken for those bytes. */
static struct match match_x10_mouse(const uint8_t *bytes, size_t size)
{
    const uint8_t *next = memchr(bytes + 1, ESC, MIN(size, (size_t)X10_MOUSE_BYTES) - 1);
    if (next != NULL) {
        return match_key((size_t)(next - bytes), 0);
    }
    return size < X10_MOUSE_BYTES
               ? match_prefix(false)
               : match_mouse(X10_MOUSE_BYTES, bytes[3] - X10_MOUSE_BIAS, bytes[4] - X10_MOUSE_BIAS,
                             bytes[5] - X10_MOUSE_BIAS);
}

/* Interprets a whole control sequence. */
static struct match interpret_csi(const uint8_t *bytes, size_t size)
{
    enum { PASTE_BEGINS = 200, PASTE_ENDS = 201 };
    uint8_t final = bytes[size - 1];
    bool is_mouse = bytes[2] == '<' && final == 'M';
    const uint8_t *at = bytes + 2 + is_mouse;
    const uint8_t *end = bytes + size - 1;
    int first = take_parameter(&at, end);
    if (is_mouse) {
        int x = take_parameter(&at, end);
        return match_mouse(size, first, x, take_parameter(&at, end));
    }
    if (skip(bytes, size, 2, DIGITS ";:") != size - 1) {
        return match_key(size, 0); /* A report, such as the device attributes CSI ? 62 c. */
    }
    if (final == '~' && (first == PASTE_BEGINS || first == PASTE_ENDS)) {
        return match_event(size, first == PASTE_BEGINS ? INPUT_EVENT_PASTE_BEGINS
                                                       : INPUT_EVENT_PASTE_ENDS);
    }
    if (is_one_of(final, "~$^@")) { /* rxvt's last three mean Shift, Ctrl and both. */
        return match_key(size, first < (int)ARRAY_LENGTH(numbered_keys) ? numbered_keys[first] : 0);
    }
    return final == 'n' ? match_event(size, INPUT_EVENT_STATUS)
                        : match_key(size, find_letter_key(final));
}

static struct match match_csi(const uint8_t *bytes, size_t size)
{
    if (size == 2) {
        return match_prefix(true);
    }
    if (bytes[2] == '[') { /* The Linux console sends CSI [ A to CSI [ E for F1 to F5. */
        return size == 3                      ? match_prefix(true)
               : is_one_of(bytes[3], "ABCDE") ? match_key(4, bytes[3] == 'A' ? KEY_CODE_F1 : 0)
                                              : match_key(1, ESC);
    }
    if (bytes[2] == 'M') {
        return match_x10_mouse(bytes, size);
    }
    /* In ECMA-48, `$` is not a final byte. rxvt ends a key with it, after a single number. */
    size_t at = skip(bytes, size, 2, DIGITS);
    if (at > 2 && at < size && bytes[at] == '$') {
        return interpret_csi(bytes, at + 1);
    }
    while (at < size && bytes[at] >= ' ' && bytes[at] < '@') {
        at++;
    }
    if (at == size) {
        return match_prefix(false);
    }
    if (is_final(bytes[at])) {
        return interpret_csi(bytes, at + 1);
    }
    /* A control character, such as the next Esc, ends a truncated sequence and then acts. */
    return at == 2 ? match_key(1, ESC) : match_key(at, 0);
}

static struct match match_ss3(const uint8_t *bytes, size_t size)
{
    size_t at = skip(bytes, size, 2, DIGITS ";");
    if (at == size) {
        return match_prefix(at == 2);
    }
    uint8_t final = bytes[at];
    if (!is_final(final)) {
        return at == 2 ? match_key(1, ESC) : match_key(at, 0);
    }
    /* The numeric keypad sends its characters, from Enter to `9`, plus 64. */
    return match_key(at + 1, final == 'M'                   ? KEY_CODE_ENTER
                             : final >= 'j' && final <= 'y' ? final - 64
                                                            : find_letter_key(final));
}

/* Matches an OSC, a DCS or an APC. A reply starts in a way that typed keys rarely do: as in
 * `OSC 11;`, `DCS 1$r`, `DCS >|` or `APC G`. */
static struct match match_string(const uint8_t *bytes, size_t size)
{
    size_t at = skip(bytes, size, 2, DIGITS);
    if (at == size) {
        return match_prefix(true);
    }
    const char *starts = bytes[1] == 'P' ? "$+!>|;" : bytes[1] == '_' ? "G" : at > 2 ? ";" : "lL";
    if (!is_one_of(bytes[at], starts)) {
        return match_key(1, ESC);
    }
    while (at < size && bytes[at] >= ' ') {
        at++;
    }
    if (at == size || (bytes[at] == ESC && at + 1 == size)) {
        return match_prefix(false);
    }
    size_t terminator = bytes[at] == '\a' ? 1 : bytes[at] == ESC && bytes[at + 1] == '\\' ? 2 : 0;
    bool is_osc = bytes[1] == ']' && terminator > 0;
    struct match m = match_event(at + terminator, is_osc ? INPUT_EVENT_OSC : INPUT_EVENT_NONE);
    memcpy(m.event.text, bytes + 2, at - 2);
    return m;
}

static struct match match_character(const uint8_t *bytes, size_t size)
{
    wchar_t character = 0;
    size_t used = mbrtowc(&character, (const char *)bytes, size, &(mbstate_t){0});
    if (used == (size_t)-2) {
        return match_prefix(false);
    }
    if (used == (size_t)-1 || used == 0 || (uint32_t)character >= KEY_CODE_FIRST_NAMED) {
        return match_key(1, 0);
    }
    return match_key(used, character == '\r' ? KEY_CODE_ENTER : (int)character);
}

static struct match match_standard(const uint8_t *bytes, size_t size)
{
    if (bytes[0] != ESC) {
        return match_character(bytes, size);
    }
    return size == 1                    ? match_prefix(true)
           : bytes[1] == '['            ? match_csi(bytes, size)
           : bytes[1] == 'O'            ? match_ss3(bytes, size)
           : is_one_of(bytes[1], "]P_") ? match_string(bytes, size)
                                        : match_key(1, ESC);
}

static struct match match_pending(const struct input_decoder *d)
{
    ASSERT(d->pending_size > 0);
    struct match m = match_standard(d->pending, d->pending_size);
    /* A terminal whose Up is `Esc A` must not turn a late `A` into that key. */
    FOR_EACH(key, d->keys, d->is_escape_reported ? 0 : d->key_count) {
        size_t size = strlen(key->sequence);
        if (size == 0 || size > INPUT_MAX_SEQUENCE_BYTES ||
            memcmp(key->sequence, d->pending, MIN(size, d->pending_size)) != 0) {
            continue;
        }
        if (size <= d->pending_size) {
            return match_key(size, key->key);
        }
        m = m.state == COMPLETE ? match_prefix(true) : m;
    }
    return m;
}

static void consume(struct input_decoder *d, size_t size)
{
    ASSERT(size > 0 && size <= d->pending_size);
    ARRAY_REMOVE(d->pending, d->pending_size, 0, size);
    d->is_escape_reported = false;
}

void input_decoder_push(struct input_decoder *d, uint8_t byte, int64_t now_ms)
{
    if (d->pending_size == INPUT_MAX_SEQUENCE_BYTES) {
        /* The start and the last byte decide where the sequence ends. */
        ARRAY_REMOVE(d->pending, d->pending_size, INPUT_MAX_SEQUENCE_BYTES - 2, 1);
    }
    d->pending[d->pending_size++] = byte;
    d->pending_ms = now_ms;
}

struct input_event input_decoder_next(struct input_decoder *d)
{
    while (d->pending_size > 0) {
        struct match m = match_pending(d);
        if (m.state != COMPLETE) {
            break;
        }
        bool is_repeated = d->is_escape_reported && m.size == 1;
        consume(d, m.size);
        if (m.event.kind != INPUT_EVENT_NONE && !is_repeated) {
            return m.event;
        }
    }
    return (struct input_event){.kind = INPUT_EVENT_NONE};
}

int64_t input_decoder_deadline_ms(const struct input_decoder *d)
{
    if (d->pending_size == 0) {
        return INT64_MAX;
    }
    /* Unless an Esc has only just arrived, a key that is held back is most likely a typed one. */
    bool is_short = d->is_escape_reported ? d->pending_size > 1 : d->pending_size == 1;
    int delay_ms = match_pending(d).state == UNFINISHED ? INPUT_ABANDON_DELAY_MS
                   : is_short                           ? 0
                                                        : INPUT_SEQUENCE_DELAY_MS;
    return d->pending_ms + MAX(delay_ms, d->escape_delay_ms);
}

struct input_event input_decoder_expire(struct input_decoder *d, int64_t now_ms)
{
    struct match m = match_pending(d);
    ASSERT(m.state != COMPLETE);
    bool has_key = m.state == AMBIGUOUS && !d->is_escape_reported;
    struct input_event first = match_character(d->pending, 1).event;
    if (has_key && d->pending_size == 1 && d->pending[0] == ESC) {
        d->is_escape_reported = true;
        d->pending_ms = now_ms;
    } else {
        consume(d, m.state == AMBIGUOUS ? 1 : d->pending_size);
    }
    return has_key ? first : (struct input_event){.kind = INPUT_EVENT_NONE};
}
