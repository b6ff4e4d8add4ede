#include "common/tls_config/tls_config.h"

#include "common/base/config.h"

bool tls_config_has_store(const struct tls_config_store *store)
{
    return store->path != NULL || store->pem != NULL;
}

const char *tls_config_find_setting(const void *settings, const char *name)
{
    struct setting_info info;
    if (!settings_info_of(settings, name, &info)) {
        return NULL;
    }
    bool is_text = info.def->type != SETTING_LIST && info.def->type != SETTING_BOOL;
    return is_text ? settings_string(settings, name) : info.effective_text;
}

/* Returns NULL for an empty value too, which lets a listener cancel a broker-wide setting. */
static const char *value_of(tls_config_lookup lookup, const void *ctx, const char *name)
{
    const char *value = lookup(ctx, name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* Returns a list without its leading separators, or NULL if it has no items. */
static const char *list_of(tls_config_lookup lookup, const void *ctx, const char *name)
{
    const char *list = lookup(ctx, name);
    list = list == NULL ? "" : list + strspn(list, ", \t");
    return list[0] != '\0' ? list : NULL;
}

/* Returns a description of the mistake, or NULL. */
static const char *read_stores(tls_config_lookup lookup, const void *ctx, struct arena *arena,
                               struct tls_config *out)
{
    const char *key = value_of(lookup, ctx, "ssl.keystore.key");
    const char *chain = value_of(lookup, ctx, "ssl.keystore.certificate.chain");
    const char *trusted = value_of(lookup, ctx, "ssl.truststore.certificates");
    out->keystore.path = value_of(lookup, ctx, "ssl.keystore.location");
    out->keystore.password = value_of(lookup, ctx, "ssl.keystore.password");
    out->key_password = value_of(lookup, ctx, "ssl.key.password");
    out->truststore.path = value_of(lookup, ctx, "ssl.truststore.location");
    out->truststore.password = value_of(lookup, ctx, "ssl.truststore.password");
    if ((key == NULL) != (chain == NULL)) {
        return "ssl.keystore.key and ssl.keystore.certificate.chain must be set together";
    }
    if (key != NULL && out->keystore.path != NULL) {
        return "both ssl.keystore.key and ssl.keystore.location are set: remove one of them";
    }
    if (trusted != NULL && out->truststore.path != NULL) {
        return "both ssl.truststore.certificates and ssl.truststore.location are set: remove one "
               "of them";
    }
    if (key != NULL) {
        out->keystore.pem = arena_printf(arena, "%s\n%s", key, chain);
    }
    out->truststore.pem = trusted;
    return NULL;
}

enum err tls_config_read(tls_config_lookup lookup, const void *ctx, struct arena *arena,
                         struct tls_config *out, struct err_text *text)
{
    const char *versions = list_of(lookup, ctx, "ssl.enabled.protocols");
    const char *allow_weak = value_of(lookup, ctx, "ssl.allow.weak.certificates");
    *out = (struct tls_config){
        .allow_weak_certificates = allow_weak != NULL && strcasecmp(allow_weak, "true") == 0,
        .cipher_suites = list_of(lookup, ctx, "ssl.cipher.suites"),
        .enable_tls12 = versions == NULL || strstr(versions, "TLSv1.2") != NULL,
        .enable_tls13 = versions == NULL || strstr(versions, "TLSv1.3") != NULL,
        .verify_host_name = value_of(lookup, ctx, "ssl.endpoint.identification.algorithm") != NULL};
    const char *mistake = read_stores(lookup, ctx, arena, out);
    if (mistake != NULL) {
        err_set(text, "%s", mistake);
    }
    return mistake == NULL ? ERR_NONE : ERR_INVALID;
}
