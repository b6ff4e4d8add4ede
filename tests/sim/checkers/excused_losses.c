/* After an excused loss, these things are no longer checked:
 * - After a damaged range or a lost start of a log, the records at those offsets.
 * - After a lost end of a log, the lost records, the high watermark and a share group's
 *   progress.
 * - In the whole partition, lookups by timestamp, gaps in sequence numbers, acknowledged records
 *   without a known offset, and the outcomes of transactions. Nor is the topic's restore.
 * - In a coordinator's partition, the offsets, ownership, fencing, outcomes and deliveries of
 *   its groups or transactional ids.
 * - After a lost start or end of __remote_log_metadata, everything. The run ends before its
 *   final checks, because any tiered partition may depend on those records. */
#include "tests/sim/checkers/excused_losses.h"

#include <string.h>

#include "broker/metadata/internal_topics.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/elections.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/replica_state_internal.h"
#include "tests/sim/workloads/loss_operator.h"

struct lost_range {
    const char *topic;
    int32_t partition;
    int64_t first;
    int64_t next;
};

struct txn_producer_home {
    int64_t producer_id;
    int32_t partition; /* of __transaction_state */
};

struct excused_losses {
    struct txn_producer_home *homes;
    size_t home_count;
    size_t home_capacity;
    struct lost_range *items;
    size_t count;
    size_t capacity;
    bool has_operator;
};

void excused_losses_begin(struct simulation *run)
{
    run->excused = mem_zalloc(sizeof *run->excused);
}

void excused_losses_free(struct simulation *run)
{
    mem_free(run->excused->homes);
    mem_free(run->excused->items);
    mem_free(run->excused);
}

static bool is_in_partition(const struct lost_range *range, const char *topic, int32_t partition)
{
    return range->partition == partition && strcmp(range->topic, topic) == 0;
}

static void update_transactions(struct simulation *run)
{
    for (int part = 0; part < TXN_PARTS; part++) {
        const struct txn_part *data = &txn_parts[part];
        if (excused_losses_affect(run, data->topic, data->partition)) {
            txn_history_lose_records(run->transactions, part,
                                     excused_losses_divergence(run, data->topic, data->partition));
        }
    }
    for (int id = 0; id < TXN_IDS; id++) {
        int32_t home = coordinator_partition_for(wire_str(txn_ids[id]), TXN_STATE_PARTITIONS);
        if (excused_losses_affect(run, TXN_STATE_TOPIC, home)) {
            txn_history_lose_state(run->transactions, id);
        }
        if (excused_losses_affect_group(run, txn_ids[id])) {
            txn_history_lose_offsets(run->transactions, id);
        }
    }
}

static void update_share_group(struct simulation *run)
{
    bool lacks_state = excused_losses_affect_topic(run, SHARE_STATE_TOPIC) ||
                       excused_losses_affect_group(run, SHARE_GROUP);
    for (int part = 0; part < run->shares->part_count; part++) {
        const struct txn_part *data = &run->shares->parts[part];
        if (lacks_state ||
            excused_losses_divergence(run, data->topic, data->partition) < INT64_MAX) {
            share_history_lose_state(run->shares->history, part);
        }
    }
}

static void start_operator(void *run)
{
    simulation_add_actor(run, loss_operator_new(run));
}

void excused_losses_start_operator(struct simulation *run)
{
    if (!run->excused->has_operator) {
        sim_at(run->sim, sim_now_us(run->sim), start_operator, run);
    }
    run->excused->has_operator = true;
    run->has_excused_loss = true;
}

void excused_losses_add(struct simulation *run, int tracked, int64_t first, int64_t next)
{
    struct excused_losses *self = run->excused;
    const struct tracked_log *log = checker_log(run->checker, tracked);
    ASSERT(tracked > 0 && first < next);
    int64_t kept = excused_losses_next_kept(run, log->topic, log->partition, first);
    bool is_new_lost_start = first == 0 && next != DIVERGED_END &&
                             next > excused_losses_missing_start(run, log->topic, log->partition);
    if (kept >= next && !is_new_lost_start) {
        return;
    }
    sim_note(run->sim, "the loss of the offsets [%lld, %lld) of %s is excused", (long long)first,
             (long long)next, log->name);
    run->has_excused_loss = true;
    if (!run->ends_at_loss) {
        excused_losses_start_operator(run);
    }
    *MEM_PUSH(self->items, self->count, self->capacity) =
        (struct lost_range){log->topic, log->partition, first, next};
    checker_on_loss(run->checker, tracked);
    client_history_on_loss(run->history, log->name, first, next);
    if (run->transactions != NULL) {
        update_transactions(run);
    }
    if (run->shares != NULL) {
        update_share_group(run);
    }
}

void excused_losses_diverge(struct simulation *run, int tracked, int64_t first,
                            int32_t leader_epoch)
{
    election_checker_diverge(run, tracked, first, leader_epoch);
    client_history_diverge(run->history, checker_log(run->checker, tracked)->name, first,
                           leader_epoch);
    excused_losses_add(run, tracked, first, DIVERGED_END);
}

bool excused_losses_end_run(const struct simulation *run)
{
    return run->ends_at_loss ? run->excused->count > 0
                             : excused_losses_affect_topic(run, REMOTE_LOG_METADATA_TOPIC);
}

bool excused_losses_affect(const struct simulation *run, const char *topic, int32_t partition)
{
    return ARRAY_ANY(range, run->excused->items, run->excused->count,
                     is_in_partition(range, topic, partition));
}

bool excused_losses_affect_topic(const struct simulation *run, const char *topic)
{
    return ARRAY_ANY(range, run->excused->items, run->excused->count,
                     strcmp(range->topic, topic) == 0);
}

bool excused_losses_affect_group(const struct simulation *run, const char *group_id)
{
    return excused_losses_affect(run, TXN_OFFSETS_TOPIC,
                                 coordinator_partition_for(wire_str(group_id), OFFSETS_PARTITIONS));
}

void excused_losses_note_producer(struct simulation *run, const char *transactional_id,
                                  int64_t producer_id)
{
    struct excused_losses *self = run->excused;
    if (!ARRAY_ANY(home, self->homes, self->home_count, home->producer_id == producer_id)) {
        *MEM_PUSH(self->homes, self->home_count, self->home_capacity) = (struct txn_producer_home){
            producer_id,
            coordinator_partition_for(wire_str(transactional_id), TXN_STATE_PARTITIONS)};
    }
}

bool excused_losses_affect_producer(const struct simulation *run, int64_t producer_id)
{
    return ARRAY_ANY(home, run->excused->homes, run->excused->home_count,
                     home->producer_id == producer_id &&
                         excused_losses_affect(run, TXN_STATE_TOPIC, home->partition));
}

int64_t excused_losses_divergence(const struct simulation *run, const char *topic,
                                  int32_t partition)
{
    int64_t offset = INT64_MAX;
    FOR_EACH_ITEM(range, *run->excused) {
        if (range->next == DIVERGED_END && is_in_partition(range, topic, partition)) {
            offset = MIN(offset, range->first);
        }
    }
    return offset;
}

static int64_t skip_ranges(const struct simulation *run, const char *topic, int32_t partition,
                           int64_t offset, bool skips_divergence)
{
    for (int64_t before = -1; before != offset;) {
        before = offset;
        FOR_EACH_ITEM(range, *run->excused) {
            if (range->first <= offset && (skips_divergence || range->next != DIVERGED_END) &&
                is_in_partition(range, topic, partition)) {
                offset = MAX(offset, range->next);
            }
        }
    }
    return offset;
}

int64_t excused_losses_next_kept(const struct simulation *run, const char *topic, int32_t partition,
                                 int64_t offset)
{
    return skip_ranges(run, topic, partition, offset, true);
}

int64_t excused_losses_missing_start(const struct simulation *run, const char *topic,
                                     int32_t partition)
{
    return skip_ranges(run, topic, partition, 0, false);
}

bool excused_losses_explain_error(const struct simulation *run, const char *topic,
                                  int32_t partition, int64_t offset, int16_t error)
{
    return (error == KAFKA_OFFSET_OUT_OF_RANGE ||
            (error == KAFKA_UNKNOWN_SERVER_ERROR && run->tiering != NULL)) &&
           excused_losses_overlap(run, topic, partition, offset, offset + 1);
}

bool excused_losses_explain_gap(const struct simulation *run, const char *topic, int32_t partition,
                                int64_t first, int64_t next)
{
    int64_t kept = excused_losses_next_kept(run, topic, partition, first);
    return exempt(EXEMPT_LOST_OFFSETS, first < next && next <= kept && kept != DIVERGED_END);
}

bool excused_losses_overlap(const struct simulation *run, const char *topic, int32_t partition,
                            int64_t first, int64_t next)
{
    return exempt(EXEMPT_LOST_OFFSETS, ARRAY_ANY(range, run->excused->items, run->excused->count,
                                                 range->first < next && first < range->next &&
                                                     is_in_partition(range, topic, partition)));
}
