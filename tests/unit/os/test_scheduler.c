/* Tests the order of turns and jobs, on a simulated node whose turns take the time that a test
 * says. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "broker/env/client_job.h"
#include "broker/env/scheduler.h"
#include "tests/sim/env/sim.h"
#include "tests/support/test_main.h"

enum { ACTORS = 60, LARGE_BYTES = 1 << 20 };

static struct sim *sim;
static struct sim_node *node;
static struct env *env;
static int64_t clock_us;
static char order[4096]; /* The letter of each turn or job so far. */
static int released;
static int64_t charged_us;

/* A client that takes `turns_left` turns of `cost_us` each. */
static struct actor {
    struct turn turn;
    struct scheduler_client *client;
    char letter;
    int turns_left;
    int64_t cost_us;
} actors[ACTORS];

static int64_t read_clock_us(void)
{
    return clock_us;
}

static int set_up(void **state)
{
    (void)state;
    sim = sim_new(&(struct sim_options){.seed = 1});
    node = sim_node_new(sim, "node", "10.0.0.1");
    env = sim_node_env(node);
    env->stopwatch_us = read_clock_us;
    env->thread_cpu_us = read_clock_us;
    memset(order, 0, sizeof order);
    memset(actors, 0, sizeof actors);
    released = 0;
    charged_us = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (int i = 0; i < ACTORS; i++) {
        scheduler_cancel_turn(&actors[i].turn);
        scheduler_client_unref(actors[i].client);
    }
    sim_free(sim);
    return 0;
}

static void act(struct turn *turn)
{
    struct actor *actor = CONTAINER_OF(turn, struct actor, turn);
    order[strlen(order)] = actor->letter;
    clock_us += actor->cost_us;
    if (--actor->turns_left > 0) {
        scheduler_request_turn(env, actor->client, turn);
    }
}

static struct actor *new_actor(int i, const char *tenant, char letter, int turns, int64_t cost_us)
{
    actors[i] = (struct actor){.turn = {.run = act, .activity = "a test"},
                               .client = scheduler_client_new(env, tenant),
                               .letter = letter,
                               .turns_left = turns,
                               .cost_us = cost_us};
    return &actors[i];
}

static void start(struct actor *actor)
{
    scheduler_request_turn(env, actor->client, &actor->turn);
}

static void run_rounds(int count)
{
    for (int i = 0; i < count; i++) {
        scheduler_on_poll(env);
        env_run_due(env);
    }
}

static int count_of(char letter)
{
    int count = 0;
    for (const char *at = order; *at != '\0'; at++) {
        count += *at == letter;
    }
    return count;
}

static void tenants_get_equal_time_whatever_their_connections(void **state)
{
    (void)state;
    for (int i = 0; i < 50; i++) {
        start(new_actor(i, "many", 'm', 1000, 1000));
    }
    start(new_actor(50, "one", 'o', 1000, 500));
    run_rounds(300);
    assert_in_range(count_of('m'), 99, 101);
    assert_in_range(count_of('o'), 198, 202);
    for (int i = 0; i < 50; i++) {
        assert_in_range(1000 - actors[i].turns_left, 1, 3);
    }
}

static void a_light_client_goes_before_busy_ones(void **state)
{
    (void)state;
    struct actor *neighbour = new_actor(50, "busy", 'n', 1, 10);
    struct actor *stranger = new_actor(51, "other", 's', 1, 10);
    for (int i = 0; i < 50; i++) {
        start(new_actor(i, "busy", 'b', 1000, 1000));
    }
    run_rounds(120);
    memset(order, 0, sizeof order);
    assert_false(scheduler_may_begin_turn(stranger->client));
    start(neighbour);
    start(stranger);
    /* The loop also polls before the busy tenant's turns, and before the next long turn. */
    run_rounds(2);
    assert_string_equal(order, "sn");
    run_rounds(1);
    assert_string_equal(order, "snb");
}

static void the_loop_polls_between_a_light_tenant_and_a_busy_one(void **state)
{
    (void)state;
    struct actor *light = new_actor(0, "light", 'l', 1, 10);
    start(new_actor(1, "busy", 'b', 1000, SCHEDULER_TURN_US / 5));
    run_rounds(2);
    memset(order, 0, sizeof order);
    start(light);
    run_rounds(1);
    assert_string_equal(order, "l");
    run_rounds(1);
    assert_string_equal(order, "lbbbbb");
}

static void a_shared_round_counts_the_work_outside_turns(void **state)
{
    (void)state;
    start(new_actor(0, "busy", 'b', 2000, 5));
    run_rounds(1);
    assert_int_equal(count_of('b'), 1000);
    start(new_actor(1, "light", 'l', 1, 5));
    run_rounds(1);
    memset(order, 0, sizeof order);
    run_rounds(1);
    assert_int_equal(count_of('b'), 100); /* The light tenant may be another node's probe. */
    scheduler_note_application(actors[0].client);
    scheduler_note_application(actors[1].client);
    memset(order, 0, sizeof order);
    run_rounds(1);
    assert_in_range(count_of('b'), 20, 35);
}

static void a_job_does_not_end_a_round_after_its_first_write(void **state)
{
    (void)state;
    struct actor *other = new_actor(0, "other", 'o', 1, 5);
    struct actor *producer = new_actor(1, "producer", 'p', 1, SCHEDULER_TURN_US);
    scheduler_note_application(other->client);
    scheduler_note_application(producer->client);
    start(other);
    start(producer);
    run_rounds(3); /* The producer has recently used up a round. */
    producer->turns_left = 1;
    producer->cost_us = 5;
    start(producer);
    run_rounds(1);
    scheduler_yield_to_job(env);
    assert_true(scheduler_may_begin_turn(producer->client));
}

static void only_competing_tenants_yield_to_a_job(void **state)
{
    (void)state;
    struct actor *light = new_actor(0, "light", 'l', 1, 10);
    struct actor *busy = new_actor(1, "busy", 'b', 20, SCHEDULER_TURN_US);
    start(busy);
    run_rounds(3);
    scheduler_on_poll(env);
    scheduler_yield_to_job(env);
    assert_true(scheduler_may_begin_turn(busy->client));
    scheduler_note_application(busy->client);
    scheduler_note_application(light->client);
    busy->turns_left = 1;
    start(light);
    start(busy);
    run_rounds(2);
    busy->turns_left = 100;
    start(busy);
    run_rounds(1);
    for (int i = 0; i < 20; i++) { /* A job waits at every poll. */
        scheduler_on_poll(env);
        scheduler_yield_to_job(env);
        env_run_due(env);
    }
    assert_int_equal(busy->turns_left, 100 - 1 - 10);
}

static void a_node_does_not_wait_for_clients(void **state)
{
    (void)state;
    start(new_actor(0, "a", 'a', 10, 1000));
    start(new_actor(1, "b", 'b', 10, 1000));
    struct actor *follower = new_actor(2, "a", 'F', 3, 50000);
    scheduler_client_set_priority(follower->client, true);
    assert_true(scheduler_may_begin_turn(follower->client));
    start(follower);
    run_rounds(3);
    assert_int_equal(count_of('F'), 3);
    assert_true(count_of('a') > 0 && count_of('b') > 0);
}

static void a_turn_ends_by_time(void **state)
{
    (void)state;
    struct actor *actor = new_actor(0, "a", 'a', 0, 0);
    env->callback_start_us = clock_us;
    scheduler_begin_turn(actor->client, "Metadata");
    clock_us += SCHEDULER_TURN_US - 1;
    assert_false(scheduler_turn_is_over(env));
    assert_false(scheduler_turn_is_over(env));
    clock_us += 1;
    assert_true(scheduler_turn_is_over(env));
    scheduler_end_turn(env);
    assert_false(scheduler_may_begin_turn(actor->client));
    scheduler_on_poll(env);
    assert_true(scheduler_may_begin_turn(actor->client));
}

static void a_tenant_has_one_memory_slot(void **state)
{
    (void)state;
    const char *tenants[] = {"x", "x", "x", "y"};
    for (int i = 0; i < 4; i++) {
        struct actor *actor = new_actor(i, tenants[i], (char)('a' + i), 1, 10);
        scheduler_request_slice(env, actor->client, &actor->turn, LARGE_BYTES);
    }
    run_rounds(3);
    assert_string_equal(order, "ad");
    scheduler_cancel_turn(&actors[1].turn);
    scheduler_cancel_turn(&actors[0].turn);
    run_rounds(3);
    assert_string_equal(order, "adc");
}

struct test_job {
    struct client_job base;
    char letter;
};

static void run_job(void *job)
{
    (void)job;
    clock_us += 7000;
}

static void finish_job(void *job)
{
    order[strlen(order)] = ((struct test_job *)job)->letter;
}

static void release_job(void *job)
{
    (void)job;
    released++;
}

static struct client_job *submit(const struct actor *actor)
{
    static const struct client_job_ops ops = {"a test", run_job, finish_job, release_job};
    struct test_job *job = client_job_new(sizeof *job, &ops);
    job->letter = actor->letter;
    client_job_submit(env, actor->client, &job->base, NULL);
    return &job->base;
}

static void on_cpu_used(void *ctx, const char *user, const char *client_id, int64_t cpu_us)
{
    (void)ctx;
    assert_string_equal(user, "ann");
    assert_string_equal(client_id, "app");
    charged_us += cpu_us;
}

static void jobs_are_shared_and_charged(void **state)
{
    (void)state;
    struct actor *busy = new_actor(0, "busy", 'b', 0, 0);
    struct actor *light = new_actor(1, "light", 'l', 0, 0);
    sim_worker_threads(node, 1);
    scheduler_set_quota_callback(env, on_cpu_used, NULL);
    scheduler_client_set_quota(busy->client, "ann", "app");
    for (int i = 0; i < 4; i++) {
        submit(busy);
    }
    submit(light);
    /* The jobs outlive their connection. */
    scheduler_client_unref(busy->client);
    busy->client = NULL;
    sim_run_for(sim, 100);
    assert_string_equal(order, "blbbb");
    assert_int_equal(charged_us, 4 * 7000);
    assert_int_equal(released, 5);
}

static void cancelled_jobs_are_released(void **state)
{
    (void)state;
    struct actor *actor = new_actor(0, "a", 'a', 0, 0);
    struct client_job *on_worker = submit(actor);
    client_job_cancel(submit(actor));
    assert_int_equal(released, 1);
    client_job_cancel(on_worker);
    assert_int_equal(released, 1);
    sim_run_for(sim, 100);
    assert_int_equal(released, 2);
    on_worker = submit(actor);
    sim_node_crash(node, SIM_KILL);
    client_job_cancel(on_worker);
    assert_int_equal(released, 3);
    assert_string_equal(order, "");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(tenants_get_equal_time_whatever_their_connections),
        TEST(a_light_client_goes_before_busy_ones),
        TEST(the_loop_polls_between_a_light_tenant_and_a_busy_one),
        TEST(a_shared_round_counts_the_work_outside_turns),
        TEST(a_job_does_not_end_a_round_after_its_first_write),
        TEST(only_competing_tenants_yield_to_a_job),
        TEST(a_node_does_not_wait_for_clients),
        TEST(a_turn_ends_by_time),
        TEST(a_tenant_has_one_memory_slot),
        TEST(jobs_are_shared_and_charged),
        TEST(cancelled_jobs_are_released),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
