/* Finds a delegation token by its HMAC, which the metadata does not contain, and counts the tokens
 * of each requester. Only the active controller has an index. It follows the controller's image:
 * the owner reports each token that it is about to change, whether or not the change then happens.
 */
#pragma once

#include "broker/metadata/security_entries.h"

struct token_index;

/* Returns an index that is out of date. `secret_key` is borrowed. */
struct token_index *token_index_new(const char *secret_key);
void token_index_free(struct token_index *index); /* Accepts NULL. */

/* Notes that the token with this id may be created or removed. `index` may be NULL. */
void token_index_invalidate(struct token_index *index, const char *id);
/* Compares one token with the image. Returns false if the index is already up to date. */
bool token_index_update_one(struct token_index *index, const struct image *image);

/* The remaining functions require an index that is up to date. */

/* Returns the id of the token that has this HMAC, or NULL. */
const char *token_index_find(const struct token_index *index, struct wire_bytes hmac);
/* Returns the total weight of the tokens that a principal has created. */
int64_t token_index_weight_of(const struct token_index *index, const char *requester);
/* A token weighs 1, and 1 more for every 512 bytes that its principals occupy. */
int64_t token_index_weigh(const struct image_token *token);
