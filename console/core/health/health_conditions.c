#include "console/core/health/health_conditions.h"

#include "common/base/disk_account.h"
#include "common/base/guides.h"
#include "common/base/runbooks.h"
#include "common/wire/node_conditions.h"
#include "common/wire/state_topic.h"
#include "console/base/time_format.h"
#include "console/core/feature.h"
#include "console/core/health/client_failures.h"
#include "console/core/health/group_causes.h"
#include "console/core/health/voters.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/security.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/transactions.h"

#define QUOTE(text)          #text
#define NUMBER(macro)        QUOTE(macro)
#define MINUTES(macro)       QUOTE(macro) "m"
#define SHARE_DISCARDS       "barnabas_share_group_records_total{event=\"discarded\"}"
#define SHARE_RECORDS(event)                                                                       \
    "sum by (job, group) (increase(barnabas_share_group_records_total{event=\"" event "\"}[5m]))"

DEFINE_TEST(is_offline, model_partition, p, model_partition_fault(p) == MODEL_OFFLINE);
DEFINE_TEST(has_acks_one_at_risk, model_topic, t, t->has_acks_one_at_risk);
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
DEFINE_TEST(has_unsafe_cleanup, model_topic, t, t->unsafe_cleanup != 0);
DEFINE_TEST(is_missing, model_broker, b, !b->alive && !b->fenced);
DEFINE_TEST(is_fenced, model_broker, b, b->fenced);
DEFINE_TEST(is_unresponsive, model_broker, b, b->alive && b->unresponsive_since_ms != 0);
DEFINE_TEST(has_full_disk, model_broker, b, broker_full_dir(b) != NULL);
DEFINE_TEST(is_slow, model_broker, b, broker_is_slow(b, SLOW_RESPONSES));
DEFINE_TEST(has_slow_disk, model_broker, b,
            broker_is_slow(b, SLOW_DISK) || broker_hung_dir(b) != NULL);
DEFINE_TEST(blocks_writes, model_broker, b, broker_status_of(b)->unwritable > 0);
DEFINE_TEST(is_slow_follower, model_broker, b, broker_is_slow(b, SLOW_FOLLOWER));
DEFINE_TEST(is_idle, model_broker, b, b->idle);
DEFINE_TEST(has_failed, model_dir, d, d->error != NULL);
DEFINE_TEST(is_nearly_full, model_dir, d, model_dir_used_percent(d) > HEALTH_DISK_PERCENT);
DEFINE_TEST(has_waiting_copy, model_dir, d, d->account != NULL && d->account->waiting_bytes > 0);
DEFINE_TEST(is_in_outage, model_group, g, g->in_outage && !g->muted);

static void describe_blocked_groups(const struct model *m, struct model_cause *out)
{
    enum { MAX_NAMED = 2 };
    int count = 0;
    for (int i = 0; i < m->group_count; i++) {
        if (is_in_outage(&m->groups[i]) && ++count <= MAX_NAMED) {
            text_add(out->symptoms, "%s%s", count == 1 ? "" : ", ", m->groups[i].group);
            out->group = count == 1 ? m->groups[i].group : NULL;
        }
    }
    out->diagnosis = group_diagnosis_name(GROUP_CAUSE_UNAVAILABLE);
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
    cause_add_broker(out, first->broker);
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
            char *command = TEXT_FORMAT("barnabas topic alter %s --replication-factor %d", t->name,
                                        t->advised_replicas);
            text_add(out->what, "%s%s", count == 0 ? "" : " and ", t->name);
            if (count++ == 0) {
                cause_propose(out, ADVICE_ADD_REPLICAS, "run", command);
            } else {
                advice_add(out->remedy, "; and: %s", command);
            }
        }
    }
    text_add(out->what, " %s too few replicas", count == 1 ? "has" : "have");
    text_add(out->symptoms, "%s", health_condition_of(out->reason)->cause);
}

static int describe_unsafe_cleanup(const struct model *m, const struct model_reason *r,
                                   struct model_cause *out)
{
    int count = 0;
    FOR_EACH(t, m->topics, m->topic_count) {
        if (!has_unsafe_cleanup(t) || count == MODEL_MAX_CAUSES_EACH) {
            continue;
        }
        const struct state_topic *topic = state_topic_find(t->name);
        struct model_cause *c = &out[count++];
        *c = (struct model_cause){r->id, r->severity, .since_ms = r->since_ms};
        text_add(c->what, "%s can lose %s", t->name, topic->contents);
        text_add(c->symptoms, "it has");
        char *command = TEXT_FORMAT("barnabas topic alter %s", t->name);
        for (int id = 0; id < CLEANUP_SETTINGS; id++) {
            if ((t->unsafe_cleanup >> id & 1) != 0) {
                text_add(c->symptoms, " %s=%s", cleanup_setting_names[id],
                         text_or(t->cleanup[id], "(not recorded)"));
                text_add(command, " %s=%s", cleanup_setting_names[id], topic->safe_values[id]);
            }
        }
        cause_propose(c, ADVICE_ALTER_CONFIG, "run", command);
    }
    return count;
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
        cause_add_broker(out, ids[i]);
    }
    text_add(out->what, " %s in doubt", count == 1 ? "is" : "are");
    text_add(out->symptoms, "%s", health_condition_of(out->reason)->cause);
}

static void describe_failures(const struct model *m, struct model_cause *out)
{
    const struct model_client_failure *f = client_failures_worst(m, out->reason);
    text_add(out->what, "%s", health_condition_of(out->reason)->what);
    if (f != NULL) {
        client_failure_describe(m, f, health_condition_of(client_failure_condition(f))->advice,
                                out);
    }
}

/* The last report of a broker that is down cannot be acknowledged. It counts on its return. */
static bool reports_losses(const struct model_broker *b)
{
    return b->alive && broker_status_of(b)->loss_count > 0;
}

static void describe_losses(const struct model *m, struct model_cause *out)
{
    const struct broker_status *newest = NULL;
    int64_t most = 0;
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct broker_status *s = broker_status_of(b);
        if (reports_losses(b)) {
            newest = newest == NULL || s->loss_ms > newest->loss_ms ? s : newest;
            most = MAX(most, s->loss_count);
        }
    }
    ASSERT(newest != NULL);
    text_add(out->what, "loss of records");
    if (newest->loss_text != NULL) {
        text_add(out->what, " at %s",
                 time_format_near(newest->loss_ms, model_now_ms(m), TEXT_BUFFER));
        text_add(out->symptoms, "%s%s", newest->loss_text,
                 most > 1 ? TEXT_FORMAT(" (the last of %s reports)", TEXT_COUNT(most)) : "");
        cause_add_quoted(out, m, newest->loss_text);
    }
}

static bool lacks_rack(const struct model_broker *b)
{
    return b->alive && (b->rack == NULL || b->rack[0] == '\0');
}

static int64_t count_missing_racks(const struct model *m)
{
    return ARRAY_ANY(b, m->brokers, m->broker_count, b->alive && !lacks_rack(b))
               ? ARRAY_SUM(int64_t, b, m->brokers, m->broker_count, lacks_rack(b))
               : 0;
}

static void describe_missing_rack(const struct model *m, struct model_cause *out)
{
    const struct model_broker *first = ARRAY_FIND(b, m->brokers, m->broker_count, lacks_rack(b));
    ASSERT(first != NULL);
    text_add(out->what, "broker %d has no rack, although other brokers have", (int)first->id);
    cause_add_broker(out, first->id);
    text_add(out->symptoms, "%s", health_condition_of(out->reason)->cause);
}

/* A cluster of two nodes cannot do better. */
static int64_t count_missing_voters(const struct model *m)
{
    return model_count_voters(m).all == 2 &&
           ARRAY_ANY(b, m->brokers, m->broker_count,
                     b->alive && model_find_voter(m, b->id) == NULL);
}

static void describe_throttles(const struct model *m, struct model_cause *out)
{
    const struct health_condition *condition = health_condition_of(out->reason);
    text_add(out->what, "%s (%s)", condition->what, TEXT_COUNT(m->counted[out->reason]));
    text_add(out->symptoms, "%s", condition->cause);
    out->remedy[0] = '\0';
    cause_propose(out, ADVICE_REMOVE_THROTTLE, "remove it with", "barnabas cluster throttle off");
}

static void describe_two_voters(UNUSED const struct model *m, struct model_cause *out)
{
    text_add(out->what, "the quorum has only two voters");
    text_add(out->symptoms, "%s", health_condition_of(out->reason)->cause);
}

/* clang-format off */
static const struct health_condition table[] = {
    [MODEL_REASON_NONE] = {
        .key = "none", .severity = MODEL_HEALTH_OK,
        .what = "",
        .cause = "",
        .advice = "",
        .no_alert = "It is not a condition."},
    [MODEL_REASON_UNREACHABLE] = {
        .key = "cluster_unreachable", .severity = MODEL_HEALTH_CRITICAL,
        .what = "no broker is responding",
        .cause = "the brokers are down, or the console cannot reach them",
        .advice = "check brokers and network",
        .alerts[0] = {.name = "BarnabasClusterDown", .duration = "1m",
            .expr = "max by (job) (up{job=~\"barnabas.*\"}) == 0",
            .summary = "No node of {{ $labels.job }} responds to scrapes.",
            .runbook = "If `barnabas cluster check` still reaches the cluster, check the network "
                "and the credentials of Prometheus. Otherwise start the controllers, and then "
                "the brokers."}},
    [MODEL_REASON_OFFLINE] = {
        .key = "partitions_offline", .severity = MODEL_HEALTH_CRITICAL,
        .what = "partitions offline",
        .cause = "all in-sync replicas are down",
        .advice = "start a broker from the ISR",
        .view = "partitions", .name = "offline",
        .of_partition = is_offline, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasOfflinePartitions", .duration = "1m",
            .expr = "max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0",
            .summary = "{{ $labels.job }} has {{ $value }} partition(s) without a leader.",
            .runbook = "These partitions can be neither read nor written. `barnabas partition "
                "list` shows their replicas; start a broker that was in sync. Only if none can "
                "return, run `barnabas partition elect --unclean TOPIC-PARTITION`, which may lose "
                "acknowledged records."},
        .alerts[1] = {.name = "BarnabasLeaderCannotWrite", .duration = "2m",
            .expr = "kafka_server_replicamanager_leadercount > 0 and on (job, instance) "
                "(barnabas_log_dir_hung > 0 or barnabas_log_dir_stall_seconds > 60 or "
                "barnabas_log_dir_free_bytes == 0)",
            .summary = "{{ $labels.instance }} has a hung or full disk, and still leads "
                "partitions.",
            .runbook = "The partitions that it leads on that disk take no writes; `barnabas "
                "cluster check` shows whether there are any. Continue with "
                "[BarnabasDiskHung](#barnabasdiskhung) or [BarnabasDiskFull](#barnabasdiskfull)."}},
    [MODEL_REASON_UNDER_MIN_ISR] = {
        .key = "under_min_isr", .severity = MODEL_HEALTH_CRITICAL,
        .what = "partitions under min ISR",
        .cause = "followers are down or slow; writes fail",
        .advice = "restore the missing followers",
        .view = "partitions", .name = "under min ISR",
        .of_partition = is_under_min_isr, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasUnderMinIsr", .duration = "1m",
            .expr = "kafka_server_replicamanager_underminisrpartitioncount > 0",
            .summary = "{{ $labels.instance }} rejects writes to {{ $value }} "
                "partition(s).",
            .runbook = "Writes with `acks=all` or `acks=1` fail, and consumers see no new records. "
                "A topic with `acks.one.early.response=true` still accepts `acks=1`. Find the "
                "missing replicas with `barnabas partition list` and bring their brokers back. "
                "`barnabas topic alter TOPIC min.insync.replicas=1` restores writes at "
                "the price of keeping only one copy."}},
    [MODEL_REASON_WRITES_BLOCKED] = {
        .key = "writes_blocked", .severity = MODEL_HEALTH_CRITICAL,
        .what = "brokers unwritable",
        .cause = "partitions stay on a full or hung disk, so their writes fail",
        .advice = "free space, or check the disk",
        .view = "log-dirs", .unfiltered = true,
        .of_broker = blocks_writes, .is_symptom = true,
        .no_alert = "BarnabasLeaderCannotWrite fires."},
    [MODEL_REASON_NO_QUORUM] = {
        .key = "no_quorum", .severity = MODEL_HEALTH_CRITICAL,
        .what = "no quorum leader",
        .cause = "too few controllers are running; metadata cannot change",
        .advice = "start controllers",
        .view = "quorum", .unfiltered = true,
        .is_symptom = true,
        .alerts[0] = {.name = "BarnabasNoActiveController", .duration = "1m",
            .expr = "sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) == 0 "
                "or max by (job) (kafka_server_raft_metrics_current_leader) < 0",
            .summary = "{{ $labels.job }} has no active controller.",
            .runbook = "Existing leaders keep serving, but nothing can fail over. An election "
                "needs a majority of the voters, so start the controllers that are down and "
                "check their disks. `barnabas quorum describe` confirms the recovery. Never "
                "format a controller to make it start. If most of their disks are lost, [recover "
                "the quorum](runbooks.md#lost-quorum)."}},
    [MODEL_REASON_CONFLICT] = {
        .key = "replica_conflict", .severity = MODEL_HEALTH_CRITICAL,
        .what = "replicas in conflict with their leader",
        .cause = "the leader lacks committed records, as after a restore from an old copy",
        .advice = "see " GUIDE_REPLICA_CONFLICT,
        .view = "partitions", .name = "in conflict",
        .count = damage_count_conflicts, .describe = damage_describe_conflicts,
        .alerts[0] = {.name = "BarnabasReplicaConflict",
            .expr = "barnabas_conflicting_replicas > 0",
            .summary = "{{ $labels.instance }} has committed records that a partition's leader "
                "lacks.",
            .runbook = "A leader has lost acknowledged records, probably because it was restored "
                "from an old copy. This broker keeps them, and its log names each partition "
                "after \"lacks the committed offsets\". [Choose which records to "
                "keep](repair.md#a-follower-has-records-that-its-leader-lacks)."}},
    [MODEL_REASON_UNREPAIRABLE] = {
        .key = "damage_unrepairable", .severity = MODEL_HEALTH_CRITICAL,
        .what = "ranges damaged beyond repair",
        .cause = "no reachable replica has an intact copy; reads there fail",
        .advice = "see: barnabas partition list --damage",
        .view = "damage", .name = "unrepairable",
        .count_of = count_damage, .describe_each = damage_causes,
        .alerts[0] = {.name = "BarnabasUnrepairableDamage", .duration = "1m",
            .expr = "barnabas_damaged_range_bytes{state!=\"repairing\"}",
            .summary = "{{ $labels.instance }} cannot read or repair offsets "
                "{{ $labels.first_offset }} to {{ $labels.last_offset }} of "
                "{{ $labels.topic }}-{{ $labels.partition }} ({{ $labels.state }}).",
            .runbook = "Consumers cannot read past these offsets on this broker; writes and "
                "other reads continue. With `source_unavailable`, bring the partition's other "
                "replicas online, and the repair follows. With `no_copy`, [restore the segment "
                "or skip the range](repair.md#damaged-records). For a range in remote storage, "
                "see [damaged objects](tiered-storage.md#damaged-objects). "
                "`barnabas partition list --damage` "
                "shows all ranges."}},
    [MODEL_REASON_LEADER_RECOVERY] = {
        .key = "leader_recovery_stalled", .severity = MODEL_HEALTH_CRITICAL,
        .what = "leader recovery stalled",
        .cause = "a leader that may lack records waits for another replica or the object store",
        .advice = "bring back the broker or store that this node's log names",
        .alerts[0] = {.name = "BarnabasLeaderRecoveryStalled", .duration = "2m",
            .expr = "barnabas_recovering_leaders > 0",
            .summary = "{{ $labels.instance }} does not serve {{ $value }} partition(s) until it "
                "has read the other replicas or the object store.",
            .runbook = "The leader [waits for another replica or the object store, or copies from "
                "it](repair.md#stalled-leader-recovery), and its log says which. Bring that back. "
                "If it is gone for good, set the topic's `unclean.leader.election.enable=true` "
                "until the partition is back, which accepts the loss of its records."}},
    [MODEL_REASON_DIR_FAILED] = {
        .key = "log_dir_failed", .severity = MODEL_HEALTH_WARNING,
        .what = "log dirs failed",
        .cause = "a disk has failed or is full",
        .advice = "check the broker's log",
        .view = "log-dirs", .name = "failed",
        .of_dir = has_failed, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasStorageOffline", .duration = "1m",
            .expr = "kafka_log_logmanager_offlinelogdirectorycount > 0 or "
                "kafka_server_replicamanager_offlinereplicacount > 0",
            .summary = "{{ $labels.instance }} has an offline log directory or replica.",
            .runbook = "`barnabas broker list --dirs` shows the directory, and the broker's log "
                "gives the error. Mount, repair or [replace](runbooks.md#missing-disk) the "
                "disk. Restart the broker when `barnabas broker check BROKER` reports that it is "
                "safe."}},
    [MODEL_REASON_MISSING] = {
        .key = "broker_missing", .severity = MODEL_HEALTH_WARNING,
        .what = "brokers missing",
        .cause = "replicas are assigned to a broker that is not in the cluster",
        .advice = "start the missing brokers",
        .view = "brokers", .name = "missing",
        .of_broker = is_missing, .is_symptom = true,
        .no_alert = "BarnabasUnderReplicated or BarnabasOfflinePartitions fires."},
    [MODEL_REASON_FENCED] = {
        .key = "broker_fenced", .severity = MODEL_HEALTH_WARNING,
        .what = "brokers fenced",
        .cause = "the controller gets no heartbeats from these brokers",
        .advice = "start brokers or check logs",
        .view = "brokers", .name = "fenced",
        .of_broker = is_fenced, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasBrokerFenced", .duration = "5m",
            .expr = "max by (job) (kafka_controller_kafkacontroller_fencedbrokercount) > 0",
            .summary = "{{ $labels.job }} has {{ $value }} fenced broker(s).",
            .runbook = "A registered broker is down, cannot reach the active controller, or has "
                "a full metadata disk. `barnabas cluster check` names the broker, and says if "
                "its disk is full. If it is gone for good, [replace its "
                "host](runbooks.md#dead-host)."},
        .alerts[1] = {.name = "BarnabasNodeNotReady", .duration = "10m",
            .expr = "barnabas_ready == 0",
            .summary = "{{ $labels.instance }} is running but not ready.",
            .runbook = "The response of `/readyz` gives the reason. Let a log recovery finish, "
                "because a restart repeats it. If the node is waiting for the quorum, check "
                "`barnabas quorum describe` and the connection to the controller listeners. A "
                "node that waits for its replicas already serves clients, and can take hours with "
                "a new disk. If their number does not fall, run `barnabas cluster check`."}},
    [MODEL_REASON_UNRESPONSIVE] = {
        .key = "broker_unresponsive", .severity = MODEL_HEALTH_WARNING,
        .what = "brokers unresponsive",
        .cause = "a registered broker is not responding to this console",
        .advice = "check brokers and network",
        .view = "brokers", .name = "unresponsive",
        .of_broker = is_unresponsive, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasNodeDown", .duration = "1m",
            .expr = "up{job=~\"barnabas.*\"} == 0",
            .summary = "{{ $labels.instance }} does not respond to scrapes.",
            .runbook = "The process has stopped, its host is unreachable, or its event loop is "
                "stuck. `barnabas broker list` shows whether the cluster has lost the node too. "
                "On its host, read `journalctl -u barnabasd`, remove the cause and start the "
                "service. Restart no other node meanwhile."}},
    [MODEL_REASON_METADATA_LAG] = {
        .key = "metadata_lagging", .severity = MODEL_HEALTH_WARNING,
        .what = "brokers outdated",
        .cause = "clients get old metadata there, such as former leaders and ACLs",
        .advice = "check its connection to the active controller",
        .view = "brokers", .name = "outdated", .of_broker = broker_has_old_metadata,
        .alerts[0] = {.name = "BarnabasMetadataLagging", .duration = "3m",
            .expr = "kafka_server_broker_metadata_metrics_last_applied_record_offset + 1 < on "
                "(job) group_left max by (job) (kafka_server_raft_metrics_high_watermark offset "
                "2m)",
            .summary = "{{ $labels.instance }} is more than two minutes behind the metadata log.",
            .runbook = "The node may give clients outdated leaders and apply outdated ACLs. "
                "`barnabas quorum describe` shows when it last fetched. Check its connection to "
                "the active controller, and the free space for its metadata log."}},
    [MODEL_REASON_DISK_FULL] = {
        .key = "disk_full", .severity = MODEL_HEALTH_WARNING,
        .what = "brokers full",
        .cause = "a log directory has no space left, so it takes no writes",
        .advice = "free space, lower retention or move replicas",
        .view = "log-dirs", .unfiltered = true,
        .of_broker = has_full_disk, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasDiskFull", .duration = "1m",
            .expr = "barnabas_log_dir_free_bytes == 0",
            .summary = "{{ $labels.path }} on {{ $labels.instance }} is full.",
            .runbook = "[Free some space](runbooks.md#full-disk). Writes resume without "
                "a restart."}},
    [MODEL_REASON_SLOW_BROKER] = {
        .key = "broker_slow", .severity = MODEL_HEALTH_WARNING,
        .what = "brokers slow",
        .cause = "a broker keeps taking over a second to respond",
        .advice = "check the CPU, memory and network of the broker",
        .view = "brokers", .name = "slow",
        .of_broker = is_slow, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasEventLoopDelayed",
            .duration = MINUTES(HEALTH_SLOW_MINUTES),
            .expr = "histogram_quantile(0.99, rate(barnabas_event_loop_delay_seconds_bucket[5m])) "
                "> " NUMBER(HEALTH_LOOP_P99_MS) " / 1000",
            .summary = "The event loop of {{ $labels.instance }} is delayed by "
                "{{ $value | humanizeDuration }}.",
            .runbook = "All requests to the node are delayed. Check the host for CPU limits and "
                "swapping. If the node is simply busy, run `barnabas cluster balance-leaders`, "
                "or [limit the heaviest client](monitoring.md#relieving-a-full-loop)."}},
    [MODEL_REASON_SLOW_DISK] = {
        .key = "disk_slow", .severity = MODEL_HEALTH_WARNING,
        .what = "brokers disk-bound",
        .cause = "writing to a log directory takes too long",
        .advice = "check the disk and what else uses it",
        .view = "brokers", .name = "slow-disk",
        .of_broker = has_slow_disk, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasDiskHung",
            .expr = "max_over_time(barnabas_log_dir_hung[5m]) > 0 or "
                "barnabas_log_dir_stall_seconds > 60",
            .summary = "The disk of {{ $labels.path }} on {{ $labels.instance }} has stopped "
                "responding.",
            .runbook = "A file operation did not return; the node's log names it. Other replicas "
                "have [taken over](repair.md#hung-disks) where they could. Check `dmesg`, the "
                "device or its network, and whether a snapshot tool has frozen the file system. "
                "No restart is needed afterwards."},
        .alerts[1] = {.name = "BarnabasSlowFsync",
            .duration = MINUTES(HEALTH_SLOW_MINUTES),
            .expr = "histogram_quantile(0.99, rate(barnabas_fsync_duration_seconds_bucket[5m])) "
                "> " NUMBER(HEALTH_SYNC_P99_MS) " / 1000",
            .summary = "1% of the syncs on {{ $labels.instance }} take over "
                "{{ $value | humanizeDuration }}.",
            .runbook = "By default, producers wait for these syncs; the console's brokers view "
                "shows their latency. Use `iostat -x 1` to look for a saturated or failing "
                "device, and for other writers on the same file system. If a reassignment is "
                "running, slow it down with `barnabas cluster throttle RATE`."}},
    [MODEL_REASON_SLOW_FOLLOWER] = {
        .key = "follower_slow", .severity = MODEL_HEALTH_WARNING,
        .what = "followers slow",
        .cause = "an in-sync follower lags, which delays writes",
        .advice = "check the follower's disk and network",
        .view = "leaders", .unfiltered = true,
        .of_broker = is_slow_follower, .is_symptom = true,
        .no_alert = "The metrics give a follower's lag in offsets, not in time."},
    [MODEL_REASON_LINK_DOWN] = {
        .key = "link_down", .severity = MODEL_HEALTH_WARNING,
        .what = "links down",
        .cause = "a node cannot reach the listener of another",
        .advice = "check the network and the firewall",
        .view = "links", .unfiltered = true,
        .count = links_count_broken, .describe = links_describe_broken,
        .alerts[0] = {.name = "BarnabasReplicationLinkDown", .duration = "1m",
            .expr = "barnabas_replication_link_down{direction=\"inbound\"} > 0",
            .summary = "Broker {{ $labels.peer }} is running, but cannot fetch from "
                "{{ $labels.instance }}.",
            .runbook = "The broker in the `peer` label is not fenced, but its requests do not "
                "reach this one. Check the network and the firewall rules between it and this "
                "broker's inter-broker listener. See [Broken links between "
                "brokers](replication.md#broken-links-between-brokers)."},
        .alerts[1] = {.name = "BarnabasLinkDown", .duration = "2m",
            .expr = "sum without (instance) (barnabas_link_down) > 0",
            .summary = "{{ $value }} nodes cannot connect to {{ $labels.role }} "
                "{{ $labels.peer }}.",
            .runbook = "New connections to that node fail, so the next failover or restart may "
                "cause an outage. `barnabas cluster describe --links` shows both ends and the "
                "cause. See [Link probes](replication.md#link-probes)."}},
    [MODEL_REASON_AT_MIN_ISR] = {
        .key = "at_min_isr", .severity = MODEL_HEALTH_WARNING,
        .what = "partitions at min ISR",
        .cause = "writes will fail if one more replica is lost",
        .advice = "do not stop any broker",
        .view = "partitions", .name = "at min ISR",
        .of_partition = is_at_min_isr, .is_symptom = true,
        .no_alert = "BarnabasUnderReplicated fires."},
    [MODEL_REASON_OUT_OF_SYNC] = {
        .key = "under_replicated", .severity = MODEL_HEALTH_WARNING,
        .what = "partitions out of sync",
        .cause = "a follower is down or cannot keep up with its leader",
        .advice = "check the follower lag",
        .view = "partitions", .name = "out of sync",
        .of_partition = model_under_replicated, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasUnderReplicated", .duration = "5m",
            .expr = "kafka_server_replicamanager_underreplicatedpartitions > 0",
            .summary = "{{ $labels.instance }} leads {{ $value }} under-replicated partition(s).",
            .runbook = "The alert names the leader, but the cause is usually a follower, which "
                "`barnabas partition list` shows. If that broker is running and its lag is not "
                "falling, check its disk and network, and remove a leftover throttle with "
                "`barnabas cluster throttle off`."}},
    [MODEL_REASON_REPAIRING] = {
        .key = "damage_repairing", .severity = MODEL_HEALTH_WARNING,
        .what = "ranges being repaired",
        .cause = "stored records failed their checksum",
        .advice = "check the disk for errors",
        .view = "damage", .name = "repairing",
        .count_of = count_damage, .describe_each = damage_causes,
        .alerts[0] = {.name = "BarnabasDamageRepairing",
            .expr = "barnabas_damaged_ranges{state=\"repairing\"} > 0",
            .summary = "{{ $labels.instance }} is repairing {{ $value }} damaged range(s).",
            .runbook = "`barnabas partition list --damage` shows the ranges. Keep their other "
                "replicas online until the repair ends."}},
    [MODEL_REASON_VOTER_UNRESPONSIVE] = {
        .key = "voter_unresponsive", .severity = MODEL_HEALTH_WARNING,
        .what = "voters unresponsive",
        .cause = "a controller is down or stuck; the quorum is at risk",
        .advice = "start these controllers",
        .view = "quorum", .name = "unresponsive",
        .of_voter = model_voter_is_unresponsive,
        .no_alert = "BarnabasNodeDown or BarnabasVoterLagging fires."},
    [MODEL_REASON_VOTER_BEHIND] = {
        .key = "voter_lagging", .severity = MODEL_HEALTH_WARNING,
        .what = "quorum voters lagging",
        .cause = "a controller's disk or network may be slow",
        .advice = "check the controllers' disks",
        .view = "quorum", .name = "lagging",
        .of_voter = model_voter_is_behind,
        .alerts[0] = {.name = "BarnabasVoterLagging", .duration = "3m",
            .expr = "kafka_server_raft_metrics_log_end_offset < on (job) group_left max by (job) "
                "(kafka_server_raft_metrics_high_watermark offset 1m) unless on (job, instance) "
                "kafka_server_raft_metrics_current_state{state=\"observer\"}",
            .summary = "The metadata log of voter {{ $labels.instance }} is over a minute behind.",
            .runbook = "Stop no other controller until `barnabas quorum describe` shows that "
                "this one has caught up. Check its disk and its connection to the leader."}},
    [MODEL_REASON_CERTIFICATE] = {
        .key = "certificate_expiring", .severity = MODEL_HEALTH_WARNING,
        .what = "certificates expiring",
        .cause = "new connections fail once a certificate has expired",
        .advice = "renew the certificate and reload the keystore; see " RUNBOOK_CERTIFICATES,
        .view = "expiry", .unfiltered = true,
        .count = count_expiring, .describe = describe_certificates,
        .alerts[0] = {.name = "BarnabasCertificateExpiring", .duration = "5m",
            .expr = "barnabas_certificate_expiry_timestamp_seconds - time() < "
                NUMBER(HEALTH_CERTIFICATE_DAYS) " * 86400 unless "
                "barnabas_certificate_expiry_timestamp_seconds - time() > "
                "barnabas_certificate_lifetime_seconds / " NUMBER(HEALTH_LIFETIME_DIVISOR),
            .summary = "A certificate of listener {{ $labels.listener }} on "
                "{{ $labels.instance }} is near its expiry.",
            .runbook = "Replace the keystore, which the node then loads. Existing "
                "connections stay open. Confirm the new date with `barnabas cluster "
                "describe --certificates`."}},
    [MODEL_REASON_DIR_FULL] = {
        .key = "disk_space_low", .severity = MODEL_HEALTH_WARNING,
        .what = "disks nearly full",
        .cause = "a volume is over 90% full; writes fail when it fills up",
        .advice = "free space or move replicas",
        .view = "log-dirs", .name = "nearly full",
        .of_dir = is_nearly_full, .is_symptom = true,
        .alerts[0] = {.name = "BarnabasDiskSpaceLow", .duration = "5m",
            .expr = "(barnabas_log_dir_free_bytes + barnabas_log_dir_reclaimable_bytes) / "
                "barnabas_log_dir_size_bytes "
                "< 1 - " NUMBER(HEALTH_DISK_PERCENT) " / 100",
            .summary = "{{ $labels.path }} on {{ $labels.instance }} has "
                "{{ $value | humanizePercentage }} free or reclaimable space.",
            .runbook = "A full directory rejects writes. Find the largest topics with `barnabas "
                "topic list`, and then shorten their (local) retention, run `barnabas cluster "
                "rebalance`, move replicas to an emptier disk of the broker with `barnabas "
                "partition reassign --dir`, or enlarge the volume. Do not delete segment files by "
                "hand."}},
    [MODEL_REASON_REMOTE_STORAGE] = {
        .key = "remote_storage_failing", .severity = MODEL_HEALTH_WARNING,
        .what = "tiering brokers failing",
        .cause = "remote reads fail, and local logs grow until copying resumes",
        .advice = "check the object store, the rsm.config.* settings and " TIERING_METADATA_TOPIC,
        .view = "brokers", .name = "failing",
        .of_broker = tiering_broker_is_failing, .describe = tiering_describe_brokers,
        .alerts[0] = {.name = "BarnabasRemoteStorageFailing", .duration = "1m",
            .expr = "barnabas_remote_storage_failing_seconds > 60",
            .summary = "{{ $labels.instance }} cannot use tiered storage (component: "
                "{{ $labels.component }}).",
            .runbook = "Reads of remote records fail, and local logs keep growing, because a "
                "segment is deleted only after it has been copied. Writes and local reads "
                "continue until the disks are full. `barnabas cluster check` shows the error. "
                "For `object_store`, check the server, the network and the credentials. For "
                "`metadata`, check that every partition of `__remote_log_metadata` has a leader "
                "and enough in-sync replicas. The brokers catch up by themselves afterwards. "
                "`object_store` also fails while another cluster has claimed the key prefix, "
                "or this one lacks [its lease](backup.md#copies-and-reverted-clusters). "
                "With `cluster_description`, tiering works, but a restore would find outdated "
                "topics, offsets, ACLs or quotas. Check that the brokers may list the bucket and "
                "describe all groups and topics, and that every partition of "
                "`__consumer_offsets` has a leader."}},
    [MODEL_REASON_TIERING] = {
        .key = "tiering_failing", .severity = MODEL_HEALTH_WARNING,
        .what = "partitions failing to tier",
        .cause = "segments are not copied to remote storage or not deleted",
        .advice = "check the leader's log and its free disk space",
        .view = "topics", .unfiltered = true,
        .count = tiering_count_failing_partitions, .describe = tiering_describe_partitions,
        .alerts[0] = {.name = "BarnabasTieringFailing", .duration = "15m",
            .expr = "barnabas_tiering_failing_partitions{topic!=\"\"} > 0 unless on (job, "
                "instance) barnabas_remote_storage_failing_seconds > 0",
            .summary = "{{ $labels.instance }} cannot copy or delete the segments of "
                "{{ $value }} partition(s) of {{ $labels.topic }}.",
            .runbook = "The object store responds, but the segments of some partitions are not "
                "copied or not deleted. `barnabas cluster check` shows the reason, such as a "
                "damaged segment or a missing permission. If copies are only slow, compare the "
                "topic's traffic with `remote.log.manager.copy.max.bytes.per.second` and the "
                "[speed of the store](tiered-storage.md#monitoring)."}},
    [MODEL_REASON_HANGING] = {
        .key = "transaction_hanging", .severity = MODEL_HEALTH_WARNING,
        .what = "transactions hanging",
        .cause = "no coordinator will end them; read_committed consumers are blocked",
        .advice = "see: barnabas transaction list",
        .view = "transactions", .name = "hanging",
        .count = count_hanging, .describe = transactions_describe_hanging,
        .alerts[0] = {.name = "BarnabasHangingTransaction", .duration = "1m",
            .expr = "kafka_topic_partition_current_offset - "
                "kafka_cluster_partition_laststableoffsetlag < "
                "kafka_topic_partition_current_offset offset 20m and "
                "kafka_cluster_partition_laststableoffsetlag > 0 and "
                "kafka_cluster_partition_laststableoffsetlag offset 20m > 0 or "
                "barnabas_partition_hanging_transaction",
            .summary = "A transaction has blocked {{ $labels.topic }}-{{ $labels.partition }} "
                "for 20 minutes.",
            .runbook = "A transaction has outlasted the default `transaction.max.timeout.ms`, "
                "and `read_committed` consumers cannot pass it. Resolve any offline or "
                "under-replicated partitions first. Then find it with `barnabas transaction "
                "list`, and end it with `barnabas transaction abort TXN`."}},
    [MODEL_REASON_FEW_REPLICAS] = {
        .key = "too_few_replicas", .severity = MODEL_HEALTH_WARNING,
        .what = "internal topics with too few replicas",
        .cause = "a broker failure can lose offsets or other cluster state",
        .advice = "raise their replication factor",
        .view = "topics", .name = "too few replicas",
        .of_topic = has_few_replicas, .describe = describe_few_replicas,
        .no_alert = "No metric has the advised replication factor."},
    [MODEL_REASON_UNSAFE_CLEANUP] = {
        .key = "unsafe_cleanup", .severity = MODEL_HEALTH_WARNING,
        .what = "internal topics with unsafe cleanup",
        .cause = "retention or compaction can delete offsets or other cluster state",
        .advice = "restore their cleanup policy and retention",
        .view = "topics", .name = "unsafe cleanup",
        .of_topic = has_unsafe_cleanup, .describe_each = describe_unsafe_cleanup,
        .no_alert = "No metric has the configs of topics."},
    [MODEL_REASON_LOST_RECORDS] = {
        .key = "records_lost", .severity = MODEL_HEALTH_CRITICAL,
        .what = "brokers that report lost records",
        .cause = "an unclean election or skipped damage removed records that producers had written",
        .advice = "see `barnabas cluster describe --events`, tell the topic's owner, then run: "
            "barnabas cluster acknowledge-losses",
        .view = "events", .unfiltered = true,
        .of_broker = reports_losses, .describe = describe_losses,
        .alerts[1] = {.name = "BarnabasRecordsLost",
            .expr = "barnabas_unacknowledged_losses > 0",
            .summary = "{{ $labels.instance }} reports lost records.",
            .runbook = "`barnabas cluster describe --events` names the partitions, the offsets and "
                "where the records are set aside. The alert lasts until an operator runs "
                "`barnabas cluster acknowledge-losses`."},
        .alerts[0] = {.name = "BarnabasUncleanElection",
            .expr = "increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m]) "
                "> 0",
            .summary = "{{ $labels.instance }} elected a leader that may lack acknowledged "
                "records.",
            .runbook = "Search that controller's log for \"unclean\" to find the partitions (it "
                "names at most 100 in ten seconds), and tell the topics' owners that records may "
                "be lost, and that their [share groups](share-groups.md) may need a reset. If no "
                "operator requested the election, check `unclean.leader.election.enable` with "
                "`barnabas topic describe --config TOPIC`. `barnabas set-aside list TOPIC` shows "
                "the [discarded records](repair.md#set-aside-data) that the replicas "
                "have kept."}},
    [MODEL_REASON_SECOND_CLUSTER] = {
        .key = "second_cluster", .severity = MODEL_HEALTH_WARNING,
        .what = "possible second clusters",
        .cause = "a controller among the bootstrap servers is not part of this cluster",
        .advice = "start that controller, or correct controller.quorum.bootstrap.servers; if "
            "both have a cluster, see BarnabasSecondCluster in alerts.md",
        .alerts[0] = {.name = "BarnabasSecondCluster", .duration = "15m",
            .expr = "barnabas_configuration_problem{problem=\"second_cluster\"} > 0",
            .summary = "{{ $labels.instance }} may lead a second cluster.",
            .runbook = "`barnabas cluster check` names the controller that is missing. If two "
                "nodes were formatted with `--standalone`, choose the cluster to keep. Copy any "
                "records that you need from the other node, stop it, move its log directories "
                "away, and format it with `--no-initial-controllers --cluster-id ID`."}},
    [MODEL_REASON_ADDRESS_SHARED] = {
        .key = "address_shared", .severity = MODEL_HEALTH_WARNING,
        .what = "addresses shared",
        .cause = "clients of that listener cannot choose a broker, so their writes fail",
        .advice = "give each broker its own name or port in advertised.listeners",
        .alerts[0] = {.name = "BarnabasAddressShared", .duration = "5m",
            .expr = "barnabas_configuration_problem{problem=\"address_shared\"} > 0",
            .summary = "{{ $labels.instance }} advertises the same address as another broker.",
            .runbook = "`barnabas cluster check` names the listener. Give each broker [its own "
                "address](setup.md#outside-clients-and-load-balancers)."}},
    [MODEL_REASON_START_FAILS] = {
        .key = "restart_would_fail", .severity = MODEL_HEALTH_WARNING,
        .what = "nodes unable to restart",
        .cause = "the settings or credentials on disk would not let the node rejoin",
        .advice = "correct its files, and test them there with barnabasd --check-config",
        .alerts[0] = {.name = "BarnabasRestartWouldFail", .duration = "5m",
            .expr = "barnabas_configuration_problem{problem=\"restart_would_fail\"} > 0",
            .summary = "{{ $labels.instance }} would fail after a restart.",
            .runbook = "Do not restart the node. `barnabas cluster check` gives the cause. "
                "`--check-config` does not try the credentials on other nodes. The node notices "
                "corrected files within ten seconds, and a corrected peer within a minute."}},
    [MODEL_REASON_STORES_REFUSED] = {
        .key = "certificate_not_loaded", .severity = MODEL_HEALTH_WARNING,
        .what = "certificates not loaded",
        .cause = "a listener keeps its previous certificates and revocation lists",
        .advice = "correct the files, or restart the node if the change requires that",
        .alerts[0] = {.name = "BarnabasCertificateNotLoaded", .duration = "15m",
            .expr = "barnabas_configuration_problem{problem=\"certificate_not_loaded\"} > 0",
            .summary = "{{ $labels.instance }} has refused its new TLS files.",
            .runbook = "`barnabas cluster check` names the listener and the cause. A "
                "[renewal](security.md#renewing-certificates) that changes the "
                "certificate's names needs a restart."}},
    [MODEL_REASON_TWO_VOTERS] = {
        .key = "two_voters", .severity = MODEL_HEALTH_WARNING,
        .what = "voters missing",
        .cause = "the failure of either of the two voters stops the controller",
        .advice = "add a third; see " GUIDE_LIVE_HOST,
        .view = "quorum", .unfiltered = true,
        .count = count_missing_voters, .describe = describe_two_voters,
        .alerts[0] = {.name = "BarnabasTwoVoters", .duration = "15m",
            .expr = "max by (job) (kafka_server_raft_metrics_number_of_voters) == 2 and "
                "count by (job) (kafka_server_raft_metrics_number_of_voters) > 2",
            .summary = "{{ $labels.job }} has only two voters, which tolerate no failure.",
            .runbook = "[Promote a broker](operations.md#replacing-a-live-host), or [add a "
                "voter](setup-by-hand.md#adding-a-voter) by hand."}},
    [MODEL_REASON_SPACE_WAIT] = {
        .key = "waiting_for_disk_space", .severity = MODEL_HEALTH_WARNING,
        .what = "disks too full for a move or restore",
        .cause = "the copy waits, so that producers keep their space",
        .advice = "free space or cancel the work; see: barnabas broker list --dirs",
        .view = "log-dirs", .name = "waiting for space",
        .of_dir = has_waiting_copy,
        .alerts[0] = {.name = "BarnabasWaitingForDiskSpace", .duration = "5m",
            .expr = "barnabas_log_dir_waiting_bytes > 0",
            .summary = "A move or a restore waits for space in {{ $labels.path }} on "
                "{{ $labels.instance }}.",
            .runbook = "A move or a restore [does not fit](operations.md#disk-space), and waits "
                "so that producers keep their space. `barnabas broker list --dirs` shows what uses "
                "the disk. Free some space or cancel the work. For a restore, `barnabas topic "
                "purge` also helps."}},
    [MODEL_REASON_CLOCK] = {
        .key = "clock_in_doubt", .severity = MODEL_HEALTH_WARNING,
        .what = "clocks in doubt",
        .cause = "after a jump or a disagreement, data may expire late",
        .advice = "correct the clock, or confirm it: barnabas cluster alter "
            "clock.confirmed.time.ms=$(date +%s000); see " RUNBOOK_WRONG_CLOCK,
        .view = "brokers", .unfiltered = true,
        .count = count_doubted_clocks, .describe = describe_doubted_clocks,
        .alerts[0] = {.name = "BarnabasClockInDoubt", .duration = "5m",
            .expr = "barnabas_clock_in_doubt > 0",
            .summary = "The clock of {{ $labels.instance }} has jumped or disagrees with the "
                "other nodes.",
            .runbook = "The node ignores its wall clock for expiry; its log gives the cause and "
                "the difference. Compare `date -u` on the hosts, and check their time service. "
                "Correct the clock that is wrong, or [confirm](runbooks.md#wrong-clock) one "
                "that is right."}},
    [MODEL_REASON_CLOCK_UNCONFIRMED] = {
        .key = "clock_unconfirmed", .severity = MODEL_HEALTH_WARNING,
        .what = "unconfirmed times",
        .cause = "the time has leapt, and data expires by the new time once that has held",
        .advice = "correct the clock, or confirm it: barnabas cluster alter "
            "clock.confirmed.time.ms=$(date +%s000); see " RUNBOOK_WRONG_CLOCK,
        .alerts[0] = {.name = "BarnabasClockUnconfirmed", .duration = "5m",
            .expr = "barnabas_clock_unconfirmed > 0",
            .summary = "The time of {{ $labels.instance }} has leapt, and data will expire by it.",
            .runbook = "All clocks have jumped together, or the node has started long after its "
                "last run. Check the time service now: once `clock.trust.delay.ms` has passed, "
                "data expires by the new time. [Confirm](runbooks.md#wrong-clock) a time that is "
                "right."}},
    [MODEL_REASON_OLD_CRL] = {
        .key = "revocation_list_outdated", .severity = MODEL_HEALTH_WARNING,
        .what = "revocation lists outdated",
        .cause = "a node may still accept a removed host or a replaced credential",
        .advice = "copy the node's current files to its host, and run barnabasd setup there; or "
            "update ssl.crl.location and reload the node",
        .no_alert = "The newest list may be only in the cluster's directory."},
    [MODEL_REASON_OPEN_ROTATION] = {
        .key = "rotation_unfinished", .severity = MODEL_HEALTH_WARNING,
        .what = "rotations unfinished",
        .cause = "the old credentials log in until every node has the last stage",
        .advice = "repeat cluster init --rotate with --exec; see " GUIDE_ROTATION,
        .no_alert = "The newest stage may be only in the cluster's directory."},
    [MODEL_REASON_RETIRED_HOST] = {
        .key = "retired_host_accepted", .severity = MODEL_HEALTH_WARNING,
        .what = "retired hosts accepted",
        .cause = "the files of a host that is neither a broker nor a voter log in as a super user",
        .advice = "if the host is retired, run cluster init --remove-host with --exec; if it is "
            "new, start its node",
        .no_alert = "The newest list of hosts may be only in the cluster's directory."},
    [MODEL_REASON_LIMIT_EXHAUSTED] = {
        .key = "shared_limit_exhausted", .severity = MODEL_HEALTH_WARNING,
        .what = "shared limit exhausted",
        .cause = "a broker has no memory, connections or sessions left for a client",
        .advice = "stop the client that leaks, or else raise the limit",
        .view = "failures", .name = "limit",
        .count_of = client_failures_count, .describe = describe_failures,
        .alerts[0] = {.name = "BarnabasClientMemoryExhausted", .duration = "1m",
            .expr = "sum by (job, instance) "
                "(increase(barnabas_client_memory_refusals_total"
                "{pool=~\"state.*|backlog|connections\", "
                "use!=\"fetch_sessions\"}[10m])) > 0",
            .summary = "{{ $labels.instance }} rejects or disconnects clients that use too much "
                "memory.",
            .runbook = "A principal has reached its [share of "
                "memory](tenants.md#limits-on-clients), or "
                "all clients together have reached the budget. The log names the principal, the "
                "use and the setting. Look for a client that leaks groups, producers or "
                "connections, or else raise the setting, which needs no restart."},
        .alerts[1] = {.name = "BarnabasSharedLimitExhausted", .duration = "5m",
            .expr = "barnabas_continuous_client_failures{kind=\"exhausted limit\"} > 0",
            .summary = "{{ $labels.instance }} keeps refusing clients because of a shared limit.",
            .runbook = "`barnabas client list --failures` names the "
                "[limit](tenants.md#limits-on-clients), and "
                "`barnabas client list` shows each client's connections."}},
    [MODEL_REASON_WRITES_FAIL] = {
        .key = "writes_failing", .severity = MODEL_HEALTH_WARNING,
        .what = "writes failing",
        .cause = "a partition lacks in-sync replicas, disk space or a working disk",
        .advice = "check the topic's in-sync replicas and the broker's disks",
        .view = "failures", .name = "write",
        .count_of = client_failures_count, .describe = describe_failures,
        .alerts[0] = {.name = "BarnabasWritesFailing", .duration = "2m",
            .expr = "barnabas_continuous_client_failures{kind=\"failed write\"} > 0",
            .summary = "{{ $labels.instance }} cannot store the records of some producers.",
            .runbook = "`barnabas client list --failures` names the topics and the errors, and "
                "`barnabas cluster check` the broker or disk that causes them."}},
    [MODEL_REASON_LOOP_FULL] = {
        .key = "event_loop_full", .severity = MODEL_HEALTH_WARNING,
        .what = "event loops full",
        .cause = "the one thread that handles a node's requests has little time left",
        .advice = "move leaders or add nodes; see " GUIDE_FULL_LOOP,
        .view = "clients", .unfiltered = true,
        .describe_each = loop_describe_causes, .describes_reports = true,
        .alerts[0] = {.name = "BarnabasEventLoopFull", .duration = MINUTES(HEALTH_SLOW_MINUTES),
            .expr = "avg_over_time(barnabas_event_loop_full[5m]) > 0.5",
            .summary = "The event loop of {{ $labels.instance }} stays nearly full.",
            .runbook = "The node cannot take much more work, whatever its number of cores. "
                "`barnabas cluster check` names the clients and topics that fill the loop, and "
                "the settings that would help. See "
                "[A full event loop](monitoring.md#a-full-event-loop)."}},
    [MODEL_REASON_DISK_AT_LIMIT] = {
        .key = "disk_at_limit", .severity = MODEL_HEALTH_WARNING,
        .what = "disks at their limit",
        .cause = "requests queue at the device, which delays clients",
        .advice = "add IOPS, throughput or disks; see " GUIDE_DISK_SIZING,
        .view = "log-dirs", .unfiltered = true,
        .alerts[0] = {.name = "BarnabasDiskAtLimit", .duration = MINUTES(HEALTH_SLOW_MINUTES),
            .expr = "avg_over_time(barnabas_log_dir_at_limit[5m]) > 0.5",
            .summary = "The disk of {{ $labels.path }} on {{ $labels.instance }} is at its limit.",
            .runbook = "`barnabas cluster check` shows the device's requests and bytes per second. "
                "Compare them with the volume's limits, and raise the one that is reached; see "
                "[Sizing a disk](sizing.md#sizing-a-disk). If a reassignment is running, slow it "
                "down with `barnabas cluster throttle RATE`."}},
    [MODEL_REASON_FILE_DESCRIPTORS] = {
        .key = "file_descriptors_low", .severity = MODEL_HEALTH_WARNING,
        .what = "file descriptors low",
        .cause = "a node stops accepting connections well before its limit",
        .advice = "look for a client that leaks connections, or raise LimitNOFILE",
        .alerts[0] = {.name = "BarnabasFileDescriptorsLow", .duration = "10m",
            .expr = "process_open_fds / process_max_fds > " NUMBER(HEALTH_FILES_PERCENT) " / 100 "
                "and barnabas_ready",
            .summary = "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its "
                "file descriptors.",
            .runbook = "The node reserves part of its descriptors for segments, so it stops "
                "accepting connections well before the limit. Look for a client that leaks "
                "connections with `ss -tn`, and set `max.connections.per.ip`. Otherwise raise "
                "`LimitNOFILE` in the unit."}},
    [MODEL_REASON_TOPIC_MEMORY] = {
        .key = "topic_memory_low", .severity = MODEL_HEALTH_WARNING,
        .what = "memory for topics low",
        .cause = "the controller refuses new partitions that do not fit a node's memory",
        .advice = "delete unused topics, add brokers, or give the node more memory",
        .alerts[0] = {.name = "BarnabasTopicMemoryLow", .duration = "10m",
            .expr = "barnabas_topic_memory_bytes / (barnabas_topic_memory_limit_bytes > 0) > "
                NUMBER(HEALTH_TOPICS_PERCENT) " / 100",
            .summary = "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its "
                "memory for topics.",
            .runbook = "Existing topics keep working, but new ones may be "
                "[refused](sizing.md#how-many-partitions-fit). Delete unused topics, move "
                "replicas to other brokers, or restart the node with more memory."}},
    [MODEL_REASON_REMOTE_READS] = {
        .key = "remote_reads_failing", .severity = MODEL_HEALTH_WARNING,
        .what = "remote reads failing",
        .cause = "an object in remote storage is probably missing or damaged",
        .advice = "restore the object that the node's log names",
        .alerts[0] = {.name = "BarnabasRemoteReadsFailing", .duration = "10m",
            .expr = "increase(kafka_server_brokertopicmetrics_remotefetcherrors_total"
                "{topic=\"\"}[" MINUTES(HEALTH_ERROR_MINUTES) "]) > 0 unless on (job, instance) "
                "max_over_time(barnabas_remote_storage_failing_seconds[15m]) > 0",
            .summary = "{{ $labels.instance }} cannot read some remote segments.",
            .runbook = "An object is probably missing or damaged, and the broker's log names it. "
                "Restore it from the bucket's versions or from a copy of the bucket, and remove "
                "any lifecycle rule that expires or archives objects. To give up the records "
                "instead, run `barnabas topic truncate` with an offset after them."}},
    [MODEL_REASON_DEAD_LETTERS] = {
        .key = "dead_letters_dropped", .severity = MODEL_HEALTH_WARNING,
        .what = "dead letters dropped",
        .cause = "a share group's failed records were archived without dead letters",
        .advice = "find the group and the reason in the node's log",
        .alerts[0] = {.name = "BarnabasDeadLettersDropped", .duration = "1m",
            .expr = "increase(barnabas_share_dead_letters_dropped_total["
                MINUTES(HEALTH_ERROR_MINUTES) "]) > 0",
            .summary = "{{ $labels.instance }} archives a share group's records without writing "
                "their dead letters.",
            .runbook = "A share group's failed records were archived without [dead "
                "letters](share-groups.md#dead-letters). The log names the group, the offsets "
                "and the reason, such as a missing topic. The records remain in their original "
                "topic until its retention removes them."}},
    [MODEL_REASON_AUDIT_LINES] = {
        .key = "audit_lines_lost", .severity = MODEL_HEALTH_WARNING,
        .what = "audit lines lost",
        .cause = "a node cannot write its log, or the log's reader is too slow",
        .advice = "restore the reader or the disk of the node's log",
        .alerts[0] = {.name = "BarnabasAuditLinesLost",
            .expr = "increase(barnabas_audit_lost_lines_total[" MINUTES(HEALTH_ERROR_MINUTES)
                "]) > 0",
            .summary = "The log of {{ $labels.instance }} lacks audit lines.",
            .runbook = "The node's standard error is a closed pipe or a file on a full disk, or "
                "its reader does not keep up. Free the space, or speed up the reader; a closed "
                "pipe needs a restart of the node. The node's "
                "[history](monitoring.md#history) has the "
                "events: see `barnabas cluster describe --events`, and add `--user '*'` for "
                "logins, denials, reads and writes."}},
    [MODEL_REASON_SCRUB_STALLED] = {
        .key = "scrub_stalled", .severity = MODEL_HEALTH_WARNING,
        .what = "scrubbing stalled",
        .cause = "damage is found only when a client reads it",
        .advice = "check the disk and the node's log",
        .alerts[0] = {.name = "BarnabasScrubStalled", .duration = "15m",
            .expr = "barnabas_scrub_running == 1 and "
                "changes(barnabas_scrub_checked_bytes[" MINUTES(HEALTH_SCRUB_MINUTES) "]) == 0",
            .summary = "The scrubber of {{ $labels.path }} on {{ $labels.instance }} makes no "
                "progress.",
            .runbook = "Damage in this directory is found only when a client reads it. Look for "
                "a hanging device with `iostat -x 1`, and for errors in the broker's log."}},
    [MODEL_REASON_COMPACTION_WAIT] = {
        .key = "compaction_waiting", .severity = MODEL_HEALTH_WARNING,
        .what = "compaction waiting",
        .cause = "partitions keep expired tombstones for a replica that is behind",
        .advice = "start or check the broker that has not compacted, which the node's log names",
        .alerts[0] = {.name = "BarnabasCompactionWaiting",
            .duration = MINUTES(HEALTH_COMPACTION_MINUTES),
            .expr = "barnabas_compaction_waiting_partitions > 0",
            .summary = "{{ $labels.instance }} keeps expired tombstones in {{ $value }} "
                "partition(s) for a replica that is behind.",
            .runbook = "These partitions grow, because a replica has not compacted up to their "
                "expired tombstones or transaction markers. Search the leader's log for \"has "
                "not compacted\" to find that broker. Start it, check that its log cleaner runs, "
                "or reassign its replicas. The wait [has a "
                "limit](replication.md#compaction-and-offline-replicas)."}},
    [MODEL_REASON_COMPACTION_STALLED] = {
        .key = "compaction_stalled", .severity = MODEL_HEALTH_WARNING,
        .what = "compaction stalled",
        .cause = "compacted topics grow without limit, and coordinators load slowly",
        .advice = "remove that cause; the node needs log.cleaner.enable=true and enough "
            "log.cleaner.threads",
        .alerts[0] = {.name = "BarnabasCompactionStalled", .duration = "5m",
            .expr = "barnabas_compaction_stalled_partitions > 0",
            .summary = "{{ $labels.instance }} does not compact {{ $value }} partition(s) in "
                "{{ $labels.path }}.",
            .runbook = "`barnabas cluster check` names a partition and the cause. If "
                "`log.cleaner.enable` is false, remove that setting and restart the node. "
                "Compaction also stops at an open transaction, at damage and on a full disk. If "
                "the cleaner is only busy, raise `log.cleaner.threads` or "
                "`log.cleaner.io.max.bytes.per.second`."}},
    [MODEL_REASON_GROUP_OUTAGE] = {
        .key = "group_blocked", .severity = MODEL_HEALTH_OK,
        .what = "groups blocked by an outage",
        .cause = "a partition that they consume or commit to is unavailable",
        .advice = "their consumers resume when the outage ends",
        .view = "groups", .name = "blocked",
        .of_group = is_in_outage, .describe = describe_blocked_groups,
        .no_alert = "The alert of the outage fires."},
    [MODEL_REASON_HEALING] = {
        .key = "self_healing", .severity = MODEL_HEALTH_OK,
        .what = "self-healing notices",
        .cause = "the controller has replicas to move, or is paused",
        .advice = "see: barnabas healing describe",
        .view = "self-healing", .unfiltered = true,
        .count = model_count_healing, .describe_each = model_healing_causes,
        .alerts[0] = {.name = "BarnabasSelfHealingBlocked", .duration = "10m",
            .expr = "barnabas_self_healing_goals{state=\"blocked\"} > 0",
            .summary = "Self-healing cannot continue ({{ $labels.trigger }}).",
            .runbook = "`barnabas healing describe` gives the cause and the remedy. "
                "[Self-healing](repair.md#self-healing) may be paused, "
                "may have stopped because several "
                "brokers are down, or may lack a broker with space. It continues when the cause "
                "is gone."},
        .alerts[1] = {.name = "BarnabasRebuildProposed", .duration = "1m",
            .expr = "barnabas_self_healing_goals{trigger=\"rebuild\", state=\"proposed\"} > 0",
            .summary = "The rebuild of lost replicas waits for an operator.",
            .runbook = "A broker or log directory has been gone for longer than the delay. If it "
                "will not return soon, run `barnabas healing accept rebuild BROKER`."}},
    [MODEL_REASON_GROUP_BEHIND] = {
        .key = "group_behind", .severity = MODEL_HEALTH_OK,
        .what = "groups falling behind",
        .cause = "consumers are stuck or slower than producers",
        .advice = "see: barnabas group list",
        .view = "groups", .name = "falling behind",
        .of_group = group_is_behind, .describe_each = model_group_causes,
        .alerts[0] = {.name = "BarnabasGroupStalled", .duration = "5m",
            .expr = "count by (job, consumergroup, topic) (kafka_consumergroup_lag > 0 and "
                "kafka_consumergroup_lag offset 10m > 0 and "
                "changes(kafka_consumergroup_current_offset[10m]) == 0 and "
                "delta(kafka_consumergroup_lag[10m]) > 0) or sum by (job, consumergroup, topic) "
                "(barnabas_consumergroup_stalled_partitions)",
            .summary = "Group {{ $labels.consumergroup }} has stopped consuming "
                "{{ $labels.topic }}.",
            .runbook = "Records keep arriving on a partition, but the committed offset does not "
                "move. `barnabas group describe GROUP` shows the member that owns it; check that "
                "application. Remove an abandoned group with `barnabas group delete GROUP`. "
                "`barnabas group mute GROUP` silences it in the console only."},
        .alerts[1] = {.name = "BarnabasShareGroupDiscards", .duration = "1m",
            /* A new group's series can appear with its final value, which is no increase. */
            .expr = "sum by (job, group) ((" SHARE_DISCARDS " unless " SHARE_DISCARDS " offset 5m) "
                "and on (job, instance) barnabas_ready offset 5m "
                "or increase(" SHARE_DISCARDS "[5m])) >= 3",
            .summary = "Share group {{ $labels.group }} discards records at its delivery limit.",
            .runbook = "Workers release the records, crash, or take longer than the lock, until "
                "the broker [gives up](share-groups.md#failing-workers). The lag stays low "
                "meanwhile. `barnabas group check GROUP` says which it is, and names the last "
                "record. Stop the workers if the cause lasts. The records remain in their topic, "
                "and `barnabas group reset` delivers them again."},
        .alerts[2] = {.name = "BarnabasShareGroupRejects", .duration = "5m",
            .expr = SHARE_RECORDS("rejected") " >= 10 and " SHARE_RECORDS("rejected") " >= "
                SHARE_RECORDS("accepted"),
            .summary = "Share group {{ $labels.group }} rejects most of its records.",
            .runbook = "A rejected record is not delivered again. Check the workers' logs, and "
                "whether the producers have changed the format of the records."},
        .alerts[3] = {.name = "BarnabasShareLocksExpire", .duration = "10m",
            .expr = SHARE_RECORDS("expired") " >= 3 and " SHARE_RECORDS("expired") " * 10 >= "
                SHARE_RECORDS("delivered"),
            .summary = "The workers of share group {{ $labels.group }} are slower than their "
                "locks.",
            .runbook = "The records are processed repeatedly, and finally discarded. Lower the "
                "workers' `max.poll.records`, make them renew their locks, or raise the group's "
                "`share.record.lock.duration.ms`."}},
    [MODEL_REASON_FLOODING] = {
        .key = "client_flooding", .severity = MODEL_HEALTH_OK,
        .what = "brokers flooded",
        .cause = "one client causes most of a busy broker's load",
        .advice = "if it harms other clients, set a quota",
        .view = "clients", .unfiltered = true,
        .count = clients_count_floods, .describe = clients_describe_floods,
        .no_alert = "The metrics have only the clients that have a quota."},
    [MODEL_REASON_RECENT_FAILURES] = {
        .key = "requests_failed_recently", .severity = MODEL_HEALTH_OK,
        .what = "requests failed recently",
        .cause = "a limit was reached or writes failed, but not continuously",
        .advice = "see: barnabas client list --failures",
        .view = "failures", .name = "recent",
        .count_of = client_failures_count, .describe = describe_failures,
        .no_alert = "A restart can cause this. Continuous failures have their own alerts."},
    [MODEL_REASON_WRITES_TIME_OUT] = {
        .key = "writes_timing_out", .severity = MODEL_HEALTH_OK,
        .what = "writes timing out",
        .cause = "the replicas store a batch only after its producer has stopped waiting",
        .advice = "check the followers, the disks and the producer's request.timeout.ms",
        .view = "failures", .name = "timeouts",
        .count_of = client_failures_count, .describe = describe_failures,
        .no_alert = "The producer chooses its timeout. Slow replicas have their own alerts."},
    [MODEL_REASON_WRITES_REJECTED] = {
        .key = "writes_rejected", .severity = MODEL_HEALTH_OK,
        .what = "writes rejected",
        .cause = "a producer sends batches that the topic does not accept",
        .advice = "correct the producer",
        .view = "failures", .name = "producer",
        .count_of = client_failures_count, .describe = describe_failures,
        .no_alert = "The owner of the application must act, not the operator."},
    [MODEL_REASON_ACCESS_DENIED] = {
        .key = "access_denied", .severity = MODEL_HEALTH_OK,
        .what = "access denied",
        .cause = "the ACLs do not let a client read or write",
        .advice = "find out whether the client should have access, and review its ACLs",
        .view = "failures", .name = "authorization",
        .count_of = client_failures_count, .describe = describe_failures,
        .no_alert = "The owner of the application must act, not the operator."},
    [MODEL_REASON_QUOTA_STARVES] = {
        .key = "quota_exceeded", .severity = MODEL_HEALTH_OK,
        .what = "quota far exceeded",
        .cause = "a quota delays requests for over 10 s, or closes connections",
        .advice = "reduce the client's traffic or batch size, or review the quota",
        .view = "failures", .name = "quota",
        .count_of = client_failures_count, .describe = describe_failures,
        .no_alert = "The owner of the application must act, not the operator."},
    [MODEL_REASON_UNSUPPORTED_REQUESTS] = {
        .key = "requests_unsupported", .severity = MODEL_HEALTH_OK,
        .what = "requests unsupported",
        .cause = "a request has an unsupported version, or is malformed or too large",
        .advice = "upgrade the client's library, and check its protocol settings",
        .view = "failures", .name = "protocol",
        .count_of = client_failures_count, .describe = describe_failures,
        .no_alert = "The owner of the application must act, not the operator."},
    [MODEL_REASON_FAILED_LOGINS] = {
        .key = "logins_failing", .severity = MODEL_HEALTH_OK,
        .what = "logins failing",
        .cause = "a client has wrong credentials or uses the wrong protocol",
        .advice = "if the client is yours, correct its credentials and SASL settings",
        .view = "failures", .name = "login",
        .count_of = client_failures_count, .describe = describe_failures,
        .alerts[0] = {.name = "BarnabasAuthenticationFailures", .duration = "10m",
            .expr = "rate(kafka_server_socket_server_metrics_failed_authentication_total[5m]) > "
                "0.5",
            .summary = "Clients keep failing to authenticate on listener {{ $labels.listener }} "
                "of {{ $labels.instance }}.",
            .runbook = "The node's log gives the address, the user and the cause. The usual "
                "causes are a changed password, an expired client certificate and a client that "
                "uses the wrong protocol. `barnabas user list` shows which users have "
                "credentials."}},
    [MODEL_REASON_ACKS_ONE_AT_RISK] = {
        .key = "acks_one_needs_all_replicas", .severity = MODEL_HEALTH_OK,
        .what = "topics that would refuse acks=1 writes during a restart",
        .cause = "they receive such writes, and min.insync.replicas equals their replicas",
        .advice = "add a replica or lower the minimum, or set acks.one.early.response=true",
        .view = "topics", .name = "acks=1 at risk",
        .of_topic = has_acks_one_at_risk, .describe = acks_one_describe_cause,
        .no_alert = "BarnabasUnderMinIsr fires when the writes are refused."},
    [MODEL_REASON_IDLE] = {
        .key = "broker_idle", .severity = MODEL_HEALTH_OK,
        .what = "brokers idle",
        .cause = "a broker is new, drained or evacuated",
        .advice = "give them replicas or leaders, or remove them",
        .view = "brokers", .name = "idle",
        .of_broker = is_idle, .is_symptom = true,
        .no_alert = "It is the intended result of a drain or an evacuation."},
    [MODEL_REASON_NOT_PREFERRED] = {
        .key = "leader_not_preferred", .severity = MODEL_HEALTH_OK,
        .what = "leaders not preferred",
        .cause = "a leader was replaced, or the replicas were reordered",
        .advice = "once their brokers are healthy, run: barnabas partition elect",
        .view = "partitions", .name = "moved",
        .of_partition = has_moved_leader,
        .alerts[0] = {.name = "BarnabasLeadersNotPreferred", .duration = "20m",
            .expr = "kafka_controller_kafkacontroller_preferredreplicaimbalancecount > 0",
            .summary = "{{ $value }} partition(s) of {{ $labels.job }} lack their preferred "
                "leader.",
            .runbook = "The load may be uneven. When all brokers are in sync, run `barnabas "
                "partition elect`."}},
    [MODEL_REASON_THROTTLED] = {
        .key = "replication_throttled", .severity = MODEL_HEALTH_OK,
        .what = "topics throttled",
        .cause = "a replication throttle is set and slows follower recovery",
        .advice = "remove it with: barnabas cluster throttle off",
        .view = "topics", .name = "throttled",
        .of_topic = is_throttled, .describe = describe_throttles,
        .no_alert = "No metric has the settings of topics."},
    [MODEL_REASON_REASSIGNING] = {
        .key = "reassignment_running", .severity = MODEL_HEALTH_OK,
        .what = "partitions moving",
        .cause = "a partition reassignment is in progress",
        .advice = "see: barnabas partition list --reassignments",
        .view = "reassignments", .name = "moving",
        .of_partition = model_is_reassigning,
        .alerts[0] = {.name = "BarnabasReassignmentRunning", .duration = "20m",
            .expr = "kafka_server_replicamanager_reassigningpartitions > 0",
            .summary = "{{ $labels.instance }} leads {{ $value }} partition(s) that are moving.",
            .runbook = "`barnabas partition list --reassignments` shows the progress."}},
    [MODEL_REASON_DAMAGE_FOUND] = {
        .key = "damage_found", .severity = MODEL_HEALTH_OK,
        .what = "damage found",
        .cause = "a disk has returned wrong data within the last hour",
        .advice = "check the disk for errors; see: barnabas broker list --dirs",
        .alerts[0] = {.name = "BarnabasDamageFound",
            .expr = "increase(barnabas_damage_found_total[" MINUTES(HEALTH_DAMAGE_MINUTES) "]) > 0"
                " or increase(barnabas_damage_rebuilt_files_total[" MINUTES(HEALTH_DAMAGE_MINUTES)
                "]) > 0",
            .summary = "{{ $labels.instance }} has found damaged data on its disk.",
            .runbook = "The disk returned wrong data. The broker repairs it by itself, and "
                "`barnabas broker list --dirs` shows how often it has done so. Check `dmesg`, "
                "`smartctl` and the host's memory. If the count keeps rising, empty the "
                "directory and replace the disk."}},
    [MODEL_REASON_EXPIRY_DELAYED] = {
        .key = "expiry_delayed", .severity = MODEL_HEALTH_OK,
        .what = "nodes delaying expiry",
        .cause = "after a shutdown or a small step of the clocks, data expires later for a while",
        .advice = "wait, or confirm the time: barnabas cluster alter "
            "clock.confirmed.time.ms=$(date +%s000)",
        .no_alert = "The delay ends by itself."},
    [MODEL_REASON_NO_RACK] = {
        .key = "rack_missing", .severity = MODEL_HEALTH_OK,
        .what = "brokers without a rack",
        .cause = "it counts as a rack of its own, so replicas may share a real rack",
        .advice = "set broker.rack, restart it, and run: barnabas cluster rebalance",
        .view = "brokers", .unfiltered = true,
        .count = count_missing_racks, .describe = describe_missing_rack,
        .no_alert = "No metric has the racks."},
    [MODEL_REASON_GROUP_CATCHING_UP] = {
        .key = "group_catching_up", .severity = MODEL_HEALTH_OK,
        .what = "groups catching up",
        .cause = "consumers are working through a backlog, or restoring their state",
        .advice = "see: barnabas group list",
        .view = "groups", .name = "catching up",
        .of_group = group_is_catching_up, .describe_each = model_group_causes,
        .no_alert = "It needs no action."},
    [MODEL_REASON_GROUP_IDLE] = {
        .key = "group_idle", .severity = MODEL_HEALTH_OK,
        .what = "idle groups",
        .cause = "they have no members, and do not commit",
        .advice = "see: barnabas group list",
        .view = "groups", .name = "idle",
        /* Nearly every cluster has some, so they get no line. */
        .of_group = group_is_idle, .is_symptom = true,
        .no_alert = "It needs no action."},
    [MODEL_REASON_UNREAD] = {
        .key = "not_checked", .severity = MODEL_HEALTH_UNKNOWN,
        .what = "data not read",
        .cause = "a request of the console failed or was denied",
        .advice = "",
        .no_alert = "It describes the console's own requests."},
};
/* clang-format on */

/* The conditions of the core and of the features, by id. */
static struct ranked_condition {
    const struct health_condition *row;
    enum model_reason_id next;
    int rank;
} ranked[MODEL_REASON_COUNT];

static void insert_condition(enum model_reason_id id, const struct health_condition *row)
{
    ASSERT(id < MODEL_REASON_COUNT && row->after < MODEL_REASON_UNREAD);
    struct ranked_condition *before = &ranked[row->after];
    while (before->next > MODEL_REASON_UNREAD && ranked[before->next].row->order <= row->order) {
        before = &ranked[before->next];
    }
    ranked[id] = (struct ranked_condition){row, .next = before->next};
    before->next = id;
}

static void rank_conditions(void)
{
    enum model_reason_id id = MODEL_REASON_NONE;
    for (; id <= MODEL_REASON_UNREAD; id++) {
        ranked[id].row = &table[id];
        ranked[id].next = id < MODEL_REASON_UNREAD ? id + 1 : MODEL_REASON_NONE;
    }
    FEATURES_EACH(rows, conditions) {
        for (const struct health_condition *row = rows; row->key != NULL; row++) {
            insert_condition(id++, row);
        }
    }
    int rank = 0;
    for (id = MODEL_REASON_UNREACHABLE; id != MODEL_REASON_NONE; id = ranked[id].next) {
        ranked[id].rank = ++rank;
    }
}

static const struct ranked_condition *ranked_of(enum model_reason_id id)
{
    if (ranked[MODEL_REASON_NONE].row == NULL) {
        rank_conditions();
    }
    ASSERT(id < MODEL_REASON_COUNT && ranked[id].row != NULL);
    return &ranked[id];
}

const struct health_condition *health_condition_of(enum model_reason_id id)
{
    return ranked_of(id)->row;
}

enum model_reason_id health_next(enum model_reason_id id)
{
    return ranked_of(id)->next;
}

bool health_precedes(enum model_reason_id a, enum model_reason_id b)
{
    return ranked_of(a)->rank < ranked_of(b)->rank;
}

enum model_reason_id health_condition_find(const char *key)
{
    HEALTH_EACH(id) {
        if (strcmp(health_condition_of(id)->key, key) == 0) {
            return id;
        }
    }
    return MODEL_REASON_NONE;
}

bool health_report_applies(const struct model *m, const struct health_report *report,
                           const struct health_condition *c)
{
    if (!health_report_is_current(m, report, c->key) || node_condition_find(c->key) == NULL) {
        return false;
    }
    const struct model_broker *b = model_find_broker(m, report->node);
    return b == NULL ||
           !((c->of_broker != NULL && c->of_broker(b)) || (c->count != NULL && c->count(m) > 0));
}
