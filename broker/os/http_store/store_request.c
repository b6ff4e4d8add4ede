#include "broker/os/http_store/store_request.h"

#include <openssl/evp.h>
#include <time.h>

#include "common/base/base64.h"
#include "common/base/http_failure.h"

enum {
    ATTEMPTS_MAX = 4,
    FIRST_BACKOFF_MS = 50,   /* Each later one is four times as long. */
    RETRY_WINDOW_MS = 45000, /* No attempt starts later, unless the settings give a limit. */
    CLOCK_TOLERANCE_MS = 240000
};

static const char *const REMEDIES[STORE_REMEDIES] = {
    [REMEDY_WAIT] = "if this persists, check the health and the load of the store",
    [REMEDY_OBJECT] = "check rsm.config.key.prefix, and that no lifecycle rule deletes objects",
    [REMEDY_KEY] = "the store does not accept the key; check rsm.config.key.prefix",
    [REMEDY_UPLOAD] = "the upload was aborted, probably by a new leader of the partition",
    [REMEDY_CLOCK] = "synchronize the clocks of this host and the store",
    [REMEDY_PERMISSION] = "check the credentials from ",
    [REMEDY_ARCHIVE] = "restore the object, and keep lifecycle rules from archiving objects",
    [REMEDY_NETWORK] = "the data was damaged on its way; check the network and any proxy",
    [REMEDY_SPACE] = "enlarge the store or its quota, or lower the retention of tiered topics",
    [REMEDY_RANGES] = "the store, or a proxy in front of it, must support ranged requests",
};

static const struct store_failure STATUS_FAILURES[] = {
    {NULL, 401, ERR_ACCESS, false, REMEDY_CREDENTIALS},
    {NULL, 403, ERR_ACCESS, false, REMEDY_PERMISSION},
    {NULL, 408, ERR_TIMEOUT, true, REMEDY_WAIT},
    {NULL, 429, ERR_BUSY, true, REMEDY_WAIT},
    {NULL, 501, ERR_INVALID, false, REMEDY_OPTIONS},
    {NULL, 503, ERR_BUSY, true, REMEDY_WAIT},
    {NULL, 507, ERR_NO_SPACE, false, REMEDY_SPACE},
};

int64_t store_request_now_ms(const struct store_exchange *x)
{
    return x->call->fs->ops->http->wall_ms(x->call->fs);
}

static const char *get_remedy(const struct store_exchange *x, enum store_remedy remedy)
{
    const char *own = x->store->protocol->remedies[remedy];
    ASSERT(own != NULL || REMEDIES[remedy] != NULL);
    return own != NULL ? own : REMEDIES[remedy];
}

static struct store_failure classify_failure(const struct store_exchange *x)
{
    int status = x->response->http.status;
    const char *code = x->response->code;
    FOR_EACH(failure, x->store->protocol->failures, x->store->protocol->failure_count) {
        if (failure->code != NULL ? str_equal(failure->code, code) : failure->status == status) {
            return *failure;
        }
    }
    FOR_EACH(failure, STATUS_FAILURES, ARRAY_LENGTH(STATUS_FAILURES)) {
        if (failure->status == status) {
            return *failure;
        }
    }
    if (status / 100 == 2 || http_failure_is_temporary_status(status)) {
        return (struct store_failure){.error = ERR_IO, .is_temporary = true, .remedy = REMEDY_WAIT};
    }
    /* A 404 without the code comes from some other server, and says nothing about the object. */
    bool rejects_options = status / 100 == 4 && code[0] != '\0' && x->request->creates_object;
    return (struct store_failure){.error = ERR_INVALID,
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
static bool correct_clock(const struct store_exchange *x)
{
    const struct http_response *http = &x->response->http;
    struct tm date = {0};
    if (http->status < 400 || http->status > 403 ||
        strptime(http->date, "%a, %d %b %Y %T GMT", &date) == NULL || date.tm_year < 100) {
        return false;
    }
    int64_t offset_ms = (int64_t)timegm(&date) * 1000 - store_request_now_ms(x);
    bool is_skewed = llabs(offset_ms - x->clock_offset_ms) > CLOCK_TOLERANCE_MS;
    if (is_skewed) {
        x->store->clock_offset_ms = offset_ms;
    }
    return is_skewed;
}

/* The server's message comes last, because it matters least if the text is cut off. */
static enum err explain_response(struct store_exchange *x, struct err_text *text)
{
    struct store_failure failure = classify_failure(x);
    const char *code = x->response->code;
    const char *message = xml_find(&x->response->xml, "Message");
    const char *trailer = strstr(message, "\nRequestId:"); /* Azure appends an id and a time. */
    if (trailer != NULL) {
        message = arena_printf(x->arena, "%.*s", (int)(trailer - message), message);
    }
    bool has_message = message[0] != '\0' && !reveals_credentials(message, &x->credentials);
    const char *remedy = get_remedy(x, failure.remedy);
    if (failure.remedy == REMEDY_CREDENTIALS || failure.remedy == REMEDY_FIREWALL ||
        failure.remedy == REMEDY_PERMISSION) {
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
    x->is_key_denied =
        failure.remedy == REMEDY_PROTECTION ||
        (failure.remedy == REMEDY_PERMISSION && x->store->protocol->conceals_missing_objects);
    x->may_retry = correct_clock(x) || failure.is_temporary;
    return failure.error;
}

static enum err explain_transport_error(struct store_exchange *x, enum err e, struct err_text *text)
{
    x->may_retry = http_failure_is_temporary_error(e);
    if (text != NULL) {
        struct err_text cause = *text;
        enum store_remedy remedy = e == ERR_INVALID     ? REMEDY_CERTIFICATE
                                   : e == ERR_TOO_LARGE ? REMEDY_RANGES
                                                        : REMEDY_CONNECTION;
        err_set(text, "%s; %s", cause.text, get_remedy(x, remedy));
    }
    return e == ERR_TOO_LARGE ? ERR_CORRUPT : e;
}

enum err store_request_credentials(const struct store_exchange *x, struct http_request http,
                                   int *status, struct bytes *out, struct err_text *text)
{
    http.max_response_bytes = CREDENTIALS_DOCUMENT_MAX_BYTES;
    http.cancelled[0] = &x->call->store->cancelled;
    http.cancelled[1] = x->call->cancelled;
    struct http_response response;
    enum err e = http_send(x->call->fs, &http, &response, out, text);
    *status = response.status;
    bytes_printf(out, "%s", response.error_body);
    return e;
}

static enum err check_response(struct store_exchange *x, const struct bytes *body,
                               struct err_text *text)
{
    struct store_response *response = x->response;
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
        err_set(text, "the response is not a whole %s result; %s", root,
                get_remedy(x, REMEDY_ENDPOINT));
        x->may_retry = true;
        return ERR_IO;
    }
    return ERR_NONE;
}

static enum err attempt_request(struct store_exchange *x, int64_t timeout_ms, struct err_text *text)
{
    const struct store_request *request = x->request;
    x->may_retry = false;
    x->is_key_denied = false;
    x->clock_offset_ms = x->store->clock_offset_ms;
    struct http_request http = {.method = request->method,
                                .body = request->body,
                                .body_size = request->body_size,
                                .max_response_bytes = request->out != NULL
                                                          ? request->max_bytes
                                                          : x->store->protocol->document_max_bytes,
                                .is_sent_once = request->must_not_overlap,
                                .timeout_ms = timeout_ms,
                                .cancelled = {&x->call->store->cancelled, x->call->cancelled}};
    enum err prepared = x->store->protocol->prepare(x, &http, text);
    if (prepared != ERR_NONE) {
        x->may_retry = prepared == ERR_BUSY;
        return prepared;
    }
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

static enum err compute_md5(struct store_exchange *x, struct err_text *text)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    size_t size = 0;
    /* The checksum is not a security function, so it may come from outside a FIPS provider. */
    if (EVP_Q_digest(NULL, "MD5", "-fips", x->request->body, x->request->body_size, digest,
                     &size) != 1) {
        err_set(text, "OpenSSL has no MD5 for the upload's checksum; enable its default provider");
        return ERR_UNSUPPORTED;
    }
    LOCAL_BYTES(encoded);
    base64_append(&encoded, digest, size);
    x->content_md5 = arena_strdup(x->arena, (const char *)encoded.data);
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
static int64_t choose_timeout_ms(const struct http_store *store, int64_t elapsed_ms)
{
    int64_t left_ms = store->call_timeout_ms - elapsed_ms;
    bool has_call_limit = store->call_timeout_ms > 0;
    return has_call_limit && (store->attempt_timeout_ms == 0 || left_ms < store->attempt_timeout_ms)
               ? left_ms
               : store->attempt_timeout_ms;
}

enum err store_request_send(const struct object_call *call, const struct store_request *request,
                            struct store_response *response, struct arena *arena,
                            struct err_text *text)
{
    struct store_exchange x = {.call = call,
                               .store = CONTAINER_OF(call->store, struct http_store, store),
                               .request = request,
                               .response = response,
                               .arena = arena};
    const struct http_store *store = x.store;
    if (request->method[0] == 'P') { /* libcurl's default type is that of a form. */
        x.content_type = request->has_xml_body ? "application/xml" : "application/octet-stream";
    }
    *response = (struct store_response){.xml.root = "", .code = ""};
    enum err e = request->body != NULL ? compute_md5(&x, text) : ERR_NONE;
    if (e != ERR_NONE) {
        return e;
    }
    int64_t window_ms = store->call_timeout_ms > 0 ? store->call_timeout_ms : RETRY_WINDOW_MS;
    int64_t start_ms = store_request_now_ms(&x);
    int64_t elapsed_ms = 0;
    for (int attempt = 1;; attempt++) {
        e = attempt_request(&x, choose_timeout_ms(store, elapsed_ms), text);
        x.may_retry &= !request->must_not_overlap || e == ERR_BUSY || e == ERR_ACCESS;
        int64_t now_ms = store_request_now_ms(&x);
        int64_t delay_ms = (int64_t)FIRST_BACKOFF_MS << (2 * (attempt - 1));
        delay_ms += now_ms % delay_ms / 2; /* Jobs that failed together do not retry together. */
        elapsed_ms = (now_ms > start_ms ? now_ms - start_ms : 0) + delay_ms;
        if (e == ERR_NONE || !x.may_retry || attempt == ATTEMPTS_MAX || elapsed_ms >= window_ms) {
            /* Callers may take ERR_ACCESS for a missing or protected object, and go on. */
            return e == ERR_ACCESS && !x.is_key_denied ? ERR_IO : e;
        }
        back_off(call, delay_ms);
        if (object_call_is_cancelled(call)) {
            return ERR_CANCELLED;
        }
        *response = (struct store_response){.xml.root = "", .code = "", .was_retried = true};
    }
}
