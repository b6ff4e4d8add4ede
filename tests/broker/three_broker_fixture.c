#include "tests/broker/three_broker_fixture.h"

#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/produce.h"
#include "tests/support/broker_settings.h"

static const char *const hosts[] = {"10.0.0.1", "10.0.0.2", "10.0.0.3"};

void brokers_run(struct three_brokers *t, int64_t for_ms)
{
    sim_run_for(t->sim, for_ms);
}

struct one_broker *brokers_get(struct three_brokers *t, int32_t id)
{
    assert_in_range(id, 1, t->count);
    return &t->servers[id - 1];
}

static void on_ready(void *ctx, struct broker *broker)
{
    (void)broker;
    ((struct one_broker *)ctx)->ready = true;
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    (void)broker;
    (void)why;
    ((struct one_broker *)ctx)->stopped = true;
    ((struct one_broker *)ctx)->code = code;
}

static void start_broker(struct one_broker *b)
{
    struct broker_callbacks callbacks = {.ready = on_ready, .stopped = on_stopped, .ctx = b};
    b->ready = false;
    b->stopped = false;
    b->broker = broker_start(sim_node_env(b->node), b->settings, &callbacks);
}

static bool is_ready_or_stopped(void *ctx)
{
    const struct one_broker *b = ctx;
    return b->ready || b->stopped;
}

void brokers_start_async(struct three_brokers *t, int32_t id)
{
    struct one_broker *b = brokers_get(t, id);
    assert_null(b->broker);
    sim_node_restart(b->node);
    start_broker(b);
}

void brokers_start(struct three_brokers *t, int32_t id)
{
    struct one_broker *b = brokers_get(t, id);
    brokers_start_async(t, id);
    assert_true(sim_run_until(t->sim, is_ready_or_stopped, b, 60000, 0));
}

void brokers_kill(struct three_brokers *t, int32_t id)
{
    struct one_broker *b = brokers_get(t, id);
    sim_node_crash(b->node, SIM_KILL);
    broker_free(b->broker);
    b->broker = NULL;
    (void)t;
}

static bool is_stopped(void *ctx)
{
    return ((const struct one_broker *)ctx)->stopped;
}

void brokers_stop(struct three_brokers *t, int32_t id)
{
    struct one_broker *b = brokers_get(t, id);
    broker_stop(b->broker);
    assert_true(sim_run_until(t->sim, is_stopped, b, 60000, 0));
    brokers_kill(t, id);
}

static void set(struct one_broker *b, const char *key, const char *value)
{
    struct err_text text = {""};
    char assignment[256];
    snprintf(assignment, sizeof assignment, "%s=%s", key, value);
    if (broker_settings_set(b->settings, assignment, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
}

static void configure(struct three_brokers *t, struct one_broker *b, int32_t id,
                      const char *const *overrides)
{
    struct err_text text = {""};
    char number[8];
    char listeners[96];
    snprintf(number, sizeof number, "%d", id);
    snprintf(listeners, sizeof listeners, "PLAINTEXT://%s:9092,CONTROLLER://%s:9093", b->host,
             b->host);
    b->settings = broker_settings_new();
    set(b, "node.id", number);
    set(b, "process.roles", "broker,controller");
    set(b, "log.dirs", "/data/a,/data/b");
    set(b, "log.journal.bytes", "131072");
    set(b, "listeners", listeners);
    set(b, "controller.listener.names", "CONTROLLER");
    set(b, "controller.quorum.voters",
        t->count == 1 ? "1@10.0.0.1:9093" : "1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093");
    set(b, "log.retention.ms", "-1"); /* The records have old timestamps. */
    set(b, "broker.session.timeout.ms", "3000");
    set(b, "broker.heartbeat.interval.ms", "500");
    /* Most tests keep writing with one broker left. test_default_replication.c has the defaults. */
    set(b, "min.insync.replicas", "1");
    for (size_t i = 0; overrides != NULL && overrides[i] != NULL; i++) {
        if (broker_settings_set(b->settings, overrides[i], &text) != ERR_NONE) {
            fail_msg("%s", text.text);
        }
    }
    if (broker_settings_check(b->settings, &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
}

static void print_event(void *ctx, const char *line)
{
    (void)ctx;
    puts(line);
}

struct three_brokers *three_brokers_new(uint64_t seed, int count)
{
    return three_brokers_new_with(seed, count, NULL);
}

struct three_brokers *three_brokers_new_with(uint64_t seed, int count, const char *const *overrides)
{
    struct three_brokers *t = mem_zalloc(sizeof *t);
    struct sim_options options = {.seed = seed,
                                  .sink = getenv("BARNABAS_TEST_LOG") != NULL ? print_event : NULL};
    static const char *const names[] = {"one", "two", "three"};
    t->sim = sim_new(&options);
    t->client = sim_node_new(t->sim, "client", "10.0.0.9");
    t->count = count;
    for (int i = 0; i < count; i++) {
        struct one_broker *b = &t->servers[i];
        b->sim = t->sim;
        b->client = t->client;
        b->host = hosts[i];
        b->node = sim_node_new(t->sim, names[i], hosts[i]);
        configure(t, b, i + 1, overrides);
        start_broker(b);
    }
    for (int i = 0; i < count; i++) {
        assert_true(sim_run_until(t->sim, is_ready_or_stopped, &t->servers[i], 60000, 0));
        assert_true(t->servers[i].ready);
    }
    return t;
}

void three_brokers_free(struct three_brokers *t)
{
    for (int32_t id = 1; id <= t->count; id++) {
        if (brokers_get(t, id)->broker != NULL) {
            brokers_kill(t, id);
        }
        broker_settings_free(brokers_get(t, id)->settings);
    }
    sim_free(t->sim);
    mem_free(t);
}

static struct one_broker *any_ready_broker(struct three_brokers *t)
{
    for (int i = 0; i < t->count; i++) {
        if (t->servers[i].ready && t->servers[i].broker != NULL) {
            return &t->servers[i];
        }
    }
    fail_msg("no broker is running");
    return NULL;
}

struct uuid brokers_create_topic(struct three_brokers *t, const char *name)
{
    struct arena arena = {0};
    struct one_broker *b = any_ready_broker(t);
    struct raw_conn *c = raw_conn_new(b);
    struct create_topics_request *r = request_new(WIRE_CREATE_TOPICS, &arena);
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str(name);
    r->topics.items[0].num_partitions = 1;
    r->topics.items[0].replication_factor = (int16_t)t->count;
    struct create_topics_response *out = raw_conn_call(c, WIRE_CREATE_TOPICS, 7, r, &arena);
    assert_int_equal(out->topics.items[0].error_code, 0);
    struct uuid id = out->topics.items[0].topic_id;
    raw_conn_free(c);
    arena_free(&arena);
    brokers_run(t, 1000);
    return id;
}

void brokers_set_config(struct three_brokers *t, enum image_resource type,
                        const char *resource_name, const char *name, const char *value)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(any_ready_broker(t));
    struct incremental_alter_configs_request *r =
        request_new(WIRE_INCREMENTAL_ALTER_CONFIGS, &arena);
    r->resources.count = 1;
    r->resources.items = arena_array(&arena, 1, sizeof *r->resources.items);
    __typeof__(&r->resources.items[0]) resource = &r->resources.items[0];
    resource->resource_type = (int8_t)type;
    resource->resource_name = wire_str(resource_name);
    resource->configs.count = 1;
    resource->configs.items = arena_array(&arena, 1, sizeof *resource->configs.items);
    resource->configs.items[0].name = wire_str(name);
    resource->configs.items[0].value = wire_str(value);
    resource->configs.items[0].config_operation = value == NULL; /* DELETE, or else SET. */
    const struct incremental_alter_configs_response *out =
        raw_conn_call(c, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, r, &arena);
    assert_int_equal(out->responses.items[0].error_code, 0);
    raw_conn_free(c);
    arena_free(&arena);
}

void brokers_set_topic_config(struct three_brokers *t, const char *topic, const char *name,
                              const char *value)
{
    brokers_set_config(t, IMAGE_RESOURCE_TOPIC, topic, name, value);
}

void brokers_set_min_isr(struct three_brokers *t, const char *topic, const char *value)
{
    brokers_set_topic_config(t, topic, "min.insync.replicas", value);
}

void brokers_respond_early(struct three_brokers *t, const char *topic)
{
    brokers_set_topic_config(t, topic, "acks.one.early.response", "true");
}

void brokers_delete_topic(struct three_brokers *t, const char *name)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(any_ready_broker(t));
    struct delete_topics_request *r = request_new(WIRE_DELETE_TOPICS, &arena);
    r->timeout_ms = 5000;
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str(name);
    struct delete_topics_response *out = raw_conn_call(c, WIRE_DELETE_TOPICS, 6, r, &arena);
    assert_int_equal(out->responses.items[0].error_code, 0);
    raw_conn_free(c);
    arena_free(&arena);
    brokers_run(t, 1000);
}

static int16_t produce(struct three_brokers *t, int32_t id, const char *topic, int16_t acks,
                       size_t size)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, id));
    struct produce_request *r = new_produce_request(&arena, acks, size);
    r->topic_data.items[0].name = wire_str(topic);
    struct produce_response *out = raw_conn_call(c, WIRE_PRODUCE, 9, r, &arena);
    int16_t error = out->responses.items[0].partition_responses.items[0].error_code;
    raw_conn_free(c);
    arena_free(&arena);
    return error;
}

int16_t brokers_produce_acks(struct three_brokers *t, int32_t id, const char *topic, int16_t acks)
{
    return produce(t, id, topic, acks, 100);
}

int16_t brokers_produce_bytes(struct three_brokers *t, int32_t id, const char *topic, size_t size)
{
    return produce(t, id, topic, 1, size);
}

int16_t brokers_produce_at(struct three_brokers *t, int32_t id, const char *topic)
{
    return brokers_produce_acks(t, id, topic, -1);
}

void brokers_produce(struct three_brokers *t, const char *topic, int count)
{
    for (int i = 0; i < count; i++) {
        int32_t leader = brokers_leader(t, topic);
        assert_true(leader > 0);
        assert_int_equal(brokers_produce_at(t, leader, topic), KAFKA_NONE);
    }
}

int64_t brokers_read(struct three_brokers *t, int32_t id, const char *topic, int64_t offset)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, id));
    int64_t read = 0;
    int64_t high = INT64_MAX;
    while (offset < high) {
        struct fetch_request *r = new_fetch_request(&arena, offset, 100, 1);
        r->topics.items[0].topic = wire_str(topic);
        struct fetch_response *out = raw_conn_call(c, WIRE_FETCH, 12, r, &arena);
        const __typeof__(out->responses.items[0].partitions.items[0]) *part =
            &out->responses.items[0].partitions.items[0];
        if (part->error_code != KAFKA_NONE) {
            read = -part->error_code;
            break;
        }
        high = part->high_watermark;
        struct batch batch;
        for (int32_t at = 0; at < part->records.size;) {
            size_t left = (size_t)(part->records.size - at);
            assert_int_equal(batch_parse(part->records.data + at, left, &batch, NULL), ERR_NONE);
            read += batch_next_offset(&batch) - batch.base_offset;
            offset = batch_next_offset(&batch);
            at += (int32_t)batch.size;
        }
        if (part->records.size == 0 && offset < high) {
            brokers_run(t, 50);
        }
    }
    raw_conn_free(c);
    arena_free(&arena);
    return read;
}

int16_t brokers_elect_unclean(struct three_brokers *t, int32_t id, const char *topic)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, id));
    struct elect_leaders_request *r = request_new(WIRE_ELECT_LEADERS, &arena);
    int32_t zero = 0;
    r->election_type = 1;
    r->timeout_ms = 5000;
    r->topic_partitions.count = 1;
    r->topic_partitions.items = arena_array(&arena, 1, sizeof *r->topic_partitions.items);
    r->topic_partitions.items[0].topic = wire_str(topic);
    r->topic_partitions.items[0].partitions.items = &zero;
    r->topic_partitions.items[0].partitions.count = 1;
    struct elect_leaders_response *out = raw_conn_call(c, WIRE_ELECT_LEADERS, 2, r, &arena);
    int16_t error = out->replica_election_results.items[0].partition_result.items[0].error_code;
    raw_conn_free(c);
    arena_free(&arena);
    return error;
}

const struct image_partition *brokers_partition(struct three_brokers *t, int32_t id,
                                                const char *topic)
{
    const struct image_topic *found = image_topic_by_name(brokers_get(t, id)->broker->image, topic);
    return found != NULL ? found->partitions[0] : NULL;
}

int32_t brokers_leader(struct three_brokers *t, const char *topic)
{
    const struct one_broker *b = any_ready_broker(t);
    const struct image_topic *found =
        b != NULL ? image_topic_by_name(b->broker->image, topic) : NULL;
    assert_non_null(found);
    return found != NULL ? found->partitions[0]->leader : -1;
}

struct awaited {
    struct three_brokers *cluster;
    int32_t id;
    const char *topic;
    int32_t isr;
    bool led;
};

static bool has_isr(void *ctx)
{
    const struct awaited *a = ctx;
    const struct image_partition *partition = brokers_partition(a->cluster, a->id, a->topic);
    return partition != NULL && partition->isr.count == a->isr && partition->leader >= 0;
}

void brokers_await_isr(struct three_brokers *t, int32_t id, const char *topic, int32_t count)
{
    struct awaited awaited = {.cluster = t, .id = id, .topic = topic, .isr = count};
    assert_true(has_isr(&awaited) || sim_run_until(t->sim, has_isr, &awaited, 60000, 0));
    brokers_run(t, 300); /* Let the change reach the other brokers. */
}

static bool is_led(void *ctx)
{
    const struct awaited *a = ctx;
    const struct image_partition *partition = brokers_partition(a->cluster, a->id, a->topic);
    return partition != NULL && (partition->leader >= 0) == a->led;
}

void brokers_await_leader(struct three_brokers *t, int32_t id, const char *topic, bool has_leader)
{
    struct awaited awaited = {.cluster = t, .id = id, .topic = topic, .led = has_leader};
    assert_true(is_led(&awaited) || sim_run_until(t->sim, is_led, &awaited, 60000, 0));
    brokers_run(t, 300);
}

struct replica *brokers_replica(struct three_brokers *t, int32_t id, const char *topic)
{
    struct broker *broker = brokers_get(t, id)->broker;
    const struct image_topic *found = image_topic_by_name(broker->image, topic);
    assert_non_null(found);
    return replicas_find(broker->replicas, &found->id, 0);
}

bool brokers_segment(struct three_brokers *t, int32_t id, const char *topic, char *path,
                     size_t size)
{
    static const char *const dirs[] = {"/data/a", "/data/b"};
    for (int i = 0; i < 2; i++) {
        snprintf(path, size, "%s/%s-0/00000000000000000000.log", dirs[i], topic);
        if (sim_disk_exists(brokers_get(t, id)->node, path)) {
            return true;
        }
    }
    return false;
}

struct stray_files {
    char part[80];
    int count;
};

static void count_stray(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct stray_files *stray = ctx;
    (void)data;
    (void)size;
    stray->count += strstr(path, stray->part) != NULL && strstr(path, "-stray/") != NULL;
}

int brokers_stray_files(struct three_brokers *t, int32_t id, const char *topic)
{
    struct stray_files stray = {.count = 0};
    snprintf(stray.part, sizeof stray.part, "/%s-0.", topic);
    sim_disk_walk(brokers_get(t, id)->node, "/data", count_stray, &stray);
    return stray.count;
}

static const char second_dir[] = "/data/b";

void brokers_fail_second_dir(struct three_brokers *t, int32_t id, unsigned ops)
{
    sim_disk_fail(brokers_get(t, id)->node, ops, second_dir, 1, ERR_IO, true);
}

bool brokers_in_second_dir(struct three_brokers *t, int32_t id, const char *topic)
{
    return strcmp(log_dir_path(replica_dir(brokers_replica(t, id, topic))), second_dir) == 0;
}

struct partition_view brokers_metadata(struct three_brokers *t, int32_t via_id, const char *topic,
                                       int32_t id)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, via_id));
    struct metadata_request *r = request_new(WIRE_METADATA, &arena);
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str(topic);
    struct metadata_response *out = raw_conn_call(c, WIRE_METADATA, 9, r, &arena);
    const __typeof__(out->topics.items[0].partitions.items[0]) *part =
        &out->topics.items[0].partitions.items[0];
    struct partition_view seen = {.leader = part->leader_id, .isr = part->isr_nodes.count};
    for (int32_t i = 0; i < part->offline_replicas.count; i++) {
        seen.offline = seen.offline || part->offline_replicas.items[i] == id;
    }
    raw_conn_free(c);
    arena_free(&arena);
    return seen;
}

void brokers_set_free_space(struct three_brokers *t, int32_t id, int64_t bytes)
{
    static const char filler[1 << 20];
    struct sim_node *node = brokers_get(t, id)->node;
    sim_disk_put(node, "/data/much", filler, sizeof filler);
    sim_disk_limit(node, sim_disk_used(node) + bytes);
}

int32_t brokers_active_controller(struct three_brokers *t)
{
    for (int32_t id = 1; id <= 3; id++) {
        const struct broker *broker = brokers_get(t, id)->broker;
        if (broker != NULL && controller_active(broker->controller)) {
            return id;
        }
    }
    return 0;
}

int brokers_seconds_until_writable(struct three_brokers *t, int32_t via_id, const char *topic)
{
    for (int s = 0; s < 1200; s++) {
        const struct image_partition *partition = brokers_partition(t, via_id, topic);
        int32_t leader = partition != NULL ? partition->leader : -1;
        if (leader > 0 && brokers_produce_acks(t, leader, topic, 1) == 0) {
            return s;
        }
        brokers_run(t, 1000);
    }
    return -1;
}

const char *brokers_fill_disk(struct three_brokers *t, int32_t id,
                              char (*names)[TEST_TOPIC_NAME_BYTES], int count, int digits,
                              int64_t bytes)
{
    const char *led = NULL;
    for (int i = 0; i < count; i++) {
        snprintf(names[i], TEST_TOPIC_NAME_BYTES, "%0*d", digits, i);
        brokers_create_topic(t, names[i]);
        brokers_produce(t, names[i], 1);
        led = brokers_leader(t, names[i]) == id ? names[i] : led;
    }
    brokers_set_free_space(t, id, bytes);
    while (brokers_produce_acks(t, id, led, 1) == 0) {
    }
    return led;
}

void brokers_reassign(struct three_brokers *t, const char *topic, int32_t *ids, int32_t count)
{
    struct arena arena = {0};
    struct raw_conn *c = raw_conn_new(brokers_get(t, ids[0]));
    struct alter_partition_reassignments_request *r =
        request_new(WIRE_ALTER_PARTITION_REASSIGNMENTS, &arena);
    struct alter_partition_reassignments_request_partition partition = {.replicas = {ids, count}};
    struct alter_partition_reassignments_request_topic entry = {.name = wire_str(topic),
                                                                .partitions = {&partition, 1}};
    r->topics.items = &entry;
    r->topics.count = 1;
    const struct alter_partition_reassignments_response *out =
        raw_conn_call(c, WIRE_ALTER_PARTITION_REASSIGNMENTS, 0, r, &arena);
    assert_int_equal(out->responses.items[0].partitions.items[0].error_code, KAFKA_NONE);
    raw_conn_free(c);
    arena_free(&arena);
}

void brokers_cycle_power(struct three_brokers *t)
{
    for (int i = 0; i < t->count; i++) {
        sim_node_crash(t->servers[i].node, SIM_POWER);
        broker_free(t->servers[i].broker);
        t->servers[i].broker = NULL;
        brokers_start_async(t, i + 1);
    }
    for (int i = 0; i < t->count; i++) {
        assert_true(sim_run_until(t->sim, is_ready_or_stopped, &t->servers[i], 60000, 0));
        assert_true(t->servers[i].ready);
    }
}

void brokers_empty_partition(struct three_brokers *t, int32_t id, const char *segment_path)
{
    struct sim_node *node = brokers_get(t, id)->node;
    struct bytes metadata = {0};
    char directory[128];
    char path[160];
    snprintf(directory, sizeof directory, "%.*s", (int)(strrchr(segment_path, '/') - segment_path),
             segment_path);
    snprintf(path, sizeof path, "%s/partition.metadata", directory);
    assert_true(sim_disk_get(node, path, &metadata));
    sim_disk_remove(node, directory);
    sim_disk_mkdir(node, directory);
    sim_disk_put(node, path, metadata.data, metadata.size);
    bytes_free(&metadata);
}
