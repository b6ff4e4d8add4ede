/* Test fixture: members of group "g" on a simulated broker, and topic "orders" with four
 * partitions.
 *
 * A set of partitions is a bit mask. Bits 0 to 7 belong to "orders", and bits 8 to 15 to any other
 * topic. Functions return Kafka error codes unless stated. */
#pragma once

#include "common/wire/kafka_error.h"
#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/consumer_group_heartbeat.h"
#include "tests/broker/single_broker_fixture.h"

enum { NO_LIST = -1, OTHER_TOPIC = 0x100, REBALANCE_TIMEOUT_MS = 20000 };

struct group_fixture {
    struct one_broker *broker;
    struct raw_conn *conn;
    struct arena arena;
    struct uuid orders;
};

/* `setting` is NULL, or a further "KEY=VALUE" for the broker. */
struct group_fixture *group_fixture_new(const char *setting);
void group_fixture_free(struct group_fixture *f);
void *call(struct group_fixture *f, int16_t key, int16_t version, const void *request);
void wait_ms(struct group_fixture *f, int64_t ms);
struct uuid create_topic(struct group_fixture *f, const char *name, int32_t partitions);
/* Discards the coordinator's state, and loads it again from the log. */
void reload(struct group_fixture *f);

struct join {
    const char *id;
    const char *instance;
    const char *regex;    /* NULL subscribes to "orders" by name. */
    const char *assignor; /* NULL means "range". */
};

struct outcome {
    int16_t error;
    int32_t epoch;
    int partitions; /* NO_LIST if the response has no assignment. */
    int32_t interval_ms;
};

struct consumer_group_heartbeat_request *heartbeat_request(struct group_fixture *f, const char *id,
                                                           int32_t epoch, int owned);
struct outcome send_heartbeat(struct group_fixture *f,
                              const struct consumer_group_heartbeat_request *request);
struct outcome heartbeat(struct group_fixture *f, const char *id, int32_t epoch, int owned);
struct outcome join_with(struct group_fixture *f, struct join spec);
#define JOIN(f, ...) join_with(f, (struct join){.id = __VA_ARGS__})
#define EXPECT(outcome_, epoch_, partitions_)                                                      \
    do {                                                                                           \
        struct outcome seen = (outcome_);                                                          \
        assert_int_equal(seen.error, KAFKA_NONE);                                                  \
        assert_int_equal(seen.epoch, epoch_);                                                      \
        assert_int_equal(seen.partitions, partitions_);                                            \
    } while (0)

const struct consumer_group_describe_response_group *describe(struct group_fixture *f);
/* Returns "TYPE STATE" from ListGroups, or "" if the group does not exist. */
const char *listed(struct group_fixture *f);
/* Commits offset 7 of the partitions, and checks that they all get the same error code. */
int16_t commit(struct group_fixture *f, int16_t version, const char *id, int32_t epoch,
               int partitions);
/* Commits an offset of "orders" for member "a", in a new transaction. */
int16_t commit_in_transaction(struct group_fixture *f, int16_t version, int32_t epoch,
                              int32_t partition);
/* Allows everything on the resource to another user only. */
void hide(struct group_fixture *f, int8_t type, const char *name);
/* Returns the offset of orders-0, or a negated error code. */
int64_t fetch_offset(struct group_fixture *f, const char *id, int32_t epoch);
/* Lists the partitions of "orders" in the mask, and returns their number. */
int32_t list_partitions(struct group_fixture *f, int mask, int32_t **partitions);
