/* Loading transactional offset commits. The rules are those of OffsetMetadataManager in Apache
 * Kafka 4.3.1; tests/interop/handover.py checks the main cases against Kafka 4.4.0. */
#include <stdlib.h>

#include "broker/coordinator/group_internal.h"
#include "tests/unit/coordinator/requests.h"

enum { NO_OFFSET = -1, NO_GENERATION = -1 };

/* Appends one batch for group "g" and partition t-0.
 *   =5   plain commit of 5     a5   commit of 5 in the transaction of producer a
 *   a+   commit marker         a-   abort marker
 *   =x   offset tombstone      =g   group tombstone */
static void append_step(struct world *w, struct replica *replica, const char *step)
{
    struct batch_builder builder;
    struct group_record record = {0};
    batch_builder_init(&builder);
    builder.base_offset = log_assigned_end(replica_log(replica));
    builder.leader_epoch = replica_leader_epoch(replica);
    if (step[0] != '=') {
        builder.flags = BATCH_TRANSACTIONAL;
        builder.producer_id = step[0] - 'a';
        builder.producer_epoch = 0;
        builder.base_sequence = 0;
    }
    if (step[1] == '+' || step[1] == '-') {
        builder.flags |= BATCH_CONTROL;
        builder.base_sequence = -1;
        bytes_append(&record.key, step[1] == '+' ? "\0\0\0\1" : "\0\0\0\0", 4);
        bytes_append(&record.value, "\0\0\0\0\0\0", 6);
    } else if (step[1] == 'x') {
        group_record_offset_tombstone("g", "t", 0, &record);
    } else if (step[1] == 'g') {
        group_record_tombstone("g", &record);
    } else {
        struct offset_value value = {.offset = strtol(step + 1, NULL, 10),
                                     .metadata = (char[]){""},
                                     .commit_timestamp_ms = env_wall_ms(w->env)};
        group_record_of_offset("g", "t", 0, &value, &record);
    }
    struct wire_bytes key = {record.key.data, (int32_t)record.key.size};
    struct wire_bytes value = {record.value.data,
                               record.value.size > 0 ? (int32_t)record.value.size : -1};
    batch_builder_add(&builder, env_wall_ms(w->env), key, value, NULL, 0);
    struct bytes bytes = {0};
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    int64_t next_offset;
    assert_int_equal(
        log_append_as_follower(replica_log(replica), buf, 0, buf->size, &next_offset, NULL),
        ERR_NONE);
    buf_unref(buf);
    bytes_free(&bytes);
    group_record_free(&record);
    batch_builder_free(&builder);
}

static void append_and_reload(struct world *w, const char *steps)
{
    struct replica *replica = world_replica(w, house_topic(w, "__consumer_offsets"), 0);
    for (const char *step = steps; step != NULL; step = strchr(step, ' ')) {
        step += *step == ' ';
        append_step(w, replica, step);
    }
    world_run(w, 100);
    house_move(w);
}

static struct world *load(const char *steps)
{
    struct groups_config config = quick_config();
    config.load_buffer_bytes = 1; /* every transaction spans several reads */
    config.offsets_retention_ms = 10000;
    config.offsets_check_interval_ms = 5000;
    struct world *w = house_new(1, &config);
    append_and_reload(w, steps);
    return w;
}

static void assert_offset(struct world *w, int64_t offset, bool stable)
{
    int16_t error;
    assert_int_equal(fetch_offset(w, "g", "t", false, &error), offset);
    assert_int_equal(error, KAFKA_NONE);
    assert_int_equal(fetch_offset(w, "g", "t", true, &error), stable ? offset : NO_OFFSET);
    assert_int_equal(error, stable ? KAFKA_NONE : KAFKA_UNSTABLE_OFFSET_COMMIT);

    /* A fetch of all topics omits a partition that has only uncommitted offsets. */
    struct ask *all = ask_new(w, WIRE_OFFSET_FETCH, 7);
    struct offset_fetch_request *request = (void *)(uintptr_t)all->call.request;
    const struct offset_fetch_response *response = all->call.response;
    request->group_id = wire_str("g");
    request->topics.count = -1;
    request->require_stable = true;
    ask_submit(all);
    assert_int_equal(response->topics.count, offset != NO_OFFSET);
    ask_free(all);
}

static void test_replay(void **state)
{
    (void)state;
    static const struct {
        const char *log;
        int64_t offset;
        bool stable;
    } cases[] = {
        {"=5 a99 a-", 5, true},
        {"=5 a99 a+", 99, true},
        {"a99 a-", NO_OFFSET, true},
        {"=5 a99", 5, false},
        {"a99", NO_OFFSET, false},
        {"=5 a99 b+", 5, false},
        {"a99 =5 a+", 5, true},
        {"a1 =2 a3 a+", 3, true},
        {"a1 a2 a+", 2, true},
        {"a1 a+ a2 a- a+", 1, true},
        {"a1 b2 b+ a+", 2, true},
        {"a1 b2 a+ b+", 2, true},
        {"a1 b2 b- a+", 1, true},
        {"a1 b2 a+", 1, false},
        {"a1 b2 a3 b+ a+", 3, true},
        {"a1 b2 a3 a+ b+", 3, true},
        {"=5 a1 b2 =x a+ b+", NO_OFFSET, true},
        {"a1 =x a2 a+", 2, true},
        {"a1 =x =g a+", NO_OFFSET, true},
        {"=5 =g", 5, true},
        {"a1 =g a+", 1, true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        print_message("%s\n", cases[i].log);
        struct world *w = load(cases[i].log);
        assert_offset(w, cases[i].offset, cases[i].stable);
        world_free(w);
    }
}

/* Intended difference: Kafka reports the partition as unstable until the marker. */
static void test_new_commit_supersedes_open_transaction(void **state)
{
    (void)state;
    struct world *w = load("=5 a99");
    assert_int_equal(commit_error_of(commit(w, "g", "", NO_GENERATION, "t", 7)), KAFKA_NONE);
    assert_offset(w, 7, true);
    house_move(w);
    assert_offset(w, 7, true);
    append_and_reload(w, "a+");
    assert_offset(w, 7, true);
    world_free(w);
}

static void test_marker_does_not_restore_deleted_offsets(void **state)
{
    (void)state;
    for (int whole_group = 0; whole_group < 2; whole_group++) {
        struct world *w = load("a99");
        assert_int_equal(whole_group ? group_deleted(delete_group(w, "g"))
                                     : offset_deleted(delete_offset(w, "g", "t")),
                         KAFKA_NONE);
        assert_offset(w, NO_OFFSET, true);
        append_and_reload(w, "a+");
        assert_offset(w, NO_OFFSET, true);
        assert_string_equal(state_of(w, "g"), whole_group ? "Dead" : "Empty");
        world_free(w);
    }
}

static void test_open_transaction_prevents_expiry(void **state)
{
    (void)state;
    struct world *w = load("=5 a99");
    world_run(w, 30000);
    assert_offset(w, 5, false);
    append_and_reload(w, "a-");
    world_run(w, 30000);
    assert_string_equal(state_of(w, "g"), "Dead");
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replay),
        cmocka_unit_test(test_new_commit_supersedes_open_transaction),
        cmocka_unit_test(test_marker_does_not_restore_deleted_offsets),
        cmocka_unit_test(test_open_transaction_prevents_expiry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
