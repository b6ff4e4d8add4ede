#include "broker/config/remote_storage_config.h"

#include "broker/config/config_internal.h"
#include "broker/config/config_report.h"
#include "broker/config/loader_internal.h"
#include "common/libraries/libraries.h"

#define ROOT             "rsm.config.storage.root"
#define MANAGER          "remote.log.storage.manager.class.name"
#define MANAGER_CLASS    "io.aiven.kafka.tieredstorage.RemoteStorageManager"
#define BACKEND          "rsm.config.storage.backend.class"
#define BUCKET           "rsm.config.storage.s3.bucket.name"
#define REGION           "rsm.config.storage.s3.region"
#define ENDPOINT         "rsm.config.storage.s3.endpoint.url"
#define PATH_STYLE       "rsm.config.storage.s3.path.style.access.enabled"
#define CA_FILE          "rsm.config.storage.s3.ca.file"
#define KMS_KEY          "rsm.config.storage.s3.server.side.encryption.kms.key.id"
#define ACCESS_KEY       "rsm.config.storage.aws.access.key.id"
#define SECRET_KEY       "rsm.config.storage.aws.secret.access.key"
#define SESSION_TOKEN    "rsm.config.storage.aws.session.token"
#define CREDENTIALS_FILE "rsm.config.storage.aws.credentials.file"
#define PROVIDER         "rsm.config.storage.aws.credentials.provider.class"
#define KEY_PAIRS        "rsm.config.encryption.key.pairs"
#define KEY_PAIR_ID      "rsm.config.encryption.key.pair.id"

#define S3_CLASS        "io.aiven.kafka.tieredstorage.storage.s3.S3Storage"
#define DIRECTORY_CLASS "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage"
#define AWS_PACKAGE     "software.amazon.awssdk.auth.credentials."

#define LOWER_CASE   "abcdefghijklmnopqrstuvwxyz0123456789"
#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZ" LOWER_CASE

enum { PREFIX_MAX_BYTES = 600, ENCRYPTED_CHUNK_MAX_BYTES = 64 << 20 };

static const char *const PROVIDER_CLASSES[AWS_CREDENTIAL_SOURCES] = {
    [AWS_CREDENTIALS_ANY] = AWS_PACKAGE "DefaultCredentialsProvider",
    [AWS_CREDENTIALS_ENVIRONMENT] = AWS_PACKAGE "EnvironmentVariableCredentialsProvider",
    [AWS_CREDENTIALS_WEB_IDENTITY] = AWS_PACKAGE "WebIdentityTokenFileCredentialsProvider",
    [AWS_CREDENTIALS_PROFILE] = AWS_PACKAGE "ProfileCredentialsProvider",
    [AWS_CREDENTIALS_CONTAINER] = AWS_PACKAGE "ContainerCredentialsProvider",
    [AWS_CREDENTIALS_INSTANCE] = AWS_PACKAGE "InstanceProfileCredentialsProvider",
};

/* Returns NULL for an empty value too, because configuration templates often produce one. */
static const char *get_text(const struct broker_settings *bs, const char *name)
{
    const char *value = settings_string(bs->values, name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

static int64_t get_limit(const struct broker_settings *bs, const char *name)
{
    return settings_has_value(bs->values, name) ? settings_long(bs->values, name) : 0;
}

static bool consists_of(const char *text, const char *characters)
{
    return text[strspn(text, characters)] == '\0';
}

/* Returns the part of an http:// or https:// URL after its scheme, or NULL. */
static const char *skip_scheme(const char *url)
{
    return starts_with(url, "http://") || starts_with(url, "https://") ? strchr(url, '/') + 2
                                                                       : NULL;
}

/* A wildcard certificate does not cover a bucket name with a dot. */
static bool needs_path_style(const struct s3_config *s3)
{
    const char *host = s3->endpoint_url != NULL ? skip_scheme(s3->endpoint_url) : NULL;
    size_t length = host != NULL ? strcspn(host, ":/") : 0;
    return (host != NULL &&
            (memchr(host, '.', length) == NULL || strspn(host, "0123456789.") == length)) ||
           (s3->bucket != NULL && !consists_of(s3->bucket, LOWER_CASE "-"));
}

/* Returns AWS_CREDENTIAL_SOURCES for an unknown class. */
static enum aws_credential_source find_provider(const char *name)
{
    enum aws_credential_source source = AWS_CREDENTIALS_ANY;
    while (name != NULL && source < AWS_CREDENTIAL_SOURCES &&
           strcmp(name, PROVIDER_CLASSES[source]) != 0) {
        source++;
    }
    return source;
}

static struct s3_config get_s3_config(const struct broker_settings *bs)
{
    bool has_ca_file = get_text(bs, CA_FILE) != NULL;
    struct s3_config s3 = {
        .bucket = get_text(bs, BUCKET),
        .region = get_text(bs, REGION),
        .endpoint_url = get_text(bs, ENDPOINT),
        .verify_certificate =
            settings_bool(bs->values, "rsm.config.storage.aws.certificate.check.enabled"),
        .ca_file = get_text(bs, has_ca_file ? CA_FILE : "javax.net.ssl.trustStore"),
        .ca_file_password = has_ca_file ? NULL : get_text(bs, "javax.net.ssl.trustStorePassword"),
        .access_key_id = get_text(bs, ACCESS_KEY),
        .secret_access_key = get_text(bs, SECRET_KEY),
        .session_token = get_text(bs, SESSION_TOKEN),
        .credentials_file = get_text(bs, CREDENTIALS_FILE),
        .credential_source = find_provider(get_text(bs, PROVIDER)),
        .storage_class = get_text(bs, "rsm.config.storage.s3.storage.class"),
        .server_side_encryption = get_text(bs, "rsm.config.storage.s3.server.side.encryption"),
        .kms_key_id = get_text(bs, KMS_KEY),
        .part_bytes = settings_int(bs->values, "rsm.config.storage.s3.multipart.upload.part.size"),
        .call_timeout_ms = get_limit(bs, "rsm.config.storage.s3.api.call.timeout"),
        .attempt_timeout_ms = get_limit(bs, "rsm.config.storage.s3.api.call.attempt.timeout"),
    };
    s3.path_style = settings_has_value(bs->values, PATH_STYLE)
                        ? settings_bool(bs->values, PATH_STYLE)
                        : needs_path_style(&s3);
    if (s3.region == NULL && s3.endpoint_url != NULL) {
        s3.region = "us-east-1";
    }
    return s3;
}

static const char *find_private_key_file(const struct broker_settings *bs, const char *id)
{
    char name[256];
    struct setting_info info;
    snprintf(name, sizeof name, KEY_PAIRS ".%s.private.key.file", id);
    return settings_info_of(bs->values, name, &info) ? get_text(bs, name) : NULL;
}

struct remote_storage_config remote_storage_config_get(const struct broker_settings *bs)
{
    const char *backend = get_text(bs, BACKEND);
    const char *root = get_text(bs, ROOT);
    bool is_directory = backend != NULL ? strcmp(backend, DIRECTORY_CLASS) == 0 : root != NULL;
    struct remote_storage_config config = {
        .store = {is_directory ? OBJECT_STORE_DIRECTORY : OBJECT_STORE_S3, root, get_s3_config(bs)},
        .key_prefix = settings_string(bs->values, "rsm.config.key.prefix"),
        .chunk_bytes = settings_int(bs->values, "rsm.config.chunk.size"),
    };
    struct setting_list ids = settings_list(bs->values, KEY_PAIRS);
    for (size_t i = 0; i < ids.count && i < REMOTE_KEY_PAIRS_MAX; i++) {
        config.key_pairs[config.key_pair_count++] =
            (struct remote_key_pair){ids.items[i], find_private_key_file(bs, ids.items[i])};
    }
    if (settings_bool(bs->values, "rsm.config.encryption.enabled")) {
        config.encryption_key_pair_id = get_text(bs, KEY_PAIR_ID);
    }
    return config;
}

struct checker {
    const struct broker_settings *settings;
    struct config_report *report;
};

/* Messages do not quote values, because a URL may contain a password. */
static void require(const struct checker *checker, bool is_valid, const char *name,
                    const char *problem)
{
    if (!is_valid) {
        config_report_add(checker->report, CONFIG_ERROR, "%s: %s: %s",
                          settings_origin(checker->settings->values, name), name, problem);
    }
}

static bool is_endpoint_url(const char *url)
{
    const char *host = skip_scheme(url);
    if (host == NULL || strlen(url) > 256 || !consists_of(host, ALPHANUMERIC ".-_~:[]/")) {
        return false;
    }
    const char *rest = host + strcspn(host, host[0] == '[' ? "]" : ":/");
    rest += *rest == ']';
    if (*rest != ':') {
        return rest > host;
    }
    char *end = NULL;
    long port = strtol(rest + 1, &end, 10);
    return rest > host && port > 0 && port <= UINT16_MAX && (*end == '\0' || *end == '/');
}

static void check_credentials(const struct checker *checker, const struct s3_config *s3)
{
    if (checker->report->has_unresolved_variable) {
        return;
    }
    bool has_key = s3->access_key_id != NULL;
    bool has_provider = get_text(checker->settings, PROVIDER) != NULL;
    require(checker, !has_key || s3->secret_access_key != NULL, ACCESS_KEY,
            "the access key has no secret: set " SECRET_KEY);
    require(checker, has_key || s3->secret_access_key == NULL, SECRET_KEY,
            "the secret has no access key: set " ACCESS_KEY);
    require(checker, has_key || s3->session_token == NULL, SESSION_TOKEN,
            "the token has no access key: set " ACCESS_KEY);
    require(checker, has_key + has_provider + (s3->credentials_file != NULL) <= 1,
            has_provider ? PROVIDER : CREDENTIALS_FILE,
            "there is more than one source of credentials: keep only one of " ACCESS_KEY
            ", " CREDENTIALS_FILE " and " PROVIDER);
    require(checker, s3->credential_source != AWS_CREDENTIAL_SOURCES, PROVIDER,
            "the class is not built in, and Java plug-ins cannot be loaded: choose a class that "
            "--help=settings lists, or use " CREDENTIALS_FILE);
}

static void check_s3(const struct checker *checker, const struct s3_config *s3)
{
    require(checker, s3->bucket != NULL, BUCKET,
            "tiered storage needs an object store: name a bucket, or a directory in " ROOT);
    if (s3->bucket == NULL) {
        return;
    }
    struct err_text text = {""};
    require(checker, library_load(&library_curl, "S3", &text) == ERR_NONE, BUCKET, text.text);
    require(checker,
            strlen(s3->bucket) <= 255 && strchr(ALPHANUMERIC, s3->bucket[0]) != NULL &&
                consists_of(s3->bucket, ALPHANUMERIC ".-_"),
            BUCKET,
            "the value is not a bucket name: give the name without s3://, and put any path "
            "into rsm.config.key.prefix");
    require(checker, s3->region != NULL, REGION,
            "Amazon S3 needs the bucket's region: set it, or set " ENDPOINT " for another server");
    require(checker,
            s3->region == NULL ||
                (strlen(s3->region) < 64 && consists_of(s3->region, ALPHANUMERIC "-_.")),
            REGION, "the value is not the name of a region (expected a name such as eu-west-1)");
    require(checker, s3->endpoint_url == NULL || is_endpoint_url(s3->endpoint_url), ENDPOINT,
            "the value is not valid (expected http://HOST[:PORT] or https://HOST[:PORT], without "
            "a user name or a query)");
    require(checker, s3->kms_key_id == NULL || consists_of(s3->kms_key_id, ALPHANUMERIC ":/-_."),
            KMS_KEY, "the value is not the id, alias or ARN of a key");
    require(checker,
            s3->kms_key_id == NULL || (s3->server_side_encryption != NULL &&
                                       starts_with(s3->server_side_encryption, "aws:kms")),
            KMS_KEY,
            "the key would not be used: set rsm.config.storage.s3.server.side.encryption=aws:kms");
    check_credentials(checker, s3);
    if (!s3->verify_certificate) {
        config_report_add(checker->report, CONFIG_WARNING,
                          "rsm.config.storage.aws.certificate.check.enabled is false, so any host "
                          "can pose as the object store: set " CA_FILE " instead");
    }
}

static void check_encryption(const struct checker *checker,
                             const struct remote_storage_config *config)
{
    const struct settings *values = checker->settings->values;
    bool has_active_pair = false;
    require(checker, settings_list(values, KEY_PAIRS).count <= REMOTE_KEY_PAIRS_MAX, KEY_PAIRS,
            "the list has more than 32 entries: remove those that no remote segment uses");
    FOR_EACH(pair, config->key_pairs, config->key_pair_count) {
        struct err_text problem;
        err_set(&problem, "a key pair has no key: set " KEY_PAIRS ".%.100s.private.key.file",
                pair->id);
        require(checker, pair->private_key_file != NULL, KEY_PAIRS, problem.text);
        has_active_pair |= config->encryption_key_pair_id != NULL &&
                           strcmp(pair->id, config->encryption_key_pair_id) == 0;
    }
    if (settings_bool(values, "rsm.config.encryption.enabled")) {
        require(checker, has_active_pair, KEY_PAIR_ID,
                "encryption needs a key pair: name one of those in " KEY_PAIRS);
        require(checker, config->chunk_bytes <= ENCRYPTED_CHUNK_MAX_BYTES, "rsm.config.chunk.size",
                "an encrypted chunk is held in memory: choose at most 67108864 bytes");
    }
}

static bool is_key_prefix(const char *prefix)
{
    char key[PREFIX_MAX_BYTES + sizeof "topic"];
    return snprintf(key, sizeof key, "%stopic", prefix) < (int)sizeof key &&
           object_key_is_valid(key);
}

static bool uses_object_store(const struct broker_settings *bs)
{
    return (bs->roles & BROKER_ROLE_BROKER) &&
           settings_bool(bs->values, "remote.log.storage.system.enable");
}

void remote_storage_check_settings(const struct broker_settings *bs, struct config_report *report)
{
    if (!uses_object_store(bs)) {
        return;
    }
    const struct checker checker = {bs, report};
    struct remote_storage_config config = remote_storage_config_get(bs);
    const char *backend = get_text(bs, BACKEND);
    const char *manager = get_text(bs, MANAGER);
    require(&checker, manager == NULL || strcmp(manager, MANAGER_CLASS) == 0, MANAGER,
            "the class is not built in, and Java plug-ins cannot be loaded. Barnabas reads only "
            "the objects of " MANAGER_CLASS ": name that class, or remove the setting");
    if (config.store.kind == OBJECT_STORE_DIRECTORY) {
        require(&checker, config.store.root != NULL, ROOT,
                "the file system backend needs a directory: name one that all brokers share");
        require(&checker, backend != NULL || config.store.s3.bucket == NULL, ROOT,
                "a bucket is set too: remove this setting or " BUCKET);
        /* Aiven's plug-in would have put the objects outside the root. */
        require(&checker, config.key_prefix[0] != '/', "rsm.config.key.prefix",
                "the file system backend needs a prefix without a leading '/': put the directory "
                "into " ROOT);
    } else if (backend == NULL || strcmp(backend, S3_CLASS) == 0) {
        check_s3(&checker, &config.store.s3);
    } else {
        require(&checker, false, BACKEND,
                "the class is not built in, and Java plug-ins cannot be loaded (expected " S3_CLASS
                " or " DIRECTORY_CLASS ")");
    }
    require(&checker, is_key_prefix(config.key_prefix), "rsm.config.key.prefix",
            "the value is not valid (expected at most 600 bytes, "
            "without '//', './' or '../')");
    check_encryption(&checker, &config);
}

static void check_file(struct config_loader *loader, const char *name, const char *path,
                       const char *secret)
{
    struct err_text text = {""};
    if (path == NULL) {
        return;
    }
    if (loader_read_text(loader, path, &text) == NULL) {
        require(&(struct checker){loader->settings, loader->report}, false, name, text.text);
    } else if (secret != NULL) {
        loader_found_secret(loader, path, secret);
    }
}

void loader_check_remote_storage_files(struct config_loader *loader)
{
    if (!uses_object_store(loader->settings)) {
        return;
    }
    struct remote_storage_config config = remote_storage_config_get(loader->settings);
    if (config.store.kind == OBJECT_STORE_S3) {
        check_file(loader, CA_FILE, get_text(loader->settings, CA_FILE), NULL);
        check_file(loader, CREDENTIALS_FILE, config.store.s3.credentials_file, "S3 credentials");
    }
    for (int i = 0; i < config.key_pair_count; i++) {
        check_file(loader, KEY_PAIRS, config.key_pairs[i].private_key_file, "a private key");
    }
}
