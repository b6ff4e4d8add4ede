/* Each step parses a NUL-terminated copy of the client's message, which is erased afterwards.
 * Secrets are compared in constant time. */
#include "broker/security/sasl_server.h"

#include <string.h>
#include <strings.h>

#include <openssl/crypto.h>

#include "broker/metadata/security_entries.h"
#include "common/base/mem.h"
#include "common/sasl/scram.h"

static const char other_identity[] = "the authorization id differs from the user name";

static enum sasl_outcome reject_credentials(struct sasl_exchange *exchange, const char *why)
{
    err_set(&exchange->why, "%s", why);
    return SASL_FAILURE;
}

static enum sasl_outcome reject_message(struct sasl_exchange *exchange, const char *why)
{
    exchange->may_disclose = true;
    return reject_credentials(exchange, why);
}

/* Comparing digests hides the length of the correct password as well as its content. */
static bool passwords_equal(const char *a, const char *b)
{
    uint8_t digests[2][SCRAM_KEY_BYTES];
    scram_hash(SASL_SCRAM_SHA_512, a, strlen(a), digests[0]);
    scram_hash(SASL_SCRAM_SHA_512, b, strlen(b), digests[1]);
    bool equal = CRYPTO_memcmp(digests[0], digests[1], SCRAM_KEY_BYTES) == 0;
    explicit_bzero(digests, sizeof digests);
    return equal;
}

/* The message is [AUTHORIZATION_ID] NUL USER NUL PASSWORD. */
static enum sasl_outcome plain_step(struct sasl_exchange *exchange,
                                    const struct sasl_context *context, const char *message,
                                    size_t size)
{
    const char *end = message + size;
    const char *user = message + strlen(message) + 1;
    const char *password = user < end ? user + strlen(user) + 1 : end;
    if (password >= end || password + strlen(password) != end || user[0] == '\0') {
        return reject_message(exchange, "the message must contain a user name and a password");
    }
    exchange->user = mem_strdup(user);
    if (message[0] != '\0' && strcmp(message, user) != 0) {
        return reject_message(exchange, other_identity);
    }
    struct bytes option = {0};
    bytes_printf(&option, "user_%s", user);
    const char *expected = jaas_option(&context->plain_users, (const char *)option.data);
    bytes_free(&option);
    bool matches = passwords_equal(password, expected != NULL ? expected : "");
    if (expected == NULL) {
        return reject_credentials(exchange, "the listener's sasl.jaas.config has no such user");
    }
    return matches ? SASL_SUCCESS : reject_credentials(exchange, "wrong password");
}

/* Cuts the next comma-separated field from *rest. Returns what follows `prefix` in it, or NULL. */
static char *take_field(char **rest, const char *prefix)
{
    char *field = strsep(rest, ",");
    return field != NULL && strncmp(field, prefix, strlen(prefix)) == 0 ? field + strlen(prefix)
                                                                        : NULL;
}

/* Decodes the escapes of a saslname in place. Returns false if the name is NULL or malformed. */
static bool decode_name(char *name)
{
    if (name == NULL) {
        return false;
    }
    char *to = name;
    for (const char *at = name; *at != '\0'; at++) {
        if (*at != '=') {
            *to++ = *at;
        } else if (strncmp(at, "=2C", 3) == 0 || strncmp(at, "=3D", 3) == 0) {
            *to++ = at[1] == '2' ? ',' : '=';
            at += 2;
        } else {
            return false;
        }
    }
    *to = '\0';
    return true;
}

/* Consumes a GS2 header (RFC 5801) and returns its authorization id, which may be empty. Returns
 * NULL if the header is malformed or requires channel binding. */
static const char *take_gs2_header(char **rest)
{
    const char *flag = strsep(rest, ",");
    char *id = strsep(rest, ",");
    if (*rest == NULL || (strcmp(flag, "n") != 0 && strcmp(flag, "y") != 0)) {
        return NULL;
    }
    if (id[0] == '\0') {
        return id;
    }
    return strncmp(id, "a=", 2) == 0 && decode_name(id + 2) ? id + 2 : NULL;
}

static const struct image_scram *find_credential(struct sasl_exchange *exchange,
                                                 const struct image *image)
{
    const struct image_scram *found =
        image_scram(image, exchange->user, (int8_t)exchange->mechanism);
    int32_t size = (int32_t)scram_key_size(exchange->mechanism);
    if (found == NULL || found->stored_key.size != size || found->server_key.size != size) {
        err_set(&exchange->why,
                "the user has no credential for this mechanism; create one with `barnabas user "
                "create`, or for a new cluster with `barnabasd format --add-scram`");
        return NULL;
    }
    return found;
}

/* The message is GS2_HEADER n=USER,r=NONCE[,EXTENSIONS]. `original` is its unmodified text. */
static enum sasl_outcome scram_first_step(struct sasl_exchange *exchange,
                                          const struct sasl_context *context, char *message,
                                          const uint8_t *original)
{
    char *rest = message;
    const char *authorization_id = take_gs2_header(&rest);
    if (authorization_id == NULL) {
        return reject_message(exchange,
                              "the client-first message is malformed or requires channel binding");
    }
    scram_append_base64(&exchange->channel_binding, original, (size_t)(rest - message));
    bytes_printf(&exchange->auth_message, "%s,", rest);
    char *user = take_field(&rest, "n=");
    const char *nonce = take_field(&rest, "r=");
    if (!decode_name(user) || user[0] == '\0' || nonce == NULL || nonce[0] == '\0') {
        return reject_message(exchange, "the client-first message is malformed");
    }
    exchange->user = mem_strdup(user);
    while (rest != NULL) {
        if (strcasecmp(strsep(&rest, ","), "tokenauth=true") == 0) {
            return reject_message(
                exchange,
                "delegation tokens are not supported; use the credentials of a SCRAM user");
        }
    }
    if (authorization_id[0] != '\0' && strcmp(authorization_id, user) != 0) {
        return reject_message(exchange, other_identity);
    }
    const struct image_scram *credential = find_credential(exchange, context->image);
    if (credential == NULL) {
        return SASL_FAILURE;
    }
    exchange->client_nonce_size = strlen(nonce);
    bytes_printf(&exchange->nonce, "%s", nonce);
    scram_append_base64(&exchange->nonce, context->nonce, sizeof context->nonce);
    bytes_printf(&exchange->reply, "r=%s,s=", (const char *)exchange->nonce.data);
    scram_append_base64(&exchange->reply, credential->salt.data, (size_t)credential->salt.size);
    bytes_printf(&exchange->reply, ",i=%d", credential->iterations);
    bytes_printf(&exchange->auth_message, "%s,", (const char *)exchange->reply.data);
    return SASL_CONTINUE;
}

/* librdkafka before 2.6.1 puts a second copy of the client nonce before the combined nonce. The
 * proof covers the server's nonce in either form, so accepting this form permits no replay. */
static bool nonce_matches(const struct sasl_exchange *exchange, const char *nonce)
{
    const char *expected = (const char *)exchange->nonce.data;
    size_t repeated = exchange->client_nonce_size;
    return strcmp(nonce, expected) == 0 ||
           (strncmp(nonce, expected, repeated) == 0 && strcmp(nonce + repeated, expected) == 0);
}

/* The message is c=CHANNEL_BINDING,r=NONCE[,EXTENSIONS],p=PROOF. */
static enum sasl_outcome scram_final_step(struct sasl_exchange *exchange,
                                          const struct sasl_context *context, char *message)
{
    enum sasl_mechanism mechanism = exchange->mechanism;
    size_t size = scram_key_size(mechanism);
    uint8_t key[SCRAM_KEY_BYTES];
    char *proof = strrchr(message, ',');
    if (proof == NULL || strncmp(proof, ",p=", 3) != 0 ||
        scram_decode_base64((struct slice){NULL, (uint8_t *)proof + 3, strlen(proof + 3)}, key,
                            size) != size) {
        return reject_message(exchange, "the client-final message has no valid proof attribute");
    }
    *proof = '\0';
    bytes_printf(&exchange->auth_message, "%s", message);
    const char *binding = take_field(&message, "c=");
    const char *nonce = take_field(&message, "r=");
    /* "biws" encodes the header without the authorization id, which can only repeat the user. */
    if (binding == NULL || (strcmp(binding, "biws") != 0 &&
                            strcmp(binding, (const char *)exchange->channel_binding.data) != 0)) {
        return reject_message(exchange, "the client-final message has the wrong channel binding");
    }
    if (nonce == NULL || !nonce_matches(exchange, nonce)) {
        return reject_message(exchange, "the client-final message has the wrong nonce");
    }
    const struct image_scram *credential = find_credential(exchange, context->image);
    if (credential == NULL) {
        return SASL_FAILURE;
    }
    uint8_t digest[SCRAM_KEY_BYTES];
    scram_mask(mechanism, credential->stored_key.data, &exchange->auth_message, key);
    scram_hash(mechanism, key, size, digest);
    explicit_bzero(key, sizeof key);
    if (CRYPTO_memcmp(digest, credential->stored_key.data, size) != 0) {
        return reject_credentials(exchange, "wrong password");
    }
    scram_hmac(mechanism, credential->server_key.data, exchange->auth_message.data,
               exchange->auth_message.size, digest);
    bytes_printf(&exchange->reply, "v=");
    scram_append_base64(&exchange->reply, digest, size);
    return SASL_SUCCESS;
}

/* Finds the token in ^A KEY=VALUE ^A ... ^A ^A. Extensions (KIP-342) have no effect. */
static const char *take_bearer_token(char *pairs)
{
    static const char prefix[] = "auth=Bearer ";
    size_t size = strlen(pairs);
    if (size < 3 || pairs[0] != '\1' || strcmp(pairs + size - 2, "\1\1") != 0) {
        return NULL;
    }
    while (pairs != NULL) {
        const char *pair = strsep(&pairs, "\1");
        if (strncasecmp(pair, prefix, strlen(prefix)) == 0) {
            pair += strlen(prefix);
            return pair + strspn(pair, " ");
        }
    }
    return NULL;
}

static enum sasl_outcome oauthbearer_step(struct sasl_exchange *exchange,
                                          const struct sasl_context *context, char *message)
{
    if (context->oauth.jwks_url == NULL) {
        return reject_message(exchange, "the listener has no sasl.oauthbearer.jwks.endpoint.url");
    }
    const char *authorization_id = take_gs2_header(&message);
    const char *token = authorization_id != NULL ? take_bearer_token(message) : NULL;
    if (token == NULL) {
        return reject_message(exchange, "the message is malformed or has no bearer token");
    }
    struct jwt_identity identity;
    enum err error = jwt_validate(token, context->keys, &context->oauth, context->wall_ms,
                                  &identity, &exchange->why);
    if (error != ERR_NONE) {
        bytes_printf(&exchange->reply, "{\"status\":\"invalid_token\"}");
        return error == ERR_NOT_FOUND ? SASL_UNKNOWN_KEY : SASL_FAILURE;
    }
    exchange->user = identity.subject;
    exchange->lifetime_ms = identity.lifetime_ms;
    if (authorization_id[0] != '\0' && strcmp(authorization_id, exchange->user) != 0) {
        return reject_message(exchange, other_identity);
    }
    return SASL_SUCCESS;
}

enum sasl_outcome sasl_exchange_step(struct sasl_exchange *exchange,
                                     const struct sasl_context *context, struct slice message)
{
    exchange->reply.size = 0;
    if (message.size == 0) {
        return reject_message(exchange, "the message is empty");
    }
    enum sasl_outcome outcome;
    char *text = memcpy(mem_zalloc(message.size + 1), message.data, message.size);
    if (exchange->mechanism == SASL_PLAIN) {
        outcome = plain_step(exchange, context, text, message.size);
    } else if (strlen(text) != message.size) {
        outcome = reject_message(exchange, "the message contains a NUL byte");
    } else if (exchange->mechanism == SASL_OAUTHBEARER) {
        outcome = oauthbearer_step(exchange, context, text);
    } else if (message.size > SCRAM_MESSAGE_BYTES) {
        outcome = reject_message(exchange, "the message is too long");
    } else if (exchange->nonce.size == 0) {
        outcome = scram_first_step(exchange, context, text, message.data);
    } else {
        outcome = scram_final_step(exchange, context, text);
    }
    explicit_bzero(text, message.size);
    mem_free(text);
    return outcome;
}

void sasl_exchange_clear(struct sasl_exchange *exchange)
{
    bytes_free(&exchange->reply);
    bytes_free(&exchange->auth_message);
    bytes_free(&exchange->channel_binding);
    bytes_free(&exchange->nonce);
    mem_free(exchange->user);
    *exchange = (struct sasl_exchange){0};
}
