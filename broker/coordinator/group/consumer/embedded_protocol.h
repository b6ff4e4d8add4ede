/* Subscriptions and assignments of the classic protocol type "consumer". Each starts with an int16
 * version. Later versions only append fields, so an unknown one is read as the newest known one. */
#pragma once

#include "broker/coordinator/group/consumer/consumer_group.h"
#include "common/base/prelude.h"
#include "common/wire/messages/consumer_protocol_assignment.h"

struct embedded_assignment {
    int16_t version;
    struct consumer_protocol_assignment value;
};

/* These convert an assignment as it is. The first returns false for malformed bytes. */
bool embedded_assignment_read(struct wire_bytes bytes, struct arena *arena,
                              struct embedded_assignment *out);
struct wire_bytes embedded_assignment_write(const struct embedded_assignment *assignment,
                                            struct arena *arena);

/* Partitions that do not exist are left out. The decoders return false, and add nothing, for
 * malformed bytes. */

/* Sets the topics and the rack in `metadata`, and adds the partitions that the member reports. */
bool embedded_subscription_decode(const struct groups *service, struct wire_bytes bytes,
                                  struct arena *arena, member_metadata *metadata,
                                  struct partition_set *owned);
/* Also fails if the assignment has user data, which a server-side assignor could not maintain. */
bool embedded_assignment_decode(const struct groups *service, struct wire_bytes bytes,
                                struct arena *arena, struct partition_set *assigned);
/* Encodes a classic member's assigned partitions, in the version of its subscription. */
struct wire_bytes embedded_assignment_encode(const struct modern_member *member,
                                             struct arena *arena);
/* Returns a classic member's subscription for a client-side assignor, or NULL if it has none. */
const struct wire_bytes *embedded_subscription_for(const struct modern_member *member,
                                                   struct wire_str protocol);
/* Returns true if all classic members of the group support the client-side assignor. */
bool embedded_protocol_is_shared(const struct modern_group *group, struct wire_str protocol);
