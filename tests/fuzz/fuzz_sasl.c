/* Fuzzes the JAAS parser, the --add-scram parser and the server side of every SASL mechanism.
 * Newlines separate the client's messages. No input knows a password, so none may log in. */
#include <string.h>

#include "broker/metadata/record_serde.h"
#include "broker/security/sasl_server.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/support/broker_settings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t constant_random(struct env *unused)
{
    (void)unused;
    return 1;
}

static const struct env_ops ops = {.random = constant_random};
static struct env env = {.ops = &ops};
static struct sasl_context context = {.listener = "A"};

static void add_user(struct image *image, const char *argument)
{
    struct record_list records = {0};
    if (format_add_scram(&env, argument, &records) == NULL) {
        enum err error = image_apply_record(image, NULL, records.out.bytes.data,
                                            records.out.bytes.size, 0, 0, 0, NULL);
        ASSERT(error == ERR_NONE);
    }
    record_list_free(&records);
}

static void set(struct broker_settings *settings, const char *assignment)
{
    enum err error = broker_settings_set(settings, assignment, NULL);
    ASSERT(error == ERR_NONE);
}

static void run_exchange(enum sasl_mechanism mechanism, const uint8_t *data, size_t size)
{
    struct sasl_exchange exchange = {.mechanism = mechanism};
    enum sasl_outcome outcome = SASL_CONTINUE;
    while (outcome == SASL_CONTINUE) {
        const uint8_t *end = memchr(data, '\n', size);
        size_t part = end != NULL ? (size_t)(end - data) : size;
        outcome = sasl_exchange_step(&exchange, &context, (struct slice){NULL, data, part});
        if (outcome == SASL_NEEDS_WORKER) {
            sasl_exchange_work(&exchange);
            outcome = sasl_exchange_step(&exchange, &context, (struct slice){NULL, data, part});
        }
        data += part + (end != NULL);
        size -= part + (end != NULL);
    }
    ASSERT(outcome != SASL_SUCCESS && exchange.why.text[0] != '\0');
    sasl_exchange_clear(&exchange);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (context.image == NULL) {
        struct image *users = image_new();
        add_user(users, "SCRAM-SHA-256=[name=user,password=unknown]");
        add_user(users, "SCRAM-SHA-512=[name=user,password=unknown]");
        context.image = users;
        struct broker_settings *settings = broker_settings_new();
        set(settings, "listener.name.a.plain.sasl.jaas.config="
                      "x.PlainLoginModule required user_user='a\\nb' user_empty='';");
        set(settings, "sasl.oauthbearer.jwks.endpoint.url=file:/keys");
        context.settings = settings;
    }
    if (size == 0) {
        return 0;
    }
    char *text = memcpy(mem_zalloc(size + 1), data, size);
    struct jaas jaas;
    jaas_read(text, &jaas, NULL);
    jaas_free(&jaas);
    struct image *image = image_new();
    add_user(image, text);
    image_free(image);
    mem_free(text);
    for (enum sasl_mechanism mechanism = 1; mechanism < SASL_MECHANISMS; mechanism++) {
        run_exchange(mechanism, data, size);
    }
    return 0;
}
