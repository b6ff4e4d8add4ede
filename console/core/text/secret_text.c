#include "console/core/text/secret_text.h"

#include "console/base/text_format.h"

/* With more than MAX_SCRUBBED_SECRETS, a text is masked as a whole. */
enum { MAX_SCRUBBED_SECRETS = 256, SECRET_NAME_BYTES = 64 };

#define LOWER_CASE "abcdefghijklmnopqrstuvwxyz"
/* The characters of a bearer token (RFC 6750), without its padding. */
#define TOKEN_CHARACTERS LOWER_CASE "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~+/"

/* Unlike a name, random text in hex or base64 often changes between digits and letter cases. */
static bool looks_random(const char *text, size_t size)
{
    size_t digit_changes = 0, case_changes = 0;
    for (size_t i = 1; i < size; i++) {
        unsigned char a = (unsigned char)text[i - 1], b = (unsigned char)text[i];
        digit_changes += (isdigit(a) && isalpha(b)) || (isalpha(a) && isdigit(b));
        case_changes += islower(a) && isupper(b);
    }
    return size >= 16 && digit_changes > 1 && digit_changes + case_changes >= MAX(4, size / 6);
}

/* Tests the end of a name, without regard to case and punctuation. For an ambiguous name, such as
 * "partition.key", the start of `value` decides. */
static bool names_secret(const char *name, size_t size, const char *value)
{
    static const char *const words[] = {
        "passw",      "passphrase", "pwd",       "secret",     "token",         "credential",
        "jaas",       "userinfo",   "apikey",    "privatekey", "authorization", "accesskey",
        "accountkey", "storekey",   "sharedkey", "keyfile",    "encryptionkey", "signature"};
    /* These describe a secret, as in "token.endpoint.url", or are a position in a source. */
    static const char *const endings[] = {
        "url",  "class",   "provider",  "source",      "path",      "location",
        "type", "enabled", "exception", "resumetoken", "pagetoken", "continuationtoken"};
    static const char *const last_words[] = {
        "pass",         "cookie",  "cookies",   "jsessionid", "saskey",     "subscriptionkey",
        "functionskey", "authkey", "masterkey", "licensekey", "signingkey", "hmackey",
        "pw",           "psk"};
    char plain[SECRET_NAME_BYTES + 1] = "";
    for (size_t i = size - MIN(size, SECRET_NAME_BYTES), n = 0; i < size; i++) {
        if (isalnum((unsigned char)name[i])) {
            plain[n++] = (char)tolower((unsigned char)name[i]);
        }
    }
    if ((ends_with(plain, "key") || ends_with(plain, "auth")) &&
        looks_random(value, strspn(value, TOKEN_CHARACTERS))) {
        return true;
    }
    return ARRAY_ANY(word, last_words, ARRAY_LENGTH(last_words), ends_with(plain, *word)) ||
           str_equal(plain, "sig") ||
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

/* These names are those of secrets only in a URL's query. "${key}" is a connector's template. */
static bool is_secret_parameter(const char *text, const char *name, const char *value)
{
    static const char *const names[] = {"key=", "code=", "auth=", "appid="};
    return name > text && strchr("?&", name[-1]) != NULL && !starts_with(value, "${") &&
           ARRAY_ANY(n, names, ARRAY_LENGTH(names), strncasecmp(name, *n, strlen(*n)) == 0);
}

/* Returns the characters that can end `value`, which follows `name` and `separator`. */
static const char *value_terminators(const char *name, char separator, const char *value)
{
    const char *quote = *value == '"' ? "\"" : *value == '\'' ? "'" : *value == '{' ? "}" : NULL;
    bool is_header = separator == ':' || strncasecmp(name, "cookie", strlen("cookie")) == 0 ||
                     strncasecmp(name, "authorization=", strlen("authorization=")) == 0;
    return quote != NULL ? quote : is_header ? ",\n" : "&; \n";
}

/* Returns the value after the '=' or ':' at `at`, if the name before it is that of a secret. */
static const char *assigned_secret(const char *text, const char *at, size_t *size)
{
    const char *name = at;
    while (name > text && strchr("\"' \t\\", name[-1]) != NULL) {
        name--;
    }
    while (name > text && (isalnum((unsigned char)name[-1]) || strchr("._-", name[-1]) != NULL)) {
        name--;
    }
    const char *value = at + 1 + strspn(at + 1, " \t");
    /* A colon and a number are a port or a line number. */
    size_t digits = strspn(at + 1, "0123456789");
    bool is_port =
        *at == ':' && digits > 0 && digits <= 5 && strchr("/,;?) ", at[1 + digits]) != NULL;
    value += starts_with(value, "\\\""); /* JSON inside a string is masked to the string's end. */
    const char *ends = value_terminators(name, *at, value);
    value += *value != '\0' && strchr("\"'{", *value) != NULL;
    if (is_port || !(names_secret(name, (size_t)(at - name), value) ||
                     is_secret_parameter(text, name, value))) {
        return NULL;
    }
    for (*size = 0; strchr(ends, value[*size]) == NULL;) {
        *size += value[*size] == '\\' && value[*size + 1] != '\0' ? 2 : 1;
    }
    return value;
}

/* As in jdbc:oracle:thin:USER/SECRET@HOST. */
static bool starts_oracle_login(const char *text)
{
    return starts_with(text, ":thin:") || starts_with(text, ":oci:");
}

/* Finds the password in a URL, or the value after a secret's name. */
static const char *embedded_secret(const char *text, size_t *size)
{
    const char *c = text, *end = NULL; /* The scan for '@' resumes at `c`, so it stays linear. */
    for (const char *at = text; (at = strpbrk(at, "=:$")) != NULL; at++) {
        const char *secret = NULL;
        bool is_oracle = starts_oracle_login(at);
        if (*at == '$') {
            at += MAX(placeholders_size(at), 1) - 1;
        } else if (is_oracle || starts_with(at, "://")) {
            const char *user = at + (is_oracle ? 2 + strcspn(at + 1, ":") : 3);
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

/* Finds the body of a private key in PEM or OpenPGP format. Its last line may have been cut off. */
static const char *find_private_key(const char *text, size_t *size)
{
    for (const char *at = text; (at = strstr(at, "-----BEGIN ")) != NULL;) {
        const char *label = at + strspn(at, "-");
        at = label + strcspn(label, "-");
        if (memmem(label, (size_t)(at - label), "PRIVATE", strlen("PRIVATE")) != NULL) {
            const char *body = at + strspn(at, "-"), *end = strstr(body, "-----END ");
            *size = end != NULL ? (size_t)(end - body) : strlen(body);
            return body;
        }
    }
    return NULL;
}

/* Finds the credentials after an HTTP authentication scheme, or a token with a known prefix. */
static const char *find_token(const char *text, size_t *size)
{
    /* The first three begin a JWT, and the fourth a PEM file in base64. */
    static const char *const prefixes[] = {"eyJhbGci", "eyJ0eXAi", "eyJraWQi",    "LS0tLS1CRUdJTi",
                                           "AIza",     "ghp_",     "github_pat_", "glpat-",
                                           "xoxb-",    "xoxp-",    "sk_live_",    "sk-proj-"};
    static const char *const schemes[] = {"Token ", "token ", "ApiKey ", "Splunk ", "basic "};
    enum { MIN_TOKEN_BYTES = 24 }; /* This excludes Kafka's ids, which can have any prefix. */
    const char *previous = "";
    for (const char *at = text; (at = strpbrk(at, TOKEN_CHARACTERS)) != NULL; at += *size) {
        *size = strspn(at, TOKEN_CHARACTERS);
        bool is_credential = previous + strspn(previous, TOKEN_CHARACTERS) + 1 == at &&
                             (strncasecmp(previous, "Bearer ", strlen("Bearer ")) == 0 ||
                              starts_with(previous, "Basic "));
        /* "Bearer token has expired." has no secret. */
        bool is_prose =
            1 + strspn(at + 1, LOWER_CASE ".") == *size && (previous != text || at[*size] != '\0');
        if ((is_credential && !is_prose) ||
            (*size >= MIN_TOKEN_BYTES &&
             (ARRAY_ANY(p, prefixes, ARRAY_LENGTH(prefixes), starts_with(at, *p)) ||
              (ARRAY_ANY(s, schemes, ARRAY_LENGTH(schemes), starts_with(previous, *s)) &&
               looks_random(at, *size))))) {
            *size += strspn(at + *size, "=");
            return at;
        }
        previous = at;
    }
    return NULL;
}

/* Finds the rest of an HTTP URL's path, after a webhook's host or segment or from a random one. */
static const char *find_secret_path(const char *text, size_t *size)
{
    static const char *const hooks[] = {"hook.", "hooks.", "hook/", "hooks/"};
    for (const char *at = text; (at = strstr(at, "http")) != NULL;) {
        at += strspn(at, LOWER_CASE);
        if (!starts_with(at, "://")) {
            continue;
        }
        at += strlen("://");
        const char *end = at + strcspn(at, "?#$,\"' \t\r\n");
        for (const char *next; (next = memchr(at, '/', (size_t)(end - at))) != NULL; at = next) {
            size_t segment_size = strcspn(++next, "/?#$,\"' \t\r\n");
            /* A UUID names an object, such as a tenant. A placeholder stands for the secret. */
            bool is_uuid = segment_size == 36 && next[8] == '-';
            bool is_hook =
                *end != '$' && ARRAY_ANY(h, hooks, ARRAY_LENGTH(hooks),
                                         memmem(at, (size_t)(next - at), *h, strlen(*h)) != NULL);
            if (is_hook || (!is_uuid && looks_random(next, segment_size))) {
                *size = (size_t)(end - next);
                return next;
            }
        }
        at = end;
    }
    return NULL;
}

/* Each returns the first secret of its kind inside `text` and sets its size, or returns NULL. Each
 * takes linear time, because a trace can quote a record. */
static const char *(*const finders[])(const char *text, size_t *size) = {
    embedded_secret, find_private_key, find_token, find_secret_path};

bool secret_text_is_whole(const char *key, const char *value, bool has_secret_type)
{
    bool is_webhook = strcasestr(key, "webhook") != NULL && strstr(value, "://") != NULL &&
                      strstr(value, "${") == NULL;
    /* A JAAS config with placeholders has its options masked one by one. */
    return (has_secret_type || names_secret(key, strlen(key), value) || is_webhook) &&
           value[placeholders_size(value)] != '\0' &&
           !(ends_with(key, "jaas.config") && strstr(value, "${") != NULL);
}

const char *secret_text_mask(struct arena *arena, const char *key, const char *value)
{
    return value != NULL && secret_text_is_whole(key, value, false)
               ? arena_strdup(arena, SECRET_TEXT_MASK)
               : secret_text_scrub(arena, value, NULL, 0);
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
        if (size >= strlen(SECRET_TEXT_MASK) || ((at == text || !isalnum((unsigned char)at[-1])) &&
                                                 !isalnum((unsigned char)at[size]))) {
            memset(copy + (at - text), 0, size);
        }
    }
}

/* Erases the secrets inside `source`, which is `text` itself or a value that it may quote. */
static void erase_found_secrets(const char *text, char *copy, const char *source, int *left)
{
    FOR_EACH(find, finders, ARRAY_LENGTH(finders)) {
        size_t size = 0;
        for (const char *at = source; (at = (*find)(at, &size)) != NULL && (*left)-- > 0;
             at += size) {
            if (source == text) {
                memset(copy + (at - text), 0, size);
            } else {
                erase_occurrences(text, copy, at, size);
            }
        }
    }
}

const char *secret_text_scrub(struct arena *arena, const char *text,
                              const struct quoted_value *values, int count)
{
    LOCAL_BYTES(out);
    int left = MAX_SCRUBBED_SECRETS;
    if (text == NULL) {
        return NULL;
    }
    /* Every search reads the original, because secrets can overlap. */
    AUTO_FREE char *copy = mem_strdup(text);
    FOR_EACH(value, values, count) {
        if (value->is_secret && left-- > 0) {
            erase_occurrences(text, copy, value->text, strlen(value->text));
        }
        erase_found_secrets(text, copy, value->text, &left);
    }
    erase_found_secrets(text, copy, text, &left);
    if (left < 0 || str_equal(copy, text)) {
        return left < 0 ? SECRET_TEXT_MASK : text;
    }
    for (size_t i = 0; text[i] != '\0'; i += MAX(strlen(copy + i), 1)) {
        bool starts_secret = copy[i] == '\0' && (i == 0 || copy[i - 1] != '\0');
        bytes_printf(&out, "%s", starts_secret ? SECRET_TEXT_MASK : copy + i);
    }
    return arena_printf(arena, "%.*s", (int)out.size, (const char *)out.data);
}
