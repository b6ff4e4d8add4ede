/* The rsm.config.* settings. Their names are those of Aiven's plug-in 1.1 (docs/configs.rst). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/config/remote_storage_config.h"
#include "tests/support/test_main.h"
#include "tests/unit/config/load_fixture.h"

#define ENABLED   "log.dirs=/data\nremote.log.storage.system.enable=true\n"
#define STORAGE   "rsm.config.storage."
#define AMAZON    STORAGE "s3.bucket.name=logs\n" STORAGE "s3.region=eu-west-1\n"
#define AZURE     STORAGE "azure."
#define CONTAINER ENABLED AZURE "container.name=logs\n"
#define ACCOUNT   CONTAINER AZURE "account.name=acme\n"

/* Returns the settings, and the first error or "" in `error`. */
static struct broker_settings *load(const char *contents, struct err_text *error)
{
    const char *files[] = {"b.ini", contents, "/keys/a.pem", "key", "/keys/b.pem", "key", NULL};
    const struct config_sources sources = {
        .file = "b.ini", .read_file = read_fake_file, .ctx = files};
    struct broker_settings *bs = broker_settings_new();
    struct config_report report = {0};
    broker_settings_load(bs, &sources, &report);
    *error = (struct err_text){""};
    for (size_t i = report.count; i-- > 0;) {
        if (report.items[i].severity == CONFIG_ERROR) {
            *error = report.items[i].message;
        }
    }
    config_report_free(&report);
    return bs;
}

static void reads_a_file_of_the_plug_in(void **state)
{
    (void)state;
    struct err_text error;
    struct broker_settings *bs =
        load(ENABLED AMAZON
             "rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage\n"
             "rsm.config.storage.aws.credentials.provider.class=software.amazon.awssdk.auth."
             "credentials.InstanceProfileCredentialsProvider\n"
             "rsm.config.chunk.size=1024\nrsm.config.key.prefix=/one/\n"
             "rsm.config.compression.enabled=true\nrsm.config.fetch.chunk.cache.size=1\n"
             "rsm.config.encryption.enabled=true\nrsm.config.encryption.key.pair.id=new\n"
             "rsm.config.encryption.key.pairs=old.1,new\n"
             "rsm.config.encryption.key.pairs.old.1.private.key.file=/keys/a.pem\n"
             "rsm.config.encryption.key.pairs.new.private.key.file=/keys/b.pem\n"
             "rsm.config.encryption.key.pairs.new.public.key.file=/keys/unused.pem\n",
             &error);
    assert_string_equal(error.text, "");
    struct remote_storage_config config = remote_storage_config_get(bs);
    assert_int_equal(config.store.kind, OBJECT_STORE_S3);
    assert_int_equal(config.store.s3.credential_source, AWS_CREDENTIALS_INSTANCE);
    assert_string_equal(config.key_prefix, "/one/");
    assert_int_equal(config.chunk_bytes, 1024);
    assert_int_equal(config.key_pair_count, 2);
    assert_string_equal(config.key_pairs[0].private_key_file, "/keys/a.pem");
    assert_string_equal(config.encryption_key_pair_id, "new");
    broker_settings_free(bs);
}

static void chooses_the_url_style(void **state)
{
    (void)state;
    static const struct {
        const char *contents;
        bool path_style;
    } cases[] = {
        {ENABLED AMAZON, false},
        {ENABLED AMAZON STORAGE "s3.path.style.access.enabled=true\n", true},
        {ENABLED AMAZON STORAGE "s3.endpoint.url=https://s3.example.com\n", false},
        {ENABLED AMAZON STORAGE "s3.endpoint.url=http://minio:9000/a.b\n", true},
        {ENABLED AMAZON STORAGE "s3.endpoint.url=http://127.0.0.1:9000\n", true},
        {ENABLED AMAZON STORAGE "s3.endpoint.url=http://[::1]:9000/\n", true},
        {ENABLED STORAGE "s3.bucket.name=a.b\n" STORAGE "s3.region=x\n", true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct err_text error;
        struct broker_settings *bs = load(cases[i].contents, &error);
        assert_string_equal(error.text, "");
        assert_int_equal(remote_storage_config_get(bs).store.s3.path_style, cases[i].path_style);
        broker_settings_free(bs);
    }
}

static void reads_each_form_of_an_azure_account(void **state)
{
    (void)state;
    static const char *const cases[][4] = {
        /* The settings, the endpoint, the key and the token. */
        {ACCOUNT, "https://acme.blob.core.windows.net", "", ""},
        {ACCOUNT AMAZON STORAGE
         "backend.class=io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage\n" AZURE
         "account.key=YQ==\n" AZURE "sas.token=sig=x\n",
         "https://acme.blob.core.windows.net", "a", ""},
        {CONTAINER AZURE "endpoint.url=http://h:1/acme\n" AZURE "sas.token=?sv=1&sig=%2B\n",
         "http://h:1/acme", "", "sv=1&sig=%2B"},
        {CONTAINER AZURE "connection.string=DefaultEndpointsProtocol=http;AccountName=acme;"
                         "AccountKey=YWI=;EndpointSuffix=example.cn;\n",
         "http://acme.blob.example.cn", "ab", ""},
        {CONTAINER AZURE "connection.string=BlobEndpoint=https://b/;QueueEndpoint=https://q/"
                         ";SharedAccessSignature=sv=1&sig=x\n",
         "https://b/", "", "sv=1&sig=x"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct err_text error;
        struct broker_settings *bs = load(cases[i][0], &error);
        assert_string_equal(error.text, "");
        struct object_store_config store = remote_storage_config_get(bs).store;
        assert_int_equal(store.kind, OBJECT_STORE_AZURE);
        assert_string_equal(store.azure.endpoint_url, cases[i][1]);
        assert_int_equal(store.azure.key_size, strlen(cases[i][2]));
        assert_memory_equal(store.azure.key, cases[i][2], store.azure.key_size);
        assert_string_equal(store.azure.sas_token, cases[i][3]);
        broker_settings_free(bs);
    }
}

static void errors_name_the_setting_and_the_remedy(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {ENABLED, "bucket.name: tiered storage needs an object store"},
        {ENABLED STORAGE "s3.bucket.name=logs\n", "region: Amazon S3 needs"},
        {ENABLED STORAGE "s3.bucket.name=s3://logs\n", "b.ini:3: " STORAGE "s3.bucket.name: the"},
        {ENABLED AMAZON STORAGE "root=/nfs\n", "a bucket is set too"},
        {ENABLED AMAZON STORAGE "s3.endpoint.url=minio:9000\n", "expected http://HOST"},
        {ENABLED AMAZON STORAGE "s3.endpoint.url=http://minio:x\n", "expected http://HOST"},
        {ENABLED AMAZON STORAGE "s3.endpoint.url=http://me:hunter2@minio\n", "without a user"},
        {ENABLED AMAZON STORAGE "aws.access.key.id=hunter2\n", "has no secret"},
        {ENABLED AMAZON STORAGE "aws.secret.access.key=hunter2\n", "has no access key"},
        {ENABLED AMAZON STORAGE "aws.credentials.provider.class=a.B\n", "not built in"},
        {ENABLED AMAZON STORAGE "aws.credentials.file=/missing\n", "/missing does not exist"},
        {ENABLED AMAZON STORAGE "s3.storage.class=GLACIER\n", "GLACIER_IR"},
        {ENABLED AMAZON STORAGE "s3.server.side.encryption.kms.key.id=k\n", "would not be used"},
        {ENABLED AMAZON "remote.log.storage.manager.class.name=a.B\n", "not built in"},
        {ENABLED STORAGE "backend.class=io.aiven.GcsStorage\n", "not built in"},
        {ENABLED STORAGE "backend.class=io.aiven.GcsStorage\n", "use its S3 interface"},
        {CONTAINER, "account.name: the name of the storage account is missing"},
        {ENABLED AZURE "container.name=logs/a\n", "not a container name"},
        {ACCOUNT AMAZON, "a bucket or a directory is set too"},
        {ACCOUNT AZURE "account.key=hunter2\n", "account.key: the account key is not valid"},
        {ACCOUNT AZURE "sas.token=https://h/logs?sig=hunter2\n", "without a URL"},
        {ACCOUNT AZURE "endpoint.url=https://h/?sig=hunter2\n", "the endpoint is not valid"},
        {ACCOUNT AZURE "endpoint.url=http://h\n", "must not be sent in plain text"},
        {ACCOUNT AZURE "connection.string=AccountKey=hunter2\n", "a connection string is set too"},
        {CONTAINER AZURE "connection.string=hunter2\n", "a field is not supported"},
        {CONTAINER AZURE "connection.string=AccountName=a;AccountKey=\n",
         "string: the account key"},
        {ACCOUNT STORAGE "proxy.password=hunter2\n", "all_proxy"},
        {ENABLED STORAGE "root=/r\nrsm.config.key.prefix=/one/\n", "without a leading '/'"},
        {ENABLED AMAZON "rsm.config.key.prefix=//one/\n", "without '//'"},
        {ENABLED AMAZON "rsm.config.encryption.enabled=true\n", "needs a key pair"},
        {ENABLED AMAZON "rsm.config.encryption.key.pairs=a\n", "pairs.a.private.key.file"},
        {ENABLED AMAZON "rsm.config.segment.format=iceberg\n", "not supported"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct err_text error;
        broker_settings_free(load(cases[i][0], &error));
        if (strstr(error.text, cases[i][1]) == NULL || strstr(error.text, "hunter2") != NULL) {
            fail_msg("expected \"%s\" in \"%s\"", cases[i][1], error.text);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_a_file_of_the_plug_in),
        cmocka_unit_test(reads_each_form_of_an_azure_account),
        cmocka_unit_test(chooses_the_url_style),
        cmocka_unit_test(errors_name_the_setting_and_the_remedy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
