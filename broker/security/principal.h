/* The identity of a client, such as User:alice (Kafka's KafkaPrincipal).
 *
 * A principal is immutable and reference-counted, because a delayed request must keep its principal
 * when its connection authenticates again. Use principals only on the event-loop thread. */
#pragma once

#include "common/wire/wire.h"

struct principal {
    int refs;
    bool is_from_token; /* The client logged in with a delegation token. Set it before sharing. */
    char *token_requester; /* The token's requester, or NULL. Set before sharing; not forwarded. */
    const char *name;      /* The part of `text` after the type and the colon: "alice". */
    char text[];           /* The form that ACLs, super.users and log messages use: "User:alice". */
};

/* Returns User:`name` with one reference. Returns NULL if the name is not valid UTF-8 or exceeds
 * the 32,767 bytes of a protocol string. */
struct principal *principal_new_user(const char *name);
/* Returns User:ANONYMOUS, the principal of an unauthenticated client, with one reference. */
struct principal *principal_new_anonymous(void);
struct principal *principal_ref(struct principal *principal);
/* Releases one reference. Does nothing if `principal` is NULL. */
void principal_unref(struct principal *principal);

struct image;
/* Returns true if the principal, or the requester of its delegation token, is blocked. */
bool principal_is_blocked(const struct principal *principal, const struct image *image);

/* Serializes a principal into `arena` for an Envelope request (KIP-590), as an int16 version and
 * DefaultPrincipalData. Source: Kafka's DefaultKafkaPrincipalBuilder. */
struct wire_bytes principal_serialize(const struct principal *principal, struct arena *arena);
/* Returns the principal with one reference, or NULL if `bytes` is null or malformed. */
struct principal *principal_deserialize(struct wire_bytes bytes);
