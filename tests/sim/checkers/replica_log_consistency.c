/* Checks that all replicas of a log hold identical committed batches, and that each epoch has one
 * leader. The first copy seen of a batch is the reference. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/growth.h"
#include "tests/sim/checkers/healing.h"
#include "tests/sim/checkers/replica_state_internal.h"
#include "tests/sim/checkers/restore_points.h"

static bool peek(const struct server *server, const char *dir, const struct tracked_log *tracked,
                 int64_t base, const uint8_t **data, size_t *size)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s/%020" PRId64 ".log", dir, tracked->name, base);
    return sim_disk_peek(server->node, path, data, size);
}

/* Finds the segment file and byte position of the next batch to verify on this replica, and stores
 * them in `cursor`. Returns false if the batch cannot be found. */
static bool find_segment(const struct tracked_log *tracked, struct cursor *cursor,
                         const struct server *server, const char *dir)
{
    const uint8_t *data = NULL;
    size_t size = 0;
    for (size_t i = cursor->batch_index + 1; i > 0; i--) {
        int64_t base = i - 1 < tracked->count ? tracked->batches[i - 1].base_offset : cursor->next;
        if (!peek(server, dir, tracked, base, &data, &size)) {
            continue;
        }
        struct batch batch;
        struct err_text text;
        cursor->segment = base;
        cursor->at = 0;
        while (cursor->at < size && base < cursor->next &&
               batch_parse(data + cursor->at, size - cursor->at, &batch, &text) == ERR_NONE) {
            cursor->at += batch.size;
            base = batch_next_offset(&batch);
        }
        /* A damaged header below the log start offset has misled that walk. */
        for (size_t at = 0; base != cursor->next && at < size; at++) {
            if (batch_parse(data + at, size - at, &batch, &text) == ERR_NONE &&
                batch.base_offset == cursor->next && batch_crc_ok(data + at, &batch)) {
                cursor->at = at;
                return true;
            }
        }
        /* Damage just below the log start offset may end with a torn write, which then stays. */
        while (cursor->at > 0 && cursor->at < size &&
               !(batch_parse(data + cursor->at, size - cursor->at, &batch, &text) == ERR_NONE &&
                 batch_crc_ok(data + cursor->at, &batch))) {
            cursor->at++;
        }
        return base == cursor->next;
    }
    return false;
}

/* Reads the batch at the cursor. If it is missing, reports a violation and returns false. */
static bool batch_at(const struct tracked_log *tracked, struct cursor *cursor,
                     const struct server *server, const char *dir, const uint8_t **data,
                     struct batch *batch)
{
    struct err_text text = {""};
    size_t size = 0;
    bool found = peek(server, dir, tracked, cursor->segment, data, &size);
    if (!found && find_segment(tracked, cursor, server, dir)) {
        found = peek(server, dir, tracked, cursor->segment, data, &size);
    }
    if (found && cursor->at == size && cursor->next > cursor->segment) {
        cursor->segment = cursor->next;
        cursor->at = 0;
        found = peek(server, dir, tracked, cursor->segment, data, &size);
    }
    if (!found || cursor->at >= size ||
        batch_parse(*data + cursor->at, size - cursor->at, batch, &text) != ERR_NONE ||
        batch->base_offset != cursor->next) {
        report_violation(&server->simulation->status,
                         "server %d considers %s committed beyond offset %" PRId64
                         " but has no batch there (%s)",
                         server->id, tracked->name, cursor->next,
                         found ? text.text : "segment file missing");
        return false;
    }
    *data += cursor->at;
    return true;
}

static void compare_batch(const struct tracked_log *tracked,
                          const struct committed_batch *reference, const struct server *server,
                          const struct batch *batch, uint32_t hash)
{
    if (reference->next_offset != batch_next_offset(batch) || reference->hash != hash) {
        report_violation(&server->simulation->status,
                         "log divergence: server %d has a committed batch at offset %" PRId64
                         " of %s that differs from the one on server %d",
                         server->id, batch->base_offset, tracked->name, reference->seen_by);
    }
}

struct compacted_range {
    struct tracked_log *tracked;
    const struct server *server;
    int64_t from;
    int64_t below;
    bool *is_present; /* For each offset of the range, or NULL if any batch may be missing. */
};

/* Replicas are compacted independently, so only the header fields that the cleaner preserves are
 * compared. The workloads detect missing records. */
void tracked_log_verify_segment(struct tracked_log *tracked, const struct server *server,
                                const uint8_t *data, size_t size, int64_t from, int64_t below)
{
    struct batch batch;
    for (size_t at = 0; at < size && batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        int64_t next = batch_next_offset(&batch);
        if (next <= from || next > below ||
            excused_losses_overlap(server->simulation, tracked->topic, tracked->partition,
                                   batch.base_offset, next)) {
            continue;
        }
        bool is_placeholder =
            !tracked->has_only_excused_gaps && batch.records_count == 0 && batch.producer_id < 0;
        int64_t fields[] = {batch.partition_leader_epoch, batch.producer_id, batch.producer_epoch,
                            batch.base_sequence, batch.attributes & BATCH_CONTROL};
        uint32_t hash = exempt(EXEMPT_COMPACTED_BATCH, !tracked->tiered)
                            ? crc32c(fields, sizeof fields)
                            : crc32c(data + at, batch.size);
        while ((int64_t)tracked->count < next) {
            *MEM_PUSH(tracked->batches, tracked->count, tracked->capacity) =
                (struct committed_batch){0};
        }
        struct committed_batch *reference = &tracked->batches[batch.base_offset];
        if (is_placeholder && reference->leader_epoch == batch.partition_leader_epoch &&
            reference->next_offset != 0) {
            exemption_count(EXEMPT_PLACEHOLDER_BATCH);
            continue; /* It has lost the producer's fields, and a repair may have shortened it. */
        }
        hash = is_placeholder ? 0 : hash;
        if (reference->next_offset == 0 || reference->hash == 0) {
            *reference = (struct committed_batch){batch.base_offset, next, hash, server->id,
                                                  batch.partition_leader_epoch};
        }
        compare_batch(tracked, reference, server, &batch, hash);
    }
}

static void note_present(const struct compacted_range *range, const uint8_t *data, size_t size)
{
    struct batch batch;
    for (size_t at = 0; at < size && batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        int64_t next = MIN(batch_next_offset(&batch), range->below);
        for (int64_t offset = MAX(batch.base_offset, range->from); offset < next; offset++) {
            range->is_present[offset - range->from] = true;
        }
    }
}

static void check_gaps(const struct compacted_range *range)
{
    struct simulation *run = range->server->simulation;
    const struct tracked_log *tracked = range->tracked;
    for (int64_t offset = range->from; offset < range->below; offset++) {
        if (!range->is_present[offset - range->from] &&
            !excused_losses_overlap(run, tracked->topic, tracked->partition, offset, offset + 1)) {
            report_violation(&run->status,
                             "server %d considers %s committed beyond offset %" PRId64
                             " but has no batch there, and that offset is not lost",
                             range->server->id, tracked->name, offset);
        }
    }
}

static void verify_compacted_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    const struct compacted_range *range = ctx;
    const char *suffix = strrchr(path, '.');
    if (suffix != NULL && strcmp(suffix, ".log") == 0) {
        tracked_log_verify_segment(range->tracked, range->server, data, size, range->from,
                                   range->below);
        if (range->is_present != NULL) {
            note_present(range, data, size);
        }
    }
}

void tracked_log_verify(struct tracked_log *tracked, struct cursor *cursor,
                        const struct server *server, const char *dir, int64_t below)
{
    struct run_status *status = &server->simulation->status;
    const uint8_t *data = NULL;
    struct batch batch;
    if ((tracked->compacted || tracked->pruned) && cursor->next < below) {
        char path[256];
        AUTO_FREE bool *is_present =
            tracked->has_only_excused_gaps
                ? mem_zalloc((size_t)(below - cursor->next) * sizeof *is_present)
                : NULL;
        struct compacted_range range = {tracked, server, cursor->next, below, is_present};
        snprintf(path, sizeof path, "%s/%s", dir, tracked->name);
        sim_disk_walk(server->node, path, verify_compacted_file, &range);
        if (is_present != NULL) {
            check_gaps(&range);
        }
        cursor->next = below;
    }
    while (cursor->next < below && !status->failed) {
        if (!batch_at(tracked, cursor, server, dir, &data, &batch) ||
            batch_next_offset(&batch) > below) {
            return;
        }
        uint32_t hash = crc32c(data, batch.size);
        if (cursor->batch_index == tracked->count) {
            struct committed_batch *reference =
                MEM_PUSH(tracked->batches, tracked->count, tracked->capacity);
            *reference = (struct committed_batch){batch.base_offset, batch_next_offset(&batch),
                                                  hash, server->id, batch.partition_leader_epoch};
            if (tracked->history != NULL) {
                image_history_add(tracked->history, status, data, batch.size);
                healing_moves_on_commit(server->simulation);
                growth_on_commit(server->simulation);
                restore_points_on_commit(server->simulation);
            }
            if (tracked->on_commit != NULL) {
                tracked->on_commit(server->simulation, data, &batch);
            }
        }
        compare_batch(tracked, &tracked->batches[cursor->batch_index], server, &batch, hash);
        cursor->batch_index++;
        cursor->next = batch_next_offset(&batch);
        cursor->at += batch.size;
    }
}

void tracked_log_allow_gaps(struct tracked_log *tracked)
{
    if (tracked->compacted || tracked->pruned) {
        return;
    }
    AUTO_FREE struct committed_batch *batches = tracked->batches;
    size_t count = tracked->count;
    tracked->count = tracked->capacity = count > 0 ? (size_t)batches[count - 1].next_offset : 0;
    tracked->batches = count > 0 ? mem_zalloc(tracked->count * sizeof *batches) : NULL;
    FOR_EACH(batch, batches, count) {
        tracked->batches[batch->base_offset] = *batch;
    }
    tracked->pruned = tracked->tiered = tracked->has_only_excused_gaps = true;
}

void tracked_log_skip_to(struct tracked_log *tracked, struct cursor *cursor,
                         const struct server *server, int64_t start)
{
    size_t reference = cursor->batch_index;
    while (reference < tracked->count && tracked->batches[reference].base_offset < start) {
        reference++;
    }
    int64_t end = tracked->count == 0 ? 0 : tracked->batches[tracked->count - 1].next_offset;
    if (start != (reference < tracked->count ? tracked->batches[reference].base_offset : end)) {
        report_violation(&server->simulation->status,
                         "log %s on server %d starts at offset %" PRId64
                         ", which is not a committed batch boundary",
                         tracked->name, server->id, start);
        return;
    }
    cursor->next = start;
    cursor->batch_index = reference;
    cursor->segment = -1;
    cursor->at = 0;
}

bool tracked_log_record_leader(struct tracked_log *tracked, const struct server *server,
                               int32_t epoch)
{
    while (tracked->epoch_count <= (size_t)epoch) {
        int32_t *leader = MEM_PUSH(tracked->leaders, tracked->epoch_count, tracked->epoch_capacity);
        *leader = -1;
    }
    int32_t *leader = &tracked->leaders[epoch];
    int32_t process = process_key(server);
    if (*leader < 0) {
        *leader = process;
        return true;
    }
    if (*leader != process) {
        report_violation(&server->simulation->status,
                         "two leaders: server %d (incarnation %d) and server %d (incarnation %d) "
                         "both led epoch %d of %s",
                         *leader % (SERVERS_MAX * 2), *leader / (SERVERS_MAX * 2), server->id,
                         server->incarnation, epoch, tracked->name);
    }
    return false;
}
