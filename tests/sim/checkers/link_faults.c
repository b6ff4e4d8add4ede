/* Injects one fault of the links between brokers, in a run with default timeouts and no other
 * faults, and checks the reaction:
 *
 * - Each partition commits records again within the scenario's limit.
 * - No ISR falls below min.insync.replicas, and neither leaders nor ISRs flap, although the leader
 *   rebalance runs every second.
 * - A follower that holds up writes leaves the ISR, but slowness never leaves only one member.
 * - No broker reports a link as down that works, even after a stall of its own.
 * - The link probes report each lasting fault and its end, and keep to their rate.
 *
 * The seed selects a row of `scenarios`. The cluster needs at least three brokers. */
#include "tests/sim/checkers/link_faults.h"

#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"

enum { BROKER_PORT = 9092, SETTLE_MS = 5000, FAULT_MS = 16000, UNLIMITED = 0 };
enum { LINK_DOWN_MS = 4500, LINK_UP_MS = 1500, SLOW_SYNC_US = 3500000, STALL_US = 5000000 };
enum { SLOW_FETCH_MS = 7000 };

struct partition_watch {
    int32_t leader;
    int leader_changes;
    int32_t isr_count;
    int isr_expansions;
    int64_t high_watermark;
    int64_t waiting_since_us; /* 0 unless the leader has uncommitted records. */
    int64_t held_since_us;    /* 0 unless is_held_by_one_follower(). */
};

struct link_checker {
    struct simulation *run;
    const struct scenario *scenario;
    bool (*check_invariants)(void *run);
    struct server *victim;
    struct server *other;
    bool may_be_down[SERVERS_MAX + 1][SERVERS_MAX + 1]; /* By the ids of follower and leader. */
    const struct server *reporter;
    bool blocks_all_ports;
    bool is_healed;
    struct partition_watch parts[PARTS_MAX];
};

struct scenario {
    const char *name;
    void (*inject)(struct link_checker *c);
    int64_t commit_limit_ms;
    int leader_changes_max;
    int isr_expansions_max;
    int64_t min_isr; /* 0 lets the run choose 1 or 2. */
    bool has_acks_one;
    bool repeats; /* The fault ends after LINK_DOWN_MS, and returns after LINK_UP_MS. */
};

static void block_connections(struct link_checker *c, struct server *from, struct server *to,
                              int32_t port)
{
    c->may_be_down[from->id][to->id] = true;
    c->blocks_all_ports = port == SIM_ALL_PORTS;
    sim_block_port(from->node, to->node, port);
}

static void block_victims_port(struct link_checker *c)
{
    for (int i = 0; i < c->run->broker_count; i++) {
        if (&c->run->servers[i] != c->victim) {
            block_connections(c, &c->run->servers[i], c->victim, BROKER_PORT);
        }
    }
}

static void cut_victims_broker_network(struct link_checker *c)
{
    block_victims_port(c);
    for (int i = 0; i < c->run->broker_count; i++) {
        if (&c->run->servers[i] != c->victim) {
            block_connections(c, c->victim, &c->run->servers[i], BROKER_PORT);
        }
    }
}

static void cut_link(struct link_checker *c)
{
    block_connections(c, c->victim, c->other, SIM_ALL_PORTS);
    block_connections(c, c->other, c->victim, SIM_ALL_PORTS);
}

static int32_t isolated_id;

static void isolate_victim(struct link_checker *c)
{
    isolated_id = c->victim->id;
    FOR_EACH_MUTABLE(server, c->run->servers, c->run->server_count) {
        if (server != c->victim) {
            block_connections(c, c->victim, server, SIM_ALL_PORTS);
            block_connections(c, server, c->victim, SIM_ALL_PORTS);
        }
    }
}

static void block_one_follower(struct link_checker *c)
{
    block_connections(c, c->victim, c->other, BROKER_PORT);
}

static void block_victims_connections(struct link_checker *c)
{
    for (int i = 0; i < c->run->server_count; i++) {
        if (&c->run->servers[i] != c->victim) {
            block_connections(c, c->victim, &c->run->servers[i], SIM_ALL_PORTS);
        }
    }
}

static void strand_connections(struct link_checker *c)
{
    enum sim_stranding how = (enum sim_stranding)random_below(c->run, SIM_STRANDINGS);
    for (int i = 0; i < c->run->broker_count; i++) {
        sim_strand(c->run->servers[i].node, c->victim->node, BROKER_PORT, how);
    }
}

static void set_sync_latency(const struct server *server, int64_t latency_us)
{
    sim_disk_latency(server->node, SIM_SYNC,
                     (struct sim_latency){.min_us = latency_us, .max_us = latency_us + 1});
}

static void slow_victims_disk(struct link_checker *c)
{
    set_sync_latency(c->victim, SLOW_SYNC_US);
}

/* A follower that asks for more bytes than ever arrive gets its records only when its wait ends. */
static void set_fetch_wait(const struct server *server, int32_t wait_ms, int32_t min_bytes)
{
    struct replication_settings *settings = &server->broker->replicas->config.replication;
    settings->fetch_wait_max_ms = wait_ms;
    settings->fetch_min_bytes = min_bytes;
}

static void slow_victims_fetches(struct link_checker *c)
{
    set_fetch_wait(c->victim, SLOW_FETCH_MS, INT32_MAX);
}

static void slow_all_fetches(struct link_checker *c)
{
    FOR_EACH(server, c->run->servers, c->run->broker_count) {
        set_fetch_wait(server, SLOW_FETCH_MS, INT32_MAX);
    }
}

static void stall_all_servers(struct link_checker *c)
{
    for (int i = 0; i < c->run->server_count; i++) {
        sim_node_stall(c->run->servers[i].node, STALL_US);
    }
}

enum { ANY = 1000 };

static const struct scenario scenarios[] = {
    {"the followers cannot reach a leader", block_victims_port, 6000, 1, 1, 2, false, false},
    {"a broker reaches only the controller", cut_victims_broker_network, 6000, 1, 0, 0, false,
     false},
    {"one link is cut", cut_link, 6000, 1, 0, 0, false, false},
    {"a broker cannot open connections", block_victims_connections, 6000, 1, 0, 0, false, false},
    {"connections are half-open", strand_connections, 3000, 0, 0, 0, false, false},
    {"a follower syncs slowly", slow_victims_disk, UNLIMITED, ANY, ANY, 0, false, false},
    {"all servers stall", stall_all_servers, UNLIMITED, ANY, ANY, 0, false, false},
    {"a link fails repeatedly", block_one_follower, 6000, 0, 1, 0, false, true},
    {"the ISR needs the unreachable leader", block_victims_port, 6000, 1, 0, 3, false, false},
    {"no other leader would do better", cut_victims_broker_network, UNLIMITED, 1, 0, 3, false,
     false},
    {"an unreachable leader has acks=1 records", block_victims_port, 6000, 1, 1, 2, true, false},
    {"a follower fetches rarely", slow_victims_fetches, 4500, 1, 0, 0, true, false},
    {"the ISR needs the slow follower", slow_victims_fetches, UNLIMITED, 1, 0, 3, true, false},
    {"all followers fetch rarely", slow_all_fetches, UNLIMITED, ANY, ANY, 1, true, false},
    {"a broker reaches only its clients", isolate_victim, 9000, 1, 0, 0, true, false},
};

static const struct scenario *scenario_of(const struct simulation *run)
{
    return &scenarios[run->seed % (sizeof scenarios / sizeof scenarios[0])];
}

void link_faults_configure(struct simulation *run)
{
    const struct scenario *scenario = scenario_of(run);
    if (scenario->min_isr > 0) {
        run->config.min_insync = scenario->min_isr;
    }
}

bool link_faults_has_acks_one(const struct simulation *run)
{
    return scenario_of(run)->has_acks_one;
}

int32_t link_faults_isolated_broker(const struct simulation *run)
{
    return run->link_faults ? isolated_id : 0;
}

/* Returns the most recent metadata of the partition that any server has, or NULL. */
static const struct image_partition *newest_metadata(const struct simulation *run, const char *name,
                                                     int32_t index, struct uuid *topic_id)
{
    const struct image_partition *newest = NULL;
    for (int i = 0; i < run->server_count; i++) {
        const struct server *server = &run->servers[i];
        const struct image_topic *topic =
            server->ready ? image_topic_by_name(server->broker->image, name) : NULL;
        if (topic != NULL && (newest == NULL || topic->partitions[index]->partition_epoch >
                                                    newest->partition_epoch)) {
            newest = topic->partitions[index];
            *topic_id = topic->id;
        }
    }
    return newest;
}

/* Returns the microseconds for which the partition has had records to commit, but no progress. */
static int64_t update_wait(struct link_checker *c, struct partition_watch *watch,
                           const struct replica *leader)
{
    int64_t now_us = sim_now_us(c->run->sim);
    const struct log *log = leader != NULL ? replica_log(leader) : NULL;
    if (log != NULL && (replica_high_watermark(leader) > watch->high_watermark ||
                        replica_high_watermark(leader) == log_end(log))) {
        watch->high_watermark = replica_high_watermark(leader);
        watch->waiting_since_us = 0;
    } else if (watch->waiting_since_us == 0) {
        watch->waiting_since_us = now_us;
    }
    return watch->waiting_since_us == 0 ? 0 : now_us - watch->waiting_since_us;
}

/* Returns true if writes wait for the one slow member of an ISR that can spare it. */
static bool is_held_by_one_follower(const struct link_checker *c, const struct replica *leader)
{
    enum { SLOW_MS = 3000, PROMPT_MS = 1000 };
    if (leader == NULL || leader->role != REPLICA_LEADER || leader->isr.change != ISR_STEADY ||
        leader->handover_cause != HANDOVER_NONE) {
        return false;
    }
    int32_t slow = 0;
    int32_t prompt = 1;
    FOR_EACH_ITEM(follower, leader->followers) {
        if (isr_has(leader, follower->id)) {
            int64_t lag_ms = follower_lag_ms(leader, follower);
            slow += lag_ms >= SLOW_MS && follower->end < replica_local_end(leader);
            prompt += lag_ms < PROMPT_MS && follower->fault == FOLLOWER_NO_FAULT;
        }
    }
    return slow > 0 && prompt >= MAX(c->run->config.min_insync, 2);
}

static void check_slow_follower(struct link_checker *c, struct partition_watch *watch,
                                const struct replica *leader)
{
    enum { REACTION_US = 1200000 };
    int64_t now_us = sim_now_us(c->run->sim);
    if (!is_held_by_one_follower(c, leader)) {
        watch->held_since_us = 0;
    } else if (watch->held_since_us == 0) {
        watch->held_since_us = now_us;
    } else if (now_us - watch->held_since_us > REACTION_US) {
        report_violation(&c->run->status, "%s: %s-%d keeps a follower that holds up writes",
                         c->scenario->name, leader->topic, leader->key.partition);
    }
}

static void check_partition(struct link_checker *c, int part)
{
    const struct scenario *scenario = c->scenario;
    struct partition_watch *watch = &c->parts[part];
    struct uuid topic_id;
    int32_t index = 0;
    const char *name = simulation_topic_of(c->run, part, &index)->name;
    const struct image_partition *partition = newest_metadata(c->run, name, index, &topic_id);
    if (partition == NULL) {
        return;
    }
    if (watch->isr_count > 0) {
        watch->leader_changes += partition->leader != watch->leader;
        watch->isr_expansions += partition->isr.count > watch->isr_count;
    }
    watch->leader = partition->leader;
    watch->isr_count = partition->isr.count;
    const struct server *leader = watch->leader > 0 ? &c->run->servers[watch->leader - 1] : NULL;
    const struct replica *replica =
        leader != NULL ? replicas_find(leader->broker->replicas, &topic_id, index) : NULL;
    check_slow_follower(c, watch, replica);
    int64_t wait_us = update_wait(c, watch, replica);
    const char *violation = NULL;
    if (scenario->commit_limit_ms != UNLIMITED && wait_us > scenario->commit_limit_ms * 1000) {
        violation = "has committed nothing for too long";
    } else if (partition->isr.count < c->run->config.min_insync &&
               partition->isr.count < partition->replicas.count) {
        violation = "has fewer ISR members than min.insync.replicas";
    } else if (scenario->inject == slow_all_fetches && partition->isr.count < 2) {
        violation = "has removed slow followers until its records depend on one disk";
    } else if (watch->leader_changes > scenario->leader_changes_max) {
        violation = "has changed its leader too often";
    } else if (watch->isr_expansions > scenario->isr_expansions_max) {
        violation = "has expanded its ISR too often";
    }
    if (violation != NULL) {
        report_violation(&c->run->status, "%s (server %d): %s-%d %s", scenario->name, c->victim->id,
                         name, index, violation);
    }
}

static void check_link(void *ctx, const struct replication_link *link)
{
    struct link_checker *c = ctx;
    int32_t id = c->reporter->id;
    if ((link->is_outbound_lost && !c->may_be_down[id][link->broker_id]) ||
        (link->is_inbound_lost && !c->may_be_down[link->broker_id][id])) {
        report_violation(&c->run->status,
                         "%s: server %d reports a working link to server %d as down",
                         c->scenario->name, id, link->broker_id);
    }
}

static bool is_probed(const struct broker *from, const struct broker *to, bool is_controller)
{
    const struct quorum_voter_set *voters = quorum_voters(from->quorum);
    const struct image_broker *peer = image_broker(from->image, to->node_id);
    return from != to &&
           (is_controller
                ? ARRAY_ANY(v, voters->voters, voters->count, v->id == to->node_id)
                : (from->settings->roles & BROKER_ROLE_BROKER) && peer != NULL && !peer->fenced);
}

/* Until the probes have settled, a link may also be unknown, and a blocked one may seem to work. */
static void check_probes(struct link_checker *c, bool have_settled)
{
    FOR_EACH(from, c->run->servers, c->run->server_count) {
        for (int i = 0; i < 2 * c->run->server_count; i++) {
            const struct server *to = &c->run->servers[i / 2];
            bool is_controller = i % 2 == 1;
            bool is_blocked = !c->is_healed && c->may_be_down[from->id][to->id] &&
                              (!is_controller || c->blocks_all_ports);
            enum link_state state = link_probes_state(from->broker, to->id, is_controller);
            if (state != (is_blocked ? LINK_SILENT : LINK_OK) &&
                (state > LINK_OK ||
                 (have_settled && is_probed(from->broker, to->broker, is_controller)))) {
                report_violation(
                    &c->run->status, "%s: server %d reports its %s link to %s %d as %s",
                    c->scenario->name, from->id, is_blocked ? "blocked" : "working",
                    is_controller ? "controller" : "broker", to->id, link_state_name(state));
            }
        }
    }
}

static int64_t count_probes(const struct simulation *run)
{
    return ARRAY_SUM(int64_t, server, run->servers, run->server_count,
                     server->broker->link_probes.probe_count);
}

static void check_probes_after_fault(struct link_checker *c, int64_t earlier_probes)
{
    /* A probe every five seconds, and one more each when the peer is fenced and unfenced. */
    enum { RECOVERY_MS = 8000, PROBES_PER_LINK = (FAULT_MS + RECOVERY_MS) / 5000 + 4 };
    struct simulation *run = c->run;
    check_probes(c, !c->scenario->repeats);
    if (sim_run_until(run->sim, c->check_invariants, run, RECOVERY_MS, 0)) {
        return;
    }
    c->is_healed = true;
    check_probes(c, true);
    if (count_probes(run) - earlier_probes >
        2 * run->server_count * (run->server_count - 1) * PROBES_PER_LINK) {
        report_violation(&run->status, "%s: the links are probed too often", c->scenario->name);
    }
}

static bool check_all(void *ctx)
{
    struct link_checker *c = ctx;
    for (int part = 0; part < client_history_partition_count(c->run->history); part++) {
        check_partition(c, part);
    }
    for (int i = 0; i < c->run->broker_count; i++) {
        c->reporter = &c->run->servers[i];
        replicas_each_link(c->reporter->broker->replicas, check_link, c);
    }
    check_probes(c, false);
    return c->check_invariants(c->run);
}

static void heal(const struct link_checker *c)
{
    for (int i = 0; i < c->run->server_count; i++) {
        for (int k = 0; k < c->run->server_count; k++) {
            if (c->may_be_down[i + 1][k + 1]) {
                sim_block_port(c->run->servers[i].node, c->run->servers[k].node, 0);
            }
        }
    }
    isolated_id = 0;
    set_sync_latency(c->victim, 1);
    FOR_EACH(server, c->run->servers, c->run->broker_count) {
        set_fetch_wait(server, 500, 1);
    }
}

void link_faults_run(struct simulation *run, bool (*check_invariants)(void *run))
{
    if (run->broker_count < REPLICAS) {
        report_violation(&run->status, "--link-faults needs three brokers; add --servers 3");
        return;
    }
    if (sim_run_until(run->sim, check_invariants, run, SETTLE_MS, 0)) {
        return;
    }
    struct uuid topic_id;
    const struct image_partition *first = newest_metadata(run, run->topics[0].name, 0, &topic_id);
    int64_t victim = first != NULL && first->leader > 0 ? first->leader - 1 : 0;
    int64_t other = (victim + 1 + random_below(run, run->broker_count - 1)) % run->broker_count;
    struct link_checker checker = {.run = run,
                                   .scenario = scenario_of(run),
                                   .check_invariants = check_invariants,
                                   .victim = &run->servers[victim],
                                   .other = &run->servers[other]};
    bool failed = false;
    int64_t earlier_probes = count_probes(run);
    for (int64_t ms = 0; ms < FAULT_MS && !failed;) {
        int64_t down_ms = checker.scenario->repeats ? LINK_DOWN_MS : FAULT_MS;
        sim_note(run->sim, "%s: server %d", checker.scenario->name, checker.victim->id);
        checker.scenario->inject(&checker);
        count_fault(run, FAULT_PARTITION);
        failed = sim_run_until(run->sim, check_all, &checker, down_ms, 0);
        heal(&checker);
        if (checker.scenario->repeats && !failed) {
            failed = sim_run_until(run->sim, check_all, &checker, LINK_UP_MS, 0);
        }
        ms += down_ms + LINK_UP_MS;
    }
    if (!failed) {
        check_probes_after_fault(&checker, earlier_probes);
    }
}
