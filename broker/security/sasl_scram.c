/* The server side of SCRAM (RFC 5802). Proofs are compared in constant time.
 *
 * With the extension tokenauth=true, the name is the id of a delegation token, the password is its
 * HMAC in base64, and the client becomes the token's owner (KIP-48). Its keys are not stored, but
 * derived on a worker for each login. The id serves as the salt. */
#include <openssl/crypto.h>

#include "broker/config/sasl_config.h"
#include "broker/metadata/security_entries.h"
#include "broker/security/principal.h"
#include "broker/security/sasl_server_internal.h"
#include "common/base/base64.h"
#include "common/sasl/delegation_token.h"
#include "common/sasl/scram.h"

struct scram_state {
    struct bytes auth_message;
    struct bytes channel_binding;
    struct bytes nonce; /* empty until the first message has been accepted */
    size_t client_nonce_size;
    /* The remaining fields are used only with a delegation token. */
    char *token_id;
    uint8_t token_hmac[DELEGATION_TOKEN_HMAC_BYTES];
    bool has_token_keys;
    struct scram_keys token_keys;
};

/* Cuts the next comma-separated field from *rest. Returns what follows `prefix` in it, or NULL. */
static char *take_field(char **rest, const char *prefix)
{
    char *field = strsep(rest, ",");
    return field != NULL && starts_with(field, prefix) ? field + strlen(prefix) : NULL;
}

static bool find_user(struct sasl_exchange *exchange, const struct sasl_context *context,
                      struct image_scram *credential)
{
    const struct image_scram *found =
        image_scram(context->image, exchange->user, (int8_t)exchange->mechanism);
    int32_t size = (int32_t)scram_key_size(exchange->mechanism);
    if (found == NULL || found->stored_key.size != size || found->server_key.size != size) {
        return ERR_FAIL(
            &exchange->why, false,
            "the user has no credential for this mechanism; create one with `barnabas user "
            "create`, or for a new cluster with `barnabasd format --add-scram`");
    }
    exchange->is_user_unknown = false;
    *credential = *found;
    return true;
}

/* Also sets the exchange's user and lifetime. The keys are valid only after derive_token_keys(). */
static bool find_token(struct sasl_exchange *exchange, const struct sasl_context *context,
                       struct image_scram *credential)
{
    struct scram_state *scram = exchange->state;
    const char *secret_key = sasl_token_secret_key(context->settings);
    const struct image_token *token = image_token(context->image, scram->token_id);
    const char *problem = NULL;
    if (secret_key == NULL) {
        problem = "delegation tokens are disabled; set delegation.token.secret.key on every node";
    } else if (token == NULL) {
        problem = "no delegation token has this id; it was removed, or has only just been created";
    } else if (image_token_is_expired(token, context->timestamp_ms)) {
        problem = "the delegation token has expired; create another";
    } else if (strncmp(token->owner, "User:", strlen("User:")) != 0) {
        problem = "the owner of the delegation token is not of type User";
    }
    if (problem != NULL) {
        exchange->may_disclose = secret_key == NULL;
        return ERR_FAIL(&exchange->why, false, "%s", problem);
    }
    mem_free(exchange->user);
    exchange->user = mem_strdup(token->owner + strlen("User:"));
    exchange->is_user_unknown = false;
    mem_free(exchange->token_requester);
    exchange->token_requester = mem_strdup(token->requester);
    exchange->lifetime_ms =
        token->expiry_ms > context->timestamp_ms ? token->expiry_ms - context->timestamp_ms : 1;
    delegation_token_hmac(secret_key, token->id, scram->token_hmac);
    *credential = (struct image_scram){
        .iterations = SCRAM_MIN_ITERATIONS,
        .salt = {(const uint8_t *)scram->token_id, (int32_t)strlen(scram->token_id)},
        .stored_key.data = scram->token_keys.stored,
        .server_key.data = scram->token_keys.server};
    return true;
}

static void derive_token_keys(struct sasl_exchange *exchange)
{
    struct scram_state *scram = exchange->state;
    LOCAL_BYTES(password);
    uint8_t salted_password[SCRAM_KEY_BYTES];
    base64_append(&password, scram->token_hmac, sizeof scram->token_hmac);
    scram_salt_password(
        exchange->mechanism, (const char *)password.data,
        (struct slice){NULL, (const uint8_t *)scram->token_id, strlen(scram->token_id)},
        SCRAM_MIN_ITERATIONS, salted_password);
    scram_derive_keys(exchange->mechanism, salted_password, &scram->token_keys);
    scram->has_token_keys = true;
    explicit_bzero(salted_password, sizeof salted_password);
    explicit_bzero(password.data, password.size);
}

static bool find_credential(struct sasl_exchange *exchange, const struct sasl_context *context,
                            struct image_scram *credential)
{
    return (exchange->is_from_token ? find_token : find_user)(exchange, context, credential);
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
        base64_append(&scram->channel_binding, message, (size_t)(comma + 1 - message));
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
    exchange->is_user_unknown = true;
    while (rest != NULL) {
        if (strcasecmp(strsep(&rest, ","), "tokenauth=true") == 0) {
            exchange->is_from_token = true;
        }
    }
    scram->token_id = exchange->is_from_token ? mem_strdup(user) : NULL;
    if (authorization_id[0] != '\0' && strcmp(authorization_id, user) != 0) {
        return sasl_reject_message(exchange, SASL_OTHER_IDENTITY);
    }
    struct image_scram credential;
    if (!find_credential(exchange, context, &credential)) {
        return SASL_FAILURE;
    }
    scram->client_nonce_size = strlen(nonce);
    bytes_printf(&scram->nonce, "%s", nonce);
    base64_append(&scram->nonce, context->nonce, sizeof context->nonce);
    bytes_printf(&exchange->reply, "r=%s,s=", (const char *)scram->nonce.data);
    base64_append(&exchange->reply, credential.salt.data, (size_t)credential.salt.size);
    bytes_printf(&exchange->reply, ",i=%d", credential.iterations);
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
        base64_decode((struct slice){NULL, (uint8_t *)proof + 3, strlen(proof + 3)}, key, size) !=
            size) {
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
    struct image_scram credential;
    if (!find_credential(exchange, context, &credential)) {
        return SASL_FAILURE;
    }
    uint8_t digest[SCRAM_KEY_BYTES];
    scram_mask(mechanism, credential.stored_key.data, &scram->auth_message, key);
    scram_hash(mechanism, key, size, digest);
    explicit_bzero(key, sizeof key);
    if (CRYPTO_memcmp(digest, credential.stored_key.data, size) != 0) {
        return sasl_reject_credentials(exchange,
                                       exchange->is_from_token
                                           ? "wrong HMAC for the delegation token; if other nodes "
                                             "accept it, their delegation.token.secret.key differs"
                                           : "wrong password");
    }
    scram_hmac(mechanism, credential.server_key.data, scram->auth_message.data,
               scram->auth_message.size, digest);
    exchange->password.is_set = !exchange->is_from_token;
    memcpy(exchange->password.stored_key_prefix, credential.stored_key.data, SASL_KEY_PREFIX_BYTES);
    bytes_printf(&exchange->reply, "v=");
    base64_append(&exchange->reply, digest, size);
    return SASL_SUCCESS;
}

static enum sasl_outcome scram_step(struct sasl_exchange *exchange,
                                    const struct sasl_context *context, char *message, size_t size)
{
    const struct scram_state *scram = exchange->state;
    if (size > SCRAM_MESSAGE_BYTES) {
        return sasl_reject_message(exchange, "the message is too long");
    }
    if (exchange->is_from_token && !scram->has_token_keys) {
        return SASL_NEEDS_WORKER;
    }
    return scram->nonce.size == 0 ? scram_first_step(exchange, context, message)
                                  : scram_final_step(exchange, context, message);
}

static bool is_from_rotation(const struct image_scram *credential)
{
    size_t size = strlen(SCRAM_ROTATION_SALT_PREFIX);
    return credential->salt.size >= (int32_t)size &&
           memcmp(credential->salt.data, SCRAM_ROTATION_SALT_PREFIX, size) == 0;
}

static bool scram_is_dropped(enum sasl_mechanism mechanism, const char *user,
                             const struct sasl_password *password, const struct sasl_users *users)
{
    const struct image_scram *current = image_scram(users->image, user, (int8_t)mechanism);
    if (current != NULL) {
        return is_from_rotation(current) &&
               (current->stored_key.size < SASL_KEY_PREFIX_BYTES ||
                memcmp(current->stored_key.data, password->stored_key_prefix,
                       SASL_KEY_PREFIX_BYTES) != 0);
    }
    /* A user that keeps the other mechanism has been changed, and not removed. */
    enum sasl_mechanism other =
        mechanism == SASL_SCRAM_SHA_256 ? SASL_SCRAM_SHA_512 : SASL_SCRAM_SHA_256;
    /* If the nodes' own user is deleted by mistake, their open connections are the only way to
     * create it again. */
    return image_scram(users->image, user, (int8_t)other) == NULL &&
           !principal_is_node_user(users->image, user);
}

bool sasl_scram_may_drop_passwords(const struct image_delta *changes)
{
    return ARRAY_ANY(change, changes->entries, changes->entry_count,
                     change->kind == IMAGE_SCRAM &&
                         (change->after == NULL || is_from_rotation(&change->after->scram)));
}

static void release_state(void *state)
{
    struct scram_state *scram = state;
    bytes_free(&scram->auth_message);
    bytes_free(&scram->channel_binding);
    bytes_free(&scram->nonce);
    mem_free(scram->token_id);
}

const struct sasl_server_ops sasl_scram_ops = {.step = scram_step,
                                               .work = derive_token_keys,
                                               .is_dropped = scram_is_dropped,
                                               .state_bytes = sizeof(struct scram_state),
                                               .release = release_state};
