#include "tests/unit/quorum/node_fixture.h"

#include "common/base/crc32c.h"
#include "tests/support/metadata_inspect.h"

static void on_registered(struct api_call *call);

static enum err append(void *ctx, int32_t epoch, const struct controller_record *records,
                       size_t count, int64_t *last_offset, struct err_text *text)
{
    struct node_fixture *fixture = ctx;
    struct quorum_record *framed = mem_array(count, sizeof *framed);
    for (size_t i = 0; i < count; i++) {
        framed[i] = (struct quorum_record){records[i].data, records[i].size_bytes};
    }
    enum err error = quorum_append(fixture->quorum, epoch, framed, count, last_offset, text);
    mem_free(framed);
    return error;
}

static int64_t next_offset(void *ctx)
{
    return quorum_next_offset(((struct node_fixture *)ctx)->quorum);
}

static void resign(void *ctx, int32_t epoch, const char *why)
{
    quorum_resign(((struct node_fixture *)ctx)->quorum, epoch, why);
}

static void on_opened(void *ctx, enum err error, const struct err_text *text)
{
    struct node_fixture *fixture = ctx;
    assert_false(fixture->opened);
    fixture->opened = true;
    if (error != ERR_NONE) {
        fixture->failed = true;
        fixture->last_error = (int)error;
        assert_true(text->text[0] != '\0');
    }
}

static void record_committed(struct node_fixture *fixture, const struct quorum_committed *committed)
{
    const uint8_t *at = committed->batches;
    const uint8_t *end = at + committed->size_bytes;
    while (at < end) {
        struct wire_in in = wire_in_of(at, (size_t)(end - at));
        struct fixture_batch batch = {.base_offset = wire_get_i64(&in)};
        int32_t length = wire_get_i32(&in);
        wire_get_raw(&in, 5);
        batch.crc = wire_get_u32(&in);
        wire_get_i16(&in);
        batch.last_offset = batch.base_offset + wire_get_i32(&in);
        assert_int_equal(in.error, ERR_NONE);
        /* Delivery must have no gaps or duplicates. */
        assert_int_equal(batch.base_offset, fixture->expected_offset);
        fixture->expected_offset = batch.last_offset + 1;
        at += 12 + length;
        size_t i = 0;
        while (i < fixture->delivered_count &&
               fixture->delivered[i].base_offset != batch.base_offset) {
            i++;
        }
        if (i < fixture->delivered_count) { /* a replayed batch must be unchanged */
            assert_int_equal(fixture->delivered[i].crc, batch.crc);
            assert_int_equal(fixture->delivered[i].last_offset, batch.last_offset);
        } else {
            assert_true(fixture->delivered_count < FIXTURE_BATCHES_MAX);
            fixture->delivered[fixture->delivered_count++] = batch;
        }
    }
    assert_ptr_equal(at, end);
    assert_int_equal(fixture->expected_offset, committed->last_offset + 1);
}

static void on_committed(void *ctx, const struct quorum_committed *committed)
{
    struct node_fixture *fixture = ctx;
    assert_true(fixture->opened);
    assert_true(committed->last_offset < quorum_high_watermark(fixture->quorum));
    record_committed(fixture, committed);
    struct err_text text = {{0}};
    if (image_apply_batches(fixture->image, NULL, committed->batches, committed->size_bytes,
                            &text) != ERR_NONE) {
        fail_msg("%s", text.text);
    }
    const struct image *own = controller_image(fixture->controller);
    assert_true(image_offset(own) != committed->last_offset || image_equal(fixture->image, own));
    controller_committed(fixture->controller, fixture->image, committed->last_offset);
}

static void on_leader_changed(void *ctx, int32_t leader_id, int32_t epoch)
{
    struct node_fixture *fixture = ctx;
    assert_true(leader_id == 1 || leader_id == -1);
    assert_true(epoch >= fixture->last_epoch);
}

struct registration {
    struct api_call call;
    struct broker_registration_request request;
    struct broker_registration_response response;
    struct broker_heartbeat_request heartbeat;
    struct broker_heartbeat_response heartbeat_response;
    __typeof__(((struct broker_registration_request *)0)->listeners.items[0]) listener;
    __typeof__(((struct broker_registration_request *)0)->features.items[0]) features[2];
    struct uuid dir;
    struct arena arena;
    struct node_fixture *fixture;
};

static struct registration registration;

static void send_heartbeat(void)
{
    wire_defaults(&wire_broker_heartbeat_request, &registration.heartbeat);
    registration.heartbeat.broker_id = 1;
    registration.heartbeat.broker_epoch = registration.response.broker_epoch;
    registration.heartbeat.current_metadata_offset = image_offset(registration.fixture->image);
    registration.call = (struct api_call){.api_key = 63,
                                          .version = 1,
                                          .request = &registration.heartbeat,
                                          .response = &registration.heartbeat_response,
                                          .arena = &registration.request.arena,
                                          .done = on_registered};
    controller_submit(registration.fixture->controller, &registration.call);
}

static void on_registered(struct api_call *call)
{
    if (call->api_key == 62) {
        assert_int_equal(registration.response.error_code, 0);
        send_heartbeat();
        return;
    }
    assert_int_equal(registration.heartbeat_response.error_code, 0);
    registration.fixture->active = !registration.heartbeat_response.is_fenced;
    assert_true(registration.fixture->active);
}

static void submit_registration(struct node_fixture *fixture)
{
    arena_free(&registration.request.arena);
    memset(&registration, 0, sizeof registration);
    registration.fixture = fixture;
    struct broker_registration_request *request = &registration.request;
    wire_defaults(&wire_broker_registration_request, request);
    request->broker_id = 1;
    request->cluster_id = wire_str("cluster");
    request->incarnation_id = env_random_uuid(fixture->env);
    registration.listener = (__typeof__(registration.listener)){
        .name = wire_str("PLAINTEXT"), .host = wire_str("h"), .port = 9092};
    request->listeners.items = &registration.listener;
    request->listeners.count = 1;
    registration.features[0] =
        (__typeof__(registration.features[0])){.name = wire_str("metadata.version"),
                                               .min_supported_version = 17,
                                               .max_supported_version = 33};
    registration.features[1] = (__typeof__(registration.features[0])){
        .name = wire_str("eligible.leader.replicas.version"), .max_supported_version = 1};
    request->features.items = registration.features;
    request->features.count = 2;
    registration.dir = *log_dir_id(fixture->dir);
    request->log_dirs.items = &registration.dir;
    request->log_dirs.count = 1;
    registration.call = (struct api_call){.api_key = 62,
                                          .version = 4,
                                          .request = request,
                                          .response = &registration.response,
                                          .arena = &registration.request.arena,
                                          .done = on_registered};
    controller_submit(fixture->controller, &registration.call);
}

static void on_activated(void *ctx, int32_t epoch)
{
    struct node_fixture *fixture = ctx;
    assert_true(epoch > fixture->last_epoch); /* every activation has a higher epoch */
    assert_int_equal(quorum_leader(fixture->quorum), 1);
    assert_int_equal(image_epoch(fixture->image), epoch);
    fixture->last_epoch = epoch;
    fixture->active_epoch = epoch;
    controller_activate(fixture->controller, epoch);
    submit_registration(fixture);
}

static void on_deactivated(void *ctx, int32_t epoch)
{
    struct node_fixture *fixture = ctx;
    assert_int_equal(epoch, fixture->active_epoch);
    fixture->active = false;
    fixture->active_epoch = -1;
    controller_deactivate(fixture->controller);
}

static void on_failed(void *ctx, enum err error, const struct err_text *text)
{
    struct node_fixture *fixture = ctx;
    assert_true(text->text[0] != '\0');
    fixture->failed = true;
    fixture->last_error = (int)error;
}

static void on_snapshot_due(void *ctx)
{
    struct node_fixture *fixture = ctx;
    fail_msg("unexpected snapshot request at offset %lld", (long long)fixture->expected_offset);
}

static void on_snapshot(void *ctx, const struct quorum_snapshot_chunk *part)
{
    (void)ctx;
    fail_msg("unexpected snapshot ending at offset %lld", (long long)part->last_offset);
}

static const struct quorum_events events = {on_opened,    on_committed,   on_leader_changed,
                                            on_activated, on_deactivated, on_failed,
                                            on_snapshot,  on_snapshot_due};

static void start_quorum(struct node_fixture *fixture)
{
    struct quorum_config config = {.node_id = 1,
                                   .directory_id = *log_dir_id(fixture->dir),
                                   .voter_count = 1,
                                   .replay_chunk_bytes = fixture->replay_chunk_bytes};
    config.voters[0].id = 1;
    fixture->quorum = quorum_open(fixture->env, fixture->dir, &config, &events, fixture);
}

static void on_formatted(void *ctx, enum err error, const struct err_text *text)
{
    assert_int_equal(error, ERR_NONE);
    assert_non_null(text);
    start_quorum(ctx);
}

static void on_dir(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found)
{
    struct node_fixture *fixture = ctx;
    if (found->error != ERR_NONE) {
        fail_msg("%s", found->text.text);
    }
    if (found->formatted) {
        start_quorum(fixture);
        return;
    }
    struct log_dir_meta meta = {.cluster_id = "cluster", .node_id = 1};
    meta.directory_id = env_random_uuid(fixture->env);
    log_dir_format(dir, &meta, on_formatted, fixture);
}

void fixture_init(struct node_fixture *fixture, uint64_t seed)
{
    memset(fixture, 0, sizeof *fixture);
    fixture->last_epoch = 0;
    struct sim_options options = {.seed = seed};
    fixture->sim = sim_new(&options);
    fixture->node = sim_node_new(fixture->sim, "one", "10.0.0.1");
    fixture->env = sim_node_env(fixture->node);
}

void fixture_open(struct node_fixture *fixture)
{
    fixture->start_count++;
    fixture->opened = fixture->active = fixture->failed = fixture->closed = false;
    fixture->active_epoch = -1;
    fixture->expected_offset = 0;
    fixture->env = sim_node_env(fixture->node);
    struct controller_config config = controller_config_default();
    config.feature_count = 3; /* Omit the features that affect only brokers. */
    config.node_id = 1;
    snprintf(config.cluster_id, sizeof config.cluster_id, "cluster");
    struct controller_writer writer = {
        .append = append, .next_offset = next_offset, .resign = resign, .ctx = fixture};
    fixture->controller = controller_new(fixture->env, &config, &writer);
    fixture->image = image_new();
    fixture->dir = log_dir_open(fixture->env, "/data/meta", on_dir, fixture);
}

void fixture_drop(struct node_fixture *fixture)
{
    if (fixture->controller != NULL && fixture->create.busy) {
        controller_cancel(fixture->controller, &fixture->create.call);
    }
    fixture->create.busy = false;
    arena_free(&fixture->create.arena);
    controller_free(fixture->controller);
    quorum_free(fixture->quorum);
    if (fixture->dir != NULL) {
        log_dir_free(fixture->dir);
    }
    image_free(fixture->image);
    arena_free(&registration.request.arena);
    fixture->controller = NULL;
    fixture->quorum = NULL;
    fixture->dir = NULL;
    fixture->image = NULL;
}

static void on_dir_closed(void *ctx, enum err error, const struct err_text *text)
{
    assert_int_equal(error, ERR_NONE);
    assert_non_null(text);
    ((struct node_fixture *)ctx)->closed = true;
}

static void on_quorum_closed(void *ctx)
{
    struct node_fixture *fixture = ctx;
    controller_deactivate(fixture->controller);
    quorum_free(fixture->quorum);
    fixture->quorum = NULL;
    log_dir_close(fixture->dir, 1, on_dir_closed, fixture);
}

static bool is_closed(void *ctx)
{
    return ((struct node_fixture *)ctx)->closed;
}

void fixture_close(struct node_fixture *fixture)
{
    quorum_close(fixture->quorum, on_quorum_closed, fixture);
    assert_true(sim_run_until(fixture->sim, is_closed, fixture, 60000, 0));
    fixture_drop(fixture);
}

void fixture_destroy(struct node_fixture *fixture)
{
    fixture_drop(fixture);
    sim_free(fixture->sim);
}

static bool is_active(void *ctx)
{
    struct node_fixture *fixture = ctx;
    return fixture->active || fixture->failed || !sim_node_up(fixture->node);
}

bool fixture_until_active(struct node_fixture *fixture, int64_t for_ms)
{
    return sim_run_until(fixture->sim, is_active, fixture, for_ms, 0) && fixture->active;
}

static void created(struct api_call *call)
{
    struct fixture_create *create = CONTAINER_OF(call, struct fixture_create, call);
    struct node_fixture *fixture = create->fixture;
    create->busy = false;
    if (create->response.topics.items[0].error_code == 0) {
        fixture->acknowledged[fixture->next_topic - 1] = create->response.topics.items[0].topic_id;
    }
    arena_free(&create->arena);
}

void fixture_create_topic(struct node_fixture *fixture)
{
    struct fixture_create *create = &fixture->create;
    assert_false(create->busy);
    memset(create, 0, sizeof *create);
    create->fixture = fixture;
    create->busy = true;
    snprintf(create->name, sizeof create->name, "t%d", fixture->next_topic++);
    wire_defaults(&wire_create_topics_request, &create->request);
    create->topic.name = wire_str(create->name);
    create->topic.num_partitions = 3;
    create->topic.replication_factor = 1;
    create->request.topics.items = &create->topic;
    create->request.topics.count = 1;
    create->call = (struct api_call){.api_key = 19,
                                     .version = 7,
                                     .request = &create->request,
                                     .response = &create->response,
                                     .arena = &create->arena,
                                     .done = created};
    controller_submit(fixture->controller, &create->call);
}

static bool is_created(void *ctx)
{
    struct node_fixture *fixture = ctx;
    return !fixture->create.busy || !sim_node_up(fixture->node);
}

bool fixture_until_created(struct node_fixture *fixture, int64_t for_ms)
{
    return sim_run_until(fixture->sim, is_created, fixture, for_ms, 0) &&
           sim_node_up(fixture->node);
}

void fixture_check(const struct node_fixture *fixture)
{
    for (int i = 0; i < fixture->next_topic; i++) {
        if (uuid_is_zero(&fixture->acknowledged[i])) {
            continue;
        }
        char name[32];
        snprintf(name, sizeof name, "t%d", i);
        const struct image_topic *topic = image_topic_by_name(fixture->image, name);
        if (topic == NULL) {
            fail_msg("topic %s was lost after its creation was acknowledged", name);
            return;
        }
        assert_true(uuid_equal(&topic->id, &fixture->acknowledged[i]));
        assert_int_equal(topic->partition_count, 3);
    }
}
