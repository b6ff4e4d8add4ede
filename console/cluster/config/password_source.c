#include "console/cluster/config/password_source.h"

#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#include "common/sasl/secret_text.h"
#include "common/secrets/read_file.h"

enum { MAX_TYPED_BYTES = 1024, CTRL_C = 3, CTRL_D = 4, CTRL_U = 21, BACKSPACE = 8, DELETE = 127 };

/* Frees *password if it is a placeholder. */
static enum err reject_placeholder(const char *source, char **password, struct err_text *text)
{
    if (!secret_text_is_placeholder(*password)) {
        return ERR_NONE;
    }
    err_set(text, "%.300s holds a ${...} placeholder instead of a password", source);
    RELEASE_AND_NULL(password_free, *password);
    return ERR_INVALID;
}

static enum err from_file(const char *path, char **out, struct err_text *text)
{
    size_t size = 0;
    RETURN_IF_ERROR(file_read(path, out, &size, text));
    size_t line = strcspn(*out, "\r\n");
    explicit_bzero(*out + line, size - line);
    return reject_placeholder(path, out, text);
}

/* Reads a line in raw mode. Ctrl-C is handled here, because SIGINT would leave terminal echo
 * off. */
static enum err read_line(int fd, char typed[MAX_TYPED_BYTES])
{
    size_t size = 0;
    for (;;) {
        char c = '\0';
        ssize_t n = read(fd, &c, 1);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0 || c == CTRL_C || (c == CTRL_D && size == 0)) {
            return ERR_CANCELLED;
        }
        if (c == '\r' || c == '\n') {
            typed[size] = '\0';
            return ERR_NONE;
        }
        if (c == BACKSPACE || c == DELETE) {
            while (size > 0 && (typed[--size] & 0xc0) == 0x80) {
                /* Erase all bytes of a UTF-8 character. */
            }
        } else if (c == CTRL_U) {
            size = 0;
        } else if (size < MAX_TYPED_BYTES - 1) {
            typed[size++] = c;
        }
    }
}

static enum err from_terminal(const char *prompt, char **out, struct err_text *text)
{
    struct termios before;
    char typed[MAX_TYPED_BYTES] = "";
    int fd = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
    if (fd < 0 || tcgetattr(fd, &before) != 0) {
        if (fd >= 0) {
            close(fd);
        }
        err_set(text, "there is no terminal on which to ask for the password");
        return ERR_NOT_FOUND;
    }
    struct termios no_echo = before;
    no_echo.c_lflag &= ~(tcflag_t)(ECHO | ICANON | ISIG);
    no_echo.c_cc[VMIN] = 1;
    no_echo.c_cc[VTIME] = 0;
    tcsetattr(fd, TCSAFLUSH, &no_echo);
    dprintf(fd, "%s: ", prompt);
    enum err e = read_line(fd, typed);
    tcsetattr(fd, TCSAFLUSH, &before);
    dprintf(fd, "\n");
    close(fd);
    if (e != ERR_NONE) {
        err_set(text, "no password was given");
    } else {
        *out = mem_strdup(typed);
    }
    explicit_bzero(typed, sizeof typed);
    return e;
}

enum err password_get(const char *file, const char *user, char **out, struct err_text *text)
{
    const char *set = getenv("BARNABAS_PASSWORD");
    if (file != NULL) {
        return from_file(file, out, text);
    }
    if (set != NULL) {
        *out = mem_strdup(set);
        return reject_placeholder("BARNABAS_PASSWORD", out, text);
    }
    char prompt[128];
    snprintf(prompt, sizeof prompt, "Password for %.100s", user);
    enum err e = from_terminal(prompt, out, text);
    if (e == ERR_NOT_FOUND) {
        err_set(text,
                "no password for user %.100s: use --password-file, set BARNABAS_PASSWORD, or add "
                "the password to sasl.jaas.config",
                user);
    }
    return e;
}

static char *from_standard_input(void)
{
    char *line = mem_zalloc(MAX_TYPED_BYTES);
    char c = '\0';
    for (size_t size = 0;
         size < MAX_TYPED_BYTES - 1 && read(STDIN_FILENO, &c, 1) == 1 && c != '\r' && c != '\n';) {
        line[size++] = c;
    }
    return line;
}

enum err password_get_new(const char *file, char **out, struct err_text *text)
{
    char *again = NULL;
    if (file != NULL && strcmp(file, "-") != 0) {
        return from_file(file, out, text);
    }
    if (!isatty(STDIN_FILENO)) {
        *out = from_standard_input();
        return reject_placeholder("standard input", out, text);
    }
    *out = NULL;
    enum err e = from_terminal("New password", out, text);
    if (e == ERR_NONE) {
        e = from_terminal("Repeat the new password", &again, text);
    }
    if (e == ERR_NONE && strcmp(*out, again) != 0) {
        e = ERR_FAIL(text, ERR_INVALID, "the passwords do not match");
    }
    if (e != ERR_NONE) {
        RELEASE_AND_NULL(password_free, *out);
    }
    password_free(again);
    return e;
}
