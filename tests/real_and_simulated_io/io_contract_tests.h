/* Contract tests for broker/env/env.h, run against both the real and the simulated implementation.
 *
 * Each implementation supplies a factory, and suite_run creates a fresh fixture per test. Tests
 * wait for conditions with a generous timeout instead of assuming how long an operation takes. */
#pragma once

#include "broker/env/offload.h"

struct env_fixture {
    struct env *env;
    struct env_offload offload; /* Applied to the network tests' connections if it has threads. */
    const char *host;           /* The local IP address that tests listen on and connect to. */
    char dir[200];              /* An empty directory private to this fixture. */
    /* Runs the event loop until `reached` returns true. Returns false after for_ms on the env's
     * clock. */
    bool (*run_until)(struct env_fixture *fixture, bool (*reached)(void *ctx), void *ctx,
                      int64_t for_ms);
    void (*free)(struct env_fixture *fixture);
};

struct env_factory {
    const char *name;
    struct env_fixture *(*make)(void);
};

/* Runs every contract test against one implementation. Returns the number of failures. */
int suite_run(const struct env_factory *factory);
