/* Tests that the facts of backups follow their snapshot through metadata, recordings and redaction.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/redact.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/features/backups/facts.h"
#include "tests/support/test_main.h"

enum { NOW_MS = 1000000, TOPIC_COUNT = 8 };

static void list_orders(struct model *m, int partition_count)
{
    struct metadata_response_partition partitions[] = {{.leader_id = 2}, {.partition_index = 1}};
    struct metadata_response_topic topic = {.name = wire_str("orders"),
                                            .partitions = {partitions, partition_count}};
    apply_metadata(
        m, &(struct metadata_response){.cluster_id = wire_str("c"), .topics = {&topic, 1}}, NOW_MS);
}

/* The leader reports only changes, so it would not repeat the backup state of an idle partition. */
static void test_added_partition_keeps_backup_state(UNUSED void **state)
{
    struct model *m = model_new();
    struct partition_backup backup = {};
    list_orders(m, 1);
    backup_facts_of_partition(model_find_partition(m, "orders", 0))->backup = &backup;
    backup_facts_of_topic(m->topics)->choice = BACKUP_CHOICE_ON;
    list_orders(m, 2);
    assert_ptr_equal(backup_of(model_find_partition(m, "orders", 0)), &backup);
    assert_null(backup_of(model_find_partition(m, "orders", 1)));
    assert_int_equal(backup_facts_of_topic(m->topics)->choice, BACKUP_CHOICE_ON);
    assert_int_equal(model_find_partition(m, "orders", 0)->leader, 2);
    model_unref(m);
}

static void test_a_recording_has_the_facts_of_every_object(UNUSED void **state)
{
    struct model *m = model_new();
    list_orders(m, 1);
    backup_facts_of_broker(broker_status_set(m, model_set_brokers(m, 1)))->foreign_owner = "west";
    backup_facts_of_topic(m->topics)->choice = BACKUP_CHOICE_OFF;
    backup_facts_of_partition(m->topics->partitions)->backup =
        &(struct partition_backup){.end_offset = 42};
    *backup_restores(m) = (struct backup_restores){
        &(struct model_restore){.topic = "orders", .key_prefix = "", .cluster_id = ""}, 1};
    model_freeze(m);
    LOCAL_BYTES(encoded);
    const struct model *read = nullptr;
    recording_encode(m, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &read), ERR_NONE);
    assert_string_equal(backup_facts_of_broker(read->brokers->status)->foreign_owner, "west");
    assert_int_equal(backup_facts_of_topic(read->topics)->choice, BACKUP_CHOICE_OFF);
    assert_int_equal(backup_of(read->topics->partitions)->end_offset, 42);
    assert_non_null(backup_find_restore(read, "orders"));
    model_unref(read);
    model_unref(m);
}

/* Redaction replaces the names by hashes, which have another order. */
static void test_redacted_topics_keep_their_restores(UNUSED void **state)
{
    struct model *m = model_new();
    struct model_restore *restores = fields_new(&m->arena, &restore_fields, TOPIC_COUNT);
    model_set_topics(m, TOPIC_COUNT);
    for (int i = 0; i < TOPIC_COUNT; i++) {
        m->topics[i].name = restores[i].topic = arena_printf(&m->arena, "t%d", i);
    }
    *backup_restores(m) = (struct backup_restores){restores, TOPIC_COUNT};
    model_freeze(m);
    const struct model *redacted = redact(m, (uint8_t[REDACT_SALT_BYTES]){1});
    FOR_EACH(t, redacted->topics, TOPIC_COUNT) {
        assert_non_null(backup_find_restore(redacted, t->name));
    }
    model_unref(redacted);
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_added_partition_keeps_backup_state),
        cmocka_unit_test(test_a_recording_has_the_facts_of_every_object),
        cmocka_unit_test(test_redacted_topics_keep_their_restores),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
