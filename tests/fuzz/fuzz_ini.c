/* Fuzzes the broker's INI, properties and JAAS files: loading, validation, DescribeConfigs and
 * topic defaults. */
#include <stddef.h>
#include <stdint.h>

#include "broker/config/config_loader.h"
#include "broker/config/config_report.h"
#include "broker/config/print_config.h"
#include "common/base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_view(void *ctx, const struct config_view *view)
{
    (void)ctx;
    ASSERT(view->name != NULL && (!view->sensitive || view->value == NULL));
}

/* Every path yields the input, so it also serves as a JAAS file and as a provider's file. */
static enum err read_input(void *ctx, const char *path, struct bytes *out, struct err_text *text)
{
    (void)path;
    (void)text;
    const struct slice *input = ctx;
    bytes_append(out, input->data, input->size);
    return ERR_NONE;
}

static void load(struct slice input, const char *file, const char *const *environment)
{
    struct broker_settings *bs = broker_settings_new();
    struct config_report report = {0};
    const struct config_sources sources = {
        .file = file, .environment = environment, .read_file = read_input, .ctx = &input};
    if (broker_settings_load(bs, &sources, &report)) {
        struct arena arena = {0};
        struct bytes text = {0};
        const struct config_visitor visitor = {.visit = check_view, .arena = &arena};
        broker_settings_list_ignored(bs, &text);
        broker_settings_print(bs, &text);
        broker_configs_describe(bs, &visitor);
        topic_configs_describe(bs, NULL, NULL, &visitor);
        bytes_free(&text);
        arena_free(&arena);
        struct topic_settings topic = topic_settings_resolve(bs, NULL, NULL);
        ASSERT(topic.segment_bytes > 0);
    }
    broker_settings_free(bs);
    config_report_free(&report);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = {.data = data, .size = size};
    load(input, "fuzz.ini", NULL);
    load(input, "fuzz.properties", (const char *[]){"KAFKA_LOG_DIR=/d", NULL});
    load(input, NULL,
         (const char *[]){"KAFKA_JAVA_SECURITY_AUTH_LOGIN_CONFIG=/j",
                          "KAFKA_LISTENERS=SASL_SSL://:1", "KAFKA_SASL_ENABLED_MECHANISMS=PLAIN",
                          NULL});
    return 0;
}
