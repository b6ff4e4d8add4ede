#include "common/sasl/delegation_token.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

void delegation_token_hmac(const char *secret_key, const char *token_id,
                           uint8_t hmac[DELEGATION_TOKEN_HMAC_BYTES])
{
    const uint8_t *result = HMAC(EVP_sha512(), secret_key, (int)strlen(secret_key),
                                 (const uint8_t *)token_id, strlen(token_id), hmac, NULL);
    ASSERT(result != NULL);
}
