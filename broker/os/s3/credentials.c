#include "broker/os/s3/credentials.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "broker/env/http.h"
#include "broker/os/s3/signature.h"
#include "broker/os/s3/xml.h"
#include "common/base/ini.h"
#include "common/base/properties.h"

enum {
    DOCUMENT_MAX_BYTES = 1 << 20,
    LOCAL_TIMEOUT_MS = 2000,
    STS_TIMEOUT_MS = 20000,
    RENEW_INTERVAL_MS = 60000,
    RENEW_MARGIN_MS = 5 * 60000,
    RENEW_RETRY_MS = 10000,
    RENEW_AFTER_REJECTION_MS = 1000
};

/* One attempt to fetch credentials. A source sets `is_configured` once it knows that it is the one
 * to use; its error is otherwise only a reason to try the next source. */
struct search {
    const struct s3_config *config;
    const struct object_call *call;
    struct arena arena;
    struct err_text *text;
    bool is_configured;
    const char *profile;
    /* The values that the source found. Each may be NULL. */
    const char *access_key_id;
    const char *secret_access_key;
    const char *session_token;
    const char *expiration;
};

const char *credentials_amazon_domain(const char *region)
{
    return strncmp(region, "cn-", 3) == 0 ? "amazonaws.com.cn" : "amazonaws.com";
}

static const char *get_variable(const char *name, const char *default_value)
{
    const char *value = getenv(name);
    return value != NULL && value[0] != '\0' ? value : default_value;
}

/* Anything else could add a header to a request. */
static bool is_header_value(const char *text)
{
    while (*text >= ' ' && *text <= '~') {
        text++;
    }
    return *text == '\0';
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
    enum err e =
        env_fs_read_file(search->call->fs, path, DOCUMENT_MAX_BYTES, &content, search->text);
    *out = take_text(search, &content);
    return e;
}

/* Asks a service on this host or its link. `header` may be NULL. */
static enum err ask_local_service(struct search *search, const char *method, const char *url,
                                  const char *header, const char **out)
{
    struct http_request request = {
        .method = method,
        .url = url,
        .headers = (const char *[]){header, NULL},
        .bypasses_proxy = true,
        .max_response_bytes = DOCUMENT_MAX_BYTES,
        .timeout_ms = LOCAL_TIMEOUT_MS,
        .cancelled = {&search->call->store->cancelled, search->call->cancelled}};
    struct bytes content = {0};
    enum err e = ERR_INVALID;
    if (header == NULL || is_header_value(header)) {
        e = http_download(search->call->fs, &request, &content, search->text);
    } else {
        err_set(search->text, "the service's token contains a control character");
    }
    *out = take_text(search, &content);
    return e;
}

static const char *copy_member(struct search *search, const json_t *object, const char *name)
{
    const char *value = json_string_value(json_object_get(object, name));
    return value != NULL ? arena_strdup(&search->arena, value) : NULL;
}

static enum err download_json(struct search *search, const char *url, const char *header)
{
    const char *document = NULL;
    enum err e = ask_local_service(search, "GET", url, header, &document);
    json_t *object = e == ERR_NONE ? json_loads(document, 0, NULL) : NULL;
    search->access_key_id = copy_member(search, object, "AccessKeyId");
    search->secret_access_key = copy_member(search, object, "SecretAccessKey");
    search->session_token = copy_member(search, object, "Token");
    search->expiration = copy_member(search, object, "Expiration");
    json_decref(object);
    return e;
}

static enum err search_settings(struct search *search)
{
    search->access_key_id = search->config->access_key_id;
    search->secret_access_key = search->config->secret_access_key;
    search->session_token = search->config->session_token;
    search->is_configured = search->access_key_id != NULL;
    return ERR_NONE;
}

/* `names` are those of the access key id, the secret and the token. */
static void store_entry(struct search *search, const char *const *names, const char *key,
                        const char *value)
{
    const char **fields[] = {&search->access_key_id, &search->secret_access_key,
                             &search->session_token};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        if (strcmp(key, names[i]) == 0) {
            *fields[i] = arena_strdup(&search->arena, value);
        }
    }
}

static enum err on_property(void *ctx, int line, const char *key, const char *value,
                            struct err_text *text)
{
    (void)line;
    (void)text;
    static const char PREFIX[] = "rsm.config.storage.";
    static const char *const NAMES[] = {"aws.access.key.id", "aws.secret.access.key",
                                        "aws.session.token"};
    bool has_prefix = strncmp(key, PREFIX, strlen(PREFIX)) == 0;
    store_entry(ctx, NAMES, has_prefix ? key + strlen(PREFIX) : key, value);
    return ERR_NONE;
}

static enum err search_credentials_file(struct search *search)
{
    const char *path = search->config->credentials_file;
    const char *content = NULL;
    search->is_configured = path != NULL;
    enum err e = path != NULL ? read_file(search, path, &content) : ERR_NOT_FOUND;
    return e != ERR_NONE
               ? e
               : properties_read(path, content, strlen(content), on_property, search, search->text);
}

static enum err search_environment(struct search *search)
{
    search->access_key_id = get_variable("AWS_ACCESS_KEY_ID", NULL);
    search->secret_access_key = get_variable("AWS_SECRET_ACCESS_KEY", NULL);
    search->session_token = get_variable("AWS_SESSION_TOKEN", NULL);
    search->is_configured = search->access_key_id != NULL;
    return ERR_NONE;
}

static enum err assume_role(struct search *search, const char *role, const char *token)
{
    struct arena *arena = &search->arena;
    const char *region = search->config->region;
    const char *form = arena_printf(
        arena,
        "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=%s&RoleSessionName=%s&"
        "WebIdentityToken=%s",
        signature_encode(role, "", arena),
        signature_encode(get_variable("AWS_ROLE_SESSION_NAME", "barnabasd"), "", arena),
        signature_encode(token, "", arena));
    const char *amazon_url =
        arena_printf(arena, "https://sts.%s.%s/", region, credentials_amazon_domain(region));
    struct http_request request = {
        .method = "POST",
        .url = get_variable("AWS_ENDPOINT_URL_STS", amazon_url),
        .body = form,
        .body_size = strlen(form),
        .tls.truststore.path = get_variable("AWS_CA_BUNDLE", NULL),
        .max_response_bytes = DOCUMENT_MAX_BYTES,
        .timeout_ms = STS_TIMEOUT_MS,
        .cancelled = {&search->call->store->cancelled, search->call->cancelled}};
    struct http_response response;
    struct bytes body = {0};
    enum err e = http_send(search->call->fs, &request, &response, &body, search->text);
    struct xml_document xml = xml_parse(body.data, body.size, arena);
    bytes_free(&body);
    if (e == ERR_NONE && response.status != 200) {
        xml = xml_parse(response.error_body, strlen(response.error_body), arena);
        err_set(search->text,
                "STS responded with HTTP %d %.40s; check AWS_ROLE_ARN and the role's trust policy",
                response.status, xml_find(&xml, "Code"));
        e = ERR_ACCESS;
    }
    search->access_key_id = xml_find(&xml, "AccessKeyId");
    search->secret_access_key = xml_find(&xml, "SecretAccessKey");
    search->session_token = xml_find(&xml, "SessionToken");
    search->expiration = xml_find(&xml, "Expiration");
    return e;
}

static enum err search_web_identity(struct search *search)
{
    const char *path = get_variable("AWS_WEB_IDENTITY_TOKEN_FILE", NULL);
    const char *token = NULL;
    search->is_configured = path != NULL;
    enum err e = path != NULL ? read_file(search, path, &token) : ERR_NOT_FOUND;
    return e != ERR_NONE ? e : assume_role(search, get_variable("AWS_ROLE_ARN", ""), token);
}

static enum err on_profile_entry(void *ctx, const struct ini_entry *entry, struct err_text *text)
{
    (void)text;
    static const char *const NAMES[] = {"aws_access_key_id", "aws_secret_access_key",
                                        "aws_session_token"};
    struct search *search = ctx;
    if (strcmp(entry->section, search->profile) == 0) {
        search->is_configured = true;
        store_entry(search, NAMES, entry->key, entry->value);
    }
    return ERR_NONE;
}

/* The entries of other programs may have indented lines. */
static bool may_continue(void *ctx, const char *key)
{
    (void)ctx;
    return strncmp(key, "aws_", 4) != 0;
}

static enum err search_profile(struct search *search)
{
    const char *home_path =
        arena_printf(&search->arena, "%s/.aws/credentials", get_variable("HOME", ""));
    const char *path = get_variable("AWS_SHARED_CREDENTIALS_FILE", home_path);
    const char *content = NULL;
    search->profile = get_variable("AWS_PROFILE", "default");
    search->is_configured = path != home_path || get_variable("AWS_PROFILE", NULL) != NULL;
    enum err e = read_file(search, path, &content);
    if (e == ERR_NONE) {
        struct ini_visitor visitor = {
            .is_list = may_continue, .entry = on_profile_entry, .ctx = search};
        e = ini_read(path, content, strlen(content), &visitor, search->text);
        search->is_configured |= e != ERR_NONE;
    }
    if (e == ERR_NONE && search->access_key_id == NULL) {
        err_set(search->text, "profile %s in %s has no aws_access_key_id", search->profile, path);
        e = ERR_NOT_FOUND;
    }
    return e;
}

/* Amazon ECS task roles and EKS Pod Identity. */
static enum err search_container(struct search *search)
{
    const char *path = get_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", NULL);
    const char *url = path != NULL ? arena_printf(&search->arena, "http://169.254.170.2%s", path)
                                   : get_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI", NULL);
    const char *token = get_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN", NULL);
    const char *token_path = get_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", NULL);
    search->is_configured = url != NULL;
    if (url == NULL) {
        return ERR_NOT_FOUND;
    }
    enum err e = token_path != NULL ? read_file(search, token_path, &token) : ERR_NONE;
    const char *header =
        token != NULL ? arena_printf(&search->arena, "Authorization: %s", token) : NULL;
    return e != ERR_NONE ? e : download_json(search, url, header);
}

/* Version 2 of the instance metadata service of Amazon EC2. */
static enum err search_instance(struct search *search)
{
    struct arena *arena = &search->arena;
    if (strcasecmp(get_variable("AWS_EC2_METADATA_DISABLED", ""), "true") == 0) {
        err_set(search->text, "AWS_EC2_METADATA_DISABLED is true");
        return ERR_NOT_FOUND;
    }
    const char *base = get_variable("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://169.254.169.254");
    base = arena_printf(arena, "%s%slatest", base, base[strlen(base) - 1] == '/' ? "" : "/");
    const char *token = NULL;
    enum err e = ask_local_service(search, "PUT", arena_printf(arena, "%s/api/token", base),
                                   "X-aws-ec2-metadata-token-ttl-seconds: 60", &token);
    const char *header = arena_printf(arena, "X-aws-ec2-metadata-token: %s", token);
    const char *roles_url = arena_printf(arena, "%s/meta-data/iam/security-credentials/", base);
    const char *role = NULL;
    if (e == ERR_NONE) {
        e = ask_local_service(search, "GET", roles_url, header, &role);
    }
    search->is_configured = e == ERR_NONE;
    if (e != ERR_NONE) {
        return e;
    }
    role = signature_encode(role, "+=,@", arena);
    return download_json(search, arena_printf(arena, "%s%s", roles_url, role), header);
}

static const struct source {
    enum s3_credential_source kind;
    const char *origin;
    enum err (*search)(struct search *search);
} SOURCES[] = {
    {S3_CREDENTIALS_ANY, "rsm.config.storage.aws.*", search_settings},
    {S3_CREDENTIALS_ANY, "rsm.config.storage.aws.credentials.file", search_credentials_file},
    {S3_CREDENTIALS_ENVIRONMENT, "the AWS_* environment variables", search_environment},
    {S3_CREDENTIALS_WEB_IDENTITY, "the web identity token", search_web_identity},
    {S3_CREDENTIALS_PROFILE, "the AWS profile file", search_profile},
    {S3_CREDENTIALS_CONTAINER, "the container's credential service", search_container},
    {S3_CREDENTIALS_INSTANCE, "the instance metadata", search_instance},
};

static bool copy_value(char *to, size_t size, const char *value)
{
    value = value != NULL ? value : "";
    return is_header_value(value) && (size_t)snprintf(to, size, "%s", value) < size;
}

static enum err take_credentials(const struct search *search, struct credentials *out)
{
    struct tm utc = {0};
    if (!copy_value(out->access_key_id, sizeof out->access_key_id, search->access_key_id) ||
        !copy_value(out->secret_access_key, sizeof out->secret_access_key,
                    search->secret_access_key) ||
        !copy_value(out->session_token, sizeof out->session_token, search->session_token) ||
        out->access_key_id[0] == '\0' || out->secret_access_key[0] == '\0' ||
        (search->expiration != NULL &&
         strptime(search->expiration, "%Y-%m-%dT%H:%M:%S", &utc) == NULL)) {
        err_set(search->text, "the access key id, the secret, the token or the expiry time is "
                              "missing, too long or malformed");
        return ERR_INVALID;
    }
    out->expires_ms = search->expiration != NULL ? (int64_t)timegm(&utc) * 1000 : INT64_MAX;
    return ERR_NONE;
}

static enum err fetch_credentials(const struct s3_config *config, const struct object_call *call,
                                  struct credentials *out, struct err_text *text)
{
    for (size_t i = 0; i < sizeof SOURCES / sizeof SOURCES[0]; i++) {
        const struct source *source = &SOURCES[i];
        bool is_required = config->credential_source != S3_CREDENTIALS_ANY;
        if (is_required && source->kind != config->credential_source) {
            continue;
        }
        err_set(text, "that source is not configured");
        struct search search = {.config = config, .call = call, .text = text};
        enum err e = source->search(&search);
        if (e == ERR_NONE) {
            e = search.is_configured ? take_credentials(&search, out) : ERR_NOT_FOUND;
        }
        arena_free(&search.arena);
        out->origin = source->origin;
        if (e == ERR_NONE || e == ERR_CANCELLED) {
            return e;
        }
        if (search.is_configured || is_required) {
            err_wrap(text, "cannot get credentials from %s", source->origin);
            return ERR_ACCESS;
        }
    }
    err_wrap(text, "no credentials were found; set rsm.config.storage.aws.access.key.id and "
                   "rsm.config.storage.aws.secret.access.key, or give this host an IAM role; the "
                   "last source was the instance metadata");
    return ERR_ACCESS;
}

static int64_t choose_renewal_ms(const struct credentials *credentials, int64_t now_ms)
{
    if (credentials->expires_ms == INT64_MAX) {
        return now_ms + RENEW_INTERVAL_MS;
    }
    int64_t renew_ms = credentials->expires_ms - RENEW_MARGIN_MS;
    return renew_ms > now_ms + RENEW_RETRY_MS ? renew_ms : now_ms + RENEW_RETRY_MS;
}

/* The lock is not held during a fetch, so that other jobs go on with the current credentials. */
enum err credentials_get(struct credentials_cache *cache, const struct s3_config *config,
                         const struct object_call *call, struct credentials *out,
                         struct err_text *text)
{
    int64_t now_ms = call->fs->ops->http->wall_ms(call->fs);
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
    enum err e = fetch_credentials(config, call, &fetched, text);
    if (e != ERR_NONE) {
        return is_valid ? ERR_NONE : e;
    }
    pthread_mutex_lock(&cache->lock);
    *out = cache->current = fetched;
    cache->renew_ms = choose_renewal_ms(&fetched, now_ms);
    pthread_mutex_unlock(&cache->lock);
    return ERR_NONE;
}

void credentials_note_rejection(struct credentials_cache *cache)
{
    pthread_mutex_lock(&cache->lock);
    cache->renew_ms = cache->fetched_ms + RENEW_AFTER_REJECTION_MS;
    pthread_mutex_unlock(&cache->lock);
}
