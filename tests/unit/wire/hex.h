/* Helpers for writing test data in hexadecimal. */
#pragma once

#include "common/base/buf.h"

/* Parses hex such as "0001 74", ignoring spaces. The caller frees the result with bytes_free. */
struct bytes hex_bytes(const char *text);
/* Asserts that `data` equals the hex string `text`, and prints both if not. */
void hex_assert(const void *data, size_t size, const char *text);
