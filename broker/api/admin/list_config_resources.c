/* ListConfigResources (KIP-1142) lists topics, brokers, broker loggers, client metrics
 * subscriptions and groups with configs. Version 0 lists only the subscriptions. */
#include "broker/api/handlers.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/list_config_resources.h"

enum {
    TOPIC = 2,
    BROKER = 4,
    BROKER_LOGGER = 8,
    CLIENT_METRICS = 16,
    GROUP = 32,
    ALL = TOPIC | BROKER | BROKER_LOGGER | CLIENT_METRICS | GROUP
};

struct fill {
    struct request *request;
    struct list_config_resources_response *response;
    int8_t type;
};

static void add(struct fill *fill, const char *name)
{
    int32_t n = fill->response->config_resources.count++;
    fill->response->config_resources.items[n].resource_name = wire_str(name);
    fill->response->config_resources.items[n].resource_type = fill->type;
}

/* Returns the requested resource types as a bit mask, or 0 if any type is unknown. */
static int requested_types(const struct list_config_resources_request *body)
{
    int types = 0;
    for (int32_t i = 0; i < body->resource_types.count; i++) {
        int type = body->resource_types.items[i];
        if (type <= 0 || (type & ALL) != type || (type & (type - 1)) != 0) {
            return 0;
        }
        types |= type;
    }
    return types != 0 ? types : ALL;
}

static void list_resources(struct request *request, void *message)
{
    const struct image *image = request_image(request);
    struct list_config_resources_response *response = message;
    struct fill fill = {.request = request, .response = response};
    int types = request->header.api_version == 0 ? CLIENT_METRICS : requested_types(request->body);
    if (types == 0) {
        response->error_code = KAFKA_UNSUPPORTED_VERSION;
        return;
    }
    API_ARRAY(request, response->config_resources,
              image_configs_count(image) + 2 * image_broker_count(image) +
                  image_topic_count(image));
    response->config_resources.count = 0;
    for (fill.type = GROUP; fill.type >= CLIENT_METRICS; fill.type /= 2) {
        if (types & fill.type) {
            FOR_EACH_CONFIGS(configs, image, (enum image_resource)fill.type) {
                add(&fill, arena_strdup(&request->arena, configs->name));
            }
        }
    }
    for (fill.type = BROKER_LOGGER; fill.type >= BROKER; fill.type /= 2) {
        if (types & fill.type) {
            FOR_EACH_BROKER(broker, image) {
                add(&fill, arena_printf(&request->arena, "%d", broker->id));
            }
        }
    }
    if (types & TOPIC) {
        fill.type = TOPIC;
        FOR_EACH_TOPIC(topic, image) {
            add(&fill, arena_strdup(&request->arena, topic->name));
        }
    }
}

void api_list_config_resources(struct request *request)
{
    const struct image *image = request_image(request);
    request_respond_from_image(request, image_topic_count(image) + image_configs_count(image),
                               list_resources);
}
