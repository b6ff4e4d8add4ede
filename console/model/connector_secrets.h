/* Hides the secrets in a connector's config, which Kafka Connect returns in clear text.
 *
 * A whole value is secret if the plug-in gives it the type PASSWORD, or if its key suggests that.
 * Any other text may contain secrets, as in "//user:SECRET@host" or "password=SECRET". A config
 * provider's placeholder, such as ${file:/etc/db:password}, is not a secret (KIP-297). */
#pragma once

#include "console/model/json_strings.h"

#define CONNECTOR_SECRET_MASK "[hidden]"

/* Returns `value` itself if it is NULL or has no secret, and otherwise a masked copy. `is_password`
 * is false if the type is unknown. For free text, such as a command, `key` is "". */
const char *connector_secret_mask(struct arena *arena, const char *key, const char *value,
                                  bool is_password);
/* Masks an error or a stack trace, which may quote the unmasked `config`. The keys of `passwords`
 * are the settings of the type PASSWORD. Returns `text` or a copy. All three may be NULL. */
const char *connector_secret_scrub(struct arena *arena, const char *text, json_t *config,
                                   const json_t *passwords);
