/* Encrypts the descriptions of a backup. Like a segment, each object has a data key of its own.
 * Jobs only.
 *
 * A missing or wrong key pair is ERR_INVALID. Callers tolerate ERR_ACCESS from a store that denies
 * listings, and replace an object after ERR_CORRUPT, so either could destroy an intact backup. */
#pragma once

#include "broker/tier/format/remote_objects.h"

/* Replaces the plain `object` with its encrypted form. */
enum err backup_envelope_encrypt(const struct remote_call *call, struct bytes *object,
                                 struct err_text *text);
/* Does the reverse, and leaves any other object as it is. Returns ERR_CORRUPT if it is damaged. */
enum err backup_envelope_decrypt(const struct remote_call *call, struct bytes *object,
                                 struct err_text *text);
