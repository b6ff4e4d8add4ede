#include "broker/os/os_internal.h"
#include "common/base/thread.h"

enum { STACK_BYTES = 512 * 1024 };

int os_start_thread(pthread_t *thread, const char *name, void *(*run)(void *arg), void *arg)
{
    pthread_attr_t attr;
    pthread_attr_init(&attr);
    pthread_attr_setstacksize(&attr, STACK_BYTES);
    int rc = thread_start(thread, &attr, run, arg);
    pthread_attr_destroy(&attr);
    if (rc == 0) {
        pthread_setname_np(*thread, name);
    }
    return rc;
}
