#include "tests/broker/share_consumer_fixture.h"

#include <stdlib.h>

#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/initialize_share_group_state.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/read_share_group_state_summary.h"
#include "common/wire/messages/update_features.h"

void create_topic_elsewhere(struct share_fixture *f, const char *name)
{
    brokers_create_topic(f->cluster, name);
    for (int i = 0; f->cluster->count > 1 &&
                    brokers_leader(f->cluster, name) == brokers_leader(f->cluster, "t");
         i++) {
        assert_true(i < 20);
        brokers_delete_topic(f->cluster, name);
        brokers_create_topic(f->cluster, name);
    }
}

struct share_fixture *share_fixture_new(int brokers)
{
    return share_fixture_new_on(txn_fixture_new(brokers));
}

struct share_fixture *share_fixture_new_on(struct txn_fixture *txn)
{
    struct share_fixture *f = mem_zalloc(sizeof *f);
    f->txn = txn;
    f->cluster = f->txn->cluster;
    f->topic_id = *replica_topic_id(brokers_replica(f->cluster, 1, "t"));
    create_topic_elsewhere(f, STATE_TOPIC);
    set_group_config(f, "share.auto.offset.reset", "earliest");
    initialize_state(f, &f->topic_id, 1, -1);
    return f;
}

void share_fixture_free(struct share_fixture *f)
{
    for (int i = 0; i < f->consumer_count; i++) {
        disconnect(&f->consumers[i]);
    }
    txn_fixture_free(f->txn);
    mem_free(f);
}

void set_config(struct share_fixture *f, int8_t type, const char *name, const char *key,
                const char *value)
{
    struct incremental_alter_configs_request_config config = {wire_str(key), 0, wire_str(value)};
    struct incremental_alter_configs_request_resource resource = {
        type, wire_str(name), {&config, 1}};
    struct incremental_alter_configs_request r = {.resources = {&resource, 1}};
    const struct incremental_alter_configs_response *out =
        call_leader(f->txn, "t", WIRE_INCREMENTAL_ALTER_CONFIGS, 1, &r);
    assert_int_equal(out->responses.items->error_code, KAFKA_NONE);
    brokers_run(f->cluster, 200);
}

void set_group_config(struct share_fixture *f, const char *key, const char *value)
{
    set_config(f, IMAGE_RESOURCE_GROUP, "g", key, value);
}

void set_share_version(struct share_fixture *f, int16_t level)
{
    enum { SAFE_DOWNGRADE = 2 };
    struct update_features_request *r = request_new(WIRE_UPDATE_FEATURES, &f->txn->arena);
    r->feature_updates.count = 1;
    r->feature_updates.items = arena_array(&f->txn->arena, 1, sizeof *r->feature_updates.items);
    r->feature_updates.items->feature = wire_str("share.version");
    r->feature_updates.items->max_version_level = level;
    r->feature_updates.items->upgrade_type = SAFE_DOWNGRADE;
    const struct update_features_response *out =
        call_leader(f->txn, "t", WIRE_UPDATE_FEATURES, 2, r);
    assert_int_equal(out->error_code, KAFKA_NONE);
    brokers_run(f->cluster, 200);
}

void initialize_state(struct share_fixture *f, const struct uuid *topic_id, int32_t state_epoch,
                      int64_t start_offset)
{
    struct initialize_share_group_state_request_partition partition = {0, state_epoch, start_offset,
                                                                       .is_reset = false};
    struct initialize_share_group_state_request_topic topic = {*topic_id, {&partition, 1}};
    struct initialize_share_group_state_request r = {wire_str("g"), {&topic, 1}};
    const struct initialize_share_group_state_response *out =
        call_leader(f->txn, STATE_TOPIC, WIRE_INITIALIZE_SHARE_GROUP_STATE, 0, &r);
    assert_int_equal(out->results.items->partitions.items->error_code, KAFKA_NONE);
}

const char *stored_state(struct share_fixture *f)
{
    struct read_share_group_state_summary_request_partition partition = {0};
    struct read_share_group_state_summary_request_topic topic = {f->topic_id, {&partition, 1}};
    struct read_share_group_state_summary_request r = {wire_str("g"), {&topic, 1}};
    brokers_run(f->cluster, 100);
    const struct read_share_group_state_summary_response *out =
        call_leader(f->txn, STATE_TOPIC, WIRE_READ_SHARE_GROUP_STATE_SUMMARY, 1, &r);
    const struct read_share_group_state_summary_response_partition *state =
        out->results.items->partitions.items;
    return arena_printf(&f->txn->arena, "%lld+%d", (long long)state->start_offset,
                        state->delivery_complete_count);
}

void produce_batch(struct share_fixture *f, const char *topic, int count, int32_t value_bytes)
{
    struct produce_request *r = new_produce_request(&f->txn->arena, -1, 0);
    struct wire_bytes value = {arena_alloc(&f->txn->arena, (size_t)value_bytes + 1), value_bytes};
    struct record_header header = {wire_str("original"), value};
    struct batch_builder builder;
    struct bytes bytes = {0};
    header.value.size = 0;
    batch_builder_init(&builder);
    for (int i = 0; i < count; i++) {
        batch_builder_add(&builder, env_wall_ms(sim_node_env(f->cluster->client)),
                          (struct wire_bytes){(const uint8_t *)"key", 3}, value, &header, 1);
    }
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    r->topic_data.items->name = wire_str(topic);
    r->topic_data.items->partition_data.items->records =
        (struct wire_records){.data = bytes.data, .size = (int32_t)bytes.size};
    assert_int_equal(produce_error(call_leader(f->txn, topic, WIRE_PRODUCE, 9, r)), KAFKA_NONE);
    bytes_free(&bytes);
    batch_builder_free(&builder);
}

void delete_records(struct share_fixture *f, int64_t offset)
{
    struct replica *replica = brokers_replica(f->cluster, brokers_leader(f->cluster, "t"), "t");
    assert_int_equal(replica_delete_records(replica, &offset), KAFKA_NONE);
    brokers_run(f->cluster, 100);
}

struct share_consumer *consumer_new(struct share_fixture *f, const char *member_id)
{
    assert_true(f->consumer_count < SHARE_CONSUMERS_MAX);
    struct share_consumer *c = &f->consumers[f->consumer_count++];
    c->f = f;
    c->conn = raw_conn_new(brokers_get(f->cluster, brokers_leader(f->cluster, "t")));
    c->request = (struct share_fetch_request){.group_id = wire_str("g"),
                                              .member_id = wire_str(member_id),
                                              .max_wait_ms = 500,
                                              .min_bytes = 1,
                                              .max_bytes = INT32_MAX,
                                              .max_records = 500,
                                              .batch_size = 500};
    return c;
}

void disconnect(struct share_consumer *c)
{
    if (c->conn != NULL) {
        raw_conn_free(c->conn);
        c->conn = NULL;
    }
}

static void parse_acknowledgements(struct arena *arena, const char *text,
                                   struct share_fetch_request_partition *out)
{
    out->acknowledgement_batches.items =
        arena_array(arena, strlen(text), sizeof *out->acknowledgement_batches.items);
    for (char *at = arena_strdup(arena, text); *at != '\0';) {
        struct share_fetch_request_acknowledgement_batch *batch =
            &out->acknowledgement_batches.items[out->acknowledgement_batches.count++];
        batch->first_offset = strtoll(at, &at, 10);
        batch->last_offset = strtoll(at + 1, &at, 10);
        batch->acknowledge_types.items = (int8_t *)++at;
        for (; *at >= '0'; at++, batch->acknowledge_types.count++) {
            *at = (char)(*at - '0');
        }
    }
}

void send_fetch(struct share_consumer *c, const char *acknowledgements)
{
    struct share_fetch_request_partition partition = {0};
    struct share_fetch_request_topic topic = {c->f->topic_id, {&partition, 1}};
    struct share_fetch_request request = c->request;
    parse_acknowledgements(&c->f->txn->arena, acknowledgements, &partition);
    if (request.topics.count == 0) {
        request.topics.items = &topic;
        request.topics.count = request.share_session_epoch == 0 || acknowledgements[0] != '\0';
    }
    raw_conn_send(c->conn, WIRE_SHARE_FETCH, 2, &request);
}

bool has_response(const struct share_consumer *c)
{
    return c->conn->received > c->conn->consumed;
}

/* Fails the test unless the batches are exactly those that overlap the acquired ranges. */
static void check_records(const struct share_fetch_response_partition *out)
{
    int64_t missing = 0;
    for (int32_t i = 0; i < out->acquired_records.count; i++) {
        missing += out->acquired_records.items[i].last_offset + 1 -
                   out->acquired_records.items[i].first_offset;
    }
    struct batch batch;
    for (size_t at = 0; at < (size_t)out->records.size; at += batch.size) {
        const uint8_t *data = out->records.data + at;
        int64_t before = missing;
        assert_int_equal(batch_parse(data, (size_t)out->records.size - at, &batch, NULL), ERR_NONE);
        assert_true(batch_crc_ok(data, &batch));
        for (int64_t offset = batch.base_offset; offset < batch_next_offset(&batch); offset++) {
            for (int32_t i = 0; i < out->acquired_records.count; i++) {
                missing -= offset >= out->acquired_records.items[i].first_offset &&
                           offset <= out->acquired_records.items[i].last_offset;
            }
        }
        assert_true(missing < before);
    }
    assert_int_equal(missing, 0);
}

const char *receive_fetch(struct share_consumer *c)
{
    struct arena *arena = &c->f->txn->arena;
    const char *text = "";
    c->response = raw_conn_receive(c->conn, WIRE_SHARE_FETCH, 2, c->conn->next_id - 1, arena);
    if (c->response->error_code != KAFKA_NONE) {
        return kafka_error_name(c->response->error_code);
    }
    c->request.share_session_epoch++;
    for (int32_t i = 0; i < c->response->responses.count; i++) {
        const struct share_fetch_response_partition *out =
            c->response->responses.items[i].partitions.items;
        int16_t error = out->error_code != 0 ? out->error_code : out->acknowledge_error_code;
        if (error != KAFKA_NONE) {
            text = arena_printf(arena, "%s %s", text, kafka_error_name(error));
        }
        check_records(out);
        for (int32_t k = 0; k < out->acquired_records.count; k++) {
            const struct share_fetch_response_acquired_records *range =
                &out->acquired_records.items[k];
            text = arena_printf(arena, "%s %lld-%lldx%d", text, (long long)range->first_offset,
                                (long long)range->last_offset, range->delivery_count);
        }
    }
    return text + (text[0] == ' ');
}

const char *fetch(struct share_consumer *c)
{
    send_fetch(c, "");
    return receive_fetch(c);
}

const char *acknowledge(struct share_consumer *c, const char *acknowledgements)
{
    struct share_fetch_request saved = c->request;
    c->request.max_records = c->request.max_bytes = 0;
    c->request.min_bytes = c->request.max_wait_ms = 0;
    send_fetch(c, acknowledgements);
    c->request = saved;
    return receive_fetch(c);
}

const struct share_statistics *leader_statistics(struct share_fixture *f)
{
    return shares_statistics(
        brokers_get(f->cluster, brokers_leader(f->cluster, "t"))->broker->api.shares);
}
