/* Nodes that boot with their partitions, but with empty or old metadata. Apache Kafka 4.4.0 renames
 * the partitions to -stray for good. Barnabas must serve them again when the metadata returns. */
#include "broker/log/repair/damage.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/quorum_recovery.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

#define METADATA_LOG  "/meta/" QUORUM_TOPIC "-0"
#define FIRST_SEGMENT METADATA_LOG "/00000000000000000000.log"
#define TOPIC_ID_FILE "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ"

static struct three_brokers *t;
static struct arena arena;

static void start(int count)
{
    t = three_brokers_new_with(1, count, (const char *const[]){"metadata.log.dir=/meta", NULL});
}

static void start_without_checkpoints(int count)
{
    t = three_brokers_new_with(
        1, count,
        (const char *const[]){
            "metadata.log.dir=/meta", "replica.high.watermark.checkpoint.interval.ms=3600000",
            "log.flush.offset.checkpoint.interval.ms=3600000", "log.journal.bytes=0", NULL});
}

static int stop(UNUSED void **state)
{
    three_brokers_free(t);
    arena_free(&arena);
    arena = (struct arena){0};
    return 0;
}

static struct sim_node *disk(int32_t id)
{
    return brokers_get(t, id)->node;
}

static void restart(int32_t id)
{
    brokers_start(t, id);
    assert_true(brokers_get(t, id)->ready);
    brokers_run(t, 35000); /* This includes a periodic check of the held logs. */
}

struct search {
    const char *part;
    char *found;
};

static void note_dir(void *ctx, const char *path, UNUSED const uint8_t *data, UNUSED size_t size)
{
    struct search *search = ctx;
    if (strstr(path, search->part) != NULL) {
        search->found = arena_printf(&arena, "%.*s", (int)(strrchr(path, '/') - path), path);
    }
}

/* Returns a partition directory whose path contains `part`, or NULL. */
static char *find_dir(int32_t id, const char *part)
{
    struct search search = {.part = part};
    sim_disk_walk(disk(id), "/data", note_dir, &search);
    return search.found;
}

struct file_copy {
    const char *path;
    const void *data;
    size_t size;
};

static struct file_copy files[64];
static size_t file_count;

static void note_file(UNUSED void *ctx, const char *path, const uint8_t *data, size_t size)
{
    assert_true(file_count < ARRAY_LENGTH(files));
    files[file_count++] = (struct file_copy){arena_strdup(&arena, path),
                                             size > 0 ? arena_dup(&arena, data, size) : "", size};
}

static void save_metadata(void)
{
    brokers_stop(t, 1);
    file_count = 0;
    sim_disk_walk(disk(1), "/meta", note_file, NULL);
    restart(1);
}

static void mount_old_metadata(void)
{
    sim_disk_rename(disk(1), "/meta", "/real");
    sim_disk_mkdir(disk(1), "/meta");
    sim_disk_mkdir(disk(1), METADATA_LOG);
    FOR_EACH(file, files, file_count) {
        sim_disk_put(disk(1), file->path, file->data, file->size);
    }
}

static void boot_with_old_metadata(void)
{
    brokers_stop(t, 1);
    mount_old_metadata();
    restart(1);
}

static void mount_metadata(int32_t id)
{
    sim_disk_remove(disk(id), "/meta");
    sim_disk_rename(disk(id), "/real", "/meta");
}

static void boot_with_real_metadata(void)
{
    brokers_stop(t, 1);
    mount_metadata(1);
    restart(1);
}

static struct uuid fill_topic(const char *name, int count)
{
    struct uuid id = brokers_create_topic(t, name);
    brokers_produce(t, name, count);
    return id;
}

static struct uuid hold_topic(const char *name)
{
    struct uuid id = fill_topic(name, 10);
    brokers_delete_topic(t, name);
    brokers_run(t, 1000);
    return id;
}

static void undelete(struct uuid id)
{
    struct raw_conn *conn = raw_conn_new(brokers_get(t, 1));
    const struct alter_deleted_topic_response *response =
        raw_conn_call(conn, WIRE_ALTER_DELETED_TOPIC, 0,
                      &(struct alter_deleted_topic_request){.topic_id = id}, &arena);
    assert_int_equal(response->error_code, 0);
    raw_conn_free(conn);
    brokers_run(t, 3000);
}

/* Unlike a purge, this leaves no row that names the topic. */
static void end_holds(void)
{
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "deleted.topic.retention.ms", "0");
    brokers_run(t, 5000);
}

static int64_t count_records(const char *topic)
{
    return brokers_read(t, brokers_leader(t, topic), topic, 0);
}

/* Makes the hold `age_days` older, and may remove the mark from its name. */
static void rename_held(int32_t id, int64_t age_days, bool keeps_mark)
{
    const char *path = find_dir(id, "/held-0.held");
    char *name = arena_strdup(&arena, path);
    *strrchr(name, '-') = '\0';
    for (int i = 0; i < 3 && !keeps_mark; i++) {
        *strrchr(name, '_') = '\0';
    }
    char *since = strchr(strstr(name, ".held") + strlen(".held") + UUID_TEXT_BYTES - 1, '_') + 1;
    char *rest = NULL;
    int64_t since_ms = strtoll(since, &rest, 16) - age_days * 86400000;
    sim_disk_rename(disk(id), path,
                    arena_printf(&arena, "%.*s%" PRIx64 "%s-delete", (int)(since - name), name,
                                 (uint64_t)since_ms, rest));
}

/* The old metadata is first shorter than the real one. It then grows past the hold, in an epoch
 * that the real one has used too. Not even the age of the hold permits an erasure then. */
static void old_metadata_erases_no_held_replica(UNUSED void **state)
{
    start(ONE_BROKER);
    save_metadata();
    struct uuid id = hold_topic("held");
    brokers_stop(t, 1);
    rename_held(1, 8, true);
    restart(1);
    boot_with_old_metadata();
    for (int i = 0; i < 30; i++) {
        brokers_create_topic(t, arena_printf(&arena, "other%d", i));
    }
    brokers_run(t, 35000);
    assert_non_null(find_dir(1, "/held-0.held"));
    boot_with_real_metadata();
    undelete(id);
    assert_int_equal(count_records("held"), 10);
}

/* The old copy still holds the topic, and its hold ends. */
static void old_metadata_erases_no_undeleted_replica(UNUSED void **state)
{
    start(ONE_BROKER);
    struct uuid id = hold_topic("held");
    save_metadata();
    undelete(id);
    brokers_produce(t, "held", 5);
    boot_with_old_metadata();
    end_holds();
    brokers_run(t, 35000);
    boot_with_real_metadata();
    assert_int_equal(count_records("held"), 15);
}

static void a_second_deletion_while_down_is_held_and_erased(UNUSED void **state)
{
    start(THREE_BROKERS);
    struct uuid id = hold_topic("held");
    undelete(id);
    brokers_stop(t, 3);
    brokers_run(t, 5000);
    brokers_delete_topic(t, "held");
    restart(3);
    assert_non_null(find_dir(3, "/held-0.held"));
    end_holds();
    brokers_run(t, 35000);
    assert_null(find_dir(3, "/held-0"));
}

static void end_holds_while_down(int32_t id)
{
    brokers_stop(t, id);
    brokers_run(t, 5000);
    end_holds();
}

static void a_broker_that_missed_the_expiry_erases_its_replica(UNUSED void **state)
{
    start(THREE_BROKERS);
    hold_topic("held");
    end_holds_while_down(3);
    restart(3);
    assert_null(find_dir(3, "/held-0"));
}

static void a_held_replica_without_a_mark_is_erased_in_the_end(UNUSED void **state)
{
    start(THREE_BROKERS);
    hold_topic("held");
    brokers_stop(t, 2);
    rename_held(2, 0, false);
    restart(2);
    end_holds_while_down(3);
    assert_null(find_dir(2, "/held-0"));
    rename_held(3, 6, false);
    restart(3);
    brokers_stop(t, 3);
    assert_non_null(find_dir(3, "/held-0.held"));
    rename_held(3, 1, true);
    restart(3);
    assert_null(find_dir(3, "/held-0"));
}

static void replicas_return_with_the_real_metadata(UNUSED void **state)
{
    start(ONE_BROKER);
    fill_topic("recreated", 3);
    save_metadata();
    brokers_delete_topic(t, "recreated");
    const char *const names[] = {"recreated", "reused", "a", "b"};
    FOR_EACH(name, names, ARRAY_LENGTH(names)) {
        fill_topic(*name, 10);
    }
    for (int boots = 0; boots < 2; boots++) {
        boot_with_old_metadata();
        assert_non_null(find_dir(1, "/a-0.left"));
        fill_topic("reused", 2);
        boot_with_real_metadata();
        FOR_EACH(name, names, ARRAY_LENGTH(names)) {
            assert_int_equal(count_records(*name), 10);
        }
    }
}

static void cut_segment(int32_t id, const char *dir_part)
{
    char *path = arena_printf(&arena, "%s/00000000000000000000.log", find_dir(id, dir_part));
    assert_true(sim_disk_exists(disk(id), path));
    sim_disk_put(disk(id), path, "", 0);
}

/* The offset checkpoints do not cover the records, so only the commit point shows that they are
 * lost. It must also outlast a crash after the log's return. */
static void a_stray_keeps_its_commit_point(UNUSED void **state)
{
    for (int crashes = 0; crashes < 2; crashes++) {
        start_without_checkpoints(ONE_BROKER);
        save_metadata();
        fill_topic("a", 10);
        brokers_kill(t, 1);
        mount_old_metadata();
        restart(1);
        brokers_stop(t, 1);
        mount_metadata(1);
        if (crashes > 0) {
            brokers_start(t, 1);
            brokers_kill(t, 1);
        }
        cut_segment(1, crashes > 0 ? "/a-0/" : "/a-0.left");
        restart(1);
        const struct log *log = replica_log(brokers_replica(t, 1, "a"));
        assert_int_equal(log_end(log), 10);
        assert_int_equal(log_damage_count(log), 1);
        if (crashes == 0) {
            three_brokers_free(t);
        }
    }
}

static void a_held_replica_keeps_its_commit_point(UNUSED void **state)
{
    start_without_checkpoints(THREE_BROKERS);
    struct uuid id = fill_topic("held", 10);
    brokers_run(t, 500);
    brokers_kill(t, 3);
    brokers_run(t, 15000);
    brokers_delete_topic(t, "held");
    restart(3);
    cut_segment(3, "/held-0.held");
    undelete(id);
    brokers_await_isr(t, 1, "held", 3);
    const struct replica *replica = brokers_replica(t, 3, "held");
    assert_true(log_dir_damage_stats(replica->dir).found > 0);
}

/* The wrong metadata could assign the broker epoch that the real one remembers. */
static void wrong_metadata_hides_no_unclean_shutdown(UNUSED void **state)
{
    start(ONE_BROKER);
    save_metadata();
    fill_topic("a", 1);
    brokers_set_topic_config(t, "a", "flush.messages", "1000");
    brokers_run(t, 1000);
    brokers_kill(t, 1);
    mount_old_metadata();
    restart(1);
    assert_true(brokers_get(t, 1)->broker->durability.withholds_epoch);
    boot_with_real_metadata();
    const struct durability_file *intact = &brokers_get(t, 1)->broker->found[0].intact;
    assert_true(intact->broker_epoch == -1 || intact->unsynced_count == 1);
}

static void a_full_disk_erases_no_stray(UNUSED void **state)
{
    char names[2][TEST_TOPIC_NAME_BYTES];
    start(ONE_BROKER);
    save_metadata();
    fill_topic("a", 10);
    boot_with_old_metadata();
    brokers_fill_disk(t, 1, names, 2, 8, 200000);
    brokers_run(t, 5000);
    sim_disk_limit(disk(1), INT64_C(1) << 40);
    boot_with_real_metadata();
    assert_int_equal(count_records("a"), 10);
}

/* Leaves broker 3 with a stray that has 10 of the 20 records. */
static void reassign_away_while_down(void)
{
    start(THREE_BROKERS);
    fill_topic("t", 10);
    brokers_stop(t, 3);
    brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
    brokers_run(t, 5000);
    brokers_produce(t, "t", 10);
    restart(3);
    assert_non_null(find_dir(3, "/t-0.left"));
}

static void reassign_back(void)
{
    brokers_reassign(t, "t", (int32_t[]){1, 2, 3}, 3);
    brokers_await_isr(t, 1, "t", 3);
    assert_int_equal(log_end(replica_log(brokers_replica(t, 3, "t"))), 20);
}

static void a_stray_catches_up_before_it_is_in_sync(UNUSED void **state)
{
    reassign_away_while_down();
    reassign_back();
    assert_int_equal(brokers_stray_files(t, 3, "t"), 0);
}

/* Without an assigned directory, the emptier one would be chosen. */
static void a_stray_returns_in_its_own_directory(UNUSED void **state)
{
    reassign_away_while_down();
    const char *path = find_dir(3, "/t-0.left");
    bool was_in_second = strncmp(path, "/data/b", strlen("/data/b")) == 0;
    brokers_stop(t, 3);
    sim_disk_rename(
        disk(3), path,
        arena_printf(&arena, "/data/%c%s", was_in_second ? 'a' : 'b', strrchr(path, '/')));
    restart(3);
    reassign_back();
    assert_int_equal(brokers_stray_files(t, 3, "t"), 0);
}

static void an_operator_may_delete_a_stray(UNUSED void **state)
{
    reassign_away_while_down();
    sim_disk_remove(disk(3), find_dir(3, "/t-0.left"));
    reassign_back();
    assert_int_equal(brokers_replica(t, 3, "t")->recreate_count, 0);
}

/* The stray was out of reach while the broker copied the partition again. */
static void an_outdated_stray_never_returns(UNUSED void **state)
{
    reassign_away_while_down();
    const char *path = find_dir(3, "/t-0.left");
    brokers_stop(t, 3);
    sim_disk_rename(disk(3), path, "/away");
    restart(3);
    reassign_back();
    brokers_stop(t, 3);
    sim_disk_rename(disk(3), "/away", path);
    restart(3);
    brokers_stop(t, 3);
    sim_disk_remove(disk(3), find_dir(3, "/t-0/"));
    restart(3);
    assert_true(brokers_stray_files(t, 3, "t") > 0);
}

static void expect_no_cluster(void)
{
    for (int32_t id = 1; id <= 3; id++) {
        brokers_start_async(t, id);
    }
    brokers_run(t, 20000);
    for (int32_t id = 1; id <= 3; id++) {
        assert_int_equal(quorum_epoch(brokers_get(t, id)->broker->quorum), 0);
        brokers_kill(t, id);
    }
}

static void voters_with_partitions_create_no_cluster(UNUSED void **state)
{
    start(THREE_BROKERS);
    fill_topic("t", 10);
    for (int32_t id = 1; id <= 3; id++) {
        brokers_kill(t, id);
        sim_disk_rename(disk(id), "/meta", "/real");
    }
    expect_no_cluster();
    expect_no_cluster(); /* The first start has created empty logs. */
    for (int32_t id = 1; id <= 2; id++) {
        sim_disk_rename(disk(id), "/data", "/away");
    }
    expect_no_cluster();
    assert_false(sim_disk_exists(disk(3), METADATA_LOG "/quorum-state"));

    for (int32_t id = 1; id <= 2; id++) {
        sim_disk_remove(disk(id), "/data");
        sim_disk_rename(disk(id), "/away", "/data");
        mount_metadata(id);
        brokers_start_async(t, id);
    }
    restart(3); /* Its metadata disk is lost. */
    brokers_await_isr(t, 3, "t", 3);
    assert_int_equal(count_records("t"), 10);
    assert_true(sim_disk_exists(disk(3), METADATA_LOG "/quorum-state"));
}

static void moving_the_partitions_away_permits_an_empty_cluster(UNUSED void **state)
{
    start(ONE_BROKER);
    fill_topic("t", 10);
    brokers_stop(t, 1);
    sim_disk_remove(disk(1), "/meta");
    sim_disk_mkdir(disk(1), "/meta");
    sim_disk_mkdir(disk(1), METADATA_LOG);
    sim_disk_put(disk(1), FIRST_SEGMENT, "", 0);
    sim_disk_put(disk(1), METADATA_LOG "/partition.metadata", TOPIC_ID_FILE, strlen(TOPIC_ID_FILE));
    brokers_start(t, 1);
    assert_true(brokers_get(t, 1)->stopped);
    assert_int_equal(brokers_get(t, 1)->code, BROKER_EXIT_REFUSED);
    brokers_kill(t, 1);
    sim_disk_rename(disk(1), find_dir(1, "/t-0/"), "/away");
    restart(1);
}

/* Each voter may vote, because it still has its quorum-state. */
static void a_voter_with_partitions_elects_no_empty_candidate(UNUSED void **state)
{
    start(THREE_BROKERS);
    fill_topic("t", 10);
    for (int32_t id = 1; id <= 3; id++) {
        struct bytes votes = {0};
        brokers_kill(t, id);
        assert_true(sim_disk_get(disk(id), METADATA_LOG "/quorum-state", &votes));
        sim_disk_remove(disk(id), "/meta");
        sim_disk_mkdir(disk(id), "/meta");
        sim_disk_mkdir(disk(id), METADATA_LOG);
        sim_disk_put(disk(id), METADATA_LOG "/quorum-state", votes.data, votes.size);
        bytes_free(&votes);
    }
    sim_disk_remove(disk(1), find_dir(1, "/t-0/"));
    for (int32_t id = 1; id <= 3; id++) {
        brokers_start_async(t, id);
    }
    brokers_run(t, 20000);
    assert_int_equal(quorum_next_offset(brokers_get(t, 1)->broker->quorum), 0);
}

static struct broker_settings *dynamic_settings(void)
{
    const char *const lines[] = {"node.id=1",
                                 "process.roles=broker,controller",
                                 "log.dirs=/data/a,/data/b",
                                 "metadata.log.dir=/meta",
                                 "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
                                 "controller.listener.names=CONTROLLER",
                                 "controller.quorum.bootstrap.servers=10.0.0.1:9093"};
    struct broker_settings *settings = broker_settings_new();
    FOR_EACH(line, lines, ARRAY_LENGTH(lines)) {
        assert_int_equal(broker_settings_set(settings, *line, NULL), ERR_NONE);
    }
    assert_int_equal(broker_settings_check(settings, NULL), ERR_NONE);
    return settings;
}

struct recovery_job {
    struct env_job job;
    struct quorum_recovery_options options;
    struct bytes report;
    struct err_text text;
    enum err error;
};

static void run_recovery(struct env_job *job, struct env_fs *fs)
{
    struct recovery_job *r = CONTAINER_OF(job, struct recovery_job, job);
    r->error =
        quorum_recover(fs, brokers_get(t, 1)->settings, &r->options, 0, &r->report, &r->text);
}

static void on_recovered(UNUSED struct env_job *job)
{
}

/* Recovers the quorum on the stopped node 1, from the metadata of node 3, and starts it. */
static void recover_and_start(void)
{
    struct one_broker *node = brokers_get(t, 1);
    brokers_kill(t, 2);
    brokers_kill(t, 3);
    file_count = 0;
    sim_disk_walk(disk(3), "/meta", note_file, NULL);
    sim_disk_mkdir(disk(1), "/copies");
    sim_disk_mkdir(disk(1), "/copies/meta");
    sim_disk_mkdir(disk(1), "/copies" METADATA_LOG);
    FOR_EACH(file, files, file_count) {
        sim_disk_put(disk(1), arena_printf(&arena, "/copies%s", file->path), file->data,
                     file->size);
    }
    broker_settings_free(node->settings);
    node->settings = dynamic_settings();
    struct recovery_job r = {.job = {.run = run_recovery, .done = on_recovered},
                             .options = {"1,2", "/copies", "/backup", true},
                             .error = ERR_CANCELLED};
    sim_node_restart(node->node);
    struct env *env = sim_node_env(node->node);
    struct env_queue *queue = env_queue_open(env, ENV_WORKER_META);
    env_job_submit(env, queue, &r.job);
    brokers_run(t, 2000);
    env_queue_close(env, queue);
    bytes_free(&r.report);
    if (r.error != ERR_NONE) {
        fail_msg("%s", r.text.text);
    }
    sim_node_crash(node->node, SIM_POWER);
    brokers_start(t, 1);
    assert_true(node->ready);
    assert_non_null(brokers_partition(t, 1, "t"));
    struct log_damage_stats damage = log_dir_damage_stats(server_metadata_dir(node->broker));
    assert_memory_equal(&damage, &(struct log_damage_stats){0}, sizeof damage);
}

static void a_controller_recovers_without_its_own_log(UNUSED void **state)
{
    start(THREE_BROKERS);
    fill_topic("t", 10);
    brokers_stop(t, 1);
    sim_disk_remove(disk(1), METADATA_LOG);
    recover_and_start();
}

/* The old manifest must not stand in for the recovery point. */
static void a_controller_recovers_without_its_log_and_recovery_point(UNUSED void **state)
{
    start(THREE_BROKERS);
    fill_topic("t", 10);
    brokers_stop(t, 1);
    sim_disk_remove(disk(1), METADATA_LOG);
    sim_disk_remove(disk(1), "/meta/recovery-point-offset-checkpoint");
    sim_disk_remove(disk(1), "/meta/recovery-point-offset-checkpoint.tmp");
    recover_and_start();
}

static void a_controller_recovers_after_truncating_its_own_log(UNUSED void **state)
{
    start(THREE_BROKERS);
    fill_topic("t", 10);
    brokers_kill(t, 1);
    sim_disk_put(disk(1), FIRST_SEGMENT, "", 0);
    recover_and_start();
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(old_metadata_erases_no_held_replica, stop),
        cmocka_unit_test_teardown(old_metadata_erases_no_undeleted_replica, stop),
        cmocka_unit_test_teardown(a_second_deletion_while_down_is_held_and_erased, stop),
        cmocka_unit_test_teardown(a_broker_that_missed_the_expiry_erases_its_replica, stop),
        cmocka_unit_test_teardown(a_held_replica_without_a_mark_is_erased_in_the_end, stop),
        cmocka_unit_test_teardown(replicas_return_with_the_real_metadata, stop),
        cmocka_unit_test_teardown(a_stray_keeps_its_commit_point, stop),
        cmocka_unit_test_teardown(a_held_replica_keeps_its_commit_point, stop),
        cmocka_unit_test_teardown(wrong_metadata_hides_no_unclean_shutdown, stop),
        cmocka_unit_test_teardown(a_full_disk_erases_no_stray, stop),
        cmocka_unit_test_teardown(a_stray_catches_up_before_it_is_in_sync, stop),
        cmocka_unit_test_teardown(a_stray_returns_in_its_own_directory, stop),
        cmocka_unit_test_teardown(an_operator_may_delete_a_stray, stop),
        SLOW_TEST(cmocka_unit_test_teardown(an_outdated_stray_never_returns, stop)),
        SLOW_TEST(cmocka_unit_test_teardown(voters_with_partitions_create_no_cluster, stop)),
        cmocka_unit_test_teardown(moving_the_partitions_away_permits_an_empty_cluster, stop),
        cmocka_unit_test_teardown(a_voter_with_partitions_elects_no_empty_candidate, stop),
        cmocka_unit_test_teardown(a_controller_recovers_without_its_own_log, stop),
        cmocka_unit_test_teardown(a_controller_recovers_without_its_log_and_recovery_point, stop),
        cmocka_unit_test_teardown(a_controller_recovers_after_truncating_its_own_log, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
