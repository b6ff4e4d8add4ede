#include "console/core/snapshot/storage/tiering.h"

#include "console/core/snapshot/broker_status.h"

/* A leader election or a restart of the object store causes shorter failures. */
enum { MIN_FAILURE_MS = 5000 };

const struct partition_tiering *tiering_of(const struct model_partition *p)
{
    return p->tiering != NULL ? p->tiering : fields_initial(&tiering_fields);
}

struct partition_tiering *tiering_set(struct model *draft, struct model_partition *p)
{
    if (p->tiering == NULL) {
        p->tiering = fields_new(&draft->arena, &tiering_fields, 1);
    }
    return p->tiering;
}

bool tiering_applies(const struct model_partition *p)
{
    return p->tiering != NULL || p->topic->is_tiered;
}

bool tiering_is_used(const struct model *m)
{
    return ARRAY_ANY(topic, m->topics, m->topic_count,
                     topic->partition_count > 0 && tiering_applies(topic->partitions));
}

int64_t tiering_local_start(const struct model_partition *p)
{
    return tiering_applies(p) ? tiering_of(p)->local_start_offset : p->log_start_offset;
}

/* Returns the share of the leader's size that `count` offsets have, if its log ends at `end`. */
static int64_t estimate_bytes(const struct model_partition *p, int64_t count, int64_t end)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    int64_t start = tiering_local_start(p);
    if (leader == NULL || !model_known(leader->size_bytes) || !model_known(count) || start < 0 ||
        end <= start) {
        return MODEL_UNKNOWN;
    }
    return model_from_double((double)leader->size_bytes / (double)(end - start) * (double)count);
}

int64_t tiering_bytes_of_offsets(const struct model_partition *p, int64_t count)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    return estimate_bytes(p, count, leader == NULL ? MODEL_UNKNOWN : leader->end_offset);
}

int64_t tiering_bytes_to_copy(const struct model *m, const struct model_partition *p,
                              int32_t broker)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    const struct model_broker *to = model_find_broker(m, broker);
    const struct partition_tiering *t = tiering_of(p);
    int64_t local_bytes = leader == NULL ? MODEL_UNKNOWN : leader->size_bytes;
    enum tiering_skip skip = to == NULL ? TIERING_SKIP_NEVER : broker_status_of(to)->tiering_skip;
    if (t->remote_end_offset < 0 || skip == TIERING_SKIP_NEVER ||
        (skip == TIERING_SKIP_UNLESS_AT_ZERO && t->local_start_offset == 0)) {
        return local_bytes;
    }
    int64_t bytes = t->local_only_bytes;
    if (!model_known(bytes) && t->high_watermark >= t->remote_end_offset) {
        bytes = estimate_bytes(p, t->high_watermark - t->remote_end_offset, t->high_watermark);
    }
    return bytes >= 0 ? MIN(bytes, local_bytes) : local_bytes;
}

struct tiering_totals tiering_totals_of(const struct model_topic *t)
{
    struct tiering_totals sum = {value_number(MODEL_NONE), value_number(MODEL_NONE), 0};
    for (int i = 0; i < t->partition_count && tiering_applies(t->partitions); i++) {
        const struct partition_tiering *part = tiering_of(&t->partitions[i]);
        value_add(&sum.remote_bytes, value_number(part->remote_bytes));
        value_add(&sum.copy_lag_bytes, value_number(part->copy_lag_bytes));
        sum.failing_count += tiering_partition_is_failing(&t->partitions[i]);
    }
    return sum;
}

static bool has_lasted(const struct tiering_failure *failure, int64_t read_ms)
{
    return failure->since_ms != 0 && read_ms - failure->since_ms >= MIN_FAILURE_MS;
}

bool tiering_partition_is_failing(const struct model_partition *p)
{
    return p->tiering != NULL && p->leader != MODEL_NO_BROKER &&
           has_lasted(&p->tiering->failure, p->sampled_ms);
}

bool tiering_broker_is_failing(const struct model_broker *b)
{
    const struct broker_status *s = broker_status_of(b);
    return b->alive && has_lasted(&s->remote_storage_failure, s->read_ms);
}
