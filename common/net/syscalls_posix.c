/* What net asks of the system, by POSIX alone: the console runs where there is no Linux. SIGPIPE is
 * ignored (net_new), so that no flag has to keep it away. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "common/net/net_internal.h"

static int prepared(int fd)
{
    if (fd >= 0 && (fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 || fcntl(fd, F_SETFL, O_NONBLOCK) != 0)) {
        int why = errno;
        close(fd);
        errno = why;
        return -1;
    }
    return fd;
}

int net_call_socket(int family)
{
    return prepared(socket(family, SOCK_STREAM, 0));
}

int net_call_accept(int fd, struct sockaddr *from, socklen_t *size)
{
    return prepared(accept(fd, from, size));
}

/* The system's own patience has to do. */
void net_call_give_up_after(int fd, unsigned unacked_ms)
{
    (void)fd;
    (void)unacked_ms;
}

ssize_t net_call_send(int fd, const struct msghdr *msg, bool more)
{
    (void)more;
    return sendmsg(fd, msg, 0);
}

ssize_t net_call_send_range(int fd, int file, int64_t at, size_t size)
{
    uint8_t piece[NET_SCRATCH_BYTES];
    ssize_t got = pread(file, piece, size < sizeof piece ? size : sizeof piece, at);
    return got <= 0 ? got : send(fd, piece, (size_t)got, 0);
}
