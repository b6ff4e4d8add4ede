/* The client side of SCRAM. Values are named as in RFC 5802.
 *
 *   client  n,,n=USER,r=CLIENT_NONCE
 *   broker  r=CLIENT_NONCE+SERVER_NONCE,s=SALT,i=ITERATIONS
 *   client  c=biws,r=CLIENT_NONCE+SERVER_NONCE,p=PROOF
 *   broker  v=SIGNATURE
 *
 * The proof shows that the client knows the password. The signature shows that the broker holds the
 * user's credentials, so an impostor cannot produce it. */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/client/sasl_client_internal.h"

enum {
    NONCE_BYTES = 15,
    NONCE_CHARS = NONCE_BYTES / 3 * 4,
    MAX_CHALLENGE_BYTES = 4096,
    KEY_CHARS = (SCRAM_KEY_BYTES + 2) / 3 * 4
};

enum stage { FIRST, FINAL, VERIFY };

struct scram {
    struct client_sasl sasl;
    struct client_credentials *login;
    const EVP_MD *md;
    int size; /* digest size in bytes */
    enum stage stage;
    char nonce[NONCE_CHARS + 1];
    struct bytes auth_message; /* the AuthMessage of RFC 5802 */
    uint8_t signature[SCRAM_KEY_BYTES];
};

static enum client_sasl_step fail(struct err_text *why, const char *problem)
{
    err_set(why, "SCRAM: %s", problem);
    return CLIENT_SASL_FAILED;
}

/* Consumes one "K=VALUE" attribute and its trailing comma. Returns false if the key differs. */
static bool parse_attribute(struct slice *from, char key, struct slice *value)
{
    if (from->size < 2 || from->data[0] != (uint8_t)key || from->data[1] != '=') {
        return false;
    }
    const uint8_t *comma = memchr(from->data, ',', from->size);
    size_t size = comma != NULL ? (size_t)(comma - from->data) : from->size;
    *value = (struct slice){.data = from->data + 2, .size = size - 2};
    size_t used = comma != NULL ? size + 1 : size;
    from->data += used;
    from->size -= used;
    return true;
}

/* Returns the decoded size, or 0 if `text` is not base64 or the result exceeds `capacity`. */
static size_t decode_base64(struct slice text, uint8_t *to, size_t capacity)
{
    uint8_t all[MAX_CHALLENGE_BYTES];
    if (text.size == 0 || text.size % 4 != 0 || text.size > sizeof all) {
        return 0;
    }
    int size = EVP_DecodeBlock(all, text.data, (int)text.size);
    size -= text.data[text.size - 1] == '=';
    size -= text.data[text.size - 2] == '=';
    if (size <= 0 || (size_t)size > capacity) {
        return 0;
    }
    memcpy(to, all, (size_t)size);
    return (size_t)size;
}

/* Parses up to nine decimal digits. Returns 0 for any other input. */
static int parse_number(struct slice text)
{
    int n = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || text.size > 9) {
            return 0;
        }
        n = n * 10 + (text.data[i] - '0');
    }
    return n;
}

static void hmac(const struct scram *s, const uint8_t *key, const void *data, size_t size,
                 uint8_t *out)
{
    unsigned length = 0;
    const uint8_t *done = HMAC(s->md, key, s->size, data, size, out, &length);
    ASSERT(done != NULL && (int)length == s->size);
}

/* Computes SaltedPassword, unless it is cached for this salt and iteration count. */
static void salt_password(const struct scram *s, const uint8_t *salt, size_t salt_size,
                          int iterations)
{
    struct client_credentials *l = s->login;
    if (l->salt_size == salt_size && l->iterations == iterations &&
        memcmp(l->salt, salt, salt_size) == 0) {
        return;
    }
    int done = PKCS5_PBKDF2_HMAC(l->password, (int)strlen(l->password), salt, (int)salt_size,
                                 iterations, s->md, s->size, l->salted_password);
    ASSERT(done == 1);
    memcpy(l->salt, salt, salt_size);
    l->salt_size = salt_size;
    l->iterations = iterations;
}

/* Computes ClientProof over AuthMessage, and saves the expected ServerSignature. */
static void compute_proof(struct scram *s, char proof[KEY_CHARS + 1])
{
    uint8_t client_key[SCRAM_KEY_BYTES];
    uint8_t stored_key[SCRAM_KEY_BYTES];
    uint8_t server_key[SCRAM_KEY_BYTES];
    uint8_t mask[SCRAM_KEY_BYTES];
    const struct client_credentials *l = s->login;
    hmac(s, l->salted_password, "Client Key", strlen("Client Key"), client_key);
    int hashed = EVP_Digest(client_key, (size_t)s->size, stored_key, NULL, s->md, NULL);
    ASSERT(hashed == 1);
    hmac(s, stored_key, s->auth_message.data, s->auth_message.size, mask);
    for (int i = 0; i < s->size; i++) {
        client_key[i] ^= mask[i];
    }
    EVP_EncodeBlock((unsigned char *)proof, client_key, s->size);
    hmac(s, l->salted_password, "Server Key", strlen("Server Key"), server_key);
    hmac(s, server_key, s->auth_message.data, s->auth_message.size, s->signature);
    explicit_bzero(stored_key, sizeof stored_key);
    explicit_bzero(server_key, sizeof server_key);
}

static enum client_sasl_step write_client_first(struct scram *s, struct bytes *reply)
{
    uint8_t raw[NONCE_BYTES];
    s->login->random(raw, sizeof raw);
    EVP_EncodeBlock((unsigned char *)s->nonce, raw, sizeof raw);
    bytes_printf(&s->auth_message, "n=");
    for (const char *c = s->login->user; *c != '\0'; c++) {
        if (*c == ',' || *c == '=') {
            bytes_printf(&s->auth_message, "=%02X", (unsigned)*c);
        } else {
            bytes_append(&s->auth_message, c, 1);
        }
    }
    bytes_printf(&s->auth_message, ",r=%s", s->nonce);
    bytes_printf(reply, "n,,%.*s", (int)s->auth_message.size, (char *)s->auth_message.data);
    return CLIENT_SASL_SEND;
}

static enum client_sasl_step write_client_final(struct scram *s, struct slice challenge,
                                                struct bytes *reply, struct err_text *why)
{
    struct slice rest = challenge;
    struct slice nonce, salt_text, iterations_text;
    uint8_t salt[SCRAM_SALT_BYTES];
    if (!parse_attribute(&rest, 'r', &nonce) || !parse_attribute(&rest, 's', &salt_text) ||
        !parse_attribute(&rest, 'i', &iterations_text)) {
        return fail(why, "malformed server-first message from the broker");
    }
    if (nonce.size <= NONCE_CHARS || memcmp(nonce.data, s->nonce, NONCE_CHARS) != 0) {
        return fail(why, "the broker's nonce does not extend the client nonce");
    }
    size_t salt_size = decode_base64(salt_text, salt, sizeof salt);
    int iterations = parse_number(iterations_text);
    if (salt_size == 0) {
        return fail(why, "the broker's salt is malformed");
    }
    if (iterations < CLIENT_SCRAM_MIN_ITERATIONS || iterations > CLIENT_SCRAM_MAX_ITERATIONS) {
        err_set(why, "SCRAM: the broker requires %.*s iterations, but only %d to %d are allowed",
                (int)(iterations_text.size < 20 ? iterations_text.size : 20),
                (const char *)iterations_text.data, CLIENT_SCRAM_MIN_ITERATIONS,
                CLIENT_SCRAM_MAX_ITERATIONS);
        return CLIENT_SASL_FAILED;
    }
    char proof[KEY_CHARS + 1];
    salt_password(s, salt, salt_size, iterations);
    bytes_append(reply, "c=biws,r=", strlen("c=biws,r="));
    bytes_append(reply, nonce.data, nonce.size);
    bytes_append(&s->auth_message, ",", 1);
    bytes_append(&s->auth_message, challenge.data, challenge.size);
    bytes_append(&s->auth_message, ",", 1);
    bytes_append(&s->auth_message, reply->data, reply->size);
    compute_proof(s, proof);
    bytes_printf(reply, ",p=%s", proof);
    return CLIENT_SASL_SEND;
}

static enum client_sasl_step verify_server_final(const struct scram *s, struct slice challenge,
                                                 struct err_text *why)
{
    struct slice text;
    uint8_t signature[SCRAM_KEY_BYTES];
    if (!parse_attribute(&challenge, 'v', &text) ||
        decode_base64(text, signature, sizeof signature) != (size_t)s->size ||
        CRYPTO_memcmp(signature, s->signature, (size_t)s->size) != 0) {
        return fail(why, "invalid server signature: the broker's identity could not be verified");
    }
    return CLIENT_SASL_DONE;
}

static enum client_sasl_step scram_step(struct client_sasl *sasl, struct slice challenge,
                                        struct bytes *reply, struct err_text *why)
{
    struct scram *s = CONTAINER_OF(sasl, struct scram, sasl);
    if (challenge.size > MAX_CHALLENGE_BYTES) {
        return fail(why, "the broker's challenge is too long");
    }
    switch (s->stage) {
    case FIRST:
        s->stage = FINAL;
        return write_client_first(s, reply);
    case FINAL:
        s->stage = VERIFY;
        return write_client_final(s, challenge, reply, why);
    default:
        return verify_server_final(s, challenge, why);
    }
}

static void scram_free(struct client_sasl *sasl)
{
    struct scram *s = CONTAINER_OF(sasl, struct scram, sasl);
    bytes_free(&s->auth_message);
    explicit_bzero(s, sizeof *s);
    mem_free(s);
}

struct client_sasl *client_scram_start(struct client_credentials *l, const char *mechanism,
                                       int hash_bits)
{
    struct scram *s = mem_zalloc(sizeof *s);
    s->sasl = (struct client_sasl){mechanism, l->user, scram_step, scram_free};
    s->login = l;
    s->md = hash_bits == 256 ? EVP_sha256() : EVP_sha512();
    s->size = hash_bits / 8;
    return &s->sasl;
}
