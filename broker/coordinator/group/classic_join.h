/* JoinGroup and the join phase of a classic rebalance. */
#pragma once

#include "broker/coordinator/group/classic_group.h"
#include "common/base/prelude.h"

void group_join(struct groups *service, struct coordinator_call *call);

/* Starts a rebalance and logs `reason`. If one is in progress, tries to complete its join phase. */
void group_rebalance(struct classic_group *group, const char *reason);
void group_try_complete_join(struct classic_group *group);
void group_fill_join_error(struct coordinator_call *call, enum kafka_error error,
                           const char *member_id);

void group_respond_join(struct member *member, enum kafka_error error);

void group_set_state(struct classic_group *group, enum group_state state);
/* Writes the record of an empty group, and logs a failure. */
void group_store_empty(struct classic_group *group);
