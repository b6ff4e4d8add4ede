/* SASL mechanisms, by the RFCs' examples; and brokers that do not keep to them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "common/client/sasl_client.h"

/* In base64 the nonce of RFC 7677's example: rOprNGfwEbeRWgbNEkqO. */
static void not_random(uint8_t *to, size_t size)
{
    static const uint8_t nonce[] = {0xac, 0xea, 0x6b, 0x34, 0x67, 0xf0, 0x11, 0xb7,
                                    0x91, 0x5a, 0x06, 0xcd, 0x12, 0x4a, 0x8e};
    assert_int_equal(size, sizeof nonce);
    memcpy(to, nonce, size);
}

static struct client_login *login_of(const char *mechanism, const char *user, const char *password)
{
    struct client_login_options o = {mechanism, user, password, not_random};
    struct client_login *l = NULL;
    struct err_text text = {""};
    assert_int_equal(client_login_new(&o, &l, &text), ERR_NONE);
    return l;
}

static enum client_sasl_step step(struct client_sasl *s, const char *challenge, char *answer,
                                  struct err_text *why)
{
    struct bytes out = {0};
    struct slice in = {.data = (const uint8_t *)challenge, .size = strlen(challenge)};
    enum client_sasl_step result = s->step(s, in, &out, why);
    assert_true(out.size < 1000);
    if (out.size > 0) {
        memcpy(answer, out.data, out.size);
    }
    answer[out.size] = '\0';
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

/* There is none in an RFC: worked out with Python's hashlib and hmac. */
static const struct exchange sha_512 = {
    "SCRAM-SHA-512",
    "a,b=c",
    "gr\xc3\xbcn",
    "n,,n=a=2Cb=3Dc,r=rOprNGfwEbeRWgbNEkqO",
    "r=rOprNGfwEbeRWgbNEkqOtheirs,s=AAECAwQFBgc=,i=5000",
    "c=biws,r=rOprNGfwEbeRWgbNEkqOtheirs,p=SD0y0LrvS2ASUCoJ1SXn06HvNG5f8sbKAjIIlRce/"
    "ZfovgmvkWqbuPOGthSwbkUzVMvPoqg9BJxOtcpOXa6m+A==",
    "v=XCoFhn9TLwy6ju4HBDKS5ahb9vXe3e/uCP6PcZUpZPaB2tpyI0Rd6lasOEqjGZqtpYKV7ErgSHUVIp39BtPXlQ=="};

static void scram_says_what_the_rfc_says(void **state)
{
    const struct exchange *all[] = {&rfc_7677, &sha_512};
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct client_login *l = login_of(all[i]->mechanism, all[i]->user, all[i]->password);
        for (int again = 0; again < 2; again++) { /* the second time without the rounds */
            struct client_sasl *s = client_login_start(l);
            struct err_text why = {""};
            char answer[1000];
            assert_int_equal(step(s, "", answer, &why), CLIENT_SASL_SEND);
            assert_string_equal(answer, all[i]->first);
            assert_int_equal(step(s, all[i]->challenge, answer, &why), CLIENT_SASL_SEND);
            assert_string_equal(answer, all[i]->final);
            assert_int_equal(step(s, all[i]->signature, answer, &why), CLIENT_SASL_DONE);
            assert_string_equal(why.text, "");
            s->free(s);
        }
        client_login_free(l);
    }
}

static void refuses(const char *challenge, const char *signature, const char *words)
{
    struct client_login *l = login_of("SCRAM-SHA-256", "user", "pencil");
    struct client_sasl *s = client_login_start(l);
    struct err_text why = {""};
    char answer[1000];
    step(s, "", answer, &why);
    enum client_sasl_step got = step(s, challenge, answer, &why);
    if (signature != NULL) {
        assert_int_equal(got, CLIENT_SASL_SEND);
        got = step(s, signature, answer, &why);
    }
    if (got != CLIENT_SASL_FAILED || strstr(why.text, words) == NULL) {
        fail_msg("%s: '%s' instead of '%s'", challenge, why.text, words);
    }
    s->free(s);
    client_login_free(l);
}

#define OURS "rOprNGfwEbeRWgbNEkqO"

static void brokers_that_cheat_are_refused(void **state)
{
    static const struct {
        const char *challenge, *words;
    } rows[] = {
        {"", "cannot be read"},
        {"e=other-error", "cannot be read"},
        {"m=x,r=" OURS "x,s=AAAA,i=4096", "cannot be read"},
        {"r=" OURS "x,i=4096,s=AAAA", "cannot be read"},
        {"r=" OURS "x,s=AAAA", "cannot be read"},
        {"r=" OURS ",s=AAAA,i=4096", "not to what was asked"},
        {"r=rOprNGfwEbeRWgbNEkqo-and-more,s=AAAA,i=4096", "not to what was asked"},
        {"r=rOprNGfwEbeRWgbN,s=AAAA,i=4096", "not to what was asked"},
        {"r=x" OURS ",s=AAAA,i=4096", "not to what was asked"},
        {"r=" OURS "x,s=,i=4096", "salt cannot be read"},
        {"r=" OURS "x,s=AAA,i=4096", "salt cannot be read"},
        {"r=" OURS "x,s=!!!!,i=4096", "salt cannot be read"},
        {"r=" OURS "x,s=AAAA,i=4095", "wants 4095 iterations, and 4096 to 200000 are allowed"},
        {"r=" OURS "x,s=AAAA,i=200001", "wants 200001 iterations"},
        {"r=" OURS "x,s=AAAA,i=99999999999999999999999999",
         "wants 99999999999999999999 iterations"},
        {"r=" OURS "x,s=AAAA,i=-5000", "wants -5000 iterations"},
        {"r=" OURS "x,s=AAAA,i=", "iterations"},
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
        refuses(rows[i].challenge, NULL, rows[i].words);
    }
    for (size_t i = 0; i < sizeof signatures / sizeof *signatures; i++) {
        refuses(rfc_7677.challenge, signatures[i], "does not prove that it knows the password");
    }
    memset(large, 'A', sizeof large);
    memcpy(large, "r=", 2);
    large[sizeof large - 1] = '\0';
    refuses(large, NULL, "too long");
}

static void plain_says_all_at_once(void **state)
{
    struct client_login *l = login_of("PLAIN", "alice", "open sesame");
    struct client_sasl *s = client_login_start(l);
    struct bytes out = {0};
    (void)state;
    assert_int_equal(s->step(s, (struct slice){.data = NULL}, &out, NULL), CLIENT_SASL_SEND);
    assert_int_equal(out.size, 18);
    assert_memory_equal(out.data, "\0alice\0open sesame", 18);
    assert_int_equal(s->step(s, (struct slice){.data = NULL}, &out, NULL), CLIENT_SASL_DONE);
    bytes_free(&out);
    s->free(s);
    client_login_free(l);
}

static void what_cannot_be_is_said(void **state)
{
    struct client_login *l = NULL;
    struct err_text text;
    struct client_login_options o = {"GSSAPI", "a", "b", not_random};
    (void)state;
    assert_int_equal(client_login_new(&o, &l, &text), ERR_INVALID);
    assert_string_equal(text.text, "sasl.mechanism GSSAPI is not supported: PLAIN, SCRAM-SHA-256 "
                                   "and SCRAM-SHA-512 are");
    o = (struct client_login_options){"PLAIN", "a", "", not_random};
    assert_int_equal(client_login_new(&o, &l, &text), ERR_INVALID);
    assert_non_null(strstr(text.text, "a user and a password that are not empty"));
    assert_null(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scram_says_what_the_rfc_says),
        cmocka_unit_test(brokers_that_cheat_are_refused),
        cmocka_unit_test(plain_says_all_at_once),
        cmocka_unit_test(what_cannot_be_is_said),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
