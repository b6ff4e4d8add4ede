/* Tests the simulated object store, whose faults the tests of tiered storage rely on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/env/object_store.h"
#include "tests/sim/env/sim_object_store.h"
#include "tests/support/test_main.h"

enum { SEEDS = 40 };

struct uploader {
    struct env_job job;
    struct sim *sim;
    struct sim_node *node;
    struct object_store *store;
    bool cleans_up;
    enum err error;
};

static void run_uploader(struct env_job *job, struct env_fs *fs)
{
    struct uploader *u = CONTAINER_OF(job, struct uploader, job);
    struct object_call call = {.store = u->store, .fs = fs};
    u->error = u->cleans_up ? object_store_abort_uploads(&call, "a/b", NULL)
                            : object_store_put_bytes(&call, "a/b", "content", 7, NULL);
}

static void ignore_completion(struct env_job *job)
{
    (void)job;
}

static void run_for_a_second(struct uploader *u)
{
    struct env *env = sim_node_env(u->node);
    u->job = (struct env_job){.run = run_uploader, .done = ignore_completion};
    u->error = ERR_BUSY;
    env_job_submit(env, env_queue_open(env, ENV_WORKER_REMOTE_COPY), &u->job);
    sim_run_for(u->sim, 1000);
}

static struct uploader uploader_new(uint64_t seed)
{
    struct uploader u = {.sim = sim_new(&(struct sim_options){.seed = seed})};
    u.node = sim_node_new(u.sim, "broker", "10.0.0.1");
    u.store = object_store_open(sim_node_env(u.node), &(struct object_store_config){0});
    return u;
}

static void uploader_free(struct uploader *u)
{
    sim_free(u->sim);
    object_store_close(u->store);
}

static void a_crash_leaves_an_object_an_upload_or_nothing(void **state)
{
    (void)state;
    size_t objects = 0;
    size_t uploads = 0;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct uploader u = uploader_new(seed);
        sim_node_crash_at_op(u.node, 2, SIM_KILL, NULL, NULL);
        run_for_a_second(&u);
        assert_int_equal(u.error, ERR_CANCELLED);
        objects += sim_store_totals(u.sim).objects;
        uploads += sim_store_totals(u.sim).unfinished_uploads;
        sim_node_restart(u.node);
        u.cleans_up = true;
        run_for_a_second(&u);
        assert_int_equal(sim_store_totals(u.sim).unfinished_uploads, 0);
        uploader_free(&u);
    }
    assert_true(objects > 0 && uploads > 0 && objects + uploads < SEEDS);
}

static void a_hang_lasts_until_it_is_removed_or_cancelled(void **state)
{
    (void)state;
    for (int cancels = 0; cancels < 2; cancels++) {
        struct uploader u = uploader_new(1);
        sim_store_set_fault(u.sim,
                            (struct sim_store_fault){.op_mask = SIM_STORE_ANY_OP, .hangs = true});
        run_for_a_second(&u);
        assert_int_equal(u.error, ERR_BUSY);
        if (cancels) {
            object_store_cancel(u.store);
        } else {
            sim_store_set_fault(u.sim, (struct sim_store_fault){0});
        }
        sim_run_for(u.sim, 200);
        assert_int_equal(u.error, cancels ? ERR_CANCELLED : ERR_NONE);
        assert_int_equal(sim_store_peek(u.sim, "a/b") == NULL, cancels);
        uploader_free(&u);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_leaves_an_object_an_upload_or_nothing),
        cmocka_unit_test(a_hang_lasts_until_it_is_removed_or_cancelled),
    };
    return cmocka_run_group_tests_name("simulated object store", tests, NULL, NULL);
}
