#include "console/model/connector_secrets.h"

#include "console/model/json_strings.h"
#include "console/model/text_format.h"

/* With more than MAX_SCRUBBED_SECRETS, a connector's messages are masked as a whole. */
enum { MAX_SCRUBBED_SECRETS = 256, SECRET_NAME_BYTES = 64, MAX_PLUGIN_CLASSES = 1000 };

/* Tests the end of a name, without regard to case and punctuation. */
static bool names_secret(const char *name, size_t size)
{
    static const char *const words[] = {
        "passw",      "passphrase", "pwd",       "secret",     "token",         "credential",
        "jaas",       "userinfo",   "apikey",    "privatekey", "authorization", "accesskey",
        "accountkey", "storekey",   "sharedkey", "keyfile",    "encryptionkey", "signature"};
    /* These describe a secret, as in "token.endpoint.url", or are a position in a source. */
    static const char *const endings[] = {
        "url",  "class",   "provider",  "source",      "path",      "location",
        "type", "enabled", "exception", "resumetoken", "pagetoken", "continuationtoken"};
    char plain[SECRET_NAME_BYTES + 1] = "";
    for (size_t i = size - MIN(size, SECRET_NAME_BYTES), n = 0; i < size; i++) {
        if (isalnum((unsigned char)name[i])) {
            plain[n++] = (char)tolower((unsigned char)name[i]);
        }
    }
    return ends_with(plain, "pass") || str_equal(plain, "sig") ||
           (strlen(plain) >= strlen("pwd") &&
            ARRAY_ANY(word, words, ARRAY_LENGTH(words), strstr(plain, *word) != NULL) &&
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
    const char *c = text, *end = NULL; /* The scan for '@' resumes at `c`, so it stays linear. */
    for (const char *at = text; (at = strpbrk(at, "=:$")) != NULL; at++) {
        const char *secret = NULL;
        bool is_oracle = starts_with(at, ":thin:"); /* As in jdbc:oracle:thin:USER/SECRET@HOST. */
        if (*at == '$') {
            at += MAX(placeholders_size(at), 1) - 1;
        } else if (is_oracle || starts_with(at, "://")) {
            const char *user = at + (is_oracle ? 6 : 3);
            user += placeholders_size(user);
            const char *colon = user + strcspn(user, ":/@;? \n");
            end = end != NULL && end >= colon ? end : NULL;
            for (c = MAX(c, colon); c - colon < 512 && (unsigned char)*c > ' '; c++) {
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

static enum connector_secrecy classify_in_plugin(json_t *types, const char *plugin,
                                                 const char *name)
{
    char class_name[TEXT_MAX];
    /* Kafka trims the name of a class. */
    if (plugin == NULL || sscanf(plugin, "%500s", class_name) != 1) {
        return CONNECTOR_UNTYPED;
    }
    const json_t *passwords = json_object_get(types, class_name);
    if (passwords == NULL && json_object_size(types) < MAX_PLUGIN_CLASSES) {
        json_object_set(types, class_name, json_null());
    }
    return !json_is_object(passwords)                 ? CONNECTOR_UNTYPED
           : json_object_get(passwords, name) != NULL ? CONNECTOR_PASSWORD
                                                      : CONNECTOR_PLAIN;
}

/* A setting belongs to the connector, and may also belong to a converter or a transformation. */
static enum connector_secrecy classify_in_config(json_t *types, const json_t *config,
                                                 const char *key)
{
    static const char *const standard[] = {"name",         "connector.class", "tasks.max", "topics",
                                           "topics.regex", "transforms",      "predicates"};
    const char *value = JSON_TEXT(config, key);
    bool is_step = starts_with(key, "transforms.") || starts_with(key, "predicates.");
    bool is_nested = is_step || starts_with(key, "key.converter.") ||
                     starts_with(key, "value.converter.") || starts_with(key, "header.converter.");
    if (value == NULL || str_equal(value, "true") || str_equal(value, "false") ||
        ends_with(key, is_step ? ".type" : ".converter") ||
        ARRAY_ANY(name, standard, ARRAY_LENGTH(standard), str_equal(*name, key))) {
        return CONNECTOR_PLAIN;
    }
    enum connector_secrecy result =
        classify_in_plugin(types, JSON_TEXT(config, "connector.class"), key);
    bool has_plugin = !is_nested;
    for (const char *dot = key; (dot = strchr(dot, '.')) != NULL && dot - key < TEXT_MAX; dot++) {
        const char *selector = TEXT_FORMAT("%.*s%s", (int)(dot - key), key, is_step ? ".type" : "");
        const char *plugin = JSON_TEXT(config, selector);
        /* An alias may have dots, but transforms.a.target.type=unix selects no plug-in. */
        if (plugin != NULL && (is_step ? !has_plugin || strchr(plugin, '.') != NULL
                                       : ends_with(selector, ".converter"))) {
            result = MAX(result, classify_in_plugin(types, plugin, dot + 1));
            has_plugin = true;
        }
    }
    return has_plugin ? result : MAX(result, CONNECTOR_UNTYPED);
}

enum connector_secrecy connector_secret_classify(const struct connector_secrets *s, const char *key)
{
    enum connector_secrecy result = CONNECTOR_PLAIN;
    FOR_EACH(config, s->configs, ARRAY_LENGTH(s->configs)) {
        result = MAX(result, classify_in_config(s->types, *config, key));
    }
    return json_object_get(json_object_get(s->types, ""), key) != NULL ? CONNECTOR_PASSWORD
                                                                       : result;
}

bool connector_secret_lacks_types(const struct connector_secrets *s)
{
    bool lacks = false;
    FOR_EACH(config, s->configs, ARRAY_LENGTH(s->configs)) {
        JSON_FOR_EACH_KEY(key, *config) {
            lacks |= classify_in_config(s->types, *config, key) == CONNECTOR_UNTYPED;
        }
    }
    return lacks;
}

static bool is_wholly_secret(const char *key, const char *value, const struct connector_secrets *s)
{
    /* A JAAS config with placeholders has its options masked one by one. */
    return ((s != NULL && connector_secret_classify(s, key) != CONNECTOR_PLAIN) ||
            names_secret(key, strlen(key))) &&
           value[placeholders_size(value)] != '\0' &&
           !(ends_with(key, "jaas.config") && strstr(value, "${") != NULL);
}

const char *connector_secret_mask(struct arena *arena, const char *key, const char *value,
                                  const struct connector_secrets *s)
{
    return value != NULL && is_wholly_secret(key, value, s)
               ? arena_strdup(arena, CONNECTOR_SECRET_MASK)
               : connector_secret_scrub(arena, value, &(struct connector_secrets){0});
}

/* Zeroes the bytes of `copy` at which `text` has the secret, which a plug-in receives trimmed. */
static void erase_occurrences(const char *text, char *copy, const char *secret, size_t size)
{
    while (size > 0 && isspace((unsigned char)secret[size - 1])) {
        size--;
    }
    AUTO_FREE char *padded = str_from_bytes(secret, size);
    secret = padded + strspn(padded, " \t\r\n");
    size = strlen(secret);
    for (const char *at = text; size > 0 && (at = strstr(at, secret)) != NULL; at += size) {
        /* A secret that is shorter than the mask also occurs inside ordinary words. */
        if (size >= strlen(CONNECTOR_SECRET_MASK) ||
            ((at == text || !isalnum((unsigned char)at[-1])) &&
             !isalnum((unsigned char)at[size]))) {
            memset(copy + (at - text), 0, size);
        }
    }
}

const char *connector_secret_scrub(struct arena *arena, const char *text,
                                   const struct connector_secrets *s)
{
    LOCAL_BYTES(out);
    size_t size = 0;
    int left = MAX_SCRUBBED_SECRETS;
    if (text == NULL) {
        return NULL;
    }
    /* Every search reads the original, because secrets can overlap. */
    AUTO_FREE char *copy = mem_strdup(text);
    FOR_EACH(config, s->configs, ARRAY_LENGTH(s->configs)) {
        JSON_FOR_EACH_KEY(key, *config) {
            const char *value = JSON_TEXT(*config, key);
            if (value != NULL && is_wholly_secret(key, value, s) && left-- > 0) {
                erase_occurrences(text, copy, value, strlen(value));
            }
            for (; value != NULL && (value = embedded_secret(value, &size)) != NULL && left-- > 0;
                 value += size) {
                erase_occurrences(text, copy, value, size);
            }
        }
    }
    for (const char *at = text; (at = embedded_secret(at, &size)) != NULL && left-- > 0;
         at += size) {
        memset(copy + (at - text), 0, size);
    }
    if (left < 0 || str_equal(copy, text)) {
        return left < 0 ? CONNECTOR_SECRET_MASK : text;
    }
    for (size_t i = 0; text[i] != '\0'; i += MAX(strlen(copy + i), 1)) {
        bool starts_secret = copy[i] == '\0' && (i == 0 || copy[i - 1] != '\0');
        bytes_printf(&out, "%s", starts_secret ? CONNECTOR_SECRET_MASK : copy + i);
    }
    return arena_printf(arena, "%.*s", (int)out.size, (const char *)out.data);
}
