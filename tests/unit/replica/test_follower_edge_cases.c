/* Follower edge cases and races. The test acts as the leader. */
#include "tests/unit/replica/fixture.h"

#include "broker/log/set_aside/set_aside.h"
#include "broker/replica/follower/follower.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "tests/support/test_main.h"

enum { LEADER = 2, RECORDS = 10 };
static const int32_t pair[] = {1, LEADER};

struct peer {
    struct fixture *w;
    struct rpc links;
    struct rpc_call *fetch;
    struct rpc_call *superseded;
    struct rpc_call *lookup;
    int32_t session; /* The session ID to put in Fetch responses. */
};

static struct rpc_call **slot_for(struct peer *peer, const struct rpc_call *call)
{
    if (call == peer->superseded) {
        return &peer->superseded;
    }
    return call->api_key == WIRE_LIST_OFFSETS ? &peer->lookup : &peer->fetch;
}

static void on_send(struct rpc *rpc, struct rpc_call *call)
{
    struct peer *test = CONTAINER_OF(rpc, struct peer, links);
    if (call->broker_id == LEADER) {
        if (test->fetch != NULL && test->fetch->is_superseded) {
            assert_null(test->superseded);
            test->superseded = test->fetch;
            test->fetch = NULL;
        }
        assert_null(*slot_for(test, call));
        *slot_for(test, call) = call;
    }
}

static void on_cancel(struct rpc_call *call)
{
    struct peer *test = CONTAINER_OF(call->rpc, struct peer, links);
    if (call->broker_id == LEADER) {
        *slot_for(test, call) = NULL;
    }
}

static bool has_pending_fetch(void *ctx)
{
    const struct peer *peer = ctx;
    return peer->fetch != NULL;
}

static void reply(struct rpc_call **place, const void *response)
{
    struct rpc_call *call = *place;
    struct client_result result = {.error_message = "", .version = 0, .response = response};
    assert_non_null(call);
    *place = NULL;
    rpc_complete(call, &result);
}

/* Responds to the oldest pending fetch. A NULL `partition` gives an empty response. */
static void respond_with(struct peer *peer, struct uuid id,
                         struct fetch_response_partition *partition)
{
    struct fetch_response response;
    struct fetch_response_response topic;
    wire_defaults(&wire_fetch_response, &response);
    wire_struct_defaults(&wire_struct_fetch_response_response, &topic);
    topic.topic_id = id;
    topic.partitions.items = partition;
    topic.partitions.count = 1;
    response.responses.items = &topic;
    response.responses.count = partition != NULL;
    response.session_id = peer->session;
    reply(peer->superseded != NULL ? &peer->superseded : &peer->fetch, &response);
}

static void fail_fetch(struct peer *peer, struct uuid id, int16_t error)
{
    struct fetch_response_partition partition;
    wire_struct_defaults(&wire_struct_fetch_response_partition, &partition);
    partition.error_code = error;
    respond_with(peer, id, &partition);
}

static void respond_to_lookup(struct peer *peer, int64_t offset)
{
    struct list_offsets_response response;
    struct list_offsets_response_topic topic = {0};
    struct list_offsets_response_partition partition;
    wire_defaults(&wire_list_offsets_response, &response);
    wire_struct_defaults(&wire_struct_list_offsets_response_partition, &partition);
    partition.offset = offset;
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    response.topics.items = &topic;
    response.topics.count = 1;
    reply(&peer->lookup, &response);
}

static void on_done(struct replica_append *append)
{
    assert_int_equal(append->error, 0);
    *(bool *)append->ctx = true;
}

static void append_batch(struct fixture *f, struct replica *replica, int records)
{
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    for (int i = 0; i < records; i++) {
        batch_builder_add(&builder, 1000, (struct wire_bytes){NULL, -1},
                          (struct wire_bytes){(const uint8_t *)"v", 1}, NULL, 0);
    }
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    batch_builder_free(&builder);
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    bytes_free(&bytes);
    bool done = false;
    struct replica_append append = {.done = on_done, .ctx = &done};
    assert_false(replica_append(replica, buf, 0, buf->size, 1, &append));
    buf_unref(buf);
    fixture_wait(f, &done);
}

static void set_leader(struct fixture *f, struct uuid id, int32_t leader)
{
    struct record_list list = {0};
    put_leader(&list, id, 0, leader);
    put_isr(&list, id, 0, &leader, 1);
    fixture_apply(f, &list);
}

/* The leader's log ends inside a local batch, so the follower must truncate the whole batch. It
 * becomes leader while it is still reading the batch boundary from disk. */
static void test_become_leader_during_truncation(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(1);
    struct peer peer = {.w = f};
    peer.links = (struct rpc){.send = on_send, .cancel = on_cancel};
    struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
    append_batch(f, fixture_replica(f, id, 0), 1);
    append_batch(f, fixture_replica(f, id, 0), RECORDS);
    fixture_close(f);
    f->links = &peer.links;
    fixture_open(f);
    set_leader(f, id, LEADER);
    fixture_apply_all(f);
    assert_true(sim_run_until(f->sim, has_pending_fetch, &peer, 10000, 0));
    fail_fetch(&peer, id, KAFKA_OFFSET_OUT_OF_RANGE);
    respond_to_lookup(&peer, 5);
    set_leader(f, id, 1);
    struct replica *replica = fixture_replica(f, id, 0);
    int64_t offset = REPLICA_HIGH_WATERMARK;
    while (log_end(replica_log(replica)) > 1) {
        assert_true(sim_step(f->sim));
    }
    assert_int_equal(replica_delete_records(replica, &offset), 0);
    assert_int_equal(offset, 1);
    fixture_run(f, 1000);
    assert_int_equal(replica_check(replica, -1, true), 0);
    assert_int_equal(log_end(replica_log(replica)), 1);
    assert_int_equal(replica_high_watermark(replica), 1);
    append_batch(f, replica, 1);
    assert_int_equal(log_last_epoch(replica_log(replica)), replica_leader_epoch(replica));
    assert_int_equal(replica_high_watermark(replica), 2);
    assert_true(replica_high_watermark_known(replica));
    fixture_free(f);
}

/* A follower must not append batches from an epoch above its current leader epoch (KAFKA-18723). */
static void test_later_epoch_batches_are_ignored(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(3);
    struct peer peer = {.w = f};
    peer.links = (struct rpc){.send = on_send, .cancel = on_cancel};
    struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
    fixture_close(f);
    f->links = &peer.links;
    fixture_open(f);
    set_leader(f, id, LEADER);
    fixture_apply_all(f);
    assert_true(sim_run_until(f->sim, has_pending_fetch, &peer, 10000, 0));
    struct replica *replica = fixture_replica(f, id, 0);
    struct bytes sent = {0};
    for (int i = 0; i < 2; i++) {
        struct buf *batch = fixture_batch(-1, -1, "a value");
        batch_set_base_offset(batch->data, i);
        batch_set_leader_epoch(batch->data, replica_leader_epoch(replica) + i);
        bytes_append(&sent, batch->data, batch->size);
        buf_unref(batch);
    }
    struct fetch_response_partition partition;
    wire_struct_defaults(&wire_struct_fetch_response_partition, &partition);
    partition.records.data = sent.data;
    partition.records.size = (int32_t)sent.size;
    respond_with(&peer, id, &partition);
    bytes_free(&sent);
    assert_int_equal(log_assigned_end(replica_log(replica)), 1);
    fixture_run(f, 1000);
    assert_int_equal(log_last_epoch(replica_log(replica)), replica_leader_epoch(replica));
    fixture_free(f);
}

/* Makes this broker follow both partitions of a new topic, and waits for a long poll. */
static struct uuid follow_two_partitions(struct fixture *f, struct peer *peer)
{
    peer->links = (struct rpc){.send = on_send, .cancel = on_cancel};
    fixture_close(f);
    f->links = &peer->links;
    fixture_open(f);
    fixture_apply_all(f);
    struct uuid id = fixture_topic(f, "orders", 2, (const int32_t[]){LEADER, 1}, 2);
    fixture_run(f, 1000);
    respond_with(peer, id, NULL);
    fixture_run(f, 1);
    assert_non_null(peer->fetch);
    return id;
}

static void respond_with_batch(struct peer *peer, struct uuid id, const char *value)
{
    struct buf *batch = fixture_batch(-1, -1, value);
    struct fetch_response_partition partition;
    batch_set_leader_epoch(batch->data, 0);
    wire_struct_defaults(&wire_struct_fetch_response_partition, &partition);
    partition.records.data = batch->data;
    partition.records.size = (int32_t)batch->size;
    respond_with(peer, id, &partition);
    buf_unref(batch);
}

static int32_t requested_partitions(const struct peer *peer)
{
    const struct fetch_request *request = peer->fetch->request;
    assert_int_equal(request->topics.count, 1);
    return request->topics.items[0].partitions.count;
}

static void test_slow_write_delays_no_other_partition(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(5);
    struct peer peer = {.w = f};
    struct uuid id = follow_two_partitions(f, &peer);
    sim_disk_stall(f->node, 5000000);
    respond_with_batch(&peer, id, "a value");
    fixture_run(f, 900);
    assert_null(peer.fetch);
    fixture_run(f, 200);
    assert_non_null(peer.fetch);
    assert_int_equal(requested_partitions(&peer), 1);
    fixture_run(f, 5000);
    assert_int_equal(requested_partitions(&peer), 2);
    fixture_free(f);
}

static void test_oversized_batch_moves_to_another_connection(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(6);
    struct peer peer = {.w = f};
    struct uuid id = follow_two_partitions(f, &peer);
    f->replicas->config.replication.fetch_response_max_bytes = 50;
    respond_with_batch(&peer, id, "a value");
    assert_true(fixture_replica(f, id, 0)->following->fetcher !=
                fixture_replica(f, id, 1)->following->fetcher);
    fixture_free(f);
}

static void count_stray(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    (void)data;
    *(int *)ctx += strstr(path, "-stray/") != NULL && strstr(path, ".log") != NULL && size > 0;
}

static int stray_segments(struct fixture *f)
{
    int count = 0;
    sim_disk_walk(f->node, log_dir_path(f->dir), count_stray, &count);
    return count;
}

/* Responds with one batch at `offset`, and returns the offset of the follower's next fetch. */
static int64_t send_compacted(struct peer *peer, struct uuid id, int64_t offset, int64_t removed)
{
    struct fetch_response_partition partition;
    struct buf *batch = fixture_batch(-1, -1, "a value");
    batch_set_base_offset(batch->data, offset);
    batch_set_leader_epoch(batch->data, 0);
    wire_struct_defaults(&wire_struct_fetch_response_partition, &partition);
    partition.records = (struct wire_records){.data = batch->data, .size = (int32_t)batch->size};
    partition.high_watermark = offset + 1;
    partition.clean_offset = partition.removed_offset = removed;
    fixture_run(peer->w, 2000);
    respond_with(peer, id, &partition);
    buf_unref(batch);
    fixture_run(peer->w, 2000);
    const struct fetch_request *request = peer->fetch->request;
    return request->topics.items->partitions.items->fetch_offset;
}

static void set_isr_to_pair(struct fixture *f, struct uuid id)
{
    struct record_list list = {0};
    put_isr(&list, id, 0, pair, 2);
    fixture_apply(f, &list);
}

/* A follower that has missed a compaction keeps its old files until the new copy is in sync. */
static void test_outdated_log_is_copied_again(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(5);
    struct peer peer = {.w = f};
    peer.links = (struct rpc){.send = on_send, .cancel = on_cancel};
    struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
    fixture_close(f);
    f->links = &peer.links;
    fixture_open(f);
    set_leader(f, id, LEADER);
    fixture_apply_all(f);
    assert_int_equal(send_compacted(&peer, id, 0, 0), 1);
    assert_int_equal(send_compacted(&peer, id, 1, 1), 2);
    set_isr_to_pair(f, id);
    assert_int_equal(send_compacted(&peer, id, 7, 10), 2);
    assert_int_equal(stray_segments(f), 0);
    set_leader(f, id, LEADER);
    assert_int_equal(send_compacted(&peer, id, 7, 10), 0);
    assert_int_equal(stray_segments(f), 1);
    /* The first responses only make the follower create its directory and save the offset. */
    while (send_compacted(&peer, id, 7, 10) == 0) {
    }
    set_leader(f, id, LEADER);
    assert_int_equal(send_compacted(&peer, id, 8, 10), 9);
    /* The leader has removed more than the copy was free of. Only the first directory is kept. */
    assert_int_equal(send_compacted(&peer, id, 20, 15), 0);
    assert_int_equal(stray_segments(f), 1);
    while (send_compacted(&peer, id, 20, 15) == 0) {
    }
    assert_int_equal(stray_segments(f), 1);
    set_isr_to_pair(f, id);
    fixture_run(f, 2000);
    assert_int_equal(stray_segments(f), 0);
    fixture_free(f);
}

/* Simulator seed 183 found an old log that stayed on the disk, uncounted, for as long as its
 * partition had one replica. */
static void test_outdated_log_of_the_only_replica_is_listed(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(5);
    struct peer peer = {.w = f};
    peer.links = (struct rpc){.send = on_send, .cancel = on_cancel};
    struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
    fixture_close(f);
    f->links = &peer.links;
    fixture_open(f);
    set_leader(f, id, LEADER);
    fixture_apply_all(f);
    assert_int_equal(send_compacted(&peer, id, 0, 0), 1);
    assert_int_equal(send_compacted(&peer, id, 7, 10), 0);
    for (int responses = 0; send_compacted(&peer, id, 7, 10) == 0; responses++) {
        assert_true(responses < 10);
    }
    set_leader(f, id, 1);
    fixture_run(f, 2000);
    assert_int_equal(set_aside_totals(f->dir)->count[SET_ASIDE_STRAY], 0);
    struct record_list list = {0};
    put_replicas(&list, id, 0, pair, 1, 0, 0);
    fixture_apply(f, &list);
    for (int start = 0; start < 2; start++) {
        fixture_run(f, 2000);
        assert_int_equal(stray_segments(f), 1);
        assert_int_equal(set_aside_totals(f->dir)->count[SET_ASIDE_STRAY], 1);
        assert_true(set_aside_totals(f->dir)->bytes_of[SET_ASIDE_STRAY] > 0);
        fixture_close(f);
        fixture_open(f);
        fixture_apply_all(f);
    }
    fixture_free(f);
}

static void test_outdated_log_goes_with_a_dropped_replica(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(5);
    struct peer peer = {.w = f};
    struct uuid id = follow_two_partitions(f, &peer);
    set_leader(f, id, LEADER);
    (void)send_compacted(&peer, id, 0, 0);
    sim_disk_hang(f->node, 1U << SIM_RENAME, "-0", 20000000);
    (void)send_compacted(&peer, id, 7, 10);
    assert_int_equal(fixture_replica(f, id, 0)->state, REPLICA_OPENING);
    struct record_list list = {0};
    put_remove(&list, id);
    fixture_apply(f, &list);
    fixture_run(f, 30000);
    assert_int_equal(stray_segments(f), 0);
    fixture_free(f);
}

/* After an epoch bump with the same leader, the partition leaves and rejoins the fetch session. The
 * next request must not list it as forgotten, or replication would stop. */
static void test_rejoined_partition_stays_in_session(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(4);
    struct peer peer = {.w = f, .session = 5};
    peer.links = (struct rpc){.send = on_send, .cancel = on_cancel};
    struct uuid id = fixture_topic(f, "orders", 1, pair, 2);
    fixture_close(f);
    f->links = &peer.links;
    fixture_open(f);
    set_leader(f, id, LEADER);
    fixture_apply_all(f);
    assert_true(sim_run_until(f->sim, has_pending_fetch, &peer, 10000, 0));
    respond_with(&peer, id, NULL);
    assert_true(sim_run_until(f->sim, has_pending_fetch, &peer, 10000, 0));
    set_leader(f, id, LEADER);
    respond_with(&peer, id, NULL);
    assert_true(sim_run_until(f->sim, has_pending_fetch, &peer, 10000, 0));
    const struct fetch_request *request = peer.fetch->request;
    assert_int_equal(request->session_id, 5);
    assert_int_equal(request->session_epoch, 2);
    assert_int_equal(request->topics.count, 1);
    assert_int_equal(request->forgotten_topics_data.count, 0);
    fixture_free(f);
}

struct two_dirs {
    struct fixture *w;
    struct log_dir *dirs[2];
    int opened;
    bool formatted;
};

static void on_dir(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found)
{
    struct two_dirs *two = ctx;
    assert_int_equal(found->error != ERR_NONE, dir == two->dirs[1]);
    two->opened++;
}

static void on_formatted(void *ctx, enum err error, const struct err_text *text)
{
    (void)text;
    assert_int_equal(error, ERR_NONE);
    ((struct two_dirs *)ctx)->formatted = true;
}

static bool are_opened(void *ctx)
{
    return ((struct two_dirs *)ctx)->opened == 2;
}

static void settings(void *ctx, const char *topic, const struct uuid *hosted_id UNUSED,
                     struct replica_settings *out)
{
    assert_non_null(ctx);
    assert_non_null(topic);
    out->log = log_config_default();
}

static void on_misplaced(void *ctx, const struct replica_dir_assignment *place)
{
    assert_false(uuid_is_zero(&place->topic_id));
    (*(int *)ctx)++;
}

static int misplaced(struct fixture *f)
{
    int reported = 0;
    size_t count = replicas_misplaced(f->replicas, 10, on_misplaced, &reported);
    assert_int_equal(count, reported);
    return reported;
}

/* A replica that may be in an offline log directory is recreated in a healthy one after it leaves
 * the ISR. The broker must report the new directory to the controller only once the new log is
 * open. */
static void test_new_dir_is_reported_after_open(void **state)
{
    (void)state;
    struct fixture *f = fixture_new(2);
    struct two_dirs two = {.w = f};
    struct log_dir_meta meta = {.cluster_id = "a-cluster", .node_id = LOCAL_BROKER};
    meta.directory_id = uuid_from_number(43);
    fixture_close(f);
    sim_disk_fail(f->node, SIM_ANY_OP, "/data/b", 1, ERR_IO, true);
    two.dirs[0] = log_dir_open(f->env, "/data/a", on_dir, &two);
    two.dirs[1] = log_dir_open(f->env, "/data/b", on_dir, &two);
    assert_true(sim_run_until(f->sim, are_opened, &two, 10000, 0));
    log_dir_format(two.dirs[0], &meta, on_formatted, &two);
    fixture_wait(f, &two.formatted);
    struct replicas_config config = {
        .broker_id = LOCAL_BROKER, .topic_settings = settings, .ctx = &two};
    f->replicas = replicas_new(f->env, two.dirs, 2, &config);
    struct record_list list = {0};
    struct uuid id = uuid_from_number(1000);
    int32_t leader = LEADER;
    put_topic(&list, "orders", id);
    put_partition(&list, id, 0, LEADER, pair, 2);
    put_isr(&list, id, 0, pair, 2);
    fixture_apply(f, &list);
    fixture_run(f, 100);
    assert_int_equal(misplaced(f), 1);
    put_isr(&list, id, 0, &leader, 1);
    fixture_apply(f, &list);
    assert_int_equal(misplaced(f), 0);
    fixture_run(f, 1000);
    /* The replica has been recreated in /data/a, which must be reported to the controller. */
    assert_int_equal(misplaced(f), 1);
    assert_int_equal(replica_check(fixture_replica(f, id, 0), -1, false), 0);
    replicas_free(f->replicas);
    f->replicas = NULL;
    log_dir_free(two.dirs[1]);
    f->dir = two.dirs[0];
    fixture_free(f);
}

static const struct fetch_request *next_request(struct peer *peer)
{
    respond_with(peer, uuid_zero(), NULL);
    fixture_run(peer->w, 1);
    assert_non_null(peer->fetch);
    return peer->fetch->request;
}

static void reject(struct rpc_call **place, int16_t error)
{
    struct fetch_response response;
    wire_defaults(&wire_fetch_response, &response);
    response.error_code = error;
    reply(place, &response);
}

/* Adds a topic while the leader delays a fetch of two partitions. Returns the ID of their topic. */
static struct uuid supersede_fetch(struct peer *peer, int32_t new_partitions)
{
    *peer = (struct peer){.w = fixture_new(7), .session = 5};
    struct uuid id = follow_two_partitions(peer->w, peer);
    peer->w->replicas->config.replication.fetch_slice_items = 1;
    fixture_topic(peer->w, "new", new_partitions, (const int32_t[]){LEADER, 1}, 2);
    fixture_run(peer->w, 100);
    assert_non_null(peer->superseded);
    const struct fetch_request *request = peer->fetch->request;
    assert_int_equal(request->session_id, 5);
    assert_int_equal(request->session_epoch, 2);
    return id;
}

static void test_partitions_join_in_slices(void **state)
{
    (void)state;
    struct peer peer;
    supersede_fetch(&peer, 40);
    for (int32_t sent = 0; sent < 40; sent += requested_partitions(&peer)) {
        assert_in_range(next_request(&peer)->max_wait_ms, 0, sent < 36 ? 25 : 500);
        assert_in_range(requested_partitions(&peer), 1, 4);
    }
    assert_int_equal(next_request(&peer)->topics.count, 0);
    fixture_free(peer.w);
}

/* Growing a new session in slices would fail at the same size again. */
static void test_session_without_room_ends_slices(void **state)
{
    (void)state;
    struct peer peer;
    supersede_fetch(&peer, 40);
    reject(&peer.fetch, KAFKA_FETCH_SESSION_ID_NOT_FOUND);
    fixture_run(peer.w, 1);
    const struct fetch_request *request = peer.fetch->request;
    int32_t count = 0;
    for (int32_t i = 0; i < request->topics.count; i++) {
        count += request->topics.items[i].partitions.count;
    }
    assert_int_equal(count, 42);
    fixture_free(peer.w);
}

static void test_partition_of_superseded_response_rejoins(void **state)
{
    (void)state;
    struct peer peer;
    struct uuid id = supersede_fetch(&peer, 1);
    respond_with_batch(&peer, id, "a value");
    assert_int_equal(log_assigned_end(replica_log(fixture_replica(peer.w, id, 0))), 0);
    assert_int_equal(next_request(&peer)->forgotten_topics_data.count, 1);
    assert_int_equal(next_request(&peer)->session_epoch, 4);
    assert_int_equal(requested_partitions(&peer), 1);
    fixture_free(peer.w);
}

/* Apache Kafka fails the superseded request. */
static void test_rejected_superseded_fetch_keeps_session(void **state)
{
    (void)state;
    struct peer peer;
    supersede_fetch(&peer, 1);
    reject(&peer.superseded, KAFKA_INVALID_FETCH_SESSION_EPOCH);
    const struct fetch_request *request = next_request(&peer);
    assert_int_equal(request->session_epoch, 3);
    assert_int_equal(request->topics.count, 2);
    fixture_free(peer.w);
}

static void test_lost_superseded_response_replaces_session(void **state)
{
    (void)state;
    struct peer peer;
    supersede_fetch(&peer, 1);
    rpc_fail(peer.superseded, ERR_CLOSED, "the connection was closed");
    peer.superseded = NULL;
    fixture_run(peer.w, 1);
    const struct fetch_request *request = peer.fetch->request;
    assert_int_equal(request->session_id, 5);
    assert_int_equal(request->session_epoch, 0);
    fixture_free(peer.w);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_become_leader_during_truncation),
        cmocka_unit_test(test_later_epoch_batches_are_ignored),
        cmocka_unit_test(test_slow_write_delays_no_other_partition),
        cmocka_unit_test(test_oversized_batch_moves_to_another_connection),
        cmocka_unit_test(test_outdated_log_is_copied_again),
        cmocka_unit_test(test_outdated_log_of_the_only_replica_is_listed),
        cmocka_unit_test(test_outdated_log_goes_with_a_dropped_replica),
        cmocka_unit_test(test_rejoined_partition_stays_in_session),
        cmocka_unit_test(test_new_dir_is_reported_after_open),
        cmocka_unit_test(test_partitions_join_in_slices),
        cmocka_unit_test(test_session_without_room_ends_slices),
        cmocka_unit_test(test_partition_of_superseded_response_rejoins),
        cmocka_unit_test(test_rejected_superseded_fetch_keeps_session),
        cmocka_unit_test(test_lost_superseded_response_replaces_session),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
