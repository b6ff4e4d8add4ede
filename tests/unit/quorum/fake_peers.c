#include "tests/unit/quorum/fake_peers.h"

#include "broker/log/log.h"
#include "common/wire/messages/begin_quorum_epoch.h"
#include "common/wire/messages/fetch_snapshot.h"
#include "common/wire/messages/k_raft_version_record.h"
#include "common/wire/messages/voters_record.h"

static void on_send(void *ctx, const struct quorum_outbound_request *send)
{
    struct fake_peers *fake = ctx;
    fake->last_request[send->to & (PEERS - 1)] = *send;
    if (send->to == LEADER && (send->api_key == FETCH || send->api_key == FETCH_SNAPSHOT)) {
        fake->fetch = send->token;
    }
}

static void on_opened(void *ctx, enum err error, const struct err_text *text)
{
    (void)text;
    assert_int_equal(error, ERR_NONE);
    ((struct fake_peers *)ctx)->opened = true;
}

static void on_committed(void *ctx, const struct quorum_committed *committed)
{
    assert_non_null(ctx);
    assert_non_null(committed);
}

static void on_leader(void *ctx, int32_t leader_id, int32_t epoch)
{
    assert_non_null(ctx);
    assert_true(leader_id == LEADER || leader_id == -1 || ((struct fake_peers *)ctx)->may_lead);
    assert_true(epoch >= 0);
}

static void on_role(void *ctx, int32_t epoch)
{
    struct fake_peers *fake = ctx;
    assert_true(fake->may_lead && epoch > EPOCH);
    fake->leads = !fake->leads;
}

static void on_failed(void *ctx, enum err error, const struct err_text *text)
{
    assert_int_not_equal(error, ERR_NONE);
    assert_true(text->text[0] != '\0');
    ((struct fake_peers *)ctx)->failed = true;
}

static void on_part(void *ctx, const struct quorum_snapshot_chunk *part)
{
    assert_non_null(ctx);
    assert_non_null(part);
}

static void on_due(void *ctx)
{
    assert_non_null(ctx);
}

static const struct quorum_events events = {on_opened, on_committed, on_leader, on_role,
                                            on_role,   on_failed,    on_part,   on_due};

static void on_formatted(void *ctx, enum err error, const struct err_text *text)
{
    struct fake_peers *fake = ctx;
    (void)text;
    assert_int_equal(error, ERR_NONE);
    struct quorum_config config = {.node_id = 1,
                                   .directory_id = *log_dir_id(fake->dir),
                                   .cluster_id = "cluster",
                                   .voter_count = 3,
                                   .is_controller = true,
                                   .peers = {on_send, fake},
                                   .election_timeout_ms = 1000,
                                   .fetch_timeout_ms = 2000,
                                   .election_backoff_max_ms = 1000};
    for (int32_t i = 0; i < 3; i++) {
        config.voters[i] = (struct quorum_voter){.id = i + 1, .host = "h", .port = 9093};
    }
    fake->quorum = quorum_open(fake->env, fake->dir, &config, &events, fake);
}

static void on_dir(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found)
{
    assert_int_equal(found->error, ERR_NONE);
    struct log_dir_meta meta = {.cluster_id = "cluster", .node_id = 1};
    meta.directory_id = uuid_from_number(1000);
    log_dir_format(dir, &meta, on_formatted, ctx);
}

static bool is_opened(void *ctx)
{
    return ((struct fake_peers *)ctx)->opened;
}

static bool has_sent_fetch(void *ctx)
{
    const struct fake_peers *fake = ctx;
    return fake->fetch != 0 || fake->failed;
}

static void on_begun(struct api_call *call)
{
    const struct begin_quorum_epoch_response *response = call->response;
    assert_int_equal(response->topics.items[0].partitions.items[0].error_code, 0);
}

void fake_start(struct fake_peers *fake)
{
    *fake = (struct fake_peers){0};
    struct sim_options options = {.seed = 3};
    fake->sim = sim_new(&options);
    fake->node = sim_node_new(fake->sim, "one", "10.0.0.1");
    fake->env = sim_node_env(fake->node);
    fake->dir = log_dir_open(fake->env, "/data/meta", on_dir, fake);
    assert_true(sim_run_until(fake->sim, is_opened, fake, 10000, 0));
    struct begin_quorum_epoch_request request;
    struct begin_quorum_epoch_response response;
    struct begin_quorum_epoch_request_partition partition = {.leader_id = LEADER,
                                                             .leader_epoch = EPOCH};
    struct begin_quorum_epoch_request_topic topic = {.topic_name = wire_str(QUORUM_TOPIC)};
    struct arena arena = {0};
    wire_defaults(&wire_begin_quorum_epoch_request, &request);
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    request.topics.items = &topic;
    request.topics.count = 1;
    struct api_call call = {.api_key = BEGIN,
                            .request = &request,
                            .response = &response,
                            .arena = &arena,
                            .done = on_begun};
    quorum_submit(fake->quorum, &call);
    fake->fetch = 0;
    assert_true(sim_run_until(fake->sim, has_sent_fetch, fake, 10000, 0));
    assert_null(call.waiting);
    arena_free(&arena);
}

void fake_stop(struct fake_peers *fake)
{
    sim_node_crash(fake->node, SIM_KILL);
    quorum_free(fake->quorum);
    log_dir_free(fake->dir);
    sim_free(fake->sim);
}

static void respond(struct fake_peers *fake, const void *response)
{
    uint64_t token = fake->fetch;
    fake->fetch = 0;
    quorum_on_response(fake->quorum, token, ERR_NONE, response);
    assert_true(sim_run_until(fake->sim, has_sent_fetch, fake, 10000, 0));
}

void fake_respond(struct fake_peers *fake, struct fetch_response_partition *partition)
{
    struct fetch_response response;
    struct fetch_response_response topic;
    wire_defaults(&wire_fetch_response, &response);
    wire_struct_defaults(&wire_struct_fetch_response_response, &topic);
    partition->current_leader.leader_id = LEADER;
    partition->current_leader.leader_epoch = EPOCH;
    topic.partitions.items = partition;
    topic.partitions.count = 1;
    response.responses.items = &topic;
    response.responses.count = 1;
    respond(fake, &response);
}

void fake_serve_snapshot(struct fake_peers *fake, int64_t end_offset, const struct bytes *snapshot)
{
    struct fetch_response_partition redirect = fake_empty_partition();
    redirect.snapshot_id.end_offset = end_offset;
    redirect.snapshot_id.epoch = EPOCH;
    fake_respond(fake, &redirect);
    assert_int_equal(fake->last_request[LEADER].api_key, FETCH_SNAPSHOT);
    struct fetch_snapshot_response response;
    __typeof__(response.topics.items[0]) topic = {.name = wire_str(QUORUM_TOPIC)};
    __typeof__(topic.partitions.items[0]) partition = {
        .snapshot_id = {end_offset, EPOCH},
        .current_leader = {LEADER, EPOCH},
        .size = (int64_t)snapshot->size,
        .unaligned_records = {.data = snapshot->data, .size = (int32_t)snapshot->size}};
    wire_defaults(&wire_fetch_snapshot_response, &response);
    topic.partitions.items = &partition;
    topic.partitions.count = 1;
    response.topics.items = &topic;
    response.topics.count = 1;
    respond(fake, &response);
}

struct fetch_response_partition fake_empty_partition(void)
{
    struct fetch_response_partition partition;
    wire_struct_defaults(&wire_struct_fetch_response_partition, &partition);
    partition.records.data = (const uint8_t *)"";
    partition.high_watermark = -1; /* the leader has committed nothing in its epoch */
    return partition;
}

/* Adds a control record to the batch and frees `value`. */
static void put_control(struct batch_builder *builder, enum control_type type,
                        struct wire_out *value)
{
    struct wire_out key = {0};
    wire_put_i16(&key, 0);
    wire_put_i16(&key, (int16_t)type);
    batch_builder_add(builder, 1, (struct wire_bytes){key.bytes.data, (int32_t)key.bytes.size},
                      (struct wire_bytes){value->bytes.data, (int32_t)value->bytes.size}, NULL, 0);
    wire_out_free(&key);
    wire_out_free(value);
}

static void add_control(struct batch_builder *builder, enum control_type type,
                        const struct wire_message *message, const void *record)
{
    struct wire_out value = {0};
    assert_int_equal(wire_encode(message, 0, record, &value), ERR_NONE);
    put_control(builder, type, &value);
}

static void begin_batch(struct batch_builder *builder, int64_t offset)
{
    batch_builder_init(builder);
    builder->base_offset = offset;
    builder->leader_epoch = EPOCH;
    builder->flags = BATCH_CONTROL;
}

static void end_batch(struct batch_builder *builder, struct bytes *out)
{
    assert_int_equal(batch_build(builder, out, NULL), ERR_NONE);
    batch_builder_free(builder);
}

static void add_voters(struct batch_builder *builder, int32_t count)
{
    struct k_raft_version_record version;
    wire_defaults(&wire_k_raft_version_record, &version);
    version.k_raft_version = 1;
    add_control(builder, CONTROL_KRAFT_VERSION, &wire_k_raft_version_record, &version);
    struct voters_record voters;
    wire_defaults(&wire_voters_record, &voters);
    __typeof__(voters.voters.items[0]) all[4] = {{0}};
    __typeof__(all[0].endpoints.items[0]) endpoint = {wire_str("C"), wire_str("h"), 9093};
    for (int32_t i = 0; i < count; i++) {
        all[i].voter_id = i + 1;
        all[i].voter_directory_id = uuid_from_number(1000 + (uint64_t)i);
        all[i].endpoints.items = &endpoint;
        all[i].endpoints.count = 1;
        all[i].k_raft_version_feature.max_supported_version = 1;
    }
    voters.voters.items = all;
    voters.voters.count = count;
    add_control(builder, CONTROL_KRAFT_VOTERS, &wire_voters_record, &voters);
}

void fake_encode_voters(struct bytes *out, int64_t offset, int32_t count)
{
    struct batch_builder builder;
    begin_batch(&builder, offset);
    add_voters(&builder, count);
    end_batch(&builder, out);
}

void fake_encode_snapshot(struct bytes *out, int32_t first, int32_t second)
{
    struct batch_builder builder;
    struct wire_out value = {0};
    begin_batch(&builder, 0);
    wire_put_i16(&value, 0);
    wire_put_i64(&value, 1);
    wire_put_uvarint(&value, 0);
    put_control(&builder, CONTROL_SNAPSHOT_HEADER, &value);
    add_voters(&builder, first);
    add_voters(&builder, second);
    end_batch(&builder, out);
    begin_batch(&builder, 5);
    wire_put_i16(&value, 0);
    wire_put_uvarint(&value, 0);
    put_control(&builder, CONTROL_SNAPSHOT_FOOTER, &value);
    end_batch(&builder, out);
}
