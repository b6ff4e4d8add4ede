/* Fuzzes the parsers of Kafka Connect's responses. The input is a JSON array of a listing, a
 * plug-in's settings, topics, offsets and plug-ins. The result must survive a recording. */
#include "console/core/model/derive.h"
#include "console/core/recording/codec.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/fields.h"
#include "console/core/text/causes.h"
#include "console/features/connect/responses.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *input = json_loadb((const char *)data, size, JSON_ALLOW_NUL, NULL);
    if (input == NULL) {
        return 0;
    }
    json_auto_t *types = json_object();
    connect_parse_types(types, "P", json_array_get(input, 1));
    json_auto_t *topics = connect_parse_topics(json_array_get(input, 2), "a");
    struct connect_listing listing = {"east", json_array_get(input, 0), "a", types};
    struct model *m = model_new();
    struct model_connect *connect = fields_new(&m->arena, &connect_fields, 1);
    connect_facts_of(m)->polled = connect;
    connect_parse_listing(&m->arena, &listing, connect);
    connect_parse_offsets(&m->arena, json_array_get(input, 3), connect);
    connect_parse_plugins(&m->arena, "east", json_array_get(input, 4), connect);
    struct connector_secrets secrets = connect_find_secrets(&listing, "a");
    connector_secret_scrub(&m->arena, "an error", &secrets);
    FOR_EACH_MUTABLE(c, connect->connectors, connect->connector_count) {
        if (!c->has_topics && topics != NULL) {
            connect_set_topics(&m->arena, c, json_string_value(topics));
        }
    }
    model_sort(m);
    model_freeze(m);
    LOCAL_BYTES(recorded);
    const struct model *again = NULL;
    struct model_cause causes[MODEL_MAX_CAUSES];
    recording_encode(m, &recorded);
    ASSERT(recording_decode(recorded.data, recorded.size, &again) == ERR_NONE);
    ASSERT(model_causes(m, causes) == model_causes(again, causes));
    FOR_EACH_CONNECTOR(c, m) {
        const struct model_connector *copy = connector_find(again, c->id);
        ASSERT(copy != NULL && copy->task_count == c->task_count && copy->config_count == 0);
    }
    model_unref(again);
    model_unref(m);
    return 0;
}
