#include "common/sasl/scram.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

size_t scram_key_size(enum sasl_mechanism mechanism)
{
    return mechanism == SASL_SCRAM_SHA_256 ? 32 : mechanism == SASL_SCRAM_SHA_512 ? 64 : 0;
}

static const EVP_MD *digest_of(enum sasl_mechanism mechanism)
{
    ASSERT(scram_key_size(mechanism) > 0);
    return mechanism == SASL_SCRAM_SHA_256 ? EVP_sha256() : EVP_sha512();
}

void scram_salt_password(enum sasl_mechanism mechanism, const char *password, struct slice salt,
                         int iterations, uint8_t *salted_password)
{
    int done =
        PKCS5_PBKDF2_HMAC(password, (int)strlen(password), salt.data, (int)salt.size, iterations,
                          digest_of(mechanism), (int)scram_key_size(mechanism), salted_password);
    ASSERT(done == 1);
}

void scram_hash(enum sasl_mechanism mechanism, const void *data, size_t size, uint8_t *out)
{
    int done = EVP_Digest(data, size, out, NULL, digest_of(mechanism), NULL);
    ASSERT(done == 1);
}

void scram_hmac(enum sasl_mechanism mechanism, const uint8_t *key, const void *data, size_t size,
                uint8_t *out)
{
    const uint8_t *done =
        HMAC(digest_of(mechanism), key, (int)scram_key_size(mechanism), data, size, out, NULL);
    ASSERT(done != NULL);
}

void scram_derive_keys(enum sasl_mechanism mechanism, const uint8_t *salted_password,
                       struct scram_keys *keys)
{
    scram_hmac(mechanism, salted_password, "Client Key", strlen("Client Key"), keys->client);
    scram_hmac(mechanism, salted_password, "Server Key", strlen("Server Key"), keys->server);
    scram_hash(mechanism, keys->client, scram_key_size(mechanism), keys->stored);
}

void scram_mask(enum sasl_mechanism mechanism, const uint8_t *stored_key,
                const struct bytes *auth_message, uint8_t *value)
{
    uint8_t signature[SCRAM_KEY_BYTES];
    scram_hmac(mechanism, stored_key, auth_message->data, auth_message->size, signature);
    for (size_t i = 0; i < scram_key_size(mechanism); i++) {
        value[i] ^= signature[i];
    }
    explicit_bzero(signature, sizeof signature);
}

bool scram_parse_attribute(struct slice *from, char key, struct slice *value)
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
