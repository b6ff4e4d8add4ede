/* Turns a snapshot into a manifest; see manifest.h. */
#pragma once

#include <jansson.h>

#include "console/model/snapshot/model.h"

/* Returns the objects that `prefix` covers, in a stable order; the caller owns the result. `m`
 * needs the topics' overrides, a broker's configs, the ACLs and the quotas. If anything is missing,
 * the key "incomplete" lists the reasons, starting with `known_gap` unless that is NULL. */
json_t *export_manifest(const struct model *m, const char *prefix, const char *known_gap);
/* Returns false if writing fails. */
bool export_print_yaml(json_t *manifest, FILE *to);
