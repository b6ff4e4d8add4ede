/* The claims are parsed only after the signature has been verified. Keys come only from the
 * configured key set, never from the token's header. */
#include "broker/security/jwt.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include "common/libraries/libjose.h"

#define BASE64URL "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

/* These limits bound the work that an unauthenticated client can cause on the event loop. */
enum { HEADER_MAX_BYTES = 16 << 10, SIGNATURE_MAX_BYTES = 2 << 10, KEYS_TRIED_MAX = 8 };

struct jwks {
    json_t *keys;
};

static const struct algorithm {
    const char *name;
    const char *key_type;
    const char *curve; /* NULL if the algorithm does not imply one */
} algorithms[] = {
    {"RS256", "RSA", NULL},   {"RS384", "RSA", NULL},   {"RS512", "RSA", NULL},
    {"PS256", "RSA", NULL},   {"PS384", "RSA", NULL},   {"PS512", "RSA", NULL},
    {"ES256", "EC", "P-256"}, {"ES384", "EC", "P-384"}, {"ES512", "EC", "P-521"},
    {"EdDSA", "OKP", NULL},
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

/* Copies a member as unpadded base64url. Some providers publish padding or the standard alphabet,
 * which Kafka's jose4j accepts. Returns false if the member is missing or malformed. */
static bool copy_number(json_t *copy, const json_t *key, const char *name)
{
    const char *value = text_of(key, name);
    size_t size = strspn(value, BASE64URL "+/");
    if (size <= 1 || size > SIGNATURE_MAX_BYTES || size % 4 == 1 ||
        value[size + strspn(value + size, "=")] != '\0') {
        return false;
    }
    char number[SIGNATURE_MAX_BYTES];
    for (size_t i = 0; i < size; i++) {
        number[i] = (char)(value[i] == '+' ? '-' : value[i] == '/' ? '_' : value[i]);
    }
    return json_object_set_new(copy, name, json_stringn(number, size)) == 0;
}

static bool is_for_verification(const json_t *key)
{
    const json_t *operations = json_object_get(key, "key_ops");
    bool found = !json_is_array(operations);
    for (size_t i = 0; i < json_array_size(operations); i++) {
        const char *name = json_string_value(json_array_get(operations, i));
        found = found || (name != NULL && strcmp(name, "verify") == 0);
    }
    return found && (has_text(key, "use", "") || has_text(key, "use", "sig"));
}

/* Returns a new key with only the members that verification needs, or NULL if it is unusable. */
static json_t *copy_public_key(const json_t *key)
{
    static const char *const members[] = {"kty", "kid", "alg", "crv"};
    json_t *copy = json_object();
    bool is_rsa =
        has_text(key, "kty", "RSA") && copy_number(copy, key, "n") && copy_number(copy, key, "e");
    bool is_ec =
        has_text(key, "kty", "EC") && copy_number(copy, key, "x") && copy_number(copy, key, "y");
    bool is_edwards = has_text(key, "kty", "OKP") && copy_number(copy, key, "x") &&
                      (has_text(key, "crv", "Ed25519") || has_text(key, "crv", "Ed448"));
    if (!(is_rsa || is_ec || is_edwards) || !is_for_verification(key)) {
        json_decref(copy);
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_LENGTH(members); i++) {
        if (!has_text(key, members[i], "")) {
            json_object_set(copy, members[i], json_object_get(key, members[i]));
        }
    }
    return copy;
}

struct jwks *jwks_parse(const void *json, size_t size, struct err_text *why)
{
    json_auto_t *document = json_loadb(json, size, JSON_REJECT_DUPLICATES, NULL);
    const json_t *list = json_object_get(document, "keys");
    if (!json_is_array(list)) {
        return ERR_FAIL(why, NULL, "the document is not a JSON object with a \"keys\" array");
    }
    struct jwks *set = MEM_NEW(struct jwks, .keys = json_array());
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *key = copy_public_key(json_array_get(list, i));
        if (key != NULL) {
            json_array_append_new(set->keys, key);
        }
    }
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
    AUTO_FREE char *json = mem_alloc(strlen(text) + 1);
    size_t size = libjose()->jose_b64_dec_buf(text, strlen(text), json, strlen(text));
    return size != SIZE_MAX ? json_loadb(json, size, JSON_REJECT_DUPLICATES, NULL) : NULL;
}

/* Returns the token's algorithm, or NULL if the header is unacceptable. */
static const struct algorithm *check_header(const json_t *header, struct err_text *why)
{
    if (!json_is_object(header)) {
        return ERR_FAIL(why, NULL, "the token is not a signed JSON Web Token");
    }
    if (json_object_get(header, "crit") != NULL) {
        return ERR_FAIL(why, NULL,
                        "the token requires a header extension (crit), which is not supported");
    }
    for (size_t i = 0; i < ARRAY_LENGTH(algorithms); i++) {
        if (has_text(header, "alg", algorithms[i].name)) {
            return &algorithms[i];
        }
    }
    return ERR_FAIL(
        why, NULL,
        "the token's algorithm is '%.20s', but tokens must be signed with RSA, ECDSA or EdDSA",
        text_of(header, "alg"));
}

static bool key_fits(const json_t *key, const char *id, const struct algorithm *algorithm)
{
    return (id[0] == '\0' || has_text(key, "kid", id)) &&
           has_text(key, "kty", algorithm->key_type) &&
           (algorithm->curve == NULL || has_text(key, "crv", algorithm->curve));
}

/* Decodes a base64url member. Returns its size, or 0 if it is malformed or too long. */
static size_t decode_member(const json_t *object, const char *name, uint8_t *out, size_t capacity)
{
    const char *text = text_of(object, name);
    size_t size = libjose()->jose_b64_dec_buf(text, strlen(text), out, capacity);
    return size != SIZE_MAX ? size : 0;
}

static bool verify_edwards(const json_t *jws, const json_t *key)
{
    enum { ED448_KEY_BYTES = 57 };
    uint8_t point[ED448_KEY_BYTES];
    uint8_t signature[2 * ED448_KEY_BYTES];
    size_t point_size = decode_member(key, "x", point, sizeof point);
    size_t signature_size = decode_member(jws, "signature", signature, sizeof signature);
    LOCAL_BYTES(input);
    bytes_printf(&input, "%s.%s", text_of(jws, "protected"), text_of(jws, "payload"));
    EVP_PKEY *public_key =
        EVP_PKEY_new_raw_public_key_ex(NULL, text_of(key, "crv"), NULL, point, point_size);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool verified =
        public_key != NULL && context != NULL &&
        EVP_DigestVerifyInit(context, NULL, NULL, NULL, public_key) == 1 &&
        EVP_DigestVerify(context, signature, signature_size, input.data, input.size) == 1;
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(public_key);
    return verified;
}

static bool verify(const json_t *jws, json_t *key)
{
    if (has_text(key, "kty", "OKP")) {
        return verify_edwards(jws, key);
    }
    json_auto_t *copy = json_copy(key);
    json_object_del(copy, "alg"); /* libjose would require it to match. */
    return libjose()->jose_jws_ver(NULL, jws, NULL, copy, false);
}

static enum err check_signature(const json_t *jws, const char *id,
                                const struct algorithm *algorithm, const struct jwks *keys,
                                struct err_text *why)
{
    size_t count = keys != NULL ? jwks_count(keys) : 0;
    size_t fitting = 0;
    for (size_t i = 0; i < count; i++) {
        fitting += key_fits(json_array_get(keys->keys, i), id, algorithm);
    }
    int tried = 0;
    for (size_t i = 0; i < count && tried < KEYS_TRIED_MAX; i++) {
        json_t *key = json_array_get(keys->keys, i);
        /* As in Kafka, a key's "alg" serves only to choose among several keys. */
        if (key_fits(key, id, algorithm) &&
            (fitting == 1 || has_text(key, "alg", "") || has_text(key, "alg", algorithm->name))) {
            tried++;
            bool verified = verify(jws, key);
            ERR_clear_error(); /* TLS connections on this thread share OpenSSL's error queue. */
            if (verified) {
                return ERR_NONE;
            }
        }
    }
    if (tried == 0) {
        return ERR_FAIL(why, ERR_NOT_FOUND,
                        "the key set has no %s key with the token's key id '%.80s'",
                        algorithm->name, id);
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
        if (ARRAY_ANY(audience, expected.items, expected.count, str_equal(name, *audience))) {
            return true;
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

/* Dots select nested claims, but can also be part of a name, as in a URL or in Keycloak's
 * resource_access.kafka.example.com.roles. At each level, the longest name that leads to a claim
 * wins. The recursion is as deep as `path` has dots. */
static const json_t *find_claim(const json_t *object, const char *path)
{
    const json_t *claim = json_object_get(object, path);
    AUTO_FREE char *name = mem_strdup(path);
    for (char *dot; claim == NULL && object != NULL && (dot = strrchr(name, '.')) != NULL;) {
        *dot = '\0';
        claim = find_claim(json_object_get(object, name), path + (dot + 1 - name));
    }
    return claim;
}

/* A distributed claim (OpenID Connect Core, 5.6.2) has its values at another address. Microsoft
 * Entra ID sends one, or else hasgroups, for a user with too many groups. */
static bool has_groups_elsewhere(const json_t *claims, const char *claim_name)
{
    return json_object_get(json_object_get(claims, "_claim_names"), claim_name) != NULL ||
           (strcmp(claim_name, "groups") == 0 &&
            json_is_true(json_object_get(claims, "hasgroups")));
}

/* Keycloak and Entra ID omit an empty claim. But a client can also leave out the scope that adds
 * the claim, or the setting can be misspelled, so the groups are unknown rather than none.
 * An empty array means that the user has no groups. AD FS sends a single group as a string. Any
 * other claim that is not an array of strings makes the token invalid. */
static enum err read_groups(const json_t *claims, const char *claim_name, const char *subject,
                            struct jwt_identity *out, struct err_text *why)
{
    const json_t *claim = find_claim(claims, claim_name);
    const char *single = json_string_value(claim);
    if (claim == NULL || json_is_null(claim) || str_equal(single, "") ||
        has_groups_elsewhere(claims, claim_name)) {
        out->groups = &acl_unknown_groups;
        return ERR_NONE;
    }
    /* acl_groups_new() refuses the null name of a value that is not a string. */
    size_t count = json_is_array(claim) ? json_array_size(claim) : 1;
    AUTO_FREE struct wire_str *names = mem_alloc((count + 1) * sizeof *names);
    for (size_t i = 0; i < count; i++) {
        names[i] =
            wire_str(json_is_array(claim) ? json_string_value(json_array_get(claim, i)) : single);
    }
    struct acl_groups *groups = acl_groups_new(&out->arena, names, count, why);
    if (groups == NULL) {
        arena_free(&out->arena);
        err_wrap(why,
                 "the token of '%.100s' has no valid '%.100s' claim (" SASL_GROUPS_CLAIM_SETTING
                 ")",
                 subject, claim_name);
        return ERR_ACCESS;
    }
    groups->may_be_list = single != NULL && acl_groups_has_separator(single);
    out->groups = groups;
    return ERR_NONE;
}

static enum err check_claims(const json_t *claims, const struct oauth_config *config,
                             int64_t wall_ms, struct jwt_identity *out, struct err_text *why)
{
    const json_t *expiry = json_object_get(claims, "exp");
    const json_t *start = json_object_get(claims, "nbf");
    const char *subject = text_of(claims, config->subject_claim);
    int64_t lifetime_ms = date_ms(expiry) + config->clock_skew_ms - wall_ms;
    if (subject[strspn(subject, " \t\r\n")] == '\0') {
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
        *out = (struct jwt_identity){.lifetime_ms = lifetime_ms};
        if (config->groups_claim != NULL) {
            RETURN_IF_ERROR(read_groups(claims, config->groups_claim, subject, out, why));
        }
        out->subject = mem_strdup(subject);
        return ERR_NONE;
    }
    return ERR_ACCESS;
}

enum err jwt_validate(const char *token, const struct jwks *keys, const struct oauth_config *config,
                      int64_t wall_ms, struct jwt_identity *out, struct err_text *why)
{
    if (sasl_mechanism_load(SASL_OAUTHBEARER, why) != ERR_NONE) {
        return ERR_ACCESS;
    }
    json_auto_t *jws = split_token(token);
    json_auto_t *header = decode_part(jws, "protected");
    const struct algorithm *algorithm = check_header(header, why);
    if (algorithm == NULL) {
        return ERR_ACCESS;
    }
    RETURN_IF_ERROR(check_signature(jws, text_of(header, "kid"), algorithm, keys, why));
    json_auto_t *claims = decode_part(jws, "payload");
    return check_claims(claims, config, wall_ms, out, why);
}

char *jwt_unverified_claim(const char *token, const char *name)
{
    json_auto_t *jws = split_token(token);
    json_auto_t *claims = decode_part(jws, "payload");
    return mem_strdup(text_of(claims, name));
}
