/* Implements broker/env/http.h with libcurl.
 *
 * Each thread keeps one multi handle, which holds its open connections, until the thread ends. */
#include <netdb.h>
#include <time.h>

#include "broker/env/http.h"
#include "broker/os/os_internal.h"
#include "common/base/version.h"
#include "common/client/http_request.h"
#include "common/libraries/libcurl.h"
#include "common/net/tls.h"

enum { CONNECT_TIMEOUT_MS = 10000, STALL_BYTES_PER_SECOND = 100, BUFFER_BYTES = 256 * 1024 };
enum { IDLE_CONNECTIONS_MAX = 2 }; /* To the object store and to the source of its credentials. */
enum { STORE_MAX_BYTES = 16 << 20, STORE_REUSE_SECONDS = 60 };

struct transfer {
    const struct http_request *request;
    struct http_response *response;
    CURL *curl;
    struct bytes *out;
    size_t received_bytes;
    bool is_too_large;
    char cause[CURL_ERROR_SIZE];
};

/* A request's stores as PEM, the only format in which libcurl reads both. */
struct pem_stores {
    struct bytes trusted;
    struct bytes identity;
    struct bytes reusable_path; /* The truststore, if the next request need not read it again. */
    uint64_t expires_ns;
};

static _Thread_local CURLM *thread_connections;
static _Thread_local struct pem_stores thread_stores;

static void forget_stores(void)
{
    if (thread_stores.identity.data != NULL) {
        explicit_bzero(thread_stores.identity.data, thread_stores.identity.size);
    }
    bytes_free(&thread_stores.trusted);
    bytes_free(&thread_stores.identity);
    bytes_free(&thread_stores.reusable_path);
    thread_stores = (struct pem_stores){0};
}

static enum err read_store(void *fs, const char *path, struct bytes *out, struct err_text *text)
{
    return env_fs_read_file(fs, path, STORE_MAX_BYTES, out, text);
}

/* Parsing a large truststore takes longer than most requests to an object store. */
static enum err load_stores(struct env_fs *fs, const struct http_request *request,
                            struct err_text *text)
{
    const struct tls_config *stores = &request->tls;
    struct pem_stores *pem = &thread_stores;
    bool is_https = strncasecmp(request->url, "https:", 6) == 0;
    bool has_truststore = tls_config_has_store(&stores->truststore) && !request->skips_verification;
    bool has_keystore = tls_config_has_store(&stores->keystore);
    const char *path = is_https && !has_keystore ? stores->truststore.path : NULL;
    if (path != NULL && uv_hrtime() < pem->expires_ns &&
        strcmp(path, (const char *)pem->reusable_path.data) == 0) {
        return ERR_NONE;
    }
    forget_stores();
    if (!is_https || (!has_truststore && !has_keystore)) {
        return ERR_NONE;
    }
    struct tls_config config = {.keystore = stores->keystore,
                                .truststore = stores->truststore,
                                .key_password = stores->key_password,
                                .enable_tls13 = true};
    struct net_tls *tls = NULL;
    if (net_tls_open(&config, read_store, fs, &tls, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    net_tls_export_pem(tls, has_truststore ? &pem->trusted : NULL, &pem->identity);
    net_tls_free(tls);
    if (path != NULL) {
        bytes_printf(&pem->reusable_path, "%s", path);
        pem->expires_ns = uv_hrtime() + STORE_REUSE_SECONDS * UINT64_C(1000000000);
    }
    return ERR_NONE;
}

void os_http_close_connections(void)
{
    forget_stores();
    if (thread_connections != NULL) {
        libcurl()->curl_multi_cleanup(thread_connections);
        thread_connections = NULL;
    }
}

static size_t on_data(char *data, size_t item_bytes, size_t count, void *ctx)
{
    struct transfer *transfer = ctx;
    bool is_success = http_request_status(transfer->curl) / 100 == 2;
    size_t limit = is_success ? transfer->request->max_response_bytes
                              : sizeof transfer->response->error_body - 1;
    size_t room = limit > transfer->received_bytes ? limit - transfer->received_bytes : 0;
    transfer->is_too_large = item_bytes * count > room;
    size_t size = transfer->is_too_large ? room : item_bytes * count;
    if (is_success) {
        bytes_append(transfer->out, data, size);
    } else if (size > 0) {
        memcpy(transfer->response->error_body + transfer->received_bytes, data, size);
    }
    transfer->received_bytes += size;
    return size;
}

/* Copies the value of the first header line that starts with `prefix`, if the value fits. */
static void copy_header(const char *line, const char *prefix, char *to, size_t capacity)
{
    if (to[0] != '\0' || strncasecmp(line, prefix, strlen(prefix)) != 0) {
        return;
    }
    const char *value = line + strlen(prefix);
    value += strspn(value, " \t");
    size_t size = strlen(value);
    while (size > 0 && isspace((unsigned char)value[size - 1])) {
        size--;
    }
    if (size < capacity) {
        snprintf(to, capacity, "%.*s", (int)size, value);
    }
}

static size_t on_header(char *data, size_t item_bytes, size_t count, void *ctx)
{
    struct http_response *response = ctx;
    AUTO_FREE char *line = str_from_bytes(data, item_bytes * count);
    if (starts_with(line, "HTTP/")) { /* Any earlier headers belong to an interim response. */
        *response = (struct http_response){0};
    }
    copy_header(line, "Content-Range:", response->content_range, sizeof response->content_range);
    copy_header(line, "ETag:", response->etag, sizeof response->etag);
    copy_header(line, "Date:", response->date, sizeof response->date);
    return item_bytes * count;
}

static void set_method(CURL *curl, const struct http_request *request)
{
    if (strcmp(request->method, "PUT") == 0 || strcmp(request->method, "POST") == 0) {
        LIBCURL_SETOPT(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body_size);
        LIBCURL_SETOPT(curl, CURLOPT_POSTFIELDS, request->body_size > 0 ? request->body : "");
    }
    LIBCURL_SETOPT(curl, CURLOPT_CUSTOMREQUEST, request->method);
}

static void set_options(struct transfer *transfer)
{
    const struct http_request *request = transfer->request;
    CURL *curl = transfer->curl;
    set_method(curl, request);
    http_request_set_url(curl, request->url, NULL, request->is_aws);
    LIBCURL_SETOPT(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    char agent[64]; /* libcurl copies it. */
    snprintf(agent, sizeof agent, "barnabasd/%s", version_release());
    LIBCURL_SETOPT(curl, CURLOPT_USERAGENT, agent);
    LIBCURL_SETOPT(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_TIMEOUT_MS);
    LIBCURL_SETOPT(curl, CURLOPT_LOW_SPEED_LIMIT, (long)STALL_BYTES_PER_SECOND);
    LIBCURL_SETOPT(curl, CURLOPT_LOW_SPEED_TIME, (long)(HTTP_STALL_MS / 1000));
    /* libcurl repeats a request if a reused connection closes before the response. */
    LIBCURL_SETOPT(curl, CURLOPT_FRESH_CONNECT, (long)request->is_sent_once);
    LIBCURL_SETOPT(curl, CURLOPT_BUFFERSIZE, (long)BUFFER_BYTES);
    LIBCURL_SETOPT(curl, CURLOPT_ERRORBUFFER, transfer->cause);
    LIBCURL_SETOPT(curl, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    LIBCURL_SETOPT(curl, CURLOPT_HEADERFUNCTION, on_header);
    LIBCURL_SETOPT(curl, CURLOPT_HEADERDATA, transfer->response);
    LIBCURL_SETOPT(curl, CURLOPT_WRITEFUNCTION, on_data);
    LIBCURL_SETOPT(curl, CURLOPT_WRITEDATA, transfer);
    LIBCURL_SETOPT(curl, CURLOPT_SSL_VERIFYPEER, request->skips_verification ? 0L : 1L);
    LIBCURL_SETOPT(curl, CURLOPT_SSL_VERIFYHOST, request->skips_verification ? 0L : 2L);
    if (request->tls.enable_tls13 && !request->tls.enable_tls12) {
        LIBCURL_SETOPT(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_3);
    }
    if (request->bypasses_proxy) {
        LIBCURL_SETOPT(curl, CURLOPT_PROXY, "");
    }
}

static bool is_cancelled(const void *request)
{
    return http_is_cancelled(request);
}

static enum err send_request(struct env_fs *fs, const struct http_request *request,
                             struct http_response *response, struct bytes *out,
                             struct err_text *text)
{
    RETURN_IF_ERROR(library_load(&library_curl, "HTTP", text));
    if (load_stores(fs, request, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    if (thread_connections == NULL) {
        thread_connections = libcurl()->curl_multi_init();
        if (thread_connections == NULL) {
            return ERR_FAIL(text, ERR_IO, "libcurl cannot be initialised");
        }
        (libcurl()->curl_multi_setopt)(thread_connections, CURLMOPT_MAXCONNECTS,
                                       (long)IDLE_CONNECTIONS_MAX);
    }
    struct transfer transfer = {.request = request, .response = response, .out = out};
    transfer.curl = http_request_new((long)MIN(request->timeout_ms, INT32_MAX));
    const struct bytes *trusted = thread_stores.trusted.size > 0 ? &thread_stores.trusted : NULL;
    if (http_request_set_stores(transfer.curl, trusted, &thread_stores.identity, text) !=
        ERR_NONE) {
        libcurl()->curl_easy_cleanup(transfer.curl);
        forget_stores();
        return ERR_IO;
    }
    struct curl_slist *headers = nullptr;
    enum err refusal = http_request_set_headers(transfer.curl, request->headers, &headers, text);
    set_options(&transfer);
    CURLcode code = refusal == ERR_NONE
                        ? http_request_run(thread_connections, transfer.curl, is_cancelled, request)
                        : CURLE_OK;
    response->status = http_request_status(transfer.curl);
    libcurl()->curl_easy_cleanup(transfer.curl);
    libcurl()->curl_slist_free_all(headers);
    if (code == CURLE_PEER_FAILED_VERIFICATION || thread_stores.identity.size > 0) {
        forget_stores();
    }
    if (code == CURLE_OK || (transfer.is_too_large && response->status / 100 != 2)) {
        return refusal;
    }
    if (transfer.is_too_large) {
        err_set(text, "the response exceeds %zu bytes", request->max_response_bytes);
        return ERR_TOO_LARGE;
    }
    /* libcurl quotes a proxy URL that it cannot use, with the password. */
    if (code == CURLE_COULDNT_RESOLVE_PROXY ||
        strstr(transfer.cause, "Unsupported proxy") != NULL) {
        err_set(text, "the proxy's URL is malformed, or its host is unknown; check the environment "
                      "variables https_proxy, http_proxy and all_proxy, and proxyHost and "
                      "proxyPort in KAFKA_OPTS");
        return ERR_UNREACHABLE;
    }
    err_set(text, "%s",
            transfer.cause[0] != '\0' ? transfer.cause : libcurl()->curl_easy_strerror(code));
    return http_request_error(code);
}

static int64_t get_wall_ms(UNUSED struct env_fs *fs)
{
    return os_clock_us(CLOCK_REALTIME) / 1000;
}

static void sleep_for(UNUSED struct env_fs *fs, int64_t duration_ms)
{
    uv_sleep((unsigned)duration_ms);
}

static int resolve_host(const char *host, struct env_peer *out, int capacity, struct err_text *text)
{
    struct addrinfo *found = NULL;
    int error = getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
    int count = 0;
    for (struct addrinfo *at = found; at != NULL && count < capacity; at = at->ai_next) {
        count += getnameinfo(at->ai_addr, at->ai_addrlen, out[count].host, sizeof out[count].host,
                             NULL, 0, NI_NUMERICHOST) == 0;
    }
    if (error == 0) {
        freeaddrinfo(found);
    }
    if (count == 0) {
        err_set(text, "cannot resolve %s: %s", host, gai_strerror(error != 0 ? error : EAI_NONAME));
    }
    return count;
}

const struct env_http_ops os_http_ops = {
    .resolve = resolve_host, .send = send_request, .wall_ms = get_wall_ms, .sleep = sleep_for};
