/* A broker that was left running while `barnabasd recover-quorum` replaced the metadata. */
#include "broker/server/quorum_recovery.h"
#include "broker/server/server_internal.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

static void a_running_broker_deletes_no_replica_for_recovered_metadata(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 10);
    brokers_run(t, 1000);
    int32_t id = brokers_active_controller(t) % 3 + 1;
    struct one_broker *node = brokers_get(t, id);
    struct quorum_snapshot_chunk without_topics = {(const uint8_t *)"", .first = true, .last = true,
                                                   .last_offset = image_offset(node->broker->image),
                                                   .epoch = image_epoch(node->broker->image) +
                                                            QUORUM_RECOVERY_EPOCH_GAP};
    metadata_snapshot_load(node->broker, &without_topics);
    brokers_run(t, 200);
    char path[128];
    assert_true(brokers_segment(t, id, "t", path, sizeof path));
    brokers_run(t, 5000);
    assert_true(node->stopped);
    assert_int_equal(node->code, BROKER_EXIT_FAILED);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_running_broker_deletes_no_replica_for_recovered_metadata)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
