/* Test fixture: share consumers of the group "g" on a simulated cluster, which read t-0. They use
 * the partition leader without joining the group. Results are text: an error name, "", or acquired
 * ranges with their delivery counts, such as "0-9x1 12-12x2". */
#pragma once

#include "broker/share/share.h"
#include "common/wire/messages/share_fetch.h"
#include "tests/broker/transaction_fixture.h"

#define STATE_TOPIC "__share_group_state"

enum { SHARE_CONSUMERS_MAX = 4 };

struct share_consumer {
    struct share_fixture *f;
    struct raw_conn *conn;
    struct share_fetch_request request; /* The next request. A test may change its fields. */
    const struct share_fetch_response *response; /* The last one. */
};

struct share_fixture {
    struct txn_fixture *txn; /* Has the cluster and the arena. */
    struct three_brokers *cluster;
    struct uuid topic_id;
    struct share_consumer consumers[SHARE_CONSUMERS_MAX];
    int consumer_count;
};

/* The group's share.auto.offset.reset is "earliest". With 3 brokers, t-0 and the share coordinator
 * have different leaders. */
struct share_fixture *share_fixture_new(int brokers);
struct share_fixture *share_fixture_new_on(struct txn_fixture *txn); /* Takes over `txn`. */
void share_fixture_free(struct share_fixture *f);
/* Creates a topic with one partition that the leader of t-0 does not lead, if that is possible. */
void create_topic_elsewhere(struct share_fixture *f, const char *name);
void set_config(struct share_fixture *f, int8_t type, const char *name, const char *key,
                const char *value);
void set_group_config(struct share_fixture *f, const char *key, const char *value);
void set_share_version(struct share_fixture *f, int16_t level);
void initialize_state(struct share_fixture *f, const struct uuid *topic_id, int32_t state_epoch,
                      int64_t start_offset);
/* Returns the stored "START_OFFSET+COMPLETE_COUNT". */
const char *stored_state(struct share_fixture *f);
/* Produces one batch. Each key is "key", and each value has `value_bytes` zeros. */
void produce_batch(struct share_fixture *f, const char *topic, int count, int32_t value_bytes);
void delete_records(struct share_fixture *f, int64_t offset);
const struct share_statistics *leader_statistics(struct share_fixture *f);

/* Connects to the leader of t-0. The first request opens a session. */
struct share_consumer *consumer_new(struct share_fixture *f, const char *member_id);
void disconnect(struct share_consumer *c);
/* Sends c->request. `acknowledgements` is text such as "0-4:1 5-7:213", with one type for a batch
 * or one for each offset. */
void send_fetch(struct share_consumer *c, const char *acknowledgements);
const char *receive_fetch(struct share_consumer *c);
bool has_response(const struct share_consumer *c);
const char *fetch(struct share_consumer *c);
/* Acknowledges records with a ShareFetch request that asks for none. */
const char *acknowledge(struct share_consumer *c, const char *acknowledgements);

#define EXPECT(actual, expected) assert_string_equal(actual, expected)
