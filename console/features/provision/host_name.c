#include "console/features/provision/host_name.h"

#include <arpa/inet.h>

enum { NAME_MAX_BYTES = 253, LABEL_MAX_BYTES = 63 };

/* Returns false unless `host` is an IP address. */
static bool format_address(const char *host, char out[INET6_ADDRSTRLEN])
{
    struct in6_addr binary;
    int family = strchr(host, ':') != NULL ? AF_INET6 : AF_INET;
    return inet_pton(family, host, &binary) == 1 &&
           inet_ntop(family, &binary, out, INET6_ADDRSTRLEN) != NULL;
}

bool host_name_is_address(const char *host)
{
    return format_address(host, (char[INET6_ADDRSTRLEN]){""});
}

bool host_name_is_loopback(const char *host)
{
    return strcmp(host, "localhost") == 0 || strcmp(host, "::1") == 0 ||
           (starts_with(host, "127.") && host_name_is_address(host));
}

/* Java refuses other names in a TLS handshake (RFC 1123, section 2.1; SNIHostName). */
static bool is_valid_name(const char *name)
{
    for (const char *label = name;; label++) {
        size_t size = strspn(label, "abcdefghijklmnopqrstuvwxyz0123456789-");
        if (size == 0 || size > LABEL_MAX_BYTES || label[0] == '-' || label[size - 1] == '-') {
            return false;
        }
        if (label[size] != '.') {
            bool is_number = strspn(label, "0123456789") == size;
            return label[size] == '\0' && !is_number && strlen(name) <= NAME_MAX_BYTES;
        }
        label += size;
    }
}

enum err host_name_parse(const char *word, struct arena *arena, const char **out,
                         struct err_text *text)
{
    bool has_brackets = word[0] == '[' && ends_with(word, "]");
    char *host =
        arena_printf(arena, "%.*s", (int)strlen(word) - 2 * has_brackets, word + has_brackets);
    char address[INET6_ADDRSTRLEN];
    for (char *c = host; *c != '\0'; c++) {
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
    }
    if (format_address(host, address)) {
        *out = arena_strdup(arena, address);
        err_set(text,
                "%s is not the address of one host: give the name or the address that clients "
                "will use",
                address);
        return strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0 ? ERR_INVALID
                                                                             : ERR_NONE;
    }
    *out = host;
    if (!is_valid_name(host)) {
        return ERR_FAIL(text, ERR_INVALID, "\"%.260s\" is not a host name or an IP address%s", word,
                        strchr(word, ',') != NULL   ? ": separate the hosts with spaces"
                        : strchr(word, ':') != NULL ? ": give the port with --port"
                                                    : ": use letters, digits, hyphens and dots");
    }
    return ERR_NONE;
}

const char *host_name_with_port(const char *host, int port, struct arena *arena)
{
    return arena_printf(arena, strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d", host, port);
}
