#include "common/client/http_request.h"

#include "common/base/assert.h"

CURL *http_request_new(const char *proxy, long timeout_ms)
{
    CURL *request = curl_easy_init();
    ASSERT(request != NULL);
    curl_easy_setopt(request, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(request, CURLOPT_NOSIGNAL, 1L);
    /* Without this option, cancelling a request waits for its host name lookup. */
    curl_easy_setopt(request, CURLOPT_QUICK_EXIT, 1L);
    curl_easy_setopt(request, CURLOPT_TIMEOUT_MS, timeout_ms);
    if (proxy != NULL) {
        curl_easy_setopt(request, CURLOPT_PROXY, proxy);
        curl_easy_setopt(request, CURLOPT_PROXYTYPE, (long)CURLPROXY_SOCKS5_HOSTNAME);
        curl_easy_setopt(request, CURLOPT_NOPROXY, "");
    }
    return request;
}
