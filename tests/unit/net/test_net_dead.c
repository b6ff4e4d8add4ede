/* A way that was cut is found out within NET_CONNECT_MS or NET_UNACKED_MS: a dial that nobody
 * answers ends, and the system gives up what it sent over a dialled connection and nobody has
 * taken. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/net/net_internal.h"
#include "tests/unit/net/fixture.h"

enum { DESCRIPTORS = 1024, WAITING = 8 };

/* A port whose system drops what asks for it, as if the way to it was cut: its queue is full. */
struct silent {
    int listener;
    uint16_t port;
    int waiting[WAITING];
};

static void silent_open(struct silent *s)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    s->listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(s->listener, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(s->listener, 0), 0);
    assert_int_equal(getsockname(s->listener, (struct sockaddr *)&at, &size), 0);
    s->port = ntohs(at.sin_port);
    for (int i = 0; i < WAITING; i++) {
        s->waiting[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        (void)connect(s->waiting[i], (struct sockaddr *)&at, sizeof at);
    }
    usleep(10000); /* the first of them is in the queue */
}

static void silent_close(struct silent *s)
{
    for (int i = 0; i < WAITING; i++) {
        close(s->waiting[i]);
    }
    close(s->listener);
}

static void a_dial_that_nobody_answers_ends(void **state)
{
    (void)state;
    struct fixture *f = fixture_new();
    struct silent silent;
    silent_open(&silent);
    uint64_t began_ms = uv_hrtime() / 1000000;
    side_dial(&f->client, "127.0.0.1", silent.port);
    UNTIL(f, f->client.closed > 0);
    assert_int_equal(f->client.connected, 0);
    assert_int_equal(f->client.reason, ERR_TIMEOUT);
    assert_in_range(uv_hrtime() / 1000000 - began_ms, 3900, 8000);
    silent_close(&silent);
    fixture_free(f);
}

/* Of the sockets of this process whose other end is `port`: milliseconds, or -1 when there is none.
 */
static int user_timeout_towards(uint16_t port)
{
    for (int fd = 0; fd < DESCRIPTORS; fd++) {
        struct sockaddr_in there;
        socklen_t size = sizeof there;
        if (getpeername(fd, (struct sockaddr *)&there, &size) == 0 && there.sin_family == AF_INET &&
            ntohs(there.sin_port) == port) {
            unsigned ms = 0;
            socklen_t ms_size = sizeof ms;
            assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, &ms_size), 0);
            return (int)ms;
        }
    }
    return -1;
}

static void what_nobody_takes_ends_a_dialled_connection(void **state)
{
    (void)state;
    struct fixture *f = fixture_new();
    fixture_connect(f);
    uint16_t port = net_listener_port(f->listener);
    assert_int_equal(user_timeout_towards(port), NET_UNACKED_MS);
    /* a client that is slow to take what it asked for is not cut off */
    assert_int_equal(user_timeout_towards(f->server.peer.port), 0);
    assert_true(NET_CONNECT_MS <= 4000 && NET_UNACKED_MS <= 4000);
    fixture_free(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_dial_that_nobody_answers_ends),
        cmocka_unit_test(what_nobody_takes_ends_a_dialled_connection),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
