/* The JKS format, version 2, and its variant JCEKS, which encrypts keys differently and can also
 * hold secret keys. Integers are big-endian, and the numbers below are sizes in bytes.
 *
 *   store:       magic(4) version(4) count(4) entry... checksum(20)
 *   entry:       tag(4) alias date(8), then a certificate, a sealed secret key, or:
 *                key count(4) certificate...
 *   certificate: type DER
 *
 * An alias or a type has a 2-byte length prefix, and a key or DER value has a 4-byte one. */
#include "common/net/tls_jks.h"

#include <openssl/pkcs12.h>

#include "common/net/tls_store.h"

#define JKS_MAGIC     0xfeedfeedU
#define JCEKS_MAGIC   0xcecececeU
#define CHECKSUM_SALT "Mighty Aphrodite"
#define DAMAGED       "the store is damaged or incomplete; check it with `keytool -list`"

enum { JKS_VERSION = 2, DATE_BYTES = 8, SHA1_BYTES = 20, MD5_BYTES = 16 };
enum { TAG_PRIVATE_KEY = 1, TAG_CERTIFICATE = 2, TAG_SECRET_KEY = 3 };
enum { JCEKS_SALT_BYTES = 8, JCEKS_MAX_ITERATIONS = 5000000 };
/* The type codes of the Java Object Serialization Specification, section 6.4. */
enum {
    TC_NULL = 0x70,
    TC_REFERENCE = 0x71,
    TC_CLASSDESC = 0x72,
    TC_OBJECT = 0x73,
    TC_STRING = 0x74,
    TC_ARRAY = 0x75,
    TC_ENDBLOCKDATA = 0x78
};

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

static void expect_code(struct reader *in, uint32_t code)
{
    in->failed = read_integer(in, 1) != code || in->failed;
}

static void skip_serialized_string(struct reader *in)
{
    uint32_t code = read_integer(in, 1);
    in->failed = in->failed || (code != TC_STRING && code != TC_REFERENCE);
    read_bytes(in, code == TC_STRING ? read_integer(in, 2) : 4);
}

/* Skips the description of a class without primitive fields, and those of its superclasses. */
static void skip_serialized_class(struct reader *in)
{
    uint32_t code = read_integer(in, 1);
    for (; code == TC_CLASSDESC; code = read_integer(in, 1)) {
        read_prefixed(in, 2);
        read_bytes(in, 8 + 1); /* The serial version and the flags. */
        for (uint32_t left = read_integer(in, 2); left > 0 && !in->failed; left--) {
            read_bytes(in, 1);
            read_prefixed(in, 2);
            skip_serialized_string(in);
        }
        expect_code(in, TC_ENDBLOCKDATA);
    }
    in->failed = in->failed || (code != TC_NULL && code != TC_REFERENCE);
    read_bytes(in, code == TC_REFERENCE ? 4 : 0);
}

/* A secret key has no length prefix. It is a serialized javax.crypto.SealedObject, whose fields are
 * two byte arrays and two strings. */
static void skip_secret_key(struct reader *in)
{
    read_bytes(in, 4); /* The magic number and version of the stream. */
    expect_code(in, TC_OBJECT);
    skip_serialized_class(in);
    for (int i = 0; i < 2; i++) {
        expect_code(in, TC_ARRAY);
        skip_serialized_class(in);
        read_prefixed(in, 4);
    }
    skip_serialized_string(in);
    skip_serialized_string(in);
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
 * Each block of the key stream is the digest of the previous block, starting from the seed.
 * Returns the size of the key in `plain`, or 0 if the password is wrong. */
static size_t decrypt_jks_key(struct span sealed, const char *password, uint8_t *plain)
{
    uint8_t block[SHA1_BYTES];
    if (sealed.size <= 2 * sizeof block) {
        return 0;
    }
    size_t size = sealed.size - 2 * sizeof block;
    memcpy(block, sealed.data, SHA1_BYTES);
    bool decrypted = true;
    for (size_t i = 0; decrypted && i < size; i++) {
        if (i % SHA1_BYTES == 0) {
            decrypted = compute_digest(password, "", (struct span){block, SHA1_BYTES}, block);
        }
        plain[i] = sealed.data[SHA1_BYTES + i] ^ block[i % SHA1_BYTES];
    }
    OPENSSL_cleanse(block, sizeof block);
    const uint8_t *digest = sealed.data + SHA1_BYTES + size;
    return decrypted && digest_matches(password, "", (struct span){plain, size}, digest) ? size : 0;
}

/* Java's PBEWithMD5AndTripleDES hashes each half of the salt repeatedly with the password. The two
 * digests together are the key and the initialization vector. */
static bool derive_jceks_secret(const PBEPARAM *parameters, const char *password,
                                uint8_t secret[2 * MD5_BYTES])
{
    long iterations = ASN1_INTEGER_get(parameters->iter);
    EVP_MD *md5 = EVP_MD_fetch(NULL, "MD5", NULL);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool derived = md5 != NULL && ctx != NULL && parameters->salt->length == JCEKS_SALT_BYTES &&
                   iterations > 0 && iterations <= JCEKS_MAX_ITERATIONS;
    for (size_t half = 0; derived && half < 2; half++) {
        uint8_t *digest = secret + half * MD5_BYTES;
        size_t size = JCEKS_SALT_BYTES / 2;
        memcpy(digest, parameters->salt->data + half * size, size);
        for (long i = 0; derived && i < iterations; i++, size = MD5_BYTES) {
            derived = EVP_DigestInit_ex(ctx, md5, NULL) == 1 &&
                      EVP_DigestUpdate(ctx, digest, size) == 1 &&
                      EVP_DigestUpdate(ctx, password, strlen(password)) == 1 &&
                      EVP_DigestFinal_ex(ctx, digest, NULL) == 1;
        }
    }
    EVP_MD_CTX_free(ctx);
    EVP_MD_free(md5);
    return derived;
}

/* Like decrypt_jks_key(), but a wrong password can also produce random bytes. */
static size_t decrypt_jceks_key(const PBEPARAM *parameters, struct span sealed,
                                const char *password, uint8_t *plain)
{
    uint8_t secret[2 * MD5_BYTES];
    const EVP_CIPHER *cipher = EVP_des_ede3_cbc();
    const uint8_t *vector = secret + EVP_CIPHER_get_key_length(cipher);
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    int size = 0;
    int last_size = 0;
    bool decrypted = ctx != NULL && derive_jceks_secret(parameters, password, secret) &&
                     EVP_DecryptInit(ctx, cipher, secret, vector) == 1 &&
                     EVP_DecryptUpdate(ctx, plain, &size, sealed.data, (int)sealed.size) == 1 &&
                     EVP_DecryptFinal(ctx, plain + size, &last_size) == 1;
    EVP_CIPHER_CTX_free(ctx);
    OPENSSL_cleanse(secret, sizeof secret);
    return decrypted ? (size_t)size + (size_t)last_size : 0;
}

/* `der` is an EncryptedPrivateKeyInfo (RFC 5208), which OpenSSL represents as X509_SIG. A JCEKS
 * store can have keys with either encryption, and only its own has parameters. */
static const char *read_key(struct span der, const char *password, EVP_PKEY **key)
{
    X509_SIG *encrypted = d2i_X509_SIG(NULL, &der.data, (long)der.size);
    if (encrypted == NULL) {
        return DAMAGED;
    }
    const X509_ALGOR *algorithm;
    const ASN1_OCTET_STRING *octets;
    X509_SIG_get0(encrypted, &algorithm, &octets);
    struct span sealed = {ASN1_STRING_get0_data(octets), (size_t)ASN1_STRING_length(octets)};
    PBEPARAM *parameters =
        ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(PBEPARAM), algorithm->parameter);
    size_t capacity = sealed.size + EVP_MAX_BLOCK_LENGTH;
    AUTO_FREE uint8_t *plain = mem_alloc(capacity);
    size_t size = parameters != NULL ? decrypt_jceks_key(parameters, sealed, password, plain)
                                     : decrypt_jks_key(sealed, password, plain);
    const uint8_t *at = plain;
    PKCS8_PRIV_KEY_INFO *info = d2i_PKCS8_PRIV_KEY_INFO(NULL, &at, (long)size);
    *key = info != NULL ? EVP_PKCS82PKEY(info) : NULL;
    const char *problem = info != NULL ? TLS_UNKNOWN_KEY_TYPE : TLS_WRONG_KEY_PASSWORD;
    PKCS8_PRIV_KEY_INFO_free(info);
    OPENSSL_cleanse(plain, capacity);
    PBEPARAM_free(parameters);
    X509_SIG_free(encrypted);
    return *key != NULL ? NULL : problem;
}

static const char *read_key_entry(struct reader *in, struct tls_store *store, struct span alias)
{
    struct span encrypted_key = read_prefixed(in, 4);
    STACK_OF(X509) *chain = store->is_keystore ? sk_X509_new_null() : store->trusted;
    uint32_t chain_length = read_integer(in, 4);
    for (uint32_t i = 0; i < chain_length && !in->failed; i++) {
        /* In a truststore, Java trusts a key's own certificate, but not its issuers. */
        read_certificate(in, store->is_keystore || i == 0 ? chain : NULL);
    }
    if (!store->is_keystore) {
        return NULL;
    }
    EVP_PKEY *key = NULL;
    const char *problem = read_key(encrypted_key, tls_store_key_password(store), &key);
    tls_store_add_key(store, key, chain, (const char *)alias.data, alias.size);
    return problem;
}

/* Returns the first problem with a key. Damage is reported in `in`. */
static const char *read_entries(struct reader *in, struct tls_store *store)
{
    const char *first_problem = NULL;
    for (uint32_t left = read_integer(in, 4); left > 0 && !in->failed; left--) {
        uint32_t tag = read_integer(in, 4);
        struct span alias = read_prefixed(in, 2);
        read_bytes(in, DATE_BYTES);
        if (tag == TAG_CERTIFICATE) {
            read_certificate(in, store->is_keystore ? NULL : store->trusted);
        } else if (tag == TAG_PRIVATE_KEY) {
            const char *problem = read_key_entry(in, store, alias);
            first_problem = first_problem != NULL ? first_problem : problem;
        } else if (tag == TAG_SECRET_KEY) {
            skip_secret_key(in);
        } else {
            in->failed = true;
        }
    }
    return first_problem;
}

bool jks_has_magic(const struct tls_store *store)
{
    uint32_t magic = read_integer(&(struct reader){.rest = {store->data, store->size}}, 4);
    return magic == JKS_MAGIC || magic == JCEKS_MAGIC;
}

const char *jks_read(struct tls_store *store)
{
    struct reader in = {.rest = {store->data, store->size}};
    read_bytes(&in, 4);
    if (read_integer(&in, 4) != JKS_VERSION && !in.failed) {
        return "JKS versions other than 2 are not supported; convert the file with "
               "`keytool -importkeystore -srckeystore OLD -destkeystore NEW -deststoretype PKCS12`";
    }
    const char *key_problem = read_entries(&in, store);
    struct span contents = {store->data, store->size - in.rest.size};
    struct span checksum = read_bytes(&in, SHA1_BYTES);
    if (in.failed) {
        return DAMAGED;
    }
    if (store->password != NULL &&
        !digest_matches(store->password, CHECKSUM_SALT, contents, checksum.data)) {
        return TLS_WRONG_PASSWORD;
    }
    return key_problem;
}
