#include "console/model/snapshot/backup_health.h"

#include "console/model/snapshot/backup.h"
#include "console/model/snapshot/shared_topics.h"
#include "console/base/time_format.h"

static const struct partition_backup_health *health_of(const struct model_partition *p)
{
    static const struct partition_backup_health PENDING = {.state = BACKUP_STATE_PENDING};
    return p != NULL && p->backup != NULL && p->backup->health != NULL ? p->backup->health
                                                                       : &PENDING;
}

struct topic_backup_health backup_health_of(const struct model_topic *t)
{
    struct topic_backup_health sum = {0};
    FOR_EACH(p, t->partitions, t->partition_count) {
        const struct partition_backup_health *h = health_of(p);
        const struct partition_backup_health *worst = health_of(sum.worst);
        if (p->backup == NULL) {
            continue;
        }
        sum.state = MAX(sum.state, h->state);
        sum.unknown_objects += MIN(MAX(h->unknown_objects, 0), INT32_MAX);
        sum.is_history_at_risk |= h->is_history_at_risk;
        sum.worst = h->state > worst->state ? p : sum.worst;
        /* The oldest loss comes first, because a purge also gives up all earlier points. */
        if (h->loss_point_ms > 0 &&
            (sum.lost == NULL || h->loss_point_ms < health_of(sum.lost)->loss_point_ms)) {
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
        if (p->backup == NULL) {
            continue;
        }
        int64_t checked_ms = health_of(p)->checked_ms;
        if (checked_ms == 0) {
            return MODEL_UNKNOWN;
        }
        age_ms = MAX(MAX(age_ms, 0), model_sampled_ms(m, p, p->sampled_ms) - checked_ms);
    }
    return age_ms;
}

bool backup_health_is_quiet(const struct model_partition *p)
{
    return health_of(p)->state <= BACKUP_STATE_PENDING && health_of(p)->loss_point_ms == 0;
}

static void describe_check(const char *topic, const struct model_partition *p,
                           struct model_cause *c)
{
    const struct partition_backup_health *h = health_of(p);
    bool is_damaged = h->state == BACKUP_STATE_DAMAGED;
    if (backup_check_needs_attention(h->state, p->backup->target_ms)) {
        c->severity = MODEL_HEALTH_WARNING;
    }
    text_add(c->what, "the backup of %s-%d %s", topic, (int)p->partition,
             is_damaged ? "is damaged" : "has no recent check");
    text_add(c->symptoms, "%s", text_or(h->message, ""));
    if (!is_damaged) {
        text_add(c->remedy, "check the object store, and the log of broker %d", (int)p->leader);
    } else if (h->purge_before_ms > 0) {
        text_add(c->remedy,
                 "put the object back, or restore what you need and give up all earlier points: "
                 "barnabas backup purge %s "
                 "--before %sZ",
                 topic, time_format_utc(h->purge_before_ms, TEXT_BUFFER));
    } else {
        text_add(c->remedy,
                 "the brokers upload what they still have; if this lasts, put back the objects "
                 "named by: barnabas backup list %s --verify",
                 topic);
    }
}

static void describe_loss(const char *topic, struct topic_backup_health sum, struct model_cause *c)
{
    const struct partition_backup_health *h = health_of(sum.lost);
    const char *at = time_format_utc(h->loss_point_ms, TEXT_BUFFER);
    c->severity = MODEL_HEALTH_WARNING;
    text_add(c->what, "%s has lost backed-up records in %d partition%s", topic, sum.lost_count,
             text_plural(sum.lost_count));
    text_add(c->symptoms, "the points up to %sZ keep offsets %s to %s of partition %d", at,
             TEXT_NUMBER(h->loss_start_offset),
             TEXT_NUMBER(h->loss_end_offset > 0 ? h->loss_end_offset - 1 : MODEL_UNKNOWN),
             (int)sum.lost->partition);
    text_add(c->remedy,
             "run: barnabas backup restore %s --at %sZ --as NAME; then give up that point and all "
             "earlier ones: barnabas backup purge %s --before %sZ",
             topic, at, topic, time_format_utc(h->loss_point_ms + 1, TEXT_BUFFER));
}

int backup_health_describe(const struct model_topic *t, struct model_cause out[BACKUP_MAX_FINDINGS])
{
    static const struct model_cause NOTICE = {.reason = MODEL_REASON_BACKUP,
                                              .severity = MODEL_HEALTH_OK};
    struct topic_backup_health sum = backup_health_of(t);
    struct model_cause *c = out;
    if (sum.lost != NULL) {
        *c = NOTICE;
        describe_loss(t->name, sum, c++);
    }
    if (sum.worst != NULL) {
        *c = NOTICE;
        describe_check(t->name, sum.worst, c++);
    }
    if (sum.is_history_at_risk) {
        *c = NOTICE;
        text_add(c++->what, "the history is not guaranteed while a broker of Apache Kafka or "
                            "Barnabas 0.10.0 is registered");
    }
    if (sum.unknown_objects > 0) {
        *c = NOTICE;
        text_add(c++->what,
                 "the store keeps %s unknown object%s in the topic's folder, which neither the log "
                 "nor its history names",
                 TEXT_COUNT(sum.unknown_objects), text_plural(sum.unknown_objects));
    }
    return (int)(c - out);
}

bool backup_health_find_warning(const struct model *m, struct model_cause *out)
{
    int count = 0;
    FOR_EACH(t, m->topics, m->topic_count) {
        struct model_cause findings[BACKUP_MAX_FINDINGS];
        if (!t->is_idle && backup_health_describe(t, findings) > 0 &&
            findings[0].severity == MODEL_HEALTH_WARNING && count++ == 0) {
            *out = findings[0];
        }
    }
    if (count > 1) {
        text_add(out->what, " (`backup describe` lists %d more topic%s)", count - 1,
                 text_plural(count - 1));
    }
    return count > 0;
}
