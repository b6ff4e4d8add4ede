/* The JKS format, version 2, and its variant JCEKS, which encrypts keys differently and can also
 * hold secret keys. */
#pragma once

#include "common/base/prelude.h"

struct tls_store;

bool jks_has_magic(const struct tls_store *store);
const char *jks_read(struct tls_store *store);
