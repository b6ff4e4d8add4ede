/* Tests what the os module does about pages that are not cached: sending, trust and direct reads.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/env/offload.h"
#include "broker/os/os_internal.h"
#include "broker/os/os.h"
#include "common/base/mem.h"
#include "tests/support/test_main.h"

enum { SIZE = 8 << 20, FROM = 777 };

static struct os *os;
static struct env_file *file;
static struct env_listener listener;
static char path[] = "prefetch.XXXXXX";

static uint8_t byte_at(int64_t at)
{
    return (uint8_t)(at * 7 + (at >> 12));
}

static long blocks_read(void)
{
    struct rusage usage;
    assert_int_equal(getrusage(RUSAGE_THREAD, &usage), 0);
    return usage.ru_inblock;
}

static bool all_good;
static struct env_validation validation;
static enum err close_reason;
static int64_t rechecked_until;
static int64_t damaged_at;

static enum err recheck(struct env_fs *fs, struct env_send_part *part, int64_t from, int64_t until,
                        struct err_text *text)
{
    size_t got = 0;
    uint8_t *bytes = mem_alloc((size_t)(until - from));
    enum err e = env_fs_read(fs, part->file, bytes, (size_t)(until - from), from, &got, text);
    mem_free(bytes);
    rechecked_until = from <= rechecked_until ? until : rechecked_until;
    return until > damaged_at ? ERR_CORRUPT : e;
}

static bool read_all(int fd, uint8_t *to, size_t size)
{
    size_t got = 0;
    while (got < size) {
        ssize_t n = read(fd, to + got, size - got);
        if (n <= 0) {
            return false;
        }
        got += (size_t)n;
    }
    return true;
}

static void *client(void *arg)
{
    const uint8_t request[5] = {0, 0, 0, 1, 'x'};
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(listener.bound_port)};
    (void)arg;
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    uint8_t *bytes = mem_alloc(SIZE);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    bool good = connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 &&
                write(fd, request, sizeof request) == sizeof request && read_all(fd, bytes, SIZE);
    for (int64_t i = 0; good && i < SIZE; i++) {
        good = bytes[i] == byte_at(FROM + i);
    }
    all_good = good;
    close(fd);
    mem_free(bytes);
    return NULL;
}

static void on_frame(void *ctx, env_conn conn, struct buf *frame)
{
    (void)ctx;
    buf_unref(frame);
    struct env_send_part piece = {.file = env_file_ref(file), .at = FROM, .size = SIZE};
    piece.validation = validation;
    env_send(os_env(os), conn, &piece, 1);
}

static void on_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    (void)ctx;
    (void)conn;
    close_reason = reason;
    (void)why;
    os_stop(os, 0);
}

static void *on_accepted(void *ctx, env_conn conn, const struct env_peer *peer)
{
    (void)peer;
    if (ctx != NULL) {
        env_conn_offload(os_env(os), conn, ctx);
    }
    return ctx;
}

static const struct env_conn_events events = {.frame = on_frame, .closed = on_closed};

static void write_file(void)
{
    uint8_t *bytes = mem_alloc(FROM + SIZE);
    for (int64_t i = 0; i < FROM + SIZE; i++) {
        bytes[i] = byte_at(i);
    }
    memset(path + strlen(path) - 6, 'X', 6);
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, bytes, FROM + SIZE), FROM + SIZE);
    assert_int_equal(fsync(fd), 0);
    assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
    close(fd);
    mem_free(bytes);
}

/* Opens a new file whose pages are not cached. Returns false if they cannot be evicted, as on
 * tmpfs. */
static bool open_evicted_file(void)
{
    static struct logger logger;
    struct err_text text;
    write_file();
    logger = os_logger(LOGGER_WARN);
    os = os_open(&logger, &text);
    assert_non_null(os);
    assert_int_equal(env_fs_open(os_fs(os), path, ENV_OPEN_WRITE, &file, &text), ERR_NONE);
    validation = (struct env_validation){0};
    return !os_file_resident(file, FROM, 100) && !os_file_resident(file, SIZE / 2, 4096);
}

static void close_file(void)
{
    env_file_unref(file);
    os_free(os);
    unlink(path);
}

/* Sends the file to a client, and returns the blocks that the event loop read meanwhile. */
static long send_file(void *offload)
{
    struct err_text text;
    pthread_t thread;
    listener = (struct env_listener){.events = &events,
                                     .accepted = on_accepted,
                                     .max_frame_bytes = 100,
                                     .listener_ctx = offload};
    assert_int_equal(env_listen(os_env(os), &listener, "127.0.0.1", 0, &text), ERR_NONE);
    assert_int_equal(pthread_create(&thread, NULL, client, NULL), 0);
    long before = blocks_read();
    os_run(os);
    long after = blocks_read();
    pthread_join(thread, NULL);
    env_unlisten(os_env(os), &listener);
    return after - before;
}

static void test_event_loop_does_not_read_from_disk(void **state)
{
    /* The first send also pages in the program's code, which the kernel counts as reads too. */
    (void)open_evicted_file();
    (void)send_file(*state);
    close_file();
    bool evicted = open_evicted_file();
    long blocks = send_file(*state);
    assert_true(all_good);
    assert_true(os_file_resident(file, FROM + SIZE - 5000, 5000));
    close_file();
    if (!evicted) {
        skip();
    }
    /* Allow a few blocks for paging in the program itself. Reading the file would take far more. */
    assert_in_range(blocks, 0, 64);
}

/* Readahead makes the later windows resident, but they have to be checked like the first. */
static void test_reloaded_range_is_rechecked(void **state)
{
    for (int damaged = 0; damaged < 2; damaged++) {
        if (!open_evicted_file()) {
            close_file();
            skip();
        }
        validation = (struct env_validation){.recheck = recheck, .time_ms = env_now_ms(os_env(os))};
        rechecked_until = FROM;
        damaged_at = damaged ? SIZE / 2 : INT64_MAX;
        (void)send_file(*state);
        close_file();
        assert_int_equal(all_good, !damaged);
        assert_int_equal(close_reason == ERR_CORRUPT, damaged);
        assert_int_equal(rechecked_until, FROM + (damaged ? SIZE / 2 : SIZE));
    }
}

static int64_t now_ms(void)
{
    return os_monotonic_us() / 1000;
}

static void test_any_load_ends_trust(void **state)
{
    (void)state;
    struct env_file *other = NULL;
    uint8_t byte = 0;
    size_t got = 0;
    if (!open_evicted_file()) {
        close_file();
        skip();
    }
    struct env_fs *fs = os_fs(os);
    int64_t before_ms = now_ms();
    /* A later time keeps the result independent of the speed of the test. */
    int64_t later_ms = before_ms + 3600000;
    assert_false(os_file_stayed_cached(file, FROM, 1, later_ms));
    assert_int_equal(env_fs_open(fs, path, ENV_OPEN_READ, &other, NULL), ERR_NONE);
    assert_int_equal(env_fs_read(fs, other, &byte, 1, FROM, &got, NULL), ERR_NONE);
    env_file_unref(other);
    assert_true(os_file_stayed_cached(file, FROM, 1, later_ms));
    assert_false(os_file_stayed_cached(file, FROM, 1, before_ms));

    struct os_page_loads *loads = os_file_page_loads(file);
    loads->last_ms = 0;
    assert_int_equal(env_fs_read(fs, file, &byte, 1, FROM, &got, NULL), ERR_NONE);
    assert_int_equal(loads->last_ms, 0);
    assert_false(os_file_stayed_cached(file, FROM, 1, now_ms() - ENV_CACHE_TRUST_MS));

    /* An append reloads the beginning of the last page. */
    struct env_iov iov = {&byte, 1};
    env_fs_evict(fs, file);
    assert_int_equal(env_fs_write(fs, file, &iov, 1, FROM + SIZE, NULL), ERR_NONE);
    assert_true(os_file_resident(file, SIZE, FROM));
    assert_false(os_file_stayed_cached(file, SIZE, FROM, before_ms));

    /* An append to a file that another program has cut leaves zeros in a cached page. */
    loads->last_ms = 0;
    assert_int_equal(truncate(path, FROM + SIZE), 0);
    assert_int_equal(env_fs_write(fs, file, &iov, 1, FROM + SIZE + 1, NULL), ERR_NONE);
    assert_true(loads->last_ms >= before_ms);

    /* So does a truncation to the size that the broker believes the file to have. */
    loads->last_ms = 0;
    assert_int_equal(truncate(path, FROM + SIZE + 1), 0);
    assert_int_equal(env_fs_truncate(fs, file, FROM + SIZE + 2, NULL), ERR_NONE);
    assert_true(loads->last_ms >= before_ms);
    close_file();
}

/* Starts a watch that seems to be old and to have seen no load. Returns false if the file gets
 * none. */
static bool start_old_watch(void)
{
    struct open_watch *watch = os_file_watch(file);
    watch->next_try_ms = 0;
    env_fs_watch(os_fs(os), file);
    watch->since_ms = INT64_MIN;
    watch->load_count = 0;
    return open_watch_may_be_active(watch);
}

static bool is_trusted_for_long(int64_t at)
{
    return os_file_stayed_cached(file, at, 1, -ENV_CACHE_TRUST_MS);
}

static void read_byte(int64_t at)
{
    uint8_t byte = 0;
    size_t got = 0;
    assert_int_equal(env_fs_read(os_fs(os), file, &byte, 1, at, &got, NULL), ERR_NONE);
}

/* Skips the test on a file system without watches. */
static void open_watched_file(void)
{
    if (!open_evicted_file() || !start_old_watch()) {
        close_file();
        skip();
    }
}

static void test_any_other_handle_ends_long_trust(void **state)
{
    (void)state;
    open_watched_file();
    read_byte(FROM);
    assert_false(is_trusted_for_long(FROM));
    assert_true(start_old_watch());
    assert_true(is_trusted_for_long(FROM));

    int fd = open(path, O_RDONLY | O_NONBLOCK);
    assert_true(fd >= 0);
    assert_false(is_trusted_for_long(FROM));
    assert_false(start_old_watch());
    void *map = mmap(NULL, 1, PROT_READ, MAP_SHARED, fd, 0);
    assert_true(map != MAP_FAILED);
    close(fd);
    assert_false(start_old_watch());
    munmap(map, 1);
    assert_true(start_old_watch());
    assert_true(is_trusted_for_long(FROM));

    assert_int_equal(truncate(path, FROM), 0);
    assert_false(is_trusted_for_long(FROM));
    close_file();
}

/* The page at the cut stays cached, and ends in zeros once the file has its size again. */
static void test_extending_a_cut_file_ends_trust_at_the_cut(void **state)
{
    (void)state;
    uint8_t byte = 0;
    struct env_iov iov = {&byte, 1};
    for (int writes = 0; writes < 2; writes++) {
        open_watched_file();
        read_byte(FROM);
        assert_true(start_old_watch() && is_trusted_for_long(FROM));
        assert_int_equal(truncate(path, FROM), 0);
        assert_int_equal(writes ? env_fs_write(os_fs(os), file, &iov, 1, SIZE, NULL)
                                : env_fs_truncate(os_fs(os), file, SIZE, NULL),
                         ERR_NONE);
        assert_false(is_trusted_for_long(FROM));
        close_file();
    }
}

/* Most of these loads are started by the read of a page that is cached already. */
static void test_readahead_ends_trust_in_the_pages_that_it_loads(void **state)
{
    (void)state;
    open_watched_file();
    int64_t cached_end = 0;
    for (int64_t at = 0; at < SIZE; at += 4096) {
        read_byte(at);
        for (; cached_end < SIZE && os_file_resident(file, cached_end, 1); cached_end += 4096) {
            assert_false(is_trusted_for_long(cached_end));
        }
    }
    close_file();
}

static void test_load_keeps_trust_in_distant_pages(void **state)
{
    (void)state;
    enum { LOADS = 2 * OPEN_WATCH_LOADS_MAX, STRIDE = 32 << 20, WINDOW = 128 << 10 };
    open_watched_file();
    struct open_watch *watch = os_file_watch(file);
    watch->readahead_bytes = WINDOW;
    for (int64_t count = 1; count <= LOADS; count++) {
        open_watch_report_load(&os->watches, watch, count * STRIDE, count * STRIDE + 1);
        for (int64_t at = STRIDE; at <= count * STRIDE; at += STRIDE) {
            int64_t ahead = at + 2 * (int64_t)WINDOW;
            assert_false(open_watch_is_unchanged(&os->watches, watch, at, at + 1, 0));
            assert_false(open_watch_is_unchanged(&os->watches, watch, ahead, ahead + 1, 0));
            assert_true(open_watch_is_unchanged(&os->watches, watch, at, at + 1, now_ms() + 1));
        }
        assert_true(open_watch_is_unchanged(&os->watches, watch, 0, STRIDE / 2, 0));
        assert_true(
            open_watch_is_unchanged(&os->watches, watch, (count + 1) * STRIDE, INT64_MAX, 0));
    }
    close_file();
}

/* The piece is sent as if its pages had been evicted just after their test. */
static void test_send_that_reads_the_disk_ends_trust(void **state)
{
    (void)state;
    open_watched_file();
    struct env_send_part part = {.file = env_file_ref(file), .size = 1};
    struct net_piece piece = os_net_piece(&part);
    piece.around_read(piece.owner, true);
    uint8_t byte = 0;
    assert_int_equal(pread(piece.fd, &byte, 1, FROM), 1);
    assert_true(is_trusted_for_long(FROM));
    piece.around_read(piece.owner, false);
    assert_false(is_trusted_for_long(FROM));
    net_piece_free(&piece);
    close_file();
}

static void test_direct_reads_need_no_alignment_and_cache_nothing(void **state)
{
    (void)state;
    static const int64_t reads[][2] = {{1, 5},           {3, 300001},      {299000, 70000},
                                       {SIZE - 9, 9999}, {FROM + SIZE, 1}, {SIZE + SIZE, 1}};
    struct env_file *direct = NULL;
    bool evicted = open_evicted_file();
    uint8_t *bytes = mem_alloc(SIZE);
    assert_int_equal(env_fs_open(os_fs(os), path, ENV_OPEN_DIRECT, &direct, NULL), ERR_NONE);
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        int64_t at = reads[i][0];
        int64_t left = at < FROM + SIZE ? FROM + SIZE - at : 0;
        size_t got = 0;
        assert_int_equal(env_fs_read(os_fs(os), direct, bytes, (size_t)reads[i][1], at, &got, NULL),
                         ERR_NONE);
        assert_int_equal(got, reads[i][1] < left ? reads[i][1] : left);
        for (size_t k = 0; k < got; k++) {
            assert_int_equal(bytes[k], byte_at(at + (int64_t)k));
        }
        assert_false(evicted && os_file_resident(file, at, 1));
    }
    mem_free(bytes);
    env_file_unref(direct);
    close_file();
}

TEST_MAIN()
{
    static struct env_offload one_thread = {.thread_count = 1};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(test_event_loop_does_not_read_from_disk, &one_thread),
        cmocka_unit_test(test_event_loop_does_not_read_from_disk),
        cmocka_unit_test_prestate(test_reloaded_range_is_rechecked, &one_thread),
        cmocka_unit_test(test_reloaded_range_is_rechecked),
        cmocka_unit_test(test_any_load_ends_trust),
        cmocka_unit_test(test_any_other_handle_ends_long_trust),
        cmocka_unit_test(test_extending_a_cut_file_ends_trust_at_the_cut),
        cmocka_unit_test(test_readahead_ends_trust_in_the_pages_that_it_loads),
        cmocka_unit_test(test_load_keeps_trust_in_distant_pages),
        cmocka_unit_test(test_send_that_reads_the_disk_ends_trust),
        cmocka_unit_test(test_direct_reads_need_no_alignment_and_cache_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
