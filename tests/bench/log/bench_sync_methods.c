/* bench_sync_methods DIR [BYTES [SECONDS]] compares methods of making one write to each of N files
 * durable, which is the job of the log's group commit.
 *
 * Each method has its own files. The methods alternate every few rounds, so that background load
 * affects them equally. The "journal" method syncs one shared journal file, and syncs the data
 * files only when that file is full; this time counts in its throughput but not in its latency. DIR
 * must not exist; the program creates and removes it. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "tests/bench/log/raw_disk_io.h"

enum {
    FILES_MAX = 256,
    THREADS_MAX = 8,
    ROUNDS_MAX = 100000,
    ROUNDS_PER_SLICE = 8,
    JOURNAL_BYTES = 64 << 20,
    STEP_MIN_BYTES = 64 << 10,
    STEP_BYTES = 1 << 20,
    WRAP_BYTES = 64 << 20 /* A file that reaches this size is truncated and reused. */
};

/* How a file's space is preallocated. */
enum growth {
    GROW_PLAIN,     /* No preallocation: each write extends the file. */
    GROW_KEEP_SIZE, /* fallocate with FALLOC_FL_KEEP_SIZE. */
    GROW_FALLOCATE, /* fallocate that also extends the file size. */
    GROW_ZEROS,     /* The file is extended by writing zeros. */
};

static const char *const growth_names[] = {"", "keep-size", "fallocate", "zero-filled"};

enum sync_kind { ONE_BY_ONE, PARALLEL, EARLY_WRITEBACK, SYNC_FS, JOURNAL };

struct method {
    const char *name;
    enum sync_kind sync_kind;
    int threads;
    enum growth growth;
};

static const struct method methods[] = {
    {"fdatasync one by one", ONE_BY_ONE, 0, GROW_PLAIN},
    {"fdatasync, 2 threads", PARALLEL, 2, GROW_PLAIN},
    {"fdatasync, 4 threads", PARALLEL, 4, GROW_PLAIN},
    {"fdatasync, 8 threads", PARALLEL, 8, GROW_PLAIN},
    {"sync_file_range + fdatasync", EARLY_WRITEBACK, 0, GROW_PLAIN},
    {"syncfs", SYNC_FS, 0, GROW_PLAIN},
    {"journal", JOURNAL, 0, GROW_PLAIN},
    {"fdatasync one by one", ONE_BY_ONE, 0, GROW_KEEP_SIZE},
    {"syncfs", SYNC_FS, 0, GROW_KEEP_SIZE},
    {"fdatasync one by one", ONE_BY_ONE, 0, GROW_FALLOCATE},
    {"syncfs", SYNC_FS, 0, GROW_FALLOCATE},
    {"fdatasync one by one", ONE_BY_ONE, 0, GROW_ZEROS},
    {"syncfs", SYNC_FS, 0, GROW_ZEROS},
};

enum { METHOD_COUNT = sizeof methods / sizeof methods[0] };

struct pool {
    pthread_t threads[THREADS_MAX];
    pthread_mutex_t lock;
    pthread_cond_t begin;
    pthread_cond_t end;
    int count;
    int epoch;
    int left;
    const int *fds;
    int fd_count;
    int next;
    int stopping;
};

struct trial {
    const struct method *method;
    int fds[FILES_MAX];
    int64_t allocated; /* Bytes preallocated in each file. */
    int64_t at;
    int journal;
    int64_t journal_at;
    struct pool pool;
    double *times_ms;
    int64_t rounds;
    double total_s;
};

static void check(int good, const char *what)
{
    if (!good) {
        fprintf(stderr, "bench_sync_methods: %s: %s\n", what, strerror(errno));
        exit(1);
    }
}

static void *sync_worker(void *arg)
{
    struct pool *pool = arg;
    int seen = 0;
    pthread_mutex_lock(&pool->lock);
    for (;;) {
        while (pool->epoch == seen && !pool->stopping) {
            pthread_cond_wait(&pool->begin, &pool->lock);
        }
        if (pool->stopping) {
            break;
        }
        seen = pool->epoch;
        while (pool->next < pool->fd_count) {
            int fd = pool->fds[pool->next++];
            pthread_mutex_unlock(&pool->lock);
            check(fdatasync(fd) == 0, "fdatasync");
            pthread_mutex_lock(&pool->lock);
        }
        if (--pool->left == 0) {
            pthread_cond_signal(&pool->end);
        }
    }
    pthread_mutex_unlock(&pool->lock);
    return NULL;
}

static void pool_start(struct trial *c)
{
    pthread_mutex_init(&c->pool.lock, NULL);
    pthread_cond_init(&c->pool.begin, NULL);
    pthread_cond_init(&c->pool.end, NULL);
    c->pool.count = c->method->threads;
    for (int i = 0; i < c->pool.count; i++) {
        check(pthread_create(&c->pool.threads[i], NULL, sync_worker, &c->pool) == 0, "thread");
    }
}

static void pool_stop(struct trial *c)
{
    pthread_mutex_lock(&c->pool.lock);
    c->pool.stopping = 1;
    pthread_cond_broadcast(&c->pool.begin);
    pthread_mutex_unlock(&c->pool.lock);
    for (int i = 0; i < c->pool.count; i++) {
        pthread_join(c->pool.threads[i], NULL);
    }
}

static void pool_sync(struct pool *pool, const int *fds, int count)
{
    pthread_mutex_lock(&pool->lock);
    pool->fds = fds;
    pool->fd_count = count;
    pool->next = 0;
    pool->left = pool->count;
    pool->epoch++;
    pthread_cond_broadcast(&pool->begin);
    while (pool->left > 0) {
        pthread_cond_wait(&pool->end, &pool->lock);
    }
    pthread_mutex_unlock(&pool->lock);
}

static void preallocate(struct trial *c, int files, int64_t bytes)
{
    static uint8_t zeros[STEP_BYTES];
    if (c->method->growth == GROW_PLAIN || c->at + bytes <= c->allocated) {
        return;
    }
    /* Roughly double the file's preallocated size, growing it by at least STEP_MIN_BYTES and at
     * most STEP_BYTES. */
    int64_t step = STEP_MIN_BYTES;
    while (step < STEP_BYTES && (step < c->allocated || step < bytes)) {
        step *= 2;
    }
    for (int i = 0; i < files; i++) {
        int mode = c->method->growth == GROW_KEEP_SIZE ? FALLOC_FL_KEEP_SIZE : 0;
        if (c->method->growth == GROW_ZEROS) {
            check(pwrite(c->fds[i], zeros, (size_t)step, c->allocated) == step, "pwrite");
        } else {
            check(fallocate(c->fds[i], mode, c->allocated, step) == 0, "fallocate");
        }
    }
    c->allocated += step;
}

static void wrap(struct trial *c, int files)
{
    for (int i = 0; i < files; i++) {
        check(ftruncate(c->fds[i], 0) == 0, "ftruncate");
    }
    check(syncfs(c->fds[0]) == 0, "syncfs");
    c->at = 0;
    c->allocated = 0;
}

static void sync_round(struct trial *c, int files, const uint8_t *data, int64_t bytes)
{
    switch (c->method->sync_kind) {
    case ONE_BY_ONE:
    case EARLY_WRITEBACK:
        for (int i = 0; c->method->sync_kind == EARLY_WRITEBACK && i < files; i++) {
            check(sync_file_range(c->fds[i], c->at, bytes, SYNC_FILE_RANGE_WRITE) == 0, "start");
        }
        for (int i = 0; i < files; i++) {
            check(fdatasync(c->fds[i]) == 0, "fdatasync");
        }
        break;
    case PARALLEL:
        pool_sync(&c->pool, c->fds, files);
        break;
    case SYNC_FS:
        check(syncfs(c->fds[0]) == 0, "syncfs");
        break;
    case JOURNAL:
        for (int i = 0; i < files; i++) {
            check(pwrite(c->journal, data, (size_t)bytes, c->journal_at) == bytes, "pwrite");
            c->journal_at += bytes;
        }
        check(fdatasync(c->journal) == 0, "fdatasync");
        break;
    }
}

static void run_round(struct trial *c, int files, const uint8_t *data, int64_t bytes)
{
    if (c->at + bytes > WRAP_BYTES / files * 16 || c->at + bytes > WRAP_BYTES) {
        wrap(c, files);
    }
    struct cost before = cost_now();
    preallocate(c, files, bytes);
    for (int i = 0; i < files; i++) {
        check(pwrite(c->fds[i], data, (size_t)bytes, c->at) == bytes, "pwrite");
    }
    sync_round(c, files, data, bytes);
    double wall_s = cost_since(before).wall_s;
    c->at += bytes;
    if (c->journal >= 0 && c->journal_at + files * bytes > JOURNAL_BYTES) {
        check(syncfs(c->journal) == 0, "syncfs");
        c->journal_at = 0;
    }
    c->total_s += cost_since(before).wall_s;
    if (c->rounds < ROUNDS_MAX) {
        c->times_ms[c->rounds++] = wall_s * 1000;
    }
}

static void open_trial(struct trial *c, const char *dir, int number, int files)
{
    static uint8_t zeros[STEP_BYTES];
    char path[4200];
    c->method = &methods[number];
    c->journal = -1;
    c->times_ms = mem_array(ROUNDS_MAX, sizeof *c->times_ms);
    for (int i = 0; i < files; i++) {
        snprintf(path, sizeof path, "%s/%d.%d.log", dir, number, i);
        c->fds[i] = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        check(c->fds[i] >= 0, path);
    }
    if (c->method->sync_kind == JOURNAL) {
        snprintf(path, sizeof path, "%s/journal", dir);
        c->journal = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        check(c->journal >= 0, path);
        for (int64_t at = 0; at < JOURNAL_BYTES; at += STEP_BYTES) {
            check(pwrite(c->journal, zeros, STEP_BYTES, at) == STEP_BYTES, "pwrite");
        }
    }
    check(syncfs(c->fds[0]) == 0, "syncfs");
    pool_start(c);
}

static void close_trial(struct trial *c, const char *dir, int number, int files)
{
    char path[4200];
    pool_stop(c);
    for (int i = 0; i < files; i++) {
        snprintf(path, sizeof path, "%s/%d.%d.log", dir, number, i);
        close(c->fds[i]);
        unlink(path);
    }
    if (c->journal >= 0) {
        snprintf(path, sizeof path, "%s/journal", dir);
        close(c->journal);
        unlink(path);
    }
    mem_free(c->times_ms);
}

static void compare(const char *dir, int files, int64_t bytes, double seconds)
{
    struct trial *trials = mem_array(METHOD_COUNT, sizeof *trials);
    uint8_t *data = mem_alloc((size_t)bytes);
    memset(data, 7, (size_t)bytes);
    memset(trials, 0, METHOD_COUNT * sizeof *trials);
    for (int w = 0; w < METHOD_COUNT; w++) {
        open_trial(&trials[w], dir, w, files);
    }
    struct cost started = cost_now();
    while (cost_since(started).wall_s < seconds) {
        for (int w = 0; w < METHOD_COUNT; w++) {
            for (int k = 0; k < ROUNDS_PER_SLICE; k++) {
                run_round(&trials[w], files, data, bytes);
            }
            /* The "journal" method leaves its data files unsynced. Sync them now, or their cost
             * would be counted against the next method that calls syncfs. */
            struct cost before = cost_now();
            if (trials[w].journal >= 0) {
                check(syncfs(trials[w].journal) == 0, "syncfs");
                double share = (double)(ROUNDS_PER_SLICE * files * bytes) / JOURNAL_BYTES;
                trials[w].total_s += share < 1 ? cost_since(before).wall_s * share : 0;
            }
        }
    }
    for (int w = 0; w < METHOD_COUNT; w++) {
        struct trial *c = &trials[w];
        double p50 = percentile(c->times_ms, c->rounds, 0.5);
        double p99 = percentile(c->times_ms, c->rounds, 0.99);
        printf("%3d files  %-28s %-11s  p50 %8.3f ms  p99 %8.3f ms  %9.0f commits/s\n", files,
               c->method->name, growth_names[c->method->growth], p50, p99,
               (double)c->rounds * files / c->total_s);
        close_trial(c, dir, w, files);
    }
    mem_free(data);
    mem_free(trials);
}

int main(int argc, char **argv)
{
    static const int counts[] = {1, 2, 4, 8, 16, 64, 256};
    if (argc < 2 || argc > 4) {
        fprintf(stderr, "usage: bench_sync_methods DIR [BYTES [SECONDS]]\n");
        return 2;
    }
    int64_t bytes = argc > 2 ? atoll(argv[2]) : 4096;
    double seconds = argc > 3 ? atof(argv[3]) : 5;
    check(bytes > 0 && bytes <= STEP_BYTES, "BYTES");
    check(mkdir(argv[1], 0700) == 0, argv[1]);
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        compare(argv[1], counts[i], bytes, seconds);
    }
    check(rmdir(argv[1]) == 0, argv[1]);
    return 0;
}
