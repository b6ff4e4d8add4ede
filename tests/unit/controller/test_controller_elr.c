/* Tests how replicas enter and leave the eligible leader replicas (ELR, KIP-966), and elections
 * from the ELR. */
#include "tests/unit/controller/eligible.h"

enum { ELECT = 43, REASSIGN = 45, UNREGISTER = 64, ASSIGN_DIRECTORIES = 73 };

static int16_t elect(struct house *house, int8_t type)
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
    struct rig_call call;
    rig_exchange(&house->rig, &call, ELECT, 2, &request);
    int16_t error = call.response.elect_leaders.replica_election_results.items[0]
                        .partition_result.items[0]
                        .error_code;
    rig_call_free(&call);
    return error;
}

static int16_t reassign(struct house *house, int32_t *to, int32_t count)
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
    struct rig_call call;
    rig_exchange(&house->rig, &call, REASSIGN, 1, &request);
    int16_t error = call.response.reassignments.responses.items[0].partitions.items[0].error_code;
    rig_call_free(&call);
    return error;
}

static void who_leaves_below_the_minimum_stays_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    /* The ISR still meets the minimum, so broker 2 does not enter the ELR. */
    IS(&house, 1, "1 3", "", "");
    assert_int_equal(alter(&house, (int32_t[]){1, 0}), 0);
    IS(&house, 1, "1", "3", "");
    fence(&house, 1);
    IS(&house, 3, "3", "1", ""); /* Broker 3 is elected from the ELR. */
    fence(&house, 3);
    IS(&house, -1, "", "1 3", "3");
    unfence(&house, 3);
    IS(&house, 3, "3", "1", "");
    assert_int_equal(now(&house)->recovery, IMAGE_RECOVERED);
    /* The ELR is cleared when the ISR reaches min.insync.replicas again. */
    assert_int_equal(alter(&house, (int32_t[]){3, 2, 0}), 0);
    IS(&house, 3, "3 2", "", "");
    rig_stop(&house.rig);
}

static void one_who_was_never_in_it_is_not(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    fence(&house, 2);
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    fence(&house, 3);
    fence(&house, 1);
    IS(&house, -1, "", "1 3", "1");
    unfence(&house, 2);
    IS(&house, -1, "", "1 3", "1");
    assert_int_equal(elect(&house, 0), KAFKA_PREFERRED_LEADER_NOT_AVAILABLE);
    unfence(&house, 3);
    IS(&house, 3, "3", "1", "");
    rig_stop(&house.rig);
}

static void the_isr_comes_first_and_the_eligible_before_the_rest(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "3");
    rig_configure(&house.rig, OF_TOPIC, "a", "unclean.leader.election.enable", "true");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    IS(&house, 1, "1 3", "2", "");
    fence(&house, 1);
    /* ISR member 3 is preferred to ELR member 2, despite the assignment order. */
    IS(&house, 3, "3", "1 2", "");
    fence(&house, 3);
    IS(&house, 2, "2", "1 3", ""); /* Broker 2 is in the ELR, so its election is clean. */
    assert_int_equal(now(&house)->recovery, IMAGE_RECOVERED);
    rig_stop(&house.rig);
}

static void an_unclean_election_leaves_nobody_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    fence(&house, 3);
    fence(&house, 1);
    IS(&house, -1, "", "1 3", "1");
    assert_int_equal(elect(&house, 1), 0);
    IS(&house, 2, "2", "", "");
    assert_int_equal(now(&house)->recovery, IMAGE_RECOVERING);
    rig_stop(&house.rig);
}

static void a_clean_stop_keeps_who_may_lead(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&house, id);
    }
    IS(&house, -1, "", "1 2", "1");
    restart(&house, 2, true);
    IS(&house, -1, "", "1 2", "1");
    unfence(&house, 2);
    IS(&house, 2, "2", "1", "");
    rig_stop(&house.rig);
}

static void one_that_may_have_lost_something_is_not_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&house, id);
    }
    restart(&house, 2, false);
    IS(&house, -1, "", "1", "1");
    unfence(&house, 2);
    IS(&house, -1, "", "1", "1");
    unfence(&house, 1);
    IS(&house, 1, "1", "", "");
    assert_int_equal(now(&house)->recovery, IMAGE_RECOVERED);
    /* A leader that restarts uncleanly before it is fenced also leaves the ISR and ELR. */
    restart(&house, 1, false);
    IS(&house, -1, "", "", "1");
    rig_stop(&house.rig);
}

static void in_the_isr_it_falls_too(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "3");
    restart(&house, 2, false);
    IS(&house, 1, "1 3", "", "");
    restart(&house, 3, true);
    IS(&house, 1, "1", "3", "");
    rig_stop(&house.rig);
}

static void other_directories_are_no_clean_stop(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&house, id);
    }
    struct uuid dirs[] = {uuid_from_number(5002), uuid_from_number(8000)};
    int64_t epoch = -1;
    /* Adding a log directory keeps the broker in the ELR. */
    assert_int_equal(rig_register_in(&house.rig, 2, 9901, dirs, 2, &epoch), 0);
    IS(&house, -1, "", "1 2", "1");
    /* Dropping a log directory removes the broker from the ELR. */
    assert_int_equal(rig_register_in(&house.rig, 2, 9902, dirs, 1, &epoch), 0);
    IS(&house, -1, "", "1", "1");
    rig_stop(&house.rig);
}

static void who_led_last_waits_for_those_who_are_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&house, id);
    }
    restart(&house, 1, false);
    unfence(&house, 1);
    /* Broker 1 is not elected, because it may lack records that broker 2 has. */
    IS(&house, -1, "", "2", "1");
    unfence(&house, 2);
    IS(&house, 2, "2", "", "");
    assert_int_equal(now(&house)->recovery, IMAGE_RECOVERED);
    rig_stop(&house.rig);
}

static void who_led_last_leads_when_nobody_is_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&house, id);
    }
    restart(&house, 2, false);
    restart(&house, 1, false);
    IS(&house, -1, "", "", "1");
    unfence(&house, 2);
    unfence(&house, 3);
    /* Brokers 2 and 3 are not elected, because the last leader may have more records. */
    IS(&house, -1, "", "", "1");
    unfence(&house, 1);
    IS(&house, 1, "1", "", "");
    assert_int_equal(now(&house)->recovery, IMAGE_RECOVERING);
    rig_stop(&house.rig);
}

static void a_broker_that_is_unregistered_is_not_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter(&house, (int32_t[]){1, 0}), 0);
    IS(&house, 1, "1", "3", "");
    struct unregister_broker_request request = {.broker_id = 3};
    struct rig_call call;
    rig_exchange(&house.rig, &call, UNREGISTER, 0, &request);
    rig_call_free(&call);
    IS(&house, 1, "1", "", "");
    rig_stop(&house.rig);
}

static void a_lower_minimum_clears_where_the_mark_moves_again(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "3");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    IS(&house, 1, "1 3", "2", "");
    size_t batches = house.rig.count;
    assert_int_equal(configure(&house.rig, OF_TOPIC, "a", "2"), 0);
    /* One atomic batch changes the config and clears the ELR. */
    assert_int_equal(house.rig.count, batches + 1);
    IS(&house, 1, "1 3", "", "");
    assert_int_equal(alter(&house, (int32_t[]){1, 0}), 0);
    IS(&house, 1, "1", "3", "");
    assert_int_equal(configure(&house.rig, OF_BROKER, "", "1"), 0);
    IS(&house, 1, "1", "3", ""); /* The topic config overrides the cluster-wide value. */
    assert_int_equal(configure(&house.rig, OF_TOPIC, "a", NULL), 0);
    IS(&house, 1, "1", "", "");
    /* A min.insync.replicas above the replica count acts like the replica count. */
    assert_int_equal(configure(&house.rig, OF_BROKER, "", "9"), 0);
    assert_int_equal(alter(&house, (int32_t[]){1, 2, 3, 0}), 0);
    assert_int_equal(alter(&house, (int32_t[]){1, 2, 0}), 0);
    IS(&house, 1, "1 2", "3", "");
    rig_stop(&house.rig);
}

static void without_a_leader_nothing_moves(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&house, id);
    }
    IS(&house, -1, "", "1 2", "1");
    assert_int_equal(configure(&house.rig, OF_TOPIC, "a", "1"), 0);
    IS(&house, -1, "", "1 2", "1");
    unfence(&house, 2);
    /* The high watermark can now advance without broker 1, so the ELR is cleared. */
    IS(&house, 2, "2", "", "");
    rig_stop(&house.rig);
}

static void only_replicas_are_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "3");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    IS(&house, 1, "1 3", "2", "");
    assert_int_equal(reassign(&house, (int32_t[]){1, 3, 4}, 3), 0);
    IS(&house, 1, "1 3", "2", "");
    /* Broker 4 joins the ISR, which completes the reassignment and removes broker 2. */
    assert_int_equal(alter(&house, (int32_t[]){1, 4, 0}), 0);
    assert_int_equal(now(&house)->replicas.count, 3);
    IS(&house, 1, "1 4", "3", "");
    rig_stop(&house.rig);
}

static void a_reassignment_is_taken_back_to_the_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "3");
    fence(&house, 3);
    assert_int_equal(reassign(&house, (int32_t[]){4, 3}, 2), 0);
    /* The reassignment still waits for broker 3 to join the ISR. */
    assert_int_equal(alter(&house, (int32_t[]){1, 2, 4, 0}), 0);
    assert_int_equal(now(&house)->adding.count, 1);
    unfence(&house, 3);
    assert_int_equal(configure(&house.rig, OF_TOPIC, "a", "4"), 0);
    fence(&house, 1);
    fence(&house, 2);
    IS(&house, 4, "4", "1 2", "");
    assert_int_equal(reassign(&house, NULL, -1), 0);
    assert_int_equal(now(&house)->adding.count, 0);
    IS(&house, -1, "", "1 2", "4");
    unfence(&house, 2);
    IS(&house, 2, "2", "1", "");
    assert_int_equal(now(&house)->recovery, IMAGE_RECOVERED);
    rig_stop(&house.rig);
}

/* The other replicas never return, so no AlterPartition request would complete the reassignment. */
static void a_reassignment_ends_when_who_stays_is_elected(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    for (int32_t id = 3; id >= 1; id--) {
        fence(&house, id);
    }
    IS(&house, -1, "", "1 2", "1");
    assert_int_equal(reassign(&house, (int32_t[]){2}, 1), 0);
    assert_int_equal(now(&house)->removing.count, 2);
    unfence(&house, 2);
    IS(&house, 2, "2", "", "");
    assert_int_equal(now(&house)->removing.count, 0);
    assert_int_equal(now(&house)->replicas.count, 1);
    rig_stop(&house.rig);
}

static void a_replica_that_begins_elsewhere_is_not_eligible(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter(&house, (int32_t[]){1, 0}), 0);
    /* Broker 3 restarts with an extra log directory, then reports its original directory
     * offline. */
    struct uuid dirs[] = {uuid_from_number(8000), uuid_from_number(5003)};
    controller_broker_unheard(house.rig.controller, 3, house.epochs[3]);
    assert_int_equal(rig_register_in(&house.rig, 3, 9901, dirs, 2, &house.epochs[3]), 0);
    unfence(&house, 3);
    IS(&house, 1, "1", "3", "");
    struct broker_heartbeat_request beat;
    wire_defaults(&wire_broker_heartbeat_request, &beat);
    beat.broker_id = 3;
    beat.broker_epoch = house.epochs[3];
    beat.current_metadata_offset = house.rig.next_offset - 1;
    beat.offline_log_dirs.items = &dirs[1];
    beat.offline_log_dirs.count = 1;
    struct rig_call call;
    rig_exchange(&house.rig, &call, 63, 1, &beat);
    rig_call_free(&call);
    /* Broker 3 stays in the ELR, because the directory may come back. */
    IS(&house, 1, "1", "3", "");
    struct assign_replicas_to_dirs_request assign;
    wire_defaults(&wire_assign_replicas_to_dirs_request, &assign);
    assign.broker_id = 3;
    assign.broker_epoch = house.epochs[3];
    __typeof__(assign.directories.items[0]) directory = {.id = dirs[0]};
    __typeof__(directory.topics.items[0]) topic = {
        .topic_id = image_topic_by_name(controller_committed_image(house.rig.controller), "a")->id};
    __typeof__(topic.partitions.items[0]) part = {.partition_index = 0};
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    directory.topics.items = &topic;
    directory.topics.count = 1;
    assign.directories.items = &directory;
    assign.directories.count = 1;
    rig_exchange(&house.rig, &call, 73, 0, &assign);
    rig_call_free(&call);
    IS(&house, 1, "1", "", "");
    rig_stop(&house.rig);
}

/* Reports the broker's replica as unreadable by assigning it to the LOST directory. */
static void lose(struct house *house, int32_t id)
{
    struct assign_replicas_to_dirs_request request;
    wire_defaults(&wire_assign_replicas_to_dirs_request, &request);
    request.broker_id = id;
    request.broker_epoch = house->epochs[id];
    const struct image *image = controller_committed_image(house->rig.controller);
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
    struct rig_call call;
    rig_exchange(&house->rig, &call, ASSIGN_DIRECTORIES, 0, &request);
    assert_int_equal(call.response.assign_dirs.error_code, 0);
    rig_call_free(&call);
}

/* An unreadable replica may be repaired while the partition is offline. Once another broker leads,
 * the replica is recreated empty. */
static void who_cannot_read_is_eligible_only_where_nobody_leads(void **state)
{
    (void)state;
    struct house house;
    house_start(&house, "2");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    lose(&house, 3); /* Broker 3 is in the ISR at this point. */
    IS(&house, 1, "1", "", "");
    rig_stop(&house.rig);
    house_start(&house, "2");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter(&house, (int32_t[]){1, 0}), 0);
    lose(&house, 3); /* Broker 3 is in the ELR at this point. */
    IS(&house, 1, "1", "", "");
    rig_stop(&house.rig);
    house_start(&house, "2");
    assert_int_equal(alter(&house, (int32_t[]){1, 3, 0}), 0);
    assert_int_equal(alter(&house, (int32_t[]){1, 0}), 0);
    fence(&house, 3);
    lose(&house, 1);
    IS(&house, -1, "", "1 3", "1");
    unfence(&house, 3);
    IS(&house, 3, "3", "", "");
    rig_stop(&house.rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_cannot_read_is_eligible_only_where_nobody_leads),
        cmocka_unit_test(who_leaves_below_the_minimum_stays_eligible),
        cmocka_unit_test(one_who_was_never_in_it_is_not),
        cmocka_unit_test(the_isr_comes_first_and_the_eligible_before_the_rest),
        cmocka_unit_test(an_unclean_election_leaves_nobody_eligible),
        cmocka_unit_test(a_clean_stop_keeps_who_may_lead),
        cmocka_unit_test(one_that_may_have_lost_something_is_not_eligible),
        cmocka_unit_test(in_the_isr_it_falls_too),
        cmocka_unit_test(other_directories_are_no_clean_stop),
        cmocka_unit_test(who_led_last_waits_for_those_who_are_eligible),
        cmocka_unit_test(who_led_last_leads_when_nobody_is_eligible),
        cmocka_unit_test(a_broker_that_is_unregistered_is_not_eligible),
        cmocka_unit_test(a_lower_minimum_clears_where_the_mark_moves_again),
        cmocka_unit_test(without_a_leader_nothing_moves),
        cmocka_unit_test(only_replicas_are_eligible),
        cmocka_unit_test(a_reassignment_is_taken_back_to_the_eligible),
        cmocka_unit_test(a_reassignment_ends_when_who_stays_is_elected),
        cmocka_unit_test(a_replica_that_begins_elsewhere_is_not_eligible),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
