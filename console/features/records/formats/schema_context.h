/* The contexts of Confluent's registry, each of which has its own subjects and ids. A subject
 * outside the default context has a name such as ":.shop:money".
 *
 * Source: QualifiedSubject.qualifySubjectWithParent in Confluent's schema-registry. */
#pragma once

#include "common/base/prelude.h"

/* Returns the subject that a reference means. One that names no context is in that of `parent`, the
 * subject of the referring schema, which may be NULL. */
const char *schema_context_qualify(const char *parent, const char *subject, struct arena *arena);
