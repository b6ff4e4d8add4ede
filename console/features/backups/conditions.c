/* Describes missed backup targets, the findings of the checks, and failing restores. */
#include "console/base/time_format.h"
#include "console/features/backups/facts.h"

static void describe_check(const char *topic, const struct model_partition *p,
                           struct model_cause *c)
{
    const struct partition_backup_health *h = backup_health_at(p);
    bool is_damaged = h->state == BACKUP_STATE_DAMAGED;
    if (backup_check_needs_attention(h->state, backup_of(p)->target_ms)) {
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
    static const struct model_cause NOTICE = {.severity = MODEL_HEALTH_OK};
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
    if (find_warning(m, c)) {
        c++->reason = r->id;
    }
    FOR_EACH(restore, backup_restores(m)->items, backup_restores(m)->count) {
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

static int64_t backup_count_problems(const struct model *m)
{
    struct model_cause causes[BACKUP_MAX_CAUSES];
    return backup_describe_problems(m, &(struct model_reason){0}, causes);
}

static bool lacks_backup(const struct model_topic *t)
{
    return backup_facts_of_topic(t)->lacks_backup;
}

static void describe_missing_backups(const struct model *m, struct model_cause *out)
{
    const struct model_topic *first = ARRAY_FIND(t, m->topics, m->topic_count, lacks_backup(t));
    int others = ARRAY_SUM(int, t, m->topics, m->topic_count, lacks_backup(t)) - 1;
    ASSERT(first != NULL);
    text_add(out->what, "topic %s %s no backup", first->name,
             others > 0 ? TEXT_FORMAT("and %d more have", others) : "has");
    text_add(out->symptoms, "other topics have one; a target of -1 says that none is wanted");
    text_format(out->remedy, "run: %s",
                others > 0 ? "barnabas cluster alter remote.backup.target.ms=15m"
                           : TEXT_FORMAT("barnabas topic alter %s remote.backup.target.ms=15m",
                                         first->name));
}

/* clang-format off */
const struct health_condition backup_conditions[] = {
    {.after = MODEL_REASON_TIERING,
        .key = "backup_problem", .severity = MODEL_HEALTH_WARNING,
        .what = "backup problems",
        .cause = "backups are late, damaged or stopped, or a restore is failing",
        .advice = "see: barnabas backup describe",
        .view = "backups", .unfiltered = true,
        .count = backup_count_problems, .describe_each = backup_describe_problems,
        .alerts[0] = {.name = "BarnabasBackupOverdue", .duration = "2m",
            .expr = "barnabas_backup_overdue_partitions > 0",
            .summary = "{{ $value }} partition(s) of {{ $labels.topic }} on "
                "{{ $labels.instance }} miss their backup target.",
            .runbook = "Records older than the topic's `remote.backup.target.ms` could not be "
                "restored if all disks were lost. Producers are not affected. Check for a "
                "failing object store, a low `remote.log.manager.copy.max.bytes.per.second`, a "
                "damaged segment, and an open transaction, which holds back all later records. "
                "The alert also fires during the first backup of a large topic."},
        .alerts[1] = {.name = "BarnabasBackupUnverified", .duration = "5m",
            .expr = "barnabas_backup_unverified_partitions > 0",
            .summary = "The backup of {{ $value }} partition(s) of {{ $labels.topic }} is "
                "damaged, or {{ $labels.instance }} cannot check it.",
            .runbook = "The leader's [check of the store](backup.md#what-ok-means) has found an "
                "object missing or damaged, or has not succeeded recently. `barnabas backup "
                "describe` names the object or the store's error, and the remedy."},
        .alerts[2] = {.name = "BarnabasBackupHasLostRecords", .duration = "2m",
            .expr = "barnabas_backup_loss_partitions > 0",
            .summary = "{{ $value }} partition(s) of {{ $labels.topic }} on "
                "{{ $labels.instance }} have lost records that their backup still has.",
            .runbook = "A replica that lacked backed-up records has become the leader. The "
                "backup keeps the last restore point before that loss. `barnabas backup describe` "
                "gives the commands that restore the point under another name, and that give it "
                "up."}},
    {.after = MODEL_REASON_TWO_VOTERS,
        .key = "backup_missing", .severity = MODEL_HEALTH_WARNING,
        .what = "topics without a backup",
        .cause = "other topics have a backup target, but these were given none",
        .advice = "set remote.backup.target.ms for them or for the cluster; -1 means no backup",
        .view = "topics", .name = "no backup",
        .of_topic = lacks_backup, .describe = describe_missing_backups,
        .no_alert = "No metric has the configs of topics."},
    {.after = MODEL_REASON_CLOCK_UNCONFIRMED,
        .key = "topics_lost", .severity = MODEL_HEALTH_WARNING,
        .what = "topics lost with metadata",
        .cause = "the metadata is older than the backup, as after a revert to a snapshot",
        .advice = "take their ids from barnabas topic list --deleted; run backup restore ID, and "
            "then topic purge ID",
        .no_alert = "No metric counts them."},
    {.after = MODEL_REASON_CLOCK_UNCONFIRMED,
        .key = "deleted_backup_incomplete", .severity = MODEL_HEALTH_WARNING,
        .what = "deleted topics not fully backed up",
        .cause = "the last upload was not confirmed, and no complete copy is held",
        .advice = "take their ids from barnabas topic list --deleted; restore those that you need, "
            "and then run topic purge ID",
        .no_alert = "No metric counts them."},
    {},
};
/* clang-format on */
