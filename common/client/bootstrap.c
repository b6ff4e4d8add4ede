/* Parses HOST:PORT addresses and the list of bootstrap servers. */
#include "common/client/cluster_internal.h"

enum { DEFAULT_PORT = 9092 };

static bool parse_port(const char *s, uint16_t *port)
{
    int64_t n = 0;
    bool is_valid = strlen(s) <= 5 && str_parse_unsigned(s, UINT16_MAX, &n) && n > 0;
    *port = (uint16_t)n;
    return is_valid;
}

/* Splits `s` in place into the host and a suffix ("" or ":PORT"). Returns the suffix, or NULL if
 * the address is malformed. */
static const char *split_host(char *s, const char **host, char *rest, size_t rest_bytes)
{
    char *end = NULL;
    if (*s == '[') {
        end = strchr(s, ']');
        if (end == NULL) {
            return NULL;
        }
        *end++ = '\0';
        s++;
    } else {
        end = s + strcspn(s, ":");
        if (strchr(end, ':') != strrchr(end, ':')) {
            return NULL; /* reject an IPv6 address that lacks brackets */
        }
    }
    if (strlen(end) >= rest_bytes) {
        return NULL;
    }
    memcpy(rest, end, strlen(end) + 1);
    *end = '\0';
    *host = s;
    return rest;
}

enum err client_address_parse(const char *s, struct client_address *out, struct err_text *text)
{
    char copy[CLIENT_HOST_BYTES + 16];
    char rest[16];
    const char *host = NULL;
    /* Like Kafka's clients, accept an address copied from `listeners` and ignore its name. */
    const char *scheme_end = strstr(s, "://");
    s = scheme_end != NULL ? scheme_end + 3 : s;
    if (*s == '\0') {
        return ERR_FAIL(text, ERR_INVALID, "the address is empty; expected HOST:PORT");
    }
    if (strlen(s) >= CLIENT_HOST_BYTES) {
        return ERR_FAIL(text, ERR_INVALID, "the address is too long");
    }
    memcpy(copy, s, strlen(s) + 1);
    const char *suffix = split_host(copy, &host, rest, sizeof rest);
    if (suffix == NULL) {
        return ERR_FAIL(text, ERR_INVALID, "expected HOST:PORT, with an IPv6 address in brackets");
    }
    if (*host == '\0') {
        return ERR_FAIL(text, ERR_INVALID, "there is no host before the port");
    }
    out->port = 0;
    if (*suffix != '\0' && (*suffix != ':' || !parse_port(suffix + 1, &out->port))) {
        return ERR_FAIL(text, ERR_INVALID, "the port must be a number from 1 to 65535");
    }
    memcpy(out->host, host, strlen(host) + 1);
    return ERR_NONE;
}

static enum err add_server(struct cluster *c, const char *server, struct err_text *text)
{
    struct client_address a;
    enum err e = client_address_parse(server, &a, text);
    if (e != ERR_NONE) {
        err_wrap(text, "bootstrap server '%s'", server);
        return e;
    }
    link_get(c, a.host, a.port != 0 ? a.port : DEFAULT_PORT)->bootstrap = true;
    return ERR_NONE;
}

/* Reads the next valid address of a comma-separated list in a form that can be compared. */
static bool next_address(const char **list, struct client_address *out)
{
    while (*(*list += strspn(*list, ", \t")) != '\0') {
        char item[CLIENT_HOST_BYTES + 16];
        size_t size = strcspn(*list, ", \t");
        snprintf(item, sizeof item, "%.*s", (int)size, *list);
        *list += size;
        if (client_address_parse(item, out, NULL) == ERR_NONE) {
            out->port = out->port != 0 ? out->port : DEFAULT_PORT;
            if (strcmp(out->host, "127.0.0.1") == 0 || strcmp(out->host, "::1") == 0) {
                snprintf(out->host, sizeof out->host, "localhost");
            }
            return true;
        }
    }
    return false;
}

bool client_address_lists_overlap(const char *first, const char *second)
{
    struct client_address a;
    struct client_address b;
    while (next_address(&first, &a)) {
        for (const char *rest = second; next_address(&rest, &b);) {
            if (a.port == b.port && strcasecmp(a.host, b.host) == 0) {
                return true;
            }
        }
    }
    return false;
}

enum err bootstrap_parse(struct cluster *c, const char *bootstrap, struct err_text *text)
{
    ASSERT(bootstrap != NULL);
    AUTO_FREE char *list = mem_strdup(bootstrap);
    char *left = list;
    char *item;
    enum err e = ERR_NONE;
    while (e == ERR_NONE && (item = strsep(&left, ",")) != NULL) {
        item += strspn(item, " \t");
        item[strcspn(item, " \t")] = '\0';
        e = add_server(c, item, text);
    }
    return e;
}
