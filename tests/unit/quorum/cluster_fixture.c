#include "tests/unit/quorum/cluster_fixture.h"

#include <stdlib.h>

#include "broker/quorum/quorum_internal.h"
#include "tests/unit/quorum/cluster_fixture_listener.h"
#include "tests/unit/quorum/cluster_fixture_snapshots.h"
#include "tests/unit/quorum/cluster_fixture_voters.h"

static const char *const hosts[CLUSTER_MAX] = {"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4",
                                               "10.0.0.5", "10.0.0.6", "10.0.0.7"};

const char *cluster_host(int32_t id)
{
    return hosts[id - 1];
}

static void on_failed(void *ctx, enum err error, const struct err_text *text)
{
    struct member *member = ctx;
    if (!member->may_fail) {
        fail_msg("node %d failed (%d): %s", member->id, (int)error, text->text);
    }
    member->failed = true;
    snprintf(member->failure, sizeof member->failure, "%s", text->text);
}

static void on_opened(void *ctx, enum err error, const struct err_text *text)
{
    struct member *member = ctx;
    if (error != ERR_NONE) {
        on_failed(ctx, error, text);
    }
    member->opened = true;
}

static void check_leader_change(struct cluster *cluster, const uint8_t *batch, int32_t length)
{
    struct wire_in in = wire_in_of(batch, (size_t)length + 12);
    wire_get_raw(&in, 21);
    if ((wire_get_i16(&in) & (1 << 5)) == 0) {
        return;
    }
    wire_get_raw(&in, 4 + 8 + 8 + 8 + 2 + 4 + 4);
    wire_get_varint(&in);
    wire_get_i8(&in);
    wire_get_varint(&in);
    wire_get_varint(&in);
    wire_get_varint(&in); /* key length; the key holds the control record type */
    wire_get_i16(&in);
    if (wire_get_i16(&in) != 2) {
        return;
    }
    wire_get_varint(&in);
    struct leader_change_message message;
    struct arena arena = {0};
    assert_int_equal(wire_decode(&wire_leader_change_message, 0, &in, &message, &arena), ERR_NONE);
    assert_true(cluster->dynamic || cluster->may_join || message.voters.count == cluster->voters);
    assert_true(2 * message.granting_voters.count > message.voters.count);
    arena_free(&arena);
}

/* Records a newly committed batch, or checks that it matches the batch already seen at its
 * offset. */
static void record_committed(struct member *member, struct cluster_batch batch)
{
    struct cluster *cluster = member->cluster;
    if (batch.base_offset == cluster->committed_end) {
        assert_true(cluster->committed_count < CLUSTER_BATCHES_MAX);
        cluster->committed[cluster->committed_count++] = batch;
        cluster->committed_end = batch.last_offset + 1;
        return;
    }
    assert_true(batch.base_offset < cluster->committed_end);
    size_t low = 0;
    size_t high = cluster->committed_count;
    while (high - low > 1) {
        size_t mid = (low + high) / 2;
        if (cluster->committed[mid].base_offset <= batch.base_offset) {
            low = mid;
        } else {
            high = mid;
        }
    }
    const struct cluster_batch *known = &cluster->committed[low];
    if (known->base_offset != batch.base_offset || known->last_offset != batch.last_offset ||
        known->crc != batch.crc) {
        fail_msg("node %d delivered a batch at offset %lld that differs from the committed one",
                 member->id, (long long)batch.base_offset);
    }
}

static void on_committed(void *ctx, const struct quorum_committed *committed)
{
    struct member *member = ctx;
    const uint8_t *at = committed->batches;
    const uint8_t *end = at + committed->size_bytes;
    assert_true(committed->last_offset < quorum_high_watermark(member->quorum));
    while (at < end) {
        struct wire_in in = wire_in_of(at, (size_t)(end - at));
        struct cluster_batch batch = {.base_offset = wire_get_i64(&in)};
        int32_t length = wire_get_i32(&in);
        wire_get_raw(&in, 5);
        batch.crc = wire_get_u32(&in);
        wire_get_i16(&in);
        batch.last_offset = batch.base_offset + wire_get_i32(&in);
        assert_int_equal(in.error, ERR_NONE);
        assert_int_equal(batch.base_offset, member->expected_offset);
        member->expected_offset = batch.last_offset + 1;
        record_committed(member, batch);
        check_leader_change(member->cluster, at, length);
        cluster_voters_committed(member, at, (size_t)(end - at));
        at += 12 + length;
    }
    assert_int_equal(member->expected_offset, committed->last_offset + 1);
}

static void on_leader_changed(void *ctx, int32_t leader_id, int32_t epoch)
{
    (void)ctx;
    assert_true(leader_id >= -1 && epoch >= 0);
}

static void append_one(struct member *member)
{
    struct cluster *cluster = member->cluster;
    char value[64];
    int size = snprintf(value, sizeof value, "%u from %d in %d", ++cluster->appended, member->id,
                        member->active_epoch);
    struct quorum_record records[3] = {{value, (size_t)size}, {value, 1}, {value, (size_t)size}};
    size_t count = 1 + rng_below(sim_rng(cluster->sim), 3);
    int64_t last = -1;
    struct err_text text;
    enum err error =
        quorum_append(member->quorum, member->active_epoch, records, count, &last, &text);
    assert_true(error == ERR_NONE || error == ERR_STALE);
}

static void load_due(struct env_timer *timer)
{
    struct member *member = CONTAINER_OF(timer, struct member, load);
    if (member->active_epoch < 0 || member->closing || !member->cluster->load) {
        return;
    }
    append_one(member);
    env_timer_after(member->env, timer, 5 + (int64_t)rng_below(sim_rng(member->cluster->sim), 120));
}

static void on_activated(void *ctx, int32_t epoch)
{
    struct member *member = ctx;
    assert_int_equal(member->active_epoch, -1);
    member->active_epoch = epoch;
    member->load.fire = load_due;
    env_timer_set(member->env, &member->load, env_now_ms(member->env));
}

static void on_deactivated(void *ctx, int32_t epoch)
{
    struct member *member = ctx;
    assert_int_equal(epoch, member->active_epoch);
    member->active_epoch = -1;
}

static const struct quorum_events events = {
    on_opened,      on_committed, on_leader_changed,  on_activated,
    on_deactivated, on_failed,    member_on_snapshot, member_on_snapshot_due};

static void start_quorum(struct member *member)
{
    struct cluster *cluster = member->cluster;
    struct quorum_config config = {.node_id = member->id,
                                   .directory_id = *log_dir_id(member->dir),
                                   .cluster_id = "test",
                                   .listener = "CONTROLLER",
                                   .endpoint_count = 1,
                                   .is_controller =
                                       member->id <= cluster->voters || cluster->may_join,
                                   .voter_count = cluster->dynamic ? 0 : cluster->voters,
                                   .bootstrap_count = cluster->dynamic ? cluster->voters : 0,
                                   .auto_join = cluster->auto_join,
                                   .election_timeout_ms = 1000,
                                   .fetch_timeout_ms = 2000,
                                   .election_backoff_max_ms = 1000,
                                   .restart_wait_ms = cluster->restart_wait_ms,
                                   .replay_chunk_bytes = 2000,
                                   .snapshot_bytes = cluster->snapshot_bytes,
                                   .snapshot_interval_ms = cluster->snapshot_interval_ms,
                                   .retention_bytes = cluster->retention_bytes,
                                   .retention_ms = cluster->retention_ms,
                                   .segment_bytes = cluster->segment_bytes,
                                   .fetch_snapshot_bytes = cluster->snapshot_chunk_bytes};
    config.endpoints[0].port = CLUSTER_PORT;
    snprintf(config.endpoints[0].name, sizeof config.endpoints[0].name, "CONTROLLER");
    snprintf(config.endpoints[0].host, sizeof config.endpoints[0].host, "%s",
             hosts[member->id - 1]);
    for (int i = 0; i < cluster->voters; i++) {
        config.bootstrap[i].port = CLUSTER_PORT;
        snprintf(config.bootstrap[i].host, sizeof config.bootstrap[i].host, "%s", hosts[i]);
        config.voters[i].id = i + 1;
        config.voters[i].port = CLUSTER_PORT;
        snprintf(config.voters[i].host, sizeof config.voters[i].host, "%s", hosts[i]);
    }
    member->peers = quorum_client_new(member->env, &(struct channel_config){0}, "test-cluster");
    config.peers = quorum_client_sender(member->peers);
    member->quorum = quorum_open(member->env, member->dir, &config, &events, member);
    quorum_client_attach(member->peers, member->quorum);
    member_listen(member);
}

static void on_formatted(void *ctx, enum err error, const struct err_text *text)
{
    assert_int_equal(error, ERR_NONE);
    assert_non_null(text);
    start_quorum(ctx);
}

static void on_dir(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found)
{
    struct member *member = ctx;
    if (found->error != ERR_NONE) {
        fail_msg("%s", found->text.text);
    }
    if (found->formatted) {
        member->meta = found->meta;
        start_quorum(member);
        return;
    }
    struct log_dir_meta meta = {.cluster_id = "test", .node_id = member->id};
    meta.directory_id = env_random_uuid(member->env);
    if (member->cluster->dynamic) {
        member_format(member, &meta);
        return;
    }
    member->meta = meta;
    log_dir_format(dir, &meta, on_formatted, member);
}

void member_formatted(struct member *member)
{
    start_quorum(member);
}

void member_start(struct member *member)
{
    assert_false(member->up);
    if (member->incarnation > 0 && !sim_node_up(member->node)) {
        sim_node_restart(member->node);
    }
    member->incarnation++;
    member->up = true;
    member->opened = member->closing = false;
    member->active_epoch = -1;
    member->expected_offset = 0;
    member->high_watermark = -1;
    member->load = (struct env_timer){0};
    list_init(&member->conns);
    member->env = sim_node_env(member->node);
    member->dir = log_dir_open(member->env, "/data/meta", on_dir, member);
}

static void free_member_state(struct member *member, bool crashed)
{
    member_close_connections(member, crashed);
    quorum_client_free(member->peers);
    quorum_free(member->quorum);
    log_dir_free(member->dir);
    member->peers = NULL;
    member->quorum = NULL;
    member->dir = NULL;
    member->up = false;
}

void member_crash(struct member *member, enum sim_crash how)
{
    assert_true(member->up);
    sim_node_crash(member->node, how);
    free_member_state(member, true);
}

static void crashed_at_op(void *ctx, struct sim_node *node)
{
    (void)node;
    free_member_state(ctx, true);
}

void member_crash_at_op(struct member *member, uint64_t k, enum sim_crash how)
{
    assert_true(member->up);
    sim_node_crash_at_op(member->node, k, how, crashed_at_op, member);
}

void member_wipe(struct member *member)
{
    assert_false(member->up);
    sim_disk_remove(member->node, "/data/meta");
    member->wiped = true;
    member->lost_directory = member->meta.directory_id;
    member->lost_durable = member->durable;
    member->durable = 0;
    member->meta.directory_id = uuid_zero();
}

static void on_dir_closed(void *ctx, enum err error, const struct err_text *text)
{
    assert_int_equal(error, ERR_NONE);
    assert_non_null(text);
    ((struct member *)ctx)->opened = false;
}

static void on_quorum_closed(void *ctx)
{
    struct member *member = ctx;
    log_dir_close(member->dir, -1, on_dir_closed, member);
}

static bool none_open(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        if (cluster->members[i].closing && cluster->members[i].opened) {
            return false;
        }
    }
    return true;
}

void member_close(struct member *member)
{
    assert_true(member->up && member->opened);
    member->closing = true;
    quorum_close(member->quorum, on_quorum_closed, member);
    assert_true(cluster_run(member->cluster, none_open, 60000));
    free_member_state(member, false);
    sim_node_crash(member->node, SIM_KILL);
}

static void logger_to_stderr(void *ctx, const char *line)
{
    (void)ctx;
    fprintf(stderr, "%s\n", line);
}

void cluster_init(struct cluster *cluster, uint64_t seed, int voters, int observers)
{
    memset(cluster, 0, sizeof *cluster);
    assert_true(voters + observers <= CLUSTER_MAX);
    struct sim_options options = {.seed = seed};
    if (getenv("BARNABAS_TEST_LOG") != NULL) {
        options.sink = logger_to_stderr;
    }
    cluster->sim = sim_new(&options);
    sim_net_timeouts(cluster->sim, 8000, 3000);
    cluster->voters = voters;
    cluster->retention_bytes = cluster->retention_ms = -1;
    cluster->count = voters + observers;
    for (int i = 0; i < cluster->count; i++) {
        struct member *member = &cluster->members[i];
        char name[16];
        snprintf(name, sizeof name, "n%d", i + 1);
        member->cluster = cluster;
        member->id = i + 1;
        member->node = sim_node_new(cluster->sim, name, hosts[i]);
    }
    cluster_heal(cluster);
}

void cluster_destroy(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        if (cluster->members[i].up) {
            member_crash(&cluster->members[i], SIM_KILL);
        }
    }
    sim_free(cluster->sim);
}

static void check_member(struct cluster *cluster, struct member *member)
{
    if (!member->up || member->quorum == NULL || member->closing) {
        return;
    }
    int64_t high_watermark = quorum_high_watermark(member->quorum);
    assert_true(high_watermark >= member->high_watermark);
    if (quorum_log(member->quorum) != NULL) {
        member->durable = log_durable_end(quorum_log(member->quorum));
        assert_true(log_assigned_end(quorum_log(member->quorum)) >= high_watermark);
    }
    int64_t before = member->high_watermark;
    member->high_watermark = high_watermark;
    if (quorum_role(member->quorum) != QUORUM_LEADER ||
        !quorum_leadership_is_durable(member->quorum)) {
        return;
    }
    cluster_check_majority(cluster, member, before);
    int32_t epoch = quorum_epoch(member->quorum);
    int32_t leader = member->id + 100 * member->incarnation;
    assert_true(epoch > 0 && epoch < CLUSTER_EPOCHS_MAX);
    if (cluster->leader_of[epoch] == 0) {
        cluster->leader_of[epoch] = leader;
        cluster->elections++;
    } else if (cluster->leader_of[epoch] != leader) {
        fail_msg("epoch %d has two leaders: %d and %d", epoch, cluster->leader_of[epoch], leader);
    }
}

struct watch {
    struct cluster *cluster;
    bool (*reached)(struct cluster *cluster);
};

static bool watch(void *ctx)
{
    const struct watch *w = ctx;
    for (int i = 0; i < w->cluster->count; i++) {
        check_member(w->cluster, &w->cluster->members[i]);
    }
    return w->reached != NULL && w->reached(w->cluster);
}

bool cluster_run(struct cluster *cluster, bool (*reached)(struct cluster *cluster), int64_t for_ms)
{
    struct watch w = {cluster, reached};
    return sim_run_until(cluster->sim, watch, &w, for_ms, 0);
}

struct member *cluster_leader(struct cluster *cluster)
{
    struct member *best = NULL;
    for (int i = 0; i < cluster->count; i++) {
        struct member *member = &cluster->members[i];
        if (member->up && member->active_epoch >= 0 &&
            (best == NULL || member->active_epoch > best->active_epoch)) {
            best = member;
        }
    }
    return best;
}

void cluster_start(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        member_start(&cluster->members[i]);
    }
}

struct member *cluster_other_voter(struct cluster *cluster, const struct member *a,
                                   const struct member *b)
{
    struct member *other = NULL;
    for (int i = 0; i < cluster->voters && other == NULL; i++) {
        struct member *member = &cluster->members[i];
        other = member != a && member != b ? member : NULL;
    }
    assert_non_null(other);
    return other;
}

bool cluster_has_leader(struct cluster *cluster)
{
    return cluster_leader(cluster) != NULL;
}

bool cluster_append(struct cluster *cluster, int64_t *offset)
{
    struct member *leader = cluster_leader(cluster);
    if (leader == NULL) {
        return false;
    }
    append_one(leader);
    *offset = quorum_next_offset(leader->quorum) - 1;
    return true;
}

int64_t member_append_big(struct member *member, size_t size_bytes)
{
    uint8_t *data = mem_zalloc(size_bytes);
    struct quorum_record record = {data, size_bytes};
    int64_t last = -1;
    struct err_text text;
    assert_int_equal(
        quorum_append(member->quorum, quorum_epoch(member->quorum), &record, 1, &last, &text),
        ERR_NONE);
    mem_free(data);
    return last;
}

bool cluster_is_caught_up(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        const struct member *member = &cluster->members[i];
        if (member->up &&
            (member->quorum == NULL || member->expected_offset < cluster->committed_end)) {
            return false;
        }
    }
    return cluster_leader(cluster) != NULL;
}

bool cluster_all_can_vote(const struct cluster *cluster)
{
    for (int i = 0; i < cluster->voters; i++) {
        if (!sim_disk_exists(cluster->members[i].node,
                             "/data/meta/__cluster_metadata-0/quorum-state")) {
            return false;
        }
    }
    return true;
}

void cluster_heal(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        for (int j = 0; j < cluster->count; j++) {
            if (i != j) {
                sim_path_set(cluster->members[i].node, cluster->members[j].node,
                             (struct sim_path){.delay_min_us = 100, .delay_max_us = 2000});
            }
        }
    }
}

static int64_t wanted_end;

static bool reached_end(struct cluster *cluster)
{
    return cluster->committed_end >= wanted_end && cluster_is_caught_up(cluster);
}

static const char *role_name(enum quorum_role role)
{
    static const char *const names[] = {
        [QUORUM_OPENING] = "opening",     [QUORUM_UNATTACHED] = "unattached",
        [QUORUM_VOTED] = "voted",         [QUORUM_PROSPECTIVE] = "prospective",
        [QUORUM_CANDIDATE] = "candidate", [QUORUM_LEADER] = "leader",
        [QUORUM_FOLLOWER] = "follower",   [QUORUM_RESIGNED] = "resigned",
    };
    ASSERT((size_t)role < sizeof names / sizeof names[0]);
    return names[role];
}

void cluster_expect_progress(struct cluster *cluster, int64_t for_ms)
{
    int64_t until_us = sim_now_us(cluster->sim) + for_ms * 1000;
    while (sim_now_us(cluster->sim) < until_us) {
        if (cluster_run(cluster, cluster_has_leader,
                        (until_us - sim_now_us(cluster->sim)) / 1000 + 1) &&
            cluster_append(cluster, &wanted_end)) {
            wanted_end++;
            if (cluster_run(cluster, reached_end, 5000)) {
                return;
            }
        }
    }
    for (int i = 0; i < cluster->count; i++) {
        const struct member *member = &cluster->members[i];
        print_message("node %d: running=%d role=%s epoch=%d leader=%d high_watermark=%lld "
                      "delivered_offset=%lld\n",
                      member->id, member->up,
                      member->quorum ? role_name(quorum_role(member->quorum)) : "-",
                      member->quorum ? quorum_epoch(member->quorum) : -1,
                      member->quorum ? quorum_leader(member->quorum) : -1,
                      (long long)member->high_watermark, (long long)member->expected_offset);
    }
    fail_msg("nothing was committed and replicated within %lld ms", (long long)for_ms);
}
