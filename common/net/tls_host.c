#include "common/net/tls_host.h"

#include <openssl/crypto.h>
#include <openssl/provider.h>
#include <unistd.h>

#include "common/base/portable_tree.h"

void tls_host_init(void)
{
    LOCAL_ARENA(arena);
    const char *root = portable_tree_root();
    /* The host's file is for another OpenSSL, and may name providers that this one lacks. */
    if (root != NULL && getenv("OPENSSL_CONF") == NULL) {
        OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
    }
    if (root != NULL && getenv("OPENSSL_MODULES") == NULL) {
        OSSL_PROVIDER_set_default_search_path(
            NULL, arena_printf(&arena, "%s" PORTABLE_TREE_LIBRARIES "/ossl-modules", root));
    }
}

const char *tls_host_ca_file(void)
{
    static const char *const files[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu and Arch */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* RHEL, Fedora and Amazon Linux */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* the older name on those systems */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",                                 /* Alpine */
    };
    if (portable_tree_root() == NULL) {
        return NULL;
    }
    const char *chosen = getenv("SSL_CERT_FILE");
    if (chosen != NULL && chosen[0] != '\0') {
        return chosen;
    }
    int found = FIND_INDEX(i, ARRAY_LENGTH(files), access(files[i], R_OK) == 0);
    return found >= 0 ? files[found] : NULL;
}
