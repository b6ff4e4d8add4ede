#include "tests/support/certs.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/x509v3.h>

#include "common/base/mem.h"

static void add_extension(X509 *x, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX ctx;
    X509V3_set_ctx(&ctx, issuer, x, NULL, NULL, 0);
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, &ctx, nid, value);
    assert_non_null(e);
    assert_int_equal(X509_add_ext(x, e, -1), 1);
    X509_EXTENSION_free(e);
}

struct cert cert_new(const char *name, const char *alt, long from_s, long to_s,
                     const struct cert *ca)
{
    static long serial = 1;
    struct cert c = {.x509 = X509_new(), .key = EVP_EC_gen("P-256")};
    assert_non_null(c.key);
    X509_set_version(c.x509, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(c.x509), serial++);
    X509_gmtime_adj(X509_getm_notBefore(c.x509), from_s);
    X509_gmtime_adj(X509_getm_notAfter(c.x509), to_s);
    X509_NAME *subject = X509_get_subject_name(c.x509);
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const unsigned char *)name, -1, -1,
                               0);
    X509_set_pubkey(c.x509, c.key);
    X509 *issuer = ca != NULL ? ca->x509 : c.x509;
    X509_set_issuer_name(c.x509, X509_get_subject_name(issuer));
    add_extension(c.x509, issuer, NID_basic_constraints,
                  ca != NULL ? "CA:FALSE" : "critical,CA:TRUE");
    if (alt != NULL) {
        add_extension(c.x509, issuer, NID_subject_alt_name, alt);
    }
    assert_true(X509_sign(c.x509, ca != NULL ? ca->key : c.key, EVP_sha256()) > 0);
    return c;
}

void cert_free(struct cert *c)
{
    X509_free(c->x509);
    EVP_PKEY_free(c->key);
}

char *cert_pem(const struct cert *c, bool key, const char *password)
{
    BIO *bio = BIO_new(BIO_s_mem());
    char *text;
    PEM_write_bio_X509(bio, c->x509);
    if (key) {
        assert_int_equal(PEM_write_bio_PKCS8PrivateKey(bio, c->key,
                                                       password ? EVP_aes_128_cbc() : NULL, NULL, 0,
                                                       NULL, (void *)(uintptr_t)password),
                         1);
    }
    long size = BIO_get_mem_data(bio, &text);
    char *copy = mem_zalloc((size_t)size + 1);
    memcpy(copy, text, (size_t)size);
    BIO_free(bio);
    return copy;
}

size_t cert_pkcs12(const struct cert *c, bool key, const char *password, uint8_t **out)
{
    STACK_OF(X509) *others = sk_X509_new_null();
    sk_X509_push(others, c->x509);
    PKCS12 *store = PKCS12_create(password, "x", key ? c->key : NULL, key ? c->x509 : NULL,
                                  key ? NULL : others, 0, 0, 0, 0, 0);
    assert_non_null(store);
    *out = NULL;
    int size = i2d_PKCS12(store, out);
    assert_true(size > 0);
    PKCS12_free(store);
    sk_X509_free(others);
    return (size_t)size;
}

struct tls_server {
    SSL_CTX *ctx;
    int fd;
    uint16_t port;
    bool got_close_notify;
    pthread_t thread;
};

static void *serve(void *ctx)
{
    struct tls_server *s = ctx;
    char data[32 * 1024];
    int fd = accept(s->fd, NULL, NULL);
    SSL *ssl = SSL_new(s->ctx);
    SSL_set_fd(ssl, fd);
    int n = SSL_accept(ssl);
    while (n > 0) {
        n = SSL_read(ssl, data, sizeof data);
        if (n > 0) {
            n = SSL_write(ssl, data, n);
        }
    }
    s->got_close_notify = (SSL_get_shutdown(ssl) & SSL_RECEIVED_SHUTDOWN) != 0;
    SSL_free(ssl);
    close(fd);
    return NULL;
}

struct tls_server *tls_server_new(const struct tls_server_options *o)
{
    struct tls_server *s = mem_zalloc(sizeof *s);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    s->ctx = SSL_CTX_new(TLS_server_method());
    SSL_CTX_set_cipher_list(s->ctx, "DEFAULT@SECLEVEL=0"); /* allows obsolete TLS versions */
    SSL_CTX_use_certificate(s->ctx, o->cert->x509);
    SSL_CTX_use_PrivateKey(s->ctx, o->cert->key);
    SSL_CTX_set_min_proto_version(s->ctx, o->version);
    SSL_CTX_set_max_proto_version(s->ctx, o->version);
    if (o->client_ca != NULL) {
        X509_STORE_add_cert(SSL_CTX_get_cert_store(s->ctx), o->client_ca->x509);
        SSL_CTX_set_verify(s->ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    }
    s->fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(s->fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(s->fd, 1), 0);
    getsockname(s->fd, (struct sockaddr *)&address, &size);
    s->port = ntohs(address.sin_port);
    pthread_create(&s->thread, NULL, serve, s);
    return s;
}

uint16_t tls_server_port(const struct tls_server *s)
{
    return s->port;
}

bool tls_server_end(struct tls_server *s)
{
    shutdown(s->fd, SHUT_RDWR); /* unblocks accept() if no client connected */
    pthread_join(s->thread, NULL);
    close(s->fd);
    SSL_CTX_free(s->ctx);
    bool got_close_notify = s->got_close_notify;
    mem_free(s);
    return got_close_notify;
}
