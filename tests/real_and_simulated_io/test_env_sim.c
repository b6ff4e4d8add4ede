/* Runs the shared I/O tests against the simulated clock, disk and network, with several seeds. */
#include "tests/real_and_simulated_io/io_contract_tests.h"
#include "tests/sim/env/sim.h"

#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "tests/support/test_main.h"

struct sim_fixture {
    struct env_fixture fixture; /* Must come first: pointers to it are cast to this struct. */
    struct sim *sim;
};

static uint64_t seed;

static bool run_until(struct env_fixture *fixture, bool (*reached)(void *ctx), void *ctx,
                      int64_t for_ms)
{
    return sim_run_until(((struct sim_fixture *)fixture)->sim, reached, ctx, for_ms, 0);
}

static void fixture_free(struct env_fixture *fixture)
{
    struct sim_fixture *w = (struct sim_fixture *)fixture;
    sim_free(w->sim);
    mem_free(w);
}

static struct env_fixture *make(void)
{
    struct sim_fixture *w = mem_zalloc(sizeof *w);
    w->sim = sim_new(&(struct sim_options){.seed = seed});
    w->fixture.env = sim_node_env(sim_node_new(w->sim, "one", "10.0.0.1"));
    w->fixture.host = "10.0.0.1";
    strcpy(w->fixture.dir, "/data");
    w->fixture.run_until = run_until;
    w->fixture.free = fixture_free;
    return &w->fixture;
}

TEST_MAIN()
{
    int failed = 0;
    for (seed = 1; seed <= 5; seed++) {
        char name[32];
        snprintf(name, sizeof name, "simulated I/O, seed %d", (int)seed);
        failed += suite_run(&(struct env_factory){.name = name, .make = make});
    }
    return failed;
}
