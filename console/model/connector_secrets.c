#include "console/model/connector_secrets.h"

/* If a config has more secrets than this, its messages are masked as a whole. */
enum { MAX_SCRUBBED_SECRETS = 64, SECRET_NAME_BYTES = 64 };

/* Tests the end of a name, without regard to case and punctuation. */
static bool names_secret(const char *name, size_t size)
{
    static const char *const words[] = {
        "passw",      "passphrase", "pwd",       "secret",     "token",         "credential",
        "jaas",       "userinfo",   "apikey",    "privatekey", "authorization", "accesskey",
        "accountkey", "storekey",   "sharedkey", "keyfile",    "encryptionkey", "signature"};
    /* These describe a secret, as in "token.endpoint.url". */
    static const char *const endings[] = {"url",      "class", "provider", "source",   "path",
                                          "location", "type",  "enabled",  "exception"};
    char plain[SECRET_NAME_BYTES + 1] = "";
    for (size_t i = size - MIN(size, SECRET_NAME_BYTES), n = 0; i < size; i++) {
        if (isalnum((unsigned char)name[i])) {
            plain[n++] = (char)tolower((unsigned char)name[i]);
        }
    }
    return ends_with(plain, "pass") || str_equal(plain, "sig") ||
           (ARRAY_ANY(word, words, ARRAY_LENGTH(words), strstr(plain, *word) != NULL) &&
            !ARRAY_ANY(end, endings, ARRAY_LENGTH(endings), ends_with(plain, *end)));
}

/* Returns the size of the placeholders at the start of `text`, with any colons between them. */
static size_t placeholders_size(const char *text)
{
    const char *at = text;
    while (starts_with(at, "${")) {
        size_t size = 2 + strcspn(at + 2, "{}");
        if (at[size] != '}' || memchr(at, ':', size) == NULL) {
            break;
        }
        at += size + 1 + starts_with(at + size, "}:$");
    }
    return (size_t)(at - text);
}

/* Returns the value after the '=' or ':' at `at`, if the name before it is that of a secret. */
static const char *assigned_secret(const char *text, const char *at, size_t *size)
{
    const char *name = at;
    while (name > text && strchr("\"' ", name[-1]) != NULL) {
        name--;
    }
    while (name > text && (isalnum((unsigned char)name[-1]) || strchr("._-", name[-1]) != NULL)) {
        name--;
    }
    const char *value = at + 1 + strspn(at + 1, " ");
    /* A colon and a number are a port or a line number. */
    size_t digits = strspn(at + 1, "0123456789");
    bool is_port =
        *at == ':' && digits > 0 && digits <= 5 && strchr("/,;?) ", at[1 + digits]) != NULL;
    if (is_port || !names_secret(name, (size_t)(at - name))) {
        return NULL;
    }
    const char *quote = *value == '"' ? "\"" : *value == '\'' ? "'" : *value == '{' ? "}" : NULL;
    const char *ends = quote != NULL ? quote : *at == ':' ? ",\n" : "&; \n";
    value += quote != NULL;
    for (*size = 0; strchr(ends, value[*size]) == NULL;) {
        *size += value[*size] == '\\' && value[*size + 1] != '\0' ? 2 : 1;
    }
    return value;
}

/* Returns the first secret inside `text` and sets its size, or returns NULL. */
static const char *embedded_secret(const char *text, size_t *size)
{
    for (const char *at = text; (at = strpbrk(at, "=:$")) != NULL; at++) {
        const char *secret = NULL;
        bool is_oracle = starts_with(at, ":thin:"); /* As in jdbc:oracle:thin:USER/SECRET@HOST. */
        if (*at == '$') {
            at += MAX(placeholders_size(at), 1) - 1;
        } else if (is_oracle || starts_with(at, "://")) {
            const char *user = at + (is_oracle ? 6 : 3);
            user += placeholders_size(user);
            const char *colon = user + strcspn(user, ":/@;? \n");
            const char *end = NULL;
            for (const char *c = colon; c - colon < 512 && strchr(" \n", *c) == NULL; c++) {
                end = *c == '@' ? c : end;
            }
            /* Without a password, the user name is often a token. */
            secret = end == NULL                         ? NULL
                     : *colon == (is_oracle ? '/' : ':') ? colon + 1
                     : *colon == '@'                     ? user
                                                         : NULL;
            /* In "//host:1433;user=a@b;password=c@d", the '@' belongs to a parameter. */
            const char *equals =
                secret == NULL ? NULL : memchr(secret, '=', (size_t)(end - secret));
            if (equals != NULL && strchr("/;?,", secret[strspn(secret, "0123456789")]) != NULL) {
                secret = NULL;
            }
            *size = secret == NULL ? 0 : (size_t)(end - secret);
            if (secret != NULL && equals != NULL && memchr(secret, '@', *size) != NULL) {
                *size = strcspn(secret, " \n"); /* It is unclear where the password ends. */
            }
        } else {
            secret = assigned_secret(text, at, size);
        }
        if (secret != NULL && *size > placeholders_size(secret)) {
            return secret;
        }
    }
    return NULL;
}

static bool is_wholly_secret(const char *key, const char *value, bool is_password)
{
    /* A JAAS config with placeholders has its options masked one by one. */
    return (is_password || names_secret(key, strlen(key))) &&
           value[placeholders_size(value)] != '\0' &&
           !(ends_with(key, "jaas.config") && strstr(value, "${") != NULL);
}

const char *connector_secret_mask(struct arena *arena, const char *key, const char *value,
                                  bool is_password)
{
    LOCAL_BYTES(out);
    size_t size = 0;
    if (value == NULL || is_wholly_secret(key, value, is_password)) {
        return value == NULL ? NULL : arena_strdup(arena, CONNECTOR_SECRET_MASK);
    }
    for (const char *at; (at = embedded_secret(value, &size)) != NULL; value = at + size) {
        bytes_printf(&out, "%.*s" CONNECTOR_SECRET_MASK, (int)(at - value), value);
    }
    return out.size == 0 ? value : arena_printf(arena, "%s%s", (const char *)out.data, value);
}

static const char *mask_occurrences(struct arena *arena, const char *text, const char *secret,
                                    size_t size)
{
    LOCAL_BYTES(out);
    AUTO_FREE char *wanted = str_from_bytes(secret, size);
    const char *rest = text;
    if (strstr(CONNECTOR_SECRET_MASK, wanted) != NULL) {
        return text; /* Masking the mask would lengthen the text for every setting. */
    }
    for (const char *at = text; (at = strstr(at, wanted)) != NULL; at += size) {
        /* A secret that is shorter than the mask also occurs inside ordinary words. */
        if (size >= strlen(CONNECTOR_SECRET_MASK) ||
            ((at == text || !isalnum((unsigned char)at[-1])) &&
             !isalnum((unsigned char)at[size]))) {
            bytes_printf(&out, "%.*s" CONNECTOR_SECRET_MASK, (int)(at - rest), rest);
            rest = at + size;
        }
    }
    return out.size == 0 ? text : arena_printf(arena, "%s%s", (const char *)out.data, rest);
}

const char *connector_secret_scrub(struct arena *arena, const char *text, json_t *config,
                                   const json_t *passwords)
{
    const char *key = NULL;
    json_t *setting = NULL;
    size_t size = 0;
    int left = text == NULL ? 0 : MAX_SCRUBBED_SECRETS;
    json_object_foreach(config, key, setting)
    {
        const char *value = json_is_string(setting) ? json_string_value(setting) : "";
        if (is_wholly_secret(key, value, json_object_get(passwords, key) != NULL) && left-- > 0) {
            text = mask_occurrences(arena, text, value, strlen(value));
        }
        for (; (value = embedded_secret(value, &size)) != NULL && left-- > 0; value += size) {
            text = mask_occurrences(arena, text, value, size);
        }
    }
    return connector_secret_mask(arena, "", text, left < 0);
}
