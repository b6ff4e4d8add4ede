#include "console/cluster/config/jaas.h"

#include <stdbool.h>
#include <string.h>

#include "common/base/mem.h"
#include "console/cluster/config/password_source.h"

enum { TOKEN_BYTES = 1024 };

void jaas_free(struct jaas *j)
{
    mem_free(j->user);
    password_free(j->password);
    *j = (struct jaas){.user = NULL};
}

static bool is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* Reads a quoted token, or one ended by whitespace, '=' or ';'. Returns the position after it, or
 * NULL if the token is too long or its quote is not closed. */
static const char *read_token(const char *at, char out[TOKEN_BYTES])
{
    size_t size = 0;
    char quote = *at == '"' || *at == '\'' ? *at++ : '\0';
    while (*at != '\0' &&
           (quote != '\0' ? *at != quote : !is_space(*at) && *at != '=' && *at != ';')) {
        at += quote != '\0' && *at == '\\' && at[1] != '\0';
        if (size == TOKEN_BYTES - 1) {
            return NULL;
        }
        out[size++] = *at++;
    }
    out[size] = '\0';
    if (quote != '\0' && *at++ != quote) {
        return NULL;
    }
    return at;
}

static const char *skip_spaces(const char *at)
{
    while (is_space(*at)) {
        at++;
    }
    return at;
}

static enum err syntax_error(struct err_text *text, const char *what)
{
    err_set(text,
            "sasl.jaas.config: %s; expected MODULE required username=\"NAME\" password=\"...\";",
            what);
    return ERR_INVALID;
}

/* Unknown options are ignored, as in Java's login modules. */
static enum err set_option(struct jaas *j, const char *name, const char *value,
                           struct err_text *text)
{
    if (strcmp(name, "tokenauth") == 0 && strcmp(value, "true") == 0) {
        err_set(text,
                "sasl.jaas.config: delegation token authentication (tokenauth) is not supported");
        return ERR_INVALID;
    }
    char **to = strcmp(name, "username") == 0   ? &j->user
                : strcmp(name, "password") == 0 ? &j->password
                                                : NULL;
    if (to != NULL) {
        password_free(*to);
        *to = mem_strdup(value);
    }
    return ERR_NONE;
}

static enum err read_options(struct jaas *j, const char *at, char value[TOKEN_BYTES],
                             struct err_text *text)
{
    char name[TOKEN_BYTES];
    for (at = skip_spaces(at); *at != ';' && *at != '\0'; at = skip_spaces(at)) {
        at = read_token(at, name);
        at = at != NULL ? skip_spaces(at) : NULL;
        if (at == NULL || *at != '=') {
            return syntax_error(text, "options must have the form NAME=\"VALUE\"");
        }
        at = read_token(skip_spaces(at + 1), value);
        if (at == NULL) {
            return syntax_error(text, "a quote is not closed or a value is too long");
        }
        enum err e = set_option(j, name, value, text);
        if (e != ERR_NONE) {
            return e;
        }
    }
    return j->user == NULL ? syntax_error(text, "username is missing") : ERR_NONE;
}

enum err jaas_read(const char *config, struct jaas *out, struct err_text *text)
{
    char value[TOKEN_BYTES];
    const char *at = read_token(skip_spaces(config), value);
    const char *module = at != NULL ? strrchr(value, '.') : NULL;
    *out = (struct jaas){.user = NULL};
    if (module == NULL ||
        (strcmp(module, ".PlainLoginModule") != 0 && strcmp(module, ".ScramLoginModule") != 0)) {
        return syntax_error(text, "the login module must be PlainLoginModule or ScramLoginModule");
    }
    at = read_token(skip_spaces(at), value);
    if (at == NULL || strcmp(value, "required") != 0) {
        return syntax_error(text, "'required' is missing after the login module");
    }
    enum err e = read_options(out, at, value, text);
    explicit_bzero(value, sizeof value);
    if (e != ERR_NONE) {
        jaas_free(out);
    }
    return e;
}
