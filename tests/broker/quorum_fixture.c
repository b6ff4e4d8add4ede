#include "tests/broker/quorum_fixture.h"

#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_raft_voter.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/remove_raft_voter.h"

/* A change of the configs of new groups, the first of which is `name`. */
struct config_change {
    struct api_call call;
    struct member *member;
    const char *name;
    int64_t applied_offset; /* The controller's metadata offset at the response, or -1. */
};

static void on_changed(struct api_call *call)
{
    struct config_change *change = CONTAINER_OF(call, struct config_change, call);
    struct cluster *cluster = change->member->cluster;
    const struct incremental_alter_configs_response *response = call->response;
    if (call->error_code == KAFKA_NONE && response->responses.items[0].error_code == KAFKA_NONE) {
        assert_true(cluster->acknowledged_count < CLUSTER_CHANGES_MAX);
        change->applied_offset = image_offset(change->member->server->broker->image);
        cluster->acknowledged[cluster->acknowledged_count++] = change;
    }
}

static struct api_call call_of(struct cluster *cluster, int16_t key, int16_t version,
                               const void *request, void (*done)(struct api_call *call))
{
    void *response = arena_alloc(&cluster->arena, wire_message_size(wire_api_of(key)->response));
    return (struct api_call){.api_key = key,
                             .version = version,
                             .request = request,
                             .response = response,
                             .arena = &cluster->arena,
                             .done = done};
}

static struct config_change *submit_change(struct member *member, int32_t records)
{
    static struct incremental_alter_configs_request_config config;
    config.name = wire_str("consumer.session.timeout.ms");
    config.value = wire_str("50000");
    struct cluster *cluster = member->cluster;
    struct arena *arena = &cluster->arena;
    struct incremental_alter_configs_request *request =
        request_new(WIRE_INCREMENTAL_ALTER_CONFIGS, arena);
    request->resources.count = records;
    request->resources.items =
        arena_array(arena, (size_t)records, sizeof *request->resources.items);
    for (int32_t i = 0; i < records; i++) {
        request->resources.items[i] = (struct incremental_alter_configs_request_resource){
            .resource_type = IMAGE_RESOURCE_GROUP,
            .resource_name = wire_str(arena_printf(arena, "g%u", cluster->change_count++)),
            .configs = {&config, 1}};
    }
    struct config_change *change = arena_alloc(arena, sizeof *change);
    *change = (struct config_change){
        .call = call_of(cluster, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, request, on_changed),
        .member = member,
        .name = request->resources.items[0].resource_name.data,
        .applied_offset = -1};
    controller_submit(member->server->broker->controller, &change->call);
    return change;
}

static void on_load_due(struct env_timer *timer)
{
    struct cluster *cluster = CONTAINER_OF(timer, struct cluster, load_timer);
    for (int i = 0; cluster->load && i < cluster->count; i++) {
        if (cluster->members[i].active_epoch >= 0) {
            submit_change(&cluster->members[i], 1);
        }
    }
    env_timer_after(sim_node_env(cluster->nodes->client), timer,
                    5 + (int64_t)rng_below(sim_rng(cluster->sim), 120));
}

static void configure(struct member *member)
{
    struct cluster *cluster = member->cluster;
    bool is_voter = member->id <= cluster->voters;
    bool is_controller = is_voter || cluster->dynamic || cluster->may_join;
    bool knows_voters = !cluster->dynamic && (is_voter || !is_controller);
    struct bytes settings = {0};
    bytes_printf(&settings, "controller.quorum.%s=", knows_voters ? "voters" : "bootstrap.servers");
    for (int id = 1; id <= cluster->voters; id++) {
        bytes_printf(&settings, "%s%s10.0.0.%d:9093", id > 1 ? "," : "",
                     knows_voters ? arena_printf(&cluster->arena, "%d@", id) : "", id);
    }
    bytes_printf(&settings, "\ncluster.id=" CLUSTER_ID "\nleader.recovery.timeout.ms=0\n%s",
                 cluster->settings != NULL ? cluster->settings : "");
    nodes_configure(member->server, member->id, is_controller ? "controller" : "broker",
                    (const char *)settings.data);
    bytes_free(&settings);
}

void cluster_init(struct cluster *cluster, uint64_t seed, int voters, int observers)
{
    memset(cluster, 0, sizeof *cluster);
    cluster->nodes = nodes_new(seed, NULL);
    cluster->sim = cluster->nodes->sim;
    cluster->voters = voters;
    cluster->count = voters + observers;
    sim_net_timeouts(cluster->sim, 8000, 3000);
    for (int i = 0; i < cluster->count; i++) {
        struct one_broker *server = nodes_add_host(cluster->nodes);
        cluster->members[i] = (struct member){.cluster = cluster,
                                              .id = i + 1,
                                              .server = server,
                                              .node = server->node,
                                              .active_epoch = -1};
    }
    cluster_heal(cluster);
    cluster->load_timer.fire = on_load_due;
    on_load_due(&cluster->load_timer);
}

void cluster_init_dynamic(struct cluster *cluster, uint64_t seed, int voters, int observers)
{
    cluster_init(cluster, seed, voters, observers);
    cluster->dynamic = true;
    struct bytes initial = {0};
    for (int id = 1; id <= voters; id++) {
        bytes_printf(&initial, "%s%d@10.0.0.%d:9093:AAAAAAAAAAAAAAAAAAA%dAA", id > 1 ? "," : "", id,
                     id, id);
    }
    struct broker_format_options options = {.voters = BROKER_FORMAT_INITIAL,
                                            .initial_controllers = (const char *)initial.data};
    for (int i = 0; i < voters; i++) {
        configure(&cluster->members[i]);
        nodes_format(cluster->members[i].server, &options);
    }
    bytes_free(&initial);
}

void cluster_destroy(struct cluster *cluster)
{
    env_timer_cancel(sim_node_env(cluster->nodes->client), &cluster->load_timer);
    nodes_free(cluster->nodes);
    arena_free(&cluster->arena);
}

void cluster_start(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        member_start(&cluster->members[i]);
    }
}

void cluster_heal(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        for (int j = 0; j < cluster->count; j++) {
            sim_path_set(cluster->members[i].node, cluster->members[j].node,
                         (struct sim_path){.delay_min_us = 100, .delay_max_us = 2000});
        }
    }
}

void member_start(struct member *member)
{
    assert_false(member->up);
    configure(member);
    nodes_start(member->server);
    member->env = sim_node_env(member->node);
    member->incarnation++;
    member->up = true;
    member->expected_offset = 0;
    member->high_watermark = -1;
    member->verified_changes = 0;
}

static void on_crashed(void *ctx, struct sim_node *node)
{
    struct member *member = ctx;
    (void)node;
    broker_free(member->server->broker);
    member->server->broker = NULL;
    member->up = false;
    member->quorum = NULL;
    member->failure = NULL;
    member->active_epoch = -1;
}

void member_crash(struct member *member, enum sim_crash how)
{
    assert_true(member->up);
    sim_node_crash(member->node, how);
    on_crashed(member, member->node);
}

void member_crash_at_op(struct member *member, uint64_t k, enum sim_crash how)
{
    sim_node_crash_at_op(member->node, k, how, on_crashed, member);
}

void member_close(struct member *member)
{
    broker_stop(member->server->broker);
    for (int ms = 0; !member->server->stopped; ms++) {
        assert_in_range(ms, 0, 60000);
        cluster_run(member->cluster, NULL, 1);
    }
    member_crash(member, SIM_KILL);
}

void member_wipe(struct member *member)
{
    assert_false(member->up);
    sim_disk_remove(member->node, "/data");
    member->wiped = true;
}

int64_t member_append(struct member *member, int32_t records)
{
    int64_t before = quorum_next_offset(member->quorum);
    submit_change(member, records);
    for (int ms = 0; quorum_next_offset(member->quorum) == before; ms++) {
        assert_in_range(ms, 0, 100);
        cluster_run(member->cluster, NULL, 1);
    }
    return quorum_next_offset(member->quorum) - 1;
}

static void check_metadata(struct member *member, const struct image *image)
{
    struct cluster *cluster = member->cluster;
    member->expected_offset = image_offset(image) + 1;
    if (member->expected_offset > cluster->committed_end) {
        cluster->committed_end = member->expected_offset;
    }
    for (; member->verified_changes < cluster->acknowledged_count; member->verified_changes++) {
        const struct config_change *change = cluster->acknowledged[member->verified_changes];
        if (change->applied_offset >= member->expected_offset || cluster->has_diverged) {
            break;
        }
        if (image_configs(image, IMAGE_RESOURCE_GROUP, change->name) == NULL) {
            fail_msg("node %d lacks a change that was acknowledged at offset %lld", member->id,
                     (long long)change->applied_offset);
        }
    }
}

/* A host that a test has added may have taken the place of the member with its id. */
static int64_t durable_end_of(const struct cluster *cluster, const struct quorum_voter *voter)
{
    for (int i = cluster->count; i < cluster->nodes->count; i++) {
        const struct broker *broker = cluster->nodes->items[i].broker;
        if (broker != NULL && broker->quorum != NULL && quorum_log(broker->quorum) != NULL &&
            uuid_equal(&broker->quorum->config.directory_id, &voter->directory_id)) {
            return log_durable_end(quorum_log(broker->quorum));
        }
    }
    return cluster->members[voter->id - 1].durable;
}

static void check_leader(struct member *member, bool has_advanced)
{
    struct cluster *cluster = member->cluster;
    const struct voter_history *history = &member->quorum->voter_history;
    for (size_t i = 0; i < history->voters_count; i++) {
        const struct quorum_voters_entry *entry = history->voters[i];
        if (entry->offset < member->high_watermark &&
            entry->offset > cluster->committed_voters.offset) {
            cluster->committed_voters.offset = entry->offset;
            cluster->committed_voters.count = entry->set.count;
        }
    }
    const struct quorum_voter_set *set = quorum_voters(member->quorum);
    int32_t synced = 0;
    for (int32_t i = 0; i < set->count; i++) {
        synced += durable_end_of(cluster, &set->voters[i]) >= member->high_watermark;
    }
    if (has_advanced && 2 * synced <= set->count) {
        fail_msg("node %d advanced its high watermark to %lld, but only %d of %d voters have "
                 "fsynced that far",
                 member->id, (long long)member->high_watermark, synced, set->count);
    }
    int32_t epoch = quorum_epoch(member->quorum);
    int32_t leader = member->id + 100 * member->incarnation;
    assert_in_range(epoch, 1, CLUSTER_EPOCHS_MAX - 1);
    if (cluster->leader_of[epoch] == 0) {
        cluster->leader_of[epoch] = leader;
        cluster->elections++;
    } else if (cluster->leader_of[epoch] != leader && !cluster->has_diverged) {
        fail_msg("epoch %d has two leaders: %d and %d", epoch, cluster->leader_of[epoch], leader);
    }
}

static void check_member(struct member *member)
{
    const struct broker *broker = member->server->broker;
    member->failure = broker->exit_code != BROKER_EXIT_OK ? broker->why : NULL;
    if (member->failure != NULL && !member->may_fail) {
        fail_msg("node %d failed: %s", member->id, member->failure);
    }
    if (member->quorum == NULL && broker->quorum != NULL && quorum_log(broker->quorum) != NULL) {
        member->quorum = broker->quorum;
        member->quorum->config.replay_chunk_bytes = 1000; /* Replay then takes many reads. */
        member->directory_id = member->quorum->config.directory_id;
    }
    bool is_open = member->quorum != NULL && broker->phase < BROKER_STOPPING;
    member->active_epoch =
        is_open && controller_active(broker->controller) ? quorum_epoch(member->quorum) : -1;
    check_metadata(member, broker->image);
    if (!is_open) {
        return;
    }
    int64_t before = member->high_watermark;
    member->high_watermark = quorum_high_watermark(member->quorum);
    assert_true(member->high_watermark >= before);
    assert_true(log_assigned_end(quorum_log(member->quorum)) >= member->high_watermark);
    int64_t durable = log_durable_end(quorum_log(member->quorum));
    member->durable = member->wiped && member->durable > durable ? member->durable : durable;
    if (quorum_role(member->quorum) == QUORUM_LEADER &&
        quorum_leadership_is_durable(member->quorum)) {
        check_leader(member, member->high_watermark > before);
    }
}

/* Each of the three conditions may be NULL. */
struct watch {
    struct cluster *cluster;
    bool (*reached)(struct cluster *cluster);
    const struct voter_change *voter_change;
    const struct config_change *config_change;
};

/* A later registration would change the offsets that a test has just read. */
static bool are_controllers_registered(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        const struct broker *broker = cluster->members[i].server->broker;
        if (broker == NULL || !(broker->settings->roles & BROKER_ROLE_CONTROLLER)) {
            continue;
        }
        const struct image_controller *known = image_controller(broker->image, broker->node_id);
        if (known == NULL ||
            !uuid_equal(&known->incarnation_id, &broker->registration.incarnation_id)) {
            return false;
        }
    }
    return true;
}

static bool check_cluster(void *ctx)
{
    const struct watch *watch = ctx;
    struct cluster *cluster = watch->cluster;
    for (int i = 0; i < cluster->count; i++) {
        if (cluster->members[i].up) {
            check_member(&cluster->members[i]);
        }
    }
    if (watch->config_change != NULL) {
        return watch->config_change->applied_offset >= 0 && cluster_is_caught_up(cluster) &&
               are_controllers_registered(cluster);
    }
    return watch->voter_change != NULL ? !watch->voter_change->in_flight
                                       : watch->reached != NULL && watch->reached(cluster);
}

static bool run(struct watch watch, int64_t for_ms)
{
    return sim_run_until(watch.cluster->sim, check_cluster, &watch, for_ms, 0);
}

bool cluster_run(struct cluster *cluster, bool (*reached)(struct cluster *cluster), int64_t for_ms)
{
    return run((struct watch){.cluster = cluster, .reached = reached}, for_ms);
}

void cluster_expect_progress(struct cluster *cluster, int64_t for_ms)
{
    int64_t until_us = sim_now_us(cluster->sim) + for_ms * 1000;
    while (cluster_run(cluster, cluster_has_leader, (until_us - sim_now_us(cluster->sim)) / 1000)) {
        struct config_change *change = submit_change(cluster_leader(cluster), 1);
        if (run((struct watch){.cluster = cluster, .config_change = change}, 5000)) {
            return;
        }
        if (sim_now_us(cluster->sim) >= until_us) {
            break;
        }
    }
    for (int i = 0; i < cluster->count; i++) {
        const struct member *member = &cluster->members[i];
        print_message("node %d: running=%d epoch=%d leader=%d high_watermark=%lld applied=%lld\n",
                      member->id, member->up, member->quorum ? quorum_epoch(member->quorum) : -1,
                      member->quorum ? quorum_leader(member->quorum) : -1,
                      (long long)member->high_watermark, (long long)member->expected_offset);
    }
    fail_msg("nothing was committed and replicated within %lld ms", (long long)for_ms);
}

struct member *cluster_leader(struct cluster *cluster)
{
    struct member *best = NULL;
    for (int i = 0; i < cluster->count; i++) {
        struct member *member = &cluster->members[i];
        if (member->active_epoch > (best != NULL ? best->active_epoch : -1)) {
            best = member;
        }
    }
    return best;
}

bool cluster_has_leader(struct cluster *cluster)
{
    return cluster_leader(cluster) != NULL;
}

struct member *cluster_other_voter(struct cluster *cluster, const struct member *a,
                                   const struct member *b)
{
    struct member *other = cluster->members;
    while (other == a || other == b) {
        other++;
    }
    assert_in_range(other->id, 1, cluster->voters);
    return other;
}

bool cluster_is_caught_up(struct cluster *cluster)
{
    for (int i = 0; i < cluster->count; i++) {
        const struct member *member = &cluster->members[i];
        if (member->up && member->expected_offset < cluster->committed_end) {
            return false;
        }
    }
    return cluster_has_leader(cluster);
}

bool cluster_all_can_vote(struct cluster *cluster)
{
    for (int i = 0; i < cluster->voters; i++) {
        if (!sim_disk_exists(cluster->members[i].node, STATE_FILE)) {
            return false;
        }
    }
    return true;
}

static void on_voters_changed(struct api_call *call)
{
    struct voter_change *change = CONTAINER_OF(call, struct voter_change, call);
    change->in_flight = false;
    change->error = call->api_key == WIRE_ADD_RAFT_VOTER
                        ? ((struct add_raft_voter_response *)call->response)->error_code
                        : ((struct remove_raft_voter_response *)call->response)->error_code;
}

static struct voter_change *change_voters(struct member *leader, int16_t key, const void *request)
{
    struct voter_change *change = arena_alloc(&leader->cluster->arena, sizeof *change);
    change->call = call_of(leader->cluster, key, key == WIRE_ADD_RAFT_VOTER ? 1 : 0, request,
                           on_voters_changed);
    change->in_flight = true;
    quorum_submit(leader->quorum, &change->call);
    return change;
}

struct voter_change *cluster_add_voter(struct member *leader, const struct member *member)
{
    struct arena *arena = &leader->cluster->arena;
    struct add_raft_voter_request *request = request_new(WIRE_ADD_RAFT_VOTER, arena);
    struct add_raft_voter_request_listener listener = {
        .name = wire_str("CONTROLLER"), .host = wire_str(member->server->host), .port = 9093};
    request->cluster_id = wire_str(CLUSTER_ID);
    request->voter_id = member->id;
    request->voter_directory_id = member->directory_id;
    request->listeners.items = arena_dup(arena, &listener, sizeof listener);
    request->listeners.count = 1;
    return change_voters(leader, WIRE_ADD_RAFT_VOTER, request);
}

struct voter_change *cluster_remove_voter(struct member *leader, int32_t id,
                                          struct uuid directory_id)
{
    struct remove_raft_voter_request *request =
        request_new(WIRE_REMOVE_RAFT_VOTER, &leader->cluster->arena);
    request->cluster_id = wire_str(CLUSTER_ID);
    request->voter_id = id;
    request->voter_directory_id = directory_id;
    return change_voters(leader, WIRE_REMOVE_RAFT_VOTER, request);
}

int16_t cluster_await_change(struct cluster *cluster, struct voter_change *change, int64_t for_ms)
{
    return run((struct watch){.cluster = cluster, .voter_change = change}, for_ms) ? change->error
                                                                                   : (int16_t)-1;
}

bool cluster_is_voter(const struct member *leader, const struct member *member)
{
    const struct quorum_voter_set *set = quorum_voters(leader->quorum);
    for (int32_t i = 0; i < set->count; i++) {
        if (set->voters[i].id == member->id &&
            uuid_equal(&set->voters[i].directory_id, &member->directory_id)) {
            return true;
        }
    }
    return false;
}
