/* Socket system calls that use only POSIX, for building the console on other systems. MSG_NOSIGNAL
 * is not needed because net_new ignores SIGPIPE. */
#include <fcntl.h>
#include <unistd.h>

#include "common/net/net_internal.h"

static int set_socket_flags(int fd)
{
    if (fd >= 0 && (fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 || fcntl(fd, F_SETFL, O_NONBLOCK) != 0)) {
        int errnum = errno;
        close(fd);
        errno = errnum;
        return -1;
    }
    return fd;
}

int net_sys_socket(int family)
{
    return set_socket_flags(socket(family, SOCK_STREAM, 0));
}

int net_sys_accept(int fd, struct sockaddr *from, socklen_t *size)
{
    return set_socket_flags(accept(fd, from, size));
}

/* POSIX has no TCP_USER_TIMEOUT, so the system's default timeout applies. */
void net_sys_set_user_timeout(UNUSED int fd, UNUSED unsigned unacked_ms)
{
}

void net_sys_cork(UNUSED int fd, UNUSED bool corked)
{
}

ssize_t net_sys_send(int fd, const struct msghdr *msg, UNUSED bool more)
{
    return sendmsg(fd, msg, 0);
}

ssize_t net_sys_send_range(int fd, int file, int64_t at, size_t size)
{
    uint8_t piece[NET_SCRATCH_BYTES];
    ssize_t got = pread(file, piece, size < sizeof piece ? size : sizeof piece, at);
    return got <= 0 ? got : send(fd, piece, (size_t)got, 0);
}
