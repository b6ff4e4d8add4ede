/* Tests log directory handling (KIP-858). A broker that lost a replica's directory must not lead
 * that partition. */
#include "tests/unit/controller/fixture.h"

#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/assign_replicas_to_dirs.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/partition_change_record.h"
#include "tests/support/test_main.h"
#include "tests/unit/metadata/record_builders.h"

/* Brokers 1 and 2 have one log directory each. Topic "alone" is on broker 1. Topics "both" and
 * "last" are on both brokers, but only broker 1 is in the ISR of "last". */
struct cluster {
    struct fixture fixture;
    int64_t one;
    int64_t two;
    struct uuid first;
    struct uuid second;
    struct uuid replacement;
};

static const struct image_partition *partition_of(const struct cluster *cluster, const char *topic)
{
    return fixture_partition(&cluster->fixture, topic, 0);
}

static void heartbeat(struct cluster *cluster, bool fence)
{
    assert_int_equal(fixture_heartbeat(&cluster->fixture, 1, cluster->one, fence, false, NULL), 0);
}

/* Restarts broker 1 with the given log directories. */
static void restart_with_dirs(struct cluster *cluster, struct uuid *dirs, int32_t count)
{
    heartbeat(cluster, true);
    uint64_t incarnation = 9000 + (uint64_t)cluster->fixture.next_offset;
    assert_int_equal(
        fixture_register_dirs(&cluster->fixture, 1, incarnation, dirs, count, &cluster->one), 0);
    heartbeat(cluster, false);
    assert_false(image_broker(controller_committed_image(cluster->fixture.controller), 1)->fenced);
}

static struct broker_heartbeat_response report_offline(struct cluster *cluster, struct uuid *dirs,
                                                       int32_t count)
{
    struct broker_heartbeat_request request;
    wire_defaults(&wire_broker_heartbeat_request, &request);
    request.broker_id = 1;
    request.broker_epoch = cluster->one;
    request.current_metadata_offset = cluster->fixture.next_offset - 1;
    request.offline_log_dirs.items = dirs;
    request.offline_log_dirs.count = count;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, 63, 1, &request);
    struct broker_heartbeat_response response = call.response.heartbeat;
    assert_int_equal(response.error_code, 0);
    fixture_call_free(&call);
    return response;
}

/* Sends AlterPartition as `leader` and returns the partition's error code. */
static int16_t alter_isr(struct cluster *cluster, const char *name, int32_t leader, int32_t *isr,
                         int32_t count)
{
    struct alter_partition_request request;
    wire_defaults(&wire_alter_partition_request, &request);
    request.broker_id = leader;
    request.broker_epoch = leader == 1 ? cluster->one : cluster->two;
    const struct image *image = controller_committed_image(cluster->fixture.controller);
    __typeof__(request.topics.items[0]) topic = {.topic_id = image_topic_by_name(image, name)->id};
    __typeof__(topic.partitions.items[0]) part;
    wire_struct_defaults(&wire_struct_alter_partition_request_partition, &part);
    part.leader_epoch = partition_of(cluster, name)->leader_epoch;
    part.partition_epoch = partition_of(cluster, name)->partition_epoch;
    part.new_isr.items = isr;
    part.new_isr.count = count;
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, 56, 2, &request);
    int16_t error = call.response.alter_partition.topics.items[0].partitions.items[0].error_code;
    fixture_call_free(&call);
    return error;
}

static void cluster_start(struct cluster *cluster)
{
    fixture_start(&cluster->fixture, NULL, true);
    cluster->first = uuid_from_number(5001);
    cluster->second = uuid_from_number(6001);
    cluster->replacement = uuid_from_number(7001);
    cluster->one = fixture_add_broker(&cluster->fixture, 1, NULL);
    cluster->two = fixture_add_broker(&cluster->fixture, 2, NULL);
    int32_t replicas[] = {1, 2};
    fixture_create_topic_on(&cluster->fixture, "alone", 1, replicas, 1);
    fixture_create_topic_on(&cluster->fixture, "both", 1, replicas, 2);
    fixture_create_topic_on(&cluster->fixture, "last", 1, replicas, 2);
    int32_t one = 1;
    assert_int_equal(alter_isr(cluster, "last", 1, &one, 1), 0);
    assert_true(uuid_equal(&partition_of(cluster, "alone")->directories[0], &cluster->first));
}

static void expand_isr(struct cluster *cluster)
{
    int32_t isr[] = {2, 1};
    assert_int_equal(alter_isr(cluster, "both", 2, isr, 2), 0);
    assert_int_equal(partition_of(cluster, "both")->isr.count, 2);
}

static int16_t elect(struct cluster *cluster, const char *topic, int8_t type)
{
    struct elect_leaders_request request;
    wire_defaults(&wire_elect_leaders_request, &request);
    request.election_type = type;
    int32_t zero = 0;
    __typeof__(request.topic_partitions.items[0]) named = {.topic = wire_str(topic)};
    named.partitions.items = &zero;
    named.partitions.count = 1;
    request.topic_partitions.items = &named;
    request.topic_partitions.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, 43, 2, &request);
    int16_t error = call.response.elect_leaders.replica_election_results.items[0]
                        .partition_result.items[0]
                        .error_code;
    fixture_call_free(&call);
    return error;
}

static bool replica_is_in_dir(const struct cluster *cluster, const char *topic, int32_t index,
                              const struct uuid *directory)
{
    return uuid_equal(&partition_of(cluster, topic)->directories[index], directory);
}

static int16_t assign(struct cluster *cluster, int64_t epoch, const char *name, int32_t partition,
                      const struct uuid *directory);

/* The old directory may only be unmounted, so a sole replica starts empty only after an unclean
 * election. Apache Kafka 4.4.0 accepts the assignment. */
static void sole_replica_waits_for_its_directory(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    int32_t old_leader_epoch = partition_of(&cluster, "alone")->leader_epoch;
    restart_with_dirs(&cluster, &cluster.replacement, 1);
    assert_int_equal(partition_of(&cluster, "alone")->leader, -1);
    assert_int_equal(assign(&cluster, cluster.one, "alone", 0, &cluster.replacement),
                     KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_of(&cluster, "alone")->leader, -1);
    assert_true(replica_is_in_dir(&cluster, "alone", 0, &cluster.first));
    assert_int_equal(elect(&cluster, "alone", 1), KAFKA_NONE);
    assert_int_equal(partition_of(&cluster, "alone")->leader, 1);
    assert_true(partition_of(&cluster, "alone")->leader_epoch > old_leader_epoch);
    assert_true(replica_is_in_dir(&cluster, "alone", 0, &cluster.replacement));
    assert_int_equal(partition_of(&cluster, "last")->leader, -1);
    assert_true(replica_is_in_dir(&cluster, "last", 0, &cluster.first));
    fixture_stop(&cluster.fixture);
}

static void broker_with_empty_disk_is_not_elected(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    restart_with_dirs(&cluster, &cluster.replacement, 1);
    assert_int_equal(partition_of(&cluster, "last")->leader, -1);
    assert_int_equal(partition_of(&cluster, "last")->isr.count, 0);
    assert_int_equal(partition_of(&cluster, "last")->elr.count, 0);
    assert_int_equal(partition_of(&cluster, "last")->last_known_elr.ids[0], 1);
    assert_int_equal(assign(&cluster, cluster.one, "last", 0, &cluster.replacement),
                     KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_of(&cluster, "both")->leader, 2);
    /* Fencing and unfencing the broker does not make it electable. */
    heartbeat(&cluster, true);
    heartbeat(&cluster, false);
    assert_int_equal(partition_of(&cluster, "last")->leader, -1);
    assert_int_equal(elect(&cluster, "last", 0), KAFKA_PREFERRED_LEADER_NOT_AVAILABLE);
    /* The broker is elected once it returns with its original directory. */
    restart_with_dirs(&cluster, &cluster.first, 1);
    assert_int_equal(partition_of(&cluster, "last")->leader, 1);
    assert_int_equal(partition_of(&cluster, "last")->recovery, IMAGE_RECOVERING);
    fixture_stop(&cluster.fixture);
}

static void unclean_election_recovers_from_a_lost_directory(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    restart_with_dirs(&cluster, &cluster.replacement, 1);
    /* An unclean election prefers a replica that still has its log directory. */
    assert_int_equal(elect(&cluster, "last", 1), 0);
    assert_int_equal(partition_of(&cluster, "last")->leader, 2);
    assert_int_equal(partition_of(&cluster, "last")->recovery, IMAGE_RECOVERING);
    fixture_stop(&cluster.fixture);
    cluster_start(&cluster);
    restart_with_dirs(&cluster, &cluster.replacement, 1);
    assert_int_equal(fixture_heartbeat(&cluster.fixture, 2, cluster.two, true, false, NULL), 0);
    assert_int_equal(elect(&cluster, "last", 1), 0);
    assert_int_equal(partition_of(&cluster, "last")->leader, 1);
    assert_int_equal(partition_of(&cluster, "last")->recovery, IMAGE_RECOVERING);
    assert_true(replica_is_in_dir(&cluster, "last", 0, &cluster.replacement));
    heartbeat(&cluster, true);
    assert_int_equal(partition_of(&cluster, "last")->leader, -1);
    heartbeat(&cluster, false);
    assert_int_equal(partition_of(&cluster, "last")->leader, 1);
    fixture_stop(&cluster.fixture);
}

/* A follower that lost its log directory cannot rejoin the ISR until it has reported a new one,
 * because the leader's AlterPartition request could predate the loss of the data. */
static void follower_must_report_new_directory_before_joining_isr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    int32_t isr[] = {2, 1};
    struct uuid broker2_dir = uuid_from_number(5002);
    restart_with_dirs(&cluster, &cluster.replacement, 1);
    assert_int_equal(alter_isr(&cluster, "both", 2, isr, 2), KAFKA_INELIGIBLE_REPLICA);
    /* The metadata still has the old directory. */
    assert_true(replica_is_in_dir(&cluster, "both", 0, &cluster.first));
    assert_int_equal(assign(&cluster, cluster.one, "both", 0, &cluster.replacement), 0);
    expand_isr(&cluster);
    assert_true(replica_is_in_dir(&cluster, "both", 0, &cluster.replacement));
    assert_true(replica_is_in_dir(&cluster, "both", 1, &broker2_dir));
    assert_int_equal(elect(&cluster, "both", 0), 0);
    assert_int_equal(partition_of(&cluster, "both")->leader, 1);
    /* If the broker restarts with several new log directories, the replica is assigned to the one
     * that it reports in AssignReplicasToDirs. */
    struct uuid several[] = {uuid_from_number(8001), uuid_from_number(8002)};
    restart_with_dirs(&cluster, several, 2);
    assert_int_equal(alter_isr(&cluster, "both", 2, isr, 2), KAFKA_INELIGIBLE_REPLICA);
    assert_true(replica_is_in_dir(&cluster, "both", 0, &cluster.replacement));
    assert_int_equal(assign(&cluster, cluster.one, "both", 0, &several[1]), 0);
    expand_isr(&cluster);
    assert_true(replica_is_in_dir(&cluster, "both", 0, &several[1]));
    assert_int_equal(elect(&cluster, "both", 0), 0);
    fixture_stop(&cluster.fixture);
}

static void adding_a_directory_keeps_existing_assignments(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct uuid more[] = {cluster.first, cluster.second};
    restart_with_dirs(&cluster, more, 2);
    assert_int_equal(partition_of(&cluster, "alone")->leader, 1);
    expand_isr(&cluster);
    assert_true(replica_is_in_dir(&cluster, "both", 0, &cluster.first));
    fixture_stop(&cluster.fixture);
}

static void directory_failure_fails_over_its_partitions(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct uuid more[] = {cluster.second, cluster.first};
    restart_with_dirs(&cluster, more, 2);
    expand_isr(&cluster);
    assert_int_equal(elect(&cluster, "both", 0), 0);
    /* This topic is not assigned to the directory that fails. */
    fixture_create_topic_on(&cluster.fixture, "elsewhere", 1, (int32_t[]){1}, 1);
    report_offline(&cluster, &cluster.first, 1);
    const struct image *image = controller_committed_image(cluster.fixture.controller);
    assert_int_equal(image_broker(image, 1)->log_dir_count, 1);
    assert_true(uuid_equal(&image_broker(image, 1)->log_dirs[0], &cluster.second));
    assert_int_equal(partition_of(&cluster, "both")->leader, 2);
    assert_int_equal(partition_of(&cluster, "both")->isr.count, 1);
    assert_int_equal(partition_of(&cluster, "alone")->leader, -1);
    assert_int_equal(partition_of(&cluster, "alone")->isr.count, 0);
    assert_int_equal(partition_of(&cluster, "alone")->elr.ids[0], 1);
    assert_int_equal(partition_of(&cluster, "last")->leader, -1);
    assert_int_equal(partition_of(&cluster, "last")->elr.ids[0], 1);
    assert_int_equal(assign(&cluster, cluster.one, "last", 0, &cluster.second),
                     KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_of(&cluster, "elsewhere")->leader, 1);
    /* Reporting the same offline directory again writes no metadata records. Nor does reporting all
     * directories offline, because such a broker shuts itself down. */
    size_t batches = cluster.fixture.count;
    report_offline(&cluster, &cluster.first, 1);
    report_offline(&cluster, more, 2);
    assert_int_equal(cluster.fixture.count, batches);
    assert_int_equal(assign(&cluster, cluster.one, "both", 0, &cluster.second), 0);
    expand_isr(&cluster);
    assert_true(replica_is_in_dir(&cluster, "both", 0, &cluster.second));
    fixture_stop(&cluster.fixture);
}

static void offline_directories_are_recorded_before_unfencing(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct uuid more[] = {cluster.first, cluster.second};
    restart_with_dirs(&cluster, more, 2);
    heartbeat(&cluster, true);
    assert_true(report_offline(&cluster, &cluster.first, 1).is_fenced);
    assert_false(report_offline(&cluster, &cluster.first, 1).is_fenced);
    assert_int_equal(partition_of(&cluster, "last")->leader, -1);
    fixture_stop(&cluster.fixture);
}

/* AlterPartition must replace a leader whose log directory is LOST. This controller never creates
 * that state, but another implementation might, so the test writes the record directly. */
static void alter_partition_replaces_leader_with_lost_directory(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    controller_deactivate(cluster.fixture.controller);
    struct partition_change_record lost;
    wire_defaults(&wire_partition_change_record, &lost);
    lost.topic_id =
        image_topic_by_name(controller_committed_image(cluster.fixture.controller), "both")->id;
    lost.partition_id = 0;
    struct uuid directories[] = {uuid_from_number(DIRECTORY_LOST), uuid_from_number(5002)};
    lost.directories.items = directories;
    lost.directories.count = 2;
    struct record_list records = {0};
    record_list_add(&records, RECORD_PARTITION_CHANGE, 2, &lost);
    fixture_preload(&cluster.fixture, &records);
    cluster.fixture.epoch = 2;
    controller_activate(cluster.fixture.controller, 2);
    fixture_commit(&cluster.fixture);
    assert_int_equal(partition_of(&cluster, "both")->leader, 1);
    int32_t same[] = {1, 2};
    assert_int_equal(alter_isr(&cluster, "both", 1, same, 2), KAFKA_NEW_LEADER_ELECTED);
    assert_int_equal(partition_of(&cluster, "both")->leader, 2);
    assert_int_equal(partition_of(&cluster, "both")->leader_epoch, 1);
    fixture_stop(&cluster.fixture);
}

/* Sends AssignReplicasToDirs as broker 1. Returns the top-level error if there is one, otherwise
 * the partition's. */
static int16_t assign(struct cluster *cluster, int64_t epoch, const char *name, int32_t partition,
                      const struct uuid *directory)
{
    const struct image *image = controller_committed_image(cluster->fixture.controller);
    const struct image_topic *topic = image_topic_by_name(image, name);
    struct assign_replicas_to_dirs_request request;
    wire_defaults(&wire_assign_replicas_to_dirs_request, &request);
    request.broker_id = 1;
    request.broker_epoch = epoch;
    __typeof__(request.directories.items[0].topics.items[0].partitions.items[0]) part = {partition};
    __typeof__(request.directories.items[0].topics.items[0]) requested = {
        .topic_id = topic == NULL ? uuid_from_number(77) : topic->id};
    requested.partitions.items = &part;
    requested.partitions.count = 1;
    __typeof__(request.directories.items[0]) named = {.id = *directory};
    named.topics.items = &requested;
    named.topics.count = 1;
    request.directories.items = &named;
    request.directories.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, 73, 0, &request);
    const struct assign_replicas_to_dirs_response *response = &call.response.assign_dirs;
    int16_t error = response->error_code;
    if (error == 0) {
        assert_true(uuid_equal(&response->directories.items[0].id, directory));
        assert_true(uuid_equal(&response->directories.items[0].topics.items[0].topic_id,
                               &requested.topic_id));
        assert_int_equal(
            response->directories.items[0].topics.items[0].partitions.items[0].partition_index,
            partition);
        error = response->directories.items[0].topics.items[0].partitions.items[0].error_code;
    }
    fixture_call_free(&call);
    return error;
}

static void assign_replicas_to_dirs_updates_the_directory(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct uuid several[] = {cluster.first, uuid_from_number(8002)};
    restart_with_dirs(&cluster, several, 2);
    expand_isr(&cluster);
    int32_t epoch = partition_of(&cluster, "both")->partition_epoch;
    struct uuid second = partition_of(&cluster, "both")->directories[1];
    assert_int_equal(assign(&cluster, cluster.one, "both", 0, &several[1]), 0);
    assert_true(replica_is_in_dir(&cluster, "both", 0, &several[1]));
    /* Broker 2's directory is unchanged. */
    assert_true(replica_is_in_dir(&cluster, "both", 1, &second));
    assert_int_equal(partition_of(&cluster, "both")->partition_epoch, epoch + 1);
    assert_int_equal(partition_of(&cluster, "both")->isr.count, 2);
    /* Repeating the assignment changes nothing. */
    assert_int_equal(assign(&cluster, cluster.one, "both", 0, &several[1]), 0);
    assert_int_equal(partition_of(&cluster, "both")->partition_epoch, epoch + 1);

    assert_int_equal(assign(&cluster, cluster.one, "both", 1, &cluster.first),
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(assign(&cluster, cluster.one, "nowhere", 0, &cluster.first),
                     KAFKA_UNKNOWN_TOPIC_ID);
    assert_int_equal(assign(&cluster, cluster.one - 1, "both", 0, &cluster.first),
                     KAFKA_STALE_BROKER_EPOCH);
    int32_t two = 2;
    fixture_create_topic_on(&cluster.fixture, "hers", 1, &two, 1);
    assert_int_equal(assign(&cluster, cluster.one, "hers", 0, &cluster.first),
                     KAFKA_NOT_LEADER_OR_FOLLOWER);
    fixture_stop(&cluster.fixture);
}

static void a_lost_directory_takes_leadership_away(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct uuid lost = uuid_from_number(DIRECTORY_LOST);
    assert_int_equal(partition_of(&cluster, "both")->leader, 1);
    assert_int_equal(assign(&cluster, cluster.one, "both", 0, &lost), 0);
    assert_int_equal(partition_of(&cluster, "both")->leader, 2);
    assert_int_equal(partition_of(&cluster, "both")->isr.count, 1);
    assert_true(replica_is_in_dir(&cluster, "both", 0, &lost));
    /* The last ISR member loses leadership but stays in the ELR. */
    assert_int_equal(assign(&cluster, cluster.one, "last", 0, &lost), 0);
    assert_int_equal(partition_of(&cluster, "last")->leader, -1);
    assert_int_equal(partition_of(&cluster, "last")->isr.count, 0);
    assert_int_equal(partition_of(&cluster, "last")->elr.ids[0], 1);
    /* The broker is elected again only after it reports that the replica is readable. */
    restart_with_dirs(&cluster, &cluster.first, 1);
    assert_int_equal(partition_of(&cluster, "last")->leader, -1);
    assert_int_equal(assign(&cluster, cluster.one, "last", 0, &cluster.first), 0);
    assert_int_equal(partition_of(&cluster, "last")->leader, 1);
    assert_true(replica_is_in_dir(&cluster, "last", 0, &cluster.first));
    fixture_stop(&cluster.fixture);
}

/* One request assigns the partition to both an online and an offline directory. Only the first
 * assignment is applied. */
static void duplicate_directory_assignment_is_rejected(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    heartbeat(&cluster, true);
    assert_int_equal(partition_of(&cluster, "last")->leader, -1);
    restart_with_dirs(&cluster, (struct uuid[]){cluster.first, cluster.replacement}, 2);
    const struct image *image = controller_committed_image(cluster.fixture.controller);
    struct assign_replicas_to_dirs_request request;
    wire_defaults(&wire_assign_replicas_to_dirs_request, &request);
    request.broker_id = 1;
    request.broker_epoch = cluster.one;
    __typeof__(request.directories.items[0].topics.items[0].partitions.items[0]) part = {0};
    __typeof__(request.directories.items[0].topics.items[0]) requested = {
        .topic_id = image_topic_by_name(image, "last")->id};
    requested.partitions.items = &part;
    requested.partitions.count = 1;
    __typeof__(request.directories.items[0]) named[] = {{.id = cluster.replacement},
                                                        {.id = cluster.second}};
    named[0].topics.items = named[1].topics.items = &requested;
    named[0].topics.count = named[1].topics.count = 1;
    request.directories.items = named;
    request.directories.count = 2;
    struct fixture_call call;
    fixture_exchange(&cluster.fixture, &call, 73, 0, &request);
    const struct assign_replicas_to_dirs_response *result = &call.response.assign_dirs;
    for (int32_t i = 0; i < 2; i++) {
        assert_int_equal(
            result->directories.items[i].topics.items[0].partitions.items[0].error_code,
            i == 0 ? 0 : KAFKA_INVALID_REQUEST);
    }
    fixture_call_free(&call);
    assert_true(replica_is_in_dir(&cluster, "last", 0, &cluster.replacement));
    assert_int_equal(partition_of(&cluster, "last")->leader, 1);
    assert_int_equal(partition_of(&cluster, "last")->isr.count, 1);
    fixture_stop(&cluster.fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(broker_with_empty_disk_is_not_elected),
        cmocka_unit_test(unclean_election_recovers_from_a_lost_directory),
        cmocka_unit_test(sole_replica_waits_for_its_directory),
        cmocka_unit_test(follower_must_report_new_directory_before_joining_isr),
        cmocka_unit_test(adding_a_directory_keeps_existing_assignments),
        cmocka_unit_test(directory_failure_fails_over_its_partitions),
        cmocka_unit_test(alter_partition_replaces_leader_with_lost_directory),
        cmocka_unit_test(offline_directories_are_recorded_before_unfencing),
        cmocka_unit_test(assign_replicas_to_dirs_updates_the_directory),
        cmocka_unit_test(a_lost_directory_takes_leadership_away),
        cmocka_unit_test(duplicate_directory_assignment_is_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
