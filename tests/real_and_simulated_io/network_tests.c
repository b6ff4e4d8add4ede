/* Tests of listening, connecting and framing that both the real and the simulated network must
 * pass. The client and the server run on the same event loop. */
#include "tests/real_and_simulated_io/io_contract_tests_internal.h"

enum { MAX_FRAME = 8 << 20, FRAMES_KEPT = 512 };

struct side {
    struct env_fixture *w;
    env_conn conn;
    bool connected;
    bool closed;
    bool drained;
    int closes;
    enum err reason;
    char why[200];
    struct buf *frames[FRAMES_KEPT];
    int frame_count;
    int frames_wanted;
    bool have_wanted;
    struct env_partial_frame progress;
    bool has_progress;
    bool pause_on_progress;
    uint32_t next_max_frame; /* If not 0, the limit to set in the frame callback. */
    bool echo;               /* Send every received frame back. */
    bool close_first;        /* Call env_close from the first frame callback. */
    bool after_close;        /* env_close was called, so any further callback fails the test. */
};

struct pair {
    struct env_fixture *w;
    struct env_listener listener;
    struct env_peer peer;
    struct side server;
    struct side client;
    bool accepted;
    bool listening;
};

static void send_bytes(struct env_fixture *w, env_conn conn, const void *data, size_t size)
{
    struct buf *b = buf_copy(data, size);
    struct env_send_part piece = {.bytes = slice_of(b, 0, size)};
    buf_unref(b);
    env_send(w->env, conn, &piece, 1);
}

static void put_length(uint8_t to[4], uint32_t size)
{
    to[0] = (uint8_t)(size >> 24);
    to[1] = (uint8_t)(size >> 16);
    to[2] = (uint8_t)(size >> 8);
    to[3] = (uint8_t)size;
}

static void send_frame(struct env_fixture *w, env_conn conn, const void *data, size_t size)
{
    uint8_t *frame = mem_alloc(size + 4);
    put_length(frame, (uint32_t)size);
    if (size > 0) {
        memcpy(frame + 4, data, size);
    }
    send_bytes(w, conn, frame, size + 4);
    mem_free(frame);
}

static struct side *begin_event(void *ctx, env_conn conn)
{
    struct side *side = ctx;
    SUITE_ENTER();
    assert_true(env_conn_equal(side->conn, conn));
    assert_false(side->closed);
    assert_false(side->after_close);
    return side;
}

static void on_connected(void *ctx, env_conn conn)
{
    struct side *side = begin_event(ctx, conn);
    assert_false(side->connected);
    side->connected = true;
    SUITE_LEAVE();
}

static void on_frame(void *ctx, env_conn conn, struct buf *frame)
{
    struct side *side = begin_event(ctx, conn);
    assert_true(side->connected);
    assert_true(side->frame_count < FRAMES_KEPT);
    side->frames[side->frame_count++] = frame;
    side->have_wanted = side->frame_count >= side->frames_wanted;
    if (side->next_max_frame != 0) {
        env_conn_set_max_frame(side->w->env, conn, side->next_max_frame);
    }
    if (side->echo) {
        send_frame(side->w, conn, frame->data, frame->size);
    }
    if (side->close_first) {
        side->after_close = true;
        env_close(side->w->env, conn, false);
    }
    SUITE_LEAVE();
}

static bool on_partial_frame(void *ctx, env_conn conn, const struct env_partial_frame *progress)
{
    struct side *side = begin_event(ctx, conn);
    side->progress = *progress;
    side->has_progress = true;
    if (side->pause_on_progress) {
        env_conn_pause(side->w->env, conn, true);
    }
    SUITE_LEAVE();
    return !side->pause_on_progress;
}

static void on_drained(void *ctx, env_conn conn)
{
    struct side *side = begin_event(ctx, conn);
    /* More output may have been queued while a network thread's event was on its way. */
    assert_true(env_conn_queued(side->w->env, conn) == 0 || side->w->offload.thread_count > 0);
    side->drained = true;
    SUITE_LEAVE();
}

static void on_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    struct side *side = begin_event(ctx, conn);
    side->closed = true;
    side->closes++;
    side->reason = reason;
    snprintf(side->why, sizeof side->why, "%s", why);
    env_close(side->w->env, conn, true); /* Calls on a closed connection have no effect. */
    send_frame(side->w, conn, "x", 1);
    assert_int_equal(env_conn_queued(side->w->env, conn), 0);
    SUITE_LEAVE();
}

static const struct env_conn_events events = {.connected = on_connected,
                                              .frame = on_frame,
                                              .partial_frame = on_partial_frame,
                                              .drained = on_drained,
                                              .closed = on_closed};

static void offload(const struct side *side)
{
    if (side->w->offload.thread_count > 0) {
        env_conn_offload(side->w->env, side->conn, &side->w->offload);
    }
}

static void *on_accepted(void *ctx, env_conn conn, const struct env_peer *peer)
{
    struct pair *pair = ctx;
    SUITE_ENTER();
    assert_true(conn.generation != 0 || conn.index != 0);
    pair->server.conn = conn;
    pair->server.connected = true;
    offload(&pair->server);
    pair->peer = *peer;
    pair->accepted = true;
    SUITE_LEAVE();
    return &pair->server;
}

static bool pair_open(void *ctx)
{
    const struct pair *pair = ctx;
    return pair->accepted && pair->client.connected;
}

static struct pair *pair_listen(struct env_fixture *w, uint32_t max_frame_bytes)
{
    struct pair *pair = mem_zalloc(sizeof *pair);
    struct err_text text;
    pair->w = w;
    pair->server.w = w;
    pair->client.w = w;
    pair->listener = (struct env_listener){.events = &events,
                                           .max_frame_bytes = max_frame_bytes,
                                           .accepted = on_accepted,
                                           .listener_ctx = pair};
    enum err e = ERR_IO;
    SUITE_CALL(e = env_listen(w->env, &pair->listener, w->host, 0, &text));
    assert_int_equal(e, ERR_NONE);
    assert_int_not_equal(pair->listener.bound_port, 0);
    pair->listening = true;
    return pair;
}

static void start_connect(struct side *side, uint16_t port)
{
    struct env_fixture *w = side->w;
    SUITE_CALL(side->conn = env_connect(w->env, w->host, port, MAX_FRAME, &events, side);
               offload(side));
    assert_true(side->conn.generation != 0 || side->conn.index != 0);
    assert_false(side->connected || side->closed); /* The result must arrive asynchronously. */
}

static struct pair *pair_new(struct env_fixture *w, uint32_t max_frame_bytes)
{
    struct pair *pair = pair_listen(w, max_frame_bytes);
    start_connect(&pair->client, pair->listener.bound_port);
    suite_wait_for(w, pair_open, pair);
    suite_run_for(w, 1); /* The connections move to their threads in the next iteration. */
    assert_false(env_conn_equal(pair->server.conn, pair->client.conn));
    return pair;
}

static void side_free(struct side *side)
{
    if (side->connected && !side->closed) {
        SUITE_CALL(env_close(side->w->env, side->conn, false));
    }
    for (int i = 0; i < side->frame_count; i++) {
        buf_unref(side->frames[i]);
    }
}

static void unlisten(struct pair *pair)
{
    if (pair->listening) {
        SUITE_CALL(env_unlisten(pair->w->env, &pair->listener));
        pair->listening = false;
    }
}

static void pair_free(struct pair *pair)
{
    unlisten(pair);
    side_free(&pair->server);
    side_free(&pair->client);
    suite_run_for(pair->w, 5); /* No callback may run after the close. */
    mem_free(pair);
}

static void await_frames(struct side *side, int frames)
{
    side->frames_wanted = frames;
    side->have_wanted = side->frame_count >= frames;
    suite_wait(side->w, &side->have_wanted);
}

static void listener_accepts_connections(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    assert_string_equal(pair->peer.host, w->host);
    assert_int_not_equal(pair->peer.port, 0);
    assert_int_not_equal(pair->peer.port, pair->listener.bound_port);
    assert_int_equal(env_conn_queued(w->env, pair->server.conn), 0);
    pair_free(pair);
}

static void a_taken_port_is_in_use(struct env_fixture *w)
{
    struct pair *pair = pair_listen(w, MAX_FRAME);
    struct env_listener second = pair->listener;
    struct err_text text = {""};
    char port[8];
    snprintf(port, sizeof port, "%u", pair->listener.bound_port);
    enum err e = ERR_NONE;
    SUITE_CALL(e = env_listen(w->env, &second, w->host, pair->listener.bound_port, &text));
    assert_int_equal(e, ERR_IN_USE);
    assert_non_null(strstr(text.text, port));
    pair_free(pair);
}

static void connect_to_closed_port_is_refused(struct env_fixture *w)
{
    struct pair *pair = pair_listen(w, MAX_FRAME);
    uint16_t port = pair->listener.bound_port;
    unlisten(pair);
    start_connect(&pair->client, port);
    suite_wait(w, &pair->client.closed);
    assert_int_equal(pair->client.reason, ERR_REFUSED);
    assert_true(strlen(pair->client.why) > 0);
    assert_false(pair->client.connected);
    pair_free(pair);
}

static void connections_outlive_their_listener(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    unlisten(pair);
    SUITE_CALL(send_frame(w, pair->client.conn, "hello", 5));
    await_frames(&pair->server, 1);
    assert_memory_equal(pair->server.frames[0]->data, "hello", 5);
    pair_free(pair);
}

static void fill(uint8_t *to, size_t size, uint32_t seed)
{
    for (size_t i = 0; i < size; i++) {
        seed = seed * 1664525 + 1013904223;
        to[i] = (uint8_t)(seed >> 24);
    }
}

static void frames_go_both_ways(struct env_fixture *w)
{
    static const size_t sizes[] = {0, 1, 5, 1000, 0, 70000, 3, 4096, 3 << 20, 17, 65536, 65535};
    enum { COUNT = sizeof sizes / sizeof *sizes };
    struct pair *pair = pair_new(w, MAX_FRAME);
    pair->server.echo = true;
    uint8_t *data = mem_alloc(3 << 20);
    for (int i = 0; i < COUNT; i++) {
        fill(data, sizes[i], (uint32_t)i);
        SUITE_CALL(send_frame(w, pair->client.conn, data, sizes[i]));
    }
    await_frames(&pair->client, COUNT);
    assert_int_equal(pair->server.frame_count, COUNT);
    for (int i = 0; i < COUNT; i++) {
        fill(data, sizes[i], (uint32_t)i);
        assert_int_equal(pair->client.frames[i]->size, sizes[i]);
        assert_memory_equal(pair->client.frames[i]->data, data, sizes[i]);
    }
    mem_free(data);
    pair_free(pair);
}

static void send_before_connect_is_delivered(struct env_fixture *w)
{
    struct pair *pair = pair_listen(w, MAX_FRAME);
    start_connect(&pair->client, pair->listener.bound_port);
    SUITE_CALL(send_frame(w, pair->client.conn, "early", 5));
    await_frames(&pair->server, 1);
    assert_memory_equal(pair->server.frames[0]->data, "early", 5);
    suite_wait_for(w, pair_open, pair);
    pair_free(pair);
}

static void many_frames_keep_their_order(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    for (uint32_t i = 0; i < 500; i++) {
        uint8_t data[300] = {0};
        put_length(data, i);
        SUITE_CALL(send_frame(w, pair->server.conn, data, 4 + i % 290));
    }
    await_frames(&pair->client, 500);
    for (uint32_t i = 0; i < 500; i++) {
        uint8_t number[4];
        put_length(number, i);
        assert_int_equal(pair->client.frames[i]->size, 4 + i % 290);
        assert_memory_equal(pair->client.frames[i]->data, number, 4);
    }
    pair_free(pair);
}

/* The gaps between the rounds let the connections move between threads. */
static void a_long_exchange_keeps_its_order(struct env_fixture *w)
{
    enum { ROUNDS = 60, PER_ROUND = 3, SIZE_MAX_BYTES = 100000 };
    struct pair *pair = pair_new(w, MAX_FRAME);
    pair->server.echo = true;
    uint8_t *data = mem_alloc(SIZE_MAX_BYTES + ROUNDS * PER_ROUND);
    fill(data, SIZE_MAX_BYTES + ROUNDS * PER_ROUND, 7);
    for (int i = 0; i < ROUNDS * PER_ROUND; i++) {
        SUITE_CALL(send_frame(w, pair->client.conn, data + i, i % 7 == 0 ? SIZE_MAX_BYTES : 8));
        if (i % PER_ROUND == 0) {
            await_frames(&pair->client, i + i % 2);
        }
    }
    await_frames(&pair->client, ROUNDS * PER_ROUND);
    for (int i = 0; i < ROUNDS * PER_ROUND; i++) {
        const struct buf *frame = pair->client.frames[i];
        assert_int_equal(frame->size, i % 7 == 0 ? SIZE_MAX_BYTES : 8);
        assert_memory_equal(frame->data, data + i, frame->size);
    }
    mem_free(data);
    pair_free(pair);
}

enum { RANGE_BYTES = 600000 };

static void make_range_file(struct suite_job *j, struct env_fs *fs)
{
    struct err_text text;
    struct env_file **out = j->ctx;
    const char *path = suite_path(j, "segment");
    JOB_CHECK(j, env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, out, &text) == ERR_NONE);
    uint8_t *data = mem_alloc(RANGE_BYTES);
    fill(data, RANGE_BYTES, 99);
    struct env_iov iov = {data, RANGE_BYTES};
    enum err e = env_fs_write(fs, *out, &iov, 1, 0, &text);
    mem_free(data);
    JOB_CHECK(j, e == ERR_NONE);
    /* Delete the file, to check that data can still be sent from its open handle. */
    JOB_CHECK(j, env_fs_unlink(fs, path, &text) == ERR_NONE);
}

static void a_file_range_is_sent_between_bytes(struct env_fixture *w)
{
    struct env_file *file = NULL;
    suite_run_job(w, make_range_file, &file);
    struct pair *pair = pair_new(w, MAX_FRAME);
    enum { AT = 12345, SIZE = 500000, TOTAL = 2 + SIZE + 10 + 3 };
    uint8_t head[6] = {0};
    put_length(head, TOTAL);
    memcpy(head + 4, "<<", 2);
    struct buf *front = buf_copy(head, 6);
    struct buf *back = buf_copy(">>>", 3);
    struct env_send_part pieces[4] = {
        {.bytes = slice_of(front, 0, 6)},
        {.file = env_file_ref(file), .at = AT, .size = SIZE},
        {.file = file, .at = 7, .size = 10},
        {.bytes = slice_of(back, 0, 3)},
    };
    buf_unref(front);
    buf_unref(back);
    SUITE_CALL(env_send(w->env, pair->server.conn, pieces, 4);
               send_frame(w, pair->server.conn, "next", 4));
    await_frames(&pair->client, 2);
    uint8_t *data = mem_alloc(RANGE_BYTES);
    fill(data, RANGE_BYTES, 99);
    const struct buf *frame = pair->client.frames[0];
    assert_int_equal(frame->size, TOTAL);
    assert_memory_equal(frame->data, "<<", 2);
    assert_memory_equal(frame->data + 2, data + AT, SIZE);
    assert_memory_equal(frame->data + 2 + SIZE, data + 7, 10);
    assert_memory_equal(frame->data + 2 + SIZE + 10, ">>>", 3);
    assert_memory_equal(pair->client.frames[1]->data, "next", 4);
    mem_free(data);
    pair_free(pair);
}

static void short_file_range_closes_connection(struct env_fixture *w)
{
    struct env_file *file = NULL;
    suite_run_job(w, make_range_file, &file);
    struct pair *pair = pair_new(w, MAX_FRAME);
    uint8_t head[4];
    put_length(head, RANGE_BYTES);
    SUITE_CALL(send_bytes(w, pair->server.conn, head, 4));
    struct env_send_part piece = {.file = file, .at = 1000, .size = RANGE_BYTES};
    SUITE_CALL(env_send(w->env, pair->server.conn, &piece, 1));
    suite_wait(w, &pair->server.closed);
    assert_int_not_equal(pair->server.reason, ERR_NONE);
    assert_true(strlen(pair->server.why) > 0);
    suite_wait(w, &pair->client.closed);
    assert_int_equal(pair->client.frame_count, 0);
    pair_free(pair);
}

static void send_to_stale_handle_releases_buffers(struct env_fixture *w)
{
    struct env_file *file = NULL;
    suite_run_job(w, make_range_file, &file);
    struct pair *pair = pair_new(w, MAX_FRAME);
    env_conn stale = pair->client.conn;
    SUITE_CALL(env_close(w->env, stale, false));
    pair->client.connected = false; /* Prevents pair_free from closing the connection again. */
    suite_wait(w, &pair->server.closed);
    struct buf *b = buf_copy("abc", 3);
    struct env_send_part pieces[2] = {{.bytes = slice_of(b, 0, 3)},
                                      {.file = file, .at = 0, .size = 10}};
    /* Sending on a closed connection must still release the file and the buffer. LeakSanitizer
     * detects a leaked file. */
    SUITE_CALL(env_send(w->env, stale, pieces, 2); env_conn_pause(w->env, stale, true);
               env_close(w->env, stale, false));
    assert_int_equal(env_conn_queued(w->env, stale), 0);
    assert_int_equal(atomic_load(&b->refs), 1);
    buf_unref(b);
    pair_free(pair);
}

static void a_paused_connection_delivers_nothing(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    SUITE_CALL(env_conn_pause(w->env, pair->server.conn, true));
    enum { SIZE = 256 * 1024, COUNT = 64 };
    uint8_t *data = mem_zalloc(SIZE);
    for (int i = 0; i < COUNT; i++) {
        SUITE_CALL(send_frame(w, pair->client.conn, data, SIZE));
    }
    suite_run_for(w, 50);
    assert_int_equal(pair->server.frame_count, 0);
    assert_false(pair->client.drained);
    assert_true(env_conn_queued(w->env, pair->client.conn) > ENV_QUEUE_HIGH);
    SUITE_CALL(env_conn_pause(w->env, pair->server.conn, false));
    await_frames(&pair->server, COUNT);
    suite_wait(w, &pair->client.drained);
    assert_int_equal(env_conn_queued(w->env, pair->client.conn), 0);
    mem_free(data);
    pair_free(pair);
}

static void a_pause_within_a_burst_holds_the_rest(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    SUITE_CALL(send_frame(w, pair->client.conn, "one", 3));
    await_frames(&pair->server, 1);
    SUITE_CALL(env_conn_pause(w->env, pair->server.conn, true);
               send_frame(w, pair->client.conn, "two", 3);
               env_close(w->env, pair->client.conn, true));
    pair->client.connected = false;
    suite_run_for(w, 30);
    assert_int_equal(pair->server.frame_count, 1);
    /* The close must not be reported while a frame is still undelivered. */
    assert_false(pair->server.closed);
    SUITE_CALL(env_conn_pause(w->env, pair->server.conn, false));
    suite_wait(w, &pair->server.closed);
    assert_int_equal(pair->server.frame_count, 2);
    pair_free(pair);
}

static void a_large_frame_can_be_delayed(struct env_fixture *w)
{
    static const uint8_t data[100000] = {7, 9};
    struct pair *pair = pair_new(w, MAX_FRAME);
    pair->server.pause_on_progress = true;
    SUITE_CALL(send_frame(w, pair->client.conn, data, sizeof data);
               send_frame(w, pair->client.conn, "next", 4));
    suite_wait(w, &pair->server.has_progress);
    suite_run_for(w, 20);
    assert_int_equal(pair->server.progress.size, sizeof data);
    assert_int_equal(pair->server.frame_count, 0);
    pair->server.pause_on_progress = false;
    SUITE_CALL(env_conn_pause(w->env, pair->server.conn, false));
    await_frames(&pair->server, 2);
    assert_memory_equal(pair->server.frames[0]->data, data, sizeof data);
    pair_free(pair);
}

static void slow_progress_is_reported(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    uint8_t length[4];
    put_length(length, 1000000);
    SUITE_CALL(send_bytes(w, pair->client.conn, length, 4));
    for (uint32_t sent = 3; sent <= 9; sent += 3) {
        SUITE_CALL(send_bytes(w, pair->client.conn, "abc", 3));
        while (pair->server.progress.received < sent) {
            pair->server.has_progress = false;
            suite_wait(w, &pair->server.has_progress);
        }
    }
    assert_memory_equal(pair->server.progress.head, "ab", 2);
    pair_free(pair);
}

static void a_lower_limit_applies_to_the_next_frame(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    pair->server.next_max_frame = 4;
    SUITE_CALL(send_frame(w, pair->client.conn, "first", 5);
               send_frame(w, pair->client.conn, "later", 5));
    suite_wait(w, &pair->server.closed);
    assert_int_equal(pair->server.reason, ERR_TOO_LARGE);
    assert_int_equal(pair->server.frame_count, 1);
    pair_free(pair);
}

static void a_higher_limit_survives_the_move_to_a_thread(struct env_fixture *w)
{
    struct pair *pair = pair_listen(w, MAX_FRAME);
    struct side *client = &pair->client;
    SUITE_CALL(client->conn =
                   env_connect(w->env, w->host, pair->listener.bound_port, 4, &events, client));
    suite_wait_for(w, pair_open, pair);
    SUITE_CALL(env_conn_set_max_frame(w->env, client->conn, MAX_FRAME); offload(client));
    suite_run_for(w, 10);
    client->frames_wanted = 1;
    SUITE_CALL(send_frame(w, pair->server.conn, "first", 5));
    suite_wait(w, &client->have_wanted);
    pair_free(pair);
}

static void close_notifies_only_the_peer(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    SUITE_CALL(env_close(w->env, pair->client.conn, false));
    pair->client.after_close = true;
    pair->client.connected = false;
    suite_wait(w, &pair->server.closed);
    assert_int_equal(pair->server.reason, ERR_CLOSED);
    assert_true(strlen(pair->server.why) > 0);
    suite_run_for(w, 10);
    assert_int_equal(pair->server.closes, 1);
    assert_int_equal(pair->client.closes, 0);
    pair_free(pair);
}

static void a_flush_sends_what_is_queued_then_closes(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    enum { SIZE = 3 << 20 };
    uint8_t *data = mem_alloc(SIZE);
    fill(data, SIZE, 5);
    SUITE_CALL(send_frame(w, pair->server.conn, data, SIZE);
               env_close(w->env, pair->server.conn, true));
    pair->server.after_close = true;
    pair->server.connected = false;
    suite_wait(w, &pair->client.closed);
    assert_int_equal(pair->client.frame_count, 1);
    assert_int_equal(pair->client.frames[0]->size, SIZE);
    assert_memory_equal(pair->client.frames[0]->data, data, SIZE);
    mem_free(data);
    pair_free(pair);
}

static void a_half_closed_connection_sends_its_queue_and_still_reads(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    enum { SIZE = 3 << 20 };
    AUTO_FREE uint8_t *data = mem_zalloc(SIZE);
    pair->server.frames_wanted = 1;
    SUITE_CALL(env_conn_pause(w->env, pair->client.conn, true);
               send_frame(w, pair->server.conn, data, SIZE);
               env_half_close(w->env, pair->server.conn));
    suite_run_for(w, 10);
    SUITE_CALL(send_frame(w, pair->client.conn, "late", 4));
    suite_wait(w, &pair->server.have_wanted);
    SUITE_CALL(env_conn_pause(w->env, pair->client.conn, false));
    suite_wait(w, &pair->client.closed);
    assert_int_equal(pair->client.frame_count, 1);
    suite_wait(w, &pair->server.closed);
    pair_free(pair);
}

static void an_idle_reset_first_delivers_the_input(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    SUITE_CALL(env_conn_pause(w->env, pair->client.conn, true);
               env_half_close(w->env, pair->server.conn);
               send_bytes(w, pair->client.conn, "\0\0\0\2a", 5));
    suite_wait(w, &pair->server.has_progress);
    SUITE_CALL(env_reset_when_idle(w->env, pair->server.conn));
    suite_run_for(w, 10);
    assert_false(pair->server.closed);
    SUITE_CALL(send_bytes(w, pair->client.conn, "b", 1));
    suite_wait(w, &pair->server.closed);
    assert_int_equal(pair->server.frame_count, 1);
    pair_free(pair);
}

static void a_reset_is_no_ordinary_close(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    SUITE_CALL(env_reset(w->env, pair->server.conn));
    pair->server.after_close = true;
    pair->server.connected = false;
    suite_wait(w, &pair->client.closed);
    assert_non_null(strstr(pair->client.why, "reset"));
    pair_free(pair);
}

static void close_in_frame_callback_stops_delivery(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    pair->server.close_first = true;
    for (int i = 0; i < 5; i++) {
        SUITE_CALL(send_frame(w, pair->client.conn, "x", 1));
    }
    suite_wait(w, &pair->client.closed);
    assert_int_equal(pair->server.frame_count, 1);
    pair->server.connected = false;
    pair_free(pair);
}

static void bad_length(struct env_fixture *w, uint32_t length, enum err reason,
                       const char *expected_text)
{
    struct pair *pair = pair_new(w, 1000);
    uint8_t bytes[4];
    SUITE_CALL(send_frame(w, pair->client.conn, "good", 4));
    put_length(bytes, length);
    SUITE_CALL(send_bytes(w, pair->client.conn, bytes, 4));
    suite_wait(w, &pair->server.closed);
    assert_int_equal(pair->server.frame_count, 1);
    assert_int_equal(pair->server.reason, reason);
    assert_non_null(strstr(pair->server.why, expected_text));
    suite_wait(w, &pair->client.closed);
    assert_int_equal(pair->client.reason, ERR_CLOSED);
    pair_free(pair);
}

static void a_frame_too_large_closes(struct env_fixture *w)
{
    bad_length(w, 1001, ERR_TOO_LARGE, "1001");
    bad_length(w, INT32_MAX, ERR_TOO_LARGE, "2147483647");
}

static void a_negative_length_closes(struct env_fixture *w)
{
    bad_length(w, UINT32_MAX, ERR_INVALID, "-1");
}

static void connect_can_be_cancelled(struct env_fixture *w)
{
    struct pair *pair = pair_listen(w, MAX_FRAME);
    start_connect(&pair->client, pair->listener.bound_port);
    SUITE_CALL(env_close(w->env, pair->client.conn, false));
    pair->client.after_close = true;
    suite_run_for(w, 30);
    assert_false(pair->client.connected || pair->client.closed);
    pair_free(pair);
}

static void a_handle_is_not_used_again(struct env_fixture *w)
{
    struct pair *pair = pair_new(w, MAX_FRAME);
    env_conn first = pair->client.conn;
    SUITE_CALL(env_close(w->env, first, false));
    pair->client.connected = false;
    suite_wait(w, &pair->server.closed);
    memset(&pair->server, 0, sizeof pair->server);
    pair->server.w = w;
    pair->accepted = false;
    start_connect(&pair->client, pair->listener.bound_port);
    suite_wait_for(w, pair_open, pair);
    assert_false(env_conn_equal(first, pair->client.conn));
    SUITE_CALL(env_close(w->env, first, false)); /* A stale handle must have no effect. */
    SUITE_CALL(send_frame(w, pair->client.conn, "alive", 5));
    await_frames(&pair->server, 1);
    pair_free(pair);
}

/* clang-format off */
#define TEST(name) {#name, name}
/* clang-format on */
const struct suite_test suite_net_tests[] = {
    TEST(listener_accepts_connections),
    TEST(a_taken_port_is_in_use),
    TEST(connect_to_closed_port_is_refused),
    TEST(connections_outlive_their_listener),
    TEST(frames_go_both_ways),
    TEST(send_before_connect_is_delivered),
    TEST(many_frames_keep_their_order),
    TEST(a_long_exchange_keeps_its_order),
    TEST(a_file_range_is_sent_between_bytes),
    TEST(short_file_range_closes_connection),
    TEST(send_to_stale_handle_releases_buffers),
    TEST(a_paused_connection_delivers_nothing),
    TEST(a_pause_within_a_burst_holds_the_rest),
    TEST(a_large_frame_can_be_delayed),
    TEST(slow_progress_is_reported),
    TEST(a_lower_limit_applies_to_the_next_frame),
    TEST(a_higher_limit_survives_the_move_to_a_thread),
    TEST(close_notifies_only_the_peer),
    TEST(a_flush_sends_what_is_queued_then_closes),
    TEST(a_half_closed_connection_sends_its_queue_and_still_reads),
    TEST(an_idle_reset_first_delivers_the_input),
    TEST(a_reset_is_no_ordinary_close),
    TEST(close_in_frame_callback_stops_delivery),
    TEST(a_frame_too_large_closes),
    TEST(a_negative_length_closes),
    TEST(connect_can_be_cancelled),
    TEST(a_handle_is_not_used_again),
    {NULL, NULL},
};
