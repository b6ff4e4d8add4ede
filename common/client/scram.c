/* SCRAM, client side (RFC 5802, names of values as there).
 *
 *   we   n,,n=USER,r=OURS
 *   it   r=OURS+THEIRS,s=SALT,i=ROUNDS
 *   we   c=biws,r=OURS+THEIRS,p=PROOF
 *   it   v=SIGNATURE
 *
 * The proof shows that we know the password and the signature that the broker knows of it: who only
 * pretends to be the broker cannot make it. */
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
    struct client_login *login;
    const EVP_MD *md;
    int size; /* of a hash */
    enum stage stage;
    char nonce[NONCE_CHARS + 1];
    struct bytes exchange; /* AuthMessage */
    uint8_t signature[SCRAM_KEY_BYTES];
};

static enum client_sasl_step fail(struct err_text *why, const char *what)
{
    err_set(why, "SCRAM: %s", what);
    return CLIENT_SASL_FAILED;
}

/* ---- its words ----------------------------------------------------------------------------- */

/* Takes "K=VALUE" off the front, up to a comma or the end. */
static bool take(struct slice *from, char key, struct slice *value)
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

/* The number of bytes, or 0 when it is no base64 or longer than `room`. */
static size_t decode(struct slice text, uint8_t *to, size_t room)
{
    uint8_t all[MAX_CHALLENGE_BYTES];
    if (text.size == 0 || text.size % 4 != 0 || text.size > sizeof all) {
        return 0;
    }
    int size = EVP_DecodeBlock(all, text.data, (int)text.size);
    size -= text.data[text.size - 1] == '=';
    size -= text.data[text.size - 2] == '=';
    if (size <= 0 || (size_t)size > room) {
        return 0;
    }
    memcpy(to, all, (size_t)size);
    return (size_t)size;
}

/* 0 when it is no number, or one of more than nine digits. */
static int number(struct slice text)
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

/* ---- keys ---------------------------------------------------------------------------------- */

static void hmac(const struct scram *s, const uint8_t *key, const void *data, size_t size,
                 uint8_t *out)
{
    unsigned length = 0;
    const uint8_t *done = HMAC(s->md, key, s->size, data, size, out, &length);
    ASSERT(done != NULL && (int)length == s->size);
}

/* SaltedPassword, which takes milliseconds, once for the same salt. */
static void salt_password(const struct scram *s, const uint8_t *salt, size_t salt_size, int rounds)
{
    struct client_login *l = s->login;
    if (l->salt_size == salt_size && l->rounds == rounds && memcmp(l->salt, salt, salt_size) == 0) {
        return;
    }
    int done = PKCS5_PBKDF2_HMAC(l->password, (int)strlen(l->password), salt, (int)salt_size,
                                 rounds, s->md, s->size, l->salted);
    ASSERT(done == 1);
    memcpy(l->salt, salt, salt_size);
    l->salt_size = salt_size;
    l->rounds = rounds;
}

/* Over AuthMessage; the signature is kept to compare. */
static void prove(struct scram *s, char proof[KEY_CHARS + 1])
{
    uint8_t client_key[SCRAM_KEY_BYTES];
    uint8_t stored_key[SCRAM_KEY_BYTES];
    uint8_t server_key[SCRAM_KEY_BYTES];
    uint8_t mask[SCRAM_KEY_BYTES];
    const struct client_login *l = s->login;
    hmac(s, l->salted, "Client Key", strlen("Client Key"), client_key);
    int hashed = EVP_Digest(client_key, (size_t)s->size, stored_key, NULL, s->md, NULL);
    ASSERT(hashed == 1);
    hmac(s, stored_key, s->exchange.data, s->exchange.size, mask);
    for (int i = 0; i < s->size; i++) {
        client_key[i] ^= mask[i];
    }
    EVP_EncodeBlock((unsigned char *)proof, client_key, s->size);
    hmac(s, l->salted, "Server Key", strlen("Server Key"), server_key);
    hmac(s, server_key, s->exchange.data, s->exchange.size, s->signature);
    explicit_bzero(stored_key, sizeof stored_key);
    explicit_bzero(server_key, sizeof server_key);
}

/* ---- the three steps ----------------------------------------------------------------------- */

static enum client_sasl_step say_first(struct scram *s, struct bytes *answer)
{
    uint8_t raw[NONCE_BYTES];
    s->login->random(raw, sizeof raw);
    EVP_EncodeBlock((unsigned char *)s->nonce, raw, sizeof raw);
    bytes_printf(&s->exchange, "n=");
    for (const char *c = s->login->user; *c != '\0'; c++) {
        if (*c == ',' || *c == '=') {
            bytes_printf(&s->exchange, "=%02X", (unsigned)*c);
        } else {
            bytes_append(&s->exchange, c, 1);
        }
    }
    bytes_printf(&s->exchange, ",r=%s", s->nonce);
    bytes_printf(answer, "n,,%.*s", (int)s->exchange.size, (char *)s->exchange.data);
    return CLIENT_SASL_SEND;
}

static enum client_sasl_step say_final(struct scram *s, struct slice challenge,
                                       struct bytes *answer, struct err_text *why)
{
    struct slice rest = challenge;
    struct slice nonce, salt_text, rounds_text;
    uint8_t salt[SCRAM_SALT_BYTES];
    if (!take(&rest, 'r', &nonce) || !take(&rest, 's', &salt_text) ||
        !take(&rest, 'i', &rounds_text)) {
        return fail(why, "what the broker answers cannot be read");
    }
    if (nonce.size <= NONCE_CHARS || memcmp(nonce.data, s->nonce, NONCE_CHARS) != 0) {
        return fail(why, "the broker's answer is not to what was asked");
    }
    size_t salt_size = decode(salt_text, salt, sizeof salt);
    int rounds = number(rounds_text);
    if (salt_size == 0) {
        return fail(why, "the broker's salt cannot be read");
    }
    if (rounds < CLIENT_SCRAM_MIN_ROUNDS || rounds > CLIENT_SCRAM_MAX_ROUNDS) {
        err_set(why, "SCRAM: the broker wants %.*s iterations, and %d to %d are allowed",
                (int)(rounds_text.size < 20 ? rounds_text.size : 20),
                (const char *)rounds_text.data, CLIENT_SCRAM_MIN_ROUNDS, CLIENT_SCRAM_MAX_ROUNDS);
        return CLIENT_SASL_FAILED;
    }
    char proof[KEY_CHARS + 1];
    salt_password(s, salt, salt_size, rounds);
    bytes_append(answer, "c=biws,r=", strlen("c=biws,r="));
    bytes_append(answer, nonce.data, nonce.size);
    bytes_append(&s->exchange, ",", 1);
    bytes_append(&s->exchange, challenge.data, challenge.size);
    bytes_append(&s->exchange, ",", 1);
    bytes_append(&s->exchange, answer->data, answer->size);
    prove(s, proof);
    bytes_printf(answer, ",p=%s", proof);
    return CLIENT_SASL_SEND;
}

static enum client_sasl_step verify(const struct scram *s, struct slice challenge,
                                    struct err_text *why)
{
    struct slice text;
    uint8_t signature[SCRAM_KEY_BYTES];
    if (!take(&challenge, 'v', &text) ||
        decode(text, signature, sizeof signature) != (size_t)s->size ||
        CRYPTO_memcmp(signature, s->signature, (size_t)s->size) != 0) {
        return fail(why, "the broker does not prove that it knows the password: is it the broker?");
    }
    return CLIENT_SASL_DONE;
}

static enum client_sasl_step scram_step(struct client_sasl *sasl, struct slice challenge,
                                        struct bytes *answer, struct err_text *why)
{
    struct scram *s = CONTAINER_OF(sasl, struct scram, sasl);
    if (challenge.size > MAX_CHALLENGE_BYTES) {
        return fail(why, "what the broker answers is too long");
    }
    switch (s->stage) {
    case FIRST:
        s->stage = FINAL;
        return say_first(s, answer);
    case FINAL:
        s->stage = VERIFY;
        return say_final(s, challenge, answer, why);
    default:
        return verify(s, challenge, why);
    }
}

static void scram_free(struct client_sasl *sasl)
{
    struct scram *s = CONTAINER_OF(sasl, struct scram, sasl);
    bytes_free(&s->exchange);
    explicit_bzero(s, sizeof *s);
    mem_free(s);
}

struct client_sasl *client_scram_start(struct client_login *l, const char *mechanism, int hash)
{
    struct scram *s = mem_zalloc(sizeof *s);
    s->sasl = (struct client_sasl){mechanism, l->user, scram_step, scram_free};
    s->login = l;
    s->md = hash == 256 ? EVP_sha256() : EVP_sha512();
    s->size = hash / 8;
    return &s->sasl;
}
