/* Hides the secrets in a connector's config, which Kafka Connect returns in clear text.
 *
 * A whole value is secret if its type is PASSWORD or cannot be read. secret_text.h finds the other
 * secrets, by their keys and by patterns. */
#pragma once

#include <jansson.h>

#include "console/core/text/secret_text.h"

struct connector_secrets {
    /* Maps a plug-in's class to an object whose keys are its passwords; those of "" apply to every
     * class. The functions below add each class that they lack as null, for the caller to read. */
    json_t *types;
    json_t *configs[3]; /* Unmasked versions of one connector's config, or NULL. */
};

enum connector_secrecy { CONNECTOR_PLAIN, CONNECTOR_UNTYPED, CONNECTOR_PASSWORD };

/* Returns the highest secrecy that the types give `key` in any of the configs. */
enum connector_secrecy connector_secret_classify(const struct connector_secrets *s,
                                                 const char *key);
/* Returns true if some setting is masked only because its type is unknown. */
bool connector_secret_lacks_types(const struct connector_secrets *s);
/* Like secret_text_mask(), with the types of `s`. */
const char *connector_secret_mask(struct arena *arena, const char *key, const char *value,
                                  const struct connector_secrets *s);
/* Masks an error or a stack trace, which may quote the configs. Returns `text` or a copy. */
const char *connector_secret_scrub(struct arena *arena, const char *text,
                                   const struct connector_secrets *s);
