/* Checks the files of compacted replicas: a replica that holds a deleted record must hold its
 * tombstone, and one that holds a transaction's records must hold its marker, once its high
 * watermark has passed them. Such a violation is permanent, so occasional scans find it.
 *
 * Limits of the fault model:
 * - Only runs with transactions compact logs. Their replicas are compared by batch header.
 *   delete.retention.ms is under a second, and log.cleaner.replica.timeout.ms is under two in
 *   most runs, so ordinary outages exceed both. The cleaner rolls the coordinators' partitions
 *   from 1 to 2,000 bytes on, instead of 1 MiB.
 * - __share_group_state is pruned during a run, so its batches are compared by header. */
#include <stdio.h>
#include <string.h>

#include "broker/log/cleaner/removal.h"
#include "broker/log/repair/damage.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/replica_state_internal.h"

enum { SCAN_INTERVAL_US = 300000, BATCH_MAX_BYTES = 1 << 20 };

/* A sparse array that reads as 0 where nothing was stored. */
struct table {
    int64_t *items;
    size_t count;
    size_t capacity;
};

/* No replica had more than the offsets below `end_offset` before this expiry time. */
struct end_sample {
    int64_t end_offset;
    int64_t since_ms;
};

struct compaction_history {
    struct table markers;                /* By offset: the producer ID plus 1. */
    struct table tombstones;             /* By the number of a deleted key: the offset. */
    int64_t highest_offset[SERVERS_MAX]; /* The most that each server could have reported. */
    int64_t next_scan_us[SERVERS_MAX];
    /* The log's end when a leader may last have lacked each server among its replicas. */
    int64_t unassigned_end[SERVERS_MAX];
    struct end_sample *ends; /* By offset. */
    size_t end_count;
    size_t end_capacity;
    int64_t expiry_ms[SERVERS_MAX]; /* Each server's last expiry time, or 0. */
    int64_t max_expiry_ms;
};

struct scan {
    struct compaction_history *history;
    int64_t high_watermark;
    bool has_deleted_keys;
    bool unusable;           /* Segments are being swapped. */
    struct table present;    /* By offset: 1 for a tombstone or marker. */
    struct table txn_data;   /* By offset: the producer ID plus 1. */
    struct table key_values; /* By the number of a deleted key: the offset of its value plus 1. */
};

static int64_t table_get(const struct table *table, int64_t index)
{
    return (size_t)index < table->count ? table->items[index] : 0;
}

static void table_set(struct table *table, int64_t index, int64_t value)
{
    while (table->count <= (size_t)index) {
        *MEM_PUSH(table->items, table->count, table->capacity) = 0;
    }
    table->items[index] = value;
}

void compaction_history_free(struct compaction_history *history)
{
    if (history != NULL) {
        mem_free(history->markers.items);
        mem_free(history->tombstones.items);
        mem_free(history->ends);
        mem_free(history);
    }
}

static void scan_deleted_keys(struct scan *scan, const uint8_t *data, const struct batch *batch)
{
    struct record_iterator walk;
    struct record record;
    if (record_iterator_init(&walk, data, batch->size, BATCH_MAX_BYTES, NULL) != ERR_NONE) {
        return;
    }
    while (record_iterator_next(&walk, &record)) {
        int key = 0;
        memcpy(&key, record.key.data, sizeof key);
        if (record.value.size >= 0) {
            table_set(&scan->key_values, -key, record.offset + 1);
        } else {
            table_set(&scan->history->tombstones, -key, record.offset);
            table_set(&scan->present, record.offset, 1);
        }
    }
    record_iterator_free(&walk);
}

static void scan_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct scan *scan = ctx;
    const char *suffix = strrchr(path, '.');
    struct batch batch;
    scan->unusable = scan->unusable || (suffix != NULL && strcmp(suffix, ".swap") == 0);
    for (size_t at = 0; suffix != NULL && strcmp(suffix, ".log") == 0 && at < size &&
                        batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE &&
                        batch_next_offset(&batch) <= scan->high_watermark;
         at += batch.size) {
        if (batch.records_count == 0) {
            continue;
        }
        if (batch.attributes & BATCH_CONTROL) {
            table_set(&scan->history->markers, batch.base_offset, batch.producer_id + 1);
            table_set(&scan->present, batch.base_offset, 1);
        } else if (batch.attributes & BATCH_TRANSACTIONAL) {
            table_set(&scan->txn_data, batch.base_offset, batch.producer_id + 1);
        } else if (scan->has_deleted_keys) {
            scan_deleted_keys(scan, data + at, &batch);
        }
    }
}

static void require(const struct scan *scan, const struct tracked_log *tracked,
                    const struct server *server, int64_t record, int64_t offset, const char *what)
{
    if (offset < scan->high_watermark && !table_get(&scan->present, offset) &&
        !excused_losses_overlap(server->simulation, tracked->topic, tracked->partition, offset,
                                offset + 1)) {
        report_violation(&server->simulation->status,
                         "server %d has the record at offset %lld of %s, but not its %s at offset "
                         "%lld",
                         server->id, (long long)record, tracked->name, what, (long long)offset);
    }
}

static void check_scan(const struct scan *scan, const struct tracked_log *tracked,
                       const struct server *server)
{
    const struct compaction_history *history = scan->history;
    for (int64_t key = 0; (size_t)key < scan->key_values.count; key++) {
        if (table_get(&scan->key_values, key) > 0 && table_get(&history->tombstones, key) > 0) {
            require(scan, tracked, server, table_get(&scan->key_values, key) - 1,
                    table_get(&history->tombstones, key), "tombstone");
        }
    }
    for (int64_t offset = 0; (size_t)offset < scan->txn_data.count; offset++) {
        int64_t producer = table_get(&scan->txn_data, offset);
        for (int64_t next = offset; producer > 0 && (size_t)next < history->markers.count; next++) {
            if (table_get(&history->markers, next) == producer) {
                require(scan, tracked, server, offset, next, "transaction marker");
                break;
            }
        }
    }
}

/* Returns true if the cleaner's timeout can have passed since the log reached `offset`. */
static bool has_timed_out(const struct simulation *run, const struct compaction_history *history,
                          int64_t offset)
{
    int64_t timeout_ms = run->config.compaction_timeout_ms;
    return timeout_ms >= 0 &&
           ARRAY_ANY(sample, history->ends, history->end_count,
                     sample->end_offset >= offset &&
                         history->max_expiry_ms - sample->since_ms >= timeout_ms);
}

/* Nothing may be removed beyond the end of a replica, except for what the log had before that
 * replica was assigned, or before the timeout began. */
static void check_removed_offset(const struct tracked_log *tracked, const struct server *server,
                                 const struct replica *replica)
{
    struct simulation *run = server->simulation;
    int64_t removed = log_removed_offset(replica_log(replica));
    const struct image_partition *partition =
        image_partition_of(server->broker->image, replica_topic_id(replica), tracked->partition);
    if (partition == NULL) {
        return;
    }
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        int64_t reached = tracked->compaction->highest_offset[id - 1];
        if (removed > reached && removed > 1 &&
            !exempt(EXEMPT_COMPACTION_PAST_REPLICA,
                    removed <= tracked->compaction->unassigned_end[id - 1] ||
                        has_timed_out(run, tracked->compaction, removed))) {
            report_violation(&run->status,
                             "server %d has removed tombstones or markers of %s up to offset %lld, "
                             "but server %d has only reached offset %lld",
                             server->id, tracked->name, (long long)removed, id, (long long)reached);
        }
    }
}

/* The log may have grown at any time since the server was last noted. */
static int64_t note_end(struct compaction_history *history, const struct server *server,
                        const struct log *log)
{
    int64_t now_ms = env_expiry_ms(server->broker->env);
    int64_t *before_ms = &history->expiry_ms[server->id - 1];
    if (history->end_count == 0 ||
        log_assigned_end(log) > history->ends[history->end_count - 1].end_offset) {
        *MEM_PUSH(history->ends, history->end_count, history->end_capacity) =
            (struct end_sample){log_assigned_end(log), *before_ms > 0 ? *before_ms : now_ms};
    }
    struct end_sample *last = &history->ends[history->end_count - 1];
    last->since_ms = MIN(last->since_ms, now_ms);
    history->max_expiry_ms = MAX(history->max_expiry_ms, now_ms);
    *before_ms = now_ms;
    return last->end_offset;
}

static void note_unassigned(struct tracked_log *tracked, const struct server *server,
                            int64_t end_offset)
{
    const struct image_topic *topic = image_topic_by_name(server->broker->image, tracked->topic);
    for (int i = 0; topic != NULL && i < server->simulation->broker_count; i++) {
        if (!ids_contain(topic->partitions[tracked->partition]->replicas, i + 1)) {
            tracked->compaction->unassigned_end[i] = end_offset;
        }
    }
}

void compaction_note_replica(struct tracked_log *tracked, const struct server *server,
                             const struct log *log)
{
    if (tracked->compaction == NULL) {
        tracked->compaction = mem_zalloc(sizeof *tracked->compaction);
    }
    int64_t *highest = &tracked->compaction->highest_offset[server->id - 1];
    *highest = log_end(log) > *highest ? log_end(log) : *highest;
    *highest = log_clean_offset(log) > *highest ? log_clean_offset(log) : *highest;
    note_unassigned(tracked, server, note_end(tracked->compaction, server, log));
}

void compaction_check_replica(struct tracked_log *tracked, const struct server *server,
                              const struct replica *replica)
{
    int64_t now_us = sim_now_us(server->simulation->sim);
    struct compaction_history *history = tracked->compaction;
    check_removed_offset(tracked, server, replica);
    if (now_us < history->next_scan_us[server->id - 1]) {
        return;
    }
    history->next_scan_us[server->id - 1] = now_us + SCAN_INTERVAL_US;
    char path[256];
    struct scan scan = {.history = history,
                        .high_watermark = replica_high_watermark(replica),
                        .has_deleted_keys = strcmp(tracked->topic, TXN_TABLE_TOPIC) == 0};
    /* A journal that is newer than a restored segment leaves a hole, which the scan cannot pass. */
    const struct log_damage *damage = log_damage_from(replica_log(replica), 0);
    if (damage != NULL && damage->first_offset < scan.high_watermark) {
        scan.high_watermark = damage->first_offset;
    }
    snprintf(path, sizeof path, "%s/%s", server_replica_dir(server, replica), tracked->name);
    sim_disk_walk(server->node, path, scan_file, &scan);
    /* A listed range may hold the tombstone or marker, and no consumer can pass it. */
    if (!exempt(EXEMPT_SEGMENT_SWAP, scan.unusable) &&
        !exempt(EXEMPT_DAMAGED_REPLICA, log_damage_count(replica_log(replica)) > 0)) {
        check_scan(&scan, tracked, server);
    }
    mem_free(scan.present.items);
    mem_free(scan.txn_data.items);
    mem_free(scan.key_values.items);
}
