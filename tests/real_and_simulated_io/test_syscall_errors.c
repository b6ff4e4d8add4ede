/* Tests the file operations of broker/os under short transfers, EINTR and errors. The linker's
 * --wrap option replaces the system calls. */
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

#include "broker/os/os.h"
#include "tests/support/test_main.h"

enum call { OPEN, PREAD, PWRITEV, FDATASYNC, FTRUNCATE, CALLS };

/* The faults to inject, per system call. */
static struct {
    size_t at_most[CALLS];  /* Maximum bytes per call; 0 for no limit. */
    int interrupted[CALLS]; /* Number of calls that will fail with EINTR. */
    int fail_after[CALLS];  /* Calls that succeed before the failure; -1 for no failure. */
    int error[CALLS];
    int count[CALLS];
} faults;

static void clear(void)
{
    memset(&faults, 0, sizeof faults);
    for (int i = 0; i < CALLS; i++) {
        faults.fail_after[i] = -1;
    }
}

/* Returns true, with errno set, if this call should fail. */
static bool should_fail(enum call call)
{
    faults.count[call]++;
    if (faults.interrupted[call] > 0) {
        faults.interrupted[call]--;
        errno = EINTR;
        return true;
    }
    if (faults.fail_after[call] == 0) {
        errno = faults.error[call];
        return true;
    }
    faults.fail_after[call] -= faults.fail_after[call] > 0;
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
    return should_fail(OPEN) ? -1 : __real_open(path, how, mode);
}

ssize_t __wrap_pread(int fd, void *to, size_t size, off_t at)
{
    size_t limit = faults.at_most[PREAD];
    return should_fail(PREAD) ? -1
                              : __real_pread(fd, to, limit > 0 && limit < size ? limit : size, at);
}

ssize_t __wrap_pwritev(int fd, const struct iovec *iov, int count, off_t at)
{
    size_t left = faults.at_most[PWRITEV] > 0 ? faults.at_most[PWRITEV] : SIZE_MAX;
    ssize_t done = 0;
    if (should_fail(PWRITEV)) {
        return faults.error[PWRITEV] == 0 && errno == 0 ? 0 : -1;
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
    return should_fail(FDATASYNC) ? -1 : __real_fdatasync(fd);
}

int __wrap_ftruncate(int fd, off_t size)
{
    return should_fail(FTRUNCATE) ? -1 : __real_ftruncate(fd, size);
}

struct fixture {
    struct os *os;
    struct env_fs *fs;
    char dir[40];
    char path[60];
    struct env_file *file;
    struct err_text text;
};

enum { PIECES = 150, PIECE_BYTES = 37, ALL_BYTES = PIECES * PIECE_BYTES };

static uint8_t content[ALL_BYTES];

static void fixture_open(struct fixture *w)
{
    *w = (struct fixture){.dir = "/tmp/barnabas-faults-XXXXXX"};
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

static void fixture_close(struct fixture *w)
{
    clear();
    env_file_unref(w->file);
    unlink(w->path);
    rmdir(w->dir);
    os_stop(w->os, 0);
    os_run(w->os);
    os_free(w->os);
}

static enum err write_all(struct fixture *w)
{
    struct env_iov iov[PIECES];
    for (int i = 0; i < PIECES; i++) {
        iov[i] = (struct env_iov){.data = content + (size_t)i * PIECE_BYTES, .size = PIECE_BYTES};
    }
    iov[3].size = 0; /* Include an empty buffer. */
    w->text = (struct err_text){{0}};
    return env_fs_write(w->fs, w->file, iov, PIECES, 0, &w->text);
}

static void read_back(struct fixture *w, size_t at_most)
{
    uint8_t got[ALL_BYTES + 10];
    size_t size = 0;
    faults.at_most[PREAD] = at_most;
    faults.interrupted[PREAD] = 3;
    assert_int_equal(env_fs_read(w->fs, w->file, got, sizeof got, 0, &size, NULL), ERR_NONE);
    assert_int_equal(size, ALL_BYTES - PIECE_BYTES);
    assert_memory_equal(got, content, 3 * PIECE_BYTES);
    assert_memory_equal(got + 3 * PIECE_BYTES, content + 4 * PIECE_BYTES,
                        ALL_BYTES - 4 * PIECE_BYTES);
}

/* Short reads and writes are resumed correctly, whether they end inside a buffer or at a
 * boundary. */
static void test_short_reads_and_writes(void **state)
{
    (void)state;
    struct fixture w;
    fixture_open(&w);
    static const size_t steps[] = {1, 36, 37, 38, 74, 1000, 0};
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        assert_int_equal(env_fs_truncate(w.fs, w.file, 0, NULL), ERR_NONE);
        faults.at_most[PWRITEV] = steps[i];
        faults.interrupted[PWRITEV] = 2;
        assert_int_equal(write_all(&w), ERR_NONE);
        read_back(&w, steps[i]);
    }
    fixture_close(&w);
}

/* A failed write reports the path and cause and is not retried. */
static void test_writes_fail(void **state)
{
    (void)state;
    static const struct {
        int errnum;
        enum err error;
    } causes[] = {
        {EIO, ERR_IO}, {ENOSPC, ERR_NO_SPACE}, {EDQUOT, ERR_NO_SPACE}, {EROFS, ERR_ACCESS}};
    struct fixture w;
    fixture_open(&w);
    for (size_t c = 0; c < sizeof causes / sizeof causes[0]; c++) {
        for (int k = 0; k < 40; k++) {
            clear();
            faults.at_most[PWRITEV] = 100;
            faults.fail_after[PWRITEV] = k;
            faults.error[PWRITEV] = causes[c].errnum;
            assert_int_equal(write_all(&w), causes[c].error);
            assert_int_equal(faults.count[PWRITEV], k + 1);
            assert_non_null(strstr(w.text.text, w.path));
            assert_non_null(strstr(w.text.text, strerror(causes[c].errnum)));
        }
    }
    fixture_close(&w);
}

/* A failed fdatasync must not be retried, since the kernel may have dropped the dirty pages. */
static void test_syncs_fail_once(void **state)
{
    (void)state;
    struct fixture w;
    fixture_open(&w);
    faults.fail_after[FDATASYNC] = 0;
    faults.error[FDATASYNC] = EIO;
    assert_int_equal(env_fs_sync_data(w.fs, w.file, &w.text), ERR_IO);
    assert_int_equal(faults.count[FDATASYNC], 1);
    faults.error[FDATASYNC] = ENOSPC;
    assert_int_equal(env_fs_sync_data(w.fs, w.file, &w.text), ERR_NO_SPACE);
    assert_int_equal(faults.count[FDATASYNC], 2);
    fixture_close(&w);
}

static void test_reads_fail(void **state)
{
    (void)state;
    struct fixture w;
    uint8_t to[100];
    size_t got = 0;
    fixture_open(&w);
    assert_int_equal(write_all(&w), ERR_NONE);
    faults.fail_after[PREAD] = 1;
    faults.error[PREAD] = EIO;
    faults.at_most[PREAD] = 10;
    assert_int_equal(env_fs_read(w.fs, w.file, to, sizeof to, 0, &got, &w.text), ERR_IO);
    assert_int_equal(faults.count[PREAD], 2);
    assert_non_null(strstr(w.text.text, w.path));
    fixture_close(&w);
}

/* open and ftruncate are retried after EINTR; ENOMEM is reported as an error. */
static void test_open_and_truncate_errors(void **state)
{
    (void)state;
    struct fixture w;
    struct env_file *file = NULL;
    fixture_open(&w);
    faults.count[OPEN] = 0;
    faults.interrupted[OPEN] = 3;
    assert_int_equal(env_fs_open(w.fs, w.path, ENV_OPEN_READ, &file, &w.text), ERR_NONE);
    assert_int_equal(faults.count[OPEN], 4);
    env_file_unref(file);
    file = NULL;
    clear();
    faults.fail_after[OPEN] = 0;
    faults.error[OPEN] = ENOMEM;
    assert_int_equal(env_fs_open(w.fs, w.path, ENV_OPEN_READ, &file, &w.text), ERR_IO);
    assert_null(file);
    assert_int_equal(faults.count[OPEN], 1);
    clear();
    faults.interrupted[FTRUNCATE] = 3;
    assert_int_equal(env_fs_truncate(w.fs, w.file, 7, &w.text), ERR_NONE);
    assert_int_equal(faults.count[FTRUNCATE], 4);
    fixture_close(&w);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_reads_and_writes),   cmocka_unit_test(test_writes_fail),
        cmocka_unit_test(test_syncs_fail_once),          cmocka_unit_test(test_reads_fail),
        cmocka_unit_test(test_open_and_truncate_errors),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
