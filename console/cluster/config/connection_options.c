#include "console/cluster/config/connection_options.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/config.h"
#include "common/client/sasl_client.h"
#include "common/net/socks.h"
#include "common/net/tls.h"
#include "console/cluster/config/read_file.h"
#include "common/sasl/jaas.h"
#include "console/cluster/config/password_source.h"
#include "console/cluster/config/oauth_login.h"

struct address_mapping {
    struct client_address from; /* The advertised address to replace. Port 0 matches any port. */
    /* The address to connect to instead. Port 0 keeps the advertised port. */
    struct client_address to;
};

/* A cluster can advertise any number of addresses over time. */
enum { PEERS_MAX = 10000 };

struct peer {
    struct peer *next;
    const char *host;
    uint16_t port;
    struct net_tls_expiry expiry;
};

struct connection_options {
    struct net_tls *tls;              /* NULL if TLS is disabled. */
    struct client_credentials *login; /* NULL unless SASL uses a password. */
    struct oauth_login *oauth;        /* NULL unless SASL uses a token. */
    struct arena arena;               /* Holds `user` and `peers`. */
    const char *user;
    struct peer *peers; /* The addresses of all TLS connections so far. */
    int peer_count;
    struct net_tls_expiry own_expiry;
    int32_t warning_days;
    bool use_proxy;
    struct client_address proxy;
    struct address_mapping *mappings;
    size_t mapping_count;
};

void connection_options_free(struct connection_options *c)
{
    if (c != NULL) {
        net_tls_free(c->tls);
        client_credentials_free(c->login);
        oauth_login_free(c->oauth);
        arena_free(&c->arena);
        mem_free(c->mappings);
        mem_free(c);
    }
}

static bool protocol_uses(const struct settings *s, const char *what)
{
    return strcasestr(settings_string(s, "security.protocol"), what) != NULL;
}

/* Reads the key store or trust store named by the setting `location`. Does nothing if it is
 * unset. */
static enum err read_store(const struct settings *s, const char *location, const char *password,
                           struct net_tls_store *out, char **data, struct err_text *text)
{
    const char *path = settings_string(s, location);
    size_t size = 0;
    if (path == NULL) {
        return ERR_NONE;
    }
    enum err e = file_read(path, data, &size, text);
    if (e != ERR_NONE) {
        err_wrap(text, "%s", location);
        return e;
    }
    *out = (struct net_tls_store){path, *data, size, settings_string(s, password), NULL};
    return ERR_NONE;
}

static bool list_contains(struct setting_list list, const char *item)
{
    for (size_t i = 0; i < list.count; i++) {
        if (strcmp(list.items[i], item) == 0) {
            return true;
        }
    }
    return false;
}

static enum err read_tls(struct connection_options *c, const struct settings *s,
                         struct err_text *text)
{
    struct net_tls_options o = {
        .require_tls13 = !list_contains(settings_list(s, "ssl.enabled.protocols"), "TLSv1.2")};
    const char *check = settings_string(s, "ssl.endpoint.identification.algorithm");
    char *trusted = NULL;
    char *keystore = NULL;
    o.skip_hostname_verification = check == NULL || check[0] == '\0';
    if (!o.skip_hostname_verification && strcasecmp(check, "https") != 0) {
        err_set(text, "%s: ssl.endpoint.identification.algorithm: expected https or an empty value",
                settings_origin(s, "ssl.endpoint.identification.algorithm"));
        return ERR_INVALID;
    }
    enum err e = read_store(s, "ssl.truststore.location", "ssl.truststore.password", &o.truststore,
                            &trusted, text);
    if (e == ERR_NONE) {
        e = read_store(s, "ssl.keystore.location", "ssl.keystore.password", &o.keystore, &keystore,
                       text);
    }
    if (e == ERR_NONE) {
        o.keystore.key_password = settings_string(s, "ssl.key.password");
        e = net_tls_new(&o, &c->tls, text);
    }
    struct bytes subject = {0};
    if (e == ERR_NONE && net_tls_describe_own(c->tls, &c->own_expiry, &subject)) {
        c->user = arena_strdup(&c->arena, (const char *)subject.data);
    }
    bytes_free(&subject);
    c->warning_days = settings_int(s, "certificate.warning.days");
    file_wipe(trusted, o.truststore.size);
    file_wipe(keystore, o.keystore.size);
    return e;
}

static void random_bytes(void *ctx, uint8_t *to, size_t size)
{
    (void)ctx;
    int e = getentropy(to, size);
    ASSERT(e == 0); /* getentropy() does not fail for up to 256 bytes. */
}

static bool uses_oauth(const struct settings *s)
{
    return strcmp(settings_string(s, "sasl.mechanism"), "OAUTHBEARER") == 0;
}

static enum err read_sasl(struct connection_options *c, const struct settings *s,
                          struct err_text *text)
{
    const char *config = settings_string(s, "sasl.jaas.config");
    struct jaas jaas;
    if (uses_oauth(s)) {
        c->oauth = oauth_login_new(s, text);
        return c->oauth != NULL ? ERR_NONE : ERR_INVALID;
    }
    if (config == NULL) {
        err_set(text, "security.protocol %s needs sasl.jaas.config with a username",
                settings_string(s, "security.protocol"));
        return ERR_INVALID;
    }
    enum err e = jaas_read(config, &jaas, text);
    struct client_credentials_options o = {.mechanism = settings_string(s, "sasl.mechanism"),
                                           .user = jaas_option(&jaas, "username"),
                                           .password = jaas_option(&jaas, "password"),
                                           .random = random_bytes};
    if (e == ERR_NONE && o.user == NULL) {
        err_set(
            text,
            "username is missing: use PlainLoginModule or ScramLoginModule with username=\"NAME\"");
        e = ERR_INVALID;
    }
    char *entered = NULL;
    if (e != ERR_NONE) {
        err_wrap(text, "%s: sasl.jaas.config", settings_origin(s, "sasl.jaas.config"));
    } else if (o.password == NULL) {
        e = password_get(settings_string(s, "password.file"), o.user, &entered, text);
        o.password = entered;
    }
    if (e == ERR_NONE) {
        c->user = arena_strdup(&c->arena, o.user);
        e = client_credentials_new(&o, &c->login, text);
    }
    password_free(entered);
    jaas_free(&jaas);
    return e;
}

static enum err parse_mapping(struct address_mapping *m, const char *item, struct err_text *text)
{
    const char *middle = strchr(item, '=');
    char from[CLIENT_HOST_BYTES + 8];
    size_t size = middle != NULL ? (size_t)(middle - item) : 0;
    if (size == 0 || size >= sizeof from) {
        err_set(text, "expected ADVERTISED=REACHABLE, where each address is HOST or HOST:PORT");
        return ERR_INVALID;
    }
    memcpy(from, item, size);
    from[size] = '\0';
    enum err e = client_address_parse(from, &m->from, text);
    return e == ERR_NONE ? client_address_parse(middle + 1, &m->to, text) : e;
}

static enum err read_route(struct connection_options *c, const struct settings *s,
                           struct err_text *text)
{
    const char *proxy = settings_string(s, "socks5");
    struct setting_list map = settings_list(s, "map");
    c->mappings = map.count > 0 ? mem_array(map.count, sizeof *c->mappings) : NULL;
    c->mapping_count = map.count;
    for (size_t i = 0; i < map.count; i++) {
        enum err e = parse_mapping(&c->mappings[i], map.items[i], text);
        if (e != ERR_NONE) {
            err_wrap(text, "%s: map %.100s", settings_origin(s, "map"), map.items[i]);
            return e;
        }
    }
    if (proxy == NULL) {
        return ERR_NONE;
    }
    enum { SOCKS_PORT = 1080 };
    enum err e = client_address_parse(proxy, &c->proxy, text);
    if (e != ERR_NONE) {
        err_wrap(text, "%s: socks5 %.100s", settings_origin(s, "socks5"), proxy);
        return e;
    }
    c->use_proxy = true;
    c->proxy.port = c->proxy.port != 0 ? c->proxy.port : SOCKS_PORT;
    return ERR_NONE;
}

enum err connection_options_new(const struct settings *s, struct connection_options **out,
                                struct err_text *text)
{
    struct connection_options *c = mem_zalloc(sizeof *c);
    enum err e = read_route(c, s, text);
    if (e == ERR_NONE && protocol_uses(s, "SSL")) {
        e = read_tls(c, s, text);
    }
    if (e == ERR_NONE && protocol_uses(s, "SASL")) {
        e = read_sasl(c, s, text);
    }
    if (e != ERR_NONE ||
        (!c->use_proxy && c->mapping_count == 0 && c->tls == NULL && !protocol_uses(s, "SASL"))) {
        connection_options_free(c);
        c = NULL;
    }
    *out = c;
    return e;
}

bool connection_options_need_prompt(const struct settings *s)
{
    const char *config = settings_string(s, "sasl.jaas.config");
    return protocol_uses(s, "SASL") && !uses_oauth(s) && config != NULL &&
           strstr(config, "password") == NULL && settings_string(s, "password.file") == NULL &&
           getenv("BARNABAS_PASSWORD") == NULL;
}

static struct client_sasl *start_sasl(void *ctx)
{
    struct connection_options *c = ctx;
    return c->oauth != NULL ? oauth_login_start(c->oauth) : client_sasl_start(c->login);
}

void connection_options_apply(struct connection_options *c, struct cluster_options *options)
{
    if (c != NULL && (c->login != NULL || c->oauth != NULL)) {
        options->create_sasl = start_sasl;
        options->sasl_ctx = c;
    }
}

/* Returns the first address mapping that matches, or NULL. */
static const struct address_mapping *find_mapping(const struct connection_options *c,
                                                  const char *host, uint16_t port)
{
    for (size_t i = 0; i < c->mapping_count; i++) {
        const struct address_mapping *m = &c->mappings[i];
        if (strcasecmp(m->from.host, host) == 0 && (m->from.port == 0 || m->from.port == port)) {
            return m;
        }
    }
    return NULL;
}

static struct net_tls_expiry *find_peer(const struct connection_options *c, const char *host,
                                        uint16_t port)
{
    for (struct peer *p = c->peers; p != NULL; p = p->next) {
        if (p->port == port && strcmp(p->host, host) == 0) {
            return &p->expiry;
        }
    }
    return NULL;
}

static struct net_layer *new_tls_layer(struct connection_options *c, const char *host,
                                       uint16_t port)
{
    struct net_layer *layer = net_tls_layer(c->tls, host);
    if (find_peer(c, host, port) == NULL) {
        if (c->peer_count == PEERS_MAX) {
            return layer;
        }
        c->peer_count++;
        struct peer peer = {.next = c->peers, .host = arena_strdup(&c->arena, host), .port = port};
        c->peers = arena_dup(&c->arena, &peer, sizeof peer);
    }
    net_tls_watch_peer(layer, find_peer(c, host, port));
    return layer;
}

struct net_conn *connection_options_connect(struct connection_options *c, struct net *net,
                                            const char *host, uint16_t port,
                                            uint32_t max_frame_bytes,
                                            const struct net_conn_events *events, void *ctx)
{
    if (c == NULL) {
        return net_connect(net, host, port, max_frame_bytes, events, ctx);
    }
    const struct address_mapping *m = find_mapping(c, host, port);
    const char *to = m != NULL ? m->to.host : host;
    uint16_t to_port = m != NULL && m->to.port != 0 ? m->to.port : port;
    struct net_conn *conn =
        c->use_proxy ? net_connect(net, c->proxy.host, c->proxy.port, max_frame_bytes, events, ctx)
                     : net_connect(net, to, to_port, max_frame_bytes, events, ctx);
    if (c->use_proxy) {
        net_conn_layer(conn, net_socks_layer(to, to_port));
    }
    if (c->tls != NULL) {
        net_conn_layer(conn, new_tls_layer(c, host, port));
    }
    return conn;
}

const char *connection_options_user(const struct connection_options *c)
{
    if (c != NULL && c->oauth != NULL) {
        return oauth_login_subject(c->oauth);
    }
    return c == NULL || c->user == NULL ? "ANONYMOUS" : c->user;
}

const struct net_tls_expiry *connection_options_certificate(const struct connection_options *c,
                                                            const char *host, uint16_t port)
{
    const struct net_tls_expiry *e = c == NULL      ? NULL
                                     : host == NULL ? &c->own_expiry
                                                    : find_peer(c, host, port);
    return e == NULL || e->expires_ms == 0 ? NULL : e;
}

int64_t connection_options_warning_ms(const struct connection_options *c)
{
    return c == NULL ? 0 : c->warning_days * INT64_C(86400000);
}
