#include "common/client/http_request.h"

#include <fnmatch.h>

#include "common/base/http_text.h"
#include "common/client/http_truststore.h"
#include "common/jvm/jvm_options.h"
#include "common/libraries/libcurl.h"
#include "common/net/tls_host.h"

enum { MAX_RESPONSE_BYTES = 256 << 10, CANCEL_POLL_MS = 50 };

CURL *http_request_new(long timeout_ms)
{
    CURL *request = libcurl()->curl_easy_init();
    ASSERT(request != NULL);
    LIBCURL_SETOPT(request, CURLOPT_NOSIGNAL, 1L);
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    LIBCURL_SETOPT(request, CURLOPT_PROTOCOLS_STR, "http,https");
#else
    LIBCURL_SETOPT(request, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
#endif
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    /* Without this option, cancelling a request waits for its host name lookup. */
    LIBCURL_SETOPT(request, CURLOPT_QUICK_EXIT, 1L);
#endif
    LIBCURL_SETOPT(request, CURLOPT_TIMEOUT_MS, timeout_ms);
    const char *ca_file = tls_host_ca_file();
    if (ca_file != NULL) {
        LIBCURL_SETOPT(request, CURLOPT_CAINFO, ca_file);
    }
    return request;
}

static const char *get_proxy_option(struct arena *arena, const char *prefix, const char *suffix)
{
    return jvm_find_property(arena, jvm_options(arena),
                             arena_printf(arena, "%s%s", prefix, suffix));
}

/* Unless http.nonProxyHosts is set and empty, loopback addresses are reached directly too. */
static bool is_non_proxy_host(struct arena *arena, const char *url, bool adds_loopback)
{
    char *patterns = jvm_find_definition(arena, jvm_options(arena), "http.nonProxyHosts");
    if (adds_loopback && !str_equal(patterns, "")) {
        patterns =
            arena_printf(arena, "localhost|127.*|::1|0.0.0.0|%s", patterns != NULL ? patterns : "");
    }
    CURLU *parts = libcurl()->curl_url();
    char *host = NULL;
    bool matches = false;
    if (libcurl()->curl_url_set(parts, CURLUPART_URL, url, CURLU_GUESS_SCHEME) == CURLUE_OK &&
        libcurl()->curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK) {
        /* The brackets of IPv6 addresses are dropped, as are quotes that were meant for a shell. */
        host[strcspn(host, "]")] = '\0';
        while (patterns != NULL && !matches) {
            matches =
                fnmatch(strsep(&patterns, "|[]\"'\\"), host + (host[0] == '['), FNM_CASEFOLD) == 0;
        }
    }
    libcurl()->curl_free(host);
    libcurl()->curl_url_cleanup(parts);
    return matches;
}

/* Returns "USER:PASSWORD@" in percent-encoding, or "". */
static const char *get_proxy_login(struct arena *arena, const char *prefix)
{
    const char *login = "";
    for (int i = 0; i < 2 && get_proxy_option(arena, prefix, "User") != NULL; i++) {
        const char *value = get_proxy_option(arena, prefix, i == 0 ? "User" : "Password");
        const char *encoded = http_text_encode(value != NULL ? value : "", "", arena);
        login = arena_printf(arena, "%s%s%c", login, encoded, ":@"[i]);
    }
    return login;
}

/* Returns the proxy's URL, "" for a direct connection, or NULL if no option applies. S3 and STS
 * prefer http.proxyHost even for HTTPS, as the AWS SDK does. Kafka's protocol never uses a proxy of
 * these options. */
static const char *find_jvm_proxy(struct arena *arena, const char *url, bool is_aws)
{
    bool follows_sdk = is_aws && get_proxy_option(arena, "http.proxy", "Host") != NULL;
    bool is_https = !follows_sdk && strncasecmp(url, "https:", strlen("https:")) == 0;
    const char *prefixes[] = {is_https ? "https.proxy" : "http.proxy", "proxy", "socksProxy", NULL};
    for (const char **prefix = prefixes; *prefix != NULL; prefix++) {
        const char *host = get_proxy_option(arena, *prefix, "Host");
        const char *port = get_proxy_option(arena, *prefix, "Port");
        if (host != NULL) {
            bool is_socks = prefix[1] == NULL;
            bool is_bare_ipv6 = host[0] != '[' && strchr(host, ':') != strrchr(host, ':');
            port = port != NULL ? port : is_socks ? "1080" : is_https ? "443" : "80";
            const char *proxy = arena_printf(
                arena, is_bare_ipv6 ? "%s://%s[%s]:%s" : "%s://%s%s:%s",
                is_socks ? "socks5h" : "http", get_proxy_login(arena, *prefix), host, port);
            return is_non_proxy_host(arena, url, !follows_sdk) ? "" : proxy;
        }
    }
    return NULL;
}

void http_request_set_url(CURL *request, const char *url, const char *socks5, bool is_aws)
{
    LOCAL_ARENA(arena);
    const char *proxy = socks5 != NULL ? arena_printf(&arena, "socks5h://%s", socks5)
                                       : find_jvm_proxy(&arena, url, is_aws);
    LIBCURL_SETOPT(request, CURLOPT_URL, url);
    LIBCURL_SETOPT(request, CURLOPT_PROXY, proxy);
    LIBCURL_SETOPT(request, CURLOPT_NOPROXY, proxy != NULL ? "" : NULL);
    LIBCURL_SETOPT(request, CURLOPT_IPRESOLVE,
                   (long)(jvm_is_ipv4_only() ? CURL_IPRESOLVE_V4 : CURL_IPRESOLVE_WHATEVER));
}

enum err http_request_set_headers(CURL *request, const char *const *lines, struct curl_slist **list,
                                  struct err_text *text)
{
    /* Without this line, libcurl waits for "100 Continue" before it sends a large body. */
    *list = libcurl()->curl_slist_append(nullptr, "Expect:");
    for (; lines != nullptr && *lines != nullptr; lines++) {
        if (!http_text_fits_header(*lines)) {
            return ERR_FAIL(
                text, ERR_INVALID,
                "the value for the HTTP header %.*s has a line end or another character "
                "that is not printable ASCII; remove it",
                (int)strcspn(*lines, ":"), *lines);
        }
        *list = libcurl()->curl_slist_append(*list, *lines);
    }
    LIBCURL_SETOPT(request, CURLOPT_HTTPHEADER, *list);
    return ERR_NONE;
}

enum err http_request_set_stores(CURL *request, const struct bytes *trusted,
                                 const struct bytes *identity, struct err_text *text)
{
    if (identity->size > 0) {
        struct curl_blob blob = {identity->data, identity->size, CURL_BLOB_COPY};
        LIBCURL_SETOPT(request, CURLOPT_SSLCERT_BLOB, &blob);
        LIBCURL_SETOPT(request, CURLOPT_SSLKEY_BLOB, &blob);
    }
    if (trusted == NULL) {
        return ERR_NONE;
    }
    LIBCURL_SETOPT(request, CURLOPT_CAINFO, NULL);
    LIBCURL_SETOPT(request, CURLOPT_CAPATH, NULL);
    return trusted->size > 0 ? http_truststore_set(request, trusted, text) : ERR_NONE;
}

static size_t on_data(char *data, size_t size, size_t count, void *ctx)
{
    struct bytes *body = ctx;
    bytes_append(body, data, size * count);
    return body->size > MAX_RESPONSE_BYTES ? 0 : size * count;
}

CURLcode http_request_run(CURLM *connections, CURL *request, bool (*is_cancelled)(const void *ctx),
                          const void *ctx)
{
    CURLcode code = CURLE_ABORTED_BY_CALLBACK;
    CURLMcode state = libcurl()->curl_multi_add_handle(connections, request);
    while (state == CURLM_OK && !is_cancelled(ctx)) {
        int count = 0;
        state = libcurl()->curl_multi_perform(connections, &count);
        const CURLMsg *done = libcurl()->curl_multi_info_read(connections, &count);
        if (done != NULL) {
            code = done->data.result;
            break;
        }
        if (state == CURLM_OK) {
            state = libcurl()->curl_multi_poll(connections, NULL, 0, CANCEL_POLL_MS, NULL);
        }
    }
    libcurl()->curl_multi_remove_handle(connections, request);
    return state == CURLM_OK ? code : CURLE_FAILED_INIT;
}

int http_request_status(CURL *request)
{
    long status = 0;
    LIBCURL_GETINFO(request, CURLINFO_RESPONSE_CODE, &status);
    return (int)status;
}

static bool is_set(const void *ctx)
{
    _Atomic bool *const *flag = ctx;
    return **flag;
}

CURLcode http_request_perform(CURL *request, _Atomic bool *cancelled, int *status,
                              struct bytes *body)
{
    LIBCURL_SETOPT(request, CURLOPT_WRITEFUNCTION, on_data);
    LIBCURL_SETOPT(request, CURLOPT_WRITEDATA, body);
    CURLM *connections = libcurl()->curl_multi_init();
    CURLcode result = http_request_run(connections, request, is_set, &cancelled);
    libcurl()->curl_multi_cleanup(connections);
    *status = http_request_status(request);
    return result;
}

enum err http_request_error(CURLcode code)
{
    switch (code) {
    case CURLE_ABORTED_BY_CALLBACK:
        return ERR_CANCELLED;
    case CURLE_OPERATION_TIMEDOUT:
        return ERR_TIMEOUT;
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_CONNECT:
        return ERR_UNREACHABLE;
    case CURLE_WRITE_ERROR:
        return ERR_TOO_LARGE;
    case CURLE_SSL_CERTPROBLEM:
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_URL_MALFORMAT:
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
        return ERR_INVALID;
    default:
        return ERR_IO;
    }
}
