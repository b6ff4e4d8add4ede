/* Tests of the SASL mechanisms against the RFC examples and against invalid broker messages. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "common/client/sasl_client.h"
#include "tests/support/test_main.h"

/* Produces the client nonce of the RFC 7677 example, rOprNGfwEbeRWgbNEkqO in base64. */
static void fixed_nonce(void *ctx, uint8_t *to, size_t size)
{
    (void)ctx;
    static const uint8_t nonce[] = {0xac, 0xea, 0x6b, 0x34, 0x67, 0xf0, 0x11, 0xb7,
                                    0x91, 0x5a, 0x06, 0xcd, 0x12, 0x4a, 0x8e};
    assert_int_equal(size, sizeof nonce);
    memcpy(to, nonce, size);
}

static struct client_credentials *create_credentials(const char *mechanism, const char *user,
                                                     const char *password)
{
    struct client_credentials_options o = {
        .mechanism = mechanism, .user = user, .password = password, .random = fixed_nonce};
    struct client_credentials *l = NULL;
    struct err_text text = {""};
    assert_int_equal(client_credentials_new(&o, &l, &text), ERR_NONE);
    return l;
}

static enum client_sasl_step step(struct client_sasl *s, const char *challenge, char *reply,
                                  struct err_text *why)
{
    struct bytes out = {0};
    struct slice in = {.data = (const uint8_t *)challenge, .size = strlen(challenge)};
    enum client_sasl_step result = s->step(s, in, &out, why);
    assert_true(out.size < 1000);
    if (out.size > 0) {
        memcpy(reply, out.data, out.size);
    }
    reply[out.size] = '\0';
    bytes_free(&out);
    return result;
}

struct exchange {
    const char *mechanism, *user, *password;
    const char *first, *challenge, *final, *signature;
};

static const struct exchange rfc_7677 = {
    "SCRAM-SHA-256",
    "user",
    "pencil",
    "n,,n=user,r=rOprNGfwEbeRWgbNEkqO",
    "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
    "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
    "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
    "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="};

/* No RFC has a SHA-512 example, so these values were computed with Python's hashlib and hmac. */
static const struct exchange sha_512 = {
    "SCRAM-SHA-512",
    "a,b=c",
    "gr\xc3\xbcn",
    "n,,n=a=2Cb=3Dc,r=rOprNGfwEbeRWgbNEkqO",
    "r=rOprNGfwEbeRWgbNEkqOtheirs,s=AAECAwQFBgc=,i=5000",
    "c=biws,r=rOprNGfwEbeRWgbNEkqOtheirs,p=SD0y0LrvS2ASUCoJ1SXn06HvNG5f8sbKAjIIlRce/"
    "ZfovgmvkWqbuPOGthSwbkUzVMvPoqg9BJxOtcpOXa6m+A==",
    "v=XCoFhn9TLwy6ju4HBDKS5ahb9vXe3e/uCP6PcZUpZPaB2tpyI0Rd6lasOEqjGZqtpYKV7ErgSHUVIp39BtPXlQ=="};

static void scram_matches_test_vectors(void **state)
{
    const struct exchange *all[] = {&rfc_7677, &sha_512};
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct client_credentials *l =
            create_credentials(all[i]->mechanism, all[i]->user, all[i]->password);
        for (int again = 0; again < 2; again++) { /* the second pass uses the cached key */
            struct client_sasl *s = client_sasl_start(l, "b");
            struct err_text why = {""};
            char reply[1000];
            assert_int_equal(step(s, "", reply, &why), CLIENT_SASL_SEND);
            assert_string_equal(reply, all[i]->first);
            assert_int_equal(step(s, all[i]->challenge, reply, &why), CLIENT_SASL_SEND);
            assert_string_equal(reply, all[i]->final);
            assert_int_equal(step(s, all[i]->signature, reply, &why), CLIENT_SASL_DONE);
            assert_string_equal(why.text, "");
            s->free(s);
        }
        client_credentials_free(l);
    }
}

static void assert_rejected(const char *challenge, const char *signature, const char *message)
{
    struct client_credentials *l = create_credentials("SCRAM-SHA-256", "user", "pencil");
    struct client_sasl *s = client_sasl_start(l, "b");
    struct err_text why = {""};
    char reply[1000];
    step(s, "", reply, &why);
    enum client_sasl_step got = step(s, challenge, reply, &why);
    if (signature != NULL) {
        assert_int_equal(got, CLIENT_SASL_SEND);
        got = step(s, signature, reply, &why);
    }
    if (got != CLIENT_SASL_FAILED || strstr(why.text, message) == NULL) {
        fail_msg("server challenge %s produced the error '%s', expected '%s'", challenge, why.text,
                 message);
    }
    s->free(s);
    client_credentials_free(l);
}

#define NONCE "rOprNGfwEbeRWgbNEkqO"

static void invalid_server_messages_are_rejected(void **state)
{
    static const struct {
        const char *challenge, *message;
    } rows[] = {
        {"", "malformed server-first message"},
        {"e=other-error", "malformed server-first message"},
        {"m=x,r=" NONCE "x,s=AAAA,i=4096", "malformed server-first message"},
        {"r=" NONCE "x,i=4096,s=AAAA", "malformed server-first message"},
        {"r=" NONCE "x,s=AAAA", "malformed server-first message"},
        {"r=" NONCE ",s=AAAA,i=4096", "does not extend the client nonce"},
        {"r=rOprNGfwEbeRWgbNEkqo-and-more,s=AAAA,i=4096", "does not extend the client nonce"},
        {"r=rOprNGfwEbeRWgbN,s=AAAA,i=4096", "does not extend the client nonce"},
        {"r=x" NONCE ",s=AAAA,i=4096", "does not extend the client nonce"},
        {"r=" NONCE "x,s=,i=4096", "salt is malformed"},
        {"r=" NONCE "x,s=AAA,i=4096", "salt is malformed"},
        {"r=" NONCE "x,s=!!!!,i=4096", "salt is malformed"},
        {"r=" NONCE "x,s=AAAA,i=4095",
         "requires 4095 iterations, but only 4096 to 200000 are allowed"},
        {"r=" NONCE "x,s=AAAA,i=200001", "requires 200001 iterations"},
        {"r=" NONCE "x,s=AAAA,i=99999999999999999999999999",
         "requires 99999999999999999999 iterations"},
        {"r=" NONCE "x,s=AAAA,i=-5000", "requires -5000 iterations"},
        {"r=" NONCE "x,s=AAAA,i=", "iterations"},
    };
    static const char *const signatures[] = {
        "",
        "v=",
        "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95F4=",
        "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl9",
        "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4A",
        "e=invalid-proof",
    };
    char large[5000];
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        assert_rejected(rows[i].challenge, NULL, rows[i].message);
    }
    for (size_t i = 0; i < sizeof signatures / sizeof *signatures; i++) {
        assert_rejected(rfc_7677.challenge, signatures[i], "invalid server signature");
    }
    memset(large, 'A', sizeof large);
    memcpy(large, "r=", 2);
    large[sizeof large - 1] = '\0';
    assert_rejected(large, NULL, "too long");
}

static void plain_sends_one_message(void **state)
{
    struct client_credentials *l = create_credentials("PLAIN", "alice", "open sesame");
    struct client_sasl *s = client_sasl_start(l, "b");
    struct bytes out = {0};
    (void)state;
    assert_int_equal(s->step(s, (struct slice){.data = NULL}, &out, NULL), CLIENT_SASL_SEND);
    assert_int_equal(out.size, 18);
    assert_memory_equal(out.data, "\0alice\0open sesame", 18);
    assert_int_equal(s->step(s, (struct slice){.data = NULL}, &out, NULL), CLIENT_SASL_DONE);
    bytes_free(&out);
    s->free(s);
    client_credentials_free(l);
}

static void invalid_options_are_rejected(void **state)
{
    struct client_credentials *l = NULL;
    struct err_text text;
    struct client_credentials_options o = {
        .mechanism = "NTLM", .user = "a", .password = "b", .random = fixed_nonce};
    (void)state;
    assert_int_equal(client_credentials_new(&o, &l, &text), ERR_INVALID);
    assert_string_equal(text.text, "sasl.mechanism NTLM is not supported: use PLAIN, "
                                   "SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI");
    o = (struct client_credentials_options){
        .mechanism = "PLAIN", .user = "a", .password = "", .random = fixed_nonce};
    assert_int_equal(client_credentials_new(&o, &l, &text), ERR_INVALID);
    assert_non_null(strstr(text.text, "a non-empty user name and password"));
    assert_null(l);
}

/* The message format is that of RFC 7628, section 3.1. */
static void oauthbearer_sends_the_current_token(void **state)
{
    struct client_credentials_options o = {
        .mechanism = "OAUTHBEARER", .user = "a", .password = "old"};
    struct client_credentials *l = NULL;
    (void)state;
    assert_int_equal(client_credentials_new(&o, &l, NULL), ERR_NONE);
    client_credentials_set_password(l, "new");
    for (size_t error_size = 0; error_size <= 2; error_size += 2) {
        struct client_sasl *s = client_sasl_start(l, "b");
        struct bytes reply = {0};
        assert_int_equal(s->step(s, (struct slice){0}, &reply, NULL), CLIENT_SASL_SEND);
        assert_string_equal((char *)reply.data, "n,,\1auth=Bearer new\1\1");
        struct slice challenge = {NULL, (const uint8_t *)"{}", error_size};
        assert_int_equal(s->step(s, challenge, &reply, NULL),
                         error_size == 0 ? CLIENT_SASL_DONE : CLIENT_SASL_FAILED);
        bytes_free(&reply);
        s->free(s);
    }
    client_credentials_free(l);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(oauthbearer_sends_the_current_token),
        cmocka_unit_test(scram_matches_test_vectors),
        cmocka_unit_test(invalid_server_messages_are_rejected),
        cmocka_unit_test(plain_sends_one_message),
        cmocka_unit_test(invalid_options_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
