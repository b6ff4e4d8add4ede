/* Fetches schemas, one at a time and without blocking, from a registry with Confluent's REST API.
 *
 * Happy path: one request reads the schema, and one more reads each schema that it refers to. Only
 * requests that Confluent's, Redpanda's, Apicurio's and Karapace's registries share are relied on:
 * a request that fails is repeated without its optional parameters.
 *
 * Failure modes: an address that is unreachable, overloaded or refuses the credentials is replaced
 * by the next. If all fail, every fetch fails at once for SCHEMA_RETRY_MS. */
#pragma once

#include "console/features/records/formats/schema_format.h"

enum { SCHEMA_RETRY_MS = 30000 };

struct schema_registry;
struct settings;

struct schema_request {
    int32_t id;
    const char *guid;    /* If this is not "", it is used instead of the id. */
    const char *subject; /* Selects the context of the id, as in Confluent's deserializers. */
    const char *query;   /* Added to every request, or NULL. */
    const char *version; /* If this is not NULL, that version of the subject is read instead. */
    bool is_for_encoding;
};

/* Returns NULL unless `settings` (client_config.h), which must outlive the result, has
 * schema.registry.url. `timeout_ms` applies to each HTTP request. */
struct schema_registry *schema_registry_new(const struct settings *settings, int64_t timeout_ms);
void schema_registry_free(struct schema_registry *r); /* Accepts NULL. */

/* Fills `out`, which starts zeroed and whose arena the caller frees whatever the result.
 *
 * ERR_BUSY means that the same call must be repeated shortly, before any other. Other errors set
 * `error`. ERR_NOT_FOUND means that the registry does not have the schema itself. */
enum err schema_registry_fetch(struct schema_registry *r, const struct schema_request *request,
                               int64_t now_ms, struct schema_source *out, struct err_text *error);
