#include "console/client/config/connection_options.h"

#include <unistd.h>

#include "common/base/node_files.h"
#include "common/client/client_tls.h"
#include "common/client/oauth_login.h"
#include "common/client/sasl_client.h"
#include "common/jvm/jvm_options.h"
#include "common/kerberos/kerberos.h"
#include "common/net/socks.h"
#include "common/net/tls_socks_handshake.h"
#include "common/sasl/jaas.h"
#include "common/sasl/kerberos_login.h"
#include "common/sasl/mechanism.h"
#include "common/secrets/read_file.h"
#include "common/wire/node_conditions.h"
#include "console/client/config/client_config.h"
#include "console/client/config/iam_login.h"
#include "console/client/config/password_source.h"

#define JAAS_FILE_PROPERTY "java.security.auth.login.config"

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
    struct client_credentials *login; /* NULL unless SASL uses a password or Kerberos. */
    struct oauth_login *oauth;        /* NULL unless SASL uses an OAuth token. */
    struct iam_login *iam;            /* NULL unless SASL uses AWS IAM. */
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
        iam_login_free(c->iam);
        arena_free(&c->arena);
        mem_free(c->mappings);
        mem_free(c);
    }
}

/* A client file in the directory of `cluster init` implies the revocation list there, so that no
 * password goes to a removed host. The file cannot name the list, because Java reads copies of it.
 */
static enum err read_cluster_crl(struct connection_options *c, const char *client_file,
                                 struct err_text *text)
{
    const char *slash = strrchr(client_file, '/');
    int size = slash != NULL ? (int)(slash + 1 - client_file) : 0;
    const char *path = arena_printf(&c->arena, "%.*s" NODE_FILE_CRL, size, client_file);
    const char *indicator =
        arena_printf(&c->arena, "%.*s" NODE_FILE_PEER_TRUSTSTORE, size, client_file);
    return access(indicator, F_OK) == 0 && access(path, F_OK) == 0
               ? net_tls_load_crls(c->tls, path, file_read_into, NULL, text)
               : ERR_NONE;
}

static enum err read_tls(struct connection_options *c, const struct settings *s,
                         struct err_text *text)
{
    enum err e = client_tls_open(tls_config_find_setting, s, &c->tls, text);
    LOCAL_BYTES(subject);
    if (e == ERR_NONE && net_tls_describe_own(c->tls, &c->own_expiry, &subject)) {
        c->user = arena_strdup(&c->arena, (const char *)subject.data);
    }
    const char *crl_path = settings_string(s, "ssl.crl.location");
    if (e == ERR_NONE && crl_path != NULL && crl_path[0] != '\0') {
        return net_tls_load_crls(c->tls, crl_path, file_read_into, NULL, text);
    }
    const char *client_file = settings_string(s, "command.config");
    return e == ERR_NONE && client_file != NULL ? read_cluster_crl(c, client_file, text) : e;
}

static void random_bytes(UNUSED void *ctx, uint8_t *to, size_t size)
{
    int e = getentropy(to, size);
    ASSERT(e == 0); /* getentropy() does not fail for up to 256 bytes. */
}

/* Reads the KafkaClient section of a JAAS file. */
static enum err read_jaas_file(const char *path, enum jaas_module module, struct jaas *out,
                               struct err_text *text)
{
    char *data = NULL;
    RETURN_IF_ERROR(file_read_text(path, TEXT_FILE_SETTINGS, &data, text));
    struct arena arena = {0};
    char *expanded = jaas_expand_properties(data, jvm_options(&arena));
    arena_free(&arena);
    enum err e = jaas_read_section(expanded, "KafkaClient", module, out, text);
    if (e == ERR_NOT_FOUND) {
        err_set(text, "there is no KafkaClient section; add one, or set sasl.jaas.config");
    }
    if (e != ERR_NONE) {
        err_wrap(text, "%.200s", path);
    }
    password_free(expanded);
    password_free(data);
    return e;
}

static enum jaas_module get_login_module(const struct settings *s)
{
    const char *name = settings_string(s, "sasl.mechanism");
    return str_equal(name, IAM_MECHANISM) ? JAAS_IAM
                                          : sasl_mechanisms[sasl_mechanism_of(name)].module;
}

/* Reads sasl.jaas.config, or else the JAAS file that Kafka's tools would use. `out` stays empty if
 * there is neither. */
static enum err read_login(const struct settings *s, struct jaas *out, struct err_text *text)
{
    LOCAL_ARENA(arena);
    const char *config = settings_string(s, "sasl.jaas.config");
    const char *path = jaas_find_file(&arena, jvm_options(&arena));
    enum err e = ERR_NONE;
    *out = (struct jaas){0};
    if (config != NULL && config[0] != '\0') {
        e = jaas_read(config, out, text);
        if (e != ERR_NONE) {
            err_wrap(text, "%s: sasl.jaas.config", settings_origin(s, "sasl.jaas.config"));
        }
    } else if (path != NULL) {
        e = read_jaas_file(path, get_login_module(s), out, text);
        if (e != ERR_NONE) {
            err_wrap(text, JAAS_FILE_PROPERTY " in KAFKA_OPTS");
        }
    }
    return e;
}

static enum err read_password_login(struct connection_options *c, const struct settings *s,
                                    const struct jaas *jaas, struct err_text *text)
{
    struct client_credentials_options o = {.mechanism = settings_string(s, "sasl.mechanism"),
                                           .user = jaas_option(jaas, "username"),
                                           .password = jaas_option(jaas, "password"),
                                           .random = random_bytes,
                                           .is_token = jaas_option_is_true(jaas, "tokenauth")};
    if (jaas->strings == NULL) {
        return ERR_FAIL(text, ERR_INVALID,
                        "security.protocol %s needs sasl.jaas.config with a username",
                        settings_string(s, "security.protocol"));
    }
    if (o.user == NULL) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%s: sasl.jaas.config: username is missing: use PlainLoginModule or "
                        "ScramLoginModule with username=\"NAME\"",
                        settings_origin(s, "sasl.jaas.config"));
    }
    char *entered = NULL;
    enum err e = ERR_NONE;
    if (o.password == NULL) {
        e = password_get(settings_string(s, "password.file"), o.user, &entered, text);
        o.password = entered;
    }
    if (e == ERR_NONE) {
        c->user = o.is_token ? NULL : arena_strdup(&c->arena, o.user);
        e = client_credentials_new(&o, &c->login, text);
    }
    password_free(entered);
    return e;
}

static enum err read_kerberos_login(struct connection_options *c, const struct settings *s,
                                    const struct jaas *jaas, struct err_text *text)
{
    struct client_credentials_options o = {.mechanism = settings_string(s, "sasl.mechanism")};
    if (jaas->strings != NULL && jaas->module != JAAS_KERBEROS) {
        err_set(text, "sasl.mechanism is GSSAPI (Kerberos, Kafka's default), but sasl.jaas.config "
                      "is for another mechanism: set sasl.mechanism to PLAIN, SCRAM-SHA-256, "
                      "SCRAM-SHA-512 or OAUTHBEARER");
        return ERR_INVALID;
    }
    enum err e = kerberos_login_read(jaas, settings_string(s, "sasl.kerberos.service.name"), true,
                                     &o.kerberos, text);
    if (e == ERR_NONE && o.kerberos.uses_keytab) {
        e = kerberos_check_keytab(&o.kerberos, text);
    }
    RETURN_IF_ERROR(e);
    return client_credentials_new(&o, &c->login, text);
}

static enum err read_iam_login(struct connection_options *c, const struct settings *s,
                               const struct jaas *jaas, struct err_text *text)
{
    c->iam =
        iam_login_new(get_login_module(s) != JAAS_IAM, jaas, settings_string(s, "socks5"), text);
    return c->iam != NULL ? ERR_NONE : ERR_INVALID;
}

static enum err read_oauth_login(struct connection_options *c, const struct settings *s,
                                 const struct jaas *jaas, struct err_text *text)
{
    if (str_equal(settings_string(s, "sasl.login.callback.handler.class"), IAM_OAUTH_HANDLER)) {
        return read_iam_login(c, s, jaas, text);
    }
    struct oauth_settings settings = {.values = s,
                                      .socks5 = settings_string(s, "socks5"),
                                      .encodes_header =
                                          settings_bool(s, "sasl.oauthbearer.header.urlencode")};
    c->oauth = oauth_login_new(&settings, jaas, text);
    return c->oauth != NULL ? ERR_NONE : ERR_INVALID;
}

static enum err read_sasl(struct connection_options *c, const struct settings *s,
                          struct err_text *text)
{
    static enum err (*const readers[JAAS_MODULES])(struct connection_options *,
                                                   const struct settings *, const struct jaas *,
                                                   struct err_text *) = {
        [JAAS_PLAIN] = read_password_login,    [JAAS_SCRAM] = read_password_login,
        [JAAS_OAUTHBEARER] = read_oauth_login, [JAAS_KERBEROS] = read_kerberos_login,
        [JAAS_IAM] = read_iam_login,
    };
    struct jaas jaas;
    enum err e = read_login(s, &jaas, text);
    if (e == ERR_NONE) {
        e = readers[get_login_module(s)](c, s, &jaas, text);
    }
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
    RETURN_IF_ERROR(client_address_parse(from, &m->from, text));
    return client_address_parse(middle + 1, &m->to, text);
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
    c->warning_days = settings_int(s, "certificate.warning.days");
    enum err e = read_route(c, s, text);
    if (e == ERR_NONE && client_config_uses(s, "SSL")) {
        e = read_tls(c, s, text);
    }
    if (e == ERR_NONE && client_config_uses(s, "SASL")) {
        e = read_sasl(c, s, text);
    }
    if (e != ERR_NONE ||
        (!c->use_proxy && c->mapping_count == 0 && c->tls == NULL &&
         c->warning_days == HEALTH_CERTIFICATE_DAYS && !client_config_uses(s, "SASL"))) {
        RELEASE_AND_NULL(connection_options_free, c);
    }
    *out = c;
    return e;
}

bool connection_options_need_prompt(const struct settings *s)
{
    struct jaas jaas = {0};
    bool lacks_password =
        client_config_uses(s, "SASL") && jaas_module_has_password(get_login_module(s)) &&
        read_login(s, &jaas, NULL) == ERR_NONE && jaas_option(&jaas, "username") != NULL &&
        jaas_option(&jaas, "password") == NULL;
    jaas_free(&jaas);
    return lacks_password && settings_string(s, "password.file") == NULL &&
           getenv("BARNABAS_PASSWORD") == NULL;
}

static struct client_sasl *start_sasl(void *ctx, const char *host)
{
    struct connection_options *c = ctx;
    return c->iam != NULL     ? iam_login_start(c->iam, host)
           : c->oauth != NULL ? oauth_login_start(c->oauth, host)
                              : client_sasl_start(c->login, host);
}

void connection_options_apply(struct connection_options *c, struct cluster_options *options)
{
    if (c != NULL && (c->login != NULL || c->oauth != NULL || c->iam != NULL)) {
        options->create_sasl = start_sasl;
        options->sasl_ctx = c;
    }
}

/* Returns the first address mapping that matches, or NULL. */
static const struct address_mapping *find_mapping(const struct connection_options *c,
                                                  const char *host, uint16_t port)
{
    return ARRAY_FIND(m, c->mappings, c->mapping_count,
                      strcasecmp(m->from.host, host) == 0 &&
                          (m->from.port == 0 || m->from.port == port));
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

bool connection_options_use_tls(const struct connection_options *c)
{
    return c != NULL && c->tls != NULL;
}

const char *connection_options_user(const struct connection_options *c)
{
    if (c != NULL && (c->oauth != NULL || c->iam != NULL)) {
        return c->oauth != NULL ? oauth_login_subject(c->oauth) : NULL;
    }
    return c == NULL || (c->user == NULL && c->login == NULL) ? "ANONYMOUS" : c->user;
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
    return (c == NULL ? HEALTH_CERTIFICATE_DAYS : c->warning_days) * INT64_C(86400000);
}

const char *connection_options_crl_comment(const struct connection_options *c, struct arena *arena)
{
    return c != NULL && c->tls != NULL ? net_tls_crl_comment(c->tls, arena) : NULL;
}

int64_t connection_options_crl_number(const struct connection_options *c)
{
    return c != NULL && c->tls != NULL ? net_tls_crl_number(c->tls) : 0;
}
