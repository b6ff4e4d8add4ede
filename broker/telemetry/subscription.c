#include "broker/telemetry/subscription.h"

#include "broker/metadata/image.h"
#include "common/base/crc32c.h"

bool telemetry_subscriptions_exist(const struct image *image)
{
    struct image_iterator all = image_iterate_configs(image, IMAGE_RESOURCE_CLIENT_METRICS);
    return image_next(&all) != NULL;
}

struct combination {
    const char *const *client;
    struct arena *arena;
    const struct image_configs *configs;
    int32_t interval_ms;
    bool has_all;
    const char **prefixes;
    size_t count;
    size_t capacity;
};

static const char *override_of(void *ctx, const char *name)
{
    return image_configs_value(((const struct combination *)ctx)->configs, name);
}

static void add_subscription(struct combination *all, const struct image_configs *configs)
{
    struct subscription_settings one;
    all->configs = configs;
    if (subscription_settings_resolve(override_of, all, all->client, all->arena, &one)) {
        all->interval_ms = one.interval_ms < all->interval_ms ? one.interval_ms : all->interval_ms;
        for (size_t i = 0; i < one.metrics.count; i++) {
            *MEM_PUSH(all->prefixes, all->count, all->capacity) = one.metrics.items[i];
            all->has_all |= strcmp(one.metrics.items[i], "*") == 0;
        }
    }
}

/* Equals Kafka's id, unless Kafka's hash set lists several prefixes in another order. */
static int32_t id_of(const struct telemetry_subscription *subscription,
                     const struct uuid *instance_id)
{
    LOCAL_BYTES(text);
    bytes_printf(&text, "[");
    for (size_t i = 0; i < subscription->metrics.count; i++) {
        bytes_printf(&text, "%s%s", i > 0 ? ", " : "", subscription->metrics.items[i]);
    }
    bytes_printf(&text, "]%d", (int)subscription->interval_ms);
    uint32_t id = crc32c(text.data, text.size);
    for (size_t i = 0; i < sizeof instance_id->bytes; i++) {
        id ^= (uint32_t)instance_id->bytes[i] << (24 - 8 * (i % 4));
    }
    return (int32_t)id;
}

/* To match an instance id from librdkafka's log, a pattern needs '-' for its '+', and '_' for its
 * '/'. */
struct telemetry_subscription telemetry_subscription_of(const struct image *image,
                                                        const struct uuid *instance_id,
                                                        const char *const client[CLIENT_SELECTORS],
                                                        struct arena *arena)
{
    struct combination all = {client, arena, .interval_ms = SUBSCRIPTION_DEFAULT_INTERVAL_MS};
    FOR_EACH_CONFIGS(configs, image, IMAGE_RESOURCE_CLIENT_METRICS) {
        add_subscription(&all, configs);
    }
    const char **metrics = arena_array(arena, all.count + 1, sizeof *metrics);
    size_t count = 0;
    if (all.has_all) {
        metrics[count++] = "*";
    } else if (all.count > 0) {
        qsort(all.prefixes, all.count, sizeof *all.prefixes, str_compare_elements);
        for (size_t i = 0; i < all.count; i++) {
            if (i == 0 || strcmp(all.prefixes[i - 1], all.prefixes[i]) != 0) {
                metrics[count++] = all.prefixes[i];
            }
        }
    }
    mem_free(all.prefixes);
    struct telemetry_subscription result = {0, all.interval_ms, {metrics, count}};
    result.id = id_of(&result, instance_id);
    return result;
}
