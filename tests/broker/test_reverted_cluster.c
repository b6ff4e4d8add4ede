/* All nodes go back to snapshots of their disks, while the object store keeps its contents. Release
 * 0.11.0 then erased the backups of newer topics, and stopped those of the others.
 *
 * The lease is reverted here too, as if it had not been renewed since the snapshots. The brokers
 * then have to notice the revert by themselves. test_store_lease.c has the ordinary case. */
#include "broker/backup/backup_internal.h"
#include "broker/backup/format/backup_points.h"
#include "broker/log/cleaner/removal.h"
#include "broker/metadata/remote_data.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/crc32c.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/claim_prefix.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/purge_backup.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/support/test_main.h"

enum { SETTLE_MS = 8000, RESUME_MS = 45000 };

struct files {
    struct file {
        char *path;
        struct slice content;
    } * items;
    size_t count;
    size_t capacity;
};

static struct arena arena;
static struct three_brokers *t;
static struct files snapshots[THREE_BROKERS];
static struct files old_lease;

static void start_cluster(uint64_t seed, int count)
{
    t = tiered_brokers_new(
        seed, count,
        (const char *[]){"remote.backup.interval.ms=1000", "remote.backup.target.min.ms=1",
                         "log.initial.task.delay.ms=0", "remote.backup.history.ms=20000", NULL});
}

static int end_cluster(void **state UNUSED)
{
    if (t != NULL) {
        RELEASE_AND_NULL(three_brokers_free, t);
    }
    FOR_EACH_MUTABLE(snapshot, snapshots, THREE_BROKERS) {
        mem_free(snapshot->items);
        *snapshot = (struct files){0};
    }
    arena_free(&arena);
    return 0;
}

static struct uuid create_topic(const char *name, int records)
{
    struct uuid id = brokers_create_topic(t, name);
    brokers_set_topic_config(t, name, "remote.backup.target.ms", "2000");
    brokers_produce(t, name, records);
    brokers_run(t, SETTLE_MS);
    return id;
}

static void copy_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct files *files = ctx;
    *MEM_PUSH(files->items, files->count, files->capacity) =
        (struct file){arena_strdup(&arena, path),
                      {.data = size > 0 ? arena_dup(&arena, data, size) : NULL, .size = size}};
}

static void copy_object(void *ctx, const char *key, struct bytes *object)
{
    if (object != NULL) {
        copy_file(ctx, key, object->data, object->size);
    }
}

/* Returns the objects whose keys contain `part`. */
static struct files find_objects(const char *part)
{
    struct files all = {0};
    struct files found = {0};
    sim_store_walk(t->sim, copy_object, &all);
    ITEMS_RESERVE(&arena, found, all.count);
    FOR_EACH_ITEM(object, all) {
        if (strstr(object->path, part) != NULL) {
            found.items[found.count++] = *object;
        }
    }
    mem_free(all.items);
    return found;
}

static void put_objects(struct files objects)
{
    FOR_EACH_ITEM(object, objects) {
        sim_store_put(t->sim, object->path, object->content.data, object->content.size);
    }
}

static void remove_objects(const char *part)
{
    struct files objects = find_objects(part);
    FOR_EACH_ITEM(object, objects) {
        sim_store_remove(t->sim, object->path);
    }
}

/* Replaces all objects but the lease. */
static void replace_bucket(struct files bucket)
{
    struct files lease = find_objects(BACKUP_LEASE_SUFFIX);
    remove_objects("");
    put_objects(bucket);
    remove_objects(BACKUP_LEASE_SUFFIX);
    put_objects(lease);
}

static void take_snapshots(void)
{
    old_lease = find_objects(BACKUP_LEASE_SUFFIX);
    for (int i = 0; i < t->count; i++) {
        sim_disk_walk(t->servers[i].node, "/data", copy_file, &snapshots[i]);
    }
}

static void put_file(struct sim_node *node, const struct file *file)
{
    for (char *slash = strchr(file->path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (!sim_disk_exists(node, file->path)) {
            sim_disk_mkdir(node, file->path);
        }
        *slash = '/';
    }
    sim_disk_put(node, file->path, file->content.data, file->content.size);
}

static void revert(void)
{
    for (int i = 0; i < t->count; i++) {
        brokers_kill(t, i + 1);
        sim_disk_remove(t->servers[i].node, "/data");
        FOR_EACH_ITEM(file, snapshots[i]) {
            put_file(t->servers[i].node, file);
        }
    }
    remove_objects(BACKUP_LEASE_SUFFIX);
    put_objects(old_lease);
    for (int i = 0; i < t->count; i++) {
        brokers_start_async(t, i + 1);
    }
    brokers_run(t, SETTLE_MS);
}

static void restart(int times)
{
    for (int i = 0; i < times; i++) {
        brokers_cycle_power(t);
        brokers_run(t, 2 * SETTLE_MS);
    }
}

static struct tier *tier_of(int32_t id)
{
    return brokers_get(t, id)->broker->tier;
}

static const struct image *image(void)
{
    return brokers_get(t, 1)->broker->image;
}

static void assert_unchanged(struct files objects)
{
    assert_true(objects.count > 0);
    FOR_EACH_ITEM(object, objects) {
        const struct bytes *now = sim_store_peek(t->sim, object->path);
        assert_non_null(now);
        assert_int_equal(now->size, object->content.size);
        assert_memory_equal(now->data, object->content.data, now->size);
    }
}

/* Returns what the leader has last written. */
static const struct backup_partition *described(const char *topic)
{
    struct tier *tier = tier_of(brokers_leader(t, topic));
    const struct description_state *description =
        tier_find_partition(tier, &image_topic_by_name(image(), topic)->id, 0)->backup->description;
    assert_true(description->is_written);
    assert_null(description->partition->description_backoff.message);
    assert_null(description->check.problem);
    return &description->content;
}

static const struct backup_partition_archive *find_loss(const char *topic)
{
    const struct backup_partition *content = described(topic);
    return ARRAY_FIND(archive, content->archives.items, content->archives.count,
                      archive->precedes_loss);
}

static void assert_no_failure(void)
{
    for (int32_t id = 1; id <= t->count; id++) {
        assert_null(tier_status(tier_of(id)).store.message);
        assert_null(tier_status(tier_of(id)).description.message);
    }
}

static void *call(int16_t key, const void *request)
{
    struct raw_conn *conn = raw_conn_new(brokers_get(t, 1));
    void *response =
        raw_conn_call(conn, key, key == WIRE_ALTER_DELETED_TOPIC ? 1 : 0, request, &arena);
    raw_conn_free(conn);
    return response;
}

static void a_newer_topic_keeps_its_backup_until_it_is_purged(void **state UNUSED)
{
    for (int count = ONE_BROKER; count <= THREE_BROKERS; count += 2) {
        start_cluster(1, count);
        if (count == THREE_BROKERS) { /* Otherwise the two branches share no topic. */
            create_topic("old", 3);
        }
        take_snapshots();
        struct uuid id = create_topic("new", 10);
        struct files objects = find_objects(UUID_TEXT(&id));
        revert();
        create_topic("other", 1);
        for (char name[] = "a"; name[0] < 'k'; name[0]++) {
            brokers_create_topic(t, name); /* The metadata offset passes the backup's. */
        }
        brokers_run(t, RESUME_MS);
        restart(1);
        brokers_run(t, RESUME_MS);
        assert_unchanged(objects);
        assert_no_failure();
        assert_true(remote_data_is_kept(image(), &id) && !remote_data_shows_deletion(image(), &id));

        const struct alter_deleted_topic_response *response = call(
            WIRE_ALTER_DELETED_TOPIC, &(struct alter_deleted_topic_request){id, .purge = true});
        assert_int_equal(response->error_code, KAFKA_NONE);
        brokers_run(t, RESUME_MS);
        assert_int_equal(find_objects(UUID_TEXT(&id)).count, 0);
        end_cluster(NULL);
    }
}

static void lose_undelete(bool is_described, int64_t age_ms)
{
    start_cluster(1, ONE_BROKER);
    struct uuid id = create_topic("t", 3);
    brokers_set_topic_config(t, "t", "remote.backup.history.ms", "100000");
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "deleted.topic.retention.ms", "100000");
    brokers_delete_topic(t, "t");
    brokers_run(t, SETTLE_MS);
    take_snapshots();
    if (!is_described) {
        sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                                             .key_part = "/cluster/",
                                                             .error = ERR_ACCESS});
    }
    const struct alter_deleted_topic_response *response =
        call(WIRE_ALTER_DELETED_TOPIC, &(struct alter_deleted_topic_request){.topic_id = id});
    assert_int_equal(response->error_code, KAFKA_NONE);
    brokers_run(t, SETTLE_MS);
    brokers_produce(t, "t", 7);
    brokers_run(t, age_ms);
    struct files objects = find_objects(UUID_TEXT(&id));
    revert();
    tiered_set_outage(t, false);
    brokers_run(t, 200000 - age_ms);
    assert_no_failure();
    assert_unchanged(objects);
    assert_true(remote_data_is_kept(image(), &id) && !remote_data_shows_deletion(image(), &id));
}

static void an_undeleted_topic_outlasts_its_old_deletion(void **state UNUSED)
{
    lose_undelete(true, SETTLE_MS);
}

static void an_undelete_that_only_the_partition_shows_is_reported(void **state UNUSED)
{
    lose_undelete(false, SETTLE_MS);
}

static void an_undelete_is_reported_after_the_old_deletion_has_expired(void **state UNUSED)
{
    lose_undelete(true, 120000);
}

static void a_failed_read_does_not_skip_the_watch(void **state UNUSED)
{
    start_cluster(1, ONE_BROKER);
    create_topic("t", 3);
    take_snapshots();
    create_topic("new", 3);
    restart(1);
    struct files descriptions = find_objects("/0/");
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_GET,
                                                         .key_part = "/cluster/",
                                                         .error = ERR_UNREACHABLE});
    revert();
    brokers_run(t, RESUME_MS);
    assert_unchanged(descriptions);
    assert_non_null(tier_status(tier_of(1)).store.message);
}

/* The lost branch has used higher leader epochs, or the ones that this one uses again. */
static void the_backup_goes_on_and_keeps_the_lost_records(void **state UNUSED)
{
    for (int variant = 0; variant < 6; variant++) {
        start_cluster((uint64_t)variant, variant % 2 == 0 ? ONE_BROKER : THREE_BROKERS);
        create_topic("idle", 3);
        struct uuid id = create_topic("t", 3);
        take_snapshots();
        restart(variant / 2);
        brokers_set_topic_config(t, "t", "max.message.bytes", "2000000");
        brokers_produce(t, "t", 7);
        brokers_run(t, SETTLE_MS);
        struct files segments = find_objects(arena_printf(&arena, "t-%s", UUID_TEXT(&id)));
        revert();
        brokers_await_leader(t, 1, "t", true);
        brokers_run(t, SETTLE_MS);
        int64_t start = log_end(replica_log(brokers_replica(t, brokers_leader(t, "t"), "t")));
        /* Both branches may use the same leader epoch, and then only the records differ. */
        for (int i = 0; i < 20; i++) {
            assert_int_equal(brokers_produce_bytes(t, brokers_leader(t, "t"), "t", 99), KAFKA_NONE);
        }
        brokers_run(t, 2 * RESUME_MS);
        restart(1);
        assert_no_failure();
        assert_int_equal(described("t")->end_offset, start + 20);
        assert_int_equal(described("t")->branch, 1);
        const struct backup_partition_archive *loss = find_loss("t");
        assert_int_equal(loss != NULL ? loss->end_offset : -1, 10);
        assert_unchanged(segments);
        assert_null(find_loss("idle"));

        const struct purge_backup_response *response =
            call(WIRE_PURGE_BACKUP, &(struct purge_backup_request){id, .before_ms = INT64_MAX});
        assert_int_equal(response->error_code, KAFKA_NONE);
        brokers_run(t, SETTLE_MS);
        assert_null(find_loss("t"));
        end_cluster(NULL);
    }
}

static void records_that_were_uploaded_after_the_snapshot_are_no_loss(void **state UNUSED)
{
    start_cluster(1, ONE_BROKER);
    create_topic("t", 3);
    brokers_produce(t, "t", 4);
    assert_int_equal(described("t")->end_offset, 3);
    take_snapshots();
    restart(1);
    assert_int_equal(described("t")->end_offset, 7);
    revert();
    brokers_run(t, RESUME_MS);
    assert_no_failure();
    assert_int_equal(described("t")->branch, 1);
    assert_int_equal(described("t")->end_offset, 7);
    assert_null(find_loss("t"));
}

static void produce_key(const char *key)
{
    struct produce_request *request = new_produce_request(&arena, -1, 1);
    struct wire_bytes bytes = {(const uint8_t *)key, wire_str(key).size};
    struct batch_builder builder;
    LOCAL_BYTES(batch);
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(tier_of(1)->env), bytes, bytes, NULL, 0);
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    request->topic_data.items->partition_data.items->records.data = batch.data;
    request->topic_data.items->partition_data.items->records.size = (int32_t)batch.size;
    struct raw_conn *conn = raw_conn_new(brokers_get(t, 1));
    const struct produce_response *response = raw_conn_call(conn, WIRE_PRODUCE, 9, request, &arena);
    assert_int_equal(response->responses.items->partition_responses.items->error_code, KAFKA_NONE);
    raw_conn_free(conn);
    batch_builder_free(&builder);
}

/* The cleaner removes the batch at the last backed-up offset before the backup resumes. */
static void compaction_is_no_loss_and_hides_none(void **state UNUSED)
{
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        start_cluster(1, ONE_BROKER);
        create_topic("t", 0);
        brokers_set_topic_config(t, "t", "cleanup.policy", "compact");
        brokers_set_topic_config(t, "t", "min.cleanable.dirty.ratio", "0");
        produce_key("a");
        brokers_run(t, SETTLE_MS);
        produce_key("b");
        assert_int_equal(described("t")->end_offset, 1);
        take_snapshots();
        restart(1);
        if (is_lost) {
            produce_key("c");
            brokers_run(t, SETTLE_MS);
        }
        int64_t end_offset = described("t")->end_offset;
        tiered_set_outage(t, true);
        revert();
        for (int i = 0; i < 3; i++) {
            produce_key("b");
        }
        struct log *log = brokers_replica(t, 1, "t")->log;
        log_roll(log);
        brokers_run(t, RESUME_MS);
        assert_true(log_mapped_offset(log) > end_offset);
        tiered_set_outage(t, false);
        brokers_run(t, 2 * RESUME_MS);
        assert_no_failure();
        assert_int_equal(described("t")->branch, 1);
        assert_int_equal(find_loss("t") != NULL, is_lost);
        end_cluster(NULL);
    }
}

/* The two branches share no segment, so only the batches can show that nothing is lost. */
static void compaction_waits_for_the_comparison(void **state UNUSED)
{
    start_cluster(1, ONE_BROKER);
    create_topic("t", 0);
    brokers_set_topic_config(t, "t", "cleanup.policy", "compact");
    brokers_set_topic_config(t, "t", "min.cleanable.dirty.ratio", "0");
    produce_key("a");
    assert_int_equal(described("t")->end_offset, 0);
    take_snapshots();
    restart(1);
    assert_int_equal(described("t")->end_offset, 1);
    revert();
    assert_int_equal(tier_of(1)->backup->ownership.watch.state, WATCH_QUIET);
    tiered_set_outage(t, true); /* The watch lasts longer. */
    produce_key("a");
    struct log *log = brokers_replica(t, 1, "t")->log;
    log_roll(log);
    brokers_run(t, RESUME_MS);
    tiered_set_outage(t, false);
    brokers_run(t, RESUME_MS);
    assert_int_equal(described("t")->branch, 1);
    assert_null(find_loss("t"));
    assert_int_equal(log_mapped_offset(log), 2);
}

static void an_unclean_leader_loads_nothing_from_the_lost_branch(void **state UNUSED)
{
    start_cluster(1, ONE_BROKER);
    create_topic("t", 3);
    take_snapshots();
    restart(1);
    brokers_produce(t, "t", 20);
    brokers_run(t, SETTLE_MS);
    revert();
    brokers_set_topic_config(t, "t", "flush.messages", "1000");
    brokers_produce(t, "t", 2);
    restart(1);
    brokers_run(t, RESUME_MS);
    assert_in_range(described("t")->end_offset, 3, 5);
    assert_non_null(find_loss("t"));
}

static void a_topic_that_the_cluster_has_not_described_is_reported(void **state UNUSED)
{
    start_cluster(1, ONE_BROKER);
    create_topic("old", 3);
    struct uuid deleted_id = create_topic("deleted", 3);
    struct files left_over = find_objects(UUID_TEXT(&deleted_id));
    brokers_set_topic_config(t, "deleted", "deleted.topic.retention.ms", "0");
    brokers_delete_topic(t, "deleted");
    brokers_run(t, 2 * RESUME_MS);
    assert_true(remote_data_may_be_lost(image(), &deleted_id));
    put_objects(left_over);
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                                         .key_part = "/cluster/",
                                                         .error = ERR_ACCESS});
    take_snapshots();
    struct uuid id = create_topic("new", 3);
    struct files objects = find_objects(UUID_TEXT(&id));
    revert();
    sim_store_set_fault(t->sim, (struct sim_store_fault){0});
    brokers_run(t, RESUME_MS);
    assert_no_failure();
    assert_unchanged(objects);
    assert_true(remote_data_is_kept(image(), &id) && !remote_data_shows_deletion(image(), &id));
    assert_false(remote_data_is_kept(image(), &deleted_id));
}

static struct slice make_envelope_of_retired_key_pair(void)
{
    LOCAL_WIRE_OUT(out);
    bytes_append(&out.bytes, "BBKE", 4);
    struct backup_envelope envelope = {.key_pair_id = wire_str("retired")};
    assert_int_equal(wire_encode(&wire_backup_envelope, 0, &envelope, &out), ERR_NONE);
    wire_put_i32(&out, (int32_t)crc32c(out.bytes.data, out.bytes.size));
    return (struct slice){.data = arena_dup(&arena, out.bytes.data, out.bytes.size),
                          .size = out.bytes.size};
}

/* Starts a new writer, whose reads of a deleted topic's description fail with the store's `error`,
 * or else for lack of the key pair. Returns the topic id. */
static struct uuid leave_unreadable_description(enum err error)
{
    start_cluster(1, ONE_BROKER);
    create_topic("t", 3);
    struct uuid id = create_topic("deleted", 3);
    const char *folder = arena_printf(&arena, "/%s/", UUID_TEXT(&id));
    struct files left_over = find_objects(folder);
    brokers_set_topic_config(t, "deleted", "deleted.topic.retention.ms", "0");
    brokers_delete_topic(t, "deleted");
    brokers_run(t, 2 * RESUME_MS);
    for (size_t i = 0; error == ERR_NONE && i < left_over.count; i++) {
        left_over.items[i].content = make_envelope_of_retired_key_pair();
    }
    put_objects(left_over);
    sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_GET,
                                                         .key_part = folder,
                                                         .error = error});
    restart(1);
    brokers_run(t, RESUME_MS);
    assert_unchanged(left_over);
    return id;
}

static void an_unreadable_left_over_description_does_not_stop_the_backup(void **state UNUSED)
{
    leave_unreadable_description(ERR_NONE);
    assert_no_failure();
}

static void a_denied_left_over_description_is_reported_until_its_purge(void **state UNUSED)
{
    struct uuid id = leave_unreadable_description(ERR_ACCESS);
    const char *message = tier_status(tier_of(1)).description.message;
    assert_non_null(message);
    assert_non_null(strstr(message, arena_printf(&arena, "purge %s --unheld", UUID_TEXT(&id))));
    const struct alter_deleted_topic_response *response = call(
        WIRE_ALTER_DELETED_TOPIC, &(struct alter_deleted_topic_request){
                                      id, .purge = true, .purged_name = wire_str(UUID_TEXT(&id))});
    assert_int_equal(response->error_code, KAFKA_NONE);
    brokers_run(t, RESUME_MS);
    assert_no_failure();
}

static void start_copy_beside_original(void)
{
    struct files versions[20];
    start_cluster(1, ONE_BROKER);
    create_topic("t", 3);
    take_snapshots();
    create_topic("new", 3);
    FOR_EACH_MUTABLE(version, versions, ARRAY_LENGTH(versions)) {
        brokers_run(t, 3000);
        *version = find_objects("/cluster/");
    }
    put_objects(versions[0]);
    struct files descriptions = find_objects("/0/");
    size_t count = find_objects("").count;
    revert();
    brokers_produce(t, "t", 3);
    FOR_EACH(version, versions, ARRAY_LENGTH(versions)) {
        put_objects(*version);
        brokers_run(t, 3000);
        assert_unchanged(*version);
    }
    assert_unchanged(descriptions);
    assert_int_equal(find_objects("").count, count);
    assert_non_null(strstr(tier_status(tier_of(1)).store.message, "Stop one of the two clusters"));

    assert_in_range(tier_status(tier_of(1)).store.since_ms, 0,
                    env_now_ms(tier_of(1)->env) - RESUME_MS);
    brokers_run(t, RESUME_MS); /* The original may only be pausing. */
    assert_unchanged(descriptions);
}

static void a_copy_leaves_the_store_to_its_running_original(void **state UNUSED)
{
    start_copy_beside_original();
    restart(1);
    brokers_run(t, RESUME_MS);
    assert_no_failure();
    assert_int_equal(described("t")->end_offset, 6);
}

static void a_copy_that_claims_the_store_needs_no_restart(void **state UNUSED)
{
    LOCAL_ARENA(scratch);
    start_copy_beside_original();
    struct raw_conn *conn = raw_conn_new(brokers_get(t, 1));
    const struct claim_prefix_response *response =
        raw_conn_call(conn, WIRE_CLAIM_PREFIX, 0, &(struct claim_prefix_request){0}, &scratch);
    assert_int_equal(response->error_code, KAFKA_NONE);
    raw_conn_free(conn);
    brokers_run(t, 2 * RESUME_MS);
    assert_no_failure();
    assert_int_equal(described("t")->end_offset, 6);
}

static void restarts_and_deletions_begin_no_new_branch(void **state UNUSED)
{
    start_cluster(1, THREE_BROKERS);
    create_topic("t", 3);
    struct uuid id = create_topic("deleted", 3);
    brokers_set_topic_config(t, "deleted", "deleted.topic.retention.ms", "0");
    tiered_set_outage(t, true);
    brokers_delete_topic(t, "deleted");
    restart(2);
    tiered_set_outage(t, false);
    brokers_run(t, 2 * RESUME_MS);
    assert_no_failure();
    assert_int_equal(described("t")->branch, 0);
    assert_false(remote_data_is_kept(image(), &id));
    assert_int_equal(find_objects(UUID_TEXT(&id)).count, 0);
}

static void an_older_retention_erases_no_backed_up_record(void **state UNUSED)
{
    for (int is_raised_again = 0; is_raised_again < 2; is_raised_again++) {
        start_cluster(1, ONE_BROKER);
        struct uuid id = create_topic("t", 0);
        produce_key("a");
        brokers_set_topic_config(t, "t", "retention.ms", "80000");
        brokers_run(t, SETTLE_MS);
        take_snapshots();
        brokers_set_topic_config(t, "t", "retention.ms", "-1");
        brokers_run(t, SETTLE_MS);
        struct files segments = find_objects(arena_printf(&arena, "t-%s", UUID_TEXT(&id)));
        revert();
        brokers_run(t, RESUME_MS);
        assert_null(find_loss("t"));
        if (is_raised_again) {
            brokers_set_topic_config(t, "t", "retention.ms", "90000");
        }
        restart(1);
        brokers_run(t, RESUME_MS);
        assert_int_equal(described("t")->log_start_offset, 1);
        assert_int_equal(find_loss("t") == NULL, is_raised_again);
        if (!is_raised_again) {
            assert_unchanged(segments);
        }
        end_cluster(NULL);
    }
}

static void an_older_history_erases_no_point(void **state UNUSED)
{
    start_cluster(1, ONE_BROKER);
    struct uuid id = create_topic("t", 3);
    struct files segments = find_objects(arena_printf(&arena, "t-%s", UUID_TEXT(&id)));
    assert_int_equal(replica_delete_records(brokers_replica(t, 1, "t"), &(int64_t){3}), KAFKA_NONE);
    brokers_run(t, SETTLE_MS);
    take_snapshots();
    brokers_set_topic_config(t, "t", "remote.backup.history.ms", "3600000");
    brokers_run(t, SETTLE_MS);
    revert();
    brokers_run(t, RESUME_MS);
    assert_int_equal(described("t")->branch, 1);
    assert_unchanged(segments);
}

static void retention_waits_for_the_comparison(void **state UNUSED)
{
    start_cluster(1, ONE_BROKER);
    create_topic("t", 0);
    brokers_set_topic_config(t, "t", "retention.ms", "30000");
    produce_key("a");
    take_snapshots();
    restart(1);
    assert_int_equal(described("t")->end_offset, 1);
    tiered_set_outage(t, true);
    revert();
    brokers_run(t, RESUME_MS);
    tiered_set_outage(t, false);
    brokers_run(t, RESUME_MS);
    assert_int_equal(described("t")->log_start_offset, 1);
    assert_null(find_loss("t"));
}

static void a_loss_is_reported_without_a_stamp_or_an_epoch(void **state UNUSED)
{
    t = tiered_brokers_new(1, ONE_BROKER,
                           (const char *[]){"remote.backup.target.min.ms=1",
                                            "remote.backup.history.ms=0",
                                            "metadata.max.idle.interval.ms=0", NULL});
    create_topic("t", 3);
    take_snapshots();
    brokers_produce(t, "t", 2);
    brokers_run(t, SETTLE_MS);
    tiered_set_outage(t, true);
    revert();
    brokers_produce(t, "t", 4);
    assert_int_equal(replica_delete_records(brokers_replica(t, 1, "t"), &(int64_t){6}), KAFKA_NONE);
    tiered_set_outage(t, false);
    brokers_run(t, 2 * RESUME_MS); /* The default interval makes the watch of the lease long. */
    assert_int_equal(described("t")->branch, 0);
    assert_non_null(find_loss("t"));
}

/* A second run of the seed has the memory of the first at the snapshot, and gets its bucket. */
static void a_resumed_cluster_keeps_its_newer_backup(void **state UNUSED)
{
    enum { SAME_SLOTS, LATER_SLOTS, LATER_EPOCH };
    for (int variant = SAME_SLOTS; variant <= LATER_EPOCH; variant++) {
        start_cluster(1, ONE_BROKER);
        struct uuid id = create_topic("t", 3);
        restart(variant == LATER_EPOCH);
        if (variant == LATER_SLOTS) {
            sim_store_set_fault(t->sim, (struct sim_store_fault){.op_mask = 1U << SIM_STORE_PUT,
                                                                 .key_part = BACKUP_FOLDER,
                                                                 .error = ERR_UNREACHABLE});
        }
        brokers_produce(t, "t", 7);
        brokers_run(t, 3000);
        tiered_set_outage(t, false);
        struct uuid new_id = create_topic("new", 3);
        struct files bucket = find_objects("");
        struct files new_objects = find_objects(UUID_TEXT(&new_id));
        struct files segments = find_objects(arena_printf(&arena, "t-%s", UUID_TEXT(&id)));
        three_brokers_free(t);

        start_cluster(1, ONE_BROKER);
        create_topic("t", 3);
        sim_reseed(t->sim, 2);
        replace_bucket(bucket);
        for (int i = 0; i < 12; i++) {
            produce_key("other");
        }
        for (char name[] = "a"; name[0] < 't'; name[0]++) {
            brokers_create_topic(t, name); /* The metadata offset passes the backup's. */
        }
        brokers_run(t, RESUME_MS);
        assert_no_failure();
        assert_int_equal(described("t")->end_offset, 15);
        const struct backup_partition_archive *loss = find_loss("t");
        assert_int_equal(loss != NULL ? loss->end_offset : -1, 10);
        assert_unchanged(segments);
        assert_unchanged(new_objects);
        assert_true(remote_data_is_kept(image(), &new_id));
        end_cluster(NULL);
    }
}

/* The new writers have no memory of the store, and the controller has reached the backup's metadata
 * offset again in the same epoch. */
static void a_resumed_cluster_keeps_its_backup_when_leaders_move(void **state UNUSED)
{
    start_cluster(1, THREE_BROKERS);
    create_topic("t", 3);
    brokers_produce(t, "t", 7);
    struct uuid new_id = create_topic("new", 3);
    struct files bucket = find_objects("");
    struct files new_objects = find_objects(UUID_TEXT(&new_id));
    three_brokers_free(t);

    start_cluster(1, THREE_BROKERS);
    create_topic("t", 3);
    sim_reseed(t->sim, 2);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) { /* A resumed kernel reseeds itself. */
        uint8_t skipped[65536];
        env_random_bytes(tier_of(id)->env, skipped, sizeof skipped);
    }
    tiered_set_outage(t, true);
    for (char name[] = "a"; name[0] < 't'; name[0]++) {
        brokers_create_topic(t, name);
    }
    for (int i = 0; i < 12; i++) { /* brokers_produce() would repeat the lost batches. */
        assert_int_equal(brokers_produce_bytes(t, brokers_leader(t, "t"), "t", 77), KAFKA_NONE);
    }
    const char *moved[] = {"t", "__remote_log_metadata"};
    FOR_EACH(topic, moved, ARRAY_LENGTH(moved)) {
        int32_t leader = brokers_leader(t, *topic);
        brokers_reassign(t, *topic, (int32_t[]){leader % 3 + 1, (leader + 1) % 3 + 1}, 2);
        brokers_run(t, 2000);
        assert_int_not_equal(brokers_leader(t, *topic), leader);
    }
    replace_bucket(bucket);
    tiered_set_outage(t, false);
    brokers_run(t, RESUME_MS);
    assert_unchanged(new_objects);
    assert_true(remote_data_is_kept(image(), &new_id));
    assert_no_failure();
    assert_int_equal(described("t")->end_offset, 15);
    const struct backup_partition_archive *loss = find_loss("t");
    assert_int_equal(loss != NULL ? loss->end_offset : -1, 10);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_newer_topic_keeps_its_backup_until_it_is_purged, end_cluster),
        cmocka_unit_test_teardown(the_backup_goes_on_and_keeps_the_lost_records, end_cluster),
        cmocka_unit_test_teardown(records_that_were_uploaded_after_the_snapshot_are_no_loss,
                                  end_cluster),
        cmocka_unit_test_teardown(compaction_is_no_loss_and_hides_none, end_cluster),
        cmocka_unit_test_teardown(an_unclean_leader_loads_nothing_from_the_lost_branch,
                                  end_cluster),
        cmocka_unit_test_teardown(an_undeleted_topic_outlasts_its_old_deletion, end_cluster),
        cmocka_unit_test_teardown(a_topic_that_the_cluster_has_not_described_is_reported,
                                  end_cluster),
        cmocka_unit_test_teardown(an_unreadable_left_over_description_does_not_stop_the_backup,
                                  end_cluster),
        cmocka_unit_test_teardown(a_failed_read_does_not_skip_the_watch, end_cluster),
        cmocka_unit_test_teardown(a_denied_left_over_description_is_reported_until_its_purge,
                                  end_cluster),
        cmocka_unit_test_teardown(a_copy_leaves_the_store_to_its_running_original, end_cluster),
        cmocka_unit_test_teardown(a_copy_that_claims_the_store_needs_no_restart, end_cluster),
        cmocka_unit_test_teardown(restarts_and_deletions_begin_no_new_branch, end_cluster),
        cmocka_unit_test_teardown(an_undelete_that_only_the_partition_shows_is_reported,
                                  end_cluster),
        cmocka_unit_test_teardown(an_undelete_is_reported_after_the_old_deletion_has_expired,
                                  end_cluster),
        cmocka_unit_test_teardown(an_older_retention_erases_no_backed_up_record, end_cluster),
        cmocka_unit_test_teardown(an_older_history_erases_no_point, end_cluster),
        cmocka_unit_test_teardown(retention_waits_for_the_comparison, end_cluster),
        cmocka_unit_test_teardown(a_loss_is_reported_without_a_stamp_or_an_epoch, end_cluster),
        cmocka_unit_test_teardown(a_resumed_cluster_keeps_its_newer_backup, end_cluster),
        SLOW_TEST(cmocka_unit_test_teardown(a_resumed_cluster_keeps_its_backup_when_leaders_move,
                                            end_cluster)),
        cmocka_unit_test_teardown(compaction_waits_for_the_comparison, end_cluster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
