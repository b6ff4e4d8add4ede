/* What the brokers write for a restore: descriptions, copies of untiered topics, and the exposure.
 */
#include "broker/backup/backup_internal.h"
#include "broker/controller/topics/deleted_topics.h"
#include "broker/log/cleaner/removal.h"
#include "broker/log/log_internal.h"
#include "broker/metadata/stored_tables.h"
#include "broker/replica/replica_internal.h"
#include "broker/replica/statistics.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/purge_backup.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

enum { SEGMENT = TIERED_SEGMENT_RECORDS, OBJECTS = OBJECTS_PER_SEGMENT, TARGET_MS = 2000 };

static struct arena arena;
static struct three_brokers *t;

static void start_cluster(int count)
{
    t = tiered_brokers_new(
        1, count,
        (const char *[]){"remote.backup.interval.ms=1000", "remote.backup.target.min.ms=1",
                         "remote.backup.history.ms=0", "log.cleaner.backoff.ms=200", NULL});
}

static int end_cluster(void **state)
{
    (void)state;
    three_brokers_free(t);
    arena_free(&arena);
    return 0;
}

static void configure(const char *name, const char *value)
{
    brokers_set_topic_config(t, "t", name, value);
}

static void create_untiered_topic(const char *policy)
{
    brokers_create_topic(t, "t");
    configure("cleanup.policy", policy);
    configure("min.cleanable.dirty.ratio", "0");
    configure("delete.retention.ms", "0");
    configure("remote.backup.target.ms", "2000");
    brokers_run(t, 3000);
}

static struct replica *leader(void)
{
    return brokers_replica(t, brokers_leader(t, "t"), "t");
}

static struct tier *first_tier(void)
{
    return brokers_get(t, 1)->broker->tier;
}

static void fail_puts(const char *key_part)
{
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                                         .key_part = key_part,
                                                         .error = ERR_UNREACHABLE});
}

struct newest {
    const struct wire_message *type;
    struct backup_header header;
    void *content;
};

static void consider_version(void *ctx, const char *key, struct bytes *object)
{
    struct newest *newest = ctx;
    if (object == NULL || strstr(key, BACKUP_FOLDER) == NULL ||
        strstr(key, BACKUP_LEASE_SUFFIX) != NULL) {
        return;
    }
    struct backup_header header;
    void *content =
        arena_alloc(&arena, sizeof(struct backup_cluster) + sizeof(struct backup_partition));
    struct slice copy = {.data = arena_dup(&arena, object->data, object->size),
                         .size = object->size};
    if (backup_decode(copy, newest->type, &header, content, &arena) == ERR_NONE &&
        (header.epoch != newest->header.epoch ? header.epoch > newest->header.epoch
                                              : header.sequence >= newest->header.sequence)) {
        *newest = (struct newest){newest->type, header, content};
    }
}

static struct newest newest_version(const struct wire_message *type)
{
    struct newest newest = {.type = type};
    sim_store_walk(t->sim, consider_version, &newest);
    return newest;
}

static const struct backup_partition *described(void)
{
    return newest_version(&wire_backup_partition).content;
}

static const struct backup_cluster *described_cluster(void)
{
    return newest_version(&wire_backup_cluster).content;
}

/* Returns true if a described segment contains the text. Fails if one is missing. */
static bool backup_contains(const char *text)
{
    const struct backup_partition *partition = described();
    int64_t end = partition->log_start_offset;
    bool is_found = false;
    FOR_EACH_ITEM(segment, partition->segments) {
        char id[UUID_TEXT_BYTES];
        const char *key = tiered_find_object(t, uuid_format(&segment->id, id), ".log");
        assert_true(key != NULL && segment->start_offset <= end);
        const struct bytes *log = sim_store_peek(t->sim, key);
        is_found |= log->size > 0 && memmem(log->data, log->size, text, strlen(text)) != NULL;
        end = segment->valid_end;
    }
    assert_int_equal(end, partition->end_offset);
    return is_found;
}

/* A NULL value gives a tombstone. */
static void put(const char *key, const char *value)
{
    struct produce_request *request = new_produce_request(&arena, -1, 1);
    struct batch_builder builder;
    struct bytes batch = {0};
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(leader()->manager->env),
                      (struct wire_bytes){(const uint8_t *)key, wire_str(key).size},
                      (struct wire_bytes){(const uint8_t *)value, wire_str(value).size}, NULL, 0);
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    request->topic_data.items->partition_data.items->records.data = batch.data;
    request->topic_data.items->partition_data.items->records.size = (int32_t)batch.size;
    struct raw_conn *c = raw_conn_new(brokers_get(t, brokers_leader(t, "t")));
    assert_int_equal(produce_error(raw_conn_call(c, WIRE_PRODUCE, 9, request, &arena)), KAFKA_NONE);
    raw_conn_free(c);
    bytes_free(&batch);
    batch_builder_free(&builder);
}

static void a_segment_costs_one_put_and_an_idle_partition_none(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    tiered_create_topic(t, "t");
    configure("local.retention.bytes", "-2");
    brokers_run(t, 3000);
    assert_int_equal(described()->end_offset, 0);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.backup.interval.ms", "3600000");
    brokers_run(t, 15000);
    struct sim_store_totals before = sim_store_totals(t->sim);
    brokers_produce(t, "t", 3 * SEGMENT + 1);
    brokers_run(t, 10000);
    struct sim_store_totals after = sim_store_totals(t->sim);
    assert_int_equal(described()->end_offset, 3 * SEGMENT);
    assert_in_range(after.calls[SIM_STORE_PUT] - before.calls[SIM_STORE_PUT], 3 * OBJECTS + 1,
                    3 * OBJECTS + 3);
    /* Each description follows a read of its slot, and the first use of a slot also a listing. */
    assert_int_equal(after.calls[SIM_STORE_GET] - before.calls[SIM_STORE_GET],
                     after.calls[SIM_STORE_PUT] - before.calls[SIM_STORE_PUT] - 3 * OBJECTS);
    assert_in_range(after.calls[SIM_STORE_LIST] - before.calls[SIM_STORE_LIST], 0, 1);
}

static void find_description(void *ctx, const char *key, struct bytes *object UNUSED)
{
    if (strstr(key, BACKUP_LEASE_SUFFIX) == NULL) {
        *(const char **)ctx = arena_strdup(&arena, key);
    }
}

static void remove_descriptions(void)
{
    for (const char *key = ""; key != NULL;) {
        sim_store_remove(t->sim, key);
        key = NULL;
        sim_store_walk_prefix(t->sim, BACKUP_FOLDER, find_description, &key);
    }
}

/* The store then looks as it does after an upgrade. */
static void restart_without_descriptions(void)
{
    brokers_stop(t, 1);
    remove_descriptions();
    brokers_start(t, 1);
    brokers_run(t, 5000);
}

static void open_transactions_have_their_outcome_also_after_an_upgrade(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    tiered_create_topic(t, "t");
    brokers_create_topic(t, "__transaction_state");
    struct txn_fixture f = {.cluster = t, .timeout_ms = 60000};
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    for (int commits = 0; commits < 2; commits++) {
        assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
        assert_int_equal(produce(&f, 9, 0, commits), KAFKA_NONE);
        log_roll(leader()->log);
        assert_int_equal(end_txn(&f, 3, 0, commits), KAFKA_NONE);
        brokers_run(t, 3000);
        for (int round = 0; round < 2; round++) {
            assert_int_equal(described()->end_offset, 2 * commits + 1);
            assert_true(described()->max_producer_id >= f.id);
            assert_int_equal(described()->open_transactions.count, 1);
            assert_int_equal(described()->open_transactions.items->outcome,
                             commits ? BACKUP_OUTCOME_COMMIT : BACKUP_OUTCOME_ABORT);
            restart_without_descriptions();
        }
    }
    arena_free(&f.arena);
}

/* The leader's producer state lacks the aborted transaction, which does not make it committed. */
static void a_damaged_transaction_has_no_outcome(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    tiered_create_topic(t, "t");
    configure("local.retention.bytes", "1000000");
    brokers_create_topic(t, "__transaction_state");
    struct txn_fixture f = {.cluster = t, .timeout_ms = 60000};
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 0, 0), KAFKA_NONE);
    log_roll(leader()->log);
    assert_int_equal(end_txn(&f, 3, 0, false), KAFKA_NONE);
    brokers_run(t, 3000);
    char path[128];
    assert_true(brokers_segment(t, 1, "t", path, sizeof path));
    brokers_kill(t, 1);
    struct sim_node *node = brokers_get(t, 1)->node;
    assert_true(sim_disk_flip(node, path, BATCH_HEADER_BYTES - 9, 0x40));
    *strrchr(path, '/') = '\0';
    static const char *const derived[] = {"1.snapshot", "2.snapshot", "1.txnindex", "1.txnsum"};
    FOR_EACH(name, derived, ARRAY_LENGTH(derived)) {
        sim_disk_remove(node, arena_printf(&arena, "%s/%019d%s", path, 0, *name));
    }
    remove_descriptions();
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_GET,
                                                         .key_part = ".log",
                                                         .error = ERR_UNREACHABLE});
    brokers_start(t, 1);
    brokers_run(t, 20000);
    assert_int_equal(described()->open_transactions.count, 1);
    assert_int_equal(described()->open_transactions.items->outcome, BACKUP_OUTCOME_UNKNOWN);
    arena_free(&f.arena);
}

/* The log must not start after the segment, because its backup would follow. */
static void lose_first_segment(const char *policy)
{
    char path[128];
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    configure("min.compaction.lag.ms", "9000000000000");
    for (int i = 0; i < 2; i++) {
        brokers_produce(t, "t", 5);
        brokers_run(t, 3 * TARGET_MS);
    }
    configure("cleanup.policy", policy);
    assert_true(brokers_segment(t, 1, "t", path, sizeof path));
    brokers_stop(t, 1);
    sim_disk_remove(brokers_get(t, 1)->node, path);
    brokers_start(t, 1);
    brokers_run(t, 30000);
    assert_int_equal(described()->log_start_offset, 0);
    assert_int_equal(described()->segments.items->start_offset, 0);
}

/* The only replica loses a segment. It would stay damaged if the backup predated a compaction that
 * removed tombstones. */
static void a_missing_segment_is_repaired_from_the_backup(void **state)
{
    (void)state;
    lose_first_segment("delete");
    assert_int_equal(brokers_read(t, 1, "t", 0), 10);
}

static void a_missing_compacted_segment_is_repaired_too(void **state)
{
    (void)state;
    lose_first_segment("compact");
    assert_int_equal(brokers_read(t, 1, "t", 0), 10);
}

static void described_segments_are_kept_for_a_limited_time(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    tiered_create_topic(t, "t");
    brokers_produce(t, "t", 3 * SEGMENT + 1);
    brokers_run(t, 3000);
    fail_puts(BACKUP_FOLDER);
    assert_int_equal(replica_delete_records(leader(), &(int64_t){SEGMENT + 2}), KAFKA_NONE);
    brokers_run(t, 5000);
    assert_int_equal(tiered_object_count(t), 3 * OBJECTS);
    assert_non_null(backup_report(leader()).failure.message);
    leader()->remote->backup->description->current_ms -= 600000;
    leader()->remote->description_backoff.since_ms -= 600000;
    tiered_await_objects(t, 2 * OBJECTS);
    tiered_set_outage(t, false);
    brokers_run(t, 3000);
    assert_int_equal(described()->log_start_offset, SEGMENT + 2);
    assert_int_equal(described()->segments.count, 2);
}

static void the_target_is_met_across_a_failover(void **state)
{
    (void)state;
    start_cluster(THREE_BROKERS);
    create_untiered_topic("delete");
    for (int i = 1; i <= 3; i++) {
        brokers_produce(t, "t", 1);
        assert_true(backup_report(leader()).status.is_exposed);
        brokers_run(t, TARGET_MS);
        assert_int_equal(described()->end_offset, i);
        assert_false(backup_report(leader()).status.is_exposed);
    }
    struct uuid first = described()->segments.items->id;
    brokers_produce(t, "t", 1);
    brokers_kill(t, brokers_leader(t, "t"));
    brokers_run(t, 10000);
    assert_int_equal(described()->end_offset, 4);
    assert_true(uuid_equal(&described()->segments.items->id, &first));
    assert_int_equal(log_local_start(leader()->log), 0);
    tiered_await_objects(t, 4 * OBJECTS);
    assert_int_equal(replica_delete_records(leader(), &(int64_t){2}), KAFKA_NONE);
    tiered_await_objects(t, 2 * OBJECTS);
    configure("remote.log.delete.on.disable", "true");
    configure("remote.backup.target.ms", "-1");
    tiered_await_objects(t, 0);
    assert_null(described());
}

/* The old leader could find such a copy outdated, and delete it after the failover. */
static void a_new_leader_adopts_no_undescribed_copy(void **state)
{
    (void)state;
    start_cluster(THREE_BROKERS);
    create_untiered_topic("delete");
    fail_puts(BACKUP_FOLDER);
    brokers_produce(t, "t", 1);
    brokers_run(t, 2 * TARGET_MS);
    assert_int_equal(leader()->remote->remote->segment_count, 1);
    struct uuid undescribed = leader()->remote->remote->segments[0]->id;
    brokers_kill(t, brokers_leader(t, "t"));
    tiered_set_outage(t, false);
    brokers_run(t, 30000);
    assert_int_equal(described()->end_offset, 1);
    assert_false(uuid_equal(&described()->segments.items->id, &undescribed));
    tiered_await_objects(t, OBJECTS);
}

static void exposure_lasts_until_the_description_is_stored(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    tiered_create_topic(t, "t");
    configure("remote.copy.lag.ms", "3600000");
    configure("remote.backup.target.ms", "2000");
    brokers_run(t, 5000);
    fail_puts(BACKUP_FOLDER);
    int64_t sent_ms = env_now_ms(first_tier()->env);
    for (int i = 0; i < 2 * ARRIVALS_MAX; i++) {
        brokers_produce(t, "t", 1);
        brokers_run(t, 300);
    }
    struct backup_status status = backup_report(leader()).status;
    assert_true(status.is_exposed && status.end_offset == 0 && tiered_object_count(t) > 0);
    assert_in_range(status.exposed_since_ms, sent_ms - 200, sent_ms + 50);
    tiered_set_outage(t, false);
    brokers_run(t, 4000);
    assert_false(backup_report(leader()).status.is_exposed);
}

static void copies_follow_compaction(void **state)
{
    (void)state;
    start_cluster(THREE_BROKERS);
    create_untiered_topic("compact");
    put("kept", "kept value");
    for (int i = 0; i < 6; i++) {
        put("key", arena_printf(&arena, "version %d", i));
        if (i == 3) {
            brokers_kill(t, brokers_leader(t, "t"));
            brokers_run(t, 5000);
        }
        brokers_run(t, 2 * TARGET_MS);
        assert_true(backup_contains("kept value") &&
                    backup_contains(arena_printf(&arena, "version %d", i)));
        assert_false(backup_contains(arena_printf(&arena, "version %d", i - 1)));
    }
    tiered_await_objects(t, OBJECTS * (size_t)described()->segments.count);
}

static void find_keyless_value(void *is_found, UNUSED const char *key, struct bytes *object)
{
    *(bool *)is_found |= object != NULL && object->size > 0 &&
                         memmem(object->data, object->size, "keyless", 7) != NULL;
}

/* The record is uploaded after the first compaction, and dropped by the second. */
static void thinning_keeps_a_record_without_a_key(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    configure("remote.backup.history.ms", "3600000");
    configure("remote.backup.target.ms", "3600000");
    configure("min.compaction.lag.ms", "10000");
    put("key", "old");
    put("key", "new");
    log_roll(leader()->log);
    brokers_run(t, 11000);
    put(NULL, "keyless");
    configure("cleanup.policy", "compact");
    brokers_run(t, 3000);
    log_roll(leader()->log);
    brokers_run(t, 3000);
    assert_true(backup_contains("keyless") && !backup_contains("old"));
    for (int i = 0; i < 5; i++) {
        put("key", "newer");
        log_roll(leader()->log);
        brokers_run(t, 15000);
    }
    bool is_stored = false;
    sim_store_walk(t->sim, find_keyless_value, &is_stored);
    assert_true(is_stored && !backup_contains("keyless"));
    assert_true(described()->archives.count < described()->generation);
}

static void check_each_version(void *ctx, struct sim_node *node, enum sim_store_op op,
                               const char *key)
{
    (void)node, (void)op, (void)key;
    assert_true(backup_contains("replaced"));
    assert_int_equal(backup_contains("erased value"), described()->end_offset <= *(int64_t *)ctx);
}

/* Leaves the store down, with a copy of a record whose tombstone is gone. Returns the backup's end.
 */
static int64_t compact_during_an_outage(int broker_count)
{
    start_cluster(broker_count);
    create_untiered_topic("compact");
    configure("internal.segment.bytes", "400"); /* The cleaner cannot merge the segments. */
    put("erased", "erased value");
    put("replaced", "old");
    put("first", arena_printf(&arena, "%150d", 0));
    brokers_run(t, 2 * TARGET_MS);
    int64_t end = described()->end_offset;
    tiered_set_outage(t, true);
    brokers_run(t, 2 * TIER_TRANSIT_MS);
    put("spacer", arena_printf(&arena, "%250d", 0)); /* The tombstone gets another segment. */
    put("erased", NULL);
    for (int i = 0; i < 6; i++) {
        put(i < 5 ? arena_printf(&arena, "key %d", i) : "replaced",
            arena_printf(&arena, "%250d", 0));
        brokers_run(t, TARGET_MS);
    }
    assert_true(log_removed_offset(leader()->log) > end);
    return end;
}

static void compaction_during_an_outage_neither_revives_nor_loses_a_key(void **state)
{
    (void)state;
    int64_t end = compact_during_an_outage(ONE_BROKER);
    sim_store_watch(t->sim, check_each_version, &end);
    tiered_set_outage(t, false);
    brokers_run(t, 10000);
    assert_int_equal(described()->end_offset, log_end(leader()->log));
    sim_store_watch(t->sim, NULL, NULL);
}

/* The leader plans a longer chain but cannot describe it, and compaction then replaces its last
 * segment. It returns to the stored chain, whose commit marker the log can no longer prove. Seed
 * 109601786 of the simulator restored that transaction as aborted. */
static void a_chain_that_is_described_again_keeps_its_outcomes(void **state UNUSED)
{
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete"); /* The transaction's record has no key. */
    brokers_create_topic(t, "__transaction_state");
    struct txn_fixture f = {.cluster = t, .timeout_ms = 60000};
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 0, 0), KAFKA_NONE);
    log_roll(leader()->log);
    assert_int_equal(end_txn(&f, 3, 0, true), KAFKA_NONE);
    while (described()->open_transactions.count == 0 ||
           described()->open_transactions.items->outcome != BACKUP_OUTCOME_COMMIT) {
        assert_true(described()->end_offset <= 1);
        brokers_run(t, 10);
    }
    fail_puts(BACKUP_FOLDER);
    put("key", "old");
    put("key", "new");
    brokers_run(t, 2 * TARGET_MS);
    configure("cleanup.policy", "compact");
    while (log_mapped_offset(leader()->log) <= 1) {
        brokers_run(t, 10);
    }
    fail_puts(".log");
    brokers_run(t, 30000);
    assert_int_equal(described()->end_offset, 1);
    assert_int_equal(described()->open_transactions.items->outcome, BACKUP_OUTCOME_COMMIT);
    arena_free(&f.arena);
}

/* Compaction has read the transaction at offset 1, and damage after its marker leaves the
 * log without proof of the outcome.
 */
static void a_compacted_transaction_is_not_described_without_its_outcome(void **state UNUSED)
{
    enum { MARKER_BYTES = 78 };
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    brokers_create_topic(t, "__transaction_state");
    struct txn_fixture f = {.cluster = t, .timeout_ms = 60000};
    assert_int_equal(init_producer(&f, -1), KAFKA_NONE);
    tiered_set_outage(t, true);
    put("key", "value");
    assert_int_equal(add_partition(&f, 0), KAFKA_NONE);
    assert_int_equal(produce(&f, 9, 0, 0), KAFKA_NONE);
    log_roll(leader()->log);
    assert_int_equal(end_txn(&f, 3, 0, true), KAFKA_NONE);
    log_adopt_mapped_offset(leader()->log, 0, 2);
    brokers_run(t, 300);
    put("other", "value");
    brokers_run(t, 3000);
    const char *folder = arena_strdup(&arena, leader()->log->path);
    brokers_stop(t, 1); /* After a crash, the journal would repair the batch. */
    struct sim_node *node = brokers_get(t, 1)->node;
    assert_true(sim_disk_flip(node, arena_printf(&arena, "%s/%020d.log", folder, 2),
                              MARKER_BYTES + BATCH_HEADER_BYTES - 9, 0x40));
    static const char *const derived[] = {"2.snapshot", "4.snapshot"};
    FOR_EACH(name, derived, ARRAY_LENGTH(derived)) {
        sim_disk_remove(node, arena_printf(&arena, "%s/%019d%s", folder, 0, *name));
    }
    tiered_set_outage(t, false);
    brokers_start(t, 1);
    brokers_run(t, 20000);
    assert_false(log_knows_transactions(leader()->log));
    assert_non_null(tiered_find_object(t, "t-", ".log"));
    assert_int_equal(described()->end_offset, 0);
    arena_free(&f.arena);
}

static void a_lost_copy_is_replaced(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    put("key", "value");
    brokers_run(t, TARGET_MS);
    sim_store_remove(t->sim, arena_strdup(&arena, tiered_find_object(t, "t-", ".log")));
    brokers_run(t, 70000); /* The scrubber starts after a minute. */
    assert_true(backup_contains("value"));
    tiered_await_objects(t, OBJECTS);
}

struct claim {
    struct env_task task;
    struct backup_owner owner;
};

static void claim_run(void *ctx, struct env_fs *fs)
{
    struct remote_call call = {{.store = first_tier()->store, .fs = fs}, &first_tier()->storage};
    call.objects.ignores_deadline = true;
    assert_int_equal(backup_write_owner(&call, "", &((struct claim *)ctx)->owner, NULL), ERR_NONE);
}

static void do_nothing(void *ctx)
{
    (void)ctx;
}

static void claim_prefix(const char *cluster_id, int64_t generation)
{
    static const struct env_task_ops ops = {claim_run, do_nothing, do_nothing};
    struct claim *claim = env_task_new(sizeof *claim, &first_tier()->tasks, &ops);
    claim->owner =
        (struct backup_owner){.cluster_id = wire_str(cluster_id), .generation = generation};
    tier_submit(first_tier(), ENV_WORKER_REMOTE_COPY, &claim->task);
    brokers_run(t, 6000);
}

static void forbid_change(void *ctx, struct sim_node *node, enum sim_store_op op, const char *key)
{
    (void)ctx, (void)node, (void)op;
    assert_non_null(strstr(key, "barnabas-check"));
}

static void a_foreign_claim_stops_writes_and_deletions(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    tiered_create_topic(t, "t");
    tiered_create_topic(t, "u");
    brokers_set_topic_config(t, "u", "deleted.topic.retention.ms", "0");
    brokers_produce(t, "u", SEGMENT + 1);
    tiered_await_objects(t, OBJECTS);
    claim_prefix("other", 1);
    assert_string_equal(tier_status(first_tier()).foreign_owner, "other");
    sim_store_watch(t->sim, forbid_change, NULL);
    brokers_delete_topic(t, "u");
    brokers_produce(t, "t", 2 * SEGMENT + 1);
    brokers_run(t, 3000);
    brokers_stop(t, 1);
    brokers_start(t, 1);
    brokers_run(t, 5000);
    assert_non_null(strstr(tier_status(first_tier()).store.message, "backup claim"));
    sim_store_watch(t->sim, NULL, NULL);
    claim_prefix(first_tier()->backup->cluster_id, 2);
    tiered_await_objects(t, 2 * OBJECTS);
    assert_null(tier_status(first_tier()).store.message);
}

/* Amazon S3 then denies the read of a missing owner object, so deletions need a claim. */
static void tiering_needs_no_listing(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    sim_store_set_fault(
        t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_LIST, .error = ERR_ACCESS});
    claim_prefix(first_tier()->backup->cluster_id, 1);
    tiered_create_topic(t, "t");
    configure("deleted.topic.retention.ms", "0");
    brokers_run(t, 2 * TIER_TRANSIT_MS);
    brokers_produce(t, "t", 2 * SEGMENT + 1);
    tiered_await_local_start(t, 1, "t", 2 * SEGMENT);
    assert_int_equal(replica_delete_records(leader(), &(int64_t){SEGMENT}), KAFKA_NONE);
    tiered_await_objects(t, OBJECTS);
    brokers_delete_topic(t, "t");
    tiered_await_objects(t, 0);
}

static void only_a_narrow_policy_excuses_an_unread_owner(void **state UNUSED)
{
    /* If s3:ListBucket is limited to a prefix, Amazon S3 denies the read of a missing object. */
    struct sim_store_fault narrow = {
        .op_mask = 1U << SIM_STORE_GET, .key_part = BACKUP_OWNER_KEY, .error = ERR_ACCESS};
    start_cluster(ONE_BROKER);
    brokers_run(t, 3000);
    assert_true(permission_is_valid(first_tier()));
    sim_store_set_fault(t->sim,
                        (struct sim_store_fault){.op_mask = SIM_STORE_ANY_OP, .error = ERR_ACCESS});
    brokers_run(t, ownership_permit_ms(first_tier()) + 100);
    assert_false(permission_is_valid(first_tier()));
    brokers_stop(t, 1);
    brokers_start(t, 1);
    brokers_run(t, 3000);
    assert_false(permission_is_valid(first_tier()));
    sim_store_set_fault(t->sim, narrow);
    brokers_run(t, 15000);
    assert_true(permission_is_valid(first_tier()));
}

static void check_deletion_outlasts_denial(enum sim_store_op op)
{
    start_cluster(ONE_BROKER);
    tiered_create_topic(t, "t");
    configure("deleted.topic.retention.ms", "0");
    brokers_produce(t, "t", 2 * SEGMENT + 1);
    tiered_await_local_start(t, 1, "t", 2 * SEGMENT);
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << op,
                                                         .key_part = BACKUP_FOLDER,
                                                         .error = ERR_ACCESS});
    brokers_delete_topic(t, "t");
    brokers_run(t, 6000);
    assert_non_null(described());
    assert_int_equal(described_cluster()->topics.count, 0);
    tiered_set_outage(t, false);
    tiered_await_objects(t, 0);
    assert_null(described());
}

/* Found by `sim --tiering --disk-loss --seed 143` at commit 85113958c. */
static void a_denied_deletion_of_a_description_is_repeated(void **state)
{
    (void)state;
    check_deletion_outlasts_denial(SIM_STORE_DELETE);
}

static void a_denied_listing_only_delays_the_deletion_of_a_description(void **state)
{
    (void)state;
    check_deletion_outlasts_denial(SIM_STORE_LIST);
}

static void a_description_goes_with_its_topic_after_a_restart(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    configure("deleted.topic.retention.ms", "0");
    brokers_run(t, 2000);
    assert_true(described_cluster()->topics.items->is_backed_up);
    tiered_set_outage(t, true);
    brokers_delete_topic(t, "t");
    brokers_stop(t, 1);
    assert_non_null(described());
    tiered_set_outage(t, false);
    brokers_start(t, 1);
    brokers_run(t, 6000);
    assert_null(described());
    assert_int_equal(described_cluster()->topics.count, 0);
}

static void a_put_that_outlasts_the_history_leaves_no_description(void **state UNUSED)
{
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    configure("remote.backup.history.ms", "2000");
    configure("deleted.topic.retention.ms", "0");
    brokers_run(t, 3000);
    const char *folder = arena_printf(&arena, "/%s/", UUID_TEXT(replica_topic_id(leader())));
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                                         .key_part = folder,
                                                         .hangs = true});
    brokers_produce(t, "t", 1);
    brokers_run(t, TARGET_MS);
    brokers_delete_topic(t, "t");
    tiered_await_objects(t, 0);
    brokers_run(t, 5000);
    tiered_set_outage(t, false);
    brokers_run(t, 5000);
    assert_null(described());
}

/* The copy is from before a compaction, so it cannot repair the log. */
static void a_deletion_that_only_the_backup_remembers_is_no_loss(void **state UNUSED)
{
    start_cluster(ONE_BROKER);
    create_untiered_topic("compact,delete");
    configure("remote.backup.history.ms", "3600000");
    put("key", "old");
    brokers_run(t, 2 * TARGET_MS);
    fail_puts(".log");
    put("key", "new");
    brokers_run(t, 2 * TARGET_MS);
    configure("remote.backup.target.ms", "3600000");
    put("other", "kept");
    struct sim_node *node = brokers_get(t, 1)->node;
    sim_disk_fail(node, 1U << SIM_WRITE, "-checkpoint", 1, ERR_NO_SPACE, true);
    assert_int_equal(replica_delete_records(leader(), &(int64_t){2}), KAFKA_NONE);
    sim_disk_fail(node, 1U << SIM_WRITE, "__remote_log_metadata", 1, ERR_NO_SPACE, true);
    brokers_run(t, 5000);
    assert_int_equal(described()->log_start_offset, 2);
    brokers_kill(t, 1);
    sim_disk_heal(node);
    tiered_set_outage(t, false);
    brokers_start(t, 1);
    brokers_run(t, 15000);
    assert_int_equal(log_damage_count(leader()->log), 0);
    assert_int_equal(log_start(leader()->log), 2);
}

static void a_repair_from_a_compacted_replica_loses_no_key(void **state UNUSED)
{
    char path[128];
    start_cluster(THREE_BROKERS);
    create_untiered_topic("compact");
    int id = brokers_leader(t, "t");
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, arena_printf(&arena, "%d", id),
                       "log.cleaner.backoff.ms", "3600000");
    fail_puts(".log");
    brokers_run(t, 1000);
    for (int i = 0; i < 2; i++) {
        put("replaced", "value");
        brokers_run(t, 2 * TARGET_MS);
    }
    assert_int_equal(log_mapped_offset(leader()->log), 0);
    assert_true(brokers_segment(t, id, "t", path, sizeof path));
    assert_true(sim_disk_flip(brokers_get(t, id)->node, path, BATCH_HEADER_BYTES + 8, 0xff));
    fail_puts("/00000000000000000001-");
    brokers_run(t, 60000);
    assert_true(described()->end_offset == 0 || backup_contains("replaced"));
    tiered_set_outage(t, false);
    brokers_run(t, 60000);
    assert_true(backup_contains("replaced"));
}

static void deleted_records_and_topics_stay_for_the_history(void **state UNUSED)
{
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    configure("remote.backup.history.ms", "30000");
    configure("deleted.topic.retention.ms", "0");
    for (int i = 0; i < 2; i++) {
        brokers_produce(t, "t", 1);
        brokers_run(t, TARGET_MS);
    }
    assert_int_equal(replica_delete_records(leader(), &(int64_t){1}), KAFKA_NONE);
    for (size_t segments = 2; segments > 0; segments--) {
        brokers_run(t, TARGET_MS);
        brokers_stop(t, 1);
        brokers_start(t, 1);
        brokers_run(t, 20000);
        assert_int_equal(tiered_object_count(t), segments * OBJECTS);
        tiered_await_objects(t, (segments - 1) * OBJECTS);
        if (segments == 2) {
            brokers_delete_topic(t, "t");
        }
    }
    assert_null(described());
}

static void a_second_purge_does_not_cancel_the_first(void **state UNUSED)
{
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    configure("remote.backup.history.ms", "3600000");
    brokers_produce(t, "t", 1);
    brokers_run(t, TARGET_MS);
    fail_puts(BACKUP_FOLDER);
    assert_int_equal(replica_delete_records(leader(), &(int64_t){1}), KAFKA_NONE);
    struct txn_fixture f = {.cluster = t};
    for (int i = 0; i < 2; i++) {
        struct purge_backup_request purge = {leader()->key.topic_id,
                                             .before_ms = i == 0 ? INT64_MAX : 1};
        call_leader(&f, "t", WIRE_PURGE_BACKUP, 0, &purge);
    }
    arena_free(&f.arena);
    brokers_run(t, TARGET_MS);
    tiered_set_outage(t, false);
    tiered_await_objects(t, 0);
}

static void one_principal_cannot_block_the_deletions_of_another(void **state UNUSED)
{
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    configure("remote.backup.history.ms", "600000");
    struct controller *controller = brokers_get(t, 1)->broker->controller;
    struct uuid id = image_topic_by_name(controller->image, "t")->id;
    struct controller copy = *controller;
    copy.image = image_clone(controller->image);
    brokers_delete_topic(t, "t");
    const struct stored_row *row =
        stored_table_find(controller->image, STORED_DELETED_BACKUPS, UUID_TEXT(&id));
    const struct stored_table_def *table = &stored_table_defs[STORED_DELETED_BACKUPS];
    for (size_t i = 0; i < table->rows_max / 2; i++) {
        struct uuid other = uuid_from_number(1000 + i);
        stored_table_apply(copy.image, row->table, UUID_TEXT(&other), row->text);
    }
    for (int is_same = 0; is_same < 2; is_same++) {
        struct api_call deletion = {.client_principal = is_same ? "User:ANONYMOUS" : "User:bob"};
        assert_int_equal(deleted_topics_check(&copy, &deletion, image_topic_by_id(copy.image, &id),
                                              &(struct hold_budget){0}, &(struct record_list){0},
                                              NULL),
                         is_same ? KAFKA_POLICY_VIOLATION : KAFKA_NONE);
    }
    image_free(copy.image);
}

static void a_deletion_needs_room_for_its_restore_points(void **state UNUSED)
{
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    const struct controller *controller = brokers_get(t, 1)->broker->controller;
    struct hold_budget full = {.points.added = stored_table_defs[STORED_DELETED_BACKUPS].rows_max};
    for (int has_history = 0; has_history < 2; has_history++) {
        assert_int_equal(deleted_topics_check(controller, &(struct api_call){0},
                                              image_topic_by_name(controller->image, "t"), &full,
                                              &(struct record_list){0}, NULL),
                         has_history ? KAFKA_POLICY_VIOLATION : KAFKA_NONE);
        configure("remote.backup.history.ms", "1");
    }
}

static void a_file_without_the_history_does_not_shorten_it(void **state UNUSED)
{
    enum { TWO_WEEKS_MS = 1209600000 };
    t = tiered_brokers_new(1, ONE_BROKER, (const char *[]){"remote.backup.target.min.ms=1", NULL});
    create_untiered_topic("delete");
    leader()->remote->backup->description->content.file_history_ms =
        TWO_WEEKS_MS; /* An earlier leader's. */
    brokers_produce(t, "t", 1);
    brokers_run(t, TARGET_MS);
    assert_int_equal(described()->file_history_ms, TWO_WEEKS_MS);
    assert_int_equal(references_backup_history_policy(leader()->remote).history_ms, TWO_WEEKS_MS);
    configure("remote.backup.history.ms", "1");
    brokers_run(t, 1000);
    assert_int_equal(references_backup_history_policy(leader()->remote).setting.configured_ms, 1);
}

static void retention_waits_for_the_upload_until_the_target_is_missed(void **state UNUSED)
{
    t = tiered_brokers_new(1, ONE_BROKER,
                           (const char *[]){"remote.backup.target.min.ms=1",
                                            "log.initial.task.delay.ms=0",
                                            "log.retention.check.interval.ms=100", NULL});
    create_untiered_topic("delete");
    configure("remote.backup.target.ms", "20000");
    configure("retention.ms", "1");
    for (int round = 1; round <= 3; round++) {
        tiered_set_outage(t, round == 3);
        put("key", "value");
        brokers_run(t, 22000);
        assert_int_equal(log_start(leader()->log), round);
        assert_int_equal(described()->segments.count, MIN(round, 2));
        configure("remote.storage.enable", "true");
        brokers_run(t, 2000);
    }
}

static void only_a_new_cluster_has_a_history_by_default(void **state UNUSED)
{
    start_cluster(ONE_BROKER);
    struct image *upgraded = image_new();
    assert_int_equal(remote_data_backup_history_ms(upgraded, NULL, -1), 0);
    assert_int_equal(remote_data_backup_history_ms(first_tier()->config.image, NULL, -1),
                     604800000);
    image_free(upgraded);
}

static void commit_for_g(int64_t offset)
{
    struct txn_fixture f = {.cluster = t};
    struct offset_commit_request *request = request_new(WIRE_OFFSET_COMMIT, &arena);
    request->group_id = wire_str("g");
    ITEMS_NEW(&arena, request->topics, 1)->name = wire_str("t");
    ITEMS_NEW(&arena, request->topics.items->partitions, 1)->committed_offset = offset;
    request->topics.items->partitions.items->committed_metadata = wire_str("note");
    call_leader(&f, "__consumer_offsets", WIRE_OFFSET_COMMIT, 8, request);
    arena_free(&f.arena);
}

static void offsets_are_saved_and_outlast_their_coordinator(void **state)
{
    (void)state;
    start_cluster(THREE_BROKERS);
    create_untiered_topic("delete");
    brokers_create_topic(t, "__consumer_offsets");
    int32_t writer = brokers_leader(t, REMOTE_LOG_METADATA_TOPIC);
    brokers_reassign(t, "__consumer_offsets", &writer, 1);
    brokers_run(t, 3000);
    commit_for_g(7);
    brokers_run(t, 3000);
    int64_t epoch = newest_version(&wire_backup_cluster).header.epoch;
    brokers_kill(t, writer);
    brokers_run(t, 15000);
    assert_true(newest_version(&wire_backup_cluster).header.epoch > epoch);
    assert_int_equal(described_cluster()->groups.count, 1);
    const struct backup_cluster_offset *offset = described_cluster()->groups.items->offsets.items;
    assert_true(offset->offset == 7 && wire_str_is(offset->metadata, "note"));
    writer = brokers_leader(t, REMOTE_LOG_METADATA_TOPIC);
    assert_non_null(tier_status(brokers_get(t, writer)->broker->tier).description.message);
}

/* Every node in turn is ten years ahead for longer than a check of the offsets' retention, and
 * later hands over its partitions. */
static void a_wrong_clock_removes_nothing_from_the_backup(void **state)
{
    (void)state;
    t = tiered_brokers_new(1, THREE_BROKERS,
                           (const char *[]){"remote.backup.interval.ms=1000",
                                            "remote.backup.target.min.ms=1",
                                            "log.retention.check.interval.ms=500",
                                            "offsets.retention.check.interval.ms=500", NULL});
    create_untiered_topic("delete");
    configure("message.timestamp.type", "LogAppendTime");
    configure("retention.ms", "604800000");
    brokers_create_topic(t, "__consumer_offsets");
    brokers_run(t, 3000);
    brokers_produce(t, "t", 3);
    commit_for_g(2);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        sim_node_wall_offset(brokers_get(t, id)->node, INT64_C(3650) * 86400000);
        brokers_run(t, 10000);
        sim_node_wall_offset(brokers_get(t, id)->node, 0);
        brokers_run(t, 2000);
    }
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        brokers_stop(t, id);
        brokers_start(t, id);
        brokers_run(t, 10000);
        assert_true(described()->log_start_offset == 0 && described()->end_offset == 3);
        assert_false(backup_contains("no such text")); /* It also finds every object. */
        assert_int_equal(described_cluster()->groups.count, 1);
        assert_int_equal(described_cluster()->groups.items->offsets.items->offset, 2);
    }
}

/* The coordinator gives the same answer while it hides the offsets of a held topic. */
static void one_response_without_an_offset_does_not_remove_it(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    brokers_create_topic(t, "__consumer_offsets");
    brokers_run(t, 3000);
    commit_for_g(7);
    brokers_run(t, 3000);
    commit_for_g(-1);
    brokers_run(t, 1500);
    assert_int_equal(described_cluster()->groups.count, 1);
    brokers_run(t, 3000);
    assert_int_equal(described_cluster()->groups.count, 0);
}

static void copy_object(void *ctx, const char *key, struct bytes *object)
{
    sim_store_put(ctx, key, object->data, object->size);
}

/* Replaces a cluster by one with its id and its store. Returns the old id in the store. */
static const char *rebuild_cluster(void)
{
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    put("key", "value");
    brokers_run(t, 3000);
    const char *old_id = arena_strdup(&arena, first_tier()->backup->cluster_id);
    struct three_brokers *old = t;
    const char *same_id = arena_printf(&arena, "cluster.id=%s", first_tier()->config.cluster_id);
    t = tiered_brokers_new(2, ONE_BROKER,
                           (const char *[]){same_id, "remote.backup.interval.ms=1000", NULL});
    sim_store_walk(old->sim, copy_object, t->sim);
    three_brokers_free(old);
    brokers_run(t, 20000); /* The new metadata log becomes the longer one. */
    return old_id;
}

static void a_new_cluster_with_the_old_id_keeps_the_old_descriptions(void **state)
{
    (void)state;
    const char *old_id = rebuild_cluster();
    /* Clusters that older software has created have no suffix to tell them apart. */
    snprintf(first_tier()->backup->cluster_id, sizeof first_tier()->backup->cluster_id, "%s",
             old_id);
    first_tier()->config.cluster_id = old_id;
    tiered_create_topic(t, "new");
    brokers_run(t, 5000);
    assert_true(wire_str_is(described_cluster()->topics.items->name, "t"));
    assert_non_null(strstr(tier_status(first_tier()).description.message, "earlier cluster"));
}

static void a_description_outlasts_the_loss_of_all_remote_log_metadata(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    tiered_create_topic(t, "t");
    brokers_produce(t, "t", 2 * SEGMENT + 1);
    tiered_await_local_start(t, 1, "t", 2 * SEGMENT);
    brokers_run(t, 1000);
    (void)tier_stop(first_tier(), NULL, NULL); /* It would write the records again. */
    brokers_delete_topic(t, REMOTE_LOG_METADATA_TOPIC);
    brokers_kill(t, 1);
    for (int i = 0; i < 2; i++) {
        sim_disk_remove(brokers_get(t, 1)->node,
                        arena_printf(&arena, "/data/a/.barnabas-remote-metadata-%d", i));
    }
    brokers_start(t, 1);
    brokers_run(t, 15000);
    assert_int_equal(leader()->remote->remote->segment_count, 0);
    assert_int_equal(described()->segments.count, 2);
    assert_non_null(strstr(backup_report(leader()).failure.message, "is not updated"));
    assert_int_equal(replica_delete_records(leader(), &(int64_t){2 * SEGMENT}), KAFKA_NONE);
    brokers_run(t, 5000);
    assert_int_equal(described()->log_start_offset, 2 * SEGMENT);
}

/* Leaves the brokers' principal all other operations on the resource. */
static void deny(int32_t broker, int8_t type, const char *name, int8_t operation)
{
    struct create_acls_request *acls = request_new(WIRE_CREATE_ACLS, &arena);
    ITEMS_NEW(&arena, acls->creations, 2);
    for (int i = 0; i < 2; i++) {
        acls->creations.items[i] = (__typeof__(*acls->creations.items)){
            .resource_type = type,
            .resource_name = wire_str(name),
            .resource_pattern_type = ACL_LITERAL,
            .principal = wire_str("User:*"),
            .host = wire_str("*"),
            .operation = (int8_t)(i == 0 ? ACL_ALL : operation),
            .permission_type = i == 0 ? ACL_ALLOW : ACL_DENY};
    }
    struct raw_conn *c = raw_conn_new(brokers_get(t, broker));
    raw_conn_call(c, WIRE_CREATE_ACLS, 3, acls, &arena);
    raw_conn_free(c);
}

static void acls_quotas_and_the_offsets_that_acls_hide_are_saved(void **state)
{
    (void)state;
    t = tiered_brokers_new(
        1, THREE_BROKERS,
        (const char *[]){
            "remote.backup.interval.ms=1000",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS", "allow.everyone.if.no.acl.found=true", NULL});
    tiered_create_topic(t, "t");
    brokers_create_topic(t, "__consumer_offsets");
    brokers_run(t, 3000);
    int32_t writer = brokers_leader(t, REMOTE_LOG_METADATA_TOPIC);
    int32_t coordinator = writer % 3 + 1;
    brokers_reassign(t, "__consumer_offsets", &coordinator, 1);
    brokers_run(t, 3000);
    brokers_stop(t, coordinator);
    assert_int_equal(
        broker_settings_set(brokers_get(t, coordinator)->settings, "super.users=User:a", NULL),
        ERR_NONE);
    brokers_start(t, coordinator);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.backup.interval.ms", "3600000");
    brokers_run(t, 8000);
    commit_for_g(7);
    deny(writer, ACL_GROUP, "*", ACL_DESCRIBE);
    deny(writer, ACL_TOPIC, "t", ACL_DESCRIBE);
    deny(writer, ACL_CLUSTER, "kafka-cluster", ACL_DESCRIBE);
    struct alter_client_quotas_request *quotas = request_new(WIRE_ALTER_CLIENT_QUOTAS, &arena);
    ITEMS_NEW(&arena, quotas->entries, 1);
    ITEMS_NEW(&arena, quotas->entries.items->entity, 1)->entity_type = wire_str("client-id");
    quotas->entries.items->entity.items->entity_name = wire_str("c");
    ITEMS_NEW(&arena, quotas->entries.items->ops, 1)->key = wire_str("producer_byte_rate");
    quotas->entries.items->ops.items->value = 5;
    struct raw_conn *c = raw_conn_new(brokers_get(t, 1));
    raw_conn_call(c, WIRE_ALTER_CLIENT_QUOTAS, 1, quotas, &arena);
    raw_conn_free(c);
    struct record_list rows = {0};
    stored_table_put_text(&rows, STORED_POLICIES, "a partitions", "@v0:05312e2e3400");
    stored_table_put_text(&rows, STORED_BLOCKED_PRINCIPALS, "User:eve", "@v9:00");
    stored_table_put_number(&rows, STORED_MAINTENANCE, "1", 5);
    assert_int_equal(
        controller_append(brokers_get(t, brokers_active_controller(t))->broker->controller, &rows,
                          true),
        ERR_NONE);
    record_list_free(&rows);
    assert_int_equal(described_cluster()->groups.count, 0);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.backup.interval.ms", "1000");
    brokers_run(t, 6000);
    const struct backup_cluster *cluster = described_cluster();
    assert_true(cluster->acls.count == 6 && wire_str_is(cluster->acls.items->principal, "User:*"));
    assert_int_equal(cluster->rows.count, 2);
    assert_true(wire_str_is(cluster->rows.items[0].table, "policies") &&
                wire_str_is(cluster->rows.items[0].text, "@v0:05312e2e3400"));
    assert_true(wire_str_is(cluster->rows.items[1].key, "User:eve"));
    assert_true(cluster->quotas.count == 1 && cluster->quotas.items->entity.count == 1);
    assert_true(wire_str_is(cluster->quotas.items->entity.items->entity_name, "c"));
    assert_true(cluster->groups.count == 1 && cluster->groups.items->offsets.items->offset == 7);
    deny(writer, ACL_CLUSTER, "kafka-cluster", ACL_CLUSTER_ACTION);
    brokers_run(t, 2000);
    assert_non_null(strstr(tier_status(brokers_get(t, writer)->broker->tier).description.message,
                           "GROUP_AUTHORIZATION_FAILED"));
}

static void a_rebuilt_cluster_is_another_owner(void **state)
{
    (void)state;
    const char *old_id = rebuild_cluster();
    tiered_create_topic(t, "new");
    claim_prefix(first_tier()->backup->cluster_id, 1);
    assert_null(tier_status(first_tier()).description.message);
    assert_non_null(tiered_find_object(t, arena_printf(&arena, "%s/cluster/", old_id), ""));
    assert_non_null(tiered_find_object(
        t, arena_printf(&arena, "%s/cluster/", first_tier()->backup->cluster_id), ""));
    claim_prefix(old_id, 2);
    assert_false(permission_is_valid(first_tier()));
}

struct late_version {
    const char *key;
    struct bytes content;
    int64_t epoch;
    int listing_count;
};

/* Kills the writer, which alone has the group's offset, and takes its versions out of the store. */
static struct late_version withhold_last_version(void)
{
    start_cluster(THREE_BROKERS);
    create_untiered_topic("delete");
    brokers_create_topic(t, "__consumer_offsets");
    int32_t writer = brokers_leader(t, REMOTE_LOG_METADATA_TOPIC);
    brokers_reassign(t, "__consumer_offsets", &writer, 1);
    brokers_run(t, 3000);
    commit_for_g(7);
    brokers_run(t, 4000);
    int64_t epoch = newest_version(&wire_backup_cluster).header.epoch;
    fail_puts("/cluster/");
    brokers_kill(t, writer);
    const char *late_key = arena_strdup(&arena, tiered_find_object(t, "/cluster/", ""));
    struct bytes late = *sim_store_peek(t->sim, late_key);
    late.data = arena_dup(&arena, late.data, late.size);
    for (const char *key; (key = tiered_find_object(t, "/cluster/", "")) != NULL;) {
        sim_store_remove(t->sim, arena_strdup(&arena, key));
    }
    return (struct late_version){.key = late_key, .content = late, .epoch = epoch};
}

static void assert_version_is_adopted(const struct late_version *late)
{
    tiered_set_outage(t, false);
    brokers_run(t, 30000);
    assert_true(newest_version(&wire_backup_cluster).header.epoch > late->epoch);
    assert_int_equal(described_cluster()->groups.count, 1);
    assert_int_equal(described_cluster()->omission.size, 0);
    assert_null(sim_store_peek(t->sim, late->key));
}

static void a_new_writer_keeps_what_its_predecessor_wrote_late(void **state UNUSED)
{
    struct late_version late = withhold_last_version();
    brokers_run(t, 15000);
    sim_store_put(t->sim, late.key, late.content.data, late.content.size);
    assert_version_is_adopted(&late);
}

/* The new writer lists the folder once to read it, and again just before its first put. */
static void store_before_first_put(void *ctx, struct sim_node *node UNUSED, const char *folder)
{
    struct late_version *late = ctx;
    if (strstr(folder, "/cluster/") != NULL && ++late->listing_count == 2) {
        sim_store_put(t->sim, late->key, late->content.data, late->content.size);
    }
}

static void a_new_writer_keeps_what_is_stored_after_its_read(void **state UNUSED)
{
    struct late_version late = withhold_last_version();
    sim_store_watch_listings(t->sim, store_before_first_put, &late);
    assert_version_is_adopted(&late);
    sim_store_watch_listings(t->sim, NULL, NULL);
}

static void a_description_reports_an_unread_predecessor(void **state UNUSED)
{
    struct late_version late = withhold_last_version();
    sim_store_watch_listings(t->sim, store_before_first_put, &late);
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_GET,
                                                         .key_part = late.key,
                                                         .error = ERR_UNREACHABLE});
    brokers_run(t, 15000);
    sim_store_watch_listings(t->sim, NULL, NULL);
    assert_int_equal(described_cluster()->groups.count, 0);
    assert_true(described_cluster()->omission.size > 0);
    assert_version_is_adopted(&late);
}

static void exposure_outlasts_a_failover_and_a_clock_jump(void **state)
{
    (void)state;
    start_cluster(THREE_BROKERS);
    create_untiered_topic("delete");
    for (int i = 0; i < 2 * ARRIVALS_MAX; i++) {
        put("key", "saved");
        brokers_run(t, 150);
    }
    brokers_run(t, TARGET_MS);
    fail_puts(".log");
    put("key", "exposed");
    int64_t sent_us = sim_now_us(t->sim);
    brokers_run(t, 5000);
    for (int id = 1; id <= THREE_BROKERS; id++) {
        sim_node_wall_offset(brokers_get(t, id)->node, -60000);
    }
    brokers_kill(t, brokers_leader(t, "t"));
    brokers_run(t, 10000);
    int64_t age_ms = (sim_now_us(t->sim) - sent_us) / 1000;
    assert_in_range(env_now_ms(leader()->manager->env) -
                        backup_report(leader()).status.exposed_since_ms,
                    age_ms, age_ms + TARGET_MS);
}

static void tiering_does_not_adopt_outdated_copies(void **state)
{
    (void)state;
    (void)compact_during_an_outage(THREE_BROKERS);
    struct uuid outdated = described()->segments.items->id;
    configure("cleanup.policy", "delete");
    configure("local.retention.bytes", "1");
    configure("remote.storage.enable", "true");
    fail_puts(".log");
    brokers_run(t, 5000);
    fail_puts(BACKUP_FOLDER);
    brokers_run(t, 10000);
    for (int id = 1; id <= THREE_BROKERS; id++) {
        assert_int_equal(log_local_start(brokers_replica(t, id, "t")->log), 0);
    }
    int32_t first = brokers_leader(t, "t");
    brokers_kill(t, first);
    tiered_set_outage(t, false);
    brokers_run(t, 5000);
    brokers_start(t, first);
    for (int id = 1; id <= THREE_BROKERS; id++) {
        tiered_await_local_start(t, id, "t", log_end(leader()->log) - 1);
    }
    assert_null(remote_log_segment(leader()->remote->remote, &outdated));
    assert_true(backup_contains("replaced") && !backup_contains("erased value"));
}

static void an_equal_size_does_not_make_a_copy_current(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    create_untiered_topic("compact");
    configure("internal.segment.bytes", "400");
    put("first", arena_printf(&arena, "%250d", 0));
    brokers_run(t, 2 * TARGET_MS);
    struct backup_partition_segment before = *described()->segments.items;
    put("second", arena_printf(&arena, "%250d", 0));
    brokers_run(t, 2 * TARGET_MS);
    assert_int_equal(described()->segments.items->size_bytes, before.size_bytes);
    assert_false(uuid_equal(&described()->segments.items->id, &before.id));
}

static void a_formerly_compacted_topic_is_tiered_without_listing(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    sim_store_set_fault(
        t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_LIST, .error = ERR_ACCESS});
    brokers_create_topic(t, "t");
    configure("cleanup.policy", "compact");
    configure("internal.segment.bytes", "400");
    brokers_run(t, 1000);
    for (int i = 0; i < 6; i++) {
        put(arena_printf(&arena, "key %d", i % 3), arena_printf(&arena, "%250d", 0));
    }
    brokers_run(t, 3000);
    assert_true(log_mapped_offset(leader()->log) > 0);
    configure("cleanup.policy", "delete");
    configure("local.retention.bytes", "1");
    configure("remote.storage.enable", "true");
    tiered_await_local_start(t, 1, "t", 5);
}

static void exposure_includes_the_time_before_a_config_change(void **state)
{
    (void)state;
    start_cluster(ONE_BROKER);
    brokers_create_topic(t, "t");
    fail_puts(".log");
    put("key", "exposed");
    int64_t sent_ms = env_now_ms(first_tier()->env);
    sim_node_wall_offset(brokers_get(t, 1)->node, -60000);
    brokers_run(t, 3000);
    for (int i = 0; i < 2; i++) {
        configure(i == 0 ? "remote.backup.target.ms" : "remote.storage.enable",
                  i == 0 ? "2000" : "true");
        brokers_run(t, 3000);
        assert_true(backup_report(leader()).status.exposed_since_ms <= sent_ms);
    }
}

/* Otherwise the start of tiering could overtake the deletion, and leave no copy of the records. */
static void test_undescribed_copy_is_kept_until_it_is_replaced(void **state)
{
    (void)state;
    start_cluster(THREE_BROKERS);
    create_untiered_topic("delete");
    fail_puts(BACKUP_FOLDER);
    brokers_produce(t, "t", 1);
    brokers_run(t, 2 * TARGET_MS);
    struct uuid undescribed = leader()->remote->remote->segments[0]->id;
    brokers_kill(t, brokers_leader(t, "t"));
    fail_puts(".log");
    brokers_run(t, 30000);
    const struct remote_segment *kept = remote_log_segment(leader()->remote->remote, &undescribed);
    assert_true(kept != NULL && kept->state == REMOTE_COPY_FINISHED);
    tiered_set_outage(t, false);
    brokers_run(t, 60000);
    assert_null(remote_log_segment(leader()->remote->remote, &undescribed));
}

static void purge_backup_before(int64_t before_ms)
{
    struct txn_fixture f = {.cluster = t};
    call_leader(&f, "t", WIRE_PURGE_BACKUP, 0,
                &(struct purge_backup_request){leader()->key.topic_id, .before_ms = before_ms});
    arena_free(&f.arena);
}

/* Leaves one segment, which only an earlier point has. */
static void lower_history(void)
{
    start_cluster(ONE_BROKER);
    create_untiered_topic("delete");
    configure("remote.backup.history.ms", "40000");
    brokers_produce(t, "t", 1);
    brokers_run(t, TARGET_MS);
    assert_int_equal(replica_delete_records(leader(), &(int64_t){1}), KAFKA_NONE);
    configure("remote.backup.history.ms", "1");
    brokers_run(t, TARGET_MS);
    configure("remote.backup.history.ms", "0");
    purge_backup_before(1);
}

static void a_lower_history_applies_once_the_former_has_passed(void **state UNUSED)
{
    lower_history();
    brokers_cycle_power(t);
    brokers_run(t, 20000);
    assert_int_equal(tiered_object_count(t), OBJECTS);
    assert_int_equal(described_cluster()->former_history_ms, 40000 + TARGET_MS);
    brokers_run(t, 25000);
    assert_int_equal(tiered_object_count(t), 0);
    assert_int_equal(references_backup_history_policy(leader()->remote).history_ms, 0);
}

static void a_deletion_keeps_the_former_history(void **state UNUSED)
{
    lower_history();
    brokers_delete_topic(t, "t");
    brokers_run(t, 30000);
    assert_int_equal(tiered_object_count(t), OBJECTS);
    tiered_await_objects(t, 0);
}

static void a_deletion_keeps_the_former_default_history(void **state UNUSED)
{
    start_cluster(ONE_BROKER);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.backup.history.ms", "40000");
    create_untiered_topic("delete");
    brokers_produce(t, "t", 1);
    brokers_run(t, TARGET_MS);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "remote.backup.history.ms", "0");
    brokers_delete_topic(t, "t");
    brokers_run(t, TARGET_MS);

    create_untiered_topic("delete"); /* This topic has never had the former value. */
    struct uuid id = leader()->key.topic_id;
    brokers_delete_topic(t, "t");
    brokers_run(t, 25000);
    assert_false(remote_data_is_kept(first_tier()->config.image, &id));
    assert_int_equal(tiered_object_count(t), OBJECTS);
    tiered_await_objects(t, 0);
}

static void a_purge_ends_the_former_history(void **state UNUSED)
{
    lower_history();
    purge_backup_before(INT64_MAX);
    brokers_run(t, 2 * TARGET_MS);
    assert_int_equal(tiered_object_count(t), 0);
    assert_int_equal(references_backup_history_policy(leader()->remote).history_ms, 0);
    struct uuid id = leader()->key.topic_id;
    brokers_delete_topic(t, "t");
    brokers_run(t, TARGET_MS);
    assert_false(remote_data_is_kept(first_tier()->config.image, &id));
}

#define TEST(f) cmocka_unit_test_teardown(f, end_cluster)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(a_description_outlasts_the_loss_of_all_remote_log_metadata),
        TEST(acls_quotas_and_the_offsets_that_acls_hide_are_saved),
        TEST(a_segment_costs_one_put_and_an_idle_partition_none),
        TEST(open_transactions_have_their_outcome_also_after_an_upgrade),
        TEST(a_missing_segment_is_repaired_from_the_backup),
        TEST(a_missing_compacted_segment_is_repaired_too),
        TEST(a_damaged_transaction_has_no_outcome),
        TEST(described_segments_are_kept_for_a_limited_time),
        TEST(the_target_is_met_across_a_failover),
        TEST(a_new_leader_adopts_no_undescribed_copy),
        TEST(exposure_lasts_until_the_description_is_stored),
        TEST(copies_follow_compaction),
        SLOW_TEST(TEST(a_repair_from_a_compacted_replica_loses_no_key)),
        TEST(a_put_that_outlasts_the_history_leaves_no_description),
        TEST(a_deletion_that_only_the_backup_remembers_is_no_loss),
        TEST(thinning_keeps_a_record_without_a_key),
        TEST(compaction_during_an_outage_neither_revives_nor_loses_a_key),
        TEST(a_chain_that_is_described_again_keeps_its_outcomes),
        TEST(a_compacted_transaction_is_not_described_without_its_outcome),
        TEST(a_lost_copy_is_replaced),
        TEST(a_foreign_claim_stops_writes_and_deletions),
        TEST(tiering_needs_no_listing),
        TEST(only_a_narrow_policy_excuses_an_unread_owner),
        TEST(a_denied_deletion_of_a_description_is_repeated),
        TEST(a_denied_listing_only_delays_the_deletion_of_a_description),
        TEST(retention_waits_for_the_upload_until_the_target_is_missed),
        TEST(a_second_purge_does_not_cancel_the_first),
        TEST(a_deletion_needs_room_for_its_restore_points),
        SLOW_TEST(TEST(one_principal_cannot_block_the_deletions_of_another)),
        TEST(a_file_without_the_history_does_not_shorten_it),
        TEST(deleted_records_and_topics_stay_for_the_history),
        TEST(only_a_new_cluster_has_a_history_by_default),
        TEST(a_description_goes_with_its_topic_after_a_restart),
        TEST(one_response_without_an_offset_does_not_remove_it),
        SLOW_TEST(TEST(a_wrong_clock_removes_nothing_from_the_backup)),
        TEST(offsets_are_saved_and_outlast_their_coordinator),
        TEST(a_new_cluster_with_the_old_id_keeps_the_old_descriptions),
        TEST(a_rebuilt_cluster_is_another_owner),
        TEST(a_new_writer_keeps_what_its_predecessor_wrote_late),
        TEST(a_new_writer_keeps_what_is_stored_after_its_read),
        TEST(a_description_reports_an_unread_predecessor),
        TEST(exposure_outlasts_a_failover_and_a_clock_jump),
        SLOW_TEST(TEST(tiering_does_not_adopt_outdated_copies)),
        TEST(an_equal_size_does_not_make_a_copy_current),
        TEST(a_formerly_compacted_topic_is_tiered_without_listing),
        TEST(exposure_includes_the_time_before_a_config_change),
        SLOW_TEST(TEST(test_undescribed_copy_is_kept_until_it_is_replaced)),
        TEST(a_lower_history_applies_once_the_former_has_passed),
        TEST(a_deletion_keeps_the_former_history),
        TEST(a_deletion_keeps_the_former_default_history),
        TEST(a_purge_ends_the_former_history),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
