/* Tests that an fsync error reaches all threads that sync the same file. The linker's --wrap option
 * replaces the system calls with fakes that report an error to only one caller, as Linux does. */
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cmocka.h>

#include "broker/env/fsync_error_tracker.h"
#include "broker/os/os.h"
#include "tests/support/test_main.h"

static const char *release = "5.8.0";
static _Thread_local bool is_consumer;
static void (*during_next_sync)(void);
static sem_t consumed;
static sem_t may_return;
static int waits;
static bool consumer_writes_back;
static pthread_t consumer;
static struct env_fs *fs;
static struct env_file *file;
static enum sync_kind kind;
static char dir[40];

int __wrap_fdatasync(int fd);
int __wrap_fsync(int fd);
int __wrap_syncfs(int fd);
int __wrap_sync_file_range(int fd, int64_t at, int64_t size, unsigned flags);
int __wrap_uname(struct utsname *name);
int __wrap_pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex);
int __real_pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex);

/* A fake fsync. On the helper thread it blocks until the main thread waits or finishes its own
 * sync, and then fails with EIO. On the main thread it succeeds. */
int __wrap_fsync(int fd)
{
    (void)fd;
    if (is_consumer) {
        sem_post(&consumed);
        sem_wait(&may_return);
        errno = EIO;
        return -1;
    }
    if (during_next_sync != NULL) {
        during_next_sync();
        during_next_sync = NULL;
    }
    return 0;
}

int __wrap_fdatasync(int fd)
{
    return __wrap_fsync(fd);
}

int __wrap_sync_file_range(int fd, UNUSED int64_t at, UNUSED int64_t size, UNUSED unsigned flags)
{
    return __wrap_fsync(fd);
}

int __wrap_syncfs(int fd)
{
    return __wrap_fsync(fd);
}

int __wrap_pthread_cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex)
{
    waits++;
    sem_post(&may_return);
    return __real_pthread_cond_wait(cond, mutex);
}

int __wrap_uname(struct utsname *name)
{
    snprintf(name->release, sizeof name->release, "%s", release);
    return 0;
}

static enum err run_sync(void)
{
    return kind == SYNC_FILE          ? env_fs_sync_data(fs, file, NULL)
           : kind == SYNC_DIRECTORY   ? env_fs_sync_dir(fs, dir, NULL)
           : kind == SYNC_FILE_SYSTEM ? env_fs_sync_all(fs, file, NULL)
                                      : env_fs_take_write_error(fs, file, NULL);
}

static void *consume_error(void *arg)
{
    is_consumer = true;
    if (consumer_writes_back) {
        env_fs_write_back(fs, file, 0, 0, true);
    } else {
        (void)run_sync();
    }
    return arg;
}

static void start_consumer(void)
{
    assert_int_equal(pthread_create(&consumer, NULL, consume_error, NULL), 0);
    sem_wait(&consumed);
}

static void reopen(const char *path, int flags)
{
    env_file_unref(file);
    assert_int_equal(env_fs_open(fs, path, ENV_OPEN_WRITE | flags, &file, NULL), ERR_NONE);
}

static void check_race(bool consumer_starts_first)
{
    char path[60];
    snprintf(dir, sizeof dir, "/tmp/barnabas-sync-XXXXXX");
    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/file", dir);
    sem_init(&consumed, 0, 0);
    sem_init(&may_return, 0, 0);
    struct os *os = os_open(NULL, NULL);
    fs = os_fs(os);
    file = NULL;
    waits = 0;
    reopen(path, ENV_OPEN_CREATE);
    struct env_iov iov = {(const uint8_t *)"x", 1};
    assert_int_equal(env_fs_write(fs, file, &iov, 1, 0, NULL), ERR_NONE);

    if (consumer_starts_first) {
        start_consumer();
        assert_int_equal(env_fs_sync_dir(fs, "/tmp", NULL), ERR_NONE);
        /* Syncing an unrelated directory must not wait for the blocked fsync. */
        assert_int_equal(waits, 0);
    } else {
        during_next_sync = start_consumer;
    }
    enum err result = run_sync();
    sem_post(&may_return);
    pthread_join(consumer, NULL);
    assert_int_equal(result, ERR_IO);

    reopen(path, ENV_OPEN_CREATE);
    assert_int_equal(run_sync(), ERR_IO);
    reopen(path, ENV_OPEN_TRUNCATE);
    assert_int_equal(run_sync(), kind == SYNC_FILE ? ERR_NONE : ERR_IO);
    assert_int_equal(env_fs_sync_all(fs, file, NULL), kind == SYNC_FILE_SYSTEM ? ERR_IO : ERR_NONE);

    env_file_unref(file);
    os_free(os);
    sem_destroy(&consumed);
    sem_destroy(&may_return);
    unlink(path);
    rmdir(dir);
}

static void test_error_reaches_every_caller(void **state)
{
    (void)state;
    for (kind = SYNC_FILE; kind <= SYNC_EARLIER_WRITES; kind++) {
        check_race(true);
        check_race(false);
    }
    kind = SYNC_FILE;
    consumer_writes_back = true;
    check_race(true);
    check_race(false);
}

/* syncfs(2): write-back errors are reported since Linux 5.8. */
static void test_syncfs_requires_linux_5_8(void **state)
{
    (void)state;
    static const struct {
        const char *release;
        bool usable;
    } cases[] = {{"4.19.0-27-amd64", false}, {"5.7.19", false}, {"", false}, {"5.8.0", true},
                 {"5.10.0-33-amd64", true},  {"6.1.0", true}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        release = cases[i].release;
        struct os *os = os_open(NULL, NULL);
        assert_int_equal(env_can_sync_all(os_env(os)), cases[i].usable);
        os_free(os);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_error_reaches_every_caller),
        cmocka_unit_test(test_syncfs_requires_linux_5_8),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
