/* The clock and the sockets of this folder's programs. Times are seconds on the monotonic clock. */
#pragma once

#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <time.h>
#include <unistd.h>

#include "common/base/prelude.h"

static inline double now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Waits for an event or the deadline, which may be INFINITY, but for at most half a second. */
static inline void wait_for_events(struct pollfd *watched, size_t count, double deadline_s)
{
    double left_s = deadline_s - now_s();
    struct timespec timeout = {.tv_nsec = left_s > 0 ? (long)(MIN(left_s, 0.5) * 1e9) : 0};
    if (ppoll(watched, count, &timeout, NULL) < 0) {
        err(1, "ppoll");
    }
}

static inline struct sockaddr_in ipv4_address(const char *host, int port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr = {inet_addr(host)}};
}

static inline void disable_nagle(int fd)
{
    int yes = 1;
    if (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0) {
        err(1, "cannot set TCP_NODELAY");
    }
}

/* Returns a connected, blocking socket, or -1. */
static inline int connect_to(struct sockaddr_in address)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    disable_nagle(fd);
    if (connect(fd, (struct sockaddr *)&address, sizeof address) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}
