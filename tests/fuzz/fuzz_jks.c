/* Fuzzes the readers of key stores. Without the store's password the checksum is skipped, which
 * lets mutated inputs reach the key's decryption. The "key" in the corpus is encrypted filler text.
 */
#include "common/base/assert.h"
#include "common/net/tls_store.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_store(struct tls_store store)
{
    tls_store_read(&store);
    ASSERT(store.is_keystore ? sk_X509_num(store.trusted) == 0 : store.key_count == 0);
    tls_store_free(&store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size > 0) {
        read_store((struct tls_store){
            .data = data, .size = size, .key_password = "secret", .is_keystore = true});
        read_store((struct tls_store){.data = data, .size = size, .password = "secret"});
    }
    return 0;
}
