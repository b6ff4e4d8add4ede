/* The rules for every text file that either program reads. A file is taken as UTF-8; no other
 * encoding is detected or converted.
 *
 * To read a file, call file_read_text() of common/secrets/read_file.h. Code that gets its files
 * through broker/env or a callback passes the bytes to text_file_accept() itself. A parser thus
 * never meets a byte order mark or a NUL. Line ends are left to the parser. Records are bytes, and
 * do not come this way. */
#pragma once

#include "common/base/prelude.h"

/* Each kind has a size limit, which common/docs/scripting.md states. */
enum text_file_kind {
    TEXT_FILE_SETTINGS, /* INI, properties and JAAS files */
    TEXT_FILE_SECRET,   /* a password, a token, credentials or a JSON Web Key Set */
    TEXT_FILE_KEYS,     /* PEM */
    TEXT_FILE_MANIFEST,
    TEXT_FILE_PARTITIONS, /* a reassignment, an election, a truncation or a group's offsets */
    TEXT_FILE_SCHEMA,
    TEXT_FILE_CONNECTOR,
    TEXT_FILE_RECORD, /* a record that the user has edited as JSON */
    TEXT_FILE_STATE,  /* what either program has saved for a later run */
};

size_t text_file_limit_bytes(enum text_file_kind kind);

/* Returns the size of the UTF-8 byte order mark with which `data` starts: 3, or 0 without one. */
size_t text_file_mark_size(const void *data, size_t size);

/* Turns the bytes of the file `name` into text, in place. It drops a leading UTF-8 byte order mark,
 * and puts a NUL after the data, which contents->size does not count. Bytes that are not UTF-8
 * stay, so a Latin-1 letter in a comment does no harm.
 *
 * Returns ERR_TOO_LARGE above the kind's limit, and ERR_INVALID for a NUL byte, which UTF-16 has.
 * `text` then names the file and the way out, and `contents` is unchanged. */
enum err text_file_accept(const char *name, enum text_file_kind kind, struct bytes *contents,
                          struct err_text *text);
