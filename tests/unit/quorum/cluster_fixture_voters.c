#include "tests/unit/quorum/cluster_fixture_voters.h"

#include "common/wire/batch.h"

void cluster_init_dynamic(struct cluster *cluster, uint64_t seed, int voters, int others)
{
    cluster_init(cluster, seed, voters, others);
    cluster->dynamic = true;
}

static void write_voters(struct env_job *job, struct env_fs *fs)
{
    struct member *member = CONTAINER_OF(job, struct member, format_job);
    struct cluster *cluster = member->cluster;
    struct quorum_voter_set *set = mem_zalloc(sizeof *set);
    struct err_text text;
    for (int i = 0; i < cluster->voters; i++) {
        struct quorum_voter *voter = &set->voters[set->count++];
        voter->id = i + 1;
        voter->directory_id = uuid_from_number((uint64_t)(1001 + i));
        voter->max_version = 1;
        voter->endpoint_count = 1;
        voter->endpoints[0].port = CLUSTER_PORT;
        snprintf(voter->endpoints[0].name, sizeof voter->endpoints[0].name, "CONTROLLER");
        snprintf(voter->endpoints[0].host, sizeof voter->endpoints[0].host, "%s",
                 cluster_host(voter->id));
    }
    assert_int_equal(quorum_format(fs, "/data/meta", set, 1, &text), ERR_NONE);
    mem_free(set);
}

static void on_formatted(void *ctx, enum err error, const struct err_text *text)
{
    assert_int_equal(error, ERR_NONE);
    assert_non_null(text);
    member_formatted(ctx);
}

static void written(struct env_job *job)
{
    struct member *member = CONTAINER_OF(job, struct member, format_job);
    env_queue_close(member->env, member->format_queue);
    log_dir_format(member->dir, &member->meta, on_formatted, member);
}

/* Formats the node's log directory. An initial voter gets a fixed directory ID and the bootstrap
 * snapshot that lists the voters. Other nodes, and voters whose disk was wiped, get neither. */
void member_format(struct member *member, const struct log_dir_meta *meta)
{
    member->meta = *meta;
    if (member->id > member->cluster->voters || member->wiped) {
        log_dir_format(member->dir, &member->meta, on_formatted, member);
        return;
    }
    member->meta.directory_id = uuid_from_number((uint64_t)(1000 + member->id));
    member->format_job = (struct env_job){.run = write_voters, .done = written};
    member->format_queue = env_queue_open(member->env, ENV_WORKER_META);
    env_job_submit(member->env, member->format_queue, &member->format_job);
}

static void on_response(struct api_call *call)
{
    struct voter_change *change = CONTAINER_OF(call, struct voter_change, call);
    assert_true(change->in_flight);
    change->in_flight = false;
    change->error =
        call->api_key == 80 ? change->response.add.error_code : change->response.remove.error_code;
}

void voter_change_reset(struct voter_change *change)
{
    if (change->in_flight && change->target->up &&
        change->target->incarnation == change->incarnation && !change->target->closing) {
        quorum_cancel(change->target->quorum, &change->call);
    }
    arena_free(&change->arena);
    *change = (struct voter_change){0};
}

static void submit(struct voter_change *change, struct member *leader, int16_t key)
{
    change->target = leader;
    change->incarnation = leader->incarnation;
    change->in_flight = true;
    change->call = (struct api_call){.api_key = key,
                                     .version = key == 80 ? 1 : 0,
                                     .request = &change->request,
                                     .response = &change->response,
                                     .arena = &change->arena,
                                     .done = on_response};
    quorum_submit(leader->quorum, &change->call);
}

void cluster_add_voter(struct voter_change *change, struct member *leader,
                       const struct member *member)
{
    voter_change_reset(change);
    struct add_raft_voter_request *request = &change->request.add;
    wire_defaults(&wire_add_raft_voter_request, request);
    request->cluster_id = wire_str("test");
    request->voter_id = member->id;
    request->voter_directory_id = member->meta.directory_id;
    request->listeners.items = &change->listener;
    request->listeners.count = 1;
    change->listener.name = wire_str("CONTROLLER");
    change->listener.host = wire_str(cluster_host(member->id));
    change->listener.port = CLUSTER_PORT;
    submit(change, leader, 80);
}

void cluster_remove_voter(struct voter_change *change, struct member *leader, int32_t id,
                          struct uuid directory_id)
{
    voter_change_reset(change);
    struct remove_raft_voter_request *request = &change->request.remove;
    wire_defaults(&wire_remove_raft_voter_request, request);
    request->cluster_id = wire_str("test");
    request->voter_id = id;
    request->voter_directory_id = directory_id;
    submit(change, leader, 81);
}

static struct voter_change *awaited;

static bool has_responded(struct cluster *cluster)
{
    (void)cluster;
    return !awaited->in_flight;
}

int16_t cluster_await_change(struct cluster *cluster, struct voter_change *change, int64_t for_ms)
{
    awaited = change;
    return cluster_run(cluster, has_responded, for_ms) ? change->error : (int16_t)-1;
}

bool cluster_is_voter(const struct member *leader, const struct member *member)
{
    const struct quorum_voter_set *set = quorum_voters(leader->quorum);
    for (int32_t i = 0; i < set->count; i++) {
        if (set->voters[i].id == member->id &&
            uuid_equal(&set->voters[i].directory_id, &member->meta.directory_id)) {
            return true;
        }
    }
    return false;
}

int cluster_count_wiped_voters(struct cluster *cluster, const struct member *leader,
                               const struct quorum_voter **lost_voter)
{
    const struct quorum_voter_set *set = quorum_voters(leader->quorum);
    int dead = 0;
    for (int32_t i = 0; i < set->count; i++) {
        const struct member *member = &cluster->members[set->voters[i].id - 1];
        if (!uuid_equal(&set->voters[i].directory_id, &member->meta.directory_id)) {
            *lost_voter = &set->voters[i];
            dead++;
        }
    }
    return dead;
}

static void remember_voters(struct cluster *cluster, int64_t offset, struct wire_bytes value)
{
    struct arena arena = {0};
    struct voters_record record;
    struct wire_in in = wire_in_of(value.data, (size_t)value.size);
    assert_int_equal(wire_decode(&wire_voters_record, 0, &in, &record, &arena), ERR_NONE);
    assert_true(record.voters.count > 0 && record.voters.count <= CLUSTER_MAX);
    struct cluster_voters now = {.offset = offset, .count = record.voters.count};
    for (int32_t i = 0; i < now.count; i++) {
        now.ids[i] = record.voters.items[i].voter_id;
        now.directories[i] = record.voters.items[i].voter_directory_id;
    }
    arena_free(&arena);
    if (offset <= cluster->committed_voters.offset) {
        return; /* another node has already delivered this record */
    }
    int same = 0;
    for (int32_t i = 0; i < now.count; i++) {
        for (int32_t k = 0; k < cluster->committed_voters.count; k++) {
            same += now.ids[i] == cluster->committed_voters.ids[k] &&
                    uuid_equal(&now.directories[i], &cluster->committed_voters.directories[k]);
        }
    }
    if (cluster->committed_voters.count > 0 &&
        (now.count - same) + (cluster->committed_voters.count - same) > 1) {
        fail_msg("the voter set committed at offset %lld differs from the previous set by more "
                 "than one voter",
                 (long long)offset);
    }
    cluster->voter_changes +=
        cluster->committed_voters.count > 0 && now.count != cluster->committed_voters.count;
    cluster->committed_voters = now;
}

void cluster_voters_committed(struct member *member, const uint8_t *data, size_t size)
{
    struct batch batch;
    struct record_iterator walk;
    struct record record;
    struct err_text text;
    assert_int_equal(batch_parse(data, size, &batch, &text), ERR_NONE);
    if ((batch.attributes & BATCH_CONTROL) == 0) {
        return;
    }
    assert_int_equal(record_iterator_init(&walk, data, batch.size, 1 << 20, &text), ERR_NONE);
    while (record_iterator_next(&walk, &record)) {
        if (record_control_type(record.key) == CONTROL_KRAFT_VOTERS) {
            remember_voters(member->cluster, record.offset, record.value);
        }
    }
    record_iterator_free(&walk);
}

void cluster_check_majority(struct cluster *cluster, struct member *member, int64_t before)
{
    int64_t high_watermark = quorum_high_watermark(member->quorum);
    const struct quorum_voter_set *set = quorum_voters(member->quorum);
    int32_t have = 0;
    if (high_watermark <= before || high_watermark <= 0 || set->count == 0 || !cluster->dynamic) {
        return;
    }
    for (int32_t i = 0; i < set->count; i++) {
        const struct member *voter = &cluster->members[set->voters[i].id - 1];
        bool lost = uuid_equal(&set->voters[i].directory_id, &voter->lost_directory);
        bool own = uuid_equal(&set->voters[i].directory_id, &voter->meta.directory_id);
        have += (own && voter->durable >= high_watermark) ||
                (lost && voter->lost_durable >= high_watermark);
    }
    if (2 * have <= set->count) {
        fail_msg("node %d advanced its high watermark to %lld, but only %d of %d voters have "
                 "fsynced that far",
                 member->id, (long long)high_watermark, have, set->count);
    }
}
