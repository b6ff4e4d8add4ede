/* Tests the real I/O environment with an echo server that appends each frame to a file, fsyncs it
 * and responds from the file. Some clients disconnect at random times. The sanitizers check for
 * leaks and data races. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "broker/env/http.h"
#include "broker/os/os.h"
#include "common/base/mem.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

enum { CLIENTS = 40, REQUESTS = 60, MAX_BYTES = 200000, MAX_FRAME = 1 << 20 };

static struct os *os;
static struct env *env;

static struct {
    struct env_listener listener;
    struct env_queue *append;
    struct env_queue *commit;
    struct env_file *file;
    int64_t end;
    int writing;
} broker;

/* State of one request as it is appended, fsynced and echoed. */
struct write {
    struct env_job append;
    struct env_job commit;
    struct buf *frame;
    int64_t at;
    enum err error;
    env_conn conn;
};

static void put_length(uint8_t *to, uint32_t size)
{
    for (int i = 0; i < 4; i++) {
        to[i] = (uint8_t)(size >> (24 - 8 * i));
    }
}

static void commit_run(struct env_job *job, struct env_fs *fs)
{
    struct write *w = CONTAINER_OF(job, struct write, commit);
    w->error = env_fs_sync_data(fs, broker.file, NULL);
}

static void commit_done(struct env_job *job)
{
    struct write *w = CONTAINER_OF(job, struct write, commit);
    assert_int_equal(w->error, ERR_NONE);
    struct buf *head = buf_new(4);
    head->size = 4;
    put_length(head->data, (uint32_t)w->frame->size);
    struct env_send_part pieces[] = {
        {.bytes = slice_of(head, 0, 4)},
        {.file = env_file_ref(broker.file), .at = w->at, .size = (uint32_t)w->frame->size}};
    buf_unref(head);
    env_send(env, w->conn, pieces, 2);
    buf_unref(w->frame);
    mem_free(w);
    broker.writing--;
}

static void append_run(struct env_job *job, struct env_fs *fs)
{
    struct write *w = CONTAINER_OF(job, struct write, append);
    struct env_iov iov = {w->frame->data, w->frame->size};
    w->error = env_fs_write(fs, broker.file, &iov, 1, w->at, NULL);
}

static void append_done(struct env_job *job)
{
    struct write *w = CONTAINER_OF(job, struct write, append);
    assert_int_equal(w->error, ERR_NONE);
    w->commit.run = commit_run;
    w->commit.done = commit_done;
    env_job_submit(env, broker.commit, &w->commit);
}

static void broker_frame(void *ctx, env_conn conn, struct buf *frame)
{
    (void)ctx;
    struct write *w = mem_zalloc(sizeof *w);
    w->conn = conn;
    w->frame = frame;
    w->at = broker.end;
    w->append.run = append_run;
    w->append.done = append_done;
    broker.end += (int64_t)frame->size;
    broker.writing++;
    env_job_submit(env, broker.append, &w->append);
}

static void broker_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    (void)ctx;
    (void)conn;
    (void)why;
    assert_int_not_equal(reason, ERR_NONE);
}

static void *broker_accepted(void *ctx, env_conn conn, const struct env_peer *peer)
{
    (void)conn;
    assert_string_equal(peer->host, "127.0.0.1");
    return ctx;
}

static const struct env_conn_events broker_events = {.frame = broker_frame,
                                                     .closed = broker_closed};

static void broker_open(const char *path)
{
    memset(&broker, 0, sizeof broker);
    broker.listener = (struct env_listener){.events = &broker_events, .max_frame_bytes = MAX_FRAME};
    broker.listener.accepted = broker_accepted;
    broker.append = env_queue_open(env, ENV_WORKER_APPEND);
    broker.commit = env_queue_open(env, ENV_WORKER_COMMIT);
    int flags = ENV_OPEN_WRITE | ENV_OPEN_CREATE;
    assert_int_equal(env_fs_open(os_fs(os), path, flags, &broker.file, NULL), ERR_NONE);
    assert_int_equal(env_listen(env, &broker.listener, "127.0.0.1", 0, NULL), ERR_NONE);
}

struct client {
    env_conn conn;
    struct env_timer hang_up;
    int number;
    int sent;
    int received;
    bool disconnects_early; /* The client disconnects without waiting for its responses. */
};

static struct client clients[CLIENTS];
static struct rng rng;
static int connected_count;

static void fill(struct buf *b, int client, int request)
{
    for (size_t i = 0; i < b->size; i++) {
        b->data[i] = (uint8_t)(client * 31 + request * 7 + (int)(i % 251));
    }
}

static void send_request(struct client *c)
{
    size_t size = rng_below(&rng, rng_below(&rng, 4) == 0 ? MAX_BYTES : 500) + 1;
    struct buf *b = buf_new(size + 4);
    b->size = size;
    fill(b, c->number, c->sent);
    memmove(b->data + 4, b->data, size);
    put_length(b->data, (uint32_t)size);
    b->size = size + 4;
    struct env_send_part piece = {.bytes = slice_of(b, 0, b->size)};
    buf_unref(b);
    env_send(env, c->conn, &piece, 1);
    c->sent++;
}

static void disconnect(struct client *c)
{
    env_timer_cancel(env, &c->hang_up);
    env_close(env, c->conn, rng_below(&rng, 2) == 0);
    if (--connected_count == 0) {
        os_stop(os, 0);
    }
}

static void client_hang_up(struct env_timer *timer)
{
    disconnect(CONTAINER_OF(timer, struct client, hang_up));
}

static void client_connected(void *ctx, env_conn conn)
{
    struct client *c = ctx;
    assert_true(env_conn_equal(c->conn, conn));
    for (int i = 0; i < 5; i++) {
        send_request(c);
    }
    if (c->disconnects_early) {
        env_timer_after(env, &c->hang_up, (int64_t)rng_below(&rng, 20));
    }
}

static void client_frame(void *ctx, env_conn conn, struct buf *frame)
{
    struct client *c = ctx;
    assert_true(env_conn_equal(c->conn, conn));
    struct buf *expected = buf_new(frame->size);
    expected->size = frame->size;
    fill(expected, c->number, c->received);
    assert_memory_equal(frame->data, expected->data, frame->size);
    buf_unref(expected);
    buf_unref(frame);
    c->received++;
    if (c->sent < REQUESTS) {
        send_request(c);
    } else if (c->received == REQUESTS) {
        disconnect(c);
    }
}

static void client_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    (void)ctx;
    (void)conn;
    (void)reason;
    fail_msg("a client connection closed unexpectedly: %s", why);
}

static const struct env_conn_events client_events = {
    .connected = client_connected, .frame = client_frame, .closed = client_closed};

static void echo_server_handles_disconnects(void **state)
{
    (void)state;
    char path[] = "/tmp/barnabas-env-XXXXXX";
    int fd = mkstemp(path);
    os = os_open(NULL, NULL);
    env = os_env(os);
    rng_seed(&rng, 42);
    broker_open(path);
    connected_count = CLIENTS;
    memset(clients, 0, sizeof clients);
    for (int i = 0; i < CLIENTS; i++) {
        struct client *c = &clients[i];
        c->number = i;
        c->disconnects_early = i % 3 == 0;
        c->hang_up.fire = client_hang_up;
        c->conn = env_connect(env, i % 2 ? "127.0.0.1" : "localhost", broker.listener.bound_port,
                              MAX_FRAME, &client_events, c);
    }
    assert_int_equal(os_run(os), 0);
    assert_int_equal(broker.writing, 0);
    for (int i = 0; i < CLIENTS; i++) {
        assert_true(clients[i].disconnects_early || clients[i].received == REQUESTS);
    }
    env_unlisten(env, &broker.listener);
    env_queue_close(env, broker.append);
    env_queue_close(env, broker.commit);
    env_file_unref(broker.file);
    os_free(os);
    close(fd);
    unlink(path);
}

struct ticks {
    struct env_timer timer;
    struct env_post post;
    int64_t due_ms;
    int count;
};

static void on_post(struct env_post *post)
{
    struct ticks *t = CONTAINER_OF(post, struct ticks, post);
    if (++t->count == 6) {
        os_stop(os, 0);
        return;
    }
    t->due_ms = env_now_ms(env) + 3;
    env_timer_set(env, &t->timer, t->due_ms);
}

static void on_tick(struct env_timer *timer)
{
    struct ticks *t = CONTAINER_OF(timer, struct ticks, timer);
    assert_true(env_now_ms(env) >= t->due_ms);
    env_post(env, &t->post);
}

static void timers_and_deferred_callbacks(void **state)
{
    (void)state;
    os = os_open(NULL, NULL);
    env = os_env(os);
    struct ticks t = {.timer = {.fire = on_tick}};
    env_post_init(&t.post, on_post);
    env_post(env, &t.post);
    int64_t begin = env_now_ms(env);
    os_run(os);
    assert_int_equal(t.count, 6);
    assert_true(env_now_ms(env) - begin >= 15);
    assert_true(env_wall_ms(env) > 1500000000000);
    assert_int_not_equal(env_random(env), env_random(env));
    os_free(os);
}

static void a_copy_of_the_process_gets_other_random_values(void **state UNUSED)
{
    os = os_open(NULL, NULL);
    uint64_t word = env_random(os_env(os));
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    pid_t child = fork();
    if (child == 0) {
        word = env_random(os_env(os));
        _exit(write(ends[1], &word, sizeof word) != sizeof word);
    }
    close(ends[1]);
    assert_int_equal(read(ends[0], &word, sizeof word), sizeof word);
    close(ends[0]);
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_int_not_equal(env_random(os_env(os)), word);
    os_free(os);
}

static int count_descriptors(void)
{
    int count = 0;
    for (int fd = 0; fd < 1024; fd++) {
        count += fcntl(fd, F_GETFD) != -1;
    }
    return count;
}

static int descriptors_before_job;

static void send_http_request(struct env_job *job, struct env_fs *fs)
{
    (void)job;
    struct http_request request = {.method = "GET", .url = "none://", .bypasses_proxy = true};
    struct bytes out = {0};
    (void)http_download(fs, &request, &out, NULL);
}

static void check_descriptors(struct env_job *job)
{
    (void)job;
    assert_in_range(count_descriptors() - descriptors_before_job, 1, env_conn_count(env));
    os_stop(os, 0);
}

static void object_store_threads_count_their_descriptors(void **state)
{
    (void)state;
    os = os_open(NULL, NULL);
    env = os_env(os);
    descriptors_before_job = count_descriptors();
    struct env_job job = {.run = send_http_request, .done = check_descriptors};
    struct env_queue *queue = env_queue_open(env, ENV_WORKER_REMOTE_READ);
    env_job_submit(env, queue, &job);
    env_queue_close(env, queue);
    os_run(os);
    os_free(os);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_of_the_process_gets_other_random_values),
        SLOW_TEST(cmocka_unit_test(echo_server_handles_disconnects)),
        cmocka_unit_test(timers_and_deferred_callbacks),
        cmocka_unit_test(object_store_threads_count_their_descriptors),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
