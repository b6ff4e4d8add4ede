/* Tests AlterPartition validation and responses. */
#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { ALTER_PARTITION = 56, MEMBERS_MAX = 4 };

/* Four brokers, and topic "a" with one partition on brokers 1, 2 and 3. */
struct cluster {
    struct fixture fixture;
    int64_t epochs[5]; /* broker epochs, indexed by broker id */
    struct uuid topic;
};

static void cluster_start(struct cluster *cluster)
{
    struct fixture *fixture = &cluster->fixture;
    fixture_start(fixture, NULL, true);
    for (int32_t id = 1; id <= 4; id++) {
        cluster->epochs[id] = fixture_add_broker(fixture, id, NULL);
    }
    int32_t replicas[] = {1, 2, 3};
    fixture_create_topic_on(fixture, "a", 1, replicas, 3);
    cluster->topic = image_topic_by_name(controller_committed_image(fixture->controller), "a")->id;
}

static const struct image_partition *partition_state(const struct cluster *cluster)
{
    return fixture_partition(&cluster->fixture, "a", 0);
}

static int16_t heartbeat(struct cluster *cluster, int32_t id, bool fence, bool stop)
{
    return fixture_heartbeat(&cluster->fixture, id, cluster->epochs[id], fence, stop, NULL);
}

/* The parameters of an AlterPartition request for topic "a". Epochs default to the current ones. */
struct request_params {
    int16_t version;
    int32_t broker;
    int64_t broker_epoch; /* the sender's broker epoch; 0 selects its registered epoch */
    int32_t leader_epoch_delta;
    int32_t partition_epoch_delta;
    int8_t recovery;
    int32_t isr[MEMBERS_MAX]; /* the broker ids of the proposed ISR, terminated by 0 */
    int64_t member_epoch;     /* the last ISR member's broker epoch; 0 selects the registered one */
    int32_t partition;
    bool other_topic;
    bool is_leader_unreachable;
    int32_t successor_count;
};

/* Sends the request and returns the top-level error. On success, `out` receives the partition's
 * result. */
static int16_t alter_isr(struct cluster *cluster, const struct request_params *params,
                         struct alter_partition_response_partition *out)
{
    struct alter_partition_request request;
    wire_defaults(&wire_alter_partition_request, &request);
    request.broker_id = params->broker;
    request.broker_epoch =
        params->broker_epoch != 0 ? params->broker_epoch : cluster->epochs[params->broker];
    __typeof__(request.topics.items[0]) topic = {.topic_id = cluster->topic};
    topic.topic_id.bytes[3] ^= params->other_topic;
    __typeof__(topic.partitions.items[0]) part;
    wire_struct_defaults(&wire_struct_alter_partition_request_partition, &part);
    part.partition_index = params->partition;
    part.leader_epoch = partition_state(cluster)->leader_epoch + params->leader_epoch_delta;
    part.partition_epoch =
        partition_state(cluster)->partition_epoch + params->partition_epoch_delta;
    part.leader_recovery_state = params->recovery;
    part.is_leader_unreachable = params->is_leader_unreachable;
    part.successor_count = params->successor_count;
    int32_t count = 0;
    int32_t ids[MEMBERS_MAX] = {0};
    __typeof__(part.new_isr_with_epochs.items[0]) members[MEMBERS_MAX] = {{0}};
    for (; count < MEMBERS_MAX && params->isr[count] != 0; count++) {
        ids[count] = members[count].broker_id = params->isr[count];
        members[count].broker_epoch = cluster->epochs[params->isr[count]];
    }
    if (params->member_epoch != 0) {
        members[count - 1].broker_epoch = params->member_epoch;
    }
    if (params->version >= 3) {
        part.new_isr_with_epochs.items = members;
        part.new_isr_with_epochs.count = count;
    } else {
        part.new_isr.items = ids;
        part.new_isr.count = count;
    }
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, ALTER_PARTITION, params->version, &request);
    const struct alter_partition_response *response = &call.response.alter_partition;
    if (response->error_code == 0) {
        assert_int_equal(response->topics.count, 1);
        assert_true(uuid_equal(&response->topics.items[0].topic_id, &topic.topic_id));
        assert_int_equal(response->topics.items[0].partitions.count, 1);
        *out = response->topics.items[0].partitions.items[0];
        assert_int_equal(out->partition_index, params->partition);
        assert_int_equal(out->isr.count == 0, out->error_code != 0);
    } else {
        assert_int_equal(response->topics.count, 0);
    }
    int16_t error = response->error_code;
    fixture_call_free(&call);
    return error;
}

static int16_t alter_error(struct cluster *cluster, const struct request_params *params)
{
    struct alter_partition_response_partition part;
    assert_int_equal(alter_isr(cluster, params, &part), 0);
    return part.error_code;
}

static void a_leader_shrinks_and_expands_its_isr(void **state)
{
    (void)state;
    for (int16_t version = 2; version <= 3; version++) {
        struct cluster cluster;
        cluster_start(&cluster);
        struct alter_partition_response_partition part;
        struct request_params shrink = {.version = version, .broker = 1, .isr = {1, 3}};
        assert_int_equal(alter_isr(&cluster, &shrink, &part), 0);
        assert_int_equal(part.error_code, 0);
        assert_int_equal(part.leader_id, 1);
        /* An ISR change does not increment the leader epoch. */
        assert_int_equal(part.leader_epoch, 0);
        assert_int_equal(part.partition_epoch, 1);
        assert_int_equal(partition_state(&cluster)->leader_epoch, 0);
        assert_int_equal(partition_state(&cluster)->partition_epoch, 1);
        assert_int_equal(partition_state(&cluster)->isr.count, 2);
        assert_int_equal(partition_state(&cluster)->isr.ids[1], 3);
        struct request_params expand = {.version = version, .broker = 1, .isr = {1, 3, 2}};
        assert_int_equal(alter_isr(&cluster, &expand, &part), 0);
        assert_int_equal(part.error_code, 0);
        assert_int_equal(part.partition_epoch, 2);
        assert_int_equal(partition_state(&cluster)->isr.count, 3);
        assert_int_equal(partition_state(&cluster)->isr.ids[2], 2);
        /* Proposing the same ISR again writes no record and returns the current state. */
        size_t batches = cluster.fixture.count;
        assert_int_equal(alter_isr(&cluster, &expand, &part), 0);
        assert_int_equal(part.error_code, 0);
        assert_int_equal(part.partition_epoch, 2);
        assert_int_equal(cluster.fixture.count, batches);
        fixture_stop(&cluster.fixture);
    }
}

static const struct {
    const char *name;
    struct request_params params;
    int16_t error;
} cases[] = {
    {"newer leader epoch",
     {.version = 3, .broker = 1, .leader_epoch_delta = 1, .isr = {1}},
     KAFKA_NOT_CONTROLLER},
    {"newer partition epoch",
     {.version = 3, .broker = 1, .partition_epoch_delta = 1, .isr = {1}},
     KAFKA_NOT_CONTROLLER},
    {"older leader epoch",
     {.version = 3, .broker = 1, .leader_epoch_delta = -1, .isr = {1}},
     KAFKA_FENCED_LEADER_EPOCH},
    {"older leader epoch, newer partition epoch",
     {.version = 3, .broker = 1, .leader_epoch_delta = -1, .partition_epoch_delta = 1, .isr = {1}},
     KAFKA_NOT_CONTROLLER},
    {"older partition epoch",
     {.version = 3, .broker = 1, .partition_epoch_delta = -1, .isr = {1}},
     KAFKA_INVALID_UPDATE_VERSION},
    {"not the leader", {.version = 3, .broker = 2, .isr = {1, 2}}, KAFKA_INVALID_REQUEST},
    {"not the leader, with an older partition epoch",
     {.version = 3, .broker = 2, .partition_epoch_delta = -1, .isr = {1, 2}},
     KAFKA_INVALID_REQUEST},
    {"an empty ISR", {.version = 3, .broker = 1}, KAFKA_INVALID_REQUEST},
    {"an empty ISR, v2", {.version = 2, .broker = 1}, KAFKA_INVALID_REQUEST},
    {"an ISR member that is not a replica",
     {.version = 3, .broker = 1, .isr = {1, 4}},
     KAFKA_INVALID_REQUEST},
    {"a duplicate ISR member",
     {.version = 3, .broker = 1, .isr = {1, 2, 2}},
     KAFKA_INVALID_REQUEST},
    {"a recovering leader with other ISR members",
     {.version = 3, .broker = 1, .recovery = 1, .isr = {1, 2}},
     KAFKA_INVALID_REQUEST},
    {"a change from RECOVERED to RECOVERING",
     {.version = 3, .broker = 1, .recovery = 1, .isr = {1}},
     KAFKA_INVALID_REQUEST},
    {"an unknown recovery state",
     {.version = 3, .broker = 1, .recovery = 2, .isr = {1}},
     KAFKA_INVALID_REQUEST},
    {"a member with a stale broker epoch",
     {.version = 3, .broker = 1, .isr = {1, 2}, .member_epoch = 1},
     KAFKA_INELIGIBLE_REPLICA},
    {"a member with broker epoch -1",
     {.version = 3, .broker = 1, .isr = {1, 2}, .member_epoch = -1},
     0},
    {"a fenced member", {.version = 3, .broker = 1, .isr = {1, 3}}, KAFKA_INELIGIBLE_REPLICA},
    {"a fenced member, v2", {.version = 2, .broker = 1, .isr = {1, 3}}, KAFKA_INELIGIBLE_REPLICA},
    {"no such partition",
     {.version = 3, .broker = 1, .isr = {1}, .partition = 1},
     KAFKA_UNKNOWN_TOPIC_OR_PARTITION},
    {"a negative partition",
     {.version = 3, .broker = 1, .isr = {1}, .partition = -1},
     KAFKA_UNKNOWN_TOPIC_OR_PARTITION},
    {"no such topic",
     {.version = 3, .broker = 1, .isr = {1}, .other_topic = true},
     KAFKA_UNKNOWN_TOPIC_ID},
};

static void invalid_isr_changes_are_rejected(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    /* Raise the epochs above zero by fencing and unfencing brokers 1 and 2. Broker 3 stays
     * fenced. */
    assert_int_equal(heartbeat(&cluster, 1, true, false), 0);
    assert_int_equal(heartbeat(&cluster, 1, false, false), 0);
    struct request_params back = {.version = 3, .broker = 2, .isr = {2, 3, 1}};
    assert_int_equal(alter_error(&cluster, &back), 0);
    assert_int_equal(heartbeat(&cluster, 2, true, false), 0);
    assert_int_equal(heartbeat(&cluster, 2, false, false), 0);
    struct request_params again = {.version = 3, .broker = 1, .isr = {3, 1, 2}};
    assert_int_equal(alter_error(&cluster, &again), 0);
    assert_int_equal(heartbeat(&cluster, 3, true, false), 0);
    assert_int_equal(partition_state(&cluster)->leader, 1);
    assert_true(partition_state(&cluster)->leader_epoch > 0 &&
                partition_state(&cluster)->partition_epoch > 0);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        size_t batches = cluster.fixture.count;
        int16_t error = alter_error(&cluster, &cases[i].params);
        if (error != cases[i].error || (error != 0 && cluster.fixture.count != batches)) {
            fail_msg("%s: got error code %d, expected %d", cases[i].name, error, cases[i].error);
        }
    }
    fixture_stop(&cluster.fixture);
}

/* A leader whose disk is full proposes an ISR without itself. The first member becomes the
 * leader. */
static void leader_can_hand_over_by_leaving_isr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    int32_t epoch = partition_state(&cluster)->leader_epoch;
    struct request_params leaving = {.version = 3, .broker = 1, .isr = {3, 2}};
    assert_int_equal(alter_error(&cluster, &leaving), KAFKA_NEW_LEADER_ELECTED);
    assert_int_equal(partition_state(&cluster)->leader, 3);
    assert_int_equal(partition_state(&cluster)->leader_epoch, epoch + 1);
    assert_int_equal(partition_state(&cluster)->isr.count, 2);
    fixture_stop(&cluster.fixture);
}

static void broker_in_controlled_shutdown_cannot_join_isr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    int32_t other[] = {2};
    /* Broker 2 must lead a partition, or it would skip controlled shutdown. */
    fixture_create_topic_on(&cluster.fixture, "b", 1, other, 1);
    assert_int_equal(heartbeat(&cluster, 2, false, true), 0);
    const struct image *image = controller_committed_image(cluster.fixture.controller);
    assert_true(image_broker(image, 2)->in_controlled_shutdown);
    assert_false(image_broker(image, 2)->fenced);
    struct request_params params = {.version = 3, .broker = 1, .isr = {1, 3, 2}};
    assert_int_equal(alter_error(&cluster, &params), KAFKA_INELIGIBLE_REPLICA);
    fixture_stop(&cluster.fixture);
}

static void stale_broker_epoch_is_rejected(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct alter_partition_response_partition part;
    struct request_params former = {.version = 3, .broker = 1, .broker_epoch = 1, .isr = {1}};
    assert_int_equal(alter_isr(&cluster, &former, &part), KAFKA_STALE_BROKER_EPOCH);
    struct request_params unknown = {.version = 3, .broker = 0, .broker_epoch = 1, .isr = {1}};
    assert_int_equal(alter_isr(&cluster, &unknown, &part), KAFKA_STALE_BROKER_EPOCH);
    assert_int_equal(partition_state(&cluster)->isr.count, 3);
    fixture_stop(&cluster.fixture);
}

static void inactive_controller_returns_not_controller(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    controller_deactivate(cluster.fixture.controller);
    struct alter_partition_response_partition part;
    struct request_params params = {.version = 3, .broker = 1, .isr = {1}};
    assert_int_equal(alter_isr(&cluster, &params, &part), KAFKA_NOT_CONTROLLER);
    fixture_stop(&cluster.fixture);
}

static void partitions_succeed_or_fail_independently(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct alter_partition_request request;
    wire_defaults(&wire_alter_partition_request, &request);
    request.broker_id = 1;
    request.broker_epoch = cluster.epochs[1];
    __typeof__(request.topics.items[0]) topics[2] = {{.topic_id = cluster.topic},
                                                     {.topic_id = cluster.topic}};
    __typeof__(topics[0].partitions.items[0]) parts[2];
    __typeof__(parts[0].new_isr_with_epochs.items[0]) members[2] = {
        {.broker_id = 1, .broker_epoch = -1}, {.broker_id = 2, .broker_epoch = -1}};
    for (int i = 0; i < 2; i++) {
        wire_struct_defaults(&wire_struct_alter_partition_request_partition, &parts[i]);
        parts[i].new_isr_with_epochs.items = members;
        parts[i].new_isr_with_epochs.count = 2;
    }
    parts[0].partition_index = 7;
    topics[0].partitions.items = parts;
    topics[0].partitions.count = 2;
    topics[1].partitions.items = &parts[1]; /* a duplicate of partition 0 */
    topics[1].partitions.count = 1;
    request.topics.items = topics;
    request.topics.count = 2;
    struct fixture_call call;
    fixture_exchange(&cluster.fixture, &call, ALTER_PARTITION, 3, &request);
    const struct alter_partition_response *response = &call.response.alter_partition;
    assert_int_equal(response->error_code, 0);
    assert_int_equal(response->topics.count, 2);
    assert_int_equal(response->topics.items[0].partitions.items[0].error_code,
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(response->topics.items[0].partitions.items[1].error_code, 0);
    assert_int_equal(response->topics.items[1].partitions.items[0].error_code,
                     KAFKA_INVALID_REQUEST);
    assert_int_equal(partition_state(&cluster)->partition_epoch, 1);
    assert_int_equal(partition_state(&cluster)->isr.count, 2);
    fixture_call_free(&call);
    fixture_stop(&cluster.fixture);
}

static void a_leader_elected_unclean_recovers(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    fixture_configure(&cluster.fixture, 2, "a", "unclean.leader.election.enable", " True ");
    struct request_params alone = {.version = 3, .broker = 1, .isr = {1}};
    assert_int_equal(alter_error(&cluster, &alone), 0);
    assert_int_equal(heartbeat(&cluster, 1, true, false), 0);
    assert_int_equal(partition_state(&cluster)->leader, 2);
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERING);
    struct request_params still = {.version = 3, .broker = 2, .recovery = 1, .isr = {2}};
    assert_int_equal(alter_error(&cluster, &still), 0);
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERING);
    struct request_params with_follower = {.version = 3, .broker = 2, .recovery = 1, .isr = {2, 3}};
    assert_int_equal(alter_error(&cluster, &with_follower), KAFKA_INVALID_REQUEST);
    struct alter_partition_response_partition part;
    struct request_params expand = {.version = 3, .broker = 2, .isr = {2, 3}};
    assert_int_equal(alter_isr(&cluster, &expand, &part), 0);
    assert_int_equal(part.error_code, 0);
    assert_int_equal(part.leader_recovery_state, IMAGE_RECOVERED);
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERED);
    assert_int_equal(partition_state(&cluster)->isr.count, 2);
    fixture_stop(&cluster.fixture);
}

static void report_unreachable(struct cluster *cluster, int32_t reporter, int32_t id, bool is_hung)
{
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = reporter;
    request.broker_epoch = request.current_metadata_offset = cluster->epochs[reporter];
    request.unreachable_brokers.items = &id;
    request.unreachable_brokers.count = 1;
    request.is_metadata_hung = is_hung;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, WIRE_BROKER_HEARTBEAT, 1, &request);
    assert_int_equal(call.response.heartbeat.error_code, 0);
    fixture_call_free(&call);
}

/* Returns the leader after broker 1 has asked for a successor. */
static int32_t request_move(struct cluster *cluster)
{
    struct request_params params = {
        .version = 3, .broker = 1, .isr = {1, 2, 3}, .is_leader_unreachable = true};
    struct alter_partition_response_partition part;
    assert_int_equal(alter_isr(cluster, &params, &part), 0);
    return partition_state(cluster)->leader;
}

/* Followers that have stopped are silent too, and must not be elected. */
static void leadership_moves_only_if_followers_confirm(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    fixture_configure(&cluster.fixture, 2, "a", "min.insync.replicas", "2");
    assert_int_equal(request_move(&cluster), 1);
    report_unreachable(&cluster, 2, 1, false);
    assert_int_equal(request_move(&cluster), 1);
    assert_int_equal(heartbeat(&cluster, 2, false, false), 0); /* Withdraws the report. */
    report_unreachable(&cluster, 3, 1, false);
    assert_int_equal(request_move(&cluster), 1);
    report_unreachable(&cluster, 2, 1, false);
    assert_int_equal(request_move(&cluster), 2);
    assert_int_equal(partition_state(&cluster)->isr.count, 2);
    assert_true(ids_contain(partition_state(&cluster)->isr, 3));
    fixture_stop(&cluster.fixture);
}

/* Broker 3 is offered first, but its metadata disk hangs. Broker 2 may lead only if it is offered,
 * because it could otherwise lack acks=1 records. */
static void best_offered_successor_is_elected(void **state)
{
    (void)state;
    static const struct {
        int32_t successor_count;
        int32_t leader;
    } offers[] = {{-1, 3}, {0, 3}, {1, 3}, {2, 2}, {INT32_MAX, 2}};
    FOR_EACH(c, offers, ARRAY_LENGTH(offers)) {
        struct cluster cluster;
        cluster_start(&cluster);
        fixture_configure(&cluster.fixture, 2, "a", "min.insync.replicas", "3");
        report_unreachable(&cluster, 3, 1, true);
        struct request_params leaving = {
            .version = 3, .broker = 1, .isr = {3, 2}, .successor_count = c->successor_count};
        assert_int_equal(alter_error(&cluster, &leaving), KAFKA_NEW_LEADER_ELECTED);
        assert_int_equal(partition_state(&cluster)->leader, c->leader);
        fixture_stop(&cluster.fixture);
    }
}

static void leadership_does_not_move_to_hung_disk(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    fixture_configure(&cluster.fixture, 2, "a", "min.insync.replicas", "3");
    report_unreachable(&cluster, 2, 1, true); /* The ISR cannot spare broker 2 yet. */
    report_unreachable(&cluster, 3, 1, false);
    fixture_configure(&cluster.fixture, 2, "a", "min.insync.replicas", "2");
    assert_int_equal(request_move(&cluster), 3);
    assert_int_equal(partition_state(&cluster)->isr.count, 2);
    assert_true(ids_contain(partition_state(&cluster)->isr, 1));
    fixture_stop(&cluster.fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_shrinks_and_expands_its_isr),
        cmocka_unit_test(invalid_isr_changes_are_rejected),
        cmocka_unit_test(leader_can_hand_over_by_leaving_isr),
        cmocka_unit_test(broker_in_controlled_shutdown_cannot_join_isr),
        cmocka_unit_test(leadership_moves_only_if_followers_confirm),
        cmocka_unit_test(best_offered_successor_is_elected),
        cmocka_unit_test(leadership_does_not_move_to_hung_disk),
        cmocka_unit_test(stale_broker_epoch_is_rejected),
        cmocka_unit_test(inactive_controller_returns_not_controller),
        cmocka_unit_test(partitions_succeed_or_fail_independently),
        cmocka_unit_test(a_leader_elected_unclean_recovers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
