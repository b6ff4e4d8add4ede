#include "common/aws/credentials.h"

#include <jansson.h>
#include <pwd.h>
#include <time.h>
#include <unistd.h>

#include "common/aws/endpoint.h"
#include "common/aws/profile.h"
#include "common/aws/signature.h"
#include "common/aws/xml.h"
#include "common/base/http_failure.h"
#include "common/base/http_text.h"
#include "common/base/properties.h"
#include "common/base/text_file.h"

enum {
    SOURCE_PROFILES_MAX = 5,
    LOCAL_TIMEOUT_MS = 2000,
    STS_TIMEOUT_MS = 20000,
    RENEW_INTERVAL_MS = 60000,
    RENEW_MARGIN_MS = 5 * 60000,
    RENEW_RETRY_MS = 10000,
    RENEW_AFTER_REJECTION_MS = 1000
};

/* One attempt to fetch credentials. A source is the one to use if it finds a key or sets
 * `is_configured`; its error is otherwise only a reason to try the next source. */
struct search {
    const struct credentials_config *config;
    int64_t now_ms;
    struct arena arena;
    struct err_text *text;
    bool is_configured;
    bool is_temporary;   /* The last request has failed in a way that may pass. */
    const char *profile; /* The selected one. read_profiles() sets it and `files`. */
    struct profile_files files;
    /* The values that the source found. Each may be NULL. */
    const char *access_key_id;
    const char *secret_access_key;
    const char *session_token;
    const char *expiration;
};

static const char *get_option(struct search *search, const char *property, const char *variable,
                              const char *default_value)
{
    return endpoint_get_option(property, variable, default_value, &search->arena);
}

/* Frees `content`, and returns it as a string without trailing white space. */
static const char *take_text(struct search *search, struct bytes *content)
{
    while (content->size > 0 && content->data[content->size - 1] <= ' ') {
        content->size--;
    }
    bytes_append(content, "", 1);
    const char *text = arena_dup(&search->arena, content->data, content->size);
    bytes_free(content);
    return text;
}

static enum err read_file(struct search *search, const char *path, const char **out)
{
    struct bytes content = {0};
    enum err e = search->config->read_file(search->config->ctx, path, &content, search->text);
    e = e == ERR_NONE ? text_file_accept(path, TEXT_FILE_SECRET, &content, search->text) : e;
    *out = take_text(search, &content);
    return e;
}

/* Asks a service on this host or its link. `header` may be NULL. */
static enum err ask_local_service(struct search *search, const char *method, const char *url,
                                  const char *header, const char **out)
{
    struct credentials_request request = {method,
                                          url,
                                          (const char *[]){header, NULL},
                                          "",
                                          .bypasses_proxy = true,
                                          .timeout_ms = LOCAL_TIMEOUT_MS};
    struct bytes content = {0};
    int status = 0;
    if (header != NULL && !http_text_fits_header(header)) {
        return ERR_FAIL(search->text, ERR_INVALID,
                        "the service's token contains a control character");
    }
    enum err e =
        search->config->send(search->config->ctx, &request, &status, &content, search->text);
    *out = take_text(search, &content);
    search->is_temporary =
        http_failure_is_temporary_error(e) || http_failure_is_temporary_status(status);
    if (e == ERR_NONE && status != 200) {
        return ERR_FAIL(search->text, search->is_temporary ? ERR_BUSY : ERR_ACCESS,
                        "the server responded with HTTP status %d", status);
    }
    return e;
}

static const char *copy_member(struct search *search, const json_t *object, const char *name)
{
    return arena_strdup_or_null(&search->arena, json_string_value(json_object_get(object, name)));
}

static void read_json(struct search *search, const char *document, const char *token_name)
{
    json_auto_t *object = json_loads(document, 0, NULL);
    search->access_key_id = copy_member(search, object, "AccessKeyId");
    search->secret_access_key = copy_member(search, object, "SecretAccessKey");
    search->session_token = copy_member(search, object, token_name);
    search->expiration = copy_member(search, object, "Expiration");
}

static enum err download_json(struct search *search, const char *url, const char *header)
{
    const char *document = "";
    enum err e = ask_local_service(search, "GET", url, header, &document);
    read_json(search, document, "Token");
    return e;
}

static enum err search_settings(struct search *search)
{
    search->access_key_id = search->config->access_key_id;
    search->secret_access_key = search->config->secret_access_key;
    search->session_token = search->config->session_token;
    return ERR_NONE;
}

static enum err on_property(void *ctx, UNUSED int line, const char *key, const char *value,
                            UNUSED struct err_text *text)
{
    static const char PREFIX[] = "rsm.config.storage.";
    static const char *const NAMES[] = {"aws.access.key.id", "aws.secret.access.key",
                                        "aws.session.token"};
    bool has_prefix = starts_with(key, PREFIX);
    struct search *search = ctx;
    const char **fields[] = {&search->access_key_id, &search->secret_access_key,
                             &search->session_token};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (strcmp(has_prefix ? key + strlen(PREFIX) : key, NAMES[i]) == 0) {
            *fields[i] = arena_strdup(&search->arena, value);
        }
    }
    return ERR_NONE;
}

static enum err search_credentials_file(struct search *search)
{
    const char *path = search->config->credentials_file;
    const char *content = NULL;
    search->is_configured = path != NULL;
    RETURN_IF_ERROR(path != NULL ? read_file(search, path, &content) : ERR_NOT_FOUND);
    return properties_read(path, content, strlen(content), on_property, search, search->text);
}

static enum err search_properties(struct search *search)
{
    search->access_key_id = get_option(search, "aws.accessKeyId", "", NULL);
    search->secret_access_key = get_option(search, "aws.secretAccessKey", "", NULL);
    search->session_token = get_option(search, "aws.sessionToken", "", NULL);
    return ERR_NONE;
}

static enum err search_environment(struct search *search)
{
    search->access_key_id = get_option(search, "", "AWS_ACCESS_KEY_ID", NULL);
    search->secret_access_key = get_option(search, "", "AWS_SECRET_ACCESS_KEY", NULL);
    search->session_token = get_option(search, "", "AWS_SESSION_TOKEN", NULL);
    return ERR_NONE;
}

static bool copy_value(char *to, size_t size, const char *value)
{
    value = value != NULL ? value : "";
    return http_text_fits_header(value) && (size_t)snprintf(to, size, "%s", value) < size;
}

/* A credential_process may report local time. The effect of strptime()'s %z varies by system. */
static int64_t parse_utc_offset_s(const char *zone)
{
    if (zone[0] != '+' && zone[0] != '-') {
        return 0;
    }
    char hours[3] = "";
    snprintf(hours, sizeof hours, "%.2s", zone + 1);
    const char *rest = zone + 1 + strlen(hours);
    int64_t minutes = strtol(hours, NULL, 10) * 60 + strtol(rest + (*rest == ':'), NULL, 10) % 60;
    return minutes * (zone[0] == '-' ? -60 : 60);
}

static enum err take_credentials(const struct search *search, struct credentials *out)
{
    struct tm utc = {0};
    const char *zone =
        search->expiration != NULL ? strptime(search->expiration, "%Y-%m-%dT%H:%M:%S", &utc) : "";
    if (!copy_value(out->access_key_id, sizeof out->access_key_id, search->access_key_id) ||
        !copy_value(out->secret_access_key, sizeof out->secret_access_key,
                    search->secret_access_key) ||
        !copy_value(out->session_token, sizeof out->session_token, search->session_token) ||
        out->access_key_id[0] == '\0' || out->secret_access_key[0] == '\0' || zone == NULL) {
        err_set(search->text, "the access key id, the secret, the token or the expiry time is "
                              "missing, too long or malformed");
        return ERR_INVALID;
    }
    int64_t offset_s = parse_utc_offset_s(zone + strspn(zone, ".0123456789 "));
    out->expires_ms = search->expiration != NULL ? (timegm(&utc) - offset_s) * 1000 : INT64_MAX;
    return ERR_NONE;
}

/* Gets the credentials of a role, for a web identity `token`, or for the credentials that have been
 * found if that is NULL. */
static enum err assume_role(struct search *search, struct credentials_role role, const char *token)
{
    struct arena *arena = &search->arena;
    const char *region = role.sts_region != NULL ? role.sts_region
                                                 : get_option(search, "aws.region", "AWS_REGION",
                                                              search->config->region);
    region = str_equal(region, "aws-global") ? "us-east-1" : region;
    const char *proof = token != NULL ? token : role.external_id;
    const char *form = arena_printf(
        arena, "Action=AssumeRole%s&Version=2011-06-15&RoleArn=%s&RoleSessionName=%s",
        token != NULL ? "WithWebIdentity" : "", http_text_encode(role.arn, "", arena),
        http_text_encode(role.session != NULL ? role.session : search->config->program, "", arena));
    if (proof != NULL) {
        form =
            arena_printf(arena, "%s&%s=%s", form, token != NULL ? "WebIdentityToken" : "ExternalId",
                         http_text_encode(proof, "", arena));
    }
    const char *url = endpoint_find_override(ENDPOINT_STS, arena);
    if (url == nullptr) {
        url = arena_printf(
            arena, "%s/",
            endpoint_of_region(ENDPOINT_STS, region, search->config->needs_fips, arena));
    }
    struct signed_request post = {"sts", "POST", "/", "",
                                  .payload_hash = signature_hash(form, strlen(form), arena)};
    if (token == NULL) {
        struct credentials caller;
        RETURN_IF_ERROR(take_credentials(search, &caller));
        const char *host = strstr(url, "//") != NULL ? strstr(url, "//") + 2 : url;
        int size = (int)strcspn(host, "/");
        post.path = host[size] != '\0' ? host + size : "/";
        signature_add_header(&post, "host", arena_printf(arena, "%.*s", size, host), arena);
        signature_sign(&post, &caller, region, search->now_ms, arena);
    }
    struct credentials_request request = {
        .method = "POST",
        .url = url,
        .body = form,
        .headers = post.headers,
        .truststore = get_option(search, "", "AWS_CA_BUNDLE",
                                 get_option(search, "javax.net.ssl.trustStore", "", NULL)),
        .truststore_password = get_option(search, "javax.net.ssl.trustStorePassword", "", NULL),
        .timeout_ms = STS_TIMEOUT_MS};
    int status = 0;
    LOCAL_BYTES(body);
    enum err e = search->config->send(search->config->ctx, &request, &status, &body, search->text);
    struct xml_document xml = xml_parse(body.data, body.size, arena);
    /* STS reports these two temporary failures with status 400. */
    const char *code = xml_find(&xml, "Code");
    search->is_temporary =
        http_failure_is_temporary_error(e) || http_failure_is_temporary_status(status) ||
        str_equal(code, "Throttling") || str_equal(code, "IDPCommunicationError");
    if (e == ERR_NONE && status != 200) {
        e = ERR_FAIL(
            search->text, ERR_ACCESS, "STS responded with HTTP %d %.40s; %s", status, code,
            search->is_temporary
                ? "if this persists, check the health of STS"
                : arena_printf(arena, "check the role %.100s and its trust policy", role.arn));
    }
    search->access_key_id = xml_find(&xml, "AccessKeyId");
    search->secret_access_key = xml_find(&xml, "SecretAccessKey");
    search->session_token = xml_find(&xml, "SessionToken");
    search->expiration = xml_find(&xml, "Expiration");
    return e;
}

/* Without `arn` or `token_path`, the source is not configured. `session` may be NULL. */
static enum err use_web_identity(struct search *search, const char *arn, const char *session,
                                 const char *token_path)
{
    const char *token = NULL;
    search->is_configured = arn != NULL && token_path != NULL;
    if (!search->is_configured || read_file(search, token_path, &token) != ERR_NONE) {
        return ERR_NOT_FOUND;
    }
    return assume_role(search, (struct credentials_role){.arn = arn, .session = session}, token);
}

static enum err search_web_identity(struct search *search)
{
    return use_web_identity(
        search, get_option(search, "aws.roleArn", "AWS_ROLE_ARN", NULL),
        get_option(search, "aws.roleSessionName", "AWS_ROLE_SESSION_NAME", NULL),
        get_option(search, "aws.webIdentityTokenFile", "AWS_WEB_IDENTITY_TOKEN_FILE", NULL));
}

/* A service without User= has no HOME. The SDK then uses the JVM's user.home. */
static const char *find_home(struct search *search)
{
    const char *home = get_option(search, "", "HOME", get_option(search, "user.home", "", NULL));
    struct passwd entry;
    struct passwd *found = NULL;
    char strings[4096];
    if (home == NULL && getpwuid_r(getuid(), &entry, strings, sizeof strings, &found) == 0 &&
        found != NULL) {
        home = arena_strdup(&search->arena, entry.pw_dir);
    }
    return home != NULL ? home : "";
}

/* A missing file is empty. So is one in a home directory that a service may not read. */
static enum err read_profile_file(struct search *search, const char *path, const char **out)
{
    bool is_in_home = starts_with(path, "~/");
    const char *home = is_in_home ? find_home(search) : "";
    enum err e =
        read_file(search, arena_printf(&search->arena, "%s%s", home, path + is_in_home), out);
    return e == ERR_NOT_FOUND || (is_in_home && e != ERR_INVALID) ? ERR_NONE : e;
}

static enum err read_profiles(struct search *search)
{
    const char *credentials = get_option(search, "aws.sharedCredentialsFile",
                                         "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials");
    const char *config = get_option(search, "aws.configFile", "AWS_CONFIG_FILE", "~/.aws/config");
    search->profile = get_option(search, "aws.profile", "AWS_PROFILE", "default");
    enum err e = read_profile_file(search, credentials, &search->files.credentials);
    if (e == ERR_NONE) {
        e = read_profile_file(search, config, &search->files.config);
    }
    search->is_configured = e != ERR_NONE;
    return e;
}

static const char *get_entry(struct search *search, const char *key)
{
    return profile_get(&search->files, search->profile, key, &search->arena);
}

static enum err search_container(struct search *search);
static enum err search_instance(struct search *search);

/* Reads search->profile, which is the source_profile of `depth` others. */
static enum err use_profile(struct search *search, int depth)
{
    static const char *const UNSUPPORTED[] = {"sso_session", "sso_start_url", "login_session",
                                              "credential_process"};
    struct credentials_role role = {get_entry(search, "role_arn"),
                                    get_entry(search, "role_session_name"),
                                    get_entry(search, "external_id"), NULL};
    const char *source = get_entry(search, "source_profile");
    const char *command = get_entry(search, "credential_process");
    enum err e = use_web_identity(search, role.arn, role.session,
                                  get_entry(search, "web_identity_token_file"));
    if (search->is_configured) {
        return e;
    }
    search->is_configured = true;
    const char *base = get_entry(search, "credential_source");
    if ((source != NULL || base != NULL) && role.arn != NULL) {
        err_set(search->text, base != NULL
                                  ? "the profile has a credential_source, which is not available"
                                  : "the chain of source_profile entries is circular or too long");
        search->profile = source;
        e = str_equal(base, "Environment")                ? search_environment(search)
            : str_equal(base, "EcsContainer")             ? search_container(search)
            : str_equal(base, "Ec2InstanceMetadata")      ? search_instance(search)
            : base == NULL && depth < SOURCE_PROFILES_MAX ? use_profile(search, depth + 1)
                                                          : ERR_INVALID;
        search->is_configured = true;
        RETURN_IF_ERROR(e);
        return assume_role(search, role, NULL);
    }
    if (command != NULL && search->config->run != NULL) {
        struct bytes output = {0};
        e = search->config->run(search->config->ctx, command, &output, search->text);
        read_json(search, take_text(search, &output), "SessionToken");
        return e;
    }
    for (size_t i = 0; i < sizeof UNSUPPORTED / sizeof UNSUPPORTED[0]; i++) {
        if (get_entry(search, UNSUPPORTED[i]) != NULL) {
            return ERR_FAIL(search->text, ERR_UNSUPPORTED,
                            "profile %.60s uses %s, which is not supported; give it keys, or %s",
                            search->profile, UNSUPPORTED[i],
                            search->config->run != NULL ? "use `aws configure export-credentials`"
                                                        : "role_arn with web_identity_token_file");
        }
    }
    search->access_key_id = get_entry(search, "aws_access_key_id");
    search->secret_access_key = get_entry(search, "aws_secret_access_key");
    search->session_token = get_entry(search, "aws_session_token");
    /* A misspelled name must not select the host's role. A profile may also set only a region. */
    search->is_configured = search->config->requires_named_profile &&
                            !str_equal(search->profile, "default") &&
                            get_entry(search, "region") == NULL;
    err_set(search->text, "profile %.60s has no credentials", search->profile);
    return search->access_key_id != NULL ? ERR_NONE : ERR_NOT_FOUND;
}

static enum err search_profile(struct search *search)
{
    RETURN_IF_ERROR(read_profiles(search));
    search->profile = search->config->profile != NULL ? search->config->profile : search->profile;
    return use_profile(search, 0);
}

void credentials_find_region(const struct credentials_config *config, char *out, size_t size)
{
    struct search search = {.config = config};
    const char *region = read_profiles(&search) == ERR_NONE ? get_entry(&search, "region") : NULL;
    copy_value(out, size, get_option(&search, "aws.region", "AWS_REGION", region));
    arena_free(&search.arena);
}

/* Returns a setting of the environment, or else of the profile, as a boolean. */
static bool is_enabled(struct search *search, const char *variable, const char *key)
{
    const char *value = get_option(search, "", variable, get_entry(search, key));
    return value != NULL && strcasecmp(value, "true") == 0;
}

static enum err check_s3_endpoint(struct search *search)
{
    if (endpoint_find_override(ENDPOINT_S3, &search->arena) != NULL) {
        return ERR_NONE;
    }
    if ((get_entry(search, "endpoint_url") != NULL ||
         profile_has_service(&search->files, search->profile, "s3", &search->arena)) &&
        !is_enabled(search, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS",
                    "ignore_configured_endpoint_urls")) {
        return ERR_FAIL(search->text, ERR_INVALID,
                        "AWS profile %.60s has an endpoint for S3, but the records would go to "
                        "Amazon: set rsm.config.storage.s3.endpoint.url, or else "
                        "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true",
                        search->profile);
    }
    if (get_option(search, "aws.useFipsEndpoint", "AWS_USE_FIPS_ENDPOINT", NULL) == NULL &&
        is_enabled(search, "", "use_fips_endpoint")) {
        return ERR_FAIL(search->text, ERR_INVALID,
                        "AWS profile %.60s has use_fips_endpoint, which would have no effect: set "
                        "the variable AWS_USE_FIPS_ENDPOINT to true, or to false",
                        search->profile);
    }
    return ERR_NONE;
}

/* The search for credentials reports a profile that cannot be read. */
enum err credentials_check_s3_endpoint(const struct credentials_config *config,
                                       struct err_text *text)
{
    struct search search = {.config = config, .text = text};
    enum err e = read_profiles(&search) == ERR_NONE ? check_s3_endpoint(&search) : ERR_NONE;
    arena_free(&search.arena);
    return e;
}

/* Amazon ECS task roles and EKS Pod Identity. */
static enum err search_container(struct search *search)
{
    const char *path = get_option(search, "aws.containerCredentialsPath",
                                  "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL);
    const char *base = get_option(search, "aws.containerServiceEndpoint",
                                  "AWS_CONTAINER_SERVICE_ENDPOINT", "http://169.254.170.2");
    const char *url = path != NULL ? arena_printf(&search->arena, "%s%s", base, path)
                                   : get_option(search, "aws.containerCredentialsFullUri",
                                                "AWS_CONTAINER_CREDENTIALS_FULL_URI", NULL);
    const char *token = get_option(search, "aws.containerAuthorizationToken",
                                   "AWS_CONTAINER_AUTHORIZATION_TOKEN", NULL);
    const char *token_path = get_option(search, "aws.containerAuthorizationTokenFile",
                                        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL);
    search->is_configured = url != NULL;
    if (url == NULL) {
        return ERR_NOT_FOUND;
    }
    enum err e =
        token == NULL && token_path != NULL ? read_file(search, token_path, &token) : ERR_NONE;
    const char *header =
        token != NULL ? arena_printf(&search->arena, "Authorization: %s", token) : NULL;
    RETURN_IF_ERROR(e);
    return download_json(search, url, header);
}

static const char *get_instance_option(struct search *search, const char *property,
                                       const char *variable, const char *key,
                                       const char *default_value)
{
    const char *value = get_entry(search, key);
    return get_option(search, property, variable, value != NULL ? value : default_value);
}

/* The instance metadata service of Amazon EC2. */
static enum err search_instance(struct search *search)
{
    struct arena *arena = &search->arena;
    if (strcasecmp(get_option(search, "aws.disableEc2Metadata", "AWS_EC2_METADATA_DISABLED", ""),
                   "true") == 0) {
        return ERR_FAIL(search->text, ERR_NOT_FOUND, "AWS_EC2_METADATA_DISABLED is true");
    }
    if (read_profiles(search) != ERR_NONE) {
        return ERR_ACCESS;
    }
    const char *mode = get_instance_option(search, "aws.ec2MetadataServiceEndpointMode",
                                           "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE",
                                           "ec2_metadata_service_endpoint_mode", "");
    const char *base = get_instance_option(
        search, "aws.ec2MetadataServiceEndpoint", "AWS_EC2_METADATA_SERVICE_ENDPOINT",
        "ec2_metadata_service_endpoint",
        strcasecmp(mode, "IPv6") == 0 ? "http://[fd00:ec2::254]" : "http://169.254.169.254");
    const char *needs_token =
        get_instance_option(search, "aws.disableEc2MetadataV1", "AWS_EC2_METADATA_V1_DISABLED",
                            "ec2_metadata_v1_disabled", "");
    base = arena_printf(arena, "%s%slatest", base, base[strlen(base) - 1] == '/' ? "" : "/");
    const char *token = NULL;
    enum err e = ask_local_service(search, "PUT", arena_printf(arena, "%s/api/token", base),
                                   "X-aws-ec2-metadata-token-ttl-seconds: 60", &token);
    const char *header =
        e == ERR_NONE ? arena_printf(arena, "X-aws-ec2-metadata-token: %s", token) : NULL;
    const char *roles_url = arena_printf(arena, "%s/meta-data/iam/security-credentials/", base);
    const char *role = NULL;
    /* With a hop limit of 1, no token reaches a container. Version 1 of the service needs none. */
    if (e == ERR_NONE || (e != ERR_BUSY && strcasecmp(needs_token, "true") != 0)) {
        e = ask_local_service(search, "GET", roles_url, header, &role);
    }
    search->is_configured = e == ERR_NONE || e == ERR_BUSY; /* A busy service exists. */
    RETURN_IF_ERROR(e);
    role = http_text_encode(role, "+=,@", arena);
    return download_json(search, arena_printf(arena, "%s%s", roles_url, role), header);
}

static const struct source {
    enum aws_credential_source kind;
    const char *origin; /* NULL stands for credentials_config.key_origin. */
    enum err (*search)(struct search *search);
} SOURCES[] = {
    {AWS_CREDENTIALS_ANY, NULL, search_settings},
    {AWS_CREDENTIALS_ANY, "rsm.config.storage.aws.credentials.file", search_credentials_file},
    {AWS_CREDENTIALS_ANY, "the -Daws.* options in KAFKA_OPTS", search_properties},
    {AWS_CREDENTIALS_ENVIRONMENT, "the AWS_* environment variables", search_environment},
    {AWS_CREDENTIALS_WEB_IDENTITY, "the web identity token", search_web_identity},
    {AWS_CREDENTIALS_PROFILE, "the AWS profile file", search_profile},
    {AWS_CREDENTIALS_CONTAINER, "the container's credential service", search_container},
    {AWS_CREDENTIALS_INSTANCE, "the instance metadata", search_instance},
};

/* The order is that of the AWS SDK for Java: -Daws.* in KAFKA_OPTS, the AWS_* variables, a web
 * identity token, the profile, and the container's or instance's role. Unlike the SDK, the search
 * stops at a source that is configured but fails. */
static enum err fetch_credentials(const void *ctx, int64_t now_ms, struct credentials *out,
                                  struct err_text *text)
{
    const struct credentials_config *config = ctx;
    struct err_text profile_problem = {""};
    FOR_EACH(source, SOURCES, ARRAY_LENGTH(SOURCES)) {
        bool is_required = config->source != AWS_CREDENTIALS_ANY;
        if (is_required && source->kind != config->source) {
            continue;
        }
        err_set(text, "that source is not configured");
        struct search search = {.config = config, .now_ms = now_ms, .text = text};
        enum err e = source->search(&search);
        search.is_configured |= search.access_key_id != NULL;
        bool assumes_role = e == ERR_NONE && search.is_configured && config->role.arn != NULL;
        e = assumes_role ? assume_role(&search, config->role, NULL) : e;
        if (e == ERR_NONE) {
            e = search.is_configured ? take_credentials(&search, out) : ERR_NOT_FOUND;
        }
        arena_free(&search.arena);
        out->origin = assumes_role             ? "STS"
                      : source->origin != NULL ? source->origin
                                               : config->key_origin;
        if (e == ERR_NONE || e == ERR_CANCELLED) {
            return e;
        }
        if (search.is_configured || is_required) {
            err_wrap(text, "cannot get credentials from %s", out->origin);
            return search.is_temporary ? ERR_BUSY : ERR_ACCESS;
        }
        profile_problem = source->kind == AWS_CREDENTIALS_PROFILE ? *text : profile_problem;
    }
    err_wrap(text,
             "no credentials were found; set %s, or give this host an IAM role; "
             "AWS %s, and the last source was the instance metadata",
             config->key_settings, profile_problem.text);
    return ERR_ACCESS;
}

/* The lock is not held during a fetch, so that other jobs go on with the current credentials. */
enum err credentials_get_from(struct credentials_cache *cache, credentials_fetch_fn *fetch,
                              const void *ctx, int64_t now_ms, struct credentials *out,
                              struct err_text *text)
{
    pthread_mutex_lock(&cache->lock);
    *out = cache->current;
    bool is_valid = now_ms < out->expires_ms;
    bool is_due = !is_valid || now_ms >= cache->renew_ms || now_ms < cache->fetched_ms;
    if (is_due) {
        cache->fetched_ms = now_ms;
        cache->renew_ms = now_ms + RENEW_RETRY_MS;
    }
    pthread_mutex_unlock(&cache->lock);
    if (!is_due) {
        return ERR_NONE;
    }
    struct credentials fetched = {0};
    enum err e = fetch(ctx, now_ms, &fetched, text);
    if (e != ERR_NONE) {
        return is_valid ? ERR_NONE : e;
    }
    pthread_mutex_lock(&cache->lock);
    *out = cache->current = fetched;
    cache->renew_ms = fetched.expires_ms == INT64_MAX
                          ? now_ms + RENEW_INTERVAL_MS
                          : MAX(fetched.expires_ms - RENEW_MARGIN_MS, now_ms + RENEW_RETRY_MS);
    pthread_mutex_unlock(&cache->lock);
    return ERR_NONE;
}

enum err credentials_get(struct credentials_cache *cache, const struct credentials_config *config,
                         int64_t now_ms, struct credentials *out, struct err_text *text)
{
    return credentials_get_from(cache, fetch_credentials, config, now_ms, out, text);
}

void credentials_note_rejection(struct credentials_cache *cache)
{
    pthread_mutex_lock(&cache->lock);
    cache->renew_ms = cache->fetched_ms + RENEW_AFTER_REJECTION_MS;
    pthread_mutex_unlock(&cache->lock);
}
