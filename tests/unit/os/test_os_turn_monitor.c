/* Tests that long turns are counted and logged. The CPU clock is replaced, so no test is busy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "broker/env/scheduler.h"
#include "broker/os/os.h"
#include "broker/os/os_internal.h"
#include "tests/support/test_main.h"

static struct os *os;
static int64_t cpu_us;
static char logged[4096];

static int64_t read_cpu_us(void)
{
    return cpu_us;
}

static void on_line(void *ctx, const struct logger_record *record)
{
    (void)ctx;
    size_t size = strlen(logged);
    snprintf(logged + size, sizeof logged - size, "%s\n", record->message);
}

static void use_cpu(unsigned duration_us)
{
    usleep(duration_us);
    cpu_us += duration_us;
}

static void stop(struct env_timer *timer)
{
    (void)timer;
    os_stop(os, 0);
}

static void slow_timer(struct env_timer *timer)
{
    use_cpu(110000);
    timer->fire = stop;
    env_timer_after(os_env(os), timer, 120); /* Waiting is not a turn. */
}

static void slow_request(struct turn *turn)
{
    static struct env_timer timer = {.fire = slow_timer};
    (void)turn;
    use_cpu(120000);
    env_timer_after(os_env(os), &timer, 130);
}

static void long_turns_are_counted_and_logged(void **state)
{
    (void)state;
    struct logger logger = {.level = LOGGER_WARN, .sink = on_line};
    struct err_text text;
    os = os_open(&logger, &text);
    struct env *env = os_env(os);
    env->thread_cpu_us = read_cpu_us;
    os->turns = (struct os_turn_monitor){0};
    struct scheduler_client *client = scheduler_client_new(env, "User:ann");
    struct turn turn = {.run = slow_request, .activity = "Metadata"};
    scheduler_request_turn(env, client, &turn);
    scheduler_client_unref(client);
    os_run(os);
    assert_int_equal(os->turns.long_count, 2);
    assert_int_equal(os->turns.longest_us, 120000);
    assert_non_null(
        strstr(logged, "120 ms of CPU time, and delayed all clients: Metadata for User:ann"));
    assert_non_null(strstr(logged, "110 ms of CPU time, and delayed all clients: a timer"));
    os_free(os);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(long_turns_are_counted_and_logged)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
