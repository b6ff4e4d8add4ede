#include "console/features/backups/backup_health.h"

#include "console/core/snapshot/shared_topics.h"
#include "console/features/backups/facts.h"

const struct partition_backup_health *backup_health_at(const struct model_partition *p)
{
    static const struct partition_backup_health PENDING = {.state = BACKUP_STATE_PENDING};
    return p != NULL && backup_of(p) != NULL && backup_of(p)->health != NULL ? backup_of(p)->health
                                                                             : &PENDING;
}

struct topic_backup_health backup_health_of(const struct model_topic *t)
{
    struct topic_backup_health sum = {0};
    FOR_EACH(p, t->partitions, t->partition_count) {
        const struct partition_backup_health *h = backup_health_at(p);
        const struct partition_backup_health *worst = backup_health_at(sum.worst);
        if (backup_of(p) == NULL) {
            continue;
        }
        sum.state = MAX(sum.state, h->state);
        sum.unknown_objects += MIN(MAX(h->unknown_objects, 0), INT32_MAX);
        sum.is_history_at_risk |= h->is_history_at_risk;
        sum.worst = h->state > worst->state ? p : sum.worst;
        /* The oldest loss comes first, because a purge also gives up all earlier points. */
        if (h->loss_point_ms > 0 &&
            (sum.lost == NULL || h->loss_point_ms < backup_health_at(sum.lost)->loss_point_ms)) {
            sum.lost = p;
        }
        sum.lost_count += h->loss_point_ms > 0;
    }
    return sum;
}

int64_t backup_health_check_age_ms(const struct model *m, const struct model_topic *t)
{
    int64_t age_ms = MODEL_NONE;
    FOR_EACH(p, t->partitions, t->partition_count) {
        if (backup_of(p) == NULL) {
            continue;
        }
        int64_t checked_ms = backup_health_at(p)->checked_ms;
        if (checked_ms == 0) {
            return MODEL_UNKNOWN;
        }
        age_ms = MAX(MAX(age_ms, 0), model_sampled_ms(m, p, p->sampled_ms) - checked_ms);
    }
    return age_ms;
}

bool backup_health_is_quiet(const struct model_partition *p)
{
    return backup_health_at(p)->state <= BACKUP_STATE_PENDING &&
           backup_health_at(p)->loss_point_ms == 0;
}
