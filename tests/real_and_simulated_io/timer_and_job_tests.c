/* Contract tests for clocks, randomness, timers, deferred callbacks and jobs. */
#include <pthread.h>

#include "tests/real_and_simulated_io/io_contract_tests_internal.h"

struct clock_probe {
    struct env_post post;
    struct env *env;
    int64_t now_ms;
    int64_t wall_ms;
    int differing;
    bool ran;
};

static void sample_clocks(struct env_post *post)
{
    struct clock_probe *clock_probe = CONTAINER_OF(post, struct clock_probe, post);
    SUITE_ENTER();
    clock_probe->now_ms = env_now_ms(clock_probe->env);
    clock_probe->wall_ms = env_wall_ms(clock_probe->env);
    for (int i = 0; i < 3000000; i++) {
        clock_probe->differing += env_now_ms(clock_probe->env) != clock_probe->now_ms;
        clock_probe->differing += env_wall_ms(clock_probe->env) != clock_probe->wall_ms;
    }
    clock_probe->ran = true;
    SUITE_LEAVE();
}

static void clocks_are_constant_within_a_callback(struct env_fixture *w)
{
    struct clock_probe clock_probe = {.env = w->env};
    env_post_init(&clock_probe.post, sample_clocks);
    SUITE_CALL(env_post(w->env, &clock_probe.post));
    suite_wait(w, &clock_probe.ran);
    assert_int_equal(clock_probe.differing, 0);
    assert_true(clock_probe.wall_ms > INT64_C(1577836800000)); /* Later than 2020-01-01. */
}

static void time_never_goes_back(struct env_fixture *w)
{
    int64_t last_ms = env_now_ms(w->env);
    for (int i = 0; i < 20; i++) {
        suite_run_for(w, 1);
        assert_true(env_now_ms(w->env) > last_ms);
        last_ms = env_now_ms(w->env);
    }
}

static void random_uuids_differ(struct env_fixture *w)
{
    struct uuid last = uuid_zero();
    for (int i = 0; i < 2000; i++) {
        struct uuid u = env_random_uuid(w->env);
        char text[UUID_TEXT_BYTES];
        assert_true(uuid_format(&u, text)[0] != '-');
        assert_false(uuid_equal(&u, &last));
        last = u;
    }
    assert_true(env_random(w->env) != env_random(w->env));
}

struct probe {
    struct env_timer timer;
    struct env *env;
    int *fire_count; /* Counter shared between timers to record their firing order. */
    int at;
    int times;
    int64_t due_ms;
    bool fired;
    bool early;
    bool armed_inside;
};

static void on_timer(struct env_timer *timer)
{
    struct probe *probe = CONTAINER_OF(timer, struct probe, timer);
    SUITE_ENTER();
    probe->fired = true;
    probe->times++;
    probe->at = ++*probe->fire_count;
    probe->early = env_now_ms(probe->env) < probe->due_ms;
    probe->armed_inside = env_timer_armed(timer);
    SUITE_LEAVE();
}

static void arm_probe(struct env_fixture *w, struct probe *probe, int *fire_count, int64_t in_ms)
{
    probe->timer.fire = on_timer;
    probe->env = w->env;
    probe->fire_count = fire_count;
    probe->due_ms = env_now_ms(w->env) + in_ms;
    SUITE_CALL(env_timer_set(w->env, &probe->timer, probe->due_ms));
}

static void timers_fire_in_order_of_due_time(struct env_fixture *w)
{
    int fire_count = 0;
    struct probe probes[3] = {0};
    arm_probe(w, &probes[0], &fire_count, 12);
    arm_probe(w, &probes[1], &fire_count, 10);
    arm_probe(w, &probes[2], &fire_count, 11);
    assert_true(env_timer_armed(&probes[0].timer));
    assert_int_equal(fire_count, 0);
    suite_wait(w, &probes[0].fired);
    assert_int_equal(probes[1].at, 1);
    assert_int_equal(probes[2].at, 2);
    assert_int_equal(probes[0].at, 3);
    for (int i = 0; i < 3; i++) {
        assert_false(probes[i].early);
        assert_false(probes[i].armed_inside);
        assert_false(env_timer_armed(&probes[i].timer));
    }
}

static void a_timer_fires_once(struct env_fixture *w)
{
    int fire_count = 0;
    struct probe probe = {0};
    arm_probe(w, &probe, &fire_count, 1);
    suite_wait(w, &probe.fired);
    suite_run_for(w, 10);
    assert_int_equal(probe.times, 1);
    arm_probe(w, &probe, &fire_count, 1);
    suite_run_for(w, 10);
    assert_int_equal(probe.times, 2);
}

static void rearming_moves_a_timer(struct env_fixture *w)
{
    int fire_count = 0;
    struct probe moved = {0};
    struct probe other = {0};
    arm_probe(w, &moved, &fire_count, 5);
    arm_probe(w, &other, &fire_count, 20);
    arm_probe(w, &moved, &fire_count, 40);
    suite_wait(w, &moved.fired);
    assert_int_equal(other.at, 1);
    assert_int_equal(moved.times, 1);
    assert_false(moved.early);
}

static void a_cancelled_timer_is_silent(struct env_fixture *w)
{
    int fire_count = 0;
    struct probe probe = {0};
    /* Cancelling when nothing is scheduled is allowed. */
    SUITE_CALL(env_timer_cancel(w->env, &probe.timer));
    arm_probe(w, &probe, &fire_count, 5);
    SUITE_CALL(env_timer_cancel(w->env, &probe.timer));
    assert_false(env_timer_armed(&probe.timer));
    suite_run_for(w, 20);
    assert_false(probe.fired);
}

static void overdue_timer_fires_asynchronously(struct env_fixture *w)
{
    int fire_count = 0;
    struct probe probe = {0};
    arm_probe(w, &probe, &fire_count, -1000);
    assert_false(probe.fired);
    suite_wait(w, &probe.fired);
}

struct note {
    struct env_post post;
    struct env *env;
    struct env_post *again; /* A deferred callback to schedule when this one runs, or NULL. */
    int times;
    bool ran;
};

static void on_post(struct env_post *post)
{
    struct note *note = CONTAINER_OF(post, struct note, post);
    SUITE_ENTER();
    note->times++;
    note->ran = true;
    if (note->again != NULL) {
        env_post(note->env, note->again);
        note->again = NULL;
    }
    SUITE_LEAVE();
}

static void post_runs_once_asynchronously(struct env_fixture *w)
{
    struct note note = {.env = w->env};
    env_post_init(&note.post, on_post);
    SUITE_CALL(env_post(w->env, &note.post); env_post(w->env, &note.post));
    assert_false(note.ran);
    suite_wait(w, &note.ran);
    suite_run_for(w, 5);
    assert_int_equal(note.times, 1);
}

static void a_post_may_post_itself(struct env_fixture *w)
{
    struct note note = {.env = w->env};
    env_post_init(&note.post, on_post);
    note.again = &note.post;
    SUITE_CALL(env_post(w->env, &note.post));
    suite_run_for(w, 5);
    assert_int_equal(note.times, 2);
}

static void a_cancelled_post_does_not_run(struct env_fixture *w)
{
    struct note note = {.env = w->env};
    env_post_init(&note.post, on_post);
    SUITE_CALL(env_post(w->env, &note.post); env_post_cancel(w->env, &note.post));
    suite_run_for(w, 5);
    assert_false(note.ran);
    /* Cancelling when nothing is scheduled is allowed. */
    SUITE_CALL(env_post_cancel(w->env, &note.post));
}

enum { CHAIN = 20 };

struct chain {
    struct suite_job jobs[CHAIN];
    _Atomic int running;
    _Atomic int ran;
    _Atomic int overlaps;
    int order[CHAIN]; /* Job indexes in execution order. */
    int done_order[CHAIN];
    int done_count;
    pthread_t loop_thread;
    int wrong_thread;
    bool some_done;
    bool all_done;
};

static void chain_body(struct suite_job *job, struct env_fs *fs)
{
    struct chain *chain = job->ctx;
    if (atomic_fetch_add(&chain->running, 1) != 0) {
        atomic_fetch_add(&chain->overlaps, 1);
    }
    int64_t free_bytes = 0;
    int64_t total_bytes = 0;
    struct err_text text;
    int calls = (job - chain->jobs) % 3 == 0 ? 3 : 0; /* Make every third job slow. */
    for (int i = 0; i < calls; i++) {
        JOB_CHECK(job, env_fs_space(fs, job->fixture->dir, &free_bytes, &total_bytes, &text) ==
                           ERR_NONE);
        JOB_CHECK(job, free_bytes > 0 && free_bytes <= total_bytes);
    }
    int place = atomic_fetch_add(&chain->ran, 1);
    chain->order[place] = (int)(job - chain->jobs);
    atomic_fetch_sub(&chain->running, 1);
}

static void chain_done(struct env_job *env_job)
{
    struct suite_job *job = CONTAINER_OF(env_job, struct suite_job, job);
    struct chain *chain = job->ctx;
    SUITE_ENTER();
    chain->wrong_thread += !pthread_equal(pthread_self(), chain->loop_thread);
    chain->done_order[chain->done_count++] = (int)(job - chain->jobs);
    /* The test submits more jobs once three have completed. */
    chain->some_done = chain->done_count >= 3;
    chain->all_done = chain->done_count == CHAIN;
    SUITE_LEAVE();
}

static void submit_links(struct env_fixture *w, struct chain *chain, struct env_queue *queue,
                         int from, int to)
{
    for (int i = from; i < to; i++) {
        suite_job_init(&chain->jobs[i], w, chain_body, chain);
        chain->jobs[i].job.done = chain_done;
        env_job_submit(w->env, queue, &chain->jobs[i].job);
    }
}

static void queue_runs_jobs_in_order(struct env_fixture *w)
{
    struct chain *chain = mem_zalloc(sizeof *chain);
    struct env_queue *queue = NULL;
    chain->loop_thread = pthread_self();
    SUITE_CALL(queue = env_queue_open(w->env, ENV_WORKER_APPEND);
               submit_links(w, chain, queue, 0, CHAIN / 2));
    assert_int_equal(chain->done_count, 0);
    suite_wait(w, &chain->some_done);
    /* Submit the remaining jobs while the queue is busy. Closing it must still let them all run. */
    SUITE_CALL(submit_links(w, chain, queue, CHAIN / 2, CHAIN); env_queue_close(w->env, queue));
    suite_wait(w, &chain->all_done);
    assert_int_equal(atomic_load(&chain->overlaps), 0);
    assert_int_equal(chain->wrong_thread, 0);
    for (int i = 0; i < CHAIN; i++) {
        assert_string_equal(chain->jobs[i].failed, "");
        assert_int_equal(chain->order[i], i);
        assert_int_equal(chain->done_order[i], i);
    }
    mem_free(chain);
}

static void idle_queue_closes(struct env_fixture *w)
{
    for (int i = 0; i < ENV_WORKERS; i++) {
        SUITE_CALL(env_queue_close(w->env, env_queue_open(w->env, (enum env_worker)i)));
    }
    suite_run_for(w, 2);
}

struct meeting {
    _Atomic bool here[2];
};

static void meet(struct suite_job *job, struct env_fs *fs, struct meeting *meeting, int me)
{
    atomic_store(&meeting->here[me], true);
    int64_t free_bytes;
    int64_t total_bytes;
    struct err_text text;
    for (long i = 0; i < 3000000 && !atomic_load(&meeting->here[1 - me]); i++) {
        JOB_CHECK(job, env_fs_space(fs, job->fixture->dir, &free_bytes, &total_bytes, &text) ==
                           ERR_NONE);
    }
    JOB_CHECK(job, atomic_load(&meeting->here[1 - me]));
}

static void meet_first(struct suite_job *job, struct env_fs *fs)
{
    meet(job, fs, job->ctx, 0);
}

static void meet_second(struct suite_job *job, struct env_fs *fs)
{
    meet(job, fs, job->ctx, 1);
}

/* Checks that jobs on thread pools `a` and `b` can run at the same time, by submitting two jobs
 * that each wait until the other has started. */
static void assert_concurrent(struct env_fixture *w, enum env_worker a, enum env_worker b)
{
    struct meeting meeting = {{false, false}};
    struct suite_job jobs[2];
    suite_job_init(&jobs[0], w, meet_first, &meeting);
    suite_job_init(&jobs[1], w, meet_second, &meeting);
    SUITE_CALL(struct env_queue *first = env_queue_open(w->env, a);
               struct env_queue *second = env_queue_open(w->env, b);
               env_job_submit(w->env, first, &jobs[0].job);
               env_job_submit(w->env, second, &jobs[1].job); env_queue_close(w->env, first);
               env_queue_close(w->env, second));
    suite_wait(w, &jobs[0].done);
    suite_wait(w, &jobs[1].done);
    assert_string_equal(jobs[0].failed, "");
    assert_string_equal(jobs[1].failed, "");
}

static void workers_do_not_wait_for_each_other(struct env_fixture *w)
{
    assert_concurrent(w, ENV_WORKER_COMMIT, ENV_WORKER_BULK);
}

/* Jobs on two separate queues of the bulk I/O thread pool must run concurrently, because the broker
 * recovers logs in parallel that way. */
static void bulk_queues_run_concurrently(struct env_fixture *w)
{
    assert_concurrent(w, ENV_WORKER_BULK, ENV_WORKER_BULK);
}

struct relay {
    struct env_job job;
    struct env_queue *queue;
    int left;
    bool finished;
};

static void relay_run(struct env_job *job, struct env_fs *fs)
{
    (void)job;
    (void)fs;
}

static void relay_done(struct env_job *job)
{
    struct relay *relay = CONTAINER_OF(job, struct relay, job);
    SUITE_ENTER();
    if (--relay->left > 0) {
        env_job_submit(job->env, relay->queue, job); /* Resubmit the job that just completed. */
    } else {
        env_queue_close(job->env, relay->queue);
        relay->finished = true;
    }
    SUITE_LEAVE();
}

static void done_may_submit_and_close(struct env_fixture *w)
{
    struct relay relay = {.job = {.run = relay_run, .done = relay_done}, .left = 10};
    SUITE_CALL(relay.queue = env_queue_open(w->env, ENV_WORKER_META);
               env_job_submit(w->env, relay.queue, &relay.job));
    suite_wait(w, &relay.finished);
    assert_int_equal(relay.left, 0);
}

/* clang-format off */
#define TEST(name) {#name, name}
/* clang-format on */
const struct suite_test suite_time_tests[] = {
    TEST(clocks_are_constant_within_a_callback),
    TEST(time_never_goes_back),
    TEST(random_uuids_differ),
    TEST(timers_fire_in_order_of_due_time),
    TEST(a_timer_fires_once),
    TEST(rearming_moves_a_timer),
    TEST(a_cancelled_timer_is_silent),
    TEST(overdue_timer_fires_asynchronously),
    TEST(post_runs_once_asynchronously),
    TEST(a_post_may_post_itself),
    TEST(a_cancelled_post_does_not_run),
    TEST(queue_runs_jobs_in_order),
    TEST(idle_queue_closes),
    TEST(workers_do_not_wait_for_each_other),
    TEST(bulk_queues_run_concurrently),
    TEST(done_may_submit_and_close),
    {NULL, NULL},
};
