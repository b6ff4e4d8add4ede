/* Tests of the TLS layer against an OpenSSL echo server. */
#include "common/net/tls_socks_handshake.h"
#include "tests/support/certs.h"
#include "tests/unit/net/fixture.h"

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/net/tls.h"
#include "tests/support/test_main.h"

enum { HOUR = 3600 };

struct tls_fixture {
    struct fixture *f;
    struct cert ca;
    struct cert good; /* a server certificate that is valid for localhost and 127.0.0.1 */
    char *ca_pem;
};

static int setup(void **state)
{
    struct tls_fixture *s = mem_zalloc(sizeof *s);
    s->f = fixture_new();
    s->ca = cert_new("Our Authority", NULL, -HOUR, HOUR, NULL);
    s->good = cert_new("kafka-1", "DNS:localhost,IP:127.0.0.1", -HOUR, HOUR, &s->ca);
    s->ca_pem = cert_pem(&s->ca, false, NULL);
    *state = s;
    return 0;
}

static int teardown(void **state)
{
    struct tls_fixture *s = *state;
    fixture_free(s->f);
    cert_free(&s->ca);
    cert_free(&s->good);
    mem_free(s->ca_pem);
    mem_free(s);
    return 0;
}

static struct tls_config config_of(const char *trusted, const char *keystore)
{
    return (struct tls_config){.truststore.pem = trusted,
                               .keystore.pem = keystore,
                               .enable_tls12 = true,
                               .enable_tls13 = true,
                               .verify_host_name = true};
}

static struct net_tls *create_context(const struct tls_fixture *s, const char *keystore)
{
    struct tls_config o = config_of(s->ca_pem, keystore);
    struct net_tls *tls = NULL;
    assert_int_equal(net_tls_open(&o, NULL, NULL, &tls, NULL), ERR_NONE);
    return tls;
}

/* Connects and waits until the TLS handshake succeeds or fails. */
static void connect_tls(struct tls_fixture *s, const struct net_tls *tls, uint16_t port,
                        const char *name)
{
    struct side *c = &s->f->client;
    *c = (struct side){.f = s->f};
    side_connect(c, "127.0.0.1", port);
    net_conn_layer(c->conn, net_tls_layer(tls, name));
    UNTIL(s->f, c->connected || c->closed);
}

static void assert_rejected(struct tls_fixture *s, const struct tls_server_options *o,
                            const char *name, const char *keystore, const char *message)
{
    struct tls_server *server = tls_server_new(o);
    struct net_tls *tls = create_context(s, keystore);
    struct side *c = &s->f->client;
    connect_tls(s, tls, tls_server_port(server), name);
    if (!c->closed) { /* in TLS 1.3 the server may reject the client after the handshake */
        side_send(c, 10, 1);
        UNTIL(s->f, c->closed);
    }
    if (strstr(c->why, message) == NULL) {
        fail_msg("'%s' does not contain '%s'", c->why, message);
    }
    tls_server_end(server);
    net_tls_free(tls);
}

/* Sends more frames in one TLS record than one loop iteration delivers. The rest stay buffered in
 * OpenSSL, where polling the socket does not reveal them. */
static void send_many(struct side *side, int count)
{
    struct buf *all = buf_new((size_t)count * 24);
    memset(all->data, 0, all->capacity);
    for (int i = 0; i < count; i++) {
        length_of(20, all->data + i * 24);
    }
    all->size = all->capacity;
    struct net_piece piece = piece_of(all);
    net_send(side->conn, &piece, 1);
}

static void test_frames_are_echoed(void **state)
{
    static const size_t sizes[] = {1, 10, 16 * 1024 - 4, 16 * 1024, 40000, 3 << 20, 7};
    struct tls_fixture *s = *state;
    struct side *c = &s->f->client;
    int versions[] = {TLS1_2_VERSION, TLS1_3_VERSION};
    for (int v = 0; v < 2; v++) {
        struct tls_server *server =
            tls_server_new(&(struct tls_server_options){.cert = &s->good, .version = versions[v]});
        struct net_tls *tls = create_context(s, NULL);
        connect_tls(s, tls, tls_server_port(server), "localhost");
        assert_string_equal(c->why, "");
        int count = sizeof sizes / sizeof *sizes;
        for (int i = 0; i < count; i++) {
            side_send(c, sizes[i], (uint8_t)i);
        }
        send_many(c, 500);
        UNTIL(s->f, c->frames == count + 500);
        for (int i = 0; i < count; i++) {
            assert_int_equal(c->kept[i]->size, sizes[i]);
            assert_pattern(c->kept[i]->data, sizes[i], 0, (uint8_t)i);
        }
        for (int i = 0; i < c->frames; i++) {
            buf_unref(c->kept[i]);
            c->kept[i] = NULL;
        }
        side_close(c, v == 0);
        fixture_spin(s->f, 3);
        assert_true(tls_server_end(server));
        net_tls_free(tls);
    }
}

static void test_resume_delivers_buffered_frames(void **state)
{
    struct tls_fixture *s = *state;
    struct side *c = &s->f->client;
    struct tls_server *server = tls_server_new(&(struct tls_server_options){.cert = &s->good});
    struct net_tls *tls = create_context(s, NULL);
    connect_tls(s, tls, tls_server_port(server), "127.0.0.1");
    net_conn_pause(c->conn, true);
    side_send(c, 100, 1);
    side_send(c, 100, 2);
    fixture_spin(s->f, 20);
    assert_int_equal(c->frames, 0);
    net_conn_pause(c->conn, false);
    UNTIL(s->f, c->frames == 2);
    side_close(c, false);
    tls_server_end(server);
    net_tls_free(tls);
}

static void test_certificate_errors(void **state)
{
    struct tls_fixture *s = *state;
    struct cert expired = cert_new("kafka-1", "DNS:localhost", -48 * HOUR, -24 * HOUR, &s->ca);
    struct cert not_yet_valid = cert_new("kafka-1", "DNS:localhost", HOUR, 2 * HOUR, &s->ca);
    struct cert other = cert_new("kafka-1", "DNS:localhost", -HOUR, HOUR, NULL);
    struct cert unnamed = cert_new("kafka-9", NULL, -HOUR, HOUR, &s->ca);
    struct tls_server_options o = {.cert = &expired};
    assert_rejected(s, &o, "localhost", NULL, "the certificate of kafka-1 expired on 20");
    assert_int_equal(s->f->client.reason, ERR_ACCESS);
    o.cert = &not_yet_valid;
    assert_rejected(s, &o, "localhost", NULL, "kafka-1 is not valid before 20");
    o.cert = &other;
    assert_rejected(s, &o, "localhost", NULL,
                    "signed by kafka-1, which is not trusted: set ssl.truststore.location");
    o.cert = &s->good;
    assert_rejected(s, &o, "kafka-1.example", NULL,
                    "certificate is for localhost, 127.0.0.1, not for kafka-1.example");
    assert_rejected(s, &o, "10.0.0.1", NULL, "is for localhost, 127.0.0.1, not for 10.0.0.1");
    assert_rejected(s, &o, "", NULL, "cannot verify a certificate for the invalid host name ''");
    o.cert = &unnamed;
    assert_rejected(s, &o, "localhost", NULL, "certificate is for kafka-9, not for localhost");
    cert_free(&expired);
    cert_free(&not_yet_valid);
    cert_free(&other);
    cert_free(&unnamed);
}

static void test_hostname_verification_disabled(void **state)
{
    struct tls_fixture *s = *state;
    struct tls_server *server = tls_server_new(&(struct tls_server_options){.cert = &s->good});
    struct tls_config o = config_of(s->ca_pem, NULL);
    o.verify_host_name = false;
    struct net_tls *tls = NULL;
    assert_int_equal(net_tls_open(&o, NULL, NULL, &tls, NULL), ERR_NONE);
    connect_tls(s, tls, tls_server_port(server), "kafka-1.example");
    assert_int_equal(s->f->client.connected, 1);
    side_close(&s->f->client, false);
    tls_server_end(server);
    net_tls_free(tls);
}

/* The verdicts are those of OpenJDK 17's HostnameChecker for a private CA. */
static void test_wildcards(void **state)
{
    static const struct {
        const char *host;
        bool matches;
    } CASES[] = {{"n1.kafka", true},  {"N1.a.B.svc", true}, {"a.n1.kafka", false}, {"kafka", false},
                 {"n1.a.svc", false}, {"n1.other", false},  {"n1.kafka.x", false}};
    struct tls_fixture *s = *state;
    struct cert cert =
        cert_new("x", "DNS:*.kafka,DNS:*.a.*.svc,DNS:*,DNS:n1.*", -HOUR, HOUR, &s->ca);
    struct net_tls *tls = create_context(s, NULL);
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct tls_server *server = tls_server_new(&(struct tls_server_options){.cert = &cert});
        connect_tls(s, tls, tls_server_port(server), CASES[i].host);
        assert_int_equal(s->f->client.connected, CASES[i].matches);
        if (CASES[i].matches) {
            side_close(&s->f->client, false);
        }
        tls_server_end(server);
    }
    net_tls_free(tls);
    cert_free(&cert);
}

static void test_old_protocols_are_refused(void **state)
{
    struct tls_fixture *s = *state;
    struct tls_server_options o = {.cert = &s->good, .version = TLS1_1_VERSION};
    assert_rejected(s, &o, "localhost", NULL, "TLS: ");
}

static void test_client_certificate(void **state)
{
    struct tls_fixture *s = *state;
    int versions[] = {TLS1_2_VERSION, TLS1_3_VERSION};
    struct cert client_cert = cert_new("admin", NULL, -HOUR, HOUR, &s->ca);
    struct cert foreign = cert_new("stranger", NULL, -HOUR, HOUR, NULL);
    char *pem = cert_pem(&client_cert, true, NULL);
    char *foreign_pem = cert_pem(&foreign, true, NULL);
    for (int v = 0; v < 2; v++) {
        struct tls_server_options o = {&s->good, &s->ca, versions[v]};
        assert_rejected(s, &o, "localhost", NULL, "(set ssl.keystore.location)");
        assert_rejected(s, &o, "localhost", foreign_pem,
                        "the broker rejected the client certificate");
        struct tls_server *server = tls_server_new(&o);
        struct net_tls *tls = create_context(s, pem);
        connect_tls(s, tls, tls_server_port(server), "localhost");
        side_send(&s->f->client, 10, 1);
        UNTIL(s->f, s->f->client.frames == 1 || s->f->client.closed);
        assert_string_equal(s->f->client.why, "");
        buf_unref(s->f->client.kept[0]);
        s->f->client.kept[0] = NULL;
        side_close(&s->f->client, false);
        tls_server_end(server);
        net_tls_free(tls);
    }
    mem_free(pem);
    mem_free(foreign_pem);
    cert_free(&client_cert);
    cert_free(&foreign);
}

/* Connecting with TLS to a plaintext listener must produce a hint about security.protocol. The
 * listener misreads the ClientHello as an oversized frame and disconnects. */
static void test_a_listener_without_tls(void **state)
{
    struct tls_fixture *s = *state;
    struct net_tls *tls = create_context(s, NULL);
    connect_tls(s, tls, net_listener_port(s->f->listener), "localhost");
    assert_non_null(strstr(s->f->client.why, "security.protocol may be PLAINTEXT"));
    net_tls_free(tls);
}

/* A broker at a connection limit closes new connections. The client must try again later. */
static void test_close_during_the_handshake_is_not_permanent(void **state)
{
    struct tls_fixture *s = *state;
    struct side *c = &s->f->client;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    assert_int_equal(listen(listener, 1), 0);

    struct net_tls *tls = create_context(s, NULL);
    side_connect(c, "127.0.0.1", ntohs(address.sin_port));
    net_conn_layer(c->conn, net_tls_layer(tls, "localhost"));
    int accepted = -1;
    UNTIL(s->f, accepted >= 0 || (accepted = accept(listener, NULL, NULL)) >= 0);
    assert_int_equal(shutdown(accepted, SHUT_WR), 0);
    UNTIL(s->f, c->closed);
    assert_int_equal(c->reason, ERR_CLOSED);
    assert_non_null(strstr(c->why, "connection limit"));
    close(accepted);
    close(listener);
    net_tls_free(tls);
}

/* `files` holds the contents of the truststore "t" and of the keystore "k". */
static enum err read_file(void *files, const char *path, struct bytes *out, struct err_text *text)
{
    const struct bytes *file = (const struct bytes *)files + (strcmp(path, "k") == 0);
    (void)text;
    bytes_append(out, file->data, file->size);
    return ERR_NONE;
}

static void assert_bad_store(struct tls_config o, struct bytes *files, const char *message)
{
    struct net_tls *tls = NULL;
    struct err_text text = {""};
    assert_int_equal(net_tls_open(&o, read_file, files, &tls, &text), ERR_INVALID);
    if (strstr(text.text, message) == NULL) {
        fail_msg("'%s' does not contain '%s'", text.text, message);
    }
}

static void test_stores(void **state)
{
    struct tls_fixture *s = *state;
    char *locked = cert_pem(&s->good, true, "secret");
    char *keyless = cert_pem(&s->good, false, NULL);
    struct cert other = cert_new("other", NULL, -HOUR, HOUR, NULL);
    char *other_pem = cert_pem(&other, true, NULL);
    char both[8192];
    snprintf(both, sizeof both, "%s%s", keyless, other_pem);
    assert_bad_store(config_of("nothing", NULL), NULL, "the format is not PEM, PKCS 12, JKS");
    assert_bad_store(config_of("-----BEGIN CERTIFICATE-----", NULL), NULL, "incomplete");
    assert_bad_store(config_of("-----BEGIN X----- -----END X-----", NULL), NULL,
                     "ssl.truststore.certificates: no certificate found");
    assert_bad_store(config_of(s->ca_pem, keyless), NULL, "no private key");
    assert_bad_store(config_of(s->ca_pem, both), NULL, "does not match the first certificate");
    struct tls_config o = config_of(s->ca_pem, locked);
    o.key_password = "wrong";
    assert_bad_store(o, NULL, "ssl.key.password is wrong");
    o.key_password = "secret";
    struct net_tls *tls = NULL;
    assert_int_equal(net_tls_open(&o, NULL, NULL, &tls, NULL), ERR_NONE);
    net_tls_free(tls);
    mem_free(locked);
    mem_free(keyless);
    mem_free(other_pem);
    cert_free(&other);
}

static void test_pkcs12(void **state)
{
    struct tls_fixture *s = *state;
    uint8_t *keystore = NULL;
    uint8_t *trusted = NULL;
    size_t keystore_size = cert_pkcs12(&s->good, true, "secret", &keystore);
    size_t trusted_size = cert_pkcs12(&s->ca, false, "open", &trusted);
    struct bytes files[] = {{.data = trusted, .size = trusted_size},
                            {.data = keystore, .size = keystore_size}};
    struct tls_config o = config_of(NULL, NULL);
    o.keystore = (struct tls_config_store){.path = "k", .password = "secret"};
    o.truststore.path = "t";
    assert_bad_store(o, files, "t: no certificate found: set ssl.truststore.password");
    o.truststore.password = "wrong";
    assert_bad_store(o, files, "t: cannot open the store: the password is wrong or missing");
    o.truststore.password = "open";
    struct net_tls *tls = NULL;
    assert_int_equal(net_tls_open(&o, read_file, files, &tls, NULL), ERR_NONE);
    struct tls_server *server =
        tls_server_new(&(struct tls_server_options){.cert = &s->good, .client_ca = &s->ca});
    connect_tls(s, tls, tls_server_port(server), "localhost");
    side_send(&s->f->client, 10, 1);
    UNTIL(s->f, s->f->client.frames == 1 || s->f->client.closed);
    assert_string_equal(s->f->client.why, "");
    side_close(&s->f->client, false);
    tls_server_end(server);
    net_tls_free(tls);
    OPENSSL_free(keystore);
    OPENSSL_free(trusted);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_frames_are_echoed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_resume_delivers_buffered_frames, setup, teardown),
        cmocka_unit_test_setup_teardown(test_certificate_errors, setup, teardown),
        cmocka_unit_test_setup_teardown(test_hostname_verification_disabled, setup, teardown),
        cmocka_unit_test_setup_teardown(test_wildcards, setup, teardown),
        cmocka_unit_test_setup_teardown(test_old_protocols_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_client_certificate, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_listener_without_tls, setup, teardown),
        cmocka_unit_test_setup_teardown(test_close_during_the_handshake_is_not_permanent, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_stores, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pkcs12, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
