/* Tests that sending a file range that is not in the page cache causes no disk reads on the
 * event-loop thread. */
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
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/env/offload.h"
#include "broker/os/os_internal.h"
#include "broker/os/os.h"
#include "common/base/mem.h"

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
    env_send(os_env(os), conn, &piece, 1);
}

static void on_closed(void *ctx, env_conn conn, enum err reason, const char *why)
{
    (void)ctx;
    (void)conn;
    (void)reason;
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

static void test_event_loop_does_not_read_from_disk(void **state)
{
    listener.listener_ctx = *state;
    struct err_text text;
    pthread_t thread;
    write_file();
    struct logger logger = os_logger(LOGGER_WARN);
    os = os_open(&logger, &text);
    assert_non_null(os);
    assert_int_equal(env_fs_open(os_fs(os), path, ENV_OPEN_WRITE, &file, &text), ERR_NONE);
    bool evicted = !os_file_resident(file, FROM, 100) && !os_file_resident(file, SIZE / 2, 4096);
    listener.events = &events;
    listener.accepted = on_accepted;
    listener.max_frame_bytes = 100;
    assert_int_equal(env_listen(os_env(os), &listener, "127.0.0.1", 0, &text), ERR_NONE);
    assert_int_equal(pthread_create(&thread, NULL, client, NULL), 0);
    long before = blocks_read();
    os_run(os);
    long after = blocks_read();
    pthread_join(thread, NULL);
    assert_true(all_good);
    assert_true(os_file_resident(file, FROM + SIZE - 5000, 5000));
    env_unlisten(os_env(os), &listener);
    env_file_unref(file);
    os_free(os);
    unlink(path);
    if (!evicted) {
        skip(); /* The pages could not be evicted, for example on tmpfs. */
    }
    /* Allow a few blocks for paging in the program itself. Reading the file would take far more. */
    assert_in_range(after - before, 0, 64);
}

int main(void)
{
    static struct env_offload one_thread = {.thread_count = 1};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(test_event_loop_does_not_read_from_disk, &one_thread),
        cmocka_unit_test(test_event_loop_does_not_read_from_disk)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
