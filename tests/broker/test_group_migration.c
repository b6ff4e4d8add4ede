/* Online migration between the classic and consumer protocols (KIP-848). The round trip and the
 * refusal of user data are as observed on Apache Kafka 4.4.0. */
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/consumer_protocol_subscription.h"
#include "common/wire/messages/heartbeat.h"
#include "common/wire/messages/join_group.h"
#include "common/wire/messages/sync_group.h"
#include "tests/broker/consumer_group_fixture.h"
#include "tests/support/test_main.h"

/* A static classic member, which the range assignor puts first. */
struct classic {
    struct wire_str id;
    int32_t generation;
};

static struct wire_bytes embed(struct group_fixture *f, const struct wire_message *schema,
                               const void *value)
{
    struct wire_out out = {0};
    wire_put_i16(&out, 1);
    assert_int_equal(wire_encode(schema, 1, value, &out), ERR_NONE);
    struct wire_bytes bytes = {arena_dup(&f->arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
    wire_out_free(&out);
    return bytes;
}

static const struct join_group_response *classic_join(struct group_fixture *f, struct classic *c,
                                                      int owned)
{
    struct consumer_protocol_subscription_owned_partition topic = {.topic = wire_str("orders")};
    topic.partitions.count = list_partitions(f, owned, &topic.partitions.items);
    struct consumer_protocol_subscription subscription = {.topics = {&topic.topic, 1},
                                                          .owned_partitions = {&topic, 1}};
    struct join_group_request_protocol protocol = {
        wire_str("sticky"), embed(f, &wire_consumer_protocol_subscription, &subscription)};
    struct join_group_request r = {.group_id = wire_str("g"),
                                   .session_timeout_ms = 30000,
                                   .rebalance_timeout_ms = REBALANCE_TIMEOUT_MS,
                                   .member_id = c->id,
                                   .group_instance_id = wire_str("i"),
                                   .protocol_type = wire_str("consumer"),
                                   .protocols = {&protocol, 1}};
    const struct join_group_response *out = call(f, WIRE_JOIN_GROUP, 9, &r);
    *c = (struct classic){out->member_id, out->generation_id};
    return out;
}

/* Proposes an assignment, as a leader does, and returns the partitions that the member receives. */
static int classic_sync(struct group_fixture *f, const struct classic *c, int proposed,
                        bool user_data)
{
    struct consumer_protocol_assignment_assigned_partition topic = {.topic = wire_str("orders")};
    topic.partitions.count = list_partitions(f, proposed, &topic.partitions.items);
    struct consumer_protocol_assignment value = {{&topic, 1}, {(const uint8_t *)"x", user_data}};
    struct sync_group_request_assignment own = {
        c->id, embed(f, &wire_consumer_protocol_assignment, &value)};
    struct sync_group_request r = {.group_id = wire_str("g"),
                                   .generation_id = c->generation,
                                   .member_id = c->id,
                                   .group_instance_id = wire_str("i"),
                                   .assignments = {&own, 1}};
    const struct sync_group_response *out = call(f, WIRE_SYNC_GROUP, 4, &r);
    assert_int_equal(out->error_code, KAFKA_NONE);
    struct wire_in in = wire_in_of(out->assignment.data, (size_t)out->assignment.size);
    assert_int_equal(wire_get_i16(&in), 1);
    assert_int_equal(wire_decode(&wire_consumer_protocol_assignment, 1, &in, &value, &f->arena),
                     ERR_NONE);
    assert_int_equal(value.assigned_partitions.count, 1);
    int mask = 0;
    for (int32_t i = 0; i < value.assigned_partitions.items->partitions.count; i++) {
        mask |= 1 << value.assigned_partitions.items->partitions.items[i];
    }
    return mask;
}

static int16_t classic_heartbeat(struct group_fixture *f, const struct classic *c)
{
    struct heartbeat_request r = {wire_str("g"), c->generation, c->id, wire_str("i")};
    const struct heartbeat_response *out = call(f, WIRE_HEARTBEAT, 4, &r);
    return out->error_code;
}

static struct classic form_classic_group(struct group_fixture *f, bool user_data)
{
    struct classic c = {0};
    assert_int_equal(classic_join(f, &c, 0)->generation_id, 1);
    classic_sync(f, &c, 0xf, user_data);
    return c;
}

static struct classic form_mixed_group(struct group_fixture *f)
{
    struct classic c = form_classic_group(f, false);
    assert_int_equal(describe(f)->error_code, KAFKA_GROUP_ID_NOT_FOUND);
    EXPECT(JOIN(f, "a"), 2, 0);
    assert_int_equal(commit(f, 8, wire_str_dup(&f->arena, c.id), 1, 0xf), KAFKA_NONE);
    assert_int_equal(classic_heartbeat(f, &c), KAFKA_REBALANCE_IN_PROGRESS);
    const struct join_group_response *joined = classic_join(f, &c, 0xf);
    assert_true(joined->leader.size == 0 && joined->members.count == 0);
    assert_int_equal(classic_sync(f, &c, 0, false), 0x3);
    reload(f);
    EXPECT(heartbeat(f, "a", 2, 0), 2, NO_LIST);
    assert_int_equal(classic_join(f, &c, 0x3)->generation_id, 2);
    assert_int_equal(classic_sync(f, &c, 0, false), 0x3);
    EXPECT(heartbeat(f, "a", 2, 0), 2, 0xc);
    assert_int_equal(classic_heartbeat(f, &c), KAFKA_NONE);
    return c;
}

static void test_round_trip(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct classic c = form_mixed_group(f);
    EXPECT(heartbeat(f, "a", -1, NO_LIST), -1, NO_LIST);
    assert_string_equal(listed(f), "classic PreparingRebalance");
    assert_int_equal(classic_join(f, &c, 0x3)->members.count, 1);
    assert_int_equal(c.generation, 3);
    assert_int_equal(fetch_offset(f, NULL, -1), 7);
    group_fixture_free(f);
}

static void test_failover_after_downgrade_still_rebalances(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct classic c = form_mixed_group(f);
    EXPECT(heartbeat(f, "a", -1, NO_LIST), -1, NO_LIST);
    reload(f);
    wait_ms(f, 20000);
    assert_int_equal(classic_heartbeat(f, &c), KAFKA_NONE);
    wait_ms(f, 20000);
    assert_int_equal(classic_heartbeat(f, &c), KAFKA_REBALANCE_IN_PROGRESS);
    group_fixture_free(f);
}

static void test_departed_member_returns_after_failover(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    form_mixed_group(f);
    EXPECT(heartbeat(f, "a", -1, NO_LIST), -1, NO_LIST);
    reload(f);
    EXPECT(JOIN(f, "a", .assignor = "uniform"), 3, 0xc);
    group_fixture_free(f);
}

static void test_upgrade_during_cooperative_rebalance(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct classic c = form_classic_group(f, false);
    classic_join(f, &c, 0xf);
    classic_sync(f, &c, 0x3, false);
    EXPECT(JOIN(f, "a"), 3, 0); /* The classic member may still be consuming partitions 2 and 3. */
    classic_join(f, &c, 0x3);
    EXPECT(heartbeat(f, "a", 3, 0), 3, 0xc);
    wait_ms(f, REBALANCE_TIMEOUT_MS + 1000); /* The classic member never sends SyncGroup. */
    EXPECT(heartbeat(f, "a", 3, 0xc), 4, 0xf);
    group_fixture_free(f);
}

static void test_static_member_changes_protocol(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new(NULL);
    struct classic c = form_classic_group(f, false);
    EXPECT(JOIN(f, "a", .instance = "i", .assignor = "uniform"), 1, 0xf);
    assert_int_equal(classic_heartbeat(f, &c), KAFKA_FENCED_INSTANCE_ID);
    c = (struct classic){0};
    assert_int_equal(classic_join(f, &c, 0)->generation_id, 1);
    assert_int_equal(classic_sync(f, &c, 0, false), 0xf);
    assert_string_equal(listed(f), "classic Stable");
    group_fixture_free(f);
}

static void test_refused_upgrades(void **state)
{
    (void)state;
    const char *settings[] = {NULL, "group.consumer.migration.policy=downgrade",
                              "group.consumer.migration.policy=DISABLED"};
    for (int i = 0; i < 3; i++) {
        struct group_fixture *f = group_fixture_new(settings[i]);
        struct classic c = form_classic_group(f, i == 0);
        assert_int_equal(JOIN(f, "a").error, KAFKA_GROUP_ID_NOT_FOUND);
        assert_int_equal(classic_heartbeat(f, &c), KAFKA_NONE);
        wait_ms(f, 31000); /* An empty group can always change its type. */
        EXPECT(JOIN(f, "a"), 2, 0xf);
        c = (struct classic){0};
        assert_int_equal(classic_join(f, &c, 0)->error_code,
                         i == 2 ? KAFKA_INCONSISTENT_GROUP_PROTOCOL : KAFKA_NONE);
        group_fixture_free(f);
    }
}

static void test_classic_members_without_downgrade(void **state)
{
    (void)state;
    struct group_fixture *f = group_fixture_new("group.consumer.migration.policy=upgrade");
    struct classic c = form_mixed_group(f);
    EXPECT(heartbeat(f, "a", -1, NO_LIST), -1, NO_LIST);
    wait_ms(f, 1000);
    assert_int_equal(classic_heartbeat(f, &c), KAFKA_REBALANCE_IN_PROGRESS);
    classic_join(f, &c, 0x3);
    assert_int_equal(classic_sync(f, &c, 0, false), 0xf);
    assert_string_equal(listed(f), "consumer Stable");
    group_fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_round_trip),
        cmocka_unit_test(test_failover_after_downgrade_still_rebalances),
        cmocka_unit_test(test_departed_member_returns_after_failover),
        cmocka_unit_test(test_upgrade_during_cooperative_rebalance),
        cmocka_unit_test(test_static_member_changes_protocol),
        cmocka_unit_test(test_refused_upgrades),
        cmocka_unit_test(test_classic_members_without_downgrade),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
