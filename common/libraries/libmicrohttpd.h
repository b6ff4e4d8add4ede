/* The functions of libmicrohttpd that serve the metrics endpoint. */
#pragma once

#include <microhttpd.h>

#include "common/libraries/libraries.h"

#define LIBMICROHTTPD_SYMBOLS(X)                                                                   \
    X(MHD_add_connection)                                                                          \
    X(MHD_add_response_header)                                                                     \
    X(MHD_create_response_from_buffer)                                                             \
    X(MHD_create_response_from_callback)                                                           \
    X(MHD_destroy_response)                                                                        \
    X(MHD_get_connection_info)                                                                     \
    X(MHD_get_daemon_info)                                                                         \
    X(MHD_get_timeout)                                                                             \
    X(MHD_lookup_connection_value)                                                                 \
    X(MHD_queue_response)                                                                          \
    X(MHD_resume_connection)                                                                       \
    X(MHD_run)                                                                                     \
    X(MHD_start_daemon)                                                                            \
    X(MHD_stop_daemon)                                                                             \
    X(MHD_suspend_connection)

struct libmicrohttpd {
    LIBMICROHTTPD_SYMBOLS(LIBRARY_MEMBER)
};

/* Requires that library_microhttpd can be loaded. */
const struct libmicrohttpd *libmicrohttpd(void);
