/* Leader recovery, and the follower's refusal to truncate committed records. The test acts as the
 * controller and as brokers 2 and 3. */
#include "broker/log/cleaner/removal.h"
#include "broker/log/log_internal.h"
#include "broker/log/repair/damage_list.h"
#include "broker/replica/partition/log_position.h"
#include "broker/replica/replica_internal.h"
#include "broker/replica/statistics.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_for_leader_epoch.h"
#include "common/wire/messages/partition_change_record.h"
#include "tests/support/test_main.h"
#include "tests/unit/replica/fixture.h"

enum { TIMEOUT_MS = 10000, LOCAL_END = 4, BROKERS = 3 };
static const int32_t all[] = {1, 2, 3};

struct scene {
    struct fixture *f;
    struct uuid id;
    struct replica *replica;
    struct rpc links;
    struct rpc_call *fetch[BROKERS + 1];
    struct rpc_call *query[BROKERS + 1];
};

static struct rpc_call **slot_for(struct scene *s, const struct rpc_call *call)
{
    assert_in_range(call->broker_id, 2, BROKERS);
    return call->api_key == WIRE_FETCH ? &s->fetch[call->broker_id] : &s->query[call->broker_id];
}

static void on_send(struct rpc *rpc, struct rpc_call *call)
{
    struct scene *test = CONTAINER_OF(rpc, struct scene, links);
    assert_null(*slot_for(test, call));
    *slot_for(test, call) = call;
}

static void on_cancel(struct rpc_call *call)
{
    struct scene *test = CONTAINER_OF(call->rpc, struct scene, links);
    *slot_for(test, call) = NULL;
}

static void reply(struct scene *s, struct rpc_call **slot, const void *response)
{
    struct rpc_call *call = *slot;
    assert_non_null(call);
    *slot = NULL;
    rpc_complete(call, &(struct client_result){.error_message = "", .response = response});
    fixture_run(s->f, 600);
}

static void answer(struct scene *s, int32_t broker, int16_t error, struct log_position position)
{
    struct offset_for_leader_epoch_response_partition part = {
        .error_code = error,
        .leader_epoch = position.shared_epoch,
        .end_offset = position.shared_end_offset,
        .last_record_epoch = position.last_epoch,
        .log_end_offset = position.end_offset,
        .high_watermark = position.high_watermark};
    struct offset_for_leader_epoch_response_topic topic = {
        .topic = wire_str("orders"), .partitions = {.items = &part, .count = 1}};
    reply(s, &s->query[broker],
          &(struct offset_for_leader_epoch_response){.topics = {.items = &topic, .count = 1}});
}

static void respond_to_fetch(struct scene *s, int32_t broker, struct fetch_response_partition *part)
{
    struct fetch_response_response topic = {.topic_id = s->id,
                                            .partitions = {.items = part, .count = 1}};
    reply(s, &s->fetch[broker],
          &(struct fetch_response){.responses = {.items = &topic, .count = 1}});
}

/* Answers a fetch with the records from the local end offset up to `end`, all in epoch 0. */
static void send_records(struct scene *s, int32_t broker, int64_t end, int64_t high_watermark)
{
    struct bytes records = {0};
    for (int64_t offset = log_end(replica_log(s->replica)); offset < end; offset++) {
        struct buf *batch = fixture_batch(-1, -1, "a value");
        batch_set_base_offset(batch->data, offset);
        batch_set_leader_epoch(batch->data, 0);
        bytes_append(&records, batch->data, batch->size);
        buf_unref(batch);
    }
    struct fetch_response_partition part;
    wire_struct_defaults(&wire_struct_fetch_response_partition, &part);
    part.high_watermark = high_watermark;
    part.records.data = records.data;
    part.records.size = (int32_t)records.size;
    respond_to_fetch(s, broker, &part);
    bytes_free(&records);
}

static void send_divergence(struct scene *s, int32_t broker, int64_t end)
{
    struct fetch_response_partition part;
    wire_struct_defaults(&wire_struct_fetch_response_partition, &part);
    part.diverging_epoch.epoch = 0;
    part.diverging_epoch.end_offset = end;
    respond_to_fetch(s, broker, &part);
}

/* Writes one PartitionChangeRecord. `leader` is the only ISR member, unless it is -1. `elr` and
 * `last_known` are one broker, or 0 for none. */
static void change(struct scene *s, int32_t leader, int32_t elr, int32_t last_known,
                   enum image_recovery recovery)
{
    struct partition_change_record record;
    struct record_list list = {0};
    wire_defaults(&wire_partition_change_record, &record);
    record.topic_id = s->id;
    record.partition_id = 0;
    record.leader = leader;
    record.leader_recovery_state = (int8_t)recovery;
    record.isr.items = &leader;
    record.isr.count = leader > 0;
    record.eligible_leader_replicas.items = &elr;
    record.eligible_leader_replicas.count = elr > 0;
    record.last_known_elr.items = &last_known;
    record.last_known_elr.count = last_known > 0;
    record_list_add(&list, RECORD_PARTITION_CHANGE, 2, &record);
    fixture_apply(s->f, &list);
    fixture_run(s->f, 100);
}

/* The local broker copies LOCAL_END records from broker 2 and restarts. The partition then has no
 * leader, and broker `eligible` is in the ELR. */
static void begin(struct scene *s, int64_t high_watermark, int32_t eligible)
{
    static const int32_t replicas[] = {2, 1, 3};
    struct record_list list = {0};
    *s = (struct scene){.f = fixture_new(1), .links = {.send = on_send, .cancel = on_cancel}};
    struct fixture *f = s->f;
    fixture_topic(f, "formatted", 1, &all[1], 1);
    fixture_close(f);
    f->links = &s->links;
    f->min_isr = 2;
    f->leader_recovery_timeout_ms = TIMEOUT_MS;
    fixture_open(f);
    for (int32_t id = 1; id <= BROKERS; id++) {
        put_broker(&list, id, id);
        put_fencing(&list, id, id, -1);
    }
    fixture_apply(f, &list);
    s->id = fixture_topic(f, "orders", 1, replicas, BROKERS);
    s->replica = fixture_replica(f, s->id, 0);
    send_records(s, 2, LOCAL_END, high_watermark);
    change(s, -1, eligible, 0, IMAGE_RECOVERED);
    fixture_close(f);
    fixture_open(f);
    fixture_apply_all(f);
    fixture_run(f, 1000);
    s->replica = fixture_replica(f, s->id, 0);
    assert_int_equal(replica_high_watermark(s->replica), high_watermark);
}

static void begin_elected(struct scene *s, int64_t high_watermark, int32_t elr)
{
    begin(s, high_watermark, LOCAL_BROKER);
    change(s, LOCAL_BROKER, elr, 0, IMAGE_RECOVERED);
}

static bool leads(const struct scene *s)
{
    return replica_check(s->replica, -1, true) == KAFKA_NONE;
}

static const struct log_position same = {0, LOCAL_END, 0, 0, LOCAL_END};
static const struct log_position longer = {0, 9, 8, 0, 9};

static void test_copies_from_the_longest_log(void **state)
{
    (void)state;
    struct scene s;
    begin_elected(&s, 0, 0);
    answer(&s, 2, KAFKA_NONE, (struct log_position){0, 6, 6, 0, 6});
    assert_false(leads(&s));
    answer(&s, 3, KAFKA_NONE, longer);
    assert_null(s.fetch[2]);
    send_records(&s, 3, 7, 8);
    assert_false(leads(&s));
    send_records(&s, 3, 9, 8);
    assert_true(leads(&s));
    assert_int_equal(log_end(replica_log(s.replica)), 9);
    assert_int_equal(s.f->elected, 1);
    fixture_free(s.f);
}

/* Kafka 4.3.1's ReplicaManager.lastOffsetForLeaderEpoch answers only as the leader. */
static void test_does_not_wait_for_kafka_or_an_offline_log(void **state)
{
    (void)state;
    struct scene s;
    begin_elected(&s, 0, 0);
    answer(&s, 2, KAFKA_NOT_LEADER_OR_FOLLOWER, same);
    answer(&s, 3, KAFKA_KAFKA_STORAGE_ERROR, same);
    assert_true(leads(&s));
    fixture_free(s.f);
}

static void test_waits_longer_for_a_log_that_is_opening(void **state)
{
    (void)state;
    struct scene s;
    begin_elected(&s, 0, 0);
    answer(&s, 2, KAFKA_REPLICA_NOT_AVAILABLE, same);
    fixture_run(s.f, 2 * TIMEOUT_MS);
    assert_false(leads(&s));
    answer(&s, 2, KAFKA_NONE, same);
    assert_true(leads(&s));
    fixture_free(s.f);
}

static void test_copies_from_a_late_replica(void **state)
{
    (void)state;
    struct scene s;
    begin_elected(&s, 0, 0);
    answer(&s, 2, KAFKA_NONE, same);
    fixture_run(s.f, TIMEOUT_MS - 1000);
    assert_false(leads(&s));
    fixture_run(s.f, 1000);
    assert_true(leads(&s));
    struct replica_fetch fetch = {.replica_id = 3,
                                  .broker_epoch = 3,
                                  .current_leader_epoch = replica_leader_epoch(s.replica),
                                  .fetch_offset = longer.end_offset};
    assert_false(replica_follower_fetch(s.replica, &fetch));
    assert_int_equal(fetch.error, KAFKA_NOT_LEADER_OR_FOLLOWER);
    answer(&s, 3, KAFKA_NONE, longer);
    assert_false(leads(&s));
    const struct fetch_request *request = s.fetch[3]->request;
    assert_int_equal(request->topics.items[0].partitions.items[0].last_fetched_epoch, 0);
    send_records(&s, 3, 9, 8);
    assert_true(leads(&s));
    assert_int_equal(log_end(replica_log(s.replica)), 9);
    fixture_free(s.f);
}

static void test_asks_a_source_again_that_fell_silent(void **state)
{
    (void)state;
    struct scene s;
    const struct log_position uncommitted = {0, 9, 0, 0, 9};
    begin_elected(&s, 0, 0);
    answer(&s, 2, KAFKA_NONE, uncommitted);
    fixture_run(s.f, 2 * TIMEOUT_MS);
    assert_true(leads(&s));
    answer(&s, 2, KAFKA_NONE, uncommitted);
    send_records(&s, 2, LOCAL_END, 0); /* This answers the fetch of the first attempt. */
    send_records(&s, 2, 9, 0);
    assert_int_equal(log_end(replica_log(s.replica)), 9);
    fixture_free(s.f);
}

static void test_never_leads_without_records_known_to_be_committed(void **state)
{
    (void)state;
    struct scene s;
    begin_elected(&s, 0, 0);
    answer(&s, 2, KAFKA_NONE, same);
    answer(&s, 3, KAFKA_NONE, longer);
    send_records(&s, 3, 6, 8);
    fixture_run(s.f, 100 * TIMEOUT_MS);
    assert_false(leads(&s));
    s.f->unclean_election = true;
    replicas_reconfigure(s.f->replicas);
    fixture_run(s.f, 100);
    assert_true(leads(&s));
    fixture_free(s.f);
}

/* Broker 3 has a newer epoch from offset 2 on. */
static void test_replaces_its_tail_only_with_evidence(void **state)
{
    (void)state;
    static const struct {
        int64_t local_high_watermark;
        int64_t peer_high_watermark;
        int32_t elr;
        bool copies;
    } cases[] = {{2, 2, 0, false}, {2, 3, 0, true}, {2, 2, 3, true}, {3, 3, 3, false}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct scene s;
        begin_elected(&s, cases[i].local_high_watermark, cases[i].elr);
        answer(&s, 2, KAFKA_NONE, same);
        answer(&s, 3, KAFKA_NONE, (struct log_position){1, 3, cases[i].peer_high_watermark, 0, 2});
        assert_int_equal(s.fetch[3] != NULL, cases[i].copies);
        assert_int_equal(leads(&s), !cases[i].copies);
        fixture_free(s.f);
    }
}

static void test_only_a_requested_unclean_election_skips_recovery(void **state)
{
    (void)state;
    for (int32_t last_known = 1; last_known <= 2; last_known++) {
        struct scene s;
        begin(&s, 0, 0);
        change(&s, -1, 0, last_known, IMAGE_RECOVERED);
        change(&s, LOCAL_BROKER, 0, 0, IMAGE_RECOVERING);
        assert_int_equal(leads(&s), last_known != LOCAL_BROKER);
        fixture_free(s.f);
    }
}

static void test_follower_keeps_committed_records(void **state)
{
    (void)state;
    struct scene s;
    begin(&s, 3, 2);
    change(&s, 2, 0, 0, IMAGE_RECOVERED);
    send_divergence(&s, 2, 3);
    assert_int_equal(log_end(replica_log(s.replica)), 3);
    assert_int_equal(replica_statistics(s.replica).conflict_offset, -1);
    send_divergence(&s, 2, 1);
    assert_int_equal(log_end(replica_log(s.replica)), 3);
    assert_int_equal(replica_statistics(s.replica).conflict_offset, 1);
    s.f->unclean_election = true;
    replicas_reconfigure(s.f->replicas);
    fixture_run(s.f, 1000);
    send_divergence(&s, 2, 1);
    assert_int_equal(log_end(replica_log(s.replica)), 1);
    assert_int_equal(replica_statistics(s.replica).conflict_offset, -1);
    fixture_free(s.f);
}

static void test_statistics_report_the_end_of_a_conflict_with_the_source(void **state)
{
    (void)state;
    struct scene s;
    begin_elected(&s, 3, 0);
    answer(&s, 2, KAFKA_NONE, same);
    answer(&s, 3, KAFKA_NONE, (struct log_position){0, 9, 9, 0, 9});
    send_divergence(&s, 3, 1); /* The source has lost its disk since it answered. */
    assert_int_equal(replica_statistics(s.replica).conflict_offset, 1);
    struct change_table *changes = replicas_changes(s.f->replicas);
    struct change_cursor cursor = {0};
    bool is_reported = false;
    for (int i = 0; replica_statistics(s.replica).conflict_offset >= 0; i++) {
        assert_true(i < 1000);
        fixture_run(s.f, 20);
        assert_true(change_table_begin(changes, &cursor));
        is_reported = false;
        while (change_table_next(changes, &cursor) != NULL) {
            is_reported = true;
        }
    }
    assert_true(is_reported);
    fixture_free(s.f);
}

/* The follower may hear of the election only after the recovery state has been reset. */
static void test_follower_truncates_after_an_unclean_election(void **state)
{
    (void)state;
    struct scene s;
    begin(&s, 3, LOCAL_BROKER);
    change(&s, 2, 0, 0, IMAGE_RECOVERING);
    change(&s, 2, 0, 0, IMAGE_RECOVERED);
    reply(&s, &s.fetch[2], &(struct fetch_response){0}); /* The fetch of the earlier epoch. */
    send_divergence(&s, 2, 1);
    assert_int_equal(log_end(replica_log(s.replica)), 1);
    fixture_free(s.f);
}

static void count_discarded(void *count, const char *path, const uint8_t *data, size_t size)
{
    (void)data;
    *(int *)count += size > 0 && strstr(path, ".discarded") != NULL;
}

/* The follower's high watermark is outdated, so it cannot tell that the leader was restored. */
static void test_restarted_follower_sets_its_records_aside(void **state)
{
    (void)state;
    struct scene s;
    int files = 0;
    begin(&s, 0, 2);
    change(&s, 2, 0, 0, IMAGE_RECOVERED);
    send_divergence(&s, 2, 1);
    sim_disk_walk(s.f->node, "/data", count_discarded, &files);
    assert_int_equal(files, 1);
    fixture_free(s.f);
}

/* Broker 2 is first stopped, and then running but silent. */
static void test_last_known_leader_waits_for_every_replica(void **state UNUSED)
{
    for (int accepts_loss = 0; accepts_loss < 2; accepts_loss++) {
        struct scene s;
        struct record_list list = {0};
        begin(&s, 0, 0);
        change(&s, -1, 0, 1, IMAGE_RECOVERED);
        change(&s, 1, 0, 0, IMAGE_RECOVERING);
        answer(&s, 3, KAFKA_NONE, same);
        for (int8_t fenced = 1; fenced >= -1; fenced -= 2) {
            put_fencing(&list, 2, 2, fenced);
            fixture_apply(s.f, &list);
            fixture_run(s.f, 3 * TIMEOUT_MS);
            assert_false(leads(&s));
        }
        if (accepts_loss) {
            s.f->unclean_election = true;
            replicas_reconfigure(s.f->replicas);
            fixture_run(s.f, 100);
        } else {
            answer(&s, 2, KAFKA_NONE, longer);
            send_records(&s, 2, 9, 8);
        }
        assert_true(leads(&s));
        assert_int_equal(log_end(replica_log(s.replica)), accepts_loss ? LOCAL_END : 9);
        fixture_free(s.f);
    }
}

/* A replica that was passed over would count as having no copy. */
static void test_repair_asks_each_replica_although_their_order_changes(void **state)
{
    (void)state;
    struct scene s;
    struct record_list list = {0};
    begin(&s, LOCAL_END, 2);
    char *path = segment_path(replica_log(s.replica)->path, 0, ".log");
    assert_true(sim_disk_flip_bit(s.f->node, path, BATCH_HEADER_BYTES, 3, true));
    mem_free(path);
    log_check_segment(replica_log(s.replica), 0);
    fixture_run(s.f, 100);
    put_fencing(&list, 2, 2, 1);
    fixture_apply(s.f, &list);
    respond_to_fetch(&s, 2,
                     &(struct fetch_response_partition){.error_code = KAFKA_OFFSET_OUT_OF_RANGE});
    assert_non_null(s.fetch[3]);
    fixture_free(s.f);
}

/* Epoch 1 never committed a record, and broker 2 has not truncated its batch yet (KIP-279). */
static void test_repair_rejects_diverged_follower(void **state)
{
    (void)state;
    struct scene s;
    begin(&s, LOCAL_END, 2);
    struct log *log = replica_log(s.replica);
    log_begin_epoch(log, 2);
    char *path = segment_path(log->path, 0, ".log");
    assert_true(sim_disk_flip_bit(s.f->node, path, log_bytes(log) - 2, 3, true));
    mem_free(path);
    log_check_segment(log, 0);
    fixture_run(s.f, 100);
    damage_list_find(log, LOCAL_END - 1)->unindexed = true; /* as if recovery had found it */
    for (int32_t broker = 2; broker <= 3; broker++) {
        struct buf *batch = fixture_batch(-1, -1, "a value");
        batch_set_base_offset(batch->data, LOCAL_END - 1);
        batch_set_leader_epoch(batch->data, broker == 2);
        respond_to_fetch(&s, broker,
                         &(struct fetch_response_partition){
                             .records = {.data = batch->data, .size = (int32_t)batch->size}});
        buf_unref(batch);
        assert_int_equal(log_damage_count(log), broker == 2);
    }
    fixture_free(s.f);
}

static void send_shorter_end(struct scene *s, int32_t broker, int64_t end)
{
    struct list_offsets_response_partition part = {.offset = end};
    struct list_offsets_response_topic topic = {.partitions = {&part, 1}};
    respond_to_fetch(s, broker,
                     &(struct fetch_response_partition){.error_code = KAFKA_OFFSET_OUT_OF_RANGE});
    reply(s, &s->query[broker], &(struct list_offsets_response){.topics = {&topic, 1}});
}

/* After a crash, no high watermark shows that the records are committed. */
static void test_keeps_its_records_if_the_source_loses_them(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        struct scene s;
        int64_t end = LOCAL_END + (i & 2);
        begin_elected(&s, 0, 0);
        answer(&s, 2, KAFKA_NONE, same);
        answer(&s, 3, KAFKA_NONE, (struct log_position){0, 9, 0, 0, 9});
        send_records(&s, 3, end, 0);
        (i & 1 ? send_shorter_end : send_divergence)(&s, 3, end - 1);
        answer(&s, 3, KAFKA_NONE, (struct log_position){0, end - 1, 0, 0, end - 1});
        assert_true(leads(&s));
        assert_int_equal(log_end(replica_log(s.replica)), end);
        fixture_free(s.f);
    }
}

/* The source has lost its disk since the comparison, or else the damage hides a leader epoch. */
static void test_truncates_damage_only_after_a_second_comparison(void **state)
{
    (void)state;
    for (int is_ahead = 0; is_ahead < 2; is_ahead++) {
        struct scene s;
        struct log_position ahead = {0, 9, 0, 0, 9};
        begin_elected(&s, 0, 0);
        answer(&s, 2, KAFKA_NONE, same);
        answer(&s, 3, KAFKA_NONE, ahead);
        struct log *log = replica_log(s.replica);
        AUTO_FREE char *path = segment_path(log->path, 0, ".log");
        assert_true(sim_disk_flip_bit(s.f->node, path, log_bytes(log) - 2, 3, true));
        struct rpc *rpc = s.replica->manager->config.rpc;
        s.replica->manager->config.rpc = NULL; /* The repair finds no other replica. */
        log_check_segment(log, 0);
        fixture_run(s.f, 100);
        s.replica->manager->config.rpc = rpc;
        assert_int_equal(log_damage_at(log, 0)->state, LOG_DAMAGE_NO_COPY);
        send_divergence(&s, 3, LOCAL_END - 1);
        assert_int_equal(log_assigned_end(log), LOCAL_END);
        answer(&s, 3, KAFKA_NONE, is_ahead ? ahead : (struct log_position){-1, 0, 0, -1, 0});
        if (is_ahead) {
            send_divergence(&s, 3, LOCAL_END - 1);
        }
        assert_int_equal(log_assigned_end(log), LOCAL_END - is_ahead);
        fixture_free(s.f);
    }
}

/* Otherwise a follower that has missed the compaction would keep the records that it deleted. */
static void test_repair_adopts_the_removed_offset_of_its_source(void **state)
{
    (void)state;
    struct scene s;
    begin(&s, LOCAL_END, 2);
    struct log *log = replica_log(s.replica);
    log->removal.copied_clean_offset = LOCAL_END;
    char *path = segment_path(log->path, 0, ".log");
    assert_true(sim_disk_flip_bit(s.f->node, path, BATCH_HEADER_BYTES, 3, true));
    mem_free(path);
    log_check_segment(log, 0);
    fixture_run(s.f, 100);
    struct buf *batch = fixture_batch(-1, -1, "less");
    batch_set_leader_epoch(batch->data, 0);
    struct fetch_response_partition part = {
        .clean_offset = LOCAL_END,
        .removed_offset = 3,
        .records = {.data = batch->data, .size = (int32_t)batch->size}};
    for (int32_t broker = 2; broker <= 3; broker++) {
        assert_int_equal(log_damage_count(log), 1); /* The offset is saved first. */
        respond_to_fetch(&s, broker, &part);
    }
    assert_int_equal(log_damage_count(log), 0);
    assert_int_equal(log_removed_offset(log), 3);
    buf_unref(batch);
    fixture_free(s.f);
}

static void send_batch(struct scene *s, int64_t offset, int32_t epoch)
{
    struct buf *batch = fixture_batch(-1, -1, "a value");
    struct fetch_response_partition part;
    wire_struct_defaults(&wire_struct_fetch_response_partition, &part);
    batch_set_base_offset(batch->data, offset);
    batch_set_leader_epoch(batch->data, epoch);
    part.records.data = batch->data;
    part.records.size = (int32_t)batch->size;
    respond_to_fetch(s, 2, &part);
    buf_unref(batch);
}

/* Broker 2 has compacted away all of epoch 1, from offset 6, and the start of epoch 2 at offset 12.
 * Broker 3 has records of epoch 0 up to offset 9. */
static void test_copy_of_a_compacted_log_finds_a_conflict(void **state UNUSED)
{
    struct scene s;
    begin(&s, LOCAL_END, 2);
    change(&s, 2, 0, 0, IMAGE_RECOVERED);
    send_batch(&s, 20, 2);
    answer(&s, 2, KAFKA_NOT_LEADER_OR_FOLLOWER, same);
    send_batch(&s, 20, 2);
    answer(&s, 2, KAFKA_NONE, (struct log_position){.shared_epoch = 1, .shared_end_offset = 12});
    answer(&s, 2, KAFKA_NONE, (struct log_position){.shared_epoch = 0, .shared_end_offset = 6});
    send_batch(&s, 20, 2);
    assert_int_equal(log_epoch_at(replica_log(s.replica), 12), 2);
    change(&s, LOCAL_BROKER, 0, 0, IMAGE_RECOVERING);
    struct replica_fetch fetch = {.replica_id = 3,
                                  .broker_epoch = 3,
                                  .current_leader_epoch = replica_leader_epoch(s.replica),
                                  .fetch_offset = 9};
    assert_false(replica_follower_fetch(s.replica, &fetch));
    assert_int_equal(fetch.diverging_end_offset, 6);
    fixture_free(s.f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_copy_of_a_compacted_log_finds_a_conflict),
        cmocka_unit_test(test_repair_asks_each_replica_although_their_order_changes),
        cmocka_unit_test(test_last_known_leader_waits_for_every_replica),
        cmocka_unit_test(test_copies_from_the_longest_log),
        cmocka_unit_test(test_does_not_wait_for_kafka_or_an_offline_log),
        cmocka_unit_test(test_waits_longer_for_a_log_that_is_opening),
        cmocka_unit_test(test_copies_from_a_late_replica),
        cmocka_unit_test(test_asks_a_source_again_that_fell_silent),
        cmocka_unit_test(test_never_leads_without_records_known_to_be_committed),
        cmocka_unit_test(test_replaces_its_tail_only_with_evidence),
        cmocka_unit_test(test_only_a_requested_unclean_election_skips_recovery),
        cmocka_unit_test(test_follower_keeps_committed_records),
        cmocka_unit_test(test_statistics_report_the_end_of_a_conflict_with_the_source),
        cmocka_unit_test(test_follower_truncates_after_an_unclean_election),
        cmocka_unit_test(test_restarted_follower_sets_its_records_aside),
        cmocka_unit_test(test_repair_rejects_diverged_follower),
        cmocka_unit_test(test_keeps_its_records_if_the_source_loses_them),
        cmocka_unit_test(test_truncates_damage_only_after_a_second_comparison),
        cmocka_unit_test(test_repair_adopts_the_removed_offset_of_its_source),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
