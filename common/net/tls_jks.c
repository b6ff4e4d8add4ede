/* The JKS format, version 2. Integers are big-endian, and the numbers below are sizes in bytes.
 *
 *   store:       magic(4) version(4) count(4) entry... checksum(20)
 *   entry:       tag(4) alias date(8), then a certificate or: key count(4) certificate...
 *   certificate: type DER
 *
 * An alias or a type has a 2-byte length prefix, and a key or DER value has a 4-byte one. */
#include "common/net/tls_jks.h"

#include <openssl/pkcs12.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"

#define JKS_MAGIC     0xfeedfeedU
#define JCEKS_MAGIC   0xcecececeU
#define CHECKSUM_SALT "Mighty Aphrodite"
#define DAMAGED       "the JKS store is damaged or incomplete; check it with `keytool -list`"

enum { JKS_VERSION = 2, TAG_PRIVATE_KEY = 1, TAG_CERTIFICATE = 2, DATE_BYTES = 8, SHA1_BYTES = 20 };

struct span {
    const uint8_t *data;
    size_t size;
};

/* After a failure, every read returns zero or an empty span. */
struct reader {
    struct span rest;
    bool failed;
};

static struct span read_bytes(struct reader *in, size_t size)
{
    in->failed = in->failed || size > in->rest.size;
    struct span bytes = {in->rest.data, in->failed ? 0 : size};
    in->rest.data += bytes.size;
    in->rest.size -= bytes.size;
    return bytes;
}

static uint32_t read_integer(struct reader *in, size_t size)
{
    struct span bytes = read_bytes(in, size);
    uint32_t value = 0;
    for (size_t i = 0; i < bytes.size; i++) {
        value = value << 8 | bytes.data[i];
    }
    return value;
}

static struct span read_prefixed(struct reader *in, size_t prefix_size)
{
    return read_bytes(in, read_integer(in, prefix_size));
}

/* Skips the certificate if `out` is NULL. */
static void read_certificate(struct reader *in, STACK_OF(X509) * out)
{
    read_prefixed(in, 2);
    struct span der = read_prefixed(in, 4);
    if (out != NULL) {
        X509 *certificate = d2i_X509(NULL, &der.data, (long)der.size);
        if (certificate == NULL || sk_X509_push(out, certificate) <= 0) {
            X509_free(certificate);
            in->failed = true;
        }
    }
}

/* Returns the number of private keys, and stores the last one in *encrypted_key. */
static int read_entries(struct reader *in, bool is_keystore, STACK_OF(X509) * certificates,
                        struct span *encrypted_key)
{
    int key_count = 0;
    for (uint32_t left = read_integer(in, 4); left > 0 && !in->failed; left--) {
        uint32_t tag = read_integer(in, 4);
        read_prefixed(in, 2);
        read_bytes(in, DATE_BYTES);
        if (tag == TAG_CERTIFICATE) {
            read_certificate(in, is_keystore ? NULL : certificates);
        } else if (tag == TAG_PRIVATE_KEY) {
            key_count++;
            *encrypted_key = read_prefixed(in, 4);
            uint32_t chain_length = read_integer(in, 4);
            for (uint32_t i = 0; i < chain_length && !in->failed; i++) {
                /* In a truststore, Java trusts a key's own certificate, but not its issuers. */
                read_certificate(in, is_keystore || i == 0 ? certificates : NULL);
            }
        } else {
            in->failed = true;
        }
    }
    return key_count;
}

/* Computes the SHA-1 digest of the password in UTF-16BE, `salt` and `data`. */
static bool compute_digest(const char *password, const char *salt, struct span data,
                           uint8_t out[SHA1_BYTES])
{
    int size = 0; /* This includes a two-byte terminator. */
    unsigned char *utf16 = OPENSSL_utf82uni(password, -1, NULL, &size);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool computed = utf16 != NULL && ctx != NULL && EVP_DigestInit(ctx, EVP_sha1()) == 1 &&
                    EVP_DigestUpdate(ctx, utf16, (size_t)size - 2) == 1 &&
                    EVP_DigestUpdate(ctx, salt, strlen(salt)) == 1 &&
                    EVP_DigestUpdate(ctx, data.data, data.size) == 1 &&
                    EVP_DigestFinal(ctx, out, NULL) == 1;
    EVP_MD_CTX_free(ctx);
    OPENSSL_clear_free(utf16, (size_t)size);
    return computed;
}

static bool digest_matches(const char *password, const char *salt, struct span data,
                           const uint8_t *expected)
{
    uint8_t digest[SHA1_BYTES];
    return compute_digest(password, salt, data, digest) &&
           CRYPTO_memcmp(digest, expected, SHA1_BYTES) == 0;
}

/* `sealed` holds a seed, a PKCS 8 key XORed with a key stream, and the digest of the plain key.
 * Each block of the key stream is the digest of the previous block, starting from the seed. */
static const char *decrypt_key(struct span sealed, const char *password, EVP_PKEY **key)
{
    uint8_t block[SHA1_BYTES];
    if (sealed.size <= 2 * sizeof block) {
        return DAMAGED;
    }
    size_t size = sealed.size - 2 * sizeof block;
    uint8_t *plain = mem_dup(sealed.data + SHA1_BYTES, size);
    memcpy(block, sealed.data, SHA1_BYTES);
    bool decrypted = password != NULL;
    for (size_t i = 0; decrypted && i < size; i++) {
        if (i % SHA1_BYTES == 0) {
            decrypted = compute_digest(password, "", (struct span){block, SHA1_BYTES}, block);
        }
        plain[i] ^= block[i % SHA1_BYTES];
    }
    const char *problem = "cannot decrypt the private key: ssl.key.password is wrong or missing";
    struct span der = {plain, size};
    if (decrypted && digest_matches(password, "", der, sealed.data + SHA1_BYTES + size)) {
        PKCS8_PRIV_KEY_INFO *info = d2i_PKCS8_PRIV_KEY_INFO(NULL, &der.data, (long)size);
        *key = info != NULL ? EVP_PKCS82PKEY(info) : NULL;
        PKCS8_PRIV_KEY_INFO_free(info);
        problem = *key != NULL ? NULL : "the private key's type is unsupported; use RSA or EC";
    }
    OPENSSL_cleanse(block, sizeof block);
    OPENSSL_cleanse(plain, size);
    mem_free(plain);
    return problem;
}

/* `der` is an EncryptedPrivateKeyInfo (RFC 5208), which OpenSSL represents as X509_SIG. */
static const char *read_key(struct span der, const char *password, EVP_PKEY **key)
{
    X509_SIG *info = d2i_X509_SIG(NULL, &der.data, (long)der.size);
    if (info == NULL) {
        return DAMAGED;
    }
    const ASN1_OCTET_STRING *octets;
    X509_SIG_get0(info, NULL, &octets);
    struct span sealed = {ASN1_STRING_get0_data(octets), (size_t)ASN1_STRING_length(octets)};
    const char *problem = decrypt_key(sealed, password, key);
    X509_SIG_free(info);
    return problem;
}

bool jks_has_magic(const struct net_tls_store *store)
{
    uint32_t magic = read_integer(&(struct reader){.rest = {store->data, store->size}}, 4);
    return magic == JKS_MAGIC || magic == JCEKS_MAGIC;
}

const char *jks_read(const struct net_tls_store *store, STACK_OF(X509) * certificates,
                     EVP_PKEY **key)
{
    ASSERT(certificates != NULL);
    struct reader in = {.rest = {store->data, store->size}};
    uint32_t magic = read_integer(&in, 4);
    uint32_t version = read_integer(&in, 4);
    if (!in.failed && (magic != JKS_MAGIC || version != JKS_VERSION)) {
        return "JCEKS and JKS versions other than 2 are not supported; convert the file with "
               "`keytool -importkeystore -srckeystore OLD -destkeystore NEW -deststoretype PKCS12`";
    }
    struct span encrypted_key = {0};
    int key_count = read_entries(&in, key != NULL, certificates, &encrypted_key);
    struct span contents = {store->data, store->size - in.rest.size};
    struct span checksum = read_bytes(&in, SHA1_BYTES);
    if (in.failed) {
        return DAMAGED;
    }
    if (store->password != NULL &&
        !digest_matches(store->password, CHECKSUM_SALT, contents, checksum.data)) {
        return "cannot open the store: the password is wrong, or the file is damaged";
    }
    if (sk_X509_num(certificates) == 0) {
        return key != NULL ? "no private key with a certificate found" : "no certificate found";
    }
    if (key == NULL) {
        return NULL;
    }
    if (key_count > 1) {
        return "the store has several private keys; remove all but one with `keytool -delete`";
    }
    return read_key(encrypted_key,
                    store->key_password != NULL ? store->key_password : store->password, key);
}
