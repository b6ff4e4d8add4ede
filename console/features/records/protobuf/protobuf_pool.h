/* A set of Protobuf types, read from descriptors (google/protobuf/descriptor.proto). Descriptors
 * are untrusted: their nesting, their names and the pool's memory are limited. */
#pragma once

#include "console/features/records/protobuf/protobuf_message.h"

/* A FileDescriptorSet of the files that schemas import without a reference: the well-known types
 * and builtin_imports.txt. Each file follows its imports. */
extern const struct wire_bytes protobuf_builtin_imports;

struct protobuf_pool;

struct protobuf_pool *protobuf_pool_new(void);
void protobuf_pool_free(struct protobuf_pool *pool); /* Accepts NULL. */
size_t protobuf_pool_bytes(const struct protobuf_pool *pool);

/* Copies the types of a FileDescriptorSet. The first definition of a name is kept. Returns false,
 * and sets `error`, if the set is invalid; the pool can then only be freed. */
bool protobuf_pool_add_set(struct protobuf_pool *pool, struct wire_bytes set,
                           struct err_text *error);
/* Adds the built-in files that are imported, and resolves type names. Call it once, after the last
 * set and before the functions below. Fails like protobuf_pool_add_set(). */
bool protobuf_pool_link(struct protobuf_pool *pool, struct err_text *error);

/* Returns the message with a full name, or NULL. */
const struct protobuf_type *protobuf_pool_find(const struct protobuf_pool *pool,
                                               struct wire_bytes name);
/* Returns a type without fields whose nested types are the messages of the last file added. */
const struct protobuf_type *protobuf_pool_last_file(const struct protobuf_pool *pool);
