/* Reads PKCS 12 stores (RFC 7292). OpenSSL's PKCS12_parse() is not enough for those that Java uses:
 * they can have several keys, a separate password for the keys, and certificates that belong to no
 * chain. */
#pragma once

#include "common/base/prelude.h"

struct tls_store;

const char *pkcs12_read(struct tls_store *store);
