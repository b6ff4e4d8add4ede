/* Loading transactional offset commits. The rules are those of OffsetMetadataManager in Apache
 * Kafka 4.3.1; tests/interop/test_data_dir_compatibility.py checks the main cases against
 * Kafka 4.4.0.
 */
#include <stdlib.h>

#include "broker/coordinator/group/group_internal.h"
#include "common/wire/messages/offset_commit_key.h"
#include "common/wire/messages/offset_commit_value.h"
#include "common/wire/messages/offset_fetch.h"
#include "tests/support/test_main.h"
#include "tests/unit/coordinator/request_helpers.h"

enum { NO_OFFSET = -1, NO_GENERATION = -1 };

/* Appends one batch to __consumer_offsets for group "g" and partition t-0. `step` is one of:
 * - "=5": a non-transactional commit of offset 5
 * - "a5": a commit of offset 5 in a transaction of producer a
 * - "a+" or "a-": a commit or abort marker of producer a
 * - "=x" or "=g": a tombstone for the offset or for the group */
static void append_step(struct fixture *f, struct replica *replica, const char *step)
{
    struct coordinator_batch batch = coordinator_batch_of(f->groups->coordinator.shards);
    struct offset_commit_key key = {wire_str("g"), wire_str("t"), 0};
    batch.builder.base_offset = log_assigned_end(replica_log(replica));
    batch.builder.leader_epoch = replica_leader_epoch(replica);
    if (step[0] != '=') {
        coordinator_batch_set_producer(&batch, step[0] - 'a', 0);
    }
    if (step[1] == '+' || step[1] == '-') {
        batch.builder.flags |= BATCH_CONTROL;
        batch.builder.base_sequence = -1;
        batch_builder_add(&batch.builder, env_wall_ms(f->env),
                          (struct wire_bytes){(uint8_t[]){0, 0, 0, step[1] == '+'}, 4},
                          (struct wire_bytes){(uint8_t[6]){0}, 6}, NULL, 0);
    } else if (step[1] == 'x') {
        offset_record_add(&batch, &key, NULL);
    } else if (step[1] == 'g') {
        group_add_metadata_tombstone(&(struct group){.id = (char[]){"g"}}, &batch);
    } else {
        struct offset_commit_value value = {.offset = strtol(step + 1, NULL, 10),
                                            .commit_timestamp = env_wall_ms(f->env)};
        offset_record_add(&batch, &key, &value);
    }
    struct bytes bytes = {0};
    assert_int_equal(batch_build(&batch.builder, &bytes, NULL), ERR_NONE);
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    int64_t next_offset;
    assert_int_equal(
        log_append_as_follower(replica_log(replica), buf, 0, buf->size, &next_offset, NULL),
        ERR_NONE);
    buf_unref(buf);
    bytes_free(&bytes);
    coordinator_batch_discard(&batch);
}

static void append_and_reload(struct fixture *f, const char *steps)
{
    struct replica *replica = fixture_replica(f, topic_id_of(f, "__consumer_offsets"), 0);
    for (const char *step = steps; step != NULL; step = strchr(step, ' ')) {
        step += *step == ' ';
        append_step(f, replica, step);
    }
    fixture_run(f, 100);
    reload_coordinator(f);
}

static struct fixture *load(const char *steps)
{
    struct groups_config config = quick_config();
    /* Load one batch per read, so that every transaction spans several reads. */
    config.load_buffer_bytes = 1;
    config.offsets_retention_ms = 10000;
    config.offsets_check_interval_ms = 5000;
    struct fixture *f = group_fixture_new(1, &config);
    append_and_reload(f, steps);
    return f;
}

static void assert_offset(struct fixture *f, int64_t offset, bool stable)
{
    int16_t error;
    assert_int_equal(fetch_offset(f, "g", "t", false, &error), offset);
    assert_int_equal(error, KAFKA_NONE);
    assert_int_equal(fetch_offset(f, "g", "t", true, &error), stable ? offset : NO_OFFSET);
    assert_int_equal(error, stable ? KAFKA_NONE : KAFKA_UNSTABLE_OFFSET_COMMIT);

    /* A fetch of all topics omits a partition that has only uncommitted offsets. */
    struct test_call *all = call_new(f, WIRE_OFFSET_FETCH, 7);
    struct offset_fetch_request *request = (void *)(uintptr_t)all->call.request;
    const struct offset_fetch_response *response = all->call.response;
    request->group_id = wire_str("g");
    request->topics.count = -1;
    request->require_stable = true;
    call_submit(all);
    assert_int_equal(response->topics.count, offset != NO_OFFSET);
    call_free(all);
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
        struct fixture *f = load(cases[i].log);
        assert_offset(f, cases[i].offset, cases[i].stable);
        fixture_free(f);
    }
}

/* A later non-transactional commit wins, but the offset is unstable until the transaction ends. */
static void test_new_commit_supersedes_open_transaction(void **state)
{
    (void)state;
    struct fixture *f = load("=5 a99");
    assert_int_equal(await_commit(commit(f, "g", "", NO_GENERATION, "t", 7)), KAFKA_NONE);
    assert_offset(f, 7, false);
    reload_coordinator(f);
    assert_offset(f, 7, false);
    append_and_reload(f, "a+");
    assert_offset(f, 7, true);
    fixture_free(f);
}

static void test_marker_does_not_restore_deleted_offsets(void **state)
{
    (void)state;
    for (int whole_group = 0; whole_group < 2; whole_group++) {
        struct fixture *f = load("a99");
        assert_int_equal(whole_group ? await_group_delete(delete_group(f, "g"))
                                     : await_offset_delete(delete_offset(f, "g", "t")),
                         KAFKA_NONE);
        assert_offset(f, NO_OFFSET, true);
        append_and_reload(f, "a+");
        assert_offset(f, NO_OFFSET, true);
        assert_string_equal(state_of(f, "g"), whole_group ? "Dead" : "Empty");
        fixture_free(f);
    }
}

static void test_open_transaction_prevents_expiry(void **state)
{
    (void)state;
    struct fixture *f = load("=5 a99");
    fixture_run(f, 30000);
    assert_offset(f, 5, false);
    append_and_reload(f, "a-");
    fixture_run(f, 30000);
    assert_string_equal(state_of(f, "g"), "Dead");
    fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replay),
        cmocka_unit_test(test_new_commit_supersedes_open_transaction),
        cmocka_unit_test(test_marker_does_not_restore_deleted_offsets),
        cmocka_unit_test(test_open_transaction_prevents_expiry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
