/* The functions of libcurl that send HTTP requests. */
#pragma once

#include <curl/curl.h>

#include "common/libraries/libraries.h"

#define LIBCURL_SYMBOLS(X)                                                                         \
    X(curl_easy_cleanup)                                                                           \
    X(curl_easy_duphandle)                                                                         \
    X(curl_easy_getinfo)                                                                           \
    X(curl_easy_init)                                                                              \
    X(curl_easy_setopt)                                                                            \
    X(curl_easy_strerror)                                                                          \
    X(curl_easy_unescape)                                                                          \
    X(curl_free)                                                                                   \
    X(curl_global_init)                                                                            \
    X(curl_multi_add_handle)                                                                       \
    X(curl_multi_cleanup)                                                                          \
    X(curl_multi_info_read)                                                                        \
    X(curl_multi_init)                                                                             \
    X(curl_multi_perform)                                                                          \
    X(curl_multi_poll)                                                                             \
    X(curl_multi_remove_handle)                                                                    \
    X(curl_multi_setopt)                                                                           \
    X(curl_slist_append)                                                                           \
    X(curl_slist_free_all)                                                                         \
    X(curl_url)                                                                                    \
    X(curl_url_cleanup)                                                                            \
    X(curl_url_get)                                                                                \
    X(curl_url_set)                                                                                \
    X(curl_version_info)

struct libcurl {
    LIBCURL_SYMBOLS(LIBRARY_MEMBER)
};

/* Requires that library_curl can be loaded. */
const struct libcurl *libcurl(void);

/* libcurl checks the type of an option's value in a macro that has the name of the function, and
 * calls whatever else has that name. */
#define LIBCURL_CHECKED_CALL(function, ...)                                                        \
    do {                                                                                           \
        _Pragma("GCC diagnostic push");                                                            \
        _Pragma("GCC diagnostic ignored \"-Wshadow\"");                                            \
        __typeof__(function) *function = libcurl()->function;                                      \
        _Pragma("GCC diagnostic pop");                                                             \
        function(__VA_ARGS__);                                                                     \
    } while (0)
#define LIBCURL_SETOPT(...)  LIBCURL_CHECKED_CALL(curl_easy_setopt, __VA_ARGS__)
#define LIBCURL_GETINFO(...) LIBCURL_CHECKED_CALL(curl_easy_getinfo, __VA_ARGS__)
