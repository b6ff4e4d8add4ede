/* Gives the API layer a large streams group's encoded endpoints, which all responses share. */
#pragma once

#include "common/wire/wire.h"

struct groups;

/* In a heartbeat's response: the member needs the encoded list. No group has this epoch, so a
 * member that receives it asks again in its next heartbeat. */
enum { ENDPOINT_EPOCH_PENDING = -1 };
/* A response without the list ends with a null array and an empty set of tagged fields. */
enum { ENDPOINTS_NULL_TAIL_BYTES = 2 };

/* Returns the bytes that replace that end, and sets *epoch. They are borrowed until the caller
 * returns to the event loop. Returns NULL if they are not ready. */
const struct slice *groups_encoded_endpoints(struct groups *service, struct wire_str group_id,
                                             int32_t *epoch);
