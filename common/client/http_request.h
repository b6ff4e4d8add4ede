/* The HTTP options that the schema registry and the OAuth token endpoint share. */
#ifndef COMMON_CLIENT_HTTP_REQUEST_H
#define COMMON_CLIENT_HTTP_REQUEST_H

#include <curl/curl.h>

/* Returns a request that uses a SOCKS5 proxy, unless that is NULL, and follows no redirects. Free
 * the result with curl_easy_cleanup(). */
CURL *http_request_new(const char *proxy, long timeout_ms);

#endif
