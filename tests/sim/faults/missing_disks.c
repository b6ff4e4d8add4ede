/* A process that has none of the server's disks is a substitute. The checkers do not see it, and
 * take the server for down, so they report whatever it makes the real servers give up or accept.
 *
 * Limits of the fault model:
 * - No disk is unmounted in runs with self-healing or a disaster, and none is wiped meanwhile.
 *   All controllers are formatted again only in a static quorum whose nodes are all ready, and
 *   then run without the broker role. */
#include "tests/sim/faults/missing_disks.h"

#include "broker/log/state/log_dir.h"
#include "broker/server/server_internal.h"
#include "tests/support/broker_settings.h"

enum { GAP_MAX_MS = 4000, ABSENCE_MIN_MS = 500, ABSENCE_MAX_MS = 8000, RESTART_MAX_MS = 3000 };

#define EMPTY_DIR          "/empty"
#define METADATA_LOG       SERVER_METADATA_DIR "/" QUORUM_TOPIC "-0"
#define MOVED_METADATA_LOG "/moved-metadata"

static const char *const mounts[][2] = {{SERVER_SECOND_DIR, "/unmounted-b"},
                                        {SERVER_METADATA_DIR, "/unmounted-a"}};

static int64_t random_time_us(struct simulation *run, int64_t min_ms, int64_t max_ms)
{
    return sim_now_us(run->sim) + 1000 * (min_ms + random_below(run, max_ms - min_ms));
}

static void ignore_ready(UNUSED void *ctx, UNUSED struct broker *broker)
{
}

static void ignore_exit(UNUSED void *ctx, UNUSED struct broker *broker,
                        UNUSED enum broker_exit code, UNUSED const char *why)
{
}

static void start_substitute(struct server *server, struct broker_settings *settings)
{
    const struct broker_callbacks callbacks = {.ready = ignore_ready, .stopped = ignore_exit};
    ASSERT(server->broker == NULL && server->substitute == NULL);
    sim_node_restart(server->node);
    server->substitute = broker_start(sim_node_env(server->node), settings, &callbacks);
}

static void crash_substitute(struct server *server)
{
    if (server->substitute != NULL) {
        sim_node_crash(server->node, SIM_POWER);
        RELEASE_AND_NULL(broker_free, server->substitute);
    }
}

void missing_disks_stop_substitute(struct server *server)
{
    crash_substitute(server);
    RELEASE_AND_NULL(broker_settings_free, server->substitute_settings);
}

bool missing_disks_is_unmounted(const struct server *server, const char *path)
{
    for (size_t i = 0; i < ARRAY_LENGTH(mounts); i++) {
        if (strncmp(path, mounts[i][0], strlen(mounts[i][0])) == 0) {
            return sim_disk_exists(server->node, mounts[i][1]);
        }
    }
    return false;
}

static void mount_disks(void *ctx)
{
    struct server *server = ctx;
    struct simulation *run = server->simulation;
    server_crash(server, SIM_POWER);
    missing_disks_stop_substitute(server);
    sim_disk_remove(server->node, EMPTY_DIR);
    if (sim_disk_exists(server->node, MOVED_METADATA_LOG)) {
        /* A substitute would join the real quorum, and replicate unseen by the checkers. */
        FOR_EACH_MUTABLE(other, run->servers, run->server_count) {
            missing_disks_stop_substitute(other);
        }
        sim_disk_rename(server->node, MOVED_METADATA_LOG, METADATA_LOG);
    }
    for (size_t i = 0; i < ARRAY_LENGTH(mounts); i++) {
        AUTO_FREE char *meta = path_join(mounts[i][0], DIR_META_FILE);
        if (!sim_disk_exists(server->node, mounts[i][1])) {
            continue;
        }
        if (sim_disk_exists(server->node, meta)) {
            report_violation(&run->status, "server %d has formatted the mount point %s", server->id,
                             mounts[i][0]);
        }
        sim_disk_remove(server->node, mounts[i][0]);
        sim_disk_rename(server->node, mounts[i][1], mounts[i][0]);
    }
    sim_note(run->sim, "server %d has its disks again", server->id);
    run->servers_without_disks--;
}

/* Crashes the server, and schedules the return of its disks. */
static void begin_absence(struct server *server, int64_t min_ms, bool stays_down)
{
    struct simulation *run = server->simulation;
    int64_t until_us = random_time_us(run, min_ms, min_ms + ABSENCE_MAX_MS);
    server_crash(server, SIM_POWER);
    run->servers_without_disks++;
    faults_extend_until(run, until_us);
    sim_at(run->sim, until_us, mount_disks, server);
    if (stays_down) {
        server_keep_down(server, until_us + 1);
    }
}

/* A disk fault may have kept the node from recording the directory. */
static bool is_recorded(const struct server *server, const char *dir)
{
    const uint8_t *data = NULL;
    size_t size = 0;
    return sim_disk_exists(server->node, dir) &&
           sim_disk_peek(server->node, SERVER_STATE_FILE, &data, &size) && size > 0 &&
           memmem(data, size, dir, strlen(dir)) != NULL;
}

/* Without its metadata directory the server must not start. Without the other one it must. */
static void boot_without_disks(struct server *server)
{
    struct simulation *run = server->simulation;
    bool has_second = is_recorded(server, SERVER_SECOND_DIR);
    bool lacks_all = !has_second || random_chance(run, 40);
    if (!server->ready || !is_recorded(server, SERVER_METADATA_DIR)) {
        return;
    }
    sim_note(run->sim, "server %d boots without %s", server->id,
             lacks_all ? "its disks" : SERVER_SECOND_DIR);
    run->stats->boots_without_disk++;
    begin_absence(server, ABSENCE_MIN_MS, lacks_all);
    for (int i = has_second ? 0 : 1; i < (lacks_all ? 2 : 1); i++) {
        sim_disk_rename(server->node, mounts[i][0], mounts[i][1]);
        sim_disk_mkdir(server->node, mounts[i][0]);
    }
    if (lacks_all) {
        start_substitute(server, server->settings);
    }
}

/* `own_lines` has further settings, one on each line. */
static struct broker_settings *substitute_settings(const struct server *server,
                                                   const char *own_lines)
{
    const struct simulation *run = server->simulation;
    struct broker_settings *settings = broker_settings_new();
    LOCAL_BYTES(lines);
    bytes_printf(&lines, "controller.quorum.voters=");
    for (int i = 0, count = 0; i < run->server_count; i++) {
        if (run->servers[i].is_controller) {
            bytes_printf(&lines, "%s%d@%s:9093", count++ > 0 ? "," : "", run->servers[i].id,
                         run->servers[i].host);
        }
    }
    bytes_printf(&lines,
                 "\nnode.id=%d\ncontroller.listener.names=CONTROLLER\n"
                 "controller.quorum.election.timeout.ms=200\nleader.recovery.timeout.ms=0\n%s",
                 server->id, own_lines);
    char *rest = NULL;
    for (char *line = strtok_r((char *)lines.data, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        enum err error = broker_settings_set(settings, line, NULL);
        ASSERT(error == ERR_NONE);
    }
    enum err error = broker_settings_check(settings, NULL);
    ASSERT(error == ERR_NONE);
    return settings;
}

static struct broker_settings *empty_controller_settings(const struct server *server,
                                                         const char *cluster_id, bool is_trimmed)
{
    LOCAL_BYTES(lines);
    bytes_printf(&lines,
                 "process.roles=controller\nlisteners=CONTROLLER://%s:9093\n"
                 "log.dirs=" EMPTY_DIR "\ncluster.id=%s\n%s",
                 server->host, cluster_id,
                 is_trimmed ? "metadata.log.max.record.bytes.between.snapshots=200\n"
                              "metadata.max.retention.bytes=1\n"
                            : "");
    if (server->simulation->tiering != NULL) { /* Brokers may forward the workloads' requests. */
        bytes_printf(&lines,
                     "remote.log.storage.system.enable=true\nremote.backup.target.min.ms=100\n"
                     "rsm.config.storage.backend.class="
                     "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage\n"
                     "rsm.config.storage.root=/bucket\n");
    }
    return substitute_settings(server, (const char *)lines.data);
}

/* Each election raises the new quorum's epoch and lengthens its log. */
static void restart_empty_controller(void *ctx)
{
    struct server *server = ctx;
    struct simulation *run = server->simulation;
    if (server->substitute_settings != NULL) {
        crash_substitute(server);
        start_substitute(server, server->substitute_settings);
        sim_at(run->sim, random_time_us(run, 1, RESTART_MAX_MS), restart_empty_controller, server);
    }
}

/* A node that has no metadata yet would rightly join the new quorum. A controller is ready as soon
 * as it knows a leader. */
static bool has_stored_metadata(const struct server *server)
{
    return server->ready && image_feature_level(server->broker->image, "metadata.version") > 0 &&
           log_durable_end(quorum_log(server->broker->quorum)) >
               image_offset(server->broker->image);
}

static void format_all_controllers(struct simulation *run)
{
    char cluster_id[sizeof run->servers[0].broker->cluster_id];
    if (run->dynamic || run->server_count == 1 ||
        !ARRAY_ALL(server, run->servers, run->server_count, has_stored_metadata(server))) {
        return;
    }
    memcpy(cluster_id, run->servers[0].broker->cluster_id, sizeof cluster_id);
    bool is_trimmed = random_chance(run, 50);
    sim_note(run->sim, "all controllers are formatted again");
    run->stats->false_quorums++;
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        if (server->is_controller) {
            begin_absence(server, RESTART_MAX_MS, true);
            server->substitute_settings = empty_controller_settings(server, cluster_id, is_trimmed);
            restart_empty_controller(server);
        }
    }
}

/* The clients do not know the broker's port, so they write nothing to the wrong cluster. */
static struct broker_settings *settings_with_real_dirs(const struct server *server)
{
    LOCAL_BYTES(lines);
    bytes_printf(&lines,
                 "metadata.log.dir=" EMPTY_DIR "\nlog.dirs=" SERVER_METADATA_DIR
                 "%s\nprocess.roles=%s\nlisteners=",
                 server->settings->log_dirs.count > 1 ? "," SERVER_SECOND_DIR : "",
                 !server->is_broker      ? "controller"
                 : server->is_controller ? "broker,controller"
                                         : "broker");
    if (server->is_broker) {
        bytes_printf(&lines, "PLAINTEXT://%s:9192%s", server->host,
                     server->is_controller ? "," : "");
    }
    if (server->is_controller) {
        bytes_printf(&lines, "CONTROLLER://%s:9093", server->host);
    }
    return substitute_settings(server, (const char *)lines.data);
}

/* Voters that hold no partitions create a cluster, whose brokers take their replicas for strays.
 * As above, every server must have had metadata. */
static void boot_all_without_metadata(struct simulation *run)
{
    if (run->dynamic || run->server_count == 1 ||
        !ARRAY_ALL(server, run->servers, run->server_count,
                   server->was_ever_ready && !server_is_absent(server) &&
                       sim_disk_exists(server->node, METADATA_LOG))) {
        return;
    }
    sim_note(run->sim, "all servers boot without their metadata logs");
    run->stats->false_quorums++;
    FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
        begin_absence(server, RESTART_MAX_MS / 2, true);
        sim_disk_rename(server->node, METADATA_LOG, MOVED_METADATA_LOG);
        server->substitute_settings = settings_with_real_dirs(server);
        start_substitute(server, server->substitute_settings);
    }
}

static void on_timer(void *ctx)
{
    struct simulation *run = ctx;
    if (run->recovering) {
        return;
    }
    if (run->servers_without_disks == 0 && run->wiped == NULL && run->wiped_voter == NULL) {
        if (random_chance(run, 25)) {
            boot_all_without_metadata(run);
        } else if (random_chance(run, 50)) {
            format_all_controllers(run);
        } else {
            boot_without_disks(&run->servers[random_below(run, run->server_count)]);
        }
    }
    missing_disks_begin(run);
}

void missing_disks_begin(struct simulation *run)
{
    sim_at(run->sim, random_time_us(run, 1, GAP_MAX_MS), on_timer, run);
}
