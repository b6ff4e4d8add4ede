/* A JSON Schema with the schemas that it refers to, and the resolution of its references.
 *
 * Source: drafts 4 to 2020-12 at json-schema.org; RFC 3986 for URIs; RFC 6901 for JSON Pointer. */
#pragma once

#include "console/features/records/formats/json_input.h"
#include "console/features/records/formats/schema_format.h"

/* A schema that names no known draft gets the keywords of all drafts. */
enum json_draft { JSON_DRAFT_4, JSON_DRAFT_6, JSON_DRAFT_7, JSON_DRAFT_2019, JSON_DRAFT_2020 };

/* A document, or a subschema with an $id of its own. */
struct json_resource {
    json_t *root;
    const char *name; /* Under which the registry refers to a document; otherwise equal to `uri`. */
    const char *uri;  /* The base of its references, without a fragment. It may be relative. */
    enum json_draft draft;
    json_t *anchors; /* Subschemas by name. */
};

struct json_schema {
    struct arena arena;
    struct json_input input; /* Reads the numbers in the documents. */
    json_t *documents;
    struct json_resource **resources; /* The first is the schema itself. */
    size_t resource_count;
    bool exceeds_limits; /* Some resources are missing, so no value can be validated. */
};

/* Returns NULL, and sets `error`, if a file is not JSON. */
struct json_schema *json_schema_parse(const struct schema_source *source, struct err_text *error);
void json_schema_free(struct json_schema *s); /* Accepts NULL. */

/* Returns the resource whose root is `subschema`, or else `outer`. */
const struct json_resource *json_schema_enter(const struct json_schema *s,
                                              const struct json_resource *outer,
                                              const json_t *subschema);
/* Returns the subschema that a reference in *resource names, and stores its resource there. Returns
 * NULL if there is none; nothing is fetched. */
json_t *json_schema_resolve(const struct json_schema *s, const char *reference,
                            const struct json_resource **resource);
