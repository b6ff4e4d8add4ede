/* Tests starting, completing, redirecting and cancelling partition reassignments. */
#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/list_partition_reassignments.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { ALTER = 45, LIST = 46, ALTER_PARTITION = 56, IDS_MAX = 6, BROKERS = 6 };

/* Six brokers, and topic "a" with two partitions on brokers 1, 2 and 3. */
struct cluster {
    struct fixture fixture;
    int64_t epochs[BROKERS + 1];
};

static void cluster_start(struct cluster *cluster)
{
    struct fixture *fixture = &cluster->fixture;
    fixture_start(fixture, NULL, true);
    for (int32_t id = 1; id <= BROKERS; id++) {
        cluster->epochs[id] = fixture_add_broker(fixture, id, NULL);
    }
    int32_t replicas[] = {1, 2, 3};
    fixture_create_topic_on(fixture, "a", 2, replicas, 3);
}

static const struct image_partition *partition_state(const struct cluster *cluster)
{
    return fixture_partition(&cluster->fixture, "a", 0);
}

static void assert_ids(struct image_ids ids, const char *text)
{
    char shown[64] = "";
    for (int32_t i = 0; i < ids.count; i++) {
        snprintf(shown + strlen(shown), sizeof shown - strlen(shown), i == 0 ? "%d" : " %d",
                 ids.ids[i]);
    }
    assert_string_equal(shown, text);
}

static void assert_assignment(const struct cluster *cluster, const char *replicas, const char *isr,
                              const char *adding, const char *removing)
{
    assert_ids(partition_state(cluster)->replicas, replicas);
    assert_ids(partition_state(cluster)->isr, isr);
    assert_ids(partition_state(cluster)->adding, adding);
    assert_ids(partition_state(cluster)->removing, removing);
}

static int32_t split(const char *text, int32_t *ids)
{
    int32_t count = 0;
    for (; *text != '\0'; text++) {
        if (*text != ' ') {
            ids[count++] = *text - '0';
        }
    }
    return count;
}

/* The parameters of a reassignment request. `to` lists the target replicas; NULL cancels the
 * reassignment. */
struct request_params {
    const char *to;
    int32_t partition;
    const char *topic; /* NULL selects topic "a" */
    bool fixed;        /* forbids a change of the replication factor */
    bool twice;
};

static int16_t reassign(struct cluster *cluster, const struct request_params *params)
{
    struct alter_partition_reassignments_request request;
    wire_defaults(&wire_alter_partition_reassignments_request, &request);
    request.allow_replication_factor_change = !params->fixed;
    int32_t ids[IDS_MAX];
    struct alter_partition_reassignments_request_partition parts[2] = {{0}};
    parts[0].partition_index = params->partition;
    parts[0].replicas.items = ids;
    parts[0].replicas.count = params->to == NULL ? -1 : split(params->to, ids);
    parts[1] = parts[0];
    struct alter_partition_reassignments_request_topic topic = {
        .name = wire_str(params->topic == NULL ? "a" : params->topic)};
    topic.partitions.items = parts;
    topic.partitions.count = params->twice ? 2 : 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, ALTER, 1, &request);
    const struct alter_partition_reassignments_response *response = &call.response.reassignments;
    assert_int_equal(response->error_code, 0);
    assert_int_equal(response->allow_replication_factor_change, !params->fixed);
    assert_int_equal(response->responses.count, 1);
    assert_true(
        wire_str_is(response->responses.items[0].name, params->topic ? params->topic : "a"));
    const struct alter_partition_reassignments_response_partition *part =
        &response->responses.items[0].partitions.items[params->twice ? 1 : 0];
    assert_int_equal(part->partition_index, params->partition);
    assert_int_equal(part->error_message.size > 0, part->error_code != 0);
    int16_t error = part->error_code;
    fixture_call_free(&call);
    return error;
}

static int16_t reassign_to(struct cluster *cluster, const char *replicas)
{
    struct request_params params = {.to = replicas};
    return reassign(cluster, &params);
}

static int16_t cancel(struct cluster *cluster)
{
    return reassign_to(cluster, NULL);
}

/* Sends AlterPartition as the leader and returns the partition's error code. */
static int16_t alter_isr(struct cluster *cluster, const char *wanted)
{
    struct alter_partition_request request;
    wire_defaults(&wire_alter_partition_request, &request);
    request.broker_id = partition_state(cluster)->leader;
    request.broker_epoch = cluster->epochs[request.broker_id];
    struct alter_partition_request_topic topic = {
        .topic_id =
            image_topic_by_name(controller_committed_image(cluster->fixture.controller), "a")->id};
    struct alter_partition_request_partition part;
    wire_struct_defaults(&wire_struct_alter_partition_request_partition, &part);
    part.leader_epoch = partition_state(cluster)->leader_epoch;
    part.partition_epoch = partition_state(cluster)->partition_epoch;
    int32_t ids[IDS_MAX];
    __typeof__(part.new_isr_with_epochs.items[0]) members[IDS_MAX] = {{0}};
    part.new_isr_with_epochs.items = members;
    part.new_isr_with_epochs.count = split(wanted, ids);
    for (int32_t i = 0; i < part.new_isr_with_epochs.count; i++) {
        members[i].broker_id = ids[i];
        members[i].broker_epoch = cluster->epochs[ids[i]];
    }
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, ALTER_PARTITION, 3, &request);
    assert_int_equal(call.response.alter_partition.error_code, 0);
    const struct alter_partition_response_partition *result =
        &call.response.alter_partition.topics.items[0].partitions.items[0];
    int16_t error = result->error_code;
    if (error == 0) {
        assert_int_equal(result->leader_epoch, partition_state(cluster)->leader_epoch);
        assert_int_equal(result->partition_epoch, partition_state(cluster)->partition_epoch);
        assert_ids((struct image_ids){result->isr.items, result->isr.count}, wanted);
    }
    fixture_call_free(&call);
    return error;
}

static void fence(struct cluster *cluster, int32_t id)
{
    assert_int_equal(
        fixture_heartbeat(&cluster->fixture, id, cluster->epochs[id], true, false, NULL), 0);
}

static void unfence(struct cluster *cluster, int32_t id)
{
    assert_int_equal(
        fixture_heartbeat(&cluster->fixture, id, cluster->epochs[id], false, false, NULL), 0);
}

/* Checks ListPartitionReassignments for one topic, or for all if the name is NULL. `expected` has
 * the form "a-0: 4 1 2 3 +4 -1;" (replicas, +adding, -removing). */
static void assert_listed(struct cluster *cluster, const char *topic_name, const char *expected)
{
    struct list_partition_reassignments_request request;
    wire_defaults(&wire_list_partition_reassignments_request, &request);
    struct list_partition_reassignments_request_topic topic = {.name = wire_str(topic_name)};
    int32_t both[] = {0, 1, 0, 7, -1};
    topic.partition_indexes.items = both;
    topic.partition_indexes.count = 5;
    request.topics.items = &topic;
    request.topics.count = topic_name == NULL ? -1 : 1;
    struct fixture_call call;
    fixture_exchange(&cluster->fixture, &call, LIST, 0, &request);
    const struct list_partition_reassignments_response *response = &call.response.reassigning;
    assert_int_equal(response->error_code, 0);
    struct bytes shown = {0};
    for (int32_t i = 0; i < response->topics.count; i++) {
        __typeof__(&response->topics.items[0]) in = &response->topics.items[i];
        for (int32_t k = 0; k < in->partitions.count; k++) {
            __typeof__(&in->partitions.items[0]) part = &in->partitions.items[k];
            bytes_printf(&shown, "%.*s-%d:", (int)in->name.size, in->name.data,
                         part->partition_index);
            for (int32_t r = 0; r < part->replicas.count; r++) {
                bytes_printf(&shown, " %d", part->replicas.items[r]);
            }
            for (int32_t r = 0; r < part->adding_replicas.count; r++) {
                bytes_printf(&shown, " +%d", part->adding_replicas.items[r]);
            }
            for (int32_t r = 0; r < part->removing_replicas.count; r++) {
                bytes_printf(&shown, " -%d", part->removing_replicas.items[r]);
            }
            bytes_printf(&shown, ";");
        }
    }
    bytes_append(&shown, "", 1);
    assert_string_equal((const char *)shown.data, expected);
    bytes_free(&shown);
    fixture_call_free(&call);
}

static void a_replica_is_exchanged_when_the_new_one_is_in_sync(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    int32_t leader_epoch = partition_state(&cluster)->leader_epoch;
    assert_int_equal(reassign_to(&cluster, "4 2 3"), 0);
    assert_assignment(&cluster, "4 2 3 1", "1 2 3", "4", "1");
    assert_int_equal(partition_state(&cluster)->leader, 1);
    /* The leader epoch is unchanged because no replica has been removed yet. */
    assert_int_equal(partition_state(&cluster)->leader_epoch, leader_epoch);
    assert_listed(&cluster, NULL, "a-0: 4 2 3 1 +4 -1;");
    assert_listed(&cluster, "a", "a-0: 4 2 3 1 +4 -1;");
    assert_listed(&cluster, "b", "");
    assert_int_equal(alter_isr(&cluster, "1 2"), 0);
    assert_assignment(&cluster, "4 2 3 1", "1 2", "4", "1");
    assert_int_equal(alter_isr(&cluster, "1 2 4"), KAFKA_NEW_LEADER_ELECTED);
    assert_assignment(&cluster, "4 2 3", "2 4", "", "");
    assert_int_equal(partition_state(&cluster)->leader, 4);
    assert_int_equal(partition_state(&cluster)->leader_epoch, leader_epoch + 1);
    assert_listed(&cluster, NULL, "");
    fixture_stop(&cluster.fixture);
}

static void removing_a_replica_increments_the_leader_epoch(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    int32_t leader_epoch = partition_state(&cluster)->leader_epoch;
    assert_int_equal(reassign_to(&cluster, "1 2 4"), 0);
    assert_int_equal(alter_isr(&cluster, "1 2 3"), 0);
    assert_assignment(&cluster, "1 2 4 3", "1 2 3", "4", "3");
    struct fixture *fixture = &cluster.fixture;
    size_t before = fixture->count;
    assert_int_equal(alter_isr(&cluster, "1 2 4"), 0);
    /* One record changes the ISR and completes the reassignment. */
    assert_int_equal(fixture->count, before + 1);
    assert_assignment(&cluster, "1 2 4", "1 2 4", "", "");
    assert_int_equal(partition_state(&cluster)->leader, 1);
    assert_int_equal(partition_state(&cluster)->leader_epoch, leader_epoch + 1);
    fixture_stop(&cluster.fixture);
}

static void every_new_replica_is_waited_for(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "4 5 6"), 0);
    assert_assignment(&cluster, "4 5 6 1 2 3", "1 2 3", "4 5 6", "1 2 3");
    assert_int_equal(alter_isr(&cluster, "1 2 3 4"), 0);
    assert_int_equal(alter_isr(&cluster, "1 2 3 4 6"), 0);
    assert_assignment(&cluster, "4 5 6 1 2 3", "1 2 3 4 6", "4 5 6", "1 2 3");
    assert_int_equal(alter_isr(&cluster, "1 2 3 4 5 6"), KAFKA_NEW_LEADER_ELECTED);
    assert_assignment(&cluster, "4 5 6", "4 5 6", "", "");
    assert_int_equal(partition_state(&cluster)->leader, 4);
    fixture_stop(&cluster.fixture);
}

static void each_replica_keeps_its_directory(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "4 3 1"), 0);
    const uint64_t during[] = {4, 3, 1, 2};
    for (int i = 0; i < 4; i++) {
        /* The fixture gives broker N the log directory id 5000 + N. */
        struct uuid dir = uuid_from_number(5000 + during[i]);
        assert_true(uuid_equal(&partition_state(&cluster)->directories[i], &dir));
    }
    assert_int_equal(alter_isr(&cluster, "1 3 4"), 0);
    assert_assignment(&cluster, "4 3 1", "1 3 4", "", "");
    const uint64_t after[] = {4, 3, 1};
    for (int i = 0; i < 3; i++) {
        struct uuid dir = uuid_from_number(5000 + after[i]);
        assert_true(uuid_equal(&partition_state(&cluster)->directories[i], &dir));
    }
    fixture_stop(&cluster.fixture);
}

static void reordering_replicas_completes_immediately(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    int32_t leader_epoch = partition_state(&cluster)->leader_epoch;
    assert_int_equal(reassign_to(&cluster, "3 1 2"), 0);
    assert_assignment(&cluster, "3 1 2", "1 2 3", "", "");
    assert_int_equal(partition_state(&cluster)->leader, 1);
    assert_int_equal(partition_state(&cluster)->leader_epoch, leader_epoch);
    size_t before = cluster.fixture.count;
    /* Repeating the request writes no record. */
    assert_int_equal(reassign_to(&cluster, "3 1 2"), 0);
    assert_int_equal(cluster.fixture.count, before);
    fixture_stop(&cluster.fixture);
}

static void fewer_replicas_wait_for_those_that_stay(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    /* The reassignment completes immediately because both target replicas are in sync. */
    assert_int_equal(reassign_to(&cluster, "1 2"), 0);
    assert_assignment(&cluster, "1 2", "1 2", "", "");
    assert_int_equal(alter_isr(&cluster, "1"), 0);
    assert_int_equal(reassign_to(&cluster, "2"), 0);
    /* The reassignment waits because broker 2 is out of sync. */
    assert_assignment(&cluster, "2 1", "1", "", "1");
    assert_int_equal(alter_isr(&cluster, "1 2"), KAFKA_NEW_LEADER_ELECTED);
    assert_assignment(&cluster, "2", "2", "", "");
    fixture_stop(&cluster.fixture);
}

static void a_small_isr_is_not_made_smaller(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "1 2 3 4 5"), 0);
    assert_int_equal(alter_isr(&cluster, "1 2 3 4 5"), 0);
    assert_assignment(&cluster, "1 2 3 4 5", "1 2 3 4 5", "", "");
    assert_int_equal(alter_isr(&cluster, "1 2"), 0);
    /* Reassign from 1,2,3,4,5 to 3,4,6, which removes three replicas and adds one. */
    assert_int_equal(reassign_to(&cluster, "3 4 6"), 0);
    assert_int_equal(alter_isr(&cluster, "1 2 6"), 0);
    assert_assignment(&cluster, "3 4 6 1 2 5", "1 2 6", "6", "1 2 5");
    assert_int_equal(alter_isr(&cluster, "1 2 6 3"), 0);
    assert_assignment(&cluster, "3 4 6 1 2 5", "1 2 6 3", "6", "1 2 5");
    assert_int_equal(alter_isr(&cluster, "1 2 6 3 4"), KAFKA_NEW_LEADER_ELECTED);
    assert_assignment(&cluster, "3 4 6", "6 3 4", "", "");
    fixture_stop(&cluster.fixture);
}

static void replication_factor_change_must_be_allowed(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    struct request_params more = {.to = "1 2 3 4", .fixed = true};
    struct request_params fewer = {.to = "1 2", .fixed = true};
    struct request_params same = {.to = "1 2 4", .fixed = true};
    struct request_params also = {.to = "1 5 6", .fixed = true};
    assert_int_equal(reassign(&cluster, &more), KAFKA_INVALID_REPLICATION_FACTOR);
    assert_int_equal(reassign(&cluster, &fewer), KAFKA_INVALID_REPLICATION_FACTOR);
    assert_assignment(&cluster, "1 2 3", "1 2 3", "", "");
    assert_int_equal(reassign(&cluster, &same), 0);
    /* Four replicas are still rejected: during a reassignment, the replication factor is the size
     * of its target (3), not of the current assignment (4). */
    assert_int_equal(reassign(&cluster, &more), KAFKA_INVALID_REPLICATION_FACTOR);
    assert_int_equal(reassign(&cluster, &also), 0);
    fixture_stop(&cluster.fixture);
}

static void new_target_replaces_reassignment_in_progress(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "1 2 4"), 0);
    assert_int_equal(reassign_to(&cluster, "1 4 5"), 0);
    /* Broker 4 was added by the first reassignment, and must still be listed as an adding
     * replica. */
    assert_assignment(&cluster, "1 4 5 2 3", "1 2 3", "4 5", "2 3");
    assert_int_equal(alter_isr(&cluster, "1 2 3 5"), 0);
    assert_assignment(&cluster, "1 4 5 2 3", "1 2 3 5", "4 5", "2 3");
    /* A reassignment back to the original replicas completes immediately. */
    assert_int_equal(reassign_to(&cluster, "1 2 3"), 0);
    assert_assignment(&cluster, "1 2 3", "1 2 3", "", "");
    fixture_stop(&cluster.fixture);
}

static void new_target_drops_obsolete_adding_replicas(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "1 2 4"), 0);
    assert_int_equal(reassign_to(&cluster, "1 2 5"), 0);
    /* Broker 4 was not in the ISR, so it is removed immediately. */
    assert_assignment(&cluster, "1 2 5 3", "1 2 3", "5", "3");
    assert_int_equal(reassign_to(&cluster, "6 5 3"), 0);
    assert_int_equal(alter_isr(&cluster, "1 2 3 5"), 0);
    assert_int_equal(reassign_to(&cluster, "6 4 3"), 0);
    /* The new reassignment no longer includes broker 5. It is removed at once, although it had
     * joined the ISR, because the original replicas 1, 2 and 3 are all in sync. */
    assert_assignment(&cluster, "6 4 3 1 2", "1 2 3", "6 4", "1 2");
    assert_int_equal(cancel(&cluster), 0);
    assert_assignment(&cluster, "3 1 2", "1 2 3", "", "");
    fixture_stop(&cluster.fixture);
}

static void new_target_keeps_adding_replicas_with_needed_data(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "4 5 3"), 0);
    assert_int_equal(alter_isr(&cluster, "1 4"), 0);
    assert_int_equal(reassign_to(&cluster, "6 5 3"), 0);
    assert_assignment(&cluster, "6 5 3 4 1 2", "1 4", "6 5", "4 1 2");
    fixture_stop(&cluster.fixture);
}

/* New partitions get the target replication factor, which excludes replicas that are being
 * removed. */
static void new_partitions_use_the_target_replication_factor(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "4 5 3"), 0);
    assert_int_equal(partition_state(&cluster)->replicas.count, 5);
    assert_int_equal(fixture_grow(&cluster.fixture, "a", 3), 0);
    assert_int_equal(fixture_partition(&cluster.fixture, "a", 2)->replicas.count, 3);
    fixture_stop(&cluster.fixture);
}

static void cancel_restores_original_replicas(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(cancel(&cluster), KAFKA_NO_REASSIGNMENT_IN_PROGRESS);
    assert_int_equal(reassign_to(&cluster, "4 5 3"), 0);
    assert_int_equal(alter_isr(&cluster, "1 3 4"), 0);
    int32_t leader_epoch = partition_state(&cluster)->leader_epoch;
    assert_int_equal(cancel(&cluster), 0);
    /* As in Kafka, cancelling does not restore the original replica order. */
    assert_assignment(&cluster, "3 1 2", "1 3", "", "");
    assert_int_equal(partition_state(&cluster)->leader, 1);
    assert_int_equal(partition_state(&cluster)->leader_epoch, leader_epoch + 1);
    fixture_stop(&cluster.fixture);
}

static void cancel_that_loses_data_requires_unclean_election(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "4 5 6"), 0);
    assert_int_equal(alter_isr(&cluster, "1 2 3 4 5"), 0);
    fence(&cluster, 1);
    fence(&cluster, 2);
    fence(&cluster, 3);
    assert_assignment(&cluster, "4 5 6 1 2 3", "4 5", "4 5 6", "1 2 3");
    assert_int_equal(cancel(&cluster), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    assert_assignment(&cluster, "4 5 6 1 2 3", "4 5", "4 5 6", "1 2 3");
    fixture_configure(&cluster.fixture, 2, "a", "unclean.leader.election.enable", "true");
    unfence(&cluster, 2);
    assert_int_equal(cancel(&cluster), 0);
    assert_assignment(&cluster, "1 2 3", "2", "", "");
    assert_int_equal(partition_state(&cluster)->leader, 2);
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERING);
    fixture_stop(&cluster.fixture);
}

static void unclean_cancel_marks_leader_recovering(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    fixture_configure(&cluster.fixture, 2, "a", "unclean.leader.election.enable", "true");
    assert_int_equal(reassign_to(&cluster, "4 5 6"), 0);
    assert_int_equal(alter_isr(&cluster, "1 4"), 0);
    fence(&cluster, 1);
    assert_assignment(&cluster, "4 5 6 1 2 3", "4", "4 5 6", "1 2 3");
    unfence(&cluster, 1);
    assert_int_equal(cancel(&cluster), 0);
    assert_assignment(&cluster, "1 2 3", "1", "", "");
    assert_int_equal(partition_state(&cluster)->leader, 1);
    assert_int_equal(partition_state(&cluster)->recovery, IMAGE_RECOVERING);
    fixture_stop(&cluster.fixture);
}

static void a_new_replica_that_dies_does_not_count(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    fence(&cluster, 4); /* A fenced broker is a valid reassignment target. */
    assert_int_equal(reassign_to(&cluster, "4 5 3"), 0);
    unfence(&cluster, 4);
    assert_int_equal(alter_isr(&cluster, "1 2 3 4"), 0);
    fence(&cluster, 4);
    assert_int_equal(alter_isr(&cluster, "1 2 3 5"), 0);
    assert_assignment(&cluster, "4 5 3 1 2", "1 2 3 5", "4 5", "1 2");
    unfence(&cluster, 4);
    assert_int_equal(alter_isr(&cluster, "1 2 3 5 4"), KAFKA_NEW_LEADER_ELECTED);
    assert_assignment(&cluster, "4 5 3", "3 5 4", "", "");
    fixture_stop(&cluster.fixture);
}

static void reassignment_survives_controller_failover(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "4 2 3"), 0);
    struct fixture *fixture = &cluster.fixture;
    controller_deactivate(fixture->controller);
    fixture_run_pending(fixture);
    controller_activate(fixture->controller, ++fixture->epoch);
    fixture_commit(fixture);
    assert_listed(&cluster, NULL, "a-0: 4 2 3 1 +4 -1;");
    assert_int_equal(alter_isr(&cluster, "1 2 3 4"), KAFKA_NEW_LEADER_ELECTED);
    assert_assignment(&cluster, "4 2 3", "2 3 4", "", "");
    fixture_stop(&cluster.fixture);
}

static void deleting_a_topic_removes_its_reassignments(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    assert_int_equal(reassign_to(&cluster, "4 2 3"), 0);
    struct request_params second = {.to = "5 2 3", .partition = 1};
    assert_int_equal(reassign(&cluster, &second), 0);
    assert_listed(&cluster, NULL, "a-0: 4 2 3 1 +4 -1;a-1: 5 2 3 1 +5 -1;");
    assert_listed(&cluster, "a", "a-0: 4 2 3 1 +4 -1;a-1: 5 2 3 1 +5 -1;");
    struct delete_topics_request request;
    wire_defaults(&wire_delete_topics_request, &request);
    struct wire_str name = wire_str("a");
    request.topic_names.items = &name;
    request.topic_names.count = 1;
    struct fixture_call call;
    fixture_exchange(&cluster.fixture, &call, 20, 5, &request);
    fixture_call_free(&call);
    assert_listed(&cluster, NULL, "");
    fixture_stop(&cluster.fixture);
}

static void invalid_reassignments_are_rejected(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    size_t before = cluster.fixture.count;
    assert_int_equal(reassign_to(&cluster, "1 2 7"), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(reassign_to(&cluster, "1 2 2"), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    assert_int_equal(reassign_to(&cluster, ""), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    struct request_params unknown = {.to = "1 2 4", .topic = "b"};
    assert_int_equal(reassign(&cluster, &unknown), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    struct request_params beyond = {.to = "1 2 4", .partition = 2};
    assert_int_equal(reassign(&cluster, &beyond), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    beyond.partition = -1;
    assert_int_equal(reassign(&cluster, &beyond), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(cluster.fixture.count, before);
    assert_assignment(&cluster, "1 2 3", "1 2 3", "", "");
    struct request_params twice = {.to = "1 2 4", .twice = true};
    assert_int_equal(reassign(&cluster, &twice), KAFKA_INVALID_REQUEST);
    /* The request listed the partition twice. Its first entry must still have been applied. */
    assert_assignment(&cluster, "1 2 4 3", "1 2 3", "4", "3");
    fixture_stop(&cluster.fixture);
}

static void inactive_controller_returns_not_controller(void **state)
{
    (void)state;
    struct cluster cluster;
    cluster_start(&cluster);
    controller_deactivate(cluster.fixture.controller);
    struct alter_partition_reassignments_request request;
    wire_defaults(&wire_alter_partition_reassignments_request, &request);
    struct fixture_call call;
    fixture_submit(&cluster.fixture, &call, ALTER, 1, &request);
    fixture_run_pending(&cluster.fixture);
    assert_int_equal(call.response.reassignments.error_code, KAFKA_NOT_CONTROLLER);
    fixture_call_free(&call);
    struct list_partition_reassignments_request params;
    wire_defaults(&wire_list_partition_reassignments_request, &params);
    fixture_submit(&cluster.fixture, &call, LIST, 0, &params);
    fixture_run_pending(&cluster.fixture);
    assert_int_equal(call.response.reassigning.error_code, KAFKA_NOT_CONTROLLER);
    fixture_call_free(&call);
    fixture_stop(&cluster.fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replica_is_exchanged_when_the_new_one_is_in_sync),
        cmocka_unit_test(removing_a_replica_increments_the_leader_epoch),
        cmocka_unit_test(every_new_replica_is_waited_for),
        cmocka_unit_test(each_replica_keeps_its_directory),
        cmocka_unit_test(reordering_replicas_completes_immediately),
        cmocka_unit_test(fewer_replicas_wait_for_those_that_stay),
        cmocka_unit_test(a_small_isr_is_not_made_smaller),
        cmocka_unit_test(replication_factor_change_must_be_allowed),
        cmocka_unit_test(new_target_replaces_reassignment_in_progress),
        cmocka_unit_test(new_target_drops_obsolete_adding_replicas),
        cmocka_unit_test(new_target_keeps_adding_replicas_with_needed_data),
        cmocka_unit_test(new_partitions_use_the_target_replication_factor),
        cmocka_unit_test(cancel_restores_original_replicas),
        cmocka_unit_test(cancel_that_loses_data_requires_unclean_election),
        cmocka_unit_test(unclean_cancel_marks_leader_recovering),
        cmocka_unit_test(a_new_replica_that_dies_does_not_count),
        cmocka_unit_test(reassignment_survives_controller_failover),
        cmocka_unit_test(deleting_a_topic_removes_its_reassignments),
        cmocka_unit_test(invalid_reassignments_are_rejected),
        cmocka_unit_test(inactive_controller_returns_not_controller),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
