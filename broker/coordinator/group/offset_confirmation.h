/* Holds an OffsetFetch response back until the coordinator's leadership is confirmed, which Kafka
 * does not do. An application that got offset 100 from a replaced coordinator, after it had
 * committed 124 to the successor, would process 24 records twice. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"

/* Call this after reading the group at `index` of the request, which is 0 before version 8. If the
 * confirmation fails, that group's result is replaced by a retriable error. An unknown group needs
 * the confirmation too, because a successor may have created it. */
void offset_confirmation_await(struct coordinator_call *call, struct coordinator_shard *shard,
                               int32_t index);
