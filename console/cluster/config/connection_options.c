#include "console/cluster/config/connection_options.h"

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
#include "console/cluster/config/jaas.h"
#include "console/cluster/config/password_source.h"

struct detour {
    struct client_address from; /* port 0: every port */
    struct client_address to;   /* port 0: the same port */
};

struct way {
    struct net_tls *tls;        /* NULL: plain text */
    struct client_login *login; /* NULL: nobody asks who we are */
    bool by_proxy;
    struct client_address proxy;
    struct detour *detours;
    size_t detour_count;
};

void way_free(struct way *w)
{
    if (w != NULL) {
        net_tls_free(w->tls);
        client_login_free(w->login);
        mem_free(w->detours);
        mem_free(w);
    }
}

/* ---- from settings ------------------------------------------------------------------------- */

static bool speaks(const struct settings *s, const char *what)
{
    return strcasestr(settings_string(s, "security.protocol"), what) != NULL;
}

/* A store of `kind` ("ssl.truststore"); `out` has no name when none is set. */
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
    *out = (struct net_tls_store){path, *data, size, settings_string(s, password)};
    return ERR_NONE;
}

/* In PEM the key is locked, in PKCS 12 all of it. */
static const char *own_password(const struct settings *s, const struct net_tls_store *own)
{
    const char *of_key = settings_string(s, "ssl.key.password");
    bool pem = own->data != NULL && memmem(own->data, own->size, "-----BEGIN ", 11) != NULL;
    return pem || own->password == NULL ? of_key : own->password;
}

static bool has(struct setting_list list, const char *item)
{
    for (size_t i = 0; i < list.count; i++) {
        if (strcmp(list.items[i], item) == 0) {
            return true;
        }
    }
    return false;
}

static enum err read_tls(struct way *w, const struct settings *s, struct err_text *text)
{
    struct net_tls_options o = {.not_below_13 =
                                    !has(settings_list(s, "ssl.enabled.protocols"), "TLSv1.2")};
    const char *check = settings_string(s, "ssl.endpoint.identification.algorithm");
    char *trusted = NULL;
    char *own = NULL;
    o.any_name = check == NULL || check[0] == '\0';
    if (!o.any_name && strcasecmp(check, "https") != 0) {
        err_set(text, "%s: ssl.endpoint.identification.algorithm: expected https or nothing",
                settings_origin(s, "ssl.endpoint.identification.algorithm"));
        return ERR_INVALID;
    }
    enum err e = read_store(s, "ssl.truststore.location", "ssl.truststore.password", &o.trusted,
                            &trusted, text);
    if (e == ERR_NONE) {
        e = read_store(s, "ssl.keystore.location", "ssl.keystore.password", &o.own, &own, text);
    }
    if (e == ERR_NONE) {
        o.own.password = own_password(s, &o.own);
        e = net_tls_new(&o, &w->tls, text);
    }
    file_wipe(trusted, o.trusted.size);
    file_wipe(own, o.own.size);
    return e;
}

static void random_bytes(uint8_t *to, size_t size)
{
    int e = getentropy(to, size);
    ASSERT(e == 0); /* so few always come */
}

static enum err read_login(struct way *w, const struct settings *s, struct err_text *text)
{
    const char *config = settings_string(s, "sasl.jaas.config");
    struct jaas who = {.user = NULL};
    if (config == NULL) {
        err_set(text, "security.protocol %s needs sasl.jaas.config, which names the user",
                settings_string(s, "security.protocol"));
        return ERR_INVALID;
    }
    enum err e = jaas_read(config, &who, text);
    if (e != ERR_NONE) {
        err_wrap(text, "%s", settings_origin(s, "sasl.jaas.config"));
        return e;
    }
    if (who.password == NULL) {
        e = secret_get(settings_string(s, "password.file"), who.user, &who.password, text);
    }
    if (e == ERR_NONE) {
        struct client_login_options o = {settings_string(s, "sasl.mechanism"), who.user,
                                         who.password, random_bytes};
        e = client_login_new(&o, &w->login, text);
    }
    jaas_free(&who);
    return e;
}

static enum err read_detour(struct detour *d, const char *item, struct err_text *text)
{
    const char *middle = strchr(item, '=');
    char from[CLIENT_HOST_BYTES + 8];
    size_t size = middle != NULL ? (size_t)(middle - item) : 0;
    if (size == 0 || size >= sizeof from) {
        err_set(text, "expected ADVERTISED=REACHABLE, each HOST or HOST:PORT");
        return ERR_INVALID;
    }
    memcpy(from, item, size);
    from[size] = '\0';
    enum err e = client_address_parse(from, &d->from, text);
    return e == ERR_NONE ? client_address_parse(middle + 1, &d->to, text) : e;
}

static enum err read_route(struct way *w, const struct settings *s, struct err_text *text)
{
    const char *proxy = settings_string(s, "socks5");
    struct setting_list map = settings_list(s, "map");
    w->detours = map.count > 0 ? mem_array(map.count, sizeof *w->detours) : NULL;
    w->detour_count = map.count;
    for (size_t i = 0; i < map.count; i++) {
        enum err e = read_detour(&w->detours[i], map.items[i], text);
        if (e != ERR_NONE) {
            err_wrap(text, "%s: map %.100s", settings_origin(s, "map"), map.items[i]);
            return e;
        }
    }
    if (proxy == NULL) {
        return ERR_NONE;
    }
    enum { SOCKS_PORT = 1080 };
    enum err e = client_address_parse(proxy, &w->proxy, text);
    if (e != ERR_NONE) {
        err_wrap(text, "%s: socks5 %.100s", settings_origin(s, "socks5"), proxy);
        return e;
    }
    w->by_proxy = true;
    w->proxy.port = w->proxy.port != 0 ? w->proxy.port : SOCKS_PORT;
    return ERR_NONE;
}

enum err way_new(const struct settings *s, struct way **out, struct err_text *text)
{
    struct way *w = mem_zalloc(sizeof *w);
    enum err e = read_route(w, s, text);
    if (e == ERR_NONE && speaks(s, "SSL")) {
        e = read_tls(w, s, text);
    }
    if (e == ERR_NONE && speaks(s, "SASL")) {
        e = read_login(w, s, text);
    }
    if (e != ERR_NONE || (!w->by_proxy && w->detour_count == 0 && w->tls == NULL && !w->login)) {
        way_free(w);
        w = NULL;
    }
    *out = w;
    return e;
}

/* ---- connections --------------------------------------------------------------------------- */

static struct client_sasl *start_login(void *ctx)
{
    return client_login_start(ctx);
}

void way_apply(struct way *w, struct cluster_options *options)
{
    if (w != NULL && w->login != NULL) {
        options->login = start_login;
        options->login_ctx = w->login;
    }
}

/* The first that fits. */
static const struct detour *find(const struct way *w, const char *host, uint16_t port)
{
    for (size_t i = 0; i < w->detour_count; i++) {
        const struct detour *d = &w->detours[i];
        if (strcasecmp(d->from.host, host) == 0 && (d->from.port == 0 || d->from.port == port)) {
            return d;
        }
    }
    return NULL;
}

struct net_conn *way_dial(const struct way *w, struct net *net, const char *host, uint16_t port,
                          uint32_t max_frame_bytes, const struct net_conn_events *events, void *ctx)
{
    if (w == NULL) {
        return net_dial(net, host, port, max_frame_bytes, events, ctx);
    }
    const struct detour *d = find(w, host, port);
    const char *to = d != NULL ? d->to.host : host;
    uint16_t to_port = d != NULL && d->to.port != 0 ? d->to.port : port;
    struct net_conn *conn =
        w->by_proxy ? net_dial(net, w->proxy.host, w->proxy.port, max_frame_bytes, events, ctx)
                    : net_dial(net, to, to_port, max_frame_bytes, events, ctx);
    if (w->by_proxy) {
        net_conn_layer(conn, net_socks_layer(to, to_port));
    }
    if (w->tls != NULL) {
        net_conn_layer(conn, net_tls_layer(w->tls, host));
    }
    return conn;
}
