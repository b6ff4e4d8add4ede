#include "broker/config/endpoints.h"

#include <arpa/inet.h>

#include "broker/config/config_internal.h"

static const char *const PROTOCOLS[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
enum { PROTOCOL_COUNT = ARRAY_LENGTH(PROTOCOLS) };

const char *security_protocol_name(enum security_protocol protocol)
{
    ASSERT((int)protocol >= 0 && (int)protocol < PROTOCOL_COUNT);
    return PROTOCOLS[protocol];
}

/* Parses an unsigned decimal number no greater than `max`. */
static bool number_parse(const char *text, long max, long *out)
{
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > 10 || text[digits] != '\0') {
        return false;
    }
    *out = strtol(text, NULL, 10);
    return *out <= max;
}

static bool host_is_valid(const char *host, size_t size, bool is_ipv6)
{
    static const char valid[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._%";
    return ARRAY_ALL(c, host, size, strchr(valid, *c) != NULL || (is_ipv6 && *c == ':')) &&
           (!is_ipv6 || size > 0);
}

bool host_port_parse(const char *text, char host[ENDPOINT_HOST_BYTES], uint16_t *port)
{
    const char *colon = strrchr(text, ':');
    if (colon == NULL) {
        return false;
    }
    const char *start = text;
    const char *end = colon;
    bool bracketed = end - start >= 2 && *start == '[' && end[-1] == ']';
    if (bracketed) {
        start++;
        end--;
    }
    size_t size = (size_t)(end - start);
    /* As in Kafka, the brackets are optional. An IPv6 address has at least two colons. */
    const char *first = memchr(start, ':', size);
    bool is_ipv6 = bracketed || (first != NULL && strchr(first + 1, ':') < colon);
    long number;
    if (size >= ENDPOINT_HOST_BYTES || !host_is_valid(start, size, is_ipv6) ||
        !number_parse(colon + 1, UINT16_MAX, &number)) {
        return false;
    }
    memcpy(host, start, size);
    host[size] = '\0';
    *port = (uint16_t)number;
    return true;
}

bool peer_address_parse(const char *text, char host[ENDPOINT_HOST_BYTES], uint16_t *port)
{
    const char *sign = strstr(text, "://");
    return host_port_parse(sign != NULL ? sign + 3 : text, host, port) && host[0] != '\0' &&
           *port != 0;
}

static bool name_parse(const char *text, size_t size, char to[ENDPOINT_NAME_BYTES])
{
    if (size == 0 || size >= ENDPOINT_NAME_BYTES) {
        return false;
    }
    for (size_t i = 0; i < size; i++) {
        char c = text[i];
        if (c >= 'a' && c <= 'z') {
            c = (char)(c - 'a' + 'A');
        }
        bool valid = (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || strchr("_-.", c) != NULL;
        if (!valid || c == '\0') {
            return false;
        }
        to[i] = c;
    }
    to[size] = '\0';
    return true;
}

#define BLANKS " \t\r\n"

enum err listener_protocol_find(const char *map, const char *name, enum security_protocol *out,
                                struct err_text *text)
{
    size_t name_size = strlen(name);
    const char *word = NULL; /* As in Kafka, the last entry of a name counts. */
    for (const char *at = map + strspn(map, "," BLANKS); *at != '\0';
         at += strspn(at, "," BLANKS)) {
        size_t size = strcspn(at, ",");
        const char *colon = memchr(at, ':', size);
        if (colon == NULL) {
            return ERR_FAIL(text, ERR_INVALID, "'%.*s' is not in the format NAME:PROTOCOL",
                            (int)(size < 80 ? size : 80), at);
        }
        if (strncasecmp(at, name, name_size) == 0 &&
            at + name_size + strspn(at + name_size, BLANKS) == colon) {
            word = colon + 1 + strspn(colon + 1, BLANKS);
        }
        at += size;
    }
    if (word == NULL) {
        return ERR_NOT_FOUND;
    }
    size_t word_size = strcspn(word, "," BLANKS);
    for (int i = 0; i < PROTOCOL_COUNT; i++) {
        if (strlen(PROTOCOLS[i]) == word_size && strncasecmp(PROTOCOLS[i], word, word_size) == 0) {
            *out = (enum security_protocol)i;
            return ERR_NONE;
        }
    }
    return ERR_FAIL(text, ERR_INVALID,
                    "'%.*s' is not a security protocol (expected PLAINTEXT, SSL, SASL_PLAINTEXT or "
                    "SASL_SSL)",
                    (int)(word_size < 80 ? word_size : 80), word);
}

static enum err endpoint_parse(const char *item, const char *map, struct endpoint *out,
                               struct err_text *text)
{
    const char *sign = strstr(item, "://");
    if (sign == NULL || !name_parse(item, (size_t)(sign - item), out->name) ||
        !host_port_parse(sign + 3, out->host, &out->port)) {
        return ERR_FAIL(text, ERR_INVALID, "'%.100s' is not in the format NAME://HOST:PORT", item);
    }
    enum err error = listener_protocol_find(map, out->name, &out->protocol, text);
    if (error == ERR_NOT_FOUND) {
        return ERR_FAIL(text, ERR_INVALID,
                        "listener %s has no protocol: add %s:PLAINTEXT (or another protocol) to "
                        "listener.security.protocol.map",
                        out->name, out->name);
    }
    if (error != ERR_NONE) {
        err_wrap(text, "listener.security.protocol.map");
    }
    return error;
}

enum err endpoints_parse(struct setting_list listeners, const char *map, struct endpoint_list *out,
                         struct err_text *text)
{
    *out = (struct endpoint_list){.items = mem_array(listeners.count, sizeof *out->items)};
    for (size_t i = 0; i < listeners.count; i++) {
        struct endpoint endpoint = {.port = 0};
        enum err error = endpoint_parse(listeners.items[i], map, &endpoint, text);
        if (error == ERR_NONE && endpoints_find(out, endpoint.name) != NULL) {
            error = ERR_FAIL(text, ERR_INVALID, "listener %s is given twice", endpoint.name);
        }
        if (error != ERR_NONE) {
            endpoints_free(out);
            return error;
        }
        out->items[out->count++] = endpoint;
    }
    return ERR_NONE;
}

const struct endpoint *endpoints_find(const struct endpoint_list *list, const char *name)
{
    return ARRAY_FIND(item, list->items, list->count, strcasecmp(item->name, name) == 0);
}

void endpoints_free(struct endpoint_list *list)
{
    mem_free(list->items);
    *list = (struct endpoint_list){0};
}

static bool voter_parse(const char *item, struct voter *out)
{
    const char *at = strchr(item, '@');
    if (at == NULL || at - item > 10) {
        return false;
    }
    char digits[11];
    memcpy(digits, item, (size_t)(at - item));
    digits[at - item] = '\0';
    long id;
    if (!number_parse(digits, INT32_MAX, &id) ||
        !peer_address_parse(at + 1, out->host, &out->port)) {
        return false;
    }
    out->id = (int32_t)id;
    return true;
}

DEFINE_ORDER(by_id, struct voter, COMPARE(a->id, b->id))

enum err voters_parse(struct setting_list voters, struct voter_list *out, struct err_text *text)
{
    *out = (struct voter_list){.items = mem_array(voters.count, sizeof *out->items)};
    for (size_t i = 0; i < voters.count; i++) {
        struct voter voter = {.id = 0};
        bool valid = voter_parse(voters.items[i], &voter);
        if (!valid) {
            err_set(text, "'%.100s' is not in the format ID@HOST:PORT", voters.items[i]);
        } else if (voters_find(out, voter.id) != NULL) {
            err_set(text, "voter %d is given twice", (int)voter.id);
            valid = false;
        }
        if (!valid) {
            voters_free(out);
            return ERR_INVALID;
        }
        out->items[out->count++] = voter;
    }
    qsort(out->items, out->count, sizeof *out->items, by_id);
    return ERR_NONE;
}

const struct voter *voters_find(const struct voter_list *list, int32_t id)
{
    return ARRAY_FIND(item, list->items, list->count, item->id == id);
}

void voters_free(struct voter_list *list)
{
    mem_free(list->items);
    *list = (struct voter_list){0};
}

/* Parses an IP address. An IPv4 address gets its IPv6-mapped form, so that both spellings match. */
static bool parse_ip(const char *text, uint8_t out[16])
{
    memset(out, 0, 10);
    memset(out + 10, 0xff, 2);
    return inet_pton(AF_INET, text, out + 12) == 1 || inet_pton(AF_INET6, text, out) == 1;
}

/* A name of digits and dots is a mistyped address. */
static bool is_host_name(const char *text)
{
    static const char characters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
    return text[strspn(text, characters)] == '\0' && text[strspn(text, "0123456789.")] != '\0';
}

enum err address_limit_next(const char **list, struct address_limit *out)
{
    const char *entry = *list + strspn(*list, ", ");
    *list = entry + strcspn(entry, ",");
    const char *colon = memrchr(entry, ':', (size_t)(*list - entry));
    if (colon == NULL) {
        return *entry == '\0' ? ERR_NOT_FOUND : ERR_INVALID;
    }
    char *end = NULL;
    long long count = strtoll(colon + 1, &end, 10);
    bool bracketed = entry[0] == '[' && colon[-1] == ']';
    size_t size = (size_t)(colon - entry) - (bracketed ? 2 : 0);
    while (size > 0 && entry[size - 1] == ' ') {
        size--;
    }
    if (end == colon + 1 || end + strspn(end, " ") != *list || count < 0 || count > INT32_MAX ||
        size >= sizeof out->host) {
        return ERR_INVALID;
    }
    uint8_t ip[16];
    snprintf(out->host, sizeof out->host, "%.*s", (int)size, entry + bracketed);
    out->limit = (int32_t)count;
    out->is_name = !parse_ip(out->host, ip);
    return !out->is_name || is_host_name(out->host) ? ERR_NONE : ERR_INVALID;
}

enum err address_limit_find(const char *limits, const char *address, int32_t *out)
{
    uint8_t wanted[16];
    bool is_numeric = parse_ip(address, wanted);
    int32_t found = -1;
    struct address_limit entry;
    for (enum err error; (error = address_limit_next(&limits, &entry)) != ERR_NOT_FOUND;) {
        uint8_t ip[16];
        RETURN_IF_ERROR(error);
        if (is_numeric && parse_ip(entry.host, ip) && memcmp(ip, wanted, sizeof ip) == 0) {
            found = entry.limit;
        }
    }
    if (found < 0) {
        return ERR_NOT_FOUND;
    }
    *out = found;
    return ERR_NONE;
}
