/* Tests replica placement and execution for drain, spread, balance and replication factor
 * changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "tests/unit/console/acting.h"
#include "tests/unit/console/stand.h"

static struct stand stand;
static struct action action;
static const struct action_answer fine = {.why = ""};

static int start(void **state)
{
    (void)state;
    stand_make(&stand, 12); /* Brokers 1 to 3 have 12 replicas each, and broker 4 has none. */
    memset(&action, 0, sizeof action);
    return 0;
}

static int stop(void **state)
{
    (void)state;
    action_free(&action);
    return 0;
}

static struct action_wish wish_of(const char *word, const char *of)
{
    const char *const words[] = {word, of};
    struct action_wish wish;
    struct err_text why;
    assert_int_equal(action_wish_place(&wish, words, 2, &why), ERR_NONE);
    return wish;
}

static void preview(const char *word, const char *of)
{
    struct action_wish wish = wish_of(word, of);
    struct err_text why;
    const struct model *m = stand_model(&stand);
    action_free(&action);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &wish, &why), ERR_NONE);
    model_unref(m);
}

static int held(int32_t broker)
{
    int count = 0;
    for (int i = 0; i < stand.count; i++) {
        for (int k = 0; k < 3; k++) {
            count += stand.p[i].replicas[k] == broker;
        }
    }
    return count;
}

static void test_words(void **state)
{
    (void)state;
    static const char *const bad[][2] = {
        {"drain", "x"}, {"drain", ""}, {"balance", "1"}, {"balance", "sizes"}, {"spread", "-1"}};
    struct action_wish wish;
    struct err_text why;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(action_wish_place(&wish, bad[i], 2, &why), ERR_INVALID);
        assert_int_equal(strncmp(why.text, "say: ", 5), 0);
        assert_int_equal(strncmp(why.text + 5, bad[i][0], strlen(bad[i][0])), 0);
    }
}

static void test_drain(void **state)
{
    (void)state;
    preview("drain", "1");
    assert_true(says(&action, "Drain broker 1 of all replicas"));
    assert_true(says(&action, "12 replicas, 12.0 MiB in total, 10 partitions per batch"));
    assert_true(says(&action, "orders-0  1,2,3 -> 4,2,3; 1.0 MiB"));
    assert_true(says(&action, "broker 1: 0 replicas (0 B), broker 2: 12 replicas"));
    struct action_wish wish = wish_of("drain", "1");
    action_free(&action);
    stand_agree(&stand, &action, &wish);
    assert_int_equal(action.batch.to, 10);
    stand_run(&stand, &action);
    assert_int_equal(action.result, ACTION_DONE);
    assert_int_equal(held(1), 0);
    assert_int_equal(held(4), 12);
    preview("drain", "1");
    assert_true(says(&action, "Nothing to do"));
}

static void test_nobody_is_left_to_take_it(void **state)
{
    (void)state;
    stand.down = 4;
    preview("drain", "1");
    assert_true(says(&action, "1,2,3, skipped: every live broker already has a replica"));
    assert_true(says(&action, "Cannot reassign any partition"));
    assert_false(action.plan.possible);
    preview("spread", "4");
    assert_true(says(&action, "broker 4 is down"));
    assert_false(action.plan.possible);
}

/* Reassigning a leaderless partition would never finish and would block later batches. */
static void test_nobody_copies_what_is_offline(void **state)
{
    (void)state;
    stand.down = 1;
    stand.p[0].leader = MODEL_NO_BROKER;
    preview("drain", "1");
    assert_true(says(&action, "orders-0  1,2,3, skipped: the partition is offline"));
    assert_true(says(&action, "11 replicas, 11.0 MiB in total"));
    assert_true(says(&action, "1 partition will be skipped; see the reasons above."));
    preview("spread", "4");
    assert_false(says(&action, "orders-0"));
    stand_make(&stand, 12);
    preview("drain", "1");
    action_drawn(&action, true, 12);
    assert_true(action_key(&action, 'y', AGREED_MS));
    stand.p[0].leader = MODEL_NO_BROKER; /* The partition goes offline after confirmation. */
    stand_show(&stand, &action, AFTER_MS);
    assert_int_equal(action.state, ACTION_PREVIEW);
}

static void test_spread(void **state)
{
    (void)state;
    struct action_wish wish = wish_of("spread", "4");
    stand_agree(&stand, &action, &wish);
    stand_run(&stand, &action);
    for (int32_t broker = 1; broker <= 4; broker++) {
        assert_int_equal(held(broker), 9);
    }
    int first = 0; /* Broker 4 must not become the preferred leader of all its new partitions. */
    for (int i = 0; i < stand.count; i++) {
        first += stand.p[i].replicas[0] == 4;
    }
    assert_in_range(first, 1, 5);
}

/* Adding a replica can raise the effective min ISR before the replica is in sync. The preview warns
 * about this, and it does not stop the action. */
static void test_writers_that_wait_for_copies(void **state)
{
    (void)state;
    struct action_wish wish = wish_of("drain", "1");
    for (int i = 0; i < 12; i++) {
        stand.p[i] = (struct stand_partition){.leader = 1, .replicas = {1}};
    }
    preview("drain", "1");
    assert_true(says(&action, "12 partitions will reject acks=all writes until copied"));
    action_free(&action);
    stand_agree(&stand, &action, &wish);
    stand_obey(&stand, &action);
    action_answered(&action, &fine, ANSWERED_MS);
    stand.p[0] = (struct stand_partition){
        .leader = 1, .replicas = {1, 4}, .leaving = 1, .out_of_sync = 4, .moving = true};
    stand_show(&stand, &action, LATER_MS);
    assert_int_equal(action.state, ACTION_SETTLING);
    stand.p[1] = (struct stand_partition){.leader = 3, .replicas = {3, 2}, .out_of_sync = 2};
    stand_show(&stand, &action, LATER_MS); /* This ISR shrink is not caused by the reassignment. */
    assert_int_equal(action.result, ACTION_PARTLY);
    assert_true(says(&action, "Stopped: 1 more partition fell under min ISR"));
}

/* Degraded health does not stop the last batch, because no request remains to be withheld. */
static void test_the_last_copies_are_waited_for(void **state)
{
    (void)state;
    struct action_wish wish = wish_of("drain", "1");
    stand_make(&stand, 3);
    stand_agree(&stand, &action, &wish);
    stand_obey(&stand, &action);
    action_answered(&action, &fine, ANSWERED_MS);
    struct stand_partition copied = stand.p[0];
    stand.p[0].moving = true;
    stand.p[0].out_of_sync = copied.replicas[1]; /* A throttle can make other followers lag too. */
    stand_show(&stand, &action, LATER_MS);
    assert_int_equal(action.state, ACTION_SETTLING);
    stand.p[0] = copied;
    stand_show(&stand, &action, LATER_MS + 1);
    assert_int_equal(action.result, ACTION_DONE);
}

/* A full disk would also stop writes to the broker's existing partitions. */
static void test_no_disk_is_filled(void **state)
{
    (void)state;
    stand.full = 4;
    preview("drain", "1");
    assert_false(action.plan.possible);
    assert_true(says(&action, "Cannot reassign: 12.0 MiB would be copied to broker 4, which does "
                              "not have enough free disk space."));
    stand_make(&stand, 2);
    stand.full = 4;
    preview("drain", "1");
    assert_true(action.plan.possible);
}

static void test_balance_wants_every_size(void **state)
{
    (void)state;
    stand.untold = 3; /* Broker 3 leads a third of the partitions. */
    preview("balance", "bytes");
    assert_true(says(&action, "Waiting for broker 3 to report its replica sizes."));
    assert_true(action.plan.pending);
    assert_false(action.plan.possible);
    stand.down = 3; /* The plan does not wait for a broker that is down. */
    preview("balance", "bytes");
    assert_false(action.plan.pending);
}

static void test_balance(void **state)
{
    (void)state;
    struct action_wish wish = wish_of("balance", "bytes");
    stand_agree(&stand, &action, &wish);
    stand_run(&stand, &action);
    for (int32_t broker = 1; broker <= 4; broker++) {
        assert_in_range(held(broker), 8, 10);
    }
    stand_make(&stand, 12);
    for (int i = 0; i < 12; i++) {
        stand.p[i].leader = 1;
    }
    preview("balance", "leaders");
    assert_true(says(&action, "none; no data is copied"));
    assert_true(says(&action, "8 partitions not on the preferred leader: run elect first"));
    wish = wish_of("balance", "leaders");
    action_free(&action);
    stand_agree(&stand, &action, &wish);
    stand_run(&stand, &action);
    int leads[5] = {0};
    for (int i = 0; i < 12; i++) {
        leads[stand.p[i].leader]++;
    }
    assert_int_equal(leads[1], 4);
    assert_int_equal(leads[2], 4);
    assert_int_equal(leads[3], 4);
}

static struct action_wish replicas_wish(const char *count)
{
    const char *const words[] = {"topic", "replicas", "orders", count};
    struct action_wish wish;
    struct err_text why;
    assert_int_equal(action_wish_object(&wish, words, 4, &why), ERR_NONE);
    return wish;
}

static void open_replicas(const char *count)
{
    struct action_wish wish = replicas_wish(count);
    struct err_text why;
    const struct model *m = stand_model(&stand);
    action_free(&action);
    assert_int_equal(action_open(&action, m, "127.0.0.1:9092", &wish, &why), ERR_NONE);
    model_unref(m);
}

static void test_more_and_fewer_replicas(void **state)
{
    (void)state;
    open_replicas("3");
    assert_true(says(&action, "Nothing to do"));
    open_replicas("5");
    assert_true(says(&action, "not enough live brokers"));
    assert_false(action.plan.possible);
    open_replicas("4");
    assert_true(says(&action, "Set the replication factor of topic orders to 4"));
    assert_true(says(&action, "12 replicas, 12.0 MiB in total, 10 partitions per batch"));
    assert_true(says(&action, "orders-0  1,2,3 -> 1,2,3,4; 1.0 MiB"));
    struct action_wish wish = replicas_wish("2");
    action_free(&action);
    stand_agree(&stand, &action, &wish);
    assert_true(says(&action, "12 replicas, 12.0 MiB in total, once the others are in sync"));
    for (int i = 0; i < action.plan.row_count; i++) {
        const struct action_row *row = &action.plan.rows[i];
        assert_int_equal(row->to_replicas.count, 2);
        assert_int_equal(row->to_replicas.ids[0], row->replicas.ids[0]);
        assert_true(row->before == row->after);
    }
    assert_true(says(&action, "broker 1: 8 replicas (8.0 MiB), broker 2: 8 replicas (8.0 MiB), "
                              "broker 3: 8 replicas (8.0 MiB)"));
    action_free(&action);
    open_replicas("1");
    assert_true(says(&action, "With replication factor 1"));
}

/* Copying may outlast the batch timeout, and leaders may change in the meantime. */
static void test_it_waits_for_the_copies(void **state)
{
    (void)state;
    struct action_wish wish = wish_of("drain", "1");
    stand_agree(&stand, &action, &wish);
    stand_obey(&stand, &action);
    action_answered(&action, &fine, ANSWERED_MS);
    stand.p[0].moving = true;
    stand_show(&stand, &action, ANSWERED_MS + 10 * ACTION_SETTLE_MS);
    assert_int_equal(action.state, ACTION_SETTLING);
    stand.p[0].moving = false;
    stand.p[11].leader = 2;
    stand.p[0].leader = 4;
    stand_show(&stand, &action, ANSWERED_MS + 11 * ACTION_SETTLE_MS);
    assert_int_equal(action.state, ACTION_READY);
    assert_int_equal(action.batch.from, 10);
}

/* Revalidation keeps the previewed placement unless it can no longer be applied. */
static void test_what_was_said_counts(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        stand_make(&stand, 12);
        preview("drain", "1");
        action_drawn(&action, true, 12);
        assert_true(action_key(&action, 'y', AGREED_MS));
        stand.p[7].leader = 2; /* A leader change does not invalidate the plan. */
        stand.p[3].replicas[2] = i == 0 ? stand.p[3].replicas[2] : 4;
        stand_show(&stand, &action, AFTER_MS);
        assert_int_equal(action.state, i == 0 ? ACTION_READY : ACTION_PREVIEW);
    }
    stand_make(&stand, 12);
    preview("drain", "1");
    action_drawn(&action, true, 12);
    assert_true(action_key(&action, 'y', AGREED_MS));
    stand.down = 4; /* The destination broker fails. */
    stand_show(&stand, &action, AFTER_MS);
    assert_int_equal(action.state, ACTION_PREVIEW);
}

/* A replica chosen for removal may since have become the leader or the only in-sync follower. */
static void test_no_replica_goes_that_is_needed_by_now(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        stand_make(&stand, 12);
        stand.p[0].out_of_sync = 3;
        open_replicas("2");
        assert_true(says(&action, "orders-0  1,2,3 -> 1,2; 1.0 MiB"));
        action_drawn(&action, true, 12);
        assert_true(action_key(&action, 'y', AGREED_MS));
        stand.p[0].out_of_sync = i == 1 ? 2 : i == 2 ? 0 : 3;
        stand.p[0].leader = i == 2 ? 3 : 1;
        stand_show(&stand, &action, AFTER_MS);
        assert_int_equal(action.state, i == 0 ? ACTION_READY : ACTION_PREVIEW);
    }
    /* The same check applies before each later batch. */
    struct action_wish wish = replicas_wish("2");
    action_free(&action);
    stand_make(&stand, 12); /* Partition 11 has replicas 3,1,2. */
    stand.p[11].out_of_sync = 2;
    stand_agree(&stand, &action, &wish);
    stand.p[11].out_of_sync = 1;
    stand_obey(&stand, &action);
    action_answered(&action, &fine, ANSWERED_MS);
    stand_show(&stand, &action, LATER_MS);
    assert_int_equal(action.result, ACTION_PARTLY);
    assert_true(says(&action, "orders-11 changed after it was previewed"));
}

/* The action times out if another client cancels the reassignment or deletes the topic. */
static void test_copies_that_will_never_come(void **state)
{
    (void)state;
    struct action_wish wish = wish_of("drain", "1");
    for (int i = 0; i < 2; i++) {
        const int64_t ended_ms = ANSWERED_MS + 10 * ACTION_SETTLE_MS;
        action_free(&action);
        stand_make(&stand, 12);
        struct stand before = stand;
        stand_agree(&stand, &action, &wish);
        stand_obey(&stand, &action);
        action_answered(&action, &fine, ANSWERED_MS);
        stand.p[0].moving = true;
        stand_show(&stand, &action, ended_ms);
        assert_int_equal(action.state, ACTION_SETTLING);
        stand.p[0] = before.p[0];
        stand.remade = i == 0 ? stand.remade : 8;
        /* Metadata may briefly lag behind the list of reassignments. */
        stand_show(&stand, &action, ended_ms + 1000);
        assert_int_equal(action.state, ACTION_SETTLING);
        stand_show(&stand, &action, ended_ms + ACTION_SETTLE_MS + 1000);
        assert_int_equal(action.state, ACTION_OUTCOME);
        assert_int_equal(action.result, ACTION_PARTLY);
        assert_int_equal(action_tally(&action).done, i == 0 ? 9 : 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_copies_that_will_never_come, start, stop),
        cmocka_unit_test_setup_teardown(test_no_replica_goes_that_is_needed_by_now, start, stop),
        cmocka_unit_test_setup_teardown(test_words, start, stop),
        cmocka_unit_test_setup_teardown(test_drain, start, stop),
        cmocka_unit_test_setup_teardown(test_nobody_is_left_to_take_it, start, stop),
        cmocka_unit_test_setup_teardown(test_nobody_copies_what_is_offline, start, stop),
        cmocka_unit_test_setup_teardown(test_writers_that_wait_for_copies, start, stop),
        cmocka_unit_test_setup_teardown(test_the_last_copies_are_waited_for, start, stop),
        cmocka_unit_test_setup_teardown(test_spread, start, stop),
        cmocka_unit_test_setup_teardown(test_balance, start, stop),
        cmocka_unit_test_setup_teardown(test_no_disk_is_filled, start, stop),
        cmocka_unit_test_setup_teardown(test_balance_wants_every_size, start, stop),
        cmocka_unit_test_setup_teardown(test_more_and_fewer_replicas, start, stop),
        cmocka_unit_test_setup_teardown(test_it_waits_for_the_copies, start, stop),
        cmocka_unit_test_setup_teardown(test_what_was_said_counts, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
