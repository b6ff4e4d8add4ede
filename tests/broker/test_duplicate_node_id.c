/* Tests a second process with the node.id of a running node, and
 * initial.broker.registration.timeout.ms. Apache Kafka 4.4.0 exits when that timeout expires. */
#include "broker/server/server_internal.h"
#include "tests/broker/node_fixture.h"
#include "tests/support/test_main.h"

#define VOTERS   "1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093"
#define COMBINED "broker,controller"

enum { SESSION_MS = 9000, DEFAULT_TIMEOUT_MS = 60000 };

/* Starts the voters 1 to 3 with `roles`, and broker 4. */
static struct nodes *start_cluster(uint64_t seed, const char *roles)
{
    struct nodes *t = nodes_new(seed, VOTERS);
    for (int32_t id = 1; id <= 4; id++) {
        nodes_add(t, id, id == 4 ? "broker" : roles, NULL);
    }
    for (int i = 0; i < 4; i++) {
        assert_true(nodes_await(&t->items[i]));
    }
    sim_run_for(t->sim, 3000);
    return t;
}

static void assert_exit(const struct one_broker *b, enum broker_exit code, const char *message)
{
    assert_true(b->stopped);
    if (strstr(b->broker->why, message) == NULL) {
        fail_msg("expected \"%s\" in \"%s\"", message, b->broker->why);
    }
    assert_int_equal(b->code, code);
}

/* Starts a duplicate of node `id`, which must exit before the real node's session could expire.
 * Returns the number of records that the metadata log gained. */
static int64_t run_duplicate(struct nodes *t, int32_t id, const char *roles, const char *message)
{
    const struct broker *real = t->items[id - 1].broker;
    int64_t before = image_offset(real->image);
    struct one_broker *duplicate = nodes_add(t, id, roles, NULL);
    sim_run_for(t->sim, SESSION_MS);
    assert_exit(duplicate, BROKER_EXIT_REFUSED, message);
    assert_int_equal(real->phase, BROKER_RUNNING);
    const struct uuid *own = &real->registration.incarnation_id;
    const struct image_broker *broker = image_broker(real->image, id);
    const struct image_controller *controller = image_controller(real->image, id);
    assert_true(broker == NULL || (uuid_equal(&broker->incarnation_id, own) && !broker->fenced));
    assert_true(controller == NULL || uuid_equal(&controller->incarnation_id, own));
    return image_offset(real->image) - before;
}

static void a_duplicate_broker_exits(void **state)
{
    (void)state;
    struct nodes *t = start_cluster(1, COMBINED);
    assert_int_equal(
        run_duplicate(t, 4, "broker", "node.id 4 is in use by another broker at 10.0.0.4:9092"), 0);
    nodes_free(t);
}

static void a_duplicate_of_any_combined_node_exits(void **state)
{
    (void)state;
    for (int32_t id = 1; id <= 3; id++) {
        struct nodes *t = start_cluster(2, COMBINED);
        assert_int_equal(run_duplicate(t, id, COMBINED, "is in use by another"), 0);
        nodes_free(t);
    }
}

static void a_duplicate_of_any_controller_exits(void **state)
{
    (void)state;
    for (int32_t id = 1; id <= 3; id++) {
        struct nodes *t = start_cluster(3, "controller");
        assert_in_range(run_duplicate(t, id, "controller", "is in use by another"), 0, 10);
        nodes_free(t);
    }
}

static void two_duplicates_both_exit(void **state)
{
    (void)state;
    struct nodes *t = start_cluster(4, COMBINED);
    struct one_broker *first = nodes_add(t, 4, "broker", NULL);
    struct one_broker *second = nodes_add(t, 4, "broker", NULL);
    sim_run_for(t->sim, DEFAULT_TIMEOUT_MS / 2);
    assert_exit(first, BROKER_EXIT_REFUSED, "still sending heartbeats");
    assert_exit(second, BROKER_EXIT_REFUSED, "still sending heartbeats");
    nodes_free(t);
}

/* The controller cannot tell that a host without power is dead, so the session has to expire. */
static void a_restart_or_replacement_after_power_loss_registers(void **state)
{
    (void)state;
    struct nodes *t = start_cluster(5, COMBINED);
    struct one_broker *real = &t->items[3];
    for (int replaced = 0; replaced < 2; replaced++) {
        sim_node_crash(real->node, SIM_POWER_CUT);
        broker_free(real->broker);
        real->broker = NULL;
        if (!replaced) {
            nodes_start(real);
        }
        assert_true(nodes_await(replaced ? nodes_add(t, 4, "broker", NULL) : real));
    }
    nodes_free(t);
}

static void the_timeout_ends_the_wait_for_a_session(void **state)
{
    (void)state;
    struct nodes *t = start_cluster(6, COMBINED);
    struct one_broker *b = nodes_add(t, 4, "broker", "initial.broker.registration.timeout.ms=900");
    assert_false(nodes_await(b));
    assert_exit(b, BROKER_EXIT_REFUSED, "initial.broker.registration.timeout.ms (900 ms)");
    nodes_free(t);
}

static void the_timeout_ends_the_wait_for_a_controller(void **state)
{
    (void)state;
    struct nodes *t = start_cluster(7, COMBINED);
    sim_run_for(t->sim, DEFAULT_TIMEOUT_MS);
    for (int i = 0; i < 4; i++) {
        assert_false(t->items[i].stopped); /* The timeout ended with the registration. */
        nodes_kill(&t->items[i]);
    }
    struct one_broker *waiting[] = {&t->items[0], &t->items[3], nodes_add(t, 5, "broker", NULL)};
    nodes_start(waiting[0]);
    nodes_start(waiting[1]);
    sim_run_for(t->sim, DEFAULT_TIMEOUT_MS - 1000);
    assert_false(waiting[0]->stopped || waiting[1]->stopped || waiting[2]->stopped);
    sim_run_for(t->sim, 5000);
    for (int i = 0; i < 3; i++) {
        assert_exit(waiting[i], BROKER_EXIT_FAILED, "(60000 ms): no active controller responded");
    }
    nodes_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_duplicate_broker_exits),
        cmocka_unit_test(a_duplicate_of_any_combined_node_exits),
        cmocka_unit_test(a_duplicate_of_any_controller_exits),
        cmocka_unit_test(two_duplicates_both_exit),
        cmocka_unit_test(a_restart_or_replacement_after_power_loss_registers),
        cmocka_unit_test(the_timeout_ends_the_wait_for_a_session),
        SLOW_TEST(cmocka_unit_test(the_timeout_ends_the_wait_for_a_controller)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
