#include "common/net/tls_extract.h"

#include "common/net/tls.h"

static enum err read_pem(void *ctx, UNUSED const char *path, struct bytes *out,
                         UNUSED struct err_text *text)
{
    const char **pem = ctx;
    bytes_append(out, *pem, strlen(*pem));
    return ERR_NONE;
}

enum err tls_extract_certificates(const char *path, const char **pem, struct arena *arena,
                                  struct err_text *text)
{
    const struct tls_config config = {.truststore.path = path, .enable_tls13 = true};
    struct net_tls *tls = NULL;
    RETURN_IF_ERROR(net_tls_open(&config, read_pem, pem, &tls, text));
    LOCAL_BYTES(trusted);
    LOCAL_BYTES(identity);
    net_tls_export_pem(tls, &trusted, &identity);
    net_tls_free(tls);
    *pem = arena_printf(arena, "%.*s", (int)trusted.size, (const char *)trusted.data);
    return ERR_NONE;
}
