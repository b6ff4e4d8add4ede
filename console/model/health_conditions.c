#include "console/model/health_conditions.h"

#include "common/base/disk_account.h"
#include "console/model/backup.h"
#include "console/model/broker_status.h"
#include "console/model/clients.h"
#include "console/model/connect.h"
#include "console/model/damage.h"
#include "console/model/group_causes.h"
#include "console/model/healing.h"
#include "console/model/policy_usage.h"
#include "console/model/security.h"
#include "console/model/set_aside_report.h"
#include "console/model/transactions.h"

enum { NEARLY_FULL_PERCENT = 90 };

/* Defines the function `name`, which tests whether `condition` holds for `item`. */
#define DEFINE_TEST(name, type, item, condition)                                                   \
    static bool name(const struct type *item)                                                      \
    {                                                                                              \
        return condition;                                                                          \
    }                                                                                              \
    struct type

DEFINE_TEST(is_offline, model_partition, p, model_partition_fault(p) == MODEL_OFFLINE);
DEFINE_TEST(is_under_min_isr, model_partition, p, model_partition_fault(p) == MODEL_UNDER_MIN_ISR);

static bool is_at_min_isr(const struct model_partition *p)
{
    int64_t min_isr = p->topic->min_insync;
    return model_under_replicated(p) && p->leader != MODEL_NO_BROKER && model_known(min_isr) &&
           model_in_sync_count(p) == min_isr;
}

/* A non-preferred leader is reported only if the preferred replica could be elected. */
DEFINE_TEST(has_moved_leader, model_partition, p,
            p->leader != MODEL_NO_BROKER && !model_leader_is_preferred(p) && p->replica_count > 0 &&
                p->replicas[0].in_sync);

DEFINE_TEST(is_throttled, model_topic, t, t->throttled);
DEFINE_TEST(has_few_replicas, model_topic, t, t->advised_replicas > 0);
DEFINE_TEST(is_missing, model_broker, b, !b->alive && !b->fenced);
DEFINE_TEST(is_fenced, model_broker, b, b->fenced);
DEFINE_TEST(is_unresponsive, model_broker, b, b->alive && b->unresponsive_since_ms != 0);
DEFINE_TEST(has_full_disk, model_broker, b, broker_full_dir(b) != NULL);
DEFINE_TEST(is_slow, model_broker, b, broker_is_slow(b, SLOW_RESPONSES));
DEFINE_TEST(has_slow_disk, model_broker, b,
            broker_is_slow(b, SLOW_DISK) || (b->alive && broker_status_of(b)->hung_dir != NULL));
DEFINE_TEST(is_slow_follower, model_broker, b, broker_is_slow(b, SLOW_FOLLOWER));
DEFINE_TEST(is_idle, model_broker, b, b->idle);
DEFINE_TEST(has_failed, model_dir, d, d->error != NULL);
DEFINE_TEST(is_nearly_full, model_dir, d, model_dir_used_percent(d) > NEARLY_FULL_PERCENT);
DEFINE_TEST(has_waiting_copy, model_dir, d, d->account != NULL && d->account->waiting_bytes > 0);
DEFINE_TEST(is_in_outage, model_group, g, g->in_outage && !g->muted);

/* A group without consumers is reported only while its lag grows. */
static bool is_behind(const struct model_group *g)
{
    if (g->muted || (g->in_outage && g->progress <= MODEL_STALLED)) {
        return false;
    }
    if (g->progress == MODEL_STOPPED) {
        return g->lag_trend == MODEL_GROWING;
    }
    return g->may_be_stalled || (g->progress > MODEL_STOPPED &&
                                 (g->progress != MODEL_BELOW_START || g->member_count > 0));
}

static void describe_blocked_groups(const struct model *m, struct model_cause *out)
{
    enum { MAX_NAMED = 2 };
    int count = 0;
    for (int i = 0; i < m->group_count; i++) {
        if (is_in_outage(&m->groups[i]) && ++count <= MAX_NAMED) {
            text_add(out->symptoms, "%s%s", count == 1 ? "" : ", ", m->groups[i].group);
        }
    }
    if (count > MAX_NAMED) {
        text_add(out->symptoms, " and %s more", TEXT_COUNT(count - MAX_NAMED));
    }
    text_add(out->what, "%s %s blocked by this outage", TEXT_COUNT(count),
             count == 1 ? "group is" : "groups are");
}

static int64_t count_damage(const struct model *m, enum model_reason_id reason)
{
    int64_t count = 0;
    struct damage_cursor at = {0};
    for (const struct damaged_range *r; (r = damage_next(m, &at)) != NULL;) {
        count += damage_reason(r) == reason;
    }
    return count;
}

static int64_t count_unrepairable(const struct model *m)
{
    return count_damage(m, MODEL_REASON_UNREPAIRABLE);
}

static int64_t count_repairing(const struct model *m)
{
    return count_damage(m, MODEL_REASON_REPAIRING);
}

static int64_t count_hanging(const struct model *m)
{
    return transactions_count(m, TRANSACTION_HANGING);
}

static int64_t count_expiring(const struct model *m)
{
    return ARRAY_SUM(int64_t, item, m->security.certificates, m->security.certificate_count,
                     item->expiring);
}

static void describe_certificates(const struct model *m, struct model_cause *out)
{
    const struct model_certificate *first = security_first_expiry(m);
    ASSERT(first != NULL);
    int64_t others = count_expiring(m) - 1;
    security_describe_expiry(m, first, out->what);
    text_add(out->symptoms, "issued to %s", first->subject);
    if (others > 0) {
        text_add(out->symptoms, ", %lld more expiring", (long long)others);
    }
}

static void describe_few_replicas(const struct model *m, struct model_cause *out)
{
    int count = 0;
    out->remedy[0] = '\0';
    FOR_EACH(t, m->topics, m->topic_count) {
        if (has_few_replicas(t)) {
            text_add(out->what, "%s%s", count == 0 ? "" : " and ", t->name);
            text_add(out->remedy, "%sbarnabas topic set-replicas %s %d",
                     count == 0 ? "run: " : "; and: ", t->name, t->advised_replicas);
            count++;
        }
    }
    text_add(out->what, " %s too few replicas", count == 1 ? "has" : "have");
    text_add(out->symptoms, "%s", health_condition_of(out->reason)->cause);
}

/* Controllers send no statistics, so their state comes from the brokers too. */
static int find_doubted_clocks(const struct model *m, int32_t ids[BROKER_MAX_CLOCKS])
{
    int count = 0;
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct broker_status *s = broker_status_of(b);
        FOR_EACH(id, s->doubted_clocks, b->alive ? s->doubted_clock_count : 0) {
            if (count < BROKER_MAX_CLOCKS && !ARRAY_CONTAINS(ids, count, *id)) {
                ids[count++] = *id;
            }
        }
    }
    return count;
}

static int64_t count_doubted_clocks(const struct model *m)
{
    int32_t ids[BROKER_MAX_CLOCKS];
    return find_doubted_clocks(m, ids);
}

static void describe_doubted_clocks(const struct model *m, struct model_cause *out)
{
    int32_t ids[BROKER_MAX_CLOCKS];
    int count = find_doubted_clocks(m, ids);
    text_add(out->what, "the clock%s of node%s", text_plural(count), text_plural(count));
    for (int i = 0; i < count; i++) {
        text_add(out->what, "%s %d", i == 0 ? "" : ",", (int)ids[i]);
    }
    text_add(out->what, " %s in doubt", count == 1 ? "is" : "are");
    text_add(out->symptoms, "%s", health_condition_of(out->reason)->cause);
}

static int64_t count_interrupted(const struct model *m)
{
    return m->interrupted != NULL;
}

static void describe_interrupted(const struct model *m, struct model_cause *out)
{
    text_add(out->what, "%s", m->interrupted);
    text_format(out->remedy, "%s", m->interrupted_advice);
}

static bool is_over_limit(struct policy_usage usage)
{
    return model_known(usage.limit_bytes) && usage.disk_bytes > usage.limit_bytes;
}

static int64_t count_exceeded_policies(const struct model *m)
{
    return ARRAY_SUM(int64_t, usage, m->security.usages, m->security.usage_count,
                     is_over_limit(*usage));
}

static void describe_exceeded_policies(const struct model *m, struct model_cause *out)
{
    text_add(out->what, "topics use more disk space than their policy's total");
    FOR_EACH(usage, m->security.usages, m->security.usage_count) {
        if (is_over_limit(*usage)) {
            text_add(out->symptoms, "%s%s* has %s of %s per replica, including %s set aside",
                     out->symptoms[0] != '\0' ? "; " : "", TEXT_SAFE(usage->prefix),
                     TEXT_SIZE(usage->disk_bytes), TEXT_SIZE(usage->limit_bytes),
                     TEXT_SIZE(usage->set_aside_bytes));
        }
    }
}

static const struct health_condition table[MODEL_REASON_COUNT] = {
    [MODEL_REASON_NONE] =
        {.name = "", .severity = MODEL_HEALTH_OK, .what = "", .cause = "", .advice = ""},
    [MODEL_REASON_UNREACHABLE] = {.name = "",
                                  .severity = MODEL_HEALTH_CRITICAL,
                                  .what = "no broker is responding",
                                  .cause = "",
                                  .advice = "check brokers and network"},
    [MODEL_REASON_OFFLINE] = {.name = "offline",
                              .severity = MODEL_HEALTH_CRITICAL,
                              .what = "partitions offline",
                              .cause = "all in-sync replicas are down",
                              .advice = "start a broker from the ISR",
                              .view = "partitions",
                              .of_partition = is_offline,
                              .is_symptom = true},
    [MODEL_REASON_UNDER_MIN_ISR] = {.name = "under min ISR",
                                    .severity = MODEL_HEALTH_CRITICAL,
                                    .what = "partitions under min ISR",
                                    .cause = "followers are down or slow; acks=all writes fail",
                                    .advice = "restore the missing followers",
                                    .view = "partitions",
                                    .of_partition = is_under_min_isr,
                                    .is_symptom = true},
    [MODEL_REASON_NO_QUORUM] = {.name = "",
                                .severity = MODEL_HEALTH_CRITICAL,
                                .what = "no quorum leader",
                                .cause = "too few controllers are running; metadata cannot change",
                                .advice = "start controllers",
                                .view = "quorum",
                                .unfiltered = true,
                                .is_symptom = true},
    [MODEL_REASON_CONFLICT] =
        {.name = "in conflict",
         .severity = MODEL_HEALTH_CRITICAL,
         .what = "replicas in conflict with their leader",
         .cause = "the leader lacks committed records, as after a restore from an old copy",
         .advice = "see Backup and restore in the operations guide",
         .view = "partitions",
         .count = damage_count_conflicts,
         .describe = damage_describe_conflicts},
    [MODEL_REASON_UNREPAIRABLE] = {.name = "unrepairable",
                                   .severity = MODEL_HEALTH_CRITICAL,
                                   .what = "ranges damaged beyond repair",
                                   .cause =
                                       "no reachable replica has an intact copy; reads there fail",
                                   .advice = "see: barnabas partition list-damage",
                                   .view = "damage",
                                   .count = count_unrepairable,
                                   .describe_each = damage_causes},
    [MODEL_REASON_DIR_FAILED] = {.name = "failed",
                                 .severity = MODEL_HEALTH_WARNING,
                                 .what = "log dirs failed",
                                 .cause = "a disk has failed or is full",
                                 .advice = "check the broker's log",
                                 .view = "log-dirs",
                                 .of_dir = has_failed,
                                 .is_symptom = true},
    [MODEL_REASON_MISSING] = {.name = "missing",
                              .severity = MODEL_HEALTH_WARNING,
                              .what = "brokers missing",
                              .cause =
                                  "replicas are assigned to a broker that is not in the cluster",
                              .advice = "start the missing brokers",
                              .view = "brokers",
                              .of_broker = is_missing,
                              .is_symptom = true},
    [MODEL_REASON_FENCED] = {.name = "fenced",
                             .severity = MODEL_HEALTH_WARNING,
                             .what = "brokers fenced",
                             .cause = "the controller gets no heartbeats from these brokers",
                             .advice = "start brokers or check logs",
                             .view = "brokers",
                             .of_broker = is_fenced,
                             .is_symptom = true},
    [MODEL_REASON_UNRESPONSIVE] = {.name = "unresponsive",
                                   .severity = MODEL_HEALTH_WARNING,
                                   .what = "brokers unresponsive",
                                   .cause = "a registered broker is not responding to this console",
                                   .advice = "check brokers and network",
                                   .view = "brokers",
                                   .of_broker = is_unresponsive,
                                   .is_symptom = true},
    [MODEL_REASON_DISK_FULL] = {.name = "full",
                                .severity = MODEL_HEALTH_WARNING,
                                .what = "brokers full",
                                .cause = "a log directory has no space left, so it takes no writes",
                                .advice = "free space, lower retention or move replicas",
                                .view = "brokers",
                                .of_broker = has_full_disk,
                                .is_symptom = true},
    [MODEL_REASON_SLOW_BROKER] = {.name = "slow",
                                  .severity = MODEL_HEALTH_WARNING,
                                  .what = "brokers slow",
                                  .cause = "a broker keeps taking over a second to respond",
                                  .advice = "check the CPU, memory and network of the broker",
                                  .view = "brokers",
                                  .of_broker = is_slow,
                                  .is_symptom = true},
    [MODEL_REASON_SLOW_DISK] = {.name = "slow-disk",
                                .severity = MODEL_HEALTH_WARNING,
                                .what = "brokers disk-bound",
                                .cause = "writing to a log directory takes too long",
                                .advice = "check the disk and what else uses it",
                                .view = "brokers",
                                .of_broker = has_slow_disk,
                                .is_symptom = true},
    [MODEL_REASON_SLOW_FOLLOWER] = {.name = "lagging",
                                    .severity = MODEL_HEALTH_WARNING,
                                    .what = "followers slow",
                                    .cause =
                                        "an in-sync follower lags, which delays acks=all writes",
                                    .advice = "check the follower's disk and network",
                                    .view = "brokers",
                                    .of_broker = is_slow_follower,
                                    .is_symptom = true},
    [MODEL_REASON_AT_MIN_ISR] = {.name = "at min ISR",
                                 .severity = MODEL_HEALTH_WARNING,
                                 .what = "partitions at min ISR",
                                 .cause = "acks=all writes will fail if one more replica is lost",
                                 .advice = "do not stop any broker",
                                 .view = "partitions",
                                 .of_partition = is_at_min_isr,
                                 .is_symptom = true},
    [MODEL_REASON_OUT_OF_SYNC] = {.name = "out of sync",
                                  .severity = MODEL_HEALTH_WARNING,
                                  .what = "partitions out of sync",
                                  .cause = "a follower is down or cannot keep up with its leader",
                                  .advice = "check the follower lag",
                                  .view = "partitions",
                                  .of_partition = model_under_replicated,
                                  .is_symptom = true},
    [MODEL_REASON_REPAIRING] = {.name = "repairing",
                                .severity = MODEL_HEALTH_WARNING,
                                .what = "ranges being repaired",
                                .cause = "stored records failed their checksum",
                                .advice = "check the disk for errors",
                                .view = "damage",
                                .count = count_repairing,
                                .describe_each = damage_causes},
    [MODEL_REASON_VOTER_UNRESPONSIVE] = {.name = "unresponsive",
                                         .severity = MODEL_HEALTH_WARNING,
                                         .what = "voters unresponsive",
                                         .cause =
                                             "a controller is down or stuck; the quorum is at risk",
                                         .advice = "start these controllers",
                                         .view = "quorum",
                                         .of_voter = model_voter_is_unresponsive},
    [MODEL_REASON_VOTER_BEHIND] = {.name = "lagging",
                                   .severity = MODEL_HEALTH_WARNING,
                                   .what = "quorum voters lagging",
                                   .cause = "a controller's disk or network may be slow",
                                   .advice = "check the controllers' disks",
                                   .view = "quorum",
                                   .of_voter = model_voter_is_behind},
    [MODEL_REASON_CERTIFICATE] = {.name = "",
                                  .severity = MODEL_HEALTH_WARNING,
                                  .what = "certificates expiring",
                                  .cause = "new connections fail once a certificate has expired",
                                  .advice = "renew the certificate and reload the keystore",
                                  .view = "certificates",
                                  .unfiltered = true,
                                  .count = count_expiring,
                                  .describe = describe_certificates},
    [MODEL_REASON_DIR_FULL] = {.name = "nearly full",
                               .severity = MODEL_HEALTH_WARNING,
                               .what = "disks nearly full",
                               .cause = "a volume is over 90% full; writes fail when it fills up",
                               .advice = "free space or move replicas",
                               .view = "log-dirs",
                               .of_dir = is_nearly_full,
                               .is_symptom = true},
    [MODEL_REASON_SPACE_WAIT] =
        {.name = "waiting for space",
         .severity = MODEL_HEALTH_WARNING,
         .what = "disks too full for a move or restore",
         .cause = "the copy waits, so that producers keep their space",
         .advice = "free space or cancel the work; see: barnabas broker list-dirs",
         .view = "log-dirs",
         .of_dir = has_waiting_copy},
    [MODEL_REASON_REMOTE_STORAGE] =
        {.name = "failing",
         .severity = MODEL_HEALTH_WARNING,
         .what = "tiering brokers failing",
         .cause = "remote reads fail, and local logs grow until copying resumes",
         .advice = "check the object store, the rsm.config.* settings and " TIERING_METADATA_TOPIC,
         .view = "brokers",
         .of_broker = tiering_broker_is_failing,
         .describe = tiering_describe_brokers},
    [MODEL_REASON_TIERING] = {.name = "",
                              .severity = MODEL_HEALTH_WARNING,
                              .what = "partitions failing to tier",
                              .cause = "segments are not copied to remote storage or not deleted",
                              .advice = "check the leader's log and its free disk space",
                              .view = "topics",
                              .unfiltered = true,
                              .count = tiering_count_failing_partitions,
                              .describe = tiering_describe_partitions},
    [MODEL_REASON_BACKUP] = {.name = "",
                             .severity = MODEL_HEALTH_WARNING,
                             .what = "backup problems",
                             .cause =
                                 "backups are late, damaged or stopped, or a restore is failing",
                             .advice = "see: barnabas backup status",
                             .view = "backups",
                             .unfiltered = true,
                             .count = backup_count_problems,
                             .describe_each = backup_describe_problems},
    [MODEL_REASON_HANGING] =
        {.name = "hanging",
         .severity = MODEL_HEALTH_WARNING,
         .what = "transactions hanging",
         .cause = "no coordinator will end them; read_committed consumers are blocked",
         .advice = "see: barnabas transaction list",
         .view = "transactions",
         .count = count_hanging,
         .describe = transactions_describe_hanging},
    [MODEL_REASON_FEW_REPLICAS] = {.name = "too few replicas",
                                   .severity = MODEL_HEALTH_WARNING,
                                   .what = "internal topics with too few replicas",
                                   .cause =
                                       "a broker failure can lose offsets or other cluster state",
                                   .advice = "raise their replication factor",
                                   .view = "topics",
                                   .of_topic = has_few_replicas,
                                   .describe = describe_few_replicas},
    [MODEL_REASON_CLOCK] = {.name = "",
                            .severity = MODEL_HEALTH_WARNING,
                            .what = "clocks in doubt",
                            .cause = "after a jump or a disagreement, data may expire late",
                            .advice =
                                "correct the clock, or confirm it: barnabas cluster alter-config "
                                "clock.confirmed.time.ms=$(date +%s000)",
                            .view = "brokers",
                            .unfiltered = true,
                            .count = count_doubted_clocks,
                            .describe = describe_doubted_clocks},
    [MODEL_REASON_UNEXPLAINED] = {.name = "unexplained",
                                  .severity = MODEL_HEALTH_WARNING,
                                  .what = "set-aside items unexplained",
                                  .cause = "they may be the last copy of their records",
                                  .advice = "see the reasons with: barnabas set-aside list",
                                  .view = "set-aside",
                                  .count = set_aside_count_unexplained,
                                  .describe = set_aside_describe_cause},
    [MODEL_REASON_OVER_POLICY] = {.name = "",
                                  .severity = MODEL_HEALTH_WARNING,
                                  .what = "policies over their totals",
                                  .cause =
                                      "active segments and set-aside data add to retention.bytes",
                                  .advice = "purge deleted topics, lower segment.bytes, or raise "
                                            "total.retention.bytes; see: barnabas policy list",
                                  .view = "policies",
                                  .unfiltered = true,
                                  .count = count_exceeded_policies,
                                  .describe = describe_exceeded_policies},
    [MODEL_REASON_CONNECT_UNAVAILABLE] = {.name = "",
                                          .severity = MODEL_HEALTH_WARNING,
                                          .what = "Connect clusters unavailable",
                                          .cause = "the state of their connectors is unknown",
                                          .advice = "check the workers",
                                          .view = "connectors",
                                          .unfiltered = true,
                                          .count = connect_count_unavailable,
                                          .describe = connect_describe_unavailable},
    [MODEL_REASON_CONNECTOR_FAILED] = {.name = "failed",
                                       .severity = MODEL_HEALTH_WARNING,
                                       .what = "connectors failed",
                                       .cause = "Kafka Connect does not restart a failed task",
                                       .advice = "see: barnabas connector list",
                                       .view = "connectors",
                                       .count = connect_count_failed,
                                       .describe_each = connect_describe_failed},
    [MODEL_REASON_GROUP_OUTAGE] = {.name = "blocked",
                                   .severity = MODEL_HEALTH_OK,
                                   .what = "groups blocked by an outage",
                                   .cause =
                                       "a partition that they consume or commit to is unavailable",
                                   .advice = "their consumers resume when the outage ends",
                                   .view = "groups",
                                   .of_group = is_in_outage,
                                   .describe = describe_blocked_groups},
    [MODEL_REASON_HEALING] = {.name = "",
                              .severity = MODEL_HEALTH_OK,
                              .what = "self-healing notices",
                              .cause = "the controller has replicas to move, or is paused",
                              .advice = "see: barnabas healing describe",
                              .view = "self-healing",
                              .unfiltered = true,
                              .count = model_count_healing,
                              .describe_each = model_healing_causes},
    [MODEL_REASON_INTERRUPTED] = {.name = "",
                                  .severity = MODEL_HEALTH_OK,
                                  .what = "changes interrupted",
                                  .cause = "a change was stopped, or its console was closed",
                                  .advice = "see: barnabas change list",
                                  .view = "changes",
                                  .unfiltered = true,
                                  .count = count_interrupted,
                                  .describe = describe_interrupted},
    [MODEL_REASON_GROUP_BEHIND] = {.name = "falling behind",
                                   .severity = MODEL_HEALTH_OK,
                                   .what = "groups falling behind",
                                   .cause = "consumers are stuck or slower than producers",
                                   .advice = "see: barnabas group list",
                                   .view = "groups",
                                   .of_group = is_behind,
                                   .describe_each = model_group_causes},
    [MODEL_REASON_FLOODING] = {.name = "",
                               .severity = MODEL_HEALTH_OK,
                               .what = "brokers flooded",
                               .cause = "one client causes most of a busy broker's load",
                               .advice = "if it harms other clients, set a quota",
                               .view = "clients",
                               .unfiltered = true,
                               .count = clients_count_floods,
                               .describe = clients_describe_floods},
    [MODEL_REASON_IDLE] = {.name = "idle",
                           .severity = MODEL_HEALTH_OK,
                           .what = "brokers idle",
                           .cause = "a broker is new, drained or evacuated",
                           .advice = "give them replicas or leaders, or remove them",
                           .view = "brokers",
                           .of_broker = is_idle,
                           .is_symptom = true},
    [MODEL_REASON_NOT_PREFERRED] = {.name = "moved",
                                    .severity = MODEL_HEALTH_OK,
                                    .what = "leaders not preferred",
                                    .cause = "leadership moved while a broker was down",
                                    .advice = "press e, or run: barnabas partition elect",
                                    .view = "partitions",
                                    .of_partition = has_moved_leader},
    [MODEL_REASON_THROTTLED] = {.name = "throttled",
                                .severity = MODEL_HEALTH_OK,
                                .what = "topics throttled",
                                .cause =
                                    "a replication throttle is set and slows follower recovery",
                                .advice = "remove it with: barnabas cluster throttle off",
                                .view = "topics",
                                .of_topic = is_throttled},
    [MODEL_REASON_REASSIGNING] = {.name = "moving",
                                  .severity = MODEL_HEALTH_OK,
                                  .what = "partitions moving",
                                  .cause = "a partition reassignment is in progress",
                                  .advice = "see: barnabas partition list-reassignments",
                                  .view = "reassignments",
                                  .of_partition = model_is_reassigning},
    [MODEL_REASON_SET_ASIDE] = {.name = "",
                                .severity = MODEL_HEALTH_OK,
                                .what = "items set aside",
                                .cause = "brokers keep stray replicas or discarded records",
                                .advice = "see: barnabas set-aside list",
                                .view = "set-aside",
                                .unfiltered = true,
                                .count = set_aside_count_kept,
                                .describe = set_aside_describe_cause},
    [MODEL_REASON_UNREAD] =
        {.name = "", .severity = MODEL_HEALTH_UNKNOWN, .what = "", .cause = "", .advice = ""},
};

const struct health_condition *health_condition_of(enum model_reason_id id)
{
    ASSERT((int)id >= 0 && id < MODEL_REASON_COUNT && table[id].what != NULL);
    return &table[id];
}
