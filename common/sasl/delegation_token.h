/* The secret of a delegation token (KIP-48). It is never stored: every node derives it from the
 * token's id and delegation.token.secret.key. Source: Kafka's DelegationTokenManager. */
#pragma once

#include "common/base/prelude.h"

enum { DELEGATION_TOKEN_HMAC_BYTES = 64 };

/* Computes HMAC-SHA-512 of the id. Its base64 form is the SCRAM password of the token. */
void delegation_token_hmac(const char *secret_key, const char *token_id,
                           uint8_t hmac[DELEGATION_TOKEN_HMAC_BYTES]);
