/* Tests that a node exits with code 3 when it finds metadata that it does not support. At startup,
 * it must do so before changing any file. Feature levels and record type numbers are those of
 * Apache Kafka 4.4.0. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/record_serde.h"
#include "broker/metadata/release_level.h"
#include "broker/metadata/stored_tables.h"
#include "broker/quorum/quorum_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/crc32c.h"
#include "common/wire/messages/register_broker_record.h"
#include "common/wire/messages/register_controller_record.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

#define LOG_DIR       "/data/a/__cluster_metadata-0"
#define SEGMENT       LOG_DIR "/00000000000000000000.log"
#define ZERO_SNAPSHOT LOG_DIR "/00000000000000000000-0000000000.checkpoint"
/* Builds a serialized metadata record from a string literal. Its bytes are the frame version, the
 * record type, the record version and then the body. */
#define RECORD(text)                                                                               \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }

static const struct wire_bytes share_on = RECORD("\1\14\0\16share.version\0\3\0");
static const struct wire_bytes share_off = RECORD("\1\14\0\16share.version\0\0\0");
static const struct wire_bytes level_25 = RECORD("\1\14\0\21metadata.version\0\31\0");
static const struct wire_bytes level_34 = RECORD("\1\14\0\21metadata.version\0\42\0");
static const struct wire_bytes unknown_type = RECORD("\1\77\0");
static const struct wire_bytes topic_v9 = RECORD("\1\2\11");
static const struct wire_bytes no_op = RECORD("\1\24\0\0");
static const struct wire_bytes begin_transaction = RECORD("\1\27\0\0");
static const struct wire_bytes abort_transaction = RECORD("\1\31\0\0");

static const struct {
    const struct wire_bytes *record;
    const char *message;
} cases[] = {
    {&share_on, "share.version=3 (supported: 0 to 2)"},
    {&level_34, "metadata.version=34 (supported: 17 to 33)"},
    {&unknown_type, "record type 63 is unknown"},
    {&topic_v9, "TopicRecord version 9"},
};
enum { CASE_COUNT = sizeof cases / sizeof cases[0], NOT_CONTROL = -1 };

/* Appends a batch with `copies` identical records to the file at `path`, creating the file if
 * needed. */
static void append_batch(struct one_broker *b, const char *path, int control_type,
                         struct wire_bytes value, int copies)
{
    struct bytes file = {0};
    struct batch_builder builder;
    struct batch last;
    batch_builder_init(&builder);
    builder.leader_epoch = 0;
    sim_disk_get(b->node, path, &file);
    for (size_t at = 0; at < file.size; at += last.size) {
        assert_int_equal(batch_parse(file.data + at, file.size - at, &last, NULL), ERR_NONE);
        builder.base_offset = last.base_offset + last.last_offset_delta + 1;
        builder.leader_epoch = last.partition_leader_epoch;
    }
    const uint8_t key[4] = {0, 0, 0, (uint8_t)control_type};
    bool control = control_type != NOT_CONTROL;
    builder.flags = control ? BATCH_CONTROL : 0;
    for (int i = 0; i < copies; i++) {
        batch_builder_add(&builder, 5, (struct wire_bytes){key, control ? 4 : -1}, value, NULL, 0);
    }
    assert_int_equal(batch_build(&builder, &file, NULL), ERR_NONE);
    sim_disk_put(b->node, path, file.data, file.size);
    batch_builder_free(&builder);
    bytes_free(&file);
}

static void append_to_log(struct one_broker *b, struct wire_bytes record)
{
    append_batch(b, SEGMENT, NOT_CONTROL, record, 1);
}

static void write_snapshot(struct one_broker *b, const char *path, struct wire_bytes record)
{
    static const uint8_t zeros[11];
    append_batch(b, path, CONTROL_SNAPSHOT_HEADER, (struct wire_bytes){zeros, 11}, 1);
    append_batch(b, path, NOT_CONTROL, level_25, 1);
    append_batch(b, path, NOT_CONTROL, record, 1);
    append_batch(b, path, CONTROL_SNAPSHOT_FOOTER, (struct wire_bytes){zeros, 3}, 1);
}

static void hash_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    uint64_t *hash = ctx;
    *hash = *hash * 31 + crc32c(path, strlen(path)) + (size > 0 ? crc32c(data, size) : 0);
}

static void assert_rejected(const struct one_broker *b, const char *message)
{
    assert_true(b->stopped);
    assert_int_equal(b->code, BROKER_EXIT_REFUSED);
    if (strstr(b->broker->why, message) == NULL) {
        fail_msg("expected \"%s\" in \"%s\"", message, b->broker->why);
    }
}

static void assert_start_rejected(struct three_brokers *t, int32_t id, const char *message)
{
    struct one_broker *b = brokers_get(t, id);
    uint64_t before = 0;
    uint64_t after = 0;
    /* Remove the lock file, as Kafka does when it shuts down. */
    sim_disk_remove(b->node, "/data/a/.lock");
    sim_disk_walk(b->node, "/data", hash_file, &before);
    brokers_start(t, id);
    assert_rejected(b, message);
    sim_disk_walk(b->node, "/data", hash_file, &after);
    assert_int_equal(before, after);
    brokers_kill(t, id);
}

static struct three_brokers *killed_node(void)
{
    struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
    brokers_kill(t, 1);
    return t;
}

static void empty_log(struct one_broker *b)
{
    sim_disk_remove(b->node, LOG_DIR);
    sim_disk_mkdir(b->node, LOG_DIR);
}

static void start_is_rejected_without_a_write(void **state)
{
    (void)state;
    static const char *const snapshots[] = {LOG_DIR "/00000000000000000100-0000000001.checkpoint",
                                            ZERO_SNAPSHOT, "/data/a/bootstrap.checkpoint"};
    for (int i = 0; i < CASE_COUNT; i++) {
        struct three_brokers *t = killed_node();
        struct one_broker *b = brokers_get(t, 1);
        append_to_log(b, *cases[i].record);
        assert_start_rejected(t, 1, cases[i].message);
        for (size_t k = 0; k < sizeof snapshots / sizeof snapshots[0]; k++) {
            empty_log(b);
            write_snapshot(b, snapshots[k], *cases[i].record);
            assert_start_rejected(t, 1, cases[i].message);
        }
        three_brokers_free(t);
    }
}

static void the_error_names_the_commands(void **state)
{
    (void)state;
    struct three_brokers *t = killed_node();
    append_to_log(brokers_get(t, 1), share_on);
    append_to_log(brokers_get(t, 1), level_34);
    assert_start_rejected(t, 1, "downgrade-feature share.version=2`");
    assert_start_rejected(t, 1, "downgrade-feature metadata.version=33`");
    three_brokers_free(t);
}

static void kraft_version_is_checked(void **state)
{
    (void)state;
    static const struct wire_bytes level_2 = RECORD("\0\0\0\2\0");
    struct three_brokers *t = killed_node();
    append_batch(brokers_get(t, 1), SEGMENT, CONTROL_KRAFT_VERSION, level_2, 1);
    assert_start_rejected(t, 1, "kraft.version=2");
    three_brokers_free(t);
}

static void only_the_final_state_counts(void **state)
{
    (void)state;
    struct three_brokers *t = killed_node();
    struct one_broker *b = brokers_get(t, 1);
    write_snapshot(b, ZERO_SNAPSHOT, share_on);
    append_to_log(b, share_on);
    /* Add enough no-op records that the broker cannot replay the log in a single step. */
    append_batch(b, SEGMENT, NOT_CONTROL, no_op, 10000);
    append_to_log(b, share_off);
    append_to_log(b, begin_transaction);
    append_to_log(b, level_34);
    append_to_log(b, abort_transaction);
    brokers_start(t, 1);
    assert_true(b->ready);
    three_brokers_free(t);
}

static void a_snapshot_supersedes_earlier_records(void **state)
{
    (void)state;
    struct three_brokers *t = killed_node();
    struct one_broker *b = brokers_get(t, 1);
    append_to_log(b, unknown_type);
    write_snapshot(b, LOG_DIR "/00000000000000000100-0000000001.checkpoint", no_op);
    brokers_start(t, 1);
    assert_true(b->ready);
    three_brokers_free(t);
}

static void a_new_cluster_takes_its_levels_from_the_zero_snapshot(void **state)
{
    (void)state;
    struct three_brokers *t = killed_node();
    struct one_broker *b = brokers_get(t, 1);
    empty_log(b);
    write_snapshot(b, ZERO_SNAPSHOT, no_op);
    brokers_start(t, 1);
    assert_true(b->ready);
    assert_int_equal(image_feature_level(b->broker->image, "metadata.version"), 25);
    three_brokers_free(t);
}

static void ignore_committed(void *ctx, const struct quorum_committed *committed)
{
    (void)ctx;
    (void)committed;
}

/* Makes the active controller commit `record` without applying it, to imitate a controller of a
 * newer release. Returns that controller's node id. */
static int32_t commit_from_leader(struct three_brokers *t, struct wire_bytes record)
{
    static struct quorum_events events;
    events = *metadata_publisher_quorum_events();
    events.committed = ignore_committed;
    brokers_run(t, 2000);
    int32_t leader = brokers_active_controller(t);
    struct quorum *quorum = brokers_get(t, leader)->broker->quorum;
    quorum->events = &events;
    struct quorum_record row = {record.data, (size_t)record.size};
    int64_t offset = 0;
    assert_int_equal(quorum_append(quorum, quorum_epoch(quorum), &row, 1, &offset, NULL), ERR_NONE);
    brokers_run(t, 2000);
    return leader;
}

static void running_followers_stop(void **state)
{
    (void)state;
    for (int i = 0; i < CASE_COUNT; i++) {
        struct three_brokers *t = three_brokers_new(2, THREE_BROKERS);
        int32_t leader = commit_from_leader(t, *cases[i].record);
        assert_rejected(brokers_get(t, leader % 3 + 1), cases[i].message);
        assert_rejected(brokers_get(t, (leader + 1) % 3 + 1), cases[i].message);
        three_brokers_free(t);
    }
}

static void a_node_rejoins_after_the_cluster_disabled_the_feature(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_run(t, 2000);
    for (int32_t id = 1; id <= 3; id++) {
        brokers_kill(t, id);
        append_to_log(brokers_get(t, id), share_on);
    }
    assert_start_rejected(t, 3, "while the controllers are reachable");
    for (int32_t id = 1; id <= 2; id++) {
        append_batch(brokers_get(t, id), SEGMENT, NOT_CONTROL, no_op, 10000);
        append_to_log(brokers_get(t, id), share_off);
        brokers_start_async(t, id);
    }
    brokers_run(t, 10000);
    brokers_start(t, 3);
    assert_true(brokers_get(t, 3)->ready);
    three_brokers_free(t);
}

/* What the releases register. Sources: commits 0c806e0e, aa0217ae and c1f40e62, and Kafka 4.4.0. */
static const struct release {
    int16_t min_metadata_version;
    int16_t level;
} release_0_9 = {17, 0}, release_0_11 = {17, 2}, release_0_12 = {17, 3}, kafka = {7, 0};

static void put_registration(struct record_list *records, int32_t id, struct release release)
{
    struct register_broker_record_feature features[] = {
        {wire_str("metadata.version"), release.min_metadata_version, 33},
        {wire_str(BARNABAS_FEATURE), 0, release.level}};
    WIRE_MESSAGE(register_broker_record, record);
    record.broker_id = id;
    record.features.items = features;
    record.features.count = 1 + (release.level > 0);
    record_list_add(records, RECORD_REGISTER_BROKER, 0, &record);
}

static void put_voter_of_0_11(struct record_list *records, int32_t id)
{
    struct register_controller_record_feature feature = {wire_str(BARNABAS_FEATURE), 0, 2};
    WIRE_MESSAGE(register_controller_record, record);
    record.controller_id = id;
    record.features.items = &feature;
    record.features.count = 1;
    record_list_add(records, RECORD_REGISTER_CONTROLLER, 0, &record);
}

static void append_all(struct one_broker *b, struct record_list *records)
{
    for (size_t i = 0; i < records->count; i++) {
        append_to_log(b, record_list_at(records, i));
    }
    record_list_free(records);
}

static void append_registration(struct one_broker *b, int32_t id, struct release release)
{
    struct record_list records = {0};
    put_registration(&records, id, release);
    append_all(b, &records);
}

static void a_directory_needs_release_0_12_or_kafka(void **state)
{
    (void)state;
    const struct release successors[] = {release_0_12, kafka};
    FOR_EACH(successor, successors, ARRAY_LENGTH(successors)) {
        struct three_brokers *t = killed_node();
        struct one_broker *b = brokers_get(t, 1);
        append_registration(b, 1, release_0_9);
        assert_start_rejected(t, 1, "last ran a release before 0.12.0");
        append_registration(b, 1, release_0_11);
        assert_start_rejected(
            t, 1,
            "last ran a release before 0.12.0. Nothing was changed; upgrade it to 0.12.0 first");
        append_registration(b, 1, *successor);
        brokers_start(t, 1);
        assert_true(b->ready);
        three_brokers_free(t);
    }
}

static void an_unfinished_upgrade_stops_the_start(void **state)
{
    (void)state;
    struct three_brokers *t = killed_node();
    struct one_broker *b = brokers_get(t, 1);
    struct record_list records = {0};
    stored_table_delete(&records, STORED_CLUSTER, STORED_KEY_OLDEST_RELEASE);
    put_voter_of_0_11(&records, 8); /* A controller that has left the quorum does not count. */
    put_registration(&records, 9, release_0_11);
    append_all(b, &records);
    for (int start = 0; start < 2; start++) {
        brokers_start(t, 1);
        assert_rejected(b, "node 9 is registered with a release before 0.12.0");
        assert_false(stored_table_has(b->broker->image, STORED_CLUSTER, STORED_KEY_OLDEST_RELEASE));
        brokers_kill(t, 1);
    }
    append_registration(b, 9, release_0_12);
    brokers_start(t, 1);
    assert_true(b->ready);
    three_brokers_free(t);
}

/* Source: commit aa0217ae, which kept an unclean restart in another table until its conversion. */
static void unversioned_rows_stop_the_start_until_they_are_converted(UNUSED void **state)
{
    struct three_brokers *t = killed_node();
    struct one_broker *b = brokers_get(t, 1);
    struct record_list old = {0};
    stored_table_delete(&old, STORED_CLUSTER, STORED_KEY_OLDEST_RELEASE);
    stored_table_put_text(&old, STORED_UNDELETED, "7", "100");
    append_all(b, &old);
    assert_start_rejected(t, 1, "Run 0.11.0 on all Barnabas nodes");

    struct record_list converted = {0};
    stored_table_put_number(&converted, STORED_UNCLEAN_RESTARTS, "7", 100);
    stored_table_delete(&converted, STORED_UNDELETED, "7");
    append_all(b, &converted);
    brokers_start(t, 1);
    assert_true(b->ready);
    assert_int_equal(stored_table_count_unreadable(b->broker->image), 0);
    assert_int_equal(
        stored_table_number(b->broker->image, STORED_CLUSTER, STORED_KEY_OLDEST_RELEASE),
        BARNABAS_LEVEL_OLDEST);
    three_brokers_free(t);
}

static void an_old_node_that_joins_stops_no_other(void **state)
{
    (void)state;
    struct three_brokers *t = killed_node();
    append_registration(brokers_get(t, 1), 9, release_0_11);
    brokers_start(t, 1);
    assert_true(brokers_get(t, 1)->ready);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(start_is_rejected_without_a_write),
        cmocka_unit_test(the_error_names_the_commands),
        cmocka_unit_test(kraft_version_is_checked),
        cmocka_unit_test(only_the_final_state_counts),
        cmocka_unit_test(a_snapshot_supersedes_earlier_records),
        cmocka_unit_test(a_new_cluster_takes_its_levels_from_the_zero_snapshot),
        cmocka_unit_test(running_followers_stop),
        cmocka_unit_test(a_directory_needs_release_0_12_or_kafka),
        cmocka_unit_test(an_unfinished_upgrade_stops_the_start),
        cmocka_unit_test(unversioned_rows_stop_the_start_until_they_are_converted),
        cmocka_unit_test(an_old_node_that_joins_stops_no_other),
        cmocka_unit_test(a_node_rejoins_after_the_cluster_disabled_the_feature),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
