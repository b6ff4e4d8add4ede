/* Tests how far and how fast peers can raise a node's epoch (broker/quorum/state/epoch_limit.c). */
#include "tests/unit/quorum/fake_peers.h"

#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/state/peer_table.h"
#include "common/wire/messages/begin_quorum_epoch.h"
#include "common/wire/messages/end_quorum_epoch.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/vote.h"
#include "tests/support/test_main.h"

enum { ALLOWANCE = 1000000, ALLOWANCE_AT_START = 10000000, RECOVERY_GAP = 100000 };

static void ignore_response(struct api_call *call)
{
    (void)call;
}

/* Sends a request whose only partition has the given fields, and stores its error code. */
#define SUBMIT(fake, name, key, error, ...)                                                        \
    do {                                                                                           \
        struct name##_request_partition partition = {__VA_ARGS__};                                 \
        struct name##_request_topic topic = {.topic_name = wire_str(QUORUM_TOPIC),                 \
                                             .partitions = {.items = &partition, .count = 1}};     \
        struct name##_request request;                                                             \
        struct name##_response response;                                                           \
        struct arena arena = {0};                                                                  \
        wire_defaults(&wire_##name##_request, &request);                                           \
        request.topics.items = &topic;                                                             \
        request.topics.count = 1;                                                                  \
        struct api_call call = {.api_key = (key),                                                  \
                                .request = &request,                                               \
                                .response = &response,                                             \
                                .arena = &arena,                                                   \
                                .done = ignore_response};                                          \
        quorum_submit((fake)->quorum, &call);                                                      \
        quorum_cancel((fake)->quorum, &call);                                                      \
        (error) = response.topics.items[0].partitions.items[0].error_code;                         \
        arena_free(&arena);                                                                        \
    } while (0)

static bool request_raises_epoch(struct fake_peers *fake, int16_t key, int32_t jump)
{
    int32_t before = quorum_epoch(fake->quorum);
    int32_t epoch = before + jump;
    int16_t error = 0;
    if (key == WIRE_VOTE) {
        SUBMIT(fake, vote, key, error, .replica_id = LEADER, .replica_epoch = epoch);
    } else if (key == WIRE_BEGIN_QUORUM_EPOCH) {
        SUBMIT(fake, begin_quorum_epoch, key, error, .leader_id = LEADER, .leader_epoch = epoch);
    } else {
        SUBMIT(fake, end_quorum_epoch, key, error, .leader_id = LEADER, .leader_epoch = epoch);
    }
    assert_int_equal(quorum_epoch(fake->quorum), error == KAFKA_NONE ? epoch : before);
    assert_true(error == KAFKA_NONE || error == KAFKA_INVALID_REQUEST);
    return error == KAFKA_NONE;
}

static void requests_share_one_allowance(void **state)
{
    (void)state;
    const int16_t keys[] = {WIRE_VOTE, WIRE_BEGIN_QUORUM_EPOCH, WIRE_END_QUORUM_EPOCH};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        struct fake_peers fake;
        fake_start(&fake);
        struct fetch_response_partition empty = fake_empty_partition();
        fake_respond(&fake, &empty);
        assert_false(request_raises_epoch(&fake, keys[i], ALLOWANCE + 1));
        for (int k = 0; k < ALLOWANCE / RECOVERY_GAP; k++) {
            assert_true(request_raises_epoch(&fake, keys[i], RECOVERY_GAP));
        }
        assert_false(request_raises_epoch(&fake, keys[i], 5));
        sim_run_for(fake.sim, 1000);
        assert_true(request_raises_epoch(&fake, keys[i], 5));
        assert_false(fake.failed);
        fake_stop(&fake);
    }
}

static bool response_raises_epoch(struct fake_peers *fake, int32_t epoch)
{
    struct fetch_response_partition partition = fake_empty_partition();
    struct fetch_response_response topic = {.partitions = {.items = &partition, .count = 1}};
    struct fetch_response response = {.responses = {.items = &topic, .count = 1}};
    int32_t before = quorum_epoch(fake->quorum);
    partition.error_code = KAFKA_FENCED_LEADER_EPOCH;
    partition.current_leader.leader_id = LEADER;
    partition.current_leader.leader_epoch = epoch;
    quorum_on_response(fake->quorum, fake->fetch, ERR_NONE, &response);
    sim_run_for(fake->sim, 200);
    assert_true(quorum_epoch(fake->quorum) == epoch || quorum_epoch(fake->quorum) == before);
    return quorum_epoch(fake->quorum) == epoch;
}

static void responses_may_name_the_lower_half(void **state)
{
    (void)state;
    struct fake_peers fake;
    fake_start(&fake);
    assert_false(response_raises_epoch(&fake, (1 << 30) + 2 * ALLOWANCE_AT_START));
    /* An ignored epoch must not count towards letting a wiped node vote. */
    assert_false(quorum_find_peer(fake.quorum, LEADER)->epoch_known);
    assert_true(response_raises_epoch(&fake, 1 << 30));
    assert_true(quorum_find_peer(fake.quorum, LEADER)->epoch_known);
    assert_true(response_raises_epoch(&fake, (1 << 30) + ALLOWANCE_AT_START));
    assert_false(response_raises_epoch(&fake, (1 << 30) + ALLOWANCE_AT_START + RECOVERY_GAP));
    fake_stop(&fake);
}

static void count_remedies(void *ctx, const struct logger_record *record)
{
    *(int *)ctx += strstr(record->message, "move __cluster_metadata-0 out of") != NULL;
}

static void a_stranded_observer_logs_the_remedy(void **state)
{
    (void)state;
    struct fake_peers fake;
    int remedies = 0;
    fake_start(&fake);
    *fake.env->logger =
        (struct logger){.level = LOGGER_INFO, .sink = count_remedies, .ctx = &remedies};
    struct fetch_response_partition partition = fake_empty_partition();
    partition.error_code = KAFKA_UNKNOWN_LEADER_EPOCH;
    for (int gap = ALLOWANCE; gap <= ALLOWANCE + 2; gap++) {
        assert_true(response_raises_epoch(&fake, EPOCH + gap));
        fake.quorum->config.node_id = PEERS - 1; /* This node is not a voter. */
        fake_respond(&fake, &partition);
        assert_int_equal(remedies, gap > ALLOWANCE);
    }
    fake_stop(&fake);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_share_one_allowance),
        cmocka_unit_test(responses_may_name_the_lower_half),
        cmocka_unit_test(a_stranded_observer_logs_the_remedy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
