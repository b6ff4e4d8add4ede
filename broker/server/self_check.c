/* A node's checks of its own health. Apache Kafka has none, so the console cannot report these
 * conditions for its nodes. */
#include "broker/server/self_check.h"

#include "broker/env/audit.h"
#include "broker/env/scheduler.h"
#include "broker/env/trusted_clock.h"
#include "broker/log/cleaner/backlog.h"
#include "broker/log/dir/dir_account.h"
#include "broker/log/dir/dir_statistics.h"
#include "broker/log/repair/damage.h"
#include "broker/log/scrub/scrubber.h"
#include "broker/log/trim/tiering.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/remote_data.h"
#include "broker/metadata/stored_tables.h"
#include "broker/metrics/counters.h"
#include "broker/metrics/loop_profile.h"
#include "broker/replica/statistics.h"
#include "broker/security/own_login.h"
#include "broker/server/bootstrap_check.h"
#include "broker/server/hung_disks.h"
#include "broker/server/server_internal.h"
#include "broker/share/share.h"
#include "common/base/guides.h"
#include "common/base/quantity.h"
#include "common/wire/messages/held_topic.h"
#include "common/wire/messages/stored_values.h"

enum {
    INTERVAL_MS = LOOP_SAMPLE_MS,
    REPLICAS_PER_SAMPLE = 4096,
    MINUTE_MS = 60000,
    DAY_MS = 86400000
};

struct self_check {
    struct broker *broker;
    struct process_facts (*inspect)(void *ctx);
    struct disk_counters (*read_disk)(uint64_t volume_id);
    struct env_timer timer;
    struct env_timer disk_timer;
    struct disk_monitor disks[NODE_DIRS_MAX + 1];
    int64_t now_ms; /* The monotonic time of the current sample. */
    struct condition_state states[NODE_CONDITION_COUNT];
    int32_t recovery_slot; /* These two are positions in replicas_changes(). */
    int32_t compaction_slot;
    struct stored_key backup_key; /* The position in STORED_DELETED_BACKUPS. */
    struct histogram_window loop_delays;
    struct loop_monitor loop;
    struct loop_shares loop_shares;
    struct histogram_window syncs;
    struct own_login_cache logins;
    struct bootstrap_check bootstrap;
    int64_t dead_letters; /* The counters have their values of the previous sample. */
    int64_t remote_errors;
    int64_t lost_audit_lines;
    struct dir_sample {
        int64_t damage;
        int64_t scrub_progress;
        int64_t scrub_progress_ms;
    } dirs[NODE_DIRS_MAX + 1];
};

__attribute__((format(printf, 3, 4))) static void
observe(struct self_check *self, enum node_condition id, const char *format, ...)
{
    struct condition_state *state = &self->states[id];
    if (state->phase == CONDITION_ABSENT) {
        state->first_ms = self->now_ms;
    }
    state->last_ms = self->now_ms;
    bool has_lasted =
        (state->last_ms - state->first_ms) / 1000 >= node_condition_rules[id].duration_s;
    state->phase = has_lasted ? CONDITION_REPORTED : CONDITION_PENDING;
    va_list values;
    va_start(values, format);
    vsnprintf(state->detail, sizeof state->detail, format, values);
    va_end(values);
}

/* Stores `value`, and returns true if it differs from the previous one. */
static bool update_counter(int64_t *previous, int64_t value)
{
    bool has_changed = value != *previous;
    *previous = value;
    return has_changed;
}

/* A sample visits only some replicas of a large broker, so `slot` stays on an affected one. */
static void check_replicas(struct self_check *self, enum node_condition id, int32_t *slot)
{
    const struct change_table *table = replicas_changes(self->broker->replicas);
    for (int32_t i = 0; i < MIN(table->count, REPLICAS_PER_SAMPLE); i++, ++*slot) {
        *slot %= table->count;
        const struct replica *replica = change_table_at(table, *slot);
        if (replica == NULL || replica_is_deleted(replica) || replica_log(replica) == NULL) {
            continue;
        }
        if (id == NODE_LEADER_RECOVERY && replica_awaited_broker(replica) >= 0) {
            observe(self, id,
                    "at least %s-%d waits for broker %d, which may have records that its leader "
                    "lacks (to lead without them, set the topic's "
                    "unclean.leader.election.enable=true until the partition is back)",
                    replica_topic(replica), (int)replica_partition(replica),
                    (int)replica_awaited_broker(replica));
            return;
        }
        struct replica_statistics statistics = replica_statistics(replica);
        if (id == NODE_LEADER_RECOVERY ? statistics.is_recovering : statistics.compaction_waits) {
            observe(
                self, id, "at least %s-%d %s", replica_topic(replica),
                (int)replica_partition(replica),
                id == NODE_LEADER_RECOVERY
                    ? "is unavailable until its leader has read the other replicas or the backup"
                    : "keeps expired tombstones for a replica that is behind");
            return;
        }
    }
}

static void check_errors(struct self_check *self)
{
    const struct broker *broker = self->broker;
    if (update_counter(&self->dead_letters,
                       shares_statistics(broker->api.shares)->dead_letters_dropped)) {
        observe(self, NODE_DEAD_LETTERS, "%lld since the node started",
                (long long)self->dead_letters);
    }
    if (update_counter(&self->lost_audit_lines, audit_lost_line_count())) {
        observe(self, NODE_AUDIT_LINES, "%lld since the node started",
                (long long)self->lost_audit_lines);
    }
    if (update_counter(&self->remote_errors,
                       broker->env->counters->totals[METRIC_REMOTE_FETCH_ERRORS])) {
        observe(self, NODE_REMOTE_READS, "%lld since the node started",
                (long long)self->remote_errors);
    }
    /* An outage of the store explains the errors, and has a condition that ends with it. */
    if (broker->tier != NULL && (tier_status(broker->tier).store.since_ms >= 0 ||
                                 tier_status(broker->tier).metadata.since_ms >= 0)) {
        self->states[NODE_REMOTE_READS].phase = CONDITION_ABSENT;
    }
}

static void check_integrity(struct self_check *self, struct log_dir *dir, struct dir_sample *sample)
{
    struct log_damage_stats damage = log_dir_damage_stats(dir);
    if (update_counter(&sample->damage, damage.found + damage.rebuilt_files)) {
        observe(self, NODE_DAMAGE_FOUND, "%lld range%s or file%s in %s since the node started",
                QUANTITY((long long)sample->damage), sample->damage == 1 ? "" : "s",
                log_dir_path(dir));
    }
    struct log_scrub_progress scrub = log_dir_scrub_progress(dir);
    /* The sum is positive, so that the first sample counts as progress. */
    if (update_counter(&sample->scrub_progress, 1 + scrub.checked_bytes + scrub.passes_completed) ||
        !scrub.enabled || !scrub.running) {
        sample->scrub_progress_ms = self->now_ms;
    }
    long long minutes = (self->now_ms - sample->scrub_progress_ms) / MINUTE_MS;
    if (minutes >= HEALTH_SCRUB_MINUTES) {
        observe(self, NODE_SCRUB_STALLED, "no progress for %lld minutes in %s", minutes,
                log_dir_path(dir));
    }
}

static void check_compaction(struct self_check *self, struct log_dir *dir)
{
    const struct compaction_backlog *backlog = backlog_survey(dir);
    if (backlog->stalled_count > 0) {
        observe(
            self, NODE_COMPACTION_STALLED, "at least %s has %s of uncompacted records, because %s",
            backlog->largest_stalled.name, quantity_size(backlog->largest_stalled.dirty_bytes).text,
            backlog->largest_stalled.cause);
    }
}

/* The console judges the directories that hold partitions, from DescribeLogDirs. */
static void check_metadata_dir(struct self_check *self, int index)
{
    struct log_dir *dir = self->broker->dirs[index];
    struct disk_account account = dir_account_of(dir);
    if (hung_disks_has_dir(self->broker, index)) {
        observe(self, NODE_METADATA_DISK_HUNG, "%s does not respond", log_dir_path(dir));
    }
    if (log_dir_full(dir)) {
        observe(self, NODE_METADATA_DISK_FULL, "no space for metadata in %s", log_dir_path(dir));
    } else if (account.total_bytes > 0 &&
               disk_account_used_percent(&account) > HEALTH_DISK_PERCENT) {
        observe(self, NODE_METADATA_DISK_LOW, "%.0f%% used in %s, which holds only metadata",
                disk_account_used_percent(&account), log_dir_path(dir));
    }
}

static void sample_disks(struct env_timer *timer)
{
    struct self_check *self = CONTAINER_OF(timer, struct self_check, disk_timer);
    const struct broker *broker = self->broker;
    if (!server_is_serving(broker->phase)) {
        return;
    }
    for (int i = 0; i < broker->all_dir_count; i++) {
        struct disk_sample sample = {.at_ms = env_now_ms(broker->env)};
        if (!log_dir_failed(broker->dirs[i])) {
            sample.counters = self->read_disk(log_dir_volume_id(broker->dirs[i]));
            sample.pending_io_ms = log_dir_pending_io_ms(broker->dirs[i]);
        }
        disk_monitor_add(&self->disks[i], &sample);
    }
    env_timer_after(broker->env, timer, DISK_SAMPLE_MS);
}

static void check_load(struct self_check *self, int index)
{
    const struct disk_load *load = &self->disks[index].load;
    if (load->verdict == DISK_AT_LIMIT) {
        observe(self, NODE_DISK_AT_LIMIT, "%lld requests/s, %s/s and a wait of %.1f ms in %s",
                (long long)load->requests_per_second, quantity_size(load->bytes_per_second).text,
                (double)load->wait_us / 1000, log_dir_path(self->broker->dirs[index]));
    }
}

static void check_topic_memory(struct self_check *self)
{
    const struct broker *broker = self->broker;
    long long limit = (long long)memory_plan_topic_mib(broker->settings) << 20;
    long long used = topic_memory_used(broker->image, broker->node_id);
    int64_t each = topic_memory_of_partition(1) +
                   (broker->settings->roles & BROKER_ROLE_BROKER ? topic_memory_of_replica("") : 0);
    if (limit > 0 && used * 100 > limit * HEALTH_TOPICS_PERCENT) {
        observe(self, NODE_TOPIC_MEMORY_LOW,
                "%lld%% of %lld MiB used; about %lld more partitions fit", used * 100 / limit,
                limit >> 20, MAX(limit - used, 0) / each);
    }
}

static void check_dirs(struct self_check *self)
{
    const struct broker *broker = self->broker;
    struct histogram syncs = {0};
    for (int i = 0; i < broker->all_dir_count; i++) {
        histogram_merge(&syncs, log_dir_sync_durations(broker->dirs[i]), 1);
        if (log_dir_failed(broker->dirs[i])) {
            continue;
        }
        check_integrity(self, broker->dirs[i], &self->dirs[i]);
        check_load(self, i);
        check_compaction(self, broker->dirs[i]);
        if ((broker->settings->roles & BROKER_ROLE_BROKER) == 0 || i >= broker->dir_count) {
            check_metadata_dir(self, i);
        }
    }
    syncs = histogram_recent(&self->syncs, &syncs, self->now_ms);
    double sync_ms = histogram_quantile_us(&syncs, 0.99) / 1000;
    if (sync_ms > HEALTH_SYNC_P99_MS) {
        observe(self, NODE_SYNC_SLOW, "1%% of the syncs take over %.0f ms", sync_ms);
    }
}

static void check_next_start(struct self_check *self, const struct process_facts *facts)
{
    struct err_text why;
    if (facts->start_problem != NULL) {
        observe(self, NODE_START_FAILS, "%s", facts->start_problem);
    } else if ((facts->next_settings != NULL && !server_is_only_node(self->broker) &&
                own_login_check_scram(facts->next_settings, self->broker->image, &self->logins,
                                      &why) != ERR_NONE) ||
               link_probes_find_failed_trial(self->broker, &why)) {
        observe(self, NODE_START_FAILS, "%s", why.text);
    } else if (facts->tls_refusal != NULL) {
        observe(self, NODE_STORES_REFUSED, "%s", facts->tls_refusal);
    }
}

/* Discards the profile of the event loop, and begins a new one if `is_wanted`. */
static void restart_profile(struct env *env, bool is_wanted)
{
    RELEASE_AND_NULL(loop_profile_free, env->counters->loop_profile);
    env->counters->loop_profile = is_wanted ? loop_profile_new(env_random(env)) : NULL;
    scheduler_set_measuring(env, is_wanted);
}

/* The shares are gone once the load ends, so the log keeps the largest client. */
static void log_full_loop(const struct self_check *self)
{
    const struct loop_share *client =
        ARRAY_FIND(share, self->loop_shares.items, self->loop_shares.count,
                   share->kind == LOOP_SHARE_CLIENT || share->kind == LOOP_SHARE_CLIENT_IDS);
    struct err_text largest = {""};
    if (client != NULL) {
        err_set(&largest, "; %d%% is for %s requests from %d %s like \"%s\" of %s", client->percent,
                wire_api_of(client->api_key)->name, (int)client->client_count,
                client->client_count == 1 ? "client" : "clients", client->client_id,
                client->user[0] != '\0' ? client->user : "several users");
    }
    env_warn(self->broker->env, "the event loop is full: %s%s; see " GUIDE_FULL_LOOP,
             self->states[NODE_LOOP_FULL].detail, largest.text);
}

static void check_loop(struct self_check *self, const struct process_facts *facts)
{
    enum { NOTABLE_WAIT_PERCENT = 15 };
    struct env *env = self->broker->env;
    bool was_full = self->loop.is_full;
    loop_monitor_add(&self->loop, (struct loop_times){self->now_ms * 1000, facts->loop_cpu_us,
                                                      facts->loop_core_wait_us});
    int64_t background_us = scheduler_take_measured_us(env, NULL);
    if (self->loop.is_full) {
        ASSERT(env->counters->loop_profile != NULL);
        loop_profile_divide(env->counters->loop_profile, loop_monitor_recent(&self->loop, 1),
                            background_us, &self->loop_shares);
        struct loop_times times = loop_monitor_recent(&self->loop, LOOP_ENTER_SAMPLES);
        int wait_percent = loop_percent(times.core_wait_us, times.elapsed_us);
        struct err_text wait = {""};
        if (wait_percent >= NOTABLE_WAIT_PERCENT) {
            err_set(&wait, " (%d%% waiting for a core)", wait_percent);
        }
        observe(self, NODE_LOOP_FULL, "%d%% busy%s",
                loop_percent(loop_busy_us(times), times.elapsed_us), wait.text);
        if (!was_full) {
            log_full_loop(self);
        }
    }
    restart_profile(env, self->loop.may_be_full);
}

static void check_process(struct self_check *self)
{
    const struct broker *broker = self->broker;
    struct process_facts facts = self->inspect(broker->callbacks.ctx);
    if (hung_disks_lack_descriptors(broker)) {
        observe(self, NODE_FILES_LOW,
                "none is free, so file operations wait, and its disks may count as hung");
    } else if (facts.open_files_percent > HEALTH_FILES_PERCENT) {
        observe(self, NODE_FILES_LOW, "about %d%% of %d are in use", facts.open_files_percent,
                broker->env->open_files_max);
    }
    long long left_ms = facts.tls_expires_ms - env_timestamp_ms(broker->env);
    if (facts.tls_listener != NULL) {
        observe(self, NODE_CERTIFICATE,
                left_ms > 0 ? "that of listener %s expires within %lld day%s"
                            : "that of listener %s has expired",
                facts.tls_listener, QUANTITY(left_ms / DAY_MS + 1));
        self->states[NODE_CERTIFICATE].expires_ms = facts.tls_expires_ms;
    }
    check_next_start(self, &facts);
    check_loop(self, &facts);
    struct histogram delays =
        histogram_recent(&self->loop_delays, &broker->api.statistics.probe.delays, self->now_ms);
    double delay_ms = histogram_quantile_us(&delays, 0.99) / 1000;
    if (delay_ms > HEALTH_LOOP_P99_MS) {
        observe(self, NODE_LOOP_SLOW, "1%% of the event loop's timers are over %.0f ms late",
                delay_ms);
    }
}

/* Returns true if the oldest segment of a local log has expired only by the unproven time. */
static bool leap_would_delete_records(const struct broker *broker)
{
    const struct change_table *table = replicas_changes(broker->replicas);
    int64_t trusted_ms = clock_trusted_ms(broker->env);
    for (int32_t i = 0; i < MIN(table->count, REPLICAS_PER_SAMPLE); i++) {
        const struct replica *replica = change_table_at(table, i);
        const struct log *log =
            replica != NULL && !replica_is_deleted(replica) ? replica_log(replica) : NULL;
        struct log_segment_info oldest;
        if (log != NULL && log_configuration(log)->cleanup_delete &&
            log_configuration(log)->retention_ms >= 0 && log_find_segment(log, 0, &oldest) &&
            oldest.bytes > 0 &&
            oldest.largest_timestamp_ms < trusted_ms - log_configuration(log)->retention_ms) {
            return true;
        }
    }
    return false;
}

/* Rounds to the nearest minute, hour or day. */
static struct quantity_text format_duration(int64_t duration_ms)
{
    enum { HOUR_MS = 60 * MINUTE_MS };
    int64_t unit_ms = duration_ms >= 36 * (int64_t)HOUR_MS  ? DAY_MS
                      : duration_ms >= 2 * (int64_t)HOUR_MS ? HOUR_MS
                                                            : MINUTE_MS;
    int64_t count = MAX(duration_ms / unit_ms + (duration_ms % unit_ms >= unit_ms / 2), 1);
    struct quantity_text out;
    snprintf(out.text, sizeof out.text, "%" PRId64 " %s%s", count,
             unit_ms == DAY_MS    ? "day"
             : unit_ms == HOUR_MS ? "hour"
                                  : "minute",
             count == 1 ? "" : "s");
    return out;
}

static void check_clock(struct self_check *self)
{
    const struct broker *broker = self->broker;
    int64_t leap_ms = clock_unproven_ms(broker->env);
    if (leap_ms == 0) {
        return;
    }
    const struct proven_clock *proven = &broker->env->trusted_clock->proven;
    int64_t size_ms = MAX(leap_ms, -leap_ms);
    int64_t left_ms =
        settings_long(broker->settings->values, "clock.trust.delay.ms") - proven->lasted_ms;
    /* A day is enough to expire a held topic. */
    bool is_suspect = proven->has_jump || leap_ms < 0
                          ? size_ms >= DAY_MS || (leap_ms > 0 && leap_would_delete_records(broker))
                          : size_ms > (int64_t)HEALTH_DOWNTIME_DAYS * DAY_MS;
    observe(self, is_suspect ? NODE_CLOCK_LEAP : NODE_EXPIRY_DELAYED,
            "%s %s; in %s, data %s the new time",
            leap_ms < 0        ? "its clock went back"
            : proven->has_jump ? "its clock jumped ahead"
                               : "its clock says that it was stopped for",
            format_duration(size_ms).text, format_duration(left_ms).text,
            leap_ms < 0 ? "is dated with" : "expires by");
}

/* Each host may have a listener for local tools at the same address. */
static bool is_local_host(const char *host)
{
    return strcasecmp(host, "localhost") == 0 || starts_with(host, "127.") ||
           strcmp(host, "::1") == 0;
}

/* A console sees only the addresses of the listener that it uses. */
static void check_addresses(struct self_check *self)
{
    const struct broker *broker = self->broker;
    FOR_EACH_ITEM(own, broker->settings->advertised) {
        FOR_EACH_BROKER(peer, broker->image) {
            const struct image_endpoint *other = image_broker_endpoint(peer, own->name);
            if (peer->id != broker->node_id && !peer->fenced && other != NULL &&
                other->port == own->port && strcasecmp(other->host, own->host) == 0 &&
                !is_local_host(own->host)) {
                observe(self, NODE_ADDRESS_SHARED, "broker %d also advertises %s://%s:%u", peer->id,
                        own->name, own->host, own->port);
                return;
            }
        }
    }
}

static void check_bootstrap_servers(struct self_check *self)
{
    const char *finding = bootstrap_check_poll(&self->bootstrap);
    if (finding != NULL) {
        observe(self, NODE_SECOND_CLUSTER, "%s", finding);
    }
}

static void check_purges(struct self_check *self)
{
    int count = 0;
    FOR_EACH_ROW(row, self->broker->image, STORED_TOPIC_PURGES, "") {
        count += row->number == 0; /* The number is the offset at which the purge finished. */
    }
    if (count > 0) {
        observe(self, NODE_PURGE, "the cluster may still have records of %d purged topic%s",
                QUANTITY(count));
    }
}

static void check_lost_topics(struct self_check *self)
{
    LOCAL_ARENA(arena);
    struct stored_deleted_backup first = {0};
    int count = 0;
    FOR_EACH_ROW(row, self->broker->image, STORED_DELETED_BACKUPS, "") {
        if (row->number == BACKUP_LOST_EXPIRY_MS && count++ == 0) {
            (void)stored_row_read(row, &arena, &first);
        }
    }
    if (count > 0) {
        observe(self, NODE_LOST_TOPICS, "only the backup has %d topic%s: %.*s%s", QUANTITY(count),
                first.name.size, first.name.data, count > 1 ? " and others" : "");
    }
}

/* As in check_replicas(), the position stays on an affected topic. */
static void check_deleted_backups(struct self_check *self)
{
    enum { ROWS_PER_SAMPLE = 1024 };
    LOCAL_ARENA(arena);
    const struct image *image = self->broker->image;
    struct stored_key from = self->backup_key;
    int count = 0;
    FOR_EACH_ROW(row, image, STORED_DELETED_BACKUPS, from.text) {
        struct stored_deleted_backup backup;
        struct held_topic held;
        bool has_gap = stored_row_read(row, &arena, &backup) &&
                       backup.incomplete_partition_count > 0 &&
                       (!held_topic_get(image, &row->parts.topic_id, &arena, &held) ||
                        held.lost_partition_count > 0);
        if (has_gap) {
            observe(self, NODE_INCOMPLETE_BACKUP,
                    "a restore of deleted topic %.*s may lack its newest records", backup.name.size,
                    backup.name.data);
        }
        if (has_gap || ++count == ROWS_PER_SAMPLE) {
            snprintf(self->backup_key.text, sizeof self->backup_key.text, "%s", row->key);
            return;
        }
    }
    self->backup_key.text[0] = '\0';
}

static void take_sample(struct env_timer *timer)
{
    struct self_check *self = CONTAINER_OF(timer, struct self_check, timer);
    const struct broker *broker = self->broker;
    if (!server_is_serving(broker->phase)) {
        return;
    }
    self->now_ms = env_now_ms(broker->env);
    check_process(self);
    check_dirs(self);
    check_topic_memory(self);
    check_replicas(self, NODE_LEADER_RECOVERY, &self->recovery_slot);
    check_replicas(self, NODE_COMPACTION_WAIT, &self->compaction_slot);
    check_errors(self);
    check_clock(self);
    check_addresses(self);
    check_bootstrap_servers(self);
    if (quorum_leader(broker->quorum) == broker->node_id) {
        check_purges(self);
        check_lost_topics(self);
        check_deleted_backups(self);
    }
    for (int id = 0; id < NODE_CONDITION_COUNT; id++) {
        if ((self->now_ms - self->states[id].last_ms) / 1000 > node_condition_rules[id].window_s) {
            self->states[id].phase = CONDITION_ABSENT;
        }
    }
    env_timer_set(broker->env, timer, self->now_ms + INTERVAL_MS);
}

void self_check_start(struct broker *broker, struct process_facts (*inspect)(void *ctx),
                      struct disk_counters (*read_disk)(uint64_t volume_id))
{
    ASSERT(broker->self_check == NULL && server_is_serving(broker->phase));
    broker->self_check = MEM_NEW(struct self_check, .broker = broker, .inspect = inspect,
                                 .timer.fire = take_sample, .read_disk = read_disk,
                                 .bootstrap.broker = broker, .disk_timer.fire = sample_disks);
    broker->api.statistics.conditions = broker->self_check->states;
    broker->api.statistics.loop_shares = &broker->self_check->loop_shares;
    broker->api.statistics.disks = broker->self_check->disks;
    sample_disks(&broker->self_check->disk_timer);
    env_timer_set(broker->env, &broker->self_check->timer, env_now_ms(broker->env));
}

void self_check_cancel_requests(struct broker *broker)
{
    if (broker->self_check != NULL) {
        bootstrap_check_reset(&broker->self_check->bootstrap);
    }
}

void self_check_stop(struct broker *broker)
{
    if (broker->self_check != NULL) {
        env_timer_cancel(broker->env, &broker->self_check->timer);
        env_timer_cancel(broker->env, &broker->self_check->disk_timer);
        self_check_cancel_requests(broker);
        broker->api.statistics.conditions = NULL;
        broker->api.statistics.loop_shares = NULL;
        broker->api.statistics.disks = NULL;
        restart_profile(broker->env, false);
        MEM_FREE_AND_NULL(broker->self_check);
    }
}
