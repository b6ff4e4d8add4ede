/* Tests preferred and unclean elections through ElectLeaders. */
#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/elect_leaders.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { ELECT_LEADERS = 43, REASSIGN = 45, PREFERRED = 0, UNCLEAN = 1 };

struct cluster {
    struct fixture fixture;
    int64_t epochs[4]; /* broker epochs, indexed by broker id */
};

/* Creates topics "a" (two partitions) and "b" on brokers 1 and 2, and "c" on broker 3. Broker 1 is
 * then fenced and unfenced, so broker 2 leads "a" and "b". Broker 1 rejoins only the ISR of a-0. */
static void cluster_start(struct cluster *cluster)
{
    fixture_start(&cluster->fixture, NULL, true);
    for (int32_t id = 1; id <= 3; id++) {
        cluster->epochs[id] = fixture_add_broker(&cluster->fixture, id, NULL);
    }
    int32_t first[] = {1, 2};
    int32_t third[] = {3};
    fixture_create_topic_on(&cluster->fixture, "a", 2, first, 2);
    fixture_create_topic_on(&cluster->fixture, "b", 1, first, 2);
    fixture_create_topic_on(&cluster->fixture, "c", 1, third, 1);
    assert_int_equal(fixture_heartbeat(&cluster->fixture, 1, cluster->epochs[1], true, false, NULL),
                     0);
    assert_int_equal(
        fixture_heartbeat(&cluster->fixture, 1, cluster->epochs[1], false, false, NULL), 0);
    struct alter_partition_request request;
    wire_defaults(&wire_alter_partition_request, &request);
    request.broker_id = 2;
    request.broker_epoch = cluster->epochs[2];
    const struct image *image = controller_committed_image(cluster->fixture.controller);
    __typeof__(request.topics.items[0]) topic = {.topic_id = image_topic_by_name(image, "a")->id};
    __typeof__(topic.partitions.items[0]) part;
    wire_struct_defaults(&wire_struct_alter_partition_request_partition, &part);
    part.leader_epoch = fixture_partition(&cluster->fixture, "a", 0)->leader_epoch;
    part.partition_epoch = fixture_partition(&cluster->fixture, "a", 0)->partition_epoch;
    int32_t isr[] = {2, 1};
    part.new_isr.items = isr;
    part.new_isr.count = 2;
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, 56, 2, &request);
    fixture_call_free(&call);
    assert_int_equal(fixture_partition(&cluster->fixture, "a", 0)->isr.count, 2);
    assert_int_equal(fixture_partition(&cluster->fixture, "a", 1)->isr.count, 1);
    assert_int_equal(fixture_partition(&cluster->fixture, "a", 1)->leader, 2);
}

static void fence(struct cluster *cluster, int32_t id)
{
    assert_int_equal(
        fixture_heartbeat(&cluster->fixture, id, cluster->epochs[id], true, false, NULL), 0);
}

/* Sends ElectLeaders for the given partitions, or for all partitions if `topic` is NULL. */
static void send_election(struct cluster *cluster, struct fixture_call *call, int16_t version,
                          int8_t type, const char *topic, int32_t *partitions, int32_t count)
{
    struct elect_leaders_request request;
    wire_defaults(&wire_elect_leaders_request, &request);
    request.election_type = type;
    __typeof__(request.topic_partitions.items[0]) named = {.topic = wire_str(topic)};
    named.partitions.items = partitions;
    named.partitions.count = count;
    request.topic_partitions.items = topic == NULL ? NULL : &named;
    request.topic_partitions.count = topic == NULL ? -1 : 1;
    fixture_exchange(&cluster->fixture, call, ELECT_LEADERS, version, &request);
}

static int16_t elect(struct cluster *cluster, int8_t type, const char *topic, int32_t partition)
{
    struct fixture_call call;
    send_election(cluster, &call, 2, type, topic, &partition, 1);
    const struct elect_leaders_response *response = &call.response.elect_leaders;
    assert_int_equal(response->error_code, 0);
    assert_int_equal(response->replica_election_results.count, 1);
    const __typeof__(response->replica_election_results.items[0]) *out =
        &response->replica_election_results.items[0];
    assert_true(wire_str_is(out->topic, topic));
    assert_int_equal(out->partition_result.count, 1);
    assert_int_equal(out->partition_result.items[0].partition_id, partition);
    int16_t error = out->partition_result.items[0].error_code;
    assert_int_equal(out->partition_result.items[0].error_message.size > 0, error != 0);
    fixture_call_free(&call);
    return error;
}

static void preferred_election_restores_the_first_replica(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    int32_t leader_epoch = fixture_partition(&cluster.fixture, "a", 0)->leader_epoch;
    assert_int_equal(elect(&cluster, PREFERRED, "a", 0), 0);
    const struct image_partition *partition = fixture_partition(&cluster.fixture, "a", 0);
    assert_int_equal(partition->leader, 1);
    assert_int_equal(partition->leader_epoch, leader_epoch + 1);
    assert_int_equal(partition->isr.count, 2);
    assert_int_equal(partition->recovery, IMAGE_RECOVERED);
    assert_int_equal(elect(&cluster, PREFERRED, "a", 0), KAFKA_ELECTION_NOT_NEEDED);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 0)->leader_epoch, leader_epoch + 1);
    fixture_stop(&cluster.fixture);
}

static void preferred_election_errors(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    size_t batches = cluster.fixture.count;
    assert_int_equal(elect(&cluster, PREFERRED, "a", 1), KAFKA_PREFERRED_LEADER_NOT_AVAILABLE);
    assert_int_equal(elect(&cluster, PREFERRED, "a", 2), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(elect(&cluster, PREFERRED, "a", -1), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(elect(&cluster, PREFERRED, "nowhere", 0), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(elect(&cluster, PREFERRED, "c", 0), KAFKA_ELECTION_NOT_NEEDED);
    assert_int_equal(cluster.fixture.count, batches);
    /* A fenced preferred replica cannot be elected. */
    fence(&cluster, 2); /* Broker 1 becomes the leader. */
    fence(&cluster, 1); /* Broker 1 moves to the ELR. */
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 0)->leader, -1);
    assert_int_equal(elect(&cluster, PREFERRED, "a", 0), KAFKA_PREFERRED_LEADER_NOT_AVAILABLE);
    fixture_stop(&cluster.fixture);
}

static void election_of_all_partitions_omits_those_not_needed(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct fixture_call call;
    send_election(&cluster, &call, 2, PREFERRED, NULL, NULL, 0);
    const struct elect_leaders_response *response = &call.response.elect_leaders;
    assert_int_equal(response->error_code, 0);
    /* Topic "c" needs no election and is omitted. */
    assert_int_equal(response->replica_election_results.count, 2);
    const __typeof__(response->replica_election_results.items[0]) *out =
        response->replica_election_results.items;
    int a = wire_str_is(out[0].topic, "a") ? 0 : 1; /* The topic order is unspecified. */
    assert_true(wire_str_is(out[a].topic, "a"));
    assert_int_equal(out[a].partition_result.count, 2);
    assert_int_equal(out[a].partition_result.items[0].error_code, 0);
    assert_int_equal(out[a].partition_result.items[0].error_message.size, -1);
    assert_int_equal(out[a].partition_result.items[1].partition_id, 1);
    assert_int_equal(out[a].partition_result.items[1].error_code,
                     KAFKA_PREFERRED_LEADER_NOT_AVAILABLE);
    assert_true(wire_str_is(out[1 - a].topic, "b"));
    assert_int_equal(out[1 - a].partition_result.count, 1);
    fixture_call_free(&call);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 0)->leader, 1);
    /* Partition a-0 now has its preferred leader, so the next response omits it. */
    send_election(&cluster, &call, 2, PREFERRED, NULL, NULL, 0);
    out = call.response.elect_leaders.replica_election_results.items;
    a = wire_str_is(out[0].topic, "a") ? 0 : 1;
    assert_int_equal(out[a].partition_result.count, 1);
    assert_int_equal(out[a].partition_result.items[0].partition_id, 1);
    fixture_call_free(&call);
    fixture_stop(&cluster.fixture);
}

static void duplicate_partition_is_elected_once(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    int32_t leader_epoch = fixture_partition(&cluster.fixture, "a", 0)->leader_epoch;
    int32_t twice[] = {0, 0};
    struct fixture_call call;
    send_election(&cluster, &call, 1, PREFERRED, "a", twice, 2);
    const __typeof__(call.response.elect_leaders.replica_election_results.items[0]) *out =
        call.response.elect_leaders.replica_election_results.items;
    assert_int_equal(out->partition_result.items[0].error_code, 0);
    assert_int_equal(out->partition_result.items[1].error_code, KAFKA_ELECTION_NOT_NEEDED);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 0)->leader_epoch, leader_epoch + 1);
    fixture_call_free(&call);
    fixture_stop(&cluster.fixture);
}

static void unclean_election_picks_a_live_replica(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(elect(&cluster, UNCLEAN, "a", 1), KAFKA_ELECTION_NOT_NEEDED);
    /* Broker 2 was the only ISR member of a-1. Broker 1 is live but out of sync. */
    fence(&cluster, 2);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 1)->leader, -1);
    assert_int_equal(elect(&cluster, UNCLEAN, "a", 1), 0);
    const struct image_partition *partition = fixture_partition(&cluster.fixture, "a", 1);
    assert_int_equal(partition->leader, 1);
    assert_int_equal(partition->isr.count, 1);
    assert_int_equal(partition->isr.ids[0], 1);
    assert_int_equal(partition->recovery, IMAGE_RECOVERING);
    /* Partition b-0 stays leaderless, because the request did not include it. */
    assert_int_equal(fixture_partition(&cluster.fixture, "b", 0)->leader, -1);
    fence(&cluster, 1);
    assert_int_equal(elect(&cluster, UNCLEAN, "a", 1), KAFKA_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    fixture_stop(&cluster.fixture);
}

/* The partition is being reassigned from [1, 2] to [3, 1]. An unclean election must prefer broker
 * 1, because broker 3, though first in the new assignment, has little data. */
static void unclean_election_avoids_adding_replicas(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct alter_partition_reassignments_request request;
    wire_defaults(&wire_alter_partition_reassignments_request, &request);
    int32_t target[] = {3, 1};
    struct alter_partition_reassignments_request_partition part = {.partition_index = 1};
    part.replicas.items = target;
    part.replicas.count = 2;
    struct alter_partition_reassignments_request_topic topic = {.name = wire_str("a")};
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster.fixture, &call, REASSIGN, 1, &request);
    fixture_call_free(&call);
    const struct image_partition *partition = fixture_partition(&cluster.fixture, "a", 1);
    assert_int_equal(partition->replicas.ids[0], 3);
    assert_int_equal(partition->adding.count, 1);
    fence(&cluster, 2);
    assert_int_equal(elect(&cluster, UNCLEAN, "a", 1), 0);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 1)->leader, 1);
    fence(&cluster, 1);
    /* The adding replica is elected as a last resort. */
    assert_int_equal(elect(&cluster, UNCLEAN, "a", 1), 0);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 1)->leader, 3);
    fixture_stop(&cluster.fixture);
}

static void unknown_election_type_is_rejected(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct fixture_call call;
    int32_t zero = 0;
    send_election(&cluster, &call, 2, 2, "a", &zero, 1);
    const struct elect_leaders_response *response = &call.response.elect_leaders;
    assert_int_equal(response->error_code, KAFKA_INVALID_REQUEST);
    assert_int_equal(
        response->replica_election_results.items[0].partition_result.items[0].error_code,
        KAFKA_INVALID_REQUEST);
    fixture_call_free(&call);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 0)->leader, 2);
    fixture_stop(&cluster.fixture);
}

/* An inactive controller must also set NOT_CONTROLLER on each partition, because ElectLeaders
 * version 0 has no top-level error code. */
static void inactive_controller_returns_not_controller_in_every_version(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    controller_deactivate(cluster.fixture.controller);
    int32_t zero = 0;
    for (int16_t version = 0; version <= 2; version++) {
        struct fixture_call call;
        send_election(&cluster, &call, version, PREFERRED, "a", &zero, 1);
        const struct elect_leaders_response *response = &call.response.elect_leaders;
        assert_int_equal(response->error_code, version == 0 ? 0 : KAFKA_NOT_CONTROLLER);
        assert_int_equal(
            response->replica_election_results.items[0].partition_result.items[0].error_code,
            KAFKA_NOT_CONTROLLER);
        fixture_call_free(&call);
        send_election(&cluster, &call, version, PREFERRED, NULL, NULL, 0);
        assert_int_equal(call.response.elect_leaders.replica_election_results.count, 0);
        fixture_call_free(&call);
    }
    fixture_stop(&cluster.fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(preferred_election_restores_the_first_replica),
        cmocka_unit_test(preferred_election_errors),
        cmocka_unit_test(election_of_all_partitions_omits_those_not_needed),
        cmocka_unit_test(duplicate_partition_is_elected_once),
        cmocka_unit_test(unclean_election_picks_a_live_replica),
        cmocka_unit_test(unclean_election_avoids_adding_replicas),
        cmocka_unit_test(unknown_election_type_is_rejected),
        cmocka_unit_test(inactive_controller_returns_not_controller_in_every_version),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
