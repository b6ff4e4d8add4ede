#include "console/term/tty.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <termios.h>
#include <unistd.h>

#include "common/base/buf.h"
#include "common/base/mem.h"

enum { RESCUE_BYTES = 256, LAST_WAIT_MS = 500 };

struct tty {
    FILE *in;
    FILE *paper;
    int out;
    struct termios saved;
    bool begun;
    struct bytes left; /* that the terminal has not taken */
};

/* Whatever ends a process that does not look, but for what the loop handles. */
static const int crash_signals[] = {SIGSEGV, SIGBUS,  SIGFPE,  SIGILL,    SIGABRT, SIGQUIT,
                                    SIGTRAP, SIGSYS,  SIGXCPU, SIGXFSZ,   SIGPIPE, SIGALRM,
                                    SIGUSR1, SIGUSR2, SIGPROF, SIGVTALRM, SIGPOLL};
enum { CRASH_SIGNALS = sizeof crash_signals / sizeof *crash_signals };

/* What a crash handler needs; it can be handed nothing. */
static struct {
    volatile sig_atomic_t armed;
    int fd;
    struct termios saved;
    struct sigaction before[CRASH_SIGNALS];
    char text[RESCUE_BYTES];
    size_t size;
} rescue;

static void on_crash(int number)
{
    if (rescue.armed) {
        rescue.armed = 0;
        ssize_t ignored = write(rescue.fd, rescue.text, rescue.size);
        (void)ignored;
        tcsetattr(rescue.fd, TCSANOW, &rescue.saved);
    }
    raise(number); /* the handler was reset on entry: the default action follows */
}

static void rescue_add(const char *text)
{
    size_t size = strlen(text);
    if (rescue.size + size <= RESCUE_BYTES) {
        memcpy(rescue.text + rescue.size, text, size);
        rescue.size += size;
    }
}

/* Those that keep a title, and a stack of them (XTWINOPS 22 and 23), begin their names so. */
bool tty_is_rich(void)
{
    static const char *const kinds[] = {"xterm",     "tmux", "screen", "rxvt",
                                        "alacritty", "foot", "wezterm"};
    const char *term = getenv("TERM");
    for (size_t i = 0; term != NULL && i < sizeof kinds / sizeof *kinds; i++) {
        if (strncmp(term, kinds[i], strlen(kinds[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* The title is kept, and pasted text comes in brackets; and back. */
#define RICH_ON  "\033[22;2t\033[?2004h"
#define RICH_OFF "\033[?2004l\033[23;2t"

static void rescue_arm(const struct tty *t, const char *off)
{
    rescue.fd = t->out;
    rescue.saved = t->saved;
    rescue.size = 0;
    rescue_add(off);
    rescue_add(tty_is_rich() ? RICH_OFF : "");
    rescue.armed = 1;
    struct sigaction action = {.sa_handler = on_crash, .sa_flags = (int)SA_RESETHAND | SA_NODEFER};
    for (int i = 0; i < CRASH_SIGNALS; i++) {
        sigaction(crash_signals[i], NULL, &rescue.before[i]);
        if (rescue.before[i].sa_handler != SIG_IGN) {
            sigaction(crash_signals[i], &action, NULL);
        }
    }
}

static void rescue_disarm(void)
{
    rescue.armed = 0;
    for (int i = 0; i < CRASH_SIGNALS; i++) {
        sigaction(crash_signals[i], &rescue.before[i], NULL);
    }
}

/* ---- life ---------------------------------------------------------------------------------------
 */

/* A file without a name; in memory where the system has such, so that a full disk does not matter.
 */
static int open_paper(void)
{
#ifdef MFD_CLOEXEC
    return memfd_create("barnabas-screen", MFD_CLOEXEC);
#else
    char path[] = "/tmp/barnabas-screen.XXXXXX";
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) {
        unlink(path);
    }
    return fd;
#endif
}

struct tty *tty_open(void)
{
    struct tty *t = mem_zalloc(sizeof *t);
    int in = open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NOCTTY);
    int paper = open_paper();
    t->out = open("/dev/tty", O_WRONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    t->in = in < 0 ? NULL : fdopen(in, "r");
    t->paper = paper < 0 ? NULL : fdopen(paper, "w");
    if (t->in == NULL || t->out < 0 || t->paper == NULL || tcgetattr(t->out, &t->saved) != 0) {
        int why = errno;
        tty_close(t);
        errno = why;
        return NULL;
    }
    return t;
}

FILE *tty_in(const struct tty *t)
{
    return t->in;
}

FILE *tty_paper(const struct tty *t)
{
    return t->paper;
}

static void take_modes(const struct tty *t)
{
    struct termios modes = t->saved;
    modes.c_lflag &= ~(tcflag_t)(ICANON | ECHO | ECHONL);
    modes.c_iflag &= ~(tcflag_t)(ICRNL | INLCR | IGNCR);
    modes.c_oflag &= ~(tcflag_t)(ONLCR | TABDLY); /* curses moves by line feeds and tabs */
    modes.c_cc[VMIN] = 1;
    modes.c_cc[VTIME] = 0;
    tcsetattr(t->out, TCSANOW, &modes);
}

void tty_begin(struct tty *t, const char *off)
{
    t->begun = true;
    rescue_arm(t, off);
    tty_go_on(t);
}

void tty_go_on(struct tty *t)
{
    take_modes(t);
    tty_put(t, tty_is_rich() ? RICH_ON : "");
}

void tty_pause(struct tty *t)
{
    tty_put(t, tty_is_rich() ? RICH_OFF : "");
    struct pollfd room = {.fd = t->out, .events = POLLOUT};
    while (tty_is_behind(t) && poll(&room, 1, LAST_WAIT_MS) > 0 && (room.revents & POLLOUT) != 0) {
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
        rescue_disarm();
    }
    if (t->in != NULL) {
        fclose(t->in);
    }
    if (t->paper != NULL) {
        fclose(t->paper);
    }
    if (t->out >= 0) {
        close(t->out);
    }
    bytes_free(&t->left);
    mem_free(t);
}

/* ---- bytes --------------------------------------------------------------------------------------
 */

bool tty_is_behind(struct tty *t)
{
    while (t->left.size > 0) {
        ssize_t taken = write(t->out, t->left.data, t->left.size);
        if (taken < 0 && errno == EINTR) {
            continue;
        }
        if (taken < 0 && errno != EAGAIN) {
            t->left.size = 0; /* it is gone, as whoever reads its keys hears */
        }
        if (taken <= 0) {
            break;
        }
        t->left.size -= (size_t)taken;
        memmove(t->left.data, t->left.data + taken, t->left.size);
    }
    return t->left.size > 0;
}

void tty_send(struct tty *t)
{
    int paper = fileno(t->paper);
    off_t size = lseek(paper, 0, SEEK_CUR);
    if (size > 0) {
        size_t before = t->left.size;
        uint8_t *to = bytes_extend(&t->left, (size_t)size);
        ssize_t got = pread(paper, to, (size_t)size, 0);
        t->left.size = before + (got > 0 ? (size_t)got : 0);
        lseek(paper, 0, SEEK_SET);
    }
    tty_is_behind(t);
}

void tty_put(struct tty *t, const char *text)
{
    tty_send(t);
    bytes_append(&t->left, text, strlen(text));
    tty_is_behind(t);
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
