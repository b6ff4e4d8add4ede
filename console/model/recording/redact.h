/* redact: a snapshot without names: what may be shown to somebody who is not to know them.
 *
 * Each name becomes a hash of it and a salt, the same for as long as the salt is: what belongs
 * together still does. Names of the cluster's own topics stay; texts of errors go. */
#ifndef CONSOLE_MODEL_RECORDING_REDACT_H
#define CONSOLE_MODEL_RECORDING_REDACT_H

#include <stdint.h>

#include "console/model/model.h"

enum { REDACT_SALT_BYTES = 32 };

void redact_salt(uint8_t salt[REDACT_SALT_BYTES]);
/* The caller's reference. */
const struct model *redact(const struct model *m, const uint8_t salt[REDACT_SALT_BYTES]);

#endif
