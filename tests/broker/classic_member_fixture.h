/* Test fixture: members of the classic protocol in the group of consumer_group_fixture.h. */
#pragma once

#include "common/wire/messages/sync_group.h"
#include "tests/broker/consumer_group_fixture.h"

/* A dynamic member of the classic protocol, with a connection of its own. */
struct classic {
    struct group_fixture *fixture;
    struct raw_conn *conn;
    const char *assignor;
    struct wire_str topics[2];
    struct wire_str id;
    int32_t generation;
    int32_t request_id; /* Of its JoinGroup request. */
};

struct classic classic_new(struct group_fixture *f, const char *assignor);
void classic_send_join(struct classic *c);
void classic_await_join(struct classic *c);
struct sync_group_request_assignment classic_plan(const struct classic *c, int orders);
/* Returns the partitions that the member receives. "t" is OTHER_TOPIC. */
int classic_sync(const struct classic *c, struct sync_group_request_assignment *plan,
                 int32_t count);
/* The only member joins, and proposes the partitions `orders` and t-0 for itself. */
int classic_rebalance(struct classic *c, int orders);
enum kafka_error classic_heartbeat(const struct classic *c);
enum kafka_error classic_commit(const struct classic *c, int partitions);
void classic_leave(struct classic *c);
/* Returns what the leader receives. The follower has joined, but has not sent SyncGroup. */
int classic_rebalance_pair(struct classic *leader, struct classic *follower);
