#include "tests/unit/replica/fixture.h"

#include "broker/coordinator/group/group.h"
#include "common/base/mem.h"

void fixture_run(struct fixture *f, int64_t for_ms)
{
    sim_run_for(f->sim, for_ms);
}

static bool is_set(void *ctx)
{
    return *(const bool *)ctx;
}

void fixture_wait(struct fixture *f, const bool *flag)
{
    bool *watched = (bool *)(uintptr_t)flag;
    assert_true(*flag || sim_run_until(f->sim, is_set, watched, 60000, 0));
}

static void topic_settings(void *ctx, const char *topic, const struct uuid *hosted_id UNUSED,
                           struct replica_settings *out)
{
    struct fixture *f = ctx;
    out->log = log_config_default();
    out->log.file_delete_delay_ms = 10;
    out->log.timestamp_after_max_ms = INT64_MAX;
    out->log.flush_messages = strncmp(topic, "soft", 4) == 0  ? INT64_MAX
                              : strncmp(topic, "any", 3) == 0 ? f->flush_messages
                                                              : 1;
    out->log.min_insync_replicas = f->min_isr;
    out->log.unclean_election = f->unclean_election;
}

static void became_leader(void *ctx, struct replica *replica)
{
    struct fixture *f = ctx;
    f->elected++;
    if (f->groups != NULL && strcmp(replica_topic(replica), "__consumer_offsets") == 0) {
        coordinator_lead(groups_coordinator(f->groups), replica);
    }
}

static void lost_leadership(void *ctx, const char *topic, int32_t partition)
{
    struct fixture *f = ctx;
    f->lost++;
    if (f->groups != NULL && strcmp(topic, "__consumer_offsets") == 0) {
        coordinator_resign(groups_coordinator(f->groups), partition);
    }
}

static void on_dir(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found)
{
    struct fixture *f = ctx;
    (void)dir;
    assert_int_equal(found->error, ERR_NONE);
    f->completed = true;
}

static void on_done(void *ctx, enum err error, const struct err_text *text)
{
    (void)text;
    assert_int_equal(error, ERR_NONE);
    ((struct fixture *)ctx)->completed = true;
}

static void on_closed(void *ctx)
{
    ((struct fixture *)ctx)->completed = true;
}

void fixture_open(struct fixture *f)
{
    struct replicas_config config = {.broker_id = LOCAL_BROKER,
                                     .topic_settings = topic_settings,
                                     .became_leader = became_leader,
                                     .lost_leadership = lost_leadership,
                                     .rpc = f->links,
                                     .ctx = f};
    config.replication.leader_recovery_timeout_ms = f->leader_recovery_timeout_ms;
    f->completed = false;
    f->dir = log_dir_open(f->env, "/data/logs", on_dir, f);
    fixture_wait(f, &f->completed);
    if (f->next_record == 0) {
        struct log_dir_meta meta = {.cluster_id = "a-cluster", .node_id = LOCAL_BROKER};
        meta.directory_id = uuid_from_number(42);
        f->completed = false;
        log_dir_format(f->dir, &meta, on_done, f);
        fixture_wait(f, &f->completed);
    }
    f->replicas = replicas_new(f->env, &f->dir, 1, &config);
}

void fixture_close(struct fixture *f)
{
    f->completed = false;
    replicas_close(f->replicas, on_closed, f);
    fixture_wait(f, &f->completed);
    replicas_free(f->replicas);
    f->replicas = NULL;
    f->completed = false;
    log_dir_close(f->dir, 1, on_done, f);
    fixture_wait(f, &f->completed);
    log_dir_free(f->dir);
    f->dir = NULL;
}

struct fixture *fixture_new(uint64_t seed)
{
    struct fixture *f = mem_zalloc(sizeof *f);
    struct sim_options options = {.seed = seed};
    f->sim = sim_new(&options);
    f->node = sim_node_new(f->sim, "one", "10.0.0.1");
    f->env = sim_node_env(f->node);
    f->image = image_new();
    f->min_isr = 1;
    fixture_open(f);
    return f;
}

void fixture_free(struct fixture *f)
{
    sim_node_crash(f->node, SIM_KILL);
    if (f->groups != NULL) {
        groups_free(f->groups);
    }
    if (f->replicas != NULL) {
        replicas_free(f->replicas);
    }
    if (f->dir != NULL) {
        log_dir_free(f->dir);
    }
    image_free(f->image);
    sim_free(f->sim);
    mem_free(f);
}

static void publish_metadata(struct fixture *f, const struct image_delta *delta)
{
    if (f->groups != NULL) {
        groups_set_image(f->groups, f->image, delta);
        for (size_t i = 0; i < delta->topic_count; i++) {
            const char *name = delta->topics[i]->name;
            if (delta->topics[i]->deleted) {
                groups_topics_deleted(f->groups, &name, 1);
            }
        }
    }
    replicas_begin_update(f->replicas, f->image, delta);
    assert_true(replicas_continue_update(f->replicas, &(int64_t){INT64_MAX}));
}

void fixture_apply(struct fixture *f, struct record_list *list)
{
    struct bytes batch = batch_of(list, f->next_record, 1, false);
    struct image_delta delta = {0};
    struct err_text text = {""};
    assert_int_equal(image_apply_batches(f->image, &delta, batch.data, batch.size, &text),
                     ERR_NONE);
    f->next_record += (int64_t)list->count;
    publish_metadata(f, &delta);
    image_delta_clear(&delta);
    bytes_free(&batch);
    record_list_free(list);
    *list = (struct record_list){0};
}

void fixture_apply_all(struct fixture *f)
{
    struct image_delta delta = {0};
    image_delta_all(&delta, f->image);
    publish_metadata(f, &delta);
    image_delta_clear(&delta);
}

struct uuid fixture_topic(struct fixture *f, const char *name, int32_t partitions,
                          const int32_t *replicas, int32_t replica_count)
{
    struct record_list list = {0};
    struct uuid id = uuid_from_number((uint64_t)f->next_record + 1000);
    put_topic(&list, name, id);
    for (int32_t i = 0; i < partitions; i++) {
        put_partition(&list, id, i, replicas[0], replicas, replica_count);
    }
    fixture_apply(f, &list);
    fixture_run(f, 1000);
    assert_true(replicas_logs_opened(f->replicas));
    return id;
}

struct replica *fixture_replica(struct fixture *f, struct uuid id, int32_t partition)
{
    struct replica *replica = replicas_find(f->replicas, &id, partition);
    assert_non_null(replica);
    return replica;
}

struct buf *fixture_batch(int64_t producer_id, int32_t sequence, const char *value)
{
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    if (producer_id >= 0) {
        builder.producer_id = producer_id;
        builder.producer_epoch = 0;
        builder.base_sequence = sequence;
    }
    struct wire_bytes v = {(const uint8_t *)value, (int32_t)strlen(value)};
    batch_builder_add(&builder, 1000, (struct wire_bytes){NULL, -1}, v, NULL, 0);
    assert_int_equal(batch_build(&builder, &bytes, NULL), ERR_NONE);
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    bytes_free(&bytes);
    batch_builder_free(&builder);
    return buf;
}
