/* Socket system calls for Linux. syscalls_posix.c is the portable equivalent. */
#include <netinet/tcp.h>
#include <sys/sendfile.h>

#include "common/net/net_internal.h"

int net_sys_socket(int family)
{
    return socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

int net_sys_accept(int fd, struct sockaddr *from, socklen_t *size)
{
    return accept4(fd, from, size, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

void net_sys_set_user_timeout(int fd, unsigned unacked_ms)
{
    setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacked_ms, sizeof unacked_ms);
}

void net_sys_cork(int fd, bool corked)
{
    int value = corked;
    setsockopt(fd, IPPROTO_TCP, TCP_CORK, &value, sizeof value);
}

ssize_t net_sys_send(int fd, const struct msghdr *msg, bool more)
{
    return sendmsg(fd, msg, MSG_NOSIGNAL | MSG_DONTWAIT | (more ? MSG_MORE : 0));
}

ssize_t net_sys_send_range(int fd, int file, int64_t at, size_t size)
{
    off_t from = at;
    return sendfile(fd, file, &from, size);
}
