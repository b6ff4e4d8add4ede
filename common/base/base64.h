/* Base64 (RFC 4648). The time that it takes does not depend on the data, which may be a secret. */
#pragma once

#include "common/base/prelude.h"

/* Appends padded text. A NUL follows it, as with bytes_printf(). */
void base64_append(struct bytes *to, const void *data, size_t size);
/* Does the same with the URL-safe alphabet, and without padding. */
void base64_append_url_safe(struct bytes *to, const void *data, size_t size);
/* Decodes padded text. Returns the decoded size, or 0 if `text` is not base64 or the result exceeds
 * `capacity`. Like Java's decoder, it ignores the spare bits of the last character. */
size_t base64_decode(struct slice text, uint8_t *to, size_t capacity);
/* Does the same with a string, and appends the result. Returns false if that is empty. */
bool base64_append_decoded(struct bytes *to, const char *text);
