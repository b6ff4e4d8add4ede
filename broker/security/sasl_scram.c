/* The server side of SCRAM (RFC 5802). Proofs are compared in constant time. */
#include <string.h>
#include <strings.h>

#include <openssl/crypto.h>

#include "broker/metadata/security_entries.h"
#include "broker/security/sasl_server_internal.h"
#include "common/base/mem.h"
#include "common/sasl/scram.h"

struct scram_state {
    struct bytes auth_message;
    struct bytes channel_binding;
    struct bytes nonce; /* empty until the first message has been accepted */
    size_t client_nonce_size;
};

/* Cuts the next comma-separated field from *rest. Returns what follows `prefix` in it, or NULL. */
static char *take_field(char **rest, const char *prefix)
{
    char *field = strsep(rest, ",");
    return field != NULL && strncmp(field, prefix, strlen(prefix)) == 0 ? field + strlen(prefix)
                                                                        : NULL;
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

/* The message is GS2_HEADER n=USER,r=NONCE[,EXTENSIONS]. */
static enum sasl_outcome scram_first_step(struct sasl_exchange *exchange,
                                          const struct sasl_context *context, char *message)
{
    struct scram_state *scram = exchange->state;
    /* The header is encoded first, because parsing modifies it. */
    const char *comma = strchr(message, ',');
    comma = comma != NULL ? strchr(comma + 1, ',') : NULL;
    if (comma != NULL) {
        scram_append_base64(&scram->channel_binding, (const uint8_t *)message,
                            (size_t)(comma + 1 - message));
    }
    char *rest = message;
    const char *authorization_id = sasl_take_gs2_header(&rest);
    if (authorization_id == NULL) {
        return sasl_reject_message(
            exchange, "the client-first message is malformed or requires channel binding");
    }
    bytes_printf(&scram->auth_message, "%s,", rest);
    char *user = take_field(&rest, "n=");
    const char *nonce = take_field(&rest, "r=");
    if (!sasl_decode_name(user) || user[0] == '\0' || nonce == NULL || nonce[0] == '\0') {
        return sasl_reject_message(exchange, "the client-first message is malformed");
    }
    exchange->user = mem_strdup(user);
    while (rest != NULL) {
        if (strcasecmp(strsep(&rest, ","), "tokenauth=true") == 0) {
            return sasl_reject_message(
                exchange,
                "delegation tokens are not supported; use the credentials of a SCRAM user");
        }
    }
    if (authorization_id[0] != '\0' && strcmp(authorization_id, user) != 0) {
        return sasl_reject_message(exchange, SASL_OTHER_IDENTITY);
    }
    const struct image_scram *credential = find_credential(exchange, context->image);
    if (credential == NULL) {
        return SASL_FAILURE;
    }
    scram->client_nonce_size = strlen(nonce);
    bytes_printf(&scram->nonce, "%s", nonce);
    scram_append_base64(&scram->nonce, context->nonce, sizeof context->nonce);
    bytes_printf(&exchange->reply, "r=%s,s=", (const char *)scram->nonce.data);
    scram_append_base64(&exchange->reply, credential->salt.data, (size_t)credential->salt.size);
    bytes_printf(&exchange->reply, ",i=%d", credential->iterations);
    bytes_printf(&scram->auth_message, "%s,", (const char *)exchange->reply.data);
    return SASL_CONTINUE;
}

/* librdkafka before 2.6.1 puts a second copy of the client nonce before the combined nonce. The
 * proof covers the server's nonce in either form, so accepting this form permits no replay. */
static bool nonce_matches(const struct scram_state *scram, const char *nonce)
{
    const char *expected = (const char *)scram->nonce.data;
    size_t repeated = scram->client_nonce_size;
    return strcmp(nonce, expected) == 0 ||
           (strncmp(nonce, expected, repeated) == 0 && strcmp(nonce + repeated, expected) == 0);
}

/* The message is c=CHANNEL_BINDING,r=NONCE[,EXTENSIONS],p=PROOF. */
static enum sasl_outcome scram_final_step(struct sasl_exchange *exchange,
                                          const struct sasl_context *context, char *message)
{
    struct scram_state *scram = exchange->state;
    enum sasl_mechanism mechanism = exchange->mechanism;
    size_t size = scram_key_size(mechanism);
    uint8_t key[SCRAM_KEY_BYTES];
    char *proof = strrchr(message, ',');
    if (proof == NULL || strncmp(proof, ",p=", 3) != 0 ||
        scram_decode_base64((struct slice){NULL, (uint8_t *)proof + 3, strlen(proof + 3)}, key,
                            size) != size) {
        return sasl_reject_message(exchange,
                                   "the client-final message has no valid proof attribute");
    }
    *proof = '\0';
    bytes_printf(&scram->auth_message, "%s", message);
    const char *binding = take_field(&message, "c=");
    const char *nonce = take_field(&message, "r=");
    /* "biws" encodes the header without the authorization id, which can only repeat the user. */
    if (binding == NULL || (strcmp(binding, "biws") != 0 &&
                            strcmp(binding, (const char *)scram->channel_binding.data) != 0)) {
        return sasl_reject_message(exchange,
                                   "the client-final message has the wrong channel binding");
    }
    if (nonce == NULL || !nonce_matches(scram, nonce)) {
        return sasl_reject_message(exchange, "the client-final message has the wrong nonce");
    }
    const struct image_scram *credential = find_credential(exchange, context->image);
    if (credential == NULL) {
        return SASL_FAILURE;
    }
    uint8_t digest[SCRAM_KEY_BYTES];
    scram_mask(mechanism, credential->stored_key.data, &scram->auth_message, key);
    scram_hash(mechanism, key, size, digest);
    explicit_bzero(key, sizeof key);
    if (CRYPTO_memcmp(digest, credential->stored_key.data, size) != 0) {
        return sasl_reject_credentials(exchange, "wrong password");
    }
    scram_hmac(mechanism, credential->server_key.data, scram->auth_message.data,
               scram->auth_message.size, digest);
    bytes_printf(&exchange->reply, "v=");
    scram_append_base64(&exchange->reply, digest, size);
    return SASL_SUCCESS;
}

static enum sasl_outcome scram_step(struct sasl_exchange *exchange,
                                    const struct sasl_context *context, char *message, size_t size)
{
    const struct scram_state *scram = exchange->state;
    if (size > SCRAM_MESSAGE_BYTES) {
        return sasl_reject_message(exchange, "the message is too long");
    }
    return scram->nonce.size == 0 ? scram_first_step(exchange, context, message)
                                  : scram_final_step(exchange, context, message);
}

static void release_state(void *state)
{
    struct scram_state *scram = state;
    bytes_free(&scram->auth_message);
    bytes_free(&scram->channel_binding);
    bytes_free(&scram->nonce);
}

const struct sasl_server_ops sasl_scram_ops = {
    .step = scram_step, .state_bytes = sizeof(struct scram_state), .release = release_state};
