/* SyncGroup and Heartbeat. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/kafka_error.h"

struct coordinator_call;
struct groups;
struct member;

void group_sync(struct groups *service, struct coordinator_call *call);
void group_heartbeat(struct groups *service, struct coordinator_call *call);

void group_fill_sync_error(struct coordinator_call *call, enum kafka_error error);

void group_respond_sync(struct member *member, enum kafka_error error);
