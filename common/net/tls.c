/* Happy path: the TLS handshake advances whenever the socket is ready. Afterwards, reads and writes
 * go through OpenSSL. A large write gathers its records in a buffer, to send them with one system
 * call.
 *
 * Failure modes: OpenSSL's error queue is cleared before each call, so that errors are attributed
 * correctly. In TLS 1.3 the server can reject the client certificate after the handshake appears
 * complete, so a failed write also checks for a pending alert. */
#include "common/net/tls.h"

#include <arpa/inet.h>

#include "common/net/tls_internal.h"

/* A connection whose socket is full keeps its buffer. The process therefore has a limited number of
 * them, and writes each record separately while all are in use. */
enum { GATHER_BYTES = 128 << 10, GATHER_OVERHEAD_BYTES = 1024, GATHER_BUFFERS_MAX = 16 };
static _Atomic int gather_buffer_count;

struct tls_layer {
    struct net_layer layer;
    struct net_tls context; /* holds references to the SSL_CTX and, until open, the CRLs */
    SSL *ssl;    /* created by the first handshake step, so that a silent client costs little */
    BIO *gather; /* NULL, or the buffer in front of the socket; `ssl` owns it */
    size_t gathered_bytes; /* plaintext that is encrypted, but not yet reported as written */
    bool is_server;
    bool is_open;
    bool broken;
    bool has_proxy_header;              /* the client began with a header of the PROXY protocol */
    bool needs_input;                   /* OpenSSL has no complete record in its buffer */
    struct err_text *verify_error;      /* during a handshake step, receives a certificate error */
    struct net_tls_expiry *peer_expiry; /* may be NULL */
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
    const char *host = t->is_server ? NULL : t->host;
    bool is_accepted = net_tls_review_certificate(&t->context, store, verified != 0, host);
    if (!is_accepted && t->verify_error != NULL && t->verify_error->text[0] == '\0') {
        net_tls_describe_verify_error(store, host, t->verify_error);
    }
    return is_accepted;
}

/* OpenSSL recognizes HTTP in place of the first record, but not versions 1 and 2 of PROXY. */
static void on_first_header(UNUSED int is_sent, UNUSED int version, int type, const void *data,
                            size_t size, SSL *ssl, UNUSED void *arg)
{
    struct tls_layer *t = SSL_get_ex_data(ssl, 0);
    if (type == SSL3_RT_HEADER && size >= 4) {
        t->has_proxy_header = memcmp(data, "PROX", 4) == 0 || memcmp(data, "\r\n\r\n", 4) == 0;
        SSL_set_msg_callback(ssl, NULL);
    }
}

/* Explains the error in OpenSSL's queue. */
static enum err describe_error(const struct tls_layer *t, struct err_text *why)
{
    if (t->has_proxy_header) {
        return ERR_FAIL(why, ERR_UNSUPPORTED,
                        "received a PROXY protocol header, which is not supported: turn it off in "
                        "the load balancer");
    }
    bool has_certificate = SSL_get_certificate(t->ssl) != NULL;
    return t->is_server ? net_tls_describe_server_error(ERR_peek_error(), why)
                        : net_tls_describe_error(ERR_peek_error(), has_certificate, why);
}

static enum net_step fail_handshake(struct tls_layer *t, int error, enum err *reason,
                                    struct err_text *why)
{
    /* OpenSSL reports a reset as a failed system call, but an orderly close as a protocol error. */
    bool is_closed = error != SSL_ERROR_SSL ||
                     ERR_GET_REASON(ERR_peek_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING;
    t->broken = true;
    if (why->text[0] != '\0') {
        *reason = ERR_ACCESS; /* The peer's certificate could not be verified. */
    } else if (!is_closed) {
        *reason = describe_error(t, why);
    } else if (t->is_server) {
        *reason = ERR_CLOSED;
        err_set(why, "the client closed the connection");
    } else {
        /* A plaintext listener reads the ClientHello as an oversized frame and disconnects. */
        *reason = ERR_CLOSED;
        err_set(why, "the broker closed the connection during the TLS handshake: its "
                     "security.protocol may be PLAINTEXT or SASL_PLAINTEXT, or it is at a "
                     "connection limit");
    }
    ERR_clear_error();
    return NET_STEP_FAILED;
}

/* Sets the server name to send and to verify. Returns false if the name is invalid. */
static bool set_host(struct tls_layer *t)
{
    struct in6_addr numeric;
    bool is_name =
        inet_pton(AF_INET, t->host, &numeric) != 1 && inet_pton(AF_INET6, t->host, &numeric) != 1;
    if (is_name) {
        SSL_set_tlsext_host_name(t->ssl, t->host);
    }
    if (t->context.any_name) {
        return true;
    }
    /* OpenSSL would treat an empty name as a request to skip host name verification. */
    X509_VERIFY_PARAM *params = SSL_get0_param(t->ssl);
    return t->host[0] != '\0' && (is_name ? X509_VERIFY_PARAM_set1_host(params, t->host, 0)
                                          : X509_VERIFY_PARAM_set1_ip_asc(params, t->host)) == 1;
}

static bool start_session(struct tls_layer *t, int fd)
{
    t->ssl = SSL_new(t->context.ctx);
    ASSERT(t->ssl != NULL);
    SSL_set_ex_data(t->ssl, 0, t);
    SSL_set_fd(t->ssl, fd);
    SSL_set_verify(t->ssl, t->is_server ? t->context.server_verify_mode : SSL_VERIFY_PEER,
                   on_verify);
    if (t->is_server) {
        SSL_set_mode(t->ssl, SSL_MODE_NO_AUTO_CHAIN); /* Send exactly the keystore's chain. */
        SSL_set_msg_callback(t->ssl, on_first_header);
        SSL_set_accept_state(t->ssl);
        return true;
    }
    SSL_set_connect_state(t->ssl);
    return set_host(t);
}

static enum net_step tls_open(struct net_layer *l, int fd, enum err *reason, struct err_text *why)
{
    struct tls_layer *t = tls_layer_of(l);
    if (t->ssl == NULL && !start_session(t, fd)) {
        err_set(why, "cannot verify a certificate for the invalid host name '%s'", t->host);
        return fail_handshake(t, SSL_ERROR_NONE, reason, why);
    }
    ERR_clear_error();
    why->text[0] = '\0';
    t->verify_error = why;
    int n = SSL_do_handshake(t->ssl);
    t->verify_error = NULL;
    if (n == 1) {
        t->is_open = true;
        sk_X509_CRL_pop_free(t->context.crls, X509_CRL_free); /* They can be large. */
        t->context.crls = NULL;
        const X509 *peer = SSL_get0_peer_certificate(t->ssl);
        if (t->peer_expiry != NULL && peer != NULL) {
            net_tls_find_expiry(peer, SSL_get0_verified_chain(t->ssl), t->peer_expiry);
        }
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
        describe_error(t, why);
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
    t->needs_input = n <= 0;
    return n > 0 ? n : translate_io_error(t, n, why);
}

/* Explains a failed write with the peer's alert, if one has arrived. Preserves errno. */
static void read_alert(struct tls_layer *t, struct err_text *why)
{
    if (t->broken && why->text[0] == '\0') {
        int errnum = errno;
        char byte;
        ERR_clear_error();
        int n = SSL_read(t->ssl, &byte, 1);
        if (n <= 0 && SSL_get_error(t->ssl, n) == SSL_ERROR_SSL) {
            translate_io_error(t, n, why);
        }
        errno = errnum;
    }
}

static void begin_gathering(struct tls_layer *t)
{
    if (atomic_fetch_add(&gather_buffer_count, 1) >= GATHER_BUFFERS_MAX) {
        gather_buffer_count--;
        return;
    }
    BIO *socket = SSL_get_rbio(t->ssl);
    t->gather = BIO_new(BIO_f_buffer());
    long is_allocated = BIO_set_write_buffer_size(t->gather, GATHER_BYTES + GATHER_OVERHEAD_BYTES);
    ASSERT(is_allocated == 1);
    BIO_up_ref(socket);
    SSL_set0_wbio(t->ssl, BIO_push(t->gather, socket));
}

/* Sends the gathered records and frees their buffer. Returns false, with errno set, if some remain.
 */
static bool end_gathering(struct tls_layer *t)
{
    if (BIO_flush(t->gather) <= 0) {
        t->broken = !BIO_should_retry(t->gather);
        errno = t->broken ? errno : EAGAIN;
        return false;
    }
    /* BIO_pop would be wrong: OpenSSL can put a buffer of its own in front, as for a KeyUpdate. */
    BIO *socket = SSL_get_rbio(t->ssl);
    BIO_up_ref(socket);
    SSL_set0_wbio(t->ssl, socket);
    t->gather = NULL;
    gather_buffer_count--;
    return true;
}

/* Encrypts one record, or as many as the buffer holds. Returns the result of the last SSL_write. */
static int encrypt_records(struct tls_layer *t, const uint8_t *from, size_t size)
{
    if (t->gather == NULL && size > 2 * SSL3_RT_MAX_PLAIN_LENGTH) {
        begin_gathering(t);
    }
    int n = 0;
    do {
        n = SSL_write(t->ssl, from + t->gathered_bytes, (int)(size - t->gathered_bytes));
        t->gathered_bytes += (size_t)MAX(n, 0);
    } while (n > 0 && t->gather != NULL && t->gathered_bytes < size);
    return n;
}

/* Bytes count as written only once the socket has them, so the caller's queue shows all output. */
static ssize_t tls_write(struct net_layer *l, const void *from, size_t size, struct err_text *why)
{
    struct tls_layer *t = tls_layer_of(l);
    ERR_clear_error();
    errno = 0;
    int n = t->gathered_bytes > 0 ? 1 : encrypt_records(t, from, MIN(size, GATHER_BYTES));
    if (n <= 0 || (t->gather != NULL && !end_gathering(t))) {
        ssize_t result = n <= 0 ? translate_io_error(t, n, why) : -1;
        read_alert(t, why);
        return result;
    }
    size_t written = MIN(t->gathered_bytes, size);
    t->gathered_bytes -= written;
    return (ssize_t)written;
}

static bool tls_pending(const struct net_layer *l)
{
    const struct tls_layer *t = (const struct tls_layer *)(const void *)l;
    return !t->needs_input && SSL_has_pending(t->ssl) == 1;
}

static void tls_free(struct net_layer *l)
{
    struct tls_layer *t = tls_layer_of(l);
    if (t->is_open && !t->broken) {
        ERR_clear_error();
        SSL_shutdown(t->ssl); /* best effort, since the socket is about to close */
        ERR_clear_error();
    }
    gather_buffer_count -= t->gather != NULL;
    SSL_free(t->ssl);
    sk_X509_CRL_pop_free(t->context.crls, X509_CRL_free);
    SSL_CTX_free(t->context.ctx);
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
    t->layer.ops = &ops;
    t->context = *tls;
    SSL_CTX_up_ref(tls->ctx);
    t->context.crls = tls->crls != NULL ? sk_X509_CRL_dup(tls->crls) : NULL;
    for (int i = 0; i < sk_X509_CRL_num(t->context.crls); i++) {
        X509_CRL_up_ref(sk_X509_CRL_value(t->context.crls, i));
    }
    memcpy(t->host, host, size);
    return &t->layer;
}

struct net_layer *net_tls_server_layer(const struct net_tls *tls)
{
    struct net_layer *layer = net_tls_layer(tls, "");
    tls_layer_of(layer)->is_server = true;
    return layer;
}

bool net_tls_peer_subject(struct net_layer *layer, struct bytes *out)
{
    const struct tls_layer *t = tls_layer_of(layer);
    ASSERT(t->is_open);
    const X509 *certificate = SSL_get0_peer_certificate(t->ssl);
    if (certificate != NULL) {
        net_tls_append_subject(X509_get_subject_name(certificate), out);
    }
    return certificate != NULL;
}

net_tls_chain *net_tls_peer_chain(struct net_layer *layer)
{
    net_tls_chain *chain = SSL_get0_verified_chain(tls_layer_of(layer)->ssl);
    return chain != NULL ? X509_chain_up_ref(chain) : NULL;
}

void net_tls_watch_peer(struct net_layer *layer, struct net_tls_expiry *out)
{
    tls_layer_of(layer)->peer_expiry = out;
}
