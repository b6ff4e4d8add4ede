/* An LD_PRELOAD library that writes a memory report to the file named by HEAP_USE every five
 * seconds: the resident size, then the output of malloc_info(). It calls malloc_trim() first,
 * because the resident size would otherwise reflect the recent peak. */
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { INTERVAL_S = 5 };

static bool write_resident_size(FILE *to)
{
    long pages = 0;
    malloc_trim(0);
    FILE *statm = fopen("/proc/self/statm", "r");
    bool written = statm != NULL && fscanf(statm, "%*d %ld", &pages) == 1 &&
                   fprintf(to, "resident %ld KiB\n", pages * (sysconf(_SC_PAGESIZE) / 1024)) > 0;
    if (statm != NULL) {
        fclose(statm);
    }
    return written;
}

static void *report_loop(void *path)
{
    char next[4096];
    snprintf(next, sizeof next, "%s.next", (const char *)path);
    for (;;) {
        FILE *file = fopen(next, "w");
        if (file == NULL || !write_resident_size(file) || malloc_info(0, file) != 0 ||
            fclose(file) != 0 || rename(next, path) != 0) {
            perror(next);
            return NULL;
        }
        sleep(INTERVAL_S);
    }
}

__attribute__((constructor)) static void start_reporter(void)
{
    pthread_t thread;
    sigset_t all;
    sigset_t before;
    char *path = getenv("HEAP_USE");
    sigfillset(&all);
    /* The reporting thread must not receive the broker's signals. */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (path == NULL || pthread_create(&thread, NULL, report_loop, path) != 0) {
        fputs("heap_usage_reporter: HEAP_USE is not set, or pthread_create failed\n", stderr);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
