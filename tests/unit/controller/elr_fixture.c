#include "tests/unit/controller/elr_fixture.h"

#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/incremental_alter_configs.h"

enum { ALTER_PARTITION = 56, INCREMENTAL = 44, SET = 0, UNSET = 1 };

void cluster_start(struct cluster *cluster, const char *min_isr)
{
    cluster->restart_count = 0;
    fixture_start(&cluster->fixture, NULL, true);
    for (int32_t id = 1; id <= 4; id++) {
        cluster->epochs[id] = fixture_add_broker(&cluster->fixture, id, NULL);
    }
    fixture_create_topic_on(&cluster->fixture, "a", 1, (int32_t[]){1, 2, 3}, 3);
    fixture_configure(&cluster->fixture, TOPIC_RESOURCE, "a", MIN_ISR, min_isr);
}

const struct image_partition *partition_state(const struct cluster *cluster)
{
    return fixture_partition(&cluster->fixture, "a", 0);
}

const char *format_ids(struct image_ids ids)
{
    static char texts[3][32];
    static int next;
    char *text = texts[next++ % 3];
    text[0] = '\0';
    for (int32_t i = 0; i < ids.count; i++) {
        snprintf(text + strlen(text), 32 - strlen(text), i == 0 ? "%d" : " %d", ids.ids[i]);
    }
    return text;
}

void fence(struct cluster *cluster, int32_t id)
{
    assert_int_equal(
        fixture_heartbeat(&cluster->fixture, id, cluster->epochs[id], true, false, NULL), 0);
}

void unfence(struct cluster *cluster, int32_t id)
{
    assert_int_equal(
        fixture_heartbeat(&cluster->fixture, id, cluster->epochs[id], false, false, NULL), 0);
}

void restart(struct cluster *cluster, int32_t id, bool clean)
{
    cluster->fixture.unclean = !clean;
    controller_broker_disconnected(cluster->fixture.controller, id, cluster->epochs[id]);
    assert_int_equal(fixture_register(&cluster->fixture, id, NULL, 9000 + ++cluster->restart_count,
                                      &cluster->epochs[id]),
                     0);
}

int16_t alter_isr(struct cluster *cluster, const int32_t *isr)
{
    struct alter_partition_request request;
    wire_defaults(&wire_alter_partition_request, &request);
    request.broker_id = partition_state(cluster)->leader;
    request.broker_epoch = cluster->epochs[partition_state(cluster)->leader];
    const struct image *image = controller_committed_image(cluster->fixture.controller);
    __typeof__(request.topics.items[0]) topic = {.topic_id = image_topic_by_name(image, "a")->id};
    __typeof__(topic.partitions.items[0]) part;
    wire_struct_defaults(&wire_struct_alter_partition_request_partition, &part);
    part.leader_epoch = partition_state(cluster)->leader_epoch;
    part.partition_epoch = partition_state(cluster)->partition_epoch;
    int32_t ids[4];
    for (part.new_isr.count = 0; isr[part.new_isr.count] != 0; part.new_isr.count++) {
        ids[part.new_isr.count] = isr[part.new_isr.count];
    }
    part.new_isr.items = ids;
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, ALTER_PARTITION, 2, &request);
    int16_t error = call.response.alter_partition.topics.items[0].partitions.items[0].error_code;
    fixture_call_free(&call);
    return error;
}

int16_t configure(struct fixture *fixture, int8_t type, const char *name, const char *value)
{
    struct incremental_alter_configs_request request;
    wire_defaults(&wire_incremental_alter_configs_request, &request);
    __typeof__(request.resources.items[0]) resource = {.resource_type = type,
                                                       .resource_name = wire_str(name)};
    __typeof__(resource.configs.items[0]) config = {.name = wire_str(MIN_ISR),
                                                    .config_operation = value == NULL ? UNSET : SET,
                                                    .value = value == NULL ? WIRE_STR_NULL
                                                                           : wire_str(value)};
    resource.configs.items = &config;
    resource.configs.count = 1;
    request.resources.items = &resource;
    request.resources.count = 1;
    struct fixture_call call;
    fixture_exchange(fixture, &call, INCREMENTAL, 1, &request);
    int16_t error = call.response.configs.responses.items[0].error_code;
    fixture_call_free(&call);
    return error;
}
