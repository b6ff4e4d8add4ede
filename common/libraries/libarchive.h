/* The functions of libarchive that write a tar file. */
#pragma once

#include <archive.h>
#include <archive_entry.h>

#include "common/libraries/libraries.h"

#define LIBARCHIVE_SYMBOLS(X)                                                                      \
    X(archive_entry_free)                                                                          \
    X(archive_entry_new)                                                                           \
    X(archive_entry_set_mode)                                                                      \
    X(archive_entry_set_mtime)                                                                     \
    X(archive_entry_set_pathname)                                                                  \
    X(archive_entry_set_size)                                                                      \
    X(archive_error_string)                                                                        \
    X(archive_write_add_filter_gzip)                                                               \
    X(archive_write_close)                                                                         \
    X(archive_write_data)                                                                          \
    X(archive_write_free)                                                                          \
    X(archive_write_header)                                                                        \
    X(archive_write_new)                                                                           \
    X(archive_write_open)                                                                          \
    X(archive_write_set_bytes_in_last_block)                                                       \
    X(archive_write_set_format_ustar)

struct libarchive {
    LIBARCHIVE_SYMBOLS(LIBRARY_MEMBER)
};

/* Requires that library_archive can be loaded. */
const struct libarchive *libarchive(void);
