/* What stands in files that others wrote, and what brokers say before they are known: Java's
 * properties, the login in them, and the messages of SCRAM, cut at each NUL. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/client/sasl_client.h"
#include "console/cluster/config/jaas.h"
#include "console/cluster/config/properties.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static enum err on_pair(void *ctx, int line, const char *key, const char *value,
                        struct err_text *text)
{
    struct jaas j;
    int *last = ctx;
    ASSERT(line > *last && strlen(key) < INT32_MAX);
    *last = line;
    if (jaas_read(value, &j, text) == ERR_NONE) {
        ASSERT(j.user != NULL);
        jaas_free(&j);
    }
    return ERR_NONE;
}

static void zeros(uint8_t *to, size_t size)
{
    memset(to, 0, size); /* the nonce is AAAAAAAAAAAAAAAAAAAA */
}

static void converse(const uint8_t *data, size_t size)
{
    struct client_login_options o = {"SCRAM-SHA-256", "user", "pencil", zeros};
    struct client_login *l = NULL;
    enum err e = client_login_new(&o, &l, NULL);
    ASSERT(e == ERR_NONE);
    struct client_sasl *s = client_login_start(l);
    struct err_text why = {""};
    enum client_sasl_step step = CLIENT_SASL_SEND;
    for (int i = 0; i < 3 && step == CLIENT_SASL_SEND; i++) {
        const uint8_t *end = i > 0 ? memchr(data, 0, size) : data;
        size_t part = end != NULL ? (size_t)(end - data) : size;
        struct bytes answer = {0};
        step = s->step(s, (struct slice){.data = data, .size = part}, &answer, &why);
        ASSERT((step == CLIENT_SASL_FAILED) == (why.text[0] != '\0'));
        ASSERT((step == CLIENT_SASL_SEND) == (answer.size > 0));
        bytes_free(&answer);
        part += part < size && i > 0;
        data += part;
        size -= part;
    }
    s->free(s);
    client_login_free(l);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct err_text text = {""};
    int line = 0;
    properties_read("fuzz", (const char *)data, size, on_pair, &line, &text);
    if (size > 0) {
        converse(data, size);
    }
    return 0;
}
