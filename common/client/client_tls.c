#include "common/client/client_tls.h"

#include "common/client/http_request.h"
#include "common/jvm/jvm_options.h"
#include "common/libraries/libcurl.h"
#include "common/net/tls.h"
#include "common/secrets/read_file.h"

static enum err read_store(void *ctx, const char *path, struct bytes *out, struct err_text *text)
{
    const struct tls_config *config = ctx;
    enum err e = file_read_into(NULL, path, out, text);
    if (e != ERR_NONE) {
        err_wrap(text, "ssl.%s.location",
                 path == config->keystore.path ? "keystore" : "truststore");
    }
    return e;
}

static enum err read_config(tls_config_lookup lookup, const void *ctx, struct arena *arena,
                            struct tls_config *config, struct err_text *text)
{
    enum err e = tls_config_read(lookup, ctx, arena, config, text);
    const char *protocol = lookup(ctx, "ssl.protocol");
    /* In a Java client, this setting is the newest version to use. */
    if (config->enable_tls12 && protocol != NULL && strcmp(protocol, "TLSv1.2") == 0) {
        config->enable_tls13 = false;
    }
    if (config->truststore.path == NULL && config->truststore.pem == NULL) {
        const char *options = jvm_options(arena);
        config->truststore.path = jvm_find_property(arena, options, "javax.net.ssl.trustStore");
        config->truststore.password =
            jvm_find_property(arena, options, "javax.net.ssl.trustStorePassword");
    }
    return e;
}

enum err client_tls_open(tls_config_lookup lookup, const void *ctx, struct net_tls **out,
                         struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct tls_config config;
    RETURN_IF_ERROR(read_config(lookup, ctx, &arena, &config, text));
    return net_tls_open(&config, read_store, &config, out, text);
}

enum err client_tls_apply(tls_config_lookup lookup, const void *ctx, CURL *request,
                          struct err_text *text)
{
    LOCAL_ARENA(arena);
    struct tls_config config;
    struct net_tls *tls = NULL;
    LOCAL_BYTES(trusted);
    struct bytes identity = {0};
    enum err e = read_config(lookup, ctx, &arena, &config, text);
    bool has_truststore = tls_config_has_store(&config.truststore);
    if (e == ERR_NONE && (has_truststore || tls_config_has_store(&config.keystore))) {
        e = net_tls_open(&config, read_store, &config, &tls, text);
    }
    if (tls != NULL) {
        net_tls_export_pem(tls, has_truststore ? &trusted : NULL, &identity);
        e = http_request_set_stores(request, has_truststore ? &trusted : NULL, &identity, text);
    }
    LIBCURL_SETOPT(request, CURLOPT_SSL_VERIFYHOST, config.verify_host_name ? 2L : 0L);
    LIBCURL_SETOPT(request, CURLOPT_SSLVERSION,
                   (long)(config.enable_tls12 ? CURL_SSLVERSION_TLSv1_2 : CURL_SSLVERSION_TLSv1_3));
    file_wipe((char *)identity.data, identity.size);
    net_tls_free(tls);
    return e;
}
