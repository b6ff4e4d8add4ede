/* Tests that a network partition is detected. A connection attempt times out after NET_CONNECT_MS,
 * and an outbound connection fails if data stays unacknowledged for NET_UNACKED_MS. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/net/net_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/net/fixture.h"

enum { DESCRIPTORS = 1024, WAITING = 8 };

/* A listener with a full backlog. The kernel drops further SYN packets, as a partition would. */
struct blackhole {
    int listener;
    uint16_t port;
    int waiting[WAITING];
};

static void blackhole_open(struct blackhole *s)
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
    usleep(10000); /* wait for the backlog to fill */
}

static void blackhole_close(struct blackhole *s)
{
    for (int i = 0; i < WAITING; i++) {
        close(s->waiting[i]);
    }
    close(s->listener);
}

static void connect_times_out(void **state)
{
    (void)state;
    struct fixture *f = fixture_new();
    struct blackhole blackhole;
    blackhole_open(&blackhole);
    uint64_t began_ms = uv_hrtime() / 1000000;
    side_connect(&f->client, "127.0.0.1", blackhole.port);
    UNTIL(f, f->client.closed > 0);
    assert_int_equal(f->client.connected, 0);
    assert_int_equal(f->client.reason, ERR_TIMEOUT);
    assert_true(uv_hrtime() / 1000000 - began_ms >= 3900);
    blackhole_close(&blackhole);
    fixture_free(f);
}

/* Returns TCP_USER_TIMEOUT, in milliseconds, of the socket connected to `port`, or -1 if there is
 * no such socket. */
static int user_timeout_towards(uint16_t port)
{
    for (int fd = 0; fd < DESCRIPTORS; fd++) {
        struct sockaddr_in peer;
        socklen_t size = sizeof peer;
        if (getpeername(fd, (struct sockaddr *)&peer, &size) == 0 && peer.sin_family == AF_INET &&
            ntohs(peer.sin_port) == port) {
            unsigned ms = 0;
            socklen_t ms_size = sizeof ms;
            assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, &ms_size), 0);
            return (int)ms;
        }
    }
    return -1;
}

static void only_outbound_connections_have_a_user_timeout(void **state)
{
    (void)state;
    struct fixture *f = fixture_new();
    fixture_connect(f);
    uint16_t port = net_listener_port(f->listener);
    assert_int_equal(user_timeout_towards(port), NET_UNACKED_MS);
    /* Accepted connections have no such timeout, so slow clients are not disconnected. */
    assert_int_equal(user_timeout_towards(f->server.peer.port), 0);
    assert_true(NET_CONNECT_MS <= 4000 && NET_UNACKED_MS <= 4000);
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(connect_times_out),
        cmocka_unit_test(only_outbound_connections_have_a_user_timeout),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
