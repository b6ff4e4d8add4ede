/* Tests how a follower ranks itself among a resigning leader's preferred successors. */
#include "tests/unit/quorum/fake_peers.h"

#include "common/wire/messages/end_quorum_epoch.h"
#include "tests/support/test_main.h"

static void ignore_response(struct api_call *call)
{
    (void)call;
}

/* Names node 1 with this directory id as the only successor. */
static bool campaigns_at_once(struct uuid directory_id)
{
    struct fake_peers fake;
    fake_start(&fake);
    struct fetch_response_partition empty = fake_empty_partition();
    fake_respond(&fake, &empty);
    struct end_quorum_epoch_request_preferred_candidate candidate = {1, directory_id};
    struct end_quorum_epoch_request_partition partition = {
        .leader_id = LEADER, .leader_epoch = EPOCH, .preferred_candidates = {&candidate, 1}};
    struct end_quorum_epoch_request_topic topic = {wire_str(QUORUM_TOPIC), {&partition, 1}};
    struct end_quorum_epoch_request request = {.cluster_id = WIRE_STR_NULL, .topics = {&topic, 1}};
    struct end_quorum_epoch_response response;
    LOCAL_ARENA(arena);
    struct api_call call = {.api_key = WIRE_END_QUORUM_EPOCH,
                            .version = 1,
                            .request = &request,
                            .response = &response,
                            .arena = &arena,
                            .done = ignore_response};
    quorum_submit(fake.quorum, &call);
    quorum_cancel(fake.quorum, &call);
    assert_int_equal(response.topics.items[0].partitions.items[0].error_code, KAFKA_NONE);
    sim_run_for(fake.sim, 5);
    bool has_left_the_leader = quorum_role(fake.quorum) != QUORUM_FOLLOWER;
    fake_stop(&fake);
    return has_left_the_leader;
}

/* The leader ranked the log of a disk that this node may no longer have. Source:
 * KafkaRaftClient.endEpochElectionBackoff in Kafka 4.3.1. */
static void a_successor_must_have_the_named_directory(void **state)
{
    (void)state;
    assert_true(campaigns_at_once(uuid_from_number(1000))); /* fake_start() chose this id. */
    assert_true(campaigns_at_once(uuid_zero()));
    assert_false(campaigns_at_once(uuid_from_number(1001)));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_successor_must_have_the_named_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
