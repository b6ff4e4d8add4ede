#include "tests/sim/checkers/store_recovery.h"

#include "broker/backup/restore/restore_internal.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/remote_segments.h"
#include "tests/sim/workloads/tiering.h"

enum { FASTEST_CLOCK_PERCENT = 112, TOO_SHORT_TIMEOUT_MS = 1 };

/* A leader's wait for its backup, as last seen. */
struct store_wait {
    int32_t leader_epoch;
    bool accepts_loss;    /* The topic permits unclean elections. */
    bool awaits_metadata; /* The load has reached, or has failed at, __remote_log_metadata. */
};

struct reported_end {
    struct replica_key key;
    int32_t leader_epoch;
    int64_t end_offset;               /* 0 without a report that is still valid. */
    int32_t last_epoch;               /* Of the record before that offset. */
    int64_t seen_us;                  /* No later leader had been elected by this time. */
    int64_t hindered_us[SERVERS_MAX]; /* When a fault last delayed each server's wait. */
    struct store_wait waits[SERVERS_MAX];
};

/* With the shortest timeout, elections still discard records that are in the store. */
int64_t store_recovery_timeout_ms(const struct simulation *run)
{
    static const int64_t timeouts_ms[] = {10000, TOO_SHORT_TIMEOUT_MS, 10000, 1000};
    return timeouts_ms[run->seed % ARRAY_LENGTH(timeouts_ms)];
}

static bool is_key_of(const struct reported_end *report, const struct uuid *topic_id,
                      int32_t partition)
{
    return report->key.partition == partition && uuid_equal(&report->key.topic_id, topic_id);
}

static bool is_waiting_for_store(const struct server *server, const struct replica_key *key)
{
    const struct replica *replica =
        server->broker != NULL && server->broker->replicas != NULL
            ? replicas_find(server->broker->replicas, &key->topic_id, key->partition)
            : NULL;
    return replica != NULL && replica->store_recovery == STORE_RECOVERY_STARTED;
}

/* The reader threads are shared, so a request that blocks one also delays other partitions. */
void store_recovery_on_fault(const struct server *server, const char *key, bool blocks_reader)
{
    struct simulation *run = server->simulation;
    struct uuid topic_id;
    int32_t partition = -1;
    bool has_partition = remote_history_parse_folder(key, &topic_id, &partition);
    FOR_EACH_MUTABLE(report, run->tiering->reports.items, run->tiering->reports.count) {
        if ((blocks_reader || (has_partition && is_key_of(report, &topic_id, partition))) &&
            is_waiting_for_store(server, &report->key)) {
            report->hindered_us[server->id - 1] = sim_now_us(run->sim);
        }
    }
}

static void watch_wait(struct reported_end *report, const struct server *server,
                       const struct replica *replica)
{
    const struct partition_restore *restore = replica->restore;
    struct store_wait *wait = &report->waits[server->id - 1];
    bool has_failed_at_metadata = wait->leader_epoch == replica->leader_epoch &&
                                  wait->awaits_metadata && restore->backoff.message != NULL;
    *wait = (struct store_wait){.leader_epoch = replica->leader_epoch,
                                .accepts_loss = replica->settings->log.unclean_election,
                                .awaits_metadata =
                                    restore->attempt.remote != NULL || has_failed_at_metadata};
    if (sim_node_stalled(server->node) || sim_disk_stalled(server->node) ||
        server->disk.full_us > 0) {
        report->hindered_us[server->id - 1] = sim_now_us(server->simulation->sim);
    }
}

/* Whatever the cause, a leader gives up only if its topic accepts losses.
 * A tiered one also needs __remote_log_metadata, which a fault of any server may delay. */
static bool has_timeout_cause(const struct simulation *run, const struct reported_end *report,
                              const struct replica *leader)
{
    int at = leader->manager->config.broker_id - 1;
    const struct store_wait *wait = &report->waits[at];
    if (!(wait->leader_epoch == leader->leader_epoch && wait->accepts_loss) &&
        !leader->settings->log.unclean_election) {
        return false;
    }
    return store_recovery_timeout_ms(run) == TOO_SHORT_TIMEOUT_MS ||
           report->hindered_us[at] >= report->seen_us ||
           (wait->leader_epoch > report->leader_epoch && wait->awaits_metadata &&
            leader->settings->log.unclean_election);
}

static void check_new_leader(struct simulation *run, const struct reported_end *report,
                             const struct replica *leader, struct run_status *status)
{
    int64_t waited_ms = (sim_now_us(run->sim) - report->seen_us) / 1000;
    const char *topic_id = UUID_TEXT(&leader->key.topic_id);
    if (leader->epoch_start >= report->end_offset ||
        exempt(EXEMPT_UNCONSULTED_STORE,
               waited_ms * FASTEST_CLOCK_PERCENT / 100 >= store_recovery_timeout_ms(run) &&
                   has_timeout_cause(run, report, leader)) ||
        exempt(EXEMPT_OBJECT_REMOVED_BY_FAULT,
               ARRAY_ANY(object, run->tiering->damage.objects, run->tiering->damage.count,
                         strstr(object->key, topic_id) != NULL)) ||
        exempt(EXEMPT_DISCARDED_BACKUP, strcmp(leader->topic, EXPIRING_TOPIC) == 0 &&
                                            run->tiering->retention.was_disabled)) {
        return;
    }
    report_violation(
        status,
        "avoidable loss: server %d leads %s-%d from offset %lld after %lld ms, but the "
        "object store had the offsets below %lld",
        leader->leader_id, leader->topic, leader->key.partition, (long long)leader->epoch_start,
        (long long)waited_ms, (long long)report->end_offset);
}

void store_recovery_check(struct simulation *run, const struct replica *replica,
                          struct run_status *status)
{
    const struct image_partition *current = image_partition_of(
        checker_committed_image(run->checker), &replica->key.topic_id, replica->key.partition);
    if (run->tiering == NULL || replica->remote == NULL || current == NULL) {
        return;
    }
    struct backup_reports *reports = &run->tiering->reports;
    struct reported_end *report =
        ARRAY_FIND(item, reports->items, reports->count,
                   memcmp(&item->key, &replica->key, sizeof item->key) == 0);
    if (report == NULL) {
        report = MEM_PUSH(reports->items, reports->count, reports->capacity);
        *report = (struct reported_end){.key = replica->key};
    }
    const struct server *server = &run->servers[replica->manager->config.broker_id - 1];
    if (replica->store_recovery == STORE_RECOVERY_STARTED) {
        watch_wait(report, server, replica);
    }
    /* The other checkers judge a leader whose election claimed to be clean. */
    if (replica->role == REPLICA_LEADER && replica->leader_epoch > report->leader_epoch) {
        if (replica_metadata(replica)->clean_since_epoch > report->leader_epoch ||
            replica_metadata(replica)->recovery == IMAGE_RECOVERING) {
            check_new_leader(run, report, replica, status);
        }
        report->leader_epoch = replica->leader_epoch;
        if (replica->epoch_start < report->end_offset ||
            log_epoch_at(replica->log, report->end_offset - 1) != report->last_epoch) {
            report->end_offset = 0;
        }
    }
    if (current->leader_epoch == report->leader_epoch || current->leader < 0) {
        report->seen_us = sim_now_us(run->sim);
    }
    int64_t end_offset =
        replica->role == REPLICA_LEADER ? backup_report(replica).status.end_offset : -1;
    if (replica->leader_epoch == current->leader_epoch && end_offset >= 0) {
        report->end_offset = end_offset;
        report->last_epoch = log_epoch_at(replica->log, end_offset - 1);
    }
}
