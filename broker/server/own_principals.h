/* Derives the principals that other nodes give this node's connections. It applies this node's
 * rules for the listener to its own credentials, because a broker may not have connected to any
 * other. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/wire.h"

struct ping_request;

/* Likewise embedded: this node's principals on the controller and inter-broker listeners. */
struct own_principals {
    struct arena arena;
    struct wire_str names[2]; /* NUL-terminated; empty if unknown */
    int64_t refresh_ms;
};

/* Implements controller_writer.describe_self. `ctx` is the broker, which owns the result's array.
 */
void own_principals_describe(void *ctx, struct ping_request *out);
