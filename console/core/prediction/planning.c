#include "console/core/prediction/planning.h"

#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/snapshot/storage/tiering.h"

int64_t planning_partition_bytes(const struct model_partition *p)
{
    int64_t largest = MODEL_UNKNOWN;
    for (int i = 0; i < p->replica_count; i++) {
        int64_t size = p->replicas[i].size_bytes;
        if (model_known(size) && p->replicas[i].broker == p->leader && !tiering_applies(p)) {
            return size;
        }
        largest = model_known(size) && size > largest ? size : largest;
    }
    return largest;
}

/* The console plans once and cannot defer a move, so a broker's directories count as one. */
static struct placement_broker convert_broker(const struct model_broker *b, struct arena *arena)
{
    struct placement_dir dir = {.account = model_broker_account(b)};
    return (struct placement_broker){.id = b->id,
                                     .rack = b->rack,
                                     .alive = b->alive,
                                     .cordoned = model_broker_is_cordoned(b),
                                     .slow = b->unresponsive_since_ms != 0,
                                     .dirs = arena_dup(arena, &dir, sizeof dir),
                                     .dir_count = model_known(b->usable_bytes)};
}

static struct placement_partition convert_partition(const struct model_partition *p, int topic,
                                                    struct arena *arena)
{
    struct placement_replica *replicas =
        arena_array(arena, (size_t)p->replica_count + 1, sizeof *replicas);
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        replicas[i] = (struct placement_replica){.broker = r->broker,
                                                 .in_sync = r->in_sync,
                                                 .eligible = r->eligible,
                                                 .adding = r->adding,
                                                 .removing = r->removing};
    }
    return (struct placement_partition){.topic = topic,
                                        .leader = p->leader,
                                        .size_bytes = planning_partition_bytes(p),
                                        .bytes_per_second = p->bytes_in_per_s,
                                        .replicas = replicas,
                                        .replica_count = p->replica_count};
}

struct planning planning_of(const struct model *m, struct arena *arena)
{
    struct planning out = {
        .brokers = arena_array(arena, (size_t)m->broker_count + 1, sizeof *out.brokers),
        .first_of_topic = arena_array(arena, (size_t)m->topic_count + 1, sizeof(int))};
    for (int i = 0; i < m->broker_count; i++) {
        out.brokers[i] = convert_broker(&m->brokers[i], arena);
    }
    int count = 0;
    for (int i = 0; i < m->topic_count; i++) {
        out.first_of_topic[i] = count;
        count += m->topics[i].partition_count;
    }
    out.partitions = arena_array(arena, (size_t)count + 1, sizeof *out.partitions);
    for (int i = 0; i < m->topic_count; i++) {
        for (int k = 0; k < m->topics[i].partition_count; k++) {
            out.partitions[out.first_of_topic[i] + k] =
                convert_partition(&m->topics[i].partitions[k], i, arena);
        }
    }
    out.cluster = (struct placement_cluster){out.brokers, m->broker_count, out.partitions, count,
                                             .reserve_percent = DISK_START_PERCENT};
    return out;
}

struct planning_outcome *planning_outcomes(const struct planning *input,
                                           const struct placement *plan, struct arena *arena)
{
    struct planning_outcome *out =
        arena_array(arena, (size_t)input->cluster.partition_count + 1, sizeof *out);
    FOR_EACH(change, plan->changes, plan->count) {
        out[change->partition].change = change;
    }
    FOR_EACH(blocked, plan->blocked, plan->blocked_count) {
        if (blocked->partition >= 0) {
            out[blocked->partition].cause = blocked->cause;
            out[blocked->partition].cancels = blocked->can_cancel;
            out[blocked->partition].obstacle = placement_cause_text(blocked->cause);
        }
    }
    return out;
}
