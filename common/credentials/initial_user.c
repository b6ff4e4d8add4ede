#include "common/credentials/initial_user.h"

#include "common/base/base64.h"
#include "common/sasl/scram.h"

const char *initial_user_format(enum sasl_mechanism mechanism, const char *user,
                                const char *password, const char *cluster_id, struct arena *arena)
{
    struct slice salt = {.data = (const uint8_t *)cluster_id, .size = strlen(cluster_id)};
    const char *quote = strchr(user, ',') != NULL ? "\"" : "";
    uint8_t salted[SCRAM_KEY_BYTES];
    LOCAL_BYTES(text);
    scram_salt_password(mechanism, password, salt, SCRAM_MIN_ITERATIONS, salted);
    bytes_printf(&text, "%s=[name=%s%s%s,iterations=%d,salt=\"", sasl_mechanism_name(mechanism),
                 quote, user, quote, SCRAM_MIN_ITERATIONS);
    base64_append(&text, salt.data, salt.size);
    struct scram_keys keys;
    scram_derive_keys(mechanism, salted, &keys);
    bytes_printf(&text, "\",storedkey=\"");
    base64_append(&text, keys.stored, scram_key_size(mechanism));
    bytes_printf(&text, "\",serverkey=\"");
    base64_append(&text, keys.server, scram_key_size(mechanism));
    bytes_printf(&text, "\"]");
    return arena_strdup(arena, (const char *)text.data);
}
