#include "tests/broker/transaction_fixture.h"

#include "broker/replica/replica.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_partitions_to_txn.h"
#include "common/wire/messages/describe_transactions.h"
#include "common/wire/messages/end_txn.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/txn_offset_commit.h"
#include "common/wire/messages/write_txn_markers.h"

void *call_leader(struct txn_fixture *f, const char *topic, int16_t key, int16_t version,
                  const void *request)
{
    struct raw_conn *c = raw_conn_new(brokers_get(f->cluster, brokers_leader(f->cluster, topic)));
    void *response = raw_conn_call(c, key, version, request, &f->arena);
    /* The response points into the connection's buffer, so decode a copy that outlives it. */
    const struct wire_message *schema = wire_api_of(key)->response;
    struct wire_out out = {0};
    assert_int_equal(wire_encode(schema, version, response, &out), ERR_NONE);
    struct wire_in in =
        wire_in_of(arena_dup(&f->arena, out.bytes.data, out.bytes.size), out.bytes.size);
    assert_int_equal(wire_decode(schema, version, &in, response, &f->arena), ERR_NONE);
    wire_out_free(&out);
    raw_conn_free(c);
    return response;
}

struct txn_fixture *txn_fixture_new(int brokers)
{
    return txn_fixture_new_on(three_brokers_new(1, brokers));
}

struct txn_fixture *txn_fixture_new_on(struct three_brokers *cluster)
{
    struct txn_fixture *f = mem_zalloc(sizeof *f);
    f->cluster = cluster;
    f->timeout_ms = 60000;
    brokers_create_topic(f->cluster, "__transaction_state");
    brokers_create_topic(f->cluster, "__consumer_offsets");
    brokers_create_topic(f->cluster, "t");
    for (int i = 0; cluster->count > 1 && brokers_leader(f->cluster, "t") ==
                                              brokers_leader(f->cluster, "__transaction_state");
         i++) {
        assert_true(i < 20);
        brokers_delete_topic(f->cluster, "t");
        brokers_create_topic(f->cluster, "t");
    }
    brokers_run(f->cluster, 1000);
    assert_int_equal(init_producer(f, -1), KAFKA_NONE);
    assert_int_equal(f->returned_epoch, 0);
    return f;
}

void txn_fixture_free(struct txn_fixture *f)
{
    three_brokers_free(f->cluster);
    arena_free(&f->arena);
    mem_free(f);
}

static int16_t remember(struct txn_fixture *f, int16_t error, int64_t id, int16_t epoch)
{
    assert_true(error == KAFKA_NONE || (id == -1 && epoch == -1));
    f->id = id >= 0 ? id : f->id;
    f->returned_id = id;
    f->returned_epoch = epoch;
    return error;
}

int16_t init_producer(struct txn_fixture *f, int epoch)
{
    struct init_producer_id_request r = {.transactional_id = wire_str("x"),
                                         .transaction_timeout_ms = f->timeout_ms,
                                         .producer_id = epoch < 0 ? -1 : f->id,
                                         .producer_epoch = (int16_t)epoch};
    const struct init_producer_id_response *out =
        call_leader(f, "__transaction_state", WIRE_INIT_PRODUCER_ID, 5, &r);
    return remember(f, out->error_code, out->producer_id, out->producer_epoch);
}

int16_t add_partition(struct txn_fixture *f, int epoch)
{
    struct add_partitions_to_txn_request_topic topic = {
        wire_str("t"), {&(int32_t){0}, 1}, uuid_zero()};
    struct add_partitions_to_txn_request r = {.v3_and_below_transactional_id = wire_str("x"),
                                              .v3_and_below_producer_id = f->id,
                                              .v3_and_below_producer_epoch = (int16_t)epoch,
                                              .v3_and_below_topics = {&topic, 1}};
    const struct add_partitions_to_txn_response *out =
        call_leader(f, "__transaction_state", WIRE_ADD_PARTITIONS_TO_TXN, 3, &r);
    return out->results_by_topic_v3_and_below.items->results_by_partition.items
        ->partition_error_code;
}

struct produce_request *txn_produce_request(struct txn_fixture *f, int epoch, int32_t sequence,
                                            uint16_t flags)
{
    struct produce_request *r = new_produce_request(&f->arena, -1, 10);
    struct wire_records *records = &r->topic_data.items->partition_data.items->records;
    uint8_t *data = arena_dup(&f->arena, records->data, (size_t)records->size);
    struct batch batch;
    assert_int_equal(batch_parse(data, (size_t)records->size, &batch, NULL), ERR_NONE);
    batch.attributes = flags;
    batch.producer_id = f->id;
    batch.producer_epoch = (int16_t)epoch;
    batch.base_sequence = sequence;
    batch.base_timestamp = batch.max_timestamp = env_wall_ms(sim_node_env(f->cluster->client));
    batch_write_header(data, &batch);
    records->data = data;
    r->transactional_id = wire_str("x");
    return r;
}

int16_t produce_error(const struct produce_response *response)
{
    return response->responses.items->partition_responses.items->error_code;
}

int16_t produce(struct txn_fixture *f, int16_t version, int epoch, int32_t sequence)
{
    return produce_error(call_leader(f, "t", WIRE_PRODUCE, version,
                                     txn_produce_request(f, epoch, sequence, BATCH_TRANSACTIONAL)));
}

int16_t end_txn(struct txn_fixture *f, int16_t version, int epoch, bool commit)
{
    struct end_txn_request r = {wire_str("x"), f->id, (int16_t)epoch, commit};
    const struct end_txn_response *out =
        call_leader(f, "__transaction_state", WIRE_END_TXN, version, &r);
    return remember(f, out->error_code, out->producer_id, out->producer_epoch);
}

int16_t write_abort_marker(struct txn_fixture *f, int epoch, int32_t coordinator_epoch,
                           int8_t transaction_version)
{
    struct write_txn_markers_request_topic topic = {wire_str("t"), {&(int32_t){0}, 1}, uuid_zero()};
    struct write_txn_markers_request_marker marker = {
        f->id, (int16_t)epoch, false, {&topic, 1}, coordinator_epoch, transaction_version};
    struct write_txn_markers_request r = {{&marker, 1}};
    const struct write_txn_markers_response *out =
        call_leader(f, "t", WIRE_WRITE_TXN_MARKERS, 2, &r);
    return out->markers.items->topics.items->partitions.items->error_code;
}

int16_t commit_offset(struct txn_fixture *f, int16_t version, int epoch, int32_t generation,
                      int64_t offset)
{
    struct replica *replica = brokers_replica(f->cluster, brokers_leader(f->cluster, "t"), "t");
    struct txn_offset_commit_request_partition partition = {.committed_offset = offset,
                                                            .committed_leader_epoch = -1};
    struct txn_offset_commit_request_topic topic = {
        wire_str("t"), *replica_topic_id(replica), {&partition, 1}};
    struct txn_offset_commit_request r = {.transactional_id = wire_str("x"),
                                          .group_id = wire_str("g"),
                                          .producer_id = f->id,
                                          .producer_epoch = (int16_t)epoch,
                                          .generation_id_or_member_epoch = generation,
                                          .group_instance_id = WIRE_STR_NULL,
                                          .topics = {&topic, 1}};
    const struct txn_offset_commit_response *out =
        call_leader(f, "__consumer_offsets", WIRE_TXN_OFFSET_COMMIT, version, &r);
    return out->topics.items->partitions.items->error_code;
}

int64_t stable_offset(struct txn_fixture *f)
{
    struct offset_fetch_request_topic topic = {wire_str("t"), {&(int32_t){0}, 1}};
    struct offset_fetch_request r = {
        .group_id = wire_str("g"), .topics = {&topic, 1}, .require_stable = true};
    const struct offset_fetch_response *out =
        call_leader(f, "__consumer_offsets", WIRE_OFFSET_FETCH, 7, &r);
    assert_int_equal(out->error_code, KAFKA_NONE);
    int16_t error = out->topics.items->partitions.items->error_code;
    return error != KAFKA_NONE ? -error : out->topics.items->partitions.items->committed_offset;
}

const char *txn_state(struct txn_fixture *f)
{
    brokers_run(f->cluster, 1000);
    struct describe_transactions_request r = {{&(struct wire_str){"x", 1}, 1}};
    const struct describe_transactions_response *out =
        call_leader(f, "__transaction_state", WIRE_DESCRIBE_TRANSACTIONS, 0, &r);
    int16_t error = out->transaction_states.items->error_code;
    return error != KAFKA_NONE
               ? kafka_error_name(error)
               : wire_str_dup(&f->arena, out->transaction_states.items->transaction_state);
}

const struct fetch_response_partition *fetch_committed(struct txn_fixture *f, int64_t offset)
{
    struct fetch_request *r = new_fetch_request(&f->arena, offset, 0, 0);
    r->isolation_level = 1;
    const struct fetch_response *out = call_leader(f, "t", WIRE_FETCH, 12, r);
    assert_int_equal(out->responses.items->partitions.items->error_code, KAFKA_NONE);
    return out->responses.items->partitions.items;
}

int64_t list_committed(struct txn_fixture *f, int64_t timestamp)
{
    struct list_offsets_request_partition partition = {.current_leader_epoch = -1,
                                                       .timestamp = timestamp};
    struct list_offsets_request_topic topic = {wire_str("t"), {&partition, 1}};
    struct list_offsets_request r = {.replica_id = -1, .isolation_level = 1, .topics = {&topic, 1}};
    const struct list_offsets_response *out = call_leader(f, "t", WIRE_LIST_OFFSETS, 7, &r);
    assert_int_equal(out->topics.items->partitions.items->error_code, KAFKA_NONE);
    return out->topics.items->partitions.items->offset;
}
