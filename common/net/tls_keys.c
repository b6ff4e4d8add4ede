/* Chooses among the keys of a keystore, so that peers see the certificate that Kafka would present.
 * Source: Java's SunX509 key manager. Like its PKIX one, this avoids keys that cannot work. */
#include "common/net/tls_internal.h"

typedef int (*security_callback)(const SSL *ssl, const SSL_CTX *ctx, int operation, int bits,
                                 int nid, void *other, void *keys);

/* Belongs to an SSL_CTX, which connections keep alive after a reload. */
struct keys {
    security_callback default_security;
    size_t count;
    struct tls_key items[]; /* In the order of preference. */
};

static int keys_index;

static void free_keys(UNUSED void *ctx, void *pointer, UNUSED CRYPTO_EX_DATA *data,
                      UNUSED int index, UNUSED long number, UNUSED void *argument)
{
    struct keys *keys = pointer;
    for (size_t i = 0; keys != NULL && i < keys->count; i++) {
        tls_key_free(&keys->items[i]);
    }
    mem_free(keys);
}

static void allocate_keys_index(void)
{
    keys_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, free_keys);
}

static int get_keys_index(void)
{
    static CRYPTO_ONCE once = CRYPTO_ONCE_STATIC_INIT;
    int done = CRYPTO_THREAD_run_once(&once, allocate_keys_index);
    ASSERT(done == 1 && keys_index >= 0);
    return keys_index;
}

static bool is_usable(const struct tls_key *key, bool allow_weak, struct err_text *why)
{
    if (X509_check_private_key(key->certificate, key->key) != 1) {
        return ERR_FAIL(why, false,
                        "the private key does not match the first certificate of its chain");
    }
    bool is_strong_enough = net_tls_is_strong_enough(key->certificate, allow_weak, why);
    for (int i = 0; is_strong_enough && i < sk_X509_num(key->issuers); i++) {
        is_strong_enough =
            net_tls_is_strong_enough(sk_X509_value(key->issuers, i), allow_weak, why);
    }
    return is_strong_enough;
}

static bool is_current(const X509 *certificate)
{
    return X509_cmp_current_time(X509_get0_notBefore(certificate)) < 0 &&
           X509_cmp_current_time(X509_get0_notAfter(certificate)) > 0;
}

/* Java tries elliptic curves before RSA, and takes the first key of a type in the order of a
 * HashMap of the aliases. A lower rank is better. */
static size_t rank_key(const struct tls_key *key, size_t key_count)
{
    size_t buckets = 16;
    while (key_count > buckets / 4 * 3) {
        buckets *= 2;
    }
    size_t bucket = (key->alias_hash ^ key->alias_hash >> 16) & (buckets - 1);
    return net_tls_is_rsa_or_dsa(key->key) ? buckets + bucket : bucket;
}

/* Moves the usable keys out of the store. Expired ones are kept only if there are no others. */
static struct keys *take_keys(struct tls_store *store, bool allow_weak, struct err_text *why)
{
    struct keys *keys = mem_zalloc(sizeof *keys + store->key_count * sizeof keys->items[0]);
    bool has_current =
        ARRAY_ANY(item, store->keys, store->key_count, is_current(item->certificate));
    FOR_EACH_MUTABLE(key, store->keys, store->key_count) {
        if (is_current(key->certificate) != has_current || !is_usable(key, allow_weak, why)) {
            continue;
        }
        size_t rank = rank_key(key, store->key_count);
        size_t at = keys->count++;
        for (; at > 0 && rank_key(&keys->items[at - 1], store->key_count) > rank; at--) {
            keys->items[at] = keys->items[at - 1];
        }
        keys->items[at] = *key;
        *key = (struct tls_key){0};
    }
    return keys;
}

static bool has_listed_issuer(const struct tls_key *key, const STACK_OF(X509_NAME) * authorities)
{
    for (int i = -1; i == -1 || i < sk_X509_num(key->issuers); i++) {
        const X509 *certificate = i == -1 ? key->certificate : sk_X509_value(key->issuers, i);
        for (int k = 0; k < sk_X509_NAME_num(authorities); k++) {
            if (X509_NAME_cmp(X509_get_issuer_name(certificate),
                              sk_X509_NAME_value(authorities, k)) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* `authorities` are the CAs that the server has named, or NULL. */
static const struct tls_key *choose_client_key(const struct keys *keys,
                                               const STACK_OF(X509_NAME) * authorities)
{
    const struct tls_key *best = &keys->items[0];
    int best_score = 0;
    for (const struct tls_key *key = keys->items; key < keys->items + keys->count; key++) {
        int score = (has_listed_issuer(key, authorities) ? 2 : 0) +
                    (net_tls_has_usage(key->certificate, XKU_SSL_CLIENT) ? 1 : 0);
        if (score > best_score) {
            best = key;
            best_score = score;
        }
    }
    return best;
}

static int on_certificate_request(SSL *ssl, void *keys)
{
    if (SSL_is_server(ssl)) {
        return 1;
    }
    const struct tls_key *key = choose_client_key(keys, SSL_get0_peer_CA_list(ssl));
    SSL_certs_clear(ssl);
    return SSL_use_cert_and_key(ssl, key->certificate, key->key, key->issuers, 1);
}

/* Exempts this end's certificates, which is_usable() has checked, from the security level. A lower
 * level would also allow weak key exchanges and handshake signatures. */
static int exempt_certificates(const SSL *ssl, const SSL_CTX *ctx, int operation, int bits, int nid,
                               void *other, void *keys)
{
    if (operation == SSL_SECOP_EE_KEY || operation == SSL_SECOP_CA_KEY ||
        operation == SSL_SECOP_CA_MD) {
        return 1;
    }
    return ((struct keys *)keys)->default_security(ssl, ctx, operation, bits, nid, other, NULL);
}

/* A context has one key of each type, and a later one replaces an earlier one. */
static bool install_server_keys(SSL_CTX *ctx, const struct keys *keys)
{
    bool has_server_key = ARRAY_ANY(item, keys->items, keys->count,
                                    net_tls_has_usage(item->certificate, XKU_SSL_SERVER));
    for (size_t i = keys->count; i > 0; i--) {
        const struct tls_key *key = &keys->items[i - 1];
        if (net_tls_has_usage(key->certificate, XKU_SSL_SERVER) == has_server_key &&
            SSL_CTX_use_cert_and_key(ctx, key->certificate, key->key, key->issuers, 1) != 1) {
            return false;
        }
    }
    return true;
}

enum err net_tls_use_keys(const struct net_tls *tls, struct tls_store *store, struct err_text *text)
{
    struct err_text why = {"no private key with a certificate found"};
    struct keys *keys = take_keys(store, tls->allow_weak_certificates, &why);
    SSL_CTX_set_ex_data(tls->ctx, get_keys_index(), keys);
    if (keys->count == 0) {
        return ERR_FAIL(text, ERR_INVALID, "%s", why.text);
    }
    if (keys->count > 1) {
        SSL_CTX_set_cert_cb(tls->ctx, on_certificate_request, keys);
    }
    if (tls->allow_weak_certificates) {
        keys->default_security = SSL_CTX_get_security_callback(tls->ctx);
        SSL_CTX_set0_security_ex_data(tls->ctx, keys);
        SSL_CTX_set_security_callback(tls->ctx, exempt_certificates);
    }
    ERR_clear_error();
    if (!install_server_keys(tls->ctx, keys)) {
        const char *reason = ERR_reason_error_string(ERR_peek_error());
        return ERR_FAIL(text, ERR_INVALID, "a certificate cannot be used for TLS (%s): replace it",
                        reason != NULL ? reason : "unknown reason");
    }
    return ERR_NONE;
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
    const struct keys *keys = SSL_CTX_get_ex_data(tls->ctx, get_keys_index());
    if (keys != NULL) {
        const struct tls_key *key = choose_client_key(keys, NULL);
        BIO *bio = BIO_new(BIO_s_secmem());
        PEM_write_bio_X509(bio, key->certificate);
        write_certificates(bio, key->issuers);
        PEM_write_bio_PrivateKey(bio, key->key, NULL, NULL, 0, NULL, NULL);
        append_pem(bio, identity);
    }
}

const struct tls_key *net_tls_client_key(const struct net_tls *tls)
{
    return choose_client_key(SSL_CTX_get_ex_data(tls->ctx, get_keys_index()),
                             SSL_CTX_get_client_CA_list(tls->ctx));
}
