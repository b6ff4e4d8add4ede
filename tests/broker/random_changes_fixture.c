#include "tests/broker/random_changes_fixture.h"

#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/delete_acls.h"
#include "common/wire/messages/delete_records.h"

enum { PRODUCER_EPOCH = 1 };

const char *const changed_topics[CHANGED_TOPICS] = {"t", "u", "v", "w"};

static struct txn_fixture *f;
static int32_t txn_sequence;

struct txn_fixture *changes_start(uint64_t seed, int broker_count, const char *const *settings)
{
    f = txn_fixture_new_on(three_brokers_new_with(seed, broker_count, settings));
    f->timeout_ms = 900000; /* A transaction may stay open for the whole test. */
    assert_int_equal(init_producer(f, -1), KAFKA_NONE);
    txn_sequence = 0;
    for (int i = 1; i < CHANGED_TOPICS; i++) {
        brokers_create_topic(f->cluster, changed_topics[i]);
    }
    return f;
}

int changes_pick(int count)
{
    return (int)(env_random(sim_node_env(f->cluster->client)) % (uint64_t)count);
}

const char *changes_pick_plain_topic(void)
{
    return changed_topics[1 + changes_pick(CHANGED_TOPICS - 1)];
}

void changes_begin_or_end_transaction(void)
{
    if (strcmp(txn_state(f), "Ongoing") == 0) {
        assert_int_equal(end_txn(f, 3, PRODUCER_EPOCH, changes_pick(2)), KAFKA_NONE);
    } else {
        assert_int_equal(add_partition(f, PRODUCER_EPOCH), KAFKA_NONE);
        assert_int_equal(produce(f, 9, PRODUCER_EPOCH, txn_sequence++), KAFKA_NONE);
    }
}

enum kafka_error changes_try_delete_records(void)
{
    const char *name = changes_pick_plain_topic();
    struct delete_records_request_partition partition = {0, -1};
    struct delete_records_request_topic topic = {wire_str(name), {&partition, 1}};
    const struct delete_records_response *out = call_leader(
        f, name, WIRE_DELETE_RECORDS, 2, &(struct delete_records_request){{&topic, 1}, 30000});
    return out->topics.items->partitions.items->error_code;
}

void changes_delete_records(void)
{
    assert_int_equal(changes_try_delete_records(), KAFKA_NONE);
}

void changes_move_replicas(void)
{
    int first = changes_pick(THREE_BROKERS);
    int32_t ids[] = {first + 1, (first + 1) % 3 + 1, (first + 2) % 3 + 1};
    const char *name = changed_topics[changes_pick(CHANGED_TOPICS)];
    brokers_reassign(f->cluster, name, ids, 2 + changes_pick(2));
    brokers_run(f->cluster, 3000);
}

void changes_replace_acls(struct create_acls_request_creation *acl)
{
    struct delete_acls_request_filter all = {ACL_ANY,       WIRE_STR_NULL, ACL_ANY, WIRE_STR_NULL,
                                             WIRE_STR_NULL, ACL_ANY,       ACL_ANY};
    call_leader(f, "t", WIRE_DELETE_ACLS, 3, &(struct delete_acls_request){{&all, 1}});
    if (acl != NULL) {
        const struct create_acls_response *out =
            call_leader(f, "t", WIRE_CREATE_ACLS, 3, &(struct create_acls_request){{acl, 1}});
        assert_int_equal(out->results.items->error_code, KAFKA_NONE);
    }
}

struct create_acls_request_creation changes_deny_topic(void)
{
    return (struct create_acls_request_creation){
        ACL_TOPIC,     wire_str(changed_topics[changes_pick(CHANGED_TOPICS)]),
        ACL_LITERAL,   wire_str("User:alice"),
        wire_str("*"), ACL_READ,
        ACL_DENY};
}
