/* Tests of the TLS layer against an OpenSSL echo server. */
#include "tests/support/certs.h"
#include "tests/unit/net/fixture.h"

#include <string.h>

#include "common/net/tls.h"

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

static struct net_tls_store store_of(const char *name, const char *pem, const char *password)
{
    return (struct net_tls_store){name, pem, strlen(pem), NULL, password};
}

static struct net_tls *create_context(const struct tls_fixture *s, const char *keystore)
{
    struct net_tls_options o = {.truststore = store_of("ca.pem", s->ca_pem, NULL)};
    struct net_tls *tls = NULL;
    struct err_text text = {""};
    if (keystore != NULL) {
        o.keystore = store_of("client.pem", keystore, NULL);
    }
    assert_int_equal(net_tls_new(&o, &tls, &text), ERR_NONE);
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
    struct net_tls_options o = {.truststore = store_of("ca.pem", s->ca_pem, NULL),
                                .skip_hostname_verification = true};
    struct net_tls *tls = NULL;
    assert_int_equal(net_tls_new(&o, &tls, NULL), ERR_NONE);
    connect_tls(s, tls, tls_server_port(server), "kafka-1.example");
    assert_int_equal(s->f->client.connected, 1);
    side_close(&s->f->client, false);
    tls_server_end(server);
    net_tls_free(tls);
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

static void assert_bad_store(const struct net_tls_options *o, const char *message)
{
    struct net_tls *tls = NULL;
    struct err_text text = {""};
    assert_int_equal(net_tls_new(o, &tls, &text), ERR_INVALID);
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
    struct net_tls_options o = {.truststore = store_of("t", "nothing", NULL)};
    assert_bad_store(&o, "t: the format is not PEM, PKCS 12 or JKS");
    o.truststore = store_of("t", "-----BEGIN PRIVATE KEY-----", NULL);
    assert_bad_store(&o, "t: no certificate found");
    o.truststore = (struct net_tls_store){"t", "\xce\xce\xce\xce\0\0\0\2", 8, NULL, NULL};
    assert_bad_store(&o, "keytool -importkeystore");
    o.truststore = store_of("t", s->ca_pem, NULL);
    o.keystore = store_of("k", keyless, NULL);
    assert_bad_store(&o, "k: cannot read the private key: it is missing, or encrypted");
    o.keystore = store_of("k", locked, "wrong");
    assert_bad_store(&o, "ssl.key.password is wrong");
    o.keystore = store_of("k", both, NULL);
    assert_bad_store(&o, "the private key does not match the first certificate");
    struct net_tls *tls = NULL;
    o.keystore = store_of("k", locked, "secret");
    assert_int_equal(net_tls_new(&o, &tls, NULL), ERR_NONE);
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
    struct net_tls_options o = {.truststore = {"t", trusted, trusted_size, "wrong", NULL},
                                .keystore = {"k", keystore, keystore_size, "secret", NULL}};
    assert_bad_store(&o, "t: cannot open the store: the password is wrong or missing");
    o.truststore.password = "open";
    struct net_tls *tls = NULL;
    assert_int_equal(net_tls_new(&o, &tls, NULL), ERR_NONE);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_frames_are_echoed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_resume_delivers_buffered_frames, setup, teardown),
        cmocka_unit_test_setup_teardown(test_certificate_errors, setup, teardown),
        cmocka_unit_test_setup_teardown(test_hostname_verification_disabled, setup, teardown),
        cmocka_unit_test_setup_teardown(test_old_protocols_are_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_client_certificate, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_listener_without_tls, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stores, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pkcs12, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
