/* Tests that the thread pool survives a lost pthread_cond_signal() wakeup (glibc bug 25847).
 * Submitting the next job must signal the worker again. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <pthread.h>
#include <unistd.h>

#include "broker/os/os.h"
#include "common/base/mem.h"
#include "tests/support/test_main.h"

enum { TIMEOUT_S = 60 };

int __real_pthread_cond_signal(pthread_cond_t *cond);
int __wrap_pthread_cond_signal(pthread_cond_t *cond);

static struct os *the_os;
static struct env_queue *queues[2];
static struct env_job jobs[3];
static int done_count;
static bool drop_signals;

int __wrap_pthread_cond_signal(pthread_cond_t *cond)
{
    return drop_signals ? 0 : __real_pthread_cond_signal(cond);
}

static void run(struct env_job *job, struct env_fs *fs)
{
    (void)job;
    (void)fs;
}

static void done(struct env_job *job)
{
    if (job == &jobs[0]) {
        usleep(50000); /* Give the worker thread time to become idle. */
        drop_signals = true;
        env_job_submit(os_env(the_os), queues[0], &jobs[1]);
        drop_signals = false;
        env_job_submit(os_env(the_os), queues[1], &jobs[2]);
    } else if (++done_count == 2) {
        os_stop(the_os, 0);
    }
}

static void next_job_recovers_a_lost_wakeup(void **state)
{
    (void)state;
    struct err_text text = {""};
    the_os = os_open(NULL, &text);
    assert_non_null(the_os);
    for (int i = 0; i < 2; i++) {
        /* The metadata thread pool has a single thread, so both queues depend on the same
         * worker. */
        queues[i] = env_queue_open(os_env(the_os), ENV_WORKER_META);
    }
    for (int i = 0; i < 3; i++) {
        jobs[i] = (struct env_job){.run = run, .done = done};
    }
    env_job_submit(os_env(the_os), queues[0], &jobs[0]);
    alarm(TIMEOUT_S);
    os_run(the_os);
    alarm(0);
    assert_int_equal(done_count, 2);
    for (int i = 0; i < 2; i++) {
        env_queue_close(os_env(the_os), queues[i]);
    }
    os_free(the_os);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(next_job_recovers_a_lost_wakeup)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
