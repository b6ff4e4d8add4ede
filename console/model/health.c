/* Evaluates the health of a cluster and lists its problems ("reasons" in the code), such as offline
 * partitions or fenced brokers.
 *
 * Each problem is a predicate on a partition, topic, broker, log directory, group or voter. The
 * same predicate produces the count on the overview screen and filters the detail screen, so the
 * two agree. */
#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "console/model/damage.h"
#include "console/model/model.h"
#include "console/model/freshness.h"
#include "console/model/transactions.h"

enum {
    /* A voter that has not fetched for this long is considered unresponsive. */
    VOTER_TIMEOUT_MS = 10000,
    FETCH_TIMEOUT_MS = 2000, /* The default of controller.quorum.fetch.timeout.ms. */
    FULL_PERCENT = 90
};

static const struct {
    const char *name;
    enum model_health severity;
    const char *what;
    const char *cause;
    const char *advice;
} table[MODEL_REASON_COUNT] = {
    [MODEL_REASON_NONE] = {"", MODEL_HEALTH_OK, "", "", ""},
    [MODEL_REASON_UNREACHABLE] = {"", MODEL_HEALTH_CRITICAL, "no broker is responding", "",
                                  "check brokers and network"},
    [MODEL_REASON_OFFLINE] = {"offline", MODEL_HEALTH_CRITICAL, "partitions offline",
                              "all in-sync replicas are down", "start a broker from the ISR"},
    [MODEL_REASON_UNDER_MIN_ISR] = {"under min ISR", MODEL_HEALTH_CRITICAL,
                                    "partitions under min ISR",
                                    "followers are down or slow; acks=all writes fail",
                                    "restore the missing followers"},
    [MODEL_REASON_NO_QUORUM] = {"", MODEL_HEALTH_CRITICAL, "no quorum leader",
                                "too few controllers are running; metadata cannot change",
                                "start controllers"},
    [MODEL_REASON_CONFLICT] =
        {"in conflict", MODEL_HEALTH_CRITICAL, "replicas in conflict with their leader",
         "the leader lacks committed records, as after a restore from an old copy",
         "see Backup and restore in the operations guide"},
    [MODEL_REASON_UNREPAIRABLE] = {"unrepairable", MODEL_HEALTH_CRITICAL,
                                   "ranges damaged beyond repair",
                                   "no reachable replica has an intact copy; reads there fail",
                                   "see: barnabas partition list-damage"},
    [MODEL_REASON_DIR_FAILED] = {"failed", MODEL_HEALTH_WARNING, "log dirs failed",
                                 "a disk has failed or is full", "check the broker's log"},
    [MODEL_REASON_MISSING] = {"missing", MODEL_HEALTH_WARNING, "brokers missing",
                              "replicas are assigned to a broker that is not in the cluster",
                              "start the missing brokers"},
    [MODEL_REASON_FENCED] = {"fenced", MODEL_HEALTH_WARNING, "brokers fenced",
                             "the controller gets no heartbeats from these brokers",
                             "start brokers or check logs"},
    [MODEL_REASON_UNRESPONSIVE] = {"unresponsive", MODEL_HEALTH_WARNING, "brokers unresponsive",
                                   "a registered broker is not responding to this console",
                                   "check brokers and network"},
    [MODEL_REASON_AT_MIN_ISR] = {"at min ISR", MODEL_HEALTH_WARNING, "partitions at min ISR",
                                 "acks=all writes will fail if one more replica is lost",
                                 "do not stop any broker"},
    [MODEL_REASON_OUT_OF_SYNC] = {"out of sync", MODEL_HEALTH_WARNING, "partitions out of sync",
                                  "a follower is down or cannot keep up with its leader",
                                  "check the follower lag"},
    [MODEL_REASON_REPAIRING] = {"repairing", MODEL_HEALTH_WARNING, "ranges being repaired",
                                "stored records failed their checksum",
                                "check the disk for errors"},
    [MODEL_REASON_VOTER_UNRESPONSIVE] = {"unresponsive", MODEL_HEALTH_WARNING,
                                         "voters unresponsive",
                                         "a controller is down or stuck; the quorum is at risk",
                                         "start these controllers"},
    [MODEL_REASON_VOTER_BEHIND] = {"lagging", MODEL_HEALTH_WARNING, "quorum voters lagging",
                                   "a controller's disk or network may be slow",
                                   "check the controllers' disks"},
    [MODEL_REASON_CERTIFICATE] = {"", MODEL_HEALTH_WARNING, "certificates expiring",
                                  "new connections fail once a certificate has expired",
                                  "renew the certificate and reload the keystore"},
    [MODEL_REASON_DIR_FULL] = {"nearly full", MODEL_HEALTH_WARNING, "disks nearly full",
                               "a volume is over 90% full; writes fail when it fills up",
                               "free space or move replicas"},
    [MODEL_REASON_HANGING] = {"hanging", MODEL_HEALTH_WARNING, "transactions hanging",
                              "no coordinator will end them; read_committed consumers are blocked",
                              "end it with: barnabas transaction abort"},
    [MODEL_REASON_FEW_REPLICAS] = {"too few replicas", MODEL_HEALTH_WARNING,
                                   "internal topics with too few replicas",
                                   "a broker failure can lose offsets or transaction state",
                                   "add replicas with: barnabas topic replicas"},
    [MODEL_REASON_GROUP_BEHIND] = {"falling behind", MODEL_HEALTH_OK, "groups falling behind",
                                   "consumers are stuck or slower than producers",
                                   "check the lag per partition"},
    [MODEL_REASON_IDLE] = {"idle", MODEL_HEALTH_OK, "brokers idle",
                           "a broker is new, drained or evacuated",
                           "run `spread` or `balance leaders`"},
    [MODEL_REASON_NOT_PREFERRED] = {"moved", MODEL_HEALTH_OK, "leaders not preferred",
                                    "leadership moved while a broker was down",
                                    "elect preferred leaders (e)"},
    [MODEL_REASON_THROTTLED] = {"throttled", MODEL_HEALTH_OK, "topics throttled",
                                "a replication throttle is set and slows follower recovery",
                                "remove it with: barnabas throttle off"},
    [MODEL_REASON_REASSIGNING] = {"moving", MODEL_HEALTH_OK, "partitions moving",
                                  "a partition reassignment is in progress",
                                  "see the reassignments view"},
    [MODEL_REASON_UNREAD] = {"", MODEL_HEALTH_UNKNOWN, "", "", ""},
};

const char *model_reason_name(enum model_reason_id id)
{
    ASSERT((int)id >= 0 && id < MODEL_REASON_COUNT);
    return table[id].name;
}

static bool is_at_min_isr(const struct model_partition *p)
{
    int64_t min_isr = p->topic->min_insync;
    return model_under_replicated(p) && p->leader != MODEL_NO_BROKER && model_known(min_isr) &&
           model_in_sync_count(p) == min_isr;
}

bool model_reason_of_partition(enum model_reason_id id, const struct model_partition *p)
{
    switch ((int)id) {
    case MODEL_REASON_OFFLINE:
        return model_partition_fault(p) == MODEL_OFFLINE;
    case MODEL_REASON_UNDER_MIN_ISR:
        return model_partition_fault(p) == MODEL_UNDER_MIN_ISR;
    case MODEL_REASON_AT_MIN_ISR:
        return is_at_min_isr(p);
    case MODEL_REASON_OUT_OF_SYNC:
        return model_under_replicated(p);
    case MODEL_REASON_NOT_PREFERRED:
        /* Report a non-preferred leader only if the preferred replica is in sync and could be
         * elected. */
        return p->leader != MODEL_NO_BROKER && !model_leader_is_preferred(p) &&
               p->replica_count > 0 && p->replicas[0].in_sync;
    case MODEL_REASON_REASSIGNING:
        return model_is_reassigning(p);
    default:
        return id == MODEL_REASON_NONE;
    }
}

bool model_reason_of_topic(enum model_reason_id id, const struct model_topic *t)
{
    return id == MODEL_REASON_NONE || (id == MODEL_REASON_THROTTLED && t->throttled) ||
           (id == MODEL_REASON_FEW_REPLICAS && t->advised_replicas > 0);
}

bool model_reason_of_broker(enum model_reason_id id, const struct model_broker *b)
{
    return id == MODEL_REASON_NONE || (id == MODEL_REASON_FENCED && b->fenced) ||
           (id == MODEL_REASON_IDLE && b->idle) ||
           (id == MODEL_REASON_MISSING && !b->alive && !b->fenced) ||
           (id == MODEL_REASON_UNRESPONSIVE && b->alive && b->unresponsive_since_ms != 0);
}

bool model_reason_of_dir(enum model_reason_id id, const struct model_dir *d)
{
    switch ((int)id) {
    case MODEL_REASON_DIR_FAILED:
        return d->error != NULL;
    case MODEL_REASON_DIR_FULL:
        return model_dir_used_percent(d) > FULL_PERCENT;
    default:
        return id == MODEL_REASON_NONE;
    }
}

/* Returns true if consumer group `g` has the health problem `id`. A group without consumers is
 * reported only while its lag grows. */
bool model_reason_of_group(enum model_reason_id id, const struct model_group *g)
{
    if (id == MODEL_REASON_GROUP_BEHIND && g->progress == MODEL_STOPPED) {
        return g->lag_trend == MODEL_GROWING;
    }
    return id == MODEL_REASON_NONE ||
           (id == MODEL_REASON_GROUP_BEHIND && g->progress > MODEL_STOPPED &&
            (g->progress != MODEL_BELOW_START || g->member_count > 0));
}

/* Returns the current time by the quorum leader's clock, which may differ from the local clock. The
 * leader reports the current time as its own last fetch time. */
static int64_t quorum_now_ms(const struct model *m)
{
    for (int i = 0; i < m->quorum.node_count; i++) {
        const struct model_voter *v = &m->quorum.nodes[i];
        if (v->node == m->quorum.leader && model_known(v->last_fetch_ms)) {
            return v->last_fetch_ms;
        }
    }
    return m->parts[MODEL_QUORUM].read_ms;
}

/* Returns true if a quorum voter appears to be alive, judging by its last fetch time. Older brokers
 * do not report fetch times. In that case, a voter with a known log end offset is assumed to be
 * alive. */
bool model_voter_is_active(const struct model *m, const struct model_voter *v)
{
    if (v->node == m->quorum.leader) {
        return true;
    }
    return model_known(v->last_fetch_ms) ? quorum_now_ms(m) - v->last_fetch_ms <= VOTER_TIMEOUT_MS
                                         : model_known(v->end_offset);
}

bool model_voter_is_dependable(const struct model *m, const struct model_voter *v)
{
    const struct model_broker *b = model_find_broker(m, v->node);
    bool suspect = b != NULL && (b->fenced || b->unresponsive_since_ms != 0);
    bool late =
        model_known(v->last_fetch_ms) && quorum_now_ms(m) - v->last_fetch_ms > FETCH_TIMEOUT_MS;
    return v->voter && model_voter_is_active(m, v) && !suspect && !late;
}

struct model_voters model_count_voters(const struct model *m)
{
    struct model_voters n = {0};
    for (int i = 0; i < m->quorum.node_count; i++) {
        const struct model_voter *v = &m->quorum.nodes[i];
        n.all += v->voter;
        n.active += v->voter && model_voter_is_active(m, v);
        n.unreachable +=
            v->voter && model_find_broker(m, v->node) != NULL && !model_broker_responds(m, v->node);
    }
    return n;
}

bool model_quorum_is_lost(const struct model *m)
{
    return m->quorum.lost ||
           (m->parts[MODEL_QUORUM].read_ms != 0 && m->quorum.leader == MODEL_NO_BROKER);
}

bool model_reason_of_voter(enum model_reason_id id, const struct model *m,
                           const struct model_voter *v)
{
    bool follows = v->voter && m->quorum.leader != MODEL_NO_BROKER && v->node != m->quorum.leader;
    bool unresponsive = follows && !model_voter_is_active(m, v);
    if (id == MODEL_REASON_VOTER_UNRESPONSIVE) {
        return unresponsive;
    }
    return id == MODEL_REASON_NONE ||
           (id == MODEL_REASON_VOTER_BEHIND && follows && !unresponsive &&
            model_known(v->last_caught_ms) && v->last_caught_ms > 0 &&
            quorum_now_ms(m) - v->last_caught_ms > VOTER_TIMEOUT_MS);
}

static bool was_read(const struct model *m, enum model_part_id part)
{
    return m->parts[part].read_ms != 0;
}

/* Returns true if the partition is fully in sync, led by its preferred leader and not being
 * reassigned. Such partitions skip the individual health checks. */
static bool is_healthy(const struct model_partition *p)
{
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
        if (!r->in_sync || r->adding || r->removing) {
            return false;
        }
    }
    return p->leader != MODEL_NO_BROKER && model_leader_is_preferred(p);
}

static void count_partitions(const struct model *m, int64_t counts[MODEL_REASON_COUNT])
{
    for (int i = 0; i < m->topic_count; i++) {
        counts[MODEL_REASON_THROTTLED] += m->topics[i].throttled;
        counts[MODEL_REASON_FEW_REPLICAS] += m->topics[i].advised_replicas > 0;
        for (int j = 0; j < m->topics[i].partition_count; j++) {
            const struct model_partition *p = &m->topics[i].partitions[j];
            if (is_healthy(p)) {
                continue;
            }
            for (int id = MODEL_REASON_OFFLINE; id < MODEL_REASON_UNREAD; id++) {
                counts[id] += model_reason_of_partition((enum model_reason_id)id, p);
            }
        }
    }
}

static void count_all(const struct model *m, int64_t counts[MODEL_REASON_COUNT])
{
    if (was_read(m, MODEL_CLUSTER)) {
        count_partitions(m, counts);
    }
    counts[MODEL_REASON_HANGING] = transactions_count(m, TRANSACTION_HANGING);
    counts[MODEL_REASON_CONFLICT] = damage_count_conflicts(m);
    struct damage_cursor at = {0};
    for (const struct damaged_range *r; (r = damage_next(m, &at)) != NULL;) {
        counts[damage_reason(r)]++;
    }
    for (int i = 0; i < m->security.certificate_count; i++) {
        counts[MODEL_REASON_CERTIFICATE] += m->security.certificates[i].expiring;
    }
    for (int id = MODEL_REASON_OFFLINE; id < MODEL_REASON_UNREAD; id++) {
        enum model_reason_id reason = (enum model_reason_id)id;
        for (int i = 0; i < m->broker_count; i++) {
            counts[id] += model_reason_of_broker(reason, &m->brokers[i]);
            for (int j = 0; j < m->brokers[i].dir_count; j++) {
                counts[id] += model_reason_of_dir(reason, &m->brokers[i].dirs[j]);
            }
        }
        for (int i = 0; i < m->group_count; i++) {
            counts[id] += model_reason_of_group(reason, &m->groups[i]);
        }
        for (int i = 0; i < m->quorum.node_count; i++) {
            counts[id] += model_reason_of_voter(reason, m, &m->quorum.nodes[i]);
        }
    }
}

/* If a health problem affects at most three nodes, writes a label with their ids to r->named, such
 * as "brokers 1, 2 fenced". */
static void name_brokers(const struct model *m, struct model_reason *r)
{
    enum { MAX_LISTED = 3 };
    int32_t ids[MAX_LISTED] = {0};
    int count = 0;
    for (int i = 0; i < m->broker_count && count < MAX_LISTED; i++) {
        ids[count] = m->brokers[i].id;
        count += model_reason_of_broker(r->id, &m->brokers[i]);
    }
    for (int i = 0; i < m->quorum.node_count && count < MAX_LISTED; i++) {
        ids[count] = m->quorum.nodes[i].node;
        count += model_reason_of_voter(r->id, m, &m->quorum.nodes[i]);
    }
    /* Do not list node ids if the problem affects no nodes, or too many. */
    if (count == 0 || count != r->count) {
        return;
    }
    const char *state = strrchr(r->what, ' ');
    int noun = (int)(state - r->what) - (count == 1); /* Drop the plural "s" for a single node. */
    int at = snprintf(r->named, sizeof r->named, "%.*s", noun, r->what);
    for (int i = 0; i < count; i++) {
        at += snprintf(r->named + at, sizeof r->named - (size_t)at, "%s%d", i == 0 ? " " : ", ",
                       (int)ids[i]);
    }
    snprintf(r->named + at, sizeof r->named - (size_t)at, "%s", state);
}

char *model_reason_text(const struct model_reason *r, char *out, size_t size)
{
    if (r->named[0] != '\0' || r->count == 0) {
        snprintf(out, size, "%s", r->named[0] != '\0' ? r->named : r->what);
    } else {
        snprintf(out, size, "%s: %lld", r->what, (long long)r->count);
    }
    return out;
}

static int add_unread(const struct model *m, struct model_reason *out)
{
    static const char *const unread_messages[MODEL_PART_COUNT] = {
        [MODEL_CLUSTER] = "waiting for metadata",
        [MODEL_CONFIGS] = "waiting for configs",
        [MODEL_QUORUM] = "no quorum status yet"};
    int count = 0;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        const struct model_part *p = &m->parts[i];
        /* Suppress two redundant "data unavailable" warnings: for topic configs when there are no
         * topics, and for metadata when the cluster is already reported as unreachable. */
        bool skip = (i == MODEL_CONFIGS && p->state == MODEL_UNREAD && m->topic_count == 0) ||
                    (i == MODEL_CLUSTER && m->unreachable_ms != 0);
        const char *what = p->error != NULL ? p->error : unread_messages[i];
        if (p->state != MODEL_READ && !skip && what != NULL &&
            (MODEL_SECURITY_PARTS >> i & 1) == 0) {
            bool denied = p->state == MODEL_UNAUTHORIZED;
            out[count++] = (struct model_reason){
                .id = MODEL_REASON_UNREAD,
                .severity = MODEL_HEALTH_UNKNOWN,
                .what = what,
                .cause = denied ? "this user lacks a required ACL" : "",
                .advice = denied ? "see barnabas --help=man" : "",
            };
        }
    }
    return count;
}

void model_count_reasons(struct model *draft)
{
    ASSERT(!draft->frozen);
    memset(draft->counted, 0, sizeof draft->counted);
    count_all(draft, draft->counted);
}

int model_reasons(const struct model *m, struct model_reason out[MODEL_MAX_REASONS])
{
    int64_t counts[MODEL_REASON_COUNT] = {0};
    int count = 0;
    if (m->frozen) {
        memcpy(counts, m->counted, sizeof counts);
    } else {
        count_all(m, counts);
    }
    if (m->unreachable_ms != 0) {
        out[count++] =
            (struct model_reason){.id = MODEL_REASON_UNREACHABLE,
                                  .severity = table[MODEL_REASON_UNREACHABLE].severity,
                                  .since_ms = m->taken_ms,
                                  .what = table[MODEL_REASON_UNREACHABLE].what,
                                  .cause = m->unreachable_error == NULL ? "" : m->unreachable_error,
                                  .advice = table[MODEL_REASON_UNREACHABLE].advice};
    }
    bool no_quorum = model_quorum_is_lost(m);
    for (int id = MODEL_REASON_OFFLINE; id < MODEL_REASON_UNREAD; id++) {
        if (counts[id] > 0 || (id == MODEL_REASON_NO_QUORUM && no_quorum)) {
            out[count] = (struct model_reason){.id = (enum model_reason_id)id,
                                               .severity = table[id].severity,
                                               .count = counts[id],
                                               .since_ms = m->since_ms[id],
                                               .what = table[id].what,
                                               .cause = table[id].cause,
                                               .advice = table[id].advice};
            name_brokers(m, &out[count++]);
        }
    }
    return count + add_unread(m, out + count);
}

int64_t model_now_ms(const struct model *m)
{
    return m->unreachable_ms != 0 ? m->unreachable_ms : m->taken_ms;
}

enum model_health model_evaluate_health(const struct model *m)
{
    return model_evaluate_health_without(m, MODEL_REASON_NONE);
}

enum model_health model_evaluate_health_without(const struct model *m, enum model_reason_id ignored)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    enum model_health worst = MODEL_HEALTH_OK;
    if (!was_read(m, MODEL_CLUSTER)) {
        return model_quorum_is_lost(m) ? MODEL_HEALTH_CRITICAL : MODEL_HEALTH_UNKNOWN;
    }
    int count = model_reasons(m, reasons);
    bool unresponsive = false;
    for (int i = 0; i < count; i++) {
        worst =
            reasons[i].id != ignored && reasons[i].severity > worst ? reasons[i].severity : worst;
        unresponsive = unresponsive || reasons[i].id == MODEL_REASON_UNRESPONSIVE;
    }
    /* Without a controller, brokers serve stale metadata that can hide failures. If the quorum may
     * be down, report the health as unknown unless it is already critical. */
    enum model_state quorum = m->parts[MODEL_QUORUM].state;
    bool metadata_current = quorum != MODEL_FAILED && !(quorum == MODEL_UNREAD && unresponsive);
    bool complete = !m->loading;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        complete =
            complete && ((MODEL_HEALTH_PARTS >> i & 1) == 0 || m->parts[i].state < MODEL_FAILED);
    }
    if (worst == MODEL_HEALTH_OK && !complete) {
        return MODEL_HEALTH_UNKNOWN;
    }
    return worst != MODEL_HEALTH_CRITICAL && !metadata_current ? MODEL_HEALTH_UNKNOWN : worst;
}

const char *model_health_name(enum model_health v)
{
    switch (v) {
    case MODEL_HEALTH_OK:
        return "ok";
    case MODEL_HEALTH_WARNING:
        return "warning";
    case MODEL_HEALTH_CRITICAL:
        return "critical";
    case MODEL_HEALTH_UNKNOWN:
        break;
    }
    return "unknown";
}

const char *model_severity_name(enum model_health severity)
{
    return severity == MODEL_HEALTH_OK ? "notice" : model_health_name(severity);
}
