/* Fuzzes ssl.principal.mapping.rules, max.connections.per.ip.overrides and inline PEM. The first
 * line of the input is the setting's value, and the rest is a distinguished name or an address. */
#include <string.h>

#include "broker/security/ssl_principal_mapper.h"
#include "broker/security/tls_settings.h"
#include "common/base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_inline_pem(const char *value)
{
    static struct broker_settings *bs;
    bs = bs != NULL ? bs : broker_settings_new();
    struct channel_config listener = channel_config_of(bs, "SSL", SECURITY_SSL);
    struct arena arena = {0};
    struct env_tls_config config;
    settings_set(bs->values, "ssl.truststore.certificates", value, SETTING_FROM_ARGUMENT, "", NULL);
    enum err error = tls_settings_read(&listener, &arena, &config, NULL);
    ASSERT(error == ERR_NONE);
    arena_free(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = {0};
    bytes_append(&input, data, size);
    bytes_append(&input, "\0", 2);
    char *value = (char *)input.data;
    char *subject = value + strcspn(value, "\n");
    *subject++ = '\0';

    struct err_text text = {""};
    struct ssl_principal_mapper *mapper = ssl_principal_mapper_new(value, &text);
    struct principal *principal =
        mapper != NULL ? ssl_principal_mapper_apply(mapper, subject, &text) : NULL;
    ASSERT((principal != NULL) == (text.text[0] == '\0'));
    principal_unref(principal);
    ssl_principal_mapper_free(mapper);

    int32_t limit = -1;
    enum err error = address_limit_find(value, subject, &limit);
    ASSERT((error == ERR_NONE) == (limit >= 0));
    read_inline_pem(value);
    bytes_free(&input);
    return 0;
}
