/* Builds the OpenSSL context that connections share: versions, cipher suites and stores. */
#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/net/tls_internal.h"

/* Sorts IANA cipher suite names into OpenSSL's separate lists for TLS 1.2 and TLS 1.3. */
static enum err translate_cipher_suites(const char *names, struct bytes *tls12, struct bytes *tls13,
                                        struct err_text *text)
{
    for (const char *at = names; *at != '\0'; at += strspn(at, ", ")) {
        char name[100];
        size_t size = strcspn(at, ", ");
        snprintf(name, sizeof name, "%.*s", (int)size, at);
        at += size;
        const char *translated = OPENSSL_cipher_name(name);
        if (strcmp(translated, "(NONE)") == 0 || strstr(name, "_anon_") != NULL ||
            strstr(name, "_NULL_") != NULL) {
            err_set(text,
                    "ssl.cipher.suites: '%s' is unknown or insecure: `openssl ciphers -stdname` "
                    "lists the valid names",
                    name);
            return ERR_INVALID;
        }
        struct bytes *list = strcmp(translated, name) == 0 ? tls13 : tls12;
        bytes_printf(list, "%s%s", list->size > 0 ? ":" : "", translated);
    }
    return ERR_NONE;
}

static enum err set_versions_and_ciphers(SSL_CTX *ctx, const struct net_tls_options *o,
                                         struct err_text *text)
{
    bool use_tls12 = !o->require_tls13;
    bool use_tls13 = !o->forbid_tls13;
    enum err e = ERR_NONE;
    if (o->cipher_suites != NULL && o->cipher_suites[0] != '\0') {
        struct bytes tls12 = {0};
        struct bytes tls13 = {0};
        e = translate_cipher_suites(o->cipher_suites, &tls12, &tls13, text);
        use_tls12 = use_tls12 && tls12.size > 0 &&
                    SSL_CTX_set_cipher_list(ctx, (const char *)tls12.data) == 1;
        use_tls13 = use_tls13 && tls13.size > 0 &&
                    SSL_CTX_set_ciphersuites(ctx, (const char *)tls13.data) == 1;
        bytes_free(&tls12);
        bytes_free(&tls13);
    } else {
        SSL_CTX_set_cipher_list(ctx, "DEFAULT:!kRSA"); /* RSA key exchange lacks forward secrecy. */
    }
    if (e == ERR_NONE && !use_tls12 && !use_tls13) {
        err_set(text,
                "no TLS version is usable: ssl.enabled.protocols must include TLSv1.2 or TLSv1.3, "
                "and ssl.cipher.suites must be empty or include a suite for that version");
        e = ERR_INVALID;
    }
    SSL_CTX_set_min_proto_version(ctx, use_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION);
    SSL_CTX_set_max_proto_version(ctx, use_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION);
    SSL_CTX_set_dh_auto(ctx, 1);
    return e;
}

static enum err load_stores(SSL_CTX *ctx, const struct net_tls_options *o, struct err_text *text)
{
    /* As in Java, every certificate of the truststore is a trust anchor, not only root CAs. */
    X509_STORE_set_flags(SSL_CTX_get_cert_store(ctx), X509_V_FLAG_PARTIAL_CHAIN);
    enum err e = ERR_NONE;
    if (o->truststore.name != NULL) {
        e = net_tls_load(ctx, &o->truststore, false, text);
    } else if (SSL_CTX_set_default_verify_paths(ctx) != 1) {
        err_set(text, "cannot read the system's CA certificates: set ssl.truststore.location");
        e = ERR_IO;
    }
    return e == ERR_NONE && o->keystore.name != NULL ? net_tls_load(ctx, &o->keystore, true, text)
                                                     : e;
}

enum err net_tls_new(const struct net_tls_options *o, struct net_tls **out, struct err_text *text)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_method());
    ASSERT(ctx != NULL);
    SSL_CTX_set_mode(ctx, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                              SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_read_ahead(ctx, 1); /* Read a record's header and body with one system call. */
    SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                 SSL_OP_CIPHER_SERVER_PREFERENCE);
    /* Sessions are not resumed, so that every connection has its certificate verified. */
    SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET);
    SSL_CTX_set_num_tickets(ctx, 0);
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    enum err e = set_versions_and_ciphers(ctx, o, text);
    ERR_clear_error();
    e = e != ERR_NONE ? e : load_stores(ctx, o, text);
    if (e != ERR_NONE) {
        SSL_CTX_free(ctx);
        return e;
    }
    struct net_tls tls = {.ctx = ctx, .any_name = o->skip_hostname_verification};
    if (o->require_client_certificate) {
        tls.server_verify_mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    } else {
        tls.server_verify_mode = o->request_client_certificate ? SSL_VERIFY_PEER : SSL_VERIFY_NONE;
    }
    *out = mem_dup(&tls, sizeof tls);
    return ERR_NONE;
}

/* Reads a store into `contents`, and points `out` at it. */
static enum err read_store(const struct tls_config_store *store, const char *inline_name,
                           net_tls_read_file read_file, void *ctx, struct bytes *contents,
                           struct net_tls_store *out, struct err_text *text)
{
    if (store->pem != NULL) {
        *out = (struct net_tls_store){inline_name, store->pem, strlen(store->pem), NULL, NULL};
    } else if (store->path != NULL) {
        enum err error = read_file(ctx, store->path, contents, text);
        const void *data = contents->data != NULL ? (const void *)contents->data : "";
        *out = (struct net_tls_store){store->path, data, contents->size, store->password, NULL};
        return error;
    }
    return ERR_NONE;
}

enum err net_tls_open(const struct tls_config *config, net_tls_read_file read_file, void *ctx,
                      struct net_tls **out, struct err_text *text)
{
    struct net_tls_options options = {
        .skip_hostname_verification = !config->verify_host_name,
        .require_tls13 = !config->enable_tls12,
        .forbid_tls13 = !config->enable_tls13,
        .cipher_suites = config->cipher_suites,
        .request_client_certificate = config->request_client_certificate,
        .require_client_certificate = config->require_client_certificate};
    struct bytes keys = {0};
    struct bytes trusted = {0};
    enum err error =
        read_store(&config->keystore, "ssl.keystore.key and ssl.keystore.certificate.chain",
                   read_file, ctx, &keys, &options.keystore, text);
    if (error == ERR_NONE) {
        error = read_store(&config->truststore, "ssl.truststore.certificates", read_file, ctx,
                           &trusted, &options.truststore, text);
    }
    if (error == ERR_NONE) {
        options.keystore.key_password = config->key_password;
        error = net_tls_new(&options, out, text);
    }
    if (keys.data != NULL) {
        explicit_bzero(keys.data, keys.size);
    }
    bytes_free(&keys);
    bytes_free(&trusted);
    return error;
}

void net_tls_free(struct net_tls *tls)
{
    if (tls != NULL) {
        SSL_CTX_free(tls->ctx);
        mem_free(tls);
    }
}
