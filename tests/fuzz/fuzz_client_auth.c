/* Fuzzes the client's parsers for Java properties files, JAAS configs and SCRAM server messages.
 * NUL bytes separate the SCRAM messages in the input. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/client/sasl_client.h"
#include "common/sasl/jaas.h"
#include "common/base/properties.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static enum err on_pair(void *ctx, int line, const char *key, const char *value,
                        struct err_text *text)
{
    struct jaas j;
    int *last = ctx;
    ASSERT(line > *last && strlen(key) < INT32_MAX);
    *last = line;
    if (jaas_read(value, &j, text) == ERR_NONE) {
        jaas_free(&j);
    }
    return ERR_NONE;
}

static void fill_with_zeros(void *ctx, uint8_t *to, size_t size)
{
    (void)ctx;
    memset(to, 0, size); /* This makes the client nonce AAAAAAAAAAAAAAAAAAAA. */
}

static void run_scram_exchange(const uint8_t *data, size_t size)
{
    struct client_credentials_options o = {.mechanism = "SCRAM-SHA-256",
                                           .user = "user",
                                           .password = "pencil",
                                           .random = fill_with_zeros};
    struct client_credentials *l = NULL;
    enum err e = client_credentials_new(&o, &l, NULL);
    ASSERT(e == ERR_NONE);
    struct client_sasl *s = client_sasl_start(l, "b");
    struct err_text error_text = {""};
    enum client_sasl_step step = CLIENT_SASL_SEND;
    for (int i = 0; i < 3 && step == CLIENT_SASL_SEND; i++) {
        const uint8_t *end = i > 0 ? memchr(data, 0, size) : data;
        size_t part = end != NULL ? (size_t)(end - data) : size;
        struct bytes response = {0};
        step = s->step(s, (struct slice){.data = data, .size = part}, &response, &error_text);
        ASSERT((step == CLIENT_SASL_FAILED) == (error_text.text[0] != '\0'));
        ASSERT((step == CLIENT_SASL_SEND) == (response.size > 0));
        bytes_free(&response);
        part += part < size && i > 0;
        data += part;
        size -= part;
    }
    s->free(s);
    client_credentials_free(l);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct err_text text = {""};
    int line = 0;
    properties_read("fuzz", (const char *)data, size, on_pair, &line, &text);
    if (size > 0) {
        run_scram_exchange(data, size);
    }
    return 0;
}
