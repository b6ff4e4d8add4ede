#include "tests/unit/controller/fixture.h"

#include "tests/unit/metadata/broker_index_checker.h"
#include "tests/unit/metadata/record_builders.h"

enum { FIXTURE_BROKERS = 8, FIXTURE_NODE = 100 };

static enum err append(void *ctx, int32_t epoch, const struct controller_record *records,
                       size_t count, int64_t *last_offset, struct err_text *text)
{
    struct fixture *fixture = ctx;
    assert_int_equal(epoch, fixture->epoch);
    if (fixture->fail_appends) {
        err_set(text, "append failure injected by the test");
        return ERR_STALE;
    }
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += records[i].size_bytes;
    }
    if (fixture->batch_bytes_max > 0 && bytes > fixture->batch_bytes_max) {
        err_set(text, "the batch exceeds the test log's size limit");
        return ERR_TOO_LARGE;
    }
    struct record_list list = {0};
    for (size_t i = 0; i < count; i++) {
        wire_put_raw(&list.out, records[i].data, records[i].size_bytes);
        *MEM_PUSH(list.ends, list.count, list.capacity) = list.out.bytes.size;
    }
    struct fixture_batch *batch = MEM_PUSH(fixture->batches, fixture->count, fixture->capacity);
    batch->bytes = batch_of(&list, fixture->next_offset, epoch, false);
    fixture->next_offset += (int64_t)count;
    batch->last_offset = fixture->next_offset - 1;
    batch->records = count;
    *last_offset = batch->last_offset;
    record_list_free(&list);
    return ERR_NONE;
}

void fixture_preload(struct fixture *fixture, struct record_list *records)
{
    assert_false(controller_active(fixture->controller));
    struct fixture_batch *batch = MEM_PUSH(fixture->batches, fixture->count, fixture->capacity);
    batch->bytes = batch_of(records, fixture->next_offset, fixture->epoch, false);
    fixture->next_offset += (int64_t)records->count;
    batch->last_offset = fixture->next_offset - 1;
    batch->records = records->count;
    record_list_free(records);
    fixture_commit(fixture);
}

static int64_t next_offset(void *ctx)
{
    return ((struct fixture *)ctx)->next_offset;
}

static void resign(void *ctx, int32_t epoch, const char *reason)
{
    (void)epoch;
    assert_non_null(reason);
    ((struct fixture *)ctx)->resigned++;
}

static int32_t voter_at(void *ctx, int32_t index)
{
    const struct fixture *fixture = ctx;
    return index == 0 ? FIXTURE_NODE : index == 1 && fixture->voter > 0 ? fixture->voter : -1;
}

void fixture_run_pending(struct fixture *fixture)
{
    sim_run_for(fixture->sim, 1);
}

void fixture_commit(struct fixture *fixture)
{
    struct err_text text = {{0}};
    while (fixture->committed < fixture->count) {
        struct fixture_batch *batch = &fixture->batches[fixture->committed++];
        struct image *image = image_clone(controller_committed_image(fixture->controller));
        if (image_apply_batches(image, NULL, batch->bytes.data, batch->bytes.size, &text) !=
            ERR_NONE) {
            fail_msg("%s", text.text);
        }
        controller_committed(fixture->controller, image, batch->last_offset);
        image_free(image);
    }
    fixture_run_pending(fixture);
    assert_null(broker_index_find_mismatch(controller_image(fixture->controller), FIXTURE_BROKERS));
    assert_null(broker_index_find_mismatch(controller_committed_image(fixture->controller),
                                           FIXTURE_BROKERS));
}

void fixture_start(struct fixture *fixture, const struct controller_config *config, bool active)
{
    *fixture = (struct fixture){.epoch = 1};
    struct sim_options options = {.seed = 5};
    fixture->sim = sim_new(&options);
    fixture->node = sim_node_new(fixture->sim, "one", "10.0.0.1");
    fixture->env = sim_node_env(fixture->node);
    struct controller_config defaults = controller_config_default();
    defaults.node_id = FIXTURE_NODE;
    snprintf(defaults.cluster_id, sizeof defaults.cluster_id, "cluster");
    struct controller_writer writer = {.append = append,
                                       .next_offset = next_offset,
                                       .resign = resign,
                                       .voter_at = voter_at,
                                       .ctx = fixture};
    struct controller_config used = config == NULL ? defaults : *config;
    /* As if the node's file had both settings. test_default_replication.c covers the defaults. */
    used.configured.min_isr = used.min_insync_replicas;
    used.configured.factors[CONFIGURED_DEFAULT_FACTOR] = 1;
    used.feature_count = 3; /* Omit the features that affect only brokers. */
    fixture->controller = controller_new(fixture->env, &used, &writer);
    if (active) {
        controller_activate(fixture->controller, fixture->epoch);
        fixture_commit(fixture);
    }
}

void fixture_stop(struct fixture *fixture)
{
    controller_free(fixture->controller);
    for (size_t i = 0; i < fixture->count; i++) {
        bytes_free(&fixture->batches[i].bytes);
    }
    mem_free(fixture->batches);
    sim_free(fixture->sim);
}

static void call_done(struct api_call *call)
{
    struct fixture_call *fixture_call = call->ctx;
    fixture_call->done++;
}

void fixture_submit(struct fixture *fixture, struct fixture_call *call, int16_t api_key,
                    int16_t version, const void *request)
{
    memset(call, 0, sizeof *call);
    call->call = (struct api_call){
        .api_key = api_key,
        .version = version,
        .request = request,
        .response = &call->response,
        .arena = &call->arena,
        .done = call_done,
        .ctx = call,
    };
    controller_submit(fixture->controller, &call->call);
    assert_int_equal(call->done, 0); /* `done` must not run inside controller_submit. */
}

/* Returns a copy of `msg` that has been encoded and decoded again. */
static void *round_trip(const struct wire_message *m, int16_t version, const void *msg,
                        struct arena *arena)
{
    struct wire_out out = {0};
    assert_int_equal(wire_encode(m, version, msg, &out), ERR_NONE);
    const void *bytes = arena_dup(arena, out.bytes.data, out.bytes.size);
    struct wire_in in = wire_in_of(bytes, out.bytes.size);
    void *decoded = arena_alloc(arena, wire_message_size(m));
    assert_int_equal(wire_decode(m, version, &in, decoded, arena), ERR_NONE);
    assert_int_equal(wire_in_left(&in), 0);
    wire_out_free(&out);
    return decoded;
}

void fixture_exchange(struct fixture *fixture, struct fixture_call *call, int16_t api_key,
                      int16_t version, const void *request)
{
    const struct wire_api *api = wire_api_of(api_key);
    struct arena arena = {0};
    fixture_submit(fixture, call, api_key, version,
                   round_trip(api->request, version, request, &arena));
    fixture_commit(fixture);
    assert_int_equal(call->done, 1);
    const void *response = round_trip(api->response, version, &call->response, &call->arena);
    memcpy(&call->response, response, wire_message_size(api->response));
    arena_free(&arena);
}

void fixture_call_free(struct fixture_call *call)
{
    arena_free(&call->arena);
}

static const struct broker_release current_release = {4, 7, METADATA_VERSION_MAX, true};

static int16_t register_broker(struct fixture *fixture, const struct broker_release *release,
                               int32_t id, const char *rack, uint64_t incarnation,
                               struct uuid *dirs, int32_t dir_count, int64_t *epoch)
{
    struct broker_registration_request request;
    wire_defaults(&wire_broker_registration_request, &request);
    request.broker_id = id;
    request.cluster_id = wire_str("cluster");
    request.incarnation_id = uuid_from_number(incarnation);
    request.rack = wire_str(rack);
    __typeof__(request.listeners.items[0]) listener = {
        .name = wire_str("PLAINTEXT"), .host = wire_str("h"), .port = 9092};
    request.listeners.items = &listener;
    request.listeners.count = 1;
    __typeof__(request.features.items[0]) features[] = {
        {wire_str("metadata.version"), release->lowest, release->highest},
        {wire_str("eligible.leader.replicas.version"), 0, 1}};
    request.features.items = features;
    request.features.count = release->eligible_replicas ? 2 : 1;
    const struct image_broker *before = image_broker(controller_image(fixture->controller), id);
    request.previous_broker_epoch = before == NULL || fixture->unclean ? -1 : before->epoch;
    request.log_dirs.items = dirs;
    request.log_dirs.count = dir_count;
    struct fixture_call call;
    fixture_submit(fixture, &call, 62, release->version, &request);
    fixture_commit(fixture);
    assert_int_equal(call.done, 1);
    int16_t error = call.response.registration.error_code;
    if (epoch != NULL) {
        *epoch = call.response.registration.broker_epoch;
    }
    fixture_call_free(&call);
    return error;
}

int16_t fixture_register(struct fixture *fixture, int32_t id, const char *rack,
                         uint64_t incarnation, int64_t *epoch)
{
    struct uuid dir = uuid_from_number(5000 + (uint64_t)id);
    return register_broker(fixture, &current_release, id, rack, incarnation, &dir, 1, epoch);
}

int16_t fixture_register_dirs(struct fixture *fixture, int32_t id, uint64_t incarnation,
                              struct uuid *dirs, int32_t dir_count, int64_t *epoch)
{
    return register_broker(fixture, &current_release, id, NULL, incarnation, dirs, dir_count,
                           epoch);
}

int16_t fixture_register_release(struct fixture *fixture, int32_t id,
                                 const struct broker_release *release, int64_t *epoch)
{
    struct uuid dir = uuid_from_number(5000 + (uint64_t)id);
    return register_broker(fixture, release, id, NULL, 7000 + (uint64_t)id, &dir, 1, epoch);
}

int16_t fixture_heartbeat(struct fixture *fixture, int32_t id, int64_t epoch, bool want_fence,
                          bool want_shut_down, struct broker_heartbeat_response *response)
{
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = id;
    request.broker_epoch = epoch;
    request.current_metadata_offset = fixture->next_offset - 1;
    request.want_fence = want_fence;
    request.want_shut_down = want_shut_down;
    struct fixture_call call;
    fixture_submit(fixture, &call, 63, 1, &request);
    fixture_commit(fixture);
    assert_int_equal(call.done, 1);
    if (response != NULL) {
        *response = call.response.heartbeat;
    }
    int16_t error = call.response.heartbeat.error_code;
    fixture_call_free(&call);
    return error;
}

int64_t fixture_add_broker(struct fixture *fixture, int32_t id, const char *rack)
{
    int64_t epoch = -1;
    assert_int_equal(fixture_register(fixture, id, rack, 7000 + (uint64_t)id, &epoch), 0);
    assert_int_equal(fixture_heartbeat(fixture, id, epoch, false, false, NULL), 0);
    assert_false(image_broker(controller_image(fixture->controller), id)->fenced);
    return epoch;
}

int16_t fixture_create_topic(struct fixture *fixture, const char *name, int32_t partitions,
                             int16_t factor)
{
    struct create_topics_request request;
    wire_defaults(&wire_create_topics_request, &request);
    __typeof__(request.topics.items[0]) topic = {
        .name = wire_str(name), .num_partitions = partitions, .replication_factor = factor};
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_submit(fixture, &call, 19, 7, &request);
    fixture_commit(fixture);
    assert_int_equal(call.done, 1);
    int16_t error = call.response.create_topics.topics.items[0].error_code;
    assert_true(error == 0 || call.response.create_topics.topics.items[0].error_message.size > 0);
    fixture_call_free(&call);
    return error;
}

int16_t fixture_grow(struct fixture *fixture, const char *name, int32_t count)
{
    struct create_partitions_request request;
    wire_defaults(&wire_create_partitions_request, &request);
    __typeof__(request.topics.items[0]) topic = {.name = wire_str(name), .count = count};
    topic.assignments.count = -1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_submit(fixture, &call, WIRE_CREATE_PARTITIONS, 3, &request);
    fixture_commit(fixture);
    assert_int_equal(call.done, 1);
    int16_t error = call.response.create_partitions.results.items[0].error_code;
    fixture_call_free(&call);
    return error;
}

void fixture_create_topic_on(struct fixture *fixture, const char *name, int32_t partitions,
                             int32_t *replicas, int32_t count)
{
    struct create_topics_request request;
    wire_defaults(&wire_create_topics_request, &request);
    __typeof__(request.topics.items[0]) topic = {
        .name = wire_str(name), .num_partitions = -1, .replication_factor = -1};
    topic.assignments.count = partitions;
    topic.assignments.items = mem_array((size_t)partitions, sizeof *topic.assignments.items);
    for (int32_t i = 0; i < partitions; i++) {
        topic.assignments.items[i].partition_index = i;
        topic.assignments.items[i].broker_ids.items = replicas;
        topic.assignments.items[i].broker_ids.count = count;
    }
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_submit(fixture, &call, 19, 7, &request);
    fixture_commit(fixture);
    assert_int_equal(call.response.create_topics.topics.items[0].error_code, 0);
    fixture_call_free(&call);
    mem_free(topic.assignments.items);
}

const struct image_partition *fixture_partition(const struct fixture *fixture, const char *topic,
                                                int32_t partition)
{
    const struct image_topic *found =
        image_topic_by_name(controller_committed_image(fixture->controller), topic);
    return found == NULL || partition >= found->partition_count ? NULL
                                                                : found->partitions[partition];
}

void fixture_configure(struct fixture *fixture, int8_t type, const char *name, const char *key,
                       const char *value)
{
    struct incremental_alter_configs_request request;
    wire_defaults(&wire_incremental_alter_configs_request, &request);
    __typeof__(request.resources.items[0]) resource = {.resource_type = type,
                                                       .resource_name = wire_str(name)};
    __typeof__(resource.configs.items[0]) setting = {.name = wire_str(key),
                                                     .value = wire_str(value)};
    resource.configs.items = &setting;
    resource.configs.count = 1;
    request.resources.items = &resource;
    request.resources.count = 1;
    struct fixture_call call;
    fixture_submit(fixture, &call, 44, 1, &request);
    fixture_commit(fixture);
    assert_int_equal(call.response.configs.responses.items[0].error_code, 0);
    fixture_call_free(&call);
}

void fixture_start_at(struct fixture *fixture, int16_t level)
{
    fixture_start(fixture, NULL, false);
    struct record_list records = {0};
    put_feature(&records, "metadata.version", level);
    fixture_preload(fixture, &records);
    controller_activate(fixture->controller, fixture->epoch);
    fixture_commit(fixture);
}
