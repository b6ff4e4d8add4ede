/* Runs the shared I/O tests against broker/os, which uses real clocks, threads, files and
 * sockets. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "broker/os/os.h"
#include "broker/os/os_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/real_and_simulated_io/io_contract_tests.h"
#include "tests/support/test_main.h"

struct real {
    struct env_fixture fixture; /* Must come first: pointers to it are cast to struct real. */
    struct os *os;
    uint32_t move_seed; /* If not 0, the event loop becomes busy and idle at random. */
};

static void switch_load(struct real *real)
{
    real->move_seed = real->move_seed * 1664525 + 1013904223;
    env_set_offload_threshold(real->fixture.env, real->move_seed >> 31 ? 100 : 0);
}

/* Runs the event loop until `reached` returns true, or returns false after for_ms. The loop never
 * blocks, because it could otherwise sleep after the condition has become true. */
static bool run_until(struct env_fixture *fixture, bool (*reached)(void *ctx), void *ctx,
                      int64_t for_ms)
{
    struct real *real = (struct real *)fixture;
    int64_t end_ms = env_now_ms(fixture->env) + for_ms;
    while (!reached(ctx)) {
        if (env_now_ms(fixture->env) > end_ms) {
            return false;
        }
        if (uv_run(&real->os->loop, UV_RUN_NOWAIT) != 0) {
            usleep(20);
        }
        if (real->move_seed != 0) {
            switch_load(real);
        }
    }
    return true;
}

static void real_free(struct env_fixture *fixture)
{
    struct real *real = (struct real *)fixture;
    char command[300];
    os_stop(real->os, 0);
    os_run(real->os);
    os_free(real->os);
    snprintf(command, sizeof command, "rm -rf '%s'", fixture->dir);
    int rc = system(command);
    ASSERT(rc == 0);
    mem_free(real);
}

static struct env_fixture *real_make(void)
{
    struct real *real = mem_zalloc(sizeof *real);
    struct err_text text;
    real->os = os_open(NULL, &text);
    ASSERT(real->os != NULL);
    real->fixture = (struct env_fixture){.env = os_env(real->os),
                                         .host = "127.0.0.1",
                                         .dir = "/tmp/barnabas-io-XXXXXX",
                                         .run_until = run_until,
                                         .free = real_free};
    char *dir = mkdtemp(real->fixture.dir);
    ASSERT(dir != NULL);
    return &real->fixture;
}

static struct env_fixture *threaded_make(void)
{
    struct env_fixture *fixture = real_make();
    fixture->offload = (struct env_offload){.thread_count = 2, .read_ahead_bytes = 32 << 20};
    return fixture;
}

static struct env_fixture *no_read_ahead_make(void)
{
    struct env_fixture *fixture = real_make();
    fixture->offload = (struct env_offload){.thread_count = 1};
    return fixture;
}

static struct env_fixture *moving_make(void)
{
    static uint32_t seed;
    struct env_fixture *fixture = threaded_make();
    ((struct real *)fixture)->move_seed = ++seed;
    return fixture;
}

TEST_MAIN()
{
    static const struct env_factory factory = {.name = "real", .make = real_make};
    static const struct env_factory threaded = {.name = "network threads", .make = threaded_make};
    static const struct env_factory no_read_ahead = {.name = "network threads without read-ahead",
                                                     .make = no_read_ahead_make};
    static const struct env_factory moving = {.name = "connections that move back and forth",
                                              .make = moving_make};
    return suite_run(&factory) + suite_run(&threaded) + suite_run(&no_read_ahead) +
           suite_run(&moving);
}
