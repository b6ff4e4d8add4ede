/* Reads a private key for code that uses OpenSSL itself. Implemented in tls_pem.c. */
#pragma once

#include <openssl/evp.h>

#include "common/base/prelude.h"

/* Returns the first key in at most 16 MiB of PEM text, or NULL if there is none or the password is
 * wrong. `password` may be NULL. Free the key with EVP_PKEY_free(). */
EVP_PKEY *net_tls_read_private_key(const void *pem, size_t size, const char *password);
