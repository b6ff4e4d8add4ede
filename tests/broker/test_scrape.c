/* Pauses a scrape after each of its slices, and changes the broker's state before it continues. */
#include "tests/broker/single_broker_fixture.h"

#include "broker/coordinator/group/group_internal.h"
#include "broker/server/scrape/scrape.h"
#include "broker/server/scrape/scrape_internal.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/initialize_share_group_state.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/produce.h"
#include "tests/support/test_main.h"

enum { PARTITIONS = 200, GROUPS = 4 };

static const char *const group_ids[GROUPS] = {"a", "b", "c", "d"};

struct fixture {
    struct one_broker *node;
    struct raw_conn *conn;
    struct arena arena;
};

static void create_topic(struct fixture *f)
{
    struct create_topics_request *request = request_new(WIRE_CREATE_TOPICS, &f->arena);
    ALLOC_ITEMS(&f->arena, request->topics, 1);
    request->topics.items[0].name = wire_str("wide");
    request->topics.items[0].num_partitions = PARTITIONS;
    request->topics.items[0].replication_factor = 1;
    raw_conn_call(f->conn, WIRE_CREATE_TOPICS, 4, request, &f->arena);
    one_broker_run(f->node, 2000);
}

static void commit_offsets(struct fixture *f)
{
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &f->arena);
    ALLOC_ITEMS(&f->arena, request->topics, 1);
    request->topics.items[0].name = wire_str("wide");
    ALLOC_ITEMS(&f->arena, request->topics.items[0].partitions, PARTITIONS);
    for (int i = 0; i < PARTITIONS; i++) {
        request->topics.items[0].partitions.items[i].partition_index = i;
    }
    for (int i = 0; i < GROUPS; i++) {
        request->group_id = wire_str(group_ids[i]);
        const struct offset_commit_response *response =
            raw_conn_call(f->conn, WIRE_OFFSET_COMMIT, 7, request, &f->arena);
        assert_int_equal(response->topics.items[0].partitions.items[0].error_code, KAFKA_NONE);
    }
}

/* One group survives, so that the scan has to continue past the deleted ones. */
static void recreate_groups(struct fixture *f)
{
    struct wire_str ids[] = {wire_str("d"), wire_str("a"), wire_str("b")};
    struct delete_groups_request request = {{ids, 3}};
    const struct delete_groups_response *response =
        raw_conn_call(f->conn, WIRE_DELETE_GROUPS, 1, &request, &f->arena);
    assert_int_equal(response->results.items[0].error_code, KAFKA_NONE);
    commit_offsets(f);
}

static void recreate_topic(struct fixture *f)
{
    struct wire_str name = wire_str("wide");
    struct delete_topics_request request = {.topic_names = {&name, 1}, .timeout_ms = 10000};
    const struct delete_topics_response *response =
        raw_conn_call(f->conn, WIRE_DELETE_TOPICS, 3, &request, &f->arena);
    assert_int_equal(response->responses.items[0].error_code, KAFKA_NONE);
    create_topic(f);
    commit_offsets(f);
}

static void unload_groups(struct fixture *f)
{
    coordinator_resign(groups_coordinator(f->node->broker->groups), 0);
}

static void stop_broker(struct fixture *f)
{
    broker_stop(f->node->broker);
    one_broker_run(f->node, 1);
}

/* Checks that no series is repeated, and returns the number that begin with `prefix`. */
static int count_series(const struct samples *samples, const char *prefix)
{
    struct bytes text = {0};
    struct string_set seen = {0};
    samples_render(samples, &(struct samples_cursor){0}, &text, SIZE_MAX);
    int count = 0;
    for (char *line = (char *)text.data, *end = line + text.size; line < end;) {
        char *newline = memchr(line, '\n', (size_t)(end - line));
        *newline = '\0';
        assert_true(
            string_set_add(&seen, (struct wire_str){line, (int32_t)(strrchr(line, ' ') - line)}));
        count += strncmp(line, prefix, strlen(prefix)) == 0;
        line = newline + 1;
    }
    string_set_free(&seen);
    bytes_free(&text);
    return count;
}

static void on_done(struct env_post *post)
{
    post->run = NULL;
}

/* Returns false if the scrape finished within `slices`, so that nothing was changed. */
static bool interrupt_scrape(int slices, void (*change)(struct fixture *f))
{
    static const char *const settings[] = {"metrics.listener=:9404",
                                           "offsets.topic.num.partitions=1", NULL};
    struct fixture f = {.node = one_broker_new(1, settings)};
    struct broker *broker = f.node->broker;
    f.conn = raw_conn_new(f.node);
    raw_conn_call(f.conn, WIRE_FIND_COORDINATOR, 1,
                  &(struct find_coordinator_request){.key = wire_str("a")}, &f.arena);
    create_topic(&f);
    commit_offsets(&f);

    struct samples samples = {0};
    struct env_post done;
    env_post_init(&done, on_done);
    scrape_start(broker, &samples, &done);
    struct env_post *resume = &broker->scrape->resume;
    for (int i = 0; i < slices && broker->scrape != NULL; i++) {
        resume->run(resume);
        env_post_cancel(broker->env, resume);
    }
    bool interrupted = broker->scrape != NULL;
    if (interrupted) {
        change(&f);
    }
    if (done.run != NULL && broker->scrape != NULL) {
        env_post(broker->env, resume);
    }
    one_broker_run(f.node, 1000);
    assert_null(done.run);
    int lags = count_series(&samples, "kafka_consumergroup_lag{consumergroup=\"c\"");
    assert_in_range(lags, !interrupted || change == recreate_groups ? PARTITIONS : 0, PARTITIONS);
    assert_int_equal(count_series(&samples, "barnabas_client_memory_bytes{"), MEMORY_USES);
    assert_int_equal(count_series(&samples, "barnabas_principal_memory_bytes{"), 2);
    assert_int_equal(count_series(&samples, "barnabas_log_dir_promised_bytes{path="), 1);
    assert_int_equal(count_series(&samples, metric_table[METRIC_DIR_VOLUME].name), 0);
    arena_free(&samples.arena);
    arena_free(&f.arena);
    raw_conn_free(f.conn);
    one_broker_free(f.node);
    return interrupted;
}

static void test_changes_between_slices(void **state)
{
    (void)state;
    void (*const changes[])(struct fixture *) = {recreate_groups, recreate_topic, unload_groups,
                                                 stop_broker};
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        int slices = 1;
        while (interrupt_scrape(slices, changes[i])) {
            slices++;
        }
        assert_true(slices > 5);
    }
}

static void test_share_group_lag(void **state)
{
    (void)state;
    static const char *const settings[] = {"metrics.listener=:9404",
                                           "share.coordinator.state.topic.num.partitions=2", NULL};
    struct fixture f = {.node = one_broker_new(1, settings)};
    f.conn = raw_conn_new(f.node);
    const struct uuid id = image_topic_by_name(f.node->broker->image, "t")->id;
    struct wire_str key = share_coordinator_key(&f.arena, wire_str("g"), &id, 0);
    raw_conn_call(f.conn, WIRE_FIND_COORDINATOR, 6,
                  &(struct find_coordinator_request){.key_type = 2, .coordinator_keys = {&key, 1}},
                  &f.arena);
    one_broker_run(f.node, 2000);
    for (int i = 0; i < 5; i++) {
        raw_conn_call(f.conn, WIRE_PRODUCE, 9, new_produce_request(&f.arena, -1, 100), &f.arena);
    }
    const struct {
        const char *group;
        int64_t start_offset;
    } groups[] = {{"a", 2}, {"b", 9}, {"c", -1}};
    for (size_t i = 0; i < sizeof groups / sizeof groups[0]; i++) {
        struct initialize_share_group_state_request_partition partition = {
            .state_epoch = 1, .start_offset = groups[i].start_offset};
        struct initialize_share_group_state_request_topic topic = {id, {&partition, 1}};
        struct initialize_share_group_state_request r = {wire_str(groups[i].group), {&topic, 1}};
        raw_conn_call(f.conn, WIRE_INITIALIZE_SHARE_GROUP_STATE, 0, &r, &f.arena);
    }
    struct samples samples = {0};
    struct env_post done;
    env_post_init(&done, on_done);
    scrape_start(f.node->broker, &samples, &done);
    one_broker_run(f.node, 1000);
    assert_int_equal(count_series(&samples, "barnabas_share_group_lag{"), 2);
    assert_int_equal(
        count_series(&samples,
                     "barnabas_share_group_lag{group=\"a\",topic=\"t\",partition=\"0\"} 3"),
        1);
    assert_int_equal(
        count_series(&samples,
                     "barnabas_share_group_lag{group=\"b\",topic=\"t\",partition=\"0\"} 0"),
        1);
    arena_free(&samples.arena);
    arena_free(&f.arena);
    raw_conn_free(f.conn);
    one_broker_free(f.node);
}

/* With names this long, a few partitions exceed every budget. */
enum { NAME_LENGTH = 240, WIDE = 450, STALLED_GROUPS = 520, MINUTE_MS = 60000 };

static struct wire_str long_name(struct fixture *f, int number)
{
    return wire_str(arena_printf(&f->arena, "%0*d", NAME_LENGTH, number));
}

static struct fixture start_with_detail(const char *level)
{
    struct fixture f = {0};
    f.node = one_broker_new(
        1,
        (const char *[]){"metrics.listener=:9404", "offsets.topic.num.partitions=1",
                         "transaction.partition.verification.enable=false", "log.retention.ms=-1",
                         arena_printf(&f.arena, "metrics.detail=%s", level), NULL});
    f.conn = raw_conn_new(f.node);
    raw_conn_call(f.conn, WIRE_FIND_COORDINATOR, 1,
                  &(struct find_coordinator_request){.key = wire_str("a")}, &f.arena);
    return f;
}

static void stop_fixture(struct fixture *f, struct samples *samples)
{
    raw_conn_free(f->conn);
    one_broker_free(f->node);
    arena_free(&samples->arena);
    arena_free(&f->arena);
}

static void create_topics(struct fixture *f, int first, int count, int partitions)
{
    struct create_topics_request *request = request_new(WIRE_CREATE_TOPICS, &f->arena);
    ALLOC_ITEMS(&f->arena, request->topics, count);
    for (int i = 0; i < count; i++) {
        request->topics.items[i].name = long_name(f, first + i);
        request->topics.items[i].num_partitions = partitions;
        request->topics.items[i].replication_factor = 1;
    }
    raw_conn_call(f->conn, WIRE_CREATE_TOPICS, 4, request, &f->arena);
    one_broker_run(f->node, 2000);
}

/* No coordinator knows the transaction, so it never ends. */
static void write_record(struct fixture *f, int topic, int partition, size_t size,
                         bool in_transaction)
{
    struct produce_request *r = new_produce_request(&f->arena, -1, size);
    r->topic_data.items->name = long_name(f, topic);
    r->topic_data.items->partition_data.items->index = partition;
    if (in_transaction) {
        struct wire_records *records = &r->topic_data.items->partition_data.items->records;
        uint8_t *data = arena_dup(&f->arena, records->data, (size_t)records->size);
        struct batch batch;
        assert_int_equal(batch_parse(data, (size_t)records->size, &batch, NULL), ERR_NONE);
        batch.attributes = BATCH_TRANSACTIONAL;
        batch.producer_id = batch.base_sequence = batch.producer_epoch = 0;
        batch_write_header(data, &batch);
        records->data = data;
        r->transactional_id = wire_str("x");
    }
    const struct produce_response *response = raw_conn_call(f->conn, WIRE_PRODUCE, 9, r, &f->arena);
    assert_int_equal(response->responses.items->partition_responses.items->error_code, KAFKA_NONE);
}

static void commit_offset(struct fixture *f, struct wire_str group, int partition, int64_t offset)
{
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &f->arena);
    request->group_id = group;
    ALLOC_ITEMS(&f->arena, request->topics, 1);
    request->topics.items->name = long_name(f, 0);
    ALLOC_ITEMS(&f->arena, request->topics.items->partitions, 1);
    request->topics.items->partitions.items->partition_index = partition;
    request->topics.items->partitions.items->committed_offset = offset;
    const struct offset_commit_response *response =
        raw_conn_call(f->conn, WIRE_OFFSET_COMMIT, 7, request, &f->arena);
    assert_int_equal(response->topics.items->partitions.items->error_code, KAFKA_NONE);
}

/* Replaces the samples, and checks that each slice visits a bounded number of partitions. */
static void scrape_in_slices(struct fixture *f, struct samples *samples)
{
    struct broker *broker = f->node->broker;
    struct env_post done;
    arena_free(&samples->arena);
    *samples = (struct samples){0};
    env_post_init(&done, on_done);
    scrape_start(broker, samples, &done);
    for (struct scrape *scrape = broker->scrape; broker->scrape != NULL;) {
        int64_t before = scrape->totals[METRIC_PARTITIONS];
        scrape->resume.run(&scrape->resume);
        assert_in_range(scrape->totals[METRIC_PARTITIONS] - before, 0, 500);
    }
    env_post_cancel(broker->env, &done);
}

/* Checks the size of the scrape, and returns the sum of a metric's series. */
static int64_t sum_of(const struct samples *samples, enum metric metric)
{
    struct bytes line = {0};
    size_t size = 0;
    int64_t sum = 0;
    for (struct samples_cursor at = {0}; at.metric < METRICS; line.size = 0) {
        bool is_wanted = at.metric == (int)metric && at.block != NULL;
        samples_render(samples, &at, &line, 1);
        size += line.size;
        bytes_append(&line, "", 1);
        sum += is_wanted ? strtoll(strrchr((char *)line.data, ' '), NULL, 10) : 0;
    }
    assert_in_range(size, 1, 5000000);
    bytes_free(&line);
    return sum;
}

static void test_default_detail_follows_the_replicas(void **state)
{
    (void)state;
    struct fixture f = start_with_detail("auto");
    struct samples samples = {0};
    create_topics(&f, 0, 2, 4999); /* The fixture has two more partitions. */
    scrape_in_slices(&f, &samples);
    assert_int_equal(count_series(&samples, "kafka_log_log_size{"), 10000);
    create_topics(&f, 2, 1, 1);
    scrape_in_slices(&f, &samples);
    assert_int_equal(count_series(&samples, "kafka_log_log_size{"), 0);
    assert_int_equal(sum_of(&samples, METRIC_LEADERS), 10001);
    assert_int_equal(sum_of(&samples, METRIC_TOPIC_PARTITIONS), 10001);
    assert_in_range(samples.work, 10000, 6 * 10000);
    stop_fixture(&f, &samples);
}

static void test_the_heaviest_topics_are_kept(void **state)
{
    (void)state;
    enum { TOPICS = 600 };
    struct fixture f = start_with_detail("reduced");
    struct samples samples = {0};
    create_topics(&f, 0, TOPICS, 1);
    for (int i = 0; i < TOPICS; i++) {
        write_record(&f, i, 0, i == TOPICS - 1 ? 1000 : 1, false);
    }
    const char *last = arena_printf(&f.arena, "%s{topic=\"%s", metric_table[METRIC_BYTES_IN].name,
                                    long_name(&f, TOPICS - 1).data);
    scrape_in_slices(&f, &samples);
    scrape_in_slices(&f, &samples);
    assert_int_equal(count_series(&samples, last), 1);
    assert_in_range(count_series(&samples, metric_table[METRIC_BYTES_IN].name), 400, 500);
    assert_true(sum_of(&samples, METRIC_SCRAPE_OMITTED) >= 100);
    stop_fixture(&f, &samples);
}

/* Every partition has a hanging transaction, and all groups but two are stalled. */
static void test_alerts_exceed_the_budgets(void **state)
{
    struct fixture f = start_with_detail(*state);
    struct samples samples = {0};
    create_topics(&f, 0, 1, WIDE);
    for (int i = 0; i < WIDE; i++) {
        write_record(&f, 0, i, 1, true);
    }
    for (int i = 0; i < STALLED_GROUPS; i++) {
        commit_offset(&f, long_name(&f, i), 0, 0);
    }
    commit_offset(&f, wire_str("no new records"), 1, 0);
    for (int minute = 0; minute <= 28; minute += 4) {
        if (minute <= 16) {
            write_record(&f, 0, 0, 1, false);
        }
        commit_offset(&f, wire_str("slow"), 0, minute / 8);
        commit_offset(&f, long_name(&f, 0), 0, 0); /* The Java client repeats its commits. */
        scrape_in_slices(&f, &samples);
        assert_int_equal(sum_of(&samples, METRIC_GROUP_STALLED),
                         minute >= 10 && minute < 26 ? STALLED_GROUPS : 0);
        assert_int_equal(sum_of(&samples, METRIC_HANGING_TRANSACTION), minute >= 20 ? WIDE : 0);
        assert_int_equal(sum_of(&samples, METRIC_GROUP_LAG_SUM) > 0,
                         strcmp(*state, "reduced") == 0);
        if (minute == 20) {
            assert_in_range(count_series(&samples, metric_table[METRIC_GROUP_STALLED].name), 400,
                            STALLED_GROUPS - 1);
            assert_in_range(count_series(&samples, metric_table[METRIC_HANGING_TRANSACTION].name),
                            400, WIDE - 1);
        }
        one_broker_run(f.node, 4 * MINUTE_MS);
    }
    stop_fixture(&f, &samples);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_changes_between_slices)),
        cmocka_unit_test(test_share_group_lag),
        SLOW_TEST(cmocka_unit_test(test_default_detail_follows_the_replicas)),
        cmocka_unit_test(test_the_heaviest_topics_are_kept),
        cmocka_unit_test_prestate(test_alerts_exceed_the_budgets, (char[]){"reduced"}),
        cmocka_unit_test_prestate(test_alerts_exceed_the_budgets, (char[]){"minimal"})};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
