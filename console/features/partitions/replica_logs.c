/* Happy path: ListOffsets with the debugging replica id returns each log's end offset. No API of
 * Kafka returns a follower's last epoch, and a follower serves no records above its high watermark.
 * But a Fetch at the end diverges if its last_fetched_epoch ends earlier (KIP-595), so a
 * binary search finds the first epoch that ends where the log ends.
 *
 * Failure modes: a broker that does not respond fails the query. An error for one partition leaves
 * its end offset or its epoch unknown. */
#include "console/features/partitions/replica_logs.h"

#include "common/wire/kafka_error.h"
#include "console/client/admin/partitions.h"

enum { PARTITIONS_PER_REQUEST = 500 };

/* The partitions about which one sequence of requests asks one broker. */
struct reader {
    int32_t broker;
    struct partition_logs *partitions[PARTITIONS_PER_REQUEST];
    int count;
};

struct replica_log *replica_logs_find(const struct partition_logs *p, int64_t broker)
{
    return ARRAY_FIND(item, p->logs, p->count, item->broker == broker);
}

static struct replica_log *find_log(const struct reader *r, const char *topic, int32_t partition)
{
    for (int i = 0; i < r->count; i++) {
        const struct partition_logs *p = r->partitions[i];
        if (p->partition == partition && str_equal(topic, p->topic)) {
            return replica_logs_find(p, r->broker);
        }
    }
    return NULL;
}

static bool is_searching(const struct replica_log *log)
{
    return log != NULL && log->end_offset > 0 && log->search_from <= log->search_to;
}

static int32_t tested_epoch(const struct replica_log *log)
{
    return log->search_from + (log->search_to - log->search_from) / 2;
}

static void narrow_search(struct replica_log *log, const struct admin_log *part)
{
    int32_t epoch = tested_epoch(log);
    int64_t epoch_end = part->epoch_end_offset;
    log->high_watermark = MAX(log->high_watermark, part->high_watermark);
    if (part->code == KAFKA_OFFSET_OUT_OF_RANGE) { /* The log has only older epochs. */
        log->search_to = epoch - 1;
    } else if (part->code != KAFKA_NONE || part->start_offset >= log->end_offset) {
        log->search_to = log->last_epoch = -1;
    } else if (epoch_end >= 0 && epoch_end < log->end_offset) {
        log->last_epoch_offset = epoch_end;
        log->search_from = epoch + 1;
    } else {
        log->last_epoch = epoch;
        log->search_to = epoch - 1;
    }
}

static void request_epochs(struct action_query *q, struct reader *r);

static void read_epochs(struct action_query *q, const struct admin_result *result, void *reader)
{
    bool has_advanced = false;
    FOR_EACH_ITEM(part, *(const struct admin_logs *)result) {
        struct replica_log *log = find_log(reader, part->topic, part->partition);
        if (is_searching(log)) {
            narrow_search(log, part);
            has_advanced = true;
        }
    }
    if (has_advanced) {
        request_epochs(q, reader);
    } else {
        err_set(&q->error, "broker %d did not report the leader epochs of its logs; try again",
                (int)((struct reader *)reader)->broker);
    }
}

static void request_epochs(struct action_query *q, struct reader *r)
{
    struct admin_partitions partitions = {0};
    for (int i = 0; i < r->count; i++) {
        const struct partition_logs *p = r->partitions[i];
        const struct replica_log *log = replica_logs_find(p, r->broker);
        if (is_searching(log)) {
            ADMIN_ADD_PARTITION(&q->arena, partitions, p->topic, p->partition,
                                .offset = log->end_offset, .epoch = tested_epoch(log));
        }
    }
    if (partitions.count > 0) {
        admin_compare_epochs(action_query_admin(q, read_epochs, r), r->broker, partitions);
    }
}

static void read_ends(struct action_query *q, const struct admin_result *result, void *reader)
{
    FOR_EACH_ITEM(end, result->entries) {
        struct replica_log *log = find_log(reader, end->name, end->partition);
        if (log != NULL) {
            log->error = end->code;
            log->end_offset = log->error == KAFKA_NONE ? MAX(end->offset, -1) : -1;
        }
    }
    request_epochs(q, reader);
}

static void request_ends(struct action_query *q, struct reader *r)
{
    struct admin_partitions partitions = {0};
    for (int i = 0; i < r->count; i++) {
        ADMIN_ADD_PARTITION(&q->arena, partitions, r->partitions[i]->topic,
                            r->partitions[i]->partition);
    }
    admin_list_offsets(action_query_admin(q, read_ends, r), r->broker, partitions,
                       ADMIN_REPLICA_END);
}

struct partition_logs replica_logs_of(struct action_query *q, const struct model *m,
                                      const struct model_partition *p)
{
    struct replica_log *logs = arena_array(&q->arena, (size_t)p->replica_count + 1, sizeof *logs);
    for (int i = 0; i < p->replica_count; i++) {
        logs[i] = (struct replica_log){
            .broker = p->replicas[i].broker,
            .is_live = model_broker_is_alive(m, p->replicas[i].broker),
            .error = KAFKA_REPLICA_NOT_AVAILABLE,
            .end_offset = -1,
            .high_watermark = -1,
            .last_epoch = -1,
            .search_to = p->leader_epoch < 0 ? -1 : (int32_t)MIN(p->leader_epoch, INT32_MAX - 1)};
    }
    return (struct partition_logs){arena_strdup(&q->arena, p->topic->name), p->partition,
                                   p->leader_epoch, logs, p->replica_count};
}

void replica_logs_read(struct action_query *q, const struct model *m,
                       struct partition_logs *partitions, int count)
{
    for (int i = 0; i < m->broker_count; i++) {
        struct reader r = {.broker = m->brokers[i].id};
        for (int j = 0; j < count && m->brokers[i].alive; j++) {
            if (replica_logs_find(&partitions[j], r.broker) != NULL) {
                r.partitions[r.count++] = &partitions[j];
            }
            if (r.count == PARTITIONS_PER_REQUEST || (r.count > 0 && j == count - 1)) {
                request_ends(q, arena_dup(&q->arena, &r, sizeof r));
                r.count = 0;
            }
        }
    }
}

static bool have_different_epochs(const struct replica_log *a, const struct replica_log *b)
{
    return a->last_epoch != b->last_epoch && a->last_epoch >= 0 && b->last_epoch >= 0;
}

bool replica_logs_is_better(const struct partition_logs *p, const struct replica_log *a,
                            const struct replica_log *b)
{
    /* A newer epoch may consist of uncommitted records, so committed records count first. */
    int64_t committed_end = 0;
    for (int i = 0; i < p->count; i++) {
        committed_end = MAX(committed_end, p->logs[i].high_watermark);
    }
    if ((a->end_offset >= committed_end) != (b->end_offset >= committed_end)) {
        return a->end_offset >= committed_end;
    }
    return have_different_epochs(a, b) ? a->last_epoch > b->last_epoch
                                       : a->end_offset > b->end_offset;
}

int64_t replica_logs_count_discarded(const struct partition_logs *p,
                                     const struct replica_log *leader)
{
    int64_t most = 0;
    for (int i = 0; i < p->count && leader->end_offset >= 0; i++) {
        const struct replica_log *log = &p->logs[i];
        int64_t shared_end = leader->end_offset;
        if (have_different_epochs(log, leader)) {
            const struct replica_log *newer = log->last_epoch > leader->last_epoch ? log : leader;
            shared_end = MIN(shared_end, newer->last_epoch_offset);
        }
        most = MAX(most, log->end_offset - shared_end);
    }
    return most;
}
