/* The HTTP options that the schema registry and the OAuth token endpoint share. */
#ifndef COMMON_CLIENT_HTTP_REQUEST_H
#define COMMON_CLIENT_HTTP_REQUEST_H

#include <curl/curl.h>

struct settings;

/* Returns a request that uses the socks5 setting and follows no redirects. Free the result with
 * curl_easy_cleanup(). */
CURL *http_request_new(const struct settings *s, long timeout_ms);

#endif
