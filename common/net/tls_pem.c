#include "common/net/tls_pem.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "common/net/tls_private_key.h"
#include "common/net/tls_store.h"

#define BEGIN   "-----BEGIN "
#define END     "-----END "
#define DASHES  "-----"
#define DAMAGED "a PEM block is damaged or incomplete: repair or remove it"

enum { LINE_LENGTH = 64 };

/* A pem_password_cb that never prompts on the terminal, even if no password is configured. */
static int password_callback(char *to, int size, UNUSED int writing, void *ctx)
{
    const char *password = ctx;
    size_t length = password != NULL ? strlen(password) : 0;
    if (password == NULL || length > (size_t)size) {
        return -1;
    }
    memcpy(to, password, length);
    return (int)length;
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
    return key == NULL && password != NULL && tls_store_enable_legacy_ciphers()
               ? read_private_key(pem, size, password)
               : key;
}

/* The parts of a block. `body` ends at `end`. */
struct block {
    const char *label;
    int label_size;
    const char *body;
    const char *end;
};

static const char *find(const char *from, const char *end, const char *text)
{
    return from != NULL ? memmem(from, (size_t)(end - from), text, strlen(text)) : NULL;
}

static bool label_ends_with(const struct block *block, const char *suffix)
{
    size_t size = strlen(suffix);
    return (size_t)block->label_size >= size &&
           memcmp(block->label + block->label_size - size, suffix, size) == 0;
}

/* Writes a block in the layout that OpenSSL expects. */
static void normalize(const struct block *block, BIO *out)
{
    BIO_printf(out, BEGIN "%.*s" DASHES "\n", block->label_size, block->label);
    int header_count = 0;
    size_t size = 0;
    for (const char *at = block->body; at < block->end; at++) {
        const char *line_end = find(at, block->end, "\n");
        line_end = line_end != NULL ? line_end : block->end;
        bool is_header = find(at, line_end, ":") != NULL;
        if (!is_header) {
            for (; at < line_end; at++) {
                if (at[0] == '\\' && at + 1 < line_end && at[1] == 'n') {
                    at++; /* Java properties files write a line break like this. */
                } else if (strchr(" \t\r\f\v", *at) == NULL) {
                    BIO_printf(out, "%s%c", size > 0 && size % LINE_LENGTH == 0 ? "\n" : "", *at);
                    size++;
                }
            }
        } else if (find(at, line_end, "Proc-Type:") != NULL ||
                   find(at, line_end, "DEK-Info:") != NULL) {
            /* These two describe the encryption of a PKCS 1 key, and an empty line follows them. */
            at += strspn(at, " \t");
            BIO_printf(out, "%.*s\n%s", (int)(line_end - at), at, ++header_count == 2 ? "\n" : "");
        }
        at = line_end;
    }
    BIO_printf(out, "\n" END "%.*s" DASHES "\n", block->label_size, block->label);
}

static const char *read_block(const struct tls_store *store, const struct block *block,
                              STACK_OF(X509) * certificates, EVP_PKEY **key)
{
    const char *problem = NULL;
    BIO *bio = BIO_new(BIO_s_secmem());
    normalize(block, bio);
    if (label_ends_with(block, "CERTIFICATE")) {
        X509 *certificate = PEM_read_bio_X509_AUX(bio, NULL, password_callback, NULL);
        problem =
            certificate != NULL && sk_X509_push(certificates, certificate) > 0 ? NULL : DAMAGED;
    } else if (label_ends_with(block, "PRIVATE KEY") && store->is_keystore && *key == NULL) {
        char *pem = NULL;
        size_t size = (size_t)BIO_get_mem_data(bio, &pem);
        *key = net_tls_read_private_key(pem, size, store->key_password);
        if (*key == NULL) {
            bool is_encrypted = find(pem, pem + size, "ENCRYPTED") != NULL;
            problem = is_encrypted ? TLS_WRONG_KEY_PASSWORD : TLS_UNKNOWN_KEY_TYPE;
        }
    }
    BIO_free(bio);
    return problem;
}

static const char *read_blocks(const struct tls_store *store, STACK_OF(X509) * certificates,
                               EVP_PKEY **key)
{
    const char *end = (const char *)store->data + store->size;
    const char *problem = NULL;
    const char *at = find((const char *)store->data, end, BEGIN);
    while (problem == NULL && at != NULL) {
        const char *label = at + strlen(BEGIN);
        const char *label_end = find(label, end, DASHES);
        const char *body = label_end != NULL ? label_end + strlen(DASHES) : NULL;
        const char *body_end = find(body, end, END);
        if (body_end == NULL || find(label_end, body_end, BEGIN) != NULL) {
            return DAMAGED;
        }
        /* Kafka skips a block whose lines have been turned into comments. */
        if (find(body, body_end, "#") == NULL) {
            struct block block = {label, (int)(label_end - label), body, body_end};
            problem = read_block(store, &block, certificates, key);
        }
        at = find(body_end, end, BEGIN);
    }
    return problem;
}

const char *pem_read(struct tls_store *store)
{
    STACK_OF(X509) *certificates = store->is_keystore ? sk_X509_new_null() : store->trusted;
    EVP_PKEY *key = NULL;
    const char *problem = read_blocks(store, certificates, &key);
    if (problem == NULL && sk_X509_num(certificates) == 0) {
        problem = "no certificate found";
    }
    if (store->is_keystore) {
        tls_store_add_key(store, key, certificates, "", 0);
    }
    return problem;
}
