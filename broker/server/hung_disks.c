/* Detects hung disks. Apache Kafka has no equivalent.
 *
 * Happy path: a directory is hung once one file operation has taken log.dir.hang.timeout.ms, and a
 * log in it has not stored its pending records for half of that time. The second condition excuses
 * a long sync of background work. Heartbeats report the directory, and the controller removes its
 * replicas from the ISRs (broker/controller/brokers/hung_disks.c). When the operation returns, the
 * replicas wait for another timeout before they rejoin, and twice as long after each recurrence.
 *
 * Failure modes:
 * - One sync can have much to write, so it gets several timeouts while the device makes progress.
 * - If the metadata log hangs, the node gives up the leadership of the quorum. It learns from the
 *   heartbeat responses which partitions it has lost, and redirects their clients.
 * - An Apache Kafka controller ignores the report. The broker then requests fencing, provided that
 *   every ISR can spare it, or that it has applied no metadata for a whole session. Kafka's offline
 *   directories are no alternative, because they remain offline until a restart.
 * - An open waits for a free file descriptor. The broker closes its idle segment files, and names
 *   that cause. If the wait lasts, it blocks writes as a hung disk does, and is treated like one.
 * - A shutdown stops waiting for a hung disk, and the next start recovers the logs. */

#include "broker/server/hung_disks.h"

#include "broker/env/disk_stall.h"
#include "broker/log/files/idle_files.h"
#include "broker/replica/state/hung_disks.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/broker_heartbeat.h"

enum {
    SAMPLES_PER_TIMEOUT = 20,
    SAMPLE_MIN_MS = 10,
    SAMPLE_MAX_MS = 1000,
    WARNING_INTERVAL_MS = 30000,
    /* The next five are multiples of the timeout. */
    WORKING_SYNC_WAIT = 6,
    REJOIN_DELAY_MAX = 16,
    RECURRENCE_WINDOW = 60,
    SHUTDOWN_WAIT = 2,
    SHUTDOWN_SYNC_WAIT = 20 /* The last sync may have to write all of the page cache. */
};

#define DESCRIPTOR_REMEDY "Raise the node's limit (LimitNOFILE), or the host's (fs.file-max)"

/* When replicas may return to the ISR after a hang. */
struct rejoin_delay {
    int64_t until_ms;
    int factor; /* A multiple of the timeout; 0 before the first hang. */
};

struct dir_health {
    struct disk_stall stall; /* The oldest unfinished operation; age_ms is 0 if there is none. */
    struct pending_write sample;
    int64_t blocked_ms; /* For how long the replica in `sample` has not stored anything. */
    bool is_hung;
    bool has_warned;
    struct logger_limit warning;
    struct rejoin_delay rejoin;
};

struct hung_disks {
    struct broker *broker;
    struct env_timer timer;
    int64_t timeout_ms;
    int64_t interval_ms; /* The delay with which the timer was armed. */
    bool has_running_job;
    int descriptor_waits; /* The jobs that waited for a file descriptor in the last sample. */
    bool has_warned_of_descriptors;
    struct logger_limit descriptor_warning;
    struct dir_health dirs[NODE_DIRS_MAX + 1];
    struct {
        int64_t write_position; /* See quorum_pending_write(). */
        int64_t blocked_ms;
        bool is_hung;
        struct rejoin_delay rejoin;
    } metadata;
    bool wants_fencing;
};

bool hung_disks_has_dir(const struct broker *broker, int dir)
{
    return broker->hung_disks->dirs[dir].is_hung;
}

int64_t hung_disks_stall_ms(const struct broker *broker, int dir)
{
    return broker->hung_disks->dirs[dir].stall.age_ms;
}

bool hung_disks_lack_descriptors(const struct broker *broker)
{
    return broker->hung_disks->descriptor_waits > 0;
}

bool hung_disks_has_metadata(const struct broker *broker)
{
    return broker->hung_disks->metadata.is_hung;
}

/* Returns the index of the directory that a job works in, or -1. */
static int find_dir(const struct broker *broker, const struct disk_stall *stall)
{
    if (stall->dir_path == NULL) { /* These shared pools write the metadata log and snapshots. */
        bool is_metadata = stall->worker == ENV_WORKER_META || stall->worker == ENV_WORKER_BULK;
        return is_metadata ? broker->settings->metadata_dir_index : -1;
    }
    return FIND_INDEX(i, broker->all_dir_count,
                      strcmp(log_dir_path(broker->dirs[i]), stall->dir_path) == 0);
}

static void on_stall(void *ctx, const struct disk_stall *stall)
{
    struct hung_disks *self = ctx;
    int dir = stall->age_ms > 0 ? find_dir(self->broker, stall) : -1;
    self->has_running_job = true;
    self->descriptor_waits += stall->operation == DISK_DESCRIPTOR_WAIT && stall->age_ms > 0;
    if (dir >= 0 && stall->age_ms > self->dirs[dir].stall.age_ms) {
        self->dirs[dir].stall = *stall;
    }
}

/* The delay is one timeout, and up to 16 if the disk keeps hanging. */
static void begin_rejoin_delay(const struct hung_disks *self, struct rejoin_delay *delay)
{
    int64_t now_ms = env_now_ms(self->broker->env);
    bool is_recurrence =
        delay->factor > 0 && now_ms - delay->until_ms < RECURRENCE_WINDOW * self->timeout_ms;
    delay->factor = is_recurrence ? 2 * delay->factor : 1;
    delay->factor = delay->factor < REJOIN_DELAY_MAX ? delay->factor : REJOIN_DELAY_MAX;
    delay->until_ms = now_ms + delay->factor * self->timeout_ms;
}

/* A node without a free descriptor closes its idle segment files, and waits. No directory goes
 * offline. If records wait meanwhile, other brokers take over as for a hung disk, unless
 * log.dir.hang.timeout.ms is 0. */
static void relieve_descriptors(struct hung_disks *self)
{
    struct broker *broker = self->broker;
    if (self->descriptor_waits == 0) {
        if (self->has_warned_of_descriptors) {
            env_info(broker->env, "file descriptors are available again");
        }
        self->has_warned_of_descriptors = false;
        return;
    }
    for (int i = 0; i < broker->all_dir_count; i++) {
        if (broker->dirs[i] != NULL) {
            idle_files_close(broker->dirs[i]);
        }
    }
    if (logger_limit_is_first(&self->descriptor_warning, env_now_ms(broker->env),
                              WARNING_INTERVAL_MS)) {
        self->has_warned_of_descriptors = true;
        env_warn(broker->env, "Too many open files: file operations wait for a free descriptor, "
                              "and idle segment files are closed. " DESCRIPTOR_REMEDY);
    }
}

static const char *remedy_of(const struct disk_stall *stall, const char *disk_remedy)
{
    return stall->operation == DISK_DESCRIPTOR_WAIT ? DESCRIPTOR_REMEDY : disk_remedy;
}

static void log_stall(struct hung_disks *self, int index, bool became_hung)
{
    struct broker *broker = self->broker;
    struct dir_health *dir = &self->dirs[index];
    const char *path = log_dir_path(broker->dirs[index]);
    if (dir->stall.age_ms < self->timeout_ms) {
        if (dir->has_warned) {
            env_info(broker->env, "log directory %s responds again", path);
        }
        dir->has_warned = false;
    } else if (logger_limit_is_first(&dir->warning, env_now_ms(broker->env), WARNING_INTERVAL_MS) ||
               became_hung) {
        dir->has_warned = true;
        env_warn(broker->env,
                 "log directory %s %s: one %s has not completed for %" PRId64
                 " ms (log.dir.hang.timeout.ms is %" PRId64 ")%s. %s",
                 path, dir->is_hung ? "is hung" : "is slow to respond",
                 disk_operation_name(dir->stall.operation), dir->stall.age_ms, self->timeout_ms,
                 dir->is_hung ? "; other in-sync replicas take over where possible" : "",
                 remedy_of(&dir->stall, "Check the disk and the kernel log"));
    }
}

/* A sync on a device that is otherwise working may take six timeouts. */
static bool is_sync_progressing(const struct hung_disks *self, int index)
{
    const struct disk_stall *stall = &self->dirs[index].stall;
    return stall->operation == DISK_SYNC && stall->age_ms < WORKING_SYNC_WAIT * self->timeout_ms &&
           disk_monitor_is_working(self->broker->api.statistics.disks, index);
}

/* Returns true if the directory became hung or has recovered. */
static bool update_dir(struct hung_disks *self, int index)
{
    struct broker *broker = self->broker;
    struct dir_health *dir = &self->dirs[index];
    bool was_hung = dir->is_hung;
    bool is_blocked =
        !was_hung && dir->stall.age_ms >= self->timeout_ms / 4 &&
        replicas_write_is_blocked(broker->replicas, broker->dirs[index], &dir->sample);
    dir->blocked_ms = is_blocked ? dir->blocked_ms + self->interval_ms : 0;
    bool blocks_metadata = index == broker->settings->metadata_dir_index &&
                           self->metadata.blocked_ms >= self->timeout_ms / 2;
    bool blocks_records = dir->blocked_ms >= self->timeout_ms / 2 || blocks_metadata;
    dir->is_hung = dir->stall.age_ms >= self->timeout_ms &&
                   (was_hung || (blocks_records && !is_sync_progressing(self, index)));
    if (was_hung && !dir->is_hung) {
        begin_rejoin_delay(self, &dir->rejoin);
    }
    log_stall(self, index, dir->is_hung && !was_hung);
    return dir->is_hung != was_hung;
}

static void sample_metadata(struct hung_disks *self)
{
    int64_t position = quorum_pending_write(self->broker->quorum);
    bool is_blocked = position >= 0 && position == self->metadata.write_position;
    self->metadata.blocked_ms = is_blocked ? self->metadata.blocked_ms + self->interval_ms : 0;
    self->metadata.write_position = position;
}

/* The metadata log is often idle until the controller reacts to a hung directory. To avoid a second
 * full timeout, a short wait is then enough. Any hung directory counts, because several may share a
 * disk. Returns true if the state changed. */
static bool update_metadata(struct hung_disks *self)
{
    struct broker *broker = self->broker;
    bool was_hung = self->metadata.is_hung;
    int64_t stall_ms = self->dirs[broker->settings->metadata_dir_index].stall.age_ms;
    int64_t limit_ms = self->timeout_ms / 5;
    self->metadata.is_hung =
        self->metadata.blocked_ms > limit_ms && stall_ms >= limit_ms &&
        (was_hung || ARRAY_ANY(dir, self->dirs, self->broker->all_dir_count, dir->is_hung));
    if (self->metadata.is_hung == was_hung) {
        return false;
    }
    if (was_hung) {
        begin_rejoin_delay(self, &self->metadata.rejoin);
        env_info(broker->env, "the metadata log accepts writes again");
    } else {
        env_warn(broker->env,
                 "the metadata log in %s has not stored a write for %" PRId64
                 " ms; this node cannot apply metadata until the disk responds",
                 log_dir_path(server_metadata_dir(broker)), self->metadata.blocked_ms);
    }
    quorum_set_disk_hung(broker->quorum, self->metadata.is_hung);
    return true;
}

static bool is_unreliable(const struct hung_disks *self, bool is_hung,
                          const struct rejoin_delay *delay)
{
    return is_hung || (delay->factor > 0 && env_now_ms(self->broker->env) < delay->until_ms);
}

static void update_state(struct hung_disks *self)
{
    struct broker *broker = self->broker;
    bool changed = false;
    sample_metadata(self);
    for (int i = 0; i < broker->all_dir_count; i++) {
        changed = update_dir(self, i) || changed;
    }
    changed = update_metadata(self) || changed;
    bool is_all = is_unreliable(self, self->metadata.is_hung, &self->metadata.rejoin);
    uint64_t hung = 0;
    uint64_t unreliable = 0;
    for (int i = 0; i < broker->dir_count; i++) {
        const struct dir_health *dir = &self->dirs[i];
        hung |= (uint64_t)dir->is_hung << i;
        unreliable |= (uint64_t)(is_all || is_unreliable(self, dir->is_hung, &dir->rejoin)) << i;
    }
    replicas_set_hung_dirs(broker->replicas, hung, unreliable);
    if (changed) {
        broker_lifecycle_send_heartbeat(broker);
    }
}

/* Returns true if the shutdown was abandoned.
 *
 * The node then exits with status 1, and recovers at the next start. The kernel may keep the
 * process until the operation returns. */
static bool check_shutdown(struct hung_disks *self)
{
    struct broker *broker = self->broker;
    for (int i = 0; i < broker->all_dir_count; i++) {
        const struct dir_health *dir = &self->dirs[i];
        int factor = dir->is_hung                        ? 1
                     : dir->stall.operation == DISK_SYNC ? SHUTDOWN_SYNC_WAIT
                                                         : SHUTDOWN_WAIT;
        if (dir->stall.age_ms >= factor * self->timeout_ms) {
            server_fail(broker, BROKER_EXIT_FAILED,
                        "cannot close log directory %s: one %s has not completed for %" PRId64
                        " ms. %s; the next start recovers the logs",
                        log_dir_path(broker->dirs[i]), disk_operation_name(dir->stall.operation),
                        dir->stall.age_ms, remedy_of(&dir->stall, "Check the disk"));
            broker->has_abandoned_jobs = true;
            server_report_stopped(broker);
            return true;
        }
    }
    return false;
}

/* An idle node samples half as often. */
static void arm_timer(struct hung_disks *self)
{
    int64_t ms = self->timeout_ms / SAMPLES_PER_TIMEOUT * (self->has_running_job ? 1 : 2);
    ms = ms > SAMPLE_MIN_MS ? ms : SAMPLE_MIN_MS;
    self->interval_ms = ms < SAMPLE_MAX_MS ? ms : SAMPLE_MAX_MS;
    env_timer_after(self->broker->env, &self->timer, self->interval_ms);
}

static void on_timer(struct env_timer *timer)
{
    struct hung_disks *self = CONTAINER_OF(timer, struct hung_disks, timer);
    struct broker *broker = self->broker;
    self->has_running_job = false;
    self->descriptor_waits = 0;
    for (int i = 0; i < broker->all_dir_count; i++) {
        self->dirs[i].stall.age_ms = 0;
    }
    disk_stalls_sample(broker->env, self->interval_ms, on_stall, self);
    if (broker->phase == BROKER_STOPPED ||
        (broker->phase == BROKER_STOPPING && check_shutdown(self))) {
        return;
    }
    relieve_descriptors(self);
    if (broker->phase < BROKER_STOPPING && broker->quorum != NULL) {
        update_state(self);
    } else if (broker->phase == BROKER_STARTING) {
        for (int i = 0; i < broker->all_dir_count; i++) {
            log_stall(self, i, false);
        }
    }
    arm_timer(self);
}

void hung_disks_start(struct broker *broker)
{
    struct hung_disks *self = mem_zalloc(sizeof *self);
    broker->hung_disks = self;
    self->broker = broker;
    self->timer.fire = on_timer;
    self->timeout_ms = settings_int(broker->settings->values, "log.dir.hang.timeout.ms");
    self->metadata.write_position = -1;
    if (self->timeout_ms > 0) {
        arm_timer(self);
    }
}

void hung_disks_free(struct broker *broker)
{
    env_timer_cancel(broker->env, &broker->hung_disks->timer);
    MEM_FREE_AND_NULL(broker->hung_disks);
}

void hung_disks_fill_heartbeat(struct broker *broker, struct broker_heartbeat_request *request)
{
    struct hung_disks *self = broker->hung_disks;
    request->hung_log_dirs.count = 0;
    request->hung_log_dirs.items = arena_array(&broker->registration.request.arena,
                                               (size_t)broker->dir_count, sizeof(struct uuid));
    for (int i = 0; i < broker->dir_count; i++) {
        if (self->dirs[i].is_hung && !log_dir_failed(broker->dirs[i])) {
            request->hung_log_dirs.items[request->hung_log_dirs.count++] =
                *log_dir_id(broker->dirs[i]);
        }
    }
    request->is_metadata_hung = self->metadata.is_hung;
    self->wants_fencing =
        self->wants_fencing && (request->hung_log_dirs.count > 0 || request->is_metadata_hung);
    request->want_fence = request->want_fence || self->wants_fencing;
}

void hung_disks_on_response(struct broker *broker, const struct broker_heartbeat_request *request,
                            const struct broker_heartbeat_response *response)
{
    struct hung_disks *self = broker->hung_disks;
    if (request->hung_log_dirs.count <= 0 && !request->is_metadata_hung) {
        return;
    }
    bool has_outdated_metadata =
        self->metadata.is_hung &&
        self->metadata.blocked_ms >=
            settings_int(broker->settings->values, "broker.session.timeout.ms");
    if (response->hang_handled_offset < 0 && !self->wants_fencing && !response->is_fenced &&
        (has_outdated_metadata || replicas_are_all_replaceable(broker->replicas))) {
        env_warn(broker->env,
                 "the controller does not act on reports of hung disks; broker %d requests "
                 "fencing until its disk responds",
                 broker->node_id);
        self->wants_fencing = true;
        broker_lifecycle_send_heartbeat(broker);
    }
    /* With newer metadata than the response's, the broker could resign a leadership that it has
     * gained since. A Kafka controller sends no offset, but elects no fenced broker. */
    bool is_current = response->hang_handled_offset >= 0
                          ? response->hang_handled_offset >= image_offset(broker->image)
                          : response->is_fenced;
    if (request->is_metadata_hung && self->metadata.is_hung && is_current) {
        replicas_resign_unlisted(broker->replicas, response);
    }
}
