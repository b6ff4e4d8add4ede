#include "console/core/snapshot/state_topics.h"

#include "console/base/config_value.h"
#include "console/core/snapshot/storage/tiering.h"

bool state_topics_needs_cleanup(const struct model *m, const struct model_topic *t)
{
    return t->internal || model_find_topic(m, TIERING_METADATA_TOPIC) != NULL;
}

/* Two limits are common in healthy clusters. Kafka allows the tiering metadata to expire later than
 * all tiered records, and lets both uncompacted topics inherit log.retention.bytes. */
static bool is_distant_limit(const struct model *m, const struct model_topic *t,
                             enum cleanup_setting id)
{
    int64_t limit = config_value_number(t->cleanup[id]);
    if (id == CLEANUP_MS && str_equal(t->name, TIERING_METADATA_TOPIC)) {
        FOR_EACH(other, m->topics, m->topic_count) {
            int64_t retention_ms = config_value_number(text_or(other->cleanup[id], "0"));
            if (other->is_tiered && (retention_ms < 0 || retention_ms >= limit)) {
                return false;
            }
        }
        return true;
    }
    if (id != CLEANUP_BYTES || (t->inherited_cleanup >> id & 1) == 0) {
        return false;
    }
    FOR_EACH(p, t->partitions, t->partition_count) {
        if (ARRAY_ANY(r, p->replicas, p->replica_count, r->size_bytes >= limit / 2)) {
            return false;
        }
    }
    return true;
}

int state_topics_find_unsafe(const struct model *m, const struct model_topic *t)
{
    const struct state_topic *topic = t->internal ? state_topic_find(t->name) : NULL;
    int unsafe = 0;
    for (enum cleanup_setting id = 0; topic != NULL && id < CLEANUP_SETTINGS; id++) {
        if (!state_topic_is_unsafe(topic, id, t->cleanup[id])) {
            continue;
        }
        if (t->cleanup[id] == NULL) { /* A recording has the result, but not the values. */
            unsafe |= t->unsafe_cleanup & 1 << id;
        } else if (!is_distant_limit(m, t, id)) {
            unsafe |= 1 << id;
        }
    }
    return unsafe;
}
