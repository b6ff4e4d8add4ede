/* Tests of the SOCKS 5 layer, with and without TLS, against a minimal proxy on another thread. */
#include "common/net/tls_socks_handshake.h"
#include "tests/support/certs.h"
#include "tests/unit/net/fixture.h"

#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/net/socks.h"
#include "common/net/tls.h"
#include "tests/support/test_main.h"

struct proxy {
    int fd;
    uint16_t port;
    uint16_t target_port;
    const char *method_reply; /* overrides the two-byte reply to the SOCKS greeting, or NULL */
    uint8_t reply_code;       /* reply code for CONNECT; 0 is success */
    bool disconnects;         /* disconnect instead of replying to CONNECT */
    uint8_t request[300];     /* the CONNECT request that the proxy received */
    size_t request_size;
    pthread_t thread;
};

static bool get(int fd, uint8_t *to, size_t size)
{
    for (size_t got = 0; got < size;) {
        ssize_t n = recv(fd, to + got, size - got, 0);
        if (n <= 0) {
            return false;
        }
        got += (size_t)n;
    }
    return true;
}

/* Sends one byte at a time, to exercise partial reads in the client. */
static void put(int fd, const void *data, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        send(fd, (const char *)data + i, 1, MSG_NOSIGNAL);
    }
}

static int connect_target(uint16_t port)
{
    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    return connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 ? fd : -1;
}

static void forward(int a, int b)
{
    char data[4096];
    struct pollfd both[2] = {{.fd = a, .events = POLLIN}, {.fd = b, .events = POLLIN}};
    while (poll(both, 2, -1) > 0) {
        for (int i = 0; i < 2; i++) {
            ssize_t n = both[i].revents != 0 ? recv(both[i].fd, data, sizeof data, 0) : -2;
            if (n == 0 || n == -1 ||
                (n > 0 && send(both[1 - i].fd, data, (size_t)n, MSG_NOSIGNAL) != n)) {
                return;
            }
        }
    }
}

static void *serve(void *ctx)
{
    struct proxy *p = ctx;
    uint8_t hello[3];
    int fd = accept(p->fd, NULL, NULL);
    int target = -1;
    if (get(fd, hello, 3) && memcmp(hello, "\5\1\0", 3) == 0) {
        put(fd, p->method_reply != NULL ? p->method_reply : "\5\0", 2);
    }
    if (get(fd, p->request, 5)) {
        size_t rest = p->request[3] == 1 ? 5 : p->request[3] == 4 ? 17 : p->request[4] + 2U;
        assert_true(get(fd, p->request + 5, rest));
        p->request_size = 5 + rest;
        uint8_t reply[] = {5, p->reply_code, 0, 3, 2, 'm', 'e', 0, 80};
        if (!p->disconnects) {
            put(fd, reply, sizeof reply);
        }
        target = p->disconnects || p->reply_code != 0 ? -1 : connect_target(p->target_port);
    }
    if (target >= 0) {
        forward(fd, target);
        close(target);
    }
    close(fd);
    return NULL;
}

static void proxy_start(struct proxy *p, uint16_t target_port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    p->target_port = target_port;
    p->fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(p->fd, (struct sockaddr *)&address, sizeof address), 0);
    assert_int_equal(listen(p->fd, 1), 0);
    getsockname(p->fd, (struct sockaddr *)&address, &size);
    p->port = ntohs(address.sin_port);
    pthread_create(&p->thread, NULL, serve, p);
}

static void proxy_end(struct proxy *p)
{
    pthread_join(p->thread, NULL);
    close(p->fd);
}

static void connect_via_proxy(struct fixture *f, const struct proxy *p, const char *host,
                              uint16_t port, struct net_layer *next_layer)
{
    side_connect(&f->client, "127.0.0.1", p->port);
    net_conn_layer(f->client.conn, net_socks_layer(host, port));
    if (next_layer != NULL) {
        net_conn_layer(f->client.conn, next_layer);
    }
    UNTIL(f, f->client.connected || f->client.closed);
}

static void assert_round_trip(struct fixture *f)
{
    UNTIL(f, f->accepted);
    side_send(&f->client, 100000, 1);
    UNTIL(f, f->server.frames == 1);
    assert_pattern(f->server.kept[0]->data, 100000, 0, 1);
    side_send(&f->server, 5, 2);
    UNTIL(f, f->client.frames == 1);
    assert_pattern(f->client.kept[0]->data, 5, 0, 2);
    side_close(&f->client, false);
    UNTIL(f, f->server.closed);
}

static void test_target_address_encoding(void **state)
{
    static const struct {
        const char *host;
        const char *request;
        size_t size;
    } cases[] = {
        {"kafka-1.internal", "\5\1\0\3\x10kafka-1.internal\x23\x84", 23},
        {"10.0.0.7", "\5\1\0\1\x0a\0\0\7\x23\x84", 10},
        {"fd00::7", "\5\1\0\4\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0\7\x23\x84", 22},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct fixture *f = fixture_new();
        struct proxy p = {.fd = -1};
        proxy_start(&p, net_listener_port(f->listener));
        connect_via_proxy(f, &p, cases[i].host, 9092, NULL);
        assert_string_equal(f->client.why, "");
        assert_round_trip(f);
        proxy_end(&p);
        assert_int_equal(p.request_size, cases[i].size);
        assert_memory_equal(p.request, cases[i].request, cases[i].size);
        fixture_free(f);
    }
}

static void test_proxy_errors(void **state)
{
    const struct {
        struct proxy p;
        enum err reason;
        const char *message;
    } cases[] = {
        {{.reply_code = 5}, ERR_UNREACHABLE, "SOCKS proxy: the connection was refused"},
        {{.reply_code = 4}, ERR_UNREACHABLE, "host unreachable from the proxy"},
        {{.reply_code = 99}, ERR_UNREACHABLE, "unknown reply code"},
        {{.disconnects = true},
         ERR_CLOSED,
         "connection closed; the proxy may be unable to reach the broker"},
        {{.method_reply = "\5\2"},
         ERR_ACCESS,
         "the proxy requires authentication, which is not supported"},
        {{.method_reply = "HT"}, ERR_UNSUPPORTED, "the server does not support SOCKS 5"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct fixture *f = fixture_new();
        struct proxy p = cases[i].p;
        proxy_start(&p, 0);
        connect_via_proxy(f, &p, "kafka-1", 9092, NULL);
        assert_non_null(strstr(f->client.why, cases[i].message));
        assert_int_equal(f->client.reason, cases[i].reason);
        fixture_spin(f, 3);
        proxy_end(&p);
        fixture_free(f);
    }
}

static void test_tls_over_socks(void **state)
{
    (void)state;
    struct fixture *f = fixture_new();
    struct cert ca = cert_new("CA", NULL, -60, 60, NULL);
    struct cert cert = cert_new("x", "DNS:kafka-1.internal", -60, 60, &ca);
    struct tls_server *server = tls_server_new(&(struct tls_server_options){.cert = &cert});
    char *pem = cert_pem(&ca, false, NULL);
    struct tls_config o = {.truststore.pem = pem, .enable_tls13 = true, .verify_host_name = true};
    struct net_tls *tls = NULL;
    struct proxy p = {.fd = -1};
    assert_int_equal(net_tls_open(&o, NULL, NULL, &tls, NULL), ERR_NONE);
    proxy_start(&p, tls_server_port(server));
    connect_via_proxy(f, &p, "kafka-1.internal", 9093, net_tls_layer(tls, "kafka-1.internal"));
    assert_string_equal(f->client.why, "");
    side_send(&f->client, 1000, 3);
    UNTIL(f, f->client.frames == 1);
    side_close(&f->client, false);
    fixture_spin(f, 3);
    proxy_end(&p);
    assert_true(tls_server_end(server));
    net_tls_free(tls);
    mem_free(pem);
    cert_free(&ca);
    cert_free(&cert);
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_target_address_encoding),
        cmocka_unit_test(test_proxy_errors),
        cmocka_unit_test(test_tls_over_socks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
