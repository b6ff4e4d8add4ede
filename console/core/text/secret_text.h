/* Hides the secrets in settings, arguments and messages.
 *
 * A whole value is secret if its key suggests that. Any other text may contain secrets, as in
 * "//user:SECRET@host", "password=SECRET", "Bearer SECRET", a private key or a webhook's path. A
 * config provider's placeholder, such as ${file:/etc/db:password}, is not a secret (KIP-297). */
#pragma once

#include "common/base/prelude.h"

#define SECRET_TEXT_MASK "[hidden]"

/* Returns true if all of `value` must be hidden. The caller may know that from its type. */
bool secret_text_is_whole(const char *key, const char *value, bool has_secret_type);
/* Returns `value` itself if it is NULL or has no secret, and otherwise a masked copy. For free
 * text, such as a URL, `key` is "". */
const char *secret_text_mask(struct arena *arena, const char *key, const char *value);

/* The value of a setting, which a message may quote. */
struct quoted_value {
    const char *text;
    bool is_secret; /* As a whole. Otherwise it may still contain secrets. */
};

/* Masks an error or a stack trace, which may be NULL. Returns `text` or a copy. */
const char *secret_text_scrub(struct arena *arena, const char *text,
                              const struct quoted_value *values, int count);
