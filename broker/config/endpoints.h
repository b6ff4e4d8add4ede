/* Parsers for listeners (NAME://HOST:PORT), voters (ID@HOST:PORT) and the security protocol map
 * (NAME:PROTOCOL). IPv6 hosts are written in brackets. Host names are not resolved. */
#pragma once

#include "common/base/config.h"

/* Kafka's ids of SecurityProtocol. */
enum security_protocol {
    SECURITY_PLAINTEXT = 0,
    SECURITY_SSL = 1,
    SECURITY_SASL_PLAINTEXT = 2,
    SECURITY_SASL_SSL = 3,
};

static inline bool security_protocol_uses_tls(enum security_protocol protocol)
{
    return protocol == SECURITY_SSL || protocol == SECURITY_SASL_SSL;
}

static inline bool security_protocol_uses_sasl(enum security_protocol protocol)
{
    return protocol == SECURITY_SASL_PLAINTEXT || protocol == SECURITY_SASL_SSL;
}

enum { ENDPOINT_NAME_BYTES = 64, ENDPOINT_HOST_BYTES = 256 };

struct endpoint {
    char name[ENDPOINT_NAME_BYTES]; /* The listener name, converted to upper case as in Kafka. */
    char host[ENDPOINT_HOST_BYTES]; /* Stored without IPv6 brackets. "" means all interfaces. */
    uint16_t port;                  /* 0: any free port */
    enum security_protocol protocol;
};

struct endpoint_list {
    struct endpoint *items;
    size_t count;
};

struct voter {
    int32_t id;
    char host[ENDPOINT_HOST_BYTES];
    uint16_t port;
};

struct voter_list {
    struct voter *items; /* Sorted by id. */
    size_t count;
};

/* Parses a listener list into `out`, which the caller frees. `map` is the value of
 * listener.security.protocol.map. If an item is malformed, duplicated or missing from the map,
 * `out` is left empty and `text` names the item. */
enum err endpoints_parse(struct setting_list listeners, const char *map, struct endpoint_list *out,
                         struct err_text *text);
/* Parses a voter list into `out`, which the caller frees. Rejects port 0 and duplicate ids. */
enum err voters_parse(struct setting_list voters, struct voter_list *out, struct err_text *text);
void endpoints_free(struct endpoint_list *list);
void voters_free(struct voter_list *list);

/* Finds a listener by name, ignoring case. Returns NULL if there is none. */
const struct endpoint *endpoints_find(const struct endpoint_list *list, const char *name);
const struct voter *voters_find(const struct voter_list *list, int32_t id);
/* Looks up a listener in "NAME:PROTOCOL,...". Returns ERR_NOT_FOUND if it is absent, and
 * ERR_INVALID with `text` if the map is malformed. `out` is written only on success. */
enum err listener_protocol_find(const char *map, const char *name, enum security_protocol *out,
                                struct err_text *text);
const char *security_protocol_name(enum security_protocol protocol);

/* An entry of "HOST:COUNT,...", the format of max.connections.per.ip.overrides. */
struct address_limit {
    char host[ENDPOINT_HOST_BYTES];
    bool is_name; /* Otherwise `host` is an IP address. */
    int32_t limit;
};

/* Parses the entry at *list and advances past it. Returns ERR_NOT_FOUND at the end of the list, and
 * ERR_INVALID if the entry is malformed. */
enum err address_limit_next(const char **list, struct address_limit *out);
/* Looks up a numeric address in such a list, without resolving names. Returns ERR_NOT_FOUND if it
 * is absent, and ERR_INVALID if any entry is malformed. `out` is written only on success. */
enum err address_limit_find(const char *limits, const char *address, int32_t *out);

/* Splits "HOST:PORT" or "[HOST]:PORT"; false if malformed. An empty host is allowed. */
bool host_port_parse(const char *text, char host[ENDPOINT_HOST_BYTES], uint16_t *port);
