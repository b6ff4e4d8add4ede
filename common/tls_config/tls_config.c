#include "common/tls_config/tls_config.h"

#include <string.h>

#include "common/base/buf.h"

const char *tls_config_find_setting(const void *settings, const char *name)
{
    struct setting_info info;
    if (!settings_info_of(settings, name, &info)) {
        return NULL;
    }
    return info.def->type == SETTING_LIST ? info.effective_text : settings_string(settings, name);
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

/* Restores the line breaks of PEM text, which a configuration value usually has lost. */
static const char *restore_pem_lines(const char *value, struct arena *arena)
{
    static const char DASHES[] = "-----";
    struct bytes out = {0};
    bool in_label = false;
    for (const char *at = value; *at != '\0'; at++) {
        if (strncmp(at, DASHES, sizeof DASHES - 1) == 0) {
            bytes_printf(&out, "%s%s%s", in_label ? "" : "\n", DASHES, in_label ? "\n" : "");
            in_label = !in_label;
            at += sizeof DASHES - 2;
        } else if (at[0] == '\\' && at[1] == 'n') {
            at++; /* Java properties files write a line break like this. */
        } else if (in_label || strchr(" \t\r\n", *at) == NULL) {
            bytes_append(&out, at, 1);
        }
    }
    bytes_append(&out, "", 1);
    const char *pem = arena_printf(arena, "%s", (const char *)out.data);
    bytes_free(&out);
    return pem;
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
        out->keystore.pem = restore_pem_lines(arena_printf(arena, "%s %s", key, chain), arena);
    }
    if (trusted != NULL) {
        out->truststore.pem = restore_pem_lines(trusted, arena);
    }
    return NULL;
}

enum err tls_config_read(tls_config_lookup lookup, const void *ctx, struct arena *arena,
                         struct tls_config *out, struct err_text *text)
{
    const char *versions = list_of(lookup, ctx, "ssl.enabled.protocols");
    *out = (struct tls_config){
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
