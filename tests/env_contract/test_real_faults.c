/* broker/os's files when the system does less than it was asked, is interrupted, or fails: the
 * system's calls are replaced by ones that do so on order (the linker's --wrap). */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cmocka.h>

#include "broker/os/os_internal.h"

enum call { OPEN, PREAD, PWRITEV, FDATASYNC, FTRUNCATE, CALLS };

/* What the next calls do. */
static struct {
    size_t at_most[CALLS];  /* bytes a call moves; 0: as many as asked */
    int interrupted[CALLS]; /* so many calls are */
    int fail_after[CALLS];  /* so many calls succeed, the next fails; -1 none */
    int error[CALLS];
    int count[CALLS];
} order;

static void clear(void)
{
    memset(&order, 0, sizeof order);
    for (int i = 0; i < CALLS; i++) {
        order.fail_after[i] = -1;
    }
}

/* True when the call is to fail, with errno. */
static bool spoiled(enum call call)
{
    order.count[call]++;
    if (order.interrupted[call] > 0) {
        order.interrupted[call]--;
        errno = EINTR;
        return true;
    }
    if (order.fail_after[call] == 0) {
        errno = order.error[call];
        return true;
    }
    order.fail_after[call] -= order.fail_after[call] > 0;
    return false;
}

int __real_open(const char *path, int how, ...);
int __wrap_open(const char *path, int how, mode_t mode);
ssize_t __real_pread(int fd, void *to, size_t size, off_t at);
ssize_t __wrap_pread(int fd, void *to, size_t size, off_t at);
ssize_t __wrap_pwritev(int fd, const struct iovec *iov, int count, off_t at);
int __real_fdatasync(int fd);
int __wrap_fdatasync(int fd);
int __real_ftruncate(int fd, off_t size);
int __wrap_ftruncate(int fd, off_t size);

int __wrap_open(const char *path, int how, mode_t mode)
{
    return spoiled(OPEN) ? -1 : __real_open(path, how, mode);
}

ssize_t __wrap_pread(int fd, void *to, size_t size, off_t at)
{
    size_t most = order.at_most[PREAD];
    return spoiled(PREAD) ? -1 : __real_pread(fd, to, most > 0 && most < size ? most : size, at);
}

ssize_t __wrap_pwritev(int fd, const struct iovec *iov, int count, off_t at)
{
    size_t left = order.at_most[PWRITEV] > 0 ? order.at_most[PWRITEV] : SIZE_MAX;
    ssize_t done = 0;
    if (spoiled(PWRITEV)) {
        return order.error[PWRITEV] == 0 && errno == 0 ? 0 : -1;
    }
    for (int i = 0; i < count && left > 0; i++) {
        size_t part = iov[i].iov_len < left ? iov[i].iov_len : left;
        assert_int_equal(pwrite(fd, iov[i].iov_base, part, at + done), part);
        done += (ssize_t)part;
        left -= part;
    }
    return done;
}

int __wrap_fdatasync(int fd)
{
    return spoiled(FDATASYNC) ? -1 : __real_fdatasync(fd);
}

int __wrap_ftruncate(int fd, off_t size)
{
    return spoiled(FTRUNCATE) ? -1 : __real_ftruncate(fd, size);
}

/* ---- the tests ---- */

struct world {
    struct os *os;
    struct env_fs *fs;
    char dir[40];
    char path[60];
    struct env_file *file;
    struct err_text text;
};

enum { PIECES = 150, PIECE_BYTES = 37, ALL_BYTES = PIECES * PIECE_BYTES };

static uint8_t content[ALL_BYTES];

static void world_open(struct world *w)
{
    *w = (struct world){.dir = "/tmp/barnabas-faults-XXXXXX"};
    clear();
    assert_non_null(mkdtemp(w->dir));
    snprintf(w->path, sizeof w->path, "%s/file", w->dir);
    w->os = os_open(NULL, &w->text);
    assert_non_null(w->os);
    w->fs = os_fs(w->os);
    int flags = ENV_OPEN_WRITE | ENV_OPEN_CREATE;
    assert_int_equal(env_fs_open(w->fs, w->path, flags, &w->file, &w->text), ERR_NONE);
    for (int i = 0; i < ALL_BYTES; i++) {
        content[i] = (uint8_t)(i * 31 + i / 256);
    }
}

static void world_close(struct world *w)
{
    clear();
    env_file_unref(w->file);
    unlink(w->path);
    rmdir(w->dir);
    os_stop(w->os, 0);
    os_run(w->os);
    os_free(w->os);
}

static enum err write_all(struct world *w)
{
    struct env_iov iov[PIECES];
    for (int i = 0; i < PIECES; i++) {
        iov[i] = (struct env_iov){.data = content + (size_t)i * PIECE_BYTES, .size = PIECE_BYTES};
    }
    iov[3].size = 0; /* an empty one among them */
    w->text = (struct err_text){{0}};
    return env_fs_write(w->fs, w->file, iov, PIECES, 0, &w->text);
}

static void read_back(struct world *w, size_t at_most)
{
    uint8_t got[ALL_BYTES + 10];
    size_t size = 0;
    order.at_most[PREAD] = at_most;
    order.interrupted[PREAD] = 3;
    assert_int_equal(env_fs_read(w->fs, w->file, got, sizeof got, 0, &size, NULL), ERR_NONE);
    assert_int_equal(size, ALL_BYTES - PIECE_BYTES);
    assert_memory_equal(got, content, 3 * PIECE_BYTES);
    assert_memory_equal(got + 3 * PIECE_BYTES, content + 4 * PIECE_BYTES,
                        ALL_BYTES - 4 * PIECE_BYTES);
}

/* However little a call takes, within a piece, at its end or over several, all of it arrives. */
static void test_little_by_little(void **state)
{
    (void)state;
    struct world w;
    world_open(&w);
    static const size_t steps[] = {1, 36, 37, 38, 74, 1000, 0};
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        assert_int_equal(env_fs_truncate(w.fs, w.file, 0, NULL), ERR_NONE);
        order.at_most[PWRITEV] = steps[i];
        order.interrupted[PWRITEV] = 2;
        assert_int_equal(write_all(&w), ERR_NONE);
        read_back(&w, steps[i]);
    }
    world_close(&w);
}

/* A write that fails, at its k-th call, says so with path and cause, and is not tried again. */
static void test_writes_fail(void **state)
{
    (void)state;
    static const struct {
        int errnum;
        enum err error;
    } causes[] = {
        {EIO, ERR_IO}, {ENOSPC, ERR_NO_SPACE}, {EDQUOT, ERR_NO_SPACE}, {EROFS, ERR_ACCESS}};
    struct world w;
    world_open(&w);
    for (size_t c = 0; c < sizeof causes / sizeof causes[0]; c++) {
        for (int k = 0; k < 40; k++) {
            clear();
            order.at_most[PWRITEV] = 100;
            order.fail_after[PWRITEV] = k;
            order.error[PWRITEV] = causes[c].errnum;
            assert_int_equal(write_all(&w), causes[c].error);
            assert_int_equal(order.count[PWRITEV], k + 1);
            assert_non_null(strstr(w.text.text, w.path));
            assert_non_null(strstr(w.text.text, strerror(causes[c].errnum)));
        }
    }
    world_close(&w);
}

/* What a sync could not write may be gone: it is asked once. */
static void test_syncs_fail_once(void **state)
{
    (void)state;
    struct world w;
    world_open(&w);
    order.fail_after[FDATASYNC] = 0;
    order.error[FDATASYNC] = EIO;
    assert_int_equal(env_fs_sync_data(w.fs, w.file, &w.text), ERR_IO);
    assert_int_equal(order.count[FDATASYNC], 1);
    order.error[FDATASYNC] = ENOSPC;
    assert_int_equal(env_fs_sync_data(w.fs, w.file, &w.text), ERR_NO_SPACE);
    assert_int_equal(order.count[FDATASYNC], 2);
    world_close(&w);
}

static void test_reads_fail(void **state)
{
    (void)state;
    struct world w;
    uint8_t to[100];
    size_t got = 0;
    world_open(&w);
    assert_int_equal(write_all(&w), ERR_NONE);
    order.fail_after[PREAD] = 1;
    order.error[PREAD] = EIO;
    order.at_most[PREAD] = 10;
    assert_int_equal(env_fs_read(w.fs, w.file, to, sizeof to, 0, &got, &w.text), ERR_IO);
    assert_int_equal(order.count[PREAD], 2);
    assert_non_null(strstr(w.text.text, w.path));
    world_close(&w);
}

/* Interrupted calls are made again; want of memory is an error. */
static void test_opens_and_cuts(void **state)
{
    (void)state;
    struct world w;
    struct env_file *file = NULL;
    world_open(&w);
    order.count[OPEN] = 0;
    order.interrupted[OPEN] = 3;
    assert_int_equal(env_fs_open(w.fs, w.path, ENV_OPEN_READ, &file, &w.text), ERR_NONE);
    assert_int_equal(order.count[OPEN], 4);
    env_file_unref(file);
    file = NULL;
    clear();
    order.fail_after[OPEN] = 0;
    order.error[OPEN] = ENOMEM;
    assert_int_equal(env_fs_open(w.fs, w.path, ENV_OPEN_READ, &file, &w.text), ERR_IO);
    assert_null(file);
    assert_int_equal(order.count[OPEN], 1);
    clear();
    order.interrupted[FTRUNCATE] = 3;
    assert_int_equal(env_fs_truncate(w.fs, w.file, 7, &w.text), ERR_NONE);
    assert_int_equal(order.count[FTRUNCATE], 4);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_little_by_little), cmocka_unit_test(test_writes_fail),
        cmocka_unit_test(test_syncs_fail_once),  cmocka_unit_test(test_reads_fail),
        cmocka_unit_test(test_opens_and_cuts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
