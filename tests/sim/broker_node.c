/* Configures, starts, stops and crashes a complete server on a simulated machine. */
#include <stdio.h>
#include <string.h>

#include "broker/config/memory_plan.h"
#include "broker/metrics/counters.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "tests/sim/checkers/capacity.h"
#include "tests/sim/checkers/elections.h"
#include "tests/sim/checkers/pipelining.h"
#include "tests/sim/checkers/producer_expiry.h"
#include "tests/sim/checkers/segment_checkpoint_bytes.h"
#include "tests/sim/checkers/store_recovery.h"
#include "tests/sim/faults/clocks.h"
#include "tests/sim/faults/missing_disks.h"
#include "tests/sim/faults/store_scenario.h"
#include "tests/sim/workloads/disaster.h"
#include "tests/sim/workloads/healing.h"
#include "tests/sim/workloads/share_group.h"
#include "tests/support/broker_settings.h"

enum { DOWN_MAX_MS = 3000, START_OPS = 250, STOP_MAX_MS = 45000 };
/* Maximum downtime in a cluster, long enough for the other servers to fail over. */
enum { CLUSTER_DOWN_MAX_MS = 9000 };

static void set(struct server *server, const char *key, const char *value)
{
    char assignment[256];
    struct err_text text = {""};
    snprintf(assignment, sizeof assignment, "%s=%s", key, value);
    bytes_append(&server->assignments, assignment, strlen(assignment) + 1);
    enum err error = broker_settings_set(server->settings, assignment, &text);
    if (error != ERR_NONE) {
        report_violation(&server->simulation->status, "setting %s: %s", assignment, text.text);
    }
}

static bool has_late_replicas(const struct simulation *run)
{
    return run->has_old_disks && run->seed % 3 == 0;
}

static void set_number(struct server *server, const char *key, int64_t value)
{
    char text[24];
    snprintf(text, sizeof text, "%lld", (long long)value);
    set(server, key, text);
}

/* Configures an EXTERNAL listener ahead of the listeners in `others`. It advertises a localhost
 * port that other servers cannot connect to, as with Docker port mapping. */
static void add_mapped_listener(struct server *server, const char *others)
{
    char text[200];
    snprintf(text, sizeof text, "EXTERNAL://%s:9094,%s", server->host, others);
    set(server, "listeners", text);
    snprintf(text, sizeof text, "EXTERNAL://localhost:%d,PLAINTEXT://%s:9092", 19090 + server->id,
             server->host);
    set(server, "advertised.listeners", text);
    set(server, "listener.security.protocol.map",
        "EXTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT");
}

static void set_timeouts(struct server *server)
{
    const struct cluster_config *config = &server->simulation->config;
    set_number(server, "controller.quorum.election.timeout.ms", config->election_ms);
    if (config->quorum_fetch_ms > 0) {
        set_number(server, "controller.quorum.fetch.timeout.ms", config->quorum_fetch_ms);
    }
    set_number(server, "controller.quorum.election.backoff.max.ms", config->election_ms);
    set_number(server, "broker.session.timeout.ms", config->session_ms);
    set_number(server, "broker.heartbeat.interval.ms", config->session_ms / 4);
    server->allows_short_timeout =
        config->unresponsive_ms > 0 && random_chance(server->simulation, 80);
    if (server->allows_short_timeout) {
        set_number(server, "broker.unresponsive.timeout.ms", config->unresponsive_ms);
    }
    set_number(server, "replica.lag.time.max.ms", config->lag_ms);
    set_number(server, "replica.contact.timeout.ms", 2000 + 500 * (server->id % 2));
}

static void set_quorum(struct server *server, const char *voters)
{
    const struct cluster_config *config = &server->simulation->config;
    char text[128];
    bool both = server->is_broker && server->is_controller;
    set(server, "process.roles",
        both ? "broker,controller" : (server->is_controller ? "controller" : "broker"));
    if (server->simulation->dynamic) {
        set(server, "controller.quorum.bootstrap.servers", voters);
        set(server, "cluster.id", "dynamic-quorum-cluster1");
    } else {
        set(server, "controller.quorum.voters", voters);
    }
    set(server, "controller.listener.names", "CONTROLLER");
    snprintf(text, sizeof text, "%s%s%s%s", server->is_broker ? "PLAINTEXT://" : "",
             server->is_broker ? server->host : "", server->is_broker ? ":9092" : "",
             both ? "," : "");
    if (server->is_controller) {
        size_t used = strlen(text);
        snprintf(text + used, sizeof text - used, "CONTROLLER://%s:9093", server->host);
    }
    if (server->is_broker && random_chance(server->simulation, 50)) {
        add_mapped_listener(server, text);
    } else {
        set(server, "listeners", text);
    }
    server->allows_short_timeout = true;
    if (!server->simulation->link_faults) {
        set_timeouts(server);
    }
    /* Faults can keep a starting broker from the quorum for any length of time. */
    set_number(server, "initial.broker.registration.timeout.ms", INT32_MAX);
    /* With the short timeout, the others may return too late for a restored broker. */
    set_number(server, "leader.recovery.timeout.ms",
               server->simulation->has_old_disks && !has_late_replicas(server->simulation)
                   ? 6 * CLUSTER_DOWN_MAX_MS
                   : config->lag_ms / 2);
    if (!server->simulation->grows) {
        set_number(server, "min.insync.replicas", config->min_insync);
    }
    if (server->simulation->replicas > 0 && !server->simulation->grows) {
        set_number(server, "offsets.topic.replication.factor", server->simulation->replicas);
    }
    if (server->simulation->racks > 0) {
        snprintf(text, sizeof text, "rack%d", server->id % server->simulation->racks);
        set(server, "broker.rack", text);
        set(server, "replica.selector.class",
            "org.apache.kafka.common.replica.RackAwareReplicaSelector");
    }
}

void server_init(struct server *server, struct simulation *run, int32_t id, bool is_broker,
                 bool is_controller)
{
    char name[16];
    *server = (struct server){
        .simulation = run, .id = id, .is_broker = is_broker, .is_controller = is_controller};
    snprintf(name, sizeof name, "server%d", id);
    snprintf(server->host, sizeof server->host, "10.0.0.%d", id);
    server->node = sim_node_new(run->sim, name, server->host);
    if ((run->seed + (uint64_t)id) % 4 != 0) {
        sim_disk_enable_watches(server->node);
    }
    if (run->healing != NULL && run->seed % 3 != 0) {
        sim_disk_set_subvolume(server->node, "/data/b"); /* Only separate disks defer a move. */
    }
}

static void set_memory(struct server *server)
{
    if (server->id == capacity_small_broker(server->simulation)) {
        set_number(server, "node.memory.max.bytes", SMALL_BROKER_BYTES);
    }
}

static void set_snapshots(struct server *server)
{
    const struct snapshot_config *s = &server->simulation->snapshots;
    const struct {
        const char *key;
        int64_t value;
    } rows[] = {
        {"metadata.log.max.record.bytes.between.snapshots", s->every_bytes},
        {"metadata.log.max.snapshot.interval.ms", s->every_ms},
        {"metadata.max.retention.bytes", s->keep_bytes},
        {"metadata.max.retention.ms", s->keep_ms},
        {"internal.metadata.log.segment.bytes", s->segment_bytes},
        {"controller.quorum.fetch.snapshot.max.bytes", s->fetch_max_bytes},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (rows[i].value > 0) {
            set_number(server, rows[i].key, rows[i].value);
        }
    }
}

enum { ONE_BATCH_WINDOW_BYTES = 128, SMALL_WINDOW_BYTES = 1 << 10 };

void server_widen_fetch_window(struct server *server)
{
    if (settings_int(server->settings->values, "replica.fetch.max.bytes") !=
        ONE_BATCH_WINDOW_BYTES) {
        return;
    }
    set_number(server, "replica.fetch.response.max.bytes", SMALL_WINDOW_BYTES);
    set_number(server, "replica.fetch.max.bytes", SMALL_WINDOW_BYTES);
    memory_plan_refresh(server->settings);
    if (server->broker != NULL && server->broker->replicas != NULL) {
        struct replication_settings *running = &server->broker->replicas->config.replication;
        running->fetch_response_max_bytes = SMALL_WINDOW_BYTES;
        running->fetch_max_bytes = SMALL_WINDOW_BYTES;
    }
}

/* A follower with one request in flight behaves as Apache Kafka does. */
static void set_fetchers(struct server *server)
{
    uint64_t choice = server->simulation->seed + (uint64_t)server->id;
    set_number(server, "replica.fetch.max.in.flight",
               (int64_t[]){16, 16, 16, 2, 16, 32, 1}[choice % 7]);
    set_number(server, "num.replica.fetchers", (int64_t[]){1, 1, 3}[choice / 7 % 3]);
    set_number(server, "replica.fetch.min.bytes", choice % 23 == 22 ? 300 : 1);
    int64_t window_bytes =
        (int64_t[]){10 << 20, SMALL_WINDOW_BYTES, 10 << 20, 10 << 20, 16 << 10}[choice % 5];
    /* A run has so few partitions that only a window of about one batch lets them fill the receive
     * budget. */
    window_bytes = choice % 15 == 1 ? ONE_BATCH_WINDOW_BYTES : window_bytes;
    set_number(server, "replica.fetch.response.max.bytes", window_bytes);
    /* A partition moves to the catch-up fetcher only after a response of half this size. */
    set_number(server, "replica.fetch.max.bytes", MIN(window_bytes, 1 << 20));
}

static void set_consumer_timeouts(struct server *server)
{
    set_number(server, "group.consumer.session.timeout.ms", CONSUMER_TIMEOUT_MS);
    set_number(server, "group.consumer.min.session.timeout.ms", CONSUMER_TIMEOUT_MS);
    set_number(server, "group.consumer.heartbeat.interval.ms", 250);
    set_number(server, "group.consumer.min.heartbeat.interval.ms", 250);
}

static void set_metadata(struct server *server)
{
    uint64_t seed = server->simulation->seed;
    /* Only the smallest slices make handovers queue. */
    bool is_smallest = server->simulation->favors_handovers && seed % 2 == 0;
    set_number(server, "metadata.slice.max.items",
               is_smallest ? 1 : (int64_t[]){500, 1, 500, 4, 16}[seed % 5]);
}

static void set_group_writes(struct server *server)
{
    /* A long linger lets faults meet a shared batch of offset commits. */
    uint64_t variant = server->simulation->seed + (uint64_t)server->id;
    set_number(server, "group.coordinator.append.linger.ms", variant % 2 == 0 ? -1 : 50);
    set_number(server, "offsets.topic.compression.codec", (int64_t)(variant % 5));
}

static void set_transactions(struct server *server)
{
    struct simulation *run = server->simulation;
    set_number(server, "transaction.state.log.num.partitions", TXN_STATE_PARTITIONS);
    set_number(server, "transaction.state.log.replication.factor", run->replicas);
    set_number(server, "transaction.state.log.min.isr", run->config.min_insync);
    set_number(server, "transaction.state.log.load.buffer.size", 500 + random_below(run, 20000));
    set_number(server, "transaction.abort.timed.out.transaction.cleanup.interval.ms",
               100 + random_below(run, 900));
    set_number(server, "log.cleaner.backoff.ms", 100 + random_below(run, 900));
    set_number(server, "log.cleaner.threads", 1 + (int64_t)(run->seed / 3 % 4));
    set(server, "log.cleaner.min.cleanable.ratio", "0.05");
    set_number(server, "log.cleaner.coordinator.min.bytes",
               (int64_t[]){1, 300, 2000}[(run->seed / 3 + (uint64_t)server->id) % 3]);
    /* These times are short enough for an ordinary outage to exceed them. */
    set_number(server, "log.cleaner.delete.retention.ms", random_below(run, 1000));
    if (run->config.compaction_timeout_ms >= 0) {
        set_number(server, "log.cleaner.replica.timeout.ms", run->config.compaction_timeout_ms);
    }
}

static void set_share_groups(struct server *server)
{
    struct simulation *run = server->simulation;
    const struct {
        const char *key;
        int64_t value;
    } rows[] = {
        {"share.coordinator.state.topic.num.partitions", SHARE_STATE_PARTITIONS},
        {"share.coordinator.state.topic.replication.factor", run->replicas},
        {"share.coordinator.state.topic.min.isr", run->config.min_insync},
        {"group.share.delivery.count.limit", run->shares->delivery_limit},
        {"group.share.record.lock.duration.ms", run->shares->lock_duration_ms},
        {"group.share.min.record.lock.duration.ms", 1000},
        {"group.share.session.timeout.ms", CONSUMER_TIMEOUT_MS},
        {"group.share.min.session.timeout.ms", CONSUMER_TIMEOUT_MS},
        {"group.share.heartbeat.interval.ms", 500},
        {"group.share.min.heartbeat.interval.ms", 500},
        {"group.share.assignment.interval.ms", 300 * (int64_t)(run->seed % 2)},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        set_number(server, rows[i].key, rows[i].value);
    }
    set(server, "errors.deadletterqueue.auto.create.topics.enable", "true");
    set_number(server, "group.share.partition.max.record.locks", 100 << random_below(run, 4));
    /* Snapshots and pruning are frequent enough to overlap with faults. */
    set_number(server, "share.coordinator.snapshot.update.records.per.snapshot",
               random_below(run, 10));
    set_number(server, "share.coordinator.state.topic.prune.interval.ms",
               50 + random_below(run, 1000));
    set_number(server, "share.coordinator.cold.partition.snapshot.interval.ms",
               200 + random_below(run, 2000));
    set_number(server, "share.coordinator.load.buffer.size", 200 + random_below(run, 20000));
    set_number(server, "share.coordinator.write.timeout.ms", 500 + random_below(run, 4500));
}

static void set_tiering(struct server *server)
{
    struct simulation *run = server->simulation;
    set(server, "remote.log.storage.system.enable", "true");
    /* The simulated store ignores these two settings. */
    set(server, "rsm.config.storage.backend.class",
        "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage");
    set(server, "rsm.config.storage.root", "/bucket");
    set_number(server, "rlmm.config.remote.log.metadata.topic.num.partitions",
               REMOTE_METADATA_PARTITIONS);
    set_number(server, "rlmm.config.remote.log.metadata.topic.replication.factor", run->replicas);
    set_number(server, "rlmm.config.remote.log.metadata.topic.min.isr", run->config.min_insync);
    set_number(server, "rlmm.config.remote.log.metadata.consume.wait.ms",
               1000 + random_below(run, 9000));
    set_number(server, "remote.log.manager.task.interval.ms", 100 + random_below(run, 900));
    set_number(server, "remote.log.manager.task.retry.backoff.ms", 50 + random_below(run, 450));
    set_number(server, "remote.log.manager.task.retry.backoff.max.ms", 1000);
    set_number(server, "remote.log.manager.copier.thread.pool.size", 1 + random_below(run, 4));
    if (random_chance(run, 15)) {
        set_number(server, "remote.log.manager.copy.max.bytes.per.second",
                   50000 + random_below(run, 200000));
    }
    set_number(server, "log.cleaner.backoff.ms", 100 + random_below(run, 900));
    set_number(server, "remote.log.scrubber.interval.ms", 20 + random_below(run, 80));
    set_number(server, "remote.log.scrubber.read.max.bytes.per.day",
               run->tiering != NULL && run->tiering->damage.reads_back ? INT64_MAX : 0);
    set_number(server, "remote.log.reader.threads", 1 + random_below(run, 4));
    set_number(server, "remote.log.reader.cache.bytes", 262144 << random_below(run, 8));
    set_number(server, "remote.log.index.file.cache.total.size.bytes",
               INT64_C(1) << random_below(run, 24));
    set(server, "follower.fetch.last.tiered.offset.enable",
        random_chance(run, 50) ? "true" : "false");
    set_number(server, "log.retention.check.interval.ms", 200 + random_below(run, 2000));
    set_number(server, "log.segment.delete.delay.ms", random_below(run, 2000));
}

static void set_backups(struct server *server)
{
    const struct simulation *run = server->simulation;
    set_number(server, "remote.backup.election.timeout.ms", store_recovery_timeout_ms(run));
    set_number(server, "remote.backup.history.ms",
               run->scenario != NULL ? run->scenario->history_ms : run->tiering->history_ms);
    /* With the default, a cluster that restarts would watch its lease until the faults have ended.
     */
    set_number(server, "remote.backup.interval.ms",
               run->scenario != NULL ? run->scenario->interval_ms
                                     : (int64_t[]){1000, 4000, 2000, 8000}[run->seed / 17 % 4]);
    set_number(server, "remote.backup.target.min.ms", 100);
    if (run->disaster != NULL) {
        set(server, "rsm.config.key.prefix", disaster_key_prefix(run));
        set_number(server, "remote.backup.interval.ms", run->disaster->interval_ms);
    }
    if (run->disaster != NULL && run->disaster->cluster_id != NULL) {
        set(server, "cluster.id", run->disaster->cluster_id);
    }
}

static void set_self_healing(struct server *server)
{
    const struct healing_scenario *healing = server->simulation->healing;
    if (healing == NULL) {
        return;
    }
    for (int trigger = 0; trigger < HEALING_TRIGGER_COUNT; trigger++) {
        char key[48];
        snprintf(key, sizeof key, "self.healing.%s.mode", healing_trigger_name(trigger));
        /* The default modes of a new cluster are tested by leaving them unset. */
        enum healing_mode preset = trigger == HEALING_REBUILD || trigger == HEALING_GROW
                                       ? HEALING_MODE_AUTO
                                       : HEALING_MODE_PROPOSE;
        if (trigger != HEALING_DRAIN && trigger != HEALING_REBALANCE &&
            healing->modes[trigger] != preset) {
            set(server, key, healing_mode_name((int)healing->modes[trigger]));
        }
    }
    set_number(server, "self.healing.rebuild.delay.ms", healing->delay_ms);
    set_number(server, "self.healing.max.bytes.per.second", healing->bytes_per_second);
    set_number(server, "self.healing.max.moves.per.broker", healing->max_moves);
    set_number(server, "self.healing.max.failed.brokers", healing->max_failed);
}

static void set_leader_rebalance(struct server *server)
{
    struct simulation *run = server->simulation;
    if (run->link_faults) {
        set_number(server, "leader.imbalance.check.interval.seconds", 1);
    } else if (random_chance(run, 50)) {
        /* On about half of the nodes, run automatic preferred leader elections every few seconds.
         */
        set_number(server, "leader.imbalance.check.interval.seconds", 1 + random_below(run, 5));
    }
}

static void set_producer_expiry(struct server *server)
{
    const struct simulation *run = server->simulation;
    /* In other runs too, saving the append times then overlaps with truncations, moves and faults.
     */
    if (run->producer_expiry || run->clock_jumps || (run->seed + (uint64_t)server->id) % 2 == 0) {
        set_number(server, "producer.id.expiration.check.interval.ms", PRODUCER_CHECK_INTERVAL_MS);
    }
    if (run->producer_expiry) {
        set_number(server, "producer.id.expiration.ms", PRODUCER_EXPIRATION_MS);
        set(server, "transaction.partition.verification.enable", "false");
    }
}

static void set_log_internals(struct server *server)
{
    set_producer_expiry(server);
    if (!server->simulation->undeletes) {
        set(server, "deleted.topic.retention.ms", "0");
    }
    struct simulation *run = server->simulation;
    if (run->misses_disks) {
        set(server, "log.dirs.state.file", SERVER_STATE_FILE);
    }
    if (run->is_unsynced) {
        set_number(server, "log.flush.interval.messages",
                   random_chance(run, 50) ? INT64_MAX : 2 + random_below(run, 100));
    }
    /* The sizes range from less than one batch to more than a run ever fills. */
    set_number(server, "log.batch.cache.bytes", random_below(run, 256 << random_below(run, 10)));
    /* The journal is off, or so small that it often wraps and fills. */
    set_number(server, "log.journal.bytes",
               random_chance(run, 15) ? 0 : LOG_JOURNAL_MIN_BYTES << random_below(run, 3));
    /* Segments get a checkpoint after nearly every batch, or none at all. */
    set_number(server, "internal.log.checkpoint.bytes",
               random_chance(run, 25) ? INT32_MAX : 16 << random_below(run, 7));
    /* The faults would be over before the first compaction of a mirror topic. */
    set(server, "internal.mirror.compaction.delay.enable", "false");
    /* The scrubber is off, or takes from one batch to a whole segment in each step. */
    set_number(server, "log.scrubber.io.max.bytes.per.second",
               random_chance(run, 25) ? 0 : INT64_C(1) << random_below(run, 24));
    set_number(server, "log.scrubber.backoff.ms", random_below(run, 5000));
    /* The same timer frees the working state of idle logs. */
    set_number(server, "replica.high.watermark.checkpoint.interval.ms",
               5000 >> random_below(run, 6));
    /* This also limits the time between the journal's checkpoints. */
    set_number(server, "log.flush.offset.checkpoint.interval.ms",
               random_chance(run, 40) ? 60000 : 5000 >> random_below(run, 5));
}

void server_speed_up_scrubber(struct server *server)
{
    set_number(server, "log.scrubber.io.max.bytes.per.second", 4 << 20);
    for (int i = 0; server->ready && !server->stopping && i < server->broker->dir_count; i++) {
        if (server->broker->dirs[i] != NULL) {
            module_config_apply_log_dir(server->broker, server->broker->dirs[i]);
        }
    }
}

void server_configure(struct server *server, const char *voters)
{
    struct simulation *run = server->simulation;
    char text[64];
    struct err_text why = {""};
    server->settings = broker_settings_new();
    set_number(server, "node.id", server->id);
    set(server, "log.dirs",
        run->dir_moves || run->hung_disk || random_chance(run, run->healing != NULL ? 50 : 25)
            ? SERVER_METADATA_DIR ",/data/b"
            : SERVER_METADATA_DIR);
    if (!run->hung_disk && run->seed % 4 != 0) {
        /* Ordinary disk stalls then count as hangs, and overlap with other faults. */
        set_number(server, "log.dir.hang.timeout.ms", 400 * (int64_t)(run->seed % 4));
    }
    if (run->dir_moves && random_chance(run, 60)) {
        /* Slow moves overlap with more truncations and faults. */
        set_number(server, "replica.alter.log.dirs.io.max.bytes.per.second",
                   8000 + random_below(run, 30000));
    }
    if (run->server_count > 1) {
        set_quorum(server, voters);
    } else {
        snprintf(text, sizeof text, "PLAINTEXT://%s:9092", server->host);
        set(server, "listeners", text);
        set_number(server, "offsets.topic.replication.factor", 1);
    }
    /* Half of the brokers recompress batches, which exercises the worker threads. */
    if (server->id % 2 == 0) {
        set(server, "compression.type", "lz4");
    }
    set_memory(server);
    set_group_writes(server);
    set_log_internals(server);
    set_snapshots(server);
    if (run->transactions != NULL || run->disaster != NULL) {
        set_transactions(server);
    } else {
        /* These runs compare __consumer_offsets byte for byte, and a repair can roll it. */
        set(server, "log.cleaner.enable", "false");
    }
    if (run->shares != NULL) {
        set_share_groups(server);
    }
    if (run->tiering != NULL || run->scenario != NULL) {
        set_tiering(server);
        set_backups(server);
    }
    set_self_healing(server);
    set_leader_rebalance(server);
    set_number(server, "offsets.topic.num.partitions", OFFSETS_PARTITIONS);
    set_number(server, "group.initial.rebalance.delay.ms", random_below(run, 500));
    set_number(server, "group.consumer.assignment.interval.ms", 300 * (int64_t)(run->seed % 3));
    /* The assignments are computed always, sometimes or never on a worker. */
    set_number(server, "group.consumer.assignor.inline.max.cost",
               40 * (int64_t)(run->seed / 3 % 4));
    set_metadata(server);
    set_fetchers(server);
    set_consumer_timeouts(server);
    set_number(server, "group.streams.session.timeout.ms", CONSUMER_TIMEOUT_MS);
    set_number(server, "group.streams.min.session.timeout.ms", CONSUMER_TIMEOUT_MS);
    set_number(server, "group.streams.heartbeat.interval.ms", 250);
    set_number(server, "group.streams.min.heartbeat.interval.ms", 250);
    set_number(server, "group.streams.assignment.interval.ms", 300 * (int64_t)(run->seed % 3));
    set_number(server, "group.streams.initial.rebalance.delay.ms", 400 * (int64_t)(run->seed % 2));
    set_number(server, "group.streams.num.standby.replicas", 1);
    if (broker_settings_check(server->settings, &why) != ERR_NONE) {
        report_violation(&run->status, "settings: %s", why.text);
    }
}

static void on_ready(void *ctx, struct broker *broker)
{
    struct server *server = ctx;
    (void)broker;
    server->ready = true;
    server->was_ever_ready = true;
    sim_note(server->simulation->sim, "server %d is ready", server->id);
}

static void restart(void *ctx)
{
    struct server *server = ctx;
    struct simulation *run = server->simulation;
    if (server->broker != NULL || sim_now_us(run->sim) < server->down_until_us) {
        return;
    }
    faults_disk_on_start(server);
    sim_node_restart(server->node);
    server_start(server);
    if (!run->recovering && (run->fault_kinds & (1U << FAULT_AT_START)) &&
        !faults_is_protected(run, server) && random_chance(run, 40)) {
        enum sim_crash how = (enum sim_crash)random_below(run, 3);
        server_crash_at_op(server, (uint64_t)random_below(run, START_OPS) + 1, how, FAULT_AT_START);
    }
}

void server_keep_down(struct server *server, int64_t until_us)
{
    server->down_until_us = until_us;
    if (!server_is_absent(server)) {
        sim_at(server->simulation->sim, until_us, restart, server);
    }
}

bool server_is_absent(const struct server *server)
{
    return server->down_until_us == INT64_MAX;
}

static void schedule_restart(struct server *server)
{
    struct simulation *run = server->simulation;
    int64_t max_ms = random_chance(run, 80) ? DOWN_MAX_MS / 10 : DOWN_MAX_MS;
    if (run->server_count > 1) {
        bool crash_looping = sim_now_us(run->sim) < run->leader_faults_until_us ||
                             sim_now_us(run->sim) < run->storm_until_us;
        bool soon = crash_looping || random_chance(run, 50);
        max_ms = soon ? DOWN_MAX_MS / 10 : CLUSTER_DOWN_MAX_MS;
    }
    if (has_late_replicas(run) && run->wiped != NULL && run->wiped != server && server->is_broker) {
        max_ms = 4 * CLUSTER_DOWN_MAX_MS;
    }
    sim_at(run->sim, sim_now_us(run->sim) + random_below(run, max_ms * 1000), restart, server);
}

static void free_broker(struct server *server)
{
    const struct counters *counters = sim_node_env(server->node)->counters;
    if (counters != NULL) {
        server->simulation->stats->tiering.rebuilt_followers +=
            (uint64_t)(counters->totals[METRIC_REMOTE_BUILD_STATE_REQUESTS] -
                       counters->totals[METRIC_REMOTE_BUILD_STATE_ERRORS]);
    }
    broker_free(server->broker);
    server->broker = NULL;
}

/* Cleans up after a process exit and schedules the restart. Must run outside event-loop
 * callbacks. */
static void handle_exit(struct server *server)
{
    struct simulation *run = server->simulation;
    checker_on_server_exit(run->checker, server);
    if (run->disaster != NULL) {
        backup_history_poll(run);
    }
    voters_on_server_exit(run, server);
    election_checker_on_server_exit(run, server);
    server->data_losses += run->is_unsynced;
    run->may_have_lost_records |= run->is_unsynced;
    free_broker(server);
    server->ready = false;
    server->stopping = false;
    server->formatting = false;
    sim_node_crash_at_op(server->node, 0, SIM_KILL, NULL, NULL);
    bool any_up = false;
    for (int i = 0; i < run->server_count; i++) {
        any_up = any_up || run->servers[i].broker != NULL;
    }
    if (!any_up) {
        client_history_end_pending_commits(run->history, sim_now_us(run->sim));
    }
    segment_checkpoint_bytes_check(server);
    faults_derived_files_on_server_exit(server);
    schedule_restart(server);
}

static void after_stop(void *ctx)
{
    struct server *server = ctx;
    if (server->broker != NULL && server->stopping) {
        server_crash(server, SIM_KILL);
    }
}

static void on_stopped(void *ctx, struct broker *broker, enum broker_exit code, const char *why)
{
    struct server *server = ctx;
    struct simulation *run = server->simulation;
    (void)broker;
    if (server->formatting && !server->stopping && code == BROKER_EXIT_OK) {
        server->formatted = true;
    } else if ((!server->stopping || code != BROKER_EXIT_OK) &&
               !faults_disk_explains_exit(server)) {
        report_violation(&run->status, "server %d %s (%d): %s", server->id,
                         server->stopping ? "did not stop cleanly" : "stopped unexpectedly",
                         (int)code, why);
    }
    server->stopping = true;
    sim_at(run->sim, sim_now_us(run->sim), after_stop, server);
}

void server_start(struct server *server)
{
    ASSERT(server->broker == NULL);
    struct broker_callbacks callbacks = {.ready = on_ready, .stopped = on_stopped, .ctx = server};
    server->ready = false;
    server->simulation->starts++;
    server->incarnation++;
    clocks_on_start(server);
    if (!server->formatted && server->simulation->dynamic) {
        struct broker_format_options format = {.voters = BROKER_FORMAT_INITIAL,
                                               .initial_controllers = server->simulation->initial};
        /* Format from scratch, since a crash may have interrupted an earlier attempt. */
        server->formatting = true;
        sim_disk_remove(server->node, SERVER_METADATA_DIR);
        sim_disk_remove(server->node, "/data/b");
        server->broker =
            broker_format(sim_node_env(server->node), server->settings, &format, &callbacks);
        return;
    }
    server->broker = broker_start(sim_node_env(server->node), server->settings, &callbacks);
}

struct replica *server_find_replica(const struct server *server, const char *topic, int32_t index)
{
    const struct image_topic *known =
        server->ready ? image_topic_by_name(server->broker->image, topic) : NULL;
    struct replica *replica =
        known != NULL ? replicas_find(server->broker->replicas, &known->id, index) : NULL;
    return replica != NULL && replica_log(replica) != NULL ? replica : NULL;
}

void server_wipe(struct server *server)
{
    const struct simulation *run = server->simulation;
    for (int i = 0; i < run->actor_count; i++) {
        if (run->actors[i]->ops->before_wipe != NULL) {
            run->actors[i]->ops->before_wipe(run->actors[i], server);
        }
    }
    server_crash(server, SIM_POWER);
    faults_disk_set_dir_lost(server, false); /* The disks are new. */
    sim_disk_remove(server->node, SERVER_METADATA_DIR);
    sim_disk_remove(server->node, "/data/b");
    sim_disk_remove(server->node, SERVER_STATE_FILE); /* The operator accepts them. */
}

/* Returns the kind of crash to simulate. After a failed fsync, a process kill becomes a reboot,
 * because the page cache may hold data that will never reach the disk. Operators are advised to
 * reboot in that case too. */
static enum sim_crash effective_crash_kind(const struct server *server, enum sim_crash how)
{
    return how == SIM_KILL && server->disk.lost_syncs ? SIM_POWER : how;
}

void server_crash(struct server *server, enum sim_crash how)
{
    if (server->broker != NULL) {
        if (how != SIM_KILL) {
            pipelining_on_power_failure(server);
        }
        producer_expiry_on_crash(server, effective_crash_kind(server, how) != SIM_KILL);
        sim_node_crash(server->node, effective_crash_kind(server, how));
        handle_exit(server);
    }
}

static void crashed_at_op(void *ctx, struct sim_node *node)
{
    struct server *server = ctx;
    (void)node;
    count_fault(server->simulation, server->at_op);
    handle_exit(server);
}

void server_crash_at_op(struct server *server, uint64_t k, enum sim_crash how, enum fault why)
{
    if (server->broker != NULL) {
        server->at_op = why;
        sim_node_crash_at_op(server->node, k, effective_crash_kind(server, how), crashed_at_op,
                             server);
    }
}

static void check_stopped(void *ctx)
{
    struct server *server = ctx;
    struct simulation *run = server->simulation;
    if (server->stopping && server->broker != NULL &&
        sim_now_us(run->sim) - server->stop_us >= STOP_MAX_MS * INT64_C(1000)) {
        report_violation(&run->status,
                         "server %d is still running %d ms after the shutdown request", server->id,
                         STOP_MAX_MS);
    }
}

void server_stop(struct server *server)
{
    struct simulation *run = server->simulation;
    if (server->broker != NULL && !server->stopping) {
        server->stopping = true;
        server->stop_us = sim_now_us(run->sim);
        broker_stop(server->broker);
        sim_at(run->sim, server->stop_us + STOP_MAX_MS * INT64_C(1000), check_stopped, server);
    }
}

void server_free(struct server *server)
{
    missing_disks_stop_substitute(server);
    if (server->broker != NULL) {
        sim_node_crash(server->node, SIM_KILL);
        free_broker(server);
    }
    broker_settings_free(server->settings);
    bytes_free(&server->assignments);
}
