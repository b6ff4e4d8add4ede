/* Describes missed backup targets, the findings of the checks, and failing restores. */
#include "console/core/health/condition_causes.h"

#include "console/base/time_format.h"
#include "console/core/snapshot/storage/backup.h"

static void describe_check(const char *topic, const struct model_partition *p,
                           struct model_cause *c)
{
    const struct partition_backup_health *h = backup_health_at(p);
    bool is_damaged = h->state == BACKUP_STATE_DAMAGED;
    if (backup_check_needs_attention(h->state, p->backup->target_ms)) {
        c->severity = MODEL_HEALTH_WARNING;
    }
    text_add(c->what, "the backup of %s-%d %s", topic, (int)p->partition,
             is_damaged ? "is damaged" : "has no recent check");
    text_add(c->symptoms, "%s", text_or(h->message, ""));
    cause_add_partition(c, topic, p->partition);
    if (!is_damaged) {
        text_add(c->remedy, "check the object store, and the log of broker %d", (int)p->leader);
        cause_add_broker(c, p->leader);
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
    const struct partition_backup_health *h = backup_health_at(sum.lost);
    const char *at = time_format_utc(h->loss_point_ms, TEXT_BUFFER);
    c->severity = MODEL_HEALTH_WARNING;
    text_add(c->what, "%s has lost backed-up records in %d partition%s", topic, sum.lost_count,
             text_plural(sum.lost_count));
    text_add(c->symptoms, "the points up to %sZ keep offsets %s to %s of partition %d", at,
             TEXT_NUMBER(h->loss_start_offset),
             TEXT_NUMBER(h->loss_end_offset > 0 ? h->loss_end_offset - 1 : MODEL_UNKNOWN),
             (int)sum.lost->partition);
    cause_add_partition(c, topic, sum.lost->partition);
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
        text_add(
            c++->what,
            "the backup history is not guaranteed while a broker of Apache Kafka is registered");
    }
    if (sum.unknown_objects > 0) {
        *c = NOTICE;
        text_add(c++->what,
                 "the store keeps %s unknown object%s in the topic's folder, which neither the log "
                 "nor its backup history names",
                 TEXT_COUNT(sum.unknown_objects), text_plural(sum.unknown_objects));
    }
    return (int)(c - out);
}

/* Describes the first warning of any topic. Returns false if there is none. */
static bool find_warning(const struct model *m, struct model_cause *out)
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

int backup_describe_problems(const struct model *m, const struct model_reason *r,
                             struct model_cause *out)
{
    struct model_cause blank = {
        .reason = r->id, .severity = r->severity, .remedy = "see: barnabas backup describe"};
    struct model_cause *c = out;
    int missed = 0;
    int failing = 0;
    if (backup_foreign_owner(m) != NULL) {
        *c = blank;
        text_add(c->what, "cluster %s owns the key prefix", backup_foreign_owner(m));
        text_add(c->symptoms, "nothing is tiered, backed up or deleted in remote storage");
        text_format(
            c++->remedy,
            "if that cluster is gone for good, run: barnabas backup claim --confirm cluster");
    }
    FOR_EACH(t, m->topics, m->topic_count) {
        if (!t->is_idle && backup_misses_target(backup_totals_of(t)) && missed++ == 0) {
            *c = blank;
            text_add(c->symptoms, "a restore of %s would lack the last %s", t->name,
                     TEXT_AGE(backup_totals_of(t).exposure_ms.number));
            cause_add_object(c, CAUSE_TOPIC, t->name, 0);
        }
    }
    if (missed > 0) {
        text_add(c++->what, "%d %s backup target", missed,
                 missed == 1 ? "topic misses its" : "topics miss their");
    }
    c += find_warning(m, c);
    FOR_EACH(restore, m->restores, m->restore_count) {
        if (restore->error != NULL && failing++ == 0) {
            *c = blank;
            text_add(c->what, "the %s of %s is failing", restore->is_done ? "take-over" : "restore",
                     restore->topic);
            cause_add_object(c, CAUSE_TOPIC, restore->topic, 0);
            text_add(c++->symptoms, "%s", restore->error);
        }
    }
    return (int)(c - out);
}

int64_t backup_count_problems(const struct model *m)
{
    struct model_cause causes[MODEL_MAX_BACKUP_CAUSES];
    return backup_describe_problems(m, &(struct model_reason){0}, causes);
}
