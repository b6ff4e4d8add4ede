/* Replicas of tiered topics: followers that skip remote records, and replicas that recover their
 * files from remote storage. Source: KIP-405, KIP-1023, and observations of Kafka 4.4.0. */
#include "broker/history/node_history.h"
#include "broker/log/repair/damage.h"
#include "broker/log/trim/tiering.h"
#include "broker/replica/follower/follower.h"
#include "broker/replica/replica_internal.h"
#include "broker/tier/tier_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/delete_records.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

#define TOPIC "tiered"

enum { RECORDS = 4 * TIERED_SEGMENT_RECORDS + 2, TIERED = RECORDS - 2 };

struct cluster {
    struct three_brokers *t;
    int32_t leader;
    int32_t follower;
};

static struct log *log_of(const struct cluster *c, int32_t id)
{
    return replica_log(brokers_replica(c->t, id, TOPIC));
}

static const char *path_of(const struct cluster *c, int32_t id, int64_t offset, const char *suffix)
{
    static char path[100];
    int length =
        snprintf(path, sizeof path, "/data/%s/" TOPIC "-0/",
                 sim_disk_exists(brokers_get(c->t, id)->node, "/data/a/" TOPIC "-0") ? "a" : "b");
    snprintf(path + length, sizeof path - (size_t)length, "%.*lld%s", offset < 0 ? 0 : 20,
             (long long)(offset < 0 ? 0 : offset), suffix);
    return path;
}

static struct cluster start(uint64_t seed, bool skips_tiered)
{
    const char *const overrides[] = {"follower.fetch.last.tiered.offset.enable=false", NULL};
    struct cluster c = {
        .t = tiered_brokers_new(seed, THREE_BROKERS, skips_tiered ? NULL : overrides)};
    (void)tiered_create_topic(c.t, TOPIC);
    c.leader = brokers_leader(c.t, TOPIC);
    c.follower = c.leader % THREE_BROKERS + 1;
    return c;
}

static void await_copies(struct cluster *c, int segments)
{
    tiered_await_objects(c->t, (size_t)segments * OBJECTS_PER_SEGMENT);
    brokers_run(c->t, 2000);
}

/* The follower misses all records but `replicated`. The leader keeps its last two or so closed
 * segments, so that its local log start offset is below its last tiered offset. */
static void leave_follower_behind(struct cluster *c, int replicated)
{
    brokers_set_topic_config(c->t, TOPIC, "local.retention.bytes", "2000");
    brokers_produce(c->t, TOPIC, replicated);
    brokers_stop(c->t, c->follower);
    brokers_produce(c->t, TOPIC, RECORDS - replicated);
    await_copies(c, 4);
    assert_in_range(log_local_start(log_of(c, c->leader)), TIERED_SEGMENT_RECORDS, TIERED - 1);
}

static void expect_follower_at(struct cluster *c, int64_t local_start)
{
    brokers_await_isr(c->t, c->leader, TOPIC, THREE_BROKERS);
    const struct log *leader = log_of(c, c->leader);
    const struct log *follower = log_of(c, c->follower);
    assert_int_equal(log_local_start(follower), local_start);
    assert_int_equal(log_start(follower), log_start(leader));
    assert_int_equal(log_end(follower), log_end(leader));
    for (int64_t offset = log_start(leader); offset < log_end(leader); offset++) {
        assert_int_equal(log_epoch_at(follower, offset), log_epoch_at(leader, offset));
    }
}

static void follower_continues_at_the_local_log_start(void **state)
{
    (void)state;
    /* The setting applies only to an empty follower. */
    for (int replicated = 0; replicated < 2; replicated++) {
        struct cluster c = start(1, replicated > 0);
        leave_follower_behind(&c, replicated);
        brokers_start(c.t, c.follower);
        expect_follower_at(&c, log_local_start(log_of(&c, c.leader)));
        three_brokers_free(c.t);
    }
}

static void empty_follower_skips_all_tiered_records(void **state)
{
    (void)state;
    struct cluster c = start(2, true);
    leave_follower_behind(&c, 0);
    brokers_start(c.t, c.follower);
    expect_follower_at(&c, TIERED);
    three_brokers_free(c.t);
}

static void skipping_is_optional_while_the_leader_has_all_records(void **state)
{
    (void)state;
    for (int is_down = 0; is_down < 2; is_down++) {
        struct cluster c = start(3, true);
        brokers_set_topic_config(c.t, TOPIC, "local.retention.bytes", "-2");
        brokers_stop(c.t, c.follower);
        brokers_produce(c.t, TOPIC, RECORDS);
        await_copies(&c, 4);
        tiered_set_outage(c.t, is_down);
        brokers_start(c.t, c.follower);
        expect_follower_at(&c, is_down ? 0 : TIERED);
        three_brokers_free(c.t);
    }
}

/* Kafka 4.4.0 reports no earliest pending upload offset if everything is uploaded. */
static void follower_of_idle_partition_joins_the_isr(void **state)
{
    (void)state;
    struct cluster c = start(4, true);
    leave_follower_behind(&c, 0);
    brokers_set_topic_config(c.t, TOPIC, "local.retention.ms", "1");
    tiered_await_local_start(c.t, c.leader, TOPIC, RECORDS);
    brokers_start(c.t, c.follower);
    expect_follower_at(&c, RECORDS);
    three_brokers_free(c.t);
}

static void follower_waits_for_the_store_and_for_its_disk(void **state)
{
    (void)state;
    struct cluster c = start(5, true);
    leave_follower_behind(&c, 0);
    brokers_set_topic_config(c.t, TOPIC, "local.retention.ms", "1");
    tiered_await_local_start(c.t, c.leader, TOPIC, RECORDS);
    tiered_set_outage(c.t, true);
    brokers_start(c.t, c.follower);
    brokers_run(c.t, 3000);
    assert_int_equal(log_end(log_of(&c, c.follower)), 0);
    tiered_set_outage(c.t, false);
    sim_disk_hang(brokers_get(c.t, c.follower)->node, ~0U, "22.snapshot", 4000000);
    brokers_run(c.t, 3000);
    assert_true(log_is_restarting(log_of(&c, c.follower)));
    assert_int_equal(replica_isr_count(brokers_replica(c.t, c.leader, TOPIC)), 2);
    expect_follower_at(&c, RECORDS);
    three_brokers_free(c.t);
}

static void follower_avoids_a_damaged_segment(void **state)
{
    (void)state;
    struct cluster c = start(6, false);
    char part[32];
    leave_follower_behind(&c, 0);
    snprintf(part, sizeof part, "/%020lld-",
             (long long)log_local_start(log_of(&c, c.leader)) - TIERED_SEGMENT_RECORDS);
    struct bytes *indexes = sim_store_peek(c.t->sim, tiered_find_object(c.t, part, ".indexes"));
    memset(indexes->data, 0x55, indexes->size);
    brokers_start(c.t, c.follower);
    expect_follower_at(&c, TIERED);
    three_brokers_free(c.t);
}

/* An unclean election discards the offsets from the middle of the last remote segment on. */
static void followers_recover_from_an_unclean_election(void **state)
{
    (void)state;
    struct cluster c = start(10, true);
    int32_t old_leader = c.leader;
    struct image_ids ids = brokers_partition(c.t, c.leader, TOPIC)->replicas;
    c.follower = ids.ids[1]; /* The election prefers it to the third replica. */
    int32_t third = ids.ids[2];
    brokers_produce(c.t, TOPIC, TIERED - 3);
    tiered_await_local_start(c.t, c.follower, TOPIC, TIERED - TIERED_SEGMENT_RECORDS);
    brokers_stop(c.t, c.follower);
    brokers_produce(c.t, TOPIC, RECORDS - (TIERED - 3));
    tiered_await_local_start(c.t, old_leader, TOPIC, TIERED);
    tiered_await_local_start(c.t, third, TOPIC, TIERED);
    brokers_run(c.t, 500);
    tiered_set_outage(c.t, true); /* The follower cannot catch up. */
    brokers_start(c.t, c.follower);
    brokers_stop(c.t, third);
    brokers_empty_partition(c.t, third, path_of(&c, third, TIERED, ".log"));
    brokers_start(c.t, third);
    brokers_run(c.t, 3000);
    brokers_stop(c.t, old_leader);
    brokers_await_leader(c.t, third, TOPIC, false);
    assert_int_equal(brokers_elect_unclean(c.t, third, TOPIC), 0);
    brokers_set_topic_config(c.t, TOPIC, "unclean.leader.election.enable", "true");
    brokers_run(c.t, 15000); /* The leader stops waiting for the store. */
    brokers_set_topic_config(c.t, TOPIC, "unclean.leader.election.enable", "false");
    c.leader = brokers_leader(c.t, TOPIC);
    assert_int_equal(c.leader, c.follower);
    tiered_set_outage(c.t, false);
    brokers_start(c.t, old_leader);
    c.follower = third;
    expect_follower_at(&c, TIERED - TIERED_SEGMENT_RECORDS);
    c.follower = old_leader; /* It had to truncate below its local log start offset. */
    expect_follower_at(&c, TIERED - TIERED_SEGMENT_RECORDS);
    assert_int_equal(brokers_read(c.t, c.leader, TOPIC, 0), TIERED - 3);
    three_brokers_free(c.t);
}

static void remove_leader_epochs(const struct cluster *c, int32_t id)
{
    struct sim_node *node = brokers_get(c->t, id)->node;
    sim_disk_remove(node, path_of(c, id, -1, EPOCH_CHECKPOINT_FILE));
    sim_disk_remove(node, path_of(c, id, -1, EPOCH_CHECKPOINT_FILE ".tmp"));
}

static void lost_leader_epochs_are_recovered(void **state)
{
    (void)state;
    struct cluster c = {tiered_brokers_new(7, ONE_BROKER, NULL), 1, 1};
    int32_t epochs[RECORDS];
    (void)tiered_create_topic(c.t, TOPIC);
    for (int i = 0; i < 2; i++) {
        brokers_produce(c.t, TOPIC, RECORDS / 2);
        tiered_await_local_start(c.t, 1, TOPIC, (i + 1) * TIERED / 2);
        for (int64_t offset = 0; offset < log_end(log_of(&c, 1)); offset++) {
            epochs[offset] = log_epoch_at(log_of(&c, 1), offset);
        }
        brokers_stop(c.t, 1);
        remove_leader_epochs(&c, 1);
        brokers_start(c.t, 1);
        brokers_run(c.t, 3000);
    }
    assert_true(epochs[0] < epochs[TIERED - 1]);
    for (int64_t offset = 0; offset < RECORDS; offset++) {
        assert_int_equal(log_epoch_at(log_of(&c, 1), offset), epochs[offset]);
    }
    assert_int_equal(brokers_read(c.t, 1, TOPIC, 0), RECORDS);
    three_brokers_free(c.t);
}

/* Without a local record, nothing shows that the leader's log equals those of its followers. */
static void leader_without_epochs_or_local_records_loses_nothing(void **state)
{
    (void)state;
    struct cluster c = start(7, true);
    brokers_set_topic_config(c.t, TOPIC, "local.retention.ms", "1000");
    brokers_produce(c.t, TOPIC, RECORDS);
    tiered_await_local_start(c.t, c.leader, TOPIC, RECORDS);
    brokers_run(c.t, 3000);
    int32_t epoch = log_epoch_at(log_of(&c, c.leader), 0);
    brokers_reassign(c.t, TOPIC, (int32_t[]){c.leader, c.follower}, 2);
    brokers_stop(c.t, c.follower);
    brokers_await_isr(c.t, c.leader, TOPIC, 1);
    brokers_stop(c.t, c.leader);
    remove_leader_epochs(&c, c.leader);
    brokers_start_async(c.t, c.follower);
    brokers_start(c.t, c.leader);
    brokers_await_isr(c.t, c.leader, TOPIC, 2);
    brokers_run(c.t, 5000);
    assert_int_equal(brokers_leader(c.t, TOPIC), c.leader);
    assert_int_equal(log_epoch_at(log_of(&c, c.leader), 0), epoch);
    assert_int_equal(log_end(log_of(&c, c.follower)), RECORDS);
    assert_int_equal(brokers_read(c.t, c.leader, TOPIC, 0), RECORDS);
    three_brokers_free(c.t);
}

/* The follower empties its log as a precaution, although the leader has all records. */
static void follower_without_epochs_or_high_watermark_reports_no_loss(void **state UNUSED)
{
    struct cluster c = start(7, true);
    struct one_broker *b = brokers_get(c.t, c.follower);
    brokers_set_topic_config(c.t, TOPIC, "local.retention.ms", "1000");
    brokers_produce(c.t, TOPIC, RECORDS);
    tiered_await_local_start(c.t, c.follower, TOPIC, RECORDS);
    brokers_run(c.t, 3000);
    struct replica *replica = brokers_replica(c.t, c.follower, TOPIC);
    struct env *env = replica->manager->env;
    struct history_event election = {
        .kind = HISTORY_UNCLEAN_ELECTION, .object_type = HISTORY_OBJECT_TOPIC, .name = TOPIC};
    history_record(env, &election, "an earlier election");
    int64_t losses = node_history_loss_count(node_history_of(env));
    const char *dir = log_dir_path(replica_dir(replica));
    AUTO_FREE char *checkpoint = path_join(dir, "replication-offset-checkpoint");
    AUTO_FREE char *copy = path_join(dir, "replication-offset-checkpoint.tmp");
    brokers_stop(c.t, c.follower);
    remove_leader_epochs(&c, c.follower);
    sim_disk_remove(b->node, checkpoint);
    sim_disk_remove(b->node, copy);
    brokers_start(c.t, c.follower);
    brokers_run(c.t, 3000);
    expect_follower_at(&c, RECORDS);
    env = brokers_replica(c.t, c.follower, TOPIC)->manager->env;
    assert_int_equal(node_history_loss_count(node_history_of(env)), losses);
    three_brokers_free(c.t);
}

/* The leader loses a segment that no follower has and that was never uploaded. Its high watermark
 * stays below the loss, and the followers cannot join until an operator deletes the offsets. */
static void lost_uncommitted_segment_can_be_deleted(void **state UNUSED)
{
    LOCAL_ARENA(arena);
    struct cluster c = start(11, true);
    brokers_reassign(c.t, TOPIC, (int32_t[]){c.leader, c.follower}, 2);
    brokers_set_min_isr(c.t, TOPIC, "2");
    brokers_respond_early(c.t, TOPIC);
    brokers_stop(c.t, c.follower);
    for (int i = 0; i < TIERED_SEGMENT_RECORDS + 2; i++) {
        assert_int_equal(brokers_produce_acks(c.t, c.leader, TOPIC, 1), KAFKA_NONE);
    }
    brokers_stop(c.t, c.leader);
    sim_disk_remove(brokers_get(c.t, c.leader)->node, path_of(&c, c.leader, 0, ".log"));
    brokers_start(c.t, c.leader);
    brokers_await_leader(c.t, c.leader, TOPIC, true);
    brokers_start(c.t, c.follower);
    brokers_run(c.t, 60000);
    assert_int_equal(brokers_leader(c.t, TOPIC), c.leader);
    assert_int_equal(log_local_start(log_of(&c, c.leader)), TIERED_SEGMENT_RECORDS);
    assert_int_equal(replica_high_watermark(brokers_replica(c.t, c.leader, TOPIC)), 0);

    struct raw_conn *conn = raw_conn_new(brokers_get(c.t, c.leader));
    for (int64_t offset = TIERED_SEGMENT_RECORDS + 1; offset >= TIERED_SEGMENT_RECORDS; offset--) {
        struct delete_records_request_partition partition = {0, offset};
        struct delete_records_request_topic topic = {wire_str(TOPIC), {&partition, 1}};
        const struct delete_records_response *out =
            raw_conn_call(conn, WIRE_DELETE_RECORDS, 2,
                          &(struct delete_records_request){{&topic, 1}, 30000}, &arena);
        assert_int_equal(out->topics.items->partitions.items->error_code,
                         offset > TIERED_SEGMENT_RECORDS ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_NONE);
    }
    raw_conn_free(conn);
    brokers_await_isr(c.t, c.leader, TOPIC, 2);
    brokers_produce(c.t, TOPIC, 1);
    three_brokers_free(c.t);
}

/* The epochs cannot be recovered then, but the records must not be given up. */
static void remote_records_outlast_lost_epochs_and_damaged_metadata(void **state)
{
    (void)state;
    const char *const overrides[] = {"rlmm.config.remote.log.metadata.topic.num.partitions=1",
                                     NULL};
    struct cluster c = {tiered_brokers_new(7, ONE_BROKER, overrides), 1, 1};
    struct sim_node *node = brokers_get(c.t, 1)->node;
    char metadata[200];
    (void)tiered_create_topic(c.t, TOPIC);
    brokers_produce(c.t, TOPIC, RECORDS);
    tiered_await_local_start(c.t, 1, TOPIC, TIERED);
    brokers_run(c.t, 3000);
    assert_true(brokers_segment(c.t, 1, "__remote_log_metadata", metadata, sizeof metadata));
    brokers_stop(c.t, 1);
    remove_leader_epochs(&c, 1);
    sim_disk_remove(node, "/data/a/.barnabas-remote-metadata-0");
    sim_disk_flip(node, metadata, 100, 0xff);
    brokers_start(c.t, 1);
    brokers_run(c.t, 60000);
    assert_int_equal(log_epoch_at(log_of(&c, 1), 0), -1);
    assert_int_equal(log_start(log_of(&c, 1)), 0);
    assert_int_equal(tiered_object_count(c.t), 4 * OBJECTS_PER_SEGMENT);
    brokers_kill(c.t, 1);
    sim_disk_flip(node, metadata, 100, 0xff);
    brokers_start(c.t, 1);
    brokers_run(c.t, 10000);
    assert_int_equal(brokers_read(c.t, 1, TOPIC, 0), RECORDS);
    three_brokers_free(c.t);
}

static void damaged_batch_is_repaired_from_remote_storage(void **state)
{
    (void)state;
    struct cluster c = {tiered_brokers_new(8, ONE_BROKER, NULL), 1, 1};
    (void)tiered_create_topic(c.t, TOPIC);
    brokers_set_topic_config(c.t, TOPIC, "local.retention.bytes", "-2");
    brokers_produce(c.t, TOPIC, RECORDS);
    await_copies(&c, 4);
    assert_true(sim_disk_flip(brokers_get(c.t, 1)->node,
                              path_of(&c, 1, TIERED_SEGMENT_RECORDS, ".log"), 300, 0xff));
    log_check_segment(log_of(&c, 1), TIERED_SEGMENT_RECORDS);
    brokers_run(c.t, 2000);
    assert_int_equal(log_dir_damage_stats(replica_dir(brokers_replica(c.t, 1, TOPIC))).repaired, 1);
    assert_int_equal(log_local_start(log_of(&c, 1)), 0);
    assert_int_equal(brokers_read(c.t, 1, TOPIC, 0), RECORDS);
    three_brokers_free(c.t);
}

static void zero_segment(const struct cluster *c, int32_t id, int64_t base_offset)
{
    struct sim_node *node = brokers_get(c->t, id)->node;
    struct bytes data = {0};
    assert_true(sim_disk_get(node, path_of(c, id, base_offset, ".log"), &data));
    memset(data.data, 0, data.size);
    sim_disk_put(node, path_of(c, id, base_offset, ".log"), data.data, data.size);
    bytes_free(&data);
}

/* Returns one broker whose first segment is only remote. Its other segments stay local. */
static struct cluster start_with_one_remote_segment(void)
{
    struct cluster c = {tiered_brokers_new(8, ONE_BROKER, NULL), 1, 1};
    (void)tiered_create_topic(c.t, TOPIC);
    brokers_produce(c.t, TOPIC, TIERED_SEGMENT_RECORDS + 1);
    tiered_await_local_start(c.t, 1, TOPIC, TIERED_SEGMENT_RECORDS);
    brokers_set_topic_config(c.t, TOPIC, "local.retention.bytes", "-2");
    brokers_run(c.t, 1000);
    return c;
}

/* Bit i of `damaged` selects the ith closed local segment. */
static void expect_repair_without_epochs(unsigned damaged, int records_per_epoch)
{
    struct cluster c = start_with_one_remote_segment();
    int32_t epochs[RECORDS];
    for (int offset = TIERED_SEGMENT_RECORDS + 1; offset < RECORDS; offset++) {
        if (offset % records_per_epoch == 0) {
            brokers_stop(c.t, 1);
            brokers_start(c.t, 1);
            brokers_run(c.t, 2000);
        }
        brokers_produce(c.t, TOPIC, 1);
    }
    await_copies(&c, 4);
    for (int offset = 0; offset < RECORDS; offset++) {
        epochs[offset] = log_epoch_at(log_of(&c, 1), offset);
    }
    brokers_stop(c.t, 1);
    remove_leader_epochs(&c, 1);
    for (int64_t i = 0; i < 3; i++) {
        if (damaged & (1U << i)) {
            zero_segment(&c, 1, (i + 1) * TIERED_SEGMENT_RECORDS);
        }
    }
    brokers_start(c.t, 1);
    brokers_run(c.t, 10000);
    assert_int_equal(log_damage_count(log_of(&c, 1)), 0);
    for (int offset = 0; offset < RECORDS; offset++) {
        assert_int_equal(log_epoch_at(log_of(&c, 1), offset), epochs[offset]);
    }
    assert_int_equal(brokers_read(c.t, 1, TOPIC, 0), RECORDS);
    three_brokers_free(c.t);
}

/* Seed 69100067. */
static void damage_that_hides_lost_epochs_is_repaired(void **state)
{
    (void)state;
    for (unsigned damaged = 1; damaged < 8; damaged++) {
        expect_repair_without_epochs(damaged, RECORDS);
        expect_repair_without_epochs(damaged, TIERED_SEGMENT_RECORDS);
        expect_repair_without_epochs(damaged, 3);
    }
}

static void lost_epochs_are_recovered_below_irreparable_damage(void **state)
{
    (void)state;
    struct cluster c = start_with_one_remote_segment();
    int32_t epoch = log_epoch_at(log_of(&c, 1), 0);
    tiered_set_outage(c.t, true);
    brokers_produce(c.t, TOPIC, TIERED_SEGMENT_RECORDS);
    brokers_stop(c.t, 1);
    tiered_set_outage(c.t, false);
    remove_leader_epochs(&c, 1);
    zero_segment(&c, 1, TIERED_SEGMENT_RECORDS);
    brokers_start(c.t, 1);
    brokers_run(c.t, 10000);
    assert_int_equal(log_damage_count(log_of(&c, 1)), 1);
    assert_int_equal(log_start(log_of(&c, 1)), 0);
    assert_int_equal(log_epoch_at(log_of(&c, 1), 0), epoch);
    three_brokers_free(c.t);
}

static void deleted_damage_gets_no_epoch(void **state)
{
    (void)state;
    struct cluster c = start_with_one_remote_segment();
    brokers_produce(c.t, TOPIC, TIERED_SEGMENT_RECORDS);
    await_copies(&c, 2);
    brokers_stop(c.t, 1);
    zero_segment(&c, 1, TIERED_SEGMENT_RECORDS);
    tiered_set_outage(c.t, true);
    brokers_start(c.t, 1);
    brokers_run(c.t, 2000);
    log_check_segment(log_of(&c, 1), TIERED_SEGMENT_RECORDS);
    brokers_run(c.t, 1000);
    assert_int_equal(log_damage_count(log_of(&c, 1)), 1);
    struct tiered_partition *partition = brokers_replica(c.t, 1, TOPIC)->tiered;
    partition->ops->advance_start(partition->replica, TIERED_SEGMENT_RECORDS + 2);
    assert_int_equal(tiered_partition_recover_epoch(partition, TIERED_SEGMENT_RECORDS, true),
                     ERR_NOT_FOUND);
    three_brokers_free(c.t);
}

static void on_written(struct remote_request *request UNUSED, enum err error,
                       const char *why UNUSED)
{
    assert_int_equal(error, ERR_NONE);
}

/* The second segment is damaged before its upload. The store lists the given offsets in an epoch
 * that an unclean election has discarded. */
static void expect_diverged_epoch_is_ignored(int64_t first_offset, int64_t last_offset,
                                             bool loses_epochs)
{
    struct cluster c = {tiered_brokers_new(8, ONE_BROKER, NULL), 1, 1};
    (void)tiered_create_topic(c.t, TOPIC);
    tiered_set_outage(c.t, true);
    brokers_produce(c.t, TOPIC, 2 * TIERED_SEGMENT_RECORDS);
    brokers_stop(c.t, 1);
    brokers_start(c.t, 1);
    brokers_run(c.t, 15000);
    brokers_produce(c.t, TOPIC, 1);
    int32_t epoch = log_epoch_at(log_of(&c, 1), 0);
    assert_true(epoch + 1 < log_epoch_at(log_of(&c, 1), log_end(log_of(&c, 1)) - 1));
    struct remote_log *remote = brokers_replica(c.t, 1, TOPIC)->tiered->remote;
    struct remote_request request = {.done = on_written};
    struct remote_segment diverged = {.id = {{1}},
                                      .start_offset = first_offset,
                                      .end_offset = last_offset,
                                      .max_timestamp_ms = INT64_MAX,
                                      .epochs = &(struct epoch_entry){epoch + 1, first_offset},
                                      .epoch_count = 1,
                                      .size_bytes = 1000,
                                      .custom_metadata.size = -1};
    remote_log_write(remote, &diverged, REMOTE_COPY_STARTED, &request);
    brokers_run(c.t, 500);
    remote_log_write(remote, &diverged, REMOTE_COPY_FINISHED, &request);
    brokers_run(c.t, 500);
    brokers_stop(c.t, 1);
    if (loses_epochs) {
        remove_leader_epochs(&c, 1);
    }
    zero_segment(&c, 1, TIERED_SEGMENT_RECORDS);
    brokers_start(c.t, 1);
    brokers_run(c.t, 2000);
    log_check_segment(log_of(&c, 1), TIERED_SEGMENT_RECORDS);
    brokers_run(c.t, 20000);
    assert_int_equal(log_epoch_at(log_of(&c, 1), TIERED_SEGMENT_RECORDS), epoch);
    assert_int_equal(log_damage_count(log_of(&c, 1)), 1);
    assert_int_equal(log_damage_at(log_of(&c, 1), 0)->state, LOG_DAMAGE_NO_COPY);
    three_brokers_free(c.t);
}

static void damage_gets_no_epoch_of_another_lineage(void **state)
{
    (void)state;
    enum { FIRST = TIERED_SEGMENT_RECORDS, LAST = 2 * TIERED_SEGMENT_RECORDS - 1 };
    expect_diverged_epoch_is_ignored(FIRST, LAST, false);
    expect_diverged_epoch_is_ignored(FIRST - 1, LAST, true);
    expect_diverged_epoch_is_ignored(FIRST, LAST + 1, true);
}

static void moved_log_keeps_its_remote_records(void **state)
{
    (void)state;
    struct cluster c = {tiered_brokers_new(9, ONE_BROKER, NULL), 1, 1};
    (void)tiered_create_topic(c.t, TOPIC);
    (void)brokers_create_topic(c.t, "other");
    brokers_produce(c.t, TOPIC, RECORDS);
    tiered_await_local_start(c.t, 1, TOPIC, TIERED);
    struct replica *replica = brokers_replica(c.t, 1, TOPIC);
    struct log_dir *target = replica_dir(brokers_replica(c.t, 1, "other"));
    assert_ptr_not_equal(replica_dir(replica), target);
    assert_int_equal(replica_move_to_dir(replica, target), 0);
    brokers_run(c.t, 3000);
    assert_ptr_equal(replica_dir(replica), target);
    brokers_kill(c.t, 1);
    brokers_start(c.t, 1);
    brokers_run(c.t, 3000);
    assert_int_equal(log_local_start(log_of(&c, 1)), TIERED);
    assert_int_equal(brokers_read(c.t, 1, TOPIC, 0), RECORDS);
    three_brokers_free(c.t);
}

/* A restored leader copies from a follower that missed the last change of the log start offset. */
static void recovering_leader_is_not_sent_to_deleted_segments(void **state)
{
    (void)state;
    struct cluster c = start(1, false);
    brokers_produce(c.t, TOPIC, RECORDS);
    tiered_await_local_start(c.t, c.follower, TOPIC, TIERED);
    struct replica *follower = brokers_replica(c.t, c.follower, TOPIC);
    follower_stop(follower);
    brokers_set_topic_config(c.t, TOPIC, "retention.bytes", "1");
    tiered_await_objects(c.t, 0);
    brokers_run(c.t, 2000);
    assert_int_equal(log_start(replica_log(follower)), 0);
    struct replica_fetch fetch = {.replica_id = c.leader,
                                  .current_leader_epoch = replica_leader_epoch(follower),
                                  .fetch_offset = 1};
    assert_false(replica_follower_fetch(follower, &fetch));
    assert_int_equal(fetch.error, KAFKA_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetch.leader_log_start_offset, TIERED);
    three_brokers_free(c.t);
}

/* After a crash, it would be in the ISR with a log that ends below the high watermark. */
static void follower_joins_only_after_its_restart_at_the_log_start(void **state)
{
    (void)state;
    struct cluster c = start(5, true);
    leave_follower_behind(&c, 0);
    brokers_set_topic_config(c.t, TOPIC, "retention.ms", "1");
    brokers_run(c.t, 10000);
    assert_int_equal(log_start(log_of(&c, c.leader)), RECORDS);
    /* The follower may restart its log before the broker is ready. */
    sim_disk_hang(brokers_get(c.t, c.follower)->node, ~0U, "22.log", 4000000);
    brokers_start(c.t, c.follower);
    brokers_run(c.t, 3000);
    assert_int_equal(replica_isr_count(brokers_replica(c.t, c.leader, TOPIC)), 2);
    brokers_run(c.t, 5000);
    assert_int_equal(replica_isr_count(brokers_replica(c.t, c.leader, TOPIC)), 3);
    three_brokers_free(c.t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(follower_continues_at_the_local_log_start),
        cmocka_unit_test(empty_follower_skips_all_tiered_records),
        cmocka_unit_test(skipping_is_optional_while_the_leader_has_all_records),
        cmocka_unit_test(follower_of_idle_partition_joins_the_isr),
        cmocka_unit_test(follower_waits_for_the_store_and_for_its_disk),
        cmocka_unit_test(follower_avoids_a_damaged_segment),
        cmocka_unit_test(followers_recover_from_an_unclean_election),
        cmocka_unit_test(lost_leader_epochs_are_recovered),
        SLOW_TEST(cmocka_unit_test(damage_that_hides_lost_epochs_is_repaired)),
        cmocka_unit_test(lost_epochs_are_recovered_below_irreparable_damage),
        cmocka_unit_test(deleted_damage_gets_no_epoch),
        cmocka_unit_test(damage_gets_no_epoch_of_another_lineage),
        cmocka_unit_test(leader_without_epochs_or_local_records_loses_nothing),
        cmocka_unit_test(follower_without_epochs_or_high_watermark_reports_no_loss),
        cmocka_unit_test(remote_records_outlast_lost_epochs_and_damaged_metadata),
        cmocka_unit_test(damaged_batch_is_repaired_from_remote_storage),
        cmocka_unit_test(lost_uncommitted_segment_can_be_deleted),
        cmocka_unit_test(moved_log_keeps_its_remote_records),
        cmocka_unit_test(recovering_leader_is_not_sent_to_deleted_segments),
        cmocka_unit_test(follower_joins_only_after_its_restart_at_the_log_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
