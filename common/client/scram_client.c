/* The client side of SCRAM. Values are named as in RFC 5802.
 *
 *   client  n,,n=USER,r=CLIENT_NONCE
 *   broker  r=CLIENT_NONCE+SERVER_NONCE,s=SALT,i=ITERATIONS
 *   client  c=biws,r=CLIENT_NONCE+SERVER_NONCE,p=PROOF
 *   broker  v=SIGNATURE
 *
 * The proof shows that the client knows the password. The signature shows that the broker holds the
 * user's credentials, so an impostor cannot produce it. */
#include "common/client/scram_client.h"

#include <openssl/crypto.h>

#include "common/base/base64.h"
#include "common/client/sasl_client.h"
#include "common/client/sasl_client_internal.h"

enum { NONCE_BYTES = 15, NONCE_CHARS = NONCE_BYTES / 3 * 4 };

enum stage { FIRST, FINAL, VERIFY };

struct scram {
    struct client_sasl sasl;
    struct client_credentials *login;
    enum stage stage;
    char nonce[NONCE_CHARS + 1];
    struct bytes auth_message; /* the AuthMessage of RFC 5802 */
    uint8_t signature[SCRAM_KEY_BYTES];
};

static enum client_sasl_step fail(struct err_text *why, const char *problem)
{
    return ERR_FAIL(why, CLIENT_SASL_FAILED, "SCRAM: %s", problem);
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

/* Computes SaltedPassword, unless it is cached for this salt and iteration count. */
static void salt_password(const struct scram *s, const uint8_t *salt, size_t salt_size,
                          int iterations)
{
    struct client_credentials *l = s->login;
    if (l->salt_size == salt_size && l->iterations == iterations &&
        memcmp(l->salt, salt, salt_size) == 0) {
        return;
    }
    scram_salt_password(l->mechanism, l->password, (struct slice){NULL, salt, salt_size},
                        iterations, l->salted_password);
    memcpy(l->salt, salt, salt_size);
    l->salt_size = salt_size;
    l->iterations = iterations;
}

/* Computes ClientProof over AuthMessage, and saves the expected ServerSignature. */
static void append_proof(struct scram *s, struct bytes *reply)
{
    enum sasl_mechanism mechanism = s->login->mechanism;
    struct scram_keys keys;
    scram_derive_keys(mechanism, s->login->salted_password, &keys);
    scram_mask(mechanism, keys.stored, &s->auth_message, keys.client);
    bytes_printf(reply, ",p=");
    base64_append(reply, keys.client, scram_key_size(mechanism));
    scram_hmac(mechanism, keys.server, s->auth_message.data, s->auth_message.size, s->signature);
    explicit_bzero(&keys, sizeof keys);
}

static enum client_sasl_step write_client_first(struct scram *s, struct bytes *reply)
{
    uint8_t raw[NONCE_BYTES];
    s->login->random(s->login->random_ctx, raw, sizeof raw);
    LOCAL_BYTES(nonce);
    base64_append(&nonce, raw, sizeof raw);
    snprintf(s->nonce, sizeof s->nonce, "%s", (const char *)nonce.data);
    bytes_printf(&s->auth_message, "n=");
    for (const char *c = s->login->user; *c != '\0'; c++) {
        if (*c == ',' || *c == '=') {
            bytes_printf(&s->auth_message, "=%02X", (unsigned)*c);
        } else {
            bytes_append(&s->auth_message, c, 1);
        }
    }
    bytes_printf(&s->auth_message, ",r=%s%s", s->nonce,
                 s->login->is_token ? ",tokenauth=true" : "");
    bytes_printf(reply, "n,,%.*s", (int)s->auth_message.size, (char *)s->auth_message.data);
    return CLIENT_SASL_SEND;
}

static enum client_sasl_step write_client_final(struct scram *s, struct slice challenge,
                                                struct bytes *reply, struct err_text *why)
{
    struct slice rest = challenge;
    struct slice nonce, salt_text, iterations_text;
    uint8_t salt[SCRAM_SALT_BYTES];
    if (!scram_parse_attribute(&rest, 'r', &nonce) ||
        !scram_parse_attribute(&rest, 's', &salt_text) ||
        !scram_parse_attribute(&rest, 'i', &iterations_text)) {
        return fail(why, "malformed server-first message from the broker");
    }
    if (nonce.size <= NONCE_CHARS || memcmp(nonce.data, s->nonce, NONCE_CHARS) != 0) {
        return fail(why, "the broker's nonce does not extend the client nonce");
    }
    size_t salt_size = base64_decode(salt_text, salt, sizeof salt);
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
    salt_password(s, salt, salt_size, iterations);
    bytes_append(reply, "c=biws,r=", strlen("c=biws,r="));
    bytes_append(reply, nonce.data, nonce.size);
    bytes_append(&s->auth_message, ",", 1);
    bytes_append(&s->auth_message, challenge.data, challenge.size);
    bytes_append(&s->auth_message, ",", 1);
    bytes_append(&s->auth_message, reply->data, reply->size);
    append_proof(s, reply);
    return CLIENT_SASL_SEND;
}

static enum client_sasl_step verify_server_final(const struct scram *s, struct slice challenge,
                                                 struct err_text *why)
{
    struct slice text;
    size_t size = scram_key_size(s->login->mechanism);
    uint8_t signature[SCRAM_KEY_BYTES];
    if (!scram_parse_attribute(&challenge, 'v', &text) ||
        base64_decode(text, signature, sizeof signature) != size ||
        CRYPTO_memcmp(signature, s->signature, size) != 0) {
        return fail(why, "invalid server signature: the broker's identity could not be verified");
    }
    return CLIENT_SASL_DONE;
}

static enum client_sasl_step scram_step(struct client_sasl *sasl, struct slice challenge,
                                        struct bytes *reply, struct err_text *why)
{
    struct scram *s = CONTAINER_OF(sasl, struct scram, sasl);
    if (challenge.size > SCRAM_MESSAGE_BYTES) {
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

struct client_sasl *client_scram_start(struct client_credentials *l, UNUSED const char *host)
{
    struct scram *s = mem_zalloc(sizeof *s);
    s->sasl =
        (struct client_sasl){sasl_mechanism_name(l->mechanism), l->user, scram_step, scram_free};
    s->login = l;
    return &s->sasl;
}
