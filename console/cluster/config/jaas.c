#include "console/cluster/config/jaas.h"

#include <stdbool.h>
#include <string.h>

#include "common/base/mem.h"
#include "console/cluster/config/password_source.h"

enum { WORD_BYTES = 1024 };

void jaas_free(struct jaas *j)
{
    mem_free(j->user);
    secret_free(j->password);
    *j = (struct jaas){.user = NULL};
}

static bool blank(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* The next word, up to a blank, '=' or ';'; in quotes up to the other quote. NULL when it is too
 * long or its quote is not closed. */
static const char *word(const char *at, char out[WORD_BYTES])
{
    size_t size = 0;
    char quote = *at == '"' || *at == '\'' ? *at++ : '\0';
    while (*at != '\0' &&
           (quote != '\0' ? *at != quote : !blank(*at) && *at != '=' && *at != ';')) {
        at += quote != '\0' && *at == '\\' && at[1] != '\0';
        if (size == WORD_BYTES - 1) {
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

static const char *skip(const char *at)
{
    while (blank(*at)) {
        at++;
    }
    return at;
}

static enum err bad(struct err_text *text, const char *what)
{
    err_set(text,
            "sasl.jaas.config: %s; expected is MODULE required username=\"NAME\" "
            "password=\"...\";",
            what);
    return ERR_INVALID;
}

/* Java's login modules pass over what they do not know. */
static enum err take(struct jaas *j, const char *name, const char *value, struct err_text *text)
{
    if (strcmp(name, "tokenauth") == 0 && strcmp(value, "true") == 0) {
        err_set(text, "sasl.jaas.config: tokenauth, a login by delegation token, is not supported");
        return ERR_INVALID;
    }
    char **to = strcmp(name, "username") == 0   ? &j->user
                : strcmp(name, "password") == 0 ? &j->password
                                                : NULL;
    if (to != NULL) {
        secret_free(*to);
        *to = mem_strdup(value);
    }
    return ERR_NONE;
}

static enum err options(struct jaas *j, const char *at, char value[WORD_BYTES],
                        struct err_text *text)
{
    char name[WORD_BYTES];
    for (at = skip(at); *at != ';' && *at != '\0'; at = skip(at)) {
        at = word(at, name);
        at = at != NULL ? skip(at) : NULL;
        if (at == NULL || *at != '=') {
            return bad(text, "there is something else than NAME=\"VALUE\" in it");
        }
        at = word(skip(at + 1), value);
        if (at == NULL) {
            return bad(text, "a quote is not closed in it, or a value too long");
        }
        enum err e = take(j, name, value, text);
        if (e != ERR_NONE) {
            return e;
        }
    }
    return j->user == NULL ? bad(text, "there is no username in it") : ERR_NONE;
}

enum err jaas_read(const char *config, struct jaas *out, struct err_text *text)
{
    char value[WORD_BYTES];
    const char *at = word(skip(config), value);
    const char *module = at != NULL ? strrchr(value, '.') : NULL;
    *out = (struct jaas){.user = NULL};
    if (module == NULL ||
        (strcmp(module, ".PlainLoginModule") != 0 && strcmp(module, ".ScramLoginModule") != 0)) {
        return bad(text, "its MODULE must be Kafka's PlainLoginModule or ScramLoginModule");
    }
    at = word(skip(at), value);
    if (at == NULL || strcmp(value, "required") != 0) {
        return bad(text, "'required' is missing behind its MODULE");
    }
    enum err e = options(out, at, value, text);
    explicit_bzero(value, sizeof value);
    if (e != ERR_NONE) {
        jaas_free(out);
    }
    return e;
}
