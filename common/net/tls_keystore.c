/* Loads certificates and keys in PEM, PKCS 12 or JKS format into an SSL_CTX. */
#include <openssl/provider.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/net/tls_internal.h"
#include "common/net/tls_jks.h"
#include "common/net/tls_private_key.h"

/* A pem_password_cb that never prompts on the terminal, even if no password is configured. */
static int password_callback(char *to, int size, int writing, void *ctx)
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

static OSSL_PROVIDER *legacy_provider;

static void load_legacy_provider(void)
{
    legacy_provider = OSSL_PROVIDER_try_load(NULL, "legacy", 1);
}

/* Java 8 and OpenSSL 1 encrypt stores and keys with RC2 or DES, which Kafka still reads. The
 * provider stays loaded, because other threads may be using OpenSSL. It adds no TLS cipher suite.
 */
static bool enable_legacy_ciphers(void)
{
    static CRYPTO_ONCE once = CRYPTO_ONCE_STATIC_INIT;
    return CRYPTO_THREAD_run_once(&once, load_legacy_provider) == 1 && legacy_provider != NULL;
}

static EVP_PKEY *read_private_key(const void *pem, size_t size, const char *password)
{
    BIO *bio = BIO_new_mem_buf(pem, (int)size);
    EVP_PKEY *key =
        PEM_read_bio_PrivateKey(bio, NULL, password_callback, (void *)(uintptr_t)password);
    BIO_free(bio);
    ERR_clear_error();
    return key;
}

EVP_PKEY *net_tls_read_private_key(const void *pem, size_t size, const char *password)
{
    EVP_PKEY *key = read_private_key(pem, size, password);
    return key == NULL && password != NULL && enable_legacy_ciphers()
               ? read_private_key(pem, size, password)
               : key;
}

static enum err invalid_store(const struct net_tls_store *s, const char *problem,
                              struct err_text *text)
{
    err_set(text, "%s: %s", s->name, problem);
    ERR_clear_error();
    return ERR_INVALID;
}

/* Reports that OpenSSL rejected a certificate. */
static enum err invalid_certificate(const struct net_tls_store *s, struct err_text *text)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    err_set(text, "%s: a certificate cannot be used: %s", s->name,
            reason != NULL ? reason : "unknown reason");
    ERR_clear_error();
    return ERR_INVALID;
}

static enum err add_trusted_certificate(SSL_CTX *ctx, X509 *certificate)
{
    /* A server names its CAs, so that a client with several certificates can choose one. */
    bool added = X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), certificate) == 1 &&
                 SSL_CTX_add_client_CA(ctx, certificate) == 1;
    return added ? ERR_NONE : ERR_INVALID;
}

/* The first certificate identifies this end of the connection. The others form its chain. */
static enum err add_own_certificate(SSL_CTX *ctx, X509 *certificate, bool first)
{
    if (first) {
        return SSL_CTX_use_certificate(ctx, certificate) == 1 ? ERR_NONE : ERR_INVALID;
    }
    X509_up_ref(certificate); /* the context takes ownership of one reference */
    return SSL_CTX_add_extra_chain_cert(ctx, certificate) == 1 ? ERR_NONE : ERR_INVALID;
}

static enum err use_key(SSL_CTX *ctx, const struct net_tls_store *s, EVP_PKEY *key,
                        struct err_text *text)
{
    if (SSL_CTX_use_PrivateKey(ctx, key) != 1 || SSL_CTX_check_private_key(ctx) != 1) {
        return invalid_store(s, "the private key does not match the first certificate", text);
    }
    return ERR_NONE;
}

static enum err load_pem(SSL_CTX *ctx, const struct net_tls_store *s, bool is_keystore,
                         struct err_text *text)
{
    BIO *bio = BIO_new_mem_buf(s->data, (int)s->size);
    int count = 0;
    enum err e = ERR_NONE;
    X509 *certificate;
    while (e == ERR_NONE &&
           (certificate = PEM_read_bio_X509(bio, NULL, password_callback, NULL)) != NULL) {
        e = is_keystore ? add_own_certificate(ctx, certificate, count == 0)
                        : add_trusted_certificate(ctx, certificate);
        X509_free(certificate);
        count++;
    }
    BIO_free(bio);
    if (e != ERR_NONE) {
        return invalid_certificate(s, text);
    }
    if (count > 0 && ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
        return invalid_store(s, "a PEM block is damaged or incomplete", text);
    }
    ERR_clear_error(); /* OpenSSL reports the end of the input as an error */
    if (count == 0) {
        return invalid_store(s, "no certificate found", text);
    }
    if (!is_keystore) {
        return ERR_NONE;
    }
    EVP_PKEY *key = net_tls_read_private_key(s->data, s->size, s->key_password);
    if (key == NULL) {
        return invalid_store(
            s,
            s->key_password == NULL
                ? "cannot read the private key: it is missing, or encrypted and ssl.key.password "
                  "is not set"
                : "cannot read the private key: it is missing, or ssl.key.password is wrong",
            text);
    }
    e = use_key(ctx, s, key, text);
    EVP_PKEY_free(key);
    return e;
}

/* Returns the certificates that keytool has marked as trusted entries. */
static STACK_OF(X509) * trusted_entries(const PKCS12 *store, const char *password)
{
    ASN1_OBJECT *trusted_key_usage = OBJ_txt2obj("2.16.840.1.113894.746875.1.1", 1);
    STACK_OF(X509) *trusted = sk_X509_new_null();
    STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(store);
    for (int i = 0; i < sk_PKCS7_num(safes); i++) {
        PKCS7 *safe = sk_PKCS7_value(safes, i);
        STACK_OF(PKCS12_SAFEBAG) *bags = PKCS7_type_is_encrypted(safe)
                                             ? PKCS12_unpack_p7encdata(safe, password, -1)
                                             : PKCS12_unpack_p7data(safe);
        for (int j = 0; j < sk_PKCS12_SAFEBAG_num(bags); j++) {
            const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, j);
            bool is_marked =
                X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), trusted_key_usage, -1) >= 0;
            X509 *certificate = is_marked ? PKCS12_SAFEBAG_get1_cert(bag) : NULL;
            if (certificate != NULL) {
                sk_X509_push(trusted, certificate);
            }
        }
        sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    }
    sk_PKCS7_pop_free(safes, PKCS7_free);
    ASN1_OBJECT_free(trusted_key_usage);
    return trusted;
}

static enum err load_pkcs12(SSL_CTX *ctx, const struct net_tls_store *s, bool is_keystore,
                            struct err_text *text)
{
    const unsigned char *at = s->data;
    PKCS12 *store = d2i_PKCS12(NULL, &at, (long)s->size);
    EVP_PKEY *key = NULL;
    X509 *certificate = NULL;
    STACK_OF(X509) *others = NULL;
    if (store == NULL) {
        return invalid_store(s, "the format is not PEM, PKCS 12 or JKS", text);
    }
    const char *password = s->password != NULL ? s->password : s->key_password;
    bool read = PKCS12_parse(store, password, &key, &certificate, &others) == 1;
    if (!read && ERR_GET_REASON(ERR_peek_error()) == ERR_R_UNSUPPORTED && enable_legacy_ciphers()) {
        ERR_clear_error();
        read = PKCS12_parse(store, password, &key, &certificate, &others) == 1;
    }
    if (!read && !PKCS12_mac_present(store)) {
        /* Java accepts any password for a store that has none. */
        read = PKCS12_parse(store, NULL, &key, &certificate, &others) == 1;
    }
    if (read && !is_keystore && key != NULL) {
        /* As in Java, the issuers in a private key's chain are not trusted merely for being there.
         */
        sk_X509_pop_free(others, X509_free);
        others = trusted_entries(store, password);
    }
    PKCS12_free(store);
    if (!read && ERR_GET_REASON(ERR_peek_error()) == ERR_R_UNSUPPORTED) {
        return invalid_store(s,
                             "the store uses an obsolete cipher; convert it to PEM with `openssl "
                             "pkcs12 -legacy -in OLD -out NEW`",
                             text);
    }
    if (!read) {
        return invalid_store(s, "cannot open the store: the password is wrong or missing", text);
    }
    enum err e = ERR_NONE;
    int count = others != NULL ? sk_X509_num(others) : 0;
    if (is_keystore && (certificate == NULL || key == NULL)) {
        e = invalid_store(s, "no private key with a certificate found", text);
    } else if (is_keystore) {
        e = add_own_certificate(ctx, certificate, true) == ERR_NONE ? use_key(ctx, s, key, text)
                                                                    : invalid_certificate(s, text);
    } else if (certificate != NULL && add_trusted_certificate(ctx, certificate) != ERR_NONE) {
        e = invalid_certificate(s, text);
    }
    for (int i = 0; e == ERR_NONE && i < count; i++) {
        X509 *other = sk_X509_value(others, i);
        if ((is_keystore ? add_own_certificate(ctx, other, false)
                         : add_trusted_certificate(ctx, other)) != ERR_NONE) {
            e = invalid_certificate(s, text);
        }
    }
    if (e == ERR_NONE && !is_keystore && certificate == NULL && count == 0) {
        e = invalid_store(s, "no certificate found", text);
    }
    EVP_PKEY_free(key);
    X509_free(certificate);
    sk_X509_pop_free(others, X509_free);
    return e;
}

static enum err load_jks(SSL_CTX *ctx, const struct net_tls_store *s, bool is_keystore,
                         struct err_text *text)
{
    STACK_OF(X509) *certificates = sk_X509_new_null();
    EVP_PKEY *key = NULL;
    const char *problem = jks_read(s, certificates, is_keystore ? &key : NULL);
    enum err e = problem != NULL ? invalid_store(s, problem, text) : ERR_NONE;
    for (int i = 0; e == ERR_NONE && i < sk_X509_num(certificates); i++) {
        X509 *certificate = sk_X509_value(certificates, i);
        if ((is_keystore ? add_own_certificate(ctx, certificate, i == 0)
                         : add_trusted_certificate(ctx, certificate)) != ERR_NONE) {
            e = invalid_certificate(s, text);
        }
    }
    if (e == ERR_NONE && is_keystore) {
        e = use_key(ctx, s, key, text);
    }
    EVP_PKEY_free(key);
    sk_X509_pop_free(certificates, X509_free);
    return e;
}

static bool is_pem(const struct net_tls_store *s)
{
    return memmem(s->data, s->size, "-----BEGIN ", 11) != NULL;
}

enum err net_tls_load(SSL_CTX *ctx, const struct net_tls_store *s, bool is_keystore,
                      struct err_text *text)
{
    ASSERT(s->name != NULL && s->data != NULL);
    if (s->size > TLS_MAX_STORE_BYTES) {
        return invalid_store(s, "the store is larger than 16 MB", text);
    }
    if (jks_has_magic(s)) {
        return load_jks(ctx, s, is_keystore, text);
    }
    return is_pem(s) ? load_pem(ctx, s, is_keystore, text) : load_pkcs12(ctx, s, is_keystore, text);
}

static void append_pem(BIO *bio, struct bytes *out)
{
    char *data = NULL;
    size_t size = (size_t)BIO_get_mem_data(bio, &data);
    bytes_append(out, data, size);
    BIO_free(bio);
}

static void write_certificates(BIO *bio, const STACK_OF(X509) * certificates)
{
    for (int i = 0; i < sk_X509_num(certificates); i++) {
        PEM_write_bio_X509(bio, sk_X509_value(certificates, i));
    }
}

void net_tls_export_pem(const struct net_tls *tls, struct bytes *trusted, struct bytes *identity)
{
    if (trusted != NULL) {
        BIO *bio = BIO_new(BIO_s_mem());
        STACK_OF(X509) *all = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(tls->ctx));
        write_certificates(bio, all);
        sk_X509_pop_free(all, X509_free);
        append_pem(bio, trusted);
    }
    if (SSL_CTX_get0_privatekey(tls->ctx) != NULL) {
        BIO *bio = BIO_new(BIO_s_secmem());
        STACK_OF(X509) *chain = NULL;
        SSL_CTX_get_extra_chain_certs(tls->ctx, &chain);
        PEM_write_bio_X509(bio, SSL_CTX_get0_certificate(tls->ctx));
        write_certificates(bio, chain);
        PEM_write_bio_PrivateKey(bio, SSL_CTX_get0_privatekey(tls->ctx), NULL, NULL, 0, NULL, NULL);
        append_pem(bio, identity);
    }
}
