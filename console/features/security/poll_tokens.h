/* Reads the responses about delegation tokens (KIP-48). A token's HMAC is its password, so it never
 * enters a snapshot, a plan or the change journal. */
#pragma once

#include "common/wire/messages/describe_delegation_token.h"
#include "console/features/security/facts.h"

/* The request for every token that the console's user may see. */
extern const struct describe_delegation_token_request tokens_request_all;

/* Limits a time from a broker, which may be any number, to the years 1970 to 9999. */
int64_t tokens_bounded_time(int64_t at_ms);
/* Copies a listed token into `arena`, without its HMAC. */
struct model_token tokens_read(struct arena *arena,
                               const struct describe_delegation_token_response_token *from);
/* Returns a static sentence with the cause and the remedy of a token API's error, or NULL. */
const char *tokens_explain_error(enum kafka_error code);
/* Says why a listing that had the error `code`, or none, does not contain the token `id`. */
void tokens_describe_absence(enum kafka_error code, const char *id, struct err_text *text);
