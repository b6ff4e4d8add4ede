#include "console/client/config/password_source.h"

#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#include "common/base/utf8.h"
#include "common/sasl/secret_text.h"
#include "common/secrets/read_file.h"

#define STANDARD_INPUT "standard input"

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
    RETURN_IF_ERROR(file_read_text(path, TEXT_FILE_SECRET, out, text));
    char *rest = *out + strcspn(*out, "\r\n");
    bool is_misplaced = rest == *out && rest[strspn(rest, "\r\n")] != '\0';
    explicit_bzero(rest, strlen(rest));
    if (is_misplaced) {
        RELEASE_AND_NULL(password_free, *out);
        return ERR_FAIL(text, ERR_INVALID,
                        "%.300s starts with a blank line: put the password on the first line",
                        path);
    }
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

/* Reads only the first line. */
static enum err from_standard_input(char **out, struct err_text *text)
{
    struct bytes line = {.data = mem_alloc(MAX_TYPED_BYTES), .capacity = MAX_TYPED_BYTES};
    char c = '\0';
    while (line.size < MAX_TYPED_BYTES - 1 && read(STDIN_FILENO, &c, 1) == 1 && c != '\r' &&
           c != '\n') {
        bytes_append(&line, &c, 1);
    }
    enum err e = text_file_accept(STANDARD_INPUT, TEXT_FILE_SECRET, &line, text);
    if (e != ERR_NONE) {
        file_wipe((char *)line.data, line.size);
        return e;
    }
    *out = (char *)line.data;
    return reject_placeholder(STANDARD_INPUT, out, text);
}

/* Refuses and frees a password that its owner would not know, such as one with the space that
 * cmd.exe writes for `echo secret > file`. */
static enum err reject_accident(const char *source, char **password, struct err_text *text)
{
    size_t size = strlen(*password);
    const char *problem = NULL;
    if (!utf8_is_plain(*password, size)) {
        problem = "is in another encoding: save it as UTF-8";
    } else if (starts_with(*password, "# ")) {
        problem = "starts with a comment: put the password on the first line. If that is the "
                  "password, type it at the prompt";
    } else if (size > 0 && (isblank((unsigned char)(*password)[0]) ||
                            isblank((unsigned char)(*password)[size - 1]))) {
        problem = "has a space or a tab before or after the password: remove it. If it belongs to "
                  "the password, type that at the prompt";
    } else {
        return ERR_NONE;
    }
    RELEASE_AND_NULL(password_free, *password);
    return ERR_FAIL(text, ERR_INVALID, "%.300s %s", source, problem);
}

enum err password_get_new(const char *file, char **out, struct err_text *text)
{
    char *again = NULL;
    if (file != NULL && strcmp(file, "-") != 0) {
        RETURN_IF_ERROR(from_file(file, out, text));
        return reject_accident(file, out, text);
    }
    if (!isatty(STDIN_FILENO)) {
        RETURN_IF_ERROR(from_standard_input(out, text));
        return reject_accident(STANDARD_INPUT, out, text);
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
