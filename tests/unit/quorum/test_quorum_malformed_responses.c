/* Tests how a follower handles malformed or unsafe responses from its leader. */
#include "tests/unit/quorum/fake_peers.h"

#include "broker/log/log.h"
#include "common/wire/messages/fetch.h"
#include "tests/support/test_main.h"

static void diverging_epoch_without_offset_is_ignored(void **state)
{
    (void)state;
    struct fake_peers fake;
    fake_start(&fake);
    struct fetch_response_partition partition = fake_empty_partition();
    partition.diverging_epoch.epoch = 1;
    partition.diverging_epoch.end_offset = -1;
    fake_respond(&fake, &partition);
    assert_false(fake.failed);
    fake_stop(&fake);
}

/* The batches before a corrupt one are appended, so their voter changes must take effect. */
static void voters_before_a_corrupt_batch_take_effect(void **state)
{
    (void)state;
    struct fake_peers fake;
    fake_start(&fake);
    struct bytes batches = {0};
    fake_encode_voters(&batches, 0, 4);
    size_t valid_bytes = batches.size;
    fake_encode_voters(&batches, 2, 3);
    batches.data[batches.size - 1] ^= 1;
    struct fetch_response_partition partition = fake_empty_partition();
    partition.records.data = batches.data;
    partition.records.size = (int32_t)batches.size;
    fake_respond(&fake, &partition);
    assert_false(fake.failed);
    assert_int_equal(log_assigned_end(quorum_log(fake.quorum)), 2);
    assert_int_equal(quorum_kraft_version(fake.quorum), 1);
    assert_int_equal(quorum_voters(fake.quorum)->count, 4);
    batches.data[batches.size - 1] ^= 1;
    partition = fake_empty_partition();
    partition.records.data = batches.data + valid_bytes;
    partition.records.size = (int32_t)(batches.size - valid_bytes);
    fake_respond(&fake, &partition);
    assert_int_equal(quorum_voters(fake.quorum)->count, 3);
    fake_respond(&fake, &partition); /* a duplicate batch is ignored */
    assert_false(fake.failed);
    assert_int_equal(log_assigned_end(quorum_log(fake.quorum)), 4);
    bytes_free(&batches);
    fake_stop(&fake);
}

static bool is_leading(void *ctx)
{
    return ((struct fake_peers *)ctx)->leads;
}

/* A node without a quorum-state file is normally not allowed to vote. It must still become leader
 * when all other voters are removed. */
static void last_voter_leads_without_a_state_file(void **state)
{
    (void)state;
    struct fake_peers fake;
    fake_start(&fake);
    fake.may_lead = true;
    struct bytes batches = {0};
    fake_encode_voters(&batches, 0, 1);
    struct fetch_response_partition partition = fake_empty_partition();
    partition.records.data = batches.data;
    partition.records.size = (int32_t)batches.size;
    fake_respond(&fake, &partition);
    assert_int_equal(quorum_voters(fake.quorum)->count, 1);
    assert_true(sim_run_until(fake.sim, is_leading, &fake, 60000, 0));
    bytes_free(&batches);
    fake_stop(&fake);
}

/* The logs diverge in the middle of a batch, so the whole batch and its voter change are
 * discarded. */
static void truncation_reverts_the_whole_control_batch(void **state)
{
    (void)state;
    struct fake_peers fake;
    fake_start(&fake);
    struct bytes batch = {0};
    fake_encode_voters(&batch, 0, 4);
    struct fetch_response_partition partition = fake_empty_partition();
    partition.records.data = batch.data;
    partition.records.size = (int32_t)batch.size;
    fake_respond(&fake, &partition);
    assert_int_equal(quorum_kraft_version(fake.quorum), 1);
    struct fetch_response_partition diverged = fake_empty_partition();
    diverged.diverging_epoch.epoch = EPOCH;
    diverged.diverging_epoch.end_offset = 1;
    fake_respond(&fake, &diverged);
    assert_int_equal(log_assigned_end(quorum_log(fake.quorum)), 0);
    assert_int_equal(quorum_kraft_version(fake.quorum), 0);
    fake_respond(&fake, &partition);
    assert_int_equal(quorum_voters(fake.quorum)->count, 4);
    bytes_free(&batch);
    fake_stop(&fake);
}

/* If the leader asks for committed records to be truncated, the follower keeps its log and
 * fails. */
static void committed_records_are_never_truncated(void **state)
{
    (void)state;
    struct fake_peers fake;
    fake_start(&fake);
    struct bytes batch = {0};
    fake_encode_voters(&batch, 0, 3);
    struct fetch_response_partition partition = fake_empty_partition();
    partition.records.data = batch.data;
    partition.records.size = (int32_t)batch.size;
    partition.high_watermark = 2;
    fake_respond(&fake, &partition);
    assert_int_equal(quorum_high_watermark(fake.quorum), 2);
    partition = fake_empty_partition();
    partition.snapshot_id.end_offset = 2; /* an outdated snapshot must not be downloaded */
    partition.snapshot_id.epoch = EPOCH;
    fake_respond(&fake, &partition);
    assert_int_equal(fake.last_request[LEADER].api_key, FETCH);
    partition = fake_empty_partition();
    partition.diverging_epoch.epoch = EPOCH;
    partition.diverging_epoch.end_offset = 0;
    fake_respond(&fake, &partition);
    assert_true(quorum_refuses_peers(fake.quorum) && !fake.failed);
    assert_int_equal(log_assigned_end(quorum_log(fake.quorum)), 2);
    bytes_free(&batch);
    fake_stop(&fake);
}

static void a_snapshot_may_name_the_voters_twice(void **state)
{
    (void)state;
    struct fake_peers fake;
    fake_start(&fake);
    struct bytes snapshot = {0};
    fake_encode_snapshot(&snapshot, 4, 3);
    fake_serve_snapshot(&fake, 10, &snapshot);
    assert_false(fake.failed);
    assert_int_equal(log_assigned_end(quorum_log(fake.quorum)), 10);
    assert_int_equal(quorum_kraft_version(fake.quorum), 1);
    assert_int_equal(quorum_voters(fake.quorum)->count, 3);
    bytes_free(&snapshot);
    fake_stop(&fake);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(diverging_epoch_without_offset_is_ignored),
        cmocka_unit_test(voters_before_a_corrupt_batch_take_effect),
        cmocka_unit_test(last_voter_leads_without_a_state_file),
        cmocka_unit_test(truncation_reverts_the_whole_control_batch),
        cmocka_unit_test(committed_records_are_never_truncated),
        cmocka_unit_test(a_snapshot_may_name_the_voters_twice),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
