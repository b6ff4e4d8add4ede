#include "broker/os/s3/request.h"

#include <openssl/evp.h>
#include <time.h>

#include "common/aws/signature.h"

#define SETTING "rsm.config.storage.s3."

enum {
    ATTEMPTS_MAX = 4,
    FIRST_BACKOFF_MS = 50,   /* Each later one is four times as long. */
    RETRY_WINDOW_MS = 45000, /* No attempt starts later, unless the settings give a limit. */
    DOCUMENT_MAX_BYTES = 2 << 20,
    CLOCK_TOLERANCE_MS = 240000
};

/* A request and the state of its attempts. */
struct exchange {
    const struct object_call *call;
    struct s3_store *store;
    const struct s3_request *request;
    struct s3_response *response;
    struct arena *arena;
    struct credentials credentials;
    char content_md5[32];
    int64_t clock_offset_ms; /* With which the attempt was signed. */
    bool may_retry;
};

enum remedy {
    REMEDY_WAIT,
    REMEDY_OBJECT,
    REMEDY_KEY,
    REMEDY_UPLOAD,
    REMEDY_BUCKET,
    REMEDY_REGION,
    REMEDY_CLOCK,
    REMEDY_CREDENTIALS,
    REMEDY_PERMISSION,
    REMEDY_ARCHIVE,
    REMEDY_NETWORK,
    REMEDY_SPACE,
    REMEDY_ENDPOINT,
    REMEDY_OPTIONS
};

static const char *const REMEDIES[] = {
    [REMEDY_WAIT] = "if this persists, check the health and the load of the store",
    [REMEDY_OBJECT] = "check rsm.config.key.prefix, and that no lifecycle rule deletes objects",
    [REMEDY_KEY] = "the store does not accept the key; check rsm.config.key.prefix",
    [REMEDY_UPLOAD] = "the upload was aborted, probably by a new leader of the partition",
    [REMEDY_BUCKET] = "create the bucket, or correct " SETTING "bucket.name",
    [REMEDY_REGION] = "correct " SETTING "region",
    [REMEDY_CLOCK] = "synchronize the clocks of this host and the store",
    [REMEDY_CREDENTIALS] = "correct the access key id and the secret, which come from ",
    [REMEDY_PERMISSION] = "check the credentials from ",
    [REMEDY_ARCHIVE] = "restore the object, and keep lifecycle rules from archiving objects",
    [REMEDY_NETWORK] = "the data was damaged on its way; check the network and any proxy",
    [REMEDY_SPACE] = "enlarge the store or its quota, or lower the retention of tiered topics",
    [REMEDY_ENDPOINT] = "check " SETTING "endpoint.url, region and path.style.access.enabled",
    [REMEDY_OPTIONS] = "check the endpoint, " SETTING "server.side.encryption.* and storage.class",
};

/* The first row that matches applies. A NULL code and a status of 0 match any response. */
static const struct failure {
    const char *code;
    int status;
    enum err error;
    bool is_temporary;
    enum remedy remedy;
} FAILURES[] = {
    {"NoSuchKey", 0, ERR_NOT_FOUND, false, REMEDY_OBJECT},
    {"XMinioInvalidObjectName", 0, ERR_TOO_LARGE, false, REMEDY_KEY},
    {"KeyTooLongError", 0, ERR_TOO_LARGE, false, REMEDY_KEY},
    {"NoSuchUpload", 0, ERR_IO, false, REMEDY_UPLOAD},
    {"NoSuchBucket", 0, ERR_INVALID, false, REMEDY_BUCKET},
    {"InvalidBucketName", 0, ERR_INVALID, false, REMEDY_BUCKET},
    {"AuthorizationHeaderMalformed", 0, ERR_INVALID, false, REMEDY_REGION},
    {"PermanentRedirect", 0, ERR_INVALID, false, REMEDY_REGION},
    {"RequestTimeTooSkewed", 0, ERR_ACCESS, false, REMEDY_CLOCK},
    {"InvalidAccessKeyId", 0, ERR_ACCESS, false, REMEDY_CREDENTIALS},
    {"SignatureDoesNotMatch", 0, ERR_ACCESS, false, REMEDY_CREDENTIALS},
    {"InvalidToken", 0, ERR_ACCESS, false, REMEDY_CREDENTIALS},
    {"ExpiredToken", 0, ERR_ACCESS, true, REMEDY_CREDENTIALS},
    {"InvalidObjectState", 0, ERR_IO, false, REMEDY_ARCHIVE},
    {"BadDigest", 0, ERR_CORRUPT, true, REMEDY_NETWORK},
    {"InvalidDigest", 0, ERR_CORRUPT, true, REMEDY_NETWORK},
    {"RequestTimeout", 0, ERR_TIMEOUT, true, REMEDY_WAIT},
    {"IncompleteBody", 0, ERR_IO, true, REMEDY_NETWORK},
    {"OperationAborted", 0, ERR_BUSY, true, REMEDY_WAIT},
    {"QuotaExceeded", 0, ERR_NO_SPACE, false, REMEDY_SPACE},
    {"XMinioAdminBucketQuotaExceeded", 0, ERR_NO_SPACE, false, REMEDY_SPACE},
    {NULL, 401, ERR_ACCESS, false, REMEDY_CREDENTIALS},
    {NULL, 403, ERR_ACCESS, false, REMEDY_PERMISSION},
    {NULL, 408, ERR_TIMEOUT, true, REMEDY_WAIT},
    {NULL, 429, ERR_BUSY, true, REMEDY_WAIT},
    {NULL, 501, ERR_INVALID, false, REMEDY_OPTIONS},
    {NULL, 503, ERR_BUSY, true, REMEDY_WAIT},
    {NULL, 507, ERR_NO_SPACE, false, REMEDY_SPACE},
};

static struct failure classify_failure(const struct exchange *x)
{
    int status = x->response->http.status;
    const char *code = x->response->code;
    for (size_t i = 0; i < sizeof FAILURES / sizeof FAILURES[0]; i++) {
        if (FAILURES[i].code != NULL ? strcmp(FAILURES[i].code, code) == 0
                                     : FAILURES[i].status == status) {
            return FAILURES[i];
        }
    }
    if (status / 100 == 2 || status / 100 == 5) {
        return (struct failure){.error = ERR_IO, .is_temporary = true, .remedy = REMEDY_WAIT};
    }
    /* A 404 without S3's code comes from some other server, and says nothing about the object. */
    bool rejects_options = status / 100 == 4 && code[0] != '\0' && x->request->creates_object;
    return (struct failure){.error = ERR_INVALID,
                            .remedy = rejects_options ? REMEDY_OPTIONS : REMEDY_ENDPOINT};
}

/* Some servers repeat the access key id or the token in their messages. */
static bool reveals_credentials(const char *message, const struct credentials *credentials)
{
    enum { COMPARED_BYTES = 12 };
    const char *secrets[] = {credentials->access_key_id, credentials->secret_access_key,
                             credentials->session_token};
    for (size_t i = 0; i < sizeof secrets / sizeof secrets[0]; i++) {
        size_t length = strnlen(secrets[i], COMPARED_BYTES);
        if (length > 0 && memmem(message, strlen(message), secrets[i], length) != NULL) {
            return true;
        }
    }
    return false;
}

/* Adopts the store's time if that can explain a refusal, as the AWS SDK does. Servers differ in
 * their error codes for a wrong time, so any refusal counts. Returns true if a retry may help. */
static bool correct_clock(const struct exchange *x)
{
    const struct http_response *http = &x->response->http;
    struct tm date = {0};
    if (http->status < 400 || http->status > 403 ||
        strptime(http->date, "%a, %d %b %Y %T GMT", &date) == NULL || date.tm_year < 100) {
        return false;
    }
    int64_t offset_ms =
        (int64_t)timegm(&date) * 1000 - x->call->fs->ops->http->wall_ms(x->call->fs);
    bool is_skewed = llabs(offset_ms - x->clock_offset_ms) > CLOCK_TOLERANCE_MS;
    if (is_skewed) {
        x->store->clock_offset_ms = offset_ms;
    }
    return is_skewed;
}

/* The server's message comes last, because it matters least if the text is cut off. */
static enum err explain_response(struct exchange *x, struct err_text *text)
{
    struct failure failure = classify_failure(x);
    const char *code = x->response->code;
    const char *message = xml_find(&x->response->xml, "Message");
    bool has_message = message[0] != '\0' && !reveals_credentials(message, &x->credentials);
    const char *remedy = REMEDIES[failure.remedy];
    if (failure.remedy == REMEDY_CREDENTIALS || failure.remedy == REMEDY_PERMISSION) {
        remedy = arena_printf(x->arena, "%s%s", remedy, x->credentials.origin);
    }
    if (failure.remedy == REMEDY_PERMISSION) {
        remedy =
            arena_printf(x->arena, "%s, and their permission %s", remedy, x->request->permission);
    }
    err_set(text, "HTTP %d%s%.40s; %s%s%s", x->response->http.status, code[0] != '\0' ? " " : "",
            code, remedy, has_message ? "; the store says: " : "", has_message ? message : "");
    if (failure.error == ERR_ACCESS) {
        credentials_note_rejection(&x->store->credentials);
    }
    x->may_retry = correct_clock(x) || failure.is_temporary;
    return failure.error;
}

static enum err explain_transport_error(struct exchange *x, enum err e, struct err_text *text)
{
    x->may_retry = e == ERR_IO || e == ERR_TIMEOUT || e == ERR_UNREACHABLE;
    if (text != NULL) {
        struct err_text cause = *text;
        err_set(text, "%s; %s", cause.text,
                e == ERR_INVALID ? "check the endpoint's certificate, or set " SETTING "ca.file"
                : e == ERR_TOO_LARGE
                    ? "the store, or a proxy in front of it, must support ranged requests"
                    : "check that the store is running and reachable, any proxy, and " SETTING
                      "endpoint.url");
    }
    return e == ERR_TOO_LARGE ? ERR_CORRUPT : e;
}

static struct signed_request sign_request(const struct exchange *x)
{
    const struct s3_request *request = x->request;
    const struct s3_config *config = &x->store->config;
    struct arena *arena = x->arena;
    const char *key = signature_encode(request->key != NULL ? request->key : "", "/", arena);
    bool has_slash = request->key != NULL || !config->path_style;
    /* The signature covers Content-MD5, so a second pass over the body would add little. */
    struct signed_request out = {
        .service = "s3",
        .method = request->method,
        .path = arena_printf(arena, "%s%s%s", x->store->bucket_path, has_slash ? "/" : "", key),
        .query = request->query != NULL ? request->query : "",
        .payload_hash = request->body_size > DOCUMENT_MAX_BYTES
                            ? "UNSIGNED-PAYLOAD"
                            : signature_hash(request->body, request->body_size, arena)};
    signature_add_header(&out, "host", x->store->host, arena);
    signature_add_header(&out, "range", request->range, arena);
    if (request->method[0] == 'P') { /* libcurl's default type is that of a form. */
        bool is_xml = request->method[1] == 'O' && !request->creates_object;
        signature_add_header(&out, "content-type",
                             is_xml ? "application/xml" : "application/octet-stream", arena);
    }
    signature_add_header(&out, "content-md5", request->body != NULL ? x->content_md5 : NULL, arena);
    if (request->creates_object) {
        signature_add_header(&out, "x-amz-storage-class", config->storage_class, arena);
        signature_add_header(&out, "x-amz-server-side-encryption", config->server_side_encryption,
                             arena);
        signature_add_header(&out, "x-amz-server-side-encryption-aws-kms-key-id",
                             config->kms_key_id, arena);
    }
    signature_sign(&out, &x->credentials, config->region,
                   x->call->fs->ops->http->wall_ms(x->call->fs) + x->clock_offset_ms, arena);
    return out;
}

static enum err read_credentials_file(void *ctx, const char *path, struct bytes *out,
                                      struct err_text *text)
{
    const struct exchange *x = ctx;
    return env_fs_read_file(x->call->fs, path, CREDENTIALS_DOCUMENT_MAX_BYTES, out, text);
}

static enum err request_credentials(void *ctx, const struct credentials_request *request,
                                    int *status, struct bytes *out, struct err_text *text)
{
    const struct object_call *call = ((const struct exchange *)ctx)->call;
    struct http_request http = {
        .method = request->method,
        .url = request->url,
        .headers = request->headers,
        .body = request->body,
        .body_size = strlen(request->body),
        .tls.truststore = {.path = request->truststore, .password = request->truststore_password},
        .bypasses_proxy = request->bypasses_proxy,
        .is_aws = true,
        .max_response_bytes = CREDENTIALS_DOCUMENT_MAX_BYTES,
        .timeout_ms = request->timeout_ms,
        .cancelled = {&call->store->cancelled, call->cancelled}};
    struct http_response response;
    enum err e = http_send(call->fs, &http, &response, out, text);
    *status = response.status;
    bytes_printf(out, "%s", response.error_body);
    return e;
}

static enum err get_credentials(struct exchange *x, struct err_text *text)
{
    const struct s3_config *s3 = &x->store->config;
    struct credentials_config config = {
        .source = s3->credential_source,
        .access_key_id = s3->access_key_id,
        .secret_access_key = s3->secret_access_key,
        .session_token = s3->session_token,
        .credentials_file = s3->credentials_file,
        .region = s3->region,
        .program = "barnabasd",
        .key_origin = "rsm.config.storage.aws.*",
        .key_settings =
            "rsm.config.storage.aws.access.key.id and rsm.config.storage.aws.secret.access.key",
        .read_file = read_credentials_file,
        .send = request_credentials,
        .ctx = x};
    int64_t now_ms = x->call->fs->ops->http->wall_ms(x->call->fs);
    return credentials_get(&x->store->credentials, &config, now_ms, &x->credentials, text);
}

static enum err check_response(struct exchange *x, const struct bytes *body, struct err_text *text)
{
    struct s3_response *response = x->response;
    const char *error_body = response->http.error_body;
    bool is_success = response->http.status / 100 == 2;
    response->xml = is_success ? xml_parse(body->data, body->size, x->arena)
                               : xml_parse(error_body, strlen(error_body), x->arena);
    /* CompleteMultipartUpload sends its status before it knows the result. */
    if (!is_success || strcmp(response->xml.root, "Error") == 0) {
        response->code = xml_find(&response->xml, "Code");
        return explain_response(x, text);
    }
    const char *root = x->request->expected_root;
    if (root != NULL &&
        (!response->xml.is_complete || strncmp(response->xml.root, root, strlen(root)) != 0)) {
        err_set(text, "the response is not a whole %s result; %s", root, REMEDIES[REMEDY_ENDPOINT]);
        x->may_retry = true;
        return ERR_IO;
    }
    return ERR_NONE;
}

static enum err attempt_request(struct exchange *x, int64_t timeout_ms, struct err_text *text)
{
    const struct s3_request *request = x->request;
    const struct s3_config *config = &x->store->config;
    x->may_retry = false;
    RETURN_IF_ERROR(get_credentials(x, text));
    x->clock_offset_ms = x->store->clock_offset_ms;
    struct signed_request signed_request = sign_request(x);
    struct http_request http = {
        .method = request->method,
        .url = arena_printf(x->arena, "%s%s%s%s", x->store->origin, signed_request.path,
                            request->query != NULL ? "?" : "", signed_request.query),
        .headers = signed_request.headers,
        .body = request->body,
        .body_size = request->body_size,
        .tls.truststore = {.path = config->ca_file, .password = config->ca_file_password},
        .is_aws = true,
        .skips_verification = !config->verify_certificate,
        .max_response_bytes = request->out != NULL ? request->max_bytes : DOCUMENT_MAX_BYTES,
        .timeout_ms = timeout_ms,
        .cancelled = {&x->call->store->cancelled, x->call->cancelled}};
    LOCAL_BYTES(document);
    struct bytes *out = request->out != NULL ? request->out : &document;
    size_t size_before = out->size;
    enum err e = http_send(x->call->fs, &http, &x->response->http, out, text);
    e = e == ERR_NONE ? check_response(x, &document, text) : explain_transport_error(x, e, text);
    if (e != ERR_NONE) {
        out->size = size_before;
    }
    return e;
}

static enum err compute_md5(struct exchange *x, struct err_text *text)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    size_t size = 0;
    /* The checksum is not a security function, so it may come from outside a FIPS provider. */
    if (EVP_Q_digest(NULL, "MD5", "-fips", x->request->body, x->request->body_size, digest,
                     &size) != 1) {
        err_set(text, "OpenSSL has no MD5 for the upload's checksum; enable its default provider");
        return ERR_UNSUPPORTED;
    }
    EVP_EncodeBlock((uint8_t *)x->content_md5, digest, (int)size);
    return ERR_NONE;
}

static void back_off(const struct object_call *call, int64_t delay_ms)
{
    for (; delay_ms > 0 && !object_call_is_cancelled(call); delay_ms -= HTTP_CANCEL_POLL_MS) {
        call->fs->ops->http->sleep(call->fs,
                                   delay_ms < HTTP_CANCEL_POLL_MS ? delay_ms : HTTP_CANCEL_POLL_MS);
    }
}

/* Returns the time limit of an attempt that starts elapsed_ms after the first one, or 0. */
static int64_t choose_timeout_ms(const struct s3_config *config, int64_t elapsed_ms)
{
    int64_t left_ms = config->call_timeout_ms - elapsed_ms;
    bool has_call_limit = config->call_timeout_ms > 0;
    return has_call_limit &&
                   (config->attempt_timeout_ms == 0 || left_ms < config->attempt_timeout_ms)
               ? left_ms
               : config->attempt_timeout_ms;
}

enum err s3_request_send(const struct object_call *call, const struct s3_request *request,
                         struct s3_response *response, struct arena *arena, struct err_text *text)
{
    struct exchange x = {.call = call,
                         .store = CONTAINER_OF(call->store, struct s3_store, store),
                         .request = request,
                         .response = response,
                         .arena = arena};
    const struct s3_config *config = &x.store->config;
    *response = (struct s3_response){.xml.root = "", .code = ""};
    enum err e = request->body != NULL ? compute_md5(&x, text) : ERR_NONE;
    if (e != ERR_NONE) {
        return e;
    }
    int64_t window_ms = config->call_timeout_ms > 0 ? config->call_timeout_ms : RETRY_WINDOW_MS;
    int64_t start_ms = call->fs->ops->http->wall_ms(call->fs);
    int64_t elapsed_ms = 0;
    for (int attempt = 1;; attempt++) {
        e = attempt_request(&x, choose_timeout_ms(config, elapsed_ms), text);
        x.may_retry &= !request->must_not_overlap || e == ERR_BUSY || e == ERR_ACCESS;
        int64_t now_ms = call->fs->ops->http->wall_ms(call->fs);
        int64_t delay_ms = (int64_t)FIRST_BACKOFF_MS << (2 * (attempt - 1));
        delay_ms += now_ms % delay_ms / 2; /* Jobs that failed together do not retry together. */
        elapsed_ms = (now_ms > start_ms ? now_ms - start_ms : 0) + delay_ms;
        if (e == ERR_NONE || !x.may_retry || attempt == ATTEMPTS_MAX || elapsed_ms >= window_ms) {
            return e;
        }
        back_off(call, delay_ms);
        if (object_call_is_cancelled(call)) {
            return ERR_CANCELLED;
        }
        *response = (struct s3_response){.xml.root = "", .code = "", .was_retried = true};
    }
}
