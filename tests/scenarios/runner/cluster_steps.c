/* The steps that create the cluster, and those that disturb its processes, network and disks. */
#include "broker/server/server_internal.h"
#include "common/base/str.h"
#include "tests/scenarios/runner/record_labels.h"
#include "tests/scenarios/runner/scenario.h"

#define CLUSTER_ID "c2NlbmFyaW9zLWNsdXN0ZQ"

/* The records have no meaningful times, and an idle controller would fill the metadata log with
 * records whose number depends on the timing. */
static const char common_settings[] = "cluster.id=" CLUSTER_ID "\n"
                                      "log.retention.ms=-1\n"
                                      "metadata.max.idle.interval.ms=0\n"
                                      "min.insync.replicas=1\n"
                                      "offsets.topic.num.partitions=1\n"
                                      "transaction.state.log.num.partitions=1\n";

static const int64_t FOREVER_US = 3600LL * 1000 * 1000;

struct scenario_node *scenario_node(struct scenario *scenario, const struct step *step,
                                    const char *text)
{
    int64_t id = step_number(step, text);
    for (int i = 0; i < scenario->node_count; i++) {
        if (scenario->nodes[i].id == id) {
            return &scenario->nodes[i];
        }
    }
    step_fail(step, "the cluster has no node %s", text);
}

struct scenario_node *scenario_active_controller(struct scenario *scenario)
{
    struct scenario_node *active = NULL;
    int32_t epoch = -1;
    for (int i = 0; i < scenario->node_count; i++) {
        const struct broker *broker = scenario->nodes[i].server->broker;
        if (broker != NULL && broker->quorum != NULL &&
            quorum_role(broker->quorum) == QUORUM_LEADER && quorum_epoch(broker->quorum) > epoch) {
            active = &scenario->nodes[i];
            epoch = quorum_epoch(broker->quorum);
        }
    }
    return active;
}

const struct image_partition *scenario_partition(struct scenario *scenario, const char *topic)
{
    const struct image *newest = NULL;
    for (int i = 0; i < scenario->node_count; i++) {
        const struct broker *broker = scenario->nodes[i].server->broker;
        if (scenario->nodes[i].is_controller && broker != NULL && broker->image != NULL &&
            (newest == NULL || image_offset(broker->image) > image_offset(newest))) {
            newest = broker->image;
        }
    }
    const struct image_topic *found = newest != NULL ? image_topic_by_name(newest, topic) : NULL;
    return found != NULL ? found->partitions[0] : NULL;
}

void scenario_reap_nodes(struct scenario *scenario)
{
    for (int i = 0; i < scenario->node_count; i++) {
        struct one_broker *server = scenario->nodes[i].server;
        if (server->broker != NULL && server->stopped) {
            nodes_kill(server);
        }
    }
}

/* Gives a node fixed latencies, so that a scenario's states do not depend on the seed. */
static void remove_slow_operations(struct sim_node *node)
{
    for (int op = 0; op < SIM_OPS; op++) {
        int64_t latency_us = op == SIM_SYNC || op == SIM_SYNC_DIR ? 1000 : 50;
        sim_disk_latency(node, (enum sim_op)op,
                         (struct sim_latency){.min_us = latency_us, .max_us = latency_us});
    }
}

static void add_nodes(struct scenario *scenario, const struct step *step, struct node_ids ids,
                      bool is_controller)
{
    for (int32_t i = 0; i < ids.count; i++) {
        if (scenario->node_count == TEST_NODES_MAX) {
            step_fail(step, "a cluster can have at most %d nodes", TEST_NODES_MAX);
        }
        for (int k = 0; k < scenario->node_count; k++) {
            if (scenario->nodes[k].id == ids.items[i]) {
                step_fail(step, "two nodes have the id %d", ids.items[i]);
            }
        }
        struct one_broker *server = nodes_add_host(scenario->cluster);
        remove_slow_operations(server->node);
        scenario->nodes[scenario->node_count++] = (struct scenario_node){
            .id = ids.items[i], .is_controller = is_controller, .server = server};
    }
}

enum voter_list_form { STATIC_VOTERS, BOOTSTRAP_SERVERS, INITIAL_CONTROLLERS };

/* The voters are the first `count` nodes. */
static const char *list_voters(struct scenario *scenario, int count, enum voter_list_form form)
{
    struct arena *arena = &scenario->arena;
    const char *list = "";
    for (int i = 0; i < count; i++) {
        const struct scenario_node *node = &scenario->nodes[i];
        const char *voter = arena_printf(arena, "%s:9093", node->server->host);
        if (form != BOOTSTRAP_SERVERS) {
            voter = arena_printf(arena, "%d@%s", node->id, voter);
        }
        if (form == INITIAL_CONTROLLERS) {
            char text[UUID_TEXT_BYTES];
            struct uuid directory_id = uuid_from_random(1, (uint64_t)node->id);
            voter = arena_printf(arena, "%s:%s", voter, uuid_format(&directory_id, text));
        }
        list = arena_printf(arena, i == 0 ? "%s%s" : "%s,%s", list, voter);
    }
    return list;
}

static void configure_node(struct scenario *scenario, struct step *step, int index,
                           const char *quorum_setting)
{
    struct scenario_node *node = &scenario->nodes[index];
    struct bytes settings = {0};
    bytes_printf(&settings, "%s%s\n", common_settings, quorum_setting);
    int position = 0;
    for (const struct step_option *s = NULL; (s = step_next_setting(step, &position)) != NULL;) {
        bytes_printf(&settings, "%s=%s\n", s->key, s->value);
    }
    nodes_configure(node->server, node->id, node->is_controller ? "controller" : "broker",
                    (const char *)settings.data);
    bytes_free(&settings);
}

static void start_cluster(struct scenario *scenario, struct step *step, uint64_t seed)
{
    struct node_ids voters = step_ids(step, step_option(step, "controllers", "11"));
    struct node_ids observers = step_ids(step, step_option(step, "observers", "none"));
    struct node_ids brokers = step_ids(step, step_option(step, "brokers", "1,2,3"));
    bool is_dynamic = step_choice(step, step_option(step, "quorum", "static"),
                                  (const char *const[]){"static", "dynamic", NULL}) == 1;
    scenario->cluster = nodes_new(seed, NULL);
    scenario->node_count = 0;
    add_nodes(scenario, step, voters, true);
    add_nodes(scenario, step, observers, true);
    add_nodes(scenario, step, brokers, false);
    const char *quorum_setting = arena_printf(
        &scenario->arena, "controller.quorum.%s=%s", is_dynamic ? "bootstrap.servers" : "voters",
        list_voters(scenario, voters.count, is_dynamic ? BOOTSTRAP_SERVERS : STATIC_VOTERS));
    struct broker_format_options format = {
        .voters = BROKER_FORMAT_INITIAL,
        .initial_controllers = list_voters(scenario, voters.count, INITIAL_CONTROLLERS)};
    for (int i = 0; i < scenario->node_count; i++) {
        configure_node(scenario, step, i, quorum_setting);
        if (is_dynamic && i < voters.count) {
            nodes_format(scenario->nodes[i].server, &format);
        }
    }
    /* The voter that starts last is the first to hear from all others, and so usually wins. */
    for (int i = 1; i < scenario->node_count; i++) {
        nodes_start(scenario->nodes[i].server);
    }
    sim_run_for(scenario->cluster->sim, 100);
    nodes_start(scenario->nodes[0].server);
    for (int i = 0; i < scenario->node_count; i++) {
        if (!nodes_await(scenario->nodes[i].server)) {
            step_fail(step, "node %d did not start; BARNABAS_TEST_LOG=1 shows why",
                      scenario->nodes[i].id);
        }
    }
}

/* A new quorum elects its leader at once, by a race. The step chooses the first seed with which the
 * first controller wins, so that every scenario begins in the same state. */
void step_cluster(struct scenario *scenario, struct step *step)
{
    enum { ATTEMPTS_MAX = 100 };
    for (uint64_t attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        start_cluster(scenario, step, scenario->seed * ATTEMPTS_MAX + attempt);
        const struct quorum *quorum = scenario->nodes[0].server->broker->quorum;
        if (quorum_role(quorum) == QUORUM_LEADER && quorum_epoch(quorum) == 1) {
            /* The steps then fall between two rounds of pings. Otherwise chance would decide
             * whether brokers that crash together are fenced together. */
            sim_run_for(scenario->cluster->sim, 3000 + (CONTROLLER_PING_INTERVAL_MS / 2));
            return;
        }
        nodes_free(scenario->cluster);
    }
    step_fail(step, "controller %d never won the first election", scenario->nodes[0].id);
}

static struct one_broker *running_node(struct scenario *scenario, const struct step *step,
                                       const char *text)
{
    struct one_broker *server = scenario_node(scenario, step, text)->server;
    if (server->broker == NULL) {
        step_fail(step, "node %s is down", text);
    }
    return server;
}

static struct one_broker *stopped_node(struct scenario *scenario, const struct step *step,
                                       const char *text)
{
    struct one_broker *server = scenario_node(scenario, step, text)->server;
    if (server->broker != NULL) {
        step_fail(step, "node %s is running", text);
    }
    return server;
}

void step_start(struct scenario *scenario, struct step *step)
{
    for (int i = 0; i < step->word_count; i++) {
        nodes_start(stopped_node(scenario, step, step->words[i]));
    }
}

void step_stop(struct scenario *scenario, struct step *step)
{
    for (int i = 0; i < step->word_count; i++) {
        broker_stop(running_node(scenario, step, step->words[i])->broker);
    }
}

void step_crash(struct scenario *scenario, struct step *step)
{
    for (int i = 0; i < step->word_count; i++) {
        nodes_kill(running_node(scenario, step, step->words[i]));
    }
}

struct saved_file {
    char *path;
    const void *data;
    size_t size;
};

struct saved_files {
    struct arena *arena;
    struct saved_file *items;
    size_t count;
};

static void save_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct saved_files *files = ctx;
    *ARENA_PUSH(files->arena, files->items, files->count) = (struct saved_file){
        arena_strdup(files->arena, path), arena_dup(files->arena, data, size), size};
}

static void restore_file(struct sim_node *node, const struct saved_file *file)
{
    for (char *slash = file->path; (slash = strchr(slash + 1, '/')) != NULL;) {
        *slash = '\0';
        if (!sim_disk_exists(node, file->path)) {
            sim_disk_mkdir(node, file->path);
        }
        *slash = '/';
    }
    sim_disk_put(node, file->path, file->data, file->size);
}

static void empty_disk(struct sim_node *node)
{
    sim_disk_remove(node, "/data");
    sim_disk_mkdir(node, "/data");
}

static void replace_disk(struct sim_node *node, const struct saved_files *files)
{
    empty_disk(node);
    for (size_t i = 0; i < files->count; i++) {
        restore_file(node, &files->items[i]);
    }
}

/* The simulated disk keeps a random part of the unsynced writes. A scenario needs one outcome, so
 * this step puts back exactly what was durable. */
void step_power_cut(struct scenario *scenario, struct step *step)
{
    for (int i = 0; i < step->word_count; i++) {
        struct one_broker *server = running_node(scenario, step, step->words[i]);
        struct saved_files durable = {.arena = &scenario->arena};
        sim_disk_walk_durable(server->node, "/data", save_file, &durable);
        sim_node_crash(server->node, SIM_POWER);
        broker_free(server->broker);
        server->broker = NULL;
        replace_disk(server->node, &durable);
    }
}

void step_pause(struct scenario *scenario, struct step *step)
{
    sim_node_stall(running_node(scenario, step, step->words[0])->node,
                   1000 * step_duration_ms(step, step->words[1]));
}

/* Cuts or heals the links between the step's first node and its other nodes, or all others. */
static void set_links(struct scenario *scenario, struct step *step, bool is_blocked)
{
    struct sim_node *node = scenario_node(scenario, step, step->words[0])->server->node;
    for (int i = 1; i < step->word_count; i++) {
        sim_partition(node, scenario_node(scenario, step, step->words[i])->server->node,
                      is_blocked);
    }
    for (int i = 0; step->word_count == 1 && i < scenario->node_count; i++) {
        if (scenario->nodes[i].server->node != node) {
            sim_partition(node, scenario->nodes[i].server->node, is_blocked);
        }
    }
}

void step_cut(struct scenario *scenario, struct step *step)
{
    if (step->word_count == 3 && strcmp(step->words[1], "->") == 0) {
        sim_block(scenario_node(scenario, step, step->words[0])->server->node,
                  scenario_node(scenario, step, step->words[2])->server->node, true);
    } else {
        set_links(scenario, step, true);
    }
}

void step_heal(struct scenario *scenario, struct step *step)
{
    if (step->word_count > 0) {
        set_links(scenario, step, false);
        return;
    }
    for (int i = 0; i < scenario->node_count; i++) {
        sim_isolate(scenario->nodes[i].server->node, false);
    }
}

/* Blocks or restores the connections that all controllers but `candidate` open to controllers. */
static void block_other_candidates(struct scenario *scenario, const struct one_broker *candidate,
                                   bool is_blocked)
{
    for (int from = 0; from < scenario->node_count; from++) {
        const struct scenario_node *other = &scenario->nodes[from];
        for (int to = 0; to < scenario->node_count; to++) {
            if (other->is_controller && other->server != candidate && to != from) {
                sim_block_port(other->server->node, scenario->nodes[to].server->node,
                               is_blocked ? 9093 : 0);
            }
        }
    }
}

static bool leads_quorum(void *ctx)
{
    const struct quorum *quorum = ((const struct one_broker *)ctx)->broker->quorum;
    return quorum != NULL && quorum_role(quorum) == QUORUM_LEADER;
}

/* Raft's timeouts are random. To choose the candidate, this step holds back the requests of the
 * other controllers, which still answer. */
void step_campaign(struct scenario *scenario, struct step *step)
{
    struct one_broker *candidate = running_node(scenario, step, step->words[0]);
    if (!scenario_node(scenario, step, step->words[0])->is_controller) {
        step_fail(step, "node %s is not a controller", step->words[0]);
    }
    block_other_candidates(scenario, candidate, true);
    sim_run_until(scenario->cluster->sim, leads_quorum, candidate, 8000, 0);
    block_other_candidates(scenario, candidate, false);
}

static void delay_path(struct sim_node *from, struct sim_node *to, int64_t delay_ms)
{
    struct sim_path path = sim_path_of(from, to);
    path.delay_min_us = path.delay_max_us = 1000 * delay_ms;
    sim_path_set(from, to, path);
}

void step_delay(struct scenario *scenario, struct step *step)
{
    struct sim_node *first = scenario_node(scenario, step, step->words[0])->server->node;
    struct sim_node *second = scenario_node(scenario, step, step->words[1])->server->node;
    int64_t delay_ms = step_duration_ms(step, step->words[2]);
    delay_path(first, second, delay_ms);
    delay_path(second, first, delay_ms);
}

static void damage_record(struct scenario *scenario, struct step *step, struct sim_node *node)
{
    const char *name = step_option(step, "topic", scenario->topic);
    int64_t offset = step_number(step, step_option(step, "offset", "0"));
    int64_t bits = step_number(step, step_option(step, "bits", "1"));
    if (name == NULL) {
        step_fail(step, "there is no default topic; add topic=NAME");
    }
    if (bits < 1 || bits > 8) {
        step_fail(step, "bits must be between 1 and 8");
    }
    const char *path = arena_printf(&scenario->arena, "%s/%020d.log",
                                    log_tables_directory(name, &scenario->arena), 0);
    const uint8_t *data = NULL;
    size_t size = 0;
    struct labelled_records records = {0};
    if (sim_disk_peek(node, path, &data, &size)) {
        record_labels_read(name, data, size, &records, &scenario->arena);
    }
    for (size_t i = 0; i < records.count; i++) {
        if (records.items[i].offset == offset) {
            assert_true(sim_disk_flip(node, path, (int64_t)records.items[i].last_byte,
                                      (uint8_t)((1U << bits) - 1)));
            return;
        }
    }
    step_fail(step, "%s has no record at offset %lld", path, (long long)offset);
}

/* The copy lives as long as the scenario. */
static void save_disk(struct scenario *scenario, struct scenario_node *node)
{
    node->saved_disk = arena_alloc(&scenario->arena, sizeof *node->saved_disk);
    node->saved_disk->arena = &scenario->arena;
    sim_disk_walk_durable(node->server->node, "/data", save_file, node->saved_disk);
}

static void revert_disk(struct scenario *scenario, const struct step *step)
{
    const struct saved_files *saved = scenario_node(scenario, step, step->words[0])->saved_disk;
    if (saved == NULL) {
        step_fail(step, "there is no copy of this disk; it needs \"disk %s save\"", step->words[0]);
    }
    replace_disk(stopped_node(scenario, step, step->words[0])->node, saved);
}

void step_disk(struct scenario *scenario, struct step *step)
{
    enum fault { HANG, HANG_SYNCS, WIPE, DAMAGE, SAVE, REVERT };
    static const char *const faults[] = {"hang", "hang-syncs", "wipe", "damage",
                                         "save", "revert",     NULL};
    struct sim_node *node = scenario_node(scenario, step, step->words[0])->server->node;
    enum fault fault = (enum fault)step_choice(step, step->words[1], faults);
    if (fault == WIPE) {
        empty_disk(stopped_node(scenario, step, step->words[0])->node);
    } else if (fault == DAMAGE) {
        damage_record(scenario, step, node);
    } else if (fault == SAVE) {
        save_disk(scenario, scenario_node(scenario, step, step->words[0]));
    } else if (fault == REVERT) {
        revert_disk(scenario, step);
    } else {
        const char *duration = step_option(step, "for", NULL);
        int64_t for_us = duration != NULL ? 1000 * step_duration_ms(step, duration) : FOREVER_US;
        sim_disk_hang(running_node(scenario, step, step->words[0])->node,
                      fault == HANG ? SIM_ANY_OP : 1U << SIM_SYNC, NULL, for_us);
    }
}
