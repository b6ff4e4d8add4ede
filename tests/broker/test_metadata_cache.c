/* Compares cached Metadata responses with those of a broker whose cache has no room. The random
 * test gives the handlers an image of its own, so that it can make changes that one broker cannot.
 * The simulator covers changes that come from the metadata log. */
#include "tests/broker/single_broker_fixture.h"

#include "broker/api/metadata_cache.h"
#include "broker/connections/client_connection.h"
#include "broker/metrics/counters.h"
#include "broker/security/authorizer.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/access_control_entry_record.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/partition_record.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/remove_access_control_entry_record.h"
#include "common/wire/reflection.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"
#include "tests/unit/metadata/record_builders.h"

enum { TOPICS = 8, BROKERS = 4, CLIENTS = 4, LATEST = 13 };

static struct one_broker *server;
static struct api_context *api;
static struct raw_conn *clients[CLIENTS]; /* Alice on both listeners, and then Bob. */
static struct image *image;
static bool is_denied_to_alice[TOPICS];
static struct rng rng;
static struct arena arena;

static int set_up(void **state UNUSED)
{
    server = one_broker_new(
        1, (const char *[]){
               "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
               "allow.everyone.if.no.acl.found=true", "super.users=User:bob",
               "auto.create.topics.enable=false",
               "listeners=PLAINTEXT://10.0.0.1:9092,OTHER://10.0.0.1:9094",
               "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT", NULL});
    api = &server->broker->api;
    api->counters->is_detailed = true;
    for (int i = 0; i < CLIENTS; i++) {
        clients[i] = raw_conn_new_as(server, i % 2 ? 9094 : 9092, i < 2 ? "alice" : "bob");
    }
    image = image_new();
    memset(is_denied_to_alice, 0, sizeof is_denied_to_alice);
    return 0;
}

static int tear_down(void **state UNUSED)
{
    api->image = server->broker->image;
    for (int i = 0; i < CLIENTS; i++) {
        raw_conn_free(clients[i]);
    }
    one_broker_free(server);
    image_free(image);
    arena_free(&arena);
    return 0;
}

static int32_t below(int32_t bound)
{
    return (int32_t)rng_below(&rng, (uint64_t)bound);
}

static struct uuid id_of(int number)
{
    return uuid_from_number(1000 + (uint64_t)number);
}

static const char *name_of(int topic)
{
    return arena_printf(&arena, "%d", topic);
}

static void commit(struct record_list *records)
{
    struct image_delta delta = {0};
    for (size_t i = 0; i < records->count; i++) {
        struct wire_bytes record = record_list_at(records, i);
        struct err_text text;
        if (image_apply_record(image, &delta, record.data, (size_t)record.size,
                               image_offset(image) + 1, 1, 0, &text) != ERR_NONE) {
            fail_msg("%s", text.text);
        }
    }
    FOR_EACH(change, delta.entries, delta.entry_count) {
        authorizer_apply(api->authorizer, change);
    }
    metadata_cache_apply(api->metadata_cache, &delta);
    image_delta_clear(&delta);
    record_list_free(records);
}

/* A registration has a random subset of the listeners and of the log directories. */
static void change_broker(struct record_list *records)
{
    int32_t id = below(BROKERS);
    const struct image_broker *broker = image_broker(image, id);
    if (broker != NULL && below(3) == 0) {
        put_fencing(records, id, broker->epoch, broker->fenced ? -1 : 1);
        return;
    }
    struct register_broker_record_end_point endpoints[] = {
        {wire_str("PLAINTEXT"), wire_str("a"), 1, 0}, {wire_str("OTHER"), wire_str("b"), 2, 0}};
    struct uuid directories[] = {id_of(0), id_of(1)};
    int first = below(2);
    struct register_broker_record record = {.broker_id = id,
                                            .end_points = {endpoints + first, 1 + below(2 - first)},
                                            .log_dirs = {directories, 1 + below(2)}};
    record_list_add(records, RECORD_REGISTER_BROKER, 4, &record);
}

static void put_random_partition(struct record_list *records, struct uuid topic_id, int32_t index)
{
    int32_t first = below(BROKERS);
    int32_t ids[] = {first, (first + 1) % BROKERS, (first + 2) % BROKERS};
    struct uuid directories[] = {id_of(below(2)), id_of(0), id_of(1)};
    int32_t count = 1 + below(3);
    struct partition_record record = {.topic_id = topic_id,
                                      .partition_id = index,
                                      .replicas = {ids, count},
                                      .isr = {ids, 1 + below(count)},
                                      .directories = {directories, count}};
    record.leader = below(8) > 0 ? first : -1;
    record.leader_epoch = below(1000);
    record_list_add(records, RECORD_PARTITION, 2, &record);
}

/* A topic returns with its former id, as after an undelete. */
static void change_topic(struct record_list *records)
{
    static const int32_t sizes[] = {0, 1, 3, 63, 64, 65, 127, 130};
    int number = below(TOPICS);
    struct uuid id = id_of(number);
    const struct image_topic *topic = image_topic_by_id(image, &id);
    if (topic != NULL && below(5) > 0) {
        int32_t count = topic->partition_count;
        put_random_partition(records, id, below(count + 1));
        if (below(3) == 0) {
            put_random_partition(records, id, count);
        }
        return;
    }
    if (topic != NULL) {
        put_remove(records, id);
    }
    if (topic == NULL || below(2) == 0) {
        put_topic(records, name_of(number), id);
        for (int32_t i = 0, count = sizes[below(ARRAY_LENGTH(sizes))]; i < count; i++) {
            put_random_partition(records, id, i);
        }
    }
}

static void change_metadata(void)
{
    struct record_list records = {0};
    (below(5) == 0 ? change_broker : change_topic)(&records);
    commit(&records);
}

static void change_acl(void)
{
    struct record_list records = {0};
    int topic = below(TOPICS);
    is_denied_to_alice[topic] = !is_denied_to_alice[topic];
    if (is_denied_to_alice[topic]) {
        struct access_control_entry_record acl = {id_of(topic),
                                                  ACL_TOPIC,
                                                  wire_str(name_of(topic)),
                                                  ACL_LITERAL,
                                                  wire_str("User:alice"),
                                                  wire_str("*"),
                                                  ACL_DESCRIBE,
                                                  ACL_DENY};
        record_list_add(&records, RECORD_ACCESS_CONTROL_ENTRY, 0, &acl);
    } else {
        record_list_add(&records, RECORD_REMOVE_ACCESS_CONTROL_ENTRY, 0,
                        &(struct remove_access_control_entry_record){id_of(topic)});
    }
    commit(&records);
}

static struct metadata_request *random_request(int16_t version)
{
    struct metadata_request *request = request_new(WIRE_METADATA, &arena);
    request->include_topic_authorized_operations = version >= 8 && below(2) == 0;
    int32_t count = below(2) == 0 ? 0 : 1 + below(3);
    request->topics.items = arena_array(&arena, 3, sizeof *request->topics.items);
    request->topics.count = count == 0 && version > 0 ? -1 : count;
    FOR_EACH_MUTABLE(topic, request->topics.items, count) {
        if (version >= 12 && below(2) == 0) {
            topic->topic_id = id_of(below(TOPICS));
        } else {
            topic->name = wire_str(name_of(below(TOPICS)));
        }
    }
    return request;
}

/* Also checks that the broker counts the error codes that the client receives. */
static struct metadata_response *call(int client, int16_t version,
                                      const struct metadata_request *request)
{
    int64_t *counted = counters_of_request(api->counters, WIRE_METADATA)->by_error;
    int64_t expected[COUNTED_ERRORS];
    memcpy(expected, counted, sizeof expected);
    struct metadata_response *response =
        raw_conn_call(clients[client], WIRE_METADATA, version, request, &arena);
    (void)wire_count_errors(&wire_metadata_response, version, response, expected, COUNTED_ERRORS);
    assert_memory_equal(counted, expected, sizeof expected);
    return response;
}

static struct metadata_response *call_uncached(int client, int16_t version,
                                               const struct metadata_request *request)
{
    struct metadata_cache *cache = api->metadata_cache;
    api->metadata_cache = metadata_cache_new(0);
    struct metadata_response *response = call(client, version, request);
    metadata_cache_free(api->metadata_cache);
    api->metadata_cache = cache;
    return response;
}

static void assert_same(int16_t version, struct metadata_response *actual,
                        const struct metadata_response *expected)
{
    LOCAL_WIRE_OUT(a);
    LOCAL_WIRE_OUT(b);
    actual->controller_id = expected->controller_id; /* It is random. */
    assert_int_equal(wire_encode(&wire_metadata_response, version, actual, &a), ERR_NONE);
    assert_int_equal(wire_encode(&wire_metadata_response, version, expected, &b), ERR_NONE);
    assert_int_equal(a.bytes.size, b.bytes.size);
    assert_memory_equal(a.bytes.data, b.bytes.data, a.bytes.size);
}

static void compare(int client, int16_t version, const struct metadata_request *request)
{
    struct metadata_response *response = call(client, version, request);
    assert_same(version, response, call_uncached(client, version, request));
    FOR_EACH(sent, response->topics.items, response->topics.count) {
        if (sent->error_code == KAFKA_NONE) {
            const struct image_topic *topic = api_topic(image, sent->name, &sent->topic_id);
            assert_false(client < 2 && is_denied_to_alice[topic->name[0] - '0']);
            assert_int_equal(sent->partitions.count, topic->partition_count);
            for (int32_t i = 0; i < topic->partition_count; i++) {
                assert_int_equal(sent->partitions.items[i].partition_index, i);
            }
        }
    }
}

static void begin_with_cache(size_t max_bytes)
{
    rng_seed(&rng, max_bytes);
    metadata_cache_free(api->metadata_cache);
    api->metadata_cache = metadata_cache_new(max_bytes);
    api->image = image;
    for (int i = 0; i < 50; i++) {
        change_metadata();
    }
}

static void cached_responses_equal_fresh_ones(void **state UNUSED)
{
    assert_int_equal(wire_message_max(&wire_metadata_request), LATEST);
    for (size_t max_bytes = 16 << 10; max_bytes <= 1 << 20; max_bytes *= 64) {
        begin_with_cache(max_bytes);
        for (int i = 0; i < 80 * (LATEST + 1); i++) {
            if (below(2) == 0) {
                (below(4) == 0 ? change_acl : change_metadata)();
            }
            /* Most requests repeat a version, so that they find entries. */
            int16_t version = (int16_t)(below(4) > 0 ? i / 80 : below(LATEST + 1));
            const struct metadata_request *request = random_request(version);
            compare(below(CLIENTS), version, request);
            assert_true(metadata_cache_used_bytes(api->metadata_cache) <= max_bytes);
            arena_free(&arena);
        }
    }
    assert_true(metadata_cache_used_bytes(api->metadata_cache) > 16 << 10);
    struct record_list records = {0};
    FOR_EACH_TOPIC(topic, image) {
        put_remove(&records, topic->id);
    }
    commit(&records);
    assert_int_equal(metadata_cache_used_bytes(api->metadata_cache), 0);
}

static bool has_large_request(void *ctx UNUSED)
{
    LIST_FOREACH_ENTRY(conn, &server->broker->sockets.conns, struct conn, node) {
        if (LIST_FIND(request, &conn->requests, struct request, node, request->image != NULL)) {
            return true;
        }
    }
    return false;
}

static void a_request_with_an_earlier_image_stores_nothing_outdated(void **state UNUSED)
{
    const struct metadata_request all = {.topics.count = -1};
    begin_with_cache(1 << 20);
    for (int i = 0; i < 100; i++) {
        const struct metadata_response *before = call_uncached(0, LATEST, &all);
        int32_t id = raw_conn_send(clients[0], WIRE_METADATA, LATEST, &all);
        sim_run_until(server->sim, has_large_request, NULL, 1000, 0);
        assert_true(has_large_request(NULL));
        change_metadata();
        assert_same(LATEST, raw_conn_receive(clients[0], WIRE_METADATA, LATEST, id, &arena),
                    before);
        compare(0, LATEST, &all);
    }
}

static void a_replaced_leader_redirects_despite_the_cache(void **state UNUSED)
{
    struct metadata_request_topic topic = {.name = wire_str("t")};
    const struct metadata_request request = {.topics = {&topic, 1}};
    assert_int_equal(call(0, LATEST, &request)->topics.items->partitions.items->leader_id, 1);
    assert_true(metadata_cache_used_bytes(api->metadata_cache) > 0);
    replicas_resign_unlisted(api->replicas, &(struct broker_heartbeat_response){0});
    for (int i = 0; i < CLIENTS; i++) {
        assert_int_equal(call(i, LATEST, &request)->topics.items->partitions.items->error_code,
                         KAFKA_LEADER_NOT_AVAILABLE);
        one_broker_run(server, 50);
        assert_true(clients[i]->closed);
    }
}

static void librdkafka_gets_the_fenced_brokers_if_there_are_no_others(void **state UNUSED)
{
    static const char *const names[] = {"apache-kafka-java", "librdkafka", "confluent-kafka-go"};
    struct register_broker_record_end_point endpoints[] = {
        {wire_str("PLAINTEXT"), wire_str("a"), 1, 0}, {wire_str("OTHER"), wire_str("b"), 2, 0}};
    for (int i = 0; i < 3; i++) {
        struct api_versions_request *hello = request_new(WIRE_API_VERSIONS, &arena);
        hello->client_software_name = wire_str(names[i]);
        hello->client_software_version = wire_str("1");
        raw_conn_call(clients[i], WIRE_API_VERSIONS, 3, hello, &arena);
    }
    api->image = image;
    for (int32_t id = 0; id < 3; id++) {
        struct record_list records = {0};
        struct register_broker_record record = {
            .broker_id = id, .end_points = {endpoints, 2}, .fenced = id < 2};
        record_list_add(&records, RECORD_REGISTER_BROKER, 4, &record);
        commit(&records);
        for (int i = 0; i < 3; i++) {
            const struct metadata_response *response =
                call(i, LATEST, request_new(WIRE_METADATA, &arena));
            assert_int_equal(response->brokers.count, !record.fenced ? 1 : i > 0 ? id + 1 : 0);
            assert_int_equal(response->controller_id, record.fenced ? -1 : id);
        }
    }
}

/* Looks up 100 blocks, stores the missing ones, and returns the number of hits. */
static int scan(struct metadata_cache *cache, const char *listener, int64_t now_ms)
{
    struct wire_encoded_items *items = arena_alloc(&arena, 10000);
    items->object_bytes = 10000;
    int hits = 0;
    for (int i = 0; i < 100; i++) {
        struct metadata_cache_key key = {.block.index = i, .listener = listener};
        if (metadata_cache_get(cache, &key, now_ms) != NULL) {
            hits++;
        } else {
            metadata_cache_put(cache, &key, items, now_ms);
        }
    }
    return hits;
}

static void a_full_cache_evicts_only_idle_and_outdated_entries(void **state UNUSED)
{
    const int64_t idle_ms = METADATA_CACHE_IDLE_MS;
    struct metadata_cache *cache = metadata_cache_new(105000);
    assert_int_equal(scan(cache, "A", 0), 0);
    assert_int_equal(scan(cache, "A", idle_ms), 10);
    assert_int_equal(scan(cache, "B", 2 * idle_ms - 1), 0);
    assert_int_equal(scan(cache, "B", 2 * idle_ms), 0);
    assert_int_equal(scan(cache, "B", 2 * idle_ms), 10);
    metadata_cache_apply(cache, &(struct image_delta){.broker_count = 1});
    assert_int_equal(scan(cache, "A", 2 * idle_ms), 0);
    assert_int_equal(scan(cache, "A", 2 * idle_ms), 10);
    metadata_cache_free(cache);
    arena_free(&arena);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(cached_responses_equal_fresh_ones, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_request_with_an_earlier_image_stores_nothing_outdated,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_replaced_leader_redirects_despite_the_cache, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(librdkafka_gets_the_fenced_brokers_if_there_are_no_others,
                                        set_up, tear_down),
        cmocka_unit_test(a_full_cache_evicts_only_idle_and_outdated_entries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
