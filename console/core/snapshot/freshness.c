#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/shared_topics.h"

int64_t model_age_ms(const struct model *m, int64_t read_ms)
{
    int64_t now_ms = model_now_ms(m);
    return read_ms == 0 ? MODEL_UNKNOWN : now_ms > read_ms ? now_ms - read_ms : 0;
}

bool model_is_stale(const struct model *m, int64_t read_ms)
{
    return model_age_ms(m, read_ms) > MODEL_UNRESPONSIVE_MS;
}

bool model_sample_is_stale(const struct model *m, int64_t read_ms)
{
    return model_age_ms(m, read_ms) > MODEL_UNRESPONSIVE_MS + m->sweep_ms;
}

int64_t model_oldest_lag_age_ms(const struct model *m)
{
    int64_t oldest_ms = model_now_ms(m);
    FOR_EACH_PARTITION(p, m) {
        for (int k = 0; p->leader != MODEL_NO_BROKER && k < p->replica_count; k++) {
            if (model_broker_is_alive(m, p->replicas[k].broker)) {
                oldest_ms = MIN(oldest_ms, model_sampled_ms(m, p, p->replicas[k].sampled_ms));
            }
        }
    }
    FOR_EACH(g, m->groups, m->group_count) {
        if (g->offsets_state != MODEL_UNAUTHORIZED) {
            oldest_ms = MIN(oldest_ms, g->offsets_read_ms);
        }
        for (int i = 0; i < g->offset_count; i++) {
            if (model_known(g->offsets[i].end_offset)) {
                oldest_ms = MIN(oldest_ms, g->offsets[i].ends_read_ms);
            }
        }
    }
    return model_age_ms(m, oldest_ms);
}

/* Returns true if the cluster has objects for which the category must be read. Each offset and each
 * full list of configs has its own time. */
static bool is_expected(const struct model *m, enum model_part_id part)
{
    return part == MODEL_CONFIGS   ? m->topic_count > 0
           : part == MODEL_MEMBERS ? m->group_count > 0
                                   : part != MODEL_OFFSETS && part != MODEL_SETTINGS;
}

const char *model_part_error(const struct model *m, enum model_part_id part)
{
    const struct model_part *p = &m->parts[part];
    return p->state == MODEL_READ ? NULL
           : p->error != NULL     ? p->error
           : is_expected(m, part) ? "not loaded yet"
                                  : NULL;
}

bool model_part_is_refused(const struct model_part *p)
{
    return p->state == MODEL_UNAUTHORIZED || (p->is_unsupported && p->error != NULL);
}

static int64_t older(int64_t a_ms, int64_t b_ms)
{
    return a_ms == 0 || (b_ms != 0 && b_ms < a_ms) ? b_ms : a_ms;
}

struct model_freshness model_freshness_of(const struct model *m, unsigned parts)
{
    const unsigned from_every_broker =
        1u << MODEL_OFFSETS | 1u << MODEL_GROUPS | 1u << MODEL_LOG_DIRS;
    struct model_freshness f = {0};
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        const struct model_part *p = &m->parts[i];
        if ((parts >> i & 1) != 0 && (p->error != NULL || is_expected(m, (enum model_part_id)i))) {
            f.read_ms = older(f.read_ms, p->read_ms);
            f.why = f.why != NULL ? f.why : model_part_error(m, (enum model_part_id)i);
        }
    }
    if (m->unreachable_ms != 0) {
        f.why = "no broker is responding";
    } else if (model_quorum_is_lost(m) && (parts & 1u << MODEL_CLUSTER) != 0) {
        /* Brokers keep serving the metadata that they last received from a controller. */
        f.read_ms = older(f.read_ms, m->parts[MODEL_QUORUM].read_ms);
        f.why = "no controller: leaders and ISRs may be out of date";
    } else if (f.why == NULL && (parts & from_every_broker) != 0 &&
               m->counted[MODEL_REASON_UNRESPONSIVE] > 0) {
        f.why = "not every broker is responding";
    }
    f.complete = f.why == NULL;
    return f;
}

bool model_broker_responds(const struct model *m, int32_t broker)
{
    const struct model_broker *b = model_find_broker(m, broker);
    return m->unreachable_ms == 0 && b != NULL && b->alive && b->unresponsive_since_ms == 0;
}

bool model_leader_is_unresponsive(const struct model *m, const struct model_partition *p)
{
    return model_broker_is_alive(m, p->leader) && !model_broker_responds(m, p->leader);
}

enum model_progress model_current_progress(const struct model *m, const struct model_group *g)
{
    return model_sample_is_stale(m, g->offsets_read_ms) ? MODEL_PROGRESS_UNKNOWN : g->progress;
}

bool model_has_hidden_replicas(const struct model *m, const struct model_broker *b)
{
    int64_t stored = 0;
    for (int i = 0; i < b->dir_count; i++) {
        stored = model_sum(stored, b->dirs[i].replicas);
    }
    return model_may_hide_names(&m->security) && stored > b->replicas;
}
