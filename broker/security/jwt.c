/* The claims are parsed only after the signature has been verified. Keys come only from the
 * configured key set, never from the token's header. */
#include "broker/security/jwt.h"

#include <string.h>

#include <jose/jose.h>
#include <openssl/err.h>

#include "common/base/mem.h"

#define BASE64URL "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

/* These limits bound the work that an unauthenticated client can cause on the event loop. */
enum { HEADER_MAX_BYTES = 16 << 10, SIGNATURE_MAX_BYTES = 2 << 10, KEYS_TRIED_MAX = 8 };

struct jwks {
    json_t *keys;
};

static const struct algorithm {
    const char *name;
    const char *curve; /* NULL for RSA */
} algorithms[] = {
    {"RS256", NULL}, {"RS384", NULL},    {"RS512", NULL},    {"PS256", NULL},    {"PS384", NULL},
    {"PS512", NULL}, {"ES256", "P-256"}, {"ES384", "P-384"}, {"ES512", "P-521"},
};

/* Returns a string member, or "" if the member is absent or has another type. */
static const char *text_of(const json_t *object, const char *name)
{
    const char *value = json_string_value(json_object_get(object, name));
    return value != NULL ? value : "";
}

static bool has_text(const json_t *object, const char *name, const char *value)
{
    return strcmp(text_of(object, name), value) == 0;
}

static bool has_number(const json_t *key, const char *name)
{
    const char *value = text_of(key, name);
    size_t size = strlen(value);
    return size > 1 && size <= SIGNATURE_MAX_BYTES && size % 4 != 1 &&
           strspn(value, BASE64URL) == size;
}

/* Returns a new key with only the members that verification needs, or NULL if it is unusable. */
static json_t *copy_public_key(const json_t *key)
{
    static const char *const members[] = {"kty", "kid", "alg", "n", "e", "crv", "x", "y"};
    bool is_rsa = has_text(key, "kty", "RSA") && has_number(key, "n") && has_number(key, "e");
    bool is_ec = has_text(key, "kty", "EC") && has_number(key, "x") && has_number(key, "y");
    if (!(is_rsa || is_ec) || !jose_jwk_prm(NULL, key, false, "verify")) {
        return NULL;
    }
    json_t *copy = json_object();
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        if (!has_text(key, members[i], "")) {
            json_object_set(copy, members[i], json_object_get(key, members[i]));
        }
    }
    return copy;
}

struct jwks *jwks_parse(const void *json, size_t size, struct err_text *why)
{
    json_t *document = json_loadb(json, size, JSON_REJECT_DUPLICATES, NULL);
    const json_t *list = json_object_get(document, "keys");
    struct jwks *set = NULL;
    if (json_is_array(list)) {
        set = mem_alloc(sizeof *set);
        set->keys = json_array();
        for (size_t i = 0; i < json_array_size(list); i++) {
            json_t *key = copy_public_key(json_array_get(list, i));
            if (key != NULL) {
                json_array_append_new(set->keys, key);
            }
        }
    } else {
        err_set(why, "the document is not a JSON object with a \"keys\" array");
    }
    json_decref(document);
    return set;
}

size_t jwks_count(const struct jwks *keys)
{
    return json_array_size(keys->keys);
}

bool jwks_equal(const struct jwks *a, const struct jwks *b)
{
    return json_equal(a->keys, b->keys);
}

void jwks_free(struct jwks *keys)
{
    if (keys != NULL) {
        json_decref(keys->keys);
        mem_free(keys);
    }
}

/* Converts the compact form to the flattened JSON form of RFC 7515. Returns NULL if malformed. */
static json_t *split_token(const char *token)
{
    const char *parts[3];
    size_t sizes[3];
    for (int i = 0; i < 3; i++) {
        parts[i] = token;
        sizes[i] = strspn(token, BASE64URL);
        if (token[sizes[i]] != (i < 2 ? '.' : '\0') || sizes[i] % 4 == 1) {
            return NULL;
        }
        token += sizes[i] + 1;
    }
    if (sizes[0] > HEADER_MAX_BYTES || sizes[2] > SIGNATURE_MAX_BYTES) {
        return NULL;
    }
    return json_pack("{s:s%,s:s%,s:s%}", "protected", parts[0], sizes[0], "payload", parts[1],
                     sizes[1], "signature", parts[2], sizes[2]);
}

static json_t *decode_part(const json_t *jws, const char *name)
{
    const char *text = text_of(jws, name);
    char *json = mem_alloc(strlen(text) + 1);
    size_t size = jose_b64_dec_buf(text, strlen(text), json, strlen(text));
    json_t *part = size != SIZE_MAX ? json_loadb(json, size, JSON_REJECT_DUPLICATES, NULL) : NULL;
    mem_free(json);
    return part;
}

/* Returns the token's algorithm, or NULL if the header is unacceptable. */
static const struct algorithm *check_header(const json_t *header, struct err_text *why)
{
    if (!json_is_object(header)) {
        err_set(why, "the token is not a signed JSON Web Token");
        return NULL;
    }
    if (json_object_get(header, "crit") != NULL) {
        err_set(why, "the token requires a header extension (crit), which is not supported");
        return NULL;
    }
    for (size_t i = 0; i < sizeof algorithms / sizeof algorithms[0]; i++) {
        if (has_text(header, "alg", algorithms[i].name)) {
            return &algorithms[i];
        }
    }
    err_set(why, "the token's algorithm is '%.20s', but tokens must be signed with RSA or ECDSA",
            text_of(header, "alg"));
    return NULL;
}

static bool key_fits(const json_t *key, const char *id, const struct algorithm *algorithm)
{
    return (id[0] == '\0' || has_text(key, "kid", id)) &&
           (has_text(key, "alg", "") || has_text(key, "alg", algorithm->name)) &&
           has_text(key, "kty", algorithm->curve != NULL ? "EC" : "RSA") &&
           (algorithm->curve == NULL || has_text(key, "crv", algorithm->curve));
}

static enum err check_signature(const json_t *jws, const char *id,
                                const struct algorithm *algorithm, const struct jwks *keys,
                                struct err_text *why)
{
    int tried = 0;
    for (size_t i = 0; keys != NULL && i < jwks_count(keys) && tried < KEYS_TRIED_MAX; i++) {
        const json_t *key = json_array_get(keys->keys, i);
        if (key_fits(key, id, algorithm)) {
            tried++;
            bool verified = jose_jws_ver(NULL, jws, NULL, key, false);
            ERR_clear_error(); /* TLS connections on this thread share OpenSSL's error queue. */
            if (verified) {
                return ERR_NONE;
            }
        }
    }
    if (tried == 0) {
        err_set(why, "the key set has no %s key with the token's key id '%.80s'", algorithm->name,
                id);
        return ERR_NOT_FOUND;
    }
    err_set(why, "the token's signature is invalid, or its RSA key has fewer than 2048 bits");
    return id[0] == '\0' ? ERR_NOT_FOUND : ERR_ACCESS;
}

static bool has_audience(const json_t *claims, struct setting_list expected)
{
    const json_t *claim = json_object_get(claims, "aud");
    size_t count = json_is_array(claim) ? json_array_size(claim) : 1;
    for (size_t i = 0; i < count; i++) {
        const char *name =
            json_string_value(json_is_array(claim) ? json_array_get(claim, i) : claim);
        for (size_t k = 0; name != NULL && k < expected.count; k++) {
            if (strcmp(name, expected.items[k]) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Converts a NumericDate to Unix milliseconds, limited to a range that cannot overflow later. */
static int64_t date_ms(const json_t *date)
{
    double seconds = json_number_value(date);
    return (int64_t)((seconds < 0 ? 0 : seconds > 1e12 ? 1e12 : seconds) * 1000);
}

static enum err check_claims(const json_t *claims, const struct oauth_config *config,
                             int64_t wall_ms, struct jwt_identity *out, struct err_text *why)
{
    const json_t *expiry = json_object_get(claims, "exp");
    const json_t *start = json_object_get(claims, "nbf");
    const char *subject = text_of(claims, config->subject_claim);
    int64_t lifetime_ms = date_ms(expiry) + config->clock_skew_ms - wall_ms;
    if (subject[0] == '\0') {
        err_set(why, "the token has no '%s' claim (sasl.oauthbearer.sub.claim.name)",
                config->subject_claim);
    } else if (!json_is_number(expiry) || (start != NULL && !json_is_number(start))) {
        err_set(why, "the token of '%.100s' has a missing or malformed 'exp' or 'nbf' claim",
                subject);
    } else if (lifetime_ms <= 0) {
        err_set(why, "the token of '%.100s' expired %lld s ago", subject,
                (long long)(wall_ms - date_ms(expiry)) / 1000);
    } else if (date_ms(start) > wall_ms + config->clock_skew_ms) {
        err_set(why, "the token of '%.100s' is not valid for another %lld s; check the clocks",
                subject, (long long)(date_ms(start) - wall_ms) / 1000);
    } else if (config->issuer != NULL && !has_text(claims, "iss", config->issuer)) {
        err_set(why,
                "the token of '%.100s' has the issuer '%.150s', which is not "
                "sasl.oauthbearer.expected.issuer",
                subject, text_of(claims, "iss"));
    } else if (config->audiences.count > 0 && !has_audience(claims, config->audiences)) {
        err_set(why,
                "the token of '%.100s' names no audience in sasl.oauthbearer.expected.audience",
                subject);
    } else {
        *out = (struct jwt_identity){mem_strdup(subject), lifetime_ms};
        return ERR_NONE;
    }
    return ERR_ACCESS;
}

enum err jwt_validate(const char *token, const struct jwks *keys, const struct oauth_config *config,
                      int64_t wall_ms, struct jwt_identity *out, struct err_text *why)
{
    json_t *jws = split_token(token);
    json_t *header = decode_part(jws, "protected");
    const struct algorithm *algorithm = check_header(header, why);
    enum err error = ERR_ACCESS;
    if (algorithm != NULL) {
        error = check_signature(jws, text_of(header, "kid"), algorithm, keys, why);
    }
    if (error == ERR_NONE) {
        json_t *claims = decode_part(jws, "payload");
        error = check_claims(claims, config, wall_ms, out, why);
        json_decref(claims);
    }
    json_decref(header);
    json_decref(jws);
    return error;
}
