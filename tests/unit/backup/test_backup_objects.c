/* Tests the descriptions of a backup, and the answers to DescribeBackup. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <fnmatch.h>

#include "broker/backup/format/backup_catalog.h"
#include "broker/backup/format/backup_check.h"
#include "broker/backup/format/backup_objects.h"
#include "broker/backup/format/backup_settings.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/describe_backup.h"
#include "tests/support/test_main.h"
#include "tests/unit/tier_format/memory_store.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, reset, reset)
#define CLUSTER_ID "a/b.versions"

enum { SEGMENTS = 5, SEGMENT_BYTES = 8 };

/* The source's prefix does not end in a slash, and is not that of the reading cluster. */
static const struct remote_storage_config SOURCE = {.key_prefix = "old-", .chunk_bytes = 1024};
static const struct remote_storage_config OWN = {.key_prefix = "new/"};
static const struct remote_call CALL = {{.store = &memory_store.store}, &OWN};
static struct backup_location orders;
static struct backup_partition partition;
static struct backup_problems problems;
static struct describe_backup_request request;
static struct describe_backup_response response;
static struct arena arena;
static struct err_text text;

static int reset(void **state)
{
    (void)state;
    memory_store_reset();
    arena_free(&arena);
    orders = (struct backup_location){"old-", CLUSTER_ID, uuid_from_number(7), 0};
    partition = (struct backup_partition){.topic = wire_str("orders"), .partition_count = 1};
    request = (struct describe_backup_request){.key_prefix = wire_str("old-"),
                                               .cluster_id = wire_str(CLUSTER_ID),
                                               .topic_id = orders.topic_id};
    return 0;
}

static void write_version(struct backup_cursor *cursor, int64_t time_ms, enum err expected)
{
    partition.time_ms = time_ms;
    assert_int_equal(backup_write(&CALL, &orders, cursor, &partition, &text), expected);
}

static void write_cluster(struct backup_cluster cluster)
{
    struct backup_location location = {.key_prefix = "old-", .cluster_id = CLUSTER_ID};
    assert_int_equal(backup_write(&CALL, &location, &(struct backup_cursor){0}, &cluster, &text),
                     ERR_NONE);
}

/* Returns the time of the newest version, or the negated error. */
static int64_t read_newest(void)
{
    struct backup_partition out;
    problems = (struct backup_problems){0};
    enum err e = backup_read(&CALL, &orders, &out, &problems, &arena, &text);
    return e == ERR_NONE ? out.time_ms : -(int64_t)e;
}

static void expect_problem(struct describe_backup_response_problem problem, int kind,
                           int64_t start_offset, const char *key_pattern)
{
    char *key = wire_str_dup(&arena, problem.key);
    assert_int_equal(problem.kind, kind);
    assert_int_equal(problem.start_offset, start_offset);
    assert_int_equal(fnmatch(key_pattern, key, 0), 0);
    assert_non_null(strstr(wire_str_dup(&arena, problem.message), key));
}

static void describe(int8_t section, int16_t error, int32_t problem_count)
{
    request.section = section;
    backup_describe(&CALL, &(struct backup_settings){0}, 0, &request, &response, &arena);
    assert_int_equal(response.error_code, error);
    assert_int_equal(response.problems.count, problem_count);
}

static void an_update_takes_one_request(void **state)
{
    (void)state;
    struct backup_cursor cursor = {0};
    assert_int_equal(read_newest(), -ERR_NOT_FOUND);
    write_version(&cursor, 100, ERR_NONE);
    for (int time_ms = 99; time_ms > 94; time_ms--) { /* The clock decides nothing. */
        memory_store.request_count = 0;
        write_version(&cursor, time_ms, ERR_NONE);
        assert_int_equal(memory_store.request_count, 1);
        assert_int_equal(read_newest(), time_ms);
    }
    assert_int_equal(memory_store.count, 2);
    /* SeaweedFS 4.18 does not list such folders. */
    assert_null(memory_store_match("*.versions/*"));
}

/* rclone 1.73.3 loses the old object. */
static void an_interrupted_or_late_put_loses_nothing(void **state)
{
    (void)state;
    struct backup_cursor cursor = {0};
    write_version(&cursor, 1, ERR_NONE);
    write_version(&cursor, 2, ERR_NONE);
    for (int i = 0; i < 2; i++) {
        memory_store.interrupts_put = true;
        write_version(&cursor, 3, ERR_TIMEOUT);
        assert_int_equal(read_newest(), 2);
    }
    for (int time_ms = 4; time_ms < 7; time_ms++) {
        const struct memory_object *late = &memory_store.late_put;
        write_version(&cursor, time_ms, ERR_NONE);
        memory_store_set(late->key, late->content.data, late->content.size);
        assert_int_equal(read_newest(), time_ms);
    }
}

/* The store has no conditional writes, like Garage 2.2.0 and rclone 1.73.3. */
static void a_replaced_leader_changes_nothing(void **state)
{
    (void)state;
    struct backup_cursor old = {.epoch = 9};
    write_version(&old, 1, ERR_NONE);
    write_version(&(struct backup_cursor){.epoch = 10}, 2, ERR_NONE);
    assert_int_equal(memory_store.count, 1);
    write_version(&old, 3, ERR_NONE);
    write_version(&(struct backup_cursor){.epoch = 9}, 4, ERR_IN_USE);
    assert_int_equal(read_newest(), 2);
    assert_int_equal(backup_delete(&CALL, &orders, 9, &text), ERR_NONE);
    assert_int_equal(read_newest(), 2);
    assert_int_equal(backup_delete(&CALL, &orders, INT64_MAX, &text), ERR_NONE);
    assert_int_equal(memory_store.count, 0);
}

static void restart_writer(void)
{
    write_version(&(struct backup_cursor){0}, 3, ERR_NONE);
}

static void a_writer_restarts_during_a_read(void **state)
{
    (void)state;
    struct backup_cursor cursor = {0};
    write_version(&cursor, 1, ERR_NONE);
    write_version(&cursor, 2, ERR_NONE);
    memory_store.after_list = restart_writer;
    assert_int_equal(read_newest(), 3);
    assert_int_equal(problems.total_count, 0);
}

static void writing_needs_no_listing(void **state)
{
    (void)state;
    struct backup_cursor cursor = {0};
    memory_store.list_error = ERR_ACCESS;
    for (int time_ms = 1; time_ms <= 5; time_ms++) {
        write_version(&cursor, time_ms, ERR_NONE);
    }
    assert_int_equal(memory_store.count, 2);
    describe(BACKUP_CLUSTERS, KAFKA_KAFKA_STORAGE_ERROR, 0);
    memory_store.list_error = ERR_NONE;
    assert_int_equal(read_newest(), 5);
}

static void damaged_and_foreign_versions_are_named(void **state)
{
    (void)state;
    struct backup_cursor cursor = {0};
    write_version(&cursor, 1, ERR_NONE);
    write_version(&cursor, 2, ERR_NONE);
    struct bytes *content = &memory_store_match("*1")->content;
    for (size_t i = 0; i < content->size; i++) {
        content->data[i] ^= 1;
        assert_int_equal(read_newest(), 1);
        expect_problem(problems.items[0], i < 4 ? BACKUP_FOREIGN : BACKUP_DAMAGED, -1,
                       "*-000000001");
        content->data[i] ^= 1;
    }
    memory_store.get_error = ERR_CORRUPT; /* A bad response is not a damaged object. */
    assert_int_equal(read_newest(), -ERR_IO);
    memory_store.get_error = ERR_INVALID; /* A missing bucket is not a missing key pair. */
    assert_int_equal(read_newest(), -ERR_IO);
    memory_store.list_error = ERR_INVALID;
    assert_int_equal(read_newest(), -ERR_IO);
    memory_store.list_error = ERR_NONE;
    memory_store.get_error = ERR_NONE;
    strstr(memory_store_match("*1")->key, "/0/")[1] = '1';
    orders.partition = 1;
    assert_int_equal(read_newest(), -ERR_CORRUPT);
    expect_problem(problems.items[0], BACKUP_FOREIGN, -1, "*/1/*");
}

static enum err supply_batches(void *ctx, struct slice *batches, struct err_text *why)
{
    (void)ctx;
    (void)why;
    *batches = (struct slice){NULL, (const uint8_t *)"12345678", SEGMENT_BYTES};
    return ERR_NONE;
}

/* Uploads and describes segments of ten offsets each. */
static void upload_segments(void)
{
    static struct backup_partition_epoch epoch;
    partition.segments.items = arena_array(&arena, SEGMENTS, sizeof *partition.segments.items);
    for (int64_t i = 0; i < SEGMENTS; i++) {
        struct backup_partition_segment *segment =
            &partition.segments.items[partition.segments.count++];
        *segment = (struct backup_partition_segment){.start_offset = 10 * i,
                                                     .end_offset = 10 * i + 9,
                                                     .valid_end = 10 * i + 10,
                                                     .size_bytes = SEGMENT_BYTES,
                                                     .epochs = {&epoch, 1}};
        struct remote_upload upload = {
            .location = backup_locate_segment(&orders, "orders", segment),
            .size = SEGMENT_BYTES,
            .read_batches = supply_batches,
            .indexes[REMOTE_INDEX_LEADER_EPOCH] = {NULL, (const uint8_t *)"0\n1\n0 0\n", 8},
            .end_offset = segment->end_offset};
        bool file_failed = false;
        assert_int_equal(remote_objects_upload(&(struct remote_call){CALL.objects, &SOURCE},
                                               &upload, &file_failed, &text),
                         ERR_NONE);
        partition.end_offset = segment->valid_end;
    }
    restart_writer();
}

static void the_preview_names_bad_objects(void **state)
{
    (void)state;
    partition.log_start_offset = 3;
    upload_segments();
    /* rclone 1.73.3 ends a listing early if an object is overwritten meanwhile. */
    memory_store.unlisted = "00040-";
    describe(BACKUP_PARTITIONS, KAFKA_NONE, 0);
    assert_int_equal(response.partitions.items[0].log_start_offset, 3);
    assert_int_equal(response.partitions.items[0].end_offset, 50);
    assert_int_equal(response.partitions.items[0].size_bytes, SEGMENTS * SEGMENT_BYTES);

    memory_store_remove(memory_store_match("*00000-*.indexes")->key);
    memory_store_match("*00020-*.log")->content.size--;
    memory_store_match("*00030-*.rsm-manifest")->content.data[0] = '?';
    describe(BACKUP_PARTITIONS, KAFKA_NONE, 2);
    request.verify = true;
    describe(BACKUP_PARTITIONS, KAFKA_NONE, 3);
    expect_problem(response.problems.items[0], BACKUP_MISSING, 3, "old-orders-*00000-*.indexes");
    expect_problem(response.problems.items[1], BACKUP_DAMAGED, 20, "*00020-*.log");
    expect_problem(response.problems.items[2], BACKUP_DAMAGED, 30, "*00030-*.rsm-manifest");
}

static void gaps_are_reported(void **state)
{
    (void)state;
    struct backup_extent extent;
    upload_segments();
    partition.segments.items[1].valid_end = 15;
    memory_store.request_count = 0;
    assert_int_equal(backup_check_segments(&CALL, &orders, &partition, BACKUP_CHECK_LISTING,
                                           &extent, &problems, &arena, &text),
                     ERR_NONE);
    assert_int_equal(memory_store.request_count, 1);
    assert_true(extent.prefix_end == 15 && extent.suffix_start == 20);

    partition.segments.items++;
    partition.segments.count -= 2;
    partition.partition_count = 2;
    restart_writer();
    describe(BACKUP_PARTITIONS, KAFKA_NONE, 4);
    expect_problem(response.problems.items[0], BACKUP_GAP, 0, "*/0/");
    expect_problem(response.problems.items[1], BACKUP_GAP, 15, "*/0/");
    expect_problem(response.problems.items[2], BACKUP_GAP, 40, "*/0/");
    expect_problem(response.problems.items[3], BACKUP_MISSING, -1, "*/1/");
    partition.segments.items[0].valid_end = 21;
    write_version(&(struct backup_cursor){0}, 1, ERR_INVALID);
}

static void topics_are_found_without_the_cluster_description(void **state)
{
    (void)state;
    describe(BACKUP_TOPICS, KAFKA_RESOURCE_NOT_FOUND, 0);
    restart_writer();
    memory_store.empty_folder =
        "BBBBBBBBBBBBBBBBBBBBBA/"; /* SeaweedFS 4.18 lists emptied folders. */
    describe(BACKUP_TOPICS, KAFKA_NONE, 1);
    expect_problem(response.problems.items[0], BACKUP_MISSING, -1, "*/cluster/");
    assert_int_equal(response.topics.count, 1);

    struct backup_cluster_topic other = {
        .name = wire_str("other"), .topic_id = uuid_from_number(8), .partition_count = 1};
    for (int64_t time_ms = 0; time_ms <= 100000; time_ms += 100000) {
        write_cluster(
            (struct backup_cluster){.checkpoint_id = 1, .time_ms = time_ms, .topics = {&other, 1}});
        describe(BACKUP_TOPICS, KAFKA_NONE, 0);
        assert_int_equal(response.topics.count, 2);
        assert_true(wire_str_is(response.topics.items[1].name, "orders"));
        assert_true(response.topics.items[1].is_backed_up &&
                    !response.topics.items[0].is_backed_up);
        assert_int_equal(response.topics.items[1].deleted_ms, time_ms);
    }
    struct backup_owner owner = {.cluster_id = wire_str(CLUSTER_ID)};
    assert_int_equal(backup_write_owner(&CALL, "old-", &owner, &text), ERR_NONE);
    describe(BACKUP_CLUSTERS, KAFKA_NONE, 0);
    assert_int_equal(response.clusters.count, 1);
    assert_true(wire_str_is(response.clusters.items[0].cluster_id, CLUSTER_ID));
    assert_true(response.clusters.items[0].is_owner);
    request.key_prefix = WIRE_STR_NULL;
    describe(BACKUP_CLUSTERS, KAFKA_NONE, 0);
    assert_int_equal(response.clusters.count, 0);
    request.key_prefix = wire_str("../");
    describe(BACKUP_CLUSTERS, KAFKA_INVALID_REQUEST, 0);
}

static void a_damaged_backup_is_not_an_empty_topic(void **state)
{
    (void)state;
    restart_writer();
    memory_store_match("*")->content.size--;
    struct backup_cluster_topic before_backup = {
        .name = partition.topic, .topic_id = orders.topic_id, .partition_count = 1};
    struct backup_cluster cluster = {.topics = {&before_backup, 1}};
    struct describe_backup_response_topic topic;
    assert_int_equal(backup_read_topic(&CALL, &orders, &cluster, 0, &topic,
                                       &(struct backup_problems){0}, &arena, &text),
                     ERR_NONE);
    assert_true(topic.is_backed_up);
}

/* The reader applies the same validation. */
static void offsets_that_a_log_cannot_have_are_invalid(void **state)
{
    (void)state;
    upload_segments();
    partition.end_offset = INT64_MAX;
    write_version(&(struct backup_cursor){0}, 1, ERR_INVALID);
    partition.end_offset = 50;
    partition.segments.items->epochs.items = &(struct backup_partition_epoch){.offset = -1};
    write_version(&(struct backup_cursor){0}, 1, ERR_INVALID);
}

static void pages_are_bounded_and_complete(void **state)
{
    (void)state;
    enum { GROUPS = 25000, PARTITIONS = 1000 };
    struct backup_cluster_group *groups = arena_array(&arena, GROUPS, sizeof *groups);
    for (int i = 0; i < GROUPS; i++) {
        groups[i].group_id = wire_str(arena_printf(&arena, "%d", i));
    }
    struct backup_cluster_topic topic = {
        .name = partition.topic, .topic_id = orders.topic_id, .partition_count = PARTITIONS};
    write_cluster((struct backup_cluster){
        .checkpoint_id = 1, .topics = {&topic, 1}, .groups = {groups, GROUPS}});
    int seen = 0;
    for (; request.cursor >= 0; request.cursor = response.next_cursor) {
        describe(BACKUP_GROUPS, KAFKA_NONE, 0);
        assert_in_range(response.groups.count, 1, 10000);
        assert_true(wire_str_equal(response.groups.items[0].group_id, groups[seen].group_id));
        seen += response.groups.count;
    }
    assert_int_equal(seen, GROUPS);
    for (request.cursor = seen = 0; request.cursor >= 0; request.cursor = response.next_cursor) {
        memory_store.request_count = 0;
        describe(BACKUP_PARTITIONS, KAFKA_NONE, 0);
        assert_in_range(memory_store.request_count, 1, 200);
        assert_int_equal(response.partitions.items[0].partition, seen);
        seen += response.partitions.count;
    }
    assert_int_equal(seen, PARTITIONS);
}

static void a_share_group_is_listed_with_its_start_offsets(UNUSED void **state)
{
    struct backup_cluster_offset committed = {orders.topic_id, 0, 7, wire_str("note")};
    struct backup_cluster_offset starts[] = {{orders.topic_id, 0, 4, wire_str("")},
                                             {orders.topic_id, 1, 9, wire_str("")}};
    struct backup_cluster_group groups[] = {
        {.group_id = wire_str("audit"), .offsets = {&committed, 1}},
        {.group_id = wire_str("workers"), .start_offsets = {starts, 2}}};
    write_cluster((struct backup_cluster){.checkpoint_id = 1, .groups = {groups, 2}});
    describe(BACKUP_GROUPS, KAFKA_NONE, 0);
    assert_int_equal(response.groups.count, 2);
    assert_int_equal(response.groups.items[0].offsets.count, 1);
    assert_int_equal(response.groups.items[0].offsets.items->offset, 7);
    assert_true(wire_str_is(response.groups.items[1].group_id, "workers"));
    assert_int_equal(response.groups.items[1].offsets.count, 2);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(response.groups.items[1].offsets.items[i].partition, i);
        assert_int_equal(response.groups.items[1].offsets.items[i].offset, starts[i].offset);
    }
}

/* Source: the descriptions of commit aa0217ae (0.11.0). */
static void an_old_description_is_converted(UNUSED void **state)
{
    struct backup_cluster_row row = {wire_str("policies"), wire_str("a partitions"),
                                     wire_str("1..4")};
    write_cluster((struct backup_cluster){.checkpoint_id = 1, .rows = {&row, 1}});
    describe(BACKUP_ROWS, KAFKA_NONE, 0);
    assert_int_equal(response.rows.count, 1);
    assert_true(wire_str_is(response.rows.items->text, "@v0:05312e2e3400"));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(an_update_takes_one_request),
        TEST(an_interrupted_or_late_put_loses_nothing),
        TEST(a_replaced_leader_changes_nothing),
        TEST(a_writer_restarts_during_a_read),
        TEST(writing_needs_no_listing),
        TEST(damaged_and_foreign_versions_are_named),
        TEST(the_preview_names_bad_objects),
        TEST(gaps_are_reported),
        TEST(topics_are_found_without_the_cluster_description),
        TEST(an_old_description_is_converted),
        TEST(a_damaged_backup_is_not_an_empty_topic),
        TEST(offsets_that_a_log_cannot_have_are_invalid),
        TEST(pages_are_bounded_and_complete),
        TEST(a_share_group_is_listed_with_its_start_offsets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
