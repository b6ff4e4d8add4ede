/* Happy path: the TLS handshake advances whenever the socket is ready. Afterwards, reads and writes
 * go through OpenSSL.
 *
 * Failure modes: OpenSSL's error queue is cleared before each call, so that errors are attributed
 * correctly. In TLS 1.3 the server can reject the client certificate after the handshake appears
 * complete, so a failed write also checks for a pending alert. */
#include "common/net/tls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/net/tls_internal.h"

struct net_tls {
    SSL_CTX *ctx;
    bool any_name;
    bool has_client_cert;
};

struct tls_layer {
    struct net_layer layer;
    SSL *ssl;
    bool has_client_cert;
    bool is_open;
    bool broken;
    struct err_text verify_error; /* why the server certificate was rejected, or "" */
    char host[];
};

static struct tls_layer *tls_layer_of(struct net_layer *l)
{
    return CONTAINER_OF(l, struct tls_layer, layer);
}

/* OpenSSL's certificate verification callback. Records the first error in the chain. */
static int on_verify(int verified, X509_STORE_CTX *store)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_layer *t = SSL_get_ex_data(ssl, 0);
    if (verified == 0 && t->verify_error.text[0] == '\0') {
        net_tls_describe_verify_error(store, t->host, &t->verify_error);
    }
    return verified;
}

static enum err configure_context(struct net_tls *tls, const struct net_tls_options *o,
                                  struct err_text *text)
{
    SSL_CTX *ctx = tls->ctx;
    long min_version = o->require_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION;
    SSL_CTX_set_min_proto_version(ctx, min_version);
    SSL_CTX_set_mode(ctx, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, on_verify);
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
    struct net_tls *tls = mem_zalloc(sizeof *tls);
    tls->ctx = SSL_CTX_new(TLS_client_method());
    tls->any_name = o->skip_hostname_verification;
    tls->has_client_cert = o->keystore.name != NULL;
    ASSERT(tls->ctx != NULL);
    enum err e = configure_context(tls, o, text);
    if (e != ERR_NONE) {
        net_tls_free(tls);
        return e;
    }
    *out = tls;
    return ERR_NONE;
}

void net_tls_free(struct net_tls *tls)
{
    if (tls != NULL) {
        SSL_CTX_free(tls->ctx);
        mem_free(tls);
    }
}

static enum net_step fail_handshake(struct tls_layer *t, int error, enum err *reason,
                                    struct err_text *why)
{
    t->broken = true;
    if (t->verify_error.text[0] != '\0') {
        *reason = ERR_ACCESS;
        *why = t->verify_error;
    } else if (error == SSL_ERROR_SSL) {
        *reason = net_tls_describe_error(ERR_peek_error(), t->has_client_cert, why);
    } else {
        /* A plaintext listener reads the ClientHello as an oversized frame and disconnects. */
        *reason = ERR_CLOSED;
        err_set(why, "the broker closed the connection during the TLS handshake: the listener's "
                     "security.protocol may be PLAINTEXT or SASL_PLAINTEXT");
    }
    ERR_clear_error();
    return NET_STEP_FAILED;
}

static enum net_step tls_open(struct net_layer *l, int fd, enum err *reason, struct err_text *why)
{
    struct tls_layer *t = tls_layer_of(l);
    if (t->verify_error.text[0] != '\0') {
        return fail_handshake(t, SSL_ERROR_NONE, reason, why);
    }
    SSL_set_fd(t->ssl, fd);
    ERR_clear_error();
    int n = SSL_do_handshake(t->ssl);
    if (n == 1) {
        t->is_open = true;
        return NET_STEP_OPEN;
    }
    int error = SSL_get_error(t->ssl, n);
    if (error == SSL_ERROR_WANT_READ) {
        return NET_STEP_READ;
    }
    return error == SSL_ERROR_WANT_WRITE ? NET_STEP_WRITE : fail_handshake(t, error, reason, why);
}

/* Converts a failed SSL_read or SSL_write (`n` <= 0) to the return value and errno of read(2). */
static ssize_t translate_io_error(struct tls_layer *t, int n, struct err_text *why)
{
    int error = SSL_get_error(t->ssl, n);
    int errnum = errno;
    switch (error) {
    case SSL_ERROR_WANT_READ:
    case SSL_ERROR_WANT_WRITE:
        errno = EAGAIN;
        return -1;
    case SSL_ERROR_ZERO_RETURN:
        return 0;
    case SSL_ERROR_SYSCALL:
        t->broken = true;
        errno = errnum != 0 ? errnum : ECONNRESET;
        return -1;
    default:
        t->broken = true;
        if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING) {
            ERR_clear_error();
            return 0; /* EOF without close_notify is safe because frames are length-prefixed */
        }
        net_tls_describe_error(ERR_peek_error(), t->has_client_cert, why);
        ERR_clear_error();
        errno = EPROTO;
        return -1;
    }
}

static ssize_t tls_read(struct net_layer *l, void *to, size_t size, struct err_text *why)
{
    struct tls_layer *t = tls_layer_of(l);
    ERR_clear_error();
    errno = 0;
    int n = SSL_read(t->ssl, to, size < INT32_MAX ? (int)size : INT32_MAX);
    return n > 0 ? n : translate_io_error(t, n, why);
}

static ssize_t tls_write(struct net_layer *l, const void *from, size_t size, struct err_text *why)
{
    struct tls_layer *t = tls_layer_of(l);
    ERR_clear_error();
    errno = 0;
    int n = SSL_write(t->ssl, from, (int)size);
    if (n > 0) {
        return n;
    }
    ssize_t result = translate_io_error(t, n, why);
    if (t->broken && why->text[0] == '\0') {
        int errnum = errno;
        char byte;
        ERR_clear_error();
        n = SSL_read(t->ssl, &byte, 1);
        if (n <= 0 && SSL_get_error(t->ssl, n) == SSL_ERROR_SSL) {
            translate_io_error(t, n, why);
        }
        errno = errnum;
    }
    return result;
}

static bool tls_pending(const struct net_layer *l)
{
    const struct tls_layer *t = (const struct tls_layer *)(const void *)l;
    return SSL_pending(t->ssl) > 0;
}

static void tls_free(struct net_layer *l)
{
    struct tls_layer *t = tls_layer_of(l);
    if (t->is_open && !t->broken) {
        ERR_clear_error();
        SSL_shutdown(t->ssl); /* best effort, since the socket is about to close */
        ERR_clear_error();
    }
    SSL_free(t->ssl);
    mem_free(t);
}

static const struct net_layer_ops ops = {.name = "TLS handshake",
                                         .open = tls_open,
                                         .read = tls_read,
                                         .write = tls_write,
                                         .pending = tls_pending,
                                         .free = tls_free};

struct net_layer *net_tls_layer(const struct net_tls *tls, const char *host)
{
    size_t size = strlen(host) + 1;
    struct tls_layer *t = mem_zalloc(sizeof *t + size);
    struct in6_addr numeric;
    bool is_name =
        inet_pton(AF_INET, host, &numeric) != 1 && inet_pton(AF_INET6, host, &numeric) != 1;
    t->layer.ops = &ops;
    t->has_client_cert = tls->has_client_cert;
    memcpy(t->host, host, size);
    t->ssl = SSL_new(tls->ctx);
    ASSERT(t->ssl != NULL);
    SSL_set_ex_data(t->ssl, 0, t);
    SSL_set_connect_state(t->ssl);
    X509_VERIFY_PARAM *verify_params = SSL_get0_param(t->ssl);
    if (is_name) {
        SSL_set_tlsext_host_name(t->ssl, t->host);
    }
    if (!tls->any_name) {
        /* OpenSSL would treat an empty name as a request to skip host name verification. */
        bool set = size > 1 && (is_name ? X509_VERIFY_PARAM_set1_host(verify_params, host, 0)
                                        : X509_VERIFY_PARAM_set1_ip_asc(verify_params, host)) == 1;
        if (!set) {
            err_set(&t->verify_error, "cannot verify a certificate for the invalid host name '%s'",
                    host);
        }
    }
    return &t->layer;
}
