#include "common/base/thread.h"

#include <signal.h>

#include "common/base/crash.h"
#include "common/base/prelude.h"

/* The usual size on Linux. The default of macOS is 512 KiB. */
enum { DEFAULT_STACK_BYTES = 8 << 20 };

struct thread_entry {
    void *(*run)(void *arg);
    void *arg;
};

static void *run_thread(void *allocated)
{
    struct thread_entry entry = *(struct thread_entry *)allocated;
    mem_free(allocated);
    crash_prepare_thread();
    return entry.run(entry.arg);
}

int thread_start(pthread_t *thread, const pthread_attr_t *attr, void *(*run)(void *arg), void *arg)
{
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    struct thread_entry *entry = MEM_NEW(struct thread_entry, .run = run, .arg = arg);
    pthread_attr_t defaults;
    pthread_attr_init(&defaults);
    pthread_attr_setstacksize(&defaults, DEFAULT_STACK_BYTES);
    int error = pthread_create(thread, attr != NULL ? attr : &defaults, run_thread, entry);
    pthread_attr_destroy(&defaults);
    if (error != 0) {
        mem_free(entry);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return error;
}
