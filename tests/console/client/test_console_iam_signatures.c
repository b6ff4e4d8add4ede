/* The expected signatures are from aws-msk-iam-auth 2.3.6 (Maven) and
 * aws-msk-iam-sasl-signer-python 1.0.2 (PyPI), as tests/interop/test_msk_iam.py prints them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <time.h>

#include "common/base/base64.h"
#include "console/client/config/iam_login.h"
#include "tests/support/test_main.h"

static const char HOST[] = "b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com";
static const struct credentials PERMANENT = {"AKIA", "secret/+AKIA", .session_token = ""};
static const struct credentials TEMPORARY = {"ASIA", "secret/+ASIA",
                                             .session_token = "a+b/c=~~~???"};

static void expect(const struct credentials *credentials, const char *region, const char *host,
                   const char *date, const char *signature)
{
    struct tm utc = {0};
    LOCAL_BYTES(message);
    char text[2048] = "";
    assert_non_null(strptime(date, "%Y%m%dT%H%M%SZ", &utc));
    iam_login_sign(credentials, region, host, timegm(&utc) * 1000, &message);
    memcpy(text, message.data, message.size);
    if (host == NULL) {
        LOCAL_BYTES(token);
        for (const char *c = text + strlen("n,,\1auth=Bearer "); *c != '\1'; c++) {
            bytes_append(&token, *c == '-' ? "+" : *c == '_' ? "/" : c, 1);
        }
        bytes_append(&token, "===", (4 - token.size % 4) % 4);
        base64_decode((struct slice){NULL, token.data, token.size}, (uint8_t *)text, sizeof text);
    }
    assert_non_null(strstr(text, signature));
}

static void aws_msk_iam_matches_the_java_library(UNUSED void **state)
{
    expect(&PERMANENT, "eu-west-1", HOST, "20261230T032635Z",
           "c88ea783623ec1d2bd4d73d2f6b57417d574fea386dda4ae4a5e25612bd210e8");
    expect(&TEMPORARY, "eu-west-1", HOST, "20261230T032714Z",
           "c12e8f108fbc9362597f904086ce624d908cb59734fecd4c77544b2c48ac1f4b");
}

static void oauthbearer_matches_the_python_signer(UNUSED void **state)
{
    expect(&PERMANENT, "us-west-2", NULL, "20261230T032722Z",
           "2c639edb972e7369183ce257a90c3af41d8beee6e01fa642643df847613b9f83");
    expect(&TEMPORARY, "cn-north-1", NULL, "20261230T032723Z",
           "6ab61ca0a8946016dd96f8e789572ec84109a4102fac27f95fae8006b840fb43");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(aws_msk_iam_matches_the_java_library),
        cmocka_unit_test(oauthbearer_matches_the_python_signer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
