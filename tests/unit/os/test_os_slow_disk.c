/* Tests that a slow or hung disk stops neither the event loop nor other log directories. A failure
 * usually appears as a hang, which an alarm ends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include "broker/os/os.h"
#include "broker/os/os_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/os/thread_count.h"

enum { TIMEOUT_S = 120, KINDS = 5, HUNG_PER_KIND = 17, JOBS = KINDS * (HUNG_PER_KIND + 1) };

static struct {
    struct os *os;
    struct env *env;
    struct env_job jobs[JOBS];
    int submitted;
    int completed;
    int ticks;
    struct env_queue *queue;
    struct env_timer timer;
    _Atomic bool released;
    _Atomic int started;
    _Atomic int resumed; /* the hung jobs that have seen `released` */
    _Atomic int on_main_thread;
} fx;

static int set_up(void **state)
{
    (void)state;
    fx = (__typeof__(fx)){.os = os_open(NULL, NULL)};
    fx.env = os_env(fx.os);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    os_free(fx.os);
    return 0;
}

static void run_quickly(struct env_job *job, struct env_fs *fs)
{
    (void)job;
    (void)fs;
    fx.on_main_thread += gettid() == getpid();
    fx.started++;
}

static void hang(struct env_job *job, struct env_fs *fs)
{
    run_quickly(job, fs);
    while (!fx.released) {
        usleep(2000);
    }
    fx.resumed++;
}

static void on_done(struct env_job *job)
{
    (void)job;
    if (++fx.completed == KINDS && !fx.released) {
        kill(getpid(), SIGHUP);
    }
    if (fx.completed == fx.submitted && !env_timer_armed(&fx.timer)) {
        os_stop(fx.os, 0);
    }
}

static void submit(const char *dir, enum env_worker worker,
                   void (*run)(struct env_job *, struct env_fs *))
{
    struct env_job *job = &fx.jobs[fx.submitted++];
    struct env_queue *queue = env_disk_queue_open(fx.env, worker, dir);
    *job = (struct env_job){.run = run, .done = on_done};
    env_job_submit_short(fx.env, queue, job);
    env_queue_close(fx.env, queue);
}

static void release_on_signal(void *ctx, int signum)
{
    (void)ctx;
    (void)signum;
    fx.released = true;
}

/* The first job hangs the main thread, and the others hang every thread of their directory. They
 * return only after the loop has delivered the other directory's completions and a signal. */
static void a_hung_disk_delays_only_its_own_jobs(void **state)
{
    (void)state;
    static const enum env_worker kinds[KINDS] = {ENV_WORKER_APPEND, ENV_WORKER_COMMIT,
                                                 ENV_WORKER_READ, ENV_WORKER_BULK,
                                                 ENV_WORKER_LIFECYCLE};
    os_on_signal(fx.os, release_on_signal, NULL);
    for (int i = 0; i < KINDS * HUNG_PER_KIND; i++) {
        submit("/hung", kinds[i % KINDS], hang);
    }
    for (int i = 0; i < KINDS; i++) {
        submit("/healthy", kinds[i], run_quickly);
    }
    os_run(fx.os);
    assert_int_equal(fx.completed, JOBS);
    assert_int_equal(fx.on_main_thread, 1);
}

static void a_stop_waits_for_an_inline_job(void **state)
{
    (void)state;
    submit("/disk", ENV_WORKER_APPEND, run_quickly);
    os_stop(fx.os, 0);
    os_run(fx.os);
    assert_int_equal(fx.completed, 1);
}

static void run_slowly(struct env_job *job, struct env_fs *fs)
{
    run_quickly(job, fs);
    usleep(5000);
}

/* Submits six slow jobs, and then quick ones until a fourth job has run on the main thread. The
 * first three slow jobs run there. */
static void submit_until_inline_again(struct env_job *job)
{
    if (fx.on_main_thread == 4) {
        os_stop(fx.os, 0);
        return;
    }
    job->run = fx.submitted++ < 6 ? run_slowly : run_quickly;
    job->done = submit_until_inline_again;
    env_job_submit_short(fx.env, fx.queue, job);
}

static void a_slow_queue_uses_its_thread_until_it_is_fast_again(void **state)
{
    (void)state;
    fx.queue = env_disk_queue_open(fx.env, ENV_WORKER_COMMIT, "/disk");
    submit_until_inline_again(&fx.jobs[0]);
    os_run(fx.os);
    env_queue_close(fx.env, fx.queue);
    assert_true(fx.submitted > 7);
}

static void end_near_the_takeover(struct env_job *job, struct env_fs *fs)
{
    run_quickly(job, fs);
    usleep((unsigned)fx.started * 997 % 4000);
}

static void submit_on_tick(struct env_timer *timer)
{
    if (fx.ticks++ % 3 == 0 || fx.completed == fx.submitted) {
        submit("/disk", ENV_WORKER_APPEND, end_near_the_takeover);
    }
    if (fx.submitted < JOBS) {
        env_timer_after(fx.env, timer, 1);
    }
}

/* ThreadSanitizer reports the unlocked counters if both threads ever run the loop at once. */
static void the_loop_changes_threads_repeatedly(void **state)
{
    (void)state;
    fx.released = true;
    fx.timer.fire = submit_on_tick;
    env_timer_after(fx.env, &fx.timer, 0);
    os_run(fx.os);
    assert_int_equal(fx.completed, JOBS);
}

static void the_number_of_bulk_threads_can_be_raised(void **state)
{
    (void)state;
    env_disk_set_threads(fx.env, ENV_WORKER_BULK, "/disk", 20);
    for (int i = 0; i < 20; i++) {
        submit("/disk", ENV_WORKER_BULK, hang);
    }
    while (fx.started < 20) {
        usleep(1000);
    }
    fx.released = true;
    os_run(fx.os);
}

static void hang_sync_threads(int count)
{
    fx.released = false;
    for (int i = 0; i < count; i++) {
        submit("/disk", ENV_WORKER_COMMIT, hang);
    }
    while (fx.started < fx.submitted) {
        usleep(1000);
    }
}

static void a_pool_grows_and_shrinks_with_the_demand(void **state)
{
    (void)state;
    fx.os->inline_jobs = false;
    for (int round = 0; round < 3; round++) {
        hang_sync_threads(16);
        os_workers_trim(fx.os);
        fx.released = true;
        /* The last thread may still be in its job, which the next round would hang again. */
        while (fx.resumed < fx.submitted || worker_threads() != 1) {
            os_workers_trim(fx.os);
            usleep(1000);
        }
    }
    os_run(fx.os);
    assert_int_equal(fx.completed, 3 * 16);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(a_hung_disk_delays_only_its_own_jobs),
        TEST(a_stop_waits_for_an_inline_job),
        TEST(a_slow_queue_uses_its_thread_until_it_is_fast_again),
        TEST(the_loop_changes_threads_repeatedly),
        TEST(the_number_of_bulk_threads_can_be_raised),
        TEST(a_pool_grows_and_shrinks_with_the_demand),
    };
    alarm(TIMEOUT_S);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
