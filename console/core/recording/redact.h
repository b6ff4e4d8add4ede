/* Anonymizes a cluster snapshot so that it can be shared.
 *
 * Each name is replaced by a salted hash, so references between objects stay consistent. Internal
 * topic names are kept, and error messages are removed. */
#pragma once

#include "console/core/snapshot/model.h"

enum { REDACT_SALT_BYTES = 32 };

void redact_salt(uint8_t salt[REDACT_SALT_BYTES]);
/* Returns an immutable copy of `m` with its names replaced by hashes. Release it with
 * model_unref(). */
const struct model *redact(const struct model *m, const uint8_t salt[REDACT_SALT_BYTES]);
