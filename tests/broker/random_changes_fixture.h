/* Test fixture: random changes of a cluster, for tests that compare a shortcut of
 * Fetch with the full path. The topic "t" is transactional, and the others are plain. */
#pragma once

#include "common/wire/messages/create_acls.h"
#include "tests/broker/transaction_fixture.h"

enum { CHANGED_TOPICS = 4 };
extern const char *const changed_topics[CHANGED_TOPICS];

/* Starts the brokers with `settings`, and creates the topics. txn_fixture_free() frees them. */
struct txn_fixture *changes_start(uint64_t seed, int broker_count, const char *const *settings);
/* Returns a random number below `count`. */
int changes_pick(int count);
const char *changes_pick_plain_topic(void);

void changes_begin_or_end_transaction(void);
void changes_delete_records(void);
enum kafka_error changes_try_delete_records(void);
void changes_move_replicas(void); /* Requires three brokers. */
/* Deletes all ACLs, and creates `acl` unless it is NULL. */
void changes_replace_acls(struct create_acls_request_creation *acl);
/* Returns an ACL that denies a random topic to User:alice. */
struct create_acls_request_creation changes_deny_topic(void);
