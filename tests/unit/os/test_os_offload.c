/* Tests when the event loop counts as busy, and how a connection returns from its network thread.
 * The peer is a plain socket, and the tests switch the threshold, so none depends on the load. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <string.h>
#include <unistd.h>

#include "broker/os/network_thread.h"

#include "broker/os/os.h"
#include "tests/support/test_main.h"

enum { ALWAYS = 0, NEVER = 100, WAIT_MS = 60 * 1000 };

static struct os *os;
static struct env *env;
static struct env_listener listener;
static env_conn conn;
static int peer;
static char received[16]; /* The first byte of each frame. */
static bool has_progress;
static enum err close_reason;

#define RUN_UNTIL(condition)                                                                       \
    for (int64_t end_ms = env->now_ms + WAIT_MS; !(condition); usleep(50)) {                       \
        assert_true(env->now_ms < end_ms);                                                         \
        uv_run(&os->loop, UV_RUN_NOWAIT);                                                          \
    }

static void on_frame(void *ctx, env_conn id, struct buf *frame)
{
    (void)ctx;
    (void)id;
    received[strlen(received)] = (char)frame->data[0];
    buf_unref(frame);
}

static bool on_partial_frame(void *ctx, env_conn id, const struct env_partial_frame *progress)
{
    (void)ctx;
    (void)id;
    (void)progress;
    has_progress = true;
    return false;
}

static void on_closed(void *ctx, env_conn id, enum err reason, const char *why)
{
    (void)ctx;
    (void)id;
    (void)why;
    close_reason = reason;
}

static void *on_accepted(void *ctx, env_conn id, const struct env_peer *from)
{
    (void)from;
    conn = id;
    env_conn_offload(
        env, id,
        &(struct env_offload){.thread_count = 1, .max_thread_count = 2, .read_ahead_bytes = 4096});
    return ctx;
}

static void peer_send(const char *bytes, size_t size)
{
    assert_int_equal(write(peer, bytes, size), size);
}

/* Returns true if the peer can read exactly `expected`. An empty string stands for the end. */
static bool peer_has(const char *expected)
{
    char bytes[16] = "";
    return recv(peer, bytes, sizeof bytes - 1, MSG_DONTWAIT | MSG_PEEK) >= 0 &&
           strcmp(bytes, expected) == 0;
}

static void send_text(const char *text)
{
    struct buf *buf = buf_copy(text, strlen(text));
    env_send(env, conn, &(struct env_send_part){.bytes = slice_of(buf, 0, buf->size)}, 1);
    buf_unref(buf);
}

static void start_recall(void)
{
    env_set_offload_threshold(env, NEVER);
    assert_int_equal(os->network_threads->recall_count, 1);
}

static void expect_refused_recall(void)
{
    start_recall();
    RUN_UNTIL(os->network_threads->recall_count == 0);
    assert_int_equal(os_network_offloaded_count(os), 1);
}

/* Returns the peer's socket of a further connection, once that is on a thread. */
static int connect_peer(void)
{
    static const struct env_conn_events events = {
        .frame = on_frame, .partial_frame = on_partial_frame, .closed = on_closed};
    struct err_text text;
    size_t count = os_network_offloaded_count(os);
    listener =
        (struct env_listener){.events = &events, .accepted = on_accepted, .max_frame_bytes = 100};
    assert_int_equal(env_listen(env, &listener, "127.0.0.1", 0, &text), ERR_NONE);
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(listener.bound_port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    RUN_UNTIL(os_network_offloaded_count(os) == count + 1);
    env_unlisten(env, &listener);
    return fd;
}

static int connect_on_thread(UNUSED void **state)
{
    struct err_text text;
    memset(received, 0, sizeof received);
    has_progress = false;
    close_reason = ERR_NONE;
    os = os_open(NULL, &text);
    env = os_env(os);
    peer = connect_peer();
    return 0;
}

static int close_all(void **state)
{
    (void)state;
    os_free(os);
    close(peer);
    return 0;
}

static void a_connection_moves_only_while_the_loop_is_busy(void **state)
{
    (void)state;
    assert_false(os_inline_is_enabled(os));
    start_recall();
    RUN_UNTIL(os_network_offloaded_count(os) == 0);
    peer_send("\0\0\0\1a", 5);
    RUN_UNTIL(strcmp(received, "a") == 0);
    send_text("x");
    RUN_UNTIL(peer_has("x"));
    assert_int_equal(os_network_offloaded_count(os), 0);
    assert_true(os_inline_is_enabled(os));

    env_set_offload_threshold(env, ALWAYS);
    assert_true(os_inline_is_enabled(os));
    peer_send("\0\0\0\1b\0\0\0\1c", 10);
    RUN_UNTIL(os_network_offloaded_count(os) == 1 && strcmp(received, "abc") == 0);
    assert_false(os_inline_is_enabled(os));
    env_close(env, conn, false);
    assert_true(os_inline_is_enabled(os));
}

static void calls_during_a_recall_take_effect(void **state)
{
    (void)state;
    start_recall();
    send_text("x");
    send_text("y");
    env_conn_pause(env, conn, true);
    env_conn_set_max_frame(env, conn, 1);
    RUN_UNTIL(os_network_offloaded_count(os) == 0);
    peer_send("\0\0\0\1a\0\0\0\2bb", 11);
    send_text("z");
    RUN_UNTIL(peer_has("xyz"));
    assert_string_equal(received, "");
    env_conn_pause(env, conn, false);
    RUN_UNTIL(close_reason != ERR_NONE);
    assert_int_equal(close_reason, ERR_TOO_LARGE);
    assert_string_equal(received, "a");
}

static void a_close_during_a_recall_flushes(void **state)
{
    (void)state;
    start_recall();
    send_text("x");
    env_close(env, conn, true);
    RUN_UNTIL(peer_has("x"));
    char byte;
    assert_int_equal(read(peer, &byte, 1), 1);
    RUN_UNTIL(peer_has(""));
}

static void a_shutdown_during_a_recall_flushes(void **state)
{
    (void)state;
    start_recall();
    send_text("x");
    os_stop(os, 0);
    os_run(os);
    char byte;
    assert_int_equal(read(peer, &byte, 1), 1);
}

static void undelivered_frames_delay_the_return(void **state)
{
    (void)state;
    struct offloaded_conn *offloaded = os_conn_find(os, conn)->offloaded;
    /* The thread reads the frame before the pause, and so does not stop reading. */
    os_network_flush(os);
    peer_send("\0\0\0\1a", 5);
    while (offloaded->window_used_bytes == 0) {
        usleep(50);
    }
    env_conn_pause(env, conn, true);
    expect_refused_recall();
    env_conn_pause(env, conn, false);
    RUN_UNTIL(os_network_offloaded_count(os) == 0);
    assert_string_equal(received, "a");
    assert_int_equal(os->network_threads->read_ahead_bytes, 0);
}

static void an_incomplete_frame_delays_the_return(void **state)
{
    (void)state;
    peer_send("\0\0\0\2a", 5);
    RUN_UNTIL(has_progress);
    expect_refused_recall();
    assert_true(os_inline_is_enabled(os));
    peer_send("a", 1);
    RUN_UNTIL(os_network_offloaded_count(os) == 0);
    assert_string_equal(received, "a");
}

/* Changes the demand, and lets both connections send a frame after the recall of one of them. */
static void change_demand(int needed_threads, int other_peer)
{
    struct network_threads *all = os->network_threads;
    size_t count = strlen(received);
    all->load.needed_threads = needed_threads;
    all->check_timer.fire(&all->check_timer);
    assert_int_equal(all->recall_count, 1);
    RUN_UNTIL(all->conn_count == 1);
    peer_send("\0\0\0\1a", 5);
    assert_int_equal(write(other_peer, "\0\0\0\1a", 5), 5);
    RUN_UNTIL(all->conn_count == 2 && strlen(received) == count + 2);
    all->check_timer.fire(&all->check_timer);
    assert_int_equal(all->recall_count, 0);
}

static void connections_follow_the_number_of_threads(UNUSED void **state)
{
    struct network_threads *all = os->network_threads;
    all->load.needed_threads = 1;
    int other_peer = connect_peer();
    assert_int_equal(all->count, 1);
    change_demand(5, other_peer);
    assert_int_equal(all->count, 2);
    assert_int_equal(all->items[1]->conn_count, 1);
    change_demand(1, other_peer);
    assert_int_equal(all->items[1]->conn_count, 0);
    close(other_peer);
}

static _Atomic int inspected_count;

static void annotate(UNUSED const struct env *unused, struct buf *frame, int bytes)
{
    struct arena arena = {0};
    struct arena *annotation = arena_alloc(&arena, (size_t)bytes);
    *annotation = arena;
    frame->annotation = annotation;
    inspected_count++;
}

static void annotations_count_as_read_ahead(UNUSED void **state)
{
    int other_peer = connect_peer();
    env_conn_set_inspector(env, conn, annotate, 5000);
    env_conn_pause(env, conn, true);
    send_text("x"); /* Its arrival shows that the thread has the inspector. */
    char byte;
    RUN_UNTIL(recv(other_peer, &byte, 1, MSG_DONTWAIT) == 1);
    assert_int_equal(write(other_peer, "\0\0\0\1a", 5), 5);
    RUN_UNTIL(os->network_threads->read_ahead_bytes > 5000);

    env_conn paused = conn;
    int third_peer = connect_peer();
    env_conn_set_inspector(env, conn, annotate, 5000);
    send_text("x");
    RUN_UNTIL(recv(third_peer, &byte, 1, MSG_DONTWAIT) == 1);
    assert_int_equal(write(third_peer, "\0\0\0\1b", 5), 5);
    RUN_UNTIL(strcmp(received, "b") == 0);
    assert_int_equal(inspected_count, 1);
    env_close(env, paused, false);
    RUN_UNTIL(os->network_threads->read_ahead_bytes == 0);
    close(other_peer);
    close(third_peer);
}

static void the_number_of_threads_follows_their_load(UNUSED void **state)
{
    static const struct {
        int64_t percent_of_a_core;
        int threads;
    } periods[] = {{0, 1}, {179, 3}, {181, 4}, {179, 4}, {400, 7}, {100, 3}, {0, 2}};
    struct loop_load load;
    struct loop_load_sample at = {0};
    loop_load_init(&load, 80, at);
    FOR_EACH(period, periods, sizeof periods / sizeof *periods) {
        at.now_us += LOOP_LOAD_LEAVE_US;
        at.network_cpu_us += LOOP_LOAD_LEAVE_US * period->percent_of_a_core / 100;
        loop_load_end_period(&load, at);
        assert_int_equal(load.needed_threads, period->threads);
    }
}

/* Advances the time by `ms`, with the given percentages of a core in use. */
static bool is_busy_after(struct loop_load *load, struct loop_load_sample *at, int64_t ms,
                          int64_t loop_percent, int64_t process_percent)
{
    at->now_us += ms * 1000;
    at->loop_cpu_us += ms * 10 * loop_percent;
    at->process_cpu_us += ms * 10 * process_percent;
    if (loop_load_is_due(load, at->now_us)) {
        loop_load_end_period(load, *at);
    }
    return load->is_busy;
}

static void the_busy_state_has_hysteresis(void **state)
{
    (void)state;
    struct loop_load load;
    struct loop_load_sample at = {0};
    loop_load_init(&load, 80, at);
    assert_false(is_busy_after(&load, &at, 150, 100, 100)); /* a short burst */
    assert_false(is_busy_after(&load, &at, 150, 0, 0));
    assert_false(is_busy_after(&load, &at, 200, 79, 400)); /* busy worker threads */
    assert_true(is_busy_after(&load, &at, 200, 81, 81));
    assert_true(is_busy_after(&load, &at, 2000, 5, 61)); /* The threads have relieved the loop. */
    assert_true(is_busy_after(&load, &at, 1000, 0, 0));  /* a short lull */
    assert_true(is_busy_after(&load, &at, 1000, 20, 130));
    assert_false(is_busy_after(&load, &at, 2000, 5, 59));
    assert_false(is_busy_after(&load, &at, 200, 59, 59));

    loop_load_init(&load, ALWAYS, at);
    assert_true(is_busy_after(&load, &at, 5000, 0, 0));
    loop_load_init(&load, NEVER, at);
    assert_false(is_busy_after(&load, &at, 5000, 101, 101)); /* The clocks are not read at once. */
}

#define ON_THREAD(test) cmocka_unit_test_setup_teardown(test, connect_on_thread, close_all)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        ON_THREAD(a_connection_moves_only_while_the_loop_is_busy),
        ON_THREAD(calls_during_a_recall_take_effect),
        ON_THREAD(a_close_during_a_recall_flushes),
        ON_THREAD(a_shutdown_during_a_recall_flushes),
        ON_THREAD(undelivered_frames_delay_the_return),
        ON_THREAD(an_incomplete_frame_delays_the_return),
        ON_THREAD(connections_follow_the_number_of_threads),
        ON_THREAD(annotations_count_as_read_ahead),
        cmocka_unit_test(the_number_of_threads_follows_their_load),
        cmocka_unit_test(the_busy_state_has_hysteresis),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
