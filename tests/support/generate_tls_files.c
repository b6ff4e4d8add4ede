/* Writes broker and client certificates for tests.
 *
 *   generate_tls_files DIRECTORY
 *
 * ca.pem is the issuer of broker.pem (localhost), old.pem (localhost, expired yesterday) and
 * client.pem, each of which includes its private key. client.p12 is the client certificate as a
 * PKCS 12 store with the password "changeit". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "tests/support/certs.h"

enum { DAY = 24 * 3600 };

static void save(const char *folder, const char *name, const void *data, size_t size)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *out = fopen(path, "we");
    assert_non_null(out);
    assert_int_equal(fwrite(data, 1, size, out), size);
    assert_int_equal(fclose(out), 0);
}

static void save_pem(const char *folder, const char *name, const struct cert *c, bool key)
{
    char *pem = cert_pem(c, key, NULL);
    save(folder, name, pem, strlen(pem));
    mem_free(pem);
}

static const char *folder;

static void write_all(void **state)
{
    struct cert ca = cert_new("Test Authority", NULL, -2 * DAY, DAY, NULL);
    struct cert broker = cert_new("broker", "DNS:localhost", -DAY, DAY, &ca);
    struct cert old = cert_new("broker", "DNS:localhost", -2 * DAY, -DAY, &ca);
    struct cert client = cert_new("client", NULL, -DAY, DAY, &ca);
    uint8_t *store = NULL;
    size_t size = cert_pkcs12(&client, true, "changeit", &store);
    (void)state;
    save_pem(folder, "ca.pem", &ca, false);
    save_pem(folder, "broker.pem", &broker, true);
    save_pem(folder, "old.pem", &old, true);
    save_pem(folder, "client.pem", &client, true);
    save(folder, "client.p12", store, size);
    OPENSSL_free(store);
    cert_free(&ca);
    cert_free(&broker);
    cert_free(&old);
    cert_free(&client);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(write_all)};
    folder = argc == 2 ? argv[1] : ".";
    return cmocka_run_group_tests(tests, NULL, NULL);
}
