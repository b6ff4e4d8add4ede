/* Implements the screen with ncursesw.
 *
 * Happy path: curses draws each frame into a buffer (tty.h), which is sent without blocking. Keys
 * are read without blocking and without curses, which splits sequences that terminfo lacks into
 * characters. input_decoder.h decodes them; $ESCDELAY replaces its delay for Esc.
 * Failure modes: no terminal (the error suggests a command); unknown TERM (a fallback is used); the
 * terminal disconnects (SCREEN_GONE); the terminal stops reading (frames are skipped). */
#include "console/core/term/screen.h"

#include <curses.h>
#include <poll.h>
#include <unistd.h>
#include <uv.h>

#include "common/base/base64.h"
#include "console/core/term/background.h"
#include "console/core/term/key_bindings.h"
#include "console/core/term/tty.h"
#include "console/core/text/meter.h"

enum { QUERY_TIMEOUT_MS = 1000 };

static const struct {
    const char *capability;
    int key;
} key_capabilities[] = {
    {"kcuu1", KEY_CODE_UP},      {"kcud1", KEY_CODE_DOWN},   {"kbs", KEY_CODE_BACKSPACE},
    {"kcub1", KEY_CODE_LEFT},    {"kcuf1", KEY_CODE_RIGHT},  {"kpp", KEY_CODE_PAGE_UP},
    {"knp", KEY_CODE_PAGE_DOWN}, {"khome", KEY_CODE_HOME},   {"kend", KEY_CODE_END},
    {"kdch1", KEY_CODE_DELETE},  {"kcbt", KEY_CODE_BACKTAB}, {"kent", KEY_CODE_ENTER},
    {"kf1", KEY_CODE_F1}};

struct click_target {
    struct area area;
    enum target_kind kind;
    size_t index;
};

struct screen {
    SCREEN *curses;
    struct tty *tty; /* NULL for a headless screen. */
    FILE *null_device;
    enum theme_palette palette;
    enum theme_id theme;
    struct background background;
    int64_t query_deadline_ms; /* Monotonic; 0 once the terminal has replied. */
    int escape_delay_ms;
    bool has_mouse;
    struct terminfo_key keys[ARRAY_LENGTH(key_capabilities)];
    struct input_decoder input;
    struct click_target *targets;
    size_t target_count;
    size_t target_capacity;
    bool pasting;
    int cursor_row;
    int cursor_column;
};

static void load_theme(const struct screen *s)
{
    for (int style = 0; style < STYLE_COUNT; style++) {
        struct theme_style look = theme_get_style(s->theme, s->palette, (enum style)style);
        init_pair((short)(style + 1), (short)look.foreground, (short)look.background);
    }
    wbkgdset(stdscr, ' ' | (chtype)COLOR_PAIR(STYLE_NORMAL + 1));
}

static void set_up_colors(struct screen *s)
{
    if (s->palette != THEME_COLOR || !has_colors()) {
        s->palette = THEME_MONO;
        return;
    }
    start_color();
    use_default_colors();
    s->palette = COLORS == 256 ? THEME_256_COLORS : THEME_COLOR;
    load_theme(s);
}

static void set_up(struct screen *s)
{
    set_term(s->curses);
    cbreak();
    noecho();
    nonl();
    keypad(stdscr, TRUE);
    scrollok(stdscr, FALSE);
    intrflush(stdscr, FALSE);
    set_up_colors(s);
    s->cursor_row = -1;
    curs_set(0);
}

static SCREEN *new_terminal(FILE *in, FILE *out, struct err_text *notice)
{
    static const char *const fallbacks[] = {"xterm-256color", "vt100"};
    const char *wanted = getenv("TERM");
    if (wanted != NULL && wanted[0] != '\0') {
        SCREEN *curses = newterm(wanted, out, in);
        if (curses != NULL) {
            return curses;
        }
    }
    for (size_t i = 0; i < sizeof fallbacks / sizeof *fallbacks; i++) {
        SCREEN *curses = newterm(fallbacks[i], out, in);
        if (curses != NULL) {
            err_set(notice, "unknown terminal type TERM=%.60s; using %s",
                    wanted == NULL ? "" : wanted, fallbacks[i]);
            return curses;
        }
    }
    return NULL;
}

/* Returns a terminfo string capability, or NULL if the terminal lacks it. */
static const char *capability_of(const char *capability)
{
    /* tigetstr takes a non-const name and returns (char *)-1 for a non-string capability. */
    char name[16];
    snprintf(name, sizeof name, "%s", capability);
    const char *s = tigetstr(name);
    return s == (const char *)-1 ? NULL : s;
}

static void add_capability(struct bytes *to, const char *capability)
{
    const char *s = capability_of(capability);
    if (s != NULL) {
        bytes_append(to, s, strlen(s));
    }
}

static void set_up_input(struct screen *s)
{
    s->escape_delay_ms = getenv("ESCDELAY") == NULL ? INPUT_ESCAPE_DELAY_MS : get_escdelay();
    s->input.keys = s->keys;
    FOR_EACH(key, key_capabilities, ARRAY_LENGTH(key_capabilities)) {
        const char *sequence = capability_of(key->capability);
        if (sequence != NULL) {
            s->keys[s->input.key_count++] = (struct terminfo_key){sequence, key->key};
        }
    }
}

static int64_t monotonic_ms(void)
{
    return (int64_t)(uv_hrtime() / 1000000);
}

static void start_tty(struct screen *s)
{
    LOCAL_BYTES(off);
    if (capability_of("kmous") != NULL) {
        bytes_printf(&off, "\033[?1006l\033[?1000l");
    }
    add_capability(&off, "sgr0");
    add_capability(&off, "rmkx");
    add_capability(&off, "cnorm");
    add_capability(&off, "rmcup");
    bytes_append(&off, "", 1);
    tty_begin(s->tty, (const char *)off.data);
}

/* No frame waits for the reply, which arrives among the keys, however late. */
static void query_background(struct screen *s)
{
    s->background = background_from_environment(getenv("COLORFGBG"));
    if (s->palette != THEME_MONO && tty_has_xterm_extensions()) {
        tty_put(s->tty, BACKGROUND_QUERY);
        s->query_deadline_ms = monotonic_ms() + QUERY_TIMEOUT_MS;
    }
}

static int query_remaining_ms(const struct screen *s)
{
    int64_t remaining_ms = s->query_deadline_ms - monotonic_ms();
    return (int)MAX(remaining_ms, 0);
}

/* Reads an outstanding reply, which the shell or the editor would otherwise take for keys. */
static void finish_query(struct screen *s)
{
    int key;
    struct mouse_event mouse;
    while (query_remaining_ms(s) > 0) {
        struct pollfd input = {.fd = screen_fd(s), .events = POLLIN};
        if (poll(&input, 1, query_remaining_ms(s)) <= 0 || input.revents != POLLIN) {
            return;
        }
        screen_next_input(s, &key, &mouse);
    }
}

enum err screen_open(enum theme_palette palette, struct screen **out, struct err_text *notice,
                     struct err_text *text)
{
    struct screen *s = mem_zalloc(sizeof *s);
    s->palette = palette;
    s->tty = tty_open();
    err_set(notice, "%s", "");
    if (s->tty == NULL) {
        err_set(text,
                "no terminal available (/dev/tty: %s); use `barnabas cluster describe` instead",
                strerror(errno));
        screen_close(s);
        return ERR_NOT_FOUND;
    }
    s->curses = new_terminal(tty_in(s->tty), tty_output_buffer(s->tty), notice);
    if (s->curses == NULL) {
        err_set(text,
                "no terminfo entry for TERM=%.60s, xterm-256color or vt100; install ncurses-base, "
                "or use `barnabas cluster describe`",
                getenv("TERM") == NULL ? "" : getenv("TERM"));
        screen_close(s);
        return ERR_UNSUPPORTED;
    }
    if (capability_of("cup") == NULL) {
        err_set(text,
                "TERM=%.60s does not support cursor positioning; try TERM=vt100, or use `barnabas "
                "cluster describe`",
                getenv("TERM"));
        screen_close(s);
        return ERR_UNSUPPORTED;
    }
    set_up(s);
    set_up_input(s);
    start_tty(s);
    query_background(s);
    screen_resized(s);
    *out = s;
    return ERR_NONE;
}

struct screen *screen_open_headless(enum theme_palette palette, int rows, int columns)
{
    struct screen *s = mem_zalloc(sizeof *s);
    s->palette = palette;
    s->null_device = fopen("/dev/null", "r+e");
    s->curses = newterm(palette == THEME_COLOR ? "xterm-256color" : "vt100", s->null_device,
                        s->null_device);
    ASSERT(s->curses != NULL);
    set_up(s);
    resizeterm(rows, columns);
    return s;
}

void screen_close(struct screen *s)
{
    if (s == NULL) {
        return;
    }
    if (s->curses != NULL) {
        set_term(s->curses);
        finish_query(s);
        curs_set(1);
        endwin();
    }
    tty_close(s->tty);
    if (s->curses != NULL) {
        delscreen(s->curses);
    }
    if (s->null_device != NULL) {
        fclose(s->null_device);
    }
    mem_free(s->targets);
    mem_free(s);
}

void screen_suspend(struct screen *s)
{
    finish_query(s);
    curs_set(1);
    endwin();
    tty_pause(s->tty);
}

void screen_resume(struct screen *s)
{
    tty_resume(s->tty);
    keypad(stdscr, TRUE); /* endwin() has reset the mode that terminfo describes. */
    screen_repaint(s);
}

void screen_set_theme(struct screen *s, enum theme_id theme)
{
    theme = theme == THEME_AUTO && s->background.is_light ? THEME_AUTO_LIGHT : theme;
    if (theme != s->theme && s->palette != THEME_MONO) {
        s->theme = theme;
        load_theme(s);
        screen_repaint(s);
    }
}

void screen_set_mouse(struct screen *s, bool on)
{
    const mmask_t events = BUTTON1_PRESSED | BUTTON1_RELEASED | BUTTON4_PRESSED | BUTTON5_PRESSED;
    if (on != s->has_mouse && s->tty != NULL) {
        s->has_mouse = on;
        mousemask(on ? events : 0, NULL);
    }
}

int screen_fd(const struct screen *s)
{
    return fileno(tty_in(s->tty));
}

int screen_rows(UNUSED const struct screen *s)
{
    return getmaxy(stdscr);
}

int screen_columns(UNUSED const struct screen *s)
{
    return getmaxx(stdscr);
}

/* Returns SCREEN_KEY after passing one byte to the decoder. Reading more could take the keys that
 * are meant for an editor. */
static enum screen_input read_byte(struct screen *s)
{
    struct pollfd input = {.fd = screen_fd(s), .events = POLLIN};
    uint8_t byte = 0;
    if (poll(&input, 1, 0) <= 0) {
        return SCREEN_EMPTY;
    }
    ssize_t got = read(input.fd, &byte, 1);
    if (got <= 0) {
        return got < 0 && (errno == EAGAIN || errno == EINTR) ? SCREEN_EMPTY : SCREEN_GONE;
    }
    input_decoder_push(&s->input, byte, monotonic_ms());
    /* A slow connection can split the reply to the query, whose first byte is that of Esc. */
    s->input.escape_delay_ms = MAX(s->escape_delay_ms, query_remaining_ms(s));
    return SCREEN_KEY;
}

int screen_input_delay_ms(const struct screen *s)
{
    int64_t deadline_ms = input_decoder_deadline_ms(&s->input);
    return deadline_ms == INT64_MAX ? -1 : (int)MAX(deadline_ms - monotonic_ms(), 0);
}

enum screen_input screen_next_input(struct screen *s, int *key, struct mouse_event *mouse)
{
    for (;;) {
        struct input_event event = input_decoder_next(&s->input);
        enum screen_input got = event.kind == INPUT_EVENT_NONE ? read_byte(s) : SCREEN_KEY;
        if (got == SCREEN_EMPTY && screen_input_delay_ms(s) == 0) {
            event = input_decoder_expire(&s->input, monotonic_ms());
        } else if (got != SCREEN_KEY) {
            return got;
        }
        switch (event.kind) {
        case INPUT_EVENT_KEY:
            *key = event.key;
            return s->pasting ? SCREEN_PASTED : SCREEN_KEY;
        case INPUT_EVENT_MOUSE:
            if (s->has_mouse && !s->pasting) {
                *mouse = event.mouse;
                return SCREEN_MOUSE;
            }
            break;
        case INPUT_EVENT_PASTE_BEGINS:
        case INPUT_EVENT_PASTE_ENDS:
            s->pasting = event.kind == INPUT_EVENT_PASTE_BEGINS;
            break;
        case INPUT_EVENT_STATUS:
            s->query_deadline_ms = 0;
            break;
        case INPUT_EVENT_OSC:
            background_read_reply(&s->background, event.text);
            break;
        case INPUT_EVENT_NONE:
            break;
        }
    }
}

void screen_resized(struct screen *s)
{
    int rows = 0;
    int columns = 0;
    if (s->tty != NULL && tty_size(s->tty, &rows, &columns)) {
        resizeterm(rows, columns);
        /* Curses writes to a pipe, so it has set the scrolling region for terminfo's 24 rows. Rows
         * that it inserts would leave stale text below that region. */
        if (capability_of("csr") != NULL) {
            char *region = tiparm(capability_of("csr"), 0, rows - 1);
            tty_put(s->tty,
                    TEXT_FORMAT("%.*s", (int)strcspn(region, "$"), region)); /* No padding. */
        }
        /* The window may have shrunk and grown again, losing content, so repaint it all. */
        clearok(curscr, TRUE);
    }
}

bool screen_has_pending_output(const struct screen *s)
{
    return s->tty != NULL && tty_has_pending_output(s->tty);
}

static attr_t attributes_of(const struct screen *s, enum style style)
{
    struct theme_style look = theme_get_style(s->theme, s->palette, style);
    attr_t a = A_NORMAL;
    a |= look.attributes & THEME_BOLD ? A_BOLD : A_NORMAL;
    a |= look.attributes & THEME_REVERSE ? A_REVERSE : A_NORMAL;
    a |= look.attributes & THEME_DIM ? A_DIM : A_NORMAL;
    a |= look.attributes & THEME_UNDERLINE ? A_UNDERLINE : A_NORMAL;
    return a;
}

static short pair_of(const struct screen *s, enum style style)
{
    return s->palette != THEME_MONO ? (short)(style + 1) : (short)0;
}

void screen_begin(struct screen *s)
{
    werase(stdscr);
    s->target_count = 0;
    s->cursor_row = -1;
}

/* Restyles each occurrence of the one-cell `symbol` in text that was drawn at `column`. */
static void restyle_symbol(struct screen *s, int row, int column, const char *text,
                           const char *symbol, enum style style)
{
    for (const char *at = NULL; (at = strstr(text, symbol)) != NULL; text = at + strlen(symbol)) {
        column += text_cells(TEXT_FORMAT("%.*s", (int)(at - text), text));
        screen_restyle(s, row, column++, 1, style);
    }
}

int screen_put(struct screen *s, int row, int column, enum style style, const char *text)
{
    int columns = getmaxx(stdscr);
    if (row < 0 || row >= getmaxy(stdscr) || column < 0 || column >= columns) {
        return column;
    }
    char fitted[TEXT_MAX];
    int cells = text_cells(text);
    if (cells > columns - column) {
        text = text_fit(text, columns - column, TEXT_LEFT, fitted);
        cells = columns - column;
    }
    wattr_set(stdscr, attributes_of(s, style), pair_of(s, style), NULL);
    mvwaddnstr(stdscr, row, column, text, -1);
    wattr_set(stdscr, A_NORMAL, 0, NULL);
    if (style == STYLE_NORMAL) {
        restyle_symbol(s, row, column, text, METER_FILLED, STYLE_METER);
        restyle_symbol(s, row, column, text, METER_EMPTY, STYLE_BORDER);
    }
    return column + cells;
}

void screen_restyle(struct screen *s, int row, int column, int cells, enum style style)
{
    mvwchgat(stdscr, row, column, cells, attributes_of(s, style), pair_of(s, style), NULL);
}

void screen_cursor(struct screen *s, int row, int column)
{
    s->cursor_row = row;
    s->cursor_column = column;
}

void screen_end(struct screen *s)
{
    if (s->cursor_row >= 0) {
        wmove(stdscr, s->cursor_row, s->cursor_column);
    }
    curs_set(s->cursor_row >= 0 ? 1 : 0);
    wnoutrefresh(stdscr);
    doupdate();
    if (s->tty != NULL) {
        tty_send(s->tty);
    }
}

void screen_add_target(struct screen *s, struct area area, enum target_kind kind, size_t index)
{
    *MEM_PUSH(s->targets, s->target_count, s->target_capacity) =
        (struct click_target){area, kind, index};
}

enum target_kind screen_find_target(const struct screen *s, int row, int column, size_t *index)
{
    for (size_t i = s->target_count; i-- > 0;) {
        const struct area *a = &s->targets[i].area;
        if (row >= a->row && row < a->row + a->rows && column >= a->column &&
            column < a->column + a->columns) {
            *index = s->targets[i].index;
            return s->targets[i].kind;
        }
    }
    return TARGET_NONE;
}

void screen_bell(UNUSED struct screen *s)
{
    beep();
}

void screen_title(struct screen *s, const char *text)
{
    char title[TEXT_MAX + 8];
    if (s->tty != NULL && tty_has_xterm_extensions()) {
        snprintf(title, sizeof title, "\033]2;%s\033\\", text);
        tty_put(s->tty, title);
    }
}

bool screen_copy(struct screen *s, const char *text)
{
    LOCAL_BYTES(sequence);
    if (s->tty == NULL || !tty_has_xterm_extensions()) {
        return s->tty == NULL;
    }
    bytes_printf(&sequence, "\033]52;c;");
    base64_append(&sequence, text, strlen(text));
    /* End the escape sequence. The length 3 includes the NUL that tty_put() needs. */
    bytes_append(&sequence, "\033\\", 3);
    tty_put(s->tty, (const char *)sequence.data);
    return true;
}

void screen_repaint(struct screen *s)
{
    ASSERT(s->curses != NULL);
    clearok(curscr, TRUE);
}
