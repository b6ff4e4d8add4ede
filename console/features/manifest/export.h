/* Turns a snapshot into a manifest; see manifest.h. */
#pragma once

#include <jansson.h>

#include "console/core/snapshot/model.h"

/* Parses a list such as "acls,quotas" into one bit per index of manifest_sections. NULL selects all
 * sections. Returns false, with an error in `text`, if a name is unknown. */
bool export_parse_sections(const char *list, unsigned *sections, struct err_text *text);
/* Returns the objects of `sections` that `prefix` covers, in a stable order; the caller owns the
 * result. For its sections, `m` needs the topics' overrides, a broker's configs, the ACLs and the
 * quotas. If anything is missing, the key "incomplete" lists the reasons, starting with `known_gap`
 * unless that is NULL. */
json_t *export_manifest(const struct model *m, unsigned sections, const char *prefix,
                        const char *known_gap);
/* Returns false if writing fails. */
bool export_print_yaml(json_t *manifest, FILE *to);
