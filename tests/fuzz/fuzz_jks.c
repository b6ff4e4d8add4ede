/* Fuzzes the JKS reader. Without the store's password the checksum is skipped, which lets mutated
 * inputs reach the key's decryption. The "key" in the corpus is encrypted filler text. */
#include <openssl/err.h>

#include "common/base/assert.h"
#include "common/net/tls_jks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_store(struct net_tls_store store, bool is_keystore)
{
    STACK_OF(X509) *certificates = sk_X509_new_null();
    EVP_PKEY *key = NULL;
    if (jks_read(&store, certificates, is_keystore ? &key : NULL) == NULL) {
        ASSERT(sk_X509_num(certificates) > 0 && (key != NULL) == is_keystore);
    }
    EVP_PKEY_free(key);
    sk_X509_pop_free(certificates, X509_free);
    ERR_clear_error();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0) {
        read_store((struct net_tls_store){"store", data, size, NULL, "secret"}, true);
        read_store((struct net_tls_store){"store", data, size, "secret", NULL}, false);
    }
    return 0;
}
