/* An LD_PRELOAD library that gives every name under .test the address 127.0.0.1. It notes each
 * answer as the directory $NAME_SERVER_DIR/PID-NAME, and hangs once $NAME_SERVER_DIR/dead exists.
 */
#include <dlfcn.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                struct addrinfo **out)
{
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **) = NULL;
    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    if (host == NULL || strstr(host, ".test") == NULL) {
        return real(host, port, hints, out);
    }
    char path[4096];
    snprintf(path, sizeof path, "%s/dead", getenv("NAME_SERVER_DIR"));
    while (access(path, F_OK) == 0) {
        sleep(1);
    }
    snprintf(path, sizeof path, "%s/%d-%s", getenv("NAME_SERVER_DIR"), getpid(), host);
    mkdir(path, 0700);
    return real("127.0.0.1", port, hints, out);
}
