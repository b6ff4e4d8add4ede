/* Certificates and keys, out of PEM and PKCS 12 into an SSL_CTX. */
#include <string.h>

#include "common/base/assert.h"
#include "common/net/tls_internal.h"

static const uint8_t jks_magic[] = {0xfe, 0xed, 0xfe, 0xed};

/* As pem_password_cb; without a password nothing is asked for at the terminal. */
static int give_password(char *to, int size, int writing, void *ctx)
{
    const char *password = ctx;
    size_t length = password != NULL ? strlen(password) : 0;
    (void)writing;
    if (password == NULL || length > (size_t)size) {
        return -1;
    }
    memcpy(to, password, length);
    return (int)length;
}

static BIO *bio_of(const struct net_tls_store *s)
{
    return BIO_new_mem_buf(s->data, (int)s->size);
}

static enum err bad(const struct net_tls_store *s, const char *what, struct err_text *text)
{
    err_set(text, "%s: %s", s->name, what);
    ERR_clear_error();
    return ERR_INVALID;
}

/* OpenSSL did not take a certificate. */
static enum err unfit(const struct net_tls_store *s, struct err_text *text)
{
    const char *words = ERR_reason_error_string(ERR_peek_error());
    err_set(text, "%s: a certificate in it cannot be used: %s", s->name,
            words != NULL ? words : "no reason is given");
    ERR_clear_error();
    return ERR_INVALID;
}

static enum err trust(SSL_CTX *ctx, X509 *certificate)
{
    return X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), certificate) == 1 ? ERR_NONE
                                                                              : ERR_INVALID;
}

/* The first is ours, the others lead to its authority. */
static enum err present(SSL_CTX *ctx, X509 *certificate, bool first)
{
    if (first) {
        return SSL_CTX_use_certificate(ctx, certificate) == 1 ? ERR_NONE : ERR_INVALID;
    }
    X509_up_ref(certificate); /* the context takes one over */
    return SSL_CTX_add_extra_chain_cert(ctx, certificate) == 1 ? ERR_NONE : ERR_INVALID;
}

static enum err use_key(SSL_CTX *ctx, const struct net_tls_store *s, EVP_PKEY *key,
                        struct err_text *text)
{
    if (SSL_CTX_use_PrivateKey(ctx, key) != 1 || SSL_CTX_check_private_key(ctx) != 1) {
        return bad(s, "its key does not belong to its first certificate", text);
    }
    return ERR_NONE;
}

static enum err load_pem(SSL_CTX *ctx, const struct net_tls_store *s, bool own,
                         struct err_text *text)
{
    BIO *bio = bio_of(s);
    int count = 0;
    enum err e = ERR_NONE;
    X509 *certificate;
    while (e == ERR_NONE &&
           (certificate = PEM_read_bio_X509(bio, NULL, give_password, NULL)) != NULL) {
        e = own ? present(ctx, certificate, count == 0) : trust(ctx, certificate);
        X509_free(certificate);
        count++;
    }
    BIO_free(bio);
    if (e != ERR_NONE) {
        return unfit(s, text);
    }
    ERR_clear_error(); /* the end of the text is one */
    if (count == 0) {
        return bad(s, "there is no certificate in it", text);
    }
    if (!own) {
        return ERR_NONE;
    }
    bio = bio_of(s);
    EVP_PKEY *key =
        PEM_read_bio_PrivateKey(bio, NULL, give_password, (void *)(uintptr_t)s->password);
    BIO_free(bio);
    if (key == NULL) {
        return bad(s,
                   s->password == NULL ? "its private key cannot be read: it is missing, or "
                                         "encrypted and ssl.key.password is not given"
                                       : "its private key cannot be read: it is missing, or "
                                         "ssl.key.password is wrong",
                   text);
    }
    e = use_key(ctx, s, key, text);
    EVP_PKEY_free(key);
    return e;
}

static enum err load_pkcs12(SSL_CTX *ctx, const struct net_tls_store *s, bool own,
                            struct err_text *text)
{
    const unsigned char *at = s->data;
    PKCS12 *store = d2i_PKCS12(NULL, &at, (long)s->size);
    EVP_PKEY *key = NULL;
    X509 *certificate = NULL;
    STACK_OF(X509) *others = NULL;
    if (store == NULL) {
        return bad(s, "it is neither PEM nor PKCS 12", text);
    }
    bool read = PKCS12_parse(store, s->password, &key, &certificate, &others) == 1;
    PKCS12_free(store);
    if (!read) {
        return bad(s, "it cannot be opened: its password is wrong or missing", text);
    }
    enum err e = ERR_NONE;
    int count = others != NULL ? sk_X509_num(others) : 0;
    if (own && (certificate == NULL || key == NULL)) {
        e = bad(s, "there is no private key with its certificate in it", text);
    } else if (own) {
        e = present(ctx, certificate, true) == ERR_NONE ? use_key(ctx, s, key, text)
                                                        : unfit(s, text);
    } else if (certificate != NULL && trust(ctx, certificate) != ERR_NONE) {
        e = unfit(s, text);
    }
    for (int i = 0; e == ERR_NONE && i < count; i++) {
        X509 *other = sk_X509_value(others, i);
        if ((own ? present(ctx, other, false) : trust(ctx, other)) != ERR_NONE) {
            e = unfit(s, text);
        }
    }
    if (e == ERR_NONE && !own && certificate == NULL && count == 0) {
        e = bad(s, "there is no certificate in it", text);
    }
    EVP_PKEY_free(key);
    X509_free(certificate);
    sk_X509_pop_free(others, X509_free);
    return e;
}

enum err net_tls_load(SSL_CTX *ctx, const struct net_tls_store *s, bool own, struct err_text *text)
{
    ASSERT(s->name != NULL && s->data != NULL);
    if (s->size > TLS_MAX_STORE_BYTES) {
        return bad(s, "it is larger than 16 MB", text);
    }
    if (s->size >= sizeof jks_magic && memcmp(s->data, jks_magic, sizeof jks_magic) == 0) {
        return bad(s,
                   "it is a Java keystore (JKS), which only Java reads; `keytool -importkeystore "
                   "-srckeystore OLD -destkeystore NEW -deststoretype PKCS12` makes one that is "
                   "read here",
                   text);
    }
    bool pem = memmem(s->data, s->size, "-----BEGIN ", 11) != NULL;
    return pem ? load_pem(ctx, s, own, text) : load_pkcs12(ctx, s, own, text);
}
