/* Fuzzes the broker's INI config file: loading, validation, DescribeConfigs and topic defaults. */
#include <stddef.h>
#include <stdint.h>

#include "broker/config/broker_config.h"
#include "common/base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_view(void *ctx, const struct config_view *view)
{
    (void)ctx;
    ASSERT(view->name != NULL && (!view->sensitive || view->value == NULL));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct broker_settings *bs = broker_settings_new();
    struct err_text text = {""};
    enum err error = settings_load(bs->values, "fuzz.ini", (const char *)data, size, &text);
    ASSERT((error == ERR_NONE) == (text.text[0] == '\0'));
    if (error == ERR_NONE) {
        error = broker_settings_check(bs, &text);
        ASSERT((error == ERR_NONE) == (text.text[0] == '\0'));
    }
    if (error == ERR_NONE) {
        struct arena arena = {0};
        struct bytes ignored = {0};
        const struct config_visitor visitor = {.visit = check_view, .arena = &arena};
        broker_settings_list_ignored(bs, &ignored);
        broker_configs_describe(bs, &visitor);
        topic_configs_describe(bs, NULL, NULL, &visitor);
        bytes_free(&ignored);
        arena_free(&arena);
        struct topic_settings topic = topic_settings_resolve(bs, NULL, NULL);
        ASSERT(topic.segment_bytes > 0);
    }
    broker_settings_free(bs);
    return 0;
}
