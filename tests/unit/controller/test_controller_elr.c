/* Tests how replicas enter and leave the eligible leader replicas (ELR, KIP-966), and elections
 * from the ELR. */
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/assign_replicas_to_dirs.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/unregister_broker.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/elr_fixture.h"

enum { ELECT = 43, REASSIGN = 45, UNREGISTER = 64, ASSIGN_DIRECTORIES = 73 };

static int16_t elect(struct cluster *cluster, int8_t type)
{
    struct elect_leaders_request request;
    wire_defaults(&wire_elect_leaders_request, &request);
    request.election_type = type;
    int32_t zero = 0;
    __typeof__(request.topic_partitions.items[0]) named = {.topic = wire_str("a")};
    named.partitions.items = &zero;
    named.partitions.count = 1;
    request.topic_partitions.items = &named;
    request.topic_partitions.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, ELECT, 2, &request);
    int16_t error = call.response.elect_leaders.replica_election_results.items[0]
                        .partition_result.items[0]
                        .error_code;
    fixture_call_free(&call);
    return error;
}

static int16_t reassign(struct cluster *cluster, int32_t *to, int32_t count)
{
    struct alter_partition_reassignments_request request;
    wire_defaults(&wire_alter_partition_reassignments_request, &request);
    request.allow_replication_factor_change = true;
    struct alter_partition_reassignments_request_partition part = {0};
    part.replicas.items = to;
    part.replicas.count = count;
    struct alter_partition_reassignments_request_topic topic = {.name = wire_str("a")};
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, REASSIGN, 1, &request);
    int16_t error = call.response.reassignments.responses.items[0].partitions.items[0].error_code;
    fixture_call_free(&call);
    return error;
}

static void replica_leaving_isr_below_min_isr_joins_elr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    /* The ISR still meets the minimum, so broker 2 does not enter the ELR. */
    ASSERT_PARTITION(&cluster, 1, "1 3", "", "");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 0}), 0);
    ASSERT_PARTITION(&cluster, 1, "1", "3", "");
    fence(&cluster, 1);
    ASSERT_PARTITION(&cluster, 3, "3", "1", ""); /* Broker 3 is elected from the ELR. */
    fence(&cluster, 3);
    ASSERT_PARTITION(&cluster, -1, "", "1 3", "3");
    unfence(&cluster, 3);
    ASSERT_PARTITION(&cluster, 3, "3", "1", "");
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERED);
    /* The ELR is cleared when the ISR reaches min.insync.replicas again. */
    assert_int_equal(alter_isr(&cluster, (int32_t[]){3, 2, 0}), 0);
    ASSERT_PARTITION(&cluster, 3, "3 2", "", "");
    fixture_stop(&cluster.fixture);
}

static void replica_outside_elr_is_not_elected(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    fence(&cluster, 2);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    fence(&cluster, 3);
    fence(&cluster, 1);
    ASSERT_PARTITION(&cluster, -1, "", "1 3", "1");
    unfence(&cluster, 2);
    ASSERT_PARTITION(&cluster, -1, "", "1 3", "1");
    assert_int_equal(elect(&cluster, 0), KAFKA_PREFERRED_LEADER_NOT_AVAILABLE);
    unfence(&cluster, 3);
    ASSERT_PARTITION(&cluster, 3, "3", "1", "");
    fixture_stop(&cluster.fixture);
}

static void election_prefers_isr_then_elr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "3");
    fixture_configure(&cluster.fixture, TOPIC_RESOURCE, "a", "unclean.leader.election.enable",
                      "true");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    ASSERT_PARTITION(&cluster, 1, "1 3", "2", "");
    fence(&cluster, 1);
    /* ISR member 3 is preferred to ELR member 2, despite the assignment order. */
    ASSERT_PARTITION(&cluster, 3, "3", "1 2", "");
    fence(&cluster, 3);
    /* Broker 2 is elected from the ELR, which is not an unclean election. */
    ASSERT_PARTITION(&cluster, 2, "2", "1 3", "");
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERED);
    fixture_stop(&cluster.fixture);
}

static void unclean_election_clears_elr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    fence(&cluster, 3);
    fence(&cluster, 1);
    ASSERT_PARTITION(&cluster, -1, "", "1 3", "1");
    assert_int_equal(elect(&cluster, 1), 0);
    ASSERT_PARTITION(&cluster, 2, "2", "", "");
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERING);
    fixture_stop(&cluster.fixture);
}

static void count_unclean_lines(void *count, const struct logger_record *record)
{
    *(int *)count += strstr(record->message, "unclean") != NULL;
}

static void election_from_elr_while_recovering_is_clean(UNUSED void **state)
{
    struct cluster cluster;
    int lines = 0;
    cluster_start(&cluster, "2");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    fence(&cluster, 3);
    fence(&cluster, 1);
    *(struct logger *)(uintptr_t)env_logger(cluster.fixture.env) =
        (struct logger){.level = LOGGER_INFO, .sink = count_unclean_lines, .ctx = &lines};
    assert_int_equal(elect(&cluster, 1), 0);
    assert_true(lines > 0);
    int32_t clean_since_epoch = partition_state(&cluster)->clean_since_epoch;
    fence(&cluster, 2);
    ASSERT_PARTITION(&cluster, -1, "", "2", "2");
    lines = 0;
    unfence(&cluster, 2);
    assert_int_equal(partition_state(&cluster)->leader, 2);
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERING);
    /* The metric is counted with the warning, and the history's event follows this epoch. */
    assert_int_equal(lines, 0);
    assert_int_equal(partition_state(&cluster)->clean_since_epoch, clean_since_epoch);
    fixture_stop(&cluster.fixture);
}

static void clean_restart_keeps_broker_in_elr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&cluster, id);
    }
    ASSERT_PARTITION(&cluster, -1, "", "1 2", "1");
    restart(&cluster, 2, true);
    ASSERT_PARTITION(&cluster, -1, "", "1 2", "1");
    unfence(&cluster, 2);
    ASSERT_PARTITION(&cluster, 2, "2", "1", "");
    fixture_stop(&cluster.fixture);
}

static void unclean_restart_removes_broker_from_elr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&cluster, id);
    }
    restart(&cluster, 2, false);
    ASSERT_PARTITION(&cluster, -1, "", "1", "1");
    unfence(&cluster, 2);
    ASSERT_PARTITION(&cluster, -1, "", "1", "1");
    unfence(&cluster, 1);
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERED);
    /* A leader that restarts uncleanly before it is fenced also leaves the ISR and ELR. */
    restart(&cluster, 1, false);
    ASSERT_PARTITION(&cluster, -1, "", "", "1");
    fixture_stop(&cluster.fixture);
}

static void unclean_restart_of_isr_member_skips_elr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "3");
    restart(&cluster, 2, false);
    ASSERT_PARTITION(&cluster, 1, "1 3", "", "");
    restart(&cluster, 3, true);
    ASSERT_PARTITION(&cluster, 1, "1", "3", "");
    fixture_stop(&cluster.fixture);
}

static void missing_directory_counts_as_unclean_restart(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&cluster, id);
    }
    struct uuid dirs[] = {uuid_from_number(5002), uuid_from_number(8000)};
    int64_t epoch = -1;
    /* Adding a log directory keeps the broker in the ELR. */
    assert_int_equal(fixture_register_dirs(&cluster.fixture, 2, 9901, dirs, 2, &epoch), 0);
    ASSERT_PARTITION(&cluster, -1, "", "1 2", "1");
    /* Dropping a log directory removes the broker from the ELR. */
    assert_int_equal(fixture_register_dirs(&cluster.fixture, 2, 9902, dirs, 1, &epoch), 0);
    ASSERT_PARTITION(&cluster, -1, "", "1", "1");
    fixture_stop(&cluster.fixture);
}

static void last_known_leader_waits_for_elr_members(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&cluster, id);
    }
    restart(&cluster, 1, false);
    unfence(&cluster, 1);
    /* Broker 1 restarted uncleanly and may have lost records. The partition must stay leaderless
     * until broker 2, which is in the ELR, returns. */
    ASSERT_PARTITION(&cluster, -1, "", "2", "1");
    unfence(&cluster, 2);
    ASSERT_PARTITION(&cluster, 2, "2", "", "");
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERED);
    fixture_stop(&cluster.fixture);
}

static void last_known_leader_is_elected_when_elr_is_empty(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&cluster, id);
    }
    restart(&cluster, 2, false);
    restart(&cluster, 1, false);
    ASSERT_PARTITION(&cluster, -1, "", "", "1");
    unfence(&cluster, 2);
    unfence(&cluster, 3);
    /* The ISR and ELR are both empty, so the controller must wait for the last known leader, broker
     * 1. It may have more records than brokers 2 and 3. */
    ASSERT_PARTITION(&cluster, -1, "", "", "1");
    unfence(&cluster, 1);
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERING);
    fixture_stop(&cluster.fixture);
}

static void a_broker_that_is_unregistered_is_not_eligible(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 0}), 0);
    ASSERT_PARTITION(&cluster, 1, "1", "3", "");
    struct unregister_broker_request request = {.broker_id = 3};
    struct fixture_call call;
    fixture_exchange(&cluster.fixture, &call, UNREGISTER, 0, &request);
    fixture_call_free(&call);
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    fixture_stop(&cluster.fixture);
}

static void lowering_min_isr_clears_elr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "3");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    ASSERT_PARTITION(&cluster, 1, "1 3", "2", "");
    size_t batches = cluster.fixture.count;
    assert_int_equal(configure(&cluster.fixture, TOPIC_RESOURCE, "a", "2"), 0);
    /* One atomic batch changes the config and clears the ELR. */
    assert_int_equal(cluster.fixture.count, batches + 1);
    ASSERT_PARTITION(&cluster, 1, "1 3", "", "");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 0}), 0);
    ASSERT_PARTITION(&cluster, 1, "1", "3", "");
    assert_int_equal(configure(&cluster.fixture, BROKER_RESOURCE, "", "1"), 0);
    ASSERT_PARTITION(&cluster, 1, "1", "3",
                     /* The ELR is unchanged, because the topic's min.insync.replicas overrides the
                      * lowered cluster-wide value. */
                     "");
    assert_int_equal(configure(&cluster.fixture, TOPIC_RESOURCE, "a", NULL), 0);
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    /* A min.insync.replicas above the replica count acts like the replica count. */
    assert_int_equal(configure(&cluster.fixture, BROKER_RESOURCE, "", "9"), 0);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 2, 3, 0}), 0);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 2, 0}), 0);
    ASSERT_PARTITION(&cluster, 1, "1 2", "3", "");
    fixture_stop(&cluster.fixture);
}

static void lowering_min_isr_keeps_elr_of_offline_partition(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&cluster, id);
    }
    ASSERT_PARTITION(&cluster, -1, "", "1 2", "1");
    assert_int_equal(configure(&cluster.fixture, TOPIC_RESOURCE, "a", "1"), 0);
    ASSERT_PARTITION(&cluster, -1, "", "1 2", "1");
    unfence(&cluster, 2);
    /* The high watermark can now advance without broker 1, so the ELR is cleared. */
    ASSERT_PARTITION(&cluster, 2, "2", "", "");
    fixture_stop(&cluster.fixture);
}

static void only_replicas_are_eligible(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "3");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    ASSERT_PARTITION(&cluster, 1, "1 3", "2", "");
    assert_int_equal(reassign(&cluster, (int32_t[]){1, 3, 4}, 3), 0);
    ASSERT_PARTITION(&cluster, 1, "1 3", "2", "");
    /* Broker 4 joins the ISR, which completes the reassignment and removes broker 2. */
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 4, 0}), 0);
    assert_int_equal(partition_state(&cluster)->replicas.count, 3);
    ASSERT_PARTITION(&cluster, 1, "1 4", "3", "");
    fixture_stop(&cluster.fixture);
}

static void cancelled_reassignment_falls_back_to_elr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "3");
    fence(&cluster, 3);
    assert_int_equal(reassign(&cluster, (int32_t[]){4, 3}, 2), 0);
    /* The reassignment still waits for broker 3 to join the ISR. */
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 2, 4, 0}), 0);
    assert_int_equal(partition_state(&cluster)->adding.count, 1);
    unfence(&cluster, 3);
    assert_int_equal(configure(&cluster.fixture, TOPIC_RESOURCE, "a", "4"), 0);
    fence(&cluster, 1);
    fence(&cluster, 2);
    ASSERT_PARTITION(&cluster, 4, "4", "1 2", "");
    assert_int_equal(reassign(&cluster, NULL, -1), 0);
    assert_int_equal(partition_state(&cluster)->adding.count, 0);
    ASSERT_PARTITION(&cluster, -1, "", "1 2", "1"); /* Broker 4 has deleted its log. */
    unfence(&cluster, 2);
    ASSERT_PARTITION(&cluster, 2, "2", "1", "");
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERED);
    fixture_stop(&cluster.fixture);
}

/* Electing the reassignment's target replica from the ELR must also complete the reassignment. The
 * other replicas never return, so no later AlterPartition request would complete it. */
static void election_from_elr_completes_reassignment(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&cluster, id);
    }
    ASSERT_PARTITION(&cluster, -1, "", "1 2", "1");
    assert_int_equal(reassign(&cluster, (int32_t[]){2}, 1), 0);
    assert_int_equal(partition_state(&cluster)->removing.count, 2);
    unfence(&cluster, 2);
    ASSERT_PARTITION(&cluster, 2, "2", "", "");
    assert_int_equal(partition_state(&cluster)->removing.count, 0);
    assert_int_equal(partition_state(&cluster)->replicas.count, 1);
    fixture_stop(&cluster.fixture);
}

static void replica_recreated_in_new_directory_leaves_elr(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 0}), 0);
    /* Broker 3 restarts with an extra log directory, then reports its original directory
     * offline. */
    struct uuid dirs[] = {uuid_from_number(8000), uuid_from_number(5003)};
    controller_broker_disconnected(cluster.fixture.controller, 3, cluster.epochs[3]);
    assert_int_equal(fixture_register_dirs(&cluster.fixture, 3, 9901, dirs, 2, &cluster.epochs[3]),
                     0);
    unfence(&cluster, 3);
    ASSERT_PARTITION(&cluster, 1, "1", "3", "");
    struct broker_heartbeat_request heartbeat;
    wire_defaults(&wire_broker_heartbeat_request, &heartbeat);
    heartbeat.broker_id = 3;
    heartbeat.broker_epoch = cluster.epochs[3];
    heartbeat.current_metadata_offset = cluster.fixture.next_offset - 1;
    heartbeat.offline_log_dirs.items = &dirs[1];
    heartbeat.offline_log_dirs.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster.fixture, &call, 63, 1, &heartbeat);
    fixture_call_free(&call);
    /* Broker 3 stays in the ELR, because the directory may come back. */
    ASSERT_PARTITION(&cluster, 1, "1", "3", "");
    struct assign_replicas_to_dirs_request assign;
    wire_defaults(&wire_assign_replicas_to_dirs_request, &assign);
    assign.broker_id = 3;
    assign.broker_epoch = cluster.epochs[3];
    __typeof__(assign.directories.items[0]) directory = {.id = dirs[0]};
    __typeof__(directory.topics.items[0]) topic = {
        .topic_id =
            image_topic_by_name(controller_committed_image(cluster.fixture.controller), "a")->id};
    __typeof__(topic.partitions.items[0]) part = {.partition_index = 0};
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    directory.topics.items = &topic;
    directory.topics.count = 1;
    assign.directories.items = &directory;
    assign.directories.count = 1;
    fixture_exchange(&cluster.fixture, &call, 73, 0, &assign);
    fixture_call_free(&call);
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    fixture_stop(&cluster.fixture);
}

/* Reports the broker's replica as unreadable by assigning it to the LOST directory. */
static void report_replica_lost(struct cluster *cluster, int32_t id)
{
    struct assign_replicas_to_dirs_request request;
    wire_defaults(&wire_assign_replicas_to_dirs_request, &request);
    request.broker_id = id;
    request.broker_epoch = cluster->epochs[id];
    const struct image *image = controller_committed_image(cluster->fixture.controller);
    __typeof__(request.directories.items[0].topics.items[0].partitions.items[0]) part = {0};
    __typeof__(request.directories.items[0].topics.items[0]) topic = {
        .topic_id = image_topic_by_name(image, "a")->id};
    __typeof__(request.directories.items[0]) directory = {.id = uuid_from_number(DIRECTORY_LOST)};
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    directory.topics.items = &topic;
    directory.topics.count = 1;
    request.directories.items = &directory;
    request.directories.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, ASSIGN_DIRECTORIES, 0, &request);
    assert_int_equal(call.response.assign_dirs.error_code, 0);
    fixture_call_free(&call);
}

/* A replica that is reported as LOST stays in the ELR while the partition is offline, because it
 * may still be repaired. It leaves the ELR once another broker leads, because it is then recreated
 * empty. */
static void lost_replica_stays_in_elr_only_while_leaderless(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster, "2");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    /* An ISR member whose replica is lost leaves the ISR without entering the ELR. */
    report_replica_lost(&cluster, 3);
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    fixture_stop(&cluster.fixture);
    cluster_start(&cluster, "2");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 0}), 0);
    report_replica_lost(&cluster, 3); /* An ELR member whose replica is lost leaves the ELR. */
    ASSERT_PARTITION(&cluster, 1, "1", "", "");
    fixture_stop(&cluster.fixture);
    cluster_start(&cluster, "2");
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter_isr(&cluster, (int32_t[]){1, 0}), 0);
    fence(&cluster, 3);
    report_replica_lost(&cluster, 1);
    ASSERT_PARTITION(&cluster, -1, "", "1 3", "1");
    unfence(&cluster, 3);
    ASSERT_PARTITION(&cluster, 3, "3", "", "");
    fixture_stop(&cluster.fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lost_replica_stays_in_elr_only_while_leaderless),
        cmocka_unit_test(replica_leaving_isr_below_min_isr_joins_elr),
        cmocka_unit_test(replica_outside_elr_is_not_elected),
        cmocka_unit_test(election_prefers_isr_then_elr),
        cmocka_unit_test(unclean_election_clears_elr),
        cmocka_unit_test(election_from_elr_while_recovering_is_clean),
        cmocka_unit_test(clean_restart_keeps_broker_in_elr),
        cmocka_unit_test(unclean_restart_removes_broker_from_elr),
        cmocka_unit_test(unclean_restart_of_isr_member_skips_elr),
        cmocka_unit_test(missing_directory_counts_as_unclean_restart),
        cmocka_unit_test(last_known_leader_waits_for_elr_members),
        cmocka_unit_test(last_known_leader_is_elected_when_elr_is_empty),
        cmocka_unit_test(a_broker_that_is_unregistered_is_not_eligible),
        cmocka_unit_test(lowering_min_isr_clears_elr),
        cmocka_unit_test(lowering_min_isr_keeps_elr_of_offline_partition),
        cmocka_unit_test(only_replicas_are_eligible),
        cmocka_unit_test(cancelled_reassignment_falls_back_to_elr),
        cmocka_unit_test(election_from_elr_completes_reassignment),
        cmocka_unit_test(replica_recreated_in_new_directory_leaves_elr),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
