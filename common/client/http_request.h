/* The options that all HTTP requests share, and the choice of their proxy. */
#pragma once

#include <curl/curl.h>

#include "common/base/prelude.h"

/* Returns a request that follows no redirects. Free it with curl_easy_cleanup(). */
CURL *http_request_new(long timeout_ms);
/* Sets the URL and its proxy: `socks5` (HOST:PORT) unless that is NULL, else the proxy that the
 * JVM's options give the URL, else that of libcurl's environment variables. With `is_aws`,
 * http.proxyHost also applies to HTTPS and to loopback addresses, as in the AWS SDK for Java.
 * Source: Java's DefaultProxySelector; the SDK's ProxySystemPropertyConfigProvider. */
void http_request_set_url(CURL *request, const char *url, const char *socks5, bool is_aws);
/* Blocks until the response has been appended to `body`, or exceeds 256 KiB. Returns within a
 * second once another thread sets *cancelled. */
CURLcode http_request_perform(CURL *request, _Atomic bool *cancelled, int *status,
                              struct bytes *body);
