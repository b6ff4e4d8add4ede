/* Handles ${...} in JAAS text. jaas_read() rejects a value that is a placeholder (secret_text.h),
 * and jaas_read_section() any value that still contains "${...}". Implemented in jaas.c. */
#pragma once

#include "common/base/prelude.h"

/* Returns a copy of a JAAS file in whose quoted values "${NAME}" is replaced by the system property
 * that `java_options` defines as -DNAME=VALUE. Undefined and empty properties are left as they are.
 * The caller frees the result. Source: Java's ConfigFile and PropertyExpander. */
char *jaas_expand_properties(const char *file, const char *java_options);
/* Returns the path of the JAAS file that `java_options` names, or NULL. */
const char *jaas_find_file(struct arena *arena, const char *java_options);
/* Returns true if a config or a file has a password or client secret that is not a variable. */
bool jaas_has_password(const char *text);
