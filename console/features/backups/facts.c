#include "console/features/backups/facts.h"

#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/storage/tiering.h"

int backup_compare_restores(const void *left, const void *right)
{
    return strcmp(((const struct model_restore *)left)->topic,
                  ((const struct model_restore *)right)->topic);
}

const struct model_restore *backup_find_restore(const struct model *m, const char *topic)
{
    struct model_restore key = {.topic = topic};
    return ARRAY_SEARCH(&key, backup_restores(m)->items, backup_restores(m)->count,
                        backup_compare_restores);
}

const char *backup_foreign_owner(const struct model *m)
{
    const char *owner = NULL;
    FOR_EACH(b, m->brokers, m->broker_count) {
        owner = owner == NULL && b->alive
                    ? backup_facts_of_broker(broker_status_of(b))->foreign_owner
                    : owner;
    }
    return owner;
}

struct backup_totals backup_totals_of(const struct model_topic *t)
{
    struct backup_totals sum = {value_number(MODEL_NONE), MODEL_NONE, NULL};
    FOR_EACH(p, t->partitions, t->partition_count) {
        const struct partition_backup *b = backup_of(p);
        if (p->leader == MODEL_NO_BROKER || (b == NULL && !model_partition_is_reported(p))) {
            value_raise(&sum.exposure_ms, value_number(MODEL_UNKNOWN));
        } else if (b != NULL) {
            int64_t age_ms =
                b->exposed_since_ms == 0 ? 0 : MAX(p->sampled_ms - b->exposed_since_ms, 1);
            value_raise(&sum.exposure_ms, value_number(age_ms));
            sum.target_ms = b->target_ms;
            sum.error = sum.error != NULL ? sum.error : b->error;
        }
    }
    sum.target_ms = model_known(sum.exposure_ms.number) ? sum.target_ms : sum.exposure_ms.number;
    return sum;
}

bool backup_misses_target(struct backup_totals sum)
{
    return sum.target_ms >= 0 && sum.exposure_ms.number > sum.target_ms;
}

/* Returns why the cluster's description cannot be written, or NULL. */
static const char *find_description_error(const struct model *m)
{
    const struct model_partition *first = model_find_partition(m, TIERING_METADATA_TOPIC, 0);
    if (first != NULL && first->leader == MODEL_NO_BROKER) {
        return "no broker writes the description of the cluster, because " TIERING_METADATA_TOPIC
               "-0 has no leader";
    }
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (b->alive && backup_facts_of_broker(broker_status_of(b))->description_error != NULL) {
            return backup_facts_of_broker(broker_status_of(b))->description_error;
        }
    }
    return NULL;
}

const char *backup_error_of(const struct model *m, const struct model_topic *t)
{
    struct backup_totals sum = backup_totals_of(t);
    return sum.error == NULL && model_known(sum.exposure_ms.number) ? find_description_error(m)
                                                                    : sum.error;
}

const char *backup_state_of(const struct model *m, const struct model_topic *t)
{
    const struct model_restore *r = backup_find_restore(m, t->name);
    struct backup_totals sum = backup_totals_of(t);
    struct topic_backup_health health = backup_health_of(t);
    if (r != NULL && (r->error != NULL || !r->is_done)) {
        return r->error != NULL ? "failing" : "restoring";
    }
    if (health.state == BACKUP_STATE_DAMAGED || health.lost != NULL) {
        return health.lost != NULL ? "records lost" : "damaged";
    }
    if (backup_misses_target(sum)) {
        return "target missed";
    }
    if (backup_error_of(m, t) != NULL) {
        return "failing";
    }
    if (r != NULL && r->borrowed_segments > 0) {
        return r->is_taking_over ? "taking over" : "borrowing";
    }
    if (!value_is_complete(sum.exposure_ms)) {
        return sum.exposure_ms.number == MODEL_NONE ? "no backup" : NULL;
    }
    return health.state == BACKUP_STATE_PASSED ? "ok" : "unchecked";
}

static void sort_restores(struct model *draft)
{
    ARRAY_SORT(backup_restores(draft)->items, backup_restores(draft)->count,
               backup_compare_restores);
}

/* A tiered topic is backed up to its last uploaded segment even without a target. */
static void flag_missing_backups(struct model *m)
{
    bool has_backups = ARRAY_ANY(t, m->topics, m->topic_count,
                                 backup_facts_of_topic(t)->choice == BACKUP_CHOICE_ON);
    FOR_EACH_MUTABLE(t, m->topics, m->topic_count) {
        struct backup_topic_facts *facts = backup_facts_of_topic(t);
        facts->lacks_backup =
            has_backups && facts->choice == BACKUP_CHOICE_UNSET && !t->internal && !t->is_tiered;
    }
}

const struct feature_facts backup_facts = {
    .cluster = &backup_restore_list_fields,
    .broker = &backup_broker_fact_fields,
    .topic = &backup_topic_fact_fields,
    .partition = &backup_partition_fact_fields,
    .parts =
        (const struct part_info[]){{MODEL_RESTORES,
                                    .required_acls = "DescribeRestores (DESCRIBE on the cluster)",
                                    .name = "restores"},
                                   {}},
    .sort = sort_restores,
    .derive = flag_missing_backups,
};
