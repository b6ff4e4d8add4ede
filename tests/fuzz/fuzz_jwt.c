/* Fuzzes key sets and tokens. An input has up to three lines: a key set, a token to check against
 * it, and claims, which are signed with a generated key so that their validation is reached too. */
#include <string.h>

#include <jose/jose.h>

#include "broker/security/jwt.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static json_t *private_key;
static struct jwks *trusted;

static bool is_valid(const char *token, const struct jwks *keys)
{
    static const char *const audience = "kafka";
    struct oauth_config config = {
        .issuer = "issuer", .audiences = {&audience, 1}, .subject_claim = "sub"};
    struct jwt_identity identity = {0};
    struct err_text why = {""};
    bool valid = jwt_validate(token, keys, &config, 1000000, &identity, &why) == ERR_NONE;
    ASSERT(valid ? identity.subject[0] != '\0' && identity.lifetime_ms > 0 : why.text[0] != '\0');
    mem_free(identity.subject);
    return valid;
}

static bool is_valid_when_signed(const char *claims)
{
    const char *header, *payload, *signature;
    struct bytes token = {0};
    json_t *jws = json_pack("{s:o}", "payload", jose_b64_enc(claims, strlen(claims)));
    bool is_signed = jose_jws_sig(NULL, jws, NULL, private_key) &&
                     json_unpack(jws, "{s:s,s:s,s:s}", "protected", &header, "payload", &payload,
                                 "signature", &signature) == 0;
    ASSERT(is_signed);
    bytes_printf(&token, "%s.%s.%s", header, payload, signature);
    bool valid = is_valid((const char *)token.data, trusted);
    bytes_free(&token);
    json_decref(jws);
    return valid;
}

static void generate_key(void)
{
    char text[1024];
    private_key = json_pack("{s:s}", "alg", "ES256");
    bool generated = jose_jwk_gen(NULL, private_key);
    json_t *set = json_pack("{s:[O]}", "keys", private_key);
    trusted = jwks_parse(text, json_dumpb(set, text, sizeof text, 0), NULL);
    json_decref(set);
    bool works =
        is_valid_when_signed("{\"sub\":\"a\",\"iss\":\"issuer\",\"aud\":\"kafka\",\"exp\":2000}");
    ASSERT(generated && works);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (trusted == NULL) {
        generate_key();
    }
    if (size == 0) {
        return 0;
    }
    char *text = memcpy(mem_zalloc(size + 1), data, size);
    char *rest = text;
    struct jwks *keys = jwks_parse(text, strlen(strsep(&rest, "\n")), NULL);
    const char *token = strsep(&rest, "\n");
    if (token != NULL) {
        is_valid(token, keys);
        bool forged = is_valid(token, trusted);
        ASSERT(!forged);
    }
    if (rest != NULL && rest[0] != '\0') {
        is_valid_when_signed(rest);
    }
    jwks_free(keys);
    mem_free(text);
    return 0;
}
