/* The event loop. In each iteration libuv delivers frames, completed jobs and signals, on_prepare()
 * runs env's deferred callbacks and timers, and net flushes the queued output. The loop then waits
 * for I/O or the next timer. One short disk job may run between two iterations (inline_job.c). */
#include "broker/os/os.h"

#include <malloc.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "broker/env/directory_store.h"
#include "broker/env/scheduler.h"
#include "broker/os/azure/azure_store.h"
#include "broker/os/buf_pool.h"
#include "broker/os/huge_pages.h"
#include "broker/os/log_output.h"
#include "broker/os/os_internal.h"
#include "broker/os/s3/s3_store.h"
#include "common/base/mem_cache.h"
#include "common/wire/decompress.h"

#ifdef __SANITIZE_ADDRESS__
enum { BUF_POOL_BYTES = 0 }; /* Reusing buffers would hide invalid accesses. */
#else
enum { BUF_POOL_BYTES = 32 << 20 };
#endif

enum { CALLBACK_PASSES_MAX = 4 };

static int64_t thread_cpu_us(void)
{
    return os_clock_us(CLOCK_THREAD_CPUTIME_ID);
}

void os_update_clock(struct os *os)
{
    enum { SLEEP_MIN_MS = 100 };
    int64_t previous_start_us = os->env.callback_start_us;
    os->env.callback_start_us = os_monotonic_us();
    os_turn_monitor_check(os, previous_start_us);
    int64_t now = os->env.callback_start_us / 1000;
    ASSERT(now >= os->env.now_ms);
    int64_t expected_wall_ms = os->env.wall_ms + now - os->env.now_ms;
    os->env.now_ms = now;
    os->env.wall_ms = os_clock_us(CLOCK_REALTIME) / 1000;
    /* A sleep looks like a jump forward, so the third clock need not be read at other times. */
    if (os->env.wall_ms - expected_wall_ms > SLEEP_MIN_MS) {
        int64_t boot_us = os_clock_us(CLOCK_BOOTTIME);
        os->env.suspended_ms = MAX(os->env.suspended_ms, (boot_us - os_monotonic_us()) / 1000);
    }
    if (os->env.on_clock_update != NULL) {
        os->env.on_clock_update(os->env.clock_ctx);
    }
}

/* With a buffer, a process that is resumed from a snapshot would repeat topic and segment ids. */
static uint64_t os_random(struct env *env UNUSED)
{
    uint64_t word = 0;
    for (size_t got = 0; got < sizeof word;) {
        ssize_t n = getrandom((uint8_t *)&word + got, sizeof word - got, 0);
        ASSERT(n > 0 || errno == EINTR);
        got += n > 0 ? (size_t)n : 0;
    }
    return word;
}

static struct object_store *open_object_store(struct env *env UNUSED,
                                              const struct object_store_config *config)
{
    return config->kind == OBJECT_STORE_S3      ? s3_store_open(&config->s3)
           : config->kind == OBJECT_STORE_AZURE ? azure_store_open(&config->azure)
                                                : directory_store_open(config->root);
}

static const struct env_ops os_ops = {
    .random = os_random,
    .queue_open = os_queue_open,
    .set_threads = os_set_threads,
    .queue_close = os_queue_close,
    .job_submit = os_job_submit,
    .each_running_job = os_each_running_job,
    .listen = os_listen,
    .unlisten = os_unlisten,
    .connect = os_connect,
    .send = os_send,
    .conn_queued = os_conn_queued,
    .conn_pause = os_conn_pause,
    .conn_set_max_frame = os_conn_set_max_frame,
    .close = os_close,
    .half_close = os_half_close,
    .reset = os_reset,
    .reset_when_idle = os_reset_when_idle,
    .file_stayed_watched = os_file_stayed_watched,
    .file_stayed_cached = os_file_stayed_cached,
    .object_store_open = open_object_store,
    .tls = &os_tls_ops,
    .offload = &os_offload_ops,
};

static void on_wake(uv_timer_t *timer)
{
    ((struct os *)timer->data)->timer_due_ms = -1;
}

static void on_idle(uv_idle_t *idle UNUSED)
{
}

static void set_wake(struct os *os, int64_t wait_ms)
{
    int64_t due = wait_ms > 0 ? os->env.now_ms + wait_ms : -1;
    if (wait_ms == 0) {
        uv_idle_start(&os->idle, on_idle);
    } else {
        uv_idle_stop(&os->idle);
    }
    if (due == os->timer_due_ms) {
        return;
    }
    os->timer_due_ms = due;
    if (due < 0) {
        uv_timer_stop(&os->timer);
        return;
    }
    /* Refresh libuv's cached time, so that the timeout is measured from now. */
    uv_update_time(&os->loop);
    uv_timer_start(&os->timer, on_wake, (uint64_t)wait_ms, 0);
}

/* Runs on each iteration after os_stop(), until all jobs have completed and output is flushed. */
static void drain_loop(struct os *os)
{
    if (os->inline_job == NULL) {
        uv_idle_stop(&os->idle);
    }
    if (os_network_drain(os) && os->outstanding == 0) {
        os->drained = true;
        uv_stop(&os->loop);
    }
}

/* Runs the deferred callbacks and timers. One request causes a short chain of deferred callbacks,
 * so a few passes run without polling for I/O, unless they take long. */
static void run_callbacks(struct os *os)
{
    os_update_clock(os);
    int64_t start_ms = os->env.now_ms;
    for (int pass = 0; pass < CALLBACK_PASSES_MAX && !os->stopping &&
                       os->env.now_ms - start_ms <= 1 && env_wait_ms(&os->env) == 0;
         pass++) {
        env_run_due(&os->env);
        os_update_clock(os);
    }
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct os *os = prepare->data;
    if (os->stopping) {
        drain_loop(os);
        return;
    }
    run_callbacks(os);
    log_output_flush(); /* A response then follows the messages about its request. */
    os_network_flush(os);
    set_wake(os, os->stopping || os->inline_job != NULL ? 0 : env_wait_ms(&os->env));
}

static void on_polled(uv_check_t *check)
{
    struct os *os = check->data;
    scheduler_on_poll(&os->env);
    if (os->inline_job != NULL) {
        scheduler_yield_to_job(&os->env);
    }
}

static void on_finished(uv_poll_t *poll, int status UNUSED, int events UNUSED)
{
    struct os *os = poll->data;
    uint64_t count;
    ssize_t size = read(os->finished_fd, &count, sizeof count);
    ASSERT(size == sizeof count);
    os_workers_deliver(os);
}

/* Sets up the eventfd through which worker threads wake the event loop. uv_async_t is avoided
 * because it makes the loop spin until the worker returns from uv_async_send(), which can take a
 * whole time slice on a busy CPU. */
static int watch_finished(struct os *os)
{
    os->finished_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (os->finished_fd < 0) {
        return -errno;
    }
    int rc = uv_poll_init(&os->loop, &os->finished, os->finished_fd);
    if (rc != 0) {
        close(os->finished_fd);
        return rc;
    }
    return uv_poll_start(&os->finished, UV_READABLE, on_finished);
}

/* Returns freed memory to the system after a burst, since malloc releases only the top of the heap.
 * Trimming blocks the event loop, so it runs only after a minute of low CPU use. */
static void on_trim_due(struct env_timer *timer)
{
    struct os *os = CONTAINER_OF(timer, struct os, trim_timer);
    int64_t used_ms = os_clock_us(CLOCK_PROCESS_CPUTIME_ID) / 1000;
    mem_cache_trim(); /* A busy node may have stopped using some sizes. */
    if (used_ms - os->trim_cpu_ms < OS_TRIM_EVERY_MS / 10) {
        buf_pool_set_limit(0);
        malloc_trim(0);
        buf_pool_set_limit(os->free_buffer_bytes);
    }
    os->trim_cpu_ms = used_ms;
    os_workers_trim(os);
    env_timer_after(&os->env, timer, OS_TRIM_EVERY_MS);
}

/* Tunes glibc malloc. Few arenas are needed, because worker threads allocate little. High trim and
 * mmap thresholds let request buffers be reused without page faults. on_trim_due() returns unused
 * memory to the kernel instead. */
void os_set_free_buffer_limit(struct os *os, size_t bytes)
{
    os->free_buffer_bytes = BUF_POOL_BYTES > 0 ? bytes : 0;
    mallopt(M_ARENA_MAX, 2);
    mallopt(M_TRIM_THRESHOLD, (int)bytes);
    mallopt(M_MMAP_THRESHOLD, (int)bytes);
    mem_cache_set_limit(bytes / 2);
    decompressor_set_spare_limit(bytes / 2);
    buf_pool_set_limit(os->free_buffer_bytes);
}

static void init_handles(struct os *os)
{
    uv_prepare_init(&os->loop, &os->prepare);
    uv_check_init(&os->loop, &os->polled);
    os->polled.data = os;
    uv_check_start(&os->polled, on_polled);
    uv_idle_init(&os->loop, &os->idle);
    uv_timer_init(&os->loop, &os->timer);
    os->prepare.data = os->idle.data = os->timer.data = os->finished.data = os;
    os->timer_due_ms = -1;
}

struct os *os_open(struct logger *logger, struct err_text *text)
{
    struct os *os = mem_zalloc(sizeof *os);
    os_set_free_buffer_limit(os, BUF_POOL_BYTES);
    int rc = uv_loop_init(&os->loop);
    if (rc != 0) {
        err_set(text, "cannot start the event loop: %s", uv_strerror(rc));
        mem_free(os);
        return NULL;
    }
    rc = watch_finished(os);
    if (rc != 0) {
        err_set(text, "cannot start the event loop: %s", uv_strerror(rc));
        uv_loop_close(&os->loop);
        mem_free(os);
        return NULL;
    }
    env_init(&os->env, &os_ops, logger);
    scheduler_init(&os->env);
    os->env.stopwatch_us = os_monotonic_us;
    os->env.thread_cpu_us = thread_cpu_us;
    os->fs.ops = &os_fs_ops;
    os_syncs_init(os);
    open_watches_init(&os->watches);
    os->inline_jobs = true;
    os->loop_thread = pthread_self();
    os->env.open_files_max = os_raise_open_files(logger);
    os->env.usable_memory_bytes = os_usable_memory();
    init_handles(os);
    os_network_init(os);
    /* Start this handle after that of os->net, because libuv runs prepare handles in reverse start
     * order. Our callbacks then run before the network layer flushes, so their output is sent in
     * the same loop iteration. */
    uv_prepare_start(&os->prepare, on_prepare);
    os_workers_init(os);
    os_update_clock(os);
    os->trim_timer.fire = on_trim_due;
    env_timer_after(&os->env, &os->trim_timer, OS_TRIM_EVERY_MS);
    return os;
}

void os_disable_syncs(struct os *os)
{
    os->syncs.are_disabled = true;
}

void os_use_huge_pages(struct os *os)
{
    ASSERT(os->huge_pages == NULL);
    os->huge_pages = huge_pages_start(&os->env);
}

struct env *os_env(struct os *os)
{
    return &os->env;
}

struct env_fs *os_fs(struct os *os)
{
    return &os->fs;
}

int os_run(struct os *os)
{
    ASSERT(!os->drained);
    os->turns.read_at_us = 0; /* The work before the loop has delayed no client. */
    bool caches_blocks = false;
    while (!os->drained) {
        /* The cache scatters long-lived blocks, such as those of partitions that are opened at the
         * start, so the loop uses it only once it has been busy with requests. */
        if (!caches_blocks && os_network_is_offloading(os)) {
            caches_blocks = true;
            mem_cache_attach();
        }
        uv_run(&os->loop, UV_RUN_ONCE);
        if (os_inline_is_enabled(os)) {
            run_callbacks(os); /* These submit the writes of the requests that just arrived. */
        }
        if (os->inline_job != NULL) {
            os_inline_run(os);
        }
    }
    mem_cache_detach();
    return os->code;
}

void os_stop(struct os *os, int code)
{
    if (os->stopping) {
        return;
    }
    os->stopping = true;
    os->code = code;
    /* An active idle handle stops libuv from blocking in poll, so that shutdown proceeds. */
    uv_idle_start(&os->idle, on_idle);
}

static void close_each(uv_handle_t *handle, void *ctx UNUSED)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

void os_free(struct os *os)
{
    if (!os->drained) {
        os_stop(os, 0);
        os_run(os);
    }
    huge_pages_free(os->huge_pages);
    os_inline_end(os);
    os_tls_free(os);
    os_workers_end(os);
    os_syncs_fini(os);
    os_network_free(os);
    ASSERT(atomic_load(&os->open_files) == 0);
    open_watches_fini(&os->watches);
    uv_walk(&os->loop, close_each, NULL);
    uv_run(&os->loop, UV_RUN_DEFAULT);
    close(os->finished_fd);
    int rc = uv_loop_close(&os->loop);
    ASSERT(rc == 0);
    scheduler_free(&os->env);
    env_fini(&os->env);
    mem_free(os->slots);
    mem_free(os);
}
