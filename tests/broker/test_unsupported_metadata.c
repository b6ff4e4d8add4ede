/* Tests that a node exits with code 3 when it finds metadata that it does not support. At startup,
 * it must do so before changing any file. Feature levels and record type numbers are those of
 * Apache Kafka 4.4.0. */
#include "broker/controller/controller_internal.h"
#include "broker/metadata/record_serde.h"
#include "broker/quorum/quorum_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/crc32c.h"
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
    assert_start_rejected(t, 1, "alter --downgrade-feature share.version=2`");
    assert_start_rejected(t, 1, "alter --downgrade-feature metadata.version=33`");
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
        cmocka_unit_test(a_node_rejoins_after_the_cluster_disabled_the_feature),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
