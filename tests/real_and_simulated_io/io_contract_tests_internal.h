/* Helpers for the tests that run against both the real and the simulated I/O layer. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/real_and_simulated_io/io_contract_tests.h"

struct suite_test {
    const char *name;
    void (*run)(struct env_fixture *w);
};

extern const struct suite_test suite_time_tests[];
extern const struct suite_test suite_file_tests[];
extern const struct suite_test suite_net_tests[];
extern const struct suite_test suite_echo_tests[];

/* The number of I/O layer calls and callbacks that are currently running. Each callback uses
 * SUITE_ENTER to assert that this is 0, because callbacks must never run synchronously. */
extern int suite_depth;
#define SUITE_ENTER() assert_int_equal(suite_depth++, 0)
#define SUITE_LEAVE() (suite_depth--)
/* Wraps a call into the I/O layer, and fails the test if that call runs a callback
 * synchronously. */
#define SUITE_CALL(call)                                                                           \
    do {                                                                                           \
        suite_depth++;                                                                             \
        call;                                                                                      \
        suite_depth--;                                                                             \
    } while (0)

enum { SUITE_TIMEOUT_MS = 20000 };

/* Runs the event loop until *flag is true. Fails the test on timeout. */
void suite_wait(struct env_fixture *w, const bool *flag);
void suite_wait_for(struct env_fixture *w, bool (*reached)(void *ctx), void *ctx);
/* Runs the event loop for `ms` milliseconds on the env's clock. */
void suite_run_for(struct env_fixture *w, int64_t ms);

/* A background job for tests. cmocka assertions do not work on worker threads, so the job saves its
 * first failed check for the main thread to report. */
struct suite_job {
    struct env_job job;
    void (*body)(struct suite_job *job, struct env_fs *fs);
    struct env_fixture *fixture;
    void *ctx;
    bool done;
    char failed[400];
    char path[256];
};

#define JOB_CHECK(j, cond)                                                                         \
    do {                                                                                           \
        if (!(cond)) {                                                                             \
            snprintf((j)->failed, sizeof(j)->failed, "%s:%d: %s", __FILE__, __LINE__, #cond);      \
            return;                                                                                \
        }                                                                                          \
    } while (0)

void suite_job_init(struct suite_job *job, struct env_fixture *w,
                    void (*body)(struct suite_job *job, struct env_fs *fs), void *ctx);
/* Runs `body` as a job on a new queue, waits for it and asserts that its checks passed. */
void suite_run_job(struct env_fixture *w, void (*body)(struct suite_job *job, struct env_fs *fs),
                   void *ctx);
/* Returns the path of `name` in the test directory, valid until the next call for this job. */
const char *suite_path(struct suite_job *job, const char *name);
