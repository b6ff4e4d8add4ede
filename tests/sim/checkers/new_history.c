#include "tests/sim/checkers/new_history.h"

#include <inttypes.h>
#include <string.h>

#include "broker/log/format/format.h"
#include "broker/replica/replica_internal.h"
#include "common/base/mem.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/excused_losses.h"

enum { DECOMPRESS_MAX_BYTES = 1 << 22 };

/* The offsets [first, end) of one replica. */
struct scanned_log {
    struct simulation *run;
    int part;
    int64_t first;
    int64_t end;
    bool *is_present; /* By offset; NULL if the server has no replica. */
};

static const struct replica *find_replica(const struct server *server, int part)
{
    int32_t partition = 0;
    const struct topic_plan *topic = simulation_topic_of(server->simulation, part, &partition);
    return server_find_replica(server, topic->name, partition);
}

int32_t new_history_leader_epoch(const struct simulation *run, int part, int32_t broker_id)
{
    const struct replica *replica = find_replica(&run->servers[broker_id - 1], part);
    return replica != NULL && replica->role == REPLICA_LEADER ? replica->leader_epoch : -1;
}

static void scan_batch(const struct scanned_log *scan, const uint8_t *data, size_t size)
{
    struct record_iterator records;
    struct record record;
    if (record_iterator_init(&records, data, size, DECOMPRESS_MAX_BYTES, NULL) != ERR_NONE) {
        return; /* Its records are then reported as missing. */
    }
    while (record_iterator_next(&records, &record)) {
        if (record.offset >= scan->first && record.offset < scan->end) {
            scan->is_present[record.offset] = true;
            /* A converged replica has the latest history, whichever leader wrote the batch. */
            client_history_read(scan->run->history, scan->part, record.offset, record.value.data,
                                record.value.size, INT32_MAX);
        }
    }
    record_iterator_free(&records);
}

static void scan_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    int64_t base_offset = 0;
    if (!segment_name_parse(strrchr(path, '/') + 1, ".log", &base_offset)) {
        return;
    }
    for (size_t at = 0; at < size;) {
        struct batch batch;
        if (batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE &&
            batch_crc_ok(data + at, &batch)) {
            scan_batch(ctx, data + at, batch.size);
            at += batch.size;
        } else {
            at++; /* Damage below the log start offset is not repaired. */
        }
    }
}

static struct scanned_log scan_replica(const struct server *server, int part, int64_t divergence)
{
    struct scanned_log scan = {.run = server->simulation, .part = part};
    const struct replica *replica = find_replica(server, part);
    if (replica != NULL) {
        LOCAL_ARENA(arena);
        scan.first = MAX(divergence, log_local_start(replica->log));
        scan.end = log_end(replica->log);
        scan.is_present = mem_zalloc(((size_t)scan.end + 1) * sizeof *scan.is_present);
        sim_disk_walk(server->node,
                      arena_printf(&arena, "%s/%s", server_replica_dir(server, replica),
                                   client_history_part_name(scan.run->history, part)),
                      scan_file, &scan);
    }
    return scan;
}

static void check_presence(const struct scanned_log *scan, int32_t broker_id)
{
    const struct client_history *history = scan->run->history;
    int64_t offset = client_history_next_record(history, scan->part, scan->first);
    while (offset >= 0 && offset < scan->end && scan->is_present[offset]) {
        offset = client_history_next_record(history, scan->part, offset + 1);
    }
    if (offset >= 0) {
        report_violation(&scan->run->status,
                         "data loss: server %d lacks offset %" PRId64
                         " of %s, which was committed after an excused loss",
                         broker_id, offset, client_history_part_name(history, scan->part));
    }
}

/* Every replica is read before one is checked, because only a later one may show a record. */
static void check_partition(struct simulation *run, int part, int64_t divergence)
{
    struct scanned_log scans[SERVERS_MAX] = {};
    for (int i = 0; i < run->broker_count; i++) {
        scans[i] = scan_replica(&run->servers[i], part, divergence);
    }
    for (int i = 0; i < run->broker_count; i++) {
        if (scans[i].is_present != NULL) {
            check_presence(&scans[i], run->servers[i].id);
        }
        mem_free(scans[i].is_present);
    }
}

void new_history_check_replicas(struct simulation *run)
{
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        int32_t partition = 0;
        const struct topic_plan *topic = simulation_topic_of(run, part, &partition);
        int64_t divergence = excused_losses_divergence(run, topic->name, partition);
        if (divergence != INT64_MAX) {
            check_partition(run, part, divergence);
        }
    }
}
