/* Tests a group's reported and observed activity, and its subscriptions, from poll to poll. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/describe_groups.h"
#include "console/core/model/observed_activity.h"
#include "console/core/poller/responses/groups.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "tests/support/test_main.h"

static struct model *draft;

/* Reports the group, with an offset of the topic "old". */
static void report(int32_t broker, struct describe_statistics_response_activity *activity)
{
    struct describe_statistics_response_offset offset = {.committed_offset = 5};
    struct describe_statistics_response_group_topic topic = {wire_str("old"), {&offset, 1}};
    struct describe_statistics_response_group g = {.group_id = wire_str("g"),
                                                   .has_all_offsets = true,
                                                   .topics = {&topic, 1},
                                                   .activity = activity};
    apply_group_statistics(draft, broker, &(struct describe_statistics_response){.groups = {&g, 1}},
                           1000);
}

static int set_up(UNUSED void **state)
{
    draft = model_new();
    report(1, NULL);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    model_unref(draft);
    return 0;
}

/* Each letter of `ids` is a member, which subscribes to "new". */
static const struct group_activity *poll_classic(int64_t now_ms, const char *state, const char *ids)
{
    static const uint8_t subscription[] = {0, 0, 0, 0, 0, 1, 0, 3, 'n', 'e', 'w'};
    struct describe_groups_response_member members[26] = {0};
    struct describe_groups_response_group g = {.group_id = wire_str("g"),
                                               .group_state = wire_str(state),
                                               .protocol_type = wire_str("consumer"),
                                               .members = {members, (int32_t)strlen(ids)}};
    for (int i = 0; i < g.members.count; i++) {
        members[i].member_id = (struct wire_str){&ids[i], 1};
        members[i].member_metadata =
            (struct wire_bytes){subscription, str_equal(state, "Stable") ? sizeof subscription : 0};
    }
    struct model *last = draft;
    draft = model_copy(last);
    draft->taken_ms = now_ms;
    apply_classic_groups(draft, &(struct describe_groups_response){.groups = {&g, 1}}, now_ms);
    observed_activity_update(draft, draft->groups, last);
    model_unref(last);
    return group_activity_of(draft->groups);
}

static void test_observed_activity(UNUSED void **state)
{
    assert_int_equal(poll_classic(1, "Stable", "ab")->trigger_count, 0);
    assert_int_equal(poll_classic(2, "Stable", "ba")->rebalance_count, 0);
    poll_classic(3, "PreparingRebalance", "abc");
    assert_int_equal(poll_classic(4, "PreparingRebalance", "abc")->waiting_since_ms, 3);
    assert_int_equal(poll_classic(5, "Stable", "ab")->waiting_since_ms, 0);
    const struct group_activity *a = poll_classic(6, "Stable", "abcdefghijklmnopqrstuvwxyz");
    assert_int_equal(a->rebalance_count, 2);
    assert_int_equal(a->trigger_count, 1 + TRIGGERS_KEPT);
    assert_string_equal(a->triggers[0].member_id, "c");
    assert_int_equal(a->triggers[0].joined_ms, 3);
    assert_int_equal(a->triggers[0].returned_ms, 6);
    poll_classic(7, "Empty", "");
    assert_int_equal(poll_classic(8, "Empty", "")->empty_since_ms, 7);
}

static void test_a_report_lasts_until_the_coordinator_changes(UNUSED void **state)
{
    struct wire_str awaited = wire_str("b");
    struct describe_statistics_response_trigger triggers[40] = {[39] = {.kind = 99, .age_ms = 10}};
    report(1, &(struct describe_statistics_response_activity){.awaited_members = {&awaited, 1},
                                                              .triggers = {triggers, 40}});
    report(1, NULL);
    const struct group_activity *a = poll_classic(2000, "PreparingRebalance", "ab");
    const struct model_group *g = draft->groups;
    assert_int_equal(a->trigger_count, 2 * TRIGGERS_KEPT);
    assert_int_equal(a->triggers[a->trigger_count - 1].kind, TRIGGER_OTHER);
    assert_int_equal(a->triggers[a->trigger_count - 1].at_ms, 990);
    assert_false(group_waits_for(g, &g->members[0]));
    assert_true(group_waits_for(g, &g->members[1]));
    report(2, NULL);
    assert_false(group_activity_of(g)->is_reported || g->members[1].is_awaited);
}

static void test_subscriptions_outlast_a_rebalance(UNUSED void **state)
{
    static const struct {
        const char *state;
        const char *members;
        bool is_unsubscribed;
    } polls[] = {{"PreparingRebalance", "a", false},
                 {"Stable", "a", true},
                 {"PreparingRebalance", "ab", true},
                 {"Empty", "", false},
                 {"CompletingRebalance", "c", false}};
    FOR_EACH(p, polls, ARRAY_LENGTH(polls)) {
        poll_classic(1, p->state, p->members);
        assert_int_equal(draft->groups->offsets->is_unsubscribed, p->is_unsubscribed);
    }
}

static void test_an_unresolved_regex_may_match_any_topic(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    struct wire_str topic = wire_str("new");
    struct consumer_group_describe_response_member members[] = {
        {.subscribed_topic_names = {&topic, 1}}, {.subscribed_topic_regex = wire_str("o.*r")}};
    struct consumer_group_describe_response_group g = {.group_id = wire_str("g"),
                                                       .members = {members, 2}};
    struct consumer_group_describe_response response = {.groups = {&g, 1}};
    apply_consumer_groups(draft, &response, 1);
    assert_false(draft->groups->offsets->is_unsubscribed);
    ITEMS_NEW(&arena, members[1].target_assignment.topic_partitions, 1)->topic_name =
        wire_str("other");
    apply_consumer_groups(draft, &response, 2);
    assert_true(draft->groups->offsets->is_unsubscribed);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_observed_activity, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_report_lasts_until_the_coordinator_changes, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_subscriptions_outlast_a_rebalance, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_unresolved_regex_may_match_any_topic, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
