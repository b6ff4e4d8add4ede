/* Decodes keys and values that use the framing of Confluent's Schema Registry: a zero byte, a
 * big-endian 32-bit schema id, and the data. Schemas are fetched without blocking and are cached.
 */
#ifndef CONSOLE_RECORDS_SCHEMA_REGISTRY_H
#define CONSOLE_RECORDS_SCHEMA_REGISTRY_H

#include "console/records/message.h"

struct schema_registry;
struct settings;

/* Returns NULL unless `settings` (client_config.h), which must outlive the result, has
 * schema.registry.url. `timeout_ms` applies to each HTTP request. */
struct schema_registry *schema_registry_new(const struct settings *settings, int64_t timeout_ms);
void schema_registry_free(struct schema_registry *r); /* Accepts NULL. */

/* Decodes field->raw if it has the framing. field->decoded then points into `storage`.
 *
 * ERR_BUSY means that the schema is being fetched: repeat the same call shortly. Other errors set
 * `error`: ERR_NOT_FOUND if the registry has no such schema, ERR_UNREACHABLE if the request failed,
 * ERR_UNSUPPORTED for an unusable schema, or an error of avro_json_decode(). */
enum err schema_registry_decode(struct schema_registry *r, struct message_field *field,
                                struct bytes *storage, int64_t now_ms, struct err_text *error);

#endif
