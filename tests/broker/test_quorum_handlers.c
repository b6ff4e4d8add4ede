/* Tests the Fetch and Vote handlers of a three-voter quorum. */
#include <stdlib.h>

#include "tests/broker/quorum_fixture.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/vote.h"
#include "tests/support/test_main.h"

static struct cluster cluster;

static bool responded;

static void call_done(struct api_call *call)
{
    (void)call;
    responded = true;
}

static bool has_responded(struct cluster *all)
{
    (void)all;
    return responded;
}

static void submit(struct member *member, struct api_call *call)
{
    responded = false;
    call->done = call_done;
    quorum_submit(member->quorum, call);
    assert_false(responded); /* the response is never synchronous */
    assert_true(cluster_run(&cluster, has_responded, 1000));
}

static int32_t fetcher_id = -1;

static struct fetch_response_partition fetch(struct member *member, int32_t epoch, int64_t offset,
                                             int32_t last_epoch, const char *cluster_id)
{
    static struct fetch_response response;
    struct arena arena = {0};
    struct fetch_request_partition partition;
    wire_struct_defaults(&wire_struct_fetch_request_partition, &partition);
    partition.current_leader_epoch = epoch;
    partition.fetch_offset = offset;
    partition.last_fetched_epoch = last_epoch;
    struct fetch_request_topic topic = {.topic_id = quorum_topic_id()};
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    struct fetch_request request;
    wire_defaults(&wire_fetch_request, &request);
    request.cluster_id = wire_str(cluster_id);
    request.replica_state.replica_id = fetcher_id;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct api_call call = {
        .api_key = 1, .version = 17, .request = &request, .response = &response, .arena = &arena};
    submit(member, &call);
    buf_unref(call.records);
    struct fetch_response_partition found = {.error_code = response.error_code};
    if (response.error_code == 0) {
        found = response.responses.items[0].partitions.items[0];
    }
    arena_free(&arena);
    return found;
}

static void fetch_requests_are_validated(void **state)
{
    (void)state;
    cluster_init(&cluster, 81, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    struct member *leader = cluster_leader(&cluster);
    int32_t epoch = leader->active_epoch;
    int64_t end = log_end(quorum_log(leader->quorum));
    struct member *follower = cluster_other_voter(&cluster, leader, NULL);
    assert_int_equal(fetch(leader, epoch, 0, 0, "other").error_code, 104);
    assert_int_equal(fetch(leader, epoch - 1, 0, 0, CLUSTER_ID).error_code, 74);
    assert_int_equal(fetch(leader, epoch + 1, 0, 0, NULL).error_code, 75);
    assert_int_equal(fetch(leader, epoch, -5, 0, CLUSTER_ID).error_code, 42);
    struct fetch_response_partition found = fetch(follower, epoch, 0, 0, CLUSTER_ID);
    assert_int_equal(found.error_code, 6);
    assert_int_equal(found.current_leader.leader_id, leader->id);
    assert_int_equal(found.current_leader.leader_epoch, epoch);
    found = fetch(leader, epoch, end + 5, epoch, CLUSTER_ID);
    assert_int_equal(found.error_code, 0);
    assert_int_equal(found.diverging_epoch.epoch, epoch);
    assert_int_equal(found.diverging_epoch.end_offset, end);
    found = fetch(leader, epoch, 0, 0, CLUSTER_ID);
    assert_true(found.records.size > 0);
    assert_int_equal(found.high_watermark, cluster.committed_end);
    /* The quorum moves past the epoch of an observer that is ahead of it. */
    assert_int_equal(fetch(leader, epoch + 1, 0, 0, CLUSTER_ID).error_code, 75);
    assert_int_equal(quorum_epoch(leader->quorum), epoch + 1);
    cluster_expect_progress(&cluster, 10000);
    cluster_destroy(&cluster);
}

/* A fetch offset in the middle of a batch must not commit part of that batch. */
static void a_batch_commits_as_a_whole(void **state)
{
    (void)state;
    cluster_init(&cluster, 82, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    struct member *leader = cluster_leader(&cluster);
    struct member *other = cluster_other_voter(&cluster, leader, NULL);
    struct member *third = cluster_other_voter(&cluster, leader, other);
    int32_t epoch = leader->active_epoch;
    member_crash(other, SIM_KILL);
    member_crash(third, SIM_KILL);
    int64_t last = member_append(leader, 3);
    cluster_run(&cluster, NULL, 100);
    int64_t before = quorum_high_watermark(leader->quorum);
    assert_int_equal(before, last - 2);
    fetcher_id = other->id;
    (void)fetch(leader, epoch, last, epoch, CLUSTER_ID);
    fetcher_id = -1;
    cluster_run(&cluster, NULL, 100);
    assert_int_equal(quorum_high_watermark(leader->quorum), before);
    assert_int_equal(quorum_role(leader->quorum), QUORUM_LEADER);
    member_start(other);
    cluster_expect_progress(&cluster, 10000);
    cluster_destroy(&cluster);
}

static struct uuid candidate_directory;
static struct uuid voter_directory;

static struct vote_response_partition request_vote(struct member *member, int32_t id, int32_t epoch,
                                                   int64_t end, int32_t last_epoch, bool pre_vote)
{
    static struct vote_response response;
    struct arena arena = {0};
    struct vote_request_partition partition = {.replica_epoch = epoch,
                                               .replica_id = id,
                                               .replica_directory_id = candidate_directory,
                                               .voter_directory_id = voter_directory,
                                               .last_offset = end,
                                               .last_offset_epoch = last_epoch,
                                               .pre_vote = pre_vote};
    struct vote_request_topic topic = {.topic_name = wire_str(QUORUM_TOPIC)};
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    struct vote_request request;
    wire_defaults(&wire_vote_request, &request);
    request.topics.items = &topic;
    request.topics.count = 1;
    struct api_call call = {
        .api_key = 52, .version = 2, .request = &request, .response = &response, .arena = &arena};
    submit(member, &call);
    assert_int_equal(response.error_code, 0);
    struct vote_response_partition found = response.topics.items[0].partitions.items[0];
    arena_free(&arena);
    return found;
}

static int32_t stored_vote(struct member *member)
{
    struct bytes content = {0};
    assert_true(sim_disk_get(member->node, STATE_FILE, &content));
    const uint8_t zero = 0;
    bytes_append(&content, &zero, 1);
    const char *at = strstr((const char *)content.data, "\"votedId\":");
    int32_t id = at == NULL ? -2 : (int32_t)strtol(at + 10, NULL, 10);
    bytes_free(&content);
    return id;
}

static void one_vote_per_epoch_is_persisted_before_the_response(void **state)
{
    (void)state;
    cluster_init(&cluster, 91, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 10000);
    struct member *leader = cluster_leader(&cluster);
    struct member *voter = cluster_other_voter(&cluster, leader, NULL);
    struct member *third = cluster_other_voter(&cluster, leader, voter);
    int64_t end = log_end(quorum_log(voter->quorum));
    int32_t epoch = leader->active_epoch;
    /* A follower with a live leader rejects pre-votes. */
    assert_false(request_vote(voter, third->id, epoch, end, epoch, true).vote_granted);
    member_crash(leader, SIM_KILL);
    member_crash(third, SIM_KILL);
    assert_int_equal(request_vote(voter, third->id, epoch - 1, end, 0, false).error_code, 74);
    assert_int_equal(request_vote(voter, 9, epoch + 10, end, epoch, false).error_code, 94);
    /* A candidate whose log is behind, by offset or by epoch, is rejected. */
    assert_false(request_vote(voter, third->id, epoch + 10, end - 1, epoch, false).vote_granted);
    assert_false(
        request_vote(voter, third->id, epoch + 10, end + 9, epoch - 1, false).vote_granted);
    sim_disk_latency(voter->node, SIM_SYNC, (struct sim_latency){.min_us = 50000, .max_us = 50000});
    assert_true(request_vote(voter, third->id, epoch + 10, end, epoch, false).vote_granted);
    assert_int_equal(stored_vote(voter), third->id);
    assert_true(request_vote(voter, third->id, epoch + 10, end, epoch, false).vote_granted);
    assert_false(
        request_vote(voter, leader->id, epoch + 10, end + 9, epoch + 9, false).vote_granted);
    member_crash(voter, SIM_POWER);
    member_start(voter);
    cluster_run(&cluster, NULL, 500);
    assert_false(
        request_vote(voter, leader->id, epoch + 10, end + 9, epoch + 9, false).vote_granted);
    cluster_destroy(&cluster);
}

/* A vote is granted to a node ID and directory ID together (KIP-853). The same node with a new disk
 * must not get the vote again, because it may already have been leader in that epoch with its old
 * disk. */
static void vote_is_tied_to_a_directory_id(void **state)
{
    (void)state;
    cluster_init_dynamic(&cluster, 92, 3, 0);
    cluster_start(&cluster);
    cluster_expect_progress(&cluster, 20000);
    struct member *leader = cluster_leader(&cluster);
    struct member *voter = cluster_other_voter(&cluster, leader, NULL);
    struct member *third = cluster_other_voter(&cluster, leader, voter);
    int64_t end = log_end(quorum_log(voter->quorum));
    int32_t epoch = leader->active_epoch;
    member_crash(leader, SIM_KILL);
    member_crash(third, SIM_KILL);
    voter_directory = uuid_from_number(1234); /* the request has the wrong voter directory ID */
    assert_int_equal(request_vote(voter, third->id, epoch + 10, end, epoch, false).error_code,
                     KAFKA_INVALID_VOTER_KEY);
    voter_directory = voter->directory_id;
    for (int i = 0; i < 3; i++) {
        candidate_directory = i < 2 ? third->directory_id : uuid_from_number(1234);
        assert_int_equal(request_vote(voter, third->id, epoch + 10, end, epoch, false).vote_granted,
                         i < 2);
    }
    candidate_directory = voter_directory = uuid_zero();
    cluster_destroy(&cluster);
}

static int32_t past_epoch;

static bool epoch_is_past(struct cluster *all)
{
    const struct member *leader = cluster_leader(all);
    return leader != NULL && leader->active_epoch > past_epoch;
}

static struct member *next_leader(void)
{
    struct member *leader = cluster_leader(&cluster);
    past_epoch = leader->active_epoch;
    quorum_resign(leader->quorum, past_epoch, "requested by the test");
    assert_true(cluster_run(&cluster, epoch_is_past, 20000));
    return cluster_leader(&cluster);
}

/* Any voter may be the next leader. */
static bool is_trimmed(struct cluster *all)
{
    for (int i = 0; i < all->count; i++) {
        const struct quorum *quorum = all->members[i].quorum;
        if (log_start(quorum_log(quorum)) == 0 || quorum_snapshot_oldest(quorum)->id.epoch <= 1) {
            return false;
        }
    }
    return true;
}

/* A replica whose fetch offset or epoch precedes the end of the leader's oldest snapshot must be
 * sent a snapshot ID, because the leader has deleted the records needed to check for divergence
 * (KafkaRaftLog.validateOffsetAndEpoch). */
static void fetch_below_log_start_returns_a_snapshot_id(void **state)
{
    (void)state;
    cluster_init(&cluster, 93, 3, 0);
    cluster.settings = TRIMMED;
    cluster.load = true;
    cluster_start(&cluster);
    assert_true(cluster_run(&cluster, cluster_has_leader, 10000));
    (void)next_leader();
    assert_true(cluster_run(&cluster, is_trimmed, 60000));
    cluster.load = false;
    cluster_expect_progress(&cluster, 10000);
    struct member *leader = next_leader();
    const struct quorum_snapshot *oldest = quorum_snapshot_oldest(leader->quorum);
    int64_t start = log_start(quorum_log(leader->quorum));
    int32_t now = leader->active_epoch;
    int32_t epoch = oldest->id.epoch;
    assert_int_equal(oldest->id.end_offset, start);
    assert_in_range(epoch, 2, now - 1);
    const struct {
        int64_t offset;
        int32_t epoch;
        bool snapshot;
    } cases[] = {{0, 0, true},
                 {start - 1, epoch, true},
                 {start, epoch - 1, true},
                 {start, epoch, false},
                 {start, epoch + 1, true},
                 {start + 1, epoch - 1, true},
                 {start + 1, epoch, false}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct fetch_response_partition found =
            fetch(leader, now, cases[i].offset, cases[i].epoch, CLUSTER_ID);
        assert_int_equal(found.error_code, 0);
        assert_int_equal(found.snapshot_id.end_offset >= 0, cases[i].snapshot);
        assert_int_equal(found.diverging_epoch.epoch, -1);
    }
    cluster_destroy(&cluster);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fetch_requests_are_validated),
        cmocka_unit_test(a_batch_commits_as_a_whole),
        cmocka_unit_test(one_vote_per_epoch_is_persisted_before_the_response),
        cmocka_unit_test(vote_is_tied_to_a_directory_id),
        cmocka_unit_test(fetch_below_log_start_returns_a_snapshot_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
