#include "common/sasl/password_hash.h"

#include "common/sasl/scram.h"

struct password_hash password_hash_of(const char *password)
{
    struct password_hash hash = {""};
    uint8_t digest[SCRAM_KEY_BYTES];
    scram_hash(SASL_SCRAM_SHA_256, password, strlen(password), digest);
    for (size_t i = 0; i < sizeof hash.hex / 2; i++) {
        snprintf(hash.hex + 2 * i, 3, "%02x", digest[i]);
    }
    return hash;
}
