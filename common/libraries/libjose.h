/* The functions of libjose that sign and verify OAuth tokens. */
#pragma once

#include <dependencies.h>
#include <jansson.h>
#include <openssl/evp.h>

#include "common/libraries/libraries.h"

#if HAVE_JOSE
#include <jose/jose.h>
#include <jose/openssl.h>
#else
/* These types only let the callers compile. Such a build refuses the settings that lead to them. */
typedef size_t jose_b64_dec_buf(const void *, size_t, void *, size_t);
typedef json_t *jose_b64_dec_load(const json_t *);
typedef json_t *jose_b64_enc_dump(const json_t *);
typedef bool jose_jws_sig(void *, json_t *, json_t *, const json_t *);
typedef bool jose_jws_ver(void *, const json_t *, const json_t *, const json_t *, bool);
typedef json_t *jose_openssl_jwk_from_EVP_PKEY(void *, EVP_PKEY *);
#endif

#define LIBJOSE_SYMBOLS(X)                                                                         \
    X(jose_b64_dec_buf)                                                                            \
    X(jose_b64_dec_load)                                                                           \
    X(jose_b64_enc_dump)                                                                           \
    X(jose_jws_sig)                                                                                \
    X(jose_jws_ver)                                                                                \
    X(jose_openssl_jwk_from_EVP_PKEY)

struct libjose {
    LIBJOSE_SYMBOLS(LIBRARY_MEMBER)
};

/* Requires that library_jose can be loaded. */
const struct libjose *libjose(void);
