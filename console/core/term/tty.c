#include "console/core/term/tty.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "common/base/platform.h"
#include "common/base/prelude.h"

enum { RESET_SEQUENCE_BYTES = 256, DRAIN_TIMEOUT_MS = 500 };

struct tty {
    FILE *in;
    FILE *buffer;
    int out;
    struct termios saved;
    bool begun;
    struct bytes pending; /* Output that the terminal has not accepted yet. */
};

/* Signals that terminate the process by default and that the event loop does not handle. */
static const int crash_signals[] = {SIGSEGV, SIGBUS,  SIGFPE,  SIGILL,    SIGABRT, SIGQUIT,
                                    SIGTRAP, SIGSYS,  SIGXCPU, SIGXFSZ,   SIGPIPE, SIGALRM,
                                    SIGUSR1, SIGUSR2, SIGPROF, SIGVTALRM,
#ifdef SIGPOLL
                                    SIGPOLL
#endif
};
enum { CRASH_SIGNALS = sizeof crash_signals / sizeof *crash_signals };

/* State for the crash handler. It is global because signal handlers have no context argument. */
static struct {
    volatile sig_atomic_t armed;
    int fd;
    struct termios saved;
    struct sigaction before[CRASH_SIGNALS];
    char text[RESET_SEQUENCE_BYTES];
    size_t size;
} crash_state;

static void on_crash(int number, siginfo_t *info, void *context)
{
    if (crash_state.armed) {
        crash_state.armed = 0;
        ssize_t ignored = write(crash_state.fd, crash_state.text, crash_state.size);
        (void)ignored;
        tcsetattr(crash_state.fd, TCSANOW, &crash_state.saved);
    }
    /* The earlier handler is that of common/base/crash.h or of a sanitizer. */
    for (int i = 0; i < CRASH_SIGNALS; i++) {
        const struct sigaction *before = &crash_state.before[i];
        if (crash_signals[i] == number && (before->sa_flags & SA_SIGINFO)) {
            before->sa_sigaction(number, info, context);
        }
    }
    /* Raise the signal again to terminate; SA_RESETHAND has restored its default action. */
    raise(number);
}

static void append_reset_sequence(const char *text)
{
    size_t size = strlen(text);
    if (crash_state.size + size <= RESET_SEQUENCE_BYTES) {
        memcpy(crash_state.text + crash_state.size, text, size);
        crash_state.size += size;
    }
}

/* Returns true if $TERM names an xterm-like terminal, which can save and restore the window
 * title. */
bool tty_has_xterm_extensions(void)
{
    static const char *const kinds[] = {"xterm",     "tmux", "screen", "rxvt",
                                        "alacritty", "foot", "wezterm"};
    const char *term = getenv("TERM");
    return term != NULL && ARRAY_ANY(kind, kinds, ARRAY_LENGTH(kinds), starts_with(term, *kind));
}

/* ON saves the window title and enables bracketed paste. OFF reverses both. */
#define EXTENSIONS_ON  "\033[22;2t\033[?2004h"
#define EXTENSIONS_OFF "\033[?2004l\033[23;2t"

static void install_crash_handler(const struct tty *t, const char *off)
{
    crash_state.fd = t->out;
    crash_state.saved = t->saved;
    crash_state.size = 0;
    append_reset_sequence(off);
    append_reset_sequence(tty_has_xterm_extensions() ? EXTENSIONS_OFF : "");
    crash_state.armed = 1;
    struct sigaction action = {.sa_sigaction = on_crash,
                               .sa_flags =
                                   (int)SA_RESETHAND | SA_NODEFER | SA_SIGINFO | SA_ONSTACK};
    for (int i = 0; i < CRASH_SIGNALS; i++) {
        sigaction(crash_signals[i], NULL, &crash_state.before[i]);
        if (crash_state.before[i].sa_handler != SIG_IGN) {
            sigaction(crash_signals[i], &action, NULL);
        }
    }
}

static void remove_crash_handler(void)
{
    crash_state.armed = 0;
    for (int i = 0; i < CRASH_SIGNALS; i++) {
        sigaction(crash_signals[i], &crash_state.before[i], NULL);
    }
}

struct tty *tty_open(void)
{
    struct tty *t = mem_zalloc(sizeof *t);
    int in = open(platform_terminal_path(), O_RDONLY | O_CLOEXEC | O_NOCTTY);
    int buffer_fd = platform_anonymous_file();
    t->out = open(platform_terminal_path(), O_WRONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    t->in = in < 0 ? NULL : fdopen(in, "r");
    t->buffer = buffer_fd < 0 ? NULL : fdopen(buffer_fd, "w");
    if (t->in == NULL || t->out < 0 || t->buffer == NULL || tcgetattr(t->out, &t->saved) != 0) {
        int saved_errno = errno;
        tty_close(t);
        errno = saved_errno;
        return NULL;
    }
    return t;
}

FILE *tty_in(const struct tty *t)
{
    return t->in;
}

FILE *tty_output_buffer(const struct tty *t)
{
    return t->buffer;
}

static void apply_modes(const struct tty *t)
{
    struct termios modes = t->saved;
    /* With IEXTEN, a BSD terminal would still act on Ctrl-O, Ctrl-V and Ctrl-Y. */
    modes.c_lflag &= ~(tcflag_t)(ICANON | ECHO | ECHONL | IEXTEN);
    modes.c_iflag &= ~(tcflag_t)(ICRNL | INLCR | IGNCR);
    /* Disable newline and tab translation, because curses uses those characters to move the
     * cursor. */
    modes.c_oflag &= ~(tcflag_t)(ONLCR | TABDLY);
    modes.c_cc[VMIN] = 1;
    modes.c_cc[VTIME] = 0;
    tcsetattr(t->out, TCSANOW, &modes);
}

void tty_begin(struct tty *t, const char *off)
{
    t->begun = true;
    install_crash_handler(t, off);
    tty_resume(t);
}

void tty_resume(struct tty *t)
{
    apply_modes(t);
    tty_put(t, tty_has_xterm_extensions() ? EXTENSIONS_ON : "");
}

void tty_pause(struct tty *t)
{
    tty_put(t, tty_has_xterm_extensions() ? EXTENSIONS_OFF : "");
    struct pollfd writable = {.fd = t->out, .events = POLLOUT};
    while (tty_has_pending_output(t) && poll(&writable, 1, DRAIN_TIMEOUT_MS) > 0 &&
           (writable.revents & POLLOUT) != 0) {
    }
    tcsetattr(t->out, TCSANOW, &t->saved);
}

void tty_close(struct tty *t)
{
    if (t == NULL) {
        return;
    }
    if (t->begun) {
        tty_pause(t);
        remove_crash_handler();
    }
    if (t->in != NULL) {
        fclose(t->in);
    }
    if (t->buffer != NULL) {
        fclose(t->buffer);
    }
    if (t->out >= 0) {
        close(t->out);
    }
    bytes_free(&t->pending);
    mem_free(t);
}

bool tty_has_pending_output(struct tty *t)
{
    while (t->pending.size > 0) {
        ssize_t written = write(t->out, t->pending.data, t->pending.size);
        if (written < 0 && errno == EINTR) {
            continue;
        }
        if (written < 0 && errno != EAGAIN) {
            /* The terminal has disconnected, so discard the output. The next key read reports the
             * error. */
            t->pending.size = 0;
        }
        if (written <= 0) {
            break;
        }
        t->pending.size -= (size_t)written;
        memmove(t->pending.data, t->pending.data + written, t->pending.size);
    }
    return t->pending.size > 0;
}

void tty_send(struct tty *t)
{
    int buffer_fd = fileno(t->buffer);
    off_t size = lseek(buffer_fd, 0, SEEK_CUR);
    if (size > 0) {
        size_t before = t->pending.size;
        uint8_t *to = bytes_extend(&t->pending, (size_t)size);
        ssize_t got = pread(buffer_fd, to, (size_t)size, 0);
        t->pending.size = before + (got > 0 ? (size_t)got : 0);
        lseek(buffer_fd, 0, SEEK_SET);
    }
    tty_has_pending_output(t);
}

void tty_put(struct tty *t, const char *text)
{
    tty_send(t);
    bytes_append(&t->pending, text, strlen(text));
    tty_has_pending_output(t);
}

bool tty_size(const struct tty *t, int *rows, int *columns)
{
    struct winsize size;
    if (ioctl(t->out, TIOCGWINSZ, &size) != 0 || size.ws_row == 0 || size.ws_col == 0) {
        return false;
    }
    *rows = size.ws_row;
    *columns = size.ws_col;
    return true;
}
