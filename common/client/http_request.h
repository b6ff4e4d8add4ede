/* The options that all HTTP requests share, the choice of their proxy, and their transfer. */
#pragma once

#include <curl/curl.h>

#include "common/base/prelude.h"

/* Returns a request that follows no redirects. Free it with curl_easy_cleanup(). Requires that
 * library_curl can be loaded. */
CURL *http_request_new(long timeout_ms);
/* Sets the URL and its proxy: `socks5` (HOST:PORT) unless that is NULL, else the proxy that the
 * JVM's options give the URL, else that of libcurl's environment variables. With `is_aws`,
 * http.proxyHost also applies to HTTPS and to loopback addresses, as in the AWS SDK for Java.
 * Source: Java's DefaultProxySelector; the SDK's ProxySystemPropertyConfigProvider. */
void http_request_set_url(CURL *request, const char *url, const char *socks5, bool is_aws);
/* Sets the request's headers to `lines`, which end with NULL. The caller frees *list with
 * curl_slist_free_all() after the request, even after an error. Returns ERR_INVALID if a line has a
 * character that http_text_fits_header() refuses. */
enum err http_request_set_headers(CURL *request, const char *const *lines, struct curl_slist **list,
                                  struct err_text *text);
/* Gives the request copies of its TLS stores, in PEM format. If `trusted` is NULL, the system's CAs
 * apply. `identity` holds a key and its certificates, or is empty. Returns an error of
 * http_truststore_set(). */
enum err http_request_set_stores(CURL *request, const struct bytes *trusted,
                                 const struct bytes *identity, struct err_text *text);
/* Blocks until the transfer ends. It may reuse a connection of `connections`, and leaves its own
 * there. Returns CURLE_ABORTED_BY_CALLBACK within 50 ms once is_cancelled() is true, but before
 * libcurl 7.87 not during a name lookup. curl_easy_perform() would check only once a second. */
CURLcode http_request_run(CURLM *connections, CURL *request, bool (*is_cancelled)(const void *ctx),
                          const void *ctx);
/* Returns the status of the response, or 0 before it has arrived. */
int http_request_status(CURL *request);
/* Runs the request on a new connection, until the response has been appended to `body` or exceeds
 * 256 KiB, or another thread sets *cancelled. */
CURLcode http_request_perform(CURL *request, _Atomic bool *cancelled, int *status,
                              struct bytes *body);
/* Translates a failure of libcurl into ERR_CANCELLED, ERR_TIMEOUT, ERR_UNREACHABLE, ERR_TOO_LARGE,
 * ERR_INVALID (a bad URL or certificate) or ERR_IO. */
enum err http_request_error(CURLcode code);
